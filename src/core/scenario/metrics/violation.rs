//! A failure as data: what was violated, by which hosts and objects, and in which period.
//!
//! Code that groups, shrinks or explains failures reads these fields. The description is only for
//! people.

use super::harm::Amount;
use super::lookups::{FailedLookup, LookupResult};
use serde::ser::{Serialize, SerializeStruct, Serializer};
use winstorm_base::SimTime;
use winstorm_sim::HostId;

/// The circumstances of a violated expectation or invariant.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Violation {
    /// The short name of the invariant, such as `one-holder`; `None` for an expectation of the
    /// scenario.
    pub invariant: Option<&'static str>,
    /// The keyword of the condition that failed, such as `group_online`; `None` unless an
    /// expectation of the scenario failed.
    pub condition: Option<&'static str>,
    /// The name of the metric that measures the harm, if there was too much of that.
    pub metric: Option<String>,
    /// The part of the scenario within which the invariant holds, such as the name of a cluster;
    /// `None` for the whole scenario.
    pub scope: Option<String>,
    /// The start of the period that failed, such as an outage that was too long. Equal to `at` for
    /// a failure at an instant.
    pub since: SimTime,
    /// The time of the violation, which ends the period that failed. For a goal this is its
    /// deadline, and for a metric the end of the run.
    pub at: SimTime,
    /// The end of the harm that the verdict names, such as that of a window of lookups. It is at least `at`.
    pub until: SimTime,
    /// The size of that harm, if the expectation measures it: the length of the violation, or the number of
    /// lookups that count against the expectation.
    pub harm: Option<Amount>,
    /// The end of the time that the verdict covers, if it reports the worst incident instead of the first.
    pub covers_until: Option<SimTime>,
    /// The hosts involved: first the one that is at fault, and then those that it affected.
    pub hosts: Vec<HostId>,
    /// The names of `hosts`, for readers of a result that have no plan. Empty until the run ends.
    pub host_names: Vec<String>,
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
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize)]
#[serde(rename_all = "kebab-case", tag = "kind", content = "reason")]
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
        Violation { since: at, until: at, at, description, ..Violation::default() }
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

    /// Sets the lookup that violated an expectation, with its client, its name and its start.
    #[must_use]
    pub fn with_lookup(self, lookup: FailedLookup) -> Violation {
        let violation = self.with_hosts([lookup.client]).with_object(lookup.name);
        Violation { since: lookup.started, lookup: Some(lookup), ..violation }
    }

    /// Sets the start of the period that failed.
    #[must_use]
    pub fn since(self, since: SimTime) -> Violation {
        Violation { since, ..self }
    }

    /// Returns what was violated: the name of the invariant, or else the keyword of the condition.
    /// A single lookup that is explained on request has the code `lookup`.
    pub fn code(&self) -> &'static str {
        self.invariant.or(self.condition).unwrap_or("lookup")
    }

    /// Returns the outcome of the lookup that violated the expectation, if one did.
    pub fn lookup_result(&self) -> Option<LookupResult> {
        self.lookup.as_ref().map(|lookup| lookup.result)
    }

    /// Returns `true` if this is a violation of `invariant`.
    pub fn is_of(&self, invariant: Invariant) -> bool {
        self.invariant == Some(invariant.name)
    }
}

impl Serialize for Violation {
    /// Writes `code`, `scope`, `hosts` (by name), `objects`, `since_ns`, `at_ns` and `excuse`.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_struct("Violation", 7)?;
        object.serialize_field("code", self.code())?;
        object.serialize_field("scope", &self.scope)?;
        object.serialize_field("hosts", &self.host_names)?;
        object.serialize_field("objects", &self.objects)?;
        object.serialize_field("since_ns", &self.since.0)?;
        object.serialize_field("at_ns", &self.at.0)?;
        object.serialize_field("excuse", &self.excuse)?;
        object.end()
    }
}

impl std::fmt::Display for Violation {
    /// Formats the description, followed by the excuse if there is one.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.description)?;
        match &self.excuse {
            None => Ok(()),
            Some(excuse) => write!(f, " ({excuse})"),
        }
    }
}

impl std::fmt::Display for Excuse {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Excuse::Defect(article) => f.write_str(article),
            Excuse::Rule(rule) => write!(f, "this follows from the rule {rule}"),
            Excuse::NothingPromised(event) => {
                write!(f, "nothing is promised here, because {event}")
            }
        }
    }
}

/// A named property that must hold throughout a run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Invariant {
    /// The name used in scenarios and failure reports, such as `lease-kept`.
    pub name: &'static str,
    /// The property, phrased as a clause.
    pub description: &'static str,
}
