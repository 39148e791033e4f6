//! Serializes what a page draws along its time axis: lanes, markers and the lead chart.

use super::messages::{Interner, micros};
use crate::format::pluralize;
use serde_json::{Value, json};
use winstorm_scenario::metrics::{EventOrigin, RunResult, Tally, TimeLane};

/// The maximum number of faults that are marked. The same limit applies separately to steps.
pub(super) const MARKS_MAX: usize = 2_000;
/// The maximum number of bars in the lead chart.
const BARS_MAX: f64 = 1440.0;
/// The maximum number of servers with their own color in the lead chart.
const SERVERS_MAX: usize = 3;

/// Converts seconds since the start of the run as [`micros`] converts a time.
pub(super) fn micros_of(seconds: f64) -> u64 {
    ((seconds * 1e9).round() as u64).div_ceil(1000)
}

/// Returns the lanes, and the list of states to which their spans refer by index.
///
/// The lanes of the timeline share `spans_max` spans equally, and so do the other lanes. A lane with
/// more changes than its share ends in an unknown state.
pub(super) fn lanes(result: &RunResult, spans_max: usize) -> (Value, Value) {
    let (mut states, mut lanes) = (Interner::default(), Vec::new());
    for (all, is_listed) in [(&result.lanes, true), (&result.activity.other_lanes, false)] {
        for TimeLane { name, host, spans } in all {
            let (shown, rest) = spans.split_at(spans.len().min(spans_max / all.len()));
            let shown = shown.iter().map(|(at, tone, text)| (*at, (Some(*tone), text.clone())));
            let omitted = format!("{} not shown", pluralize(rest.len() as u64, "later change"));
            let spans = shown.chain(rest.first().map(|first| (first.0, (None, omitted))));
            let (times, own): (Vec<_>, Vec<_>) =
                spans.map(|(at, state)| (micros(at), states.intern(state))).unzip();
            lanes.push(json!({
                "name": name, "host": host.map(|it| it.0), "listed": is_listed,
                "times": times, "states": own,
            }));
        }
    }
    (lanes.into(), json!(states.into_list()))
}

/// Returns the markers of the faults, steps and failures. The faults come first, in the order of
/// [`RunResult::faults`].
pub(super) fn marks(result: &RunResult) -> Value {
    let faults = result.faults.iter().take(MARKS_MAX).map(|it| {
        let label = if it.has_default_name { String::new() } else { format!("{}: ", it.name) };
        ("fault", micros_of(it.from), micros_of(it.until), label + &it.description)
    });
    let steps = result.notable.iter().filter(|it| it.by == EventOrigin::Step).take(MARKS_MAX);
    let steps = steps.map(|it| ("step", micros(it.at), micros(it.at), it.what.clone()));
    let failures = result.expectations.iter().filter_map(|it| {
        let at = micros(it.violation.as_ref()?.at);
        Some(("failure", at, at, format!("failed: {}", it.title())))
    });
    let mark = |(kind, at, until, title): (&str, u64, u64, String)| json!({ "kind": kind, "at": at, "until": until, "title": title });
    faults.chain(steps).chain(failures).map(mark).collect()
}

/// Returns the panels of the lead chart, as bars of equal width over the whole run.
pub(super) fn chart(result: &RunResult) -> Value {
    let (activity, end) = (&result.activity, result.sim_time.as_secs_f64());
    let width = (end / BARS_MAX).ceil().max(1.0);
    let count = (end / width).ceil().max(1.0) as usize;
    let index = |at: f64| ((at / width) as usize).min(count - 1);
    let bars = |tally: &Tally, without: &Tally| {
        let mut bars = vec![0; count];
        tally.iter().for_each(|&(at, n)| bars[index(at)] += n);
        without.iter().for_each(|&(at, n)| bars[index(at)] -= n);
        bars
    };
    let mut panels = Vec::new();
    if !activity.lookups.is_empty() {
        let layers = [
            ("failed or wrong", "troubled", bars(&activity.lookups, &activity.correct)),
            ("slower than 1 s", "slow", bars(&activity.correct, &activity.prompt)),
            ("within 1 s", "serving", bars(&activity.prompt, &Tally::new())),
        ];
        panels.push(json!({ "title": "lookups", "is_count": true, "layers": layers }));
    }
    // The servers of the busiest service show a failover as it reaches the clients.
    let total =
        |tally: &Tally| std::cmp::Reverse(tally.iter().map(|it| u64::from(it.1)).sum::<u64>());
    let busiest = activity.answers.iter().min_by_key(|it| total(&it.2)).map(|it| it.0);
    let servers = Vec::from_iter(activity.answers.iter().filter(|it| Some(it.0) == busiest));
    if let [(service, ..), _, ..] = servers[..] {
        let (named, rest) = servers.split_at(servers.len().min(SERVERS_MAX));
        let rest = Tally::from_iter(rest.iter().flat_map(|it| it.2.iter().copied()));
        let all = named
            .iter()
            .map(|it| (&*it.1, &it.2))
            .chain([("others", &rest)])
            .filter(|it| !it.1.is_empty());
        let layers = all
            .zip(0..)
            .map(|((name, tally), n)| (name, format!("series-{n}"), bars(tally, &Tally::new())));
        panels.push(json!({ "title": format!("{service} answers"), "is_count": true, "layers": Vec::from_iter(layers) }));
    }
    let points = &activity.differing_records;
    if !points.is_empty() {
        let mut peaks = vec![0; count];
        for (&(from, records), until) in
            points.iter().zip(points[1..].iter().map(|it| it.0).chain([end]))
        {
            peaks[index(from)..=index(until)]
                .iter_mut()
                .for_each(|it| *it = (records as u32).max(*it));
        }
        let layers = [("on which the servers disagree", "diverged", peaks)];
        panels.push(json!({ "title": "records", "is_count": false, "layers": layers }));
    }
    json!({ "bar": micros_of(width), "panels": panels })
}
