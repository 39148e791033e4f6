//! Exchanges the files of an output folder, so that it never has a damaged or half-written one.
//!
//! Each new file is first written under a temporary name next to its destination, and synced. Until all
//! of them are on the disk, an error leaves the folder as it was. The [`Step`]s that follow only rename
//! and remove. A process that is killed between two of them leaves a folder whose manifest lists every
//! file that it has, and says that the exchange has not ended.

#![expect(clippy::disallowed_methods, reason = "writes output files")]

use super::contents::Contents;
use super::format::Format;
use super::manifest::Manifest;
use super::source::Source;
use std::fs;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use winstorm_base::Build;
use winstorm_files::{CompleteFile, KEPT, OutputError, PendingFile, create_folder, failed};

/// One atomic change of a folder.
#[derive(Debug)]
pub(super) enum Step {
    /// Gives a new file its name.
    Install(CompleteFile),
    /// Removes the old file with this name.
    Remove(String),
    /// Moves the old file with this name into the subfolder [`KEPT`].
    Keep(String),
}

/// The process that writes into a folder.
pub(super) struct Writer<'a> {
    pub dir: &'a Path,
    /// Distinguishes its temporary files from those of other processes.
    pub number: u32,
    pub build: &'a Build,
    pub source: Source,
}

impl Writer<'_> {
    /// Begins the file `name` under a temporary name.
    pub(super) fn create(&self, name: &str) -> Result<PendingFile, OutputError> {
        PendingFile::create(&path_in(self.dir, name), &self.number.to_string())
    }

    /// Writes the whole file `name` under a temporary name.
    pub(super) fn write(&self, name: &str, bytes: &[u8]) -> Result<CompleteFile, OutputError> {
        let mut file = self.create(name)?;
        file.write_all(bytes).map_err(|reason| file.error(reason))?;
        file.complete()
    }

    /// Returns the name of `file` in the manifest.
    pub(super) fn name_of(&self, file: &CompleteFile) -> String {
        let depth = path_in(self.dir, "").components().count();
        let parts = file.path().components().skip(depth);
        Vec::from_iter(parts.map(|part| part.as_os_str().to_string_lossy())).join("/")
    }

    /// Returns the steps that exchange the files `found` for the `new` ones.
    pub(super) fn steps(
        &self,
        found: &Contents,
        new: Vec<CompleteFile>,
    ) -> Result<Vec<Step>, OutputError> {
        let mut after = Manifest { source: Some(self.source), ..Manifest::default() };
        for file in &new {
            after.add(&self.name_of(file), file.fingerprint());
        }
        let mut between = Manifest { is_being_replaced: true, ..after.clone() };
        let mut old = Vec::new();
        let mut steps = Vec::new();
        if found.is_unverifiable() {
            steps.extend(found.old.iter().cloned().map(Step::Keep));
            steps.push(Step::Keep(Format::Manifest.file_name().into()));
        } else if let Some(before) = &found.manifest {
            old.clone_from(&found.old);
            for name in &old {
                for &fingerprint in before.fingerprints(name) {
                    between.add(name, fingerprint);
                }
            }
        }

        let install = |manifest: &Manifest| {
            let text = manifest.text(self.build);
            self.write(Format::Manifest.file_name(), text.as_bytes()).map(Step::Install)
        };
        steps.push(install(&between)?);
        steps.extend(old.into_iter().filter(|name| !after.lists(name)).map(Step::Remove));
        steps.extend(new.into_iter().map(Step::Install));
        steps.push(install(&after)?);
        Ok(steps)
    }
}

impl Step {
    pub(super) fn apply(self, dir: &Path) -> Result<(), OutputError> {
        let name = match self {
            Step::Install(file) => return file.replace(),
            Step::Remove(name) => {
                remove(&path_in(dir, &name))?;
                name
            }
            Step::Keep(name) => {
                let path = path_in(dir, &name);
                let kept = path_in(&dir.join(KEPT), &name);
                if kept.symlink_metadata().is_ok() {
                    let why = "it keeps earlier results; move them, or choose another folder";
                    return Err(OutputError::refusal("replace", &kept, why));
                }
                create_folder(winstorm_files::folder_of(&kept))?;
                fs::rename(&path, kept).map_err(failed("move", &path))?;
                name
            }
        };
        for folder in path_in(dir, &name).ancestors().skip(1).take(name.matches('/').count()) {
            let _ = fs::remove_dir(folder); // This fails if the folder has other files.
        }
        Ok(())
    }
}

/// Removes a file, succeeding if it does not exist.
pub(super) fn remove(path: &Path) -> Result<(), OutputError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(failed("remove", path)(error)),
        _ => Ok(()),
    }
}

/// Joins `dir` and `name`, which uses `/`, into a path with the system's own separators.
pub(super) fn path_in(dir: &Path, name: &str) -> PathBuf {
    dir.join(name).components().collect()
}

/// Returns whether another program, typically a spreadsheet, has the file open in a way that prevents
/// replacing it.
#[cfg(windows)]
#[expect(clippy::disallowed_types, reason = "examines output files")]
pub(super) fn is_in_use(path: &Path) -> bool {
    use std::os::windows::fs::OpenOptionsExt;
    // Replacing a file requires the DELETE access right. Requesting it does not delete anything.
    const DELETE: u32 = 0x0001_0000;
    const ERROR_SHARING_VIOLATION: i32 = 32;
    let opened = fs::File::options().access_mode(DELETE).open(path);
    opened.is_err_and(|error| error.raw_os_error() == Some(ERROR_SHARING_VIOLATION))
}

#[cfg(not(windows))]
pub(super) fn is_in_use(_: &Path) -> bool {
    false
}
