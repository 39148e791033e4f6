//! The generations of `--backup`, and the checks that keep a backup from being replaced by a copy
//! of the wrong database.

use super::restore::sync_parent_dir;
use super::store_file::{StoreFile, append_to_path, backup_temp_path, journal_path};
use std::path::{Path, PathBuf};
use std::{fs, io};
use winstorm_netbios::wins::{Backup, identify, last_commit};

/// Returns the paths of all generations of `backup`, newest first.
pub fn backup_generations(backup: &Path) -> [PathBuf; 3] {
    ["", ".1", ".2"].map(|end| append_to_path(backup, end))
}

/// Returns the generations of `backup` that exist and are not empty, newest first.
pub(super) fn existing_backups(backup: Option<&Path>) -> Vec<PathBuf> {
    let paths = backup.into_iter().flat_map(backup_generations);
    paths.filter(|path| path.metadata().is_ok_and(|file| file.len() > 0)).collect()
}

/// Checks that a backup can be written to `path`. The first backup may not be due for a day, and a
/// failure would go unnoticed until the backup is needed.
pub(super) fn check_backup_path(path: &Path) -> io::Result<()> {
    if backup_generations(path).iter().any(|path| path.is_dir()) {
        return Err(io::ErrorKind::IsADirectory.into());
    }
    let beside = backup_temp_path(path);
    StoreFile::replace(&beside)?;
    fs::remove_file(beside)
}

/// Fails if one of `backups` was made from a database other than `store`. Files that are too
/// damaged to tell, and backups from before databases had IDs, pass.
pub(super) fn check_same_database(store: &Path, backups: &[PathBuf]) -> Result<(), String> {
    let identity = |path: &Path| identify(&StoreFile::read_only(path).ok()?).ok()?;
    let Some(own) = identity(store) else { return Ok(()) };
    let is_other =
        |path: &&PathBuf| identity(path).is_some_and(|it| it.id.is_some() && it.id != own.id);
    backups.iter().find(is_other).map_or(Ok(()), |other| {
        Err(format!("{} is a backup of another database, and is not replaced", other.display()))
    })
}

/// Fails if the newest readable one of `backups` has commits that `store` lacks.
pub(super) fn check_not_behind(store: &Path, backups: &[PathBuf]) -> Result<(), String> {
    let last = |path: &Path| {
        let journal = StoreFile::read_or_empty(&journal_path(path)).ok()?;
        last_commit(&StoreFile::read_only(path).ok()?, &journal).ok()?
    };
    match (last(store), backups.iter().find_map(|path| Some((path, last(path)?)))) {
        (Some(own), Some((path, copied))) if copied > own => Err(format!(
            "{} is newer than the database, and is not replaced without --restored",
            path.display()
        )),
        _ => Ok(()),
    }
}

/// Writes `backup` to a temporary file, then makes it the newest generation of `path`. Returns the
/// number of records.
pub(super) fn write_backup(backup: Backup, path: &Path) -> Result<usize, String> {
    let beside = backup_temp_path(path);
    let written = StoreFile::replace(&beside)
        .map_err(|error| error.to_string())
        .and_then(|file| backup.write(file).map_err(|error| error.to_string()))?;
    // The check at startup does not cover a volume that was mounted later.
    check_same_database(&beside, &existing_backups(Some(path)))?;
    rotate(&beside, path).map_err(|error| error.to_string())?;
    Ok(written)
}

/// Renames `new` to `path`. Older generations move down as far as the first gap; without a gap, the
/// oldest is dropped. An interruption leaves a gap and loses nothing else.
fn rotate(new: &Path, path: &Path) -> io::Result<()> {
    let paths = backup_generations(path);
    let gap = paths.iter().position(|path| !path.exists()).unwrap_or(paths.len() - 1);
    for at in (0..gap).rev() {
        fs::rename(&paths[at], &paths[at + 1])?;
    }
    fs::rename(new, path)?;
    sync_parent_dir(path)
}
