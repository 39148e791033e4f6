//! The phase of each resource, and the counts that are derived from the phases.
//!
//! A group can have thousands of resources, so an event on one of them must not cost a pass over
//! the others. Only [`dependencies`] can change a resource's phase or hold. It updates the counts
//! and records the resources that the change may concern, and only those resources are examined
//! when the group is next reconciled.

mod dependencies;

use super::resource::{Hold, Phase};
use winstorm_base::SortedSet;

/// A resource's phase, and what follows from the phases of its dependencies and dependents.
#[derive(Clone, Debug, Default)]
pub(super) struct Progress {
    phase: Phase,
    hold: Hold,
    /// The index in `Group::resources`, or `None` if the resource was left out of that order.
    rank: Option<usize>,
    /// Whether the resource may run, as of the last call of `Failover::take_changed`.
    is_runnable: bool,
    /// Whether the resource was runnable and online at that call, so that its dependents may run.
    is_available: bool,
    /// The number of dependencies that are not available.
    unavailable_needs: usize,
    /// The number of dependents that are not idle.
    busy_dependents: usize,
}

impl Progress {
    pub(super) fn phase(&self) -> Phase {
        self.phase
    }

    /// Returns `true` if the resource is meant to be online and is not held back after a failure,
    /// and all its dependencies are both runnable and online.
    pub(super) fn is_runnable(&self) -> bool {
        self.is_runnable
    }

    pub(super) fn are_dependents_idle(&self) -> bool {
        self.busy_dependents == 0
    }
}

/// The summary of the [`Progress`] of the resources in `Group::resources`.
#[derive(Clone, Debug, Default)]
pub(super) struct GroupProgress {
    /// The number of resources that are not idle.
    busy: usize,
    /// The ranks of the resources that may have to be started or stopped.
    changed: SortedSet<usize>,
}
