//! Asks the plugins' investigators for the cause of a failure, and tests the fixes that they
//! suggest.

use super::failure::{Diagnosis, DiagnosisError};
use crate::run::{RunOptions, run};
use std::sync::Arc;
use winstorm_scenario::metrics::{ExpectationKind, Findings, Verdict};
use winstorm_scenario::{
    ConditionEvaluation, FailedInvariant, FailedMetric, Inquiry, Investigator, View,
};

impl Diagnosis<'_> {
    /// Returns the causes of the failure, at the cost of one replay. No fix is tested.
    ///
    /// # Errors
    ///
    /// Returns a [`DiagnosisError`] if the replay is interrupted or cannot be built.
    pub fn causes(&self) -> Result<Findings, DiagnosisError> {
        let (at, mut findings) = (self.violation.at, Findings::default());
        let is_wanted = self.failure.kind != ExpectationKind::Never;
        let mut investigate = |view: &View<'_>, investigators: &[Box<dyn Investigator>]| {
            let collectors = &|| (view.collectors)();
            let view =
                View { plan: view.plan, world: view.world, oracles: view.oracles, collectors };
            let mut inquiry = Inquiry::new(view, at, is_wanted, investigators);
            self.ask_first_questions(&mut inquiry);
            findings = inquiry.finish();
        };
        let investigate = Some(&mut investigate as _);
        self.rerun(RunOptions { until: Some(at), investigate, ..RunOptions::default() })?;
        Ok(findings)
    }

    fn ask_first_questions(&self, inquiry: &mut Inquiry<'_>) {
        if let Some(lookup) = &self.violation.lookup {
            inquiry.ask(lookup);
        } else if let Some(invariant) = &self.violation.invariant {
            inquiry.ask(&FailedInvariant(invariant.clone()));
        } else if let Some(expect) = self.expectation() {
            for fact in expect.condition.facts.iter() {
                inquiry.ask(fact);
            }
            if let ConditionEvaluation::Metric(metric) = &expect.condition.evaluation {
                inquiry.ask(&FailedMetric(metric.name.clone()));
            }
        }
    }

    /// Returns the causes of the failure, and the first candidate fix with which the run passes.
    pub(crate) fn causes_and_fix(&self) -> Result<Findings, DiagnosisError> {
        let mut findings = self.causes()?;
        for candidate in findings.causes.iter().flat_map(|cause| &cause.candidates) {
            let Ok(plan) = self.plan.with_overrides(candidate) else { continue };
            let options = RunOptions { seed: Some(self.result.seed), ..RunOptions::default() };
            let result = run(&self.result.scenario, &Arc::new(plan), options)?;
            if self.outcome_in(&result).is_some_and(|it| it.verdict == Verdict::Pass) {
                findings.fix = candidate.clone();
                break;
            }
        }
        Ok(findings)
    }
}
