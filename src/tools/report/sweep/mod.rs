//! Reports on a sweep: tables, an HTML page, charts and the terminal summary.
//!
//! Everything is a function of [`winstorm_explore::studies::results::sweep::Sweep`] alone, all of which is
//! stored in `rows.jsonl`. Reading that file back reproduces the same files byte for byte.

mod advice;
mod baseline;
mod charts;
mod contrasts;
mod converged;
mod curve;
mod details;
mod headlines;
mod interactive;
mod json;
mod long;
mod losses;
mod metric_tables;
mod notes;
mod reach;
mod some_run;
mod suite;
mod tables;
#[cfg(test)]
mod tests;
mod text;
mod titles;

pub use baseline::Comparison;
pub use interactive::{SweepChart, sweep_charts};
pub use json::sweep_json;
pub use long::{LONG_TABLES, LongTable, write_long_tables};
pub use suite::{SweptScenario, swept_suite_text};
pub use text::sweep_text;

use super::{FileSet, SummaryExtras};
use crate::charts::chart::{Chart, RenderedChart, chart_files};
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::saved::{Format, all_rows};
use winstorm_results::statistics::whole_run;
use winstorm_scenario::metrics::RunResult;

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
pub(crate) fn run_files(result: &RunResult, set: FileSet) -> Vec<(String, Vec<u8>)> {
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
    let mut files = vec![(Format::Rows.file_name().to_string(), all_rows(sweep).into_bytes())];
    files.extend(tables::impact_csv(sweep).map(|table| ("impact.csv".into(), table.into_bytes())));
    files
}
