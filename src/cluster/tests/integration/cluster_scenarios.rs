//! Checks that a scenario with a cluster runs, is evaluated, and is deterministic.

use crate::lab;
use std::path::Path;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_explore::{RunOptions, run};
use winstorm_scenario::load;
use winstorm_scenario::metrics::{RunResult, Verdict};

fn run_file(overrides: &[String]) -> RunResult {
    let plan = lab::file_plan("scenarios/cluster/failover.toml", overrides);
    run("failover.toml", &Arc::new(plan), RunOptions::default()).expect("it holds together")
}

#[test]
fn a_cluster_survives_a_power_cut_and_is_measured() {
    let result = run_file(&[]);
    let story = result.notable.iter().map(|n| format!("{} {} {}\n", n.at, n.who, n.what));
    let story: String = story.collect();
    for expectation in &result.expectations {
        assert_eq!(expectation.verdict, Verdict::Pass, "{expectation:?}\n{story}");
    }
    let measure = |name: &str| {
        let found = result.metrics.iter().find(|m| m.name == name);
        found.unwrap_or_else(|| panic!("{name} is not measured")).clone()
    };
    assert!(measure("cluster.downtime").n >= 2, "{story}");
    assert!(measure("cluster.detect").max > 5.0);
    assert!(measure("cluster.checkpoint_saves").max > 100.0);
    assert_eq!(measure("cluster.breaches").max, 0.0);
    assert!(result.series.iter().any(|series| series.chart == "owners-mars"));
}

#[test]
fn the_same_seed_gives_the_same_cluster_twice() {
    assert_eq!(run_file(&[]).digest, run_file(&[]).digest);
}

/// Checks that the quorum has only one owner if it is moved during a regroup.
///
/// In this run, node 2 has won the quorum in a partitioned cluster and moves it before the regroup
/// ends. If node 2 released the disk immediately, the other partition would win the quorum too.
#[test]
fn a_quorum_that_is_moved_in_the_middle_of_a_regroup_has_one_owner() {
    let file = Path::new("scenarios/cluster/swarm-four-nodes.toml");
    let plan = lab::file_plan(file, &[]);
    let until = Some(SimTime::ZERO + SimDuration::from_mins(16));
    let options = RunOptions { seed: Some(5), until, ..RunOptions::default() };
    let result = run("swarm-four-nodes.toml", &Arc::new(plan), options).expect("it holds together");
    let broken = result.metrics.iter().find(|m| m.name == "cluster.breaches");
    assert_eq!(broken.map(|m| m.max), Some(0.0));
}

/// A sweep can be tabulated by violated invariant, and by the documented defect that explains the
/// violation.
#[test]
fn violations_and_documented_faults_are_counted_individually() {
    let file = Path::new("scenarios/cluster/split-brain-nt40.toml");
    let plan = lab::file_plan(file, &[]);
    let options = RunOptions { seed: Some(1), ..RunOptions::default() };
    let result = run("split-brain-nt40.toml", &Arc::new(plan), options).expect("it runs");
    let counted = |prefix: &str| -> Vec<(String, f64)> {
        let those = result.metrics.iter().filter(|m| m.name.starts_with(prefix));
        those.map(|m| (m.name.clone(), m.max)).collect()
    };
    let all = counted("cluster.breaches")[0].1;
    let (broken, quirks) = (counted("cluster.broken."), counted("cluster.quirk."));
    assert!(all > 0.0);
    assert_eq!(broken.iter().map(|(_, n)| n).sum::<f64>(), all, "{broken:?}");
    assert!(broken.iter().any(|(name, _)| name == "cluster.broken.one-writer"), "{broken:?}");
    assert_eq!(quirks, [("cluster.quirk.Q289863".to_string(), all)]);

    let metrics = run_file(&[]).metrics;
    let named = |part: &str| metrics.iter().any(|m| m.name.contains(part));
    assert!(!named(".broken.") && !named(".quirk."), "what never happened is not measured");
}

/// A scenario in which all nodes boot at once, and the quorum owner loses power and returns.
const MANY: &str = include_str!("data/cluster_scenarios_many.toml");

#[test]
fn eight_nodes_and_in_a_study_twelve_form_and_survive_the_loss_of_one() {
    for (nodes, study) in [("8", ""), ("12", "study = true")] {
        let text = MANY.replace("NODES", nodes).replace("STUDY", study);
        let none = |file: &str| Err(format!("{file} is no part of this test"));
        let plan = load(&lab::plugins(), "many.toml", &text, &[], &none)
            .unwrap_or_else(|why| panic!("{why}"));
        let result = run("many.toml", &Arc::new(plan), RunOptions::default()).expect("it runs");
        for expectation in &result.expectations {
            assert_eq!(expectation.verdict, Verdict::Pass, "{nodes} nodes: {expectation:?}");
        }
        let all: f64 = nodes.parse().expect("a number");
        let count = |name: &str| result.metrics.iter().find(|m| m.name == name).map(|m| m.max);
        assert_eq!(count("cluster.formed"), Some(1.0), "one of {nodes} nodes forms");
        assert_eq!(
            count("cluster.joined"),
            Some(all),
            "the others join, and the one that was away"
        );
    }
}
