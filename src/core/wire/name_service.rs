//! The NetBIOS name service (RFC 1002 4.2), UDP port 137.
//!
//! A single type represents every message: a header, at most one question, and at most one record
//! in each of the answer, authority and additional sections. Record data is borrowed from the
//! packet, so decoding does not allocate for names without a scope.
//!
//! Decoding never panics, and a decoded message encodes to the same bytes. The only compression
//! pointer accepted is one that replaces a whole name with the packet's first name; no message in
//! RFC 1002 needs any other.

mod codec;
pub mod compose;
mod node_status;

pub use codec::{peek, peek_is_group_claim, peek_name};
pub use node_status::{NameFlags, NodeStatistics, NodeStatus, NodeStatusName};

use super::name::{NetbiosName, ScopeId};
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_base::{enum_codes, enum_names};

/// UDP port of the name service.
pub const PORT: u16 = 137;

/// The maximum number of addresses that fit in a response for a name without a scope. Section 6 of
/// RFC 1002 limits a packet to 576 bytes, including the IP and UDP headers.
pub const ENTRIES_MAX: usize = 82;

/// The operation of a name service message, in bits 14 to 11 of the flags word.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Opcode {
    /// Opcode 0: name query or node status.
    Query,
    /// Opcode 5: name registration.
    Registration,
    /// Opcode 6: name release.
    Release,
    /// Opcode 7: wait for acknowledgement.
    Wack,
    /// Opcode 8: name refresh.
    Refresh,
    /// Opcode 9: name refresh, as shown in the diagram in RFC 1002 4.2.4.
    RefreshAlternate,
    /// Opcode 15: registration of one address of a multihomed host (NBTE 2.2.2).
    MultihomedRegistration,
    /// Any other opcode.
    Unknown(u8),
}

/// The result code of a response, in bits 3 to 0 of the flags word.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Rcode {
    /// Code 0: success.
    Ok,
    /// Code 1: the request was malformed.
    FormatError,
    /// Code 2: the server failed to process the request.
    ServerFailure,
    /// Code 3: the name does not exist.
    NameError,
    /// Code 4: the request is not supported.
    Unsupported,
    /// Code 5: the request was refused by policy.
    Refused,
    /// Code 6: another node owns the name.
    Active,
    /// Code 7: more than one node holds the name. Used in a name conflict demand.
    Conflict,
    /// Any other result code.
    Unknown(u8),
}

/// The flags word of the header. All bits are preserved.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Flags(pub u16);

/// The method by which a node registers and resolves names (RFC 1001 10).
///
/// The H node is Microsoft's extension to the RFC (Q189101).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum NodeType {
    /// Broadcast node: uses broadcasts only.
    #[default]
    B = 0,
    /// Point to point: name server only.
    P = 1,
    /// Mixed: broadcast, then name server.
    M = 2,
    /// Hybrid: name server, then broadcast.
    H = 3,
}

/// The NB_FLAGS field of an address entry: group bit and node type. Reserved bits are preserved.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct NbFlags(pub u16);

/// An address entry in an NB record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NbEntry {
    /// Group bit and node type.
    pub flags: NbFlags,
    pub address: Ipv4Addr,
}

/// The question section of a name service message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Question {
    pub name: NetbiosName,
    pub scope: ScopeId,
    /// The requested record type, normally NB (0x20) or NBSTAT (0x21).
    pub rr_type: u16,
    /// The requested class, normally IN (1).
    pub class: u16,
}

/// A resource record in a name service message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResourceRecord<'a> {
    /// The name and scope that the record describes.
    ///
    /// `None` means that the record holds a compression pointer (0xC00C) instead. The pointer
    /// refers to the packet's first name, which is usually the name in the question.
    pub name: Option<(NetbiosName, ScopeId)>,
    /// The record type, normally NB, NBSTAT or NULL.
    pub rr_type: u16,
    /// The record class, normally IN.
    pub class: u16,
    /// The time to live in seconds.
    pub ttl: u32,
    /// The raw record data; see [`ResourceRecord::entries`].
    pub rdata: &'a [u8],
}

/// A name service message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NamePacket<'a> {
    /// The transaction id, which matches a response to its request.
    pub id: u16,
    /// The header's flags word, which holds the response bit, the opcode, the flag bits and the
    /// result code.
    pub flags: Flags,
    /// The question, present in requests.
    pub question: Option<Question>,
    /// The answer record, present in responses.
    pub answer: Option<ResourceRecord<'a>>,
    /// Whether the answer count in the header includes `answer`.
    ///
    /// This is `false` in a negative query response from Microsoft's servers. These servers append
    /// a record but leave the count at zero, as shown in RFC 1002 4.2.14.
    pub answer_is_counted: bool,
    /// The authority record, present only in redirects.
    pub authority: Option<ResourceRecord<'a>>,
    /// The additional record, in registrations, refreshes, releases and redirects.
    pub additional: Option<ResourceRecord<'a>>,
    /// Any bytes after the last record, preserved unchanged.
    pub trailing: &'a [u8],
}

/// An error from decoding a name service message. Offsets are relative to the start of the packet.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum DecodeError {
    /// The packet ends inside a field.
    #[error("the packet is truncated at byte {0}, inside a field")]
    Truncated(usize),
    /// The name at this offset is not validly encoded. An encoded name must consist of 32 letters
    /// from A to P, and none of its labels may be too long.
    #[error("invalid encoded name at byte {0}")]
    BadName(usize),
    /// A compression pointer refers to something other than the packet's first name.
    #[error("the name pointer at byte {0} does not point to the packet's first name")]
    BadPointer(usize),
    /// The header counts more questions or records than any name service message has.
    #[error(
        "invalid record counts: {0} questions, {1} answers, {2} authority and {3} additional \
         records"
    )]
    Counts(u16, u16, u16, u16),
}

/// Record type NB: the addresses of a name.
pub const TYPE_NB: u16 = 0x0020;
/// Record type NBSTAT: node status.
pub const TYPE_NBSTAT: u16 = 0x0021;
/// Record type NULL: the answer to a query for an unknown name.
pub(crate) const TYPE_NULL: u16 = 0x000A;
/// The Internet class, IN.
pub const CLASS_IN: u16 = 1;

enum_codes!(Opcode: u8 & 0x0F {
    0 => Query,
    5 => Registration,
    6 => Release,
    7 => Wack,
    8 => Refresh,
    9 => RefreshAlternate,
    15 => MultihomedRegistration,
});

enum_codes!(Rcode: u8 & 0x0F {
    0 => Ok,
    1 => FormatError,
    2 => ServerFailure,
    3 => NameError,
    4 => Unsupported,
    5 => Refused,
    6 => Active,
    7 => Conflict,
});

impl Flags {
    const RESPONSE: u16 = 0x8000;
    const AUTHORITATIVE: u16 = 0x0400;
    const TRUNCATED: u16 = 0x0200;
    const RECURSION_DESIRED: u16 = 0x0100;
    const RECURSION_AVAILABLE: u16 = 0x0080;
    const BROADCAST: u16 = 0x0010;

    /// Creates the flags word of a request with this opcode and no flags set.
    pub const fn request(opcode: Opcode) -> Flags {
        Flags((opcode.code() as u16) << 11)
    }

    /// Creates the flags word of a response with this opcode and result code and no other flags
    /// set.
    pub const fn response(opcode: Opcode, rcode: Rcode) -> Flags {
        Flags(Flags::RESPONSE | (opcode.code() as u16) << 11 | rcode.code() as u16)
    }

    pub const fn is_response(self) -> bool {
        self.0 & Flags::RESPONSE != 0
    }

    /// Returns the operation that the message requests or answers.
    pub const fn opcode(self) -> Opcode {
        Opcode::from_code((self.0 >> 11) as u8)
    }

    /// Returns `true` if the recursion desired (RD) bit is set. A sender sets this bit in a request
    /// to treat the receiver as a name server.
    pub const fn recursion_desired(self) -> bool {
        self.0 & Flags::RECURSION_DESIRED != 0
    }

    /// Returns the B bit, which marks a broadcast packet.
    pub const fn broadcast(self) -> bool {
        self.0 & Flags::BROADCAST != 0
    }

    /// Returns the result code of a response.
    pub const fn rcode(self) -> Rcode {
        Rcode::from_code(self.0 as u8)
    }

    /// Returns these flags with the authoritative answer (AA) bit set to `on`.
    pub const fn with_authoritative(self, on: bool) -> Flags {
        self.with(Flags::AUTHORITATIVE, on)
    }

    /// Returns these flags with the recursion desired (RD) bit set to `on`.
    pub const fn with_recursion_desired(self, on: bool) -> Flags {
        self.with(Flags::RECURSION_DESIRED, on)
    }

    /// Returns these flags with the recursion available (RA) bit set to `on`.
    pub const fn with_recursion_available(self, on: bool) -> Flags {
        self.with(Flags::RECURSION_AVAILABLE, on)
    }

    /// Returns these flags with the broadcast (B) bit set to `on`.
    pub const fn with_broadcast(self, on: bool) -> Flags {
        self.with(Flags::BROADCAST, on)
    }

    const fn with(self, bit: u16, on: bool) -> Flags {
        Flags(if on { self.0 | bit } else { self.0 & !bit })
    }
}

impl NodeType {
    /// Converts the value used in DHCP option 46 (RFC 2132 8.7) and in the registry. Returns `None`
    /// unless it is 1, 2, 4 or 8.
    pub fn from_number(number: u32) -> Option<NodeType> {
        matches!(number, 1 | 2 | 4 | 8).then(|| NodeType::from_bits(number.ilog2() as u8))
    }

    /// Converts the low two bits of `bits` from the wire encoding: 0 is B, 1 is P, 2 is M and 3 is
    /// H.
    pub const fn from_bits(bits: u8) -> NodeType {
        [NodeType::B, NodeType::P, NodeType::M, NodeType::H][bits as usize & 3]
    }

    /// Returns the two-bit wire encoding of the node type.
    pub const fn bits(self) -> u8 {
        self as u8
    }
}

impl NbFlags {
    const GROUP: u16 = 0x8000;

    /// Creates flags with the given group bit and node type, and all reserved bits clear.
    pub const fn new(is_group: bool, node_type: NodeType) -> NbFlags {
        let group = if is_group { NbFlags::GROUP } else { 0 };
        NbFlags(group | (node_type.bits() as u16) << 13)
    }

    /// Returns `true` for a group name (the G bit).
    pub const fn is_group(self) -> bool {
        self.0 & NbFlags::GROUP != 0
    }

    /// Returns the owner's node type (the ONT field).
    pub const fn node_type(self) -> NodeType {
        NodeType::from_bits((self.0 >> 13) as u8)
    }
}

impl NbEntry {
    /// The encoded length of an entry in bytes.
    pub const LEN: usize = 6;

    /// Encodes the entry (RFC 1002 4.2.1.3).
    pub const fn to_bytes(self) -> [u8; NbEntry::LEN] {
        let ([f0, f1], [a, b, c, d]) = (self.flags.0.to_be_bytes(), self.address.octets());
        [f0, f1, a, b, c, d]
    }
}

impl<'a> ResourceRecord<'a> {
    /// Returns the address entries of an NB record in order, ignoring a partial entry at the end.
    #[inline]
    pub fn entries(&self) -> impl ExactSizeIterator<Item = NbEntry> + Clone + use<'a> {
        self.rdata.as_chunks().0.iter().map(|&[f0, f1, a, b, c, d]| NbEntry {
            flags: NbFlags(u16::from_be_bytes([f0, f1])),
            address: Ipv4Addr::new(a, b, c, d),
        })
    }

    /// Returns the names and statistics of a node status response, or `None` if the record data is
    /// too short.
    pub fn node_status(&self) -> Option<NodeStatus<'a>> {
        NodeStatus::new(self.rdata)
    }
}

impl NamePacket<'_> {
    /// Returns the name that the message concerns, taken from the question or, failing that, from
    /// the answer or authority record.
    #[inline]
    pub fn name(&self) -> Option<(&NetbiosName, &ScopeId)> {
        if let Some(question) = &self.question {
            return Some((&question.name, &question.scope));
        }
        let first = self.answer.as_ref().or(self.authority.as_ref())?;
        first.name.as_ref().map(|(name, scope)| (name, scope))
    }

    /// Returns `true` if the message is about `name` in `scope`.
    ///
    /// If the answer record carries a name of its own, that name and its scope must match as well.
    #[inline]
    pub fn is_about(&self, name: &NetbiosName, scope: &ScopeId) -> bool {
        let record = self.answer.as_ref().and_then(|record| record.name.as_ref());
        self.name() == Some((name, scope)) && record.is_none_or(|(n, s)| (n, s) == (name, scope))
    }

    pub fn opcode(&self) -> Opcode {
        self.flags.opcode()
    }
}

enum_names! { NodeType { "H" => H, "B" => B, "P" => P, "M" => M } }
