//! Tests the descriptions of services that plugins add to a plan.

use crate::lab::try_load;
use std::net::Ipv4Addr;
use winstorm_scenario::ServiceRole;

/// The cluster uses only two of the three hosts of a group.
const SITE: &str = r#"
title = "services"
duration = "1h"
subnet.hall = "10.1.0.0/24"
host."node-{1..3}" = { on = "hall", profile = "w2k" }
host.wins = { on = "hall", address = "10.1.0.5", wins = true }
host.proxy = { on = "hall", nbt = { servers = ["wins"], proxy = true } }
host.dns = { on = "hall", dns_server.zones = [{ name = "corp.example" }] }
host."pc-{1..3}" = { on = "hall", browser = true }
host.idle = { on = "hall" }
host.dhcp.on = "hall"
host.dhcp.dhcp_server.scopes = [{ subnet = "hall", range = "10.1.0.100..10.1.0.199" }]

[cluster.mars]
nodes = ["node-1", "node-2"]
networks = { hall = "all" }
quorum = "quorum"
address = "10.1.0.40"
disk.quorum = { letter = "Q" }
disk.data = { letter = "W" }

[cluster.mars.group.naming.resource]
disk = { type = "physical-disk", disk = "data" }
ip = { type = "ip-address", address = "10.1.0.50" }
name = { type = "network-name", name = "NAMES", depends_on = ["ip"] }
server = { type = "wins", depends_on = ["disk", "ip", "name"], database_path = 'W:\wins\' }
"#;

#[test]
fn each_host_has_the_services_of_its_group_and_its_own() {
    let plan = try_load(SITE, &[]).unwrap();
    let cases: [(&str, &[Option<ServiceRole>]); 8] = [
        ("node-2", &[Some(ServiceRole::NameServer), None]),
        ("node-3", &[]),
        ("wins", &[Some(ServiceRole::NameServer)]),
        ("proxy", &[Some(ServiceRole::Resolver)]),
        ("dns", &[Some(ServiceRole::Resolver)]),
        ("pc-3", &[Some(ServiceRole::SubnetPeer)]),
        ("dhcp", &[None]),
        ("idle", &[]),
    ];
    for (name, expected) in cases {
        let services = plan.services_of(plan.host(name).unwrap());
        assert_eq!(Vec::from_iter(services.map(|service| service.role)), expected, "{name}");
    }
}

#[test]
fn a_name_server_is_found_by_its_address_and_a_clustered_one_by_its_names() {
    let plan = try_load(SITE, &[]).unwrap();
    let name_at =
        |last| plan.name_server_at(Ipv4Addr::new(10, 1, 0, last)).map(|found| &*found.name);
    assert_eq!([5, 50, 40].map(name_at), [Some("wins"), Some("names"), None]);

    let host_of = |text| plan.clustered_name_server(text).map(|found| found.host);
    for text in ["10.1.0.50", "names", "naming", "server", "mars/naming", "mars/naming/server"] {
        assert_eq!(host_of(text), plan.host("node-1"), "{text}");
    }
    for text in ["10.1.0.5", "wins", "mars", "node-1"] {
        assert_eq!(host_of(text), None, "{text}");
    }
}
