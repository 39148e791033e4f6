//! Lays out a chart as shapes, from top to bottom: title, legend, faults, axes, lines and notes.
//!
//! Texts never overlap each other or cover a line. The legend and the labels of faults and steps
//! have their own rows above the plot, as many as they need up to a limit. Lines are reduced to a
//! few points per pixel column, keeping the extremes, so a run of any size can be drawn. The
//! colours are those of Okabe and Ito, which colour-blind readers can distinguish. Overlapping
//! lines differ in thickness, so that both are visible. In the charts of a sweep, they also differ in
//! their markers, which survive printing in gray.
//!
//! Positions are in pixels from the top left corner, and [`Plot`] converts values to positions.
//! A later shape covers an earlier one, so the order of the drawing calls matters.

use super::axis::Axis;
use super::canvas::{Anchor, Colour, Point, Shape, segment, text_width};
use super::chart::{Chart, ChartKind, ChartLine, HEIGHT};
use super::paths::{decimate, step_paths, window_paths};
use super::strips;
use super::ticks::Tick;
use crate::format::{pluralize, value};
use plotters::style::RGBColor;
use std::ops::Range;
use winstorm_base::SortedMap;
use winstorm_results::labels::capitalize;
use winstorm_results::statistics::quantile;
use winstorm_scenario::metrics::catalogue::vacant_subject;

pub(crate) const PALETTE: [Colour; 7] = [
    RGBColor(0x00, 0x72, 0xB2),
    RGBColor(0xD5, 0x5E, 0x00),
    RGBColor(0x00, 0x9E, 0x73),
    RGBColor(0xCC, 0x79, 0xA7),
    RGBColor(0xE6, 0x9F, 0x00),
    RGBColor(0x56, 0xB4, 0xE9),
    RGBColor(0x33, 0x33, 0x33),
];
pub(crate) const PAPER: Colour = RGBColor(0xFF, 0xFF, 0xFF);
pub(crate) const INK: Colour = RGBColor(0x1C, 0x22, 0x2B);
pub(crate) const SOFT: Colour = RGBColor(0x5A, 0x64, 0x72);
pub(crate) const GRID: Colour = RGBColor(0xE3, 0xE6, 0xEA);
pub(crate) const AXIS: Colour = RGBColor(0x9A, 0xA3, 0xAF);
const OTHERS: Colour = RGBColor(0xB4, 0xBA, 0xC2);
pub(crate) const FAULT: Colour = RGBColor(0xC0, 0x39, 0x2B);
const STEP: Colour = RGBColor(0x4A, 0x5A, 0x8C);

/// The maximum number of lines with a colour and a legend entry. Further lines are drawn in grey
/// underneath.
const LINES_MAX: usize = 14;
/// The maximum number of label rows for faults and steps. Further labels are omitted, but their
/// shading and marks are drawn.
const ROWS_MAX: usize = 4;
/// The maximum number of lanes in a chart. A lane is the horizontal row in which one yes-or-no
/// series is drawn. The last lane is reserved for the number of omitted series.
pub(super) const LANES_MAX: usize = 24;

/// The space to the left and right of a chart's contents, in pixels.
pub(crate) const MARGIN: f64 = 28.0;
/// The height of a row of labels, in pixels.
pub(crate) const ROW: f64 = 22.0;
/// The font size of ordinary text.
pub(crate) const TEXT: f64 = 15.0;
/// The font size of the notes in a sweep's chart.
pub(crate) const SMALL_TEXT: f64 = 13.5;
/// The height of a line of wrapped text, in pixels.
pub(crate) const LINE: f64 = 18.0;
/// The height of the plot in a sweep's chart, in pixels.
const COLUMN_PLOT_HEIGHT: f64 = 290.0;

/// The position of the plot area and the ranges of its axes.
pub(crate) struct Plot {
    pub left: f64,
    pub right: f64,
    pub top: f64,
    pub bottom: f64,
    /// The values at the left and right end of the horizontal axis. On a logarithmic axis, these
    /// are the logarithms of the values.
    pub x: (f64, f64),
    /// Whether the horizontal axis is logarithmic.
    pub log: bool,
    /// The value at the top of the vertical axis, which starts at zero.
    pub y_top: f64,
}

impl Plot {
    /// Returns a plot whose horizontal `axis` runs from `left` to `right`. It has no height yet.
    pub(crate) fn along(axis: &Axis, left: f64, right: f64) -> Plot {
        let &Axis { from, until, is_log: log, .. } = axis;
        let x = if log { (from.ln(), until.ln()) } else { (from, until) };
        Plot { left, right, top: 0.0, bottom: 0.0, x, log, y_top: 1.0 }
    }

    /// Converts a value to a horizontal position within the plot.
    pub(crate) fn x(&self, value: f64) -> f64 {
        // Zero and negative values have no logarithm, and end up at the left edge.
        let value = if self.log { value.max(1e-300).ln() } else { value };
        let (low, high) = self.x;
        let part = (value - low) / (high - low);
        self.left + part.clamp(0.0, 1.0) * (self.right - self.left)
    }

    /// Converts a value to a vertical position within the plot.
    pub(crate) fn y(&self, value: f64) -> f64 {
        self.bottom - (value / self.y_top).clamp(0.0, 1.0) * (self.bottom - self.top)
    }
}

/// Lays out the whole chart, and returns its shapes with its width and height in pixels.
pub(crate) fn layout(chart: &Chart) -> (Vec<Shape>, (u32, u32)) {
    let mut out = Vec::new();
    let top = heading(&mut out, chart);
    let mut bottom = match chart.kind {
        ChartKind::Strips => strips::draw(&mut out, chart, top),
        ChartKind::Drawing(_, height) => {
            out.extend_from_slice(&chart.shapes);
            f64::from(height)
        }
        _ => line_chart(&mut out, chart, top),
    };
    if chart.is_of_sweep {
        bottom = paragraph(&mut out, chart, bottom, &chart.notes.join("\n"), SMALL_TEXT) + 8.0;
    }
    let to = (f64::from(chart.width()), bottom.ceil());
    out.insert(0, Shape::Rect { from: (0.0, 0.0), to, colour: PAPER, alpha: 1.0 });
    (out, (chart.width(), bottom.ceil() as u32))
}

/// Draws the title and the subtitle, and returns the height at which they end.
fn heading(out: &mut Vec<Shape>, chart: &Chart) -> f64 {
    if chart.is_of_sweep {
        let below_title = paragraph(out, chart, 10.0, &chart.title, TEXT + 2.0);
        return paragraph(out, chart, below_title + 2.0, &chart.subtitle, SMALL_TEXT) + 4.0;
    }
    let room = f64::from(chart.width()) - 2.0 * MARGIN;
    for (line, y, size, ink) in
        [(&chart.title, 30.0, 22.0, INK), (&chart.subtitle, 56.0, TEXT, SOFT)]
    {
        // Prefer a somewhat smaller font to cutting the line off.
        let size = size * ((room - size) / text_width(line, size)).clamp(0.75, 1.0);
        text(out, (MARGIN, y), &shorten(line, size, room), size, Anchor::Start, ink);
    }
    73.0
}

/// Draws the legend, faults, axes and lines of a chart from the height `top`, and returns the height at
/// which they end.
fn line_chart(out: &mut Vec<Shape>, chart: &Chart, top: f64) -> f64 {
    let (mut left, right) = chart.edges();
    let (x_axis, y_axis) = (x_axis(chart), value_axis(chart));
    // Lanes and rows are named on the vertical axis, and need no legend.
    let has_names = chart.has_lanes() || chart.has_rows;
    let (y_top, y_ticks) =
        if has_names { lane_names(chart) } else { (y_axis.until, y_axis.ticks.clone()) };
    let (below_legend, y_title) = if has_names {
        (paragraph(out, chart, top + 4.0, &names_title(chart, &y_axis), TEXT), Vec::new())
    } else {
        (legend(out, chart, top), wrap(&y_axis.title(), TEXT, COLUMN_PLOT_HEIGHT + ROW))
    };
    let title_left = left;
    left += y_title.len() as f64 * LINE + 14.0;
    left += y_ticks.iter().map(|(_, label)| text_width(label, TEXT)).fold(0.0, f64::max);
    let mut plot = Plot { y_top, ..Plot::along(&x_axis, left, right - 8.0) };

    // Labels are placed by horizontal positions alone, so the plot can make room for them
    // afterward.
    let labels = place_labels(&plot, chart);
    let rows_used = labels.iter().map(|label| label.row.map_or(ROWS_MAX, |row| row + 1)).max();
    let note = missing_labels_note(&labels);
    plot.top = below_legend + ROW + rows_used.unwrap_or(0) as f64 * ROW;
    plot.bottom = match chart.is_of_sweep {
        true if has_names => plot.top + y_top * 36.0,
        true => plot.top + COLUMN_PLOT_HEIGHT,
        false => f64::from(HEIGHT) - 60.0 - if note.is_empty() { 0.0 } else { LINE },
    };

    let bottom = grid(out, &plot, &x_axis, &y_ticks, !chart.has_rows);
    for (index, line) in y_title.iter().enumerate() {
        let at = (title_left + (index as f64 + 0.4) * LINE, plot.top.midpoint(plot.bottom));
        text(out, at, line, TEXT, Anchor::Upward, INK);
    }
    faults_and_steps(out, &plot, &labels, below_legend + 2.0);
    if chart.has_lanes() {
        lanes(out, &plot, chart);
    } else if chart.has_rows {
        line_rows(out, &plot, chart);
    } else {
        overlaid_lines(out, &plot, chart);
    }
    let bottom = paragraph(out, chart, bottom, &note, SMALL_TEXT);
    if chart.is_of_sweep { bottom } else { f64::from(HEIGHT) }
}

/// Returns the title of a vertical axis that names lanes, or rows which each have the value `axis`.
fn names_title(chart: &Chart, axis: &Axis) -> String {
    let settings = chart.setting_titles.join(", ");
    if !chart.has_rows {
        return if settings.is_empty() { capitalize(&chart.axis_label) } else { settings };
    }
    let top = axis.ticks.last().map_or("", |(_, label)| label);
    format!("{}, from 0 to {top} in each row\n{settings}", axis.title())
}

/// Draws the bands of all lines, then the lines, and then their markers.
fn overlaid_lines(out: &mut Vec<Shape>, plot: &Plot, chart: &Chart) {
    let coloured = || chart.lines.iter().enumerate().take(LINES_MAX);
    if chart.kind == ChartKind::Curves {
        for (index, line) in chart.lines.iter().enumerate().rev() {
            curve(out, plot, line, colour(index));
        }
    } else {
        for (index, line) in coloured() {
            band(out, plot, line, colour(index));
        }
        lines(out, plot, chart.kind, &chart.lines);
    }
    if chart.is_of_sweep {
        for (index, line) in coloured() {
            markers(out, plot, chart, line, index);
        }
    }
}

/// Draws the band and the medians of `line`, with a gap where the metric was not measured.
fn curve(out: &mut Vec<Shape>, plot: &Plot, line: &ChartLine, colour: Colour) {
    let place = |x, y| (plot.x(x), plot.y(y));
    for stretch in line.band.split(|(_, low, _)| low.is_nan()) {
        let mut points = Vec::from_iter(stretch.iter().map(|&(x, low, _)| place(x, low)));
        points.extend(stretch.iter().rev().map(|&(x, _, high)| place(x, high)));
        match points[..] {
            [] => {}
            [low, high] => stroke(out, low, high, 1.0, colour),
            _ => out.push(Shape::Polygon { points, colour, alpha: 0.16 }),
        }
    }
    for pair in line.points.windows(2).filter(|pair| pair.iter().all(|(_, y)| y.is_finite())) {
        out.push(segment(place(pair[0].0, pair[0].1), place(pair[1].0, pair[1].1), 2.5, colour));
    }
}

/// Draws the markers of the line at `index`, and a triangle above a point with unfinished runs.
fn markers(out: &mut Vec<Shape>, plot: &Plot, chart: &Chart, line: &ChartLine, index: usize) {
    const MARKERS_PER_LINE: usize = 4;
    let is_curve = chart.kind == ChartKind::Curves;
    let every = if is_curve { 1 } else { line.points.len().div_ceil(MARKERS_PER_LINE).max(1) };
    // Lines that coincide have their markers at different places.
    let first = (index + 1) * every / (chart.lines.len() + 1);
    for (point, &(x, y)) in line.points.iter().enumerate() {
        if !y.is_finite() || (!is_curve && x < plot.x.0) {
            continue;
        }
        let (x, y) = (plot.x(x), plot.y(y));
        let is_unfinished = match is_curve {
            true => line.unfinished[point].runs > 0,
            false => line.first_unfinished() == Some(point),
        };
        if is_unfinished {
            let points = vec![(x - 5.0, y - 9.0), (x + 5.0, y - 9.0), (x, y - 18.0)];
            out.push(Shape::Polygon { points, colour: colour(index), alpha: 1.0 });
        }
        if point % every == first && (is_curve || chart.lines.len() > 1) {
            marker(out, (x, y), index);
        }
    }
}

/// Draws the marker of the line at `index`: a dot, a square, a diamond or a triangle that points down,
/// and then the same shapes hollow.
fn marker(out: &mut Vec<Shape>, (x, y): Point, index: usize) {
    const CORNERS: [&[Point]; 4] = [
        &[],
        &[(-0.9, -0.9), (0.9, -0.9), (0.9, 0.9), (-0.9, 0.9)],
        &[(0.0, -1.35), (1.2, 0.0), (0.0, 1.35), (-1.2, 0.0)],
        &[(-1.3, -0.8), (1.3, -0.8), (0.0, 1.4)],
    ];
    let is_hollow = index / CORNERS.len() % 2 == 1;
    for (radius, colour) in
        [(5.5, colour(index))].into_iter().chain(is_hollow.then_some((3.2, PAPER)))
    {
        let corners = CORNERS[index % CORNERS.len()].iter();
        let points = Vec::from_iter(corners.map(|(dx, dy)| (x + dx * radius, y + dy * radius)));
        out.push(match points[..] {
            [] => Shape::Dot { at: (x, y), radius, colour, alpha: 1.0 },
            _ => Shape::Polygon { points, colour, alpha: 1.0 },
        });
    }
}

/// Draws each line of a time chart in its own row. All rows have the same scale. The vertical axis
/// of `plot` counts rows, as set up by [`lane_names`].
fn line_rows(out: &mut Vec<Shape>, plot: &Plot, chart: &Chart) {
    let y_top = value_axis(chart).until;
    let height = (plot.bottom - plot.top) / plot.y_top;
    for (index, line) in chart.lines.iter().enumerate().take(LANES_MAX - 1) {
        let top = plot.top + index as f64 * height;
        let row = Plot { top: top + height * 0.12, bottom: top + height * 0.88, y_top, ..*plot };
        rect(out, (row.left, row.top), (row.right, row.bottom), AXIS, 0.14);
        band(out, &row, line, colour(index));
        one_line(out, &row, chart.kind, line, 1.5, colour(index));
    }
}

/// Adds `text`, unless it is empty.
pub(crate) fn text(
    out: &mut Vec<Shape>,
    at: Point,
    text: &str,
    size: f64,
    anchor: Anchor,
    colour: Colour,
) {
    if !text.is_empty() {
        out.push(Shape::Text { at, text: text.to_string(), size, anchor, colour });
    }
}

/// Adds `words` in lines as wide as `chart`, from the height `top`. Returns the height at which they end.
/// Small text is gray.
pub(crate) fn paragraph(
    out: &mut Vec<Shape>,
    chart: &Chart,
    top: f64,
    words: &str,
    size: f64,
) -> f64 {
    let (mut top, ink) = (top, if size < TEXT { SOFT } else { INK });
    let (left, right) = chart.edges();
    for line in wrap(words, size, right - left) {
        text(out, (left, top + size * 0.65), &line, size, Anchor::Start, ink);
        top += size * 1.3;
    }
    top
}

/// Breaks each line of `text` at spaces into lines no wider than `room`. A wider word is shortened.
pub(crate) fn wrap(text: &str, size: f64, room: f64) -> Vec<String> {
    let mut lines = Vec::new();
    for given in text.lines() {
        let mut line = String::new();
        for word in given.split_inclusive(' ') {
            if !line.is_empty() && text_width(&(line.clone() + word.trim_end()), size) > room {
                lines.push(std::mem::take(&mut line));
            }
            line += word;
        }
        lines.push(line);
    }
    lines.iter().map(|line| shorten(line.trim_end(), size, room)).collect()
}

/// Adds a filled rectangle from corner to corner.
pub(crate) fn rect(out: &mut Vec<Shape>, from: Point, to: Point, colour: Colour, alpha: f64) {
    out.push(Shape::Rect { from, to, colour, alpha });
}

/// Adds a horizontal or vertical line.
pub(crate) fn stroke(out: &mut Vec<Shape>, from: Point, to: Point, width: f64, ink: Colour) {
    out.push(Shape::Line { points: vec![from, to], width, colour: ink });
}

/// Returns `text` without control characters, truncated with an ellipsis if it is wider than
/// `room`.
pub(crate) fn shorten(text: &str, size: f64, room: f64) -> String {
    let text: String = text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    if text_width(&text, size) <= room {
        return text;
    }
    let ends = Vec::from_iter(text.char_indices().map(|(at, _)| at));
    // The ellipsis is given a width of `size`.
    let fitting = ends.partition_point(|&end| text_width(&text[..end], size) <= room - size);
    format!("{}…", text[..ends[..fitting].last().copied().unwrap_or(0)].trim_end())
}

/// Shortens each of `names` to `room` pixels, keeping the parts in which the names differ: if any
/// name is too wide, the words that all names have in common are dropped first.
pub(super) fn shorten_all<'a>(names: impl Iterator<Item = &'a str>, room: f64) -> Vec<String> {
    let names =
        Vec::from_iter(names.map(|name| Vec::from_iter(name.split_inclusive([' ', '/', '.']))));
    let fits = names.iter().all(|words| text_width(&words.concat(), TEXT) <= room);
    let is_common =
        |place: usize| names.iter().all(|words| words.get(place) == names[0].get(place));

    let mut shortened = Vec::new();
    for words in &names {
        let mut kept = String::new();
        for (place, word) in words.iter().enumerate() {
            let is_number = word.starts_with(|c: char| c.is_ascii_digit());
            if fits || names.len() < 2 || !is_common(place) || is_number {
                kept.push_str(word);
            }
        }
        if kept.is_empty() {
            kept = words.concat();
        }
        shortened.push(shorten(&kept, TEXT, room));
    }
    shortened
}

/// Returns the colour of the line at `index`. The palette repeats up to [`LINES_MAX`] lines.
pub(crate) fn colour(index: usize) -> Colour {
    if index < LINES_MAX { PALETTE[index % PALETTE.len()] } else { OTHERS }
}

/// Returns the width of a line. Earlier lines are thicker, so that their edges stay visible under a
/// later line at the same height.
fn thickness(kind: ChartKind, index: usize, lines: usize) -> f64 {
    if matches!(kind, ChartKind::Curves | ChartKind::Shares) {
        return 2.0;
    }
    let behind = lines.min(3).saturating_sub(index + 1) as f64;
    if index >= LINES_MAX { 1.0 } else { 2.0 + behind * 1.5 }
}

/// Draws the legend starting at `top`, and returns its bottom edge. A single unnamed line has no
/// legend.
fn legend(out: &mut Vec<Shape>, chart: &Chart, top: f64) -> f64 {
    // An entry consists of a sample of the line, its name, and a gap. All are in pixels.
    const SAMPLE_WIDTH: f64 = 26.0;
    const NAME_OFFSET: f64 = 34.0;
    const GAP: f64 = 18.0;

    let count = chart.lines.len();
    let names = chart.lines.iter().map(|line| legend_text(chart, line)).zip(0..LINES_MAX);
    let mut items = Vec::from_iter(names.filter(|(name, _)| !name.is_empty()));
    if count > LINES_MAX {
        items.push((format!("{} more", count - LINES_MAX), LINES_MAX));
    }
    let (left, right) = chart.edges();
    let (mut x, mut y) = (left, top + ROW / 2.0);
    if !chart.setting_titles.is_empty() {
        let title = chart.setting_titles.join(", ") + ":";
        y = paragraph(out, chart, top + 1.0, &title, TEXT) - TEXT * 0.65;
        x += text_width(&title, TEXT) + GAP / 2.0;
    }
    for (name, index) in &items {
        let name = shorten(name, TEXT, right - left - NAME_OFFSET);
        let entry_width = NAME_OFFSET + text_width(&name, TEXT) + GAP;
        if x > left && x + entry_width - GAP > right {
            (x, y) = (left, y + ROW);
        }
        let thick = thickness(chart.kind, *index, count).max(2.0);
        stroke(out, (x, y), (x + SAMPLE_WIDTH, y), thick, colour(*index));
        if chart.is_of_sweep && count > 1 && *index < LINES_MAX {
            marker(out, (x + SAMPLE_WIDTH / 2.0, y), *index);
        }
        text(out, (x + NAME_OFFSET, y), &name, TEXT, Anchor::Start, INK);
        x += entry_width;
    }
    if items.is_empty() { top } else { y + ROW / 2.0 }
}

fn legend_text(chart: &Chart, line: &ChartLine) -> String {
    if chart.kind != ChartKind::Distribution {
        return if line.points.is_empty() { String::new() } else { line.name.clone() };
    }
    let values = Vec::from_iter(line.points[1..].iter().map(|&(value, _)| value));
    let at = |percent: usize| value(quantile(&values, percent * 10), &chart.unit);
    let figures = format!("median {}, p99 {}, max {}", at(50), at(99), at(100));
    let name = if line.name.is_empty() { "all" } else { &line.name };
    format!("{name}: {figures} ({})", pluralize(line.count, "value"))
}

/// Returns the vertical axis, which includes all values of the lines.
pub(super) fn value_axis(chart: &Chart) -> Axis {
    let (from, until) = match chart.kind {
        ChartKind::Distribution => return Axis::from_zero("Share of values at or below", "%", &[]),
        ChartKind::Time { from, until } => (from, until),
        _ => (f64::NEG_INFINITY, f64::INFINITY),
    };
    let values = Vec::from_iter(chart.values_within(from, until));
    Axis::from_zero(&chart.axis_label, &chart.unit, &values)
}

/// Returns the number of lanes, and a label at the middle of each, with the first lane at the top.
fn lane_names(chart: &Chart) -> (f64, Vec<Tick>) {
    let shown = chart.lines.iter().take(LANES_MAX - 1);
    let mut names = shorten_all(shown.map(|line| &*line.name), f64::from(chart.width()) / 4.0);
    let more = chart.lines.len() - names.len();
    if more > 0 {
        names.push(format!("and {more} more"));
    }
    let top = names.len() as f64;
    (top, (0..).map(|lane| top - 0.5 - f64::from(lane)).zip(names).collect())
}

/// Draws a chart of yes-or-no series. Each series has its own horizontal lane, with a bar wherever
/// its value is true. Short bars are widened so that they remain visible.
fn lanes(out: &mut Vec<Shape>, plot: &Plot, chart: &Chart) {
    let half = ((plot.bottom - plot.top) / plot.y_top * 0.35).min(14.0);
    for (lane, line) in chart.lines.iter().take(LANES_MAX - 1).enumerate() {
        let y = plot.y(plot.y_top - 0.5 - lane as f64);
        let ends = line.points.iter().skip(1).map(|&(at, _)| at).chain([f64::INFINITY]);
        let mut bars: Vec<Range<f64>> = Vec::new();
        for (&(begin, value), end) in line.points.iter().zip(ends) {
            if value > 0.0 {
                let left = plot.x(begin);
                let right = plot.x(end).max(left + 2.0);
                match bars.last_mut() {
                    Some(last) if left <= last.end => last.end = right,
                    _ => bars.push(left..right),
                }
            }
        }

        let colour =
            if vacant_subject(&line.name).is_some() { AXIS } else { PALETTE[lane % PALETTE.len()] };
        for bar in bars {
            rect(out, (bar.start, y - half), (bar.end, y + half), colour, 0.9);
        }
    }
}

fn x_axis(chart: &Chart) -> Axis {
    match chart.kind {
        ChartKind::Time { from, until } => {
            Axis::clock(from, until, if chart.is_of_sweep { 5 } else { 14 })
        }
        ChartKind::Distribution => {
            Axis::logarithmic(&chart.axis_label, &chart.unit, &chart.positions())
        }
        _ => chart.x_axis.clone(),
    }
}

/// The position of the bar and label of a fault or step above the plot.
struct EventLabel {
    /// The label row, counted from the top, or `None` if no row had room.
    row: Option<usize>,
    /// The left end of the bar, in pixels.
    from: f64,
    /// The right end of the bar, in pixels.
    until: f64,
    text: String,
    /// The left end of the text, in pixels.
    text_at: f64,
    kind: EventKind,
}

#[derive(Copy, Clone, PartialEq)]
enum EventKind {
    /// A period, which is shaded in the plot.
    Fault,
    /// An instant, which is marked by a line.
    Step,
}

/// A fault or a step. Times are in seconds.
struct Event {
    from: f64,
    until: f64,
    name: String,
    kind: EventKind,
}

/// Returns the faults and steps within a time chart. Other charts show none.
fn visible_events(chart: &Chart) -> Vec<Event> {
    let ChartKind::Time { from, until } = chart.kind else { return Vec::new() };
    let mut events = Vec::new();
    for fault in &chart.faults {
        let name = fault.title();
        let (from, until) = fault.seconds();
        events.push(Event { from, until, name, kind: EventKind::Fault });
    }
    for (at, what) in &chart.steps {
        events.push(Event { from: *at, until: *at, name: what.clone(), kind: EventKind::Step });
    }
    events.retain(|event| event.until >= from && event.from <= until);
    events
}

/// The occurrences of one fault. Times are in seconds.
#[derive(Default)]
struct Recurrence {
    count: usize,
    second_start: f64,
    last_end: f64,
}

/// Returns the faults that occur more often than there are label rows, by name.
fn recurring_faults(events: &[Event]) -> SortedMap<&str, Recurrence> {
    let mut faults: SortedMap<&str, Recurrence> = SortedMap::new();
    for event in events.iter().filter(|event| event.kind == EventKind::Fault) {
        let fault = faults.entry(&event.name).or_default();
        fault.count += 1;
        if fault.count == 2 {
            fault.second_start = event.from;
        }
        fault.last_end = fault.last_end.max(event.until);
    }
    faults.retain(|_, fault| fault.count > ROWS_MAX);
    faults
}

/// The pixels that are taken in each label row.
#[derive(Default)]
struct LabelSpace {
    rows: [Vec<Range<f64>>; ROWS_MAX],
}

impl LabelSpace {
    /// Takes `extent` in the first row with room for it. Returns that row, if there is one.
    fn take(&mut self, extent: Range<f64>) -> Option<usize> {
        const GAP: f64 = 12.0;
        let is_apart =
            |other: &Range<f64>| extent.end + GAP <= other.start || extent.start - GAP >= other.end;
        for (row, taken) in self.rows.iter_mut().enumerate() {
            if taken.iter().all(is_apart) {
                taken.push(extent);
                return Some(row);
            }
        }
        None
    }
}

/// Assigns each fault and step to one of the label rows above the plot.
///
/// Faults are placed before steps, each in the first row with enough room.
///
/// A frequently recurring fault is labelled only at its first occurrence. Its later occurrences
/// share one row.
fn place_labels(plot: &Plot, chart: &Chart) -> Vec<EventLabel> {
    // All are in pixels. The minimum width keeps the bar of an instant visible.
    const BAR_WIDTH_MIN: f64 = 3.0;
    const TEXT_WIDTH_MAX: f64 = 420.0;
    const GAP: f64 = 6.0;

    let events = visible_events(chart);
    let recurring = recurring_faults(&events);
    // The row for the later occurrences of each recurring fault whose first one has been placed.
    let mut shared_rows: SortedMap<&str, Option<usize>> = SortedMap::new();
    let mut space = LabelSpace::default();
    let mut labels = Vec::new();
    for event in &events {
        let (name, kind) = (event.name.as_str(), event.kind);
        let from = plot.x(event.from);
        let until = plot.x(event.until).max(from + BAR_WIDTH_MIN);
        let recurrence = if kind == EventKind::Fault { recurring.get(name) } else { None };
        if recurrence.is_some()
            && let Some(&row) = shared_rows.get(name)
        {
            labels.push(EventLabel { row, from, until, text: String::new(), text_at: from, kind });
            continue;
        }

        let text = match recurrence {
            Some(fault) => format!("{name}, {} times", fault.count),
            None => name.to_string(),
        };
        let room = (plot.right - until).max(from - plot.left) - GAP;
        let room = room.max((plot.right - plot.left) / 3.0).min(TEXT_WIDTH_MAX);
        let text = shorten(&text, TEXT - 1.0, room);
        let width = text_width(&text, TEXT - 1.0);
        let fits_right = until + GAP + width <= plot.right;
        let text_at = if fits_right { until + GAP } else { from - GAP - width };
        let text_at = text_at.max(plot.left);
        let row = space.take(from.min(text_at)..until.max(text_at + width));
        labels.push(EventLabel { row, from, until, text, text_at, kind });
        if let Some(fault) = recurrence {
            let later_occurrences = plot.x(fault.second_start)..plot.x(fault.last_end);
            shared_rows.insert(name, space.take(later_occurrences));
        }
    }
    labels
}

/// Draws the faults and steps, with their label rows starting at `top`.
fn faults_and_steps(out: &mut Vec<Shape>, plot: &Plot, labels: &[EventLabel], top: f64) {
    for shade in fault_shades(labels) {
        rect(out, (shade.start, plot.top), (shade.end.min(plot.right), plot.bottom), FAULT, 0.13);
    }
    for step in labels.iter().filter(|label| label.kind == EventKind::Step) {
        stroke(out, (step.from, plot.top), (step.from, plot.bottom), 1.0, STEP);
    }
    for label in labels {
        let Some(row) = label.row else { continue };
        let y = top + ROW / 2.0 + row as f64 * ROW;
        let colour = if label.kind == EventKind::Step { STEP } else { FAULT };
        rect(out, (label.from, y - 4.0), (label.until.min(plot.right), y + 4.0), colour, 0.75);
        text(out, (label.text_at, y), &label.text, TEXT - 1.0, Anchor::Start, colour);
    }
}

/// Merges overlapping faults into one shade, so that many faults do not add up to a solid block.
fn fault_shades(labels: &[EventLabel]) -> Vec<Range<f64>> {
    let mut faults = Vec::from_iter(labels.iter().filter(|label| label.kind == EventKind::Fault));
    faults.sort_by(|a, b| a.from.total_cmp(&b.from));
    let mut shades: Vec<Range<f64>> = Vec::new();
    for fault in faults {
        match shades.last_mut() {
            Some(last) if fault.from <= last.end => last.end = last.end.max(fault.until),
            _ => shades.push(fault.from..fault.until),
        }
    }
    shades
}

/// Returns a note on the faults and steps whose labels found no room, or an empty string.
fn missing_labels_note(labels: &[EventLabel]) -> String {
    let mut notes = Vec::new();
    for (kind, noun, drawn) in
        [(EventKind::Fault, "fault", "shaded"), (EventKind::Step, "step", "marked")]
    {
        let of_kind = labels.iter().filter(|label| label.kind == kind);
        let missing = of_kind.clone().filter(|label| label.row.is_none()).count();
        if missing > 0 {
            let total = pluralize(of_kind.count() as u64, noun);
            notes.push(format!("{missing} of {total} {drawn} but not labeled"));
        }
    }
    notes.join(" · ")
}

/// Draws the ticks of both axes with their labels and lines, and the title of the horizontal axis.
/// Returns the height at which that title ends.
pub(crate) fn grid(
    out: &mut Vec<Shape>,
    plot: &Plot,
    x_axis: &Axis,
    y_ticks: &[Tick],
    has_horizontal_lines: bool,
) -> f64 {
    for (value, label) in y_ticks {
        let y = plot.y(*value);
        let colour = if *value == 0.0 { AXIS } else { GRID };
        if has_horizontal_lines {
            stroke(out, (plot.left, y), (plot.right, y), 1.0, colour);
        }
        text(out, (plot.left - 8.0, y), label, TEXT, Anchor::End, SOFT);
    }
    // A label that would overlap the previous one is left out.
    let mut free_from = 0.0;
    for (value, label) in &x_axis.ticks {
        let x = plot.x(*value);
        stroke(out, (x, plot.top), (x, plot.bottom), 1.0, GRID);
        stroke(out, (x, plot.bottom), (x, plot.bottom + 5.0), 1.0, AXIS);
        let half = text_width(label, TEXT) / 2.0;
        let at = x.min(plot.right + 20.0 - half);
        if at - half >= free_from {
            text(out, (at, plot.bottom + 17.0), label, TEXT, Anchor::Middle, SOFT);
            free_from = at + half + 8.0;
        }
    }
    let mut y = plot.bottom + 40.0;
    for line in wrap(&x_axis.title(), TEXT, plot.right - plot.left) {
        text(out, (plot.left.midpoint(plot.right), y), &line, TEXT, Anchor::Middle, INK);
        y += LINE;
    }
    y - 2.0
}

/// Draws the band in which most values of a line in a time chart lie.
fn band(out: &mut Vec<Shape>, plot: &Plot, line: &ChartLine, colour: Colour) {
    let (from, until) = plot.x;
    let edges = |&(_, low, high): &(f64, f64, f64)| (low, high);
    let changes = || line.band.chunk_by(|a, b| edges(a) == edges(b)).map(|same| same[0]);
    let ends = changes().skip(1).map(|(start, ..)| start).chain([until]);
    for ((start, low, high), end) in changes().zip(ends) {
        if low.is_finite() && end > from && start < until {
            let top_left = (plot.x(start), plot.y(high) - 1.0);
            let bottom_right = (plot.x(end), plot.y(low) + 1.0);
            rect(out, top_left, bottom_right, colour, 0.16);
        }
    }
}

/// Draws `lines` on top of each other, the gray ones first.
pub(crate) fn lines(out: &mut Vec<Shape>, plot: &Plot, kind: ChartKind, lines: &[ChartLine]) {
    let count = lines.len();
    for index in (LINES_MAX.min(count)..count).chain(0..LINES_MAX.min(count)) {
        one_line(out, plot, kind, &lines[index], thickness(kind, index, count), colour(index));
    }
}

fn one_line(
    out: &mut Vec<Shape>,
    plot: &Plot,
    kind: ChartKind,
    line: &ChartLine,
    width: f64,
    colour: Colour,
) {
    let paths = match kind {
        ChartKind::Time { from, until } if line.steps => step_paths(plot, line, from, until),
        ChartKind::Time { from, until } => window_paths(plot, line, from, until),
        _ => {
            // Nothing is known of the time after the last unfinished run has ended.
            let end = line.first_unfinished().and(line.points.last());
            step_paths(plot, line, 0.0, end.map_or(f64::INFINITY, |&(at, _)| at))
        }
    };
    for points in paths.into_iter().filter(|path| path.len() > 1) {
        out.push(Shape::Line { points: decimate(points), width, colour });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_scenario::metrics::catalogue::YES_OR_NO;

    #[test]
    fn shortened_names_keep_the_part_that_differs() {
        let names = ["pull interval 5min", "pull interval 30min"];
        assert_eq!(shorten_all(names.into_iter(), 60.0), ["5min", "30min"]);
        assert_eq!(shorten_all(names.into_iter(), 300.0), names);
    }

    #[test]
    fn a_recurring_fault_is_labelled_once() {
        let mut chart = Chart::over_time(&Default::default(), "queue", "", "requests", 3600.0);
        let at = |secs: u64| winstorm_base::SimTime(secs * 1_000_000_000);
        let fault = |i: u64, name: &str| winstorm_scenario::metrics::FaultSpan {
            name: name.into(),
            from: at(i * 100),
            until: at(i * 100 + 20),
            ..Default::default()
        };
        chart.faults = (1..30).map(|i| fault(i, "storm")).collect();
        chart.faults.push(fault(31, "outage"));
        let named = |chart: &Chart| -> Vec<String> {
            let texts = layout(chart).0.into_iter().filter_map(|shape| match shape {
                Shape::Text { text, .. } => Some(text),
                _ => None,
            });
            texts.filter(|t| ["storm", "outage", "labeled"].iter().any(|w| t.contains(w))).collect()
        };
        assert_eq!(named(&chart), ["storm, 29 times", "outage"]);
        chart.faults.truncate(2);
        assert_eq!(named(&chart), ["storm", "storm"]);
    }

    #[test]
    fn a_boolean_series_is_a_bar_in_its_own_lane() {
        let mut chart = Chart::over_time(&Default::default(), "who", "", YES_OR_NO, 100.0);
        for points in [vec![(0.0, 1.0), (40.0, 0.0), (70.0, 1.0)], vec![(40.0, 1.0), (70.0, 0.0)]] {
            chart.lines.push(ChartLine::new("one".into(), true, points));
        }
        let bars = layout(&chart).0.into_iter().filter_map(|shape| match shape {
            Shape::Rect { from, to, colour, .. } if colour != PAPER => Some((from, to)),
            _ => None,
        });
        let [first, again, other] = Vec::from_iter(bars)[..] else { panic!("three bars") };
        assert_eq!((first.1.0, again.0.0), (other.0.0, other.1.0), "one takes over from the other");
        assert!(first.0.1 == again.0.1 && other.0.1 > first.1.1, "the second lane lies below");
    }
}
