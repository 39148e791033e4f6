//! Small types that the parts of a plan share: references, ranges, places in a file.
//!
//! Nothing here knows another part of the scenario language, so that any part may use it.

pub use winstorm_base::DurationRange;
use winstorm_base::index_type;
use winstorm_sim::HostId;

index_type!(
    /// An index into [`super::WorldPlan::hosts`].
    HostRef
);
index_type!(
    /// An index into [`super::WorldPlan::groups`].
    GroupRef
);

index_type!(
    /// An index into [`super::Plan::bundles`].
    BundleRef
);
index_type!(
    /// An index into [`Plan::faults`](super::Plan::faults).
    FaultRef
);
index_type!(
    /// An index into [`Plan::steps`](super::Plan::steps).
    StepRef
);
index_type!(
    /// An index into [`Plan::workloads`](super::Plan::workloads).
    WorkloadRef
);

/// A stretch of bytes in the file (source 0) or in the n-th override (source n).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Span {
    /// Which text.
    pub source: u32,
    /// First byte.
    pub start: u32,
    /// One past the last byte.
    pub end: u32,
}

/// A parameter of a profile that the file sets to another value than the version has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Changed {
    /// Its key: `renewal_interval`.
    pub key: String,
    /// Its value, as the file writes it.
    pub value: String,
}

/// An entry that stands for several faults, or for several steps.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BundlePlan {
    /// Its label: given by the file, or made from that of the first. Unique.
    pub label: String,
    /// Why no expectation depends on them, if the file says that none does.
    pub background: Option<String>,
}

/// Something a sweep may vary.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VaryPlan {
    /// Which value of the file, `link.wan.delay`, or the name of the alternatives.
    pub name: String,
    /// What it can be.
    pub values: Vec<VaryValue>,
}

/// A value that a sweep tries, or a named alternative.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VaryValue {
    /// The value as it would stand in an override, a long one by its place in the list; or the
    /// alternative's name.
    pub name: String,
    /// The override `path=value` that chooses it.
    pub pick: String,
    /// What it sets and removes, one text each.
    pub changes: Vec<String>,
}

/// The documented failure that a scenario reproduces.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KbPlan {
    /// The article that reports it: `Q216585`.
    pub article: String,
    /// More articles about the same failure.
    pub also: Vec<String>,
    /// Versions that have it.
    pub affected: String,
    /// The version or the workaround that has not.
    pub cured: String,
    /// What people see.
    pub symptom: String,
    /// Overrides `path=value` that cure the affected side.
    pub cure: Vec<String>,
    /// Overrides `path=value` that give the failure to the other side.
    pub harm: Vec<String>,
}

impl HostRef {
    /// Its place among hosts in order. Most such lists have no gaps, which spares each look-up the search.
    #[inline]
    pub fn place_in(self, hosts: &[HostRef]) -> Option<usize> {
        let place = self.0.checked_sub(hosts.first()?.0)? as usize;
        if hosts.get(place) == Some(&self) { Some(place) } else { hosts.binary_search(&self).ok() }
    }

    /// The host in the world.
    pub const fn id(self) -> HostId {
        HostId(self.0)
    }
}
