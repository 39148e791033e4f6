//! The bars that show how long the browse lists of each subnet took to gain or to drop a server.

use super::axis::Axis;
use super::canvas::{Anchor, Shape};
use super::chart::{Chart, Placement, WIDTH};
use super::draw::{FAULT, INK, MARGIN, Plot, SOFT, TEXT, colour, grid, rect, shorten, text};
use crate::format::{clock, duration, metric_title_in, title_of};
use crate::sections::wording::maximum;
use winstorm_scenario::metrics::{ListUpdate, RunResult};

// The layout, in pixels.
const PANELS_TOP: f64 = 84.0;
const HEADING_HEIGHT: f64 = 70.0;
const BELOW_PLOT: f64 = 64.0;
const ROW_HEIGHT: f64 = 30.0;
const BAR_HEIGHT: f64 = 18.0;
const NAMES_WIDTH: f64 = 200.0;
const VALUES_WIDTH: f64 = 250.0;

/// Returns a chart with a panel for each figure of the browse lists, or `None` if the run has none.
pub(crate) fn browse_lists(result: &RunResult) -> Option<Chart> {
    let mut shapes = Vec::new();
    let mut bottom = PANELS_TOP;
    for update in &result.charts.list_updates {
        bottom = draw_panel(&mut shapes, result, update, bottom);
    }
    if shapes.is_empty() {
        return None;
    }
    let titles = ["Delay of the browse lists on each subnet".into(), title_of(result).into()];
    Some(Chart::drawing("browse-lists", titles, Placement::Lead, shapes, (WIDTH, bottom as u32)))
}

/// Draws the panel of `update` from the height `top`, and returns the height at which it ends.
fn draw_panel(out: &mut Vec<Shape>, result: &RunResult, update: &ListUpdate, top: f64) -> f64 {
    let metric = result.metric(&update.metric).expect("an update names a recorded metric");
    let heading = format!("{}: {}", metric_title_in(result, &metric.name), maximum(metric));
    text(out, (MARGIN, top + 10.0), &heading, TEXT, Anchor::Start, INK);
    text(out, (MARGIN, top + 32.0), &describe(update), TEXT, Anchor::Start, SOFT);

    let longest = result.length_of(&update.period).as_secs_f64();
    let axis = Axis::from_zero("Delay", "s", &[longest]);
    let plot = Plot {
        top: top + HEADING_HEIGHT,
        bottom: top + HEADING_HEIGHT + ROW_HEIGHT * update.subnets.len() as f64,
        ..Plot::along(&axis, MARGIN + NAMES_WIDTH, f64::from(WIDTH) - MARGIN - VALUES_WIDTH)
    };
    text(out, (MARGIN, plot.top - 10.0), "Subnet", TEXT, Anchor::Start, SOFT);
    grid(out, &plot, &axis, &[], false);

    let unfinished = if update.is_start { "still missing" } else { "still listed" };
    for (row, (subnet, delay)) in update.subnets.iter().enumerate() {
        let length = delay.map_or(longest, |delay| delay.as_secs_f64());
        let (label, ink) = match delay {
            Some(_) => (duration(length), colour(0)),
            None => (format!("{unfinished} after {}", duration(length)), FAULT),
        };
        let y = plot.top + ROW_HEIGHT * (row as f64 + 0.5);
        let right = plot.x(length);
        text(
            out,
            (MARGIN, y),
            &shorten(subnet, TEXT, NAMES_WIDTH - TEXT),
            TEXT,
            Anchor::Start,
            INK,
        );
        rect(out, (plot.left, y - BAR_HEIGHT / 2.0), (right, y + BAR_HEIGHT / 2.0), ink, 1.0);
        text(out, (right + 8.0, y), &label, TEXT, Anchor::Start, INK);
    }
    plot.bottom + BELOW_PLOT
}

/// Says from which event the bars count, and what cut them short.
fn describe(update: &ListUpdate) -> String {
    let (from, until) = update.period;
    let (did, undid) =
        if update.is_start { ("started", "stopped") } else { ("stopped", "returned") };
    let mut words = format!("{} {did} at {}", update.server, clock(from.as_secs_f64()));
    if let (Some(until), Some((_, None))) = (until, update.subnets.last()) {
        words += &format!(", and {undid} at {}", clock(until.as_secs_f64()));
    }
    if update.subnets.len() == ListUpdate::SUBNETS_MAX {
        words += &format!("; the {} slowest subnets", ListUpdate::SUBNETS_MAX);
    }
    words
}
