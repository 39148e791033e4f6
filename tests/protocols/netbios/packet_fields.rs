//! Tests the decoded fields of name service and replication packets.

use crate::lab::plan;
use winstorm_test_support::packets::check_fields;

const SCENARIO: &str = "title = 'packet fields'
duration = '40min'
subnet.office = '10.1.0.0/24'
host.one = { on = 'office', wins = { renewal_interval = '2h', partners = ['two'] } }
host.two = { on = 'office', boot = '2min', wins.partners = ['one'] }
host.client = { on = 'office', boot = '1min', nbt.servers = ['one'] }
step = [{ at = '5min', lookup = { on = 'client', name = 'MÜLLER#20' } }]
";

#[test]
fn packets_of_a_run_are_decoded() {
    let expected = [
        ("nbt registration", "1 Additional record; 2 Name: CLIENT<00>"),
        ("nbt query", "1 Question; 2 Name: MÜLLER<20>; 2 Type: NB (32)"),
        ("nbt query", "1 Flags: 0x0100 (recursion desired); 1 Opcode: query (0)"),
        ("nbt negative response", "1 Result code: name not found (3)"),
        ("nbt registration accepted", "2 TTL: 7200 s"),
        ("wins connect", "1 Destination port: 42"),
        ("wins connected", "1 Flags: 0x12 (SYN, ACK)"),
        ("wins pull", "2 Min version: 1"),
        ("wins pulled records", "2 Entry type: unique (0); 2 State: active (0)"),
    ];
    check_fields(plan(SCENARIO), &expected);
}
