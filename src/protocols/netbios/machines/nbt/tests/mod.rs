//! A test rig that drives the client directly: it steps through deadlines, records packets and lets
//! servers respond immediately.

mod calls;
mod defence;
mod failover;
mod idle;
mod lmhosts;
mod proxy;
mod registration;
mod resolution;
mod tags;

use super::*;
use ServerBehavior::{Grants, Knows, Refuses, Silent, Wacks};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, SimDuration, SimTime, WallTime};
use winstorm_wire::name_service::compose::Responder;
use winstorm_wire::name_service::{
    Flags, NamePacket, NbEntry, NbFlags, NodeType, Opcode, Rcode, compose,
};
use winstorm_wire::{CodePage, NetbiosName, ScopeId};

const ME: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 7);
const OTHER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 9);
const PRIMARY: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const SECONDARY: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);
const THIRD: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 3);
const DAYS_6: u32 = 6 * 86_400;
const GRANTS: ServerBehavior = Grants(DAYS_6);
const BOTH_GRANT: &Servers = &[(PRIMARY, GRANTS), (SECONDARY, GRANTS)];
const BOTH_SILENT: &Servers = &[(PRIMARY, Silent), (SECONDARY, Silent)];

/// The configured servers of a client, primary first.
type Servers = [(Ipv4Addr, ServerBehavior)];

/// The behaviour of a fake server.
#[derive(Copy, Clone, PartialEq, Debug)]
enum ServerBehavior {
    /// The server never responds.
    Silent,
    /// The server accepts registrations with the given time to live, and accepts releases. Every
    /// query gets a negative response.
    Grants(u32),
    /// The server accepts registrations, and answers every query with the given address.
    Knows(Ipv4Addr),
    /// Refuses claims.
    Refuses,
    /// Responds with a WACK for this many seconds.
    Wacks(u32),
}

#[derive(Copy, Clone, Debug)]
struct Sent {
    at: SimTime,
    /// The destination, or `None` for a broadcast.
    to: Option<Ipv4Addr>,
    opcode: Opcode,
    flags: Flags,
    id: u16,
    name: NetbiosName,
    /// The address and time to live in the packet's record.
    record: Option<(Ipv4Addr, u32)>,
}

struct Rig {
    client: NbtClient,
    now: SimTime,
    servers: Vec<(Ipv4Addr, ServerBehavior)>,
    sent: Vec<Sent>,
    outputs: Vec<(SimTime, NbtOutput)>,
}

fn name(text: &str) -> NetbiosName {
    text.parse().expect("a name")
}

fn ms(n: u64) -> SimDuration {
    SimDuration::from_millis(n)
}

fn at(millis: u64) -> SimTime {
    SimTime::ZERO + ms(millis)
}

fn config(profile: NbtProfile, node_type: NodeType) -> Arc<NbtConfig> {
    Arc::new(NbtConfig::new(profile, Some(node_type)))
}

fn sp6() -> NbtProfile {
    NbtProfile::nt40(6)
}

/// Returns the fields of a broadcast claim or release by an H-node at `OTHER`.
fn claim_by_other<'a>(
    id: u16,
    name: &'a NetbiosName,
    scope: &'a ScopeId,
    group: bool,
) -> compose::Claim<'a> {
    let nb_flags = NbFlags::new(group, NodeType::H);
    compose::Claim { id, name, scope, nb_flags, address: OTHER, ttl: 0, broadcast: true }
}

fn workstation() -> Identity {
    Identity::new("CLIENT-1", "CORP", Role::Workstation, CodePage::DEFAULT).expect("names")
}

impl Rig {
    /// Creates a rig for a workstation that has just booted.
    fn booted(profile: NbtProfile, node_type: NodeType, servers: &Servers) -> Rig {
        let mut rig = Rig::with(&workstation(), &[ME], profile, node_type, servers);
        rig.input(NbtInput::Boot);
        rig
    }

    /// Creates a rig for a running host without startup names.
    fn bare(profile: NbtProfile, node_type: NodeType, servers: &Servers) -> Rig {
        let mut rig = Rig::with(&workstation(), &[ME], profile, node_type, servers);
        rig.client.names.clear();
        rig.input(NbtInput::Boot);
        rig
    }

    fn with(
        identity: &Identity,
        addresses: &[Ipv4Addr],
        profile: NbtProfile,
        node_type: NodeType,
        servers: &Servers,
    ) -> Rig {
        let list = servers.iter().map(|&(server, _)| server).collect();
        let client = NbtClient::new(config(profile, node_type), identity, addresses, list, 1);
        Rig { client, now: SimTime::ZERO, servers: servers.to_vec(), sent: vec![], outputs: vec![] }
    }

    fn input(&mut self, input: NbtInput<'_>) {
        let mut out = Outbox::default();
        let now = Now { time: self.now, wall: WallTime::default() };
        self.client.handle(input, now, &mut out);
        self.take(out);
    }

    fn add_name(&mut self, text: &str) {
        self.input(NbtInput::AddName { name: name(text), kind: NameUse::Unique });
    }

    fn datagram(&mut self, from: Ipv4Addr, broadcast: bool, write: impl FnOnce(&mut Vec<u8>)) {
        let mut bytes = Vec::new();
        write(&mut bytes);
        let from = SocketAddrV4::new(from, 137);
        self.input(NbtInput::Datagram { from, broadcast, bytes: &bytes });
    }

    fn take(&mut self, out: Outbox<NbtOutput>) {
        let mut replies = Vec::new();
        for item in &out.items {
            let (to, bytes) = match *item {
                NbtOutput::Send { to, bytes } | NbtOutput::SendFrom { to, bytes, .. } => {
                    (Some(*to.ip()), out.bytes(bytes))
                }
                NbtOutput::Broadcast { bytes, .. } => (None, out.bytes(bytes)),
                ref other => {
                    self.outputs.push((self.now, other.clone()));
                    continue;
                }
            };
            let packet = NamePacket::decode(bytes).expect("own packets decode");
            let name = *packet.name().expect("a name").0;
            let (opcode, flags, id) = (packet.opcode(), packet.flags, packet.id);
            let record = packet.additional.as_ref().or(packet.answer.as_ref());
            let record =
                record.and_then(|record| Some((record.entries().next()?.address, record.ttl)));
            self.sent.push(Sent { at: self.now, to, opcode, flags, id, name, record });
            if let Some(to) = to
                && !flags.is_response()
                && let Some(&(_, behavior)) = self.servers.iter().find(|(server, _)| *server == to)
                && let Some(reply) = reply(behavior, &packet)
            {
                replies.push((to, reply));
            }
        }
        for (from, bytes) in replies {
            self.datagram(from, false, |out| out.extend(bytes));
        }
    }

    /// Steps all deadlines up to and including `until`.
    fn run(&mut self, until: SimTime) {
        while let Some(deadline) = self.client.next_deadline().filter(|&due| due <= until) {
            assert!(deadline >= self.now, "a deadline stayed behind");
            self.now = deadline;
            let mut out = Outbox::default();
            let now = Now { time: deadline, wall: WallTime::default() };
            self.client.on_deadline(now, &mut out);
            assert!(self.client.next_deadline().is_none_or(|next| next > deadline));
            self.take(out);
        }
        self.now = until;
    }

    fn set(&mut self, server: Ipv4Addr, behavior: ServerBehavior) {
        self.servers.iter_mut().find(|(held, _)| *held == server).expect("a server").1 = behavior;
    }

    /// Returns the time in milliseconds and the destination of each packet sent about `name` with
    /// `opcode`.
    fn about(&self, name: NetbiosName, opcode: Opcode) -> Vec<(u64, Option<Ipv4Addr>)> {
        let about = self.sent.iter().filter(|sent| sent.name == name && sent.opcode == opcode);
        about.map(|sent| (sent.at.nanos() / 1_000_000, sent.to)).collect()
    }

    fn state(&self, name: NetbiosName) -> Option<NameState> {
        self.client.owned_names().find(|held| held.name == name).map(|held| held.state)
    }

    fn events(&self) -> Vec<(u16, NetbiosName)> {
        let events = self.outputs.iter().filter_map(|(_, output)| match output {
            NbtOutput::Event { id, name, .. } => Some((*id, *name)),
            _ => None,
        });
        events.collect()
    }

    fn switches(&self) -> Vec<(u64, Ipv4Addr)> {
        let switches = self.outputs.iter().filter_map(|(at, output)| match output {
            NbtOutput::ServerSwitched { to, .. } => Some((at.nanos() / 1_000_000, *to)),
            _ => None,
        });
        switches.collect()
    }

    /// Runs a lookup to completion and returns the elapsed milliseconds, the address and the
    /// source.
    fn resolve(&mut self, name: NetbiosName) -> (u64, Option<Ipv4Addr>, AnswerSource) {
        let begun = self.now;
        self.outputs.clear();
        self.input(NbtInput::Resolve { request: 5, name });
        for _ in 0..100 {
            for (at, output) in &self.outputs {
                if let NbtOutput::Resolved { request: 5, resolution, source, started, .. } = output
                {
                    assert_eq!(*started, begun);
                    let first = match resolution {
                        Resolution::Found { first, .. } => Some(*first),
                        Resolution::NotFound => None,
                    };
                    return (at.since(begun).nanos() / 1_000_000, first, *source);
                }
            }
            let next = self.client.next_deadline().expect("a lookup ends");
            self.run(next);
        }
        panic!("no answer to a lookup");
    }
}

fn reply(behavior: ServerBehavior, packet: &NamePacket<'_>) -> Option<Vec<u8>> {
    let (name, scope) = packet.name().expect("a name");
    let entry = NbEntry { flags: NbFlags::new(false, NodeType::H), address: OTHER };
    let mut bytes = Vec::new();
    let (id, out) = (packet.id, &mut bytes);
    let rcode = if behavior == Refuses { Rcode::Active } else { Rcode::Ok };
    let ttl = if let Grants(ttl) = behavior { ttl } else { DAYS_6 };
    match (behavior, packet.opcode()) {
        (Silent, _) => return None,
        (Wacks(seconds), _) => compose::wack(id, name, scope, seconds, packet.flags, out),
        (Knows(address), Opcode::Query) => {
            let entries = [NbEntry { address, ..entry }];
            let who = Responder::Server;
            compose::positive_query_response(id, who, name, scope, 0, &entries, out);
        }
        (_, Opcode::Query) => {
            let (who, rcode) = (Responder::Server, Rcode::NameError);
            compose::negative_query_response(id, who, rcode, name, scope, packet.flags, out);
        }
        (_, Opcode::Release) => compose::release_response(id, rcode, name, scope, entry, out),
        _ => compose::registration_response(id, rcode, name, scope, ttl, entry, out),
    }
    Some(bytes)
}
