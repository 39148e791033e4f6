//! The `summary.json` of a sweep: its definition, its outcome, and statistics over the seeds.
//!
//! The structs in this file are the format: their field names are the keys, in the same order. Only
//! the first part, the [`SweepHeader`], is read back.

use super::advice::replay_command;
use super::notes::{caveats_of, notes};
use super::reach::{CoverageItem, reached};
use super::some_run::{SomeRunLine, some_run_lines};
use crate::sections::impact::{self, ImpactLine, ImpactSummary};
use crate::style::stated_verdict_name;
use serde::Serialize;
use winstorm_explore::studies::results::failures::FailureGroup;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::json::{OrderedObject, compact, indented};
use winstorm_results::saved::SweepHeader;
use winstorm_results::statistics::{
    Bounds, ComparedMetric, Difference, Interval, NoInterval, Rate, Spread, Statistic,
    VerdictCounts, compared_metrics, failure_rate, failure_rate_difference, has_identical_runs,
    key_metrics, label, rate, tally,
};
use winstorm_scenario::metrics::Caveat;
use winstorm_scenario::metrics::definition::Better;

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
