//! Counts the events that the triggers of a run wait for.
//!
//! A trigger is *armed* from the time at which it begins to wait until it fires. The network counts
//! messages, and the evaluator counts how often a condition becomes true.

use crate::run::recording::wire_watch::write_kind;
use crate::run::schedule::{Firings, WaitingEntry, due_time};
use crate::run::verdicts::evaluator::Evaluator;
use winstorm_base::figures::pluralize;
use winstorm_base::{RngFactory, SimTime};
use winstorm_scenario::{ActionState, AwaitedEvent, EntryRef, Plan, Trigger};
use winstorm_sim::disk::DiskWrite;
use winstorm_sim::net::MessageWatch;
use winstorm_sim::{HostId, World};

/// The triggers that are armed, and those that have fired.
#[derive(Clone, Default)]
pub(crate) struct Triggers {
    armed: Vec<Armed>,
    pub(crate) fired: Firings,
}

#[derive(Clone)]
struct Armed {
    entry: EntryRef,
    trigger: Trigger,
    /// The number of awaited events so far.
    count: u64,
    /// The ID of the network's watch, if the trigger waits for a message.
    watch: usize,
}

impl Triggers {
    pub(crate) fn is_any_armed(&self) -> bool {
        !self.armed.is_empty()
    }

    pub(crate) fn needs_disk_writes(&self) -> bool {
        self.armed.iter().any(|armed| matches!(armed.trigger.event, AwaitedEvent::DiskWrite { .. }))
    }

    /// Starts to count the events that `waiting` waits for.
    pub(crate) fn arm(
        &mut self,
        waiting: WaitingEntry,
        plan: &Plan,
        actions: &ActionState,
        world: &mut World,
    ) {
        let WaitingEntry { entry, count, .. } = waiting;
        let trigger = plan.trigger_of(entry).expect("only an entry with a trigger waits").clone();
        let watch = self.armed.len() + self.fired.len();
        if let AwaitedEvent::Message(selector) = &trigger.event {
            let ends = selector.ends.clone();
            let content = selector.kind.map(|kind| actions.is_of_kind(kind));
            let holds_at = trigger.intercepts.then_some(trigger.nth);
            world.net.watch_messages(watch, MessageWatch { ends, content, count, holds_at });
        }
        self.armed.push(Armed { entry, trigger, count, watch });
    }

    /// Counts the disk writes of the current event.
    pub(crate) fn count_writes(&mut self, writes: &[(HostId, DiskWrite)], plan: &Plan) {
        for (host, write) in writes {
            for armed in &mut self.armed {
                if let AwaitedEvent::DiskWrite { on, kind } = &armed.trigger.event
                    && on.as_ref().is_none_or(|on| on.contains(host))
                    && kind.is_none_or(|kind| kind == write_kind(plan, write))
                {
                    armed.count += 1;
                }
            }
        }
    }

    /// Fires the triggers whose event has occurred by `now`, and returns whether there are any.
    pub(crate) fn fire(&mut self, now: SimTime, evaluator: &Evaluator, world: &mut World) -> bool {
        let fired_before = self.fired.len();
        self.armed.retain_mut(|armed| {
            armed.count = match armed.trigger.event {
                AwaitedEvent::Message(_) => world.net.watched_messages(armed.watch),
                AwaitedEvent::Condition(index) => evaluator.times_true(index, now),
                AwaitedEvent::DiskWrite { .. } => armed.count,
            };
            let fires = armed.count >= armed.trigger.nth;
            if fires {
                world.net.end_watch(armed.watch);
                self.fired.insert(armed.entry, now);
            }
            !fires
        });
        self.fired.len() > fired_before
    }

    /// Returns a warning for each fault and step that does not occur because of its trigger. The
    /// entries in `never` were still waiting at the scenario's end.
    pub(crate) fn warnings(&self, plan: &Plan, seed: u64, never: &[WaitingEntry]) -> Vec<String> {
        let mut reasons = winstorm_base::SortedMap::new();
        for &WaitingEntry { entry, .. } in never {
            let armed = self.armed.iter().find(|armed| armed.entry == entry);
            let reason = match armed.map_or(0, |armed| armed.count) {
                0 => "but no such event occurred".into(),
                count => format!("but such an event occurred only {}", pluralize(count, "time")),
            };
            reasons.insert(entry, reason);
        }
        let streams = &RngFactory::new(seed);
        for (&entry, &time) in &self.fired {
            if let Some(problem) = why_too_late(entry, due_time(entry, time, plan, streams), plan) {
                reasons.insert(entry, format!("which occurred at {time}, {problem}"));
            }
        }

        let mut warnings = Vec::new();
        for (entry, reason) in reasons {
            let awaited = &plan.trigger_of(entry).expect("the entry has a trigger").description;
            let noun = if matches!(entry, EntryRef::Step(_)) { "step" } else { "fault" };
            let label = plan.label_of(entry);
            warnings.push(format!(
                "the {noun} `{label}` never occurred: it waits for {awaited}, {reason}"
            ));
        }
        warnings
    }
}

/// Returns a clause that says why `entry` cannot occur at the time `due`, if it cannot.
fn why_too_late(entry: EntryRef, due: SimTime, plan: &Plan) -> Option<&'static str> {
    if due > SimTime::ZERO + plan.duration {
        return Some("but the run ended during the delay");
    }
    let (EntryRef::Fault(fault), Some(swarm)) = (entry, &plan.swarm) else { return None };
    let is_late = !plan.faults[fault.index()].is_manual() && due >= swarm.heal_at;
    is_late.then_some("too late for the swarm's `heal_at`")
}
