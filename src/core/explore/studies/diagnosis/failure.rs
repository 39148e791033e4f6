//! A failed run, and the means to replay it with changes.

use super::causal_trace::{CausalTrace, Suspect};
use crate::run::RunOptions;
use crate::run::execution::early_end::EarlyEnd;
use crate::run::recording::tracer::Tracer;
use crate::run::snapshots::Snapshots;
use crate::studies::assumptions::weigh_assumptions_within;
use crate::studies::runner::{TrialError, TrialRunner, runs_within};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::metrics::account::Incident;
use winstorm_scenario::metrics::{ExpectationResult, RunResult, Violation};
use winstorm_scenario::{EntryRef, ExpectPlan, Plan};

/// The approximate number of simulation events that are traced in detail, counting back from the
/// failure.
const TRACED_EVENTS: u64 = 300_000;
/// The time before the failure that is traced however many events it has.
const TRACED_TIME_MIN: SimDuration = SimDuration::from_secs(10);

/// The number of simulation events to spend on each kind of trial.
const TRIAL_EVENTS: u64 = 4_000_000;
const QUICK_TRIAL_EVENTS: u64 = 400_000;

/// The number of events above which a quick diagnosis makes no trials and traces only one event in
/// `QUICK_TRACED_SHARE`, so that it costs little more than one replay.
const QUICK_EVENTS_MAX: u64 = 50_000;
const QUICK_TRACED_SHARE: u64 = 40;

/// The largest number of snapshots of a failed run. Few of its trials would gain from more.
const SNAPSHOTS_MAX: usize = 8;

/// A failed run under diagnosis.
pub struct Diagnosis<'a> {
    pub(super) plan: &'a Arc<Plan>,
    pub(super) result: &'a RunResult,
    pub(super) failure: &'a ExpectationResult,
    pub(super) violation: &'a Violation,
    /// Whether the diagnosis keeps to the smaller budget of [`Diagnosis::quick`].
    pub(super) is_quick: bool,
    /// The incident behind the failure, unless that is a single lookup.
    pub(super) incident: Option<Incident>,
    /// The faults that were disabled in the run.
    pub(super) without: Vec<EntryRef>,
    pub(super) runner: &'a TrialRunner<'a>,
    /// The snapshots of the failed run.
    pub(super) snapshots: Option<&'a Snapshots>,
}

impl<'a> Diagnosis<'a> {
    /// Creates a diagnosis of `failure`, one of the expectations of `result`. Returns `None` if
    /// that expectation did not fail. `failure` may also stand for a lookup that no expectation
    /// covers. Such a failure is explained without trial runs, so no fix is suggested.
    pub fn new(
        plan: &'a Arc<Plan>,
        result: &'a RunResult,
        failure: &'a ExpectationResult,
        runner: &'a TrialRunner<'a>,
    ) -> Option<Diagnosis<'a>> {
        let violation = failure.violation.as_ref()?;
        let index = result.expectations.iter().position(|one| one == failure);
        let decided = result.account.failure.clone().filter(|own| own.expectation == index);
        Some(Diagnosis {
            plan,
            result,
            failure,
            violation,
            is_quick: false,
            incident: decided.or_else(|| result.incident_of_failure(index?)),
            without: Vec::new(),
            runner,
            snapshots: None,
        })
    }

    /// Reduces the budget, so that explaining a large run costs little more than repeating it once.
    #[must_use]
    pub fn quick(self) -> Diagnosis<'a> {
        Diagnosis { is_quick: true, ..self }
    }

    /// Lets the trials resume from `snapshots` of the failed run; see [`Diagnosis::snapshots_for`].
    #[must_use]
    pub fn resuming_from(self, snapshots: &'a Snapshots) -> Diagnosis<'a> {
        Diagnosis { snapshots: Some(snapshots), ..self }
    }

    /// Asks for the snapshots that help to diagnose a run of `plan` with `seed`: one before each
    /// fault and step that a trial may leave out, as far as the free `memory` (in bytes) allows.
    pub fn snapshots_for(plan: &Plan, seed: u64, memory: Option<u64>) -> Snapshots {
        let mut times = SortedSet::from_iter(Snapshots::fault_times(plan, seed));
        times.extend(plan.steps.iter().map(|step| step.at));
        let count = Snapshots::count_for_trials(plan, memory).min(SNAPSHOTS_MAX);
        let stride = times.len().div_ceil(count.max(1)).max(1);
        Snapshots::at(times.into_iter().step_by(stride).take(count), 0)
    }

    /// Returns a diagnosis whose replays run `plan` instead.
    pub(super) fn with_plan<'o>(&'o self, plan: &'o Arc<Plan>) -> Diagnosis<'o> {
        Diagnosis { plan, incident: None, without: self.without.clone(), ..*self }
    }

    /// Returns a diagnosis of the same expectation in a run of another plan, if it fails there too.
    pub(super) fn of_other_run<'o>(
        &'o self,
        plan: &'o Arc<Plan>,
        result: &'o RunResult,
    ) -> Option<Diagnosis<'o>> {
        self.violation_in(result)?;
        Diagnosis::new(plan, result, self.outcome_in(result)?, self.runner)
    }

    /// Returns the failed expectation, or `None` if a built-in invariant failed.
    pub(super) fn expectation(&self) -> Option<&Arc<ExpectPlan>> {
        self.plan.expects.get(self.failure_index()?)
    }

    pub(super) fn failure_index(&self) -> Option<usize> {
        self.result.expectations.iter().position(|one| one == self.failure)
    }

    /// Replays the run with the same seed and end time, unless `options` overrides them.
    pub(super) fn rerun(&self, options: RunOptions<'_>) -> Result<Arc<RunResult>, TrialError> {
        match options.investigation {
            Some(_) => self.run_plan(&self.timed_plan(), options),
            None => self.run_plan(self.plan, options),
        }
    }

    /// Returns the plan with the times that its steps have in the failed run.
    pub(super) fn timed_plan(&self) -> Arc<Plan> {
        self.plan.with_step_times(&self.result.timeline)
    }

    /// Like [`Diagnosis::rerun`], but for a variation of the plan.
    pub(super) fn run_plan(
        &self,
        plan: &Arc<Plan>,
        options: RunOptions<'_>,
    ) -> Result<Arc<RunResult>, TrialError> {
        let mut options = RunOptions {
            seed: options.seed.or(Some(self.result.seed)),
            until: options.until.or(Some(SimTime::ZERO + self.result.sim_time)),
            resumes_from: options.resumes_from.or(self.snapshots),
            ..options.shortened()
        };
        options.without.extend(&self.without);
        self.runner.run_once(&self.result.scenario, plan, options)
    }

    /// Like [`Diagnosis::run_plan`], but may end the run once it has the failure too.
    pub(super) fn trial(
        &self,
        plan: &Arc<Plan>,
        options: RunOptions<'_>,
    ) -> Result<Arc<RunResult>, TrialError> {
        let early_end = EarlyEnd::at_repetition_of(self.failure, self.result, self.plan);
        self.run_plan(plan, RunOptions { early_end, ..options })
    }

    /// Returns the options for a run in which all faults are disabled.
    pub(super) fn without_faults(&self) -> RunOptions<'static> {
        RunOptions { skipped: (0..self.result.faults.len()).collect(), ..RunOptions::default() }
    }

    /// Returns the violation in the run `other` of the expectation or invariant being diagnosed.
    /// Returns `None` if `other` does not violate it.
    pub(super) fn violation_in<'r>(&self, other: &'r RunResult) -> Option<&'r Violation> {
        self.result.violation_in(self.failure_index()?, other)
    }

    /// Returns the result that the run `other` has for the expectation or invariant being
    /// diagnosed.
    pub(super) fn outcome_in<'r>(&self, other: &'r RunResult) -> Option<&'r ExpectationResult> {
        self.result.counterpart(self.failure_index()?, other)
    }

    /// Returns how many replays of the failing run fit in a budget of `events` simulation events.
    pub(super) fn runs_within(&self, events: u64) -> usize {
        runs_within(events, self.plan, self.result)
    }

    /// Returns `result`, a run of `plan`, with the caveats of its assumptions.
    pub(super) fn weighed(
        &self,
        plan: &Arc<Plan>,
        result: &RunResult,
    ) -> Result<RunResult, TrialError> {
        let mut result = result.clone();
        let events = if self.is_quick { QUICK_TRIAL_EVENTS } else { u64::MAX };
        weigh_assumptions_within(events, plan, &mut result, self.runner)?;
        Ok(result)
    }

    /// Returns how many replays may be spent on one kind of trial.
    pub(super) fn trial_runs(&self) -> usize {
        if self.failure_index().is_none() {
            // Trials compare verdicts, and a single lookup has none.
            0
        } else if !self.is_quick {
            self.runs_within(TRIAL_EVENTS)
        } else if self.result.events > QUICK_EVENTS_MAX {
            0
        } else {
            self.runs_within(QUICK_TRIAL_EVENTS)
        }
    }

    /// Replays the run with `options` and returns its causal trace up to `until`. The replay ends
    /// there too, unless `options` gives another end.
    pub(super) fn causal_trace(
        &self,
        until: SimTime,
        options: RunOptions<'_>,
    ) -> Result<CausalTrace, TrialError> {
        let mut trace = self.empty_trace(until);
        self.replay_with(&mut trace, until, options)?;
        Ok(trace)
    }

    /// Replays the run for `tracer`, up to `until` unless `options` gives another end.
    pub(super) fn replay_with(
        &self,
        tracer: &mut dyn Tracer,
        until: SimTime,
        options: RunOptions<'_>,
    ) -> Result<Arc<RunResult>, TrialError> {
        let until = options.until.or(Some(until));
        self.rerun(RunOptions {
            until,
            tracers: vec![tracer],
            skips_evaluation: true,
            ..options.shortened()
        })
    }

    /// Creates a trace for as many of the events before `until` as the budget allows.
    pub(super) fn empty_trace(&self, until: SimTime) -> CausalTrace {
        let events = self.result.events;
        let slices = &self.result.work.events_by_time;
        let traced = if self.is_quick && events > QUICK_EVENTS_MAX {
            TRACED_EVENTS.min(events / QUICK_TRACED_SHARE)
        } else {
            TRACED_EVENTS
        };
        let earlier = &slices[..slices.partition_point(|&(end, _)| end <= until)];
        let skipped = earlier.last().map_or(0, |&(_, events)| events.saturating_sub(traced));
        let from = earlier.iter().find(|&&(_, events)| skipped > 0 && events >= skipped);
        let from = from.map_or(0, |(end, _)| end.0.min(until.0.saturating_sub(TRACED_TIME_MIN.0)));
        let mut trace = CausalTrace::new(self.timed_plan(), SimTime(from));
        trace.until = until;
        trace.size_max = traced as usize * 3;
        trace
    }
}

/// Returns the options for a run in which `suspect` is disabled.
pub(super) fn without(suspect: Suspect) -> RunOptions<'static> {
    let unchanged = RunOptions::default();
    match suspect {
        Suspect::Fault(occurrence) => RunOptions { skipped: vec![occurrence], ..unchanged },
        Suspect::Step(step) => RunOptions { without: vec![EntryRef::Step(step)], ..unchanged },
    }
}
