//! A run with added faults, and the findings that its failures yield.
//!
//! A failure is identified by its index in [`RunResult::expectations`], where the expectations of
//! the plan precede the violated invariants.

use super::baseline::SearchError;
use super::verdict::is_documented;
use crate::pool::catch_panic;
use crate::studies::diagnosis::Diagnosis;
use crate::studies::results::search::{AddedFault, Reproduction};
use crate::studies::runner::{TrialError, TrialRunner};
use crate::studies::sweep::summarize;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{RunResult, Verdict};

/// A run with added faults.
pub(super) struct Trial {
    pub faults: Vec<AddedFault>,
    /// The time at which all the added faults have ended.
    pub healed: SimTime,
    pub plan: Arc<Plan>,
    /// The result, or the description of a panic or stall.
    pub outcome: Result<RunResult, String>,
}

/// A failure that the added faults do not excuse.
pub(super) struct Finding {
    /// The key that failures with the same cause share.
    pub signature: String,
    pub reproduction: Reproduction,
    /// Whether the simulated product is known to fail in this way.
    pub is_documented: bool,
}

impl Trial {
    pub(super) fn reproduction(
        &self,
        job: u64,
        baseline: usize,
        violated: String,
        detail: &str,
    ) -> Reproduction {
        Reproduction {
            job,
            baseline,
            faults: self.faults.clone(),
            violated,
            detail: detail.into(),
            cause: None,
            caveats: Vec::new(),
            is_internal: false,
            excused: Vec::new(),
            runs: 1,
        }
    }

    /// Returns the indices of the scenario's expectations that failed, except `index`.
    pub(super) fn other_failures(&self, index: usize) -> Vec<usize> {
        let failed = self.outcome.iter().flat_map(failures);
        failed.filter(|&other| other != index && other < self.plan.expects.len()).collect()
    }

    /// Investigates the failure at `index`.
    pub(super) fn finding(
        &self,
        job: u64,
        baseline: usize,
        index: usize,
        runner: &TrialRunner<'_>,
    ) -> Result<Finding, SearchError> {
        let result = self.outcome.as_ref().expect("only a finished run has failures");
        let failure = &result.expectations[index];
        let diagnosis =
            Diagnosis::new(&self.plan, result, failure, runner).expect("a failure has a violation");
        let causes = match catch_panic(|| diagnosis.causes()) {
            Ok(Err(TrialError::Stopped)) => return Err(SearchError::Stopped),
            Ok(Ok(findings)) => findings.causes,
            // The failure is a finding even if its cause cannot be determined.
            _ => Vec::new(),
        };
        let violation = failure.violation.as_ref().expect("a failure has a violation");
        let is_documented = is_documented(violation, &causes, &self.plan);
        let invariant = violation.invariant.map(String::from);
        let violated = invariant.clone().unwrap_or_else(|| failure.title());
        let (signature, cause) = summarize(&causes).unzip();
        let key = invariant.or(signature).unwrap_or_else(|| failure.title());
        let reproduction = self.reproduction(job, baseline, violated, &failure.describe());
        let reproduction =
            Reproduction { cause, excused: self.other_failures(index), ..reproduction };
        Ok(Finding { signature: key, reproduction, is_documented })
    }
}

/// Returns the indices of the expectations and invariants that failed in `result`.
pub(super) fn failures(result: &RunResult) -> impl Iterator<Item = usize> {
    (0..result.expectations.len())
        .filter(|&index| result.expectations[index].verdict == Verdict::Fail)
}

/// Returns the earliest violated invariant among `failures`, or else the earliest failure.
pub(super) fn first_of(failures: impl Iterator<Item = usize>, result: &RunResult) -> Option<usize> {
    let violation = |index: usize| result.expectations[index].violation.as_ref();
    failures.min_by_key(|&index| {
        violation(index).map(|violation| (violation.invariant.is_none(), violation.at))
    })
}

/// Returns the titles of the expectations that only some run has to reach, and that `result` has
/// reached.
pub(super) fn reached(plan: &Plan, result: &RunResult) -> impl Iterator<Item = String> {
    let outcomes = plan.expects.iter().zip(&result.expectations);
    outcomes
        .filter(|(expect, outcome)| expect.is_for_some_run() && outcome.verdict == Verdict::Pass)
        .map(|(expect, _)| expect.title())
}
