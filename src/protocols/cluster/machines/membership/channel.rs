//! Reliable, ordered messages to one node, modelling the cluster's datagram protocol beneath RPC
//! (KB 258750).
//!
//! A message is split into segments numbered from 1. The receiver sends cumulative and selective
//! acknowledgements, either piggybacked on its own segments or alone after a short delay.
//! Unacknowledged segments are retransmitted indefinitely with exponential back-off, because
//! detecting dead nodes is left to the heartbeats. A channel lasts as long as the two incarnations
//! that it connects are both members. [`Pacing`] keeps a long message from flooding a slow line.

use super::pacing::Pacing;
use crate::machines::context::Buffers;
use crate::machines::wire::{FRAGMENT_MAX, Segment};
use std::collections::VecDeque;
use winstorm_base::{SimDuration, SimTime, SortedMap, earliest};

/// How long an acknowledgment waits for a message to piggyback on.
const RPC_ACK_DELAY: SimDuration = SimDuration::from_millis(20);

/// The retransmission timeout at which the doubling ends. A slow line can make the timeout longer.
const RPC_RETRANSMIT_MAX: SimDuration = SimDuration::from_secs(2);

/// The initial retransmission timeout of messages between nodes.
///
/// The timeout doubles on each attempt. The real value is not published.
const RPC_RETRANSMIT: SimDuration = SimDuration::from_millis(250);

/// The maximum number of segments in flight, which is the range that one selective acknowledgement
/// covers.
const WINDOW: u64 = 64;

/// A reliable message channel to and from one node.
#[derive(Clone, Debug, Default)]
pub(super) struct Channel {
    /// The sequence number of the last segment created.
    sent: u64,
    unacked: VecDeque<SentSegment>,
    queue: VecDeque<QueuedMessage>,
    pacing: Pacing,
    /// See [`Channel::advanced_at`].
    advanced_at: Option<SimTime>,
    /// The sequence number up to which all segments have been received.
    received: u64,
    /// The segments that arrived before their predecessors, by sequence number.
    early: SortedMap<u64, EarlySegment>,
    partial: Vec<u8>,
    ack_due: Option<SimTime>,
    /// Whether a segment has arrived again, which suggests that its acknowledgement was lost.
    owes_repeated_ack: bool,
    /// The result of [`Channel::find_send_due`] when `unacked` last changed.
    send_due: Option<SimTime>,
}

#[derive(Clone, Debug)]
struct QueuedMessage {
    kind: u8,
    body: Vec<u8>,
    /// The number of bytes of `body` that have already been split into segments.
    offset: usize,
}

#[derive(Clone, Debug)]
struct EarlySegment {
    kind: u8,
    flags: u8,
    bytes: Vec<u8>,
}

/// A segment that is kept until the cumulative acknowledgement covers it.
#[derive(Clone, Debug)]
struct SentSegment {
    sequence: u64,
    kind: u8,
    flags: u8,
    bytes: Vec<u8>,
    /// The time of the first attempt.
    sent_at: SimTime,
    /// The number of bytes that were in flight then, including this segment.
    flight: usize,
    attempts: u32,
    due: SimTime,
    acked: bool,
}

impl SentSegment {
    /// Handles an acknowledgement of this segment. Returns `true` if it is the first, and the message has
    /// further segments.
    fn acknowledge(&mut self, now: SimTime, pacing: &mut Pacing) -> bool {
        if std::mem::replace(&mut self.acked, true) {
            return false;
        }
        // The acknowledgement of a repeated segment is ambiguous (Karn's rule), and an overdue one has
        // waited for this node's own pause.
        if self.attempts == 1 && now <= self.due {
            pacing.measure(self.flight, now.since(self.sent_at));
        }
        self.flags & 1 == 0
    }
}

impl Channel {
    /// Queues a message.
    pub(super) fn push(&mut self, kind: u8, body: Vec<u8>) {
        self.queue.push_back(QueuedMessage { kind, body, offset: 0 });
    }

    /// Returns the latest time at which a segment that does not end its message arrived or was
    /// acknowledged. A timeout that waits for a long message counts from then.
    pub(super) fn advanced_at(&self) -> Option<SimTime> {
        self.advanced_at
    }

    /// Returns the time of the next retransmission or acknowledgement.
    #[inline]
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        #[cfg(test)]
        assert_eq!(self.send_due, self.find_send_due());
        earliest(&[self.ack_due, self.send_due])
    }

    /// Returns `true` if [`Channel::poll`] may have something to send.
    #[inline]
    pub(super) fn is_due(&self, now: SimTime) -> bool {
        !self.queue.is_empty() || self.next_deadline().is_some_and(|due| due <= now)
    }

    /// Returns `true` if [`Channel::poll`] would repeat the oldest segment, or an acknowledgement.
    pub(super) fn is_repeating(&self, now: SimTime) -> bool {
        self.owes_repeated_ack
            || self.unacked.front().is_some_and(|piece| piece.attempts > 0 && piece.due <= now)
    }

    /// Returns the earliest time at which an unacknowledged segment is to be sent.
    fn find_send_due(&self) -> Option<SimTime> {
        self.unacked.iter().filter(|piece| !piece.acked).map(|piece| piece.due).min()
    }

    /// Passes each segment or acknowledgement that is due to `send`.
    pub(super) fn poll(&mut self, now: SimTime, mut send: impl FnMut(Segment<'_>)) {
        self.fill(now);
        let ack = self.received;
        let selective_ack = self.selective_acks();
        let mut has_sent = false;
        for at in 0..self.unacked.len() {
            let piece = &mut self.unacked[at];
            if piece.acked || piece.due > now {
                continue;
            }
            let doubled = RPC_RETRANSMIT * (1 << piece.attempts.min(10));
            piece.due =
                now + doubled.min(RPC_RETRANSMIT_MAX).max(self.pacing.timeout(piece.flight));
            piece.attempts += 1;
            let SentSegment { sequence, kind, flags, .. } = *piece;
            send(Segment { sequence, ack, selective_ack, kind, flags, bytes: &piece.bytes });
            has_sent = true;
        }
        if !has_sent && self.ack_due.is_some_and(|due| due <= now) {
            send(Segment { sequence: 0, ack, selective_ack, kind: 0, flags: 0, bytes: &[] });
            has_sent = true;
        }
        if has_sent {
            self.ack_due = None;
            self.owes_repeated_ack = false;
        }
        self.send_due = self.find_send_due();
    }

    /// Handles a received segment and appends the messages that it completes to `complete`.
    pub(super) fn receive(
        &mut self,
        segment: &Segment<'_>,
        now: SimTime,
        complete: &mut Vec<(u8, Vec<u8>)>,
        buffers: &mut Buffers,
    ) {
        self.acknowledged(segment, now, buffers);
        self.send_due = self.find_send_due();
        let Segment { sequence, kind, flags, bytes, .. } = *segment;
        if sequence == 0 || sequence > self.received.saturating_add(WINDOW) {
            return;
        }
        let in_order = sequence == self.received + 1;
        // Acknowledge every second segment immediately, as well as any segment that reveals a loss.
        // The sender of a long message may be waiting to measure the line by its first segment.
        let begins_long_message = self.partial.is_empty() && !segment.is_last();
        let at_once =
            !in_order || self.ack_due.is_some() || !self.early.is_empty() || begins_long_message;
        self.ack_due = Some(if at_once { now } else { now + RPC_ACK_DELAY });
        if sequence <= self.received {
            self.owes_repeated_ack = true;
            return;
        }
        if !segment.is_last() {
            self.advanced_at = Some(now);
        }
        if in_order {
            self.take(kind, flags, bytes, complete, buffers);
            while !self.early.is_empty()
                && let Some(piece) = self.early.remove(&(self.received + 1))
            {
                self.take(piece.kind, piece.flags, &piece.bytes, complete, buffers);
            }
        } else {
            let early = || EarlySegment { kind, flags, bytes: bytes.to_vec() };
            self.early.entry(sequence).or_insert_with(early);
        }
    }

    fn take(
        &mut self,
        kind: u8,
        flags: u8,
        bytes: &[u8],
        complete: &mut Vec<(u8, Vec<u8>)>,
        buffers: &mut Buffers,
    ) {
        self.received += 1;
        self.partial.extend_from_slice(bytes);
        if flags & 1 != 0 {
            complete.push((kind, std::mem::replace(&mut self.partial, buffers.take())));
        }
    }

    fn acknowledged(&mut self, segment: &Segment<'_>, now: SimTime, buffers: &mut Buffers) {
        if segment.ack > self.sent {
            return;
        }
        while let Some(mut piece) = self.unacked.pop_front_if(|piece| piece.sequence <= segment.ack)
        {
            if piece.acknowledge(now, &mut self.pacing) {
                self.advanced_at = Some(now);
            }
            buffers.put_back(piece.bytes);
        }
        let Some(highest) = segment.selective_ack.checked_ilog2() else { return };
        let highest = segment.ack + 2 + u64::from(highest);
        for piece in &mut self.unacked {
            let place = piece.sequence.wrapping_sub(segment.ack + 2);
            if place < 64 && segment.selective_ack >> place & 1 != 0 {
                if piece.acknowledge(now, &mut self.pacing) {
                    self.advanced_at = Some(now);
                }
            } else if piece.sequence < highest && piece.attempts == 1 {
                // Later segments have arrived, so this one was lost.
                piece.due = now;
            }
        }
    }

    /// Splits queued messages into segments while the window has room.
    fn fill(&mut self, now: SimTime) {
        if self.queue.is_empty() {
            return;
        }
        let first = self.unacked.front().map_or(self.sent + 1, |piece| piece.sequence);
        let in_flight = self.unacked.iter().filter(|piece| !piece.acked);
        let mut flight = in_flight.map(|piece| Pacing::size_of(piece.bytes.len())).sum();
        while self.sent + 1 < first + WINDOW && self.pacing.has_room(flight) {
            let Some(message) = self.queue.front_mut() else { return };
            let end = message.body.len().min(message.offset + FRAGMENT_MAX);
            let kind = message.kind;
            let last = end == message.body.len();
            let bytes = match message.offset {
                0 if last => std::mem::take(&mut message.body),
                offset => message.body[offset..end].to_vec(),
            };
            message.offset = end;
            if last {
                self.queue.pop_front();
            }
            self.sent += 1;
            flight += Pacing::size_of(bytes.len());
            self.unacked.push_back(SentSegment {
                sequence: self.sent,
                kind,
                flags: u8::from(last),
                bytes,
                sent_at: now,
                flight,
                attempts: 0,
                due: now,
                acked: false,
            });
        }
    }

    fn selective_acks(&self) -> u64 {
        if self.early.is_empty() {
            return 0;
        }
        let bit = |sequence: &u64| 1u64 << (sequence - self.received - 2);
        self.early.keys().map(bit).fold(0, |sum, bit| sum | bit)
    }
}
