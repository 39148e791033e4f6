//! Invariants that a scenario enables by name (`invariants_hold`): the guarantees of a protocol under
//! any faults.
//!
//! Checking them means inspecting every record or lease, so they are checked only on request.

use super::plan::Plan;
use winstorm_base::SimTime;
use winstorm_sim::{HostEvent, HostId, World};

/// A set of invariants that share one checker.
pub struct InvariantSet {
    /// The invariants in this set.
    pub invariants: &'static [Invariant],
    /// Returns whether a plan contains anything that these invariants apply to.
    pub apply_to: fn(&Plan) -> bool,
    /// Creates a checker in its initial state.
    pub new_checker: fn() -> Box<dyn InvariantChecker>,
}

/// A named property that must hold throughout a run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Invariant {
    /// The name used in scenarios and failure reports, such as `lease-kept`.
    pub name: &'static str,
    /// The property, phrased as a clause.
    pub description: &'static str,
}

/// Checks the events of a run against a set of invariants.
///
/// A checker reports symptoms; it knows nothing about their causes.
pub trait InvariantChecker {
    /// Checks the invariants after a host event.
    fn on_event(&mut self, host_event: &HostEvent<'_>, run: &mut InvariantContext<'_>);

    /// Tells the checker that simulated time has advanced to `now` with no further events.
    fn time_passed(&mut self, _now: SimTime, _run: &mut InvariantContext<'_>) {}

    /// Returns whether anything in the run so far could have violated one of the checker's invariants.
    /// An expectation is inconclusive if this is `false` for all of its invariants.
    fn has_checked(&self, _invariant: Invariant) -> bool {
        true
    }
}

/// An invariant checker's view of the run.
pub struct InvariantContext<'a> {
    /// The plan being run.
    pub plan: &'a Plan,
    /// The state of the world after the current kernel event has been fully processed.
    pub world: &'a World,
    /// Reports a violation. The arguments are the violated invariant, the time of the violation and
    /// a description of the observed state.
    pub report_violation: &'a mut dyn FnMut(Invariant, SimTime, String),
}

impl<'a> InvariantContext<'a> {
    /// Returns the name of `host` in the scenario.
    pub fn name_of(&self, host: HostId) -> &'a str {
        self.plan.name_of(host)
    }
}
