//! The cluster service of one node: start, join, form, stop, and the dispatch of notices between
//! its components.
//!
//! ```text
//! stopped ── start ──▶ joining ── sponsor ─────────────────▶ member ── stop ──▶ leaving ──▶ stopped
//!                         │                                     ▲
//!                         └─ none ────▶ arbitrating ──▶ forming ┘      any: halt ──▶ halted
//! ```
//!
//! A node always tries to join before it forms a cluster, and forming requires only the quorum
//! (Q217147). A service that halts ends immediately: its resources are terminated and its disks
//! released. It does not restart by itself.

mod control;
mod database;
mod quorum_disk;
mod startup;

use super::checkpoint::Checkpoints;
use super::disks::DiskDriver;
use super::failover::Failover;
use super::global_update::GlobalUpdates;
use super::membership::Membership;
use super::quorum::Quorum;
use super::step::{ClusterContext, Notice, Proposer};
use crate::wire::{RpcKind, Snapshot, Wire, errors};
use crate::{
    ClusterConfig, ClusterError, ClusterEvent, ClusterInput, ClusterOutput, Database, DbChange,
    GroupId, HaltReason, NodeId, NodeSet, Part, ResourceConfig, ResourceId, StartSwitches, Update,
};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, SimTime};

/// The UDP port that the cluster network driver uses between nodes.
pub const PORT: u16 = 3343;

/// The maximum number of notices that one input may cause. The limit is far above normal use;
/// reaching it means that a bug makes components notify each other endlessly.
const NOTICES_MAX: u32 = 1 << 20;

/// The lifecycle phase of the cluster service.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum ServicePhase {
    #[default]
    Stopped,
    Joining,
    Arbitrating,
    Forming,
    Member,
    Leaving,
}

/// The cluster service of one node.
#[derive(Debug)]
pub struct ClusterNode {
    config: Arc<ClusterConfig>,
    me: NodeId,
    /// Whether the service's threads are hung. Its drivers keep running.
    hung: bool,
    notices: VecDeque<Notice>,
    service: NodeService,
}

/// The service's components and their shared state, all of which is reset at each start.
#[derive(Debug, Default)]
struct NodeService {
    membership: Membership,
    disks: DiskDriver,
    quorum: Quorum,
    updates: GlobalUpdates,
    failover: Failover,
    checkpoints: Checkpoints,
    database: Database,
    phase: ServicePhase,
    switches: StartSwitches,
    /// The number of attempts to join or form since the service started.
    starts: u32,
    /// The time at which the local copy of the database is next written to disk.
    flush: Option<SimTime>,
    /// The sponsor's snapshot, kept until this node is a member.
    snapshot: Option<Snapshot>,
    /// The joining nodes that this node is sponsoring, keyed by the request number of the `NodeUp`
    /// update that it proposed for each.
    sponsored: BTreeMap<u32, NodeId>,
    /// The database changes that wait to be logged, each with its sequence number. Changes wait
    /// while this node owns the quorum but has not yet opened the quorum log.
    held_logs: VecDeque<(u64, Vec<DbChange>)>,
    /// Whether the quorum files are closed and the disk is being released, which is the last step
    /// of a graceful stop.
    releasing_quorum: bool,
    /// Whether this node is still the quorum owner but has released the disk. The update that names
    /// the next owner is in flight.
    quorum_released: bool,
    /// A pending release of the quorum disk, which waits until no regroup is running. `Some(true)`
    /// is a graceful release, and `Some(false)` an abrupt one.
    deferred_quorum_release: Option<bool>,
}

/// Construction and accessors.
impl ClusterNode {
    /// Creates the service in the stopped state.
    pub fn new(config: Arc<ClusterConfig>, me: NodeId) -> ClusterNode {
        ClusterNode {
            config,
            me,
            hung: false,
            notices: VecDeque::new(),
            service: NodeService::default(),
        }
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
    pub fn is_running(&self) -> bool {
        self.service.phase != ServicePhase::Stopped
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
    pub(crate) fn resources_of(&self, group: GroupId) -> impl Iterator<Item = ResourceId> + '_ {
        self.service.failover.resources_of(group)
    }

    /// Returns the node that owns the quorum resource, as far as this node knows.
    pub fn quorum_owner(&self) -> Option<NodeId> {
        self.service.quorum.owner()
    }
}

impl Machine for ClusterNode {
    type Input<'a> = ClusterInput<'a>;
    type Output = ClusterOutput;

    fn handle(&mut self, input: ClusterInput<'_>, now: Now, out: &mut Outbox<ClusterOutput>) {
        let ClusterNode { config, me, hung, notices, service } = self;
        let step = &mut ClusterContext { now, config, me: *me, out, notices };
        if let ClusterInput::Start { hive, switches } = input {
            service.start(hive, switches, step);
        } else if *hung {
            return service.driver_input(input, step);
        } else if service.phase != ServicePhase::Stopped {
            service.input(input, step);
        } else if let ClusterInput::Control { request, .. } = input {
            control::refuse(request, errors::SERVICE_NOT_ACTIVE, step);
        }
        service.dispatch_notices(step);
    }

    fn on_deadline(&mut self, now: Now, out: &mut Outbox<ClusterOutput>) {
        let ClusterNode { config, me, hung, notices, service } = self;
        let step = &mut ClusterContext { now, config, me: *me, out, notices };
        match (service.phase, hung) {
            (ServicePhase::Stopped, _) => {}
            (_, true) => service.driver_deadline(step),
            (_, false) => service.on_deadline(step),
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        if !self.is_running() {
            return None;
        }
        let parts = &self.service;
        if self.hung {
            let drivers = [parts.membership.driver_deadline(), parts.disks.next_deadline()];
            return drivers.into_iter().flatten().min();
        }
        let all = [
            parts.membership.next_deadline(),
            parts.disks.next_deadline(),
            parts.quorum.next_deadline(),
            parts.failover.next_deadline(),
            parts.checkpoints.next_deadline(),
            parts.flush,
        ];
        all.into_iter().flatten().min()
    }
}

/// Input handling.
impl NodeService {
    fn is_member(&self) -> bool {
        matches!(self.phase, ServicePhase::Member | ServicePhase::Leaving)
    }

    fn on_deadline(&mut self, step: &mut ClusterContext<'_>) {
        let now = step.now.time;
        let due = |at: Option<SimTime>| at.is_some_and(|at| at <= now);
        if due(self.membership.next_deadline()) {
            self.membership.on_deadline(step);
        }
        if due(self.disks.next_deadline()) {
            self.disks.on_deadline(step);
        }
        if due(self.quorum.next_deadline()) {
            let (database, disks) = (&self.database, &mut self.disks);
            self.quorum.on_deadline(database, disks, step);
        }
        self.dispatch_notices(step);
        if due(self.failover.next_deadline()) {
            self.failover.on_deadline(step);
        }
        if due(self.checkpoints.next_deadline()) {
            self.checkpoints.on_deadline(step);
        }
        if due(self.flush) && self.is_member() {
            self.write_database(step);
        }
        self.dispatch_notices(step);
    }

    fn start(
        &mut self,
        hive: Option<&[u8]>,
        switches: StartSwitches,
        step: &mut ClusterContext<'_>,
    ) {
        if self.phase != ServicePhase::Stopped {
            return;
        }
        // Two starts of a service never fall within the same 10 ms.
        let updates = GlobalUpdates::new((step.now.time.0 / 10_000_000) as u32);
        *self = NodeService { updates, switches, starts: 1, ..NodeService::default() };
        step.notices.clear();
        let database = match hive {
            None => Ok(Database::initial(step.config)),
            Some(bytes) => Database::load(bytes),
        };
        let Ok(database) = database else {
            step.log(ClusterEvent::DatabaseNotOpened);
            step.log(ClusterEvent::Fatal { error: ClusterError(1017) });
            return step.out.push(ClusterOutput::Halted(HaltReason::CannotStart));
        };
        self.database = database;
        self.quorum.start(switches);
        self.phase = ServicePhase::Joining;
        self.membership.set_account(switches.account);
        self.membership.set_voters(switches.force_quorum);
        self.membership.join(step);
    }

    fn input(&mut self, input: ClusterInput<'_>, step: &mut ClusterContext<'_>) {
        match input {
            ClusterInput::Start { .. } => {}
            ClusterInput::Stop { shutting_down } => self.stop(shutting_down, step),
            ClusterInput::Datagram { network, from, bytes } => {
                self.membership.datagram(network, from, bytes, step);
            }
            ClusterInput::Interface { network, works } => {
                self.quorum.interface(network, works);
                self.membership.interface(network, works, step);
            }
            ClusterInput::Scsi { ticket, result } => match ticket.part {
                Part::Disks => self.disks.scsi(ticket, result, step),
                Part::Quorum => self.quorum.scsi(ticket, result, &mut self.disks, step),
                _ => {}
            },
            ClusterInput::File { ticket, result } => {
                if ticket.part == Part::Quorum {
                    let database = &self.database;
                    self.quorum.file(ticket, result, database, step);
                }
            }
            ClusterInput::Registry { ticket, reply } => {
                if ticket.part == Part::Checkpoints {
                    self.checkpoints.registry(ticket, reply, step);
                }
            }
            ClusterInput::Resource { resource, event } => {
                self.failover.resource(resource, event, step);
            }
            ClusterInput::Control { request, control } => self.control(request, control, step),
        }
    }

    fn stop(&mut self, shutting_down: bool, step: &mut ClusterContext<'_>) {
        match self.phase {
            ServicePhase::Stopped | ServicePhase::Leaving => {}
            ServicePhase::Joining | ServicePhase::Arbitrating | ServicePhase::Forming => {
                self.disks.halt(step);
                self.stopped(step);
            }
            ServicePhase::Member => {
                self.phase = ServicePhase::Leaving;
                if shutting_down && step.config.profile.trusts_announced_shutdown {
                    self.membership.announce_shutdown(step);
                }
                if shutting_down {
                    self.membership.stop_heartbeats();
                }
                self.failover.stop(shutting_down, step);
            }
        }
    }

    fn stopped(&mut self, step: &mut ClusterContext<'_>) {
        self.phase = ServicePhase::Stopped;
        step.notices.clear();
        step.log(ClusterEvent::ServiceStopped);
        step.out.push(ClusterOutput::Stopped);
    }

    /// Ends the service immediately.
    fn halt(&mut self, reason: HaltReason, step: &mut ClusterContext<'_>) {
        self.failover.halt(step);
        self.disks.halt(step);
        if reason == HaltReason::CannotStart {
            step.log(ClusterEvent::CannotJoinOrForm);
        }
        step.log(ClusterEvent::HadToStop);
        self.phase = ServicePhase::Stopped;
        step.notices.clear();
        step.out.push(ClusterOutput::Halted(reason));
    }
}

/// Driver activity while the service is hung.
impl NodeService {
    fn driver_input(&mut self, input: ClusterInput<'_>, step: &mut ClusterContext<'_>) {
        match input {
            ClusterInput::Datagram { network, from, bytes } => {
                self.membership.driver_datagram(network, from, bytes, step);
            }
            ClusterInput::Scsi { ticket, result } if ticket.part == Part::Disks => {
                self.disks.scsi(ticket, result, step);
            }
            _ => {}
        }
    }

    fn driver_deadline(&mut self, step: &mut ClusterContext<'_>) {
        let now = step.now.time;
        let due = |at: Option<SimTime>| at.is_some_and(|at| at <= now);
        if due(self.membership.driver_deadline()) {
            self.membership.send_heartbeats(step);
        }
        if due(self.disks.next_deadline()) {
            self.disks.on_deadline(step);
        }
    }
}

/// Notice dispatch.
impl NodeService {
    /// Dispatches queued notices, including those raised along the way, until the queue is empty.
    fn dispatch_notices(&mut self, step: &mut ClusterContext<'_>) {
        for _ in 0..NOTICES_MAX {
            if step.notices.is_empty() && self.deferred_quorum_release.is_some() {
                self.release_deferred_quorum(step);
            }
            let Some(notice) = step.notices.pop_front() else { return };
            if self.phase == ServicePhase::Stopped {
                step.notices.clear();
                return;
            }
            self.notice(notice, step);
        }
        panic!("parts of the cluster service tell each other things for ever");
    }

    fn notice(&mut self, notice: Notice, step: &mut ClusterContext<'_>) {
        let quorum_disk = step.config.quorum_disk();
        match notice {
            Notice::Rpc { to, kind, body } => self.membership.send(to, kind, body, step),
            Notice::RpcArrived { from, kind, body } => self.rpc(from, kind, &body, step),
            Notice::Arbitrate => {
                let all = (self.membership.partition(), self.membership.epoch());
                self.quorum.arbitrate(all, &mut self.disks, step);
            }
            Notice::MembersChanged { members, left, quorum_owner, epoch } => {
                self.updates.members_changed(members, epoch, step);
                self.members_changed((members, epoch), left, quorum_owner, step);
            }
            Notice::ShutdownAnnounced { node } => self.quorum.announced_shutdown(node),
            Notice::NoSponsor => self.form(step),
            Notice::JoinRefused { error } | Notice::CannotForm { error } => {
                step.log(ClusterEvent::Fatal { error });
                self.halt(HaltReason::CannotStart, step);
            }
            Notice::SnapshotWanted { joiner } => {
                let snapshot = Snapshot {
                    hive: self.database.save(),
                    updates: self.updates.snapshot(),
                    failover: self.failover.snapshot(),
                    quorum_owner: self.quorum.owner(),
                };
                let sequence = self.updates.sequence();
                let bytes = snapshot.to_bytes();
                self.membership.send_snapshot(joiner, sequence, bytes, step);
            }
            Notice::SnapshotArrived { members, sequence, bytes } => {
                self.load_snapshot(members, sequence, &bytes, step);
            }
            Notice::Arbitrated { won } => self.arbitrated(won, step),
            Notice::DiskOnline { disk, ok } => {
                if ok {
                    self.quorum_released &= Some(disk) != quorum_disk;
                    self.quorum.disk_online(disk, &self.database, step);
                    self.write_held_logs(step);
                } else {
                    self.quorum.disk_failed(disk, step);
                }
                if self.phase != ServicePhase::Forming {
                    self.failover.disk_online(disk, ok, step);
                }
            }
            Notice::DiskOffline { disk } => self.disk_offline(disk, step),
            Notice::ReservationLost { disk } => match Some(disk) == step.config.quorum_disk() {
                true => self.halt(HaltReason::LostQuorum, step),
                false => self.failover.disk_lost(disk, step),
            },
            Notice::DatabaseReady { epoch, sequence, hive } => {
                self.formed(epoch, sequence, &hive, step);
            }
            Notice::Logged { sequence, result } => self.updates.logged(sequence, result, step),
            Notice::QuorumClosed => self.quorum_closed(step),
            Notice::QuorumFile { ticket, path, operation } => {
                self.quorum.file_request(ticket, path, operation, step);
            }
            Notice::QuorumFileDone { ticket, result } => {
                self.checkpoints.file_done(ticket, result, step);
            }
            Notice::Apply { sequence, update } => self.apply(sequence, update, step),
            Notice::WriteLog { sequence, changes } => {
                self.held_logs.push_back((sequence, changes));
                self.write_held_logs(step);
            }
            Notice::Proposed { asker, result } => self.proposed(asker, result, step),
            Notice::Propose { asker, update } => {
                if let (Proposer::Node(number), Update::NodeUp { node, .. }) = (asker, &update) {
                    self.sponsored.insert(number, *node);
                }
                self.updates.propose(asker, update, step);
            }
            Notice::RestoreKeys { resource } => self.checkpoints.restore(resource, step),
            Notice::Restored { resource } => self.failover.restored(resource, step),
            Notice::WatchKeys { resource } => self.checkpoints.watch(resource, step),
            Notice::SaveKeys { resource, save } => self.checkpoints.close(resource, save, step),
            Notice::Saved { resource } => self.failover.saved(resource, step),
            Notice::TakeDisk { disk, skip_chkdsk, conditional_mount } => {
                self.disks.take(disk, skip_chkdsk, conditional_mount, step);
            }
            Notice::GiveDisk { disk, orderly } => self.release_disk(disk, orderly, step),
            Notice::AllOffline => self.quorum.close(&self.database, step),
            Notice::GroupMoved { group, to } => self.group_moved(group, to, step),
            Notice::DeleteResource { asker, resource } => {
                self.delete_resource(asker, resource, step);
            }
            Notice::AddCheckpoint { asker, resource, key } => {
                self.add_checkpoint(asker, resource, &key, step);
            }
            Notice::Halt(reason) => self.halt(reason, step),
        }
    }

    fn rpc(&mut self, from: NodeId, kind: RpcKind, body: &[u8], step: &mut ClusterContext<'_>) {
        match kind {
            RpcKind::GlobalUpdate => self.updates.rpc(from, body, step),
            RpcKind::Failover => self.failover.rpc(from, body, step),
            RpcKind::QuorumFile => self.quorum.rpc(from, body, step),
            RpcKind::Checkpoint => self.checkpoint_rpc(body, step),
        }
    }
}
