//! Tests that a server is unreachable whether or not the scenario has a client, and that an idle
//! host changes no figure.

use crate::lab::run;
use winstorm_scenario::metrics::RunResult;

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
fn a_group_is_not_down_while_a_client_reaches_it() {
    let client = "host.pc = { on = 'servers', nbt = {} }
host.printer = { on = 'servers', nbt = {} }
workload.work.lookups = { hosts = 'pc', names = ['printer'], every = '5min' }";
    assert_eq!(downtime(&run_with(client, "router_down = 'core'")), None);
}

#[test]
fn a_host_that_a_partition_singles_out_is_a_client() {
    let result = run_with("host.pc.on = 'servers'", "partition = ['pc', 'node-*']");
    assert_eq!(downtime(&result), Some(1200.0));
    let two = "partition = ['pc-1', 'node-*'] }, { at = '35min', partition = ['pc-2', 'node-2']";
    assert_eq!(downtime(&run_with("host.'pc-{1..2}'.on = 'servers'", two)), Some(1200.0));
}

#[test]
fn a_fault_on_the_cable_of_an_idle_host_does_not_make_it_a_client() {
    let idle = "host.pc.on = 'servers'";
    assert_eq!(downtime(&run_with(idle, "loss = { on = 'pc', odds = '100%' }")), None);
    let two_faults = "router_down = 'core' }, { at = '35min', delay = { on = '*', by = '1ms' }";
    assert_eq!(downtime(&run_with(idle, two_faults)), Some(1200.0));
}
