//! The saved jobs of a search, from which it resumes and from which its parts are merged.
//!
//! A running search appends each job to a [`Journal`]. A part, or a search that stops early, then
//! writes all its jobs to `search-jobs.jsonl`. Both files have a [`SearchHeader`], followed by a line
//! `[number, results]` for each job. Reports are always made from these lines, so they do not depend
//! on threads, interruptions or the division into parts.

use super::folder::Folder;
use super::format::{Format, ReadError};
use super::journal::Journal;
use super::manifest::Manifest;
use super::work::{Work, WorkKind};
use crate::command::{path_argument, shard_option};
use crate::json::compact;
use crate::statistics::SearchReport;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use winstorm_base::{Build, SortedMap};
use winstorm_explore::studies::results::search::{Reproduction, SearchResults};
use winstorm_files::OutputError;

/// The definition of a search, or of one part of it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SearchHeader {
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
    /// The titles of the other expectations that fail in that run.
    #[serde(default)]
    pub also_failed: Vec<String>,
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
    /// A file in this folder is missing or damaged, or has a later format.
    #[error("cannot read the search in `{}`: {}", .0.display(), .1)]
    Unreadable(PathBuf, ReadError),
    /// The part with the index `part` was made by another build than the first.
    #[error(
        "one part was written by winstorm {first} and another by {other}; run them with the same build"
    )]
    Builds {
        /// The index of the part.
        part: usize,
        /// The build of the first part.
        first: Build,
        /// The build of that part.
        other: Build,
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

/// A search that has taken over the jobs of its earlier attempts.
pub struct ResumedSearch {
    pub saved: SavedSearch,
    pub journal: Journal,
    /// A search that stopped early in the folder, but whose jobs are not those of this one.
    pub abandoned: Option<SearchHeader>,
}

impl SearchHeader {
    /// Creates the header of the search whose report before any job is `search`.
    pub fn new(search: SearchReport, shard: Option<(u32, u32)>, until_failure: bool) -> Self {
        SearchHeader { search, shard, until_failure, baseline_failure: None }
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

    /// Parses the first line of `text`, which is a file in `dir`.
    fn parse(text: &str, dir: &Path) -> Result<SearchHeader, SavedSearchError> {
        let line = text.lines().next().unwrap_or_default();
        let (header, _) =
            Format::SearchJobs.parse::<SearchHeader>(line).map_err(unreadable(dir))?;
        if header.shard.is_some_and(|(number, count)| !(1..=count).contains(&number)) {
            let error = Format::SearchJobs.error("the number of the part is out of range");
            return Err(unreadable(dir)(error));
        }
        Ok(header)
    }

    /// Returns whether one build gives both searches the same jobs, wherever their scenario files are.
    fn is_same_search(&self, other: &SearchHeader) -> bool {
        self.search.build == other.search.build
            && self.search.outline.digest == other.search.outline.digest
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
    /// Fails if a file cannot be read or has a later format, or if a job has two results.
    pub fn read(dir: &Path) -> Result<Option<SavedSearch>, SavedSearchError> {
        // A process writes its results before it removes its journal, so this order misses neither.
        let journals = Journal::read_all(dir)?;
        let written = match written_jobs(dir) {
            // A process that was killed while it wrote the results has left all its jobs in a journal.
            Err(_) if !journals.is_empty() => None,
            written => written?,
        };
        let mut saved = match (journals.first(), &written) {
            (Some(journal), _) if !is_search(journal) => return Ok(None),
            (Some(journal), _) => SavedSearch::new(SearchHeader::parse(journal, dir)?),
            (None, Some((header, _))) => SavedSearch::new(header.clone()),
            (None, None) => return Ok(None),
        };
        // The results may be those of an earlier search, which the journals are about to replace.
        let mut written_jobs = None;
        if let Some((header, text)) = written
            && header.is_same_part(&saved.header)
        {
            saved.header = header;
            saved.add_lines(&text)?;
            written_jobs = Some(saved.lines.len());
        }
        for text in &journals {
            if SearchHeader::parse(text, dir)?.is_same_part(&saved.header) {
                saved.add_lines(text)?;
            }
        }
        let manifest = Manifest::read(dir).map_err(unreadable(dir))?;
        saved.is_written = written_jobs == Some(saved.lines.len())
            && manifest.is_some_and(|manifest| manifest.is_complete(dir));
        Ok(Some(saved))
    }

    /// Begins a journal of the search `header`, which `work` does, with the jobs that earlier attempts
    /// have saved in `folder`.
    ///
    /// # Errors
    ///
    /// Fails if the folder has other unfinished work or another part of this search, if a file cannot
    /// be read, or if a job has two results.
    pub fn resume(
        header: SearchHeader,
        folder: &Folder,
        work: &Work,
    ) -> Result<ResumedSearch, SavedSearchError> {
        let dir = folder.path();
        let mut saved = SavedSearch::new(header);
        let mut abandoned = None;
        // Opening the folder has shown that the file is unedited. So it is unreadable only if it was
        // deleted, or while it was being replaced, and its jobs are then run again or found in a journal.
        if let Ok(Some((old, text))) = written_jobs(dir) {
            if old.is_same_search(&saved.header) {
                folder.ensure_same_part(old.shard, saved.header.shard)?;
            }
            if old.is_same_part(&saved.header) {
                saved.add_lines(&text)?;
            } else {
                abandoned = Some(old);
            }
        }
        let is_same_part = |text: &str| {
            SearchHeader::parse(text, dir).is_ok_and(|old| old.is_same_part(&saved.header))
        };
        let (journal, earlier) = Journal::begin(folder, work, &saved.header, &is_same_part)?;
        for text in earlier {
            saved.add_lines(&text)?;
        }
        Ok(ResumedSearch { saved, journal, abandoned })
    }

    /// Merges the jobs of the finished `parts` into the whole search. A job counts once, however many
    /// parts have it.
    ///
    /// # Errors
    ///
    /// Fails if the parts belong to different searches or builds, or if a job has two results.
    ///
    /// # Panics
    ///
    /// Panics if `parts` is empty.
    pub fn merge(parts: &[SavedSearch]) -> Result<SavedSearch, SavedSearchError> {
        let mut whole = SavedSearch::new(SearchHeader { shard: None, ..parts[0].header.clone() });
        for (index, part) in parts.iter().enumerate() {
            let [first, other] = [&whole, part].map(|saved| saved.header.search.build.clone());
            if first != other {
                return Err(SavedSearchError::Builds { part: index, first, other });
            }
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

    /// Reads the report that was last written to `dir`.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, is damaged, or has a later format.
    pub fn written_report(dir: &Path) -> Result<SearchReport, SavedSearchError> {
        Format::SearchReport.read(dir).map_err(unreadable(dir))
    }

    /// Returns whether `dir` contains the progress or the results of a search.
    pub fn is_in(dir: &Path) -> bool {
        match Journal::read_all(dir).unwrap_or_default().first() {
            Some(journal) => is_search(journal),
            None => Format::SearchReport.belongs_in(dir) || Format::SearchJobs.belongs_in(dir),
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
        let mut text = Format::SearchJobs.line(&self.header);
        text.extend(self.lines.values().map(String::as_str));
        Some((Format::SearchJobs.file_name().into(), text.into_bytes()))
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

/// Returns the header and the text of the jobs that were written to `dir`, if it should have any.
fn written_jobs(dir: &Path) -> Result<Option<(SearchHeader, String)>, SavedSearchError> {
    if !Format::SearchJobs.belongs_in(dir) {
        return Ok(None);
    }
    let text = Format::SearchJobs.read_text(dir).map_err(unreadable(dir))?;
    let header = SearchHeader::parse(&text, dir)?;
    // Unlike a journal, this file is written at once, so no kill explains a damaged line.
    if let Some(index) = text.lines().skip(1).position(|line| parse_line(line).is_none()) {
        let why =
            format!("the file is damaged or cut short: line {} is not a valid job", index + 2);
        return Err(unreadable(dir)(Format::SearchJobs.error(why)));
    }
    Ok(Some((header, text)))
}

fn is_search(journal: &str) -> bool {
    Work::of_journal(journal).is_some_and(|work| work.kind == WorkKind::Search)
}

fn unreadable(dir: &Path) -> impl Fn(ReadError) -> SavedSearchError {
    move |error| SavedSearchError::Unreadable(dir.into(), error)
}

fn parse_line(line: &str) -> Option<(u64, SearchResults)> {
    serde_json::from_str(line).ok()
}
