//! The part of the WINS servers in a survival table.

use crate::keys::servers::WinsPlanExt;
use winstorm_scenario::{Plan, Resilience};

/// Returns the time that a survival table must allow for the first replication, and the partners that
/// are notified. The topology has the partners that a server pulls from.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    /// The number of pulls from a spoke over two hubs to another spoke.
    const HOPS_MAX: u64 = 3;
    let servers = Vec::from_iter(plan.host_refs().filter_map(|host| plan.wins_of(host)));
    let pulls = servers.iter().flat_map(|server| &server.pull_from);
    let interval = pulls.filter_map(|pull| pull.settings.interval).max().unwrap_or_default();
    let hops = (servers.len() as u64).saturating_sub(1).min(HOPS_MAX);
    let notified = servers.iter().flat_map(|server| &server.push_to);
    let safeguards = notified.map(|_| "notified WINS partner".to_string()).collect();
    Resilience { replication_time: interval * hops, safeguards, ..Resilience::default() }
}
