//! Describes the single points of failure as sentences, as table cells and as a chart.

use super::result::SearchReport;
use crate::charts::canvas::{Anchor, Colour, Shape, text_width};
use crate::charts::chart::{Chart, Placement, WIDTH};
use crate::charts::draw::{
    AXIS, FAULT, GRID, INK, MARGIN, PALETTE, SOFT, TEXT, rect, shorten, stroke, text,
};
use crate::charts::ticks;
use crate::format::{clock, duration, grouped, pluralize, unique_in_order};
use crate::sections::rows::seconds;
use winstorm_explore::studies::results::single_points::{
    Listed, NameEffect, NameLoss, ServiceLoss, SinglePoint,
};

/// The headings of [`cells`].
pub(super) const COLUMNS: [&str; 4] = ["part", "hosts cut off", "interrupted", "only slower"];
/// The text for a point without evaluated lookups.
pub(super) const NOT_MEASURED: &str = "not measured";
/// The maximum number of bars in the chart.
const BARS_MAX: usize = 20;
/// The height of a row of the chart, in pixels.
const ROW: f64 = 44.0;
/// The height above the first row, in pixels.
const TOP: f64 = 108.0;
/// The width of the notes to the right of the bars, in pixels.
const NOTES: f64 = 500.0;
/// The maximum number of notes beside one bar.
const NOTES_MAX: usize = 2;
/// The label and color of each segment of a bar, in the order of [`hosts`].
const LEGEND: [(&str, Colour); 3] =
    [("cut off from a name", FAULT), ("interrupted", PALETTE[4]), ("only slower", PALETTE[5])];

/// Returns the kind and the name of the part.
pub(super) fn part(point: &SinglePoint) -> String {
    format!("{} {}", point.kind, point.name)
}

/// Returns the numbers of hosts that are cut off, interrupted and only slowed, if they are known.
pub(super) fn hosts(point: &SinglePoint) -> Option<[u64; 3]> {
    let lookups = point.lookups.as_ref()?;
    Some([lookups.hosts_cut_off, lookups.hosts_interrupted, lookups.hosts_slowed])
}

/// Returns the row of `point` in a table with the [`COLUMNS`].
pub(super) fn cells(point: &SinglePoint) -> Vec<String> {
    let mut cells = vec![part(point)];
    match hosts(point) {
        Some(counts) => cells.extend(counts.map(grouped)),
        None => cells.extend([NOT_MEASURED, "-", "-"].map(String::from)),
    }
    cells
}

/// Returns statements of who loses what and for how long. At most `most` of them are about names, and
/// at most `most` about other services. Each lists at most `listed` entries and names.
pub(super) fn effects(point: &SinglePoint, most: usize, listed: usize) -> Vec<String> {
    let mut lines = Vec::from_iter(point.services.first.iter().take(most).map(service_loss));
    let mut total = point.services.count;
    if let Some(lookups) = &point.lookups {
        lines.extend(lookups.losses.first.iter().take(most).map(|loss| name_loss(loss, listed)));
        total += lookups.losses.count;
    }

    let omitted = total - lines.len() as u64;
    if omitted > 0
        && let Some(last) = lines.last_mut()
    {
        *last += &format!(" (and {})", pluralize(omitted, "more effect"));
    }
    lines
}

/// Returns `true` if the points should be compared by the interruptions of services, such as cluster
/// groups, because the scenario has no lookups of its own.
pub(super) fn is_about_services(report: &SearchReport) -> bool {
    report.outline.assumes_lookups
        && report.results.single_points.iter().any(|point| point.services.count > 0)
}

/// Returns when and for how long the parts were taken out.
pub(super) fn conditions(report: &SearchReport) -> String {
    let from = report.outline.single_points_from_ns;
    let rest = duration(seconds(report.outline.duration_ns.saturating_sub(from)));
    format!("each part fails alone at {}, for the last {rest}", clock(seconds(from)))
}

/// Returns a warning if the lookups by which the points were measured are guessed.
pub(super) fn guess(report: &SearchReport) -> Option<&'static str> {
    let mut lookups =
        report.results.single_points.iter().flat_map(|point| &point.lookups).peekable();
    if report.outline.assumes_lookups && lookups.peek().is_some() {
        return Some("the lookups are a guess, because the scenario performs none");
    }
    lookups
        .any(|lookups| lookups.is_estimated)
        .then_some("the lookups are a guess, because the workload is estimated")
}

/// Returns the limitations of the measurements, starting with [`guess`].
pub(super) fn caveats(report: &SearchReport) -> Vec<String> {
    let points = &report.results.single_points;
    let mut caveats = Vec::from_iter(guess(report).map(String::from));
    if points.iter().any(|point| point.lookups.is_none()) {
        caveats.push(format!(
            "\"{NOT_MEASURED}\" means that no lookup after the failure could be evaluated"
        ));
    }
    caveats.extend(unique_in_order(points.iter().flat_map(|point| point.caveats.iter().cloned())));
    caveats
}

/// Returns a bar chart of the worst points, or `None` if no point has been tried.
pub(super) fn chart(report: &SearchReport) -> Option<Chart> {
    let all = report.single_points();
    let points = all.get(..all.len().clamp(1, BARS_MAX))?;
    let has_lookups =
        !is_about_services(report) && points.iter().any(|point| point.lookups.is_some());
    let (unit, axis) = if has_lookups { ("hosts", "hosts") } else { ("s", "longest interruption") };

    let names = Vec::from_iter(points.iter().map(|point| shorten(&part(point), TEXT, 260.0)));
    let left = MARGIN + 16.0 + names.iter().map(|name| text_width(name, TEXT)).fold(0.0, f64::max);
    let right = f64::from(WIDTH) - MARGIN - NOTES - 24.0;
    let bottom = TOP + ROW * points.len() as f64;
    let lengths = points.iter().map(|point| segments(point, has_lookups).iter().sum());
    let (end, marks) = ticks::value(lengths.fold(0.0, f64::max), unit, has_lookups);
    let x_of = |value: f64| left + value / end * (right - left);

    let mut out = Vec::new();
    if has_lookups {
        draw_legend(&mut out);
    }
    for (value, label) in &marks {
        let x = x_of(*value);
        stroke(&mut out, (x, TOP), (x, bottom), 1.0, GRID);
        text(&mut out, (x, bottom + 16.0), label, TEXT, Anchor::Middle, SOFT);
    }
    stroke(&mut out, (left, bottom), (right, bottom), 1.0, AXIS);
    text(&mut out, (right, bottom + 38.0), axis, TEXT, Anchor::End, SOFT);

    for (index, (point, name)) in points.iter().zip(&names).enumerate() {
        let y = TOP + ROW * (index as f64 + 0.5);
        text(&mut out, (left - 16.0, y), name, TEXT, Anchor::End, INK);
        let length = draw_bar(&mut out, segments(point, has_lookups), x_of, y);
        if length == 0.0 {
            let label = if !has_lookups {
                "no interruption"
            } else if point.lookups.is_some() {
                "no effect on lookups"
            } else {
                NOT_MEASURED
            };
            text(&mut out, (left + 8.0, y), label, TEXT, Anchor::Start, SOFT);
        }
        draw_notes(&mut out, point, right + 24.0, y);
    }

    let mut footnotes = Vec::new();
    if all.len() > points.len() {
        footnotes.push(format!("the worst {BARS_MAX} of {} parts", all.len()));
    }
    footnotes.extend(guess(report).map(String::from));
    text(&mut out, (MARGIN, bottom + 60.0), &footnotes.join("; "), TEXT, Anchor::Start, INK);

    let titles =
        ["Single points of failure".into(), format!("{} · {}", report.title(), conditions(report))];
    let height = bottom as u32 + if footnotes.is_empty() { 60 } else { 82 };
    Some(Chart::drawing("single-points", titles, Placement::Lead, out, (WIDTH, height)))
}

/// Returns the segments of a bar in the order of [`LEGEND`]: numbers of hosts if the chart shows
/// lookups, and otherwise the longest interruption of a service in seconds.
fn segments(point: &SinglePoint, has_lookups: bool) -> [f64; 3] {
    if has_lookups {
        return hosts(point).unwrap_or_default().map(|count| count as f64);
    }
    let interruption = point.services.first.first().map_or(0.0, |loss| seconds(loss.duration_ns));
    [0.0, interruption, 0.0]
}

fn draw_legend(out: &mut Vec<Shape>) {
    let mut x = MARGIN;
    for (label, colour) in LEGEND {
        rect(out, (x, 79.0), (x + 14.0, 93.0), colour, 1.0);
        text(out, (x + 20.0, 86.0), label, TEXT, Anchor::Start, INK);
        x += text_width(label, TEXT) + 44.0;
    }
}

/// Draws a stacked bar, and returns the sum of its segments. `x_of` converts a value to pixels.
fn draw_bar(out: &mut Vec<Shape>, segments: [f64; 3], x_of: impl Fn(f64) -> f64, y: f64) -> f64 {
    let mut sum = 0.0;
    for (value, (_, colour)) in segments.into_iter().zip(LEGEND) {
        if value > 0.0 {
            let left = x_of(sum);
            sum += value;
            // A single host among thousands must remain visible.
            let right = x_of(sum).max(left + 2.0);
            rect(out, (left, y - 13.0), (right, y + 13.0), colour, 1.0);
        }
    }
    sum
}

/// Draws the first effects of `point` as lines of text, centered vertically on `middle`.
fn draw_notes(out: &mut Vec<Shape>, point: &SinglePoint, left: f64, middle: f64) {
    let mut notes = Vec::from_iter(point.services.first.iter().take(NOTES_MAX).map(service_loss));
    if notes.len() < NOTES_MAX
        && let Some(lookups) = &point.lookups
        && let Some(loss) = lookups.losses.first.first()
    {
        let who = pluralize(loss.hosts, "host");
        notes.push(name_effect(loss, &who, &pluralize(loss.names.count, "name")));
    }
    for (line, note) in notes.iter().enumerate() {
        let y = middle + 18.0 * line as f64 - 9.0 * (notes.len() - 1) as f64;
        text(out, (left, y), &shorten(note, 14.0, NOTES), 14.0, Anchor::Start, SOFT);
    }
}

fn name_loss(loss: &NameLoss, listed: usize) -> String {
    let entries = list(&loss.entries, listed);
    // An entry without a range stands for one host.
    let has_range = loss.entries.first.iter().any(|entry| entry.contains('{'));
    let who = if loss.entries.count == loss.hosts && !has_range {
        entries
    } else {
        format!("{} among {entries}", pluralize(loss.hosts, "host"))
    };
    name_effect(loss, &who, &list(&loss.names, listed))
}

fn name_effect(loss: &NameLoss, who: &str, names: &str) -> String {
    let time = duration(seconds(loss.duration_ns));
    let s = if loss.hosts == 1 { "s" } else { "" };
    match loss.effect {
        NameEffect::Lost => format!("{who} lose{s} {names} until the end (≥ {time})"),
        NameEffect::Interrupted => format!("{who} lose{s} {names} temporarily (≥ {time})"),
        NameEffect::Slower => format!("{who} wait{s} up to {time} for {names}"),
    }
}

fn service_loss(loss: &ServiceLoss) -> String {
    let time = duration(seconds(loss.duration_ns));
    if loss.is_lower_bound {
        format!("{} until the end (≥ {time})", loss.title)
    } else {
        format!("{} for {time}", loss.title)
    }
}

fn list(items: &Listed<String>, most: usize) -> String {
    let shown = &items.first[..most.min(items.first.len())];
    match items.count.saturating_sub(shown.len() as u64) {
        0 => shown.join(", "),
        more => format!("{} and {} more", shown.join(", "), grouped(more)),
    }
}
