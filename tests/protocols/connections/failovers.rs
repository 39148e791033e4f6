//! The outages of clients in a failover, and their phases.

use crate::lab;
use crate::support::{DNS, noted_at, outage, seconds_in};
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
    assert_eq!(result.headlines[0].metric, "connections.java.outage");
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
    assert!(result.clients.iter().all(|kind| kind.outages.is_empty()), "{:?}", result.clients);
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
    let caveats = Vec::from_iter(power_cut().clients.into_iter().map(|kind| kind.caveat));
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
            let outages = result.clients.iter().filter_map(|kind| kind.longest_outage(at));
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
