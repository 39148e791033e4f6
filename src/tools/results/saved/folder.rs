//! Decides whether an output folder may be replaced, and replaces it as a whole.
//!
//! The next command replaces a folder that has only the unedited files that its [`Manifest`] lists. A
//! folder with anything else belongs to the user, and is rejected before anything runs. So is one with a
//! symbolic link, because writing through the link would change files elsewhere.
//!
//! Several processes may have one folder open. Each examines it again, under an exclusive [`Lock`], when
//! it replaces the files, and so finds what users and other commands have done meanwhile.
//!
//! [`Manifest`]: super::manifest::Manifest

#![expect(clippy::disallowed_methods, reason = "removes what killed processes have left")]

#[cfg(test)]
mod tests;

use super::contents::{Contents, ensure_no_links, refused};
use super::format::Format;
use super::journal::Journal;
use super::lock::{Lock, is_gone};
use super::manifest::Manifest;
use super::output::{Step, Writer, is_in_use, path_in};
use super::source::Source;
use super::work::{Work, how_to_go_on};
use std::path::{MAIN_SEPARATOR_STR, Path, PathBuf};
use winstorm_base::Build;
use winstorm_base::figures::abbreviate_list;
use winstorm_files::{CompleteFile, OutputError, PendingFile, create_folder, failed};

/// The folder for the results of a command, before it is opened.
#[derive(Clone, Debug)]
pub struct OutputFolder {
    path: PathBuf,
    build: Build,
    source: Source,
    /// Whether winstorm chose the path, so that nobody asked to replace another scenario's results.
    is_default: bool,
}

/// What a command does in its folder, which decides whose saved progress the folder may have.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// It writes results, and can resume nothing.
    Results,
    /// It may resume a sweep or a survival table.
    Resumable,
    /// It may resume a search.
    Search,
    /// It writes the results of a search in place of the jobs of an earlier one.
    SearchResults,
}

/// An output folder, in which this process holds a writer lock until the value is dropped.
#[derive(Debug)]
pub struct Folder {
    target: OutputFolder,
    purpose: Purpose,
    lock: Lock,
    keeps_old_files: bool,
}

impl OutputFolder {
    /// Returns the folder `path`, which the user has named, for results that `build` makes from `source`.
    pub fn named(path: &Path, build: Build, source: Source) -> OutputFolder {
        OutputFolder { path: path.to_path_buf(), build, source, is_default: false }
    }

    /// Like [`OutputFolder::named`], for a default `path`. If that has the results or the unfinished work
    /// of another scenario, a number is added to it.
    pub fn by_default(path: &Path, build: Build, source: Source) -> OutputFolder {
        let path = source.default_folder(path, &source_in);
        OutputFolder { path, build, source, is_default: true }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Opens and locks the folder, creating it if necessary, so that a long run does not discover only at
    /// its end that it cannot write.
    ///
    /// # Errors
    ///
    /// Fails if the folder is not writable. Returns a [refusal](OutputError::is_refusal) if it has files
    /// that winstorm did not write, that were edited or that another program has open, or saved progress
    /// that does not fit `purpose`.
    pub fn open(&self, purpose: Purpose) -> Result<Folder, OutputError> {
        let dir = &self.path;
        create_folder(dir)?;
        ensure_no_links(dir, dir)?;
        let lock = Lock::writer(dir).map_err(failed("write to", dir))?;
        let mut folder = Folder { target: self.clone(), purpose, lock, keeps_old_files: false };

        let _exclusive = folder.lock_exclusively()?;
        let found = Contents::of(dir)?;
        if let Some(name) = found.foreign.first() {
            return Err(folder.refused_as_foreign(name));
        }
        folder.ensure_replaceable(&found)?;
        // Unfinished work of the same release is going to be refused.
        folder.keeps_old_files = found.is_unverifiable() && found.journals.is_empty();
        for (owner, path) in &found.temporary {
            let is_part = path.extension().is_some_and(|end| end == "part");
            let is_own = *owner == folder.lock.number;
            let is_left_over = if is_own { is_part } else { is_gone(dir, *owner) };
            if is_left_over {
                let _ = std::fs::remove_file(path); // It stays harmless if this fails.
            }
        }
        Ok(folder)
    }
}

impl Folder {
    /// Returns a message on how to go on with the unfinished work in `dir`, if there is any. `build` is
    /// the running one. Does not write anything.
    pub fn unfinished_in(dir: &Path, build: &Build) -> Option<String> {
        match Journal::read_all(dir) {
            Ok(journals) => Some(how_to_go_on(journals.first()?, dir, build, None)),
            Err(error) => Some(error.to_string()),
        }
    }

    /// Returns whether `dir` does not exist, or has only what a process leaves that is killed before
    /// it has saved anything.
    pub fn is_unused(dir: &Path) -> bool {
        let is_empty = |found: Contents| found.manifest.is_none() && found.foreign.is_empty();
        !dir.exists()
            || Contents::of(dir).is_ok_and(is_empty)
                && Journal::read_all(dir).is_ok_and(|journals| journals.is_empty())
    }

    /// Returns the path of the folder, as it was given.
    pub fn path(&self) -> &Path {
        &self.target.path
    }

    /// Returns whether [`Folder::replace`] is going to move the old files into the subfolder
    /// [`KEPT`](winstorm_files::KEPT).
    pub fn keeps_old_files(&self) -> bool {
        self.keeps_old_files
    }

    /// Creates a file that is written incrementally, and gets its final name when it is passed to
    /// [`Folder::replace`].
    ///
    /// # Errors
    ///
    /// Returns an error if its folder or temporary file cannot be created.
    pub fn create(&self, name: &str) -> Result<PendingFile, OutputError> {
        self.writer().create(name)
    }

    /// Replaces the contents of the folder with `files` and `pending`, and returns their paths.
    /// Names are relative to the folder, with `/` as the separator.
    ///
    /// # Errors
    ///
    /// Returns an [`OutputError`] for the first operation that fails, or if the folder may no longer be
    /// replaced. The folder is unchanged until all data is safely on disk, and no file is ever
    /// half-written.
    pub fn replace(
        &self,
        files: &[(String, Vec<u8>)],
        pending: Vec<PendingFile>,
    ) -> Result<Vec<PathBuf>, OutputError> {
        let mut new = Vec::new();
        for file in pending {
            new.push(file.complete()?);
        }
        for (name, bytes) in files {
            new.push(self.writer().write(name, bytes)?);
        }
        let paths = Vec::from_iter(new.iter().map(|file| file.path().to_path_buf()));

        let _exclusive = self.lock_exclusively()?;
        for step in self.steps_to_install(new)? {
            step.apply(self.path())?;
        }
        Ok(paths)
    }

    /// Checks that the part `new` of a sweep or search may replace the part `old` of the same work,
    /// which the folder holds. A part is given as I and N of `--shard I/N`, and the whole as `None`.
    ///
    /// # Errors
    ///
    /// Returns an error if they are different parts of one job array.
    pub fn ensure_same_part(
        &self,
        old: Option<(u32, u32)>,
        new: Option<(u32, u32)>,
    ) -> Result<(), OutputError> {
        match (old, new) {
            (Some((number, count)), Some((own, own_count)))
                if number != own && count == own_count =>
            {
                Err(self.refused(&format!(
                    "it contains part {number} of {count}; give each part its own --out"
                )))
            }
            _ => Ok(()),
        }
    }

    /// Creates the error that rejects this folder for the reason `why`.
    pub(super) fn refused(&self, why: &str) -> OutputError {
        refused(self.path(), why)
    }

    /// Creates the error that rejects this folder because of other work than `own`, whose journal has the
    /// text `journal`.
    pub(super) fn refused_as_unfinished(&self, journal: &str, own: Option<&Work>) -> OutputError {
        self.refused(&how_to_go_on(journal, self.path(), &self.target.build, own))
    }

    pub(super) fn build(&self) -> &Build {
        &self.target.build
    }

    pub(super) fn source(&self) -> Source {
        self.target.source
    }

    pub(super) fn lock_exclusively(&self) -> Result<Lock, OutputError> {
        Lock::exclusive(self.path()).map_err(failed("write to", self.path()))
    }

    fn writer(&self) -> Writer<'_> {
        let OutputFolder { path, build, source, .. } = &self.target;
        Writer { dir: path, number: self.lock.number, build, source: *source }
    }

    /// Returns the steps that put `new` in place of what the folder has now.
    fn steps_to_install(&self, new: Vec<CompleteFile>) -> Result<Vec<Step>, OutputError> {
        let found = Contents::of(self.path())?;
        self.ensure_replaceable(&found)?;
        // Other files that the user has added meanwhile are no reason to give up finished work.
        let writer = self.writer();
        let is_taken = |path: &Path, name: &str| {
            path.symlink_metadata().is_ok() && found.old.iter().all(|old| old != name)
        };
        for file in &new {
            let name = writer.name_of(file);
            if is_taken(file.path(), &name) {
                return Err(self.refused_as_foreign(&name));
            }
        }
        let manifest = Format::Manifest.file_name();
        if found.foreign.iter().any(|name| name == manifest) {
            return Err(self.refused_as_foreign(manifest));
        }
        writer.steps(&found, new)
    }

    /// Fails if replacing the files `found` would lose somebody's work.
    fn ensure_replaceable(&self, found: &Contents) -> Result<(), OutputError> {
        let dir = self.path();
        if matches!(self.purpose, Purpose::Results | Purpose::SearchResults)
            && !found.journals.is_empty()
            && let Some(journal) = Journal::read_all(dir)?.first()
        {
            return Err(self.refused_as_unfinished(journal, None));
        }
        if matches!(self.purpose, Purpose::Results | Purpose::Resumable)
            && found.old.iter().any(|name| name == Format::SearchJobs.file_name())
        {
            return Err(self.refused(
                "it contains the saved progress of a search; choose another folder, or delete this \
                 folder",
            ));
        }
        let old_source = found.manifest.as_ref().and_then(|manifest| manifest.source);
        if self.target.is_default && old_source.is_some_and(|old| old != self.source()) {
            return Err(self.refused(
                "another command has just written the results of another scenario there; run this \
                 command again, and it takes another folder",
            ));
        }
        // Check every file first, so that the folder never mixes old and new results.
        if let Some(path) =
            found.old.iter().map(|name| path_in(dir, name)).find(|path| is_in_use(path))
        {
            let why = "the file is open in another program; close that program and run the command \
                       again (the earlier results are unchanged)";
            return Err(OutputError::refusal("replace", &path, why));
        }
        let edited = found.edited(dir)?;
        let names = abbreviate_list(edited.iter().map(|name| quoted(name)));
        let why = match edited.len() {
            0 => return Ok(()),
            1 => "has been edited and would be replaced; move or delete that file",
            _ => "have been edited and would be replaced; move or delete those files",
        };
        Err(self.refused(&format!("{names} {why}, or choose another folder")))
    }

    fn refused_as_foreign(&self, name: &str) -> OutputError {
        self.refused(&format!(
            "it contains {}, which winstorm did not write; move the file elsewhere, or choose another folder",
            quoted(name)
        ))
    }
}

/// Formats the `name` of a file in a folder for a message.
fn quoted(name: &str) -> String {
    format!("`{}`", name.replace('/', MAIN_SEPARATOR_STR))
}

/// Returns the scenario whose unfinished work or results `dir` has, if the folder says so.
fn source_in(dir: &Path) -> Option<Source> {
    let journals = Journal::read_all(dir).unwrap_or_default();
    let of_journal = journals.first().and_then(|journal| Work::of_journal(journal)?.source);
    of_journal.or_else(|| Manifest::read(dir).ok()??.source)
}
