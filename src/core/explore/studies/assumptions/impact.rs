//! Marks the rows of the impact table whose outcome depends on an assumption.

use super::{Effects, choice_of, describe};
use crate::run::recording::impact::NAMED_MAX;
use crate::studies::weighing::{LeftOut, Weighed, Weighing};
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::metrics::impact::ImpactKind::{Elsewhere, FailedBefore, Unaffected};
use winstorm_scenario::metrics::impact::{
    CUT_OFF, Impact, ImpactKind, NameNeed, PairOutcome, Uncertainty, Unread,
};
use winstorm_scenario::{Assumption, FaultPlan, FaultSchedule, Plan};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The caveat of the number of hosts that lose a name, if guesses or unread input may change it.
const INCONCLUSIVE: &str = "inconclusive";

/// The hosts of one scenario entry whose outcome for one name depends on a guess.
#[derive(Default)]
struct UncertainHosts<'a> {
    members: Vec<&'a str>,
    uncertain: SortedSet<Uncertainty>,
}

/// A pair of a host and a name whose outcome an alternative changes.
pub(super) struct Change {
    pair: (String, NetbiosName),
    outcome: ImpactKind,
    pub is_worse: bool,
}

/// Returns the pairs whose outcome in `other` is evidence against that in `likely`.
pub(super) fn changes(likely: &Impact, other: &Impact) -> Vec<Change> {
    let mut changes = Vec::new();
    for (pair, own) in &likely.pairs {
        if let Some(outcome) = other.pairs.get(pair).and_then(|other| difference(own, other)) {
            changes.push(Change {
                pair: pair.clone(),
                outcome,
                is_worse: Some(outcome) < own.final_state(),
            });
        }
    }
    changes
}

/// Marks the pairs and rows that the `weighing` of `assumptions` has changed, and lists the alternatives that
/// were left out in [`Impact::unread`].
pub(super) fn mark<Kept>(
    plan: &Plan,
    result: &mut RunResult,
    assumptions: &[Assumption],
    weighing: &Weighing<'_, Effects<Kept>>,
) {
    let Some(impact) = &mut result.impact else { return };
    let hosts = SortedMap::from_iter(plan.host_refs().map(|host| (plan.name_of(host), host)));
    // The pairs that one guess changes by itself, for which the combination adds nothing.
    let mut changed = SortedSet::new();
    for Weighed { assumption, alternative, outcome } in &weighing.tried {
        let choice = choice_of(plan, assumptions, &alternative.variation);
        for Change { pair, outcome: other, .. } in &outcome.pairs {
            let (host, name) = pair;
            let is_new = changed.insert(pair);
            let mut concerned = choice.clone();
            concerned.retain(|(guess, _)| guess.concerns(hosts[&**host], *name));
            let (condition, settled_by) = if choice.is_empty() {
                (alternative.variation.label.clone(), source_of(assumption))
            } else if !concerned.is_empty() && (is_new || choice.len() == 1) {
                describe(&concerned)
            } else {
                continue;
            };
            let own = impact.pairs.get_mut(pair).expect("both runs have a changed pair");
            own.uncertain.push(Uncertainty { other: *other, condition, settled_by });
        }
    }
    impact.unread.extend(weighing.left_out.iter().map(unread));
    impact.has_unweighed_guesses &=
        plan.impact_guesses.iter().any(|guess| !assumptions.contains(&guess.assumption));
    mark_rows(plan, impact, &hosts);
    if impact.names_uncertain() > 0 || !impact.unread.is_empty() || !impact.health.is_good() {
        mark_metric(plan, result);
    }
}

/// Describes alternatives that were left out as input that was not checked.
fn unread(left_out: &LeftOut<'_>) -> Unread {
    let labels = Vec::from_iter(left_out.alternatives.iter().map(|other| &*other.variation.label));
    let what =
        format!("this plan cannot be simulated if {} ({})", labels.join(" or "), left_out.reason);
    Unread { what, remedy: format!("check {}", source_of(left_out.assumption)) }
}

fn source_of(assumption: &Assumption) -> String {
    assumption.settled_by.as_ref().unwrap_or(&assumption.subject).clone()
}

/// Returns `false` if `plan` has no step, and no fault that begins or ends at or after `impact.since`.
/// Such a plan has no effect that a guess could alter.
pub(super) fn has_change(plan: &Plan) -> bool {
    let since_ns = plan.impact_since.map_or(0, |since| since.0);
    let is_earlier = |fault: &FaultPlan| match fault.schedule {
        FaultSchedule::At(at) if fault.trigger.is_none() => {
            at == SimTime::ZERO && fault.lasts.is_none_or(|lasts| lasts.high.nanos() < since_ns)
        }
        _ => false,
    };
    !plan.steps.is_empty() || plan.swarm.is_some() || !plan.faults.iter().all(is_earlier)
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
        result.doubts.metric_caveats.entry(CUT_OFF.name.into()).or_insert(INCONCLUSIVE.into());
    }
    for (expect, outcome) in plan.expects.iter().zip(&mut result.expectations) {
        if expect.metric_name().is_some_and(|name| name == CUT_OFF.name) {
            outcome.add_caveat("the impact analysis is inconclusive");
        }
    }
}
