//! Tests changes to the scenario that might make a failed run pass.
//!
//! The candidates of the investigators come first, then the removal of each blamed setting. If a
//! candidate uncovers another cause, that run is investigated in turn. As a last resort, the
//! `--set` options are undone and the scenario's settings are removed, one at a time.

use super::failure::{Diagnosis, DiagnosisError};
use crate::run::RunOptions;
use std::sync::Arc;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SortedSet, sort_by_key};
use winstorm_language::document::{Item, Toml, write_value};
use winstorm_language::tables::{HostKeys, ScenarioKeys, ServiceKeys};
use winstorm_scenario::metrics::definition::{Better, MetricDefinition, Prominence};
use winstorm_scenario::metrics::lookups::{FAILED, SUCCESS};
use winstorm_scenario::metrics::{
    BlamedSetting, Cause, CauseKind, ExpectationResult, Findings, Origin, RunResult, Verdict,
};
use winstorm_scenario::{Plan, is_replaced, keys_of, path_of};

/// The maximum number of changed scenarios that are tried for one failure.
const TRIALS_MAX: usize = 150;
/// The number of changed scenarios that `why` tries however large the run is.
const TRIALS_MIN: usize = 2;
/// The maximum number of causes that are uncovered one behind the other.
const DEPTH_MAX: usize = 3;
/// The number of other seeds with which a setting that was found by trial is confirmed.
const OTHER_SEEDS: u64 = 2;
/// The length in bytes of the longest value that the summary of a cause repeats.
const VALUE_MAX: usize = 60;

/// The top-level keys that define the experiment rather than the network. No trial removes them.
const EXPERIMENT: [&str; 15] = [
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
}

/// The search for a fix, with its budget.
pub(super) struct Trials<'a> {
    diagnosis: &'a Diagnosis<'a>,
    /// The number of runs that the budget still allows.
    left: usize,
    /// The number of changes that were not tried for lack of budget.
    untried: usize,
}

impl<'a> Trials<'a> {
    pub(super) fn new(diagnosis: &'a Diagnosis<'a>) -> Trials<'a> {
        let least = if diagnosis.is_quick { 0 } else { TRIALS_MIN };
        Trials { diagnosis, left: diagnosis.trial_runs().clamp(least, TRIALS_MAX), untried: 0 }
    }

    /// Adds a fix and further causes to `findings`, and returns remarks on what was tried.
    /// `is_involved` tells whether a name belongs to a host or object of the failure.
    pub(super) fn complete(
        mut self,
        findings: &mut Findings,
        is_involved: &dyn Fn(&str) -> bool,
    ) -> Result<Vec<String>, DiagnosisError> {
        let (diagnosis, causes, mut remarks) = (self.diagnosis, &mut findings.causes, Vec::new());
        let (further, mut fix) = self.repair(causes, &[], 1)?;
        // What changed in the period comes first, and then the setting that can be corrected.
        let is_corrected = |cause: &Cause| {
            let all = candidates(cause, diagnosis.plan);
            cause.kind != CauseKind::Event
                && fix.as_ref().is_some_and(|it| all.contains(&it.overrides))
        };
        if let Some(index) = causes.iter().position(is_corrected) {
            causes[..=index].rotate_right(1);
            sort_by_key(causes, |cause| !diagnosis.is_change_in_period(cause));
        }
        causes.extend(further);
        // An invariant must hold with any settings, so changing one only hides the violation.
        if diagnosis.violation.invariant.is_none() {
            if fix.is_none() {
                self.look_behind_faults(causes)?;
                let mut changes = diagnosis.reversals();
                changes.extend(diagnosis.removals(causes, is_involved));
                fix = self.search(changes, causes, &mut remarks)?;
            } else if fix.as_ref().is_some_and(|fix| is_workaround(fix, causes)) {
                fix = self.search(diagnosis.reversals(), causes, &mut Vec::new())?.or(fix);
            }
        }
        if let Some(Fix { overrides, mut effect }) = fix {
            if evades(&overrides, causes, diagnosis.plan) {
                effect += " (a workaround, which does not correct the cause at its origin)";
            }
            (findings.fix, findings.fix_effect) = (overrides, effect);
        } else if self.untried > 0 {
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
    ) -> Result<(Vec<Cause>, Option<Fix>), DiagnosisError> {
        let (diagnosis, mut insufficient) = (self.diagnosis, Vec::new());
        let mut best: Option<Fix> = None;
        for cause in causes {
            for candidate in candidates(cause, diagnosis.plan) {
                let kept = applied.iter().filter(|old| !is_replaced(old, &candidate));
                let overrides = Vec::from_iter(kept.chain(&candidate).cloned());
                if best.as_ref().is_some_and(|it| it.overrides.len() <= overrides.len()) {
                    continue;
                }
                let Some((plan, result)) = self.attempt(&overrides)? else { continue };
                if let Some(effect) = diagnosis.effect_of(&plan, &result) {
                    best = Some(Fix { overrides, effect });
                } else if depth < DEPTH_MAX && cause.candidates.contains(&candidate) {
                    // Removing a setting is a blind guess, which often creates a cause of its own.
                    insufficient.push((cause, candidate, overrides, plan, result));
                }
            }
        }
        if best.is_some() {
            return Ok((Vec::new(), best));
        }
        let is_same = |a: &Cause, b: &Cause| (a.code, &a.host) == (b.code, &b.host);
        let mut unconfirmed = Vec::new();
        for (cause, candidate, overrides, plan, result) in insufficient {
            let Some(next) = diagnosis.of_other_run(&plan, &result) else { continue };
            let mut next = if self.spend() { next.causes()?.causes } else { break };
            let is_changed = |it: &BlamedSetting| {
                let [old, new] = [diagnosis.plan, &plan].map(|plan| plan.source.get(&it.path));
                old.map(write_value) != new.map(write_value)
            };
            if next.iter().any(|other| is_same(other, cause)) {
                continue;
            }
            // A cause that blames the change itself, or the failure of a host to which the change
            // points, does not exist in the original run.
            let values = candidate.iter().filter_map(|it| Some(it.split_once('=')?.1));
            let is_pointed_to = |other: &Cause| {
                other.kind == CauseKind::Event
                    && values.clone().any(|value| lists(value, &other.host))
            };
            next.retain(|other| !other.settings.iter().any(is_changed) && !is_pointed_to(other));
            let (further, fix) = self.repair(&next, &overrides, depth + 1)?;
            let condition = format!("with {}", overrides.join(" and "));
            next.iter_mut().for_each(|other| mark_as_hypothetical(other, &condition, causes));
            next.extend(further);
            next.retain(|other| !causes.iter().any(|known| is_same(known, other)));
            if let Some(fix) = fix {
                // If the later changes suffice, the candidate has itself created the later causes.
                let mut later = fix.overrides.clone();
                later.retain(|it| !candidate.contains(it));
                let alone = self.attempt(&later)?;
                return Ok(match alone.and_then(|it| diagnosis.effect_of(&it.0, &it.1)) {
                    Some(effect) => (Vec::new(), Some(Fix { overrides: later, effect })),
                    None => (next, Some(fix)),
                });
            }
            next.retain(|other| causes.iter().all(|known| known.code != other.code));
            if unconfirmed.is_empty() {
                unconfirmed.extend(next.into_iter().next());
            }
        }
        Ok((unconfirmed, None))
    }

    /// Adds the causes that a fault hides: those for which the expectation fails just as soon
    /// without the faults that `causes` blame for stopping a host or a packet. All other faults
    /// remain, because the expectation may presuppose them, as that of a failover does.
    fn look_behind_faults(&mut self, causes: &mut Vec<Cause>) -> Result<(), DiagnosisError> {
        let (diagnosis, faults) = (self.diagnosis, &self.diagnosis.result.faults);
        let mut known = 0;
        for _ in 1..DEPTH_MAX {
            let is_blamed = |&index: &usize| {
                causes.iter().any(|it| it.fault.as_ref() == Some(&faults[index].name))
            };
            let skipped = Vec::from_iter((0..faults.len()).filter(is_blamed));
            if skipped.len() == known || self.left < 2 {
                break;
            }
            (known, self.left) = (skipped.len(), self.left - 2);
            let labels = SortedSet::from_iter(skipped.iter().map(|&it| &faults[it].name));
            let condition =
                format!("without {}", abbreviate_list(labels.iter().map(|it| format!("`{it}`"))));
            let options = RunOptions { skipped: skipped.clone(), ..RunOptions::default() };
            let result = diagnosis.rerun(options)?;
            let other = diagnosis.of_other_run(diagnosis.plan, &result);
            let Some(mut other) = other.filter(|it| diagnosis.is_as_soon(it.violation)) else {
                break;
            };
            other.skipped = skipped;
            for mut cause in other.causes()?.causes {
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
    ) -> Result<Option<Fix>, DiagnosisError> {
        let diagnosis = self.diagnosis;
        let source = &diagnosis.plan.source;
        if changes.is_empty() || self.left <= 2 * OTHER_SEEDS as usize {
            self.untried += changes.len();
            return Ok(None);
        }
        // Any change can avert a race, so a setting is to blame only if the seed is not.
        if !self.with_other_seeds(diagnosis.plan, |it| diagnosis.violation_in(it).is_some())? {
            remarks.push("the failure does not occur with every seed".into());
            return Ok(None);
        }
        let mut tried = 0;
        for Change { overrides, description, paths } in changes {
            let Some((plan, result)) = self.attempt(&overrides)? else { continue };
            tried += 1;
            let effect = diagnosis.effect_of(&plan, &result);
            let Some(effect) = effect.filter(|_| diagnosis.is_as_active(&result)) else { continue };
            if !self.with_other_seeds(&plan, |it| diagnosis.passes_in(it))? {
                continue;
            }
            if !causes.iter().flat_map(|it| &it.settings).any(|it| paths.contains(&it.path)) {
                let host = match &keys_of(&paths[0])[..] {
                    [top, name, ..] if top == ScenarioKeys::HOST => name.clone(),
                    _ => String::new(),
                };
                let summary = format!("Found by trial: the failure does not occur {description}.");
                let mut cause = Cause::new("trial.setting", CauseKind::Setting, host, summary);
                cause.settings.extend(paths.into_iter().filter_map(|path| {
                    let (value, origin) = (source.get(&path)?, source.origin_of(&path)?);
                    Some(BlamedSetting {
                        path,
                        value: Some(write_value(value)),
                        origin: vec![origin],
                    })
                }));
                // A fault or step that is merely necessary is often just the occasion of a failure.
                let diagnosed = causes.iter().take_while(|it| !it.is_found_by_trial());
                causes.insert(diagnosed.count(), cause);
            }
            return Ok(Some(Fix { overrides, effect }));
        }
        if tried > 0 && causes.is_empty() {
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
    ) -> Result<bool, DiagnosisError> {
        for offset in 1..=OTHER_SEEDS {
            self.left = self.left.saturating_sub(1);
            let seed = Some(self.diagnosis.result.seed.wrapping_add(offset));
            if !holds(&self.diagnosis.run_plan(plan, RunOptions { seed, ..Default::default() })?) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Runs the scenario with `overrides`. Returns `None` if they are invalid or the budget is spent.
    fn attempt(
        &mut self,
        overrides: &[String],
    ) -> Result<Option<(Arc<Plan>, RunResult)>, DiagnosisError> {
        let loaded = self.spend().then(|| self.diagnosis.plan.with_overrides(overrides).ok());
        let Some(plan) = loaded.flatten().map(Arc::new) else { return Ok(None) };
        let result = self.diagnosis.run_plan(&plan, RunOptions::default())?;
        Ok(Some((plan, result)))
    }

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

/// Returns whether undoing an option would be better than `fix`: if a profile from the command line
/// is to blame, or if `fix` changes the identity of a host that is not to blame.
fn is_workaround(fix: &Fix, causes: &[Cause]) -> bool {
    let blamed = || causes.iter().flat_map(|cause| &cause.settings);
    let mut changed = fix.overrides.iter().filter_map(|it| it.split_once('='));
    blamed().any(|it| matches!(it.origin[..], [Origin::Profile { .. }, Origin::CommandLine]))
        || changed.any(|(path, _)| has_any(path, &FIXTURES) && blamed().all(|it| it.path != path))
}

/// Returns whether the fix `overrides` leaves the origin of the diagnosed causes alone: if it
/// reconfigures a whole template of hosts at which no cause lies, or if it removes a setting of the
/// file that only a trial blames.
fn evades(overrides: &[String], causes: &[Cause], plan: &Plan) -> bool {
    let (by_trial, diagnosed): (Vec<_>, Vec<_>) =
        causes.iter().partition(|it| it.is_found_by_trial());
    let changed =
        Vec::from_iter(overrides.iter().filter_map(|it| Some(keys_of(it.split_once('=')?.0))));
    let is_changed = |cause: &&Cause| {
        let mut blamed = cause.settings.iter().map(|it| keys_of(&it.path));
        blamed.any(|keys| changed.iter().any(|it| it.get(2..) == keys.get(2..)))
    };
    let is_bystander = |keys: &Vec<String>| {
        let [top, name, ..] = &keys[..] else { return false };
        let is_member = |host| plan.group_of(host).template == *name;
        let mut origins = diagnosed.iter().filter_map(|it| plan.host(&it.host));
        top == ScenarioKeys::HOST && plan.host(name).is_none() && !origins.any(is_member)
    };
    diagnosed.iter().any(|it| it.fault.is_none())
        && !diagnosed.iter().any(is_changed)
        && !plan.source.overrides().iter().any(|old| is_replaced(old, overrides))
        && (by_trial.iter().any(is_changed) || changed.iter().all(is_bystander))
}

/// Returns `true` if `value`, in scenario syntax, is the name `host` or a list that contains it.
fn lists(value: &str, host: &str) -> bool {
    !host.is_empty() && value.split(['[', ']', ',', '"', '\'', ' ']).any(|item| item == host)
}

/// Marks `cause` as a finding of a run that differs by `condition` from the one with the `known` causes.
fn mark_as_hypothetical(cause: &mut Cause, condition: &str, known: &[Cause]) {
    let is_new = known.iter().all(|other| other.code != cause.code);
    let finding = if is_new { "another cause" } else { "the same kind of cause elsewhere" };
    cause.summary = format!("A second run {condition} reveals {finding}: {}", cause.summary);
    cause.path.clear();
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
    let widened = cause.candidates.iter().map(|candidate| {
        Vec::from_iter(candidate.iter().map(|it| for_template(it).unwrap_or_else(|| it.clone())))
    });
    let paths = cause.settings.iter().map(|it| &it.path);
    let removable = paths.filter(|path| !is_experiment(path) && !has_any(path, &FIXTURES));
    let removals = removable.filter_map(|path| plan.source.removal_of(path));
    let mut all = Vec::new();
    for candidate in
        cause.candidates.iter().cloned().chain(widened).chain(removals.map(|it| vec![it]))
    {
        if !all.contains(&candidate) {
            all.push(candidate);
        }
    }
    all
}

impl Diagnosis<'_> {
    /// Describes what a run of the changed scenario `plan` achieves. Returns `None` unless the
    /// failed expectation passes, still tests as much as before, and no other verdict is worse.
    pub(super) fn effect_of(&self, plan: &Plan, result: &RunResult) -> Option<String> {
        let subjects =
            |plan: &Plan| Vec::from_iter(plan.expects.iter().map(|it| it.condition.about.len()));
        let (before, after) = (subjects(self.plan), subjects(plan));
        let keeps_subjects = before.len() == after.len()
            && before.iter().zip(&after).all(|(before, after)| before <= after)
            && self.plan.hosts.len() <= plan.hosts.len();
        // A change may shift the lookups of a workload, and with them their number.
        // If the change restores the workload of the file, that workload sets the number.
        let [old, new] =
            [&**self.plan, plan].map(|it| it.source.get(ScenarioKeys::WORKLOAD).map(write_value));
        let least = self.result.evaluated_lookups;
        let least = if old == new { least } else { least.min(1) };
        let keeps_lookups = result.evaluated_lookups * 10 >= least * 9;
        let is_no_worse = |now: &ExpectationResult| {
            let earlier = self.result.expectations.iter().filter(|it| it.name == now.name);
            now.verdict <= earlier.map(|it| it.verdict).max().unwrap_or(Verdict::Pass)
        };
        let is_sound =
            keeps_subjects && keeps_lookups && result.expectations.iter().all(is_no_worse);
        if !is_sound || !self.passes_in(result) {
            return None;
        }
        let open = result.expectations.iter().filter(|it| it.verdict != Verdict::Pass);
        Some(match abbreviate_list(open.map(|it| format!("`{}`", it.title()))) {
            open if open.is_empty() => "the run passes".into(),
            open => format!("this expectation passes, but {open} still cannot be met"),
        })
    }

    /// Returns whether the expectation under diagnosis passes in the run `other`.
    pub(super) fn passes_in(&self, other: &RunResult) -> bool {
        // A built-in invariant has a result only if it is violated.
        let is_absent_pass = self.violation.invariant.is_some();
        self.outcome_in(other).map_or(is_absent_pass, |it| it.verdict == Verdict::Pass)
    }

    /// Returns `false` if a headline activity of the failed run is missing from `other`, or if
    /// lookups work less well there. Such a run passes because the change has switched off the
    /// subject.
    fn is_as_active(&self, other: &RunResult) -> bool {
        let catalogue = &self.result.catalogue;
        let value = |run: &RunResult, metric: &MetricDefinition| {
            run.metrics.iter().find(|it| it.name == metric.name).map(|it| it.max)
        };
        // A lookup that fails at once is neither slow nor stale.
        let keeps_lookups = value(other, &FAILED) <= value(self.result, &FAILED)
            && value(other, &SUCCESS).is_none_or(|share| share > 0.0);
        keeps_lookups
            && self.result.metrics.iter().all(|before| {
                let is_activity = catalogue.prominence(&before.name) == Prominence::Headline
                    && catalogue.find(&before.name).is_some_and(|it| it.better != Better::Less);
                let mut after = other.metrics.iter().filter(|it| it.name == before.name);
                !is_activity || before.max <= 0.0 || after.any(|it| it.max > 0.0)
            })
    }

    /// Returns the changes that undo each `--set` option, latest first, and then all of them.
    fn reversals(&self) -> Vec<Change> {
        let options = self.plan.source.overrides().iter().filter_map(|old| {
            // An option that changes the load is as likely a cause as one that changes a host.
            let is_load = |path: &str| path.starts_with("workload.");
            let path =
                Some(old.split_once('=')?.0).filter(|it| is_load(it) || !is_experiment(it))?;
            Some((old, path, self.plan.inverse_of(old)?))
        });
        let options = Vec::from_iter(options);
        let choices = options.chunks(1).rev().chain((options.len() > 1).then_some(&options[..]));
        let change = |chosen: &[(&String, &str, String)]| {
            let shown = chosen.iter().map(|&(old, path, _)| match old.len() - path.len() {
                ..=VALUE_MAX => format!("--set {old}"),
                _ => format!("--set {path}=..."),
            });
            Change {
                overrides: chosen.iter().map(|it| it.2.clone()).collect(),
                description: format!("without {}", abbreviate_list(shown)),
                paths: chosen.iter().map(|it| it.1.into()).collect(),
            }
        };
        choices.map(change).collect()
    }

    /// Returns the changes that each remove or invert one setting, starting with the settings of
    /// the hosts and objects for which `is_involved` holds.
    fn removals(&self, causes: &[Cause], is_involved: &dyn Fn(&str) -> bool) -> Vec<Change> {
        let is_diagnosed = causes.iter().any(|it| !it.is_found_by_trial());
        let mut settings = self.plan.source.settings();
        settings.retain(|(keys, item)| self.may_change(keys, item, is_diagnosed));
        sort_by_key(&mut settings, |(keys, _)| !keys.iter().skip(1).any(|key| is_involved(key)));
        let change = |(keys, item): (Vec<String>, &Item)| {
            let (path, old) = (path_of(&keys), write_value(item));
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
            // Another product version or the loss of a whole list would only evade a known cause.
            ([.., key], value)
                if is_diagnosed && (key == HostKeys::PROFILE || matches!(value, Toml::List(_))) =>
            {
                false
            }
            // A list may name the subjects of the condition. Only lookups can be counted to show
            // that the subjects remain.
            (_, Toml::List(_)) => {
                self.expectation().is_some_and(|it| it.condition.is_about_lookups())
            }
            // A key directly in a top-level table is the whole definition of something.
            _ => keys.len() > 2,
        }
    }
}
