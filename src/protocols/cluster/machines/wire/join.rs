//! Reliable messages with which the membership layer admits a node, sent with kind
//! [`super::KIND_JOIN`], and the datagrams with which starting nodes elect the one that forms.

use super::layout::*;
use super::{ClusterError, NodeId, NodeSet};
use winstorm_base::SimTime;

/// A message between a joining node, its sponsor and the existing members.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum JoinMessage<'a> {
    /// Sponsor to joiner: the database and the state of the service's components.
    Snapshot {
        /// The epoch of the sponsor's current membership.
        epoch: u64,
        /// The sequence number of the last update in the snapshot.
        sequence: u64,
        /// The current members, each with its incarnation, a number that changes whenever the
        /// node's cluster service starts.
        members: Vec<(NodeId, u64)>,
        /// An encoded [`Snapshot`].
        bytes: &'a [u8],
    },
    /// Joiner to sponsor: the snapshot has been loaded.
    Loaded {
        /// The sequence number of the last update in the snapshot.
        sequence: u64,
    },
    /// Sponsor to members: a node is about to join.
    Announcement {
        joiner: NodeId,
        /// The joining node's incarnation, a number that changes whenever its cluster service
        /// starts.
        incarnation: u64,
    },
    /// Member to sponsor: the reply to an announcement.
    Answer {
        joiner: NodeId,
        /// The joining node's incarnation, a number that changes whenever its cluster service
        /// starts.
        incarnation: u64,
        /// `Ok` if the member accepts the joiner; error 5041 if another join is in progress.
        result: Result<(), ClusterError>,
    },
    /// Sponsor to members: the announced join has failed.
    End {
        joiner: NodeId,
        /// The joining node's incarnation, a number that changes whenever its cluster service
        /// starts.
        incarnation: u64,
    },
    /// A message with an unrecognised code.
    Unknown {
        code: u8,
        /// The undecoded bytes after the code.
        bytes: &'a [u8],
    },
}
layout!(enum JoinMessage<'a> {
    1 => Snapshot { epoch, sequence, members as ShortList, bytes as Rest },
    2 => Loaded { sequence },
    3 => Announcement { joiner, incarnation },
    4 => Answer { joiner, incarnation, result },
    5 => End { joiner, incarnation },
    else Unknown
});

/// The state that a joining node receives from its sponsor: the database and the in-memory state of
/// the service's components.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Snapshot {
    /// The serialised cluster database.
    pub hive: Vec<u8>,
    /// The state of the global update protocol, as an encoded [`UpdateOrder`](super::UpdateOrder).
    pub updates: Vec<u8>,
    /// The owner of each group, as an encoded [`OwnerTable`](super::OwnerTable).
    pub failover: Vec<u8>,
    /// The node that owns the quorum resource, if any. In a failover cluster, this is the leader of the
    /// epoch, and `None` while the cluster is still forming.
    pub quorum_owner: Option<NodeId>,
    /// The voters if quorum has been forced, or else no nodes.
    pub forced_voters: NodeSet,
    /// The nodes that are not members.
    pub absent_nodes: Vec<AbsentNode>,
    /// An encoded list of [`NodeExit`], or no bytes if there is none.
    pub exits: Vec<u8>,
}
layout!(struct Snapshot {
    hive as Counted, updates as Counted, failover as Counted, quorum_owner, forced_voters,
    absent_nodes as ShortList, exits as Rest
});

/// An unannounced exit from a failover cluster that still counts against its node.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NodeExit {
    /// The node that dropped out.
    pub node: NodeId,
    /// Whether the exit has put the node in quarantine.
    pub is_quarantined: bool,
    /// The time until the exit is forgotten or the quarantine ends, in nanoseconds.
    pub remaining_ns: u64,
}
layout!(struct NodeExit { node, is_quarantined, remaining_ns });

/// A node that is not a member.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct AbsentNode {
    /// The node's number.
    pub node: NodeId,
    /// The last epoch in which the node can have been a member. A later record of the node in the quorum
    /// log means that the members have missed changes.
    pub last_epoch: u64,
}
layout!(struct AbsentNode { node, last_epoch });

/// A message of the election among starting nodes. All times are on the candidate's clock.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Ballot {
    /// Asks for a vote at the time `sent`. The candidate's database lists these `voters`.
    Request { sent: SimTime, voters: NodeSet },
    /// Grants the request that was sent at the time `requested`.
    Vote { requested: SimTime },
    /// The candidate should join instead.
    ClusterExists,
    /// Returns the votes that were requested up to the time `sent`.
    Withdrawal { sent: SimTime },
}

layout!(enum Ballot {
    1 => Request { sent, voters },
    2 => Vote { requested },
    3 => ClusterExists,
    4 => Withdrawal { sent },
});
