//! The context in which a part of the cluster service runs, and the notices that parts exchange.
//!
//! The parts do not reference each other. A part queues a [`Notice`], and the node's state machine
//! dispatches the notices in order until the queue is empty.

use super::config::ClusterConfig;
use super::events::ClusterEvent;
use super::io::{
    ClusterObservation, ClusterOutput, FileLocation, FileOperation, HaltReason, RegistryAction,
    ResourceCall, ResourceEvent, ResourceState, ScsiCommand, Ticket,
};
use super::wire::{
    Ballot, ClusterError, DiskId, GroupId, NodeId, NodeSet, QuorumFileOperation, QuorumFileResult,
    ResourceId, RpcKind, Update, Wire, WitnessResponse,
};
use std::collections::VecDeque;
use winstorm_base::{Now, Outbox, SimTime, TimerPhase};
use winstorm_registry::{HiveFile, KeyPath};

/// The context that a component of the cluster service uses while it handles one input. Provides
/// the current time, the configuration, and the queues for outputs and notices.
pub(crate) struct Context<'a> {
    pub now: Now,
    /// The cluster's initial configuration.
    pub config: &'a ClusterConfig,
    /// The ID of this node.
    pub me: NodeId,
    /// The time at which the service started.
    pub started: SimTime,
    /// The phase with which heartbeats and health polls start.
    pub timer_phase: TimerPhase,
    /// See [`crate::ClusterNode::set_placement_seed`].
    pub placement_seed: u64,
    /// See [`crate::ClusterNode::set_new_cluster`].
    pub is_new_cluster: bool,
    /// Whether the node is gathering with others to form a failover cluster. Observers do not hear of
    /// such views, because they are no cluster yet.
    pub is_forming: bool,
    /// The outputs for the host.
    pub out: &'a mut Outbox<ClusterOutput>,
    /// The notices queued for other parts.
    pub notices: &'a mut VecDeque<Notice>,
    pub buffers: &'a mut Buffers,
}

/// The buffers of messages that have been handled or acknowledged, kept for later messages.
#[derive(Clone, Debug, Default)]
pub(crate) struct Buffers(Vec<Vec<u8>>);

impl Buffers {
    /// The maximum number of buffers kept.
    const COUNT_MAX: usize = 16;
    /// The capacity in bytes of a new buffer, which is enough for most messages.
    const CAPACITY: usize = 128;

    /// Returns an empty buffer.
    #[inline]
    pub(super) fn take(&mut self) -> Vec<u8> {
        self.0.pop().unwrap_or_else(|| Vec::with_capacity(Buffers::CAPACITY))
    }

    /// Keeps `buffer` for reuse, unless it has grown or enough buffers are kept.
    #[inline]
    pub(super) fn put_back(&mut self, mut buffer: Vec<u8>) {
        if buffer.capacity() == Buffers::CAPACITY && self.0.len() < Buffers::COUNT_MAX {
            buffer.clear();
            self.0.push(buffer);
        }
    }
}

/// A message from one part of the cluster service to the others on the same node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Notice {
    // From the membership.
    /// Send a message to a node, reliably and in order.
    Rpc { to: NodeId, kind: RpcKind, body: Vec<u8> },
    /// A message has arrived from the cluster service on the node `from`.
    RpcArrived { from: NodeId, kind: RpcKind, body: Vec<u8> },
    /// Send a message of the election.
    SendBallot { to: NodeId, ballot: Ballot },
    /// A message of the election has arrived.
    BallotArrived { from: NodeId, ballot: Ballot },
    /// The regroup needs to know which node holds the quorum. Arbitrate and reply with
    /// `Arbitrated`.
    Arbitrate,
    /// A regroup has removed `nodes`, which were last members in `epoch`. `MembersChanged` follows,
    /// unless another regroup supersedes this one.
    Removed { nodes: NodeSet, epoch: u64 },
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
    /// This node should form a failover cluster, which the starting nodes `expected` are going to join.
    Gather { expected: NodeSet },
    /// The join failed. Either the member that was asked to admit this node refused permanently,
    /// for example with error 5075 or 5, or too many attempts failed.
    JoinRefused { error: ClusterError },
    /// This node is admitting `joiner` to the cluster and must send it a snapshot of the database
    /// and of each component's state.
    SnapshotWanted { joiner: NodeId },
    /// Updates have overtaken the snapshot of the node that the update `sequence` is to admit.
    SnapshotOutdated { sequence: u64 },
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
    DatabaseReady { epoch: u64, hive: HiveFile },
    /// The forming node cannot obtain the newest database.
    CannotForm { error: ClusterError },
    /// The attempt to write database change number `sequence` to the quorum log has finished. The
    /// result is `Ok` if the change was logged or did not need logging.
    Logged { sequence: u64, result: Result<(), ClusterError> },
    /// The quorum's files are closed, so the service may release the quorum resource and stop.
    QuorumClosed,
    /// All members have the same global updates again after a regroup.
    Repaired,
    /// Perform an operation on a file of the quorum resource, wherever it is mounted. Answered by
    /// `QuorumFileDone`.
    ///
    /// Paths are relative to the resource's root, such as `MSCS\{resource}\00000001.CPT`.
    QuorumFile { ticket: Ticket, path: String, operation: QuorumFileOperation },
    /// The result of a `QuorumFile` operation.
    QuorumFileDone { ticket: Ticket, result: QuorumFileResult },

    // From the witness.
    /// The latest request to the witness has ended.
    WitnessResponded(Box<WitnessResponse>),
    /// An event of the witness resource.
    WitnessEvent(ResourceEvent),

    // From the global updates.
    /// Call `GlobalUpdates::stored` once the update `sequence`, which `sender` has sent, is durable.
    Store { sender: NodeId, sequence: u64 },
    /// This node is the locker, and all members have the same updates. Call `GlobalUpdates::finish_repair`
    /// if they turn out to have quorum.
    CaughtUp,
    /// Apply this update now. Every member applies the updates in the same order.
    Apply { sequence: u64, update: Update },
    /// This node holds the update lock for a database change. Validate the change, and write it to the
    /// quorum log if logging is on. Answered by `Logged`.
    WriteLog { sequence: u64, update: Update },
    /// The outcome of an update that this node proposed. If `result` is `Ok`, all members have
    /// applied the update. Otherwise, the update will never be applied.
    Proposed { asker: Proposer, result: Result<(), ClusterError> },

    // From the failover manager.
    /// Call an entry point of the witness resource.
    WitnessCall(ResourceCall),
    /// Propose a global update.
    Propose { asker: Proposer, update: Update },
    /// Restore the resource's checkpointed registry keys, then reply with `Restored`.
    RestoreKeys { resource: ResourceId },
    /// The attempt to restore the resource's checkpointed registry keys has finished. The resource
    /// may start even if the attempt failed (event 1024).
    Restored { resource: ResourceId },
    /// The resource is online: watch its keys.
    WatchKeys { resource: ResourceId },
    /// A request to stop watching the registry keys of a resource that has gone offline or failed.
    /// If `save` is set, the keys are saved first. The reply is `Saved`.
    SaveKeys { resource: ResourceId, save: bool },
    /// Saving the resource's registry keys has finished, whether or not it succeeded. This is the
    /// reply to `SaveKeys`.
    Saved { resource: ResourceId },
    /// Reserve and mount the disk of a Physical Disk resource.
    TakeDisk { disk: DiskId, skip_chkdsk: bool, conditional_mount: bool },
    /// Dismount and release a disk. If `orderly` is `false`, release it without dismounting.
    GiveDisk { disk: DiskId, orderly: bool },
    /// All resources of this node are offline.
    AllOffline,
    /// Ownership of a group has passed to the node `to`.
    GroupMoved { group: GroupId, to: NodeId },
    /// Remove a resource from the cluster database, now that it has fully stopped on this node.
    /// `asker` identifies who requested the deletion.
    DeleteResource { asker: Proposer, resource: ResourceId },
    /// Adds `key` to the checkpointed registry keys of `resource`, and saves the key. This node
    /// owns the resource, and `asker` made the request.
    AddCheckpoint { asker: Proposer, resource: ResourceId, key: KeyPath },

    // From any part.
    /// The service must halt immediately.
    Halt(HaltReason),
}

/// The component that proposed a global update, and that therefore receives the result.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Proposer {
    /// The failover manager proposed the update. The value is the number that the failover manager
    /// gave its request.
    Failover(u32),
    /// The component that manages registry checkpoints. The value is the number that this component
    /// gave its request.
    Checkpoints(u32),
    /// The sponsor of this joining node, which proposes its `NodeUp` update.
    SponsorOf(NodeId),
    /// A control request, with its request ID.
    Control(u32),
    /// The adjustment of the votes.
    Votes,
    /// The confirmation that this node is a member, before it gives an empty witness a new record.
    WitnessRepair,
    /// A read or save of a registry checkpoint in the database, with the ticket of its `QuorumFile` notice.
    CheckpointAccess(Ticket),
}

impl Context<'_> {
    /// Queues a notice for the other parts.
    #[inline]
    pub(crate) fn notice(&mut self, notice: Notice) {
        self.notices.push_back(notice);
    }

    /// Sends a message to a part of another node, reliably and in order.
    pub(crate) fn send<'m>(&mut self, to: NodeId, kind: RpcKind, message: &impl Wire<'m>) {
        let mut body = self.buffers.take();
        message.encode(&mut body);
        self.notice(Notice::Rpc { to, kind, body });
    }

    /// Emits an observation for metrics and invariants.
    #[inline]
    pub(crate) fn observe(&mut self, observation: ClusterObservation) {
        use ClusterObservation::{Applied, Members, RegroupBegan, Repairs, Silent, UpdateSent};
        let is_about_view = matches!(
            observation,
            Members(_)
                | RegroupBegan
                | Silent(_)
                | Repairs { .. }
                | UpdateSent { .. }
                | Applied { .. }
        );
        if !(self.is_forming && is_about_view) {
            self.out.push(ClusterOutput::Observe(observation));
        }
    }

    /// Writes an entry to the event log.
    pub(crate) fn log(&mut self, event: ClusterEvent) {
        self.out.push(ClusterOutput::Log(event));
    }

    /// Answers the control request with the ID `request`.
    pub(crate) fn answer(&mut self, request: u32, result: Result<(), ClusterError>) {
        self.out.push(ClusterOutput::Answer { request, result });
    }

    /// Calls an entry point of a resource's DLL.
    pub(crate) fn call(&mut self, resource: ResourceId, call: ResourceCall) {
        if self.config.witness_resource() == Some(resource) {
            self.notice(Notice::WitnessCall(call));
        } else {
            self.out.push(ClusterOutput::Resource { resource, call });
        }
    }

    /// Emits an observation that a resource has changed state.
    pub(crate) fn resource_state(&mut self, resource: ResourceId, state: ResourceState) {
        self.observe(ClusterObservation::Resource { resource, state });
    }

    /// Issues a SCSI command.
    #[inline]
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
}
