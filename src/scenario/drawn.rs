//! What chance made of a scenario's story in one run, in terms that a scenario can state without chance.

use super::types::{FaultRef, HostRef, WorkloadRef};
use winstorm_base::SimTime;

/// Deeds of one workload that are kept. With more it is the amount that matters, not any one of them.
const DEEDS_MAX: usize = 2000;

/// What was drawn in a run.
#[derive(Clone, Default, Debug)]
pub struct DrawnStory {
    /// The occurrences of faults that began, in order of time.
    pub faults: Vec<DrawnFault>,
    /// When hosts were switched on first, by their own entry or by a workload.
    pub boots: Vec<(HostRef, SimTime)>,
    /// By workload.
    deeds: Vec<Vec<WorkDeed>>,
    /// The workload that is at work.
    working: usize,
}

/// An occurrence of a fault.
#[derive(Clone, Debug)]
pub struct DrawnFault {
    /// Of which.
    pub fault: FaultRef,
    /// When it began.
    pub from: SimTime,
    /// When it was to end, if ever.
    pub until: Option<SimTime>,
    /// Whom it hit.
    pub hosts: Vec<HostRef>,
}

/// Something that a workload did once.
#[derive(Clone, Debug)]
pub struct WorkDeed {
    /// When.
    pub at: SimTime,
    /// The list of a scenario in which an entry does the same: `step` or `fault`.
    pub list: &'static str,
    /// The keys of that entry but for its time, as in an inline table: `boot = "desk-1"`.
    pub keys: String,
}

impl DrawnStory {
    /// All that a workload did; `None` if that was too much to keep.
    pub fn deeds_of(&self, workload: WorkloadRef) -> Option<&[WorkDeed]> {
        let deeds = self.deeds.get(workload.index()).map_or(&[][..], Vec::as_slice);
        (deeds.len() < DEEDS_MAX).then_some(deeds)
    }

    /// The deeds that come next are those of this workload.
    pub fn turn_to(&mut self, workload: WorkloadRef) {
        self.working = workload.index();
        self.deeds.resize_with(self.deeds.len().max(self.working + 1), Vec::new);
    }

    pub(super) fn add(&mut self, deed: impl FnOnce() -> WorkDeed) {
        if let Some(deeds) = self.deeds.get_mut(self.working).filter(|it| it.len() < DEEDS_MAX) {
            deeds.push(deed());
        }
    }
}
