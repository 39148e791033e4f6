//! Starts and stops the resources on this node by reconciling their desired and actual states.
//!
//! Dependencies go online first, dependents go offline first, and independent resources proceed
//! concurrently (SDK: resource dependencies; Q171791). Keys are restored before Online and saved
//! after Offline (Q174070).

use super::group::{Activity, Circumstances};
use super::resource::{Hold, Phase};
use super::timers::Timer;
use super::{Failover, Group};
use crate::machines::config::ResourceKind;
use crate::machines::context::{Context, Notice};
use crate::machines::events::ClusterEvent;
use crate::machines::io::{
    ClusterObservation, FailureReason, GiveUpReason, Inaction, ResourceCall,
};
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use winstorm_base::{SimTime, TimerPhase};

impl Failover {
    /// Starts and stops the resources of a group so that they reach their desired states, as far as
    /// their dependencies allow. Then continues any move or failback of the group. Does nothing
    /// unless this node owns the group.
    pub(super) fn reconcile(&mut self, id: GroupId, cx: &mut Context<'_>) {
        let Some(group) = self.groups.get(&id).filter(|group| group.is_owned_by(cx.me)) else {
            return;
        };
        let may_start = self.stop.is_none() && group.can_run_on(cx.me);
        let now = Circumstances { activity: group.activity, given_up: group.given_up, may_start };
        let is_new = group.reconciled != Some(now);
        if is_new {
            let declined = self.reason_not_to_start(group, cx.me);
            self.mark_standby_addresses(id, cx);
            let group = self.group_mut(id);
            group.reconciled = Some(now);
            if std::mem::replace(&mut group.declined, declined) != declined
                && let Some(why) = declined
            {
                cx.observe(ClusterObservation::Declined { group: id, why });
            }
        }
        let changed = self.take_changed(id, is_new);
        #[cfg(test)]
        self.assert_nothing_is_overlooked(id, &changed, may_start);
        for &resource in changed.iter().rev() {
            if self.must_stop(resource) {
                self.stop_resource(resource, cx);
            }
        }
        for &resource in &changed {
            // A stopping node that receives the quorum needs it for the checkpoints of its other groups.
            if (may_start || self.resources[&resource].is_quorum) && self.is_ready(resource) {
                self.start(resource, cx);
            }
        }
        self.advance_group(id, cx);
    }

    /// Returns `true` if a resource runs although it may not, and nothing keeps it from stopping.
    fn must_stop(&self, id: ResourceId) -> bool {
        let progress = &self.resources[&id].progress;
        matches!(progress.phase(), Phase::Restoring | Phase::Starting | Phase::Online)
            && !progress.is_runnable()
            && self.is_unused(id)
            && !self.is_retained_quorum(id)
    }

    /// Returns `true` if a resource is idle and can be started.
    fn is_ready(&self, id: ResourceId) -> bool {
        let progress = &self.resources[&id].progress;
        progress.phase() == Phase::Idle && progress.is_runnable() && self.is_unused(id)
    }

    /// Asserts that no resource of a group has to be started or stopped, other than `changed`.
    #[cfg(test)]
    fn assert_nothing_is_overlooked(&self, id: GroupId, changed: &[ResourceId], may_start: bool) {
        self.assert_counts(id);
        for &other in self.groups[&id].resources.iter().filter(|other| !changed.contains(other)) {
            assert!(!self.must_stop(other) || self.resources[&other].abort, "{other:?}");
            assert!(!may_start || !self.is_ready(other), "{other:?}");
        }
    }

    /// Returns the reason why `node` does not start all resources of a group, if there is one.
    fn reason_not_to_start(&self, group: &Group, node: NodeId) -> Option<Inaction> {
        let mut reason = None;
        for &id in &group.resources {
            let resource = &self.resources[&id];
            if let Some(refusal) = resource.config.replica_refusal(node) {
                return Some(Inaction::Replica(id, refusal));
            }
            if !resource.possible_owners().contains(node) {
                return Some(Inaction::NotPossibleOwner(id));
            }
            if !resource.is_wanted(&group.config) {
                reason.get_or_insert(Inaction::SetOffline(id));
            }
        }
        reason
    }

    /// Returns `true` if `id` is the quorum resource and must stay online until this node has
    /// written its last checkpoint. This happens when the node is stopping and no other node can
    /// take over the resource's group.
    pub(super) fn is_retained_quorum(&self, id: ResourceId) -> bool {
        let resource = &self.resources[&id];
        let group = self.groups.get(&resource.config.group);
        resource.is_quorum && group.is_some_and(|group| group.activity == Activity::Closing)
    }

    /// Starts to bring a resource online.
    fn start(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        let full = self.monitored >= cx.config.profile.resources_max as usize;
        let restore_first = !cx.config.profile.injected_bugs.restore_after_online;
        let resource = self.resource_mut(id);
        resource.failed = false;
        resource.abort = false;
        (resource.looks_alive, resource.is_alive) = (true, true);
        if full && cx.config.profile.resources_max_enforced {
            // Error 5076: the resource monitors are at capacity.
            resource.failed = true;
            self.give_up(id, GiveUpReason::NoRoom, cx);
            self.report_state(id, cx);
            return;
        }
        if restore_first && !resource.is_quorum {
            self.set_phase(id, Phase::Restoring);
            cx.notice(Notice::RestoreKeys { resource: id });
            self.report_state(id, cx);
        } else {
            self.call_online(id, cx);
        }
        if full {
            // In versions that do not enforce the limit, resources beyond it flap (Q277550).
            self.failed(id, FailureReason::TooManyResources, cx);
        }
    }

    /// Continues the startup of a resource whose keys have been restored.
    pub(crate) fn restored(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        match self.resources.get(&id).map(|resource| resource.phase()) {
            Some(Phase::Restoring) if self.resources[&id].abort => {
                self.unwatch_keys(id, cx);
                self.set_idle(id, cx);
            }
            Some(Phase::Restoring) => self.call_online(id, cx),
            // Injected bug: the keys were restored after the resource started.
            Some(Phase::Online) if cx.config.profile.injected_bugs.restore_after_online => {
                cx.notice(Notice::WatchKeys { resource: id });
            }
            // The resource was deleted or forced to stop during the restore.
            _ => {}
        }
        self.settle(cx);
    }

    fn call_online(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        self.set_phase(id, Phase::Starting);
        self.report_state(id, cx);
        match self.resources[&id].config.kind {
            ResourceKind::PhysicalDisk { disk, skip_chkdsk, conditional_mount } => {
                if usize::from(disk.0) < cx.config.disks.len() {
                    cx.notice(Notice::TakeDisk { disk, skip_chkdsk, conditional_mount });
                } else {
                    cx.log(ClusterEvent::DiskMissing { disk });
                    self.failed(id, FailureReason::Disk, cx);
                }
            }
            _ => {
                cx.call(id, ResourceCall::Online);
                self.await_report(id, cx);
            }
        }
    }

    /// Restarts the pending timer after a progress report. PendingTimeout limits the time between
    /// reports, not the total time.
    pub(super) fn still_pending(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        let resource = &self.resources[&id];
        if matches!(resource.phase(), Phase::Starting | Phase::Stopping)
            && resource.disk().is_none()
        {
            self.await_report(id, cx);
        }
    }

    fn await_report(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        let timeout = self.resources[&id].pending_timeout(cx);
        self.timers.set(Timer::Pending(id), cx.now.time + timeout);
    }

    /// Records that a resource is online, and starts to watch its keys and poll it.
    pub(super) fn went_online(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        self.timers.clear(Timer::Pending(id));
        self.set_phase(id, Phase::Online);
        let resource = self.resource_mut(id);
        let is_first = resource.online_at == SimTime::ZERO;
        resource.poll_phase = if is_first { cx.timer_phase } else { TimerPhase::ZERO };
        resource.online_at = cx.now.time;
        if !resource.is_quorum {
            cx.notice(if cx.config.profile.injected_bugs.restore_after_online {
                Notice::RestoreKeys { resource: id }
            } else {
                Notice::WatchKeys { resource: id }
            });
        }
        self.report_state(id, cx);
        self.plan_poll(id, cx);
        self.mark_dirty(id);
    }

    /// Starts to take a resource offline. Its dependents must already be idle.
    fn stop_resource(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        self.timers.clear(Timer::Poll(id));
        let kill = cx.config.profile.service_kill;
        let shutting_down = self.stop.as_ref().is_some_and(|stop| stop.shutting_down);
        let resource = self.resource_mut(id);
        let is_disk = resource.disk().is_some();
        match resource.phase() {
            // The outstanding operation must complete first.
            Phase::Restoring => resource.abort = true,
            Phase::Starting if is_disk => resource.abort = true,
            // An unfinished Online call cannot be cancelled gracefully.
            Phase::Starting => self.terminate(id, cx),
            Phase::Online if is_disk => self.save_keys(id, true, cx),
            Phase::Online => {
                let is_service =
                    matches!(resource.config.kind, ResourceKind::GenericService { .. });
                self.set_phase(id, Phase::Stopping);
                cx.call(id, ResourceCall::Offline);
                self.await_report(id, cx);
                if is_service && shutting_down && !kill.is_zero() {
                    self.timers.set(Timer::Kill(id), cx.now.time + kill);
                }
                self.report_state(id, cx);
            }
            _ => {}
        }
    }

    /// Kills a generic service that did not stop in time, and treats it as stopped.
    pub(super) fn kill(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        if self.resources[&id].phase() == Phase::Stopping {
            cx.call(id, ResourceCall::Terminate);
            self.save_keys(id, true, cx);
        }
    }

    /// Stops a resource immediately.
    pub(super) fn terminate(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        if self.resources[&id].disk().is_none() {
            cx.call(id, ResourceCall::Terminate);
        }
        // Microsoft does not document whether a failed resource's keys are saved; this assumes not.
        self.save_keys(id, false, cx);
    }

    /// Stops watching the keys of a resource that has stopped, after saving them if `save` is set.
    pub(super) fn save_keys(&mut self, id: ResourceId, save: bool, cx: &mut Context<'_>) {
        self.timers.clear(Timer::Pending(id));
        self.timers.clear(Timer::Kill(id));
        self.timers.clear(Timer::Deadlock(id));
        self.timers.clear(Timer::Poll(id));
        if self.resources[&id].is_quorum {
            self.give_disk(id, cx);
            return;
        }
        self.set_phase(id, Phase::Saving);
        cx.notice(Notice::SaveKeys { resource: id, save });
        self.report_state(id, cx);
    }

    /// Stops watching the keys of a resource without saving them or waiting for the reply.
    ///
    /// Keys are watched from their restore on, so even a resource that never came online needs this.
    pub(super) fn unwatch_keys(&self, id: ResourceId, cx: &mut Context<'_>) {
        if !self.resources[&id].is_quorum {
            cx.notice(Notice::SaveKeys { resource: id, save: false });
        }
    }

    /// Continues the shutdown of a resource whose keys have been saved.
    pub(crate) fn saved(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        match self.resources.get(&id) {
            Some(resource) if resource.phase() != Phase::Saving => {}
            Some(resource) if resource.disk().is_some() => self.give_disk(id, cx),
            Some(_) => self.set_idle(id, cx),
            // The resource was deleted during the save.
            None => {}
        }
        self.settle(cx);
    }

    /// Releases the disk of a resource.
    pub(super) fn give_disk(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        let known = cx.config.disks.len();
        self.set_phase(id, Phase::ReleasingDisk);
        let resource = &self.resources[&id];
        let orderly = !resource.failed;
        let disk = resource.disk().filter(|disk| usize::from(disk.0) < known);
        self.report_state(id, cx);
        match disk {
            Some(disk) => cx.notice(Notice::GiveDisk { disk, orderly }),
            None => self.set_idle(id, cx),
        }
    }

    /// Records that a resource has fully stopped on this node.
    pub(super) fn set_idle(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        self.set_phase(id, Phase::Idle);
        self.resource_mut(id).abort = false;
        self.report_state(id, cx);
        self.mark_dirty(id);
    }

    /// Stops a resource and resets its state without waiting for any reply.
    pub(super) fn force_stop(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        self.timers.clear_resource(id);
        let known = cx.config.disks.len();
        let resource = self.resource_mut(id);
        if resource.runs_in_monitor() {
            cx.call(id, ResourceCall::Terminate);
        }
        if resource.phase() != Phase::Idle {
            match resource.disk().filter(|disk| usize::from(disk.0) < known) {
                Some(disk) => {
                    cx.notice(Notice::GiveDisk { disk, orderly: false });
                    self.unwatch_keys(id, cx);
                }
                None => cx.notice(Notice::SaveKeys { resource: id, save: false }),
            }
        }
        self.set_phase(id, Phase::Idle);
        self.set_hold(id, Hold::Free);
        let resource = self.resource_mut(id);
        resource.failed = false;
        resource.abort = false;
        resource.restarts.clear();
        self.report_state(id, cx);
    }

    /// Stops and removes a deleted resource.
    pub(super) fn drop_resource(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        self.force_stop(id, cx);
        self.resources.remove(&id);
    }
}
