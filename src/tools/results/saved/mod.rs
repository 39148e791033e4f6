//! Output folders, and the files from which an unfinished sweep, search or survival table resumes.

mod folder;
mod journal;
mod output;
mod rows;
mod search;
mod survival;
mod sweep_header;

pub use folder::{Folder, is_desktop_file, is_results_folder, listed_files};
pub use journal::Journal;
pub use output::{OutputError, PendingFile};
pub use rows::{
    ROWS, ReadError, RowWriter, all_rows, read_sweep, read_unfinished_part, resume_rows,
};
pub use search::{BaselineFailure, SAVED_REPORT, SavedSearch, SavedSearchError, SearchHeader};
pub use survival::SurvivalHeader;
pub use sweep_header::SweepHeader;
