//! The data of the charts that `winstorm view` draws of a sweep, in which each run is a point to click.

use super::curve::{Curves, is_logarithmic};
use super::titles::setting_titles;
use crate::charts::ticks::{self, Tick};
use serde::Serialize;
use ts_rs::TS;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::labels::capitalize;
use winstorm_results::statistics::{
    ComparedMetric, compared_metrics, informative_metrics, key_metrics, label,
};
use winstorm_scenario::metrics::Verdict;

/// The maximum number of metrics that get a chart.
const CHARTS_MAX: usize = 12;
/// The maximum number of runs that a chart shows as points. The medians cover all runs.
const RUNS_MAX: usize = 600;

/// A chart of one metric over a varied setting, or over the seeds if nothing varies.
#[derive(Serialize, TS)]
pub struct SweepChart {
    title: String,
    /// The name of the metric, without the number of a fault's occurrence.
    metric: String,
    x: Axis,
    y: Axis,
    /// A curve for each combination of the other varied settings.
    curves: Vec<Curve>,
    runs: Vec<RunPoint>,
    /// The number of runs that have no point.
    omitted_runs: usize,
}

/// An axis of a chart. A position on it is a share of its length, from 0 to 1.
#[derive(Serialize, TS)]
struct Axis {
    title: String,
    /// Pairs of a position and its label.
    ticks: Vec<(f64, String)>,
}

#[derive(Serialize, TS)]
struct Curve {
    name: String,
    /// The position of the median at each tick of the horizontal axis, or null if it was not measured.
    medians: Vec<Option<f64>>,
    /// Whether the settings are numbers, so that a line may connect the medians.
    is_continuous: bool,
}

#[derive(Serialize, TS)]
struct RunPoint {
    x: f64,
    /// Null if the metric was not measured in this run.
    y: Option<f64>,
    /// The formatted value.
    value: String,
    /// Whether the true value may be higher, because the run ended first.
    is_lower_bound: bool,
    /// The index of the curve.
    curve: usize,
    /// The index of the combination of settings.
    combination: usize,
    seed: String,
    /// Null if the run had no expectations.
    verdict: Option<Verdict>,
}

/// The arrangement of the combinations of a sweep along the horizontal axis.
struct Columns {
    axis: Axis,
    is_numeric: bool,
    /// The name of each curve, and its combination at each tick.
    curves: Vec<(String, Vec<Option<usize>>)>,
}

/// Returns the charts of the most important metrics of `sweep`, the most important first.
pub fn sweep_charts(sweep: &Sweep) -> Vec<SweepChart> {
    let metrics = compared_metrics(sweep);
    let mut chosen = key_metrics(sweep, &metrics, &[]);
    for metric in informative_metrics(sweep, &metrics) {
        if chosen.iter().all(|other| other.name != metric.name) {
            chosen.push(metric);
        }
    }
    // A flat line answers the question too, but a curve is what the reader is looking for.
    chosen.sort_by_key(ComparedMetric::is_constant);
    chosen.iter().take(CHARTS_MAX).map(|metric| chart(sweep, metric)).collect()
}

fn chart(sweep: &Sweep, metric: &ComparedMetric) -> SweepChart {
    let settings = sweep.combinations.len();
    let values = (0..settings).flat_map(|combination| metric.values(combination));
    let highest = values.map(|value| value.low).fold(0.0, f64::max);
    let (top, y_ticks) = ticks::value(highest, &metric.unit, highest.fract() == 0.0);
    let Columns { axis, is_numeric, curves } = columns(sweep, metric);
    let (mut lines, mut runs) = (Vec::new(), Vec::new());
    for (curve, (name, combinations)) in curves.into_iter().enumerate() {
        let mut medians = Vec::new();
        for (combination, &(x, _)) in combinations.into_iter().zip(&axis.ticks) {
            let spread = combination.and_then(|combination| metric.spread(combination));
            medians.push(spread.map(|spread| spread.median.low / top));
            let Some(combination) = combination else { continue };
            let mut own = Vec::new();
            for row in sweep.rows.iter().filter(|row| row.combination as usize == combination) {
                let position = metric.seeds(combination).binary_search(&row.seed).ok();
                let value = position.map(|position| metric.values(combination)[position]);
                own.push(RunPoint {
                    x: if settings == 1 { seed_position(sweep, row.seed) } else { x },
                    y: value.map(|value| value.low / top),
                    value: value.map_or("not measured".into(), |value| metric.describe(value)),
                    is_lower_bound: value.is_some_and(|value| !value.is_exact()),
                    curve,
                    combination,
                    seed: row.seed.to_string(),
                    verdict: row.stated_verdict(),
                });
            }
            own.sort_by_key(|run| run.verdict != Some(Verdict::Fail));
            own.truncate((RUNS_MAX / settings).max(1));
            runs.append(&mut own);
        }
        lines.push(Curve { name, medians, is_continuous: is_numeric });
    }
    let y_ticks = y_ticks.into_iter().map(|(value, label)| (value / top, label)).collect();
    let is_over_seeds = settings == 1;
    SweepChart {
        title: capitalize(&metric.name),
        metric: metric.key.clone(),
        x: if is_over_seeds { seed_axis(sweep) } else { axis },
        y: Axis { title: String::new(), ticks: y_ticks },
        curves: if is_over_seeds { Vec::new() } else { lines },
        omitted_runs: sweep.rows.len() - runs.len(),
        runs,
    }
}

fn columns(sweep: &Sweep, metric: &ComparedMetric) -> Columns {
    let Some(Curves { axis, x_ticks, names, curves }) = Curves::of(sweep, metric) else {
        let count = sweep.combinations.len();
        let tick = |index: usize| ((index as f64 + 0.5) / count as f64, label(sweep, index));
        return Columns {
            axis: Axis {
                title: setting_titles(sweep).join(", "),
                ticks: (0..count).map(tick).collect(),
            },
            is_numeric: false,
            curves: vec![(String::new(), (0..count).map(Some).collect())],
        };
    };
    let is_logarithmic = is_logarithmic(&x_ticks);
    let scaled = |x: f64| if is_logarithmic { x.ln() } else { x };
    let (low, high) = (scaled(x_ticks[0].0), scaled(x_ticks[x_ticks.len() - 1].0));
    let tick = |(x, label): Tick| ((scaled(x) - low) / (high - low), label);
    let note = if is_logarithmic { " (logarithmic scale)" } else { "" };
    let title = format!("{}{note}", setting_titles(sweep)[axis]);
    let combinations =
        curves.iter().map(|points| points.iter().map(|point| point.setting).collect());
    Columns {
        axis: Axis { title, ticks: x_ticks.into_iter().map(tick).collect() },
        is_numeric: true,
        curves: names.into_iter().zip(combinations).collect(),
    }
}

fn seed_axis(sweep: &Sweep) -> Axis {
    let mut seeds = vec![*sweep.seeds.start(), *sweep.seeds.end()];
    seeds.dedup();
    let ticks = seeds.into_iter().map(|seed| (seed_position(sweep, seed), seed.to_string()));
    Axis { title: "seed".into(), ticks: ticks.collect() }
}

fn seed_position(sweep: &Sweep, seed: u64) -> f64 {
    let (first, last) = (*sweep.seeds.start(), *sweep.seeds.end());
    if first == last { 0.5 } else { (seed - first) as f64 / (last - first) as f64 }
}
