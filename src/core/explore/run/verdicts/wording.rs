//! Puts the outcome of an expectation into words. Nothing here changes a verdict.

use super::expectation::Expectation;
use super::outcome::{FinishedRun, Gap, Outcome};
use winstorm_base::figures::pluralize;
use winstorm_scenario::hosts_by_name;
use winstorm_scenario::metrics::{ExpectationResult, Verdict, Violation};

impl Expectation {
    /// Returns the result of the expectation, without caveats.
    pub(super) fn result(&self, run: FinishedRun<'_>) -> ExpectationResult {
        let expect = &self.plan;
        let outcome = self.outcome(run);
        let verdict = self.reported_verdict(&outcome);
        let fails_in_this_run = outcome.verdict == Verdict::Fail;

        let mut detail = self.describe(outcome, run);
        if fails_in_this_run && let Some(final_state) = &expect.condition.final_state {
            detail += &format!("; {}", final_state(run.view));
        }
        if fails_in_this_run && expect.is_for_some_run() {
            detail += "; another seed may reach it, so only `winstorm sweep` can decide";
        }

        // The violation may quote the detail, and has its own field for the excuse, which is
        // therefore appended afterward.
        let violation = (verdict == Verdict::Fail).then(|| self.violation(run, &detail));
        // The verdict on an invariant quotes the violation, including its excuse.
        if let Some(Violation { invariant: None, excuse: Some(excuse), .. }) = &violation {
            detail += &format!(" ({excuse})");
        }

        ExpectationResult {
            name: expect.name.clone(),
            kind: expect.kind.keyword(),
            verdict,
            detail,
            caveats: Vec::new(),
            violation,
        }
    }

    fn describe(&self, outcome: Outcome, run: FinishedRun<'_>) -> String {
        let FinishedRun { end, view, .. } = run;
        let Outcome { finding, gap, .. } = outcome;
        let Some(gap) = gap else { return finding };
        match gap {
            Gap::TooFewLookups { least } => self.describe_shortfall(least),
            Gap::TooFewLookupsSoFar { least } => {
                format!("{} before the run ended at {end:#}", self.describe_shortfall(least))
            }
            Gap::StepWithoutEffect => "the step never took effect".into(),
            Gap::NeverPoweredOn => {
                let hosts = hosts_by_name(view.plan, &self.plan.condition.about);
                format!("never powered on: {hosts}")
            }
            Gap::OverdueLookups => {
                let open = pluralize(self.overdue, "slow lookup");
                format!("{finding}, but {open} had not finished when the run ended")
            }
            Gap::Departure { at } => {
                format!(
                    "the wait was cut short at {at:#}, when the hosts that had missed it went down"
                )
            }
            Gap::CutShort { until } => {
                format!("{finding}, but the run ended at {end:#}, before {until:#}")
            }
        }
    }

    fn describe_shortfall(&self, least: u64) -> String {
        match self.tracking.lookups() {
            0 => format!("no lookups (at least {least} required)"),
            seen => format!("only {} (at least {least} required)", pluralize(seen, "lookup")),
        }
    }
}
