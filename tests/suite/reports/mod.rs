//! Tests of the summaries, charts and tables of real runs.

mod assumptions;
mod caveats;
pub(crate) mod cluster_reports;
mod diagrams;
pub(crate) mod incidents;
mod misleading_results;
mod run_reporting;
mod summaries;
pub(crate) mod tables;
mod waits;
