//! Shrinks a failing run to a small scenario that fails in the same way with any seed.
//!
//! Shrinking works on the document, guided by the kinds of the grammar. Every candidate is loaded
//! from the exact text that would be written. The submodules define the order of the reductions,
//! generate candidates, search through them, and test each one. The user guide is `docs/guide/causes.md`.

mod candidate;
mod causes;
mod cuts;
mod derandomize;
mod hosts;
mod leftovers;
mod original;
mod outcome;
mod repair;
mod search;
mod strategy;
mod times;
mod trial;

pub(crate) use derandomize::fault_entry;
pub use outcome::{ScenarioSize, ShrinkError, ShrunkScenario, TriedChange};
pub use strategy::{ShrinkOptions, shrink};
pub(crate) use times::{exactly, time_form};
