//! Identifies equivalent failures by what was violated, the roles of the hosts involved, and the
//! phase of the run.
//!
//! Times, addresses and host numbers are excluded, because they differ between seeds.

use std::collections::BTreeSet;
use std::fmt;
use winstorm_scenario::metrics::{ExpectationResult, RunResult};

/// A summary of a failure, used to classify similar failures together.
///
/// The display form follows the verb "violates", as in
/// `"all invariants hold" during a fault (invariant: one-holder; hosts: node)`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Fingerprint {
    /// The [title](ExpectationResult::title) of the failure.
    pub name: String,
    /// The short name of the violated invariant, if there is one.
    pub invariant: Option<&'static str>,
    /// The roles of the first hosts of the violation. A role is a host name without its
    /// distinguishing number or letter, such as `client` or `wins`.
    pub roles: BTreeSet<String>,
    /// The state of the faults at the time of the violation.
    pub phase: FaultPhase,
}

/// The state of a run's faults at a given time: none has begun, all that began have ended, or at
/// least one is active.
///
/// Removing faults from a run never moves it to a later variant of this enum.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FaultPhase {
    /// No fault has begun.
    NoFault,
    /// Every fault that has begun has ended.
    AfterHeal,
    /// At least one fault is active.
    DuringFault,
}

impl Fingerprint {
    /// Returns the fingerprint of `failure` in the run `result`.
    pub fn of(result: &RunResult, failure: &ExpectationResult) -> Fingerprint {
        let violation = failure.violation.as_ref();
        let at = violation.map_or(result.end(), |violation| violation.at);
        let begun = result.faults.iter().filter(|fault| fault.from <= at);
        let phases = begun.map(|fault| {
            if at <= fault.until { FaultPhase::DuringFault } else { FaultPhase::AfterHeal }
        });
        Fingerprint {
            name: failure.title(),
            invariant: violation.and_then(|violation| violation.invariant),
            roles: violation.iter().flat_map(|one| one.roles()).map(String::from).collect(),
            phase: phases.max().unwrap_or(FaultPhase::NoFault),
        }
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let phase = match self.phase {
            FaultPhase::NoFault => "without a fault",
            FaultPhase::AfterHeal => "after a fault",
            FaultPhase::DuringFault => "during a fault",
        };
        write!(f, "\"{}\" {phase}", self.name)?;
        let invariant = self.invariant.filter(|invariant| !self.name.contains(invariant));
        let mut details = Vec::from_iter(invariant.map(|name| format!("invariant: {name}")));
        if !self.roles.is_empty() {
            details.push(format!("hosts: {}", Vec::from_iter(self.roles.clone()).join(", ")));
        }
        if !details.is_empty() {
            write!(f, " ({})", details.join("; "))?;
        }
        Ok(())
    }
}
