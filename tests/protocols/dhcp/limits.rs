//! Tests that a DHCP server's queues take any number of clients.

use crate::lab::{figure, run};

const CROWD: &str = r#"
title = "all clients start at once"
duration = "3min"
subnet.lan = "10.1.0.0/16"
host."pc-{1..1100}" = { on = "lan", boot = "60s..61s", nbt = false, dhcp = true }

[host.dhcp]
on = "lan"
boot = "0s"
dhcp_server = { conflict_detection = 2, scopes = [{ subnet = "lan", range = "10.1.1.1..10.1.9.1" }] }
"#;

#[test]
fn a_server_checks_any_number_of_addresses_at_once() {
    // A client whose first request is dropped needs over 20 s.
    let result = run(CROWD);
    assert_eq!(figure(&result, "dhcp.leases"), 1100.0);
    assert!(
        figure(&result, "dhcp.address_time") < 20.0,
        "{}",
        figure(&result, "dhcp.address_time")
    );
}
