//! The state machines of the cluster service, which do not depend on the simulator.
//!
//! `ClusterNode` is the service on one node, written as a sans-IO state machine. Its inputs are
//! datagrams, disk command completions and administrator calls. Its outputs are datagrams, SCSI
//! commands, file and registry operations, resource DLL calls and event log entries (`io`). It
//! consists of independent parts that communicate through notices (`context`):
//!
//! | part | purpose |
//! | --- | --- |
//! | `membership` | heartbeats, regroup, leave and poison messages; reliable messaging between nodes |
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
//! (from Server 2008 R2) use `witness` and `node::majority` instead, and share all other parts.
//! `availability` is the code of an availability group resource. `config`, `profile` and `resource_type`
//! describe a cluster and its version of Windows, `wire` has the messages, and `events` the log entries.

pub(crate) mod availability;
pub(crate) mod checkpoint;
mod checkpoint_slots;
pub(crate) mod config;
mod context;
pub(crate) mod database;
mod disks;
mod election;
pub(crate) mod events;
mod failover;
mod global_update;
pub(crate) mod io;
pub(crate) mod membership;
pub(crate) mod node;
pub(crate) mod profile;
pub(crate) mod quorum;
pub(crate) mod resource_type;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod votes;
pub mod wire;
pub(crate) mod witness;
