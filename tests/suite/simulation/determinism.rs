//! Checks that a run is a function of scenario, overrides and seed.
//!
//! Seeds of the main scenario must give the same results in every build, when repeated, and with or
//! without instrumentation. If they ever diverge, the first differing event must be identified.

use crate::lab::{ONE_SERVER, SITES, plan, plan_of, run_plan, stop_at, time_at};
use crate::support::assert_no_problems;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use winstorm_base::{ActorId, Event, Scheduler, SimDuration, SimTime};
use winstorm_explore::{RunOptions, TraceLine, first_difference};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::RunResult;
use winstorm_sim::kernel;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::{Capture, Frame};
use winstorm_sim::trace::{Observer, RunTrace};
use winstorm_test_size::{is_full_size, sized};
use winstorm_test_support::digests::{compare, on_two_threads};

const MAIN_JOB: &str = "scenarios/wins/primary-failover.toml";

/// The end time of the runs, chosen to save time. It covers the outage from 09:00 to 09:30 and the
/// recovery.
const STOP: &str = "10:00";

/// Returns the main scenario, or in a small test one that lasts three hours.
fn main_job() -> Arc<Plan> {
    if is_full_size() { plan_of(MAIN_JOB, &[]) } else { plan(SITES) }
}

fn once(plan: &Arc<Plan>, seed: u64, until: SimTime) -> RunResult {
    run_plan(plan, RunOptions { seed: Some(seed), ..stop_at(until) })
}

/// Asserts that two runs are identical in every observable result.
fn assert_same(first: &RunResult, second: &RunResult, what: &str) {
    let seed = first.seed;
    assert_eq!(first.digest, second.digest, "{what}, seed {seed}");
    assert_eq!(first.work.host_digests, second.work.host_digests, "{what}, seed {seed}");
    assert_eq!(first.events, second.events, "{what}, seed {seed}");
    assert_eq!(first.metrics, second.metrics, "{what}, seed {seed}");
    assert_eq!(first.expectations, second.expectations, "{what}, seed {seed}");
    assert_eq!(first.timeline.notable, second.timeline.notable, "{what}, seed {seed}");
}

#[test]
#[ignore = "the recorded runs have 600,000 events"]
fn generated_digests_of_the_main_job_are_reproduced() {
    let plan = plan_of(MAIN_JOB, &[]);
    let seeds: Vec<u64> = (1..=4).collect();
    let runs = on_two_threads(&seeds, |&seed| once(&plan, seed, time_at(STOP)));
    let digests: BTreeSet<u64> = runs.iter().map(|run| run.digest).collect();
    assert_eq!(digests.len(), runs.len(), "each seed has a history of its own");
    let outcomes: BTreeMap<_, _> = runs
        .iter()
        .map(|run| ((MAIN_JOB.to_string(), STOP.to_string(), run.seed), (run.events, run.digest)))
        .collect();
    let wrong = compare(&outcomes, |(_, until, _)| until == STOP);
    assert_no_problems(&wrong);
}

#[test]
fn a_seed_runs_the_same_on_two_threads_at_once() {
    let plan = main_job();
    let runs = on_two_threads(&[7, 7], |&seed| once(&plan, seed, time_at(sized(STOP, "02:00"))));
    assert_same(&runs[0], &runs[1], "two threads");
}

/// A capture that counts its frames.
struct Counting(Arc<AtomicU64>);

impl Capture for Counting {
    fn frame(&mut self, _frame: &Frame<'_>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

#[test]
fn instrumentation_changes_nothing() {
    let plan = main_job();
    let until = time_at("02:00");
    on_two_threads(&[1, 2], |&seed| {
        let alone = once(&plan, seed, until);
        let frames = Arc::new(AtomicU64::new(0));
        let (mut lines, mut calls) = (0u64, 0u64);
        let mut count = |_: &TraceLine<'_>| lines += 1;
        let mut progress = |_: SimTime| {
            calls += 1;
            true
        };
        let options = RunOptions {
            seed: Some(seed),

            capture: Some(Box::new(Counting(frames.clone()))),
            tracers: vec![&mut count],
            progress: Some(&mut progress),
            ..stop_at(until)
        };
        let watched = run_plan(&plan, options);
        assert_same(&alone, &watched, "capture, trace and progress");
        assert_eq!(lines, watched.events, "each event is shown once");
        assert!(
            frames.load(Ordering::Relaxed) > sized(10_000, 1_000),
            "the capture saw {frames:?} frames"
        );
        assert!(calls > 100, "{calls} reports of progress");
    });
}

#[test]
fn a_run_that_stops_early_is_the_beginning_of_the_whole() {
    let plan = main_job();
    let stop = time_at("02:00");
    let short = recorded(&plan, 5, stop);
    let long = recorded(&plan, 5, time_at("02:30"));
    let common = short.events().len();
    assert!(common > 1_000 && long.events().len() > common);
    assert_eq!(short.events(), &long.events()[..common]);
}

// Diagnosing nondeterminism.

/// Runs the plan and returns its recorded events.
fn recorded(plan: &Arc<Plan>, seed: u64, until: SimTime) -> RunTrace {
    let mut recording = RunTrace::default();
    let mut keep = |line: &TraceLine<'_>| recording.dispatched(line.dispatched);
    let options = RunOptions { seed: Some(seed), tracers: vec![&mut keep], ..stop_at(until) };
    run_plan(plan, options);
    recording
}

#[test]
fn no_difference_is_found_where_there_is_none() {
    let until = time_at("02:00");
    let found = first_difference(MAIN_JOB, &main_job(), Some(3), Some(until));
    assert_eq!(found.expect("a valid plan runs"), None);
}

#[test]
fn a_host_that_is_a_moment_late_is_named() {
    // Delay one client as if it had read a real clock; everything else is unchanged.
    let late = ONE_SERVER.replace(
        "host.client = { on = \"office\", boot = \"1min\"",
        "host.client = { on = \"office\", boot = \"60001ms\"",
    );
    assert_ne!(late, ONE_SERVER);
    let until = time_at("01:00");
    let (punctual, late) = (plan(ONE_SERVER), plan(&late));
    let (first, second) = (recorded(&punctual, 1, until), recorded(&late, 1, until));
    assert_eq!(first.difference(&recorded(&punctual, 1, until)), None);
    let difference = first.difference(&second).expect("they differ");
    let (first, second) =
        (difference.first.expect("an event"), difference.second.expect("another"));
    let client = ActorId(punctual.host("client").expect("it is there").0);
    let minute = SimTime::ZERO + SimDuration::from_mins(1);
    assert_eq!((first.dispatched.event.target, first.dispatched.event.time), (client, minute));
    assert_eq!(first.cause, None, "a boot that the scenario asks for has no cause in the run");
    // In the other run, a different actor's event comes first.
    assert_ne!(second.dispatched.event.target, client);
    assert_eq!(first.dispatched.ordinal, second.dispatched.ordinal);
    assert_eq!(difference.ordinal, first.dispatched.ordinal);
}

/// Two actors that pass a ball back and forth. The tenth pass is delayed by the value of `drift`.
struct PassingTheBall<'a> {
    passes: u64,
    drift: &'a AtomicU64,
}

impl kernel::Actors for PassingTheBall<'_> {
    fn dispatch(&mut self, event: Event, kernel: &mut Kernel) {
        self.passes += 1;
        // The injected bug: state that differs between runs.
        let late = if self.passes == 10 { self.drift.fetch_add(1, Ordering::Relaxed) } else { 0 };
        let at = kernel.now() + SimDuration::from_secs(1) + SimDuration(late);
        kernel.schedule(at, ActorId(1 - event.target.0), 0);
    }
}

#[test]
fn injected_external_state_is_found_with_its_cause() {
    let drift = AtomicU64::new(0);
    let run = || {
        let mut kernel = Kernel::new();
        let (a, _) = (kernel.add_actor(), kernel.add_actor());
        kernel.schedule(SimTime::ZERO, a, 0);
        let (mut world, mut seen) =
            (PassingTheBall { passes: 0, drift: &drift }, RunTrace::default());
        let end = SimTime::ZERO + SimDuration::from_mins(1);
        kernel.run_observed(end, u64::MAX, &mut world, &mut seen);
        (kernel.digest(), seen)
    };
    let ((first_digest, first), (second_digest, second)) = (run(), run());
    assert_ne!(first_digest, second_digest);
    let difference = first.difference(&second).expect("they differ");
    assert_eq!(difference.ordinal, 10, "what the tenth dispatch scheduled");
    let cause = difference.second.and_then(|host_event| host_event.cause).expect("a cause");
    assert_eq!(cause.ordinal, 9, "the tenth dispatch, counted from 0");
    assert_eq!(cause.event.target, ActorId(1));
}

/// A run would differ between profiles if arithmetic wrapped around in one of them.
#[test]
#[should_panic(expected = "overflow")]
fn this_profile_checks_for_overflow() {
    std::hint::black_box(std::hint::black_box(u8::MAX) + 1);
}
