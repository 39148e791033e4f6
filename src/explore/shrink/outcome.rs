//! What shrinking tells on its way, and what it ends with.

use super::candidate::Specimen;
use super::clause::{Clause, ClauseForm};
use super::layout::{COLUMNS_MAX, roomy_toml_of, toml_of};
use crate::fingerprint::Fingerprint;
use std::fmt;
use std::path::{Path, PathBuf};
use winstorm_base::{SimDuration, visible};
use winstorm_scenario::Plan;

/// What is seen at a glance. Headers and empty lines are given up for that.
const SCREEN_LINES: usize = 25;

/// Why there is no smaller scenario.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ShrinkError {
    /// Something does not happen, and nothing is known with which it would.
    #[error(
        "`{0}` cannot be shrunk: it fails because something does not happen, with other seeds and without \
         faults too, and so it would in an empty scenario"
    )]
    NothingHappens(String),
    /// Every candidate was refused.
    #[error(
        "`{0}` cannot be shrunk any further: no smaller scenario that was tried fails the same way"
    )]
    Smallest(String),
    /// The time was over first.
    #[error("the budget was spent before anything smaller was found: give a larger --budget")]
    NoTime,
    /// The file has changed since it was run, or the program has a fault.
    #[error("the scenario does not fail again when it is written anew: {0}")]
    NotRepeated(String),
}

/// How large a scenario is.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ScenarioSize {
    /// Its hosts.
    pub hosts: usize,
    /// Its subnets.
    pub subnets: usize,
    /// Occurrences of faults in the run that fails.
    pub faults: usize,
    /// Its steps.
    pub steps: usize,
    /// Its workloads.
    pub workloads: usize,
    /// How long it runs.
    pub duration: SimDuration,
}

/// A line of the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TriedChange {
    /// The change, in words.
    pub says: String,
    /// What is left with it, or why it was not kept.
    pub outcome: Result<ScenarioSize, String>,
}

/// A smaller scenario with the same failure.
pub struct Shrunk {
    /// That of its failure. The phase is a lesser one than the original's if that came from an unrelated
    /// fault.
    pub fingerprint: Fingerprint,
    /// The size of the original.
    pub before: ScenarioSize,
    /// Its own.
    pub after: ScenarioSize,
    /// With how many seeds it fails the same way, of those tried after the search; which had used none of
    /// them.
    pub seeds: (u64, u64),
    /// What makes it pass, as it does the original: `without its faults`.
    pub passes: Vec<String>,
    /// What else one should know, in sentences.
    pub remarks: Vec<String>,
    /// How many runs it took.
    pub runs: u64,
    /// The files that it reads.
    pub files: Vec<PathBuf>,
    pub(super) scenario: Clause,
    /// The original's file and seed.
    pub(super) origin: (PathBuf, u64),
}

impl ScenarioSize {
    pub(super) fn of(specimen: &Specimen) -> ScenarioSize {
        let plan: &Plan = &specimen.plan;
        ScenarioSize {
            // What runs on a router is a host to the run alone.
            hosts: plan.hosts.iter().filter(|host| !host.computer.is_empty()).count(),
            subnets: plan.subnets.len(),
            faults: specimen.drawn.faults.len(),
            steps: plan.steps.len(),
            workloads: plan.workloads.len(),
            duration: plan.duration,
        }
    }
}

impl fmt::Display for ScenarioSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts = [self.hosts, self.subnets, self.faults, self.steps, self.workloads];
        for (count, what) in counts.into_iter().zip(["host", "subnet", "fault", "step", "workload"])
        {
            if count > 0 || what == "fault" {
                write!(f, "{count} {what}{}, ", if count == 1 { "" } else { "s" })?;
            }
        }
        write!(f, "{}", self.duration)
    }
}

impl Shrunk {
    /// The text of its file. `rename` says how that names one of [`Shrunk::files`] from where it will stand.
    pub fn text(&self, mut rename: impl FnMut(&Path) -> String) -> String {
        let ((file, seed), mut scenario) = (&self.origin, self.scenario.clone());
        scenario.change_all(&mut |clause| {
            let named = clause.text().map(|text| file.with_file_name(text));
            if let Some(named) = named.filter(|named| self.files.contains(named)) {
                clause.form = ClauseForm::Text(rename(&named));
            }
        });
        let name = file.file_name().unwrap_or_default().display();
        let mut story = format!("Shrunk from seed {seed} of {name}.");
        if !self.passes.is_empty() {
            story += &format!(" Passes {}.", self.passes.join(", and "));
        }
        let fails = format!("# Fails as {} {}.", self.fingerprint, self.seeds_in_words());
        let head = format!("{}\n{fails}\n", comment(&visible(&story)));
        let roomy = head.clone() + &roomy_toml_of(&scenario);
        if roomy.lines().count() <= SCREEN_LINES { roomy } else { head + &toml_of(&scenario) }
    }

    /// On how many seeds it fails: words that go behind "fails".
    pub fn seeds_in_words(&self) -> String {
        match self.seeds {
            (_, 0) => "with its own seed; no other was tried".to_string(),
            (failed, tried) => format!("with its own seed and {failed} of {tried} others"),
        }
    }
}

/// Words as lines of a comment.
fn comment(words: &str) -> String {
    words.split_whitespace().fold("#".to_string(), |text, word| {
        let is_full = text.lines().last().map_or(0, str::len) + word.len() >= COLUMNS_MAX;
        text + if is_full { "\n# " } else { " " } + word
    })
}
