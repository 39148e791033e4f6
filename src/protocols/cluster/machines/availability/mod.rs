//! A thin SQL Server, which has availability groups but no databases: a log is a position that grows with
//! time.
//!
//! [`SqlServer`] is a state machine beside the cluster service. This file has the settings of a group, and
//! the rule for which replica may be the primary.
//!
//! The replicas are the possible owners of the resource. The primary keeps a [`ReplicaRecord`] in the
//! cluster database, by which the failover manager narrows those owners.

mod io;
mod log;
mod primary;
mod server;

pub(crate) use io::{ClusterCall, Environment, PrimaryFailure, ResourceReport, SqlOutput};
pub use io::{Disconnection, ReplicaEvent, SessionStage};
pub(crate) use log::Log;
pub(crate) use primary::{Context, Primary, TICK};
pub(crate) use server::SqlServer;

use super::profile::ClusterProfile;
use super::wire::{NodeId, NodeSet, ResourceId};
use winstorm_base::SimDuration;

/// The private properties of an availability group resource.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct AvailabilityGroup {
    /// `LeaseTimeout`, which limits how long the primary serves without its cluster service.
    pub lease_timeout: SimDuration,
    /// `HealthCheckTimeout`: the time without a health report after which the resource fails.
    pub health_check_timeout: SimDuration,
    /// The silence after which the primary disconnects a secondary.
    pub session_timeout: SimDuration,
    /// The time that a replica takes to become the primary.
    pub starts_in: SimDuration,
    /// The time from the start or the rejoining of a secondary until its databases take the log.
    pub synchronizes_in: SimDuration,
    /// The growth of the log in bits per second, or 0 if it is too slow to fill any link.
    pub write_rate: u64,
    /// The replicas on which the group cannot come online.
    pub failing: NodeSet,
    /// The replicas with synchronous commit.
    pub synchronous: NodeSet,
    /// The synchronous replicas with automatic failover.
    pub automatic: NodeSet,
    /// The part that changes while the cluster runs.
    pub record: ReplicaRecord,
}

/// The state of the replicas that the cluster database records.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct ReplicaRecord {
    /// The latest primary, or `None` until the group first starts.
    pub primary: Option<NodeId>,
    /// The replicas that have every committed transaction, including the primary. Empty after forced quorum,
    /// until an administrator has forced a failover.
    pub synchronized: NodeSet,
    /// The destination of a manual or forced failover that is in progress.
    pub failover_target: Option<NodeId>,
    /// Whether that failover is forced.
    pub allows_data_loss: bool,
}

/// The state of a replica, as the primary sees it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ReplicaState {
    /// The replica serves the clients.
    Primary,
    /// The secondary can take over without losing data.
    Synchronized,
    /// The secondary is connected, but is catching up or has asynchronous commit.
    Synchronizing,
    /// The secondary is silent or stopped, or its node is no cluster member.
    Disconnected,
    /// The group has no primary.
    Resolving,
}

/// The reason that the cluster may not make a replica the primary by itself.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ReplicaRefusal {
    /// Quorum was forced, so no replica is known to be up to date.
    QuorumForced,
    /// The replica may lack transactions of this primary.
    NotSynchronized { primary: NodeId },
    /// The replica on `node`, which is the candidate or the primary, is not set to fail over automatically.
    Manual {
        node: NodeId,
        /// Whether that is because the replica has asynchronous commit.
        is_asynchronous: bool,
        /// Whether a manual failover to the candidate could lose data.
        may_lose_data: bool,
    },
}

/// A replica that was not allowed to become the primary.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RefusedReplica {
    /// The availability group.
    pub resource: ResourceId,
    /// The node of the replica.
    pub node: NodeId,
    /// The reason for the refusal.
    pub why: ReplicaRefusal,
}

impl ReplicaRecord {
    pub(crate) fn is_forced_onto(&self, node: NodeId) -> bool {
        self.allows_data_loss && self.failover_target == Some(node)
    }
}

impl AvailabilityGroup {
    /// Returns `true` if commits on one of these replicas wait for the other, which takes that mode on both.
    pub(crate) fn is_synchronous_pair(&self, one: NodeId, other: NodeId) -> bool {
        self.synchronous.contains(one) && self.synchronous.contains(other)
    }

    /// Returns the group with other modes for the replica on `node`, or `None` if they ask for automatic
    /// failover without synchronous commit. A mode that is `None` stays as it is, if it can.
    pub(crate) fn with_modes(
        mut self,
        node: NodeId,
        is_synchronous: Option<bool>,
        is_automatic: Option<bool>,
    ) -> Option<AvailabilityGroup> {
        for (replicas, is_member) in
            [(&mut self.synchronous, is_synchronous), (&mut self.automatic, is_automatic)]
        {
            match is_member {
                Some(true) => replicas.insert(node),
                Some(false) => replicas.remove(node),
                None => {}
            }
        }
        self.automatic = self.automatic.intersection(self.synchronous);
        (is_automatic != Some(true) || self.automatic.contains(node)).then_some(self)
    }

    /// Returns how long the primary serves after its lease was last renewed.
    pub(crate) fn lease(&self, profile: &ClusterProfile) -> SimDuration {
        if profile.lease_lasts_half { self.lease_timeout / 2 } else { self.lease_timeout }
    }

    /// Returns those of the `replicas` on which the cluster may bring the group online.
    pub(crate) fn eligible(&self, replicas: NodeSet) -> NodeSet {
        if self.record.primary.is_none() {
            return replicas;
        }
        // `replicas` may be all 64 nodes, which are too many to ask at every reload.
        let candidates = self.record.synchronized.iter().chain(self.record.failover_target);
        candidates.filter(|&node| replicas.contains(node) && self.refusal(node).is_none()).collect()
    }

    /// Returns the reason that the cluster may not bring the group online on the replica `candidate`.
    pub(crate) fn refusal(&self, candidate: NodeId) -> Option<ReplicaRefusal> {
        let ReplicaRecord { primary, synchronized, failover_target, .. } = self.record;
        let primary = primary.filter(|_| !self.record.is_forced_onto(candidate))?;
        if synchronized.is_empty() {
            return Some(ReplicaRefusal::QuorumForced);
        }
        let may_lose_data = !synchronized.contains(candidate);
        // Automatic failover needs that mode on both replicas.
        let is_automatic = candidate != primary && failover_target != Some(candidate);
        // Asynchronous commit is named first, because it rules out a manual failover too.
        for (replicas, is_asynchronous) in [(self.synchronous, true), (self.automatic, false)] {
            let lacking = [candidate, primary].into_iter().find(|&node| !replicas.contains(node));
            if is_automatic && let Some(node) = lacking {
                return Some(ReplicaRefusal::Manual { node, is_asynchronous, may_lose_data });
            }
        }
        may_lose_data.then_some(ReplicaRefusal::NotSynchronized { primary })
    }
}
