//! The JSON from which the components in `src/tools/web` draw a run, in `report.html` and in
//! `winstorm view`.
//!
//! `src/tools/web/generated/types.ts` is generated from these types.
//! Times are in microseconds since the start of the run.

pub use super::messages::{PackedMessages, messages, micros};
pub use super::opening::Opening;
pub use crate::sweep::{SweepChart, sweep_charts};

use super::lanes::{self, Lane, Lanes, LeadChart, MARKS_MAX, Mark, State, micros_of};
use super::opening::opening;
use crate::format::{grouped, metric_label_in, title_of, value};
use crate::map::{Map, MapLayout, Node, SUBNETS_MAX};
use crate::sections::headline::{self, Figure};
use crate::sections::selection::{is_key_metric, is_single};
use crate::sections::wording::maximum;
use crate::sections::{blame, causes, caveats, state};
use serde::Serialize;
use ts_rs::TS;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::{self, NameChange, NameChangeKind, Note, RunResult, Verdict};
use winstorm_scenario::{Diagnostics, Plan};

/// The recorded states of a run.
#[derive(Serialize, TS)]
pub struct Picture {
    /// The length of the run in microseconds.
    end: u64,
    nodes: Vec<Node>,
    /// The layout of the network, followed by those of the replication partners.
    layouts: Vec<MapLayout>,
    /// The moment and period that a page shows first.
    pub opening: Opening,
    lanes: Vec<Lane>,
    states: Vec<State>,
    marks: Vec<Mark>,
    chart: LeadChart,
    omissions: Vec<String>,
}

/// The verdicts, metrics and timeline of a run.
#[derive(Serialize, TS)]
pub struct Outcome {
    title: String,
    /// A string, because a JavaScript number cannot hold every seed.
    seed: String,
    digest: String,
    /// Null if the scenario has no expectations.
    verdict: Option<Verdict>,
    /// The headline figures, the most important first.
    figures: Vec<Figure>,
    expectations: Vec<Expectation>,
    metrics: Vec<Metric>,
    events: Vec<TimedEvent>,
    /// The events that concern an object, such as a registry key.
    object_events: Vec<ObjectEvent>,
    omitted_events: u64,
    warnings: Vec<String>,
}

/// The causes of a failure, and the events that led to the failure.
#[derive(Serialize, TS)]
pub struct Explanation {
    title: String,
    detail: String,
    /// The time in microseconds.
    at: u64,
    causes: Vec<String>,
    /// Pairs of a label and a text.
    details: Vec<(&'static str, String)>,
    /// The effect of the fix, and its command-line options.
    fix: Option<(String, String)>,
    events: Vec<TimedEvent>,
    warnings: Vec<String>,
}

/// A change to a name or a registry key on one host.
#[derive(Serialize, TS)]
pub struct EntryChange {
    /// The time in microseconds.
    at: u64,
    host: String,
    place: &'static str,
    name: String,
    state: String,
    exists: bool,
    is_cached: bool,
    /// Whether a note such as "the key is missing" has ended, because values have appeared.
    is_end_of_note: bool,
}

/// The diagnostics of one scenario file.
#[derive(Serialize, TS)]
pub struct Check {
    file: String,
    errors: Vec<Note>,
    warnings: Vec<Note>,
}

/// The result of one expectation or invariant.
#[derive(Serialize, TS)]
struct Expectation {
    title: String,
    verdict: Verdict,
    detail: String,
    /// The time of the violation in microseconds.
    at: Option<u64>,
}

/// A row in the table of metrics.
#[derive(Serialize, TS)]
struct Metric {
    name: String,
    title: String,
    /// The formatted value, or null if nothing was measured.
    text: Option<String>,
    /// The largest sample, in the metric's own unit.
    max: f64,
    better: Option<Better>,
    is_key: bool,
}

/// An event in a timeline or a causal chain.
#[derive(Serialize, TS)]
struct TimedEvent {
    /// The time in microseconds.
    at: u64,
    who: String,
    what: String,
}

/// An event that concerns the objects `about`.
#[derive(Serialize, TS)]
struct ObjectEvent {
    event: TimedEvent,
    about: Vec<String>,
    is_lost_edit: bool,
}

/// Returns the `Picture` of a run: its map, lanes, markers and lead chart. The lanes of the timeline
/// have about `spans_max` state changes at most. It opens on the incident behind `metric`, if there is one.
pub fn picture(result: &RunResult, plan: &Plan, spans_max: usize, metric: Option<&str>) -> Picture {
    let mut omissions = result.charts.activity.omissions.clone();
    for (count, limit, what) in
        [(result.faults.len(), MARKS_MAX, "faults"), (plan.subnets.len(), SUBNETS_MAX, "subnets")]
    {
        if count > limit {
            let [shown, all] = [limit, count].map(|number| grouped(number as u64));
            omissions.push(format!("Only {shown} of {all} {what} are shown."));
        }
    }
    let marked = &result.faults[..result.faults.len().min(MARKS_MAX)];
    let Map { nodes, layouts } = Map::new(plan, marked);
    let Lanes { lanes, states } = lanes::lanes(result, spans_max);
    Picture {
        end: micros(SimTime::ZERO + result.sim_time),
        nodes,
        layouts,
        opening: opening(result, plan, metric),
        lanes,
        states,
        marks: lanes::marks(result),
        chart: lanes::chart(result),
        omissions,
    }
}

/// Returns the `Outcome` of a run: its verdicts, metrics and timeline.
pub fn outcome(result: &RunResult) -> Outcome {
    let mut expectations = Vec::new();
    for expectation in &result.expectations {
        expectations.push(Expectation {
            title: expectation.title(),
            verdict: expectation.verdict,
            detail: caveats::describe(expectation, &result.doubts.caveats),
            at: expectation.violation.as_ref().map(|violation| micros(violation.at)),
        });
    }
    let mut events = Vec::new();
    for entry in crate::sections::timeline::entries(result) {
        events.push(TimedEvent { at: micros_of(entry.at), who: entry.who, what: entry.what });
    }
    let mut object_events = Vec::new();
    for notable in result.timeline.notable.iter().filter(|notable| !notable.about.is_empty()) {
        let metrics::NotableEvent { at, who, what, about, is_lost_edit, .. } = notable.clone();
        let event = TimedEvent { at: micros_of(at.as_secs_f64()), who, what };
        object_events.push(ObjectEvent { event, about, is_lost_edit });
    }
    let warnings = result.swarm.iter().map(|swarm| swarm.describe()).chain(result.warnings.clone());
    let warnings = caveats::lines(&result.doubts.caveats, true).into_iter().chain(warnings);
    Outcome {
        title: title_of(result).into(),
        seed: result.seed.to_string(),
        digest: format!("{:016x}", result.digest),
        verdict: result.stated_verdict(),
        figures: headline::figures(result),
        expectations,
        metrics: result.metrics.iter().map(|measured| metric(result, measured)).collect(),
        events,
        object_events,
        omitted_events: result.timeline.notable_left_out,
        warnings: warnings.collect(),
    }
}

fn metric(result: &RunResult, metric: &metrics::Metric) -> Metric {
    let metrics::Metric { name, unit, n, p50, max, .. } = metric;
    let text = if *n == 0 {
        None
    } else if is_single(metric) {
        Some(maximum(metric))
    } else {
        Some(format!("median {}, max {}", value(*p50, unit), maximum(metric)))
    };
    Metric {
        name: name.clone(),
        title: metric_label_in(result, name),
        text,
        max: *max,
        better: result.catalogue.find(name).map(|definition| definition.better),
        is_key: is_key_metric(result, metric),
    }
}

/// Returns the `Explanation` of a failure.
pub fn explanation(result: &RunResult, why: &metrics::Explanation) -> Explanation {
    let mut events = Vec::new();
    for reason in &why.chain {
        events.push(TimedEvent {
            at: micros(reason.at),
            who: reason.who.clone(),
            what: reason.description.clone(),
        });
    }
    let summaries = why.findings.causes.iter().map(|cause| cause.summary.clone());
    let no_cause = causes::missing_mechanism(why).map(String::from);
    let of_fix = why
        .findings
        .fix_caveats
        .iter()
        .map(|caveat| format!("With the tested change, {}.", caveat.text));
    Explanation {
        title: why.failure.title(),
        detail: why.failure.describe(),
        at: micros(why.at),
        causes: blame::needed_briefly(result, why).into_iter().chain(summaries).collect(),
        details: causes::details(why, usize::MAX),
        fix: causes::fix_lines(result, why),
        events,
        warnings: no_cause.iter().chain(&why.warnings).cloned().chain(of_fix).collect(),
    }
}

/// Returns one `EntryChange` in the history of a name or a registry key.
pub fn entry_change(change: &NameChange) -> EntryChange {
    let NameChange { at, host, kind, entry } = change;
    EntryChange {
        at: micros(*at),
        host: host.clone(),
        place: entry.place,
        name: entry.name.clone(),
        state: state::state_after(change),
        exists: *kind == NameChangeKind::Set,
        is_cached: entry.is_cached,
        is_end_of_note: change.is_end_of_note(),
    }
}

/// Returns the `Check` of the scenario `file`: its errors and warnings. `winstorm check --format json`
/// prints the same objects.
pub fn check(file: &str, loaded: Result<&Plan, &Diagnostics>) -> Check {
    let errors = loaded.err().map_or(Vec::new(), Diagnostics::errors);
    let warnings = loaded.map_or(&[][..], |plan| &plan.notes);
    Check { file: file.into(), errors, warnings: warnings.to_vec() }
}
