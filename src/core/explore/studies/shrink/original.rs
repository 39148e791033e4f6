//! The starting point of shrinking: the scenario with all overrides applied, and the control runs
//! that it passes.

use super::candidate::{Counterexample, PropertyKind};
use super::outcome::ShrinkError;
use super::trial::{ControlRun, Rejection, Trial};
use crate::studies::fingerprint::Fingerprint;
use crate::studies::scenario_text::node::ScenarioNode;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::grammar::Kind;
use winstorm_language::tables::{
    BackgroundKey, FaultEntryKeys, ScenarioKeys, StepEntryKeys, WorkloadKeys,
};
use winstorm_scenario::ConditionEvaluation::Metric;
use winstorm_scenario::metrics::{CauseKind, ExpectationResult, RunResult};
use winstorm_scenario::{DrawnActions, ExpectKind, Plan, SMALL};

/// The key under which every protocol lists the bugs that can be injected into it.
const INJECTED_BUGS_KEY: &str = "injected_bugs";
/// The description of the control that applies the change that `why` has found.
const FIXED: &str = "with a change that makes the original pass";
/// The least extra time that a goal is given to test whether it was merely reached late. A goal
/// with a long deadline gets three times that deadline instead.
const MORE_TIME_MIN: SimDuration = SimDuration::from_hours(1);

/// The control runs that were tried on the original.
pub(super) struct Controls {
    pub passing: Vec<ControlRun>,
    /// The other controls, except for corrections.
    pub failing: Vec<ControlRun>,
}

impl From<Rejection> for ShrinkError {
    fn from(rejection: Rejection) -> ShrinkError {
        match rejection {
            Rejection::Stopped => ShrinkError::NoTime,
            other => ShrinkError::NotRepeated(other.to_string()),
        }
    }
}

/// Loads the scenario of `plan` again with `overrides`. The scenario keys `seed`, `small`, `kb`
/// and `background` are removed, because shrinking does not need them.
fn load_with_overrides(plan: &Plan, overrides: &[String]) -> Result<ScenarioNode, Rejection> {
    let loaded = plan
        .loader()
        .load(plan.own_text(), overrides, &[])
        .map_err(|all| Rejection::Invalid(all.to_string()))?;
    let document = loaded.expanded_document();
    let mut scenario = ScenarioNode::from_document(plan.plugins.vocabulary(), &document);
    scenario.unset(&[ScenarioKeys::SEED, ScenarioKeys::SMALL, ScenarioKeys::KB]);
    scenario.change_all(&mut |node| {
        let entries =
            [FaultEntryKeys::SPEC.what, StepEntryKeys::SPEC.what, WorkloadKeys::SPEC.what];
        if matches!(node.kind, Kind::Table(spec) if entries.contains(&spec.what)) {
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
        original: plan.clone(),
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
    if is_rule {
        return PropertyKind::Invariant;
    }
    match expect.map(|expect| (&expect.kind, &expect.condition.evaluation)) {
        None => PropertyKind::Invariant,
        Some((ExpectKind::Reach(_), _)) => PropertyKind::Liveness,
        Some((ExpectKind::Always(_), Metric(metric))) if metric.limit.at_most.is_none() => {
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
    if sets.len() > 1 {
        choices.push(sets);
    }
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
        marked.control_overrides.retain(|node| scenario.get(&node.key).is_none());
        for node in &mut marked.children {
            if node.is_required {
                node.is_suspect = false;
            }
        }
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
    example: &mut Counterexample,
    overrides: &[String],
    fix: impl FnOnce() -> Vec<String>,
) -> Result<Controls, Rejection> {
    let mut controls = Vec::new();
    for (what, scenario) in suspects(trial.original, &example.scenario.clone(), overrides, fix) {
        let marked = Counterexample { scenario, ..example.clone() };
        let control = ControlRun::Corrected(what);
        if trial.passes(&marked, &control)? {
            *example = marked;
            controls.push(control);
            break;
        }
    }
    // An invariant violation is never trivial, so it needs no further controls.
    if example.property == PropertyKind::Invariant {
        return Ok(Controls { passing: controls, failing: Vec::new() });
    }

    let mut others = Vec::new();
    if !example.drawn.faults.is_empty() {
        others.push(ControlRun::NoFaults);
    }
    // A known cause alone does not show that a step is still what makes the run fail.
    let has_event = trial.findings.causes.iter().any(|cause| cause.kind == CauseKind::Event);
    if has_event && !example.plan.steps.is_empty() {
        others.push(ControlRun::NoSteps);
    }
    if controls.is_empty() {
        let expect =
            example.plan.expects.iter().find(|expect| expect.title() == example.fingerprint.name);
        if let Some(ExpectKind::Goal { within, .. }) = expect.map(|expect| &expect.kind) {
            others.push(ControlRun::MoreTime((within.0 * 3).max(MORE_TIME_MIN.0)));
        }
        others.push(ControlRun::OtherSeed);
    }
    let mut failing = Vec::new();
    for control in others {
        if trial.passes(example, &control)? {
            controls.push(control);
        } else {
            failing.push(control);
        }
    }
    Ok(Controls { passing: controls, failing })
}
