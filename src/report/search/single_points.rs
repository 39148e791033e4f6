//! Describes the single points of failure as sentences, as table cells and as a chart.

use super::result::SearchReport;
use crate::charts::canvas::{Anchor, Shape, text_width};
use crate::charts::chart::{Chart, Placement, SIZE};
use crate::charts::draw::{
    AXIS, FAULT, GRID, INK, MARGIN, PALETTE, SOFT, TEXT, shorten, stroke, text,
};
use crate::charts::ticks;
use crate::format::{clock, duration, grouped, pluralize, unique_in_order};
use crate::sections::rows::seconds;
use winstorm_scenario::metrics::studies::single_points::{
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

/// Returns the kind and the name of the part.
pub(super) fn part(point: &SinglePoint) -> String {
    format!("{} {}", point.kind, point.name)
}

/// Returns the numbers of hosts that are cut off, interrupted and only slowed, if they are known.
pub(super) fn hosts(point: &SinglePoint) -> Option<[u64; 3]> {
    point.lookups.as_ref().map(|it| [it.hosts_cut_off, it.hosts_interrupted, it.hosts_slowed])
}

/// Returns the row of `point` in a table with the [`COLUMNS`].
pub(super) fn cells(point: &SinglePoint) -> Vec<String> {
    let unknown = [NOT_MEASURED, "-", "-"].map(String::from);
    [part(point)].into_iter().chain(hosts(point).map_or(unknown, |it| it.map(grouped))).collect()
}

/// Returns statements of who loses what and for how long. At most `most` of them are about names, and
/// at most `most` about other services. Each lists at most `listed` entries and names.
pub(super) fn effects(point: &SinglePoint, most: usize, listed: usize) -> Vec<String> {
    let losses = point.lookups.as_ref().map(|it| &it.losses);
    let names = losses.iter().flat_map(|it| &it.first).take(most).map(|it| name_loss(it, listed));
    let mut lines =
        Vec::from_iter(point.services.first.iter().take(most).map(service_loss).chain(names));
    let omitted = losses.map_or(0, |it| it.count) + point.services.count - lines.len() as u64;
    if let Some(last) = lines.last_mut().filter(|_| omitted > 0) {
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
    let (from, end) = (report.outline.single_points_from_ns, report.outline.duration_ns);
    let rest = duration(seconds(end.saturating_sub(from)));
    format!("each part fails alone at {}, for the last {rest}", clock(seconds(from)))
}

/// Returns a warning if the lookups by which the points were measured are guessed.
pub(super) fn guess(report: &SearchReport) -> Option<&'static str> {
    let mut lookups = report.results.single_points.iter().flat_map(|it| &it.lookups).peekable();
    if report.outline.assumes_lookups && lookups.peek().is_some() {
        return Some("the lookups are a guess, because the scenario performs none");
    }
    lookups
        .any(|it| it.is_estimated)
        .then_some("the lookups are a guess, because the workload is estimated")
}

/// Returns the limitations of the measurements, starting with [`guess`].
pub(super) fn caveats(report: &SearchReport) -> Vec<String> {
    let points = &report.results.single_points;
    let unmeasured = points.iter().any(|it| it.lookups.is_none()).then(|| {
        format!("\"{NOT_MEASURED}\" means that no lookup after the failure could be evaluated")
    });
    let own = unique_in_order(points.iter().flat_map(|it| it.caveats.iter().cloned()));
    guess(report).map(String::from).into_iter().chain(unmeasured).chain(own).collect()
}

/// Returns a bar chart of the worst points, or `None` if no point has been tried.
pub(super) fn chart(report: &SearchReport) -> Option<Chart> {
    let all = report.single_points();
    let points = all.get(..all.len().clamp(1, BARS_MAX))?;
    let legend =
        [("cut off from a name", FAULT), ("interrupted", PALETTE[4]), ("only slower", PALETTE[5])];
    let has_lookups = !is_about_services(report) && points.iter().any(|it| it.lookups.is_some());
    let (unit, axis) = if has_lookups { ("hosts", "hosts") } else { ("s", "longest interruption") };
    let values = |point: &SinglePoint| match has_lookups {
        true => hosts(point).unwrap_or_default().map(|count| count as f64),
        false => [0.0, point.services.first.first().map_or(0.0, |it| seconds(it.duration_ns)), 0.0],
    };
    let (mut out, mut x) = (Vec::new(), MARGIN);
    for (label, colour) in legend.into_iter().filter(|_| has_lookups) {
        out.push(Shape::Rect { from: (x, 79.0), to: (x + 14.0, 93.0), colour, alpha: 1.0 });
        text(&mut out, (x + 20.0, 86.0), label, TEXT, Anchor::Start, INK);
        x += text_width(label, TEXT) + 44.0;
    }
    let names = Vec::from_iter(points.iter().map(|it| shorten(&part(it), TEXT, 260.0)));
    let left = MARGIN + 16.0 + names.iter().map(|it| text_width(it, TEXT)).fold(0.0, f64::max);
    let (right, bottom) =
        (f64::from(SIZE.0) - MARGIN - NOTES - 24.0, TOP + ROW * points.len() as f64);
    let most = points.iter().map(|it| values(it).iter().sum()).fold(0.0, f64::max);
    let (end, marks) = ticks::value(most, unit, has_lookups);
    let x = |value: f64| left + value / end * (right - left);
    for (value, label) in &marks {
        stroke(&mut out, (x(*value), TOP), (x(*value), bottom), 1.0, GRID);
        text(&mut out, (x(*value), bottom + 16.0), label, TEXT, Anchor::Middle, SOFT);
    }
    stroke(&mut out, (left, bottom), (right, bottom), 1.0, AXIS);
    text(&mut out, (right, bottom + 38.0), axis, TEXT, Anchor::End, SOFT);
    for (index, (point, name)) in points.iter().zip(&names).enumerate() {
        let (y, mut sum) = (TOP + ROW * (index as f64 + 0.5), 0.0);
        text(&mut out, (left - 16.0, y), name, TEXT, Anchor::End, INK);
        for (value, (_, colour)) in values(point).into_iter().zip(legend).filter(|it| it.0 > 0.0) {
            let from = (x(sum), y - 13.0);
            sum += value;
            // A single host among thousands must remain visible.
            out.push(Shape::Rect {
                from,
                to: (x(sum).max(from.0 + 2.0), y + 13.0),
                colour,
                alpha: 1.0,
            });
        }
        if sum == 0.0 {
            let label = match point.lookups {
                _ if !has_lookups => "no interruption",
                Some(_) => "no effect on lookups",
                None => NOT_MEASURED,
            };
            text(&mut out, (left + 8.0, y), label, TEXT, Anchor::Start, SOFT);
        }
        let losses = point.lookups.iter().flat_map(|it| it.losses.first.first());
        let losses = losses.map(|it| {
            name_effect(it, &pluralize(it.hosts, "host"), &pluralize(it.names.count, "name"))
        });
        let notes =
            Vec::from_iter(point.services.first.iter().map(service_loss).chain(losses).take(2));
        for (line, note) in notes.iter().enumerate() {
            let y = y + 18.0 * line as f64 - 9.0 * (notes.len() - 1) as f64;
            text(
                &mut out,
                (right + 24.0, y),
                &shorten(note, 14.0, NOTES),
                14.0,
                Anchor::Start,
                SOFT,
            );
        }
    }
    let more =
        (all.len() > points.len()).then(|| format!("the worst {BARS_MAX} of {} parts", all.len()));
    let notes = Vec::from_iter(more.into_iter().chain(guess(report).map(String::from)));
    text(&mut out, (MARGIN, bottom + 60.0), &notes.join("; "), TEXT, Anchor::Start, INK);
    let titles =
        ["Single points of failure".into(), format!("{} · {}", report.title(), conditions(report))];
    let height = bottom as u32 + if notes.is_empty() { 60 } else { 82 };
    Some(Chart::drawing("single-points", titles, Placement::Lead, out, (SIZE.0, height)))
}

fn name_loss(loss: &NameLoss, listed: usize) -> String {
    let who = match &loss.entries.first[..] {
        // An entry without a range stands for one host.
        entries
            if loss.entries.count == loss.hosts && !entries.iter().any(|it| it.contains('{')) =>
        {
            list(&loss.entries, listed)
        }
        _ => format!("{} among {}", pluralize(loss.hosts, "host"), list(&loss.entries, listed)),
    };
    name_effect(loss, &who, &list(&loss.names, listed))
}

fn name_effect(loss: &NameLoss, who: &str, names: &str) -> String {
    let (time, s) = (duration(seconds(loss.duration_ns)), if loss.hosts == 1 { "s" } else { "" });
    match loss.effect {
        NameEffect::Lost => format!("{who} lose{s} {names} until the end (≥ {time})"),
        NameEffect::Interrupted => format!("{who} lose{s} {names} temporarily (≥ {time})"),
        NameEffect::Slower => format!("{who} wait{s} up to {time} for {names}"),
    }
}

fn service_loss(loss: &ServiceLoss) -> String {
    let (title, time) = (&loss.title, duration(seconds(loss.duration_ns)));
    match loss.is_lower_bound {
        true => format!("{title} until the end (≥ {time})"),
        false => format!("{title} for {time}"),
    }
}

fn list(items: &Listed<String>, most: usize) -> String {
    let shown = &items.first[..most.min(items.first.len())];
    match items.count.saturating_sub(shown.len() as u64) {
        0 => shown.join(", "),
        more => format!("{} and {} more", shown.join(", "), grouped(more)),
    }
}
