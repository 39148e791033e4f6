//! Messages between failover managers, and the group ownership table that a joining node receives.

use super::layout::*;
use super::{ClusterError, GroupId, NodeId, NodeSet};
use winstorm_base::SimTime;

/// A message to another node's failover manager.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum FailoverMessage {
    /// Forwards a request to the node that owns the group. `request` is the number that the sender
    /// gave the request, and `what` is the action to perform.
    Request { request: u32, what: OwnerRequest },
    /// Reports the result of the request numbered `request`.
    Answer { request: u32, result: Result<(), ClusterError> },
    /// The sender is stopping and accepts no more groups.
    Stopping,
}
layout!(enum FailoverMessage {
    1 => Request { request, what },
    2 => Answer { request, result },
    3 => Stopping,
});

/// An operation that only the owner of a group can perform.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnerRequest {
    /// The operation to perform.
    pub task: OwnerTask,
    /// The id of the resource or group.
    pub id: u16,
    /// The destination of a group move, or `None` to let the cluster choose.
    pub to: Option<NodeId>,
    /// The registry key of a checkpoint, in UTF-8; empty for other operations.
    pub key: Vec<u8>,
}
layout!(struct OwnerRequest { task, id, to, key as Rest });

/// A cluster API call that is forwarded to the group's owner.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "the variants mirror those of `Control`")]
pub enum OwnerTask {
    OnlineResource,
    OfflineResource,
    FailResource,
    OnlineGroup,
    OfflineGroup,
    MoveGroup,
    DeleteResource,
    AddCheckpoint,
    ForceFailover,
}
layout!(enum OwnerTask {
    1 => OnlineResource, 2 => OfflineResource, 3 => FailResource, 4 => OnlineGroup,
    5 => OfflineGroup, 6 => MoveGroup, 7 => DeleteResource, 8 => AddCheckpoint, 9 => ForceFailover,
});

/// The owner of each group, and the nodes that are eligible to own groups.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnerTable {
    /// The current cluster members.
    pub members: NodeSet,
    /// The paused nodes, which accept no groups.
    pub paused: NodeSet,
    /// The nodes that have announced that they are stopping.
    pub stopping: NodeSet,
    /// The ownership state of each group.
    pub groups: Vec<(GroupId, OwnerRow)>,
}
layout!(struct OwnerTable { members, paused, stopping, groups });

/// The ownership state of a group, which is identical on all members that have applied the same
/// updates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnerRow {
    /// The node that owns the group. `None` if the owner has left the cluster, or has failed and
    /// rejoined before any node claimed the group (see `vacant`).
    pub owner: Option<NodeId>,
    /// The number of times that the group has changed owner.
    pub generation: u32,
    /// Whether the group needs a new owner even though its former owner is a member again. This
    /// happens if the owner fails and rejoins before any node has claimed the group.
    pub vacant: bool,
    /// The times at which the group failed over because of a resource failure. Only times within
    /// the group's failover period are kept.
    pub failovers: Vec<SimTime>,
}
layout!(struct OwnerRow { owner, generation, vacant, failovers });
