//! Replays the log of one name, and says after each entry which answer is right, which answers the servers
//! give, and whether the name is disputed.

use super::log::{Cause, Entry, Event, Log};
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_netbios::wins::{NameKind, NameRecord, RecordState};

/// The part of a name that has one right answer.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Unit {
    /// A name that is not an internet group.
    Whole,
    /// One member of an internet group.
    Member(Ipv4Addr),
}

/// The addresses that a server gives for a unit. A negative answer has none.
pub(super) type Answer = BTreeSet<Ipv4Addr>;

/// The state of a unit from `at` on.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Moment {
    pub at: SimTime,
    /// The right answer, or `None` if any answer is right.
    pub right: Option<Answer>,
    /// The answer of each server.
    pub answers: Vec<Answer>,
    /// Whether a replica, a verification or a conflict has led to this state.
    pub is_arrival: bool,
    pub is_disputed: bool,
}

/// The identity by which a server is known to hold a change, or to have been sent it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Identity {
    /// The contents tell a version from one that a restored server has used again, and from a join.
    Record { owner: Ipv4Addr, version: u64, addresses: Answer, is_tombstone: bool },
    /// The unit's member in an active list of any owner.
    Member { owner: Ipv4Addr },
}

struct Registration {
    /// Counts the unit's registrations in the order in which they were first made.
    number: usize,
    owner: usize,
    answer: Answer,
    /// The records that carry the registration. Renumbering adds one.
    identities: Vec<Identity>,
    /// The older released records that stand for the registration on its restored owner, and nowhere else.
    restored: Vec<Identity>,
    fate: Fate,
}

#[derive(Clone, PartialEq)]
enum Fate {
    Stands,
    /// Released until the next registration.
    Released,
    /// Deleted, or tombstoned by these records.
    Ended(Vec<Identity>),
}

/// The state of one server.
#[derive(Clone, Default)]
struct Holder {
    record: Option<NameRecord>,
    /// The record that counts for the right answer and for disputes. It differs from `record` after a power
    /// cut, until the restart shows the loss.
    presumed: Option<NameRecord>,
    /// The number of the right registration, while the server disputes it.
    disputed: Option<usize>,
    sent: BTreeSet<Identity>,
    withheld: BTreeSet<Identity>,
    /// Whether the member has been registered again since the server last stored the list.
    is_outdated: bool,
}

enum Step<'a> {
    Logged(&'a Event),
    FirstStart,
    /// The server itself is without its record.
    Loss(Option<&'a NameRecord>),
    /// The loss counts for the other servers too.
    KnownLoss(Option<&'a NameRecord>),
}

struct Replay<'a> {
    unit: Unit,
    log: &'a Log,
    holders: Vec<Holder>,
    /// The oldest comes first.
    registrations: Vec<Registration>,
    moments: Vec<Moment>,
}

/// Returns the states of each unit of the name that has `entries`, in order. Several can have the same time.
pub(super) fn moments(entries: &[Entry], log: &Log) -> Vec<(Unit, Vec<Moment>)> {
    let mut replays = Vec::new();
    for unit in units(entries) {
        let holders = vec![Holder::default(); log.servers.len()];
        replays.push(Replay { unit, log, holders, registrations: Vec::new(), moments: Vec::new() });
    }
    for (at, server, step) in steps(entries, log) {
        let is_arrival =
            matches!(step, Step::Logged(Event::Stored { cause: Cause::Replication, .. }));
        let mut moments = Vec::new();
        for replay in &mut replays {
            replay.apply(server, &step);
            moments.push(replay.moment(at, is_arrival));
        }
        // A dispute about one member is a dispute about the name.
        let is_disputed = moments.iter().any(|moment| moment.is_disputed);
        for (replay, moment) in replays.iter_mut().zip(moments) {
            let is_same = replay.moments.last().is_some_and(|last| {
                last.right == moment.right
                    && last.answers == moment.answers
                    && last.is_disputed == is_disputed
            });
            if !is_same || matches!(step, Step::FirstStart) {
                replay.moments.push(Moment { is_disputed, ..moment });
            }
        }
    }
    replays.into_iter().map(|replay| (replay.unit, replay.moments)).collect()
}

/// Returns the units of the name that has `entries`.
fn units(entries: &[Entry]) -> BTreeSet<Unit> {
    let mut units = BTreeSet::new();
    for entry in entries {
        match &entry.event {
            Event::Stored { record: Some(list), .. } if list.kind == NameKind::InternetGroup => {
                units.extend(list.addresses().map(Unit::Member));
            }
            Event::Stored { .. } => _ = units.insert(Unit::Whole),
            _ => {}
        }
    }
    units
}

/// Returns the `entries` with their servers, in the order of the times at which they count.
fn steps<'a>(entries: &'a [Entry], log: &Log) -> Vec<(SimTime, usize, Step<'a>)> {
    let mut steps = Vec::new();
    for (index, server) in log.servers.iter().enumerate() {
        if server.first_start() < SimTime::MAX {
            steps.push((server.first_start(), index, Step::FirstStart));
        }
    }
    for &Entry { at, server, ref event } in entries {
        match event {
            Event::Lost { record, stopped_at } => {
                steps.push((*stopped_at, server, Step::Loss(record.as_ref())));
                steps.push((at, server, Step::KnownLoss(record.as_ref())));
            }
            Event::Erased(record) => steps.push((at, server, Step::KnownLoss(record.as_ref()))),
            _ => steps.push((at, server, Step::Logged(event))),
        }
    }
    steps.sort_by_key(|&(at, ..)| at);
    steps
}

impl Unit {
    fn answer(self, record: Option<&NameRecord>) -> Answer {
        let Some(record) = record else { return Answer::new() };
        match (self, record.kind) {
            // A server answers for a normal group in every state.
            (Unit::Whole, NameKind::Group) => Answer::from([Ipv4Addr::BROADCAST]),
            (Unit::Whole, NameKind::Unique | NameKind::Multihomed) if record.is_active() => {
                record.addresses().collect()
            }
            (Unit::Member(member), NameKind::InternetGroup) if record.is_active() => {
                record.addresses().filter(|&address| address == member).collect()
            }
            _ => Answer::new(),
        }
    }

    /// Returns the identity under which `record` carries a registration of this unit, if it can.
    fn identity(self, record: Option<&NameRecord>) -> Option<Identity> {
        let record = record?;
        match self {
            Unit::Whole => Some(identity_of(record)),
            Unit::Member(address) => {
                let member = record.members.find(address).filter(|_| record.is_active())?;
                Some(Identity::Member { owner: member.owner.0 })
            }
        }
    }

    /// Returns the identities under which `record` carries a registration or its end.
    fn identities(self, record: &NameRecord) -> impl Iterator<Item = Identity> {
        self.identity(Some(record)).into_iter().chain([identity_of(record)])
    }
}

fn identity_of(record: &NameRecord) -> Identity {
    let addresses = record.addresses().collect();
    let is_tombstone = record.state == RecordState::Tombstone;
    Identity::Record { owner: record.owner.0, version: record.version.0, addresses, is_tombstone }
}

impl Registration {
    /// Returns `true` if `server` holds the registration in a record with `identity`.
    fn is_carried(&self, server: usize, identity: &Identity) -> bool {
        self.identities.contains(identity)
            || server == self.owner && self.restored.contains(identity)
    }
}

impl Replay<'_> {
    fn apply(&mut self, server: usize, step: &Step<'_>) {
        let (unit, holder) = (self.unit, &mut self.holders[server]);
        match *step {
            Step::Logged(Event::Stored { record, cause, has_new_version }) => {
                let old = std::mem::replace(&mut holder.record, record.clone());
                let is_outdated = std::mem::take(&mut holder.is_outdated);
                for identity in old.iter().flat_map(|old| unit.identities(old)) {
                    if is_outdated && matches!(identity, Identity::Member { .. }) {
                        continue;
                    }
                    if record.as_ref().is_some_and(NameRecord::is_active) {
                        holder.sent.insert(identity);
                    } else if old.as_ref().is_some_and(NameRecord::is_active) {
                        // A record that ends is lost, and not given up for another.
                        holder.sent.remove(&identity);
                    }
                }
                let (old, new) = (old.as_ref(), record.as_ref());
                match unit {
                    Unit::Whole => self.change_name(server, old, new, cause, *has_new_version),
                    Unit::Member(address) => {
                        self.change_member(address, server, (old, new), cause, *has_new_version);
                    }
                }
                self.holders[server].presumed.clone_from(record);
            }
            Step::Logged(Event::Received(record)) => holder.sent.extend(unit.identities(record)),
            Step::Logged(Event::Withheld(record)) => {
                holder.withheld.extend(unit.identities(record))
            }
            Step::Logged(Event::Lost { .. } | Event::Erased(_)) | Step::FirstStart => {}
            Step::Loss(record) => {
                // An owner that falls back to its released record has taken back the registration too.
                let is_own = |own: &NameRecord| own.owner.0 == self.log.servers[server].address;
                let is_taken_back = unit == Unit::Whole
                    && holder.record.as_ref().is_some_and(is_own)
                    && record
                        .is_some_and(|left| is_own(left) && left.state == RecordState::Released);
                if !is_taken_back {
                    holder.record = record.cloned();
                }
            }
            Step::KnownLoss(record) => {
                let old = std::mem::replace(&mut holder.presumed, record.cloned());
                holder.record = record.cloned();
                self.keep_release(server, old.as_ref(), record);
                // Another version of the same registration is no loss.
                let carried = |record| self.registration_with(server, unit.identity(record));
                if carried(old.as_ref()) != carried(record) {
                    let holder = &mut self.holders[server];
                    holder.sent.clear();
                    holder.withheld.clear();
                    holder.disputed = None;
                }
            }
        }
    }

    /// Releases the registration in `old` if a restore leaves its owner `server` with an earlier released
    /// record that has the same addresses. Answers count, not versions.
    fn keep_release(&mut self, server: usize, old: Option<&NameRecord>, new: Option<&NameRecord>) {
        if let (Unit::Whole, Some(old), Some(new)) = (self.unit, old, new)
            && new.state == RecordState::Released
            && new.addresses().eq(old.addresses())
            && let Some(index) = self.registration_with(server, Some(identity_of(old)))
            && self.registrations[index].owner == server
        {
            self.registrations[index].restored.push(identity_of(new));
        }
    }

    /// Follows the change of a whole name from `old` to `new` on `server`.
    fn change_name(
        &mut self,
        server: usize,
        old: Option<&NameRecord>,
        new: Option<&NameRecord>,
        cause: &Cause,
        has_new_version: bool,
    ) {
        let address = self.log.servers[server].address;
        let own_old = old.filter(|old| old.owner.0 == address);
        let earlier = self.registration_with(server, self.unit.identity(old));
        let Some(new) = new else {
            if let Some(earlier) = earlier
                && own_old.is_some_and(|old| old.state != RecordState::Tombstone)
                && *cause == Cause::Maintenance
            {
                self.registrations[earlier].fate = Fate::Ended(Vec::new());
            }
            return;
        };
        if new.owner.0 != address || new.kind == NameKind::InternetGroup {
            // A normal group stays released when the tombstone of another server replaces its record.
            if let Some(earlier) = earlier
                && own_old.is_some_and(|old| old.kind == NameKind::Group && !old.is_active())
                && self.registrations[earlier].owner == server
            {
                self.registrations[earlier].fate = Fate::Released;
            }
            return;
        }
        let identity = identity_of(new);
        let answer = self.unit.answer(Some(new));
        let is_registration_request = matches!(cause, Cause::Request { is_refresh: false, .. });
        let keeps_answer =
            own_old.is_some_and(NameRecord::is_active) && self.unit.answer(old) == answer;

        if !new.is_active() {
            let Some(earlier) = earlier.filter(|_| has_new_version) else { return };
            let registration = &mut self.registrations[earlier];
            if new.state == RecordState::Tombstone && new.kind != NameKind::Group {
                // Only the first tombstone is the right record.
                if !matches!(registration.fate, Fate::Ended(_)) {
                    registration.fate = Fate::Ended(vec![identity]);
                }
            } else {
                // The tombstone of a normal group still answers, and released records can be renumbered.
                registration.identities.push(identity);
                if new.kind == NameKind::Group && registration.owner == server {
                    registration.fate = Fate::Released;
                }
            }
        } else if is_registration_request {
            match earlier.filter(|_| !has_new_version) {
                // The host has returned to a server that still has its record.
                Some(earlier) => {
                    let earlier = self.registrations.remove(earlier);
                    self.registrations.push(Registration { fate: Fate::Stands, ..earlier });
                }
                None => self.register(server, answer, identity),
            }
        } else if has_new_version {
            let is_none_right =
                self.newest().is_some_and(|newest| matches!(newest.fate, Fate::Ended(_)));
            let is_renumbering = keeps_answer && !is_none_right;
            match earlier {
                Some(earlier) if is_renumbering => {
                    // A restored owner may renumber an older registration of the same addresses.
                    let is_alike = |own: &Registration| {
                        own.owner == server && own.answer == answer && own.fate == Fate::Stands
                    };
                    let latest = self
                        .registrations
                        .iter()
                        .rposition(is_alike)
                        .filter(|&latest| latest > earlier);
                    self.registrations[latest.unwrap_or(earlier)].identities.push(identity);
                }
                _ if is_renumbering => {}
                _ => self.register(server, answer, identity),
            }
        } else if let Some(earlier) = earlier
            && own_old.is_some_and(|old| old.version == new.version && old.is_active())
            && !keeps_answer
        {
            // A multihomed host has released one of its addresses.
            self.registrations[earlier].identities.push(identity);
            self.registrations[earlier].fate = Fate::Released;
        }
    }

    /// Follows the change of a list from `old` to `new` on `server`, as far as it concerns `member`.
    fn change_member(
        &mut self,
        member: Ipv4Addr,
        server: usize,
        (old, new): (Option<&NameRecord>, Option<&NameRecord>),
        cause: &Cause,
        has_new_version: bool,
    ) {
        let own = Identity::Member { owner: self.log.servers[server].address };
        let (before, after) = (self.unit.identity(old), self.unit.identity(new));
        let registers = match cause {
            Cause::Request { addresses, is_refresh } => {
                addresses.contains(&member) && (has_new_version || !is_refresh)
            }
            Cause::Maintenance => has_new_version && before.is_none(),
            Cause::Release(_) | Cause::Replication => false,
        };
        if registers && after.as_ref() == Some(&own) {
            let last = self.registrations.last();
            let stands = last.is_some_and(|last| last.owner == server && last.fate == Fate::Stands);
            if !stands || before != after {
                // A member has no version, so what was sent before a new list was an earlier registration.
                for (index, holder) in
                    self.holders.iter_mut().enumerate().filter(|_| has_new_version)
                {
                    holder.sent.remove(&own);
                    holder.withheld.remove(&own);
                    holder.is_outdated = index != server;
                }
                self.register(server, Answer::from([member]), own);
            }
            return;
        }
        // A list that has expired on the member's owner is then tombstoned or deleted like any name.
        let address = self.log.servers[server].address;
        let has_member =
            |list: &NameRecord| list.members.find(member).is_some_and(|one| one.owner.0 == address);
        if old.is_some_and(|old| old.state == RecordState::Released && has_member(old))
            && new.is_none_or(|new| new.state == RecordState::Tombstone)
            && *cause == Cause::Maintenance
            && let Some(earlier) = self.registration_with(server, Some(own.clone()))
            && self.registrations[earlier].fate == Fate::Released
        {
            self.registrations[earlier].fate =
                Fate::Ended(new.map(identity_of).into_iter().collect());
        }
        let is_by_owner = before.as_ref() == Some(&own) && *cause != Cause::Replication;
        if after.is_none()
            && (is_by_owner || *cause == Cause::Release(member))
            && let Some(earlier) = self.registration_with(server, before)
            && self.registrations[earlier].fate == Fate::Stands
        {
            self.registrations[earlier].fate = match new {
                Some(_) if !has_new_version => Fate::Released,
                _ => Fate::Ended(new.map(identity_of).into_iter().collect()),
            };
        }
    }

    fn register(&mut self, owner: usize, answer: Answer, identity: Identity) {
        // A wiped owner may make a record again. Answers count, not versions, so the earlier renumberings
        // of that record carry the new registration too.
        let twin = self.registrations.iter().rfind(|earlier| earlier.identities[0] == identity);
        let identities = twin.map_or_else(|| vec![identity], |twin| twin.identities.clone());
        let number = self.registrations.len();
        self.registrations.push(Registration {
            number,
            owner,
            answer,
            identities,
            restored: Vec::new(),
            fate: Fate::Stands,
        });
    }

    /// Returns the index of the newest registration that `identity` carries on `server`.
    fn registration_with(&self, server: usize, identity: Option<Identity>) -> Option<usize> {
        let identity = identity?;
        self.registrations
            .iter()
            .rposition(|registration| registration.is_carried(server, &identity))
    }

    /// Returns the newest registration that a server still holds, or whose fate is known.
    fn newest(&self) -> Option<&Registration> {
        self.registrations.iter().rfind(|registration| {
            let holds = |(server, holder): (usize, &Holder)| {
                let held = self.unit.identity(holder.presumed.as_ref());
                held.is_some_and(|held| registration.is_carried(server, &held))
            };
            registration.fate != Fate::Stands || self.holders.iter().enumerate().any(holds)
        })
    }

    /// Returns the right answer, as in [`Moment::right`], and the records that carry it.
    fn right(&self) -> (Option<Answer>, &[Identity]) {
        let Some(newest) = self.newest() else {
            // What a server answers without any registration is a record that a conflict has joined.
            let mut answers =
                self.holders.iter().map(|holder| self.unit.answer(holder.presumed.as_ref()));
            return (Some(answers.find(|answer| !answer.is_empty()).unwrap_or_default()), &[]);
        };
        let is_released = self.holders[newest.owner].presumed.as_ref().is_some_and(|record| {
            record.state == RecordState::Released
                && newest.is_carried(newest.owner, &identity_of(record))
        });
        match &newest.fate {
            Fate::Ended(tombstones) => (Some(Answer::new()), tombstones),
            Fate::Stands if !is_released => (Some(newest.answer.clone()), &newest.identities),
            Fate::Stands | Fate::Released => (None, &[]),
        }
    }

    /// Decides which servers dispute the right answer now, and returns the state of the unit.
    fn moment(&mut self, at: SimTime, is_arrival: bool) -> Moment {
        let (right, carriers) = self.right();
        let carriers = carriers.to_vec();
        let has_any = |all: &BTreeSet<Identity>| carriers.iter().any(|one| all.contains(one));
        let number = self.newest().map(|newest| newest.number);
        let mut moment = Moment { at, right, answers: Vec::new(), is_arrival, is_disputed: false };
        for holder in &mut self.holders {
            let answer = self.unit.answer(holder.presumed.as_ref());
            let is_wrong = moment.right.as_ref().is_some_and(|right| *right != answer);
            let holds_another = holder.presumed.as_ref().is_some_and(NameRecord::is_active);
            // The dispute outlasts the other record, because the right one is not sent again.
            let refuses = has_any(&holder.sent) && (holds_another || holder.disputed == number)
                || has_any(&holder.withheld);
            holder.disputed = number.filter(|_| is_wrong && refuses);
            moment.is_disputed |= holder.disputed.is_some();
            moment.answers.push(self.unit.answer(holder.record.as_ref()));
        }
        moment
    }
}
