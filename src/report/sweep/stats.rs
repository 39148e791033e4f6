//! Statistics across the seeds of each combination of a sweep.

use crate::format::{ascending, grouped, metric_label, pluralize, quantile, sorted_by_key};
use serde::Serialize;
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::sweep::{MetricValues, Sweep};
use winstorm_scenario::metrics::{Catalogue, Rank};

/// A per-run statistic by which the settings of a sweep are compared.
#[derive(Clone, Debug)]
pub(super) struct ComparedMetric {
    /// The indexes of the sweep's metrics from which this statistic is computed. A metric of a
    /// repeating fault has a separate index for each occurrence.
    pub metrics: Vec<u32>,
    /// The metric name, without the occurrence number of a repeating fault.
    pub key: String,
    /// The statistic that is taken from the metric in each run.
    pub statistic: Statistic,
    /// The display name, such as `Lookup time, worst per run`.
    pub name: String,
    pub unit: String,
    /// Whether higher or lower values are better. This determines the worst value: the minimum if
    /// higher is better, and the maximum if lower is better. If neither is better, there is no
    /// worst value.
    pub better: Better,
}

/// The statistic that reduces a metric to one number per run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Statistic {
    /// The metric's only value.
    Value,
    /// The median of the values measured within one run, such as one value for each occurrence of a
    /// fault.
    Median,
    /// The worst value within a run.
    Worst,
}

/// Summary of a statistic across the seeds of one combination.
#[derive(Copy, Clone, PartialEq, Debug, Serialize)]
pub(super) struct Spread {
    /// Number of runs that recorded the metric.
    pub n: u64,
    pub median: f64,
    pub p10: f64,
    pub p90: f64,
    /// The worst value, or `None` if neither direction is better.
    pub worst: Option<f64>,
}

/// Returns every statistic by which settings can be compared, most important first.
pub(crate) fn compared_metrics(sweep: &Sweep) -> Vec<ComparedMetric> {
    let better: Vec<Better> =
        sweep.metrics.iter().map(|(name, _)| preferred_direction(&sweep.catalogue, name)).collect();
    // If the median equals the worst value in every run, one statistic is enough.
    let mut single = vec![true; sweep.metrics.len()];
    for (id, f) in sweep.rows.iter().flat_map(|row| &row.figures) {
        let worst = if better[*id as usize] == Better::More { f.min } else { f.max };
        single[*id as usize] &= f.p50 == worst;
    }
    let mut groups: SortedMap<String, Vec<u32>> = SortedMap::new();
    for (id, (name, _)) in (0..).zip(&sweep.metrics) {
        groups.entry(without_occurrence(name)).or_default().push(id);
    }
    // Metrics with a preferred direction are more informative, so they come first.
    let order = sorted_by_key(groups, |(key, ids)| {
        let is_neutral = better[ids[0] as usize] == Better::Neither;
        (is_detail(&sweep.catalogue, key), is_neutral, sweep.catalogue.rank(key))
    });
    let mut all = Vec::new();
    for (key, metrics) in order {
        let i = metrics[0] as usize;
        let (unit, name) = (&sweep.metrics[i].1, metric_label(&sweep.catalogue, &key));
        let mut add = |of, name: String| {
            let (metrics, key, unit) = (metrics.clone(), key.clone(), unit.clone());
            all.push(ComparedMetric { metrics, key, statistic: of, name, unit, better: better[i] });
        };
        if single[i] && metrics.len() == 1 {
            add(Statistic::Value, name);
        } else {
            add(Statistic::Median, format!("{name}, median per run"));
            let end = if better[i] == Better::Neither { "highest" } else { "worst" };
            add(Statistic::Worst, format!("{name}, {end} per run"));
        }
    }
    all
}

/// Returns the metrics worth highlighting in a comparison. Excludes metrics that the catalogue
/// ranks as details, and metrics that have the same value in every run.
pub(crate) fn informative_metrics(sweep: &Sweep) -> Vec<ComparedMetric> {
    let all = compared_metrics(sweep).into_iter();
    all.filter(|it| !is_detail(&sweep.catalogue, &it.key) && !it.is_constant(sweep)).collect()
}

/// Removes the occurrence number from a fault's metric name: `fault.outage.2.recovery_time` becomes
/// `fault.outage.recovery_time`.
///
/// A comparison of settings is about a fault's overall effect, not that of one occurrence.
pub(super) fn without_occurrence(name: &str) -> String {
    let parts = name.strip_prefix("fault.").and_then(|rest| rest.split_once('.'));
    let numbered = parts.and_then(|(label, rest)| Some((label, rest.split_once('.')?)));
    match numbered {
        Some((label, (number, what))) if number.parse::<u32>().is_ok() => {
            format!("fault.{label}.{what}")
        }
        _ => name.to_string(),
    }
}

/// Returns whether the metric is useful only for inspecting the internals of a host.
pub(crate) fn is_detail(catalogue: &Catalogue, name: &str) -> bool {
    matches!(catalogue.rank(name), Rank::Detail(_))
}

/// Returns the preferred direction of a metric, or `Better::Neither` if this version does not know
/// the metric.
fn preferred_direction(catalogue: &Catalogue, name: &str) -> Better {
    catalogue.find(name).map_or(Better::Neither, |definition| definition.better)
}

impl ComparedMetric {
    /// Returns whether the setting affects this metric, that is, whether any combination has a
    /// different value than the first combination for the same seed.
    pub(crate) fn depends_on_setting(&self, sweep: &Sweep) -> bool {
        (1..sweep.combinations.len()).any(|c| self.by_seed(sweep, c) != self.by_seed(sweep, 0))
    }

    /// Returns the value of this statistic for one run: the median, minimum or maximum of
    /// `figures`.
    pub(super) fn value(&self, figures: &MetricValues) -> f64 {
        match (self.statistic, self.better) {
            (Statistic::Value | Statistic::Median, _) => figures.p50,
            (Statistic::Worst, Better::More) => figures.min,
            (Statistic::Worst, Better::Less | Better::Neither) => figures.max,
        }
    }

    /// Returns `(seed, value)` for each run of a combination, in seed order.
    pub(crate) fn by_seed(&self, sweep: &Sweep, combination: usize) -> Vec<(u64, f64)> {
        let rows = sweep.rows_of(combination).iter();
        rows.filter_map(|row| {
            let figure = |id: &u32| {
                let i = row.figures.binary_search_by_key(id, |(id, _)| *id).ok()?;
                Some(self.value(&row.figures[i].1)).filter(|value| value.is_finite())
            };
            let values = ascending(self.metrics.iter().filter_map(figure));
            let value = match (self.statistic, self.better) {
                (Statistic::Worst, Better::More) => values.first().copied(),
                (Statistic::Worst, _) => values.last().copied(),
                (Statistic::Value | Statistic::Median, _) => Some(quantile(&values, 500)),
            };
            value.filter(|value| value.is_finite()).map(|value| (row.seed, value))
        })
        .collect()
    }

    /// Returns the values of a combination's runs in ascending order.
    pub(super) fn values(&self, sweep: &Sweep, combination: usize) -> Vec<f64> {
        ascending(self.by_seed(sweep, combination).into_iter().map(|(_, value)| value))
    }

    /// Summarizes the values of a combination's runs, or returns `None` if no run recorded the
    /// metric.
    pub(super) fn spread(&self, sweep: &Sweep, combination: usize) -> Option<Spread> {
        let values = self.values(sweep, combination);
        let (first, last) = (*values.first()?, *values.last()?);
        Some(Spread {
            n: values.len() as u64,
            median: quantile(&values, 500),
            p10: quantile(&values, 100),
            p90: quantile(&values, 900),
            worst: match self.better {
                Better::Less => Some(last),
                Better::More => Some(first),
                Better::Neither => None,
            },
        })
    }

    /// Returns text such as `3 of 12 runs` if only some of a combination's runs have a value. A run
    /// has no value if the measured event never occurred.
    pub(crate) fn partial_coverage(&self, sweep: &Sweep, combination: usize) -> Option<String> {
        let all = sweep.rows_of(combination).len();
        let with_it = self.by_seed(sweep, combination).len();
        (0 < with_it && with_it < all)
            .then(|| format!("{} of {}", grouped(with_it as u64), pluralize(all as u64, "run")))
    }

    /// Returns how much the value under `combination` exceeds the value under the first
    /// combination, for each seed that has a value under both. The differences are in ascending
    /// order.
    pub(super) fn differences(&self, sweep: &Sweep, combination: usize) -> Vec<f64> {
        let first = SortedMap::from_iter(self.by_seed(sweep, 0));
        let own = self.by_seed(sweep, combination);
        ascending(own.iter().filter_map(|(seed, new)| Some(new - first.get(seed)?)))
    }

    /// Returns whether all runs have the same value.
    pub(crate) fn is_constant(&self, sweep: &Sweep) -> bool {
        let mut all = (0..sweep.combinations.len()).flat_map(|c| self.by_seed(sweep, c));
        let first = all.next().map(|(_, value)| value);
        all.all(|(_, value)| Some(value) == first)
    }
}

/// Returns the name of the combination at `index`.
pub(super) fn label(sweep: &Sweep, index: usize) -> String {
    sweep.combinations[index].label(&sweep.axes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::SimDuration;
    use winstorm_scenario::metrics::{RunResult, faults};

    #[test]
    fn quantiles_are_values_that_occurred() {
        let values: Vec<f64> = (1..=10).map(f64::from).collect();
        assert_eq!([100, 500, 900].map(|per_mille| quantile(&values, per_mille)), [1.0, 5.0, 9.0]);
        assert_eq!(quantile(&[7.0], 100), 7.0);
        assert!(quantile(&[], 500).is_nan());
    }

    #[test]
    fn occurrences_of_a_fault_are_one_metric() {
        assert_eq!(
            without_occurrence("fault.outage.12.recovery_time"),
            "fault.outage.recovery_time"
        );
        assert_eq!(without_occurrence("fault.outage.recovery_time"), "fault.outage.recovery_time");
        assert_eq!(without_occurrence("cluster.2.x.downtime"), "cluster.2.x.downtime");
        let of =
            |time: &str, value| faults::CONVERGENCE_TIME.count(&[&format!("outage.{time}")], value);
        let metrics = vec![of("1", 3.0), of("2", 9.0), of("3", 5.0)];
        let run = RunResult { metrics, ..RunResult::default() };
        // In the second run, the fault never recovered.
        let sweep = crate::sweep::sweep_of(vec![run, RunResult::default()], SimDuration::ZERO);
        let all = compared_metrics(&sweep);
        let seen: Vec<(&str, f64)> =
            all.iter().map(|s| (s.name.as_str(), s.by_seed(&sweep, 0)[0].1)).collect();
        let (median, worst) = (
            "Convergence time (outage), median per run",
            "Convergence time (outage), worst per run",
        );
        assert_eq!(seen, [(median, 5.0), (worst, 9.0)]);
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
