//! Messages of the global update protocol, by which members agree on a total order of updates
//! (US6163855).

use super::layout::*;
use super::{ClusterError, NodeId, Update};

/// A global update message between the sender of an update, the locker and the other members.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each kind says what its fields are")]
pub enum UpdateMessage {
    /// Asks the quorum owner to send a database change on the requester's behalf.
    Ask { origin: UpdateOrigin, update: Update },
    /// Reports to the requester the result of the update whose origin has this `start` and
    /// `number`.
    Answer { start: u32, number: u32, result: Result<(), ClusterError> },
    /// Asks the locker for the update lock. The sender assigns the request number.
    Request { number: u32 },
    /// Sent by the locker: grants the lock to request `number`, with this position in the update
    /// order.
    Grant { number: u32, sequence: u64 },
    /// Instructs every member to apply an update.
    Apply(SequencedUpdate),
    /// Acknowledges that the update with this sequence number has been applied.
    Applied { sequence: u64 },
    /// Returns the lock held by request `number` to the locker.
    Unlock { number: u32 },
    /// Reports a survivor's state to the locker after a regroup.
    Report(RepairReport),
    /// Sent by the locker: every member now has all updates that any survivor of the regroup with
    /// this epoch had.
    Repaired { epoch: u64 },
}
layout!(enum UpdateMessage {
    1 => Ask { origin, update },
    2 => Answer { start, number, result },
    3 => Request { number },
    4 => Grant { number, sequence },
    5 => Apply(what),
    6 => Applied { sequence },
    7 => Unlock { number },
    8 => Report(report),
    9 => Repaired { epoch },
});

/// The identity of an update's original request, which ensures that a repeated request is applied
/// only once.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct UpdateOrigin {
    /// The node that requested the update.
    pub node: NodeId,
    /// The start count of the cluster service on that node.
    pub start: u32,
    /// The node's update counter since that start.
    pub number: u32,
}
layout!(struct UpdateOrigin { node, start, number });

/// An update with its position in the global order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SequencedUpdate {
    /// The update's position in the global order.
    pub sequence: u64,
    /// The request that produced the update.
    pub origin: UpdateOrigin,
    pub update: Update,
}
layout!(struct SequencedUpdate { sequence, origin, update as Enclosed });

/// The update state that a survivor of a regroup reports to the locker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RepairReport {
    /// The epoch of the regroup.
    pub epoch: u64,
    /// The sequence number of the last update that the survivor applied.
    pub sequence: u64,
    /// The last applied update and the update currently being sent.
    pub known: Vec<SequencedUpdate>,
}
layout!(struct RepairReport { epoch, sequence, known as ShortList });

/// The state of the global update protocol, as transferred to a joining node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpdateOrder {
    /// The node that grants the update lock, if any.
    pub locker: Option<NodeId>,
    /// The sequence number of the last update.
    pub sequence: u64,
    /// The origin of each node's most recent update.
    pub seen: Vec<UpdateOrigin>,
}
layout!(struct UpdateOrder { locker, sequence, seen });
