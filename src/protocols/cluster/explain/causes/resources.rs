//! Finds the critical path through the resources of a group, for a period in which its owner worked on them.
//!
//! Resources start and stop concurrently, and each begins when the last one that it has to wait for is done.
//! The path is therefore found backward: the work that ended with the period, then the work that ended when
//! that began, and so on.

use super::case::Case;
use crate::history::{NodeEvent, NodeEventKind};
use crate::host::events::ClusterProtocolEvent::ResourceRuns;
use crate::machines::io::{ClusterObservation, Inaction, ResourceState};
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use std::cmp::Reverse;
use std::ops::Range;
use winstorm_base::{SimTime, SortedMap};

/// The activity of an owner on a resource. Of two that fit equally, the greater one is on the path.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Activity {
    /// The registry keys are restored, after which the resource starts.
    Restoring,
    Starting,
    /// The owner has decided not to start the resource, or any of its group.
    Declined,
    /// The resource has failed, and has not been started again.
    Failed,
    Stopping,
    /// The resource has stopped, and is offline once its registry keys are saved.
    Saving,
}

/// A period of one activity on one resource.
#[derive(Copy, Clone, Debug)]
pub(super) struct Work {
    pub resource: ResourceId,
    pub activity: Activity,
    /// The event with which the activity began.
    pub start: NodeEvent,
    /// The end of the activity, or [`SimTime::MAX`] if it lasts beyond the period.
    pub until: SimTime,
    /// The failure that ended the activity, or that it follows.
    pub failure: Option<NodeEvent>,
    /// The decision not to restart the resource after that failure.
    pub gave_up: Option<NodeEvent>,
}

impl Case<'_, '_> {
    /// Returns the work of `node` on `group` for which `period` had to wait, in order. There is a gap where
    /// the node did nothing. Only resources that satisfy `matters` can hold the group up.
    pub(super) fn critical_work(
        &self,
        node: NodeId,
        group: GroupId,
        period: Range<SimTime>,
        matters: &dyn Fn(ResourceId) -> bool,
    ) -> Vec<(Range<SimTime>, Work)> {
        let mut all = self.work_on(node, group, &period);
        // A decision names only the first resource that it concerns, so others may be meant too.
        all.retain(|work| matters(work.resource) || work.activity == Activity::Declined);
        let mut path = Vec::new();
        let mut until = period.end;
        while period.start < until {
            all.retain(|work| work.start.at < until);
            let under_way = all.iter().filter(|work| until <= work.until);
            let rank = |work: &&Work| {
                // A failed resource that starts just as another is online has waited for that one.
                let is_restart = work.until == until && work.activity == Activity::Failed;
                // Of two failed resources, one may only wait for the other, on which the node has given up.
                let is_given_up = work.gave_up.is_some();
                let weight = (matters(work.resource), !is_restart, work.activity, is_given_up);
                (work.until == until, weight, Reverse(work.start.at))
            };
            match under_way.max_by_key(rank) {
                Some(&work) => {
                    path.push((work.start.at.max(period.start)..until, work));
                    until = work.start.at;
                }
                None => until = all.iter().map(|work| work.until).max().unwrap_or(period.start),
            }
        }
        path.reverse();
        path
    }

    /// Returns all that `node` has done with the resources of `group`, from when it took the group until the
    /// end of `period`.
    fn work_on(&self, node: NodeId, group: GroupId, period: &Range<SimTime>) -> Vec<Work> {
        let owners = &self.observed.group(group).owners;
        let taken = owners.iter().rfind(|owner| owner.node == node && owner.since <= period.start);
        let since = taken.map_or(SimTime::ZERO, |owner| owner.since);
        let mut log = WorkLog::default();
        for event in self.history.until(period.end).since(since).filter(|own| own.node == node) {
            if let NodeEventKind::Service(ResourceRuns { resource, runs: false }) = event.kind
                && !self.keys_of(resource).is_empty()
            {
                log.stopped(resource, event);
            }
            match event.kind.observed() {
                Some(
                    ClusterObservation::CheckpointRestored { resource, .. }
                    | ClusterObservation::CheckpointMissing { resource, .. },
                ) => log.restored(resource, event),
                Some(observation) if event.group == Some(group) => log.record(observation, event),
                _ => {}
            }
        }
        log.finish()
    }
}

/// Collects the activities of one owner from its events.
#[derive(Default)]
struct WorkLog {
    ended: Vec<Work>,
    /// The current activity of each resource that is neither online nor offline.
    open: SortedMap<ResourceId, Work>,
    /// The decision not to start that is in force.
    declined: Option<Work>,
    /// The failure of each resource since its last start.
    failures: SortedMap<ResourceId, NodeEvent>,
    /// The decision not to restart each resource since its last start.
    given_up: SortedMap<ResourceId, NodeEvent>,
}

impl WorkLog {
    fn record(&mut self, observation: ClusterObservation, event: NodeEvent) {
        use Inaction::{NotPossibleOwner, Replica, SetOffline};
        match observation {
            ClusterObservation::Resource { resource, state } => {
                self.changed(resource, state, event)
            }
            ClusterObservation::ResourceFailed { resource, .. } => {
                self.failures.insert(resource, event);
            }
            ClusterObservation::GaveUp { resource, .. } => {
                _ = self.given_up.insert(resource, event)
            }
            ClusterObservation::Declined {
                why: NotPossibleOwner(resource) | Replica(resource, _) | SetOffline(resource),
                ..
            } => {
                self.end_decision(event.at);
                self.declined = Some(Work::new(resource, Activity::Declined, event));
            }
            _ => {}
        }
    }

    fn changed(&mut self, resource: ResourceId, state: ResourceState, event: NodeEvent) {
        self.end(resource, event.at);
        let activity = match state {
            ResourceState::Online | ResourceState::Offline => return,
            ResourceState::OnlinePending => Activity::Starting,
            ResourceState::OfflinePending => Activity::Stopping,
            ResourceState::Failed => Activity::Failed,
        };
        if activity == Activity::Starting {
            self.failures.remove(&resource);
            self.given_up.remove(&resource);
            // Other resources of a group may start while one is set to stay offline.
            let decision = self.declined.and_then(|work| work.start.declined());
            if !matches!(decision, Some(Inaction::SetOffline(other)) if other != resource) {
                self.end_decision(event.at);
            }
        }
        self.open.insert(resource, Work::new(resource, activity, event));
    }

    /// Records that the start of `resource` has so far waited for a registry key.
    fn restored(&mut self, resource: ResourceId, event: NodeEvent) {
        if let Some(work) = self.open.get_mut(&resource)
            && work.activity == Activity::Starting
        {
            work.activity = Activity::Restoring;
            self.end(resource, event.at);
            self.open.insert(resource, Work::new(resource, Activity::Starting, event));
        }
    }

    /// Records that `resource` now waits only for its registry keys before it is offline.
    fn stopped(&mut self, resource: ResourceId, event: NodeEvent) {
        if self.open.get(&resource).is_some_and(|work| work.activity == Activity::Stopping) {
            self.end(resource, event.at);
            self.open.insert(resource, Work::new(resource, Activity::Saving, event));
        }
    }

    fn end(&mut self, resource: ResourceId, until: SimTime) {
        if let Some(work) = self.open.remove(&resource) {
            let failure = self.failures.get(&resource).copied();
            let gave_up = self.given_up.get(&resource).copied();
            self.ended.push(Work { until, failure, gave_up, ..work });
        }
    }

    fn end_decision(&mut self, until: SimTime) {
        self.ended.extend(self.declined.take().map(|work| Work { until, ..work }));
    }

    fn finish(mut self) -> Vec<Work> {
        for resource in Vec::from_iter(self.open.keys().copied()) {
            self.end(resource, SimTime::MAX);
        }
        self.end_decision(SimTime::MAX);
        self.ended
    }
}

impl Work {
    fn new(resource: ResourceId, activity: Activity, start: NodeEvent) -> Work {
        Work { resource, activity, start, until: SimTime::MAX, failure: None, gave_up: None }
    }
}
