//! Tells the hosts that others depend on from those that are only clients.

use winstorm_base::SortedSet;
use winstorm_scenario::observation::serving::is_server;
use winstorm_scenario::{Plan, RelaysRequests, ServiceRole};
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
