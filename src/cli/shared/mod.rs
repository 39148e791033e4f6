//! What several commands need: their options, exit codes, inputs, output folders and resources.

pub(super) mod elsewhere;
pub(super) mod exit;
pub(super) mod files;
pub(crate) mod memory;
pub(super) mod output;
pub(crate) mod run_selection;
pub(super) mod scenario_files;
pub(super) mod signals;
pub(crate) mod stored;
pub(super) mod trials;
pub(super) mod wildcards;
