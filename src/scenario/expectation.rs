//! What must hold, and when: the expectations of a plan.
//!
//! Conditions are plain data; what judges them reads them while the run goes on.

use super::condition::Condition;
use super::types::{FaultRef, StepRef};
use crate::metrics::Expected;
use winstorm_base::{SimDuration, SimTime};

/// An expectation.
#[derive(Debug)]
pub struct ExpectPlan {
    /// The sentence it is stated in.
    pub name: String,
    /// When it must hold.
    pub kind: ExpectKind,
    /// What must hold.
    pub condition: Condition,
    /// Of a condition about look-ups: it fails, whatever their answers, if fewer than this are judged by it.
    pub lookups_min: Option<u64>,
}

impl ExpectPlan {
    /// Its name as reports show it.
    pub fn title(&self) -> String {
        self.kind.word().title(&self.name)
    }
}

impl ExpectKind {
    /// The key that it is written with.
    pub fn word(&self) -> Expected {
        match self {
            ExpectKind::Never(_) => Expected::Never,
            ExpectKind::Always(_) => Expected::Always,
            ExpectKind::Goal { .. } => Expected::Goal,
            ExpectKind::Reach(_) => Expected::Reach,
        }
    }
}

/// When a condition must hold.
#[derive(Clone, PartialEq, Debug)]
pub enum ExpectKind {
    /// At no moment of the period.
    Never(Period),
    /// At every moment of the period.
    Always(Period),
    /// By a deadline; not judged if `after` never comes, or the run ends before the deadline.
    Goal {
        /// From when the clock runs.
        after: Moment,
        /// How long.
        within: SimDuration,
        /// How long it must then hold without a break; `None` for no longer than a moment.
        stays: Option<SimDuration>,
    },
    /// At one moment of the period at least.
    Reach(Period),
}

/// A stretch of the run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Period {
    /// Its beginning.
    pub from: Moment,
    /// Its end; the end of the run if that moment never comes.
    pub until: Moment,
}

/// A moment of the run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Moment {
    /// This time.
    At(SimTime),
    /// The beginning of a fault; of each occurrence, for one that repeats.
    FaultBegins(FaultRef),
    /// Its end; of each occurrence, for one that repeats.
    FaultHeals(FaultRef),
    /// The last end of any fault of the run.
    LastHeal,
    /// A step.
    Step(StepRef),
}
