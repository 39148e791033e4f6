//! Whether the path of a database file still leads to the open file.
//!
//! An open file follows a rename and outlives its last name, so writing to it still succeeds. The
//! next start, however, opens whatever is at the path.

use super::restore::{sync_parent_dir, unused_path};
use super::store_file::{StoreFile, journal_path};
use nix::sys::stat::{FileStat, fstat, stat};
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// An open file, and the path at which the next start will look for it.
#[derive(Debug)]
pub(crate) struct Location {
    file: StoreFile,
    path: PathBuf,
    /// The status of the open file, for its device and inode number.
    opened: FileStat,
}

impl Location {
    /// Notes that `file` was opened at `path`.
    pub(crate) fn new(file: &StoreFile, path: &Path) -> io::Result<Location> {
        let opened = fstat(file.as_file())?;
        // A relative path would follow the working directory when that is moved. It must do if the
        // server's user may not search the directories above.
        let absolute = std::path::absolute(path).ok().filter(|absolute| absolute.exists());
        Ok(Location { file: file.clone(), path: absolute.unwrap_or(path.into()), opened })
    }

    /// Returns whether the path leads to the open file.
    pub(crate) fn is_in_place(&self) -> bool {
        let identity = |status: FileStat| (status.st_dev, status.st_ino);
        stat(&self.path).is_ok_and(|found| identity(found) == identity(self.opened))
    }

    /// Returns whether something other than the open file is at the path.
    fn is_taken(&self) -> bool {
        let found = self.path.symlink_metadata();
        !self.is_in_place() && !found.is_err_and(|error| error.kind() == ErrorKind::NotFound)
    }
}

/// Copies an open database and its journal to where a server can start from them, and returns the
/// path of that database. This is the original path, unless another file has taken the place of
/// either. No file is replaced.
///
/// No commit may end meanwhile, so that the copies are as after a power cut.
pub(crate) fn rescue(store: &Location, journal: &Location) -> io::Result<PathBuf> {
    let is_taken = store.is_taken() || journal.is_taken();
    let target = if is_taken { unused_path(&store.path, ".rescued") } else { store.path.clone() };
    // The journal comes first, because a server refuses a journal without its database.
    for (location, path) in [(journal, &journal_path(&target)), (store, &target)] {
        if is_taken || !location.is_in_place() {
            copy(&location.file, path)?;
        }
    }
    sync_parent_dir(&target)?;
    Ok(target)
}

/// Copies `file` durably to the new file `path`, which is removed again if that fails.
fn copy(file: &StoreFile, path: &Path) -> io::Result<()> {
    let mut target = fs::File::create_new(path)?;
    // All other access is positional, so the offset of the open file is still zero.
    let copied = io::copy(&mut file.as_file(), &mut target).and_then(|_| target.sync_all());
    copied.inspect_err(|_| drop(fs::remove_file(path)))
}
