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
/// The part of the dots' height that the percentile bar covers.
const BAR_SHARE: f64 = 0.9;
const BAR_ALPHA: f64 = 0.14;
const DOT_ALPHA: f64 = 0.55;
/// The length of a triangular marker, in radii.
const TRIANGLE_LENGTH: f64 = 2.5;

// The remaining constants are lengths in pixels.
const DOT_RADIUS: f64 = 5.0;
const STRIP_HEIGHT_MAX: f64 = 96.0;
/// The space between the edge of a strip and its dots.
const STRIP_PADDING: f64 = 8.0;
/// The height reserved for the title above the strips.
const TOP: f64 = 76.0;
/// The height reserved for the tick labels and the caption below the strips.
const BELOW: f64 = 58.0;
const TICK_LABEL_OFFSET: f64 = 17.0;
const CAPTION_OFFSET: f64 = 40.0;
/// The least space between two tick labels. A label that would be closer is left out.
const TICK_LABEL_GAP: f64 = 10.0;
/// The widest column of names, to the left of the axis, or of notes, to its right.
const COLUMN_WIDTH_MAX: f64 = 380.0;
const NAME_GAP: f64 = 18.0;
const NOTE_GAP: f64 = 22.0;
const NOTE_LINE_HEIGHT: f64 = 18.0;
const THIN_STROKE: f64 = 1.0;
const WHISKER_STROKE: f64 = 2.0;
const MEDIAN_STROKE: f64 = 3.0;
/// How far the cap of a whisker extends to either side.
const WHISKER_CAP: f64 = 4.0;

/// Returns the height of each strip of `chart`, in pixels.
fn strip_height(chart: &Chart) -> f64 {
    let strips = chart.lines.len().clamp(1, STRIPS_MAX) as f64;
    ((f64::from(HEIGHT) - TOP - BELOW) / strips).min(STRIP_HEIGHT_MAX).floor()
}

/// Returns the total height of a strip chart, in pixels. A chart with few strips is shorter than
/// the standard height.
pub(crate) fn height(chart: &Chart) -> u32 {
    let strips = chart.lines.len().clamp(1, STRIPS_MAX) as f64;
    (TOP + BELOW + strip_height(chart) * strips) as u32
}

/// Draws the strips, the axis and the numbers.
pub(crate) fn draw(out: &mut Vec<Shape>, chart: &Chart) {
    let lines = &chart.lines[..chart.lines.len().min(STRIPS_MAX)];
    let names_width = column_width(lines.iter().map(|line| &*line.name));
    let notes_width = column_width(lines.iter().map(|line| &*line.note));
    let right = f64::from(WIDTH) - MARGIN;
    let axis =
        StripAxis::new(chart, MARGIN + names_width + NAME_GAP, right - notes_width - NOTE_GAP);
    let height = strip_height(chart);
    let bottom = TOP + height * lines.len() as f64;
    axis.draw(out, &chart.axis_label, bottom);

    // A spare pixel ensures that the text that determines a column's width fits into it.
    let names = shorten_all(lines.iter().map(|line| &*line.name), names_width + 1.0);
    for (index, (line, name)) in lines.iter().zip(names).enumerate() {
        let top = TOP + height * index as f64;
        let middle = top + height / 2.0;
        let strip = Strip { axis: &axis, middle, height, ink: colour(chart.first_colour + index) };
        text(out, (MARGIN, middle), &name, TEXT, Anchor::Start, INK);
        strip.draw_note(out, &line.note, notes_width + 1.0);
        if index > 0 {
            stroke(out, (MARGIN, top), (right, top), THIN_STROKE, GRID);
        }
        strip.draw_values(out, line);
    }
    if chart.lines.len() > lines.len() {
        let more = pluralize((chart.lines.len() - lines.len()) as u64, "more setting");
        let more = format!("and {more}");
        text(out, (MARGIN, bottom + CAPTION_OFFSET), &more, TEXT, Anchor::Start, SOFT);
    }
}

/// Returns the marker of one run: a dot if `side` is 0, and otherwise a triangle that points to the
/// right (1) or to the left (-1).
pub(crate) fn marker((x, y): (f64, f64), side: f64, radius: f64, ink: Colour, alpha: f64) -> Shape {
    if side == 0.0 {
        return Shape::Dot { at: (x, y), radius, colour: ink, alpha };
    }
    let points = vec![(x, y - radius), (x + side * TRIANGLE_LENGTH * radius, y), (x, y + radius)];
    Shape::Polygon { points, colour: ink, alpha: 1.0 }
}

/// Draws a confidence interval at the height `y`. An infinite end has no cap.
pub(crate) fn whisker(
    out: &mut Vec<Shape>,
    (low, high): (f64, f64),
    x: impl Fn(f64) -> f64,
    y: f64,
) {
    stroke(out, (x(low), y), (x(high), y), WHISKER_STROKE, INK);
    for end in [low, high].into_iter().filter(|end| end.is_finite()) {
        stroke(out, (x(end), y - WHISKER_CAP), (x(end), y + WHISKER_CAP), WHISKER_STROKE, INK);
    }
}

/// The shared axis, which maps the values `from..=until` to the pixels `left..=right`.
struct StripAxis {
    left: f64,
    right: f64,
    from: f64,
    until: f64,
    is_log: bool,
    ticks: Vec<ticks::Tick>,
}

impl StripAxis {
    fn new(chart: &Chart, left: f64, right: f64) -> StripAxis {
        let values = || chart.lines.iter().flat_map(|line| &line.points).map(|&(value, _)| value);
        let max = values().fold(f64::NEG_INFINITY, f64::max);
        let min = values().fold(f64::INFINITY, f64::min).min(max);
        let is_log = min > 0.0 && max / min >= LOG_FROM;
        let whole = values().all(|v| v.fract() == 0.0);
        let (from, until, ticks) = if is_log {
            ticks::log(min, max, &chart.unit)
        } else {
            ticks::span(min, max, &chart.unit, whole)
        };
        StripAxis { left, right, from, until, is_log, ticks }
    }

    fn x(&self, value: f64) -> f64 {
        // The end of a confidence interval may be negative infinity, which has no logarithm.
        let place = |v: f64| if self.is_log { v.max(1e-300).ln() } else { v };
        let part = (place(value) - place(self.from)) / (place(self.until) - place(self.from));
        self.left + part.clamp(0.0, 1.0) * (self.right - self.left)
    }

    /// Draws the grid down to `bottom`, and the axis and its labels there.
    fn draw(&self, out: &mut Vec<Shape>, caption: &str, bottom: f64) {
        let mut free_from = 0.0;
        for (value, label) in &self.ticks {
            let x = self.x(*value);
            stroke(out, (x, TOP), (x, bottom), THIN_STROKE, GRID);
            let half_width = text_width(label, TEXT) / 2.0;
            if x - half_width >= free_from {
                text(out, (x, bottom + TICK_LABEL_OFFSET), label, TEXT, Anchor::Middle, SOFT);
                free_from = x + half_width + TICK_LABEL_GAP;
            }
        }
        stroke(out, (self.left, bottom), (self.right, bottom), THIN_STROKE, AXIS);
        let scale = if self.is_log { " (logarithmic scale)" } else { "" };
        let caption = shorten(&format!("{caption}{scale}"), TEXT, f64::from(WIDTH) - 2.0 * MARGIN);
        text(out, (self.right, bottom + CAPTION_OFFSET), &caption, TEXT, Anchor::End, SOFT);
    }
}

/// The row of one setting.
struct Strip<'a> {
    axis: &'a StripAxis,
    /// The y coordinate of the centre line.
    middle: f64,
    height: f64,
    ink: Colour,
}

impl Strip<'_> {
    /// Draws as many lines of `note` as fit.
    fn draw_note(&self, out: &mut Vec<Shape>, note: &str, width: f64) {
        let lines = Vec::from_iter(note.lines().take((self.height / NOTE_LINE_HEIGHT) as usize));
        for (index, line) in lines.iter().enumerate() {
            let y = self.stacked_y(index, lines.len(), NOTE_LINE_HEIGHT);
            let line = shorten(line, TEXT, width);
            text(out, (self.axis.right + NOTE_GAP, y), &line, TEXT, Anchor::Start, SOFT);
        }
    }

    /// Draws, from back to front, the percentile bar, the range, the dots and the median.
    fn draw_values(&self, out: &mut Vec<Shape>, line: &ChartLine) {
        let Strip { axis, middle, height, ink } = *self;
        let values = Vec::from_iter(line.points.iter().map(|&(value, _)| value));
        let (Some(&min), Some(&max)) = (values.first(), values.last()) else { return };
        let reach = height / 2.0 - STRIP_PADDING;
        let [p10, p90] = [100, 900].map(|per_mille| quantile(&values, per_mille));
        // A pixel on either side keeps the bar visible if the percentiles are equal.
        let from = (axis.x(p10) - 1.0, middle - reach * BAR_SHARE);
        let to = (axis.x(p90) + 1.0, middle + reach * BAR_SHARE);
        out.push(Shape::Rect { from, to, colour: ink, alpha: BAR_ALPHA });
        stroke(out, (axis.x(min), middle), (axis.x(max), middle), THIN_STROKE, ink);
        self.draw_dots(out, &sample(&line.points), 2.0 * reach);
        if let Some(median) = line.median {
            let x = axis.x(median);
            stroke(out, (x, middle - reach), (x, middle + reach), MEDIAN_STROKE, INK);
        }
        if let Some(interval) = line.interval {
            whisker(out, interval, |value| axis.x(value), middle + reach);
        }
    }

    /// Draws [`ChartLine::points`]. Dots that would overlap form a stack no taller than `height_max`.
    fn draw_dots(&self, out: &mut Vec<Shape>, points: &[(f64, f64)], height_max: f64) {
        let diameter = 2.0 * DOT_RADIUS;
        let x_of = |&(value, _): &(f64, f64)| self.axis.x(value);
        let column = |point: &(f64, f64)| (x_of(point) / diameter).round();
        for stack in points.chunk_by(|a, b| column(a) == column(b)) {
            let spacing = diameter.min(height_max / stack.len() as f64);
            let mean_x = stack.iter().map(x_of).sum::<f64>() / stack.len() as f64;
            for (index, &(_, side)) in stack.iter().enumerate() {
                let y = self.stacked_y(index, stack.len(), spacing);
                out.push(marker((mean_x, y), side, DOT_RADIUS, self.ink, DOT_ALPHA));
            }
        }
    }

    /// Returns the y coordinate of one of `count` items that are stacked around the centre line.
    fn stacked_y(&self, index: usize, count: usize, spacing: f64) -> f64 {
        self.middle + (index as f64 - (count - 1) as f64 / 2.0) * spacing
    }
}

fn column_width<'a>(texts: impl Iterator<Item = &'a str>) -> f64 {
    let widths = texts.flat_map(str::lines).map(|line| text_width(line, TEXT));
    widths.fold(0.0, f64::max).min(COLUMN_WIDTH_MAX)
}

/// Reduces more than [`DOTS_MAX`] sorted points to the extremes and the middles of that many equal parts.
fn sample(points: &[(f64, f64)]) -> Vec<(f64, f64)> {
    let count = points.len();
    if count <= DOTS_MAX {
        return points.to_vec();
    }
    let mut sample = vec![points[0]];
    for part in 0..DOTS_MAX {
        sample.push(points[count * (2 * part + 1) / (2 * DOTS_MAX)]);
    }
    sample.push(points[count - 1]);
    sample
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
