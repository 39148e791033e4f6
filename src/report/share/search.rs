//! The saved progress of a search, both in an output folder and in a shared folder.
//!
//! The header has two lines: the identity of the search, and its report before any job. A block has
//! the identity and then one line for each job, so that overlapping blocks can be told apart by job.

use super::blocks::{Block, BlockList};
use super::store::{BlockStore, ShareError};
use crate::files::folder::{SEARCH_HEAD, blocks_head};
use crate::files::json::compact;
use crate::files::output::failed;
use crate::search::{SAVED_REPORT, SearchReport};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use winstorm_base::{SortedMap, hash_bytes};
use winstorm_scenario::metrics::studies::search::SearchResults;
use winstorm_scenario::metrics::studies::sweep::VERSION;

/// A handle to the saved progress of a search.
#[derive(Debug)]
pub struct SavedSearch {
    /// The blocks, which are numbered by job.
    pub store: BlockStore,
    identity: Identity,
    /// The report before any job, or `None` if another version of winstorm wrote it.
    empty: Option<SearchReport>,
}

/// The facts in which processes must agree in order to use the same blocks.
#[derive(PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Identity {
    version: String,
    search: String,
    is_shared: bool,
}

impl SavedSearch {
    /// Returns whether `dir` contains the progress or the results of a search.
    pub fn is_in(dir: &Path) -> bool {
        blocks_head(dir).map_or(dir.join(SAVED_REPORT).is_file(), |head| head == SEARCH_HEAD)
    }

    /// Opens the saved progress in `dir`, or returns `None` if there is none.
    ///
    /// # Errors
    ///
    /// Returns an error if the header cannot be read or is damaged.
    pub fn find(dir: &Path) -> Result<Option<SavedSearch>, ShareError> {
        (blocks_head(dir) == Some(SEARCH_HEAD)).then(|| SavedSearch::read(dir)).transpose()
    }

    /// Continues the search in `dir`, or starts it there. `empty` is its report before any job.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder is not writable, or contains files that winstorm did not write
    /// or another search that [`SavedSearch::discard`] keeps. A shared search also refuses a folder
    /// with other results.
    pub fn join(dir: &Path, empty: &SearchReport, is_shared: bool) -> Result<Self, ShareError> {
        let search = format!("{:016x}", empty.outline.digest);
        let identity = Identity { version: VERSION.into(), search, is_shared };
        if !is_shared && SavedSearch::find(dir)?.is_some_and(|old| old.identity != identity) {
            SavedSearch::discard(dir)?;
        }
        let header = format!("{}\n{}\n", compact(&identity), compact(empty));
        BlockStore::create(dir, (SEARCH_HEAD, &header), is_shared)?;
        let saved = SavedSearch::read(dir)?;
        let why = match &saved.identity {
            found if *found == identity => {
                return Ok(saved.store.ensure_usable().map(|()| saved)?);
            }
            found if found.version != VERSION => return Err(saved.other_version()),
            found if found.is_shared && !is_shared => "a search that was started with `--share`",
            found if is_shared && !found.is_shared => "a search that was started without `--share`",
            _ if is_shared => "a search of a different scenario or with different options",
            _ => "an interrupted search of a different scenario or with different options",
        };
        let why = format!("contains {why}; choose another folder, or delete this folder");
        Err(ShareError::Other { path: dir.to_path_buf(), why })
    }

    /// Removes the saved progress from `dir`, unless its search is shared or was interrupted.
    ///
    /// # Errors
    ///
    /// Returns an error if the progress cannot be read or removed, or if the search is running.
    pub fn discard(dir: &Path) -> Result<(), ShareError> {
        let Some(old) = SavedSearch::find(dir)?.filter(|saved| !saved.is_shared()) else {
            return Ok(());
        };
        let guard = old.store.lock_or_refuse()?;
        if old.store.is_merged(&SavedSearch::stamp(&old.store.list()?)) {
            guard.remove_blocks()?;
        }
        Ok(())
    }

    /// Reads the report that was last written to `dir`.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read, is damaged, or has the format of another version.
    pub fn written_report(dir: &Path) -> Result<SearchReport, ShareError> {
        let path = dir.join(SAVED_REPORT);
        let bytes = std::fs::read(&path).map_err(failed("read", &path))?;
        serde_json::from_slice(&bytes).map_err(|_| unreadable(path))
    }

    /// Returns whether the search was started with `--share`.
    pub fn is_shared(&self) -> bool {
        self.identity.is_shared
    }

    /// Returns the stamp of the results that are made from the blocks in `list`.
    pub fn stamp(list: &BlockList) -> String {
        format!("{:016x}\n", hash_bytes(format!("{:?}", list.done).as_bytes()))
    }

    /// Returns the line that stores the results of one job in a block.
    pub fn row(results: &SearchResults) -> String {
        compact(results) + "\n"
    }

    /// Merges the finished jobs of `list` in order, each only once. If `until_failure` is set, the
    /// jobs after the first finding are ignored. Also returns the damaged files, which are skipped.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be read or belongs to another search or version, or if a job
    /// appears twice with different results.
    pub fn gather(
        &self,
        list: &BlockList,
        until_failure: bool,
    ) -> Result<(SearchReport, Vec<PathBuf>), ShareError> {
        let mut report = self.empty.clone().ok_or_else(|| self.other_version())?;
        let (mut damaged, mut digests) = (Vec::new(), SortedMap::new());
        for (block, name) in &list.done {
            let (path, text) = self.store.read(*block, name)?;
            let Some(text) = text else {
                damaged.push(path);
                continue;
            };
            let rows = if block.until < report.jobs() { self.rows(*block, &text) } else { None };
            let Some(rows) = rows else {
                let why = "does not belong to this search; delete the file".to_string();
                return Err(ShareError::Other { path, why });
            };
            // The blocks are sorted, so a job that is new follows all jobs that have been merged.
            for (number, (digest, results)) in (block.from..).zip(rows) {
                match digests.insert(number, digest) {
                    Some(known) if known != digest => {
                        let digests = [known, digest];
                        return Err(ShareError::Differs { unit: "job", number, digests });
                    }
                    None if !until_failure || report.results.findings.is_empty() => {
                        report.add(number, results);
                    }
                    _ => {}
                }
            }
        }
        Ok((report, damaged))
    }

    /// Returns the digest and the results of each job in `text`, if it is the file of `block`.
    fn rows(&self, block: Block, text: &str) -> Option<Vec<(u64, SearchResults)>> {
        let lines = text.strip_prefix(self.store.first_line(block)?)?.lines();
        let row =
            |line: &str| Some((hash_bytes(line.as_bytes()), serde_json::from_str(line).ok()?));
        lines.map(row).collect::<Option<Vec<_>>>().filter(|rows| rows.len() as u64 == block.runs())
    }

    fn read(dir: &Path) -> Result<SavedSearch, ShareError> {
        let (path, header) = BlockStore::header(dir, SEARCH_HEAD)?;
        let header = String::from_utf8_lossy(&header);
        let (first, second) = header.split_once('\n').unwrap_or_default();
        let identity: Identity =
            serde_json::from_str(first).map_err(|_| unreadable(path.clone()))?;
        let empty = (identity.version == VERSION).then(|| serde_json::from_str(second));
        let empty = empty.transpose().map_err(|_| unreadable(path))?;
        Ok(SavedSearch { store: BlockStore::new(dir, vec![format!("{first}\n")]), identity, empty })
    }

    fn other_version(&self) -> ShareError {
        let why = format!(
            "contains a search from winstorm {}, but this is version {VERSION}; use the same \
             version, or choose another folder",
            self.identity.version
        );
        ShareError::Other { path: self.store.dir.clone(), why }
    }
}

fn unreadable(path: PathBuf) -> ShareError {
    let why = "is damaged or was written by another version of winstorm; choose another folder";
    ShareError::Other { path, why: why.to_string() }
}
