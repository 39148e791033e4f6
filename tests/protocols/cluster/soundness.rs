//! Tests that the cluster survives the faults and requests that once broke it.

use crate::history::Case;
use crate::lab;
use winstorm_scenario::metrics::FaultSpan;

const DOWNTIME: &str = "cluster.app.downtime";

/// Returns the number of lines in the timeline that contain `text`.
fn lines_with(case: &Case, text: &str) -> usize {
    case.result.timeline.notable.iter().filter(|line| line.what.contains(text)).count()
}

// cluster rule: quorum/mount-fails
#[test]
fn a_node_that_cannot_mount_the_quorum_disk_halts_and_the_cluster_recovers() {
    for name in ["two-clusters", "stuck-cluster"] {
        let case = Case::run(name, &[]);
        case.assert_passes();
        assert_eq!(lines_with(&case, "cannot bring it online"), 1, "{name}");
    }
}

#[test]
fn overlapping_requests_are_refused_and_halt_no_node() {
    for (name, error) in [("remove-twice", "error 2)"), ("add-while-deleting", "error 5007)")] {
        let case = Case::run(name, &[]);
        case.assert_passes();
        assert_eq!((lines_with(&case, error), lines_with(&case, "halts")), (1, 0), "{name}");
    }
    Case::run("two-watchers", &[]).assert_passes();
}

#[test]
fn a_step_that_cannot_be_carried_out_is_refused_with_its_reason() {
    let create = "create_resource = { group = 'app', resource = 'new', type = 'file-share', share = 'S', \
                  path = 'C:' }";
    for (first, second, error) in [
        ("stop_cluster_service = 'node-3'", "move_group = { group = 'app', to = 'node-3' }", 5050),
        ("pause_node = 'node-3'", "evict_node = 'node-3'", 5009),
        (create, create, 5010),
        (
            "pause_node = 'node-3'",
            r"cluster_registry = { key = 'Nodes\4', value = 'A', data = 1 }",
            5,
        ),
    ] {
        let at = if first == second { "5min" } else { "6min" };
        let steps = format!("step=[{{ at = '5min', {first} }}, {{ at = '{at}', {second} }}]");
        let case = Case::run("slow-disk", &["fault=[]", "duration=8min", &steps]);
        assert_eq!(
            (lines_with(&case, &format!("error {error})")), lines_with(&case, "halts")),
            (1, 0),
            "{second}"
        );
    }
    let alone =
        ["cluster.mars.nodes=node-1", "fault=[]", "step=[{ at = '5min', evict_node = 'node-1' }]"];
    let case = Case::run("slow-disk", &alone);
    assert_eq!((lines_with(&case, "error 5939)"), lines_with(&case, "halts")), (1, 0));
}

#[test]
fn the_third_node_takes_over_within_seconds_of_two_clean_stops() {
    let case = Case::run("two-stops", &[]);
    case.assert_passes();
    assert!(case.figure("cluster.work.downtime") < 60.0);
}

#[test]
fn confirmed_data_survives_a_shutdown_and_the_renewal_of_all_replicas() {
    Case::run("commit-at-shutdown", &[]).assert_passes();
    Case::run("late-joiner", &[]).assert_passes();
}

#[test]
fn a_disk_does_not_follow_the_clock_of_its_host() {
    Case::run("drift-during-chkdsk", &[]).assert_passes();
}

#[test]
fn a_corrupted_message_is_rejected() {
    Case::run("corrupt-update", &[]).assert_passes();
}

// cluster rule: quorum/majority
#[test]
fn the_same_voters_decide_forming_and_surviving() {
    Case::run("minority-forms", &[]).assert_passes();
    let case = Case::run("evict", &[]);
    case.assert_passes();
    assert_eq!(lines_with(&case, "halts"), 0);
    let restart = "fault=[{ at = '15min', lasts = '1min', power_cut = 'node-{1..2}' }, \
                   { at = '15min', power_cut = 'node-3' }]";
    Case::run("evict", &[restart]).assert_passes();
    let cause =
        Case::run("evict", &["fault=[{ at = '20min', power_cut = 'node-{2..3}' }]"]).cause();
    assert!(cause.summary.contains("needs 2 of its 3 nodes"), "{cause:?}");
}

#[test]
fn a_halted_cluster_does_not_warn_about_a_group_that_has_nothing_to_run() {
    assert_eq!(Case::run("minority-forms", &[]).result.warnings, [""; 0]);
}

#[test]
fn the_nodes_that_are_up_are_called_few_only_if_more_were_expected() {
    for (limit, is_few) in [("at_least = 3", true), ("at_most = 1", false)] {
        let expect = format!("expect=[{{ always = 'up', from = '11min', nodes_up.{limit} }}]");
        let case = Case::run("minority-forms", &[&expect]);
        let detail = &case.result.first_failure().expect("two nodes are up").detail;
        assert_eq!(detail.contains("only n1"), is_few, "{detail}");
    }
}

#[test]
fn faults_of_disks_and_filters_reach_the_quorum_shares() {
    let downtime = |fault: &str| {
        let cut = "{ at = '10min', lasts = '5min', power_cut = 'owner-of app' }";
        Case::run("slow-disk", &[&format!("fault=[{{ at = '5min', {fault} }}, {cut}]")])
            .figure(DOWNTIME)
    };
    let usual = downtime("slow_disk = { on = 'node-*', factor = 2 }");
    for fault in [
        "slow_disk = { on = 'node-*', factor = 100000 }",
        "full_disk = 'node-*'",
        "block = { to = 'node-*', ports = [139, 445] }",
    ] {
        assert!(downtime(fault) > 10.0 * usual, "{fault}");
    }
}

#[test]
fn later_nodes_under_an_old_profile_get_a_warning() {
    for (profile, is_warned) in [("w2k3", false), ("w2025", true)] {
        let plan = lab::plan(&format!(
            "title = 'one node'
             duration = '1min'
             subnet.lan = '10.1.0.0/24'
             host.n1 = {{ on = 'lan', profile = '{profile}' }}
             cluster.c = {{ nodes = 'n1', networks.lan = 'all', quorum = 'local', profile = 'w2k3' }}"
        ));
        assert_eq!(format!("{:?}", plan.notes).contains("runs Server 2025, but"), is_warned);
    }
}

#[test]
fn resources_that_are_created_at_the_same_time_all_exist() {
    let create = |name| {
        format!(
            "{{ at = '5min', create_resource = {{ group = 'app', resource = '{name}', \
             type = 'file-share', share = '{name}', path = 'C:' }} }}"
        )
    };
    let steps = format!("step=[{}, {}]", create("one"), create("two"));
    let case = Case::run("slow-disk", &["fault=[]", "duration=8min", &steps]);
    assert_eq!((lines_with(&case, "created"), lines_with(&case, "refused")), (2, 0));
}

#[test]
fn a_service_that_halts_while_it_is_being_stopped_stays_stopped() {
    let stop = "step=[{ at = '5min', stop_cluster_service = 'node-*' }]";
    let expect = "expect=[{ never = 'runs', from = '6min', service_runs = { on = 'node-1', service = 'ClusSvc' } }]";
    Case::run("slow-disk", &["fault=[]", stop, expect]).assert_passes();
}

#[test]
fn a_node_that_is_stopped_while_it_opens_the_quorum_log_stops_cleanly() {
    let case = Case::run_in("scenarios/regressions", "shared-key-at-stop", &[]);
    assert_eq!((lines_with(&case, "event 1063"), lines_with(&case, "event 1073")), (1, 0));
}

#[test]
fn a_group_that_is_not_meant_to_run_has_no_outage_when_all_nodes_fail() {
    let cut = "fault=[{ at = '5min', lasts = '30s', power_cut = 'node-*' }]";
    let groups = ["cluster.mars.group.empty={}", "cluster.mars.group.app.online_at_start=false"];
    let case = Case::run("slow-disk", &[cut, "duration=10min", groups[0], groups[1]]);
    let has_downtime =
        |name| case.result.metrics.iter().any(|metric| metric.name == name && metric.max > 0.0);
    assert!(has_downtime("cluster.cluster-group.downtime"));
    assert!(!has_downtime("cluster.empty.downtime") && !has_downtime(DOWNTIME));
}

#[test]
fn a_request_that_dies_with_its_node_is_marked_in_the_timeline() {
    let cut = "fault=[{ at = '540001ms', power_cut = 'node-*' }]";
    let case = Case::run("evict", &[cut, "duration=26min"]);
    assert_eq!(lines_with(&case, "may not have taken effect"), 1);
}

#[test]
fn the_absence_of_an_evicted_node_is_explained_by_its_eviction() {
    let expect = "expect=[{ always = 'up', from = '15min', nodes_up.nodes = ['node-4'] }]";
    assert_eq!(Case::run("evict", &[expect]).cause().code, "cluster.node-evicted");
}

#[test]
fn a_majority_keeps_running_whatever_cuts_off_one_node() {
    let expect = "expect=[{ always = 'a majority is up', from = '1min', nodes_up.at_least = 2 }]";
    for fault in [
        "cut_network = { network = 'office', nodes = NODE, way = 'in' }",
        "cut_network = { network = 'office', nodes = NODE, way = 'out' }",
        "block = { to = NODE, ports = [3343] }",
        "block = { to = NODE, ports = [445] }",
        "corrupt_message.to = NODE",
        "corrupt_message.from = NODE",
        "delay = { on = NODE, by = '10s' }",
        "pause = NODE",
    ] {
        for node in ["'node-1'", "'node-2'", "'node-3'"] {
            let fault = format!("fault=[{{ at = '2min', {} }}]", fault.replace("NODE", node));
            Case::run("slow-disk", &["duration=5min", &fault, expect]).assert_passes();
        }
    }
}

#[test]
fn a_halt_over_a_full_disk_outweighs_the_start_of_the_other_node() {
    let causes = Case::run("full-at-restart", &[]).causes();
    let faults = Vec::from_iter(causes.iter().filter_map(|cause| cause.fault.as_deref()));
    assert_eq!((causes[0].code, faults), ("cluster.quorum-disk", vec!["cut"]));
    assert!(causes[0].summary.contains("is full"), "{causes:#?}");
}

#[test]
fn a_group_goes_offline_on_its_owner_when_both_nodes_fail() {
    let lines = Case::run("full-at-restart", &[]).result.timeline.notable;
    let node_of = |text| &lines.iter().find(|line| line.what == text).expect(text).who;
    assert_eq!(node_of("pay is no longer online"), node_of("pay is online"));
}

#[test]
fn a_paused_node_is_not_the_quorum_owner_once_it_has_been_replaced() {
    let pause = "fault=[{ at = '2min', pause = 'node-1' }]";
    let stop = "step=[{ at = '3min', stop_cluster_service = 'quorum-owner' }]";
    assert_eq!(
        lines_with(&Case::run("slow-disk", &["duration=4min", pause, stop]), "no effect"),
        0
    );
}

#[test]
fn an_earlier_fault_that_keeps_a_group_offline_is_needed_for_the_outage() {
    for (lasts, outages) in [("15min", 1), ("20min", 1), ("305s", 0)] {
        let plan = Case::run("full-at-restart", &[&format!("fault.full.lasts={lasts}")]).plan;
        let result = crate::lab::with_blame(&plan);
        let charged =
            |fault: &FaultSpan| usize::from(result.account.incidents[0].charges(&fault.name));
        assert_eq!(Vec::from_iter(result.faults.iter().map(charged)), [outages, 1], "{lasts}");
    }
}

#[test]
fn a_restore_excuses_what_follows_from_each_change_of_history() {
    for name in [
        "restored-node-takes-newer-database",
        "all-nodes-restored",
        "witness-keeps-abandoned-history",
    ] {
        let case = Case::run_in("tests/protocols/cluster/data", name, &["expect=[]"]);
        for violation in case.result.expectations.iter().filter_map(|own| own.violation.as_ref()) {
            assert!(violation.excuse.is_some(), "{name}: {violation:?}");
        }
    }
}

#[test]
fn a_wiped_witness_is_named_although_another_node_has_halted_first() {
    let causes =
        Case::run_in("tests/protocols/cluster/data", "wiped-witness-is-needed", &[]).causes();
    assert!(causes.iter().any(|cause| cause.code == "cluster.witness-empty"), "{causes:?}");
}
