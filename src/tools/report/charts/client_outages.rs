//! The stacked bars that split the longest outage of each kind of client into its phases.

use super::axis::Axis;
use super::canvas::{Anchor, Colour, Shape, text_width};
use super::chart::{Chart, Placement, WIDTH};
use super::draw::{INK, MARGIN, PAPER, Plot, SOFT, TEXT, colour, grid, rect, shorten, text};
use crate::format::{duration, title_of};
use crate::sections::clients::{LongestOutage, longest_outages, phases_of};
use std::ops::Range;
use winstorm_scenario::metrics::{OutagePhase, RunResult};

/// The most kinds of client that the chart shows.
const BARS_MAX: usize = 20;
// The layout, in pixels.
const LEGEND_Y: f64 = 88.0;
const PLOT_TOP: f64 = 130.0;
const BELOW_PLOT: f64 = 60.0;
const ROW_HEIGHT: f64 = 52.0;
pub(super) const BAR_HEIGHT: f64 = 28.0;
const NAMES_WIDTH: f64 = 310.0;
const TOTALS_WIDTH: f64 = 170.0;
const SMALL_TEXT: f64 = 12.0;

/// Returns the chart, or `None` if no client had an outage.
pub(crate) fn client_outages(result: &RunResult) -> Option<Chart> {
    let mut bars = longest_outages(result);
    let total = bars.len();
    bars.truncate(BARS_MAX);
    let longest = bars.iter().filter_map(|bar| bar.outage).map(|outage| outage.length()).max()?;
    let axis = Axis::from_zero("Length of the outage", "s", &[longest.as_secs_f64()]);
    let plot = Plot {
        top: PLOT_TOP,
        bottom: PLOT_TOP + ROW_HEIGHT * bars.len() as f64,
        ..Plot::along(&axis, MARGIN + NAMES_WIDTH, f64::from(WIDTH) - MARGIN - TOTALS_WIDTH)
    };

    let mut shapes = Vec::new();
    legend(&mut shapes, &phases_of(&bars));
    text(&mut shapes, (MARGIN, PLOT_TOP - 10.0), "Kind of client", TEXT, Anchor::Start, SOFT);
    grid(&mut shapes, &plot, &axis, &[], false);
    for (index, bar) in bars.iter().enumerate() {
        draw_bar(&mut shapes, &plot, bar, plot.top + ROW_HEIGHT * (index as f64 + 0.5));
    }
    let mut title = String::from("Longest outage of each kind of client");
    if total > bars.len() {
        title += &format!(" (the worst {BARS_MAX} of {total})");
    }
    let size = (WIDTH, (plot.bottom + BELOW_PLOT) as u32);
    let titles = [title, title_of(result).into()];
    Some(Chart::drawing("client-outages", titles, Placement::Lead, shapes, size))
}

fn legend(out: &mut Vec<Shape>, phases: &[OutagePhase]) {
    const SAMPLE: f64 = 14.0;
    let mut x = MARGIN;
    for &phase in phases {
        let top = LEGEND_Y - SAMPLE / 2.0;
        rect(out, (x, top), (x + SAMPLE, top + SAMPLE), colour(phase as usize), 1.0);
        text(out, (x + SAMPLE * 1.5, LEGEND_Y), phase.title(), TEXT, Anchor::Start, INK);
        x += SAMPLE * 3.5 + text_width(phase.title(), TEXT);
    }
}

/// Draws the name, the phases and the total of one kind of client, centered on the height `y`.
fn draw_bar(out: &mut Vec<Shape>, plot: &Plot, bar: &LongestOutage<'_>, y: f64) {
    let room = NAMES_WIDTH - TEXT;
    let name = shorten(&bar.kind.workload, TEXT, room);
    text(out, (MARGIN, y - 9.0), &name, TEXT, Anchor::Start, INK);
    let program = shorten(&bar.kind.program, SMALL_TEXT, room);
    text(out, (MARGIN, y + 10.0), &program, SMALL_TEXT, Anchor::Start, SOFT);

    let mut elapsed = 0.0;
    let phases = bar.outage.map(|outage| outage.phases).unwrap_or_default();
    for (index, length) in phases.into_iter().enumerate().filter(|(_, length)| !length.is_zero()) {
        let left = plot.x(elapsed);
        elapsed += length.as_secs_f64();
        let right = plot.x(elapsed);
        segment(out, left..right, y, colour(index), &[duration(length.as_secs_f64())]);
    }
    text(out, (plot.x(elapsed) + 8.0, y), &bar.length(), TEXT, Anchor::Start, INK);
}

/// Draws the part of a bar between the positions `x`, centered on the height `y`, with the first of `labels`
/// that fits.
pub(super) fn segment(
    out: &mut Vec<Shape>,
    x: Range<f64>,
    y: f64,
    fill: Colour,
    labels: &[String],
) {
    rect(out, (x.start, y - BAR_HEIGHT / 2.0), (x.end, y + BAR_HEIGHT / 2.0), fill, 1.0);
    let fits =
        |label: &&String| text_width(label, SMALL_TEXT) + SMALL_TEXT / 2.0 <= x.end - x.start;
    if let Some(label) = labels.iter().find(fits) {
        text(out, (x.start.midpoint(x.end), y), label, SMALL_TEXT, Anchor::Middle, PAPER);
    }
}
