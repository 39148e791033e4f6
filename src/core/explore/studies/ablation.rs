//! Finds which expectations depend on which entries, by running a scenario once more per entry with
//! that entry disabled. An expectation that still passes does not test the entry.
//!
//! Only the effect of the entry is removed. Its moments remain, so that `after = "heal"` keeps its
//! time. An inconclusive verdict does not count as a failure. Nor does the failure of an echo: an
//! expectation that reads back exactly what a step wrote, before anything else has happened (see
//! [`is_echo`]).

use super::runner::{TrialError, TrialRunner};
use crate::run::RunOptions;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::{ExpectationResult, Verdict};
use winstorm_scenario::{Edits, EntryRef, ExpectKind, ExpectPlan, FaultRef, Moment, Plan, StepRef};

/// The result of running a scenario without each of its entries in turn.
#[derive(Clone, PartialEq, Debug)]
pub struct AblationResult {
    /// The expectations that do not pass even with every entry enabled. The analysis cannot tell
    /// which entries these expectations depend on.
    pub unsound: Vec<ExpectationResult>,
    /// The result for each entry, in the order of [`Plan::entries`].
    pub entries: Vec<EntryDependents>,
}

/// A scenario entry and the expectations that depend on it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EntryDependents {
    /// The disabled entry.
    pub entry: EntryRef,
    /// The indices in [`Plan::expects`] of the expectations that pass with the entry and fail
    /// without it.
    pub dependents: Vec<usize>,
}

impl EntryDependents {
    /// Returns `true` if the scenario marks this entry incorrectly. An entry should have the
    /// `background` key if no expectation depends on the entry, and should not have the key
    /// otherwise.
    pub fn is_wrong(&self, plan: &Plan) -> bool {
        self.dependents.is_empty() == plan.background_of(self.entry).is_none()
    }
}

/// Runs each scenario unchanged, and once without each of its entries.
///
/// `take` receives the index and result of each scenario in order, as soon as that scenario and all
/// earlier ones are done. The result is an error if the plan cannot be built or a run panics.
/// Once `runner` is stopped, no further scenario is reported.
pub fn without_each_entry(
    scenarios: &[(String, Arc<Plan>)],
    runner: &TrialRunner<'_>,
    mut take: impl FnMut(usize, Result<AblationResult, TrialError>),
) {
    let mut jobs = Vec::new();
    for (index, (_, plan)) in scenarios.iter().enumerate() {
        jobs.push((index, None));
        jobs.extend(plan.entries().into_iter().map(|entry| (index, Some(entry))));
    }
    let work = |job: u64| {
        let (index, without) = jobs[job as usize];
        let (name, plan) = &scenarios[index];
        let without = Vec::from_iter(without);
        let result = runner.run(name, plan, RunOptions { without, ..RunOptions::default() });
        // Drop the results that the protocols' built-in invariants append.
        Some(result.map(|run| run.expectations.into_iter().take(plan.expects.len()).collect()))
    };
    let mut outcomes = Vec::new();
    runner.in_order(jobs.len() as u64, work, |job, outcome| {
        // After a stop, some runs of the scenario may be missing.
        if runner.is_stopped() {
            return;
        }
        outcomes.push(outcome.and_then(|outcome| outcome));
        let (index, _) = jobs[job as usize];
        if jobs.get(job as usize + 1).is_none_or(|(next, _)| *next != index) {
            let all: Result<_, _> = std::mem::take(&mut outcomes).into_iter().collect();
            take(index, all.map(|all| compare_outcomes(&scenarios[index].1, all)));
        }
    });
}

/// Determines which expectations fail when each scenario entry is removed.
///
/// `outcomes` holds the results of the unchanged run, followed by the results of one run per
/// removed entry.
fn compare_outcomes(plan: &Plan, mut outcomes: Vec<Vec<ExpectationResult>>) -> AblationResult {
    let whole = outcomes.remove(0);
    let missed = |(entry, left): (EntryRef, Vec<ExpectationResult>)| {
        let by = (0..plan.expects.len()).filter(|&place| {
            whole[place].verdict == Verdict::Pass
                && left[place].verdict == Verdict::Fail
                && !is_echo(plan, entry, &plan.expects[place])
        });
        EntryDependents { entry, dependents: by.collect() }
    };
    AblationResult {
        entries: plan.entries().into_iter().zip(outcomes).map(missed).collect(),
        unsound: whole.into_iter().filter(|e| e.verdict != Verdict::Pass).collect(),
    }
}

/// Returns the earliest time at which `entry` takes effect.
fn time_of(plan: &Plan, entry: EntryRef) -> SimTime {
    match entry {
        EntryRef::Workload(_) => SimTime::ZERO,
        EntryRef::Fault(fault) => plan.faults[fault.index()].schedule.earliest(),
        EntryRef::Step(step) => plan.steps[step.index()].at,
        EntryRef::Bundle(_) => {
            let times = parts(plan, entry).map(|part| time_of(plan, part));
            times.min().expect("the loader rejects an empty bundle")
        }
    }
}

/// Returns the faults and steps of `entry`: the entry itself, or the members of a bundle.
fn parts(plan: &Plan, entry: EntryRef) -> impl Iterator<Item = EntryRef> {
    let faults = (0..plan.faults.len() as u32).map(FaultRef).map(EntryRef::Fault);
    let steps = (0..plan.steps.len() as u32).map(StepRef).map(EntryRef::Step);
    faults.chain(steps).filter(move |&part| part == entry || plan.enclosing_entry(part) == entry)
}

fn time_of_moment(plan: &Plan, moment: Moment) -> SimTime {
    match moment {
        Moment::At(at) => at,
        Moment::Step(step) => plan.steps[step.index()].at,
        Moment::FaultBegins(fault) => time_of(plan, EntryRef::Fault(fault)),
        // Something has certainly happened by then: the fault itself.
        Moment::FaultHeals(_) | Moment::LastHeal => SimTime::MAX,
    }
}

/// Returns `true` if the expectation `expect` merely reads back what a step of `entry` wrote.
///
/// The expectation must read the same value or record on the same hosts. No other scenario entry
/// may take effect between the step and the end of the check.
///
/// For a name record, the check must also end within one minute of the step. After that,
/// replication partners or the record's host may have changed the record.
fn is_echo(plan: &Plan, entry: EntryRef, expect: &ExpectPlan) -> bool {
    parts(plan, entry)
        .any(|part| matches!(part, EntryRef::Step(step) if is_echo_of(plan, step, expect)))
}

fn is_echo_of(plan: &Plan, step: StepRef, expect: &ExpectPlan) -> bool {
    let step = &plan.steps[step.index()];
    if !(expect.condition.echoes)(&step.action) {
        return false;
    }
    let checked_until = match expect.kind {
        ExpectKind::Goal { after, stays: None, .. } => time_of_moment(plan, after),
        ExpectKind::Goal { after, within, stays: Some(stays) } => {
            let after = time_of_moment(plan, after);
            if after == SimTime::MAX { after } else { after + within + stays }
        }
        ExpectKind::Reach(period) | ExpectKind::ReachInSomeRun(period) => {
            time_of_moment(plan, period.from)
        }
        ExpectKind::Always(period) | ExpectKind::Never(period) => {
            time_of_moment(plan, period.until)
        }
    };
    let between = |other: &EntryRef| {
        let at = time_of(plan, *other);
        at > step.at && at < checked_until
    };
    let registry = step.action.facts.has::<Edits>();
    let at_once = registry || checked_until <= step.at + SimDuration::from_secs(60);
    at_once && checked_until != SimTime::MAX && !plan.entries().iter().any(between)
}
