//! Marks the verdicts that depend on a guess, or on something that is not modeled.

use winstorm_base::figures::pluralize;
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{ConditionEvaluation, Plan};

/// Returns `true` if a workload of `plan` is marked as a guess.
pub(super) fn has_estimated_workload(plan: &Plan) -> bool {
    plan.workloads.iter().any(|it| it.is_estimated)
}

/// Adds to `result` the caveats of a condition that is evaluated in the way `how`.
pub(super) fn add_caveats(
    result: &mut ExpectationResult,
    how: &ConditionEvaluation,
    plan: &Plan,
    estimated_metrics: &[String],
) {
    let is_estimated = match how {
        ConditionEvaluation::Tally(_) | ConditionEvaluation::Lookup(_) => {
            has_estimated_workload(plan)
        }
        ConditionEvaluation::Metric(metric) => estimated_metrics.contains(&metric.name),
        _ => false,
    };
    if is_estimated {
        result.add_caveat("the lookup traffic is estimated");
    }
    // The effect of such a setting is unknown, so any verdict may depend on it.
    let ignored = plan.notes.iter().filter(|it| it.is_about_unsimulated_setting()).count() as u64;
    if ignored > 0 {
        result.add_caveat(&format!("{} not simulated", pluralize(ignored, "registry setting")));
    }
}
