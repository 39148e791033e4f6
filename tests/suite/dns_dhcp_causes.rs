//! Tests the causes that `why` reports for misconfigured DNS and DHCP. The cases are in
//! `data/dns_dhcp_causes.toml`.

use crate::support::runs::{run_default, try_load};
use serde::Deserialize;
use std::collections::BTreeMap;
use winstorm_explore::Diagnosis;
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
    toml::from_str(include_str!("data/dns_dhcp_causes.toml")).expect("the cases are valid")
}

fn findings(scenario: &str, overrides: &[&str]) -> Findings {
    let plan = try_load(scenario, overrides).unwrap_or_else(|errors| panic!("{errors}"));
    let result = run_default(&plan);
    let failure = result.first_failure().unwrap_or_else(|| panic!("{overrides:?} passes"));
    let diagnosis = Diagnosis::new(&plan, &result, failure, &|| false).expect("it has failed");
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
    assert!(found.causes[0].settings.iter().any(|it| it.origin[0] == lease), "{found:?}");
    assert_eq!(found.fix.concat().replace('"', ""), "host.dhcp.dhcp_server.node_type=H");
}
