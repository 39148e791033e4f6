//! The `Parameters` key of an availability group. `LeaseTimeout` and `HealthCheckTimeout` are Microsoft's
//! names; the other values are winstorm's own.

use super::Database;
use super::layout::{KeyWriter, nodes};
use super::read::{list, millis, node, number};
use crate::machines::availability::{AvailabilityGroup, ReplicaRecord};
use crate::machines::config::ClusterConfig;
use crate::machines::wire::{DbChange, DbData, NodeId, NodeSet, ResourceId};
use winstorm_registry::RegKey;

const FAILOVER_TARGET: &str = "FailoverTarget";
const ALLOW_DATA_LOSS: &str = "AllowDataLoss";

impl Database {
    /// Returns the changes that store the record of the availability group `id`.
    pub(crate) fn set_replica_record(
        &self,
        id: ResourceId,
        record: ReplicaRecord,
    ) -> [DbChange; 4] {
        [
            self.set_parameter(id, "PrimaryReplica", node_list(record.primary)),
            self.set_parameter(id, "SynchronizedReplicas", node_list(record.synchronized.iter())),
            self.set_parameter(id, FAILOVER_TARGET, node_list(record.failover_target)),
            self.set_parameter(id, ALLOW_DATA_LOSS, DbData::Number(record.allows_data_loss.into())),
        ]
    }

    /// Returns the changes that store the modes of the replicas of the availability group `id`.
    pub(super) fn set_modes(&self, id: ResourceId, group: &AvailabilityGroup) -> Vec<DbChange> {
        vec![
            self.set_parameter(id, "SynchronousReplicas", node_list(group.synchronous.iter())),
            self.set_parameter(id, "AutomaticReplicas", node_list(group.automatic.iter())),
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

/// Returns the changes that let `target` take over the availability group whose resource has this GUID.
pub(crate) fn set_failover_target(
    guid: &str,
    target: NodeId,
    allows_data_loss: bool,
) -> [DbChange; 2] {
    let key = format!("Resources\\{guid}\\Parameters");
    [
        super::set_value(&key, FAILOVER_TARGET, node_list([target])),
        super::set_value(&key, ALLOW_DATA_LOSS, DbData::Number(allows_data_loss.into())),
    ]
}

/// Writes the settings of a new group, which has no record yet.
pub(super) fn write(key: &mut KeyWriter, group: &AvailabilityGroup) {
    key.millis("LeaseTimeout", group.lease_timeout);
    key.millis("HealthCheckTimeout", group.health_check_timeout);
    key.millis("SessionTimeout", group.session_timeout);
    key.millis("StartTime", group.starts_in);
    key.millis("SynchronizationTime", group.synchronizes_in);
    // A number has only 32 bits.
    key.set("WriteRate", DbData::Texts(vec![group.write_rate.to_string()]));
    key.set("FailingReplicas", node_list(group.failing.iter()));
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
        write_rate: list(key, "WriteRate").next()?.parse().ok()?,
        failing: node_set("FailingReplicas"),
        synchronous: node_set("SynchronousReplicas"),
        automatic: node_set("AutomaticReplicas"),
        record: ReplicaRecord {
            primary: node_set("PrimaryReplica").lowest(),
            synchronized: node_set("SynchronizedReplicas"),
            failover_target: node_set(FAILOVER_TARGET).lowest(),
            allows_data_loss: number(key, ALLOW_DATA_LOSS) == Some(1),
        },
    })
}

fn node_list(ids: impl IntoIterator<Item = NodeId>) -> DbData {
    DbData::Texts(nodes(&Vec::from_iter(ids)))
}
