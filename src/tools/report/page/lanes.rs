//! Serializes what a page draws along its time axis: lanes, markers and the lead chart.

use super::messages::{Interner, micros};
use crate::format::pluralize;
use serde::Serialize;
use std::borrow::Cow;
use ts_rs::TS;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::catalogue::DIFFERING_RECORDS;
use winstorm_scenario::metrics::{
    EventOrigin, FaultSpan, LaneText, LaneTone, RunResult, Tally, TimeLane,
};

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
pub(super) struct State(Option<LaneTone>, LaneText);

/// A marker on the time axis. Times are in microseconds.
#[derive(Serialize, TS)]
pub struct Mark {
    pub(super) kind: MarkKind,
    /// The start.
    pub at: u64,
    /// The end, which equals the start unless the marker is that of a lasting fault, a storm or a
    /// split brain.
    pub until: u64,
    pub(super) title: String,
    /// The label of the scenario's fault of which the marker is an occurrence.
    pub(super) fault: Option<String>,
}

#[derive(Serialize, TS)]
#[serde(rename_all = "kebab-case")]
pub(super) enum MarkKind {
    Fault,
    Step,
    Failure,
    SplitBrain,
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
    let mut states = Interner::default();
    let mut lanes = Vec::new();
    let outages = result.measured.clients.iter().flat_map(|kind| &kind.outages);
    let outages = SortedMap::grouped(outages.map(|outage| (outage.host.0, outage)));
    let waiting = LaneText::from("waiting for an answer");
    for (all, is_listed) in
        [(&result.charts.lanes, true), (&result.charts.activity.other_lanes, false)]
    {
        for recorded in all {
            // A program notices an outage only at its timeout, but has been without service since the start.
            let mut marked = Cow::Borrowed(recorded);
            for outage in recorded.host.and_then(|host| outages.get(&host.0)).into_iter().flatten()
            {
                let period =
                    (outage.from, (!outage.is_open).then(|| outage.from + outage.length()));
                marked.to_mut().mark_trouble(period, &waiting, |tone| tone < LaneTone::Troubled);
            }
            let TimeLane { name, host, spans } = &*marked;
            let (shown, rest) = spans.split_at(spans.len().min(spans_max / all.len()));
            let mut lane = Lane {
                name: name.clone(),
                host: host.map(|actor| actor.0),
                listed: is_listed,
                times: Vec::new(),
                states: Vec::new(),
            };
            for (at, tone, text) in shown {
                lane.times.push(micros(*at));
                lane.states.push(states.intern(State(Some(*tone), text.clone())));
            }
            if let Some((at, ..)) = rest.first() {
                let omitted = format!("{} not shown", pluralize(rest.len() as u64, "later change"));
                lane.times.push(micros(*at));
                lane.states.push(states.intern(State(None, omitted.as_str().into())));
            }
            lanes.push(lane);
        }
    }
    Lanes { lanes, states: states.into_list() }
}

/// Returns the markers of the faults, steps, failures and split brains. The faults come first, in the
/// order of [`RunResult::faults`].
pub(super) fn marks(result: &RunResult) -> Vec<Mark> {
    let mut marks = Vec::from_iter(result.faults.iter().take(MARKS_MAX).map(fault_mark));
    let steps = result.timeline.notable.iter().filter(|event| event.by == EventOrigin::Step);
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
    marks.extend(split_brains(result).into_iter().take(MARKS_MAX));
    marks
}

/// Returns a marker for each period in which a resource was online on several hosts, in order of time.
fn split_brains(result: &RunResult) -> Vec<Mark> {
    let mut marks = Vec::new();
    for lane in result.charts.lanes.iter().filter(|lane| lane.host.is_none()) {
        for (index, (at, _, text)) in lane.spans.iter().enumerate() {
            if text.is_split_brain() {
                let next = lane.spans.get(index + 1);
                marks.push(Mark {
                    kind: MarkKind::SplitBrain,
                    at: micros(*at),
                    until: micros(
                        next.map_or(SimTime::ZERO + result.sim_time, |&(until, ..)| until),
                    ),
                    title: format!("{}: {text}", lane.name),
                    fault: None,
                });
            }
        }
    }
    winstorm_base::sorted_by_key(marks, |mark| mark.at)
}

pub(super) fn fault_mark(fault: &FaultSpan) -> Mark {
    let is_implied = fault.has_default_name || fault.description.starts_with(&fault.name);
    let label = if is_implied { String::new() } else { format!("{}: ", fault.name) };
    Mark {
        kind: MarkKind::Fault,
        at: micros(fault.from),
        until: micros(fault.until),
        title: label + &fault.description,
        fault: Some(fault.name.clone()),
    }
}

/// Returns the panels of the lead chart, as bars of equal width over the whole run.
pub(super) fn chart(result: &RunResult) -> LeadChart {
    let end = result.sim_time.as_secs_f64();
    let width = (end / BARS_MAX).ceil().max(1.0);
    let bars = Bars { width, count: (end / width).ceil().max(1.0) as usize };
    let panels =
        [lookups_panel(result, &bars), answers_panel(result, &bars), records_panel(result, &bars)];
    LeadChart { bar: micros_of(width), panels: panels.into_iter().flatten().collect() }
}

/// The division of a run into bars.
struct Bars {
    /// The width of a bar in seconds.
    width: f64,
    count: usize,
}

impl Bars {
    /// Returns the bar that holds the time `at`, in seconds.
    fn index(&self, at: f64) -> usize {
        ((at / self.width) as usize).min(self.count - 1)
    }

    /// Returns the number of events in each bar.
    fn sums(&self, tally: &Tally) -> Vec<u32> {
        let mut sums = vec![0; self.count];
        for &(at, count) in tally {
            sums[self.index(at)] += count;
        }
        sums
    }

    /// Returns the number of events in each bar that are in `tally` but not in its `subset`.
    fn sums_without(&self, tally: &Tally, subset: &Tally) -> Vec<u32> {
        let mut sums = self.sums(tally);
        for &(at, count) in subset {
            sums[self.index(at)] -= count;
        }
        sums
    }
}

/// Returns the outcomes of the lookups, if there were any.
fn lookups_panel(result: &RunResult, bars: &Bars) -> Option<ChartPanel> {
    let activity = &result.charts.activity;
    if activity.lookups.is_empty() {
        return None;
    }
    let failed = bars.sums_without(&activity.lookups, &activity.correct);
    let slow = bars.sums_without(&activity.correct, &activity.prompt);
    let layers = vec![
        Layer("failed, wrong or missed".into(), "troubled".into(), failed),
        Layer("slower than 1 s".into(), "slow".into(), slow),
        Layer("within 1 s".into(), "serving".into(), bars.sums(&activity.prompt)),
    ];
    Some(ChartPanel { title: "lookups".into(), is_count: true, layers })
}

/// Returns the answers by each server of the busiest service, which show a failover as it reaches
/// the clients. Returns `None` unless that service has several servers.
fn answers_panel(result: &RunResult, bars: &Bars) -> Option<ChartPanel> {
    let answers = &result.charts.activity.answers;
    let total = |tally: &Tally| tally.iter().map(|&(_, count)| u64::from(count)).sum::<u64>();
    let (busiest, ..) = answers.iter().min_by_key(|(.., tally)| std::cmp::Reverse(total(tally)))?;
    let servers = Vec::from_iter(answers.iter().filter(|(service, ..)| service == busiest));
    if servers.len() < 2 {
        return None;
    }

    let (named, rest) = servers.split_at(servers.len().min(SERVERS_MAX));
    let named = named.iter().map(|(_, host, tally)| (host.as_str(), tally));
    let rest = Tally::from_iter(rest.iter().flat_map(|(.., tally)| tally).copied());
    let mut layers = Vec::new();
    for (name, tally) in named.chain([("others", &rest)]) {
        if !tally.is_empty() {
            layers.push(Layer(name.into(), format!("series-{}", layers.len()), bars.sums(tally)));
        }
    }
    Some(ChartPanel { title: format!("{busiest} answers"), is_count: true, layers })
}

/// Returns the peak number of differing records in each bar, if the run recorded that series.
fn records_panel(result: &RunResult, bars: &Bars) -> Option<ChartPanel> {
    let points =
        &result.charts.series.iter().find(|series| series.chart == DIFFERING_RECORDS.id)?.points;
    let ends = points[1..].iter().map(|&(at, _)| at).chain([result.sim_time.as_secs_f64()]);
    let mut peaks = vec![0; bars.count];
    for (&(from, records), until) in points.iter().zip(ends) {
        for peak in &mut peaks[bars.index(from)..=bars.index(until)] {
            *peak = (records as u32).max(*peak);
        }
    }
    let layers = vec![Layer("on which the servers disagree".into(), "diverged".into(), peaks)];
    Some(ChartPanel { title: "records".into(), is_count: false, layers })
}
