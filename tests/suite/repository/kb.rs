//! Tests the reproduced failures in `scenarios/kb`. Each file shows a documented symptom and its
//! fix side by side, and must detect the absence of either.
//!
//! `scenarios.rs` checks that each file passes unmodified. Here, a file's `cure` is applied to the
//! affected side and its `harm` to the other side; each must make expectations fail, and not the
//! same ones.
//!
//! `cargo xtask regenerate` writes `docs/reference/gallery.md` from the files and `gallery.txt`.

use crate::lab::{self, run_default};
use crate::support::assert_no_problems;
use crate::support::files::{files_in, read_file};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use winstorm_scenario::KbPlan;
use winstorm_scenario::metrics::Verdict;
use winstorm_test_size::sample;
use winstorm_test_support::digests::on_two_threads;
use winstorm_test_support::generated;

const FOLDER: &str = "scenarios/kb";
const GALLERY: &str = "docs/reference/gallery.md";
const SECTIONS: &str = "scenarios/kb/gallery.txt";
/// Maximum number of events per run, so that every file runs quickly.
const EVENTS_MAX: u64 = 400_000;

const HEADER: &str = "# Gallery of documented failures

Use this page to find a known failure by its symptom. Each row is a failure that a Microsoft Knowledge
Base article or another public document describes, with a scenario that reproduces it.

Most scenarios contain two small networks or clusters side by side: one has the affected version or
configuration, and the other has the fix or workaround. The expectations check that the symptom appears
on the first side only, and the comment at the top of the file explains what happens. To run one, you
need a checkout of the repository:

```sh
winstorm run scenarios/kb/Q174070.toml --out out/q174070
```

`cargo xtask regenerate` writes this page from the `[kb]` tables of the scenarios. A test also swaps in
each fix and each defect, and requires expectations to fail. The scenarios follow the documents; they
were [not compared with real Windows](../protocols/validation.md).

";

const FAILOVER_CLUSTERS: &str = "
## Failover clusters

These scenarios have one cluster each, and follow
[published logs and reports](../protocols/validation.md#failover-clusters).

";

const TABLE_HEADER: &str =
    "| Symptom | Affected | Fix | Article | Scenario |\n| --- | --- | --- | --- | --- |\n";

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
        wrong.push(format!("{name} is not named after its article, {article}"));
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
            "{name}: both cure and harm make {both:?} fail: the two sides are not independent"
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

/// Returns each heading of the gallery with the names of its scenarios.
fn sections() -> Vec<(String, Vec<String>)> {
    let text = read_file(SECTIONS);
    let sections = text.split("\n## ").skip(1).map(|section| {
        let (heading, names) = section.split_once('\n').expect("a heading and names");
        (heading.to_string(), names.split_whitespace().map(String::from).collect())
    });
    sections.collect()
}

/// Returns the gallery's row for the scenario `name`.
fn row(name: &str) -> String {
    let path = format!("{FOLDER}/{name}.toml");
    let kb = kb_of(Path::new(&path));
    let articles = [&[kb.article][..], &kb.also].concat().join(", ");
    let cells = [&kb.symptom, &kb.affected, &kb.cured, &articles].map(|cell| {
        assert!(!cell.contains(['|', '\n']), "{path}: `{cell}` would break the table");
        cell.replace('\\', r"\\").replace('<', r"\<").replace('*', r"\*")
    });
    format!("| {} | [{name}](../../{path}) |\n", cells.join(" | "))
}

#[test]
fn every_file_is_in_one_section_of_the_gallery() {
    let listed: Vec<String> = sections().into_iter().flat_map(|(_, names)| names).collect();
    let mut problems = Vec::new();
    for name in files_in(&[FOLDER], &[".toml"]).iter().map(|path| stem(path)) {
        let count = listed.iter().filter(|other| **other == name).count();
        if count != 1 {
            problems.push(format!("{SECTIONS} must list {name} once, but lists it {count} times"));
        }
    }
    assert_no_problems(&problems);
}

#[test]
#[ignore = "needs many runs"]
fn generated_gallery_is_current() {
    let (mut contents, mut tables) = (String::new(), String::new());
    for (heading, names) in sections() {
        let anchor = heading.to_lowercase().replace(',', "").replace(' ', "-");
        contents += &format!("- [{heading}](#{anchor})\n");
        tables += &format!("\n## {heading}\n\n{TABLE_HEADER}");
        tables.extend(names.iter().map(|name| row(name)));
    }
    contents += "- [Failover clusters](#failover-clusters)\n";
    tables += FAILOVER_CLUSTERS;
    tables += &super::published_clusters::gallery_table();
    generated::check(GALLERY, format!("{HEADER}{contents}{tables}"));
}
