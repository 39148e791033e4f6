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

impl AvailabilityGroup {
    /// Returns how long the primary serves after its lease was last renewed.
    pub(crate) fn lease(&self, profile: &ClusterProfile) -> SimDuration {
        if profile.lease_lasts_half { self.lease_timeout / 2 } else { self.lease_timeout }
    }

    /// Returns those of the `replicas` on which the cluster may bring the group online.
    pub(crate) fn eligible(&self, replicas: NodeSet) -> NodeSet {
        let Some(primary) = self.record.primary else { return replicas };
        let mut eligible = NodeSet::only(primary).intersection(self.record.synchronized);
        // Automatic failover needs that mode on both replicas.
        if self.automatic.contains(primary) {
            eligible = eligible.union(self.automatic.intersection(self.record.synchronized));
        }
        if let Some(target) = self.record.failover_target {
            eligible.insert(target);
        }
        eligible.intersection(replicas)
    }
}
