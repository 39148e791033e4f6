//! A host as the network sees it behind port 137: its own NetBT and, where one is installed, the WINS server.
//!
//! One object for the simulator, for `serve` and for the replay of its recordings: what thousands of seeds
//! judge is what real clients are served by. Every input goes in with a time, everything the two machines do
//! comes out through [`Effects`], in order.
//!
//! | a datagram is | and goes to |
//! | --- | --- |
//! | a node status request | NetBT: it knows its names, the database does not (Q164176) |
//! | a claim to a name NetBT holds | nobody: refused at once, a challenge would only ask this host |
//! | an answer | both: only who asked knows its number |
//! | a registration or refresh | the server, past the burst gate, once the processor has time for it |
//! | another request | the server, once the processor has time for it |
//!
//! What a host and the server beside it say to each other never reaches the network. Promised: an answer
//! marked `after_commit` leaves after the commit that holds its record.

mod install;
#[cfg(feature = "model")]
pub mod model;
pub mod netbt_keys;
mod own_names;
pub mod wins_keys;

use crate::nbt::{NbtClient, NbtInput, NbtOutput};
use crate::wins::{
    Admission, BackupReason, BurstGate, Observation, RecordState, StoreOp, StreamId, WinsInput,
    WinsOutput, WinsServer,
};
pub use install::{NbtInstall, WinsInstall};
use own_names::{Addressee, refusal};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{
    CpuWork, Digest, Machine, Now, Outbox, SimDuration, SimTime, SpareOutbox, earliest,
};
use winstorm_wire::Suffix;
use winstorm_wire::name_service::{NamePacket, PORT};

/// How long changes gather in memory before a lazy commit writes them. Not documented for Jet; chosen so
/// that a storm costs two commits a second, and a power cut loses half a second at most.
pub const LAZY_COMMIT_INTERVAL: SimDuration = SimDuration::from_millis(500);

/// The source port of what a host says to its own server; no datagram from outside has it.
const INSIDE_PORT: u16 = 0;
const NOBODY: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);

/// What the two machines do to the world. Calls come in the order of what they mean.
pub trait Effects {
    /// Lists that the machines fill, empty between two inputs and kept for their memory.
    fn scratch(&mut self) -> &mut Scratch;
    /// A datagram of the server leaves from the name service's port.
    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]);
    /// NetBT does something else than talk to the server beside it.
    fn netbt(&mut self, output: &NbtOutput, out: &Outbox<NbtOutput>);
    /// A stream is to be opened.
    fn connect(&mut self, stream: StreamId, to: SocketAddrV4);
    /// Bytes go out on a stream.
    fn stream_send(&mut self, stream: StreamId, bytes: &[u8]);
    /// A stream is closed.
    fn stream_close(&mut self, stream: StreamId);
    /// The database changes with the next commit. `turned` is the change of the record's state, if any.
    fn store(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>, turned: Option<Turned>);
    /// What takes back the change that follows, if the server was asked to tell.
    fn undo(&mut self, _op: &StoreOp, _out: &Outbox<WinsOutput>) {}
    /// Something worth counting or logging happened.
    fn observe(&mut self, observation: &Observation);
    /// An announcement for other servers leaves from port 42. A world without multicast leaves it out.
    fn multicast(&mut self, _to: SocketAddrV4, _ttl: u8, _bytes: &[u8]) {}
    /// A copy of the database is due, with everything stored so far.
    fn backup(&mut self, _reason: BackupReason) {}
    /// The server has failed over a packet that it could not read (Q155701).
    fn failed(&mut self) {}
    /// A registration found the queue full and fell.
    fn queue_full(&mut self) {}
    /// NetBT answered a request about its own names.
    fn host_answered(&mut self) {}
    /// A request claimed one of the host's own names and was refused.
    fn host_defended(&mut self) {}
}

/// How a record's state changed: before and after, `None` for no record.
pub type Turned = (Option<RecordState>, Option<RecordState>);

/// Lists that machines fill.
#[derive(Debug, Default)]
pub struct Scratch {
    netbt: SpareOutbox<NbtOutput>,
    wins: SpareOutbox<WinsOutput>,
}

/// Answers that wait for one commit.
#[derive(Debug, Default)]
struct HeldAnswers {
    answers: Vec<(SocketAddrV4, usize)>,
    bytes: Vec<u8>,
}

/// Both machines behind port 137, as far as there are both.
#[derive(Debug, Default)]
pub struct NameHost {
    netbt: Option<NbtClient>,
    server: Option<Box<HostedWins>>,
}

/// The WINS server and what waits beside it.
#[derive(Debug)]
struct HostedWins {
    wins: WinsServer,
    /// Where it is reached.
    address: Ipv4Addr,
    /// Store operations handed over since the start, and how many are durable.
    handed: u64,
    durable: u64,
    /// The commit under way makes everything up to here durable.
    in_flight: Option<u64>,
    /// Answers that wait for the commit under way, and for the one after it.
    waiting: HeldAnswers,
    gathering: HeldAnswers,
    /// Empty, kept for its memory.
    spare: HeldAnswers,
    /// What the host and its server say to each other.
    inside: Vec<Inside>,
    gate: BurstGate,
    /// Whether answers wait for commits at all.
    waits: bool,
    digest: Option<Digest>,
}

#[derive(Debug)]
enum Inside {
    ToServer(Vec<u8>),
    ToHost(Vec<u8>),
}

/// Looking, and what is installed.
impl NameHost {
    /// A host with this NetBT, which has not started yet.
    pub fn new(netbt: Option<NbtClient>) -> NameHost {
        NameHost { netbt, server: None }
    }

    /// Puts a WINS server beside NetBT, with what its database held, before its start.
    pub fn install(&mut self, wins: WinsServer) {
        self.server = Some(Box::new(HostedWins {
            address: wins.core().own.address(),
            wins,
            handed: 0,
            durable: 0,
            in_flight: None,
            waiting: HeldAnswers::default(),
            gathering: HeldAnswers::default(),
            spare: HeldAnswers::default(),
            inside: Vec::new(),
            gate: BurstGate::new(),
            waits: true,
            digest: None,
        }));
    }

    /// The server's process is gone, with everything that waited beside it.
    pub fn remove_server(&mut self) -> Option<WinsServer> {
        self.server.take().map(|server| server.wins)
    }

    /// From now on everything both machines do is folded into a digest.
    pub fn keep_digest(&mut self) {
        if let Some(server) = &mut self.server {
            server.digest.get_or_insert_default();
        }
    }

    /// The digest of everything done since [`NameHost::keep_digest`].
    pub fn digest(&self) -> u64 {
        self.server.as_ref().and_then(|server| server.digest).map_or(0, Digest::value)
    }

    /// The host's own names.
    pub fn netbt(&self) -> Option<&NbtClient> {
        self.netbt.as_ref()
    }

    /// The name server, while it runs.
    pub fn wins(&self) -> Option<&WinsServer> {
        self.server.as_ref().map(|server| &server.wins)
    }

    /// Whether operations were handed over that no commit has taken.
    #[inline]
    pub fn is_dirty(&self) -> bool {
        let dirty = |s: &HostedWins| s.handed > s.in_flight.unwrap_or(s.durable);
        self.server.as_deref().is_some_and(dirty)
    }

    /// Whether a commit is under way.
    pub fn is_committing(&self) -> bool {
        self.server.as_ref().is_some_and(|server| server.in_flight.is_some())
    }

    /// Answers that wait for a commit.
    pub fn answers_waiting(&self) -> usize {
        let waiting = |s: &HostedWins| s.waiting.answers.len() + s.gathering.answers.len();
        self.server.as_deref().map_or(0, waiting)
    }

    /// The earliest deadline, if any.
    #[inline]
    pub fn next_deadline(&self) -> Option<SimTime> {
        let netbt = self.netbt.as_ref().and_then(Machine::next_deadline);
        let wins = self.server.as_ref().and_then(|server| server.wins.next_deadline());
        earliest(&[netbt, wins])
    }
}

/// Datagrams.
impl NameHost {
    /// A datagram has come to the server's address while `waiting` registrations wait. What needs no
    /// processor is done at once; for the rest, the kind of work that the processor must do before
    /// [`NameHost::serve`].
    pub fn arrives(
        &mut self,
        from: SocketAddrV4,
        bytes: &[u8],
        waiting: u32,
        now: Now,
        fx: &mut impl Effects,
    ) -> Option<CpuWork> {
        let for_netbt = || NbtInput::Datagram { from, broadcast: false, bytes };
        let Some(server) = &self.server else {
            self.tell_netbt(for_netbt(), now, fx);
            return None;
        };
        let work = match Addressee::of(bytes, self.netbt.as_ref()) {
            Addressee::Server(work) => work,
            Addressee::Host => {
                fx.host_answered();
                self.tell_netbt(for_netbt(), now, fx);
                return None;
            }
            Addressee::Answer => {
                if let Ok(packet) = &NamePacket::decode(bytes) {
                    self.tell_netbt(NbtInput::Decoded { from, packet }, now, fx);
                    self.tell_wins(WinsInput::Decoded { from, packet }, now, fx);
                } else {
                    // Only the server minds what cannot be read.
                    self.serve(from, bytes, now, fx);
                }
                return None;
            }
            // The fault of Q162696: the host's own NetBT obeys a release that only the server should read.
            Addressee::Claim(CpuWork::Release, held)
                if server.wins.core().profile.release_1d_reaches_netbt
                    && held.name.suffix() == Suffix::LOCAL_MASTER =>
            {
                self.tell_netbt(for_netbt(), now, fx);
                CpuWork::Release
            }
            Addressee::Claim(work, held) => {
                if let Some(refusal) = refusal(bytes, held, server.address) {
                    fx.host_defended();
                    self.leave(from, &refusal, fx);
                    return None;
                }
                work
            }
        };
        let admitted = work != CpuWork::Registration || self.admit(from, bytes, waiting, now, fx);
        admitted.then_some(work)
    }

    /// Whether a registration or refresh may wait for its turn. One that may not has been answered early, or
    /// falls.
    fn admit(
        &mut self,
        from: SocketAddrV4,
        bytes: &[u8],
        waiting: u32,
        now: Now,
        fx: &mut impl Effects,
    ) -> bool {
        let Some(server) = &mut self.server else { return false };
        let profile = &server.wins.core().profile;
        let queue_max = profile.registration_queue_max;
        let (queued, enters) = match server.gate.admit(profile, waiting) {
            Admission::Queue => return true,
            Admission::Early { queued, keep } => (queued, keep),
            Admission::Drop => {
                fx.queue_full();
                (queue_max, false)
            }
        };
        // Nothing is stored for such an answer, so it has nothing to wait for.
        server.waits = false;
        self.tell_wins(WinsInput::Overflow { from, bytes, queued }, now, fx);
        if let Some(server) = &mut self.server {
            server.waits = true;
        }
        enters
    }

    /// The processor has time for a request that [`NameHost::arrives`] let wait.
    pub fn serve(&mut self, from: SocketAddrV4, bytes: &[u8], now: Now, fx: &mut impl Effects) {
        self.tell_wins(WinsInput::Datagram { from, bytes }, now, fx);
    }

    /// A burst is over: registrations are looked at afresh.
    pub fn calm_down(&mut self) {
        if let Some(server) = &mut self.server {
            server.gate = BurstGate::new();
        }
    }
}

/// Time, and the disk.
impl NameHost {
    /// Acts on what is due.
    pub fn on_deadline(&mut self, now: Now, fx: &mut impl Effects) {
        let due = |at: Option<SimTime>| at.is_some_and(|at| at <= now.time);
        if let Some(netbt) = &mut self.netbt
            && due(netbt.next_deadline())
        {
            let mut out = fx.scratch().netbt.take();
            netbt.on_deadline(now, &mut out);
            self.netbt_outputs(out, fx);
        }
        if let Some(server) = &mut self.server
            && due(server.wins.next_deadline())
        {
            let mut out = fx.scratch().wins.take();
            server.wins.on_deadline(now, &mut out);
            self.wins_outputs(out, fx);
        }
        self.talk_inside(now, fx);
    }

    /// A commit begins: everything handed over so far goes with it, and so do the answers that wait for it.
    pub fn commit(&mut self) {
        if let Some(server) = &mut self.server
            && server.in_flight.is_none()
        {
            server.in_flight = Some(server.handed);
            std::mem::swap(&mut server.waiting, &mut server.gathering);
        }
    }

    /// The commit under way is durable, and its answers leave. `next`: another one has begun already, with
    /// everything stored before this.
    pub fn made_durable(&mut self, next: bool, now: Now, fx: &mut impl Effects) {
        let Some(server) = &mut self.server else { return };
        let Some(ticket) = server.in_flight.take() else { return };
        server.durable = ticket;
        let mut held = std::mem::replace(&mut server.waiting, std::mem::take(&mut server.spare));
        if next {
            self.commit();
        }
        self.tell_wins(WinsInput::Durable { ticket }, now, fx);
        let mut start = 0;
        for &(to, end) in &held.answers {
            self.deliver(to, &held.bytes[start..end], fx);
            start = end;
        }
        held.answers.clear();
        held.bytes.clear();
        if let Some(server) = &mut self.server {
            server.spare = held;
        }
        self.talk_inside(now, fx);
    }
}

/// The machines.
impl NameHost {
    /// Gives NetBT an input, if the host has one.
    #[inline]
    pub fn tell_netbt(&mut self, input: NbtInput<'_>, now: Now, fx: &mut impl Effects) {
        self.netbt_hears(input, now, fx);
        self.talk_inside(now, fx);
    }

    /// Gives the server an input, if it runs.
    #[inline]
    pub fn tell_wins(&mut self, input: WinsInput<'_>, now: Now, fx: &mut impl Effects) {
        self.wins_hears(input, now, fx);
        self.talk_inside(now, fx);
    }

    #[inline]
    fn netbt_hears(&mut self, input: NbtInput<'_>, now: Now, fx: &mut impl Effects) {
        let Some(netbt) = &mut self.netbt else { return };
        let mut out = fx.scratch().netbt.take();
        netbt.handle(input, now, &mut out);
        self.netbt_outputs(out, fx);
    }

    #[inline]
    fn wins_hears(&mut self, input: WinsInput<'_>, now: Now, fx: &mut impl Effects) {
        let Some(server) = &mut self.server else { return };
        let mut out = fx.scratch().wins.take();
        server.wins.handle(input, now, &mut out);
        self.wins_outputs(out, fx);
    }

    fn netbt_outputs(&mut self, out: Box<Outbox<NbtOutput>>, fx: &mut impl Effects) {
        for item in &out.items {
            if let (Some(server), &NbtOutput::Send { to, bytes }) = (&mut self.server, item) {
                if to == SocketAddrV4::new(server.address, PORT) {
                    server.inside.push(Inside::ToServer(out.bytes(bytes).to_vec()));
                    continue;
                }
                server.fold(0, 0, to, out.bytes(bytes));
            }
            fx.netbt(item, &out);
        }
        fx.scratch().netbt.put_back(out);
    }

    fn wins_outputs(&mut self, out: Box<Outbox<WinsOutput>>, fx: &mut impl Effects) {
        for (i, item) in out.items.iter().enumerate() {
            let Some(server) = &mut self.server else { break };
            match *item {
                WinsOutput::Send { to, bytes, after_commit } => {
                    let bytes = out.bytes(bytes);
                    if after_commit && server.waits && server.handed > server.durable {
                        server.hold(to, bytes);
                    } else {
                        self.deliver(to, bytes, fx);
                    }
                }
                WinsOutput::Multicast { to, ttl, bytes } => fx.multicast(to, ttl, out.bytes(bytes)),
                WinsOutput::Backup(reason) => fx.backup(reason),
                WinsOutput::Failed => fx.failed(),
                WinsOutput::Store(ref op) => {
                    server.handed += 1;
                    server.fold_store(op, &out);
                    let turned = match out.items.get(i + 1) {
                        Some(WinsOutput::Observe(Observation::State { before, after, .. })) => {
                            Some((*before, *after))
                        }
                        _ => None,
                    };
                    fx.store(op, &out, turned);
                }
                WinsOutput::Undo(ref op) => fx.undo(op, &out),
                WinsOutput::Observe(ref observation) => fx.observe(observation),
                WinsOutput::Connect { stream, to } => {
                    server.fold(1, u64::from(stream.0), to, &[]);
                    fx.connect(stream, to);
                }
                WinsOutput::StreamSend { stream, bytes } => {
                    let bytes = out.bytes(bytes);
                    server.fold(2, u64::from(stream.0), NOBODY, bytes);
                    fx.stream_send(stream, bytes);
                }
                WinsOutput::StreamClose { stream } => {
                    server.fold(3, u64::from(stream.0), NOBODY, &[]);
                    fx.stream_close(stream);
                }
            }
        }
        fx.scratch().wins.put_back(out);
    }

    /// A datagram of the server: to the host beside it, or out.
    fn deliver(&mut self, to: SocketAddrV4, bytes: &[u8], fx: &mut impl Effects) {
        let Some(server) = &mut self.server else { return };
        if *to.ip() == server.address && (to.port() == INSIDE_PORT || is_request(bytes)) {
            return server.inside.push(Inside::ToHost(bytes.to_vec()));
        }
        self.leave(to, bytes, fx);
    }

    fn leave(&mut self, to: SocketAddrV4, bytes: &[u8], fx: &mut impl Effects) {
        if let Some(server) = &mut self.server {
            server.fold(0, 0, to, bytes);
        }
        fx.send(to, bytes);
    }

    /// Hands over what the host and its server have to say to each other, until both are silent.
    #[inline]
    fn talk_inside(&mut self, now: Now, fx: &mut impl Effects) {
        while let Some(server) = &mut self.server
            && !server.inside.is_empty()
        {
            let address = server.address;
            for said in std::mem::take(&mut server.inside) {
                match said {
                    Inside::ToServer(bytes) => {
                        let from = SocketAddrV4::new(address, INSIDE_PORT);
                        self.wins_hears(WinsInput::Datagram { from, bytes: &bytes }, now, fx);
                    }
                    Inside::ToHost(bytes) => {
                        let from = SocketAddrV4::new(address, PORT);
                        let said = NbtInput::Datagram { from, broadcast: false, bytes: &bytes };
                        self.netbt_hears(said, now, fx);
                    }
                }
            }
        }
    }
}

impl HostedWins {
    /// Keeps an answer until the commit that holds everything handed over so far is durable.
    fn hold(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        let taken = self.in_flight.is_some_and(|ticket| self.handed <= ticket);
        let held = if taken { &mut self.waiting } else { &mut self.gathering };
        held.bytes.extend_from_slice(bytes);
        held.answers.push((to, held.bytes.len()));
    }

    #[inline]
    fn fold(&mut self, what: u64, number: u64, to: SocketAddrV4, bytes: &[u8]) {
        if let Some(digest) = &mut self.digest {
            digest.fold(what << 32 | number);
            digest.fold(u64::from(to.ip().to_bits()) << 16 | u64::from(to.port()));
            digest.fold_bytes(bytes);
        }
    }

    fn fold_store(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        let (what, owner, bytes): (u64, u32, &[u8]) = match *op {
            StoreOp::Put { record } => (4, 0, out.bytes(record)),
            StoreOp::Delete { key } => (5, 0, out.bytes(key)),
            StoreOp::OwnerMaximum { owner, version } => {
                (6, owner.0.into(), &version.0.to_be_bytes())
            }
            StoreOp::ForgetOwner { owner } => (7, owner.0.into(), &[]),
            StoreOp::ReserveVersions { upto } => (8, 0, &upto.0.to_be_bytes()),
        };
        self.fold(what, owner.into(), NOBODY, bytes);
    }
}

/// Whether a packet that was composed here is a request.
pub fn is_request(bytes: &[u8]) -> bool {
    bytes.get(2).is_some_and(|flags| flags & 0x80 == 0)
}
