//! Reports on a search: the terminal summary, JSON, a table and a page.
//!
//! A search chooses its runs deliberately, so they are not a random sample. No report gives a
//! failure rate, and none says "all" unless every point was tried.

mod files;
mod result;
mod saved;
mod text;

pub(crate) use files::{SAVED_JOBS, SAVED_REPORT};
pub use files::{search_files, search_json};
pub use result::{OutcomeKind, ReproductionFile, SearchReport};
pub(crate) use saved::unfinished_search_message;
pub use saved::{BaselineFailure, SavedSearch, SavedSearchError, SearchHeader};
pub use text::{EarlyFailure, SearchExtras, search_text};
