//! The saved jobs of a search, from which it resumes and from which its parts are merged.
//!
//! A running search appends each job to a [`Journal`]. A part, or a search that stops early, then
//! writes all its jobs to [`SAVED_JOBS`]. Both files have a [`SearchHeader`], followed by a line
//! `[number, results]` for each job. Reports are always made from these lines, so they do not depend
//! on threads, interruptions or the division into parts.

use super::folder::{Folder, is_complete};
use super::journal::{Journal, complete_lines};
use super::output::OutputError;
use crate::command::{path_argument, shard_option};
use crate::json::compact;
use crate::statistics::SearchReport;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use winstorm_base::SortedMap;
use winstorm_explore::studies::results::search::{Reproduction, SearchResults};
use winstorm_explore::studies::results::sweep::VERSION;

/// The name of the file from which `winstorm compare` reads a [`SearchReport`].
pub const SAVED_REPORT: &str = "search-state.json";

/// The name of the file with the jobs of a part, or of a search that stopped early.
pub(crate) const SAVED_JOBS: &str = "search-jobs.jsonl";

/// The definition of a search, or of one part of it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SearchHeader {
    version: String,
    /// The report before any job.
    pub search: SearchReport,
    /// I and N of `--shard I/N`. The part has every N-th job, starting with the I-th.
    pub shard: Option<(u32, u32)>,
    /// Whether the jobs after the first finding are left out.
    pub until_failure: bool,
    /// Set if the scenario fails without an added fault. The search then has no jobs.
    pub baseline_failure: Option<BaselineFailure>,
}

/// The failure of a scenario without an added fault.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct BaselineFailure {
    /// The failure.
    pub reproduction: Reproduction,
    /// How the failing run differs from the scenario.
    pub baseline: String,
}

/// A search, or one part of it, with its finished jobs.
#[derive(Clone, Debug)]
pub struct SavedSearch {
    /// The definition of the search.
    pub header: SearchHeader,
    /// Whether the folder from which the jobs were read has the output files for all of them.
    pub is_written: bool,
    /// The line of each finished job, by number.
    lines: SortedMap<u64, String>,
    /// The lowest job that has a finding.
    first_finding: Option<u64>,
}

/// An error in reading, resuming or merging a search.
#[derive(Debug, thiserror::Error)]
pub enum SavedSearchError {
    /// A file could not be read, or the folder holds other work.
    #[error(transparent)]
    Output(#[from] OutputError),
    /// A file is damaged, or has the format of another version.
    #[error("`{}` is damaged or was written by another version of winstorm", .0.display())]
    Unreadable(PathBuf),
    /// The folder was written by another version.
    #[error(
        "`{}` contains a search from winstorm {version}, but this is version {VERSION}; use the same \
         version",
        dir.display()
    )]
    Version {
        /// The path of the folder.
        dir: PathBuf,
        /// The version that wrote the folder.
        version: String,
    },
    /// The part with this index belongs to another search than the first.
    #[error(
        "the parts come from different scenarios or options, or the scenario file was changed \
         between them"
    )]
    Searches(usize),
    /// The job with this number was run twice with different results.
    #[error("job {0} was run twice with different results")]
    Differs(u64),
}

/// The fields of a [`SearchHeader`] that every version can read.
#[derive(Deserialize)]
struct Signature {
    version: String,
    /// The header of a sweep has no such field.
    #[serde(rename = "search")]
    _search: IgnoredAny,
}

impl SearchHeader {
    /// Creates the header of the search whose report before any job is `search`.
    pub fn new(search: SearchReport, shard: Option<(u32, u32)>, until_failure: bool) -> Self {
        let version = VERSION.to_string();
        SearchHeader { version, search, shard, until_failure, baseline_failure: None }
    }

    /// Returns the header as the first line of a journal.
    pub fn line(&self) -> String {
        compact(self) + "\n"
    }

    /// Returns the command that runs or resumes the part `shard`, or the whole search, in `out`.
    pub fn command(&self, shard: Option<(u32, u32)>, out: &Path) -> String {
        let mut words = shard_option(shard);
        if self.until_failure {
            words.push("--until-failure".into());
        }
        words.extend(["--out".into(), path_argument(out)]);
        self.search.command(&words)
    }

    /// Parses the first line of `text`, which is a file in `dir`. Returns `None` if the line is not the
    /// header of a search.
    fn parse(text: &str, dir: &Path) -> Result<Option<SearchHeader>, SavedSearchError> {
        let line = text.lines().next().unwrap_or_default();
        let Ok(Signature { version, .. }) = serde_json::from_str(line) else { return Ok(None) };
        if version != VERSION {
            return Err(SavedSearchError::Version { dir: dir.into(), version });
        }
        match serde_json::from_str::<SearchHeader>(line) {
            Ok(header) if header.shard.is_none_or(|(i, n)| (1..=n).contains(&i)) => {
                Ok(Some(header))
            }
            _ => Err(SavedSearchError::Unreadable(dir.into())),
        }
    }

    /// Returns whether both searches have the same jobs, wherever their scenario files are.
    fn is_same_search(&self, other: &SearchHeader) -> bool {
        self.search.outline.digest == other.search.outline.digest
    }

    fn is_same_part(&self, other: &SearchHeader) -> bool {
        self.is_same_search(other) && self.shard == other.shard
    }
}

impl SavedSearch {
    /// Creates a search without finished jobs.
    pub fn new(header: SearchHeader) -> SavedSearch {
        SavedSearch { header, is_written: false, lines: SortedMap::new(), first_finding: None }
    }

    /// Reads the saved jobs in `dir`. Returns `None` if there are none, as after a complete search.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read or is from another version, or if a job has two results.
    pub fn read(dir: &Path) -> Result<Option<SavedSearch>, SavedSearchError> {
        // A process writes its results before it removes its journal, so this order misses neither.
        let journals = Journal::read_all(dir)?;
        let written = complete_lines(&dir.join(SAVED_JOBS))?;
        // The results may be those of an earlier search, which the journals are about to replace.
        let Some(newest) = journals.first().or(written.as_ref()) else { return Ok(None) };
        let Some(header) = SearchHeader::parse(newest, dir)? else { return Ok(None) };
        let mut saved = SavedSearch::new(header);
        let mut written_jobs = None;
        if let Some(text) = &written
            && let Ok(Some(header)) = SearchHeader::parse(text, dir)
            && header.is_same_part(&saved.header)
        {
            saved.header = header;
            saved.add_lines(text)?;
            written_jobs = Some(saved.lines.len());
        }
        for text in &journals {
            if SearchHeader::parse(text, dir)?.is_some_and(|own| own.is_same_part(&saved.header)) {
                saved.add_lines(text)?;
            }
        }
        saved.is_written = written_jobs == Some(saved.lines.len()) && is_complete(dir);
        Ok(Some(saved))
    }

    /// Returns the search `header` with the jobs that earlier attempts have saved in `folder`.
    ///
    /// # Errors
    ///
    /// Fails if the folder has other unfinished work or another part of this search, if a file cannot
    /// be read, or if a job has two results.
    pub fn resume(header: SearchHeader, folder: &Folder) -> Result<Self, SavedSearchError> {
        let dir = folder.path();
        let mut saved = SavedSearch::new(header);
        for text in Journal::read_all(dir)? {
            if !SearchHeader::parse(&text, dir)?.is_some_and(|old| old.is_same_part(&saved.header))
            {
                return Err(folder.refused_as_unfinished(&text).into());
            }
            saved.add_lines(&text)?;
        }
        // Finished results of any other search or version are replaced.
        if let Some(text) = complete_lines(&dir.join(SAVED_JOBS))?
            && let Ok(Some(old)) = SearchHeader::parse(&text, dir)
            && old.is_same_search(&saved.header)
        {
            folder.ensure_same_part(old.shard, saved.header.shard)?;
            if old.shard == saved.header.shard {
                saved.add_lines(&text)?;
            }
        }
        Ok(saved)
    }

    /// Merges the jobs of the finished `parts` into the whole search. A job counts once, however many
    /// parts have it.
    ///
    /// # Errors
    ///
    /// Fails if the parts belong to different searches, or if a job has two results.
    ///
    /// # Panics
    ///
    /// Panics if `parts` is empty.
    pub fn merge(parts: &[SavedSearch]) -> Result<SavedSearch, SavedSearchError> {
        let mut whole = SavedSearch::new(SearchHeader { shard: None, ..parts[0].header.clone() });
        for (index, part) in parts.iter().enumerate() {
            if !part.header.is_same_search(&whole.header)
                || part.header.until_failure != whole.header.until_failure
            {
                return Err(SavedSearchError::Searches(index));
            }
            if part.is_finished() {
                for line in part.lines.values() {
                    whole.add_line(line)?;
                }
            }
        }
        // One process would not have run the jobs that follow the first finding.
        let last = whole.last_job();
        whole.lines.retain(|&job, _| job <= last);
        Ok(whole)
    }

    /// Reads the report that was last written to `dir`. Returns `None` if there is none.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, is damaged, or has the format of another version.
    pub fn written_report(dir: &Path) -> Result<Option<SearchReport>, SavedSearchError> {
        let path = dir.join(SAVED_REPORT);
        let Some(text) = complete_lines(&path)? else { return Ok(None) };
        serde_json::from_str(&text).map_err(|_| SavedSearchError::Unreadable(path))
    }

    /// Returns whether `dir` contains the progress or the results of a search.
    pub fn is_in(dir: &Path) -> bool {
        let is_search = |text: &String| !matches!(SearchHeader::parse(text, dir), Ok(None));
        match Journal::read_all(dir).unwrap_or_default().first() {
            Some(journal) => is_search(journal),
            None => [SAVED_REPORT, SAVED_JOBS].iter().any(|name| dir.join(name).is_file()),
        }
    }

    /// Adds the `results` of `job`, and returns their line for the journal.
    pub fn add(&mut self, job: u64, results: &SearchResults) -> String {
        let line = compact(&(job, results)) + "\n";
        self.insert(job, results, line.clone());
        line
    }

    /// Returns the number of finished jobs.
    pub fn finished_jobs(&self) -> u64 {
        self.lines.len() as u64
    }

    /// Returns the jobs of this part that have yet to be run, in ascending order.
    pub fn missing(&self) -> impl Iterator<Item = u64> {
        let (number, count) = self.header.shard.unwrap_or((1, 1));
        let end = self.header.search.jobs().min(self.last_job().saturating_add(1));
        let own = (u64::from(number) - 1..end).step_by(count as usize);
        own.filter(|job| !self.lines.contains_key(job))
    }

    /// Returns whether no job is missing, and the folder has the output files.
    pub fn is_finished(&self) -> bool {
        self.is_written && self.missing().next().is_none()
    }

    /// Returns the report on the finished jobs.
    pub fn report(&self) -> SearchReport {
        let mut report = self.header.search.clone();
        for (&job, line) in self.lines.iter() {
            if job <= self.last_job() {
                let (_, results) = parse_line(line).expect("only valid lines are kept");
                report.add(job, results);
            }
        }
        report
    }

    /// Returns the name and the contents of the file that keeps the jobs for resuming or merging, or
    /// `None` if the search is whole and `report`, its report, lacks no job.
    pub fn file(&self, report: &SearchReport) -> Option<(String, Vec<u8>)> {
        if self.header.shard.is_none() && report.missing_jobs() == 0 {
            return None;
        }
        let mut text = self.header.line();
        text.extend(self.lines.values().map(String::as_str));
        Some((SAVED_JOBS.into(), text.into_bytes()))
    }

    /// Returns the highest job that counts.
    fn last_job(&self) -> u64 {
        self.first_finding.filter(|_| self.header.until_failure).unwrap_or(u64::MAX)
    }

    /// Adds the jobs that follow the header in `text`.
    fn add_lines(&mut self, text: &str) -> Result<(), SavedSearchError> {
        text.split_inclusive('\n').skip(1).try_for_each(|line| self.add_line(line))
    }

    fn add_line(&mut self, line: &str) -> Result<(), SavedSearchError> {
        // The job of a damaged line stays missing, and is run again.
        let Some((job, results)) = parse_line(line) else { return Ok(()) };
        if self.lines.get(&job).is_some_and(|known| known != line) {
            return Err(SavedSearchError::Differs(job));
        }
        if job < self.header.search.jobs() {
            self.insert(job, &results, line.to_string());
        }
        Ok(())
    }

    fn insert(&mut self, job: u64, results: &SearchResults, line: String) {
        if !results.findings.is_empty() && self.first_finding.is_none_or(|first| job < first) {
            self.first_finding = Some(job);
        }
        self.lines.insert(job, line);
    }
}

/// Returns advice on the unfinished search whose journal in `dir` has the text `journal`, or `None` if
/// that is not the journal of a search.
pub(crate) fn unfinished_search_message(journal: &str, dir: &Path) -> Option<String> {
    let how = match SearchHeader::parse(journal, dir) {
        Ok(None) => return None,
        Ok(Some(header)) => format!("finish it with `{}`", header.command(header.shard, dir)),
        Err(_) => "another version of winstorm started it; choose another folder".into(),
    };
    Some(format!("it contains an interrupted search; {how}, or remove the folder"))
}

fn parse_line(line: &str) -> Option<(u64, SearchResults)> {
    serde_json::from_str(line).ok()
}
