//! The results of a search so far: their counts, their reproductions and their verdict.

use crate::command::{command_line, path_argument};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use winstorm_base::text::wrap;
use winstorm_base::{Build, SortedSet, sorted_by_key};
use winstorm_explore::studies::results::search::{
    PointKind, Reproduction, SearchOutline, SearchResults,
};
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::metrics::definition::slug;

/// The maximum number of characters that the name of a reproduction's file takes from its title.
const NAME_MAX: usize = 40;

/// A search and the results of its finished jobs.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
pub struct SearchReport {
    /// The build that ran the jobs.
    #[serde(flatten)]
    pub build: Build,
    /// The scenario file as it was named on the command line.
    pub scenario: String,
    /// The options of `winstorm search` that determine the jobs.
    pub options: Vec<String>,
    /// The faults that the search is going to try.
    pub outline: SearchOutline,
    /// The results of the baselines and the finished jobs.
    pub results: SearchResults,
    /// The number of runs by the end of each job that first had some finding or impact.
    runs_by_job: BTreeMap<u64, u64>,
}

/// The kinds of failure that a search tells apart.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OutcomeKind {
    /// A probable bug.
    Finding,
    /// A known weakness of the simulated product.
    Documented,
    /// A direct result of the added fault.
    Impact,
}

impl OutcomeKind {
    /// Returns the heading of the list, which is also the name of its folder.
    pub fn title(self) -> &'static str {
        match self {
            OutcomeKind::Finding => "findings",
            OutcomeKind::Documented => "documented",
            OutcomeKind::Impact => "impact",
        }
    }
}

/// A failure of any [`OutcomeKind`], and the name of the scenario file that reproduces it.
#[derive(Clone, Debug)]
pub struct ReproductionFile<'a> {
    /// The first run with this outcome.
    pub reproduction: &'a Reproduction,
    /// The list in which the outcome belongs.
    pub kind: OutcomeKind,
    /// The path of the file in the output folder, such as `findings/1-one-owner.toml`.
    pub name: String,
    /// The number of the run, counting from 1 and without the preparation. For a pair of faults, this
    /// is the last run of its job.
    pub run: u64,
}

/// The numbers of points of one kind, or of all kinds.
#[derive(Copy, Clone, Default, Serialize)]
pub struct PointCounts {
    pub classes: u64,
    pub points: u64,
    pub planned: u64,
    pub tried: u64,
}

impl SearchReport {
    /// Creates the report of a search that has run only its baselines.
    pub fn new(
        build: Build,
        scenario: String,
        options: Vec<String>,
        outline: SearchOutline,
    ) -> SearchReport {
        SearchReport { build, scenario, options, outline, ..SearchReport::default() }
    }

    /// Adds the results of the job `job`. Jobs must be added in ascending order.
    pub fn add(&mut self, job: u64, results: SearchResults) {
        let count =
            |all: &SearchResults| all.findings.len() + all.documented.len() + all.impact.len();
        let known = count(&self.results);
        self.results.merge(results);
        if count(&self.results) > known {
            self.runs_by_job.insert(job, self.results.runs);
        }
    }

    /// Returns the number of planned jobs.
    pub fn jobs(&self) -> u64 {
        self.outline.single_jobs + self.outline.pair_jobs
    }

    /// Returns the number of planned jobs that are not finished.
    pub fn missing_jobs(&self) -> u64 {
        self.jobs().saturating_sub(self.results.jobs)
    }

    /// Returns whether a run panicked or stalled.
    pub fn has_internal_error(&self) -> bool {
        self.results.findings.values().any(|finding| finding.is_internal)
    }

    /// Returns the verdict. A search fails if it has a finding, or if it is complete and has not
    /// reached an expectation. Otherwise it is inconclusive if jobs are missing.
    pub fn verdict(&self) -> Verdict {
        match (self.results.findings.is_empty(), self.missing_jobs()) {
            (true, 0) if self.unreached().is_empty() => Verdict::Pass,
            (true, 1..) => Verdict::Inconclusive,
            _ => Verdict::Fail,
        }
    }

    /// Returns the findings, the documented failures and the impact, each in the order of discovery.
    pub fn reproductions(&self) -> Vec<ReproductionFile<'_>> {
        let mut files = Vec::new();
        for (kind, all) in [
            (OutcomeKind::Finding, &self.results.findings),
            (OutcomeKind::Documented, &self.results.documented),
            (OutcomeKind::Impact, &self.results.impact),
        ] {
            let folder = kind.title();
            for (number, reproduction) in (1..).zip(sorted_by_key(all.values(), |found| found.job))
            {
                let title = slug(&reproduction.violated);
                let words = wrap(title.split('-'), "-", NAME_MAX).into_iter().next();
                let title = String::from_iter(words.unwrap_or_default().chars().take(NAME_MAX));
                let name = format!("{folder}/{number}-{}.toml", title.trim_end_matches('-'));
                let run = self.runs_by_job.get(&reproduction.job).copied().unwrap_or_default();
                files.push(ReproductionFile { reproduction, kind, name, run });
            }
        }
        files
    }

    /// Returns the command that continues the search. `more` holds further options, such as `--out`.
    pub fn command(&self, more: &[String]) -> String {
        let file = [path_argument(Path::new(&self.scenario))];
        command_line("search", &[&file[..], &self.options, more].concat())
    }

    /// Returns the title of the scenario, or its file name if it has none.
    pub fn title(&self) -> &str {
        if self.outline.title.is_empty() { &self.scenario } else { &self.outline.title }
    }

    /// Returns the titles of the expectations that had to be reached in some run, and were not.
    pub fn unreached(&self) -> Vec<&String> {
        let is_open = |title: &&String| self.results.reached.get(*title).is_none_or(|n| *n == 0);
        self.outline.unreached.iter().filter(is_open).collect()
    }

    /// Returns the number of points tried in the class with the index `class`.
    pub fn tried(&self, class: usize) -> u64 {
        self.results.tried.get(&class).copied().unwrap_or_default()
    }

    /// Returns the numbers of points of each kind that the scenario has.
    pub fn counts_by_kind(&self) -> Vec<(PointKind, PointCounts)> {
        let kinds = SortedSet::from_iter(self.outline.classes.iter().map(|class| class.kind));
        kinds.into_iter().map(|kind| (kind, self.counts(Some(kind)))).collect()
    }

    /// Returns the numbers of points of `kind`, or of all kinds.
    pub fn counts(&self, kind: Option<PointKind>) -> PointCounts {
        let mut sum = PointCounts::default();
        for (index, class) in self.outline.classes.iter().enumerate() {
            if kind.is_none_or(|kind| kind == class.kind) {
                sum.classes += 1;
                sum.points += class.points;
                sum.planned += class.planned;
                sum.tried += self.tried(index);
            }
        }
        sum
    }

    /// Returns whether every job is finished and every point of every class has been tried.
    pub fn is_exhaustive(&self) -> bool {
        let mut classes = self.outline.classes.iter().enumerate();
        self.missing_jobs() == 0 && classes.all(|(index, class)| self.tried(index) == class.points)
    }
}
