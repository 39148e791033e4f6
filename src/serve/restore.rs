//! A backup in the place of a damaged database (Q167806).

use super::platform::sync_folder;
use super::store_file::{StoreFile, beside, folder_of, journal_path};
use std::path::{Path, PathBuf};
use std::{fs, io};
use winstorm_netbios::wins;
use winstorm_netbios::wins::{StoreError, StoreOptions};

/// Puts a database made of the backup where the damaged one is, with everything newer that is intact in the
/// damaged one and its journal: what was answered since the backup is there. Returns how many records it
/// has, and the name under which the damaged file is kept; its journal is kept beside it.
///
/// The caller holds the lock of the damaged file. Whatever happens in between, under the database's name
/// there is afterwards the damaged file with its journal, or the whole new one.
///
/// # Errors
/// The backup cannot be used, or a file cannot be read or written. Both originals are then as they were.
pub fn restore(
    store: &Path,
    backup: &Path,
    options: &StoreOptions,
) -> Result<(u64, PathBuf), StoreError> {
    let io = |error: io::Error| StoreError::Io(error.to_string());
    let journal = journal_path(store);
    let part = beside(store, ".restoring");
    let records = wins::restore(
        &StoreFile::read_only(store).map_err(io)?,
        &StoreFile::read_or_empty(&journal).map_err(io)?,
        StoreFile::read_only(backup).map_err(io)?,
        StoreFile::replace(&part).map_err(io)?,
        options,
    );
    let records = records.inspect_err(|_| drop(fs::remove_file(&part)))?;
    let kept = free_name(store);
    let moved = || {
        // The damaged file gets a second name first, so that at no moment there is none. Its journal goes
        // last: the new database has everything in it, and the damaged one is nothing without it.
        fs::hard_link(store, &kept)?;
        fs::rename(&part, store)?;
        sync_names(store)?;
        if journal.exists() {
            fs::rename(&journal, journal_path(&kept))?;
        }
        sync_names(store)
    };
    moved().map_err(io)?;
    Ok((records, kept))
}

/// A name for a damaged database that no earlier one has: somebody may still want to look into that.
fn free_name(store: &Path) -> PathBuf {
    let mut names = (1u32..).map(|number| match number {
        1 => beside(store, ".damaged"),
        _ => beside(store, &format!(".damaged-{number}")),
    });
    let is_free = |path: &PathBuf| !path.exists() && !journal_path(path).exists();
    names.find(is_free).unwrap_or_default()
}

/// Makes the names in a file's folder durable.
///
/// # Errors
/// The folder cannot be synced.
pub fn sync_names(file: &Path) -> io::Result<()> {
    sync_folder(folder_of(file))
}
