//! Moving groups between nodes. A group is either handed over by its owner (move, failover,
//! failback or graceful stop) or claimed after its owner has left.

use super::group::{Activity, Group};
use super::owners::failback_wait;
use super::timers::Timer;
use super::{Failover, Purpose};
use crate::machines::config::Failback;
use crate::machines::context::{Context, Notice, Proposer};
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, Inaction, MoveReason};
use crate::machines::wire::{GroupId, NodeId, OwnerChange, Update};
use winstorm_base::SimDuration;

/// The delay between successive nodes' attempts to claim a group whose owner has left. The first
/// candidate claims at once, and each later one waits this much longer, in case the earlier ones
/// cannot act. The value is specific to this model.
const CLAIM_DELAY: SimDuration = SimDuration::from_secs(5);
/// The delay before a failed proposal is retried. Chosen for this model.
const PROPOSE_AGAIN: SimDuration = SimDuration::from_secs(1);

impl Failover {
    /// Proposes an update and returns its proposal number. `proposal` determines how the result is
    /// handled.
    pub(super) fn propose(
        &mut self,
        update: Update,
        proposal: Purpose,
        cx: &mut Context<'_>,
    ) -> u32 {
        let number = self.expect_answer(proposal);
        cx.notice(Notice::Propose { asker: Proposer::Failover(number), update });
        number
    }

    /// Remembers the purpose of a global update that this node is about to propose. Returns the
    /// number that will identify the update's result.
    pub(super) fn expect_answer(&mut self, proposal: Purpose) -> u32 {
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
        cx: &mut Context<'_>,
    ) {
        // The group may have been deleted while the update was in flight.
        let Some(group) = self.groups.get(&id) else { return };
        if group.generation != generation {
            return;
        }
        let was_mine = group.is_owned_by(cx.me);
        let now = cx.now.time;
        let group = self.group_mut(id);
        let previous = group.owner.replace(node);
        group.drained_from = previous.filter(|_| reason == OwnerChange::Drained);
        if node == cx.me
            && previous.is_some_and(|previous| previous != node)
            && cx.config.is_failover_cluster()
        {
            cx.log(ClusterEvent::GroupMoved { group: id });
        }
        group.generation = generation.wrapping_add(1);
        group.vacant = false;
        if reason == OwnerChange::FailedOver {
            group.failovers.push_back(now);
        }
        self.timers.clear(Timer::Claim(id));
        cx.notice(Notice::GroupMoved { group: id, to: node });
        if was_mine && node != cx.me {
            self.on_group_lost(id, cx);
        }
        if !was_mine && node == cx.me {
            self.on_group_taken(id, reason, cx);
        }
        self.unchecked.insert(id);
        self.check_vacancies(cx);
    }

    /// Cleans up after a group has passed to another node.
    fn on_group_lost(&mut self, id: GroupId, cx: &mut Context<'_>) {
        let group = self.group_mut(id);
        let given = matches!(group.activity, Activity::HandingOver { .. });
        group.activity = Activity::Steady;
        group.failback_due = false;
        group.given_up = false;
        group.declined = None;
        group.waits_until = None;
        group.reconciled = None;
        for resource in group.resources.clone() {
            self.force_stop(resource, cx);
        }
        self.timers.clear(Timer::Failback(id));
        self.timers.clear(Timer::Handover(id));
        if !given {
            cx.observe(ClusterObservation::GroupGiven(id));
        }
    }

    /// Takes over a group that has passed to this node.
    fn on_group_taken(&mut self, id: GroupId, reason: OwnerChange, cx: &mut Context<'_>) {
        if self.has_stopped() {
            // This node has already finished stopping. A remaining node claims the group once it
            // has left.
            self.group_mut(id).activity = Activity::Closing;
            return;
        }
        if reason == OwnerChange::Claimed {
            cx.observe(ClusterObservation::GroupClaimed(id));
        }
        cx.observe(ClusterObservation::GroupTaken(id));
        let group = self.group_mut(id);
        group.activity = Activity::Steady;
        group.given_up = false;
        group.await_first_owner(cx);
        // The previous owner may have died while waiting for the failback window.
        group.failback_due = reason == OwnerChange::Claimed
            && matches!(group.config.failback, Failback::Window { .. });
        self.dirty.insert(id);
    }

    /// Returns `true` if this node is handing the group over although nothing has failed.
    pub(crate) fn is_in_planned_move(&self, id: GroupId) -> bool {
        use MoveReason::{DrainEnded, Drained, Failback, NodeStopping, Requested};
        let Some(group) = self.groups.get(&id) else { return false };
        let Activity::Leaving { why, .. } = group.activity else { return false };
        matches!(why, Requested | Failback | Drained | DrainEnded | NodeStopping)
    }

    /// Starts to hand a group over to the node `to`.
    pub(super) fn leave(&mut self, id: GroupId, to: NodeId, why: MoveReason, cx: &mut Context<'_>) {
        cx.observe(ClusterObservation::GroupLeaving { group: id, to, why });
        let group = self.group_mut(id);
        group.activity = Activity::Leaving { to, why };
        group.failback_due = false;
        self.timers.clear(Timer::Failback(id));
        self.dirty.insert(id);
    }

    /// Advances the current activity of a group that this node owns.
    pub(super) fn advance_group(&mut self, id: GroupId, cx: &mut Context<'_>) {
        let group = &self.groups[&id];
        if self.is_at_rest(group, cx.me) {
            return;
        }
        let idle = self.is_idle(group);
        match group.activity {
            Activity::Steady if self.stop.is_some() => self.evacuate(id, cx),
            Activity::Steady if group.waits_until.is_some() => self.move_to_first_owner(id, cx),
            Activity::Steady if idle && !group.can_run_on(cx.me) => {
                // The group is here only because no node could host it (KB 313882). Check whether
                // one can now.
                if let Some(to) = self.next_owner(group, cx.me, cx.config) {
                    self.leave(id, to, MoveReason::CannotRunHere, cx);
                }
            }
            Activity::Steady if group.failback_due => self.fail_back(id, cx),
            Activity::Leaving { to, why } if !self.can_take(group, to) => {
                match self.next_owner(group, cx.me, cx.config) {
                    Some(other)
                        if self.stop.is_some() || owner_change(why) != OwnerChange::Moved =>
                    {
                        self.leave(id, other, why, cx);
                    }
                    _ => self.cancel_move(id),
                }
            }
            Activity::Leaving { to, why } if idle && !self.awaits_first_save(id) => {
                self.hand_over(id, to, owner_change(why), cx)
            }
            Activity::Steady
            | Activity::Leaving { .. }
            | Activity::HandingOver { .. }
            | Activity::Closing => {}
        }
    }

    /// Hands a waiting group to the node in its `starts_on`, or starts it here once the wait is over.
    fn move_to_first_owner(&mut self, id: GroupId, cx: &mut Context<'_>) {
        let group = &self.groups[&id];
        if let Some(to) = group.config.starts_on.filter(|&node| self.can_take(group, node)) {
            self.leave(id, to, MoveReason::FirstOwner, cx);
        } else if let Some(until) = group.waits_until.filter(|&until| cx.now.time < until) {
            return self.timers.set(Timer::Failback(id), until);
        }
        let group = self.group_mut(id);
        group.waits_until = None;
        group.reconciled = None;
        self.dirty.insert(id);
    }

    /// Returns `true` if `group` is not moving and has no reason to leave the node `me`.
    fn is_at_rest(&self, group: &Group, me: NodeId) -> bool {
        group.activity == Activity::Steady
            && !group.failback_due
            && group.waits_until.is_none()
            && self.stop.is_none()
            && group.can_run_on(me)
    }

    /// Returns `true` if a checkpoint is being added to a resource of the group. The quorum's own group
    /// cannot wait for that, because the save needs the disk to be online somewhere.
    fn awaits_first_save(&self, id: GroupId) -> bool {
        let is_addition =
            |purpose: &Purpose| matches!(purpose, Purpose::AddCheckpoint(group, _) if *group == id);
        !self.groups[&id].holds_quorum && self.proposals.values().any(is_addition)
    }

    /// Cancels the move of a group that has no destination left.
    fn cancel_move(&mut self, id: GroupId) {
        self.group_mut(id).activity = Activity::Steady;
        self.dirty.insert(id);
    }

    /// Proposes the global update that makes `to` the owner of a group whose resources are all
    /// offline. From this point on, this node is no longer reported as the group's owner.
    fn hand_over(&mut self, id: GroupId, to: NodeId, reason: OwnerChange, cx: &mut Context<'_>) {
        cx.observe(ClusterObservation::GroupGiven(id));
        let generation = self.groups[&id].generation;
        let update = Update::GroupOwner { group: id, node: to, generation, reason };
        let number = self.propose(update, Purpose::Handover(id), cx);
        self.group_mut(id).activity = Activity::HandingOver { number };
    }

    /// Handles the result of a handover proposal. If the update was applied, the group has already
    /// left; otherwise this node keeps it.
    pub(super) fn handover_answered(&mut self, id: GroupId, number: u32, cx: &mut Context<'_>) {
        let Some(group) = self.groups.get_mut(&id) else { return };
        if group.activity != (Activity::HandingOver { number }) {
            return;
        }
        group.activity = Activity::Steady;
        cx.observe(ClusterObservation::GroupTaken(id));
        if self.stop.is_some() {
            self.timers.set(Timer::Handover(id), cx.now.time + PROPOSE_AGAIN);
        }
        self.dirty.insert(id);
    }

    /// Finds owners for the groups that no current member owns.
    pub(super) fn settle_vacancies(&mut self, cx: &mut Context<'_>) {
        self.candidates_changed();
        self.check_vacancies(cx);
    }

    /// Records that the order in which nodes claim any group may have changed.
    pub(super) fn candidates_changed(&mut self) {
        self.unchecked.extend(self.groups.keys());
    }

    /// Finds owners for the vacant groups among those in `unchecked`. This node claims a group
    /// immediately if it is the group's first candidate. If it is a later candidate, it schedules a
    /// claim in case the earlier candidates do not act.
    pub(super) fn check_vacancies(&mut self, cx: &mut Context<'_>) {
        if !self.members.contains(cx.me) || self.awaits_quorum {
            return;
        }
        while let Some(id) = self.unchecked.pop_first() {
            match self.rank_to_act_on(id, cx) {
                Some(0) => self.claim_if_vacant(id, cx),
                Some(rank) => {
                    self.timers.set(Timer::Claim(id), cx.now.time + CLAIM_DELAY * rank as u64);
                }
                None => {}
            }
        }
        #[cfg(test)]
        assert!(self.groups.keys().all(|&id| self.rank_to_act_on(id, cx).is_none()));
    }

    /// Returns this node's position among the candidates for a vacant group, unless this node has
    /// already made or scheduled the claim that the position calls for.
    fn rank_to_act_on(&self, id: GroupId, cx: &Context<'_>) -> Option<usize> {
        let group = self.groups.get(&id).filter(|group| self.is_vacant(group))?;
        let candidates = self.claim_candidates(group, cx);
        let rank = candidates.iter().position(|&node| node == cx.me)?;
        let has_acted = match rank {
            0 => self.claims.contains(&id),
            _ => self.timers.is_set(Timer::Claim(id)),
        };
        (!has_acted).then_some(rank)
    }

    /// Returns `true` if no current member owns the group.
    pub(super) fn is_vacant(&self, group: &Group) -> bool {
        group.vacant || !group.owner.is_some_and(|owner| self.members.contains(owner))
    }

    /// Claims a group if it is still vacant and this node is a candidate for it.
    pub(super) fn claim_if_vacant(&mut self, id: GroupId, cx: &mut Context<'_>) {
        let Some(group) = self.groups.get(&id).filter(|group| self.is_vacant(group)) else {
            return;
        };
        let candidates = self.claim_candidates(group, cx);
        if !candidates.contains(&cx.me) || self.awaits_quorum || !self.claims.insert(id) {
            return;
        }
        self.observe_random_claim(group, &candidates, cx);
        let node = cx.me;
        let generation = group.generation;
        let reason = OwnerChange::Claimed;
        let update = Update::GroupOwner { group: id, node, generation, reason };
        self.propose(update, Purpose::Claim(id), cx);
    }

    /// Handles the result of this node's attempt to take ownership of a group. If the group still
    /// has no owner, schedules another attempt.
    pub(super) fn claim_answered(&mut self, id: GroupId, cx: &mut Context<'_>) {
        self.claims.remove(&id);
        self.unchecked.insert(id);
        let Some(group) = self.groups.get(&id) else { return };
        // Either the claim failed, or an earlier claim won and its node has since died.
        if self.is_vacant(group) {
            self.timers.set(Timer::Claim(id), cx.now.time + PROPOSE_AGAIN);
        }
    }

    /// Fails a group back to a more preferred node, if the policy and the time of day allow it and
    /// no resource is pending.
    fn fail_back(&mut self, id: GroupId, cx: &mut Context<'_>) {
        let group = &self.groups[&id];
        let target = self.failback_target(group, cx.me);
        let wait = failback_wait(group.config.failback, cx.now.wall);
        let (Some(to), Some(wait)) = (target, wait) else {
            if let Some(why) = target.map(Inaction::FailbackPrevented) {
                cx.observe(ClusterObservation::Declined { group: id, why });
            }
            self.timers.clear(Timer::Failback(id));
            self.group_mut(id).failback_due = false;
            return;
        };
        if !wait.is_zero() {
            if !self.timers.is_set(Timer::Failback(id)) {
                self.timers.set(Timer::Failback(id), cx.now.time + wait);
                let why = Inaction::FailbackWaits(to, wait);
                cx.observe(ClusterObservation::Declined { group: id, why });
            }
            return;
        }
        if !group.resources.iter().any(|id| self.resources[id].is_pending()) {
            self.leave(id, to, MoveReason::Failback, cx);
        }
    }
}

/// Returns what the other members are told about a move. They need to know only of failovers and drains.
fn owner_change(why: MoveReason) -> OwnerChange {
    match why {
        MoveReason::ResourceFailed(_) => OwnerChange::FailedOver,
        MoveReason::Drained => OwnerChange::Drained,
        _ => OwnerChange::Moved,
    }
}
