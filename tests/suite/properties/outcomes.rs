//! Checks a property on many generated networks, and counts those on which it could have failed.

use crate::support::campaign::{for_each_scenario, save_file};
use std::collections::BTreeMap;

/// The result of checking a property on one network.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Outcome {
    /// The property holds, and could have failed.
    Confirmed,
    /// The property holds, but could hardly have failed.
    HoldsTrivially,
    /// The premise of the property does not hold, for this reason.
    LeftOut(&'static str),
    Fails(String),
}

impl Outcome {
    pub(super) fn holds(is_exercised: bool) -> Outcome {
        if is_exercised { Outcome::Confirmed } else { Outcome::HoldsTrivially }
    }

    /// Returns a failure with all of `problems`, or [`Outcome::holds`] if there are none.
    pub(super) fn of(problems: &[String], is_exercised: bool) -> Outcome {
        if problems.is_empty() {
            Outcome::holds(is_exercised)
        } else {
            Outcome::Fails(problems.join("; "))
        }
    }
}

/// Asserts that `property` fails on no network, and is confirmed on at least `least_percent` of them.
/// There are `count` networks, unless the environment sets another number. `text` returns a scenario.
pub(super) fn check_networks(
    count: u64,
    least_percent: usize,
    property: impl Fn(u64) -> Outcome + Sync,
    text: impl Fn(u64) -> String,
) {
    let mut problems = Vec::new();
    let outcomes = for_each_scenario(count, property, &mut problems);
    let networks = outcomes.len() + problems.len();
    let mut counts: BTreeMap<Outcome, usize> = BTreeMap::new();
    for (number, outcome) in outcomes {
        match outcome {
            Outcome::Fails(problem) => problems.push((number, problem)),
            _ => *counts.entry(outcome).or_default() += 1,
        }
    }
    println!("{counts:?}");
    for (number, problem) in &problems {
        println!("network {number}: {problem}");
        save_file(&format!("{number}.toml"), &text(*number));
    }
    if let Some(&(number, _)) = problems.first() {
        panic!(
            "{} of {networks} networks fail. Repeat the first with WINSTORM_RANDOM_SCENARIO={number}:\n\n{}",
            problems.len(),
            text(number)
        );
    }
    // Shares mean nothing when a few networks are repeated.
    if networks >= count as usize {
        let confirmed = counts.get(&Outcome::Confirmed).copied().unwrap_or(0);
        assert!(100 * confirmed >= least_percent * networks, "too few are confirmed: {counts:?}");
    }
}
