//! Messages of the global update protocol, by which members agree on a total order of updates
//! (US6163855).

use super::layout::*;
use super::{ClusterError, NodeId, Update};

/// A global update message between the sender of an update, the locker and the other members.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum UpdateMessage {
    /// Asks the quorum owner to distribute a database change to the members. `origin` identifies
    /// the request.
    Ask { origin: UpdateOrigin, update: Update },
    /// Reports the result of an update to the node that requested it. `start` and `number` identify
    /// the request, as in `UpdateOrigin`.
    Answer { start: u32, number: u32, result: Result<(), ClusterError> },
    /// Asks the locker for the update lock. The sender assigns the request number.
    Request { number: u32 },
    /// Sent by the locker, the node that manages the update lock, to grant the lock to request
    /// `number`. `sequence` is the position of that update in the global order.
    Grant { number: u32, sequence: u64 },
    /// Instructs every member to apply an update.
    Apply(SequencedUpdate),
    /// Acknowledges that the update with this sequence number has been applied.
    Applied { sequence: u64 },
    /// Returns the lock held by request `number` to the locker.
    Unlock { number: u32 },
    /// Reports the update state of a node that survived a regroup. The report is sent to the
    /// locker, the node that manages the update lock.
    Report(RepairReport),
    /// Announces that the repair after the regroup `epoch` is complete: every member now has every
    /// update that any surviving node had. Sent by the locker, the node that manages the update
    /// lock.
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
    /// A number that distinguishes the current start of the node's cluster service from earlier
    /// starts.
    pub start: u32,
    /// The number of the request. A node counts its requests from the start of its cluster service.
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
    /// The updates that the reporting node can pass on to other members: the last one it applied,
    /// and the one it is currently sending.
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
    /// For each node, the identity of the most recent update that the node proposed.
    pub seen: Vec<UpdateOrigin>,
}
layout!(struct UpdateOrder { locker, sequence, seen });
