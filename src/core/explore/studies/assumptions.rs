//! Simulates the alternatives of the assumptions of one run, and marks what depends on them.
//!
//! Each alternative takes one run. One more run combines the first alternatives of the scenario's guesses,
//! to find what fails only if several are wrong. Other combinations are not tried.

pub(crate) mod figures;
mod impact;

use super::results::assumptions::not_tried;
use super::runner::{TrialError, TrialRunner, runs_within};
use super::weighing::weigh;
use crate::run::RunOptions;
use std::sync::Arc;
use winstorm_base::{SimTime, sort_by_key, unique_in_order};
use winstorm_scenario::metrics::impact::Impact;
use winstorm_scenario::metrics::{Caveat, RunResult};
use winstorm_scenario::{Assumption, AssumptionKind, ImpactGuess, Plan, Variation};

/// Guesses of a scenario, each with the alternative that replaces it in one run.
type Choice<'a> = [(&'a ImpactGuess, &'a Variation)];

/// The differences that an alternative makes. The run itself is too large to keep.
struct Effects<Kept> {
    figures: Vec<figures::Change>,
    pairs: Vec<impact::Change>,
    kept: Option<Kept>,
}

/// Repeats `result`, a run of `plan`, with the alternatives of the assumptions that it has consulted and of
/// the scenario's guesses. Fills in the caveats of [`RunResult::doubts`], and marks the verdicts, metrics and
/// rows of the impact table that come out differently.
///
/// # Errors
///
/// Fails under the same conditions as [`TrialRunner::run`]. `result` then says that nothing was tried.
pub fn weigh_assumptions(
    plan: &Arc<Plan>,
    result: &mut RunResult,
    runner: &TrialRunner<'_>,
) -> Result<(), TrialError> {
    weigh_assumptions_within(u64::MAX, plan, result, runner)
}

/// Like [`weigh_assumptions`], but only says that nothing was tried if that would take over `events` events.
///
/// # Errors
///
/// See [`weigh_assumptions`].
pub fn weigh_assumptions_within(
    events: u64,
    plan: &Arc<Plan>,
    result: &mut RunResult,
    runner: &TrialRunner<'_>,
) -> Result<(), TrialError> {
    let assumptions = assumptions_of(plan, result);
    let runs: usize = assumptions.iter().map(|assumption| assumption.alternatives.len()).sum();
    if runs > runs_within(events, plan, result) {
        let subjects = assumptions.iter().map(|assumption| &assumption.subject);
        result.doubts.caveats =
            vec![not_tried(subjects, "to save time; `winstorm run` tries them")];
        return Ok(());
    }
    weigh_selected(&assumptions, plan, result, runner, &|_, _| ()).map(drop)
}

/// Like [`weigh_assumptions`], but also returns what `keep` makes of the impact of each run in which guesses
/// of the scenario are replaced by alternatives.
///
/// # Errors
///
/// See [`weigh_assumptions`].
pub fn weigh_assumptions_with<Kept: Send>(
    plan: &Arc<Plan>,
    result: &mut RunResult,
    runner: &TrialRunner<'_>,
    keep: &(dyn Fn(&Choice<'_>, &Impact) -> Kept + Sync),
) -> Result<Vec<Kept>, TrialError> {
    weigh_selected(&assumptions_of(plan, result), plan, result, runner, keep)
}

/// Returns the assumptions that `result` has consulted, the guesses of `plan`, and their combination.
pub(super) fn assumptions_of(plan: &Plan, result: &RunResult) -> Vec<Assumption> {
    let mut assumptions = result.doubts.assumptions.clone();
    assumptions.extend(plan.guesses());
    if plan.impact_guesses.len() > 1 {
        assumptions.push(combine(&first_alternatives(plan)));
    }
    assumptions
}

/// Like [`weigh_assumptions_with`], for some of the result of [`assumptions_of`].
pub(super) fn weigh_selected<Kept: Send>(
    assumptions: &[Assumption],
    plan: &Arc<Plan>,
    result: &mut RunResult,
    runner: &TrialRunner<'_>,
    keep: &(dyn Fn(&Choice<'_>, &Impact) -> Kept + Sync),
) -> Result<Vec<Kept>, TrialError> {
    let subjects = Vec::from_iter(assumptions.iter().map(|assumption| assumption.subject.clone()));
    let simulate = |variation: &Variation| {
        let mut effects = Effects { figures: Vec::new(), pairs: Vec::new(), kept: None };
        let Some(other) = repeat(plan, result, variation, runner)? else { return Ok(effects) };
        effects.figures = figures::changes(result, &other);
        if let (Some(own), Some(other)) = (&result.impact, &other.impact) {
            effects.pairs = impact::changes(own, other);
            let choice = choice_of(plan, assumptions, variation);
            effects.kept = (!choice.is_empty()).then(|| keep(&choice, other));
        }
        Ok(effects)
    };
    let mut weighing = match weigh(assumptions, runner, simulate) {
        Ok(weighing) => weighing,
        Err(error) => {
            result.doubts.caveats = vec![not_tried(subjects.iter(), &error.to_string())];
            return Err(error);
        }
    };
    for tried in &mut weighing.tried {
        // That a failure costs less if it hits an idle node goes without saying.
        if tried.assumption.kind == AssumptionKind::Owner {
            tried.outcome.figures.retain(|change| change.difference.is_worse());
            tried.outcome.pairs.retain(|change| change.is_worse);
        }
    }

    result.doubts.weighed = subjects;
    result.doubts.caveats = figures::mark(plan, result, assumptions, &weighing.tried);
    if result.impact.is_some() {
        impact::mark(plan, result, assumptions, &weighing);
    } else {
        result.doubts.caveats.extend(
            weighing.left_out.iter().map(|left_out| Caveat::not_tried(left_out.to_string())),
        );
        sort_by_key(&mut result.doubts.caveats, |caveat| caveat.kind);
    }
    Ok(weighing.tried.into_iter().filter_map(|tried| tried.outcome.kept).collect())
}

/// Repeats `result` with `variation`. Returns `None` if the run has nothing that could differ.
fn repeat(
    plan: &Plan,
    result: &RunResult,
    variation: &Variation,
    runner: &TrialRunner<'_>,
) -> Result<Option<RunResult>, TrialError> {
    let varied = Arc::new(plan.varied(&variation.edits)?);
    if result.is_impact_only() && !impact::has_change(&varied) {
        return Ok(None);
    }
    let (seed, until) = (Some(result.seed), Some(SimTime::ZERO + result.sim_time));
    let options = RunOptions { seed, until, ..RunOptions::default() };
    runner.run(&result.scenario, &varied, options).map(Some)
}

/// Returns the guesses of `plan` that `variation` replaces, which is an alternative in `assumptions`.
fn choice_of<'a>(
    plan: &'a Plan,
    assumptions: &[Assumption],
    variation: &'a Variation,
) -> Vec<(&'a ImpactGuess, &'a Variation)> {
    // Two guesses may have equal alternatives, and yet concern different hosts.
    let assumption = assumptions.iter().find(|assumption| {
        assumption.alternatives.iter().any(|own| std::ptr::eq(&own.variation, variation))
    });
    if let Some(guess) =
        plan.impact_guesses.iter().find(|guess| Some(&guess.assumption) == assumption)
    {
        return vec![(guess, variation)];
    }
    let all = first_alternatives(plan);
    if assumption == Some(&combine(&all)) { all } else { Vec::new() }
}

fn first_alternatives(plan: &Plan) -> Vec<(&ImpactGuess, &Variation)> {
    plan.impact_guesses
        .iter()
        .map(|guess| (guess, &guess.assumption.alternatives[0].variation))
        .collect()
}

/// Returns an assumption whose only alternative is all of `choice` at once.
fn combine(choice: &Choice<'_>) -> Assumption {
    let (condition, settled_by) = describe(choice);
    let edits = choice.iter().flat_map(|(_, variation)| variation.edits.clone());
    Assumption {
        kind: AssumptionKind::Input,
        subject: "the combination of these values".into(),
        settled_by: Some(settled_by),
        alternatives: vec![Variation::new(condition, edits).into()],
    }
}

/// Returns the condition that `choice` stands for, and what would settle it.
fn describe(choice: &Choice<'_>) -> (String, String) {
    let labels = Vec::from_iter(choice.iter().map(|(_, variation)| &*variation.label));
    let sources = choice.iter().filter_map(|(guess, _)| guess.assumption.settled_by.as_deref());
    (labels.join(" and "), unique_in_order(sources).join(" and "))
}
