//! The files of an output folder that winstorm reads back, and the versions of their formats.
//!
//! A file states its version in the field `format` of its JSON object, or of its first line. A file
//! without that field has version 1. Whenever a stored type changes so that an earlier file would not
//! be read as before, raise its version here, and convert the earlier form in `migration.rs`.

#![expect(clippy::disallowed_methods, reason = "reads stored results")]

use super::manifest::Manifest;
use super::migration::migrate;
use crate::json::{compact, indented};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::fmt::Display;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

/// A format of stored results.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Format {
    /// The list of the files in a folder, which is the only one that is not JSON.
    Manifest,
    /// The scenario and options with which a folder's runs are repeated.
    Inputs,
    /// The runs of a sweep, finished or in a journal, or a single run.
    Rows,
    /// The jobs of a search: in a journal, of a part, or of a search that stopped early.
    SearchJobs,
    /// The report on a search.
    SearchReport,
    /// The journal of a survival table.
    SurvivalCases,
    /// A survival table.
    SurvivalTable,
    /// The scenarios of a folder that has a subfolder for each.
    Index,
}

/// The error for a stored file that is missing, damaged or of a later release.
#[derive(Debug, thiserror::Error)]
#[error("{}: {why}", format.file_name())]
pub struct ReadError {
    format: Format,
    why: String,
}

/// The JSON object `content`, with the version of its format as the first field.
#[derive(Serialize)]
struct Versioned<'a, T> {
    format: u64,
    #[serde(flatten)]
    content: &'a T,
}

impl Format {
    /// Returns the version that this build writes.
    pub const fn version(self) -> u64 {
        match self {
            Format::Manifest => 2,
            Format::Inputs => 2,
            Format::Rows => 2,
            Format::SearchJobs => 2,
            Format::SearchReport => 2,
            Format::SurvivalCases => 2,
            Format::SurvivalTable => 2,
            Format::Index => 2,
        }
    }

    /// Returns the name of the file in its folder.
    pub const fn file_name(self) -> &'static str {
        match self {
            Format::Manifest => "files.txt",
            Format::Inputs => "inputs.json",
            Format::Rows => "rows.jsonl",
            Format::SearchJobs => "search-jobs.jsonl",
            Format::SearchReport => "search-state.json",
            Format::SurvivalCases => "unfinished-N.jsonl",
            Format::SurvivalTable => "survival.json",
            Format::Index => "winstorm-runs.json",
        }
    }

    /// Returns the object `content` with this format's version, as one line.
    pub fn line(self, content: &impl Serialize) -> String {
        compact(&Versioned { format: self.version(), content }) + "\n"
    }

    /// Returns the name and the contents of this format's file with the object `content`.
    pub fn file(self, content: &impl Serialize) -> (String, Vec<u8>) {
        let text = indented(&Versioned { format: self.version(), content });
        (self.file_name().into(), text.into_bytes())
    }

    /// Returns whether `dir` has this format's file, or should have it according to its manifest.
    pub fn belongs_in(self, dir: &Path) -> bool {
        let is_listed = |manifest: Manifest| manifest.lists(self.file_name());
        dir.join(self.file_name()).exists()
            || Manifest::read(dir).ok().flatten().is_some_and(is_listed)
    }

    /// Reads this format's file in `dir`, in any version up to the current one.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, is damaged, or has a later version.
    pub fn read<T: DeserializeOwned>(self, dir: &Path) -> Result<T, ReadError> {
        let (content, _) = self.parse(&self.read_text(dir)?)?;
        Ok(content)
    }

    /// Returns the text of this format's file in `dir`.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, or if the manifest shows that it or the folder is not whole.
    pub fn read_text(self, dir: &Path) -> Result<String, ReadError> {
        let name = self.file_name();
        let manifest = Manifest::read(dir)?.unwrap_or_default();
        if manifest.is_being_replaced {
            return Err(self.error("the command that wrote it did not end; run that command again"));
        }
        let path = dir.join(name);
        // The folder may come from a stranger, and a device or a pipe may never end.
        let text = match fs::metadata(&path) {
            Ok(found) if found.is_file() => {
                fs::read_to_string(&path).map_err(|why| self.error(why))?
            }
            Ok(_) => return Err(self.error("it is not a regular file")),
            Err(why) if why.kind() == ErrorKind::NotFound => {
                return Err(self.error("the file is missing"));
            }
            Err(why) => return Err(self.error(why)),
        };
        // Unlike JSON, a file of lines is still valid if it is cut after one of them.
        let written = manifest.fingerprints(name).next().filter(|_| name.ends_with(".jsonl"));
        if let Some(written) = written.filter(|written| (text.len() as u64) < written.len) {
            let why =
                format!("the file is cut short: it has {} of {} bytes", text.len(), written.len);
            return Err(self.error(why));
        }
        Ok(text)
    }

    /// Parses the object `json`, and returns it in the current form with the version that it had.
    pub(super) fn parse<T: DeserializeOwned>(self, json: &str) -> Result<(T, u64), ReadError> {
        let damaged = |why| self.error(format!("the file is damaged or cut short: {why}"));
        let mut value: Value = serde_json::from_str(json).map_err(damaged)?;
        let version = self.supported(value.get("format").map_or(Some(1), Value::as_u64))?;
        migrate(self, version, &mut value);
        Ok((T::deserialize(value).map_err(damaged)?, version))
    }

    /// Returns the version that a file has `stated`, if this build can read it.
    pub(super) fn supported(self, stated: Option<u64>) -> Result<u64, ReadError> {
        let current = self.version();
        match stated {
            None | Some(0) => {
                Err(self.error("the file is damaged: it has no valid format version"))
            }
            Some(version) if version <= current => Ok(version),
            Some(version) => Err(self.error(format!(
                "a later release of winstorm wrote it in format {version}, and this one reads \
                 formats up to {current}; upgrade winstorm"
            ))),
        }
    }

    /// Creates the error that this format's file cannot be used, for the reason `why`.
    pub fn error(self, why: impl Display) -> ReadError {
        ReadError { format: self, why: why.to_string() }
    }
}
