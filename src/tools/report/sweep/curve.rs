//! Draws how a metric depends on a varied number: its median over the seeds, and the band of most runs.

use super::charts::subtitle;
use super::contrasts::values_on;
use crate::charts::canvas::{Anchor, Colour, Shape, segment};
use crate::charts::chart::{Chart, ChartLine, HEIGHT, Placement, WIDTH};
use crate::charts::draw::{self, MARGIN, Plot, SOFT, TEXT, text};
use crate::charts::ticks::{self, Tick};
use crate::format::unique_in_order;
use winstorm_explore::studies::results::axis_label;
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
    let Curves { axis, x_ticks, names, curves } = Curves::of(sweep, metric)?;
    let name = metric.name.strip_suffix(&metric.mark).unwrap_or(&metric.name);
    let title = format!(
        "{}, depending on \"{}\"",
        capitalize(&metric.name),
        axis_label(&sweep.axes[axis], &sweep.axes)
    );
    let titles = [title, subtitle(sweep) + " · line: median; band: 10th to 90th percentile"];
    let mut chart = Chart::drawing(name, titles, Placement::Charts, Vec::new(), (WIDTH, HEIGHT));
    chart.lines = names.into_iter().map(|name| ChartLine::new(name, true, Vec::new())).collect();

    let mut out = Vec::new();
    let top = draw::legend(&mut out, &chart, 84.0) + 24.0;
    let spreads = || curves.iter().flatten().filter_map(|point| point.spread);
    let highest = spreads().map(|spread| spread.p90.low).fold(0.0, f64::max);
    let (y_top, y_ticks) = ticks::value(highest, &metric.unit, highest.fract() == 0.0);
    let plot = plot_area(&x_ticks, &y_ticks, top, y_top);
    draw::grid(&mut out, &plot, &x_ticks, &y_ticks, true);
    for (index, points) in curves.iter().enumerate() {
        one_curve(&mut out, &plot, points, draw::colour(index));
    }
    let scale = if plot.log { " (logarithmic scale)" } else { "" };
    let (x_name, y) =
        (draw::shorten(&format!("{}{scale}", sweep.axes[axis]), TEXT, 520.0), plot.bottom + 42.0);
    text(&mut out, (plot.right, y), &x_name, TEXT, Anchor::End, SOFT);
    let mut notes = Vec::new();
    if let Some(spread) = spreads().find(|spread| !spread.median.is_exact()) {
        notes.push(format!(
            "triangle: a lower bound, such as \"{}\"",
            metric.describe(spread.median)
        ));
    } else if spreads().any(|spread| spread.unfinished > 0) {
        notes.push("triangle: some runs gave only a lower bound".into());
    }
    if curves.iter().flatten().any(|point| point.spread.is_none()) {
        notes.push("no mark: not measured".into());
    }
    text(&mut out, (MARGIN, y + 20.0), &notes.join(" · "), TEXT, Anchor::Start, SOFT);
    chart.shapes = out;
    Some(chart)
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

fn plot_area(x_ticks: &[Tick], y_ticks: &[Tick], top: f64, y_top: f64) -> Plot {
    let (low, high, log) = (x_ticks[0].0, x_ticks[x_ticks.len() - 1].0, is_logarithmic(x_ticks));
    let (low, high) = if log { (low.ln(), high.ln()) } else { (low, high) };
    let margin = (high - low) / 40.0;
    Plot {
        left: draw::left_edge(y_ticks),
        right: f64::from(WIDTH) - MARGIN,
        top,
        bottom: f64::from(HEIGHT) - 74.0,
        x: (low - margin, high + margin),
        log,
        y_top,
    }
}

fn one_curve(out: &mut Vec<Shape>, plot: &Plot, points: &[Point], colour: Colour) {
    for stretch in
        points.split(|point| point.spread.is_none()).filter(|stretch| !stretch.is_empty())
    {
        let edge = |figure: fn(Spread) -> f64| {
            Vec::from_iter(
                stretch
                    .iter()
                    .filter_map(|point| Some((plot.x(point.x), plot.y(figure(point.spread?))))),
            )
        };
        let mut band = edge(|spread| spread.p10.low);
        band.extend(edge(|spread| spread.p90.low).into_iter().rev());
        out.push(Shape::Polygon { points: band, colour, alpha: 0.16 });
        let medians = edge(|spread| spread.median.low);
        out.extend(medians.windows(2).map(|pair| segment(pair[0], pair[1], 3.0, colour)));
        for (point, &(x, y)) in stretch.iter().zip(&medians) {
            out.push(if point.spread.is_some_and(|spread| spread.unfinished > 0) {
                Shape::Polygon {
                    points: vec![(x - 8.0, y + 5.0), (x + 8.0, y + 5.0), (x, y - 10.0)],
                    colour,
                    alpha: 1.0,
                }
            } else {
                Shape::Dot { at: (x, y), radius: 5.0, colour, alpha: 1.0 }
            });
        }
    }
}
