//! Identifies equivalent failures by what was violated, the roles of the hosts involved, and the
//! phase of the run.
//!
//! Times, addresses and host numbers are excluded, because they differ between seeds.

use std::collections::BTreeSet;
use std::fmt;
use winstorm_base::SimTime;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{ExpectationResult, RunResult};

/// The maximum number of host names that a fingerprint takes from the description of a violation.
/// The first two are the host that caused the violation and the host affected by it. Any hosts
/// named later are only examples.
const HOSTS_MAX: usize = 2;

/// A summary of a failure, used to classify similar failures together.
///
/// The display form follows the verb "violates", as in `"one-holder" during a fault (hosts: node)`.
/// The roles are omitted if the failure names no host.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Fingerprint {
    /// The short name of the invariant, or the title of the expectation.
    pub violated: String,
    /// The roles of the first hosts named in the violation's description. A role is a host name
    /// without its distinguishing number or letter, such as `client` or `wins`.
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
    /// Returns the fingerprint of `failure` in a run of `plan`.
    pub fn of(plan: &Plan, result: &RunResult, failure: &ExpectationResult) -> Fingerprint {
        let violation = failure.violation.as_ref();
        let words = violation.map_or(&failure.detail, |violation| &violation.description);
        let at = violation.map_or(result.sim_time, |violation| violation.at.since(SimTime::ZERO));
        let at = at.as_secs_f64();
        let begun = result.faults.iter().filter(|fault| fault.from <= at);
        let phases = begun.map(|fault| match at <= fault.until {
            true => FaultPhase::DuringFault,
            false => FaultPhase::AfterHeal,
        });
        let invariant = violation.and_then(|it| it.invariant).map(String::from);
        Fingerprint {
            violated: invariant.unwrap_or_else(|| failure.title()),
            roles: roles_in(words, plan),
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
        write!(f, "\"{}\" {phase}", self.violated)?;
        if !self.roles.is_empty() {
            write!(f, " (hosts: {})", Vec::from_iter(self.roles.iter().cloned()).join(", "))?;
        }
        Ok(())
    }
}

/// Returns the roles of the first hosts of `plan` that `text` names.
pub(super) fn roles_in(text: &str, plan: &Plan) -> BTreeSet<String> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"-_".contains(c));
    let hosts = words.filter(|word| plan.hosts.iter().any(|host| host.name == *word));
    hosts.take(HOSTS_MAX).map(|name| role_of(name).to_string()).collect()
}

/// Returns a host's name without the number or letter that distinguishes it from its peers.
pub(super) fn role_of(name: &str) -> &str {
    let is_digit = |c: char| c.is_ascii_digit();
    match name.rsplit_once(['-', '_']) {
        Some((stem, last)) if last.trim_matches(is_digit).len() <= 1 => stem,
        _ => Some(name.trim_end_matches(is_digit)).filter(|stem| stem.len() > 1).unwrap_or(name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_role_is_a_name_without_its_number_or_letter() {
        let names = ["client-17", "hub-a", "pc07", "w95", "nt40-2", "file-server"];
        assert_eq!(names.map(role_of), ["client", "hub", "pc", "w95", "nt40", "file-server"]);
    }
}
