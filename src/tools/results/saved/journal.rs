//! The journals in which a sweep, search or survival table saves each result as it arrives, so that it
//! can resume.
//!
//! A journal is a header line that identifies the work, followed by one line for each result. Every
//! process appends only to a journal that it has created. A restarted task can therefore work beside
//! a predecessor that is still running, and a kill damages at most the last line.

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "saves progress")]

use super::folder::Folder;
use super::format::Format;
use super::output::remove;
use super::work::{Work, WorkKind};
use serde::Serialize;
use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use winstorm_base::sorted_by_key;
use winstorm_files::{OutputError, failed};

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
    /// The journals of earlier attempts, whose results this process has taken over.
    earlier: Vec<PathBuf>,
}

/// The first line of a journal.
#[derive(Serialize)]
struct Header<'a, T> {
    work: &'a Work,
    #[serde(flatten)]
    definition: &'a T,
}

impl Journal {
    /// Creates a journal of `work` in `folder`, whose first line also has the fields of `definition`.
    /// Returns it with the texts of the earlier journals. `is_same_work` tells whether such a text, of the
    /// same build and command, has the same definition.
    ///
    /// # Errors
    ///
    /// Fails if the folder has other unfinished work or too many journals, or if a journal cannot be read
    /// or written.
    pub fn begin(
        folder: &Folder,
        work: &Work,
        definition: &impl Serialize,
        is_same_work: &dyn Fn(&str) -> bool,
    ) -> Result<(Journal, Vec<String>), OutputError> {
        // Of two commands that begin at once, the second must see the journal of the first.
        let _exclusive = folder.lock_exclusively()?;
        let earlier = journals_in(folder.path());
        let texts = Journal::read_all(folder.path())?;
        let is_same_command = |old: Work| old.kind == work.kind && old.build == work.build;
        for text in &texts {
            if !(Work::of_journal(text).is_some_and(is_same_command) && is_same_work(text)) {
                return Err(folder.refused_as_unfinished(text, Some(work)));
            }
        }

        let format = match work.kind {
            WorkKind::Sweep => Format::Rows,
            WorkKind::Search => Format::SearchJobs,
            WorkKind::Survive => Format::SurvivalCases,
        };
        for number in 1..=JOURNALS_MAX {
            let path = folder.path().join(format!("{PREFIX}{number}{SUFFIX}"));
            match File::create_new(&path) {
                Ok(file) => {
                    let mut journal = Journal { path, file, earlier };
                    journal.append(&format.line(&Header { work, definition }))?;
                    return Ok((journal, texts));
                }
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) => return Err(failed("write", &path)(error)),
            }
        }
        Err(folder.refused("it contains too many unfinished attempts (the limit is 1,000)"))
    }

    /// Returns whether `dir` has a journal.
    pub fn is_in(dir: &Path) -> bool {
        !journals_in(dir).is_empty()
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

    /// Removes this journal and those that it has resumed. Call this only after the results
    /// have been written.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be removed.
    pub fn remove(self) -> Result<(), OutputError> {
        for path in self.earlier.iter().chain([&self.path]) {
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
fn journals_in(dir: &Path) -> Vec<PathBuf> {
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
fn complete_lines(path: &Path) -> Result<Option<String>, OutputError> {
    let bytes = match fs::read(path) {
        Ok(bytes) => bytes,
        // Another process may have finished the work and removed the file.
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(failed("read", path)(error)),
    };
    let end = bytes.iter().rposition(|&byte| byte == b'\n');
    Ok(end.map(|end| String::from_utf8_lossy(&bytes[..=end]).into_owned()))
}
