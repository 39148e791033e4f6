//! A scenario that is known to fail, and a candidate change to it.

use crate::studies::fingerprint::Fingerprint;
use crate::studies::scenario_text::node::ScenarioNode;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::metrics::{ExpectationResult, RunResult};
use winstorm_scenario::{DrawnActions, Plan};

/// The label prefix for `loss` faults that the shrinker creates. Each such fault replaces the
/// random packet loss of a link or subnet.
///
/// The shrinker recognizes these faults by their label, because every candidate is written as TOML
/// and loaded again, and the label is the only mark that a fault keeps in that text.
pub(super) const BACKGROUND_LOSS_LABEL: &str = "background loss on";

/// A scenario together with a run of it that shows the failure.
#[derive(Clone)]
pub(super) struct Counterexample {
    pub scenario: ScenarioNode,
    pub plan: Arc<Plan>,
    /// The plan from which shrinking started.
    pub original: Arc<Plan>,
    pub seed: u64,
    /// The result of the run and the index of the failure among its expectations; `None` before the
    /// first run.
    pub run: Option<(Arc<RunResult>, usize)>,
    pub drawn: DrawnActions,
    /// The number of faults that were due in the run, including those that were skipped to stay
    /// within a fault budget.
    pub faults_due: usize,
    pub fingerprint: Fingerprint,
    pub violated_at: SimTime,
    /// A description of the state at the time of the violation.
    pub found: String,
    /// The outcome of the lookup that violated the expectation, if one did.
    pub lookup_result: Option<LookupResult>,
    /// Whether the failure being shrunk is the earliest failure in the run.
    pub is_first: bool,
    pub property: PropertyKind,
    /// The number of seeds, out of the shrinker's panel of test seeds, with which the scenario
    /// fails. The value is 0 if this has not been measured.
    pub failing_seeds: u64,
}

impl Counterexample {
    /// Returns the result of the run, and the failure in it. Panics before the first run.
    pub(super) fn failure(&self) -> (&Arc<RunResult>, &ExpectationResult) {
        let (result, index) = self.run.as_ref().expect("the counterexample has been run");
        (result, &result.expectations[*index])
    }
}

/// The kind of property that a failing scenario violates.
///
/// The kind restricts how the shrinker may change the scenario. A change must not make the property
/// harder to satisfy, because the scenario could then fail for a different reason.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum PropertyKind {
    /// An invariant, which must hold under any faults.
    Invariant,
    /// An expectation, which is meant to hold only under the faults that its scenario specifies.
    /// The shrinker must therefore not make any fault end later.
    Expectation,
    /// An expectation that something happens at least once, or often enough. The shrinker must not
    /// make any fault end later or make the run shorter.
    Liveness,
}

/// A change to a scenario that the shrinker tries.
pub(super) struct Candidate {
    /// The description for the log.
    pub description: String,
    /// The part of the change that affects the configuration of no remaining host, even if it edits
    /// the entry of one. It is applied first.
    pub neutral_change: Box<dyn Fn(&mut ScenarioNode) + Sync>,
    pub change: Box<dyn Fn(&mut ScenarioNode) + Sync>,
}

impl Candidate {
    pub(super) fn new(
        description: impl Into<String>,
        change: impl Fn(&mut ScenarioNode) + Sync + 'static,
    ) -> Candidate {
        Candidate {
            description: description.into(),
            neutral_change: Box::new(|_| {}),
            change: Box::new(change),
        }
    }

    /// Creates a candidate that has only a [`Candidate::neutral_change`].
    pub(super) fn neutral(
        description: impl Into<String>,
        change: impl Fn(&mut ScenarioNode) + Sync + 'static,
    ) -> Candidate {
        Candidate { neutral_change: Box::new(change), ..Candidate::new(description, |_| {}) }
    }
}
