//! The times at which the triggers of a plan fire in one run.

use winstorm_base::figures::pluralize;
use winstorm_base::{RngFactory, SimDuration, SimTime, SortedMap};
use winstorm_scenario::{EntryRef, Plan, StepRef};

/// The outcome of each trigger whose outcome is known.
pub(crate) type Firings = SortedMap<EntryRef, Firing>;

/// The outcome of a trigger.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Firing {
    /// The awaited event occurs.
    At {
        /// The time of the event.
        time: SimTime,
        /// The number of matching messages that precede the awaited one at that same time.
        preceding: u64,
    },
    /// The event occurs only this many times.
    Never(u64),
}

impl Firing {
    /// Returns the time at which the fault or step `entry` is due, or `None` if it never is.
    pub(crate) fn due(self, entry: EntryRef, plan: &Plan, streams: &RngFactory) -> Option<SimTime> {
        let Firing::At { time, .. } = self else { return None };
        let trigger = plan.trigger_of(entry).expect("only a trigger fires");
        if trigger.intercepts {
            return Some(SimTime(time.0.saturating_sub(1)));
        }
        let mut stream = streams.stream(&format!("trigger/{}/delay", plan.label_of(entry)));
        let delay =
            trigger.delay.map_or(SimDuration::ZERO, |range| stream.duration(range.low, range.high));
        // At the same instant, the order of the lanes could put the entry before its trigger.
        Some(time + delay.max(SimDuration(1)))
    }
}

/// Returns the time of each step of `plan`, or `None` if its trigger has not fired.
pub(crate) fn step_times(
    plan: &Plan,
    fired: &Firings,
    streams: &RngFactory,
) -> Vec<Option<SimTime>> {
    let steps = (0..).map(StepRef).map(EntryRef::Step).zip(&plan.steps);
    let times = steps.map(|(entry, step)| match step.trigger {
        Some(_) => fired.get(&entry)?.due(entry, plan, streams),
        None => Some(step.at),
    });
    times.collect()
}

/// Returns a warning for each fault and step that had not occurred by `end` because of its trigger.
pub(crate) fn warnings(
    plan: &Plan,
    fired: &Firings,
    streams: &RngFactory,
    end: SimTime,
) -> Vec<String> {
    let warning = |(&entry, &firing): (&EntryRef, &Firing)| {
        let awaited = &plan.trigger_of(entry)?.description;
        let reason = match firing {
            Firing::Never(0) => "but no such event occurred".into(),
            Firing::Never(count) => {
                format!("but such an event occurred only {}", pluralize(count, "time"))
            }
            Firing::At { time, .. } if firing.due(entry, plan, streams) > Some(end) => {
                format!("which occurred at {time}, but the run ended during the delay")
            }
            Firing::At { time, .. } => {
                let (EntryRef::Fault(fault), Some(swarm)) = (entry, &plan.swarm) else {
                    return None;
                };
                let fault = &plan.faults[fault.index()];
                let is_enabled =
                    !fault.is_manual() && fault.is_enabled_by(&swarm.families_of(streams));
                let is_late = is_enabled && firing.due(entry, plan, streams) >= Some(swarm.heal_at);
                if !is_late {
                    return None;
                }
                format!("which occurred at {time}, too late for the swarm's `heal_at`")
            }
        };
        let noun = if matches!(entry, EntryRef::Step(_)) { "step" } else { "fault" };
        let label = plan.label_of(entry);
        Some(format!("the {noun} `{label}` never occurred: it waits for {awaited}, {reason}"))
    };
    fired.iter().filter_map(warning).collect()
}
