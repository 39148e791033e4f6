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
    /// The time of the latest event that counted, and the value of `count` before that time.
    latest: (SimTime, u64),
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
            Waiting { entry, trigger, since, count: 0, latest: (SimTime::ZERO, 0), firing: None }
        }));
        Rehearsal { plan, waiting, wire: None }
    }

    /// Returns the triggers that fired first, or all of them if none has fired.
    pub(crate) fn finish(self) -> Vec<(EntryRef, Firing)> {
        let time_of = |it: &Waiting| match it.firing {
            Some(Firing::At { time, .. }) => Some(time),
            _ => None,
        };
        let first = self.waiting.iter().filter_map(time_of).min();
        let known = self.waiting.iter().filter(|it| time_of(it) == first);
        known.map(|it| (it.entry, it.firing.unwrap_or(Firing::Never(it.count)))).collect()
    }
}

impl EventMonitor for Rehearsal {
    fn begin(&mut self, world: &mut World, observers: &mut RunObservers) {
        let needs_wire = self.waiting.iter().any(|it| it.condition().is_none());
        self.wire = needs_wire.then(|| WireWatch::start(self.plan.clone(), world));
        let conditions = self
            .waiting
            .iter()
            .filter_map(|it| Some((&self.plan.awaited[it.condition()?], it.since)));
        observers.evaluator = Evaluator::of_triggers(self.plan.clone(), conditions);
    }

    fn after_event(
        &mut self,
        dispatched: &Dispatched,
        world: &World,
        observers: &RunObservers,
    ) -> bool {
        let (Rehearsal { plan, waiting, wire }, now) = (self, dispatched.event.time);
        if let Some(wire) = wire {
            wire.drain(world, &mut |event| {
                let counting =
                    waiting.iter_mut().filter(|it| it.since <= now && it.firing.is_none());
                counting.filter(|it| it.awaits(&event, plan)).for_each(|it| it.count_one(now));
            });
        }
        check_conditions(waiting, &observers.evaluator, now);
        waiting.iter().all(|it| it.firing.is_none())
    }

    fn end(&mut self, now: SimTime, observers: &RunObservers) {
        // A condition may have been true when its trigger began to wait, with no event since.
        check_conditions(&mut self.waiting, &observers.evaluator, now);
    }
}

fn check_conditions(waiting: &mut [Waiting], evaluator: &Evaluator, now: SimTime) {
    for (index, one) in waiting.iter_mut().filter(|it| it.condition().is_some()).enumerate() {
        let (count, time) = evaluator.times_true(index, now);
        one.count = count;
        one.firing = (count >= one.trigger.nth).then_some(Firing::At { time, preceding: 0 });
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
                wanted.ends.matches(ActorId(message.from.0), message.to.map(|it| ActorId(it.0)))
                    && wanted.kind.is_none_or(|kind| message.kind(plan) == kind)
            }
            (AwaitedEvent::DiskWrite { on, kind }, WireEvent::Written(host, written, _)) => {
                on.as_ref().is_none_or(|on| on.contains(host))
                    && kind.is_none_or(|it| it == *written)
            }
            _ => false,
        }
    }

    fn count_one(&mut self, now: SimTime) {
        if self.latest.0 != now {
            self.latest = (now, self.count);
        }
        self.count += 1;
        if self.count == self.trigger.nth {
            self.firing = Some(Firing::At { time: now, preceding: self.count - 1 - self.latest.1 });
        }
    }
}
