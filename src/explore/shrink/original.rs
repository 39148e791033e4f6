//! The starting point of shrinking: the scenario with all overrides applied, and the control runs
//! that it passes.

use super::candidate::{Counterexample, PropertyKind};
use super::layout::pretty_toml_of;
use super::node::ScenarioNode;
use super::outcome::ShrinkError;
use super::trial::{ControlRun, Rejection, Trial};
use crate::fingerprint::Fingerprint;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::grammar::Kind;
use winstorm_language::tables::{
    BackgroundKey, FaultEntryKeys, ScenarioKeys, StepEntryKeys, WorkloadKeys,
};
use winstorm_scenario::ConditionEvaluation::Metric;
use winstorm_scenario::metrics::{CauseKind, ExpectationResult, RunResult};
use winstorm_scenario::{DrawnActions, ExpectKind, Plan, SMALL, SweepPlan};

/// The key under which every protocol lists the bugs that can be injected into it.
const INJECTED_BUGS_KEY: &str = "injected_bugs";
/// The description of the control that applies the fix of `why`.
const FIXED: &str = "with the change that `why` suggests for the original";
/// The least extra time that a goal is given to test whether it was merely reached late. A goal
/// with a long deadline gets three times that deadline instead.
const MORE_TIME_MIN: SimDuration = SimDuration::from_hours(1);

impl From<Rejection> for ShrinkError {
    fn from(rejection: Rejection) -> ShrinkError {
        match rejection {
            Rejection::Stopped => ShrinkError::NoTime,
            other => ShrinkError::NotRepeated(other.to_string()),
        }
    }
}

/// Returns the text of a scenario that has the same runs as `loaded`, but needs no overrides and has
/// no variants or comments.
pub fn flattened(loaded: &SweepPlan) -> String {
    let vocabulary = loaded.plan.plugins.vocabulary();
    let mut scenario = ScenarioNode::from_document(vocabulary, &loaded.document());
    scenario.unset(&[ScenarioKeys::SMALL, ScenarioKeys::KB]);
    pretty_toml_of(&scenario)
}

/// Loads the scenario of `plan` again with `overrides`. The scenario keys `seed`, `small`, `kb`
/// and `background` are removed, because shrinking does not need them.
fn load_with_overrides(plan: &Plan, overrides: &[String]) -> Result<ScenarioNode, Rejection> {
    let loaded = plan
        .loader()
        .load(plan.own_text(), overrides, &[])
        .map_err(|all| Rejection::Invalid(all.to_string()))?;
    let mut scenario = ScenarioNode::from_document(plan.plugins.vocabulary(), &loaded.document());
    scenario.unset(&[ScenarioKeys::SEED, ScenarioKeys::SMALL, ScenarioKeys::KB]);
    scenario.change_all(&mut |node| {
        let entries =
            [FaultEntryKeys::SPEC.what, StepEntryKeys::SPEC.what, WorkloadKeys::SPEC.what];
        if matches!(node.kind, Kind::Table(it) if entries.contains(&it.what)) {
            node.unset(&[BackgroundKey::BACKGROUND]);
        }
    });
    Ok(scenario)
}

/// Rewrites the scenario of the failed run as a self-contained text, and runs it again to reproduce
/// the failure. The result is the starting point for shrinking.
pub(super) fn original(
    trial: &Trial<'_>,
    plan: &Arc<Plan>,
    result: &RunResult,
    failure: &ExpectationResult,
) -> Result<Counterexample, Rejection> {
    let mut scenario = load_with_overrides(trial.original, &result.overrides)?;
    let rewritten = Arc::new(trial.load(&mut scenario)?);
    let wanted = Counterexample {
        scenario,
        plan: plan.clone(),
        seed: result.seed,
        run: None,
        drawn: DrawnActions::default(),
        fingerprint: Fingerprint::of(result, failure),
        faults_due: result.faults.len(),
        violated_at: SimTime::ZERO,
        found: String::new(),
        lookup_result: None,
        is_first: false,
        property: property_kind_of(plan, failure),
        failing_seeds: 0,
    };
    trial.reproduce(&wanted.scenario, &rewritten, wanted.seed, &wanted)
}

fn property_kind_of(plan: &Plan, failure: &ExpectationResult) -> PropertyKind {
    let expect = plan.expects.iter().find(|expect| expect.title() == failure.title());
    let is_rule = failure.violation.as_ref().is_some_and(|violation| violation.invariant.is_some());
    match expect.filter(|_| !is_rule).map(|expect| (&expect.kind, &expect.condition.evaluation)) {
        None => PropertyKind::Invariant,
        Some((ExpectKind::Reach(_), _)) => PropertyKind::Liveness,
        Some((ExpectKind::Always(_), Metric(it))) if it.limit.at_most.is_none() => {
            PropertyKind::Liveness
        }
        Some(_) => PropertyKind::Expectation,
    }
}

/// Lists the settings that may have caused the failure. The candidates are the injected bugs, each
/// `--set` override alone, all overrides together, and the settings that `fix` corrects.
///
/// Each item holds a description of the correction and a copy of the scenario in which the
/// candidate's settings are marked as suspect.
fn suspects(
    plan: &Plan,
    scenario: &ScenarioNode,
    overrides: &[String],
    fix: impl FnOnce() -> Vec<String>,
) -> impl Iterator<Item = (String, ScenarioNode)> {
    let mut injected = scenario.clone();
    injected.change_all(&mut |node| node.is_suspect = node.key == INJECTED_BUGS_KEY);
    let sets = Vec::from_iter(overrides.iter().filter(|set| *set != SMALL).cloned());
    let mut choices = Vec::from_iter(sets.iter().rev().map(|set| vec![set.clone()]));
    choices.extend((sets.len() > 1).then_some(sets));
    let without = choices.into_iter().map(move |left_out| {
        let rest = overrides.iter().filter(|set| !left_out.contains(set)).cloned();
        (format!("without --set {}", left_out.join(" --set ")), Vec::from_iter(rest))
    });
    // The search for a fix takes many runs, so it is made only if no other suspect is confirmed.
    let fixed = std::iter::once_with(fix).filter(|fix| !fix.is_empty());
    let fixed = fixed.map(move |fix| (FIXED.to_string(), [overrides, &fix].concat()));
    let overridden = without.chain(fixed).filter_map(move |(change, rest)| {
        let mut marked = scenario.clone();
        marked.contrast(&load_with_overrides(plan, &rest).ok()?);
        // A control that kept all its original actions, or its duration, would not shrink with the
        // scenario.
        marked.control_overrides.retain(|it| scenario.get(&it.key).is_none());
        marked.children.iter_mut().filter(|it| it.is_required).for_each(|it| it.is_suspect = false);
        Some((change, marked))
    });
    let all =
        std::iter::once((format!("without `{INJECTED_BUGS_KEY}`"), injected)).chain(overridden);
    all.filter(|(_, marked)| !marked.control().has_same_content(marked))
}

/// Returns the control runs for the original counterexample `it`. A control run is a variation of
/// the scenario in which the failure does not occur.
///
/// If a control run omits parts of the scenario, those parts are marked as suspect in `it`.
pub(super) fn controls_of(
    trial: &Trial<'_>,
    it: &mut Counterexample,
    overrides: &[String],
    fix: impl FnOnce() -> Vec<String>,
) -> Result<Vec<ControlRun>, Rejection> {
    let mut controls = Vec::new();
    for (what, scenario) in suspects(trial.original, &it.scenario.clone(), overrides, fix) {
        let (marked, control) =
            (Counterexample { scenario, ..it.clone() }, ControlRun::Corrected(what));
        if trial.passes(&marked, &control)? {
            (*it, controls) = (marked, vec![control]);
            break;
        }
    }
    // An invariant violation is never trivial, so it needs no further controls.
    if it.property == PropertyKind::Invariant {
        return Ok(controls);
    }
    let mut others = Vec::from_iter((!it.drawn.faults.is_empty()).then_some(ControlRun::NoFaults));
    // A known cause alone does not show that a step is still what makes the run fail.
    let has_event = trial.findings.causes.iter().any(|it| it.kind == CauseKind::Event);
    others.extend((has_event && !it.plan.steps.is_empty()).then_some(ControlRun::NoSteps));
    if controls.is_empty() {
        let expect =
            it.plan.expects.iter().find(|expect| expect.title() == it.fingerprint.violated);
        if let Some(ExpectKind::Goal { within, .. }) = expect.map(|expect| &expect.kind) {
            others.push(ControlRun::MoreTime((within.0 * 3).max(MORE_TIME_MIN.0)));
        }
        others.push(ControlRun::OtherSeed);
    }
    for control in others {
        controls.extend(trial.passes(it, &control)?.then_some(control));
    }
    Ok(controls)
}
