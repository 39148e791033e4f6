//! The leases that servers have granted, against which the invariants of servers are checked.

use super::invariants::{BAD_ADDRESS_RESTS, LEASE_KEPT, ONE_LEASE, SLACK};
use crate::host::addressing::host_of;
use crate::host::server::{LeasesRead, ServerService, server_of};
use crate::machines::client_id::ClientId;
use crate::machines::message::HardwareAddress;
use crate::machines::server::{DhcpServer, ServerEvent};
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap, WallTime};
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::{Plan, Recording};
use winstorm_sim::{HostEvent, HostId, World};

/// The ledger of each server, by [`ledger_key`].
#[derive(Clone, Default)]
pub(crate) struct GrantedLeases(SortedMap<HostId, Ledger>);

/// The leases and bad addresses that a server has reported and not withdrawn.
#[derive(Clone, Default)]
struct Ledger {
    grants: SortedMap<Ipv4Addr, Grant>,
    /// The latest address of each client.
    latest: SortedMap<HardwareAddress, Ipv4Addr>,
    bad: SortedMap<Ipv4Addr, BadAddress>,
}

#[derive(Copy, Clone)]
struct Grant {
    client: HardwareAddress,
    at: SimTime,
}

/// An address that a server found to be in use by an unknown host.
#[derive(Copy, Clone)]
struct BadAddress {
    found: SimTime,
    /// The time by the server's clock until which the address must not be offered.
    until: WallTime,
}

impl GrantedLeases {
    /// Returns the client to which the server on `host` has leased `address`, if any.
    pub(crate) fn holder(
        &self,
        host: HostId,
        address: Ipv4Addr,
        plan: &Plan,
        world: &World,
    ) -> Option<HardwareAddress> {
        let ledger = self.0.get(&ledger_key(host, plan, world))?;
        Some(ledger.grants.get(&address)?.client)
    }

    /// Returns the addresses whose leases the server on `host` has granted, but no longer has.
    pub(crate) fn lost(&self, host: HostId, plan: &Plan, world: &World) -> Vec<Ipv4Addr> {
        match (self.0.get(&ledger_key(host, plan, world)), server_of(world.host(host))) {
            (Some(ledger), Some(server)) => ledger.lost(server),
            _ => Vec::new(),
        }
    }

    #[inline]
    pub(super) fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        // Most events belong to other protocols, and their kind is cheaper to test than their host.
        if event.kind.protocol_event::<ServerEvent>().is_some()
            || event.kind.protocol_event::<LeasesRead>().is_some()
            || event.kind.disk_lost_since().is_some()
        {
            self.update_ledger(event, run);
        }
    }

    fn update_ledger(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let &HostEvent { host, kind, .. } = event;
        let Some(service) = run.world.host(host).service::<ServerService>() else { return };
        let ledger = self.0.entry(ledger_key(host, run.plan, run.world)).or_default();
        // A clustered server keeps its leases on a shared disk.
        if let Some(since) = kind.disk_lost_since()
            && !service.is_clustered
        {
            ledger.grants.retain(|_, grant| grant.at < since);
        }
        let Some(server) = server_of(run.world.host(host)) else { return };
        if let Some(LeasesRead) = kind.protocol_event() {
            ledger.restarted(host, server, run);
        }
        match kind.protocol_event().copied() {
            Some(ServerEvent::Leased { address, client, .. }) => {
                ledger.leased(host, server, address, client, run);
            }
            Some(ServerEvent::Offered { address, client }) => {
                ledger.offered(host, address, client, run);
            }
            Some(ServerEvent::InUse { address, .. }) => {
                run.checked(BAD_ADDRESS_RESTS);
                let until = run.world.host(host).wall(run.now) + service.config.profile.bad_for;
                ledger.grants.remove(&address);
                ledger.bad.insert(address, BadAddress { found: run.now, until });
            }
            Some(
                ServerEvent::Freed { address }
                | ServerEvent::Released { address }
                | ServerEvent::Refused { address, .. },
            ) => ledger.may_have_ended(server, address),
            _ => {}
        }
    }
}

impl Ledger {
    fn lost(&self, server: &DhcpServer) -> Vec<Ipv4Addr> {
        let mut lost = Vec::new();
        for (&address, grant) in &self.grants {
            if !is_leased_to(server, address, grant.client) {
                lost.push(address);
            }
        }
        lost
    }

    fn restarted(&mut self, host: HostId, server: &DhcpServer, run: &mut Recording<'_>) {
        // Bad addresses may be lost in a restart, because the server does not wait for them to
        // become durable.
        self.bad.clear();
        if !self.grants.is_empty() {
            run.checked(LEASE_KEPT);
        }
        for address in self.lost(server) {
            let grant = self.grants.remove(&address).expect("a lost lease was granted");
            let client = simulated_host(grant.client, run.plan);
            let text = format!(
                "{} has lost the lease of {address}, which it granted to {} at {}",
                run.name_of(host),
                client_name(client, run.plan),
                grant.at
            );
            let violation = Violation::of(LEASE_KEPT, run.now, text).since(grant.at);
            run.violated(violation.with_hosts([host]).with_hosts(client).with_object(address));
        }
    }

    fn leased(
        &mut self,
        host: HostId,
        server: &DhcpServer,
        address: Ipv4Addr,
        client: HardwareAddress,
        run: &mut Recording<'_>,
    ) {
        run.checked(ONE_LEASE);
        if let Some(former) = self.latest.insert(client, address)
            && former != address
        {
            self.may_have_ended(server, former);
        }
        // The lease may have ended while its reply was waiting for the disk.
        if !is_leased_to(server, address, client) {
            return;
        }
        let earlier = self.grants.insert(address, Grant { client, at: run.now });
        let Some(earlier) = earlier.filter(|earlier| earlier.client != client) else { return };
        let first = simulated_host(earlier.client, run.plan);
        let second = simulated_host(client, run.plan);
        let text = format!(
            "{} leases {address} to {}, but already leased it to {} at {}",
            run.name_of(host),
            client_name(second, run.plan),
            client_name(first, run.plan),
            earlier.at
        );
        let hosts = [Some(host), second, first].into_iter().flatten();
        let violation = Violation::of(ONE_LEASE, run.now, text).since(earlier.at);
        run.violated(violation.with_hosts(hosts).with_object(address));
    }

    fn offered(
        &mut self,
        host: HostId,
        address: Ipv4Addr,
        client: HardwareAddress,
        run: &mut Recording<'_>,
    ) {
        let Some(bad) = self.bad.remove(&address) else { return };
        if run.world.host(host).wall(run.now) + SLACK >= bad.until {
            return;
        }
        let client = simulated_host(client, run.plan);
        let text = format!(
            "{} offers {address} to {}, although it found the address in use at {}",
            run.name_of(host),
            client_name(client, run.plan),
            bad.found
        );
        let violation = Violation::of(BAD_ADDRESS_RESTS, run.now, text).since(bad.found);
        run.violated(violation.with_hosts([host]).with_hosts(client).with_object(address));
    }

    fn may_have_ended(&mut self, server: &DhcpServer, address: Ipv4Addr) {
        if self
            .grants
            .get(&address)
            .is_some_and(|grant| !is_leased_to(server, address, grant.client))
        {
            self.grants.remove(&address);
        }
    }
}

/// Returns the host that stands for the server on `host`: the first node of the cluster if the
/// server is clustered, or else `host` itself.
fn ledger_key(host: HostId, plan: &Plan, world: &World) -> HostId {
    let service = world.host(host).service::<ServerService>();
    match plan.failover_set_of(host) {
        Some(cluster) if service.is_some_and(|service| service.is_clustered) => cluster.hosts[0],
        _ => host,
    }
}

fn is_leased_to(server: &DhcpServer, address: Ipv4Addr, client: HardwareAddress) -> bool {
    let holder = server.lease_at(address).and_then(|lease| lease.holder.as_ref());
    holder.is_some_and(|holder| holder.client == ClientId::from_hardware(client))
}

/// Returns the host with this hardware address. A corrupted request may name one that no host has.
fn simulated_host(client: HardwareAddress, plan: &Plan) -> Option<HostId> {
    host_of(client.as_bytes()).filter(|host| host.index() < plan.hosts.len())
}

fn client_name(client: Option<HostId>, plan: &Plan) -> &str {
    client.map_or("a client", |host| plan.name_of(host))
}
