//! The part of the NetBT clients in a survival table.

use super::sparse_lookups::sparse_lookups;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::machines::nbt::RetryPolicy;
use winstorm_language::document::quoted_list;
use winstorm_scenario::{Margin, Plan, Resilience};

/// Returns the step that empties the NetBIOS name caches of the users, for a survival table, and the
/// time for which each group of them waits for a server.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    let mut hosts = plan.users();
    hosts.retain(|&host| plan.nbt_of(host).is_some());
    let mut all = Resilience { sparse_workloads: Some(sparse_lookups), ..Resilience::default() };
    if hosts.is_empty() {
        return all;
    }
    let names = quoted_list(hosts.iter().map(|&host| plan.name_of(host)));
    all.cache_flushes.push(format!("reload_cache = {names}"));

    let mut hosts = Vec::from_iter(hosts);
    hosts.dedup_by_key(|host| plan.hosts[host.index()].group);
    for host in hosts {
        let Some(nbt) = plan.nbt_of(host) else { continue };
        all.margins.push(Margin {
            subject: "the longest round trip with which a client can use a WINS server".into(),
            scope: plan.group_of(host).template.clone(),
            time: RetryPolicy::ProgramQuery.total_wait(&nbt.profile),
        });
    }
    all
}
