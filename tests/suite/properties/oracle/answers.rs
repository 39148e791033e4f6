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

/// The time at which a fault wiped or restored the disk of a server.
#[derive(Copy, Clone)]
pub(super) struct Erasure {
    pub server: usize,
    pub at: SimTime,
}

/// The identity by which a server is known to hold a change, or to have been sent it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Identity {
    /// The addresses tell a version from one that a restored server has used again, and from a join.
    Record { owner: Ipv4Addr, version: u64, addresses: Answer },
    /// The unit's member in an active list, whoever owns the list.
    Member { owner: Ipv4Addr },
}

struct Registration {
    owner: usize,
    answer: Answer,
    /// The records that carry the registration. Renumbering adds one.
    identities: Vec<Identity>,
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

/// What is known about one server.
#[derive(Clone, Default)]
struct Holder {
    record: Option<NameRecord>,
    /// The record that counts for the right answer. It differs from `record` after a power cut, until the
    /// restart shows the loss.
    presumed: Option<NameRecord>,
    /// Whether the disk was erased, and the run ends before the server shows what is left.
    is_unknown: bool,
    sent: BTreeSet<Identity>,
    withheld: BTreeSet<Identity>,
}

enum Step<'a> {
    Logged(&'a Event),
    FirstStart,
    /// The server itself is without its record.
    Loss(&'a Option<NameRecord>),
    /// The loss counts for the right answer.
    KnownLoss(&'a Option<NameRecord>),
    Unknown,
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
pub(super) fn moments(
    entries: &[Entry],
    log: &Log,
    erasures: &[Erasure],
) -> Vec<(Unit, Vec<Moment>)> {
    let mut replays = Vec::new();
    for unit in units(entries) {
        let holders = vec![Holder::default(); log.servers.len()];
        replays.push(Replay { unit, log, holders, registrations: Vec::new(), moments: Vec::new() });
    }
    for (at, server, step) in steps(entries, log, erasures) {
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
fn steps<'a>(
    entries: &'a [Entry],
    log: &Log,
    erasures: &[Erasure],
) -> Vec<(SimTime, usize, Step<'a>)> {
    let erased_at = |server: usize, stopped_at: SimTime, started_at: SimTime| {
        let own = erasures.iter().filter(|erasure| erasure.server == server);
        own.map(|erasure| erasure.at).find(|at| (stopped_at..started_at).contains(at))
    };
    let mut steps = Vec::new();
    for (index, server) in log.servers.iter().enumerate() {
        if server.first_start() < SimTime::MAX {
            steps.push((server.first_start(), index, Step::FirstStart));
        }
        if let Some(at) = server.stopped_at.and_then(|at| erased_at(index, at, SimTime::MAX)) {
            steps.push((at, index, Step::Unknown));
        }
    }
    for &Entry { at, server, ref event } in entries {
        let Event::Lost { record, stopped_at } = event else {
            steps.push((at, server, Step::Logged(event)));
            continue;
        };
        steps.push((*stopped_at, server, Step::Loss(record)));
        let known_at = erased_at(server, *stopped_at, at).unwrap_or(at);
        steps.push((known_at, server, Step::KnownLoss(record)));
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
    Identity::Record { owner: record.owner.0, version: record.version.0, addresses }
}

impl Replay<'_> {
    fn apply(&mut self, server: usize, step: &Step<'_>) {
        let (unit, holder) = (self.unit, &mut self.holders[server]);
        match *step {
            Step::Logged(Event::Stored { record, cause, has_new_version }) => {
                let old = std::mem::replace(&mut holder.record, record.clone());
                holder.presumed.clone_from(record);
                holder.sent.extend(old.iter().flat_map(|old| unit.identities(old)));
                let (old, new) = (old.as_ref(), record.as_ref());
                match unit {
                    Unit::Whole => self.change_name(server, old, new, cause, *has_new_version),
                    Unit::Member(address) => {
                        self.change_member(address, server, (old, new), cause, *has_new_version);
                    }
                }
            }
            Step::Logged(Event::Received(record)) => holder.sent.extend(unit.identities(record)),
            Step::Logged(Event::Withheld(record)) => {
                holder.withheld.extend(unit.identities(record))
            }
            Step::Logged(Event::Lost { .. }) | Step::FirstStart => {}
            Step::Loss(record) => {
                let old = std::mem::replace(&mut holder.record, record.clone());
                // Another version of the same registration is no loss.
                let carried = |record: &Option<NameRecord>| {
                    self.registration_with(unit.identity(record.as_ref()))
                };
                if carried(&old) != carried(record) {
                    self.holders[server].sent.clear();
                    self.holders[server].withheld.clear();
                }
            }
            Step::KnownLoss(record) => holder.presumed.clone_from(record),
            Step::Unknown => holder.is_unknown = true,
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
        let earlier = self.registration_with(self.unit.identity(old));
        let Some(new) = new else {
            if let Some(earlier) = earlier
                && own_old.is_some()
                && *cause == Cause::Maintenance
            {
                self.registrations[earlier].fate = Fate::Ended(Vec::new());
            }
            return;
        };
        if new.owner.0 != address || new.kind == NameKind::InternetGroup {
            return;
        }
        let identity = identity_of(new);
        let answer = self.unit.answer(Some(new));
        let is_registration_request = matches!(cause, Cause::Request { is_refresh: false, .. });
        let keeps_answer = own_old
            .is_some_and(|old| old.state == new.state && self.unit.answer(Some(old)) == answer);

        if !new.is_active() {
            let Some(earlier) = earlier.filter(|_| has_new_version) else { return };
            let registration = &mut self.registrations[earlier];
            if new.state == RecordState::Released {
                // A recovering server renumbers released records too.
                registration.identities.push(identity);
            } else if new.kind == NameKind::Group {
                registration.fate = Fate::Released;
            } else {
                registration.fate = Fate::Ended(vec![identity]);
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
            let is_renumbering = keeps_answer && self.right().0 != Some(Answer::new());
            match earlier {
                Some(earlier) if is_renumbering => {
                    self.registrations[earlier].identities.push(identity)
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
            if last.is_none_or(|last| last.owner != server || last.fate != Fate::Stands) {
                self.register(server, Answer::from([member]), own);
            }
            return;
        }
        let is_by_owner = before.as_ref() == Some(&own) && *cause != Cause::Replication;
        if after.is_none()
            && (is_by_owner || *cause == Cause::Release(member))
            && let Some(earlier) = self.registration_with(before)
            && self.registrations[earlier].fate == Fate::Stands
        {
            self.registrations[earlier].fate = match new {
                Some(_) if !has_new_version => Fate::Released,
                _ => Fate::Ended(new.map(identity_of).into_iter().collect()),
            };
        }
    }

    fn register(&mut self, owner: usize, answer: Answer, identity: Identity) {
        // What was sent so far was an earlier registration, even if the version is used again.
        for holder in &mut self.holders {
            holder.sent.remove(&identity);
            holder.withheld.remove(&identity);
        }
        let identities = vec![identity];
        self.registrations.push(Registration { owner, answer, identities, fate: Fate::Stands });
    }

    /// Returns the index of the newest registration that `identity` carries.
    fn registration_with(&self, identity: Option<Identity>) -> Option<usize> {
        let identity = identity?;
        self.registrations
            .iter()
            .rposition(|registration| registration.identities.contains(&identity))
    }

    /// Returns the right answer, as in [`Moment::right`], and the records that carry it.
    fn right(&self) -> (Option<Answer>, &[Identity]) {
        for registration in self.registrations.iter().rev() {
            let holds = |holder: &&Holder| {
                let identity = self.unit.identity(holder.presumed.as_ref());
                identity.is_some_and(|identity| registration.identities.contains(&identity))
            };
            match &registration.fate {
                Fate::Ended(tombstones) => return (Some(Answer::new()), tombstones),
                Fate::Released => return (None, &[]),
                Fate::Stands if !self.holders.iter().any(|holder| holds(&holder)) => continue,
                Fate::Stands => {}
            }
            let owner = Some(&self.holders[registration.owner]).filter(holds);
            let is_released =
                owner.and_then(|owner| owner.presumed.as_ref()).is_some_and(|record| {
                    record.state == RecordState::Released && record.kind.has_single_holder()
                });
            // Nobody can tell whether a registration still exists that only an erased disk had.
            let may_be_lost = self.holders.iter().filter(holds).all(|holder| holder.is_unknown);
            if is_released || may_be_lost {
                return (None, &[]);
            }
            return (Some(registration.answer.clone()), &registration.identities);
        }
        // What a server still answers without any registration is a record that a conflict has joined.
        let mut answers =
            self.holders.iter().map(|holder| self.unit.answer(holder.presumed.as_ref()));
        (Some(answers.find(|answer| !answer.is_empty()).unwrap_or_default()), &[])
    }

    fn moment(&self, at: SimTime, is_arrival: bool) -> Moment {
        let (right, carriers) = self.right();
        let mut moment = Moment { at, right, answers: Vec::new(), is_arrival, is_disputed: false };
        for holder in &self.holders {
            let answer = self.unit.answer(holder.record.as_ref());
            if moment.right.as_ref().is_some_and(|right| *right != answer) {
                let has_any =
                    |all: &BTreeSet<Identity>| carriers.iter().any(|one| all.contains(one));
                let holds_another = holder.record.as_ref().is_some_and(NameRecord::is_active);
                moment.is_disputed |=
                    has_any(&holder.sent) && holds_another || has_any(&holder.withheld);
            }
            moment.answers.push(answer);
        }
        moment
    }
}
