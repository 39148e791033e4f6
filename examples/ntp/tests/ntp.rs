//! Takes the example's program through winstorm's commands, and checks the errors for plugins that
//! conflict or are missing. Everything here uses the public API only.

use std::process::{Command, ExitCode};
use winstorm::language::{ContributedKeys, Keys, Keyword, Kind, key, keyword};
use winstorm::metrics::{Heading, metrics};
use winstorm::plugin::{Fault, Instrumentation, Keywords, Plugin, Port, Setup};
use winstorm::{Scenario, plugins};
use winstorm_ntp::NTP;

const FILE: &str = "scenarios/reference-lost.toml";
const TEXT: &str = include_str!("../scenarios/reference-lost.toml");
const BUG: &str = "host.client-{1..3}.ntp.injected_bugs=ignores-alarm";

/// Runs the program, and asserts its exit code and a part of its output.
#[track_caller]
fn assert_prints(arguments: &[&str], code: i32, part: &str) {
    let output = Command::new(env!("CARGO_BIN_EXE_winstorm-ntp")).args(arguments).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.code() == Some(code) && text.contains(part), "{}\n{text}", output.status);
}

/// Returns the path of a new, empty directory.
fn directory(name: &str) -> String {
    let path = format!("{}/ntp-{name}", env!("CARGO_TARGET_TMPDIR"));
    let _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).unwrap();
    path
}

#[test]
fn run_passes_and_why_explains_the_injected_bug() {
    assert_prints(&["run", FILE], 0, "Clock updates");
    assert_prints(&["run", FILE, "--twice"], 0, "clients take only accurate time");
    assert_prints(&["run", FILE, "--set", BUG], 1, "ntp-accurate");
    assert_prints(&["why", FILE, "--set", BUG], 0, "time reply with alarm");
    assert_prints(&["run", FILE], 0, "rerun  winstorm-ntp run");
    assert_prints(&["schema"], 0, "\"reference_lost\"");
}

#[test]
fn why_follows_the_plugins_path_and_searches_its_settings() {
    let why = |sets: &[&str], part| {
        let sets = sets.iter().flat_map(|set| ["--set", set]);
        assert_prints(&Vec::from_iter(["why", FILE].into_iter().chain(sets)), 0, part);
    };
    let uninstalled = ["fault=", "host.clock.ntp="];
    why(&uninstalled, "cause\n  client-1 polls clock, which has no time service.");
    why(&uninstalled, "host.clock.ntp={}");
    why(&["fault=[{ at = '0s', block = { to = 'clock', ports = [123] } }]"], "UDP port 123");
    // The history knows nothing about `poll`.
    why(&["host.client-{1..3}.ntp.poll=1h"], "--set 'host.client-{1..3}.ntp.poll='");
}

#[test]
fn why_finds_no_mechanism_for_a_metric_whose_plugin_gives_no_reasons() {
    assert_prints(&["why", FILE, "--metric", "ntp.updates"], 0, "No mechanism found");
}

#[test]
fn a_sweep_finds_the_bug_and_chart_reads_its_results() {
    let out = directory("sweep");
    assert_prints(&["sweep", FILE, "--seeds", "1..3", "--out", &out], 1, "ignores-alarm");
    let charts = directory("chart");
    assert_prints(
        &["compare", &out, "--out", &charts, "--metric", "ntp.updates"],
        1,
        "Clock updates",
    );
}

#[test]
fn a_shrunk_scenario_fails_and_still_names_its_plugin() {
    let out = directory("shrink") + "/small.toml";
    assert_prints(&["shrink", FILE, "--set", BUG, "--out", &out], 0, "small.toml");
    assert_prints(&["run", &out], 1, "ntp-accurate");
    assert!(std::fs::read_to_string(out).unwrap().contains("plugins = [\"ntp\"]"));
}

#[test]
fn a_missing_plugin_is_the_only_error() {
    let errors = Scenario::from_file(&plugins(), FILE, &[]).unwrap_err();
    let text = errors.to_string();
    assert_eq!(errors.len(), 1, "{text}");
    assert!(
        text.contains("needs the plugin `ntp`") && text.contains("plugins: wins, nbt"),
        "{text}"
    );
}

#[test]
fn an_unlisted_plugin_causes_a_warning() {
    let list = plugins().with(&NTP).unwrap();
    let warnings = |text: &str| {
        let notes = Scenario::from_text(&list, text, &[]).unwrap().assert_passes(1).notes;
        Vec::from_iter(notes.into_iter().map(|note| note.message))
    };
    assert_eq!(warnings(TEXT), [""; 0]);
    let unlisted = warnings(&TEXT.replace("plugins = [\"ntp\"]", ""));
    assert_eq!(unlisted, ["`ntp` belongs to the plugin `ntp`, which is not listed"]);
}

struct Contributes(&'static [ContributedKeys]);

impl Setup for Contributes {
    fn keys(&self) -> &'static [ContributedKeys] {
        self.0
    }
}

#[test]
fn a_conflict_names_both_sides() {
    metrics! {
        CORE = "net.packets", "Core", "1", Less, always, "";
        PATTERN = "ntp.HOST?.KIND", "Pattern", "1", Less, always, "";
    }
    #[derive(Keys)]
    #[keys(table = "a time service")]
    struct RivalKeys {}
    const RIVAL: Plugin = Plugin::named("rival");
    const FAULT: Keyword<Fault> = keyword(key("reference_lost", Kind::Text, ""), "", |_, _| None);
    let faults = Keywords { faults: &[FAULT], ..Keywords::EMPTY };
    let contributing = |to, key| {
        let keys = vec![ContributedKeys { to, after: "", keys: vec![key].leak() }].leak();
        Plugin { setup: Some(Box::leak(Box::new(Contributes(keys)))), ..RIVAL }
    };
    let text_key = |to, name| contributing(to, key(name, Kind::Text, ""));
    let table = Kind::Table(RivalKeys::SPEC);
    let measuring = |index: usize| {
        let metrics = vec![(Heading(1), &METRICS[index..=index])].leak();
        Plugin { instrumentation: Instrumentation { metrics, ..Instrumentation::EMPTY }, ..RIVAL }
    };
    let invariant_sets = NTP.instrumentation.invariant_sets;
    let checking = Instrumentation { invariant_sets, ..Instrumentation::EMPTY };
    let list = plugins().with(&NTP).unwrap();
    let error = |plugin| list.with(Box::leak(Box::new(plugin))).unwrap_err().to_string();
    let (core, ntp) = ("winstorm itself", "plugin `ntp`");
    for (plugin, first, what) in [
        (Plugin { ports: &[Port::Udp(123)], ..RIVAL }, ntp, "UDP port 123"),
        (Plugin { ports: &[Port::Tcp(42)], ..RIVAL }, "plugin `wins`", "TCP port 42"),
        (Plugin { keywords: faults, ..RIVAL }, ntp, "the key `reference_lost` of a fault"),
        (text_key("a host", "ntp"), ntp, "the key `ntp` of a host"),
        (text_key("a host", "wins"), "plugin `name-service`", "the key `wins` of a host"),
        (text_key("a scenario", "title"), core, "the key `title` of a scenario"),
        (contributing("a host", key("x", table, "")), ntp, "the table name `a time service`"),
        (measuring(0), core, "the metric `net.packets`"),
        (measuring(1), ntp, "the metrics that match both `ntp.updates` and `ntp.HOST?.KIND`"),
        (Plugin { instrumentation: checking, ..RIVAL }, ntp, "the invariant `ntp-accurate`"),
    ] {
        assert_eq!(error(plugin), format!("{first} and plugin `rival` both claim {what}"));
    }
    assert!(error(Plugin::named("ntp")).ends_with("both claim the plugin name `ntp`"));
    assert!(error(text_key("a hots", "x")).contains("`a hots`, which is not the name of a table"));
    assert_eq!(winstorm::cli::main_with(&[&NTP, &NTP]), ExitCode::from(2));
}
