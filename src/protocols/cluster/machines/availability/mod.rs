//! A SQL Server availability group without databases: its settings, and which replica may be the primary.
//!
//! The replicas are the possible owners of the resource. The [`Primary`] keeps a [`ReplicaRecord`] in the
//! cluster database, by which the failover manager narrows those owners.

mod primary;

pub(crate) use primary::{Contact, Primary, PrimaryOutput};

use super::profile::ClusterProfile;
use super::wire::{NodeId, NodeSet};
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
    /// The time that a secondary takes to catch up after it has reconnected.
    pub synchronizes_in: SimDuration,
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
    /// The secondary is silent, or its node is no cluster member.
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

impl AvailabilityGroup {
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
        let ReplicaRecord { primary, synchronized, failover_target } = self.record;
        let primary = primary.filter(|_| failover_target != Some(candidate))?;
        if synchronized.is_empty() {
            return Some(ReplicaRefusal::QuorumForced);
        }
        let may_lose_data = !synchronized.contains(candidate);
        // Automatic failover needs that mode on both replicas.
        for node in [candidate, primary] {
            if candidate != primary && !self.automatic.contains(node) {
                let is_asynchronous = !self.synchronous.contains(node);
                return Some(ReplicaRefusal::Manual { node, is_asynchronous, may_lose_data });
            }
        }
        may_lose_data.then_some(ReplicaRefusal::NotSynchronized { primary })
    }
}
