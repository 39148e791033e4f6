//! Replaces randomness with what actually happened.
//!
//! Faults, workloads, boots and timer phases are written out as they were drawn. A range or
//! probability that is drawn repeatedly is replaced by one value that preserves the failure.

use super::candidate::{BACKGROUND_LOSS_LABEL, Candidate, Counterexample, PropertyKind};
use super::hosts::hosts_of;
use super::times::{ends_of, exactly, grain_within, shift, time_at, time_form};
use crate::studies::scenario_text::layout::inline;
use crate::studies::scenario_text::node::{NodeForm, NodePath, ScenarioNode};
use std::sync::Arc;
use winstorm_base::{RngFactory, RngStream, SimDuration, SimTime, SortedMap, sort_by_key};
use winstorm_language::document::override_value;
use winstorm_language::grammar::Kind;
use winstorm_language::tables::{
    FaultKeys, HostKeys, MediumKeys, ScenarioKeys, SwarmKeys, WhenKey,
};
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::{Boot, DrawnFault, Plan, Selection, WorkloadAction, WorkloadRef};

/// The maximum number of fault occurrences that the shrinker writes out as individual entries. If a
/// run has more, their total number matters rather than any single occurrence.
const FAULTS_MAX: usize = 2000;
/// The maximum number of hosts whose random boot times the shrinker replaces with fixed times.
const BOOTS_MAX: usize = 12;
/// The maximum number of occurrences of a repeating fault that the shrinker tries giving the
/// fault's label to.
///
/// The shrinker splits a repeating fault into one entry per occurrence. If an expectation refers to
/// the fault by its label, only one entry can keep that label. The last few occurrences before the
/// failure are tried in turn.
const REFERENTS_MAX: usize = 4;
/// The lead times, in seconds, that the shrinker tries for a fault that drops all packets. Each
/// value is how long before the failure the fault starts.
const LOSS_LEADS_S: [u64; 4] = [10, 60, 600, 3600];
/// The number of variants that the shrinker tries with conservative changes only. Later variants
/// may also make the scenario file longer or the faults more severe.
const PLAIN_VARIANTS: u64 = 24;
/// The cycles by which the shrinker reduces a timer phase. A timer whose period divides the cycle
/// keeps its schedule.
const PHASE_CYCLES: [SimDuration; 3] =
    [SimDuration::from_hours(1), SimDuration::from_days(1), SimDuration::from_days(7 * 24)];
/// The units to which the shrinker rounds a timer phase.
const PHASE_GRAINS: [SimDuration; 3] =
    [SimDuration::from_mins(1), SimDuration::from_secs(1), SimDuration::from_millis(1)];
const CERTAIN: &str = "100%";

/// Returns candidates that replace the scenario's faults with those that actually occurred in the
/// failing run. Each occurrence becomes a separate entry with a fixed time, duration and targets.
pub(super) fn faults_as_drawn(best: &Counterexample) -> Vec<Candidate> {
    let hits_hosts =
        |drawn: &DrawnFault| best.plan.faults[drawn.fault.index()].what.hosts.is_some();
    let happened =
        best.drawn.faults.iter().filter(|drawn| !drawn.hosts.is_empty() || !hits_hosts(drawn));
    let happened = Vec::from_iter(happened);
    if happened.len() > FAULTS_MAX {
        return Vec::new();
    }

    let expected = best.scenario.get(ScenarioKeys::EXPECT).map(inline).unwrap_or_default();
    let candidate = |later: usize| {
        let entries = labeled_entries(best, &happened, &expected, later);
        let swarm = best.scenario.get(ScenarioKeys::SWARM);
        let heal = swarm.and_then(|swarm| time_at(swarm, SwarmKeys::HEAL_AT));
        Candidate::new("replace random faults with fixed faults", move |scenario| {
            scenario.set(ScenarioKeys::FAULT, NodeForm::List).children.clone_from(&entries);
            scenario.unset(&[ScenarioKeys::SWARM]);
            if entries.is_empty() {
                scenario.unset(&[ScenarioKeys::FAULT]);
            }
            // In a swarm, `heal` is a fixed time, whichever faults occur.
            scenario.change_all(&mut |node| {
                if let Some(heal) = heal
                    && matches!(node.kind, Kind::Moment)
                    && node.text() == Some("heal")
                {
                    node.form = time_form(heal);
                }
            });
        })
    };
    (0..REFERENTS_MAX).map(candidate).collect()
}

/// Returns an entry for each occurrence in `happened`.
///
/// If the text of the expectations, `expected`, refers to a fault, one of the fault's entries keeps
/// the label: the one that `later` occurrences follow up to the failure, or else the first.
fn labeled_entries(
    best: &Counterexample,
    happened: &[&DrawnFault],
    expected: &str,
    later: usize,
) -> Vec<ScenarioNode> {
    let mut entries =
        Vec::from_iter(happened.iter().map(|drawn| fault_entry(&best.scenario, &best.plan, drawn)));
    for (index, fault) in best.plan.faults.iter().enumerate() {
        let references = [format!("{}\"", fault.label), format!(".{}.", slug(&fault.label))];
        if !references.iter().any(|reference| expected.contains(reference)) {
            continue;
        }
        let mut own = (0..happened.len()).filter(|&at| happened[at].fault.index() == index);
        let before = own.clone().filter(|&at| happened[at].from <= best.violated_at).count();
        if let Some(at) = own.nth(before.saturating_sub(later + 1)) {
            entries[at].set(FaultKeys::LABEL, NodeForm::Text(fault.label.clone()));
        }
    }
    entries
}

/// Returns an entry without a label for the occurrence `drawn` of a fault of `scenario`.
pub(crate) fn fault_entry(
    scenario: &ScenarioNode,
    plan: &Plan,
    drawn: &DrawnFault,
) -> ScenarioNode {
    let fault = &plan.faults[drawn.fault.index()];
    let mut entry = scenario.children_of(ScenarioKeys::FAULT)[drawn.fault.index()].clone();
    entry.unset(&[FaultKeys::LABEL, FaultKeys::FAMILY]);
    // A message is identified by its position, which is counted from the entry's own start time.
    if fault.what.trigger.is_some() {
        return entry;
    }

    entry.unset(&[FaultKeys::BETWEEN, FaultKeys::EVERY, FaultKeys::UNTIL, WhenKey::WHEN]);
    entry.set(FaultKeys::AT, time_form(drawn.from.0));
    let lasts = drawn.until.map(|until| until.since(drawn.from));
    let is_default = fault.lasts.is_none() && lasts == fault.what.default_duration;
    if !is_default && let Some(lasts) = lasts {
        entry.set(FaultKeys::LASTS, time_form(lasts.0));
    }
    sort_by_key(&mut entry.children, |part| {
        (part.key != FaultKeys::AT, part.key != FaultKeys::LASTS)
    });

    let chosen = match (&fault.what.choice, &fault.what.hosts) {
        (Some(choice), _) => Some(Vec::from_iter(choice.names(&drawn.chosen_parts))),
        (_, Some(hosts)) if hosts.selection != Selection::All => {
            Some(Vec::from_iter(drawn.hosts.iter().map(|&host| plan.name_of(host))))
        }
        _ => None,
    };
    let is_target = |node: &ScenarioNode| match node.kind {
        Kind::Refs(_) => fault.what.choice.is_some(),
        kind => matches!(kind, Kind::Hosts),
    };
    if let Some((names, path)) = chosen.zip(entry.paths(is_target).into_iter().next()) {
        let victims = entry.at_mut(&path);
        let node = |&name: &&str| {
            ScenarioNode::new(&victims.vocabulary, "", NodeForm::Text(name.into()), victims.kind)
        };
        victims.children = names.iter().map(node).collect();
        victims.form =
            if names.len() == 1 { victims.children.remove(0).form } else { NodeForm::List };
    }
    entry
}

/// Returns candidates that each replace a workload with the steps that it performed.
pub(super) fn workloads_as_drawn(best: &Counterexample) -> Vec<Candidate> {
    let Some(list) = best.scenario.index_of(ScenarioKeys::WORKLOAD) else { return Vec::new() };
    let mut candidates = Vec::new();
    for (index, workload) in best.plan.workloads.iter().enumerate() {
        if workload.workload.work.is_none() {
            continue;
        }
        let Some(actions) = best.drawn.actions_of(WorkloadRef(index as u32)) else { continue };
        let mut actions = actions.to_vec();
        let boots_off = keep_off_until_booted(best, WorkloadRef(index as u32), &mut actions);
        let path = vec![list, index];
        let description = format!("replace workload {} with fixed steps", workload.name);
        candidates.push(Candidate::new(description, move |scenario| {
            for entry in &boots_off {
                scenario.at_mut(entry).set(HostKeys::BOOT, NodeForm::Text("off".to_string()));
            }
            scenario.cut(&[&path]);
            add_actions(scenario, &actions);
        }));
    }
    candidates
}

/// Returns the entries of the hosts that only `workload` powers on, which would boot at 00:00 without it.
/// For the other hosts of these entries, which do boot then, adds a step to `actions`.
fn keep_off_until_booted(
    best: &Counterexample,
    workload: WorkloadRef,
    actions: &mut Vec<WorkloadAction>,
) -> Vec<NodePath> {
    let Some(table) = best.scenario.index_of(ScenarioKeys::HOST) else { return Vec::new() };
    let boots =
        SortedMap::from_iter(best.plan.hosts.iter().map(|host| (host.name.clone(), host.boot)));
    let mut paths = Vec::new();
    for (index, entry) in best.scenario.children[table].children.iter().enumerate() {
        let names = hosts_of(entry);
        let has_boot = |name: &String, boot: Boot| boots.get(name) == Some(&boot);
        if !names.iter().any(|name| has_boot(name, Boot::ByWorkload(workload))) {
            continue;
        }
        paths.push(vec![table, index]);
        for name in names.iter().filter(|name| has_boot(name, Boot::Unspecified)) {
            let keys = format!("boot = {name:?}");
            actions.push(WorkloadAction { at: SimTime::ZERO, list: ScenarioKeys::STEP, keys });
        }
    }
    paths
}

fn add_action<'a>(scenario: &'a mut ScenarioNode, action: &WorkloadAction) -> &'a mut ScenarioNode {
    let list = scenario.set(action.list, NodeForm::List);
    let entry = format!("[{{ at = '{}', {} }}]", exactly(action.at.0), action.keys);
    let entry = ScenarioNode::read(&list.vocabulary, "", &override_value(0, 0, &entry), list.kind);
    list.children.extend(entry.children);
    list.children.last_mut().expect("the keys of a workload action are valid TOML")
}

fn add_actions(scenario: &mut ScenarioNode, actions: &[WorkloadAction]) {
    let end = time_at(scenario, ScenarioKeys::DURATION).unwrap_or_default();
    for action in actions.iter().filter(|action| action.at.0 < end) {
        add_action(scenario, action);
    }
    let has_grown = |list: &ScenarioNode| actions.iter().any(|action| action.list == list.key);
    for list in scenario.children.iter_mut().filter(|list| has_grown(list)) {
        sort_by_key(&mut list.children, |entry| time_at(entry, FaultKeys::AT));
    }
}

/// Returns a candidate that replaces random boot times with the times drawn in the failing run.
/// Hosts that share an entry cannot have individual `boot` times, so the candidate adds a step to
/// boot each of them.
pub(super) fn boots_as_drawn(best: &Counterexample) -> Vec<Candidate> {
    let is_fixed = |boot| match boot {
        Boot::Unspecified => true,
        Boot::Between { low, high } => low == high,
        Boot::ByWorkload(_) | Boot::Off => false,
    };
    let boots = best.drawn.boots.iter().map(|(host, at)| (&best.plan.hosts[host.index()], *at));
    let boots = boots.filter(|(host, _)| !is_fixed(host.boot));
    let boots = Vec::from_iter(boots.map(|(host, at)| (host.name.clone(), at)));
    if !(1..=BOOTS_MAX).contains(&boots.len()) {
        return Vec::new();
    }

    let storms =
        best.plan.workloads.iter().enumerate().filter(|(_, entry)| entry.workload.work.is_none());
    let list = best.scenario.index_of(ScenarioKeys::WORKLOAD);
    let storms = Vec::from_iter(storms.filter_map(|(index, _)| Some([list?, index])));
    vec![Candidate::new("replace random boot times with fixed times", move |scenario| {
        let mut steps = Vec::new();
        let host_table = scenario.get_mut(ScenarioKeys::HOST);
        for entry in host_table.into_iter().flat_map(|all| &mut all.children) {
            let names = hosts_of(entry);
            for (name, at) in boots.iter().filter(|(name, _)| names.contains(name)) {
                if names.len() == 1 {
                    entry.set(HostKeys::BOOT, time_form(at.0)).kind = Kind::TimeRange;
                } else {
                    entry.set(HostKeys::BOOT, NodeForm::Text("off".to_string()));
                    let keys = format!("boot = {name:?}");
                    steps.push(WorkloadAction { at: *at, list: ScenarioKeys::STEP, keys });
                }
            }
        }
        scenario.cut(&storms);
        add_actions(scenario, &steps);
    })]
}

/// Returns candidates that replace random timer phases with those of the failing run, from the
/// roundest to the most exact. Hosts that share an entry all get the phase of the first one.
pub(super) fn timer_phases_as_drawn(best: &Counterexample) -> Vec<Candidate> {
    let plan = &best.plan;
    let streams = RngFactory::new(best.seed);
    let mut drawn = Vec::new();
    for host in plan.host_refs() {
        if plan.has_random_timer_phase(host)
            && let Some(phase) = plan.timer_phase(host, &streams)
        {
            drawn.push((plan.name_of(host).to_string(), phase.elapsed.0));
        }
    }
    if drawn.is_empty() {
        return Vec::new();
    }

    let ways = PHASE_CYCLES.into_iter().flat_map(|cycle| PHASE_GRAINS.map(|grain| (cycle, grain)));
    let candidate = |(cycle, grain): (SimDuration, SimDuration)| {
        let description = format!("fix the timer phases, modulo {cycle} and rounded to {grain}");
        let drawn = drawn.clone();
        Candidate::new(description, move |scenario| {
            let host_table = scenario.get_mut(ScenarioKeys::HOST);
            for entry in host_table.into_iter().flat_map(|all| &mut all.children) {
                let names = hosts_of(entry);
                if let Some((_, phase)) = drawn.iter().find(|(name, _)| names.contains(name)) {
                    entry.set(HostKeys::TIMER_PHASE, time_form(phase % cycle.0 - phase % grain.0));
                }
            }
        })
    };
    ways.map(candidate).collect()
}

/// Returns candidate scenarios in which the random packet loss of one link or subnet is replaced by
/// a fault. The fault drops every packet, starting shortly before the failure.
pub(super) fn losses_as_faults(best: &Counterexample) -> Vec<Candidate> {
    let mut all = Vec::new();
    let is_loss =
        |node: &ScenarioNode| node.key == MediumKeys::LOSS && matches!(node.kind, Kind::Odds);
    for path in best.scenario.paths(is_loss) {
        let on = &best.scenario.at(&path[..path.len() - 1]).key;
        for lead in LOSS_LEADS_S.map(SimDuration::from_secs) {
            let at = SimTime(best.violated_at.0.saturating_sub(lead.0));
            let path = path.clone();
            let label = format!("{BACKGROUND_LOSS_LABEL} {on}");
            let keys = format!("loss = {{ on = {on:?}, odds = '{CERTAIN}' }}, label = {label:?}");
            let action = WorkloadAction { at, list: ScenarioKeys::FAULT, keys };
            all.push(Candidate::new(
                format!("drop all packets on {on} from {at}"),
                move |scenario| {
                    let is_suspect = scenario.at(&path).is_suspect;
                    scenario.cut(&[&path]);
                    add_action(scenario, &action).is_suspect = is_suspect;
                },
            ));
        }
    }
    all
}

/// Returns the fixed values that can replace a range or probability, or nothing for any other
/// value.
fn fixed_values(node: &ScenarioNode) -> Vec<String> {
    let text = node.text().unwrap_or_default();
    match (node.kind, text.split_once("..")) {
        (Kind::Range | Kind::TimeRange, Some(_)) => {
            let (low, high) = ends_of(node).unwrap_or_default();
            let middle = low.midpoint(high);
            [middle - middle % grain_within((high - low) / 2), low, high].map(exactly).into()
        }
        (Kind::SignedRange | Kind::Drift, Some((low, high))) => vec![low.into(), high.into()],
        (Kind::Odds, _) if text != CERTAIN => vec![CERTAIN.into()],
        _ => Vec::new(),
    }
}

/// Returns the paths of a scenario's ranges and probabilities.
pub(super) fn random_values(scenario: &ScenarioNode) -> Vec<NodePath> {
    let paths = scenario.paths(|node| !fixed_values(node).is_empty());
    let exempt = [ScenarioKeys::EXPECT, ScenarioKeys::SWARM];
    paths.into_iter().filter(|path| !exempt.contains(&scenario.section(path))).collect()
}

/// Returns candidates that each replace one range with its midpoint or an end, or one probability
/// with 100%.
pub(super) fn fixed_ranges(best: &Counterexample) -> Vec<Candidate> {
    let mut all = Vec::new();
    for path in random_values(&best.scenario) {
        for value in fixed_values(best.scenario.at(&path)) {
            let description = format!("{} = {value}", best.scenario.name_of(&path));
            let path = path.clone();
            let form = NodeForm::Text(value);
            all.push(Candidate::new(description, move |scenario| {
                scenario.at_mut(&path).form = form.clone()
            }));
        }
    }
    all
}

/// Returns a random variant of the counterexample `of`, as an attempt to make it fail with more
/// seeds.
///
/// The variant replaces ranges with fixed values and shifts times. `number` seeds the random
/// choices.
pub(super) fn variant(of: Arc<Counterexample>, number: u64) -> Candidate {
    Candidate::new(format!("reduce randomness, variant {number}"), move |scenario| {
        let mut stream = RngFactory::new(number).stream("shrink/variant");
        scenario.clone_from(&of.scenario);
        if number > PLAIN_VARIANTS {
            if stream.below(2) == 0 {
                for boots in boots_as_drawn(&of) {
                    (boots.change)(scenario);
                }
            }
            // Half of the draws are out of range, and leave the phases random.
            let phases = timer_phases_as_drawn(&of);
            if let Some(chosen) = phases.get(stream.below(2 * phases.len() as u64) as usize) {
                (chosen.change)(scenario);
            }
            if of.property == PropertyKind::Invariant && stream.below(4) == 0 {
                double_faults(scenario);
            }
        }

        if stream.below(4) != 0 {
            fix_all(scenario, &mut stream);
        }
        for _ in 0..stream.below(4) {
            shift(scenario, of.property, &mut stream);
        }
    })
}

/// Doubles the numeric parameters of all faults, such as the factor of `slow_disk`, to make the
/// failure more likely. For example, a disk that is twice as slow gives another fault twice as long
/// to interrupt a write.
fn double_faults(scenario: &mut ScenarioNode) {
    let Some(faults) = scenario.get_mut(ScenarioKeys::FAULT) else { return };
    faults.change_all(&mut |node| {
        if let (Kind::Number(_, most), Ok(number)) = (node.kind, inline(node).parse::<u64>()) {
            node.form = NodeForm::Bare(number.saturating_mul(2).min(most).to_string());
        }
    });
}

/// Replaces every range in the scenario with a single value from that range, and sets some
/// probabilities to 100%.
///
/// All ranges are replaced at once because a race condition is reproducible only if none of its
/// timings is random.
fn fix_all(scenario: &mut ScenarioNode, stream: &mut RngStream) {
    for path in random_values(scenario) {
        let mut values = fixed_values(scenario.at(&path));
        if let Some((low, high)) = ends_of(scenario.at(&path)) {
            let mut any = || stream.between(0, high - low) >> stream.below(3);
            let round = |more: u64| exactly(low + more - more % grain_within(more / 16));
            values.extend([any(), any(), any()].map(round));
        }
        if let Some(value) = values.get(stream.below(values.len().max(2) as u64) as usize) {
            scenario.at_mut(&path).form = NodeForm::Text(value.clone());
        }
    }
}
