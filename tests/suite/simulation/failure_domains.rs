//! Tests the host keys `switch` and `power`: the failure domains in the plan, their selectors and
//! their diagnostics. `fault_effects.rs` tests the effect of `switch_down`.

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
