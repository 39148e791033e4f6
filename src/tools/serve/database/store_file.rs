//! The database file and its journal. Both stay locked while open, because two servers would
//! corrupt a shared store.

use crate::platform::{EMPTY_FILE, read_exact_at, write_all_at};
use redb::{BackendError, StorageBackend};
use std::ffi::OsString;
use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_netbios::wins::StoreError;

/// An open database or journal file. Clones share the file handle.
#[derive(Clone, Debug)]
pub struct StoreFile {
    file: Arc<File>,
}

/// Returns the path of the journal, which is next to the database `store`.
pub fn journal_path(store: &Path) -> PathBuf {
    append_to_path(store, ".journal")
}

/// Returns the temporary path to which a backup is written before it is renamed.
pub fn backup_temp_path(backup: &Path) -> PathBuf {
    append_to_path(backup, ".new")
}

/// Returns `path` with `end` appended to its file name.
pub(crate) fn append_to_path(path: &Path, end: &str) -> PathBuf {
    [path.as_os_str(), end.as_ref()].into_iter().collect::<OsString>().into()
}

/// Returns `true` if `path` exists and is not empty.
pub(crate) fn has_content(path: &Path) -> bool {
    path.metadata().is_ok_and(|metadata| metadata.len() > 0)
}

impl StoreFile {
    /// Opens and locks a file, creating it if it does not exist.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::InUse`] if another process holds the lock, and [`StoreError::Io`] if
    /// the file cannot be opened.
    pub fn open(path: &Path) -> Result<StoreFile, StoreError> {
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(false);
        let file = options.open(path).map_err(|error| StoreError::Io(error.to_string()))?;
        match file.try_lock() {
            Ok(()) => Ok(StoreFile { file: Arc::new(file) }),
            Err(TryLockError::WouldBlock) => Err(StoreError::InUse),
            Err(TryLockError::Error(error)) => Err(StoreError::Io(error.to_string())),
        }
    }

    pub(super) fn as_file(&self) -> &File {
        &self.file
    }

    /// Opens a file for reading, treating a missing file as empty.
    ///
    /// # Errors
    ///
    /// Returns an error if the file exists but cannot be read.
    pub fn read_or_empty(path: &Path) -> io::Result<StoreFile> {
        match StoreFile::read_only(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                StoreFile::read_only(Path::new(EMPTY_FILE))
            }
            opened => opened,
        }
    }

    /// Opens a file for reading without locking it.
    ///
    /// # Errors
    ///
    /// Returns an error if the file does not exist or cannot be read.
    pub fn read_only(path: &Path) -> io::Result<StoreFile> {
        Ok(StoreFile { file: Arc::new(File::open(path)?) })
    }

    /// Creates an empty file, truncating any existing one.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be created.
    pub fn replace(path: &Path) -> io::Result<StoreFile> {
        let mut options = OpenOptions::new();
        let file = options.read(true).write(true).create(true).truncate(true).open(path)?;
        Ok(StoreFile { file: Arc::new(file) })
    }

    /// Creates a file that must not exist yet.
    ///
    /// # Errors
    ///
    /// Returns an error if the file exists or cannot be created.
    pub fn create_new(path: &Path) -> io::Result<StoreFile> {
        Ok(StoreFile { file: Arc::new(File::create_new(path)?) })
    }
}

impl StorageBackend for StoreFile {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.file.metadata()?.len())
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        Ok(read_exact_at(&self.file, out, offset)?)
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        Ok(self.file.set_len(len)?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(self.file.sync_data()?)
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        Ok(write_all_at(&self.file, data, offset)?)
    }
}
