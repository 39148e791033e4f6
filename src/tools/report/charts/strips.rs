//! Draws a strip chart. For each setting, the values of its runs are dots along one axis, with a
//! line for the median, a bar from the 10th to the 90th percentile, and the numbers alongside.
//! A whisker shows the confidence interval of the median. A value that is only a bound is a
//! triangle that points toward the true value.
//!
//! Up to a hundred values get a dot each. More are shown as a hundred dots, one per percentile,
//! plus the extremes. Dots at the same position are stacked, so that clusters are visible.

use super::canvas::{Anchor, Colour, Shape, text_width};
use super::chart::{Chart, ChartLine, HEIGHT, WIDTH};
use super::draw::{
    AXIS, GRID, INK, MARGIN, SOFT, TEXT, colour, shorten, shorten_all, stroke, text,
};
use super::ticks;
use crate::format::pluralize;
use winstorm_results::statistics::quantile;

/// The maximum number of dots in a strip, not counting the two extremes.
const DOTS_MAX: usize = 100;
/// The maximum number of strips drawn.
pub(crate) const STRIPS_MAX: usize = 14;
/// The ratio of the largest to the smallest value at which the axis becomes logarithmic.
const LOG_FROM: f64 = 100.0;
const RADIUS: f64 = 5.0;
/// The distance between the lines of a note, in pixels.
const NOTE_LINE: f64 = 18.0;
const HEIGHT_MAX: f64 = 96.0;
/// The height reserved for the title above the strips, in pixels.
const TOP: f64 = 76.0;
const BELOW: f64 = 58.0;

/// Returns the height of each strip of `chart`, in pixels.
fn strip_height(chart: &Chart) -> f64 {
    let strips = chart.lines.len().clamp(1, STRIPS_MAX) as f64;
    ((f64::from(HEIGHT) - TOP - BELOW) / strips).min(HEIGHT_MAX).floor()
}

/// Returns the total height of a strip chart, in pixels. A chart with few strips is shorter than
/// the standard height.
pub(crate) fn height(chart: &Chart) -> u32 {
    let strips = chart.lines.len().clamp(1, STRIPS_MAX) as f64;
    (TOP + BELOW + strip_height(chart) * strips) as u32
}

/// Draws the strips, the axis and the numbers.
pub(crate) fn draw(out: &mut Vec<Shape>, chart: &Chart) {
    let (width, top) = (f64::from(WIDTH), TOP);
    let lines = &chart.lines[..chart.lines.len().min(STRIPS_MAX)];
    let widest = |text: fn(&ChartLine) -> &String| {
        let all = lines.iter().flat_map(|line| text(line).lines());
        all.map(|text| text_width(text, TEXT)).fold(0.0, f64::max)
    };
    let (names, notes) = (widest(|l| &l.name).min(380.0), widest(|l| &l.note).min(380.0));
    let axis = StripAxis::new(chart, MARGIN + names + 18.0, width - MARGIN - notes - 22.0);
    let strip = strip_height(chart);
    let bottom = top + strip * lines.len() as f64;
    let mut free_from = 0.0;
    for (value, label) in &axis.ticks {
        let x = axis.x(*value);
        stroke(out, (x, top), (x, bottom), 1.0, GRID);
        let half = text_width(label, TEXT) / 2.0;
        if x - half >= free_from {
            text(out, (x, bottom + 17.0), label, TEXT, Anchor::Middle, SOFT);
            free_from = x + half + 10.0;
        }
    }
    stroke(out, (axis.left, bottom), (axis.right, bottom), 1.0, AXIS);
    let what = chart.axis_label.clone() + if axis.log { " (logarithmic scale)" } else { "" };
    let what = shorten(&what, TEXT, width - 2.0 * MARGIN);
    text(out, (axis.right, bottom + 40.0), &what, TEXT, Anchor::End, SOFT);
    let short = shorten_all(lines.iter().map(|line| &*line.name), names + 1.0);
    for (index, (line, name)) in lines.iter().zip(short).enumerate() {
        let middle = top + strip * (index as f64 + 0.5);
        text(out, (MARGIN, middle), &name, TEXT, Anchor::Start, INK);
        let note = Vec::from_iter(line.note.lines().take((strip / NOTE_LINE) as usize));
        for (n, part) in note.iter().enumerate() {
            let y = middle + (n as f64 - (note.len() - 1) as f64 / 2.0) * NOTE_LINE;
            let part = shorten(part, TEXT, notes + 1.0);
            text(out, (axis.right + 22.0, y), &part, TEXT, Anchor::Start, SOFT);
        }
        if index > 0 {
            let y = top + strip * index as f64;
            stroke(out, (MARGIN, y), (width - MARGIN, y), 1.0, GRID);
        }
        dots(out, &axis, line, chart.first_colour + index, (middle, strip));
    }
    if chart.lines.len() > lines.len() {
        let more = pluralize((chart.lines.len() - lines.len()) as u64, "more setting");
        let more = format!("and {more}");
        text(out, (MARGIN, bottom + 40.0), &more, TEXT, Anchor::Start, SOFT);
    }
}

struct StripAxis {
    left: f64,
    right: f64,
    from: f64,
    until: f64,
    log: bool,
    ticks: Vec<ticks::Tick>,
}

impl StripAxis {
    fn new(chart: &Chart, left: f64, right: f64) -> StripAxis {
        let values = || chart.lines.iter().flat_map(|l| &l.points).map(|p| p.0);
        let max = values().fold(f64::NEG_INFINITY, f64::max);
        let min = values().fold(f64::INFINITY, f64::min).min(max);
        let log = min > 0.0 && max / min >= LOG_FROM;
        let whole = values().all(|v| v.fract() == 0.0);
        let (from, until, ticks) = if log {
            ticks::log(min, max, &chart.unit)
        } else {
            ticks::span(min, max, &chart.unit, whole)
        };
        StripAxis { left, right, from, until, log, ticks }
    }

    fn x(&self, value: f64) -> f64 {
        let place = |v: f64| if self.log { v.max(1e-300).ln() } else { v };
        let part = (place(value) - place(self.from)) / (place(self.until) - place(self.from));
        self.left + part.clamp(0.0, 1.0) * (self.right - self.left)
    }
}

/// Draws the dots, percentile bar and median of one strip.
fn dots(
    out: &mut Vec<Shape>,
    axis: &StripAxis,
    line: &ChartLine,
    index: usize,
    (middle, strip): (f64, f64),
) {
    let values: Vec<f64> = line.points.iter().map(|p| p.0).collect();
    let Some((&first, &last)) = values.first().zip(values.last()) else { return };
    let ink = colour(index);
    let at = |per_mille| quantile(&values, per_mille);
    let room = strip / 2.0 - 8.0;
    let (low, high) = (axis.x(at(100)), axis.x(at(900)));
    let corners = ((low - 1.0, middle - room * 0.9), (high + 1.0, middle + room * 0.9));
    out.push(Shape::Rect { from: corners.0, to: corners.1, colour: ink, alpha: 0.14 });
    stroke(out, (axis.x(first), middle), (axis.x(last), middle), 1.0, ink);
    let points = &line.points;
    let shown: Vec<(f64, f64)> = match points.len() {
        n if n <= DOTS_MAX => points.clone(),
        n => {
            let one = |i: usize| points[(n * (2 * i + 1)) / (2 * DOTS_MAX)];
            [points[0]].into_iter().chain((0..DOTS_MAX).map(one)).chain([points[n - 1]]).collect()
        }
    };
    // Stack overlapping dots around the centre line, and compress a stack that is too tall.
    let column = |v: f64| (axis.x(v) / (2.0 * RADIUS)).round();
    for stack in shown.chunk_by(|a, b| column(a.0) == column(b.0)) {
        let step = (2.0 * RADIUS).min(2.0 * room / stack.len() as f64);
        let x = stack.iter().map(|v| axis.x(v.0)).sum::<f64>() / stack.len() as f64;
        for (i, &(_, side)) in stack.iter().enumerate() {
            let y = middle + (i as f64 - (stack.len() - 1) as f64 / 2.0) * step;
            out.push(marker((x, y), side, RADIUS, ink, 0.55));
        }
    }
    if let Some(x) = line.median.map(|median| axis.x(median)) {
        stroke(out, (x, middle - room), (x, middle + room), 3.0, INK);
    }
    if let Some(interval) = line.interval {
        whisker(out, interval, |v| axis.x(v), middle + room);
    }
}

/// Returns the marker of one run: a dot if `side` is 0, and otherwise a triangle that points to the
/// right (1) or to the left (-1).
pub(crate) fn marker((x, y): (f64, f64), side: f64, radius: f64, ink: Colour, alpha: f64) -> Shape {
    if side == 0.0 {
        return Shape::Dot { at: (x, y), radius, colour: ink, alpha };
    }
    let points = vec![(x, y - radius), (x + side * 2.5 * radius, y), (x, y + radius)];
    Shape::Polygon { points, colour: ink, alpha: 1.0 }
}

/// Draws a confidence interval at the height `y`. An infinite end has no cap.
pub(crate) fn whisker(
    out: &mut Vec<Shape>,
    (low, high): (f64, f64),
    x: impl Fn(f64) -> f64,
    y: f64,
) {
    stroke(out, (x(low), y), (x(high), y), 2.0, INK);
    for end in [low, high].into_iter().filter(|end| end.is_finite()) {
        stroke(out, (x(end), y - 4.0), (x(end), y + 4.0), 2.0, INK);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chart(strips: &[Vec<f64>]) -> Chart {
        let mut chart = Chart::strips("x", "X".into(), "x".into(), "s");
        strips.iter().for_each(|values| chart.add_strip(ChartLine::of_values("one", values)));
        chart
    }

    /// Checks every coordinate of the chart, and returns the positions of its dots.
    fn drawn(chart: &Chart) -> Vec<(f64, f64)> {
        let mut out = Vec::new();
        draw(&mut out, chart);
        let inside = |(x, y): (f64, f64)| {
            (0.0..=f64::from(WIDTH)).contains(&x) && (0.0..=f64::from(height(chart))).contains(&y)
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
        draw(&mut out, &chart);
        assert!(
            out.iter()
                .any(|shape| matches!(shape, Shape::Dot { colour: own, .. } if *own == colour(1)))
        );
    }

    #[test]
    fn stacked_dots_stay_in_their_strip_and_strips_may_be_empty() {
        let strips = vec![vec![3.0; 100], Vec::new(), vec![0.0], vec![4.0; 100]];
        let dots = drawn(&chart(&strips));
        let strip = strip_height(&chart(&strips));
        assert_eq!(dots.len(), 201);
        assert!(dots[..100].iter().all(|at| at.1 < TOP + strip), "{dots:?}");
        assert!(dots[101..].iter().all(|at| at.1 > TOP + 3.0 * strip), "{dots:?}");
        drawn(&chart(&vec![vec![1.0]; 40]));
    }
}
