//! The few name service packets that the check writes and reads (RFC 1002 section 4.2).
//!
//! The check does not use winstorm's codec, so that it shares no bug with winstorm.

use std::fmt;
use std::net::Ipv4Addr;

pub(crate) const NAME_PORT: u16 = 137;

/// Where the first name of a packet lies, if the name has no scope.
const NAME: std::ops::Range<usize> = 13..45;
/// Where the addresses of a positive query response begin.
const ENTRIES: usize = 56;

/// A NetBIOS name in its first-level encoding.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Name([u8; 32]);

impl Name {
    pub(crate) fn new(base: &str, suffix: u8) -> Name {
        let padded = format!("{:15}", base.to_uppercase());
        let mut bytes = [suffix; 16];
        bytes[..15].copy_from_slice(padded.as_bytes());
        Name::from_bytes(bytes)
    }

    /// Encodes the 15 characters and the suffix of a name.
    pub(crate) fn from_bytes(bytes: [u8; 16]) -> Name {
        let mut encoded = [0; 32];
        for (index, byte) in bytes.into_iter().enumerate() {
            encoded[2 * index] = b'A' + (byte >> 4);
            encoded[2 * index + 1] = b'A' + (byte & 0xF);
        }
        Name(encoded)
    }

    pub(crate) fn suffix(self) -> u8 {
        self.byte(15)
    }

    fn byte(self, index: usize) -> u8 {
        (self.0[2 * index] - b'A') << 4 | (self.0[2 * index + 1] - b'A')
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let base: String = (0..15).map(|index| char::from(self.byte(index))).collect();
        write!(f, "{}<{:02X}>", base.trim_end(), self.suffix())
    }
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Operation {
    Query,
    Release,
    /// A registration, a refresh, or the request to wait for one.
    Registration,
}

/// The start of a name service packet.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Header {
    pub id: u16,
    pub is_response: bool,
    pub operation: Operation,
    pub is_error: bool,
    pub name: Name,
}

impl Header {
    pub(crate) fn parse(packet: &[u8]) -> Option<Header> {
        let name = Name(packet.get(NAME)?.try_into().ok()?);
        let operation = match (packet[2] >> 3) & 0xF {
            0 => Operation::Query,
            6 => Operation::Release,
            _ => Operation::Registration,
        };
        Some(Header {
            id: u16::from_be_bytes([packet[0], packet[1]]),
            is_response: packet[2] & 0x80 != 0,
            operation,
            is_error: packet[3] & 0xF != 0,
            name,
        })
    }
}

/// Returns a name query request.
pub(crate) fn query(id: u16, name: Name) -> Vec<u8> {
    let mut packet = id.to_be_bytes().to_vec();
    // Recursion desired, one question, and the length of its name.
    packet.extend([0x01, 0, 0, 1, 0, 0, 0, 0, 0, 0, 32]);
    packet.extend_from_slice(&name.0);
    // The end of the name, the type NB and the class IN.
    packet.extend([0, 0, 0x20, 0, 1]);
    packet
}

/// Returns the sorted addresses of a response. A negative query response has none, and nor has a request
/// to wait.
pub(crate) fn addresses(response: &[u8]) -> Vec<Ipv4Addr> {
    let mut addresses = Vec::new();
    for &[_, _, a, b, c, d] in response.get(ENTRIES..).unwrap_or_default().as_chunks().0 {
        addresses.push(Ipv4Addr::new(a, b, c, d));
    }
    addresses.sort();
    addresses
}
