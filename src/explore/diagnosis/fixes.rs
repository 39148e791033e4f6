//! Tests changes to the scenario that might make a failed run pass.
//!
//! The candidates of the investigators come first, then the removal of each blamed setting. If a
//! candidate uncovers another cause, that run is investigated in turn. As a last resort, the
//! scenario's settings are removed one at a time.

use super::failure::{Diagnosis, DiagnosisError};
use crate::run::RunOptions;
use std::sync::Arc;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::sort_by_key;
use winstorm_scenario::document::{Item, Toml, write_value};
use winstorm_scenario::metrics::definition::{Better, MetricDefinition, Prominence};
use winstorm_scenario::metrics::lookups::{FAILED, SUCCESS};
use winstorm_scenario::metrics::{
    BlamedSetting, Cause, CauseKind, ExpectationResult, Findings, RunResult, Verdict,
};
use winstorm_scenario::{Plan, is_replaced, path_of};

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
    "title",
    "duration",
    "seed",
    "epoch",
    "code_page",
    "plugins",
    "fault",
    "step",
    "workload",
    "expect",
    "probe",
    "impact",
    "swarm",
    "vary",
    "small",
];
/// The keys that the search leaves alone wherever they occur. They define the hosts and their
/// activity, or would give away a bug that the diagnosis must find by itself.
const PROTECTED: [&str; 5] = ["on", "count", "writes", "kb", "injected_bugs"];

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
        let causes = &mut findings.causes;
        let (further, mut fix) = self.repair(causes, &[], 1)?;
        causes.extend(further);
        let mut remarks = Vec::new();
        // An invariant must hold with any settings, so changing one only hides the violation.
        if fix.is_none() && self.diagnosis.violation.invariant.is_none() {
            let only_events = causes.iter().all(|cause| cause.kind == CauseKind::Event);
            if only_events && !causes.is_empty() {
                let independent = self.without_faults(causes)?;
                causes.extend(independent);
            }
            if let Some((cause, found)) = self.search(causes, is_involved, &mut remarks)? {
                causes.insert(if only_events { 0 } else { causes.len() }, cause);
                fix = Some(found);
            }
        }
        sort_by_key(causes, |cause| cause.kind == CauseKind::Event);
        if let Some(Fix { overrides, effect }) = fix {
            (findings.fix, findings.fix_effect) = (overrides, effect);
        } else if self.untried > 0 {
            let count = pluralize(self.untried as u64, "change");
            let more = if self.diagnosis.is_quick { "; `why` tries more" } else { "" };
            remarks.push(format!("{count} to the settings not tried, to save time{more}"));
        }
        Ok(remarks)
    }

    /// Tries the candidates of `causes` on top of the overrides `applied`. Returns the causes that
    /// they uncover, and the first fix.
    fn repair(
        &mut self,
        causes: &[Cause],
        applied: &[String],
        depth: usize,
    ) -> Result<(Vec<Cause>, Option<Fix>), DiagnosisError> {
        let (diagnosis, mut insufficient) = (self.diagnosis, Vec::new());
        for cause in causes {
            for candidate in candidates(cause, diagnosis.plan) {
                let kept = applied.iter().filter(|old| !is_replaced(old, &candidate));
                let overrides = Vec::from_iter(kept.chain(&candidate).cloned());
                let Some((plan, result)) = self.attempt(&overrides)? else { continue };
                if let Some(effect) = diagnosis.effect_of(&plan, &result) {
                    return Ok((Vec::new(), Some(Fix { overrides, effect })));
                }
                // Removing a setting is a blind guess, which often creates a cause of its own.
                if depth < DEPTH_MAX && cause.candidates.contains(&candidate) {
                    insufficient.push((cause, candidate, overrides, plan, result));
                }
            }
        }
        let is_same = |a: &Cause, b: &Cause| (a.code, &a.host) == (b.code, &b.host);
        let mut unconfirmed = Vec::new();
        for (cause, candidate, overrides, plan, result) in insufficient {
            let Some(next) = diagnosis.of_other_run(&plan, &result) else { continue };
            let mut next = if self.spend() { next.causes()?.causes } else { break };
            if next.iter().any(|other| is_same(other, cause)) {
                continue;
            }
            let (further, fix) = self.repair(&next, &overrides, depth + 1)?;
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
            if let Some(other) = next.into_iter().next().filter(|_| unconfirmed.is_empty()) {
                let change = candidate.join(" and ");
                let summary = format!("With {change}, another cause remains: {}", other.summary);
                unconfirmed.push(Cause { summary, ..other });
            }
        }
        Ok((unconfirmed, None))
    }

    /// Returns the causes, other than `known`, for which the expectation fails without any faults.
    fn without_faults(&mut self, known: &[Cause]) -> Result<Vec<Cause>, DiagnosisError> {
        let diagnosis = self.diagnosis;
        let skipped = Vec::from_iter(0..diagnosis.result.faults.len());
        if skipped.is_empty() || self.left < 2 {
            return Ok(Vec::new());
        }
        self.left -= 2;
        let options = RunOptions { skipped: skipped.clone(), ..RunOptions::default() };
        let result = diagnosis.rerun(options)?;
        let Some(mut other) = diagnosis.of_other_run(diagnosis.plan, &result) else {
            return Ok(Vec::new());
        };
        other.skipped = skipped;
        let mut causes = other.causes()?.causes;
        causes.retain(|cause| known.iter().all(|it| it.code != cause.code));
        Ok(causes)
    }

    /// Removes or inverts one setting at a time, and returns the first change that helps.
    fn search(
        &mut self,
        known: &[Cause],
        is_involved: &dyn Fn(&str) -> bool,
        remarks: &mut Vec<String>,
    ) -> Result<Option<(Cause, Fix)>, DiagnosisError> {
        let diagnosis = self.diagnosis;
        let source = &diagnosis.plan.source;
        let mut settings = source.settings();
        settings.retain(|(keys, item)| diagnosis.may_change(keys, item));
        sort_by_key(&mut settings, |(keys, _)| !keys.iter().skip(1).any(|key| is_involved(key)));
        if settings.is_empty() || self.left <= 2 * OTHER_SEEDS as usize {
            self.untried += settings.len();
            return Ok(None);
        }
        // Any change can avert a race, so a setting is to blame only if the seed is not.
        if !self.with_other_seeds(diagnosis.plan, |it| diagnosis.violation_in(it).is_some())? {
            remarks.push("the failure does not occur with every seed".into());
            return Ok(None);
        }
        let mut tried = 0;
        for (keys, item) in settings {
            let (path, old) = (path_of(&keys), write_value(item));
            let (overrides, change) = match item.value {
                Toml::Switch(on) => {
                    (vec![format!("{path}={}", !on)], format!("with {path} = {}", !on))
                }
                _ if old.len() > VALUE_MAX => (vec![format!("{path}=")], format!("without {path}")),
                _ => (vec![format!("{path}=")], format!("without {path} = {old}")),
            };
            let Some((plan, result)) = self.attempt(&overrides)? else { continue };
            tried += 1;
            let effect = diagnosis.effect_of(&plan, &result);
            let Some(effect) = effect.filter(|_| diagnosis.is_as_active(&result)) else { continue };
            if self.with_other_seeds(&plan, |it| diagnosis.passes_in(it))? {
                let host = if keys[0] == "host" { keys[1].clone() } else { String::new() };
                let summary = format!("Found by trial: the failure does not occur {change}.");
                let mut cause = Cause::new("trial.setting", CauseKind::Setting, host, summary);
                let origin = Vec::from_iter(source.origin_of(&path));
                cause.blame(BlamedSetting { path, value: Some(old), origin });
                return Ok(Some((cause, Fix { overrides, effect })));
            }
        }
        if tried > 0 && known.is_empty() {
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

/// Returns the changes that might remove `cause`, best first.
fn candidates(cause: &Cause, plan: &Plan) -> Vec<Vec<String>> {
    // The other hosts of a template probably need the same change.
    let for_template = |change: &String| {
        let (name, rest) = change.strip_prefix("host.")?.split_once('.')?;
        let template = &plan.group_of(plan.host(name)?).template;
        Some(format!("{}.{rest}", path_of(&["host".into(), template.clone()])))
    };
    let widened = cause.candidates.iter().map(|candidate| {
        Vec::from_iter(candidate.iter().map(|it| for_template(it).unwrap_or_else(|| it.clone())))
    });
    let removals = cause.settings.iter().filter_map(|it| plan.source.removal_of(&it.path));
    let removals = removals.filter(|it| !EXPERIMENT.contains(&it.split('.').next().unwrap_or(it)));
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
        let keeps_lookups = result.evaluated_lookups * 10 >= self.result.evaluated_lookups * 9;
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
    fn passes_in(&self, other: &RunResult) -> bool {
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

    /// Returns whether the search may remove or invert the setting at `keys`.
    fn may_change(&self, keys: &[String], item: &Item) -> bool {
        if EXPERIMENT.contains(&&*keys[0]) || keys.iter().any(|key| PROTECTED.contains(&&**key)) {
            return false;
        }
        match (keys, &item.value) {
            // This would uninstall a service.
            ([_, _, _], Toml::Switch(true)) => keys[0] != "host",
            // A boot time is usually the occasion of a failure, like the time of a step.
            ([_, _, key], _) if key == "boot" => item.text() == Some("off"),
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
