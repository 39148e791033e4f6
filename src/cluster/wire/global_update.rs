//! The messages by which members bring updates into one order (US6163855).

use super::layout::*;
use super::{ClusterError, NodeId, Update};

/// What sender, locker and members tell each other.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each kind says what its fields are")]
pub enum UpdateMessage {
    /// To the holder of the quorum: send this change of the database for me.
    Ask { origin: UpdateOrigin, update: Update },
    /// To who asked: how the update with this start and number in its origin has ended.
    Answer { start: u32, number: u32, result: Result<(), ClusterError> },
    /// To the locker: the sender wants the right to update. It numbers its requests.
    Request { number: u32 },
    /// From the locker: that request has the right, for this place in the order.
    Grant { number: u32, sequence: u64 },
    /// To every member: apply this.
    Apply(Numbered),
    /// The update at this place is applied.
    Applied { sequence: u64 },
    /// To the locker: that request gives the right back.
    Unlock { number: u32 },
    /// To the locker, after a regroup.
    Report(RepairReport),
    /// From the locker: all have what any survivor of the regroup with this epoch had.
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

/// Who first asked for an update, so that one that is asked for twice is applied once.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct UpdateOrigin {
    /// The node.
    pub node: NodeId,
    /// Of the service's starts on that node.
    pub start: u32,
    /// Of its updates since then.
    pub number: u32,
}
layout!(struct UpdateOrigin { node, start, number });

/// An update with its place in the order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Numbered {
    /// The place.
    pub sequence: u64,
    /// Who asked for it.
    pub origin: UpdateOrigin,
    /// The update.
    pub update: Update,
}
layout!(struct Numbered { sequence, origin, update as Enclosed });

/// What a survivor of a regroup has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RepairReport {
    /// The epoch of the regroup it is about.
    pub epoch: u64,
    /// The number of the last update it has applied.
    pub sequence: u64,
    /// The last applied one, and the one being sent.
    pub known: Vec<Numbered>,
}
layout!(struct RepairReport { epoch, sequence, known as Few });

/// Where the order stands, for a node that joins.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpdateOrder {
    /// Who grants the right to update.
    pub locker: Option<NodeId>,
    /// The number of the last update.
    pub sequence: u64,
    /// The newest update of each node.
    pub seen: Vec<UpdateOrigin>,
}
layout!(struct UpdateOrder { locker, sequence, seen });
