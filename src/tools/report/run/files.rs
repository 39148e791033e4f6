//! Renders the contents of the output folder of a run, and of `why --onset`.

use super::json::json_pretty;
use crate::charts::chart::{Chart, ChartLine, chart_files};
use crate::files::set::FileSet;
use crate::format::title_of;
use crate::page::page_with;
use crate::run::charts::charts_and_diagrams;
use crate::sections::diagnosis::when_json;
use crate::sections::timeline::timeline;
use crate::sweep::run_files;
use winstorm_base::SimTime;
use winstorm_results::json::indented;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Likelihood, RunResult};

/// Renders the files of a run as (relative name, contents). `plan` is passed to [`page()`](crate::page()).
///
/// The files are `summary.json`, `report.html`, `timeline.txt`, the tables of `docs/reference/tables.md`,
/// `rows.jsonl` (which `winstorm compare` compares) and the charts. `wall_s` is the wall time in seconds.
pub fn render_all(
    result: &RunResult,
    plan: Option<&Plan>,
    wall_s: Option<f64>,
    set: FileSet,
) -> Vec<(String, Vec<u8>)> {
    let charts = charts_and_diagrams(result, plan, set);
    let charts = Vec::from_iter(charts.iter().map(Chart::render));
    let mut files = vec![
        ("report.html".to_string(), page_with(result, plan, &charts).into_bytes()),
        ("summary.json".to_string(), json_pretty(result, wall_s).into_bytes()),
        ("timeline.txt".to_string(), timeline(result).into_bytes()),
    ];
    files.extend(run_files(result, set));
    files.extend(chart_files(charts, set));
    files
}

/// Returns the output files of `why --onset`, as (name, contents). The files are a chart of
/// the failure probability over time, with the faults shaded, and the same data as JSON.
pub fn when_files(result: &RunResult, curve: &Likelihood) -> Vec<(String, Vec<u8>)> {
    let share = |&(at, failed): &(SimTime, u32)| {
        (at.as_secs_f64(), f64::from(failed) * 100.0 / f64::from(curve.tries))
    };
    let last = curve.points.last().map_or(0.0, |(at, _)| at.as_secs_f64());
    // Leave some room after the failure, because a rise at the very edge would be invisible.
    let until = (last * 1.1).min(result.sim_time.as_secs_f64()).max(1e-9);
    let mut chart = Chart::over_time(&Default::default(), "when", "", "%", until);
    chart.title = format!("Failure probability: {}", curve.failure.title());
    let (title, seed) = (title_of(result), result.seed);
    chart.subtitle = format!("{title} · seed {seed} · {} runs per branch time", curve.tries);
    chart.axis_label = "failing runs".into();
    chart.faults =
        result.faults.iter().filter(|fault| fault.from.as_secs_f64() <= last).cloned().collect();
    let points = curve.points.iter().map(share).collect();
    chart.lines = vec![ChartLine::new("re-seeded at this time".into(), true, points)];

    let json = indented(&when_json(result, curve));
    let mut files = chart_files(vec![chart.render()], FileSet::Main);
    files.push(("when.json".to_string(), json.into_bytes()));
    files
}
