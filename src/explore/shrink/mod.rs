//! Shrinks a failing run to a small scenario that fails in the same way with any seed.
//!
//! Shrinking works on the document, guided by the kinds of the grammar. Every candidate is loaded
//! from the exact text that would be written. The submodules define the order of the reductions,
//! generate candidates, search through them, and test each one. The user guide is `docs/shrink.md`.

mod candidate;
mod chance;
mod clause;
mod course;
mod cuts;
mod layout;
mod mend;
mod original;
mod outcome;
mod search;
mod times;
mod trial;

pub use course::{ShrinkOptions, shrink};
pub use outcome::{ScenarioSize, ShrinkError, ShrunkScenario, TriedChange};
