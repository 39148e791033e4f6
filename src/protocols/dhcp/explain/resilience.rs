//! The part of DHCP in a survival table.

use crate::keys::setup::{RelayFact, ServerFact, facts};
use winstorm_scenario::{Lifetime, Plan, Resilience};

/// Returns the longest lease that ends, and the servers and relay agents on which its renewal depends.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    let scopes = ServerFact::of(plan).flat_map(|(_, server)| &server.scopes);
    let longest = scopes.filter_map(|scope| scope.config.lease).max();
    let mut servers = Vec::from_iter(ServerFact::of(plan).flat_map(|(hosts, _)| hosts).copied());
    servers.extend(facts::<RelayFact>(plan).flat_map(|(hosts, _)| hosts));
    let clients =
        plan.host_refs().filter(|host| plan.hosts[host.index()].obtains_address).collect();
    let lifetime =
        longest.map(|time| Lifetime { time, servers, clients, renew_alike: |_, _, _| true });
    Resilience { lifetime, ..Resilience::default() }
}
