//! Reports on a search: the terminal summary, JSON, a table and a page.
//!
//! A search chooses its runs deliberately, so they are not a random sample. No report gives a
//! failure rate, and none says "all" unless every point was tried.

mod files;
mod text;
mod wording;

pub use files::{search_files, search_json};
pub use text::{EarlyFailure, SearchExtras, search_text};
pub use wording::{reproduction_details, search_notes, search_statements};
