//! The lookups that a survival table assumes if the scenario has none.

use crate::keys::nbt::plan::NbtPlanExt;
use winstorm_language::document::quoted_list;
use winstorm_scenario::{Plan, Resilience};

/// Offers a workload in which a sample of the hosts with NetBT look up each other's names.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    const HOSTS_MAX: usize = 200;
    const LOOKUPS_PER_HOST: u64 = 200;
    let all = Vec::from_iter(plan.host_refs().filter(|&host| plan.nbt_of(host).is_some()));
    let sample = all.iter().step_by(all.len().div_ceil(HOSTS_MAX).max(1));
    let hosts = quoted_list(sample.map(|&host| plan.name_of(host)));
    let every = (plan.duration.secs() / LOOKUPS_PER_HOST).max(1);
    let keys = format!("hosts = {hosts}, names = {hosts}, every = \"{every}s\", cache = false");
    let assumed_lookups =
        (all.len() > 1).then(|| format!("{{ lookups = {{ {keys} }}, estimated = true }}"));
    Resilience { assumed_lookups, ..Resilience::default() }
}
