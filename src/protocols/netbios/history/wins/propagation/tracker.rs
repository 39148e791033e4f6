//! Reads the records that the servers write, and keeps the right answers, disputes and waits in step.

use super::disputes::{DISPUTE_TIME, DisputeState, Disputes, Refusal};
use super::entries::{Answer, Entries, EntryId, EntryKind, Stored};
use super::lag::{LAG, LagWait};
use super::registrations::{Cause, Effect, RegistrationId, Registrations, Right, Write};
use super::waits::{ChangeId, Lack, Waits};
use crate::history::wins::recorder::ServerHistory;
use crate::machines::wins::{
    NameKind, NameRecord, NameTable, Observation, Owner, RecordState, VersionId,
};
use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::Readings;
use winstorm_scenario::metrics::distribution::WaitEnd;
use winstorm_wire::{CodePage, NetbiosName, ScopeId};

/// The propagation of the answers in a run.
#[derive(Clone)]
pub(crate) struct Propagation {
    entries: Entries,
    registrations: Registrations,
    disputes: Disputes,
    waits: Waits,
    /// The servers that have ever run. A stopped server is judged by its database.
    started: Vec<usize>,
    /// The first version that each server has assigned at the latest instant at which it assigned any.
    assigned: Vec<(SimTime, VersionId)>,
    /// The version up to which a server has passed over an unwanted owner, by server and owner.
    passed_over: SortedMap<(usize, Owner), VersionId>,
    /// The server that an administrator has last edited, and the time.
    last_edit: Option<(usize, SimTime)>,
}

/// The database of a server.
#[derive(Copy, Clone)]
pub(crate) struct Database<'a> {
    pub(crate) server: usize,
    /// The server's address.
    pub(crate) own: Owner,
    pub(crate) names: &'a NameTable,
    pub(crate) now: SimTime,
}

/// The occasion on which records are read.
#[derive(Copy, Clone)]
enum Occasion {
    /// A server has these records after a stop, a wipe or a restore at this time.
    Load(SimTime),
    /// The host with this address has registered or released a name.
    Request(Cause, Ipv4Addr),
    Other,
}

impl Propagation {
    pub(crate) fn new(server_count: usize) -> Propagation {
        Propagation {
            entries: Entries::default(),
            registrations: Registrations::new(server_count),
            disputes: Disputes::default(),
            waits: Waits::new(server_count),
            started: Vec::new(),
            assigned: vec![(SimTime::MAX, VersionId::ZERO); server_count],
            passed_over: SortedMap::new(),
            last_edit: None,
        }
    }

    /// Sets whether [`Propagation::past_lacks`] must have every lack, as a chart needs.
    pub(crate) fn keep_each_lack(&mut self, keeps_each: bool) {
        self.waits.keeps_each_lack = keeps_each;
    }

    /// Reads the database with which a server has started, or that a wipe or a restore has left it. What it
    /// lacks was lost at `lost_at`.
    pub(crate) fn on_load(&mut self, database: Database<'_>, lost_at: SimTime) {
        if !self.started.contains(&database.server) {
            self.started.push(database.server);
            self.waits.on_first_start(database.server, database.now);
        }
        self.passed_over.retain(|&(server, _), _| server != database.server);
        self.read_all(database, Occasion::Load(lost_at));
    }

    /// Records that an administrator is about to edit the database of `server`.
    pub(crate) fn on_edit(&mut self, server: usize, now: SimTime) {
        self.last_edit = Some((server, now));
    }

    /// Reads the records of `name`, which may have changed.
    #[inline]
    pub(crate) fn on_record(&mut self, database: Database<'_>, name: NetbiosName) {
        self.read(database, name, Occasion::Other);
    }

    /// Returns whether [`Propagation::on_observation`] needs `seen`. Most observations are of other kinds.
    #[inline]
    pub(crate) fn follows(seen: &Observation) -> bool {
        !matches!(
            seen,
            Observation::Answered { .. }
                | Observation::State { .. }
                | Observation::ReplicaApplied { .. }
        )
    }

    /// Follows an observation of a server. `server_at` returns the server that has an address.
    #[inline]
    pub(crate) fn on_observation(
        &mut self,
        database: Database<'_>,
        seen: &Observation,
        server_at: impl Fn(Ipv4Addr) -> Option<usize>,
    ) {
        let Database { server, now, .. } = database;
        match *seen {
            Observation::VersionAssigned { version, .. } if self.assigned[server].0 != now => {
                self.assigned[server] = (now, version);
                // An owner that has lost its database may use a version again, for another record.
                self.passed_over
                    .retain(|&(_, owner), &mut passed| owner != database.own || passed < version);
            }
            Observation::Registered { name, address } => {
                self.read(database, name, Occasion::Request(Cause::Registration, address));
            }
            Observation::Releasing { name, from } => {
                self.read(database, name, Occasion::Request(Cause::Release, from));
            }
            // A server does not report each record of its own that it recovers from a partner.
            Observation::Pulled { owner, records: 1.., .. } if owner == database.own => {
                self.read_all(database, Occasion::Other);
            }
            Observation::ReplicaDeclined { name, owner, version } => {
                // The same response may have changed the record first.
                self.read(database, name, Occasion::Other);
                self.refuse_record(server, name, (owner, version), Refusal::Declined, now);
            }
            Observation::MemberDeclined { name, address, registrar } => {
                self.refuse_member(server, name, address, registrar, now);
            }
            Observation::RecordWithheld { name, owner, version, from } => {
                if let Some(server) = server_at(from) {
                    self.refuse_record(server, name, (owner, version), Refusal::Withheld, now);
                }
            }
            Observation::OwnerPassedOver { owner, version } => {
                self.withhold_owner(server, owner, version, now);
            }
            _ => {}
        }
    }

    /// Cuts short the lag of all servers that are behind when the run ends at `now`.
    pub(crate) fn end(&mut self, now: SimTime) {
        let unsettled = self.unsettled();
        for &server in &self.started {
            for &entry in &unsettled {
                if let Some(missed) = self.missed(server, entry) {
                    self.waits.record_lag(
                        server,
                        missed..ChangeId::CAUGHT_UP,
                        now,
                        WaitEnd::CutShort,
                    );
                }
            }
        }
    }

    /// Adds the lag and the disputes of a run that ended at `end`.
    pub(crate) fn report(
        &self,
        servers: &[ServerHistory],
        page: CodePage,
        end: SimTime,
        out: &mut Readings,
    ) {
        self.waits.lag.report(servers, out);
        if let Some(wait) = self.longest_lag().filter(|wait| wait.end == WaitEnd::CutShort) {
            let text = self.describe_lack(&servers[wait.server].name, wait.entry, page);
            out.unfulfilled.insert(LAG.name.into(), text);
        }
        self.disputes.report(&self.entries, &self.registrations, servers, page, end, out);
        // A server that was never sent anything had nothing to dispute.
        if self.waits.lag.has_arrival {
            out.examined(&DISPUTE_TIME, &[]);
        }
    }

    /// Says that the server `name` did not get the right answer of `entry`.
    pub(crate) fn describe_lack(&self, name: &str, entry: EntryId, page: CodePage) -> String {
        let record = self.entries.name_of(entry, page);
        match self.entries.member_of(entry) {
            Some(member) => format!("{name} stayed wrong about {member} in {record}"),
            None => format!("{name} stayed wrong about {record}"),
        }
    }

    /// Returns the longest wait of the replication lag that has ended.
    pub(crate) fn longest_lag(&self) -> Option<&LagWait> {
        self.waits.lag.longest.as_ref()
    }

    /// Returns the entry, the period and the refusing servers of the longest dispute up to `now`.
    pub(crate) fn longest_dispute(
        &self,
        now: SimTime,
    ) -> Option<(EntryId, Range<SimTime>, &SortedSet<usize>)> {
        self.disputes.longest(now)
    }

    /// Returns the name and the scope under which servers store `entry`.
    pub(crate) fn key_of(&self, entry: EntryId) -> (NetbiosName, ScopeId) {
        self.entries.key_of(entry)
    }

    /// Returns the time and the owner of the latest change of `entry` up to `at`, and whether it is a
    /// removal.
    pub(crate) fn change_by(&self, entry: EntryId, at: SimTime) -> Option<(SimTime, Owner, bool)> {
        let (at, right, owner) = self.waits.change_by(entry, at)?;
        Some((at, owner, right == Answer::NONE))
    }

    /// Returns the entries on which a server may be behind now.
    pub(crate) fn unsettled(&self) -> Vec<EntryId> {
        self.entries.all().filter(|&entry| !self.is_settled(entry)).collect()
    }

    /// Returns the present lack of `server` for `entry`, if it is behind.
    pub(crate) fn open_lack(&self, server: usize, entry: EntryId) -> Option<Lack> {
        Some(self.waits.lack(server, self.missed(server, entry)?, SimTime::MAX, WaitEnd::CutShort))
    }

    /// Returns the lacks of `server` that ended after `after`.
    pub(crate) fn past_lacks(&self, server: usize, after: SimTime) -> impl Iterator<Item = Lack> {
        self.waits.past_lacks(server, after)
    }

    /// Returns `true` if `entry` or its list is or has been disputed.
    pub(crate) fn may_be_ignored(&self, entry: EntryId) -> bool {
        self.waits.may_be_ignored(entry)
    }

    /// Returns the entries that were disputed just before `at`.
    pub(crate) fn disputed_before(&self, at: SimTime) -> SortedSet<EntryId> {
        let mut entries = self.disputes.before(at);
        for entry in entries.clone() {
            entries.extend(self.entries.fellow_members(entry));
        }
        entries
    }

    /// Returns `true` if a dispute ended at `at`.
    pub(crate) fn has_ended_dispute_at(&self, at: SimTime) -> bool {
        self.disputes.has_ended_at(at)
    }

    fn read_all(&mut self, database: Database<'_>, occasion: Occasion) {
        let table = database.names;
        // In the order of the slots, the numbers of new entries do not depend on the table's hash key.
        for record in (0..table.slot_count()).filter_map(|slot| table.in_slot(slot)) {
            self.entries.plain(record.name);
        }
        for name in Vec::from_iter(self.entries.names()) {
            self.read(database, name, occasion);
        }
    }

    /// Reads the records of `name` in all scopes, because observations do not name the scope.
    #[inline]
    fn read(&mut self, database: Database<'_>, name: NetbiosName, occasion: Occasion) {
        let table = database.names;
        let plain = self.entries.plain(name);
        let unscoped = table.get(&name, &ScopeId::none());
        if let Some(record) = &unscoped {
            self.entries.include(plain, record);
        }
        for record in table.in_scopes(name) {
            self.entries.include(plain, &record);
        }
        self.read_entry(database, plain, unscoped.as_deref(), None, occasion);
        for index in 0..self.entries.further(plain).len() {
            let further = &self.entries.further(plain)[index];
            let scoped =
                if further.scope.is_none() { None } else { table.get(&name, &further.scope) };
            let record = if further.scope.is_none() { &unscoped } else { &scoped };
            self.read_entry(database, further.id, record.as_deref(), further.member, occasion);
        }
    }

    /// Follows what `record` says about `entry`, which is the record's name or its `member`.
    #[inline]
    fn read_entry(
        &mut self,
        Database { server, own, now, .. }: Database<'_>,
        entry: EntryId,
        record: Option<&NameRecord>,
        member: Option<Ipv4Addr>,
        occasion: Occasion,
    ) {
        let (assigned_at, first_assigned) = self.assigned[server];
        let is_new_version = assigned_at == now
            && record.is_some_and(|record| record.owner == own && record.version >= first_assigned);
        let is_about = |address| match (member, record) {
            (Some(member), _) => member == address,
            (None, Some(record)) => record.kind == NameKind::Group || record.has_address(address),
            (None, None) => false,
        };
        let (cause, lost_at) = match occasion {
            Occasion::Load(lost_at) => (Cause::Load, lost_at),
            Occasion::Request(cause, address) if is_about(address) => (cause, now),
            // A multihomed record stays when one of its addresses is released.
            Occasion::Request(Cause::Release, _) if member.is_none() => (Cause::Release, now),
            Occasion::Request(..) | Occasion::Other => (Cause::Other, now),
        };
        let stored = record.map(|record| Stored::of(record, member));
        let write = Write { server, own, stored, cause, is_new_version };

        let was_settled = self.is_settled(entry);
        let mut effect = self.registrations.store(entry, &write);
        // What an administrator has put right has not arrived.
        if self.last_edit == Some((server, now)) {
            effect.end = WaitEnd::CutShort;
        }
        if let Some(given_up) = effect.given_up {
            self.on_giving_up(entry, given_up, effect.before, &write);
        }
        self.update(entry, server, effect, was_settled, lost_at, now);
    }

    /// Notes what a server knows of the registration `given_up`, which `write` has replaced. The
    /// server's answer was `before`.
    fn on_giving_up(
        &mut self,
        entry: EntryId,
        given_up: RegistrationId,
        before: Answer,
        write: &Write,
    ) {
        if write.cause == Cause::Load {
            return self.disputes.forget(entry, write.server, &self.registrations);
        }
        let Some(stored) = write.stored.filter(|stored| stored.state == RecordState::Active) else {
            return;
        };
        let answer = self.registrations[given_up].answer;
        let is_member = stored.kind == EntryKind::Member;
        // A member of a list that had expired was lost, and not left out.
        let had_expired = is_member && before != answer;
        // The server will not be sent that record again, should it be or become the right one.
        if stored.answer != answer && !had_expired {
            let refusal = if is_member { Refusal::LeftOut } else { Refusal::Declined };
            self.disputes.refuse(given_up, write.server, refusal, &mut self.registrations);
        }
    }

    /// Brings the dispute and the waits of `entry` up to date after `effect` on `server`. `was_settled` is
    /// what [`Propagation::is_settled`] returned before.
    ///
    /// If the server has lost its answer, it waits from `lost_at`. The others are affected only `now`: a run
    /// that had ended before would have counted their waits in full, and a longer one must not shorten them.
    #[inline]
    fn update(
        &mut self,
        entry: EntryId,
        server: usize,
        effect: Effect,
        was_settled: bool,
        lost_at: SimTime,
        now: SimTime,
    ) {
        let right = self.registrations.right(entry);
        let is_change = right.answer != self.waits.right(entry);
        let dispute = self.update_dispute(entry, right, now, effect.end);
        let mut missed = self.waits.oldest_missed(entry, effect.before);
        if dispute == DisputeState::Began {
            self.end_lag(entry, Some((server, missed)), now);
        }

        if is_change && !was_settled {
            self.end_on_others(entry, server, right.answer, now, effect.end);
        }
        // Those that are still wrong at the end of a dispute wait anew.
        if is_change || dispute == DisputeState::Ended {
            let owner = match right.registration.or(effect.given_up) {
                Some(id) => self.registrations[id].owner,
                None => self.waits.owner(entry),
            };
            let change = self.waits.change(entry, right.answer, owner, now);
            missed = missed.min(change);
        }
        if matches!(dispute, DisputeState::Began | DisputeState::Continues) {
            self.waits.mark_disputed(entry);
        }

        let still_missed =
            self.waits.oldest_missed(entry, self.registrations.answer(server, entry));
        if missed < still_missed {
            self.waits.catch_up(server, missed..still_missed, now, effect.end);
        } else if still_missed < missed {
            self.waits.set_back(server, entry, missed, lost_at);
        }
    }

    /// Decides whether `entry` is disputed from `at` on, and applies a change to the other members of its
    /// list. A dispute that is over ends in the way `end`.
    #[inline]
    fn update_dispute(
        &mut self,
        entry: EntryId,
        right: Right,
        at: SimTime,
        end: WaitEnd,
    ) -> DisputeState {
        let is_irregular = right.registration.is_some_and(|id| self.registrations[id].is_irregular);
        let state = if is_irregular || self.waits.was_disputed(entry) {
            self.disputes.update(entry, right, &self.registrations, (at, end))
        } else {
            DisputeState::Undisputed
        };
        let fellows = self.entries.fellow_members(entry);
        if fellows.iter().any(|&fellow| self.waits.was_disputed(fellow)) {
            self.waits.mark_in_disputed_list(entry);
        }
        if fellows.iter().any(|&fellow| self.disputes.is_open(fellow)) {
            return DisputeState::Continues;
        }
        for fellow in fellows {
            if state == DisputeState::Began {
                self.end_lag(fellow, None, at);
            } else if state == DisputeState::Ended && self.waits.was_disputed(fellow) {
                self.waits.change(fellow, self.waits.right(fellow), self.waits.owner(fellow), at);
            }
        }
        state
    }

    /// Ends the lag of `entry` on all servers, because a dispute begins. `writer` is a server whose answer
    /// has just changed, with the oldest change that it was behind until now.
    fn end_lag(&mut self, entry: EntryId, writer: Option<(usize, ChangeId)>, at: SimTime) {
        for &other in &self.started {
            let missed = match writer {
                Some((server, missed)) if server == other => missed,
                _ => self.waits.oldest_missed(entry, self.registrations.answer(other, entry)),
            };
            if missed != ChangeId::CAUGHT_UP {
                self.waits.record_lag(other, missed..ChangeId::CAUGHT_UP, at, WaitEnd::Fulfilled);
            }
        }
        self.waits.mark_disputed(entry);
    }

    /// Ends the waits of the servers other than `server` whose answer for `entry` is about to be `right`.
    /// They end in the way `end`: the result of a verification or a conflict is an arrival for all.
    fn end_on_others(
        &mut self,
        entry: EntryId,
        server: usize,
        right: Answer,
        at: SimTime,
        end: WaitEnd,
    ) {
        for &other in self.started.iter().filter(|&&other| other != server) {
            if right.accepts(self.registrations.answer(other, entry))
                && let Some(missed) = self.missed(other, entry)
            {
                self.waits.catch_up(other, missed..ChangeId::CAUGHT_UP, at, end);
            }
        }
    }

    /// Records that `server` does not take the record of `name` that has this owner and version.
    fn refuse_record(
        &mut self,
        server: usize,
        name: NetbiosName,
        (owner, version): (Owner, VersionId),
        refusal: Refusal,
        now: SimTime,
    ) {
        let plain = self.entries.plain(name);
        // Of the names in several scopes, the record belongs to the one with the closest version.
        let mut closest = self.registration_in(plain, owner, version).map(|id| (plain, id));
        for further in self.entries.further(plain).to_vec() {
            let Some(id) = self.registration_in(further.id, owner, version) else { continue };
            let found = self.registrations[id];
            if further.member.is_none() {
                if closest
                    .is_none_or(|(_, other)| self.registrations[other].version < found.version)
                {
                    closest = Some((further.id, id));
                }
            } else if refusal == Refusal::Withheld || found.answer == Answer::NONE {
                // A server reports each member that it declines, but not each removal.
                self.refuse(server, further.id, id, refusal, now);
            }
        }
        if let Some((entry, id)) = closest {
            self.refuse(server, entry, id, refusal, now);
        }
    }

    /// Records that `server` has left the member `address`, which `registrar` has, out of the list `name`.
    fn refuse_member(
        &mut self,
        server: usize,
        name: NetbiosName,
        address: Ipv4Addr,
        registrar: Owner,
        now: SimTime,
    ) {
        let plain = self.entries.plain(name);
        for further in self.entries.further(plain).to_vec() {
            if further.member == Some(address)
                && let Some(id) = self.registration_in(further.id, registrar, VersionId(u64::MAX))
                && self.registrations[id].answer != Answer::NONE
            {
                self.refuse(server, further.id, id, Refusal::LeftOut, now);
            }
        }
    }

    /// Records that a filter keeps the records of `owner` up to `version` from `server`.
    fn withhold_owner(&mut self, server: usize, owner: Owner, version: VersionId, now: SimTime) {
        if self.passed_over.insert((server, owner), version) == Some(version) {
            return;
        }
        for entry in self.entries.all() {
            if let Some(id) = self.registration_in(entry, owner, version) {
                self.refuse(server, entry, id, Refusal::Withheld, now);
            }
        }
    }

    fn refuse(
        &mut self,
        server: usize,
        entry: EntryId,
        registration: RegistrationId,
        refusal: Refusal,
        now: SimTime,
    ) {
        let before = self.registrations.answer(server, entry);
        // Servers keep declining each other's records of a normal group, which all give the same answer. A
        // filter, in contrast, also keeps the answer away once the server has lost it.
        if before == self.registrations[registration].answer && refusal != Refusal::Withheld {
            return;
        }
        self.disputes.refuse(registration, server, refusal, &mut self.registrations);
        let effect = Effect { before, given_up: None, end: WaitEnd::Fulfilled };
        self.update(entry, server, effect, self.is_settled(entry), now, now);
    }

    /// Returns the registration or removal of `entry` that the record of `owner` with `version` carries.
    fn registration_in(
        &self,
        entry: EntryId,
        owner: Owner,
        version: VersionId,
    ) -> Option<RegistrationId> {
        // One that no server holds any more cannot have been sent.
        let mut held = self.registrations.of(entry).filter(|(_, known)| known.holders() > 0);
        held.find(|(_, known)| known.owner == owner && known.version <= version).map(|(id, _)| id)
    }

    /// Returns the oldest change of `entry` that `server` is behind, if any.
    #[inline]
    fn missed(&self, server: usize, entry: EntryId) -> Option<ChangeId> {
        let missed = self.waits.oldest_missed(entry, self.registrations.answer(server, entry));
        (missed != ChangeId::CAUGHT_UP).then_some(missed)
    }

    /// Returns `true` if it is clear, without a look at each server, that none is behind on `entry`.
    #[inline]
    fn is_settled(&self, entry: EntryId) -> bool {
        let right = self.registrations.right(entry);
        match right.registration {
            Some(id) => {
                let registration = &self.registrations[id];
                right.answer == Answer::ANY
                    || registration.holders() == self.started.len() && !registration.is_irregular
            }
            None => true,
        }
    }
}
