//! Resource failures: polling, timeouts, restarts within the threshold and period, and the action
//! taken beyond them (SDK: RestartAction, RestartThreshold, RetryPeriodOnFailure; Q197047, Q260527,
//! Q242386).

use super::Failover;
use super::group::Activity;
use super::resource::{Hold, ResourcePhase};
use super::timers::Timer;
use crate::step::ClusterContext;
use crate::{
    ClusterEvent, ClusterObservation, GiveUpReason, GroupId, OwnerChange, ResourceId, ResourceKind,
    RestartAction,
};
use std::collections::VecDeque;
use winstorm_base::{SimDuration, SimTime};

impl Failover {
    /// Schedules the health poll that will detect a dead resource. No poll is scheduled while the
    /// resource is healthy.
    ///
    /// Polls occur at fixed intervals from the time the resource went online. A failed LooksAlive
    /// poll triggers an IsAlive poll immediately, and the resource fails only if IsAlive fails.
    pub(super) fn plan_poll(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let profile = &step.config.profile;
        let resource = &self.resources[&id];
        let (looks_alive, is_alive) = resource.health;
        if resource.phase != ResourcePhase::Online || is_alive {
            self.timers.clear(Timer::Poll(id));
            return;
        }
        let next = |every: SimDuration| next_poll(resource.online_at, every, step.now.time);
        let mut at = next(resource.config.is_alive.unwrap_or(profile.is_alive));
        if !looks_alive {
            at = at.min(next(resource.config.looks_alive.unwrap_or(profile.looks_alive)));
        }
        self.timers.set(Timer::Poll(id), at);
    }

    /// Handles a poll that finds a resource dead.
    pub(super) fn polled(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        if self.resources.get(&id).is_some_and(|r| r.phase == ResourcePhase::Online && !r.health.1)
        {
            self.failed(id, step);
        }
    }

    /// Fails a resource that has not reported for its PendingTimeout.
    pub(super) fn on_pending_timeout(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        if self.resources.contains_key(&id) {
            self.failed(id, step);
        }
    }

    /// Handles a resource failure: terminates the resource and applies its restart policy.
    pub(super) fn failed(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let resource = self.resource_mut(id);
        let phase = resource.phase;
        match phase {
            ResourcePhase::Idle | ResourcePhase::Saving | ResourcePhase::ReleasingDisk => return,
            ResourcePhase::Restoring
            | ResourcePhase::Starting
            | ResourcePhase::Online
            | ResourcePhase::Stopping => {}
        }
        resource.failed = true;
        if matches!(resource.config.kind, ResourceKind::GenericService { .. }) {
            step.log(ClusterEvent::GenericServiceFailed { resource: id });
        }
        step.log(ClusterEvent::ResourceFailed { resource: id });
        self.clean_up_failed(id, step);
        // A resource that was going offline needs no restart.
        if phase != ResourcePhase::Stopping {
            self.follow_policy(id, step);
        }
    }

    /// Terminates whatever is left of a failed resource.
    fn clean_up_failed(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        if self.resources[&id].phase == ResourcePhase::Restoring {
            // A restore in progress cannot be cancelled, so abort once it completes.
            self.resource_mut(id).abort = true;
            self.report_state(id, step);
        } else {
            self.terminate(id, step);
        }
        self.mark_dirty(id);
    }

    fn follow_policy(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let profile = &step.config.profile;
        let resource = self.resource_mut(id);
        let threshold = resource.config.restart_threshold.unwrap_or(profile.restart_threshold);
        // The SDK defines the threshold as the number of restarts allowed, and Q260527 as the
        // number of failures that cause a failover.
        let tolerated = threshold.saturating_sub(u32::from(profile.threshold_counts_failures));
        let period = resource.config.restart_period.unwrap_or(profile.restart_period);
        let counted = count_recent(&mut resource.restarts, period, step.now.time);
        match resource.config.restart_action {
            RestartAction::None => {
                resource.hold = Hold::GivenUp;
                step.observe(ClusterObservation::GaveUp {
                    resource: id,
                    why: GiveUpReason::NeverRestarted,
                });
            }
            RestartAction::Restart | RestartAction::AffectGroup if counted < tolerated => {
                resource.restarts.push_back(step.now.time);
                self.restart_later(id, step);
            }
            RestartAction::Restart => {
                self.give_up(
                    id,
                    GiveUpReason::Restarts { allowed: threshold, within: period },
                    step,
                );
            }
            RestartAction::AffectGroup => self.fail_over(id, step),
        }
    }

    fn restart_later(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        self.resource_mut(id).hold = Hold::Delay;
        self.timers.set(Timer::Restart(id), step.now.time + step.config.profile.restart_delay);
    }

    /// Leaves a resource failed until its retry period has passed.
    pub(super) fn give_up(
        &mut self,
        id: ResourceId,
        why: GiveUpReason,
        step: &mut ClusterContext<'_>,
    ) {
        step.observe(ClusterObservation::GaveUp { resource: id, why });
        self.retry_later(id, step);
    }

    fn retry_later(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        self.resource_mut(id).hold = Hold::GivenUp;
        let period = step.config.profile.retry_period;
        if !period.is_zero() {
            self.timers.set(Timer::Retry(id), step.now.time + period);
        }
    }

    /// Fails over the group of a resource that has failed too often, unless the group has exceeded
    /// its failover threshold.
    fn fail_over(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let group_id = self.resources[&id].config.group;
        let now = step.now.time;
        let Some(group) = self.groups.get_mut(&group_id) else {
            return self.give_up(id, GiveUpReason::NoOtherNode, step);
        };
        let period = group.config.failover_period;
        let counted = count_recent(&mut group.failovers, period, now);
        let used_up = group.config.failover_threshold.filter(|&threshold| counted >= threshold);
        let allowed = used_up.is_none();
        let group = &self.groups[&group_id];
        let steady = group.activity == Activity::Steady;
        let next = self.next_owner(group, step.me, step.config);
        match next.filter(|_| allowed && steady) {
            Some(to) => {
                // If the group stays after all, the resource is restarted here.
                self.restart_later(id, step);
                self.leave(group_id, to, OwnerChange::FailedOver);
            }
            None => {
                let failovers = |allowed| GiveUpReason::Failovers { allowed, within: period };
                match steady {
                    true => {
                        self.give_up(id, used_up.map_or(GiveUpReason::NoOtherNode, failovers), step)
                    }
                    // The group is already moving to another node.
                    false => self.retry_later(id, step),
                }
                if !allowed && step.config.profile.failover_threshold_takes_group_offline {
                    self.group_mut(group_id).given_up = true;
                    self.dirty.insert(group_id);
                }
            }
        }
    }

    /// Allows a failed resource to start again, for example once its restart delay has passed.
    pub(super) fn release(&mut self, id: ResourceId) {
        if let Some(resource) = self.resources.get_mut(&id) {
            resource.hold = Hold::Free;
            self.mark_dirty(id);
        }
    }

    /// Retries a resource that was left failed.
    pub(super) fn retry(&mut self, id: ResourceId) {
        let Some(group) = self.resources.get(&id).map(|resource| resource.config.group) else {
            return;
        };
        self.release_group(group);
        self.release(id);
    }

    /// Allows a group that failed over too often to start again.
    pub(super) fn release_group(&mut self, id: GroupId) {
        if let Some(group) = self.groups.get_mut(&id) {
            group.given_up = false;
            self.dirty.insert(id);
        }
    }

    /// Handles the death of a resource monitor by restarting all its resources in a new one
    /// (Q242386).
    ///
    /// One monitor hosts all resources of the node except those with a separate monitor. Disks stay
    /// with the disk driver and are not affected.
    pub(super) fn monitor_died(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) {
        let alone = self.resources[&id].config.separate_monitor;
        let inside: Vec<ResourceId> = self
            .resources
            .iter()
            .filter(|(other, r)| if alone { **other == id } else { !r.config.separate_monitor })
            .filter(|(_, r)| r.disk().is_none())
            .filter(|(_, r)| {
                matches!(
                    r.phase,
                    ResourcePhase::Starting | ResourcePhase::Online | ResourcePhase::Stopping
                )
            })
            .map(|(&other, _)| other)
            .collect();
        if inside.is_empty() {
            return;
        }
        if !step.config.profile.monitor_death_silent {
            step.log(ClusterEvent::ResourceMonitorDied { resource: id });
        }
        for id in inside {
            let was_stopping = self.resources[&id].phase == ResourcePhase::Stopping;
            self.resource_mut(id).failed = true;
            self.clean_up_failed(id, step);
            match self.resources[&id].config.restart_action {
                _ if was_stopping => {}
                RestartAction::None => self.restart_later(id, step),
                _ => self.follow_policy(id, step),
            }
        }
    }
}

/// Returns the time of the first poll after `now`.
fn next_poll(since: SimTime, every: SimDuration, now: SimTime) -> SimTime {
    let every = every.nanos().max(1);
    let polls = now.since(since).nanos() / every + 1;
    since + SimDuration::from_nanos(every.saturating_mul(polls))
}

/// Discards the times that are not within `period` before `now`, and returns how many remain.
fn count_recent(times: &mut VecDeque<SimTime>, period: SimDuration, now: SimTime) -> u32 {
    while times.front().is_some_and(|&time| now.since(time) >= period) {
        times.pop_front();
    }
    times.len() as u32
}
