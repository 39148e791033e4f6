//! The time protocol as a state machine without I/O.
//!
//! Every node answers requests from its own clock. A node with an upstream server also polls that
//! server and reports the time that it learns. Packets have the layout of RFC 4330 section 4, but
//! timestamps are nanoseconds since 1970.

use std::net::Ipv4Addr;
use winstorm::machine::{Machine, Now, Outbox, SimDuration, SimTime, WallTime};

pub(crate) const PORT: u16 = 123;

const VERSION_4: u8 = 4 << 3;
const MODE_MASK: u8 = 0b111;
const MODE_CLIENT: u8 = 3;
const MODE_SERVER: u8 = 4;
/// The leap indicator of a server whose clock is not synchronized.
const ALARM: u8 = 0b11 << 6;

type Packet = [u8; 48];

#[derive(Copy, Clone, Debug)]
pub(crate) struct Config {
    /// The server to poll, if any.
    pub server: Option<Ipv4Addr>,
    /// The time between two requests.
    pub poll: SimDuration,
    /// The injected bug: the client accepts replies from an unsynchronized server.
    pub ignores_alarm: bool,
}

#[derive(Debug)]
pub(crate) enum Output {
    Send(Ipv4Addr, Packet),
    /// The client has learned that this is the current time.
    Synchronized(WallTime),
}

#[derive(Clone, Debug)]
pub(crate) struct Node {
    config: Config,
    next_poll: SimTime,
    /// The time at which the unanswered request was sent.
    pending: Option<SimTime>,
    /// Whether the node's reference clock works.
    pub has_reference: bool,
}

impl Node {
    pub(crate) fn new(config: Config, now: SimTime) -> Node {
        Node { config, next_poll: now, pending: None, has_reference: true }
    }
}

impl Machine for Node {
    /// The sender and the payload of a datagram.
    type Input<'a> = (Ipv4Addr, &'a [u8]);
    type Output = Output;

    fn handle(&mut self, (from, bytes): Self::Input<'_>, now: Now, out: &mut Outbox<Output>) {
        let Some((flags, origin, transmit)) = decode(bytes) else { return };
        match flags & MODE_MASK {
            MODE_CLIENT => {
                let (alarm, time) = if self.has_reference { (0, now.wall.0) } else { (ALARM, 0) };
                out.push(Output::Send(from, encode(alarm | MODE_SERVER, transmit, time)));
            }
            MODE_SERVER if Some(from) == self.config.server => {
                // RFC 4330 section 5: discard a reply that is late, duplicated or unsynchronized.
                let Some(sent) = self.pending.take_if(|sent| sent.0 == origin) else { return };
                if flags & ALARM != ALARM || self.config.ignores_alarm {
                    out.push(Output::Synchronized(WallTime(transmit) + now.time.since(sent) / 2));
                }
            }
            _ => {}
        }
    }

    fn on_deadline(&mut self, now: Now, out: &mut Outbox<Output>) {
        // `Machine` allows a driver to call this method before the deadline.
        let Some(server) = self.config.server.filter(|_| now.time >= self.next_poll) else {
            return;
        };
        (self.pending, self.next_poll) = (Some(now.time), now.time + self.config.poll);
        out.push(Output::Send(server, encode(MODE_CLIENT, 0, now.time.0)));
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.config.server.map(|_| self.next_poll)
    }
}

/// Returns a short description of a packet, or `None` if it is malformed.
pub(crate) fn describe(bytes: &[u8]) -> Option<&'static str> {
    decode(bytes).map(|(flags, ..)| match flags & MODE_MASK {
        MODE_CLIENT => "time request",
        _ if flags & ALARM == ALARM => "time reply with alarm",
        _ => "time reply",
    })
}

fn encode(flags: u8, origin: u64, transmit: u64) -> Packet {
    let mut packet = [0; 48];
    packet[0] = flags | VERSION_4;
    packet[24..32].copy_from_slice(&origin.to_be_bytes());
    packet[40..].copy_from_slice(&transmit.to_be_bytes());
    packet
}

/// Returns the flags, the originate timestamp and the transmit timestamp of a packet.
fn decode(bytes: &[u8]) -> Option<(u8, u64, u64)> {
    let timestamp = |at: usize| Some(u64::from_be_bytes(*bytes.get(at..)?.first_chunk()?));
    Some((*bytes.first()?, timestamp(24)?, timestamp(40)?))
}

#[test]
fn nothing_is_sent_before_the_deadline() {
    for server in [None, Some(Ipv4Addr::LOCALHOST)] {
        let config = Config { server, poll: SimDuration(1), ignores_alarm: false };
        let (now, mut out) = (Now { time: SimTime(1), wall: WallTime(1) }, Outbox::default());
        Node::new(config, SimTime(2)).on_deadline(now, &mut out);
        assert!(out.items.is_empty());
    }
}
