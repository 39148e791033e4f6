//! The points that follow from the plan alone: outages of its parts, and repetitions of its steps.

use super::baseline::Document;
use super::classes::{Circumstance, ClassKey, Classes};
use super::point::{Point, PointFault};
use crate::studies::parts::{Loss, Part, parts};
use winstorm_base::{SimDuration, SimTime, SortedMap, unique_in_order};
use winstorm_scenario::{PerformsLookups, Plan};

/// Adds the `losses` of `plan`, and that of every potential browser, at the time `at`.
pub(super) fn add_permanent_failures(
    plan: &Plan,
    losses: &[Loss],
    at: SimTime,
    classes: &mut Classes,
) {
    let mut all = SortedMap::from_iter(parts(plan));
    // A search tests the servers, so no client fails.
    for loss in losses.iter().filter(|loss| !loss.has_only_clients) {
        all.entry(loss.part).or_insert(loss.part);
    }
    for (part, like) in all {
        classes.add(
            ClassKey::SinglePoint(like),
            Point { at, fault: PointFault::Outage(part, None) },
            &[],
        );
    }
}

/// Adds outages that last a third of the run, which is long enough for timers to expire. They begin
/// with the run, and after each eighth of the `instants` at which the hosts are active. At the later
/// of these times, a server also loses its disk during a `short` outage.
pub(super) fn add_long_outages(
    plan: &Plan,
    instants: &[SimTime],
    short: SimDuration,
    classes: &mut Classes,
) {
    let long = SimDuration(round_down(plan.duration.0 / 3).max(1));
    let start = |eighths: usize| match eighths {
        0 => Some(SimTime::ZERO),
        _ => instants.get(instants.len() * eighths / 8).map(|at| SimTime(round_down(at.0))),
    };
    let starts = unique_in_order([4, 0, 2, 6, 1, 5, 3, 7].into_iter().filter_map(start));

    for (part, like) in parts(plan) {
        let mut add = |part, like, lasts| {
            for (phase, &at) in (0..).zip(&starts) {
                if at == SimTime::ZERO && matches!(part, Part::Disk(_)) {
                    continue;
                }
                let point = Point { at, fault: PointFault::Outage(part, Some(lasts)) };
                classes.add(ClassKey::LongOutage(like), point, &[Circumstance::Phase(phase)]);
            }
        };
        add(part, like, long);
        if let (Part::Server(host), Part::Server(like)) = (part, like) {
            add(Part::Cable(host), Part::Cable(like), long);
            if plan.hosts[host.index()].has_server || plan.has_registry(host) {
                add(Part::Disk(host), Part::Disk(like), short);
            }
        }
    }
}

/// Adds a repetition of each step, as if two administrators had had the same idea. A step that a
/// scenario may not have twice is left out, as is one without a fixed time.
pub(super) fn add_repeated_steps(document: &Document, plan: &Plan, classes: &mut Classes) {
    for (index, step) in plan.steps.iter().enumerate() {
        let point = Point { at: step.at, fault: PointFault::RepeatedStep(index) };
        if step.trigger.is_none()
            && step.drawn_from.is_none()
            && !step.action.facts.has::<PerformsLookups>()
            && plan.varied(&[point.added_fault(document, plan, SimDuration::ZERO).edit()]).is_ok()
        {
            classes.add(ClassKey::RepeatedStep(index), point, &[]);
        }
    }
}

/// Rounds a time in nanoseconds down to a whole number of hours, minutes, seconds or milliseconds,
/// whichever is the largest unit that changes it by less than a tenth.
pub(super) fn round_down(nanos: u64) -> u64 {
    let units = [3_600_000, 60_000, 1000, 1].map(|millis| SimDuration::from_millis(millis).0);
    units
        .into_iter()
        .map(|unit| nanos % unit)
        .find(|rest| *rest <= nanos / 10)
        .map_or(nanos, |rest| nanos - rest)
}
