//! Reliable messages by which the membership takes a node in: bodies of messages of [`super::KIND_JOIN`].

use super::layout::*;
use super::{ClusterError, NodeId};

/// What members, sponsor and joiner tell each other.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum JoinMessage<'a> {
    /// Sponsor to joiner: the database and what the parts of the service remember.
    Snapshot {
        /// The sponsor's epoch.
        epoch: u64,
        /// The number of the last update in it.
        sequence: u64,
        /// The members and their incarnations.
        members: Vec<(NodeId, u64)>,
        /// A [`Snapshot`].
        bytes: &'a [u8],
    },
    /// Joiner to sponsor: it is loaded.
    Loaded {
        /// The number of the last update in it.
        sequence: u64,
    },
    /// Sponsor to members: this node is about to join.
    Announcement {
        /// The node.
        joiner: NodeId,
        /// Its incarnation.
        incarnation: u64,
    },
    /// Member to sponsor.
    Answer {
        /// The node.
        joiner: NodeId,
        /// Its incarnation.
        incarnation: u64,
        /// Welcome, or why not: 5041 if another join is in progress.
        result: Result<(), ClusterError>,
    },
    /// Sponsor to members: that join has ended without success.
    End {
        /// The node.
        joiner: NodeId,
        /// Its incarnation.
        incarnation: u64,
    },
    /// Something else.
    Unknown {
        /// Its code.
        code: u8,
        /// What follows.
        bytes: &'a [u8],
    },
}
layout!(enum JoinMessage<'a> {
    1 => Snapshot { epoch, sequence, members as Few, bytes as Rest },
    2 => Loaded { sequence },
    3 => Announcement { joiner, incarnation },
    4 => Answer { joiner, incarnation, result },
    5 => End { joiner, incarnation },
    else Unknown
});

/// What a node that joins gets from its sponsor: the database, and what the parts remember beside it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Snapshot {
    /// The saved database.
    pub hive: Vec<u8>,
    /// An [`UpdateOrder`](super::UpdateOrder).
    pub updates: Vec<u8>,
    /// An [`OwnerTable`](super::OwnerTable).
    pub failover: Vec<u8>,
    /// Who holds the quorum.
    pub quorum_owner: Option<NodeId>,
}
layout!(struct Snapshot { hive as Counted, updates as Counted, failover as Counted, quorum_owner });
