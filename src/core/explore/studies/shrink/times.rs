//! Reductions of time: an earlier end, shorter pauses, rounder numbers and small shifts.

use super::candidate::{Candidate, Counterexample, PropertyKind};
use crate::studies::scenario_text::node::{ACTION_LISTS, NodeForm, NodePath, ScenarioNode};
use winstorm_base::{RngStream, SimDuration, SimTime, sort_by_key};
use winstorm_language::grammar::Kind;
use winstorm_language::tables::{FaultKeys, ScenarioKeys};
use winstorm_language::values;
use winstorm_scenario::amounts;

// All times in this module are in nanoseconds.
const MILLI: u64 = SimDuration::from_millis(1).0;
const SECOND: u64 = 1000 * MILLI;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
/// The granularities to which times are rounded, coarsest first.
const GRAINS: [u64; 10] =
    [DAY, HOUR, 10 * MINUTE, MINUTE, 10 * SECOND, SECOND, 100 * MILLI, 10 * MILLI, MILLI, 1000];
/// The divisor that determines which pauses the shrinker tries to shorten. A pause qualifies if it
/// lasts at least `1 / PAUSES_MAX` of the run.
const PAUSES_MAX: u64 = 8;

/// Formats a time to the nanosecond, such as `1h 5min 0.25s`.
pub(crate) fn exactly(time: u64) -> String {
    let large = [(time / DAY, "d"), (time % DAY / HOUR, "h"), (time % HOUR / MINUTE, "min")];
    let large = large.iter().filter(|(count, _)| *count > 0);
    let mut words: Vec<String> = large.map(|(count, unit)| format!("{count}{unit}")).collect();
    let rest = time % MINUTE;
    let (size, unit) = if (1..SECOND).contains(&time) { (MILLI, "ms") } else { (SECOND, "s") };
    if rest > 0 || time == 0 {
        let number = format!("{}.{:09}", rest / size, rest % size * (SECOND / size));
        words.push(format!("{}{unit}", number.trim_end_matches('0').trim_end_matches('.')));
    }
    words.join(" ")
}

pub(crate) fn time_form(time: u64) -> NodeForm {
    NodeForm::Text(exactly(time))
}

/// Returns the lower and upper bound of a time or duration range, in nanoseconds. For a single
/// value, both bounds are that value.
pub(super) fn ends_of(node: &ScenarioNode) -> Option<(u64, u64)> {
    values::time_range(node.text()?).ok().map(|(low, high)| (low.0, high.0))
}

/// Returns the time or duration at `key`, unless it is a range.
pub(super) fn time_at(table: &ScenarioNode, key: &str) -> Option<u64> {
    ends_of(table.get(key)?).filter(|(low, high)| low == high).map(|(low, _)| low)
}

/// Returns the largest rounding unit, such as a day, an hour or a second, that is not longer than
/// `time`. Both values are in nanoseconds.
pub(super) fn grain_within(time: u64) -> u64 {
    GRAINS.into_iter().find(|&grain| grain <= time).unwrap_or(1)
}

fn is_moment(node: &ScenarioNode) -> bool {
    matches!(node.kind, Kind::Time | Kind::TimeRange | Kind::Moment) && ends_of(node).is_some()
}

/// Returns the paths of all faults and steps, in chronological order.
pub(super) fn action_paths(scenario: &ScenarioNode) -> Vec<NodePath> {
    let lists = ACTION_LISTS.iter().filter_map(|list| scenario.index_of(list));
    let each =
        |list: usize| (0..scenario.children[list].children.len()).map(move |at| vec![list, at]);
    let mut all: Vec<NodePath> = lists.flat_map(each).collect();
    sort_by_key(&mut all, |path| time_at(scenario.at(path), FaultKeys::AT));
    all
}

/// Returns candidates that end the run soon after the failure. They leave a margin, because a
/// smaller scenario may take longer to fail.
pub(super) fn earlier_ends(best: &Counterexample) -> Vec<Candidate> {
    if best.property == PropertyKind::Liveness {
        return Vec::new();
    }
    let at = best.violated_at.0;
    let whole = best.plan.duration.0;
    let ends = [at + at / 8 + SECOND, 2 * at, whole / 2, whole / 4 * 3];
    let ends = ends.map(|end| end.max(SECOND).next_multiple_of(grain_within(end / 4)));
    ends.into_iter().filter(|&end| end < whole).map(ending_at).collect()
}

pub(super) fn ending_at(end: u64) -> Candidate {
    Candidate::new(
        format!("end the run after {}", amounts::time(SimDuration(end))),
        move |scenario| end_at(scenario, end),
    )
}

fn end_at(scenario: &mut ScenarioNode, end: u64) {
    scenario.set(ScenarioKeys::DURATION, time_form(end));
    let is_late =
        |node: &ScenarioNode| is_moment(node) && ends_of(node).is_some_and(|(low, _)| low >= end);
    let mut late = scenario.paths(|node| node.key == FaultKeys::UNTIL && is_late(node));
    let begins_late = |path: &NodePath| scenario.at(path).get(FaultKeys::AT).is_some_and(is_late);
    late.extend(action_paths(scenario).into_iter().filter(begins_late));
    scenario.cut(&late);
}

/// Returns candidates that shorten a long pause by moving everything after it earlier. A pause that
/// ends at a time named in an expectation is kept, because the expectation deliberately allows that
/// much time.
pub(super) fn shorter_pauses(best: &Counterexample) -> Vec<Candidate> {
    let scenario = &best.scenario;
    let mut marks = vec![0];
    let mut granted = Vec::new();
    for path in scenario.paths(is_moment) {
        let ends = <[u64; 2]>::from(ends_of(scenario.at(&path)).expect("a moment is a time"));
        marks.extend(ends);
        if scenario.section(&path) == ScenarioKeys::EXPECT {
            granted.extend(ends);
        }
    }
    for fault in scenario.children_of(ScenarioKeys::FAULT) {
        if let Some(at) = time_at(fault, FaultKeys::AT)
            && let Some(lasts) = time_at(fault, FaultKeys::LASTS)
        {
            marks.push(at + lasts);
        }
    }
    marks.sort_unstable();

    let pause_min = (best.plan.duration.0 / PAUSES_MAX).max(10 * SECOND);
    let mut candidates = Vec::new();
    for pair in marks.windows(2) {
        let until = pair[1];
        let pause = until - pair[0];
        if pause >= pause_min && !granted.contains(&until) {
            candidates.push(moved_earlier(until, pause / 8 * 7));
            candidates.push(moved_earlier(until, pause / 2));
        }
    }
    candidates
}

/// Returns a candidate that moves the time `from` and all later ones earlier by about `by`.
fn moved_earlier(from: u64, by: u64) -> Candidate {
    let by = by - by % grain_within(by / 2);
    let description = format!(
        "move everything from {} onward {} earlier",
        amounts::clock(SimTime(from)),
        amounts::time(SimDuration(by))
    );
    Candidate::new(description, move |scenario| {
        retime(scenario, |time| if time >= from { time - by } else { time });
    })
}

/// Maps every time in a scenario through `moved`, including the ends of faults and of the run.
fn retime(scenario: &mut ScenarioNode, moved: impl Fn(u64) -> u64) {
    for path in action_paths(scenario) {
        let entry = scenario.at_mut(&path);
        if let Some(at) = time_at(entry, FaultKeys::AT)
            && let Some(lasts) = time_at(entry, FaultKeys::LASTS)
        {
            let shortened = moved(at + lasts).saturating_sub(moved(at)).max(1);
            entry.set(FaultKeys::LASTS, time_form(shortened));
        }
    }
    scenario.change_all(&mut |node| {
        if is_moment(node)
            && let Some((low, high)) = ends_of(node)
        {
            node.form = if low == high {
                time_form(moved(low))
            } else {
                NodeForm::Text([low, high].map(|end| exactly(moved(end))).join(".."))
            };
        }
    });
    let end = time_at(scenario, ScenarioKeys::DURATION).unwrap_or_default();
    scenario.set(ScenarioKeys::DURATION, time_form(moved(end)));
}

/// Returns the path and value of each time and fault duration in the scenario. Random ranges and
/// the times inside expectations are left out.
fn free_times(scenario: &ScenarioNode) -> Vec<(NodePath, u64)> {
    let mut times = Vec::new();
    for path in scenario.paths(|node| is_moment(node) || node.key == FaultKeys::LASTS) {
        if scenario.section(&path) != ScenarioKeys::EXPECT
            && let Some((low, high)) = ends_of(scenario.at(&path))
            && low == high
        {
            times.push((path, low));
        }
    }
    times
}

/// Returns candidates that round the scenario's times. The first candidates round all times
/// together, and the rest round one time each. Coarser roundings come first.
pub(super) fn rounder_times(best: &Counterexample) -> Vec<Candidate> {
    let times = free_times(&best.scenario);
    let mut all = Vec::new();
    let is_finer = |time: u64, grain: u64| time > grain && !time.is_multiple_of(grain);
    for grain in [MINUTE, SECOND, MILLI] {
        let finer =
            Vec::from_iter(times.iter().filter(|(_, time)| is_finer(*time, grain)).cloned());
        if finer.len() > 1 {
            all.push(Candidate::new(
                format!("round all times to {}", amounts::time(SimDuration(grain))),
                move |scenario| {
                    for (path, time) in &finer {
                        scenario.at_mut(path).form = time_form(time - time % grain);
                    }
                },
            ));
        }
    }

    for (path, time) in times {
        let ways = if best.property == PropertyKind::Invariant { 2 } else { 1 };
        let near =
            |grain| [time - time % grain, time.next_multiple_of(grain)].into_iter().take(ways);
        for round in GRAINS.into_iter().filter(|&grain| is_finer(time, grain)).flat_map(near) {
            let description = format!("{} = {}", best.scenario.name_of(&path), exactly(round));
            let path = path.clone();
            all.push(Candidate::new(description, move |scenario| {
                scenario.at_mut(&path).form = time_form(round)
            }));
        }
    }
    all
}

/// Picks one of the scenario's times at random and moves it by a random amount, from milliseconds
/// to minutes. If that time starts a fault or step, all later faults and steps may move with it.
///
/// Removing part of a scenario can change its timing so that a race no longer occurs. Moving a time
/// can bring the race back.
pub(super) fn shift(scenario: &mut ScenarioNode, property: PropertyKind, stream: &mut RngStream) {
    let times = free_times(scenario);
    let Some((path, time)) = times.get(stream.below(times.len().max(1) as u64) as usize) else {
        return;
    };

    let reach = (time >> stream.below(9)).max(MILLI);
    let by = stream.below(reach);
    let by = by - by % grain_within(reach / 64);
    let is_later = property == PropertyKind::Invariant && stream.below(2) == 0;
    let moved = |time: u64| if is_later { time + by } else { time.saturating_sub(by) };

    let is_begin = |path: &NodePath| scenario.at(path).key == FaultKeys::AT;
    let takes_others = is_begin(path) && stream.below(2) == 0;
    let moves = times.iter().filter(|(other_path, other_time)| {
        other_path == path || takes_others && is_begin(other_path) && other_time >= time
    });
    for (path, time) in Vec::from_iter(moves) {
        scenario.at_mut(path).form = time_form(moved(*time));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn a_formatted_time_round_trips(time in 0..400 * DAY, grain in 0..GRAINS.len()) {
            for time in [time, time % GRAINS[grain], time - time % GRAINS[grain]] {
                assert_eq!(values::duration(&exactly(time)).ok(), Some(SimDuration(time)));
            }
        }
    }
}
