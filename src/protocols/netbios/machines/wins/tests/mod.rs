//! A test bench for the WINS server: tests send real packets and inspect decoded responses and
//! stored records.
//!
//! A `rule:` comment above a test names the documented rules that it demonstrates
//! (`tests/wins_rules.txt`).

mod challenges;
mod documented_bugs;
mod hardening;
mod housekeeping;
mod long_pulls;
mod notifications;
mod operators;
mod peers;
mod policy;
mod queries;
mod registrations;
mod releases;
mod replicable_names;
mod replication_rules;
mod scavenging;
mod scripted_partners;
mod service;
mod static_mappings;
mod suffixes;

use super::NameKind::*;
use super::Origin::*;
use super::RecordState::*;
use super::*;
use crate::machines::wire::replication::Message;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Machine, Now, Outbox, RngFactory, SimDuration, SimTime, WallTime};
use winstorm_wire::name_service::compose::{Claim, Responder};
use winstorm_wire::name_service::{
    Flags, NamePacket, NbEntry, NbFlags, NodeType, Opcode, PORT, Rcode, compose, peek,
};
use winstorm_wire::{NetbiosName, ScopeId};

/// The address of the server under test.
const OWN: Ipv4Addr = Ipv4Addr::new(10, 9, 9, 1);
/// The address of another WINS server.
const OTHER: Ipv4Addr = Ipv4Addr::new(10, 9, 9, 2);

const HOUR: SimDuration = SimDuration::from_hours(1);

/// The server's wall-clock time at the start of a test.
pub(super) const WALL: WallTime = WallTime(1_000_000_000_000_000);

/// Returns the address of client number `n`.
pub(crate) fn host(n: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, n)
}

fn name(text: &str) -> NetbiosName {
    text.parse().unwrap()
}

fn nt40() -> WinsProfile {
    WinsProfile::new(WinsVersion::Nt40, 6)
}

/// Returns an active, dynamic, unique record that maps `text` to host 1 and is owned by `OWN`.
pub(crate) fn unique_record(text: &str, version: u64) -> NameRecord {
    let (owner, stamp) = (Owner(OWN), WallTime(9));
    NameRecord {
        name: name(text),
        scope: ScopeId::none(),
        kind: Unique,
        state: Active,
        origin: Dynamic,
        node_type: NodeType::H,
        owner,
        version: VersionId(version),
        stamp,
        members: Members::one(Member::new(host(1), owner, stamp)),
    }
}

/// Returns the bytes that `write` produces.
fn encoded(write: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut bytes = Vec::new();
    write(&mut bytes);
    bytes
}

/// Returns the contents of a request by host `n` for a unique name.
fn claim<'a>(n: u8, name: &'a NetbiosName, scope: &'a ScopeId) -> Claim<'a> {
    let nb_flags = NbFlags::new(false, NodeType::H);
    Claim { id: n.into(), name, scope, nb_flags, address: host(n), ttl: 300_000, broadcast: false }
}

fn query_packet(name: &NetbiosName, scope: &ScopeId) -> Vec<u8> {
    encoded(|buf| compose::query(7, name, scope, false, buf))
}

/// The server's response to a request.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Reply {
    Positive,
    Negative(Rcode),
    Wack,
    Silence,
}

struct Sent {
    time: SimTime,
    to: SocketAddrV4,
    bytes: Vec<u8>,
    after_commit: bool,
}

pub(super) struct Bench {
    pub(super) server: WinsServer,
    pub(super) now: Now,
    pub(super) out: Outbox<WinsOutput>,
    sent: Vec<Sent>,
    seen: Vec<Observation>,
    stored: Vec<StoreOp>,
    backups: Vec<(SimTime, BackupReason)>,
    connects: Vec<(SimTime, StreamId, Ipv4Addr)>,
    streamed: Vec<(StreamId, Message)>,
    multicast: Vec<(SimTime, u8, Vec<u8>)>,
    /// The number of connections that peers have opened.
    accepted: u32,
    /// The connections that the server opened, with the handles it assigned to them.
    opened: Vec<scripted_partners::Conn>,
    closed: Vec<StreamId>,
    tickets: u64,
    /// Whether writes become durable immediately.
    pub(super) disk_works: bool,
    last_id: u16,
}

impl Bench {
    /// Creates a started server with a working disk.
    pub(super) fn new(profile: WinsProfile) -> Bench {
        let mut bench = Bench::stopped(profile);
        bench.give(WinsInput::Start);
        bench
    }

    fn stopped(profile: WinsProfile) -> Bench {
        let config = WinsConfig { address: OWN, profile, partners: Vec::new() };
        Bench {
            server: WinsServer::new(config, RngFactory::new(1).stream("host/wins/wins")),
            // The host's wall clock deliberately differs from simulated time.
            now: Now { time: SimTime(0), wall: WALL },
            out: Outbox::default(),
            sent: Vec::new(),
            seen: Vec::new(),
            stored: Vec::new(),
            backups: Vec::new(),
            connects: Vec::new(),
            streamed: Vec::new(),
            multicast: Vec::new(),
            accepted: 0,
            opened: Vec::new(),
            closed: Vec::new(),
            tickets: 0,
            disk_works: true,
            last_id: 0,
        }
    }

    /// Creates a started server that holds one record, as inserted by [`Bench::seed`]. Also returns
    /// the server's highest version.
    fn seeded(
        profile: WinsProfile,
        text: &str,
        stored: (NameKind, RecordState, Origin),
        owner: Ipv4Addr,
        hosts: &[u8],
    ) -> (Bench, VersionId) {
        let mut bench = Bench::new(profile);
        bench.seed(text, stored, owner, &Vec::from_iter(hosts.iter().map(|&n| host(n))));
        let before = bench.own_maximum();
        (bench, before)
    }

    fn names(&self) -> &NameTable {
        &self.server.core().names
    }

    /// Returns the last octet of each address in the record for `text`.
    fn members(&self, text: &str) -> Vec<u8> {
        self.get(text).unwrap().addresses().map(|address| address.octets()[3]).collect()
    }

    fn give(&mut self, input: WinsInput<'_>) {
        self.server.handle(input, self.now, &mut self.out);
        self.collect();
    }

    pub(super) fn collect(&mut self) {
        let out = std::mem::take(&mut self.out);
        let before = self.tickets;
        for item in out.items.iter().copied() {
            match item {
                WinsOutput::Send { to, bytes, after_commit } => {
                    let bytes = out.bytes(bytes).to_vec();
                    self.sent.push(Sent { time: self.now.time, to, bytes, after_commit });
                }
                WinsOutput::StreamSend { stream, bytes } => {
                    self.streamed.push((stream, Message::decode(out.bytes(bytes)).unwrap()));
                }
                WinsOutput::Multicast { ttl, bytes, .. } => {
                    self.multicast.push((self.now.time, ttl, out.bytes(bytes).to_vec()));
                }
                WinsOutput::ProcessRecords(_) => panic!("no processor time is charged"),
                WinsOutput::StreamClose { stream } => self.closed.push(stream),
                WinsOutput::Connect { stream, to } => {
                    self.connects.push((self.now.time, stream, *to.ip()));
                }
                WinsOutput::Backup(reason) => self.backups.push((self.now.time, reason)),
                WinsOutput::Observe(observation) => self.seen.push(observation),
                WinsOutput::Store(op) => {
                    self.tickets += 1;
                    self.stored.push(op);
                    if let StoreOp::Put { record } = op {
                        // The stored record must match the one in the name table.
                        let stored = NameRecord::decode(out.bytes(record)).unwrap();
                        let key_len = 17 + stored.scope.as_bytes().len();
                        assert_eq!(NameRecord::key_len(out.bytes(record)), Some(key_len));
                        assert!(stored.members.len() <= MEMBERS_MAX);
                    }
                }
                _ => {}
            }
        }

        if self.tickets > before && self.disk_works {
            self.durable();
        }
    }

    /// Reports all writes so far as durable.
    fn durable(&mut self) {
        let ticket = self.tickets;
        self.give(WinsInput::Durable { ticket });
    }

    /// Advances time by `duration`, handling every deadline on the way.
    fn wait(&mut self, duration: SimDuration) {
        let end = self.now.time + duration;
        while let Some(at) = self.server.next_deadline()
            && at <= end
        {
            let step = at.since(self.now.time);
            self.now = Now { time: self.now.time + step, wall: self.now.wall + step };
            self.server.on_deadline(self.now, &mut self.out);
            self.collect();
        }
        let step = end.since(self.now.time);
        self.now = Now { time: end, wall: self.now.wall + step };
    }

    /// Sends a request from a client and returns the immediate response.
    fn request(&mut self, from: Ipv4Addr, bytes: &[u8]) -> Reply {
        let before = self.sent.len();
        self.give(WinsInput::Datagram { from: SocketAddrV4::new(from, PORT), bytes });
        self.reply_since(before, from)
    }

    fn reply_since(&self, before: usize, to: Ipv4Addr) -> Reply {
        let first = self.sent[before..].iter().find(|sent| *sent.to.ip() == to);
        let Some((_, flags)) = first.and_then(|sent| peek(&sent.bytes)) else {
            return Reply::Silence;
        };
        match (flags.is_response(), flags.opcode(), flags.rcode()) {
            (false, _, _) => Reply::Silence,
            (true, Opcode::Wack, _) => Reply::Wack,
            (true, _, Rcode::Ok) => Reply::Positive,
            (true, _, code) => Reply::Negative(code),
        }
    }

    fn next_id(&mut self) -> u16 {
        self.last_id = self.last_id.wrapping_add(1);
        self.last_id
    }

    fn register(&mut self, from: u8, text: &str, kind: NameKind) -> Reply {
        let bytes = self.claim(from, &name(text), kind, false);
        self.request(host(from), &bytes)
    }

    fn refresh(&mut self, from: u8, text: &str, kind: NameKind) -> Reply {
        let bytes = self.claim(from, &name(text), kind, true);
        self.request(host(from), &bytes)
    }

    fn claim(&mut self, from: u8, name: &NetbiosName, kind: NameKind, refresh: bool) -> Vec<u8> {
        let scope = ScopeId::none();
        let nb_flags = NbFlags::new(kind.is_group(), NodeType::H);
        let claim = Claim { id: self.next_id(), nb_flags, ..claim(from, name, &scope) };
        encoded(|buf| match (kind, refresh) {
            (_, true) => compose::refresh(&claim, buf),
            (Multihomed, _) => compose::multihomed_registration(&claim, buf),
            _ => compose::registration(&claim, buf),
        })
    }

    fn release(&mut self, from: u8, text: &str, group: bool) -> Reply {
        let (name, scope, nb_flags) =
            (name(text), ScopeId::none(), NbFlags::new(group, NodeType::H));
        let claim = Claim { id: self.next_id(), nb_flags, ttl: 0, ..claim(from, &name, &scope) };
        self.request(host(from), &encoded(|buf| compose::release(&claim, buf)))
    }

    /// Queries a name. Returns the group bit and the addresses, or `None` for a negative response.
    fn query(&mut self, text: &str) -> Option<(bool, Vec<Ipv4Addr>)> {
        let before = self.sent.len();
        let reply = self.request(host(200), &query_packet(&name(text), &ScopeId::none()));
        if reply != Reply::Positive {
            assert_eq!(reply, Reply::Negative(Rcode::NameError));
            return None;
        }
        let packet = NamePacket::decode(&self.sent[before].bytes).unwrap();
        let entries: Vec<NbEntry> = packet.answer.unwrap().entries().collect();
        assert!(entries.iter().all(|entry| entry.flags.node_type() == NodeType::B));
        let group = entries.iter().all(|entry| entry.flags.is_group());
        assert!(group || !entries.iter().any(|entry| entry.flags.is_group()));
        Some((group, entries.iter().map(|entry| entry.address).collect()))
    }

    pub(super) fn get(&self, text: &str) -> Option<&NameRecord> {
        match self.server.core().names.get(&name(text), &ScopeId::none())? {
            std::borrow::Cow::Borrowed(record) => Some(record),
            std::borrow::Cow::Owned(_) => panic!("the bench's server shares no records"),
        }
    }

    /// Inserts a record directly, bypassing registration. A record of another owner gets version 7.
    fn seed(
        &mut self,
        text: &str,
        (kind, state, origin): (NameKind, RecordState, Origin),
        owner: Ipv4Addr,
        addresses: &[Ipv4Addr],
    ) {
        let core = &mut self.server.core;
        let version = if owner == OWN {
            core.assign_version(name(text), &mut self.out).unwrap()
        } else {
            VersionId(7)
        };
        let stamp = match origin {
            Origin::Static => WallTime::NEVER,
            Origin::Dynamic => self.now.wall + SimDuration::from_hours(10),
        };
        let member = |&address: &Ipv4Addr| Member::new(address, Owner(owner), stamp);
        let (owner, members) = (Owner(owner), addresses.iter().map(member).collect());
        let base = unique_record(text, version.0);
        core.put(NameRecord { kind, state, origin, owner, stamp, members, ..base }, &mut self.out);
        self.collect();
    }

    /// Returns the time, destination and transaction id of each challenge sent from index `before`
    /// on.
    fn challenges(&self, before: usize) -> Vec<(SimTime, Ipv4Addr, u16)> {
        let is_query = |sent: &&Sent| {
            peek(&sent.bytes).is_some_and(|(_, f)| !f.is_response() && f.opcode() == Opcode::Query)
        };
        let queries = self.sent[before..].iter().filter(is_query);
        queries.map(|sent| (sent.time, *sent.to.ip(), peek(&sent.bytes).unwrap().0)).collect()
    }

    /// Responds to the last challenge: positively with `addresses`, or negatively if it is `None`.
    fn holder_answers(&mut self, text: &str, addresses: Option<&[Ipv4Addr]>) {
        let &(_, holder, _) = self.challenges(0).last().expect("a challenge is under way");
        self.answer_challenge(holder, text, addresses);
    }

    /// Responds to the last challenge as [`Bench::holder_answers`] does, but from any address.
    fn answer_challenge(&mut self, from: Ipv4Addr, text: &str, addresses: Option<&[Ipv4Addr]>) {
        let &(.., id) = self.challenges(0).last().expect("a challenge is under way");
        let (node, name, scope) = (Responder::EndNode, &name(text), &ScopeId::none());
        let (code, query) = (Rcode::NameError, Flags::request(Opcode::Query));
        let entry = |&address| NbEntry { flags: NbFlags::new(false, NodeType::H), address };
        let bytes =
            encoded(|buf| match addresses.map(|all| Vec::from_iter(all.iter().map(entry))) {
                None => compose::negative_query_response(id, node, code, name, scope, query, buf),
                Some(all) => compose::positive_query_response(id, node, name, scope, 0, &all, buf),
            });
        self.request(from, &bytes);
    }

    /// Describes the record for a name as text. `before` is an earlier value of the version
    /// counter, used to detect a new version.
    fn describe(&self, text: &str, before: VersionId) -> String {
        let Some(record) = self.get(text) else { return "nothing".to_string() };
        let owner = if record.owner == Owner(OWN) { "own" } else { "other" };
        let new = record.owner == Owner(OWN) && record.version > before;
        let version = if new { "new" } else { "kept" };
        let fixed = if record.is_static() { "static " } else { "" };
        let renewed = record.stamp == self.now.wall + self.server.core().profile.renewal_interval;
        let stamp = if renewed { " renewed" } else { "" };
        let (kind, state, addresses) = (record.kind, record.state, self.members(text));
        format!("{fixed}{kind:?} {state:?} {owner} {version}{stamp} {addresses:?}")
    }

    fn own_maximum(&self) -> VersionId {
        self.server.core().own_maximum()
    }

    fn limits_reached(&self) -> Vec<usize> {
        let max = |seen: &Observation| match seen {
            Observation::LimitReached(limit) => Some(limit.max),
            _ => None,
        };
        self.seen.iter().filter_map(max).collect()
    }

    pub(super) fn saw(&self, event: WinsEvent) -> bool {
        self.seen.iter().any(|seen| matches!(seen, Observation::Logged(e, _) if *e == event))
    }
}
