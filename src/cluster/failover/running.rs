//! Starts and stops the resources on this node by reconciling their desired and actual states.
//!
//! Dependencies go online first, dependents go offline first, and independent resources proceed
//! concurrently (SDK: resource dependencies; Q171791). Keys are restored before Online and saved
//! after Offline (Q174070).

use super::group::Activity;
use super::resource::{Hold, ResourcePhase};
use super::timers::Timer;
use super::{Failover, Group};
use crate::step::{ClusterContext, Notice};
use crate::{
    ClusterEvent, ClusterOutput, GiveUpReason, GroupId, ResourceCall, ResourceId, ResourceKind,
};
use std::collections::BTreeSet;

impl Failover {
    /// Starts and stops the resources of a group so that they reach their desired states, as far as
    /// their dependencies allow. Then continues any move or failback of the group. Does nothing
    /// unless this node owns the group.
    pub(super) fn reconcile(&mut self, id: GroupId, step: &mut ClusterContext<'_>) {
        let Some(group) = self.groups.get(&id).filter(|group| self.is_mine(group, step.me)) else {
            return;
        };
        let order = group.resources.clone();
        let may_start = self.stop.is_none() && self.can_host(group, step.me);
        let sound = self.runnable_resources(group);
        for &resource in order.iter().rev() {
            let runs = self.resources[&resource].phase;
            let runs = matches!(
                runs,
                ResourcePhase::Restoring | ResourcePhase::Starting | ResourcePhase::Online
            );
            if runs
                && !sound.contains(&resource)
                && self.dependents_idle(resource)
                && !self.is_retained_quorum(resource)
            {
                self.stop_resource(resource, step);
            }
        }
        for &resource in &order {
            let ready = may_start
                && self.resources[&resource].phase == ResourcePhase::Idle
                && sound.contains(&resource)
                && self.dependents_idle(resource);
            if ready {
                self.start(resource, step);
            }
        }
        self.advance_group(id, step);
    }

    /// Returns the resources of a group that may run now. A resource qualifies if it is meant to be
    /// online and is not held back after a failure. All its dependencies must also qualify and
    /// already be online.
    fn runnable_resources(&self, group: &Group) -> BTreeSet<ResourceId> {
        let mut sound = BTreeSet::new();
        if group.activity != Activity::Steady || group.given_up {
            return sound;
        }
        for &id in &group.resources {
            let resource = &self.resources[&id];
            let wanted = resource.persistent_state.unwrap_or(group.config.online_at_start);
            let stands = |on: &ResourceId| {
                sound.contains(on) && self.resources[on].phase == ResourcePhase::Online
            };
            if wanted && resource.hold == Hold::Free && resource.needs.iter().all(stands) {
                sound.insert(id);
            }
        }
        sound
    }

    /// Returns `true` if `id` is the quorum resource and must stay online until this node has
    /// written its last checkpoint. This happens when the node is stopping and no other node can
    /// take over the resource's group.
    pub(super) fn is_retained_quorum(&self, id: ResourceId) -> bool {
        let resource = &self.resources[&id];
        let group = self.groups.get(&resource.config.group);
        resource.is_quorum && group.is_some_and(|group| group.activity == Activity::Closing)
    }

    fn dependents_idle(&self, id: ResourceId) -> bool {
        let idle =
            |id: &ResourceId| self.resources.get(id).is_none_or(|r| r.phase == ResourcePhase::Idle);
        self.resources[&id].needed_by.iter().all(idle)
    }

    /// Returns the number of resources that are not idle on this node.
    fn monitored(&self) -> usize {
        self.resources.values().filter(|resource| resource.phase != ResourcePhase::Idle).count()
    }

    /// Starts to bring a resource online.
    fn start(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let full = self.monitored() >= step.config.profile.resources_max as usize;
        let restore_first = !step.config.profile.planted.restore_after_online;
        let resource = self.resource_mut(id);
        resource.failed = false;
        resource.abort = false;
        resource.health = (true, true);
        if full && step.config.profile.resources_max_enforced {
            // Error 5076: the resource monitors are at capacity.
            resource.failed = true;
            self.give_up(id, GiveUpReason::NoRoom, step);
            self.report_state(id, step);
            return;
        }
        if restore_first && !resource.is_quorum {
            resource.phase = ResourcePhase::Restoring;
            step.notice(Notice::RestoreKeys { resource: id });
            self.report_state(id, step);
        } else {
            self.call_online(id, step);
        }
        if full {
            // In versions that do not enforce the limit, resources beyond it flap (Q277550).
            self.failed(id, step);
        }
    }

    /// Continues the startup of a resource whose keys have been restored.
    pub(super) fn keys_restored(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let Some(resource) = self.resources.get(&id) else { return };
        match resource.phase {
            ResourcePhase::Restoring if resource.abort => self.set_idle(id, step),
            ResourcePhase::Restoring => self.call_online(id, step),
            // Injected bug: the keys were restored after the resource started.
            ResourcePhase::Online if step.config.profile.planted.restore_after_online => {
                step.notice(Notice::WatchKeys { resource: id });
            }
            _ => {}
        }
    }

    fn call_online(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        self.resource_mut(id).phase = ResourcePhase::Starting;
        self.report_state(id, step);
        match self.resources[&id].config.kind {
            ResourceKind::PhysicalDisk { disk, skip_chkdsk, conditional_mount } => {
                if usize::from(disk.0) < step.config.disks.len() {
                    step.notice(Notice::TakeDisk { disk, skip_chkdsk, conditional_mount });
                } else {
                    step.log(ClusterEvent::DiskMissing { disk });
                    self.failed(id, step);
                }
            }
            _ => {
                step.out.push(ClusterOutput::Resource { resource: id, call: ResourceCall::Online });
                self.await_report(id, step);
            }
        }
    }

    /// Restarts the pending timer after a progress report. PendingTimeout limits the time between
    /// reports, not the total time.
    pub(super) fn still_pending(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let resource = &self.resources[&id];
        if matches!(resource.phase, ResourcePhase::Starting | ResourcePhase::Stopping)
            && resource.disk().is_none()
        {
            self.await_report(id, step);
        }
    }

    fn await_report(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let timeout = self.resources[&id].config.pending_timeout;
        let timeout = timeout.unwrap_or(step.config.profile.pending_timeout);
        self.timers.set(Timer::Pending(id), step.now.time + timeout);
    }

    /// Records that a resource is online, and starts to watch its keys and poll it.
    pub(super) fn went_online(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        self.timers.clear(Timer::Pending(id));
        let resource = self.resource_mut(id);
        resource.phase = ResourcePhase::Online;
        resource.online_at = step.now.time;
        if !resource.is_quorum {
            step.notice(match step.config.profile.planted.restore_after_online {
                true => Notice::RestoreKeys { resource: id },
                false => Notice::WatchKeys { resource: id },
            });
        }
        self.report_state(id, step);
        self.plan_poll(id, step);
        self.mark_dirty(id);
    }

    /// Starts to take a resource offline. Its dependents must already be idle.
    fn stop_resource(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        self.timers.clear(Timer::Poll(id));
        let kill = step.config.profile.service_kill;
        let shutting_down = self.stop.as_ref().is_some_and(|stop| stop.shutting_down);
        let resource = self.resource_mut(id);
        let is_disk = resource.disk().is_some();
        match resource.phase {
            // The outstanding operation must complete first.
            ResourcePhase::Restoring => resource.abort = true,
            ResourcePhase::Starting if is_disk => resource.abort = true,
            // An unfinished Online call cannot be cancelled gracefully.
            ResourcePhase::Starting => self.terminate(id, step),
            ResourcePhase::Online if is_disk => self.save_keys(id, true, step),
            ResourcePhase::Online => {
                resource.phase = ResourcePhase::Stopping;
                let is_service =
                    matches!(resource.config.kind, ResourceKind::GenericService { .. });
                step.out
                    .push(ClusterOutput::Resource { resource: id, call: ResourceCall::Offline });
                self.await_report(id, step);
                if is_service && shutting_down && !kill.is_zero() {
                    self.timers.set(Timer::Kill(id), step.now.time + kill);
                }
                self.report_state(id, step);
            }
            _ => {}
        }
    }

    /// Saves the keys of a resource that has stopped gracefully.
    pub(super) fn went_offline(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        self.save_keys(id, true, step);
    }

    /// Kills a generic service that did not stop in time, and treats it as stopped.
    pub(super) fn kill(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        if self.resources.get(&id).is_some_and(|resource| resource.phase == ResourcePhase::Stopping)
        {
            step.out.push(ClusterOutput::Resource { resource: id, call: ResourceCall::Terminate });
            self.went_offline(id, step);
        }
    }

    /// Stops a resource immediately.
    pub(super) fn terminate(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        if self.resources[&id].disk().is_none() {
            step.out.push(ClusterOutput::Resource { resource: id, call: ResourceCall::Terminate });
        }
        self.save_keys(id, step.config.profile.checkpoint_save_on_failure, step);
    }

    fn save_keys(&mut self, id: ResourceId, save: bool, step: &mut ClusterContext<'_>) {
        self.timers.clear(Timer::Pending(id));
        self.timers.clear(Timer::Kill(id));
        self.timers.clear(Timer::Poll(id));
        let resource = self.resource_mut(id);
        if resource.is_quorum {
            self.give_disk(id, step);
            return;
        }
        resource.phase = ResourcePhase::Saving;
        step.notice(Notice::SaveKeys { resource: id, save });
        self.report_state(id, step);
    }

    /// Continues the shutdown of a resource whose keys have been saved.
    pub(super) fn keys_saved(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        match self.resources.get(&id) {
            Some(resource) if resource.phase != ResourcePhase::Saving => {}
            Some(resource) if resource.disk().is_some() => self.give_disk(id, step),
            Some(_) => self.set_idle(id, step),
            None => {}
        }
    }

    /// Releases the disk of a resource.
    pub(super) fn give_disk(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let known = step.config.disks.len();
        let resource = self.resource_mut(id);
        resource.phase = ResourcePhase::ReleasingDisk;
        let orderly = !resource.failed;
        let disk = resource.disk().filter(|disk| usize::from(disk.0) < known);
        self.report_state(id, step);
        match disk {
            Some(disk) => step.notice(Notice::GiveDisk { disk, orderly }),
            None => self.set_idle(id, step),
        }
    }

    /// Records that a resource has fully stopped on this node.
    pub(super) fn set_idle(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let resource = self.resource_mut(id);
        resource.phase = ResourcePhase::Idle;
        resource.abort = false;
        self.report_state(id, step);
        self.mark_dirty(id);
    }

    /// Stops a resource and resets its state without waiting for any reply.
    pub(super) fn force_stop(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        self.timers.clear_resource(id);
        let known = step.config.disks.len();
        let resource = self.resource_mut(id);
        let runs = matches!(
            resource.phase,
            ResourcePhase::Starting | ResourcePhase::Online | ResourcePhase::Stopping
        );
        if runs && resource.disk().is_none() {
            step.out.push(ClusterOutput::Resource { resource: id, call: ResourceCall::Terminate });
        }
        if resource.phase != ResourcePhase::Idle {
            match resource.disk().filter(|disk| usize::from(disk.0) < known) {
                Some(disk) => step.notice(Notice::GiveDisk { disk, orderly: false }),
                None => step.notice(Notice::SaveKeys { resource: id, save: false }),
            }
        }
        resource.phase = ResourcePhase::Idle;
        resource.failed = false;
        resource.abort = false;
        resource.hold = Hold::Free;
        resource.restarts.clear();
        self.report_state(id, step);
    }

    /// Stops and removes a deleted resource.
    pub(super) fn drop_resource(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        self.force_stop(id, step);
        self.resources.remove(&id);
    }
}
