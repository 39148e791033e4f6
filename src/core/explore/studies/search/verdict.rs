//! Decides whether a failure after an added fault is a bug, or merely the fault's impact.

use crate::run::execution::early_end::recovery_time;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::{
    Cause, EventOrigin, ExpectationResult, FaultSpan, RunResult, Violation,
};
use winstorm_scenario::{
    Condition, ConditionEvaluation, DependsOnHistory, ExpectKind, ExpectPlan, Plan, Selection,
};

/// Returns `true` if the added faults, which had ended at `healed`, do not excuse `failure`.
/// `expect` is `None` for an invariant that is checked in every run.
pub(super) fn is_bug(
    failure: &ExpectationResult,
    expect: Option<&ExpectPlan>,
    healed: SimTime,
    plan: &Plan,
) -> bool {
    let violation = failure.violation.as_ref().expect("a failure has a violation");
    let Some(expect) = expect else { return true };
    if violation.invariant.is_some() {
        return true;
    }

    // Every fault costs lookups, time and packets, and is reported in event logs.
    let Condition { evaluation, facts, .. } = &expect.condition;
    let is_state =
        matches!(evaluation, ConditionEvaluation::Level(_) | ConditionEvaluation::Each(_));
    if !is_state || facts.has::<DependsOnHistory>() {
        return false;
    }
    let allowed = match expect.kind {
        // A fault may take away the only opportunity.
        ExpectKind::Reach(_) | ExpectKind::ReachInSomeRun(_) => return false,
        ExpectKind::Always(_) | ExpectKind::Never(_) => SimDuration::ZERO,
        ExpectKind::Goal { within, stays, .. } => within + stays.unwrap_or(SimDuration::ZERO),
    };
    healed < violation.at && violation.at.since(healed) >= allowed.max(recovery_time(plan))
}

/// Returns `true` if the simulated product is known to behave as in `violation`, or promises nothing
/// under its faults. `causes` are the results of its diagnosis.
pub fn is_documented(violation: &Violation, causes: &[Cause], plan: &Plan) -> bool {
    // An invariant already allows for documented behavior.
    if violation.excuse.is_some() || violation.invariant.is_some() {
        return violation.excuse.is_some();
    }
    let lists = || plan.plugins.iter().map(|plugin| &plugin.investigator);
    let is_listed = |cause: &Cause| lists().any(|own| own.documented_causes.contains(&cause.code));
    let is_effect = |cause: &Cause| {
        cause.fault.is_some() || lists().any(|own| own.fault_effects.contains(&cause.code))
    };
    // A documented reaction, such as giving up on a resource, does not explain what it reacts to.
    let causes = Cause::essential(causes);
    causes.iter().any(|cause| is_listed(cause))
        && causes.iter().all(|cause| is_listed(cause) || is_effect(cause))
}

/// Returns whether the added faults of `trial` have changed the scenario's own faults or steps: the
/// time at which a trigger fires, the outcome of a step, or the host that holds a role which a fault
/// targets. The scenario's expectations then describe another course of events.
pub(super) fn has_changed_course(baseline: &RunResult, trial: &RunResult, plan: &Plan) -> bool {
    let targets_role = |label: &str| {
        let faults = plan.faults.iter().filter(|fault| fault.label == label);
        let mut targets = faults.flat_map(|fault| &fault.what.hosts);
        targets.any(|target| matches!(target.selection, Selection::Dynamic(_)))
    };
    let recurs = |usual: &FaultSpan| {
        let mut same =
            trial.faults.iter().filter(|span| span.name == usual.name && span.from == usual.from);
        same.any(|span| span.hit == usual.hit || !targets_role(&usual.name))
    };
    let mut steps = baseline.timeline.notable.iter().filter(|event| event.by == EventOrigin::Step);
    trial.timeline.step_times != baseline.timeline.step_times
        || !baseline.faults.iter().all(recurs)
        || !steps.all(|step| trial.timeline.notable.contains(step))
}
