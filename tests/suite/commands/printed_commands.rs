//! Checks that the commands the program prints work verbatim, by pasting each into a shell.

#![cfg(unix)]

use crate::support::assert_contains;
use crate::support::files::temp_dir;
use crate::support::program::{CommandExt, Finished, PROGRAM};
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A scenario with two settings, one of which fails for every seed.
const SCENARIO: &str = r#"title = "a small office"
duration = "3min"
subnet.office = "10.0.0.0/24"
host.wins = { on = "office", wins = true }
host.files = { on = "office", nbt = { servers = ["wins"] } }
host.client = { on = "office", nbt = { servers = ["wins"] } }
workload.work.lookups = { hosts = "client", names = ["files"], every = "2s", from = "1min" }
[[expect]]
always = "the client asks"
metric = { name = "lookup.count", at_least = 1 }
[vary.design]
"as it is" = {}
"much wanted"."expect.1.metric.at_least" = 1000
"#;

/// Creates a directory whose names contain shell metacharacters.
fn office() -> (tempfile::TempDir, PathBuf) {
    let folder = temp_dir();
    let place = folder.path().join("it's $HOME");
    fs::create_dir(&place).expect("a folder");
    fs::write(place.join("-my office.toml"), SCENARIO).expect("a new file");
    (folder, place)
}

/// Runs `line` in a shell whose working directory is `place`.
#[allow(clippy::disallowed_methods)] // the shell finds its own programs where they are
fn paste(place: &Path, line: &str) -> Finished {
    let program = Path::new(PROGRAM).parent().expect("a folder");
    let path = format!("{}:{}", program.display(), std::env::var("PATH").unwrap_or_default());
    Command::new("sh").args(["-c", line]).current_dir(place).env("PATH", path).finish()
}

/// Extracts the commands from `text`. Each runs from the program's name to a backtick or the end of
/// the line.
fn commands(text: &str) -> Vec<String> {
    let command = |line: &str| {
        let rest = &line[line.find("winstorm ")?..];
        let rest = rest.split('`').next().unwrap_or(rest);
        Some(rest.to_string()).filter(|rest| rest.contains(" --"))
    };
    text.lines().filter_map(command).collect()
}

#[test]
fn printed_commands_repeat_a_run_and_a_failure() {
    let (_folder, place) = office();
    let digest = |output: &Finished| {
        let printed = output.text();
        let at = printed.find("digest ").unwrap_or_else(|| panic!("{printed}")) + 7;
        printed[at..at + 16].to_string()
    };
    let first = paste(
        &place,
        "winstorm run './-my office.toml' --seed 5 --until 1min30s --set 'vary.design=as it is'",
    );
    let [again] = &commands(&first.text())[..] else { panic!("{}", first.text()) };
    let second = paste(&place, again);
    assert_eq!(digest(&first), digest(&second), "{again}: {}", second.text());
    let sweep = paste(&place, "winstorm sweep './-my office.toml' --seeds 1..2 --out swept");
    assert_eq!(sweep.code, Some(1), "{sweep:?}");
    assert_contains(&sweep.text(), &["2 of 2 runs (100 %), first with seed 1"]);
    for again in commands(&sweep.text()) {
        let code = if again.starts_with("winstorm why") { 0 } else { 1 };
        assert_eq!(paste(&place, &again).code, Some(code), "{again}");
    }
}

#[test]
fn printed_commands_run_and_merge_missing_parts() {
    let (_folder, place) = office();
    let sweep = "winstorm sweep './-my office.toml' --seeds 1..3 --vary 'design=as it is'";
    let whole = paste(&place, &format!("{sweep} --out 'in one'"));
    assert_eq!(whole.code, Some(0), "{whole:?}");
    for part in [1, 3] {
        paste(&place, &format!("{sweep} --shard {part}/3 --out 'k {part}'"));
    }
    // The behavior is the same however many parts are missing, because any missing run might have
    // failed.
    for parts in ["'k 1'", "'k 1' 'k 3'"] {
        let put = paste(&place, &format!("winstorm compare {parts} --out together"));
        let output = put.text();
        assert!(output.starts_with("INCONCLUSIVE") && output.contains("of 3 runs"), "{output}");
        assert_eq!(put.code, Some(5), "{put:?}");
    }
    let put = paste(&place, "winstorm compare 'k 1' 'k 3' --out together");
    let lines = commands(&put.text());
    let [part, chart] = &lines[..] else { panic!("{}", put.text()) };
    let made = paste(&place, part);
    assert_eq!(made.code, Some(0), "{made:?}");
    assert!(made.text().contains("1 run of 3 min"), "only what was missing: {}", made.text());
    let put = paste(&place, chart);
    assert_eq!(put.code, Some(0), "{put:?}");
    let table = |folder: &str| fs::read(place.join(folder).join("runs.csv")).expect("a table");
    assert_eq!(table("in one"), table("together"));
}

#[test]
fn the_printed_command_resumes_an_interrupted_sweep() {
    let (_folder, place) = office();
    let sweep = |seeds: &str, out: &str| {
        let line = format!("winstorm sweep './-my office.toml' --seeds {seeds} --out '{out}'");
        paste(&place, &line)
    };
    // A killed sweep leaves rows without tables. Emulate that with the rows of a finished sweep.
    sweep("1..2", "cut off");
    let summary = fs::read(place.join("cut off/summary.json")).expect("a summary");
    let mut header: Value = serde_json::from_slice(&summary).expect("JSON");
    let keys = "scenario title seeds shard options vary combinations expectations units";
    header
        .as_object_mut()
        .expect("a table")
        .retain(|key, _| keys.split(' ').any(|kept| kept == key));
    fs::remove_dir_all(place.join("cut off")).expect("removed");
    fs::create_dir(place.join("cut off")).expect("a folder");
    fs::write(place.join("cut off/unfinished-1.jsonl"), format!("{header}\n")).expect("written");
    for other in [
        sweep("1..3", "cut off"),
        paste(&place, "winstorm run './-my office.toml' --out 'cut off'"),
    ] {
        assert_eq!(other.code, Some(2), "{other:?}");
        let [command] = &commands(&other.text())[..] else { panic!("{}", other.text()) };
        assert_contains(command, &["--seeds 1..2 --out 'cut off'"]);
    }
}
