//! Questions that take many runs. A study varies a plan, runs the variations, and compares their results.
//! The crate `winstorm-results` computes statistics from the results, and saves unfinished studies.
//!
//! Each module uses only those before it:
//!
//! | module | contents |
//! | --- | --- |
//! | `plan_digest`, `trial_cache`, `runner` | runs trials on threads, and skips repeated ones |
//! | `servers`, `parts` | the parts of a plan that can fail |
//! | `fingerprint`, [`comparison`] | whether two failures are the same, and whether two results differ |
//! | [`results`] | the results of sweeps, searches and survival tables, as data |
//! | `ablation`, `blame` | what changes without an entry, and which faults an incident needed |
//! | [`weighing`], `assumptions` | what depends on a guess |
//! | `scenario_text` | a scenario as a tree that can be edited and written |
//! | `survival` | which failures a network survives, and what helps |
//! | `diagnosis` | why a run failed, since when, and what fixes it |
//! | `sweep` | every combination of values with every seed |
//! | `shrink` | a small scenario with the same failure |
//! | `search` | added faults that reveal bugs |

pub(crate) mod ablation;
pub(crate) mod assumptions;
pub(crate) mod blame;
pub mod comparison;
pub(crate) mod diagnosis;
pub(crate) mod fingerprint;
pub(crate) mod parts;
pub(crate) mod plan_digest;
pub mod results;
pub(crate) mod runner;
pub(crate) mod scenario_text;
pub(crate) mod search;
pub(crate) mod servers;
pub(crate) mod shrink;
pub(crate) mod survival;
pub(crate) mod sweep;
pub(crate) mod trial_cache;
pub mod weighing;

/// The expectation that a study adds to a scenario, as an inline table.
const ALL_INVARIANTS: &str = r#"{ always = "all invariants hold", invariants_hold = true }"#;
