//! Decides whether the expectations of a run hold.

pub(crate) mod caveats;
mod checked;
pub(crate) mod evaluator;
mod expectation;
mod outcome;
pub(crate) mod signal;
pub(crate) mod tallies;
pub(crate) mod tracking;
mod violation;
mod wording;

pub(crate) use violation::subjects_of;
