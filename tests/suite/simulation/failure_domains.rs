//! Tests the host keys `switch`, `power` and `site`: the failure domains in the plan, their selectors
//! and their diagnostics. `fault_effects.rs` tests the effect of `switch_down`.

use crate::lab::{self, errors_of};
use crate::support::assert_contains;
use winstorm_scenario::{FailureDomainKind, explain};

const RACKS: &str = r#"
title = "two racks"
duration = "10min"
subnet.office = "10.1.0.0/24"
host."pc-{1..3}" = { on = "office", switch = "sw-1", power = "rack 1" }
host.pc-2 = { power = "rack 2" }
host.files = { on = "office", power = "rack 2" }
"#;

fn with_fault(fault: &str) -> String {
    format!("{RACKS}[[fault]]\nat = '5min'\n{fault}\n")
}

#[test]
fn the_plan_lists_each_domain_with_a_fault_that_takes_it_out() {
    let plan = lab::plan(RACKS);
    let rows = plan.failure_domains.iter().map(|domain| {
        let with_fault = lab::plan(&with_fault(&domain.fault_text()));
        if domain.kind == FailureDomainKind::Power {
            assert_eq!(with_fault.faults[0].what.hosts.as_ref().unwrap().hosts, domain.hosts);
        }
        let hosts = Vec::from_iter(domain.hosts.iter().map(|&host| plan.name_of(host)));
        format!("{}: {}", domain.fault_text(), hosts.join(" "))
    });
    let expected = [
        r#"switch_down = "sw-1": pc-1 pc-2 pc-3"#,
        r#"power_cut = "power rack 1": pc-1 pc-3"#,
        r#"power_cut = "power rack 2": pc-2 files"#,
    ];
    assert_eq!(Vec::from_iter(rows), expected);
    assert_contains(&explain(&plan), &["failure domains", "switch sw-1", "power supply rack 2"]);
}

#[test]
fn a_site_has_the_hosts_that_name_it_and_the_nodes_that_a_cluster_lists() {
    let text = r#"
title = "two sites"
duration = "10min"
subnet.lan = "10.1.0.0/24"
host."node-{1..2}" = { on = "lan", profile = "w2022" }
host.files = { on = "lan", site = "east" }
fault = [{ at = "5min", power_cut = "site east" }]
[cluster.prod]
nodes = "node-*"
networks = { lan = "all" }
sites = { east = "node-1", west = "node-2" }
"#;
    let plan = lab::plan(text);
    let hosts = &plan.faults[0].what.hosts.as_ref().unwrap().hosts;
    assert_eq!(Vec::from_iter(hosts.iter().map(|&host| plan.name_of(host))), ["node-1", "files"]);

    let contradictory = text.replace(r#"profile = "w2022""#, r#"profile = "w2022", site = "east""#);
    assert_contains(&errors_of(&contradictory), &["`node-2` is already in site `east`"]);
}

#[test]
fn an_unknown_name_is_an_error() {
    let errors = |fault| errors_of(&with_fault(fault));
    insta::assert_snapshot!(errors("switch_down = 'sw-2'"), @r"
    error: unknown switch `sw-2`
      --> case.toml:10:15
       |
    10 | switch_down = 'sw-2'
       |               ^^^^^^ did you mean `sw-1`?
       |
       = note: defined: sw-1

    1 error in 1 file
    ");
    insta::assert_snapshot!(errors("crash = 'power sw-1'"), @r"
    error: unknown power supply `sw-1`
      --> case.toml:10:9
       |
    10 | crash = 'power sw-1'
       |         ^^^^^^^^^^^^
       |
       = note: defined: rack 1, rack 2

    1 error in 1 file
    ");
    insta::assert_snapshot!(errors("switch_down = []"), @r"
    error: expected at least one switch
      --> case.toml:10:15
       |
    10 | switch_down = []
       |               ^^

    1 error in 1 file
    ");
}
