//! The stacked bar of the waits that make up a duration, with a legend of their reasons.

use super::axis::Axis;
use super::canvas::{Anchor, Colour, Shape};
use super::chart::{Chart, Placement, WIDTH};
use super::client_outages::{BAR_HEIGHT, segment};
use super::draw::{AXIS, INK, MARGIN, PALETTE, PAPER, Plot, TEXT, grid, rect, shorten, text};
use crate::format::{duration, pluralize, title_of};
use crate::sections::waits::{describe, total};
use std::cmp::Reverse;
use winstorm_base::{SimDuration, SortedMap, sort_by_key};
use winstorm_scenario::metrics::{CriticalPath, RunResult};

/// The most lines of the legend. The last then stands for the reasons that take the least time.
const LINES_MAX: usize = 12;
/// The colors of the reasons. The palette's dark gray is left for the line of the other reasons.
const COLOURS: &[Colour] = PALETTE.split_last().unwrap().1;
const OTHER_REASONS: Colour = *PALETTE.last().unwrap();
const UNKNOWN: Colour = AXIS;
// The layout, in pixels.
const PLOT_TOP: f64 = 80.0;
const PLOT_HEIGHT: f64 = 52.0;
const BELOW_PLOT: f64 = 78.0;
const LINE_HEIGHT: f64 = BAR_HEIGHT + 4.0;
const LENGTHS_WIDTH: f64 = 110.0;
const GAP: f64 = 1.0;

/// A line of the legend.
struct Line {
    description: String,
    /// The indices of the waits that the line stands for, in ascending order.
    waits: Vec<usize>,
    length: SimDuration,
    /// The color, unless it follows from the length of the line.
    fill: Option<Colour>,
}

/// Returns the chart of [`RunResult::critical_path`], or `None` if there are no waits.
pub(crate) fn waits(result: &RunResult) -> Option<Chart> {
    let path = result.critical_path().filter(|path| !path.waits().is_empty())?;
    let axis = Axis::from_zero("Time spent waiting", "s", &[path.length().as_secs_f64()]);
    let plot = Plot {
        top: PLOT_TOP,
        bottom: PLOT_TOP + PLOT_HEIGHT,
        ..Plot::along(&axis, MARGIN + TEXT, f64::from(WIDTH) - MARGIN - TEXT)
    };
    let mut shapes = Vec::new();
    grid(&mut shapes, &plot, &axis, &[], false);

    let mut styles = SortedMap::new();
    let mut y = plot.bottom + BELOW_PLOT;
    let lines = legend(path);
    for (number, line) in (1..).zip(&lines) {
        // There are more lines than colors, so those that share one are far apart in length.
        let rank =
            lines.iter().filter(|other| (other.length, &line.waits) > (line.length, &other.waits));
        let fill = line.fill.unwrap_or(COLOURS[rank.count() % COLOURS.len()]);
        styles.extend(line.waits.iter().map(|&wait| (wait, (number, fill))));
        draw_line(&mut shapes, &plot, y, line, number, fill);
        y += LINE_HEIGHT;
    }
    let middle = plot.top.midpoint(plot.bottom);
    let mut elapsed = SimDuration::ZERO;
    for (wait, &(number, fill)) in path.waits().iter().zip(styles.values()) {
        let left = plot.x(elapsed.as_secs_f64());
        elapsed += wait.length;
        let right = plot.x(elapsed.as_secs_f64());
        let length = duration(wait.length.as_secs_f64());
        let labels = [format!("{number} · {length}"), number.to_string()];
        segment(&mut shapes, left..right, middle, fill, &labels);
        // Colors repeat, so neighbors are set apart where there is room.
        if right - left > 4.0 * GAP {
            let half = BAR_HEIGHT / 2.0;
            rect(&mut shapes, (right - GAP, middle - half), (right, middle + half), PAPER, 1.0);
        }
    }
    let titles = [format!("Why {}", total(path)), title_of(result).into()];
    Some(Chart::drawing("waits", titles, Placement::Waits, shapes, (WIDTH, y as u32)))
}

/// Returns a line for each reason, in the order in which the reasons first appear.
fn legend(path: &CriticalPath) -> Vec<Line> {
    let mut by_reason = SortedMap::new();
    for (index, wait) in path.waits().iter().enumerate() {
        let line = by_reason.entry(describe(wait)).or_insert_with(|| Line {
            description: describe(wait).into(),
            waits: Vec::new(),
            length: SimDuration::ZERO,
            fill: wait.reason.is_none().then_some(UNKNOWN),
        });
        line.waits.push(index);
        line.length += wait.length;
    }
    let mut lines = Vec::from_iter(by_reason.into_values());
    let mut rest = Vec::new();
    if lines.len() > LINES_MAX {
        // Time without a reason must not pass for one of the other reasons.
        sort_by_key(&mut lines, |line| (line.fill != Some(UNKNOWN), Reverse(line.length)));
        rest = lines.split_off(LINES_MAX - 1);
    }
    sort_by_key(&mut lines, |line| line.waits[0]);
    if !rest.is_empty() {
        lines.push(Line {
            description: pluralize(rest.len() as u64, "other reason"),
            length: SimDuration(rest.iter().map(|line| line.length.nanos()).sum()),
            waits: rest.into_iter().flat_map(|line| line.waits).collect(),
            fill: Some(OTHER_REASONS),
        });
    }
    lines
}

/// Draws the number, the length and the description of a line of the legend at the height `y`.
fn draw_line(out: &mut Vec<Shape>, plot: &Plot, y: f64, line: &Line, number: usize, fill: Colour) {
    segment(out, plot.left..plot.left + BAR_HEIGHT, y, fill, &[number.to_string()]);
    let lengths_end = plot.left + BAR_HEIGHT + LENGTHS_WIDTH;
    text(out, (lengths_end, y), &duration(line.length.as_secs_f64()), TEXT, Anchor::End, INK);
    let left = lengths_end + TEXT;
    let description = shorten(&line.description.replace('`', ""), TEXT, plot.right - left);
    text(out, (left, y), &description, TEXT, Anchor::Start, INK);
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::SimTime;
    use winstorm_scenario::metrics::{Wait, WaitReason};

    /// Returns a run whose path has waits of these seconds and reasons. An empty reason is unknown.
    fn run_with(parts: &[(u64, &str)]) -> RunResult {
        let mut known = Vec::new();
        let mut from = SimTime::ZERO;
        for &(seconds, description) in parts {
            let length = SimDuration::from_secs(seconds);
            let reason = WaitReason { code: "", description: description.into(), settings: vec![] };
            known.push(Wait { from, length, reason: (!description.is_empty()).then_some(reason) });
            from += length;
        }
        let mut path = CriticalPath::new("the downtime of group app".into(), false);
        path.add_period(SimTime::ZERO..from, known);
        RunResult { headline_path: Some(path), ..RunResult::default() }
    }

    /// Returns the width and the color of each segment of the bar.
    fn segments(chart: &Chart) -> Vec<(f64, Colour)> {
        let mut all = Vec::new();
        for shape in &chart.shapes {
            if let &Shape::Rect { from, to, colour, .. } = shape
                && colour != PAPER
                && to.1 <= PLOT_TOP + PLOT_HEIGHT
            {
                all.push((to.0 - from.0, colour));
            }
        }
        all
    }

    #[test]
    fn the_bar_has_the_waits_in_order_and_to_scale_with_unknown_time_in_gray() {
        let run = run_with(&[(20, "heartbeats"), (5, ""), (10, "arbitration"), (5, "heartbeats")]);
        let chart = waits(&run).unwrap();
        assert_eq!(chart.title, "Why the downtime of group app is 40 s");

        let segments = segments(&chart);
        let pixels_per_second = segments[0].0 / 20.0;
        let seconds =
            segments.iter().map(|&(width, fill)| ((width / pixels_per_second).round(), fill));
        let expected = [(20.0, COLOURS[0]), (5.0, UNKNOWN), (10.0, COLOURS[1]), (5.0, COLOURS[0])];
        assert_eq!(Vec::from_iter(seconds), expected);

        let lines = legend(run.critical_path().unwrap());
        let lines =
            Vec::from_iter(lines.iter().map(|line| (line.length.secs(), &*line.description)));
        assert_eq!(lines, [(25, "heartbeats"), (5, "no reason is known"), (10, "arbitration")]);
    }

    #[test]
    fn a_long_legend_sums_up_the_shortest_reasons_but_not_the_unknown_time() {
        let names = Vec::from_iter((2..40).map(|seconds| (seconds, format!("reason {seconds}"))));
        let mut parts = Vec::from_iter(names.iter().map(|(seconds, name)| (*seconds, &**name)));
        parts.push((1, ""));
        let run = run_with(&parts);
        assert_eq!(segments(&waits(&run).unwrap()).len(), parts.len());

        let path = run.critical_path().unwrap();
        let lines = legend(path);
        let last = Vec::from_iter(lines[LINES_MAX - 2..].iter().map(|line| &*line.description));
        assert_eq!(last, ["no reason is known", "28 other reasons"]);
        assert_eq!(
            lines.iter().map(|line| line.length.nanos()).sum::<u64>(),
            path.length().nanos()
        );
    }

    #[test]
    fn a_figure_of_zero_has_no_bar() {
        assert!(waits(&run_with(&[])).is_none());
    }

    #[test]
    fn the_page_has_the_table_of_waits_under_the_bar() {
        let run = run_with(&[(20, "heartbeats")]);
        let page = crate::page(&run, None, &crate::charts(&run));
        let bar = page.find("Why the downtime").expect("the bar");
        let (_, below) = page[bar..].split_once("</svg>").expect("the end of the bar");
        let table = &below[..below.find("</table>").expect("a table")];
        assert!(table.contains("heartbeats") && table.contains("20 s"), "{table}");
    }
}
