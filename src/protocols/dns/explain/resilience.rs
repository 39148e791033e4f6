//! The part of DNS in a survival table.

use crate::keys::plan::DnsPlanExt;
use winstorm_language::document::quoted_list;
use winstorm_scenario::{Lifetime, Plan, Resilience};

/// Returns the step that empties the DNS caches of the users and of the servers, for a survival table,
/// and the replicas of the zones.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    let mut all = Resilience::default();
    for zone in plan.dns_servers().flat_map(|(_, server)| server.zones.iter()) {
        all.safeguards.extend(zone.replicas.iter().map(|_| "replica of a zone".to_string()));
    }

    let mut hosts = plan.users();
    hosts.retain(|&host| plan.resolver_of(host).is_some());
    if hosts.is_empty() {
        return all;
    }
    let resolvers = hosts.iter().filter_map(|&host| plan.resolver_of(host));
    let longest_cached = resolvers.map(|resolver| resolver.profile.cache_life).max();
    let servers = Vec::from_iter(plan.dns_servers().map(|(host, _)| host));
    hosts.extend(servers.iter().copied());
    // A lookup can fill a cache again between the flush and the failure. Programs need no long run for that,
    // because they also connect with empty caches.
    if let Some(time) = longest_cached.filter(|_| plan.has_lookups()) {
        let clients = hosts.iter().copied().collect();
        all.lifetime = Some(Lifetime { time, servers, clients, renew_alike: |_, _, _| true });
    }
    let names = quoted_list(hosts.iter().map(|&host| plan.name_of(host)));
    all.cache_flushes.push(format!("flush_dns = {names}"));
    all
}
