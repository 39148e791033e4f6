//! Segments: fragments of reliable messages between two nodes, with piggybacked acknowledgements.
//!
//! | offset in the body | size | field |
//! | --- | --- | --- |
//! | 0 | 8 | sequence number, from 1; zero for a bare acknowledgement |
//! | 8 | 8 | cumulative acknowledgement: all segments up to this number were received |
//! | 16 | 8 | selective acknowledgement: bit i covers the cumulative number plus 2 + i |
//! | 24 | 1 | message kind: an [`super::RpcKind`] or `KIND_JOIN` |
//! | 25 | 1 | bit 0: last segment of the message; other bits are preserved |
//! | 26 | 2 | payload length |
//! | 28 | | payload |

use super::layout::*;

/// Maximum payload of a segment in bytes, so that it fits in an Ethernet frame with all headers.
pub(crate) const FRAGMENT_MAX: usize = 1400;

/// A fragment of a reliable message, with a piggybacked acknowledgement.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Segment<'a> {
    /// The sequence number, counted from 1; zero for a bare acknowledgement.
    pub sequence: u64,
    /// The cumulative acknowledgement: the sender has received all segments up to this number.
    pub ack: u64,
    /// The selective acknowledgement: bit `i` acknowledges segment `ack + 2 + i`.
    pub selective_ack: u64,
    /// The code of an [`super::RpcKind`], or `KIND_JOIN`.
    pub kind: u8,
    /// Flag bits. Bit 0 marks the last segment of a message.
    pub flags: u8,
    /// The payload, at most 65,535 bytes.
    pub bytes: &'a [u8],
}

impl Segment<'_> {
    /// Returns `true` if this is the last segment of its message.
    pub fn is_last(&self) -> bool {
        self.flags & 1 != 0
    }
}

impl<'a> Wire<'a> for Segment<'a> {
    #[inline]
    fn read(reader: &mut ClusterReader<'a>) -> DecodeResult<Self> {
        let sequence = reader.u64()?;
        let ack = reader.u64()?;
        let selective_ack = reader.u64()?;
        let [kind, flags, low, high] = reader.array()?;
        let bytes = reader.take(usize::from(u16::from_le_bytes([low, high])))?;
        Ok(Segment { sequence, ack, selective_ack, kind, flags, bytes })
    }

    fn encode(&self, out: &mut Vec<u8>) {
        assert!(self.bytes.len() <= usize::from(u16::MAX), "a segment of {}", self.bytes.len());
        let Segment { sequence, ack, selective_ack, kind, flags, .. } = *self;
        let numbers = [sequence.to_le_bytes(), ack.to_le_bytes(), selective_ack.to_le_bytes()];
        out.extend_from_slice(numbers.as_flattened());
        let [low, high] = (self.bytes.len() as u16).to_le_bytes();
        out.extend_from_slice(&[kind, flags, low, high]);
        out.extend_from_slice(self.bytes);
    }
}
