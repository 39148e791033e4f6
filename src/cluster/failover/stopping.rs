//! Stopping the service: gracefully, after the shutdown time limit, or immediately.

use super::group::{Activity, Group};
use super::resource::ResourcePhase;
use super::timers::Timer;
use super::{Failover, ProposalPurpose, Requester, Stop};
use crate::step::{ClusterContext, Notice};
use crate::wire::{FailoverMessage, RpcKind, errors};
use crate::{
    ClusterObservation, ClusterOutput, GroupId, NodeId, NodeSet, OwnerChange, ResourceCall,
    ResourceId, ResourceState,
};

impl Failover {
    /// Starts a graceful stop, in which groups move to other members or go offline. Completes with
    /// an `AllOffline` notice.
    ///
    /// During system shutdown there is a time limit, after which the remaining resources are forced
    /// to stop (Q252974).
    pub(crate) fn stop(&mut self, shutting_down: bool, step: &mut ClusterContext<'_>) {
        match &mut self.stop {
            Some(stop) => stop.shutting_down |= shutting_down,
            None => {
                self.stop = Some(Stop { shutting_down, done: false });
                self.stopping.insert(step.me);
                self.announce_stopping(self.members, step);
            }
        }
        if shutting_down && !self.timers.is_set(Timer::Budget) {
            let budget = step.config.profile.shutdown_budget;
            self.timers.set(Timer::Budget, step.now.time + budget);
        }
        self.dirty.extend(self.groups.keys());
        self.settle(step);
    }

    /// Tells `members` that this node takes no more groups. Otherwise two nodes that stop together
    /// would hand their groups to each other.
    pub(super) fn announce_stopping(&mut self, members: NodeSet, step: &mut ClusterContext<'_>) {
        for to in members.without(NodeSet::only(step.me)).iter() {
            step.send(to, RpcKind::Failover, &FailoverMessage::Stopping);
        }
    }

    /// Moves a group off this stopping node, or takes it offline if no node can take it.
    pub(super) fn evacuate(&mut self, id: GroupId, step: &mut ClusterContext<'_>) {
        let group = &self.groups[&id];
        // The quorum's group goes last, because the other groups save their checkpoints on it.
        let waits = group.holds_quorum && self.others_left(id, step.me);
        if waits || self.timers.is_set(Timer::Handover(id)) {
            return;
        }
        match self.next_owner(group, step.me, step.config) {
            Some(to) => self.leave(id, to, OwnerChange::Moved),
            None => {
                self.group_mut(id).activity = Activity::Closing;
                self.dirty.insert(id);
            }
        }
    }

    /// Returns `true` if this node still has to move or stop any group other than `id`.
    fn others_left(&self, id: GroupId, me: NodeId) -> bool {
        self.groups.iter().any(|(&other, group)| other != id && !self.is_settled(group, me))
    }

    /// Returns `true` if a stopping node has no work left for the group.
    fn is_settled(&self, group: &Group, me: NodeId) -> bool {
        !self.is_mine(group, me) || (group.activity == Activity::Closing && self.is_idle(group))
    }

    /// Advances a graceful stop of the service. The group that contains the quorum resource is
    /// moved only after all other groups have left or gone offline. The stop completes once that
    /// group is done too.
    pub(super) fn advance_stop(&mut self, step: &mut ClusterContext<'_>) {
        if self.stop.as_ref().is_none_or(|stop| stop.done) {
            return;
        }
        if self.groups.values().all(|group| self.is_settled(group, step.me)) {
            self.all_offline(step);
            return;
        }
        let waiting = self.groups.iter().find(|(_, group)| {
            group.holds_quorum && self.is_mine(group, step.me) && group.activity == Activity::Steady
        });
        if let Some((&id, _)) = waiting
            && !self.others_left(id, step.me)
            && !self.timers.is_set(Timer::Handover(id))
        {
            self.dirty.insert(id);
        }
    }

    fn all_offline(&mut self, step: &mut ClusterContext<'_>) {
        for (&id, group) in &self.groups {
            if self.is_mine(group, step.me)
                && !matches!(group.activity, Activity::HandingOver { .. })
            {
                step.observe(ClusterObservation::GroupGiven(id));
            }
        }
        if let Some(stop) = &mut self.stop {
            stop.done = true;
        }
        self.timers.clear(Timer::Budget);
        step.notice(Notice::AllOffline);
    }

    /// Handles the expiry of the shutdown time limit (Q252974).
    ///
    /// The remaining resources are forced to stop, disks are released with their writes unfinished,
    /// and other nodes claim the groups.
    pub(super) fn on_shutdown_timeout(&mut self, step: &mut ClusterContext<'_>) {
        if self.stop.as_ref().is_none_or(|stop| stop.done) {
            return;
        }
        let ids: Vec<ResourceId> = self.resources.keys().copied().collect();
        for id in ids {
            self.force_stop(id, step);
        }
        self.all_offline(step);
        for group in self.groups.values_mut() {
            if group.owner == Some(step.me) {
                group.activity = Activity::Closing;
            }
        }
    }

    /// Terminates all resources immediately and resets all state. The disk driver gives up the
    /// disks.
    pub(crate) fn halt(&mut self, step: &mut ClusterContext<'_>) {
        for (&id, resource) in &self.resources {
            if resource.phase != ResourcePhase::Idle && resource.disk().is_none() {
                let call = ResourceCall::Terminate;
                step.out.push(ClusterOutput::Resource { resource: id, call });
            }
            if resource.reported_state != ResourceState::Offline {
                step.resource_state(id, ResourceState::Offline);
            }
        }
        let done = self.stop.as_ref().is_some_and(|stop| stop.done);
        for (&id, group) in &self.groups {
            let given = done || matches!(group.activity, Activity::HandingOver { .. });
            if self.is_mine(group, step.me) && !given {
                step.observe(ClusterObservation::GroupGiven(id));
            }
        }
        let asked = self.proposals.values().filter_map(|proposal| match proposal {
            ProposalPurpose::Answer(Requester::Local { request }) => Some(*request),
            _ => None,
        });
        for request in asked.chain(self.forwarded.keys().copied()) {
            step.out
                .push(ClusterOutput::Answer { request, result: Err(errors::SERVER_UNAVAILABLE) });
        }
        *self = Failover::default();
    }
}
