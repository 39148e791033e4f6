//! Statistics across the seeds of each combination of a sweep.
//!
//! A metric is reduced in two steps. A [`Statistic`] gives one value for each run, and a [`Spread`]
//! summarizes those values over the seeds. Each value is a [`Bounds`], because a measurement that
//! the end of the run cut short is only a lower bound.
//!
//! The rows of the sweep must be sorted by combination and then by seed. Differences are paired by
//! seed, and are always taken from the first combination. Spreads and differences are cached on
//! first use, so the values of a [`ComparedMetric`] must not change after it has been built.

use super::intervals::{Bounds, Interval, NoInterval, Rate, Sample, describe_interval};
use crate::labels::metric_label;
use std::cell::OnceCell;
use std::rc::Rc;
use winstorm_base::figures::{grouped, metric_value as value, pluralize};
use winstorm_base::sorted_by_key;
use winstorm_explore::studies::results::sweep::{MetricValues, Sweep};
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::{Catalogue, Rank, Verdict, faults};

/// The label of a row or line that stands for all settings, because their values are equal.
pub const EVERY_SETTING: &str = "every setting";
/// The text that follows the title of a metric in the name of its [`Statistic::Median`].
pub(crate) const MEDIAN_SUFFIX: &str = ", median per run";

/// A per-run statistic by which the settings of a sweep are compared.
#[derive(Clone, Debug)]
pub struct ComparedMetric {
    /// The index in [`Sweep::metrics`] of the metric from which this statistic is computed.
    id: u32,
    /// The name of the metric.
    pub key: String,
    /// The statistic that is taken from the metric in each run.
    pub statistic: Statistic,
    /// The display name, such as `Lookup time, worst per run`.
    pub name: String,
    /// The end of `name` that states a caveat, or an empty string.
    pub mark: String,
    pub unit: String,
    /// Whether higher or lower values are better. This determines the worst value: the minimum if
    /// higher is better, and the maximum if lower is better. If neither is better, there is no
    /// worst value.
    pub better: Better,
    /// Whether the metric measures incidents, so that zero stands for a run without any.
    pub of_incidents: bool,
    /// The values under each combination of the sweep. Clones share what has been computed.
    settings: Rc<[SettingValues]>,
}

/// The values of a statistic under one combination.
#[derive(Debug)]
struct SettingValues {
    /// The seeds of the runs that have a value, in ascending order.
    seeds: Vec<u64>,
    /// The value for each of `seeds`.
    values: Vec<Bounds>,
    /// Whether a run has no value although it did not panic.
    has_gaps: bool,
    has_identical_runs: bool,
    /// The caveat of the first run that has one.
    caveat: Option<String>,
    spread: OnceCell<Option<Spread>>,
    difference: OnceCell<Option<Difference>>,
}

/// The statistic that reduces a metric to one number per run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Statistic {
    /// The metric's only value.
    Value,
    /// The median of the values measured within one run.
    Median,
    /// The worst value within a run.
    Worst,
}

/// Summary of a statistic across the seeds of one combination.
#[derive(Copy, Clone, PartialEq, Debug)]
pub struct Spread {
    /// Number of runs that recorded the metric.
    pub n: u64,
    /// The number of those runs whose value is only a lower bound.
    pub unfinished: u64,
    pub median: Bounds,
    /// The confidence interval of the median.
    pub interval: Interval,
    pub p10: Bounds,
    pub p90: Bounds,
    /// The worst value, or `None` if neither direction is better.
    pub worst: Option<Bounds>,
}

/// The median, over the seeds, of how much a statistic exceeds that of the first combination.
#[derive(Copy, Clone, PartialEq, Debug)]
pub struct Difference {
    /// The number of seeds that have a value under both combinations.
    pub n: u64,
    pub median: Bounds,
    pub interval: Interval,
}

/// The numbers of a combination's runs with each verdict.
#[derive(PartialEq)]
pub struct VerdictCounts {
    pub passed: u64,
    /// The number of runs that had no expectation to pass.
    pub done: u64,
    pub failed: u64,
    pub inconclusive: u64,
}

/// The quantile of the values within a run that a [`Statistic`] stands for.
#[derive(Copy, Clone)]
enum RunQuantile {
    Min,
    Median,
    Max,
}

/// The index of a row and the values of a metric in that row, as [`Sweep::columns`] returns them.
type RowFigure<'a> = (usize, &'a MetricValues);

/// Returns every statistic by which settings can be compared, most important first.
pub fn compared_metrics(sweep: &Sweep) -> Vec<ComparedMetric> {
    let columns = sweep.columns();
    let mut compared = Vec::new();
    for id in by_importance(sweep) {
        let ((key, unit), figures) = (&sweep.metrics[id as usize], &columns[id as usize]);
        let caveats = first_caveats(sweep, figures);
        let caveat = caveats.iter().flatten().next();
        let mark = caveat.map(|caveat| format!(" ({caveat})")).unwrap_or_default();
        let title = metric_label(&sweep.catalogue, key);
        let better = preferred_direction(&sweep.catalogue, key);
        let of_incidents = sweep.catalogue.find(key).is_some_and(|own| own.of_incidents);
        for &statistic in statistics(figures, better) {
            compared.push(ComparedMetric {
                id,
                key: key.clone(),
                statistic,
                name: format!("{title}{}{mark}", statistic.suffix(better)),
                mark: mark.clone(),
                unit: unit.to_string(),
                better,
                of_incidents,
                settings: values_by_setting(sweep, figures, statistic.quantile(better), &caveats),
            });
        }
    }
    compared
}

/// Returns the indexes of the metrics of `sweep`, the most important first.
fn by_importance(sweep: &Sweep) -> Vec<u32> {
    let catalogue = &sweep.catalogue;
    // Metrics with a preferred direction are more informative, so they come first.
    sorted_by_key(0..sweep.metrics.len() as u32, |&id| {
        let (name, _) = &sweep.metrics[id as usize];
        let is_neutral = preferred_direction(catalogue, name) == Better::Neither;
        (is_detail(catalogue, name), is_neutral, catalogue.rank(name), name.as_str())
    })
}

/// Returns the statistics that describe the `figures` of a metric. If the median equals the worst value
/// in every run, one statistic is enough.
fn statistics(figures: &[RowFigure<'_>], better: Better) -> &'static [Statistic] {
    let worst = Statistic::Worst.quantile(better);
    if figures.iter().all(|(_, values)| values.p50 == worst.of(values)) {
        &[Statistic::Value]
    } else {
        &[Statistic::Median, Statistic::Worst]
    }
}

/// Returns, for each combination, the first caveat among the `figures` of its rows.
fn first_caveats<'a>(sweep: &Sweep, figures: &[RowFigure<'a>]) -> Vec<Option<&'a str>> {
    let mut caveats = vec![None; sweep.combinations.len()];
    for &(row, values) in figures {
        if let Some(caveat) = values.caveat.as_deref() {
            caveats[sweep.rows[row].combination as usize].get_or_insert(caveat);
        }
    }
    caveats
}

/// Reduces the `figures` of each run to their `quantile`.
/// `figures` is ordered by its row indices, and `caveats` has an item for each combination.
fn values_by_setting(
    sweep: &Sweep,
    mut figures: &[RowFigure<'_>],
    quantile: RunQuantile,
    caveats: &[Option<&str>],
) -> Rc<[SettingValues]> {
    let bounds = |(_, values): &RowFigure<'_>| {
        let low = quantile.of(values);
        let high = if values.is_lower_bound { f64::INFINITY } else { low };
        low.is_finite().then_some(Bounds { low, high })
    };

    let mut settings = Vec::with_capacity(caveats.len());
    let mut rows_end = 0;
    for (combination, caveat) in caveats.iter().enumerate() {
        // The rows of a combination are adjacent, so its figures lead those that remain.
        let rows = sweep.rows_of(combination);
        rows_end += rows.len();
        let (of_combination, rest) =
            figures.split_at(figures.partition_point(|&(row, _)| row < rows_end));
        figures = rest;

        let mut seeds = Vec::new();
        let mut values = Vec::new();
        for figure @ &(row, _) in of_combination {
            if let Some(value) = bounds(figure) {
                seeds.push(sweep.rows[row].seed);
                values.push(value);
            }
        }
        settings.push(SettingValues {
            has_gaps: values.len() < rows.len()
                && values.len() < rows.iter().filter(|row| !row.panicked()).count(),
            seeds,
            values,
            has_identical_runs: has_identical_runs(sweep, combination),
            caveat: caveat.map(String::from),
            spread: OnceCell::new(),
            difference: OnceCell::new(),
        });
    }
    settings.into()
}

/// Returns those of `metrics` that are worth highlighting in a comparison. Excludes metrics that the
/// catalogue ranks as details, and metrics that have the same value in every run.
pub fn informative_metrics(sweep: &Sweep, metrics: &[ComparedMetric]) -> Vec<ComparedMetric> {
    metrics
        .iter()
        .filter(|metric| !is_detail(&sweep.catalogue, &metric.key) && !metric.is_constant())
        .cloned()
        .collect()
}

/// Returns whether the metric is useful only for inspecting the internals of a host.
pub fn is_detail(catalogue: &Catalogue, name: &str) -> bool {
    matches!(catalogue.rank(name), Rank::Detail(_))
}

/// Returns the preferred direction of a metric, or `Better::Neither` if this version does not know
/// the metric.
fn preferred_direction(catalogue: &Catalogue, name: &str) -> Better {
    catalogue.find(name).map_or(Better::Neither, |definition| definition.better)
}

impl Statistic {
    /// Returns the quantile of the values within a run that this statistic is.
    fn quantile(self, better: Better) -> RunQuantile {
        match (self, better) {
            (Statistic::Value | Statistic::Median, _) => RunQuantile::Median,
            (Statistic::Worst, Better::More) => RunQuantile::Min,
            (Statistic::Worst, Better::Less | Better::Neither) => RunQuantile::Max,
        }
    }

    /// Returns the text that follows the title of a metric. `printed_name` must know each
    /// suffix, so that `--metric` accepts a name that is copied from a table.
    fn suffix(self, better: Better) -> &'static str {
        match (self, better) {
            (Statistic::Value, _) => "",
            (Statistic::Median, _) => MEDIAN_SUFFIX,
            (Statistic::Worst, Better::Neither) => ", highest per run",
            (Statistic::Worst, Better::Less | Better::More) => ", worst per run",
        }
    }
}

impl RunQuantile {
    fn of(self, values: &MetricValues) -> f64 {
        match self {
            RunQuantile::Min => values.min,
            RunQuantile::Median => values.p50,
            RunQuantile::Max => values.max,
        }
    }
}

impl ComparedMetric {
    /// Returns whether the setting affects this metric, that is, whether any combination has a
    /// different value than the first combination for the same seed. A difference of less than
    /// a thousandth counts only if it shows in the printed values.
    pub fn depends_on_setting(&self) -> bool {
        let is_same = |(&a, &b): (&Bounds, &Bounds)| {
            let is_close = || (a.low - b.low).abs() < a.low.abs() / 1000.0;
            a == b || is_close() && self.describe(a) == self.describe(b)
        };
        let [first, others @ ..] = &*self.settings else { return false };
        others.iter().any(|setting| {
            setting.seeds != first.seeds || !setting.values.iter().zip(&first.values).all(is_same)
        })
    }

    /// Returns whether one of `metrics` has the same display name as this metric.
    pub fn is_among<'a>(&self, metrics: impl IntoIterator<Item = &'a Self>) -> bool {
        metrics.into_iter().any(|other| other.name == self.name)
    }

    /// Returns the combinations that need a row or a strip, with their labels. If the setting does
    /// not affect this metric, the first combination stands for all.
    pub fn distinct_settings(&self, sweep: &Sweep) -> Vec<(usize, String)> {
        match sweep.combinations.len() {
            2.. if !self.depends_on_setting() => vec![(0, EVERY_SETTING.to_string())],
            count => (0..count).map(|index| (index, label(sweep, index))).collect(),
        }
    }

    /// Returns the seeds of a combination's runs that have a value, in ascending order.
    pub fn seeds(&self, combination: usize) -> &[u64] {
        &self.settings[combination].seeds
    }

    /// Returns the value for each of [`ComparedMetric::seeds`].
    pub fn values(&self, combination: usize) -> &[Bounds] {
        &self.settings[combination].values
    }

    /// Returns the number of incidents per run of a combination, and their total length per run. Both
    /// are 0 for other kinds of metric.
    pub fn incidents(&self, sweep: &Sweep, combination: usize) -> [f64; 2] {
        let rows = sweep.rows_of(combination);
        let (mut count, mut total) = (0.0, 0.0);
        for (id, values) in rows.iter().flat_map(|row| &row.figures) {
            if self.of_incidents && values.max > 0.0 && self.id == *id {
                let mean = values.dispersion.as_ref().map_or(values.max, |own| own.mean);
                count += values.n as f64;
                total += values.n as f64 * mean;
            }
        }
        [count, total].map(|sum| sum / rows.len() as f64)
    }

    /// Returns the caveat of the first run of a combination that has one.
    pub fn caveat(&self, combination: usize) -> Option<&str> {
        self.settings[combination].caveat.as_deref()
    }

    /// Summarizes the values of a combination's runs, or returns `None` if no run recorded the
    /// metric.
    pub fn spread(&self, combination: usize) -> Option<Spread> {
        let setting = &self.settings[combination];
        *setting.spread.get_or_init(|| {
            let sample = Sample::new(setting.values.iter().copied())?;
            Some(Spread {
                n: sample.len() as u64,
                unfinished: setting.values.iter().filter(|value| !value.is_exact()).count() as u64,
                median: sample.quantile(500),
                interval: unless_identical(setting.has_identical_runs, sample.median_interval()),
                p10: sample.quantile(100),
                p90: sample.quantile(900),
                worst: match self.better {
                    Better::Less => Some(sample.quantile(1000)),
                    Better::More => Some(sample.quantile(0)),
                    Better::Neither => None,
                },
            })
        })
    }

    /// Returns whether the metric is the time until an event, which a run may end without reaching.
    pub fn is_time_until_event(&self) -> bool {
        let definitions = [&faults::CONVERGENCE_TIME, &faults::DETECTION_TIME];
        definitions.iter().any(|definition| definition.parts(&self.key).is_some())
    }

    /// Formats a value of this metric, as in `30 s`, `at least 1 h` or `not within the run (over
    /// 1 h)`.
    pub fn describe(&self, figure: Bounds) -> String {
        if figure.high.is_infinite() && self.is_time_until_event() {
            format!("not within the run (over {})", value(figure.low, &self.unit))
        } else {
            self.describe_briefly(figure)
        }
    }

    /// Formats a value that stands beside the median, and so needs no explanation of its own.
    pub fn describe_briefly(&self, figure: Bounds) -> String {
        figure.describe(|v| value(v, &self.unit))
    }

    /// Formats the confidence interval of a median, or the reason why there is none.
    pub fn describe_interval(&self, spread: &Spread) -> String {
        describe_interval(spread.interval, |v| value(v, &self.unit))
    }

    /// Formats a difference and its interval, as in `+3 s` and `+1 s to +4 s`.
    pub fn describe_difference(&self, difference: &Difference) -> [String; 2] {
        let number = |v| signed(v, &self.unit);
        [difference.median.describe(number), describe_interval(difference.interval, number)]
    }

    /// Returns the seed of the run of `combination` whose value is the median.
    pub fn median_seed(&self, combination: usize) -> Option<u64> {
        let median = self.spread(combination)?.median;
        let runs = &self.settings[combination];
        Some(runs.seeds[runs.values.iter().position(|value| value.low == median.low)?])
    }

    /// Returns text such as `3 of 12 runs` if only some of a combination's runs have a value. A run
    /// has no value if the measured event never occurred.
    pub fn partial_coverage(&self, sweep: &Sweep, combination: usize) -> Option<String> {
        let runs = sweep.rows_of(combination).len();
        let measured = self.values(combination).len();
        (0 < measured && measured < runs)
            .then(|| format!("{} of {}", grouped(measured as u64), pluralize(runs as u64, "run")))
    }

    /// Returns how much the value under `combination` exceeds the value under the first
    /// combination, for each seed that has a value under both.
    pub fn differences(&self, combination: usize) -> Vec<Bounds> {
        let (first, setting) = (&self.settings[0], &self.settings[combination]);
        let mut differences = Vec::with_capacity(setting.seeds.len());
        // Both lists of seeds ascend, so one pass finds the pairs.
        let mut place = 0;
        for (seed, value) in setting.seeds.iter().zip(&setting.values) {
            while first.seeds.get(place).is_some_and(|other| other < seed) {
                place += 1;
            }
            if first.seeds.get(place) == Some(seed) {
                differences.push(value.minus(first.values[place]));
            }
        }
        differences
    }

    /// Summarizes [`ComparedMetric::differences`]. Returns `None` if there are none, or if
    /// `combination` is the first.
    pub fn difference(&self, combination: usize) -> Option<Difference> {
        if combination == 0 {
            return None;
        }
        let setting = self.settings.get(combination)?;
        *setting.difference.get_or_init(|| {
            let sample = Sample::new(self.differences(combination))?;
            let are_identical = self.settings[0].has_identical_runs && setting.has_identical_runs;
            let interval = unless_identical(are_identical, sample.median_interval());
            Some(Difference { n: sample.len() as u64, median: sample.quantile(500), interval })
        })
    }

    /// Returns whether all runs have the same value. A value that some run lacks is a difference,
    /// unless that run panicked.
    pub fn is_constant(&self) -> bool {
        let is_unmeasured = self.settings.iter().all(|setting| setting.values.is_empty());
        let has_gaps = self.settings.iter().any(|setting| setting.has_gaps);
        is_unmeasured || (!has_gaps && !self.has_different_values())
    }

    /// Returns whether any two runs that recorded the metric have different values.
    pub fn has_different_values(&self) -> bool {
        let mut values = self.settings.iter().flat_map(|setting| &setting.values);
        let first = values.next();
        values.any(|figure| Some(figure) != first)
    }

    /// Returns the value that means that nothing was lost.
    pub fn flawless(&self) -> Bounds {
        Bounds::exact(if self.better == Better::More { 100.0 } else { 0.0 })
    }
}

impl Spread {
    /// Returns text such as `unfinished in 2 of 10 runs` if some values are lower bounds, unless
    /// all are, which the median already shows.
    pub fn describe_unfinished(&self) -> Option<String> {
        (0 < self.unfinished && self.unfinished < self.n).then(|| {
            format!("unfinished in {} of {}", grouped(self.unfinished), pluralize(self.n, "run"))
        })
    }
}

/// Formats a difference with its sign, such as `+3 s` or `-12 %`. Zero has no sign.
fn signed(difference: f64, unit: &str) -> String {
    let sign = if difference < 0.0 {
        "-"
    } else if difference > 0.0 {
        "+"
    } else {
        ""
    };
    format!("{sign}{}", value(difference.abs(), unit))
}

/// Returns whether a combination ran with several seeds, all of which gave the same digest.
pub fn has_identical_runs(sweep: &Sweep, combination: usize) -> bool {
    let rows = sweep.rows_of(combination);
    rows.len() > 1 && rows.iter().all(|row| row.digest == rows[0].digest && !row.panicked())
}

/// Returns `interval`, unless the seeds made no difference to the runs.
fn unless_identical(are_identical: bool, interval: Interval) -> Interval {
    if are_identical { Err(NoInterval::IdenticalRuns) } else { interval }
}

/// Counts the runs of a combination by verdict.
pub fn tally(sweep: &Sweep, combination: usize) -> VerdictCounts {
    let rows = sweep.rows_of(combination);
    let count = |verdict| rows.iter().filter(|row| row.stated_verdict() == verdict).count() as u64;
    VerdictCounts {
        passed: count(Some(Verdict::Pass)),
        done: count(None),
        failed: count(Some(Verdict::Fail)),
        inconclusive: count(Some(Verdict::Inconclusive)),
    }
}

/// Returns the rate of `count` in `of` runs of a combination, or `None` if `of` is zero.
pub fn rate(sweep: &Sweep, combination: usize, count: u64, of: u64) -> Option<Rate> {
    let mut rate = Rate::new(count, of)?;
    rate.interval = unless_identical(has_identical_runs(sweep, combination), rate.interval);
    Some(rate)
}

/// Returns the share of a combination's conclusive runs that failed. Returns `None` if there are no
/// such runs, or if the scenario has no expectation that could fail.
pub fn failure_rate(sweep: &Sweep, combination: usize) -> Option<Rate> {
    if sweep.expectations.is_empty() {
        return None;
    }
    let VerdictCounts { passed, done, failed, .. } = tally(sweep, combination);
    rate(sweep, combination, failed, passed + done + failed)
}

/// Returns how much the failure rate of a later combination exceeds that of the first.
pub fn failure_rate_difference(sweep: &Sweep, combination: usize) -> Option<Rate> {
    if combination == 0 {
        return None;
    }
    let first = failure_rate(sweep, 0)?;
    Some(failure_rate(sweep, combination)?.minus(first))
}

/// Returns the name of the combination at `index`.
pub fn label(sweep: &Sweep, index: usize) -> String {
    sweep.combinations[index].label(&sweep.axes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statistics::intervals::quantile;
    use winstorm_base::SimDuration;
    use winstorm_scenario::metrics::RunResult;

    #[test]
    fn quantiles_are_values_that_occurred() {
        let values: Vec<f64> = (1..=10).map(f64::from).collect();
        assert_eq!([100, 500, 900].map(|per_mille| quantile(&values, per_mille)), [1.0, 5.0, 9.0]);
        assert_eq!(quantile(&[7.0], 100), 7.0);
        assert!(quantile(&[], 500).is_nan());
    }

    #[test]
    fn a_metric_says_how_many_runs_have_it() {
        let metrics = vec![faults::CONVERGENCE_TIME.count(&["outage"], 5.0)];
        let run = RunResult { metrics, ..RunResult::default() };
        // In the second run, the fault did not occur.
        let only = vec![crate::statistics::combine::plain_combination(SimDuration::ZERO)];
        let mut sweep = Sweep::new(Default::default(), String::new(), 1..=2, vec![], only, vec![]);
        sweep.add_result(0, 1, &run, Vec::new());
        sweep.add_result(0, 2, &RunResult::default(), Vec::new());
        sweep.finish();
        let all = compared_metrics(&sweep);
        let seen: Vec<(&str, f64)> =
            all.iter().map(|s| (s.name.as_str(), s.values(0)[0].low)).collect();
        assert_eq!(seen, [("Convergence time (outage)", 5.0)]);
        assert_eq!(all[0].partial_coverage(&sweep, 0).as_deref(), Some("1 of 2 runs"));
    }

    #[test]
    fn faults_and_lookups_come_before_server_counters() {
        let catalogue = Catalogue::default();
        let rank = |name| catalogue.rank(name);
        assert!(rank("fault.outage.recovery_time") < rank("lookup.time"));
        assert!(rank("something.new") < rank("net.packets"));
        let words = ["lookup.success", "lookup.failed", "wins.positive_responses", "something.new"];
        assert_eq!(
            words.map(|name| preferred_direction(&catalogue, name)),
            [Better::More, Better::Less, Better::Neither, Better::Neither]
        );
    }
}
