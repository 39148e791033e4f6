//! Small types shared by the parts of a plan: indices and ranges.
//!
//! This module depends on no other part of the scenario language, so that every part can use it.

pub use winstorm_base::DurationRange;
use winstorm_base::index_type;
pub(crate) use winstorm_language::document::Span;
pub use winstorm_language::parameters::ParameterOverride;
pub use winstorm_language::vary::{VaryPlan, VaryValue};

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
