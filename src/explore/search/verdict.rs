//! Decides whether a failure after an added fault is a bug, or merely the fault's impact.

use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::{ExpectationResult, FaultSpan, RunResult};
use winstorm_scenario::{
    Condition, ConditionEvaluation, DependsOnHistory, ExpectKind, ExpectPlan, Moment, Period, Plan,
};

/// The time that a system gets to recover after an added fault has ended, unless the run is shorter
/// than four times as much or a goal allows more. Browse lists, the slowest state, need most of it.
const RECOVERY_TIME: SimDuration = SimDuration::from_hours(1);

/// Returns `true` if the added faults, which had ended at `healed`, do not excuse `failure`.
/// `expect` is `None` for an invariant that is checked in every run.
pub(super) fn is_bug(
    failure: &ExpectationResult,
    expect: Option<&ExpectPlan>,
    healed: SimTime,
    plan: &Plan,
) -> bool {
    let violation = failure.violation.as_ref().expect("a failure has a violation");
    let Some(expect) = expect.filter(|_| violation.invariant.is_none()) else { return true };
    // Every fault costs lookups, time and packets, and is reported in event logs.
    let Condition { evaluation, facts, .. } = &expect.condition;
    let is_state =
        matches!(evaluation, ConditionEvaluation::Level(_) | ConditionEvaluation::Each(_));
    if !is_state || facts.of::<DependsOnHistory>().next().is_some() {
        return false;
    }
    let allowed = match expect.kind {
        ExpectKind::Never(Period { from: Moment::At(SimTime::ZERO), until })
            if until == Moment::At(SimTime::ZERO + plan.duration) =>
        {
            return true;
        }
        // A fault may take away the only opportunity.
        ExpectKind::Reach(_) | ExpectKind::ReachInSomeRun(_) => return false,
        ExpectKind::Always(_) | ExpectKind::Never(_) => SimDuration::ZERO,
        ExpectKind::Goal { within, stays, .. } => within + stays.unwrap_or(SimDuration::ZERO),
    };
    let recovery = RECOVERY_TIME.min(SimDuration(plan.duration.0 / 4));
    healed < violation.at && violation.at.since(healed) >= allowed.max(recovery)
}

/// Returns whether the added faults of `trial` have moved or prevented one of the scenario's own
/// faults or steps, by changing when its trigger fires. The scenario's deadlines then no longer apply.
pub(super) fn has_moved_a_trigger(baseline: &RunResult, trial: &RunResult) -> bool {
    let recurs = |usual: &FaultSpan| {
        trial.faults.iter().any(|it| it.name == usual.name && it.from == usual.from)
    };
    trial.step_times != baseline.step_times || !baseline.faults.iter().all(recurs)
}
