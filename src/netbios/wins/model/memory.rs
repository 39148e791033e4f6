//! Estimates the memory of the WINS servers in a plan.

use super::plan::WinsPlanExt;
use crate::nbt::model::plan::{AdditionalNames, NbtPlanExt};
use petgraph::unionfind::UnionFind;
use winstorm_scenario::{MemoryUse, WorldPlan};
use winstorm_sim::HostId;

/// The usual number of unique names of a host, and of records for one static mapping.
const NAMES_EACH: u64 = 3;

/// The servers that replicate with each other, directly or not, and so hold the same records.
#[derive(Copy, Clone, Default)]
struct Replicas {
    servers: u64,
    records: u64,
}

/// Lists what the WINS servers hold once they have replicated all records.
pub(crate) fn wins_memory(plan: &WorldPlan) -> Vec<MemoryUse> {
    let servers = Vec::from_iter(plan.wins_servers());
    let index_of = |host: HostId| servers.binary_search(&plan.server_on(host)?).ok();
    let settings = servers.iter().filter_map(|&server| plan.wins_of(server)).enumerate();
    let (mut connected, mut partners) = (UnionFind::new(servers.len()), 0);
    for (index, wins) in settings.clone() {
        for partner in wins.pull_from.iter().filter_map(|pull| index_of(pull.host)) {
            connected.union(index, partner);
            partners += 1;
        }
    }
    let set_of = connected.into_labeling();
    let mut sets = vec![Replicas::default(); servers.len()];
    for (index, wins) in settings {
        let files = wins.static_files.iter().map(|file| file.text.split(|&it| it == b'\n').count());
        sets[set_of[index]].servers += 1;
        sets[set_of[index]].records +=
            NAMES_EACH * (wins.statics.len() + files.sum::<usize>()) as u64;
    }
    // A lease may name any server. Assume one with the most replicas.
    let largest = (0..sets.len()).max_by_key(|&set| sets[set].servers);
    let additional = plan.parts.of::<AdditionalNames>();
    for (first, hosts) in plan.by_group() {
        let Some(nbt) = plan.nbt_of(first) else { continue };
        let own = nbt.server_hosts.iter().flatten().find_map(|&host| index_of(host));
        let leased = largest.filter(|_| hosts[0].obtains_address);
        if let Some(set) = own.map(|index| set_of[index]).or(leased) {
            let more = additional.get(first.index()).map_or(0, |it| it.extra.len()) as u64;
            sets[set].records += (NAMES_EACH + more) * hosts.len() as u64;
        }
    }
    let total = |count: fn(&Replicas) -> u64| sets.iter().map(count).sum();
    vec![
        MemoryUse::new("WINS servers", servers.len() as u64, 75_000),
        MemoryUse::new(
            "additional names",
            additional.iter().map(|it| it.extra.len() as u64).sum(),
            140,
        ),
        MemoryUse::new("replication partners", partners, 4000),
        MemoryUse::new("pairs of replicating WINS servers", total(|it| it.servers.pow(2)), 1000),
        MemoryUse::new("registered names", total(|it| it.records), 130),
        MemoryUse::new("WINS records on all servers", total(|it| it.servers * it.records), 70),
    ]
}
