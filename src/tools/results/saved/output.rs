//! Writes an output folder so that it never contains a damaged or half-written file.
//!
//! Everything is rendered in memory first. Each file is then written under a temporary name next to
//! its destination, and synced. Only when all files are safely on disk are they renamed, which is
//! atomic. On any error the temporary files are removed, the files of an earlier run are left
//! unchanged, and the caller gets an [`OutputError`] (exit code 4 on the command line).
//!
//! Long files that are written incrementally, such as captures, use [`PendingFile`]. `Folder`
//! determines who owns the folder.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "writes output files")]

use super::folder::{MANIFEST, list, part_name};
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::{fmt, io};

/// The action reported when a folder cannot be created.
const CREATE: &str = "create the folder";

/// An error in writing output: the operation, its path, and the cause.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action} `{}`: {reason}", path.display())]
pub struct OutputError {
    /// The operation that failed, such as `create the folder`, `write` or `replace`.
    pub action: &'static str,
    /// The path of the file or folder.
    pub path: PathBuf,
    /// The underlying I/O error.
    #[source]
    pub reason: io::Error,
}

impl OutputError {
    /// Returns whether the error was caused only by the user's choice of output path. This is the
    /// case if the path is a file, or a folder that contains files that winstorm did not write or
    /// that another program has open.
    pub fn is_refusal(&self) -> bool {
        match self.reason.kind() {
            io::ErrorKind::DirectoryNotEmpty | io::ErrorKind::ResourceBusy => true,
            io::ErrorKind::AlreadyExists | io::ErrorKind::NotADirectory => self.action == CREATE,
            _ => false,
        }
    }

    /// Wraps an error from a writer that has its own error type.
    pub fn other(action: &'static str, path: &Path, error: &dyn fmt::Display) -> OutputError {
        failed(action, path)(io::Error::other(error.to_string()))
    }
}

/// The file system operations needed to write a set of output files. Tests substitute an
/// implementation that fails.
pub(crate) trait OutputDisk {
    fn create_dir(&mut self, path: &Path) -> io::Result<()>;
    fn is_dir(&self, path: &Path) -> bool;
    /// Returns whether another program has the file open in a way that prevents replacing it.
    fn is_in_use(&self, path: &Path) -> bool;
    /// Creates, writes and syncs a file, which must not exist yet.
    fn write_new(&mut self, path: &Path, bytes: &[u8]) -> io::Result<()>;
    fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()>;
    fn remove(&mut self, path: &Path) -> io::Result<()>;
    /// Removes a folder if it is empty.
    fn remove_empty_dir(&mut self, path: &Path);
}

pub(crate) struct RealDisk;

impl OutputDisk for RealDisk {
    fn create_dir(&mut self, path: &Path) -> io::Result<()> {
        std::fs::create_dir_all(path)
    }
    fn is_dir(&self, path: &Path) -> bool {
        path.is_dir()
    }
    #[cfg(windows)]
    fn is_in_use(&self, path: &Path) -> bool {
        use std::os::windows::fs::OpenOptionsExt;
        // Replacing a file requires the DELETE access right. Requesting it does not delete anything.
        const DELETE: u32 = 0x0001_0000;
        const ERROR_SHARING_VIOLATION: i32 = 32;
        let opened = File::options().access_mode(DELETE).open(path);
        opened.is_err_and(|error| error.raw_os_error() == Some(ERROR_SHARING_VIOLATION))
    }
    #[cfg(not(windows))]
    fn is_in_use(&self, _: &Path) -> bool {
        false
    }
    fn write_new(&mut self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let mut file = File::create_new(path)?;
        file.write_all(bytes)?;
        file.sync_all()
    }
    fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        std::fs::rename(from, to)
    }
    fn remove(&mut self, path: &Path) -> io::Result<()> {
        std::fs::remove_file(path)
    }
    fn remove_empty_dir(&mut self, path: &Path) {
        let _ = std::fs::remove_dir(path); // This fails if the folder has other files.
    }
}

pub(crate) fn failed<'a>(
    action: &'static str,
    path: &'a Path,
) -> impl Fn(io::Error) -> OutputError + 'a {
    move |reason| OutputError { action, path: path.to_path_buf(), reason }
}

/// Removes a file, succeeding if it does not exist.
pub(crate) fn remove(path: &Path) -> Result<(), OutputError> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(failed("remove", path)(error)),
        _ => Ok(()),
    }
}

/// Creates a folder and its parents.
pub(crate) fn create_dir(disk: &mut impl OutputDisk, dir: &Path) -> Result<(), OutputError> {
    disk.create_dir(dir).map_err(|e| {
        let reason = match e.kind() {
            io::ErrorKind::AlreadyExists | io::ErrorKind::NotADirectory => {
                io::Error::new(e.kind(), "a file with that name exists")
            }
            _ => e,
        };
        OutputError { action: CREATE, path: dir.to_path_buf(), reason }
    })
}

/// Fails if another program, typically a spreadsheet, has one of the files `names` in `dir` open.
pub(crate) fn ensure_not_in_use(
    disk: &impl OutputDisk,
    dir: &Path,
    names: &[String],
) -> Result<(), OutputError> {
    let mut paths = names.iter().map(|name| path_in(dir, name));
    let Some(path) = paths.find(|path| disk.is_in_use(path)) else { return Ok(()) };
    let why = "the file is open in another program; close that program and run the command again \
               (the earlier results are unchanged)";
    Err(failed("replace", &path)(io::Error::new(io::ErrorKind::ResourceBusy, why)))
}

/// Joins `dir` and `name`, which uses `/`, into a path with the system's own separators.
fn path_in(dir: &Path, name: &str) -> PathBuf {
    dir.join(name).components().collect()
}

/// A set of files that are written together.
pub(crate) struct Batch<'a> {
    /// The number that distinguishes this process from other processes writing into the same
    /// folder. Temporary file names include it.
    pub writer: u32,
    /// The files that an earlier command wrote, relative to the folder.
    pub old: &'a [String],
    /// The new files, as (relative name, contents).
    pub files: &'a [(String, Vec<u8>)],
    /// New files that have already been written under temporary names.
    pub pending: Vec<PendingFile>,
}

/// Writes either all of the files in `batch` into `dir`, or none of them.
///
/// The files are first written under temporary names. Then obsolete files are removed, the manifest
/// is renamed into place, and the other files follow. This order ensures that the manifest lists
/// every file in the folder, even if the process is interrupted.
pub(crate) fn write_batch(
    disk: &mut impl OutputDisk,
    dir: &Path,
    mut batch: Batch<'_>,
) -> Result<Vec<PathBuf>, OutputError> {
    batch.pending.iter_mut().try_for_each(PendingFile::complete)?;
    let pending = batch.pending.iter().map(|file| file.name.clone());
    let names: Vec<String> = pending.chain(batch.files.iter().map(|f| f.0.clone())).collect();
    let list = (MANIFEST.to_string(), list(&names).into_bytes());
    let files: Vec<&(String, Vec<u8>)> = [&list].into_iter().chain(batch.files).collect();
    let mut parts: Vec<(PathBuf, PathBuf)> = Vec::with_capacity(files.len());
    let outcome = write_parts(disk, dir, batch.writer, &files, &mut parts).and_then(|()| {
        // Check every file first, so that the folder never mixes old and new results.
        ensure_not_in_use(disk, dir, batch.old)?;
        for old in batch.old.iter().filter(|old| *old != MANIFEST && !names.contains(old)) {
            let path = path_in(dir, old);
            disk.remove(&path).map_err(failed("remove", &path))?;
            for folder in path.ancestors().skip(1).take(old.matches('/').count()) {
                disk.remove_empty_dir(folder);
            }
        }
        let rename = |(part, path): &(PathBuf, PathBuf)| {
            disk.rename(part, path).map_err(failed("replace", path))
        };
        parts.iter().try_for_each(rename)
    });
    if let Err(error) = outcome {
        for (part, _) in &parts {
            // Renamed parts are already gone, and only the first error is reported.
            let _ = disk.remove(part);
        }
        return Err(error);
    }
    let renamed = parts.into_iter().skip(1).map(|(_, path)| Ok(path));
    batch.pending.into_iter().map(PendingFile::commit).chain(renamed).collect()
}

/// Writes every file under its temporary name. `parts` receives the (temporary, final) paths, even
/// if a write fails.
fn write_parts(
    disk: &mut impl OutputDisk,
    dir: &Path,
    writer: u32,
    files: &[&(String, Vec<u8>)],
    parts: &mut Vec<(PathBuf, PathBuf)>,
) -> Result<(), OutputError> {
    for (name, bytes) in files {
        let path = path_in(dir, name);
        if let Some(folder) = path.parent() {
            create_dir(disk, folder)?;
        }
        if disk.is_dir(&path) {
            let reason =
                io::Error::new(io::ErrorKind::IsADirectory, "a folder with that name exists");
            return Err(OutputError { action: "write", path, reason });
        }
        let part = part_name(&path, writer);
        parts.push((part.clone(), path.clone()));
        disk.write_new(&part, bytes).map_err(failed("write", &path))?;
    }
    Ok(())
}

/// A file that appears under its name only when it is complete.
///
/// Data goes to a temporary file next to it, which `Folder::replace` syncs and renames. The
/// temporary file is removed if the value is dropped before that.
#[derive(Debug)]
pub struct PendingFile {
    /// The final name, relative to the output folder.
    name: String,
    path: PathBuf,
    part: PathBuf,
    /// The open temporary file, or `None` after the commit.
    file: Option<BufWriter<File>>,
}

impl PendingFile {
    pub(crate) fn create(dir: &Path, name: &str, writer: u32) -> Result<PendingFile, OutputError> {
        let path = path_in(dir, name);
        if let Some(folder) = path.parent() {
            create_dir(&mut RealDisk, folder)?;
        }
        let part = part_name(&path, writer);
        let file = File::create_new(&part).map_err(failed("write", &path))?;
        Ok(PendingFile { name: name.to_string(), path, part, file: Some(BufWriter::new(file)) })
    }

    /// Flushes and syncs everything written so far, so that only the rename can still fail.
    ///
    /// # Errors
    ///
    /// Returns an [`OutputError`] if the remaining data cannot be written.
    fn complete(&mut self) -> Result<(), OutputError> {
        let writer = self.file.as_mut().expect("not committed yet");
        let outcome = writer.flush().and_then(|()| writer.get_ref().sync_all());
        outcome.map_err(|reason| self.error(reason))
    }

    /// Completes the file, renames it, and returns its final path.
    ///
    /// # Errors
    ///
    /// Returns an [`OutputError`] if the last write or the rename fails. The temporary file is then
    /// removed.
    fn commit(mut self) -> Result<PathBuf, OutputError> {
        self.complete()?;
        std::fs::rename(&self.part, &self.path).map_err(|reason| self.error(reason))?;
        self.file = None;
        Ok(self.path.clone())
    }

    /// Converts the error of a failed write to an [`OutputError`] with this file's path.
    pub fn error(&self, reason: io::Error) -> OutputError {
        failed("write", &self.path)(reason)
    }
}

impl Write for PendingFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.as_mut().expect("not committed yet").write(bytes)
    }
    fn flush(&mut self) -> io::Result<()> {
        self.file.as_mut().expect("not committed yet").flush()
    }
}

impl Drop for PendingFile {
    fn drop(&mut self) {
        if let Some(writer) = self.file.take() {
            let _ = writer.into_parts(); // Discard the buffer without flushing it.
            let _ = std::fs::remove_file(&self.part);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::SortedMap;

    /// An in-memory file system whose n-th operation fails. A failing write leaves half of its
    /// bytes.
    #[derive(Default)]
    struct FailingDisk {
        files: SortedMap<PathBuf, Vec<u8>>,
        operations: usize,
        fails_at: usize,
        in_use: Option<PathBuf>,
    }

    impl FailingDisk {
        fn operate(&mut self) -> io::Result<()> {
            self.operations += 1;
            if self.operations == self.fails_at {
                return Err(io::Error::from(io::ErrorKind::StorageFull));
            }
            Ok(())
        }
    }

    impl OutputDisk for FailingDisk {
        fn create_dir(&mut self, _: &Path) -> io::Result<()> {
            self.operate()
        }
        fn is_dir(&self, _: &Path) -> bool {
            false
        }
        fn is_in_use(&self, path: &Path) -> bool {
            self.in_use.as_deref() == Some(path)
        }
        fn write_new(&mut self, path: &Path, bytes: &[u8]) -> io::Result<()> {
            let outcome = self.operate();
            let kept = if outcome.is_ok() { bytes.len() } else { bytes.len() / 2 };
            self.files.insert(path.to_path_buf(), bytes[..kept].to_vec());
            outcome
        }
        fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
            self.operate()?;
            let bytes = self.files.remove(from).ok_or(io::ErrorKind::NotFound)?;
            self.files.insert(to.to_path_buf(), bytes);
            Ok(())
        }
        fn remove(&mut self, path: &Path) -> io::Result<()> {
            self.files.remove(path).map(|_| ()).ok_or(io::ErrorKind::NotFound.into())
        }
        fn remove_empty_dir(&mut self, _: &Path) {}
    }

    #[test]
    fn a_file_that_is_open_in_another_program_leaves_the_folder_unchanged() {
        let (out, names) = (Path::new("out"), ["a", "obsolete", "runs.csv"].map(String::from));
        let old = SortedMap::from_iter(names.iter().map(|name| (out.join(name), b"old".to_vec())));
        let new = ["a", "runs.csv"].map(|name| (name.to_string(), b"new".to_vec()));
        let in_use = Some(out.join("runs.csv"));
        let mut disk = FailingDisk { files: old.clone(), in_use, ..FailingDisk::default() };
        let batch = Batch { writer: 1, old: &names, files: &new, pending: Vec::new() };
        let error = write_batch(&mut disk, out, batch).expect_err("runs.csv is in use");
        assert!(error.is_refusal() && error.to_string().contains("close that program"), "{error}");
        assert_eq!(disk.files, old);
    }

    #[test]
    fn no_failed_operation_leaves_a_partial_file() {
        let (out, names) = (Path::new("out"), ["a", "gone"].map(String::from));
        let old: SortedMap<PathBuf, Vec<u8>> =
            names.iter().map(|n| (out.join(n), format!("old {n}").into_bytes())).collect();
        let new = [("a".to_string(), b"new a".to_vec()), ("b/c".to_string(), b"new c".to_vec())];
        for fails_at in 1.. {
            let mut disk = FailingDisk { files: old.clone(), fails_at, ..FailingDisk::default() };
            let batch = Batch { writer: 1, old: &names, files: &new, pending: Vec::new() };
            let outcome = write_batch(&mut disk, out, batch);
            let list = disk.files.remove(&out.join(MANIFEST));
            for (path, bytes) in &disk.files {
                let name = path.strip_prefix("out").expect("inside").to_str().expect("ascii");
                let is_new = new.iter().any(|(n, b)| n == name && b == bytes);
                assert!(is_new || old.get(path) == Some(bytes), "{path:?} is {bytes:?}");
                let listed = list.as_ref().is_none_or(|list| {
                    String::from_utf8_lossy(list).lines().any(|line| line == name)
                });
                assert!(listed, "{name} is there and not in the list");
            }
            if disk.operations < fails_at {
                assert_eq!(outcome.expect("nothing failed").len(), 2);
                assert_eq!(disk.files.len(), 2, "and what was old is gone");
                assert_eq!(fails_at, 10, "three folders, three writes, three renames can fail");
                return;
            }
            assert!(outcome.expect_err("one failed").to_string().contains("cannot"));
            if fails_at <= 6 {
                assert_eq!(disk.files, old, "until all are written, nothing is replaced");
            }
        }
    }
}
