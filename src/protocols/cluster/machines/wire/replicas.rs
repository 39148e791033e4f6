//! The messages between the SQL Servers of an availability group. The format is winstorm's own.
//!
//! A server that has primaries opens one TCP connection to each partner, which all its groups share. It
//! sends a [`ReplicaBatch`] in a [`frame`](super::frame), and waits for the [`ReplicaReplies`] before it
//! sends the next.

use super::ids::{NodeId, ResourceId};
use super::layout::{ClusterReader, ClusterWireError, DecodeResult, Wire, layout};
use winstorm_base::{SimDuration, SimTime};

/// The usual TCP port of a database mirroring endpoint.
pub const ENDPOINT_PORT: u16 = 5022;

/// A position in the log of an availability group: the time for which its primaries had written when they
/// reached it. Multiplied by the write rate, it gives the size of the log.
pub type LogPosition = SimDuration;

/// The part of a log that one primary has written without interruption. SQL Server calls it a recovery fork.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Fork {
    /// The time at which the primary was promoted. Together with the node, it identifies the fork.
    pub created: SimTime,
    /// The node of the primary.
    pub node: NodeId,
    /// The end of the primary's log at that time.
    pub start: LogPosition,
}

/// The requests of the primaries on one node to the secondaries on another.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaBatch {
    /// The node of the primaries.
    pub from: NodeId,
    /// One request for each availability group.
    pub requests: Vec<(ResourceId, ReplicaRequest)>,
}

/// A request of a primary to a secondary.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReplicaRequest {
    /// Begins a session. The secondary discards whatever is not in a log with these forks.
    Open(Vec<Fork>),
    /// Stands for the log up to this position.
    Append(LogPosition),
}

/// The reply to each request of a [`ReplicaBatch`].
pub type ReplicaReplies = Vec<(ResourceId, ReplicaReply)>;

/// The reply of a secondary.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ReplicaReply {
    /// The secondary has the primary's log up to this position on its disk.
    Hardened(LogPosition),
    /// The secondary's databases cannot take the log yet.
    Recovering,
    /// The secondary's cluster service does not know the sender as the primary.
    Refused,
}

layout!(struct SimDuration { 0 });
layout!(struct Fork { created, node, start });
layout!(struct ReplicaBatch { from, requests });
layout!(enum ReplicaRequest {
    1 => Open(forks),
    2 => Append(end),
});
layout!(enum ReplicaReply {
    1 => Hardened(end),
    2 => Recovering,
    3 => Refused,
});
