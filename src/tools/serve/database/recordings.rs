//! The files of `--record`. Each start begins a new recording, and keeps the earlier one.
//!
//! Earlier recordings are called `FILE.1`, `FILE.2` and so on, and are never removed. Only an idle one
//! is replaced, so that a loop of restarts does not fill the disk with copies of the database.

use super::restore::sync_parent_dir;
use super::store_file::{append_to_path, has_content};
use crate::options::ServeError;
use nix::sys::stat::{SFlag, stat};
use std::ffi::OsString;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use winstorm_wins_common::record::{Recorder, Recording};

/// Checks that `path` is a file, a pipe or a character device, or does not exist.
pub(crate) fn check_recording_path(path: &Path) -> Result<(), ServeError> {
    let Ok(found) = path.symlink_metadata() else { return Ok(()) };
    if found.is_file() || is_stream(path) {
        return Ok(());
    }
    let what = if found.is_symlink() { "a link" } else { "not a file" };
    let why = format!("--record: {} is {what}; specify the path of a file", path.display());
    Err(ServeError::Settings(vec![why]))
}

/// Checks that a recording could begin at `path`, without beginning one.
pub(crate) fn try_recording_path(path: &Path) -> Result<(), ServeError> {
    check_recording_path(path)?;
    if is_stream(path) {
        return Ok(());
    }
    let part = part_path(path);
    let tried = create_part(&part).and_then(|_| fs::remove_file(part));
    tried.map_err(|error| ServeError::Record(path.into(), error))
}

/// Begins a recording at `path` by passing its file to `start`. If that fails, whatever was at `path`
/// is still there.
pub(crate) fn begin_recording(
    path: &Path,
    start: impl FnOnce(File) -> io::Result<Recorder>,
) -> io::Result<Recorder> {
    if is_stream(path) {
        return start(File::options().write(true).open(path)?);
    }
    if let Ok(earlier) = File::open(path)
        && let Err(TryLockError::WouldBlock) = earlier.try_lock()
    {
        return Err(io::Error::other("another server is recording to this file"));
    }
    let part = part_path(path);
    let begun = create_part(&part).and_then(start).and_then(|recorder| {
        keep_earlier(path)?;
        fs::rename(&part, path)?;
        sync_parent_dir(path)?;
        Ok(recorder)
    });
    begun.inspect_err(|_| drop(fs::remove_file(&part)))
}

/// Returns whether `path` leads to a pipe or a character device, which holds no earlier recording.
fn is_stream(path: &Path) -> bool {
    let kind = stat(path).map(|found| SFlag::from_bits_truncate(found.st_mode) & SFlag::S_IFMT);
    kind == Ok(SFlag::S_IFIFO) || kind == Ok(SFlag::S_IFCHR)
}

/// Returns the path of a recording until its beginning is complete. The name is hidden, so that an
/// audit of the directory skips what a crash leaves behind.
fn part_path(path: &Path) -> PathBuf {
    let parts = [".".as_ref(), path.file_name().unwrap_or_default(), ".winstorm-new".as_ref()];
    path.with_file_name(OsString::from_iter(parts))
}

/// Creates and locks the file `part`, in place of one that a crash has left behind.
fn create_part(part: &Path) -> io::Result<File> {
    match fs::remove_file(part) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let file = File::create_new(part)?;
    file.try_lock()?;
    Ok(file)
}

/// Gives the recording at `path` the first unused number, unless there is none or it is idle.
fn keep_earlier(path: &Path) -> io::Result<()> {
    if !has_content(path) {
        return Ok(());
    }
    if Recording::read(path).is_ok_and(Recording::is_idle) {
        tracing::info!("replacing the recording {}, which has no traffic", path.display());
        return Ok(());
    }
    let mut numbered = (1u64..).map(|number| append_to_path(path, &format!(".{number}")));
    let kept = numbered.find(|name| name.symlink_metadata().is_err()).expect("a number is free");
    fs::rename(path, &kept)?;
    tracing::info!("the earlier recording is kept as {}", kept.display());
    Ok(())
}
