//! The index of an output folder that has a subfolder for each of several scenarios. It lists those of
//! the latest command; other subfolders are outdated.

use super::suite::{Entry, describe};
use crate::cli::shared::exit::{Exit, output_failure};
use crate::cli::shared::files::{entries_below, is_output_folder};
use crate::cli::shared::stored::unreadable;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use winstorm_files::{Destination, Replace};
use winstorm_results::saved::{Format, Source};

/// The index of a command that is running.
pub(super) struct Index {
    folder: PathBuf,
    listing: Listing,
    /// Whether the index that this one has replaced was of an interrupted command on the same scenarios.
    pub follows_interruption: bool,
}

/// The stored form of an [`Index`].
#[derive(Serialize, Deserialize)]
struct Listing {
    /// `None` before 0.4.0.
    source: Option<Source>,
    runs: Vec<ListedRun>,
}

/// An entry of an index.
#[derive(Serialize, Deserialize)]
pub(super) struct ListedRun {
    pub subfolder: String,
    /// Why the scenario has no results.
    pub error: Option<String>,
}

impl ListedRun {
    /// Returns whether the command was interrupted before it had a result for the scenario.
    pub(super) fn is_unfinished(&self) -> bool {
        self.error.as_deref() == Some(describe(Exit::Interrupted))
    }
}

impl Index {
    /// Lists `entries` as unfinished in `folder`. If the process is killed, `compare` must not take the
    /// results of an earlier command for new ones.
    pub(super) fn begin(folder: &Path, source: Source, entries: &[Entry]) -> Result<Index, Exit> {
        if is_output_folder(folder) {
            return Err(usage_error!(
                "--out {} holds the results of a single scenario; choose another folder",
                folder.display()
            ));
        }
        let unfinished = describe(Exit::Interrupted);
        let follows_interruption = read(folder)?.is_some_and(|old| {
            old.source == Some(source) && old.runs.iter().any(ListedRun::is_unfinished)
        });
        let mut runs = Vec::new();
        for entry in entries {
            runs.push(ListedRun {
                subfolder: entry.subfolder.clone(),
                error: Some(unfinished.into()),
            });
        }
        let listing = Listing { source: Some(source), runs };
        let index = Index { folder: folder.to_path_buf(), listing, follows_interruption };
        index.write()?;
        Ok(index)
    }

    /// Lists the entries with their `errors`, which has an item for each.
    pub(super) fn finish(
        mut self,
        errors: impl Iterator<Item = Option<String>>,
    ) -> Result<(), Exit> {
        for (run, error) in self.listing.runs.iter_mut().zip(errors) {
            run.error = error;
        }
        self.write()
    }

    fn write(&self) -> Result<(), Exit> {
        let (name, bytes) = Format::Index.file(&self.listing);
        // `begin` has read the old file as an index, in which there is nothing for a user to edit.
        Destination::new(&self.folder.join(name), Replace::Anything)
            .write(&bytes)
            .map_err(output_failure)
    }
}

/// Returns the scenarios whose results `folder` lists, if it has a readable index that says so.
pub(super) fn source_in(folder: &Path) -> Option<Source> {
    Format::Index.read::<Listing>(folder).ok()?.source
}

/// Returns the runs in `folder`: those that its index lists, or else all output folders below it.
pub(super) fn runs_in(folder: &Path) -> Result<Vec<ListedRun>, Exit> {
    if let Some(listing) = read(folder)? {
        return Ok(listing.runs);
    }
    let mut runs = Vec::new();
    for inner in entries_below(folder)?.iter().filter(|entry| is_output_folder(entry)) {
        let subfolder = inner.strip_prefix(folder).unwrap_or(inner).display().to_string();
        runs.push(ListedRun { subfolder, error: None });
    }
    Ok(runs)
}

fn read(folder: &Path) -> Result<Option<Listing>, Exit> {
    let read = || Format::Index.read(folder).map_err(unreadable(folder));
    Format::Index.belongs_in(folder).then(read).transpose()
}
