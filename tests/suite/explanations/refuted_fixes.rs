//! Tries to refute the fixes of `why` and `run` with plain runs on other seeds and with moved faults.
//!
//! The seeds, the times and the list of values that nobody can set are the test's own.

use crate::lab::{run_default, try_load};
use crate::support::files::{arg, temp_file};
use crate::support::program::{expect_code, output_of};
use serde_json::Value;
use winstorm_test_size::sized;

const QUORUM_DISK: &str = include_str!("../data/fixes/quorum-disk.toml");
const CONTROLLER_OFF: &str = include_str!("../data/fixes/controller-off.toml");
const SUSPENDED_PULLS: &str = include_str!("../data/fixes/suspended-pulls.toml");
const SLOW_START: &str = include_str!("../data/fixes/slow-start.toml");

/// Parts of the paths of values that describe hardware, programs, Windows itself or the experiment.
const NOBODY_CAN_SET: [&str; 16] = [
    "starts_in",
    "stops_in",
    "starts_after",
    "start_fails",
    "checkpoint_save_delay",
    "challenge_wait",
    "injected_bugs",
    ".heartbeat",
    ".boot",
    ".cpu",
    ".writes",
    "link.",
    "subnet.",
    "fault.",
    "step.",
    "expect.",
];

/// Returns the JSON of `command` for the scenario `text`.
fn json_of(command: &[&str], text: &str) -> Value {
    let (_folder, file) = temp_file("case.toml", text);
    let code = i32::from(command[0] == "run");
    expect_code(code, &[command, &[arg(&file), "--format", "json"]].concat()).json()
}

fn fix_in(json: &Value) -> Vec<&str> {
    let fix = json["fix"].as_array().expect("a failure has the key `fix`");
    fix.iter().map(|change| change.as_str().unwrap()).collect()
}

/// Returns whether `text` fails with `fix`, on a seed and with fault times that depend on `number`.
fn fails(text: &str, fix: &[&str], number: u64) -> bool {
    let mut overrides = vec![format!("seed={}", 7_000 + number)];
    let scenario: toml::Table = toml::from_str(text).unwrap();
    for (index, fault) in (1..).zip(scenario["fault"].as_array().unwrap()) {
        let parts = fault["at"].as_str().unwrap().split(':');
        let seconds = parts.fold(0, |sum, part| sum * 60 + part.parse::<u64>().unwrap());
        let moved = seconds + (number * (2 * index + 1)) % 11 - 5;
        overrides.push(format!("fault.{index}.at={moved}s"));
    }
    let all = Vec::from_iter(overrides.iter().map(String::as_str).chain(fix.iter().copied()));
    run_default(&try_load(text, &all).unwrap()).first_failure().is_some()
}

/// Asserts that the fixes of `why` and `run` for `text` are sound, and returns that of `why`.
fn sound_fix(text: &str) -> String {
    let mut fixes = Vec::new();
    for command in ["why", "run"] {
        let json = json_of(&[command], text);
        let fix = fix_in(&json);
        for change in &fix {
            let (path, _) = change.split_once('=').unwrap();
            assert!(!NOBODY_CAN_SET.iter().any(|part| path.contains(part)), "{command}: {change}");
        }
        if !fix.is_empty() && !fixes.contains(&fix.join(" ")) {
            let runs = 0..sized(40, 12);
            let failing = Vec::from_iter(runs.clone().filter(|&number| fails(text, &fix, number)));
            assert!(failing.is_empty(), "{command}: {fix:?} fails in the runs {failing:?}\n{text}");
            assert!(runs.into_iter().any(|number| fails(text, &[], number)), "{fix:?} is idle");
        }
        fixes.push(fix.join(" "));
    }
    fixes.swap_remove(0)
}

#[test]
#[ignore = "needs many runs"]
fn a_change_that_shifts_a_race_is_no_fix() {
    assert_eq!(sound_fix(QUORUM_DISK), "");
    let (_folder, file) = temp_file("case.toml", QUORUM_DISK);
    let text = output_of(0, &["why", arg(&file)]);
    insta::assert_snapshot!(text.rsplit("\n\n").next().unwrap(), @r"
    fix
      No setting was found that fixes this safely, also on other seeds and fault times.
    ");
}

#[test]
#[ignore = "needs many runs"]
fn timers_on_the_hosts_that_happen_to_be_browsers_are_no_fix() {
    assert!(!sound_fix(CONTROLLER_OFF).contains("host.pc-1-9."));
}

#[test]
fn a_change_that_just_meets_the_deadline_is_no_fix() {
    assert!(!sound_fix(SUSPENDED_PULLS).contains("pull_interval"));
}

#[test]
#[ignore = "needs many runs"]
fn the_time_that_a_program_needs_to_start_is_no_fix() {
    sound_fix(SLOW_START);
    let json = json_of(&["why", "--metric", "connections.app.outage"], SLOW_START);
    assert!(!json["fix"].to_string().contains("starts_in"), "{}", json["fix"]);
}

/// Returns two sites with a WINS server each and one fault. The keys vary with `number`.
fn two_sites(number: usize) -> String {
    let faults = [
        "power_cut = 'w1'",
        "link_down = 'wan'",
        "crash = 'w2'",
        "loss = { on = 'wan', odds = '40%' }",
        "block = { to = 'w2', ports = [42] }",
    ];
    let fault = faults[number % faults.len()];
    let servers = ["['w2']", "['w2', 'w1']", "['w1']"][number % 3];
    let (minute, lasts, interval) =
        (10 + number * 7 % 40, 10 + number * 13 % 70, 10 + number % 4 * 15);
    format!(
        "title = 'two sites'
duration = '4h'
subnet = {{ a = '10.1.0.0/24', b = '10.2.0.0/24' }}
link.wan = {{ joins = ['a', 'b'], delay = '20ms' }}
host.w1 = {{ on = 'a', wins = {{ partners = ['w2'], pull_interval = '{interval}min' }} }}
host.w2 = {{ on = 'b', wins = {{ partners = ['w1'], pull_interval = '{interval}min' }} }}
host.files = {{ on = 'a', boot = '01:15', boot_takes = '1min', nbt.servers = ['w1', 'w2'] }}
host.'pc-{{1..3}}' = {{ on = 'b', nbt = {{ servers = {servers}, cache_life = '1min' }} }}
workload.day.lookups = {{ hosts = 'pc-*', names = ['files'], every = '5min', from = '01:50' }}
fault = [{{ at = '01:{minute}:00', lasts = '{lasts}min', {fault} }}]
expect = [{{ always = 'found', lookup_success.at_least = '100%' }}]
"
    )
}

#[test]
#[ignore = "needs many runs"]
fn the_fixes_for_generated_failures_hold_in_other_runs() {
    let mut texts = Vec::from_iter((0..sized(240, 60)).map(two_sites));
    texts.retain(|text| run_default(&try_load(text, &[]).unwrap()).first_failure().is_some());
    let fixed = texts.iter().filter(|text| !sound_fix(text).is_empty()).count();
    assert!(texts.len() >= 10 && fixed * 4 >= texts.len(), "{fixed} of {} fixed", texts.len());
}

#[test]
fn help_says_which_keys_are_settings() {
    let heading = |key: &str| {
        let text = output_of(0, &["help", key]);
        text.lines().find(|line| line.starts_with(key)).unwrap().to_string()
    };
    let keys = ["host.NAME.wins.pull_retries", "host.NAME.service.NAME.starts_in"];
    insta::assert_snapshot!(keys.map(heading).join("\n"), @r"
    host.NAME.wins.pull_retries (integer, 0 to 1000; setting)
    host.NAME.service.NAME.starts_in (duration or range)
    ");
}

#[test]
#[ignore = "needs many runs"]
fn a_change_that_postpones_the_failure_beyond_the_run_says_so() {
    let text = "title = 'the only DHCP server is gone for good'
        duration = '5h'
        subnet.lan = '10.1.0.0/24'
        host.wins = { on = 'lan', address = '10.1.0.2', wins = true }
        host.dhcp = { on = 'lan', dhcp_server = { lease = '2h', wins = ['wins'], scopes = [{ subnet = 'lan', \
            range = '10.1.0.10..10.1.0.99' }] } }
        host.'pc-{1..3}' = { on = 'lan', boot = '00:02..00:05', dhcp = true }
        fault = [{ at = '00:30', power_cut = 'dhcp' }]
        expect = [{ always = 'the computers are known', registered.hosts = 'pc-*', from = '00:10' }]";
    let repaired = text.replace("power_cut", "lasts = '3h', power_cut");
    for (text, is_doubted) in [(text, true), (&repaired, false)] {
        let json = json_of(&["why"], text);
        assert!(fix_in(&json)[0].contains("lease"));
        assert_eq!(json["fix_caveats"].to_string().contains("only postpone"), is_doubted);
    }
}

#[test]
#[ignore = "needs many runs"]
fn the_convergence_template_gets_a_shorter_pull_interval_on_both_servers() {
    let text = include_str!("../../../src/cli/templates/convergence.toml");
    let json = json_of(&["why", "--metric", "convergence_time"], text);
    let fix = fix_in(&json);
    assert!(fix.len() == 2 && fix.iter().all(|change| change.contains("pull_interval")), "{fix:?}");
    // The events are those that led to the convergence, and not the last ones of the run.
    assert!(json["time_ns"].as_u64().unwrap() < 3 * 3600 * 1_000_000_000, "{}", json["time_ns"]);
}

#[test]
#[ignore = "needs many runs"]
fn the_secondary_that_is_suggested_is_the_one_on_the_clients_subnet() {
    let text = "title = 'a branch that uses only the head office'
        duration = '4h'
        subnet = { hq = '10.1.0.0/24', branch = '10.2.0.0/24' }
        link.wan.joins = ['hq', 'branch']
        host.hq-1 = { on = 'hq', wins.partners = ['hq-2', 'local'] }
        host.hq-2 = { on = 'hq', wins.partners = ['hq-1'] }
        host.local = { on = 'branch', wins.partners = ['hq-1'] }
        host.files = { on = 'branch', nbt = { servers = ['hq-1'], node_type = 'P' } }
        host.pc = { on = 'branch', nbt = { servers = ['hq-1'], node_type = 'P' } }
        workload.w.lookups = { hosts = 'pc', names = 'files', every = '1min', from = '1h', cache = false }
        fault = [
            { at = '01:30', lasts = '30min', power_cut = 'hq-1' },
            { at = '03:00', lasts = '10min', link_down = 'wan' },
        ]
        expect = [{ always = 'lookups work', lookup_success.at_least = '99%' }]";
    assert!(fix_in(&json_of(&["why"], text)).concat().contains("local"));
}
