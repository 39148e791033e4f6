//! Marks the metrics and verdicts that depend on a guess, or on something that is not modeled.

use winstorm_base::SortedMap;
use winstorm_base::figures::pluralize;
use winstorm_scenario::metrics::{ExpectationResult, Metric};
use winstorm_scenario::{Assumption, ConditionEvaluation, ExpectPlan, Plan};

/// The caveat of a metric that depends on a workload that is marked as a guess.
const ESTIMATED: &str = "estimated";

/// Returns `true` if a workload of `plan` is marked as a guess.
pub(crate) fn has_estimated_workload(plan: &Plan) -> bool {
    plan.workloads.iter().any(|it| it.is_estimated)
}

/// Marks `metrics`, which depend on lookups, if a workload of `plan` is a guess.
pub(crate) fn mark_lookup_metrics(
    caveats: &mut SortedMap<String, String>,
    metrics: &[Metric],
    plan: &Plan,
) {
    if has_estimated_workload(plan) {
        caveats.extend(metrics.iter().map(|it| (it.name.clone(), ESTIMATED.to_string())));
    }
}

/// Returns the assumptions that the plugins make about the hosts of `plan`.
pub(crate) fn assumptions(plan: &Plan) -> Vec<Assumption> {
    let all = plan.plugins.iter().flat_map(|it| (it.reporting.assumptions)(plan));
    all.filter(|it| !it.hosts.is_empty()).collect()
}

/// Marks those of `metrics` that depend on one of `assumptions`.
pub(crate) fn mark_assumed_metrics(
    caveats: &mut SortedMap<String, String>,
    metrics: &[Metric],
    assumptions: &[Assumption],
    plan: &Plan,
) {
    for Metric { name, .. } in metrics.iter().filter(|_| !assumptions.is_empty()) {
        let definition = plan.plugins.catalogue().find(name).map(|it| it.name);
        for Assumption { reason, metrics: patterns, .. } in assumptions {
            if patterns.iter().any(|it| name.starts_with(it) || definition == Some(it.as_str())) {
                let caveat = caveats.entry(name.clone()).or_default();
                caveat.extend([if caveat.is_empty() { "" } else { ", " }, reason]);
            }
        }
    }
}

/// Adds the caveats of the expectation `expect` to its `result`.
pub(crate) fn add_caveats(
    result: &mut ExpectationResult,
    expect: &ExpectPlan,
    plan: &Plan,
    metric_caveats: &SortedMap<String, String>,
    assumptions: &[Assumption],
) {
    let inherited = match &expect.condition.evaluation {
        ConditionEvaluation::Tally(_) | ConditionEvaluation::Lookup(..) => {
            has_estimated_workload(plan).then_some(ESTIMATED)
        }
        ConditionEvaluation::Metric(metric) => metric_caveats.get(&metric.name).map(String::as_str),
        _ => None,
    };
    match inherited {
        Some(ESTIMATED) => result.add_caveat("the lookup traffic is estimated"),
        Some(caveat) => result.add_caveat(caveat),
        None => {}
    }
    let about = &expect.condition.about;
    for it in assumptions.iter().filter(|it| it.conditions.contains(&expect.keyword)) {
        if about.is_empty() || about.iter().any(|host| it.hosts.contains(host)) {
            result.add_caveat(it.reason);
        }
    }
    // The effect of such a setting is unknown, so any verdict may depend on it.
    let ignored = plan.notes.iter().filter(|it| it.is_about_unsimulated_setting).count() as u64;
    if ignored > 0 {
        result.add_caveat(&format!("{} not simulated", pluralize(ignored, "registry setting")));
    }
}
