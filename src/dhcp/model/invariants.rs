//! Invariants that DHCP servers and clients must maintain under any faults, checked by
//! `invariants_hold`.

use super::addressing::owner_of;
use super::checks::DhcpSetup;
use super::client::{ClientProtocolEvent, lease_of};
use super::server::{LeasesRead, ServerService, server_of};
use crate::{ClientId, DhcpServer, HardwareAddress, Lease, ServerEvent};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, WallTime};
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::{Checking, History, Invariant, InvariantSet, Recording, Setup};
use winstorm_sim::{HostEvent, HostEventKind, HostId};

/// A DHCP server must still know every lease that it has granted after it restarts (RFC 2131
/// section 3.1).
const LEASE_KEPT: Invariant = Invariant {
    name: "lease-kept",
    description: "a DHCP server still has every lease that it granted after a restart",
};
/// A DHCP server must not lease an address to two clients at once (RFC 2131 sections 1.6 and
/// 4.3.2).
const ONE_LEASE: Invariant = Invariant {
    name: "one-lease",
    description: "a DHCP server leases an address to only one client at a time",
};
/// A DHCP server must not offer an address that it recently found to be in use by another host (RFC
/// 2131 section 4.3.3).
const BAD_ADDRESS_RESTS: Invariant = Invariant {
    name: "bad-address-rests",
    description: "a DHCP server does not offer an address that it recently found to be in use",
};
/// A host must stop using an address when its lease expires (RFC 2131 section 4.4.5).
const LEASED_ONLY: Invariant = Invariant {
    name: "leased-only",
    description: "no host uses an address after its lease has expired",
};

/// The tolerance for time comparisons, since leases are counted in whole seconds and clocks drift.
const SLACK: SimDuration = SimDuration::from_secs(5);

pub(super) static INVARIANT_SETS: &[InvariantSet] = &[
    InvariantSet {
        invariants: &[LEASE_KEPT, ONE_LEASE, BAD_ADDRESS_RESTS],
        apply_to: |plan| DhcpSetup.is_used_by(plan),
        checking: Checking::OnRequest,
        ledger: Some(|| Box::<LeaseChecker>::default()),
    },
    InvariantSet {
        invariants: &[LEASED_ONLY],
        apply_to: |plan| DhcpSetup.is_used_by(plan),
        checking: Checking::OnRequest,
        ledger: Some(|| Box::<ExpiryChecker>::default()),
    },
];

/// Checks the invariants of DHCP servers by recording the leases that each server reports. The map
/// is keyed by the server's host. A clustered server is keyed by the first node of its cluster.
#[derive(Clone, Default)]
struct LeaseChecker(SortedMap<HostId, LeaseLedger>);

/// The leases and bad addresses that a server has reported and not withdrawn.
#[derive(Clone, Default)]
struct LeaseLedger {
    /// The client to which each address was leased, and when.
    leased: SortedMap<Ipv4Addr, (HardwareAddress, SimTime)>,
    /// The latest address of each client.
    latest: SortedMap<HardwareAddress, Ipv4Addr>,
    /// The addresses that the server found to be in use by an unknown host. Each entry holds the
    /// time of the discovery, and the time by the server's clock until which the address must not
    /// be offered.
    bad: SortedMap<Ipv4Addr, (SimTime, WallTime)>,
}

impl History for LeaseChecker {
    fn record(&mut self, host_event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let &HostEvent { at, host, kind: what } = host_event;
        let Some(service) = run.world.host(host).service::<ServerService>() else { return };
        let cluster = run.plan.failover_set_of(host).filter(|_| service.is_clustered);
        let ledger = self.0.entry(cluster.map_or(host, |of| of.hosts[0])).or_default();
        if let Some(since) = what.disk_lost_since().filter(|_| cluster.is_none()) {
            ledger.leased.retain(|_, (_, granted)| *granted < since);
        }
        let Some(server) = server_of(run.world.host(host)) else { return };
        let (name, wall) = (run.name_of(host), run.world.host(host).wall(at));
        if let Some(LeasesRead) = what.protocol_event() {
            // Bad addresses may be lost in a restart, because the server does not wait for them to
            // become durable.
            ledger.bad.clear();
            if !ledger.leased.is_empty() {
                run.checked(LEASE_KEPT);
            }
            let lost = ledger.leased.extract_if(.., |&of, to| !is_leased_to(server, of, to.0));
            for (address, (to, then)) in lost {
                let to = client_name(to, run);
                let what = format!(
                    "{name} has lost the lease of {address}, which it granted to {to} at {then}"
                );
                run.violated(Violation::of(LEASE_KEPT, at, what));
            }
        }
        match what.protocol_event().copied() {
            Some(ServerEvent::Leased { address, client, .. }) => {
                run.checked(ONE_LEASE);
                if let Some((first, then)) = ledger.lease(server, address, client, at) {
                    let [first, second] = [first, client].map(|one| client_name(one, run));
                    let what = format!(
                        "{name} leases {address} to {second}, but already leased it to \
                             {first} at {then}"
                    );
                    run.violated(Violation::of(ONE_LEASE, at, what));
                }
            }
            Some(ServerEvent::Offered { address, client }) => {
                if let Some((then, until)) = ledger.bad.remove(&address)
                    && wall + SLACK < until
                {
                    let to = client_name(client, run);
                    let what = format!(
                        "{name} offers {address} to {to}, although it found the address in \
                             use at {then}"
                    );
                    run.violated(Violation::of(BAD_ADDRESS_RESTS, at, what));
                }
            }
            Some(ServerEvent::InUse { address, .. }) => {
                run.checked(BAD_ADDRESS_RESTS);
                ledger.leased.remove(&address);
                ledger.bad.insert(address, (at, wall + service.config.profile.bad_for));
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

impl LeaseLedger {
    /// Records a lease. If another client already holds the address, returns that client and the
    /// time of its lease.
    fn lease(
        &mut self,
        server: &DhcpServer,
        address: Ipv4Addr,
        client: HardwareAddress,
        at: SimTime,
    ) -> Option<(HardwareAddress, SimTime)> {
        if let Some(former) = self.latest.insert(client, address).filter(|&it| it != address) {
            self.may_have_ended(server, former);
        }
        // The lease may have ended while its reply was waiting for the disk.
        if !is_leased_to(server, address, client) {
            return None;
        }
        self.leased.insert(address, (client, at)).filter(|before| before.0 != client)
    }

    fn may_have_ended(&mut self, server: &DhcpServer, address: Ipv4Addr) {
        if self.leased.get(&address).is_some_and(|to| !is_leased_to(server, address, to.0)) {
            self.leased.remove(&address);
        }
    }
}

fn is_leased_to(server: &DhcpServer, address: Ipv4Addr, client: HardwareAddress) -> bool {
    let holder = server.lease_at(address).and_then(|lease| lease.holder.as_ref());
    holder.is_some_and(|holder| holder.client == ClientId::from_hardware(client))
}

fn client_name(client: HardwareAddress, run: &Recording<'_>) -> String {
    owner_of(client.as_bytes(), run.plan).unwrap_or_else(|| "a client".into())
}

/// Checks that hosts stop using their addresses when their leases expire.
#[derive(Clone, Default)]
struct ExpiryChecker {
    /// The lease of each running host. An entry holds the leased address, the lease's expiry in
    /// simulated time, and the same expiry by the host's own clock.
    leases: SortedMap<HostId, (Ipv4Addr, SimTime, WallTime)>,
    /// The hosts in `leases`, ordered by expiry.
    ends: SortedSet<(SimTime, HostId)>,
}

impl History for ExpiryChecker {
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let &HostEvent { at, host, kind: what } = event;
        let uses_lease = match (what, what.protocol_event()) {
            (HostEventKind::Paused(false), _)
            | (_, Some(ClientProtocolEvent::Has(..) | ClientProtocolEvent::Carried(true))) => true,
            (HostEventKind::Paused(true) | HostEventKind::Down(_), _) | (_, Some(_)) => false,
            _ => return,
        };
        if let Some((_, end, _)) = self.leases.remove(&host) {
            self.ends.remove(&(end, host));
        }
        let machine = run.world.host(host);
        let lease = lease_of(machine).filter(|lease| lease.duration_secs != Lease::INFINITE);
        if uses_lease && let Some(lease) = lease {
            let by_clock = lease.obtained + SimDuration::from_secs(lease.duration_secs.into());
            let end = at + SimDuration(by_clock.0.saturating_sub(machine.wall(at).0));
            self.leases.insert(host, (lease.address, end, by_clock));
            self.ends.insert((end, host));
            run.set_deadline(end + SLACK);
            run.checked(LEASED_ONLY);
        }
    }

    fn on_deadline(&mut self, run: &mut Recording<'_>) {
        let now = run.now;
        while let Some(&(end, host)) = self.ends.first().filter(|first| first.0 + SLACK <= now) {
            self.ends.pop_first();
            // Setting the host's clock back legitimately extends its lease.
            if let Some((address, _, by_clock)) = self.leases.remove(&host)
                && run.world.host(host).wall(now) >= by_clock + now.since(end)
            {
                let name = run.name_of(host);
                let what =
                    format!("{name} still uses {address}, although its lease expired at {end}");
                run.violated(Violation::of(LEASED_ONLY, end + SLACK, what));
            }
        }
    }
}
