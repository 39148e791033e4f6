//! Shrinking: from a run that fails to a small scenario that fails the same way, whatever its seed.
//!
//! The work is done on the document, by the kinds of the grammar, and every candidate is loaded from the very
//! text that would be written. `course` says what is tried when; `cuts`, `times` and `chance` make
//! candidates; `search` goes through them; `trial` judges one. `docs/shrink.md` tells users.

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
pub use outcome::{ScenarioSize, ShrinkError, Shrunk, TriedChange};
