//! Simulates the alternatives of assumptions. Every command that states a verdict or gives advice does so
//! through [`weigh`].

use super::runner::{TrialError, TrialRunner};
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::{Alternative, Assumption, Variation};

/// The number of alternatives of one assumption that are tried.
const ALTERNATIVES_MAX: usize = 16;

/// The outcomes of the alternatives of some assumptions.
pub struct Weighing<'a, Outcome> {
    /// The alternatives that were simulated, in the order of the assumptions.
    pub tried: Vec<Weighed<'a, Outcome>>,
    /// The other alternatives.
    pub left_out: Vec<LeftOut<'a>>,
}

/// One alternative, and what came of it.
pub struct Weighed<'a, Outcome> {
    /// The assumption that was dropped.
    pub assumption: &'a Assumption,
    /// The value that took its place.
    pub alternative: &'a Alternative,
    /// The outcome with that value.
    pub outcome: Outcome,
}

/// Alternatives of one assumption that were not simulated.
pub struct LeftOut<'a> {
    /// The assumption.
    pub assumption: &'a Assumption,
    /// The alternatives. There is at least one.
    pub alternatives: &'a [Alternative],
    /// The reason, as a clause.
    pub reason: String,
}

/// Calls `simulate` for each alternative of `assumptions`, one at a time, on the runner's threads.
/// Alternatives are left out if they are [invalid](TrialError::Invalid), or if there are too many.
///
/// # Errors
///
/// Returns any other error of `simulate`, and fails if the runner is stopped.
pub fn weigh<'a, Outcome: Send>(
    assumptions: &'a [Assumption],
    runner: &TrialRunner<'_>,
    simulate: impl Fn(&Variation) -> Result<Outcome, TrialError> + Sync,
) -> Result<Weighing<'a, Outcome>, TrialError> {
    let mut weighing = Weighing { tried: Vec::new(), left_out: Vec::new() };
    let mut jobs = Vec::new();
    for assumption in assumptions {
        let all = &assumption.alternatives;
        let (first, rest) = all.split_at(all.len().min(ALTERNATIVES_MAX));
        jobs.extend(first.iter().map(|alternative| (assumption, alternative)));
        if !rest.is_empty() {
            let reason = format!("{} has over {ALTERNATIVES_MAX} other values", assumption.subject);
            weighing.left_out.push(LeftOut { assumption, alternatives: rest, reason });
        }
    }

    let work = |job: u64| {
        let (_, alternative) = jobs[job as usize];
        match simulate(&alternative.variation) {
            Err(TrialError::Invalid(error)) => Ok(Err(error)),
            outcome => outcome.map(Ok),
        }
    };
    runner.try_each(jobs.len() as u64, work, |job, outcome| {
        let (assumption, alternative) = jobs[job as usize];
        match outcome {
            Ok(outcome) => weighing.tried.push(Weighed { assumption, alternative, outcome }),
            Err(error) => weighing.left_out.push(LeftOut {
                assumption,
                alternatives: std::slice::from_ref(alternative),
                reason: error.to_string(),
            }),
        }
    })?;
    Ok(weighing)
}

impl<Outcome> Weighed<'_, Outcome> {
    /// Returns the caveat that this alternative leads to `result`, without a final period:
    /// ``fails if node-2 loses the odd vote; `odd_vote_loser` is a guess``.
    pub fn caveat(&self, result: &str) -> String {
        format!("{result} if {}; {}", self.alternative.variation.label, self.assumption.doubt())
    }
}

/// Writes a clause such as `not tried: what happens if a runs sales (REASON)`.
impl std::fmt::Display for LeftOut<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let conditions =
            self.alternatives.iter().map(|other| format!("if {}", other.variation.label));
        write!(f, "not tried: what happens {} ({})", abbreviate_list(conditions), self.reason)
    }
}
