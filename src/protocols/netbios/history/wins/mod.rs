//! The requests, replication and convergence of WINS servers (`recorder`), and the `metrics`,
//! `conditions` and `invariants` that judge them.

mod agreement;
pub(crate) mod backlogs;
pub(crate) mod catalogue;
pub(crate) mod conditions;
pub(crate) mod convergence;
pub(crate) mod convergence_time;
mod databases;
pub(crate) mod details;
mod differences;
mod failed_pulls;
pub(crate) mod guesses;
pub(crate) mod invariants;
mod load;
pub(crate) mod metrics;
pub(crate) mod overload;
pub(crate) mod propagation;
mod queue;
pub(crate) mod recorder;
mod rule_effects;
mod timeline;
pub(crate) mod traced;
