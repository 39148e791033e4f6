//! A scenario that is known to fail, and a change that might be made to it.

use super::clause::Clause;
use crate::fingerprint::Fingerprint;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::{DrawnStory, Plan};

/// How the label of a fault begins that stands for what a link or subnet lost of itself.
pub(super) const OWN_LOSS: &str = "the usual loss on";

/// A scenario with a run of it that has the failure.
#[derive(Clone)]
pub(super) struct Specimen {
    pub scenario: Clause,
    pub plan: Arc<Plan>,
    pub seed: u64,
    pub drawn: DrawnStory,
    /// How many faults were due, those that a budget withheld among them.
    pub faults_due: usize,
    pub fingerprint: Fingerprint,
    pub broken_at: SimTime,
    /// What was so then, in words.
    pub found: String,
    /// Whether nothing else fails before.
    pub is_first: bool,
    pub demand: Demand,
    /// With how many seeds of the panel it fails; 0 as long as nobody asks.
    pub steadiness: u64,
}

/// What the thing that is broken asks for, which says what would make it harder to meet.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Demand {
    /// A rule: it holds whatever happens.
    Rule,
    /// An expectation that was written for these faults: none may end later.
    Expectation,
    /// One that wants something to happen at all, or often enough: nor may the run be shorter.
    Enough,
}

/// A change to be tried.
pub(super) struct Candidate {
    /// In words, for the log.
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
