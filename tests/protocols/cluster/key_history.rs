//! Tests the history of a checkpointed key, and the state table of checkpoint files.

use crate::lab;
use crate::topology::shipped;
use winstorm_base::{SimDuration, SimTime};
use winstorm_explore::{NameHistory, RunOptions, run, state};
use winstorm_scenario::metrics::{NameChange, NameChangeKind};
use winstorm_sim::World;

/// Returns the changes of `key` up to `minutes`, and then the rows of the table of checkpoint files.
fn history(text: &str, key: &str, minutes: u64) -> String {
    let (plan, end) = (lab::plan(text), SimTime::ZERO + SimDuration::from_mins(minutes));
    let hosts = Vec::from_iter(plan.host_refs());
    let (mut history, mut tables) = (NameHistory::new(&plan, key, &hosts), Vec::new());
    let mut at_end = |world: &World| tables = state(&plan, world, end, &hosts);
    let plain = || RunOptions { until: Some(end), ..RunOptions::default() };
    let options =
        RunOptions { name_history: Some(&mut history), at_end: Some(&mut at_end), ..plain() };
    let digest = |options| run("case", &plan, options).expect("the scenario runs").digest;
    assert_eq!(digest(options), digest(plain()), "reading changed the run");
    let changes = history.finish(end).into_iter().map(|NameChange { at, host, kind, entry }| {
        let state = if kind == NameChangeKind::Set { entry.state } else { format!("{kind:?}") };
        format!("{at} {host}, {}: {} {state}\n", entry.place, entry.name)
    });
    let rows = tables
        .iter()
        .filter(|table| table.head.0 == "checkpoint files")
        .flat_map(|table| &table.rows);
    changes.chain(rows.map(|row| row.join(" | ") + "\n")).collect()
}

#[test]
fn edits_have_their_true_times_and_the_quorum_disk_outlasts_the_nodes() {
    let more = r"
[[step]]
at = '00:26'
stop_cluster_service = 'node-1'
[[step]]
at = '00:27'
set_registry = { on = 'node-1', key = 'Software\Inventory\Sub', value = 'Name', data = 'x' }
[[fault]]
at = '00:28'
power_cut = 'node-*'
";
    insta::assert_snapshot!(history(
        &(shipped("offline-edit-lost") + more),
        r"software\inventory",
        30
    ));
}

#[test]
fn a_damaged_or_missing_file_is_reported_at_once() {
    let more =
        "[[step]]\nat = '00:12:30'\ndelete_file = { file = 'checkpoint', resource = 'new-stock' }";
    insta::assert_snapshot!(history(
        &(shipped("damaged-checkpoint") + more),
        r"Software\Stock",
        13
    ));
}

#[test]
fn each_node_of_a_majority_node_set_has_its_own_replica() {
    let text = shipped("majority-node-set").replace("every = \"1s\"", "every = \"5min\"");
    insta::assert_snapshot!(history(&text, r"Software\Counter", 17));
}

#[test]
fn a_local_quorum_keeps_the_checkpoint_on_its_node() {
    insta::assert_snapshot!(history(&shipped("local-quorum"), r"Software\Inventory", 360));
}
