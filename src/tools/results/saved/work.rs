//! What the first line of every journal says of its work, and the advice that follows from it.

use super::migration::work_of_first_version;
use super::source::{Source, new_folder_beside};
use crate::command::{command_line, path_argument};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::path::{Path, PathBuf};
use winstorm_base::{Build, NAMED_BYTES_MAX, hash_bytes, read_bytes};

/// A sweep, search or survival table, as the command that makes it.
///
/// Every later release must be able to read this, so fields may only be added.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Work {
    pub(super) kind: WorkKind,
    #[serde(flatten)]
    pub(super) build: Build,
    /// `None` before 0.4.0.
    pub(super) source: Option<Source>,
    /// The scenario and the options, without `--out`.
    arguments: Vec<String>,
    /// The files that were read, each with its checksum.
    inputs: Vec<(String, Option<u64>)>,
}

/// The commands that can resume.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum WorkKind {
    Sweep,
    Search,
    Survive,
}

impl Work {
    /// Describes the command `kind` with `arguments`, which has read `files` and writes into `folder`.
    pub fn new(
        kind: WorkKind,
        arguments: Vec<String>,
        files: &[PathBuf],
        folder: &super::Folder,
    ) -> Work {
        let inputs =
            files.iter().map(|file| (file.display().to_string(), checksum(file))).collect();
        Work {
            kind,
            build: folder.build().clone(),
            source: Some(folder.source()),
            arguments,
            inputs,
        }
    }

    /// Returns the command that does or resumes this work in `dir`.
    pub fn command(&self, dir: &Path) -> String {
        let verb = match self.kind {
            WorkKind::Sweep => "sweep",
            WorkKind::Search => "search",
            WorkKind::Survive => "survive",
        };
        command_line(verb, &[&self.arguments[..], &["--out".into(), path_argument(dir)]].concat())
    }

    /// Reads the first line of `journal`. Returns `None` if that is damaged.
    pub(super) fn of_journal(journal: &str) -> Option<Work> {
        let header: Value = serde_json::from_str(journal.lines().next()?).ok()?;
        let work = header.get("work").cloned().unwrap_or_else(|| work_of_first_version(&header));
        Work::deserialize(work).ok().filter(|work| !work.arguments.is_empty())
    }

    /// Returns the first file that no longer is what this work has read.
    fn changed_input(&self) -> Option<&str> {
        let changed = self.inputs.iter().find(|(file, old)| checksum(Path::new(file)) != *old);
        changed.map(|(file, _)| file.as_str())
    }
}

/// Says that `dir` has the unfinished work of `journal`, and gives a command with which the running
/// `build` can go on. `refused` is the work that could not resume it, if there is any.
pub(super) fn how_to_go_on(
    journal: &str,
    dir: &Path,
    build: &Build,
    refused: Option<&Work>,
) -> String {
    let again =
        |work: &Work| format!("start anew with `{}`", work.command(&new_folder_beside(dir)));
    let Some(work) = Work::of_journal(journal) else {
        let how = refused.map_or("choose another folder".into(), again);
        return format!("it contains unfinished work whose first line is damaged; {how}");
    };
    let what = match work.kind {
        WorkKind::Sweep => "an unfinished sweep",
        WorkKind::Search => "an interrupted search",
        WorkKind::Survive => "an interrupted survival table",
    };
    let again = again(refused.unwrap_or(&work));
    let finish = format!("finish it with `{}`", work.command(dir));
    let is_same_command = |own: &Work| own.kind == work.kind && own.arguments == work.arguments;
    if work.build != *build {
        let builds = format!("winstorm {} started, and this is winstorm {build}", work.build);
        format!(
            "it contains {what} that {builds}; the runs of two builds are never mixed, so {again}"
        )
    } else if let Some(file) = work.changed_input() {
        let undo = if Path::new(file).exists() {
            format!("`{file}` has changed since; undo the change and {finish}")
        } else {
            format!("`{file}` is not here; {finish} where it was started")
        };
        format!("it contains {what}, but {undo}, or {again}")
    } else if refused.is_some_and(is_same_command) {
        format!(
            "it contains {what} of this command, but a program that it runs has changed; {again}"
        )
    } else {
        format!("it contains {what}; {finish}, or remove the folder")
    }
}

/// Returns `None` for a file that cannot be read. An LMHOSTS file may include one that does not exist.
fn checksum(file: &Path) -> Option<u64> {
    // The journal may come from a stranger, and name a pipe that never ends.
    let bytes = read_bytes(Some(file).filter(|file| file.is_file())?, NAMED_BYTES_MAX).ok()?;
    Some(hash_bytes(&bytes))
}
