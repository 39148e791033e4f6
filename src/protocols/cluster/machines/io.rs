//! Inputs and outputs of a node's cluster service.
//!
//! The service is one state machine ([`crate::ClusterNode`]). It asks its host to send datagrams,
//! issue SCSI commands, access files and the registry, and call resource DLLs. Every request that
//! has a reply carries a [`Ticket`], and the reply arrives, immediately or later, as an input with
//! the same ticket. A reply to an unknown ticket, for example after a service restart, is ignored.

use super::availability::{RefusedReplica, ReplicaRefusal};
use super::events::ClusterEvent;
use super::votes::VoteRule;
use super::wire::{
    ClusterError, DbChange, DbRequest, DiskId, GroupId, NetworkId, NodeId, NodeSet, ResourceId,
    ShareRequest, ShareResponse, Weights,
};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{ByteRange, Limit, SimDuration};
use winstorm_registry::{HiveFile, KeyPath, RegistryError};

/// Identifies a request by the part of the service that made it and a number chosen by that part.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ticket {
    /// The part that made the request.
    pub part: Part,
    /// The request number within that part.
    pub number: u32,
}

/// A part of the cluster service.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Part {
    /// The logic that starts the service and joins or forms a cluster.
    Node,
    /// The cluster disk driver: reservations, mounts.
    Disks,
    /// Arbitration and the quorum log.
    Quorum,
    /// The component that maintains the node's local copy of the cluster database.
    Database,
    /// Registry checkpoints.
    Checkpoints,
    /// The failover manager.
    Failover,
    /// The witness of a failover cluster.
    Witness,
}

/// The command-line switches that the service is started with (KB 258078).
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct StartSwitches {
    /// Whether to start without the quorum resource.
    pub fix_quorum: bool,
    /// Whether to skip logging database changes to the quorum log.
    pub no_quorum_logging: bool,
    /// Whether to create a new quorum log if it is missing or damaged.
    pub reset_quorum_log: bool,
    /// The nodes that are forced to form a cluster even without a majority, or
    /// `None` for a normal start.
    pub force_quorum: Option<NodeSet>,
    /// Whether the node may join a failover cluster, but not form one.
    pub prevent_quorum: bool,
    /// Whether the node's quarantine ends.
    pub clear_quarantine: bool,
    /// A number that stands for the security token of the service account at startup. The number
    /// changes whenever the account's password changes.
    pub account: u32,
}

/// A host that keeps files for the quorum, and is reached over the network.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ShareHost {
    /// A node of a majority node set.
    Node(NodeId),
    /// The server of a file share or cloud witness.
    Witness,
}

/// The contents of a node's copy of the database.
#[derive(Copy, Clone, Debug)]
pub enum StoredHive<'a> {
    /// The bytes of the file, which may be damaged.
    Bytes(&'a [u8]),
    /// The snapshot that [`FileOperation::ReplaceHive`] stored, if the file is unchanged since.
    Snapshot(&'a HiveFile),
}

/// An input to the cluster service.
#[derive(Clone, Debug)]
pub enum ClusterInput<'a> {
    /// The service control manager starts the service.
    Start {
        /// The contents of the node's copy of the database (CLUSDB), or `None` if there is none.
        hive: Option<StoredHive<'a>>,
        /// The switches for this start.
        switches: StartSwitches,
    },
    /// The service is asked to stop gracefully.
    Stop {
        /// Whether the service is stopping because the whole system is shutting down. In that case,
        /// the node stops its heartbeats first, and resources have only a limited time to go
        /// offline (Q252974).
        shutting_down: bool,
    },
    /// The service's process is about to be killed, on a host that keeps running.
    Killed,
    /// A datagram arrived on the cluster port.
    Datagram {
        /// The network that the datagram arrived on.
        network: NetworkId,
        /// The sender's address.
        from: Ipv4Addr,
        /// The UDP payload.
        bytes: &'a [u8],
    },
    /// The node's adapter on a network started or stopped working. Only failures that the node's
    /// Windows version can detect are reported.
    Interface {
        /// The adapter's network.
        network: NetworkId,
        /// Whether the adapter is working.
        works: bool,
    },
    /// The result of a [`ClusterOutput::Ping`].
    Pinged {
        /// The network whose gateway was pinged.
        network: NetworkId,
        /// Whether the gateway has replied.
        is_answered: bool,
    },
    /// A SCSI command completed.
    Scsi {
        /// The command's ticket.
        ticket: Ticket,
        /// The command's result.
        result: ScsiResult,
    },
    /// A file operation completed.
    File {
        /// The operation's ticket.
        ticket: Ticket,
        /// The operation's result.
        result: FileResult,
    },
    /// A quorum share responded to the latest [`ClusterOutput::Share`], or could not be reached.
    Share {
        /// The host that has the share.
        host: ShareHost,
        /// The response.
        response: Box<ShareResponse>,
    },
    /// The registry replied to a request.
    Registry {
        /// The request's ticket.
        ticket: Ticket,
        reply: RegistryReply,
    },
    /// An event occurred on a resource on this node.
    Resource { resource: ResourceId, event: ResourceEvent },
    /// A request from an administrator or a cluster-aware program.
    Control {
        /// A request ID chosen by the caller and returned in the answer.
        request: u32,
        /// The requested operation.
        control: &'a Control,
    },
}

/// An action or event that the service passes to its host. Byte ranges refer to the outbox
/// that holds the output.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClusterOutput {
    /// Send a datagram from the node's adapter on a network to the cluster port of a peer.
    Send {
        /// The network to send on.
        network: NetworkId,
        /// The destination address.
        to: Ipv4Addr,
        /// The UDP payload.
        bytes: ByteRange,
    },
    /// Ping the gateway of a network. If the network has none, no result arrives.
    Ping {
        /// The network to send on.
        network: NetworkId,
    },
    /// Issue a SCSI command.
    Scsi {
        /// The ticket to return with the result.
        ticket: Ticket,
        disk: DiskId,
        command: ScsiCommand,
    },
    /// Perform a file operation.
    File {
        /// The ticket to return with the result.
        ticket: Ticket,
        /// The location that `path` is relative to.
        place: FileLocation,
        /// The relative path with backslashes, such as `MSCS\quolog.log`.
        path: String,
        operation: FileOperation,
    },
    /// Send a request to a quorum share. An earlier request to that share then gets no response.
    Share {
        /// The host that has the share, which may be the sender.
        host: ShareHost,
        /// The request.
        request: Box<ShareRequest>,
    },
    /// Report that a fixed limit has taken effect.
    LimitReached(&'static Limit),
    /// Perform an operation on the node's registry.
    Registry {
        /// The ticket to return with the reply.
        ticket: Ticket,
        action: RegistryAction,
    },
    /// Call an entry point of a resource DLL.
    Resource { resource: ResourceId, call: ResourceCall },
    /// The node's interface on a network counts as failed although its link may be up, or works again.
    /// IP Address resources on a failed interface fail.
    InterfaceState {
        /// The interface's network.
        network: NetworkId,
        /// Whether the interface is in the state Failed.
        is_failed: bool,
    },
    /// Write an event log entry.
    Log(ClusterEvent),
    /// The answer to a [`ClusterInput::Control`].
    Answer {
        /// The request ID from the input.
        request: u32,
        /// Success, or the Windows error code.
        result: Result<(), ClusterError>,
    },
    /// The service halted itself. The host must terminate the resources left on the node
    /// immediately and remove their disks and addresses.
    Halted(HaltReason),
    /// The service has stopped gracefully.
    Stopped,
    /// An observation for metrics and invariants. It requires no action.
    Observe(ClusterObservation),
}

/// A SCSI command, or a file system operation on the disk's volume.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ScsiCommand {
    /// Reserve the disk, or renew its reservation.
    Reserve,
    /// Reserve the disk, unless another node has reset the bus since this node's last reset. In
    /// that case the result is [`ScsiResult::Disturbed`].
    ///
    /// A node can detect this because a disk notifies every node of a reset with a unit attention
    /// condition (SCSI-2 section 7.9).
    ReserveUndisturbed,
    /// Release the reservation.
    Release,
    /// Break every reservation on the bus.
    Reset,
    /// Break the reservation of this disk only (a bus device reset, SCSI-2 6.6.3).
    ResetDisk,
    /// Break the persistent reservation of this disk without a reset (PREEMPT, SCSI-3).
    Preempt,
    /// Check whether this node may use the disk, without reserving it (TEST UNIT READY).
    Test,
    /// Mount the volume. The fields control whether chkdsk runs first and whether its result can
    /// prevent the mount.
    Mount {
        /// Whether a dirty volume is mounted without a check.
        skip_chkdsk: bool,
        /// Whether the volume is mounted only if the check finds it clean.
        conditional_mount: bool,
    },
    /// Flush and dismount the volume.
    Dismount,
}

/// The result of a SCSI command.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ScsiResult {
    /// The command succeeded.
    Done,
    /// Another node holds the disk.
    Conflict,
    /// Another node has reset the bus in the meantime, and the command had no effect.
    Disturbed,
    /// No disk with the expected signature answers (event 1034).
    Missing,
    /// The disk or the bus has failed.
    Failed,
    /// The volume is damaged (event 1066).
    Corrupt,
}

/// The file name of the node's own copy of the cluster database, in `%SystemRoot%\Cluster`.
pub(crate) const CLUSDB: &str = "CLUSDB";

/// The location of a file.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum FileLocation {
    /// On the node's own system disk, below `%SystemRoot%\Cluster`.
    Own,
    /// On a disk of the shared bus that this node has mounted.
    Disk(DiskId),
}

/// An operation on a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FileOperation {
    /// Read the whole file.
    Read,
    /// Replace the contents atomically.
    Replace(Vec<u8>),
    /// Replace the contents atomically with the bytes of a snapshot of the database.
    ReplaceHive(Arc<HiveFile>),
    /// Overwrite the contents in place. A power cut can leave a mixture of old and new bytes.
    Overwrite(Vec<u8>),
    /// Append bytes. They are durable once the operation completes.
    Append(Vec<u8>),
    /// Delete the file if it exists.
    Delete,
    /// List the files whose paths begin with this path.
    List,
}

impl FileOperation {
    /// Returns the operation that writes `bytes` as the new contents: `Replace` if `atomic`,
    /// otherwise `Overwrite`.
    pub(super) fn put(bytes: Vec<u8>, atomic: bool) -> FileOperation {
        if atomic { FileOperation::Replace(bytes) } else { FileOperation::Overwrite(bytes) }
    }
}

/// The result of a file operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FileResult {
    /// The operation succeeded.
    Done,
    /// The file's contents, or `None` if it does not exist.
    Content(Option<Vec<u8>>),
    /// The matching file names, sorted.
    Names(Vec<String>),
    /// The disk is full (error 112).
    Full,
    /// The disk has failed or no longer belongs to this node.
    Failed,
}

/// An operation on the node's registry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RegistryAction {
    /// Save a subtree. The reply contains its bytes.
    Save(KeyPath),
    /// Replace a key with a saved subtree.
    Restore {
        /// The key to replace.
        key: KeyPath,
        /// The saved bytes.
        bytes: Vec<u8>,
        /// Whether a file with a wrong checksum is rejected. NT 4.0 loads whatever it can read.
        checked: bool,
    },
    /// Watch a subtree and report the next change once. Replaces any earlier watch with the same
    /// ticket.
    Watch(KeyPath),
    /// Cancel the watch with this ticket.
    Unwatch,
    /// Apply these changes to the cluster hive (`HKLM\Cluster`), for programs that read it there.
    ClusterHive(Arc<[DbChange]>),
    /// Replace the whole cluster hive with this snapshot.
    LoadClusterHive(Arc<HiveFile>),
}

/// A reply from the node's registry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RegistryReply {
    /// The saved subtree, or the reason it could not be saved.
    Saved(Result<Vec<u8>, RegistryError>),
    /// The result of a restore.
    Restored(Result<(), RegistryError>),
    /// The watched subtree has changed. The watch must be re-armed.
    Changed,
    /// Like `Changed`, but the watched key itself was deleted. Only failover clusters get this reply.
    Deleted,
}

/// The state of a resource (ClusAPI CLUSTER_RESOURCE_STATE).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum ResourceState {
    /// The resource is not running, either on request or because a dependency is unavailable.
    #[default]
    Offline,
    /// The resource is going online.
    OnlinePending,
    /// The resource is running.
    Online,
    /// The resource is going offline.
    OfflinePending,
    /// The resource has failed and is not being restarted automatically for now.
    Failed,
}

/// An entry point of a resource DLL.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ResourceCall {
    /// Start the resource. Answered by [`ResourceEvent::Online`] or [`ResourceEvent::Failed`].
    Online,
    /// Stop the resource gracefully. Answered by [`ResourceEvent::Offline`].
    Offline,
    /// Stop the resource immediately. There is no answer.
    Terminate,
}

/// An event reported for a resource.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ResourceEvent {
    /// The resource is online.
    Online,
    /// The resource is offline.
    Offline,
    /// The resource could not be brought online, or signalled a failure.
    Failed,
    /// The resource failed for a cause that has its own event log entry.
    FailedFor(FailureCause),
    /// The resource is still going online or offline.
    StillPending,
    /// The results that the resource's health polls will return from now on.
    ///
    /// This event is sent only when the results change, not for every poll. Each `Online` call
    /// resets the resource to healthy.
    Health {
        /// The result of the quick LooksAlive poll.
        looks_alive: bool,
        /// The result of the thorough IsAlive poll.
        is_alive: bool,
    },
    /// The resource monitor that hosted the resource has died.
    MonitorDied,
    /// A network name could not be registered in DNS. The name stays online.
    DnsRegistrationFailed,
    /// The resource's next health poll will never return.
    HealthCheckHangs,
}

/// A cause of resource failure that has its own event log entry.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum FailureCause {
    /// Event 1044: no NetBIOS interface could be created for an address (Q248605).
    NetbiosInterface,
    /// Event 1045: no TCP/IP interface could be created (Q240271).
    TcpIpInterface,
    /// Event 1048: the adapter's parameters do not match those of the network (Q228480).
    AdapterParameter,
    /// Event 1052: the name could not be registered or belongs to another host (Q217199).
    NameNotRegistered,
    /// Event 1058: the resource DLL could not be loaded (Q218922).
    DllNotLoaded,
    /// Event 1068: the share could not be created (Q250274).
    ShareNotMade,
}

/// A cluster API request from an administrator or a cluster-aware program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Control {
    /// Brings a resource online (OnlineClusterResource).
    OnlineResource(ResourceId),
    /// Takes a resource offline (OfflineClusterResource).
    OfflineResource(ResourceId),
    /// Makes a resource fail, as the "initiate failure" command does (FailClusterResource).
    FailResource(ResourceId),
    /// Brings a group online (OnlineClusterGroup).
    OnlineGroup(GroupId),
    /// Takes a group offline (OfflineClusterGroup).
    OfflineGroup(GroupId),
    /// Moves a group even if its availability group loses data (`FORCE_FAILOVER_ALLOW_DATA_LOSS`).
    ForceFailover {
        /// The group to move.
        group: GroupId,
        /// The destination node.
        to: NodeId,
    },
    /// Moves a group to another node (MoveClusterGroup).
    MoveGroup {
        /// The group to move.
        group: GroupId,
        /// The destination node, or `None` to let the cluster choose.
        to: Option<NodeId>,
    },
    /// Pauses a node, so that no groups move to it (PauseClusterNode).
    PauseNode(NodeId),
    /// Resumes a paused node (ResumeClusterNode).
    ResumeNode(NodeId),
    /// Pauses a node and moves its groups to other nodes (`Suspend-ClusterNode -Drain`).
    DrainNode(NodeId),
    /// Resumes a node and moves the drained groups back (`Resume-ClusterNode -Failback Immediate`).
    FailBackNode(NodeId),
    /// Removes a node from the cluster permanently (EvictClusterNode).
    EvictNode(NodeId),
    /// Changes a node weight, the witness or the modes of a replica.
    Configure(DbRequest),
    /// Adds a registry key to a resource's checkpoints. Corresponds to
    /// CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT and to the "Registry Replication" property page.
    AddCheckpoint {
        resource: ResourceId,
        /// The key, relative to HKLM.
        key: KeyPath,
    },
    /// Removes a registry key from a resource's checkpoints
    /// (CLUSCTL_RESOURCE_DELETE_REGISTRY_CHECKPOINT).
    DeleteCheckpoint {
        resource: ResourceId,
        /// The key, relative to HKLM.
        key: KeyPath,
    },
    /// CreateClusterResource, expressed as the database changes that create the resource.
    CreateResource(Arc<[DbChange]>),
    /// Deletes a resource (DeleteClusterResource).
    DeleteResource(ResourceId),
    /// Changes the cluster database, as ClusterRegSetValue and related functions do, or as setting
    /// a property does. Paths are relative to `HKLM\Cluster`.
    ChangeDatabase(Arc<[DbChange]>),
    /// SetClusterQuorumResource: sets the maximum size of the quorum log, in bytes.
    SetQuorumLogMax(u32),
    /// Recreates every checkpoint file from the registry of its resource's owner (ClusterRecovery).
    RecoverCheckpoints,
}

/// The reason that the service halted itself.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum HaltReason {
    /// The node's partition did not survive the regroup.
    LostRegroup,
    /// The nodes could not agree on a membership in time.
    RegroupTimedOut,
    /// The node was pruned because other nodes cannot communicate with it.
    Pruned,
    /// The node lost the arbitration for the quorum.
    LostArbitration,
    /// The node's reservation of the quorum disk was broken.
    LostQuorum,
    /// The node became the quorum owner, but could not bring the quorum disk online.
    QuorumOffline,
    /// The node and those that it can reach are no majority of the voters.
    LostMajority,
    /// The node owned the quorum of a majority node set, and could not write a majority of the shares.
    LostReplicas,
    /// A member told the node that it is no longer a member (error 5907).
    Poisoned,
    /// The node could not apply a global update.
    UpdateFailed,
    /// The node could neither join nor form a cluster (event 1009).
    CannotStart,
    /// The node could not read or write the quorum log, or the log is newer than its database (event 1073).
    Inconsistent,
    /// The node was evicted.
    Evicted,
    /// The node's partition needed the vote of the witness, and could not get it in time.
    WitnessUnavailable,
    /// The witness has a newer paxos tag, because another partition has won it.
    WitnessOutdated,
    /// A starting node has a database from a later epoch.
    NewerDatabase,
    /// Another partition is running the cluster in a later epoch, as after forced quorum.
    NewerCluster,
    /// The node could not write its copy of the database.
    DatabaseNotWritten,
    /// A write to the node's copy of the database has taken longer than `request_reply_timeout`.
    DatabaseStalled,
    /// All of the node's adapters are down, and it would need the disk witness to continue.
    NoNetwork,
}

impl HaltReason {
    /// Returns `true` if the reason lies in the node itself, so that another view would not help.
    pub(crate) fn is_local(self) -> bool {
        use HaltReason::{DatabaseNotWritten, DatabaseStalled, Evicted, NoNetwork};
        matches!(self, Evicted | DatabaseNotWritten | DatabaseStalled | NoNetwork)
    }
}

/// The reason that the failover manager counts a resource as failed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum FailureReason {
    /// The resource's DLL has reported the failure, or a health poll has found it.
    Reported,
    /// An administrator has initiated the failure (FailClusterResource).
    Requested,
    /// The resource has not reported for this long, its PendingTimeout, while it went online or offline.
    PendingTimeout(SimDuration),
    /// The resource monitor that hosted the resource has died.
    MonitorDied,
    /// The resource monitor was ended, because a health check in it hung.
    Deadlock,
    /// The disk could not be reserved or mounted, or its reservation was lost.
    Disk,
    /// The node monitors more resources than it can (Q277550).
    TooManyResources,
}

/// The reason that an owner hands a group to another node.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MoveReason {
    /// An administrator has requested the move.
    Requested,
    /// This resource has used up its restarts.
    ResourceFailed(ResourceId),
    /// A more preferred owner is available, and the group allows failback now.
    Failback,
    /// The owner is being drained.
    Drained,
    /// The node from which the group was drained has been resumed.
    DrainEnded,
    /// The owner's cluster service is stopping.
    NodeStopping,
    /// The node in the group's `starts_on` has joined.
    FirstOwner,
    /// The owner cannot run the group, and another node now can (KB 313882).
    CannotRunHere,
}

/// The reason that a failed resource is not restarted (SDK: RestartAction, RestartThreshold,
/// FailoverThreshold).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum GiveUpReason {
    /// The resource's RestartAction forbids restarts.
    NeverRestarted,
    /// The resource failed more often within its RestartPeriod than its RestartThreshold allows.
    Restarts {
        /// The number of restarts that the resource's RestartThreshold property allows.
        allowed: u32,
        /// The period over which restarts are counted, from the resource's RestartPeriod property.
        within: SimDuration,
    },
    /// The resource has used up its restarts, and its group has failed over more often than the
    /// FailoverThreshold property allows.
    Failovers {
        /// The number of failovers that the group's FailoverThreshold property allows.
        allowed: u32,
        /// The period over which failovers are counted, from the group's FailoverPeriod property.
        within: SimDuration,
    },
    /// The restart threshold is exceeded, and no other node can take the group, perhaps because of a replica.
    NoOtherNode(Option<RefusedReplica>),
    /// The node already monitors the maximum number of resources (error 5076).
    NoRoom,
}

/// The reason that a group's owner does not start or move the group.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Inaction {
    /// The node is not a possible owner of this resource, so it starts none of the group.
    NotPossibleOwner(ResourceId),
    /// The node's replica of this availability group may not become the primary, so the node starts none
    /// of the group.
    Replica(ResourceId, ReplicaRefusal),
    /// The persistent state of this resource, or of its group, is offline.
    SetOffline(ResourceId),
    /// This preferred owner is available, but the group does not allow failback.
    FailbackPrevented(NodeId),
    /// This preferred owner is available, but the failback window opens only after this time.
    FailbackWaits(NodeId, SimDuration),
}

/// The reason that a checkpoint's subtree is saved (Q174070).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SaveCause {
    /// The key was added to the resource's list.
    Added,
    /// The checkpointed registry key, or something under it, changed while the resource was online.
    Changed,
    /// The resource is going offline.
    Offline,
    /// An administrator is recreating all checkpoint files (ClusterRecovery).
    Recovered,
}

/// An event that the service reports for metrics and invariants.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ClusterObservation {
    /// The node has formed a cluster.
    Formed,
    /// The node has joined a cluster.
    Joined,
    /// A full quorum log was reset without the update that did not fit (Q225081).
    NotLogged {
        /// The sequence number of the update.
        sequence: u64,
    },
    /// The forming node has loaded a hive checkpoint and starts to replay later updates from the
    /// quorum log.
    ReplayBegan {
        /// The sequence number of the last update in the checkpoint.
        sequence: u64,
    },
    /// An update from the quorum log was replayed.
    Replayed {
        /// The update's sequence number.
        sequence: u64,
        /// The digest of the update's bytes.
        digest: u64,
    },
    /// The members as this node now sees them.
    Members(NodeSet),
    /// The given members have been silent for too long.
    Silent(NodeSet),
    /// The gateway of this network answers a peer but not this node, whose interface has therefore failed.
    GatewayUnanswered(NetworkId),
    /// After a regroup, this node is the locker (the node that orders global updates) and is about
    /// to bring the members up to date. Every member has reported the last update that it applied.
    Repairs {
        /// The highest sequence number that any member has applied.
        newest: u64,
        /// The sequence number of the last update applied by the member that is furthest behind.
        oldest: u64,
    },
    /// A regroup has begun.
    RegroupBegan,
    /// The node has counted the votes of a new view of a failover cluster, or those of the nodes with
    /// which it waits to form one.
    VotesCounted {
        /// The nodes in the view.
        nodes: NodeSet,
        /// The votes by which the view is judged.
        weights: Weights,
    },
    /// The votes of this node's cluster are now `weights`.
    VotesAssigned {
        /// The parties with a vote.
        weights: Weights,
        /// The reason, or `None` if the votes are left from earlier members.
        rule: Option<VoteRule>,
    },
    /// The node's database has these settings. Until a service reports this, it has the initial ones.
    QuorumConfigured(super::config::QuorumSettings),
    /// The node has reviewed the votes, as after a change of the members, and they stay `weights`.
    VotesKept {
        /// The parties with a vote.
        weights: Weights,
        /// The reason.
        rule: VoteRule,
    },
    /// The node's view has quorum.
    QuorumAchieved {
        /// The epoch that the view has begun.
        epoch: u64,
        /// The number of changes in the database, which is the sequence number of its paxos tag.
        changes: u64,
    },
    /// The global update that the node has just applied has advanced its paxos tag.
    TagAdvanced {
        /// The epoch of the update.
        epoch: u64,
        /// The new sequence number of the tag.
        changes: u64,
    },
    /// The node has given up an attempt to form a failover cluster, and keeps waiting.
    FormingFailed(HaltReason),
    /// The node has left a view that did not become a cluster, and looks for other nodes again.
    StartedOver,
    /// The given node may not join for the quarantine duration.
    Quarantined(NodeId),
    /// The node has begun to form a failover cluster under forced quorum.
    QuorumForced,
    /// The service was started with `preventquorum`, so it only joins.
    QuorumPrevented,
    /// The group stays on this drained node, because no other node can take it.
    NotDrained(GroupId),
    /// The next owner of a group was chosen at random.
    RandomOwner {
        /// The nodes that could have been chosen instead.
        others: NodeSet,
    },
    /// A global update was applied on this node.
    Applied {
        /// The update's sequence number.
        sequence: u64,
        /// The digest of the update's bytes.
        digest: u64,
        /// Whether the update changes only keys that belong to cluster-aware programs.
        is_routine: bool,
    },
    /// A database change that this node requested has been applied by every member.
    Committed {
        /// The update's sequence number.
        sequence: u64,
        /// The digest of the update's bytes.
        digest: u64,
        /// Whether the update changes only keys that belong to cluster-aware programs.
        is_routine: bool,
    },
    /// This node has become the owner of a group.
    GroupTaken(GroupId),
    /// This node no longer owns a group.
    GroupGiven(GroupId),
    /// This node is about to take a group that no member owns. Any other `GroupTaken` is a handover.
    GroupClaimed(GroupId),
    /// This node has begun to take a group offline, in order to hand it over.
    GroupLeaving {
        group: GroupId,
        /// The destination.
        to: NodeId,
        /// The reason for the move.
        why: MoveReason,
    },
    /// This node has refused an administrator's request to move a group that it owns.
    MoveRefused {
        group: GroupId,
        error: ClusterError,
        /// The replica that the move needed, if that is the reason.
        replica: Option<RefusedReplica>,
    },
    /// This node has accepted an administrator's request to take a resource or a whole group offline.
    TakenOffline {
        group: GroupId,
        /// The resource that goes offline, or `None` for all of the group.
        resource: Option<ResourceId>,
        /// The resource that the request names. Any other one depends on it.
        named: Option<ResourceId>,
    },
    /// A resource has failed on this node. Its change of state follows.
    ResourceFailed {
        resource: ResourceId,
        /// The reason that the resource counts as failed.
        why: FailureReason,
        /// Whether the resource was going online.
        was_starting: bool,
    },
    /// A resource changed its state on this node.
    Resource {
        resource: ResourceId,
        /// The new state.
        state: ResourceState,
    },
    /// The node has reloaded its groups, resources and checkpoints from the database. Any of them
    /// may have been added, removed or changed, unless the field names the only group whose
    /// properties, or whose resources' properties, have changed.
    Reloaded(Option<GroupId>),
    /// A resource has failed and will not be restarted for now.
    GaveUp {
        resource: ResourceId,
        /// The reason that the resource is not restarted.
        why: GiveUpReason,
    },
    /// This node owns a group and has decided not to start or move it.
    Declined {
        group: GroupId,
        /// The reason for the decision.
        why: Inaction,
    },
    /// A checkpoint file is being written. Until `CheckpointSaved`, the file may hold the old or
    /// the new contents.
    CheckpointSaving {
        resource: ResourceId,
        /// The checkpoint's number in the resource's list.
        number: u32,
        /// The reason for the save.
        cause: SaveCause,
        /// The digest of the bytes being written.
        digest: u64,
    },
    /// A checkpoint was not saved, because its key has been deleted since the resource came online.
    CheckpointSkipped {
        resource: ResourceId,
        /// The checkpoint's number in the resource's list.
        number: u32,
    },
    /// A checkpoint file was written.
    CheckpointSaved {
        resource: ResourceId,
        /// The checkpoint's number in the resource's list.
        number: u32,
        /// The digest of the saved bytes.
        digest: u64,
    },
    /// A checkpoint was restored into the registry.
    CheckpointRestored {
        resource: ResourceId,
        /// The checkpoint's number in the resource's list.
        number: u32,
        /// The digest of the restored bytes, or `None` if the restore failed (event 1024).
        digest: Option<u64>,
    },
    /// A checkpoint has no file, so the node keeps its own copy of the key.
    CheckpointMissing {
        resource: ResourceId,
        /// The checkpoint's number in the resource's list.
        number: u32,
    },
    /// The node started or stopped watching a checkpoint's key.
    CheckpointWatched {
        resource: ResourceId,
        /// The checkpoint's number in the resource's list.
        number: u32,
        /// Whether the key is now watched.
        watched: bool,
    },
    /// This node gained or lost a disk's reservation.
    DiskHeld {
        disk: DiskId,
        /// Whether this node now holds the disk.
        held: bool,
    },
    /// The node has begun to deliver a global update to the members.
    UpdateSent {
        /// The update's sequence number.
        sequence: u64,
    },
    /// This node has taken the newest of the replicas on these nodes as the files of the quorum.
    ReplicasRead(NodeSet),
    /// The share of the given node has stored all files of the quorum.
    ReplicaInstalled(NodeId),
    /// The service has begun to stop gracefully, so its groups move away or go offline.
    StopBegan,
    /// The time for a system shutdown has run out, and the remaining resources are terminated (Q252974).
    ShutdownTimedOut,
    /// An arbitration for the quorum has begun.
    ArbitrationBegan {
        /// Whether this node is the challenger rather than the defender.
        challenge: bool,
    },
    /// The arbitration has ended.
    ArbitrationEnded {
        /// Whether this node won.
        won: bool,
    },
}
