//! What an output folder holds, and whose it is.

#![expect(clippy::disallowed_methods, reason = "examines output folders")]

use super::format::Format;
use super::journal::is_journal;
use super::lock::writer_of;
use super::manifest::Manifest;
use super::output::path_in;
use std::path::{Path, PathBuf};
use winstorm_files::{Fingerprint, KEPT, OutputError, failed};

/// The entries of a folder. Names are relative to the folder, with `/` as the separator.
#[derive(Default, Debug)]
pub(super) struct Contents {
    pub manifest: Option<Manifest>,
    /// The files that the manifest lists.
    pub old: Vec<String>,
    /// The files and subfolders that winstorm did not write.
    pub foreign: Vec<String>,
    pub journals: Vec<PathBuf>,
    /// Temporary files and locks, each with the number of its writer, which may have exited.
    pub temporary: Vec<(u32, PathBuf)>,
}

impl Contents {
    /// Examines `dir` without modifying it.
    pub(super) fn of(dir: &Path) -> Result<Contents, OutputError> {
        ensure_no_links(dir, dir)?;
        let unreadable = |error| refused(dir, &format!("{error}; choose another folder"));
        let manifest = Manifest::read(dir).map_err(unreadable)?;
        let mut found = Contents { manifest, ..Contents::default() };
        found.scan(dir, "")?;
        Ok(found)
    }

    /// Returns whether a release that recorded no fingerprints wrote the files, so that nobody can tell
    /// whether they were edited.
    pub(super) fn is_unverifiable(&self) -> bool {
        !self.old.is_empty() && self.manifest.as_ref().is_some_and(|list| list.source.is_none())
    }

    /// Returns the files that differ from those that winstorm wrote.
    pub(super) fn edited(&self, dir: &Path) -> Result<Vec<&str>, OutputError> {
        let mut edited = Vec::new();
        let Some(manifest) = self.manifest.as_ref().filter(|_| !self.is_unverifiable()) else {
            return Ok(edited);
        };
        for name in &self.old {
            let path = path_in(dir, name);
            let found = Fingerprint::of_file(&path).map_err(failed("read", &path))?;
            if manifest.fingerprints(name).all(|written| *written != found) {
                edited.push(name.as_str());
            }
        }
        Ok(edited)
    }

    /// Classifies the entries of the subfolder `inside`, which is empty or ends in `/`.
    fn scan(&mut self, dir: &Path, inside: &str) -> Result<(), OutputError> {
        let here = dir.join(inside);
        let entries = std::fs::read_dir(&here).map_err(failed("read", &here))?;
        let mut names = Vec::new();
        for entry in entries {
            let entry = entry.map_err(failed("read", &here))?;
            let is_dir = entry.file_type().is_ok_and(|kind| kind.is_dir());
            names.push((entry.file_name().to_string_lossy().into_owned(), is_dir));
        }
        for (name, is_dir) in winstorm_base::sorted_by_key(names, Clone::clone) {
            let relative = format!("{inside}{name}");
            let path = dir.join(&relative);
            let is_manifest = self.manifest.is_some() && relative == Format::Manifest.file_name();
            if is_dir {
                self.scan_subfolder(dir, relative)?;
            } else if self.manifest.as_ref().is_some_and(|list| list.lists(&relative)) {
                self.old.push(relative);
            } else if is_manifest || is_desktop_file(&name) {
                continue;
            } else if let Some(writer) = writer_of(&name) {
                self.temporary.push((writer, path));
            } else if inside.is_empty() && is_journal(&name) {
                self.journals.push(path);
            } else {
                self.foreign.push(relative);
            }
        }
        Ok(())
    }

    fn scan_subfolder(&mut self, dir: &Path, relative: String) -> Result<(), OutputError> {
        let path = dir.join(&relative);
        let inside = format!("{relative}/");
        let is_inside = |name: &str| name.starts_with(&inside);
        if self.manifest.as_ref().is_some_and(|list| list.names().any(is_inside)) {
            ensure_no_links(dir, &path)?;
            self.scan(dir, &inside)?;
        } else if is_empty(&path) {
            // A process that was killed before it wrote a manifest may have left temporary
            // files here. An unreadable folder, such as `lost+found`, is harmless.
            let _ = self.scan(dir, &inside);
        } else if relative != KEPT {
            self.foreign.push(relative);
        }
        Ok(())
    }
}

/// Returns whether `name` is a hidden file that appears without anybody's doing. Explorer, Finder,
/// Dolphin, Microsoft Office and LibreOffice create such files when the user views a folder or opens a
/// document. Network file systems give such a name to a file that is deleted while it is open.
pub fn is_desktop_file(name: &str) -> bool {
    const NAMES: [&str; 5] = ["Thumbs.db", "ehthumbs.db", "desktop.ini", ".DS_Store", ".directory"];
    const PREFIXES: [&str; 6] = ["~$", "._", ".~lock.", ".nfs", ".smbdelete", ".fuse_hidden"];
    NAMES.iter().any(|known| name.eq_ignore_ascii_case(known))
        || PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Creates the error that rejects the output folder `dir` for the reason `why`.
pub(super) fn refused(dir: &Path, why: &str) -> OutputError {
    OutputError::refusal("replace", dir, why)
}

/// Fails if `here`, which is the output folder `dir` or one of its subfolders, contains a symbolic
/// link, a pipe or a device.
pub(super) fn ensure_no_links(dir: &Path, here: &Path) -> Result<(), OutputError> {
    // The caller reports an unreadable folder when it uses the folder.
    let mut entries = std::fs::read_dir(here).into_iter().flatten().flatten();
    let found =
        entries.find(|entry| entry.file_type().is_ok_and(|kind| !kind.is_file() && !kind.is_dir()));
    let Some(path) = found.map(|entry| entry.path()) else { return Ok(()) };
    let kind = if path.is_symlink() { "a symbolic link" } else { "a pipe or a device" };
    let name = path.strip_prefix(dir).unwrap_or(&path).display();
    Err(refused(dir, &format!("`{name}` is {kind}; choose another folder, or remove it")))
}

/// Returns whether `dir` and its subfolders are empty, apart from temporary files, locks and desktop
/// files.
fn is_empty(dir: &Path) -> bool {
    let mut entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries.all(|entry| {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_dir = entry.file_type().is_ok_and(|kind| kind.is_dir());
        writer_of(&name).is_some() || is_desktop_file(&name) || is_dir && is_empty(&entry.path())
    })
}
