//! The histories of a run, from which every metric, verdict and explanation is derived.

use super::lookup_history::LookupHistory;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::{Deadlines, Detail, History, HostHistory, InvariantLog, Plan, View};
use winstorm_sim::World;

/// Everything that is remembered of a run so far, as plain data.
#[derive(Clone)]
pub(crate) struct Histories {
    pub(crate) hosts: HostHistory,
    pub(crate) lookups: LookupHistory,
    /// The history of each protocol in the order in which they answer questions, and then the
    /// private ledgers of the invariants.
    pub(crate) protocols: Vec<Box<dyn History>>,
    pub(crate) invariants: InvariantLog,
    pub(crate) deadlines: Deadlines,
    pub(crate) detail: Detail,
}

impl Histories {
    /// Creates the histories of a run of `plan` that has not begun.
    pub(crate) fn new(plan: &Arc<Plan>, detail: Detail) -> Histories {
        let (invariants, ledgers) = InvariantLog::new(plan);
        let plugins = plan.plugins.in_order_of_answers().into_iter();
        let own = plugins.filter_map(|plugin| (plugin.instrumentation.history)(plan, detail));
        Histories {
            hosts: HostHistory::new(plan.hosts.len()),
            lookups: LookupHistory::new(plan),
            protocols: own.chain(ledgers).collect(),
            invariants,
            deadlines: Deadlines::new(),
            detail,
        }
    }

    /// Returns a view of the histories and of `world`.
    pub(crate) fn view<'a>(&'a self, plan: &'a Plan, world: &'a World) -> View<'a> {
        let Histories { hosts, protocols, invariants, .. } = self;
        View { plan, world, hosts, invariants, histories: protocols }
    }

    /// Returns the earliest deadline that a history has set.
    #[inline]
    pub(crate) fn next_deadline(&self) -> SimTime {
        self.deadlines.first().map_or(SimTime::MAX, |&(at, _)| at)
    }

    /// Removes the earliest deadline if it lies before `now`, and returns it with the index of its
    /// history.
    pub(crate) fn take_deadline_before(&mut self, now: SimTime) -> Option<(SimTime, usize)> {
        if self.next_deadline() < now { self.deadlines.pop_first() } else { None }
    }
}
