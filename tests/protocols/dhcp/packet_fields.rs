//! Tests the decoded fields of DHCP messages.

use crate::lab::file_plan;
use winstorm_test_support::packets::check_fields;

#[test]
fn packets_of_a_run_are_decoded() {
    let expected = [
        ("dhcp DHCPACK", "2 IP address lease time (51): 691200 s"),
        ("dhcp DHCPDISCOVER", "1 Opcode (op): BOOTREQUEST"),
        ("dhcp DHCPOFFER", "1 Client address (ciaddr): 0.0.0.0"),
        ("dhcp DHCPACK", "1 Options; 2 DHCP message type (53): DHCPACK"),
        ("dhcp DHCPACK", "2 Subnet mask (1): 255.255.255.0"),
    ];
    check_fields(file_plan("scenarios/dhcp/on-a-cluster.toml", &[]), &expected);
}
