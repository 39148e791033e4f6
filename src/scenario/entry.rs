//! Entries of a scenario that make something happen: faults, steps and workloads, one way to speak of any.
//!
//! A fault or a step is an entry of its own, unless it shares one with others (`each_of`): then they belong
//! together, and the entry is all of them.

use super::plan::Plan;
use super::types::{BundleRef, FaultRef, StepRef, WorkloadRef};

/// Something that a scenario makes happen.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum EntryRef {
    /// What clients do.
    Workload(WorkloadRef),
    /// What breaks.
    Fault(FaultRef),
    /// What operators and users do.
    Step(StepRef),
    /// Several faults or steps that belong together.
    Bundle(BundleRef),
}

impl Plan {
    /// Every entry that makes something happen: workloads, faults, steps, each in the order of the file.
    pub fn entries(&self) -> Vec<EntryRef> {
        let workloads = (0..self.workloads.len() as u32).map(WorkloadRef).map(EntryRef::Workload);
        let faults = (0..self.faults.len() as u32).map(FaultRef).map(EntryRef::Fault);
        let steps = (0..self.steps.len() as u32).map(StepRef).map(EntryRef::Step);
        let each = workloads.chain(faults).chain(steps);
        let mut entries: Vec<EntryRef> = each.map(|entry| self.whole(entry)).collect();
        entries.dedup();
        entries
    }

    /// The entry of the file to which a fault or step belongs: itself, or the one that it shares.
    pub fn whole(&self, entry: EntryRef) -> EntryRef {
        let bundle = match entry {
            EntryRef::Fault(fault) => self.faults[fault.index()].bundle,
            EntryRef::Step(step) => self.steps[step.index()].bundle,
            EntryRef::Workload(_) | EntryRef::Bundle(_) => None,
        };
        bundle.map_or(entry, EntryRef::Bundle)
    }

    /// The labels of the faults or steps that share an entry.
    pub fn parts_of(&self, bundle: BundleRef) -> Vec<&str> {
        let of = |part: Option<BundleRef>| part == Some(bundle);
        let faults = self.faults.iter().filter(|f| of(f.bundle)).map(|f| f.label.as_str());
        let steps = self.steps.iter().filter(|s| of(s.bundle)).map(|s| s.label.as_str());
        faults.chain(steps).collect()
    }

    /// What an entry is called: a workload's name, the label of a fault or step.
    pub fn label_of(&self, entry: EntryRef) -> &str {
        match entry {
            EntryRef::Workload(workload) => &self.workloads[workload.index()].name,
            EntryRef::Fault(fault) => &self.faults[fault.index()].label,
            EntryRef::Step(step) => &self.steps[step.index()].label,
            EntryRef::Bundle(bundle) => &self.bundles[bundle.index()].label,
        }
    }

    /// Why no expectation depends on an entry, if the file says that none does.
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
