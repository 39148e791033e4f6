//! The hints in sweep reports: which runs are missing, and the commands that repeat or explain a run.

use crate::format::{grouped, pluralize};
use winstorm_explore::studies::results::failures::FailureGroup;
use winstorm_explore::studies::results::sweep::{Combination, Sweep};
use winstorm_results::command::{command, run_command, shell_line};
use winstorm_results::statistics::ComparedMetric;

/// Describes how many runs are missing, or returns `None` if the sweep is complete.
pub(super) fn missing(sweep: &Sweep) -> Option<String> {
    let (missing, planned) = (sweep.missing(), pluralize(sweep.planned(), "run"));
    let are = if missing == 1 { "is" } else { "are" };
    (missing > 0).then(|| format!("incomplete: {} of {planned} {are} missing", grouped(missing)))
}

/// Returns the command that replays one run of a sweep.
pub(super) fn replay_command(sweep: &Sweep, combination: usize, seed: u64) -> String {
    let combination = &sweep.combinations[combination];
    run_command(&combination.scenario, seed, &combination.overrides, None)
}

/// Returns the `winstorm why` command that explains `metric` in the run of `combination` that has its median.
pub(super) fn why_metric_command(
    sweep: &Sweep,
    metric: &ComparedMetric,
    combination: usize,
) -> String {
    let seed = metric.median_seed(combination).expect("the combination has a median").to_string();
    let Combination { scenario, overrides, .. } = &sweep.combinations[combination];
    let option = shell_line(&["--metric".into(), metric.key.clone()]);
    format!("{} {option}", command("why", scenario, ["--seed", &seed], overrides, None))
}

/// Returns the `winstorm why` command for the first run of a failure group.
pub(super) fn why_command(sweep: &Sweep, group: &FailureGroup) -> String {
    let (c, seed) = (group.combination as usize, group.first_seed);
    let has_several = sweep.rows_of(c).iter().any(|row| row.seed == seed && row.failures.len() > 1);
    let which = has_several.then_some(group.expectation.as_str());
    let combination = &sweep.combinations[c];
    command(
        "why",
        &combination.scenario,
        ["--seed", &seed.to_string()],
        &combination.overrides,
        which,
    )
}
