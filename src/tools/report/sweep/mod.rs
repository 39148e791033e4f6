//! Reports on a sweep: tables, an HTML page, charts and the terminal summary.
//!
//! Everything is a function of [`winstorm_explore::studies::results::sweep::Sweep`] alone, all of which is
//! stored in `rows.jsonl`. Reading that file back reproduces the same files byte for byte.

mod advice;
mod baseline;
mod charts;
mod compare;
mod contrasts;
mod curve;
mod details;
mod interactive;
mod intervals;
mod json;
mod key_metrics;
mod long;
mod losses;
mod marks;
mod metric_tables;
mod notes;
mod reach;
mod rows;
mod some_run;
mod stats;
mod suite;
mod tables;
mod text;
mod threshold;

pub use baseline::Comparison;
pub use charts::{is_measured, printed_name};
pub use compare::{are_parts, compare_sweeps};
pub use interactive::{SweepChart, sweep_charts};
pub use json::sweep_json;
pub use long::{LONG_TABLES, LongTable, write_long_tables};
pub(super) use rows::unfinished_sweep_message;
pub use rows::{ReadError, RowWriter, read_sweep, read_unfinished_part, resume_rows};
pub use stats::without_occurrence;
pub use suite::{SweptScenario, swept_suite_text};
pub use text::sweep_text;
pub use threshold::Threshold;

use super::{FileSet, SummaryExtras};
use crate::charts::chart::{Chart, RenderedChart, chart_files};
use winstorm_base::SimDuration;
use winstorm_explore::studies::results::sampled::sampled_series;
use winstorm_explore::studies::results::sweep::{
    Combination, CommonFaults, Sweep, VERSION, distinct,
};
use winstorm_scenario::metrics::{ExpectationResult, RunResult};

/// Renders the files of a sweep as (relative name, contents). The long-format tables can be too
/// large for memory, and are left to [`write_long_tables`].
pub fn sweep_files(sweep: &Sweep, extras: &SummaryExtras, set: FileSet) -> Vec<(String, Vec<u8>)> {
    files_with_page(sweep, extras, set, |report, charts| report.page(charts))
}

fn files_with_page(
    sweep: &Sweep,
    extras: &SummaryExtras,
    set: FileSet,
    page: impl Fn(&text::SweepReport<'_>, &[RenderedChart<'_>]) -> String,
) -> Vec<(String, Vec<u8>)> {
    let report = text::SweepReport::new(sweep, extras);
    let charts = charts::charts(&report, set);
    let charts = Vec::from_iter(charts.iter().map(Chart::render));
    let (page, metrics) = (page(&report, &charts), &report.metrics);
    let mut files = vec![
        ("report.html".to_string(), page.into_bytes()),
        ("summary.json".to_string(), json::pretty(sweep, metrics).into_bytes()),
        ("runs.csv".to_string(), tables::runs_csv(sweep).into_bytes()),
        ("failures.csv".to_string(), tables::failures_csv(sweep).into_bytes()),
    ];
    files.extend(tables_of(sweep));
    files.extend(chart_files(charts, set));
    files
}

/// Renders the tables of a single run, which have the same format as those of a sweep.
pub(super) fn run_files(result: &RunResult, set: FileSet) -> Vec<(String, Vec<u8>)> {
    let sweep = whole_run(result);
    let mut files = tables_of(&sweep);
    if set == FileSet::All {
        files
            .extend(LONG_TABLES.iter().map(|table| (table.file.to_string(), table.render(&sweep))));
    }
    files
}

/// Renders the files common to runs and sweeps.
fn tables_of(sweep: &Sweep) -> Vec<(String, Vec<u8>)> {
    let mut files = vec![(rows::ROWS.to_string(), rows::all_rows(sweep).into_bytes())];
    files.extend(tables::impact_csv(sweep).map(|table| ("impact.csv".into(), table.into_bytes())));
    files
}

/// Returns a combination that varies and overrides nothing.
fn plain_combination(duration: SimDuration) -> Combination {
    let (scenario, values, overrides, changes) = Default::default();
    let (version, faults) = (VERSION.to_string(), CommonFaults::Unknown);
    Combination {
        scenario,
        plan: None,
        version,
        programs: Vec::new(),
        values,
        overrides,
        changes,
        duration,
        faults,
    }
}

/// Returns a sweep of one plain combination with `runs`, whose seeds count from 1.
#[cfg(test)]
fn sweep_of(runs: Vec<RunResult>, duration: SimDuration) -> Sweep {
    let only = vec![plain_combination(duration)];
    let mut sweep = Sweep::new(Default::default(), String::new(), 1..=2, vec![], only, vec![]);
    for (seed, run) in (1..).zip(runs) {
        let lines = sampled_series(&run, duration);
        sweep.add_result(0, seed, &run, lines);
    }
    sweep.finish();
    sweep
}

/// Converts a run to a sweep over its single seed.
fn whole_run(result: &RunResult) -> Sweep {
    let (scenario, overrides) = (result.scenario.clone(), result.overrides.clone());
    let combination = Combination {
        scenario,
        overrides,
        programs: result.programs.clone(),
        ..plain_combination(result.sim_time)
    };
    let titles: Vec<String> = result.expectations.iter().map(ExpectationResult::title).collect();
    let expectations = distinct(titles.iter().map(String::as_str));
    let seeds = result.seed..=result.seed;
    let (catalogue, title) = (result.catalogue.clone(), result.title.clone());
    let mut sweep = Sweep::new(catalogue, title, seeds, vec![], vec![combination], expectations);
    sweep.expected_metrics.clone_from(&result.expected_metrics);
    let lines = sampled_series(result, result.sim_time);
    sweep.add_result(0, result.seed, result, lines);
    sweep.finish();
    sweep
}
