//! Dynamic quorum: the votes that a failover cluster gives to its members and its witness.
//!
//! N is the number of members whose `NodeWeight` is 1. From Server 2012 R2 on:
//!
//! | N | witness | votes |
//! | --- | --- | --- |
//! | odd, 3 or more | any | the N nodes |
//! | even | online | the N nodes and the witness |
//! | even | none, or failed with N of 4 or more | N − 1 nodes |
//! | 1 or 2 | online or failed | two nodes and the witness |
//! | 1 | none | that node |
//!
//! In Server 2012 the witness always votes, and only the last two nodes are reduced to one vote.
//! Server 2008 R2 never adjusts the votes.

use super::Verdict;
use crate::machines::config::{ClusterConfig, Voting};
use crate::machines::profile::ClusterVersion;
use crate::machines::wire::{DynamicVotes, NodeId, NodeSet, Weights};

/// The reason why the votes are as they are.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum VoteRule {
    /// Without dynamic quorum, every node with a weight votes, and so does the witness.
    Fixed,
    /// Every member with a weight votes.
    Members,
    /// The witness has no vote, because the number of nodes is odd.
    WitnessSpare,
    /// A cluster with a witness keeps at least three votes.
    AtLeastThree,
    /// This node has no vote, because it is named by `LowerQuorumPriorityNodeId`.
    LowerPriority(NodeId),
    /// This node has no vote, because it is outside the `PreferredSite`.
    OutsidePreferredSite(NodeId),
    /// This node has no vote to make the total odd, and no setting has chosen it.
    OddVote(NodeId),
}

/// The nodes among which the votes are distributed.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Electorate {
    /// The nodes that have not been evicted, and whose `NodeWeight` is 1.
    pub weighted: NodeSet,
    /// Whether there is a witness that is not about to be replaced.
    pub has_witness: bool,
    pub members: NodeSet,
    /// The members that are stopping cleanly.
    pub leaving: NodeSet,
}

/// A distribution of the votes, with its reason.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Assignment {
    pub weights: Weights,
    pub rule: VoteRule,
}

impl Electorate {
    /// Returns the votes of a failover cluster whose nodes and witness all work.
    pub(crate) fn initial(config: &ClusterConfig) -> Assignment {
        let members: NodeSet = config.node_ids().collect();
        let weighted = members.without(config.unweighted_nodes());
        let has_witness = config.witness_kind().is_some();
        Electorate { weighted, has_witness, members, leaving: NodeSet::EMPTY }
            .assign(DynamicVotes::default(), config)
    }

    /// Returns the votes to which the members may change `votes`, or `None` if they must keep them.
    pub(crate) fn adjust(self, votes: DynamicVotes, config: &ClusterConfig) -> Option<Weights> {
        let weights = self.assign(votes, config).weights;
        // The witness may never have heard of this partition, so its vote cannot be counted on.
        (weights.decide(self.members) == Verdict::Continues).then_some(weights)
    }

    /// Returns the distribution that the rules ask for, in a cluster that now has `votes`.
    pub(crate) fn assign(self, votes: DynamicVotes, config: &ClusterConfig) -> Assignment {
        let voting = config.voting().expect("only a failover cluster assigns votes");
        let profile = &config.profile;
        let Electorate { weighted, has_witness, .. } = self;
        let has_dynamic_witness = profile.version >= ClusterVersion::W2012R2;
        let staying = weighted.intersection(self.members).without(self.leaving);
        let assignment =
            |nodes, witness, rule| Assignment { weights: Weights { nodes, witness }, rule };

        if !profile.dynamic_quorum {
            return assignment(weighted, has_witness, VoteRule::Fixed);
        }
        let drops_witness = votes.is_witness_failed && !profile.last_node_needs_witness;
        match staying.len() {
            0 => assignment(staying, false, VoteRule::Members),
            1 if has_witness && weighted.len() > 1 && !drops_witness => {
                let others = weighted.without(staying);
                let second = others.intersection(votes.current.nodes).lowest().or(others.lowest());
                assignment(staying.iter().chain(second).collect(), true, VoteRule::AtLeastThree)
            }
            1 => assignment(staying, false, VoteRule::Members),
            2 if has_witness && votes.is_witness_failed => {
                assignment(staying, true, VoteRule::AtLeastThree)
            }
            3.. if !has_dynamic_witness => assignment(staying, has_witness, VoteRule::Members),
            count if count % 2 == 1 && has_witness => {
                assignment(staying, false, VoteRule::WitnessSpare)
            }
            count if count % 2 == 1 => assignment(staying, false, VoteRule::Members),
            _ if has_witness && !votes.is_witness_failed => {
                assignment(staying, true, VoteRule::Members)
            }
            _ => break_tie(staying, voting, config),
        }
    }
}

/// Takes the vote from one of an even number of `nodes`.
fn break_tie(nodes: NodeSet, voting: Voting, config: &ClusterConfig) -> Assignment {
    let without = |loser, rule: fn(NodeId) -> VoteRule| Assignment {
        weights: Weights { nodes: nodes.except(loser), witness: false },
        rule: rule(loser),
    };
    let pick = |among| config.profile.odd_vote_loser.choose(among);

    let lower_priority = NodeId(config.profile.lower_quorum_priority_node_id);
    let outside = nodes.without(voting.preferred);
    if nodes.contains(lower_priority) {
        without(lower_priority, VoteRule::LowerPriority)
    } else if outside != nodes
        && let Some(loser) = pick(outside)
    {
        without(loser, VoteRule::OutsidePreferredSite)
    } else {
        without(pick(nodes).expect("a tie has at least two nodes"), VoteRule::OddVote)
    }
}
