//! The JSON object that `--format json` prints and `summary.json` contains. Its keys are a stable
//! interface.
//!
//! Keys have a fixed order, and metrics are in the order of the run. The digest is sixteen hex
//! digits, because a 64-bit integer does not survive parsers that read numbers as floats. A value
//! that was never measured is `null`. `unfulfilled`, `disputes`, `faults`, `incidents`, `timeline`, `notes`,
//! `warnings`, `why` and `swarm` are omitted if empty.

use crate::sections::diagnosis::reason_json;
use crate::sections::impact::{self, ImpactLine, ImpactSummary};
use crate::sections::timeline::{TimelineEntry, entries};
use crate::style::stated_verdict_name;
use serde::Serialize;
use serde_json::Value;
use winstorm_results::json::{OrderedObject, compact, indented};
use winstorm_scenario::metrics::account::Incident;
use winstorm_scenario::metrics::{
    Caveat, ClientDowntime, Dispute, ExpectationResult, FaultSpan, Findings, Metric, Note,
    PacketsHit, ProgramIdentity, RunResult, SwarmResult,
};

#[derive(Serialize)]
struct RunSummary<'a> {
    #[serde(flatten)]
    build: &'a winstorm_base::Build,
    scenario: &'a str,
    seed: u64,
    digest: String,
    #[serde(skip_serializing_if = "<[ProgramIdentity]>::is_empty")]
    programs: &'a [ProgramIdentity],
    verdict: &'static str,
    events: u64,
    sim_time_ns: u64,
    /// The simulated time that was not run, in nanoseconds. Present only for an interrupted run.
    #[serde(skip_serializing_if = "Option::is_none")]
    missing_ns: Option<u64>,
    wall_s: Option<f64>,
    /// The names of the metrics with which the summary opens.
    headline: Vec<&'a str>,
    expectations: &'a [ExpectationResult],
    #[serde(skip_serializing_if = "<[Caveat]>::is_empty")]
    caveats: &'a [Caveat],
    metrics: OrderedObject<&'a Metric>,
    #[serde(skip_serializing_if = "Option::is_none")]
    metric_caveats: Option<OrderedObject<String>>,
    /// The missing record or server, for each metric that is therefore a lower bound.
    #[serde(skip_serializing_if = "Option::is_none")]
    unfulfilled: Option<OrderedObject<String>>,
    #[serde(skip_serializing_if = "<[Dispute]>::is_empty")]
    disputes: &'a [Dispute],
    /// The longest outage of each client of a cluster group, by the name of the group's downtime metric.
    #[serde(skip_serializing_if = "Option::is_none")]
    downtime_by_client: Option<OrderedObject<&'a [ClientDowntime]>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    faults: Vec<FaultJson<'a>>,
    /// The harm of the run with its blame, the worst first.
    #[serde(skip_serializing_if = "<[Incident]>::is_empty")]
    incidents: &'a [Incident],
    /// The incident behind the first failure, with its blame.
    #[serde(skip_serializing_if = "Option::is_none")]
    failed_incident: Option<&'a Incident>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    timeline: Vec<TimelineEntry>,
    /// The number of events of hosts that exceed the limit of `timeline`. Present only if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    timeline_omitted: Option<u64>,
    #[serde(skip_serializing_if = "<[Note]>::is_empty")]
    notes: &'a [Note],
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    warnings: &'a [String],
    #[serde(skip_serializing_if = "Vec::is_empty")]
    why: Vec<Value>,
    /// The causes of the first failure, what was ruled out, and the fix. Absent if nothing failed.
    #[serde(flatten)]
    findings: Option<&'a Findings>,
    /// Whether an investigator has found a cause. Absent if nothing failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    mechanism_found: Option<bool>,
    /// Further findings about the first failure, and the limits of its analysis.
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    remarks: &'a [String],
    #[serde(skip_serializing_if = "Option::is_none")]
    swarm: Option<&'a SwarmResult>,
    /// The rows of the impact table, if the scenario requests it.
    #[serde(skip_serializing_if = "Option::is_none")]
    impact: Option<Vec<ImpactLine>>,
    /// The result of the impact analysis as a whole, for each setting.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    impact_summary: Vec<ImpactSummary>,
}

/// The JSON form of one occurrence of a fault. `hit` describes the affected hosts.
#[derive(Serialize)]
struct FaultJson<'a> {
    name: &'a str,
    hit: &'a str,
    from_s: f64,
    until_s: f64,
    packets: Option<PacketsHit>,
}

/// Returns the summary as one line of JSON, without a trailing newline. `wall_s` is the wall time
/// of the run in seconds, written as `null` if unknown.
pub fn json(result: &RunResult, wall_s: Option<f64>) -> String {
    compact(&summary(result, wall_s))
}

/// Returns the summary as indented JSON with a trailing newline, as written to `summary.json`.
pub(crate) fn json_pretty(result: &RunResult, wall_s: Option<f64>) -> String {
    indented(&summary(result, wall_s))
}

fn downtime_by_client(result: &RunResult) -> Option<OrderedObject<&[ClientDowntime]>> {
    let mut groups = Vec::new();
    for service in &result.measured.services {
        if service.by_client.iter().any(|row| row.longest_ns > 0) {
            groups.push((service.downtime_metric.clone(), &service.by_client[..]));
        }
    }
    (!groups.is_empty()).then_some(OrderedObject(groups))
}

fn fault(fault: &FaultSpan) -> FaultJson<'_> {
    let (from_s, until_s) = fault.seconds();
    FaultJson { name: &fault.name, hit: &fault.hit, from_s, until_s, packets: fault.packets }
}

fn summary(result: &RunResult, wall_s: Option<f64>) -> RunSummary<'_> {
    RunSummary {
        build: &result.build,
        scenario: &result.scenario,
        headline: result.account.headlines.iter().map(|headline| &*headline.metric).collect(),
        seed: result.seed,
        digest: format!("{:016x}", result.digest),
        programs: &result.programs,
        verdict: stated_verdict_name(result.stated_verdict()),
        events: result.events,
        sim_time_ns: result.sim_time.nanos(),
        missing_ns: Some(result.missing.nanos()).filter(|&missing| missing > 0),
        wall_s,
        expectations: &result.expectations,
        caveats: &result.doubts.caveats,
        metrics: OrderedObject(result.metrics.iter().map(|m| (m.name.clone(), m)).collect()),
        metric_caveats: (!result.doubts.metric_caveats.is_empty())
            .then(|| OrderedObject(result.doubts.metric_caveats.clone().into_iter().collect())),
        unfulfilled: (!result.measured.unfulfilled.is_empty())
            .then(|| OrderedObject(result.measured.unfulfilled.clone().into_iter().collect())),
        disputes: &result.measured.disputes,
        downtime_by_client: downtime_by_client(result),
        faults: result.faults.iter().map(fault).collect(),
        incidents: &result.account.incidents,
        failed_incident: result.account.failure.as_ref(),
        timeline: entries(result),
        timeline_omitted: Some(result.timeline.notable_left_out).filter(|&count| count > 0),
        impact_summary: impact::summaries(&result.impacts()),
        impact: result.impact.as_ref().map(|_| impact::lines(&result.impacts())),
        notes: &result.notes,
        warnings: &result.warnings,
        swarm: result.swarm.as_ref(),
        why: result.why.iter().flat_map(|why| &why.brief).map(reason_json).collect(),
        findings: result.why.as_ref().map(|why| &why.findings),
        mechanism_found: result.why.as_ref().map(|why| !why.findings.causes.is_empty()),
        remarks: result.why.as_ref().map_or(&[], |why| &why.warnings),
    }
}
