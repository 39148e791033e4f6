//! Checks that expectations can fail. Each workload, fault and step of a shipped scenario is
//! removed in turn, and each removal must make a passing expectation fail.
//!
//! An entry on which nothing depends must give a reason with `background = "..."`. Such a reason is
//! an error on an entry whose removal does make an expectation fail, and at most one entry in
//! twenty may have one.
//!
//! `.ci/run` checks all scenarios with `winstorm check --each-entry`. This file checks a sample of
//! fast scenarios, and the mechanisms that the command relies on.

use crate::lab::{self, plan_of, run_plan, time_at, try_load};
use crate::support::assert_contains;
use crate::support::files::{arg, temp_dir};
use crate::support::program::{CommandExt, winstorm};
use std::path::PathBuf;
use std::sync::Arc;
use winstorm_base::SimDuration;
use winstorm_explore::{EntryDependents, RunOptions, TrialRunner, threads, without_each_entry};
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::{Plan, SMALL};
use winstorm_test_size::sized;
use winstorm_test_support::digests::events_of;

/// Limit for a scenario in the sample, on the events per run multiplied by the number of runs.
const EVENTS_MAX: u64 = 20_000;

#[test]
fn without_any_entry_of_a_quick_scenario_an_expectation_fails() {
    let quick = |path: &PathBuf| {
        let events =
            events_of(&path.display().to_string(), "end").expect("it is in tests/digests.txt");
        // Every scenario has at least one entry, so needs at least two runs. Skip long ones without
        // loading them.
        let plan = (events * 2 <= EVENTS_MAX).then(|| plan_of(path, &[]))?;
        let runs = 1 + plan.entries().len() as u64;
        (events * runs <= EVENTS_MAX).then(|| (path.display().to_string(), plan))
    };
    let sample: Vec<_> =
        winstorm_test_size::sample(lab::running_scenarios()).iter().filter_map(quick).collect();
    assert!(sample.len() > sized(50, 4), "only {} scenarios are quick", sample.len());
    let mut wrong = Vec::new();
    without_each_entry(&sample, &TrialRunner::new(threads(), &|| false), |index, outcome| {
        let (name, plan) = &sample[index];
        let outcome = outcome.expect("a valid plan runs");
        wrong.extend(outcome.unsound.iter().map(|e| format!("{name}: \"{}\" fails", e.name)));
        let entries = outcome.entries.iter().filter(|missed| missed.is_wrong(plan));
        wrong.extend(entries.map(|missed| format!("{name}: {}", plan.label_of(missed.entry))));
    });
    assert!(wrong.is_empty(), "see `winstorm check --each-entry`:\n{}\n", wrong.join("\n"));
}

#[test]
fn few_entries_are_background() {
    let (mut entries, mut background) = (0, 0);
    for path in winstorm_test_size::sample(lab::running_scenarios()) {
        let plan = plan_of(&path, &[]);
        entries += plan.entries().len();
        background += plan.entries().iter().filter(|e| plan.background_of(**e).is_some()).count();
    }
    println!("{background} of {entries} entries are background");
    // The share varies more within a sample.
    assert!(
        background * sized(20, 5) <= entries,
        "{background} of {entries} entries are background"
    );
}

/// Returns the expectations of a shipped scenario that fail with the given overrides.
fn failing(path: &str, overrides: &[&str], until: Option<&str>) -> Vec<String> {
    let plan = plan_of(path, overrides);
    let until = until.map(time_at);
    let result = run_plan(&plan, RunOptions { until, ..RunOptions::default() });
    let failed = result.expectations.into_iter().filter(|e| e.verdict == Verdict::Fail);
    failed.map(|expectation| expectation.name).collect()
}

#[test]
fn an_edit_on_the_node_that_does_not_own_the_resource_does_not_follow_it() {
    let path = "scenarios/cluster/offline-edit-lost.toml";
    let failed = failing(path, &["step.edit while online.set_registry.on=node-2"], None);
    assert!(failed.contains(&"the online edit follows the resource".to_string()), "{failed:?}");
}

#[test]
fn a_storm_without_burst_handling_at_one_server_is_detected() {
    let path = "scenarios/storms/power-return.toml";
    for (server, side) in [("wins-e", "east"), ("wins-w", "west")] {
        let off = format!("host.{server}.wins.burst_handling=false");
        let failed = failing(path, &[SMALL, &off], Some("2min"));
        let [only] = &failed[..] else { panic!("{server}: {failed:?}") };
        assert!(only.contains(&format!("{side} server")), "{server}: {failed:?}");
    }
}

/// A scenario in which a client looks up a server that loses power. Which expectations are
/// evaluated depends on the removed entry.
const SCENARIO: &str = include_str!("../data/can_fail_scenario.toml");

#[test]
fn a_removed_entry_keeps_its_times_and_leaves_other_rng_streams_unchanged() {
    let plan = try_load(SCENARIO, &[]).expect("a scenario");
    let verdicts = |without: Option<_>| {
        let result = run_plan(
            &plan,
            RunOptions { without: Vec::from_iter(without), ..RunOptions::default() },
        );
        (
            result.expectations.iter().map(|e| e.verdict).collect::<Vec<_>>(),
            result.work.host_digests,
        )
    };
    let [work, power] = plan.entries()[..] else { panic!("two entries") };
    assert_eq!((plan.label_of(work), plan.label_of(power)), ("work", "power"));
    let (whole, _) = verdicts(None);
    let (calm, _) = verdicts(Some(power));
    let (idle, _) = verdicts(Some(work));
    assert_eq!(whole[1], Verdict::Pass);
    assert_eq!(calm, [Verdict::Fail, Verdict::Pass], "the heal still has its time");
    assert_eq!(idle[0], Verdict::Fail, "too few lookups");
    assert_eq!(idle[1], Verdict::Inconclusive);
}

#[test]
fn a_scenario_defines_a_small_version_that_is_validated_too() {
    let (plain, small) = (try_load(SCENARIO, &[]).unwrap(), try_load(SCENARIO, &[SMALL]).unwrap());
    assert!(plain.has_small);
    assert_eq!((plain.hosts.len(), small.hosts.len()), (22, 4));
    assert_eq!(small.duration, SimDuration::from_secs(2400));
    let wrong = SCENARIO.replace("duration = \"40min\"", "duration = \"10min\"");
    assert!(try_load(&wrong, &[]).is_err(), "the fault would come after its end");
    let wrong = SCENARIO.replace("count' = 2", "count' = 21");
    assert!(try_load(&wrong, &[]).unwrap_err().contains("defines only 20 hosts"));
    let none = SCENARIO.replace("[small]", "[vary.size.small]");
    assert!(try_load(&none, &[SMALL]).unwrap_err().contains("does not define a small version"));
}

#[test]
fn a_whole_entry_can_be_added_under_a_new_label() {
    let added = try_load(SCENARIO, &["fault.more={at=\"30min\", power_cut=\"wins\"}"]).unwrap();
    assert_eq!(
        added.faults.iter().map(|f| f.label.as_str()).collect::<Vec<_>>(),
        ["power", "more"]
    );
    let first = try_load(SCENARIO, &["step.ask={at=\"30min\", shut_down=\"files\"}"]).unwrap();
    assert_eq!(first.steps[0].label, "ask");
    assert!(try_load(SCENARIO, &["fault.more.at=30min"]).is_err(), "there is nothing to change");
}

/// Returns, for each entry of a scenario, what fails without it.
fn missed(plan: &Arc<Plan>) -> Vec<EntryDependents> {
    let mut entries = Vec::new();
    without_each_entry(
        &[("story".to_string(), plan.clone())],
        &TrialRunner::new(1, &|| false),
        |_, outcome| {
            let outcome = outcome.expect("a valid plan runs");
            assert!(outcome.unsound.is_empty());
            entries = outcome.entries;
        },
    );
    entries
}

#[test]
fn dependents_of_an_entry_are_found_and_a_false_background_reason_is_an_error() {
    let plan = try_load(SCENARIO, &[]).expect("a scenario");
    let [work, power] = &missed(&plan)[..] else { panic!("two entries") };
    assert_eq!((&work.dependents[..], &power.dependents[..]), (&[0][..], &[0][..]));
    assert!(!work.is_wrong(&plan) && !power.is_wrong(&plan));
    let excused = SCENARIO.replace("label = \"power\"", "label = \"power\"\nbackground = \"none\"");
    let excused = try_load(&excused, &[]).expect("a scenario");
    assert!(missed(&excused)[1].is_wrong(&excused), "something depends on it");
}

/// A scenario that writes a value and then expects it in the same place.
const ECHO: &str = r#"
title = "an echo"
duration = "10min"
subnet.office = "10.0.0.0/24"
host.client = { on = "office", registry = "REGEDIT4\n\n[HKEY_LOCAL_MACHINE\\Software\\A]\n\"B\"=dword:00000001\n" }
[[step]]
at = "1min"
set_registry = { on = "client", key = 'Software\A', value = "B", data = 2 }
[[expect]]
always = "it is written"
registry_value = { on = "client", key = 'Software\A', value = "B", data = 2 }
from = "1min 1s"
"#;

#[test]
fn an_expectation_that_repeats_a_step_is_not_a_dependent() {
    let echo = try_load(ECHO, &[]).expect("a scenario");
    assert!(missed(&echo)[0].dependents.is_empty());
    let pause = "[[fault]]\nat = \"2min\"\nlasts = \"1min\"\npause = \"client\"\n[[expect]]";
    let kept = try_load(&ECHO.replace("[[expect]]", pause), &[]).expect("a scenario");
    assert_eq!(missed(&kept)[1].dependents, [0], "the value must survive the pause");
}

#[test]
fn the_program_reports_entries_that_no_expectation_depends_on() {
    let folder = temp_dir();
    let file = folder.path().join("case.toml");
    let check = |text: &str| {
        std::fs::write(&file, text).expect("a new file");
        let output = winstorm(&["check", "--each-entry", arg(&file)]).finish();
        (output.code, output.stdout.split_once('\n').expect("lines").1.to_string())
    };
    let (code, printed) = check(SCENARIO);
    assert_eq!(code, Some(0), "{printed}");
    assert_eq!(
        printed,
        "  ok     work: needed by: a host without power is resolved\n  \
         ok     power: needed by: a host without power is resolved\n  \
         note   still passes if any one entry is removed: it is found again\n"
    );
    let unsound =
        "[[expect]]\nnever = \"a lookup succeeds\"\nlookup_success = { at_least = \"1%\" }\n";
    let (code, printed) = check(&format!("{SCENARIO}{unsound}"));
    assert_eq!(code, Some(1), "{printed}");
    assert_eq!(printed.matches("a lookup succeeds:").count(), 1, "it is reported once: {printed}");
    assert!(!printed.contains("; a lookup succeeds"), "{printed}");
    let idle = "[[step]]\nlabel = \"a pause\"\nat = \"30min\"\nshut_down = \"client-2\"\n[[expect]]\nnever";
    let (code, printed) = check(&SCENARIO.replacen("[[expect]]\nnever", idle, 1));
    assert_eq!(code, Some(1), "{printed}");
    assert_contains(&printed, &["  WRONG  a pause: no expectation fails without this entry\n"]);
}
