//! The facts that steps, targets and conditions add to a plan, for the history and the explanations.

use super::plan::{ClusterPlanExt, ClusterRef};
use crate::machines::database::Database;
use crate::machines::wire::GroupId;
use winstorm_base::SortedSet;
use winstorm_registry::KeyPath;
use winstorm_scenario::Plan;

/// The question why no node has a group online.
pub(crate) struct OwnerlessGroup {
    pub cluster: ClusterRef,
    pub group: GroupId,
}

/// Records in the plan that some step adds this registry key as a checkpoint, so that other steps
/// and conditions may refer to the key.
pub(crate) struct AddedKey {
    pub cluster: ClusterRef,
    pub key: KeyPath,
}

/// A cluster and the documented Windows defects, such as Q289863, that the scenario expects to
/// violate its invariants.
pub(crate) struct ExpectedQuirks(pub ClusterRef, pub Vec<String>);

/// Returns the keys that a cluster checkpoints initially or after an `add_checkpoint` step, without
/// duplicates.
pub(crate) fn checkpointed_keys(plan: &Plan, cluster: ClusterRef) -> Vec<KeyPath> {
    let initial = Database::initial_checkpoints(&plan.cluster(cluster).config);
    let mut keys = Vec::from_iter(initial.into_iter().map(|checkpoint| checkpoint.key));
    for (_, added) in plan.facts::<AddedKey>() {
        if added.cluster == cluster {
            keys.push(added.key.clone());
        }
    }
    let mut seen = SortedSet::new();
    keys.retain(|key| seen.insert(key.clone()));
    keys
}
