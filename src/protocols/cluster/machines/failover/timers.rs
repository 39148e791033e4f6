//! The failover manager's timers, kept in one ordered table.

use crate::machines::wire::{GroupId, ResourceId};
use winstorm_base::{SimTime, SortedMap, SortedSet};

/// The purpose of a deadline.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Timer {
    /// A resource that is going online or offline has not reported for too long.
    Pending(ResourceId),
    /// The health poll that will find the resource dead is due. Other polls are skipped.
    Poll(ResourceId),
    /// A health poll has not returned within the deadlock timeout.
    Deadlock(ResourceId),
    /// The restart delay has passed.
    Restart(ResourceId),
    /// A resource that was left failed is retried.
    Retry(ResourceId),
    /// A generic service did not stop in time during system shutdown (Q252974).
    Kill(ResourceId),
    /// A group's failback window opens, or its wait for its first owner ends.
    Failback(GroupId),
    /// This node may now claim a group that has no owner, unless a higher-ranked node has already
    /// claimed it.
    Claim(GroupId),
    /// A failed handover is retried.
    Handover(GroupId),
    /// The time limit for a graceful shutdown has passed.
    Budget,
}

/// A set of deadlines, indexed both by timer and by time.
#[derive(Clone, Debug, Default)]
pub(super) struct Timers {
    at: SortedMap<Timer, SimTime>,
    queue: SortedSet<(SimTime, Timer)>,
}

impl Timers {
    /// Sets a timer, replacing its previous deadline.
    pub(super) fn set(&mut self, timer: Timer, at: SimTime) {
        self.clear(timer);
        self.at.insert(timer, at);
        self.queue.insert((at, timer));
    }

    pub(super) fn clear(&mut self, timer: Timer) {
        if let Some(at) = self.at.remove(&timer) {
            self.queue.remove(&(at, timer));
        }
    }

    pub(super) fn is_set(&self, timer: Timer) -> bool {
        self.at.contains_key(&timer)
    }

    /// Cancels all timers of a resource.
    pub(crate) fn clear_resource(&mut self, id: ResourceId) {
        for timer in [
            Timer::Pending,
            Timer::Poll,
            Timer::Deadlock,
            Timer::Restart,
            Timer::Retry,
            Timer::Kill,
        ] {
            self.clear(timer(id));
        }
    }

    pub(super) fn next(&self) -> Option<SimTime> {
        self.queue.first().map(|(at, _)| *at)
    }

    /// Removes and returns the earliest timer if it has expired.
    pub(crate) fn pop_due(&mut self, now: SimTime) -> Option<Timer> {
        let &(at, timer) = self.queue.first().filter(|(at, _)| *at <= now)?;
        self.queue.remove(&(at, timer));
        self.at.remove(&timer);
        Some(timer)
    }
}
