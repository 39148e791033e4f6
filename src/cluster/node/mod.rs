//! The cluster service of one node: start, join, form, stop, and the way of notices between its parts.
//!
//! ```text
//! stopped ── start ──▶ joining ── sponsor ─────────────────▶ member ── stop ──▶ leaving ──▶ stopped
//!                         │                                     ▲
//!                         └─ nobody ──▶ arbitrating ──▶ forming ┘      any: halt ──▶ halted
//! ```
//!
//! A join is always tried before a form, and a form needs nothing but the quorum (Q217147). A service that
//! halts ends at once: its resources are terminated, its disks given up. It starts again only when somebody
//! starts it.

mod control;
mod custody;
mod database;
mod entering;

use super::checkpoint::Checkpoints;
use super::disks::DiskDriver;
use super::failover::Failover;
use super::global_update::GlobalUpdates;
use super::membership::Membership;
use super::quorum::Quorum;
use super::step::{Asker, Notice, Turn};
use crate::wire::{RpcKind, Snapshot, Wire, errors};
use crate::{
    ClusterConfig, ClusterError, ClusterEvent, ClusterInput, ClusterOutput, Database, DbChange,
    GroupId, HaltReason, NodeId, NodeSet, Part, ResourceConfig, ResourceId, StartSwitches, Update,
};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, SimTime};

/// The UDP port between nodes (cluster network driver).
pub const PORT: u16 = 3343;

/// Notices one input may cause. Far above what any does; parts that answer each other for ever are a fault
/// of the program.
const NOTICES_MAX: u32 = 1 << 20;

/// What the service is doing.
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
    /// The service's threads stand still; its drivers go on.
    hung: bool,
    notices: VecDeque<Notice>,
    service: NodeService,
}

/// The parts of the service and what stands between them: all that a start begins anew.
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
    /// How often it has tried to join or form since it was started.
    starts: u32,
    /// When the node's own copy of the database is written next.
    flush: Option<SimTime>,
    /// What a sponsor sent, until this node is a member.
    snapshot: Option<Snapshot>,
    /// Joiners this node has proposed.
    sponsored: BTreeMap<u32, NodeId>,
    /// Changes for the quorum log, which this node holds but has not opened yet.
    held_logs: VecDeque<(u64, Vec<DbChange>)>,
    /// The quorum's files are closed, and its disk is being given back: the last step of an orderly stop.
    giving_quorum: bool,
    /// This node is the owner of the quorum and has given its disk back: the update that names another owner
    /// is on its way.
    quorum_given: bool,
    /// The quorum's disk is to be given up as soon as no regroup runs; whether in order.
    quorum_give: Option<bool>,
}

/// Looking.
impl ClusterNode {
    /// The service, not started.
    pub fn new(config: Arc<ClusterConfig>, me: NodeId) -> ClusterNode {
        ClusterNode {
            config,
            me,
            hung: false,
            notices: VecDeque::new(),
            service: NodeService::default(),
        }
    }

    /// This node.
    pub fn id(&self) -> NodeId {
        self.me
    }

    /// The cluster as set up.
    pub fn config(&self) -> &ClusterConfig {
        &self.config
    }

    /// The threads of the service stand still from now on, or go on. Its drivers do not stop meanwhile: the
    /// network driver sends heartbeats and takes those of others, the disk driver renews reservations, so
    /// nobody misses the node (Q257901).
    pub fn hang(&mut self, hung: bool) {
        self.hung = hung;
    }

    /// Whether the service runs, maybe not yet as a member.
    pub fn runs(&self) -> bool {
        self.service.phase != ServicePhase::Stopped
    }

    /// Whether it is a member of a cluster.
    pub fn is_member(&self) -> bool {
        self.service.is_member()
    }

    /// The members as it sees them.
    pub fn members(&self) -> NodeSet {
        self.service.membership.members()
    }

    /// Whether a node is paused, as far as this one knows.
    pub fn is_paused(&self, node: NodeId) -> bool {
        self.service.failover.is_paused(node)
    }

    /// Its copy of the cluster database.
    pub fn database(&self) -> &Database {
        &self.service.database
    }

    /// What its database says of a resource; `None` if there is none.
    pub fn resource(&self, resource: ResourceId) -> Option<&ResourceConfig> {
        self.service.failover.resource_config(resource)
    }

    /// The resources of a group in its database, in the order of their numbers.
    pub fn resources_of(&self, group: GroupId) -> impl Iterator<Item = ResourceId> + '_ {
        self.service.failover.resources_of(group)
    }

    /// The node that holds the quorum resource, as far as this one knows.
    pub fn quorum_owner(&self) -> Option<NodeId> {
        self.service.quorum.owner()
    }
}

impl Machine for ClusterNode {
    type Input<'a> = ClusterInput<'a>;
    type Output = ClusterOutput;

    fn handle(&mut self, input: ClusterInput<'_>, now: Now, out: &mut Outbox<ClusterOutput>) {
        let ClusterNode { config, me, hung, notices, service } = self;
        let step = &mut Turn { now, config, me: *me, out, notices };
        if let ClusterInput::Start { hive, switches } = input {
            service.start(hive, switches, step);
        } else if *hung {
            return service.driver_input(input, step);
        } else if service.phase != ServicePhase::Stopped {
            service.input(input, step);
        } else if let ClusterInput::Control { request, .. } = input {
            control::refuse(request, errors::SERVICE_NOT_ACTIVE, step);
        }
        service.pass_on(step);
    }

    fn on_deadline(&mut self, now: Now, out: &mut Outbox<ClusterOutput>) {
        let ClusterNode { config, me, hung, notices, service } = self;
        let step = &mut Turn { now, config, me: *me, out, notices };
        match (service.phase, hung) {
            (ServicePhase::Stopped, _) => {}
            (_, true) => service.driver_deadline(step),
            (_, false) => service.on_deadline(step),
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        if !self.runs() {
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

/// Inputs.
impl NodeService {
    fn is_member(&self) -> bool {
        matches!(self.phase, ServicePhase::Member | ServicePhase::Leaving)
    }

    fn on_deadline(&mut self, step: &mut Turn<'_>) {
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
        self.pass_on(step);
        if due(self.failover.next_deadline()) {
            self.failover.on_deadline(step);
        }
        if due(self.checkpoints.next_deadline()) {
            self.checkpoints.on_deadline(step);
        }
        if due(self.flush) && self.is_member() {
            self.write_database(step);
        }
        self.pass_on(step);
    }

    fn start(&mut self, hive: Option<&[u8]>, switches: StartSwitches, step: &mut Turn<'_>) {
        if self.phase != ServicePhase::Stopped {
            return;
        }
        // Two starts of a service are never within the same hundredth of a second.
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

    fn input(&mut self, input: ClusterInput<'_>, step: &mut Turn<'_>) {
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

    fn stop(&mut self, shutting_down: bool, step: &mut Turn<'_>) {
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

    fn stopped(&mut self, step: &mut Turn<'_>) {
        self.phase = ServicePhase::Stopped;
        step.notices.clear();
        step.log(ClusterEvent::ServiceStopped);
        step.out.push(ClusterOutput::Stopped);
    }

    /// The service ends at once.
    fn halt(&mut self, reason: HaltReason, step: &mut Turn<'_>) {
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

/// The drivers of a service that hangs.
impl NodeService {
    fn driver_input(&mut self, input: ClusterInput<'_>, step: &mut Turn<'_>) {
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

    fn driver_deadline(&mut self, step: &mut Turn<'_>) {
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

/// Notices.
impl NodeService {
    /// Passes on what the parts have told, and what that makes others tell, until nobody tells anything.
    fn pass_on(&mut self, step: &mut Turn<'_>) {
        for _ in 0..NOTICES_MAX {
            if step.notices.is_empty() && self.quorum_give.is_some() {
                self.give_quorum_at_last(step);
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

    fn notice(&mut self, notice: Notice, step: &mut Turn<'_>) {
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
                    self.quorum_given &= Some(disk) != quorum_disk;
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
                if let (Asker::Node(number), Update::NodeUp { node, .. }) = (asker, &update) {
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
            Notice::GiveDisk { disk, orderly } => self.give_disk(disk, orderly, step),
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

    fn rpc(&mut self, from: NodeId, kind: RpcKind, body: &[u8], step: &mut Turn<'_>) {
        match kind {
            RpcKind::GlobalUpdate => self.updates.rpc(from, body, step),
            RpcKind::Failover => self.failover.rpc(from, body, step),
            RpcKind::QuorumFile => self.quorum.rpc(from, body, step),
            RpcKind::Checkpoint => self.checkpoint_rpc(body, step),
        }
    }
}
