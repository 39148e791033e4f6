//! A uniform reference to the active entries of a scenario: faults, steps and workloads.
//!
//! Each fault or step is its own entry, unless `each_of` expands one entry into several. Those form
//! a bundle, which is treated as one entry.

use super::scenario_plan::Plan;
use super::trigger::Trigger;
use crate::world::types::{BundleRef, FaultRef, StepRef, WorkloadRef};

/// A reference to a scenario entry that makes something happen during a run: a workload, a fault, a
/// step or a bundle of faults or steps.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum EntryRef {
    /// A workload, which generates client activity.
    Workload(WorkloadRef),
    /// An injected fault.
    Fault(FaultRef),
    /// A step taken by an operator or user.
    Step(StepRef),
    /// Several faults or steps expanded from one entry.
    Bundle(BundleRef),
}

impl Plan {
    /// Returns all active entries: workloads, then faults, then steps, each in file order.
    pub fn entries(&self) -> Vec<EntryRef> {
        let workloads = (0..self.workloads.len() as u32).map(WorkloadRef).map(EntryRef::Workload);
        let faults = (0..self.faults.len() as u32).map(FaultRef).map(EntryRef::Fault);
        let steps = (0..self.steps.len() as u32).map(StepRef).map(EntryRef::Step);
        let each = workloads.chain(faults).chain(steps);
        let mut entries: Vec<EntryRef> = each.map(|entry| self.enclosing_entry(entry)).collect();
        entries.dedup();
        entries
    }

    /// Returns the event that the fault or step `entry` waits for, if any.
    pub fn trigger_of(&self, entry: EntryRef) -> Option<&Trigger> {
        match entry {
            EntryRef::Fault(fault) => self.faults[fault.index()].trigger.as_ref(),
            EntryRef::Step(step) => {
                self.steps[step.index()].trigger.as_ref().map(|(trigger, _)| trigger)
            }
            EntryRef::Workload(_) | EntryRef::Bundle(_) => None,
        }
    }

    /// Returns the triggers of all faults and steps.
    pub fn triggers(&self) -> impl Iterator<Item = &Trigger> {
        let steps = self.steps.iter().flat_map(|step| &step.trigger).map(|(trigger, _)| trigger);
        self.faults.iter().flat_map(|fault| &fault.trigger).chain(steps)
    }

    /// Returns the bundle that `entry` belongs to, or `entry` itself if it is in none.
    pub fn enclosing_entry(&self, entry: EntryRef) -> EntryRef {
        let bundle = match entry {
            EntryRef::Fault(fault) => self.faults[fault.index()].bundle,
            EntryRef::Step(step) => self.steps[step.index()].bundle,
            EntryRef::Workload(_) | EntryRef::Bundle(_) => None,
        };
        bundle.map_or(entry, EntryRef::Bundle)
    }

    /// Returns the labels of the faults or steps in `bundle`.
    pub fn parts_of(&self, bundle: BundleRef) -> Vec<&str> {
        let of = |part: Option<BundleRef>| part == Some(bundle);
        let faults = self.faults.iter().filter(|f| of(f.bundle)).map(|f| f.label.as_str());
        let steps = self.steps.iter().filter(|s| of(s.bundle)).map(|s| s.label.as_str());
        faults.chain(steps).collect()
    }

    /// Returns the name of a workload, or the label of a fault, step or bundle.
    pub fn label_of(&self, entry: EntryRef) -> &str {
        match entry {
            EntryRef::Workload(workload) => &self.workloads[workload.index()].name,
            EntryRef::Fault(fault) => &self.faults[fault.index()].label,
            EntryRef::Step(step) => &self.steps[step.index()].label,
            EntryRef::Bundle(bundle) => &self.bundles[bundle.index()].label,
        }
    }

    /// Returns the `background` text of `entry`, if it has one. The text is the scenario's
    /// explanation of why no expectation depends on the entry.
    pub fn background_of(&self, entry: EntryRef) -> Option<&str> {
        let reason = match entry {
            EntryRef::Workload(workload) => &self.workloads[workload.index()].background,
            EntryRef::Fault(fault) => &self.faults[fault.index()].background,
            EntryRef::Step(step) => &self.steps[step.index()].background,
            EntryRef::Bundle(bundle) => &self.bundles[bundle.index()].background,
        };
        reason.as_deref()
    }
}
