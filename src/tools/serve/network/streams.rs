//! TCP streams: accepting, reading, writing, and disconnecting peers that stall.
//!
//! Each stream has one buffer of unsent bytes. A stream is closed if the buffer exceeds
//! [`OUT_BYTES_MAX`], if sending makes no progress for [`STALL_MAX`], if a partly received message
//! makes no progress for as long, or if a message falls below the minimum rate of [`Pace`].
//! Streams of non-partners are also closed when idle. The host learns why a stream has ended.
//!
//! Peers that are not replication partners share a fixed number of streams and a fixed amount of
//! memory. At either limit, the least recently active of their streams is closed.
//!
//! The event loop knows a stream by its *slot*, from which the poll token is derived, and the host
//! knows it by its `StreamId`. Slots are reused. A stream that the host closes loses its ID at
//! once, but keeps its slot until its output is sent. Any read, write or eviction can empty a slot,
//! so look the stream up again after each. Events for the host are queued in `pending_events`.

use super::sockets;
use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Registry, Token};
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, SocketAddrV4};
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_netbios::wins::{StreamEnd, StreamId};
use winstorm_wins_common::input::HostInput;
use winstorm_wins_common::pace::Pace;

/// Maximum number of open streams. The WINS server itself keeps fewer associations.
pub(crate) const STREAMS_MAX: usize = 320;
/// Maximum number of accepted streams per partner. Partners use only a few.
const STREAMS_PER_PARTNER_MAX: usize = 32;
/// Maximum number of buffered outgoing bytes per stream: twice the longest replication message.
const OUT_BYTES_MAX: usize = 32 << 20;
/// Maximum number of buffered outgoing bytes of all non-partners together. The longest replication
/// response fits.
const NON_PARTNER_OUT_BYTES_MAX: usize = 16 << 20;
/// Maximum length in bytes of an unsolicited message from a non-partner. Requests are shorter than
/// 50 bytes, and an update notification takes 24 bytes per owner.
const NON_PARTNER_MESSAGE_LEN_MAX: u64 = 4096;
/// The number of bytes after which no further message is read from a peer that may not replicate.
/// Starting an association and being refused takes about 100 bytes.
const UNADMITTED_BYTES_MAX: usize = 512;
/// Size in bytes of the kernel's send and receive buffers for a non-partner.
const NON_PARTNER_SOCKET_BYTES: usize = 128 << 10;
/// The time after which a stalled stream is closed. A stream is stalled while the peer accepts none
/// of the pending bytes, or sends no more of a partly received message.
const STALL_MAX: SimDuration = SimDuration::from_secs(60);
/// The time after which an idle stream is closed if the peer is not a replication partner. Partners
/// are exempt, because they keep their associations open (MS-WINSRA 3.1.5.1).
const NON_PARTNER_IDLE_MAX: SimDuration = SimDuration::from_mins(5);
/// Size of the length prefix of a message, in bytes.
const LENGTH_LEN: usize = 4;

/// Limits on the streams accepted from peers that are not replication partners.
#[derive(Copy, Clone, Debug)]
pub(crate) struct SharedLimits {
    /// Maximum number of streams from all such peers together.
    pub(crate) total: usize,
    /// Maximum number of streams from one address.
    pub(crate) per_peer: usize,
}

/// The reason why an incoming connection was rejected.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum RejectReason {
    TooManyOfPeer,
    TooMany,
}

/// The address of a connecting peer, with the new stream or the reason for rejecting it.
pub(crate) type AcceptOutcome = (Ipv4Addr, Result<StreamId, RejectReason>);

/// The stage in the life of a stream.
#[derive(Copy, Clone, PartialEq, Debug)]
enum StreamState {
    /// An outgoing connection is not established yet. Output is only buffered.
    Connecting,
    Open,
    /// The host has closed the stream. Pending bytes are still sent, but nothing is read.
    Closing,
}

/// The side that opened a stream.
enum Origin {
    /// The peer connected to this server.
    Accepted { partner: bool },
    /// This server connects to the peer, which is then treated as a partner.
    Outgoing,
}

#[derive(Debug)]
struct PeerStream {
    id: StreamId,
    socket: TcpStream,
    peer: Ipv4Addr,
    partner: bool,
    /// Whether the host has asked the peer for a message that may be long.
    long_message_expected: bool,
    /// The number of bytes that the peer may still send, if it may not replicate.
    allowance: Option<usize>,
    state: StreamState,
    /// The output. Bytes that have been sent stay until all are sent, and count towards the limits.
    out: Vec<u8>,
    /// Offset of the first unsent byte in `out`.
    out_at: usize,
    inbound: InboundFraming,
    /// The last time at which the socket accepted outgoing bytes, or at which no bytes were waiting
    /// to be sent.
    last_write: SimTime,
    /// The last time that bytes arrived.
    last_read: SimTime,
}

/// Tracks how much of the current incoming message is outstanding.
#[derive(Debug, Default)]
struct InboundFraming {
    length: [u8; LENGTH_LEN],
    /// The number of bytes of the length prefix that have arrived.
    prefix_received: usize,
    /// The number of bytes of the message body that have not arrived.
    body_left: u64,
    /// The rate at which the message arrives.
    pace: Pace,
}

/// The table of all open streams.
#[derive(Debug)]
pub(crate) struct StreamTable {
    registry: Registry,
    /// The poll token of slot 0.
    first_token: usize,
    slots: Vec<Option<PeerStream>>,
    /// The slot of each stream that the host has not closed.
    by_id: SortedMap<StreamId, usize>,
    /// The number of accepted connections, from which their IDs are derived. It wraps around.
    accepted: u32,
    /// The number of streams that were closed to enforce a limit. The caller may reset it.
    pub(crate) evicted: u64,
    /// The stream events that wait to be delivered to the host, such as an established or lost
    /// connection. No event is queued when the host itself closes a stream.
    pub(crate) pending_events: Vec<HostInput<'static>>,
}

impl StreamTable {
    pub(crate) fn new(registry: Registry, first_token: usize) -> StreamTable {
        let (slots, by_id, pending_events) = Default::default();
        StreamTable { registry, first_token, slots, by_id, accepted: 0, evicted: 0, pending_events }
    }

    /// Returns the number of streams, without those that are closing.
    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns `true` if there are no streams, not even ones that are closing.
    pub(crate) fn is_empty(&self) -> bool {
        self.slots.iter().all(Option::is_none)
    }

    /// Returns the slot for `token`, or `None` if the token does not belong to a stream.
    pub(crate) fn slot_of(&self, token: Token) -> Option<usize> {
        token.0.checked_sub(self.first_token).filter(|&slot| slot < self.slots.len())
    }

    /// Accepts one connection. Returns `None` if none is pending or the OS cannot accept it now.
    pub(crate) fn accept(
        &mut self,
        listener: &TcpListener,
        is_partner: impl FnOnce(Ipv4Addr) -> bool,
        shared: SharedLimits,
        now: SimTime,
    ) -> Option<AcceptOutcome> {
        let (socket, from) = loop {
            match listener.accept() {
                Ok(accepted) => break accepted,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::ConnectionAborted => {}
                Err(_) => return None,
            }
        };
        let SocketAddr::V4(from) = from else { return None };
        let peer = *from.ip();
        let of_peer = |stream: &&PeerStream| stream.peer == peer && !stream.id.is_outgoing();
        let partner = is_partner(peer);
        // This limit is checked first, so that a peer that exceeds it evicts no other stream.
        let per_peer = if partner { STREAMS_PER_PARTNER_MAX } else { shared.per_peer };
        if self.slots.iter().flatten().filter(of_peer).count() >= per_peer {
            return Some((peer, Err(RejectReason::TooManyOfPeer)));
        }
        if !partner && self.non_partners().count() >= shared.total {
            self.evict_least_active(|_| true, "too many connections are open");
        }
        if self.by_id.len() >= STREAMS_MAX {
            return Some((peer, Err(RejectReason::TooMany)));
        }
        let options = socket2::SockRef::from(&socket);
        sockets::prepare(&options);
        if !partner {
            // If these calls fail, the system's own limits apply.
            let _ = options.set_send_buffer_size(NON_PARTNER_SOCKET_BYTES);
            let _ = options.set_recv_buffer_size(NON_PARTNER_SOCKET_BYTES);
        }
        // The mask keeps the ID out of the range of outgoing streams.
        let id = StreamId(self.accepted & (StreamId::OUTGOING.0 - 1));
        self.accepted = self.accepted.wrapping_add(1);
        let added = self.add(id, socket, peer, Origin::Accepted { partner }, now);
        Some((peer, added.map(|()| id).map_err(|_| RejectReason::TooMany)))
    }

    /// Returns the streams of non-partners, including those that are closing, with their slots.
    fn non_partners(&self) -> impl Iterator<Item = (usize, &PeerStream)> {
        let slots = self.slots.iter().enumerate();
        let streams = slots.filter_map(|(slot, stream)| Some((slot, stream.as_ref()?)));
        streams.filter(|(_, stream)| !stream.partner)
    }

    /// Closes the least recently active `eligible` stream of a non-partner. Returns `false` if
    /// there is none.
    fn evict_least_active(&mut self, eligible: fn(&PeerStream) -> bool, why: &str) -> bool {
        let candidates = self.non_partners().filter(|(_, stream)| eligible(stream));
        let oldest = candidates.min_by_key(|(_, stream)| stream.last_active());
        let Some((slot, _)) = oldest else { return false };
        self.evict(slot, why);
        true
    }

    /// Closes streams of non-partners until `length` more bytes fit in their shared limit for
    /// unread responses, or none of them has any.
    fn make_room_for(&mut self, length: usize) {
        loop {
            let buffered: usize = self.non_partners().map(|(_, stream)| stream.out.len()).sum();
            if buffered + length <= NON_PARTNER_OUT_BYTES_MAX {
                return;
            }
            let has_unread = |stream: &PeerStream| !stream.out.is_empty();
            if !self.evict_least_active(has_unread, "too many responses are unread") {
                return;
            }
        }
    }

    fn evict(&mut self, slot: usize, why: &str) {
        if let Some(PeerStream { peer, .. }) = &self.slots[slot] {
            tracing::warn!(%peer, "closed a connection: {why}");
            self.evicted += 1;
            self.end(slot, StreamEnd::Local);
        }
    }

    /// Starts an outgoing connection. If the attempt fails immediately, a `StreamClosed` event is
    /// queued in `pending_events`.
    pub(crate) fn connect(
        &mut self,
        id: StreamId,
        local: Ipv4Addr,
        to: SocketAddrV4,
        now: SimTime,
    ) {
        let begun = sockets::connect(local, to)
            .and_then(|socket| self.add(id, socket, *to.ip(), Origin::Outgoing, now));
        if let Err(error) = begun {
            let reason = end_of(&error);
            if reason == StreamEnd::Local {
                tracing::warn!(peer = %to.ip(), "cannot open a connection: {error}");
            }
            self.pending_events.push(HostInput::StreamClosed { stream: id, reason });
        }
    }

    /// Registers `socket` for polling, and stores the new stream in the first free slot.
    fn add(
        &mut self,
        id: StreamId,
        mut socket: TcpStream,
        peer: Ipv4Addr,
        origin: Origin,
        now: SimTime,
    ) -> io::Result<()> {
        let slot = self.slots.iter().position(Option::is_none).unwrap_or(self.slots.len());
        let token = Token(self.first_token + slot);
        self.registry.register(&mut socket, token, Interest::READABLE | Interest::WRITABLE)?;
        let (state, partner) = match origin {
            Origin::Accepted { partner } => (StreamState::Open, partner),
            Origin::Outgoing => (StreamState::Connecting, true),
        };
        let stream = PeerStream {
            id,
            socket,
            peer,
            partner,
            long_message_expected: false,
            allowance: None,
            state,
            out: Vec::new(),
            out_at: 0,
            inbound: InboundFraming::default(),
            last_write: now,
            last_read: now,
        };
        if slot == self.slots.len() {
            self.slots.push(None);
        }
        self.slots[slot] = Some(stream);
        self.by_id.insert(id, slot);
        Ok(())
    }

    /// Handles a writable socket: completes a pending connection and sends buffered bytes.
    pub(crate) fn writable(&mut self, slot: usize, now: SimTime) {
        let Some(stream) = self.slots[slot].as_mut() else { return };
        if stream.state == StreamState::Connecting {
            if let Ok(Some(error)) = stream.socket.take_error() {
                return self.end(slot, end_of(&error));
            }
            // A socket without a peer address is still connecting.
            if stream.socket.peer_addr().is_err() {
                return;
            }
            stream.state = StreamState::Open;
            stream.last_write = now;
            self.pending_events.push(HostInput::StreamConnected { stream: stream.id });
        }
        self.flush(slot, now);
    }

    /// Like [`StreamTable::read`], but for the replication protocol.
    ///
    /// A read never continues past the end of a message, and the next message is not read until the
    /// socket has accepted all pending output. A peer that does not read therefore has at most one
    /// response buffered. The stream of a non-partner is closed if it announces a long message.
    pub(crate) fn read_message(
        &mut self,
        slot: usize,
        buffer: &mut [u8],
        now: SimTime,
    ) -> Option<(StreamId, usize)> {
        let stream = self.slots[slot].as_ref()?;
        let InboundFraming { prefix_received, body_left, .. } = stream.inbound;
        let is_between_messages = !stream.inbound.is_partial();
        if !stream.out.is_empty() && is_between_messages {
            return None;
        }
        let may_be_long = stream.partner || stream.long_message_expected;
        if body_left > NON_PARTNER_MESSAGE_LEN_MAX && !may_be_long {
            self.evict(slot, "the message is too long for a peer that is not a partner");
            return None;
        }
        if stream.allowance == Some(0) && is_between_messages {
            self.evict(slot, "too many messages from a peer that may not replicate");
            return None;
        }
        let outstanding =
            if body_left > 0 { body_left as usize } else { LENGTH_LEN - prefix_received };
        let wanted = outstanding.min(buffer.len());
        self.read(slot, &mut buffer[..wanted], now)
    }

    /// Limits a stream to a few messages, because its peer may not replicate.
    pub(crate) fn restrict(&mut self, id: StreamId) {
        if let Some(stream) = self.by_id.get(&id).and_then(|&slot| self.slots[slot].as_mut()) {
            stream.allowance = Some(UNADMITTED_BYTES_MAX);
        }
    }

    /// Allows long messages on a stream, because the host has requested records from the peer.
    pub(crate) fn expect_long_message(&mut self, id: StreamId) {
        if let Some(stream) = self.by_id.get(&id).and_then(|&slot| self.slots[slot].as_mut()) {
            stream.long_message_expected = true;
        }
    }

    /// Reads once from a stream. Returns the stream's ID and the number of bytes read, or `None` if
    /// no data is available.
    fn read(&mut self, slot: usize, buffer: &mut [u8], now: SimTime) -> Option<(StreamId, usize)> {
        loop {
            let stream =
                self.slots[slot].as_mut().filter(|stream| stream.state == StreamState::Open)?;
            match stream.socket.read(buffer) {
                Ok(0) => self.end(slot, StreamEnd::ByPeer),
                Ok(count) => {
                    stream.last_read = now;
                    stream.allowance = stream.allowance.map(|left| left.saturating_sub(count));
                    stream.inbound.advance(&buffer[..count], now);
                    return Some((stream.id, count));
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return None,
                Err(error) => self.end(slot, end_of(&error)),
            }
        }
    }

    /// Sends `bytes`, buffering whatever the socket does not accept yet.
    pub(crate) fn send(&mut self, id: StreamId, bytes: &[u8], now: SimTime) {
        // The peer may have closed the stream before the host has learned of it.
        let Some(&slot) = self.by_id.get(&id) else { return };
        if self.slots[slot].as_ref().is_some_and(|stream| !stream.partner) {
            self.make_room_for(bytes.len());
        }
        // Making room may have evicted this very stream.
        let Some(stream) = self.slots[slot].as_mut() else { return };
        if stream.out.is_empty() {
            stream.last_write = now;
        }
        if stream.out.len() + bytes.len() > OUT_BYTES_MAX {
            return self.evict(slot, "the peer does not read its responses");
        }
        stream.out.extend_from_slice(bytes);
        self.flush(slot, now);
    }

    /// Writes as much output as the socket accepts. Removes a closing stream once all is sent.
    fn flush(&mut self, slot: usize, now: SimTime) {
        let Some(stream) = self.slots[slot].as_mut() else { return };
        if stream.state == StreamState::Connecting {
            return;
        }
        while stream.out_at < stream.out.len() {
            match stream.socket.write(&stream.out[stream.out_at..]) {
                Ok(count) => {
                    stream.out_at += count;
                    stream.last_write = now;
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(error) => return self.end(slot, end_of(&error)),
            }
        }
        // Release the memory, so that an idle stream does not keep the size of its last response.
        stream.out = Vec::new();
        stream.out_at = 0;
        if stream.state == StreamState::Closing {
            self.remove(slot);
        }
    }

    /// Closes a stream on behalf of the host. Pending bytes are still sent.
    pub(crate) fn close(&mut self, id: StreamId, now: SimTime) {
        let Some(slot) = self.by_id.remove(&id) else { return };
        let Some(stream) = self.slots[slot].as_mut() else { return };
        if stream.state == StreamState::Connecting {
            // A stream that never connected cannot send its pending bytes.
            self.remove(slot);
        } else {
            stream.state = StreamState::Closing;
            self.flush(slot, now);
        }
    }

    /// Removes a stream that has ended or is being aborted, and queues an event unless the host
    /// closed it.
    fn end(&mut self, slot: usize, reason: StreamEnd) {
        if let Some(stream) =
            self.remove(slot).filter(|stream| stream.state != StreamState::Closing)
        {
            self.pending_events.push(HostInput::StreamClosed { stream: stream.id, reason });
        }
    }

    /// Empties `slot` and shuts its socket down, without telling the host.
    fn remove(&mut self, slot: usize) -> Option<PeerStream> {
        let mut stream = self.slots[slot].take()?;
        // These calls can fail if the peer has reset the connection; the socket is dropped anyway.
        // Closing a socket that has unread input would reset the connection and lose the output.
        let _ = stream.socket.read(&mut [0; NON_PARTNER_MESSAGE_LEN_MAX as usize]);
        let _ = self.registry.deregister(&mut stream.socket);
        let _ = stream.socket.shutdown(Shutdown::Both);
        if self.by_id.get(&stream.id) == Some(&slot) {
            self.by_id.remove(&stream.id);
        }
        Some(stream)
    }

    /// Closes stalled streams. Returns the peer address and the reason for each.
    pub(crate) fn close_stalled(&mut self, now: SimTime) -> Vec<(Ipv4Addr, &'static str)> {
        let mut closed = Vec::new();
        for slot in 0..self.slots.len() {
            // The system reports a socket as writable only once much of its buffer is free, which
            // can take minutes on a slow line. A write shows whether the peer takes any bytes.
            self.flush(slot, now);
            let Some(stream) = self.slots[slot].as_ref() else { continue };
            if let Some((reason, why)) = stream.stall_reason(now) {
                closed.push((stream.peer, why));
                self.end(slot, reason);
            }
        }
        closed
    }
}

/// Returns the way in which `error` has ended a stream.
fn end_of(error: &io::Error) -> StreamEnd {
    use ErrorKind::*;
    match error.kind() {
        ConnectionRefused => StreamEnd::Refused,
        TimedOut | HostUnreachable | NetworkUnreachable | NetworkDown => StreamEnd::TimedOut,
        ConnectionReset | ConnectionAborted | BrokenPipe | NotConnected => StreamEnd::ByPeer,
        _ => StreamEnd::Local,
    }
}

impl PeerStream {
    fn last_active(&self) -> SimTime {
        self.last_read.max(self.last_write)
    }

    /// Returns why the stream must be closed, if it must: for the host, and as text for the log.
    fn stall_reason(&self, now: SimTime) -> Option<(StreamEnd, &'static str)> {
        let since = |at: SimTime| now.since(at);
        let waiting = self.out_at < self.out.len() || self.state != StreamState::Open;
        if waiting && since(self.last_write) > STALL_MAX {
            let why = match self.state {
                StreamState::Connecting => "did not answer the connection request",
                StreamState::Open | StreamState::Closing => "stopped reading",
            };
            return Some((StreamEnd::TimedOut, why));
        }
        if self.inbound.is_partial() && self.state == StreamState::Open {
            if since(self.last_read) > STALL_MAX {
                return Some((StreamEnd::TimedOut, "stopped in the middle of a message"));
            }
            if self.inbound.pace.is_too_slow(now) {
                return Some((StreamEnd::TooSlow, "sent a message too slowly"));
            }
        }
        let idle = !self.partner && since(self.last_active()) > NON_PARTNER_IDLE_MAX;
        idle.then_some((StreamEnd::Local, "was idle and is not a partner"))
    }
}

impl InboundFraming {
    /// Advances through `bytes`, tracking the message boundaries.
    fn advance(&mut self, mut bytes: &[u8], now: SimTime) {
        while !bytes.is_empty() {
            if self.body_left > 0 {
                let taken = self.body_left.min(bytes.len() as u64);
                self.body_left -= taken;
                self.pace.add(taken as usize, now);
                bytes = &bytes[taken as usize..];
                continue;
            }
            if self.prefix_received == 0 {
                self.pace = Pace::new(now);
            }
            self.length[self.prefix_received] = bytes[0];
            self.prefix_received += 1;
            bytes = &bytes[1..];
            if self.prefix_received == LENGTH_LEN {
                self.prefix_received = 0;
                self.body_left = u64::from(u32::from_be_bytes(self.length));
            }
        }
    }

    fn is_partial(&self) -> bool {
        self.prefix_received > 0 || self.body_left > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    use mio::Poll;
    use std::net::TcpStream as Peer;

    const PEER: Ipv4Addr = Ipv4Addr::LOCALHOST;

    /// Returns a table with one accepted stream, and the peer's end of that stream.
    fn accepted(partner: bool) -> (Poll, StreamTable, Peer) {
        let poll = Poll::new().expect("a queue");
        let listener = sockets::replication_socket(SocketAddrV4::new(PEER, 0)).expect("a port");
        let at = listener.local_addr().expect("bound");
        let mut table = StreamTable::new(poll.registry().try_clone().expect("a copy"), 4);
        let peer = Peer::connect(at).expect("connected");
        let mut taken = None;
        while taken.is_none() {
            taken = table.accept(
                &listener,
                |_| partner,
                SharedLimits { total: 1, per_peer: 1 },
                SimTime(1),
            );
        }
        assert_eq!(taken, Some((PEER, Ok(StreamId(0)))));
        (poll, table, peer)
    }

    /// Reads until data arrives or the stream ends.
    fn read(table: &mut StreamTable, now: SimTime) {
        while table.read(0, &mut [0; 64], now).is_none() && table.pending_events.is_empty() {}
    }

    #[test]
    fn a_stalled_partial_message_closes_the_stream() {
        let (_poll, mut table, mut peer) = accepted(true);
        peer.write_all(&[0, 0, 0, 9, 1]).expect("sent");
        read(&mut table, SimTime(2));
        assert!(table.close_stalled(SimTime(2) + STALL_MAX).is_empty());
        let closed = table.close_stalled(SimTime(3) + STALL_MAX);
        assert_eq!(closed, [(PEER, "stopped in the middle of a message")]);
        let (stream, reason) = (StreamId(0), StreamEnd::TimedOut);
        assert_eq!(table.pending_events, [HostInput::StreamClosed { stream, reason }]);
    }

    #[test]
    fn a_message_may_take_any_time_unless_it_falls_below_the_minimum_rate() {
        let (_poll, mut table, mut peer) = accepted(true);
        peer.write_all(&[0, 0x10, 0, 0]).expect("sent");
        let mut now = SimTime(2);
        read(&mut table, now);
        let mut send_after_50_s = |length: usize| {
            now += SimDuration::from_secs(50);
            peer.write_all(&vec![7; length]).expect("sent");
            let mut left = length;
            while left > 0 {
                left -= table.read(0, &mut [0; 4096], now).map_or(0, |(_, count)| count);
            }
            table.close_stalled(now)
        };
        for _ in 0..30 {
            assert_eq!(send_after_50_s(8_000), []);
        }
        assert_eq!([1, 1].map(&mut send_after_50_s), [[], []]);
        assert_eq!(send_after_50_s(1), [(PEER, "sent a message too slowly")]);
    }

    #[test]
    fn a_connection_that_never_opens_is_not_blamed_on_reading() {
        let (_poll, mut table, _peer) = accepted(true);
        // A real connection on the loopback interface would open at once.
        table.slots[0].as_mut().expect("a stream").state = StreamState::Connecting;
        let closed = table.close_stalled(SimTime(2) + STALL_MAX);
        assert_eq!(closed, [(PEER, "did not answer the connection request")]);
    }

    #[test]
    fn only_partners_may_stay_idle() {
        for partner in [true, false] {
            let (_poll, mut table, _peer) = accepted(partner);
            let closed = table.close_stalled(SimTime(2) + NON_PARTNER_IDLE_MAX);
            assert_eq!(closed.is_empty(), partner);
        }
    }

    #[test]
    fn a_peer_that_never_reads_is_disconnected() {
        let (_poll, mut table, _peer) = accepted(true);
        let much = vec![7; 1 << 20];
        for _ in 0..24 {
            table.send(StreamId(0), &much, SimTime(5));
        }
        assert!(table.close_stalled(SimTime(5) + STALL_MAX).is_empty());
        // The buffers of the system take some more bytes at first.
        let mut checks = (1..10).map(|n| table.close_stalled(SimTime(5 + n) + STALL_MAX * n));
        assert_eq!(checks.find(|closed| !closed.is_empty()), Some(vec![(PEER, "stopped reading")]));
    }

    #[test]
    fn the_next_request_waits_for_the_last_response() {
        let (_poll, mut table, mut peer) = accepted(true);
        peer.write_all(&[0, 0, 0, 1, 7, 0, 0, 0, 1, 8]).expect("sent");
        let next = |table: &mut StreamTable| table.read_message(0, &mut [0; 64], SimTime(2));
        while next(&mut table).is_none() {}
        assert_eq!(next(&mut table), Some((StreamId(0), 1)));
        table.send(StreamId(0), &vec![7; 24 << 20], SimTime(2));
        assert_eq!(next(&mut table), None);
    }

    #[test]
    fn a_non_partner_may_send_a_long_message_only_on_request() {
        for requested in [true, false] {
            let (_poll, mut table, mut peer) = accepted(false);
            if requested {
                table.expect_long_message(StreamId(0));
            }
            peer.write_all(&[0, 1, 0, 0, 7]).expect("sent");
            while table.read_message(0, &mut [0; 64], SimTime(2)).is_none() {}
            assert_eq!(table.read_message(0, &mut [0; 64], SimTime(2)).is_some(), requested);
            assert_eq!(table.is_empty(), !requested);
        }
    }

    #[test]
    fn a_message_is_partial_until_its_last_byte_arrives() {
        let mut inbound = InboundFraming::default();
        let message = [0, 0, 0, 3, 7, 7, 7];
        for cut in 1..message.len() {
            inbound.advance(&message[..cut], SimTime(1));
            assert!(inbound.is_partial(), "{cut} bytes");
            inbound.advance(&message[cut..], SimTime(2));
            assert!(!inbound.is_partial(), "{cut} bytes and the rest");
        }
        inbound.advance(&[0, 0, 0, 1, 9, 0xFF, 0xFF, 0xFF, 0xFF, 1], SimTime(5));
        assert!(inbound.is_partial());
    }
}
