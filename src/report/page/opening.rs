//! Chooses the moment and the period at which a page opens: the first failure, or else the worst damage.

use super::lanes::{Mark, MarkKind, fault_mark, micros_of};
use super::messages::micros;
use crate::focus::Focus;
use crate::format::{clock, pluralize};
use crate::timeline::{describe_interruptions, entries, interruptions};
use serde::Serialize;
use ts_rs::TS;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::metrics::{FaultSpan, LaneTone, RunResult};

/// What a page shows first. Times are in microseconds.
#[derive(Serialize, TS)]
pub struct Opening {
    /// The moment that the map shows.
    pub at: u64,
    /// The start of the period that the timeline shows.
    pub from: u64,
    /// The end of that period.
    pub until: u64,
    /// The fault, storm or step that the period is about, if the run has one there.
    pub cause: Option<Mark>,
    /// Sentences about the services that were interrupted and the changes that were lost.
    losses: Vec<String>,
}

/// Returns the opening of the pages of `result`. `change_at` is the time of the change that the scenario's
/// impact analysis is about, if it has one.
pub(super) fn opening(result: &RunResult, change_at: Option<SimTime>) -> Opening {
    let end = micros(SimTime::ZERO + result.sim_time);
    // A failure at the very end, such as that of a metric, says nothing about when things went wrong.
    let violations = result.expectations.iter().filter_map(|one| one.violation.as_ref());
    let first = violations
        .filter(|violation| micros(violation.at) < end)
        .min_by_key(|violation| violation.at);
    let failure = first.map(|violation| violation.at);
    let focus = match failure {
        Some(at) => focus_before(result, at.as_secs_f64()),
        None => Focus::of(result),
    };
    let failure = failure.map(micros);
    let Some(focus) = focus.filter(|focus| !focus.cause.name.is_empty()) else {
        // By a third of a run, the network has usually started.
        let calm = micros_of((result.sim_time.as_secs_f64() / 3.0).floor());
        let (from, until) =
            failure.map_or((0, end), |at| (at / 2, (at + at / 2 + end / 50).min(end)));
        let at = failure.or(change_at.map(micros)).unwrap_or(calm);
        return Opening { at, from, until, cause: None, losses: losses(result, None, from, until) };
    };
    let cause = match focus.fault {
        Some(index) => fault_mark(&result.faults[index]),
        None => Mark {
            kind: MarkKind::Step,
            at: micros_of(focus.cause.from),
            until: micros_of(focus.cause.until),
            title: focus.cause.name.clone(),
            fault: None,
        },
    };
    let (from, until) = (micros_of(focus.from).min(cause.at), micros_of(focus.until));
    let last = if cause.until > cause.at { cause.until.min(until) } else { until };
    let at = match failure {
        None => worst_moment(result, cause.at, last),
        // The first lookup that fails is usually that of one victim among many.
        Some(at) if at < last && first.is_some_and(|violation| violation.lookup.is_some()) => {
            worst_moment(result, at, last)
        }
        Some(at) => at,
    };
    let until = until.max(at + (at - from) / 5).min(end);
    let losses = losses(result, Some(&focus.cause), from, until);
    Opening { at, from, until, cause: Some(cause), losses }
}

/// Describes the services that `cause` interrupted or, if there are none, all that were interrupted between
/// `from` and `until`. Changes that were lost in that period follow the first service.
fn losses(result: &RunResult, cause: Option<&FaultSpan>, from: u64, until: u64) -> Vec<String> {
    let mut sentences = cause.map_or(Vec::new(), |cause| interruptions(result, cause));
    if sentences.is_empty() {
        let is_shown = |&(start, end): &Period| {
            micros(start) <= until && end.is_none_or(|end| micros(end) >= from)
        };
        sentences = describe_interruptions(result, &|service| {
            service.periods.iter().map(|&(period, _)| period).filter(is_shown).collect()
        });
    }
    if let Some(value) = &result.activity.tracked_value
        && let Some(loss) =
            value.loss.as_ref().filter(|loss| (from..=until).contains(&micros(loss.at)))
    {
        let (changes, at) = (pluralize(loss.count, "change"), clock(loss.at.as_secs_f64()));
        let sentence = format!("{changes} to {} on {} lost at {at}", value.name, loss.host);
        sentences.insert(sentences.len().min(1), sentence);
    }
    sentences
}

/// Returns the focus for a failure at the time `failure`, in seconds: the usual one if its period contains
/// the failure, or else that on the last fault or step before it.
fn focus_before(result: &RunResult, failure: f64) -> Option<Focus> {
    let usual =
        Focus::of(result).filter(|focus| (focus.cause.from..=focus.until).contains(&failure));
    if usual.is_some() {
        return usual;
    }
    match result.faults.iter().rposition(|fault| fault.from <= failure && !fault.had_no_effect) {
        Some(index) => Some(Focus::on_fault(result, index)),
        None => {
            let step =
                entries(result).into_iter().rfind(|entry| entry.step && entry.at <= failure)?;
            Some(Focus::on_step(result, step))
        }
    }
}

/// Returns a moment from `from` to `until` at which the lanes show the most damage.
fn worst_moment(result: &RunResult, from: u64, until: u64) -> u64 {
    let until = until.max(from);
    // The change of the damage at each time.
    let mut changes = SortedMap::from_iter([(from, 0), (until, 0)]);
    for lane in result.lanes.iter().chain(&result.activity.other_lanes) {
        let mut previous = 0;
        for (at, tone, _) in lane.spans.iter().take_while(|(at, ..)| micros(*at) < until) {
            let damage: i64 = match tone {
                LaneTone::Troubled => 4,
                // Without its owner, a resource is out of service. A host may be off on purpose.
                LaneTone::Off if lane.host.is_none() => 4,
                LaneTone::Off | LaneTone::FailedOver => 1,
                LaneTone::On | LaneTone::Serving | LaneTone::Diverged | LaneTone::Booting => 0,
            };
            if damage != previous {
                *changes.entry(micros(*at).max(from)).or_default() += damage - previous;
            }
            previous = damage;
        }
    }
    let changes = Vec::from_iter(changes);
    let (mut damage, mut worst, mut moment) = (0, -1, from);
    for pair in changes.windows(2) {
        let ((start, change), (next, _)) = (pair[0], pair[1]);
        damage += change;
        if damage > worst {
            (worst, moment) = (damage, round_time(start, next));
        }
    }
    moment
}

/// Returns a time early in the period from `from` to `until` that is easy to read.
fn round_time(from: u64, until: u64) -> u64 {
    let rounded = [60_000_000, 1_000_000, 1_000].map(|unit| (from + 1).next_multiple_of(unit));
    rounded.into_iter().find(|&time| time < until).unwrap_or(from)
}
