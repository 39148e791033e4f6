//! Tests that `why` names the cause of each failure in the tables of scenarios that are included below.

use crate::lab::run_default;
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::expect_code;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use winstorm_explore::{Diagnosis, TrialRunner};
use winstorm_scenario::metrics::{Findings, Origin};

const CLUSTER_CASES: &str = include_str!("../data/cluster_causes.toml");
const NETWORK_CASES: &str = include_str!("../data/network_causes.toml");
const PROGRAM_CASES: &str = include_str!("../data/program_causes.toml");
const ROLE_CASES: &str = include_str!("../data/role_causes.toml");

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Table {
    #[serde(default)]
    base: BTreeMap<String, String>,
    case: Vec<Case>,
}

/// A scenario that fails, and the cause that `why` must name.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    /// The name of the text with which the scenario starts. Any of the files may define it.
    /// Without a base, `more` is the whole scenario.
    base: Option<String>,
    /// The code, the host and a part of the summary. An empty code stands for any code and host,
    /// where another investigator may complete the answer.
    cause: [String; 3],
    /// Whether the cause must be the first one. Default: true.
    first: Option<bool>,
    /// Overrides, as for `--set`.
    #[serde(default)]
    set: Vec<String>,
    /// Whether `why` must also find a change with which the run passes.
    #[serde(default)]
    fixed: bool,
    /// The rest of the scenario.
    #[serde(default)]
    more: String,
}

/// Returns the bases and the cases of all files.
fn table() -> Table {
    let mut all = Table::default();
    for file in [CLUSTER_CASES, NETWORK_CASES, PROGRAM_CASES, ROLE_CASES] {
        let Table { base, case } = toml::from_str(file).expect("a table of cases");
        for (name, text) in base {
            assert!(all.base.insert(name, text).is_none(), "two bases have the same name");
        }
        all.case.extend(case);
    }
    all
}

/// Returns the codes that the cases assert.
pub(super) fn asserted_codes() -> Vec<String> {
    table().case.iter().map(|case| case.cause[0].clone()).collect()
}

pub(super) fn diagnose(
    text: &str,
    overrides: &[&str],
    with_trials: bool,
) -> Result<Findings, String> {
    let plugins = winstorm::plugins().allowing_programs();
    let overrides = Vec::from_iter(overrides.iter().map(ToString::to_string));
    let read = |name: &str| {
        std::fs::read_to_string(format!("tests/suite/data/{name}"))
            .map_err(|error| error.to_string())
    };
    let plan = winstorm_scenario::load(&plugins, "case.toml", text, &overrides, &read);
    let plan = Arc::new(plan.map_err(|errors| errors.to_string())?);
    let result = run_default(&plan);
    let failure = result.first_failure().ok_or("the run passes")?;
    let runner = TrialRunner::default();
    let diagnosis = Diagnosis::new(&plan, &result, failure, &runner).expect("it has failed");
    let found = if with_trials {
        diagnosis.why().map(|explanation| explanation.findings)
    } else {
        diagnosis.causes()
    };
    Ok(found.expect("a replay"))
}

fn findings(text: &str, overrides: &[&str]) -> Findings {
    diagnose(text, overrides, true).unwrap_or_else(|problem| panic!("{problem}:\n{text}"))
}

impl Case {
    /// Returns an error that describes the answer of `why`, unless it is the expected one.
    fn check(&self, bases: &BTreeMap<String, String>) -> Result<(), String> {
        let [code, host, words] = &self.cause;
        let base = self.base.as_ref().map_or("", |name| &bases[name]);
        let overrides = Vec::from_iter(self.set.iter().map(String::as_str));
        // Trials cost many runs, so only the cases that are about their results make them.
        let with_trials = self.fixed || code.is_empty();
        let found = diagnose(&format!("{base}{}", self.more), &overrides, with_trials)?;

        let candidates = if self.first.unwrap_or(true) { 1 } else { found.causes.len() };
        let is_named = found.causes.iter().take(candidates).any(|cause| {
            let is_there = code.is_empty() || cause.code == code && cause.host == *host;
            is_there && cause.summary.contains(words)
        });
        let lacks_change = self.fixed && found.control.is_empty();
        // A case without any words must have no cause.
        let is_named =
            if code.is_empty() && words.is_empty() { found.causes.is_empty() } else { is_named };
        if is_named && !lacks_change { Ok(()) } else { Err(format!("found {found:#?}")) }
    }
}

/// Checks the cases of one file, and reports all that are wrong.
fn assert_causes(file: &str) {
    let bases = table().base;
    let Table { case: cases, .. } = toml::from_str(file).expect("a table of cases");
    let mut wrong = Vec::new();
    for case in cases {
        if let Err(problem) = case.check(&bases) {
            wrong.push(format!("expected {:?}, but {problem}", case.cause));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "needs many runs"]
fn the_causes_of_cluster_failures_are_named() {
    assert_causes(CLUSTER_CASES);
}

#[test]
#[ignore = "slow"]
fn the_causes_of_host_and_browser_failures_are_named() {
    assert_causes(ROLE_CASES);
}

#[test]
fn the_causes_of_network_and_name_failures_are_named() {
    assert_causes(NETWORK_CASES);
}

#[test]
#[ignore = "needs nmbd"]
#[cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
fn the_causes_of_failures_with_programs_are_named() {
    assert_causes(PROGRAM_CASES);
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
    let hops = found.causes.iter().flat_map(|cause| &cause.path);
    let path = Vec::from_iter(hops.map(|hop| hop.description.as_str()));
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
