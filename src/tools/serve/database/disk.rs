//! Database files that outlast a full or failing disk.
//!
//! `redb` refuses further use after an I/O error, and so does the journal. A [`RetryingFile`]
//! therefore hides errors from both: it repeats a failed operation until it succeeds, and reports
//! the failure through the [`Disk`]. To the store, a full disk looks like a slow one. The files
//! receive the same bytes in the same order as without the failure, so crash recovery and replay
//! are unaffected.
//!
//! Opening the database writes too, but must not delay the answers. From the first failure during
//! startup, writes are kept in memory instead, and [`Disk::write_backlog`] performs them later.
//!
//! A sync also waits while the database or its journal is not at its path. Nothing is therefore
//! acknowledged that the next start would not find.

use super::location::{Location, rescue};
use super::store_file::StoreFile;
use redb::{BackendError, StorageBackend};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use winstorm_netbios::wins::Overlay;

/// The time between attempts at a failed operation, and between checks of the paths.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// The error while a path does not lead to its open file.
const DISPLACED: &str = "the database or its journal was moved, deleted or replaced";

/// The state of the disk that holds a database and its journal, shared by all threads.
#[derive(Debug, Default)]
pub(crate) struct Disk {
    /// Whether startup is over, so that operations may wait for the disk.
    may_wait: AtomicBool,
    /// The writes that startup could not perform, in order. Their size is bounded by that of the
    /// database.
    backlog: Mutex<Vec<(RetryingFile, Change<Vec<u8>>)>>,
    /// The number of operations that are being retried. A backlog counts as one.
    failing: AtomicU64,
    last_error: Mutex<String>,
    /// The database and its journal. The references are weak, because a file keeps its lock while
    /// it is open, and a restore at startup opens the files again.
    files: Mutex<Vec<Weak<FileState>>>,
    /// Whether the last check found one of `files` missing from its path.
    is_displaced: AtomicBool,
    errors: AtomicU64,
    begun: AtomicU64,
    ended: AtomicU64,
}

/// A database or journal file on a [`Disk`]. Clones share the file.
#[derive(Clone, Debug)]
pub(crate) struct RetryingFile(Arc<FileState>);

#[derive(Debug)]
struct FileState {
    file: StoreFile,
    location: Location,
    disk: Arc<Disk>,
    /// The file's contents including the backlog, while there is one.
    overlay: Mutex<Option<Overlay<StoreFile>>>,
    unsynced: Mutex<Unsynced>,
}

/// The changes to a file since its last successful sync: at most one commit or checkpoint.
///
/// Linux may discard them when a sync fails, and then report success for the next sync. They must
/// therefore be written again.
#[derive(Debug, Default)]
struct Unsynced {
    changes: Vec<Change<std::ops::Range<usize>>>,
    bytes: Vec<u8>,
    may_be_lost: bool,
}

/// An operation that modifies a file. `D` holds the data of a write.
#[derive(Copy, Clone, Debug)]
enum Change<D> {
    Write(u64, D),
    SetLen(u64),
    Sync,
}

impl Disk {
    /// Returns the reason why the database cannot be written, if there is one.
    pub(crate) fn error(&self) -> Option<String> {
        if self.is_displaced() {
            return Some(DISPLACED.to_string());
        }
        (self.failing.load(SeqCst) > 0).then(|| lock(&self.last_error).clone())
    }

    /// Returns whether the last [`Disk::check_paths`] failed.
    pub(crate) fn is_displaced(&self) -> bool {
        self.is_displaced.load(SeqCst)
    }

    /// Checks that the database and its journal are at their paths, and returns `true` if so. This
    /// can block, like any access to the disk.
    pub(super) fn check_paths(&self) -> bool {
        let is_in_place =
            self.watched(|| self.open_files().iter().all(|open| open.location.is_in_place()));
        self.is_displaced.store(!is_in_place, SeqCst);
        is_in_place
    }

    /// Copies a displaced database, and returns the path of the copy. See [`rescue`].
    pub(crate) fn rescue(&self) -> io::Result<PathBuf> {
        match &self.open_files()[..] {
            [store, journal] => rescue(&store.location, &journal.location),
            _ => Err(io::Error::other("the database is no longer open")),
        }
    }

    fn open_files(&self) -> Vec<Arc<FileState>> {
        lock(&self.files).iter().filter_map(Weak::upgrade).collect()
    }

    /// Returns the number of failed attempts so far.
    pub(crate) fn errors(&self) -> u64 {
        self.errors.load(SeqCst)
    }

    /// Returns the number of operations that have ended, or `None` if none is in progress. The disk
    /// hangs if this number stays the same.
    pub(crate) fn progress(&self) -> Option<u64> {
        let ended = self.ended.load(SeqCst);
        (self.begun.load(SeqCst) > ended).then_some(ended)
    }

    /// Ends startup, and blocks until the writes that startup could not perform are done.
    pub(crate) fn write_backlog(&self) {
        self.may_wait.store(true, SeqCst);
        let backlog = std::mem::take(&mut *lock(&self.backlog));
        for (RetryingFile(state), change) in &backlog {
            self.retry(|| lock(&state.unsynced).apply(change.map(Vec::as_slice), &state.file));
            *lock(&state.overlay) = None;
        }
        self.failing.fetch_sub(u64::from(!backlog.is_empty()), SeqCst);
    }

    /// Runs `operation` so that [`Disk::progress`] shows if it hangs.
    fn watched<T>(&self, operation: impl FnOnce() -> T) -> T {
        self.begun.fetch_add(1, SeqCst);
        let result = operation();
        self.ended.fetch_add(1, SeqCst);
        result
    }

    /// Runs `operation` once, and returns whether it succeeded.
    fn attempt(&self, operation: impl FnOnce() -> io::Result<()>) -> bool {
        let Err(error) = self.watched(operation) else { return true };
        self.errors.fetch_add(1, SeqCst);
        *lock(&self.last_error) = error.to_string();
        false
    }

    /// Runs `operation` until it succeeds.
    fn retry(&self, mut operation: impl FnMut() -> io::Result<()>) {
        if self.attempt(&mut operation) {
            return;
        }
        self.failing.fetch_add(1, SeqCst);
        while !self.attempt(&mut operation) {
            std::thread::sleep(RETRY_INTERVAL);
        }
        self.failing.fetch_sub(1, SeqCst);
    }
}

impl RetryingFile {
    /// Puts `file`, which was opened at `path`, on `disk`. A database must precede its journal.
    pub(crate) fn new(file: StoreFile, path: &Path, disk: &Arc<Disk>) -> io::Result<RetryingFile> {
        let location = Location::new(&file, path)?;
        let (overlay, unsynced) = Default::default();
        let state = Arc::new(FileState { file, location, disk: disk.clone(), overlay, unsynced });
        lock(&disk.files).push(Arc::downgrade(&state));
        Ok(RetryingFile(state))
    }

    fn change(&self, change: Change<&[u8]>) -> Result<(), BackendError> {
        let FileState { file, disk, overlay, unsynced, .. } = &*self.0;
        let apply = || lock(unsynced).apply(change, file);
        if disk.may_wait.load(SeqCst) {
            disk.retry(apply);
            // The check follows the sync, so a file that is moved later takes the data with it.
            while matches!(change, Change::Sync) && !disk.check_paths() {
                std::thread::sleep(RETRY_INTERVAL);
            }
            return Ok(());
        }
        let mut backlog = lock(&disk.backlog);
        if backlog.is_empty() {
            if disk.attempt(apply) {
                return Ok(());
            }
            disk.failing.fetch_add(1, SeqCst);
        }
        backlog.push((self.clone(), change.map(|data| data.to_vec())));
        match &mut *lock(overlay) {
            Some(overlay) => change.apply(overlay),
            none => change.apply(none.insert(Overlay::new(file.clone())?)),
        }
    }
}

impl StorageBackend for RetryingFile {
    fn len(&self) -> Result<u64, BackendError> {
        if let Some(overlay) = &*lock(&self.0.overlay) {
            return overlay.len();
        }
        let mut len = 0;
        self.0.inspect(|file| Ok(file.len().map(|found| len = found)?))?;
        Ok(len)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        if let Some(overlay) = &*lock(&self.0.overlay) {
            return overlay.read(offset, out);
        }
        Ok(self.0.inspect(|file| Ok(file.read(offset, out)?))?)
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.change(Change::SetLen(len))
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.change(Change::Sync)
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.change(Change::Write(offset, data))
    }
}

impl FileState {
    /// Runs an operation that only reads. It is not retried during startup, when there is nothing
    /// to serve yet, or if the file is truncated, which waiting cannot repair.
    fn inspect(&self, mut read: impl FnMut(&StoreFile) -> io::Result<()>) -> io::Result<()> {
        if !self.disk.may_wait.load(SeqCst) {
            return read(&self.file);
        }
        let mut result = Ok(());
        self.disk.retry(|| match read(&self.file) {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => {
                result = Err(error);
                Ok(())
            }
            other => other,
        });
        result
    }
}

impl Unsynced {
    /// Applies `change` to `file`, after any changes that a failed sync may have lost.
    fn apply(&mut self, change: Change<&[u8]>, file: &impl StorageBackend) -> io::Result<()> {
        let Unsynced { changes, bytes, may_be_lost } = self;
        if *may_be_lost {
            for change in changes.iter() {
                change.map(|range| &bytes[range.clone()]).apply(file)?;
            }
            *may_be_lost = false;
        }
        let is_sync = matches!(change, Change::Sync);
        change.apply(file).inspect_err(|_| *may_be_lost = is_sync)?;
        if is_sync {
            *self = Unsynced::default();
        } else {
            changes.push(change.map(|data| {
                bytes.extend_from_slice(data);
                bytes.len() - data.len()..bytes.len()
            }));
        }
        Ok(())
    }
}

impl<D> Change<D> {
    fn map<'a, T>(&'a self, convert: impl FnOnce(&'a D) -> T) -> Change<T> {
        match self {
            Change::Write(offset, data) => Change::Write(*offset, convert(data)),
            Change::SetLen(len) => Change::SetLen(*len),
            Change::Sync => Change::Sync,
        }
    }
}

impl Change<&[u8]> {
    fn apply(self, file: &impl StorageBackend) -> Result<(), BackendError> {
        match self {
            Change::Write(offset, data) => file.write(offset, data),
            Change::SetLen(len) => file.set_len(len),
            Change::Sync => file.sync_data(),
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file that logs the offsets of its writes, and whose first sync fails.
    #[derive(Debug, Default)]
    struct FailingSync {
        writes: Mutex<Vec<u64>>,
        has_failed: AtomicBool,
    }

    impl StorageBackend for FailingSync {
        fn len(&self) -> Result<u64, BackendError> {
            Ok(0)
        }
        fn read(&self, _: u64, _: &mut [u8]) -> Result<(), BackendError> {
            Ok(())
        }
        fn set_len(&self, _: u64) -> Result<(), BackendError> {
            Ok(())
        }
        fn sync_data(&self) -> Result<(), BackendError> {
            if self.has_failed.swap(true, SeqCst) {
                Ok(())
            } else {
                Err(io::Error::other("failed").into())
            }
        }
        fn write(&self, offset: u64, _: &[u8]) -> Result<(), BackendError> {
            lock(&self.writes).push(offset);
            Ok(())
        }
    }

    #[test]
    fn writes_are_repeated_after_a_failed_sync() {
        let (disk, file, mut unsynced) =
            (Disk::default(), FailingSync::default(), Unsynced::default());
        let write = |offset| Change::Write(offset, &b"data"[..]);
        for change in [write(1), write(2), Change::Sync, write(3), Change::Sync] {
            disk.retry(|| unsynced.apply(change, &file));
        }
        assert_eq!(*lock(&file.writes), [1, 2, 1, 2, 3]);
        assert_eq!((disk.errors(), disk.error()), (1, None));
    }
}
