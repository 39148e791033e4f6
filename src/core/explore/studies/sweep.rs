//! Runs a sweep: every combination of varied values with every seed, each run independent of the
//! others.
//!
//! The runs are numbered as *jobs*. Worker threads execute them, but their results are added in the
//! order of the jobs. A result must depend only on its combination and seed, because a sweep can be
//! resumed, or divided into shards. Budgets therefore count seeds and events, not time.

use super::assumptions::{assumptions_of, weigh_selected};
use super::diagnosis::{Diagnosis, explain_impact};
use super::plan_digest::plan_digest;
use super::results::sampled::sampled_series;
use super::runner::{TrialError, TrialRunner};
use crate::run::RunOptions;
use crate::run::execution::world_builder::RunError;
use crate::run::results::investigation::Investigation;
use crate::studies::results::sweep::{
    Combination, CommonFaults, FinishedRun, LINES_SEEDS_MAX, Row, Sweep,
};
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use winstorm_base::{SortedMap, SortedSet, unique_in_order};
use winstorm_scenario::metrics::signature::role_of;
use winstorm_scenario::metrics::{Cause, FailureCause, FaultSpan, RunResult};
use winstorm_scenario::{AssumptionKind, Diagnostics, Plan, SweepPlan};

/// The number of seeds of each combination whose impact is investigated.
/// They are the first seeds, so that the causes do not depend on how the sweep is divided.
const IMPACT_SEEDS_EXPLAINED: u64 = 3;

/// The number of first seeds of each combination whose assumptions are weighed. The scenario's guesses, of
/// which there can be many, are weighed only with the very first.
const SEEDS_WEIGHED: u64 = 3;

/// The number of events that a run may spend on investigating its failures beyond the first. Each
/// failure takes one replay.
const REPLAY_EVENTS: u64 = 400_000;

/// The options that select and control the runs of a sweep.
pub struct SweepOptions<'a> {
    /// The path of the scenario file, as the user gave it.
    pub scenario: &'a str,
    /// The overrides applied to every run.
    pub overrides: &'a [String],
    /// Overrides for the lists of values that the scenario's `vary` table sweeps over. Each has the
    /// form `path=value,value`.
    pub varied: &'a [String],
    /// The range of seeds to run.
    pub seeds: RangeInclusive<u64>,
    /// The shard `(i, n)`: only every n-th run is executed, starting with the i-th (counted from
    /// 1).
    pub shard: Option<(u32, u32)>,
    /// What may end the sweep before its last seed. Applies only to a sweep without shards.
    ///
    /// If it is set, all combinations are run with one seed before the next seed begins. The sweep
    /// then ends with the same seeds completed for every combination.
    pub enough: Option<SeedLimit<'a>>,
    /// The number of worker threads.
    pub threads: usize,
    /// Returns whether to stop. Runs in progress are then discarded, and completed runs are kept.
    pub stopped: &'a (dyn Fn() -> bool + Sync),
}

/// The conditions under which a sweep has enough seeds. Such a sweep is complete, unlike one that is
/// [stopped](SweepOptions::stopped).
#[derive(Copy, Clone)]
pub struct SeedLimit<'a> {
    /// Whether the first seed that fails is the last.
    pub at_failure: bool,
    /// Returns whether the time is up. It is called after each new run.
    pub is_budget_spent: &'a (dyn Fn() -> bool + Sync),
}

/// An error that prevents a sweep from starting or continuing.
#[derive(Debug, thiserror::Error)]
pub enum SweepError {
    /// The scenario file, or a file that it names, has changed since it was checked.
    #[error("{0}")]
    Changed(Diagnostics),
    /// The plan is inconsistent, which the loader should have detected.
    #[error("{0}")]
    Build(String),
}

/// The outcome of a job that does not stop the sweep.
enum JobOutcome {
    Finished(FinishedRun),
    /// The sweep already has the result.
    Known,
}

/// Executes the runs that are missing from a sweep created by [`begin`]. The sweep may already
/// contain the results of some runs.
///
/// `done` is called after each run. It receives the sweep, in which that run is the last row, and
/// the faults that occurred in the run.
///
/// # Errors
///
/// Returns a [`SweepError`] if a plan cannot be reloaded or built. A run that fails its
/// expectations, panics or stalls is not an error.
pub fn sweep(
    plan: &SweepPlan,
    options: &SweepOptions<'_>,
    mut sweep: Sweep,
    mut done: impl FnMut(&Sweep, &[FaultSpan]),
) -> Result<Sweep, SweepError> {
    let count = sweep.planned();
    let known: SortedSet<(u32, u64)> =
        sweep.rows.iter().map(|row| (row.combination, row.seed)).collect();

    // Lowered once the sweep has enough runs. Workers may be past that seed by then.
    let last_seed = AtomicU64::new(u64::MAX);
    let ends_at =
        |row: &&Row| options.enough.is_some_and(|end| end.at_failure) && !row.failures.is_empty();
    if let Some(seed) = sweep.rows.iter().filter(ends_at).map(|row| row.seed).min() {
        last_seed.store(seed, Ordering::Relaxed);
    }
    let plans = PlanCache { plan, keeps_all: options.enough.is_some(), kept: Mutex::default() };
    let runner = TrialRunner::new(options.threads, options.stopped);
    let first_error = Mutex::new(None);
    // `None` stops the sweep.
    let work = |job: u64| {
        let (combination, seed) = combination_and_seed(job, plan, options);
        if seed > last_seed.load(Ordering::Relaxed) {
            return None;
        }
        if known.contains(&(combination as u32, seed)) {
            return Some(JobOutcome::Known);
        }
        match run_one(&runner, &plans, options, combination, seed) {
            Ok(finished) => finished.map(JobOutcome::Finished),
            Err(error) => {
                first_error.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(error);
                None
            }
        }
    };

    runner.in_order(count, work, |job, outcome| {
        let (combination, seed) = combination_and_seed(job, plan, options);
        let finished = match outcome {
            Ok(JobOutcome::Finished(finished)) => finished,
            Ok(JobOutcome::Known) => return,
            Err(panic) => FinishedRun::Aborted(panic.to_string()),
        };
        if seed > last_seed.load(Ordering::Relaxed) {
            return;
        }
        let faults = faults_of(&finished);
        sweep.add(combination, seed, finished);
        done(&sweep, &faults);
        let is_budget_spent = options.enough.is_some_and(|end| (end.is_budget_spent)());
        if is_budget_spent || sweep.rows.last().filter(ends_at).is_some() {
            last_seed.store(seed, Ordering::Relaxed);
        }
    });
    if let Some(error) = first_error.into_inner().unwrap_or_else(PoisonError::into_inner) {
        return Err(error);
    }

    let last_seed = last_seed.into_inner();
    if last_seed < *options.seeds.end() {
        end_early(&mut sweep, last_seed);
    }
    sweep.finish();
    Ok(sweep)
}

/// Makes `last_seed` the end of the seeds of `sweep`, if it has exactly the runs up to that seed.
/// Otherwise the sweep was stopped, and the runs that it lacks stay missing.
fn end_early(sweep: &mut Sweep, last_seed: u64) {
    let first_seed = *sweep.seeds.start();
    // An earlier attempt may have gone further.
    let last_seed = sweep.rows.iter().map(|row| row.seed).fold(last_seed, u64::max);
    let runs = (last_seed - first_seed + 1) * sweep.combinations.len() as u64;
    if sweep.rows.len() as u64 == runs && last_seed < *sweep.seeds.end() {
        sweep.seeds = first_seed..=last_seed;
        sweep.ended_early = sweep.rows.iter().any(|row| !row.for_some_run.is_empty());
    }
}

/// Returns the run of `job`, which is counted within the shard. See [`SweepOptions::enough`] for
/// the order of the runs.
fn combination_and_seed(job: u64, plan: &SweepPlan, options: &SweepOptions<'_>) -> (usize, u64) {
    let seeds = (options.seeds.end() - options.seeds.start()).saturating_add(1);
    let combinations = plan.combinations.len() as u64;
    let (shard, shards) = options.shard.unwrap_or((1, 1));
    let run = u64::from(shard) - 1 + job * u64::from(shards);
    let (combination, nth_seed) = match options.enough {
        None => (run / seeds, run % seeds),
        Some(_) => (run % combinations, run / combinations),
    };
    (combination as usize, options.seeds.start() + nth_seed)
}

fn faults_of(finished: &FinishedRun) -> Vec<FaultSpan> {
    match finished {
        FinishedRun::Result(result, _) => result.faults.clone(),
        FinishedRun::Aborted(_) => Vec::new(),
    }
}

/// Creates a sweep without any runs. It lists the combinations, each with the digest of its
/// expanded plan. Each of these plans is passed to `inspect`.
///
/// # Errors
///
/// Returns [`SweepError::Changed`] if the scenario has changed since it was checked.
pub fn begin(
    plan: &SweepPlan,
    options: &SweepOptions<'_>,
    inspect: &mut dyn FnMut(&Plan),
) -> Result<Sweep, SweepError> {
    let mut combinations = Vec::new();
    let mut expectations: Vec<String> = Vec::new();
    let mut rules = SortedSet::new();
    let mut expected_metrics = SortedSet::new();
    for (index, choice) in plan.combinations.iter().enumerate() {
        let combined = plan.combination(index).map_err(SweepError::Changed)?;
        inspect(&combined);
        expectations.extend(combined.expects.iter().map(|expect| expect.title()));
        expected_metrics.extend(combined.expects.iter().filter_map(|expect| expect.metric_name()));
        for set in combined.plugins.invariant_sets().filter(|set| (set.apply_to)(&combined)) {
            if let winstorm_scenario::Checking::Always { title, .. } = set.checking {
                rules.insert(title);
            }
        }

        let values = choice.iter().zip(&plan.plan.vary);
        let alternatives = values.clone().map(|(&i, axis)| &axis.values[i]);
        let named = alternatives.filter(|value| value.pick.starts_with("vary."));
        combinations.push(Combination {
            changes: named.flat_map(|value| value.changes.iter().cloned()).collect(),
            scenario: options.scenario.to_string(),
            build: crate::build(&combined.plugins),
            programs: combined.program_identities(None),
            values: values.map(|(&i, axis)| axis.values[i].name.clone()).collect(),
            overrides: [options.overrides, &plan.picks(index)].concat(),
            duration: combined.duration,
            plan: plan_digest(&combined),
            faults: CommonFaults::Unknown,
        });
    }

    let mut expectations = unique_in_order(expectations.into_iter());
    expectations.extend(rules.into_iter().map(String::from));
    let axes = plan.plan.vary.iter().map(|axis| axis.name.clone()).collect();
    let catalogue = plan.plan.plugins.catalogue().clone();
    let title = plan.plan.title.clone();
    let seeds = options.seeds.clone();
    let mut sweep = Sweep::new(catalogue, title, seeds, axes, combinations, expectations);
    sweep.shard = options.shard;
    sweep.expected_metrics = expected_metrics.into_iter().collect();
    sweep.options = command_line(options);
    Ok(sweep)
}

/// Returns the command-line arguments for the overrides in `options`.
fn command_line(options: &SweepOptions<'_>) -> Vec<String> {
    let mut arguments = Vec::new();
    for (flag, values) in [("--set", options.overrides), ("--vary", options.varied)] {
        for value in values {
            arguments.extend([flag.to_string(), value.clone()]);
        }
    }
    arguments
}

/// A cache of the plan built for each combination of a sweep's settings. If the runs are ordered by
/// combination, only the most recent plan is kept.
struct PlanCache<'a> {
    plan: &'a SweepPlan,
    keeps_all: bool,
    kept: Mutex<SortedMap<usize, Arc<Plan>>>,
}

impl PlanCache<'_> {
    fn get(&self, combination: usize) -> Result<Arc<Plan>, SweepError> {
        let mut kept = self.kept.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(plan) = kept.get(&combination) {
            return Ok(plan.clone());
        }
        let plan = Arc::new(self.plan.combination(combination).map_err(SweepError::Changed)?);
        if !self.keeps_all {
            kept.clear();
        }
        kept.insert(combination, plan.clone());
        Ok(plan)
    }
}

/// Executes one run. Returns `None` if the sweep was stopped.
fn run_one(
    runner: &TrialRunner<'_>,
    plans: &PlanCache<'_>,
    options: &SweepOptions<'_>,
    combination: usize,
    seed: u64,
) -> Result<Option<FinishedRun>, SweepError> {
    let plan = plans.get(combination)?;
    match run_and_explain(runner, &plan, options, seed) {
        Ok(finished) => Ok(Some(finished)),
        Err(TrialError::Stopped) => Ok(None),
        Err(error @ (TrialError::Panicked(_) | TrialError::Run(RunError::Stalled(_)))) => {
            Ok(Some(FinishedRun::Aborted(error.to_string())))
        }
        Err(error @ (TrialError::Run(_) | TrialError::Invalid(_))) => {
            Err(SweepError::Build(error.to_string()))
        }
    }
}

/// Runs `plan` with `seed`, and investigates the impact and the failures of that run.
fn run_and_explain(
    runner: &TrialRunner<'_>,
    plan: &Arc<Plan>,
    options: &SweepOptions<'_>,
    seed: u64,
) -> Result<FinishedRun, TrialError> {
    let is_explained = seed - options.seeds.start() < IMPACT_SEEDS_EXPLAINED;
    let mut investigation = if is_explained { Investigation::of_impact(plan) } else { None };
    let keeps_series = seed - options.seeds.start() < LINES_SEEDS_MAX;
    let run_options = RunOptions {
        seed: Some(seed),
        // The faults of a swarm differ with each seed, so a median over time would show nothing.
        charts: keeps_series && plan.swarm.is_none(),
        investigation: investigation.as_mut(),
        ..RunOptions::default()
    };
    let mut result = runner.run(options.scenario, plan, run_options)?;
    explain_impact(plan, &mut result, investigation, runner)?;
    let nth_seed = seed - options.seeds.start();
    if nth_seed < SEEDS_WEIGHED {
        let mut assumptions = if nth_seed == 0 {
            assumptions_of(plan, &result)
        } else {
            result.doubts.assumptions.clone()
        };
        // The seeds themselves vary what is left to chance.
        assumptions.retain(|assumption| assumption.kind != AssumptionKind::Chance);
        if nth_seed == 0 || !assumptions.is_empty() {
            weigh_selected(&assumptions, plan, &mut result, runner, &|_, _| ())?;
        }
    }
    result.causes = causes_of(plan, &result, runner)?;
    let lines = if keeps_series { sampled_series(&result, plan.duration) } else { Vec::new() };
    drop_bulky_parts(&mut result);
    Ok(FinishedRun::Result(Box::new(result), lines))
}

/// Drops what a row does not need, because `result` may wait in a queue before it becomes one.
fn drop_bulky_parts(result: &mut RunResult) {
    result.charts.series = Vec::new();
    result.charts.histograms = Vec::new();
    result.measured.harm = Vec::new();
    result.account.incidents = Vec::new();
    result.measured.services = Vec::new();
    result.measured.clients = Vec::new();
    result.work.events_by_time = Vec::new();
    result.work.host_digests = Vec::new();
    result.timeline.notable = Vec::new();
    if let Some(impact) = &mut result.impact {
        impact.pairs.clear();
    }
}

/// Investigates the failures of a run, as far as the budget allows, and returns their causes.
fn causes_of(
    plan: &Arc<Plan>,
    result: &RunResult,
    runner: &TrialRunner<'_>,
) -> Result<Vec<FailureCause>, TrialError> {
    let mut causes = Vec::new();
    let failures = (0..).zip(&result.expectations).filter_map(|(expectation, failure)| {
        Some((expectation, Diagnosis::new(plan, result, failure, runner)?))
    });
    let replays_max = 1 + (REPLAY_EVENTS / result.events.max(1)) as usize;
    for (expectation, diagnosis) in failures.take(replays_max) {
        if let Some((signature, summary)) = summarize(&diagnosis.causes()?.causes) {
            causes.push(FailureCause { expectation, signature, summary });
        }
    }
    Ok(causes)
}

/// Returns the signature and the description of `causes`, or `None` if there are none.
pub(super) fn summarize(causes: &[Cause]) -> Option<(String, String)> {
    if causes.is_empty() {
        return None;
    }
    let causes = Cause::essential(causes);
    let each = |text: fn(&Cause) -> String| Vec::from_iter(causes.iter().copied().map(text));
    let signature = each(|cause| format!("{} at {}", cause.code, role_of(&cause.host))).join(", ");
    let description = each(|cause| cause.summary.clone()).join(" ");
    Some((signature, description))
}
