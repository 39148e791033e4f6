//! Checks that the commands the program prints work verbatim, by pasting each into a shell.

#![cfg(unix)]

use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// A scenario with two settings, one of which fails for every seed.
const SCENARIO: &str = r#"title = "a small office"
duration = "3min"
subnet.office = "10.0.0.0/24"
host.wins = { on = "office", wins = true }
host.files = { on = "office", nbt = { servers = ["wins"] } }
host.desk = { on = "office", nbt = { servers = ["wins"] } }
workload.work.lookups = { hosts = "desk", names = ["files"], every = "20s", from = "1min" }
[[expect]]
always = "the desk asks"
measure = { name = "lookup.count", at_least = 1 }
[vary.design]
"as it is" = {}
"much wanted"."expect.1.measure.at_least" = 1000
"#;

/// Creates a directory whose names contain shell metacharacters.
fn office() -> (tempfile::TempDir, PathBuf) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let place = folder.path().join("it's $HOME");
    fs::create_dir(&place).expect("a folder");
    fs::write(place.join("-my office.toml"), SCENARIO).expect("a new file");
    (folder, place)
}

/// Runs `line` in a shell whose working directory is `place`.
#[allow(clippy::disallowed_methods)] // the shell finds its own programs where they are
fn paste(place: &Path, line: &str) -> Output {
    let program = Path::new(env!("CARGO_BIN_EXE_winstorm")).parent().expect("a folder");
    let path = format!("{}:{}", program.display(), std::env::var("PATH").unwrap_or_default());
    Command::new("sh").args(["-c", line]).current_dir(place).env("PATH", path).output().expect("sh")
}

fn output_text(output: &Output) -> String {
    let texts = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
    texts.concat()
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
fn a_run_and_a_failure_are_repeated_by_the_line_that_says_so() {
    let (_folder, place) = office();
    let digest = |output: &Output| {
        let said = output_text(output);
        let at = said.find("digest ").unwrap_or_else(|| panic!("{said}")) + 7;
        said[at..at + 16].to_string()
    };
    let first = paste(
        &place,
        "winstorm run './-my office.toml' --seed 5 --until 1min30s --set 'vary.design=as it is'",
    );
    let [again] = &commands(&output_text(&first))[..] else { panic!("{}", output_text(&first)) };
    let second = paste(&place, again);
    assert_eq!(digest(&first), digest(&second), "{again}: {}", output_text(&second));
    let sweep = paste(&place, "winstorm sweep './-my office.toml' --seeds 1..2 --out swept");
    assert_eq!(sweep.status.code(), Some(1), "{}", output_text(&sweep));
    assert!(
        output_text(&sweep).contains("2 of 2 runs (100 %), first with seed 1"),
        "{}",
        output_text(&sweep)
    );
    for again in commands(&output_text(&sweep)) {
        let code = if again.starts_with("winstorm why") { 0 } else { 1 };
        assert_eq!(paste(&place, &again).status.code(), Some(code), "{again}");
    }
}

#[test]
fn what_parts_lack_is_made_and_put_together_by_the_lines_that_say_so() {
    let (_folder, place) = office();
    let sweep = "winstorm sweep './-my office.toml' --seeds 1..3 --vary 'design=as it is'";
    let whole = paste(&place, &format!("{sweep} --out 'in one'"));
    assert_eq!(whole.status.code(), Some(0), "{}", output_text(&whole));
    for part in [1, 3] {
        paste(&place, &format!("{sweep} --shard {part}/3 --out 'k {part}'"));
    }
    // The behavior is the same however many parts are missing, because any missing run might have
    // failed.
    for parts in ["'k 1'", "'k 1' 'k 3'"] {
        let put = paste(&place, &format!("winstorm chart {parts} --out together"));
        let said = output_text(&put);
        assert!(said.starts_with("NOT JUDGED") && said.contains("of 3 runs"), "{said}");
        assert_eq!(put.status.code(), Some(5), "{said}");
    }
    let put = paste(&place, "winstorm chart 'k 1' 'k 3' --out together");
    let lines = commands(&output_text(&put));
    let [part, chart] = &lines[..] else { panic!("{}", output_text(&put)) };
    let made = paste(&place, part);
    assert_eq!(made.status.code(), Some(0), "{part}: {}", output_text(&made));
    assert!(
        output_text(&made).contains("1 run of 3 min"),
        "only what was missing: {}",
        output_text(&made)
    );
    let put = paste(&place, chart);
    assert_eq!(put.status.code(), Some(0), "{chart}: {}", output_text(&put));
    let table = |folder: &str| fs::read(place.join(folder).join("runs.csv")).expect("a table");
    assert_eq!(table("in one"), table("together"));
}

#[test]
fn a_sweep_that_was_cut_off_goes_on_by_the_line_that_says_so() {
    let (_folder, place) = office();
    let sweep = |seeds: &str, out: &str| {
        let line = format!("winstorm sweep './-my office.toml' --seeds {seeds} --out '{out}'");
        paste(&place, &line)
    };
    // A killed sweep leaves rows without tables. Emulate that with the rows of a finished sweep.
    sweep("1..2", "cut off");
    let summary = fs::read(place.join("cut off/summary.json")).expect("a summary");
    let mut header: Value = serde_json::from_slice(&summary).expect("JSON");
    let keys = [
        "scenario",
        "title",
        "seeds",
        "shard",
        "options",
        "vary",
        "combinations",
        "expectations",
        "units",
    ];
    header.as_object_mut().expect("a table").retain(|key, _| keys.contains(&key.as_str()));
    fs::remove_dir_all(place.join("cut off")).expect("removed");
    fs::create_dir(place.join("cut off")).expect("a folder");
    fs::write(place.join("cut off/unfinished-1.jsonl"), format!("{header}\n")).expect("written");
    for other in [
        sweep("1..3", "cut off"),
        paste(&place, "winstorm run './-my office.toml' --out 'cut off'"),
    ] {
        assert_eq!(other.status.code(), Some(2), "{}", output_text(&other));
        let [command] = &commands(&output_text(&other))[..] else {
            panic!("{}", output_text(&other))
        };
        assert!(command.contains("--seeds 1..2 --out 'cut off'"), "{command}");
    }
}
