//! Output folders, the formats of their files, and the journals from which an unfinished sweep, search
//! or survival table resumes.

mod contents;
mod folder;
mod format;
mod journal;
mod lock;
mod manifest;
mod migration;
mod output;
mod rows;
mod search;
mod source;
mod survival;
mod sweep_header;
mod work;

pub use contents::is_desktop_file;
pub use folder::{Folder, OutputFolder, Purpose};
pub use format::{Format, ReadError};
pub use journal::Journal;
pub use manifest::{Manifest, is_results_folder};
pub use rows::{RowWriter, all_rows, is_journal_of, read_sweep, read_unfinished, resume_rows};
pub use search::{BaselineFailure, ResumedSearch, SavedSearch, SavedSearchError, SearchHeader};
pub use source::{Source, new_folder_beside};
pub use survival::SurvivalHeader;
pub use sweep_header::SweepHeader;
pub use winstorm_files::{OutputError, PendingFile};
pub use work::{Work, WorkKind};
