//! The state that registration and replication share: the name table, the version counter and the
//! profile.
//!
//! Every change to a record goes through [`Core::put`] or [`Core::delete`], which keeps the table,
//! the store and the observers consistent. When one part needs work from another, such as a
//! challenge for a replica or a verification for the scavenger, it adds the work to a list that is
//! processed after the current input.

use super::counters::Counters;
use super::events::WinsEvent;
use super::io::{EventSubject, Observation, StoreOp, WinsOutput};
use super::maintenance::schedule::Schedule;
use super::names::NameTable;
use super::profile::WinsProfile;
use super::record::{NameRecord, Owner, RecordState, VersionId};
use super::requests::reply::NameRequest;
use super::security::guard::Guard;
use super::security::policy::ChangeSource;
use super::versions::VersionCounter;
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{Now, Outbox, RngStream, SimTime, SortedMap, SortedSet, TimerPhase, WallTime};
use winstorm_wire::{NetbiosName, ScopeId};

/// State shared by the parts of a WINS server.
#[derive(Clone, Debug)]
pub struct Core {
    /// This server as an owner of records.
    pub own: Owner,
    /// Timers, limits and switches.
    pub profile: WinsProfile,
    /// All known records.
    pub names: NameTable,
    pub(super) rng: RngStream,
    /// When the service started.
    pub started: SimTime,
    /// The phase with which the periodic timers started.
    pub(super) timer_phase: TimerPhase,
    /// The schedule that survives restarts, if the server keeps one.
    pub(super) schedule: Option<Schedule>,
    /// Whether the server is ignoring requests until its first pull from a partner
    /// (`InitTimePause`, Q193887). Replication clears the flag.
    pub paused: bool,
    /// The changes to owned records that replication has not yet counted for its notifications.
    pub changes: OwnChanges,
    /// Challenges requested by replication, to be started after the current input.
    pub challenges_wanted: VecDeque<ReplicaChallenge>,
    /// Release demands to be sent after the current input.
    pub demands_wanted: Vec<ReleaseDemand>,
    /// The servers that own active replicas whose timestamps have expired. Replication must verify
    /// those replicas with their owners (MS-WINSRA 3.2.5.3).
    pub verifications_wanted: Vec<Owner>,
    /// Statistics since the service started.
    pub counters: Counters,
    /// Whether the server emits a [`WinsOutput::Undo`] for each change to a record.
    pub(super) emits_undo: bool,
    /// The security policy and its bookkeeping. Simulated servers have none.
    pub(super) guard: Option<Box<Guard>>,
    /// The cause of the changes that are being made. Each part of the server sets it before it
    /// changes records.
    pub(super) source: ChangeSource,
    /// The requests that wait until the next commit makes version IDs available, oldest first.
    pub(super) postponed: VecDeque<NameRequest>,
    /// Whether a release has been postponed since `postponed` was last empty.
    pub(super) has_postponed_release: bool,
    versions: VersionCounter,
    /// The number of operations submitted to the database. This counter also numbers them.
    store_ops: u64,
    /// Received replicas that are neither stored nor rejected yet, because they wait for a
    /// challenge or for a version.
    undecided: SortedSet<(Owner, VersionId)>,
    /// The highest version pulled from each owner, for owners that still have replicas in
    /// `undecided`.
    ///
    /// Writing this version to the database is postponed until all of those replicas are stored or
    /// rejected. If the server restarts in the meantime, it therefore pulls the replicas again.
    held_back: SortedMap<Owner, VersionId>,
}

/// The context that each part of the server receives while handling an input.
pub(super) struct Ctx<'a> {
    pub core: &'a mut Core,
    pub now: Now,
    pub out: &'a mut Outbox<WinsOutput>,
}

impl Ctx<'_> {
    #[inline]
    pub(super) fn observe(&mut self, observation: Observation) {
        self.core.observe(observation, self.out);
    }

    pub(crate) fn log_about(&mut self, event: WinsEvent, about: EventSubject) {
        self.core.log_about(event, about, self.out);
    }
}

/// Counts of the changes to this server's own records. Replication uses the counts to decide when
/// to notify partners (MS-WINSRA 3.3.5.1).
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct OwnChanges {
    /// Number of version IDs assigned to owned records.
    pub increments: u32,
    /// Number of owned names whose address changed.
    pub address_changes: u32,
    /// Number of conflicts that require an urgent notification to the partners, who are asked to
    /// pass the notification on. Such a conflict occurs between an active `<1C>` record of this
    /// server and another owner's tombstone (Q216585).
    pub urgent: u32,
}

/// A request to challenge the holder of a name. Replication makes this request when a received
/// replica conflicts with an active record that this server owns (MS-WINSRA figures 4 to 8).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaChallenge {
    /// The received replica.
    pub incoming: NameRecord,
    /// The stored record's addresses to challenge, in order.
    pub addresses: Vec<Ipv4Addr>,
}

/// The outcome of a challenge.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ChallengeOutcome {
    /// The name is free. Either none of the challenged addresses responded, or the response denied
    /// holding the name.
    Free,
    /// A holder answered that it holds the name.
    Held {
        /// The addresses in the response.
        addresses: Vec<Ipv4Addr>,
    },
    /// The stored record's version or owner changed during the challenge, so nothing may be
    /// written.
    Changed,
}

/// A demand that a holder release its name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReleaseDemand {
    pub name: NetbiosName,
    pub scope: ScopeId,
    /// Whether the name is a group name.
    pub group: bool,
    /// The address of the holder.
    pub address: Ipv4Addr,
}

impl Core {
    /// Creates the state of a server with no records.
    pub fn new(address: Ipv4Addr, profile: WinsProfile, rng: RngStream) -> Core {
        Core {
            own: Owner(address),
            profile,
            // Draw from a clone, so that the key is as unpredictable as the seed and the stream does
            // not advance.
            names: NameTable::keyed(rng.clone().next_u64()),
            rng,
            started: SimTime::ZERO,
            timer_phase: TimerPhase::ZERO,
            schedule: None,
            paused: false,
            changes: OwnChanges::default(),
            challenges_wanted: VecDeque::new(),
            undecided: SortedSet::new(),
            held_back: SortedMap::new(),
            demands_wanted: Vec::new(),
            verifications_wanted: Vec::new(),
            counters: Counters::default(),
            emits_undo: false,
            guard: None,
            source: ChangeSource::Maintenance,
            postponed: VecDeque::new(),
            has_postponed_release: false,
            versions: VersionCounter::default(),
            store_ops: 0,
        }
    }

    /// Returns `true` if `record` is stored as active but already counts as released at time
    /// `wall` ([`WinsProfile::expires_on_time`]). Records with a member list expire member by
    /// member instead.
    #[inline]
    pub fn has_expired(&self, record: &NameRecord, wall: WallTime) -> bool {
        self.profile.expires_on_time
            && !record.kind.has_member_list()
            && record.is_active()
            && record.owner == self.own
            && record.stamp <= wall
    }

    /// Returns `true` if this server treats `record` as active in a request at time `wall`.
    #[inline]
    pub fn is_active(&self, record: &NameRecord, wall: WallTime) -> bool {
        record.effective_state(self.own, wall) == RecordState::Active
            && !self.has_expired(record, wall)
    }

    /// Stores a record in the table and the database, and reports any change of state.
    pub fn put(&mut self, record: NameRecord, out: &mut Outbox<WinsOutput>) {
        let bytes = out.write(|buf| record.encode(buf));
        let name = record.name;
        let kind = record.kind;
        let state = record.state;
        let members_change = kind.has_member_list()
            && (self.names.get(&name, &record.scope))
                .is_some_and(|old| !old.addresses().eq(record.addresses()));
        let encode_key = |buf: &mut Vec<u8>| NameRecord::encode_key(&name, &record.scope, buf);
        let key = self.emits_undo.then(|| out.write(encode_key));
        let audited = self.guard.is_some().then(|| record.clone());
        let old = self.names.put(record);
        match (&old, key) {
            (Some(old), _) => self.emit_undo(old, out),
            (None, Some(key)) => out.push(WinsOutput::Undo(StoreOp::Delete { key })),
            (None, None) => {}
        }
        self.store(StoreOp::Put { record: bytes }, out);
        if members_change {
            self.observe(Observation::MembersChanged { name }, out);
        }
        let before = old.as_ref().map(|old| old.state);
        if before != Some(state) {
            let after = Some(state);
            self.observe(Observation::State { name, kind, before, after }, out);
        }
        if audited.is_some() {
            self.audit(old.as_ref(), audited.as_ref(), out);
        }
    }

    /// Deletes a record from the table and the database. Returns the deleted record.
    pub fn delete(
        &mut self,
        name: &NetbiosName,
        scope: &ScopeId,
        out: &mut Outbox<WinsOutput>,
    ) -> Option<NameRecord> {
        self.uncount(name, scope);
        let old = self.names.remove(name, scope)?;
        let key = out.write(|buf| NameRecord::encode_key(name, scope, buf));
        self.emit_undo(&old, out);
        self.store(StoreOp::Delete { key }, out);
        let name = *name;
        let kind = old.kind;
        let before = Some(old.state);
        self.observe(Observation::State { name, kind, before, after: None }, out);
        self.audit(Some(&old), None, out);
        Some(old)
    }

    fn emit_undo(&self, old: &NameRecord, out: &mut Outbox<WinsOutput>) {
        if self.emits_undo {
            let record = out.write(|buf| old.encode(buf));
            out.push(WinsOutput::Undo(StoreOp::Put { record }));
        }
    }

    /// Assigns this server's next version ID to the record for `name`.
    ///
    /// Version IDs are reserved in blocks in the database. Returns `None` if no ID is available
    /// because the next block has not reached the disk yet. The caller should then postpone the
    /// change.
    pub(crate) fn assign_version(
        &mut self,
        name: NetbiosName,
        out: &mut Outbox<WinsOutput>,
    ) -> Option<VersionId> {
        let Some(version) = self.versions.assign() else {
            self.observe(Observation::NoVersion { name }, out);
            return None;
        };
        self.store_counter(out);
        self.changes.increments = self.changes.increments.saturating_add(1);
        self.observe(Observation::VersionAssigned { name, owner: self.own, version }, out);
        Some(version)
    }

    /// Returns how many more version IDs can be assigned from the blocks that are already reserved
    /// on disk.
    #[inline]
    pub fn versions_available(&self) -> u64 {
        self.versions.available()
    }

    /// Returns the highest version ID that this server reports to its partners for its own records.
    /// The value is taken from the version counter, so it never decreases.
    pub fn own_maximum(&self) -> VersionId {
        self.versions.last()
    }

    /// Returns the owner-version map: every known owner, including this server.
    pub fn owner_versions(&self) -> impl Iterator<Item = (Owner, VersionId)> + '_ {
        let own = std::iter::once((self.own, self.own_maximum()));
        let others = self.names.owners().filter(|&(owner, _)| owner != self.own);
        own.chain(others.map(|(owner, maximum)| (owner, self.complete_up_to(owner, maximum))))
    }

    /// Returns the version up to which each replica of `owner` has been stored or rejected, which is at most
    /// `maximum`.
    pub(crate) fn decided_up_to(&self, owner: Owner, maximum: VersionId) -> VersionId {
        self.first_undecided(owner).map_or(maximum, |first| VersionId(first.0 - 1).min(maximum))
    }

    /// Returns whether the owner-version map has room for `owner`, once it has taken `added` other new
    /// owners.
    pub(crate) fn has_room_for(&self, owner: Owner, added: usize) -> bool {
        self.pulled_up_to(owner) > VersionId::ZERO
            || self.owner_versions().count() + added < self.profile.owners_max
    }

    /// Records in the table and the database that another owner has versions up to `version`.
    pub(crate) fn note_maximum(
        &mut self,
        owner: Owner,
        version: VersionId,
        out: &mut Outbox<WinsOutput>,
    ) {
        if owner != self.own {
            // Store the maximum even if a record has already raised it in memory: after a restart,
            // the stored value shows how far pulls had got.
            self.names.raise_maximum(owner, version);
            let version = self.names.maximum(owner);
            match self.first_undecided(owner) {
                Some(_) => self.held_back.insert(owner, version),
                None => self.held_back.remove(&owner),
            };
            let version = self.decided_up_to(owner, version);
            self.store(StoreOp::OwnerMaximum { owner, version }, out);
        }
    }

    /// Returns whether a replica of `owner` is waiting for a challenge or a version ID.
    pub(crate) fn awaits_decision(&self, owner: Owner) -> bool {
        self.undecided.iter().any(|&(other, _)| other == owner)
    }

    fn first_undecided(&self, owner: Owner) -> Option<VersionId> {
        let all = (owner, VersionId::FIRST)..=(owner, VersionId(u64::MAX));
        let waiting = self.undecided.range(all).next().map(|&(_, version)| version);
        waiting.into_iter().chain(self.first_missed(owner)).min()
    }

    /// Marks a received replica as undecided, which means that it is neither stored nor rejected
    /// yet.
    pub(crate) fn mark_undecided(&mut self, replica: &NameRecord) {
        if replica.version > VersionId::ZERO {
            self.undecided.insert((replica.owner, replica.version));
        }
    }

    /// Removes `replica` from the set of replicas that are waiting to be stored or rejected.
    ///
    /// Call this just before storing, rejecting or again postponing the replica, and call
    /// `Core::settle_maximum` afterwards.
    pub(crate) fn mark_decided(&mut self, replica: &NameRecord) {
        self.undecided.remove(&(replica.owner, replica.version));
    }

    /// Writes the highest version pulled from `owner` to the database, if that write was postponed.
    /// Does nothing while a replica from `owner` is still waiting to be stored or rejected.
    pub(crate) fn settle_maximum(&mut self, owner: Owner, out: &mut Outbox<WinsOutput>) {
        if self.first_undecided(owner).is_none()
            && let Some(version) = self.held_back.remove(&owner)
            // A lower maximum means that the owner was deleted in the meantime.
            && version <= self.names.maximum(owner)
        {
            self.store(StoreOp::OwnerMaximum { owner, version }, out);
        }
    }

    /// Removes `owner` from the table and the database if it has no records left. Returns whether
    /// it was removed.
    pub(crate) fn forget_owner(&mut self, owner: Owner, out: &mut Outbox<WinsOutput>) -> bool {
        let forgotten = self.names.forget_owner(owner);
        if forgotten {
            self.unmark_missed(owner, VersionId::ZERO);
            self.store(StoreOp::ForgetOwner { owner }, out);
            self.log_about(WinsEvent::OwnerRemoved, EventSubject::peer(owner.address()), out);
        }
        forgotten
    }

    /// Raises this server's version counter to `seen` if the counter is lower, and logs
    /// event 4295. `seen` is the highest version that a partner knows for this server's records.
    pub(crate) fn repair_counter(
        &mut self,
        seen: VersionId,
        by: EventSubject,
        out: &mut Outbox<WinsOutput>,
    ) {
        if self.versions.raise(seen) {
            self.log_about(WinsEvent::CounterRaised, by, out);
            self.store_counter(out);
            self.reserve_versions(out);
        }
    }

    /// Returns `true` if the database holds the exact version counter, as that of Samba's domain
    /// controller does. Such a server skips no versions when it starts, so a higher version at a
    /// partner shows which of its own records it has lost.
    pub(crate) fn has_exact_counter(&self) -> bool {
        self.profile.version == super::WinsVersion::SambaAd
    }

    /// Stores an exact counter, which must outlast the record that has the highest version.
    fn store_counter(&mut self, out: &mut Outbox<WinsOutput>) {
        if self.has_exact_counter() {
            self.store(StoreOp::OwnerMaximum { owner: self.own, version: self.own_maximum() }, out);
        }
    }

    /// Reserves another block of version IDs in the store if one is needed. The server calls this
    /// after every input.
    #[inline]
    pub(crate) fn reserve_versions(&mut self, out: &mut Outbox<WinsOutput>) {
        if let Some(upto) = self.versions.next_reservation(self.names.len()) {
            let ticket = self.store(StoreOp::ReserveVersions { upto }, out);
            self.versions.reservation_requested(upto, ticket);
        }
    }

    /// Returns `true` if [`Core::reserve_versions`] would reserve a block.
    #[inline]
    pub(super) fn needs_reservation(&self) -> bool {
        self.versions.next_reservation(self.names.len()).is_some()
    }

    /// Records that the first `ticket` operations submitted to the database have reached the disk.
    pub fn durable(&mut self, ticket: u64) {
        self.versions.on_durable(ticket);
    }

    /// Resets the state for a newly opened database. Database operations are numbered from 1 again,
    /// and none is pending.
    pub(crate) fn start_store(&mut self) {
        self.store_ops = 0;
        self.versions = VersionCounter::after(self.versions.last());
    }

    /// Initializes the version counter after loading the database, so that the next version is
    /// above `last`.
    pub(crate) fn start_versions_after(&mut self, last: VersionId) {
        self.versions = VersionCounter::after(last);
    }

    /// Submits an operation to the database and returns its ticket, which is the operation's
    /// sequence number.
    #[inline]
    pub fn store(&mut self, op: StoreOp, out: &mut Outbox<WinsOutput>) -> u64 {
        self.store_ops += 1;
        out.push(WinsOutput::Store(op));
        self.store_ops
    }

    /// Reports `observation` to the metrics and logs.
    #[inline]
    pub fn observe(&self, observation: Observation, out: &mut Outbox<WinsOutput>) {
        out.push(WinsOutput::Observe(observation));
    }

    /// Writes an event log entry about the server as a whole.
    pub fn log(&self, event: WinsEvent, out: &mut Outbox<WinsOutput>) {
        self.log_about(event, EventSubject::SERVER, out);
    }

    /// Writes an event log entry about a name or a peer.
    pub(crate) fn log_about(
        &self,
        event: WinsEvent,
        about: EventSubject,
        out: &mut Outbox<WinsOutput>,
    ) {
        self.observe(Observation::Logged(event, about), out);
    }

    /// Writes an event log entry only if `LogDetailedEvents` is enabled (Q176498).
    pub(crate) fn log_detail(
        &self,
        event: WinsEvent,
        about: EventSubject,
        out: &mut Outbox<WinsOutput>,
    ) {
        if self.profile.detailed_events {
            self.log_about(event, about, out);
        }
    }
}
