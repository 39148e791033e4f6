//! Tests changes to the scenario that might make a failed run pass.
//!
//! The candidates of the investigators come first, then the removal of each blamed setting. If a
//! candidate uncovers another cause, that run is investigated in turn. As a last resort, the
//! `--set` options are undone and the scenario's settings are removed, one at a time.
//!
//! All trials share one budget of runs, so their order decides what is found in a large scenario. A
//! change counts as a fix only if [`Diagnosis::effect_of`] accepts it, because a run can also pass
//! by testing less. It must change nothing but settings, and must hold in the [`Variations`] of the run.
//!
//! [`Safety`] rules out the changes that take a safeguard away or make a single failure fatal. A change
//! that forces something is put off until all others have failed.

use super::failure::Diagnosis;
use super::safety::{Cost, Safety, changes_only_settings};
use super::variations::{Confirmation, Variations};
use crate::run::RunOptions;
use crate::studies::runner::TrialError;
use std::sync::Arc;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{sort_by_key, unique_in_order};
use winstorm_language::document::{Toml, write_value};
use winstorm_language::tables::{HostKeys, ScenarioKeys};
use winstorm_scenario::metrics::definition::{Better, MetricDefinition, Prominence};
use winstorm_scenario::metrics::lookups::{FAILED, SUCCESS};
use winstorm_scenario::metrics::{
    BlamedSetting, Cause, CauseKind, Caveat, ExpectationResult, Findings, RunResult, Verdict,
};
use winstorm_scenario::{Plan, is_replaced, keys_of, path_of};

/// The maximum number of changed scenarios that are tried for one failure.
const TRIALS_MAX: usize = 150;
/// The number of changed scenarios that `why` tries however large the run is.
const TRIALS_MIN: usize = 2;
/// The maximum number of causes that are uncovered one behind the other.
const DEPTH_MAX: usize = 3;

/// The settings that make a host what it is. A run without one of them passes only because it tests
/// something else, so no trial removes them.
const IDENTITY: [&str; 6] =
    [HostKeys::COMPUTER, HostKeys::PROFILE, HostKeys::REGISTRY, "names", "domain", "role"];

/// A change that makes the failed expectation pass.
struct Fix {
    overrides: Vec<String>,
    effect: String,
    /// The number of variations in which the change was tested.
    runs: usize,
    /// The costs of the change, beyond the caveats of the run of `attempt`.
    costs: Vec<Caveat>,
    attempt: Attempt,
}

/// A run of the scenario with overrides.
struct Attempt {
    plan: Arc<Plan>,
    result: Arc<RunResult>,
}

/// A candidate that was tried and is not a fix by itself.
struct Insufficient<'a> {
    /// The cause that the candidate was meant to remove.
    cause: &'a Cause,
    candidate: Vec<String>,
    /// The candidate together with the overrides on top of which it was tried.
    overrides: Vec<String>,
    attempt: Attempt,
}

/// The outcome of trying the candidates of some causes.
struct Repair {
    /// The further causes that the candidates have uncovered.
    uncovered: Vec<Cause>,
    fix: Option<Fix>,
}

/// The search for a fix, with its budget.
pub(super) struct Trials<'a> {
    diagnosis: &'a Diagnosis<'a>,
    /// The number of runs that the budget still allows.
    left: usize,
    /// The number of changes that were not tried for lack of budget.
    untried: usize,
    safety: Safety<'a>,
    variations: Variations<'a>,
    /// The first change with which the run has passed, even if it is no fix.
    control: Option<Vec<String>>,
    /// The overrides that force something, each with its plan. The budget has paid for their runs.
    forcing: Vec<(Vec<String>, Arc<Plan>)>,
    /// A clause about each change that helps, but is not offered because of the harm that it does.
    refusals: Vec<String>,
}

impl<'a> Trials<'a> {
    pub(super) fn new(diagnosis: &'a Diagnosis<'a>) -> Trials<'a> {
        let least = if diagnosis.is_quick { 0 } else { TRIALS_MIN };
        Trials {
            diagnosis,
            left: diagnosis.trial_runs().clamp(least, TRIALS_MAX),
            untried: 0,
            safety: Safety::new(diagnosis),
            variations: Variations::new(diagnosis),
            control: None,
            forcing: Vec::new(),
            refusals: Vec::new(),
        }
    }

    /// Adds a fix and further causes to `findings`, and returns remarks on what was tried. The changes that
    /// the `earlier` causes suggest are tried too. `is_involved` tells whether a name belongs to a host or
    /// object of the failure.
    pub(super) fn complete(
        mut self,
        findings: &mut Findings,
        mut earlier: Vec<Cause>,
        is_involved: &dyn Fn(&str) -> bool,
    ) -> Result<Vec<String>, TrialError> {
        let diagnosis = self.diagnosis;
        let causes = &mut findings.causes;
        let Repair { uncovered, mut fix } = self.repair(causes, &[], 1)?;
        if fix.is_none() {
            earlier.retain(|cause| !causes.contains(cause));
            fix = self.repair(&earlier, &[], DEPTH_MAX)?.fix;
        }
        if let Some(fix) = &fix {
            diagnosis.promote_corrected_cause(causes, fix);
        }
        // The waits show all that an outage consists of. Shortening one merely makes another the longest.
        if findings.critical_path.is_none() {
            causes.extend(uncovered);
        }
        let mut is_found_by_trial = false;
        // An invariant must hold with any settings, so changing one only hides the violation.
        if fix.is_none() && diagnosis.violation.invariant.is_none() {
            let mut changes = diagnosis.reversals();
            changes.extend(diagnosis.removals(is_involved));
            fix = self.search(changes)?;
            is_found_by_trial = fix.is_some();
        }
        if fix.is_none() {
            fix = self.force()?;
        }
        if let Some(Fix { overrides, mut effect, runs, costs, attempt }) = fix {
            if evades(&overrides, is_found_by_trial, causes, diagnosis.plan) {
                effect += " (a workaround, which does not correct the cause at its origin)";
            }
            findings.control.clone_from(&overrides);
            findings.fix = overrides;
            (findings.fix_effect, findings.fix_runs) = (effect, runs);
            findings.fix_caveats = costs;
            findings
                .fix_caveats
                .extend(diagnosis.weighed(&attempt.plan, &attempt.result)?.doubts.caveats);
            return Ok(Vec::new());
        }
        findings.control = self.control.unwrap_or_default();
        let mut remarks = Vec::from_iter(self.refusals.into_iter().next());
        if self.untried > 0 {
            let count = pluralize(self.untried as u64, "change");
            let more = if self.diagnosis.is_quick { "; `why` tries more" } else { "" };
            remarks.push(format!("{count} to the settings not tried, to save time{more}"));
        }
        Ok(remarks)
    }

    /// Tries the candidates of `causes` on top of the overrides `applied`. Returns the causes that
    /// they uncover, and the first of the fixes with the fewest overrides.
    fn repair(
        &mut self,
        causes: &[Cause],
        applied: &[String],
        depth: usize,
    ) -> Result<Repair, TrialError> {
        let diagnosis = self.diagnosis;
        let mut insufficient = Vec::new();
        let mut best: Option<Fix> = None;
        for cause in causes {
            for candidate in candidates(cause, diagnosis.plan) {
                let kept = applied.iter().filter(|old| !is_replaced(old, &candidate));
                let overrides = Vec::from_iter(kept.chain(&candidate).cloned());
                if best.as_ref().is_some_and(|best| best.overrides.len() <= overrides.len()) {
                    continue;
                }
                let Some(attempt) = self.attempt(&overrides)? else { continue };
                if let Some(effect) = diagnosis.effect_of(&attempt.plan, &attempt.result) {
                    best = self.offer(overrides, effect, attempt)?.or(best);
                } else if depth < DEPTH_MAX && cause.candidates.contains(&candidate) {
                    // Removing a setting is a blind guess, which often creates a cause of its own.
                    insufficient.push(Insufficient { cause, candidate, overrides, attempt });
                }
            }
        }
        if best.is_some() {
            return Ok(Repair { uncovered: Vec::new(), fix: best });
        }
        self.look_behind_candidates(insufficient, causes, depth)
    }

    /// Investigates the runs of the `insufficient` candidates of `causes`, and tries to repair the
    /// causes that they uncover. If that yields no fix, at most one uncovered cause is returned.
    fn look_behind_candidates(
        &mut self,
        insufficient: Vec<Insufficient<'_>>,
        causes: &[Cause],
        depth: usize,
    ) -> Result<Repair, TrialError> {
        let diagnosis = self.diagnosis;
        let is_same = |a: &Cause, b: &Cause| (a.code, &a.host) == (b.code, &b.host);
        let mut unconfirmed = None;
        for Insufficient { cause, candidate, overrides, attempt } in insufficient {
            let Attempt { plan, result } = attempt;
            let Some(next_diagnosis) = diagnosis.of_other_run(&plan, &result) else { continue };
            if !self.spend() {
                break;
            }
            let mut revealed = next_diagnosis.causes()?.causes;
            if revealed.iter().any(|other| is_same(other, cause)) {
                continue;
            }
            revealed.retain(|other| !diagnosis.is_created_by(other, &candidate, &plan));
            let Repair { uncovered, fix } = self.repair(&revealed, &overrides, depth + 1)?;
            let condition = format!("with {}", overrides.join(" and "));
            for other in &mut revealed {
                mark_as_hypothetical(other, &condition, causes);
            }
            revealed.extend(uncovered);
            revealed.retain(|other| !causes.iter().any(|known| is_same(known, other)));
            if let Some(fix) = fix {
                // If the later changes suffice, the candidate has itself created the later causes.
                let mut later = fix.overrides.clone();
                later.retain(|change| !candidate.contains(change));
                if let Some(alone) = self.attempt(&later)?
                    && let Some(effect) = diagnosis.effect_of(&alone.plan, &alone.result)
                    && let Some(fix) = self.offer(later, effect, alone)?
                {
                    return Ok(Repair { uncovered: Vec::new(), fix: Some(fix) });
                }
                return Ok(Repair { uncovered: revealed, fix: Some(fix) });
            }
            // Behind any change, something waits for its next turn. That says nothing about this failure.
            unconfirmed = unconfirmed.or(revealed.into_iter().find(|other| {
                other.kind != CauseKind::Timer
                    && causes.iter().all(|known| known.code != other.code)
            }));
        }
        Ok(Repair { uncovered: Vec::from_iter(unconfirmed), fix: None })
    }

    /// Returns the first of `changes` that is a fix.
    fn search(&mut self, changes: Vec<Vec<String>>) -> Result<Option<Fix>, TrialError> {
        let diagnosis = self.diagnosis;
        for overrides in changes {
            if let Some(attempt) = self.attempt(&overrides)?
                && let Some(effect) = diagnosis.effect_of(&attempt.plan, &attempt.result)
                && diagnosis.is_as_active(&attempt.result)
                && let Some(fix) = self.offer(overrides, effect, attempt)?
            {
                return Ok(Some(fix));
            }
        }
        Ok(None)
    }

    /// Returns the first of the changes that force something and that is a fix, once all others have failed.
    fn force(&mut self) -> Result<Option<Fix>, TrialError> {
        let diagnosis = self.diagnosis;
        // One of the changes that the budget has left out might serve as well.
        if self.untried > 0 {
            self.untried += self.forcing.len();
            return Ok(None);
        }
        for (overrides, plan) in std::mem::take(&mut self.forcing) {
            let result = diagnosis.trial(&plan, RunOptions::default())?;
            if let Some(effect) = diagnosis.effect_of(&plan, &result)
                && let Some(fix) = self.offer(overrides, effect, Attempt { plan, result })?
            {
                return Ok(Some(fix));
            }
        }
        Ok(None)
    }

    /// Returns the change by `overrides`, which has had `effect` in `attempt`, as a fix with its costs.
    /// Returns `None` if no administrator can make the change, or if it helps only by chance, does lasting
    /// harm, or makes a single failure fatal.
    fn offer(
        &mut self,
        overrides: Vec<String>,
        effect: String,
        attempt: Attempt,
    ) -> Result<Option<Fix>, TrialError> {
        self.control.get_or_insert_with(|| overrides.clone());
        if !changes_only_settings(self.diagnosis.plan, &attempt.plan) {
            return Ok(None);
        }
        let runs = match self.variations.confirm(&attempt.plan)? {
            Confirmation::Holds { runs } => runs,
            Confirmation::Fails => return Ok(None),
            Confirmation::FailureTooRare => {
                self.refusals.push("too few other seeds fail to tell a fix from luck".into());
                return Ok(None);
            }
            Confirmation::OverBudget => {
                self.untried += 1;
                return Ok(None);
            }
        };
        let is_reversal = self.diagnosis.reversals().contains(&overrides);
        let harm = match self.safety.cost_in(&attempt.result, is_reversal) {
            Cost::Fatal(harm) => harm,
            Cost::Bearable(in_own_run) => match self.safety.cost_of(&overrides)? {
                Cost::Fatal(harm) => harm,
                Cost::Bearable(in_other_runs) => {
                    let mut costs = self.safety.new_risks(&attempt.plan);
                    costs.extend(in_own_run);
                    costs.extend(self.safety.new_warnings(&attempt.plan));
                    costs.extend(self.safety.lost_margins(&attempt.plan));
                    costs.extend(in_other_runs);
                    costs.extend(self.safety.postponement());
                    return Ok(Some(Fix { overrides, effect, runs, costs, attempt }));
                }
            },
        };
        let change = overrides.join(" and ");
        self.refusals.push(format!("{change} helps, but is not offered, because {harm}"));
        Ok(None)
    }

    /// Runs the scenario with `overrides`, unless they are invalid, they take a safeguard away, or the
    /// budget is spent. Overrides that force something are left to [`Trials::force`].
    fn attempt(&mut self, overrides: &[String]) -> Result<Option<Attempt>, TrialError> {
        if !self.spend() {
            return Ok(None);
        }
        let Ok(plan) = self.diagnosis.plan.with_overrides(overrides) else { return Ok(None) };
        let plan = Arc::new(plan);
        if !self.safety.is_kept_by(&plan) {
            return Ok(None);
        }
        if !self.safety.new_risks(&plan).is_empty() {
            self.forcing.push((overrides.to_vec(), plan));
            return Ok(None);
        }
        let result = self.diagnosis.trial(&plan, RunOptions::default())?;
        Ok(Some(Attempt { plan, result }))
    }

    /// Takes one run from the budget. If none is left, counts the change as untried instead and
    /// returns `false`.
    fn spend(&mut self) -> bool {
        let has_budget = self.left > 0;
        if has_budget {
            self.left -= 1;
        } else {
            self.untried += 1;
        }
        has_budget
    }
}

/// Returns whether the fix `overrides` leaves the origin of the diagnosed causes alone: if it
/// reconfigures a whole template of hosts at which no cause lies, or if only a trial has found it.
fn evades(overrides: &[String], is_found_by_trial: bool, causes: &[Cause], plan: &Plan) -> bool {
    let assignments = overrides.iter().filter_map(|change| change.split_once('='));
    let changed = Vec::from_iter(assignments.map(|(path, _)| keys_of(path)));
    // The same key counts as changed on whichever host or object the fix sets it.
    let is_changed = |cause: &Cause| {
        let mut blamed = cause.settings.iter().map(|setting| keys_of(&setting.path));
        blamed.any(|keys| changed.iter().any(|changed| changed.get(2..) == keys.get(2..)))
    };
    let is_bystander = |keys: &Vec<String>| {
        let [top, name, ..] = &keys[..] else { return false };
        let is_member = |host| plan.group_of(host).template == *name;
        let mut origins = causes.iter().filter_map(|cause| plan.host(&cause.host));
        top == ScenarioKeys::HOST && plan.host(name).is_none() && !origins.any(is_member)
    };
    let are_all_faults = causes.iter().all(|cause| cause.fault.is_some());
    let corrects_cause = causes.iter().any(is_changed);
    let undoes_option = plan.source.overrides().iter().any(|old| is_replaced(old, overrides));
    if are_all_faults || corrects_cause || undoes_option {
        return false;
    }
    is_found_by_trial || changed.iter().all(is_bystander)
}

/// Returns `true` if `value`, in scenario syntax, is the name `host` or a list that contains it.
fn lists(value: &str, host: &str) -> bool {
    !host.is_empty() && value.split(['[', ']', ',', '"', '\'', ' ']).any(|item| item == host)
}

/// Marks `cause` as a finding of a run that differs by `condition` from the one with the `known`
/// causes.
pub(super) fn mark_as_hypothetical(cause: &mut Cause, condition: &str, known: &[Cause]) {
    let is_new = known.iter().all(|other| other.code != cause.code);
    let finding = match known {
        [] => "the cause",
        _ if is_new => "another cause",
        _ => "the same kind of cause elsewhere",
    };
    let summary = format!("A second run {condition} reveals {finding}: {}", cause.summary);
    (cause.summary, cause.path, cause.role) = (summary, Vec::new(), None);
    (cause.is_also_trigger, cause.is_hypothetical) = (false, true);
}

/// Returns whether the last of `keys` is one of [`IDENTITY`].
fn is_identity(keys: &[String]) -> bool {
    keys.last().is_some_and(|key| IDENTITY.contains(&&**key))
}

/// Returns the changes that might remove `cause`, best first.
fn candidates(cause: &Cause, plan: &Plan) -> Vec<Vec<String>> {
    // The other hosts of a template probably need the same change.
    let for_template = |change: &String| {
        let (name, rest) = change.strip_prefix("host.")?.split_once('.')?;
        let template = &plan.group_of(plan.host(name)?).template;
        Some(format!("{}.{rest}", path_of(&[ScenarioKeys::HOST.into(), template.clone()])))
    };
    let mut all = cause.candidates.clone();
    for candidate in &cause.candidates {
        let widened =
            candidate.iter().map(|change| for_template(change).unwrap_or_else(|| change.clone()));
        all.push(widened.collect());
    }
    for BlamedSetting { path, .. } in &cause.settings {
        if !is_identity(&keys_of(path)) {
            all.extend(plan.source.removal_of(path).map(|removal| vec![removal]));
        }
    }
    unique_in_order(all.into_iter())
}

impl Diagnosis<'_> {
    /// Describes what a run of the changed scenario `plan` achieves. Returns `None` unless the
    /// failed expectation passes, still tests as much as before, and no other verdict is worse.
    pub(super) fn effect_of(&self, plan: &Plan, result: &RunResult) -> Option<String> {
        let is_no_worse = |after: &ExpectationResult| {
            let earlier =
                self.result.expectations.iter().filter(|before| before.name == after.name);
            after.verdict <= earlier.map(|before| before.verdict).max().unwrap_or(Verdict::Pass)
        };
        let is_sound = self.keeps_subjects(plan)
            // A change may shift the lookups of a workload, and with them their number.
            && result.measured.evaluated_lookups * 10 >= self.result.measured.evaluated_lookups * 9
            && result.expectations.iter().all(is_no_worse);
        if !is_sound || !self.passes_in(result) {
            return None;
        }
        let open = result.expectations.iter().filter(|outcome| outcome.verdict != Verdict::Pass);
        let titles = abbreviate_list(open.map(|outcome| format!("`{}`", outcome.title())));
        if titles.is_empty() {
            return Some("the run passes".into());
        }
        Some(format!("this expectation passes, but {titles} still cannot be met"))
    }

    /// Returns whether the expectation under diagnosis passes in the run `other`.
    pub(super) fn passes_in(&self, other: &RunResult) -> bool {
        // A built-in invariant has a result only if it is violated.
        let is_absent_pass = self.violation.invariant.is_some();
        self.outcome_in(other).map_or(is_absent_pass, |outcome| outcome.verdict == Verdict::Pass)
    }

    /// Reorders `causes` if `fix` corrects one of them. What changed in the period then comes
    /// first, followed by the corrected cause.
    fn promote_corrected_cause(&self, causes: &mut [Cause], fix: &Fix) {
        let is_corrected = |cause: &Cause| {
            cause.kind != CauseKind::Event && candidates(cause, self.plan).contains(&fix.overrides)
        };
        if let Some(index) = causes.iter().position(is_corrected) {
            causes[..=index].rotate_right(1);
            self.sort_causes(causes);
        }
    }

    /// Returns whether `cause` exists only in the plan `changed`, to which `candidate` was applied:
    /// if it blames a changed setting, or the failure of a host to which the candidate points.
    fn is_created_by(&self, cause: &Cause, candidate: &[String], changed: &Plan) -> bool {
        let blames_change =
            cause.settings.iter().any(|setting| self.differs_in(changed, &setting.path));
        let mut assignments = candidate.iter().filter_map(|change| change.split_once('='));
        let is_pointed_to = cause.kind == CauseKind::Event
            && assignments.any(|(_, value)| lists(value, &cause.host));
        blames_change || is_pointed_to
    }

    /// Returns whether the setting at `path` has another value in the plan `changed`.
    fn differs_in(&self, changed: &Plan, path: &str) -> bool {
        self.plan.source.get(path).map(write_value) != changed.source.get(path).map(write_value)
    }

    /// Returns whether the plan `changed` has no fewer hosts, in all and in each expectation.
    fn keeps_subjects(&self, changed: &Plan) -> bool {
        let mut pairs = self.plan.expects.iter().zip(&changed.expects);
        self.plan.expects.len() == changed.expects.len()
            && pairs.all(|(old, new)| old.condition.about.len() <= new.condition.about.len())
            && self.plan.hosts.len() <= changed.hosts.len()
    }

    /// Returns `false` if a headline activity of the failed run is missing from `other`, or if
    /// lookups work less well there. Such a run passes because the change has switched off the
    /// subject.
    fn is_as_active(&self, other: &RunResult) -> bool {
        let catalogue = &self.result.catalogue;
        let value = |run: &RunResult, metric: &MetricDefinition| {
            run.metrics
                .iter()
                .find(|measured| measured.name == metric.name)
                .map(|measured| measured.max)
        };
        // A lookup that fails at once is neither slow nor stale.
        let keeps_lookups = value(other, &FAILED) <= value(self.result, &FAILED)
            && value(other, &SUCCESS).is_none_or(|share| share > 0.0);
        keeps_lookups
            && self.result.metrics.iter().all(|before| {
                let is_activity = catalogue.prominence(&before.name) == Prominence::Headline
                    && catalogue
                        .find(&before.name)
                        .is_some_and(|metric| metric.better != Better::Less);
                let mut after = other.metrics.iter().filter(|metric| metric.name == before.name);
                !is_activity || before.max <= 0.0 || after.any(|metric| metric.max > 0.0)
            })
    }

    /// Returns the changes that undo each `--set` option of a setting, latest first, and then all of them.
    fn reversals(&self) -> Vec<Vec<String>> {
        let mut inverses = Vec::new();
        for option in self.plan.source.overrides() {
            if option.split_once('=').is_some_and(|(path, _)| self.plan.is_setting(&keys_of(path)))
            {
                inverses.extend(self.plan.inverse_of(option));
            }
        }
        let mut changes = Vec::from_iter(inverses.chunks(1).rev().map(<[String]>::to_vec));
        if inverses.len() > 1 {
            changes.push(inverses);
        }
        changes
    }

    /// Returns the changes that each remove or invert one setting, starting with the settings of
    /// the hosts and objects for which `is_involved` holds.
    fn removals(&self, is_involved: &dyn Fn(&str) -> bool) -> Vec<Vec<String>> {
        let mut settings = self.plan.source.settings();
        settings.retain(|(keys, _)| self.plan.is_setting(keys) && !is_identity(keys));
        sort_by_key(&mut settings, |(keys, _)| !keys.iter().skip(1).any(|key| is_involved(key)));
        let mut changes = Vec::new();
        for (keys, item) in settings {
            let value = match (&keys[..], &item.value) {
                // Losing a whole list, or a service of a host, would only evade the failure.
                (_, Toml::List(_)) => continue,
                ([top, _, _], Toml::Switch(true)) if top == ScenarioKeys::HOST => continue,
                (_, Toml::Switch(on)) => (!on).to_string(),
                _ => String::new(),
            };
            changes.push(vec![format!("{}={value}", path_of(&keys))]);
        }
        changes
    }
}
