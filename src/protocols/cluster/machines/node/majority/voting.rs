//! When the votes of a failover cluster change. [`crate::machines::votes`] says what they change to.
//!
//! The member with the lowest ID adjusts the votes to the members, the owner of the witness reports its
//! state, and a node that stops cleanly gives up its own vote before it leaves.

use crate::machines::context::{Context, Proposer};
use crate::machines::io::ClusterObservation;
use crate::machines::membership::Standing;
use crate::machines::node::Service;
use crate::machines::votes::{Electorate, VoteRule};
use crate::machines::wire::{DbRequest, DynamicVotes, Update, VoteChange, WitnessChoice};
use winstorm_base::{SimDuration, SimTime, earliest};

/// The time from the start of a shutdown until the node gives up its vote, as seen in one log.
const VOTE_HANDOVER_DELAY: SimDuration = SimDuration::from_millis(2700);

/// The time from the handover of the vote until the node leaves, as seen in one log.
const LINGER: SimDuration = SimDuration::from_millis(500);

#[derive(Clone, Debug, Default)]
pub(super) struct VoteKeeper {
    /// Whether the witness resource has failed, if it has been tried on this node since it came here.
    pub is_witness_failed: Option<bool>,
    /// The time at which this node begins to adjust the votes.
    adjust_at: Option<SimTime>,
    /// The change that this node has proposed, until it has the result.
    proposed: Option<VoteChange>,
    /// The earliest time at which a stopping node gives up its vote.
    handover_from: SimTime,
    handover: Option<Handover>,
}

/// The progress of a stopping node whose groups have all left.
#[derive(Copy, Clone, PartialEq, Debug)]
enum Handover {
    Waiting { until: SimTime },
    Proposing,
    Lingering { until: SimTime },
}

impl VoteKeeper {
    pub(super) fn suspend(&mut self) {
        self.adjust_at = None;
    }

    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        match self.handover {
            Some(Handover::Waiting { until } | Handover::Lingering { until }) => {
                earliest(&[Some(until), self.adjust_at])
            }
            Some(Handover::Proposing) | None => self.adjust_at,
        }
    }
}

impl Service {
    /// Records that the whole system has begun to shut down.
    pub(in crate::machines::node) fn shutdown_began(&mut self, cx: &Context<'_>) {
        self.majority.voting.handover_from = cx.now.time + VOTE_HANDOVER_DELAY;
    }

    /// Continues a clean stop after the groups have left.
    pub(super) fn hand_over_vote(&mut self, cx: &Context<'_>) {
        let voting = &mut self.majority.voting;
        voting.handover = Some(Handover::Waiting { until: voting.handover_from.max(cx.now.time) });
    }

    /// Proposes or schedules the next change to the votes, if one is needed and falls to this node.
    pub(super) fn review_votes(&mut self, cx: &mut Context<'_>) {
        let voting = &self.majority.voting;
        if voting.proposed.is_some() || self.majority.standing != Standing::HasQuorum {
            return;
        }
        let votes = self.database.quorum.votes;
        let Electorate { members, leaving, .. } = self.electorate(cx);
        let is_responsible = members.without(leaving).lowest() == Some(cx.me);
        let next = self.next_votes(cx);

        if voting.is_witness_failed == Some(!votes.is_witness_failed) {
            self.propose_votes(
                DynamicVotes { is_witness_failed: !votes.is_witness_failed, ..votes },
                cx,
            );
        } else if voting.handover == Some(Handover::Proposing)
            || is_responsible && votes.current != votes.target
        {
            self.propose_votes(next, cx);
        } else if is_responsible && next != votes {
            self.majority
                .voting
                .adjust_at
                .get_or_insert(cx.now.time + cx.config.profile.vote_adjustment_delay);
        } else if let Some(rule) = self.vote_rule(cx) {
            cx.observe(ClusterObservation::VotesKept { weights: votes.current, rule });
        }
    }

    pub(super) fn voting_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        match self.majority.voting.handover {
            Some(Handover::Waiting { until }) if until <= now => {
                self.majority.voting.handover = Some(Handover::Proposing);
                self.review_votes(cx);
            }
            Some(Handover::Lingering { until }) if until <= now => {
                self.disks.halt(cx);
                return self.finish_leaving(cx);
            }
            _ => {}
        }
        let voting = &mut self.majority.voting;
        if voting.adjust_at.take_if(|at| *at <= now).is_some() && voting.proposed.is_none() {
            self.propose_votes(self.next_votes(cx), cx);
        }
    }

    /// Applies a global update of the votes.
    pub(in crate::machines::node) fn apply_votes(
        &mut self,
        change: VoteChange,
        cx: &mut Context<'_>,
    ) {
        let arbiter = self.arbiter();
        // The witness may have been removed since the change was proposed.
        let concerns_witness = change.to.includes_witness() || change.to.is_witness_failed;
        if concerns_witness
            && self.database.quorum_settings(cx.config).witness == WitnessChoice::None
        {
            return;
        }
        let record = &mut self.database.quorum;
        if change.epoch != record.tag.last_update_epoch
            || change.from != record.votes
            || change.to == change.from
        {
            return;
        }
        record.votes = change.to;
        match self.database.next_witness(cx.config) {
            // One write stores both changes, so that no crash can separate them.
            Some(witness) if !change.to.includes_witness() => {
                let changes = self.database.set_witness(witness, cx.config);
                self.apply(self.database.sequence, Update::Database(changes.into()), cx);
            }
            _ => self.store_change(arbiter, cx),
        }
        if change.to.current != change.from.current {
            self.observe_votes(cx);
        }
        self.review_quorum(cx);
    }

    /// Forgets the state of the witness that the database has just ceased to name.
    pub(in crate::machines::node) fn witness_replaced(&mut self, cx: &mut Context<'_>) {
        self.database.quorum.votes.is_witness_failed = false;
        self.majority.voting.is_witness_failed = None;
        if let Some(id) = cx.config.witness_resource() {
            self.failover.reset_resource(id, cx);
        }
    }

    /// Returns `true` if `request` takes away a vote without which the members have no majority.
    pub(in crate::machines::node) fn would_lose_quorum(
        &self,
        request: &DbRequest,
        cx: &Context<'_>,
    ) -> bool {
        let votes = self.database.quorum.votes;
        match *request {
            DbRequest::SetNodeWeight { nodes, may_vote: false } => {
                let mut after = self.electorate(cx);
                after.weighted = after.weighted.without(nodes);
                // Forced quorum needs no majority, so the lost nodes can give up their weights one by one.
                let is_needed = self.switches.force_quorum.is_none()
                    && !votes.target.nodes.intersection(nodes).is_empty()
                    && after.adjust(votes, cx.config).is_none();
                is_needed || after.weighted.intersection(after.members).is_empty()
            }
            DbRequest::SetWitness(_) if votes.includes_witness() => {
                let after = Electorate { has_witness: false, ..self.electorate(cx) };
                after.adjust(votes, cx.config).is_none()
            }
            _ => false,
        }
    }

    /// Reports the node weights and the witness, if they have changed.
    pub(in crate::machines::node) fn observe_settings(&mut self, cx: &mut Context<'_>) {
        let settings = self.database.quorum_settings(cx.config);
        if settings
            != self.majority.reported_settings.unwrap_or_else(|| cx.config.quorum_settings())
        {
            self.majority.reported_settings = Some(settings);
            cx.observe(ClusterObservation::QuorumConfigured(settings));
        }
    }

    /// Handles the end of this node's proposal.
    pub(in crate::machines::node) fn votes_proposed(&mut self, cx: &mut Context<'_>) {
        let votes = self.database.quorum.votes;
        let is_final = self.next_votes(cx) == votes;
        let voting = &mut self.majority.voting;
        // Only the end of its own update, even of one that changes nothing, tells a node that all members
        // have the same votes.
        let is_confirmed = voting.proposed.take().is_some_and(|change| change.to == votes);
        if voting.handover == Some(Handover::Proposing) && is_final && is_confirmed {
            voting.handover = Some(Handover::Lingering { until: cx.now.time + LINGER });
        }
        self.review_votes(cx);
    }

    pub(super) fn observe_votes(&self, cx: &mut Context<'_>) {
        let weights = self.database.quorum.votes.current;
        cx.observe(ClusterObservation::VotesAssigned { weights, rule: self.vote_rule(cx) });
    }

    /// Returns the rule that asks for the current votes, or `None` if they are left from earlier members.
    fn vote_rule(&self, cx: &Context<'_>) -> Option<VoteRule> {
        let votes = self.database.quorum.votes;
        let assignment = self.electorate(cx).assign(votes, cx.config);
        (assignment.weights == votes.current).then_some(assignment.rule)
    }

    pub(super) fn electorate(&self, cx: &Context<'_>) -> Electorate {
        let settings = self.database.quorum_settings(cx.config);
        Electorate {
            weighted: self.database.nodes().without(settings.unweighted),
            has_witness: settings.witness != WitnessChoice::None
                && self.database.next_witness(cx.config).is_none(),
            members: self.membership.members(),
            leaving: self.failover.stopping(),
        }
    }

    /// Returns the votes after the next of the two steps of a change.
    fn next_votes(&self, cx: &Context<'_>) -> DynamicVotes {
        let votes = self.database.quorum.votes;
        if votes.current != votes.target {
            return DynamicVotes { current: votes.target, ..votes };
        }
        let electorate = self.electorate(cx);
        // A forced cluster waits for a majority of its last voters, unless an administrator has removed some.
        let keeps_voters = electorate.weighted.is_superset(votes.current.nodes)
            && (electorate.has_witness || !votes.current.witness);
        if self.switches.force_quorum.is_some() && keeps_voters {
            return votes;
        }
        DynamicVotes {
            target: electorate.adjust(votes, cx.config).unwrap_or(votes.current),
            ..votes
        }
    }

    fn propose_votes(&mut self, to: DynamicVotes, cx: &mut Context<'_>) {
        let record = self.database.quorum;
        let change = VoteChange { epoch: record.tag.last_update_epoch, from: record.votes, to };
        self.majority.voting.proposed = Some(change);
        self.updates.propose(Proposer::Votes, Update::Votes(Box::new(change)), cx);
    }
}
