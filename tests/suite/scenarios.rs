//! Checks that every shipped scenario runs to completion, passes all expectations, and reproduces
//! `tests/digests.txt` in every build.
//!
//! Fast scenarios are also run twice and compared, as all are in `.ci/run`. An unoptimized build
//! runs only the small size of scenarios that define one, and skips long scenarios.
//!
//! Two threads share the scenarios. All failures are listed at the end with their reasons.

use crate::lab;
use crate::lab::digests::{Outcome, Run, compare, events_of, on_two_threads, refreshes};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_explore::{RunOptions, run};
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Plan, SMALL, load_file};

/// Scenarios with more events than this are run twice only in optimized builds.
const EVENTS_TWICE_MAX: u64 = 2_000;

/// The value in the time column of `tests/digests.txt` for a complete run.
const END: &str = "end";

/// The value in the time column for a complete run at a scenario's small size.
const SMALL_END: &str = "small";

/// Scenarios with more events than this run only in optimized builds such as that of `.ci/run`,
/// which are ten times faster.
const EVENTS_MAX: u64 = 50_000;

/// Returns `true` if this build skips the scenario and leaves it to optimized builds.
pub fn is_left_out(path: &Path) -> bool {
    !in_full_size() && events_of(&path.display().to_string()).is_some_and(|n| n > EVENTS_MAX)
}

/// Returns `true` if scenarios run at full size even if they define a small one: in optimized
/// builds, and when refreshing the digests.
fn in_full_size() -> bool {
    !cfg!(debug_assertions) || refreshes()
}

fn once(name: &str, plan: &Arc<Plan>) -> RunResult {
    run(name, plan, RunOptions::default()).expect("a plan without mistakes makes a world")
}

/// Returns the sizes at which this build runs a scenario, as they are labeled in
/// `tests/digests.txt`.
fn sizes(path: &Path) -> Vec<(PathBuf, &'static str)> {
    // A load failure is reported later, when the scenario is run.
    let has_small = load_file(&winstorm::plugins(), path, &[]).is_ok_and(|plan| plan.has_small);
    let whole = (in_full_size() || !has_small && !is_left_out(path)).then_some(END);
    let small = has_small.then_some(SMALL_END);
    whole.into_iter().chain(small).map(|size| (path.to_owned(), size)).collect()
}

/// Runs a scenario. Returns its problems, the outcome of the run, and the metrics that it recorded.
fn examine(
    (path, size): &(PathBuf, &str),
) -> (Vec<String>, Option<(Run, Outcome)>, BTreeSet<&'static str>) {
    let name = path.display().to_string();
    let overrides = if *size == SMALL_END { vec![SMALL.into()] } else { Vec::new() };
    let plan = match load_file(&winstorm::plugins(), path, &overrides) {
        Ok(plan) => Arc::new(plan),
        Err(errors) => return (vec![format!("{name}:\n{errors}")], None, BTreeSet::new()),
    };
    let result = once(&name, &plan);
    let mut wrong = Vec::new();
    for expectation in result.expectations.iter().filter(|e| e.verdict != Verdict::Pass) {
        let (verdict, detail) = (expectation.verdict, &expectation.detail);
        wrong.push(format!("{name}: \"{}\": {verdict:?}: {detail}", expectation.name));
    }
    if result.expectations.is_empty() {
        wrong.push(format!("{name} expects nothing"));
    }
    if result.events <= EVENTS_TWICE_MAX || !cfg!(debug_assertions) {
        let again = once(&name, &plan);
        if again.digest != result.digest || again.host_digests != result.host_digests {
            let digests = [result.digest, again.digest];
            wrong.push(format!("{name} ran differently the second time: {digests:016x?}"));
        }
        if again.metrics != result.metrics || again.expectations != result.expectations {
            wrong.push(format!("{name} was measured differently the second time"));
        }
    }
    let mut recorded = BTreeSet::new();
    for measure in &result.metrics {
        match winstorm::plugins().catalogue().find(&measure.name) {
            Some(definition) if definition.unit == measure.unit => {
                recorded.insert(definition.name);
            }
            _ => wrong.push(format!("{name}: {} is not in `winstorm measures`", measure.name)),
        }
    }
    let run = (name, size.to_string(), result.seed);
    (wrong, Some((run, (result.events, result.digest))), recorded)
}

#[test]
fn every_shipped_scenario_holds_and_is_reproducible() {
    let files = lab::running_scenarios();
    assert!(files.len() >= 9, "only {} scenarios found", files.len());
    let runs: Vec<_> = files.iter().flat_map(|path| sizes(path)).collect();
    let (mut wrong, mut outcomes, mut recorded) = (Vec::new(), BTreeMap::new(), BTreeSet::new());
    for (complaints, outcome, metrics) in on_two_threads(&runs, examine) {
        wrong.extend(complaints);
        outcomes.extend(outcome);
        recorded.extend(metrics);
    }
    if in_full_size() {
        let plugins = winstorm::plugins();
        let listed =
            plugins.catalogue().metrics().filter(|definition| !recorded.contains(definition.name));
        wrong.extend(listed.map(|definition| format!("no scenario records {}", definition.name)));
    }
    // The file also has lines for full-size runs that this build skips.
    let is_run = |name: &str| runs.iter().any(|run| run.1 == END && run.0 == Path::new(name));
    let is_left = |name: &str| !is_run(name) && files.iter().any(|path| path == Path::new(name));
    wrong.extend(compare(&outcomes, |(name, until, _)| {
        until == SMALL_END || until == END && !is_left(name)
    }));
    assert!(wrong.is_empty(), "\n{}\n", wrong.join("\n"));
}
