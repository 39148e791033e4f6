//! Judges whether a change to a scenario is safe to offer as a fix, and what it costs.
//!
//! The plans before and after the change are compared, so the spelling of an override does not matter.

use super::failure::Diagnosis;
use crate::studies::assumptions::figures::worse_figures;
use crate::studies::parts::inventory;
use crate::studies::results::survival::{Change, Effect};
use crate::studies::runner::TrialError;
use crate::studies::survival::{SideEffects, SingleFailures, contributions};
use winstorm_base::{ActorId, SimDuration, SortedMap, SortedSet};
use winstorm_language::document::write_value;
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::{Amount, Caveat, CaveatKind, RunResult};
use winstorm_scenario::{Boot, Edit, Plan};

/// The number of simulation events to spend on trying fixes against the single failures. One failure is
/// reckoned as one replay of the failed run.
const SINGLE_FAILURE_EVENTS: u64 = 40_000_000;

/// The safety checks of one diagnosis, with their budget.
pub(super) struct Safety<'a> {
    diagnosis: &'a Diagnosis<'a>,
    /// The number of [`safeguards`] of each kind in the failed plan.
    safeguards: SortedMap<String, usize>,
    risks: SortedMap<&'static str, usize>,
    /// The single failures of the failed plan, once they have been tried.
    singles: Option<Result<Option<SingleFailures>, TrialError>>,
    /// The number of changes that have been tried against them.
    checks: usize,
}

/// The result of trying a change against the single failures.
pub(super) enum Cost {
    /// The change may be offered with these caveats.
    Bearable(Vec<Caveat>),
    /// The change must not be offered. The clause says why, as in `the loss of a is fatal`.
    Fatal(String),
}

impl<'a> Safety<'a> {
    pub(super) fn new(diagnosis: &'a Diagnosis<'a>) -> Safety<'a> {
        let plan = diagnosis.plan;
        Safety {
            diagnosis,
            safeguards: safeguards(plan),
            risks: risks(plan),
            singles: None,
            checks: 0,
        }
    }

    /// Returns whether the plan `changed` has no fewer safeguards of any kind. Replacing one, such as a
    /// misspelled checkpoint or the wrong partner, takes nothing away.
    pub(super) fn is_kept_by(&self, changed: &Plan) -> bool {
        let left = safeguards(changed);
        self.safeguards.iter().all(|(kind, count)| left.get(kind) >= Some(count))
    }

    /// Returns a caveat for each thing that only the plan `changed` forces.
    pub(super) fn new_risks(&self, changed: &Plan) -> Vec<Caveat> {
        let mut caveats = Vec::new();
        for (risk, count) in risks(changed) {
            if self.risks.get(&risk) < Some(&count) {
                caveats.push(caveat(CaveatKind::Integrity, risk.into()));
            }
        }
        caveats
    }

    /// Returns what a change does to the other main figures of `changed`, the run with that change. The
    /// reversal of a `--set` option only brings back the scenario's own harm, which rules nothing out.
    pub(super) fn cost_in(&self, changed: &RunResult, is_reversal: bool) -> Cost {
        let mut caveats = Vec::new();
        for figure in worse_figures(self.diagnosis.result, changed) {
            if figure.has_become_endless && !is_reversal {
                return Cost::Fatal(format!("it does lasting harm: {}", figure.clause));
            }
            let text = format!("{} with this change", figure.clause);
            caveats.push(caveat(CaveatKind::WorseFigure, text));
        }
        Cost::Bearable(caveats)
    }

    /// Returns a caveat for each warning that the loader has only for the plan `changed`.
    pub(super) fn new_warnings(&self, changed: &Plan) -> Vec<Caveat> {
        let mut caveats = Vec::new();
        for note in &changed.notes {
            if self.diagnosis.plan.notes.iter().all(|known| known.message != note.message) {
                let mut text = format!("the change causes a warning: {}", note.message);
                for further in note.details.iter().chain(&note.hint) {
                    text += &format!("; {further}");
                }
                caveats.push(caveat(CaveatKind::Integrity, text));
            }
        }
        caveats
    }

    /// Returns a caveat for each kind of [margin](winstorm_scenario::Resilience::margins) that the plan
    /// `changed` shortens.
    pub(super) fn lost_margins(&self, changed: &Plan) -> Vec<Caveat> {
        let old = shortest_margins(self.diagnosis.plan);
        let mut named = SortedSet::new();
        let mut caveats = Vec::new();
        for (key @ (subject, _), after) in &shortest_margins(changed) {
            if let Some(before) = old.get(key)
                && after < before
                && named.insert(subject.clone())
            {
                caveats.push(caveat(
                    CaveatKind::WorseFigure,
                    format!("{subject} falls from {before} to {after}"),
                ));
            }
        }
        caveats
    }

    /// Returns a caveat if a fix may only have moved the failure beyond the end of the run: a state had to
    /// last, and ended under a fault that outlasts the run.
    pub(super) fn postponement(&self) -> Option<Caveat> {
        let Diagnosis { result, violation, .. } = *self.diagnosis;
        let is_state = matches!(violation.harm, Some(Amount::Time(_)));
        let mut earlier = result.faults.iter().filter(|fault| fault.from < violation.at);
        let fault = earlier.find(|fault| is_state && fault.until >= result.end())?;
        Some(Caveat::not_tried(format!(
            "`{}` outlasts the run, so the change may only postpone the failure",
            fault.name
        )))
    }

    /// Tries the change by `overrides` against the single failures, if the scenario has a cluster.
    pub(super) fn cost_of(&mut self, overrides: &[String]) -> Result<Cost, TrialError> {
        let diagnosis = self.diagnosis;
        if diagnosis.plan.failover_sets().is_empty() {
            return Ok(Cost::Bearable(Vec::new()));
        }
        if diagnosis.is_quick {
            return Ok(unchecked("`winstorm why` does that"));
        }
        self.checks += 1;
        // The unchanged scenario has to be tried too.
        let replays = (self.checks + 1) * inventory(diagnosis.plan).losses.len();
        if replays > diagnosis.runs_within(SINGLE_FAILURE_EVENTS) {
            return Ok(unchecked("`winstorm survive` does that"));
        }

        let Diagnosis { plan, result, runner, .. } = *diagnosis;
        let singles =
            self.singles.get_or_insert_with(|| SingleFailures::of(plan, result.seed, runner));
        let side_effects = match singles {
            Ok(Some(singles)) => singles.side_effects(&edits_of(overrides), runner),
            Ok(None) => return Ok(unchecked("no service runs without it")),
            Err(error) => Err(error.clone()),
        };
        match side_effects {
            Ok(Some(side_effects)) => Ok(cost(side_effects)),
            Ok(None) => Ok(Cost::Fatal("a service is out even without a failure".into())),
            Err(error @ (TrialError::Invalid(_) | TrialError::Run(_))) => {
                Ok(unchecked(&error.to_string()))
            }
            Err(error) => Err(error),
        }
    }
}

/// Returns whether `plan` and `changed` differ in nothing but settings.
pub(super) fn changes_only_settings(plan: &Plan, changed: &Plan) -> bool {
    let world = |plan: &Plan| {
        let mut values = plan.source.settings();
        // An override takes its path out of `vary`, which has no effect on a single run.
        values.retain(|(keys, _)| keys[0] != ScenarioKeys::VARY && !plan.is_setting(keys));
        SortedMap::from_iter(values.into_iter().map(|(keys, item)| (keys, write_value(item))))
    };
    world(plan) == world(changed)
}

/// Counts by kind what `plan` has to keep its services available: networks, servers, replication partners,
/// nodes, hardware, and whatever else the plugins name.
fn safeguards(plan: &Plan) -> SortedMap<String, usize> {
    let mut all = Vec::new();
    all.extend(plan.subnets.iter().map(|_| "subnet".to_string()));
    all.extend(plan.links.iter().map(|_| "link".to_string()));
    all.extend(plan.routers.iter().filter(|router| !router.implied).map(|_| "router".to_string()));
    let is_on = |actor: ActorId| plan.hosts[actor.0 as usize].boot != Boot::Off;
    for plugin in plan.plugins.iter() {
        let topology = (plugin.reporting.topology)(plan);
        let roles = topology.roles.into_iter().filter(|&(actor, _)| is_on(actor));
        all.extend(roles.map(|(_, role)| role));
        all.extend(topology.flows.iter().map(|_| topology.title.to_string()));
        all.extend(topology.equipment.iter().map(|item| item.kind.to_string()));
    }
    all.extend(contributions(plan).into_iter().flat_map(|plugin| plugin.safeguards));
    SortedMap::counted(all)
}

/// Returns the shortest margin of `plan` for each subject and scope.
fn shortest_margins(plan: &Plan) -> SortedMap<(String, String), SimDuration> {
    let mut margins = SortedMap::new();
    for margin in contributions(plan).into_iter().flat_map(|plugin| plugin.margins) {
        let shortest = margins.entry((margin.subject, margin.scope)).or_insert(margin.time);
        *shortest = margin.time.min(*shortest);
    }
    margins
}

fn risks(plan: &Plan) -> SortedMap<&'static str, usize> {
    SortedMap::counted(contributions(plan).into_iter().flat_map(|plugin| plugin.risks))
}

fn edits_of(overrides: &[String]) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (path, value) in overrides.iter().filter_map(|change| change.split_once('=')) {
        edits.push(if value.is_empty() { Edit::remove(path) } else { Edit::set(path, value) });
    }
    edits
}

fn cost(SideEffects { effects, caveats: reservations }: SideEffects) -> Cost {
    if let Some(effect) = effects.iter().find(|effect| effect.change == Change::Breaks) {
        return Cost::Fatal(format!("a single failure becomes fatal: {}", describe(effect)));
    }
    // The other reservations are about the owners, of whom the effects have the worst.
    if let Some(damage) = reservations.iter().find(|own| own.caveat.kind == CaveatKind::Integrity) {
        let harm = damage.caveat.text.trim_end_matches('.');
        return Cost::Fatal(format!(
            "a single failure ({}) can then damage data. {harm}",
            damage.cases
        ));
    }
    let mut caveats = Vec::new();
    if !effects.is_empty() {
        let cases = Vec::from_iter(effects.iter().map(describe)).join("; ");
        let text = format!("these single failures cause longer outages: {cases}");
        caveats.push(caveat(CaveatKind::WorseFigure, text));
    }
    Cost::Bearable(caveats)
}

/// Returns a phrase such as `link wan (app: 5 s → 31 s)`.
fn describe(Effect { case, of, before, after, .. }: &Effect) -> String {
    let column = of.as_ref().map(|title| format!("{title}: ")).unwrap_or_default();
    format!("{case} ({column}{before} → {after})")
}

fn unchecked(remark: &str) -> Cost {
    let text = format!("the fix was not checked against single failures; {remark}");
    Cost::Bearable(vec![Caveat::not_tried(text)])
}

fn caveat(kind: CaveatKind, text: String) -> Caveat {
    Caveat { kind, ..Caveat::not_tried(text) }
}
