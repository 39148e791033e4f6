//! The share of runs that have converged, against the time since the repair.
//!
//! Each line is the empirical distribution of the convergence times of one setting. A run that ended
//! before it converged stays in the total and never counts as converged, so the line is a lower bound
//! from the time at which the first such run ended. A run without a convergence time, because its fault did
//! not occur or winstorm failed, is not in the total.

use super::titles::{distinct_settings, empty_chart, unmarked};
use crate::charts::axis::Axis;
use crate::charts::chart::{Chart, ChartKind, ChartLine, Unfinished};
use crate::format::{grouped, pluralize};
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::statistics::{Bounds, ComparedMetric, Statistic};
use winstorm_scenario::metrics::faults::CONVERGENCE_TIME;

/// The most settings that all get a line. More lines could not be told apart.
const LINES_MAX: usize = 8;
/// The number of settings that stand for a sweep with more.
const SELECTED_LINES: usize = 5;

pub(super) fn is_convergence_time(metric: &ComparedMetric) -> bool {
    CONVERGENCE_TIME.parts(&metric.key).is_some() && metric.statistic != Statistic::Median
}

/// Returns the chart of the convergence time `metric`.
pub(super) fn chart(sweep: &Sweep, metric: &ComparedMetric) -> Chart {
    let title = format!("{}: share of converged runs", metric.name);
    let mut chart = empty_chart(sweep, &format!("{} share", unmarked(metric)), title);
    chart.kind = ChartKind::Shares;
    (chart.axis_label, chart.unit) = ("Runs that have converged".into(), "%".into());

    let mut settings = distinct_settings(sweep, metric);
    let runs: usize = settings.iter().map(|&(setting, _)| sweep.rows_of(setting).len()).sum();
    let measured: usize = settings.iter().map(|&(setting, _)| metric.values(setting).len()).sum();
    if measured < runs {
        let (lacking, runs) = (grouped((runs - measured) as u64), pluralize(runs as u64, "run"));
        chart.notes.push(format!("left out: {lacking} of {runs}, without a convergence time"));
    }
    settings.retain(|&(setting, _)| !metric.values(setting).is_empty());
    let count = settings.len();
    if count > LINES_MAX {
        let median = |setting| metric.spread(setting).map_or(0.0, |spread| spread.median.high);
        settings.sort_by(|a, b| median(a.0).total_cmp(&median(b.0)));
        let ranks = (0..SELECTED_LINES).map(|line| line * (count - 1) / (SELECTED_LINES - 1));
        settings = ranks.map(|rank| settings[rank].clone()).collect();
        chart.notes.push(format!(
            "{SELECTED_LINES} of {count} settings, evenly spaced from the lowest median to the highest"
        ));
    }

    for (setting, values) in settings {
        chart.lines.push(steps(values, metric.values(setting)));
    }
    if chart.lines.iter().any(|line| line.first_unfinished().is_some()) {
        chart.notes.push("▲ from here on a lower bound: a run ended before it converged".into());
    }
    chart.x_axis = Axis::from_zero("Time since the repair", &metric.unit, &chart.positions());
    chart
}

/// Returns the line of the runs with these convergence `times`. It has a point where the share reaches
/// a further whole percent, where the first unfinished run ended, and at the last of the times.
fn steps(setting: Vec<String>, times: &[Bounds]) -> ChartLine {
    let mut times = times.to_vec();
    times.sort_by(|a, b| a.low.total_cmp(&b.low));
    let mut line = ChartLine::of_setting(setting);
    if times[0].low > 0.0 {
        line.points.push((0.0, 0.0));
        line.unfinished.push(Unfinished::default());
    }
    let (mut converged, mut unfinished, mut plotted) = (0, 0, None);
    for equal in times.chunk_by(|a, b| a.low == b.low) {
        let exact = equal.iter().filter(|time| time.is_exact()).count();
        converged += exact;
        unfinished += equal.len() - exact;
        let state = Some((converged * 100 / times.len(), unfinished > 0));
        if state != plotted || converged + unfinished == times.len() {
            plotted = state;
            line.points.push((equal[0].low, converged as f64 * 100.0 / times.len() as f64));
            let lower_bounds = if unfinished > 0 { vec!["share"] } else { Vec::new() };
            line.unfinished.push(Unfinished { runs: unfinished as u64, lower_bounds });
        }
    }
    line
}
