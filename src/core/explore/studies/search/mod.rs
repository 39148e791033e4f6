//! Searches a scenario for single faults, and pairs of faults, that it does not survive.
//!
//! The scenario is run once as a *baseline*, and every message and disk write of that run yields
//! *points*: faults that could occur at that moment. Each point is tried in a run of its own.
//! The user guide is `docs/guide/search.md`.

mod baseline;
mod branch_times;
mod classes;
mod jobs;
mod judge;
mod lineage;
mod outages;
mod point;
mod preparation;
mod recorder;
mod trial;
mod verdict;

pub use baseline::SearchError;
pub use jobs::{Search, SearchOptions};
pub use verdict::is_documented;
