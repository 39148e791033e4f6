//! Finds the times at which the triggers of a plan fire.
//!
//! The times of all faults and steps are fixed before a run starts, because expectations and
//! metrics refer to them. A fault or step cannot change what precedes it, so the time of a trigger
//! is found by a *rehearsal*: the run is executed until a trigger fires, that entry is given its
//! time, and the run starts again. A plan with n triggers needs at most n rehearsals.

use super::firing::Firing;
use crate::recording::observers::{EventMonitor, RunObservers};
use crate::recording::wire_watch::{WireEvent, WireWatch};
use crate::verdicts::evaluator::Evaluator;
use std::sync::Arc;
use winstorm_base::{ActorId, SimTime};
use winstorm_scenario::{AwaitedEvent, EntryRef, Plan, Trigger};
use winstorm_sim::World;
use winstorm_sim::trace::Dispatched;

/// A trigger that has not fired in the rehearsals so far.
struct Waiting {
    entry: EntryRef,
    trigger: Trigger,
    /// The time from which events count.
    since: SimTime,
    count: u64,
    /// The time of the latest event that counted.
    latest: SimTime,
    /// The value of `count` before the time `latest`.
    count_before_latest: u64,
    firing: Option<Firing>,
}

/// Watches a rehearsal for the events that the remaining triggers wait for.
pub(crate) struct Rehearsal {
    plan: Arc<Plan>,
    waiting: Vec<Waiting>,
    wire: Option<WireWatch>,
}

impl Rehearsal {
    /// Creates a monitor for the triggers of `entries`, each of which waits from the given time on.
    pub(crate) fn new(plan: Arc<Plan>, entries: &[(EntryRef, SimTime)]) -> Rehearsal {
        let waiting = Vec::from_iter(entries.iter().map(|&(entry, since)| {
            let trigger = plan.trigger_of(entry).expect("the entry has a trigger").clone();
            Waiting {
                entry,
                trigger,
                since,
                count: 0,
                latest: SimTime::ZERO,
                count_before_latest: 0,
                firing: None,
            }
        }));
        Rehearsal { plan, waiting, wire: None }
    }

    /// Returns the triggers that fired first, or all of them if none has fired.
    pub(crate) fn finish(self) -> Vec<(EntryRef, Firing)> {
        let time_of = |waiter: &Waiting| match waiter.firing {
            Some(Firing::At { time, .. }) => Some(time),
            _ => None,
        };
        let first = self.waiting.iter().filter_map(time_of).min();
        let known = self.waiting.iter().filter(|waiter| time_of(waiter) == first);
        known
            .map(|waiter| (waiter.entry, waiter.firing.unwrap_or(Firing::Never(waiter.count))))
            .collect()
    }
}

impl EventMonitor for Rehearsal {
    fn begin(&mut self, world: &mut World, observers: &mut RunObservers) {
        let needs_wire = self.waiting.iter().any(|waiter| waiter.condition().is_none());
        self.wire = needs_wire.then(|| WireWatch::start(self.plan.clone(), world));
        let conditions = self
            .waiting
            .iter()
            .filter_map(|waiter| Some((&self.plan.awaited[waiter.condition()?], waiter.since)));
        observers.evaluator = Evaluator::of_triggers(self.plan.clone(), conditions);
    }

    fn after_event(
        &mut self,
        dispatched: &Dispatched,
        world: &World,
        observers: &RunObservers,
    ) -> bool {
        let Rehearsal { plan, waiting, wire } = self;
        let now = dispatched.event.time;
        if let Some(wire) = wire {
            wire.drain(world, &mut |event| {
                for waiter in waiting.iter_mut() {
                    let is_counting = waiter.since <= now && waiter.firing.is_none();
                    if is_counting && waiter.awaits(&event, plan) {
                        waiter.count_one(now);
                    }
                }
            });
        }
        check_conditions(waiting, &observers.evaluator, now);
        waiting.iter().all(|waiter| waiter.firing.is_none())
    }

    fn end(&mut self, now: SimTime, observers: &RunObservers) {
        // A condition may have been true when its trigger began to wait, with no event since.
        check_conditions(&mut self.waiting, &observers.evaluator, now);
    }
}

/// Updates the triggers that wait for a condition. `evaluator` has the conditions in their order.
fn check_conditions(waiting: &mut [Waiting], evaluator: &Evaluator, now: SimTime) {
    let on_conditions = waiting.iter_mut().filter(|waiter| waiter.condition().is_some());
    for (index, waiter) in on_conditions.enumerate() {
        let (count, time) = evaluator.times_true(index, now);
        waiter.count = count;
        waiter.firing = (count >= waiter.trigger.nth).then_some(Firing::At { time, preceding: 0 });
    }
}

impl Waiting {
    fn condition(&self) -> Option<usize> {
        match self.trigger.event {
            AwaitedEvent::Condition(index) => Some(index),
            _ => None,
        }
    }

    fn awaits(&self, event: &WireEvent<'_>, plan: &Plan) -> bool {
        match (&self.trigger.event, event) {
            (AwaitedEvent::Message(wanted), WireEvent::Sent(message)) => {
                wanted.ends.matches(ActorId(message.from.0), message.to.map(|host| ActorId(host.0)))
                    && wanted.kind.is_none_or(|kind| message.kind(plan) == kind)
            }
            (AwaitedEvent::DiskWrite { on, kind }, WireEvent::Written(host, written, _)) => {
                on.as_ref().is_none_or(|on| on.contains(host))
                    && kind.is_none_or(|kind| kind == *written)
            }
            _ => false,
        }
    }

    fn count_one(&mut self, now: SimTime) {
        if self.latest != now {
            self.latest = now;
            self.count_before_latest = self.count;
        }
        self.count += 1;
        if self.count == self.trigger.nth {
            let preceding = self.count - 1 - self.count_before_latest;
            self.firing = Some(Firing::At { time: now, preceding });
        }
    }
}
