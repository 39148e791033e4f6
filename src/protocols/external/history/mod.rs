//! TODO

pub(crate) mod recorder;
pub(crate) mod invariants;

