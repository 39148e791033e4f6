//! Tells the hosts that others depend on from those that are only clients.

use winstorm_base::SortedSet;
use winstorm_scenario::observation::serving::is_server;
use winstorm_scenario::{NamesWanted, Plan, RelaysRequests, ServiceRole};
use winstorm_sim::HostId;

/// The largest number of hosts with a role on their subnet that are treated as individual servers.
const NAMED_PEERS_MAX: usize = 8;

/// A host, or several that are treated alike.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Actor {
    Server(HostId),
    /// Any of many hosts that can hold a role among the hosts of their own subnet.
    Peer,
    Client,
}

/// Returns how a study treats each host of `plan`.
pub(crate) fn actors(plan: &Plan) -> Vec<Actor> {
    let servers = serving_hosts(plan);
    let actor = |host: HostId| {
        if host.index() >= plan.host_count() {
            // The host runs the services of a router, and fails only with it.
            Actor::Client
        } else if servers.contains(&host) {
            Actor::Server(host)
        } else if plan.has_role(host, ServiceRole::SubnetPeer) {
            Actor::Peer
        } else {
            Actor::Client
        }
    };

    let mut all = Vec::from_iter(plan.host_refs().map(actor));
    if all.iter().filter(|actor| **actor == Actor::Peer).count() <= NAMED_PEERS_MAX {
        for (host, actor) in plan.host_refs().zip(&mut all) {
            if *actor == Actor::Peer {
                *actor = Actor::Server(host);
            }
        }
    }
    all
}

/// Returns the servers, cluster nodes, resolvers and relays of `plan`.
pub(crate) fn serving_hosts(plan: &Plan) -> SortedSet<HostId> {
    let mut servers = SortedSet::new();
    for (id, host) in plan.host_refs().zip(&plan.hosts) {
        if is_server(host) || plan.has_role(id, ServiceRole::Resolver) {
            servers.insert(id);
        }
    }
    for service in &plan.installed {
        if service.what.facts.has::<RelaysRequests>() {
            servers.extend(service.hosts.iter().copied());
        }
    }
    servers
}

/// Returns the computer names that are wanted only in workloads whose hosts mostly look up each other. A file
/// server is no workstation, even if it looks up names too.
pub(crate) fn workstation_names(plan: &Plan) -> SortedSet<String> {
    let mut workstations = SortedSet::new();
    let mut others = SortedSet::new();
    for workload in plan.workloads.iter().map(|entry| &entry.workload) {
        let asking = SortedSet::from_iter(
            workload.hosts.iter().map(|host| &plan.hosts[host.index()].computer),
        );
        let names = workload.facts.of().flat_map(|NamesWanted(names)| names);
        let wanted = SortedSet::from_iter(names.map(|name| name.text_in(plan.code_page)));
        let is_mutual =
            2 * wanted.iter().filter(|name| asking.contains(name)).count() > asking.len();
        for name in wanted {
            if is_mutual && asking.contains(&&name) {
                workstations.insert(name);
            } else {
                others.insert(name);
            }
        }
    }
    workstations.retain(|name| !others.contains(name));
    workstations
}
