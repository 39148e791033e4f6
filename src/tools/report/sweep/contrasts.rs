//! The per-seed differences between the settings of a sweep, and heat maps over two axes.

use super::titles::{empty_chart, setting_values};
use crate::charts::chart::{Chart, setting_name};
use crate::charts::strips::{Panel, Strip};
use crate::document::{Column, Document, Text, TextKind, row};
use crate::format::{unique_in_order, value};
use crate::style::Paint;
use winstorm_base::SortedMap;
use winstorm_explore::studies::results::axis_label;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::labels::capitalize;
use winstorm_results::statistics::{Bounds, ComparedMetric, Sample, most_sensitive, tally};

/// The maximum number of metrics that get a difference chart or a heat map.
const METRICS_MAX: usize = 4;
/// The maximum number of axis pairs that get heat maps.
const PAIRS_MAX: usize = 3;

/// Returns charts that compare each setting with the first setting, for the metrics that depend
/// most on the setting. Each dot is the difference between the two runs with the same seed.
pub(crate) fn difference_charts(sweep: &Sweep, metrics: &[ComparedMetric]) -> Vec<Chart> {
    let sensitive = most_sensitive(sweep, metrics);
    sensitive
        .iter()
        .filter_map(|metric| difference_chart(sweep, metric))
        .take(METRICS_MAX)
        .collect()
}

/// Returns the difference chart of `metric`, or `None` if all differences are exactly zero.
fn difference_chart(sweep: &Sweep, metric: &ComparedMetric) -> Option<Chart> {
    let mut strips = Vec::new();
    for setting in 1..sweep.combinations.len() {
        let difference = metric.difference(setting);
        let note = match difference.map(|difference| metric.describe_difference(&difference)) {
            None => "no seed has a value under both settings".into(),
            Some([median, interval]) => format!("median {median}\n95 % CI: {interval}"),
        };
        let (values, interval) = (metric.differences(setting), difference.map(|own| own.interval));
        strips.push(Strip::new(setting_values(sweep, setting), &values, interval, note));
    }
    let mut dots = strips.iter().flat_map(|strip| &strip.dots);
    if dots.all(|&dot| dot == Bounds::exact(0.0)) {
        return None;
    }
    let what = format!("Difference from \"{}\"", setting_name(&setting_values(sweep, 0)));
    let title = format!("{}: difference on the same seed", capitalize(&metric.name));
    let chart = empty_chart(sweep, &format!("difference {}", metric.name), title);
    Some(Chart { panels: vec![Panel::new(&what, &metric.unit, strips)], first_colour: 1, ..chart })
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

        heat_map(page, sweep, pair, "Failed runs", |cell| failed_share(sweep, cell));
        for metric in most_sensitive(sweep, metrics).iter().take(METRICS_MAX) {
            let title = format!("{}: median over the runs", capitalize(&metric.name));
            heat_map(page, sweep, pair, &title, |cell| {
                let values = cell.iter().flat_map(|&combination| metric.values(combination));
                let median = Sample::new(values.copied())?.quantile(500);
                Some(HeatCell { value: median.low, text: metric.describe(median) })
            });
        }
    }
}

/// Returns the distinct values that the combinations have on `axis`.
pub(super) fn values_on(sweep: &Sweep, axis: usize) -> Vec<&str> {
    unique_in_order(sweep.combinations.iter().map(|combination| &*combination.values[axis]))
}

/// A cell of a heat map.
struct HeatCell {
    /// The number that determines the color.
    value: f64,
    text: String,
}

/// Returns the percentage of failed runs under `combinations`, or `None` if they have no runs.
fn failed_share(sweep: &Sweep, combinations: &[usize]) -> Option<HeatCell> {
    let mut failures = 0;
    let mut runs = 0;
    for &combination in combinations {
        let failed = tally(sweep, combination).failed;
        failures += failed;
        runs += sweep.rows_of(combination).len();
    }
    if runs == 0 {
        return None;
    }
    let share = failures as f64 * 100.0 / runs as f64;
    Some(HeatCell { value: share, text: value(share, "%") })
}

/// Appends one heat map, as a table that includes the values, so that it is readable without
/// color. `figure` returns the value and the text of the cell for some combinations.
fn heat_map(
    page: &mut Document,
    sweep: &Sweep,
    [down, across]: [usize; 2],
    title: &str,
    figure: impl Fn(&[usize]) -> Option<HeatCell>,
) {
    let (rows, columns) = (values_on(sweep, down), values_on(sweep, across));
    let mut cells: SortedMap<[&str; 2], Vec<usize>> = SortedMap::new();
    for (index, combination) in sweep.combinations.iter().enumerate() {
        cells.entry([down, across].map(|axis| &*combination.values[axis])).or_default().push(index);
    }
    let at = |row, column| figure(cells.get(&[row, column]).map_or(&[], Vec::as_slice));
    let figures: Vec<Vec<_>> =
        rows.iter().map(|row| columns.iter().map(|column| at(row, column)).collect()).collect();

    let values = || figures.iter().flatten().flatten().map(|cell| cell.value);
    let low = values().fold(f64::INFINITY, f64::min);
    let high = values().fold(f64::NEG_INFINITY, f64::max);
    let cell = |cell: &Option<HeatCell>| {
        let Some(cell) = cell else { return Paint::Dim.text("not measured") };
        let heat = if high > low { (cell.value - low) / (high - low) } else { 0.0 };
        Text::of_kind(TextKind::Heat(heat), &cell.text)
    };

    page.paragraph(Paint::Strong.text(title));
    let [down, across] = [down, across].map(|axis| axis_label(&sweep.axes[axis], &sweep.axes));
    let rows = rows.iter().zip(&figures).map(|(name, row)| row![name].and(row.iter().map(cell)));
    page.table(Column::all(&[&format!("{down} ↓  {across} →")], &columns), rows.collect());
}
