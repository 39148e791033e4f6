//! Finds how a metric depends on a varied number: its median over the seeds, and the band of most runs.

use super::charts::OVERLAID_MAX;
use super::contrasts::values_on;
use super::titles::{axis_words, empty_chart, quantity_name, unmarked};
use crate::charts::axis::{Axis, BINARY_BYTES, Unit};
use crate::charts::chart::{Chart, ChartKind, ChartLine, Unfinished};
use crate::charts::ticks::{Tick, plain};
use crate::format::unique_in_order;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_language::values::quantity;
use winstorm_results::labels::capitalize;
use winstorm_results::statistics::{Bounds, ComparedMetric, NoInterval, Spread};

/// An axis is logarithmic if its middle value is less than this share of its highest.
const CROWDED_SHARE: f64 = 0.15;
/// The share by which two medians must differ to be worth a remark.
const REVERSAL_MIN: f64 = 0.05;

/// A metric over the numeric axis that has the most values, with a curve for each combination of the other
/// axes.
pub(super) struct Curves {
    pub axis: usize,
    pub x_ticks: Vec<Tick>,
    /// The values of the other axes, for each curve.
    pub names: Vec<String>,
    pub curves: Vec<Vec<Point>>,
}

/// The metric under one value of the horizontal axis.
#[derive(Copy, Clone)]
pub(super) struct Point {
    pub x: f64,
    /// The index of the combination, if the sweep has it.
    pub setting: Option<usize>,
    spread: Option<Spread>,
}

/// Two neighboring settings between which a metric moves against the trend of its curve.
pub(super) struct Reversal {
    /// The index of the combination with the higher median.
    pub higher: usize,
    pub lower: usize,
}

impl Curves {
    /// Returns `None` if no axis is numeric.
    pub(super) fn of(sweep: &Sweep, metric: &ComparedMetric) -> Option<Curves> {
        let numeric =
            (0..sweep.axes.len()).rev().filter_map(|axis| Some((axis, numbers_on(sweep, axis)?)));
        let (axis, x_ticks) = numeric.max_by_key(|(_, ticks)| ticks.len())?;
        let labels = Vec::from_iter(sweep.combinations.iter().map(|combination| {
            let mut others = combination.clone();
            others.values[axis].clear();
            others.label(&sweep.axes)
        }));
        let names = unique_in_order(labels.iter().cloned());
        let point = |name: &String, (x, value): &Tick| {
            let setting = (0..labels.len())
                .find(|&c| labels[c] == *name && sweep.combinations[c].values[axis] == *value);
            Point { x: *x, setting, spread: setting.and_then(|c| metric.spread(c)) }
        };
        let curves = names
            .iter()
            .map(|name| x_ticks.iter().map(|tick| point(name, tick)).collect())
            .collect();
        Some(Curves { axis, x_ticks, names, curves })
    }
}

impl Point {
    /// Returns the range in which the true median lies, if the seeds suffice to tell.
    fn median_range(&self) -> Option<Bounds> {
        let spread = self.spread?;
        match spread.interval {
            Ok(interval) => Some(interval),
            Err(NoInterval::NoSpread | NoInterval::IdenticalRuns) => Some(spread.median),
            Err(NoInterval::TooFewRuns) => None,
        }
    }
}

/// Returns the first place where a curve of `metric` moves against the trend between its ends, by more than
/// the seeds can explain and by more than [`REVERSAL_MIN`].
pub(super) fn first_reversal(sweep: &Sweep, metric: &ComparedMetric) -> Option<Reversal> {
    for mut points in Curves::of(sweep, metric)?.curves {
        points.retain(|point| point.median_range().is_some());
        let is_above = |one: &Point, other: &Point| {
            let (ranges, spreads) =
                (one.median_range().zip(other.median_range()), one.spread.zip(other.spread));
            ranges.is_some_and(|(one, other)| one.low > other.high)
                && spreads.is_some_and(|(one, other)| {
                    one.median.low > other.median.high * (1.0 + REVERSAL_MIN)
                })
        };
        let [first, .., last] = points[..] else { continue };
        if is_above(&first, &last) {
            points.reverse();
        } else if !is_above(&last, &first) {
            continue;
        }
        // The trend now rises.
        if let Some(pair) = points.windows(2).find(|pair| is_above(&pair[0], &pair[1])) {
            return Some(Reversal { higher: pair[0].setting?, lower: pair[1].setting? });
        }
    }
    None
}

/// Returns the chart of the [`Curves`] of `metric`, or `None` if no axis is numeric.
pub(super) fn curve(sweep: &Sweep, metric: &ComparedMetric) -> Option<Chart> {
    let Curves { axis, x_ticks, curves, .. } = Curves::of(sweep, metric)?;
    let words = axis_words(&sweep.axes[axis], &sweep.axes);
    let title = format!("{}, by {words}", capitalize(&metric.name));
    let mut chart = empty_chart(sweep, unmarked(metric), title);
    chart.kind = ChartKind::Curves;
    chart.x_axis = varied_axis(chart.setting_titles.remove(axis), &x_ticks);
    (chart.axis_label, chart.unit) = (quantity_name(sweep, metric), metric.unit.clone());

    let has_bands = curves.len() <= OVERLAID_MAX;
    for points in &curves {
        // In a comparison, the settings of a sweep that does not vary `axis` are on no curve.
        let Some(setting) = points.iter().find_map(|point| point.setting) else { continue };
        let mut others = sweep.combinations[setting].values.clone();
        others.remove(axis);
        chart.lines.push(line(others, points, has_bands));
    }

    let band = if has_bands { "; band: 10th to 90th percentile" } else { "" };
    chart.notes.push(format!("line: median of the runs{band}"));
    let spreads = || curves.iter().flatten().filter_map(|point| point.spread);
    if let Some(spread) = spreads().find(|spread| !spread.median.is_exact()) {
        chart
            .notes
            .push(format!("▲ a lower bound, such as \"{}\"", metric.describe(spread.median)));
    } else if spreads().any(|spread| spread.unfinished > 0) {
        chart.notes.push("▲ some runs gave only a lower bound".into());
    }
    if curves.iter().flatten().any(|point| point.spread.is_none()) {
        chart.notes.push("no mark: not measured".into());
    }
    Some(chart)
}

/// Returns the line through `points`, which have the values `setting` on the other axes.
fn line(setting: Vec<String>, points: &[Point], has_band: bool) -> ChartLine {
    let mut line = ChartLine::of_setting(setting);
    for &Point { x, spread, .. } in points {
        let figures = spread.map(|spread| [spread.median, spread.p10, spread.p90]);
        let [median, p10, p90] = figures.map_or([f64::NAN; 3], |all| all.map(|figure| figure.low));
        line.points.push((x, median));
        line.band.extend(has_band.then_some((x, p10, p90)));

        let names = &["median", "p10", "p90"][..if has_band { 3 } else { 1 }];
        let named = figures.iter().flatten().zip(names);
        let lower_bounds = named.filter(|(figure, _)| !figure.is_exact()).map(|(_, &name)| name);
        let runs = spread.map_or(0, |spread| spread.unfinished);
        line.unfinished.push(Unfinished { runs, lower_bounds: lower_bounds.collect() });
    }
    line
}

/// Returns the axis `name` for the result of [`numbers_on`], in the largest unit that keeps them whole.
fn varied_axis(name: String, values: &[Tick]) -> Axis {
    let ranges = Vec::from_iter(values.iter().filter_map(|(_, value)| quantity(value)));
    let unit = ranges.iter().find(|&&(_, high, _)| high != 0.0).map_or("1", |&(.., unit)| unit);
    let unit = Unit::largest(if unit == "bytes" { BINARY_BYTES } else { unit }, |size| {
        let is_whole = |value: f64| (value / size - (value / size).round()).abs() < 1e-10;
        ranges.iter().all(|&(low, high, _)| is_whole(low) && is_whole(high))
    });
    let mut ticks = Vec::new();
    for (&(at, _), &(low, high, _)) in values.iter().zip(&ranges) {
        let ends = unique_in_order([low, high].into_iter().map(|end| plain(end / unit.size)));
        ticks.push((at, ends.join("–")));
    }

    // A margin keeps the outer markers within the plot.
    let (low, high, is_log) = (ticks[0].0, ticks[ticks.len() - 1].0, is_logarithmic(&ticks));
    let (factor, margin) = ((high / low).powf(0.025), (high - low) * 0.025);
    let (from, until) =
        if is_log { (low / factor, high * factor) } else { (low - margin, high + margin) };
    Axis { name, unit, from, until, is_log, ticks }
}

/// Returns the values of `axis` in ascending order, if they are at least two different numbers of one unit.
/// A range counts as its middle.
fn numbers_on(sweep: &Sweep, axis: usize) -> Option<Vec<Tick>> {
    let (mut ticks, mut common_unit) = (Vec::new(), None);
    for value in values_on(sweep, axis) {
        let (low, high, unit) = quantity(value)?;
        // Zero needs no unit.
        if high != 0.0 && *common_unit.get_or_insert(unit) != unit {
            return None;
        }
        ticks.push((f64::midpoint(low, high), value.to_string()));
    }
    ticks.sort_by(|(a, _), (b, _)| a.total_cmp(b));
    (ticks.len() > 1 && ticks.is_sorted_by(|(a, _), (b, _)| a < b)).then_some(ticks)
}

/// Returns whether an axis with these ascending ticks needs a logarithmic scale.
pub(super) fn is_logarithmic(ticks: &[Tick]) -> bool {
    let [low, middle, high] = [0, ticks.len() / 2, ticks.len() - 1].map(|index| ticks[index].0);
    low > 0.0 && middle < high * CROWDED_SHARE
}
