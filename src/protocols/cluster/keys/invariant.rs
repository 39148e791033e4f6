//! The names and meanings of the cluster invariants. A scenario uses the names in those of metrics, and
//! `history::invariants` checks the invariants in every run with a cluster.

use winstorm_scenario::Invariant;
use winstorm_scenario::metrics::Excuse;

/// The excuse for what a failover cluster loses after quorum was forced.
pub(crate) const FORCED_QUORUM: Excuse = Excuse::Defect("Q947713");

pub(crate) const ALL: &[Invariant] = &[
    ONE_OWNER,
    ONE_HOLDER,
    QUORUM_HELD,
    ONE_PARTITION_COMMITS,
    ONE_WRITER,
    UPDATE_ORDER,
    NOTHING_COMMITTED_LOST,
    NO_CONFIRMED_COMMIT_LOST,
    SAVED_IS_RESTORED,
    RESTORED_WAS_SAVED,
    NEWEST_IS_RESTORED,
    RESTORED_BEFORE_START,
    FAILED_RESTORE_CHANGES_NOTHING,
    NOTHING_LEFT_BEHIND,
    ONE_WATCHER,
    NOTHING_COMES_FROM_NOTHING,
    CHANGES_ARE_SAVED,
];

pub(crate) const ONE_OWNER: Invariant =
    Invariant { name: "one-owner", description: "a group's code never runs on two live nodes" };

pub(crate) const ONE_HOLDER: Invariant = Invariant {
    name: "one-holder",
    description: "the quorum disk is never held by two live nodes",
};

/// A move of the quorum disk and the detection of a failure take a limited time, which is allowed.
pub(crate) const QUORUM_HELD: Invariant = Invariant {
    name: "quorum-held",
    description: "no cluster keeps running without its quorum disk or a majority of its voters",
};

pub(crate) const ONE_PARTITION_COMMITS: Invariant = Invariant {
    name: "one-partition-commits",
    description: "two partitions of a failover cluster never both commit updates",
};

pub(crate) const ONE_WRITER: Invariant = Invariant {
    name: "one-writer",
    description: "a node never writes to a disk after another node has taken over and mounted it",
};

pub(crate) const UPDATE_ORDER: Invariant = Invariant {
    name: "update-order",
    description: "all nodes apply the same global updates in the same order, and skip none",
};

/// Covers the changes that were confirmed while at least one node was down. A node that later forms
/// the cluster must have all of them, and their sequence numbers must never be reused.
pub(crate) const NOTHING_COMMITTED_LOST: Invariant = Invariant {
    name: "nothing-committed-lost",
    description: "no confirmed change to the cluster database is lost",
};

pub(crate) const NO_CONFIRMED_COMMIT_LOST: Invariant = Invariant {
    name: "no-confirmed-commit-lost",
    description: "an availability group loses no confirmed commit, unless its failover is forced",
};

pub(crate) const SAVED_IS_RESTORED: Invariant = Invariant {
    name: "saved-is-restored",
    description: "after a resource went offline gracefully, its key is restored as it was left",
};

pub(crate) const RESTORED_WAS_SAVED: Invariant = Invariant {
    name: "restored-was-saved",
    description: "a restored key equals one saved version, never a mixture of versions",
};

/// The newest checkpoint is the last one that was written completely, or one whose write was still
/// in progress.
pub(crate) const NEWEST_IS_RESTORED: Invariant = Invariant {
    name: "newest-is-restored",
    description: "a key is restored from its newest checkpoint",
};

/// The code therefore never sees edits that were made on the node while the resource was offline.
pub(crate) const RESTORED_BEFORE_START: Invariant = Invariant {
    name: "restored-before-start",
    description: "a resource's code starts only after its checkpointed keys have been restored",
};

pub(crate) const FAILED_RESTORE_CHANGES_NOTHING: Invariant = Invariant {
    name: "failed-restore-changes-nothing",
    description: "a failed restore leaves the key unchanged",
};

pub(crate) const NOTHING_LEFT_BEHIND: Invariant = Invariant {
    name: "nothing-left-behind",
    description: "a deleted checkpoint leaves neither a database entry nor a file",
};

pub(crate) const ONE_WATCHER: Invariant =
    Invariant { name: "one-watcher", description: "at most one node watches a checkpointed key" };

pub(crate) const NOTHING_COMES_FROM_NOTHING: Invariant = Invariant {
    name: "nothing-comes-from-nothing",
    description: "if the checkpoint file of a key is lost, the node's own copy stays unchanged",
};

/// Deleting the key itself is an exception. Its old checkpoint remains and later restores the key.
pub(crate) const CHANGES_ARE_SAVED: Invariant = Invariant {
    name: "changes-are-saved",
    description: "every change to a watched key is saved once the save delay has passed",
};
