//! Tests of who the clients of a cluster group are, and of the downtime that each of them has.

use crate::lab::{errors_of, figure, run, run_default, try_load};
use crate::support::{assert_contains, summary_of};
use winstorm_base::SimTime;
use winstorm_scenario::metrics::{OutagePhase, RunResult};

/// A cluster on the subnet `servers`. The subnet `campus` has no host.
const CLUSTER: &str = "
title = 'a cluster without clients'
duration = '40min'
subnet = { servers = '10.1.0.0/24', campus = '10.2.0.0/24' }
router.core.on = ['servers', 'campus']
host.node-1 = { on = 'servers', profile = 'w2k' }
host.node-2 = { on = 'servers', profile = 'w2k', boot = '2min' }
cluster.mars.nodes = ['node-1', 'node-2']
cluster.mars.networks = { servers = 'all' }
cluster.mars.quorum = 'quorum'
cluster.mars.disk.quorum.letter = 'Q'
cluster.mars.group.files.resource.ip = { type = 'ip-address', address = '10.1.0.50' }
";

fn run_with(hosts: &str, fault: &str) -> RunResult {
    run(&format!("{CLUSTER}{hosts}\nfault = [{{ at = '00:10', lasts = '20min', {fault} }}]"))
}

fn downtime(result: &RunResult) -> Option<f64> {
    let metric = result.metrics.iter().find(|metric| metric.name == "cluster.files.downtime");
    metric.map(|metric| metric.max)
}

#[test]
fn a_group_that_is_cut_off_is_down_with_or_without_an_idle_host() {
    let faults = [
        "loss = { on = 'node-1', odds = '100%' }",
        "router_down = 'core'",
        "partition = ['servers', 'campus']",
    ];
    for fault in faults {
        for hosts in ["", "host.pc.on = 'servers'", "host.pc.on = 'campus'"] {
            assert_eq!(downtime(&run_with(hosts, fault)), Some(1200.0), "{fault} with `{hosts}`");
        }
    }
}

#[test]
fn a_group_on_the_only_subnet_is_down_while_its_owner_is_cut_off() {
    let lines = CLUSTER.lines().filter(|line| !line.contains("campus"));
    let network = Vec::from_iter(lines).join("\n");
    let fault = "{ at = '00:10', lasts = '20min', loss = { on = 'node-1', odds = '100%' } }";
    let result = run(&format!("{network}\nsubnet.servers = '10.1.0.0/24'\nfault = [{fault}]"));
    assert_eq!(downtime(&result), Some(1200.0));
}

#[test]
fn a_group_with_clients_on_the_nodes_subnet_only_does_not_need_the_router() {
    let client = "host.pc.on = 'servers'\ncluster.mars.group.files.clients = 'pc'";
    assert_eq!(downtime(&run_with(client, "router_down = 'core'")), None);
    assert_eq!(downtime(&run_with(client, "partition = ['pc', 'node-*']")), Some(1200.0));
}

#[test]
fn only_a_host_that_looks_up_a_name_of_the_group_is_its_client() {
    for (name, expected) in [("FILES", None), ("node-1", Some(1200.0))] {
        let hosts = format!(
            "host.pc.on = 'servers'
cluster.mars.group.files.resource.name = {{ type = 'network-name', name = 'FILES', depends_on = 'ip' }}
workload.work.lookups = {{ hosts = 'pc', names = ['{name}'], every = '5min' }}"
        );
        assert_eq!(downtime(&run_with(&hosts, "router_down = 'core'")), expected, "{name}");
    }
}

#[test]
fn a_client_that_is_switched_off_neither_causes_downtime_nor_hides_any() {
    let client = "host.pc.on = 'campus'\ncluster.mars.group.files.clients = 'pc'";
    assert_eq!(downtime(&run_with(client, "power_cut = 'pc'")), None);
    let failover = downtime(&run_with(client, "power_cut = 'node-1'"));
    assert!(failover.is_some());
    assert_eq!(downtime(&run_with(client, "power_cut = ['pc', 'node-1']")), failover);
}

#[test]
fn a_subnet_without_a_route_has_no_assumed_client_and_a_listed_one_is_never_served() {
    let island =
        format!("{CLUSTER}host.pc.on = 'campus'\n").replace("router.core", "# router.core");
    assert_eq!(downtime(&run(&island)), None);
    let listed = run(&format!("{island}cluster.mars.group.files.clients = 'pc'"));
    assert!(downtime(&listed) > Some(2300.0));
    assert_contains(
        &errors_of(&format!("{island}cluster.mars.group.files.clients = 'pcs'")),
        &["pcs"],
    );
}

#[test]
fn a_fault_on_the_cable_of_an_idle_host_does_not_make_it_a_client() {
    let idle = "host.pc.on = 'servers'";
    assert_eq!(downtime(&run_with(idle, "loss = { on = 'pc', odds = '100%' }")), None);
    let two_faults = "router_down = 'core' }, { at = '35min', delay = { on = '*', by = '1ms' }";
    assert_eq!(downtime(&run_with(idle, two_faults)), Some(1200.0));
}

/// A node in each of two rooms, and users in both rooms and in an office, which has the witness.
const ROOMS: &str = "
title = 'two rooms'
duration = '30min'
subnet = { main = '10.1.0.0/24', annex = '10.2.0.0/24', office = '10.3.0.0/24' }
link = { to-main.joins = ['office', 'main'], to-annex.joins = ['office', 'annex'] }

[host]
a = { on = 'main', site = 'main', profile = 'w2019', dns = { servers = ['dc'], domain = 'corp.example' } }
b = { on = 'annex', site = 'annex', profile = 'w2019', dns = { servers = ['dc'], domain = 'corp.example' } }
dc = { on = 'office', profile = 'w2019', dns_server.zones = [{ name = 'corp.example' }] }
pc-office = { on = 'office', profile = 'w11', dns = { servers = ['dc'], domain = 'corp.example' } }
pc-annex = { on = 'annex', profile = 'w11', dns = { servers = ['dc'], domain = 'corp.example' } }
pc-main = { on = 'main', profile = 'w11', dns = { servers = ['dc'], domain = 'corp.example' } }

[cluster.prod]
nodes = ['a', 'b']
networks = { main = 'all', annex = 'all' }
file_share_witness = 'dc'

[cluster.prod.group.sales.resource]
ip-main = { type = 'ip-address', address = '10.1.0.50' }
ip-annex = { type = 'ip-address', address = '10.2.0.50' }
name = { type = 'network-name', name = 'SALES', depends_on = ['ip-main or ip-annex'] }
sql = { type = 'availability-group', depends_on = ['name'] }
";

/// Two nodes and a witness on one subnet.
const PAIR: &str = "
title = 'a pair'
duration = '40min'
subnet.lan = '10.1.0.0/24'
host.'{a,b,files}' = { on = 'lan', profile = 'w2022' }
cluster.prod.nodes = ['a', 'b']
cluster.prod.networks.lan = 'all'
cluster.prod.file_share_witness = 'files'
cluster.prod.group.sales.resource.ip = { type = 'ip-address', address = '10.1.0.50' }
";

const ALL_USERS: &str = "cluster.prod.group.sales.clients=pc-*";
const PROGRAM: &str = "workload={ office.connections = { hosts = 'pc-office', to = 'SALES', \
                       client = 'windows-odbc', multi_subnet_failover = true } }";
const SALES: &str = "cluster.sales.downtime";

/// Runs `text` with a fault that begins after ten minutes, and lasts ten more.
fn with_fault(text: &str, fault: &str, overrides: &[&str]) -> RunResult {
    let fault = format!("fault=[{{ at = '10min', lasts = '10min', {fault} }}]");
    run_default(&try_load(text, &[&[&*fault], overrides].concat()).unwrap())
}

/// Returns the figures of the clients of `sales`.
fn by_client(result: &RunResult) -> String {
    let sales = result.measured.services.iter().find(|service| service.name == "sales").unwrap();
    Vec::from_iter(sales.by_client.iter().map(ToString::to_string)).join("; ")
}

#[test]
fn the_clients_in_a_site_that_is_cut_off_or_lost_are_shown_apart() {
    let cut = with_fault(ROOMS, "link_down = 'to-main'", &[ALL_USERS]);
    insta::assert_snapshot!(by_client(&cut), @"35.7 s for office and annex; 10 min for main, whose site was lost or cut off");
    assert_contains(&summary_of(&cut, 200), &[&by_client(&cut)]);
    assert!((30.0..40.0).contains(&figure(&cut, SALES)));

    let lost = with_fault(ROOMS, "power_cut = ['a', 'pc-main']", &[ALL_USERS]);
    insta::assert_snapshot!(by_client(&lost), @"35.7 s for office and annex; 10 min for main, whose site was lost or cut off");

    // Writes would wait for a synchronous replica.
    let mode =
        "cluster.prod.group.sales.resource.sql.replica.b.availability_mode=asynchronous-commit";
    let idle_site = with_fault(ROOMS, "link_down = 'to-annex'", &[ALL_USERS, mode]);
    assert!(idle_site.metric(SALES).is_none());
    assert_contains(&idle_site.warnings.concat(), &["no downtime, apart from 10 min for annex"]);
}

#[test]
fn a_site_counts_if_it_has_the_only_clients_or_is_not_cut_off_as_a_whole() {
    let only =
        with_fault(ROOMS, "link_down = 'to-annex'", &["cluster.prod.group.sales.clients=pc-annex"]);
    assert_eq!(by_client(&only), "10 min for annex");
    let cable = with_fault(ROOMS, "loss = { on = 'pc-annex', odds = '100%' }", &[ALL_USERS]);
    assert_eq!(by_client(&cable), "10 min for annex; none for office and main");
    assert_eq!(figure(&cable, SALES), 600.0);
}

#[test]
fn an_idle_host_beside_the_owner_hides_neither_downtime_nor_its_phases() {
    let result = with_fault(ROOMS, "partition = ['main', ['annex', 'office']]", &[PROGRAM]);
    assert!((30.0..40.0).contains(&figure(&result, SALES)));
    assert!((19.0..22.0).contains(&figure(&result, "connections.office.phase.detection")));
    assert!(figure(&result, "connections.office.phase.reconnection") < 5.0);

    let no_route = with_fault(ROOMS, "router_down = 'office-router'", &[]);
    assert!(figure(&no_route, SALES) >= 600.0);
}

#[test]
fn a_partition_of_hosts_takes_the_assumed_client_along_and_is_detected_by_heartbeats() {
    let more_nodes = [
        "host.c={ on = 'main', site = 'main', profile = 'w2019' }",
        "host.d={ on = 'annex', site = 'annex', profile = 'w2019' }",
        "cluster.prod.nodes=['a', 'b', 'c', 'd']",
        "cluster.prod.group.sales.resource.sql=",
    ];
    let result = with_fault(ROOMS, "partition = ['site main', ['site annex', 'dc']]", &more_nodes);
    assert!((28.0..35.0).contains(&figure(&result, SALES)));
    let detection = result.metric("cluster.detection_time").unwrap();
    assert!(detection.min > 19.0 && detection.max < 22.0, "{detection:?}");
}

#[test]
fn the_client_beside_the_owner_joins_the_side_that_wins_the_witness() {
    let witness_on = |node| {
        let owner = format!("cluster.prod.group.cluster-group.starts_on={node}");
        with_fault(PAIR, "partition = ['a', 'b']", &[&owner])
    };
    assert!(witness_on("a").metric(SALES).is_none());
    assert!((20.0..30.0).contains(&figure(&witness_on("b"), SALES)));
}

#[test]
fn a_partition_that_cuts_off_only_a_host_that_is_no_client_gets_a_warning() {
    let result = with_fault(PAIR, "partition = ['pc', 'a']", &["host.pc={ on = 'lan' }"]);
    assert!(result.metric(SALES).is_none());
    assert_contains(&result.warnings.concat(), &["pc", "`clients`"]);
}

#[test]
fn loss_or_a_filter_that_stops_a_program_is_downtime() {
    for fault in ["loss = { on = 'pc-office', odds = '99%' }", "block = { to = 'a', ports = [7] }"]
    {
        assert_eq!(figure(&with_fault(ROOMS, fault, &[PROGRAM]), SALES), 600.0, "{fault}");
    }
    let half = "loss = { on = 'pc-office', odds = '50%' }";
    let measured = with_fault(ROOMS, half, &[PROGRAM]);
    // TCP's backoff can outlast the loss. That part of the outage is reconnection, not downtime.
    let outage = measured.measured.clients[0].longest_outage(SimTime::ZERO).unwrap();
    let stalled = outage.phases[OutagePhase::Network as usize].as_secs_f64();
    assert!(stalled > 10.0 && (figure(&measured, SALES) - stalled).abs() < 0.001);
    assert_contains(&with_fault(ROOMS, half, &[ALL_USERS]).warnings.concat(), &["packet loss"]);
}

#[test]
fn loss_or_delay_is_downtime_also_if_it_stops_the_lookups_or_follows_a_failover() {
    let short_ttl = "cluster.prod.group.sales.resource.name.host_record_ttl=30s";
    let delay = "delay = { on = 'pc-office', by = '40s' }";
    for fault in [delay.into(), format!("{delay} }}, {{ at = '590s', power_cut = 'a'")] {
        let result = with_fault(ROOMS, &fault, &[PROGRAM, short_ttl]);
        assert!((595.0..615.0).contains(&figure(&result, SALES)), "{fault}");
    }
}

#[test]
fn a_client_without_a_program_is_not_said_to_be_unharmed_by_loss() {
    let result = with_fault(ROOMS, "loss = { on = 'pc-*', odds = '50%' }", &[ALL_USERS, PROGRAM]);
    assert_contains(&by_client(&result), &["for office; not measured for annex and main"]);
}

#[test]
fn the_assumed_client_shares_the_fate_of_users_but_not_that_of_servers() {
    let switch = "host.pc-office.switch=floor";
    assert_eq!(figure(&with_fault(ROOMS, "switch_down = 'floor'", &[switch]), SALES), 600.0);
    for cut in ["partition = ['HOST', ['a', 'b']]", "loss = { on = 'HOST', odds = '100%' }"] {
        let [user, server] =
            ["pc-office", "dc"].map(|host| with_fault(ROOMS, &cut.replace("HOST", host), &[]));
        assert_eq!(figure(&user, SALES), 600.0, "{cut}");
        assert!(server.metric(SALES).is_none(), "{cut}");
    }
}

#[test]
fn the_loss_of_the_site_of_the_witness_is_no_downtime() {
    let third_site = ["host.dc.site=third", "link.fibre={ joins = ['main', 'annex'] }"];
    let result = with_fault(ROOMS, "link_down = ['to-main', 'to-annex']", &third_site);
    assert!(result.metric(SALES).is_none());
    assert_contains(&by_client(&result), &["10 min for an assumed client on office, whose site"]);
}

#[test]
fn a_filter_for_one_port_cuts_no_site_off() {
    let filter = "block = { from = 'pc-office', to = ['a', 'b'], ports = [7] }";
    let result = with_fault(ROOMS, filter, &[ALL_USERS, PROGRAM, "host.pc-office.site=hq"]);
    assert_eq!(figure(&result, SALES), 600.0);
}

#[test]
fn a_program_that_is_cut_off_from_a_running_group_waits_for_the_network() {
    let result = with_fault(ROOMS, "partition = ['pc-office', ['a', 'b']]", &[PROGRAM]);
    assert_eq!(figure(&result, "connections.office.phase.network"), 600.0);
    assert_eq!(figure(&result, "connections.office.phase.detection"), 0.0);
}

#[test]
fn a_lost_site_hides_neither_the_other_programs_nor_the_failover_time() {
    let overrides = [
        PROGRAM,
        "workload.office.connections.hosts=['pc-office', 'pc-main']",
        "subnet.floor=10.4.0.0/24",
        "router.core={ on = ['main', 'floor'] }",
    ];
    let result = with_fault(ROOMS, "link_down = 'to-main'", &overrides);
    for name in ["connections.office.outage", "failover.time"] {
        assert!((30.0..45.0).contains(&figure(&result, name)), "{name}");
    }
}

#[test]
fn a_node_that_announces_its_stop_has_no_detection_time() {
    let result = run(&format!("{PAIR}step = [{{ at = '10min', stop_cluster_service = 'a' }}]"));
    assert!(result.metric("cluster.detection_time").is_none());
}

#[test]
fn a_link_that_loses_everything_is_downtime_although_there_is_another_route() {
    let ring = "link.fibre={ joins = ['main', 'annex'] }";
    assert!(with_fault(ROOMS, "link_down = 'to-main'", &[ring]).metric(SALES).is_none());
    let lossy = with_fault(ROOMS, "loss = { on = 'to-main', odds = '100%' }", &[ring, PROGRAM]);
    assert_eq!(figure(&lossy, SALES), 600.0);
    assert!(figure(&lossy, "connections.office.outage") >= 600.0);
}

#[test]
fn clients_do_not_need_a_resource_that_only_depends_on_their_application() {
    let telemetry = "cluster.prod.group.sales.resource.telemetry=\
                     { type = 'generic-application', command = 'ceip.exe', depends_on = ['sql'] }";
    let offline = |resource| {
        let step = format!("step=[{{ at = '10min', offline_resource = '{resource}' }}]");
        run_default(&try_load(ROOMS, &[telemetry, PROGRAM, &step]).unwrap())
    };
    let partly_online = offline("telemetry");
    assert_eq!(figure(&partly_online, "cluster.sales.total_downtime"), 0.0);
    assert_eq!(figure(&partly_online, "connections.office.total_outage"), 0.0);
    assert_contains(&partly_online.warnings.concat(), &["partly online"]);
    assert!(figure(&offline("sql"), SALES) > 1100.0);
}

#[test]
fn clients_need_the_disk_of_a_share_that_does_not_depend_on_it() {
    let result = run(&crate::support::files::read_file("scenarios/kb/Q174940.toml"));
    assert!(figure(&result, "cluster.old.files-old.downtime") > 15.0);
}

#[test]
fn the_totals_add_up_the_outages_of_the_worst_client() {
    let faults = "fault=[{ every = '5min', at = '10min', lasts = '1min', partition = ['pc-office', 'a'] }, \
                  { at = '7min', lasts = '2min', partition = ['pc-main', 'a'] }]";
    let result = run_default(&try_load(ROOMS, &[ALL_USERS, PROGRAM, faults]).unwrap());
    let total = 60.0 * (result.faults.len() - 1) as f64;
    assert_eq!(figure(&result, "cluster.sales.total_downtime"), total);
    assert!((figure(&result, "cluster.sales.downtime_share") - total / 18.0).abs() < 0.01);
    assert!((total..1.5 * total).contains(&figure(&result, "connections.office.total_outage")));
}

#[test]
fn a_node_that_cannot_hear_or_answer_does_not_defend_its_address() {
    for fault in [
        "partition = ['a', ['b', 'files']]",
        "partition = { from = 'a', to = ['b', 'files'], one_way = true }",
        "loss = { on = 'a', odds = '100%' }",
        "cut_network = { network = 'lan', nodes = 'a', way = 'in' }",
        "cut_network = { network = 'lan', nodes = 'a', way = 'out' }",
    ] {
        let downtime = figure(&with_fault(PAIR, fault, &[]), SALES);
        assert!((25.0..35.0).contains(&downtime), "{fault}: {downtime}");
    }
}

#[test]
fn a_stalled_disk_is_normal_again_when_its_fault_ends() {
    let overrides = [
        "fault.1.lasts=90s",
        "cluster.prod.group.sales.resource.sql.type=availability-group",
        "expect=[{ always = 'both are members', nodes_up.nodes = ['a', 'b'], from = '15min' }]",
    ];
    let result = with_fault(PAIR, "slow_disk = { on = 'a', factor = 100000 }", &overrides);
    assert!(crate::lab::holds(&result, "both are members"));
}

#[test]
fn a_fault_on_a_port_or_host_that_nothing_uses_gets_a_warning() {
    let is_warned = |fault| {
        let result = with_fault(PAIR, fault, &["host.printer={ on = 'lan', profile = 'w2022' }"]);
        result.warnings.concat().contains("touched nothing")
    };
    assert!(
        is_warned("block = { to = 'a', ports = [5022] }") && is_warned("power_cut = 'printer'")
    );
    assert!(
        !is_warned("block = { to = 'a', ports = [3343] }") && !is_warned("power_cut = 'files'")
    );
}
