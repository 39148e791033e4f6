//! Files that appear under their names only when they are complete.

use crate::error::{OutputError, failed};
use crate::fingerprint::{Fingerprint, Fingerprinting};
use std::fs::{self, File, Permissions};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};
use tempfile::{Builder, TempPath};

/// A file that is being written under a hidden name beside its destination. Dropping it removes it.
#[derive(Debug)]
pub struct PendingFile {
    path: PathBuf,
    // Declared before `part`, because Windows cannot remove an open file.
    writer: BufWriter<Fingerprinting<File>>,
    part: TempPath,
}

/// A file that is on the disk, but still has its hidden name. Dropping it removes it.
#[derive(Debug)]
pub struct CompleteFile {
    path: PathBuf,
    part: TempPath,
    fingerprint: Fingerprint,
}

impl PendingFile {
    /// Begins the file `path`, and creates its folder if necessary. The hidden name ends in `.TAG.part`,
    /// by which the caller can find what a killed process has left.
    ///
    /// # Errors
    ///
    /// Fails if the folder or the hidden file cannot be created.
    pub fn create(path: &Path, tag: &str) -> Result<PendingFile, OutputError> {
        PendingFile::create_with(path, tag, None)
    }

    /// Like [`PendingFile::create`], for a file that never has more than the permissions `at_most`.
    pub(crate) fn create_with(
        path: &Path,
        tag: &str,
        at_most: Option<&Permissions>,
    ) -> Result<PendingFile, OutputError> {
        let folder = folder_of(path);
        create_folder(folder)?;
        // The builder's own way of creating a file would make it private to the user.
        let created = Builder::new()
            .prefix(".")
            .suffix(&format!(".{tag}.part"))
            .make_in(folder, |part| create_new(part, at_most));
        let (file, part) = created.map_err(failed("write", path))?.into_parts();
        let writer = BufWriter::new(Fingerprinting::new(file));
        Ok(PendingFile { path: path.to_path_buf(), writer, part })
    }

    pub(crate) fn set_permissions(&self, permissions: Permissions) -> io::Result<()> {
        self.writer.get_ref().inner.set_permissions(permissions)
    }

    /// Converts the error of a failed write to an [`OutputError`] with this file's path.
    pub fn error(&self, reason: io::Error) -> OutputError {
        failed("write", &self.path)(reason)
    }

    /// Syncs and closes the file, so that only its renaming can still fail.
    ///
    /// # Errors
    ///
    /// Fails if the remaining data cannot be written.
    pub fn complete(mut self) -> Result<CompleteFile, OutputError> {
        let synced = self.writer.flush().and_then(|()| self.writer.get_ref().inner.sync_all());
        synced.map_err(|reason| self.error(reason))?;
        let fingerprint = self.writer.get_ref().fingerprint;
        Ok(CompleteFile { path: self.path, part: self.part, fingerprint })
    }
}

impl Write for PendingFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.writer.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}

impl CompleteFile {
    /// Returns the path that the file is going to have.
    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn fingerprint(&self) -> Fingerprint {
        self.fingerprint
    }

    /// Gives the file its name, and atomically replaces any file of that name.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be renamed.
    pub fn replace(self) -> Result<(), OutputError> {
        self.part.persist(&self.path).map_err(|error| failed("replace", &self.path)(error.error))
    }

    /// Gives the file its name, unless something else has taken that name.
    pub(crate) fn create(self) -> Result<(), OutputError> {
        let renamed = self.part.persist_noclobber(&self.path);
        renamed.map_err(|error| failed("write", &self.path)(error.error))
    }
}

#[cfg(unix)]
fn create_new(path: &Path, at_most: Option<&Permissions>) -> io::Result<File> {
    use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
    let mode = at_most.map_or(0o666, Permissions::mode);
    File::options().write(true).create_new(true).mode(mode).open(path)
}

#[cfg(not(unix))]
fn create_new(path: &Path, _: Option<&Permissions>) -> io::Result<File> {
    File::create_new(path)
}

/// Creates a folder and its parents.
///
/// # Errors
///
/// Fails if that is not possible. A file in the way is a [refusal](OutputError::is_refusal).
pub fn create_folder(folder: &Path) -> Result<(), OutputError> {
    const ACTION: &str = "create the folder";
    fs::create_dir_all(folder).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists | ErrorKind::NotADirectory => {
            OutputError::refusal(ACTION, folder, "a file with that name exists")
        }
        _ => failed(ACTION, folder)(error),
    })
}

/// Returns the folder that contains `file`.
pub fn folder_of(file: &Path) -> &Path {
    file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}
