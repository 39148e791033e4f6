//! A model of the Windows DNS server, limited to resolving names to addresses.

mod pending;
mod replicas;
mod zone;

pub use zone::{DnsServerConfig, WinsLookup, Zone, ZoneData};

use super::cache::AnswerCache;
use super::{DnsAnswer, DnsBody, DnsMessage, DnsName, DnsStatus, PORT};
use pending::{PendingUpstreamRequest, UpstreamKind, WaitingRequest};
use replicas::ReplicaBacklog;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{ByteRange, Machine, Now, Outbox, SimDuration, SimTime};
use winstorm_wire::name_service::{NamePacket, Opcode, Rcode};
use winstorm_wire::{NetbiosName, ScopeId, Suffix, name_service};
use zone::{AnswerLocation, ttl_seconds};

/// How long to wait for a forwarder's response (ForwardingTimeout).
const FORWARDER_TIMEOUT: SimDuration = SimDuration::from_secs(3);
/// The maximum length of an alias chain. A longer chain is treated as a loop.
const ALIASES_MAX: usize = 8;
/// The maximum number of unanswered requests that this server may have sent to forwarders and WINS
/// servers. Also the maximum number of client requests that may wait for the same answer. Excess
/// requests are dropped.
const WAITING_MAX: usize = 1024;
/// The maximum number of names in a zone. A full zone refuses to register new names.
const RECORDS_MAX: usize = 2_000_000;

/// An action or event that the DNS server passes to its host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DnsServerOutput {
    /// Sends a datagram from port 53. Queries to WINS also use that source port (Q160828).
    Send(SocketAddrV4, ByteRange),
    /// Reports an event that concerns a name.
    Observe(DnsName, DnsServerEvent),
}

/// An event reported by the DNS server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DnsServerEvent {
    /// The server answered a query.
    Answered(DnsStatus),
    /// WINS answered the server's query with an address, or with a negative response (`None`).
    WinsAnswered(Option<Ipv4Addr>),
    /// No WINS server answered the server's query.
    WinsSilent,
    /// The server accepted a dynamic update from a host.
    Updated,
    /// The server refused a dynamic update for the given reason.
    UpdateRefused(&'static str),
}

type DnsOut = Outbox<DnsServerOutput>;

/// The DNS server state machine. Each input is the source address and payload of a datagram sent to
/// port 53.
#[derive(Debug)]
pub struct DnsServer {
    /// The current zones and settings. An administrator may change them while the server runs.
    pub config: DnsServerConfig,
    cache: AnswerCache,
    pending: BTreeMap<u16, PendingUpstreamRequest>,
    backlogs: BTreeMap<Ipv4Addr, ReplicaBacklog>,
    last_id: u16,
}

impl DnsServer {
    /// Creates a server with the given zones and settings.
    pub fn new(config: DnsServerConfig) -> DnsServer {
        DnsServer {
            config,
            cache: AnswerCache::default(),
            pending: BTreeMap::new(),
            backlogs: BTreeMap::new(),
            last_id: 0,
        }
    }

    /// Clears the cache and the pending requests, as a restart does. Zones and updates queued for
    /// replicas are kept.
    pub fn restart(&mut self) {
        (self.cache, self.pending) = Default::default();
    }

    fn query(&mut self, mut asker: WaitingRequest, now: SimTime, out: &mut DnsOut) {
        let name = asker.aliases.last().unwrap_or(&asker.name).clone();
        let (kind, servers, timeout) = match self.config.find(&name, !asker.aliases.is_empty()) {
            AnswerLocation::Local(answer) => return reply(asker, DnsBody::Answer(answer), out),
            AnswerLocation::Alias(to) if asker.aliases.len() < ALIASES_MAX => {
                asker.aliases.push(to.clone());
                return self.query(asker, now, out);
            }
            AnswerLocation::Alias(_) => {
                return reply(asker, DnsBody::Answer(DnsAnswer::failed()), out);
            }
            AnswerLocation::Wins(Zone { wins, ttl, .. }) => {
                // WINS is queried for the workstation name, not the server name (Q173161).
                let Ok(name) = NetbiosName::new_in(
                    name.first_label().as_str(),
                    Suffix::WORKSTATION,
                    self.config.code_page,
                ) else {
                    return reply(
                        asker,
                        DnsBody::Answer(DnsAnswer::of(Vec::new(), ttl_seconds(*ttl))),
                        out,
                    );
                };
                let kind = UpstreamKind::Wins {
                    name,
                    ttl: ttl_seconds(wins.cache),
                    negative_ttl: ttl_seconds(*ttl),
                };
                (kind, wins.servers.clone(), wins.timeout)
            }
            AnswerLocation::Forwarders(all) => (
                UpstreamKind::Forward(DnsBody::Query),
                eligible_forwarders(all, &asker),
                FORWARDER_TIMEOUT,
            ),
        };
        let nobody = servers.is_empty().then(|| DnsAnswer::of(Vec::new(), 0));
        match self.cache.get(&name, now).or(nobody) {
            Some(answer) => reply(asker, DnsBody::Answer(answer), out),
            None => self.start_upstream_request(
                PendingUpstreamRequest {
                    name,
                    kind,
                    servers: servers.into(),
                    timeout,
                    due: now,
                    waiting: vec![asker],
                },
                now,
                out,
            ),
        }
    }

    fn update(
        &mut self,
        asker: WaitingRequest,
        addresses: Vec<Ipv4Addr>,
        ttl: u32,
        now: SimTime,
        out: &mut DnsOut,
    ) {
        let (name, update) = (asker.name.clone(), DnsBody::Update(addresses.clone(), ttl));
        let place = match self.config.zone_of(&name).map_err(|all| eligible_forwarders(all, &asker))
        {
            Ok(place) => place,
            Err(servers) if servers.is_empty() => return refuse(asker, "it has no such zone", out),
            // A real client finds the zone's server from the SOA record and contacts it directly.
            Err(servers) => {
                let (kind, servers, timeout) =
                    (UpstreamKind::Forward(update), servers.into(), FORWARDER_TIMEOUT);
                return self.start_upstream_request(
                    PendingUpstreamRequest {
                        name,
                        kind,
                        servers,
                        timeout,
                        due: now,
                        waiting: vec![asker],
                    },
                    now,
                    out,
                );
            }
        };
        let is_blocked =
            self.config.block_updates && self.config.global_names.contains_key(&name.first_label());
        let zone = &mut self.config.zones[place];
        let is_replica = asker.from.port() == PORT && zone.replicas.contains(asker.from.ip());
        match zone.records.get(&name) {
            _ if !zone.dynamic_update => return refuse(asker, "the zone takes no updates", out),
            _ if is_blocked && !is_replica => {
                return refuse(asker, "GlobalNames has that name", out);
            }
            Some(ZoneData::Alias(_)) => return refuse(asker, "it is an alias", out),
            None if zone.records.len() >= RECORDS_MAX => {
                return refuse(asker, "the zone is full", out);
            }
            _ => zone.records.insert(name.clone(), ZoneData::Registered(addresses, ttl)),
        };
        if !is_replica {
            zone.replicas
                .iter()
                .for_each(|&replica| self.backlogs.entry(replica).or_default().add(&name, &update));
            out.push(DnsServerOutput::Observe(name, DnsServerEvent::Updated));
        }
        reply(asker, DnsBody::Updated(DnsStatus::Done), out);
    }

    /// Sends a request to a forwarder or WINS server. If an identical request is already pending,
    /// the waiting clients are added to that request instead.
    fn start_upstream_request(
        &mut self,
        mut errand: PendingUpstreamRequest,
        now: SimTime,
        out: &mut DnsOut,
    ) {
        if let Some(same) =
            self.pending.values_mut().find(|it| it.name == errand.name && it.kind == errand.kind)
        {
            errand
                .waiting
                .retain(|asker| same.waiting.len() < WAITING_MAX && !same.waiting.contains(asker));
            same.waiting.append(&mut errand.waiting);
        } else if self.pending.len() < WAITING_MAX {
            self.last_id = self.last_id.wrapping_add(1);
            self.send_upstream_request(self.last_id, errand, now, out);
        }
    }

    /// Sends a request to the next forwarder or WINS server in its list. If no server is left,
    /// sends a failure or a negative answer to the waiting clients.
    fn send_upstream_request(
        &mut self,
        id: u16,
        errand: PendingUpstreamRequest,
        now: SimTime,
        out: &mut DnsOut,
    ) {
        if let Some((to, bytes)) = errand.request(id) {
            self.pending.insert(id, PendingUpstreamRequest { due: now + errand.timeout, ..errand });
            return send(to, &bytes, out);
        }
        let body = match errand.kind {
            UpstreamKind::Forward(DnsBody::Query) => DnsBody::Answer(DnsAnswer::failed()),
            UpstreamKind::Forward(_) => DnsBody::Updated(DnsStatus::Failed),
            UpstreamKind::Wins { negative_ttl, .. } => {
                out.push(DnsServerOutput::Observe(errand.name.clone(), DnsServerEvent::WinsSilent));
                DnsBody::Answer(DnsAnswer::of(Vec::new(), negative_ttl))
            }
        };
        self.finish_upstream_request(errand, &body, now, out);
    }

    fn finish_upstream_request(
        &mut self,
        errand: PendingUpstreamRequest,
        body: &DnsBody,
        now: SimTime,
        out: &mut DnsOut,
    ) {
        if let DnsBody::Answer(answer @ DnsAnswer { status: DnsStatus::Done, .. }) = body {
            self.cache.put(&errand.name, answer, SimDuration::MAX, now);
        }
        errand.waiting.into_iter().for_each(|asker| reply(asker, body.clone(), out));
    }

    /// Handles a response from WINS.
    ///
    /// Returns `None` if the packet does not answer a pending query. The name must match as well as
    /// the ID (Q197294).
    fn on_wins_response(
        &mut self,
        from: Ipv4Addr,
        bytes: &[u8],
        now: SimTime,
        out: &mut DnsOut,
    ) -> Option<()> {
        let packet = NamePacket::decode(bytes)
            .ok()
            .filter(|it| it.flags.is_response() && it.opcode() == Opcode::Query)?;
        let errand =
            self.pending.get(&packet.id).filter(|errand| errand.servers.front() == Some(&from))?;
        let UpstreamKind::Wins { name, ttl, negative_ttl } = errand.kind else { return None };
        let errand =
            packet.is_about(&name, &ScopeId::none()).then(|| self.pending.remove(&packet.id))??;
        let entries = packet
            .answer
            .iter()
            .filter(|_| packet.flags.rcode() == Rcode::Ok)
            .flat_map(|it| it.entries());
        let addresses =
            Vec::from_iter(entries.filter(|it| !it.flags.is_group()).map(|it| it.address));
        out.push(DnsServerOutput::Observe(
            errand.name.clone(),
            DnsServerEvent::WinsAnswered(addresses.first().copied()),
        ));
        let ttl = if addresses.is_empty() { negative_ttl } else { ttl };
        self.finish_upstream_request(
            errand,
            &DnsBody::Answer(DnsAnswer::of(addresses, ttl)),
            now,
            out,
        );
        Some(())
    }

    /// Handles a response from another DNS server. Returns `None` if the message does not answer a
    /// forwarded request.
    fn on_dns_response(
        &mut self,
        from: Ipv4Addr,
        message: &DnsMessage,
        now: SimTime,
        out: &mut DnsOut,
    ) -> Option<()> {
        if let (Some(backlog), DnsBody::Updated(_)) = (self.backlogs.get_mut(&from), &message.body)
        {
            backlog.acknowledge(message.id);
        }
        let errand = self
            .pending
            .get_mut(&message.id)
            .filter(|errand| errand.servers.front() == Some(&from))?;
        let is_final = match (&errand.kind, &message.body) {
            (UpstreamKind::Forward(DnsBody::Query), DnsBody::Answer(answer))
                if errand.name == message.name =>
            {
                answer.is_final()
            }
            (UpstreamKind::Forward(DnsBody::Update(..)), DnsBody::Updated(status)) => {
                *status != DnsStatus::Failed
            }
            _ => return None,
        };
        if is_final {
            let errand = self.pending.remove(&message.id)?;
            self.finish_upstream_request(errand, &message.body, now, out);
        } else {
            errand.due = now;
        }
        Some(())
    }
}

impl Machine for DnsServer {
    type Input<'a> = (SocketAddrV4, &'a [u8]);
    type Output = DnsServerOutput;

    fn handle(&mut self, (from, bytes): Self::Input<'_>, now: Now, out: &mut DnsOut) {
        if from.port() == name_service::PORT {
            self.on_wins_response(*from.ip(), bytes, now.time, out);
        } else if let Some(message) = DnsMessage::decode(bytes) {
            let asker = WaitingRequest {
                from,
                id: message.id,
                name: message.name.clone(),
                aliases: Vec::new(),
            };
            match message.body {
                DnsBody::Query => self.query(asker, now.time, out),
                DnsBody::Update(addresses, ttl) => {
                    self.update(asker, addresses, ttl, now.time, out)
                }
                DnsBody::Answer(_) | DnsBody::Updated(_) => {
                    _ = self.on_dns_response(*from.ip(), &message, now.time, out)
                }
            }
        }
        self.on_deadline(now, out);
    }

    fn on_deadline(&mut self, now: Now, out: &mut DnsOut) {
        for (id, mut errand) in
            Vec::from_iter(self.pending.extract_if(.., |_, errand| errand.due <= now.time))
        {
            errand.servers.pop_front();
            self.send_upstream_request(id, errand, now.time, out);
        }
        for (&replica, backlog) in &mut self.backlogs {
            if let Some(message) = backlog.next(&mut self.last_id, now.time) {
                send(SocketAddrV4::new(replica, PORT), &message.encode(false), out);
            }
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let pending = self.pending.values().map(|errand| errand.due);
        pending.chain(self.backlogs.values().filter_map(ReplicaBacklog::due)).min()
    }
}

/// Returns `forwarders` without the server that sent the request `asker`. This prevents a loop
/// between two servers that forward to each other.
fn eligible_forwarders(forwarders: &[Ipv4Addr], asker: &WaitingRequest) -> Vec<Ipv4Addr> {
    let has_asked =
        |server| asker.aliases.is_empty() && asker.from == SocketAddrV4::new(server, PORT);
    forwarders.iter().copied().filter(|&server| !has_asked(server)).collect()
}

fn refuse(asker: WaitingRequest, why: &'static str, out: &mut DnsOut) {
    out.push(DnsServerOutput::Observe(asker.name.clone(), DnsServerEvent::UpdateRefused(why)));
    reply(asker, DnsBody::Updated(DnsStatus::Refused), out);
}

fn reply(
    WaitingRequest { from, id, mut name, aliases }: WaitingRequest,
    mut body: DnsBody,
    out: &mut DnsOut,
) {
    if let DnsBody::Answer(answer) = &mut body {
        answer.aliases.splice(..0, aliases);
        out.push(DnsServerOutput::Observe(name.clone(), DnsServerEvent::Answered(answer.status)));
    } else {
        name = name.parent().unwrap_or(name);
    }
    send(from, &DnsMessage { id, name, body }.encode(false), out);
}

fn send(to: SocketAddrV4, bytes: &[u8], out: &mut DnsOut) {
    let bytes = out.write(|buffer| buffer.extend_from_slice(bytes));
    out.push(DnsServerOutput::Send(to, bytes));
}
