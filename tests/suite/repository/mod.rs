//! Checks of the shipped scenarios, the documents and the conventions of the repository.

mod guesses;
mod kb;
mod published_clusters;
mod published_figures;
mod readme;
pub(crate) mod regressions;
mod rule_coverage;
mod saved_sweeps;
mod scenario_files;
mod scenarios;
mod tidy;
mod walkthroughs;
