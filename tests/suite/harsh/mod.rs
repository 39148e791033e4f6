//! Harsh scenarios: many overlapping faults and steps, then repairs, and then everything must work. In
//! the family `unrepaired`, everything must work again without repairs.
//!
//! A scenario is a pure function of its family and seed. `cargo xtask harsh` runs a campaign; see
//! `docs/development/testing.md`.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "a campaign uses files")]

mod excuses;
mod exemptions;
mod judge;
pub(crate) mod network;
pub(crate) mod random;
pub(crate) mod scenario;
mod values;

use judge::{Outcome, judge, shrink};
use network::Family;
use scenario::Scenario;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write;
use std::path::Path;
use winstorm_explore::{in_order, threads};
use winstorm_test_size::sized;

/// The number of failures of each kind that a campaign shrinks. The others are saved as they are.
const SHRUNK_MAX: usize = 2;

/// The name of the family without repairs, which has every kind of network.
const UNREPAIRED: &str = "unrepaired";

#[test]
fn harsh_scenarios_recover() {
    let count = sized(100, 4);
    for family in Family::ALL.map(Family::name).into_iter().chain([UNREPAIRED]) {
        let work = |seed| Some(judge(&mut draw(family, seed)));
        let mut passed = 0;
        in_order(threads(), count, work, |seed, outcome| match outcome.expect("it is drawn") {
            Outcome::Passed => passed += 1,
            Outcome::Exempt(_) => {}
            Outcome::Failed(failure) => {
                panic!("{}; run `cargo xtask harsh {family} {seed} 1`", failure.detail)
            }
        });
        assert!(4 * passed >= 3 * count, "only {passed} of {family:?} need no exemption");
    }
}

#[test]
#[ignore = "loads thousands of scenarios"]
fn every_fault_and_step_of_the_grammar_is_drawn() {
    let plugins = winstorm::plugins();
    let faults = plugins.keywords(|plugin| plugin.keywords.faults).map(|fault| fault.key.name);
    let steps = plugins.keywords(|plugin| plugin.keywords.steps).map(|step| step.key.name);
    let mut missing = BTreeSet::from_iter(faults.chain(steps));
    // The harsh networks have no programs that could reconnect.
    missing.remove("reconnect");
    for seed in 0..2000 {
        for family in Family::ALL {
            let mut scenario = Scenario::draw(family, seed);
            if scenario.entries.iter().any(|entry| missing.contains(entry.keyword)) {
                scenario.load();
                missing.retain(|&keyword| {
                    scenario.entries.iter().all(|entry| entry.keyword != keyword)
                });
            }
        }
    }
    assert!(missing.is_empty(), "teach values.rs to draw valid values for {missing:?}");
}

/// Runs or continues the campaign that `WINSTORM_HARSH` describes as `FAMILY FIRST_SEED COUNT`.
#[test]
#[ignore = "run by `cargo xtask harsh`"]
fn campaign_on_request() {
    let request = std::env::var("WINSTORM_HARSH").expect("xtask sets the variable");
    let [name, first, count] = Vec::from_iter(request.split(' '))[..] else {
        panic!("three words")
    };
    let [first, count]: [u64; 2] = [first, count].map(|number| number.parse().expect("a number"));
    let folder = winstorm_test_support::root().join(format!("out/harsh/{name}-{first}"));
    fs::create_dir_all(&folder).expect("the folder can be created");

    // The log has one line for each finished seed, in order.
    let path = folder.join("outcomes.txt");
    let mut log = fs::File::options().create(true).append(true).open(&path).expect("the log opens");
    let read_log = || fs::read_to_string(&path).expect("the log is readable");
    let done = read_log().lines().count() as u64;
    let work = |index| {
        let mut scenario = draw(name, first + done + index);
        Some((judge(&mut scenario), scenario))
    };
    let mut failures: BTreeMap<String, usize> = BTreeMap::new();
    in_order(threads(), count.saturating_sub(done), work, |_, finished| {
        let (outcome, mut scenario) = finished.expect("the scenario is drawn");
        let line = match outcome {
            Outcome::Passed => "passed\n".to_string(),
            Outcome::Exempt(reason) => format!("exempt: {reason}\n"),
            Outcome::Failed(mut failure) => {
                let seen = failures.entry(failure.kind.clone()).or_default();
                *seen += 1;
                if *seen <= SHRUNK_MAX {
                    failure = shrink(&mut scenario, failure);
                }
                save(&scenario, &failure, &folder);
                format!("FAILED: {}\n", failure.kind)
            }
        };
        log.write_all(line.as_bytes()).expect("the log is writable");
    });

    let mut totals: BTreeMap<String, u64> = BTreeMap::new();
    for line in read_log().lines() {
        *totals.entry(line.into()).or_default() += 1;
    }
    for (outcome, total) in &totals {
        println!("{total:7}  {outcome}");
    }
    let exempt = read_log().lines().filter(|line| line.starts_with("exempt")).count();
    let all: u64 = totals.values().sum();
    println!(
        "{exempt} of {all} scenarios are exempt ({:.1} %)",
        100.0 * exempt as f64 / all as f64
    );
    let has_failed = totals.keys().any(|outcome| outcome.starts_with("FAILED"));
    assert!(!has_failed, "the failing scenarios are in {}", folder.display());
}

fn draw(family: &str, seed: u64) -> Scenario {
    if family == UNREPAIRED {
        return Scenario::draw_unrepaired(seed);
    }
    let known = Family::ALL.into_iter().find(|known| known.name() == family);
    Scenario::draw(known.expect("`cargo xtask help` lists the families"), seed)
}

/// Writes a failing scenario, and the files that it may name, to `folder`.
fn save(scenario: &Scenario, failure: &judge::Failure, folder: &Path) {
    let mut text = format!("# {}\n", failure.detail.replace('\n', "\n# "));
    for setting in &scenario.settings {
        text += &format!("# Run with --set '{setting}'\n");
    }
    text += &scenario.text();
    let name = format!("{}-{}.toml", failure.kind, scenario.seed);
    for (name, text) in scenario::FILES.into_iter().chain([(name.as_str(), text.as_str())]) {
        fs::write(folder.join(name), text).expect("the folder is writable");
    }
}
