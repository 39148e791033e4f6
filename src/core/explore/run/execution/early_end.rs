//! Ends a run when its question has been answered.

use super::simulation::RunState;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::{ExpectationResult, RunResult};
use winstorm_scenario::{ConditionEvaluation, Plan};

/// The time that a system gets to recover from a fault, unless the run is shorter than four times
/// as much. Browse lists, the slowest state, need most of it. The value is a guess.
const RECOVERY_TIME: SimDuration = SimDuration::from_hours(1);

/// After the scenario's own last fault or step, and after a bad lookup, a run goes on for at least
/// this fraction of the recovery time. Then the histories and expectations tell whether it is at rest.
const SETTLING_SHARE: u64 = 5;

/// The conditions under which a run may end before the scenario does. By default there are none.
///
/// They are tested a few hundred times in a run, at times that depend only on its length.
#[derive(Copy, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct EarlyEnd {
    /// The run ends once the expectation with this index has failed for certain.
    pub on_failure_of: Option<usize>,
    /// The run ends once the system has recovered from a disturbance that lasts until this time.
    /// This is a heuristic, because hidden damage may show only later.
    pub on_recovery_from: Option<SimTime>,
}

/// Returns the time within which a system is expected to recover after a fault has ended.
pub(crate) fn recovery_time(plan: &Plan) -> SimDuration {
    RECOVERY_TIME.min(SimDuration(plan.duration.0 / 4))
}

impl EarlyEnd {
    /// Ends a run once it repeats `failure`, which the `result` of `plan` has, and the time of that
    /// violation is known.
    pub(crate) fn at_repetition_of(
        failure: &ExpectationResult,
        result: &RunResult,
        plan: &Plan,
    ) -> EarlyEnd {
        let index = result.expectations.iter().position(|outcome| outcome == failure);
        let expect = index.and_then(|index| plan.expects.get(index));
        let evaluation = expect.map(|expect| &expect.condition.evaluation);
        let invariant = failure.violation.as_ref().and_then(|violation| violation.invariant);
        // A condition on a whole interval is dated by the end of that interval, which must be reached.
        if invariant.is_none() && matches!(evaluation, Some(ConditionEvaluation::Interval(_))) {
            return EarlyEnd::default();
        }
        // An excused violation would end the run before the one that is wanted.
        let mut violations = result.expectations.iter().flat_map(|outcome| &outcome.violation);
        if violations.any(|other| other.excuse.is_some() && other.invariant != invariant) {
            return EarlyEnd::default();
        }
        EarlyEnd { on_failure_of: index, on_recovery_from: None }
    }

    /// Returns whether the run may end at `now`, after all the events of that time.
    pub(crate) fn is_due(self, now: SimTime, state: &RunState) -> bool {
        let RunState { world, driver, observers, schedule, .. } = state;
        // A trigger that fires adds a fault, and can move the deadlines of expectations.
        if !schedule.waiting.is_empty() {
            return false;
        }
        let view = &observers.histories.view(&driver.plan, world);
        if self.on_failure_of.is_some_and(|index| observers.evaluator.has_failed(index, now, view))
        {
            return true;
        }

        let Some(disturbed_until) = self.on_recovery_from else { return false };
        // Damage often shows only when the scenario's own faults and steps put it to the test.
        let last_change = schedule.disturbed_until.max(driver.agenda.last_start);
        // The longer bad lookups have outlasted their cause, the less a gap between them proves.
        let last_bad = observers.evaluator.last_bad_lookup;
        let outlasted = last_bad.since(last_change.max(disturbed_until).min(last_bad));
        let quiet_since = last_change.max(last_bad + outlasted);
        now >= disturbed_until + recovery_time(view.plan)
            && now >= quiet_since + SimDuration(recovery_time(view.plan).0 / SETTLING_SHARE)
            && !view.histories.iter().any(|history| history.is_recovering(now, view))
            && observers.evaluator.is_at_rest(now, view)
    }
}
