//! Tells the hosts that others depend on from those that are only clients.

use winstorm_base::SortedSet;
use winstorm_scenario::observation::serving::is_server;
use winstorm_scenario::{Plan, RelaysRequests, ServiceRole};
use winstorm_sim::HostId;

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
