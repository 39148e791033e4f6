//! The object that `--format json` prints and that `summary.json` holds; its keys are a contract.
//!
//! Keys stand in a fixed order and measures in that of the run. The digest is sixteen hex digits, because a
//! number of 64 bits does not survive programs that read numbers as floats. A figure that was never
//! measured is `null`. `faults`, `timeline`, `notes`, `remarks`, `why` and `swarm` are there
//! only if there were any.

use super::impact;
use super::impact::ImpactLine;
use super::timeline::{TimelineEntry, entries};
use serde::Serialize;
use serde::ser::Serializer;
use serde_json::{Value, json};
use winstorm_scenario::metrics::{
    ExpectationResult, FaultSpan, Measure, Note, PacketsHit, Reason, RunResult, SwarmResult,
    Verdict,
};

#[derive(Serialize)]
struct RunSummary<'a> {
    scenario: &'a str,
    seed: u64,
    digest: String,
    verdict: Verdict,
    events: u64,
    sim_time_ns: u64,
    /// Only of an interrupted run.
    #[serde(skip_serializing_if = "Option::is_none")]
    missing_ns: Option<u64>,
    wall_s: Option<f64>,
    expectations: &'a [ExpectationResult],
    measures: InOrder<&'a Measure>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    faults: Vec<FaultJson<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    timeline: Vec<TimelineEntry>,
    #[serde(skip_serializing_if = "<[Note]>::is_empty")]
    notes: &'a [Note],
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    remarks: &'a [String],
    #[serde(skip_serializing_if = "Vec::is_empty")]
    why: Vec<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    swarm: Option<&'a SwarmResult>,
    /// Who cannot reach what, if the scenario asks.
    #[serde(skip_serializing_if = "Option::is_none")]
    impact: Option<Vec<ImpactLine>>,
}

/// A fault as it happened; `hit` are the hosts in words.
#[derive(Serialize)]
struct FaultJson<'a> {
    name: &'a str,
    hit: &'a str,
    from_s: f64,
    until_s: f64,
    packets: Option<PacketsHit>,
}

/// An object whose keys keep their order.
pub(super) struct InOrder<T>(pub Vec<(String, T)>);

impl<T: Serialize> Serialize for InOrder<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(key, value)| (key, value)))
    }
}

/// In one line, without a line end.
pub(super) fn compact(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("plain data with string keys")
}

/// Indented for people, ending in a line end.
pub(super) fn indented(value: &impl Serialize) -> String {
    serde_json::to_string_pretty(value).expect("plain data with string keys") + "\n"
}

/// The summary as one line of JSON without a line end; `wall_s` is how many seconds the run took, `null`
/// when unknown.
pub fn json(result: &RunResult, wall_s: Option<f64>) -> String {
    compact(&summary(result, wall_s))
}

/// The same, indented for people, ending in a line end: what `summary.json` holds.
pub fn json_pretty(result: &RunResult, wall_s: Option<f64>) -> String {
    indented(&summary(result, wall_s))
}

fn fault(fault: &FaultSpan) -> FaultJson<'_> {
    FaultJson {
        name: &fault.name,
        hit: &fault.hit,
        from_s: fault.from,
        until_s: fault.until,
        packets: fault.packets,
    }
}

fn summary(result: &RunResult, wall_s: Option<f64>) -> RunSummary<'_> {
    RunSummary {
        scenario: &result.scenario,
        seed: result.seed,
        digest: format!("{:016x}", result.digest),
        verdict: result.verdict(),
        events: result.events,
        sim_time_ns: result.sim_time.nanos(),
        missing_ns: Some(result.missing.nanos()).filter(|&missing| missing > 0),
        wall_s,
        expectations: &result.expectations,
        measures: InOrder(result.measures.iter().map(|m| (m.name.clone(), m)).collect()),
        faults: result.faults.iter().map(fault).collect(),
        timeline: entries(result),
        impact: result.impact.as_ref().map(|_| impact::lines(&result.impacts())),
        notes: &result.notes,
        remarks: &result.remarks,
        swarm: result.swarm.as_ref(),
        why: result.why.iter().flat_map(|why| &why.brief).map(reason_json).collect(),
    }
}

pub(super) fn reason_json(reason: &Reason) -> Value {
    json!({ "time_ns": reason.at.0, "who": reason.who, "says": reason.says })
}
