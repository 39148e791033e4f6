//! Which expectations depend on what happens: a scenario runs once more for each of its entries, and that
//! entry has no effect. An expectation that passes all the same says nothing about it.
//!
//! Only the effect is taken out; the moments of the entry stay, so that `after = "heal"` still has its time.
//! "Not judged" is no failure. Nor does an expectation count that is an echo: one that asks the place where a
//! step writes for the very thing it writes, before anything else has happened (see [`is_echo`]).

use super::pool::in_order;
use super::run::{RunOptions, run};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::{ExpectationResult, Verdict};
use winstorm_scenario::{
    Edits, EntryRef, ExpectKind, ExpectPlan, FaultRef, FaultSchedule, Moment, Plan, StepRef,
};

/// What becomes of a scenario's expectations without each of its entries.
#[derive(Clone, PartialEq, Debug)]
pub struct WithoutEach {
    /// Expectations that do not hold with everything in place: nothing can be said of them.
    pub unsound: Vec<ExpectationResult>,
    /// Every entry, in the order of [`Plan::entries`].
    pub entries: Vec<Missed>,
}

/// An entry, and who misses it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Missed {
    /// The entry.
    pub entry: EntryRef,
    /// Expectations that fail without it and hold with it, by their place in [`Plan::expects`].
    pub by: Vec<usize>,
}

impl Missed {
    /// Whether the file is wrong about it: nothing fails without it and no reason is given, or there is a
    /// reason and something fails.
    pub fn is_wrong(&self, plan: &Plan) -> bool {
        self.by.is_empty() == plan.background_of(self.entry).is_none()
    }
}

/// Runs each scenario as it is, and once for each entry without it, on so many threads. `take` gets the
/// scenarios in their order, each as soon as it and those before it are done.
///
/// # Errors
/// Of a scenario: a plan that does not hold together, or what a panic said.
pub fn without_each_entry(
    scenarios: &[(String, Arc<Plan>)],
    threads: usize,
    mut take: impl FnMut(usize, Result<WithoutEach, String>),
) {
    let jobs: Vec<(usize, Option<EntryRef>)> = (scenarios.iter().enumerate())
        .flat_map(|(index, (_, plan))| {
            let entries = plan.entries().into_iter().map(Some);
            std::iter::once(None).chain(entries).map(move |entry| (index, entry))
        })
        .collect();
    let work = |job: u64| {
        let (index, without) = jobs[job as usize];
        let (name, plan) = &scenarios[index];
        let result = run(name, plan, RunOptions { without, ..RunOptions::default() });
        // Without what the rules of protocols add to them.
        Some(result.map(|run| run.expectations.into_iter().take(plan.expects.len()).collect()))
    };
    let mut outcomes: Vec<Vec<ExpectationResult>> = Vec::new();
    let mut error = None;
    in_order(threads, jobs.len() as u64, work, |job, outcome| {
        match outcome.and_then(|outcome| outcome.map_err(|e| e.to_string())) {
            Ok(outcome) => outcomes.push(outcome),
            Err(why) => error = error.take().or(Some(why)),
        }
        let (index, _) = jobs[job as usize];
        if jobs.get(job as usize + 1).is_none_or(|(next, _)| *next != index) {
            let outcomes = std::mem::take(&mut outcomes);
            take(index, error.take().map_or_else(|| Ok(told(&scenarios[index].1, outcomes)), Err));
        }
    });
}

/// What the runs say: the first is that with everything in place.
fn told(plan: &Plan, mut outcomes: Vec<Vec<ExpectationResult>>) -> WithoutEach {
    let whole = outcomes.remove(0);
    let missed = |(entry, left): (EntryRef, Vec<ExpectationResult>)| {
        let by = (0..plan.expects.len()).filter(|&place| {
            whole[place].verdict == Verdict::Pass
                && left[place].verdict == Verdict::Fail
                && !is_echo(plan, entry, &plan.expects[place])
        });
        Missed { entry, by: by.collect() }
    };
    WithoutEach {
        entries: plan.entries().into_iter().zip(outcomes).map(missed).collect(),
        unsound: whole.into_iter().filter(|e| e.verdict != Verdict::Pass).collect(),
    }
}

/// When an entry has its effect first.
fn time_of(plan: &Plan, entry: EntryRef) -> SimTime {
    let of_fault = |index: usize| match plan.faults[index].schedule {
        FaultSchedule::At(at) | FaultSchedule::Between(at, _) => at,
        FaultSchedule::Every { first, .. } => first,
    };
    match entry {
        EntryRef::Workload(_) => SimTime::ZERO,
        EntryRef::Fault(fault) => of_fault(fault.index()),
        EntryRef::Step(step) => plan.steps[step.index()].at,
        EntryRef::Bundle(_) => {
            let parts = parts(plan, entry);
            parts.map(|part| time_of(plan, part)).min().unwrap_or_default()
        }
    }
}

/// The faults and steps of an entry: itself, or those that share it.
fn parts(plan: &Plan, entry: EntryRef) -> impl Iterator<Item = EntryRef> {
    let faults = (0..plan.faults.len() as u32).map(FaultRef).map(EntryRef::Fault);
    let steps = (0..plan.steps.len() as u32).map(StepRef).map(EntryRef::Step);
    faults.chain(steps).filter(move |&part| part == entry || plan.whole(part) == entry)
}

fn time_of_moment(plan: &Plan, moment: Moment) -> SimTime {
    match moment {
        Moment::At(at) => at,
        Moment::Step(step) => plan.steps[step.index()].at,
        Moment::FaultBegins(fault) => time_of(plan, EntryRef::Fault(fault)),
        // Something has happened until then: the fault itself.
        Moment::FaultHeals(_) | Moment::LastHeal => SimTime::MAX,
    }
}

/// Whether an expectation only says that a step was made: it asks for the value or record that the step
/// writes, where it writes it, and between the step and the last moment asked about nothing else takes
/// effect. Of a record that holds for a minute only: later its partners and its host have had their say.
fn is_echo(plan: &Plan, entry: EntryRef, expect: &ExpectPlan) -> bool {
    parts(plan, entry).any(|part| match part {
        EntryRef::Step(step) => is_echo_of(plan, step, expect),
        _ => false,
    })
}

fn is_echo_of(plan: &Plan, step: StepRef, expect: &ExpectPlan) -> bool {
    let step = &plan.steps[step.index()];
    let same = (expect.condition.echoes)(&step.what);
    if !same {
        return false;
    }
    let asked_until = match expect.kind {
        ExpectKind::Goal { after, stays: None, .. } => time_of_moment(plan, after),
        ExpectKind::Goal { after, within, stays: Some(stays) } => {
            let after = time_of_moment(plan, after);
            if after == SimTime::MAX { after } else { after + within + stays }
        }
        ExpectKind::Reach(period) => time_of_moment(plan, period.from),
        ExpectKind::Always(period) | ExpectKind::Never(period) => {
            time_of_moment(plan, period.until)
        }
    };
    let between = |other: &EntryRef| {
        let at = time_of(plan, *other);
        at > step.at && at < asked_until
    };
    let registry = step.what.facts.of::<Edits>().next().is_some();
    let at_once = registry || asked_until <= step.at + SimDuration::from_secs(60);
    at_once && asked_until != SimTime::MAX && !plan.entries().iter().any(between)
}
