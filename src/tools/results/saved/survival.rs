//! The journal from which an interrupted survival table resumes.

use super::folder::Folder;
use super::journal::Journal;
use super::output::OutputError;
use crate::command::{command_line, path_argument};
use crate::json::compact;
use serde::{Deserialize, Serialize};
use std::path::Path;
use winstorm_explore::FinishedCase;

/// The first line of the journal of a survival table. Each further line is a [`FinishedCase`].
#[derive(Serialize, Deserialize)]
pub struct SurvivalHeader {
    /// See [`SurvivalOptions::digest`](winstorm_explore::SurvivalOptions::digest).
    pub survival_digest: u64,
    /// The scenario and the options of `winstorm survive` that determine the table.
    pub arguments: Vec<String>,
}

impl SurvivalHeader {
    /// Returns a new journal in `folder`, and the cases in its earlier ones. A damaged line is skipped, so
    /// its case is run again.
    ///
    /// # Errors
    ///
    /// Fails if a journal cannot be read or written, or belongs to other work.
    pub fn resume(&self, folder: &Folder) -> Result<(Journal, Vec<FinishedCase>), OutputError> {
        let mut finished = Vec::new();
        for text in Journal::read_all(folder.path())? {
            let mut lines = text.lines();
            let header = lines.next().and_then(|line| serde_json::from_str::<Self>(line).ok());
            if header.is_none_or(|header| header.survival_digest != self.survival_digest) {
                return Err(folder.refused_as_unfinished(&text));
            }
            finished.extend(lines.filter_map(|line| serde_json::from_str(line).ok()));
        }
        Ok((Journal::create(folder, &(compact(self) + "\n"))?, finished))
    }

    /// Returns the command that finishes the table in `dir`.
    pub fn command(&self, dir: &Path) -> String {
        command_line(
            "survive",
            &[&self.arguments[..], &["--out".into(), path_argument(dir)]].concat(),
        )
    }
}

/// Says how to finish the work in `dir`, if `header` is the first line of the journal of a survival table.
pub(crate) fn unfinished_table_message(header: &str, dir: &Path) -> Option<String> {
    let command = serde_json::from_str::<SurvivalHeader>(header).ok()?.command(dir);
    Some(format!(
        "it contains an interrupted survival table; finish it with `{command}` and the scenario as it was, \
         or remove the folder"
    ))
}
