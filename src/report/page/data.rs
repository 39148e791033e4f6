//! The JSON from which the components in `src/web` draw a run, in `report.html` and in
//! `winstorm view`.
//!
//! Each function names the TypeScript type of its result. Those types are declared in
//! `src/web/shared/picture.ts`, `src/web/shared/messages.ts` and `src/web/view/api.ts`. Times are in
//! microseconds since the start of the run.

pub use super::messages::{messages, micros};

use super::lanes::{self, MARKS_MAX, micros_of};
use super::map::{SUBNETS_MAX, map};
use crate::format::{grouped, metric_label_in, title_of, value};
use crate::summary::{is_single, maximum};
use crate::{causes, state};
use serde_json::{Value, json};
use winstorm_base::SimTime;
use winstorm_scenario::metrics::definition::Prominence;
use winstorm_scenario::metrics::{
    Explanation, Metric, NameChange, NameChangeKind, Reason, RunResult,
};
use winstorm_scenario::{Diagnostics, Plan};

/// Returns the `Picture` of a run: its map, lanes, markers and lead chart. The lanes of the timeline
/// have about `spans_max` state changes at most.
pub fn picture(result: &RunResult, plan: &Plan, spans_max: usize) -> Value {
    let mut omissions = result.activity.omissions.clone();
    for (count, limit, what) in
        [(result.faults.len(), MARKS_MAX, "faults"), (plan.subnets.len(), SUBNETS_MAX, "subnets")]
    {
        let [shown, all] = [limit, count].map(|it| grouped(it as u64));
        omissions
            .extend((count > limit).then(|| format!("Only {shown} of {all} {what} are shown.")));
    }
    let ((nodes, flows), (lanes, states)) = (map(result, plan), lanes::lanes(result, spans_max));
    // Unlike `json!`, this does not copy the parts.
    Value::from_iter([
        ("end", micros(SimTime::ZERO + result.sim_time).into()),
        ("nodes", nodes),
        ("flows", flows),
        ("lanes", lanes),
        ("states", states),
        ("marks", lanes::marks(result)),
        ("chart", lanes::chart(result)),
        ("omissions", omissions.into()),
    ])
}

/// Returns the `Outcome` of a run: its verdicts, metrics and timeline.
pub fn outcome(result: &RunResult) -> Value {
    let expectations = result.expectations.iter().map(|it| {
        let at = it.violation.as_ref().map(|it| micros(it.at));
        json!({ "title": it.title(), "verdict": it.verdict, "detail": it.describe(), "at": at })
    });
    let events = crate::timeline::entries(result).into_iter();
    let events = events.map(|it| json!({ "at": micros_of(it.at), "who": it.who, "what": it.what }));
    let warnings = result.swarm.iter().map(|it| it.describe()).chain(result.warnings.clone());
    json!({
        "title": title_of(result),
        "seed": result.seed.to_string(),
        "digest": format!("{:016x}", result.digest),
        "verdict": (!result.is_impact_only()).then(|| result.verdict()),
        "expectations": Value::from_iter(expectations),
        "metrics": Value::from_iter(result.metrics.iter().map(|it| metric(result, it))),
        "events": Value::from_iter(events),
        "omitted_events": result.notable_left_out,
        "warnings": Value::from_iter(warnings),
    })
}

fn metric(result: &RunResult, metric: &Metric) -> Value {
    let Metric { name, unit, n, p50, max, .. } = metric;
    let text = match is_single(metric) {
        _ if *n == 0 => None,
        true => Some(maximum(metric)),
        false => Some(format!("median {}, max {}", value(*p50, unit), maximum(metric))),
    };
    let is_key = match result.catalogue.prominence(name) {
        Prominence::Headline => true,
        Prominence::Cost => *max > 0.0,
        Prominence::Verbose => false,
    };
    json!({
        "name": name, "title": metric_label_in(result, name), "text": text, "max": max,
        "better": result.catalogue.find(name).map(|it| it.better),
        "is_key": is_key || result.expected_metrics.contains(name),
    })
}

/// Returns the `Explanation` of a failure.
pub fn explanation(result: &RunResult, why: &Explanation) -> Value {
    let event = |it: &Reason| json!({ "at": micros(it.at), "who": it.who, "what": it.description });
    let no_cause = causes::missing_mechanism(why).map(String::from);
    json!({
        "title": why.failure.title(),
        "detail": why.failure.describe(),
        "at": micros(why.at),
        "causes": Vec::from_iter(why.findings.causes.iter().map(|it| &it.summary)),
        "details": causes::details(why, usize::MAX),
        "fix": causes::fix_lines(result, why),
        "events": Value::from_iter(why.chain.iter().map(event)),
        "warnings": Vec::from_iter(no_cause.iter().chain(&why.warnings)),
    })
}

/// Returns one `EntryChange` in the history of a name or a registry key.
pub fn entry_change(change: &NameChange) -> Value {
    let NameChange { at, host, kind, entry } = change;
    json!({
        "at": micros(*at), "host": host, "place": entry.place, "name": entry.name,
        "state": state::state_after(change), "exists": *kind == NameChangeKind::Set,
    })
}

/// Returns the `Check` of the scenario `file`: its errors and warnings. `winstorm check --format json`
/// prints the same objects.
pub fn check(file: &str, loaded: Result<&Plan, &Diagnostics>) -> Value {
    let errors = loaded.err().map_or(Vec::new(), Diagnostics::errors);
    let warnings = loaded.map_or(&[][..], |plan| &plan.notes);
    json!({ "file": file, "errors": errors, "warnings": warnings })
}
