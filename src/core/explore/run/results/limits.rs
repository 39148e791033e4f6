//! Warns of the fixed limits that a run has reached.

use winstorm_scenario::amounts::clock;
use winstorm_scenario::{HostHistory, Plan, describe_hosts};

/// Returns one warning for each limit that has taken effect on any host.
pub(crate) fn limit_warnings(plan: &Plan, hosts: &HostHistory) -> Vec<String> {
    let mut warnings = Vec::new();
    for (limit, reached) in hosts.reached_limits() {
        let who = describe_hosts(plan, &Vec::from_iter(reached.hosts.iter().copied()));
        let first = clock(reached.first);
        warnings.push(format!("{who} reached {limit}, first at {first}: {}", limit.effect));
    }
    warnings
}
