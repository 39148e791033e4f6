//! Tests the steps that change node weights, the witness and the modes of replicas.

use crate::history::Case;
use crate::lab;
use winstorm_base::SimTime;
use winstorm_explore::{RunOptions, run_keeping_world, state};
use winstorm_scenario::metrics::Verdict;

const SCENARIO: &str = include_str!("data/cases/procedures.toml");
const SHARE: &str = "cluster.c.file_share_witness=old";
const FIXED: &str = "cluster.c.dynamic_quorum=false";
const MOVE: &str = "set_witness.file_share = 'new'";
const REMOVE: &str = "set_witness.none = true";

/// Runs `steps` ten seconds apart from the third minute on, and cuts the power of `victims` in the fifth.
fn run(steps: &[&str], victims: &[&str], settings: &[&str]) -> Case {
    let steps = steps.iter().zip(18..).map(|(step, tens)| format!("{{ at = '{tens}0s', {step} }}"));
    let steps = format!("step=[{}]", Vec::from_iter(steps).join(", "));
    let faults = victims.iter().map(|host| format!("{{ at = '5min', power_cut = '{host}' }}"));
    let faults = format!("fault=[{}]", Vec::from_iter(faults).join(", "));
    let mut overrides = [&[&*steps], settings].concat();
    if !victims.is_empty() {
        overrides.push(&faults);
    }
    Case::run("procedures", &overrides)
}

fn passes(case: &Case) -> bool {
    case.result.verdict() == Verdict::Pass
}

fn mentions(case: &Case, text: &str) -> bool {
    case.result.timeline.notable.iter().any(|line| line.what.contains(text))
}

#[test]
fn a_node_weight_moves_the_vote() {
    let step = "set_node_weight = { nodes = 'n2', weight = 0 }";
    for settings in [&[][..], &[FIXED]] {
        assert!(!passes(&run(&[], &["n2"], settings)));
        assert!(passes(&run(&[step], &["n2"], settings)));
        assert!(
            run(&[step], &["n1"], settings).cause().summary.contains("`node_weight` of n2 is 0")
        );
    }
}

#[test]
fn only_the_current_witness_counts() {
    for settings in [&[][..], &[SHARE], &[SHARE, FIXED]] {
        for step in [MOVE, "set_witness.cloud = 'new'"] {
            assert!(passes(&run(&[step], &["old", "n2"], settings)), "{step} {settings:?}");
            assert!(
                run(&[step], &["new", "n2"], settings).cause().summary.contains("witness on new")
            );
        }
    }
    assert!(
        run(&[REMOVE], &["n2"], &[SHARE]).cause().summary.contains("A witness would break the tie")
    );
}

#[test]
fn a_change_of_the_witness_is_no_downtime() {
    let expect =
        "expect=[{ always = 'up', downtime = { group = 'cluster-group', at_most = '1ms' } }]";
    let case = run(&[MOVE, REMOVE, MOVE], &[], &[SHARE, expect]);
    assert!(passes(&case) && !mentions(&case, "error"));
}

#[test]
fn a_split_during_a_move_never_leaves_two_clusters() {
    // The updates take about a second on this network.
    for ms in (180_000..182_000).step_by(50) {
        let split =
            format!("fault=[{{ at = '{ms}ms', lasts = '2min', partition = ['n1', 'n2'] }}]");
        let timing = ["subnet.lan.delay=100ms", "cluster.c.vote_adjustment_delay=0s"];
        assert!(passes(&run(&[MOVE], &[], &[SHARE, &split, timing[0], timing[1]])), "{ms}");
    }
}

#[test]
fn a_change_that_would_cost_quorum_is_refused() {
    for step in [REMOVE, "set_node_weight = { nodes = 'n1', weight = 0 }"] {
        let case = run(&[step], &[], &[SHARE, FIXED, "fault=[{ at = '2min', power_cut = 'n2' }]"]);
        assert!(passes(&case) && mentions(&case, "error 5925"), "{step}");
    }
}

#[test]
fn the_modes_of_a_replica_decide_the_next_failover() {
    let [asynchronous, synchronous, manual, automatic] = &[
        "availability_mode = 'asynchronous-commit'",
        "availability_mode = 'synchronous-commit'",
        "failover_mode = 'manual'",
        "failover_mode = 'automatic'",
    ]
    .map(|mode| format!("set_replica = {{ resource = 'ag', on = 'n2', {mode} }}"));
    assert_eq!(run(&[manual], &["n1"], &[]).cause().code, "cluster.manual-failover");
    let refused = run(&[asynchronous, automatic], &["n1"], &[]);
    assert!(!passes(&refused) && mentions(&refused, "needs synchronous commit"));
    assert!(mentions(&refused, "gets asynchronous commit and manual failover"));
    assert!(passes(&run(&[asynchronous, synchronous, automatic], &["n1"], &[])));
    assert!(mentions(&run(&["offline_group = 'g'", manual], &[], &[]), "has no primary"));
}

#[test]
fn show_has_the_current_settings() {
    let plan = lab::plan(&format!(
        "step = [{{ at = '3min', set_witness.cloud = 'new' }},
            {{ at = '4min', set_node_weight = {{ nodes = 'n2', weight = 0 }} }}]\n{SCENARIO}"
    ));
    let (_, world) = run_keeping_world("show", &plan, RunOptions::default()).unwrap();
    let tables =
        state(&plan, &world, SimTime::ZERO + plan.duration, &Vec::from_iter(plan.host_refs()));
    let rows = |title| &tables.iter().find(|table| table.head.0 == title).unwrap().rows;
    assert_eq!(rows("cluster witness")[0][..4], ["new", "C", "cloud witness", "online"]);
    assert_eq!(rows("failover cluster nodes")[1][4..6], ["0", "0"]);
}

#[test]
fn impossible_changes_are_errors() {
    let replica = "set_replica = { resource = 'ag', on = 'n2'";
    let both = "availability_mode = 'asynchronous-commit', failover_mode = 'automatic'";
    for (step, keys, message) in [
        (MOVE, "disk_witness = 'q'\ndisk.q.letter = 'Q'", "disk witness is not simulated"),
        ("set_witness = {}", "", "exactly one of"),
        (&format!("{replica} }}"), "", "needs `availability_mode`"),
        (&format!("{replica}, {both} }}"), "", "needs synchronous commit"),
    ] {
        let errors =
            lab::errors_of(&format!("step = [{{ at = '3min', {step} }}]\n{SCENARIO}{keys}"));
        assert!(errors.contains(message), "{errors}");
    }
}

#[test]
fn a_hung_service_stops_its_host_up_to_server_2012_r2() {
    let old = "host.\"n{1..2}\".profile=w2012r2";
    let hang = "hang_cluster_service = 'n1'";
    let both_up =
        |from| format!("expect=[{{ always = 'up', from = '{from}', nodes_up.at_least = 2 }}]");
    let case = run(&[hang], &[], &[old, &both_up("7min")]);
    assert!(passes(&case) && mentions(&case, "0x9E"));
    assert!(run(&[hang], &[], &[old, &both_up("270s")]).cause().summary.contains("0x9E"));
    assert!(!mentions(&run(&[hang], &[], &[]), "0x9E"));
    assert!(!mentions(
        &run(&["hang_cluster_service = { on = 'n1', lasts = '59s' }"], &[], &[old]),
        "0x9E"
    ));
}
