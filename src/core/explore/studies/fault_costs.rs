//! Confirms the harm to lookups that is charged to faults, by comparison with the runs without them.
//!
//! The comparison only clears suspects. A replay then charges the remaining ones by the ordinary rules,
//! so that a confirmed figure has the same definition as any other.

use super::runner::{TrialError, TrialRunner, runs_within};
use crate::run::recording::episodes::ConfirmedCauses;
use crate::run::results::fault_metrics::is_harm_to_lookups;
use crate::run::results::lookups::Lookups;
use crate::run::{InternalOptions, RunOptions};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::RunResult;

/// The largest number of fault occurrences whose costs are confirmed.
const FAULTS_MAX: usize = 8;
/// The number of events that the runs without the faults may have together.
const EVENTS_MAX: u64 = 1_000_000;

/// Charges each fault of `result`, a run of `plan`, only with the lookups that fare better without it.
///
/// Does nothing if timing leaves no doubt, if the run is too large, or if its answer is an impact table.
///
/// # Errors
///
/// Fails under the same conditions as [`TrialRunner::run`]. `result` is then unchanged.
pub fn confirm_fault_costs(
    plan: &Arc<Plan>,
    result: &mut RunResult,
    runner: &TrialRunner<'_>,
) -> Result<(), TrialError> {
    if result.impact.is_some() || !result.faults.iter().any(|fault| fault.needs_confirmation) {
        return Ok(());
    }
    let all = 0..result.faults.len();
    let suspects = Vec::from_iter(all.clone().filter(|&index| !result.faults[index].had_no_effect));
    if suspects.len() > FAULTS_MAX.min(runs_within(EVENTS_MAX, plan, result)) {
        return Ok(());
    }

    let replay = |options: RunOptions<'_>| {
        let (seed, until) = (Some(result.seed), Some(SimTime::ZERO + result.sim_time));
        runner.run(&result.scenario, plan, RunOptions { seed, until, lanes: true, ..options })
    };
    let without = |skipped| replay(RunOptions { skipped, details: true, ..RunOptions::default() });
    let logged = without(Vec::new())?;
    let Some(lookups) = Lookups::of(plan, &logged) else { return Ok(()) };
    let caused_by = |skipped| -> Result<_, TrialError> {
        Ok(Lookups::of(plan, &without(skipped)?).map(|other| lookups.each_lost_since(&other)))
    };

    let mut confirmed = ConfirmedCauses::new();
    for &suspect in &suspects {
        let Some(lost) = caused_by(vec![suspect])? else { return Ok(()) };
        for lookup in lost {
            confirmed.entry(lookup).or_default().push(suspect);
        }
    }
    // If either of two faults suffices for some harm, neither is necessary. They share that harm.
    if all.len() > 1 {
        let Some(lost) = caused_by(all.collect())? else { return Ok(()) };
        for lookup in lost {
            confirmed.entry(lookup).or_insert_with(|| suspects.clone());
        }
    }

    let internal =
        InternalOptions { confirmed: Some(Arc::new(confirmed)), ..InternalOptions::default() };
    let charged = replay(RunOptions { internal, ..RunOptions::default() })?;
    adopt_costs(result, charged);
    Ok(())
}

/// Returns whether [`confirm_fault_costs`] can change a verdict of `result`.
pub(super) fn expects_fault_cost(result: &RunResult) -> bool {
    result.expected_metrics.iter().any(|name| is_harm_to_lookups(name))
}

/// Replaces the parts of `result` that depend on the costs of faults with those of its replay.
fn adopt_costs(result: &mut RunResult, charged: RunResult) {
    result.faults = charged.faults;
    result.metrics = charged.metrics;
    result.zeros = charged.zeros;
    result.metric_caveats = charged.metric_caveats;
    result.headlines = charged.headlines;
    result.expectations = charged.expectations;
    if !result.activity.lost_names.is_empty() {
        result.activity.lost_names = charged.activity.lost_names;
    }
}
