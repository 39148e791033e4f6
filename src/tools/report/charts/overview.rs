//! Draws an overview chart for each incident of a run: a fault, storm or step, and the recovery from it.
//!
//! The chart stacks panels over one time axis: the states of servers and resources, the server that
//! answered the clients, the outcome of lookups, and the changes that each server lacks. Panels
//! without data are left out, and other time charts that change during the fault take their place.
//!
//! The run's account has chosen the fault and the period, as a [`Focus`]. [`Overview`] selects the lanes
//! and panels, [`Layout`] gives each its area, and [`Overview::chart`] draws them. A later shape covers an
//! earlier one: the shade of the fault lies under the data, and the lines of the steps lie on top.
//!
//! Times are simulated seconds, and positions are pixels from the top left corner.

use super::axis::Axis;
use super::canvas::{Anchor, Colour, Shape, text_width};
use super::chart::{Chart, ChartKind, ChartLine, Placement, WIDTH, run_subtitle};
use super::draw::{
    self, AXIS, FAULT, GRID, INK, MARGIN, PALETTE, Plot, SOFT, TEXT, rect, shorten, stroke, text,
};
use super::ticks;
use crate::format::{clock, duration, pluralize};
use crate::limits::select;
use crate::sections::clients::longest_outages;
use crate::sections::headline;
use crate::sections::timeline::{entries, interruptions};
use plotters::style::RGBColor;
use std::cmp::Reverse;
use winstorm_base::{SimTime, unique_in_order};
use winstorm_results::labels::capitalize;
use winstorm_scenario::metrics::catalogue::{
    DIFFERING_RECORDS, FIRST_CHARTS, HOSTS_FOUND, STORM_CHARTS,
};
use winstorm_scenario::metrics::{
    FaultSpan, Focus, LaneText, LaneTone, Recovery, RunResult, Subject, Tally, TimeLane,
    TrackedValue,
};

/// The maximum number of lanes that show the state of a host or resource.
const LANES_MAX: usize = 8;
/// The maximum number of lanes that show the outage of a kind of client.
const CLIENT_LANES_MAX: usize = 3;
/// The maximum number of lanes that show a copy of the tracked value.
const COPIES_MAX: usize = 2 * LANES_MAX;
const STEPS_MAX: usize = 12;
const PANELS_MAX: usize = 3;
/// The maximum number of servers with their own color. The remaining servers share one.
const SERVERS_MAX: usize = 6;
const LANE_HEIGHT: f64 = 26.0;
/// The maximum number of entries in a row of the legend of bars that are too short for a label.
const SHORT_BARS_MAX: usize = 3;
/// The height of a panel's title row.
const HEADING: f64 = 38.0;
const PANEL_HEIGHT: f64 = 104.0;
/// The possible widths of a bar, in seconds.
const BAR_SECONDS: [f64; 12] = [1., 2., 5., 10., 15., 30., 60., 120., 300., 600., 1800., 3600.];
/// The number of lookups that a bar should stand for.
const LOOKUPS_PER_BAR: f64 = 8.0;
/// The range of the number of bars, before their width is rounded up to one of [`BAR_SECONDS`].
const BARS_MIN: f64 = 30.0;
const BARS_MAX: f64 = 90.0;
/// The maximum number of rows with the bars of faults.
const FAULT_ROWS_MAX: usize = 6;
/// The height of such a row, with its label.
const FAULT_ROW_HEIGHT: f64 = 28.0;
/// The top edge of the first lane, below the titles and one row of faults.
const LANES_TOP: f64 = 108.0;
/// The distance from the time axis to the row with its name.
const AXIS_NOTE_OFFSET: f64 = 42.0;
/// The font size of labels that have little room.
const SMALL_TEXT: f64 = 12.0;
const DIVERGED: Colour = RGBColor(0x8E, 0x5B, 0xB5);
/// The colors of the kinds of trouble in a chart after the first, which has the color of its tone.
/// Kinds without a color of their own share the last.
const TROUBLES: [Colour; 11] = [
    RGBColor(0xF5, 0xB9, 0x5F),
    RGBColor(0xE0, 0x7B, 0xB8),
    RGBColor(0xEC, 0xE0, 0x5C),
    RGBColor(0xB8, 0x8A, 0x5E),
    RGBColor(0xF8, 0xCF, 0xCB),
    RGBColor(0xA9, 0xA5, 0x6B),
    RGBColor(0xD5, 0xB8, 0xEC),
    RGBColor(0xE8, 0x7D, 0x2A),
    RGBColor(0xE6, 0xD5, 0xAC),
    RGBColor(0xB5, 0x85, 0x94),
    RGBColor(0xBF, 0xBF, 0xBF),
];
/// The width to which the bar of a lost value is widened, so that it can be seen.
const LOST_BAR_MIN: f64 = 4.0;

/// A stacked series of a panel.
struct Layer {
    name: String,
    colour: Colour,
    /// The value in each bar.
    values: Vec<f64>,
}

/// A period in which a lane has one state. Times are in seconds.
struct Span<'a> {
    from: f64,
    until: f64,
    tone: LaneTone,
    description: &'a LaneText,
}

/// The requests for one service that one server answered.
struct ServerAnswers<'a> {
    service: &'static str,
    host: &'a str,
    /// The number of requests in each bar.
    bars: Vec<f64>,
}

impl ServerAnswers<'_> {
    fn total(&self) -> u64 {
        self.bars.iter().sum::<f64>() as u64
    }
}

/// A plot below the lanes.
enum Panel<'a> {
    /// Stacked bars. There is at least one layer, and all layers have the same number of values.
    Bars {
        title: String,
        unit: &'static str,
        layers: Vec<Layer>,
    },
    DifferingRecords(&'a Chart),
    /// What each copy lacked after the fault.
    Backlogs(&'a Recovery),
    Lines(&'a Chart),
}

/// The data and the time range of the overview chart.
struct Overview<'a> {
    result: &'a RunResult,
    /// The fault of the incident, or a storm or step that stands in for it.
    fault: &'a FaultSpan,
    focus: &'a Focus,
    /// The longest outage of each kind of client, if it begins in the period.
    client_lanes: Vec<TimeLane>,

    from: f64,
    until: f64,
    /// The width of a bar, in seconds.
    bar: f64,
}

/// The areas of the chart, from top to bottom: the lanes of states, the lanes with the copies of
/// the tracked value, and the panels. Lanes of both kinds are numbered together.
struct Layout {
    /// The top edge of the first lane.
    top: f64,
    /// The left edge of all areas, which leaves room for the names of the lanes.
    left: f64,
    /// The times at the left and right edge.
    period: (f64, f64),
    lane_height: f64,
    state_lanes: usize,
    copy_lanes: usize,
    panels: usize,
}

impl Layout {
    fn lane_top(&self, row: usize) -> f64 {
        // The copies of the tracked value have a heading.
        let heading = if self.copy_lanes > 0 && row >= self.state_lanes { HEADING } else { 0.0 };
        self.top + row as f64 * self.lane_height + heading
    }

    /// Returns the bottom edge of all lanes and the first `panels` panels.
    fn bottom_after(&self, panels: usize) -> f64 {
        self.lane_top(self.state_lanes + self.copy_lanes) + panels as f64 * (HEADING + PANEL_HEIGHT)
    }

    fn whole(&self) -> Plot {
        self.area(self.top, self.bottom_after(self.panels))
    }

    fn lane(&self, row: usize) -> Plot {
        let top = self.lane_top(row);
        self.area(top + 2.0, top + self.lane_height - 2.0)
    }

    fn copies(&self) -> Plot {
        self.area(self.lane_top(self.state_lanes), self.bottom_after(0))
    }

    /// Returns the area of a panel. [`heading_and_scale`] sets its vertical scale.
    fn panel(&self, index: usize) -> Plot {
        let top = self.bottom_after(index) + HEADING;
        self.area(top, top + PANEL_HEIGHT)
    }

    fn area(&self, top: f64, bottom: f64) -> Plot {
        let right = f64::from(WIDTH) - MARGIN - 8.0;
        Plot { left: self.left, right, top, bottom, x: self.period, log: false, y_top: 1.0 }
    }
}

/// Returns a chart for each incident. `others` has the charts of the run's series.
pub(crate) fn overviews(result: &RunResult, others: &[Chart]) -> Vec<Chart> {
    let overviews =
        Vec::from_iter(result.account.overviews.iter().map(|focus| Overview::new(result, focus)));
    // A kind of trouble has the same color in all charts, if there are enough colors.
    let troubles = unique_in_order(overviews.iter().flat_map(Overview::troubles));
    let shared = (troubles.len() <= TROUBLES.len() + 1).then_some(&troubles);
    let mut charts = Vec::new();
    for overview in &overviews {
        charts.extend(overview.chart(others, shared.unwrap_or(&overview.troubles())));
    }
    let count = charts.len();
    if count > 1 {
        for (number, chart) in (1..).zip(&mut charts) {
            chart.subtitle += &format!(" · overview {number} of {count}");
        }
    }
    charts
}

impl<'r> Overview<'r> {
    fn new(result: &'r RunResult, focus: &'r Focus) -> Self {
        let (from, until) = (focus.from.as_secs_f64(), focus.until.as_secs_f64());
        let fault = &focus.event;
        // Widen the bars if lookups are rare, so that a bar stands for several of them.
        let lookups =
            result.charts.activity.lookups.iter().filter(|(at, _)| (from..until).contains(at));
        let lookups: f64 = lookups.map(|&(_, count)| f64::from(count)).sum();
        let least = (until - from) / (lookups / LOOKUPS_PER_BAR).clamp(BARS_MIN, BARS_MAX);
        let bar = BAR_SECONDS.into_iter().find(|&bar| bar >= least);
        let bar = bar.unwrap_or((least / 3600.0).ceil() * 3600.0);
        let from = (from / bar).floor() * bar;
        Overview {
            result,
            fault,
            focus,
            client_lanes: client_lanes(result, focus),
            from,
            until,
            bar,
        }
    }

    /// Lays out the chart, or returns `None` if there is nothing to show. The place of a state in
    /// `troubles` decides its color.
    fn chart(&self, others: &[Chart], troubles: &[String]) -> Option<Chart> {
        let panels = self.panels(others);
        let mut lanes = self.lanes();
        let state_lanes = lanes.len();
        let value = self.tracked_value();
        if let Some(value) = value {
            lanes.extend(value.copies.iter().take(COPIES_MAX));
        }
        if self.until <= self.from || (lanes.is_empty() && panels.is_empty()) {
            return None;
        }

        let names = Vec::from_iter(lanes.iter().map(|lane| shorten(&lane.name, TEXT, 300.0)));
        let names_width = names.iter().map(|name| text_width(name, TEXT)).fold(56.0, f64::max);
        let fault_rows = self.fault_rows();
        let layout = Layout {
            top: LANES_TOP + fault_rows.len().saturating_sub(1) as f64 * FAULT_ROW_HEIGHT,
            left: MARGIN + 10.0 + names_width,
            period: (self.from, self.until),
            lane_height: if panels.is_empty() { LANE_HEIGHT * 1.8 } else { LANE_HEIGHT },
            state_lanes,
            copy_lanes: lanes.len() - state_lanes,
            panels: panels.len(),
        };
        let whole = layout.whole();

        let mut out = Vec::new();
        // The plot has no height, because grid lines would cross the lanes and headings.
        let time_axis = Axis::clock(self.from, self.until, 10);
        draw::grid(&mut out, &Plot { top: whole.bottom, ..whole }, &time_axis, &[], false);
        self.faults(&mut out, &whole, &fault_rows);
        let mut unlabelled = Vec::new();
        for (row, (lane, name)) in lanes.iter().zip(&names).enumerate() {
            let middle = layout.lane_top(row) + layout.lane_height / 2.0;
            text(&mut out, (layout.left - 10.0, middle), name, TEXT, Anchor::End, INK);
            let colour_of = |span: &Span<'_>| match span.tone {
                LaneTone::Troubled if row >= state_lanes => FAULT,
                LaneTone::Troubled => trouble_colour(troubles, &span.description.to_string()),
                tone => fill(tone),
            };
            let short_bars = self.lane(&mut out, &layout.lane(row), lane, &colour_of);
            if row < state_lanes {
                unlabelled.extend(short_bars);
            }
        }
        if layout.copy_lanes > 0
            && let Some(value) = value
        {
            self.value_heading(&mut out, &layout.copies(), value);
        }
        for (index, panel) in panels.iter().enumerate() {
            self.panel(&mut out, layout.panel(index), panel);
        }
        let steps_height = self.steps(&mut out, &whole);

        let mut height = whole.bottom + 58.0 + steps_height;
        let unlabelled =
            unlabelled.iter().map(|(label, colour)| (label.as_str(), *colour)).collect();
        for (row, entries) in short_bars_legend(unlabelled).chunks(SHORT_BARS_MAX).enumerate() {
            height += 24.0;
            let bottom_edge = Plot { left: MARGIN, ..layout.area(height, height) };
            heading(&mut out, &bottom_edge, if row == 0 { "Short bars:" } else { "" }, entries);
        }
        let titles = self.titles();
        Some(Chart::drawing("overview", titles, Placement::Lead, out, (WIDTH, height as u32)))
    }

    /// Returns the value that lost most changes in the period. Without one, the chart of an outage or a
    /// step shows the first value of the run.
    fn tracked_value(&self) -> Option<&'r TrackedValue> {
        let values = &self.result.charts.activity.tracked_values;
        let with_loss = values.iter().find(|value| {
            let mut times = value.loss.iter().flat_map(|loss| [loss.first, loss.at]);
            times.any(|at| self.focus.shows(at))
        });
        let is_relevant = matches!(self.focus.subject, None | Some(Subject::Availability));
        with_loss.or(values.first()).filter(|_| is_relevant)
    }

    /// Draws the heading above the copies of `value`, and marks the loss.
    fn value_heading(&self, out: &mut Vec<Shape>, plot: &Plot, value: &TrackedValue) {
        let title =
            shorten(&format!("Value of {} in {}", value.entry, value.name), TEXT + 1.0, 400.0);
        text(out, (MARGIN, plot.top - 16.0), &title, TEXT + 1.0, Anchor::Start, INK);
        let Some(loss) = &value.loss else { return };
        let at = loss.at.as_secs_f64();
        if at < self.from || self.until < loss.first.as_secs_f64() {
            return;
        }
        let mut label =
            format!("{} lost at {}", pluralize(loss.count, "change"), clock(at.floor()));
        // The bar of a value that was lost at once has no room for a label.
        let mut spans = value.copies.iter().flat_map(|copy| &copy.spans);
        if let Some((.., lost)) = spans.rfind(|(_, tone, _)| *tone == LaneTone::Troubled) {
            label += &format!(" (red value: {})", shorten(&lost.to_string(), TEXT, 120.0));
        }
        mark(out, plot, at, &label, FAULT, MARGIN + text_width(&title, TEXT + 1.0));
    }

    /// Returns the kinds of trouble that the lanes show, from top to bottom.
    fn troubles(&self) -> Vec<String> {
        let spans = self.lanes().into_iter().flat_map(|lane| self.spans(lane));
        let troubled = spans.filter(|span| span.tone == LaneTone::Troubled);
        unique_in_order(troubled.map(|span| span.description.to_string()))
    }

    /// Marks the steps with numbered lines, and lists them under the time axis. Returns the height
    /// of that list.
    fn steps(&self, out: &mut Vec<Shape>, plot: &Plot) -> f64 {
        let mut steps = entries(self.result);
        steps.retain(|entry| entry.step && (self.from..=self.until).contains(&entry.at));

        let mut height = 0.0;
        // The right end of the last label, which the next one must not overlap.
        let mut free_from = 0.0;
        let mut list = |out: &mut Vec<Shape>, line: &str| {
            height += 20.0;
            let line = shorten(line, TEXT, plot.right - MARGIN);
            let y = plot.bottom + AXIS_NOTE_OFFSET + height;
            text(out, (MARGIN, y), &line, TEXT, Anchor::Start, INK);
        };
        for (number, step) in (1..).zip(steps.iter().take(STEPS_MAX)) {
            let x = plot.x(step.at);
            stroke(out, (x, plot.top - 12.0), (x, plot.bottom), 1.0, INK);
            if x >= free_from {
                let label = format!("step {number}");
                free_from = x + 8.0 + text_width(&label, SMALL_TEXT);
                rect(out, (x + 1.0, plot.top - 13.0), (free_from, plot.top), draw::PAPER, 1.0);
                text(out, (x + 4.0, plot.top - 6.0), &label, SMALL_TEXT, Anchor::Start, INK);
            }
            list(out, &format!("Step {number} at {}: {}", clock(step.at), step.what));
        }
        if steps.len() > STEPS_MAX {
            list(out, &format!("{} in this period", pluralize(steps.len() as u64, "step")));
        }
        height
    }

    /// Returns the title and the subtitle. Headline figures that do not fit the title open the subtitle.
    fn titles(&self) -> [String; 2] {
        let lines = headline::lines(self.result);
        let mut figures = self.focus.headlines.iter().map(|&index| &lines[index]);
        let mut title = figures.next().cloned().unwrap_or_else(|| self.title_without_figure());
        let mut subtitle = String::new();
        for figure in figures {
            let longer = format!("{title} · {figure}");
            // A long title is set in a smaller font, down to about this size.
            if text_width(&longer, TEXT + 2.0) < f64::from(WIDTH) - 3.0 * MARGIN {
                title = longer;
            } else {
                subtitle += &format!("{figure} · ");
            }
        }
        [title, subtitle + &run_subtitle(self.result)]
    }

    /// Names the event, and the longest interruption of a service in the period.
    fn title_without_figure(&self) -> String {
        if self.fault.name.is_empty() {
            return format!("Before and after {}", clock(self.fault.from.as_secs_f64().floor()));
        }
        if self.focus.fault.is_none() {
            return format!(
                "Before and after the step \"{}\"",
                shorten(&self.fault.name, TEXT, 500.0)
            );
        }
        let name = shorten(&self.fault.title(), TEXT, 280.0);
        if let Some(longest) = interruptions(self.result, self.focus).first() {
            return format!("Before and after fault \"{name}\" · {longest}");
        }
        format!("Before and after fault \"{name}\"")
    }

    /// Returns whether the fault hit the host `name`.
    fn hits(&self, name: &str) -> bool {
        let lane = self.result.charts.lanes.iter().find(|lane| lane.name == name);
        let actor = lane.and_then(|lane| lane.host);
        actor.is_some_and(|actor| self.fault.hosts.iter().any(|host| host.0 == actor.0))
    }

    /// Returns the spans of `lane` within the chart.
    fn spans<'a>(&self, lane: &'a TimeLane) -> Vec<Span<'a>> {
        let ends = lane.spans.iter().skip(1).map(|(at, ..)| at.as_secs_f64()).chain([self.until]);
        let mut spans = Vec::new();
        for ((start, tone, description), until) in lane.spans.iter().zip(ends) {
            let from = start.as_secs_f64();
            if until > self.from && from < self.until {
                spans.push(Span { from, until, tone: *tone, description });
            }
        }
        spans
    }

    /// Returns the lanes of resources, servers and hosts that the fault hit. If there are too many,
    /// resources that end the run offline are preferred, and then lanes that change. Those of clients follow.
    fn lanes(&self) -> Vec<&TimeLane> {
        let is_hit = |lane: &TimeLane| self.hits(&lane.name);
        let serves = |lane: &TimeLane| {
            self.spans(lane).iter().any(|span| match span.tone {
                LaneTone::FailedOver => lane.host.is_none(),
                tone => matches!(tone, LaneTone::Serving | LaneTone::Diverged),
            })
        };

        let mut candidates = Vec::from_iter(&self.result.charts.lanes);
        candidates.retain(|lane| is_hit(lane) || serves(lane) || ends_offline(lane));
        let mut lanes = select(&candidates, LANES_MAX, |lane| {
            let changes = self.spans(lane).len() > 1;
            Reverse((ends_offline(lane), changes, serves(lane), is_hit(lane)))
        });
        lanes.extend(&self.client_lanes);
        lanes
    }

    /// Returns the sum of `tally` in each bar.
    fn bars(&self, tally: &Tally) -> Vec<f64> {
        let mut bars = vec![0.0; ((self.until - self.from) / self.bar).ceil() as usize];
        for &(at, count) in tally {
            if at >= self.from
                && let Some(bar) = bars.get_mut(((at - self.from) / self.bar) as usize)
            {
                *bar += f64::from(count);
            }
        }
        bars
    }

    /// Returns the panel of the requests that each server answered. It shows one service: the
    /// busiest among those of the hosts that the fault hit, or else the busiest of all. The servers
    /// in `colored` keep the colors that their places give them in another panel.
    fn answers(&self, colored: &[String]) -> Option<Panel<'static>> {
        let mut servers = Vec::new();
        for (service, host, tally) in &self.result.charts.activity.answers {
            servers.push(ServerAnswers { service, host, bars: self.bars(tally) });
        }
        if self.focus.subject == Some(Subject::Availability)
            && !servers.iter().any(|server| self.hits(server.host))
            && self.result.charts.activity.lookups.is_empty()
        {
            // These servers have no part in the outage.
            return None;
        }

        let busiest =
            servers.iter().max_by_key(|server| (self.hits(server.host), server.total()))?;
        let service = busiest.service;
        let mut layers: Vec<Layer> = Vec::new();
        let mut colored = Vec::from_iter(colored.iter().take(SERVERS_MAX).map(String::as_str));
        for server in servers {
            if server.service != service || server.total() == 0 {
                continue;
            }
            // The last layer keeps the name of its server until a second server joins it.
            if let Some(rest) = layers.get_mut(SERVERS_MAX) {
                rest.name = "others".into();
                for (sum, count) in rest.values.iter_mut().zip(server.bars) {
                    *sum += count;
                }
            } else {
                let place = colored.iter().position(|&name| name == server.host);
                let colour = draw::colour(place.unwrap_or(colored.len()));
                colored.extend(place.is_none().then_some(server.host));
                layers.push(Layer { name: server.host.into(), colour, values: server.bars });
            }
        }

        let period = if self.bar == 60.0 { "minute".into() } else { duration(self.bar) };
        let title = format!("{service} requests answered per {period}, by server");
        (!layers.is_empty()).then_some(Panel::Bars { title, unit: "1", layers })
    }

    /// Returns the panel of the outcomes of lookups, or `None` if the period has no lookups.
    fn lookups(&self) -> Option<Panel<'static>> {
        let activity = &self.result.charts.activity;
        let completed = self.bars(&activity.lookups);
        if completed.iter().all(|&count| count == 0.0) {
            return None;
        }
        // Prompt lookups are among the correct ones, which are among the completed ones.
        let correct = self.bars(&activity.correct);
        let prompt = self.bars(&activity.prompt);

        let share = |name: &str, colour, count_in: &dyn Fn(usize) -> f64| {
            let percentages =
                (0..completed.len()).map(|bar| 100.0 * count_in(bar) / completed[bar].max(1.0));
            Layer { name: name.into(), colour, values: percentages.collect() }
        };
        let layers = vec![
            share("answered within 1 s", RGBColor(0x8F, 0xD0, 0xB5), &|bar| prompt[bar]),
            share("answered later", PALETTE[4], &|bar| correct[bar] - prompt[bar]),
            share("failed, wrong or missed", FAULT, &|bar| completed[bar] - correct[bar]),
        ];
        Some(Panel::Bars { title: "Client lookups".into(), unit: "%", layers })
    }

    /// Selects the panels, from top to bottom. `others` has the other charts of the run.
    fn panels<'a>(&self, others: &'a [Chart]) -> Vec<Panel<'a>>
    where
        'r: 'a,
    {
        let find = |id: &str| others.iter().find(|chart| chart.key == id);
        if self.focus.subject == Some(Subject::Storm) {
            let mut panels = Vec::new();
            for chart in STORM_CHARTS.iter().filter_map(|caption| find(caption.id)) {
                if chart.changes_within(self.from, self.until) {
                    panels.push(Panel::Lines(chart));
                }
            }
            panels.extend(self.lookups());
            return panels;
        }

        let mut lagging = Vec::new();
        let mut colored = Vec::new();
        for recovery in self.focus.recoveries(self.result) {
            let lines = self.backlogs(recovery);
            if !lines.is_empty() {
                // A single line without a name stands for no server.
                colored.extend(
                    lines.into_iter().map(|line| line.name).filter(|name| !name.is_empty()),
                );
                lagging.push(Panel::Backlogs(recovery));
            }
        }
        let mut panels = Vec::from_iter(self.answers(&colored));
        panels.extend(self.lookups());
        if let Some(chart) = find(DIFFERING_RECORDS.id)
            && lagging.is_empty()
            && chart.values_within(self.from, self.until).any(|count| count > 0.0)
        {
            lagging.push(Panel::DifferingRecords(chart));
        }
        let place = if self.focus.subject == Some(Subject::Convergence) { 0 } else { panels.len() };
        panels.splice(place..place, lagging);

        for chart in others {
            if can_fill_spare_panel(chart) && chart.changes_within(self.from, self.until) {
                panels.push(Panel::Lines(chart));
            }
        }
        panels.truncate(PANELS_MAX);
        panels
    }

    /// Returns the backlogs of `recovery` that are not zero throughout the period.
    fn backlogs(&self, recovery: &Recovery) -> Vec<ChartLine> {
        let line =
            |(name, points): &(String, Vec<_>)| ChartLine::new(name.clone(), true, points.clone());
        let mut lines = Vec::from_iter(recovery.backlogs.iter().map(line));
        lines.retain(|line| self.is_ever_positive(line));
        lines
    }

    fn is_ever_positive(&self, line: &ChartLine) -> bool {
        line.values_within(self.from, self.until).any(|value| value > 0.0)
    }

    /// Shades the faults of the period, or the storm, and draws a bar and a label for each in `rows`.
    fn faults(&self, out: &mut Vec<Shape>, plot: &Plot, rows: &[Vec<&FaultSpan>]) {
        for (row, occurrences) in rows.iter().enumerate() {
            let top = plot.top - 10.0 - row as f64 * FAULT_ROW_HEIGHT;
            // Occurrences that are less than a pixel apart share a bar.
            let mut bars: Vec<(f64, f64)> = Vec::new();
            for fault in occurrences {
                let from = plot.x(fault.from.as_secs_f64());
                let until = plot.x(fault.until.as_secs_f64()).max(from + 3.0);
                match bars.last_mut() {
                    Some((_, end)) if from < *end + 1.0 => *end = until.max(*end),
                    _ => bars.push((from, until)),
                }
            }
            for &(from, until) in &bars {
                rect(
                    out,
                    (from, top),
                    (until, plot.bottom),
                    FAULT,
                    if row == 0 { 0.1 } else { 0.05 },
                );
                rect(out, (from, top), (until, top + 6.0), FAULT, 0.8);
            }
            let label = shorten(&fault_label(occurrences, self.result), TEXT, 800.0);
            let x = bars[0].0.min(plot.right - text_width(&label, TEXT));
            text(out, (x, top - 12.0), &label, TEXT, Anchor::Start, FAULT);
        }
    }

    /// Returns the occurrences in the period, with a row for each fault and that of the incident first. If
    /// there are too many faults, the last ones share a row.
    fn fault_rows(&self) -> Vec<Vec<&'r FaultSpan>> {
        let is_shown = |fault: &&FaultSpan| {
            fault.until.as_secs_f64() >= self.from && fault.from <= self.focus.until
        };
        let mut rows = Vec::new();
        let is_storm = self.focus.subject == Some(Subject::Storm) && !self.fault.name.is_empty();
        if is_storm && self.focus.fault.is_none() && is_shown(&self.fault) {
            rows.push(vec![self.fault]);
        }
        for occurrences in self.result.occurrences_by_fault() {
            let all = occurrences.into_iter().map(|index| &self.result.faults[index]);
            let row = Vec::from_iter(all.filter(is_shown));
            let Some(first) = row.first() else { continue };
            let place = if first.name == self.fault.name { 0 } else { rows.len() };
            rows.insert(place, row);
        }
        if rows.len() > FAULT_ROWS_MAX {
            let mut rest = rows.split_off(FAULT_ROWS_MAX - 1).concat();
            rest.sort_by_key(|fault| fault.from);
            rows.push(rest);
        }
        rows
    }

    /// Draws `lane`, and returns the labels and colors of the bars of trouble that are too short for a label.
    fn lane(
        &self,
        out: &mut Vec<Shape>,
        plot: &Plot,
        lane: &TimeLane,
        colour_of: &dyn Fn(&Span<'_>) -> Colour,
    ) -> Vec<(String, Colour)> {
        let mut unlabelled = Vec::new();
        for span in self.spans(lane) {
            let Span { from, until, tone, description } = span;
            let colour = colour_of(&span);
            let (mut left, right) = (plot.x(from), plot.x(until));
            let is_lost_value = colour == FAULT;
            if is_lost_value {
                left = left.min(right - LOST_BAR_MIN);
            }
            let ink = if tone == LaneTone::Off || is_lost_value { draw::PAPER } else { INK };
            // A gap sets apart bars of one color, such as successive values.
            let gap = if right - left > 6.0 { 1.0 } else { 0.0 };
            rect(out, (left, plot.top), (right - gap, plot.bottom), colour, 1.0);

            // In a short bar, fall back to one clause, a smaller font, or no text.
            let clauses = &description.clauses;
            let description = &*description.to_string();
            // The note that databases differ comes last, and explains the bar's color.
            let clause = if tone == LaneTone::Diverged { clauses.last() } else { clauses.first() };
            let clause = clause.map_or("", |clause| &clause.text);
            let mut choices =
                [(description, TEXT), (clause, TEXT), (clause, SMALL_TEXT)].into_iter();
            if let Some((label, size)) =
                choices.find(|&(label, size)| text_width(label, size) + 10.0 < right - left)
            {
                let at = (left + 6.0, (plot.top + plot.bottom) / 2.0);
                text(out, at, &shorten(label, size, right - left), size, Anchor::Start, ink);
            } else if right - left >= 1.0 && matches!(tone, LaneTone::Diverged | LaneTone::Troubled)
            {
                let label = if tone == LaneTone::Diverged { clause } else { description };
                unlabelled.push((label.into(), colour));
            }
        }
        unlabelled
    }

    fn panel(&self, out: &mut Vec<Shape>, mut plot: Plot, panel: &Panel<'_>) {
        match panel {
            Panel::Bars { title, unit, layers } => {
                let legend =
                    Vec::from_iter(layers.iter().map(|layer| (&*layer.name, layer.colour)));
                heading_and_scale(out, &mut plot, title, &legend, highest_stack(layers), unit);
                self.stacked_bars(out, &plot, layers);
            }
            Panel::DifferingRecords(chart) => self.differing_records(out, plot, chart),
            Panel::Backlogs(recovery) => self.recovery(out, plot, recovery),
            Panel::Lines(chart) => self.lines(out, plot, chart),
        }
    }

    fn stacked_bars(&self, out: &mut Vec<Shape>, plot: &Plot, layers: &[Layer]) {
        let left_edge = |bar: usize| plot.x(self.from + bar as f64 * self.bar);
        let mut sums = vec![0.0; layers[0].values.len()];
        for layer in layers {
            for (bar, &value) in layer.values.iter().enumerate() {
                let (left, right) = (left_edge(bar), left_edge(bar + 1));
                let bottom = plot.y(sums[bar]);
                sums[bar] += value;
                if value > 0.0 && right - left > 1.0 {
                    rect(out, (left, plot.y(sums[bar])), (right - 1.0, bottom), layer.colour, 1.0);
                }
            }
        }
    }

    /// Draws `lines` with their title and legend, and scales `plot` to them.
    fn draw_lines(
        &self,
        out: &mut Vec<Shape>,
        plot: &mut Plot,
        title: &str,
        lines: &[ChartLine],
        unit: &str,
    ) {
        let values = lines.iter().flat_map(|line| line.values_within(self.from, self.until));
        let max = values.fold(0.0, f64::max);
        let named = lines.iter().take(SERVERS_MAX).enumerate();
        let legend = Vec::from_iter(named.map(|(index, line)| (&*line.name, draw::colour(index))));
        heading_and_scale(out, plot, title, &legend, max, unit);
        draw::lines(out, plot, ChartKind::Time { from: self.from, until: self.until }, lines);
    }

    /// Draws the backlogs of `recovery`, and marks its end.
    fn recovery(&self, out: &mut Vec<Shape>, mut plot: Plot, recovery: &Recovery) {
        self.draw_lines(out, &mut plot, recovery.backlog_title, &self.backlogs(recovery), "1");
        if let (from, Some(until)) = recovery.period
            && from < until
            && self.focus.shows(until)
        {
            // The heading has the legend, so the label goes into the plot, which is empty after the end.
            let x = plot.x(until.as_secs_f64());
            stroke(out, (x, plot.top), (x, plot.bottom), 2.0, INK);
            let label = duration(recovery.metric.max);
            let fits_right = x + 8.0 + text_width(&label, TEXT) < plot.right;
            let (x, anchor) =
                if fits_right { (x + 8.0, Anchor::Start) } else { (x - 8.0, Anchor::End) };
            text(out, (x, plot.top + 12.0), &label, TEXT, anchor, INK);
        }
    }

    fn lines(&self, out: &mut Vec<Shape>, mut plot: Plot, chart: &Chart) {
        let mut lines = chart.lines.clone();
        lines.retain(|line| self.is_ever_positive(line));
        self.draw_lines(out, &mut plot, &capitalize(&chart.title), &lines, &chart.unit);
        if let Some((_, found)) = headline::of_storm(self.result).and_then(|storm| storm.period)
            && let found_at = found.unwrap_or(self.result.end()).as_secs_f64()
            && chart.key == HOSTS_FOUND.id
            && (self.from..self.until).contains(&found_at)
        {
            mark(
                out,
                &plot,
                found_at,
                "the host that waited longest is found",
                INK,
                title_end(&plot, &chart.title),
            );
        }
    }

    fn differing_records(&self, out: &mut Vec<Shape>, mut plot: Plot, chart: &Chart) {
        let points = &chart.lines[0].points;
        let ends = points.iter().skip(1).map(|&(at, _)| at).chain([self.until]);
        let steps = points.iter().zip(ends);
        let steps = steps.filter(|((start, _), end)| *end > self.from && *start < self.until);
        let max = steps.clone().map(|(&(_, count), _)| count).fold(0.0, f64::max);
        heading_and_scale(out, &mut plot, &chart.title, &[], max, "1");

        // Draw one rectangle per pixel column at most, with the column's highest value.
        let mut peak = 0.0_f64;
        for (&(from, count), until) in steps {
            let (left, right) = (plot.x(from).floor(), plot.x(until).floor());
            peak = peak.max(count);
            if right > left {
                for (left, right, count) in [(left, left + 1.0, peak), (left + 1.0, right, count)] {
                    if count > 0.0 && right > left {
                        rect(out, (left, plot.y(count)), (right, plot.bottom), DIVERGED, 1.0);
                    }
                }
                peak = 0.0;
            }
        }
    }
}

/// Returns the label of a row of fault `occurrences`, such as `flap, 4 min, 6 of 18 times`.
fn fault_label(occurrences: &[&FaultSpan], result: &RunResult) -> String {
    let names = unique_in_order(occurrences.iter().map(|fault| fault.name.as_str()));
    let titles = unique_in_order(occurrences.iter().map(|fault| fault.title()));
    let mut label = if let [title] = &titles[..] { title.clone() } else { names.join(", ") };
    if names.len() > 1 {
        return label;
    }
    let lasting = occurrences.iter().filter(|fault| fault.until > fault.from);
    let lengths =
        unique_in_order(lasting.map(|fault| duration(fault.until.since(fault.from).as_secs_f64())));
    if let [length] = &lengths[..] {
        label += &format!(", {length}");
    }
    let (shown, all) =
        (occurrences.len(), result.faults.iter().filter(|own| own.name == names[0]).count());
    if shown < all {
        label += &format!(", {shown} of {all} times");
    } else if shown > 1 {
        label += &format!(", {shown} times");
    }
    label
}

/// Returns a lane for each kind of client whose longest outage begins within `focus`, the worst first.
fn client_lanes(result: &RunResult, focus: &Focus) -> Vec<TimeLane> {
    let mut lanes = Vec::new();
    for longest in longest_outages(result) {
        if let Some(outage) = longest.outage
            && focus.shows(outage.from)
        {
            let mut lane = TimeLane::new(format!("clients \"{}\"", longest.kind.workload), None);
            lane.set(SimTime::ZERO, LaneTone::On, "");
            lane.set(outage.from, LaneTone::Troubled, "longest outage");
            lane.set(outage.from + outage.length(), LaneTone::On, "");
            lanes.push(lane);
        }
    }
    lanes.truncate(CLIENT_LANES_MAX);
    lanes
}

/// Returns whether `chart` may take the place of a panel that has no data.
fn can_fill_spare_panel(chart: &Chart) -> bool {
    let mut excluded = FIRST_CHARTS.iter().chain([&DIFFERING_RECORDS, &HOSTS_FOUND]);
    matches!(chart.kind, ChartKind::Time { .. })
        && !chart.has_lanes()
        && excluded.all(|caption| caption.id != chart.key)
}

/// Returns whether `lane` shows a resource that is not online at the end of the run.
fn ends_offline(lane: &TimeLane) -> bool {
    // The lanes of client lookups have no host either, but they are `On` while all is well.
    let is_resource =
        lane.host.is_none() && lane.spans.iter().all(|(_, tone, _)| *tone != LaneTone::On);
    is_resource && matches!(lane.spans.last(), Some((_, LaneTone::Troubled | LaneTone::Off, _)))
}

/// Returns the rounded height of the highest bar when `layers` are stacked.
fn highest_stack(layers: &[Layer]) -> f64 {
    let total = |bar: usize| layers.iter().map(|layer| layer.values[bar]).sum::<f64>().round();
    (0..layers[0].values.len()).map(total).fold(0.0, f64::max)
}

/// Returns the color of the trouble `description`, which is one of the `troubles` of a chart.
fn trouble_colour(troubles: &[String], description: &str) -> Colour {
    match troubles.iter().take(TROUBLES.len()).take_while(|&other| other != description).count() {
        0 => fill(LaneTone::Troubled),
        place => TROUBLES[place - 1],
    }
}

/// Returns one legend entry for each color of the `bars` that are too short for their labels.
fn short_bars_legend(bars: Vec<(&str, Colour)>) -> Vec<(&str, Colour)> {
    let mut entries: Vec<(&str, Colour)> = Vec::new();
    for (label, colour) in bars {
        match entries.iter_mut().find(|(_, other)| *other == colour) {
            None => entries.push((label, colour)),
            Some((shared, _)) if *shared != label && TROUBLES.contains(&colour) => {
                *shared = "other trouble"
            }
            Some(_) => {}
        }
    }
    entries
}

/// Returns the right end of the title that [`heading`] draws above `plot`.
fn title_end(plot: &Plot, title: &str) -> f64 {
    plot.left + text_width(title, TEXT + 1.0)
}

/// Draws a line through `plot` at the time `at`, if the plot reaches it, with `label` in the heading above.
/// Both stay clear of the title, which ends at the position `title_end`.
fn mark(out: &mut Vec<Shape>, plot: &Plot, at: f64, label: &str, colour: Colour, title_end: f64) {
    let x = plot.x(at);
    let (_, until) = plot.x;
    if at <= until {
        let top = if x > title_end { plot.top - 26.0 } else { plot.top - 4.0 };
        stroke(out, (x, top), (x, plot.bottom), 2.0, colour);
    }
    let x = x.max(title_end + 8.0);
    let fits_right = x + 8.0 + text_width(label, TEXT) < plot.right;
    let (x, anchor) = if fits_right { (x + 8.0, Anchor::Start) } else { (x - 8.0, Anchor::End) };
    text(out, (x, plot.top - 16.0), label, TEXT, anchor, colour);
}

/// Returns the color of a lane, which is the same as on the report page.
fn fill(tone: LaneTone) -> Colour {
    match tone {
        LaneTone::On => RGBColor(0xDB, 0xE7, 0xF6),
        LaneTone::Serving => RGBColor(0xB5, 0xE3, 0xCF),
        LaneTone::FailedOver => RGBColor(0x9F, 0xCD, 0xF0),
        LaneTone::Diverged => RGBColor(0xDD, 0xC8, 0xEE),
        LaneTone::Troubled => RGBColor(0xEE, 0x8F, 0x82),
        LaneTone::Booting => RGBColor(0xC5, 0xCA, 0xD2),
        LaneTone::Off => SOFT,
    }
}

/// Draws a title and a legend above `plot`.
fn heading(out: &mut Vec<Shape>, plot: &Plot, title: &str, legend: &[(&str, Colour)]) {
    let y = plot.top - 16.0;
    let title = shorten(title, TEXT + 1.0, 460.0);
    text(out, (plot.left, y), &title, TEXT + 1.0, Anchor::Start, INK);
    let mut x = plot.left + text_width(&title, TEXT + 1.0) + 30.0;
    let needed: f64 = legend.iter().map(|(name, _)| 36.0 + text_width(name, TEXT)).sum();
    // Names share the room equally only if they do not all fit.
    let room = if needed <= plot.right - x {
        needed
    } else {
        (plot.right - x) / legend.len() as f64 - 36.0
    };
    let names = draw::shorten_all(legend.iter().map(|&(name, _)| name), room);
    for (name, &(_, colour)) in names.iter().zip(legend).filter(|(name, _)| !name.is_empty()) {
        rect(out, (x, y - 7.0), (x + 14.0, y + 7.0), colour, 1.0);
        text(out, (x + 20.0, y), name, TEXT, Anchor::Start, SOFT);
        x += 36.0 + text_width(name, TEXT);
    }
}

/// Draws the title, legend and value axis of a panel, and scales `plot` to include `max`.
fn heading_and_scale(
    out: &mut Vec<Shape>,
    plot: &mut Plot,
    title: &str,
    legend: &[(&str, Colour)],
    max: f64,
    unit: &str,
) {
    heading(out, plot, title, legend);
    // A panel is too low to show small percentages on an axis that ends at 100 %.
    let (unit, suffix) = if unit == "%" && max < 50.0 { ("1", " %") } else { (unit, "") };
    let (top, marks) = ticks::value(max, unit, max.fract() == 0.0);
    plot.y_top = top;
    for (value, label) in [marks.first(), marks.last()].into_iter().flatten() {
        let y = plot.y(*value);
        stroke(out, (plot.left, y), (plot.right, y), 1.0, if *value == 0.0 { AXIS } else { GRID });
        text(out, (plot.left - 10.0, y), &format!("{label}{suffix}"), TEXT, Anchor::End, SOFT);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::SimDuration;
    use winstorm_scenario::metrics::{Account, HarmKind, HarmLog};

    /// Returns a run of 1,000 s with a fault from 100 s to 400 s, and these downtimes in seconds.
    fn run(downtimes: &[(u64, u64)]) -> RunResult {
        let at = |secs| SimTime::ZERO + SimDuration::from_secs(secs);
        let mut lane = TimeLane::new("files".into(), None);
        lane.set(at(0), LaneTone::Serving, "online");
        let period = |&(down, up): &(u64, u64)| (at(down), (up < 1000).then(|| at(up)));
        let periods = downtimes.iter().map(period).collect();
        let cut =
            FaultSpan { name: "cut".into(), from: at(100), until: at(400), ..FaultSpan::default() };
        let sim_time = SimDuration::from_secs(1000);
        let mut result = RunResult { faults: vec![cut], sim_time, ..RunResult::default() };
        let log = HarmLog::of_periods(HarmKind::Downtime, "Offline".into(), periods, at(1000));
        (result.measured.harm, result.charts.lanes) = (vec![log], vec![lane]);
        RunResult { account: Account::without_blame(&result), ..result }
    }

    #[test]
    fn the_title_states_the_longest_downtime_of_the_period() {
        let title = |downtimes| overviews(&run(downtimes), &[]).remove(0).title;
        assert_eq!(
            title(&[(101, 105), (110, 140)]),
            "Before and after fault \"cut\" · Offline: 2 times, longest 30 s"
        );
        assert!(title(&[(400, 1000)]).ends_with("until the end (at least 10 min)"));
    }

    #[test]
    fn a_resource_that_never_came_online_has_a_lane() {
        let mut result = run(&[]);
        result.charts.lanes.push(TimeLane::new("pay".into(), None));
        result.charts.lanes[1].set(SimTime::ZERO, LaneTone::Troubled, "not online");
        assert_eq!(Overview::new(&result, &result.account.overviews[0]).lanes().len(), 2);
    }

    #[test]
    fn lanes_have_the_colors_of_the_page() {
        use LaneTone::*;
        let style = include_str!("../style.css");
        for tone in [On, Serving, FailedOver, Diverged, Troubled, Booting, Off] {
            let RGBColor(red, green, blue) = fill(tone);
            assert!(style.contains(&format!("#{red:02x}{green:02x}{blue:02x};")), "{tone:?}");
        }
    }
}
