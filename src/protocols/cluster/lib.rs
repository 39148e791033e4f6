//! The cluster service (MSCS): membership, quorum, global updates, failover and registry
//! checkpoints.
//!
//! [`ClusterNode`] is the service on one node, written as a sans-IO state machine. Its inputs are
//! datagrams, disk command completions and administrator calls. Its outputs are datagrams, SCSI
//! commands, file and registry operations, resource DLL calls and event log entries (`io`). It
//! consists of independent parts that communicate through notices (`context`):
//!
//! | part | purpose |
//! | --- | --- |
//! | `membership` | heartbeats, regroup and its stages, leave and poison messages; reliable messaging between nodes |
//! | `votes` | the rule that decides which partition is the cluster |
//! | `election` | the choice of the node that forms a majority node set |
//! | `witness` | the disk, file share or cloud witness of a failover cluster |
//! | `disks` | the cluster disk driver: reservation renewal and mounts |
//! | `quorum` | arbitration, the quorum log, hive checkpoints, and log replay by the forming node |
//! | `global_update` | a single update order for all members, with recovery when the sender or locker fails |
//! | `database` | the cluster database: a registry hive and its typed view |
//! | `failover` | resources and groups: states, polling, restarts, failover and failback |
//! | `checkpoint` | registry checkpoints of resources (Q174070) |
//! | `node` | start, join, form and stop; routing of notices |
//!
//! *Server clusters* (up to Server 2003) keep quorum with `election` and `quorum`. *Failover clusters*
//! (from Server 2008 R2) use `witness` and `machines::node::majority` instead, and share all other parts.
//!
//! Sources: Q174070, Q217147, KB 309186, MS-CMRP, the SDK pages on server clusters, FTCS-28 (1998)
//! on the design, US6163855 (global updates), US6449734 (duplicate sequence numbers in the log) and
//! US6279032 (arbitration). The wire format between nodes was never published, so [`crate::machines::wire`]
//! is winstorm's own.
//!
//! This crate is internal to winstorm and promises no stability.

// Some helpers of the state machines are used only by the plugin.
#![cfg_attr(not(feature = "simulator"), allow(dead_code, unused_imports))]

#[cfg(feature = "simulator")]
mod explain;
#[cfg(feature = "simulator")]
mod history;
#[cfg(feature = "simulator")]
pub mod host;
#[cfg(feature = "simulator")]
pub mod keys;
mod machines;
#[cfg(feature = "simulator")]
mod plugin;

pub use machines::availability::{AvailabilityGroup, ReplicaRecord, ReplicaState};
pub(crate) use machines::config::FAILOVER_PERIOD;
pub use machines::config::{
    ClusterConfig, DiskConfig, Failback, GroupConfig, HostRecord, NetworkConfig, NetworkRole,
    NodeConfig, QuorumKind, ResourceConfig, ResourceKind, RestartAction, Voting, WitnessKind,
};
pub use machines::database::{Database, RegistryCheckpoint};
pub use machines::events::ClusterEvent;
pub(crate) use machines::io::CLUSDB;
pub use machines::io::{
    ClusterInput, ClusterObservation, ClusterOutput, Control, FailureCause, FileLocation,
    FileOperation, FileResult, GiveUpReason, HaltReason, Inaction, Part, RegistryAction,
    RegistryReply, ResourceCall, ResourceEvent, ResourceState, SaveCause, ScsiCommand, ScsiResult,
    ShareHost, StartSwitches, StoredHive, Ticket,
};
pub use machines::node::{ClusterNode, PORT};
pub use machines::profile::ClusterProfile;
pub(crate) use machines::profile::{
    BadLogPolicy, ClusterInjectedBugs, ClusterVersion, IdOrder, PruningRule, SurvivalRule,
};
pub(crate) use machines::resource_type::ResourceType;
pub use machines::votes::VoteRule;
pub use machines::wire;
pub use machines::wire::{
    ClusterError, DbChange, DbData, DiskId, GroupId, NetworkId, NodeId, NodeSet, OwnerChange,
    ResourceId, Update,
};
#[cfg(feature = "simulator")]
pub use plugin::{plugin, repairs_plugin};
