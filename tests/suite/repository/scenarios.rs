//! Checks that every shipped scenario runs to completion, passes all expectations, and reproduces
//! `tests/digests.txt` in every build.
//!
//! Fast scenarios are also run twice and compared, as all are in CI. A small test runs
//! only the short scenarios and the short small sizes.
//!
//! Two threads share the scenarios. All failures are listed at the end with their reasons.

use crate::lab::{self, run_default};
use crate::support::assert_no_problems;
use crate::support::files::arg;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::{SMALL, load_file};
use winstorm_test_size::is_full_size;
use winstorm_test_support::digests::{Outcome, Run, compare, events_of, on_two_threads};
use winstorm_test_support::generated;

/// Scenarios with more events than this are run twice only at full size.
const EVENTS_TWICE_MAX: u64 = 500;

/// The value in the time column of `tests/digests.txt` for a complete run.
const END: &str = "end";

/// The value in the time column for a complete run at a scenario's small size.
const SMALL_END: &str = "small";

/// Scenarios with more events than this run only at full size.
const EVENTS_MAX: u64 = 2_000;

/// Returns `true` if the scenario is too long for the size of this test.
fn is_left_out(name: &str, size: &str) -> bool {
    !in_full_size() && events_of(name, size).is_some_and(|events| events > EVENTS_MAX)
}

/// Returns `true` if scenarios run at full size even if they define a small one: when the tests
/// do, and when regenerating the digests.
fn in_full_size() -> bool {
    is_full_size() || generated::is_regenerating()
}

/// Returns the sizes at which this test runs a scenario, as they are labeled in
/// `tests/digests.txt`.
fn sizes(path: &Path) -> Vec<(PathBuf, &'static str)> {
    // Loading is slow, so a small test relies on the digests instead. A load failure is
    // reported later, when the scenario is run.
    let has_small = if in_full_size() {
        load_file(&winstorm::plugins(), path, &[]).is_ok_and(|plan| plan.has_small)
    } else {
        events_of(arg(path), SMALL_END).is_some()
    };
    let sizes = [END].into_iter().chain(has_small.then_some(SMALL_END));
    let sizes = sizes.filter(|size| !is_left_out(&path.display().to_string(), size));
    sizes.map(|size| (path.to_owned(), size)).collect()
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
    let result = run_default(&plan);
    let mut wrong = Vec::new();
    for expectation in result.expectations.iter().filter(|e| e.verdict != Verdict::Pass) {
        let (verdict, detail) = (expectation.verdict, &expectation.detail);
        wrong.push(format!("{name}: \"{}\": {verdict:?}: {detail}", expectation.name));
    }
    if result.expectations.is_empty() {
        wrong.push(format!("{name} has no expectations"));
    }
    if result.events <= EVENTS_TWICE_MAX || is_full_size() {
        let again = run_default(&plan);
        if again.digest != result.digest || again.work.host_digests != result.work.host_digests {
            let digests = [result.digest, again.digest];
            wrong.push(format!("{name} ran differently the second time: {digests:016x?}"));
        }
        if again.metrics != result.metrics || again.expectations != result.expectations {
            wrong.push(format!("{name} had different results the second time"));
        }
    }
    let mut recorded = BTreeSet::new();
    for metric in &result.metrics {
        match winstorm::plugins().catalogue().find(&metric.name) {
            Some(definition) if definition.unit == metric.unit => {
                recorded.insert(definition.name);
            }
            _ => wrong.push(format!("{name}: {} is not in `winstorm help metrics`", metric.name)),
        }
    }
    let run = (name, size.to_string(), result.seed);
    (wrong, Some((run, (result.events, result.digest))), recorded)
}

#[test]
fn generated_digests_of_all_scenarios_are_reproduced_and_expectations_hold() {
    let files = lab::running_scenarios();
    assert!(files.len() >= 9, "only {} scenarios found", files.len());
    let runs: Vec<_> = files.iter().flat_map(|path| sizes(path)).collect();
    let (mut wrong, mut outcomes, mut recorded) = (Vec::new(), BTreeMap::new(), BTreeSet::new());
    for (problems, outcome, metrics) in on_two_threads(&runs, examine) {
        wrong.extend(problems);
        outcomes.extend(outcome);
        recorded.extend(metrics);
    }
    if in_full_size() {
        let plugins = winstorm::plugins();
        let listed =
            plugins.catalogue().metrics().filter(|definition| !recorded.contains(definition.name));
        // tests/suite/programs checks the metrics of external programs.
        let listed = listed.filter(|definition| !definition.name.starts_with("program."));
        wrong.extend(listed.map(|definition| format!("no scenario records {}", definition.name)));
    }
    wrong.extend(compare(&outcomes, |(name, until, _)| {
        [END, SMALL_END].contains(&until.as_str()) && !is_left_out(name, until)
    }));
    assert_no_problems(&wrong);
}
