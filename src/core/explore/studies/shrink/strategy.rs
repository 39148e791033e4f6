//! The order of the shrinker's phases.
//!
//! First the scenario is minimized, using any seed that shows the failure. Then it is made to fail
//! with every seed. Finally it is tidied, as far as it keeps failing.
//!
//! Each phase gives [`Budget::stop_at`] the share of the whole budget by which it must end, so
//! time that one phase leaves unused goes to the next. The setting lasts until it is changed again.

use super::candidate::{Counterexample, PropertyKind};
use super::causes::{hidden_causes, is_same_reason};
use super::cuts::{
    far_fewer_actions, fewer_actions, fewer_hosts, fewer_keys, fewer_observers, fewer_subnets,
    fewer_tables, fewer_workloads, merged_hosts, plainer_names, sampled_hosts, shorter_texts,
};
use super::derandomize::{
    boots_as_drawn, faults_as_drawn, fixed_ranges, losses_as_faults, random_values,
    workloads_as_drawn,
};
use super::leftovers::{fewer_empty_subnets, fewer_mappings};
use super::original::{controls_of, original};
use super::outcome::{ScenarioSize, ShrinkError, ShrunkScenario, TriedChange};
use super::search::{PANEL, Reduction, Shrinker};
use super::times::{earlier_ends, rounder_times, shorter_pauses};
use super::trial::{Budget, ControlRun, OTHER_SEEDS, Trial};
use crate::studies::diagnosis::Diagnosis;
use crate::studies::runner::TrialRunner;
use crate::studies::scenario_text::layout::COLUMNS_MAX;
use crate::studies::scenario_text::node::{NodeForm, ScenarioNode};
use std::cell::LazyCell;
use std::sync::Arc;
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Cause, ExpectationResult, RunResult};

/// The percentage of the shrinking budget by which the first phase, which makes the scenario small,
/// must end. Cheap reductions that are sure to help are exempt, and may use nearly the whole
/// budget.
const SMALL_UNTIL: u32 = 60;
/// The percentage of the budget by which the scenario must have been made to fail with every seed.
const REPRODUCIBLE_UNTIL: u32 = 80;
/// The percentage of the budget by which the search ends. The rest is for the final test.
const TIDY_UNTIL: u32 = 95;
/// The percentage of the budget by which the final test ends.
const ALL: u32 = 100;
/// The number of times a candidate is tried in later passes, when a single try did not reproduce
/// the failure.
const SOME_TRIES: u64 = 8;
/// The number of times a candidate is tried while the scenario has more than `FEW_FAULTS` faults.
const MANY_TRIES: u64 = 64;
/// The largest number of faults that is still easy to understand at a glance. The shrinker spends
/// extra effort on a scenario that has more.
const FEW_FAULTS: usize = 3;
/// The seeds for the final test of the result. The search uses none of them.
const FRESH_SEEDS: std::ops::Range<u64> = 10_001..10_051;

/// The reductions that shorten the run.
const TIME: &[Reduction] = &[fewer_observers, earlier_ends, shorter_pauses];
/// The reductions that remove workloads, hosts and parts of the network.
const WORLD: &[Reduction] = &[
    fewer_workloads,
    fewer_hosts,
    fewer_mappings,
    fewer_empty_subnets,
    fewer_subnets,
    fewer_tables,
    merged_hosts,
];
/// The reductions that simplify single settings and names.
const DETAILS: &[Reduction] = &[fewer_keys, shorter_texts, plainer_names];

/// The options of the shrinker.
pub struct ShrinkOptions<'a> {
    /// The number of candidates tried in parallel.
    pub threads: usize,
    /// Returns the share of the budget spent, in percent. Called often, including during runs.
    pub spent: &'a (dyn Fn() -> u32 + Sync),
    /// Called for every candidate tried.
    pub log: &'a mut dyn FnMut(&TriedChange),
    /// Called with the best result so far whenever it changes, so that it survives the process.
    pub improved: &'a mut dyn FnMut(ShrunkScenario),
}

/// Searches for a smaller scenario with the same failure. The overrides are taken
/// from `result`.
///
/// # Errors
///
/// Returns a [`ShrinkError`] if no smaller scenario exists or none was found within the budget.
pub fn shrink(
    plan: &Arc<Plan>,
    result: &RunResult,
    failure: &ExpectationResult,
    options: ShrinkOptions<'_>,
) -> Result<ShrunkScenario, ShrinkError> {
    let ShrinkOptions { threads, spent, log, improved } = options;
    let budget = &Budget { spent, limit: TIDY_UNTIL.into() };
    let is_over = || budget.is_over();
    let runner = &TrialRunner::new(threads, &is_over);
    let (controls, findings, witnesses) = Default::default();
    let mut trial = Trial { original: plan, controls, findings, witnesses, budget, runner };
    let mut first = original(&trial, plan, result, failure)?;
    trial.findings = trial.investigate(&first)?;

    let diagnosis = Diagnosis::new(plan, result, failure, runner);
    // `why` takes many runs, so it is asked only if its findings are needed.
    let explained = LazyCell::new(|| Some(diagnosis?.why().ok()?.findings));
    let fix = || explained.as_ref().map_or(Vec::new(), |findings| findings.control.clone());
    let controls = controls_of(&trial, &mut first, &result.overrides, fix)?;
    trial.controls = controls.passing;
    let mut hidden = Vec::new();
    if may_hide_causes(&trial, result)
        && let Some(explained) = &*explained
    {
        hidden = hidden_causes(explained, &trial.findings.causes);
    }
    if !trial.can_verify() && first.property == PropertyKind::Liveness {
        return Err(ShrinkError::NothingHappens(failure.title()));
    }

    let mut search = Shrinker {
        trial,
        best: first.clone(),
        log,
        improved: &mut |trial, best| {
            let warnings = vec!["shrinking did not finish, so a smaller scenario may exist".into()];
            improved(ShrunkScenario { warnings, ..untested_result(trial, &first, best, &hidden) });
        },
        is_tentative: false,
        rejected: Default::default(),
        abandoned: Default::default(),
        is_cut_short: false,
    };
    if choose_sample_and_witnesses(&mut search)? {
        search.reduce(&[fewer_mappings, fewer_empty_subnets], 1);
    }
    search.reduce(&[fewer_observers, earlier_ends], 1);
    let (world, details) = if search.trial.controls.contains(&ControlRun::OtherSeed) {
        make_world_small(&mut search);
        // The control that checks these reductions is gone, so the later phases must omit them.
        (&[][..], &[][..])
    } else {
        (WORLD, DETAILS)
    };
    let coarse = [&[far_fewer_actions as Reduction], TIME, world, &[fewer_actions]].concat();
    make_small(&mut search, &coarse);
    make_reproducible(&mut search, &first, details);
    make_tidy(&mut search, &[details, &coarse].concat());

    if !search.best.scenario.has_same_content(&first.scenario) {
        Ok(finish(search, &first, hidden.clone(), &controls.failing))
    } else if search.is_cut_short {
        Err(ShrinkError::NoTime)
    } else {
        Err(ShrinkError::Smallest(failure.title()))
    }
}

/// Returns whether `why` could find further causes behind those of the original run, `result`.
///
/// `why` looks behind a cause by changing a setting or by removing the blamed faults. That reveals
/// nothing if no setting is suspected, all faults are blamed, and the run passes without them.
fn may_hide_causes(trial: &Trial<'_>, result: &RunResult) -> bool {
    let causes = &trial.findings.causes;
    let suspects_setting =
        causes.iter().any(|cause| !cause.candidates.is_empty() || !cause.settings.is_empty());
    let is_blamed = |name: &String| causes.iter().any(|cause| cause.fault.as_ref() == Some(name));
    let faults_suffice = trial.controls.contains(&ControlRun::NoFaults)
        && result.faults.iter().all(|fault| is_blamed(&fault.name));
    !causes.is_empty() && (suspects_setting || !faults_suffice)
}

/// Chooses [`Trial::witnesses`], and returns whether a sample of the hosts has replaced the original.
///
/// Testing the witnesses on a large original is slow. That is unnecessary if a sample satisfies all
/// of them, because the original cannot demand more.
fn choose_sample_and_witnesses(search: &mut Shrinker<'_>) -> Result<bool, ShrinkError> {
    search.trial.require_all_witnesses();
    if search.reduce_once(sampled_hosts, 1) {
        return Ok(true);
    }
    let all = std::mem::take(&mut search.trial.witnesses);
    search.trial.choose_witnesses(&search.best)?;
    search.rejected.clear();
    Ok(search.trial.witnesses != all && search.reduce_once(sampled_hosts, 1))
}

/// Shrinks the network and hosts of a scenario that fails only with some seeds.
///
/// Call this while the faults are still random, because the shrinker checks each smaller scenario
/// by confirming that it passes with another seed. After this call, only faults, steps and
/// workloads may be shrunk.
fn make_world_small(search: &mut Shrinker<'_>) {
    search.trial.budget.stop_at(SMALL_UNTIL);
    for tries in [1, SOME_TRIES] {
        search
            .reduce(&[&[earlier_ends as Reduction, fewer_actions], WORLD, DETAILS].concat(), tries);
    }
    search.trial.controls.retain(|control| *control != ControlRun::OtherSeed);
}

/// Minimizes the scenario.
///
/// If many faults remain afterwards, the original seed may have reached the failure by an
/// unnecessarily long route. The search then starts again with other seeds, from the scenario whose
/// faults are still random.
fn make_small(search: &mut Shrinker<'_>, coarse: &[Reduction]) {
    let drawn = search.best.clone();
    let faults = |example: &Counterexample| example.drawn.faults.len();
    search.trial.budget.stop_at(TIDY_UNTIL);
    write_out(search, coarse, 1);
    search.trial.budget.stop_at(SMALL_UNTIL);
    if faults(&search.best) <= 2 * FEW_FAULTS {
        write_out(search, coarse, SOME_TRIES);
    }

    if faults(&search.best) > FEW_FAULTS && !search.trial.is_over() {
        search.is_tentative = true;
        let first = search.switch_to(drawn, "restart from the original with other seeds");
        search.trial.budget.stop_at((search.trial.budget.spent)().midpoint(SMALL_UNTIL));
        search.reduce(coarse, 1);
        search.reduce(TIME, MANY_TRIES);
        search.trial.budget.stop_at(SMALL_UNTIL);
        write_out(search, coarse, 1);
        search.is_tentative = false;
        if faults(&first) <= faults(&search.best) {
            search.switch_to(
                first,
                "revert to the first attempt, which has no more faults than the second",
            );
        } else {
            search.report_best();
        }
        write_out(search, coarse, SOME_TRIES);
    }
    if faults(&search.best) > FEW_FAULTS {
        search.reduce(&[fewer_actions, earlier_ends, shorter_pauses], MANY_TRIES);
    }
}

/// Replaces random faults and workloads with the explicit actions that they produced.
///
/// Faults are replaced first. The `coarse` reductions then cut down the hosts and the duration, and
/// finally the workloads are replaced.
fn write_out(search: &mut Shrinker<'_>, coarse: &[Reduction], tries: u64) {
    search.reduce_once(faults_as_drawn, tries * SOME_TRIES);
    search.reduce(coarse, tries);
    while search.reduce_once(workloads_as_drawn, tries) {
        search.reduce(coarse, 1);
    }
}

/// Tries to make the scenario fail with every seed. `first` is the original counterexample.
fn make_reproducible(search: &mut Shrinker<'_>, first: &Counterexample, details: &[Reduction]) {
    search.trial.budget.stop_at(TIDY_UNTIL);
    search.require_reproducibility();
    // Fewer keys mean fewer ranges to fix. A failure that already depends on the seed may become
    // somewhat rarer.
    let failing = search.best.failing_seeds;
    search.reduce_speculatively(details, if failing == PANEL { PANEL } else { failing / 3 });
    search.trial.budget.stop_at(REPRODUCIBLE_UNTIL);
    search.reduce(&[losses_as_faults], 1);
    search.improve_reproducibility();
    search.trial.budget.stop_at(TIDY_UNTIL);
    search.make_longer(first.plan.duration.0);
}

/// Rounds the times, replaces random values with fixed ones, and applies `reductions` once more.
fn make_tidy(search: &mut Shrinker<'_>, reductions: &[Reduction]) {
    search.reduce_speculatively(&[rounder_times], search.best.failing_seeds);
    for tries in [1, SOME_TRIES] {
        search.reduce(reductions, tries);
        search.reduce(&[fixed_ranges, boots_as_drawn], tries);
        search.reduce(&[rounder_times, earlier_ends], 1);
    }
}

/// Builds the final result and tests it with seeds that the search did not use.
/// `hidden` lists the causes of the original that the search did not have to preserve, and
/// `failing` the controls with which the original is known to fail.
fn finish(
    search: Shrinker<'_>,
    first: &Counterexample,
    mut hidden: Vec<Cause>,
    failing: &[ControlRun],
) -> ShrunkScenario {
    let Shrinker { trial, best, is_cut_short, .. } = search;
    trial.budget.stop_at(ALL);
    // The default seed is preferred, because the scenario then needs no `seed` key.
    let unseeded = trial.reproduce(&best.scenario, &best.plan, best.plan.seed, &best).ok();
    let best =
        unseeded.filter(|example| trial.check_controls(example, &best).is_ok()).unwrap_or(best);

    // The original's description is the fallback, in case the budget has run out.
    let mut causes = trial.investigate(&best).unwrap_or_else(|_| trial.findings.clone()).causes;
    if !hidden.is_empty()
        && let Some(explained) = trial.explain(&best)
    {
        let mut kept = hidden_causes(&explained, &causes);
        kept.retain(|new| hidden.iter().any(|old| is_same_reason(new, old)));
        hidden.retain(|old| !kept.iter().any(|new| is_same_reason(new, old)));
        causes.extend(kept);
    }

    let mut failing_seeds = 0;
    let mut tested_seeds = 0;
    let fails = |job| trial.fails_with(&best, FRESH_SEEDS.start + job).ok();
    trial.runner.in_order(FRESH_SEEDS.end - FRESH_SEEDS.start, fails, |_, fails| {
        failing_seeds += u64::from(fails == Ok(true));
        tested_seeds += 1;
    });

    ShrunkScenario {
        warnings: warnings(&trial, first, &best, is_cut_short, failing),
        causes,
        seeds: (failing_seeds, tested_seeds),
        ..untested_result(&trial, first, &best, &hidden)
    }
}

/// Describes `best` without any further run, so its causes are in the words of the original.
fn untested_result(
    trial: &Trial<'_>,
    first: &Counterexample,
    best: &Counterexample,
    hidden: &[Cause],
) -> ShrunkScenario {
    ShrunkScenario {
        warnings: Vec::new(),
        causes: trial.findings.causes.clone(),
        dropped_causes: hidden.to_vec(),
        is_verified: trial.can_verify() || best.property == PropertyKind::Invariant,
        before: ScenarioSize::of(first),
        after: ScenarioSize::of(best),
        passes: trial.controls.iter().map(ControlRun::describe).collect(),
        runs: trial.runner.counts().runs,
        files: best.plan.files.iter().skip(1).cloned().collect(),
        origin: (trial.original.loader().path, first.seed),
        fingerprint: best.fingerprint.clone(),
        seeds: (0, 0),
        scenario: with_seed_and_title(best),
    }
}

/// Returns the scenario of `best` as it is written to the file.
fn with_seed_and_title(best: &Counterexample) -> ScenarioNode {
    let mut scenario = best.scenario.clone();
    if best.seed != best.plan.seed {
        scenario.set(ScenarioKeys::SEED, NodeForm::Bare(best.seed.to_string()));
    }

    // The original title no longer describes the scenario.
    let is_descriptive = best.property == PropertyKind::Invariant
        && format!("title = ''{}", best.found).len() <= COLUMNS_MAX;
    let mut invariants = best.plan.plugins.invariant_sets().flat_map(|set| set.invariants);
    let title = match invariants.find(|known| Some(known.name) == best.fingerprint.invariant) {
        _ if is_descriptive => &best.found,
        Some(invariant) => invariant.description,
        None => &best.fingerprint.name,
    };
    scenario.set(ScenarioKeys::TITLE, NodeForm::Text(title.into()));
    scenario
}

fn warnings(
    trial: &Trial<'_>,
    first: &Counterexample,
    best: &Counterexample,
    is_cut_short: bool,
    failing: &[ControlRun],
) -> Vec<String> {
    let mut warnings = Vec::new();
    if is_cut_short {
        warnings.push(
            "shrinking was cut short; more time (--budget) may give a smaller scenario".into(),
        );
    }
    if best.fingerprint != first.fingerprint {
        let original = &first.fingerprint;
        let why = "the fault phase differs because unnecessary faults were removed";
        warnings.push(format!("the original violates {original}; {why}"));
    }
    if failing.contains(&ControlRun::OtherSeed)
        || trial.passes(first, &ControlRun::OtherSeed) == Ok(false)
    {
        warnings.push(format!(
            "the original fails with every seed from 1 to {OTHER_SEEDS}, so the failure does not \
             depend on the seed"
        ));
    }

    let ranges = random_values(&best.scenario).into_iter().map(|path| best.scenario.name_of(&path));
    let workloads =
        best.plan.workloads.iter().map(|workload| format!("workload.{}", workload.name));
    let mut drawn = Vec::from_iter(workloads.chain(ranges));
    let depends_on_seed = (1..PANEL).contains(&best.failing_seeds);
    if depends_on_seed {
        for host in best.plan.host_refs().filter(|&host| best.plan.has_random_timer_phase(host)) {
            drawn.push(format!("host.{}.timer_phase", best.plan.name_of(host)));
        }
    }
    if !drawn.is_empty() {
        warnings.push(format!("still random: {}", drawn.join(", ")));
    } else if depends_on_seed {
        warnings.push(
            "the failure still depends on the seed: protocols and disks make random choices that \
             a scenario cannot specify"
                .into(),
        );
    }
    warnings
}
