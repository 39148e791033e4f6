//! What failover managers tell each other, and the table of owners for a node that joins.

use super::layout::*;
use super::{ClusterError, GroupId, NodeId, NodeSet};
use winstorm_base::SimTime;

/// A message to another node's failover manager.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each kind says what its fields are")]
pub enum FailoverMessage {
    /// To the owner of a group: carry out what was asked of the sender under this number.
    Request { request: u32, what: OwnerRequest },
    /// How the request with this number has ended.
    Answer { request: u32, result: Result<(), ClusterError> },
    /// The sender stops, and takes no groups any more.
    Stopping,
}
layout!(enum FailoverMessage {
    1 => Request { request, what },
    2 => Answer { request, result },
    3 => Stopping,
});

/// What only the owner of a group can do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnerRequest {
    /// What.
    pub task: OwnerTask,
    /// The number of the resource or the group.
    pub id: u16,
    /// Where a group is to move, if that is not left to the cluster.
    pub to: Option<NodeId>,
    /// The key of a checkpoint in UTF-8; else empty.
    pub key: Vec<u8>,
}
layout!(struct OwnerRequest { task, id, to, key as Rest });

/// A call of the cluster API that is passed on to an owner.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "they are those of the service's `Control`")]
pub enum OwnerTask {
    OnlineResource,
    OfflineResource,
    FailResource,
    OnlineGroup,
    OfflineGroup,
    MoveGroup,
    DeleteResource,
    AddCheckpoint,
}
layout!(enum OwnerTask {
    1 => OnlineResource, 2 => OfflineResource, 3 => FailResource, 4 => OnlineGroup,
    5 => OfflineGroup, 6 => MoveGroup, 7 => DeleteResource, 8 => AddCheckpoint,
});

/// Who owns which group, and who could.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnerTable {
    /// The members.
    pub members: NodeSet,
    /// Those that take no groups.
    pub paused: NodeSet,
    /// Those that have said that they stop.
    pub stopping: NodeSet,
    /// The groups.
    pub groups: Vec<(GroupId, OwnerRow)>,
}
layout!(struct OwnerTable { members, paused, stopping, groups });

/// What is the same of a group on every member after the same update.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnerRow {
    /// Who owns it, unless it is vacant or that node is gone.
    pub owner: Option<NodeId>,
    /// How often it has changed its owner.
    pub generation: u32,
    /// Its owner died and came back before anyone claimed the group.
    pub vacant: bool,
    /// When resources made it fail over, within its period.
    pub failovers: Vec<SimTime>,
}
layout!(struct OwnerRow { owner, generation, vacant, failovers });
