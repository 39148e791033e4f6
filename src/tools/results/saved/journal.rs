//! The journals in which a sweep or search saves each result as it arrives, so that it can resume.
//!
//! A journal is a header line that identifies the work, followed by one line for each result. Every
//! process appends only to a journal that it has created. A restarted task can therefore work beside
//! a predecessor that is still running, and a kill damages at most the last line.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "saves progress")]

use super::folder::Folder;
use super::output::{OutputError, failed, remove};
use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use winstorm_base::sorted_by_key;

/// The start of a journal's file name, which is followed by a number.
const PREFIX: &str = "unfinished-";
const SUFFIX: &str = ".jsonl";
/// The maximum number of journals in one folder. Each attempt that does not finish leaves one.
const JOURNALS_MAX: u32 = 1000;

/// The journal of this process.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    file: File,
}

impl Journal {
    /// Creates a journal in `folder` that starts with the line `header`.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written, or if the folder has too many journals.
    pub fn create(folder: &Folder, header: &str) -> Result<Journal, OutputError> {
        for number in 1..=JOURNALS_MAX {
            let path = folder.path().join(format!("{PREFIX}{number}{SUFFIX}"));
            match File::create_new(&path) {
                Ok(file) => {
                    let mut journal = Journal { path, file };
                    journal.append(header)?;
                    return Ok(journal);
                }
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) => return Err(failed("write", &path)(error)),
            }
        }
        Err(folder.refused("it contains too many unfinished attempts (the limit is 1,000)"))
    }

    /// Returns the text of each journal in `dir`, up to the end of its last complete line. Journals
    /// without a complete header are left out.
    ///
    /// # Errors
    ///
    /// Returns an error if a journal cannot be read.
    pub fn read_all(dir: &Path) -> Result<Vec<String>, OutputError> {
        let mut texts = Vec::new();
        for path in journals_in(dir) {
            texts.extend(complete_lines(&path)?);
        }
        Ok(texts)
    }

    /// Appends `line`, which ends with a newline.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn append(&mut self, line: &str) -> Result<(), OutputError> {
        self.file.write_all(line.as_bytes()).map_err(failed("write", &self.path))
    }

    /// Removes this journal and those that `folder` had when it was opened. Call this only after the
    /// results have been written.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be removed.
    pub fn remove(self, folder: &Folder) -> Result<(), OutputError> {
        for path in folder.journals().iter().chain([&self.path]) {
            remove(path)?;
        }
        Ok(())
    }
}

/// Returns whether `name` is the file name of a journal.
pub(super) fn is_journal(name: &str) -> bool {
    let number = name.strip_prefix(PREFIX).and_then(|rest| rest.strip_suffix(SUFFIX));
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Returns the paths of the journals in `dir`, sorted. A folder that cannot be read has none.
pub(super) fn journals_in(dir: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        let is_file = entry.file_type().is_ok_and(|kind| kind.is_file());
        if is_file && is_journal(&entry.file_name().to_string_lossy()) {
            paths.push(entry.path());
        }
    }
    sorted_by_key(paths, PathBuf::clone)
}

/// Returns the text at `path` up to its last newline, or `None` if there is no complete line.
pub(crate) fn complete_lines(path: &Path) -> Result<Option<String>, OutputError> {
    let bytes = match fs::read(path) {
        Ok(bytes) => bytes,
        // Another process may have finished the work and removed the file.
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(failed("read", path)(error)),
    };
    let end = bytes.iter().rposition(|&byte| byte == b'\n');
    Ok(end.map(|end| String::from_utf8_lossy(&bytes[..=end]).into_owned()))
}
