//! What stands out in a sweep: the metrics that depend most on the setting, and outliers.

use super::intervals::{Bounds, Sample};
use super::metrics::{ComparedMetric, informative_metrics};
use winstorm_base::sorted_by_key;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_scenario::metrics::definition::Better;

const OUTLIERS_MAX: usize = 20;
/// The minimum number of runs needed to identify an outlier.
const RUNS_MIN: usize = 8;

/// Returns the important metrics whose values depend on the setting. Each metric appears once, even
/// if it has several statistics. Metrics whose medians differ most between settings come first.
pub fn most_sensitive(sweep: &Sweep, metrics: &[ComparedMetric]) -> Vec<ComparedMetric> {
    let mut all = informative_metrics(sweep, metrics);
    all.retain(|metric| metric.depends_on_setting());
    all.dedup_by(|a, b| a.key == b.key);
    sorted_by_key(all, |metric| {
        let mut low = f64::MAX;
        let mut high = 0.0;
        for spread in (0..sweep.combinations.len()).filter_map(|index| metric.spread(index)) {
            low = spread.median.low.min(low);
            high = spread.median.high.max(high);
        }
        let tenths = if high > 0.0 { (low / high * 10.0) as u8 } else { 10 };
        (metric.better == Better::Neither, tenths)
    })
}

/// A run whose value is far from those of the other runs with the same setting.
pub struct Outlier {
    /// The metric in which the run stands out.
    pub metric: ComparedMetric,
    /// The index of the setting.
    pub combination: usize,
    /// The seed of the run.
    pub seed: u64,
    /// The run's value, in the unit of the metric.
    pub figure: Bounds,
    /// The median of the runs with that setting.
    pub median: Bounds,
}

/// Returns, for each metric and setting, the run furthest beyond Tukey's outer fences, which lie
/// three interquartile ranges outside the quartiles.
pub fn outliers(sweep: &Sweep, metrics: &[ComparedMetric]) -> Vec<Outlier> {
    let mut outliers = Vec::new();
    // List each run once, because an outlier in one metric is usually one in others too.
    let mut listed_runs = winstorm_base::SortedSet::new();
    for metric in informative_metrics(sweep, metrics) {
        for combination in 0..sweep.combinations.len() {
            if let Some(outlier) = farthest_outlier(&metric, combination)
                && listed_runs.insert((combination, outlier.seed))
            {
                outliers.push(outlier);
                if outliers.len() == OUTLIERS_MAX {
                    return outliers;
                }
            }
        }
    }
    outliers
}

fn farthest_outlier(metric: &ComparedMetric, combination: usize) -> Option<Outlier> {
    let sample = Sample::new(metric.values(combination).iter().copied())?;
    if metric.values(combination).len() < RUNS_MIN {
        return None;
    }
    let low = sample.quantile(250).low;
    let median = sample.quantile(500);
    let high = sample.quantile(750).high;
    // Enforce a minimum distance: if most runs are identical, not every other run is an outlier.
    let reach = (3.0 * (high - low)).max(median.low.abs() / 100.0);
    let beyond = |figure: &Bounds| (low - figure.high).max(figure.low - high) - reach;

    // In reverse, the lowest seed wins a tie.
    let runs = metric.seeds(combination).iter().zip(metric.values(combination)).rev();
    let (&seed, &figure) = runs.max_by(|(_, a), (_, b)| beyond(a).total_cmp(&beyond(b)))?;
    let is_outlier = beyond(&figure) > 0.0;
    is_outlier.then(|| Outlier { metric: metric.clone(), combination, seed, figure, median })
}
