//! The cluster service of one node: start, join, form, stop, and the dispatch of notices between
//! its components.
//!
//! ```text
//! stopped ── start ──▶ joining ── sponsor ─────────────────▶ member ── stop ──▶ leaving ──▶ stopped
//!                         │                                     ▲
//!                         └─ none ────▶ arbitrating ──▶ forming ┘      any: halt ──▶ halted
//! ```
//!
//! A node always tries to join before it forms a cluster, and forming requires only the quorum disk
//! (Q217147), or without one an [election](crate::machines::election). A failover cluster forms as `majority`
//! describes.
//!
//! A service that halts ends immediately: its resources are terminated and its disks
//! released. It does not restart by itself.
//!
//! # Dispatch
//!
//! An input or a timer goes to one component, which queues a `Notice` for whatever the others must
//! know or do. `Service::dispatch_notices` then passes the notices on, oldest first. A change must
//! keep these rules:
//!
//! - Every event ends with a dispatch, which refreshes the cached `Service::threads_deadline`. Only
//!   an event that reaches nothing but the *drivers* (membership and the disk driver) may skip it.
//! - Work that has to wait (see `quorum_disk`) is retried whenever the queue is empty. New work of
//!   that kind belongs in both `Service::needs_dispatch` and `Service::resume_waiting_work`.
//! - A joiner's snapshot is taken only when no other kind of notice is queued.
//! - A stopped service discards its notices. A hung service keeps them for its next dispatch.

mod control;
mod database;
mod majority;
mod quorum_disk;
mod startup;

use super::checkpoint::Checkpoints;
use super::config::{ClusterConfig, ResourceConfig};
use super::context::{Buffers, Context, Notice};
use super::database::Database;
use super::disks::DiskDriver;
use super::election::Election;
use super::events::ClusterEvent;
use super::failover::Failover;
use super::global_update::GlobalUpdates;
use super::io::{
    ClusterInput, ClusterOutput, HaltReason, Part, ShareHost, StartSwitches, StoredHive,
};
use super::membership::Membership;
use super::quorum::Quorum;
use super::votes::{Verdict, Votes};
use super::wire::{
    ClusterError, DbRequest, GroupId, NodeId, NodeSet, ResourceId, RpcKind, ShareResponse,
    Snapshot, Update, Wire, WitnessResponse, errors,
};
use super::witness::WitnessAccess;
use majority::Majority;
use quorum_disk::{Handover, LogQueue};
use std::collections::VecDeque;
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, SimTime, TimerPhase, earliest};

/// The UDP port that the cluster network driver uses between nodes.
pub const PORT: u16 = 3343;

/// The maximum number of notices that one input may cause. The limit is far above normal use;
/// reaching it means that a bug makes components notify each other endlessly.
const NOTICES_MAX: u32 = 1 << 20;

/// The Win32 error `ERROR_NOT_REGISTRY_FILE`, for a local copy of the database that does not load.
const NOT_REGISTRY_FILE: ClusterError = ClusterError(1017);

/// The lifecycle phase of the cluster service.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum Phase {
    #[default]
    Stopped,
    /// The node is looking for a sponsor, or is being admitted.
    Joining,
    /// The node has found no sponsor, and competes for the right to form a cluster.
    Arbitrating,
    /// The node has won that right, and recovers the database from the quorum. In a failover cluster, the
    /// node is in a view that has never had quorum.
    Forming,
    Member,
    /// First step of a graceful stop: the groups go offline, and then the quorum log is closed.
    Leaving,
    /// Last step of a graceful stop, if the quorum disk is mounted here: the disk is released.
    ReleasingQuorum,
}

/// The cluster service of one node.
#[derive(Clone, Debug)]
pub struct ClusterNode {
    config: Arc<ClusterConfig>,
    me: NodeId,
    /// Whether the service's threads are hung. Its drivers keep running.
    hung: bool,
    /// The time at which the service last started.
    started: SimTime,
    timer_phase: TimerPhase,
    placement_seed: u64,
    is_new_cluster: bool,
    notices: VecDeque<Notice>,
    buffers: Buffers,
    service: Service,
}

/// The service's components and their shared state, all of which is reset at each start.
#[derive(Clone, Debug, Default)]
struct Service {
    membership: Membership,
    election: Election,
    disks: DiskDriver,
    quorum: Quorum,
    majority: Majority,
    witness: WitnessAccess,
    updates: GlobalUpdates,
    failover: Failover,
    checkpoints: Checkpoints,
    database: Database,
    phase: Phase,
    switches: StartSwitches,
    /// The number of attempts to join or form since the service started.
    starts: u32,
    /// The time at which the local copy of the database is next written to disk.
    flush: Option<SimTime>,
    /// The result of [`Service::find_threads_deadline`] when notices were last dispatched.
    ///
    /// Most events are heartbeats and reservation renewals, which concern only the drivers. All
    /// other events end with a dispatch. Only [`Service::finish_dispatch`] writes this cache, and
    /// the unit tests check it in `next_deadline`.
    threads_deadline: Option<SimTime>,
    /// The sponsor's snapshot, kept until this node is a member.
    snapshot: Option<Snapshot>,
    /// The database in `snapshot`, which a node of a failover cluster takes once it is admitted.
    offered_database: Option<Database>,
    /// The joining node whose snapshot waits for the end of the repair after a regroup.
    deferred_snapshot: Option<NodeId>,
    log_queue: LogQueue,
    handover: Handover,
}

/// Construction and accessors.
impl ClusterNode {
    /// Creates the service in the stopped state.
    pub fn new(config: Arc<ClusterConfig>, me: NodeId) -> ClusterNode {
        ClusterNode {
            config,
            me,
            hung: false,
            started: SimTime::ZERO,
            timer_phase: TimerPhase::ZERO,
            placement_seed: 0,
            is_new_cluster: false,
            notices: VecDeque::new(),
            buffers: Buffers::default(),
            service: Service::default(),
        }
    }

    /// Sets the phase of the heartbeats, and of the health polls of each resource when it first
    /// comes online on this node. Call this before [`ClusterInput::Start`].
    pub fn set_timer_phase(&mut self, phase: TimerPhase) {
        self.timer_phase = phase;
    }

    /// Sets the seed of the random choices of a group's next owner. All nodes of a cluster need the same
    /// seed to agree on these choices. Call this before [`ClusterInput::Start`].
    pub fn set_placement_seed(&mut self, seed: u64) {
        self.placement_seed = seed;
    }

    /// Says whether the cluster has never run. Only then does a group wait for the node in its
    /// [`starts_on`](crate::GroupConfig::starts_on).
    pub fn set_new_cluster(&mut self, is_new: bool) {
        self.is_new_cluster = is_new;
    }

    /// Returns this node's ID.
    pub fn id(&self) -> NodeId {
        self.me
    }

    /// Returns the cluster's configuration.
    pub fn config(&self) -> &ClusterConfig {
        &self.config
    }

    /// Hangs or resumes the service's threads.
    ///
    /// The drivers keep running during a hang: the network driver sends and receives heartbeats and
    /// the disk driver renews reservations, so the other nodes do not detect a failure (Q257901).
    pub fn hang(&mut self, hung: bool) {
        self.hung = hung;
    }

    /// Returns `true` if the service is running, even if it is not yet a member.
    #[inline]
    pub fn is_running(&self) -> bool {
        self.service.phase != Phase::Stopped
    }

    /// Returns `true` if this node is a member of a cluster.
    pub fn is_member(&self) -> bool {
        self.service.is_member()
    }

    /// Returns this node's view of the membership.
    pub fn members(&self) -> NodeSet {
        self.service.membership.members()
    }

    /// Returns `true` if `node` is paused, as far as this node knows.
    pub fn is_paused(&self, node: NodeId) -> bool {
        self.service.failover.is_paused(node)
    }

    /// Returns the switches with which the service was started.
    pub(crate) fn switches(&self) -> StartSwitches {
        self.service.switches
    }

    /// Returns the nodes that this member knows to be evicted.
    pub(crate) fn evicted(&self) -> NodeSet {
        self.service.membership.evicted()
    }

    /// Returns `true` if this node keeps `node` in quarantine at the time `now`.
    pub(crate) fn quarantines(&self, node: NodeId, now: SimTime) -> bool {
        self.service.membership.quarantine.contains(node, now)
    }

    /// Returns the votes as this node knows them.
    pub(crate) fn votes(&self) -> Votes {
        self.service.membership.votes()
    }

    /// Returns this node's copy of the cluster database.
    pub fn database(&self) -> &Database {
        &self.service.database
    }

    /// Returns a resource's configuration from this node's database, or `None` if there is no such
    /// resource.
    pub fn resource(&self, resource: ResourceId) -> Option<&ResourceConfig> {
        self.service.failover.resource_config(resource)
    }

    /// Returns the resources of `group` according to this node's database, in ID order.
    pub(crate) fn resources_of(
        &self,
        group: GroupId,
    ) -> impl DoubleEndedIterator<Item = ResourceId> + '_ {
        self.service.failover.resources_of(group).iter().copied()
    }

    /// Returns `true` if `id` has dependents, and each of them has an alternative that passes `test`.
    pub(crate) fn is_replaceable(&self, id: ResourceId, test: impl Fn(ResourceId) -> bool) -> bool {
        self.service.failover.is_replaceable(id, test)
    }

    /// Returns `true` if `group` has resources and this node's database sets all of them online.
    pub(crate) fn is_wanted(&self, group: GroupId) -> bool {
        self.service.failover.is_wanted(group)
    }

    /// Returns `true` if a failover of `group` still counts toward its threshold at the time `now`.
    pub(crate) fn has_failed_over(&self, group: GroupId, now: SimTime) -> bool {
        self.service.failover.has_failed_over(group, now)
    }

    /// Returns `true` if this node is handing `group` over although nothing has failed.
    pub(crate) fn is_in_planned_move(&self, group: GroupId) -> bool {
        self.service.failover.is_in_planned_move(group)
    }

    /// Returns the node that owns the quorum resource, as far as this node knows.
    pub fn quorum_owner(&self) -> Option<NodeId> {
        if self.config.is_failover_cluster() {
            self.service.failover.owner_of(GroupId(0))
        } else {
            self.service.quorum.owner()
        }
    }

    /// Returns `true` if this node's view of a failover cluster has achieved quorum.
    pub(crate) fn has_quorum(&self) -> bool {
        self.service.majority.has_quorum()
    }

    /// Decides whether this node's view of a failover cluster has quorum by its votes.
    pub(crate) fn verdict(&self) -> Verdict {
        self.service.verdict()
    }

    /// Returns the service, and the context in which it handles one event.
    #[inline]
    fn split<'a>(
        &'a mut self,
        now: Now,
        out: &'a mut Outbox<ClusterOutput>,
    ) -> (&'a mut Service, Context<'a>) {
        let cx = Context {
            now,
            config: &self.config,
            me: self.me,
            started: self.started,
            timer_phase: self.timer_phase,
            placement_seed: self.placement_seed,
            is_new_cluster: self.is_new_cluster,
            is_forming: self.service.is_forming(&self.config),
            out,
            notices: &mut self.notices,
            buffers: &mut self.buffers,
        };
        (&mut self.service, cx)
    }
}

impl Machine for ClusterNode {
    type Input<'a> = ClusterInput<'a>;
    type Output = ClusterOutput;

    #[inline]
    fn handle(&mut self, input: ClusterInput<'_>, now: Now, out: &mut Outbox<ClusterOutput>) {
        if matches!(input, ClusterInput::Start { .. }) && !self.is_running() {
            self.started = now.time;
        }
        let hung = self.hung;
        let (service, cx) = &mut self.split(now, out);
        match input {
            // The order of the arms matters: a hung service does not even refuse a request.
            ClusterInput::Start { hive, switches } => service.start(hive, switches, cx),
            ClusterInput::Killed => return service.membership.reset_connections(cx),
            _ if hung => return service.driver_input(input, cx),
            ClusterInput::Control { request, .. } if service.phase == Phase::Stopped => {
                cx.answer(request, Err(errors::SERVICE_NOT_ACTIVE));
            }
            _ if service.phase == Phase::Stopped => {}
            ClusterInput::Datagram { network, from, bytes } => {
                service.membership.datagram(network, from, bytes, cx);
                return service.dispatch_if_needed(cx);
            }
            ClusterInput::Scsi { ticket, result } if ticket.part == Part::Disks => {
                service.disks.scsi(ticket, result, cx);
                return service.dispatch_if_needed(cx);
            }
            _ => service.input(input, cx),
        }
        service.dispatch_notices(cx);
    }

    fn on_deadline(&mut self, now: Now, out: &mut Outbox<ClusterOutput>) {
        let hung = self.hung;
        let (service, cx) = &mut self.split(now, out);
        match (service.phase, hung) {
            (Phase::Stopped, _) => {}
            (_, true) => service.driver_deadline(cx),
            (_, false) => service.on_deadline(cx),
        }
    }

    #[inline]
    fn next_deadline(&self) -> Option<SimTime> {
        if !self.is_running() {
            return None;
        }
        let service = &self.service;
        if self.hung {
            return earliest(&[
                service.membership.driver_deadline(),
                service.disks.next_deadline(),
            ]);
        }
        #[cfg(test)]
        assert_eq!(service.threads_deadline, service.find_threads_deadline());
        let membership = service.membership.next_deadline();
        let disks = service.disks.next_deadline();
        earliest(&[membership, disks, service.threads_deadline])
    }
}

/// Input handling.
impl Service {
    fn is_member(&self) -> bool {
        matches!(self.phase, Phase::Member | Phase::Leaving | Phase::ReleasingQuorum)
    }

    /// See [`Context::is_forming`].
    #[inline]
    fn is_forming(&self, config: &ClusterConfig) -> bool {
        let joins_cluster =
            || self.snapshot.as_ref().is_some_and(|snapshot| snapshot.quorum_owner.is_some());
        !self.is_member() && config.is_failover_cluster() && !joins_cluster()
    }

    /// Returns the earliest deadline of the components other than membership and the disk driver.
    ///
    /// Each deadline in this list needs a branch in [`Service::on_deadline`].
    fn find_threads_deadline(&self) -> Option<SimTime> {
        let quorum = self.quorum.next_deadline();
        let failover = self.failover.next_deadline();
        let checkpoints = self.checkpoints.next_deadline();
        let election = self.election.next_deadline();
        let majority = self.majority.next_deadline();
        let witness = self.witness.next_deadline();
        earliest(&[
            quorum,
            majority,
            witness,
            failover,
            checkpoints,
            election,
            self.flush,
            self.handover.deadline(),
        ])
    }

    /// Runs the timers that are due: those of the drivers, then those that concern the quorum, and
    /// then the rest, which thus see the effects of the earlier ones.
    fn on_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        let due = |at: Option<SimTime>| at.is_some_and(|at| at <= now);
        if due(self.membership.next_deadline()) {
            self.membership.on_deadline(cx);
        }
        if due(self.disks.next_deadline()) {
            self.disks.on_deadline(cx);
        }
        // Only the drivers have run so far, so the cached deadline is still valid.
        if !due(self.threads_deadline) && !self.needs_dispatch(cx) {
            return;
        }
        if due(self.handover.deadline()) {
            return self.halt(HaltReason::QuorumOffline, cx);
        }
        if due(self.election.next_deadline()) {
            self.election.on_deadline(self.membership.votes(), self.membership.members(), cx);
        }
        if due(self.quorum.next_deadline()) {
            if let Some(at) = self.quorum.owner().and_then(|node| self.membership.advanced_at(node))
            {
                self.quorum.transfer_advanced(at);
            }
            self.quorum.on_deadline(&self.database, &mut self.disks, cx);
        }
        self.dispatch_notices(cx);
        if due(self.witness.next_deadline()) && self.phase != Phase::Stopped {
            self.witness.on_deadline(&mut self.disks, cx);
            self.dispatch_notices(cx);
        }
        if due(self.majority.next_deadline()) && self.phase != Phase::Stopped {
            self.majority_deadline(cx);
            self.dispatch_notices(cx);
        }
        if due(self.failover.next_deadline()) {
            self.failover.on_deadline(cx);
        }
        if due(self.checkpoints.next_deadline()) {
            self.checkpoints.on_deadline(cx);
        }
        if due(self.flush) && self.is_member() {
            self.write_database(cx);
        }
        self.dispatch_notices(cx);
    }

    /// Resets all components and starts to join. `hive` is this node's copy of the database, if it
    /// has one. Does nothing if the service is running.
    fn start(
        &mut self,
        hive: Option<StoredHive<'_>>,
        switches: StartSwitches,
        cx: &mut Context<'_>,
    ) {
        if self.phase != Phase::Stopped {
            return;
        }
        *self = Service { updates: new_updates(cx), switches, starts: 1, ..Service::default() };
        cx.notices.clear();
        let database = match hive {
            None => Ok(Database::initial(cx.config)),
            Some(StoredHive::Bytes(bytes)) => Database::load(bytes),
            Some(StoredHive::Snapshot(file)) => Ok(Database::from_snapshot(file)),
        };
        let Ok(database) = database else {
            cx.log(ClusterEvent::DatabaseNotOpened);
            cx.log(ClusterEvent::Fatal { error: NOT_REGISTRY_FILE });
            return cx.out.push(ClusterOutput::Halted(HaltReason::CannotStart));
        };
        self.database = database;
        self.quorum.start(switches);
        self.phase = Phase::Joining;
        self.membership.set_account(switches.account);
        self.membership.set_votes(self.database.votes(cx.config, switches));
        if cx.config.is_failover_cluster() {
            self.prepare_to_seek(hive.is_some(), cx);
        }
        self.membership.join(cx);
    }

    /// Passes an input to its component. The caller must dispatch the notices afterwards.
    fn input(&mut self, input: ClusterInput<'_>, cx: &mut Context<'_>) {
        match input {
            ClusterInput::Start { .. } | ClusterInput::Killed | ClusterInput::Datagram { .. } => {
                unreachable!("`handle` takes this input itself")
            }
            ClusterInput::Stop { shutting_down } => self.stop(shutting_down, cx),
            ClusterInput::Interface { network, works } => {
                self.quorum.interface(network, works);
                self.membership.interface(network, works, cx);
            }
            ClusterInput::Pinged { network, is_answered } => {
                self.membership.on_ping(network, is_answered, cx);
            }
            ClusterInput::Scsi { ticket, result } if ticket.part == Part::Quorum => {
                self.quorum.scsi(ticket, result, &mut self.disks, cx);
            }
            ClusterInput::Scsi { .. } => {}
            ClusterInput::File { ticket, result } if ticket.part == Part::Quorum => {
                self.quorum.file(ticket, result, &self.database, cx);
            }
            ClusterInput::File { ticket, result } if ticket.part == Part::Witness => {
                self.witness.file(ticket, result, &mut self.disks, cx)
            }
            ClusterInput::File { result, .. } if cx.config.is_failover_cluster() => {
                self.database_written(&result, cx)
            }
            ClusterInput::Share { host: ShareHost::Witness, response } => {
                let response = match *response {
                    ShareResponse::Witness(response) => response,
                    _ => WitnessResponse::Failed,
                };
                self.witness.responded(response, &mut self.disks, cx);
            }
            ClusterInput::Share { host: ShareHost::Node(node), response } => {
                self.quorum.share(node, *response, &self.database, cx)
            }
            ClusterInput::Registry { ticket, reply } if ticket.part == Part::Checkpoints => {
                self.checkpoints.registry(ticket, reply, cx);
            }
            // A server cluster does not wait for the writes to this node's own copy of the database.
            ClusterInput::File { .. } | ClusterInput::Registry { .. } => {}
            ClusterInput::Resource { resource, event } => {
                self.failover.resource(resource, event, cx);
            }
            ClusterInput::Control { request, control } => self.control(request, control, cx),
        }
    }

    /// Stops the service gracefully. `shutting_down` is `true` if the whole system is going down.
    ///
    /// A member's stop continues with the notices `AllOffline`, `QuorumClosed` and, if the quorum
    /// disk is mounted here, `DiskOffline`.
    fn stop(&mut self, shutting_down: bool, cx: &mut Context<'_>) {
        match self.phase {
            Phase::Stopped | Phase::Leaving | Phase::ReleasingQuorum => {}
            Phase::Joining | Phase::Arbitrating | Phase::Forming => {
                self.membership.reset_connections(cx);
                self.disks.halt(cx);
                self.stopped(cx);
            }
            Phase::Member => {
                self.phase = Phase::Leaving;
                if shutting_down && cx.config.profile.trusts_announced_shutdown {
                    self.membership.announce_shutdown(cx);
                }
                if shutting_down && cx.config.is_failover_cluster() {
                    self.shutdown_began(cx);
                } else if shutting_down {
                    self.membership.stop_heartbeats();
                }
                self.failover.stop(shutting_down, cx);
            }
        }
    }

    /// Completes a graceful stop.
    fn stopped(&mut self, cx: &mut Context<'_>) {
        self.phase = Phase::Stopped;
        cx.notices.clear();
        cx.log(ClusterEvent::ServiceStopped);
        cx.out.push(ClusterOutput::Stopped);
    }

    /// Ends the service immediately.
    fn halt(&mut self, reason: HaltReason, cx: &mut Context<'_>) {
        if self.phase == Phase::Forming && cx.config.is_failover_cluster() && !reason.is_local() {
            return self.forming_failed(reason, cx);
        }
        self.membership.reset_connections(cx);
        self.failover.halt(cx);
        self.disks.halt(cx);
        if reason == HaltReason::CannotStart {
            cx.log(ClusterEvent::CannotJoinOrForm);
        }
        cx.log(if cx.config.is_failover_cluster() {
            majority::halt_event(reason)
        } else {
            ClusterEvent::HadToStop
        });
        self.phase = Phase::Stopped;
        cx.notices.clear();
        cx.out.push(ClusterOutput::Halted(reason));
    }
}

/// Driver activity while the service is hung.
impl Service {
    fn driver_input(&mut self, input: ClusterInput<'_>, cx: &mut Context<'_>) {
        match input {
            ClusterInput::Datagram { network, from, bytes } => {
                self.membership.driver_datagram(network, from, bytes, cx);
            }
            ClusterInput::Scsi { ticket, result } if ticket.part == Part::Disks => {
                self.disks.scsi(ticket, result, cx);
            }
            _ => {}
        }
    }

    fn driver_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        let due = |at: Option<SimTime>| at.is_some_and(|at| at <= now);
        if due(self.membership.driver_deadline()) {
            self.membership.send_heartbeats(cx);
        }
        if due(self.disks.next_deadline()) {
            self.disks.on_deadline(cx);
        }
    }
}

/// Notice dispatch.
impl Service {
    /// Returns `true` if [`Service::dispatch_notices`] may have something to do.
    #[inline]
    fn needs_dispatch(&self, cx: &Context<'_>) -> bool {
        !cx.notices.is_empty()
            || self.handover.is_release_deferred()
            || self.log_queue.has_waiting()
    }

    /// Dispatches the notices, if any, after an input to membership or the disk driver.
    #[inline]
    fn dispatch_if_needed(&mut self, cx: &mut Context<'_>) {
        if self.needs_dispatch(cx) {
            self.dispatch_notices(cx);
        }
    }

    /// Dispatches queued notices, including those raised along the way, until the queue is empty.
    fn dispatch_notices(&mut self, cx: &mut Context<'_>) {
        for _ in 0..NOTICES_MAX {
            self.resume_waiting_work(cx);
            let Some(notice) = cx.notices.pop_front() else {
                return self.finish_dispatch(cx);
            };
            if self.phase == Phase::Stopped {
                cx.notices.clear();
                return;
            }
            if cx.config.is_failover_cluster() {
                if let Some(common) = self.majority_notice(notice, cx) {
                    self.notice(common, cx);
                }
                continue;
            }
            if let Notice::Arbitrate | Notice::MembersChanged { .. } | Notice::WriteLog { .. } =
                notice
            {
                assert!(!self.quorum.is_starting(), "only members regroup and update the database");
            }
            self.notice(notice, cx);
        }
        panic!("the components of the cluster service notify each other endlessly");
    }

    /// Retries the work that had to wait, provided that the components have seen all notices.
    #[inline]
    fn resume_waiting_work(&mut self, cx: &mut Context<'_>) {
        if cx.notices.is_empty() && self.handover.is_release_deferred() {
            self.release_deferred_quorum(cx);
        }
        // The release may have queued notices, which go first.
        if cx.notices.is_empty() && self.log_queue.has_waiting() && self.phase != Phase::Stopped {
            self.write_held_logs(cx);
        }
    }

    /// Recomputes the state that is derived from several components.
    #[inline]
    fn finish_dispatch(&mut self, cx: &mut Context<'_>) {
        self.membership.hold_joins(self.quorum.is_log_unread(cx), cx);
        self.watch_quorum_disk(cx);
        if cx.config.is_failover_cluster() {
            self.publish_quorum_state();
        }
        // This comes last, because `watch_quorum_disk` sets one of the deadlines.
        self.threads_deadline = self.find_threads_deadline();
    }

    /// Passes one notice to the components that it concerns.
    fn notice(&mut self, notice: Notice, cx: &mut Context<'_>) {
        match notice {
            Notice::Rpc { to, kind, body } => self.membership.send(to, kind, body, cx),
            Notice::RpcArrived { from, kind, body } => {
                self.rpc(from, kind, &body, cx);
                cx.buffers.put_back(body);
            }
            Notice::SendBallot { to, ballot } => self.membership.send_ballot(to, ballot, cx),
            Notice::BallotArrived { from, ballot } => {
                let in_cluster = self.is_member() || self.phase == Phase::Forming;
                self.election.receive(from, ballot, self.membership.votes(), in_cluster, cx);
            }
            Notice::Arbitrate => {
                let members = self.membership.partition();
                let epoch = self.membership.epoch();
                self.quorum.arbitrate(members, epoch, &mut self.disks, cx);
            }
            Notice::Removed { nodes, epoch } => self.quorum.nodes_absent(nodes, epoch),
            Notice::MembersChanged { members, left, quorum_owner, epoch } => {
                self.updates.members_changed(members, epoch, cx);
                // The regroup has withdrawn the held changes, and their numbers may go to others.
                // They must be gone before `set_quorum_owner`, which would log them.
                self.reject_held_logs(cx);
                self.set_quorum_owner(quorum_owner, cx);
                self.quorum.members_changed(members, epoch, &self.database, cx);
                self.failover.members_changed(members, left, quorum_owner, cx);
                if quorum_owner == Some(cx.me) && !left.is_empty() {
                    self.checkpoints.repeat_deletions(cx);
                }
            }
            Notice::Repaired => {
                self.quorum_follows_its_group(cx);
                if let Some(joiner) = self.deferred_snapshot.take() {
                    cx.notice(Notice::SnapshotWanted { joiner });
                }
            }
            Notice::ShutdownAnnounced { node } => self.quorum.announced_shutdown(node),
            Notice::NoSponsor => self.form(cx),
            Notice::JoinRefused { error } | Notice::CannotForm { error } => {
                cx.log(ClusterEvent::Fatal { error });
                self.halt(HaltReason::CannotStart, cx);
            }
            Notice::SnapshotOutdated { sequence } => self.refresh_snapshot(sequence, cx),
            Notice::SnapshotWanted { joiner } => self.snapshot_wanted(joiner, cx),
            Notice::SnapshotArrived { members, sequence, bytes } => {
                self.load_snapshot(members, sequence, &bytes, cx);
            }
            Notice::Arbitrated { won } => self.arbitrated(won, cx),
            Notice::DiskOnline { disk, ok } => {
                if ok {
                    self.disk_mounted(disk, cx);
                } else {
                    self.quorum.disk_failed(disk, cx);
                }
                if self.phase != Phase::Forming {
                    self.failover.disk_online(disk, ok, cx);
                }
            }
            Notice::DiskOffline { disk } => self.disk_offline(disk, cx),
            Notice::ReservationLost { disk } => {
                if Some(disk) == cx.config.quorum_disk() {
                    self.halt(HaltReason::LostQuorum, cx)
                } else {
                    self.failover.disk_lost(disk, cx)
                }
            }
            Notice::DatabaseReady { epoch, hive } => self.formed(epoch, &hive, cx),
            Notice::Logged { sequence, result } => self.logged(sequence, result, cx),
            Notice::QuorumClosed => self.quorum_closed(cx),
            Notice::QuorumFile { ticket, path, operation } => {
                self.quorum.file_request(ticket, path, operation, cx);
            }
            Notice::QuorumFileDone { ticket, result } => {
                self.checkpoints.file_done(ticket, result, cx);
            }
            Notice::Apply { sequence, update } => self.apply(sequence, update, cx),
            Notice::WriteLog { sequence, update } => {
                if let Some(changes) = self.updates.validated(self.validate(update, cx), cx) {
                    self.log_changes(sequence, changes, cx);
                }
            }
            Notice::Proposed { asker, result } => self.proposed(asker, result, cx),
            Notice::Propose { asker, update } => self.updates.propose(asker, update, cx),
            Notice::RestoreKeys { resource } => self.checkpoints.restore(resource, cx),
            Notice::Restored { resource } => self.failover.restored(resource, cx),
            Notice::WatchKeys { resource } => self.checkpoints.watch(resource, cx),
            Notice::SaveKeys { resource, save } => self.checkpoints.close(resource, save, cx),
            Notice::Saved { resource } => self.failover.saved(resource, cx),
            Notice::TakeDisk { disk, skip_chkdsk, conditional_mount } => {
                self.disks.take(disk, skip_chkdsk, conditional_mount, cx);
            }
            Notice::GiveDisk { disk, orderly } => self.release_disk(disk, orderly, cx),
            Notice::AllOffline => self.quorum.close(&self.database, cx),
            Notice::GroupMoved { group, to } => self.group_moved(group, to, cx),
            Notice::DeleteResource { asker, resource } => {
                self.updates.propose(
                    asker,
                    Update::Request(DbRequest::DeleteResource(resource)),
                    cx,
                );
            }
            Notice::AddCheckpoint { asker, resource, key } => {
                self.add_checkpoint(asker, resource, &key, cx);
            }
            Notice::Halt(reason) => self.halt(reason, cx),
            Notice::Gather { .. }
            | Notice::CaughtUp
            | Notice::Store { .. }
            | Notice::WitnessCall(_)
            | Notice::WitnessEvent(_)
            | Notice::WitnessResponded(_) => unreachable!("`majority_notice` takes this notice"),
        }
    }

    /// Sends `joiner` a snapshot of the cluster, or postpones it until the state is settled.
    fn snapshot_wanted(&mut self, joiner: NodeId, cx: &mut Context<'_>) {
        // An update that has its number may not have reached all components yet. Other requests
        // for a snapshot do not count, or two of them would wait for each other forever.
        if cx.notices.iter().any(|other| !matches!(other, Notice::SnapshotWanted { .. })) {
            return cx.notice(Notice::SnapshotWanted { joiner });
        }
        // The end of a repair can change the quorum owner, and no update would tell the joiner.
        if self.updates.is_repairing() {
            self.deferred_snapshot = Some(joiner);
            return;
        }
        let snapshot = self.snapshot_for_joiner(cx);
        self.membership.send_snapshot(joiner, self.updates.sequence(), &snapshot, cx);
    }

    /// Sends a second snapshot to a joiner, which gets it ahead of the update `sequence` that admits it.
    fn refresh_snapshot(&mut self, sequence: u64, cx: &mut Context<'_>) {
        // A regroup may have withdrawn the update.
        let Some(joiner) = self.updates.outdated_joiner(sequence) else { return };
        let snapshot = self.snapshot_for_joiner(cx);
        let was_sent =
            self.membership.resend_snapshot(joiner, self.updates.sequence(), &snapshot, cx);
        self.updates.refreshed(was_sent, cx);
    }

    fn snapshot_for_joiner(&self, cx: &Context<'_>) -> Vec<u8> {
        let snapshot = Snapshot {
            forced_voters: self.switches.force_quorum.unwrap_or_default(),
            hive: self.database.save(),
            updates: self.updates.snapshot(),
            failover: self.failover.snapshot(),
            quorum_owner: self.quorum.owner().or(self.majority.leader()),
            absent_nodes: self.quorum.absent_nodes(),
            exits: self.membership.quarantine.snapshot(cx.now.time),
        };
        snapshot.to_bytes()
    }

    fn rpc(&mut self, from: NodeId, kind: RpcKind, body: &[u8], cx: &mut Context<'_>) {
        match kind {
            RpcKind::GlobalUpdate => self.updates.rpc(from, body, cx),
            RpcKind::Failover => self.failover.rpc(from, body, cx),
            RpcKind::QuorumFile => self.quorum.rpc(from, body, cx),
            RpcKind::Epoch => self.epoch_rpc(from, body, cx),
            RpcKind::Checkpoint => self.checkpoint_rpc(body, cx),
        }
    }
}

/// Returns the state of the global updates for a service that starts now.
fn new_updates(cx: &Context<'_>) -> GlobalUpdates {
    // Two starts of a service never fall within the same 10 ms.
    GlobalUpdates::new((cx.now.time.0 / 10_000_000) as u32)
}
