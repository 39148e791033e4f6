//! What a [`SqlServer`](super::SqlServer) exchanges with its cluster service, its host and its observers.

use super::{AvailabilityGroup, ReplicaRecord, ReplicaState};
use crate::machines::wire::{Fork, LogPosition, NodeId, NodeSet, ReplicaBatch, ResourceId};
use winstorm_base::{SimDuration, SimTime};

/// The facts about its node that a SQL Server asks for.
pub(crate) trait Environment {
    /// Returns the group as the node's cluster database has it, or `None` if the node is no member.
    fn group(&self, resource: ResourceId) -> Option<AvailabilityGroup>;
    /// Returns `true` if the cluster service runs and does not hang.
    fn is_cluster_awake(&self) -> bool;
    /// Returns `true` if some running client of the availability group `resource` can reach this node.
    fn has_writers(&self, resource: ResourceId) -> bool;
    /// Returns `true` if this node owns the group, and `node` is in no position to take it over.
    fn is_out_of_contention(&self, resource: ResourceId, node: NodeId) -> bool;
    /// Takes up to `bits` from the capacity of the route to `peer`, and returns how many it has got.
    fn reserve(&mut self, peer: NodeId, bits: u64, is_urgent: bool) -> u64;
}

/// A request of the cluster service to its SQL Server.
#[derive(Copy, Clone, Debug)]
pub(crate) enum ClusterCall {
    /// Make this node's replica the primary. `token` differs from that of every earlier promotion.
    Promote { resource: ResourceId, replicas: NodeSet, settings: AvailabilityGroup, token: SimTime },
    /// End the primary, if there is one.
    Demote(ResourceId),
    /// The result of [`ResourceReport::Store`].
    Stored { resource: ResourceId, is_committed: bool },
    /// The members have changed. There are none if this node has left.
    Members(NodeSet),
}

/// A report of a primary to its cluster service.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum ResourceReport {
    /// The replica now serves clients.
    Online,
    /// The primary has ended by itself.
    Failed(PrimaryFailure),
    /// Write the record to the cluster database, and answer with [`ClusterCall::Stored`].
    Store(ReplicaRecord),
    /// Commits no longer wait for this secondary, although the cluster database still lists it.
    Bypassed(NodeId),
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum PrimaryFailure {
    ServiceDown,
    LeaseExpired,
    HealthCheckTimedOut,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum SqlOutput {
    /// Open a connection to the endpoint of this node.
    Connect(NodeId),
    /// Reset that connection.
    Abort(NodeId),
    Send(NodeId, ReplicaBatch),
    /// Prepare a health report, and call [`SqlServer::expect_report`](super::SqlServer::expect_report).
    Diagnose,
    Report(ResourceId, ResourceReport),
    Observe(ResourceId, ReplicaEvent),
}

/// An event on the primary of an availability group.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum ReplicaEvent {
    /// The cluster has recorded the replica as the primary, whose log goes on with a new fork. `is_forced`
    /// tells whether an administrator has allowed the loss of data.
    Promoted { is_forced: bool },
    /// The primary that wrote `fork` has ended, after it had confirmed the writes up to `confirmed`. A real
    /// one does not wait for a tick, so it would have confirmed those up to `written`, and its synchronized
    /// secondaries would have them.
    Demoted { fork: Fork, confirmed: LogPosition, written: LogPosition },
    /// The secondary on `node` has a new state.
    State { node: NodeId, state: ReplicaState },
    /// The session with the secondary on `node` has reached another stage. `lag` is the length of the log
    /// that the secondary lacks, if it has ever told this primary.
    Session { node: NodeId, stage: SessionStage, lag: Option<SimDuration> },
    /// No commit has completed for the time `waited`, because of the replica on `node`. That is the primary
    /// itself if its SQL Server hangs.
    Stalled { node: NodeId, waited: SimDuration },
    /// Commits no longer wait for the secondary on `node`, although the cluster has yet to record that.
    Bypassed { node: NodeId },
    /// Commits complete again.
    Resumed,
}

/// The stage of the session between a primary and a secondary.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum SessionStage {
    /// A new primary has yet to send its log to the secondary.
    Connecting,
    /// The secondary gets no log.
    Disconnected(Disconnection),
    /// The secondary has just started or rejoined, and takes no log yet.
    Recovering,
    /// The secondary is behind, and gets the log as fast as the link allows.
    CatchingUp,
    /// The secondary gets the log as it is written.
    CaughtUp,
}

/// The reason that a primary has disconnected a secondary.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Disconnection {
    /// The secondary has been silent for `session_timeout`.
    TimedOut,
    /// The secondary's host has refused or reset the connection.
    Closed,
    /// The two nodes are not members of one cluster.
    NoMember,
}
