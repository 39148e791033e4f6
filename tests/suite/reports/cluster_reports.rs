//! Checks that a run reports cluster behavior accurately: which changes a checkpoint lost, which
//! node gave up and why, what operators and checkpoints did, and when groups and resources differ
//! from the scenario's setup.

use crate::lab::{self, plan_of, run_default};
use crate::support::assert_contains;
use crate::support::program::output_of;
use winstorm_cluster::keys::plan::ClusterPlanExt;
use winstorm_scenario::metrics::{EventOrigin, ExpectationResult, RunResult, Verdict};

/// A scenario with two NT 4.0 nodes and one service, whose key `Software\Inventory` has `Limit` =
/// 1.
pub(crate) const BASE: &str = include_str!("../data/cluster_reports_base.toml");

const KEY: &str = r"key = 'Software\Inventory'";

fn run_with(more: &str) -> RunResult {
    lab::run(&format!("{BASE}{more}"))
}

fn step(at: &str, what: &str) -> String {
    format!("[[step]]\nat = '{at}'\n{what}\n")
}

fn set(at: &str, on: &str, limit: u32) -> String {
    step(at, &format!("set_registry = {{ on = '{on}', {KEY}, value = 'Limit', data = {limit} }}"))
}

/// Returns the time, in seconds, of the last timeline entry that contains `what`.
pub(crate) fn last_reported(result: &RunResult, what: &str) -> f64 {
    let last = result.timeline.notable.iter().rfind(|moment| moment.what.contains(what));
    last.unwrap_or_else(|| panic!("no `{what}` in\n{}", timeline(result))).at.as_secs_f64()
}

fn timeline(result: &RunResult) -> String {
    result.timeline.notable.iter().map(|n| format!("{} {} {}\n", n.at, n.who, n.what)).collect()
}

#[test]
fn the_owner_of_a_group_is_the_node_that_has_it_online_for_services_and_values() {
    let offline =
        step("00:10", "offline_group = 'stock'") + &step("00:20", "online_group = 'stock'");
    let always = |name: &str, condition: &str| {
        format!("[[expect]]\nalways = '{name}'\nfrom = '00:06'\n{condition}\n")
    };
    let service = "service_runs = { on = 'owner-of stock', service = 'Inventory' }";
    let value =
        format!("registry_value = {{ on = 'owner-of stock', {KEY}, value = 'Limit', data = 1 }}");
    let result = run_with(&[offline, always("service", service), always("value", &value)].concat());
    expectation(&result, "service", Verdict::Pass);
    expectation(&result, "value", Verdict::Pass);
    // The condition is violated while the owner has the group online but the service is not
    // running.
    let kill =
        "[[fault]]\nat = '00:10'\nservice_crash = { on = 'node-1', service = 'Inventory' }\n";
    let result = run_with(&[kill.to_string(), always("service", service)].concat());
    let broken = expectation(&result, "service", Verdict::Fail);
    insta::assert_snapshot!(
        broken.detail,
        @"violated at 00:10:00 for 6.538 s (Inventory stops on node-1): Inventory is not running on node-1"
    );
}

#[test]
fn a_group_without_resources_is_offline_and_says_why() {
    let emptied = [
        step("00:10", "offline_group = 'stock'"),
        step("00:11", "delete_resource = 'inventory'"),
        step("00:12", "delete_resource = 'other'"),
        step("00:15", "online_group = 'stock'"),
    ];
    let goal = "[[expect]]\ngoal = 'it'\nafter = '00:15'\nwithin = '5min'\n\
                group_online = 'stock'\n";
    let result = run_with(&(emptied.concat() + goal));
    let detail = &expectation(&result, "it", Verdict::Fail).detail;
    assert!(detail.ends_with("stock has no resources, so it counts as offline"), "{detail}");
    let reported = timeline(&result);
    assert_contains(&reported, &["brought online; no effect: stock has no resources"]);
}

fn lost(result: &RunResult) -> f64 {
    let metric = result.metrics.iter().find(|m| m.name == "cluster.lost_changes");
    metric.expect("always counted").max
}

#[track_caller]
fn expectation<'a>(result: &'a RunResult, name: &str, verdict: Verdict) -> &'a ExpectationResult {
    let found = result.expectations.iter().find(|e| e.name == name);
    let found = found.unwrap_or_else(|| panic!("{name} is not among {:?}", result.expectations));
    assert_eq!(found.verdict, verdict, "{found:?}\n{}", timeline(result));
    found
}

#[test]
fn a_loss_is_always_reported_with_key_value_node_and_times() {
    let result = run_default(&plan_of("scenarios/cluster/offline-edit-lost.toml", &[]));
    assert_eq!(lost(&result), 1.0, "{}", timeline(&result));
    let limits = "[[expect]]\nalways = 'nothing is lost'\nlost_changes = { at_most = 0 }\n\
                  [[expect]]\nalways = 'something is lost'\nlost_changes = { at_least = 1 }\n";
    let edit = [
        step("00:08", "offline_group = 'stock'"),
        set("00:10", "node-1", 7),
        step("00:15", "online_group = 'stock'"),
    ];
    let result = run_with(&(edit.concat() + limits));
    assert_eq!(lost(&result), 1.0);
    expectation(&result, "something is lost", Verdict::Pass);
    let text = r"Limit = 7 in Software\Inventory, changed on node-1 at 00:10:00; the checkpoint saved at 00:08:01 has the value 1";
    let failed = expectation(&result, "nothing is lost", Verdict::Fail);
    assert!(failed.detail.contains(text), "{}", failed.detail);
    assert!(
        timeline(&result).replace(".000", "").contains(&format!("node-1 loses {text}")),
        "{}",
        timeline(&result)
    );
}

// cluster rule: Q174070/edit-on-the-owner
#[test]
fn an_edit_on_the_wrong_node_is_lost_when_that_one_takes_over() {
    let steps = [
        set("00:10", "node-2", 7),
        step("00:20", "move_group = { group = 'stock', to = 'node-2' }"),
    ];
    let result = run_with(&steps.concat());
    assert_eq!(lost(&result), 1.0, "{}", timeline(&result));
    // If the same edit is made on both nodes, nothing is lost.
    let result = run_with(&(set("00:09", "node-1", 7) + &steps.concat()));
    assert_eq!(lost(&result), 0.0, "{}", timeline(&result));
}

#[test]
fn what_was_edited_while_the_key_was_on_no_list_is_not_lost() {
    let checkpoint = format!("{{ resource = 'inventory', {KEY} }}");
    let steps = [
        step("00:08", "offline_group = 'stock'"),
        step("00:09", &format!("remove_checkpoint = {checkpoint}")),
        set("00:10", "node-1", 7),
        set("00:10", "node-2", 7),
        step("00:11", &format!("add_checkpoint = {checkpoint}")),
        step("00:15", "online_group = 'stock'"),
        step("00:20", "move_group = { group = 'stock', to = 'node-2' }"),
    ];
    let stays = format!(
        "[[expect]]\nalways = 'it stays'\nfrom = '00:16'\n\
         registry_value = {{ on = 'owner-of stock', {KEY}, value = 'Limit', data = 7 }}\n"
    );
    let result = run_with(&(steps.concat() + &stays));
    assert_eq!(lost(&result), 0.0, "{}", timeline(&result));
    expectation(&result, "it stays", Verdict::Pass);
}

#[test]
fn a_new_checkpoint_is_reported_with_its_contents_and_time() {
    let checkpoint = format!("{{ resource = 'inventory', {KEY} }}");
    let steps = [
        step("00:08", "offline_group = 'stock'"),
        step("00:09", &format!("remove_checkpoint = {checkpoint}")),
        set("00:10", "node-1", 7),
        step("00:12", &format!("add_checkpoint = {checkpoint}")),
        set("00:13", "node-1", 9),
        step("00:15", "online_group = 'stock'"),
    ];
    let result = run_with(&steps.concat());
    let script = timeline(&result);
    assert_contains(&script, &["the checkpoint saved at 00:12:00 has the value 7"]);
}

/// An instantaneous fault has no end time, and much later events do not count toward its metrics.
#[test]
fn a_fault_that_is_over_at_once_lasts_no_time() {
    let fault = |at: &str, what: &str| format!("[[fault]]\nlabel = '{at}'\nat = '{at}'\n{what}\n");
    let faults = fault("00:10", "bus_reset = 'mars'")
        + &fault("00:11", "clock_jump = { on = 'node-1', by = '5min' }")
        + &fault("00:12", "clock_jump = { on = 'node-1', by = '5min' }\nlasts = '1min'");
    let result = run_with(&faults);
    let lasted: Vec<f64> =
        result.faults.iter().map(|fault| fault.until.since(fault.from).as_secs_f64()).collect();
    assert_eq!(lasted, [0.0, 0.0, 60.0], "{:?}", result.faults);
    let spent = |label: &str| {
        let name = format!("fault.{label}.packets_sent");
        result.metrics.iter().any(|metric| metric.name == name)
    };
    assert_eq!(["00-10", "00-11", "00-12"].map(spent), [false, false, true]);
}

#[test]
fn a_deleted_key_is_not_saved_and_its_checkpoint_restores_it() {
    let delete = format!("delete_registry = {{ on = 'node-1', {KEY} }}");
    let steps =
        [step("00:10", &delete), step("00:20", "move_group = { group = 'stock', to = 'node-2' }")];
    let rules = format!(
        "[[expect]]\nalways = 'no invariant is violated'\nno_violation = true\n[[expect]]\n\
         goal = 'it is back'\nafter = '00:20'\nwithin = '1min'\n\
         registry_value = {{ on = 'node-2', {KEY}, value = 'Limit', data = 1 }}\n"
    );
    let result = run_with(&(steps.concat() + &rules));
    expectation(&result, "no invariant is violated", Verdict::Pass);
    expectation(&result, "it is back", Verdict::Pass);
    let script = timeline(&result);
    assert!(script.contains(r"cannot save Software\Inventory: it does not exist"), "{script}");
    assert!(script.contains(r"loses the deletion of Software\Inventory on node-1 at "), "{script}");
}

/// The owner's key is saved regardless of which node receives the request, so the owner's response
/// is the outcome.
#[test]
fn a_checkpoint_requested_on_another_node_gets_the_owners_response() {
    let add = |key: &str| format!("add_checkpoint = {{ resource = \"other\", key = '{key}' }}");
    let make = |on: &str, key: &str| {
        format!("set_registry = {{ on = \"{on}\", key = '{key}', value = \"A\", data = 1 }}")
    };
    let steps = [
        step("00:10", "move_group = { group = 'stock', to = 'node-2' }"),
        step("00:15", &make("node-1", r"Software\Spare")),
        step("00:16", &make("node-*", r"Software\Kept")),
        step("00:20", &add(r"Software\Spare")),
        step("00:21", &add(r"Software\Kept")),
    ];
    let result = run_with(&steps.concat());
    let refused = |key: &str| {
        let asked = format!("a checkpoint of {key} is added");
        let step = result.timeline.notable.iter().find(|moment| moment.what.contains(&asked));
        step.unwrap_or_else(|| panic!("{}", timeline(&result))).what.contains("; refused: ")
    };
    assert!(refused(r"Software\Spare"), "node-2 has no such key: {}", timeline(&result));
    assert!(!refused(r"Software\Kept"), "{}", timeline(&result));
}

/// A group is online after one of its resources has been deleted, and a newly added resource
/// counts.
#[test]
fn groups_are_evaluated_by_their_current_resources() {
    let steps = [
        step("00:08", "offline_resource = 'other'"),
        step("00:10", "delete_resource = 'other'"),
        step("00:20", "offline_group = 'stock'"),
        step("00:21", "online_group = 'stock'"),
    ];
    let expect = "[[expect]]\ngoal = 'online without it'\nafter = '00:10'\nwithin = '10s'\n\
                  group_online = 'stock'\n[[expect]]\nalways = 'offline for two minutes'\n\
                  from = '00:06'\n\
                  downtime = { group = 'stock', at_least = '2min', at_most = '2min 5s' }\n";
    let result = run_with(&(steps.concat() + expect));
    expectation(&result, "online without it", Verdict::Pass);
    expectation(&result, "offline for two minutes", Verdict::Pass);
    let downtime = result.metrics.iter().find(|m| m.name == "cluster.stock.downtime");
    let downtime = downtime.expect("it was away").max;
    assert!((120.0..125.0).contains(&downtime), "{downtime}\n{}", timeline(&result));
}

#[test]
fn a_condition_on_the_owner_is_not_violated_between_two_owners() {
    let steps = [
        set("00:10", "node-1", 7),
        step("00:20", "move_group = { group = 'stock', to = 'node-2' }"),
    ];
    let value =
        format!("registry_value = {{ on = 'owner-of stock', {KEY}, value = 'Limit', data = 7 }}\n");
    let expect = format!(
        "[[expect]]\nalways = 'the owner has it'\nfrom = '00:11'\n{value}[[expect]]\n\
         goal = 'and keeps it'\nafter = '00:11'\nwithin = '1min'\nstays = '20min'\n\
         {value}[[expect]]\ngoal = 'for ever'\nafter = '00:09'\nwithin = '30s'\nstays = '20min'\n\
         registry_value = {{ on = 'owner-of stock', {KEY}, value = 'Limit', data = 1 }}\n"
    );
    let result = run_with(&(steps.concat() + &expect));
    expectation(&result, "the owner has it", Verdict::Pass);
    expectation(&result, "and keeps it", Verdict::Pass);
    let failed = expectation(&result, "for ever", Verdict::Fail);
    let text = "false from 00:10:00 (1 min later) until the end (the registry of node-1 changes)";
    assert!(failed.detail.contains(text), "{}", failed.detail);
}

#[test]
fn the_four_moments_of_a_checkpoint_are_in_the_timeline() {
    let result = run_default(&plan_of("scenarios/cluster/checkpoint-four-conditions.toml", &[]));
    let script = timeline(&result);
    let mut rest = script.as_str();
    for line in [
        r"00:05:00.000 node-1 saves Software\Inventory: the key was added to the checkpoints of inventory",
        r"00:10:00.500 node-1 saves Software\Inventory: the key changed while inventory was online (Limit = 2)",
        r"00:15:00.100 node-1 saves Software\Inventory: inventory is going offline (Stopped = 3)",
        r"00:20:00.000 node-2 restores Software\Inventory before inventory goes online, as saved at 00:15:00.1",
    ] {
        // Compare only to a tenth of a second, because writing takes time.
        let (time, what) = line.split_at(9);
        let found = rest.lines().position(|l| l.starts_with(time) && l.contains(&what[4..]));
        let found = found.unwrap_or_else(|| panic!("{line} is not in\n{script}"));
        let skipped: usize = rest.lines().take(found + 1).map(|l| l.len() + 1).sum();
        rest = &rest[skipped..];
    }
}

#[test]
fn a_group_that_stays_down_reports_which_node_gave_up_and_why() {
    let steps = (10..30).map(|minute| step(&format!("00:{minute}"), "fail_resource = 'inventory'"));
    let expect = "[[expect]]\nalways = 'outages are short'\n\
                  downtime = { group = 'stock', at_most = '5min' }\n";
    let thresholds = "[cluster.mars.group.stock]\nfailover_threshold = 1\npreferred = ['node-1']\n";
    let base = BASE.replace("[cluster.mars.group.stock]\npreferred = [\"node-1\"]\n", thresholds);
    let text = format!("{base}{}{expect}", steps.collect::<String>());
    let result = lab::run(&text);
    let failed = expectation(&result, "outages are short", Verdict::Fail);
    let text = "stopped restarting inventory: the FailoverThreshold of its group (1 within 6 h) has \
                been reached";
    assert_contains(&failed.detail, &["(inventory fails on node-"]);
    assert!(failed.detail.contains(text), "{}\n{}", failed.detail, timeline(&result));
}

#[test]
fn a_step_without_effect_is_not_reported_as_done() {
    let cases = [
        ("06", "move_group = { group = 'stock', to = 'node-1' }", "stock is already on that node"),
        ("07", "online_group = 'stock'", "stock is already online"),
        ("08", "online_resource = 'other'", "other is already online"),
        ("09", "resume_node = 'node-2'", "node-2 is not paused"),
        ("10", "pause_node = 'node-2'", ""),
        ("11", "pause_node = 'node-2'", "node-2 is already paused"),
        ("12", "resume_node = 'node-2'", ""),
        ("13", "offline_group = 'stock'", ""),
        ("14", "offline_group = 'stock'", "stock is already offline"),
        ("15", "offline_resource = 'other'", "other is already offline"),
        ("16", "online_resource = 'other'", ""),
    ];
    let steps = cases.map(|(minute, what, _)| step(&format!("00:{minute}"), what)).concat();
    let fault =
        |from: &str, what: &str| format!("[[fault]]\nat = '00:{from}'\nlasts = '1min'\n{what}\n");
    let faults = [
        fault("20", "service_crash = { on = 'node-2', service = 'Other' }"),
        fault("21", "service_crash = { on = 'node-1', service = 'Other' }"),
        fault("30", "power_cut = 'node-2'"),
        fault("30:10", "cable_pulled = 'node-2'").replacen("1min", "20s", 1),
        fault("35", "cable_pulled = 'node-2'"),
    ];
    let result = run_with(&(steps + &faults.concat()));
    let reported = result.timeline.notable.iter().filter(|moment| moment.by == EventOrigin::Step);
    let reported: Vec<&str> = reported.map(|moment| moment.what.as_str()).skip(1).collect();
    for ((_, what, why), reported) in cases.iter().zip(&reported) {
        let idle = reported.split_once("; no effect: ").map_or("", |(_, why)| why);
        assert_eq!(idle, *why, "{what}: {reported}");
    }
    let hit: Vec<&str> = result.faults.iter().map(|fault| fault.hit.as_str()).collect();
    let right = [
        "node-2, where the service is not running",
        "node-1",
        "node-2",
        "node-2, already off",
        "node-2",
    ];
    assert_eq!(hit, right);
}

// cluster rule: disk/chkdsk
#[test]
fn a_dirty_volume_is_checked_by_its_new_owner() {
    let moves = step("00:20", "move_group = { group = 'cluster-group', to = 'node-2' }");
    let dirty = "[[fault]]\nat = '00:10'\ndirty_volume = 'quorum'\n";
    let checked =
        |result: &RunResult| timeline(result).contains("checks a volume: chkdsk exits with");
    assert!(!checked(&run_with(&moves)));
    let result = run_with(&(moves + dirty));
    let order = ["owns Cluster Group", "checks a volume", "Cluster Group is online"];
    let [owned, check_ended, online] = order.map(|what| last_reported(&result, what));
    assert!(owned + 30.0 < check_ended && check_ended < online, "{}", timeline(&result));
}

#[test]
fn a_slow_disk_takes_its_time_for_a_checkpoint() {
    let change = set("00:10", "node-1", 7);
    let slow = "[[fault]]\nat = '00:09'\nlasts = '5min'\n\
                slow_disk = { disk = 'quorum', factor = 500 }\n";
    let at_once = |result: &RunResult| {
        timeline(result).contains(r"00:10:00.5") && timeline(result).contains("(Limit = 7)")
    };
    assert!(at_once(&run_with(&change)));
    let result = run_with(&(change + slow));
    assert!(!at_once(&result), "{}", timeline(&result));
}

// cluster rule: checkpoint/recovery
#[test]
fn lost_checkpoints_are_made_anew_and_no_group_has_two_owners() {
    let steps = [
        set("00:08", "node-1", 7),
        step("00:10", "delete_file = { file = 'checkpoint', resource = 'inventory' }"),
        "[[fault]]\nat = '00:20'\npower_cut = 'node-1'\n".to_string(),
    ];
    let expect = format!(
        "[[expect]]\ngoal = 'it'\nafter = '00:20'\nwithin = '2min'\n\
         registry_value = {{ on = 'node-2', {KEY}, value = 'Limit', data = 7 }}\n[[expect]]\n\
         always = 'one'\none_owner = true\n[[expect]]\nnever = 'two'\none_owner = true\n"
    );
    let lost = steps.concat() + &expect;
    expectation(&run_with(&lost), "it", Verdict::Fail);
    let result = run_with(&(lost + &step("00:15", "recover_checkpoints = 'mars'")));
    expectation(&result, "it", Verdict::Pass);
    expectation(&result, "one", Verdict::Pass);
    expectation(&result, "two", Verdict::Fail);
}

#[test]
fn a_never_condition_during_a_fault_is_violated_by_any_occurrence() {
    // The first outage takes the group down; by the second, the group is already on the other node.
    let never = |length: &str| {
        let result = run_with(&format!(
            "[[fault]]\nlabel = 'outage'\nat = '00:10'\nevery = '15min'\nlasts = '3min'\n\
             power_cut = 'node-1'\n[[expect]]\nnever = 'away'\nfrom = 'outage'\n\
             until = 'heal of outage'\ndowntime = {{ group = 'stock', at_least = '{length}' }}\n"
        ));
        assert_eq!(result.faults.len(), 2);
        result.expectations[0].verdict
    };
    assert_eq!([never("1s"), never("170s")], [Verdict::Fail, Verdict::Pass]);
}

#[test]
fn a_resource_is_created_through_the_node_that_the_step_names() {
    let is_refused = |node: &str| {
        let resource = "resource = 'tool', type = 'generic-application', command = 'tool.exe'";
        let create =
            format!("create_resource = {{ group = 'stock', {resource}, through = '{node}' }}");
        let script = step("00:10", &create) + "[[fault]]\nat = '00:05'\ncrash = 'node-2'\n";
        timeline(&run_with(&script)).contains("no node responds")
    };
    assert_eq!([is_refused("node-1"), is_refused("node-2")], [false, true]);
}

#[test]
fn a_generated_disk_signature_avoids_the_declared_ones() {
    let declared = ["cluster.mars.disk.quorum.signature='57430002'".to_string()];
    let plan = lab::file_plan("scenarios/cluster/split-brain-w2k.toml", &declared);
    let disks = &plan.clusters()[0].config.disks;
    assert_eq!([disks[0].signature, disks[1].signature], [0x5743_0002, 0x5743_0003]);
}

const TWO_SUBNETS: &str = "scenarios/failover-cluster/two-subnets-dns-ttl.toml";

#[test]
fn the_old_address_of_a_clustered_name_is_blamed_on_its_ttl() {
    let text = output_of(0, &["why", TWO_SUBNETS, "--metric", "lookup.stale"]);
    assert!(text.contains("host_record_ttl") && !text.contains("cache_life"), "{text}");
}

#[test]
fn a_node_that_cannot_register_its_names_gets_a_warning() {
    let text = output_of(0, &["check", TWO_SUBNETS, "--set", "host.node-west.dns="]);
    assert!(text.contains("`node-west` has no `dns`"), "{text}");
}

#[test]
fn show_lists_the_replicas_of_an_availability_group() {
    let file = "scenarios/failover-cluster/file-share-witness.toml";
    let text = output_of(0, &["show", file, "--at", "3min"]);
    assert!(text.contains("primary") && text.contains("disconnected"), "{text}");
}
