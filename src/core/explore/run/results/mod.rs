//! Computes the figures, tables and files of a run from its histories and its world.

pub(crate) mod affected_lookups;
pub(crate) mod exports;
pub(crate) mod fault_metrics;
pub(crate) mod investigation;
pub mod lookups;
pub(crate) mod run_metrics;
pub(crate) mod state;
pub(crate) mod warnings;
