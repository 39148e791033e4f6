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
mod active_intervals;
mod activity;
mod affected_lookups;
mod caveats;
mod diagnosis;
mod driver;
mod episodes;
mod evaluator;
mod exports;
mod fault_metrics;
mod faults;
mod fingerprint;
mod firing;
mod formatting;
mod guesses;
mod histories;
mod impact;
mod investigation;
mod lanes;
mod lookup_history;
mod name_history;
mod observers;
mod pool;
mod probes;
mod rehearsal;
mod run;
mod run_metrics;
mod search;
mod shrink;
mod signal;
mod stall;
mod state;
mod subscribers;
mod suspects;
mod swarm;
mod sweep;
mod tallies;
mod timeline;
mod tracer;
mod tracked_value;
mod tracking;
mod wire_watch;
mod world_builder;

pub use ablation::{AblationResult, EntryDependents, without_each_entry};
pub use diagnosis::{
    Diagnosis, DiagnosisError, ExcerptRecorder, RowFilter, excerpt_around, explain_impact,
};
pub use exports::exports;
pub use fingerprint::{FaultPhase, Fingerprint};
pub use formatting::{describe_packet, packet_fields};
pub use guesses::{weigh_guesses, weigh_guesses_with};
pub use investigation::Investigation;
pub use name_history::NameHistory;
pub use pool::{catch_panic, in_order, on_threads, threads};
pub use run::{RunOptions, first_difference, run, run_keeping_world};
pub use search::{Search, SearchError, SearchOptions, is_documented};
pub use shrink::{
    ScenarioSize, ShrinkError, ShrinkOptions, ShrunkScenario, TriedChange, flattened, shrink,
};
pub use stall::Stall;
pub use state::state;
pub use sweep::{SweepError, SweepOptions, begin as begin_sweep, sweep, sweep_block};
pub use tracer::{TraceLine, Tracer};
pub use tracked_value::read_tracked_value;
pub use world_builder::RunError;
