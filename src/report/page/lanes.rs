//! Serializes what a page draws along its time axis: lanes, markers and the lead chart.

use super::messages::{Interner, micros};
use crate::format::pluralize;
use serde::Serialize;
use ts_rs::TS;
use winstorm_scenario::metrics::catalogue::DIFFERING_RECORDS;
use winstorm_scenario::metrics::{EventOrigin, FaultSpan, LaneTone, RunResult, Tally, TimeLane};

/// The maximum number of faults that are marked. The same limit applies separately to steps.
pub(super) const MARKS_MAX: usize = 2_000;
/// The maximum number of bars in the lead chart.
const BARS_MAX: f64 = 1440.0;
/// The maximum number of servers with their own color in the lead chart.
const SERVERS_MAX: usize = 3;

/// The lanes of a run, and the states to which the lanes refer by index.
pub(super) struct Lanes {
    pub lanes: Vec<Lane>,
    pub states: Vec<State>,
}

/// The state over time of a host or a resource.
#[derive(Serialize, TS)]
pub(super) struct Lane {
    name: String,
    host: Option<u32>,
    /// Whether the timeline shows the lane even if its host is not selected.
    listed: bool,
    /// The times of the state changes in microseconds.
    times: Vec<u64>,
    /// For each of `times`, an index into the picture's states.
    states: Vec<usize>,
}

/// A tone, or null if the state was not recorded, and a description.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord, Serialize, TS)]
pub(super) struct State(Option<LaneTone>, String);

/// A marker on the time axis. Times are in microseconds.
#[derive(Serialize, TS)]
pub struct Mark {
    pub(super) kind: MarkKind,
    /// The start.
    pub at: u64,
    /// The end, which equals the start unless the marker is that of a lasting fault or a storm.
    pub until: u64,
    pub(super) title: String,
    /// The label of the scenario's fault of which the marker is an occurrence.
    pub(super) fault: Option<String>,
}

#[derive(Serialize, TS)]
#[serde(rename_all = "lowercase")]
pub(super) enum MarkKind {
    Fault,
    Step,
    Failure,
}

/// The bar charts that share the time axis of the lanes.
#[derive(Serialize, TS)]
pub(super) struct LeadChart {
    /// The width of a bar in microseconds.
    bar: u64,
    panels: Vec<ChartPanel>,
}

/// One chart of stacked bars.
#[derive(Serialize, TS)]
struct ChartPanel {
    title: String,
    /// Whether a bar counts events. Otherwise, a bar is the peak of a level.
    is_count: bool,
    layers: Vec<Layer>,
}

/// The name, the style and the bar heights of one series.
#[derive(Serialize, TS)]
struct Layer(String, String, Vec<u32>);

/// Converts seconds since the start of the run as [`micros`] converts a time.
pub(super) fn micros_of(seconds: f64) -> u64 {
    ((seconds * 1e9).round() as u64).div_ceil(1000)
}

/// Returns the lanes, and the list of states to which their spans refer by index.
///
/// The lanes of the timeline share `spans_max` spans equally, and so do the other lanes. A lane with
/// more changes than its share ends in an unknown state.
pub(super) fn lanes(result: &RunResult, spans_max: usize) -> Lanes {
    let (mut states, mut lanes) = (Interner::default(), Vec::new());
    for (all, is_listed) in [(&result.lanes, true), (&result.activity.other_lanes, false)] {
        for TimeLane { name, host, spans } in all {
            let (shown, rest) = spans.split_at(spans.len().min(spans_max / all.len()));
            let shown =
                shown.iter().map(|(at, tone, text)| (*at, State(Some(*tone), text.clone())));
            let omitted = format!("{} not shown", pluralize(rest.len() as u64, "later change"));
            let spans = shown.chain(rest.first().map(|first| (first.0, State(None, omitted))));
            let (times, own): (Vec<_>, Vec<_>) =
                spans.map(|(at, state)| (micros(at), states.intern(state))).unzip();
            lanes.push(Lane {
                name: name.clone(),
                host: host.map(|actor| actor.0),
                listed: is_listed,
                times,
                states: own,
            });
        }
    }
    Lanes { lanes, states: states.into_list() }
}

/// Returns the markers of the faults, steps and failures. The faults come first, in the order of
/// [`RunResult::faults`].
pub(super) fn marks(result: &RunResult) -> Vec<Mark> {
    let mut marks = Vec::from_iter(result.faults.iter().take(MARKS_MAX).map(fault_mark));
    let steps = result.notable.iter().filter(|event| event.by == EventOrigin::Step);
    for step in steps.take(MARKS_MAX) {
        let at = micros(step.at);
        marks.push(Mark {
            kind: MarkKind::Step,
            at,
            until: at,
            title: step.what.clone(),
            fault: None,
        });
    }
    for expectation in &result.expectations {
        if let Some(violation) = &expectation.violation {
            let at = micros(violation.at);
            let title = format!("failed: {}", expectation.title());
            marks.push(Mark { kind: MarkKind::Failure, at, until: at, title, fault: None });
        }
    }
    marks
}

pub(super) fn fault_mark(fault: &FaultSpan) -> Mark {
    let is_implied = fault.has_default_name || fault.description.starts_with(&fault.name);
    let label = if is_implied { String::new() } else { format!("{}: ", fault.name) };
    Mark {
        kind: MarkKind::Fault,
        at: micros_of(fault.from),
        until: micros_of(fault.until),
        title: label + &fault.description,
        fault: Some(fault.name.clone()),
    }
}

/// Returns the panels of the lead chart, as bars of equal width over the whole run.
pub(super) fn chart(result: &RunResult) -> LeadChart {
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
        let layers = vec![
            Layer(
                "failed or wrong".into(),
                "troubled".into(),
                bars(&activity.lookups, &activity.correct),
            ),
            Layer(
                "slower than 1 s".into(),
                "slow".into(),
                bars(&activity.correct, &activity.prompt),
            ),
            Layer("within 1 s".into(), "serving".into(), bars(&activity.prompt, &Tally::new())),
        ];
        panels.push(ChartPanel { title: "lookups".into(), is_count: true, layers });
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
        let mut layers = Vec::new();
        for (number, (name, tally)) in all.enumerate() {
            layers.push(Layer(name.into(), format!("series-{number}"), bars(tally, &Tally::new())));
        }
        panels.push(ChartPanel { title: format!("{service} answers"), is_count: true, layers });
    }
    let differing = result.series.iter().find(|series| series.chart == DIFFERING_RECORDS.id);
    if let Some(points) = differing.map(|series| &series.points) {
        let mut peaks = vec![0; count];
        for (&(from, records), until) in
            points.iter().zip(points[1..].iter().map(|it| it.0).chain([end]))
        {
            peaks[index(from)..=index(until)]
                .iter_mut()
                .for_each(|it| *it = (records as u32).max(*it));
        }
        let layers = vec![Layer("on which the servers disagree".into(), "diverged".into(), peaks)];
        panels.push(ChartPanel { title: "records".into(), is_count: false, layers });
    }
    LeadChart { bar: micros_of(width), panels }
}
