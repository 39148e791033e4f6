//! A scenario that is known to fail, and a candidate change to it.

use super::node::ScenarioNode;
use crate::fingerprint::Fingerprint;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::{DrawnActions, Plan};

/// The label prefix of a fault that replaces the background loss of a link or subnet.
pub(super) const BACKGROUND_LOSS_LABEL: &str = "the usual loss on";

/// A scenario together with a run of it that shows the failure.
#[derive(Clone)]
pub(super) struct Counterexample {
    pub scenario: ScenarioNode,
    pub plan: Arc<Plan>,
    pub seed: u64,
    pub drawn: DrawnActions,
    /// The number of faults that were scheduled, including those withheld by a budget.
    pub faults_due: usize,
    pub fingerprint: Fingerprint,
    pub violated_at: SimTime,
    /// A description of the state at the time of the violation.
    pub found: String,
    /// Whether no other failure occurs earlier.
    pub is_first: bool,
    pub demand: PropertyKind,
    /// The number of panel seeds with which the scenario fails, or 0 if this has not been measured.
    pub failing_seeds: u64,
}

/// The kind of the violated property, which determines the changes that would make it harder to
/// satisfy.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum PropertyKind {
    /// An invariant, which must hold under any faults.
    Invariant,
    /// An expectation written for these particular faults, so no fault may end later.
    Expectation,
    /// An expectation that something happens at all, or often enough. No fault may end later, and
    /// the run may not be shorter.
    Liveness,
}

/// A change to a scenario that the shrinker tries.
pub(super) struct Candidate {
    /// The description for the log.
    pub description: String,
    pub change: Box<dyn Fn(&mut ScenarioNode) + Sync>,
}

impl Candidate {
    pub(super) fn new(
        description: impl Into<String>,
        change: impl Fn(&mut ScenarioNode) + Sync + 'static,
    ) -> Candidate {
        Candidate { description: description.into(), change: Box::new(change) }
    }
}
