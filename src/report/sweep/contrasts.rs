//! Highlights of a sweep: per-seed differences between settings, outliers, and heat maps over two
//! axes.

use super::intervals::{Bounds, Sample};
use super::marks;
use super::stats::{ComparedMetric, informative_metrics, tally};
use crate::Chart;
use crate::document::{Column, Document, Text, TextKind, row};
use crate::format::{capitalize, sorted_by_key, unique_in_order, value};
use crate::style::Paint;
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::axis_label;
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::studies::sweep::Sweep;

/// The maximum number of metrics that get a difference chart or a heat map.
const METRICS_MAX: usize = 4;
const OUTLIERS_MAX: usize = 20;
/// The minimum number of runs needed to identify an outlier.
const RUNS_MIN: usize = 8;
/// The maximum number of axis pairs that get heat maps.
const PAIRS_MAX: usize = 3;

/// Returns the important metrics whose values depend on the setting. Each metric appears once, even
/// if it has several statistics. Metrics whose medians differ most between settings come first.
fn most_sensitive(sweep: &Sweep, metrics: &[ComparedMetric]) -> Vec<ComparedMetric> {
    let mut all = informative_metrics(sweep, metrics);
    all.retain(|metric| metric.depends_on_setting());
    all.dedup_by(|a, b| a.key == b.key);
    sorted_by_key(all, |metric| {
        let medians = (0..sweep.combinations.len()).filter_map(|c| Some(metric.spread(c)?.median));
        let (low, high) =
            medians.fold((f64::MAX, 0.0), |(low, high), it| (it.low.min(low), it.high.max(high)));
        let tenths = if high > 0.0 { (low / high * 10.0) as u8 } else { 10 };
        (metric.better == Better::Neither, tenths)
    })
}

/// Returns charts that compare each setting with the first setting, for the metrics that depend
/// most on the setting. Each dot is the difference between the two runs with the same seed.
pub(crate) fn difference_charts(sweep: &Sweep, metrics: &[ComparedMetric]) -> Vec<Chart> {
    let chart = |metric: &ComparedMetric| {
        let first = sweep.combinations.first()?.label(&sweep.axes);
        let (name, what) =
            (format!("difference {}", metric.name), format!("difference from {first}"));
        let title = format!("{}: difference on the same seed", capitalize(&metric.name));
        let mut chart = Chart::strips(&name, title, what, &metric.unit);
        chart.first_colour = 1;
        chart.subtitle = format!(
            "{} · compared with {first} · each dot is one seed; the line is the median",
            sweep.title
        );
        for (c, combination) in sweep.combinations.iter().enumerate().skip(1) {
            let difference = metric.difference(c);
            let note = match difference.map(|it| metric.describe_difference(&it)) {
                None => "no seed has a value under both settings".into(),
                Some([median, interval]) => format!("median {median}\n95 % CI: {interval}"),
            };
            let (name, values) = (combination.label(&sweep.axes), metric.differences(c));
            let estimate = difference.map(|it| (it.median, it.interval));
            chart.add_strip(marks::series(name, &values, estimate, note));
        }
        let differs = chart.lines.iter().flat_map(|line| &line.points).any(|&it| it != (0.0, 0.0));
        differs.then_some(chart)
    };
    most_sensitive(sweep, metrics).iter().filter_map(chart).take(METRICS_MAX).collect()
}

/// A run whose value is far from those of the other runs with the same setting.
pub(crate) struct Outlier {
    pub metric: ComparedMetric,
    pub combination: usize,
    pub seed: u64,
    pub figure: Bounds,
    pub median: Bounds,
}

/// Returns, for each metric and setting, the run furthest beyond Tukey's outer fences, which lie
/// three interquartile ranges outside the quartiles.
pub(crate) fn outliers(sweep: &Sweep, metrics: &[ComparedMetric]) -> Vec<Outlier> {
    let farthest = |metric: &ComparedMetric, combination| {
        let sample = Sample::new(metric.values(combination).iter().copied())
            .filter(|it| it.len() >= RUNS_MIN)?;
        let [low, median, high] = [250, 500, 750].map(|q| sample.quantile(q));
        let (low, high) = (low.low, high.high);
        // Enforce a minimum distance: if most runs are identical, not every other run is an
        // outlier.
        let reach = (3.0 * (high - low)).max(median.low.abs() / 100.0);
        let beyond = |figure: Bounds| (low - figure.high).max(figure.low - high) - reach;
        let runs = metric.seeds(combination).iter().zip(metric.values(combination)).rev();
        let (&seed, &figure) = runs.max_by(|a, b| beyond(*a.1).total_cmp(&beyond(*b.1)))?;
        let metric = (beyond(figure) > 0.0).then(|| metric.clone())?;
        Some(Outlier { metric, combination, seed, figure, median })
    };
    let metrics = informative_metrics(sweep, metrics);
    let all = metrics
        .iter()
        .flat_map(|it| (0..sweep.combinations.len()).filter_map(move |c| farthest(it, c)));
    // List each run once, because an outlier in one metric is usually one in others too.
    let mut runs = winstorm_base::SortedSet::new();
    all.filter(|it| runs.insert((it.combination, it.seed))).take(OUTLIERS_MAX).collect()
}

/// Appends heat maps for each pair of varied axes: the share of failing runs, and the medians of
/// the most sensitive metrics.
pub(crate) fn heat_maps(page: &mut Document, sweep: &Sweep, metrics: &[ComparedMetric]) {
    let axes: Vec<usize> =
        (0..sweep.axes.len()).filter(|&axis| values_on(sweep, axis).len() > 1).collect();
    let pairs = (0..axes.len()).flat_map(|second| (0..second).map(move |first| [first, second]));
    for pair in pairs.map(|pair| pair.map(|place| axes[place])).take(PAIRS_MAX) {
        page.section(&format!("heat maps: {} and {}", sweep.axes[pair[0]], sweep.axes[pair[1]]));
        let others = if axes.len() > 2 {
            " Each cell combines the runs of all other varied settings."
        } else {
            ""
        };
        page.paragraph(Paint::Dim.text(format!("A stronger color means a higher value.{others}")));
        heat_map(page, sweep, pair, "Failed runs", |cell| {
            let failed: u64 = cell.iter().map(|&c| tally(sweep, c)[1]).sum();
            let runs: usize = cell.iter().map(|&c| sweep.rows_of(c).len()).sum();
            let share = (runs > 0).then(|| failed as f64 * 100.0 / runs as f64)?;
            Some((share, value(share, "%")))
        });
        for metric in most_sensitive(sweep, metrics).iter().take(METRICS_MAX) {
            let title = format!("{}: median over the runs", capitalize(&metric.name));
            heat_map(page, sweep, pair, &title, |cell| {
                let values = cell.iter().flat_map(|&c| metric.values(c));
                let median = Sample::new(values.copied())?.quantile(500);
                Some((median.low, metric.describe(median)))
            });
        }
    }
}

pub(super) fn values_on(sweep: &Sweep, axis: usize) -> Vec<&str> {
    unique_in_order(sweep.combinations.iter().map(|combination| &*combination.values[axis]))
}

/// Appends one heat map, as a table that includes the values, so that it is readable without
/// color. `figure` returns the value and the text of the cell for some combinations.
fn heat_map(
    page: &mut Document,
    sweep: &Sweep,
    [down, across]: [usize; 2],
    title: &str,
    figure: impl Fn(&[usize]) -> Option<(f64, String)>,
) {
    let (rows, columns) = (values_on(sweep, down), values_on(sweep, across));
    let mut cells: SortedMap<[&str; 2], Vec<usize>> = SortedMap::new();
    for (c, combination) in sweep.combinations.iter().enumerate() {
        cells.entry([down, across].map(|axis| &*combination.values[axis])).or_default().push(c);
    }
    let at = |row, column| figure(cells.get(&[row, column]).map_or(&[], Vec::as_slice));
    let figures: Vec<Vec<_>> =
        rows.iter().map(|row| columns.iter().map(|column| at(row, column)).collect()).collect();
    let all = || figures.iter().flatten().flatten().map(|it| it.0);
    let (low, high) =
        (all().fold(f64::INFINITY, f64::min), all().fold(f64::NEG_INFINITY, f64::max));
    let cell = |figure: &Option<(f64, String)>| match figure {
        None => Paint::Dim.text("not measured"),
        Some((figure, text)) => Text::of_kind(
            TextKind::Heat(if high > low { (figure - low) / (high - low) } else { 0.0 }),
            text,
        ),
    };
    page.paragraph(Paint::Strong.text(title));
    let [down, across] = [down, across].map(|axis| axis_label(&sweep.axes[axis], &sweep.axes));
    let rows = rows.iter().zip(&figures).map(|(name, row)| row![name].and(row.iter().map(cell)));
    page.table(Column::all(&[&format!("{down} ↓  {across} →")], &columns), rows.collect());
}
