//! The part of the NetBT clients in a survival table.

use crate::keys::nbt::plan::NbtPlanExt;
use winstorm_language::document::quoted_list;
use winstorm_scenario::{Plan, Resilience};

/// Returns the step that empties the NetBIOS name caches of the users, for a survival table.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    let mut hosts = plan.users();
    hosts.retain(|&host| plan.nbt_of(host).is_some());
    if hosts.is_empty() {
        return Resilience::default();
    }
    let names = quoted_list(hosts.iter().map(|&host| plan.name_of(host)));
    Resilience { cache_flushes: vec![format!("reload_cache = {names}")], ..Resilience::default() }
}
