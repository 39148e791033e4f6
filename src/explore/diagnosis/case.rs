//! A failure, and the way to run its history again with something changed.

use super::chronicle::{Chronicle, Suspect};
use crate::run::{RunOptions, run};
use crate::world_builder::BuildError;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::{Breach, ExpectationResult, RunResult};
use winstorm_scenario::{EntryRef, ExpectPlan, Plan};

/// About so many events before a failure are put into words.
const TOLD_EVENTS: u64 = 600_000;

/// A run that has failed.
pub struct Inquest<'a> {
    pub(super) plan: &'a Arc<Plan>,
    pub(super) result: &'a RunResult,
    pub(super) failure: &'a ExpectationResult,
    pub(super) breach: &'a Breach,
    stopped: &'a (dyn Fn() -> bool + Sync),
}

/// Why a question about a failure has no answer.
#[derive(Debug, thiserror::Error)]
pub enum InquestError {
    /// Somebody wanted the program to end.
    #[error("interrupted")]
    Stopped,
    /// The plan does not hold together.
    #[error(transparent)]
    Build(#[from] BuildError),
    /// The program failed in one of the runs.
    #[error("{0}")]
    Panicked(String),
}

impl<'a> Inquest<'a> {
    /// About one of the expectations of `result`; `None` if that has not failed. `stopped` is asked from time
    /// to time whether to give up.
    pub fn new(
        plan: &'a Arc<Plan>,
        result: &'a RunResult,
        failure: &'a ExpectationResult,
        stopped: &'a (dyn Fn() -> bool + Sync),
    ) -> Option<Inquest<'a>> {
        Some(Inquest { plan, result, failure, breach: failure.breach.as_ref()?, stopped })
    }

    /// The expectation that has failed; `None` for a rule.
    pub(super) fn expectation(&self) -> Option<&ExpectPlan> {
        self.plan.expects.get(self.place()?).map(|expect| &**expect)
    }

    fn place(&self) -> Option<usize> {
        self.result.expectations.iter().position(|one| one == self.failure)
    }

    /// Runs again: with the same seed and as far, unless `options` say otherwise.
    pub(super) fn again(&self, options: RunOptions<'_>) -> Result<RunResult, InquestError> {
        let mut goes_on = |_| !(self.stopped)();
        let options = RunOptions {
            seed: options.seed.or(Some(self.result.seed)),
            until: options.until.or(Some(SimTime::ZERO + self.result.sim_time)),
            progress: Some(&mut goes_on),
            tracers: options.tracers.into_iter().map(|tracer| tracer as _).collect(),
            without: options.without,
            skipped: options.skipped,
            fork: options.fork,
            ..RunOptions::default()
        };
        let result = run(&self.result.scenario, self.plan, options)?;
        if (self.stopped)() { Err(InquestError::Stopped) } else { Ok(result) }
    }

    /// How another run fails by the same expectation or rule, if it does.
    pub(super) fn breach_of<'r>(&self, other: &'r RunResult) -> Option<&'r Breach> {
        self.outcome_in(other)?.breach.as_ref().filter(|it| it.rule == self.breach.rule)
    }

    /// What came of the same expectation or rules in another run.
    pub(super) fn outcome_in<'r>(&self, other: &'r RunResult) -> Option<&'r ExpectationResult> {
        match self.breach.rule {
            None => other.expectations.get(self.place()?),
            Some(_) => other.expectations.iter().rfind(|one| one.name == self.failure.name),
        }
    }

    /// How many runs like this one make so many events: work is limited by a count, so that answers are the
    /// same on every machine.
    pub(super) fn runs_within(&self, events: u64) -> usize {
        (events / self.result.events.max(1)) as usize
    }

    /// What happened up to `until` in a run with these options.
    pub(super) fn chronicle(
        &self,
        until: SimTime,
        options: RunOptions<'_>,
    ) -> Result<Chronicle, InquestError> {
        let share = u128::from(self.result.sim_time.0) * u128::from(TOLD_EVENTS);
        let told = SimDuration(
            u64::try_from(share / u128::from(self.result.events.max(1))).unwrap_or(u64::MAX),
        );
        let mut chronicle =
            Chronicle::new(self.plan.clone(), SimTime(until.0.saturating_sub(told.0)));
        let RunOptions { seed, without, skipped, .. } = options;
        let tracers = vec![&mut chronicle as _];
        self.again(RunOptions {
            seed,
            without,
            skipped,
            until: Some(until),
            tracers,
            ..RunOptions::default()
        })?;
        Ok(chronicle)
    }
}

/// Options for a run in which this has no effect.
pub(super) fn without(suspect: Suspect) -> RunOptions<'static> {
    match suspect {
        Suspect::Fault(occurrence) => {
            RunOptions { skipped: vec![occurrence], ..RunOptions::default() }
        }
        Suspect::Step(step) => {
            RunOptions { without: Some(EntryRef::Step(step)), ..RunOptions::default() }
        }
    }
}
