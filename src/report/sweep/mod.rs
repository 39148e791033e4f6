//! Reports on a sweep: tables, an HTML page, charts and the terminal summary.
//!
//! Everything is a function of [`winstorm_scenario::metrics::sweep::Sweep`] alone, all of which is
//! stored in `rows.jsonl`. Reading that file back reproduces the same files byte for byte.

mod advice;
mod charts;
mod compare;
mod contrasts;
mod json;
mod long;
mod losses;
mod page;
mod reach;
mod rows;
mod stats;
mod tables;
mod text;

pub use charts::{is_measured, printed_name};
pub use compare::compare_sweeps;
pub(super) use json::SweepHeader;
pub use json::sweep_json;
pub(super) use rows::unfinished_sweep_message;
pub use rows::{ReadError, RowWriter, read_sweep, resume_rows};
pub use text::sweep_text;

use super::Chart;
use winstorm_scenario::metrics::sampled::sample;
use winstorm_scenario::metrics::sweep::{
    Combination, CommonFaults, FinishedRun, Sweep, VERSION, distinct,
};
use winstorm_scenario::metrics::{ExpectationResult, RunResult};

/// Renders the files of a sweep as (relative name, contents).
///
/// `chosen` selects the metrics to chart, by name or by a prefix followed by `*`; if it is empty,
/// the most important ones are charted. `completing` lists the commands that execute the missing
/// runs.
pub fn sweep_files(
    sweep: &Sweep,
    chosen: &[String],
    completing: &[String],
) -> Vec<(String, Vec<u8>)> {
    let charts = charts::charts(sweep, chosen);
    let mut files = vec![
        ("report.html".to_string(), page::page(sweep, &charts, completing).into_bytes()),
        ("summary.json".to_string(), json::pretty(sweep).into_bytes()),
        ("runs.csv".to_string(), tables::runs_csv(sweep).into_bytes()),
        ("failures.csv".to_string(), tables::failures_csv(sweep).into_bytes()),
    ];
    files.extend(tables_of(sweep));
    files.extend(charts.iter().flat_map(Chart::files));
    files
}

/// Renders the tables of a single run, which have the same format as those of a sweep.
pub(super) fn run_files(result: &RunResult) -> Vec<(String, Vec<u8>)> {
    tables_of(&whole_run(result))
}

/// Renders the files common to runs and sweeps.
fn tables_of(sweep: &Sweep) -> Vec<(String, Vec<u8>)> {
    let mut files = long::long_tables(sweep);
    files.push((rows::ROWS.to_string(), rows::all_rows(sweep).into_bytes()));
    files.extend(tables::impact_csv(sweep).map(|table| ("impact.csv".into(), table.into_bytes())));
    files
}

/// Converts a run to a sweep over its single seed.
fn whole_run(result: &RunResult) -> Sweep {
    let combination = Combination {
        scenario: result.scenario.clone(),
        plan: None,
        version: VERSION.to_string(),
        values: Vec::new(),
        overrides: result.overrides.clone(),
        changes: Vec::new(),
        duration: result.sim_time,
        faults: CommonFaults::Unknown,
    };
    let titles: Vec<String> = result.expectations.iter().map(ExpectationResult::title).collect();
    let expectations = distinct(titles.iter().map(String::as_str));
    let seeds = result.seed..=result.seed;
    let title = result.title.clone();
    let mut sweep = Sweep::new(
        result.catalogue.clone(),
        title,
        seeds,
        Vec::new(),
        vec![combination],
        expectations,
    );
    let lines = sample(&result.series, &result.faults, result.sim_time);
    sweep.add(0, result.seed, FinishedRun::Result(Box::new(result.clone()), lines));
    sweep.finish();
    sweep
}
