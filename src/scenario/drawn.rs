//! The random choices that faults and workloads made in one run, in a form that a scenario can
//! state explicitly.

use super::types::{FaultRef, HostRef, WorkloadRef};
use winstorm_base::SimTime;

/// The maximum number of actions recorded per workload. Beyond that, the volume matters rather than
/// any single action.
const DEEDS_MAX: usize = 2000;

/// The faults, boots and workload actions that were drawn at random in a run.
#[derive(Clone, Default, Debug)]
pub struct DrawnStory {
    /// The fault occurrences that began, in chronological order.
    pub faults: Vec<DrawnFault>,
    /// The time of each host's first boot, whether set by its own entry or by a workload.
    pub boots: Vec<(HostRef, SimTime)>,
    /// The recorded actions, indexed by workload.
    deeds: Vec<Vec<WorkDeed>>,
    /// The index of the workload that is currently acting.
    working: usize,
}

/// A single occurrence of a fault, with its drawn times and targets.
#[derive(Clone, Debug)]
pub struct DrawnFault {
    /// The fault that occurred.
    pub fault: FaultRef,
    /// The start time of the occurrence.
    pub from: SimTime,
    /// The scheduled end time, or `None` if the fault is permanent.
    pub until: Option<SimTime>,
    /// The affected hosts.
    pub hosts: Vec<HostRef>,
}

/// A single action of a workload, expressed as an equivalent scenario entry.
#[derive(Clone, Debug)]
pub struct WorkDeed {
    /// The time of the action.
    pub at: SimTime,
    /// The scenario list that the equivalent entry belongs to: `step` or `fault`.
    pub list: &'static str,
    /// The entry's keys other than its time, in inline table syntax, such as `boot = "desk-1"`.
    pub keys: String,
}

impl DrawnStory {
    /// Returns all actions of `workload`, or `None` if there were too many to record.
    pub fn deeds_of(&self, workload: WorkloadRef) -> Option<&[WorkDeed]> {
        let deeds = self.deeds.get(workload.index()).map_or(&[][..], Vec::as_slice);
        (deeds.len() < DEEDS_MAX).then_some(deeds)
    }

    /// Attributes subsequent actions to `workload`.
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
