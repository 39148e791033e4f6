//! Marks the metrics and verdicts that depend on a guess, or on something that is not modeled.

use winstorm_base::SortedMap;
use winstorm_base::figures::pluralize;
use winstorm_scenario::metrics::{ExpectationResult, Metric};
use winstorm_scenario::{Approximation, ConditionEvaluation, ExpectPlan, Plan};

/// The caveat of a metric that depends on a workload that is marked as a guess.
const ESTIMATED: &str = "estimated";

/// Returns `true` if a workload of `plan` is marked as a guess.
pub(crate) fn has_estimated_workload(plan: &Plan) -> bool {
    plan.workloads.iter().any(|workload| workload.is_estimated)
}

/// Marks `metrics`, which depend on lookups, if a workload of `plan` is a guess.
pub(crate) fn mark_lookup_metrics(
    caveats: &mut SortedMap<String, String>,
    metrics: &[Metric],
    plan: &Plan,
) {
    if has_estimated_workload(plan) {
        caveats.extend(metrics.iter().map(|metric| (metric.name.clone(), ESTIMATED.to_string())));
    }
}

/// Returns the approximations that the plugins make for the hosts of `plan`.
pub(crate) fn approximations(plan: &Plan) -> Vec<Approximation> {
    let all = plan.plugins.iter().flat_map(|plugin| (plugin.reporting.approximations)(plan));
    all.filter(|approximation| !approximation.hosts.is_empty()).collect()
}

/// Marks those of `metrics` that depend on one of `assumptions`.
pub(crate) fn mark_assumed_metrics(
    caveats: &mut SortedMap<String, String>,
    metrics: &[Metric],
    approximations: &[Approximation],
    plan: &Plan,
) {
    if approximations.is_empty() {
        return;
    }
    for Metric { name, .. } in metrics {
        let definition = plan.plugins.catalogue().find(name).map(|definition| definition.name);
        for Approximation { reason, metrics: patterns, .. } in approximations {
            let applies = |pattern: &String| {
                name.starts_with(pattern) || definition == Some(pattern.as_str())
            };
            if patterns.iter().any(applies) {
                mark_metric(caveats, name, reason);
            }
        }
    }
}

/// Adds `reason` to the caveat of the metric `name`.
pub(crate) fn mark_metric(caveats: &mut SortedMap<String, String>, name: &str, reason: &str) {
    let caveat = caveats.entry(name.into()).or_default();
    if !caveat.is_empty() {
        caveat.push_str(", ");
    }
    caveat.push_str(reason);
}

/// Adds the caveats of the expectation `expect` to its `result`.
pub(crate) fn add_caveats(
    result: &mut ExpectationResult,
    expect: &ExpectPlan,
    plan: &Plan,
    metric_caveats: &SortedMap<String, String>,
    approximations: &[Approximation],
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
    for Approximation { conditions, hosts, reason, .. } in approximations {
        if conditions.contains(&expect.keyword)
            && (about.is_empty() || about.iter().any(|host| hosts.contains(host)))
        {
            result.add_caveat(reason);
        }
    }

    // The effect of such a setting is unknown, so any verdict may depend on it.
    let ignored = plan.notes.iter().filter(|note| note.is_about_unsimulated_setting).count() as u64;
    if ignored > 0 {
        result.add_caveat(&format!("{} not simulated", pluralize(ignored, "registry setting")));
    }
}
