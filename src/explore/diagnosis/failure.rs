//! A failed run, and the means to replay it with changes.

use super::causal_trace::{CausalTrace, Suspect};
use crate::run::{RunOptions, run};
use crate::world_builder::BuildError;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::{ExpectationResult, RunResult, Violation};
use winstorm_scenario::{EntryRef, ExpectPlan, Plan};

/// The approximate number of simulation events that are traced in detail, counting back from the
/// failure.
const TRACED_EVENTS: u64 = 600_000;

/// A failed run under diagnosis.
pub struct Diagnosis<'a> {
    pub(super) plan: &'a Arc<Plan>,
    pub(super) result: &'a RunResult,
    pub(super) failure: &'a ExpectationResult,
    pub(super) violation: &'a Violation,
    pub(super) stopped: &'a (dyn Fn() -> bool + Sync),
}

/// An error that prevents a failure from being diagnosed.
#[derive(Debug, thiserror::Error)]
pub enum DiagnosisError {
    /// The user interrupted the program.
    #[error("interrupted")]
    Stopped,
    /// The plan is inconsistent.
    #[error(transparent)]
    Build(#[from] BuildError),
    /// A run panicked with this message.
    #[error("{0}")]
    Panicked(String),
}

impl<'a> Diagnosis<'a> {
    /// Creates a diagnosis of `failure`, one of the expectations of `result`. Returns `None` if
    /// that expectation did not fail.
    ///
    /// `stopped` is polled periodically to decide whether to give up.
    pub fn new(
        plan: &'a Arc<Plan>,
        result: &'a RunResult,
        failure: &'a ExpectationResult,
        stopped: &'a (dyn Fn() -> bool + Sync),
    ) -> Option<Diagnosis<'a>> {
        Some(Diagnosis { plan, result, failure, violation: failure.violation.as_ref()?, stopped })
    }

    /// Returns the failed expectation, or `None` if a built-in invariant failed.
    pub(super) fn expectation(&self) -> Option<&ExpectPlan> {
        self.plan.expects.get(self.failure_index()?).map(|expect| &**expect)
    }

    fn failure_index(&self) -> Option<usize> {
        self.result.expectations.iter().position(|one| one == self.failure)
    }

    /// Replays the run with the same seed and end time, unless `options` overrides them.
    pub(super) fn rerun(&self, options: RunOptions<'_>) -> Result<RunResult, DiagnosisError> {
        let mut proceed = |_| !(self.stopped)();
        let options = RunOptions {
            seed: options.seed.or(Some(self.result.seed)),
            until: options.until.or(Some(SimTime::ZERO + self.result.sim_time)),
            progress: Some(&mut proceed),
            tracers: options.tracers.into_iter().map(|tracer| tracer as _).collect(),
            without: options.without,
            skipped: options.skipped,
            fork: options.fork,
            investigate: options.investigate.map(|it| it as _),
            ..RunOptions::default()
        };
        let result = run(&self.result.scenario, self.plan, options)?;
        if (self.stopped)() { Err(DiagnosisError::Stopped) } else { Ok(result) }
    }

    /// Returns the violation in the run `other` of the expectation or invariant being diagnosed.
    /// Returns `None` if `other` does not violate it.
    pub(super) fn violation_in<'r>(&self, other: &'r RunResult) -> Option<&'r Violation> {
        let violation = self.outcome_in(other)?.violation.as_ref();
        violation.filter(|it| it.invariant == self.violation.invariant)
    }

    /// Returns the result that the run `other` has for the expectation or invariant being
    /// diagnosed.
    pub(super) fn outcome_in<'r>(&self, other: &'r RunResult) -> Option<&'r ExpectationResult> {
        match self.violation.invariant {
            None => other.expectations.get(self.failure_index()?),
            Some(_) => other.expectations.iter().rfind(|one| one.name == self.failure.name),
        }
    }

    /// Returns how many replays of the failing run fit in a budget of `events` simulation events.
    ///
    /// The budget is a number of events rather than an amount of real time, so that a diagnosis
    /// gives the same result on every computer.
    pub(super) fn runs_within(&self, events: u64) -> usize {
        (events / self.result.events.max(1)) as usize
    }

    /// Replays the run with `options` and returns its causal trace up to `until`.
    pub(super) fn causal_trace(
        &self,
        until: SimTime,
        options: RunOptions<'_>,
    ) -> Result<CausalTrace, DiagnosisError> {
        let share = u128::from(self.result.sim_time.0) * u128::from(TRACED_EVENTS);
        let span = u64::try_from(share / u128::from(self.result.events.max(1))).unwrap_or(u64::MAX);
        let mut trace = CausalTrace::new(self.plan.clone(), SimTime(until.0.saturating_sub(span)));
        let RunOptions { seed, without, skipped, .. } = options;
        let (until, tracers) = (Some(until), vec![&mut trace as _]);
        self.rerun(RunOptions { seed, without, skipped, until, tracers, ..Default::default() })?;
        Ok(trace)
    }
}

/// Returns the options for a run in which `suspect` is disabled.
pub(super) fn without(suspect: Suspect) -> RunOptions<'static> {
    let unchanged = RunOptions::default();
    match suspect {
        Suspect::Fault(occurrence) => RunOptions { skipped: vec![occurrence], ..unchanged },
        Suspect::Step(step) => RunOptions { without: Some(EntryRef::Step(step)), ..unchanged },
    }
}
