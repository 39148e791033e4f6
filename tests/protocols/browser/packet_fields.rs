//! Tests the decoded fields of datagrams and list sessions.

use crate::lab::file_plan;
use winstorm_test_support::packets::check_fields;

#[test]
fn packets_of_a_run_are_decoded() {
    let expected = [
        ("browser host announcement", "1 Mailslot name: \\MAILSLOT\\BROWSE"),
        ("browser host announcement", "1 Command: HostAnnouncement (1); 1 Periodicity: 240000 ms"),
        ("browser connect", "1 Destination port: 139"),
        ("browser browse list request", "1 Opcode: NetServerEnum2"),
        ("browser browse list reply", "0 Remote Administration Protocol; 1 Status: success (0)"),
    ];
    check_fields(file_plan("scenarios/browser/three-subnets.toml", &[]), &expected);
}
