//! Replaces a damaged database with its backup (Q167806).

use super::store_file::{StoreFile, append_to_path, has_content, journal_path};
use crate::platform::sync_folder;
use std::path::{Path, PathBuf};
use std::{fs, io};
use winstorm_console::folder_of;
use winstorm_netbios::wins::{self, RestoreSummary, StoreError, StoreOptions};

/// The result of [`restore`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Restored {
    /// The contents of the new database.
    pub summary: RestoreSummary,
    /// The path at which the damaged file is kept. Its journal is kept next to it. Empty files are not
    /// kept.
    pub kept: PathBuf,
}

/// Replaces the damaged database `store` with one built from `backup` and from the later commits that
/// are still in its journal.
///
/// The caller must hold the lock on the damaged file. Even if the process is interrupted, `store`
/// afterwards names either the damaged file with its journal or the complete new database.
///
/// # Errors
///
/// Returns an error if the backup is unusable or a file cannot be read or written. Both originals
/// are then unchanged.
pub fn restore(
    store: &Path,
    backup: &Path,
    options: &StoreOptions,
) -> Result<Restored, StoreError> {
    let io = |error: io::Error| StoreError::Io(error.to_string());
    let journal = journal_path(store);
    let part = append_to_path(store, ".restoring");
    let summary = wins::restore(
        &StoreFile::read_only(store).map_err(io)?,
        &StoreFile::read_or_empty(&journal).map_err(io)?,
        StoreFile::read_only(backup).map_err(io)?,
        StoreFile::replace(&part).map_err(io)?,
        options,
    );
    let summary = summary.inspect_err(|_| drop(fs::remove_file(&part)))?;
    let kept = unused_path(store, ".damaged");
    let moved = || {
        // Link the damaged file under a second name first, so that a database exists at every
        // moment. Move its journal last: the new database already contains the journal's changes,
        // and the damaged one is useless without it.
        if has_content(store) {
            fs::hard_link(store, &kept)?;
        }
        fs::rename(&part, store)?;
        sync_parent_dir(store)?;
        if has_content(&journal) {
            fs::rename(&journal, journal_path(&kept))?;
        }
        sync_parent_dir(store)
    };
    moved().map_err(io)?;
    Ok(Restored { summary, kept })
}

/// Returns `store` with `end` appended, and also a number if that path is in use, so that files
/// that were set aside earlier are not replaced.
pub fn unused_path(store: &Path, end: &str) -> PathBuf {
    let mut names = (1u32..).map(|number| match number {
        1 => append_to_path(store, end),
        _ => append_to_path(store, &format!("{end}-{number}")),
    });
    let is_free = |path: &PathBuf| !path.exists() && !journal_path(path).exists();
    names.find(is_free).expect("one of the numbered names is free")
}

/// Makes the entries of the directory that contains `file` durable.
///
/// # Errors
///
/// Returns an error if the directory cannot be synced.
pub(crate) fn sync_parent_dir(file: &Path) -> io::Result<()> {
    sync_folder(folder_of(file))
}
