//! Reassembles the TCP streams of WINS replication from the frames of a capture.

use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use winstorm_netbios::wire::replication::{Message, PORT, ReplicationBody};
use winstorm_sim::net::{Frame, Station, TcpSegment, Transport};

/// The streams, by sender and receiver.
#[derive(Default)]
pub(super) struct Streams(BTreeMap<(SocketAddrV4, SocketAddrV4), Stream>);

/// One direction of a TCP connection.
struct Stream {
    /// The sequence number of the next byte.
    next: u32,
    /// The start of a message that is not complete yet.
    bytes: Vec<u8>,
    /// The segments after a gap, by sequence number. A segment without a route never appears in a capture,
    /// and leaves a gap until it is sent again.
    early: BTreeMap<u32, Vec<u8>>,
}

impl Streams {
    /// Returns the messages whose last byte `frame` sends.
    pub(super) fn read(&mut self, frame: &Frame<'_>) -> Vec<ReplicationBody> {
        let (source, destination) = (frame.header.source, frame.header.destination);
        let is_first_hop = matches!(frame.sender, Station::Host(_));
        let Transport::Tcp(segment) = frame.header.transport else { return Vec::new() };
        if !is_first_hop || source.port() != PORT && destination.port() != PORT {
            return Vec::new();
        }
        if segment.flags & TcpSegment::SYN != 0 {
            let next = segment.sequence.wrapping_add(1);
            let stream = Stream { next, bytes: Vec::new(), early: BTreeMap::new() };
            self.0.insert((source, destination), stream);
        }
        if frame.payload.is_empty() {
            return Vec::new();
        }
        let stream = self.0.get_mut(&(source, destination)).expect("a SYN came first");
        stream.add(segment.sequence, frame.payload);
        std::iter::from_fn(|| stream.take_message()).collect()
    }
}

impl Stream {
    fn add(&mut self, sequence: u32, payload: &[u8]) {
        self.early.insert(sequence, payload.to_vec());
        let has_no_gap = |next: u32, sequence: u32| next.wrapping_sub(sequence).cast_signed() >= 0;
        while let Some(&sequence) = self.early.keys().find(|&&first| has_no_gap(self.next, first)) {
            let payload = self.early.remove(&sequence).expect("the key was just found");
            let known = self.next.wrapping_sub(sequence) as usize;
            let new = payload.get(known..).unwrap_or_default();
            self.bytes.extend_from_slice(new);
            self.next = self.next.wrapping_add(new.len() as u32);
        }
    }

    fn take_message(&mut self) -> Option<ReplicationBody> {
        let length = 4 + u32::from_be_bytes(*self.bytes.first_chunk()?) as usize;
        let message = Message::decode(self.bytes.get(..length)?).expect("a valid message");
        self.bytes.drain(..length);
        Some(message.body)
    }
}
