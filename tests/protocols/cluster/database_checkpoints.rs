//! Tests the registry checkpoints of failover clusters, which are stored in the cluster database.

use crate::history::Case;
use crate::lab;
use crate::topology::shipped;
use winstorm_explore::{RunOptions, exports, run};
use winstorm_scenario::metrics::Verdict;
use winstorm_sim::World;

const FOLDER: &str = "scenarios/failover-cluster";
const RECREATED: &str = "recreated-key-is-not-saved";
const NOTHING_LOST: &str = "expect=[{ always = 'kept', lost_changes.at_most = 0 }]";

fn recreated() -> String {
    shipped(&format!("../failover-cluster/{RECREATED}"))
}

#[test]
fn the_four_conditions_of_q174070_hold_on_server_2022() {
    let text = shipped("checkpoint-four-conditions").replace("\"nt40\"", "\"w2022\"");
    for expectation in lab::run(&text.replace("\nquorum =", "\ndisk_witness =")).expectations {
        assert_eq!(expectation.verdict, Verdict::Pass, "{expectation:?}");
    }
}

#[test]
fn why_names_the_deletion() {
    assert_eq!(
        Case::run_in(FOLDER, RECREATED, &[NOTHING_LOST]).cause().code,
        "cluster.checkpoint-key-deleted"
    );
}

#[test]
fn forcing_quorum_on_a_stale_node_rolls_a_checkpoint_back() {
    let case = Case::run("forced-quorum-rolls-checkpoint-back", &[]);
    for expectation in &case.result.expectations {
        let is_excused =
            expectation.violation.as_ref().is_some_and(|violation| violation.excuse.is_some());
        assert!(expectation.verdict == Verdict::Pass || is_excused, "{expectation:?}");
    }
    assert_eq!(case.cause().code, "cluster.checkpoint-rolled-back");
}

#[test]
fn a_recreated_key_is_saved_if_the_parameter_is_off() {
    Case::run_in(FOLDER, RECREATED, &[NOTHING_LOST, "cluster.prod.deleted_key_ends_saving=false"])
        .assert_passes();
}

#[test]
fn an_administrator_can_save_a_recreated_key() {
    let add_again = r"remove_checkpoint = { resource = 'orders', key = 'Software\Orders' }
        [[step]]
        at = '00:05:20'
        add_checkpoint = { resource = 'orders', key = 'Software\Orders' }";
    for repair in ["recover_checkpoints = true", add_again] {
        let result = lab::run(&format!("{}[[step]]\nat = '00:05:10'\n{repair}", recreated()));
        assert_eq!(lab::figure(&result, "cluster.lost_changes"), 0.0, "{repair}");
        assert_eq!(lab::figure(&result, "cluster.violations"), 0.0, "{repair}");
    }
}

#[test]
fn checkpoints_are_exported() {
    let plan = lab::plan(&recreated());
    let mut files = Vec::new();
    let mut at_end = |world: &World| files = exports(&plan, world, &[]);
    run("case", &plan, RunOptions { at_end: Some(&mut at_end), ..RunOptions::default() })
        .expect("it runs");
    assert!(files.iter().any(|(path, _)| path.ends_with("orders-00000001.reg")));
}
