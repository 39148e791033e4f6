//! Invariants that DHCP servers and clients must maintain under any faults, checked by
//! `invariants_hold`.

use crate::host::client::{ClientProtocolEvent, lease_of};
use crate::keys::setup::DhcpSetup;
use crate::machines::client::Lease;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, WallTime};
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::observation::serving::ClockChanged;
use winstorm_scenario::{Checking, History, Invariant, InvariantSet, Recording, Setup};
use winstorm_sim::{HostEvent, HostEventKind, HostId};

/// A DHCP server must still know every lease that it has granted after it restarts (RFC 2131
/// section 3.1).
pub(super) const LEASE_KEPT: Invariant = Invariant {
    name: "lease-kept",
    description: "a DHCP server still has every lease that it granted after a restart",
};
/// A DHCP server must not lease an address to two clients at once (RFC 2131 sections 1.6 and
/// 4.3.2).
pub(super) const ONE_LEASE: Invariant = Invariant {
    name: "one-lease",
    description: "a DHCP server leases an address to only one client at a time",
};
/// A DHCP server must not offer an address that it recently found to be in use by another host (RFC
/// 2131 section 4.3.3).
pub(super) const BAD_ADDRESS_RESTS: Invariant = Invariant {
    name: "bad-address-rests",
    description: "a DHCP server does not offer an address that it recently found to be in use",
};
/// A host must stop using an address when its lease expires (RFC 2131 section 4.4.5).
const LEASED_ONLY: Invariant = Invariant {
    name: "leased-only",
    description: "no host uses an address after its lease has expired",
};

/// The tolerance for time comparisons, since leases are counted in whole seconds and clocks drift.
pub(super) const SLACK: SimDuration = SimDuration::from_secs(5);

pub(crate) const INVARIANT_SETS: &[InvariantSet] = &[OF_SERVERS, OF_CLIENTS];

/// The invariants that [`GrantedLeases`](super::GrantedLeases) checks.
pub(super) const OF_SERVERS: InvariantSet = InvariantSet {
    invariants: &[LEASE_KEPT, ONE_LEASE, BAD_ADDRESS_RESTS],
    apply_to: |plan| DhcpSetup.is_used_by(plan),
    checking: Checking::OnRequest,
    ledger: None,
};

const OF_CLIENTS: InvariantSet = InvariantSet {
    invariants: &[LEASED_ONLY],
    apply_to: |plan| DhcpSetup.is_used_by(plan),
    checking: Checking::OnRequest,
    ledger: Some(|| Box::<ExpiryLedger>::default()),
};

/// Checks that hosts stop using their addresses when their leases expire.
///
/// A client computes the rest of its lease from its wall clock, and then sleeps on a timer, which
/// follows its monotonic clock. A jump of the wall clock moves no timer. The client must therefore
/// have given up the address only when the latest timer that it could have set has run out.
#[derive(Clone, Default)]
struct ExpiryLedger {
    /// The finite lease that each host has obtained since its boot and has not lost.
    leases: SortedMap<HostId, HeldLease>,
    /// The values that [`HeldLease::due`] has had, in order.
    checks: SortedSet<(SimTime, HostId)>,
}

#[derive(Clone)]
struct HeldLease {
    address: Ipv4Addr,
    /// The expiry by the host's wall clock.
    expires: WallTime,
    /// The latest reading of the host's monotonic clock that has ever corresponded to `expires`.
    timer_ends: SimTime,
    /// Whether the address is valid on the subnet to which the host is attached.
    is_on_subnet: bool,
    /// The simulated time at which using the address becomes a violation.
    due: SimTime,
}

impl History for ExpiryLedger {
    fn record(&mut self, &HostEvent { host, kind, .. }: &HostEvent<'_>, run: &mut Recording<'_>) {
        match (kind, kind.protocol_event()) {
            (_, Some(ClientProtocolEvent::Has(..))) => self.lease_obtained(host, run),
            (_, Some(&ClientProtocolEvent::Carried(is_on_subnet))) => {
                self.leases.entry(host).and_modify(|lease| lease.is_on_subnet = is_on_subnet);
                self.schedule_check(host, run);
            }
            (HostEventKind::Down(_), _) | (_, Some(_)) => _ = self.leases.remove(&host),
            (HostEventKind::Paused(false), _) => self.schedule_check(host, run),
            _ if kind.protocol_event::<ClockChanged>().is_some() => self.schedule_check(host, run),
            _ => {}
        }
    }

    fn on_deadline(&mut self, run: &mut Recording<'_>) {
        while let Some(&(due, host)) = self.checks.first().filter(|(due, _)| *due <= run.now) {
            self.checks.pop_first();
            let Some(lease) = self.leases.get(&host).filter(|lease| lease.due == due) else {
                continue;
            };
            // A host that is paused or away is checked again when it returns.
            let machine = run.world.host(host);
            if !machine.is_running() || !lease.is_on_subnet {
                continue;
            }
            let name = run.name_of(host);
            let address = lease.address;
            let expired = machine.clock().sim_time(lease.timer_ends).min(due);
            let text =
                format!("{name} still uses {address}, although its lease expired at {expired:#}");
            let violation = Violation::of(LEASED_ONLY, due, text).since(expired);
            run.violated(violation.with_hosts([host]).with_object(address));
            self.leases.remove(&host);
        }
    }
}

impl ExpiryLedger {
    fn lease_obtained(&mut self, host: HostId, run: &mut Recording<'_>) {
        self.leases.remove(&host);
        let Some(lease) = lease_of(run.world.host(host)) else { return };
        if lease.duration_secs == Lease::INFINITE {
            return;
        }
        let held = HeldLease {
            address: lease.address,
            expires: lease.obtained + SimDuration::from_secs(lease.duration_secs.into()),
            timer_ends: run.world.host(host).clock().monotonic(run.now),
            is_on_subnet: true,
            due: SimTime::MAX,
        };
        self.leases.insert(host, held);
        self.schedule_check(host, run);
        run.checked(LEASED_ONLY);
    }

    /// Determines when to check the lease of `host`, given the current state of its clocks.
    fn schedule_check(&mut self, host: HostId, run: &mut Recording<'_>) {
        let Some(lease) = self.leases.get_mut(&host) else { return };
        let clock = run.world.host(host).clock();
        let reading = clock.monotonic(run.now);
        let left = SimDuration(lease.expires.0.saturating_sub(clock.wall(run.now).0));
        if !left.is_zero() {
            lease.timer_ends = lease.timer_ends.max(reading + left);
        }
        lease.due = clock.sim_time(lease.timer_ends.max(reading) + SLACK);
        self.checks.insert((lease.due, host));
        run.set_deadline(lease.due);
    }
}
