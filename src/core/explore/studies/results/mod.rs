//! The results of many runs: sweeps and searches.

pub mod assumptions;
pub mod availability;
pub mod failures;
pub mod merge;
pub mod sampled;
pub mod search;
mod setting_labels;
mod some_run;
pub mod survival;
pub mod sweep;

pub use setting_labels::axis_label;
pub use some_run::SomeRunResult;
