//! The verdicts on expectations, as data. `winstorm-explore` decides them.

use super::violation::Violation;
use serde::{Deserialize, Serialize};

/// The outcome of an expectation or of a whole run.
///
/// The variants are ordered from best to worst, because a run, a sweep and a comparison each take the
/// maximum of their parts: one doubt prevents a pass, and no doubt hides a failure.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, ts_rs::TS)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// The expectation held.
    Pass,
    /// Inconclusive: the run never reached a state in which the expectation could be evaluated.
    Inconclusive,
    /// The expectation was violated.
    Fail,
}

const _: () = assert!(
    (Verdict::Pass as u8) < Verdict::Inconclusive as u8
        && (Verdict::Inconclusive as u8) < Verdict::Fail as u8
);

/// The times at which an expectation's condition must hold. The variants match the scenario
/// keywords.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExpectationKind {
    /// The condition must never hold.
    Never,
    /// The condition must hold at all times.
    #[default]
    Always,
    /// The condition must hold by a deadline.
    Goal,
    /// The condition must hold at least once.
    Reach,
    /// The condition must hold at least once in some run of a sweep (`reach` with `in = "some-run"`).
    /// In a single run, the verdict is a pass or inconclusive, and never a failure.
    ReachInSomeRun,
}

impl ExpectationKind {
    /// Returns the title under which reports show the expectation called `name`. The title is a
    /// statement that is true when the expectation passes.
    ///
    /// The name of a `never` expectation describes what must not happen, so its title gets the
    /// prefix `never:`.
    pub fn title(self, name: &str) -> String {
        if self == ExpectationKind::Never { format!("never: {name}") } else { name.to_string() }
    }
}

/// The evaluation of one expectation.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExpectationResult {
    /// The expectation's name in the scenario.
    pub name: String,
    /// The times at which the condition must hold.
    pub kind: ExpectationKind,
    /// Whether the expectation passed, failed or was inconclusive.
    pub verdict: Verdict,
    /// A description of the observed values, including the time of the first violation for a
    /// failure. [`ExpectationResult::describe`] adds the caveats.
    pub detail: String,
    /// The guesses on which the verdict depends, and the things it depends on that are not modeled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub caveats: Vec<String>,
    /// The code, hosts, objects and period of the violation, for a failure. It is not read back from
    /// saved results, so its absence does not imply a pass.
    #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")]
    pub violation: Option<Violation>,
}

impl ExpectationResult {
    /// Creates the result for a violated invariant, which summaries show under `name`.
    pub fn of_invariant(name: String, violation: Violation) -> ExpectationResult {
        ExpectationResult {
            name,
            kind: ExpectationKind::Always,
            verdict: Verdict::Fail,
            detail: format!("violated at {:#}: {violation}", violation.at),
            caveats: Vec::new(),
            violation: Some(violation),
        }
    }

    /// Records that the verdict depends on a guess, or on something that is not modeled.
    pub fn add_caveat(&mut self, caveat: &str) {
        self.caveats.push(caveat.to_string());
    }

    /// Returns `true` if the verdict has a caveat, in which case reports describe even a pass.
    pub fn has_caveat(&self) -> bool {
        !self.caveats.is_empty()
    }

    /// Returns the detail, followed by the caveats.
    pub fn describe(&self) -> String {
        let mut text = self.detail.clone();
        for caveat in &self.caveats {
            text += &format!("; caveat: {caveat}");
        }
        text
    }

    /// Returns the title shown in reports. See [`ExpectationKind::title`].
    pub fn title(&self) -> String {
        self.kind.title(&self.name)
    }
}
