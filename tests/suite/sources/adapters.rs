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
    assert_contains(&stays, &["leaves group files on node-1", "`pings_gateway` is false"]);
    assert!(!stays.contains("preferred"), "{stays}");

    let limit = "expect=[{ always = 'short', downtime = { group = 'files', at_most = '1s' } }]";
    let moves = printed(0, "why", CLUSTER, &[limit]);
    assert_contains(&moves, &["answers the pings of another node but not its own"]);
    assert_contains(&moves, &["from node-1 to node-2 arrive, but the replies are lost"]);

    let router = "fault.deaf={ label = 'deaf', at = '10min', router_down = 'gateway' }";
    assert!(!printed(0, "why", CLUSTER, &[NT40, router]).contains("interface has failed"));
}

#[test]
fn why_explains_a_downtime_by_the_adapter_too() {
    let limit = "expect=[{ always = 'short', downtime = { group = 'files', at_most = '1s' } }]";
    assert_contains(&printed(0, "why", CLUSTER, &[NT40, limit]), &["`pings_gateway` is false"]);
    assert!(!printed(0, "why", CLUSTER, &[limit]).contains("The cluster leaves"));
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
