//! Tests the reproduced failures in `scenarios/kb`. Each file shows a documented symptom and its
//! fix side by side, and must detect the absence of either.
//!
//! `scenarios.rs` checks that each file passes unmodified. Here, a file's `cure` is applied to the
//! affected side and its `harm` to the other side; each must make expectations fail, and not the
//! same ones.
//!
//! The index `scenarios/kb/README.md` is generated from the files: `cargo xtask regenerate`.

use crate::lab;
use crate::support::assert_no_problems;
use crate::support::files::files_in;
use crate::support::runs::run_default;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use winstorm_scenario::KbPlan;
use winstorm_scenario::metrics::Verdict;
use winstorm_test_support::digests::on_two_threads;
use winstorm_test_support::{generated, sample};

const FOLDER: &str = "scenarios/kb";
const INDEX: &str = "scenarios/kb/README.md";
/// Maximum number of events per run, so that every file runs quickly.
const EVENTS_MAX: u64 = 400_000;

const HEADER: &str = "# Reproduced failures

Documented failures of WINS, DHCP, their clients and clusters, one file each, named by the article that
reports it.
In every file two small networks or clusters stand side by side: one whose version (or set-up) has the
failure, and one with the service pack or the workaround that cures it. `winstorm run FILE` shows both; its
expectations prove the symptom on the one side and its absence on the other. The comment at the top of each
file tells the story.

The table is written from the `[kb]` tables of the files:
`cargo xtask regenerate`. The same test applies each file's `cure` to the affected
side and its `harm` to the other, and demands that expectations fail.

| article | affected | symptom | cured by | file |
| --- | --- | --- | --- | --- |
";

fn stem(path: &Path) -> String {
    path.file_stem().expect("a name").to_string_lossy().into_owned()
}

fn kb_of(path: &Path) -> KbPlan {
    lab::file_plan(path, &[]).kb.unwrap_or_else(|| panic!("{} has no [kb] table", path.display()))
}

/// Runs a file with `overrides` and returns the names of the failing expectations.
fn failing(path: &Path, overrides: &[String]) -> BTreeSet<String> {
    let result = run_default(&Arc::new(lab::file_plan(path, overrides)));
    assert!(result.events <= EVENTS_MAX, "{path:?} with {overrides:?}: {} events", result.events);
    let failed = result.expectations.into_iter().filter(|e| e.verdict == Verdict::Fail);
    failed.map(|e| e.name).collect()
}

/// Returns a description of each problem with a file.
fn examine(path: &Path) -> Vec<String> {
    let name = path.display().to_string();
    let kb = kb_of(path);
    let mut wrong = Vec::new();
    let (article, stem) = (&kb.article, stem(path));
    if stem != *article && !stem.starts_with(&format!("{article}-")) {
        wrong.push(format!("{name} is about {article}"));
    }
    let (cured, harmed) = (failing(path, &kb.cure), failing(path, &kb.harm));
    if cured.is_empty() {
        wrong.push(format!("{name} passes with its cure: it does not show the symptom"));
    }
    if harmed.is_empty() {
        wrong.push(format!("{name} passes with its harm: it does not show the cure"));
    }
    let both: Vec<&String> = cured.intersection(&harmed).collect();
    if !both.is_empty() {
        wrong.push(format!(
            "{name}: both cure and harm make {both:?} fail: the sides are not apart"
        ));
    }
    wrong
}

#[test]
fn every_file_shows_its_symptom_and_its_cure() {
    let files = files_in(&[FOLDER], &[".toml"]);
    assert!(files.len() > 90, "only {} files in {FOLDER}", files.len());
    let wrong = on_two_threads(&sample(files), |path| examine(path)).concat();
    assert_no_problems(&wrong);
}

#[test]
fn generated_index_is_current() {
    let mut text = HEADER.to_string();
    for path in files_in(&[FOLDER], &[".toml"]) {
        let kb = kb_of(&path);
        let articles = [&[kb.article][..], &kb.also].concat().join(", ");
        let (affected, symptom, cured) = (&kb.affected, &kb.symptom, &kb.cured);
        let file = format!("{}.toml", stem(&path));
        let cells = [&articles, affected, symptom, cured, &format!("[{file}]({file})")];
        for cell in cells {
            assert!(!cell.contains(['|', '\n']), "{file}: `{cell}` would break the table");
        }
        text += &format!("| {} |\n", cells.map(String::as_str).join(" | "));
    }
    generated::check(INDEX, text);
}
