//! Tests availability groups, and the host process that they share with the witness.

use crate::history::Case;
use crate::lab;

const SCENARIO: &str = include_str!("data/cases/availability-group.toml");
const PRIMARY_DIES: &str = "fault=[{ at = '3min', power_cut = 'n1' }]";
const MANUAL: &str = "cluster.c.group.g.resource.ag.replica={ 'n{2..3}'.failover_mode = 'manual' }";
const ASYNCHRONOUS: &str =
    "cluster.c.group.g.resource.ag.replica={ 'n{2..3}'.availability_mode = 'asynchronous-commit' }";
const STAYS_ONLINE: &str = "expect=[{ always = 'up', from = '2min', group_online = 'g' }]";
const RECOVERS: &str = "expect=[{ always = 'up', from = '6min', group_online = 'g' }]";

fn run(overrides: &[&str]) -> Case {
    Case::run("availability-group", overrides)
}

/// Returns the nodes on which the group came online, in order.
fn primaries(case: &Case) -> Vec<String> {
    let starts = case.result.timeline.notable.iter().filter(|line| line.what == "g is online");
    starts.map(|line| line.who.to_string()).collect()
}

/// Returns the times of the timeline's lines that contain `text`, in whole seconds.
fn seconds_of(case: &Case, text: &str) -> Vec<u64> {
    let lines = case.result.timeline.notable.iter().filter(|line| line.what.contains(text));
    lines.map(|line| line.at.0 / 1_000_000_000).collect()
}

#[test]
fn automatic_failover_skips_a_manual_replica() {
    for (manual, next) in [("n2", "n3"), ("n3", "n2")] {
        let mode = format!("cluster.c.group.g.resource.ag.replica.{manual}.failover_mode=manual");
        assert_eq!(primaries(&run(&[PRIMARY_DIES, &mode])), ["n1", next]);
    }
}

#[test]
fn a_group_without_a_target_stays_offline_and_why_says_so() {
    for (setting, code) in [
        (MANUAL, "cluster.manual-failover"),
        (ASYNCHRONOUS, "cluster.manual-failover"),
        (
            "cluster.c.group.g.resource.ag.replica.n1.failover_mode=manual",
            "cluster.manual-failover",
        ),
        ("cluster.c.group.g.resource.ag.synchronizes_in=5min", "cluster.replica-not-synchronized"),
    ] {
        assert_eq!(run(&[PRIMARY_DIES, RECOVERS, setting]).cause().code, code, "{setting}");
    }
    let returns = "fault=[{ at = '3min', power_cut = 'n1', lasts = '1min' }]";
    assert_eq!(primaries(&run(&[returns, MANUAL])), ["n1", "n1"]);
}

#[test]
fn a_manual_failover_needs_a_synchronized_replica_unless_it_is_forced() {
    for fault in ["fault=[]", PRIMARY_DIES] {
        for to in ["n2", "n3"] {
            let step = |force| {
                format!(
                    "step=[{{ at = '5min', move_group = {{ group = 'g', to = '{to}', {force} }} }}]"
                )
            };
            let [planned, forced] = ["allow_data_loss = false", "allow_data_loss = true"].map(step);
            assert_eq!(primaries(&run(&[fault, MANUAL, &planned])), ["n1", to]);
            assert_eq!(primaries(&run(&[fault, ASYNCHRONOUS, &forced])), ["n1", to]);
            assert_eq!(seconds_of(&run(&[fault, ASYNCHRONOUS, &planned]), "error 5071"), [300]);
        }
    }
}

#[test]
fn a_cold_start_returns_the_group_to_its_last_primary() {
    let case = run(&[
        "step=[{ at = '2min', move_group = { group = 'g', to = 'n3' } }]",
        "fault=[{ at = '3min', power_cut = 'n*', lasts = '1min' }]",
    ]);
    assert_eq!(primaries(&case), ["n1", "n3", "n3"]);
}

#[test]
fn a_silent_secondary_is_disconnected_and_catches_up_later() {
    let case = run(&["fault=[{ at = '180.01s', pause = 'n2', lasts = '14s' }]"]);
    assert_eq!(seconds_of(&case, "is disconnected"), [189]);
    assert_eq!(seconds_of(&case, "n2 is synchronized")[1], 194);
    assert_eq!(primaries(&case), ["n1"]);
}

/// The ways in which the secondary n2 can fall silent.
const SILENCES: [&str; 6] = [
    "power_cut = 'n2'",
    "pause = 'n2'",
    "cut_network = { network = 'lan', nodes = 'n2' }",
    "partition = ['n2', ['n1', 'n3']]",
    "block = { to = 'n2', ports = [5022] }",
    "sql_server_hangs = 'n2'",
];
const NO_DOWNTIME: &str = "expect=[{ always = 'up', downtime = { group = 'g', at_most = '0s' } }]";

#[test]
fn commits_wait_for_a_silent_synchronous_secondary_until_the_session_times_out() {
    for silence in SILENCES {
        let fault = format!("fault=[{{ label = 'silence', at = '3min', {silence} }}]");
        for timeout in [6.0, 15.0] {
            let setting = format!("cluster.c.group.g.resource.ag.session_timeout={timeout}s");
            let case = run(&[&fault, &setting, NO_DOWNTIME]);
            let stall = case.figure("cluster.g.total_downtime");
            assert!((timeout - 1.0..=timeout).contains(&stall), "{silence}: {stall}");
            let causes = case.causes();
            assert_eq!(causes[0].code, "cluster.commits-wait");
            if silence.starts_with("sql_server_hangs") {
                assert_eq!(causes[1].code, "cluster.sql-server-down");
            } else {
                assert_eq!(causes[1].fault.as_deref(), Some("silence"), "{silence}");
            }
        }
        run(&[&fault, ASYNCHRONOUS, NO_DOWNTIME]).assert_passes();
    }
}

#[test]
fn commits_may_be_set_to_wait_until_the_cluster_has_removed_the_node() {
    let fault = "fault=[{ at = '3min', power_cut = 'n2' }]";
    let case = run(&[fault, "cluster.c.commits_await_removal=true", NO_DOWNTIME]);
    assert!(case.figure("cluster.g.downtime") > 20.0);
    assert!(case.cause().summary.contains("until the cluster has recorded"));
}

#[test]
fn commits_do_not_wait_for_a_secondary_that_closes_its_connection() {
    for step in ["stop_sql_server = 'n2'", "shut_down = 'n2'", "stop_cluster_service = 'n2'"] {
        let case = run(&[&format!("step=[{{ at = '3min', {step} }}]"), NO_DOWNTIME]);
        case.assert_passes();
        assert_eq!(seconds_of(&case, "n2 is disconnected").len(), 1, "{step}");
    }
}

#[test]
fn a_secondary_that_was_bypassed_does_not_take_over_although_it_is_still_listed() {
    // The primary dies after the session timeout, and before the cluster could record anything.
    let faults = "fault=[{ at = '180s', lasts = '15s', pause = 'n2' }, \
        { at = '193s', power_cut = 'n1' }]";
    let manual = "cluster.c.group.g.resource.ag.replica.n3.failover_mode=manual";
    assert_eq!(primaries(&run(&[faults, manual])), ["n1"]);
}

#[test]
fn the_group_fails_over_however_sql_server_is_lost_on_the_primary() {
    let crash = "fault=[{ at = '3min', service_crash = { on = 'n1', service = 'MSSQLSERVER' } }]";
    let hang = "fault=[{ at = '3min', sql_server_hangs = 'n1' }]";
    for loss in [crash, hang, "step=[{ at = '3min', stop_sql_server = 'n1' }]"] {
        for definition in ["title=built-in", "host.n1.service.MSSQLSERVER.automatic=true"] {
            let case = run(&[loss, definition, RECOVERS]);
            case.assert_passes();
            assert!(
                primaries(&case)[1] != "n1" && case.figure("cluster.g.downtime") < 30.0,
                "{loss}"
            );
        }
    }
}

#[test]
fn a_replica_that_cannot_start_is_passed_over() {
    for (broken, next) in [("n2", "n3"), ("n3", "n2")] {
        for defect in [
            format!("cluster.c.group.g.resource.ag.replica.{broken}.start_fails=true"),
            format!(
                "host.{broken}.service.MSSQLSERVER={{ automatic = true, start_fails = '100%' }}"
            ),
        ] {
            assert_eq!(primaries(&run(&[PRIMARY_DIES, &defect])), ["n1", next], "{defect}");
        }
    }
}

#[test]
fn why_names_the_fault_that_has_left_the_secondaries_behind() {
    let faults = "fault=[{ label = 'firewall', at = '2min', block = { to = 'n*', ports = [5022] } }, \
        { at = '3min', power_cut = 'n1' }]";
    let causes = run(&[faults, RECOVERS]).causes();
    assert_eq!(causes[0].code, "cluster.replica-not-synchronized");
    assert!(causes.iter().any(|cause| cause.fault.as_deref() == Some("firewall")), "{causes:#?}");
}

#[test]
fn a_quarantined_secondary_stays_disconnected() {
    run(&[
        "cluster.c.quarantine_threshold=1",
        "fault=[{ at = '2min', power_cut = 'n2', lasts = '30s' }]",
        "expect=[{ always = 'out', from = '3min', \
         replica_state = { resource = 'ag', on = 'n2', state = 'disconnected' } }]",
    ])
    .assert_passes();
}

#[test]
fn a_freeze_ends_the_lease_after_half_or_all_of_its_timeout() {
    for (freeze, lasts_half, expirations) in [(8, true, 0), (15, true, 1), (15, false, 0)] {
        let case = run(&[
            &format!("fault=[{{ at = '3min', pause = 'n1', lasts = '{freeze}s' }}]"),
            &format!("cluster.c.lease_lasts_half={lasts_half}"),
        ]);
        assert_eq!(seconds_of(&case, "lease of ag has expired").len(), expirations, "{freeze} s");
    }
}

#[test]
fn a_primary_that_was_replaced_while_frozen_never_serves_again() {
    run(&[
        "fault=[{ at = '3min', pause = 'n1', lasts = '1min' }]",
        "expect=[{ never = 'two', from = '181s', group_online = { group = 'g', on = 'n1' } }]",
    ])
    .assert_passes();
}

#[test]
fn the_primary_stops_serving_while_its_cluster_service_hangs() {
    let hang = "step=[{ at = '3min', hang_cluster_service = { on = 'n1', lasts = '40s' } }]";
    let case = run(&[hang, STAYS_ONLINE]);
    assert_eq!(seconds_of(&case, "g is no longer online"), [189]);
    assert_eq!(primaries(&case), ["n1", "n1"]);
    assert_eq!(case.cause().code, "cluster.lease-expired");
}

#[test]
fn why_names_a_stalled_disk_and_a_deadlock() {
    for (fault, code) in [
        ("slow_disk = { on = 'n1', factor = 100000 }", "cluster.health-check-timeout"),
        ("health_check_hangs = 'ag'", "cluster.resource-deadlock"),
    ] {
        let fault = format!("fault=[{{ at = '3min', {fault} }}]");
        assert_eq!(
            run(&[&fault, "cluster.c.deadlock_timeout=1min", STAYS_ONLINE]).cause().code,
            code
        );
    }
}

#[test]
fn the_monitor_of_the_witness_can_die_whether_or_not_it_is_shared() {
    let faults = "fault=[{ at = '2min', monitor_dies = 'witness' }, \
                  { at = '3min', health_check_hangs = 'witness' }, \
                  { at = '10min', monitor_dies = 'witness' }]";
    let overrides = [faults, "cluster.prod.restart_threshold=5"];
    let case = Case::run_in(
        "scenarios/failover-cluster",
        "hung-witness-restarts-availability-group",
        &overrides,
    );
    assert_eq!(seconds_of(&case, "witness has failed"), [120, 480, 600]);
    assert_eq!(seconds_of(&case, "ag has failed"), [120, 480]);
}

#[test]
fn bad_settings_are_reported() {
    let conflict =
        "replica.n2 = { availability_mode = 'asynchronous-commit', failover_mode = 'automatic' }";
    let with = |line| format!("{SCENARIO}group.g.resource.ag.{line}");
    assert_eq!(lab::warnings_of(SCENARIO), "");
    insta::assert_snapshot!(
        [
            lab::warnings_of(&with("lease_timeout = '40s'")),
            lab::errors_of(&with("health_check_timeout = '14s'")),
            lab::errors_of(&with(conflict)),
            lab::errors_of(&with("possible_owners = 'n1'\ngroup.g.resource.ag.replica.n2 = {}")),
            lab::errors_of(&(SCENARIO.replace("w2022", "w2k3") + "quorum = 'majority-node-set'")),
        ]
        .join("\n")
    );
}

#[test]
fn a_listener_registers_all_addresses_by_default() {
    let text = format!(
        "{SCENARIO}address = '10.1.0.40'
        group.g.resource.ip = {{ type = 'ip-address', address = '10.1.0.50' }}
        group.g.resource.name = {{ type = 'network-name', name = 'SQL', depends_on = 'ip' }}"
    );
    let mut sections = winstorm_scenario::ExplainSections::default();
    winstorm_cluster::plugin().setup.unwrap().explain(&lab::plan(&text), &mut sections);
    let expanded = format!("{:?}", sections.after_hosts);
    assert!(expanded.contains("Name SQL, all addresses"), "{expanded}");
    assert!(expanded.contains("Name C, online addresses"), "{expanded}");
}

#[test]
fn the_lease_is_compared_with_the_threshold_between_sites() {
    let text =
        format!("{SCENARIO}sites = {{ a = 'n1', b = 'n{{2..3}}' }}\ncross_site_threshold = 5");
    assert!(lab::warnings_of(&text).contains("is removed after 5 s"));
}

#[test]
fn a_long_hang_is_explained_by_its_timeout() {
    let case = run(&[
        "step=[{ at = '3min', hang_cluster_service = 'n1' }]",
        "expect=[{ always = 'short', from = '2min', downtime = { group = 'g', at_most = '90s' } }]",
    ]);
    assert_eq!(case.cause().code, "cluster.hung-service");
    assert!(
        case.result
            .doubts
            .assumptions
            .iter()
            .any(|other| other.subject == "`clus_svc_hang_timeout`")
    );
    assert!(lab::figure(&case.result, "cluster.detection_time") >= 135.0);
}

#[test]
fn after_forced_quorum_no_replica_takes_over_by_itself() {
    // The database of n3 still says that all replicas are synchronized.
    let faults = "fault=[{ at = '2min', power_cut = 'n3', lasts = '90s' },
        { at = '3min', power_cut = 'n{1..2}' }]";
    let force = "{ at = '5min', start_cluster_service = { on = 'n3', switches = ['fixquorum'] } }";
    let expect = "expect=[{ always = 'up', from = '6min', group_online = 'g' },
        { reach = 'changes are lost', violation_seen = 'Q947713' }]";
    let waiting = run(&[faults, &format!("step=[{force}]"), expect]);
    assert_eq!(primaries(&waiting), ["n1"]);
    assert_eq!(waiting.cause().code, "cluster.replica-not-synchronized");

    let failover =
        "{ at = '330s', move_group = { group = 'g', to = 'n3', allow_data_loss = true } }";
    assert_eq!(primaries(&run(&[faults, &format!("step=[{force}, {failover}]")])), ["n1", "n3"]);
}

#[test]
fn a_drain_says_what_it_leaves_behind_and_why_names_the_pause() {
    let drain = "step=[{ at = '2min', pause_node = { node = 'n1', drain = true } }]";
    let reboot = "fault=[{ at = '3min', power_cut = 'n1', lasts = '1min' }]";
    let case = run(&[MANUAL, drain, reboot, RECOVERS]);
    assert_eq!(seconds_of(&case, "keeps g although it is drained"), [120]);
    assert!(case.causes().iter().any(|cause| cause.code == "cluster.node-paused"));
}

#[test]
fn the_timeline_does_not_call_a_group_offline_that_is_only_out_of_reach() {
    let case = run(&["fault=[{ at = '3min', lasts = '2s', subnet_down = 'lan' }]"]);
    assert_eq!(seconds_of(&case, "g is out of reach"), [180]);
    assert!(seconds_of(&case, "g is no longer online").is_empty());
}
