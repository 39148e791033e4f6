//! The node weights and the witness of a failover cluster. The database has a value for either only once an
//! administrator has changed it. `NodeWeight` is Microsoft's name; the other values are winstorm's own.
//!
//! A witness is replaced only while it has no vote. Otherwise, a member that has the update and one that
//! lacks it could each win a witness.

use super::Database;
use super::layout::{resource_keys, set_value};
use super::read::{list, node, number};
use crate::machines::config::{
    ClusterConfig, QuorumSettings, ResourceConfig, ResourceKind, WITNESS, WitnessKind,
};
use crate::machines::wire::{DbChange, DbData, GroupId, NodeId, NodeSet, Wire, WitnessChoice};
use winstorm_registry::Value;

const NODE_WEIGHT: &str = "NodeWeight";
const CURRENT_WITNESS: &str = "CurrentWitness";
const REQUESTED_WITNESS: &str = "RequestedWitness";

impl Database {
    /// Returns the current settings.
    pub(crate) fn quorum_settings(&self, config: &ClusterConfig) -> QuorumSettings {
        let initial = config.quorum_settings();
        let mut unweighted = initial.unweighted;
        for (name, key) in self.subkeys("Nodes") {
            if let Some(weight) = number(key, NODE_WEIGHT)
                && let Some(node) = node(name)
            {
                match weight {
                    0 => unweighted.insert(node),
                    _ => unweighted.remove(node),
                }
            }
        }
        let witness = self.witness_choice(CURRENT_WITNESS).unwrap_or(initial.witness);
        QuorumSettings { unweighted, witness }
    }

    /// Returns the witness that is to replace the current one, once that has lost its vote.
    pub(crate) fn next_witness(&self, config: &ClusterConfig) -> Option<WitnessChoice> {
        let requested = self.witness_choice(REQUESTED_WITNESS)?;
        (requested != self.quorum_settings(config).witness).then_some(requested)
    }

    /// Returns the changes that request `witness`, and that also install it if that is safe now.
    pub(crate) fn set_witness(
        &self,
        witness: WitnessChoice,
        config: &ClusterConfig,
    ) -> Vec<DbChange> {
        let store = |name| set_value("Quorum", name, DbData::Bytes(witness.to_bytes()));
        let mut changes = vec![store(REQUESTED_WITNESS)];
        if self.quorum.votes.includes_witness() || witness == self.quorum_settings(config).witness {
            return changes;
        }
        changes.push(store(CURRENT_WITNESS));

        let id =
            config.witness_resource().expect("a cluster that may get a witness has an ID for it");
        let guid = self.resource_guid(id);
        if self.resource_key(id).is_some() {
            changes.extend(self.remove_resource(id));
        }
        let kind = match witness {
            WitnessChoice::None => return changes,
            WitnessChoice::Disk => unreachable!("no step names a disk witness"),
            WitnessChoice::FileShare(_) => WitnessKind::FileShare,
            WitnessChoice::Cloud(_) => WitnessKind::Cloud,
        };
        let resource =
            ResourceConfig::new(WITNESS, ResourceKind::Witness(kind), GroupId(0), Vec::new());
        changes.extend(resource_keys(config, self.instance(), id, &resource));
        let listed = self.group_key(GroupId(0)).into_iter().flat_map(|key| list(key, "Contains"));
        let mut contents = Vec::from_iter(listed.filter(|other| *other != guid).map(String::from));
        contents.push(guid);
        changes.push(self.set_group(GroupId(0), "Contains", DbData::Texts(contents)));
        changes
    }

    fn witness_choice(&self, name: &str) -> Option<WitnessChoice> {
        let Value::Binary(bytes) = self.key("Quorum")?.value(name)? else { return None };
        WitnessChoice::decode(bytes).ok()
    }
}

/// Returns the changes that set the `NodeWeight` of `nodes`.
pub(super) fn set_weights(nodes: NodeSet, may_vote: bool) -> Vec<DbChange> {
    let set = |node: NodeId| {
        set_value(&format!("Nodes\\{}", node.0), NODE_WEIGHT, DbData::Number(may_vote.into()))
    };
    nodes.iter().map(set).collect()
}
