//! Checks the number of allocations per event in the workloads of `cargo xtask bench`, so that a
//! change that makes them slower does not go unnoticed.

use crate::counting::allocations;
use crate::{exclusive, lab};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use winstorm_explore::{RunOptions, run};
use winstorm_scenario::{Plan, SMALL};
use winstorm_test_support::scaled;

/// A count may exceed the recorded one by this factor. A count that is lower by this factor must be
/// recorded, so that the gain is kept.
const TOLERANCE: f64 = 1.15;

fn shipped(name: &str, overrides: &[&str]) -> Arc<Plan> {
    let overrides = Vec::from_iter(overrides.iter().map(|setting| setting.to_string()));
    Arc::new(lab::file_plan(Path::new("scenarios").join(name), &overrides))
}

/// Returns the plan that stops the WINS servers of an imported site.
fn retirement() -> Arc<Plan> {
    let mut import = Command::new(env!("CARGO_BIN_EXE_winstorm"));
    let output = import.args(["import", "docs/guide/retire"]).output().expect("the program starts");
    let site = lab::plan(std::str::from_utf8(&output.stdout).expect("a scenario"));
    Arc::new(site.with_overrides(&["vary.plan=switch-off".into()]).expect("a plan of the site"))
}

#[test]
#[ignore = "slow"]
fn allocations_per_event_are_as_recorded() {
    let _turn = exclusive();
    // Each workload has a number of seeds, and its allocations per 1,000 events. These include
    // building the world and evaluating the run.
    let workloads = [
        ("main job", shipped("wins/primary-failover.toml", &[]), 1, 34),
        ("names swarm", shipped("swarms/names.toml", &[]), 20, 2740),
        ("cluster swarm", shipped("swarms/cluster.toml", &["vary.bug=nothing"]), 10, 2440),
        ("idle cluster", shipped("cluster/quiet-day.toml", &[]), 1, 15),
        ("Monday morning", shipped("storms/monday-morning.toml", &[SMALL]), 1, 1510),
        ("storm", shipped("storms/million.toml", &[SMALL]), 1, 1050),
        ("retirement", retirement(), 1, 1650),
        ("failing links", lab::plan(&scaled::failing_links(100)), 1, 272),
        ("cluster groups", lab::plan(&scaled::cluster_groups(100)), 1, 10600),
        ("registry values", lab::plan(&scaled::registry_values(500)), 1, 5120),
        ("mesh", lab::plan(&scaled::mesh(8)), 1, 1860),
    ];
    let mut changed = Vec::new();
    for (name, plan, seeds, recorded) in workloads {
        let before = allocations();
        let events = (1..=seeds).map(|seed| {
            let options = RunOptions { seed: Some(seed), ..RunOptions::default() };
            run(name, &plan, options).expect("a run").events
        });
        let events: u64 = events.sum();
        let count = (allocations() - before) as f64 * 1000.0 / events as f64;
        if !(1.0 / TOLERANCE..=TOLERANCE).contains(&(count / f64::from(recorded))) {
            changed
                .push(format!("{name}: {count:.1} per 1,000 events, but {recorded} are recorded"));
        }
    }
    assert!(changed.is_empty(), "{changed:#?}");
}
