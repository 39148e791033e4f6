//! The facts through which cluster conditions and steps address the cluster investigator.

use super::plan::ClusterRef;
use crate::{GroupId, NodeId, ResourceId, ResourceState};
use winstorm_base::SimDuration;
use winstorm_scenario::{Bounds, CountRange};

/// The question why a condition on a cluster has the unwanted result.
pub(super) struct ClusterCheck(pub ClusterRef, pub Subject);

/// The subject of a condition on a cluster.
pub(super) enum Subject {
    /// The groups are online, on the node if one is given.
    Online(Vec<GroupId>, Option<NodeId>),
    Owner(GroupId, NodeId),
    State(ResourceId, ResourceState),
    /// The number of online resources is within the range.
    Resources(GroupId, CountRange),
    /// The nodes are members, and the number of members is within the range.
    Members(Vec<NodeId>, CountRange),
    OneOwner,
    Checkpoint(ResourceId),
    LostChanges(Option<ResourceId>, CountRange),
    Downtime(GroupId, Bounds<SimDuration>),
}

/// Marks a step that moves a group.
pub(super) struct MovesGroup(pub ClusterRef, pub GroupId);

/// Marks a step that forces a resource to fail.
pub(super) struct FailsResource(pub ClusterRef, pub ResourceId);
