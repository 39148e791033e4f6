//! Questions that take many runs. A study varies a plan, runs the variations, and compares their results.

pub(crate) mod ablation;
pub(crate) mod assumptions;
pub mod comparison;
pub(crate) mod diagnosis;
pub(crate) mod fault_costs;
pub(crate) mod fingerprint;
pub(crate) mod parts;
pub(crate) mod plan_digest;
pub mod results;
pub(crate) mod runner;
pub(crate) mod search;
pub(crate) mod servers;
pub(crate) mod shrink;
pub(crate) mod survival;
pub(crate) mod sweep;
pub(crate) mod trial_cache;
pub mod weighing;

/// The expectation that a study adds to a scenario, as an inline table.
const ALL_INVARIANTS: &str = r#"{ always = "all invariants hold", invariants_hold = true }"#;
