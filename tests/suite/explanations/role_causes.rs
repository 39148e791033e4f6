//! Tests that `why` names the cause of failures that concern clusters, registry values, services,
//! browsers and datagrams. The scenarios are in `data/role_causes.toml`.

use crate::lab::{run_default, try_load};
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::expect_code;
use serde::Deserialize;
use std::collections::BTreeMap;
use winstorm_explore::{Diagnosis, TrialRunner};
use winstorm_scenario::metrics::{Findings, Origin};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Table {
    base: BTreeMap<String, String>,
    case: Vec<Case>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    base: String,
    /// The code, the host and a part of the summary. An empty code stands for any code and host,
    /// where another investigator may complete the answer.
    cause: [String; 3],
    #[serde(default)]
    set: Vec<String>,
    #[serde(default)]
    fixed: bool,
    more: String,
}

fn table() -> Table {
    toml::from_str(include_str!("../data/role_causes.toml")).expect("a table of cases")
}

fn findings(text: &str, overrides: &[&str]) -> Findings {
    let plan = try_load(text, overrides).expect("a valid scenario");
    let result = run_default(&plan);
    let failure = result.first_failure().unwrap_or_else(|| panic!("passes:\n{text}"));
    let runner = TrialRunner::default();
    let diagnosis = Diagnosis::new(&plan, &result, failure, &runner).expect("it has failed");
    diagnosis.why().expect("a replay").findings
}

fn assert_causes(base: &str) {
    let table = table();
    let wrong = table.case.iter().filter(|case| case.base == base).filter_map(|case| {
        let overrides = Vec::from_iter(case.set.iter().map(String::as_str));
        let found = findings(&(table.base[base].clone() + &case.more), &overrides);
        let [code, host, words] = &case.cause;
        let is_named = found.causes.first().is_some_and(|cause| {
            let is_there = code.is_empty() || cause.code == code && cause.host == *host;
            is_there && cause.summary.contains(words)
        });
        (!is_named || case.fixed && found.fix.is_empty())
            .then(|| format!("expected {:?}, found {found:#?}", case.cause))
    });
    let wrong = Vec::from_iter(wrong);
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "needs many runs"]
fn the_causes_of_cluster_failures_are_named() {
    assert_causes("cluster");
}

#[test]
#[ignore = "slow"]
fn the_causes_of_wrong_registry_values_are_named() {
    assert_causes("host");
}

#[test]
#[ignore = "slow"]
fn the_causes_of_browser_and_datagram_failures_are_named() {
    assert_causes("browser");
}

#[test]
fn a_browser_setting_from_the_registry_is_traced_to_its_value() {
    let text = table().base["browser"].clone()
        + r#"expect = [{ goal = "g", in_browse_list = { hosts = "sql" }, within = "20min" }]"#;
    let hidden = r#"host.sql.registry='''REGEDIT4
[HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\LanmanServer\Parameters]
"Hidden"=dword:00000001
'''"#;
    let found = findings(&text, &[hidden]);
    let origin = &found.causes[0].settings[0].origin[0];
    assert!(matches!(origin, Origin::Registry { value } if value.ends_with("Hidden")), "{origin}");
}

#[test]
fn a_misspelled_checkpoint_is_replaced() {
    let table = table();
    let case = table.case.iter().find(|case| case.cause[2].ends_with("Shopp")).expect("the case");
    let found = findings(&(table.base["cluster"].clone() + &case.more), &[&case.set[0]]);
    assert!(found.fix.concat().ends_with(r"checkpoints=['Software\Shop']"), "{:?}", found.fix);
}

#[test]
fn the_path_of_a_group_that_is_never_started_has_no_timing() {
    let text = table().base["cluster"].clone()
        + r#"fault = [{ at = "5min", crash = "a" }]
             expect = [{ goal = "g", group_online = "app", after = "7min", within = "1min" }]"#;
    let found = findings(&text, &[r#"cluster.c.group.app.resource.shop.possible_owners=["a"]"#]);
    let path = Vec::from_iter(found.causes[0].path.iter().map(|step| step.description.as_str()));
    assert_eq!(path, ["b owns group app"]);
}

#[test]
fn a_decision_not_to_act_is_a_line_of_the_trace() {
    let text = table().base["cluster"].clone() + r#"fault = [{ at = "5min", crash = "a" }]"#;
    let (_folder, file) = temp_file("cluster.toml", &text);
    for (setting, line) in [
        (r#"resource.shop.possible_owners=["a"]"#, "shop online: it is not a possible owner"),
        ("online_at_start=false", "shop online: the resource is set to stay offline"),
        (r#"preferred=["b"]"#, "does not move group app back to b: failback is not allowed"),
    ] {
        let setting = format!("cluster.c.group.app.{setting}");
        let out = temp_dir();
        expect_code(
            0,
            &["run", arg(&file), "--set", &setting, "--trace", "--out", arg(out.path())],
        );
        let trace = read_file(out.path().join("events.jsonl"));
        assert!(trace.contains(line), "no `{line}` in: {trace}");
    }
}
