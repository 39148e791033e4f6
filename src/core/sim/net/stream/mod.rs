//! TCP, with the parameters of Windows or of Linux.
//!
//! A [`TcpStack`] is a sans-IO state machine that takes segments and produces segments and events.
//! It models the three-way handshake, refusal by reset, in-order delivery within a window, slow
//! start and congestion avoidance, retransmission with exponential backoff and a limit, delayed
//! acknowledgements, graceful close, keepalive and the reset of half-open connections.
//!
//! Not modelled: options (selective acknowledgements, timestamps, windows above 64 KB), CUBIC, urgent
//! data and half-closed streams. When the peer closes, buffered data is still sent and the local side
//! then closes too.
//!
//! A host that crashes loses its stack. The peer finds out when its next segment is answered with a
//! reset or, while the host is down, by timing out.

mod congestion;
mod connection;

use super::packet::{PacketHeader, TcpSegment, Transport};
use connection::{Connection, ConnectionFate};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{ByteRange, Limit, Outbox, SimDuration, SimTime, SortedMap, SortedSet};

/// The identifier of a stream within one stack. Identifiers are not reused unless the stack is
/// cleared.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TcpStreamId(pub u32);

/// The parameters of a TCP stack.
///
/// Where a field corresponds to a registry value under `Tcpip\Parameters`, its documentation names
/// that value (Q120642, Q170359).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct TcpConfig {
    /// The initial retransmission timeout, which doubles on each retry.
    ///
    /// Corresponds to the registry value `TcpInitialRTT`, whose default is 3 s.
    pub initial_rto: SimDuration,
    /// The minimum retransmission timeout once the round-trip time has been measured.
    pub rto_min: SimDuration,
    /// The maximum retransmission timeout.
    pub rto_max: SimDuration,
    /// The number of SYN retransmissions: `TcpMaxConnectRetransmissions`.
    ///
    /// NT 4.0 uses 3 and gives up after 3 + 6 + 12 + 24 = 45 s. Windows 2000 uses 2 (21 s).
    pub connect_retransmissions: u32,
    /// The number of SYN retransmissions after which the timeout does not double yet
    /// (`tcp_syn_linear_timeouts`, from Linux 6.5).
    pub linear_connect_retransmissions: u32,
    /// The probing of an idle connection, which a program has to request.
    pub keepalive: Option<Keepalive>,
    /// When a stream whose data goes unacknowledged times out.
    pub retransmission_limit: RetransmissionLimit,
    /// Whether the host notices that its ARP requests get no answer, and stops lengthening the
    /// timeout while an address is reported as unreachable (RFC 6069). Linux does both.
    pub detects_unreachable: bool,
    /// The number of duplicate acknowledgements that trigger a fast retransmit: `TcpMaxDupAcks`.
    pub duplicate_acks: u32,
    /// The time to wait before retrying a connection attempt that the peer refused. The attempt is
    /// retried up to `connect_retransmissions` times (Q175523), or never if this time is zero.
    pub refused_retry: SimDuration,
    /// The maximum time for which an acknowledgement waits to be piggybacked on data. Every second
    /// segment is acknowledged immediately.
    pub delayed_ack: SimDuration,
    /// The time for which a closed stream's ports remain in use.
    ///
    /// Corresponds to the registry value `TcpTimedWaitDelay`, whose default is 240 s.
    pub time_wait: SimDuration,
    /// The maximum segment size in bytes.
    pub segment_bytes_max: usize,
    /// The size of the congestion window at the start, and after an idle period, in segments.
    pub initial_segments: usize,
    /// The receive window: the number of unacknowledged bytes that the peer may have in flight.
    ///
    /// Corresponds to the registry value `TcpWindowSize`, whose default is 8,760 on Ethernet.
    pub window: u16,
}

/// The point at which a sender stops retransmitting data, and the stream times out.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RetransmissionLimit {
    /// After this many retransmissions: `TcpMaxDataRetransmissions`, whose default is 5.
    Count(u32),
    /// At the first timeout that comes this long after the first retransmission.
    Time(SimDuration),
}

/// The probing of a connection on which nothing is awaiting an acknowledgement (RFC 1122 4.2.3.6).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Keepalive {
    /// The time from the last segment received to the first probe.
    pub idle: SimDuration,
    /// The time for which each probe waits.
    pub interval: SimDuration,
    /// The number of unanswered probes after which the connection times out.
    pub probes: u32,
}

/// An output of a [`TcpStack`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StreamOutput {
    /// A segment to send.
    Segment {
        /// The IPv4 and TCP header fields.
        header: PacketHeader,
        /// The payload, stored in the same outbox.
        payload: ByteRange,
    },
    /// An event to report to the stream's user.
    Event(TcpStreamId, StreamEvent),
}

/// A buffer for the outputs of a [`TcpStack`].
pub(crate) type TcpOutbox = Outbox<StreamOutput>;

/// An event on a stream. After the [last](StreamEvent::is_last) one, the stream's id is no longer
/// valid.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StreamEvent {
    /// An outgoing connection was established.
    Connected,
    /// The peer is not listening on the port.
    Refused,
    /// A router or the host itself has reported that no host has the peer's address.
    Unreachable,
    /// An incoming connection was established. The fields are the peer's address and port, and the
    /// local port that accepted the connection.
    Opened(SocketAddrV4, u16),
    /// Data arrived, in order.
    Data(Box<[u8]>),
    /// The peer closed the stream and all its data has arrived. Locally buffered data is still
    /// sent.
    Closed,
    /// The remote host reset the stream because it has no record of the connection. The remote host
    /// may be the original peer or another host that has since taken its address.
    Reset,
    /// A SYN, data or keepalive probe went unacknowledged the configured number of times.
    TimedOut,
}

impl StreamEvent {
    /// Returns `true` if this is the final event of its stream.
    pub fn is_last(&self) -> bool {
        !matches!(self, StreamEvent::Connected | StreamEvent::Opened(..) | StreamEvent::Data(_))
    }
}

/// The TCP stack of one host.
#[derive(Clone, Debug)]
pub struct TcpStack {
    config: TcpConfig,
    listening: SortedSet<u16>,
    connections: SortedMap<TcpStreamId, Box<Connection>>,
    /// The streams, keyed by [`key_of_ends`].
    by_ends: SortedMap<u128, TcpStreamId>,
    /// The next deadline of each stream, ordered by time.
    due: Deadlines,
    next_id: u32,
    next_port: u16,
}

type Deadlines = SortedSet<(SimTime, TcpStreamId)>;

/// The position of the local port in a [`key_of_ends`].
const LOCAL_PORT_SHIFT: u32 = 80;

/// The ephemeral ports for outgoing connections (`MaxUserPort`).
const USER_PORTS: std::ops::RangeInclusive<u16> = 1025..=5000;

/// The limit that [`USER_PORTS`] puts on the outgoing connections of a host.
pub(crate) const USER_PORTS_LIMIT: Limit = Limit {
    max: (*USER_PORTS.end() - *USER_PORTS.start() + 1) as usize,
    unit: "ports for outgoing TCP connections",
    effect: "further connection attempts fail",
    source: Some("`MaxUserPort` of Windows NT"),
};

impl TcpConfig {
    /// The defaults of Windows NT 4.0.
    pub const NT40: TcpConfig = TcpConfig {
        initial_rto: SimDuration::from_secs(3),
        rto_min: SimDuration::from_millis(300),
        rto_max: SimDuration::from_secs(240),
        connect_retransmissions: 3,
        linear_connect_retransmissions: 0,
        keepalive: None,
        retransmission_limit: RetransmissionLimit::Count(5),
        detects_unreachable: false,
        duplicate_acks: 3,
        refused_retry: SimDuration::from_millis(500),
        delayed_ack: SimDuration::from_millis(200),
        time_wait: SimDuration::from_secs(240),
        segment_bytes_max: 1460,
        initial_segments: 2,
        window: 8760,
    };
    /// The defaults of Windows 2000 (Q224829 for the window).
    pub const W2K: TcpConfig = TcpConfig {
        connect_retransmissions: 2,
        duplicate_acks: 2,
        window: 17_520,
        ..TcpConfig::NT40
    };
    /// The defaults of Windows XP and Server 2003 on Gigabit Ethernet. Later versions get them too,
    /// although they can open the window further.
    pub const XP: TcpConfig = TcpConfig { window: 64_240, ..TcpConfig::W2K };
    /// The defaults of Linux 6.5 and later (tcp(7)). A connection attempt ends after 131 s.
    pub const LINUX: TcpConfig = TcpConfig {
        initial_rto: SimDuration::from_secs(1),
        // The nominal 200 ms, as measured with the rounding of the kernel's timers.
        rto_min: SimDuration::from_millis(210),
        rto_max: SimDuration::from_secs(120),
        connect_retransmissions: 10,
        linear_connect_retransmissions: 4,
        // The kernel derives this time from `tcp_retries2`, and does not count retransmissions.
        retransmission_limit: RetransmissionLimit::Time(SimDuration::from_millis(924_600)),
        detects_unreachable: true,
        refused_retry: SimDuration::ZERO,
        delayed_ack: SimDuration::from_millis(40),
        time_wait: SimDuration::from_secs(60),
        initial_segments: 10,
        window: 64_240,
        ..TcpConfig::NT40
    };
}

/// Returns the header of the reset segment with which a running host answers a segment that belongs
/// to no known stream. Hosts without a TCP stack answer in the same way.
///
/// Returns `None` if the received packet is not TCP or is itself a reset.
pub(crate) fn reset_for_unknown_stream(
    header: &PacketHeader,
    payload_len: usize,
) -> Option<PacketHeader> {
    let Transport::Tcp(segment) = header.transport else { return None };
    if segment.has(TcpSegment::RST) {
        return None;
    }
    let length = payload_len as u32
        + u32::from(segment.has(TcpSegment::SYN))
        + u32::from(segment.has(TcpSegment::FIN));
    let reset = if segment.has(TcpSegment::ACK) {
        let sequence = segment.acknowledgement;
        TcpSegment { sequence, acknowledgement: 0, flags: TcpSegment::RST, window: 0 }
    } else {
        let acknowledgement = segment.sequence.wrapping_add(length);
        let flags = TcpSegment::RST | TcpSegment::ACK;
        TcpSegment { sequence: 0, acknowledgement, flags, window: 0 }
    };
    Some(PacketHeader::tcp(header.destination, header.source, reset))
}

/// Packs the two ends of a stream into a number, which is faster to compare. The local port is the
/// most significant part, so that the streams on one port are adjacent.
fn key_of_ends(local: SocketAddrV4, remote: SocketAddrV4) -> u128 {
    let pack = |end: SocketAddrV4| u128::from(end.port()) << 32 | u128::from(end.ip().to_bits());
    pack(local) << (LOCAL_PORT_SHIFT - 32) | pack(remote)
}

/// Updates the time-ordered index of deadlines after `connection` has changed.
///
/// The index avoids scanning all streams for each segment. A scan would be too slow, because closed
/// streams linger for minutes.
fn update_deadline(due: &mut Deadlines, connection: &mut Connection) {
    let next = connection.next_deadline();
    let old = std::mem::replace(&mut connection.indexed_deadline, next);
    if old != next {
        old.map(|at| due.remove(&(at, connection.id)));
        next.map(|at| due.insert((at, connection.id)));
    }
}

impl TcpStack {
    /// Creates a stack with no streams and no listening ports.
    pub fn new(config: TcpConfig) -> TcpStack {
        TcpStack {
            config,
            listening: SortedSet::new(),
            connections: SortedMap::new(),
            by_ends: SortedMap::new(),
            due: SortedSet::new(),
            next_id: 0,
            next_port: *USER_PORTS.start(),
        }
    }

    /// Returns the parameters of the streams that have none of their own.
    pub(crate) fn config(&self) -> TcpConfig {
        self.config
    }

    /// Discards all streams and listening ports without notifying peers, as when a process exits.
    pub fn clear(&mut self) {
        *self = TcpStack::new(self.config);
    }

    /// Starts accepting connections on `port`.
    pub fn listen(&mut self, port: u16) {
        self.listening.insert(port);
    }

    /// Stops accepting connections on `port` and discards its streams without notifying the peers.
    pub fn stop_listening(&mut self, port: u16) {
        self.listening.remove(&port);
        let accepted = self.connections.values().filter(|c| c.local.port() == port);
        Vec::from_iter(accepted.map(|c| c.id)).into_iter().for_each(|id| self.forget(id));
    }

    /// Opens a stream to `remote`, with its own `config`. A `Connected`, `Refused`, `Unreachable` or
    /// `TimedOut` event follows.
    ///
    /// Returns `None` if every ephemeral port is in use.
    pub fn connect(
        &mut self,
        config: TcpConfig,
        local: Ipv4Addr,
        remote: SocketAddrV4,
        now: SimTime,
        out: &mut TcpOutbox,
    ) -> Option<TcpStreamId> {
        let port = self.take_free_port()?;
        let mut connection =
            self.new_connection(config, SocketAddrV4::new(local, port), remote, now);
        connection.send_syn(now, out);
        Some(self.insert(connection))
    }

    /// Returns the next ephemeral port that no stream uses.
    fn take_free_port(&mut self) -> Option<u16> {
        for _ in USER_PORTS {
            let port = self.next_port;
            self.next_port = if port == *USER_PORTS.end() { *USER_PORTS.start() } else { port + 1 };
            if !self.uses_port(port) {
                return Some(port);
            }
        }
        None
    }

    /// Queues `bytes` for sending. Returns `false` if the stream is not open.
    ///
    /// Any amount is accepted, as by a real `send` that waits for room in its buffer.
    #[must_use]
    pub fn send(
        &mut self,
        stream: TcpStreamId,
        bytes: &[u8],
        now: SimTime,
        out: &mut TcpOutbox,
    ) -> bool {
        let Some(connection) = self.connections.get_mut(&stream).filter(|c| c.is_open()) else {
            return false;
        };
        connection.send(bytes, now, out);
        update_deadline(&mut self.due, connection);
        true
    }

    /// Closes a stream gracefully once its buffered data is sent. No further events are reported
    /// for it, and data that still arrives is answered with a reset.
    pub fn close(&mut self, stream: TcpStreamId, now: SimTime, out: &mut TcpOutbox) {
        let Some(connection) = self.connections.get_mut(&stream) else { return };
        match connection.close(now, out) {
            ConnectionFate::Alive => update_deadline(&mut self.due, connection),
            ConnectionFate::Gone => self.forget(stream),
        }
    }

    /// Aborts a stream by sending a reset to the peer and discarding any buffered data.
    pub fn abort(&mut self, stream: TcpStreamId, out: &mut TcpOutbox) {
        if let Some(connection) = self.connections.get_mut(&stream) {
            connection.abort(out);
            self.forget(stream);
        }
    }

    /// Takes back the `buffer` of a [`StreamEvent::Data`], so that a long transfer does not allocate
    /// one for each segment.
    pub(crate) fn recycle(&mut self, stream: TcpStreamId, buffer: Box<[u8]>) {
        if buffer.len() == self.config.segment_bytes_max
            && let Some(connection) = self.connections.get_mut(&stream)
        {
            connection.spare = buffer;
        }
    }

    /// Discards a stream without notifying the peer.
    pub fn forget(&mut self, id: TcpStreamId) {
        if let Some(gone) = self.connections.remove(&id) {
            self.by_ends.remove(&key_of_ends(gone.local, gone.remote));
            gone.indexed_deadline.map(|at| self.due.remove(&(at, id)));
        }
    }

    fn insert(&mut self, mut connection: Connection) -> TcpStreamId {
        let id = connection.id;
        self.by_ends.insert(key_of_ends(connection.local, connection.remote), id);
        update_deadline(&mut self.due, &mut connection);
        self.connections.insert(id, Box::new(connection));
        id
    }

    fn uses_port(&self, port: u16) -> bool {
        let next = self.by_ends.range(u128::from(port) << LOCAL_PORT_SHIFT..).next();
        next.is_some_and(|(key, _)| key >> LOCAL_PORT_SHIFT == port.into())
    }

    /// Returns the local address and port of a stream, or `None` if the stream does not exist.
    pub fn local_end(&self, stream: TcpStreamId) -> Option<SocketAddrV4> {
        self.connections.get(&stream).map(|connection| connection.local)
    }

    /// Returns the number of bytes in the send buffer of a stream, or 0 if the stream does not exist.
    pub(crate) fn unacknowledged(&self, stream: TcpStreamId) -> usize {
        self.connections.get(&stream).map_or(0, |connection| connection.buffer.len())
    }

    /// Returns the number of streams. The count includes closed streams that are kept only to
    /// acknowledge late segments.
    #[cfg(test)]
    pub(crate) fn stream_count(&self) -> usize {
        self.connections.len()
    }

    /// Processes a segment that has arrived at the host.
    pub fn handle_segment(
        &mut self,
        header: &PacketHeader,
        payload: &[u8],
        now: SimTime,
        out: &mut TcpOutbox,
    ) {
        let segment = match header.transport {
            Transport::Tcp(segment) => segment,
            Transport::HostUnreachable { sequence, .. } => {
                return self.handle_unreachable(header, sequence, now, out);
            }
            Transport::Udp => return,
        };
        let is_syn = segment.has(TcpSegment::SYN) && !segment.has(TcpSegment::ACK);
        if let Some(&id) = self.by_ends.get(&key_of_ends(header.destination, header.source)) {
            let connection = self.connections.get_mut(&id).expect("`by_ends` lists only streams");
            let reuses_ports = connection.state == connection::TcpState::TimeWait && is_syn;
            if !reuses_ports {
                return match connection.handle(&segment, payload, now, out) {
                    ConnectionFate::Alive => update_deadline(&mut self.due, connection),
                    ConnectionFate::Gone => self.forget(id),
                };
            }
            // A new SYN may immediately reuse the ports of a stream in TIME-WAIT (RFC 1122
            // 4.2.2.13).
            self.forget(id);
        }
        if is_syn && self.listening.contains(&header.destination.port()) {
            let mut connection =
                self.new_connection(self.config, header.destination, header.source, now);
            connection.accept(&segment, now, out);
            self.insert(connection);
        } else if let Some(header) = reset_for_unknown_stream(header, payload.len()) {
            let payload = out.write(|_| ());
            out.push(StreamOutput::Segment { header, payload });
        }
    }

    /// Passes the report that a segment found no host to the segment's stream.
    fn handle_unreachable(
        &mut self,
        header: &PacketHeader,
        sequence: u32,
        now: SimTime,
        out: &mut TcpOutbox,
    ) {
        let ends = key_of_ends(header.destination, header.source);
        let Some(&id) = self.by_ends.get(&ends) else { return };
        let connection = self.connections.get_mut(&id).expect("`by_ends` lists only streams");
        match connection.handle_unreachable(sequence, now, out) {
            ConnectionFate::Alive => update_deadline(&mut self.due, connection),
            ConnectionFate::Gone => self.forget(id),
        }
    }

    fn new_connection(
        &mut self,
        config: TcpConfig,
        local: SocketAddrV4,
        remote: SocketAddrV4,
        now: SimTime,
    ) -> Connection {
        let id = TcpStreamId(self.next_id);
        self.next_id += 1;
        // RFC 793: derive the initial sequence number from a 4-microsecond clock, so that a
        // restarted host does not reuse numbers.
        let sequence = (now.nanos() / 4_000) as u32;
        let sequence = sequence.wrapping_add(id.0.wrapping_mul(64_000));
        Connection::new(id, local, remote, sequence, config)
    }

    /// Handles the retransmissions, acknowledgements and timeouts that are due at `now`.
    pub fn on_deadline(&mut self, now: SimTime, out: &mut TcpOutbox) {
        let end = (now, TcpStreamId(u32::MAX));
        let mut due: Vec<TcpStreamId> = self.due.range(..=end).map(|(_, id)| *id).collect();
        // Process the due streams in id order.
        due.sort_unstable();
        for id in due {
            let connection = self.connections.get_mut(&id).expect("only streams have deadlines");
            match connection.on_deadline(now, out) {
                ConnectionFate::Alive => update_deadline(&mut self.due, connection),
                ConnectionFate::Gone => self.forget(id),
            }
        }
    }

    /// Returns the earliest deadline of any stream.
    #[inline]
    pub fn next_deadline(&self) -> Option<SimTime> {
        self.due.first().map(|(at, _)| *at)
    }
}

#[cfg(test)]
mod tests;
