//! The results of many runs: sweeps and searches.

pub mod failures;
pub mod merge;
pub mod sampled;
pub mod search;
pub(crate) mod setting_labels;
pub mod single_points;
pub(crate) mod some_run;
pub mod survival;
pub mod sweep;
