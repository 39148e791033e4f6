//! The random choices that faults and workloads made in one run, in a form that a scenario can
//! state explicitly.

use crate::world::types::{FaultRef, WorkloadRef};
use winstorm_base::SimTime;
use winstorm_sim::HostId;

/// The maximum number of actions recorded per workload. Beyond this number, single actions are too
/// insignificant to be worth recording.
const ACTIONS_MAX: usize = 2000;

/// The faults, boots and workload actions that were drawn at random in a run.
#[derive(Clone, Default, Debug)]
pub struct DrawnActions {
    /// The fault occurrences that began, in chronological order.
    pub faults: Vec<DrawnFault>,
    /// The time at which each host first booted. The time was set either by the host's scenario
    /// entry or by a workload.
    pub boots: Vec<(HostId, SimTime)>,
    /// The recorded actions, indexed by workload.
    actions: Vec<Vec<WorkloadAction>>,
    /// The index of the workload that is currently acting.
    current_workload: usize,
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
    pub hosts: Vec<HostId>,
    /// See [`Occurrence::chosen_parts`](crate::Occurrence::chosen_parts).
    pub chosen_parts: Box<[u32]>,
}

/// A single action of a workload, expressed as an equivalent scenario entry.
#[derive(Clone, Debug)]
pub struct WorkloadAction {
    /// The time of the action.
    pub at: SimTime,
    /// Whether the action is written as a step or as a fault in a scenario file: either `step` or
    /// `fault`.
    pub list: &'static str,
    /// The entry's keys other than its time, in inline table syntax, such as `boot = "client-1"`.
    pub keys: String,
}

impl DrawnActions {
    /// Returns all actions of `workload`, or `None` if there were too many to record.
    pub fn actions_of(&self, workload: WorkloadRef) -> Option<&[WorkloadAction]> {
        let actions = self.actions.get(workload.index()).map_or(&[][..], Vec::as_slice);
        (actions.len() < ACTIONS_MAX).then_some(actions)
    }

    /// Attributes subsequent actions to `workload`.
    pub fn set_current_workload(&mut self, workload: WorkloadRef) {
        self.current_workload = workload.index();
        self.actions.resize_with(self.actions.len().max(self.current_workload + 1), Vec::new);
    }

    pub(crate) fn add(&mut self, action: impl FnOnce() -> WorkloadAction) {
        if let Some(actions) = self.actions.get_mut(self.current_workload)
            && actions.len() < ACTIONS_MAX
        {
            actions.push(action());
        }
    }
}
