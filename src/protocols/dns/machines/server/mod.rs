//! A model of a DNS server, limited to resolving names to addresses.

mod pending;
mod replicas;
mod zone;
mod zone_list;

pub use zone::{DnsServerConfig, DnsSoftware, RecordOrder, WinsLookup, Zone, ZoneData};
pub use zone_list::ZoneList;

pub(crate) use zone::{Authority, Source};

use super::cache::AnswerCache;
use super::message::{DnsAnswer, DnsBody, DnsMessage, DnsStatus};
use super::name::DnsName;
use super::ports::PORT;
use pending::{ClientRequest, PENDING_LIMIT, PendingRequests, Upstream, UpstreamKind};
use replicas::ReplicaBacklog;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{
    ByteRange, Limit, Machine, Now, Outbox, RngStream, SimDuration, SimTime, SortedMap,
};
use winstorm_wire::name_service::{NamePacket, Opcode, Rcode};
use winstorm_wire::{ScopeId, name_service};
use zone::ttl_seconds;

/// How long Windows waits for a forwarder's response (ForwardingTimeout).
const FORWARDER_TIMEOUT: SimDuration = SimDuration::from_secs(3);
/// How long a server tries to resolve a name before it fails, as measured with BIND and Samba.
const RECURSION_TIMEOUT: SimDuration = SimDuration::from_secs(10);
/// The limit on an alias chain, which ends a loop of aliases.
pub(crate) const ALIASES_LIMIT: Limit = Limit {
    max: 8,
    unit: "aliases in a chain",
    effect: "the DNS server assumes a loop and fails the query",
    source: None,
};

/// An action or event that the DNS server passes to its host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DnsServerOutput {
    /// Sends a datagram from port 53. Queries to WINS also use that source port (Q160828).
    Send(SocketAddrV4, ByteRange),
    /// Reports an event that concerns a name.
    Observe(DnsName, DnsServerEvent),
    /// Reports that a fixed limit took effect.
    LimitReached(&'static Limit),
}

/// An event reported by the DNS server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DnsServerEvent {
    /// The server answered a query.
    Answered(DnsStatus),
    /// The response of the forwarder at this address reached the server in time.
    ForwarderAnswered(Ipv4Addr),
    /// WINS answered the server's query with an address, or with a negative response (`None`).
    WinsAnswered(Option<Ipv4Addr>),
    /// No WINS server answered the server's query.
    WinsSilent,
    /// The server accepted a dynamic update from a host.
    Updated,
    /// The server stored a dynamic update that another server of the zone had accepted.
    Replicated,
    /// The server refused a dynamic update for the given reason.
    UpdateRefused(UpdateRefusal),
}

/// The reason why a server refused a dynamic update.
#[derive(Copy, Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum UpdateRefusal {
    #[error("the server has no such zone")]
    NoZone,
    #[error("the zone does not allow dynamic updates")]
    Disabled,
    #[error("the name exists in GlobalNames")]
    GlobalName,
    #[error("the name is an alias")]
    Alias,
    #[error("the name is not a valid host name")]
    BadName,
}

type DnsOut = Outbox<DnsServerOutput>;

/// The DNS server state machine. Each input is the source address and payload of a datagram sent to
/// port 53.
#[derive(Clone, Debug)]
pub struct DnsServer {
    /// The current zones and settings. An administrator may change them while the server runs.
    pub config: DnsServerConfig,
    pub(crate) cache: AnswerCache,
    pending: PendingRequests,
    backlogs: SortedMap<Ipv4Addr, ReplicaBacklog>,
    /// The number of answers so far for each name that has several addresses in a zone.
    rotations: SortedMap<DnsName, usize>,
    pub(crate) rng: RngStream,
    last_id: u16,
}

impl DnsServer {
    /// Creates a server with the given zones and settings. `rng` decides [`RecordOrder::Random`].
    pub fn new(config: DnsServerConfig, rng: RngStream) -> DnsServer {
        DnsServer {
            config,
            cache: AnswerCache::default(),
            pending: PendingRequests::default(),
            backlogs: SortedMap::new(),
            rotations: SortedMap::new(),
            rng,
            last_id: 0,
        }
    }

    /// Clears the cache and the pending requests, as a restart does. Zones and updates queued for
    /// replicas are kept.
    pub fn restart(&mut self) {
        self.cache = AnswerCache::default();
        self.pending = PendingRequests::default();
    }

    /// Answers a query from the zones or the cache, or passes it to WINS or a forwarder.
    fn query(&mut self, mut client: ClientRequest, now: SimTime, out: &mut DnsOut) {
        let name = client.aliases.last().unwrap_or(&client.name).clone();
        let no_such_name = |ttl| DnsAnswer::of(Vec::new(), ttl);
        let (kind, servers, timeout) = match self.config.find(&name, !client.aliases.is_empty()) {
            Source::Local(mut found) => {
                self.order_records(&name, &mut found.addresses);
                return answer(client, found, out);
            }
            Source::Alias(to) if client.aliases.len() < ALIASES_LIMIT.max => {
                client.aliases.push(to.clone());
                client.ttl_max = client.ttl_max.min(self.config.own_ttl(&name).unwrap_or(u32::MAX));
                return self.query(client, now, out);
            }
            Source::Alias(_) => {
                out.push(DnsServerOutput::LimitReached(&ALIASES_LIMIT));
                return answer(client, DnsAnswer::failed(), out);
            }
            Source::Wins(Zone { wins, negative_ttl, .. }) => {
                let negative_ttl = ttl_seconds(*negative_ttl);
                let ttl = ttl_seconds(wins.cache);
                // WINS is queried for the workstation name, not the server name (Q173161).
                let Some(name) = name.workstation_name(self.config.code_page) else {
                    return answer(client, no_such_name(negative_ttl), out);
                };
                let kind = UpstreamKind::Wins { name, ttl, negative_ttl };
                (kind, wins.servers.clone().into(), wins.timeout)
            }
            Source::Forwarders(all) => {
                let servers = eligible_forwarders(all, &client);
                let timeout = self.forwarder_timeout(servers.len());
                (UpstreamKind::Forward(DnsBody::Query), servers, timeout)
            }
        };

        match self.cached_answer(&name, now) {
            Some(cached) => answer(client, cached, out),
            None if servers.is_empty() && self.config.reaches_internet => {
                answer(client, no_such_name(0), out)
            }
            None => {
                let waiting = vec![client];
                self.start(Upstream { name, kind, servers, timeout, due: now, waiting }, now, out);
            }
        }
    }

    /// Returns how long the server waits for each of `count` forwarders to answer a query.
    pub(crate) fn forwarder_timeout(&self, count: usize) -> SimDuration {
        match (self.config.software, count as u64) {
            (DnsSoftware::Windows, 1..) => FORWARDER_TIMEOUT,
            (_, count) => RECURSION_TIMEOUT / count.max(1),
        }
    }

    /// Puts the `addresses` that a zone has for `name` into the order of the next answer.
    fn order_records(&mut self, name: &DnsName, addresses: &mut [Ipv4Addr]) {
        match self.config.record_order {
            RecordOrder::Cyclic if addresses.len() > 1 => {
                let earlier_answers = self.rotations.entry(name.clone()).or_default();
                addresses.rotate_left(*earlier_answers % addresses.len());
                *earlier_answers += 1;
            }
            RecordOrder::Random => self.rng.shuffle(addresses),
            RecordOrder::Cyclic | RecordOrder::Fixed => {}
        }
    }

    /// Returns the next answer for `name` from the cache. Its TTL is the time that remains, so that
    /// the times of a chain of caches do not add up (RFC 2308 section 6).
    fn cached_answer(&mut self, name: &DnsName, now: SimTime) -> Option<DnsAnswer> {
        let mut answer = self.cache.get(name, now)?;
        match self.config.record_order {
            // Each entry starts in the forwarder's order. A counter that outlived the entry could
            // undo the forwarder's own rotation.
            RecordOrder::Cyclic if answer.addresses.len() > 1 => self.cache.rotate(name),
            RecordOrder::Random => self.rng.shuffle(&mut answer.addresses),
            RecordOrder::Cyclic | RecordOrder::Fixed => {}
        }
        Some(answer)
    }

    /// Applies, forwards or refuses a dynamic update.
    fn update(
        &mut self,
        client: ClientRequest,
        addresses: Vec<Ipv4Addr>,
        ttl: u32,
        now: SimTime,
        out: &mut DnsOut,
    ) {
        let name = client.name.clone();
        let update = DnsBody::Update(addresses.clone(), ttl);
        let index = match self.config.authority(&name) {
            Authority::Zone(index) => index,
            // A real client finds the zone's server from the SOA record and contacts it directly.
            Authority::Forwarders(all) => {
                let servers = eligible_forwarders(all, &client);
                if servers.is_empty() {
                    return refuse(client, UpdateRefusal::NoZone, out);
                }
                let kind = UpstreamKind::Forward(update);
                let timeout = FORWARDER_TIMEOUT;
                let request =
                    Upstream { name, kind, servers, timeout, due: now, waiting: vec![client] };
                return self.start(request, now, out);
            }
        };

        let zone = &self.config.zones[index];
        let is_replica = client.from.port() == PORT && zone.replicas.contains(client.from.ip());
        if let Some(why) = self.refusal_of_update(zone, &name, is_replica) {
            return refuse(client, why, out);
        }

        self.config.zones.set_record(index, name.clone(), ZoneData::Registered(addresses, ttl));
        if is_replica {
            out.push(DnsServerOutput::Observe(name, DnsServerEvent::Replicated));
        } else {
            for &replica in &self.config.zones[index].replicas {
                self.backlogs.entry(replica).or_default().add(&name, &update);
            }
            out.push(DnsServerOutput::Observe(name, DnsServerEvent::Updated));
        }
        reply(client, DnsBody::Updated(DnsStatus::Done), out);
    }

    /// Returns the reason to refuse an update of `name`, if there is one. `is_replica` is whether
    /// the update comes from another server of `zone`.
    fn refusal_of_update(
        &self,
        zone: &Zone,
        name: &DnsName,
        is_replica: bool,
    ) -> Option<UpdateRefusal> {
        if !zone.dynamic_update {
            return Some(UpdateRefusal::Disabled);
        }
        let (label, _) = name.split();
        let is_blocked = self.config.block_updates && self.config.global_names.contains_key(label);
        if is_blocked && !is_replica {
            return Some(UpdateRefusal::GlobalName);
        }
        if self.config.check_names && !name.is_host_name() {
            return Some(UpdateRefusal::BadName);
        }
        match zone.records.get(name) {
            Some(ZoneData::Alias(_)) => Some(UpdateRefusal::Alias),
            _ => None,
        }
    }

    /// Sends a request to a forwarder or WINS server. If an identical request is already pending,
    /// the waiting clients are added to that request instead.
    fn start(&mut self, mut request: Upstream, now: SimTime, out: &mut DnsOut) {
        if let Some(waiting) = self.pending.clients_of_same(&request) {
            request.waiting.retain(|client| !waiting.contains(client));
            return waiting.append(&mut request.waiting);
        }
        let Some(id) = self.pending.free_id_after(self.last_id) else {
            return out.push(DnsServerOutput::LimitReached(&PENDING_LIMIT));
        };
        self.last_id = id;
        if request.servers.is_empty() {
            // The request goes to the Internet, which does not respond.
            request.due = now + request.timeout;
            self.pending.insert(id, request);
        } else {
            self.try_next(id, request, now, out);
        }
    }

    /// Sends a request to the next forwarder or WINS server in its list. If no server is left,
    /// sends a failure or a negative answer to the waiting clients.
    fn try_next(&mut self, id: u16, request: Upstream, now: SimTime, out: &mut DnsOut) {
        if let Some(to) = request.destination() {
            let bytes = out.write(|buffer| request.encode(id, buffer));
            self.pending.insert(id, Upstream { due: now + request.timeout, ..request });
            return out.push(DnsServerOutput::Send(to, bytes));
        }
        let body = match request.kind {
            UpstreamKind::Forward(DnsBody::Query) => DnsBody::Answer(DnsAnswer::failed()),
            UpstreamKind::Forward(_) => DnsBody::Updated(DnsStatus::Failed),
            UpstreamKind::Wins { negative_ttl, .. } => {
                out.push(DnsServerOutput::Observe(
                    request.name.clone(),
                    DnsServerEvent::WinsSilent,
                ));
                DnsBody::Answer(DnsAnswer::of(Vec::new(), negative_ttl))
            }
        };
        self.finish(request, &body, now, out);
    }

    /// Caches the response to `request`, and passes it on to the waiting clients.
    fn finish(&mut self, request: Upstream, body: &DnsBody, now: SimTime, out: &mut DnsOut) {
        let DnsBody::Answer(received) = body else {
            for client in request.waiting {
                reply(client, body.clone(), out);
            }
            return;
        };
        let life_max = match (&request.kind, received.status) {
            (UpstreamKind::Forward(_), DnsStatus::Done) => self.config.software.cache_life(),
            (UpstreamKind::Forward(_), DnsStatus::NoSuchName) => self.config.negative_cache_life,
            (UpstreamKind::Wins { .. }, DnsStatus::Done) => SimDuration::MAX,
            // Errors are not cached. A zone is assumed to ask WINS again for a name that it lacked.
            _ => SimDuration::ZERO,
        };
        self.cache.put(&request.name, received, life_max, now);
        for client in request.waiting {
            let cached = self.cached_answer(&request.name, now);
            answer(client, cached.unwrap_or_else(|| received.clone()), out);
        }
    }

    /// Handles a response from WINS, if it answers a pending query. The name must match as well as
    /// the ID (Q197294).
    fn on_wins_response(&mut self, from: Ipv4Addr, bytes: &[u8], now: SimTime, out: &mut DnsOut) {
        if let Ok(packet) = NamePacket::decode(bytes)
            && packet.flags.is_response()
            && packet.opcode() == Opcode::Query
            && let Some(request) = self.pending.get(packet.id)
            && request.servers.front() == Some(&from)
            && let UpstreamKind::Wins { name, ttl, negative_ttl } = request.kind
            && packet.is_about(&name, &ScopeId::none())
        {
            let request = self.pending.remove(packet.id);
            let mut addresses = Vec::new();
            if packet.flags.rcode() == Rcode::Ok
                && let Some(record) = &packet.answer
            {
                let unique = record.entries().filter(|holder| !holder.flags.is_group());
                addresses.extend(unique.map(|holder| holder.address));
            }
            let event = DnsServerEvent::WinsAnswered(addresses.first().copied());
            out.push(DnsServerOutput::Observe(request.name.clone(), event));
            let ttl = if addresses.is_empty() { negative_ttl } else { ttl };
            self.finish(request, &DnsBody::Answer(DnsAnswer::of(addresses, ttl)), now, out);
        }
    }

    /// Handles a response from another DNS server. Late and unsolicited responses are ignored.
    fn on_response(&mut self, from: Ipv4Addr, message: DnsMessage, now: SimTime, out: &mut DnsOut) {
        let DnsMessage { id, name, body } = message;
        if let (Some(backlog), DnsBody::Updated(_)) = (self.backlogs.get_mut(&from), &body) {
            backlog.acknowledge(id);
        }
        let Some(request) = self.pending.get(id) else { return };
        let is_final = match (&request.kind, &body) {
            _ if request.servers.front() != Some(&from) => return,
            (UpstreamKind::Forward(DnsBody::Query), DnsBody::Answer(answer))
                if request.name == name =>
            {
                out.push(DnsServerOutput::Observe(name, DnsServerEvent::ForwarderAnswered(from)));
                answer.is_final()
            }
            (UpstreamKind::Forward(DnsBody::Update(..)), DnsBody::Updated(status)) => {
                *status != DnsStatus::Failed
            }
            _ => return,
        };
        let request = self.pending.remove(id);
        if is_final {
            self.finish(request, &body, now, out);
        } else {
            // Move on to the next server at once.
            self.pending.insert(id, Upstream { due: now, ..request });
        }
    }
}

impl Machine for DnsServer {
    type Input<'a> = (SocketAddrV4, &'a [u8]);
    type Output = DnsServerOutput;

    fn handle(&mut self, (from, bytes): Self::Input<'_>, now: Now, out: &mut DnsOut) {
        if from.port() == name_service::PORT {
            self.on_wins_response(*from.ip(), bytes, now.time, out);
        } else if let Some(message) = DnsMessage::decode(bytes) {
            let id = message.id;
            let name = message.name.clone();
            let client = ClientRequest { from, id, name, aliases: Vec::new(), ttl_max: u32::MAX };
            match message.body {
                DnsBody::Query => self.query(client, now.time, out),
                DnsBody::Update(addresses, ttl) => {
                    self.update(client, addresses, ttl, now.time, out)
                }
                DnsBody::Answer(_) | DnsBody::Updated(_) => {
                    self.on_response(*from.ip(), message, now.time, out)
                }
            }
        }
        self.on_deadline(now, out);
    }

    fn on_deadline(&mut self, now: Now, out: &mut DnsOut) {
        for id in self.pending.due_ids(now.time) {
            let mut request = self.pending.remove(id);
            request.servers.pop_front();
            self.try_next(id, request, now.time, out);
        }
        for (&replica, backlog) in &mut self.backlogs {
            if let Some(message) = backlog.next(&mut self.last_id, now.time) {
                send(SocketAddrV4::new(replica, PORT), message, out);
            }
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let backlogs = self.backlogs.values().filter_map(ReplicaBacklog::due);
        backlogs.chain(self.pending.next_deadline()).min()
    }
}

/// Returns `forwarders` without the server that sent the request `client`. This prevents a loop
/// between two servers that forward to each other.
fn eligible_forwarders(forwarders: &[Ipv4Addr], client: &ClientRequest) -> VecDeque<Ipv4Addr> {
    let has_asked =
        |server| client.aliases.is_empty() && client.from == SocketAddrV4::new(server, PORT);
    forwarders.iter().copied().filter(|&server| !has_asked(server)).collect()
}

fn refuse(client: ClientRequest, why: UpdateRefusal, out: &mut DnsOut) {
    out.push(DnsServerOutput::Observe(client.name.clone(), DnsServerEvent::UpdateRefused(why)));
    reply(client, DnsBody::Updated(DnsStatus::Refused), out);
}

fn answer(client: ClientRequest, answer: DnsAnswer, out: &mut DnsOut) {
    reply(client, DnsBody::Answer(answer), out);
}

fn reply(client: ClientRequest, mut body: DnsBody, out: &mut DnsOut) {
    let ClientRequest { from, id, mut name, aliases, ttl_max } = client;
    if let DnsBody::Answer(answer) = &mut body {
        answer.aliases.splice(..0, aliases);
        answer.ttl = answer.ttl.min(ttl_max);
        out.push(DnsServerOutput::Observe(name.clone(), DnsServerEvent::Answered(answer.status)));
    } else {
        name = name.parent().unwrap_or(name);
    }
    send(from, &DnsMessage { id, name, body }, out);
}

fn send(to: SocketAddrV4, message: &DnsMessage, out: &mut DnsOut) {
    let bytes = out.write(|buffer| message.encode_into(false, buffer));
    out.push(DnsServerOutput::Send(to, bytes));
}
