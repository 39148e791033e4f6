//! The part of DNS in a survival table.

use crate::keys::plan::DnsPlanExt;
use winstorm_language::document::quoted_list;
use winstorm_scenario::{Plan, Resilience};

/// Returns the step that empties the DNS caches of the users and of the servers, for a survival table.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    let mut hosts = plan.users();
    hosts.retain(|&host| plan.resolver_of(host).is_some());
    if hosts.is_empty() {
        return Resilience::default();
    }
    hosts.extend(plan.dns_servers().map(|(host, _)| host));
    let names = quoted_list(hosts.iter().map(|&host| plan.name_of(host)));
    Resilience { cache_flushes: vec![format!("flush_dns = {names}")], ..Resilience::default() }
}
