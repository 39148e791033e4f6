//! Resource failures: polling, timeouts, restarts within the threshold and period, and the action
//! taken beyond them (SDK: RestartAction, RestartThreshold, RetryPeriodOnFailure; Q197047, Q260527,
//! Q242386).

use super::group::Activity;
use super::resource::{Hold, Phase, Resource};
use super::timers::Timer;
use super::{Failover, Purpose};
use crate::machines::config::{ResourceKind, RestartAction};
use crate::machines::context::Context;
use crate::machines::database::set_value;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, FailureReason, GiveUpReason, MoveReason};
use crate::machines::wire::{DbData, GroupId, ResourceId, Update};
use std::collections::VecDeque;
use winstorm_base::{SimDuration, SimTime};

impl Failover {
    /// Schedules the health poll that will detect a dead resource. No poll is scheduled while the
    /// resource is healthy.
    ///
    /// Polls occur at fixed intervals from the time the resource went online. A failed LooksAlive
    /// poll triggers an IsAlive poll immediately, and the resource fails only if IsAlive fails.
    pub(super) fn plan_poll(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        let profile = &cx.config.profile;
        let resource = &self.resources[&id];

        if resource.phase() != Phase::Online || resource.is_alive {
            self.timers.clear(Timer::Poll(id));
            return;
        }
        let next = |every| next_poll(resource, every, cx.now.time);
        let mut at = next(resource.config.is_alive.unwrap_or(profile.is_alive));
        if !resource.looks_alive {
            at = at.min(next(resource.config.looks_alive.unwrap_or(profile.looks_alive)));
        }
        self.timers.set(Timer::Poll(id), at);
    }

    /// Handles a poll that finds a resource dead.
    pub(super) fn polled(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        let resource = &self.resources[&id];
        let is_hung = self.timers.is_set(Timer::Deadlock(id));
        if resource.phase() == Phase::Online && !resource.is_alive && !is_hung {
            self.failed(id, FailureReason::Reported, cx);
        }
    }

    /// Handles a resource failure: terminates the resource and applies its restart policy.
    pub(super) fn failed(&mut self, id: ResourceId, why: FailureReason, cx: &mut Context<'_>) {
        let resource = &self.resources[&id];
        let phase = resource.phase();
        if matches!(phase, Phase::Idle | Phase::Saving | Phase::ReleasingDisk) {
            return;
        }
        if matches!(resource.config.kind, ResourceKind::GenericService { .. }) {
            cx.log(ClusterEvent::GenericServiceFailed { resource: id });
        }
        cx.log(ClusterEvent::ResourceFailed { resource: id });
        if let Some(group) = self.groups.get(&self.resources[&id].config.group) {
            let is_handing_over = matches!(group.activity, Activity::HandingOver { .. });
            assert!(
                group.is_owned_by(cx.me) && !self.is_vacant(group) && !is_handing_over,
                "a node runs resources only of the groups that it owns and is not handing over"
            );
        }
        self.clean_up_failed(id, why, cx);
        // A resource that was going offline needs no restart.
        if phase != Phase::Stopping {
            self.follow_policy(id, cx);
        }
    }

    /// Marks a resource as failed, and terminates whatever is left of it.
    fn clean_up_failed(&mut self, id: ResourceId, why: FailureReason, cx: &mut Context<'_>) {
        let phase = self.resources[&id].phase();
        let was_starting = matches!(phase, Phase::Restoring | Phase::Starting);
        cx.observe(ClusterObservation::ResourceFailed { resource: id, why, was_starting });
        self.resource_mut(id).failed = true;
        if phase == Phase::Restoring {
            // A restore in progress cannot be cancelled, so abort once it completes.
            self.resource_mut(id).abort = true;
            self.report_state(id, cx);
        } else {
            self.terminate(id, cx);
        }
        self.mark_dirty(id);
    }

    fn follow_policy(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        let profile = &cx.config.profile;
        let resource = self.resource_mut(id);
        let threshold = resource.config.restart_threshold.unwrap_or(profile.restart_threshold);
        // The SDK defines the threshold as the number of restarts allowed, and Q260527 as the
        // number of failures that cause a failover.
        let tolerated = threshold.saturating_sub(u32::from(profile.threshold_counts_failures));
        let period = resource.config.restart_period.unwrap_or(profile.restart_period);
        let counted = count_recent(&mut resource.restarts, period, cx.now.time);
        match resource.config.restart_action {
            RestartAction::None => {
                self.set_hold(id, Hold::GivenUp);
                let why = GiveUpReason::NeverRestarted;
                cx.observe(ClusterObservation::GaveUp { resource: id, why });
            }
            RestartAction::Restart | RestartAction::AffectGroup if counted < tolerated => {
                resource.restarts.push_back(cx.now.time);
                self.restart_later(id, cx);
            }
            RestartAction::Restart => {
                let why = GiveUpReason::Restarts { allowed: threshold, within: period };
                self.give_up(id, why, cx);
            }
            RestartAction::AffectGroup => self.fail_over(id, cx),
        }
    }

    fn restart_later(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        self.set_hold(id, Hold::Delay);
        self.timers.set(Timer::Restart(id), cx.now.time + cx.config.profile.restart_delay);
    }

    /// Leaves a resource failed until its retry period has passed.
    pub(super) fn give_up(&mut self, id: ResourceId, why: GiveUpReason, cx: &mut Context<'_>) {
        cx.observe(ClusterObservation::GaveUp { resource: id, why });
        self.retry_later(id, cx);
    }

    fn retry_later(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        self.set_hold(id, Hold::GivenUp);
        let period = cx.config.retry_period_of(id);
        if !period.is_zero() {
            self.timers.set(Timer::Retry(id), cx.now.time + period);
        }
    }

    /// Returns `true` if a failover of `group` still counts toward its threshold at the time `now`.
    pub(crate) fn has_failed_over(&self, group: GroupId, now: SimTime) -> bool {
        self.groups.get(&group).is_some_and(|group| {
            group.failovers.back().is_some_and(|&last| now < last + group.config.failover_period)
        })
    }

    /// Fails over the group of a resource that has failed too often, unless the group has exceeded
    /// its failover threshold.
    fn fail_over(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        let group_id = self.resources[&id].config.group;
        let now = cx.now.time;
        let Some(group) = self.groups.get_mut(&group_id) else {
            return self.give_up(id, GiveUpReason::NoOtherNode(None), cx);
        };
        let period = group.config.failover_period;
        let counted = count_recent(&mut group.failovers, period, now);
        let used_up = group.config.failover_threshold.filter(|&threshold| counted >= threshold);
        let allowed = used_up.is_none();
        let group = &self.groups[&group_id];
        let steady = group.activity == Activity::Steady;
        if steady && cx.config.is_failover_cluster() {
            cx.log(ClusterEvent::GroupNotOnline { group: group_id });
            if !allowed {
                cx.log(ClusterEvent::FailoverThresholdExceeded { group: group_id });
            }
        }
        let next = self.next_owner(group, cx.me, cx.config);
        if let Some(to) = next
            && allowed
            && steady
        {
            // If the group stays after all, the resource is restarted here.
            self.restart_later(id, cx);
            return self.leave(group_id, to, MoveReason::ResourceFailed(id), cx);
        }
        if steady {
            let failovers = |allowed| GiveUpReason::Failovers { allowed, within: period };
            let refused = self.refused_replica(group_id, self.members.except(cx.me));
            self.give_up(id, used_up.map_or(GiveUpReason::NoOtherNode(refused), failovers), cx);
        } else {
            // The group is already moving to another node.
            self.retry_later(id, cx);
        }
        if !allowed && cx.config.profile.failover_threshold_takes_group_offline {
            self.group_mut(group_id).given_up = true;
            self.dirty.insert(group_id);
        }
    }

    /// Allows a failed resource to start again, for example once its restart delay has passed.
    pub(super) fn release(&mut self, id: ResourceId) {
        self.set_hold(id, Hold::Free);
        self.mark_dirty(id);
    }

    /// Retries a resource that was left failed.
    pub(super) fn retry(&mut self, id: ResourceId) {
        self.release_group(self.resources[&id].config.group);
        self.release(id);
    }

    /// Allows a group that failed over too often to start again.
    pub(super) fn release_group(&mut self, id: GroupId) {
        if let Some(group) = self.groups.get_mut(&id) {
            group.given_up = false;
            self.dirty.insert(id);
        }
    }

    /// Schedules the detection of a deadlock that begins with the resource's next poll.
    pub(super) fn health_check_hangs(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        let profile = &cx.config.profile;
        let resource = &self.resources[&id];
        if resource.phase() == Phase::Online && !self.timers.is_set(Timer::Deadlock(id)) {
            let every = resource.config.looks_alive.unwrap_or(profile.looks_alive);
            let poll = next_poll(resource, every, cx.now.time);
            self.timers.set(Timer::Deadlock(id), poll + profile.deadlock_timeout);
        }
    }

    /// Ends the monitor of a hung resource, and gives the resource a monitor of its own.
    pub(super) fn deadlocked(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        cx.log(ClusterEvent::ResourceDeadlocked { resource: id });
        self.monitor_died(id, FailureReason::Deadlock, cx);
        let key = format!("Resources\\{}", self.resources[&id].guid);
        let change = set_value(&key, "SeparateMonitor", DbData::Number(1));
        self.propose(Update::Database([change].into()), Purpose::SeparateMonitor, cx);
    }

    /// Handles the death of a resource monitor by restarting all its resources in a new one
    /// (Q242386).
    ///
    /// One monitor hosts all resources of the node except those with a separate monitor. Disks stay
    /// with the disk driver and are not affected.
    pub(super) fn monitor_died(
        &mut self,
        id: ResourceId,
        why: FailureReason,
        cx: &mut Context<'_>,
    ) {
        let alone = self.resources[&id].config.separate_monitor;
        let hosted = self.resources.iter().filter(|(other, r)| {
            r.runs_in_monitor() && if alone { **other == id } else { !r.config.separate_monitor }
        });
        let inside: Vec<ResourceId> = hosted.map(|(&other, _)| other).collect();
        if inside.is_empty() {
            return;
        }
        if !cx.config.profile.monitor_death_silent {
            cx.log(ClusterEvent::ResourceMonitorDied { resource: id });
        }
        for id in inside {
            let was_stopping = self.resources[&id].phase() == Phase::Stopping;
            self.clean_up_failed(id, why, cx);
            match self.resources[&id].config.restart_action {
                _ if was_stopping => {}
                RestartAction::None => self.restart_later(id, cx),
                _ => self.follow_policy(id, cx),
            }
        }
    }
}

/// Returns the time of the first poll after `now`.
fn next_poll(resource: &Resource, every: SimDuration, now: SimTime) -> SimTime {
    let since = resource.online_at + resource.poll_phase.first_wait(every);
    if since > now {
        return since;
    }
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
