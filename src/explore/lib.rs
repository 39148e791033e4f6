//! Runs scenarios.
//!
//! A plan is built into a world, with its faults, workloads and operator as actors. The events of
//! the run are measured and evaluated. A seed is run once, or twice to prove that it is
//! reproducible. A sweep runs many seeds on any number of threads.
//!
//! A result depends only on the plan and the seed, never on the number of threads. This crate depends
//! on no protocol.
//!
//! This crate is internal to winstorm and promises no stability.

mod ablation;
mod diagnosis;
mod execution;
mod fingerprint;
mod guesses;
mod plan_digest;
mod pool;
mod recording;
mod results;
mod run;
mod runner;
mod search;
mod servers;
mod shrink;
mod snapshots;
mod sweep;
mod trial_cache;
mod verdicts;

pub use ablation::{AblationResult, EntryDependents, without_each_entry};
pub use diagnosis::{
    Diagnosis, ExcerptRecorder, OnsetOptions, RowFilter, excerpt_around, explain_impact,
};
pub use execution::early_end::EarlyEnd;
pub use execution::stall::Stall;
pub use execution::world_builder::RunError;
pub use fingerprint::{FaultPhase, Fingerprint};
pub use guesses::{weigh_guesses, weigh_guesses_with, weigh_parameters};
pub use pool::{catch_panic, in_order, threads};
pub use recording::formatting::{describe_packet, packet_fields};
pub use recording::name_history::NameHistory;
pub use recording::tracer::{Timetable, TraceLine, Tracer};
pub use recording::tracked_value::read_tracked_values;
pub use results::exports::exports;
pub use results::investigation::Investigation;
pub use results::lookups;
pub use results::state::state;
pub use run::{InternalOptions, RunOptions, first_difference, run, run_keeping_world};
pub use runner::{TrialCounts, TrialError, TrialRunner};
pub use search::{Search, SearchError, SearchOptions, SurvivalStudy, is_documented};
pub use shrink::{
    ScenarioSize, ShrinkError, ShrinkOptions, ShrunkScenario, TriedChange, flattened, shrink,
};
pub use snapshots::Snapshots;
pub use sweep::{SweepError, SweepOptions, begin as begin_sweep, sweep};
