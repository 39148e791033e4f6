//! Tests the sites of subnets, routers, links and shared disks, and the faults of a whole site.

use crate::lab::{errors_of, figure, plan, run};
use crate::support::assert_contains;
use winstorm_scenario::explain;

/// The only way from the office to the west leads through the east.
const CHAIN: &str = "
title = 'a chain of sites'
duration = '15min'
subnet.east.network = '10.1.0.0/24'
subnet.west.network = '10.2.0.0/24'
subnet.office.network = '10.3.0.0/24'
link.near.joins = ['office', 'east']
link.far.joins = ['east', 'west']
host.a = { on = 'east', profile = 'w2019', site = 'east' }
host.b = { on = 'west', profile = 'w2019', site = 'west' }
host.share = { on = 'office', profile = 'w2019' }
cluster.prod.nodes = ['a', 'b']
cluster.prod.networks = { east = 'all', west = 'all' }
cluster.prod.file_share_witness = 'share'
cluster.prod.group.app.resource.app = { type = 'generic-application', command = 'app.exe' }
";
const DETOUR: &str = "link.detour = { joins = ['office', 'west'], delay = '50ms' }\n";

const STRETCHED: &str = "
title = 'one subnet in three sites'
duration = '15min'
subnet.lan = '10.1.0.0/24'
host.a = { on = 'lan', profile = 'w2019', site = 'east' }
host.b = { on = 'lan', profile = 'w2019', site = 'west' }
host.share = { on = 'lan', profile = 'w2019', site = 'office' }
cluster.prod.nodes = ['a', 'b']
cluster.prod.networks = { lan = 'all' }
cluster.prod.file_share_witness = 'share'
cluster.prod.disk.data.letter = 'F'
cluster.prod.group.app.resource.data.type = 'physical-disk'
";

const LOSSES_OF_EAST: [&str; 2] = ["power_cut = 'site east'", "site_cut_off = 'east'"];

/// Returns the downtime in seconds after a fault that begins 600 s before the end.
fn downtime(scenario: &[&str], fault: &str) -> f64 {
    let result = run(&format!("{}\nfault = [{{ at = '5min', {fault} }}]", scenario.concat()));
    figure(&result, "cluster.app.downtime")
}

#[test]
fn no_packet_passes_through_a_lost_site_or_its_implied_router() {
    for fault in LOSSES_OF_EAST.into_iter().chain(["router_down = 'east-router'"]) {
        assert_eq!(downtime(&[CHAIN], fault), 600.0, "{fault}");
        assert!(downtime(&[CHAIN, DETOUR], fault) < 60.0, "{fault}");
        let repaired = downtime(&[CHAIN], &format!("lasts = '2min', {fault}"));
        assert!((120.0..400.0).contains(&repaired), "{fault}: {repaired}");
    }
}

#[test]
fn a_link_fails_with_the_site_of_either_end() {
    let detour = "link.detour = { joins = ['office', 'west'], site.office = 'east' }";
    for fault in LOSSES_OF_EAST {
        assert_eq!(downtime(&[CHAIN, detour], fault), 600.0, "{fault}");
    }
}

#[test]
fn routes_avoid_a_lost_subnet_between_routers_that_still_work() {
    let routed = CHAIN
        .replace("link.near.joins", "router.near.on")
        .replace("link.far.joins", "router.far.on");
    for fault in LOSSES_OF_EAST.into_iter().chain(["subnet_down = 'east'"]) {
        assert_eq!(downtime(&[&routed], fault), 600.0, "{fault}");
        assert!(downtime(&[&routed, DETOUR], fault) < 60.0, "{fault}");
    }
}

#[test]
fn a_disk_is_lost_with_its_site() {
    let disk_in = |site| format!("cluster.prod.disk.data.site = '{site}'\n");
    for fault in LOSSES_OF_EAST {
        assert!(downtime(&[STRETCHED, &disk_in("east")], fault) > 500.0, "{fault}");
        assert!(downtime(&[STRETCHED, &disk_in("west")], fault) < 120.0, "{fault}");
        let of_cellar = fault.replace("east", "cellar");
        assert!(downtime(&[STRETCHED, &disk_in("cellar")], &of_cellar) > 500.0, "{fault}");

        let restart = "step = [{ at = '10min', online_group = 'app' }]";
        let brief = format!("lasts = '2min', {fault}");
        assert!(downtime(&[STRETCHED, &disk_in("east"), restart], &brief) < 400.0, "{fault}");
    }
}

#[test]
fn a_node_that_is_cut_off_from_the_quorum_disk_cannot_disturb_the_arbitration() {
    let scenario = "
title = 'two sites, and the disks in the first'
duration = '6min'
subnet.lan = '10.1.0.0/24'
host.'node-{1,3}' = { on = 'lan', profile = 'w2k3', site = 'main' }
host.'node-{2,4}' = { on = 'lan', profile = 'w2k3', site = 'far' }
fault = [{ at = '4min', site_cut_off = 'far' }]
[cluster.prod]
nodes = ['node-1', 'node-2', 'node-3', 'node-4']
networks.lan = 'all'
quorum = 'quorum'
disk.quorum = { letter = 'Q', site = 'main' }
group.cluster-group.starts_on = 'node-4'
";
    // Chance decides whether node-2 resets the bus before or after node-1. A second arbitration takes 18 s.
    for seed in 1..=10 {
        let result = run(&format!("seed = {seed}{scenario}"));
        let downtime = figure(&result, "cluster.cluster-group.total_downtime");
        assert!((15.0..25.0).contains(&downtime), "seed {seed}: {downtime}");
    }
}

#[test]
fn neither_an_idle_host_nor_the_clients_in_a_lost_site_change_the_downtime() {
    let idle = "host.idle = { on = 'east', site = 'west' }";
    let floor = "subnet.floor = { network = '10.4.0.0/24', site = 'east' }\n\
                 link.stairs.joins = ['floor', 'east']";
    for fault in LOSSES_OF_EAST {
        assert_eq!(downtime(&[CHAIN, idle], fault), 600.0, "{fault}");
        assert!(downtime(&[CHAIN, DETOUR, floor], fault) < 60.0, "{fault}");
    }
}

#[test]
fn the_expanded_plan_shows_the_inferred_places() {
    let text = explain(&plan(&format!("{CHAIN}host.pc.on = 'east'")));
    assert_contains(&text, &["subnets: east", "routers: east-router", "ends of links: near, far"]);
    assert_eq!(plan(&format!("{CHAIN}host.pc.on = 'east'")).sites[0].hosts.len(), 2);
    let text = explain(&plan(&format!("{STRETCHED}cluster.prod.disk.data.site = 'west'")));
    assert_contains(&text, &["stretched subnets: lan", "shared disk: data"]);
}

#[test]
fn contradictory_and_unknown_places_are_errors() {
    for (line, error) in [
        ("subnet.east.site = 'west'", "`a` is in site `east`, but its subnet `east` is in `west`"),
        ("link.far.site.office = 'east'", "`office` is not an end of this link"),
        ("fault = [{ at = '1min', site_cut_off = 'eats' }]", "unknown site `eats`"),
    ] {
        assert_contains(&errors_of(&format!("{CHAIN}{line}")), &[error]);
    }
    plan(&format!("{CHAIN}subnet.east.site = ['east', 'west']"));
}
