//! The outages of clients in a failover, and their phases.

use crate::lab;
use crate::support::{DNS, is_close, noted_at, outage, seconds_in};
use winstorm_scenario::Edit;
use winstorm_scenario::metrics::OutagePhase::{
    Detection, NameResolution, Quorum, Reconnection, Start,
};
use winstorm_scenario::metrics::RunResult;

const RECORD: &str = "register_all_providers_ip = false, host_record_ttl = '4min'";

/// Returns a cluster with a node in each of two subnets. `event` happens at 00:03.
fn scenario(event: &str) -> String {
    format!(
        r#"
title = "a failover to another subnet"
duration = "9min"
subnet = {{ east = "10.1.0.0/24", west = "10.2.0.0/24", office = "10.3.0.0/24" }}
router.core.on = ["east", "west", "office"]
host.dns = {{ on = "office", profile = "w2022", dns_server.zones = [{{ name = "corp.example" }}] }}
host.node-1 = {{ on = "east", profile = "w2022", nbt = false, {DNS} }}
host.node-2 = {{ on = "west", profile = "w2022", nbt = false, {DNS} }}
host.desktop = {{ on = "office", profile = "w11", {DNS} }}
host.linux = {{ on = "office", profile = "samba", {DNS} }}
workload.desktop.connections = {{ hosts = "desktop", to = "SALES", client = "windows-odbc", from = "2min" }}
workload.node.connections = {{ hosts = "linux", to = "SALES", client = "tedious" }}
workload.java.connections = {{ hosts = "linux", to = "SALES", client = "jtds" }}
{event}

[cluster.prod]
nodes = "node-*"
networks = {{ east = "all", west = "all" }}
file_share_witness = "dns"

[cluster.prod.group.sales.resource]
east = {{ type = "ip-address", address = "10.1.0.50" }}
west = {{ type = "ip-address", address = "10.2.0.50" }}
name = {{ type = "network-name", name = "SALES", depends_on = ["east or west"], {RECORD} }}
ag = {{ type = "availability-group", depends_on = ["name"], starts_in = "12s" }}
"#
    )
}

fn power_cut() -> RunResult {
    lab::run(&scenario("fault = [{ at = '3min', lasts = '6min', power_cut = 'node-1' }]"))
}

fn assert_near(actual: f64, expected: f64, tolerance: f64) {
    assert!((actual - expected).abs() <= tolerance, "{actual} is not {expected} ± {tolerance}");
}

#[test]
fn the_phases_of_the_service_agree_with_the_timeline_and_the_downtime() {
    let result = power_cut();
    let node = outage(&result, "node");
    assert_eq!(node.from.as_secs_f64(), 180.0);
    let [detection, quorum, start] =
        [Detection, Quorum, Start].map(|phase| seconds_in(&node, phase));
    assert_near(detection, lab::figure(&result, "cluster.detection_time"), 0.001);
    // The node without the witness waits six seconds for its owner.
    assert_near(quorum, 6.5, 1.0);
    // Three ARP probes come before the availability group's own start.
    assert_near(start, 15.0, 1.5);
    assert_near(detection + quorum + start, lab::figure(&result, "cluster.sales.downtime"), 0.001);
    let answered = noted_at(&result, "node gets answers").unwrap();
    assert_near(node.length().as_secs_f64(), answered - 180.0, 0.001);
}

#[test]
fn a_windows_client_waits_for_the_rest_of_the_ttl() {
    let desktop = outage(&power_cut(), "desktop");
    // The answer of 00:02 expires at 00:06, and the call that is then under way takes up to 16 s.
    assert_near(desktop.length().as_secs_f64(), 188.5, 8.5);
    assert!(seconds_in(&desktop, NameResolution) > 130.0, "{desktop:?}");
    assert!(seconds_in(&desktop, Reconnection) < 1.0, "{desktop:?}");
}

#[test]
fn a_client_without_a_request_timeout_stays_on_its_dead_connection() {
    let result = power_cut();
    let java = outage(&result, "java");
    assert!(java.is_open && result.metric("connections.java.outage").unwrap().is_lower_bound);
    assert_eq!(java.length().as_secs_f64(), 360.0);
    assert_eq!(seconds_in(&java, NameResolution), 0.0);
    assert_eq!(result.account.headlines[0].metric, "connections.java.outage");
}

#[test]
fn a_planned_move_resets_the_connections_and_needs_no_detection() {
    let result = lab::run(&scenario("step = [{ at = '3min', move_group = { group = 'sales' } }]"));
    assert_near(
        noted_at(&result, "java loses its connection to SALES: the connection is reset").unwrap(),
        181.0,
        1.0,
    );
    assert_eq!(seconds_in(&outage(&result, "node"), Detection), 0.0);
}

#[test]
fn a_cluster_without_quorum_keeps_its_clients_in_that_phase() {
    let text = scenario("fault = [{ at = '3min', lasts = '6min', power_cut = ['node-1', 'dns'] }]");
    let node = outage(&lab::run(&text), "node");
    assert!(node.is_open);
    assert_near(seconds_in(&node, Quorum), 340.0, 2.0);
}

#[test]
fn without_a_fault_no_client_has_an_outage() {
    let result = lab::run(&scenario(""));
    assert!(
        result.measured.clients.iter().all(|kind| kind.outages.is_empty()),
        "{:?}",
        result.measured.clients
    );
    assert_eq!(lab::figure(&result, "connections.desktop.failed_connects"), 0.0);
    assert_near(lab::figure(&result, "connections.desktop.answers"), 420.0, 1.0);
}

#[test]
fn a_program_starts_again_with_its_host() {
    let result =
        lab::run(&scenario("fault = [{ at = '3min', lasts = '1min', power_cut = 'linux' }]"));
    assert_eq!(lab::count(&result, "connections.node.connect_time"), 2);
    // The time without the host is no outage. The server still has the old connection on the same port,
    // which costs one retransmission.
    assert_near(outage(&result, "node").length().as_secs_f64(), 1.0, 0.01);
}

#[test]
fn each_kind_of_client_says_what_it_rests_on() {
    let caveats = Vec::from_iter(power_cut().measured.clients.into_iter().map(|kind| kind.caveat));
    assert_eq!(caveats, [Some("client from documents".into()), None, None]);
}

#[test]
fn a_program_whose_server_never_starts_has_no_answers_and_no_other_figure() {
    let result =
        lab::run(&scenario("fault = [{ at = '1s', lasts = '8min59s', power_cut = 'node-*' }]"));
    assert_eq!(lab::figure(&result, "connections.node.answers"), 0.0);
    assert!(result.metric("connections.node.failed_connects").is_none());
}

#[test]
fn without_dns_open_connections_go_on_and_new_ones_fail() {
    let clustered = scenario("fault = [{ at = '3min', lasts = '6min', power_cut = 'dns' }]");
    for text in [clustered.replace("to = \"SALES\"", "to = 'node-1'"), clustered] {
        let plan = lab::plan(&text);
        let own = (winstorm_connections::plugin().reporting.resilience)(&plan);
        let outages_after = |time, steps: &[String]| {
            let at = lab::time_at(time);
            let edits = Vec::from_iter(steps.iter().map(|keys| Edit::step(at, keys)));
            let result = lab::run_default(&plan.varied(&edits).unwrap().into());
            let outages = result.measured.clients.iter().filter_map(|kind| kind.longest_outage(at));
            Vec::from_iter(outages.map(|outage| outage.from == at && outage.is_open))
        };
        let plugins = plan.plugins.iter().map(|plugin| (plugin.reporting.resilience)(&plan));
        let flushes = Vec::from_iter(plugins.flat_map(|plugin| plugin.cache_flushes));
        let all = [&flushes[..], &own.reconnections].concat();
        assert!(outages_after("5min", &flushes).is_empty());
        assert!(outages_after("150s", &all).is_empty());
        assert_eq!(outages_after("5min", &all), [true; 3]);
    }
}

const MOVE: &str = "step = [{ at = '3min', move_group = { group = 'sales' } }]";
const LEFT_OPEN: &str = "cluster.prod.planned_failover_resets=false";

/// Runs the scenario with `event` for 20 minutes, with a single program on Linux that has the further `keys`.
fn run_program(event: &str, keys: &str, overrides: &[&str]) -> RunResult {
    let text = scenario(&format!("{event}\nPROGRAM"));
    let others = Vec::from_iter(text.lines().filter(|line| !line.starts_with("workload.")));
    let program = format!("workload.app.connections = {{ hosts = 'linux', to = 'SALES', {keys} }}");
    let text = others.join("\n").replace("PROGRAM", &program).replace("\"9min\"", "'20min'");
    lab::run_default(&lab::try_load(&text, overrides).unwrap())
}

fn seconds_out(result: &RunResult) -> f64 {
    outage(result, "app").length().as_secs_f64()
}

#[test]
fn the_reset_is_an_assumption_only_if_a_planned_failover_meets_a_connection() {
    let is_consulted = |event, keys, overrides: &[&str]| {
        let result = run_program(event, keys, overrides);
        result.doubts.assumptions.iter().any(|own| own.subject == "`planned_failover_resets`")
    };
    let jdbc = "client = 'jdbc'";
    assert!(is_consulted(MOVE, jdbc, &[]));
    assert!(!is_consulted(MOVE, jdbc, &["cluster.prod.planned_failover_resets=true"]));
    assert!(!is_consulted(MOVE, "client = 'jdbc', keeps_connection = false", &[]));
    for event in [
        "fault = [{ at = '3min', power_cut = 'node-1' }]",
        "step = [{ at = '3min', stop_sql_server = 'node-1' }]",
        "step = [{ at = '3min', offline_group = 'sales' }]",
    ] {
        assert!(!is_consulted(event, jdbc, &[]), "{event}");
    }
}

#[test]
fn a_connection_that_is_left_open_lasts_until_tcp_gives_up_or_the_address_returns() {
    for keys in ["client = 'jdbc'", "client = 'jdbc', every = '100ms'"] {
        assert_near(seconds_out(&run_program(MOVE, keys, &[LEFT_OPEN])), 940.0, 10.0);
    }
    let and_back = MOVE.replace("}]", "}, { at = '5min', move_group = { group = 'sales' } }]");
    let result = run_program(&and_back, "client = 'jdbc'", &[LEFT_OPEN]);
    assert_near(noted_at(&result, "app loses its connection").unwrap(), 303.0, 2.0);
}

#[test]
fn the_end_of_a_primary_resets_a_waiting_request_at_once() {
    for (event, ends_at, tolerance) in [
        ("step = [{ at = '3min', stop_sql_server = 'node-1' }]", 180.0, 0.05),
        (
            "fault = [{ at = '3min', service_crash = { on = 'node-1', service = 'MSSQLSERVER' } }]",
            180.0,
            0.05,
        ),
        ("step = [{ at = '3min', fail_resource = 'ag' }]", 180.0, 0.05),
        // The lease was renewed for 10 s within the last second.
        ("fault = [{ at = '3min', sql_server_hangs = 'node-1' }]", 189.5, 0.55),
    ] {
        let result = run_program(event, "client = 'jdbc', request_takes = '10min'", &[LEFT_OPEN]);
        let reset = noted_at(&result, "app loses its connection to SALES: the connection is reset");
        assert_near(reset.expect(event), ends_at, tolerance);
    }
}

#[test]
fn the_recipes_for_pools_give_the_measured_outages() {
    for (keys, measured) in [
        ("client = 'pymssql'", 941.0),
        ("client = 'jdbc'", 941.0),
        ("client = 'jdbc', request_timeout = '36s'", 38.0),
        ("client = 'sqlclient'", 39.0),
        ("client = 'odbc', request_timeout = '45s'", 47.0),
        ("client = 'tedious', request_timeout = '31s'", 33.0),
    ] {
        // As in the measurement, the old address is silent, and the new server is ready in time.
        let simulated = seconds_out(&run_program(MOVE, keys, &[LEFT_OPEN]));
        assert!(is_close(simulated, measured), "{keys}: {simulated} s, but measured {measured} s");
    }
}

#[test]
fn keepalive_ends_an_idle_connection_before_the_next_request() {
    let result = run_program(MOVE, "client = 'jdbc', every = '4min'", &[LEFT_OPEN]);
    assert_near(seconds_out(&result), 1.0, 0.1);
}

#[test]
fn a_block_of_the_replicas_port_gets_a_warning_only_without_an_availability_group() {
    let text = scenario("fault = [{ at = '3min', block = { to = 'node-*', ports = [5022] } }]");
    let is_warned = |text: &str| lab::run(text).warnings.concat().contains("touched nothing");
    assert!(!is_warned(&text));
    assert!(is_warned(&text.replace("\nag =", "\n# ag =")));
}
