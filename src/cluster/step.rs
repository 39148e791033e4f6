//! The context in which a part of the cluster service runs, and the notices that parts exchange.
//!
//! The parts do not reference each other. A part queues a [`Notice`], and the node's state machine
//! dispatches the notices in order until the queue is empty.

use crate::wire::{QuorumFileOperation, QuorumFileResult, RpcKind, Wire};
use crate::{
    ClusterConfig, ClusterError, ClusterEvent, ClusterObservation, ClusterOutput, DbChange, DiskId,
    FileLocation, FileOperation, GroupId, HaltReason, NodeId, NodeSet, Part, RegistryAction,
    ResourceId, ResourceState, ScsiCommand, Ticket, Update,
};
use std::collections::VecDeque;
use winstorm_base::{Now, Outbox};
use winstorm_registry::KeyPath;

/// The time, configuration, outbox and notice queue that a part uses while it handles one input.
pub(super) struct ClusterContext<'a> {
    pub now: Now,
    /// The cluster's initial configuration.
    pub config: &'a ClusterConfig,
    /// The ID of this node.
    pub me: NodeId,
    /// The outputs for the host.
    pub out: &'a mut Outbox<ClusterOutput>,
    /// The notices queued for other parts.
    pub notices: &'a mut VecDeque<Notice>,
}

/// A message from one part of the cluster service to the others on the same node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Notice {
    // From the membership.
    /// Send a message to a node, reliably and in order.
    Rpc { to: NodeId, kind: RpcKind, body: Vec<u8> },
    /// A message arrived from a part of the service on another node.
    RpcArrived { from: NodeId, kind: RpcKind, body: Vec<u8> },
    /// The regroup needs to know which node holds the quorum. Arbitrate and reply with
    /// `Arbitrated`.
    Arbitrate,
    /// The regroup has decided on a new membership, and the nodes in `left` are no longer members.
    ///
    /// If the regroup included an arbitration, `quorum_owner` is its winner, on which all surviving
    /// members agree. Otherwise it is the previous quorum owner, provided that node is still a
    /// member.
    MembersChanged { members: NodeSet, left: NodeSet, quorum_owner: Option<NodeId>, epoch: u64 },
    /// A member has announced that its system is shutting down.
    ShutdownAnnounced { node: NodeId },
    /// No member of a cluster answered, so this node should form one.
    NoSponsor,
    /// The join failed. Either the member that was asked to admit this node refused permanently,
    /// for example with error 5075 or 5, or too many attempts failed.
    JoinRefused { error: ClusterError },
    /// A node is joining through this one and needs the database and the state of the parts.
    SnapshotWanted { joiner: NodeId },
    /// The sponsor's snapshot has arrived. Load it, then call `Membership::on_snapshot_loaded`.
    SnapshotArrived { members: NodeSet, sequence: u64, bytes: Vec<u8> },

    // From the disk driver and the quorum.
    /// The arbitration has ended.
    Arbitrated { won: bool },
    /// A disk was reserved and mounted for its resource, or the attempt failed if `ok` is `false`.
    DiskOnline { disk: DiskId, ok: bool },
    /// A disk was dismounted and released.
    DiskOffline { disk: DiskId },
    /// A renewal was refused, so this node no longer owns the disk.
    ReservationLost { disk: DiskId },
    /// The forming node has replayed the quorum log and has the newest database.
    DatabaseReady { epoch: u64, sequence: u64, hive: Vec<u8> },
    /// The forming node cannot obtain the newest database.
    CannotForm { error: ClusterError },
    /// Logging of the database change with this sequence number has finished. `Ok` means that it is
    /// in the quorum log or does not need to be.
    Logged { sequence: u64, result: Result<(), ClusterError> },
    /// The quorum's files are closed, so the service may release the quorum resource and stop.
    QuorumClosed,
    /// Perform an operation on a file of the quorum resource, wherever it is mounted. Answered by
    /// `QuorumFileDone`.
    ///
    /// Paths are relative to the resource's root, such as `MSCS\{resource}\00000001.CPT`.
    QuorumFile { ticket: Ticket, path: String, operation: QuorumFileOperation },
    /// The result of a `QuorumFile` operation.
    QuorumFileDone { ticket: Ticket, result: QuorumFileResult },

    // From the global updates.
    /// Apply this update now. Every member applies the updates in the same order.
    Apply { sequence: u64, update: Update },
    /// Write this change to the quorum log, if this node holds the quorum and logging is on.
    /// Answered by `Logged`.
    WriteLog { sequence: u64, changes: Vec<DbChange> },
    /// An update that this node proposed has been applied on all members, or never will be.
    Proposed { asker: Proposer, result: Result<(), ClusterError> },

    // From the failover manager.
    /// Propose a global update.
    Propose { asker: Proposer, update: Update },
    /// Restore the resource's checkpointed registry keys, then reply with `Restored`.
    RestoreKeys { resource: ResourceId },
    /// The restore of the keys has succeeded or failed (event 1024), and the resource may start.
    Restored { resource: ResourceId },
    /// The resource is online: watch its keys.
    WatchKeys { resource: ResourceId },
    /// The resource is offline or has failed. Save its keys if `save` is set, stop watching them,
    /// then reply with `Saved`.
    SaveKeys { resource: ResourceId, save: bool },
    /// The save of the keys has succeeded or failed.
    Saved { resource: ResourceId },
    /// Reserve and mount the disk of a Physical Disk resource.
    TakeDisk { disk: DiskId, skip_chkdsk: bool, conditional_mount: bool },
    /// Dismount and release a disk. If `orderly` is `false`, release it without dismounting.
    GiveDisk { disk: DiskId, orderly: bool },
    /// All resources of this node are offline.
    AllOffline,
    /// Ownership of a group has passed to the node `to`.
    GroupMoved { group: GroupId, to: NodeId },
    /// A resource of this node has fully stopped. Remove it from the database on behalf of `asker`.
    DeleteResource { asker: Proposer, resource: ResourceId },
    /// Add the key to the checkpoint list of a resource that this node owns, and save it, on behalf
    /// of `asker`.
    AddCheckpoint { asker: Proposer, resource: ResourceId, key: KeyPath },

    // From any part.
    /// The service must halt immediately.
    Halt(HaltReason),
}

/// The originator of a global update, used to route the result back.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Proposer {
    /// The failover manager, with its own request number.
    Failover(u32),
    /// The registry checkpoint part, with its own request number.
    Checkpoints(u32),
    /// The logic that joins or forms a cluster.
    Node(u32),
    /// A control request, with its request ID.
    Control(u32),
}

impl ClusterContext<'_> {
    /// Queues a notice for the other parts.
    pub(crate) fn notice(&mut self, notice: Notice) {
        self.notices.push_back(notice);
    }

    /// Sends a message to a part of another node, reliably and in order.
    pub(crate) fn send<'m>(&mut self, to: NodeId, kind: RpcKind, message: &impl Wire<'m>) {
        self.notice(Notice::Rpc { to, kind, body: message.to_bytes() });
    }

    /// Emits an observation for metrics and invariants.
    pub(crate) fn observe(&mut self, observation: ClusterObservation) {
        self.out.push(ClusterOutput::Observe(observation));
    }

    /// Writes an entry to the event log.
    pub(crate) fn log(&mut self, event: ClusterEvent) {
        self.out.push(ClusterOutput::Log(event));
    }

    /// Emits an observation that a resource has changed state.
    pub(crate) fn resource_state(&mut self, resource: ResourceId, state: ResourceState) {
        self.observe(ClusterObservation::Resource { resource, state });
    }

    /// Issues a SCSI command.
    pub(crate) fn scsi(&mut self, ticket: Ticket, disk: DiskId, command: ScsiCommand) {
        self.out.push(ClusterOutput::Scsi { ticket, disk, command });
    }

    /// Requests a file operation.
    pub(crate) fn file(
        &mut self,
        ticket: Ticket,
        place: FileLocation,
        path: String,
        operation: FileOperation,
    ) {
        self.out.push(ClusterOutput::File { ticket, place, path, operation });
    }

    /// Requests an operation on the node's registry.
    pub(crate) fn registry(&mut self, ticket: Ticket, action: RegistryAction) {
        self.out.push(ClusterOutput::Registry { ticket, action });
    }

    /// Applies database changes to `HKLM\Cluster` in the node's registry.
    pub(crate) fn cluster_hive(&mut self, changes: Vec<DbChange>) {
        let ticket = Ticket { part: Part::Database, number: 0 };
        self.registry(ticket, RegistryAction::ClusterHive(changes));
    }
}
