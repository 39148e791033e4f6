//! Tests the causes that `why` reports for NetBT and WINS, and the timeline of replication.

use crate::lab;
use crate::support::files::{arg, temp_file};
use crate::support::program::output_of;
use serde_json::Value;

/// The misconfigured scenarios. The top of the file describes its format.
const CASES: &str = include_str!("../data/name_causes.txt");

/// Two subnets and a router, for the cases that define no network of their own.
const NETWORK: &str = r#"
subnet = { a = "10.1.0.0/24", b = "10.2.0.0/24" }
router.r.on = ["a", "b"]
"#;

/// Returns the codes that the cases assert.
pub(super) fn asserted_codes() -> Vec<String> {
    let headings = CASES.split("\n=== ").skip(1);
    headings.filter_map(|heading| heading.split(" | ").next()).map(String::from).collect()
}

/// Returns the first value with the key `key` anywhere in `json`.
fn find<'a>(json: &'a Value, key: &str) -> Option<&'a Value> {
    json.get(key).or_else(|| json.as_object()?.values().find_map(|inner| find(inner, key)))
}

/// Runs `why` on one case, and returns what is wrong with its answer, if anything.
fn check(case: &str) -> Option<String> {
    let (heading, body) = case.split_once('\n').expect("a case has a heading");
    let [code, host, words, fix] = Vec::from_iter(heading.split(" | "))[..] else {
        panic!("`{heading}` does not have four fields")
    };
    let network = if body.contains("\nsubnet") { "" } else { NETWORK };
    let (_folder, file) = temp_file("case.toml", &format!("title = \"case\"\n{network}{body}"));
    let output = output_of(0, &["why", arg(&file), "--format", "json"]);
    let json: Value = serde_json::from_str(output.lines().next().expect("a line")).expect("JSON");
    let causes = find(&json, "causes").expect("the JSON has causes");
    let found = find(&json, "fix").map(Value::to_string).unwrap_or_default();
    let is_expected = |cause: &Value| {
        (code == "*" || cause["code"] == code && cause["host"] == host)
            && cause["summary"].as_str().is_some_and(|summary| summary.contains(words))
    };
    let mut first = causes.as_array().into_iter().flatten().take(2);
    let is_right = first.any(is_expected) && (fix == "-" || found.contains(fix));
    (!is_right).then(|| format!("expected {heading}\n   found {causes} with the fix {found}"))
}

#[test]
#[ignore = "needs many runs"]
fn why_names_the_cause_of_each_misconfiguration() {
    let wrong = Vec::from_iter(CASES.split("\n=== ").skip(1).filter_map(check));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Returns the timeline of two partners, one of which gets a new name during the faults `faults`.
fn timeline(faults: &str) -> Vec<String> {
    let result = lab::run(&format!(
        r#"
        title = "partners"
        duration = "6h"
        subnet = {{ a = "10.1.0.0/24", b = "10.2.0.0/24" }}
        link.wan = {{ joins = ["a", "b"], delay = "20ms" }}
        host.w1 = {{ on = "a", boot = "00:00", wins.partners = ["w2"] }}
        host.w2 = {{ on = "b", boot = "00:00", wins.partners = ["w1"] }}
        host.new = {{ on = "a", boot = "150min", nbt.servers = ["w1"] }}
        fault = [{faults}]
        "#
    ));
    let lines = result
        .timeline
        .notable
        .iter()
        .map(|event| format!("{} {} {}", event.at, event.who, event.what));
    lines.filter(|line| line.contains("suspends") || line.contains("agree")).collect()
}

#[test]
fn the_timeline_says_why_a_partner_rests_and_when_the_databases_agree_again() {
    let lines = timeline(r#"{ at = "2h", lasts = "2h", link_down = "wan" }"#);
    let has = |start: &str, text: &str| {
        lines.iter().any(|line| line.starts_with(start) && line.contains(text))
    };
    assert!(
        has("03:3", "w2 suspends its pulls from w1 after 3 failed retries, until 05:30"),
        "{lines:?}"
    );
    assert!(has("05:30", "w2 pulls from w1; the databases agree again after 3 h"), "{lines:?}");
}

#[test]
fn a_healthy_run_has_no_such_entries() {
    assert_eq!(timeline(""), [""; 0]);
}

#[test]
fn a_lost_record_is_blamed_on_the_stop_that_lost_it_and_not_on_a_later_one() {
    let case = "wins.lost-in-restart | wins | when WINS stopped at 00:10 | -
duration = '3h'
subnet = { north = '10.1.0.0/24', south = '10.2.0.0/24' }
router.core.on = ['north', 'south']
host.wins = { on = 'north', wins.commit = 'lazy' }
host.files = { on = 'north', boot = '10min', nbt.servers = ['wins'] }
host.pc = { on = 'south', boot = '1min', nbt.servers = ['wins'] }
[[fault]]
when.server_knows = { server = 'wins', name = 'FILES#20' }
power_cut = { on = 'wins', writes = 'lost' }
lasts = '30s'
[[fault]]
at = '20min'
power_cut = 'wins'
lasts = '30s'
[[expect]]
always = 'the server knows the name'
server_knows = { server = 'wins', name = 'FILES#20' }
from = '25min'
";
    assert_eq!(check(case), None);
}
