//! Keeps a command that creates a database from replacing a file.

use std::fs;
use std::path::Path;
use winstorm_console::Exit;
use winstorm_serve::journal_path;

/// Fails if a new database cannot be created at `path`, because a file exists there or another
/// database left its journal behind.
pub(crate) fn ensure_new_database(path: &Path) -> Result<(), Exit> {
    let journal = journal_path(path);
    let why = if fs::symlink_metadata(path).is_ok() {
        format!("{} already exists", path.display())
    } else if fs::metadata(&journal).is_ok_and(|found| found.len() > 0) {
        format!("{} is left over from another database", journal.display())
    } else {
        return Ok(());
    };
    Err(usage_error!("{why}; specify a new file name"))
}
