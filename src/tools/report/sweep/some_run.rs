//! Describes the results of the expectations that only some run of a sweep has to reach.

use super::advice::replay_command;
use crate::format::{grouped, pluralize};
use serde::Serialize;
use winstorm_explore::studies::results::SomeRunResult;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::statistics::label;
use winstorm_scenario::metrics::Verdict;

/// The result of one expectation under one setting, as the reports show it.
#[derive(Serialize)]
pub(super) struct SomeRunLine<'a> {
    combination: String,
    pub expectation: &'a str,
    pub verdict: Verdict,
    runs: u64,
    reached: u64,
    first_seed: Option<u64>,
    /// The command that repeats the first run that reached the condition.
    rerun: Option<String>,
    /// The expectation, after its setting if the sweep has several.
    #[serde(skip)]
    pub title: String,
    pub detail: String,
}

/// Returns the results with the worst verdicts first.
pub(super) fn some_run_lines(sweep: &Sweep) -> Vec<SomeRunLine<'_>> {
    let line = |result: SomeRunResult| {
        let SomeRunResult { combination: c, runs, reached, first_seed, verdict, .. } = result;
        let (combination, expectation) =
            (label(sweep, c), &*sweep.expectations[result.expectation]);
        let title = if sweep.axes.is_empty() {
            expectation.to_string()
        } else {
            format!("{combination}: {expectation}")
        };
        let counts = format!("reached in {} of {}", grouped(reached), pluralize(runs, "run"));
        let detail = match (first_seed, verdict) {
            (Some(seed), _) => format!("{counts}, first with seed {seed}"),
            (None, Verdict::Fail) => format!("{counts}, but at least one run must reach it"),
            (None, _) => format!("{counts}, but a run that is missing here may reach it"),
        };
        let rerun = first_seed.map(|seed| replay_command(sweep, c, seed));
        SomeRunLine {
            combination,
            expectation,
            verdict,
            runs,
            reached,
            first_seed,
            rerun,
            title,
            detail,
        }
    };
    let lines = sweep.some_run_results().into_iter().map(line);
    winstorm_base::sorted_by_key(lines, |line| std::cmp::Reverse(line.verdict))
}
