//! The renewals, refusals, conflicts and shortages of DHCP servers.

use crate::host::addressing::host_of;
use crate::host::client::lease_of;
use crate::machines::server::{Refusal, ScopeSubnet, ServerEvent};
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::{Detail, Recording, host_at};
use winstorm_sim::HostId;

#[derive(Clone, Default)]
pub(crate) struct ServerHistory {
    pub counts: ServerCounts,
    /// The first and last time at which each scope of each server had no free address. Kept at
    /// [`Detail::Answers`].
    pub exhausted: SortedMap<(HostId, ScopeSubnet), (SimTime, SimTime)>,
    /// The latest DHCPNAK to each client. Kept at [`Detail::Answers`].
    pub refusals: SortedMap<HostId, Refused>,
    /// The latest conflict over each address. Kept at [`Detail::Answers`].
    pub conflicts: SortedMap<Ipv4Addr, Conflict>,
    /// The kinds of problem that the timeline already shows for each server.
    noted: SortedSet<(HostId, &'static str)>,
}

/// The numbers of events of all servers.
#[derive(Clone, Default)]
pub(crate) struct ServerCounts {
    pub renewals: u64,
    pub refusals: u64,
    /// The number of requests for which the scope had no free address.
    pub shortages: u64,
    pub conflicts: u64,
}

/// A DHCPNAK.
#[derive(Clone)]
pub(crate) struct Refused {
    pub server: HostId,
    pub client: HostId,
    pub address: Ipv4Addr,
    pub reason: Refusal,
}

/// An address that a server offered although a host was using it.
#[derive(Clone)]
pub(crate) struct Conflict {
    pub server: HostId,
    pub address: Ipv4Addr,
    /// The host that was using the address, or `None` for a router.
    pub user: Option<HostId>,
    /// The server from which that host had leased the address, if any.
    pub lessor: Option<Ipv4Addr>,
}

impl ServerHistory {
    pub(super) fn record(&mut self, server: HostId, event: ServerEvent, run: &mut Recording<'_>) {
        match event {
            ServerEvent::Leased { renewed: true, .. } => self.counts.renewals += 1,
            ServerEvent::Refused { .. } => self.counts.refusals += 1,
            ServerEvent::Exhausted { .. } => self.counts.shortages += 1,
            ServerEvent::InUse { .. } => self.counts.conflicts += 1,
            _ => {}
        }
        if run.detail >= Detail::Answers {
            self.record_details(server, event, run);
        }
        // A problem recurs for every client, so the timeline shows each kind once per server.
        if let Some((kind, text)) = describe_problem(event)
            && self.noted.insert((server, kind))
        {
            run.note(server, text);
        }
    }

    fn record_details(&mut self, server: HostId, event: ServerEvent, run: &Recording<'_>) {
        match event {
            ServerEvent::Exhausted { scope } => {
                let (_, last) = self.exhausted.entry((server, scope)).or_insert((run.now, run.now));
                *last = run.now;
            }
            ServerEvent::Refused { address, client, reason } => {
                if let Some(client) = host_of(client.as_bytes()) {
                    self.refusals.insert(client, Refused { server, client, address, reason });
                }
            }
            ServerEvent::InUse { address, .. } => {
                let user = host_at(address, run.world);
                let lease = user.and_then(|user| lease_of(run.world.host(user)));
                let lessor = lease.map(|lease| lease.server);
                self.conflicts.insert(address, Conflict { server, address, user, lessor });
            }
            _ => {}
        }
    }
}

/// Returns the kind of problem that `event` reports, if any, and its text for the timeline.
fn describe_problem(event: ServerEvent) -> Option<(&'static str, String)> {
    Some(match event {
        ServerEvent::Refused { address, reason, .. } => {
            let reason = match reason {
                Refusal::WrongSubnet => "the address belongs to another subnet",
                Refusal::Taken => "the address belongs to another client",
                Refusal::NotGivenOut => "this server does not lease that address",
            };
            ("refused", format!("refuses a request for {address}: {reason}"))
        }
        ServerEvent::Exhausted { scope } => {
            ("exhausted", format!("has no free addresses left in scope {}", scope.address))
        }
        ServerEvent::InUse { address, .. } => {
            ("in use", format!("detects that {address} is already in use"))
        }
        ServerEvent::NearlyFull { scope, used, size } => {
            let scope = scope.address;
            ("nearly full", format!("has leased {used} of the {size} addresses in scope {scope}"))
        }
        ServerEvent::NoScope { at } => ("no scope", format!("has no scope for {at}")),
        ServerEvent::TornFile { bytes } => {
            ("torn", format!("finds an incomplete write in its lease file: {bytes} bytes are lost"))
        }
        ServerEvent::WriteFailed => {
            ("write failed", "cannot write its lease file, so the client gets no response".into())
        }
        ServerEvent::Leased { .. }
        | ServerEvent::Offered { .. }
        | ServerEvent::NotKnown { .. }
        | ServerEvent::ChoseOther { .. }
        | ServerEvent::Released { .. }
        | ServerEvent::Freed { .. }
        | ServerEvent::Damaged(_) => return None,
    })
}
