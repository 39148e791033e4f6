//! Finds the name servers between which a failure stops replication.
//!
//! No name need change after a failure, so lookups cannot show this harm. The plugin says instead where a new
//! name would travel, and only what it would reach without the failure counts.

use super::setting::Setting;
use crate::run::RunOptions;
use crate::studies::comparison::Outage;
use crate::studies::results::survival::{
    Column, ColumnKind, Outcome, ReplicationGap, RowCaveat, Survival,
};
use crate::studies::runner::{TrialError, TrialRunner};
use std::sync::Arc;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SimTime, SortedMap, SortedSet, sorted_by_key};
use winstorm_scenario::metrics::CaveatKind;
use winstorm_scenario::{FindReplication, Plan, ReplicatingServer};
use winstorm_sim::World;

/// Returns the servers at the `time` of a run of `plan`, or none if there is no way to `find` them.
pub(super) fn at(
    time: SimTime,
    plan: &Arc<Plan>,
    find: Option<FindReplication>,
    runner: &TrialRunner<'_>,
) -> Result<Vec<ReplicatingServer>, TrialError> {
    let mut servers = Vec::new();
    if let Some(find) = find {
        let mut at_end = |world: &World| servers = find(plan, world, time);
        let options =
            RunOptions { until: Some(time), at_end: Some(&mut at_end), ..RunOptions::default() };
        runner.run("", plan, options)?;
    }
    Ok(servers)
}

/// Returns the column of replication, if some of the `usual` servers replicate.
pub(super) fn column(usual: &[ReplicatingServer]) -> Option<Column> {
    usual.iter().any(|server| !server.reaches.is_empty()).then(|| Column {
        kind: ColumnKind::Replication,
        name: "replication".into(),
        description: pluralize(usual.len() as u64, "name server"),
    })
}

/// Fills the column of replication, if there is one. The `usual` servers are those without the failure.
pub(super) fn enter(
    servers: &[ReplicatingServer],
    usual: &[ReplicatingServer],
    setting: &Setting,
    outcome: &mut Outcome,
) {
    let Some(column) = setting.columns_of(ColumnKind::Replication).next() else { return };
    assert_eq!(servers.len(), usual.len(), "a failure does not change the list of servers");
    let stopped = gaps(servers, |from, to| {
        usual[from].reaches.contains(&to) && !servers[from].reaches.contains(&to)
    });
    outcome.outages[column] = if !stopped.is_empty() {
        outcome.losses.insert(0, format!("new names no longer travel {}", describe(&stopped)));
        Outage::Endless
    } else if servers.iter().any(|server| server.is_up) {
        Outage::None
    } else {
        outcome.losses.insert(0, "no name server is left".into());
        // The harm to clients is the better verdict, but they may all be lost too.
        if outcome.verdict == Survival::Survives { Outage::Endless } else { Outage::HostsLost }
    };
    outcome.verdict = Survival::of(&outcome.outages, &setting.columns);
    outcome.replication_gaps = stopped;

    let unscheduled = gaps(servers, |from, to| {
        usual[from].reaches_on_schedule.contains(&to)
            && servers[from].reaches.contains(&to)
            && !servers[from].reaches_on_schedule.contains(&to)
    });
    if !unscheduled.is_empty() {
        let text = format!(
            "New names travel {} only after a notification, which a server with few changes never sends.",
            describe(&unscheduled)
        );
        outcome.caveats.push(RowCaveat { kind: CaveatKind::WorseVerdict, text });
    }
}

/// Groups the pairs of indices into `servers` that are up, and for which `is_cut(from, to)` holds.
fn gaps(
    servers: &[ReplicatingServer],
    is_cut: impl Fn(usize, usize) -> bool,
) -> Vec<ReplicationGap> {
    let up = Vec::from_iter((0..servers.len()).filter(|&index| servers[index].is_up));
    let mut sources: SortedMap<Vec<usize>, Vec<usize>> = SortedMap::new();
    for &from in &up {
        let targets = Vec::from_iter(up.iter().copied().filter(|&to| is_cut(from, to)));
        if !targets.is_empty() {
            sources.entry(targets).or_default().push(from);
        }
    }
    let names = |all: &[usize]| all.iter().map(|&index| servers[index].name.clone()).collect();
    let groups = sorted_by_key(&sources, |(_, from)| (from.len(), from[0]));
    groups
        .into_iter()
        .map(|(to, from)| ReplicationGap { from: names(from), to: names(to) })
        .collect()
}

/// Returns a phrase such as `between a and (b, c)`, or `from a to b` if only one direction is concerned.
fn describe(gaps: &[ReplicationGap]) -> String {
    let group = |names: &[String]| match names {
        [name] => name.clone(),
        _ => format!("({})", abbreviate_list(names)),
    };
    let all = SortedSet::from_iter(gaps.iter().flat_map(|gap| &gap.from));
    let is_cut_from_all_others =
        |gap: &ReplicationGap| SortedSet::from_iter(gap.from.iter().chain(&gap.to)) == all;
    if !gaps.iter().all(is_cut_from_all_others) {
        return abbreviate_list(
            gaps.iter().map(|gap| format!("from {} to {}", group(&gap.from), group(&gap.to))),
        );
    }
    match gaps {
        [one, other] => format!("between {} and {}", group(&one.from), group(&other.from)),
        _ => {
            let groups = abbreviate_list(gaps.iter().map(|gap| group(&gap.from)));
            format!("between {} groups of servers: {groups}", gaps.len())
        }
    }
}
