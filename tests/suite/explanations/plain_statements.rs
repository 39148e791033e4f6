//! Checks that verdicts, causes, timelines and `check --expand` are true, complete statements that
//! contain no scenario syntax.

use crate::support::assert_contains;
use crate::support::files::{arg, files_in, read_file, temp_dir};
use crate::support::program::expect_code;

const CLUSTER: &str = include_str!("../../../src/cli/templates/cluster-2000.toml");
const CHECKPOINTS: &str = r"checkpoints = ['Software\Inventory']";

const TWO_SUBNETS: &str = r#"
title = "two subnets"
duration = "10min"
subnet = { a = "10.1.0.0/24", b = "10.2.0.0/24" }
router.r.on = ["a", "b"]
host.wins = { on = "a", wins = true }
host."spare-{1..2}" = { on = "a", nbt.servers = ["wins"] }
host.pc = { on = "b", nbt.servers = ["wins"] }
step = [{ at = "5min", lookup = { on = "pc", name = "wins" } }]
"#;
const FOUND: &str = "expect = [{ always = 'found', lookup_success.at_least = '100%' }]";

/// Runs `command` on a scenario, and returns all output with each run of whitespace as one space.
fn output(code: i32, command: &str, scenario: &str) -> String {
    let folder = temp_dir();
    let file = folder.path().join("scenario.toml");
    std::fs::write(&file, scenario).unwrap();
    let mut args = Vec::from_iter(command.split(' '));
    args.insert(1, arg(&file));
    let output = expect_code(code, &args);
    Vec::from_iter([&output.stdout, &output.stderr].iter().flat_map(|text| text.split_whitespace()))
        .join(" ")
}

#[test]
fn lost_changes_is_inconclusive_without_a_checkpoint() {
    let verdict = |scenario: &str| {
        let result = winstorm_test_support::lab::run(&winstorm::plugins(), scenario);
        let result = result
            .expectations
            .iter()
            .find(|expectation| expectation.name.contains("loses"))
            .unwrap();
        format!("{:?}: {}", result.verdict, result.detail)
    };
    let none = CLUSTER.replace(CHECKPOINTS, "");
    insta::assert_snapshot!(
        verdict(&none),
        @"Inconclusive: the resource has no `checkpoints`, so its changes were not tracked"
    );
    let any = none.replace("resource = \"inventory\", at_most", "at_most");
    insta::assert_snapshot!(
        verdict(&any),
        @"Inconclusive: no resource has `checkpoints`, so no changes were tracked"
    );
    let step = "[[step]]\nat = '10min'\nadd_checkpoint = { resource = 'inventory', key = 'Software\\Inventory' }";
    insta::assert_snapshot!(verdict(&(none + step)), @"Pass: 0 changes lost");
}

#[test]
fn a_checkpoint_that_covers_nothing_that_the_service_writes_gets_a_warning() {
    let check = |key| {
        output(0, "check", &CLUSTER.replace(CHECKPOINTS, &format!("checkpoints = ['{key}']")))
    };
    let warning = r"no checkpoint covers `Software\Inventory`, which service `Inventory` writes";
    assert_contains(&check(r"Software\Inventroy"), &[warning]);
    assert!(!check(r"HKLM\SOFTWARE\inventory").contains("warning"));
}

#[test]
fn why_names_what_dropped_a_packet() {
    for (fault, cause) in [
        ("block = { to = 'wins', ports = [137] }", "a packet filter blocks it"),
        ("partition = ['a', 'b']", "of a network partition"),
        ("power_cut = 'wins'", "a host is down or disconnected"),
    ] {
        let lookup = TWO_SUBNETS.replace("name = \"wins\"", "name = \"spare-1\"");
        let why =
            output(0, "why", &format!("{lookup}{FOUND}\nfault = [{{ at = '2min', {fault} }}]"));
        assert_contains(
            &why,
            &[
                &format!("is dropped because {cause}"),
                "0 of 1 lookup succeeded",
                "Without it, this failure does not occur.",
            ],
        );
    }
}

#[test]
fn the_timeline_and_the_trace_describe_a_fault_that_has_no_label() {
    let faults = "fault = [{ at = '2min', lasts = '1min', power_cut = 'spare-*' }, \
                  { label = 'update', at = '6min', reboot = 'wins' }]";
    let out = temp_dir();
    let file = out.path().join("scenario.toml");
    std::fs::write(&file, format!("{TWO_SUBNETS}{faults}")).unwrap();
    let out = out.path().join("out");
    expect_code(0, &["run", arg(&file), "--trace", "--out", arg(&out)]);
    let [timeline, trace] = ["timeline.txt", "events.jsonl"].map(|name| read_file(out.join(name)));
    for text in [&timeline, &trace] {
        assert_contains(text, &["ends: spare-{1..2} lose power", "update (wins): starts"]);
    }
    assert_contains(&trace, &["registers the group name WORKGROUP<00>"]);
    assert!(!timeline.contains("power_cut"), "{timeline}");
}

#[test]
fn explain_and_verdicts_use_titles_and_prose() {
    let scenario = format!(
        "{TWO_SUBNETS}expect = [{{ always = 'few', metric = {{ name = 'lookup.failed', at_most = 0 }} }}]\n\
         vary.way = {{ same = {{}}, cure.fault = [{{ at = '1min', crash = 'wins' }}] }}"
    );
    let parts = [
        "delay 100 µs",
        "workstation; WINS server: wins",
        "\"Failed lookups\" (lookup.failed) is at most 0",
        "cure: replaces [[fault]] with 1 entry",
    ];
    assert_contains(&output(0, "check --expand", &scenario), &parts);
    assert_contains(&output(0, "run -v", &scenario), &["Failed lookups: 0 (expected at most 0)"]);
}

#[test]
fn a_downtime_verdict_shows_its_limits() {
    assert_contains(&output(0, "run -v", CLUSTER), &["(limit: at least 5 s and at most 1 min)"]);
}

#[test]
fn no_description_of_a_scenario_contains_a_rule_marker() {
    for path in files_in(&["scenarios"], &["toml"]) {
        let text = read_file(&path);
        let is_marker = |line: &str| {
            ["# rule:", "# cluster rule:", "# browser rule:"]
                .iter()
                .any(|prefix| line.starts_with(prefix))
        };
        let mut description = text.lines().take_while(|line| line.starts_with('#'));
        assert!(
            !description.any(is_marker),
            "{}: put a blank line before the marker",
            path.display()
        );
    }
}
