//! Moving groups between nodes. A group is either handed over by its owner (move, failover,
//! failback or graceful stop) or claimed after its owner has left.

use super::group::{Activity, Group};
use super::owners::failback_wait;
use super::resource::ResourcePhase;
use super::timers::Timer;
use super::{Failover, ProposalPurpose};
use crate::step::{ClusterContext, Notice, Proposer};
use crate::{ClusterObservation, Failback, GroupId, NodeId, OwnerChange, ResourceId, Update};
use winstorm_base::SimDuration;

/// The delay between successive nodes' attempts to claim a group whose owner has left. The first
/// candidate claims at once, and each later one waits this much longer, in case the earlier ones
/// cannot act. The value is specific to this model.
const CLAIM_DELAY: SimDuration = SimDuration::from_secs(5);
/// The delay before a failed proposal is retried. Chosen for this model.
const PROPOSE_AGAIN: SimDuration = SimDuration::from_secs(1);
/// The maximum number of past failover times that are stored per group. A failover threshold above
/// this number can never be reached. Real thresholds are ten or less.
const FAILOVERS_MAX: usize = 1000;

impl Failover {
    /// Proposes an update and returns its proposal number. `proposal` determines how the result is
    /// handled.
    pub(super) fn propose(
        &mut self,
        update: Update,
        proposal: ProposalPurpose,
        step: &mut ClusterContext<'_>,
    ) -> u32 {
        let number = self.expect_answer(proposal);
        step.notice(Notice::Propose { asker: Proposer::Failover(number), update });
        number
    }

    /// Remembers the purpose of a global update that this node is about to propose. Returns the
    /// number that will identify the update's result.
    pub(super) fn expect_answer(&mut self, proposal: ProposalPurpose) -> u32 {
        self.last_proposal = self.last_proposal.wrapping_add(1);
        self.proposals.insert(self.last_proposal, proposal);
        self.last_proposal
    }

    /// Makes `node` the owner of the group `id`.
    ///
    /// `generation` is the value of the group's change counter when the update was proposed. If the
    /// counter has moved on since then, the update is out of date and is ignored.
    pub(super) fn owner_changed(
        &mut self,
        id: GroupId,
        node: NodeId,
        generation: u32,
        reason: OwnerChange,
        step: &mut ClusterContext<'_>,
    ) {
        let Some(group) = self.groups.get(&id) else { return };
        if group.generation != generation {
            return;
        }
        let was_mine = self.is_mine(group, step.me);
        let now = step.now.time;
        let group = self.group_mut(id);
        group.owner = Some(node);
        group.generation = generation.wrapping_add(1);
        group.vacant = false;
        if reason == OwnerChange::FailedOver {
            group.failovers.push_back(now);
            if group.failovers.len() > FAILOVERS_MAX {
                group.failovers.pop_front();
            }
        }
        self.timers.clear(Timer::Claim(id));
        step.notice(Notice::GroupMoved { group: id, to: node });
        if was_mine && node != step.me {
            self.on_group_lost(id, step);
        }
        if !was_mine && node == step.me {
            self.on_group_taken(id, reason, step);
        }
        self.settle_vacancies(step);
    }

    /// Cleans up after a group has passed to another node.
    fn on_group_lost(&mut self, id: GroupId, step: &mut ClusterContext<'_>) {
        let group = self.group_mut(id);
        let given = matches!(group.activity, Activity::HandingOver { .. });
        group.activity = Activity::Steady;
        group.failback_due = false;
        group.given_up = false;
        for resource in group.resources.clone() {
            self.force_stop(resource, step);
        }
        self.timers.clear(Timer::Failback(id));
        self.timers.clear(Timer::Handover(id));
        if !given {
            step.observe(ClusterObservation::GroupGiven(id));
        }
    }

    /// Takes over a group that has passed to this node.
    fn on_group_taken(&mut self, id: GroupId, reason: OwnerChange, step: &mut ClusterContext<'_>) {
        if self.stop.as_ref().is_some_and(|stop| stop.done) {
            // This node has already finished stopping. A remaining node claims the group once it
            // has left.
            self.group_mut(id).activity = Activity::Closing;
            return;
        }
        step.observe(ClusterObservation::GroupTaken(id));
        let group = self.group_mut(id);
        group.activity = Activity::Steady;
        group.given_up = false;
        // The previous owner may have died while waiting for the failback window.
        group.failback_due = reason == OwnerChange::Claimed
            && matches!(group.config.failback, Failback::Window { .. });
        self.dirty.insert(id);
    }

    /// Starts to hand a group over to the node `to`.
    pub(super) fn leave(&mut self, id: GroupId, to: NodeId, reason: OwnerChange) {
        let group = self.group_mut(id);
        group.activity = Activity::Leaving { to, reason };
        group.failback_due = false;
        self.timers.clear(Timer::Failback(id));
        self.dirty.insert(id);
    }

    /// Advances the current activity of a group that this node owns.
    pub(super) fn advance_group(&mut self, id: GroupId, step: &mut ClusterContext<'_>) {
        let group = &self.groups[&id];
        let idle = self.is_idle(group);
        match group.activity {
            Activity::Steady if self.stop.is_some() => self.evacuate(id, step),
            Activity::Steady if idle && !self.can_host(group, step.me) => {
                // The group is here only because no node could host it (KB 313882). Check whether
                // one can now.
                if let Some(to) = self.next_owner(group, step.me, step.config) {
                    self.leave(id, to, OwnerChange::Moved);
                }
            }
            Activity::Steady if group.failback_due => self.fail_back(id, step),
            Activity::Leaving { to, reason } if !self.can_take(group, to) => {
                match self.next_owner(group, step.me, step.config) {
                    Some(other) if self.stop.is_some() || reason == OwnerChange::FailedOver => {
                        self.leave(id, other, reason);
                    }
                    _ => self.cancel_move(id),
                }
            }
            Activity::Leaving { to, reason } if idle => self.hand_over(id, to, reason, step),
            Activity::Steady
            | Activity::Leaving { .. }
            | Activity::HandingOver { .. }
            | Activity::Closing => {}
        }
    }

    /// Cancels the move of a group that has no destination left.
    fn cancel_move(&mut self, id: GroupId) {
        self.group_mut(id).activity = Activity::Steady;
        self.dirty.insert(id);
    }

    /// Returns `true` if none of the group's resources is running on this node.
    pub(super) fn is_idle(&self, group: &Group) -> bool {
        let idle =
            |id: &ResourceId| self.resources.get(id).is_none_or(|r| r.phase == ResourcePhase::Idle);
        group.resources.iter().all(|id| idle(id) || self.is_retained_quorum(*id))
    }

    /// Proposes the global update that makes `to` the owner of a group whose resources are all
    /// offline. From this point on, this node is no longer reported as the group's owner.
    fn hand_over(
        &mut self,
        id: GroupId,
        to: NodeId,
        reason: OwnerChange,
        step: &mut ClusterContext<'_>,
    ) {
        step.observe(ClusterObservation::GroupGiven(id));
        let generation = self.groups[&id].generation;
        let update = Update::GroupOwner { group: id, node: to, generation, reason };
        let number = self.propose(update, ProposalPurpose::Handover(id), step);
        self.group_mut(id).activity = Activity::HandingOver { number };
    }

    /// Handles the result of a handover proposal. If the update was applied, the group has already
    /// left; otherwise this node keeps it.
    pub(super) fn handover_answered(
        &mut self,
        id: GroupId,
        number: u32,
        step: &mut ClusterContext<'_>,
    ) {
        let Some(group) = self.groups.get_mut(&id) else { return };
        if group.activity != (Activity::HandingOver { number }) {
            return;
        }
        group.activity = Activity::Steady;
        step.observe(ClusterObservation::GroupTaken(id));
        if self.stop.is_some() {
            self.timers.set(Timer::Handover(id), step.now.time + PROPOSE_AGAIN);
        }
        self.dirty.insert(id);
    }

    /// Finds owners for the groups that no current member owns. This node claims a group
    /// immediately if it is the group's first candidate. If it is a later candidate, it schedules a
    /// claim in case the earlier candidates do not act.
    pub(super) fn settle_vacancies(&mut self, step: &mut ClusterContext<'_>) {
        if !self.members.contains(step.me) {
            return;
        }
        let vacant: Vec<GroupId> =
            self.groups.iter().filter(|(_, g)| self.is_vacant(g)).map(|(&id, _)| id).collect();
        for id in vacant {
            let heirs = self.claim_candidates(id, &self.groups[&id], step.config);
            match heirs.iter().position(|&node| node == step.me) {
                Some(0) => self.claim_if_vacant(id, step),
                Some(rank) if !self.timers.is_set(Timer::Claim(id)) => {
                    let retry_policy = CLAIM_DELAY.nanos().saturating_mul(rank as u64);
                    let at = step.now.time + SimDuration::from_nanos(retry_policy);
                    self.timers.set(Timer::Claim(id), at);
                }
                _ => {}
            }
        }
    }

    /// Returns `true` if no current member owns the group.
    pub(super) fn is_vacant(&self, group: &Group) -> bool {
        group.vacant || !group.owner.is_some_and(|owner| self.members.contains(owner))
    }

    /// Claims a group if it is still vacant and this node is a candidate for it.
    pub(super) fn claim_if_vacant(&mut self, id: GroupId, step: &mut ClusterContext<'_>) {
        let Some(group) = self.groups.get(&id).filter(|group| self.is_vacant(group)) else {
            return;
        };
        let is_heir = self.claim_candidates(id, group, step.config).contains(&step.me);
        let claimed =
            self.proposals.values().any(|&proposal| proposal == ProposalPurpose::Claim(id));
        if !is_heir || claimed {
            return;
        }
        let (node, generation) = (step.me, group.generation);
        let reason = OwnerChange::Claimed;
        let update = Update::GroupOwner { group: id, node, generation, reason };
        self.propose(update, ProposalPurpose::Claim(id), step);
    }

    /// Handles the result of this node's attempt to take ownership of a group. If the group still
    /// has no owner, schedules another attempt.
    pub(super) fn claim_answered(&mut self, id: GroupId, step: &mut ClusterContext<'_>) {
        let Some(group) = self.groups.get(&id) else { return };
        // Either the claim failed, or an earlier claim won and its node has since died.
        if self.is_vacant(group) {
            self.timers.set(Timer::Claim(id), step.now.time + PROPOSE_AGAIN);
        }
    }

    /// Fails a group back to a more preferred node, if the policy and the time of day allow it and
    /// no resource is pending.
    fn fail_back(&mut self, id: GroupId, step: &mut ClusterContext<'_>) {
        let group = &self.groups[&id];
        let target = self.failback_target(group, step.me);
        let wait = failback_wait(group.config.failback, step.now.wall);
        let (Some(to), Some(wait)) = (target, wait) else {
            self.timers.clear(Timer::Failback(id));
            self.group_mut(id).failback_due = false;
            return;
        };
        if !wait.is_zero() {
            if !self.timers.is_set(Timer::Failback(id)) {
                self.timers.set(Timer::Failback(id), step.now.time + wait);
            }
            return;
        }
        let mut resources = group.resources.iter().filter_map(|id| self.resources.get(id));
        if !resources.any(|resource| resource.is_pending()) {
            self.leave(id, to, OwnerChange::Moved);
        }
    }
}
