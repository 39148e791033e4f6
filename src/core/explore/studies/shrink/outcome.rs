//! The progress reports and the result of shrinking.

use super::candidate::Counterexample;
use crate::studies::fingerprint::Fingerprint;
use crate::studies::scenario_text::comment;
use crate::studies::scenario_text::layout::{pretty_toml_of, toml_of};
use crate::studies::scenario_text::node::ScenarioNode;
use std::fmt;
use std::path::{Path, PathBuf};
use winstorm_base::{SimDuration, escape_controls};
use winstorm_scenario::metrics::Cause;

/// The number of lines that fit on one screen. A longer result is written without headers and blank
/// lines.
const SCREEN_LINES: usize = 25;

/// The reason why no smaller scenario was found.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ShrinkError {
    /// The scenario fails because an expected event never occurs, and no change is known that would
    /// make the event occur. Even an empty scenario would fail in this way.
    #[error(
        "`{0}` cannot be shrunk: an expected event never occurs, even with other seeds or without \
         faults, so an empty scenario would fail in the same way"
    )]
    NothingHappens(String),
    /// Every candidate was rejected.
    #[error(
        "`{0}` cannot be shrunk any further: none of the smaller scenarios tried fails in the \
         same way"
    )]
    Smallest(String),
    /// The budget ran out before a smaller scenario was found.
    #[error("the budget ran out before a smaller scenario was found; increase --budget")]
    NoTime,
    /// The rewritten scenario does not fail: the file has changed since the run, or winstorm has a
    /// bug.
    #[error("the failure does not reproduce after the scenario is rewritten: {0}")]
    NotRepeated(String),
}

/// The size of a scenario, as the shrinker reports it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ScenarioSize {
    /// The number of hosts, excluding those that are part of a router.
    pub hosts: usize,
    /// The number of subnets.
    pub subnets: usize,
    /// The number of fault occurrences in the failing run.
    pub faults: usize,
    /// The number of steps.
    pub steps: usize,
    /// The number of workloads.
    pub workloads: usize,
    /// The simulated duration of a run.
    pub duration: SimDuration,
}

/// A log entry for one change that the shrinker tried.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TriedChange {
    /// The description of the change.
    pub description: String,
    /// The resulting size, or the reason why the change was rejected.
    pub outcome: Result<ScenarioSize, String>,
}

/// A smaller scenario with the same failure.
pub struct ShrunkScenario {
    /// The fingerprint of the shrunk scenario's failure. Its phase may differ from that of the
    /// original failure if shrinking removed an unrelated fault.
    pub fingerprint: Fingerprint,
    /// The causes of the shrunk scenario's failure, which are also those of the original. Empty if
    /// the investigators found none.
    pub causes: Vec<Cause>,
    /// The further causes of the original that `why` finds only after it has removed the first, and
    /// that were not found in the shrunk scenario.
    pub dropped_causes: Vec<Cause>,
    /// Whether a cause, a control or an invariant shows that the shrunk scenario fails for the
    /// original reason.
    pub is_verified: bool,
    /// The size of the original scenario.
    pub before: ScenarioSize,
    /// The size of the shrunk scenario.
    pub after: ScenarioSize,
    /// The result of a final test with seeds that the search did not use. The first number counts
    /// the seeds that failed in the same way, and the second counts all seeds tried.
    pub seeds: (u64, u64),
    /// Descriptions of the changes that remove the failure from both the shrunk and the original
    /// scenario, such as `without its faults`.
    pub passes: Vec<String>,
    /// Caveats for the user, as sentences.
    pub warnings: Vec<String>,
    /// The number of runs that shrinking took.
    pub runs: u64,
    /// The other files that the scenario reads.
    pub files: Vec<PathBuf>,
    pub(super) scenario: ScenarioNode,
    /// The path and seed of the original scenario.
    pub(super) origin: (PathBuf, u64),
}

impl ScenarioSize {
    pub(super) fn of(counterexample: &Counterexample) -> ScenarioSize {
        let plan = &counterexample.plan;
        ScenarioSize {
            hosts: plan.host_count(),
            subnets: plan.subnets.len(),
            faults: counterexample.drawn.faults.len(),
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

impl ShrunkScenario {
    /// Returns the text of the scenario file. `rename` maps each of [`ShrunkScenario::files`] to
    /// its path relative to the new file.
    pub fn text(&self, mut rename: impl FnMut(&Path) -> String) -> String {
        let ((file, seed), mut scenario) = (&self.origin, self.scenario.clone());
        scenario.rename_files(file, &self.files, &mut rename);
        let name = file.file_name().unwrap_or_default().display();
        let mut origin = format!("Shrunk from seed {seed} of {name}.");
        if !self.passes.is_empty() {
            origin += &format!(" Passes {}.", self.passes.join(", and "));
        }
        let fails = format!("Violates {} {}.", self.fingerprint, self.describe_seeds());
        let causes = self.causes.iter().map(|cause| format!("Cause: {}", cause.summary));
        let dropped = self.dropped_causes.iter();
        let dropped = dropped.map(|cause| format!("Dropped from the original: {}", cause.summary));
        let doubt = self.doubt().map(|doubt| format!("Warning: {doubt}."));
        let lines = [origin, fails].into_iter().chain(causes).chain(dropped).chain(doubt);
        let head = String::from_iter(lines.map(|text| comment(&escape_controls(&text)) + "\n"));
        let pretty = head.clone() + &pretty_toml_of(&scenario);
        if pretty.lines().count() <= SCREEN_LINES { pretty } else { head + &toml_of(&scenario) }
    }

    /// Returns a warning if the shrunk scenario may fail for another reason than the original.
    pub fn doubt(&self) -> Option<&'static str> {
        (!self.is_verified).then_some(
            "the cause of the failure is unknown and no known change removes it, so this scenario \
             may fail for another reason than the original",
        )
    }

    /// Describes the seeds with which the scenario fails, as a phrase that follows "fails".
    pub fn describe_seeds(&self) -> String {
        match self.seeds {
            (_, 0) => "with its own seed (no other seeds were tried)".to_string(),
            (failed, tried) => {
                format!("with its own seed and with {failed} of {tried} other seeds")
            }
        }
    }
}
