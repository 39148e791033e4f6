//! Checks that WINS servers keep the promises of their responses (RFC 1002 section 5.1.4).
//!
//! A positive registration response promises that the server answers for the name until its time to
//! live (TTL) ends. The promise ends early if the holder releases the name or fails a challenge, if the
//! server demands the name back, or if an operator or the loss of a disk changes the database. Only
//! unique names are checked.
//!
//! `NameLedger` learns the promises from the packets that servers send and receive, so it treats
//! simulated and external servers alike. A change must keep these rules:
//!
//! - `track_availability` creates a server's entry, and `expire` a name's. Both run before the
//!   checks, which index those maps.
//! - A response is checked against the earlier promises before its own is recorded.
//! - A grant expires by its server's wall clock. All other times are simulated time.
//! - A broken grant is forgotten, so that it is reported once.

use crate::host::events::ProgramEvent;
use crate::keys::plan::{describe, program_of, pull_partners};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, WallTime};
use winstorm_netbios::host::wins_events::{DatabaseEdited, WinsProtocolEvent};
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::{Checking, History, Invariant, InvariantSet, Plan, Recording, host_at};
use winstorm_sim::{HostEvent, HostEventKind, HostId, ObservedPacket, PacketStage};
use winstorm_wire::name_service::{NamePacket, Opcode, PORT, Rcode, TYPE_NBSTAT};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

const GRANTED: Invariant = Invariant {
    name: "granted-name-answered",
    description: "a WINS server still answers for a name that it granted before a restart",
};
const RELEASED: Invariant = Invariant {
    name: "released-name-unanswered",
    description: "a WINS server does not answer for a name after confirming its release",
};
const HOLDER: Invariant = Invariant {
    name: "live-holder-keeps-name",
    description: "a WINS server does not take a name from a running holder that has not failed a challenge",
};
const CONVERGE: Invariant = Invariant {
    name: "partners-converge",
    description: "a WINS server answers for its partner's names after five pull intervals without a fault",
};

/// The number of pull intervals that partners have to converge. Windows skips three after failures.
const INTERVALS_TO_CONVERGE: u64 = 5;
/// The time within which a holder must answer a challenge, which is the shortest wait of any server.
const CHALLENGE_WAIT: SimDuration = SimDuration::from_millis(500);
/// The time after which silence counts as a negative answer.
const ANSWER_WAIT: SimDuration = SimDuration::from_mins(1);
/// The time by which a name may expire early, because servers count whole seconds from the request.
const TOLERANCE: SimDuration = SimDuration::from_secs(5);

pub(super) const SET: InvariantSet = InvariantSet {
    invariants: &[GRANTED, RELEASED, HOLDER, CONVERGE],
    apply_to: |plan| plan.host_refs().any(|host| is_wins_server(plan, host)),
    checking: Checking::FromPackets,
    ledger: Some(|| Box::<NameLedger>::default()),
};

/// Returns whether `host` runs a simulated or external WINS server.
pub(crate) fn is_wins_server(plan: &Plan, host: HostId) -> bool {
    plan.server_on(host).is_some()
        || program_of(plan, host).is_some_and(|program| program.wins_partners.is_some())
}

/// A name in its NetBIOS scope, which identifies a record of a WINS server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ScopedName {
    pub name: NetbiosName,
    scope: ScopeId,
}

/// The fields of a unicast name service packet that matter for its meaning.
#[derive(Clone)]
pub(crate) struct NameMessage {
    pub key: ScopedName,
    /// The operation. All kinds of registration and refresh are [`Opcode::Registration`].
    pub opcode: Opcode,
    /// The result, or `None` for a request.
    pub result: Option<Rcode>,
    /// The addresses in a request or in a positive response.
    pub addresses: Vec<Ipv4Addr>,
    id: u16,
    is_group: bool,
    is_recursive: bool,
    ttl: u32,
}

impl NameMessage {
    /// Decodes `packet`. Returns `None` for other protocols, broadcasts and node status messages.
    pub(crate) fn of(packet: &ObservedPacket) -> Option<NameMessage> {
        if !packet.is_udp() || !packet.header.has_port(PORT) {
            return None;
        }
        let packet = NamePacket::decode(&packet.payload).ok()?;
        if packet.flags.broadcast() {
            return None;
        }
        let (name, scope) = packet.name()?;
        let record = packet.answer.as_ref().or(packet.additional.as_ref());
        let question_type = packet.question.as_ref().map(|question| question.rr_type);
        if question_type.or(record.map(|record| record.rr_type)) == Some(TYPE_NBSTAT) {
            return None;
        }

        let is_negative = packet.flags.is_response() && packet.flags.rcode() != Rcode::Ok;
        let mut addresses = Vec::new();
        let mut is_group = false;
        if !is_negative && let Some(record) = record {
            for entry in record.entries() {
                addresses.push(entry.address);
                is_group |= entry.flags.is_group();
            }
        }
        Some(NameMessage {
            key: ScopedName { name: *name, scope: scope.clone() },
            opcode: match packet.opcode() {
                Opcode::Refresh | Opcode::RefreshAlternate | Opcode::MultihomedRegistration => {
                    Opcode::Registration
                }
                other => other,
            },
            result: packet.flags.is_response().then(|| packet.flags.rcode()),
            addresses,
            is_group,
            id: packet.id,
            is_recursive: packet.flags.recursion_desired(),
            ttl: record.map_or(0, |record| record.ttl),
        })
    }

    fn is_query_request(&self) -> bool {
        self.opcode == Opcode::Query && self.result.is_none()
    }
}

/// The promises of all servers, and the events that excuse a server from keeping them.
#[derive(Clone, Default)]
struct NameLedger {
    names: SortedMap<ScopedName, Name>,
    servers: SortedMap<HostId, Server>,
    /// The time at which each host last stopped or changed its address.
    interrupted: SortedMap<HostId, SimTime>,
    /// The last time at which the network had a fault.
    disturbed: SimTime,
    /// The oldest query that each server has not answered yet, by name.
    unanswered: SortedMap<(HostId, ScopedName), PendingQuery>,
    /// The sender and ID of each query that was meant for the name table of a server's own host.
    direct_queries: SortedSet<(Ipv4Addr, u16)>,
}

/// A query that a running server has received but not answered.
#[derive(Clone)]
struct PendingQuery {
    received: SimTime,
    message: NameMessage,
}

#[derive(Clone, Default)]
struct Server {
    /// The time of the server's latest start.
    started: SimTime,
    /// The time since which the server has been running without a pause, or [`SimTime::MAX`].
    running_since: SimTime,
    /// The host on which the server last started. In a cluster, the clocks of other nodes differ.
    host: Option<HostId>,
    /// The latest reading of that host's clock.
    clock: WallTime,
    /// When the server last lost its disk, or an operator last edited its records or partners.
    edited: Option<SimTime>,
    /// For each partner, the time of the first grant after the latest edit that was seen to replicate.
    replicates_since: SortedMap<HostId, SimTime>,
}

/// The promises about one name.
#[derive(Clone, Default)]
struct Name {
    /// The latest grant to each address.
    grants: SortedMap<Ipv4Addr, Grant>,
    /// The servers that have ever granted the name.
    granters: SortedSet<HostId>,
    /// The time of the first grant by any server.
    first_granted: Option<SimTime>,
    /// The confirmed release by each address.
    releases: SortedMap<Ipv4Addr, Release>,
    /// The addresses whose latest request to any server was a release.
    releasing: SortedSet<Ipv4Addr>,
}

/// A server's positive response to a release.
#[derive(Clone)]
struct Release {
    server: HostId,
    confirmed: SimTime,
}

/// A server's promise to answer for a name with one address.
#[derive(Clone)]
struct Grant {
    server: HostId,
    /// The host that had the address at the latest grant.
    holder: Option<HostId>,
    /// The time of the first of the uninterrupted grants by this server.
    since: SimTime,
    /// The time of the latest grant.
    renewed: SimTime,
    /// The last time at which the server showed that it had the name.
    confirmed: SimTime,
    expires: WallTime,
    /// The time of the latest challenge, unless the holder has answered it.
    challenged: Option<SimTime>,
    /// Whether another server has granted the name to this address too, and so may own the record.
    is_shared: bool,
    /// Whether another running host has held the name at the same time. A server that has rejected a
    /// replica for that reason does not pull it again.
    had_rival: bool,
}

impl Grant {
    /// Returns `true` if the server must still keep the promise when its clock reads `clock`.
    fn is_binding_at(&self, clock: WallTime) -> bool {
        clock + TOLERANCE < self.expires
    }

    /// Describes how `response` breaks this grant to `address`. `started` is the time of the
    /// server's latest start.
    fn violation(
        &self,
        invariant: Invariant,
        address: &Ipv4Addr,
        response: &Response<'_>,
        started: SimTime,
        plan: &Plan,
    ) -> Violation {
        let Response { server, message, action, at } = *response;
        let holder = self.holder.map_or(address.to_string(), |host| plan.name_of(host).into());
        let rest = match invariant {
            GRANTED => format!("before its restart at {started}"),
            _ => "which is running and has not failed a challenge".into(),
        };
        let who = describe(plan, server);
        let text = format!(
            "{who} {action}, although at {} it granted the name to {holder}, {rest}",
            self.renewed
        );
        Violation::of(invariant, at, text)
            .since(self.renewed)
            .with_hosts([server])
            .with_hosts(self.holder)
            .with_object(message.key.name)
            .with_object(address)
    }
}

/// A server's response, or its silence, to be checked against its earlier promises.
struct Response<'a> {
    server: HostId,
    /// The response, or the query if the server has ignored it.
    message: &'a NameMessage,
    /// The words for the response in a violation, such as `grants FILES<20> to 10.0.0.5`.
    action: &'a str,
    at: SimTime,
}

impl History for NameLedger {
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let HostEvent { at, host, kind } = *event;
        if matches!(kind, HostEventKind::Down(_) | HostEventKind::Moved) {
            self.interrupted.insert(host, at);
        }
        if run.world.net.has_faults(at) {
            self.disturbed = at;
        }
        if !is_wins_server(run.plan, host) {
            return;
        }
        // The nodes of a cluster count as one server.
        let server = run.plan.server_on(host).unwrap_or(host);
        self.track_availability(server, event);
        let active = self.servers[&server].host.unwrap_or(host);
        self.track_clock(server, run.world.host(active).wall(at));
        let is_edit = kind.protocol_event::<DatabaseEdited>().is_some();
        if is_edit || kind.disk_lost_since().is_some() {
            self.servers.entry(server).or_default().edited = Some(at);
            // An edit can replicate to any server that has partners.
            self.forget_promises(|other| {
                other == server || (is_edit && !pull_partners(run.plan, other).is_empty())
            });
        }
        if let Some(packet) = kind.protocol_event::<ObservedPacket>() {
            self.on_packet(server, packet, at, run);
        }
    }

    fn on_deadline(&mut self, run: &mut Recording<'_>) {
        let now = run.now;
        // A fault may have begun since the last host event.
        if run.world.net.has_faults(now) {
            self.disturbed = now;
        }
        let overdue =
            self.unanswered.extract_if(.., |_, query| query.received + ANSWER_WAIT <= now);
        for ((server, _), query) in Vec::from_iter(overdue) {
            self.expire(&query.message);
            self.on_answer(server, &query.message, now, run);
        }
    }
}

impl NameLedger {
    /// Records a reading of the server's clock.
    fn track_clock(&mut self, server: HostId, clock: WallTime) {
        let state = self.servers.entry(server).or_default();
        let before = std::mem::replace(&mut state.clock, clock);
        if clock < before {
            // Setting a clock back does not renew the names that have expired.
            for name in self.names.values_mut() {
                name.grants
                    .retain(|_, grant| grant.server != server || grant.is_binding_at(before));
            }
        }
    }

    /// Records starts, stops and pauses, and forgets the queries that the server cannot answer.
    fn track_availability(&mut self, server: HostId, event: &HostEvent<'_>) {
        let HostEvent { at, host, kind } = *event;
        let state = self.servers.entry(server).or_default();
        let wins_event = kind.protocol_event::<WinsProtocolEvent>();
        let program_event = kind.protocol_event::<ProgramEvent>();
        match (kind, wins_event, program_event) {
            (_, Some(WinsProtocolEvent::Up), _) | (.., Some(ProgramEvent::Started)) => {
                state.host = Some(host);
                state.started = at;
                state.running_since = at;
            }
            // What happens to an idle node does not affect the server.
            _ if state.host.is_some_and(|active| active != host) => return,
            (HostEventKind::Paused(false), ..) => state.running_since = at,
            (HostEventKind::Paused(true) | HostEventKind::Down(_), ..)
            | (_, Some(WinsProtocolEvent::Down), _)
            | (.., Some(ProgramEvent::Ended)) => state.running_since = SimTime::MAX,
            _ => {}
        }
        let is_stopped = state.running_since == SimTime::MAX;
        let begins_to_listen = matches!(program_event, Some(ProgramEvent::Bound(PORT)));
        if is_stopped || begins_to_listen || matches!(kind, HostEventKind::QueueFull) {
            self.unanswered.retain(|&(asked, _), _| asked != server);
        }
    }

    /// Forgets the grants and releases of the servers that `is_affected` selects.
    fn forget_promises(&mut self, is_affected: impl Fn(HostId) -> bool) {
        for name in self.names.values_mut() {
            name.grants.retain(|_, grant| !is_affected(grant.server));
            name.releases.retain(|_, release| !is_affected(release.server));
        }
    }

    fn on_packet(
        &mut self,
        server: HostId,
        packet: &ObservedPacket,
        at: SimTime,
        run: &mut Recording<'_>,
    ) {
        let Some(message) = NameMessage::of(packet) else { return };
        if message.key.name.suffix() == Suffix::LOCAL_MASTER {
            return;
        }
        match packet.stage {
            PacketStage::Sent => {
                self.on_sent(server, &message, *packet.header.destination.ip(), at, run)
            }
            // A query counts as ignored even if the server's port is closed.
            PacketStage::Unclaimed if !message.is_query_request() => {}
            PacketStage::Received | PacketStage::Unclaimed => {
                self.on_received(server, &message, *packet.header.source.ip(), run);
            }
        }
    }

    /// Forgets the expired grants of the message's name, and ensures that the name has an entry.
    fn expire(&mut self, message: &NameMessage) {
        let grants = &mut self.names.entry(message.key.clone()).or_default().grants;
        grants.retain(|_, grant| grant.is_binding_at(self.servers[&grant.server].clock));
    }

    /// Records a message that `server` has received. As in `on_sent`, a result of `None` marks a
    /// request.
    fn on_received(
        &mut self,
        server: HostId,
        message: &NameMessage,
        from: Ipv4Addr,
        run: &mut Recording<'_>,
    ) {
        let at = run.now;
        if message.is_query_request() {
            if message.is_recursive {
                self.direct_queries.remove(&(from, message.id));
            } else {
                self.direct_queries.insert((from, message.id));
            }
        }
        let Some(name) = self.names.get_mut(&message.key) else { return };
        match (message.opcode, message.result, message.addresses.first()) {
            (Opcode::Query, None, _)
                if message.is_recursive && self.servers[&server].running_since <= at =>
            {
                self.unanswered.entry((server, message.key.clone())).or_insert_with(|| {
                    run.set_deadline(at + ANSWER_WAIT);
                    PendingQuery { received: at, message: message.clone() }
                });
            }
            (Opcode::Release, None, Some(&address)) => _ = name.releasing.insert(address),
            (Opcode::Registration, None, Some(address)) => {
                name.releases.remove(address);
                if name.releasing.remove(address) {
                    name.grants.remove(address);
                }
            }
            // The holder answers a challenge.
            (Opcode::Query, Some(Rcode::Ok), _) => {
                if let Some(grant) = name.grants.get_mut(&from)
                    && let Some(challenged) = grant.challenged
                    && at < challenged + CHALLENGE_WAIT
                {
                    grant.challenged = None;
                }
            }
            _ => {}
        }
    }

    /// Checks a message that `server` has sent, and records the promises that it makes or ends.
    fn on_sent(
        &mut self,
        server: HostId,
        message: &NameMessage,
        to: Ipv4Addr,
        at: SimTime,
        run: &mut Recording<'_>,
    ) {
        if message.result.is_some() {
            self.unanswered.remove(&(server, message.key.clone()));
        }
        self.expire(message);
        let name = self.names.entry(message.key.clone()).or_default();
        match (message.opcode, message.result, message.addresses.first()) {
            // The server challenges the holder.
            (Opcode::Query, None, _) => {
                if let Some(grant) = name.grants.get_mut(&to) {
                    grant.challenged = Some(at);
                }
            }
            (Opcode::Query, Some(_), _) if !self.direct_queries.contains(&(to, message.id)) => {
                self.on_answer(server, message, at, run);
            }
            (Opcode::Registration, Some(Rcode::Ok), Some(&address)) if !message.is_group => {
                self.on_grant(server, message, address, at, run);
            }
            // The server demands the name back.
            (Opcode::Release, None, _) => _ = name.grants.remove(&to),
            (Opcode::Registration, Some(Rcode::Active | Rcode::Conflict), _)
                if name.granters.len() > 1 =>
            {
                name.grants.remove(&to);
            }
            // A partner that has granted the name too may bring it back.
            (Opcode::Release, Some(Rcode::Ok), _)
                if name.releasing.contains(&to)
                    && name.grants.contains_key(&to)
                    && name.granters.iter().eq([&server]) =>
            {
                name.releases.insert(to, Release { server, confirmed: at });
            }
            _ => {}
        }
    }

    /// Checks a positive registration response against the earlier grants, and then records it.
    fn on_grant(
        &mut self,
        server: HostId,
        message: &NameMessage,
        address: Ipv4Addr,
        at: SimTime,
        run: &mut Recording<'_>,
    ) {
        let holder = host_at(address, run.world);
        let action = format!("grants {} to {address}", message.key.name);
        self.check_grants(&Response { server, message, action: &action, at }, run);
        let name = self.names.entry(message.key.clone()).or_default();
        let old = name.grants.remove(&address);
        let is_shared = name.granters.iter().any(|&granter| granter != server)
            && old.as_ref().is_none_or(|old| old.is_shared || old.server != server);
        let mut had_rival = old.as_ref().is_some_and(|old| old.had_rival);
        for (rival_address, rival) in &mut name.grants {
            let is_running = host_at(*rival_address, run.world)
                .is_some_and(|host| run.world.host(host).is_running());
            if is_running && !name.releasing.contains(rival_address) {
                rival.had_rival = true;
                had_rival = true;
            }
        }
        let since = match old {
            Some(old) if old.server == server && old.challenged.is_none() => old.since,
            _ => at,
        };
        // A TTL of 0 means "forever" (RFC 1001 section 15.1.3.2).
        let ttl = if message.ttl == 0 { u32::MAX } else { message.ttl };
        let expires = self.servers[&server].clock + SimDuration::from_secs(ttl.into());
        name.grants.insert(
            address,
            Grant {
                server,
                holder,
                since,
                renewed: at,
                confirmed: at,
                expires,
                challenged: None,
                is_shared,
                had_rival,
            },
        );
        name.releases.remove(&address);
        name.granters.insert(server);
        name.first_granted.get_or_insert(at);
    }

    /// Checks the answer to a query. If the server has not answered, `message` is the query.
    fn on_answer(
        &mut self,
        server: HostId,
        message: &NameMessage,
        at: SimTime,
        run: &mut Recording<'_>,
    ) {
        let name = message.key.name;
        let action = match message.addresses.first() {
            Some(address) => format!("answers a query for {name} with {address}"),
            None if message.result.is_none() => {
                format!("has ignored a query for {name} for {ANSWER_WAIT}")
            }
            None => format!("answers that {name} is unknown"),
        };
        let response = Response { server, message, action: &action, at };
        self.check_grants(&response, run);
        self.check_releases(&response, run);
        self.check_convergence(&response, run);
    }

    /// Checks that an answer has no address whose release the server has confirmed.
    fn check_releases(&self, response: &Response<'_>, run: &mut Recording<'_>) {
        let Response { server, message, action, at } = *response;
        let started = self.servers[&server].started;
        for (address, release) in &self.names[&message.key].releases {
            if release.server != server {
                continue;
            }
            run.checked(RELEASED);
            if !message.addresses.contains(address) {
                continue;
            }
            let who = describe(run.plan, server);
            let released = release.confirmed;
            let mut text =
                format!("{who} {action}, although it confirmed the release at {released}");
            if started > released {
                text += &format!(", before its restart at {started}");
            }
            let violation = Violation::of(RELEASED, at, text)
                .since(released)
                .with_hosts([server])
                .with_hosts(host_at(*address, run.world));
            run.violated(violation.with_object(message.key.name).with_object(address));
        }
    }

    /// Checks that an answer has the address that a pull partner granted long enough ago.
    fn check_convergence(&mut self, response: &Response<'_>, run: &mut Recording<'_>) {
        let Response { server, message, action, at } = *response;
        let name = &self.names[&message.key];
        // Partners may disagree about a name that several hosts hold.
        let mut held = name.grants.iter().filter(|&(address, _)| !name.releasing.contains(address));
        let (Some((address, grant)), None) = (held.next(), held.next()) else { return };
        let partners = pull_partners(run.plan, server);
        let Some(&(_, interval)) = partners.iter().find(|&&(partner, _)| partner == grant.server)
        else {
            return;
        };
        let puller = &self.servers[&server];
        let source = &self.servers[&grant.server];
        if grant.challenged.is_some() || grant.had_rival {
            return;
        }
        // An edit may have removed a partner, and a lost disk may make version IDs repeat. That
        // excuses the older names, and all others until one of them has replicated.
        if let Some(edited) = puller.edited.max(source.edited) {
            let Some(granted) = name.first_granted.filter(|&at| at > edited) else { return };
            let since = puller.replicates_since.get(&grant.server);
            if !since.is_some_and(|&since| edited < since && since <= granted) {
                if message.addresses.contains(address) && name.granters.len() == 1 {
                    let puller = self.servers.entry(server).or_default();
                    puller.replicates_since.insert(grant.server, granted);
                }
                return;
            }
        }
        // While either server is stopped, this is `SimTime::MAX`, and no quiet time has passed.
        let quiet_since =
            grant.since.max(self.disturbed).max(puller.running_since).max(source.running_since);
        if at.0.saturating_sub(quiet_since.0) / INTERVALS_TO_CONVERGE < interval.0 {
            return;
        }
        // If the partner itself may have lost the name, another invariant is at stake.
        if grant.confirmed < source.started {
            return;
        }

        run.checked(CONVERGE);
        if !message.addresses.contains(address) {
            let who = describe(run.plan, server);
            let partner = run.plan.name_of(grant.server);
            let text = format!(
                "{who} {action}, although its partner {partner} granted it to {address} at {}",
                grant.since
            );
            let violation = Violation::of(CONVERGE, at, text)
                .since(grant.since)
                .with_hosts([server, grant.server])
                .with_hosts(grant.holder);
            run.violated(violation.with_object(message.key.name).with_object(address));
        }
    }

    /// Checks the server's earlier grants against a response, and forgets those that it omits.
    fn check_grants(&mut self, response: &Response<'_>, run: &mut Recording<'_>) {
        let Response { server, message, at, .. } = *response;
        let Name { grants, releasing, .. } = self.names.entry(message.key.clone()).or_default();
        let started = self.servers[&server].started;
        let is_query = message.opcode == Opcode::Query;
        let is_contested = grants.len() > 1;
        grants.retain(|address, grant| {
            if grant.server != server || releasing.contains(address) {
                return true;
            }
            let is_holder = |address: &Ipv4Addr| {
                grant.holder.is_some() && host_at(*address, run.world) == grant.holder
            };
            let has_kept_running = |holder| {
                run.world.host(holder).is_running()
                    && self.interrupted.get(&holder).is_none_or(|&time| time <= grant.renewed)
            };
            let is_live = is_holder(address) && grant.holder.is_some_and(has_kept_running);
            let is_excused = grant.challenged.is_some() || (grant.is_shared && is_contested);
            let has_restarted = grant.confirmed < started;
            // The invariant that the server violates if the response omits this grant. After a
            // restart, `GRANTED` takes precedence, and an uncontested name must be answered even if
            // its holder is gone.
            let at_stake = if is_excused {
                None
            } else if has_restarted && (is_live || (is_query && !is_contested)) {
                Some(GRANTED)
            } else if is_live {
                Some(HOLDER)
            } else {
                None
            };

            // Any address of the holder keeps the promise.
            if message.addresses.iter().any(|listed| listed == address || is_holder(listed)) {
                if is_query && let Some(invariant) = at_stake {
                    run.checked(invariant);
                }
                // A refresh can create the record anew.
                if !is_query && has_restarted {
                    grant.since = at;
                }
                grant.confirmed = at;
                return message.addresses.contains(address);
            }
            if let Some(invariant) = at_stake {
                let violation = grant.violation(invariant, address, response, started, run.plan);
                run.violated(violation);
            }
            false
        });
    }
}
