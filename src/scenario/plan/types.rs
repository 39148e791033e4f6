//! Small types shared by the parts of a plan: indices and ranges.
//!
//! This module depends on no other part of the scenario language, so that every part can use it.

pub use winstorm_base::DurationRange;
use winstorm_base::{SortedSet, index_type};
pub(crate) use winstorm_language::document::Span;
pub use winstorm_language::parameters::ParameterOverride;
pub use winstorm_language::vary::{VaryPlan, VaryValue};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

index_type!(
    /// An index into [`crate::WorldPlan::groups`].
    GroupRef
);

index_type!(
    /// An index into [`crate::Plan::bundles`].
    BundleRef
);
index_type!(
    /// An index into [`Plan::faults`](crate::Plan::faults).
    FaultRef
);
index_type!(
    /// An index into [`Plan::steps`](crate::Plan::steps).
    StepRef
);
index_type!(
    /// An index into [`Plan::workloads`](crate::Plan::workloads).
    WorkloadRef
);

/// A file entry that expands to several faults or several steps.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BundlePlan {
    /// The bundle's unique label. If the scenario gives none, it is derived from the label of the
    /// bundle's first fault or step.
    pub label: String,
    /// The scenario's explanation of why no expectation depends on the faults or steps in this
    /// bundle. `None` unless the entry is marked as background.
    pub background: Option<String>,
}

/// The documented failure that a scenario reproduces.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KbPlan {
    /// The Knowledge Base article that reports the failure, such as `Q216585`.
    pub article: String,
    /// More articles about the same failure.
    pub also: Vec<String>,
    /// The versions that have the failure.
    pub affected: String,
    /// The version or workaround that fixes the failure.
    pub cured: String,
    /// The symptom that users observe.
    pub symptom: String,
    /// The overrides that fix the failure in the affected part of the scenario. Each has the form
    /// `path=value`.
    pub cure: Vec<String>,
    /// Overrides, written as `path=value`, that make the unaffected part of the scenario show the
    /// failure too. This is the opposite of `cure`.
    pub harm: Vec<String>,
}

/// A transport protocol and port number.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Port {
    /// A UDP port.
    Udp(u16),
    /// A TCP port.
    Tcp(u16),
}

/// A value of the scenario that no source confirms, with the other values that it may have.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ImpactGuess {
    /// The value that was guessed, such as "the operating system of PRESS".
    pub unknown: String,
    /// The file or command that would settle the guess.
    pub settled_by: String,
    /// The hosts whose lookups the guess concerns, in ascending order.
    pub hosts: Vec<HostId>,
    /// The names whose lookups the guess concerns, with the suffix `<00>`.
    pub names: SortedSet<NetbiosName>,
    /// The other possibilities. Each is a list of `path=value` overrides.
    /// [`Plan::with_alternatives`](crate::Plan::with_alternatives) applies them more quickly.
    pub alternatives: Vec<Vec<String>>,
    /// The name of each alternative, which completes the phrase "the result differs if".
    pub conditions: Vec<String>,
}

impl ImpactGuess {
    /// Returns whether the guess concerns the lookups of `name` by `host`. A guess that lists
    /// neither hosts nor names concerns all lookups.
    pub fn concerns(&self, host: HostId, name: NetbiosName) -> bool {
        self.hosts.is_empty() && self.names.is_empty()
            || host.index_in(&self.hosts).is_some()
            || self.names.contains(&name.with_suffix(Suffix::WORKSTATION))
    }
}
