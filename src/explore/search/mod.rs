//! Searches a scenario for single faults, and pairs of faults, that it does not survive.
#![allow(missing_docs, unused)]
use std::path::{Path, PathBuf};
use winstorm_base::SimDuration;
use winstorm_scenario::SweepPlan;
use winstorm_scenario::metrics::search::{SearchOutline, SearchResults, Witness};

/// The options that determine the jobs of a search.
#[derive(Copy, Clone, Debug)]
pub struct SearchOptions {
    /// The seed, or `None` for the scenario's own.
    pub seed: Option<u64>,
    /// Whether pairs of faults are tried after the single faults.
    pub tries_pairs: bool,
    /// Whether every point is tried, instead of a few of each class.
    pub is_exhaustive: bool,
    /// Whether only the single points of failure are tried.
    pub only_single_points: bool,
    /// How long a short outage lasts.
    pub outage: SimDuration,
}

/// An error that prevents a search from starting or continuing.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// The scenario fails before the search has added a fault. The witness has no faults, and
    /// `text` is the failing scenario if it differs from the file.
    #[error("the scenario already fails without an added fault")]
    FailsAlready { witness: Box<Witness>, baseline: String },
    /// Nothing in the scenario can fail.
    #[error(
        "there is nothing to search: the scenario has no servers, links or routers, and its hosts send no messages"
    )]
    NoPoints,
    /// The user interrupted the program.
    #[error("interrupted")]
    Stopped,
    /// A run could not be built, or the baseline panicked or stalled.
    #[error("{0}")]
    Internal(String),
}

/// A search whose jobs are ready to run, on any thread and in any order.
pub struct Search {
    outline: SearchOutline,
}

impl Search {
    /// Runs the scenario and derives the jobs.
    pub fn prepare(
        plan: &SweepPlan,
        options: SearchOptions,
        stopped: &(dyn Fn() -> bool + Sync),
    ) -> Result<Search, SearchError> {
        Err(SearchError::NoPoints)
    }
    pub fn outline(&self) -> &SearchOutline {
        &self.outline
    }
    /// Returns the results of the baselines: no jobs, but their coverage.
    pub fn baseline_results(&self) -> SearchResults {
        SearchResults::default()
    }
    /// Runs one job. Panics are caught and become findings.
    pub fn run_job(
        &self,
        job: u64,
        stopped: &(dyn Fn() -> bool + Sync),
    ) -> Result<SearchResults, SearchError> {
        Err(SearchError::Stopped)
    }
    /// Returns the other files that the scenario reads.
    pub fn files(&self) -> &[PathBuf] {
        &[]
    }
    /// Returns the text of a scenario file that reproduces `witness`. `rename` maps each of
    /// [`Search::files`] to its path relative to the new file.
    pub fn scenario_text(
        &self,
        witness: &Witness,
        rename: &mut dyn FnMut(&Path) -> String,
    ) -> String {
        String::new()
    }
}
