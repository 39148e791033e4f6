//! Tests the decoded fields of DNS, LLMNR and mDNS messages.

use crate::lab::plan;
use winstorm_test_support::packets::check_fields;

const SCENARIO: &str = "title = 'packet fields'
duration = '10min'
subnet.office = '10.1.0.0/24'
step = [
    { at = '5min', lookup = { on = 'client', name = 'files#20' } },
    { at = '6min', lookup = { on = 'client', name = 'missing#20' } },
]
[host.dns]
on = 'office'
profile = 'w2019'
dns_server.zones = [{ name = 'corp.example', records.files = '10.9.0.2' }]
[host.client]
on = 'office'
profile = 'w2019'
dns = { servers = ['dns'], domain = 'corp.example' }
";

#[test]
fn packets_of_a_run_are_decoded() {
    let expected = [
        ("dns DNS positive response", "1 Answer; 2 files.corp.example.; 3 Type: A"),
        ("dns DNS positive response", "3 Address: 10.9.0.2"),
        ("dns DNS negative response", "1 Response code: no such name (3)"),
        ("dns DNS query", "1 Flags: 0x0100 (recursion desired)"),
        ("dns DNS update", "1 Opcode: update (5); 1 Zone; 2 Name: corp.example."),
        ("dns LLMNR query", "0 Link-Local Multicast Name Resolution"),
        ("dns mDNS query", "0 Multicast DNS"),
    ];
    check_fields(plan(SCENARIO), &expected);
}
