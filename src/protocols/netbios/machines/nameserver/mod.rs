//! The software behind port 137 of a host: its NetBT client and, if installed, the WINS server.
//!
//! The simulator, `serve` and the replay of recordings all use the same [`NameHost`], so real
//! clients are served by the code that the simulations test. Every input comes with a time, and all
//! outputs of the two state machines go through [`Effects`], in order.
//!
//! | datagram | destination |
//! | --- | --- |
//! | a node status request | NetBT, which knows the host's names; the database does not (Q164176) |
//! | a claim to a name that NetBT holds | neither: it is refused at once, as a challenge would only query this host |
//! | a response | both, because only the requester knows the transaction ID |
//! | a registration or refresh | the server, through the burst gate, once the processor has time |
//! | any other request | the server, once the processor has time |
//!
//! Packets between a host and its own server never reach the network. A response marked
//! `after_commit` is guaranteed to be sent only after the commit that contains its record.
//!
//! Store operations are counted as they are submitted, and one commit is in progress at a time. A
//! held response is `waiting` if that commit covers all operations submitted before the response,
//! and is `gathering` for the next commit otherwise.
//!
//! Loopback packets are queued while the outputs of a state machine are handled, so that neither
//! machine is reentered. Every public method that runs a machine must end by draining that queue.

mod install;
pub(crate) mod netbt_keys;
mod own_names;
pub(crate) mod wins_keys;

use super::nbt::{NbtClient, NbtInput, NbtOutput};
use super::wins::{
    Admission, BackupReason, BurstGate, LOOPBACK_PORT, Observation, RecordState, Refusal, StoreOp,
    StreamId, WinsInput, WinsOutput, WinsServer,
};
pub use install::{NbtInstall, WinsInstall};
use own_names::{Addressee, refusal};
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
pub use wins_keys::SetupCache;
use winstorm_base::{
    CpuWork, Digest, Machine, Now, Outbox, SimDuration, SimTime, SpareOutbox, earliest,
};
use winstorm_wire::Suffix;
use winstorm_wire::name_service::{Flags, NamePacket, PORT, peek};

/// How long database changes accumulate in memory before a lazy commit writes them.
///
/// The interval of Jet, the database engine of Windows WINS, is not documented. This value was
/// chosen so that a flood of registrations causes two commits per second, and a power cut loses at
/// most half a second of changes.
pub const LAZY_COMMIT_INTERVAL: SimDuration = SimDuration::from_millis(500);

const NO_ADDRESS: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);

/// The side effects of the NetBT client and the WINS server. Methods are called in the order in
/// which the effects occur. An environment without a WINS server needs only the required methods.
pub trait Effects {
    /// Returns reusable output buffers, which are empty between inputs.
    fn scratch(&mut self) -> &mut Scratch;
    /// Sends a datagram of the server from the name service port.
    fn send(&mut self, to: SocketAddrV4, bytes: &[u8]);
    /// Handles an output of the NetBT client. Packets addressed to the host's own WINS server are
    /// delivered internally and are not passed to this method.
    ///
    /// The default implementation sends unicast datagrams and ignores all other outputs.
    fn netbt(&mut self, output: &NbtOutput, out: &Outbox<NbtOutput>) {
        if let NbtOutput::Send { to, bytes } = *output {
            self.send(to, out.bytes(bytes));
        }
    }
    /// Opens a stream to `to`.
    fn connect(&mut self, _stream: StreamId, _to: SocketAddrV4) {}
    /// Sends bytes on a stream.
    fn stream_send(&mut self, _stream: StreamId, _bytes: &[u8]) {}
    /// Closes a stream.
    fn stream_close(&mut self, _stream: StreamId) {}
    /// Spends the processor time for the records of a response. See [`WinsOutput::ProcessRecords`].
    fn process_records(&mut self, _count: u32) {}
    /// Adds a database change to the next commit. If the change affects the state of a record,
    /// the last argument gives the old and the new state.
    fn store(&mut self, _op: &StoreOp, _out: &Outbox<WinsOutput>, _: Option<RecordTransition>) {}
    /// Receives an operation that would undo the database change in the next call to `store`.
    /// Called only if the server is configured to emit undo operations.
    fn undo(&mut self, _op: &StoreOp, _out: &Outbox<WinsOutput>) {}
    /// Reports an observation for counting or logging.
    fn observe(&mut self, _observation: &Observation) {}
    /// Multicasts the server's announcement from port 42, so that other WINS servers can discover
    /// it. An environment without multicast can ignore this call.
    fn multicast(&mut self, _to: SocketAddrV4, _ttl: u8, _bytes: &[u8]) {}
    /// Requests a backup of the database that includes everything stored so far.
    fn backup(&mut self, _reason: BackupReason) {}
    /// Reports that a registration was dropped because the queue was full.
    fn queue_full(&mut self) {}
    /// Reports that the host's NetBT client, rather than the WINS server, answered a request about
    /// the host's own names.
    fn host_answered(&mut self) {}
    /// Reports that this host refused another node's attempt to register one of the host's own
    /// names.
    fn host_defended(&mut self) {}
}

/// A record's state before and after a change. `None` means that there is no record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RecordTransition {
    /// The state before the change.
    pub before: Option<RecordState>,
    /// The state after the change.
    pub after: Option<RecordState>,
}

/// Reusable output buffers for the two state machines.
#[derive(Clone, Debug, Default)]
pub struct Scratch {
    netbt: SpareOutbox<NbtOutput>,
    wins: SpareOutbox<WinsOutput>,
}

/// A buffer of responses that are held back until the same database commit completes.
#[derive(Clone, Debug, Default)]
struct HeldAnswers {
    answers: Vec<HeldAnswer>,
    /// The packets of all `answers`, one after another.
    bytes: Vec<u8>,
}

#[derive(Clone, Debug)]
struct HeldAnswer {
    to: SocketAddrV4,
    /// The offset in [`HeldAnswers::bytes`] at which the response ends.
    end: usize,
}

/// The tag of an output in the digest. Changing a value changes the digests of recordings.
#[derive(Copy, Clone)]
enum DigestTag {
    Datagram = 0,
    Connect = 1,
    StreamSend = 2,
    StreamClose = 3,
    Put = 4,
    Delete = 5,
    OwnerMaximum = 6,
    ForgetOwner = 7,
    ReserveVersions = 8,
    Schedule = 9,
}

/// The NetBT client and the WINS server behind port 137 of one address. Either may be absent.
#[derive(Clone, Debug, Default)]
pub struct NameHost {
    netbt: Option<NbtClient>,
    server: Option<Box<HostedWins>>,
}

/// A WINS server with its commit state and its pending packets.
#[derive(Clone, Debug)]
struct HostedWins {
    wins: WinsServer,
    /// The server's address.
    address: Ipv4Addr,
    /// Number of store operations submitted since the start.
    submitted: u64,
    /// Number of store operations that are durable.
    durable: u64,
    /// The value that `durable` will have when the commit in progress completes, or `None` if no
    /// commit is in progress.
    in_flight: Option<u64>,
    /// The responses that wait for the commit in progress.
    waiting: HeldAnswers,
    /// The responses that wait for the next commit.
    gathering: HeldAnswers,
    /// An empty buffer that is kept for reuse.
    spare: HeldAnswers,
    /// Undelivered packets between the host and its own server.
    loopback: Vec<LoopbackPacket>,
    gate: BurstGate,
    /// The queued requests that burst handling has answered, oldest first. There are at most
    /// `registration_queue_max` of them.
    acknowledged: VecDeque<RequestId>,
    /// Whether responses are currently held back until their database changes are committed.
    holds_answers: bool,
    digest: Option<Digest>,
}

/// The identity of a request, which its retransmissions share.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct RequestId {
    from: SocketAddrV4,
    /// The transaction ID and the flags.
    header: Option<(u16, Flags)>,
}

impl RequestId {
    fn of(from: SocketAddrV4, bytes: &[u8]) -> RequestId {
        RequestId { from, header: peek(bytes) }
    }
}

#[derive(Clone, Debug)]
enum LoopbackPacket {
    ToServer(Vec<u8>),
    ToHost(Vec<u8>),
}

/// Construction and inspection.
impl NameHost {
    /// Creates a host with the given NetBT client, which has not started yet.
    pub fn new(netbt: Option<NbtClient>) -> NameHost {
        NameHost { netbt, server: None }
    }

    /// Adds a WINS server that has loaded its database but has not started yet.
    pub fn install(&mut self, wins: WinsServer) {
        self.server = Some(Box::new(HostedWins {
            address: wins.core().own.address(),
            wins,
            submitted: 0,
            durable: 0,
            in_flight: None,
            waiting: HeldAnswers::default(),
            gathering: HeldAnswers::default(),
            spare: HeldAnswers::default(),
            loopback: Vec::new(),
            gate: BurstGate::new(),
            acknowledged: VecDeque::new(),
            holds_answers: true,
            digest: None,
        }));
    }

    /// Removes the server, as when its process ends, and discards its pending responses.
    pub(crate) fn remove_server(&mut self) -> Option<WinsServer> {
        self.server.take().map(|server| server.wins)
    }

    /// Starts hashing all outputs of the NetBT client and the WINS server into a digest.
    pub fn keep_digest(&mut self) {
        if let Some(server) = &mut self.server {
            server.digest.get_or_insert_default();
        }
    }

    /// Returns the digest of all outputs since [`NameHost::keep_digest`].
    pub fn digest(&self) -> u64 {
        self.server.as_ref().and_then(|server| server.digest).map_or(0, Digest::value)
    }

    /// Returns the host's NetBT client.
    pub fn netbt(&self) -> Option<&NbtClient> {
        self.netbt.as_ref()
    }

    /// Returns the WINS server if it is running.
    pub fn wins(&self) -> Option<&WinsServer> {
        self.server.as_ref().map(|server| &server.wins)
    }

    /// Returns the WINS server, so that its security settings can be changed.
    pub fn wins_mut(&mut self) -> Option<&mut WinsServer> {
        self.server.as_mut().map(|server| &mut server.wins)
    }

    /// Returns whether any store operation has been submitted that is not yet part of a commit.
    #[inline]
    pub fn is_dirty(&self) -> bool {
        let Some(server) = &self.server else { return false };
        server.submitted > server.in_flight.unwrap_or(server.durable)
    }

    /// Returns whether a commit is in progress.
    pub fn is_committing(&self) -> bool {
        self.server.as_ref().is_some_and(|server| server.in_flight.is_some())
    }

    /// Returns the numbers of the store operations that are not durable yet. Operations are
    /// numbered from 0, and become durable in order.
    pub fn unsaved_operations(&self) -> std::ops::Range<u64> {
        self.server.as_ref().map_or(0..0, |server| server.durable..server.submitted)
    }

    /// Returns the number of responses that wait for a commit.
    pub fn answers_waiting(&self) -> usize {
        let Some(server) = &self.server else { return 0 };
        server.waiting.answers.len() + server.gathering.answers.len()
    }

    /// Returns the server, for callers that have already checked that it is installed. No input
    /// removes the server.
    #[inline]
    fn server_mut(&mut self) -> &mut HostedWins {
        self.server.as_mut().expect("the server stays installed while an input is handled")
    }

    /// Returns the earliest deadline of the two state machines.
    #[inline]
    pub fn next_deadline(&self) -> Option<SimTime> {
        let netbt = self.netbt.as_ref().and_then(Machine::next_deadline);
        let wins = self.server.as_ref().and_then(|server| server.wins.next_deadline());
        earliest(&[netbt, wins])
    }
}

/// Datagram handling.
impl NameHost {
    /// Handles a datagram sent to the server's address. `waiting` is the number of registrations
    /// that are currently queued for the processor, or `u32::MAX` if it has no room for another.
    ///
    /// Returns `None` if the datagram needs no processor time and has been dealt with. Otherwise,
    /// returns the kind of work required, and the caller must call [`NameHost::serve`] once the
    /// processor has done that work.
    pub fn on_datagram(
        &mut self,
        from: SocketAddrV4,
        bytes: &[u8],
        waiting: u32,
        now: Now,
        fx: &mut impl Effects,
    ) -> Option<CpuWork> {
        let for_netbt = || NbtInput::Datagram { from, broadcast: false, bytes };
        let Some(server) = &mut self.server else {
            self.handle_netbt(for_netbt(), now, fx);
            return None;
        };
        let work = match Addressee::of(bytes, self.netbt.as_ref()) {
            Addressee::Server(work) => work,
            Addressee::Host if !server.wins.core().may_query(from) => {
                let from = *from.ip();
                let reason = Refusal::Query;
                fx.observe(&Observation::Refused { name: None, from, reason });
                return None;
            }
            Addressee::Host => {
                fx.host_answered();
                self.handle_netbt(for_netbt(), now, fx);
                return None;
            }
            Addressee::Answer => {
                if let Ok(packet) = &NamePacket::decode(bytes) {
                    // The client of a hardened host uses only its own server, whose responses do
                    // not arrive here. Anything else could be a forged conflict demand.
                    if !server.wins.core().has_policy() {
                        self.handle_netbt(NbtInput::Decoded { from, packet }, now, fx);
                    }
                    self.handle_wins(WinsInput::Decoded { from, packet }, now, fx);
                } else {
                    // Only the server reacts to a malformed packet.
                    self.serve(from, bytes, now, fx);
                }
                return None;
            }
            // The bug of Q162696: the host's own NetBT obeys a release that is meant only for the
            // server.
            Addressee::Claim(CpuWork::Release, held)
                if server.wins.core().profile.release_1d_reaches_netbt
                    && held.name.suffix() == Suffix::LOCAL_MASTER =>
            {
                self.handle_netbt(for_netbt(), now, fx);
                CpuWork::Release
            }
            Addressee::Claim(work, held) => {
                if let Some(refusal) = refusal(bytes, held, server.address) {
                    fx.host_defended();
                    server.send(from, &refusal, fx);
                    return None;
                }
                work
            }
        };
        let admitted = work != CpuWork::Registration || self.admit(from, bytes, waiting, now, fx);
        admitted.then_some(work)
    }

    /// Applies the server's burst handling to a registration or refresh request. When many requests
    /// are queued, the request is answered before it is processed, or is dropped. Returns whether
    /// the request enters the queue.
    fn admit(
        &mut self,
        from: SocketAddrV4,
        bytes: &[u8],
        waiting: u32,
        now: Now,
        fx: &mut impl Effects,
    ) -> bool {
        let server = self.server_mut();
        let ttl = match server.gate.admit(&server.wins.core().profile, waiting, now.time) {
            Admission::Queue => return true,
            Admission::Early { ttl } => Some(ttl),
            Admission::Drop => {
                fx.queue_full();
                None
            }
        };
        let answers_before = server.wins.core().counters.burst_answers;
        // Nothing has been stored for an early response, so it need not wait for a commit.
        server.holds_answers = false;
        self.handle_wins(WinsInput::Overflow { from, bytes, ttl }, now, fx);
        let server = self.server_mut();
        server.holds_answers = true;

        // The server may have refused or ignored the request instead.
        let core = server.wins.core();
        let is_queued =
            core.counters.burst_answers > answers_before && core.profile.queues_early_answers();
        if is_queued {
            server.acknowledged.push_back(RequestId::of(from, bytes));
        }
        is_queued
    }

    /// Processes a request that [`NameHost::on_datagram`] deferred, now that the processor has time
    /// for it. Every deferred registration must be passed here, in the order of arrival.
    pub fn serve(&mut self, from: SocketAddrV4, bytes: &[u8], now: Now, fx: &mut impl Effects) {
        let mut input = WinsInput::Datagram { from, bytes };
        if let Some(server) = &mut self.server
            && server
                .acknowledged
                .pop_front_if(|next| *next == RequestId::of(from, bytes))
                .is_some()
        {
            input = WinsInput::Acknowledged { from, bytes };
        }
        self.handle_wins(input, now, fx);
    }
}

/// Deadlines and commits.
impl NameHost {
    /// Handles the deadlines that are due.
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
        self.drain_loopback(now, fx);
    }

    /// Starts a commit of all operations submitted so far, unless a commit is already in progress.
    pub fn commit(&mut self) {
        if let Some(server) = &mut self.server
            && server.in_flight.is_none()
        {
            server.in_flight = Some(server.submitted);
            // `waiting` is empty while no commit is in progress.
            std::mem::swap(&mut server.waiting, &mut server.gathering);
        }
    }

    /// Handles the completion of a database commit by sending the responses that were waiting for
    /// it.
    ///
    /// Pass `true` for `next` if the caller has already started the next commit. That commit must
    /// contain every change stored so far.
    pub fn made_durable(&mut self, next: bool, now: Now, fx: &mut impl Effects) {
        let Some(server) = &mut self.server else { return };
        // A damaged recording can report the end of a commit that never began.
        let Some(ticket) = server.in_flight.take() else { return };
        server.durable = ticket;
        let mut held = std::mem::replace(&mut server.waiting, std::mem::take(&mut server.spare));
        // The next commit must begin before the server runs, because the caller's commit does not
        // contain what the server stores in response.
        if next {
            self.commit();
        }
        self.handle_wins(WinsInput::Durable { ticket }, now, fx);
        let server = self.server_mut();
        let mut start = 0;
        for HeldAnswer { to, end } in held.answers.drain(..) {
            server.deliver(to, &held.bytes[start..end], fx);
            start = end;
        }
        held.bytes.clear();
        server.spare = held;
        self.drain_loopback(now, fx);
    }
}

/// Input and output of the state machines.
impl NameHost {
    /// Passes an input to the NetBT client, if there is one.
    #[inline]
    pub fn handle_netbt(&mut self, input: NbtInput<'_>, now: Now, fx: &mut impl Effects) {
        self.step_netbt(input, now, fx);
        self.drain_loopback(now, fx);
    }

    /// Passes an input to the WINS server, if it is running.
    #[inline]
    pub fn handle_wins(&mut self, input: WinsInput<'_>, now: Now, fx: &mut impl Effects) {
        self.step_wins(input, now, fx);
        self.drain_loopback(now, fx);
    }

    #[inline]
    fn step_netbt(&mut self, input: NbtInput<'_>, now: Now, fx: &mut impl Effects) {
        let Some(netbt) = &mut self.netbt else { return };
        let mut out = fx.scratch().netbt.take();
        netbt.handle(input, now, &mut out);
        self.netbt_outputs(out, fx);
    }

    #[inline]
    fn step_wins(&mut self, input: WinsInput<'_>, now: Now, fx: &mut impl Effects) {
        let Some(server) = &mut self.server else { return };
        let mut out = fx.scratch().wins.take();
        server.wins.handle(input, now, &mut out);
        self.wins_outputs(out, fx);
    }

    fn netbt_outputs(&mut self, out: Box<Outbox<NbtOutput>>, fx: &mut impl Effects) {
        for item in &out.items {
            if let (Some(server), &NbtOutput::Send { to, bytes }) = (&mut self.server, item) {
                if to == SocketAddrV4::new(server.address, PORT) {
                    server.loopback.push(LoopbackPacket::ToServer(out.bytes(bytes).to_vec()));
                    continue;
                }
                server.fold(DigestTag::Datagram, 0, to, out.bytes(bytes));
            }
            fx.netbt(item, &out);
        }
        fx.scratch().netbt.put_back(out);
    }

    fn wins_outputs(&mut self, out: Box<Outbox<WinsOutput>>, fx: &mut impl Effects) {
        let server = self.server_mut();
        for (i, item) in out.items.iter().enumerate() {
            match *item {
                WinsOutput::Send { to, bytes, after_commit } => {
                    let bytes = out.bytes(bytes);
                    if after_commit && server.holds_answers && server.submitted > server.durable {
                        server.hold(to, bytes);
                    } else {
                        server.deliver(to, bytes, fx);
                    }
                }
                WinsOutput::Multicast { to, ttl, bytes } => fx.multicast(to, ttl, out.bytes(bytes)),
                WinsOutput::Backup(reason) => fx.backup(reason),
                WinsOutput::Store(ref op) => {
                    server.submitted += 1;
                    server.fold_store(op, &out);
                    // The server reports a change of state directly after its store operation.
                    let transition = match out.items.get(i + 1) {
                        Some(WinsOutput::Observe(Observation::State { before, after, .. })) => {
                            Some(RecordTransition { before: *before, after: *after })
                        }
                        _ => None,
                    };
                    fx.store(op, &out, transition);
                }
                WinsOutput::Undo(ref op) => fx.undo(op, &out),
                WinsOutput::Observe(ref observation) => fx.observe(observation),
                WinsOutput::Connect { stream, to } => {
                    server.fold(DigestTag::Connect, u64::from(stream.0), to, &[]);
                    fx.connect(stream, to);
                }
                WinsOutput::StreamSend { stream, bytes } => {
                    let bytes = out.bytes(bytes);
                    server.fold(DigestTag::StreamSend, u64::from(stream.0), NO_ADDRESS, bytes);
                    fx.stream_send(stream, bytes);
                }
                WinsOutput::ProcessRecords(count) => fx.process_records(count),
                WinsOutput::StreamClose { stream } => {
                    server.fold(DigestTag::StreamClose, u64::from(stream.0), NO_ADDRESS, &[]);
                    fx.stream_close(stream);
                }
            }
        }
        fx.scratch().wins.put_back(out);
    }

    /// Delivers packets between the host and its own server until none is left.
    #[inline]
    fn drain_loopback(&mut self, now: Now, fx: &mut impl Effects) {
        while let Some(server) = &mut self.server
            && !server.loopback.is_empty()
        {
            let address = server.address;
            for packet in std::mem::take(&mut server.loopback) {
                match packet {
                    LoopbackPacket::ToServer(bytes) => {
                        let from = SocketAddrV4::new(address, LOOPBACK_PORT);
                        self.step_wins(WinsInput::Datagram { from, bytes: &bytes }, now, fx);
                    }
                    LoopbackPacket::ToHost(bytes) => {
                        let from = SocketAddrV4::new(address, PORT);
                        let input = NbtInput::Datagram { from, broadcast: false, bytes: &bytes };
                        self.step_netbt(input, now, fx);
                    }
                }
            }
        }
    }
}

impl HostedWins {
    /// Delivers a datagram of the server, either to the host's own NetBT or to the network.
    fn deliver(&mut self, to: SocketAddrV4, bytes: &[u8], fx: &mut impl Effects) {
        if *to.ip() == self.address && (to.port() == LOOPBACK_PORT || is_request(bytes)) {
            return self.loopback.push(LoopbackPacket::ToHost(bytes.to_vec()));
        }
        self.send(to, bytes, fx);
    }

    fn send(&mut self, to: SocketAddrV4, bytes: &[u8], fx: &mut impl Effects) {
        self.fold(DigestTag::Datagram, 0, to, bytes);
        fx.send(to, bytes);
    }

    /// Holds a response until all operations submitted so far are durable.
    fn hold(&mut self, to: SocketAddrV4, bytes: &[u8]) {
        let is_in_flight = self.in_flight.is_some_and(|ticket| self.submitted <= ticket);
        let held = if is_in_flight { &mut self.waiting } else { &mut self.gathering };
        held.bytes.extend_from_slice(bytes);
        held.answers.push(HeldAnswer { to, end: held.bytes.len() });
    }

    /// Adds an output to the digest, if one is kept. `number` is a stream ID, an owner, or else 0.
    #[inline]
    fn fold(&mut self, tag: DigestTag, number: u64, to: SocketAddrV4, bytes: &[u8]) {
        if let Some(digest) = &mut self.digest {
            digest.fold((tag as u64) << 32 | number);
            digest.fold(u64::from(to.ip().to_bits()) << 16 | u64::from(to.port()));
            digest.fold_bytes(bytes);
        }
    }

    fn fold_store(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        let (tag, owner, bytes): (DigestTag, u32, &[u8]) = match *op {
            StoreOp::Put { record } => (DigestTag::Put, 0, out.bytes(record)),
            StoreOp::Delete { key } => (DigestTag::Delete, 0, out.bytes(key)),
            StoreOp::OwnerMaximum { owner, version } => {
                (DigestTag::OwnerMaximum, owner.0.into(), &version.0.to_be_bytes())
            }
            StoreOp::ForgetOwner { owner } => (DigestTag::ForgetOwner, owner.0.into(), &[]),
            StoreOp::ReserveVersions { upto } => {
                (DigestTag::ReserveVersions, 0, &upto.0.to_be_bytes())
            }
            StoreOp::Schedule(schedule) => {
                (DigestTag::Schedule, 0, &schedule.numbers().map(u64::to_be_bytes).concat())
            }
        };
        self.fold(tag, owner.into(), NO_ADDRESS, bytes);
    }
}

/// Returns whether a name service packet is a request rather than a response. Only the response bit
/// is checked, so this is meant for packets that this host composed.
pub fn is_request(bytes: &[u8]) -> bool {
    bytes.get(2).is_some_and(|flags| flags & 0x80 == 0)
}
