//! Runs a check on many generated scenarios, each of which has a number.
//!
//! `WINSTORM_RANDOM_SCENARIOS=2000` sets how many there are, and `WINSTORM_RANDOM_SCENARIO=17` the number
//! of the first. By itself, the latter repeats a single scenario.

use std::collections::BTreeMap;
use std::ops::Range;
use winstorm_explore::{in_order, threads};

/// Returns the numbers of the scenarios to run: `default` of them, unless the environment differs.
#[allow(clippy::disallowed_methods, reason = "the environment selects the scenarios")]
pub(crate) fn scenario_numbers(default: u64) -> Range<u64> {
    let read = |name| std::env::var(name).ok().map(|text| text.parse().expect("a number"));
    let first: Option<u64> = read("WINSTORM_RANDOM_SCENARIO");
    let count = read("WINSTORM_RANDOM_SCENARIOS").unwrap_or(first.map_or(default, |_| 1));
    let first = first.unwrap_or(1);
    first..first + count
}

/// Applies `check` to the [`scenario_numbers`] on all processors, and returns the results by number. A
/// check that panics is added to `problems`, so that it does not hide the other results.
pub(crate) fn for_each_scenario<T: Send>(
    default: u64,
    check: impl Fn(u64) -> T + Sync,
    problems: &mut Vec<(u64, String)>,
) -> BTreeMap<u64, T> {
    let numbers = scenario_numbers(default);
    let mut results = BTreeMap::new();
    let work = |index| Some(check(numbers.start + index));
    in_order(threads(), numbers.end - numbers.start, work, |index, result| match result {
        Ok(result) => _ = results.insert(numbers.start + index, result),
        Err(panic) => problems.push((numbers.start + index, panic)),
    });
    results
}

/// Writes the file `name` to the folder `WINSTORM_SAVE_SCENARIOS`, if that is set.
#[allow(clippy::disallowed_methods, reason = "the environment asks for the files")]
pub(crate) fn save_file(name: &str, text: &str) {
    if let Some(folder) = std::env::var_os("WINSTORM_SAVE_SCENARIOS") {
        std::fs::write(std::path::Path::new(&folder).join(name), text).expect("it is writable");
    }
}
