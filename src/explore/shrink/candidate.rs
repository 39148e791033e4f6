//! A scenario that is known to fail, and a candidate change to it.

use super::clause::Clause;
use crate::fingerprint::Fingerprint;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::{DrawnStory, Plan};

/// The label prefix of a fault that replaces the background loss of a link or subnet.
pub(super) const OWN_LOSS: &str = "the usual loss on";

/// A scenario together with a run of it that shows the failure.
#[derive(Clone)]
pub(super) struct Specimen {
    pub scenario: Clause,
    pub plan: Arc<Plan>,
    pub seed: u64,
    pub drawn: DrawnStory,
    /// The number of faults that were scheduled, including those withheld by a budget.
    pub faults_due: usize,
    pub fingerprint: Fingerprint,
    pub broken_at: SimTime,
    /// A description of the state at the time of the violation.
    pub found: String,
    /// Whether no other failure occurs earlier.
    pub is_first: bool,
    pub demand: Demand,
    /// The number of panel seeds with which the scenario fails, or 0 if this has not been measured.
    pub steadiness: u64,
}

/// The kind of the violated property, which determines the changes that would make it harder to
/// satisfy.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Demand {
    /// An invariant, which must hold under any faults.
    Rule,
    /// An expectation written for these particular faults, so no fault may end later.
    Expectation,
    /// An expectation that something happens at all, or often enough. No fault may end later, and
    /// the run may not be shorter.
    Enough,
}

/// A change to a scenario that the shrinker tries.
pub(super) struct Candidate {
    /// The description for the log.
    pub says: String,
    pub change: Box<dyn Fn(&mut Clause) + Sync>,
}

impl Candidate {
    pub fn new(
        says: impl Into<String>,
        change: impl Fn(&mut Clause) + Sync + 'static,
    ) -> Candidate {
        Candidate { says: says.into(), change: Box::new(change) }
    }
}
