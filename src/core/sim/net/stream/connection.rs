//! A single TCP connection: sequence numbers, buffers and deadlines.
//!
//! On a timeout, sending restarts at the first unacknowledged byte and advances as acknowledgements
//! arrive, so one timeout repairs a whole lost window. Duplicate acknowledgements start a fast
//! recovery instead, which repairs one hole in each round trip (NewReno, RFC 6582).
//!
//! Simulated stacks consume data immediately and so always advertise their full window. A peer's
//! zero window is treated as one byte.
//!
//! A change must keep these rules:
//!
//! - `send_unacked`, `send_next` and `send_max` are in that order. Sequence numbers wrap, so
//!   compare them only with `before`. A SYN or FIN takes a sequence number, but no byte of
//!   `buffer`.
//! - Every segment with the ACK flag settles the pending acknowledgement. `flush` therefore runs
//!   before `ack_now` is tested, so that data can carry the acknowledgement.
//! - A retransmission cancels the measurement of the round-trip time, and only a new measurement
//!   ends a backoff (Karn's algorithm). Otherwise a line that is slower than the timeout would
//!   carry every segment several times, and the sender would never learn of it.
//! - The user gets no events once either side has closed.
//!
//! Four closing states of RFC 793 are all `TcpState::Open`, and differ in these flags:
//!
//! | state | `closing` | `user_closed` | `peer_closed` | `fin_acked` |
//! | --- | --- | --- | --- | --- |
//! | FIN-WAIT-1 | yes | yes | no | no |
//! | FIN-WAIT-2 | yes | yes | no | yes |
//! | CLOSING | yes | yes | yes | no |
//! | LAST-ACK | yes | no | yes | no |

use super::congestion::CongestionWindow;
use super::{RetransmissionLimit, StreamEvent, StreamOutput, TcpConfig, TcpOutbox, TcpStreamId};
use crate::net::packet::{PacketHeader, TcpSegment};
use std::collections::VecDeque;
use std::net::SocketAddrV4;
use winstorm_base::{SimDuration, SimTime, SortedMap, earliest};

const FIN: u8 = TcpSegment::FIN;
const SYN: u8 = TcpSegment::SYN;
const RST: u8 = TcpSegment::RST;
const PSH: u8 = TcpSegment::PSH;
const ACK: u8 = TcpSegment::ACK;

/// The initial capacity of a send buffer in bytes, which saves growing it for the first messages.
const BUFFER_FIRST: usize = 512;

/// The least time by which the timeout exceeds the smoothed round-trip time (G in RFC 6298 section
/// 2). This is Linux's value, and covers a delayed acknowledgement.
const RTO_MARGIN: SimDuration = SimDuration::from_millis(200);

/// The timeout after a handshake that had to be repeated (RFC 6298 section 5.7).
const RTO_WITHOUT_SAMPLE: SimDuration = SimDuration::from_secs(3);

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum TcpState {
    /// A SYN has been sent and is awaiting a response.
    SynSent,
    /// The SYN was refused and will be retried shortly.
    Refused,
    /// The peer's SYN has been answered. The local port is the one that the peer connected to.
    SynReceived,
    /// The connection is established, or its final data and FIN are in flight.
    Open,
    /// Both sides have closed, but late segments are still acknowledged.
    TimeWait,
}

/// Whether a connection still exists after an operation.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[must_use]
pub(super) enum ConnectionFate {
    Alive,
    Gone,
}

#[derive(Clone, Debug)]
pub(super) struct Connection {
    pub(super) id: TcpStreamId,
    config: TcpConfig,
    pub(super) local: SocketAddrV4,
    pub(super) remote: SocketAddrV4,
    pub(super) state: TcpState,
    /// Whether the local user has closed the connection, after which no events are reported.
    pub(super) user_closed: bool,
    /// The deadline under which the stack has indexed the connection.
    pub(super) indexed_deadline: Option<SimTime>,
    /// The unacknowledged and unsent bytes, starting at `send_unacked`.
    pub(super) buffer: VecDeque<u8>,
    /// The oldest unacknowledged sequence number (SND.UNA in RFC 793).
    send_unacked: u32,
    /// The next sequence number to send, which is rewound on a timeout.
    send_next: u32,
    /// The highest value that `send_next` has reached.
    send_max: u32,
    peer_window: u32,
    congestion: CongestionWindow,
    /// The repair of a loss, if one is in progress.
    recovery: Option<Recovery>,
    /// The time at which data was last sent or sent again.
    last_sent: SimTime,
    /// Whether a FIN follows the buffered data.
    closing: bool,
    fin_acked: bool,
    /// The number of segments that duplicate acknowledgements show to have arrived behind a hole.
    /// Each has left the network, and so makes room for another (RFC 3042, RFC 5681 section 3.2).
    duplicate_acks: u32,
    /// The next sequence number expected from the peer (RCV.NXT).
    receive_next: u32,
    /// The total number of bytes received in order so far. This is the stream position of the next
    /// expected byte, on the same scale as the keys of `out_of_order`.
    received: u64,
    /// Segments that arrived out of order, keyed by stream position.
    out_of_order: SortedMap<u64, Vec<u8>>,
    /// The buffer of the last data event, if it held a full segment and so more is likely to follow.
    pub(super) spare: Box<[u8]>,
    /// The stream position of the peer's FIN.
    fin_at: Option<u64>,
    /// Whether the peer's FIN and all data before it have arrived.
    peer_closed: bool,
    /// The number of data segments received in order since the last acknowledgement was sent.
    unacked_segments: u32,
    /// Whether the segment being handled must be acknowledged without delay.
    ack_now: bool,
    /// `None` until the first measurement.
    round_trip: Option<RoundTrip>,
    /// The segment whose round-trip time is being measured, if any.
    timing: Option<TimedSegment>,
    /// The retransmission timeout, which doubles each time it expires.
    rto: SimDuration,
    /// The number of timeouts since the peer last acknowledged anything new.
    retries: u32,
    /// The time of the first of those timeouts.
    first_timeout: SimTime,
    retransmit_at: Option<SimTime>,
    /// The time at which a delayed acknowledgement is sent.
    ack_at: Option<SimTime>,
    /// The time at which the connection's current wait ends.
    ///
    /// In the `Refused` state, the SYN is then sent again. In the `TimeWait` state, or while
    /// waiting for the peer's FIN, the connection is then discarded.
    wait_until: Option<SimTime>,
    /// The time of the next keepalive probe, unless a segment arrives first.
    probe_at: Option<SimTime>,
    unanswered_probes: u32,
}

/// The repair of a loss. `end` is the value that `send_max` had when the loss was noticed.
#[derive(Copy, Clone, Debug)]
enum Recovery {
    /// Duplicate acknowledgements have shown a hole.
    Fast { end: u32 },
    /// The retransmission timer has expired. Segments that had arrived may be sent again, so
    /// duplicate acknowledgements up to `end` show no further loss (RFC 6582 section 4).
    Timeout { end: u32, doubt: Doubt },
}

/// The test whether a timeout was spurious, because the line is only slow (F-RTO, RFC 5682 section 2).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Doubt {
    /// Only the first unacknowledged segment has been sent again.
    AwaitsFirstAck,
    /// The repeated segment is acknowledged, and new data has been sent instead of the old. The next
    /// acknowledgement shows whether the old data is still arriving.
    AwaitsSecondAck,
    /// The old data is arriving, and is not sent again.
    Spurious,
    /// The old data is taken for lost, and is sent again.
    Lost,
}

#[derive(Copy, Clone, Debug)]
struct TimedSegment {
    /// The acknowledgement number that completes the measurement.
    end: u32,
    sent: SimTime,
}

/// An estimate of the round-trip time (SRTT and RTTVAR in RFC 6298 section 2).
#[derive(Copy, Clone, Debug)]
struct RoundTrip {
    smoothed: SimDuration,
    deviation: SimDuration,
}

/// Returns `true` if `a` precedes `b` in the wrapping sequence space.
fn before(a: u32, b: u32) -> bool {
    (a.wrapping_sub(b) as i32) < 0
}

impl Connection {
    pub(super) fn new(
        id: TcpStreamId,
        local: SocketAddrV4,
        remote: SocketAddrV4,
        first_sequence: u32,
        config: TcpConfig,
    ) -> Connection {
        Connection {
            id,
            config,
            local,
            remote,
            state: TcpState::SynSent,
            user_closed: false,
            indexed_deadline: None,
            buffer: VecDeque::new(),
            send_unacked: first_sequence,
            send_next: first_sequence,
            send_max: first_sequence,
            peer_window: u32::from(config.window),
            congestion: CongestionWindow::new(config.initial_segments, config.segment_bytes_max),
            recovery: None,
            last_sent: SimTime::ZERO,
            closing: false,
            fin_acked: false,
            duplicate_acks: 0,
            receive_next: 0,
            received: 0,
            out_of_order: SortedMap::new(),
            spare: Box::default(),
            fin_at: None,
            peer_closed: false,
            unacked_segments: 0,
            ack_now: false,
            round_trip: None,
            timing: None,
            rto: config.initial_rto,
            retries: 0,
            first_timeout: SimTime::ZERO,
            retransmit_at: None,
            ack_at: None,
            wait_until: None,
            probe_at: None,
            unanswered_probes: 0,
        }
    }

    /// Answers a SYN.
    pub(super) fn accept(&mut self, syn: &TcpSegment, now: SimTime, out: &mut TcpOutbox) {
        self.state = TcpState::SynReceived;
        self.receive_next = syn.sequence.wrapping_add(1);
        self.peer_window = u32::from(syn.window).max(1);
        self.send_syn(now, out);
    }

    pub(super) fn is_open(&self) -> bool {
        !self.closing && !self.user_closed && self.state != TcpState::TimeWait
    }

    /// Handles the report that the segment with the number `sequence` found no host.
    ///
    /// The report ends a connection attempt. An established connection treats the error as
    /// temporary (RFC 1122 section 4.2.3.9).
    pub(super) fn handle_unreachable(
        &mut self,
        sequence: u32,
        now: SimTime,
        out: &mut TcpOutbox,
    ) -> ConnectionFate {
        if sequence != self.send_unacked {
            return ConnectionFate::Alive;
        }
        if self.state == TcpState::SynSent {
            self.report_event(StreamEvent::Unreachable, out);
            return ConnectionFate::Gone;
        }
        // Congestion did not cause this loss, so undo one doubling (RFC 6069 section 4.2).
        if self.config.detects_unreachable && self.state == TcpState::Open && self.retries > 0 {
            self.rto = (self.rto / 2).max(self.estimate_rto());
            self.retransmit_at = Some(now.max(self.last_sent + self.rto));
        }
        ConnectionFate::Alive
    }

    /// Queues `bytes` for sending. They stay buffered until the connection is established.
    pub(super) fn send(&mut self, bytes: &[u8], now: SimTime, out: &mut TcpOutbox) {
        if self.buffer.capacity() == 0 {
            self.buffer.reserve(BUFFER_FIRST.max(bytes.len()));
        }
        // What an idle connection has learned about the line is out of date (RFC 5681 section 4.1).
        if self.buffer.is_empty() && now > self.last_sent + self.rto {
            self.congestion.restart(self.config.initial_segments);
            self.recovery = None;
        }
        self.buffer.extend(bytes);
        self.flush(now, out);
    }

    /// Sends the buffered data, followed by a FIN.
    pub(super) fn close(&mut self, now: SimTime, out: &mut TcpOutbox) -> ConnectionFate {
        if self.peer_closed {
            return ConnectionFate::Alive; // Our side is closing already.
        }
        self.user_closed = true;
        if matches!(self.state, TcpState::SynSent | TcpState::Refused) {
            return ConnectionFate::Gone;
        }
        self.closing = true;
        self.flush(now, out);
        ConnectionFate::Alive
    }

    /// Sends a reset if the peer knows about the connection.
    pub(super) fn abort(&mut self, out: &mut TcpOutbox) {
        if matches!(self.state, TcpState::Open | TcpState::SynReceived) {
            self.emit(RST | ACK, self.send_next, 0, out);
        }
    }

    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        earliest(&[self.retransmit_at, self.ack_at, self.wait_until, self.probe_at])
    }

    pub(super) fn on_deadline(&mut self, now: SimTime, out: &mut TcpOutbox) -> ConnectionFate {
        if self.wait_until.is_some_and(|at| at <= now) {
            self.wait_until = None;
            if self.state != TcpState::Refused {
                return ConnectionFate::Gone;
            }
            self.state = TcpState::SynSent;
            self.send_syn(now, out);
        }
        if self.ack_at.is_some_and(|at| at <= now) {
            self.emit(ACK, self.send_next, 0, out);
        }
        if self.retransmit_at.is_some_and(|at| at <= now) {
            return self.retransmit(now, out);
        }
        if self.probe_at.is_some_and(|at| at <= now) {
            return self.probe(now, out);
        }
        ConnectionFate::Alive
    }

    /// Processes a segment that belongs to this connection.
    pub(super) fn handle(
        &mut self,
        segment: &TcpSegment,
        payload: &[u8],
        now: SimTime,
        out: &mut TcpOutbox,
    ) -> ConnectionFate {
        if let Some(keepalive) = self.config.keepalive {
            self.probe_at = Some(now + keepalive.idle);
            self.unanswered_probes = 0;
        }
        match self.state {
            TcpState::SynSent => return self.handle_syn_sent(segment, now, out),
            TcpState::Refused => return ConnectionFate::Alive,
            TcpState::SynReceived if segment.has(SYN) && !segment.has(ACK) => {
                if segment.sequence.wrapping_add(1) == self.receive_next {
                    // The SYN-ACK was lost; send it again.
                    self.emit(SYN | ACK, self.send_unacked, 0, out);
                }
                return ConnectionFate::Alive;
            }
            _ => {}
        }
        let ahead = segment.sequence.wrapping_sub(self.receive_next) as i32;
        if segment.has(RST) {
            // Accept a reset only if it is inside the window (RFC 793 page 37).
            if !(0..=i32::from(self.config.window)).contains(&ahead) {
                return ConnectionFate::Alive;
            }
            if self.state == TcpState::Open {
                self.report_event(StreamEvent::Reset, out);
            }
            return ConnectionFate::Gone;
        }
        if segment.has(SYN) || !segment.has(ACK) {
            // The peer is opening a new connection on the same ports. This ACK makes it reset the
            // old one.
            self.emit(ACK, self.send_next, 0, out);
            return ConnectionFate::Alive;
        }
        if self.user_closed && !payload.is_empty() && i64::from(ahead) + payload.len() as i64 > 0 {
            // The program has closed the socket, so stop the sender (RFC 1122 section 4.2.2.13).
            self.abort(out);
            return ConnectionFate::Gone;
        }
        if self.state == TcpState::SynReceived {
            if segment.acknowledgement != self.send_max {
                return ConnectionFate::Alive;
            }
            self.establish(segment, now);
            self.report_event(StreamEvent::Opened(self.remote, self.local.port()), out);
        } else {
            self.process_ack(segment, payload.is_empty(), now, out);
        }
        self.process_payload(segment, payload, ahead, now, out);
        self.flush(now, out);
        if self.ack_now {
            self.emit(ACK, self.send_next, 0, out);
        }
        self.finish(now)
    }

    fn handle_syn_sent(
        &mut self,
        segment: &TcpSegment,
        now: SimTime,
        out: &mut TcpOutbox,
    ) -> ConnectionFate {
        if segment.has(ACK) && segment.acknowledgement != self.send_max {
            // The peer still has an old connection on these ports; reset it.
            if !segment.has(RST) {
                self.emit(RST, segment.acknowledgement, 0, out);
            }
            return ConnectionFate::Alive;
        }
        if segment.has(RST) && segment.has(ACK) {
            if self.retries >= self.config.connect_retransmissions
                || self.config.refused_retry.is_zero()
            {
                self.report_event(StreamEvent::Refused, out);
                return ConnectionFate::Gone;
            }
            self.retries += 1;
            self.state = TcpState::Refused;
            self.retransmit_at = None;
            self.timing = None;
            self.wait_until = Some(now + self.config.refused_retry);
        } else if segment.has(SYN) && segment.has(ACK) {
            self.receive_next = segment.sequence.wrapping_add(1);
            self.establish(segment, now);
            self.report_event(StreamEvent::Connected, out);
            self.ack_now = true;
            self.flush(now, out);
            if self.ack_now {
                self.emit(ACK, self.send_next, 0, out);
            }
        }
        ConnectionFate::Alive
    }

    /// Completes the handshake once the local SYN has been acknowledged.
    fn establish(&mut self, segment: &TcpSegment, now: SimTime) {
        self.state = TcpState::Open;
        self.rto = RTO_WITHOUT_SAMPLE.min(self.config.rto_max);
        self.sample_round_trip(segment.acknowledgement, now);
        self.send_unacked = self.send_max;
        self.send_next = self.send_max;
        self.peer_window = u32::from(segment.window).max(1);
        self.retries = 0;
        self.retransmit_at = None;
    }

    /// Processes the acknowledgement in `segment`. `is_pure` means that the segment has no payload.
    fn process_ack(
        &mut self,
        segment: &TcpSegment,
        is_pure: bool,
        now: SimTime,
        out: &mut TcpOutbox,
    ) {
        let ack = segment.acknowledgement;
        if before(self.send_max, ack) {
            self.ack_now = true; // It acknowledges what we never sent.
            return;
        }
        self.peer_window = u32::from(segment.window).max(1);
        if before(self.send_unacked, ack) {
            self.sample_round_trip(ack, now);
            let acked = ack.wrapping_sub(self.send_unacked) as usize;
            let bytes = acked.min(self.buffer.len());
            self.buffer.drain(..bytes);
            // A sequence number beyond the end of the buffer belongs to the FIN.
            self.fin_acked |= acked > bytes;
            self.send_unacked = ack;
            if before(self.send_next, ack) {
                self.send_next = ack;
            }
            self.retries = 0;
            self.continue_recovery(bytes, now, out);
            let outstanding = self.send_unacked != self.send_max;
            self.retransmit_at = outstanding.then(|| now + self.rto);
        } else if ack == self.send_unacked && is_pure && self.send_unacked != self.send_max {
            self.count_duplicate_ack(now, out);
        }
    }

    /// Adjusts the congestion window for `bytes` newly acknowledged bytes, and repairs the next hole
    /// of a fast recovery.
    fn continue_recovery(&mut self, bytes: usize, now: SimTime, out: &mut TcpOutbox) {
        match self.recovery {
            Some(Recovery::Fast { end }) if before(self.send_unacked, end) => {
                // All of these segments but the one that was sent again have been counted.
                let counted = bytes.div_ceil(self.config.segment_bytes_max).saturating_sub(1);
                self.duplicate_acks = self.duplicate_acks.saturating_sub(counted as u32);
                return self.retransmit_first(now, out);
            }
            Some(Recovery::Fast { .. }) => {
                // Little may be in flight now, and a whole window at once would overflow the queue.
                let in_flight = self.outstanding().div_ceil(self.config.segment_bytes_max);
                self.congestion.restart(in_flight.max(1) + 1);
                self.recovery = None;
            }
            Some(Recovery::Timeout { end, doubt }) if !before(end, self.send_unacked) => {
                // An acknowledgement may cover data that arrived long ago (RFC 3465 section 2.3).
                let counted = bytes.min(self.config.segment_bytes_max);
                self.congestion.grow(counted, self.peer_window as usize);
                let doubt = match doubt {
                    Doubt::AwaitsFirstAck if self.send_unacked == end => Doubt::Spurious,
                    Doubt::AwaitsFirstAck if self.send_new_segments(now, out) => {
                        Doubt::AwaitsSecondAck
                    }
                    Doubt::AwaitsFirstAck | Doubt::Lost => Doubt::Lost,
                    Doubt::AwaitsSecondAck => {
                        self.congestion.undo();
                        Doubt::Spurious
                    }
                    Doubt::Spurious => Doubt::Spurious,
                };
                self.recovery = Some(Recovery::Timeout { end, doubt });
            }
            Some(Recovery::Timeout { .. }) | None => {
                self.recovery = None;
                self.congestion.grow(bytes, self.peer_window as usize);
            }
        }
        self.duplicate_acks = 0;
    }

    /// Sends up to two segments that have never been sent, whatever the congestion window. Returns
    /// `false` if there are none, or if the peer's window has no room.
    fn send_new_segments(&mut self, now: SimTime, out: &mut TcpOutbox) -> bool {
        let rewound = std::mem::replace(&mut self.send_next, self.send_max);
        let old_max = self.send_max;
        self.send_within(self.outstanding() + 2 * self.config.segment_bytes_max, now, out);
        if self.send_max == old_max {
            self.send_next = rewound;
        }
        self.send_max != old_max
    }

    /// Counts a duplicate acknowledgement, and begins a fast recovery once there are enough.
    fn count_duplicate_ack(&mut self, now: SimTime, out: &mut TcpOutbox) {
        if let Some(Recovery::Timeout { doubt, .. }) = &mut self.recovery {
            if matches!(doubt, Doubt::AwaitsFirstAck | Doubt::AwaitsSecondAck) {
                if *doubt == Doubt::AwaitsSecondAck {
                    self.send_next = self.send_unacked;
                }
                *doubt = Doubt::Lost;
            }
            // The line is still delivering segments, and the missing one may be queued behind them.
            self.retransmit_at = Some(now + self.rto);
            return;
        }
        self.duplicate_acks += 1;
        if self.recovery.is_none() && self.duplicate_acks >= self.config.duplicate_acks {
            self.recovery = Some(Recovery::Fast { end: self.send_max });
            self.congestion.halve();
            self.retransmit_first(now, out);
            self.retransmit_at = Some(now + self.rto);
        }
    }

    /// Returns the number of sequence numbers that have been sent and are not yet acknowledged.
    fn outstanding(&self) -> usize {
        self.send_max.wrapping_sub(self.send_unacked) as usize
    }

    /// Processes the data and FIN of `segment`, which starts `ahead` bytes after the next expected
    /// byte. `ahead` is negative if the segment starts with bytes that were already received.
    fn process_payload(
        &mut self,
        segment: &TcpSegment,
        payload: &[u8],
        ahead: i32,
        now: SimTime,
        out: &mut TcpOutbox,
    ) {
        if payload.is_empty() && !segment.has(FIN) {
            return;
        }
        let end = ahead as i64 + payload.len() as i64;
        let is_beyond_window = end > i64::from(self.config.window);
        let is_duplicate = ahead != 0 && end + i64::from(segment.has(FIN)) <= 0;
        if is_beyond_window || is_duplicate {
            self.ack_now = true;
            return;
        }
        let overlap = (-ahead).max(0) as usize;
        if segment.has(FIN) && !self.peer_closed {
            self.fin_at = Some((self.received as i64 + end) as u64);
        }
        if ahead > 0 {
            self.ack_now = true; // A duplicate acknowledgement tells the sender of the hole.
            if !payload.is_empty() {
                let stored = self.out_of_order.entry(self.received + ahead as u64).or_default();
                if stored.len() < payload.len() {
                    *stored = payload.to_vec();
                }
            }
        } else if overlap < payload.len() {
            self.deliver_in_order(&payload[overlap..], out);
            self.deliver_stored(out);
            self.unacked_segments += 1;
            // At least every second segment is acknowledged, and each that fills a part of a hole
            // (RFC 5681 section 4.2).
            if self.unacked_segments >= 2 || overlap > 0 || !self.out_of_order.is_empty() {
                self.ack_now = true;
            } else {
                self.ack_at.get_or_insert(now + self.config.delayed_ack);
            }
        }
        if self.fin_at == Some(self.received) && !self.peer_closed {
            self.accept_fin(out);
        } else if self.peer_closed && segment.has(FIN) {
            self.ack_now = true;
        }
    }

    /// Delivers the out-of-order segments that no longer follow a hole.
    fn deliver_stored(&mut self, out: &mut TcpOutbox) {
        while let Some((start, bytes)) = self.out_of_order.pop_first() {
            if start > self.received {
                self.out_of_order.insert(start, bytes);
                break;
            }
            let overlap = (self.received - start) as usize;
            if overlap < bytes.len() {
                self.deliver_in_order(&bytes[overlap..], out);
            }
            self.ack_now = true;
        }
    }

    /// Acts on the peer's FIN, once all the data before it has been delivered.
    fn accept_fin(&mut self, out: &mut TcpOutbox) {
        // Report first, because `peer_closed` suppresses all events.
        self.report_event(StreamEvent::Closed, out);
        self.peer_closed = true;
        self.receive_next = self.receive_next.wrapping_add(1);
        self.ack_now = true;
        // Half-closed streams are not modelled, so close the local side too.
        if !self.closing {
            self.closing = true;
            self.wait_until = None;
        }
    }

    fn deliver_in_order(&mut self, bytes: &[u8], out: &mut TcpOutbox) {
        self.received += bytes.len() as u64;
        self.receive_next = self.receive_next.wrapping_add(bytes.len() as u32);
        let mut data = std::mem::take(&mut self.spare);
        if data.len() == bytes.len() {
            data.copy_from_slice(bytes)
        } else {
            data = bytes.into()
        }
        self.report_event(StreamEvent::Data(data), out);
    }

    /// Moves a closing connection to its next state once the local FIN has been acknowledged.
    ///
    /// If this side closed first, the connection is kept for a while to handle late segments. If
    /// the peer closed first, returns `ConnectionFate::Gone`.
    fn finish(&mut self, now: SimTime) -> ConnectionFate {
        if self.state == TcpState::Open && self.fin_acked {
            if self.peer_closed && !self.user_closed {
                return ConnectionFate::Gone;
            }
            if self.peer_closed {
                self.state = TcpState::TimeWait;
                self.wait_until = Some(now + self.config.time_wait);
            } else {
                // The peer may never close. NT discards such a connection after the TIME-WAIT
                // period.
                self.wait_until.get_or_insert(now + self.config.time_wait);
            }
        }
        ConnectionFate::Alive
    }

    /// Sends a SYN, or a SYN-ACK if answering the peer's SYN.
    pub(super) fn send_syn(&mut self, now: SimTime, out: &mut TcpOutbox) {
        let flags = if self.state == TcpState::SynReceived { SYN | ACK } else { SYN };
        self.emit(flags, self.send_unacked, 0, out);
        self.send_next = self.send_unacked.wrapping_add(1);
        self.send_max = self.send_next;
        self.timing = (self.retries == 0).then_some(TimedSegment { end: self.send_max, sent: now });
        self.retransmit_at = Some(now + self.rto);
    }

    /// Sends as much buffered data as the windows allow, followed by the FIN if closing.
    fn flush(&mut self, now: SimTime, out: &mut TcpOutbox) {
        if self.state != TcpState::Open {
            return;
        }
        let arrived = self.duplicate_acks as usize * self.config.segment_bytes_max;
        self.send_within(self.congestion.size() + arrived, now, out);
    }

    /// Like [`Connection::flush`], with a congestion window of `bytes`.
    fn send_within(&mut self, bytes: usize, now: SimTime, out: &mut TcpOutbox) {
        let window = bytes.min(self.peer_window as usize);
        loop {
            let in_flight = self.send_next.wrapping_sub(self.send_unacked) as usize;
            let unsent = self.buffer.len().saturating_sub(in_flight);
            let room = window.saturating_sub(in_flight);
            let count = unsent.min(self.config.segment_bytes_max).min(room);
            // Once the FIN is in flight, `in_flight` exceeds the buffer by one.
            let is_fin = self.closing && unsent == count && in_flight <= self.buffer.len();
            // Hold back a segment that the window would cut short, unless nothing is in flight to
            // trigger an acknowledgement.
            let is_runt = count < unsent.min(self.config.segment_bytes_max) && in_flight > 0;
            let has_fin = is_fin && !self.fin_acked;
            if is_runt || (count == 0 && !has_fin) {
                return;
            }
            let mut flags = ACK;
            flags |= if count > 0 && count == unsent { PSH } else { 0 };
            flags |= if is_fin { FIN } else { 0 };
            let sequence = self.send_next;
            self.emit(flags, sequence, count, out);
            self.last_sent = now;
            self.send_next = sequence.wrapping_add(count as u32 + u32::from(is_fin));
            if before(self.send_max, self.send_next) {
                self.send_max = self.send_next;
                if self.retries == 0 {
                    self.timing.get_or_insert(TimedSegment { end: self.send_next, sent: now });
                }
            }
            self.retransmit_at.get_or_insert(now + self.rto);
            if is_fin {
                return;
            }
        }
    }

    /// Handles a retransmission timeout: sends again, or gives up at the limit of retries.
    fn retransmit(&mut self, now: SimTime, out: &mut TcpOutbox) -> ConnectionFate {
        let is_opening = matches!(self.state, TcpState::SynSent | TcpState::SynReceived);
        if self.retries == 0 {
            self.first_timeout = now;
        }
        let gives_up = match self.config.retransmission_limit {
            _ if is_opening => self.retries >= self.config.connect_retransmissions,
            RetransmissionLimit::Count(count) => self.retries >= count,
            RetransmissionLimit::Time(time) => now >= self.first_timeout + time,
        };
        if gives_up {
            // The user learns of an incoming connection only when it is established.
            if self.state != TcpState::SynReceived {
                self.report_event(StreamEvent::TimedOut, out);
            }
            return ConnectionFate::Gone;
        }
        self.retries += 1;
        if !is_opening || self.retries > self.config.linear_connect_retransmissions {
            self.rto = (self.rto * 2).min(self.config.rto_max);
        }
        if is_opening {
            self.send_syn(now, out);
        } else {
            // One loss halves the threshold once, however many timeouts its repair takes.
            if self.retries == 1 && !matches!(self.recovery, Some(Recovery::Fast { .. })) {
                self.congestion.halve();
            }
            self.congestion.restart(1);
            let doubt = match self.recovery {
                Some(Recovery::Fast { .. } | Recovery::Timeout { doubt: Doubt::Lost, .. }) => {
                    Doubt::Lost
                }
                _ => Doubt::AwaitsFirstAck,
            };
            self.recovery = Some(Recovery::Timeout { end: self.send_max, doubt });
            self.send_next = self.send_unacked;
            self.duplicate_acks = 0;
            self.retransmit_first(now, out);
            self.retransmit_at = Some(now + self.rto);
        }
        ConnectionFate::Alive
    }

    /// Sends a keepalive probe, or gives up if too many have gone unanswered.
    fn probe(&mut self, now: SimTime, out: &mut TcpOutbox) -> ConnectionFate {
        let keepalive = self.config.keepalive.expect("only keepalive sets the time of a probe");
        self.probe_at = None;
        // Retransmissions already test the peer, and their acknowledgement restarts the probing.
        if self.state != TcpState::Open || self.send_unacked != self.send_max {
            return ConnectionFate::Alive;
        }
        if self.unanswered_probes >= keepalive.probes {
            self.report_event(StreamEvent::TimedOut, out);
            return ConnectionFate::Gone;
        }
        self.unanswered_probes += 1;
        self.probe_at = Some(now + keepalive.interval);
        // The probe repeats one byte that the peer has, which makes the peer acknowledge it.
        let segment = TcpSegment {
            sequence: self.send_next.wrapping_sub(1),
            acknowledgement: self.receive_next,
            flags: ACK,
            window: self.config.window,
        };
        let payload = out.write(|bytes| bytes.push(0));
        let header = PacketHeader::tcp(self.local, self.remote, segment);
        out.push(StreamOutput::Segment { header, payload });
        ConnectionFate::Alive
    }

    /// Retransmits the first unacknowledged segment.
    fn retransmit_first(&mut self, now: SimTime, out: &mut TcpOutbox) {
        self.timing = None;
        self.last_sent = now;
        let outstanding = self.outstanding();
        let count = outstanding.min(self.buffer.len()).min(self.config.segment_bytes_max);
        // A sequence number beyond the end of the buffer belongs to the FIN.
        let is_fin = self.closing && count == self.buffer.len() && outstanding > count;
        let flags = ACK | if is_fin { FIN } else { PSH };
        self.emit(flags, self.send_unacked, count, out);
        let end = self.send_unacked.wrapping_add(count as u32 + u32::from(is_fin));
        if before(self.send_next, end) {
            self.send_next = end;
        }
    }

    /// Sends a segment that carries `count` buffered bytes, starting at `sequence`.
    fn emit(&mut self, flags: u8, sequence: u32, count: usize, out: &mut TcpOutbox) {
        let offset = sequence.wrapping_sub(self.send_unacked) as usize;
        let part = if count > 0 { offset..offset + count } else { 0..0 };
        let payload =
            out.write(|bytes| bytes.extend_from_slice(&self.buffer.make_contiguous()[part]));
        let mut acknowledgement = 0;
        if flags & ACK != 0 {
            acknowledgement = self.receive_next;
            (self.ack_now, self.ack_at, self.unacked_segments) = (false, None, 0);
        }
        let segment = TcpSegment { sequence, acknowledgement, flags, window: self.config.window };
        let header = PacketHeader::tcp(self.local, self.remote, segment);
        out.push(StreamOutput::Segment { header, payload });
    }

    fn report_event(&self, event: StreamEvent, out: &mut TcpOutbox) {
        if !self.user_closed && !self.peer_closed {
            out.push(StreamOutput::Event(self.id, event));
        }
    }

    /// Updates the round-trip estimate (Jacobson's algorithm) if `ack` covers the segment being
    /// timed.
    fn sample_round_trip(&mut self, ack: u32, now: SimTime) {
        let Some(timed) = self.timing.take_if(|timed| !before(ack, timed.end)) else { return };
        let sample = now.since(timed.sent);
        self.round_trip = Some(match self.round_trip {
            None => RoundTrip { smoothed: sample, deviation: sample / 2 },
            Some(RoundTrip { smoothed, deviation }) => {
                let error = sample.saturating_sub(smoothed).max(smoothed.saturating_sub(sample));
                RoundTrip {
                    smoothed: (smoothed * 7 + sample) / 8,
                    deviation: (deviation * 3 + error) / 4,
                }
            }
        });
        self.rto = self.estimate_rto();
    }

    fn estimate_rto(&self) -> SimDuration {
        let Some(RoundTrip { smoothed, deviation }) = self.round_trip else {
            return self.config.initial_rto;
        };
        let margin = (deviation * 4).max(RTO_MARGIN);
        (smoothed + margin).max(self.config.rto_min).min(self.config.rto_max)
    }
}
