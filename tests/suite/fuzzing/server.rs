//! Fuzzes the complete WINS server with a script of valid and invalid inputs.
//!
//! A script is a list of steps. Each step is an operation, a two-byte length (whose high four bits
//! are ignored) and that many bytes, so any byte string is a script. Some operations pass their
//! bytes to the server unchanged. Others derive a valid input from them: a request for one of a few
//! names, the response to the server's last challenge, or the partner's side of a replication
//! stream.
//!
//! After every step, outputs and tables must be bounded by the input so far, limits must hold, and
//! versions must increase. At the end, and occasionally in between, the indexes must agree with the
//! records, the store must agree with the table, and the events must account for every record added
//! or removed.

use super::{Features, shape_of};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{
    Machine, Now, Outbox, RngFactory, SimDuration, SimTime, SortedMap, SortedSet, WallTime,
};
use winstorm_netbios::wins::replication::{ASSOCIATIONS, JOBS};
use winstorm_netbios::wins::{
    LoadedStore, NameRecord, Observation, OperatorAction, Owner, Partner, PeerAccess, Policy,
    RecordState, StaticMapping, StaticType, StoreOp, StreamEnd, StreamId, VersionId, WinsConfig,
    WinsInput, WinsOutput, WinsProfile, WinsServer, WinsVersion,
};
use winstorm_netbios::wire::replication::{
    FrameReader, Message, Notification, OwnerRecord, ReplicaAddresses, ReplicaMember,
    ReplicaRecord, ReplicaState, ReplicationBody, Start, StopReason, VERSION_MINOR_W2K,
};
use winstorm_wire::name_service::compose::{Claim, Responder};
use winstorm_wire::name_service::{NamePacket, NbEntry, NbFlags, NodeType, Rcode, compose};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

const OWN: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const PARTNERS: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 0, 0, 2), Ipv4Addr::new(10, 0, 0, 3)];
/// Maximum number of steps executed per script.
const STEPS_MAX: usize = 400;

/// The script operations, selected by a byte modulo [`OPERATIONS`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[repr(u8)]
pub(crate) enum Op {
    Datagram,
    Overflow,
    Request,
    AnswerChallenge,
    Opened,
    Connected,
    Refused,
    Data,
    Closed,
    Reply,
    Discovery,
    Durable,
    Advance,
    Operator,
    Restart,
    PowerCut,
}

pub(crate) const OPERATIONS: u8 = 16;

const OPS: [Op; OPERATIONS as usize] = [
    Op::Datagram,
    Op::Overflow,
    Op::Request,
    Op::AnswerChallenge,
    Op::Opened,
    Op::Connected,
    Op::Refused,
    Op::Data,
    Op::Closed,
    Op::Reply,
    Op::Discovery,
    Op::Durable,
    Op::Advance,
    Op::Operator,
    Op::Restart,
    Op::PowerCut,
];

/// Returns the byte range of each step in a script.
pub(crate) fn steps(data: &[u8]) -> impl Iterator<Item = std::ops::Range<usize>> + '_ {
    let mut at = 0;
    std::iter::from_fn(move || {
        let start = at;
        (start < data.len()).then(|| {
            let len =
                data.get(start + 1..start + 3).map_or(0, |b| u16::from_le_bytes([b[0], b[1]]));
            at = (start + 3 + usize::from(len & 0x0FFF)).min(data.len());
            start..at
        })
    })
}

/// Appends a step.
pub(crate) fn push_step(op: Op, payload: &[u8], script: &mut Vec<u8>) {
    let payload = &payload[..payload.len().min(0x0FFF)];
    script.push(op as u8);
    script.extend_from_slice(&(payload.len() as u16).to_le_bytes());
    script.extend_from_slice(payload);
}

/// The rig's view of a stream: the peer, and what the server has sent on it.
struct PeerStream {
    connected: bool,
    frames: FrameReader,
    /// The server's association handle, which the peer must use.
    handle: u32,
    last: Option<Message>,
}

/// The records, per-owner maximum versions and version reservation as of the last durable commit.
type Durable = (SortedMap<Vec<u8>, Vec<u8>>, SortedMap<Owner, VersionId>, VersionId);

struct Rig {
    server: WinsServer,
    version: WinsVersion,
    now: Now,
    out: Outbox<WinsOutput>,
    /// The store's records after all operations so far; `durable` holds the last durable state.
    store: SortedMap<Vec<u8>, Vec<u8>>,
    maxima: SortedMap<Owner, VersionId>,
    reserve: VersionId,
    durable: Durable,
    handed: u64,
    /// Record counts by name and state, according to the server's events.
    reported: SortedMap<(NetbiosName, RecordState), i64>,
    last_version: VersionId,
    streams: SortedMap<StreamId, PeerStream>,
    opened: u32,
    challenge: Option<(SocketAddrV4, Vec<u8>)>,
    /// Upper bound on the number of records that the input so far can have created.
    records_max: usize,
    starts: u32,
    /// Whether a requested backup is still running.
    backup: bool,
    /// Whether a scavenging pass has ended while the latest deadline was served.
    pass_ended: bool,
    /// The operation of the current step.
    op: Op,
}

/// Runs a script on a server whose version is selected by the first byte.
pub(crate) fn run(data: &[u8], features: &mut Features) {
    let versions = [WinsVersion::Nt35, WinsVersion::Nt351, WinsVersion::Nt40, WinsVersion::W2k];
    let Some((&first, script)) = data.split_first() else { return };
    script_on(versions[usize::from(first) % versions.len()], script, features);
}

/// Runs a script on a Windows Server 2003 server.
pub(crate) fn run_w2k3(data: &[u8], features: &mut Features) {
    script_on(WinsVersion::W2k3, data.get(1..).unwrap_or_default(), features);
}

fn script_on(version: WinsVersion, script: &[u8], features: &mut Features) {
    let mut rig = Rig::new(version);
    rig.settle(0, features);
    for (i, range) in steps(script).take(STEPS_MAX).enumerate() {
        let step = &script[range];
        let op = OPS[usize::from(step[0] % OPERATIONS)];
        rig.step(op, step.get(3..).unwrap_or_default(), features);
        if i % 32 == 31 {
            rig.check_consistency();
        }
    }
    rig.check_consistency();
    features.size(64, rig.server.core().names.len());
    features.size(65, rig.server.replication().associations());
}

/// Returns the first `count` of `PARTNERS` as push and pull partners.
fn partners(count: usize) -> Vec<Partner> {
    let partner = |&address| Partner::both_ways(address, SimDuration::from_mins(30));
    PARTNERS[..count].iter().map(partner).collect()
}

/// Returns a server with the limits of a real one, and a policy that admits every peer.
fn hardened_server(version: WinsVersion, rng: winstorm_base::RngStream) -> WinsServer {
    let mut server = WinsServer::new(config(version), rng);
    server.set_policy(Policy { non_partners: PeerAccess::Write, ..Policy::default() });
    server
}

fn config(version: WinsVersion) -> WinsConfig {
    let profile = WinsProfile::new(version, 4);
    let partners = partners(PARTNERS.len());
    WinsConfig { address: OWN, profile, partners }
}

impl Rig {
    fn new(version: WinsVersion) -> Rig {
        let now = Now { time: SimTime(1_000), wall: WallTime(1_000_000_000) };
        let server = hardened_server(version, RngFactory::new(1).stream("wins/1"));
        let mut rig = Rig {
            server,
            version,
            now,
            out: Outbox::default(),
            store: SortedMap::new(),
            maxima: SortedMap::new(),
            reserve: VersionId::ZERO,
            durable: Default::default(),
            handed: 0,
            reported: SortedMap::new(),
            last_version: VersionId::ZERO,
            streams: SortedMap::new(),
            opened: 0,
            challenge: None,
            records_max: 16,
            starts: 1,
            backup: false,
            pass_ended: false,
            op: Op::Restart,
        };
        rig.server.handle(WinsInput::Start, now, &mut rig.out);
        rig
    }

    fn step(&mut self, op: Op, payload: &[u8], features: &mut Features) {
        features.reach(50, u64::from(op as u8));
        self.op = op;
        let byte = |i: usize| payload.get(i).copied().unwrap_or(0);
        let from = SocketAddrV4::new(Ipv4Addr::new(10, 1, 0, byte(0) % 8), 137);
        let rest = payload.get(1..).unwrap_or_default();
        match op {
            Op::Datagram => self.input(WinsInput::Datagram { from, bytes: rest }, features),
            Op::Overflow => {
                let ttl = (byte(0) < 125).then_some(300);
                self.input(WinsInput::Overflow { from, bytes: rest, ttl }, features);
                self.input(WinsInput::Acknowledged { from, bytes: rest }, features);
            }
            Op::Request => {
                let bytes = request(payload);
                self.input(WinsInput::Datagram { from, bytes: &bytes }, features);
            }
            Op::AnswerChallenge => self.answer_challenge(payload, features),
            Op::Opened => {
                // Incoming streams have IDs below the outgoing range.
                self.opened += 1;
                let stream = StreamId(self.opened);
                let peer = [PARTNERS[0], PARTNERS[1], Ipv4Addr::new(10, 9, 9, 9)];
                let peer = peer[usize::from(byte(0)) % 3];
                self.streams.insert(stream, PeerStream::new(true));
                self.input(WinsInput::StreamOpened { stream, peer }, features);
            }
            Op::Connected => {
                let waiting = self.streams.iter_mut().find(|(_, line)| !line.connected);
                if let Some((&stream, line)) = waiting {
                    line.connected = true;
                    self.input(WinsInput::StreamConnected { stream }, features);
                }
            }
            Op::Refused => {
                let waiting = self.streams.iter().find(|(_, line)| !line.connected);
                if let Some((&stream, _)) = waiting {
                    self.streams.remove(&stream);
                    self.input(
                        WinsInput::StreamClosed { stream, reason: StreamEnd::Refused },
                        features,
                    );
                }
            }
            Op::Data => {
                if let Some(stream) = self.choose_stream(byte(0)) {
                    self.input(WinsInput::StreamData { stream, bytes: rest }, features);
                }
            }
            Op::Closed => {
                if let Some(stream) = self.choose_stream(byte(0)) {
                    self.streams.remove(&stream);
                    self.input(
                        WinsInput::StreamClosed { stream, reason: StreamEnd::ByPeer },
                        features,
                    );
                }
            }
            Op::Reply => self.reply(byte(0), rest, features),
            Op::Discovery => {
                let from = SocketAddrV4::new(*from.ip(), 42);
                self.input(WinsInput::Discovery { from, bytes: rest }, features);
            }
            Op::Durable => {
                self.become_durable(features);
                if std::mem::take(&mut self.backup) {
                    self.input(WinsInput::BackupDone { ok: byte(0) & 1 == 0 }, features);
                }
            }
            Op::Advance => self.advance(byte(0), features),
            Op::Operator => {
                if let Some(action) = action(payload) {
                    self.input(WinsInput::Operator(action), features);
                }
            }
            Op::Restart => {
                self.input(WinsInput::Stop, features);
                self.start(features);
            }
            Op::PowerCut => {
                (self.store, self.maxima, self.reserve) = self.durable.clone();
                self.start(features);
            }
        }
    }

    fn input(&mut self, input: WinsInput<'_>, features: &mut Features) {
        let fed = match &input {
            WinsInput::Datagram { bytes, .. }
            | WinsInput::Overflow { bytes, .. }
            | WinsInput::Acknowledged { bytes, .. }
            | WinsInput::StreamData { bytes, .. }
            | WinsInput::Discovery { bytes, .. } => bytes.len(),
            WinsInput::Operator(OperatorAction::ImportLmhosts { text }) => text.len(),
            _ => 16,
        };
        self.server.handle(input, self.now, &mut self.out);
        self.settle(fed, features);
    }

    /// Restarts the server from the contents of the store.
    fn start(&mut self, features: &mut Features) {
        self.starts += 1;
        let rng = RngFactory::new(1).stream(&format!("wins/{}", self.starts));
        self.server = hardened_server(self.version, rng);
        let decode = |(key, body): (&Vec<u8>, &Vec<u8>)| {
            NameRecord::decode(&[&key[..], body].concat()).expect("what was stored decodes")
        };
        let records: Vec<NameRecord> = self.store.iter().map(decode).collect();
        self.reported.clear();
        for record in &records {
            *self.reported.entry((record.name, record.state)).or_default() += 1;
        }
        self.server.load(LoadedStore {
            records,
            maxima: self.maxima.iter().map(|(&owner, &version)| (owner, version)).collect(),
            reserve: self.reserve,
            schedule: None,
        });
        self.streams.clear();
        self.backup = false;
        self.challenge = None;
        self.handed = 0;
        self.server.handle(WinsInput::Start, self.now, &mut self.out);
        self.settle(16, features);
    }

    /// Returns the connected stream selected by `choice`.
    fn choose_stream(&self, choice: u8) -> Option<StreamId> {
        let open: Vec<StreamId> =
            self.streams.iter().filter(|(_, line)| line.connected).map(|(&s, _)| s).collect();
        open.get(usize::from(choice) % open.len().max(1)).copied()
    }

    fn become_durable(&mut self, features: &mut Features) {
        self.durable = (self.store.clone(), self.maxima.clone(), self.reserve);
        let ticket = self.handed;
        self.input(WinsInput::Durable { ticket }, features);
    }

    fn advance(&mut self, how_far: u8, features: &mut Features) {
        let span = 1u64 << (20 + u32::from(how_far) % 32);
        let end = SimTime(self.now.time.0 + span);
        for _ in 0..2_000 {
            let Some(at) = self.server.next_deadline().filter(|&at| at <= end) else { break };
            self.pass_to(at.max(self.now.time));
            self.pass_ended = false;
            self.server.on_deadline(self.now, &mut self.out);
            self.settle(16, features);
            let next = self.server.next_deadline();
            let ahead = next.is_none_or(|next| next > self.now.time);
            // When a scavenging pass ends, the next queued pass is due at once.
            assert!(ahead || self.pass_ended, "a deadline that was served is still due: {next:?}");
        }
        let rest = self.server.next_deadline().map_or(end, |at| at.min(end));
        self.pass_to(rest.max(self.now.time));
    }

    fn pass_to(&mut self, time: SimTime) {
        self.now.wall = WallTime(self.now.wall.0 + (time.0 - self.now.time.0));
        self.now.time = time;
    }

    /// Consumes and checks the server's outputs, keeping what later steps need.
    fn settle(&mut self, fed: usize, features: &mut Features) {
        let out = std::mem::take(&mut self.out);
        // Input can add one mapping per line or one record per message, each with several suffixes.
        self.records_max += 8 + fed;
        let (mut sent, mut streamed) = (0, 0);
        for item in &out.items {
            match *item {
                WinsOutput::Send { to, bytes, .. } => {
                    let bytes = out.bytes(bytes);
                    sent += bytes.len();
                    assert!(bytes.len() <= 1_000, "a datagram of {} bytes", bytes.len());
                    let packet = NamePacket::decode(bytes).expect("what is sent can be read");
                    features.shape(51, &(packet.flags.rcode(), packet.flags.opcode()));
                    if !packet.flags.is_response() {
                        self.challenge = Some((to, bytes.to_vec()));
                    }
                }
                WinsOutput::Multicast { bytes, .. } => sent += out.bytes(bytes).len(),
                WinsOutput::Connect { stream, .. } => {
                    assert!(self.streams.len() < 2 * ASSOCIATIONS.max, "streams without end");
                    let fresh = self.streams.insert(stream, PeerStream::new(false)).is_none();
                    assert!(fresh && stream.is_outgoing(), "{stream:?} is in use");
                }
                WinsOutput::StreamSend { stream, bytes } => {
                    let bytes = out.bytes(bytes);
                    streamed += bytes.len();
                    if let Some(line) = self.streams.get_mut(&stream) {
                        line.receive(bytes, features);
                    }
                }
                WinsOutput::StreamClose { stream } => drop(self.streams.remove(&stream)),
                WinsOutput::Store(op) => self.keep(op, &out, features),
                WinsOutput::ProcessRecords(_) => panic!("no processor time is charged"),
                WinsOutput::Undo(_) => panic!("no undo was requested"),
                WinsOutput::Backup(_) => self.backup = true,
                WinsOutput::Observe(seen) => self.observe(seen, features),
            }
        }
        let core = self.server.core();
        let names = core.names.len();
        assert!(names <= self.records_max, "{names} records, {} were possible", self.records_max);
        let items = out.items.len();
        let most = 400 + 20 * (names + fed);
        assert!(items <= most, "{items} outputs after {fed} bytes with {names} records");
        assert!(sent <= 400 * most, "{sent} bytes sent after {fed} bytes");
        let owners = core.owner_versions().count();
        let requests = 2 + fed / 16;
        let most = requests * (1_000 + 24 * owners + 512 * names) + ASSOCIATIONS.max * 100;
        assert!(streamed <= most, "{streamed} bytes streamed after {fed} bytes");
        assert!(self.server.challenges_in_progress() <= core.profile.challenges_max);
        let replication = self.server.replication();
        assert!(replication.associations() <= ASSOCIATIONS.max);
        assert!(replication.pulls_waiting() <= JOBS.max + 1);
        assert!(owners <= core.profile.owners_max.saturating_add(1), "{owners} owners");
        self.out = out;
        self.out.clear();
    }

    fn keep(&mut self, op: StoreOp, out: &Outbox<WinsOutput>, features: &mut Features) {
        self.handed += 1;
        match op {
            StoreOp::Put { record } => {
                let bytes = out.bytes(record);
                let at = NameRecord::key_len(bytes).expect("a record begins with its key");
                self.store.insert(bytes[..at].to_vec(), bytes[at..].to_vec());
            }
            StoreOp::Delete { key } => {
                let held = self.store.remove(out.bytes(key));
                assert!(held.is_some(), "what is deleted was stored");
                features.reach(52, 0);
            }
            StoreOp::OwnerMaximum { owner, version } => drop(self.maxima.insert(owner, version)),
            StoreOp::ForgetOwner { owner } => drop(self.maxima.remove(&owner)),
            StoreOp::ReserveVersions { upto } => self.reserve = upto,
            StoreOp::Schedule(_) => {}
        }
    }

    fn observe(&mut self, seen: Observation, features: &mut Features) {
        // Combine the event with the operation that caused it, because an event alone is a weak
        // signal.
        features.reach(53, shape_of(&seen, 1) << 4 | u64::from(self.op as u8));
        match seen {
            Observation::VersionAssigned { version, .. } => {
                assert!(version > self.last_version, "{version} after {}", self.last_version);
                self.last_version = version;
                // An owner's version counter saturates at its maximum.
                if version.0 == u64::MAX {
                    self.last_version = VersionId::ZERO;
                }
            }
            Observation::Scavenged { .. } => self.pass_ended = true,
            Observation::State { name, kind, before, after } => {
                features.shape(54, &(kind, before, after));
                let changes = [(before, -1), (after, 1)];
                for (state, change) in changes.into_iter().filter_map(|(s, c)| Some((s?, c))) {
                    let count = self.reported.entry((name, state)).or_default();
                    *count += change;
                    assert!(*count >= 0, "{name} left a state it was not in: {state:?}");
                }
            }
            _ => {}
        }
    }

    /// Checks all consistency invariants.
    fn check_consistency(&self) {
        let names = &self.server.core().names;
        let all = Vec::from_iter(names.iter());
        assert_eq!(all.len(), names.len());
        let sorted = all.is_sorted_by(|a, b| (a.name, &a.scope) < (b.name, &b.scope));
        assert!(sorted, "names come in their order, each once");
        let owners: SortedSet<Owner> = all.iter().map(|record| record.owner).collect();
        let mut by_owner = 0;
        for &owner in &owners {
            let every = VersionId::ZERO..=VersionId(u64::MAX);
            let of_owner = Vec::from_iter(names.of_owner(owner, every));
            assert!(of_owner.iter().all(|record| record.owner == owner));
            assert!(of_owner.is_sorted_by_key(|record| record.version));
            // After a restart during a pull, the server may hold another owner's records above the
            // last completely pulled version. It requests them again.
            let own = owner == self.server.core().own;
            let last = of_owner.last().expect("an owner of records has some");
            assert!(!own || last.version <= names.maximum(owner));
            by_owner += of_owner.len();
        }
        assert_eq!(by_owner, all.len(), "the index by version holds every record once");
        let expiring = all.iter().filter(|record| record.stamp != WallTime::NEVER).count();
        assert_eq!(names.expired(None, WallTime(u64::MAX - 1)).count(), expiring);
        let mut actual = SortedMap::new();
        let mut key = Vec::new();
        assert_eq!(self.store.len(), all.len(), "as many records are stored as there are");
        for record in &all {
            assert_eq!(names.get(&record.name, &record.scope).as_ref(), Some(record));
            *actual.entry((record.name, record.state)).or_insert(0i64) += 1;
            key.clear();
            NameRecord::encode_key(&record.name, &record.scope, &mut key);
            let body = self.store.get(&key).expect("a record in the table is in the store");
            let stored = NameRecord::decode(&[&key[..], body].concat());
            assert_eq!(stored.as_ref(), Ok(&**record), "the store holds what the table holds");
        }
        let events = self.reported.iter().filter(|&(_, &count)| count != 0);
        assert!(events.eq(actual.iter()), "events tell of every record that came, changed or went");
    }

    fn answer_challenge(&mut self, payload: &[u8], features: &mut Features) {
        let Some((to, asked)) = self.challenge.clone() else { return };
        let packet = NamePacket::decode(&asked).expect("the server's own");
        let Some(question) = &packet.question else { return };
        let byte = |i: usize| payload.get(i).copied().unwrap_or(0);
        let (id, name, scope) = (packet.id, &question.name, &question.scope);
        let flags = NbFlags::new(byte(1) & 1 != 0, NodeType::H);
        let entry = |n: u8| NbEntry { flags, address: Ipv4Addr::new(10, 1, 0, n % 8) };
        let entries: Vec<NbEntry> = payload.iter().skip(2).take(30).map(|&n| entry(n)).collect();
        let mut bytes = Vec::new();
        let (responder, out) = (Responder::EndNode, &mut bytes);
        match byte(0) % 3 {
            0 => {
                let (rcode, flags) = (Rcode::NameError, packet.flags);
                compose::negative_query_response(id, responder, rcode, name, scope, flags, out);
            }
            1 => compose::positive_query_response(id, responder, name, scope, 0, &entries, out),
            _ => compose::release_response(id, Rcode::Ok, name, scope, entry(byte(1)), out),
        }
        self.input(WinsInput::Datagram { from: to, bytes: &bytes }, features);
    }

    /// Sends the peer's next expected message on a stream, built from `payload`.
    fn reply(&mut self, choice: u8, payload: &[u8], features: &mut Features) {
        let Some(stream) = self.choose_stream(choice) else { return };
        let line = &self.streams[&stream];
        let byte = |i: usize| payload.get(i).copied().unwrap_or(0);
        let body = line.last.as_ref().map(|message| &message.body);
        let message = match (byte(0) % 8, body) {
            (0..5, None) => Message::start_request(7, VERSION_MINOR_W2K),
            (0..5, Some(ReplicationBody::StartRequest(Start { sender_handle, .. }))) => {
                Message::start_response(*sender_handle, 7, VERSION_MINOR_W2K)
            }
            (0..5, Some(ReplicationBody::MapRequest)) => {
                Message::map_response(line.handle, owners(payload))
            }
            (0..5, Some(ReplicationBody::RecordsRequest(wanted))) => {
                let base = wanted.version_min.saturating_sub(u64::from(byte(1) % 2));
                Message::records_response(line.handle, replicas(base, payload))
            }
            (0..3, _) => Message::map_request(line.handle),
            (3 | 4, _) => {
                let wanted = OwnerRecord::new(OWN, u64::from(byte(1)), u64::MAX);
                Message::records_request(line.handle, wanted)
            }
            (5, _) => Message::notification(
                line.handle,
                Notification {
                    propagate: byte(1) & 1 != 0,
                    persistent: byte(1) & 2 != 0,
                    owners: owners(payload),
                    initiator: Ipv4Addr::UNSPECIFIED,
                },
            ),
            (6, _) => Message::records_response(line.handle, replicas(1, payload)),
            _ => Message::stop(line.handle, StopReason::Normal),
        };
        let mut bytes = Vec::new();
        message.encode(&mut bytes);
        self.input(WinsInput::StreamData { stream, bytes: &bytes }, features);
    }
}

impl PeerStream {
    fn new(connected: bool) -> PeerStream {
        let frames = FrameReader::default();
        PeerStream { connected, frames, handle: 0, last: None }
    }

    /// Processes bytes that the server sent.
    fn receive(&mut self, bytes: &[u8], features: &mut Features) {
        self.frames.feed(bytes);
        while let Some(frame) = self.frames.next_frame().expect("the server's frames are good") {
            let message = Message::decode(frame).expect("the server's messages can be read");
            features.shape(55, &message.body);
            if let ReplicationBody::StartRequest(start) | ReplicationBody::StartResponse(start) =
                &message.body
            {
                self.handle = start.sender_handle;
            }
            self.last = Some(message);
        }
    }
}

/// Returns one of a few names, some of which have a scope.
fn name(choice: u8) -> (NetbiosName, ScopeId) {
    let suffixes = [0x20, 0x00, 0x03, 0x1B, 0x1C, 0x1D, 0x1E, 0x42];
    let base = format!("NAME{}", choice / 8 % 4);
    let name = NetbiosName::new(&base, Suffix(suffixes[usize::from(choice % 8)]));
    let scope = if choice >= 240 { &b"sales.example"[..] } else { b"" };
    (name.expect("a short name"), ScopeId::new(scope).expect("a scope"))
}

/// Builds a valid request. The bytes of `payload` select its kind, name, address and group flag.
fn request(payload: &[u8]) -> Vec<u8> {
    let byte = |i: usize| payload.get(i).copied().unwrap_or(0);
    let (name, scope) = name(byte(2));
    let claim = Claim {
        id: u16::from(byte(4)),
        name: &name,
        scope: &scope,
        nb_flags: NbFlags::new(byte(3) & 8 != 0, NodeType::from_bits(byte(3) >> 4)),
        address: Ipv4Addr::new(10, 1, 0, byte(3) % 8),
        ttl: 300_000,
        broadcast: false,
    };
    let mut bytes = Vec::new();
    match byte(1) % 7 {
        0 | 1 => compose::registration(&claim, &mut bytes),
        2 => compose::multihomed_registration(&claim, &mut bytes),
        3 => compose::refresh(&claim, &mut bytes),
        4 => compose::refresh_alternate(&claim, &mut bytes),
        5 => compose::release(&claim, &mut bytes),
        _ => compose::query(claim.id, &name, &scope, false, &mut bytes),
    }
    bytes
}

fn owners(payload: &[u8]) -> Vec<OwnerRecord> {
    let owner = |pair: &[u8; 2]| {
        let address = Ipv4Addr::new(10, 0, 0, 1 + pair[0] % 6);
        let version_max = if pair[1] == 255 { u64::MAX } else { u64::from(pair[1]) };
        OwnerRecord { owner: address, version_max, version_min: 0, reserved: 1 }
    };
    payload.get(1..).unwrap_or_default().as_chunks::<2>().0.iter().take(40).map(owner).collect()
}

/// Builds replicas with versions starting at `base`. Three bytes per replica select its name, kind,
/// state and members.
fn replicas(base: u64, payload: &[u8]) -> Vec<ReplicaRecord> {
    let quads = payload.get(2..).unwrap_or_default().as_chunks::<3>().0;
    let mut version = base;
    let mut records = Vec::new();
    for &[which, kind, more] in quads.iter().take(120) {
        let (name, scope) = name(which);
        let address = Ipv4Addr::new(10, 1, 0, more % 8);
        let member = |n: u8| ReplicaMember {
            owner: Ipv4Addr::new(10, 0, 0, 1 + n % 4),
            address: Ipv4Addr::new(10, 1, 0, n),
        };
        let members = (0..more % 30).map(member).collect();
        let addresses = match kind & 3 {
            0 => ReplicaAddresses::Unique(address),
            1 => ReplicaAddresses::NormalGroup(address),
            2 => ReplicaAddresses::SpecialGroup(members),
            _ => ReplicaAddresses::Multihomed(members),
        };
        let mut record = ReplicaRecord::new(name, scope, version, addresses);
        record.is_static = kind & 0x80 != 0;
        record.state = match kind >> 2 & 7 {
            0..5 => ReplicaState::Active,
            5 => ReplicaState::Released,
            6 => ReplicaState::Tombstone,
            _ => ReplicaState::Reserved,
        };
        records.push(record);
        version = version.saturating_add(u64::from(kind >> 5 & 1) + 1);
    }
    records
}

fn action(payload: &[u8]) -> Option<OperatorAction> {
    let byte = |i: usize| payload.get(i).copied().unwrap_or(0);
    let (name, scope) = name(byte(1));
    let partner = [None, Some(PARTNERS[0]), Some(OWN)][usize::from(byte(2)) % 3];
    let kinds = [
        StaticType::Unique,
        StaticType::Group,
        StaticType::DomainName,
        StaticType::InternetGroup,
        StaticType::Multihomed,
    ];
    Some(match byte(0) % 13 {
        0 => OperatorAction::AddStatic(StaticMapping {
            name,
            scope,
            kind: kinds[usize::from(byte(2)) % kinds.len()],
            exact: byte(3) & 1 != 0,
            source: Default::default(),
            addresses: payload
                .iter()
                .skip(4)
                .take(40)
                .map(|&n| Ipv4Addr::new(10, 1, 0, n))
                .collect(),
        }),
        1 => OperatorAction::DeleteRecord { name, scope },
        2 => OperatorAction::TombstoneRecord { name, scope },
        3 => OperatorAction::ImportLmhosts { text: payload[1..].to_vec() },
        4 => OperatorAction::PullNow { partner },
        5 => OperatorAction::PushNow { partner, propagate: byte(3) & 1 != 0 },
        6 => OperatorAction::Scavenge { force: byte(1) & 1 != 0 },
        7 => OperatorAction::DeleteOwner { owner: Ipv4Addr::new(10, 0, 0, 1 + byte(1) % 6) },
        8 => OperatorAction::CheckConsistency,
        9 => OperatorAction::VerifyNow,
        10 => OperatorAction::Backup,
        11 => {
            let address = Ipv4Addr::new(10, 1, 0, byte(4));
            OperatorAction::DeleteStaticMember { name, scope, address }
        }
        _ => OperatorAction::SetPartners(partners(usize::from(byte(1)) % 3)),
    })
}
