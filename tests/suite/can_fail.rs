//! Checks that expectations can fail. Each workload, fault and step of a shipped scenario is
//! removed in turn, and each removal must make a passing expectation fail.
//!
//! An entry on which nothing depends must give a reason with `background = "..."`. Such a reason is
//! an error on an entry whose removal does make an expectation fail, and at most one entry in
//! twenty may have one.
//!
//! `.ci/run` checks all scenarios with `winstorm check --each-entry`. This file checks a sample of
//! fast scenarios, and the mechanisms that the command relies on.

use crate::lab;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use winstorm_base::SimDuration;
use winstorm_explore::{EntryDependents, RunOptions, run, threads, without_each_entry};
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::{Plan, SMALL, load, parse_moment};
use winstorm_test_support::FULL_SIZE;
use winstorm_test_support::digests::events_of;

/// Limit for a scenario in the sample, on the events per run multiplied by the number of runs.
const EVENTS_MAX: u64 = 20_000;

fn loaded(path: &Path, overrides: &[&str]) -> Arc<Plan> {
    let overrides: Vec<String> = overrides.iter().map(|text| text.to_string()).collect();
    Arc::new(lab::file_plan(path, &overrides))
}

#[test]
fn without_any_entry_of_a_quick_scenario_an_expectation_fails() {
    let quick = |path: &PathBuf| {
        let events =
            events_of(&path.display().to_string(), "end").expect("it is in tests/digests.txt");
        // Every scenario has at least one entry, so needs at least two runs. Skip long ones without
        // loading them.
        let plan = (events * 2 <= EVENTS_MAX).then(|| loaded(path, &[]))?;
        let runs = 1 + plan.entries().len() as u64;
        (events * runs <= EVENTS_MAX).then(|| (path.display().to_string(), plan))
    };
    let sample: Vec<_> =
        winstorm_test_support::sample(lab::running_scenarios()).iter().filter_map(quick).collect();
    assert!(
        sample.len() > if FULL_SIZE { 50 } else { 4 },
        "only {} scenarios are quick",
        sample.len()
    );
    let mut wrong = Vec::new();
    without_each_entry(&sample, threads(), |index, outcome| {
        let (name, plan) = &sample[index];
        let outcome = outcome.expect("a plan without mistakes makes a world");
        wrong.extend(outcome.unsound.iter().map(|e| format!("{name}: \"{}\" fails", e.name)));
        let entries = outcome.entries.iter().filter(|missed| missed.is_wrong(plan));
        wrong.extend(entries.map(|missed| format!("{name}: {}", plan.label_of(missed.entry))));
    });
    assert!(wrong.is_empty(), "see `winstorm check --each-entry`:\n{}\n", wrong.join("\n"));
}

#[test]
#[cfg_attr(debug_assertions, ignore = "slow without optimization; run with --release")]
fn few_entries_are_background() {
    let (mut entries, mut background) = (0, 0);
    for path in lab::running_scenarios() {
        let plan = loaded(&path, &[]);
        entries += plan.entries().len();
        background += plan.entries().iter().filter(|e| plan.background_of(**e).is_some()).count();
    }
    println!("{background} of {entries} entries are background");
    assert!(background * 20 <= entries, "{background} of {entries} entries are background");
}

/// Returns the expectations of a shipped scenario that fail with the given overrides.
fn failing(path: &str, overrides: &[&str], until: Option<&str>) -> Vec<String> {
    let plan = loaded(Path::new(path), overrides);
    let until = until.map(|text| parse_moment(text).expect("a moment"));
    let result = run(path, &plan, RunOptions { until, ..RunOptions::default() }).expect("a world");
    let failed = result.expectations.into_iter().filter(|e| e.verdict == Verdict::Fail);
    failed.map(|expectation| expectation.name).collect()
}

#[test]
fn an_edit_on_the_node_that_does_not_own_the_resource_does_not_follow_it() {
    let path = "scenarios/cluster/offline-edit-lost.toml";
    let failed = failing(path, &["step.the edit, online.set_registry.on=node-2"], None);
    assert!(failed.contains(&"the online edit follows the resource".to_string()), "{failed:?}");
}

#[test]
fn a_storm_without_burst_handling_at_one_server_is_seen() {
    let path = "scenarios/storms/power-return.toml";
    for (server, side) in [("wins-e", "eastern"), ("wins-w", "western")] {
        let off = format!("host.{server}.wins.burst_handling=false");
        let failed = failing(path, &[SMALL, &off], Some("2min"));
        let [only] = &failed[..] else { panic!("{server}: {failed:?}") };
        assert!(only.contains(&format!("{side} server")), "{server}: {failed:?}");
    }
}

/// A scenario in which a client looks up a server that loses power. Which expectations are
/// evaluated depends on the removed entry.
const SCENARIO: &str = include_str!("data/can_fail_scenario.toml");

fn load_scenario(text: &str, overrides: &[&str]) -> Result<Arc<Plan>, String> {
    let overrides: Vec<String> = overrides.iter().map(|text| text.to_string()).collect();
    let plan =
        load(
            &winstorm::plugins(),
            "story.toml",
            text,
            &overrides,
            &|_| Err("no files here".into()),
        );
    plan.map(Arc::new).map_err(|errors| errors.to_string())
}

#[test]
fn a_removed_entry_keeps_its_times_and_leaves_other_rng_streams_unchanged() {
    let plan = load_scenario(SCENARIO, &[]).expect("a scenario");
    let verdicts = |without| {
        let result = run("story", &plan, RunOptions { without, ..RunOptions::default() });
        let result = result.expect("a world");
        (result.expectations.iter().map(|e| e.verdict).collect::<Vec<_>>(), result.host_digests)
    };
    let [work, power] = plan.entries()[..] else { panic!("two entries") };
    assert_eq!((plan.label_of(work), plan.label_of(power)), ("work", "power"));
    let (whole, _) = verdicts(None);
    let (calm, _) = verdicts(Some(power));
    let (idle, _) = verdicts(Some(work));
    assert_eq!(whole[1], Verdict::Pass);
    assert_eq!(calm, [Verdict::Fail, Verdict::Pass], "the heal still has its time");
    assert_eq!(idle[0], Verdict::Fail, "too few look-ups");
    assert_eq!(idle[1], Verdict::Inconclusive);
}

#[test]
fn a_scenario_names_a_small_size_that_is_as_sound_as_it_is() {
    let (plain, small) =
        (load_scenario(SCENARIO, &[]).unwrap(), load_scenario(SCENARIO, &[SMALL]).unwrap());
    assert!(plain.has_small);
    assert_eq!((plain.hosts.len(), small.hosts.len()), (22, 4));
    assert_eq!(small.duration, SimDuration::from_secs(2400));
    let wrong = SCENARIO.replace("duration = \"40min\"", "duration = \"10min\"");
    assert!(load_scenario(&wrong, &[]).is_err(), "the fault would come after its end");
    let wrong = SCENARIO.replace("count' = 2", "count' = 21");
    assert!(load_scenario(&wrong, &[]).unwrap_err().contains("stands for 20 hosts only"));
    let none = SCENARIO.replace("[small]", "[vary.size.small]");
    assert!(load_scenario(&none, &[SMALL]).unwrap_err().contains("names no small size"));
}

#[test]
fn a_whole_entry_can_be_added_under_a_new_label() {
    let added =
        load_scenario(SCENARIO, &["fault.more={at=\"30min\", power_cut=\"wins\"}"]).unwrap();
    assert_eq!(
        added.faults.iter().map(|f| f.label.as_str()).collect::<Vec<_>>(),
        ["power", "more"]
    );
    let first = load_scenario(SCENARIO, &["step.ask={at=\"30min\", shut_down=\"files\"}"]).unwrap();
    assert_eq!(first.steps[0].label, "ask");
    assert!(
        load_scenario(SCENARIO, &["fault.more.at=30min"]).is_err(),
        "there is nothing to change"
    );
}

/// Returns, for each entry of a scenario, what fails without it.
fn missed(plan: &Arc<Plan>) -> Vec<EntryDependents> {
    let mut entries = Vec::new();
    without_each_entry(&[("story".to_string(), plan.clone())], 1, |_, outcome| {
        let outcome = outcome.expect("a world");
        assert!(outcome.unsound.is_empty());
        entries = outcome.entries;
    });
    entries
}

#[test]
fn an_entry_is_missed_by_what_fails_without_it_and_a_false_reason_is_wrong() {
    let plan = load_scenario(SCENARIO, &[]).expect("a scenario");
    let [work, power] = &missed(&plan)[..] else { panic!("two entries") };
    assert_eq!((&work.dependents[..], &power.dependents[..]), (&[0][..], &[0][..]));
    assert!(!work.is_wrong(&plan) && !power.is_wrong(&plan));
    let excused = SCENARIO.replace("label = \"power\"", "label = \"power\"\nbackground = \"none\"");
    let excused = load_scenario(&excused, &[]).expect("a scenario");
    assert!(missed(&excused)[1].is_wrong(&excused), "something depends on it");
}

/// A scenario that writes a value and then expects it in the same place.
const ECHO: &str = r#"
title = "an echo"
duration = "10min"
subnet.office = "10.0.0.0/24"
host.desk = { on = "office", registry = "REGEDIT4\n\n[HKEY_LOCAL_MACHINE\\Software\\A]\n\"B\"=dword:00000001\n" }
[[step]]
at = "1min"
set_registry = { on = "desk", key = 'Software\A', value = "B", data = 2 }
[[expect]]
always = "it is written"
registry_value = { on = "desk", key = 'Software\A', value = "B", data = 2 }
from = "1min 1s"
"#;

#[test]
fn an_expectation_that_repeats_a_step_does_not_miss_it() {
    let echo = load_scenario(ECHO, &[]).expect("a scenario");
    assert!(missed(&echo)[0].dependents.is_empty());
    let pause = "[[fault]]\nat = \"2min\"\nlasts = \"1min\"\npause = \"desk\"\n[[expect]]";
    let kept = load_scenario(&ECHO.replace("[[expect]]", pause), &[]).expect("a scenario");
    assert_eq!(missed(&kept)[1].dependents, [0], "that it is there after something else is news");
}

#[test]
fn the_program_reports_entries_that_no_expectation_depends_on() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("story.toml");
    let check = |text: &str| {
        std::fs::write(&file, text).expect("a new file");
        let mut command = Command::new(env!("CARGO_BIN_EXE_winstorm"));
        let output = command.args(["check", "--each-entry"]).arg(&file).output();
        let output = output.expect("the program starts");
        let said = String::from_utf8_lossy(&output.stdout).into_owned();
        (output.status.code(), said.split_once('\n').expect("lines").1.to_string())
    };
    let (code, said) = check(SCENARIO);
    assert_eq!(code, Some(0), "{said}");
    assert_eq!(
        said,
        "  ok     work: fails without it: nobody is told of a machine without power\n  ok     \
         power: fails without it: nobody is told of a machine without power\n  note   holds \
         whichever is taken out: it is found again\n"
    );
    let unsound = "[[expect]]\nnever = \"nobody is\"\nlookup_success = { at_least = \"1%\" }\n";
    let (code, said) = check(&format!("{SCENARIO}{unsound}"));
    assert_eq!(code, Some(1), "{said}");
    assert_eq!(said.matches("nobody is:").count(), 1, "one thing is said of it: {said}");
    assert!(!said.contains("; nobody is"), "{said}");
    let idle =
        "[[step]]\nlabel = \"a pause\"\nat = \"30min\"\nshut_down = \"desk-2\"\n[[expect]]\nnever";
    let (code, said) = check(&SCENARIO.replacen("[[expect]]\nnever", idle, 1));
    assert_eq!(code, Some(1), "{said}");
    assert!(said.contains("  WRONG  a pause: nothing fails without it\n"), "{said}");
}
