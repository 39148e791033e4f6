//! Invariants on the outcome of a claim to a unique name, checked by `invariants_hold`.
//!
//! In NetBT an unanswered claim succeeds. A name won by broadcast is therefore checked only if the
//! network neither lost nor delayed a packet during the claim, and the host that should have
//! responded was running throughout.

use crate::host::nbt_events::NbtProtocolEvent;
use crate::host::operations::NetbiosHostExt;
use crate::host::wins_events::WinsProtocolEvent;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::current::current_host;
use crate::machines::nbt::{NameState, NameUse, NbtClient, Registrar};
use crate::machines::wins::{Observation, RequestKind};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::{Checking, History, Invariant, InvariantSet, Recording};
use winstorm_sim::{HostEvent, HostEventKind, HostId, HostState};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, Suffix};

/// The invariant that a broadcast claim fails if a host on the same subnet holds the name (RFC 1002
/// 5.1.1.5).
const UNIQUE_ON_SUBNET: Invariant = Invariant {
    name: "unique-on-subnet",
    description: "no host registers a name by broadcast that another host on its subnet owns",
};
/// The invariant that an H-node tries its WINS servers before it claims a name by broadcast
/// (Q155501).
const SERVERS_FIRST: Invariant = Invariant {
    name: "servers-first",
    description: "no H-node falls back to broadcast registration while one of its WINS servers \
                  would respond",
};
/// The invariant that a host does not use a name that its WINS server refused (RFC 1002 5.1.2.1).
const GRANTED_ONLY: Invariant = Invariant {
    name: "granted-only",
    description: "no host uses a name whose registration its WINS server rejected",
};

pub(crate) const INVARIANT_SETS: &[InvariantSet] = &[InvariantSet {
    invariants: &[UNIQUE_ON_SUBNET, SERVERS_FIRST, GRANTED_ONLY],
    apply_to: |plan| plan.has_nbt(),
    checking: Checking::OnRequest,
    ledger: Some(|| Box::<ClaimChecker>::default()),
}];

#[derive(Clone, Default)]
struct ClaimChecker {
    /// The claims in progress, by name and claimant.
    claims: SortedMap<(NetbiosName, HostId), OpenClaim>,
    /// The time at which each host acquired each name. An entry remains after the host releases the
    /// name.
    holders: SortedMap<(NetbiosName, HostId), SimTime>,
    /// For each host, the time since which it has been listening without interruption. The time is
    /// reset by any event that may have made the host miss a packet, such as a boot, pause or move.
    steady_since: SortedMap<HostId, SimTime>,
    /// When each host's first claim since its boot began.
    first_claims: SortedMap<HostId, SimTime>,
}

#[derive(Clone)]
struct OpenClaim {
    began: SimTime,
    /// The total number of packets that the network had lost or delayed by the time the claim
    /// began.
    disturbances: u64,
    /// The servers that have received a request for the name since the claim began, and whether
    /// each has granted it.
    received_by: SortedMap<HostId, bool>,
}

impl History for ClaimChecker {
    fn record(&mut self, host_event: &HostEvent<'_>, run: &mut Recording<'_>) {
        use HostEventKind::{Down, Moved, Paused, QueueFull, Up};
        let &HostEvent { at, host, kind: what } = host_event;
        match (what, what.protocol_event()) {
            (Up | Paused(_) | Moved | QueueFull, _) | (_, Some(WinsProtocolEvent::Up)) => {
                self.steady_since.insert(host, at);
            }
            (Down(_), _) => _ = self.first_claims.remove(&host),
            (_, Some(WinsProtocolEvent::Observed(observation))) => {
                self.at_server(host, observation)
            }
            _ => {}
        }
        let Some(&NbtProtocolEvent::Name(name, state)) = what.protocol_event() else { return };
        let Some(nbt) = run.world.host(host).nbt() else { return };
        match (state, self.claims.remove(&(name, host))) {
            (NameState::Registering, _) if is_checked(name, nbt) => {
                let disturbances = run.world.net.disturbance_count();
                self.claims.insert(
                    (name, host),
                    OpenClaim { began: at, disturbances, received_by: SortedMap::new() },
                );
                self.first_claims.entry(host).or_insert(at);
            }
            (NameState::Registered { by }, Some(claim)) => {
                let won = WonClaim { at, host, name, nbt, claim };
                match by {
                    Registrar::Wins(server) => self.check_granted(&won, server, run),
                    Registrar::Broadcast => self.check_unopposed(&won, run),
                }
                self.holders.insert((name, host), at);
            }
            _ => {}
        }
    }
}

/// Returns the range of the keys that pair `name` with a host.
fn keys_of(name: NetbiosName) -> RangeInclusive<(NetbiosName, HostId)> {
    (name, HostId(0))..=(name, HostId(u32::MAX))
}

/// Returns whether the invariants apply to `name`. Master browser names are excluded, because
/// elections decide them.
fn is_checked(name: NetbiosName, nbt: &NbtClient) -> bool {
    name.suffix() != Suffix::LOCAL_MASTER
        && name.as_bytes()[0] != b'*'
        && nbt.owned_names().any(|own| own.name == name && own.kind == NameUse::Unique)
}

struct WonClaim<'a> {
    at: SimTime,
    host: HostId,
    name: NetbiosName,
    nbt: &'a NbtClient,
    claim: OpenClaim,
}

impl WonClaim<'_> {
    /// Reports that the claim violates `invariant`, and involves the host `other`. `clause` is
    /// appended to "HOST owns NAME".
    fn report(&self, invariant: Invariant, other: HostId, clause: &str, run: &mut Recording<'_>) {
        let what = format!("{} owns {}{clause}", run.name_of(self.host), self.name);
        let violation = Violation::of(invariant, self.at, what).since(self.claim.began);
        run.violated(violation.with_hosts([self.host, other]).with_object(self.name));
    }
}

impl ClaimChecker {
    fn at_server(&mut self, server: HostId, observation: &Observation) {
        let (name, granted) = match *observation {
            Observation::Answered { request: RequestKind::Query, .. } => return,
            Observation::Answered { name, positive, .. } => (name, positive),
            Observation::BurstAnswered { name, .. } => (name, true),
            Observation::Dropped { name, .. }
            | Observation::ChallengeBegan { name }
            | Observation::NoVersion { name } => (name, false),
            _ => return,
        };
        for (_, claim) in self.claims.range_mut(keys_of(name)) {
            *claim.received_by.entry(server).or_default() |= granted;
        }
    }

    /// Checks a claim that the client believes the server at `address` to have granted.
    fn check_granted(&self, won: &WonClaim<'_>, address: Ipv4Addr, run: &mut Recording<'_>) {
        if self.must_ask_servers(won) {
            run.checked(SERVERS_FIRST);
        }
        let Some(server) = host_of(address, run) else { return };
        let Some(&is_granted) = won.claim.received_by.get(&server) else { return };
        run.checked(GRANTED_ONLY);
        if !is_granted {
            let clause =
                format!(", although {} did not accept the registration", run.name_of(server));
            won.report(GRANTED_ONLY, server, &clause, run);
        }
    }

    /// Checks a claim by broadcast to which no host objected.
    fn check_unopposed(&self, won: &WonClaim<'_>, run: &mut Recording<'_>) {
        if run.world.net.disturbance_count() != won.claim.disturbances
            || !self.was_available(won.host, won, run)
        {
            return;
        }
        run.checked(UNIQUE_ON_SUBNET);
        if let Some(rival) = self.rival(won, run) {
            let clause = format!(", and so does {} on the same subnet", run.name_of(rival));
            return won.report(UNIQUE_ON_SUBNET, rival, &clause, run);
        }
        if !self.must_ask_servers(won) {
            return;
        }
        run.checked(SERVERS_FIRST);
        if let Some(server) = self.idle_server(won, run) {
            let name = run.name_of(server);
            let clause = format!(" by broadcast only, although its WINS server {name} is running");
            won.report(SERVERS_FIRST, server, &clause, run);
        }
    }

    /// Returns whether `host` was running throughout a claim and is reachable from the claimant.
    fn was_available(&self, host: HostId, won: &WonClaim<'_>, run: &Recording<'_>) -> bool {
        let [from, to] = [won.host, host].map(|one| run.world.adapters(one).next());
        run.world.host(host).state() == HostState::On
            && self.steady_since.get(&host).is_some_and(|&since| since <= won.claim.began)
            && from.zip(to).is_some_and(|(a, b)| run.world.net.can_deliver(a.0, b.0, won.at))
    }

    /// Returns a neighbour that held the name throughout the claim. P-nodes are excluded, because
    /// they ignore broadcasts.
    fn rival(&self, won: &WonClaim<'_>, run: &Recording<'_>) -> Option<HostId> {
        let defends = |nbt: &NbtClient| {
            nbt.holds_on(&won.name, Some(0))
                && nbt.node_type() != NodeType::P
                && nbt.config().scope == won.nbt.config().scope
        };
        let earlier =
            self.holders.range(keys_of(won.name)).filter(|&(_, &since)| since < won.claim.began);
        earlier.map(|(&(_, host), _)| host).filter(|&other| other != won.host).find(|&other| {
            run.world.host(other).subnet() == run.world.host(won.host).subnet()
                && run.world.host(other).nbt().is_some_and(defends)
                && self.was_available(other, won, run)
        })
    }

    /// Returns whether the claimant had to ask its WINS servers first.
    ///
    /// Only the first claims after a host boots are checked. A later claim may legitimately skip
    /// the servers, because a client stops contacting them for a while after all have failed to
    /// respond.
    fn must_ask_servers(&self, won: &WonClaim<'_>) -> bool {
        won.nbt.node_type() == NodeType::H
            && !won.nbt.config().profile.claims_on_subnet_too
            && self.first_claims.get(&won.host) == Some(&won.claim.began)
    }

    /// Returns one of the claimant's WINS servers that was able to answer but received no request
    /// for the name.
    fn idle_server(&self, won: &WonClaim<'_>, run: &Recording<'_>) -> Option<HostId> {
        let servers = won.nbt.server_list().iter();
        servers.filter_map(|&address| host_of(address, run)).find(|&server| {
            let host = run.world.host(server);
            // The server's host answers for its own names without involving the server.
            let is_its_own = host.nbt().is_some_and(|nbt| nbt.holds_on(&won.name, None));
            // A busy server may not have read the request yet.
            let is_busy = host.hardware().is_some_and(|hardware| hardware.cpu().is_busy());
            host.wins().is_some_and(|wins| !wins.core().profile.pause_until_replicated)
                && !is_busy
                && !is_its_own
                && !won.claim.received_by.contains_key(&server)
                && self.was_available(server, won, run)
        })
    }
}

/// Returns the host that currently runs the server with this address.
fn host_of(server: Ipv4Addr, run: &Recording<'_>) -> Option<HostId> {
    Some(current_host(run.plan.server_at(server)?, run.plan, run.world))
}
