//! The records and messages with which a failover cluster (Server 2008 R2 and later) keeps quorum.

use super::NodeSet;
use super::layout::*;
use std::fmt;

/// The version of one copy of the cluster database, written `NextEpoch:LastUpdateEpoch:Sequence`.
///
/// Source: KB 947713.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct PaxosTag {
    /// The highest epoch that the holder has promised to a partition.
    pub next_epoch: u64,
    /// The epoch of the last partition that adopted this copy.
    pub last_update_epoch: u64,
    /// The number of changes to the database and to the votes.
    pub sequence: u64,
}

/// The parties that have a vote: `DynamicWeight` and `WitnessDynamicWeight`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Weights {
    /// The nodes with a vote.
    pub nodes: NodeSet,
    /// Whether the witness has a vote.
    pub witness: bool,
}

/// The votes as the database records them.
///
/// A change takes two updates: the first sets `target`, and the second `current`. In between, a partition
/// needs a majority of both, because it cannot know whether the others have seen either update.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct DynamicVotes {
    /// The votes after the last completed change.
    pub current: Weights,
    /// The votes after the change in progress, or else `current`.
    pub target: Weights,
    /// Whether the witness resource has failed and has not come online since.
    pub is_witness_failed: bool,
}

/// What a copy of the database says about quorum.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct QuorumRecord {
    /// The version of the copy.
    pub tag: PaxosTag,
    /// The votes in that version.
    pub votes: DynamicVotes,
}

/// A change to the votes. Members ignore it unless the epoch and the votes are still those for which
/// it was proposed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct VoteChange {
    /// The epoch of the proposer's partition.
    pub epoch: u64,
    /// The votes before the change.
    pub from: DynamicVotes,
    /// The votes after the change.
    pub to: DynamicVotes,
}

/// What a starting node tells the other nodes while it looks for a cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Seeker {
    /// The version of the node's database.
    pub tag: PaxosTag,
    /// The other starting nodes that the node hears, and would form a cluster with.
    pub hears: NodeSet,
    /// Whether the node could form a cluster with them.
    pub is_candidate: bool,
    /// Whether the node was started with forced quorum.
    pub is_forced: bool,
    /// Whether the node was started with `-ClearQuarantine`.
    pub clears_quarantine: bool,
    /// Whether the node has lost its copy of the database, and with it the record of its promises.
    pub lacks_database: bool,
}

/// What a member tells a node that is not a member.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ViewStatus {
    /// The version of the member's database.
    pub tag: PaxosTag,
    /// The members.
    pub members: NodeSet,
    /// Whether the receiver may join now.
    pub admits: bool,
    /// The time in nanoseconds for which the receiver remains in quarantine, or 0.
    pub quarantine_ns: u64,
}

/// A step by which the members of a view decide whether they have quorum, and begin a new epoch.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum EpochStep {
    /// Makes the receiver the leader, after this many `failures` to use the witness.
    Lead { failures: u32 },
    /// Asks for the promise to take part in no epoch before `epoch`.
    Prepare { epoch: u64 },
    /// The promise for `epoch` is on the sender's disk.
    Promised { epoch: u64 },
    /// The sender has already promised `epoch`.
    Refused { epoch: u64 },
    /// Asks the receiver to store its database under `epoch`.
    /// If the view `has_witness`, it has a majority, which ends forced quorum.
    Accept { epoch: u64, has_witness: bool },
    /// The database is on the sender's disk.
    Accepted,
    /// Tells the locker that the view has quorum.
    Established,
    /// The view has too few votes.
    TooFewVotes,
    /// The witness has a newer tag than the view.
    Outdated,
}

/// An [`EpochStep`] of the view that resulted from the regroup with the number `view`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "the type describes its fields")]
pub struct EpochMessage {
    pub view: u64,
    pub step: EpochStep,
}

/// The witness that a cluster uses. Servers are numbered from 0, beginning with that of the initial witness.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum WitnessChoice {
    /// Only the nodes vote.
    None,
    /// The disk witness with which the cluster was installed.
    Disk,
    /// A file share on the server with this number.
    FileShare(u16),
    /// A blob on the server with this number.
    Cloud(u16),
}

/// The contents of a witness.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WitnessRecord {
    /// The tag of the last partition that needed the witness, and the latest promise.
    pub tag: PaxosTag,
    /// The database with that tag. Empty unless the witness is a disk.
    pub hive: Vec<u8>,
}

/// A request to a witness.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum WitnessRequest {
    /// Tests whether the witness can be used.
    Check,
    /// Asks for the witness's vote for a partition with this tag, in an epoch after its `next_epoch`.
    Claim(PaxosTag),
    /// Replaces the contents, if the latest promise is for the record's epoch or has been lost.
    Store(WitnessRecord),
}

/// The response of a witness.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum WitnessResponse {
    /// The check has succeeded.
    Healthy,
    /// The witness has promised this epoch to the claimant.
    Granted(u64),
    /// The claim is refused, because the witness has this newer record.
    Outdated(WitnessRecord),
    /// The record is stored.
    Stored,
    /// The record is refused, because another partition has claimed the witness since.
    Superseded,
    /// The witness cannot be reached, read or written.
    Failed,
    /// The check has found that the witness works, but has lost its record.
    Empty,
}

impl PaxosTag {
    /// Returns `true` if a copy with this tag supersedes one with `other`. A promise alone does not make
    /// a copy newer: its partition may have failed before it had the latest changes confirmed.
    pub fn is_newer_than(self, other: PaxosTag) -> bool {
        self.recency() > other.recency()
    }

    /// Returns a key that orders copies of the database from oldest to newest.
    pub(crate) fn recency(self) -> impl Ord {
        (self.last_update_epoch, self.sequence)
    }
}

impl fmt::Display for PaxosTag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.next_epoch, self.last_update_epoch, self.sequence)
    }
}

layout!(struct PaxosTag { next_epoch, last_update_epoch, sequence });
layout!(struct Weights { nodes, witness });
layout!(struct DynamicVotes { current, target, is_witness_failed });
layout!(struct QuorumRecord { tag, votes });
layout!(struct VoteChange { epoch, from, to });
layout!(struct Seeker { tag, hears, is_candidate, is_forced, clears_quarantine, lacks_database });
layout!(struct ViewStatus { tag, members, admits, quarantine_ns });
layout!(struct EpochMessage { view, step });
layout!(struct WitnessRecord { tag, hive as Counted });

layout!(enum WitnessChoice { 0 => None, 1 => Disk, 2 => FileShare(server), 3 => Cloud(server), });

layout!(enum EpochStep {
    1 => Lead { failures },
    2 => Prepare { epoch },
    3 => Promised { epoch },
    4 => Refused { epoch },
    5 => Accept { epoch, has_witness },
    6 => Accepted,
    7 => Established,
    8 => TooFewVotes,
    9 => Outdated,
});

layout!(enum WitnessRequest {
    1 => Check,
    2 => Claim(tag),
    3 => Store(record),
});

layout!(enum WitnessResponse {
    1 => Healthy,
    2 => Granted(epoch),
    3 => Outdated(record),
    4 => Stored,
    5 => Superseded,
    6 => Failed,
    7 => Empty,
});
