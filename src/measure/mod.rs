//! What is observed and judged. Nothing here can influence a run: the world tells, this module listens.

pub mod catalogue;
pub mod convergence;
pub mod definition;
pub mod distribution;
pub mod failures;
pub mod faults;
pub mod figures;
pub mod lookups;
pub mod losses;
pub mod merge;
pub mod network;
mod result;
pub mod sampled;
pub mod sweep;
mod watcher;

pub use result::{
    By, ExpectationResult, Expected, FaultSpan, Histogram, Measure, NotableEvent, Note, PacketsHit,
    RunResult, Series, Verdict,
};
pub use watcher::{Caption, Counts, Heading, Rank, Readings, Watcher};
