//! The changes to the records of the WINS servers, and the periods in which each server lacked them.
//!
//! A *change* is one version of a name's record. A server lacks a change from the moment at which the
//! change is made until the server stores it or a later change of the name. No server lacks a change
//! that has been released, deleted or destroyed.
//!
//! If two servers claim a name, the later change need not win. Such a *dispute* lasts until all servers
//! give the same answer for the name, and keep doing so for [`LASTING`].

use super::agreement::LASTING;
use crate::machines::wins::{NameTable, Owner, RecordState, VersionId};
use std::ops::Range;
use winstorm_base::{NameInterner, SimTime, SortedMap};
use winstorm_wire::NetbiosName;

/// The changes of a run. Servers are identified by their indexes, and names by their numbers.
#[derive(Clone, Default)]
pub(crate) struct Changes {
    numbers: NameInterner,
    names: Vec<Name>,
    /// All changes, in the order in which they were made.
    all: Vec<Change>,
    servers: Vec<Server>,
    disputes: SortedMap<NetbiosName, Dispute>,
    /// The disputes that have ended.
    settled: Vec<(NetbiosName, Range<SimTime>)>,
    /// Whether to keep each lack. The convergence time needs only the oldest of those that end together.
    pub(super) keeps_each_lack: bool,
}

/// The position of a change in [`Changes::all`], counted from 1. A later change has a higher number.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
struct ChangeId(u32);

#[derive(Copy, Clone)]
struct Change {
    made: SimTime,
    owner: Owner,
    version: VersionId,
    /// The change of the same name before this one.
    previous: ChangeId,
    /// Whether a server assigned the version in this run. Otherwise `made` is when it first appeared.
    is_assigned: bool,
    /// Whether the owner still has the record as an active one.
    is_claim: bool,
}

#[derive(Copy, Clone, Default)]
struct Name {
    /// The time at which any server first had the name. It rises with the name's number.
    appeared: SimTime,
    latest: ChangeId,
    /// The latest change that has stopped counting. So have all before it.
    ended: ChangeId,
}

#[derive(Clone, Default)]
struct Server {
    /// The change that the server has of each name. Names beyond the end have none.
    held: Vec<ChangeId>,
    /// The latest change that the server has ever lost of a name, and the time of the loss.
    lost: SortedMap<usize, (ChangeId, SimTime)>,
    /// The changes that the server has ceased to lack, in order.
    obtained: Vec<ChangeId>,
    /// Each time at which `obtained` grew, with its length afterward.
    arrivals: Vec<(SimTime, usize)>,
    /// The lacks that began with a loss or ended with one.
    other_lacks: Vec<Range<SimTime>>,
}

#[derive(Clone)]
struct Dispute {
    since: SimTime,
    agreed: Option<SimTime>,
    /// The last known answer of each server.
    answers: Vec<Answer>,
}

/// The answer of a server for a disputed name.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Answer {
    /// The server has never run, and so has no part in the dispute.
    Absent,
    /// The server has not run since the dispute began.
    Unknown,
    Hash(u64),
}

impl ChangeId {
    const NONE: ChangeId = ChangeId(0);
}

impl Changes {
    pub(super) fn new(server_count: usize) -> Changes {
        Changes { servers: vec![Server::default(); server_count], ..Changes::default() }
    }

    /// Records that `server` has assigned a new version to `name`. Returns `true` if another server
    /// claims the name too; [`Changes::dispute`] must then follow.
    pub(super) fn on_assignment(
        &mut self,
        server: usize,
        name: NetbiosName,
        (owner, version): (Owner, VersionId),
        now: SimTime,
    ) -> bool {
        let number = self.number_of(name, now);
        // The database of a starting server is read before the server reports its static mappings.
        let latest = self.names[number].latest;
        if let Some(known) = self.get_mut(latest)
            && (known.owner, known.version, known.made) == (owner, version, now)
        {
            known.is_assigned = true;
            return false;
        }
        let is_disputed = self.is_claimed_by_other(number, owner);
        let change = self.add(number, owner, version, now);
        self.all[change.0 as usize - 1].is_assigned = true;
        self.store(server, number, change, now);
        is_disputed
    }

    /// Records that `server` has stored a replica. Returns since when it has waited for the version,
    /// if that was assigned in this run, and whether the replica has displaced a later change.
    #[inline]
    pub(super) fn on_replica(
        &mut self,
        server: usize,
        name: NetbiosName,
        (owner, version): (Owner, VersionId),
        now: SimTime,
    ) -> (Option<SimTime>, bool) {
        let number = self.number_of(name, now);
        let change = self.identify(number, owner, version, now);
        let since = self.awaited_since(server, number, change);
        // A change that an older one displaces has not arrived for good, so it is lacked since it was made.
        let is_older = change < self.servers[server].held(number);
        self.store(server, number, change, now);
        (since, is_older)
    }

    /// Records that the record of `name` on `server`, whose address is `own`, has been deleted or has
    /// entered a `state` other than the active one.
    pub(super) fn on_deactivation(
        &mut self,
        (server, own): (usize, Owner),
        name: NetbiosName,
        state: Option<RecordState>,
        now: SimTime,
    ) {
        let Some(number) = self.numbers.find(name.as_bytes()) else { return };
        let held = self.servers[server].held(number);
        let Some(change) = self.get_mut(held) else { return };
        change.is_claim &= change.owner != own;
        // Unlike a release or a deletion, a tombstone replicates.
        if state != Some(RecordState::Tombstone) {
            self.on_release(name, now);
            self.end(number, held, now);
        }
    }

    /// Ends the dispute about `name`, if there is one, because a holder has released the name.
    pub(super) fn on_release(&mut self, name: NetbiosName, now: SimTime) {
        if let Some(dispute) = self.disputes.remove(&name) {
            self.settled.push((name, dispute.since..dispute.agreed.unwrap_or(now)));
            self.end_all(name, now);
        }
    }

    /// Reads the database of `server`, which may have gained records without reporting each, or may have
    /// lost some at the time `stopped`. Returns the names that turn out to be disputed.
    pub(super) fn read_database(
        &mut self,
        server: usize,
        table: &NameTable,
        stopped: SimTime,
        now: SimTime,
    ) -> Vec<NetbiosName> {
        let mut disputed = Vec::new();
        let mut found = Vec::new();
        for record in (0..table.slot_count()).filter_map(|slot| table.in_slot(slot)) {
            let number = self.number_of(record.name, now);
            let (is_claimed, count) =
                (self.is_claimed_by_other(number, record.owner), self.all.len());
            let change = self.identify(number, record.owner, record.version, now);
            if self.all.len() > count {
                self.all[count].is_claim = record.is_active();
                disputed.extend(is_claimed.then_some(record.name));
                if record.state == RecordState::Released {
                    self.end(number, change, now);
                }
            }
            found.resize(self.names.len(), ChangeId::NONE);
            found[number] = found[number].max(change);
        }
        found.resize(self.names.len(), ChangeId::NONE);
        for (number, change) in found.into_iter().enumerate() {
            let held = self.servers[server].held(number);
            if change > held {
                self.store(server, number, change, now);
            } else if change < held {
                self.lose(server, number, change, stopped);
            }
        }
        disputed
    }

    /// Begins a dispute about `name`, unless there is one. Returns `true` if the
    /// servers agree at once; [`Changes::retire_disputes`] must then be called after [`LASTING`].
    pub(super) fn dispute(
        &mut self,
        name: NetbiosName,
        answer_of: impl Fn(usize) -> Answer,
        now: SimTime,
    ) -> bool {
        if !self.disputes.contains_key(&name) {
            let answers = (0..self.servers.len()).map(answer_of).collect();
            self.disputes.insert(name, Dispute { since: now, agreed: None, answers });
        }
        self.compare_answers(name, now)
    }

    /// Records the `answer` of `server` if `name` is disputed. Returns the same as [`Changes::dispute`].
    #[inline]
    pub(super) fn on_answer(
        &mut self,
        server: usize,
        name: NetbiosName,
        answer: impl FnOnce() -> Answer,
        now: SimTime,
    ) -> bool {
        let Some(dispute) = self.disputes.get_mut(&name) else { return false };
        dispute.answers[server] = answer();
        self.compare_answers(name, now)
    }

    /// Ends the disputes in which the servers have agreed for [`LASTING`].
    pub(super) fn retire_disputes(&mut self, now: SimTime) {
        self.disputes.retain(|&name, dispute| match dispute.agreed {
            Some(agreed) if agreed + LASTING <= now => {
                self.settled.push((name, dispute.since..agreed));
                false
            }
            _ => true,
        });
    }

    /// Returns the names that are disputed now.
    pub(super) fn disputed_names(&self) -> Vec<NetbiosName> {
        self.disputes.keys().copied().collect()
    }

    /// Returns the names and periods of all disputes. One that is still open ends at [`SimTime::MAX`].
    pub(super) fn disputes(&self) -> impl Iterator<Item = (NetbiosName, Range<SimTime>)> {
        let open = self.disputes.iter();
        let open = open.map(|(&name, own)| (name, own.since..own.agreed.unwrap_or(SimTime::MAX)));
        self.settled.iter().cloned().chain(open)
    }

    /// Returns the periods in which `server` lacked a change, among those that ended after `after`. Several
    /// changes of a name that ceased to be lacking together have one period.
    pub(super) fn past_lacks(
        &self,
        server: usize,
        after: SimTime,
    ) -> impl Iterator<Item = Range<SimTime>> {
        let Server { obtained, arrivals, other_lacks, .. } = &self.servers[server];
        let first = arrivals.partition_point(|&(at, _)| at <= after);
        let regular = (first..arrivals.len()).flat_map(move |index| {
            let start = index.checked_sub(1).map_or(0, |previous| arrivals[previous].1);
            let (at, end) = arrivals[index];
            obtained[start..end].iter().map(move |&change| self.made(change)..at)
        });
        regular.chain(other_lacks.iter().filter(move |lack| lack.end > after).cloned())
    }

    /// Returns for each name of which `server` lacks a change since when it has done so.
    pub(super) fn open_lacks(&self, server: usize) -> impl Iterator<Item = SimTime> {
        (0..self.names.len()).filter_map(move |number| self.lacking_since(server, number))
    }

    /// Returns the earliest of the [open lacks](Self::open_lacks) of `server`.
    pub(super) fn first_open_lack(&self, server: usize) -> Option<SimTime> {
        let mut first = None;
        for (number, name) in self.names.iter().enumerate() {
            // Otherwise each server without partners would go through the names of all others.
            if first.is_some_and(|first| first <= name.appeared) {
                break;
            }
            first = first.into_iter().chain(self.lacking_since(server, number)).min();
        }
        first
    }

    /// Returns for each name the owner of the oldest assigned version that `server` lacks, and since when
    /// it has. Only versions that `is_due` accepts count.
    pub(super) fn missing_versions(
        &self,
        server: usize,
        is_due: impl Fn(Owner, VersionId) -> bool,
    ) -> impl Iterator<Item = (Owner, SimTime)> {
        (0..self.names.len()).filter_map(move |number| {
            let oldest = self.oldest_lack(server, number)?;
            let lacked = self.changes_of(number).take_while(|&(id, _)| id >= oldest);
            let due = lacked.filter(|(_, change)| is_due(change.owner, change.version));
            let (id, change) = due.last()?;
            Some((change.owner, self.awaited_since(server, number, id)?))
        })
    }

    fn lacking_since(&self, server: usize, number: usize) -> Option<SimTime> {
        let oldest = self.oldest_lack(server, number)?;
        Some(self.servers[server].lost_at(number, oldest).unwrap_or(self.made(oldest)))
    }

    #[inline]
    fn get(&self, change: ChangeId) -> Option<&Change> {
        self.all.get((change.0 as usize).checked_sub(1)?)
    }

    /// Returns when `change` was made or, if `server` has had it before, when the server lost it. Returns
    /// `None` if the server does not lack the change, or it comes from outside the run.
    #[inline]
    fn awaited_since(&self, server: usize, number: usize, change: ChangeId) -> Option<SimTime> {
        let server = &self.servers[server];
        let is_lacked = change > server.held(number).max(self.names[number].ended);
        let made = self.get(change).filter(|own| is_lacked && own.is_assigned)?.made;
        Some(server.lost_at(number, change).unwrap_or(made))
    }

    fn get_mut(&mut self, change: ChangeId) -> Option<&mut Change> {
        self.all.get_mut((change.0 as usize).checked_sub(1)?)
    }

    fn made(&self, change: ChangeId) -> SimTime {
        self.get(change).expect("a lack is that of a change").made
    }

    #[inline]
    fn number_of(&mut self, name: NetbiosName, now: SimTime) -> usize {
        let number = self.numbers.intern(name.as_bytes());
        if number == self.names.len() {
            self.names.push(Name { appeared: now, ..Name::default() });
        }
        number
    }

    /// Returns the changes of a name, the latest first.
    #[inline]
    fn changes_of(&self, number: usize) -> impl Iterator<Item = (ChangeId, &Change)> {
        let entry = |id| Some((id, self.get(id)?));
        std::iter::successors(entry(self.names[number].latest), move |(_, change)| {
            entry(change.previous)
        })
    }

    #[inline]
    fn find(&self, number: usize, owner: Owner, version: VersionId) -> Option<ChangeId> {
        let mut all = self.changes_of(number);
        all.find(|(_, change)| (change.owner, change.version) == (owner, version)).map(|(id, _)| id)
    }

    /// Returns the change that a stored record stands for. A record from outside the run, such as an
    /// imported one, is a new change unless its owner has a higher version.
    #[inline]
    fn identify(
        &mut self,
        number: usize,
        owner: Owner,
        version: VersionId,
        now: SimTime,
    ) -> ChangeId {
        if let Some(known) = self.find(number, owner, version) {
            return known;
        }
        if self.changes_of(number).any(|(_, later)| later.owner == owner && later.version > version)
        {
            return ChangeId::NONE;
        }
        self.add(number, owner, version, now)
    }

    fn is_claimed_by_other(&self, number: usize, owner: Owner) -> bool {
        let latest = self.get(self.names[number].latest);
        latest.is_some_and(|latest| latest.is_claim && latest.owner != owner)
    }

    fn add(&mut self, number: usize, owner: Owner, version: VersionId, made: SimTime) -> ChangeId {
        let previous = self.names[number].latest;
        self.all.push(Change {
            made,
            owner,
            version,
            previous,
            is_assigned: false,
            is_claim: true,
        });
        let change = ChangeId(self.all.len().try_into().expect("no memory holds so many changes"));
        self.names[number].latest = change;
        change
    }

    /// Returns the oldest change of a name that `server` lacks.
    #[inline]
    fn oldest_lack(&self, server: usize, number: usize) -> Option<ChangeId> {
        let Name { latest, ended, .. } = self.names[number];
        let covered = self.servers[server].held(number).max(ended);
        if latest <= covered {
            return None;
        }
        self.changes_of(number).map(|(id, _)| id).take_while(|&id| id > covered).last()
    }

    /// Records that `server` now has `change` of a name.
    #[inline]
    fn store(&mut self, server: usize, number: usize, change: ChangeId, now: SimTime) {
        self.end_lack(server, number, change, now);
        let held = &mut self.servers[server].held;
        if held.len() <= number {
            held.resize(self.names.len(), ChangeId::NONE);
        }
        held[number] = change;
    }

    /// Records that `server` ceases to lack the changes of a name up to `last`. The caller makes it so.
    #[inline]
    fn end_lack(&mut self, server: usize, number: usize, last: ChangeId, now: SimTime) {
        let Some(oldest) = self.oldest_lack(server, number).filter(|&oldest| oldest <= last) else {
            return;
        };
        let made = self.made(oldest);
        let server = &mut self.servers[server];
        if let Some(since) = server.lost_at(number, oldest) {
            server.other_lacks.push(since..now);
        } else if made < now {
            server.obtain(oldest, self.keeps_each_lack, now);
        }
    }

    /// Makes the changes of a name up to `last` stop counting.
    fn end(&mut self, number: usize, last: ChangeId, now: SimTime) {
        if self.names[number].ended < last {
            for server in 0..self.servers.len() {
                self.end_lack(server, number, last, now);
            }
            self.names[number].ended = last;
        }
    }

    fn end_all(&mut self, name: NetbiosName, now: SimTime) {
        let number = self.number_of(name, now);
        self.end(number, self.names[number].latest, now);
    }

    /// Records that `server` has had only `kept` of a name since it stopped at the time `stopped`.
    fn lose(&mut self, server: usize, number: usize, kept: ChangeId, stopped: SimTime) {
        let lost = std::mem::replace(&mut self.servers[server].held[number], kept);
        self.servers[server].lost.insert(number, (lost, stopped));
        if lost < self.names[number].latest {
            return;
        }
        // The changes of which no server has a copy were destroyed at the stop.
        let copies = self.servers.iter().map(|other| other.held(number));
        let surviving = copies.max().expect("there are servers");
        for other in (0..self.servers.len()).filter(|&other| other != server) {
            if let Some(oldest) = self.oldest_lack(other, number).filter(|&id| id > surviving) {
                let since =
                    self.servers[other].lost_at(number, oldest).unwrap_or(self.made(oldest));
                self.servers[other].other_lacks.push(since..stopped.max(since));
            }
        }
        self.names[number].latest = surviving;
    }

    /// Notes whether the servers agree on the disputed `name`. Returns `true` if they have just begun to.
    fn compare_answers(&mut self, name: NetbiosName, now: SimTime) -> bool {
        let dispute = self.disputes.get_mut(&name).expect("the name is disputed");
        let mut answers = dispute.answers.iter().filter(|&&answer| answer != Answer::Absent);
        let first = answers.next();
        if first == Some(&Answer::Unknown) || answers.any(|answer| Some(answer) != first) {
            dispute.agreed = None;
            return false;
        }
        let is_new = dispute.agreed.is_none();
        dispute.agreed.get_or_insert(now);
        // A server that has kept its own record will never store the other.
        self.end_all(name, now);
        is_new
    }
}

impl Server {
    #[inline]
    fn held(&self, number: usize) -> ChangeId {
        self.held.get(number).copied().unwrap_or(ChangeId::NONE)
    }

    /// Returns the time at which the server lost `change` of a name, if it has.
    #[inline]
    fn lost_at(&self, number: usize, change: ChangeId) -> Option<SimTime> {
        let &(lost, at) = self.lost.get(&number)?;
        (change <= lost).then_some(at)
    }

    #[inline]
    fn obtain(&mut self, change: ChangeId, keeps_each: bool, now: SimTime) {
        match (self.arrivals.last_mut(), self.obtained.last_mut()) {
            (Some((at, _)), Some(oldest)) if *at == now && !keeps_each => {
                *oldest = change.min(*oldest);
            }
            (Some((at, end)), _) if *at == now => {
                self.obtained.push(change);
                *end += 1;
            }
            _ => {
                self.obtained.push(change);
                self.arrivals.push((now, self.obtained.len()));
            }
        }
    }
}
