//! A cluster finds out whose adapter has failed (KB 242600), and moves nothing if it cannot (KB 814459).

use super::{printed, run_with};
use crate::lab::{figure, holds};
use crate::support::assert_contains;

const CLUSTER: &str = "title = 'two nodes with a private network'
duration = '40min'
subnet = { public = '10.1.0.0/24', heart = '192.168.9.0/24', users = '10.2.0.0/24' }
router.gateway.on = ['public', 'users']
host.'node-{1..2}' = { on = ['public', 'heart'], profile = 'w2k' }
host.pc.on = 'users'
fault = [{ label = 'deaf', at = '10min', cut_network = { network = 'public', nodes = 'node-1', way = 'in' } }]
expect = [
    { goal = 'moves', after = 'deaf', within = '3min', group_online = { group = 'files', on = 'node-2' } },
    { always = 'stays', from = '5min', group_owner = { group = 'files', node = 'node-1' } },
    { always = 'online', from = '5min', resource_state = { resource = 'ip', state = 'online' } },
    { always = 'counted', from = '5min', resources_online = { group = 'files', at_least = 2 } },
    { always = 'sound', no_violation = 'c' },
]

[cluster.c]
nodes = ['node-1', 'node-2']
networks = { public = 'all', heart = 'internal' }
quorum = 'quorum'
disk.quorum.letter = 'Q'

[cluster.c.group.files]
starts_on = 'node-1'
clients = 'pc'
resource.ip = { type = 'ip-address', address = '10.1.0.50' }
resource.name = { type = 'network-name', name = 'FILES', depends_on = ['ip'] }
";
const NT40: &str = "host.node-{1..2}.profile=nt40";
const SHORT: &str = "expect=[{ always = 'short', downtime = { group = 'files', at_most = '1s' } }]";
const NODE_2_OFF: &str = "fault.off={ at = '15min', power_cut = 'node-2' }";
const CLUSTER_GROUP_ON_NODE_1: &str = "cluster.c.group.cluster-group.starts_on=node-1";

fn failover_cluster() -> String {
    let text = CLUSTER.replace("'w2k'", "'w2022'");
    text.replace("quorum = 'quorum'\n", "disk_witness = 'quorum'\n")
}

// cluster rule: member/ping
#[test]
fn the_group_leaves_a_node_whose_adapter_is_deaf_or_mute() {
    for text in [CLUSTER.to_string(), CLUSTER.replace("'w2k'", "'w2k3'"), failover_cluster()] {
        for way in ["in", "out"] {
            let result = run_with(&text, &[&format!("fault.deaf.cut_network.way={way}")]);
            assert!(holds(&result, "moves") && holds(&result, "sound"), "{way}: {text}");
            assert!(figure(&result, "cluster.files.downtime") < 60.0, "{way}: {text}");
        }
    }
}

#[test]
fn a_repaired_adapter_takes_the_group_again() {
    let back = "step=[{ at = '20min', move_group = { group = 'files', to = 'node-1' } }]";
    let expect = "expect=[{ always = 'back', from = '22min', group_online = { group = 'files', on = 'node-1' } }]";
    assert!(holds(&run_with(CLUSTER, &["fault.deaf.lasts=5min", back, expect]), "back"));
}

// cluster rule: member/ping-undecided
#[test]
fn nothing_moves_unless_the_gateway_answers_only_the_other_node() {
    let no_gateway = CLUSTER.replace("router.gateway.on = ['public', 'users']\n", "");
    let no_gateway = no_gateway.replace("host.pc.on = 'users'", "host.pc.on = 'public'");
    for (text, set) in [
        (CLUSTER, NT40),
        (CLUSTER, "cluster.c.pings_gateway=false"),
        (CLUSTER, "fault.deaf.cut_network.nodes=node-2"),
        (CLUSTER, "fault.deaf.cut_network.nodes=node-*"),
        (CLUSTER, "fault.gateway={ at = '9min', router_down = 'gateway' }"),
        (
            CLUSTER,
            "fault.deaf={ label = 'deaf', at = '10min', lasts = '10min', subnet_down = 'public' }",
        ),
        (&no_gateway, "duration=30min"),
    ] {
        let result = run_with(text, &[set]);
        for name in ["stays", "online", "counted", "sound"] {
            assert!(holds(&result, name), "{name} with {set}");
        }
    }
}

#[test]
fn a_fault_on_an_idle_host_has_touched_nothing_although_a_group_is_down_later() {
    let idle = ["host.idle={ on = 'users' }", "fault.idle={ at = '5min', power_cut = 'idle' }"];
    assert_contains(&run_with(CLUSTER, &idle).warnings.concat(), &["touched nothing"]);
}

#[test]
fn the_pings_are_a_guess_only_for_a_failover_cluster() {
    let is_assumed = |text: &str| {
        let assumptions = run_with(text, &[]).doubts.assumptions;
        assumptions.iter().any(|assumption| assumption.subject == "`pings_gateway`")
    };
    assert!(is_assumed(&failover_cluster()) && !is_assumed(CLUSTER));
}

#[test]
fn why_blames_the_adapter_and_not_the_preferred_owners() {
    let stays = printed(0, "why", CLUSTER, &[NT40]);
    assert_contains(
        &stays,
        &["`deaf`", "leaves group files on node-1", "`pings_gateway` is false"],
    );
    assert!(!stays.contains("preferred"), "{stays}");

    let moves = printed(0, "why", CLUSTER, &[SHORT]);
    assert_contains(&moves, &["answers the pings of another node but not its own"]);
    assert_contains(&moves, &["from node-1 to node-2 arrive, but the replies are lost"]);

    let router = "fault.deaf={ label = 'deaf', at = '10min', router_down = 'gateway' }";
    assert!(!printed(0, "why", CLUSTER, &[NT40, router]).contains("interface has failed"));
}

#[test]
fn why_says_that_a_network_for_clients_alone_is_not_tested() {
    let client = "cluster.c.networks.public=client";
    let why = printed(0, "why", CLUSTER, &[client]);
    assert_contains(
        &why,
        &["`deaf`", "send no heartbeats on network public", "networks.public = client"],
    );
    assert!(!why.contains("preferred"), "{why}");

    let both = printed(0, "why", CLUSTER, &[client, NT40]);
    assert_contains(&both, &["(its role is client) and ping no gateway"]);
}

#[test]
fn why_blames_a_partition_that_keeps_the_clients_from_the_owner_alone() {
    let cut = "fault.deaf={ label = 'deaf', at = '10min', partition = ['pc', 'node-1'] }";
    let why = printed(0, "why", CLUSTER, &[cut]);
    assert_contains(&why, &["`deaf`", "clients cannot reach node-1"]);
    assert!(!why.contains("preferred") && !why.contains("interface has failed"), "{why}");
}

#[test]
fn why_speaks_of_the_owners_interface_only_if_it_has_failed_for_the_clients() {
    let router = "fault.gateway={ at = '12min', router_down = 'gateway' }";
    for set in [
        &["fault.deaf.cut_network.nodes=node-2"][..],
        &["fault.deaf.at=12min", "fault.deaf.lasts=1s"],
        &["fault.deaf.cut_network.nodes=node-2", "cluster.c.networks.public=client"],
        &["fault.deaf.cut_network.network=heart", "cluster.c.networks.heart=all"],
        &[
            "fault.deaf.cut_network={ network = 'heart', nodes = 'node-1' }",
            "cluster.c.networks.heart=all",
        ],
    ] {
        let why = printed(0, "why", CLUSTER, &[set, &[router, SHORT]].concat());
        assert!(why.contains("`gateway`") && !why.contains("interface has failed"), "{why}");
    }
}

#[test]
fn why_blames_the_fault_that_prevented_a_failover() {
    let heart =
        "fault.heart={ at = '6min', cut_network = { network = 'heart', nodes = 'node-2' } }";
    let why = printed(0, "why", CLUSTER, &[heart]);
    assert!(why.contains("halted its cluster service") && !why.contains("preferred"), "{why}");

    let why =
        printed(0, "why", CLUSTER, &["fault.gateway={ at = '5min', router_down = 'gateway' }"]);
    assert!(why.contains("the fault `gateway`") && !why.contains("preferred"), "{why}");
}

#[test]
fn why_does_not_blame_a_full_quorum_disk_for_a_lost_arbitration() {
    let set = [
        "fault.deaf={ label = 'deaf', at = '10min', partition = ['node-1', 'node-2'] }",
        "fault.full={ at = '9min', full_disk = 'quorum' }",
        "expect=[{ always = 'up', from = '5min', nodes_up = { at_least = 2 } }]",
    ];
    let why = printed(0, "why", CLUSTER, &set);
    assert!(why.contains("halted") && !why.contains("because the quorum disk is full"), "{why}");
}

#[test]
fn a_cluster_group_without_an_address_is_reached_through_any_member() {
    let is_out = |text: &str, set: &[&str]| {
        let result = run_with(text, &[set, &[CLUSTER_GROUP_ON_NODE_1]].concat());
        result.warnings.iter().any(|warning| warning.contains("\"cluster-group\""))
    };
    for text in [CLUSTER.to_string(), failover_cluster()] {
        assert!(!is_out(&text, &[]), "{text}");
        assert!(!is_out(&text, &["fault.deaf.cut_network.way=both"]), "{text}");
        assert!(is_out(&text, &["fault.deaf.cut_network.nodes=node-*"]), "{text}");
        assert!(is_out(&text, &[NODE_2_OFF]), "{text}");
        assert!(!is_out(&text, &[NODE_2_OFF, "fault.off.lasts=10min"]), "{text}");
    }
    assert!(is_out(CLUSTER, &["step=[{ at = '12min', hang_cluster_service = 'node-2' }]"]));
    // With an address, it is used there, like any other group.
    assert!(is_out(CLUSTER, &[NT40, "cluster.c.address=10.1.0.40"]));
}

#[test]
fn why_does_not_say_that_an_earlier_fault_began_the_outage_of_the_cluster_group() {
    let limit = SHORT.replace("'files'", "'cluster-group'").replace("'1s'", "'5min'");
    let deaf = "fault.too={ at = '15min', cut_network = { network = 'public', nodes = 'node-2' } }";
    for second in [NODE_2_OFF, deaf] {
        let why = printed(0, "why", CLUSTER, &[CLUSTER_GROUP_ON_NODE_1, second, &limit]);
        assert_contains(&why, &["began it At 00:15:00.000, clients reach neither node-1 nor"]);
    }
}

#[test]
fn nodes_whose_heartbeats_use_another_network_in_each_direction_are_not_split() {
    let heart = "fault.heart={ at = '10min', \
                 cut_network = { network = 'heart', nodes = 'node-2', way = 'in' } }";
    let result = run_with(CLUSTER, &[CLUSTER_GROUP_ON_NODE_1, heart]);
    assert!(holds(&result, "moves") && !result.warnings.concat().contains("cluster-group"));
    assert!(result.metric("cluster.detection_time").is_none());
}

#[test]
fn the_run_counts_every_packet_that_a_fault_drops() {
    let broadcast = "step=[{ at = '20min', lookup = { on = 'pc', name = 'node-1' } }]";
    for set in [
        "duration=30min",
        "fault.gateway={ at = '5min', router_down = 'gateway' }",
        "fault.deaf={ label = 'deaf', at = '0s', partition = ['node-1', 'pc'] }",
        "fault.deaf={ label = 'deaf', at = '0s', loss = { odds = '100%', on = 'pc' } }",
    ] {
        let result = run_with(CLUSTER, &["host.pc={ on = 'public', nbt = {} }", broadcast, set]);
        let hits = result.faults.iter().filter_map(|fault| fault.packets);
        let by_faults: u64 = hits.map(|hit| hit.count).sum();
        assert!(by_faults > 0, "{set}");
        assert!(by_faults as f64 <= figure(&result, "net.dropped"), "{by_faults} with {set}");
    }
}

#[test]
fn why_explains_a_downtime_by_the_adapter_too() {
    assert_contains(&printed(0, "why", CLUSTER, &[NT40, SHORT]), &["`pings_gateway` is false"]);
    assert!(!printed(0, "why", CLUSTER, &[SHORT]).contains("The cluster leaves"));
}

#[test]
fn why_does_not_deny_a_failed_interface_that_leaves_a_group_without_an_address_in_place() {
    let (text, _) = CLUSTER.split_once("resource.ip").unwrap();
    let text = format!("{text}resource.data = {{ type = 'physical-disk', disk = 'data' }}");
    let goal = "expect=[{ goal = 'g', after = 'deaf', within = '3min', \
                group_online = { group = 'files', on = 'node-2' } }]";
    let why = printed(0, "why", &text, &["cluster.c.disk.data.letter=S", goal]);
    assert_contains(&why, &["no IP address of the group has failed with it"]);
    assert!(!why.contains("has not found"), "{why}");
}

#[test]
fn a_gateway_that_only_the_pings_miss_has_touched_something() {
    let set = ["host.pc.on=public", "fault.gateway={ at = '5min', router_down = 'gateway' }"];
    assert!(!run_with(CLUSTER, &set).warnings.concat().contains("touched nothing"));
}
