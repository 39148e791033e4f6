//! The result of a run, as plain data for the summary, the charts and the exports.

use super::catalogue::Catalogue;
use super::impact::Impact;
use super::picture::{Excerpt, TimeLane};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime};
use winstorm_wire::CodePage;

/// The complete result of a finished run.
#[derive(Clone, Default, Debug)]
pub struct RunResult {
    /// The definitions by which reports name and rank the metrics of this run.
    pub catalogue: Catalogue,
    /// The scenario file as it was named on the command line.
    pub scenario: String,
    /// The scenario's title.
    pub title: String,
    /// The seed from which all random number streams were derived.
    pub seed: u64,
    /// The scenario overrides (`--set`) as `path=value`, which are needed with the seed to
    /// reproduce the run.
    pub overrides: Vec<String>,
    /// The digest over every dispatched event.
    pub digest: u64,
    /// The number of events dispatched.
    pub events: u64,
    /// The calendar time at the start of the run, in seconds since 1970 (UTC); 0 if unspecified.
    pub epoch_unix_s: u64,
    /// How much simulated time passed.
    pub sim_time: SimDuration,
    /// The requested simulated time that was not run because of an interruption.
    pub missing: SimDuration,
    /// Whether the run ended before the scenario's end, on request or because of an interruption.
    pub ends_early: bool,
    /// The result of each expectation, in file order.
    pub expectations: Vec<ExpectationResult>,
    /// Distributions and counts, in a fixed order.
    pub metrics: Vec<Metric>,
    /// Display labels for metrics whose names are not descriptive, such as event IDs.
    pub labels: BTreeMap<String, String>,
    /// The time series for the charts.
    pub series: Vec<Series>,
    /// The distributions for the charts.
    pub histograms: Vec<Histogram>,
    /// The faults as they actually occurred, used to shade the charts.
    pub faults: Vec<FaultSpan>,
    /// The events shown in the timeline, in chronological order. Every step is included.
    pub notable: Vec<NotableEvent>,
    /// The number of notable events omitted from `notable`, which only a trace shows.
    pub notable_left_out: u64,
    /// The digest of each actor by name, for locating where two runs diverge.
    pub host_digests: Vec<(String, u64)>,
    /// Warnings about scenario settings that have no effect or a surprising one.
    pub notes: Vec<Note>,
    /// Warnings about the run that no metric conveys by itself, such as overloaded servers.
    pub warnings: Vec<String>,
    /// The timeline lanes of hosts and resources, if requested.
    pub lanes: Vec<TimeLane>,
    /// Descriptions of selected intervals of the run, if requested.
    pub excerpts: Vec<Excerpt>,
    /// The impact of a change, if the scenario requests it.
    pub impact: Option<Impact>,
    /// The swarm's fault selection, if the scenario is a swarm.
    pub swarm: Option<SwarmResult>,
    /// The causes of the first failure, if requested.
    pub why: Option<Explanation>,
}

/// A non-fatal warning about a scenario or a file that it refers to.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Note {
    /// The file name, or the command-line option.
    pub file: String,
    /// The line, counted from 1.
    pub line: u32,
    /// The column in characters, counted from 1.
    pub column: u32,
    /// The text of the warning.
    pub message: String,
    /// A suggested fix or an explanation, if any.
    pub hint: Option<String>,
    /// The warning as rendered for a terminal, with the source line underlined.
    #[serde(skip)]
    pub rendered: String,
}

/// The outcome of an expectation or of a whole run.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// The expectation held.
    Pass,
    /// Inconclusive: the run never reached a state in which the expectation could be evaluated.
    #[serde(rename = "not-judged")]
    Inconclusive,
    /// The expectation was violated.
    Fail,
}

/// The times at which an expectation's condition must hold. The variants match the scenario
/// keywords.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExpectationKind {
    /// The condition must never hold.
    Never,
    /// The condition must hold at all times.
    #[default]
    Always,
    /// The condition must hold by a deadline.
    Goal,
    /// The condition must hold at least once.
    Reach,
}

impl ExpectationKind {
    /// Returns an expectation's `name` as a statement that is true when the expectation passes. A
    /// `never` expectation gets a prefix, without which it would read as its opposite.
    pub fn title(self, name: &str) -> String {
        match self {
            ExpectationKind::Never => format!("never: {name}"),
            ExpectationKind::Always | ExpectationKind::Goal | ExpectationKind::Reach => {
                name.to_string()
            }
        }
    }
}

/// The evaluation of one expectation.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExpectationResult {
    /// The expectation's name in the scenario.
    pub name: String,
    /// The times at which the condition must hold.
    pub kind: ExpectationKind,
    /// Whether the expectation passed, failed or was inconclusive.
    pub verdict: Verdict,
    /// A description of the observed values, including the time of the first violation for a
    /// failure.
    pub detail: String,
    /// The time and circumstances of the violation, for a failure.
    #[serde(skip)]
    pub violation: Option<Violation>,
}

/// The time and circumstances of a violated expectation or invariant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The time of the first violation. For a goal this is its deadline, and for a metric the end
    /// of the run.
    pub at: SimTime,
    /// The short name of the invariant, such as `one-holder`; `None` for an expectation of the
    /// scenario.
    pub invariant: Option<String>,
    /// A description of the state at that time, using the usual display names of hosts and objects.
    pub description: String,
}

/// The chain of events that led to a failure.
#[derive(Clone, PartialEq, Debug)]
pub struct Explanation {
    /// The failure being explained.
    pub failure: ExpectationResult,
    /// The time of the failure.
    pub at: SimTime,
    /// The three most informative causes, latest first.
    pub brief: Vec<Reason>,
    /// About a dozen causes, including those in `brief`.
    pub chain: Vec<Reason>,
    /// All events of the hosts and objects involved in the failure.
    pub all: Vec<Reason>,
    /// Additional findings, and the limits of the analysis.
    pub warnings: Vec<String>,
    /// All events around the causal chain and just before the failure.
    pub excerpts: Vec<Excerpt>,
}

/// A link in a chain of causes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reason {
    /// The simulation time of the event.
    pub at: SimTime,
    /// The actor: a host name, `fault` or `operator`.
    pub who: String,
    /// A description of the event.
    pub description: String,
}

/// The recorded value of a metric, created from its [`MetricDefinition`](super::definition::MetricDefinition).
///
/// A distribution is summarized by its percentiles. For a single number, `n` is 1 and all
/// statistics are equal.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Metric {
    /// The dotted name, such as `lookup.time` or `fault.power-cut-of-wins-a.detect_time` (see
    /// [`FaultSpan::slug`]). In JSON, it is the key of the object that holds the other fields.
    #[serde(skip)]
    pub name: String,
    /// The unit, such as `s`, `ms`, `1` (a count), `%` or `names`.
    pub unit: String,
    /// The number of recorded values.
    pub n: u64,
    /// Smallest value.
    pub min: f64,
    /// Median.
    pub p50: f64,
    /// 90th percentile.
    pub p90: f64,
    /// 99th percentile.
    pub p99: f64,
    /// Largest value.
    pub max: f64,
    /// The mean, deviation and bins of a distribution; `None` for a single number.
    #[serde(skip)]
    pub dispersion: Option<Box<Dispersion>>,
}

/// Statistics of a distribution that, unlike percentiles, can be combined across runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Dispersion {
    /// The mean of the values.
    pub mean: f64,
    /// The population standard deviation (divided by `n`, not `n - 1`).
    pub deviation: f64,
    /// The non-empty bins as `(index, count)`, in ascending order. See
    /// [`edges`](super::distribution::edges).
    pub bins: Vec<(u16, u64)>,
}

/// A time series for a chart.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Series {
    /// The ID of the chart, such as `resolution`, `names-known` or `queue`.
    pub chart: String,
    /// The line's name in the legend: a server, a site, a kind of answer.
    pub line: String,
    /// Unit of the vertical axis.
    pub unit: String,
    /// Whether the value holds until the next point (true), or belongs to a window ending there (false).
    pub steps: bool,
    /// Seconds since the start of the run, and the value.
    pub points: Vec<(f64, f64)>,
}

/// Values to be drawn as a distribution.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Histogram {
    /// The ID of the chart, such as `replication-lag` or `resolve-time`.
    pub chart: String,
    /// The line's name, such as `wins-a to wins-b`.
    pub line: String,
    /// Unit of the values.
    pub unit: String,
    /// How many values were measured.
    pub count: u64,
    /// The values in ascending order. If there are too many for a chart, evenly spaced quantiles.
    pub values: Vec<f64>,
}

/// The faults selected for one seed of a swarm.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct SwarmResult {
    /// The fault families that were enabled.
    pub on: Vec<String>,
    /// The fault families that were disabled.
    pub off: Vec<String>,
    /// The number of faults withheld by a budget.
    pub withheld: u64,
    /// A description of when which budget was exceeded, if any was. Only safety is evaluated in
    /// that case.
    pub beyond: Option<String>,
}

impl SwarmResult {
    /// Returns a one-line description of the selection.
    pub fn describe(&self) -> String {
        let list = |word, names: &[String]| {
            (!names.is_empty()).then(|| format!("{word} {}", names.join(", ")))
        };
        let withheld =
            (self.withheld > 0).then(|| format!("{} withheld by the budget", self.withheld));
        let beyond = self
            .beyond
            .as_ref()
            .map(|when| format!("beyond the budget {when}: only safety is judged"));
        let parts = [list("with", &self.on), list("without", &self.off), withheld, beyond];
        format!("swarm {}", parts.into_iter().flatten().collect::<Vec<_>>().join("; "))
    }
}

/// An occurrence of a fault in a run.
#[derive(Clone, PartialEq, Default, Debug, Serialize)]
pub struct FaultSpan {
    /// The fault's name in the scenario, such as `power cut of wins-a`.
    pub name: String,
    /// The start time of the fault.
    pub from: SimTimeSecs,
    /// The end time of the fault, or the end of the run if the fault never ended.
    pub until: SimTimeSecs,
    /// The hosts actually affected, as text such as `node-2` or `nobody`. Empty for faults that do
    /// not target hosts.
    pub hit: String,
    /// Whether the fault had no effect; `hit` then gives the reason.
    #[serde(skip)]
    pub had_no_effect: bool,
    /// The effect on packets; `None` for faults that do not act on packets.
    pub packets: Option<PacketsHit>,
}

/// The effect of a fault on packets.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
pub struct PacketsHit {
    /// The kind of effect: `stopped`, `delayed` or `duplicated`.
    pub how: &'static str,
    /// The number of affected packets.
    pub count: u64,
}

/// Seconds since the start of the run.
pub type SimTimeSecs = f64;

/// An event shown in the timeline.
#[derive(Clone, PartialEq, Debug)]
pub struct NotableEvent {
    /// The simulation time of the event.
    pub at: SimTime,
    /// The name of the host, link or fault concerned.
    pub who: String,
    /// A short description of the event.
    pub what: String,
    /// Whether a host or a scenario step caused the event.
    pub by: EventOrigin,
}

/// The origin of a notable event.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EventOrigin {
    /// The host acted by itself.
    #[default]
    Host,
    /// An operator or user acted, in a step of the scenario. Charts mark these events.
    Step,
}

impl FaultSpan {
    /// Returns the display name, followed by the affected hosts unless the name already mentions
    /// them, as in `outage (node-2)`.
    ///
    /// Metric names use [`FaultSpan::slug`] instead, which does not depend on the affected hosts.
    pub fn title(&self) -> String {
        let is_part = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
        let text = self.name.split(|c| !is_part(c)).any(|word| word == self.hit);
        match self.hit.is_empty() || text {
            true => self.name.clone(),
            false => format!("{} ({})", self.name, self.hit),
        }
    }

    /// Returns `true` if `other` has the same name and times, regardless of the affected hosts.
    pub fn is_like(&self, other: &FaultSpan) -> bool {
        (&self.name, self.from, self.until) == (&other.name, other.from, other.until)
    }

    /// Returns the name in the form used in metric names, such as `power-cut-of-wins-a`: lowercase,
    /// with dashes for everything but letters and digits. A fault's metrics are named
    /// `fault.SLUG.WHAT`.
    pub fn slug(&self) -> String {
        super::definition::slug(&self.name)
    }
}

impl ExpectationResult {
    /// Creates the result for a violated invariant. `name` is shown in summaries, and `rule` is the
    /// invariant's short name.
    pub fn violated(
        name: impl Into<String>,
        rule: &str,
        at: SimTime,
        what: String,
    ) -> ExpectationResult {
        ExpectationResult {
            name: name.into(),
            kind: ExpectationKind::Always,
            verdict: Verdict::Fail,
            detail: format!("broken at {at}: {what}"),
            violation: Some(Violation { at, invariant: Some(rule.into()), description: what }),
        }
    }

    /// Returns the title shown in reports. See [`ExpectationKind::title`].
    pub fn title(&self) -> String {
        self.kind.title(&self.name)
    }
}

impl RunResult {
    /// Converts the names in all texts to the characters of `page`.
    pub fn decode_names(&mut self, page: CodePage) {
        let verdicts = self.expectations.iter_mut().flat_map(|it| {
            let violation = it.violation.as_mut().map(|it| &mut it.description);
            [&mut it.name, &mut it.detail].into_iter().chain(violation)
        });
        let lanes = self.lanes.iter_mut().flat_map(|lane| {
            lane.spans.iter_mut().map(|(.., label)| label).chain([&mut lane.name])
        });
        let needs = self.impact.iter_mut().flat_map(|impact| &mut impact.needs);
        (verdicts.chain(lanes).chain(self.labels.values_mut()).chain(&mut self.warnings))
            .chain(needs.map(|need| &mut need.name))
            .chain(self.series.iter_mut().flat_map(|it| [&mut it.chart, &mut it.line]))
            .chain(self.faults.iter_mut().map(|fault| &mut fault.hit))
            .chain(self.notable.iter_mut().map(|event| &mut event.what))
            .for_each(|text| page.decode_escapes(text));
    }

    /// Returns the run's impact, if any, as a list with a single unnamed setting.
    pub fn impacts(&self) -> Vec<(String, Impact)> {
        self.impact.iter().map(|impact| (String::new(), impact.clone())).collect()
    }

    /// Returns `true` if the scenario requests an impact analysis and has no expectations. See
    /// [`Sweep::is_impact_only`](super::sweep::Sweep::is_impact_only).
    pub fn is_impact_only(&self) -> bool {
        self.impact.is_some() && self.expectations.is_empty()
    }

    /// Returns the earliest failure, if any. On a tie, an invariant is preferred because it is more
    /// informative.
    pub fn first_failure(&self) -> Option<&ExpectationResult> {
        let failed = self.expectations.iter().filter(|one| one.verdict == Verdict::Fail);
        failed.min_by_key(|one| one.violation.as_ref().map(|it| (it.at, it.invariant.is_none())))
    }

    /// Returns the overall verdict: fail if any expectation failed, otherwise inconclusive if any
    /// was inconclusive, otherwise pass.
    pub fn verdict(&self) -> Verdict {
        self.expectations.iter().map(|e| e.verdict).max().unwrap_or(Verdict::Pass)
    }
}
