//! Checks the memory cost of an additional server that replicates all records.

use crate::{counting, exclusive, lab};
use winstorm_explore::{RunOptions, run};
use winstorm_netbios::host::operations::NetbiosHostExt;
use winstorm_sim::World;

/// Maximum number of bytes per replica, including its indexes and all instrumentation. A record
/// alone takes 80.
const REPLICA_BYTES_MAX: i64 = 80;

/// Returns the bytes in use at the end of a run and the total records on all servers. Pulls and
/// their buffers are kept small.
fn cost(replicas: u32, clients: u32) -> (i64, i64) {
    let plan = lab::plan(&format!(
        r#"
title = "replicas"
duration = "50min"
subnet.lan = "10.0.0.0/19"
host.hub = {{ on = "lan", wins = {{ push_to = ["spoke-1"], only_configured_partners = false }} }}
host."spoke-{{1..{replicas}}}" = {{ on = "lan", wins = {{ pull_from = ["hub"], pull_interval = "1min" }} }}
host."client-{{1..{clients}}}" = {{ on = "lan", boot = "1min..41min", nbt.servers = ["hub"] }}
"#
    ));
    let (before, mut cost) = (counting::live(), (0, 0));
    let mut at_end = |world: &World| {
        let servers = world.hosts().iter().filter_map(|host| host.wins());
        cost = (
            counting::live() - before,
            servers.map(|server| server.core().names.len() as i64).sum(),
        );
    };
    run("replicas", &plan, RunOptions { at_end: Some(&mut at_end), ..RunOptions::default() })
        .expect("a run");
    cost
}

#[test]
#[ignore = "needs thousands of hosts to average out buffer growth"]
fn a_replica_costs_less_than_a_record() {
    let _turn = exclusive();
    // Double the number of clients, so that a server's fixed cost cancels out.
    let of_more_clients = |replicas| {
        let (few, many) = (cost(replicas, 1800), cost(replicas, 3600));
        (many.0 - few.0, many.1 - few.1)
    };
    let (few, many) = (of_more_clients(1), of_more_clients(4));
    assert_eq!(many.1 - few.1, 3 * 3 * 1800);
    let each = (many.0 - few.0) / (many.1 - few.1);
    println!("a replica: {each} bytes");
    assert!(each <= REPLICA_BYTES_MAX, "{each} bytes a replica");
}
