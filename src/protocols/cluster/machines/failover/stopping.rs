//! Stopping the service: gracefully, after the shutdown time limit, or immediately.

use super::group::{Activity, Group};
use super::resource::Phase;
use super::timers::Timer;
use super::{Failover, Purpose, Requester, Stop};
use crate::machines::context::{Context, Notice};
use crate::machines::io::{ClusterObservation, MoveReason, ResourceCall, ResourceState};
use crate::machines::wire::{
    FailoverMessage, GroupId, NodeId, NodeSet, ResourceId, RpcKind, errors,
};

impl Failover {
    /// Starts a graceful stop, in which groups move to other members or go offline. Completes with
    /// an `AllOffline` notice.
    ///
    /// During system shutdown there is a time limit, after which the remaining resources are forced
    /// to stop (Q252974).
    pub(crate) fn stop(&mut self, shutting_down: bool, cx: &mut Context<'_>) {
        match &mut self.stop {
            Some(stop) => stop.shutting_down |= shutting_down,
            None => {
                cx.observe(ClusterObservation::StopBegan);
                self.stop = Some(Stop { shutting_down, done: false, awaited: GroupId(0) });
                self.stopping.insert(cx.me);
                self.candidates_changed();
                self.announce_stopping(self.members, cx);
            }
        }
        if shutting_down && !self.timers.is_set(Timer::Budget) {
            let budget = cx.config.profile.shutdown_budget;
            self.timers.set(Timer::Budget, cx.now.time + budget);
        }
        self.dirty.extend(self.groups.keys());
        self.settle(cx);
    }

    /// Tells `members` that this node takes no more groups. Otherwise two nodes that stop together
    /// would hand their groups to each other.
    pub(super) fn announce_stopping(&mut self, members: NodeSet, cx: &mut Context<'_>) {
        for to in members.except(cx.me).iter() {
            cx.send(to, RpcKind::Failover, &FailoverMessage::Stopping);
        }
    }

    /// Moves a group off this stopping node, or takes it offline if no node can take it.
    pub(super) fn evacuate(&mut self, id: GroupId, cx: &mut Context<'_>) {
        let group = &self.groups[&id];
        // The quorum's group goes last, because the other groups save their checkpoints on it.
        let waits = group.holds_quorum && self.others_left(id, cx.me);
        if waits || self.timers.is_set(Timer::Handover(id)) {
            return;
        }
        let skips_drain = cx.config.is_failover_cluster()
            && !cx.config.profile.drain_on_shutdown
            && self.stop.as_ref().is_some_and(|stop| stop.shutting_down);
        match self.successor(group, cx.me, cx.config) {
            // The Cluster Group moves in any case, because the other nodes may need its witness.
            Some(to) if !skips_drain || group.follows_quorum => {
                self.leave(id, to, MoveReason::NodeStopping, cx)
            }
            _ => {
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
        !group.is_owned_by(me) || (group.activity == Activity::Closing && self.is_idle(group))
    }

    /// Advances a graceful stop of the service. The group that contains the quorum resource is
    /// moved only after all other groups have left or gone offline. The stop completes once that
    /// group is done too.
    pub(super) fn advance_stop(&mut self, cx: &mut Context<'_>) {
        let Some(Stop { done: false, awaited, .. }) = self.stop else { return };
        let mut groups = self.groups.range(awaited..).chain(self.groups.range(..awaited));
        if let Some((&id, _)) =
            groups.find(|(_, group)| !group.holds_quorum && !self.is_settled(group, cx.me))
        {
            self.stop.as_mut().expect("a stop is in progress").awaited = id;
            return;
        }
        if self.groups.values().all(|group| self.is_settled(group, cx.me)) {
            self.all_offline(cx);
            return;
        }
        let waiting = self.groups.iter().find(|(_, group)| {
            group.holds_quorum && group.is_owned_by(cx.me) && group.activity == Activity::Steady
        });
        if let Some((&id, _)) = waiting
            && !self.timers.is_set(Timer::Handover(id))
        {
            self.dirty.insert(id);
        }
    }

    /// Reports that this node gives up every group that it is not already handing over.
    fn report_groups_given(&self, cx: &mut Context<'_>) {
        for (&id, group) in &self.groups {
            if group.is_owned_by(cx.me) && !matches!(group.activity, Activity::HandingOver { .. }) {
                cx.observe(ClusterObservation::GroupGiven(id));
            }
        }
    }

    fn all_offline(&mut self, cx: &mut Context<'_>) {
        self.report_groups_given(cx);
        self.stop.as_mut().expect("a stop is in progress").done = true;
        self.timers.clear(Timer::Budget);
        cx.notice(Notice::AllOffline);
    }

    /// Handles the expiry of the shutdown time limit (Q252974).
    ///
    /// The remaining resources are forced to stop, disks are released with their writes unfinished,
    /// and other nodes claim the groups.
    pub(super) fn on_shutdown_timeout(&mut self, cx: &mut Context<'_>) {
        if self.stop.as_ref().is_none_or(|stop| stop.done) {
            return;
        }
        cx.observe(ClusterObservation::ShutdownTimedOut);
        let ids: Vec<ResourceId> = self.resources.keys().copied().collect();
        for id in ids {
            self.force_stop(id, cx);
        }
        self.all_offline(cx);
        for group in self.groups.values_mut() {
            if group.owner == Some(cx.me) {
                group.activity = Activity::Closing;
            }
        }
    }

    /// Terminates all resources immediately and resets all state. The disk driver gives up the
    /// disks.
    pub(crate) fn halt(&mut self, cx: &mut Context<'_>) {
        for (&id, resource) in &self.resources {
            if resource.phase() != Phase::Idle && resource.disk().is_none() {
                cx.call(id, ResourceCall::Terminate);
            }
            if resource.reported_state != ResourceState::Offline {
                cx.resource_state(id, ResourceState::Offline);
            }
        }
        if !self.has_stopped() {
            self.report_groups_given(cx);
        }
        let asked = self.proposals.values().filter_map(|proposal| match proposal {
            Purpose::Answer(Requester::Local { request })
            | Purpose::Target { origin: Requester::Local { request }, .. }
            | Purpose::AddCheckpoint(_, Requester::Local { request }) => Some(*request),
            _ => None,
        });
        for request in asked.chain(self.forwarded.keys().copied()) {
            cx.answer(request, Err(errors::SERVER_UNAVAILABLE));
        }
        *self = Failover::default();
    }
}
