//! The guess that all DNS servers have the same data.

use super::{Guess, Guesser};
use crate::facts::{Export, MachineRef};
use std::net::Ipv4Addr;

impl Guesser<'_> {
    /// In the scenario, the first DNS server has all zones and the others forward to it. Only the
    /// NS records of the zone files confirm that a server has the same data.
    pub(super) fn dns_data(&self, exports: &[Export]) -> Guess {
        let network = self.network;
        let zones = || exports.iter().flat_map(|it| &it.zones).filter(|it| it.at.line > 0);
        let has_all_zones = |server: &Ipv4Addr| {
            let own = network.machines[server].computer.map(|it| it.text_in(network.code_page));
            let is_own = |name: &String| match MachineRef::of(name) {
                Some(MachineRef::Name(name)) => own.as_deref() == Some(&*name),
                _ => false,
            };
            zones().all(|it| it.servers.iter().any(is_own))
        };
        let others = network.dns_servers.iter().skip(1).copied();
        let unconfirmed = Vec::from_iter(others.filter(|it| !has_all_zones(it)));
        let clients = self.clients(|address, _| {
            let first = network.options_at(address).dns.and_then(|it| it.first().copied());
            first.is_some_and(|it| unconfirmed.contains(&network.primary_address(it)))
        });
        let path = |server| format!("host.{}.dns_server.forwarders", network.machines[server].id);
        let changes = unconfirmed.iter().map(|it| (path(it), String::new())).collect();
        let settled_by = "`nslookup NAME SERVER` for each DNS server";
        Guess { clients, ..Guess::new("whether all DNS servers have the same data", settled_by) }
            .or("the client's DNS server cannot resolve the zone", changes)
    }
}
