//! Reads, watches and writes the scenario files in the one folder that the page may access.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "this is the edge of the program"
)]

use crate::client::Answer;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::SystemTime;
use winstorm_base::{SortedMap, hash_bytes};
use winstorm_files::{Destination, Replace};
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
            None => create(&path, text),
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

/// Writes a file that does not exist yet, and returns its revision.
fn create(path: &Path, text: &str) -> io::Result<String> {
    let destination = Destination::new(path, Replace::Nothing)
        .or_refuse("the file exists; save under another name");
    destination.write(text.as_bytes()).map_err(|error| error.reason)?;
    Ok(revision_of(text))
}

/// Replaces a file that still has `revision`, and returns its new revision.
fn replace(path: &Path, text: &str, revision: &str) -> io::Result<String> {
    const CHANGED: &str = "the file has changed since it was opened; save under another name";
    let old = read_text(path).ok().filter(|old| revision_of(old) == revision);
    let old = old.ok_or_else(|| io::Error::other(CHANGED))?;
    let mark = if old.starts_with('\u{feff}') { "\u{feff}" } else { "" };
    let text =
        mark.to_string() + &text.replace('\n', if old.contains("\r\n") { "\r\n" } else { "\n" });
    let is_unchanged = |found: &[u8]| found == old.as_bytes();
    let destination = Destination::new(path, Replace::If(&is_unchanged)).or_refuse(CHANGED);
    destination.write(text.as_bytes()).map_err(|error| error.reason)?;
    Ok(revision_of(&text))
}
