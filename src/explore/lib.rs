//! Runs scenarios.
//!
//! A plan is built into a world, with its faults, workloads and operator as actors. The events of
//! the run are measured and evaluated. A seed is run once, or twice to prove that it is
//! reproducible. A sweep runs many seeds on any number of threads.

mod damage;
mod diagnosis;
mod director;
mod each_entry;
mod exports;
mod faults;
mod fingerprint;
mod impact;
mod judge;
mod lanes;
mod measuring;
mod narration;
mod pool;
mod probes;
mod run;
mod shrink;
mod signal;
mod state;
mod swarm;
mod sweep;
mod tallies;
mod timeline;
mod tracer;
mod watch;
mod watchers;
mod world_builder;

pub use diagnosis::{Diagnosis, DiagnosisError, ExcerptRecorder};
pub use each_entry::{AblationResult, EntryDependents, without_each_entry};
pub use exports::exports;
pub use fingerprint::{FaultPhase, Fingerprint};
pub use narration::describe_packet;
pub use pool::{on_threads, threads};
pub use run::{RunOptions, first_difference, run};
pub use shrink::{ScenarioSize, ShrinkError, ShrinkOptions, ShrunkScenario, TriedChange, shrink};
pub use state::state;
pub use sweep::{SweepError, SweepOptions, begin as begin_sweep, sweep, sweep_block};
pub use tracer::{TraceLine, Tracer};
pub use world_builder::BuildError;
