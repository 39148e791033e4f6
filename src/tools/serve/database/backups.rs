//! The generations of `--backup`, and the checks that keep a backup from being replaced by a copy
//! of the wrong database.

use super::restore::{sync_parent_dir, unused_path};
use super::store_file::{StoreFile, append_to_path, backup_temp_path, has_content, journal_path};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};
use winstorm_base::{SimDuration, WallTime};
use winstorm_netbios::wins::{Backup, StoreError, find_id, identify, last_commit, verify_backup};

/// Returns the paths of all generations of `backup`, newest first.
pub fn backup_generations(backup: &Path) -> [PathBuf; 3] {
    ["", ".1", ".2"].map(|end| append_to_path(backup, end))
}

/// Returns the generations of `backup` that exist and are not empty, newest first.
pub(crate) fn existing_backups(backup: Option<&Path>) -> Vec<PathBuf> {
    let paths = backup.into_iter().flat_map(backup_generations);
    paths.filter(|path| has_content(path)).collect()
}

/// Returns the time at which the newest generation of `backup` was written.
pub(crate) fn newest_backup_time(backup: Option<&Path>) -> Option<WallTime> {
    let seconds = existing_backups(backup).first()?.metadata().ok()?.mtime();
    Some(WallTime(u64::try_from(seconds).ok()?.checked_mul(SimDuration::from_secs(1).0)?))
}

/// Checks that a backup can be written to `path`.
///
/// The check is made in advance because the first backup may not be due for a day, and a failure
/// could go unnoticed until the backup is needed. A full disk passes, because it must not keep the
/// server from starting.
pub(crate) fn check_backup_path(path: &Path) -> io::Result<()> {
    if backup_generations(path).iter().any(|path| path.is_dir()) {
        return Err(io::ErrorKind::IsADirectory.into());
    }
    // A running server may be writing to the temporary file itself.
    let beside = append_to_path(&backup_temp_path(path), &format!(".{}", std::process::id()));
    match StoreFile::replace(&beside).map_err(|error| (error.kind(), error)) {
        Ok(_) => fs::remove_file(beside),
        Err((io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded, _)) => Ok(()),
        Err((_, error)) => Err(error),
    }
}

/// Checks that the server can safely start if the database at `store` is lost, but a backup exists.
///
/// The check fails if the database and every generation of the backup are empty. Unless `restored` is
/// `true`, it also fails if nothing shows that the backup is this database's. One of the paths may then
/// be mistyped, and restoring would create a second database with the backup's ID.
pub(crate) fn check_not_lost(store: &Path, backup: &Path, restored: bool) -> Result<(), String> {
    let existing = backup_generations(backup).into_iter().find(|path| path.exists());
    let Some(existing) = existing else { return Ok(()) };
    let has_backup = !existing_backups(Some(backup)).is_empty();
    let is_empty = !has_content(store);
    let is_unconfirmed = has_backup && !restored && own_id(store) == DatabaseId::Unknown;
    let (store, existing) = (store.display(), existing.display());
    if is_empty && !has_backup {
        Err(format!(
            "--store {store} is missing or empty, and its backup {existing} is empty. To start \
             with a new database, remove the empty backups"
        ))
    } else if is_unconfirmed {
        Err(format!(
            "--store {store} is missing or unreadable, so nothing shows that {existing} is its \
             backup. Check both paths; if the database is lost, use --restored to restore the backup"
        ))
    } else {
        Ok(())
    }
}

/// The ID of the database in a file, as far as the file reveals it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum DatabaseId {
    Known(u64),
    /// The file is intact, but no server has given it an ID.
    Unassigned,
    /// The file is empty, is no database, or is damaged where its ID was.
    Unknown,
}

/// Returns the ID of the database `store`, from its journal if the file itself does not reveal it.
fn own_id(store: &Path) -> DatabaseId {
    match database_id(store) {
        Ok(DatabaseId::Unknown) | Err(_) => {
            database_id(&journal_path(store)).unwrap_or(DatabaseId::Unknown)
        }
        Ok(id) => id,
    }
}

fn database_id(path: &Path) -> Result<DatabaseId, StoreError> {
    let file = StoreFile::read_only(path)?;
    if let Some(id) = find_id(&file)? {
        return Ok(DatabaseId::Known(id));
    }
    Ok(match identify(&file) {
        Ok(Some(found)) => found.id.map_or(DatabaseId::Unassigned, DatabaseId::Known),
        _ => DatabaseId::Unknown,
    })
}

/// Returns an error if one of `backups` was made from a database other than `store`.
///
/// An intact backup without an ID is refused, because it may be the only copy of another database. A
/// backup that is unreadable or too damaged to identify is accepted, because it must not keep the server
/// from using an older one. [`rotate`] never overwrites such a file.
pub(crate) fn check_same_database(store: &Path, backups: &[PathBuf]) -> Result<(), String> {
    if backups.is_empty() {
        return Ok(());
    }
    let own = own_id(store);
    if own == DatabaseId::Unknown {
        return Ok(());
    }
    for path in backups {
        let copied = database_id(path).unwrap_or(DatabaseId::Unknown);
        let is_own = copied == own && own != DatabaseId::Unassigned;
        if !is_own && copied != DatabaseId::Unknown {
            return Err(format!(
                "{} is a backup of a different database and will not be overwritten",
                path.display()
            ));
        }
    }
    Ok(())
}

/// Fails if the newest readable one of `backups` has commits that `store` lacks.
pub(crate) fn check_not_behind(store: &Path, backups: &[PathBuf]) -> Result<(), String> {
    let last = |path: &Path| {
        let journal = StoreFile::read_or_empty(&journal_path(path)).ok()?;
        last_commit(&StoreFile::read_only(path).ok()?, &journal).ok()?
    };
    match (last(store), backups.iter().find_map(|path| Some((path, last(path)?)))) {
        (Some(own), Some((path, copied))) if copied > own => Err(format!(
            "{} is newer than the database and will not be overwritten without --restored",
            path.display()
        )),
        _ => Ok(()),
    }
}

/// Writes `backup` to a temporary file, reads it back, and then makes it the newest generation of
/// `path`. Returns the number of records.
pub(crate) fn write_backup(backup: Backup, path: &Path) -> Result<usize, String> {
    let beside = backup_temp_path(path);
    let file = StoreFile::replace(&beside).map_err(|error| error.to_string())?;
    let written = backup.write(file).map_err(|error| error.to_string()).and_then(|written| {
        read_back(&beside, written).map_err(|error| format!("verification failed: {error}"))?;
        // The check at startup does not cover a volume that was mounted later.
        check_same_database(&beside, &existing_backups(Some(path)))?;
        rotate(&beside, path).map_err(|error| error.to_string())?;
        Ok(written)
    });
    written.inspect_err(|_| drop(fs::remove_file(&beside)))
}

/// Checks that the backup at `path` holds `records` intact records.
fn read_back(path: &Path, records: usize) -> Result<(), StoreError> {
    // Evict the file from the page cache, so that the check reads the disk. This is only advice.
    #[cfg(target_os = "linux")]
    {
        use nix::fcntl::{PosixFadviseAdvice::POSIX_FADV_DONTNEED, posix_fadvise};
        let _ = posix_fadvise(fs::File::open(path)?, 0, 0, POSIX_FADV_DONTNEED);
    }
    verify_backup(StoreFile::read_only(path)?, records)
}

/// Makes the file `new` the newest backup by renaming it to `path`.
///
/// To make room, each existing backup is first renamed to the next older generation, up to the
/// first gap in the sequence. If there is no gap, the oldest backup is overwritten, or set aside if it
/// is not an intact backup. An interruption can leave a gap, but loses no other backup.
fn rotate(new: &Path, path: &Path) -> io::Result<()> {
    let paths = backup_generations(path);
    let gap = paths.iter().position(|path| !path.exists()).unwrap_or(paths.len() - 1);
    let oldest = &paths[gap];
    if has_content(oldest) && !is_intact_backup(oldest) {
        // The file may be all that is left of another database.
        let kept = unused_path(oldest, ".damaged");
        fs::rename(oldest, &kept)?;
        tracing::warn!(
            "{} is not an intact backup; it is kept as {}",
            oldest.display(),
            kept.display()
        );
    }
    for at in (0..gap).rev() {
        fs::rename(&paths[at], &paths[at + 1])?;
    }
    fs::rename(new, path)?;
    sync_parent_dir(path)
}

fn is_intact_backup(path: &Path) -> bool {
    let identity = StoreFile::read_only(path).ok().and_then(|file| identify(&file).ok()?);
    identity.is_some_and(|identity| identity.is_backup)
}
