//! Tests the cost of a packet by counting: it enters the world once per hop, and is delivered only
//! to the hosts that it concerns.

use crate::lab::run_plan;
use winstorm_explore::{RunOptions, TraceLine};
use winstorm_sim::net::{NETWORK_EVENT, PacketEvent};

/// Returns the number of network events and of deliveries while each client registers five
/// names and then looks one up.
fn counts(clients: u64, nbt: &str) -> [u64; 2] {
    let text = format!(
        r#"
title = "packets are counted"
duration = "5min"
subnet = {{ north = "10.1.0.0/24", south = "10.2.0.0/24" }}
router.gate = {{ on = ["north", "south"] }}
host.wins = {{ on = "north", wins = true }}
host.files = {{ on = "south", boot = "1min", nbt = {nbt} }}
host."client-{{1..{clients}}}" = {{ on = "south", boot = "1min..2min", nbt = {nbt} }}
step = [{{ at = "4min", lookup = {{ on = "client-*", name = "files" }} }}]
"#
    );
    let plan = crate::lab::plan(&text);
    let (mut events, mut deliveries) = (0, 0);
    let mut count = |line: &TraceLine<'_>| {
        events += u64::from(line.dispatched.event.payload & NETWORK_EVENT != 0);
        for event in line.packet_events {
            deliveries += u64::from(matches!(event, PacketEvent::Taken { .. }));
        }
    };
    let options = RunOptions { tracers: vec![&mut count], ..RunOptions::default() };
    run_plan(&plan, options);
    [events, deliveries]
}

/// Returns the counts caused by ten additional clients, which excludes the traffic of the other
/// hosts.
fn counts_for_ten_clients(nbt: &str) -> [u64; 2] {
    let (few, many) = (counts(2, nbt), counts(12, nbt));
    [many[0] - few[0], many[1] - few[1]]
}

#[test]
fn a_packet_enters_the_world_once_a_hop_and_is_delivered_once() {
    // Six requests and their answers, each over two subnets.
    let packets = 10 * 6 * 2;
    assert_eq!(counts_for_ten_clients("{ servers = [\"wins\"] }"), [packets * 2, packets]);
}

#[test]
fn a_broadcast_is_one_event_and_only_concerned_hosts_receive_it() {
    // The three registration requests and the overwrite demand for each name concern no host. The
    // query and its response concern one host each.
    assert_eq!(counts_for_ten_clients("{ node_type = \"B\" }"), [10 * (5 * 4 + 2), 10 * 2]);
}
