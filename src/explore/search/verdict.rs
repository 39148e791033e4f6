//! Decides whether a failure after an added fault is a bug, or merely the fault's impact.

use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{ConditionEvaluation, ExpectKind, ExpectPlan, Plan};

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
    if !matches!(
        expect.condition.evaluation,
        ConditionEvaluation::Level(_) | ConditionEvaluation::Each(_)
    ) {
        return false;
    }
    let allowed = match expect.kind {
        ExpectKind::Never(_) => return true,
        // A fault may take away the only opportunity.
        ExpectKind::Reach(_) | ExpectKind::ReachInSomeRun(_) => return false,
        ExpectKind::Always(_) => SimDuration::ZERO,
        ExpectKind::Goal { within, stays, .. } => within + stays.unwrap_or(SimDuration::ZERO),
    };
    let recovery = RECOVERY_TIME.min(SimDuration(plan.duration.0 / 4));
    healed < violation.at && violation.at.since(healed) >= allowed.max(recovery)
}
