//! The questions that cluster conditions put to the investigator when they fail.

use crate::keys::plan::{ClusterPlan, ClusterRef};
use crate::machines::io::ResourceState;
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use winstorm_base::SimDuration;
use winstorm_scenario::{Bounds, CountRange};

/// The question why a condition on a cluster has the unwanted result.
pub(crate) struct ClusterCheck(pub ClusterRef, pub Subject);

/// The subject of a condition on a cluster.
pub(crate) enum Subject {
    /// The groups are online, on the node if one is given.
    Online(Vec<GroupId>, Option<NodeId>),
    Owner(GroupId, NodeId),
    State(ResourceId, ResourceState),
    /// The state of the replica of an availability group on the node.
    Replica(ResourceId, NodeId),
    /// The number of online resources is within the range.
    Resources(GroupId, CountRange),
    /// The nodes are members, and the number of members is within the range.
    Members(Vec<NodeId>, CountRange),
    OneOwner,
    /// The votes of a failover cluster.
    Votes,
    Checkpoint(ResourceId),
    LostChanges(Option<ResourceId>, CountRange),
    Downtime(GroupId, Bounds<SimDuration>),
}

impl Subject {
    /// Returns the groups, resources and registry keys of the subject, spelled as in traces.
    pub(super) fn objects(&self, plan: &ClusterPlan) -> Vec<String> {
        let group_name = |group: &GroupId| plan.config.groups[usize::from(group.0)].name.clone();
        match self {
            Subject::Online(groups, _) => groups.iter().map(group_name).collect(),
            Subject::Owner(group, _)
            | Subject::Resources(group, _)
            | Subject::Downtime(group, _) => {
                vec![group_name(group)]
            }
            Subject::State(id, _) | Subject::Replica(id, _) => {
                vec![plan.resource(*id).name.to_string()]
            }
            Subject::Checkpoint(id) | Subject::LostChanges(Some(id), _) => {
                plan.resource(*id).checkpoints.iter().map(ToString::to_string).collect()
            }
            Subject::Members(..)
            | Subject::OneOwner
            | Subject::Votes
            | Subject::LostChanges(None, _) => Vec::new(),
        }
    }
}
