//! The database's file and its journal, locked for as long as they are open: two servers on one store would
//! ruin it.

use super::platform::{EMPTY_FILE, read_exact_at, write_all_at};
use redb::StorageBackend;
use std::ffi::OsString;
use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_base::Digest;
use winstorm_netbios::wins::StoreError;

/// Read at a time when the whole file is read.
const CHUNK_BYTES: usize = 1 << 16;

/// An open file of a database. Clones share it.
#[derive(Clone, Debug)]
pub struct StoreFile {
    file: Arc<File>,
}

/// Where the journal of a database lies: beside it.
pub fn journal_path(store: &Path) -> PathBuf {
    beside(store, ".journal")
}

/// Where a backup is written before it takes its place.
pub fn backup_part(backup: &Path) -> PathBuf {
    beside(backup, ".new")
}

/// The path with a longer name.
pub(super) fn beside(path: &Path, end: &str) -> PathBuf {
    [path.as_os_str(), end.as_ref()].into_iter().collect::<OsString>().into()
}

/// The folder that a file is in.
pub fn folder_of(file: &Path) -> &Path {
    file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

impl StoreFile {
    /// Opens the file and locks it; creates it if there is none.
    ///
    /// # Errors
    /// It cannot be opened, or another program holds its lock.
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

    /// Opens and locks a file that is there.
    ///
    /// # Errors
    /// As [`StoreFile::open`], and when there is no such file.
    pub fn open_existing(path: &Path) -> Result<StoreFile, StoreError> {
        match path.is_file() {
            true => StoreFile::open(path),
            false => Err(StoreError::Io("no such file".into())),
        }
    }

    /// Opens a file only to read it, or an empty one if there is none.
    ///
    /// # Errors
    /// It is there and cannot be read.
    pub fn read_or_empty(path: &Path) -> io::Result<StoreFile> {
        match StoreFile::read_only(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                StoreFile::read_only(Path::new(EMPTY_FILE))
            }
            opened => opened,
        }
    }

    /// Opens a file only to read it; nothing is locked.
    ///
    /// # Errors
    /// It is not there, or cannot be read.
    pub fn read_only(path: &Path) -> io::Result<StoreFile> {
        Ok(StoreFile { file: Arc::new(File::open(path)?) })
    }

    /// Makes an empty file, also in the place of one that is there.
    ///
    /// # Errors
    /// It cannot be made.
    pub fn replace(path: &Path) -> io::Result<StoreFile> {
        let mut options = OpenOptions::new();
        let file = options.read(true).write(true).create(true).truncate(true).open(path)?;
        Ok(StoreFile { file: Arc::new(file) })
    }

    /// Makes a new file; one that is there already is an error.
    ///
    /// # Errors
    /// It exists, or cannot be made.
    pub fn create_new(path: &Path) -> io::Result<StoreFile> {
        Ok(StoreFile { file: Arc::new(File::create_new(path)?) })
    }

    /// Length and digest of its content.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn digest(&self) -> io::Result<(u64, u64)> {
        let (mut digest, mut length) = (Digest::default(), 0);
        self.read_all(|bytes| {
            length += bytes.len() as u64;
            digest.fold_bytes(bytes);
            Ok(())
        })?;
        Ok((length, digest.value()))
    }

    /// Shows the whole file to `take`, piece by piece.
    ///
    /// # Errors
    /// The file cannot be read, or `take` fails.
    pub fn read_all(&self, mut take: impl FnMut(&[u8]) -> io::Result<()>) -> io::Result<()> {
        let mut chunk = vec![0; CHUNK_BYTES];
        let length = self.len()?;
        for at in (0..length).step_by(CHUNK_BYTES) {
            // Whole pieces, whatever the system gives at a time: digests are reckoned by piece.
            let piece = &mut chunk[..(length - at).min(CHUNK_BYTES as u64) as usize];
            self.read(at, piece)?;
            take(piece)?;
        }
        Ok(())
    }
}

/// The digest of a file with these bytes.
pub(super) fn digest_of(bytes: &[u8]) -> u64 {
    let mut digest = Digest::default();
    bytes.chunks(CHUNK_BYTES).for_each(|chunk| digest.fold_bytes(chunk));
    digest.value()
}

impl StorageBackend for StoreFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        read_exact_at(&self.file, out, offset)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        write_all_at(&self.file, data, offset)
    }
}
