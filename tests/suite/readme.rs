//! Checks that README.md shows what its commands print, and that the scenario it explains is the
//! shipped one.
//!
//! - A block below `<!-- printed: FILE; SECTIONS -->` is the output of `winstorm run FILE`: the
//!   first lines and the named sections, without the elapsed time.
//! - A block below `<!-- file: FILE -->` is that file.
//! - A block below `<!-- swept: NAME; SECTION; METRICS -->` is a section of the output of the
//!   sweep into `out/NAME`. `cargo xtask regenerate` saves that output, because it is slow.
//!
//! `cargo xtask regenerate` regenerates all blocks and the chart of the first
//! run.

use crate::lab;
use crate::support::files::{read_file, temp_dir};
use crate::support::program::{CommandExt, PROGRAM};
use std::path::Path;
use std::sync::Arc;
use winstorm_explore::{RunOptions, run};
use winstorm_report::{Style, SummaryExtras, charts, text};
use winstorm_scenario::load_sweep;
use winstorm_scenario::metrics::RunResult;
use winstorm_test_support::generated;

const README: &str = "README.md";
/// The prefixes with which lines in a command block may begin.
const COMMANDS: [&str; 4] = ["cargo ", "winstorm ", "sudo ", "    "];

/// Returns the program's output for a scenario: the verdict and the given sections.
fn printed(file: &str, sections: &[&str]) -> String {
    let plan = lab::file_plan(file, &[]);
    let result = run(file, &Arc::new(plan), RunOptions { lanes: true, ..RunOptions::default() })
        .expect("a valid plan runs");
    check_images(Path::new(file).file_stem().expect("a name").to_str().expect("text"), &result);
    let all = text(&result, &SummaryExtras::default(), Style::PLAIN);
    let mut parts = all.split("\n\n").map(str::trim_end);
    let head = parts.next().expect("the verdict").to_string();
    let wanted = |part: &&str| sections.iter().any(|section| part.starts_with(section));
    let parts: Vec<&str> = parts.filter(wanted).collect();
    assert_eq!(parts.len(), sections.len(), "{file} prints no {sections:?}:\n{all}");
    format!("{head}\n...\n{}\n", parts.join("\n"))
}

/// Checks that the charts shown in the README match the ones that the run produces now.
fn check_images(scenario: &str, result: &RunResult) {
    let readme = read_file(README);
    for chart in charts(result) {
        let path = format!("results/{scenario}/{}.png", chart.name());
        if readme.contains(&format!("({path})")) {
            generated::check(&path, chart.png());
        }
    }
}

/// Returns the section of a saved sweep whose heading starts with `section`, restricted to `groups`
/// unless that is empty.
fn swept(name: &str, section: &str, groups: &[&str]) -> String {
    let file = format!("results/{name}/printed.txt");
    let kept = read_file(&file);
    let (history, printed) = kept.split_once('\n').expect("lines");
    let digests = read_file("tests/digests.txt");
    let same = digests.lines().any(|line| line == history);
    assert!(same, "{file} is out of date; run cargo xtask regenerate");
    let part = printed.split("\n\n").find(|part| part.trim_start().starts_with(section));
    let part = part.unwrap_or_else(|| panic!("{file} has no {section:?}"));
    let part = part.trim_matches('\n');
    if groups.is_empty() {
        return format!("{part}\n");
    }
    let (heading, rows) = part.split_once('\n').expect("rows");
    let (mut shown, mut seen, mut is_wanted) = (format!("{heading}\n...\n"), 0, false);
    for row in rows.lines() {
        if !row.starts_with("    ") {
            is_wanted = groups.contains(&row.trim());
            seen += usize::from(is_wanted);
        }
        if is_wanted {
            shown += &format!("{row}\n");
        }
    }
    assert_eq!(seen, groups.len(), "{file} has no {groups:?}");
    shown
}

/// Returns what the README's `import` and the following sweep print for one plan.
fn imported(plan: &str) -> String {
    let (readme, folder) = (read_file(README), temp_dir());
    let commands = readme.lines().skip_while(|line| !line.starts_with("winstorm import")).take(2);
    let commands = Vec::from_iter(commands).join(" >/dev/null && ");
    let commands = commands.replace(" docs/", concat!(" ", env!("CARGO_MANIFEST_DIR"), "/docs/"));
    let script = format!(
        r#"winstorm() {{ "$0" "$@"; }}; {commands} --vary plan={plan} --metric impact.slowed -v"#
    );
    let output = std::process::Command::new("sh")
        .current_dir(&folder)
        .args(["-c", &script, PROGRAM])
        .finish();
    let part = output.stdout.split("\n\n").find(|part| part.starts_with(plan));
    format!("{}\n", part.unwrap_or_else(|| panic!("{output:?}")))
}

/// Returns the expected contents of the block below `marker`.
fn expected_block(marker: &str) -> String {
    if let Some(file) = marker.strip_prefix("file: ") {
        return read_file(file);
    }
    if let Some(plan) = marker.strip_prefix("imported: ") {
        return imported(plan);
    }
    if let Some(rest) = marker.strip_prefix("swept: ") {
        let mut parts = rest.split("; ");
        let (name, section) = parts.next().zip(parts.next()).expect("a sweep and its section");
        let groups: Vec<&str> = parts.flat_map(|groups| groups.split(", ")).collect();
        return swept(name, section, &groups);
    }
    let rest = marker.strip_prefix("printed: ").unwrap_or_else(|| panic!("what is `{marker}`?"));
    let (file, sections) = rest.split_once("; ").expect("a file and its sections");
    printed(file, &sections.split(", ").collect::<Vec<_>>())
}

#[test]
fn commands_of_the_readme_are_understood() {
    let readme = read_file(README).replace("\\\n", " ");
    let mut seen = 0;
    for line in readme.lines() {
        let line = line.strip_prefix("cargo run --release --").or(line.strip_prefix("winstorm"));
        let words: Vec<&str> = line.unwrap_or_default().split_whitespace().collect();
        let ["run" | "sweep", file, options @ ..] = &words[..] else { continue };
        if file.starts_with("out/") {
            continue; // `imported` makes it, and runs the command
        }
        if *file == crate::lab::MILLION {
            continue; // `.ci/run` runs it
        }
        let given = |name: &str| -> Vec<String> {
            let pairs = options.windows(2).filter(|pair| pair[0] == name);
            pairs.map(|pair| pair[1].to_string()).collect()
        };
        let loaded =
            load_sweep(&winstorm::plugins(), Path::new(file), &given("--set"), &given("--vary"));
        assert!(loaded.is_ok(), "{words:?}: {}", loaded.err().expect("mistakes"));
        seen += 1;
    }
    assert!(seen >= 5, "{seen} commands");
}

#[test]
#[cfg_attr(
    debug_assertions,
    ignore = "runs the scenarios of the README at full size; use --release"
)]
fn generated_readme_shows_what_its_commands_print() {
    let known = read_file(README);
    let (mut out, mut marker) = (String::new(), None);
    let mut lines = known.lines();
    while let Some(line) = lines.next() {
        out.push_str(line);
        out.push('\n');
        if let Some(text) = line.strip_prefix("<!-- ").and_then(|rest| rest.strip_suffix(" -->")) {
            marker = Some(text);
        } else if line.starts_with("```") {
            let body: Vec<&str> = lines.by_ref().take_while(|line| *line != "```").collect();
            let is_command = |line: &&str| COMMANDS.iter().any(|word| line.starts_with(word));
            match marker.take() {
                Some(marker) => out.push_str(&expected_block(marker)),
                None => {
                    let shown = line == "```" && !body.iter().all(is_command);
                    assert!(!shown, "no marker checks this output in {README}: {body:#?}");
                    body.iter().for_each(|line| out.extend([line, "\n"]));
                }
            }
            out.push_str("```\n");
        }
    }
    generated::check(README, out);
}
