//! Metrics and results of a run. This module only consumes the world's events and cannot influence
//! the simulation.

pub mod catalogue;
pub mod convergence;
pub mod definition;
pub mod distribution;
pub mod failures;
pub mod faults;
pub mod impact;
mod incident;
mod inquest;
pub mod lookups;
pub mod losses;
pub mod merge;
pub mod network;
mod picture;
mod result;
pub mod sampled;
mod state;
pub mod sweep;
mod watcher;

pub use catalogue::Catalogue;
pub use incident::{Incident, IncidentKind, PacketWords, mentions};
pub use inquest::{Likelihood, NearRun, NonePasses, Parting};
pub use picture::{Excerpt, LaneMarker, LaneTone, Letter, TimeLane};
pub use result::{
    Breach, By, Dispersion, ExpectationResult, Expected, Explanation, FaultSpan, Histogram,
    Measure, NotableEvent, Note, PacketsHit, Reason, RunResult, Series, SwarmResult, Verdict,
};
pub use state::{StateHead, StateTable, StateTables};
pub use watcher::{Caption, Counts, Heading, Rank, Readings, Watcher};
