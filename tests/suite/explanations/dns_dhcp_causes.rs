//! Tests the causes that `why` reports for misconfigured DNS and DHCP. The cases are in
//! `data/dns_dhcp_causes.toml`.

use crate::lab::{run_default, try_load};
use serde::Deserialize;
use std::collections::BTreeMap;
use winstorm_explore::{Diagnosis, TrialRunner};
use winstorm_scenario::metrics::{Findings, Origin, Verdict};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Cases {
    base: BTreeMap<String, String>,
    case: Vec<Case>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    base: String,
    set: Vec<String>,
    code: Option<String>,
    host: Option<String>,
    says: String,
    fix: Option<String>,
}

fn cases() -> Cases {
    toml::from_str(include_str!("../data/dns_dhcp_causes.toml")).expect("the cases are valid")
}

/// Returns the codes that the cases assert.
pub(super) fn asserted_codes() -> Vec<String> {
    cases().case.into_iter().filter_map(|case| case.code).collect()
}

pub(crate) fn findings(scenario: &str, overrides: &[&str]) -> Findings {
    let plan = try_load(scenario, overrides).unwrap_or_else(|errors| panic!("{errors}"));
    let result = run_default(&plan);
    let failure = result.first_failure().unwrap_or_else(|| panic!("{overrides:?} passes"));
    let runner = TrialRunner::default();
    let diagnosis = Diagnosis::new(&plan, &result, failure, &runner).expect("it has failed");
    diagnosis.why().expect("the run can be repeated").findings
}

#[test]
fn the_bases_pass() {
    for (name, scenario) in cases().base {
        let plan = try_load(&scenario, &[]).unwrap_or_else(|errors| panic!("{errors}"));
        assert_eq!(run_default(&plan).verdict(), Verdict::Pass, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn each_case_has_its_cause_first() {
    let Cases { base, case: all } = cases();
    let mut wrong = Vec::new();
    for case in &all {
        let overrides = Vec::from_iter(case.set.iter().map(String::as_str));
        let Findings { causes, fix, .. } = findings(&base[&case.base], &overrides);
        let is_right = causes.first().is_some_and(|cause| {
            case.code.as_ref().is_none_or(|code| code == cause.code)
                && case.host.as_ref().is_none_or(|host| *host == cause.host)
                && cause.summary.contains(&case.says)
                && case.fix.as_ref().is_none_or(|part| fix.join(" ").contains(part))
        });
        if !is_right {
            wrong.push(format!("{case:?}\nfound {causes:?}\nfix {fix:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn an_option_is_traced_through_the_lease_to_the_line_of_the_server() {
    let scenario = cases().base["lease"].replace(r#"dns = ["dns"]"#, r#"dns = ["sql"]"#);
    let setting = &findings(&scenario, &[]).causes[0].settings[0];
    assert_eq!(setting.path, "host.dhcp.dhcp_server.dns");
    let lease = Origin::Lease { server: "dhcp".into(), option: 6 };
    assert_eq!(setting.origin, [lease, Origin::File { file: "case.toml".into(), line: 7 }]);
}

#[test]
fn a_node_type_from_a_lease_is_corrected_on_the_server() {
    let overrides = [
        "host.wins={ on = \"head\", wins = true }",
        "host.sql={ on = \"head\", nbt.servers = [\"wins\"] }",
        "host.client={ on = \"branch\", boot = \"2min\", dhcp = true }",
        "host.dhcp.dhcp_server.wins=[\"wins\"]",
        "host.dhcp.dhcp_server.node_type=B",
    ];
    let found = findings(&cases().base["lease"], &overrides);
    let lease = Origin::Lease { server: "dhcp".into(), option: 46 };
    assert!(found.causes[0].settings.iter().any(|setting| setting.origin[0] == lease), "{found:?}");
    assert_eq!(found.fix.concat().replace('"', ""), "host.dhcp.dhcp_server.node_type=H");
}

/// Two neighbors whose DNS server takes no dynamic updates, so that only the link resolves names.
const DISCOVERY: &str = r#"
title = "network discovery"
duration = "40min"
subnet.lan = "192.168.1.0/24"
host.gateway = { on = "lan", profile = "samba", nbt = false, dns_server.zones = [{ name = "lan", dynamic_update = false }] }
host.desk = { on = "lan", profile = "w10", dns = { servers = ["gateway"], domain = "lan" } }
host.target = { on = "lan", profile = "w10", dns = { servers = ["gateway"], domain = "lan" } }
workload.use.lookups = { hosts = "desk", names = ["target"], every = "2min", from = "5min", by = "sockets" }
expect = [{ always = "the name resolves", lookup_success.at_least = "100%" }]
"#;

fn codes(findings: &Findings) -> Vec<&'static str> {
    findings.causes.iter().map(|cause| cause.code).collect()
}

#[test]
fn the_method_that_has_stopped_comes_before_one_that_never_worked() {
    let filter =
        r#"fault=[{ at = "10min", block = { to = "target", ports = [137, 5353, 5355] } }]"#;
    let found = findings(DISCOVERY, &[filter]);
    assert_eq!(codes(&found), ["network.filter", "dns.updates-disabled"], "{found:?}");

    let without_other_methods = [
        "host.desk.nbt=false",
        "host.desk.profile=w7",
        r#"step=[{ at = "10min", llmnr_off = "target" }]"#,
    ];
    let found = findings(DISCOVERY, &without_other_methods);
    assert_eq!(codes(&found), ["dns.llmnr-off", "dns.updates-disabled"], "{found:?}");
}

/// A laptop leaves, its lease expires, and another laptop gets its address.
const REUSED_ADDRESS: &str = r#"
title = "a reused address"
duration = "3d"
subnet.lan = "10.1.0.0/24"
host.admin = { on = "lan", profile = "w2008", dns = { servers = ["dc"], domain = "corp.example" } }
host.laptop-a = { on = "lan", profile = "w7", boot = "5min", dhcp = true, dns.domain = "corp.example" }
host.laptop-b = { on = "lan", profile = "w7", boot = "2d", dhcp = true, dns.domain = "corp.example" }
step = [{ at = "20min", shut_down = "laptop-a" }, { at = "2d 1h", lookup = { on = "admin", name = "laptop-a" } }]
expect = [{ always = "no name leads to another computer", wrong_answers.at_most = 0 }]

[host.dc]
on = "lan"
profile = "w2008"
dns_server.zones = [{ name = "corp.example" }]
dhcp_server.scopes = [{ subnet = "lan", range = "10.1.0.100..10.1.0.100", lease = "1h", dns = ["dc"], domain = "corp.example" }]
"#;

#[test]
fn an_address_that_another_computer_has_now_is_a_wrong_answer() {
    let found = findings(REUSED_ADDRESS, &[]);
    assert_eq!(codes(&found), ["dns.record-outlives-host", "host.address-reused"], "{found:?}");
    assert!(found.causes[1].summary.starts_with("laptop-b has 10.1.0.100 now"), "{found:?}");

    let longer_lease = ["host.dc.dhcp_server.scopes.1.lease=8d"];
    let plan = try_load(REUSED_ADDRESS, &longer_lease).unwrap_or_else(|errors| panic!("{errors}"));
    assert_eq!(run_default(&plan).verdict(), Verdict::Pass);
}
