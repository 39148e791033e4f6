//! Lays out a chart as shapes, from top to bottom: title, legend, faults, axes and lines.
//!
//! Texts never overlap each other or cover a line. The legend and the labels of faults and steps
//! have their own rows above the plot, as many as they need up to a limit. Lines are reduced to a
//! few points per pixel column, keeping the extremes, so a run of any size can be drawn. The
//! colours are those of Okabe and Ito, which colour-blind readers can distinguish. Overlapping
//! lines differ in thickness, so that both are visible.

use super::canvas::{Anchor, Colour, Shape, text_width};
use super::chart::{Chart, ChartKind, ChartLine, SIZE};
use super::ticks::Tick;
use super::{panels, strips, ticks};
use crate::format::{ascending, pluralize, quantile, value};
use plotters::style::RGBColor;
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::catalogue::NONE_SERIES_SUFFIX;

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
const LANES_MAX: usize = 24;
/// The number of columns into which each pixel's width is divided when a line is thinned out for
/// drawing. The lowest and highest point of each column are kept.
const COLUMNS: f64 = 2.0;

pub(crate) const MARGIN: f64 = 28.0;
pub(crate) const ROW: f64 = 22.0;
pub(crate) const TEXT: f64 = 15.0;

/// The position of the plot area and the ranges of its axes.
pub(crate) struct Plot {
    pub left: f64,
    pub right: f64,
    pub top: f64,
    pub bottom: f64,
    /// The values at the left and right end of the horizontal axis. On a logarithmic axis, these
    /// are the logarithms of the values.
    pub x: (f64, f64),
    pub log: bool,
    pub y_top: f64,
}

impl Plot {
    pub(crate) fn x(&self, v: f64) -> f64 {
        let v = if self.log { v.max(1e-300).ln() } else { v };
        let part = (v - self.x.0) / (self.x.1 - self.x.0);
        self.left + part.clamp(0.0, 1.0) * (self.right - self.left)
    }

    pub(crate) fn y(&self, v: f64) -> f64 {
        self.bottom - (v / self.y_top).clamp(0.0, 1.0) * (self.bottom - self.top)
    }
}

/// Lays out the whole chart.
pub(crate) fn shapes(chart: &Chart) -> Vec<Shape> {
    let (width, height) = (f64::from(chart.size().0), f64::from(chart.size().1));
    let mut out =
        vec![Shape::Rect { from: (0.0, 0.0), to: (width, height), colour: PAPER, alpha: 1.0 }];
    let room = width - 2.0 * MARGIN;
    for (line, y, size, ink) in
        [(&chart.title, 30.0, 22.0, INK), (&chart.subtitle, 56.0, TEXT, SOFT)]
    {
        // Prefer a somewhat smaller font to cutting the line off.
        let size = size * ((room - size) / text_width(line, size)).clamp(0.75, 1.0);
        text(&mut out, (MARGIN, y), &shorten(line, size, room), size, Anchor::Start, ink);
    }
    match chart.kind {
        ChartKind::Strips => strips::draw(&mut out, chart),
        ChartKind::Drawing(..) => out.extend_from_slice(&chart.shapes),
        ChartKind::Panels => panels::draw(&mut out, chart),
        ChartKind::Time { .. } | ChartKind::Distribution => line_chart(&mut out, chart),
    }
    out
}

/// Draws the legend, faults, axes and lines of a time chart or a distribution.
fn line_chart(out: &mut Vec<Shape>, chart: &Chart) {
    let (width, height) = (f64::from(SIZE.0), f64::from(SIZE.1));
    let below_legend = if chart.has_lanes() || chart.has_rows {
        84.0 - ROW / 2.0
    } else {
        legend(out, chart, 84.0)
    };

    let (y_top, y_ticks) = y_axis(chart);

    let (x, log, x_ticks) = x_axis(chart);
    let mut plot = Plot {
        left: left_edge(&y_ticks),
        right: width - MARGIN - 8.0,
        top: below_legend + 36.0,
        bottom: height - 60.0,
        x,
        log,
        y_top,
    };
    let rows = rows(&plot, chart);
    let used = rows.iter().map(|r| r.row + 1).max().unwrap_or(0).min(ROWS_MAX);
    plot.top += used as f64 * ROW;

    grid(out, &plot, &x_ticks, &y_ticks, !chart.has_rows);
    axis_names(out, &plot, chart);
    faults_and_steps(out, &plot, &rows, below_legend + 2.0);
    if chart.has_lanes() {
        lanes(out, &plot, chart);
    } else if chart.has_rows {
        line_rows(out, &plot, chart);
    } else {
        for (index, line) in chart.lines.iter().enumerate().take(LINES_MAX) {
            band(out, &plot, line, colour(index));
        }
        lines(out, &plot, chart.kind, &chart.lines);
    }
}

/// Draws each line of a time chart in its own row. All rows have the same scale.
fn line_rows(out: &mut Vec<Shape>, plot: &Plot, chart: &Chart) {
    let ((y_top, marks), height) = (value_axis(chart), (plot.bottom - plot.top) / plot.y_top);
    for (index, line) in chart.lines.iter().enumerate().take(LANES_MAX - 1) {
        let top = plot.top + index as f64 * height;
        let row = Plot { top: top + height * 0.12, bottom: top + height * 0.88, y_top, ..*plot };
        let (from, to) = ((row.left, row.top), (row.right, row.bottom));
        out.push(Shape::Rect { from, to, colour: AXIS, alpha: 0.14 });
        band(out, &row, line, colour(index));
        one_line(out, &row, chart.kind, line, 1.5, colour(index));
    }
    if let Some((_, top)) = marks.last() {
        let scale = format!("each row runs from 0 to {top}");
        text(out, (plot.right, plot.top - 21.0), &scale, TEXT, Anchor::End, SOFT);
    }
}

pub(crate) fn text(
    out: &mut Vec<Shape>,
    at: (f64, f64),
    text: &str,
    size: f64,
    anchor: Anchor,
    colour: Colour,
) {
    if !text.is_empty() {
        out.push(Shape::Text { at, text: text.to_string(), size, anchor, colour });
    }
}

/// Adds a horizontal or vertical line.
pub(crate) fn stroke(out: &mut Vec<Shape>, a: (f64, f64), b: (f64, f64), width: f64, ink: Colour) {
    out.push(Shape::Line { points: vec![a, b], width, colour: ink });
}

/// Returns `text` without control characters, truncated with an ellipsis if it is wider than
/// `room`.
pub(crate) fn shorten(text: &str, size: f64, room: f64) -> String {
    let text: String = text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    if text_width(&text, size) <= room {
        return text;
    }
    let ends = Vec::from_iter(text.char_indices().map(|(at, _)| at));
    let fitting = ends.partition_point(|&end| text_width(&text[..end], size) <= room - size);
    format!("{}…", text[..ends[..fitting].last().copied().unwrap_or(0)].trim_end())
}

/// Shortens each of `names` to `room` pixels, keeping the parts in which the names differ: if any
/// name is too wide, the words that all names have in common are dropped first.
pub(crate) fn shorten_all<'a>(names: impl Iterator<Item = &'a str>, room: f64) -> Vec<String> {
    let names =
        Vec::from_iter(names.map(|name| Vec::from_iter(name.split_inclusive([' ', '/', '.']))));
    let fits = names.iter().all(|words| text_width(&words.concat(), TEXT) <= room);
    let is_common =
        |place: usize| names.iter().all(|words| words.get(place) == names[0].get(place));
    let short = |words: &Vec<&str>| {
        let is_kept = |&(place, word): &(usize, &&str)| {
            fits || names.len() < 2
                || !is_common(place)
                || word.starts_with(|c: char| c.is_ascii_digit())
        };
        let kept: String =
            words.iter().enumerate().filter(is_kept).map(|(_, word)| *word).collect();
        shorten(&if kept.is_empty() { words.concat() } else { kept }, TEXT, room)
    };
    names.iter().map(short).collect()
}

pub(crate) fn colour(index: usize) -> Colour {
    if index < LINES_MAX { PALETTE[index % PALETTE.len()] } else { OTHERS }
}

/// Returns the width of a line. Earlier lines are thicker, so that their edges stay visible under a
/// later line at the same height.
fn thickness(index: usize, lines: usize) -> f64 {
    let behind = lines.min(3).saturating_sub(index + 1) as f64;
    if index >= LINES_MAX { 1.0 } else { 2.0 + behind * 1.5 }
}

/// Draws the legend starting at `top`, and returns its bottom edge. A single unnamed line has no
/// legend.
pub(crate) fn legend(out: &mut Vec<Shape>, chart: &Chart, top: f64) -> f64 {
    let count = chart.lines.len();
    let names = chart.lines.iter().map(|line| legend_text(chart, line)).zip(0..LINES_MAX);
    let mut items = Vec::from_iter(names.filter(|(name, _)| !name.is_empty()));
    if count > LINES_MAX {
        items.push((format!("{} more", count - LINES_MAX), LINES_MAX));
    }
    let (mut x, mut y) = (MARGIN, top);
    let right = f64::from(SIZE.0) - MARGIN;
    for (i, (name, index)) in items.iter().enumerate() {
        let name = shorten(name, TEXT, right - MARGIN - 34.0);
        let wide = 34.0 + text_width(&name, TEXT) + 22.0;
        if i > 0 && x + wide - 22.0 > right {
            (x, y) = (MARGIN, y + ROW);
        }
        let thick = thickness(*index, count).max(2.0);
        stroke(out, (x, y), (x + 26.0, y), thick, colour(*index));
        text(out, (x + 34.0, y), &name, TEXT, Anchor::Start, INK);
        x += wide;
    }
    if items.is_empty() { top - ROW / 2.0 } else { y + ROW / 2.0 }
}

fn legend_text(chart: &Chart, line: &ChartLine) -> String {
    if chart.kind != ChartKind::Distribution {
        return line.name.clone();
    }
    let values = Vec::from_iter(line.points.iter().map(|point| point.0));
    let at = |percent: usize| value(quantile(&values, percent * 10), &chart.unit);
    let figures = format!("median {}, p99 {}, max {}", at(50), at(99), at(100));
    let name = if line.name.is_empty() { "all" } else { &line.name };
    format!("{name}: {figures} ({})", pluralize(line.count, "value"))
}

fn y_axis(chart: &Chart) -> (f64, Vec<Tick>) {
    if chart.kind == ChartKind::Distribution {
        return ticks::value(100.0, "%", false);
    }
    if chart.has_lanes() || chart.has_rows { lane_names(chart) } else { value_axis(chart) }
}

/// Returns the top and the ticks of an axis that includes all values of a time chart.
fn value_axis(chart: &Chart) -> (f64, Vec<Tick>) {
    let tops = || chart.lines.iter().flat_map(|l| &l.band).map(|b| b.2);
    let points = || chart.lines.iter().flat_map(|l| &l.points).map(|p| p.1);
    let values = || points().chain(tops()).filter(|v| v.is_finite());
    ticks::value(values().fold(0.0, f64::max), &chart.unit, values().all(|v| v.fract() == 0.0))
}

/// Returns the number of lanes, and a label at the middle of each, with the first lane at the top.
fn lane_names(chart: &Chart) -> (f64, Vec<Tick>) {
    let shown = chart.lines.iter().take(LANES_MAX - 1);
    let mut names = shorten_all(shown.map(|line| &*line.name), 300.0);
    let more = chart.lines.len() - names.len();
    names.extend((more > 0).then(|| format!("and {more} more")));
    let top = names.len() as f64;
    (top, (0..).map(|lane| top - 0.5 - f64::from(lane)).zip(names).collect())
}

/// Draws a chart of yes-or-no series. Each series has its own horizontal lane, with a bar wherever
/// its value is true. Short bars are widened so that they remain visible.
fn lanes(out: &mut Vec<Shape>, plot: &Plot, chart: &Chart) {
    let half = ((plot.bottom - plot.top) / plot.y_top * 0.35).min(14.0);
    for (lane, line) in chart.lines.iter().take(LANES_MAX - 1).enumerate() {
        let y = plot.y(plot.y_top - 0.5 - lane as f64);
        let ends = line.points.iter().skip(1).map(|p| p.0).chain([f64::INFINITY]);
        let mut bars: Vec<(f64, f64)> = Vec::new();
        for (&(begin, _), end) in line.points.iter().zip(ends).filter(|(p, _)| p.1 > 0.0) {
            let (left, right) = (plot.x(begin), plot.x(end).max(plot.x(begin) + 2.0));
            match bars.last_mut() {
                Some(last) if left <= last.1 => last.1 = right,
                _ => bars.push((left, right)),
            }
        }
        let colour = if line.name.ends_with(NONE_SERIES_SUFFIX) {
            AXIS
        } else {
            PALETTE[lane % PALETTE.len()]
        };
        for (left, right) in bars {
            let (from, to) = ((left, y - half), (right, y + half));
            out.push(Shape::Rect { from, to, colour, alpha: 0.9 });
        }
    }
}

/// Returns the ends of the horizontal axis, whether the axis is logarithmic, and its ticks.
fn x_axis(chart: &Chart) -> ((f64, f64), bool, Vec<Tick>) {
    if let ChartKind::Time { from, until } = chart.kind {
        return ((from, until), false, ticks::clock(from, until, 14));
    }
    let values = || chart.lines.iter().flat_map(|l| &l.points).map(|p| p.0);
    let max = values().fold(0.0, f64::max);
    let max = if max > 0.0 { max } else { 1.0 };
    // A logarithmic axis cannot show zero or negative values; they are drawn at its left end.
    let min = values().filter(|&v| v > 0.0).fold(max, f64::min);
    let (low, high, marks) = ticks::log(min, max, &chart.unit);
    ((low.ln(), high.ln()), true, marks)
}

/// The position of the bar and label of a fault or step above the plot.
struct LabelRow {
    row: usize,
    /// The left end of the bar, in pixels.
    from: f64,
    until: f64,
    label: String,
    /// The left end of the label, in pixels.
    label_at: f64,
    /// Whether this is a step, which is marked by a line. A fault is shaded instead.
    is_step: bool,
}

/// Returns the faults and steps within a time chart (other charts show none),
/// as (start, end, name, is a step).
fn visible(chart: &Chart) -> Vec<(f64, f64, String, bool)> {
    let ChartKind::Time { from, until } = chart.kind else { return Vec::new() };
    let faults = chart.faults.iter().map(|f| (f.from, f.until, f.title(), false));
    let steps = chart.steps.iter().map(|(at, what)| (*at, *at, what.clone(), true));
    faults.chain(steps).filter(|&(a, b, ..)| b >= from && a <= until).collect()
}

/// Assigns each fault and step to one of the label rows above the plot.
///
/// Faults are placed before steps, each in the first row with enough room. An item that fits
/// nowhere gets the row number `ROWS_MAX` and no label.
///
/// A frequently recurring fault is labelled only at its first occurrence. Its later occurrences
/// share one row.
fn rows(plot: &Plot, chart: &Chart) -> Vec<LabelRow> {
    const GAP: f64 = 12.0;
    let visible = visible(chart);
    // For each fault: the number of occurrences, the start of the second, and the end of the last.
    let mut again: SortedMap<&str, (usize, f64, f64)> = SortedMap::new();
    for (from, until, name, _) in visible.iter().filter(|(.., is_step)| !is_step) {
        let (times, second, last) = again.entry(name).or_insert((0, f64::INFINITY, 0.0));
        *second = if *times == 1 { *from } else { *second };
        (*times, *last) = (*times + 1, last.max(*until));
    }
    again.retain(|_, (times, ..)| *times > ROWS_MAX);
    let mut taken: Vec<Vec<(f64, f64)>> = vec![Vec::new(); ROWS_MAX];
    let mut place = |extent: (f64, f64)| {
        let free = |row: &Vec<(f64, f64)>| {
            row.iter().all(|t| extent.1 + GAP <= t.0 || extent.0 - GAP >= t.1)
        };
        let row = taken.iter().position(free).unwrap_or(ROWS_MAX);
        if row < ROWS_MAX {
            taken[row].push(extent);
        }
        row
    };
    let mut rows = Vec::new();
    let mut row_of_others: SortedMap<&str, usize> = SortedMap::new();
    for (from, until, name, is_step) in &visible {
        let is_step = *is_step;
        let (from, until) = (plot.x(*from), plot.x(*until).max(plot.x(*from) + 3.0));
        let times = again.get(name.as_str()).filter(|_| !is_step);
        if let Some(&row) = row_of_others.get(name.as_str()).filter(|_| !is_step) {
            rows.push(LabelRow { row, from, until, label: String::new(), label_at: from, is_step });
            continue;
        }
        let label = times.map_or(name.clone(), |(times, ..)| format!("{name}, {times} times"));
        let label = shorten(&label, TEXT - 1.0, 420.0);
        let wide = text_width(&label, TEXT - 1.0);
        let label_at =
            if until + 6.0 + wide <= plot.right { until + 6.0 } else { from - 6.0 - wide };
        let label_at = label_at.max(plot.left);
        let row = place((from.min(label_at), until.max(label_at + wide)));
        rows.push(LabelRow { row, from, until, label, label_at, is_step });
        if let Some((_, second, last)) = times {
            row_of_others.insert(name, place((plot.x(*second), plot.x(*last))));
        }
    }
    rows
}

fn faults_and_steps(out: &mut Vec<Shape>, plot: &Plot, rows: &[LabelRow], top: f64) {
    // Merge overlapping faults into one shade, so that many faults do not add up to a solid block.
    let faults = rows.iter().filter(|r| !r.is_step);
    let mut spans: Vec<(f64, f64)> = faults.map(|r| (r.from, r.until)).collect();
    spans.sort_by(|a, b| a.0.total_cmp(&b.0));
    let mut merged: Vec<(f64, f64)> = Vec::new();
    for span in spans {
        match merged.last_mut() {
            Some(last) if span.0 <= last.1 => last.1 = last.1.max(span.1),
            _ => merged.push(span),
        }
    }
    for (from, until) in merged {
        let to = (until.min(plot.right), plot.bottom);
        out.push(Shape::Rect { from: (from, plot.top), to, colour: FAULT, alpha: 0.13 });
    }
    for r in rows.iter().filter(|r| r.is_step) {
        stroke(out, (r.from, plot.top), (r.from, plot.bottom), 1.0, STEP);
    }
    for r in rows.iter().filter(|r| r.row < ROWS_MAX) {
        let y = top + ROW / 2.0 + r.row as f64 * ROW;
        let to = (r.until.min(plot.right), y + 4.0);
        let colour = if r.is_step { STEP } else { FAULT };
        out.push(Shape::Rect { from: (r.from, y - 4.0), to, colour, alpha: 0.75 });
        text(out, (r.label_at, y), &r.label, TEXT - 1.0, Anchor::Start, colour);
    }
    let unnamed = |(step, what, how)| {
        let all = rows.iter().filter(move |r| r.is_step == step);
        let missing = all.clone().filter(|r| r.row >= ROWS_MAX).count();
        let all = pluralize(all.count() as u64, what);
        (missing > 0).then(|| format!("{missing} of {all} {how} but not labeled"))
    };
    let note = [(false, "fault", "shaded"), (true, "step", "marked")].map(unnamed);
    let note: Vec<String> = note.into_iter().flatten().collect();
    let at = (MARGIN, f64::from(SIZE.1) - 16.0);
    text(out, at, &note.join(" · "), TEXT - 1.0, Anchor::Start, SOFT);
}

/// Returns the left edge of a plot that leaves room for the labels of `y_ticks`.
pub(crate) fn left_edge(y_ticks: &[Tick]) -> f64 {
    MARGIN + y_ticks.iter().map(|(_, label)| text_width(label, TEXT)).fold(0.0, f64::max) + 10.0
}

/// Draws the ticks of both axes with their labels and lines.
pub(crate) fn grid(
    out: &mut Vec<Shape>,
    plot: &Plot,
    x_ticks: &[Tick],
    y_ticks: &[Tick],
    has_horizontal_lines: bool,
) {
    for (v, label) in y_ticks {
        let y = plot.y(*v);
        let colour = if *v == 0.0 { AXIS } else { GRID };
        if has_horizontal_lines {
            stroke(out, (plot.left, y), (plot.right, y), 1.0, colour);
        }
        text(out, (plot.left - 10.0, y), label, TEXT, Anchor::End, SOFT);
    }
    let mut free_from = 0.0;
    for (v, label) in x_ticks {
        let x = plot.x(*v);
        stroke(out, (x, plot.top), (x, plot.bottom), 1.0, GRID);
        stroke(out, (x, plot.bottom), (x, plot.bottom + 5.0), 1.0, AXIS);
        let half = text_width(label, TEXT) / 2.0;
        let at = x.min(f64::from(SIZE.0) - 6.0 - half);
        if at - half >= free_from {
            text(out, (at, plot.bottom + 17.0), label, TEXT, Anchor::Middle, SOFT);
            free_from = at + half + 8.0;
        }
    }
}

fn axis_names(out: &mut Vec<Shape>, plot: &Plot, chart: &Chart) {
    let (x_name, y_name) = match chart.kind {
        ChartKind::Time { .. } => ("simulated time".to_string(), chart.axis_label.clone()),
        _ => {
            let name = format!("{} (logarithmic scale)", chart.axis_label);
            (name, "share of values at or below (cumulative)".to_string())
        }
    };
    let x_name = shorten(&x_name, TEXT, 500.0);
    text(out, (plot.right, plot.bottom + 40.0), &x_name, TEXT, Anchor::End, SOFT);
    let y_name = shorten(&y_name, TEXT, 500.0);
    text(out, (MARGIN, plot.top - 21.0), &y_name, TEXT, Anchor::Start, SOFT);
}

/// Draws the band in which most values of a line in a time chart lie.
fn band(out: &mut Vec<Shape>, plot: &Plot, line: &ChartLine, colour: Colour) {
    let (from, until) = plot.x;
    let changes = || line.band.chunk_by(|a, b| (a.1, a.2) == (b.1, b.2)).map(|same| same[0]);
    let ends = changes().skip(1).map(|b| b.0).chain([until]);
    for ((start, low, high), end) in changes().zip(ends) {
        if low.is_finite() && end > from && start < until {
            let (from, to) =
                ((plot.x(start), plot.y(high) - 1.0), (plot.x(end), plot.y(low) + 1.0));
            out.push(Shape::Rect { from, to, colour, alpha: 0.16 });
        }
    }
}

/// Draws `lines` on top of each other, the gray ones first.
pub(crate) fn lines(out: &mut Vec<Shape>, plot: &Plot, kind: ChartKind, lines: &[ChartLine]) {
    let count = lines.len();
    for index in (LINES_MAX.min(count)..count).chain(0..LINES_MAX.min(count)) {
        one_line(out, plot, kind, &lines[index], thickness(index, count), colour(index));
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
        _ => vec![cumulative(plot, line)],
    };
    for points in paths.into_iter().filter(|p| p.len() > 1) {
        out.push(Shape::Line { points: decimate(points), width, colour });
    }
}

/// Returns the paths of a step function, in which each value holds until the next point. A
/// non-finite value breaks the line.
fn step_paths(plot: &Plot, line: &ChartLine, from: f64, until: f64) -> Vec<Vec<(f64, f64)>> {
    let mut paths = vec![Vec::new()];
    let nexts = line.points.iter().skip(1).map(|p| p.0).chain([f64::INFINITY]);
    for (&(t, v), next) in line.points.iter().zip(nexts) {
        if !v.is_finite() {
            paths.push(Vec::new());
        } else if next >= from && t <= until {
            let path = paths.last_mut().expect("the list starts with one path");
            path.push((plot.x(t), plot.y(v)));
            path.push((plot.x(next.min(until)), plot.y(v)));
        }
    }
    paths
}

/// Returns the paths that draw a windowed series, in which each point holds the value for the time
/// window that ends at that point. The line has a gap where windows are missing.
fn window_paths(plot: &Plot, line: &ChartLine, from: f64, until: f64) -> Vec<Vec<(f64, f64)>> {
    let gaps = ascending(line.points.windows(2).map(|w| w[1].0 - w[0].0));
    let usual = gaps.get(gaps.len() / 2).copied().unwrap_or(f64::INFINITY);
    let mut paths = vec![Vec::new()];
    let mut before = f64::NEG_INFINITY;
    for &(end, v) in &line.points {
        let start = if end - before <= usual * 1.5 { before } else { end - usual };
        let joined = start == before;
        before = end;
        if !v.is_finite() {
            paths.push(Vec::new());
        } else if end >= from && start <= until {
            if !joined {
                paths.push(Vec::new());
            }
            let path = paths.last_mut().expect("the list starts with one path");
            path.push((plot.x(start.max(from)), plot.y(v)));
            path.push((plot.x(end.min(until)), plot.y(v)));
        }
    }
    paths
}

/// Returns the path of a cumulative distribution, in percent.
fn cumulative(plot: &Plot, line: &ChartLine) -> Vec<(f64, f64)> {
    let n = line.points.len() as f64;
    let mut path = vec![(plot.left, plot.y(0.0))];
    let mut height = plot.y(0.0);
    for &(v, at_most) in &line.points {
        let x = plot.x(v);
        path.push((x, height));
        height = plot.y(at_most / n * 100.0);
        path.push((x, height));
    }
    path.push((plot.right, height));
    path
}

/// Reduces a line to at most four points per pixel column: the first, lowest, highest and last. The
/// remaining points are joined in their original order by horizontal and vertical segments.
fn decimate(points: Vec<(f64, f64)>) -> Vec<(f64, f64)> {
    let column = |p: &(f64, f64)| (p.0 * COLUMNS).round() as i64;
    let mut kept: Vec<(f64, f64)> = Vec::new();
    for group in points.chunk_by(|a, b| column(a) == column(b)) {
        let extreme = |better: fn(f64, f64) -> bool| {
            (1..group.len()).fold(0, |a, b| if better(group[b].1, group[a].1) { b } else { a })
        };
        let (low, high) = (extreme(|a, b| a > b), extreme(|a, b| a < b));
        let mut order = [0, low.min(high), low.max(high), group.len() - 1].to_vec();
        order.dedup();
        let x = column(&group[0]) as f64 / COLUMNS;
        for i in order {
            let point = (x, group[i].1);
            if let Some(last) = kept.last().filter(|l| l.0 != point.0 && l.1 != point.1) {
                kept.push((point.0, last.1));
            }
            if kept.last() != Some(&point) {
                kept.push(point);
            }
        }
    }
    remove_collinear(kept)
}

/// Removes the interior points of straight segments.
fn remove_collinear(points: Vec<(f64, f64)>) -> Vec<(f64, f64)> {
    let mut out: Vec<(f64, f64)> = Vec::with_capacity(points.len());
    for p in points {
        if let [.., a, b] = out[..] {
            let level = a.1 == b.1 && b.1 == p.1 && (b.0 - a.0) * (p.0 - b.0) >= 0.0;
            let upright = a.0 == b.0 && b.0 == p.0 && (b.1 - a.1) * (p.1 - b.1) >= 0.0;
            if level || upright {
                out.pop();
            }
        }
        out.push(p);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_scenario::metrics::catalogue::YES_OR_NO;

    #[test]
    fn decimation_keeps_a_few_points_per_column_and_the_extremes() {
        let mut points: Vec<(f64, f64)> =
            (0..1_000_000).map(|i| (f64::from(i) / 1000.0, 300.0 + f64::from(i % 7))).collect();
        points[500_500].1 = 10.0;
        points[700_500].1 = 590.0;
        let thinned = decimate(points);
        assert!(thinned.len() < 12_000, "{}", thinned.len());
        assert!(thinned.iter().any(|p| p.1 == 10.0) && thinned.iter().any(|p| p.1 == 590.0));
        let along = |w: &[(f64, f64)]| w[0].0 == w[1].0 || w[0].1 == w[1].1;
        assert!(thinned.windows(2).all(along), "a segment leaves the axes");
    }

    #[test]
    fn shortened_names_keep_the_part_that_differs() {
        let names = ["pull interval 5min", "pull interval 30min"];
        assert_eq!(shorten_all(names.into_iter(), 60.0), ["5min", "30min"]);
        assert_eq!(shorten_all(names.into_iter(), 300.0), names);
    }

    #[test]
    fn a_recurring_fault_is_labelled_once() {
        let mut chart = Chart::over_time(&Default::default(), "queue", "", "requests", 3600.0);
        let fault = |i: u32, name: &str| winstorm_scenario::metrics::FaultSpan {
            name: name.into(),
            from: f64::from(i) * 100.0,
            until: f64::from(i) * 100.0 + 20.0,
            ..Default::default()
        };
        chart.faults = (1..30).map(|i| fault(i, "storm")).collect();
        chart.faults.push(fault(31, "outage"));
        let named = |chart: &Chart| -> Vec<String> {
            let texts = shapes(chart).into_iter().filter_map(|shape| match shape {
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
        let bars = shapes(&chart).into_iter().filter_map(|shape| match shape {
            Shape::Rect { from, to, colour, .. } if colour != PAPER => Some((from, to)),
            _ => None,
        });
        let [first, again, other] = Vec::from_iter(bars)[..] else { panic!("three bars") };
        assert_eq!((first.1.0, again.0.0), (other.0.0, other.1.0), "one takes over from the other");
        assert!(first.0.1 == again.0.1 && other.0.1 > first.1.1, "the second lane lies below");
    }

    #[test]
    fn a_missing_window_breaks_the_line_and_does_not_stretch_its_neighbour() {
        let (x, y_top) = ((0.0, 100.0), 100.0);
        let plot = Plot { left: 0.0, right: 100.0, top: 0.0, bottom: 100.0, x, log: false, y_top };
        let points = vec![(10.0, 50.0), (20.0, 60.0), (30.0, 70.0), (60.0, 80.0), (70.0, 90.0)];
        let line = ChartLine::new(String::new(), false, points);
        let paths = window_paths(&plot, &line, 0.0, 100.0);
        let paths: Vec<_> = paths.into_iter().filter(|p| !p.is_empty()).collect();
        assert_eq!(paths.len(), 2);
        assert_eq!(paths[0].first(), Some(&(0.0, 50.0)));
        assert_eq!(paths[1].first(), Some(&(50.0, 20.0)));
    }
}
