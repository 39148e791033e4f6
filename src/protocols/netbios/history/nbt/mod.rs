//! The names, lookups and failovers of NetBT clients (`recorder`), and the `metrics`, `conditions`,
//! `probes` and `invariants` that judge them.

pub mod catalogue;
pub(crate) mod conditions;
pub mod details;
pub(crate) mod failovers;
pub(crate) mod findable;
pub(crate) mod ground_truth;
mod holders;
pub(crate) mod invariants;
mod lost_names;
pub(crate) mod metrics;
mod outstanding;
pub(crate) mod probes;
pub mod questions;
pub(crate) mod recorder;
mod unresolved;
pub(crate) mod waits;
