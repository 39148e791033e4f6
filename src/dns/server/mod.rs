//! A DNS server as Windows has it, for names and their addresses.

mod errand;
mod replicas;
mod zone;

pub use zone::{DnsServerConfig, WinsLookup, Zone, ZoneData};

use super::cache::AnswerCache;
use super::{DnsAnswer, DnsBody, DnsMessage, DnsName, DnsStatus, PORT};
use errand::{DnsAsker, DnsErrand, ErrandKind};
use replicas::ReplicaBacklog;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{ByteRange, Machine, Now, Outbox, SimDuration, SimTime};
use winstorm_wire::name_service::{NamePacket, Opcode, Rcode};
use winstorm_wire::{NetbiosName, ScopeId, Suffix, name_service};
use zone::{AnswerAt, seconds};

/// How long a forwarder is waited for (ForwardingTimeout).
const FORWARDER_TIMEOUT: SimDuration = SimDuration::from_secs(3);
/// A longer chain of aliases is taken for a loop.
const ALIASES_MAX: usize = 8;
/// Questions to others at a time, and requests that wait for one of them; more are dropped.
const WAITING_MAX: usize = 1024;
/// Names in a zone, beyond which no new one is registered.
const RECORDS_MAX: usize = 2_000_000;

/// What a server asks of its host, or tells it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DnsServerOutput {
    /// Send a datagram from port 53: questions to WINS too (Q160828).
    Send(SocketAddrV4, ByteRange),
    /// Something happened to a name.
    Observe(DnsName, DnsServerEvent),
}

/// What a server has done.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DnsServerEvent {
    /// It has answered a query.
    Answered(DnsStatus),
    /// It has asked WINS, and got an address or a no.
    WinsSaid(Option<Ipv4Addr>),
    /// It has asked WINS in vain.
    WinsSilent,
    /// It has taken a host's update.
    Updated,
    /// It has not, for this reason.
    UpdateRefused(&'static str),
}

type DnsOut = Outbox<DnsServerOutput>;

/// The server. Its input is a datagram to port 53, after its sender.
#[derive(Debug)]
pub struct DnsServer {
    /// Its zones as they are now; an administrator may change them.
    pub config: DnsServerConfig,
    cache: AnswerCache,
    errands: BTreeMap<u16, DnsErrand>,
    backlogs: BTreeMap<Ipv4Addr, ReplicaBacklog>,
    last_id: u16,
}

impl DnsServer {
    /// One with these zones.
    pub fn new(config: DnsServerConfig) -> DnsServer {
        DnsServer {
            config,
            cache: AnswerCache::default(),
            errands: BTreeMap::new(),
            backlogs: BTreeMap::new(),
            last_id: 0,
        }
    }

    /// Forgets what a restart takes. Zones stay, and what replicas are owed.
    pub fn restart(&mut self) {
        (self.cache, self.errands) = Default::default();
    }

    fn query(&mut self, mut asker: DnsAsker, now: SimTime, out: &mut DnsOut) {
        let name = asker.aliases.last().unwrap_or(&asker.name).clone();
        let (kind, servers, timeout) = match self.config.find(&name, !asker.aliases.is_empty()) {
            AnswerAt::Here(answer) => return reply(asker, DnsBody::Answer(answer), out),
            AnswerAt::Alias(to) if asker.aliases.len() < ALIASES_MAX => {
                asker.aliases.push(to.clone());
                return self.query(asker, now, out);
            }
            AnswerAt::Alias(_) => {
                return reply(asker, DnsBody::Answer(DnsAnswer::failed()), out);
            }
            AnswerAt::Wins(Zone { wins, ttl, .. }) => {
                // The workstation's name, not the server's (Q173161).
                let Ok(name) = NetbiosName::new(name.label().as_str(), Suffix::WORKSTATION) else {
                    return reply(
                        asker,
                        DnsBody::Answer(DnsAnswer::of(Vec::new(), seconds(*ttl))),
                        out,
                    );
                };
                let kind = ErrandKind::Wins {
                    name,
                    ttl: seconds(wins.cache),
                    negative_ttl: seconds(*ttl),
                };
                (kind, wins.servers.clone(), wins.timeout)
            }
            AnswerAt::Forwarders(all) => {
                (ErrandKind::Forward(DnsBody::Query), beyond(all, &asker), FORWARDER_TIMEOUT)
            }
        };
        let nobody = servers.is_empty().then(|| DnsAnswer::of(Vec::new(), 0));
        match self.cache.get(&name, now).or(nobody) {
            Some(answer) => reply(asker, DnsBody::Answer(answer), out),
            None => self.begin(
                DnsErrand {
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
        asker: DnsAsker,
        addresses: Vec<Ipv4Addr>,
        ttl: u32,
        now: SimTime,
        out: &mut DnsOut,
    ) {
        let (name, update) = (asker.name.clone(), DnsBody::Update(addresses.clone(), ttl));
        let place = match self.config.zone_of(&name).map_err(|all| beyond(all, &asker)) {
            Ok(place) => place,
            Err(servers) if servers.is_empty() => return refuse(asker, "it has no such zone", out),
            // A real client finds the zone's server by its SOA record, and goes there itself.
            Err(servers) => {
                let (kind, servers, timeout) =
                    (ErrandKind::Forward(update), servers.into(), FORWARDER_TIMEOUT);
                return self.begin(
                    DnsErrand { name, kind, servers, timeout, due: now, waiting: vec![asker] },
                    now,
                    out,
                );
            }
        };
        let is_blocked =
            self.config.block_updates && self.config.global_names.contains_key(&name.label());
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

    /// Asks others, unless they are being asked the same.
    fn begin(&mut self, mut errand: DnsErrand, now: SimTime, out: &mut DnsOut) {
        if let Some(same) =
            self.errands.values_mut().find(|it| it.name == errand.name && it.kind == errand.kind)
        {
            errand
                .waiting
                .retain(|asker| same.waiting.len() < WAITING_MAX && !same.waiting.contains(asker));
            same.waiting.append(&mut errand.waiting);
        } else if self.errands.len() < WAITING_MAX {
            self.last_id = self.last_id.wrapping_add(1);
            self.ask(self.last_id, errand, now, out);
        }
    }

    /// Asks the first who is left, or gives up.
    fn ask(&mut self, id: u16, errand: DnsErrand, now: SimTime, out: &mut DnsOut) {
        if let Some((to, bytes)) = errand.request(id) {
            self.errands.insert(id, DnsErrand { due: now + errand.timeout, ..errand });
            return send(to, &bytes, out);
        }
        let body = match errand.kind {
            ErrandKind::Forward(DnsBody::Query) => DnsBody::Answer(DnsAnswer::failed()),
            ErrandKind::Forward(_) => DnsBody::Updated(DnsStatus::Failed),
            ErrandKind::Wins { negative_ttl, .. } => {
                out.push(DnsServerOutput::Observe(errand.name.clone(), DnsServerEvent::WinsSilent));
                DnsBody::Answer(DnsAnswer::of(Vec::new(), negative_ttl))
            }
        };
        self.end(errand, &body, now, out);
    }

    fn end(&mut self, errand: DnsErrand, body: &DnsBody, now: SimTime, out: &mut DnsOut) {
        if let DnsBody::Answer(answer @ DnsAnswer { status: DnsStatus::Done, .. }) = body {
            self.cache.put(&errand.name, answer, SimDuration::MAX, now);
        }
        errand.waiting.into_iter().for_each(|asker| reply(asker, body.clone(), out));
    }

    /// `None` if it is no answer to a question of this server. The name must be the same too (Q197294).
    fn wins_said(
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
            self.errands.get(&packet.id).filter(|errand| errand.servers.front() == Some(&from))?;
        let ErrandKind::Wins { name, ttl, negative_ttl } = errand.kind else { return None };
        let errand =
            packet.is_about(&name, &ScopeId::none()).then(|| self.errands.remove(&packet.id))??;
        let entries = packet
            .answer
            .iter()
            .filter(|_| packet.flags.rcode() == Rcode::Ok)
            .flat_map(|it| it.entries());
        let addresses =
            Vec::from_iter(entries.filter(|it| !it.flags.is_group()).map(|it| it.address));
        out.push(DnsServerOutput::Observe(
            errand.name.clone(),
            DnsServerEvent::WinsSaid(addresses.first().copied()),
        ));
        let ttl = if addresses.is_empty() { negative_ttl } else { ttl };
        self.end(errand, &DnsBody::Answer(DnsAnswer::of(addresses, ttl)), now, out);
        Some(())
    }

    /// The same for a response of another DNS server.
    fn server_said(
        &mut self,
        from: Ipv4Addr,
        message: &DnsMessage,
        now: SimTime,
        out: &mut DnsOut,
    ) -> Option<()> {
        if let (Some(backlog), DnsBody::Updated(_)) = (self.backlogs.get_mut(&from), &message.body)
        {
            backlog.confirmed(message.id);
        }
        let errand = self
            .errands
            .get_mut(&message.id)
            .filter(|errand| errand.servers.front() == Some(&from))?;
        let is_final = match (&errand.kind, &message.body) {
            (ErrandKind::Forward(DnsBody::Query), DnsBody::Answer(answer))
                if errand.name == message.name =>
            {
                answer.is_final()
            }
            (ErrandKind::Forward(DnsBody::Update(..)), DnsBody::Updated(status)) => {
                *status != DnsStatus::Failed
            }
            _ => return None,
        };
        if is_final {
            let errand = self.errands.remove(&message.id)?;
            self.end(errand, &message.body, now, out);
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
            self.wins_said(*from.ip(), bytes, now.time, out);
        } else if let Some(message) = DnsMessage::decode(bytes) {
            let asker =
                DnsAsker { from, id: message.id, name: message.name.clone(), aliases: Vec::new() };
            match message.body {
                DnsBody::Query => self.query(asker, now.time, out),
                DnsBody::Update(addresses, ttl) => {
                    self.update(asker, addresses, ttl, now.time, out)
                }
                DnsBody::Answer(_) | DnsBody::Updated(_) => {
                    _ = self.server_said(*from.ip(), &message, now.time, out)
                }
            }
        }
        self.on_deadline(now, out);
    }

    fn on_deadline(&mut self, now: Now, out: &mut DnsOut) {
        for (id, mut errand) in
            Vec::from_iter(self.errands.extract_if(.., |_, errand| errand.due <= now.time))
        {
            errand.servers.pop_front();
            self.ask(id, errand, now.time, out);
        }
        for (&replica, backlog) in &mut self.backlogs {
            if let Some(message) = backlog.next(&mut self.last_id, now.time) {
                send(SocketAddrV4::new(replica, PORT), &message.encode(false), out);
            }
        }
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let errands = self.errands.values().map(|errand| errand.due);
        errands.chain(self.backlogs.values().filter_map(ReplicaBacklog::due)).min()
    }
}

/// The forwarders, but for one that has itself passed the request on: two servers may name each other.
fn beyond(forwarders: &[Ipv4Addr], asker: &DnsAsker) -> Vec<Ipv4Addr> {
    let has_asked =
        |server| asker.aliases.is_empty() && asker.from == SocketAddrV4::new(server, PORT);
    forwarders.iter().copied().filter(|&server| !has_asked(server)).collect()
}

fn refuse(asker: DnsAsker, why: &'static str, out: &mut DnsOut) {
    out.push(DnsServerOutput::Observe(asker.name.clone(), DnsServerEvent::UpdateRefused(why)));
    reply(asker, DnsBody::Updated(DnsStatus::Refused), out);
}

fn reply(DnsAsker { from, id, mut name, aliases }: DnsAsker, mut body: DnsBody, out: &mut DnsOut) {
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
