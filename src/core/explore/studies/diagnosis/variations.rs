//! Tells a fix from luck, by repeating the failed run on other seeds and with its faults moved a little.
//!
//! Any change can avert a race in one run, and passes on the seeds that pass anyway. A fix must therefore
//! pass in every variation, until enough of them have failed without it.

use super::failure::Diagnosis;
use crate::run::RunOptions;
use crate::run::execution::early_end::EarlyEnd;
use crate::studies::runner::TrialError;
use std::sync::Arc;
use winstorm_base::{RngFactory, SimDuration, SimTime};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::{FaultSchedule, Plan};

/// The number of variations that must fail without a fix. A change that merely shifts a race fails as often
/// as the scenario does, so it gets through with a chance of at most 1 in 2 to this power.
const FAILURES_NEEDED: usize = 10;
/// A failure gets no fix if it takes more variations than this to occur once.
const RARITY_MAX: usize = 10;
/// The budget of `why` for variations, as a multiple of that for finding changes.
const BUDGET_FACTOR: usize = 5;
/// The most runs that the variations take, for `why` and for a quick diagnosis.
const RUNS_MAX: usize = 500;
const QUICK_RUNS_MAX: usize = 3 * FAILURES_NEEDED;
/// The divisor of a fault's start time that gives its greatest shift.
const SHIFT_DIVISOR: u64 = 100;
/// The greatest shift of any fault.
const SHIFT_MAX: SimDuration = SimDuration::from_mins(5);

/// What the variations show about a change.
pub(super) enum Confirmation {
    /// The change has passed in this number of variations.
    Holds {
        runs: usize,
    },
    /// The failure occurs in a variation despite the change.
    Fails,
    /// Too few variations fail without the change.
    FailureTooRare,
    OverBudget,
}

/// The variations of one failed run, with their budget.
pub(super) struct Variations<'a> {
    diagnosis: &'a Diagnosis<'a>,
    /// The number of runs that the budget still allows.
    left: usize,
    /// Whether each variation that has been run fails without a change.
    fails: Vec<bool>,
}

impl<'a> Variations<'a> {
    pub(super) fn new(diagnosis: &'a Diagnosis<'a>) -> Variations<'a> {
        let runs = diagnosis.trial_runs();
        let left = if diagnosis.is_quick {
            runs.min(QUICK_RUNS_MAX)
        } else {
            (runs * BUDGET_FACTOR).min(RUNS_MAX)
        };
        Variations { diagnosis, left, fails: Vec::new() }
    }

    /// Runs the variations with the plan `changed`, and as far as necessary without the change.
    pub(super) fn confirm(&mut self, changed: &Plan) -> Result<Confirmation, TrialError> {
        let diagnosis = self.diagnosis;
        let mut needed = FAILURES_NEEDED;
        let mut index = 0;
        while needed > 0 {
            // Two failures are given in advance, so that a few passes in a row do not end the test.
            let failures = 2 + self.fails.iter().filter(|&&fails| fails).count();
            if self.fails.len() >= failures * RARITY_MAX {
                return Ok(Confirmation::FailureTooRare);
            }
            // At best, each further variation fails without the change.
            if self.left < needed + (index + needed).saturating_sub(self.fails.len()) {
                return Ok(Confirmation::OverBudget);
            }
            if index == self.fails.len() {
                let unchanged = self.run(diagnosis.plan, index)?;
                self.fails.push(diagnosis.violation_in(&unchanged).is_some());
            }
            let result = self.run(changed, index)?;
            let is_cured = self.fails[index] && diagnosis.passes_in(&result);
            if is_cured {
                needed -= 1;
            } else if self.fails[index] || diagnosis.violation_in(&result).is_some() {
                return Ok(Confirmation::Fails);
            }
            index += 1;
        }
        Ok(Confirmation::Holds { runs: index })
    }

    /// Runs the variation `index` of `plan`.
    fn run(&mut self, plan: &Plan, index: usize) -> Result<RunResult, TrialError> {
        self.left -= 1;
        let Diagnosis { result, failure, runner, .. } = *self.diagnosis;
        let seed = result.seed.wrapping_add(1 + index as u64);
        let mut plan = plan.with_overrides(&[]).expect("the plan has been loaded before");
        // Moved together, the faults keep their order. Moved apart, they try the races between them.
        move_faults(&mut plan, seed, index.is_multiple_of(2));
        let options = RunOptions {
            seed: Some(seed),
            until: Some(SimTime::ZERO + result.sim_time),
            early_end: EarlyEnd::at_repetition_of(failure, result, self.diagnosis.plan),
            ..RunOptions::default()
        };
        // The cache of trials knows a plan by its source, which does not have the new times.
        runner.run(&result.scenario, &Arc::new(plan), options)
    }
}

/// Moves the faults of `plan` that have a fixed start, all by the same time if `together` is set. Faults
/// that begin at the same time always stay together, and those at the start of the run stay there.
fn move_faults(plan: &mut Plan, seed: u64, together: bool) {
    let mut starts = Vec::new();
    for fault in &mut plan.faults {
        if let FaultSchedule::At(start) | FaultSchedule::Every { first: start, .. } =
            &mut fault.schedule
            && *start > SimTime::ZERO
        {
            starts.push((start, fault.what.image_at.unwrap_or(SimTime::ZERO)));
        }
    }
    let first = starts.iter().map(|(start, _)| **start).min().filter(|_| together);
    for (start, image_at) in starts {
        let SimTime(basis) = first.unwrap_or(*start);
        let most = (basis / SHIFT_DIVISOR).min(SHIFT_MAX.0);
        let mut stream = RngFactory::new(seed).stream(&format!("variation/{basis}"));
        // An image must be taken before the fault restores it.
        *start = SimTime(stream.between(start.0 - most, start.0 + most).max(image_at.0 + 1));
    }
}
