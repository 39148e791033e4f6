//! Reports on a finished run: summary, charts, HTML page and tables.
//!
//! Everything here is a pure function of [`winstorm_scenario::metrics::RunResult`], so the same
//! result produces the same bytes. The wall time of a run is passed in, and appears only in the
//! summary. Only `files` and the saved jobs of a search touch files, and each output file is written
//! completely or not at all.
//!
//! This crate is internal to winstorm and promises no stability.

mod charts;
mod command;
mod document;
pub mod files;
mod format;
mod limits;
mod map;
mod page;
mod search;
mod sections;
mod shell;
mod style;
mod survival;
mod sweep;

pub use charts::chart::Chart;
pub use charts::selection::charts;
pub use command::{
    command_line, failure_command, path_argument, search_command, seed_sweep_command,
    set_program_name, set_repeated_option, shell_line, sweep_command,
};
pub use files::folder::{Folder, is_desktop_file, is_results_folder, listed_files};
pub use files::journal::Journal;
pub use files::json::json;
pub use files::output::{FileSet, OutputError, PendingFile, render_all, write_all};
pub use files::perfetto::PerfettoWriter;
pub use page::{data, page};
pub use search::{
    BaselineFailure, EarlyFailure, OutcomeKind, ReproductionFile, SavedSearch, SavedSearchError,
    SearchExtras, SearchHeader, SearchReport, search_files, search_json, search_text,
};
pub use sections::diagnosis::{
    diff_json, diff_text, when_files, when_json, when_text, why_json, why_metric_text, why_text,
};
pub use sections::headline::STORM_TITLE;
pub use sections::state::{history_json, history_text, state_json, state_text};
pub use sections::suite::{SuiteCase, suite_text};
pub use sections::summary::{SummaryExtras, impact_text, text};
pub use sections::timeline::timeline;
pub use shell::unescape_arguments;
pub use style::Style;
pub use survival::{SurvivalComparison, SurvivalGate, SurvivalHeader, SurvivalReport};
pub use sweep::{
    Comparison, LONG_TABLES, LongTable, ReadError, RowWriter, SweptScenario, Threshold, are_parts,
    compare_sweeps, is_measured, printed_name, read_sweep, read_unfinished_part, resume_rows,
    sweep_files, sweep_json, sweep_text, swept_suite_text, without_occurrence, write_long_tables,
};
