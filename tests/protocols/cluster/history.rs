//! Tests the figures, verdicts and causes that come from the history of a cluster.

use crate::lab;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_explore::{Diagnosis, RunOptions, TrialRunner};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Cause, CauseRole, Excuse, RunResult, Verdict, Violation};

/// A finished run of a scenario in `data/cases`.
pub(crate) struct Case {
    pub plan: Arc<Plan>,
    pub result: RunResult,
}

impl Case {
    pub(crate) fn run(name: &str, overrides: &[&str]) -> Case {
        Case::run_in("tests/protocols/cluster/data/cases", name, overrides)
    }

    pub(crate) fn run_in(folder: &str, name: &str, overrides: &[&str]) -> Case {
        let path = format!("{folder}/{name}.toml");
        let overrides = Vec::from_iter(overrides.iter().map(ToString::to_string));
        let plan = Arc::new(lab::file_plan(path, &overrides));
        Case::run_plan(name, plan)
    }

    pub(crate) fn run_plan(name: &str, plan: Arc<Plan>) -> Case {
        let result = winstorm_explore::run(name, &plan, RunOptions::default()).expect("it runs");
        Case { plan, result }
    }

    pub(crate) fn figure(&self, metric: &str) -> f64 {
        lab::figure(&self.result, metric)
    }

    fn violation(&self) -> &Violation {
        let failure = self.result.first_failure().expect("the run fails");
        failure.violation.as_ref().expect("a failure has a violation")
    }

    /// Returns the first cause of the first failure.
    pub(crate) fn cause(&self) -> Cause {
        self.causes().into_iter().next().expect("the failure has a cause")
    }

    /// Returns the cause that began the outage.
    fn trigger(&self) -> Cause {
        let mut causes = self.causes().into_iter();
        causes.find(|cause| cause.role == Some(CauseRole::Trigger)).expect("something began it")
    }

    pub(crate) fn causes(&self) -> Vec<Cause> {
        let failure = self.result.first_failure().expect("the run fails");
        let runner = TrialRunner::default();
        let diagnosis = Diagnosis::new(&self.plan, &self.result, failure, &runner).unwrap();
        diagnosis.causes().unwrap().causes
    }

    pub(crate) fn assert_passes(&self) {
        for expectation in &self.result.expectations {
            assert_eq!(expectation.verdict, Verdict::Pass, "{expectation:?}");
        }
    }
}

fn minute(number: u64) -> SimTime {
    SimTime::ZERO + SimDuration::from_mins(number)
}

#[test]
fn the_outage_that_failed_is_explained_and_not_an_earlier_one() {
    let by_condition =
        "expect=[{ always = 'short', downtime = { group = 'app', at_most = '5min' } }]";
    for overrides in [&[][..], &[by_condition]] {
        let cause = Case::run("outage", overrides).trigger();
        assert_eq!(
            (cause.code, cause.fault.as_deref()),
            ("cluster.owner-unreachable", Some("cut"))
        );
    }
    let case = Case::run("outage", &[by_condition]);
    assert_eq!(
        (case.violation().since, &case.violation().objects[..]),
        (minute(20), &["app".into()][..])
    );
}

#[test]
fn an_unreachable_or_paused_owner_is_named_as_the_cause() {
    let cause = Case::run("cable", &[]).trigger();
    assert_eq!((cause.code, cause.fault.as_deref()), ("cluster.owner-unreachable", Some("cable")));

    let pause = "fault=[{ label = 'frozen', at = '10min', lasts = '3min', pause = 'node-*' }]";
    let case = Case::run("cable", &[pause]);
    assert_eq!(case.trigger().fault.as_deref(), Some("frozen"));
    assert_eq!(case.violation().since, minute(10));
}

#[test]
fn a_node_that_halts_during_a_regroup_is_no_undetected_failure() {
    let case = Case::run("cable", &[]);
    // The only failure to detect is the cut itself.
    assert_eq!(lab::count(&case.result, "cluster.detection_time"), 1);
    assert!(case.figure("cluster.detection_time") < 10.0);
}

#[test]
fn nodes_up_names_the_node_that_is_down() {
    let expect = "expect=[{ always = 'up', from = '5min', nodes_up.nodes = 'node-*' }]";
    assert_eq!(Case::run("cable", &[expect]).violation().description, "node-2 is down");
}

#[test]
fn an_edit_is_lost_at_the_takeover_even_if_there_is_no_checkpoint_file() {
    let case = Case::run("offline-edit", &[]);
    assert_eq!(case.cause().code, "cluster.edit-while-offline");
    assert_eq!(case.violation().since, minute(11));
    assert!(case.violation().at < minute(21), "{:?}", case.violation());
}

#[test]
fn two_owners_are_found_although_nothing_else_happens() {
    for (name, overrides) in [
        ("quiet-split", &[][..]),
        ("quiet-split", &["expect=[{ always = 'safe', no_violation = true }]"]),
        ("quiet-split", &["expect=[{ always = 'safe', invariants_hold = true }]"]),
    ] {
        let case = Case::run(name, overrides);
        let violation = case.violation();
        assert_eq!(violation.invariant, Some("one-owner"), "{name}");
        assert_eq!((violation.hosts.len(), &violation.objects[..]), (2, &["app".into()][..]));
        assert!(violation.since < violation.at && violation.at < minute(10), "{violation:?}");
        if !overrides.is_empty() {
            assert_eq!(lab::verdict(&case.result, "safe"), Verdict::Fail);
        }
    }
}

#[test]
fn a_period_that_begins_while_there_are_two_owners_does_not_pass() {
    for condition in ["no_violation", "invariants_hold"] {
        let expect = format!("expect=[{{ always = 'safe', from = '10min', {condition} = true }}]");
        let case = Case::run("quiet-split", &[&expect]);
        assert_eq!(lab::verdict(&case.result, "safe"), Verdict::Inconclusive, "{condition}");
    }
}

#[test]
fn a_node_that_halts_in_time_violates_nothing() {
    for duration in ["duration=90s", "duration=20min"] {
        assert_eq!(Case::run("halts-in-time", &[duration]).figure("cluster.violations"), 0.0);
    }
}

#[test]
fn a_group_keeps_its_first_owner_when_a_second_one_halts() {
    let case = Case::run("owner-forgotten", &[]);
    case.assert_passes();
    assert!(case.figure("cluster.work.downtime") < 60.0);
}

#[test]
fn nothing_is_promised_after_wipes_of_all_copies() {
    let case = Case::run("all-copies-wiped", &[]);
    let excuse = &case.violation().excuse;
    assert!(matches!(excuse, Some(Excuse::NothingPromised(event)) if event.contains("wiped")));
    assert_eq!(case.figure("cluster.quirk.Q217147"), 0.0);
}

#[test]
fn no_restore_is_promised_of_a_file_that_was_lost_with_its_replicas() {
    let result = Case::run("restored-replica-wins", &[]).result;
    let mut violations = result.expectations.iter().filter_map(|own| own.violation.as_ref());
    let early_start = violations.find(|own| own.invariant == Some("restored-before-start"));
    assert!(matches!(
        early_start.expect("it is violated").excuse,
        Some(Excuse::NothingPromised(_))
    ));
}

#[test]
fn nothing_is_promised_of_writes_under_forced_quorum() {
    let case = Case::run("forced-node-is-lost", &[]);
    assert!(
        matches!(&case.violation().excuse, Some(Excuse::NothingPromised(event)) if event.contains("forced"))
    );
}

#[test]
fn a_stalled_restore_is_not_blamed_on_a_setting() {
    let stall = [
        "step=[{ at = '2min', move_group = { group = 'cluster-group', to = 'node-1' } }, \
         { at = '2min', move_group = { group = 'work', to = 'node-3' } }, \
         { at = '3min', move_group = { group = 'work', to = 'node-4' } }]",
        "fault=[{ at = '3min', drop_message.kind = 'file read' }]",
    ];
    let cause = Case::run("two-stops", &stall).cause();
    assert_eq!(cause.code, "cluster.slow-restore");
    assert!(
        cause.summary.starts_with("For at least 2 min") && cause.settings.is_empty(),
        "{cause:?}"
    );
}

/// NT 4.0 does not notice a dead adapter, and the heartbeats continue on the other network.
#[test]
fn a_group_is_down_while_only_the_network_of_its_address_is_cut() {
    for (cut, files) in [
        ("cut_network = { network = 'office', nodes = 'node-1' }", Some(300.0)),
        ("cut_network = { network = 'office', nodes = 'node-1', way = 'in' }", Some(300.0)),
        ("cut_network = { network = 'private', nodes = 'node-1' }", None),
    ] {
        let fault = format!("fault=[{{ at = '10min', lasts = '5min', {cut} }}]");
        let case = Case::run("two-networks", &[&fault]);
        let mut metrics = case.result.metrics.iter();
        let downtime = metrics.find(|metric| metric.name == "cluster.files.downtime");
        assert_eq!(downtime.map(|metric| metric.max), files, "{cut}");
    }
}

#[test]
fn no_violation_does_not_pass_without_a_check() {
    let case = Case::run("idle", &[]);
    assert_eq!(lab::verdict(&case.result, "safe"), Verdict::Inconclusive);
}

/// `tests/injected_bugs.toml` has the cases with a quorum disk. `hasty-challenger` needs that disk,
/// and the bugs of global updates and of the log need a second node.
#[test]
fn injected_bugs_are_found_without_a_quorum_disk() {
    for (name, bug, seed, invariant) in [
        ("local-quorum", "late-rearm", 1, "changes-are-saved"),
        ("local-quorum", "restore-after-online", 1, "restored-before-start"),
        ("majority-node-set", "late-rearm", 1, "changes-are-saved"),
        ("majority-node-set", "restore-after-online", 1, "restored-before-start"),
        ("majority-node-set", "no-locker-succession", 43, "update-order"),
        ("five-nodes", "keeps-earlier-record", 10, "nothing-committed-lost"),
    ] {
        let (seed, injected) =
            (format!("seed={seed}"), format!("cluster.mars.injected_bugs=['{bug}']"));
        Case::run(name, &[&seed]).assert_passes();
        let case = Case::run(name, &[&seed, &injected]);
        assert!(case.figure(&format!("cluster.violated.{invariant}")) > 0.0, "{name}: {bug}");
    }
}

/// The paused owner writes once when it resumes, and halts at that instant. The writes before the
/// pause were saved, and the other node continues from them.
#[test]
fn only_the_write_of_a_former_owner_after_its_pause_is_lost() {
    for paused in ["owner-of app", "node-*"] {
        let fault = format!("fault=[{{ at = '10min', lasts = '2min', pause = '{paused}' }}]");
        let expect = "expect=[{ always = 'kept', lost_changes.at_most = 0 }]";
        let case = Case::run("counter", &[&fault, expect]);
        assert_eq!(case.figure("cluster.lost_changes"), 1.0, "{paused}");
        assert_eq!(case.violation().since, minute(12), "{paused}");
    }
}

#[test]
fn an_outage_that_begins_as_another_ends_continues_it() {
    let faults = "fault=[\
        { at = '10min', lasts = '2min', cut_network = { network = 'office', nodes = 'node-1' } }, \
        { at = '12min', lasts = '2min', pause = 'node-*' }]";
    let case = Case::run("two-networks", &[faults]);
    assert_eq!(lab::count(&case.result, "cluster.files.downtime"), 1);
    assert_eq!(case.figure("cluster.files.downtime"), 240.0);
}
