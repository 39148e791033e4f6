//! Tests that a failure has its code, hosts, objects and period as data, and that no conclusion
//! depends on the words of a message.

use crate::lab::errors_of;
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::{expect_code, output_of};
use serde_json::{Value, json};

/// An office whose WINS server is off from minute 10 to minute 15.
const OFFICE: &str = r#"
title = "office"
duration = "20min"
subnet.office = "10.1.0.0/24"
host.wins = { on = "office", boot = "00:00", wins = true }
host.files = { on = "office", boot = "1min", nbt.servers = ["wins"], service.Orders.automatic = true }
host.client = { on = "office", boot = "1min", nbt = { servers = ["wins"], node_type = "P" } }
step = [{ at = "12min", lookup = { on = "client", name = "files" } }]
fault = [
    { at = "10min", lasts = "5min", power_cut = "wins" },
    { at = "17min", power_cut = "files" },
]
"#;

/// A cluster that starts a service before it has restored the service's registry key.
const CLUSTER: &str = r#"
title = "a cluster with an injected bug"
duration = "3min"
subnet.office = "10.1.0.0/24"
fault = [{ at = "2min", power_cut = "owner-of app" }]
expect = [{ always = "no invariant is violated", no_violation = true }]

[host."node-{1..2}"]
on = "office"
profile = "w2k3"
boot = "00:00"
service.Counter = { starts_in = "2s", writes = { key = 'Software\Counter', value = "Count", every = "10s" } }

[cluster.mars]
nodes = "node-*"
networks = { office = "all" }
address = "10.1.0.40"
quorum = "q"
disk.q = { letter = "Q" }
injected_bugs = ["restore-after-online"]
group.app.resource.counter = { type = "generic-service", service = "Counter", checkpoints = ['Software\Counter'] }
"#;

/// Names of hosts that are also words of the messages about [`OFFICE`] or [`CLUSTER`].
const WORDS: [&str; 5] = ["key", "node", "refuse", "record", "running"];

fn json_of(code: i32, command: &[&str], scenario: &str) -> Value {
    let (folder, file) = temp_file("case.toml", scenario);
    let out = folder.path().join("out");
    let mut arguments = [command, &[arg(&file), "--format", "json"]].concat();
    if command[0] == "sweep" {
        arguments.extend(["--out", arg(&out)]);
    }
    expect_code(code, &arguments).json()
}

fn unwrapped(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn office_with(expectation: &str) -> String {
    format!("{OFFICE}expect = [{{ {expectation} }}]\n")
}

fn with_idle_host(scenario: &str, name: &str) -> String {
    format!("{scenario}\n[host.{name}]\non = \"office\"\n")
}

/// Returns the code, hosts and objects of the first expectation's violation, and its period in whole
/// seconds.
fn violation_of(scenario: &str) -> Value {
    let result = json_of(1, &["run"], scenario);
    let violation = &result["expectations"][0]["violation"];
    let seconds = |key: &str| violation[key].as_u64().expect("a time") / 1_000_000_000;
    let period = [seconds("since_ns"), seconds("at_ns")];
    json!([violation["code"], violation["hosts"], violation["objects"], period])
}

#[test]
fn every_kind_of_condition_names_its_hosts_objects_and_period() {
    let cases = [
        (
            "goal = 'x', server_knows = { server = 'wins', name = 'files' }, after = '11min', within = '1min'",
            json!(["server_knows", ["wins"], ["FILES<20>"], [600, 720]]),
        ),
        (
            "always = 'x', service_runs = { on = 'files', service = 'Orders' }, from = '18min'",
            json!(["service_runs", ["files"], ["Orders"], [1020, 1080]]),
        ),
        (
            "always = 'x', registered.hosts = ['client', 'files'], from = '16min'",
            json!(["registered", ["files"], [], [1020, 1020]]),
        ),
        (
            "always = 'x', hosts_resolve = { hosts = 'client', name = 'files' }",
            json!(["hosts_resolve", ["client"], ["FILES<20>"], [720, 724]]),
        ),
        (
            "always = 'x', lookup_success.at_least = '100%'",
            json!(["lookup_success", ["client"], ["FILES<20>"], [720, 724]]),
        ),
        (
            "reach = 'x', event_logged = { id = 4319, hosts = 'client' }, from = '5min'",
            json!(["event_logged", ["client"], [], [300, 1200]]),
        ),
        ("reach = 'x', event_logged.id = 4319", json!(["event_logged", [], [], [0, 1200]])),
        (
            "always = 'x', metric = { name = 'lookup.failed', at_most = 0 }",
            json!(["metric", [], [], [0, 1200]]),
        ),
    ];
    for (expectation, expected) in cases {
        assert_eq!(violation_of(&office_with(expectation)), expected, "{expectation}");
    }
}

#[test]
fn a_host_cannot_be_found_while_its_only_server_is_down() {
    let scenario = office_with("always = 'x', registered.hosts = 'files', from = '5min'");
    assert_eq!(violation_of(&scenario), json!(["registered", ["files"], [], [600, 600]]));
    let (_folder, file) = temp_file("case.toml", &scenario);
    let summary = output_of(1, &["run", arg(&file)]);
    assert!(!summary.contains("partner"), "{summary}");
}

#[test]
fn a_forbidden_event_names_the_host_that_logged_it() {
    let twin = "host.twin = { on = 'office', nbt.servers = ['wins'] }";
    let claim = "step = [{ at = '6min', register = { on = 'twin', name = 'CLIENT#20' } }, ";
    let scenario =
        office_with("never = 'x', event_logged.id = 4319").replace("step = [", claim) + twin;
    assert_eq!(violation_of(&scenario), json!(["event_logged", ["twin"], [], [360, 360]]));
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn shrink_removes_an_idle_host_whatever_its_name() {
    let (folder, file) = temp_file("case.toml", &with_idle_host(CLUSTER, "key"));
    let smaller = folder.path().join("smaller.toml");
    let output = output_of(0, &["shrink", arg(&file), "--out", arg(&smaller)]);
    assert_contains(&output, &["hosts: node)"]);
    let smaller = read_file(smaller);
    assert!(!smaller.contains("host.key") && !smaller.contains("\nkey = {"), "{smaller}");
}

#[test]
fn why_and_sweep_conclude_the_same_whatever_an_idle_host_is_called() {
    let scenarios = [
        CLUSTER.to_string(),
        office_with(
            "always = 'x', server_knows = { server = 'wins', name = 'files' }, from = '5min'",
        ),
    ];
    for scenario in scenarios {
        let conclusions = |name: &str| {
            let scenario = with_idle_host(&scenario, name);
            let why = json_of(0, &["why"], &scenario);
            let sweep = json_of(1, &["sweep", "--seeds", "1..2"], &scenario);
            let groups = sweep["failures"].as_array().expect("a list");
            let groups = Vec::from_iter(groups.iter().map(|one| [&one["what"], &one["count"]]));
            json!([why["failure"]["violation"], why["causes"][0]["code"], why["brief"], groups])
        };
        let neutral = conclusions("pc");
        for name in WORDS {
            assert_eq!(conclusions(name), neutral, "with a host called {name}");
        }
    }
}

#[test]
fn a_result_of_a_trial_is_not_presented_as_a_mechanism() {
    // No investigator explains a number of packets, but the power cut is necessary for it.
    let expectation = "always = 'x', metric = { name = 'net.dropped', at_most = 0 }";
    let scenario = office_with(expectation);
    let why = json_of(0, &["why"], &scenario);
    assert_eq!(why["mechanism_found"], false, "{why}");
    let (_folder, file) = temp_file("case.toml", &scenario);
    for (command, code) in [("why", 0), ("run", 1)] {
        let text = output_of(code, &[command, arg(&file)]);
        let [statement, trial] = ["No mechanism found", "needed"].map(|part| text.find(part));
        assert!(
            trial.is_some() && trial < statement || command == "run" && trial.is_some(),
            "{text}"
        );
    }
    let explained = office_with("always = 'x', lookup_success.at_least = '100%'");
    assert_eq!(json_of(0, &["why"], &explained)["mechanism_found"], true);
}

#[test]
fn an_excuse_is_shown_as_text_and_as_data() {
    let scenario = include_str!("../../protocols/cluster/data/cases/all-copies-wiped.toml");
    let (run, why) = (json_of(1, &["run"], scenario), json_of(0, &["why"], scenario));
    for failure in [&run["expectations"][0], &why["failure"]] {
        assert_eq!(failure["violation"]["excuse"]["kind"], "nothing-promised", "{failure}");
        assert_eq!(failure["violation"]["scope"], "mars");
    }
    let (_folder, file) = temp_file("case.toml", scenario);
    for (command, code) in [("run", 1), ("why", 0)] {
        let text = unwrapped(&output_of(code, &[command, arg(&file)]));
        assert_eq!(text.matches("nothing is promised").count(), 1, "{text}");
    }
}

#[test]
fn one_failure_under_four_settings_is_one_kind_of_failure() {
    let scenario = office_with("always = 'x', lookup_success.at_least = '100%'");
    let (folder, file) = temp_file("case.toml", &scenario);
    let (vary, out) = ("fault.1.lasts=3min,4min,5min,6min", folder.path().join("out"));
    let arguments = ["sweep", arg(&file), "--seeds", "1..2", "--vary", vary, "--out", arg(&out)];
    let text = unwrapped(&output_of(1, &arguments));
    assert_contains(&text, &["the same failure under 3 other settings"]);
    assert!(!text.contains("more kind"), "{text}");
}

#[test]
fn an_unknown_key_that_is_a_word_of_a_valid_key_suggests_that_key() {
    let errors = |key: &str| errors_of(&OFFICE.replace("lookup = {", &format!("{key} = {{")));
    let registry = errors("registry");
    assert_contains(&registry, &["did you mean `set_registry`?", "delete_registry"]);
    assert_contains(&errors("registre"), &["did you mean `register`?"]);
}
