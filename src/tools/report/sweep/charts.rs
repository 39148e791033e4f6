//! The charts of a sweep: how each important metric depends on the setting, the share of runs that have
//! converged, and the median of each time series over all runs.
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
use super::titles::{
    distinct_settings, empty_chart, quantity_name, setting_titles, setting_values, subtitle,
    unmarked,
};
use super::{converged, losses};
use crate::charts::chart::{Chart, ChartLine, Placement, finish, omit_start_up, with_unique_names};
use crate::charts::strips::{Panel, Strip};
use crate::files::set::FileSet;
use crate::format::{duration, sorted_by_key, unique_in_order};
use winstorm_explore::studies::results::sampled::{CELLS, SampledSeries, close_up};
use winstorm_explore::studies::results::sweep::{CommonFaults, Sweep};
use winstorm_results::labels::capitalize;
use winstorm_results::statistics::{ComparedMetric, EVERY_SETTING, ascending, is_detail, quantile};
use winstorm_scenario::metrics::catalogue::vacant_subject;
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::lookups::ALL_SITES_LINE;
use winstorm_scenario::metrics::{Catalogue, FaultSpan, ValueAxis, catalogue};

/// The maximum number of key metrics that have a chart among the main files.
const KEY_METRICS_MAX: usize = 2;
/// The maximum number of further metrics that have a chart among all files.
const METRICS_MAX: usize = 10;
/// The maximum number of time charts.
const TIME_CHARTS_MAX: usize = 10;
/// The maximum number of settings whose lines are drawn on top of each other. More lines and their
/// bands would cover each other, so each gets its own row.
pub(super) const OVERLAID_MAX: usize = 4;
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
    // Two figures that were chosen to be weighed against each other open the page side by side.
    let leading = if has_chosen_metrics { charts.len().clamp(1, KEY_METRICS_MAX) } else { 1 };
    if has_chosen_metrics && files == FileSet::All {
        charts.extend(report.key.iter().filter(|metric| !varies(metric)).map(chart));
    }
    charts.extend(convergence_charts(report, files));
    match files {
        _ if has_chosen_metrics => {}
        FileSet::Main => {
            charts.extend(losses::chart(sweep, metrics));
            charts.extend(main_time_chart(report));
        }
        FileSet::All => {
            charts.extend(losses::chart(sweep, metrics));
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
    if !report.key.is_empty() {
        for chart in charts.iter_mut().take(leading) {
            chart.placement = Placement::Lead;
        }
    }
    with_unique_names(charts)
}

/// Returns the share of converged runs for each convergence time that was chosen with `--metric`. Without
/// that option, the main files have it for the most important one.
fn convergence_charts(report: &SweepReport<'_>, files: FileSet) -> Vec<Chart> {
    let mut metrics = Vec::from_iter(&report.key);
    let mut most = usize::MAX;
    if report.extras.metrics.is_empty() {
        metrics.extend(report.metrics.iter().filter(|metric| !metric.is_among(&report.key)));
        most = if files == FileSet::Main { 1 } else { TIME_CHARTS_MAX };
    }
    let is_wanted = |metric: &ComparedMetric| files == FileSet::All || !metric.is_constant();
    metrics.retain(|metric| converged::is_convergence_time(metric) && is_wanted(metric));
    metrics.iter().take(most).map(|metric| converged::chart(report.sweep, metric)).collect()
}

/// Returns the one time chart that is among the main files: that of the correct lookups, or else that of
/// the hosts found, or else the first. In a comparison, a chart whose lines have been merged into one
/// does not qualify. A sweep that is about convergence has its share of converged runs instead.
fn main_time_chart(report: &SweepReport<'_>) -> Option<Chart> {
    if report.key.first().is_some_and(converged::is_convergence_time) {
        return None;
    }
    let is_compared = report.sweep.combinations.len() > 1;
    over_time(report.sweep)
        .into_iter()
        .filter(|chart| !is_compared || chart.lines.len() > 1)
        .min_by_key(|chart| {
            (chart.key != CORRECT_LOOKUPS_CHART, chart.key != catalogue::HOSTS_FOUND.id)
        })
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
    let panels = vec![panel(sweep, metric)];
    Chart { panels, ..empty_chart(sweep, unmarked(metric), capitalize(&metric.name)) }
}

pub(super) fn panel(sweep: &Sweep, metric: &ComparedMetric) -> Panel {
    let mut strips = Vec::new();
    for (setting, values) in distinct_settings(sweep, metric) {
        let interval = metric.spread(setting).map(|spread| spread.interval);
        let note = strip_note(sweep, metric, setting);
        strips.push(Strip::new(values, metric.values(setting), interval, note));
    }
    Panel::new(&quantity_name(sweep, metric), &metric.unit, strips)
}

/// Returns the lines of text below the strip of `setting`.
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

/// Returns a time chart for each of [`TimeCharts::series`], with the median of each setting's runs.
fn over_time(sweep: &Sweep) -> Vec<Chart> {
    let durations = sweep.combinations.iter().map(|setting| setting.duration.as_secs_f64());
    let builder = TimeCharts {
        sweep,
        has_several_runs: (0..sweep.combinations.len()).any(|index| sweep.rows_of(index).len() > 1),
        until: durations.fold(0.0, f64::max),
        faults: common_faults(sweep),
    };

    let mut charts = Vec::from_iter(builder.series().into_iter().map(|key| builder.chart(key)));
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
    /// Whether any setting has more than one run.
    has_several_runs: bool,
    /// The end of the longest run, in seconds.
    until: f64,
    faults: Vec<FaultSpan>,
}

impl TimeCharts<'_> {
    /// Returns the series to draw. Those that repeat for each server or site are left to the charts of a
    /// run, and the share of [`converged`] runs stands for those of the servers' databases.
    fn series(&self) -> Vec<SeriesKey<'_>> {
        let lines = self.sweep.rows.iter().flat_map(|row| &row.lines);
        let keys = unique_in_order(lines.map(SeriesKey::of));
        let is_wanted = |key: &SeriesKey<'_>| {
            if !catalogue::is_quantity(key.unit) {
                // Only a quantity has a median. Single runs are compared by when no host had a role.
                return !self.has_several_runs && vacant_subject(key.line).is_some();
            }
            let is_repeated = keys.iter().filter(|other| other.chart == key.chart).count() > 1;
            // A series without a caption is one that the scenario has asked for.
            let is_probe = self.sweep.catalogue.caption(key.chart).is_none();
            (!is_repeated || is_probe || key.line == ALL_SITES_LINE)
                && key.chart != catalogue::DIFFERING_RECORDS.id
        };
        keys.iter().copied().filter(is_wanted).collect()
    }

    fn chart(&self, key: SeriesKey<'_>) -> Chart {
        let sweep = self.sweep;
        let mut chart =
            Chart::over_time(&sweep.catalogue, key.chart, key.line, key.unit, self.until);
        (chart.is_of_sweep, chart.setting_titles) = (true, setting_titles(sweep));
        if let Some(title) = vacancy_title(&sweep.catalogue, key) {
            chart.title = title;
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
        self.add_lines(&mut chart, key);
        chart
    }

    /// Adds the median of a series under each setting to `chart` and to its close-up.
    fn add_lines(&self, chart: &mut Chart, key: SeriesKey<'_>) {
        for (index, setting) in self.sweep.combinations.iter().enumerate() {
            let empty = ChartLine::of_setting(setting_values(self.sweep, index));
            let median = |span| median_line(self.sweep, index, key, span, empty.clone());
            let end = setting.duration.as_secs_f64();
            let fault = self.faults.get(chart.close_up_fault);
            let close = fault.and_then(|fault| close_up(key.chart, fault, end)).and_then(median);

            // A setting without data gets an empty line, so that the other lines keep their colors.
            let whole = median((0.0, end)).unwrap_or(empty);
            chart.close_up_lines.push(close.unwrap_or_else(|| whole.clone()));
            chart.lines.push(whole);
        }
    }

    /// Merges equal lines, and adds the notes.
    fn tidy(&self, chart: &mut Chart) {
        if chart.lines.len() > 1
            && are_all_equal(&chart.lines)
            && are_all_equal(&chart.close_up_lines)
        {
            chart.has_rows = false;
            for lines in [&mut chart.lines, &mut chart.close_up_lines] {
                lines.truncate(1);
                lines[0].name = EVERY_SETTING.to_string();
                lines[0].setting = vec![EVERY_SETTING.to_string()];
            }
        }
        if self.has_several_runs {
            chart.notes.push("shade: 10th to 90th percentile".into());
        }
        if self.sweep.combinations.iter().any(|setting| setting.faults == CommonFaults::Different) {
            chart.notes.push("fault times differ between runs".into());
        }
    }
}

/// Returns whether all `lines` have the same points and bands, including their gaps.
fn are_all_equal(lines: &[ChartLine]) -> bool {
    let numbers = |line: &ChartLine| {
        // A gap is NaN, which equals itself only as bits.
        let bits = |(index, &(at, _))| (at, line.values_at(index).map(f64::to_bits));
        Vec::from_iter(line.points.iter().enumerate().map(bits))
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
    let values = lines().flat_map(|line| (0..line.points.len()).flat_map(|i| line.values_at(i)));
    let mut values = values.filter(|value| value.is_finite());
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

/// Fills the empty `line` with the median of a series across all runs of `combination`. `span`
/// is the time range of the chart. Returns `None` if there is nothing to draw.
fn median_line(
    sweep: &Sweep,
    combination: usize,
    key: SeriesKey<'_>,
    span: (f64, f64),
    mut line: ChartLine,
) -> Option<ChartLine> {
    let same = |series: &&SampledSeries| SeriesKey::of(series) == key && series.has_span(span);
    let rows = sweep.rows_of(combination).iter();
    let runs: Vec<&SampledSeries> = rows.filter_map(|row| row.lines.iter().find(same)).collect();
    let first = runs.first()?;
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
    fn the_csv_of_a_time_chart_leaves_out_the_start_up_as_the_picture_does() {
        let points = vec![(0.0, 90.0), (10.0, 0.0), (120.0, 3.0), (210.0, 0.0)];
        let series = [Series { points, ..series("queue", "wins", "requests") }];
        let mut sweep = with_faults(&series, &[vec![]], 240);
        sweep.rows[0].first_disturbance = Some(winstorm_base::SimTime(100_000_000_000));
        let charts = over_time(&sweep);
        assert!(charts[0].subtitle.ends_with("start-up not shown"));
        let files = crate::charts::chart::chart_files(vec![charts[0].render()], FileSet::Main);
        insta::assert_snapshot!(String::from_utf8_lossy(&files[1].1), @r"
        Runs,Simulated time (s),Requests waiting
        1,90.0,0.0
        1,120.0,3.0
        1,210.0,0.0
        ");
    }

    #[test]
    fn series_that_repeat_for_each_server_or_site_have_no_chart() {
        let lines = [
            ("names-known", "wins-a", "names"),
            ("names-known", "wins-b", "names"),
            ("differing-records", "", "records"),
            ("resolution", "north", "%"),
            ("resolution", ALL_SITES_LINE, "%"),
            ("queue", "wins-a", "requests"),
            ("owners-mars", "billing: (none)", catalogue::YES_OR_NO),
            ("probe-load", "a", "1"),
            ("probe-load", "b", "1"),
        ];
        let series = lines.map(|(chart, line, unit)| series(chart, line, unit));
        let charts = over_time(&with_faults(&series, &[vec![], vec![]], 240));
        assert_eq!(
            Vec::from_iter(charts.iter().map(Chart::name)),
            ["resolution-all-sites-within-1-s", "queue-wins-a", "probe-load-a", "probe-load-b"]
        );
    }
}
