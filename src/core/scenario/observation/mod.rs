//! Histories, conditions and invariants. They observe a running world without affecting the run.

pub(crate) mod condition;
pub(crate) mod history;
pub(crate) mod host_history;
pub(crate) mod host_view;
pub(crate) mod invariant;
pub mod isolation;
pub(crate) mod observations;
pub mod serving;
