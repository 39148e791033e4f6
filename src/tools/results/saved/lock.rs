//! The locks by which several processes share an output folder.
//!
//! Each process has a writer number, which it holds with a lock while it lives and puts in the names of
//! its temporary files. Process IDs would not work, because they are all 1 in containers. The lock with
//! the number 0 is held only while a process examines or changes what the folder has.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "locks output folders")]

use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

/// The maximum number of processes that can write into one folder.
const WRITERS_MAX: u32 = 1000;
/// The number of the lock that gives one process the whole folder.
const EXCLUSIVE: u32 = 0;

/// A locked file, which is removed when the value is dropped.
#[derive(Debug)]
pub(super) struct Lock {
    pub number: u32,
    path: PathBuf,
    _file: File,
}

impl Lock {
    /// Takes the first free writer number in `dir`.
    pub(super) fn writer(dir: &Path) -> io::Result<Lock> {
        for number in 1..=WRITERS_MAX {
            let path = lock_path(dir, number);
            let file = open_lock(&path)?;
            match file.try_lock() {
                // The previous holder may have removed the file after it was opened here.
                Ok(()) if is_same_file(&file, &path) => {
                    return Ok(Lock { number, path, _file: file });
                }
                Ok(()) | Err(TryLockError::WouldBlock) => {}
                Err(TryLockError::Error(error)) => return Err(error),
            }
        }
        Err(io::Error::other("too many processes are writing to the folder (the limit is 1,000)"))
    }

    /// Waits until no other process examines or changes `dir`.
    pub(super) fn exclusive(dir: &Path) -> io::Result<Lock> {
        let path = lock_path(dir, EXCLUSIVE);
        loop {
            let file = open_lock(&path)?;
            file.lock()?;
            if is_same_file(&file, &path) {
                return Ok(Lock { number: EXCLUSIVE, path, _file: file });
            }
        }
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.path);
    }
}

/// Returns the writer number of a temporary file or lock, or `None` for any other name.
pub(super) fn writer_of(name: &str) -> Option<u32> {
    let name = name.strip_prefix('.')?;
    let name = name.strip_suffix(".part").or_else(|| name.strip_suffix(".lock"))?;
    name.rsplit_once('.')?.1.parse().ok()
}

/// Returns `true` if the writer process with the number `writer` is no longer running, that is, its
/// lock file in `dir` is missing or unlocked.
pub(super) fn is_gone(dir: &Path, writer: u32) -> bool {
    match File::open(lock_path(dir, writer)) {
        Ok(file) => file.try_lock().is_ok(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

fn lock_path(dir: &Path, number: u32) -> PathBuf {
    dir.join(format!(".writer.{number}.lock"))
}

/// Opens the lock file at `path`, creating it if necessary. Never creates or changes a file through
/// a symbolic link, even if the link appears after the folder was checked.
fn open_lock(path: &Path) -> io::Result<File> {
    loop {
        match File::create_new(path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            created => return created,
        }
        if path.is_symlink() {
            return Err(io::Error::other("the lock file is a symbolic link"));
        }
        match OpenOptions::new().write(true).open(path) {
            // The previous holder has just removed the file.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            opened => return opened,
        }
    }
}

#[cfg(unix)]
fn is_same_file(file: &File, path: &Path) -> bool {
    use std::os::unix::fs::MetadataExt;
    let (open, there) = (file.metadata(), std::fs::metadata(path));
    matches!((open, there), (Ok(a), Ok(b)) if (a.dev(), a.ino()) == (b.dev(), b.ino()))
}

#[cfg(not(unix))]
fn is_same_file(_: &File, path: &Path) -> bool {
    path.exists()
}
