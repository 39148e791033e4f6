//! Renders the results of runs and studies as summaries, charts, HTML pages and tables.
//!
//! The same result always produces the same bytes; the wall time is passed in. Statistics and the safe
//! writing of files are left to [`winstorm_results`].
//!
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `format`, `style` | clock times, titles and colors |
//! | `document`, `limits` | a report as data, its three renderers, and how much it may list |
//! | [`files`] | formats that other tools read: CSV, pcapng and Perfetto traces |
//! | `sections` | the text on one run: its summary, timeline, impact, state and diagnosis |
//! | `charts` | the contents, layout and drawing of charts |
//! | `map` | the layout and picture of the network |
//! | `sweep` | the summary, charts and tables of a sweep, and its comparison with a baseline |
//! | `page` | `report.html` of one run, and the data of the interactive pages |
//! | `run` | the output files of one run: its JSON, and the choice of its charts |
//! | `search`, `survival` | the reports on a search and on a survival table |
//!
//! This crate is internal to winstorm and promises no stability.

mod charts;
mod document;
pub mod files;
mod format;
mod limits;
mod map;
mod page;
mod run;
mod search;
mod sections;
mod style;
mod survival;
mod sweep;

pub use charts::chart::Chart;
pub use files::perfetto::PerfettoWriter;
pub use files::set::FileSet;
pub use page::{data, page};
pub use run::charts::charts;
pub use run::files::{render_all, when_files};
pub use run::json::json;
pub use search::{
    EarlyFailure, SearchExtras, reproduction_details, search_files, search_json, search_notes,
    search_statements, search_text,
};
pub use sections::diagnosis::{
    diff_json, diff_text, when_json, when_text, why_json, why_metric_text, why_text,
};
pub use sections::headline::STORM_TITLE;
pub use sections::state::{history_json, history_text, state_json, state_text};
pub use sections::suite::{SuiteCase, suite_text};
pub use sections::summary::{SummaryExtras, impact_text, text};
pub use sections::timeline::timeline;
pub use style::Style;
pub use survival::{SurvivalComparison, SurvivalReport};
pub use sweep::{
    Comparison, LONG_TABLES, LongTable, SweptScenario, sweep_files, sweep_json, sweep_text,
    swept_suite_text, write_long_tables,
};
