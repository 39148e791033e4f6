//! The cluster service (MSCS): membership, quorum, global updates, failover and registry
//! checkpoints.
//!
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `machines` | sans-IO state machines: [`ClusterNode`], the service on one node, and SQL Server |
//! | `host` | the service on a simulated node, with its disks, its registry and the code of its resources |
//! | `keys` | scenario keys, faults and steps, and the plan that is read from them |
//! | `history` | what happened in a run, and the metrics, conditions and invariants that judge it |
//! | `explain` | traces, state tables, diagrams, causes and remedies |
//! | `plugin` | the declaration of all these to the simulator |
//!
//! Only `machines` is compiled without the feature `simulator`.
//!
//! Sources: Q174070, Q217147, KB 309186, MS-CMRP, the SDK pages on server clusters, FTCS-28 (1998)
//! on the design, US6163855 (global updates), US6449734 (duplicate sequence numbers in the log) and
//! US6279032 (arbitration). The wire format between nodes was never published, so [`wire`]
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

pub use machines::availability::{
    AvailabilityGroup, Disconnection, ReplicaEvent, ReplicaRecord, ReplicaState, SessionStage,
};
pub use machines::config::{
    ClusterConfig, DiskConfig, Failback, GroupConfig, HostRecord, NetworkConfig, NetworkRole,
    NodeConfig, QuorumKind, QuorumSettings, ResourceConfig, ResourceKind, RestartAction, Voting,
    WitnessKind,
};
pub use machines::database::{Database, RegistryCheckpoint};
pub use machines::events::ClusterEvent;
pub use machines::io::{
    ClusterInput, ClusterObservation, ClusterOutput, Control, FailureCause, FileLocation,
    FileOperation, FileResult, GiveUpReason, HaltReason, Inaction, Part, RegistryAction,
    RegistryReply, ResourceCall, ResourceEvent, ResourceState, SaveCause, ScsiCommand, ScsiResult,
    ShareHost, StartSwitches, StoredHive, Ticket,
};
pub use machines::node::{ClusterNode, PORT};
pub use machines::profile::ClusterProfile;
pub use machines::votes::VoteRule;
pub use machines::wire;
pub use machines::wire::{
    ClusterError, DbChange, DbData, DiskId, GroupId, NetworkId, NodeId, NodeSet, OwnerChange,
    ResourceId, Update,
};
#[cfg(feature = "simulator")]
pub use plugin::{plugin, repairs_plugin};
