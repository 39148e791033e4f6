//! Checks that a scenario with a cluster runs, is evaluated, and is deterministic.

use crate::lab;

use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_explore::{RunOptions, run};

use winstorm_scenario::metrics::{RunResult, Verdict};

/// Runs a scenario of `scenarios/cluster`.
fn run_file(name: &str, options: RunOptions<'_>) -> RunResult {
    let plan = lab::file_plan(format!("scenarios/cluster/{name}"), &[]);
    run(name, &Arc::new(plan), options).expect("the scenario runs")
}

fn run_failover() -> RunResult {
    run_file("failover.toml", RunOptions::default())
}

#[test]
fn a_cluster_survives_a_power_cut_and_is_measured() {
    let result = run_failover();
    let timeline =
        result.timeline.notable.iter().map(|n| format!("{} {} {}\n", n.at, n.who, n.what));
    let timeline: String = timeline.collect();
    for expectation in &result.expectations {
        assert_eq!(expectation.verdict, Verdict::Pass, "{expectation:?}\n{timeline}");
    }

    assert!(lab::count(&result, "cluster.downtime") >= 2, "{timeline}");
    assert!(lab::figure(&result, "cluster.detection_time") > 5.0);
    assert!(lab::figure(&result, "cluster.checkpoint_saves") > 100.0);
    assert_eq!(lab::figure(&result, "cluster.violations"), 0.0);
    assert!(result.charts.series.iter().any(|series| series.chart == "owners-mars"));
}

#[test]
fn the_same_seed_gives_the_same_cluster_twice() {
    assert_eq!(run_failover().digest, run_failover().digest);
}

/// Checks that the quorum has only one owner if it is moved during a regroup.
///
/// In this run, node 2 has won the quorum in a partitioned cluster and moves it before the regroup
/// ends. If node 2 released the disk immediately, the other partition would win the quorum too.
#[test]
fn a_quorum_that_is_moved_in_the_middle_of_a_regroup_has_one_owner() {
    let until = Some(SimTime::ZERO + SimDuration::from_mins(16));
    let options = RunOptions { seed: Some(5), until, ..RunOptions::default() };
    let result = run_file("swarm-four-nodes.toml", options);
    assert_eq!(lab::figure(&result, "cluster.violations"), 0.0);
}

/// A sweep can be tabulated by violated invariant, and by the documented defect that explains the
/// violation.
#[test]
fn violations_and_documented_faults_are_counted_individually() {
    let options = RunOptions { seed: Some(1), ..RunOptions::default() };
    let result = run_file("split-brain-nt40.toml", options);
    let counted = |prefix: &str| -> Vec<(String, f64)> {
        let those = result.metrics.iter().filter(|m| m.name.starts_with(prefix));
        those.map(|m| (m.name.clone(), m.max)).collect()
    };
    let all = counted("cluster.violations")[0].1;
    let (broken, quirks) = (counted("cluster.violated."), counted("cluster.quirk."));
    assert!(all > 0.0);
    assert_eq!(broken.iter().map(|(_, n)| n).sum::<f64>(), all, "{broken:?}");
    assert!(broken.iter().any(|(name, _)| name == "cluster.violated.one-writer"), "{broken:?}");
    assert_eq!(quirks, [("cluster.quirk.Q289863".to_string(), all)]);

    let metrics = run_failover().metrics;
    let named = |part: &str| metrics.iter().any(|m| m.name.contains(part));
    assert!(!named(".violated.") && !named(".quirk."), "what never happened is not measured");
}

/// A scenario in which all nodes boot at once, and the quorum owner loses power and returns.
const MANY: &str = include_str!("data/cluster_scenarios_many.toml");

#[test]
fn eight_nodes_and_in_a_study_twelve_form_and_survive_the_loss_of_one() {
    for (nodes, study) in [("8", ""), ("12", "study = true")] {
        let result = lab::run(&MANY.replace("NODES", nodes).replace("STUDY", study));
        for expectation in &result.expectations {
            assert_eq!(expectation.verdict, Verdict::Pass, "{nodes} nodes: {expectation:?}");
        }
        let all: f64 = nodes.parse().expect("a number");
        let [formed, joined] =
            ["cluster.formed", "cluster.joined"].map(|metric| lab::figure(&result, metric));
        assert_eq!(formed, 1.0, "one of {nodes} nodes forms");
        assert_eq!(joined, all, "the others join, and so does the node that lost power");
    }
}

#[test]
fn a_node_whose_disk_is_too_small_for_the_database_starts_with_a_full_disk() {
    let plan = crate::lab::plan_of("scenarios/kb/Q816913.toml", &["host.new-1.disk.capacity=1B"]);
    assert!(crate::lab::run_default(&plan).events > 0);
}
