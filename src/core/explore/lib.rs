//! Runs scenarios, and studies many runs. Each module uses only those before it.
//!
//! | module | purpose |
//! | --- | --- |
//! | `pool` | threads whose results arrive in order |
//! | `run` | one run: `schedule`, `recording`, `verdicts`, `results` and `execution`, in that order |
//! | [`studies`] | many runs: sweeps, searches, survival tables, shrinking and diagnosis |
//!
//! A result depends only on the plan and the seed, never on the number of threads. This crate depends
//! on no protocol.
//!
//! This crate is internal to winstorm and promises no stability.

mod pool;
mod run;
pub mod studies;

pub use pool::{catch_panic, in_order, threads};
pub use run::execution::early_end::EarlyEnd;
pub use run::execution::stall::Stall;
pub use run::execution::world_builder::RunError;
pub use run::recording::formatting::{describe_packet, packet_fields};
pub use run::recording::name_history::NameHistory;
pub use run::recording::tracer::{Timetable, TraceLine, Tracer};
pub use run::results::exports::exports;
pub use run::results::investigation::Investigation;
pub use run::results::lookups;
pub use run::results::state::state;
pub use run::snapshots::Snapshots;
pub use run::tracked_value::read_tracked_values;
pub use run::{InternalOptions, RunOptions, first_difference, run, run_keeping_world};
pub use studies::ablation::{AblationResult, EntryDependents, without_each_entry};
pub use studies::assumptions::{
    weigh_assumptions, weigh_assumptions_with, weigh_assumptions_within,
};
pub use studies::blame::assign_blame;
pub use studies::diagnosis::{
    Diagnosis, ExcerptRecorder, MetricDiagnosis, OnsetOptions, RowFilter, excerpt_around,
    explain_impact,
};
pub use studies::fingerprint::{FaultPhase, Fingerprint};
pub use studies::runner::{TrialCounts, TrialError, TrialRunner};
pub use studies::scenario_text::flattened;
pub use studies::search::{Search, SearchError, SearchOptions, is_documented};
pub use studies::shrink::{
    ScenarioSize, ShrinkError, ShrinkOptions, ShrunkScenario, TriedChange, shrink,
};
pub use studies::survival::{
    Downtime, FinishedCase, SurvivalError, SurvivalOptions, SurvivalProgress, SurvivalStudy,
    predict_outages,
};
pub use studies::sweep::{SeedLimit, SweepError, SweepOptions, begin as begin_sweep, sweep};

/// Returns the identity of the simulator with `plugins`. It changes with the sources of every crate
/// that takes part in a run, but not with those of the command line or the reports.
pub fn build(plugins: &winstorm_scenario::Plugins) -> winstorm_base::Build {
    let core = [
        winstorm_wire::SOURCES,
        winstorm_registry::SOURCES,
        winstorm_language::SOURCES,
        winstorm_sim::SOURCES,
        winstorm_scenario::SOURCES,
        winstorm_base::source_checksum!(),
    ];
    let of_plugins = plugins.iter().map(|plugin| plugin.sources);
    winstorm_base::Build::from_sources(core.into_iter().chain(of_plugins))
}
