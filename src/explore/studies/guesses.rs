//! Simulates the alternatives of a scenario's guesses, and marks the rows of the impact table whose
//! outcome depends on a guess.
//!
//! Each alternative takes one run. One more run combines the first alternatives of all guesses, to
//! find lookups that fail only if several guesses are wrong. Other combinations are not tried.
//!
//! The guesses that a plugin makes are in [`parameters`].

mod parameters;

pub use parameters::weigh_parameters;

use crate::run::RunOptions;
use crate::run::results::impact::NAMED_MAX;
use crate::studies::runner::{TrialError, TrialRunner};
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::metrics::impact::ImpactKind::{Elsewhere, FailedBefore, Unaffected};
use winstorm_scenario::metrics::impact::{
    CUT_OFF, Impact, ImpactKind, NameNeed, PairOutcome, Uncertainty, Unread,
};
use winstorm_scenario::{Diagnostics, FaultPlan, FaultSchedule, Plan};
use winstorm_sim::HostId;

/// The caveat of the number of hosts that lose a name, if guesses or unread input may change it.
const INCONCLUSIVE: &str = "inconclusive";

/// The hosts of one scenario entry whose outcome for one name depends on a guess.
#[derive(Default)]
struct UncertainHosts<'a> {
    members: Vec<&'a str>,
    uncertain: SortedSet<Uncertainty>,
}

/// The outcome of the trial of some alternatives.
enum Simulated {
    Impact(Box<Impact>),
    /// The plan has no change that the alternatives could affect, so it was not run.
    Unchanged,
    /// The alternatives are invalid in this plan.
    Invalid(Unread),
}

/// Simulates the alternatives of the guesses of `plan` with the seed of `result`, and marks the
/// pairs and rows of the impact analysis whose outcome differs under an alternative.
///
/// An alternative that is invalid in this plan is listed in [`Impact::unread`]. After an error,
/// [`Impact::has_unweighed_guesses`] remains set.
///
/// # Errors
///
/// Fails under the same conditions as [`TrialRunner::run`].
pub fn weigh_guesses(
    plan: &Arc<Plan>,
    result: &mut RunResult,
    runner: &TrialRunner<'_>,
) -> Result<(), TrialError> {
    weigh_guesses_with(plan, result, runner, &mut |_, _| {})
}

/// Like [`weigh_guesses`], but also passes the impact of each run to `keep`, together with the run's
/// alternatives in the form that [`Plan::with_alternatives`] takes.
///
/// # Errors
///
/// Fails under the same conditions as [`TrialRunner::run`].
pub fn weigh_guesses_with(
    plan: &Arc<Plan>,
    result: &mut RunResult,
    runner: &TrialRunner<'_>,
    keep: &mut dyn FnMut(Vec<(usize, usize)>, Impact),
) -> Result<(), TrialError> {
    let Some(impact) = &mut result.impact else { return Ok(()) };
    let hosts = SortedMap::from_iter(plan.host_refs().map(|host| (plan.name_of(host), host)));
    // The pairs that one guess changes by itself, for which the combination adds nothing.
    let mut changed = SortedSet::new();
    let trials = trials(plan);
    let since_ns = impact.since_ns;
    let simulate = |chosen: &[(usize, usize)]| {
        let other = match plan.with_alternatives(chosen) {
            Ok(other) if !has_change(&other, since_ns) => return Ok(Simulated::Unchanged),
            Ok(other) => Arc::new(other),
            Err(errors) => return Ok(Simulated::Invalid(unread(plan, chosen, &errors))),
        };
        let options = RunOptions {
            seed: Some(result.seed),
            until: Some(SimTime::ZERO + result.sim_time),
            ..RunOptions::default()
        };
        let impact = runner.run(&result.scenario, &other, options)?.impact;
        Ok(Simulated::Impact(Box::new(impact.unwrap_or_default())))
    };
    let work = |job| simulate(&trials[job as usize]);
    runner.try_each(trials.len() as u64, work, |job, simulated| {
        let chosen = trials[job as usize].clone();
        let others = match simulated {
            Simulated::Impact(others) => *others,
            Simulated::Unchanged => return,
            Simulated::Invalid(unread) => return impact.unread.push(unread),
        };
        for (pair, outcome) in &mut impact.pairs {
            let Some(alternative) = others.pairs.get(pair) else { continue };
            let Some(other) = difference(outcome, alternative) else { continue };
            let (host, name) = pair;
            let is_new = changed.insert(pair.clone());
            let mut concerned = chosen.clone();
            concerned
                .retain(|&(guess, _)| plan.impact_guesses[guess].concerns(hosts[&**host], *name));
            if !concerned.is_empty() && (is_new || chosen.len() == 1) {
                let (condition, settled_by) = describe(plan, &concerned);
                outcome.uncertain.push(Uncertainty { other, condition, settled_by });
            }
        }
        keep(chosen, others);
    })?;
    impact.has_unweighed_guesses = false;
    mark_rows(plan, impact, &hosts);
    if impact.names_uncertain() > 0 || !impact.unread.is_empty() || !impact.health.is_good() {
        mark_metric(plan, result);
    }
    Ok(())
}

/// Describes the alternatives `chosen`, which cause `errors` in `plan`, as input that was not checked.
fn unread(plan: &Plan, chosen: &[(usize, usize)], errors: &Diagnostics) -> Unread {
    let why = errors.sorted().first().map(|error| error.message.clone()).unwrap_or_default();
    let (condition, source) = describe(plan, chosen);
    let what = format!("this plan cannot be simulated if {condition} ({why})");
    Unread { what, remedy: format!("check {source}") }
}

/// Returns `false` if `plan` has no step, and no fault that begins or ends at or after `since_ns`.
/// Such a plan has no effect that a guess could alter.
fn has_change(plan: &Plan, since_ns: u64) -> bool {
    let is_earlier = |fault: &FaultPlan| match fault.schedule {
        FaultSchedule::At(at) if fault.trigger.is_none() => {
            at == SimTime::ZERO && fault.lasts.is_none_or(|lasts| lasts.high.nanos() < since_ns)
        }
        _ => false,
    };
    !plan.steps.is_empty() || plan.swarm.is_some() || !plan.faults.iter().all(is_earlier)
}

/// Returns the alternatives of each run, in the form that [`Plan::with_alternatives`] takes.
fn trials(plan: &Plan) -> Vec<Vec<(usize, usize)>> {
    let mut trials = Vec::new();
    let mut first_alternatives = Vec::new();
    for (index, guess) in plan.impact_guesses.iter().enumerate() {
        for alternative in 0..guess.alternatives.len() {
            trials.push(vec![(index, alternative)]);
        }
        first_alternatives.push((index, 0));
    }
    if first_alternatives.len() > 1 {
        trials.push(first_alternatives);
    }
    trials
}

/// Returns the condition that the alternatives `chosen` stand for, and what would settle it.
fn describe(plan: &Plan, chosen: &[(usize, usize)]) -> (String, String) {
    let guesses = || chosen.iter().map(|&(guess, index)| (&plan.impact_guesses[guess], index));
    let conditions = Vec::from_iter(guesses().map(|(guess, index)| &*guess.conditions[index]));
    let sources = winstorm_base::unique_in_order(guesses().map(|(guess, _)| &*guess.settled_by));
    (conditions.join(" and "), sources.join(" and "))
}

/// Returns the outcome of a pair under an alternative, if it is evidence against the likely one.
///
/// An alternative under which the lookup did not work before the change says nothing about the
/// change, and contradicts the lookup if that was observed.
fn difference(likely: &PairOutcome, other: &PairOutcome) -> Option<ImpactKind> {
    let other_state = other.final_state()?;
    if other_state == FailedBefore || other.before.is_empty() {
        return None;
    }
    let likely_state = match likely.final_state()? {
        FailedBefore => Unaffected,
        state => state,
    };
    (likely_state != other_state).then_some(other_state)
}

/// Copies the uncertainties of the pairs to their rows. Pairs that most likely keep their name get
/// a new row, unless an existing row describes the same hosts.
fn mark_rows(plan: &Plan, impact: &mut Impact, hosts: &SortedMap<&str, HostId>) {
    let is_lost = |harm: Option<ImpactKind>| harm.is_some_and(|harm| harm <= Elsewhere);
    let mut alike: SortedMap<_, UncertainHosts<'_>> = SortedMap::new();
    for ((host, name), outcome) in &impact.pairs {
        if outcome.uncertain.is_empty() {
            continue;
        }
        let group = plan.hosts[hosts[&**host].index()].group;
        let UncertainHosts { members, uncertain } =
            alike.entry((group, *name, is_lost(outcome.harm))).or_default();
        members.push(host);
        uncertain.extend(outcome.uncertain.iter().cloned());
    }
    let rows = impact.needs.iter().enumerate();
    let rows =
        SortedMap::from_iter(rows.map(|(index, row)| ((row.who.clone(), row.name.clone()), index)));
    let sizes = SortedMap::from_iter(plan.by_group().map(|(_, all)| (all[0].group, all.len())));
    for ((group, asked, loses_name), UncertainHosts { members, uncertain }) in alike {
        let entry = &plan.groups[group.index()].name;
        let mut name = asked.to_string();
        plan.code_page.decode_escapes(&mut name);
        let count = members.len() as u64;
        let is_whole = members.len() == sizes[&group];
        let who = if is_whole {
            entry.clone()
        } else if members.len() <= NAMED_MAX {
            members.join(", ")
        } else {
            format!("{count} of {entry}")
        };
        let describes_members = |row: &NameNeed| {
            loses_name || is_whole || (!is_lost(row.harm()) && row.hosts() == count)
        };
        let row = rows.get(&(entry.clone(), name.clone())).map(|&index| &mut impact.needs[index]);
        match row.filter(|row| describes_members(row)) {
            Some(row) if row.hosts() > count => {
                row.add_uncertainties(uncertain.into_iter().map(|uncertainty| Uncertainty {
                    condition: format!("{} (only for {who})", uncertainty.condition),
                    ..uncertainty
                }));
            }
            Some(row) => row.add_uncertainties(uncertain),
            None => impact.needs.push(NameNeed {
                who,
                of: count,
                name,
                is_of_domain: asked.suffix().is_domain_suffix(),
                is_judged: true,
                uncertain: uncertain.into_iter().collect(),
                ..NameNeed::default()
            }),
        }
    }
}

/// Adds a caveat to the number of hosts that lose a name, and to the expectations about it.
fn mark_metric(plan: &Plan, result: &mut RunResult) {
    if result.metrics.iter().any(|metric| metric.name == CUT_OFF.name) {
        result.metric_caveats.entry(CUT_OFF.name.into()).or_insert(INCONCLUSIVE.into());
    }
    for (expect, outcome) in plan.expects.iter().zip(&mut result.expectations) {
        if expect.metric_name().is_some_and(|name| name == CUT_OFF.name) {
            outcome.add_caveat("the impact analysis is inconclusive");
        }
    }
}
