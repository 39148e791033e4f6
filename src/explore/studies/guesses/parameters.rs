//! Simulates the alternatives of the parameters that a plugin has guessed, and marks the verdicts and
//! metrics that depend on them. Each alternative takes one run; combinations are not tried.

use crate::run::RunOptions;
use crate::studies::results::survival::differ_materially;
use crate::studies::runner::{TrialError, TrialRunner};
use std::sync::Arc;
use winstorm_base::figures::duration;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::metrics::{Metric, RunResult, Verdict};
use winstorm_scenario::{ParameterAlternative, Plan};

/// Repeats the run of `plan` for each of [`RunResult::alternatives`], and gives a caveat to each verdict
/// and metric of `result` that comes out differently.
///
/// # Errors
///
/// Fails under the same conditions as [`TrialRunner::run`].
///
/// # Panics
///
/// Panics if a plugin has named an alternative that the scenario does not accept.
pub fn weigh_parameters(
    plan: &Plan,
    result: &mut RunResult,
    runner: &TrialRunner<'_>,
) -> Result<(), TrialError> {
    let alternatives = std::mem::take(&mut result.alternatives);
    let name = result.scenario.clone();
    let seed = Some(result.seed);
    let until = Some(SimTime::ZERO + result.sim_time);
    let simulate = |job: u64| {
        let setting = &alternatives[job as usize].setting;
        let Ok(other) = plan.with_overrides(std::slice::from_ref(setting)) else {
            panic!("the alternative `{setting}` is invalid");
        };
        runner.run(&name, &Arc::new(other), RunOptions { seed, until, ..RunOptions::default() })
    };
    let mut marks = Marks { result, expectations: SortedSet::new(), keys: SortedSet::new() };
    runner.try_each(alternatives.len() as u64, simulate, |job, other| {
        let alternative = &alternatives[job as usize];
        marks.compare_verdicts(plan, alternative, &other);
        marks.compare_metrics(alternative, &other);
    })
}

/// A result, and the caveats that it has received. A row names only the first alternative that changes it.
struct Marks<'a> {
    result: &'a mut RunResult,
    /// The indices of the expectations with a caveat.
    expectations: SortedSet<usize>,
    /// The keys that a caveat names.
    keys: SortedSet<&'static str>,
}

impl Marks<'_> {
    fn compare_verdicts(
        &mut self,
        plan: &Plan,
        alternative: &ParameterAlternative,
        other: &RunResult,
    ) {
        // Only the scenario's own expectations have the same index in both runs.
        for index in 0..plan.expects.len() {
            let own = &mut self.result.expectations[index];
            let verdict = other.expectations[index].verdict;
            if verdict != own.verdict && self.expectations.insert(index) {
                let outcome = match verdict {
                    Verdict::Pass => "passes",
                    Verdict::Inconclusive => "inconclusive",
                    Verdict::Fail => "fails",
                };
                own.add_caveat(&guess_caveat(outcome, alternative));
                self.keys.insert(alternative.key);
            }
        }
    }

    fn compare_metrics(&mut self, alternative: &ParameterAlternative, other: &RunResult) {
        for name in &alternative.metrics {
            let own = self.result.metrics.iter().find(|metric| metric.name == *name);
            let changed = other.metrics.iter().find(|metric| metric.name == *name);
            if !differs_materially(own, changed) {
                continue;
            }
            let outcome = match changed {
                None => "none".into(),
                Some(metric) if metric.is_lower_bound => {
                    format!("at least {}", duration(metric.max))
                }
                Some(metric) => duration(metric.max),
            };
            let caveat = guess_caveat(&outcome, alternative);
            let is_news = self.keys.insert(alternative.key);
            if own.is_some() {
                self.result.metric_caveats.entry(name.clone()).or_insert(caveat);
            } else if is_news {
                // A metric without a value has no row that could carry the caveat.
                let label = other.labels.get(name).unwrap_or(name);
                self.result.warnings.push(format!("{label}: none, but {caveat}"));
            }
        }
    }
}

/// Returns the caveat that `alternative` leads to `outcome`, without a final period.
pub(crate) fn guess_caveat(outcome: &str, alternative: &ParameterAlternative) -> String {
    format!("{outcome} if {}; `{}` is a guess", alternative.condition, alternative.key)
}

/// Compares the longest durations of two metrics. An absent metric has had nothing to measure.
fn differs_materially(first: Option<&Metric>, second: Option<&Metric>) -> bool {
    let longest = |metric: Option<&Metric>| {
        SimDuration::from_nanos(metric.map_or(0, |metric| (metric.max * 1e9) as u64))
    };
    differ_materially(longest(first), longest(second))
}
