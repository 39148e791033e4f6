//! Tests changes to the scenario that might make a failed run pass.
//!
//! The candidates of the investigators come first, then the removal of each blamed setting. If a
//! candidate uncovers another cause, that run is investigated in turn. As a last resort, the
//! `--set` options are undone and the scenario's settings are removed, one at a time.
//!
//! All trials share one budget of runs, so their order decides what is found in a large scenario. A
//! change counts as a fix only if [`Diagnosis::effect_of`] accepts it, because a run can also pass
//! by testing less. A setting is named by a path such as `host.NAME.KEY`, whose first two keys
//! select the host or object.
//!
//! [`Safety`] rules out the changes that take a safeguard away or make a single failure fatal. A change
//! that forces something is put off until all others have failed.

use super::failure::Diagnosis;
use super::safety::{Cost, Safety};
use crate::run::RunOptions;
use crate::studies::runner::TrialError;
use std::sync::Arc;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SortedSet, sort_by_key};
use winstorm_language::document::{Item, Toml, write_value};
use winstorm_language::tables::{HostKeys, ScenarioKeys, ServiceKeys};
use winstorm_scenario::metrics::definition::{Better, MetricDefinition, Prominence};
use winstorm_scenario::metrics::lookups::{FAILED, SUCCESS};
use winstorm_scenario::metrics::{
    BlamedSetting, Cause, CauseKind, Caveat, CriticalPath, ExpectationResult, Findings, Origin,
    RunResult, Verdict,
};
use winstorm_scenario::{Plan, is_replaced, keys_of, path_of};

/// The maximum number of changed scenarios that are tried for one failure.
const TRIALS_MAX: usize = 150;
/// The number of changed scenarios that `why` tries however large the run is.
const TRIALS_MIN: usize = 2;
/// The maximum number of causes that are uncovered one behind the other.
const DEPTH_MAX: usize = 3;
/// The maximum number of faults that are uncovered one behind the other.
const HIDDEN_FAULTS_MAX: usize = 5;
/// The number of other seeds with which a setting that was found by trial is confirmed.
const OTHER_SEEDS: u64 = 2;
/// The number of runs needed to run a changed scenario and then investigate its failure.
const RUNS_PER_INVESTIGATION: usize = 2;
/// The length in bytes of the longest value that the summary of a cause repeats.
const VALUE_MAX: usize = 60;

/// The top-level keys that define the experiment rather than the network. No trial removes them.
const EXPERIMENT: [&str; 16] = [
    ScenarioKeys::TITLE,
    ScenarioKeys::DURATION,
    ScenarioKeys::SEED,
    ScenarioKeys::EPOCH,
    ScenarioKeys::CODE_PAGE,
    ScenarioKeys::PLUGINS,
    ScenarioKeys::FAULT,
    ScenarioKeys::STEP,
    ScenarioKeys::WORKLOAD,
    ScenarioKeys::EXPECT,
    ScenarioKeys::PROBE,
    ScenarioKeys::IMPACT,
    ScenarioKeys::RELIABILITY,
    ScenarioKeys::SWARM,
    ScenarioKeys::VARY,
    ScenarioKeys::SMALL,
];
/// The keys that the search leaves alone wherever they occur. They define the hosts and their
/// activity, or would give away a bug that the diagnosis must find by itself.
const PROTECTED: [&str; 5] =
    [HostKeys::ON, HostKeys::COUNT, ServiceKeys::WRITES, ScenarioKeys::KB, "injected_bugs"];
/// The keys that make a host what it is, or that supply what an expectation tests. A run without
/// one of them passes only because it tests something else, so no trial removes them.
const FIXTURES: [&str; 7] = [
    HostKeys::COMPUTER,
    "names",
    "domain",
    "role",
    HostKeys::REGISTRY,
    ServiceKeys::NEEDS,
    HostKeys::CPU,
];

/// A change that the search tries.
struct Change {
    overrides: Vec<String>,
    /// The words that complete "the failure does not occur".
    description: String,
    /// The paths of the settings that the change concerns.
    paths: Vec<String>,
}

/// A change that makes the failed expectation pass.
struct Fix {
    overrides: Vec<String>,
    effect: String,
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

/// A `--set` option that can be undone.
struct ReversibleOption<'a> {
    /// The option's argument, as in `path=value`.
    text: &'a str,
    path: &'a str,
    /// The override that undoes the option.
    inverse: String,
}

/// The search for a fix, with its budget.
pub(super) struct Trials<'a> {
    diagnosis: &'a Diagnosis<'a>,
    /// The number of runs that the budget still allows.
    left: usize,
    /// The number of changes that were not tried for lack of budget.
    untried: usize,
    safety: Safety<'a>,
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
            forcing: Vec::new(),
            refusals: Vec::new(),
        }
    }

    /// Adds a fix and further causes to `findings`, and returns remarks on what was tried.
    /// `is_involved` tells whether a name belongs to a host or object of the failure.
    pub(super) fn complete(
        mut self,
        findings: &mut Findings,
        is_involved: &dyn Fn(&str) -> bool,
    ) -> Result<Vec<String>, TrialError> {
        let diagnosis = self.diagnosis;
        let causes = &mut findings.causes;
        let mut remarks = Vec::new();
        let Repair { uncovered, mut fix } = self.repair(causes, &[], 1)?;
        if let Some(fix) = &fix {
            diagnosis.promote_corrected_cause(causes, fix);
        }
        // The waits show all that an outage consists of. Shortening one merely makes another the longest.
        let outage = findings.critical_path.as_ref();
        if outage.is_none() {
            causes.extend(uncovered);
        }
        // An invariant must hold with any settings, so changing one only hides the violation.
        if diagnosis.violation.invariant.is_none() {
            // A fix merely shortens an outage, so it does not show that the causes are complete.
            if fix.is_none() || outage.is_some() {
                self.look_behind_faults(causes, outage)?;
            }
            if fix.is_none() {
                let mut changes = diagnosis.reversals();
                changes.extend(diagnosis.removals(causes, is_involved));
                fix = self.search(changes, causes, &mut remarks)?;
            } else if fix.as_ref().is_some_and(|fix| is_workaround(fix, causes)) {
                fix = self.search(diagnosis.reversals(), causes, &mut Vec::new())?.or(fix);
            }
        }
        if fix.is_none() {
            fix = self.force()?;
        }
        if let Some(Fix { overrides, mut effect, costs, attempt }) = fix {
            if evades(&overrides, causes, diagnosis.plan) {
                effect += " (a workaround, which does not correct the cause at its origin)";
            }
            findings.fix = overrides;
            findings.fix_effect = effect;
            findings.fix_caveats = costs;
            findings.fix_caveats.extend(diagnosis.weighed(&attempt.plan, &attempt.result)?.caveats);
            return Ok(remarks);
        }
        remarks.extend(self.refusals.into_iter().next());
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
        let mut unconfirmed = Vec::new();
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
            revealed.retain(|other| causes.iter().all(|known| known.code != other.code));
            if unconfirmed.is_empty() {
                unconfirmed.extend(revealed.into_iter().next());
            }
        }
        Ok(Repair { uncovered: unconfirmed, fix: None })
    }

    /// Adds the causes that a fault hides: those for which the expectation fails just as soon
    /// without the faults that `causes` blame for stopping a host or a packet. All other faults
    /// remain, because the expectation may presuppose them, as that of a failover does.
    ///
    /// For an `outage`, only the faults behind an outage at the same time are added, and not its waits. If no
    /// further fault is behind that outage, its main cause is added.
    fn look_behind_faults(
        &mut self,
        causes: &mut Vec<Cause>,
        outage: Option<&CriticalPath>,
    ) -> Result<(), TrialError> {
        let diagnosis = self.diagnosis;
        let faults = &diagnosis.result.faults;
        let mut skipped_before = 0;
        for round in 0..HIDDEN_FAULTS_MAX {
            // Beside those of an outage, the causes without a role are those of other outages.
            let counts = |cause: &&Cause| {
                outage.is_none()
                    || cause.role.is_some()
                    || cause.is_hypothetical
                    || cause.is_found_by_trial()
            };
            let is_blamed = |&index: &usize| {
                causes
                    .iter()
                    .filter(counts)
                    .any(|cause| cause.fault.as_ref() == Some(&faults[index].name))
            };
            let skipped = Vec::from_iter((0..faults.len()).filter(is_blamed));
            // The causes of an outage are checked once, even if the search for a fix has spent the budget.
            let is_owed = round == 0 && outage.is_some() && !diagnosis.is_quick;
            if skipped.len() == skipped_before || self.left < RUNS_PER_INVESTIGATION && !is_owed {
                break;
            }
            skipped_before = skipped.len();
            self.left = self.left.saturating_sub(RUNS_PER_INVESTIGATION);
            let labels = SortedSet::from_iter(skipped.iter().map(|&index| &faults[index].name));
            let condition = format!(
                "without {}",
                abbreviate_list(labels.iter().map(|label| format!("`{label}`")))
            );
            let options = RunOptions { skipped: skipped.clone(), ..RunOptions::default() };
            let result = diagnosis.trial(diagnosis.plan, options)?;
            let other = diagnosis.of_other_run(diagnosis.plan, &result);
            let Some(mut other) = other.filter(|other| diagnosis.is_as_soon(other.violation))
            else {
                break;
            };
            other.skipped = skipped;
            let Findings { causes: mut hidden, critical_path, .. } = other.causes()?;
            if let Some(outage) = outage {
                if !critical_path.is_some_and(|other| overlap(outage, &other)) {
                    break;
                }
                let main = hidden.first().cloned();
                let mut named =
                    SortedSet::from_iter(causes.iter().map(|known| known.fault.clone()));
                hidden.retain(|cause| {
                    cause.role.is_some()
                        && cause.fault.is_some()
                        && named.insert(cause.fault.clone())
                });
                if hidden.is_empty() {
                    let unknown = "no mechanism was found there.".into();
                    let main = main.unwrap_or(Cause::new(
                        "trial.fault",
                        CauseKind::Event,
                        String::new(),
                        unknown,
                    ));
                    let summary = format!("A second run {condition} still fails: {}", main.summary);
                    causes.push(hypothetical(main, summary));
                }
            }
            for mut cause in hidden {
                let is_known = |known: &Cause| {
                    (known.code, &known.host, &known.fault)
                        == (cause.code, &cause.host, &cause.fault)
                };
                if !causes.iter().any(is_known) {
                    mark_as_hypothetical(&mut cause, &condition, causes);
                    causes.push(cause);
                }
            }
        }
        Ok(())
    }

    /// Returns the first of `changes` that helps, and adds it to `causes` unless one of them already
    /// blames the setting.
    fn search(
        &mut self,
        changes: Vec<Change>,
        causes: &mut Vec<Cause>,
        remarks: &mut Vec<String>,
    ) -> Result<Option<Fix>, TrialError> {
        let diagnosis = self.diagnosis;
        // A result takes one trial, and the other seeds both without and with the change.
        if changes.is_empty() || self.left <= 2 * OTHER_SEEDS as usize {
            self.untried += changes.len();
            return Ok(None);
        }
        // Any change can avert a race, so a setting is to blame only if the seed is not.
        if !self.with_other_seeds(diagnosis.plan, |run| diagnosis.violation_in(run).is_some())? {
            remarks.push("the failure does not occur with every seed".into());
            return Ok(None);
        }
        let mut tried = 0;
        for Change { overrides, description, paths } in changes {
            let Some(Attempt { plan, result }) = self.attempt(&overrides)? else { continue };
            tried += 1;
            let Some(effect) = diagnosis.effect_of(&plan, &result) else { continue };
            if !diagnosis.is_as_active(&result)
                || !self.with_other_seeds(&plan, |run| diagnosis.passes_in(run))?
            {
                continue;
            }
            let Some(fix) = self.offer(overrides, effect, Attempt { plan, result })? else {
                continue;
            };
            let mut blamed = causes.iter().flat_map(|cause| &cause.settings);
            if !blamed.any(|setting| paths.contains(&setting.path)) {
                let cause = cause_found_by_trial(diagnosis.plan, paths, &description);
                // A fault or step that is merely necessary is often just the occasion of a failure.
                let diagnosed = causes.iter().take_while(|cause| !cause.is_found_by_trial());
                causes.insert(diagnosed.count(), cause);
            }
            return Ok(Some(fix));
        }
        if tried > 0 && causes.is_empty() && self.refusals.is_empty() {
            let count = pluralize(tried, "setting");
            remarks.push(format!("removed or inverted {count}, one at a time; none of them helps"));
        }
        Ok(None)
    }

    /// Returns whether `holds` is true for the runs of `plan` with the next few seeds.
    fn with_other_seeds(
        &mut self,
        plan: &Arc<Plan>,
        holds: impl Fn(&RunResult) -> bool,
    ) -> Result<bool, TrialError> {
        for offset in 1..=OTHER_SEEDS {
            self.left = self.left.saturating_sub(1);
            let seed = Some(self.diagnosis.result.seed.wrapping_add(offset));
            if !holds(&*self.diagnosis.trial(plan, RunOptions { seed, ..Default::default() })?) {
                return Ok(false);
            }
        }
        Ok(true)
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
    /// Returns `None` if the change does lasting harm, or makes a single failure fatal.
    fn offer(
        &mut self,
        overrides: Vec<String>,
        effect: String,
        attempt: Attempt,
    ) -> Result<Option<Fix>, TrialError> {
        let is_reversal = self.diagnosis.reversals().iter().any(|own| own.overrides == overrides);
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
                    return Ok(Some(Fix { overrides, effect, costs, attempt }));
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

/// Returns a cause that blames the settings at `paths`; see [`Change`] for the arguments.
fn cause_found_by_trial(plan: &Plan, paths: Vec<String>, description: &str) -> Cause {
    let host = match &keys_of(&paths[0])[..] {
        [top, name, ..] if top == ScenarioKeys::HOST => name.clone(),
        _ => String::new(),
    };
    let summary = format!("Found by trial: the failure does not occur {description}.");
    let mut cause = Cause::new("trial.setting", CauseKind::Setting, host, summary);
    for path in paths {
        if let Some(item) = plan.source.get(&path)
            && let Some(origin) = plan.source.origin_of(&path)
        {
            let value = Some(write_value(item));
            cause.settings.push(BlamedSetting { path, value, origin: vec![origin] });
        }
    }
    cause
}

/// Returns the path of each of `overrides`, which have the form `path=value`.
fn changed_paths(overrides: &[String]) -> impl Iterator<Item = &str> {
    overrides.iter().filter_map(|change| change.split_once('=')).map(|(path, _)| path)
}

/// Returns whether undoing an option would be better than `fix`: if a profile from the command line
/// is to blame, or if `fix` changes the identity of a host that is not to blame.
fn is_workaround(fix: &Fix, causes: &[Cause]) -> bool {
    let blamed = || causes.iter().flat_map(|cause| &cause.settings);
    let blames_profile_option = blamed()
        .any(|setting| matches!(setting.origin[..], [Origin::Profile { .. }, Origin::CommandLine]));
    let is_unblamed_fixture =
        |path: &str| has_any(path, &FIXTURES) && blamed().all(|setting| setting.path != path);
    blames_profile_option || changed_paths(&fix.overrides).any(is_unblamed_fixture)
}

/// Returns whether the fix `overrides` leaves the origin of the diagnosed causes alone: if it
/// reconfigures a whole template of hosts at which no cause lies, or if it removes a setting of the
/// file that only a trial blames.
fn evades(overrides: &[String], causes: &[Cause], plan: &Plan) -> bool {
    let (by_trial, diagnosed): (Vec<_>, Vec<_>) =
        causes.iter().partition(|cause| cause.is_found_by_trial());
    let changed = Vec::from_iter(changed_paths(overrides).map(keys_of));
    // The same key counts as changed on whichever host or object the fix sets it.
    let is_changed = |cause: &&Cause| {
        let mut blamed = cause.settings.iter().map(|setting| keys_of(&setting.path));
        blamed.any(|keys| changed.iter().any(|changed| changed.get(2..) == keys.get(2..)))
    };
    let is_bystander = |keys: &Vec<String>| {
        let [top, name, ..] = &keys[..] else { return false };
        let is_member = |host| plan.group_of(host).template == *name;
        let mut origins = diagnosed.iter().filter_map(|cause| plan.host(&cause.host));
        top == ScenarioKeys::HOST && plan.host(name).is_none() && !origins.any(is_member)
    };
    let are_all_faults = diagnosed.iter().all(|cause| cause.fault.is_some());
    let corrects_cause = diagnosed.iter().any(is_changed);
    let undoes_option = plan.source.overrides().iter().any(|old| is_replaced(old, overrides));
    if are_all_faults || corrects_cause || undoes_option {
        return false;
    }
    by_trial.iter().any(is_changed) || changed.iter().all(is_bystander)
}

/// Returns `true` if `value`, in scenario syntax, is the name `host` or a list that contains it.
fn lists(value: &str, host: &str) -> bool {
    !host.is_empty() && value.split(['[', ']', ',', '"', '\'', ' ']).any(|item| item == host)
}

/// Marks `cause` as a finding of a run that differs by `condition` from the one with the `known`
/// causes.
fn mark_as_hypothetical(cause: &mut Cause, condition: &str, known: &[Cause]) {
    let is_new = known.iter().all(|other| other.code != cause.code);
    let finding = if is_new { "another cause" } else { "the same kind of cause elsewhere" };
    let summary = format!("A second run {condition} reveals {finding}: {}", cause.summary);
    *cause = hypothetical(cause.clone(), summary);
}

/// Returns `cause` as a finding of a second run, with a `summary` that says so.
fn hypothetical(cause: Cause, summary: String) -> Cause {
    Cause {
        summary,
        path: Vec::new(),
        role: None,
        is_also_trigger: false,
        is_hypothetical: true,
        ..cause
    }
}

/// Returns whether two paths have waits at the same time.
fn overlap(one: &CriticalPath, other: &CriticalPath) -> bool {
    one.waits().iter().any(|own| {
        other
            .waits()
            .iter()
            .any(|wait| wait.from < own.period().end && own.from < wait.period().end)
    })
}

/// Returns whether one of the keys in `path`, other than the name of a host or object, is in `list`.
fn has_any(path: &str, list: &[&str]) -> bool {
    keys_of(path).iter().skip(2).any(|key| list.contains(&&**key))
}

/// Returns whether the setting at `path` belongs to the experiment rather than the network.
fn is_experiment(path: &str) -> bool {
    let top = &keys_of(path)[0];
    EXPERIMENT.contains(&&**top) || PROTECTED.contains(&&**top) || has_any(path, &PROTECTED)
}

/// Returns the changes that might remove `cause`, best first.
fn candidates(cause: &Cause, plan: &Plan) -> Vec<Vec<String>> {
    // The other hosts of a template probably need the same change.
    let for_template = |change: &String| {
        let (name, rest) = change.strip_prefix("host.")?.split_once('.')?;
        let template = &plan.group_of(plan.host(name)?).template;
        Some(format!("{}.{rest}", path_of(&[ScenarioKeys::HOST.into(), template.clone()])))
    };
    let mut distinct = Vec::new();
    let mut add = |candidate: Vec<String>| {
        if !distinct.contains(&candidate) {
            distinct.push(candidate);
        }
    };
    for candidate in &cause.candidates {
        add(candidate.clone());
    }
    for candidate in &cause.candidates {
        let widened =
            candidate.iter().map(|change| for_template(change).unwrap_or_else(|| change.clone()));
        add(widened.collect());
    }
    for BlamedSetting { path, .. } in &cause.settings {
        if !is_experiment(path)
            && !has_any(path, &FIXTURES)
            && let Some(removal) = plan.source.removal_of(path)
        {
            add(vec![removal]);
        }
    }
    distinct
}

/// Returns the change that undoes all of `options`.
fn reversal_of(options: &[ReversibleOption<'_>]) -> Change {
    let shown = options.iter().map(|ReversibleOption { text, path, .. }| {
        if text.len() - path.len() <= VALUE_MAX {
            format!("--set {text}")
        } else {
            format!("--set {path}=...")
        }
    });
    Change {
        overrides: options.iter().map(|option| option.inverse.clone()).collect(),
        description: format!("without {}", abbreviate_list(shown)),
        paths: options.iter().map(|option| option.path.into()).collect(),
    }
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
            && self.keeps_lookups(plan, result)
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

    /// Returns whether the `result` of the plan `changed` has at least nine tenths of the lookups.
    /// A change may shift the lookups of a workload, and with them their number.
    fn keeps_lookups(&self, changed: &Plan, result: &RunResult) -> bool {
        let mut expected = self.result.evaluated_lookups;
        // If the change restores the workload of the file, that workload sets the number.
        if self.differs_in(changed, ScenarioKeys::WORKLOAD) {
            expected = expected.min(1);
        }
        result.evaluated_lookups * 10 >= expected * 9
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

    /// Returns the changes that undo each `--set` option, latest first, and then all of them.
    fn reversals(&self) -> Vec<Change> {
        let mut options = Vec::new();
        for text in self.plan.source.overrides() {
            let Some((path, _)) = text.split_once('=') else { continue };
            // An option that changes the load is as likely a cause as one that changes a host.
            let is_suspect = path.starts_with("workload.") || !is_experiment(path);
            if is_suspect && let Some(inverse) = self.plan.inverse_of(text) {
                options.push(ReversibleOption { text, path, inverse });
            }
        }
        let mut changes = Vec::from_iter(options.chunks(1).rev().map(reversal_of));
        if options.len() > 1 {
            changes.push(reversal_of(&options));
        }
        changes
    }

    /// Returns the changes that each remove or invert one setting, starting with the settings of
    /// the hosts and objects for which `is_involved` holds.
    fn removals(&self, causes: &[Cause], is_involved: &dyn Fn(&str) -> bool) -> Vec<Change> {
        let is_diagnosed = causes.iter().any(|cause| !cause.is_found_by_trial());
        let mut settings = self.plan.source.settings();
        settings.retain(|(keys, item)| self.may_change(keys, item, is_diagnosed));
        sort_by_key(&mut settings, |(keys, _)| !keys.iter().skip(1).any(|key| is_involved(key)));
        let change = |(keys, item): (Vec<String>, &Item)| {
            let path = path_of(&keys);
            let old = write_value(item);
            let (value, description) = match item.value {
                Toml::Switch(on) => ((!on).to_string(), format!("with {path} = {}", !on)),
                _ if old.len() > VALUE_MAX => (String::new(), format!("without {path}")),
                _ => (String::new(), format!("without {path} = {old}")),
            };
            Change { overrides: vec![format!("{path}={value}")], description, paths: vec![path] }
        };
        settings.into_iter().map(change).collect()
    }

    /// Returns whether the search may remove or invert the setting at `keys`. `is_diagnosed` tells
    /// whether an investigator has found a cause.
    fn may_change(&self, keys: &[String], item: &Item, is_diagnosed: bool) -> bool {
        let path = path_of(keys);
        if is_experiment(&path) || has_any(&path, &FIXTURES) {
            return false;
        }
        match (keys, &item.value) {
            // This would uninstall a service.
            ([_, _, _], Toml::Switch(true)) => keys[0] != ScenarioKeys::HOST,
            // A boot time is usually the occasion of a failure, like the time of a step.
            ([_, _, key], _) if key == HostKeys::BOOT => item.text() == Some("off"),
            // The length of a boot only shifts the faults and steps against the start of the services.
            ([_, _, key], _) if key == HostKeys::BOOT_TAKES && is_diagnosed => false,
            // No setting makes a real line faster. An investigator blames a line that is the cause.
            ([top, ..], _)
                if is_diagnosed && [ScenarioKeys::LINK, ScenarioKeys::SUBNET].contains(&&**top) =>
            {
                false
            }
            // Another product version or the loss of a whole list would only evade a known cause.
            ([.., key], value)
                if is_diagnosed && (key == HostKeys::PROFILE || matches!(value, Toml::List(_))) =>
            {
                false
            }
            // A list may name the subjects of the condition. Only lookups can be counted to show
            // that the subjects remain.
            (_, Toml::List(_)) => {
                self.expectation().is_some_and(|expect| expect.condition.is_about_lookups())
            }
            // A key directly in a top-level table is the whole definition of something.
            _ => keys.len() > 2,
        }
    }
}
