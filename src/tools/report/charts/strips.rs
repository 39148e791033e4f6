//! Draws a strip chart. For each setting, the values of its runs are dots along one axis, with a
//! line for the median, a bar from the 10th to the 90th percentile, and the numbers below.
//! A whisker shows the confidence interval of the median. A value that is only a bound is a
//! triangle that points toward the true value. A chart of several metrics has a panel for each.
//!
//! Up to a hundred values get a dot each. More are shown as a hundred dots, one per percentile,
//! plus the extremes. Dots at the same position are stacked, so that clusters are visible.

use super::axis::Axis;
use super::canvas::{Anchor, Colour, Shape, text_width};
use super::chart::{Chart, setting_name};
use super::draw::{
    AXIS, INK, LINE, PAPER, Plot, SMALL_TEXT, SOFT, TEXT, colour, grid, paragraph, rect, stroke,
    text, wrap,
};
use crate::format::pluralize;
use winstorm_results::statistics::{Bounds, Interval, Sample};

/// The maximum number of dots in a strip, not counting the two extremes.
const DOTS_MAX: usize = 100;
/// The maximum number of strips in a panel.
const STRIPS_MAX: usize = 14;
const BAR_ALPHA: f64 = 0.14;
const DOT_ALPHA: f64 = 0.55;
/// The length of a triangular marker, in radii.
const TRIANGLE_LENGTH: f64 = 2.5;

// The remaining constants are lengths in pixels.
const DOT_RADIUS: f64 = 4.0;
/// The height of a strip without its note.
const STRIP_HEIGHT: f64 = 48.0;
/// How far the dots extend above and below the middle of a strip.
const REACH: f64 = 17.0;
const NAMES_WIDTH_MAX: f64 = 140.0;
const NAME_GAP: f64 = 18.0;
/// How far the cap of a whisker extends to either side.
const WHISKER_CAP: f64 = 4.0;

/// The strips of one metric.
#[derive(Clone, Debug)]
pub(crate) struct Panel {
    pub axis: Axis,
    pub strips: Vec<Strip>,
    /// The number of further settings, which have no strip.
    omitted: usize,
}

/// The values of the runs of one setting.
#[derive(Clone, Debug)]
pub(crate) struct Strip {
    /// The value on each axis of the sweep.
    pub setting: Vec<String>,
    /// The dots, in ascending order.
    pub dots: Vec<Bounds>,
    /// The median, and the 10th and 90th percentile. They are NaN if there are no values.
    quantiles: [Bounds; 3],
    /// The confidence interval of the median. Either end may be infinite.
    interval: Option<Bounds>,
    /// The lines of text below the strip.
    note: String,
}

impl Panel {
    /// Creates a panel whose axis shows the quantity `name`. Keeps the first [`STRIPS_MAX`] strips.
    pub(crate) fn new(name: &str, unit: &str, mut strips: Vec<Strip>) -> Panel {
        let omitted = strips.len().saturating_sub(STRIPS_MAX);
        strips.truncate(STRIPS_MAX);
        let values = Vec::from_iter(strips.iter().flat_map(|strip| &strip.dots).map(position));
        Panel { axis: Axis::around(name, unit, &values), strips, omitted }
    }
}

impl Strip {
    /// Creates the strip of `values`, whose median has the confidence `interval`.
    pub(crate) fn new(
        setting: Vec<String>,
        values: &[Bounds],
        interval: Option<Interval>,
        note: String,
    ) -> Strip {
        let mut dots = Vec::from_iter(values.iter().copied().filter(|v| position(v).is_finite()));
        dots.sort_by(|a, b| position(a).total_cmp(&position(b)));
        let all = Sample::new(values.iter().copied());
        let quantiles = [500, 100, 900]
            .map(|part| all.as_ref().map_or(Bounds::exact(f64::NAN), |all| all.quantile(part)));
        let interval = interval.and_then(Result::ok);
        Strip { setting, dots: sample(dots), quantiles, interval, note }
    }

    /// Returns all that the strip plots, each with the name of its statistic.
    pub(super) fn marks(&self) -> Vec<(&'static str, Bounds)> {
        let mut marks = Vec::from_iter(["median", "p10", "p90"].into_iter().zip(self.quantiles));
        if let Some(Bounds { low, high }) = self.interval {
            marks.extend([("ci95_low", Bounds::exact(low)), ("ci95_high", Bounds::exact(high))]);
        }
        marks.extend(self.dots.iter().map(|&dot| ("run", dot)));
        marks
    }

    /// Draws, from back to front, the percentile bar, the range, the dots and the median.
    fn draw(&self, out: &mut Vec<Shape>, plot: &Plot, middle: f64, ink: Colour) {
        let (Some(min), Some(max)) = (self.dots.first(), self.dots.last()) else { return };
        let (top, bottom) = (middle - REACH, middle + REACH);
        let [median, p10, p90] = self.quantiles.map(|value| position(&value));
        let x_of = |dot: &Bounds| plot.x(position(dot));
        if p10.is_finite() && p90.is_finite() {
            // A pixel on either side keeps the bar visible if the percentiles are equal.
            let (left, right) = (plot.x(p10) - 1.0, plot.x(p90) + 1.0);
            rect(out, (left, top + 2.0), (right, bottom - 2.0), ink, BAR_ALPHA);
        }
        stroke(out, (x_of(min), middle), (x_of(max), middle), 1.0, ink);

        // Dots that would overlap form a stack.
        let column = |dot: &Bounds| (x_of(dot) / (2.0 * DOT_RADIUS)).round();
        for stack in self.dots.chunk_by(|a, b| column(a) == column(b)) {
            let count = stack.len() as f64;
            let spacing = 2.0 * DOT_RADIUS.min(REACH / count);
            for (index, dot) in stack.iter().enumerate() {
                let y = middle + (index as f64 - (count - 1.0) / 2.0) * spacing;
                out.push(marker((x_of(dot), y), *dot, ink));
            }
        }
        if median.is_finite() {
            let x = plot.x(median);
            stroke(out, (x, top), (x, bottom), 3.0, INK);
        }
        if let Some(Bounds { low, high }) = self.interval {
            stroke(out, (plot.x(low), bottom), (plot.x(high), bottom), 2.0, INK);
            // An infinite end has no cap.
            for x in [low, high].into_iter().filter(|end| end.is_finite()).map(|end| plot.x(end)) {
                stroke(out, (x, bottom - WHISKER_CAP), (x, bottom + WHISKER_CAP), 2.0, INK);
            }
        }
    }
}

/// Draws the panels from the height `top`, and returns the height at which they end.
pub(crate) fn draw(out: &mut Vec<Shape>, chart: &Chart, top: f64) -> f64 {
    let (left, right) = chart.edges();
    let mut y = paragraph(out, chart, top + 6.0, &chart.setting_titles.join(", "), TEXT);
    for Panel { axis, strips, omitted } in &chart.panels {
        let names = Vec::from_iter(strips.iter().map(|strip| setting_name(&strip.setting)));
        let widest = names.iter().map(|name| text_width(name, TEXT)).fold(0.0, f64::max);
        let mut plot =
            Plot::along(axis, left + widest.min(NAMES_WIDTH_MAX) + NAME_GAP, right - 12.0);
        plot.top = y + 4.0;

        // The grid lies below the strips, but only they tell how far it extends.
        let mut above_grid = Vec::new();
        y = plot.top;
        for (index, (strip, name)) in strips.iter().zip(&names).enumerate() {
            let middle = y + STRIP_HEIGHT / 2.0;
            strip.draw(&mut above_grid, &plot, middle, colour(chart.first_colour + index));
            let mut name_y = middle;
            for line in wrap(name, TEXT, NAMES_WIDTH_MAX) {
                text(&mut above_grid, (left, name_y), &line, TEXT, Anchor::Start, INK);
                name_y += LINE;
            }
            y += STRIP_HEIGHT;
            for line in wrap(&strip.note, SMALL_TEXT, right - plot.left) {
                rect(&mut above_grid, (plot.left - 1.0, y), (right, y + LINE), PAPER, 1.0);
                let at = (plot.left, y + LINE / 2.0);
                text(&mut above_grid, at, &line, SMALL_TEXT, Anchor::Start, SOFT);
                y += LINE;
            }
            y = y.max(name_y) + 4.0;
            stroke(&mut above_grid, (plot.left, y), (plot.right, y), 1.0, AXIS);
        }
        plot.bottom = y;
        y = grid(out, &plot, axis, &[], false);
        out.append(&mut above_grid);
        if *omitted > 0 {
            let note = format!("not shown: {}", pluralize(*omitted as u64, "more setting"));
            y = paragraph(out, chart, y, &note, SMALL_TEXT);
        }
    }
    let note = "dots: runs; shade: 10th to 90th percentile; line: median, with its 95 % CI";
    paragraph(out, chart, y, note, SMALL_TEXT)
}

/// Returns where `value` is drawn: at a finite end, if it is known only as a range.
pub(super) fn position(value: &Bounds) -> f64 {
    if value.low.is_finite() { value.low } else { value.high }
}

/// Returns the marker of one run: a dot, or a triangle that points toward the true value.
fn marker((x, y): (f64, f64), value: Bounds, ink: Colour) -> Shape {
    if value.is_exact() {
        return Shape::Dot { at: (x, y), radius: DOT_RADIUS, colour: ink, alpha: DOT_ALPHA };
    }
    let tip = x + TRIANGLE_LENGTH * if value.low.is_finite() { DOT_RADIUS } else { -DOT_RADIUS };
    let points = vec![(x, y - DOT_RADIUS), (tip, y), (x, y + DOT_RADIUS)];
    Shape::Polygon { points, colour: ink, alpha: 1.0 }
}

/// Reduces more than [`DOTS_MAX`] sorted dots to the extremes and the middles of that many equal parts.
fn sample(dots: Vec<Bounds>) -> Vec<Bounds> {
    let count = dots.len();
    if count <= DOTS_MAX {
        return dots;
    }
    let mut sample = vec![dots[0]];
    for part in 0..DOTS_MAX {
        sample.push(dots[count * (2 * part + 1) / (2 * DOTS_MAX)]);
    }
    sample.push(dots[count - 1]);
    sample
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chart(strips: &[Vec<f64>]) -> Chart {
        let strip = |values: &Vec<f64>| {
            let values = Vec::from_iter(values.iter().copied().map(Bounds::exact));
            Strip::new(vec!["one".into()], &values, None, String::new())
        };
        let panels = vec![Panel::new("x", "s", strips.iter().map(strip).collect())];
        Chart { panels, is_of_sweep: true, ..Chart::new("x", "X".into(), "", "") }
    }

    /// Checks every coordinate of the chart, and returns the positions of its dots.
    fn drawn(chart: &Chart) -> Vec<(f64, f64)> {
        let mut out = Vec::new();
        let height = draw(&mut out, chart, 0.0);
        let inside = |(x, y): (f64, f64)| {
            (0.0..=f64::from(chart.width())).contains(&x) && (0.0..=height).contains(&y)
        };
        let mut dots = Vec::new();
        for shape in &out {
            match shape {
                Shape::Dot { at, .. } => dots.push(*at),
                Shape::Line { points, .. } | Shape::Polygon { points, .. } => {
                    assert!(points.iter().all(|p| inside(*p)), "{points:?}")
                }
                Shape::Rect { from, to, .. } => assert!(inside(*from) && inside(*to), "{shape:?}"),
                Shape::Text { at, .. } => assert!(inside(*at), "{shape:?}"),
            }
        }
        assert!(dots.iter().all(|at| inside(*at)), "{dots:?}");
        dots
    }

    #[test]
    fn few_values_get_a_dot_each_and_many_a_hundred_with_their_extremes() {
        let few: Vec<f64> = (1..=40).map(f64::from).collect();
        assert_eq!(drawn(&chart(&[few])).len(), 40);
        let mut many: Vec<f64> = vec![5.0; 5000];
        many.push(900.0);
        let dots = drawn(&chart(&[many, vec![6.0]]));
        assert_eq!(dots.len(), DOTS_MAX + 2 + 1);
        let right = dots.iter().map(|at| at.0).fold(0.0, f64::max);
        let usual = dots[0].0;
        assert!(right > usual + 300.0, "the one far away is seen");
    }

    #[test]
    fn a_chart_without_the_first_setting_keeps_the_colors_of_the_others() {
        let mut chart = chart(&[vec![1.0]]);
        chart.first_colour = 1;
        let mut out = Vec::new();
        draw(&mut out, &chart, 0.0);
        assert!(
            out.iter()
                .any(|shape| matches!(shape, Shape::Dot { colour: own, .. } if *own == colour(1)))
        );
    }

    #[test]
    fn stacked_dots_stay_in_their_strip_and_strips_may_be_empty() {
        let strips = vec![vec![3.0; 100], Vec::new(), vec![0.0], vec![4.0; 100]];
        let dots = drawn(&chart(&strips));
        assert_eq!(dots.len(), 201);
        assert!(dots[99].1 - dots[0].1 < STRIP_HEIGHT, "{dots:?}");
        assert!(dots[101].1 - dots[0].1 > 3.0 * STRIP_HEIGHT, "{dots:?}");
        drawn(&chart(&vec![vec![1.0]; 40]));
    }
}
