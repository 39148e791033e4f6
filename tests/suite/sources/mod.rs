//! Checks the protocols, and what is said about them, against specifications, articles and public reports.

mod adapters;
mod partners;
mod statements;

use crate::lab::{run_default, try_load};
use crate::support::files::{arg, temp_file};
use crate::support::program::output_of;
use winstorm_scenario::metrics::RunResult;

fn run_with(text: &str, overrides: &[&str]) -> RunResult {
    run_default(&try_load(text, overrides).unwrap_or_else(|errors| panic!("{errors}")))
}

/// Runs `command` on a scenario, and returns all output with each run of whitespace as one space.
#[track_caller]
fn printed(code: i32, command: &str, text: &str, overrides: &[&str]) -> String {
    let (_folder, file) = temp_file("case.toml", text);
    let mut arguments = vec![command, arg(&file)];
    arguments.extend(overrides.iter().flat_map(|set| ["--set", set]));
    Vec::from_iter(output_of(code, &arguments).split_whitespace()).join(" ")
}
