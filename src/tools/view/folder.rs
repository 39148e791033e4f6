//! Reads, watches and writes the scenario files in the one folder that the page may access.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "this is the edge of the program"
)]

use crate::client::Answer;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::SystemTime;
use winstorm_base::{SortedMap, hash_bytes};
use winstorm_language::document::with_unix_lines;
use winstorm_scenario::read_text;

/// The folder of the scenario that was named on the command line.
pub(crate) struct Folder {
    file: PathBuf,
    watched: Mutex<Watched>,
    /// Keeps two tabs from saving at the same time.
    saving: Mutex<()>,
}

/// The files that scenarios have referred to.
#[derive(Default)]
struct Watched {
    /// The modification time and size of each file, or `None` if the file is missing.
    files: SortedMap<PathBuf, Option<(SystemTime, u64)>>,
    /// The number of changes seen so far.
    generation: u64,
}

impl Folder {
    pub(crate) fn of(file: PathBuf) -> Folder {
        Folder { file, watched: Mutex::default(), saving: Mutex::default() }
    }

    /// Returns the name of the scenario that was named on the command line.
    pub(crate) fn first_name(&self) -> String {
        self.file.file_name().unwrap_or_default().display().to_string()
    }

    /// Returns the path of the scenario `name`, or an error unless it is directly in this folder.
    pub(crate) fn path(&self, name: &str) -> Answer<PathBuf> {
        if name == self.first_name() {
            return Ok(self.file.clone());
        }
        let is_plain = !name.contains(|c: char| "/\\:".contains(c) || c.is_control());
        if !is_plain || !name.ends_with(".toml") {
            return Err("the file name must end in .toml, and cannot contain a folder".into());
        }
        let path = self.file.with_file_name(name);
        match fs::symlink_metadata(&path) {
            Ok(found) if !found.is_file() => Err(format!("{name} is not a regular file").into()),
            _ => Ok(path),
        }
    }

    /// Returns the text of the scenario `name` with Unix line endings, and the file's revision.
    pub(crate) fn read(&self, name: &str) -> Answer<(String, String)> {
        let text =
            read_text(&self.path(name)?).map_err(|why| format!("cannot read {name}: {why}"))?;
        Ok((with_unix_lines(&text), revision_of(&text)))
    }

    /// Replaces the scenario `name` if it still has `revision`, or creates it if `revision` is `None`.
    /// A replaced file keeps its line endings and permissions. Returns the new revision.
    pub(crate) fn save(&self, name: &str, text: &str, revision: Option<&str>) -> Answer<String> {
        let path = self.path(name)?;
        let _guard = self.saving.lock();
        let saved = match revision {
            None if path.exists() => {
                Err(io::Error::other("the file exists; save under another name"))
            }
            None => create(&path, text, None).map(|()| revision_of(text)),
            Some(revision) => replace(&path, text, revision),
        };
        Ok(saved.map_err(|why| format!("{name} was not saved: {why}"))?)
    }

    /// Adds `files` to those that [`Folder::generation`] watches.
    pub(crate) fn watch(&self, files: impl Iterator<Item = PathBuf>) {
        let mut watched = self.watched.lock().expect("watching does not panic");
        for file in files {
            let stamp = stamp(&file);
            watched.files.entry(file).or_insert(stamp);
        }
    }

    /// Returns a number that increases whenever a watched file has changed.
    pub(crate) fn generation(&self) -> u64 {
        let Watched { files, generation } =
            &mut *self.watched.lock().expect("watching does not panic");
        for (file, known) in files {
            *generation += u64::from(std::mem::replace(known, stamp(file)) != *known);
        }
        *generation
    }
}

fn stamp(file: &Path) -> Option<(SystemTime, u64)> {
    let found = fs::metadata(file).ok()?;
    Some((found.modified().ok()?, found.len()))
}

fn revision_of(text: &str) -> String {
    format!("{:016x}", hash_bytes(text.as_bytes()))
}

/// Writes a file that does not exist yet, completely or not at all.
fn create(path: &Path, text: &str, permissions: Option<fs::Permissions>) -> io::Result<()> {
    let mut file = File::create_new(path)?;
    permissions
        .map_or(Ok(()), |permissions| file.set_permissions(permissions))
        .and_then(|()| file.write_all(text.as_bytes()))
        .and_then(|()| file.sync_all())
        .inspect_err(|_| _ = fs::remove_file(path))
}

fn replace(path: &Path, text: &str, revision: &str) -> io::Result<String> {
    let refuse = |why| io::Error::other(format!("the file {why}; save under another name"));
    let unchanged = || {
        let old = read_text(path).ok().filter(|old| revision_of(old) == revision);
        old.ok_or_else(|| refuse("has changed since it was opened"))
    };
    let old = unchanged()?;
    let found = fs::symlink_metadata(path)?;
    if found.is_symlink() || found.permissions().readonly() {
        return Err(refuse(if found.is_symlink() { "is a symbolic link" } else { "is read-only" }));
    }
    let mark = if old.starts_with('\u{feff}') { "\u{feff}" } else { "" };
    let text =
        mark.to_string() + &text.replace('\n', if old.contains("\r\n") { "\r\n" } else { "\n" });
    let part = path.with_file_name(format!(".winstorm-{}.part", std::process::id()));
    create(&part, &text, Some(found.permissions()))?;
    // Flushing can take long enough for another program to change the file.
    unchanged()
        .and_then(|_| fs::rename(&part, path))
        .inspect_err(|_| _ = fs::remove_file(&part))?;
    Ok(revision_of(&text))
}
