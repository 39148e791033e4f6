//! Questions about a run that has failed: what led to it, where a run that passes parts from it, and from
//! when on it was certain. A run is a function of scenario and seed, so each is answered by running again.

mod case;
mod chronicle;
mod diff;
mod excerpts;
mod focus;
mod reasons;
mod when;
mod why;

pub use case::{Inquest, InquestError};
pub use excerpts::ExcerptTaker;
