//! How well the swarms find the injected bugs, and how well those are shrunk and explained.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::Value;
use xshell::{Shell, cmd};

use super::table_head;
use crate::process::{ANY_VERDICT, cost};
use crate::winstorm;

/// A row of `runs.csv`, by column name.
type Run = BTreeMap<String, String>;

/// Searches for, shrinks and explains the named bugs of `tests/injected_bugs.toml`, or all of them.
pub(super) fn injected_bugs(sh: &Shell, names: &[&str]) -> Result<()> {
    const SEEDS: u32 = 1000;
    let winstorm = winstorm(sh, "release")?;
    let catalog: BTreeMap<String, Value> =
        toml::from_str(&sh.read_file("tests/injected_bugs.toml")?)?;
    let all: Vec<&str> = catalog.keys().map(String::as_str).collect();
    let mut scenarios = BTreeSet::new();
    table_head("bug | in | invariant | seeds | faults | hosts | lines | seconds | named");
    for name in if names.is_empty() { &all } else { names } {
        let bug = catalog.get(*name).with_context(|| format!("unknown bug `{name}`"))?;
        let (scenario, setting) = (text(&bug["scenario"]), format!("vary.bug={name}"));
        scenarios.insert(scenario);
        print!("| {name} | {} | {} | ", text(&bug["protocol"]), text(&bug["rule"]));
        let runs = sweep(sh, &winstorm, scenario, SEEDS, &["--set", &setting, "--until-failure"])?;
        let Some(&found) = failing_seeds(&runs).first() else {
            println!("- | - | - | - | - | - |");
            continue;
        };
        let run = &[scenario, "--seed", &bug["seed"].to_string(), "--set", &setting];
        let why = cost(cmd!(sh, "{winstorm} why {run...} --format json"), ANY_VERDICT)?.stdout;
        let shrunk = shrink(sh, &winstorm, run, &format!("out/injected-bugs/{name}.toml"))?;
        println!("{found} | {shrunk} | {} |", is_named(&serde_json::from_str(&why)?, bug));
    }
    println!("\nWithout an injected bug:\n");
    for scenario in scenarios {
        let runs = sweep(sh, &winstorm, scenario, SEEDS, &["--set", "vary.bug=nothing"])?;
        println!("- `{scenario}`: {} of {SEEDS} seeds fail", failing_seeds(&runs).len());
    }
    Ok(())
}

/// Shrinks a failing run into `file`. Returns the table cells for faults, hosts, lines and seconds.
fn shrink(sh: &Shell, winstorm: &Path, run: &[&str], file: &str) -> Result<String> {
    sh.remove_path(file)?;
    let shrink = cmd!(sh, "{winstorm} shrink {run...} --budget 60s --out {file}");
    let seconds = cost(shrink, ANY_VERDICT)?.wall;
    if cmd!(sh, "{winstorm} run {file}").ignore_status().output()?.status.code() != Some(1) {
        return Ok(format!("- | - | - | {seconds:.1}"));
    }
    let summary = cmd!(sh, "{winstorm} check {file}").read()?;
    let words: Vec<&str> = summary.split([' ', ',', '(', ')', '\n']).collect();
    let count = |noun| {
        let is_count = |pair: &&[&str]| pair[0].parse::<u32>().is_ok() && pair[1].starts_with(noun);
        words.windows(2).find(is_count).map_or("0", |pair| pair[0])
    };
    let lines = sh.read_file(file)?.lines().count();
    Ok(format!("{} | {} | {lines} | {seconds:.1}", count("fault"), count("host")))
}

/// Returns whether the first three lines of `why` name the bug's host, object and step.
fn is_named(why: &Value, bug: &Value) -> String {
    let lines = why["brief"].as_array().into_iter().flatten().take(3);
    let words: Vec<&str> =
        lines.flat_map(|reason| [text(&reason["who"]), text(&reason["says"])]).collect();
    let brief = words.join(" ").to_lowercase();
    let has = |value: &Value| brief.contains(&text(value).to_lowercase());
    // `HOST<20>` and `\HOST` name objects, and so do not count as the host.
    let mut tokens = brief.split(|c: char| !c.is_alphanumeric() && !"_-<\\".contains(c));
    let parts = [
        ("host", tokens.any(|token| token.eq_ignore_ascii_case(text(&bug["host"])))),
        ("object", has(&bug["object"])),
        ("step", bug["step"].as_array().into_iter().flatten().any(has)),
    ];
    let missing: Vec<&str> = parts.iter().filter(|part| !part.1).map(|part| part.0).collect();
    if missing.is_empty() { "yes".into() } else { format!("no: {}", missing.join(", ")) }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Sweeps seeds 1 to `seeds`, and returns the runs in seed order.
fn sweep(sh: &Shell, winstorm: &Path, file: &str, seeds: u32, more: &[&str]) -> Result<Vec<Run>> {
    let (dir, seeds) = (sh.create_temp_dir()?, format!("1..{seeds}"));
    let out = dir.path();
    cost(cmd!(sh, "{winstorm} sweep {file} --seeds {seeds} --out {out} {more...}"), ANY_VERDICT)?;
    // Quoted fields may contain commas, and none of them is needed here.
    let csv: String = sh.read_file(out.join("runs.csv"))?.split('"').step_by(2).collect();
    let mut rows = csv.lines().map(|line| line.split(',').map(String::from));
    let head = rows.next().context("runs.csv is empty")?;
    let mut runs: Vec<Run> = rows.map(|row| head.clone().zip(row).collect()).collect();
    runs.sort_by_key(|run| run["seed"].parse::<u32>().ok());
    Ok(runs)
}

fn failing_seeds(runs: &[Run]) -> Vec<u32> {
    let failed = runs.iter().filter(|run| run["verdict"] == "fail");
    failed.filter_map(|run| run["seed"].parse().ok()).collect()
}
