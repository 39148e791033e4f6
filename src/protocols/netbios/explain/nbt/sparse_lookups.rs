//! Thins out the workloads of lookups, for a run of a survival table that lasts for weeks.

use crate::host::nbt_events::LookupTarget;
use crate::keys::nbt::lookups::LOOKUPS;
use crate::keys::nbt::possible_holders::LookedUpNames;
use winstorm_base::SimDuration;
use winstorm_language::document::{quoted_list, write_value};
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::{Edit, Plan, path_of};
use winstorm_sim::HostId;
use winstorm_wire::Suffix;

/// The number of pairs of a host and a name above which a few hosts stand for those with the same keys.
const PAIRS_MAX: usize = 100;
/// The number of lookups that a workload aims at.
const LOOKUPS_WANTED: u64 = 2_500;
/// The least and the greatest number of times that each host asks for each name.
const ROUNDS_MIN: u64 = 32;
const ROUNDS_MAX: u64 = 1_000;

/// See [`Resilience::sparse_workloads`](winstorm_scenario::Resilience::sparse_workloads). The hosts ask for
/// their names in turn and past their caches, so that none is missed.
pub(crate) fn sparse_lookups(plan: &Plan, length: SimDuration) -> Vec<Edit> {
    let mut edits = Vec::new();
    for entry in &plan.workloads {
        let Some(LookedUpNames(targets)) = entry.workload.facts.of().next() else { continue };
        let (mut hosts, mut targets) = (entry.workload.hosts.clone(), targets.clone());
        if hosts.len() * targets.len() > PAIRS_MAX {
            hosts = first_and_last(&hosts, |&host| Some(host), plan);
            targets = first_and_last(&targets, |target| target.host, plan);
        }
        let pairs = (hosts.len() * targets.len()).max(1) as u64;
        let rounds = (LOOKUPS_WANTED / pairs).clamp(ROUNDS_MIN, ROUNDS_MAX);
        let every = (length.secs() / rounds / targets.len().max(1) as u64).max(1);

        let names = Vec::from_iter(targets.iter().map(|target| name_of(target, plan)));
        let mut keys = format!(
            "hosts = {}, names = {}, every = \"{every}s\", distribution = \"fixed\", in_turn = true, \
             cache = false",
            quoted_list(hosts.iter().map(|&host| plan.name_of(host))),
            quoted_list(names.iter().map(String::as_str)),
        );
        let path = path_of(&[ScenarioKeys::WORKLOAD, &entry.name, LOOKUPS.name].map(String::from));
        for key in ["by", "from"] {
            if let Some(value) = plan.source.get(&format!("{path}.{key}")) {
                keys += &format!(", {key} = {}", write_value(value));
            }
        }
        edits.push(Edit::set(path, format!("{{ {keys} }}")));
    }
    edits
}

/// Keeps the first and the last of each series of `items` whose hosts have the same keys. There are two,
/// because one may be the host that fails.
fn first_and_last<T: Copy>(items: &[T], host_of: fn(&T) -> Option<HostId>, plan: &Plan) -> Vec<T> {
    let group_of = |item: &T| host_of(item).map(|host| plan.hosts[host.index()].group);
    let mut kept = Vec::new();
    for series in
        items.chunk_by(|one, next| group_of(one).is_some() && group_of(one) == group_of(next))
    {
        kept.push(series[0]);
        kept.extend(series[1..].last());
    }
    kept
}

fn name_of(target: &LookupTarget, plan: &Plan) -> String {
    match target.host {
        Some(owner) if target.name.suffix() == Suffix::SERVER && target.resource.is_none() => {
            plan.name_of(owner).into()
        }
        _ => target.name.to_string(),
    }
}
