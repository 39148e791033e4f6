//! The `Parameters` key of an availability group. `LeaseTimeout` and `HealthCheckTimeout` are Microsoft's
//! names; the other values are winstorm's own.

use super::Database;
use super::layout::{KeyWriter, nodes};
use super::read::{list, millis, node};
use crate::machines::availability::{AvailabilityGroup, ReplicaRecord};
use crate::machines::config::ClusterConfig;
use crate::machines::wire::{DbChange, DbData, NodeId, NodeSet, ResourceId};
use winstorm_registry::RegKey;

const FAILOVER_TARGET: &str = "FailoverTarget";

impl Database {
    /// Returns the changes that store the record of the availability group `id`.
    pub(crate) fn set_replica_record(
        &self,
        id: ResourceId,
        record: ReplicaRecord,
    ) -> [DbChange; 3] {
        [
            self.set_parameter(id, "PrimaryReplica", node_list(record.primary)),
            self.set_parameter(id, "SynchronizedReplicas", node_list(record.synchronized.iter())),
            self.set_parameter(id, FAILOVER_TARGET, node_list(record.failover_target)),
        ]
    }

    /// Records that no replica of any availability group is known to be synchronized, because quorum has been
    /// forced on `node`, whose database may have missed failovers.
    pub(crate) fn distrust_replica_records(&mut self, node: NodeId, config: &ClusterConfig) {
        for (id, resource) in self.resources(config) {
            if let Some(group) = resource.availability_group() {
                let primary = group.record.primary.or(Some(node));
                let changes =
                    self.set_replica_record(id, ReplicaRecord { primary, ..Default::default() });
                self.apply(&changes).expect("the resource has a key for its parameters");
            }
        }
    }
}

/// Returns the change that lets `target` take over the availability group whose resource has this GUID.
pub(crate) fn set_failover_target(guid: &str, target: NodeId) -> DbChange {
    super::set_value(
        &format!("Resources\\{guid}\\Parameters"),
        FAILOVER_TARGET,
        node_list([target]),
    )
}

/// Writes the settings of a new group, which has no record yet.
pub(super) fn write(key: &mut KeyWriter, group: &AvailabilityGroup) {
    key.millis("LeaseTimeout", group.lease_timeout);
    key.millis("HealthCheckTimeout", group.health_check_timeout);
    key.millis("SessionTimeout", group.session_timeout);
    key.millis("StartTime", group.starts_in);
    key.millis("SynchronizationTime", group.synchronizes_in);
    key.set("SynchronousReplicas", node_list(group.synchronous.iter()));
    key.set("AutomaticReplicas", node_list(group.automatic.iter()));
}

pub(super) fn read(key: &RegKey) -> Option<AvailabilityGroup> {
    let node_set = |name| list(key, name).filter_map(node).collect::<NodeSet>();
    Some(AvailabilityGroup {
        lease_timeout: millis(key, "LeaseTimeout")?,
        health_check_timeout: millis(key, "HealthCheckTimeout")?,
        session_timeout: millis(key, "SessionTimeout")?,
        starts_in: millis(key, "StartTime")?,
        synchronizes_in: millis(key, "SynchronizationTime")?,
        synchronous: node_set("SynchronousReplicas"),
        automatic: node_set("AutomaticReplicas"),
        record: ReplicaRecord {
            primary: node_set("PrimaryReplica").lowest(),
            synchronized: node_set("SynchronizedReplicas"),
            failover_target: node_set(FAILOVER_TARGET).lowest(),
        },
    })
}

fn node_list(ids: impl IntoIterator<Item = NodeId>) -> DbData {
    DbData::Texts(nodes(&Vec::from_iter(ids)))
}
