//! Cluster configurations for the tests, and the names that all of them use.

pub(super) use super::harness::FailoverLab;
use crate::machines::tests::lab;
pub(crate) use crate::machines::tests::lab::{disk, millis, resource, secs};
pub(super) use crate::*;
pub(super) use winstorm_base::SimDuration;

/// Returns a running Windows 2000 cluster with the configuration of `config`.
pub(super) fn cluster(nodes: u8) -> FailoverLab {
    FailoverLab::new(config(nodes, ClusterProfile::w2k(2)))
}

/// Returns the request to move the group `G` to `node`.
pub(super) fn move_to(node: NodeId) -> Control {
    Control::MoveGroup { group: G, to: Some(node) }
}

/// Returns a cluster with two groups: the Cluster Group, with the quorum disk and one service, and
/// a group with a disk (2), a service that depends on it (3) and a service that depends on that
/// (4).
pub(super) fn config(nodes: u8, profile: ClusterProfile) -> ClusterConfig {
    ClusterConfig {
        groups: vec![GroupConfig::new("Cluster Group"), GroupConfig::new("Files")],
        resources: vec![
            disk(0, 0),
            resource("name", 0, &[]),
            disk(1, 1),
            resource("middle", 1, &[2]),
            resource("top", 1, &[3]),
        ],
        ..lab::cluster(nodes, 1, 4, profile)
    }
}

pub(super) const G: GroupId = GroupId(1);
pub(super) const DISK: ResourceId = ResourceId(2);
pub(crate) const MIDDLE: ResourceId = ResourceId(3);
pub(super) const TOP: ResourceId = ResourceId(4);
pub(super) const A: NodeId = NodeId(1);
pub(super) const B: NodeId = NodeId(2);
pub(super) const C: NodeId = NodeId(3);
