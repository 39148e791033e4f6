//! The `summary.json` of a sweep: its definition, its outcome, and statistics over the seeds.
//!
//! The first part ([`SweepHeader`]) is also the header of the rows. Its times are whole
//! nanoseconds, which every parser preserves.
//!
//! The structs in this file are the format: their field names are the keys, in the same order. Only
//! the header is read back. A sweep resumes only if its header matches the stored one byte for
//! byte, so a change to the header's form makes unfinished folders unusable.

use super::advice::replay_command;
use super::intervals::{Bounds, Interval, NoInterval, Rate};
use super::key_metrics::key_metrics;
use super::notes::{caveats_of, notes};
use super::reach::{CoverageItem, reached};
use super::some_run::{SomeRunLine, some_run_lines};
use super::stats::{
    ComparedMetric, Difference, Spread, Statistic, VerdictCounts, compared_metrics, failure_rate,
    failure_rate_difference, has_identical_runs, label, rate, tally,
};
use crate::files::json::{OrderedObject, compact, indented};
use crate::sections::impact::{self, ImpactLine, ImpactSummary};
use crate::style::stated_verdict_name;
use serde::{Deserialize, Serialize};
use winstorm_base::{SimDuration, SimTime};
use winstorm_explore::studies::results::failures::FailureGroup;
use winstorm_explore::studies::results::sweep::{Combination, CommonFaults, Sweep};
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::{Catalogue, Caveat, FaultSpan, ProgramIdentity};

/// The keywords of [`FaultsJson::Word`].
const NO_RUN: &str = "no run";
const DIFFERENT: &str = "different";

#[derive(Serialize)]
struct SweepSummary<'a> {
    #[serde(flatten)]
    header: SweepHeader,
    verdict: &'static str,
    runs: u64,
    planned: u64,
    events: u64,
    /// Notes on seeds or settings that made no difference, and on missing confidence intervals.
    notes: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    caveats: Vec<Caveat>,
    results: Vec<TallyJson>,
    failures: Vec<FailureJson>,
    /// The expectations that were inconclusive in every run of a setting.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    always_inconclusive: Vec<InconclusiveJson<'a>>,
    /// The results of the expectations with `in = "some-run"`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    some_run: Vec<SomeRunLine<'a>>,
    /// The coverage of the sweep. Each item gives the number of runs in which a counter was nonzero
    /// or an expectation held.
    coverage: Vec<CoverageItem>,
    /// The rows of the impact table, if the scenario requests it.
    #[serde(skip_serializing_if = "Option::is_none")]
    impact: Option<Vec<ImpactLine>>,
    /// The result of the impact analysis as a whole, for each setting.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    impact_summary: Vec<ImpactSummary>,
    /// The statistics of each metric by name, as a list with one item per combination.
    metrics: OrderedObject<MetricJson>,
    #[serde(skip_serializing_if = "Option::is_none")]
    wall_s: Option<f64>,
}

/// The serialized definition of a sweep.
#[derive(Serialize, Deserialize)]
pub(crate) struct SweepHeader {
    pub scenario: String,
    pub title: String,
    /// The first and the last seed.
    pub seeds: (u64, u64),
    /// I and N of `--shard I/N`.
    pub shard: Option<(u32, u32)>,
    options: Vec<String>,
    pub vary: Vec<String>,
    pub combinations: Vec<CombinationJson>,
    pub expectations: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    expected_metrics: Vec<String>,
    /// The name and unit of each metric. Rows refer to a metric by its index in this list.
    pub units: Vec<(String, String)>,
    /// See [`Sweep::compared`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    compared: Option<u64>,
    /// See [`Sweep::ended_early`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    ended_early: bool,
}

/// A serialized combination of varied values.
#[derive(Serialize, Deserialize)]
pub(crate) struct CombinationJson {
    scenario: String,
    /// The digest of the plan, written as sixteen hexadecimal digits.
    plan: Option<String>,
    version: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    programs: Vec<ProgramIdentity>,
    values: Vec<String>,
    overrides: Vec<String>,
    changes: Vec<String>,
    duration_ns: u64,
    faults: FaultsJson,
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum FaultsJson {
    /// The faults, which were the same in all runs.
    Spans(Vec<StoredFault>),
    /// A keyword that explains why no faults are listed. `different` means that the faults differed
    /// between runs, and `no run` means that the combination has not been run.
    Word(String),
}

/// A serialized fault occurrence. Times are stored as whole nanoseconds, so that every JSON parser
/// reads them without rounding.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredFault {
    name: String,
    from_ns: u64,
    until_ns: u64,
    /// The affected hosts, if they were the same in all runs.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    hit: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_named_after_hosts: bool,
}

#[derive(Serialize)]
struct TallyJson {
    combination: String,
    runs: u64,
    passed: u64,
    /// The number of runs that had no expectation to pass.
    done: u64,
    failed: u64,
    inconclusive: u64,
    /// Whether there were several seeds, all of which gave the same run.
    identical_runs: bool,
    failure_rate: Option<RateJson>,
    /// The failure rate minus that of the first setting, in percentage points.
    failure_rate_difference: Option<RateJson>,
}

#[derive(Serialize)]
struct FailureJson {
    combination: String,
    expectation: String,
    what: String,
    cause: Option<String>,
    detail: String,
    count: u64,
    of: u64,
    first_seed: u64,
    share_percent: f64,
    share_ci95: Option<Bounds>,
    rerun: String,
}

#[derive(Serialize)]
struct InconclusiveJson<'a> {
    expectation: &'a str,
    /// The label of the setting, or `None` if no setting could evaluate the expectation.
    setting: Option<String>,
    why: &'a str,
}

#[derive(Serialize)]
struct MetricJson {
    unit: String,
    better: Better,
    combinations: Vec<Option<SpreadJson>>,
}

/// The statistics of a metric under one setting.
#[derive(Serialize)]
struct SpreadJson {
    n: u64,
    /// The number of runs whose value is a lower bound.
    unfinished: u64,
    median: f64,
    p10: f64,
    p90: f64,
    worst: Option<f64>,
    /// The names of the four fields above that are only lower bounds.
    lower_bounds: Vec<&'static str>,
    /// The guess on which the metric depends, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    caveat: Option<String>,
    /// The median as reports print it.
    text: String,
    #[serde(flatten)]
    interval: IntervalJson,
    /// The median difference from the first setting on the same seeds.
    difference: Option<DifferenceJson>,
}

#[derive(Serialize)]
struct DifferenceJson {
    n: u64,
    /// The range in which the median lies. Its ends are equal unless some run is unfinished.
    median: Bounds,
    #[serde(flatten)]
    interval: IntervalJson,
}

#[derive(Serialize)]
struct RateJson {
    percent: f64,
    #[serde(flatten)]
    interval: IntervalJson,
}

/// A 95 % confidence interval, or the reason why there is none.
#[derive(Serialize)]
struct IntervalJson {
    ci95: Option<Bounds>,
    #[serde(skip_serializing_if = "Option::is_none")]
    no_interval: Option<NoInterval>,
}

impl IntervalJson {
    fn of(interval: Interval) -> IntervalJson {
        IntervalJson { ci95: interval.ok(), no_interval: interval.err() }
    }
}

impl RateJson {
    fn of(rate: Rate) -> RateJson {
        RateJson { percent: rate.percent, interval: IntervalJson::of(rate.interval) }
    }
}

impl TallyJson {
    fn of(sweep: &Sweep, setting: usize) -> TallyJson {
        let VerdictCounts { passed, done, failed, inconclusive } = tally(sweep, setting);
        let runs = passed + done + failed + inconclusive;
        TallyJson {
            combination: label(sweep, setting),
            runs,
            passed,
            done,
            failed,
            inconclusive,
            identical_runs: has_identical_runs(sweep, setting),
            failure_rate: failure_rate(sweep, setting).map(RateJson::of),
            failure_rate_difference: failure_rate_difference(sweep, setting).map(RateJson::of),
        }
    }
}

impl FailureJson {
    fn of(sweep: &Sweep, group: FailureGroup) -> FailureJson {
        let setting = group.combination as usize;
        FailureJson {
            share_percent: group.share(),
            share_ci95: rate(sweep, setting, group.count, group.runs)
                .and_then(|rate| rate.interval.ok()),
            combination: label(sweep, setting),
            rerun: replay_command(sweep, setting, group.first_seed),
            expectation: group.expectation,
            what: group.signature,
            cause: group.cause,
            detail: group.detail,
            count: group.count,
            of: group.runs,
            first_seed: group.first_seed,
        }
    }
}

impl SpreadJson {
    /// Returns `None` if no run of `setting` recorded the metric.
    fn of(metric: &ComparedMetric, setting: usize) -> Option<SpreadJson> {
        let Spread { n, unfinished, median, interval, p10, p90, worst } = metric.spread(setting)?;
        let named =
            [("median", Some(median)), ("p10", Some(p10)), ("p90", Some(p90)), ("worst", worst)];
        let inexact =
            named.iter().filter(|(_, figure)| figure.is_some_and(|figure| !figure.is_exact()));
        let difference = metric.difference(setting).map(|Difference { n, median, interval }| {
            DifferenceJson { n, median, interval: IntervalJson::of(interval) }
        });
        Some(SpreadJson {
            n,
            unfinished,
            median: median.low,
            p10: p10.low,
            p90: p90.low,
            worst: worst.map(|worst| worst.low),
            lower_bounds: inexact.map(|&(name, _)| name).collect(),
            caveat: metric.caveat(setting).map(String::from),
            text: metric.describe(median),
            interval: IntervalJson::of(interval),
            difference,
        })
    }
}

/// Returns the key and the value of `metric` in [`SweepSummary::metrics`].
fn metric_entry(sweep: &Sweep, metric: &ComparedMetric) -> (String, MetricJson) {
    let suffix = match metric.statistic {
        Statistic::Value => "",
        Statistic::Median => ".median",
        Statistic::Worst => ".worst",
    };
    let settings = 0..sweep.combinations.len();
    let combinations = settings.map(|setting| SpreadJson::of(metric, setting)).collect();
    let value = MetricJson { unit: metric.unit.clone(), better: metric.better, combinations };
    (metric.key.clone() + suffix, value)
}

/// Returns the summary as one line of JSON. `wall_s` is the wall time of the sweep in seconds.
pub fn sweep_json(sweep: &Sweep, wall_s: Option<f64>) -> String {
    compact(&summary(sweep, &compared_metrics(sweep), wall_s))
}

/// Returns the contents of `summary.json`, which do not depend on the computer that ran the sweep.
pub(crate) fn pretty(sweep: &Sweep, metrics: &[ComparedMetric]) -> String {
    indented(&summary(sweep, metrics, None))
}

fn summary<'a>(
    sweep: &'a Sweep,
    metrics: &[ComparedMetric],
    wall_s: Option<f64>,
) -> SweepSummary<'a> {
    let results = (0..sweep.combinations.len()).map(|setting| TallyJson::of(sweep, setting));
    let failures = sweep.failure_groups().into_iter().map(|group| FailureJson::of(sweep, group));
    let inconclusive = sweep.always_inconclusive().into_iter();
    let inconclusive = inconclusive.map(|(id, setting, why)| InconclusiveJson {
        expectation: &sweep.expectations[id as usize],
        setting,
        why,
    });
    let impacts = sweep.impacts();
    SweepSummary {
        header: SweepHeader::of(sweep),
        verdict: stated_verdict_name(sweep.stated_verdict()),
        runs: sweep.rows.len() as u64,
        planned: sweep.planned(),
        events: sweep.rows.iter().map(|row| row.events).sum(),
        caveats: caveats_of(sweep),
        notes: notes(sweep, metrics, &key_metrics(sweep, metrics, &[])),
        results: results.collect(),
        failures: failures.collect(),
        always_inconclusive: inconclusive.collect(),
        some_run: some_run_lines(sweep),
        coverage: reached(sweep),
        metrics: OrderedObject(metrics.iter().map(|metric| metric_entry(sweep, metric)).collect()),
        impact_summary: impact::summaries(&impacts),
        impact: (!impacts.is_empty()).then(|| impact::lines(&impacts)),
        wall_s,
    }
}

impl SweepHeader {
    pub(crate) fn of(sweep: &Sweep) -> SweepHeader {
        SweepHeader {
            scenario: sweep
                .combinations
                .first()
                .map_or(String::new(), |setting| setting.scenario.clone()),
            title: sweep.title.clone(),
            seeds: (*sweep.seeds.start(), *sweep.seeds.end()),
            shard: sweep.shard,
            options: sweep.options.clone(),
            vary: sweep.axes.clone(),
            combinations: sweep.combinations.iter().map(CombinationJson::of).collect(),
            expectations: sweep.expectations.clone(),
            expected_metrics: sweep.expected_metrics.clone(),
            units: sweep.metrics.clone(),
            compared: sweep.compared,
            ended_early: sweep.ended_early,
        }
    }

    /// Returns this definition without the path of the scenario, which may differ between computers.
    pub(super) fn without_paths(mut self) -> SweepHeader {
        self.scenario.clear();
        for combination in &mut self.combinations {
            combination.scenario.clear();
        }
        self
    }

    /// Returns the versions of winstorm that ran the combinations.
    pub(super) fn versions(&self) -> impl Iterator<Item = &str> {
        self.combinations.iter().map(|combination| combination.version.as_str())
    }

    /// Creates a sweep with this definition and no runs.
    pub(crate) fn sweep(self, catalogue: Catalogue) -> Sweep {
        let combinations =
            self.combinations.into_iter().map(CombinationJson::combination).collect();
        let (first_seed, last_seed) = self.seeds;
        let seeds = first_seed..=last_seed;
        let mut sweep =
            Sweep::new(catalogue, self.title, seeds, self.vary, combinations, self.expectations);
        sweep.shard = self.shard;
        sweep.options = self.options;
        sweep.compared = self.compared;
        sweep.expected_metrics = self.expected_metrics;
        sweep.ended_early = self.ended_early;
        sweep
    }
}

impl StoredFault {
    pub(super) fn of(span: &FaultSpan) -> StoredFault {
        let ns = |seconds: f64| (seconds * 1e9).round() as u64;
        StoredFault {
            name: span.name.clone(),
            from_ns: ns(span.from),
            until_ns: ns(span.until),
            hit: span.hit.clone(),
            is_named_after_hosts: span.is_named_after_hosts,
        }
    }

    pub(super) fn span(self) -> FaultSpan {
        let [from, until] = [self.from_ns, self.until_ns].map(|ns| SimTime(ns).as_secs_f64());
        let StoredFault { name, hit, is_named_after_hosts, .. } = self;
        FaultSpan { name, from, until, hit, is_named_after_hosts, ..FaultSpan::default() }
    }
}

impl CombinationJson {
    fn of(setting: &Combination) -> CombinationJson {
        CombinationJson {
            scenario: setting.scenario.clone(),
            plan: setting.plan.map(|digest| format!("{digest:016x}")),
            version: setting.version.clone(),
            programs: setting.programs.clone(),
            values: setting.values.clone(),
            overrides: setting.overrides.clone(),
            changes: setting.changes.clone(),
            duration_ns: setting.duration.nanos(),
            faults: match &setting.faults {
                CommonFaults::Unknown => FaultsJson::Word(NO_RUN.into()),
                CommonFaults::Same(spans) => {
                    FaultsJson::Spans(spans.iter().map(StoredFault::of).collect())
                }
                CommonFaults::Different => FaultsJson::Word(DIFFERENT.into()),
            },
        }
    }

    fn combination(self) -> Combination {
        Combination {
            scenario: self.scenario,
            plan: self.plan.and_then(|digest| u64::from_str_radix(&digest, 16).ok()),
            version: self.version,
            programs: self.programs,
            values: self.values,
            overrides: self.overrides,
            changes: self.changes,
            duration: SimDuration(self.duration_ns),
            faults: match self.faults {
                FaultsJson::Word(word) if word == NO_RUN => CommonFaults::Unknown,
                FaultsJson::Word(_) => CommonFaults::Different,
                FaultsJson::Spans(faults) => {
                    CommonFaults::Same(faults.into_iter().map(StoredFault::span).collect())
                }
            },
        }
    }
}
