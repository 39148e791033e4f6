//! What people read of a sweep: tables, one page, charts, and the text on the terminal.
//!
//! Everything is a function of [`crate::measure::sweep::Sweep`] alone, and `summary.json`, `runs.csv`,
//! `failures.csv` and `series.csv` hold all of it: what is read back from them gives the same files again,
//! byte for byte.

mod charts;
mod compare;
mod contrasts;
mod csv;
mod json;
mod losses;
mod page;
mod reach;
mod rows;
mod stats;
mod tables;
mod text;

pub use charts::{is_measured, printed_name};
pub use compare::compare_sweeps;
pub use csv::row as csv_row;
pub(super) use json::SweepHeader;
pub use json::sweep_json;
pub(super) use rows::unfinished;
pub use rows::{RowWriter, take_rows};
pub use tables::{ReadError, read_sweep};
pub(super) use tables::{measure_cells, measure_columns, run_files, singles, verdict_of};
pub use text::sweep_text;

use super::Chart;
use super::command::{command, failure_option, run_command};
use super::format::{grouped, so_many};
use crate::measure::failures::FailureGroup;
use crate::measure::sweep::Sweep;

/// The files of a sweep as names relative to its folder, and their bytes. `chosen` are the measures that
/// get a chart: names, or beginnings of names that end in `*`; those that matter most if there are none.
/// `completing` are the commands that make what the sweep lacks.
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
        ("series.csv".to_string(), tables::series_csv(sweep).into_bytes()),
        ("runs.parquet".to_string(), super::parquet::runs_parquet(sweep)),
    ];
    files.extend(tables::impact_files(sweep));
    files.extend(charts.iter().flat_map(Chart::files));
    files
}

/// What an incomplete sweep lacks.
fn missing(sweep: &Sweep) -> Option<String> {
    let (missing, planned) = (sweep.missing(), so_many(sweep.planned(), "run"));
    let are = if missing == 1 { "is" } else { "are" };
    (missing > 0).then(|| format!("not complete: {} of {planned} {are} missing", grouped(missing)))
}

/// The command that repeats a run.
fn again(sweep: &Sweep, combination: usize, seed: u64) -> String {
    let combination = &sweep.combinations[combination];
    run_command(&combination.scenario, seed, &combination.overrides, None)
}

/// The command that says why the first run of a group failed that way.
fn why(sweep: &Sweep, group: &FailureGroup) -> String {
    let (c, seed) = (group.combination as usize, group.first_seed);
    let has_several = sweep.rows_of(c).iter().any(|row| row.seed == seed && row.failures.len() > 1);
    let which = has_several.then(|| failure_option(&group.expectation));
    let combination = &sweep.combinations[c];
    command("why", &combination.scenario, ["--seed", &seed.to_string()], &combination.overrides)
        + &which.unwrap_or_default()
}
