//! Checks that WINS servers keep the promises of their responses (RFC 1002 section 5.1.4).
//!
//! A positive registration response promises that the server answers for the name until its time to
//! live (TTL) ends. The promise ends early if the holder releases the name or fails a challenge, if the
//! server demands the name back, or if an operator or the loss of a disk changes the database. Only
//! unique names are checked.

use crate::events::ProgramEvent;
use crate::plan::{describe, program_of, pull_partners};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, WallTime};
use winstorm_netbios::wins::model::plan::WinsPlanExt;
use winstorm_netbios::wins::model::{DatabaseEdited, WinsProtocolEvent};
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
        || program_of(plan, host).is_some_and(|it| it.wins_partners.is_some())
}

/// The fields of a unicast name service packet that matter for its meaning.
#[derive(Clone)]
pub(crate) struct NameMessage {
    pub key: (NetbiosName, ScopeId),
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
    pub(crate) fn of(packet: &ObservedPacket) -> Option<NameMessage> {
        let payload =
            (packet.is_udp() && packet.header.has_port(PORT)).then_some(&packet.payload)?;
        let packet = NamePacket::decode(payload).ok().filter(|it| !it.flags.broadcast())?;
        let ((name, scope), record) =
            (packet.name()?, packet.answer.as_ref().or(packet.additional.as_ref()));
        let kind = packet.question.as_ref().map(|it| it.rr_type).or(record.map(|it| it.rr_type));
        let is_negative = packet.flags.is_response() && packet.flags.rcode() != Rcode::Ok;
        let entries = || record.filter(|_| !is_negative).into_iter().flat_map(|it| it.entries());
        (kind != Some(TYPE_NBSTAT)).then(|| NameMessage {
            key: (*name, scope.clone()),
            opcode: match packet.opcode() {
                Opcode::Refresh | Opcode::RefreshAlternate | Opcode::MultihomedRegistration => {
                    Opcode::Registration
                }
                other => other,
            },
            result: packet.flags.is_response().then(|| packet.flags.rcode()),
            addresses: entries().map(|it| it.address).collect(),
            is_group: entries().any(|it| it.flags.is_group()),
            id: packet.id,
            is_recursive: packet.flags.recursion_desired(),
            ttl: record.map_or(0, |it| it.ttl),
        })
    }
}

#[derive(Clone, Default)]
struct NameLedger {
    names: SortedMap<(NetbiosName, ScopeId), Name>,
    servers: SortedMap<HostId, Server>,
    /// The time at which each host last stopped or changed its address.
    interrupted: SortedMap<HostId, SimTime>,
    /// The last time at which the network had a fault.
    disturbed: SimTime,
    /// The oldest query that each server has not answered yet, by name, with its time.
    unanswered: SortedMap<(HostId, NetbiosName), (SimTime, NameMessage)>,
    /// The sender and ID of each query that was meant for the name table of a server's own host.
    direct_queries: SortedSet<(Ipv4Addr, u16)>,
}

#[derive(Clone, Default)]
struct Server {
    started: SimTime,
    /// The time since which the server has been running without a pause, or [`SimTime::MAX`].
    running_since: SimTime,
    /// The latest reading of the server's clock.
    clock: WallTime,
    /// Whether the server has lost its disk, or an operator has edited its records or partners.
    is_edited: bool,
}

#[derive(Clone, Default)]
struct Name {
    /// The latest grant to each address.
    grants: SortedMap<Ipv4Addr, Grant>,
    /// The servers that have ever granted the name.
    granters: SortedSet<HostId>,
    /// The server that has confirmed the release by each address, and the time of the confirmation.
    releases: SortedMap<Ipv4Addr, (HostId, SimTime)>,
    /// The addresses whose latest request to any server was a release.
    releasing: SortedSet<Ipv4Addr>,
}

#[derive(Clone)]
struct Grant {
    server: HostId,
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

impl History for NameLedger {
    fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>, run: &mut Recording<'_>) {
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
        let own = self.servers.entry(server).or_default();
        let before = std::mem::replace(&mut own.clock, run.world.host(host).wall(at));
        if own.clock < before {
            // Setting a clock back does not renew the names that have expired.
            for name in self.names.values_mut() {
                name.grants.retain(|_, it| it.server != server || before + TOLERANCE < it.expires);
            }
        }
        match (kind, kind.protocol_event(), kind.protocol_event()) {
            (_, Some(WinsProtocolEvent::Up), _) | (.., Some(ProgramEvent::Started)) => {
                (own.started, own.running_since) = (at, at)
            }
            (HostEventKind::Paused(false), ..) => own.running_since = at,
            (HostEventKind::Paused(true) | HostEventKind::Down(_), ..)
            | (_, Some(WinsProtocolEvent::Down), _)
            | (.., Some(ProgramEvent::Ended)) => own.running_since = SimTime::MAX,
            _ => {}
        }
        let begins_to_listen = matches!(kind.protocol_event(), Some(ProgramEvent::Bound(PORT)));
        if own.running_since == SimTime::MAX
            || begins_to_listen
            || matches!(kind, HostEventKind::QueueFull)
        {
            self.unanswered.retain(|key, _| key.0 != server);
        }
        let is_edit = kind.protocol_event::<DatabaseEdited>().is_some();
        if is_edit || kind.disk_lost_since().is_some() {
            own.is_edited = true;
            // An edit can replicate to any server that has partners.
            let is_affected =
                |it| it == server || is_edit && !pull_partners(run.plan, it).is_empty();
            for name in self.names.values_mut() {
                name.grants.retain(|_, it| !is_affected(it.server));
                name.releases.retain(|_, it| !is_affected(it.0));
            }
        }
        if let Some(packet) = kind.protocol_event::<ObservedPacket>()
            && let Some(message) =
                NameMessage::of(packet).filter(|it| it.key.0.suffix() != Suffix::LOCAL_MASTER)
        {
            match packet.stage {
                PacketStage::Sent => {
                    self.on_sent(server, &message, *packet.header.destination.ip(), at, run)
                }
                // A query counts as ignored even if the server's port is closed.
                PacketStage::Unclaimed
                    if (message.opcode, message.result) != (Opcode::Query, None) => {}
                PacketStage::Received | PacketStage::Unclaimed => {
                    self.on_received(server, &message, *packet.header.source.ip(), run);
                }
            }
        }
    }

    fn on_deadline(&mut self, run: &mut Recording<'_>) {
        let now = run.now;
        // A fault may have begun since the last host event.
        if run.world.net.has_faults(now) {
            self.disturbed = now;
        }
        let overdue = self.unanswered.extract_if(.., |_, it| it.0 + ANSWER_WAIT <= now);
        for ((server, _), (_, query)) in Vec::from_iter(overdue) {
            self.expire(&query);
            self.on_answer(server, &query, now, run);
        }
    }
}

impl NameLedger {
    fn expire(&mut self, message: &NameMessage) {
        let grants = &mut self.names.entry(message.key.clone()).or_default().grants;
        grants.retain(|_, it| self.servers[&it.server].clock + TOLERANCE < it.expires);
    }

    fn on_received(
        &mut self,
        server: HostId,
        message: &NameMessage,
        from: Ipv4Addr,
        run: &mut Recording<'_>,
    ) {
        let at = run.now;
        match (message.opcode, message.result, message.is_recursive) {
            (Opcode::Query, None, true) => _ = self.direct_queries.remove(&(from, message.id)),
            (Opcode::Query, None, false) => _ = self.direct_queries.insert((from, message.id)),
            _ => {}
        }
        let Some(name) = self.names.get_mut(&message.key) else { return };
        match (message.opcode, message.result, message.addresses.first()) {
            (Opcode::Query, None, _)
                if message.is_recursive && self.servers[&server].running_since <= at =>
            {
                self.unanswered.entry((server, message.key.0)).or_insert_with(|| {
                    run.set_deadline(at + ANSWER_WAIT);
                    (at, message.clone())
                });
            }
            (Opcode::Release, None, Some(&address)) => _ = name.releasing.insert(address),
            (Opcode::Registration, None, Some(address)) => {
                name.releases.remove(address);
                if name.releasing.remove(address) {
                    name.grants.remove(address);
                }
            }
            (Opcode::Query, Some(Rcode::Ok), _) => {
                name.grants
                    .entry(from)
                    .and_modify(|it| _ = it.challenged.take_if(|it| at < *it + CHALLENGE_WAIT));
            }
            _ => {}
        }
    }

    fn on_sent(
        &mut self,
        server: HostId,
        message: &NameMessage,
        to: Ipv4Addr,
        at: SimTime,
        run: &mut Recording<'_>,
    ) {
        if message.result.is_some() {
            self.unanswered.remove(&(server, message.key.0));
        }
        self.expire(message);
        let name = self.names.entry(message.key.clone()).or_default();
        match (message.opcode, message.result, message.addresses.first()) {
            (Opcode::Query, None, _) => {
                _ = name.grants.entry(to).and_modify(|it| it.challenged = Some(at))
            }
            (Opcode::Query, Some(_), _) if !self.direct_queries.contains(&(to, message.id)) => {
                self.on_answer(server, message, at, run);
            }
            (Opcode::Registration, Some(Rcode::Ok), Some(&address)) if !message.is_group => {
                self.on_grant(server, message, address, at, run);
            }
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
                name.releases.insert(to, (server, at));
            }
            _ => {}
        }
    }

    fn on_grant(
        &mut self,
        server: HostId,
        message: &NameMessage,
        address: Ipv4Addr,
        at: SimTime,
        run: &mut Recording<'_>,
    ) {
        let holder = host_at(address, run.world);
        let action = format!("grants {} to {address}", message.key.0);
        self.check_grants(server, message, &action, at, run);
        let name = self.names.entry(message.key.clone()).or_default();
        let old = name.grants.remove(&address);
        let is_shared = name.granters.iter().any(|&it| it != server)
            && old.as_ref().is_none_or(|it| it.is_shared || it.server != server);
        let is_running =
            |it: Ipv4Addr| host_at(it, run.world).is_some_and(|it| run.world.host(it).is_running());
        let mut had_rival = old.as_ref().is_some_and(|it| it.had_rival);
        for (_, rival) in
            name.grants.iter_mut().filter(|it| is_running(*it.0) && !name.releasing.contains(it.0))
        {
            (rival.had_rival, had_rival) = (true, true);
        }
        let since = old
            .filter(|it| it.server == server && it.challenged.is_none())
            .map_or(at, |it| it.since);
        // A TTL of 0 means "forever" (RFC 1001 section 15.1.3.2).
        let ttl = if message.ttl == 0 { u32::MAX } else { message.ttl };
        let expires = run.world.host(server).wall(at) + SimDuration::from_secs(ttl.into());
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
    }

    fn on_answer(
        &mut self,
        server: HostId,
        message: &NameMessage,
        at: SimTime,
        run: &mut Recording<'_>,
    ) {
        let (who, what) = (describe(run.plan, server), message.key.0);
        let action = match message.addresses.first() {
            Some(address) => format!("answers a query for {what} with {address}"),
            None if message.result.is_none() => {
                format!("has ignored a query for {what} for {ANSWER_WAIT}")
            }
            None => format!("answers that {what} is unknown"),
        };
        self.check_grants(server, message, &action, at, run);
        let (name, own) = (&self.names[&message.key], &self.servers[&server]);
        for (address, &(_, released)) in name.releases.iter().filter(|it| it.1.0 == server) {
            run.checked(RELEASED);
            if message.addresses.contains(address) {
                let restart = if own.started > released {
                    format!(", before its restart at {}", own.started)
                } else {
                    String::new()
                };
                let found = format!(
                    "{who} {action}, although it confirmed the release at {released}{restart}"
                );
                let violation = Violation::of(RELEASED, at, found).since(released);
                let violation =
                    violation.with_hosts([server]).with_hosts(host_at(*address, run.world));
                run.violated(violation.with_object(what).with_object(address));
            }
        }
        // Partners may disagree about a name that several hosts hold.
        let mut held = name.grants.iter().filter(|it| !name.releasing.contains(it.0));
        if let (Some((address, grant)), None) = (held.next(), held.next())
            && let Some(&(_, interval)) =
                pull_partners(run.plan, server).iter().find(|it| it.0 == grant.server)
            && grant.challenged.is_none()
            && !grant.had_rival
            && !own.is_edited
            && !self.servers[&grant.server].is_edited
        {
            let source = &self.servers[&grant.server];
            let quiet_since =
                grant.since.max(self.disturbed).max(own.running_since).max(source.running_since);
            // If the partner itself may have lost the name, another invariant is at stake.
            if at.0.saturating_sub(quiet_since.0) / INTERVALS_TO_CONVERGE >= interval.0
                && grant.confirmed >= source.started
            {
                run.checked(CONVERGE);
                if !message.addresses.contains(address) {
                    let partner = run.plan.name_of(grant.server);
                    let found = format!(
                        "{who} {action}, although its partner {partner} granted it to {address} at {}",
                        grant.since
                    );
                    let violation = Violation::of(CONVERGE, at, found).since(grant.since);
                    let violation =
                        violation.with_hosts([server, grant.server]).with_hosts(grant.holder);
                    run.violated(violation.with_object(what).with_object(address));
                }
            }
        }
    }

    /// Checks the server's earlier grants against a response, which `action` describes.
    fn check_grants(
        &mut self,
        server: HostId,
        message: &NameMessage,
        action: &str,
        at: SimTime,
        run: &mut Recording<'_>,
    ) {
        let (Name { grants, releasing, .. }, started) =
            (self.names.entry(message.key.clone()).or_default(), self.servers[&server].started);
        let (is_query, is_contested) = (message.opcode == Opcode::Query, grants.len() > 1);
        grants.retain(|address, grant| {
            if grant.server != server || releasing.contains(address) {
                return true;
            }
            let is_holder =
                |it: &Ipv4Addr| grant.holder.is_some() && host_at(*it, run.world) == grant.holder;
            let is_live = is_holder(address)
                && grant.holder.is_some_and(|it| {
                    run.world.host(it).is_running()
                        && self.interrupted.get(&it).is_none_or(|&it| it <= grant.renewed)
                });
            let is_excused = grant.challenged.is_some() || grant.is_shared && is_contested;
            let invariant = match grant.confirmed < started {
                _ if is_excused => None,
                true if is_live || is_query && !is_contested => Some(GRANTED),
                _ => is_live.then_some(HOLDER),
            };
            if message.addresses.iter().any(|it| it == address || is_holder(it)) {
                if let Some(invariant) = invariant.filter(|_| is_query) {
                    run.checked(invariant);
                }
                // A refresh can create the record anew.
                grant.since = if !is_query && grant.confirmed < started { at } else { grant.since };
                grant.confirmed = at;
                return message.addresses.contains(address);
            }
            if let Some(invariant) = invariant {
                let holder =
                    grant.holder.map_or(address.to_string(), |it| run.plan.name_of(it).into());
                let rest = match invariant {
                    GRANTED => format!("before its restart at {started}"),
                    _ => "which is running and has not failed a challenge".into(),
                };
                let who = describe(run.plan, server);
                let found = format!(
                    "{who} {action}, although at {} it granted the name to {holder}, {rest}",
                    grant.renewed
                );
                let violation = Violation::of(invariant, at, found).since(grant.renewed);
                let violation = violation.with_hosts([server]).with_hosts(grant.holder);
                run.violated(violation.with_object(message.key.0).with_object(address));
            }
            false
        });
    }
}
