//! A failure as data: what was violated, by which hosts and objects, and in which period.
//!
//! Code that groups, shrinks or explains failures reads these fields. The description is only for
//! people.

use super::lookups::FailedLookup;
use crate::invariant::Invariant;
use winstorm_base::SimTime;
use winstorm_sim::HostId;

/// The circumstances of a violated expectation or invariant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The short name of the invariant, such as `one-holder`; `None` for an expectation of the
    /// scenario.
    pub invariant: Option<&'static str>,
    /// The part of the scenario within which the invariant holds, such as the name of a cluster;
    /// `None` for the whole scenario.
    pub scope: Option<String>,
    /// The start of the period that failed, such as an outage that was too long. Equal to `at` for
    /// a failure at an instant.
    pub since: SimTime,
    /// The time of the violation, which ends the period that failed. For a goal this is its
    /// deadline, and for a metric the end of the run.
    pub at: SimTime,
    /// The hosts involved: first the one that is at fault, and then those that it affected.
    pub hosts: Vec<HostId>,
    /// The names, addresses, keys, groups or resources involved, spelled as in traces.
    pub objects: Vec<String>,
    /// The lookup that violated the expectation, if one did.
    pub lookup: Option<FailedLookup>,
    /// The reason why the violation is no bug of the simulated code, if there is one.
    pub excuse: Option<Excuse>,
    /// Whether the scenario expects the violation, which is then counted but does not fail the run.
    pub is_expected: bool,
    /// A description of the state at that time. No code may take facts from it.
    pub description: String,
}

/// A reason why harm is not a bug of the simulated code.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Excuse {
    /// The real product has this defect, as the Knowledge Base article with this number reports.
    Defect(&'static str),
    /// The harm follows from the documented rule with this name, such as `scavenge/special-group`.
    Rule(&'static str),
    /// The protocol promises nothing after this event, which is a clause such as `every copy of the
    /// database was wiped`.
    NothingPromised(String),
}

impl Violation {
    /// Creates the violation of an expectation at the instant `at`, without hosts or objects.
    pub fn at(at: SimTime, description: String) -> Violation {
        Violation {
            invariant: None,
            scope: None,
            since: at,
            at,
            hosts: Vec::new(),
            objects: Vec::new(),
            lookup: None,
            excuse: None,
            is_expected: false,
            description,
        }
    }

    /// Creates a violation of `invariant` at the instant `at`, without hosts or objects.
    pub fn of(invariant: Invariant, at: SimTime, description: String) -> Violation {
        Violation { invariant: Some(invariant.name), ..Violation::at(at, description) }
    }

    /// Adds hosts to [`Violation::hosts`], unless they are there already.
    #[must_use]
    pub fn with_hosts(mut self, hosts: impl IntoIterator<Item = HostId>) -> Violation {
        for host in hosts {
            if !self.hosts.contains(&host) {
                self.hosts.push(host);
            }
        }
        self
    }

    /// Adds an object to [`Violation::objects`].
    #[must_use]
    pub fn with_object(mut self, object: impl ToString) -> Violation {
        self.objects.push(object.to_string());
        self
    }

    /// Sets the start of the period that failed.
    #[must_use]
    pub fn since(self, since: SimTime) -> Violation {
        Violation { since, ..self }
    }

    /// Returns `true` if this is a violation of `invariant`.
    pub fn is_of(&self, invariant: Invariant) -> bool {
        self.invariant == Some(invariant.name)
    }
}

impl std::fmt::Display for Violation {
    /// Formats the description, followed by the excuse if there is one.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.description)?;
        match &self.excuse {
            None => Ok(()),
            Some(Excuse::Defect(article)) => write!(f, " ({article})"),
            Some(Excuse::Rule(rule)) => write!(f, " (this follows from the rule {rule})"),
            Some(Excuse::NothingPromised(event)) => {
                write!(f, " (nothing is promised here, because {event})")
            }
        }
    }
}
