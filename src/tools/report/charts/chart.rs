//! Selects the charts of a run and their contents.
//!
//! Series and distributions with the same chart name and unit share a chart. If a fault covers only
//! a small part of a long run, the charts that show its effect are repeated as close-ups. The
//! appearance of a chart is defined in `draw`.

use super::axis::Axis;
use super::canvas::{PngRenderer, Shape, svg};
use super::strips::Panel;
use super::{draw, values};
use crate::document::Figure;
use crate::files::set::FileSet;
use crate::format::{humanize, sorted_by_key, title_of};
use winstorm_base::{SimTime, SortedSet};
use winstorm_explore::studies::results::sampled::close_up;
use winstorm_results::labels::capitalize;
use winstorm_results::statistics::ascending;
use winstorm_scenario::metrics::catalogue::{FIRST_CHARTS, YES_OR_NO};
use winstorm_scenario::metrics::{Caption, Catalogue, EventOrigin, FaultSpan, RunResult};

/// The width of a run's chart, in pixels.
pub(crate) const WIDTH: u32 = 1200;
/// The width of a sweep's chart, in pixels. In a column of 9 cm, its ordinary text is 6.8 points high.
const COLUMN_WIDTH: u32 = 560;
/// The height of a run's chart, in pixels.
pub(crate) const HEIGHT: u32 = 600;
/// The maximum number of charts drawn, so that a scenario with a series per host cannot fill the
/// disk.
const CHARTS_MAX: usize = 24;
/// The maximum length of a chart's file name. File systems allow 255 bytes, including the
/// extension.
const NAME_MAX: usize = 80;

/// A chart that is ready to be drawn. The same chart always renders to the same bytes.
#[derive(Clone, Debug, Default)]
pub struct Chart {
    /// The name by which a run's series and distributions refer to this chart.
    pub(crate) key: String,
    pub(crate) name: String,
    pub(crate) title: String,
    pub(crate) subtitle: String,
    pub(crate) kind: ChartKind,
    pub(crate) lines: Vec<ChartLine>,
    /// Higher-resolution versions of the lines around a fault, or empty if there are none.
    pub(crate) close_up_lines: Vec<ChartLine>,
    /// The index of the fault to show in the close-up.
    pub(crate) close_up_fault: usize,
    /// The unit of the values: on the vertical axis of a time chart, or the horizontal axis of a
    /// distribution.
    pub(crate) unit: String,
    /// The name of the quantity on the value axis, without its unit.
    pub(crate) axis_label: String,
    /// The horizontal axis of [`ChartKind::Curves`] and [`ChartKind::Shares`].
    pub(crate) x_axis: Axis,
    /// The title of each part of the setting that a line or a strip stands for.
    pub(crate) setting_titles: Vec<String>,
    /// The lines of text below a sweep's chart, which explain its marks.
    pub(crate) notes: Vec<String>,
    /// Whether the chart belongs to a sweep. It then fits a column of a paper, and has a CSV file.
    pub(crate) is_of_sweep: bool,
    pub(crate) faults: Vec<FaultSpan>,
    /// The time in seconds and the description of each step.
    pub(crate) steps: Vec<(f64, String)>,
    /// The panels of a strip chart, which has no lines of its own.
    pub(crate) panels: Vec<Panel>,
    /// The palette index of the first strip. A chart that omits the first setting of a sweep starts
    /// at 1, so that each setting has the same color in all charts.
    pub(crate) first_colour: usize,
    /// Whether each line of a time chart has its own row, instead of being overlaid on the others.
    pub(crate) has_rows: bool,
    /// The shapes of a drawing, without its title.
    pub(crate) shapes: Vec<Shape>,
    pub(crate) placement: Placement,
}

/// The section of a page in which a chart appears.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Placement {
    /// At the top of the page.
    Lead,
    /// Above the table of waits.
    Waits,
    Network,
    #[default]
    Charts,
}

#[derive(Copy, Clone, PartialEq, Debug, Default)]
pub(crate) enum ChartKind {
    /// A chart of values over time. The time axis runs from `from` to `until`, both in seconds.
    Time { from: f64, until: f64 },
    /// A cumulative distribution.
    Distribution,
    /// A strip chart. Each data series gets its own row, in which its values are drawn as dots
    /// along the horizontal axis.
    #[default]
    Strips,
    /// Medians over a varied number, joined by straight lines.
    Curves,
    /// The share of runs that have reached an event, over the time that it took.
    Shares,
    /// A picture that is already laid out, with its width and height in pixels.
    Drawing(u32, u32),
}

/// What the runs that ended too early mean for a point of a line.
#[derive(Clone, Debug, Default)]
pub(crate) struct Unfinished {
    pub(crate) runs: u64,
    /// The names of the plotted figures that are only lower bounds.
    pub(crate) lower_bounds: Vec<&'static str>,
}

/// A data series of a chart.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChartLine {
    pub(crate) name: String,
    /// A value for each of [`Chart::setting_titles`], or one for all.
    pub(crate) setting: Vec<String>,
    /// Whether each value holds until the next point. If `false`, each value summarizes the time
    /// window that ends at its point.
    pub(crate) steps: bool,
    /// The data points, whose meaning depends on the kind of chart. A time chart has (time, value)
    /// pairs, and a distribution has (value, cumulative percentage) pairs after a first
    /// point at the origin. A value that was not measured is NaN.
    pub(crate) points: Vec<(f64, f64)>,
    /// The band in which most values lie, as (position, low, high) for each point; or empty.
    pub(crate) band: Vec<(f64, f64, f64)>,
    /// An item for each point of [`ChartKind::Curves`] and [`ChartKind::Shares`].
    pub(crate) unfinished: Vec<Unfinished>,
    /// The number of values measured for a distribution. A point may represent many values.
    pub(crate) count: u64,
}

impl ChartLine {
    pub(crate) fn new(name: String, steps: bool, points: Vec<(f64, f64)>) -> ChartLine {
        let count = points.len() as u64;
        ChartLine { name, steps, points, count, ..ChartLine::default() }
    }

    /// Creates the empty line of a setting of a sweep.
    pub(crate) fn of_setting(setting: Vec<String>) -> ChartLine {
        ChartLine { name: setting_name(&setting), setting, steps: true, ..ChartLine::default() }
    }

    /// Returns the value and both edges of the band at the point `index`. What is missing is NaN.
    pub(crate) fn values_at(&self, index: usize) -> [f64; 3] {
        let (_, low, high) = self.band.get(index).copied().unwrap_or((0.0, f64::NAN, f64::NAN));
        [self.points[index].1, low, high]
    }

    /// Returns the index of the first point that has unfinished runs.
    pub(crate) fn first_unfinished(&self) -> Option<usize> {
        self.unfinished.iter().position(|unfinished| unfinished.runs > 0)
    }

    /// Returns the finite values that a time series has between `from` and `until`.
    pub(crate) fn values_within(&self, from: f64, until: f64) -> impl Iterator<Item = f64> {
        // A step extends after its point, and a window before it.
        let first = self.points.partition_point(|&(at, _)| at <= from);
        let last = self.points.partition_point(|&(at, _)| at <= until);
        let (first, last) =
            if self.steps { (first.saturating_sub(1), last) } else { (first, last + 1) };
        let points = self.points.iter().take(last).skip(first);
        points.map(|&(_, value)| value).filter(|value| value.is_finite())
    }
}

/// Joins the values of a setting. In a comparison, a setting lacks those that only other sweeps vary.
pub(crate) fn setting_name(values: &[String]) -> String {
    Vec::from_iter(values.iter().filter(|value| !value.is_empty()).cloned()).join(", ")
}

/// A chart that has been laid out, for use in both a page and the chart's own files.
pub(crate) struct RenderedChart<'a> {
    pub chart: &'a Chart,
    shapes: Vec<Shape>,
    size: (u32, u32),
    pub svg: String,
}

/// Returns those of `charts` that have the given placement, for a page.
pub(crate) fn figures<'a>(
    charts: &'a [RenderedChart<'_>],
    placement: Placement,
) -> Vec<Figure<'a>> {
    let placed = charts.iter().filter(|rendered| rendered.chart.placement == placement);
    placed.map(|rendered| Figure { svg: &rendered.svg, width: rendered.size.0 }).collect()
}

/// Returns the files of `charts` for an output folder, as (path, contents).
pub(crate) fn chart_files(charts: Vec<RenderedChart<'_>>, set: FileSet) -> Vec<(String, Vec<u8>)> {
    let mut renderer = PngRenderer::default();
    let mut files = Vec::new();
    for RenderedChart { chart, shapes, size, svg } in charts {
        let name = |ending| format!("charts/{}.{ending}", chart.name);
        files.push((name("svg"), svg.into_bytes()));
        if chart.is_of_sweep {
            files.push((name("csv"), values::csv(chart).into_bytes()));
        }
        if set == FileSet::All {
            files.push((name("png"), renderer.render(&shapes, size)));
        }
    }
    files
}

impl Chart {
    /// Creates an empty chart of values over time. `chart` is the name of the single-run chart on
    /// which the new chart is based.
    ///
    /// A non-empty `line` names the only data series to show, and is appended to the chart's name
    /// and title.
    pub(crate) fn over_time(
        catalogue: &Catalogue,
        chart: &str,
        line: &str,
        unit: &str,
        until: f64,
    ) -> Chart {
        let kind = ChartKind::Time { from: 0.0, until };
        let (title, what) = describe(catalogue, chart);
        let named = if line.is_empty() { chart.to_string() } else { format!("{chart}-{line}") };
        let title = if line.is_empty() { title } else { format!("{title}: {line}") };
        Chart { key: chart.into(), kind, ..Chart::new(&named, title, &what, unit) }
    }

    /// Creates an empty chart. `what` is the quantity on the value axis.
    pub(crate) fn new(name: &str, title: String, what: &str, unit: &str) -> Chart {
        Chart {
            key: name.into(),
            name: file_name(name),
            title,
            axis_label: what.into(),
            unit: unit.into(),
            ..Chart::default()
        }
    }

    /// Creates a chart from shapes that are already laid out.
    pub(crate) fn drawing(
        name: &str,
        [title, subtitle]: [String; 2],
        placement: Placement,
        shapes: Vec<Shape>,
        (width, height): (u32, u32),
    ) -> Chart {
        let kind = ChartKind::Drawing(width, height);
        Chart { kind, subtitle, placement, shapes, ..Chart::new(name, title, "", "") }
    }

    /// Returns the finite values of a time chart between `from` and `until`, with the tops of its bands.
    pub(crate) fn values_within(&self, from: f64, until: f64) -> impl Iterator<Item = f64> {
        self.lines.iter().flat_map(move |line| {
            let band = line.band.iter().filter(move |(at, ..)| (from..=until).contains(at));
            let tops = band.map(|&(.., high)| high).filter(|high| high.is_finite());
            line.values_within(from, until).chain(tops)
        })
    }

    /// Returns the horizontal position of each point of each line.
    pub(crate) fn positions(&self) -> Vec<f64> {
        self.lines.iter().flat_map(|line| &line.points).map(|&(at, _)| at).collect()
    }

    /// Returns whether any line of a time chart, or its band, varies between `from` and `until`.
    pub(crate) fn changes_within(&self, from: f64, until: f64) -> bool {
        self.lines.iter().any(|line| {
            let band = line.band.iter().filter(|(at, ..)| (from..=until).contains(at));
            let edges =
                band.flat_map(|&(_, low, high)| [low, high]).filter(|edge| edge.is_finite());
            let mut values = line.values_within(from, until).chain(edges);
            let first = values.next();
            values.any(|value| Some(value) != first)
        })
    }

    /// Returns the chart's file name, which consists of lowercase letters, digits and dashes and is
    /// unique within a folder.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns whether each line is drawn in its own lane.
    pub(crate) fn has_lanes(&self) -> bool {
        self.unit == YES_OR_NO
    }

    /// Returns the width in pixels.
    pub(crate) fn width(&self) -> u32 {
        match self.kind {
            ChartKind::Drawing(width, _) => width,
            _ if self.is_of_sweep => COLUMN_WIDTH,
            _ => WIDTH,
        }
    }

    /// Returns the left and the right edge of the contents, in pixels.
    pub(crate) fn edges(&self) -> (f64, f64) {
        let margin = if self.is_of_sweep { draw::MARGIN / 2.0 } else { draw::MARGIN };
        (margin, f64::from(self.width()) - margin)
    }

    /// Renders the chart as an SVG document, 1200 pixels wide unless it shows a large network.
    pub fn svg(&self) -> String {
        self.render().svg
    }

    /// Lays out the chart and renders its SVG document.
    pub(crate) fn render(&self) -> RenderedChart<'_> {
        let (shapes, size) = draw::layout(self);
        let svg = svg(&shapes, size, &format!("{}: {}", self.title, self.subtitle));
        RenderedChart { chart: self, shapes, size, svg }
    }

    /// Returns a close-up around the most damaging fault, or `None` if there is no fault, the fault
    /// is long enough to see without a close-up, or all lines are flat around it.
    fn close_up(&self, end: f64) -> Option<Chart> {
        let fault = self.faults.get(self.close_up_fault)?;
        let (from, until) = close_up(&self.key, fault, end)?;
        let lines = if self.close_up_lines.is_empty() { &self.lines } else { &self.close_up_lines };
        let close = Chart {
            name: format!("{}-fault", self.name),
            title: format!("{}, zoomed in on: {}", self.title, fault.title()),
            kind: ChartKind::Time { from, until },
            lines: lines.clone(),
            ..self.clone()
        };
        close.changes_within(from, until).then_some(close)
    }
}

/// Returns the charts of a run's series and distributions. The charts that the catalog prioritizes
/// come first, and the remaining charts follow in the order in which the run recorded them.
pub(crate) fn series_charts(result: &RunResult) -> Vec<Chart> {
    let mut all = Vec::new();
    let until = result.sim_time.as_secs_f64().max(1e-9);
    for series in &result.charts.series {
        if !series.points.iter().any(|(_, value)| value.is_finite()) {
            continue;
        }
        let kind = ChartKind::Time { from: 0.0, until };
        let line = ChartLine::new(series.line.clone(), series.steps, series.points.clone());
        find_or_add_chart(&mut all, &series.chart, &series.unit, kind, result).lines.push(line);
    }

    for histogram in &result.charts.histograms {
        let values = ascending(histogram.values.iter().copied().filter(|value| value.is_finite()));
        if values.is_empty() {
            continue;
        }
        let shares = (0..).map(|count| f64::from(count) * 100.0 / values.len() as f64);
        let points = [0.0].iter().chain(&values).copied().zip(shares).collect();
        let line = ChartLine {
            count: histogram.count,
            ..ChartLine::new(histogram.line.clone(), true, points)
        };
        let kind = ChartKind::Distribution;
        find_or_add_chart(&mut all, &histogram.chart, &histogram.unit, kind, result)
            .lines
            .push(line);
    }

    for chart in &mut all {
        chart.close_up_fault = result.account.close_up;
    }
    let mut all = finish(all, result.sim_time.as_secs_f64());
    if let Some(first) = result.first_disturbance() {
        omit_start_up(&mut all, first, &result.catalogue);
    }
    all
}

/// Starts time charts shortly before `first_disturbance` if the values of the start-up would dwarf the
/// later ones. The chart of a probe, which `catalogue` does not know, stays as the scenario asked for it.
pub(crate) fn omit_start_up(
    charts: &mut [Chart],
    first_disturbance: SimTime,
    catalogue: &Catalogue,
) {
    let first = first_disturbance.as_secs_f64();
    for chart in charts {
        let ChartKind::Time { from: 0.0, until } = chart.kind else { continue };
        let from = first - first.min(until - first) / 10.0;
        let peak = |from| chart.values_within(from, until).fold(0.0, f64::max);
        let is_built_in = catalogue.captions().iter().any(|caption| caption.id == chart.key);
        if is_built_in && peak(0.0) >= 2.0 * peak(from) && chart.changes_within(from, until) {
            chart.kind = ChartKind::Time { from, until };
            chart.subtitle.push_str(" · start-up not shown");
        }
    }
}

/// Returns the subtitle of a run's charts: the scenario, the seed and the overrides.
pub(crate) fn run_subtitle(result: &RunResult) -> String {
    let run = format!("{} · seed {}", title_of(result), result.seed);
    result.overrides.iter().fold(run, |text, set| text + " · " + set)
}

/// Returns the chart with this name, unit and kind, creating it if necessary.
fn find_or_add_chart<'a>(
    all: &'a mut Vec<Chart>,
    chart: &str,
    unit: &str,
    kind: ChartKind,
    result: &RunResult,
) -> &'a mut Chart {
    if let Some(index) =
        all.iter().position(|other| other.key == chart && other.unit == unit && other.kind == kind)
    {
        return &mut all[index];
    }

    let mut own = file_name(chart);
    if all.iter().any(|other| other.name == own) {
        own = format!("{own}-in-{}", file_name(unit));
    }
    if all.iter().any(|other| other.name == own) {
        own.push_str("-distribution");
    }

    let (title, what) = describe(&result.catalogue, chart);
    let subtitle = run_subtitle(result);
    let steps = marked_steps(result);
    let faults = result.faults.clone();
    let empty = Chart::new(chart, title, &what, unit);
    all.push(Chart { name: own, subtitle, kind, faults, steps, ..empty });
    all.last_mut().expect("just pushed")
}

/// Returns the time in seconds and the text of each step that a chart marks. A step that repeats often is
/// marked only the first time, because its lines would hide the curves.
fn marked_steps(result: &RunResult) -> Vec<(f64, String)> {
    const REPETITIONS_MAX: usize = 30;
    let timeline = &result.timeline;
    let frequent = timeline.step_repetitions.values().filter(|times| times.len() > REPETITIONS_MAX);
    let mut unmarked = winstorm_base::SortedSet::from_iter(frequent.flatten().copied());
    for first in timeline.step_times.iter().flatten() {
        unmarked.remove(first);
    }
    let steps = timeline.notable.iter().filter(|moment| moment.by == EventOrigin::Step);
    let marked = steps.filter(|step| !unmarked.contains(&step.at));
    marked.map(|step| (step.at.as_secs_f64(), step.what.clone())).collect()
}

/// Returns the title and axis label of a chart. For an unknown chart, they are derived from its
/// name.
fn describe(catalogue: &Catalogue, chart: &str) -> (String, String) {
    if let Some(Caption { id, title, axis }) = catalogue.caption(chart) {
        return (format!("{title}{}", humanize(&chart[id.len()..])), axis.label());
    }
    let title = capitalize(&humanize(chart));
    (title.clone(), title)
}

/// Puts the charts in display order, and follows each chart with its zoomed-in view of the faults,
/// if it has one. Returns at most `CHARTS_MAX` charts.
pub(crate) fn finish(all: Vec<Chart>, until: f64) -> Vec<Chart> {
    let rank =
        |chart: &Chart| FIRST_CHARTS.iter().take_while(|first| first.id != chart.key).count();
    let mut out = Vec::new();
    for chart in sorted_by_key(all, rank) {
        let close =
            if chart.kind == ChartKind::Distribution { None } else { chart.close_up(until) };
        out.push(chart);
        out.extend(close);
    }
    out.truncate(CHARTS_MAX);
    out
}

/// Makes the file names of `charts` unique by numbering duplicates. Names come from the scenario
/// and are truncated and sanitized, so any two may collide.
pub(crate) fn with_unique_names(mut charts: Vec<Chart>) -> Vec<Chart> {
    let mut taken: SortedSet<String> = charts.iter().map(|chart| chart.name.clone()).collect();
    let mut seen = SortedSet::new();
    for chart in &mut charts {
        if !seen.insert(chart.name.clone()) {
            let mut numbered = (2..).map(|n: u32| format!("{}-{n}", chart.name));
            chart.name = numbered.find(|name| !taken.contains(name)).expect("a number is free");
            taken.insert(chart.name.clone());
        }
    }
    charts
}

/// Converts a chart's name to a file name: lowercase, with dashes for everything but letters and
/// digits.
fn file_name(chart: &str) -> String {
    let lower = chart.to_ascii_lowercase();
    let parts = lower.split(|c: char| !c.is_ascii_alphanumeric()).filter(|part| !part.is_empty());
    let name = parts.collect::<Vec<_>>().join("-");
    let name: String = name.chars().take(NAME_MAX).collect();
    if name.is_empty() { "chart".to_string() } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_close_up_shows_the_chosen_fault_and_never_a_flat_line() {
        let titles = |lows: [f64; 3]| {
            let (mut result, mut points) = (RunResult::default(), vec![(0.0, 100.0)]);
            for (from, low) in [3600.0, 7200.0, 10_800.0].into_iter().zip(lows) {
                let (name, until) = (format!("cut at {from}"), from + 20.0);
                let at = |secs: f64| SimTime(secs as u64 * 1_000_000_000);
                let (start, end) = (at(from), at(until));
                result.faults.push(FaultSpan {
                    name,
                    from: start,
                    until: end,
                    ..FaultSpan::default()
                });
                points.extend([(from + 1.0, low), (until, 100.0)]);
            }
            let (chart, line, unit) = ("resolution".into(), "all".into(), "%".into());
            result.charts.series.push(winstorm_scenario::metrics::Series {
                chart,
                line,
                unit,
                steps: true,
                points,
            });
            result.sim_time = winstorm_base::SimDuration::from_secs(36_000);
            result.account.close_up = 1;
            Vec::from_iter(series_charts(&result).into_iter().map(|chart| chart.title))
        };
        assert!(titles([90.0, 10.0, 100.0])[1].ends_with("cut at 7200"));
        assert_eq!(titles([100.0; 3]).len(), 1);
    }

    #[test]
    fn no_two_charts_share_a_file() {
        let long =
            "the machine room in the cellar of the old building, which is under water twice a year";
        let names = [
            long,
            &format!("{long}: detection time"),
            long,
            "A b",
            "a-b",
            "a b 2",
            "a  b",
            "",
            "!",
        ];
        let charts = names.map(|name| Chart::new(name, String::new(), "", "s"));
        let charts = with_unique_names(charts.to_vec());
        let files: SortedSet<String> =
            charts.iter().map(|c| c.name().to_ascii_lowercase()).collect();
        assert_eq!(files.len(), names.len(), "{files:?}");
        assert!(files.iter().all(|name| name.len() < 100), "{files:?}");
        assert_eq!([3, 5].map(|n| charts[n].name()), ["a-b", "a-b-2"], "unique names are kept");
    }
}
