//! Histories, conditions and invariants. They read a running world, and never change it.

pub mod adapters;
pub(crate) mod condition;
pub(crate) mod history;
pub(crate) mod host_history;
pub(crate) mod host_view;
pub(crate) mod invariant;
pub(crate) mod observations;
pub mod serving;
