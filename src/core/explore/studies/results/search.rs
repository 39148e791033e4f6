//! The outline and the results of a search, as plain data for the reports and for saved progress.
//!
//! A search adds faults to a scenario, one run at a time. Its work is a numbered list of *jobs*.
//! The results of any jobs can be merged in any order, so the jobs can be divided among threads
//! and computers.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use winstorm_base::figures::pluralize;
use winstorm_scenario::Edit;

/// The faults that a search is going to try. The outline is known before the first job runs.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
pub struct SearchOutline {
    /// The scenario's title.
    pub title: String,
    /// The seed of every run.
    pub seed: u64,
    /// A digest of the scenario and the options. Searches with the same digest have the same jobs.
    pub digest: u64,
    /// The simulated duration of a run, in nanoseconds.
    pub duration_ns: u64,
    /// The runs without an added fault, from which the points were derived. A swarm has two.
    pub baselines: Vec<Baseline>,
    /// The number of runs that preparing the search took.
    pub preparation_runs: u64,
    /// The classes of similar points.
    pub classes: Vec<PointClass>,
    /// The number of jobs that try one fault each. They are the jobs `0..single_jobs`.
    pub single_jobs: u64,
    /// The number of further jobs, each of which combines one first fault with several second
    /// faults. Zero for a search of depth 1.
    pub pair_jobs: u64,
    /// The number of runs that one of the `pair_jobs` is expected to take.
    pub runs_per_pair_job: u64,
    /// The titles of the expectations that only need to be reached in some run, and that no
    /// baseline has reached.
    pub unreached: Vec<String>,
    /// Clauses about the assumptions without which the scenario fails before a fault is added.
    pub caveats: Vec<String>,
    /// Sentences about what the search does not try or cannot check.
    pub notes: Vec<String>,
}

/// A run without an added fault.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Baseline {
    /// How the run differs from the scenario, as a phrase such as `without the swarm's random
    /// faults`. Empty if the run is the scenario as written.
    pub description: String,
    /// The number of events in the run.
    pub events: u64,
}

/// The kinds of single fault that a search tries.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PointKind {
    /// A server or another part of the network is out until the end of the run.
    SinglePoint,
    /// A server loses power just after it has sent a message.
    AfterSend,
    /// A server loses power during a disk write.
    DuringWrite,
    /// One message is lost.
    LostMessage,
    /// A link or router goes down for a short time, just as a message is about to cross it.
    NetworkDown,
    /// A server, router or link is out for a long time and is then repaired.
    LongOutage,
    /// A server is paused, or a cluster's disk, cable or network fails briefly, just after an event.
    Interruption,
    /// A step of the scenario is performed twice at once.
    RepeatedStep,
}

impl PointKind {
    /// Returns the heading under which reports list the points of this kind.
    pub fn title(self) -> &'static str {
        match self {
            PointKind::SinglePoint => "permanent failure",
            PointKind::AfterSend => "power cut after a send",
            PointKind::DuringWrite => "power cut during a disk write",
            PointKind::LostMessage => "lost message",
            PointKind::NetworkDown => "link or router down",
            PointKind::LongOutage => "long outage",
            PointKind::Interruption => "pause or brief failure",
            PointKind::RepeatedStep => "repeated step",
        }
    }
}

/// A set of similar points. A *point* is one fault at one moment of a baseline.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PointClass {
    /// The index in [`SearchOutline::baselines`] of the run that has these points.
    pub baseline: usize,
    /// The kind of fault.
    pub kind: PointKind,
    /// The common property of the points, such as `wins-a loses power after sending nbt.wack`.
    pub description: String,
    /// The number of points in the class.
    pub points: u64,
    /// The number of points that have a job.
    pub planned: u64,
}

/// A fault that a search has added to a scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AddedFault {
    /// The fault, its moment and its duration, as a clause.
    pub description: String,
    /// The time at which the fault begins, in nanoseconds since the start of the run.
    pub at_ns: u64,
    /// The `[[fault]]` or `[[step]]` entry, as an inline TOML table.
    pub entry: String,
    /// Whether the entry is a step.
    pub is_step: bool,
}

/// The first run of a search that had a certain outcome, and the number of such runs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reproduction {
    /// The number of the job.
    pub job: u64,
    /// The index in [`SearchOutline::baselines`] of the run to which the faults were added.
    pub baseline: usize,
    /// The added faults, in order of time.
    pub faults: Vec<AddedFault>,
    /// The name of the violated invariant, or the title of the failed expectation.
    pub violated: String,
    /// The observation, as in the verdict.
    pub detail: String,
    /// The cause, if the investigators found one.
    pub cause: Option<String>,
    /// Clauses about the assumptions without which a finding does not occur.
    pub caveats: Vec<String>,
    /// Whether the run panicked or stalled, which is a bug in winstorm or a plugin.
    pub is_internal: bool,
    /// The indices of the scenario's expectations whose failure in this run counts as impact. The
    /// scenario file of a finding leaves them out.
    pub excused: Vec<usize>,
    /// The number of runs with this outcome.
    pub runs: u64,
}

/// The results of any number of jobs.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct SearchResults {
    /// The number of finished jobs.
    pub jobs: u64,
    /// The number of runs.
    pub runs: u64,
    /// The sum of the digests of the runs, modulo 2^64.
    pub digest: u64,
    /// The number of points tried as single faults, by index into [`SearchOutline::classes`].
    pub tried: BTreeMap<usize, u64>,
    /// The number of pairs of faults that the finished jobs derived.
    pub pairs: u64,
    /// The number of those pairs that were tried.
    pub pairs_tried: u64,
    /// The number of runs that have a finding.
    pub failed_runs: u64,
    /// The number of runs without a finding in which an expectation failed as a matter of impact.
    pub impact_runs: u64,
    /// The number of runs that were ended once the system had recovered.
    pub ended_early: u64,
    /// The findings, by a signature of their cause. A finding is a violated invariant, an internal
    /// error, or a failed expectation that the added faults do not excuse.
    pub findings: BTreeMap<String, Reproduction>,
    /// The failures that would be findings, but are documented behavior of the simulated product.
    pub documented: BTreeMap<String, Reproduction>,
    /// The failures that count as impact, by the title of the expectation.
    pub impact: BTreeMap<String, Reproduction>,
    /// The number of runs that reached each of [`SearchOutline::unreached`], by title.
    pub reached: BTreeMap<String, u64>,
}

impl SearchOutline {
    /// Returns the number of jobs with a noun, such as `40 runs`. A job of pairs is a group of runs.
    pub fn planned_jobs(&self) -> String {
        let noun = if self.pair_jobs == 0 { "run" } else { "job" };
        pluralize(self.single_jobs + self.pair_jobs, noun)
    }
}

impl AddedFault {
    /// Returns the edit that adds the fault or step to a plan.
    pub(crate) fn edit(&self) -> Edit {
        let entry = self.entry.clone();
        if self.is_step { Edit::AddStep { entry } } else { Edit::AddFault { entry } }
    }
}

impl SearchResults {
    /// Adds the results of other jobs. The outcome does not depend on the order of merging.
    pub fn merge(&mut self, other: SearchResults) {
        self.jobs += other.jobs;
        self.runs += other.runs;
        self.digest = self.digest.wrapping_add(other.digest);
        self.pairs += other.pairs;
        self.pairs_tried += other.pairs_tried;
        self.failed_runs += other.failed_runs;
        self.impact_runs += other.impact_runs;
        self.ended_early += other.ended_early;
        for (class, count) in other.tried {
            *self.tried.entry(class).or_default() += count;
        }
        for (title, count) in other.reached {
            *self.reached.entry(title).or_default() += count;
        }
        for (own, other) in [
            (&mut self.findings, other.findings),
            (&mut self.documented, other.documented),
            (&mut self.impact, other.impact),
        ] {
            for (key, reproduction) in other {
                let merged = match own.remove(&key) {
                    Some(known) => known.merged_with(reproduction),
                    None => reproduction,
                };
                own.insert(key, merged);
            }
        }
    }
}

impl Reproduction {
    /// Returns the reproduction of the earlier job, with the runs of both. `self` wins a tie.
    fn merged_with(self, other: Reproduction) -> Reproduction {
        let runs = self.runs + other.runs;
        Reproduction { runs, ..if other.job < self.job { other } else { self } }
    }
}
