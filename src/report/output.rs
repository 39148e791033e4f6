//! Writing an output folder so that nobody ever finds a damaged or half-written file in it.
//!
//! Everything is drawn in memory first. Then each file is written beside its final place under a temporary
//! name and synced; only when all of them are safe on the disk are they renamed, which a file system does
//! whole or not at all. On any error the temporary files are removed, files of an earlier run stay as they
//! were, and the caller gets an [`OutputError`] (exit code 4 on the command line).
//!
//! Long files that are made bit by bit, such as captures, go through [`PendingFile`]. Whose the folder is,
//! [`Folder`] finds out.

use super::folder::{Folder, LIST, list, part_name};
use super::sweep::run_files;
use super::{Chart, charts, json_pretty, page, timeline};
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::{fmt, io};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::RunResult;

/// What was tried where a folder could not be made.
const CREATE: &str = "create the folder";

/// An output that could not be written: what was tried, on which path, and why not.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action} `{}`: {reason}", path.display())]
pub struct OutputError {
    /// What was tried: `create the folder`, `write`, `replace`.
    pub action: &'static str,
    /// On which path.
    pub path: PathBuf,
    /// What the operating system said.
    #[source]
    pub reason: io::Error,
}

impl OutputError {
    /// Whether nothing is wrong but what was asked for: the folder is somebody else's, or a file.
    pub fn is_refusal(&self) -> bool {
        match self.reason.kind() {
            io::ErrorKind::DirectoryNotEmpty => true,
            io::ErrorKind::AlreadyExists | io::ErrorKind::NotADirectory => self.action == CREATE,
            _ => false,
        }
    }

    /// An error of a writer that has kinds of its own.
    pub fn other(action: &'static str, path: &Path, error: &dyn fmt::Display) -> OutputError {
        failed(action, path)(io::Error::other(error.to_string()))
    }
}

/// Draws everything and writes it into `dir`, which is created if missing; returns the paths written.
///
/// The folder gets `summary.json`, `report.html`, `timeline.txt`, the tables of `docs/tables.md`,
/// `rows.jsonl` (what `winstorm chart` compares) and, for each chart, `charts/NAME.svg` and
/// `charts/NAME.png`. `wall_s` is how many seconds the run took.
///
/// # Errors
/// [`OutputError`] for the first thing that failed; no file is damaged or half-written then.
pub fn write_all(
    dir: &Path,
    result: &RunResult,
    wall_s: Option<f64>,
) -> Result<Vec<PathBuf>, OutputError> {
    Folder::open_finished(dir)?.replace(&render_all(result, None, wall_s), Vec::new())
}

/// The files of [`write_all`] as names relative to the folder and their bytes; `plan` is for the [`page()`].
pub fn render_all(
    result: &RunResult,
    plan: Option<&Plan>,
    wall_s: Option<f64>,
) -> Vec<(String, Vec<u8>)> {
    let charts = charts(result);
    let mut files = vec![
        ("report.html".to_string(), page(result, plan, &charts).into_bytes()),
        ("summary.json".to_string(), json_pretty(result, wall_s).into_bytes()),
        ("timeline.txt".to_string(), timeline(result).into_bytes()),
    ];
    files.extend(run_files(result));
    files.extend(charts.iter().flat_map(Chart::files));
    files
}

/// What a batch needs of a file system; tests put a failing one in its place.
pub(super) trait OutputDisk {
    fn create_dir(&mut self, path: &Path) -> io::Result<()>;
    fn is_dir(&self, path: &Path) -> bool;
    /// Creates, writes and syncs a file that must not exist.
    fn write_new(&mut self, path: &Path, bytes: &[u8]) -> io::Result<()>;
    fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()>;
    fn remove(&mut self, path: &Path) -> io::Result<()>;
    /// Removes a folder if nothing is in it any more.
    fn remove_empty_dir(&mut self, path: &Path);
}

pub(super) struct RealDisk;

impl OutputDisk for RealDisk {
    fn create_dir(&mut self, path: &Path) -> io::Result<()> {
        std::fs::create_dir_all(path)
    }
    fn is_dir(&self, path: &Path) -> bool {
        path.is_dir()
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
        let _ = std::fs::remove_dir(path); // it holds other files, and stays
    }
}

pub(super) fn failed<'a>(
    action: &'static str,
    path: &'a Path,
) -> impl Fn(io::Error) -> OutputError + 'a {
    move |reason| OutputError { action, path: path.to_path_buf(), reason }
}

/// Removes a file; gone already is as good.
///
/// # Errors
/// It stays.
pub fn remove(path: &Path) -> Result<(), OutputError> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(failed("remove", path)(error)),
        _ => Ok(()),
    }
}

/// Creates a folder and those above it.
pub(super) fn create_dir(disk: &mut impl OutputDisk, dir: &Path) -> Result<(), OutputError> {
    disk.create_dir(dir).map_err(|e| {
        let reason = match e.kind() {
            io::ErrorKind::AlreadyExists | io::ErrorKind::NotADirectory => {
                io::Error::new(e.kind(), "there is a file in its place")
            }
            _ => e,
        };
        OutputError { action: CREATE, path: dir.to_path_buf(), reason }
    })
}

/// What is written at a time.
pub(super) struct Batch<'a> {
    /// The number that the temporary names carry.
    pub writer: u32,
    /// What an earlier command wrote, relative to the folder.
    pub old: &'a [String],
    /// The new files.
    pub files: &'a [(String, Vec<u8>)],
    /// New files whose bytes are on the disk already.
    pub pending: Vec<PendingFile>,
}

/// Writes all files or none. What is old and not new goes before anything gets its name, and the list of the
/// folder comes first, so that whatever is interrupted, the list names all that is there.
pub(super) fn write_batch(
    disk: &mut impl OutputDisk,
    dir: &Path,
    mut batch: Batch<'_>,
) -> Result<Vec<PathBuf>, OutputError> {
    batch.pending.iter_mut().try_for_each(PendingFile::complete)?;
    let pending = batch.pending.iter().map(|file| file.name.clone());
    let names: Vec<String> = pending.chain(batch.files.iter().map(|f| f.0.clone())).collect();
    let list = (LIST.to_string(), list(&names).into_bytes());
    let files: Vec<&(String, Vec<u8>)> = [&list].into_iter().chain(batch.files).collect();
    let mut parts: Vec<(PathBuf, PathBuf)> = Vec::with_capacity(files.len());
    let outcome = write_parts(disk, dir, batch.writer, &files, &mut parts).and_then(|()| {
        for old in batch.old.iter().filter(|old| *old != LIST && !names.contains(old)) {
            let path = dir.join(old);
            disk.remove(&path).map_err(failed("remove", &path))?;
            if let Some(folder) = path.parent().filter(|folder| *folder != dir) {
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
            let _ = disk.remove(part); // those renamed are gone already; the first error is the one to tell
        }
        return Err(error);
    }
    let mut paths = Vec::with_capacity(names.len());
    for file in batch.pending {
        paths.push(file.commit()?);
    }
    paths.extend(parts.into_iter().skip(1).map(|(_, path)| path));
    Ok(paths)
}

/// Writes every file under its temporary name; `parts` has those and the final ones, even when one fails.
fn write_parts(
    disk: &mut impl OutputDisk,
    dir: &Path,
    writer: u32,
    files: &[&(String, Vec<u8>)],
    parts: &mut Vec<(PathBuf, PathBuf)>,
) -> Result<(), OutputError> {
    for (name, bytes) in files {
        let path = dir.join(name);
        if let Some(folder) = path.parent() {
            create_dir(disk, folder)?;
        }
        if disk.is_dir(&path) {
            let reason =
                io::Error::new(io::ErrorKind::IsADirectory, "there is a folder in its place");
            return Err(OutputError { action: "write", path, reason });
        }
        let part = part_name(&path, writer);
        parts.push((part.clone(), path.clone()));
        disk.write_new(&part, bytes).map_err(failed("write", &path))?;
    }
    Ok(())
}

/// A file that appears under its name only when it is complete: bytes go to a temporary file beside it,
/// which [`Folder::replace`] syncs and renames, and which is removed if that never happens.
#[derive(Debug)]
pub struct PendingFile {
    /// Relative to the output folder.
    name: String,
    path: PathBuf,
    part: PathBuf,
    /// `None` after the commit.
    file: Option<BufWriter<File>>,
}

impl PendingFile {
    pub(super) fn create(dir: &Path, name: &str, writer: u32) -> Result<PendingFile, OutputError> {
        let path = dir.join(name);
        if let Some(folder) = path.parent() {
            create_dir(&mut RealDisk, folder)?;
        }
        let part = part_name(&path, writer);
        let file = File::create_new(&part).map_err(failed("write", &path))?;
        Ok(PendingFile { name: name.to_string(), path, part, file: Some(BufWriter::new(file)) })
    }

    /// Brings everything written so far to the disk, so that nothing but the rename can fail any more.
    ///
    /// # Errors
    /// [`OutputError`] if the last bytes could not be written.
    pub fn complete(&mut self) -> Result<(), OutputError> {
        let writer = self.file.as_mut().expect("not committed yet");
        let outcome = writer.flush().and_then(|()| writer.get_ref().sync_all());
        outcome.map_err(|reason| self.error(reason))
    }

    /// Makes the file whole under its name and returns that.
    ///
    /// # Errors
    /// [`OutputError`] if the last bytes or the rename failed; the temporary file is removed then.
    fn commit(mut self) -> Result<PathBuf, OutputError> {
        self.complete()?;
        std::fs::rename(&self.part, &self.path).map_err(|reason| self.error(reason))?;
        self.file = None;
        Ok(self.path.clone())
    }

    /// The error that a failed write means, with the path in it.
    pub fn error(&self, reason: io::Error) -> OutputError {
        OutputError { action: "write", path: self.path.clone(), reason }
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
            let _ = writer.into_parts(); // drop what was not written; the file goes anyway
            let _ = std::fs::remove_file(&self.part);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    /// A file system in memory whose n-th operation fails: a failing write leaves half of its bytes.
    #[derive(Default)]
    struct FailingDisk {
        files: BTreeMap<PathBuf, Vec<u8>>,
        operations: usize,
        fails_at: usize,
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
    fn whichever_operation_fails_every_file_is_whole_old_or_absent() {
        let (out, names) = (Path::new("out"), ["a", "gone"].map(String::from));
        let old: BTreeMap<PathBuf, Vec<u8>> =
            names.iter().map(|n| (out.join(n), format!("old {n}").into_bytes())).collect();
        let new = [("a".to_string(), b"new a".to_vec()), ("b/c".to_string(), b"new c".to_vec())];
        for fails_at in 1.. {
            let mut disk = FailingDisk { files: old.clone(), operations: 0, fails_at };
            let batch = Batch { writer: 1, old: &names, files: &new, pending: Vec::new() };
            let outcome = write_batch(&mut disk, out, batch);
            let list = disk.files.remove(&out.join(LIST));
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
