//! The charts of a sweep: how each important metric depends on the setting, and the median of each time
//! series over all runs.
//!
//! A metric is drawn as a [`curve`] where that is possible, and otherwise as a strip of dots for
//! each setting. A time chart takes the median over the runs in each of the [`CELLS`] cells of a
//! series. The position of a line decides its colour, so a setting without data still gets a line,
//! and [`Chart::close_up_lines`] must stay parallel to [`Chart::lines`].
//!
//! [`is_selected`] decides which metrics a `--metric` argument stands for.

use super::contrasts::difference_charts;
use super::curve::curve;
use super::notes::differs_visibly;
use super::text::SweepReport;
use super::{losses, marks};
use crate::charts::chart::{Chart, ChartLine, Placement, finish, omit_start_up, with_unique_names};
use crate::files::set::FileSet;
use crate::format::{duration, pluralize, sorted_by_key, unique_in_order};
use winstorm_explore::studies::results::sampled::{CELLS, SampledSeries, close_up};
use winstorm_explore::studies::results::sweep::{CommonFaults, Sweep};
use winstorm_results::labels::capitalize;
use winstorm_results::statistics::{ComparedMetric, EVERY_SETTING, ascending, is_detail, quantile};
use winstorm_scenario::metrics::catalogue::vacant_subject;
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::lookups::ALL_SITES_LINE;
use winstorm_scenario::metrics::{Catalogue, FaultSpan, ValueAxis, catalogue, faults};

/// The maximum number of key metrics that have a chart among the main files.
const KEY_METRICS_MAX: usize = 2;
/// The maximum number of further metrics that have a chart among all files.
const METRICS_MAX: usize = 10;
/// The maximum number of time charts.
const TIME_CHARTS_MAX: usize = 10;
/// The maximum number of settings whose lines are drawn on top of each other. More lines and their
/// bands would cover each other, so each gets its own row.
const OVERLAID_MAX: usize = 4;
/// The same limit for the share of correct lookups, which jumps from one time window to the next.
const OVERLAID_SHARES_MAX: usize = 2;
/// The key of the chart that shows the share of correct lookups.
const CORRECT_LOOKUPS_CHART: &str = catalogue::FIRST_CHARTS[0].id;

/// Returns the charts of a sweep, of which the first opens its page.
///
/// What does not vary has no chart, unless it was chosen with `--metric` and all files are written.
pub(super) fn charts(report: &SweepReport<'_>, files: FileSet) -> Vec<Chart> {
    let SweepReport { sweep, metrics, .. } = report;
    let is_compared = sweep.combinations.len() > 1;
    let varies = |metric: &&ComparedMetric| {
        if is_compared { differs_visibly(sweep, metric) } else { !metric.is_constant() }
    };
    let chart = |metric| curve(sweep, metric).unwrap_or_else(|| strip(sweep, metric));

    let mut key = Vec::from_iter(report.key.iter().filter(varies));
    let has_chosen_metrics = !report.extras.metrics.is_empty();
    if !has_chosen_metrics {
        key.truncate(KEY_METRICS_MAX);
    }
    let mut charts = Vec::from_iter(key.iter().copied().map(chart));
    match files {
        FileSet::Main if has_chosen_metrics => {}
        FileSet::All if has_chosen_metrics => {
            charts.extend(report.key.iter().filter(|metric| !varies(metric)).map(chart));
        }
        FileSet::Main => {
            charts.extend(losses::chart(sweep, metrics, subtitle(sweep)));
            charts.extend(main_time_chart(report));
        }
        FileSet::All => {
            charts.extend(losses::chart(sweep, metrics, subtitle(sweep)));
            for metric in further_metrics(sweep, metrics) {
                if !metric.is_among(key.iter().copied()) {
                    charts.push(chart(metric));
                }
            }
            charts.extend(difference_charts(sweep, metrics));
            charts.extend(over_time(sweep));
        }
    }

    // The answer of an impact analysis is its table.
    if !report.key.is_empty()
        && let Some(first) = charts.first_mut()
    {
        first.placement = Placement::Lead;
    }
    with_unique_names(charts)
}

/// Returns the one time chart that is among the main files: the chart that suits the first key
/// metric, or else that of the hosts found, or else the first. In a comparison, a chart whose lines
/// have been merged into one does not qualify.
fn main_time_chart(report: &SweepReport<'_>) -> Option<Chart> {
    let is_about_convergence = report
        .key
        .first()
        .is_some_and(|metric| faults::CONVERGENCE_TIME.parts(&metric.key).is_some());
    let wanted =
        if is_about_convergence { catalogue::DIFFERING_RECORDS.id } else { CORRECT_LOOKUPS_CHART };
    let is_compared = report.sweep.combinations.len() > 1;
    over_time(report.sweep)
        .into_iter()
        .filter(|chart| !is_compared || chart.lines.len() > 1)
        .min_by_key(|chart| (chart.key != wanted, chart.key != catalogue::HOSTS_FOUND.id))
}

pub(crate) fn subtitle(sweep: &Sweep) -> String {
    let (seeds, same) = sweep.seeds_run();
    let settings = match (sweep.combinations.len(), same) {
        (1, _) => String::new(),
        (n, true) => format!(" · {n} settings on the same seeds"),
        (n, false) => format!(" · {n} settings, on different seeds"),
    };
    format!("{} · {}{settings}", sweep.title, pluralize(seeds, "seed"))
}

/// Returns the metrics that deserve a chart when all files are written.
fn further_metrics<'a>(sweep: &Sweep, metrics: &'a [ComparedMetric]) -> Vec<&'a ComparedMetric> {
    let wanted = metrics.iter().filter(|metric| {
        // Losses that differ between settings have a chart of their own.
        let is_elsewhere = losses::is_loss(&metric.key) && metric.depends_on_setting();
        !is_detail(&sweep.catalogue, &metric.key) && !metric.is_constant() && !is_elsewhere
    });
    // Metrics that differ only in whether they were measured make the least informative charts.
    let mut further = sorted_by_key(wanted, |metric| !metric.has_different_values());
    further.truncate(METRICS_MAX);
    further
}

/// Draws `metric` with a strip for each setting and a dot for each run.
fn strip(sweep: &Sweep, metric: &ComparedMetric) -> Chart {
    let title = capitalize(&metric.name);
    let what = metric.name.clone();
    // The name of the file does not depend on a caveat.
    let name = metric.name.strip_suffix(&metric.mark);
    let mut chart = Chart::strips(name.unwrap_or(&metric.name), title, what, &metric.unit);
    let dots = " · dots: runs; shade: 10th to 90th percentile; line: median";
    chart.subtitle = subtitle(sweep) + dots;
    for (setting, label) in metric.distinct_settings(sweep) {
        let runs = pluralize(sweep.rows_of(setting).len() as u64, "run");
        let name = if sweep.axes.is_empty() { runs } else { label };
        let note = strip_note(sweep, metric, setting);
        let estimate = metric.spread(setting).map(|spread| (spread.median, spread.interval));
        chart.add_strip(marks::series(name, metric.values(setting), estimate, note));
    }
    chart
}

/// Returns the lines of text beside the strip of `setting`.
fn strip_note(sweep: &Sweep, metric: &ComparedMetric, setting: usize) -> String {
    let Some(spread) = metric.spread(setting) else { return "not measured".to_string() };
    let mut note = format!("median {}", metric.describe(spread.median));
    // A median that is a bound is long, and already tells the worst.
    if spread.median.is_exact()
        && let Some(worst) = spread.worst
    {
        let end = if metric.better == Better::More { "lowest" } else { "highest" };
        note += &format!(", {end} {}", metric.describe_briefly(worst));
    }
    if let Some(runs) = metric.partial_coverage(sweep, setting) {
        note += &format!("\nmeasured in {runs}");
    }
    if let Some(unfinished) = spread.describe_unfinished() {
        note += &format!("\n▶ {unfinished}");
    }
    note + &format!("\n95 % CI: {}", metric.describe_interval(&spread))
}

/// The names that identify a time series in every run.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct SeriesKey<'a> {
    chart: &'a str,
    line: &'a str,
    unit: &'a str,
}

impl SeriesKey<'_> {
    fn of(series: &SampledSeries) -> SeriesKey<'_> {
        SeriesKey { chart: &series.chart, line: &series.line, unit: &series.unit }
    }
}

/// Returns time charts that show the median of each series across the runs.
///
/// If the sweep compares settings, each series gets its own chart, with a line per setting.
/// Otherwise, the series are grouped into charts as they are for a single run.
fn over_time(sweep: &Sweep) -> Vec<Chart> {
    let durations = sweep.combinations.iter().map(|setting| setting.duration.as_secs_f64());
    let builder = TimeCharts {
        sweep,
        is_compared: sweep.combinations.len() > 1,
        has_several_runs: (0..sweep.combinations.len()).any(|index| sweep.rows_of(index).len() > 1),
        until: durations.fold(0.0, f64::max),
        faults: common_faults(sweep),
    };

    let mut charts: Vec<Chart> = Vec::new();
    for key in builder.series() {
        if !builder.is_compared
            && let Some(chart) =
                charts.iter_mut().find(|chart| chart.key == key.chart && chart.unit == key.unit)
        {
            builder.add_lines(chart, key);
        } else {
            let mut chart = builder.empty_chart(key);
            builder.add_lines(&mut chart, key);
            charts.push(chart);
        }
    }

    charts.retain(|chart| !is_flat(chart));
    charts = sorted_by_key(charts, |chart| chart.key != CORRECT_LOOKUPS_CHART);
    charts.truncate(TIME_CHARTS_MAX);
    for chart in &mut charts {
        builder.tidy(chart);
    }
    let mut charts = finish(charts, builder.until);
    if let Some(first) = sweep.rows.iter().filter_map(|row| row.first_disturbance).min() {
        omit_start_up(&mut charts, first, &sweep.catalogue);
    }
    charts
}

/// The facts that all time charts of a sweep share.
struct TimeCharts<'a> {
    sweep: &'a Sweep,
    /// Whether the sweep has several settings.
    is_compared: bool,
    /// Whether any setting has more than one run.
    has_several_runs: bool,
    /// The end of the longest run, in seconds.
    until: f64,
    faults: Vec<FaultSpan>,
}

impl TimeCharts<'_> {
    /// Returns the series to draw. The order is that of the runs, so that each line has the same
    /// colour as in the charts of a single run.
    fn series(&self) -> Vec<SeriesKey<'_>> {
        let lines = self.sweep.rows.iter().flat_map(|row| &row.lines);
        let mut keys = unique_in_order(lines.map(SeriesKey::of));
        if self.has_several_runs {
            // Only a quantity has a median over the runs.
            keys.retain(|key| catalogue::is_quantity(key.unit));
        }
        if self.is_compared {
            // Settings are compared by when no host had a role, and not by which host had it.
            keys.retain(|key| {
                catalogue::is_quantity(key.unit) || vacant_subject(key.line).is_some()
            });
            // Each series gets its own chart, and the overall one comes before those of the sites.
            keys = sorted_by_key(keys, |key| key.line != ALL_SITES_LINE);
        }
        keys
    }

    fn empty_chart(&self, key: SeriesKey<'_>) -> Chart {
        let sweep = self.sweep;
        let line = if self.is_compared { key.line } else { "" };
        let mut chart = Chart::over_time(&sweep.catalogue, key.chart, line, key.unit, self.until);
        if self.is_compared && chart.has_lanes() {
            // The lanes are now those of the settings, which the label does not describe.
            chart.axis_label.clear();
            if let Some(title) = vacancy_title(&sweep.catalogue, key) {
                chart.title = title;
            }
        }
        if self.has_several_runs {
            chart.title += ", median of the runs";
        }
        chart.subtitle = subtitle(sweep);

        let is_share = key.chart == CORRECT_LOOKUPS_CHART;
        let overlaid_max = if is_share { OVERLAID_SHARES_MAX } else { OVERLAID_MAX };
        chart.has_rows = !chart.has_lanes() && sweep.combinations.len() > overlaid_max;
        if let Some(at) = common_change(sweep) {
            chart.steps.push((at, "the change begins".into()));
        }
        chart.faults = self.faults.clone();
        chart.close_up_fault = common_close_up_fault(sweep, key.chart, &self.faults);
        chart
    }

    /// Adds the median of a series under each setting to `chart` and to its close-up.
    fn add_lines(&self, chart: &mut Chart, key: SeriesKey<'_>) {
        for (index, setting) in self.sweep.combinations.iter().enumerate() {
            let name =
                if self.is_compared { setting.label(&self.sweep.axes) } else { key.line.into() };
            let median = |span| {
                let line = median_line(self.sweep, index, key, span)?;
                Some(ChartLine { name: name.clone(), ..line })
            };
            let end = setting.duration.as_secs_f64();
            let fault = self.faults.get(chart.close_up_fault);
            let close = fault.and_then(|fault| close_up(key.chart, fault, end)).and_then(median);

            // A setting without data gets an empty line, so that the other lines keep their colors.
            // That line has no entry in a legend, but a row needs its name.
            let is_row = chart.has_rows || chart.has_lanes();
            let label = if is_row { name.clone() } else { String::new() };
            let whole = median((0.0, end)).unwrap_or(ChartLine::new(label, true, Vec::new()));
            chart.close_up_lines.push(close.unwrap_or_else(|| whole.clone()));
            chart.lines.push(whole);
        }
    }

    /// Merges equal lines, drops bands that would cover each other, and completes the subtitle.
    fn tidy(&self, chart: &mut Chart) {
        if self.is_compared && are_all_equal(&chart.lines) && are_all_equal(&chart.close_up_lines) {
            chart.has_rows = false;
            for lines in [&mut chart.lines, &mut chart.close_up_lines] {
                lines.truncate(1);
                lines[0].name = EVERY_SETTING.to_string();
            }
        }
        if chart.lines.len() > OVERLAID_MAX && !chart.has_rows {
            for line in chart.lines.iter_mut().chain(&mut chart.close_up_lines) {
                line.band.clear();
            }
        } else if self.has_several_runs {
            chart.subtitle.push_str(" · shade: 10th to 90th percentile");
        }
        if self.sweep.combinations.iter().any(|setting| setting.faults == CommonFaults::Different) {
            chart.subtitle.push_str(" · fault times differ between runs");
        }
    }
}

/// Returns whether all `lines` have the same points and bands, including their gaps.
fn are_all_equal(lines: &[ChartLine]) -> bool {
    let numbers = |line: &ChartLine| {
        let points = line.points.iter().flat_map(|&(at, value)| [at, value]);
        let band = line.band.iter().flat_map(|&(_, low, high)| [low, high]);
        // A gap is NaN, which equals itself only as bits.
        Vec::from_iter(points.chain(band).map(f64::to_bits))
    };
    lines.windows(2).all(|pair| numbers(&pair[0]) == numbers(&pair[1]))
}

/// Returns a title such as `Periods in which group "files" had no owner`, if the series is true while
/// no host has a role.
fn vacancy_title(catalogue: &Catalogue, key: SeriesKey<'_>) -> Option<String> {
    let ValueAxis::Role { kind, role } = catalogue.caption(key.chart)?.axis else { return None };
    let subject = vacant_subject(key.line)?;
    Some(format!("Periods in which {kind} \"{subject}\" had no {role}"))
}

/// Returns the time in seconds at which the change of an impact analysis began, if it is the same in
/// all runs.
fn common_change(sweep: &Sweep) -> Option<f64> {
    let mut times = sweep.rows.iter().filter_map(|row| Some(row.impact.as_ref()?.since_ns));
    let first = times.next()?;
    times.all(|at| at == first).then_some(first as f64 / 1e9)
}

/// Returns `true` if all lines of the chart, including those in its close-up view, have the same
/// constant value.
fn is_flat(chart: &Chart) -> bool {
    let lines = || chart.lines.iter().chain(&chart.close_up_lines);
    let points = lines().flat_map(|line| &line.points).map(|&(_, value)| value);
    let edges = lines().flat_map(|line| &line.band).flat_map(|&(_, low, high)| [low, high]);
    let mut values = points.chain(edges).filter(|value| value.is_finite());
    let first = values.next();
    values.all(|value| Some(value) == first)
}

/// Returns the faults of the sweep if all runs had the same faults, or an empty list otherwise.
fn common_faults(sweep: &Sweep) -> Vec<FaultSpan> {
    let mut known = CommonFaults::Unknown;
    for combination in &sweep.combinations {
        match &combination.faults {
            CommonFaults::Unknown => {}
            CommonFaults::Same(spans) => known.add(spans),
            CommonFaults::Different => known = CommonFaults::Different,
        }
    }
    if let CommonFaults::Same(spans) = known { spans } else { Vec::new() }
}

/// Chooses the fault to show in a close-up of `chart`, and returns its index in `faults`.
///
/// Picks the last fault for which every run recorded close-up data, or the first fault if there is
/// none.
fn common_close_up_fault(sweep: &Sweep, chart: &str, faults: &[FaultSpan]) -> usize {
    faults.iter().rposition(|fault| has_close_up_in_every_run(sweep, chart, fault)).unwrap_or(0)
}

/// Returns whether every run that has `chart` also sampled it closely around `fault`.
fn has_close_up_in_every_run(sweep: &Sweep, chart: &str, fault: &FaultSpan) -> bool {
    sweep.rows.iter().all(|row| {
        let mut lines = row.lines.iter().filter(|line| line.chart == chart).peekable();
        if lines.peek().is_none() {
            return true;
        }
        let end = sweep.combinations[row.combination as usize].duration.as_secs_f64();
        close_up(chart, fault, end).is_some_and(|span| lines.any(|line| line.has_span(span)))
    })
}

/// Returns a chart line that shows the median of a series across all runs of `combination`. `span`
/// is the time range of the chart. Returns `None` if there is nothing to draw.
fn median_line(
    sweep: &Sweep,
    combination: usize,
    key: SeriesKey<'_>,
    span: (f64, f64),
) -> Option<ChartLine> {
    let same = |series: &&SampledSeries| SeriesKey::of(series) == key && series.has_span(span);
    let rows = sweep.rows_of(combination).iter();
    let runs: Vec<&SampledSeries> = rows.filter_map(|row| row.lines.iter().find(same)).collect();
    let first = runs.first()?;
    let mut line = ChartLine::new(String::new(), true, Vec::new());
    let mut values = Vec::new();
    for (cell, &at) in first.times()[..CELLS].iter().enumerate() {
        // Most series are steps, and keep their value for many cells, so `values` is sorted again
        // only after a change. Bits are compared because a missing value is NaN.
        let has_changed = cell == 0
            || runs.iter().any(|run| run.values[cell].to_bits() != run.values[cell - 1].to_bits());
        if has_changed {
            let in_cell = runs.iter().map(|run| f64::from(run.values[cell]));
            values = ascending(in_cell.filter(|value| value.is_finite()));
        }
        // A median is not representative if fewer than half of the runs have a value.
        let [low, middle, high] = if values.len() * 2 >= runs.len() && !values.is_empty() {
            [100, 500, 900].map(|per_mille| quantile(&values, per_mille))
        } else {
            [f64::NAN; 3]
        };
        line.points.push((at, middle));
        if runs.len() > 1 {
            line.band.push((at, low, high));
        }
    }
    line.points.iter().any(|(_, median)| median.is_finite()).then_some(line)
}

/// Formats the duration of the runs, joining different durations with "or".
pub(crate) fn run_length(sweep: &Sweep) -> String {
    let mut lengths =
        sorted_by_key(sweep.combinations.iter().map(|setting| setting.duration), |length| *length);
    lengths.dedup();
    Vec::from_iter(lengths.iter().map(|length| duration(length.as_secs_f64()))).join(" or ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::SimDuration;
    use winstorm_scenario::metrics::{PacketsHit, RunResult, Series};

    /// Returns a sweep with the given series, and one run for each list of faults.
    fn with_faults(series: &[Series], runs: &[Vec<FaultSpan>], secs: u64) -> Sweep {
        let run = |faults| {
            let mut result = RunResult { faults, ..RunResult::default() };
            result.charts.series = series.to_vec();
            RunResult {
                account: winstorm_scenario::metrics::Account::without_blame(&result),
                ..result
            }
        };
        crate::sweep::tests::sweep_of(
            runs.iter().cloned().map(run).collect(),
            SimDuration::from_secs(secs),
        )
    }

    fn series(chart: &str, line: &str, unit: &str) -> Series {
        let points = vec![(0.0, 1.0), (100.0, 2.0)];
        Series { chart: chart.into(), line: line.into(), unit: unit.into(), steps: true, points }
    }

    #[test]
    fn a_chart_close_to_a_fault_shows_that_fault() {
        let at = |secs: u64| winstorm_base::SimTime(secs * 1_000_000_000);
        let fault = |from: u64, count| FaultSpan {
            name: format!("cut at {from}"),
            from: at(from),
            until: at(from + 20),
            packets: Some(PacketsHit {
                how: winstorm_scenario::metrics::PacketEffect::Dropped,
                count,
            }),
            ..FaultSpan::default()
        };
        // A fault that lasts half of the run needs no close-up.
        let long = FaultSpan { until: at(36_000), ..fault(18_000, 1) };
        let run = |stopped: [u64; 2]| {
            vec![fault(3600, stopped[0]), fault(7200, stopped[1]), long.clone()]
        };
        let points =
            vec![(0.0, 100.0), (3605.0, 50.0), (3610.0, 100.0), (7201.0, 0.0), (7219.0, 100.0)];
        let series = [Series { points, ..series("resolution", "all", "%") }];
        let close = |runs: &[Vec<FaultSpan>]| {
            let charts = over_time(&with_faults(&series, runs, 36_000));
            let lowest = charts[1].lines[0].points.iter().map(|p| p.1).fold(100.0, f64::min);
            (charts[1].title.rsplit(": ").next().unwrap_or_default().to_string(), lowest)
        };
        let (first, second) = (("cut at 3600".to_string(), 50.0), ("cut at 7200".to_string(), 0.0));
        assert_eq!(close(&[run([0, 5])]), second, "the first one stopped nothing");
        assert_eq!(close(&[run([0, 5]), run([0, 7])]), second);
        assert_eq!(close(&[run([0, 5]), run([3, 0])]), first, "all runs have values around it");
    }

    #[test]
    fn lines_have_the_colours_of_a_run_and_numbers_of_nodes_are_not_averaged() {
        let lines = [("queue", "wins-b", "requests"), ("queue", "wins-a", "requests")];
        let mut series = lines.map(|(chart, line, unit)| series(chart, line, unit)).to_vec();
        series.push(self::series("owners-mars", "billing", catalogue::YES_OR_NO));
        let names = |charts: &[Chart]| -> Vec<Vec<String>> {
            charts.iter().map(|c| c.lines.iter().map(|l| l.name.clone()).collect()).collect()
        };
        let mut run = RunResult::default();
        run.charts.series = series.clone();
        let of_run = crate::charts(&run);
        let of_sweep = over_time(&with_faults(&series, &[vec![], vec![]], 240));
        assert_eq!(names(&of_run), [vec!["wins-b", "wins-a"], vec!["billing"]]);
        assert_eq!(names(&of_sweep), [["wins-b", "wins-a"]]);
    }
}
