//! Reassembles the TCP streams of WINS replication, and decodes their messages (MS-WINSRA section 2.2).

use crate::clients::packets::Name;
use std::net::Ipv4Addr;

pub(super) const REPLICATION_PORT: u16 = 42;

/// The type of the messages that are not about an association.
const REPLICATION: u32 = 3;
const MAP_RESPONSE: u32 = 1;
const RECORDS_REQUEST: u32 = 2;
const RECORDS_RESPONSE: u32 = 3;

/// One direction of a TCP connection. Times are in seconds.
pub(super) struct Stream {
    /// The sequence number of the first byte.
    first: u32,
    bytes: Vec<u8>,
    /// The time at which each of `bytes` was first sent.
    sent_at: Vec<f64>,
    /// The time at which data last reached the receiver.
    delivered_at: f64,
    /// The number of bytes whose messages have been returned.
    consumed: usize,
}

/// A message that the receiver has acknowledged. Times are in seconds.
pub(super) struct Message {
    pub sent_at: f64,
    pub arrived_at: f64,
    pub body: Body,
}

pub(super) enum Body {
    MapResponse,
    RecordsRequest {
        owner: Ipv4Addr,
        version_min: u64,
    },
    /// The names and versions of the records.
    RecordsResponse(Vec<(Name, u64)>),
    Other,
}

impl Stream {
    /// Creates the stream that a SYN with the number `sequence` opens.
    pub(super) fn new(sequence: u32) -> Stream {
        let first = sequence.wrapping_add(1);
        Stream { first, bytes: Vec::new(), sent_at: Vec::new(), delivered_at: 0.0, consumed: 0 }
    }

    pub(super) fn on_sent(&mut self, sequence: u32, payload: &[u8], at: f64) {
        let offset = sequence.wrapping_sub(self.first) as usize;
        // A segment without a route never appears, and leaves a gap until it is sent again.
        let end = offset + payload.len();
        self.bytes.resize(self.bytes.len().max(end), 0);
        self.bytes[offset..end].copy_from_slice(payload);
        self.sent_at.resize(self.bytes.len(), at);
    }

    pub(super) fn on_delivered(&mut self, at: f64) {
        self.delivered_at = at;
    }

    /// Returns the messages that `acknowledgement` completes. A segment that reaches a stopped or paused host
    /// is not acknowledged, so delivery alone proves nothing.
    pub(super) fn on_acknowledged(&mut self, acknowledgement: u32) -> Vec<Message> {
        // A FIN has a sequence number, but no byte.
        let end = self.bytes.len().min(acknowledgement.wrapping_sub(self.first) as usize);
        let mut messages = Vec::new();
        while self.consumed + 4 <= end {
            let mut rest = Fields(&self.bytes[self.consumed..end]);
            let length = rest.u32() as usize;
            let Some(message) = rest.0.get(..length) else { break };
            let (sent_at, arrived_at) = (self.sent_at[self.consumed], self.delivered_at);
            messages.push(Message { sent_at, arrived_at, body: decode(Fields(message)) });
            self.consumed += 4 + length;
        }
        messages
    }
}

fn decode(mut message: Fields<'_>) -> Body {
    // A reserved field and the handle of the association.
    message.skip(8);
    if message.u32() != REPLICATION {
        return Body::Other;
    }
    match message.u32() {
        MAP_RESPONSE => Body::MapResponse,
        RECORDS_REQUEST => {
            let owner = Ipv4Addr::from(message.u32());
            let _version_max = message.u64();
            Body::RecordsRequest { owner, version_min: message.u64() }
        }
        RECORDS_RESPONSE => {
            let count = message.u32();
            Body::RecordsResponse((0..count).map(|_| decode_record(&mut message)).collect())
        }
        _ => Body::Other,
    }
}

/// Returns the name and version of a name record (MS-WINSRA section 2.2.10.1).
fn decode_record(record: &mut Fields<'_>) -> (Name, u64) {
    assert_eq!(record.u32(), 17, "no name has a scope");
    let mut name: [u8; 16] = record.take();
    // The name of a domain master browser is sent with its first and last bytes swapped.
    if name[0] == 0x1B {
        name.swap(0, 15);
    }
    // The end of the name, and its padding.
    record.skip(4);
    let has_address_list = record.u32() & 0b10 != 0;
    let _is_group = record.u32();
    let version = record.u64();
    let [count, ..] = record.take::<4>();
    if has_address_list {
        record.skip(8 * usize::from(count));
    }
    let _reserved = record.u32();
    (Name::from_bytes(name), version)
}

/// The bytes of a message that have not been read yet.
struct Fields<'a>(&'a [u8]);

impl Fields<'_> {
    fn skip(&mut self, count: usize) {
        self.0 = &self.0[count..];
    }

    fn take<const N: usize>(&mut self) -> [u8; N] {
        let (field, rest) = self.0.split_first_chunk().expect("a complete message");
        self.0 = rest;
        *field
    }

    fn u32(&mut self) -> u32 {
        u32::from_be_bytes(self.take())
    }

    fn u64(&mut self) -> u64 {
        u64::from_be_bytes(self.take())
    }
}
