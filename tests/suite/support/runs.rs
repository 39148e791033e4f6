//! Loads and runs scenarios within the test process. `lab` has the helpers that the tests of other
//! crates use too.

use crate::lab;
use std::path::Path;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_explore::RunOptions;
use winstorm_report::{Style, SummaryExtras};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::RunResult;

fn owned(overrides: &[&str]) -> Vec<String> {
    overrides.iter().map(ToString::to_string).collect()
}

/// Loads a scenario that names no other files. Returns the rendered diagnostics if it is invalid.
pub(crate) fn try_load(text: &str, overrides: &[&str]) -> Result<Arc<Plan>, String> {
    let no_files = |_: &str| Err("no such file".to_string());
    winstorm_scenario::load(&lab::plugins(), "case.toml", text, &owned(overrides), &no_files)
        .map(Arc::new)
        .map_err(|errors| errors.to_string())
}

/// Returns the rendered diagnostics of a scenario that must be rejected.
#[track_caller]
pub(crate) fn errors_of(text: &str) -> String {
    try_load(text, &[]).expect_err(text)
}

/// Returns the loader's rendered warnings for a valid scenario.
pub(crate) fn warnings_of(text: &str) -> String {
    lab::plan(text).notes.iter().map(|note| note.rendered.as_str()).collect()
}

/// Loads a valid scenario file.
pub(crate) fn plan_of(path: impl AsRef<Path>, overrides: &[&str]) -> Arc<Plan> {
    Arc::new(lab::file_plan(path, &owned(overrides)))
}

pub(crate) fn run_plan(plan: &Arc<Plan>, options: RunOptions<'_>) -> RunResult {
    winstorm_explore::run("case.toml", plan, options).expect("a valid plan runs")
}

/// Runs a plan to its end with its own seed.
pub(crate) fn run_default(plan: &Arc<Plan>) -> RunResult {
    run_plan(plan, RunOptions::default())
}

pub(crate) fn with_seed<'a>(seed: u64) -> RunOptions<'a> {
    RunOptions { seed: Some(seed), ..RunOptions::default() }
}

/// Returns options that stop a run at `time`.
pub(crate) fn stop_at<'a>(time: SimTime) -> RunOptions<'a> {
    RunOptions { until: Some(time), ..RunOptions::default() }
}

/// Parses a time such as `02:00` or `5min`.
pub(crate) fn time_at(text: &str) -> SimTime {
    winstorm_scenario::parse_moment(text).expect("a valid time")
}

/// Returns the full summary of a run, without colors.
pub(crate) fn summary_of(result: &RunResult, width: usize) -> String {
    let extras = SummaryExtras { verbose: true, ..SummaryExtras::default() };
    winstorm_report::text(result, &extras, Style { colour: false, width })
}
