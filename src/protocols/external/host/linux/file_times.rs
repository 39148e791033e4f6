//! Gives the files of a host simulated modification times.
//!
//! The kernel marks every file that a program modifies with the real time. At the end of a turn, those
//! marks are replaced by the time of the turn.

use nix::fcntl::AT_FDCWD;
use nix::sys::stat::{UtimensatFlags, utimensat};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fs, io};
use winstorm_base::{SortedMap, WallTime};

/// The time by which the clock of a file system can lag behind the real clock.
const LAG_MAX: Duration = Duration::from_millis(20);

pub(super) struct FileTimes {
    /// The real time before which no file of the host was modified.
    created: WallTime,
    /// The simulated times by inode. They are needed only if a scenario takes place today.
    assigned: SortedMap<u64, WallTime>,
    /// The times that programs see in place of real ones, by inode. Files outside the host's folder
    /// stay here, because their real times must not be changed.
    substitutes: SortedMap<u64, WallTime>,
}

impl FileTimes {
    pub(super) fn new() -> FileTimes {
        FileTimes {
            created: wall_time(SystemTime::now() - LAG_MAX),
            assigned: SortedMap::new(),
            substitutes: SortedMap::new(),
        }
    }

    /// Returns whether the kernel has given `time` to the file `inode` during this run.
    pub(super) fn is_real(&self, inode: u64, time: WallTime) -> bool {
        (self.created..=wall_time(SystemTime::now())).contains(&time)
            && self.assigned.get(&inode) != Some(&time)
    }

    pub(super) fn note_write(&mut self, inode: u64, now: WallTime) {
        self.substitutes.insert(inode, now);
    }

    /// Returns the time to report for a file that has a real one: that of its last write, or else
    /// the time at which a program first looked at it.
    pub(super) fn substitute(&mut self, inode: u64, now: WallTime) -> WallTime {
        *self.substitutes.entry(inode).or_insert(now)
    }

    /// Sets the modification time of `path`, without following a symbolic link.
    pub(super) fn set(&mut self, path: &Path, time: WallTime) -> io::Result<()> {
        let value = Duration::from_nanos(time.0).into();
        utimensat(AT_FDCWD, path, &value, &value, UtimensatFlags::NoFollowSymlink)?;
        if time >= self.created {
            self.assigned.insert(fs::symlink_metadata(path)?.ino(), time);
        }
        Ok(())
    }

    /// Replaces the real times of `paths`, and of everything below them, by `now`.
    pub(super) fn replace_real(
        &mut self,
        mut paths: Vec<PathBuf>,
        now: WallTime,
    ) -> io::Result<()> {
        while let Some(path) = paths.pop() {
            // The program may have removed a folder, or taken away the permission to read it.
            let Ok(file) = fs::symlink_metadata(&path) else { continue };
            if file.is_dir()
                && let Ok(entries) = fs::read_dir(&path)
            {
                paths.extend(entries.flatten().map(|entry| entry.path()));
            }
            self.substitutes.remove(&file.ino());
            if self.is_real(file.ino(), wall_time(file.modified()?)) {
                self.set(&path, now)?;
            }
        }
        Ok(())
    }
}

pub(super) fn wall_time(time: SystemTime) -> WallTime {
    WallTime(time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_nanos() as u64)
}
