//! Estimates the memory of the WINS servers in a plan.

use crate::keys::nbt::plan::{AdditionalNames, NbtPlanExt};
use crate::keys::servers::WinsPlanExt;
use petgraph::unionfind::UnionFind;
use winstorm_scenario::{MemoryUse, WorldPlan};
use winstorm_sim::HostId;

/// The usual number of unique names of a host, and of records for one static mapping.
const NAMES_EACH: u64 = 3;

// The estimated memory for one item of each kind.
const SERVER_BYTES: u64 = 75_000;
const ADDITIONAL_NAME_BYTES: u64 = 140;
const PARTNER_BYTES: u64 = 4000;
const SERVER_PAIR_BYTES: u64 = 1000;
const NAME_BYTES: u64 = 130;
const RECORD_BYTES: u64 = 70;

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
    let mut connected = UnionFind::new(servers.len());
    let mut partners = 0;
    for (index, wins) in settings.clone() {
        for partner in wins.pull_from.iter().filter_map(|pull| index_of(pull.host)) {
            connected.union(index, partner);
            partners += 1;
        }
    }

    let set_of = connected.into_labeling();
    let mut sets = vec![Replicas::default(); servers.len()];
    for (index, wins) in settings {
        let mut mappings = wins.statics.len();
        for file in &wins.static_files {
            mappings += file.text.split(|&byte| byte == b'\n').count();
        }
        let set = &mut sets[set_of[index]];
        set.servers += 1;
        set.records += NAMES_EACH * mappings as u64;
    }

    // A lease may name any server. Assume one with the most replicas.
    let largest = (0..sets.len()).max_by_key(|&set| sets[set].servers);
    let additional = plan.parts.of::<AdditionalNames>();
    for (first, hosts) in plan.by_group() {
        let Some(nbt) = plan.nbt_of(first) else { continue };
        let own = nbt.server_hosts.iter().flatten().find_map(|&host| index_of(host));
        let leased = if hosts[0].obtains_address { largest } else { None };
        if let Some(set) = own.map(|index| set_of[index]).or(leased) {
            let more = additional.get(first.index()).map_or(0, |names| names.extra.len()) as u64;
            sets[set].records += (NAMES_EACH + more) * hosts.len() as u64;
        }
    }

    let additional_names = additional.iter().map(|names| names.extra.len() as u64).sum();
    let pairs = sets.iter().map(|set| set.servers.pow(2)).sum();
    let names = sets.iter().map(|set| set.records).sum();
    let records = sets.iter().map(|set| set.servers * set.records).sum();
    vec![
        MemoryUse::new("WINS servers", servers.len() as u64, SERVER_BYTES),
        MemoryUse::new("additional names", additional_names, ADDITIONAL_NAME_BYTES),
        MemoryUse::new("replication partners", partners, PARTNER_BYTES),
        MemoryUse::new("pairs of replicating WINS servers", pairs, SERVER_PAIR_BYTES),
        MemoryUse::new("registered names", names, NAME_BYTES),
        MemoryUse::new("WINS records on all servers", records, RECORD_BYTES),
    ]
}
