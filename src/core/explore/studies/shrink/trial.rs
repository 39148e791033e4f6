//! Tests whether a scenario has the wanted failure, and for the same reason.
//!
//! Most expectations can be violated simply by removing the server. A smaller scenario must
//! therefore have the cause that `why` finds in the original. In addition, any change that made the
//! original pass is kept as a control, and must make the smaller scenario pass too.
//!
//! A candidate must pass [`Trial::check_configuration`], [`Trial::reproduce`] and then
//! [`Trial::check_controls`]. [`Rejection::Stopped`] says nothing about a candidate, so it must be
//! passed on and never be taken for a run that passes or fails.

use super::candidate::{BACKGROUND_LOSS_LABEL, Counterexample, PropertyKind};
use super::causes::{has_same_configuration, is_same_cause};
use super::repair::load_repaired;
use super::times::{time_at, time_form};
use crate::run::RunOptions;
use crate::run::execution::early_end::EarlyEnd;
use crate::studies::diagnosis::Diagnosis;
use crate::studies::fingerprint::Fingerprint;
use crate::studies::runner::{TrialError, TrialRunner};
use crate::studies::scenario_text::node::ScenarioNode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::tables::{ExpectKeys, ScenarioKeys};
use winstorm_scenario::metrics::{CauseKind, ExpectationResult, Findings, RunResult, Verdict};
use winstorm_scenario::{Boot, Boots, DrawnActions, PerformsLookups, Plan, Step, Undo};

/// The number of seeds tried when looking for a seed with which the scenario passes.
pub(super) const OTHER_SEEDS: u64 = 8;

/// The number of seeds with which a failure is tested to be permanent; see [`Trial::witnesses`].
const WITNESS_SEEDS: u64 = 4;
/// The number of those seeds with which a permanent failure may nevertheless differ.
const WITNESS_MISSES_MAX: u64 = 1;

/// The time that a host may need from power-on until it has registered all its names.
const SETTLING_TIME: SimDuration = SimDuration::from_secs(90);

/// A change to a failing scenario, such as removing its faults, that makes the scenario pass.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum ControlRun {
    /// The parts of the scenario file that are suspected of causing the failure are removed or
    /// corrected. The string describes the change, as in "without `injected_bugs`".
    Corrected(String),
    /// The faults that come from the original scenario are disabled.
    NoFaults,
    /// The steps are disabled, except those that look up names or power hosts on.
    NoSteps,
    /// Every goal in the scenario gets this many additional nanoseconds to be reached.
    MoreTime(u64),
    /// The scenario runs with a different seed. This check is used only while the scenario still
    /// makes random choices.
    OtherSeed,
}

/// The reason why the shrinker discards a candidate.
///
/// The order of the variants matters: if a candidate is rejected for several reasons, the log shows
/// the one that comes last.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
pub(super) enum Rejection {
    #[error("unchanged")]
    Unchanged,
    #[error("invalid scenario: {0}")]
    Invalid(String),
    #[error("does not fail")]
    Passes,
    #[error("different failure: {0}")]
    Another(String),
    #[error("different cause: {0}")]
    AnotherCause(String),
    #[error("changes a configuration, and no correction can show that the cause is the same")]
    Reconfigured,
    #[error("fails while the hosts are still starting")]
    Unsettled,
    #[error("fails with too few seeds")]
    TooFewSeeds,
    #[error("trivial failure: it does not pass {0}")]
    Trivial(String),
    #[error("stopped before completion")]
    Stopped,
}

/// Runs candidate scenarios and evaluates them.
pub(super) struct Trial<'a> {
    /// The plan of the original scenario. A smaller scenario is allowed to cause the same warnings.
    pub original: &'a Plan,
    pub controls: Vec<ControlRun>,
    /// The findings of the investigators in the original scenario.
    pub findings: Findings,
    /// Further seeds with which every smaller scenario must have the original's cause and pass its
    /// controls. They keep a permanent misconfiguration from turning into a race.
    pub witnesses: Vec<u64>,
    pub budget: &'a Budget<'a>,
    /// Stops when `budget` is over.
    pub runner: &'a TrialRunner<'a>,
}

/// The time that shrinking may take.
pub(super) struct Budget<'a> {
    /// Returns the share of the budget spent, in percent.
    pub spent: &'a (dyn Fn() -> u32 + Sync),
    /// The percentage after which runs are aborted.
    pub limit: AtomicU32,
}

impl Budget<'_> {
    pub(super) fn stop_at(&self, percent: u32) {
        self.limit.store(percent, Ordering::Relaxed);
    }

    pub(super) fn is_over(&self) -> bool {
        (self.spent)() >= self.limit.load(Ordering::Relaxed)
    }
}

impl From<TrialError> for Rejection {
    fn from(error: TrialError) -> Rejection {
        match error {
            TrialError::Stopped => Rejection::Stopped,
            TrialError::Run(error) => Rejection::Invalid(error.to_string()),
            TrialError::Invalid(error) => Rejection::Invalid(error.to_string()),
            TrialError::Panicked(message) => Rejection::Another(format!("panic: {message}")),
        }
    }
}

impl ControlRun {
    /// Describes this change as a phrase that completes "it passes", such as "with another seed".
    pub(super) fn describe(&self) -> String {
        match self {
            ControlRun::Corrected(change) => change.clone(),
            ControlRun::NoFaults => "without its faults".to_string(),
            ControlRun::NoSteps => "without the operator's changes".to_string(),
            ControlRun::MoreTime(_) => "with a later deadline".to_string(),
            ControlRun::OtherSeed => "with another seed".to_string(),
        }
    }
}

impl Trial<'_> {
    pub(super) fn is_over(&self) -> bool {
        self.runner.is_stopped()
    }

    /// Repairs and loads `scenario`.
    ///
    /// # Errors
    ///
    /// Returns `Rejection::Invalid` if it cannot be repaired.
    pub(super) fn load(&self, scenario: &mut ScenarioNode) -> Result<Plan, Rejection> {
        load_repaired(&self.original.loader(), scenario, &self.original.notes)
            .map_err(Rejection::Invalid)
    }

    /// Runs `example` with `seed`, at least until it is known whether its property is violated.
    fn run_until_decided(
        &self,
        example: &Counterexample,
        seed: u64,
    ) -> Result<Arc<RunResult>, TrialError> {
        let (own, failure) = example.failure();
        if seed == own.seed {
            return Ok(own.clone());
        }
        let early_end = EarlyEnd::at_repetition_of(failure, own, &example.plan);
        let options = RunOptions { seed: Some(seed), early_end, ..RunOptions::default() };
        self.runner.run_once("", &example.plan, options)
    }

    /// Runs the scenario with `seed`, and returns it as a counterexample if it fails in the same
    /// way as `like`.
    ///
    /// # Errors
    ///
    /// Returns a rejection if the run passes, fails differently, cannot be built or is aborted.
    pub(crate) fn reproduce(
        &self,
        scenario: &ScenarioNode,
        plan: &Arc<Plan>,
        seed: u64,
        like: &Counterexample,
    ) -> Result<Counterexample, Rejection> {
        let mut drawn = DrawnActions::default();
        let options =
            RunOptions { seed: Some(seed), drawn: Some(&mut drawn), ..RunOptions::default() };
        let result = self.runner.run_once("", plan, options)?;
        Ok(Counterexample { drawn, ..Self::match_failure(scenario, plan, result, like)? })
    }

    /// Like [`Trial::reproduce`], for a finished run. The counterexample has no drawn actions.
    fn match_failure(
        scenario: &ScenarioNode,
        plan: &Arc<Plan>,
        result: Arc<RunResult>,
        like: &Counterexample,
    ) -> Result<Counterexample, Rejection> {
        let first = result.first_failure().ok_or(Rejection::Passes)?;
        let is_wanted = |outcome: &&ExpectationResult| {
            outcome.verdict == Verdict::Fail && is_about(outcome, like)
        };
        let failure = if like.is_first {
            first
        } else {
            result.expectations.iter().find(is_wanted).unwrap_or(first)
        };
        let fingerprint = Fingerprint::of(&result, failure);
        let wanted = &like.fingerprint;
        // Removing a fault that is unrelated to the failure can lower its phase.
        let faults_due = result.faults.len();
        let has_fewer = faults_due < like.faults_due;
        let is_in_phase =
            fingerprint.phase == wanted.phase || has_fewer && fingerprint.phase < wanted.phase;
        let is_same = Fingerprint { phase: wanted.phase, ..fingerprint.clone() } == *wanted;
        if !is_same || !is_in_phase {
            return Err(Rejection::Another(fingerprint.to_string()));
        }
        let violation = failure.violation.as_ref();
        let found = violation.map_or(&failure.detail, |violation| &violation.description).clone();
        let lookup_result = violation.and_then(|violation| violation.lookup_result());
        let violated_at =
            violation.map_or(SimTime::ZERO + result.sim_time, |violation| violation.at);
        let is_first = failure == first;
        let index = result.expectations.iter().position(|outcome| outcome == failure);
        let seed = result.seed;
        let run = Some((result, index.expect("the failure is one of the results")));
        Ok(Counterexample {
            scenario: scenario.clone(),
            plan: plan.clone(),
            original: like.original.clone(),
            seed,
            drawn: DrawnActions::default(),
            faults_due,
            fingerprint,
            violated_at,
            found,
            lookup_result,
            is_first,
            run,
            ..*like
        })
    }

    /// Returns what the investigators find in the run of `example`.
    ///
    /// # Errors
    ///
    /// Returns `Rejection::Stopped` if the budget runs out.
    pub(super) fn investigate(&self, example: &Counterexample) -> Result<Findings, Rejection> {
        let (result, failure) = example.failure();
        let diagnosis = Diagnosis::new(&example.plan, result, failure, self.runner);
        let Some(diagnosis) = diagnosis else { return Ok(Findings::default()) };
        diagnosis.causes().map_err(|_| Rejection::Stopped)
    }

    /// Returns what `why` finds for `example`, which takes many runs, or `None` if the budget runs
    /// out.
    pub(super) fn explain(&self, example: &Counterexample) -> Option<Findings> {
        let (result, failure) = example.failure();
        let diagnosis = Diagnosis::new(&example.plan, result, failure, self.runner);
        Some(diagnosis?.why().ok()?.findings)
    }

    /// Checks that `example` has the cause of the original failure.
    fn check_cause(&self, example: &Counterexample) -> Result<(), Rejection> {
        // An invariant or a control identifies a failure whose cause is unknown well enough.
        let is_identified =
            example.property == PropertyKind::Invariant || self.correction().is_some();
        if self.findings.causes.is_empty() && is_identified {
            return Ok(());
        }
        let findings = self.investigate(example)?;
        if is_same_cause(&findings, &self.findings) {
            return Ok(());
        }
        let other = findings.causes.first().map_or("unknown", |cause| &cause.summary);
        Err(Rejection::AnotherCause(other.into()))
    }

    /// Returns whether `example` fails in the same way, and for the same cause, with `seed`.
    ///
    /// # Errors
    ///
    /// Returns `Rejection::Stopped` if the budget runs out.
    pub(crate) fn fails_with(
        &self,
        example: &Counterexample,
        seed: u64,
    ) -> Result<bool, Rejection> {
        let checked = |found| {
            if !self.findings.causes.is_empty() {
                self.check_cause(&found)?;
            }
            Ok(found)
        };
        let result = self.run_until_decided(example, seed).map_err(Rejection::from);
        let found = result.and_then(|result| {
            Self::match_failure(&example.scenario, &example.plan, result, example)
        });
        match found.and_then(checked) {
            Err(Rejection::Stopped) => Err(Rejection::Stopped),
            Err(_) => Ok(false),
            Ok(found) => Ok(found.fingerprint == example.fingerprint),
        }
    }

    /// Checks that `example` fails for the same reason as `before`.
    ///
    /// # Errors
    ///
    /// Returns a rejection if the outcomes or causes differ, or if a control run also fails.
    pub(crate) fn check_controls(
        &self,
        example: &Counterexample,
        before: &Counterexample,
    ) -> Result<(), Rejection> {
        self.check_circumstances(example, before)?;
        for control in &self.controls {
            if !self.passes(example, control)? {
                return Err(Rejection::Trivial(control.describe()));
            }
        }
        self.check_cause(example)?;
        for &seed in &self.witnesses {
            if !self.is_witness(example, seed)? {
                return Err(Rejection::TooFewSeeds);
            }
        }
        Ok(())
    }

    /// Checks that `scenario` configures its hosts as `before` does, if that is required.
    ///
    /// # Errors
    ///
    /// Returns `Rejection::Reconfigured` otherwise.
    pub(super) fn check_configuration(
        &self,
        scenario: &ScenarioNode,
        before: &ScenarioNode,
    ) -> Result<(), Rejection> {
        if self.keeps_configuration()
            && !has_same_configuration(scenario, before, self.blames_setting())
        {
            return Err(Rejection::Reconfigured);
        }
        Ok(())
    }

    /// Returns `true` if the failure occurs with any seed, so that it is probably a
    /// misconfiguration, and no correction can show that a smaller scenario has the same one.
    fn keeps_configuration(&self) -> bool {
        !self.witnesses.is_empty() && self.correction().is_none()
    }

    fn blames_setting(&self) -> bool {
        self.findings.causes.iter().any(|cause| cause.kind != CauseKind::Event)
    }

    /// Compares the time and lookup of the two failures, which takes no run.
    ///
    /// An expectation on lookups can fail in several ways, so the lookups must have the same
    /// outcome. If a known cause or a control run verifies the reason, any outcome will do, but the
    /// failure must not turn into a lack of lookups.
    fn check_circumstances(
        &self,
        example: &Counterexample,
        before: &Counterexample,
    ) -> Result<(), Rejection> {
        let blames_setting = self.blames_setting();
        if blames_setting && fails_while_settling(example) && !fails_while_settling(before) {
            return Err(Rejection::Unsettled);
        }
        // At an earlier time, the network may not have settled yet.
        if self.keeps_configuration() && blames_setting && example.violated_at < before.violated_at
        {
            return Err(Rejection::Reconfigured);
        }
        let agree_on_having_lookup =
            example.lookup_result.is_some() == before.lookup_result.is_some();
        let is_alike = example.lookup_result == before.lookup_result
            || (self.can_verify() && agree_on_having_lookup);
        if example.property != PropertyKind::Invariant && !is_alike {
            return Err(Rejection::Another(example.found.clone()));
        }
        Ok(())
    }

    /// Requires every witness that [`Trial::choose_witnesses`] could choose, which takes no run.
    pub(super) fn require_all_witnesses(&mut self) {
        if !self.findings.causes.is_empty() {
            self.witnesses = Vec::from_iter(1..=WITNESS_SEEDS);
        }
    }

    /// Chooses [`Trial::witnesses`] if the original counterexample `example` has a known cause that
    /// hardly depends on the seed.
    ///
    /// # Errors
    ///
    /// Returns `Rejection::Stopped` if the budget runs out.
    pub(super) fn choose_witnesses(&mut self, example: &Counterexample) -> Result<(), Rejection> {
        if self.findings.causes.is_empty() {
            return Ok(());
        }
        let mut seeds = Vec::new();
        for seed in 1..=WITNESS_SEEDS {
            if self.is_witness(example, seed)? {
                seeds.push(seed);
            } else if seed - seeds.len() as u64 > WITNESS_MISSES_MAX {
                return Ok(());
            }
        }
        self.witnesses = seeds;
        Ok(())
    }

    /// Returns the control that corrects the original's settings, if there is one.
    fn correction(&self) -> Option<&ControlRun> {
        self.controls.iter().find(|control| matches!(control, ControlRun::Corrected(_)))
    }

    /// Returns whether, with `seed`, `example` fails in the same way and the same controls cure it.
    /// The caller must have shown this for the example's own seed.
    fn is_witness(&self, example: &Counterexample, seed: u64) -> Result<bool, Rejection> {
        if seed == example.seed {
            return Ok(true);
        }
        if !self.fails_with(example, seed)? {
            return Ok(false);
        }
        let reseeded = Counterexample { seed, ..example.clone() };
        for control in &self.controls {
            let is_cure = !matches!(control, ControlRun::MoreTime(_) | ControlRun::OtherSeed);
            if is_cure && !self.passes(&reseeded, control)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns `true` if a known cause or a control shows whether a smaller scenario fails for the
    /// original reason.
    pub(super) fn can_verify(&self) -> bool {
        !self.controls.is_empty() || !self.findings.causes.is_empty()
    }

    /// Runs the counterexample `example` with the change `control` applied, and returns whether the
    /// violated property now holds.
    ///
    /// # Errors
    ///
    /// Returns a rejection if a run cannot be built or is aborted.
    pub(super) fn passes(
        &self,
        example: &Counterexample,
        control: &ControlRun,
    ) -> Result<bool, Rejection> {
        let mut scenario = match control {
            ControlRun::Corrected(_) => example.scenario.control(),
            ControlRun::MoreTime(more) => with_more_time(example.scenario.clone(), *more),
            ControlRun::NoFaults | ControlRun::NoSteps => example.scenario.clone(),
            ControlRun::OtherSeed => return self.passes_with_other_seed(example),
        };
        let Ok(mut plan) = self.load(&mut scenario) else { return Ok(false) };
        match control {
            ControlRun::NoFaults => disable_faults(&mut plan),
            ControlRun::NoSteps => disable_steps(&mut plan),
            ControlRun::Corrected(_) | ControlRun::MoreTime(_) | ControlRun::OtherSeed => {}
        }
        let options = RunOptions { seed: Some(example.seed), ..RunOptions::default() };
        let result = self.runner.run_once("", &Arc::new(plan), options)?;
        Ok(is_cured(&result, example))
    }

    fn passes_with_other_seed(&self, example: &Counterexample) -> Result<bool, Rejection> {
        let passing = self.runner.first(OTHER_SEEDS, |job| {
            let result = self.run_until_decided(example, job + 1)?;
            Ok(is_cured(&result, example).then_some(result.seed))
        })?;
        Ok(passing.is_some())
    }
}

/// Returns whether the property that `example` violates holds in the control run `result`.
fn is_cured(result: &RunResult, example: &Counterexample) -> bool {
    // After a bug is fixed, its scenario should pass rather than violate the next invariant.
    let mut violations = result.expectations.iter().flat_map(|outcome| &outcome.violation);
    if example.is_first && violations.any(|violation| violation.invariant.is_some()) {
        return false;
    }
    let mut of_property = result.expectations.iter().filter(|outcome| is_about(outcome, example));
    of_property.all(|outcome| outcome.verdict == Verdict::Pass)
}

/// Applies [`ControlRun::NoFaults`]. The faults keep their times, to which expectations refer.
fn disable_faults(plan: &mut Plan) {
    for fault in &mut plan.faults {
        if !fault.label.starts_with(BACKGROUND_LOSS_LABEL) {
            fault.what.begin = Box::new(|_, _| Undo::NOTHING);
            // Closures cannot be compared, so the runner tells faults apart by these texts.
            fault.what.description += " (disabled)";
            fault.what.source += " (disabled)";
        }
    }
}

/// Applies [`ControlRun::NoSteps`].
fn disable_steps(plan: &mut Plan) {
    for step in &mut plan.steps {
        let facts = &step.action.facts;
        if !facts.has::<PerformsLookups>() && !facts.has::<Boots>() {
            step.action = Step::new(String::new(), |_| {}).into();
        }
    }
}

/// Returns `true` if `example` fails so soon after a host is powered on that the failure might end
/// by itself, whatever the configuration is.
fn fails_while_settling(example: &Counterexample) -> bool {
    example.plan.hosts.iter().any(|host| {
        let (first, last) = match host.boot {
            Boot::Unspecified => (SimTime::ZERO, SimTime::ZERO),
            Boot::Between { low, high } => (low, high),
            Boot::ByWorkload(_) | Boot::Off => return false,
        };
        (first..last + SETTLING_TIME).contains(&example.violated_at)
    })
}

/// Returns whether `outcome` is that of the property that `counterexample` violates.
fn is_about(outcome: &ExpectationResult, counterexample: &Counterexample) -> bool {
    let Fingerprint { name, invariant, .. } = &counterexample.fingerprint;
    let violated = outcome.violation.as_ref().and_then(|violation| violation.invariant);
    outcome.title() == *name && violated == *invariant
}

fn with_more_time(mut scenario: ScenarioNode, more: u64) -> ScenarioNode {
    let lengthen = |table: &mut ScenarioNode, key| {
        if let Some(time) = time_at(table, key) {
            table.set(key, time_form(time + more));
        }
    };
    lengthen(&mut scenario, ScenarioKeys::DURATION);
    if let Some(expectations) = scenario.get_mut(ScenarioKeys::EXPECT) {
        for goal in &mut expectations.children {
            lengthen(goal, ExpectKeys::WITHIN);
        }
    }
    scenario
}
