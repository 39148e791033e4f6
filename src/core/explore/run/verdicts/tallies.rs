//! Evaluates, at the end of a run, the conditions that count lookups over intervals and those on a
//! metric.
//!
//! With `window`, each window is evaluated separately. A window in which no lookup ended is
//! inconclusive. A condition that must always hold is inconclusive unless more than half of its
//! windows could be evaluated.

use super::checked::{Checked, CountsSoFar};
use super::signal::{Mode, VerdictWithDetail};
use crate::run::recording::active_intervals::ActiveIntervals;
use winstorm_base::figures::{grouped, metric_value, pluralize, value as with_unit};
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::metrics::lookups::{Lookup, LookupResult};
use winstorm_scenario::metrics::{Amount, Metric, Verdict};
use winstorm_scenario::{
    Figure, IntervalCondition, Limit, LimitValue, MetricCondition, Tally, View, amounts,
};
use winstorm_sim::HostId;

/// The lookup counts within one interval.
#[derive(Copy, Clone, Default, Debug)]
pub(crate) struct CountedLookups {
    /// The number of lookups that had the outcome being counted, such as a correct answer or a
    /// stale one.
    hits: u64,
    /// The total number of lookups counted, including those in `hits`.
    pub(crate) all: u64,
    /// The number of lookups in `all` that the client missed because it was down.
    missed: u64,
    /// Whether the counts satisfied the condition after the last lookup.
    held: Option<bool>,
    /// The time at which the condition last changed between satisfied and not satisfied. For an
    /// unmet goal, the time of the last lookup that counted against it.
    pub(crate) changed_at: Option<SimTime>,
}

impl CountedLookups {
    /// Returns whether the counts satisfy the condition.
    pub(crate) fn holds(&self, tally: &Tally) -> bool {
        self.holds_with_misses(tally, 0)
    }

    /// Returns whether the counts would satisfy the condition after `more` lookups without the
    /// outcome being counted.
    pub(crate) fn holds_with_misses(&self, tally: &Tally, more: u64) -> bool {
        (tally.holds)(self.hits, self.all + more)
    }

    /// Returns the number of lookups that keep the condition from having the value `wanted`. Returns `None`
    /// if it asks for something else than few lookups of some kind.
    pub(super) fn against(&self, tally: &Tally, wanted: bool) -> Option<Amount> {
        let ideal = [0, self.all].into_iter().find(|&hits| (tally.holds)(hits, self.all) == wanted);
        ideal.map(|hits| Amount::Count(self.hits.abs_diff(hits)))
    }
}

/// Divides an interval into windows of length `window`. The last window includes the remainder.
fn windows_of((from, until): (SimTime, SimTime), window: SimDuration) -> Vec<(SimTime, SimTime)> {
    let count = (until.since(from).0 / window.0.max(1)).max(1);
    let edge = |i: u64| if i == count { until } else { from + window * i };
    (0..count).map(|i| (edge(i), edge(i + 1))).collect()
}

/// The windows in which a [`Tally`] counts lookups, and the counts so far.
#[derive(Clone)]
pub(crate) struct TallyWindows {
    /// The length of a window, or `None` if each checked interval is a single window.
    pub(crate) length: Option<SimDuration>,
    /// The checked windows in order of time, and then those that a trigger may yet call for.
    windows: Vec<CountedInterval>,
    /// The number of checked windows.
    checked: usize,
    /// The indices of the `windows` that are in progress.
    active: ActiveIntervals,
}

impl TallyWindows {
    /// Divides the `checked` intervals into windows of the given `length`, which are counted
    /// separately.
    pub(crate) fn new(length: Option<SimDuration>, checked: &Checked) -> Self {
        let divide =
            |interval| length.map_or(vec![interval], |length| windows_of(interval, length));
        let mut spans = Vec::from_iter(checked.intervals.iter().copied().flat_map(divide));
        spans.sort();
        let checked_count = spans.len();
        for possible in checked.longest().map(divide) {
            // Whichever window turns out to be the last also includes a part of the next.
            spans.extend(possible.windows(2).map(|pair| (pair[0].0, pair[1].1)));
            spans.extend(possible);
        }
        let active = ActiveIntervals::new(&spans, SimDuration::ZERO);
        let windows = spans.into_iter().map(|span| (span, CountedLookups::default())).collect();
        TallyWindows { length, windows, checked: checked_count, active }
    }

    /// Returns the windows of the `checked` intervals with their counts at `now`, or `None` if one
    /// of them has not been counted.
    pub(crate) fn rescheduled(&self, checked: &Checked, now: SimTime) -> Option<Self> {
        let so_far = CountsSoFar::new(self.windows.iter().copied(), now);
        let mut new = TallyWindows::new(self.length, checked);
        for (span, counted) in &mut new.windows {
            *counted = so_far.of(*span)?;
        }
        Some(new)
    }

    /// Returns each window with its counts, in order of time.
    pub(crate) fn iter(&self) -> impl Iterator<Item = CountedInterval> {
        self.windows[..self.checked].iter().copied()
    }

    /// Returns the first window with lookups in which the condition does not have the value `wanted`.
    pub(super) fn first_failing(&self, tally: &Tally, wanted: bool) -> Option<CountedInterval> {
        self.iter().find(|(_, counted)| counted.all > 0 && counted.holds(tally) != wanted)
    }

    /// Counts a completed lookup in every window that contains its end time.
    ///
    /// Returns `true` if the lookup has set [`CountedLookups::changed_at`] of any window.
    #[inline]
    pub(crate) fn count(&mut self, tally: &Tally, mode: Mode, lookup: &Lookup) -> bool {
        let Lookup { client, ended: at, answer, .. } = *lookup;
        let is_goal = matches!(mode, Mode::Goal { .. });
        let mut has_changed = false;
        let is_missed = answer == LookupResult::ClientDown;
        if HostId(client).index_in(&tally.hosts).is_none() || is_missed && !tally.includes_missed {
            return false;
        }
        for index in self.active.advance_to(at) {
            let (_, counted) = &mut self.windows[index];
            let hit = u64::from((tally.counts)(answer));
            counted.hits += hit;
            counted.all += 1;
            counted.missed += u64::from(is_missed);
            let holds = counted.holds(tally);
            let fails_again = is_goal && !holds && !(tally.holds)(hit, 1);
            if counted.held.replace(holds) != Some(holds) || fails_again {
                (counted.changed_at, has_changed) = (Some(at), true);
            }
        }
        has_changed
    }
}

/// An interval and its lookup counts.
type CountedInterval = ((SimTime, SimTime), CountedLookups);

/// Evaluates a condition that limits the number of lookups. `all` holds the lookups counted in each
/// time interval.
///
/// The verdict is not negated for `Mode::Never`, so the caller must swap pass and fail in that
/// mode.
pub(crate) fn evaluate_tallies(
    tally: &Tally,
    mode: Mode,
    all: &[CountedInterval],
    end: SimTime,
) -> VerdictWithDetail {
    let seen: Vec<&CountedInterval> = all.iter().filter(|(_, counted)| counted.all > 0).collect();
    if seen.is_empty() {
        return (Verdict::Inconclusive, "no lookup finished in that period".into());
    }
    let text = |t: &CountedLookups| {
        let share = with_unit(t.hits as f64 * 100.0 / t.all as f64, "%");
        let missed = match t.missed {
            0 => String::new(),
            n => format!("; {} missed because the client was down", grouped(n)),
        };
        format!(
            "{} of {} {} ({share}{missed})",
            grouped(t.hits),
            pluralize(t.all, "lookup"),
            tally.outcome
        )
    };
    if matches!(mode, Mode::Goal { .. }) && all.iter().all(|((_, until), _)| *until > end) {
        return (Verdict::Inconclusive, "the run ended before the deadline".into());
    }
    let failing = seen.iter().find(|(_, t)| !t.holds(tally));
    let holding = seen.iter().find(|(_, t)| t.holds(tally));
    match (mode, failing, holding) {
        // A single window that satisfies the condition is enough; for a goal, the windows end at
        // its deadline.
        (Mode::Reach | Mode::Goal { .. }, _, Some(((from, _), t))) => {
            (Verdict::Pass, format!("{}, starting at {from:#}", text(t)))
        }
        (Mode::Never, _, Some((_, t))) => (Verdict::Pass, text(t)),
        (_, Some(((from, until), t)), _) => {
            (Verdict::Fail, text(t) + &amounts::during((*from, *until), end))
        }
        (_, None, _) => {
            let hits = seen.iter().map(|(_, counted)| counted.hits).sum();
            let all = seen.iter().map(|(_, counted)| counted.all).sum();
            let missed = seen.iter().map(|(_, counted)| counted.missed).sum();
            (
                Verdict::Pass,
                text(&CountedLookups { hits, all, missed, ..CountedLookups::default() }),
            )
        }
    }
}

/// Downgrades a passing verdict to inconclusive if at least half of the time windows contain no
/// counted lookups.
pub(crate) fn account_for_empty_windows(
    (verdict, detail): VerdictWithDetail,
    mode: Mode,
    windows: &TallyWindows,
) -> VerdictWithDetail {
    let silent = windows.iter().filter(|(_, counted)| counted.all == 0).count();
    let each = matches!(mode, Mode::Always | Mode::Never);
    if silent == 0 || !each || verdict != Verdict::Pass {
        return (verdict, detail);
    }
    let all = windows.iter().count();
    let detail = format!("{detail}; {silent} of {all} windows had no lookups to check");
    (if silent * 2 >= all { Verdict::Inconclusive } else { verdict }, detail)
}

/// Evaluates `condition` over `intervals`, each given by its start and end.
///
/// The verdict says whether the condition held, so for `Mode::Never` the caller must invert it.
pub(crate) fn evaluate_intervals(
    condition: &IntervalCondition,
    mode: Mode,
    intervals: &[(SimTime, SimTime)],
    view: &View<'_>,
    end: SimTime,
) -> VerdictWithDetail {
    let evaluate = |&(from, until): &(SimTime, SimTime)| {
        let within = (from, until.min(end));
        match (condition.inconclusive_reason)(view, within) {
            Some(why) => (Verdict::Inconclusive, why.into()),
            None => {
                let (holds, seen) = (condition.evaluate)(view, within);
                (if holds { Verdict::Pass } else { Verdict::Fail }, seen)
            }
        }
    };
    let all = Vec::from_iter(intervals.iter().filter(|(from, _)| *from <= end).map(evaluate));
    // A single interval decides the verdict, by either reaching or violating the condition.
    let decides = if mode == Mode::Always { Verdict::Fail } else { Verdict::Pass };
    let with = |wanted| all.iter().find(|(verdict, _)| *verdict == wanted);
    let found = with(decides).or(with(Verdict::Inconclusive)).or(all.first()).cloned();
    found.unwrap_or((Verdict::Inconclusive, "the run ended before the checked period".into()))
}

/// Returns the start of the first failing interval and the time of its violation, or `None` if the
/// condition has the value `wanted` in every interval.
///
/// If the violation cannot be undone by later events, its time is the moment at which it
/// occurred. Otherwise, it is the end of the interval.
pub(crate) fn failed_interval(
    condition: &IntervalCondition,
    wanted: bool,
    intervals: &[(SimTime, SimTime)],
    view: &View<'_>,
    end: SimTime,
) -> Option<(SimTime, SimTime)> {
    let fails =
        |from, until: SimTime| (condition.evaluate)(view, (from, until.min(end))).0 != wanted;
    let &(from, until) =
        intervals.iter().find(|&&(from, until)| from <= end && fails(from, until))?;
    let mut valid = from;
    let mut broken = until.min(end);
    if (condition.is_final)(!wanted) && !fails(from, from) {
        while valid.0 + 1 < broken.0 {
            let middle = SimTime(valid.0.midpoint(broken.0));
            *(if fails(from, middle) { &mut broken } else { &mut valid }) = middle;
        }
    }
    Some((from, broken))
}

/// Returns `true` if the result of checking a metric against its limit can no longer change during
/// the run. `holds` is the current result.
///
/// For example, a metric that never decreases cannot get back under an upper limit that it has
/// exceeded.
pub(crate) fn metric_is_final(
    MetricCondition { definition, figure, limit, .. }: &MetricCondition,
    holds: bool,
) -> bool {
    let grows = match (figure, definition) {
        (Figure::Count, _) => true,
        (Figure::Max, Some(metric)) => !metric.may_fall,
        _ => false,
    };
    grows && limit.is_final(holds)
}

/// Returns the verdict on a metric, with a detail that gives its title, value and limits.
pub(crate) fn evaluate_metric(
    measured: &MetricCondition,
    mode: Mode,
    metrics: &[Metric],
) -> VerdictWithDetail {
    let &MetricCondition { definition, ref name, ref figure, ref limit } = measured;
    let found = metrics.iter().find(|m| m.name == *name);
    let counted = definition.is_some_and(MetricDefinition::is_counted_when_seen);
    let (value, which) = match (found, figure) {
        (Some(metric), Figure::Count) => (metric.n as f64, "number of values"),
        (Some(metric), Figure::Min) => (metric.min, "minimum"),
        (Some(metric), Figure::P50) => (metric.p50, "median"),
        (Some(metric), Figure::P90) => (metric.p90, "p90"),
        (Some(metric), Figure::P99) => (metric.p99, "p99"),
        (Some(metric), Figure::Max) => (metric.max, "maximum"),
        // The metric was collected, but nothing of its kind occurred.
        (None, Figure::Count) => (0.0, "number of values"),
        (None, _) if counted => (0.0, ""),
        (None, _) => return (Verdict::Inconclusive, "the metric has no values in this run".into()),
    };
    let is_open = *figure != Figure::Count && found.is_some_and(|metric| metric.is_lower_bound);
    let verdict = judge_value(value, is_open, limit);
    let unit = match (figure, found, definition) {
        (Figure::Count, ..) => "1",
        (_, Some(metric), _) => metric.unit.as_str(),
        (_, None, definition) => definition.map_or("1", |definition| definition.unit),
    };
    let which = match found {
        Some(metric) if *figure != Figure::Count && metric.n > 1 => {
            format!("{which} of {} values is ", metric.n)
        }
        _ if *figure == Figure::Count => format!("{which} is "),
        _ => String::new(),
    };
    let bounds = limit.describe(|bound| metric_value(in_unit(bound), unit));
    let text = metric_value(value, unit);
    let wanted = if mode == Mode::Never { "must never be" } else { "expected" };
    let (at_least, open) = match unit {
        _ if !is_open => ("", ""),
        "s" => ("at least ", "; the wait was cut short"),
        _ => ("at least ", "; the run ended first"),
    };
    (verdict, format!("{}: {which}{at_least}{text} ({wanted} {bounds}){open}", measured.title()))
}

/// Compares `value` with `limit`. If the value is only a lower bound, an upper limit that holds may
/// yet be exceeded, and a lower limit that fails may yet be met.
fn judge_value(value: f64, is_lower_bound: bool, limit: &Limit) -> Verdict {
    let Limit { at_least, at_most } = limit;
    let holds = at_least.is_none_or(|low| value >= in_unit(low))
        && at_most.is_none_or(|high| value <= in_unit(high));
    let may_be_exceeded = holds && at_most.is_some();
    let may_be_met = at_least.is_some_and(|low| value < in_unit(low));
    if is_lower_bound && (may_be_exceeded || may_be_met) {
        Verdict::Inconclusive
    } else if holds {
        Verdict::Pass
    } else {
        Verdict::Fail
    }
}

/// Converts a limit to the unit of metrics: seconds, a count or a percentage.
fn in_unit(value: LimitValue) -> f64 {
    match value {
        LimitValue::Duration(d) => d.as_secs_f64(),
        LimitValue::Count(n) => n as f64,
        LimitValue::Share(odds) => {
            f64::from(odds.numerator) * 100.0 / f64::from(odds.denominator.max(1))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at_most(name: &str, figure: Figure, value: LimitValue) -> MetricCondition {
        let definition = winstorm_scenario::metrics::Catalogue::default().find(name);
        let limit = Limit { at_least: None, at_most: Some(value) };
        MetricCondition { definition, name: name.into(), figure, limit }
    }

    #[test]
    fn a_metric_verdict_is_a_whole_sentence() {
        let metric = |name: &str, unit: &str, n, max| {
            let (name, unit, [min, p50, p90, p99]) = (name.into(), unit.into(), [1., 1.5, 2., 3.]);
            Metric {
                name,
                unit,
                n,
                min,
                p50,
                p90,
                p99,
                max,
                is_lower_bound: false,
                dispersion: None,
            }
        };
        let metrics = [
            metric("wins.positive_responses", "1", 1, 157.0),
            metric("net.bytes", "bytes", 1, 2244.0),
            metric("lookup.time", "s", 125, 4.5),
        ];
        let evaluated = |name, figure, value| {
            evaluate_metric(&at_most(name, figure, value), Mode::Always, &metrics)
        };
        let (verdict, text) =
            evaluated("wins.positive_responses", Figure::Max, LimitValue::Count(3));
        assert_eq!(verdict, Verdict::Fail);
        assert_eq!(text, "wins.positive_responses: 157 (expected at most 3)");
        let text = evaluated("net.bytes", Figure::Max, LimitValue::Count(100_000)).1;
        assert_eq!(text, "Network traffic: 2,244 bytes (expected at most 100,000 bytes)");
        let limit = LimitValue::Duration(SimDuration::from_secs(5));
        let text = evaluated("lookup.time", Figure::P90, limit).1;
        assert_eq!(text, "Lookup time: p90 of 125 values is 2 s (expected at most 5 s)");
        let text = evaluated("events.4319", Figure::Max, LimitValue::Count(0)).1;
        assert_eq!(text, "Event 4319: 0 (expected at most 0)");
        assert!(evaluated("replication.lag", Figure::Max, limit).0 == Verdict::Inconclusive);
    }

    #[test]
    fn an_exceeded_limit_is_final_only_if_the_metric_cannot_fall() {
        let second = LimitValue::Duration(SimDuration::from_secs(1));
        let is_final = |name| metric_is_final(&at_most(name, Figure::Max, second), false);
        for grows in ["loss.unresolved_time", "lookup.time", "lookup.failed"] {
            assert!(is_final(grows), "{grows}");
        }
        for may_fall in ["lookup.success", "fault.outage.convergence_time", "name.still_unresolved"]
        {
            assert!(!is_final(may_fall), "{may_fall}");
        }
    }
}
