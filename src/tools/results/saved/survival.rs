//! The journal from which an interrupted survival table resumes.

use super::folder::Folder;
use super::format::Format;
use super::journal::Journal;
use super::work::Work;
use serde::{Deserialize, Serialize};
use winstorm_explore::FinishedCase;
use winstorm_files::OutputError;

/// The first line of the journal of a survival table. Each further line is a [`FinishedCase`].
#[derive(PartialEq, Serialize, Deserialize)]
pub struct SurvivalHeader {
    /// See [`SurvivalOptions::digest`](winstorm_explore::SurvivalOptions::digest).
    pub survival_digest: u64,
}

impl SurvivalHeader {
    /// Returns a new journal of `work` in `folder`, and the cases in its earlier ones. A damaged line is
    /// skipped, so its case is run again.
    ///
    /// # Errors
    ///
    /// Fails if a journal cannot be read or written, or belongs to other work.
    pub fn resume(
        &self,
        folder: &Folder,
        work: &Work,
    ) -> Result<(Journal, Vec<FinishedCase>), OutputError> {
        let is_same_table = |text: &str| {
            let header = Format::SurvivalCases.parse(text.lines().next().unwrap_or_default());
            header.is_ok_and(|(old, _)| *self == old)
        };
        let (journal, earlier) = Journal::begin(folder, work, self, &is_same_table)?;
        let lines = earlier.iter().flat_map(|text| text.lines().skip(1));
        Ok((journal, lines.filter_map(|line| serde_json::from_str(line).ok()).collect()))
    }
}
