//! Describes the period on which a page opens, which the run's account has chosen, and finds its worst
//! moment.

use super::lanes::{Mark, MarkKind, fault_mark, micros_of};
use super::messages::micros;
use crate::format::{clock, duration, pluralize};
use crate::sections::headline;
use crate::sections::timeline::interruptions;
use serde::Serialize;
use ts_rs::TS;
use winstorm_base::SortedMap;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Focus, LaneTone, RunResult, TimeLane};

/// The moment and period that a page shows first. Times are in microseconds.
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
    /// Sentences about the services that were interrupted, and the records that differed or were lost.
    losses: Vec<String>,
}

/// Returns the opening of the pages of `result`. The incident behind `metric` goes before any other.
pub(super) fn opening(result: &RunResult, plan: &Plan, metric: Option<&str>) -> Opening {
    let end = micros(result.end());
    let chosen = metric.and_then(|name| Focus::on_metric(result, name));
    let Some(focus) = chosen.as_ref().or(result.account.opening.as_ref()) else {
        // By a third of a run, the network has usually started.
        let calm = micros_of((result.sim_time.as_secs_f64() / 3.0).floor());
        let at = plan.impact_since.map_or(calm, micros);
        return Opening { at, from: 0, until: end, cause: None, losses: Vec::new() };
    };
    let (start, stop) = (micros(focus.event.from), micros(focus.event.until));
    let cause = match focus.fault {
        Some(_) => Some(fault_mark(&focus.event)),
        None if focus.event.name.is_empty() => None,
        None => {
            let title = focus.event.name.clone();
            Some(Mark { kind: MarkKind::Step, at: start, until: stop, title, fault: None })
        }
    };
    let (from, until) = (micros(focus.from).min(start), micros(focus.until));
    let last = if stop > start { stop.min(until) } else { until };
    let failure = result.first_failure().and_then(|failure| failure.violation.as_ref());
    let failure =
        failure.filter(|one| one.at < result.end() && (chosen.is_none() || focus.shows(one.at)));
    let mut lost_edits =
        result.charts.activity.tracked_values.iter().filter_map(|value| value.loss.as_ref());
    let at = match failure {
        _ if focus.fault.is_none() && lost_edits.any(|loss| loss.first == focus.event.from) => {
            start
        }
        None => worst_moment(result, start, last),
        // The first lookup that fails is usually that of one victim among many.
        Some(one) if one.lookup.is_some() => worst_moment(result, micros(one.at), last),
        Some(one) => micros(one.at),
    };
    // A failure may be dated before the lookup that revealed it, or long after the recovery.
    let from = from.min(at);
    let until = until.max(at + (at - from) / 5 + 1).min(end);
    Opening { at, from, until, cause, losses: losses(result, focus, until) }
}

/// Describes the interruptions in the period of `focus`. Changes that were lost by `until` follow the first
/// of them.
fn losses(result: &RunResult, focus: &Focus, until: u64) -> Vec<String> {
    let mut sentences = interruptions(result, focus);
    sentences.extend(disagreement(result, focus));
    let start = micros(focus.event.from);
    for value in result.charts.activity.tracked_values.iter().rev() {
        let Some(loss) =
            value.loss.as_ref().filter(|loss| (start..=until).contains(&micros(loss.at)))
        else {
            continue;
        };
        let (changes, at) = (pluralize(loss.count, "change"), clock(loss.at.as_secs_f64()));
        let sentence = format!("{changes} to {} on {} lost at {at}", value.name, loss.host);
        sentences.insert(sentences.len().min(1), sentence);
    }
    if !result.timeline.storms.is_empty()
        && let Some(wait @ (since, found)) =
            headline::of_storm(result).and_then(|storm| storm.period)
        && since <= focus.until
        && found.is_none_or(|found| focus.from <= found)
    {
        sentences.push(format!(
            "Hosts could not be found for up to {} after booting",
            duration(result.length_of(&wait).as_secs_f64())
        ));
    }
    sentences
}

/// Says when the servers caught up that the fault of `focus` had separated, if they disagreed.
fn disagreement(result: &RunResult, focus: &Focus) -> Option<String> {
    if !focus.event.separates_servers {
        return None;
    }
    let healed = focus.event.until;
    let disagrees = |lane: &&TimeLane| {
        let span = lane.spans.iter().rfind(|(at, ..)| *at < healed);
        lane.host.is_some() && span.is_some_and(|&(_, tone, _)| tone == LaneTone::Diverged)
    };
    let lanes = result.charts.lanes.iter().chain(&result.charts.activity.other_lanes);
    let servers = match &Vec::from_iter(lanes.filter(disagrees))[..] {
        [] | [_] => return None,
        [one, other] => format!("Servers {} and {}", one.name, other.name),
        many => pluralize(many.len() as u64, "server"),
    };
    Some(match focus.recoveries(result).first().map(|recovery| recovery.period) {
        Some((from, Some(until))) if from < until => {
            let until = clock(until.as_secs_f64().floor());
            format!("{servers} had different records, and caught up at {until}")
        }
        _ => format!("{servers} had different records"),
    })
}

/// Returns a moment from `from` to `until` at which the lanes show the most damage.
fn worst_moment(result: &RunResult, from: u64, until: u64) -> u64 {
    let until = until.max(from);
    // The change of the damage at each time.
    let mut changes = SortedMap::from_iter([(from, 0), (until, 0)]);
    for lane in result.charts.lanes.iter().chain(&result.charts.activity.other_lanes) {
        let mut previous = 0;
        for (at, tone, text) in lane.spans.iter().take_while(|(at, ..)| micros(*at) < until) {
            let damage: i64 = match tone {
                // Two owners can corrupt data, which is worse than any number of outages.
                LaneTone::Troubled if lane.host.is_none() && text.is_split_brain() => 1 << 32,
                LaneTone::Troubled => 400,
                // Without its owner, a resource is out of service. A host may be off on purpose.
                LaneTone::Off if lane.host.is_none() => 400,
                LaneTone::Off | LaneTone::FailedOver => 100,
                // Servers also disagree for a while in a healthy network.
                LaneTone::Diverged => 1,
                LaneTone::On | LaneTone::Serving | LaneTone::Booting => 0,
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
