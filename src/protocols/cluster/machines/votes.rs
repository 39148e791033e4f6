//! The rule that decides which nodes may be the cluster, both when it forms and after a regroup.
//!
//! | witness | a partition continues if it | source |
//! | --- | --- | --- |
//! | none | has more than half of the voters | KB 947713, KB 258078 |
//! | disk | holds the disk | KB 309186 |
//! | disk, with [`SurvivalRule::PreviousMajority`] | holds the disk, and has most of the previous members | FTCS-28 (1998) |
//! | one vote | has more than half of the votes, if necessary by winning the witness | Microsoft, "Understanding cluster and pool quorum" |
//!
//! Where the database is kept is a separate matter; see
//! [`QuorumStore`](crate::machines::config::QuorumStore).

mod adjustment;

pub(crate) use adjustment::Electorate;
pub use adjustment::VoteRule;

use super::config::{ClusterConfig, Witness};
use super::profile::SurvivalRule;
use super::wire::{DynamicVotes, NodeSet, Weights};

/// The parties that have a say in which partition is the cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Votes {
    /// The nodes that have a vote. They come from the cluster database, so that only a global update
    /// changes them, unless quorum is forced.
    pub voters: NodeSet,
    pub witness: Witness,
    pub survival: SurvivalRule,
}

/// A set of nodes that can all communicate.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Partition {
    pub nodes: NodeSet,
    /// The members before the regroup, without those that announced that they were leaving. Empty
    /// for nodes that want to form a cluster.
    pub previous: NodeSet,
    /// Whether one of `nodes` owned the witness before the regroup.
    pub owns_witness: bool,
}

/// The fate of a [`Partition`], from best to worst.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Verdict {
    Continues,
    /// The partition continues only if it wins an arbitration for the witness.
    Arbitrates,
    Stops,
}

impl Partition {
    /// Creates a partition of nodes that are not members of a cluster yet.
    pub(crate) fn starting(nodes: NodeSet) -> Partition {
        Partition { nodes, previous: NodeSet::EMPTY, owns_witness: false }
    }
}

impl Votes {
    pub(crate) fn new(config: &ClusterConfig, voters: NodeSet) -> Votes {
        Votes { voters, witness: config.witness(), survival: config.profile.survival }
    }

    /// Decides whether `partition` may form or remain the cluster.
    pub(crate) fn decide(&self, partition: Partition) -> Verdict {
        let Partition { nodes, previous, owns_witness } = partition;
        let missing = self.majority().saturating_sub(nodes.intersection(self.voters).len());
        match (self.witness, missing) {
            (Witness::Disk(_), _) => {}
            (_, 0) => return Verdict::Continues,
            (Witness::Voter, 1) => return Verdict::Arbitrates,
            _ => return Verdict::Stops,
        }

        let has_no_rival = match self.survival {
            _ if nodes.is_superset(previous) => true,
            SurvivalRule::QuorumOwner => false,
            // Counting cannot decide between two nodes.
            SurvivalRule::PreviousMajority if previous.len() == 2 => false,
            SurvivalRule::PreviousMajority if outnumbers_the_rest(nodes, previous) => true,
            SurvivalRule::PreviousMajority => return Verdict::Stops,
        };
        // Even without a rival among the members, a starting node could take a free witness.
        if has_no_rival && owns_witness { Verdict::Continues } else { Verdict::Arbitrates }
    }

    /// Returns the number of votes, including that of the witness.
    pub(crate) fn total(&self) -> usize {
        self.voters.len() + usize::from(self.witness == Witness::Voter)
    }

    /// Returns the smallest number of votes that is a majority.
    pub(crate) fn majority(&self) -> usize {
        self.total() / 2 + 1
    }

    /// Returns `true` if `nodes` have more than half of the votes.
    pub(crate) fn is_majority(&self, nodes: NodeSet) -> bool {
        nodes.intersection(self.voters).len() >= self.majority()
    }
}

impl From<Weights> for Votes {
    fn from(weights: Weights) -> Votes {
        let witness = if weights.witness { Witness::Voter } else { Witness::None };
        Votes { voters: weights.nodes, witness, survival: SurvivalRule::default() }
    }
}

impl Weights {
    /// Decides whether `nodes` have quorum under these votes.
    pub(crate) fn decide(self, nodes: NodeSet) -> Verdict {
        Votes::from(self).decide(Partition::starting(nodes))
    }
}

impl DynamicVotes {
    /// Returns `true` if the witness has a vote, or is getting or losing one.
    pub(crate) fn includes_witness(self) -> bool {
        self.current.witness || self.target.witness
    }

    /// Returns the votes by which `nodes` are judged. During a change, these are the less favorable ones.
    pub(crate) fn binding(self, nodes: NodeSet) -> Weights {
        if self.target.decide(nodes) > self.current.decide(nodes) {
            self.target
        } else {
            self.current
        }
    }

    /// Decides whether `nodes` have quorum.
    pub(crate) fn decide(self, nodes: NodeSet) -> Verdict {
        self.binding(nodes).decide(nodes)
    }
}

/// Returns `true` if `nodes` have more of `all` than they lack. The lowest node breaks a tie.
fn outnumbers_the_rest(nodes: NodeSet, all: NodeSet) -> bool {
    let (own, rest) = (all.intersection(nodes), all.without(nodes));
    own.len() > rest.len() || own.len() == rest.len() && own.lowest() == all.lowest()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DiskId, NodeId};

    const FIVE: NodeSet = NodeSet::from_bits(0b11111);

    fn subsets(all: NodeSet) -> impl Iterator<Item = NodeSet> {
        (0..=FIVE.bits()).map(NodeSet::from_bits).filter(move |&set| all.is_superset(set))
    }

    /// Returns all pairs of disjoint sets that are not empty.
    fn splits() -> Vec<[NodeSet; 2]> {
        let mut splits = Vec::new();
        for first in subsets(FIVE).skip(1) {
            splits.extend(subsets(FIVE.without(first)).skip(1).map(|second| [first, second]));
        }
        assert_eq!(splits.len(), 3 * 3 * 3 * 3 * 3 - 2 * 32 + 1);
        splits
    }

    fn with_disk(survival: SurvivalRule) -> Votes {
        Votes { voters: FIVE, witness: Witness::Disk(DiskId(0)), survival }
    }

    // cluster rule: quorum/majority
    #[test]
    fn without_a_witness_two_partitions_never_continue_even_during_an_eviction() {
        let continues = |voters, nodes| {
            let votes = Votes { voters, ..Votes::default() };
            let forming = votes.decide(Partition::starting(nodes));
            let survivors = Partition { nodes, previous: FIVE, owns_witness: true };
            assert_eq!(forming, votes.decide(survivors));
            assert_ne!(forming, Verdict::Arbitrates);
            forming == Verdict::Continues
        };
        for voters in subsets(FIVE).skip(1) {
            assert!(continues(voters, voters));
            // Only one side knows of the eviction. Node 0 stands for no eviction.
            for evicted in (0..=5).map(NodeId) {
                for [first, second] in splits() {
                    let both =
                        continues(voters, first) && continues(voters.except(evicted), second);
                    assert!(!both, "{voters:?} without {evicted:?}: {first:?} and {second:?}");
                }
            }
        }
    }

    /// An arbitration has one winner, and a running owner defeats every challenger.
    #[test]
    fn with_a_disk_only_its_owner_continues_without_arbitration() {
        for survival in [SurvivalRule::QuorumOwner, SurvivalRule::PreviousMajority] {
            let votes = with_disk(survival);
            for previous in subsets(FIVE) {
                for [owner, other] in splits() {
                    let [owner_does, other_does] =
                        [(owner, true), (other, false)].map(|(nodes, owns_witness)| {
                            votes.decide(Partition { nodes, previous, owns_witness })
                        });
                    assert_ne!(other_does, Verdict::Continues);
                    // The owner must not take over from members that are still arbitrating.
                    if owner_does == Verdict::Continues && previous.is_superset(other) {
                        assert_eq!(
                            other_does,
                            Verdict::Stops,
                            "{owner:?}, {other:?} of {previous:?}"
                        );
                    }
                }
            }
        }
    }

    // cluster rule: member/survival
    #[test]
    fn the_original_design_counts_the_previous_members() {
        for (previous, nodes, verdict) in [
            (0b11111, 0b11100, Verdict::Continues),
            (0b11111, 0b00011, Verdict::Stops),
            (0b01111, 0b01001, Verdict::Continues),
            (0b01111, 0b00110, Verdict::Stops),
            (0b00111, 0b00001, Verdict::Stops),
            (0b00011, 0b00010, Verdict::Arbitrates),
        ] {
            let [previous, nodes] = [previous, nodes].map(NodeSet::from_bits);
            let partition = Partition { nodes, previous, owns_witness: true };
            assert_eq!(with_disk(SurvivalRule::PreviousMajority).decide(partition), verdict);
        }
    }
}
