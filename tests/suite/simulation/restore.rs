//! Tests the fault `restore`: what it takes back, what the invariants allow for, and how `why`
//! reports it.

use crate::lab::{self, errors_of, holds, run_default};
use crate::support::assert_contains;
use crate::support::files::read_file;
use winstorm_explore::{Diagnosis, TrialRunner};

const WINS: &str = "scenarios/wins/restored-image.toml";
const CLUSTER: &str = "scenarios/cluster/restored-node.toml";

/// A server with a client from before the image and a client from after it.
const OFFICE: &str = r#"
title = "an office"
duration = "40min"
subnet.office = "10.1.0.0/24"
host.server = { on = "office", boot = "00:00", wins.commit = "strict" }
host.early = { on = "office", boot = "5min", nbt.servers = ["server"] }
host.late = { on = "office", boot = "15min", nbt.servers = ["server"] }
[[fault]]
at = "20min"
lasts = "1min"
restore = { on = "server", image = "10min" }
[[expect]]
always = "guarantees"
invariants_hold = true
[[expect]]
always = "early"
server_knows = { server = "server", name = "early" }
from = "25min"
[[expect]]
always = "late"
server_knows = { server = "server", name = "late" }
from = "25min"
"#;

/// Returns the code and summary of the first cause of the first failure in a scenario.
fn cause(text: &str) -> String {
    let plan = lab::plan(text);
    let result = run_default(&plan);
    let failure = result.first_failure().expect("an expectation fails");
    let findings = Diagnosis::new(&plan, &result, failure, &TrialRunner::default())
        .unwrap()
        .why()
        .unwrap()
        .findings;
    let cause = findings.causes.first().unwrap_or_else(|| panic!("{findings:?}"));
    format!("{} by {:?}: {}", cause.code, cause.fault, cause.summary)
}

#[test]
fn a_server_keeps_what_the_image_has_and_is_not_blamed_for_the_rest() {
    let crash = "[[fault]]\nat = '8min'\nlasts = '3min'\npower_cut = 'server'\n";
    let again = OFFICE.replace("at = \"20min\"", "at = '18min'\nevery = '2min'\nuntil = '21min'");
    for text in [OFFICE, &format!("{OFFICE}{crash}"), &again] {
        let result = lab::run(text);
        let held = ["guarantees", "early", "late"].map(|name| holds(&result, name));
        assert_eq!(held, [true, true, false], "{text}");
    }
}

#[test]
fn a_dhcp_server_forgets_later_leases_and_is_not_blamed() {
    let text = r#"
title = "leases"
duration = "40min"
subnet.office = "10.1.0.0/24"
host.server.on = "office"
host.server.dhcp_server.scopes = [{ subnet = "office", range = "10.1.0.100..10.1.0.120" }]
host.first = { on = "office", boot = "15min", dhcp = true }
host.second = { on = "office", boot = "25min", dhcp = true }
fault = [{ at = "20min", lasts = "1min", restore = { on = "server", image = "10min" } }]
expect = [{ always = "guarantees", invariants_hold = true }]
"#;
    let result = lab::run(text);
    assert!(holds(&result, "guarantees"));
    assert_eq!(lab::figure(&result, "dhcp.conflicts"), 1.0);
    assert_eq!(lab::figure(&lab::run(&text.replace("10min", "18min")), "dhcp.conflicts"), 0.0);
}

#[test]
fn the_quorum_disk_is_not_restored() {
    let text = read_file(CLUSTER);
    let (start, end) = (text.find("[[step]]\nlabel = \"log lost\""), text.find("[[expect]]"));
    let result = lab::run(&[&text[..start.unwrap()], &text[end.unwrap()..]].concat());
    assert!(!holds(&result, "the value is back"));
    assert!(holds(&result, "the nodes keep their guarantees"));
}

#[test]
fn a_majority_node_set_is_not_blamed_for_a_change_that_all_its_copies_have_lost() {
    let result = lab::run(
        r#"
title = "three nodes"
duration = "14min"
subnet.office = "10.1.0.0/24"
host."node-{1..3}" = { on = "office", profile = "w2k3", boot = "00:00" }
cluster.mars.nodes = ["node-1", "node-2", "node-3"]
cluster.mars.networks.office = "all"
cluster.mars.quorum = "majority-node-set"
fault = [
    { at = "00:04", lasts = "7min", power_cut = "node-3" },
    { at = "00:08", lasts = "1min", restore = { on = "node-{1..2}", image = "00:05" } },
]
step = [{ at = "00:06", cluster_registry = { cluster = "mars", key = "Stock", value = "Limit", data = 7 } }]
expect = [
    { always = "guarantees", no_violation = "mars" },
    { always = "up", nodes_up = { cluster = "mars", at_least = 3 }, from = "00:13:30" },
]
"#,
    );
    assert!(holds(&result, "guarantees") && holds(&result, "up"));
}

#[test]
fn why_names_the_restore() {
    assert_contains(&cause(OFFICE), &["wins.database-restored by Some(\"restore server\")"]);
    assert_contains(&cause(&OFFICE.replace("25min", "20min 5s")), &["host.restored"]);
    let reuse = read_file(WINS).replace("never = \"the hub", "from = '02:30'\nalways = \"the hub");
    assert_contains(&cause(&reuse), &["wins.database-restored", "counter of branch restarted"]);
    let stale = read_file(CLUSTER).replace("never = ", "always = ");
    assert_contains(&cause(&stale), &["registry.restored by Some(\"restore\")", "node-1 lost"]);
}

#[test]
fn the_image_must_precede_the_fault() {
    let errors = errors_of(&OFFICE.replace("\"10min\"", "'20min'"));
    insta::assert_snapshot!(errors, @r#"
    error: the image must be taken before the fault begins
      --> case.toml:11:36
       |
    11 | restore = { on = "server", image = '20min' }
       |                                    ^^^^^^^ the fault can begin at 00:20:00.000

    1 error in 1 file
    "#);
}
