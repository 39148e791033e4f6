//! The NetBIOS datagram service (RFC 1002 4.4), UDP port 138.
//!
//! A datagram consists of a 14-byte header and a *data section*: source name, destination name and
//! user data. Each fragment repeats the header and carries part of the data section, so only the
//! first fragment contains the names (RFC 1001 17.1.2).
//!
//! Decoding never panics and does not allocate for names without a scope. A decoded packet encodes
//! to the same bytes.

use std::net::SocketAddrV4;
use thiserror::Error;
use winstorm_base::{ByteReader, binary_format_error};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, first_level};

/// UDP port of the datagram service.
pub const PORT: u16 = 138;
/// Length in bytes of the header that precedes the data section.
pub const HEADER_LEN: usize = 14;
/// Maximum bytes of user data sent in one datagram (RFC 1001 17.1.2).
pub(crate) const USER_DATA_MAX: usize = 512;

/// A datagram service packet: the payload of a UDP packet on port 138.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DatagramPacket<'a> {
    /// The sender's node type and the fragmentation bits.
    pub flags: DatagramFlags,
    /// The sender's datagram counter. All fragments of a datagram have the same id.
    pub id: u16,
    /// The source address stated in the datagram header, which may differ from the one in the IP
    /// header. Some senders write port 0, and NAT does not translate this field (Q172227).
    pub source: SocketAddrV4,
    pub body: DatagramBody<'a>,
    /// Any bytes after the end of the packet, preserved unchanged.
    pub trailing: &'a [u8],
}

/// The part of a datagram service packet that depends on the message type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DatagramBody<'a> {
    /// An unfragmented datagram (RFC 1002 4.4.2).
    Whole {
        /// Whether the destination is a unique name, a group or all nodes.
        kind: DatagramKind,
        /// Whether the length field includes the 14-byte header, as sent by some printers and file
        /// server appliances.
        length_counts_header: bool,
        /// The source and destination names and the user data.
        section: DataSection<'a>,
    },
    /// A fragment of a datagram.
    Fragment {
        /// Whether the destination is a unique name, a group or all nodes.
        kind: DatagramKind,
        /// The length in bytes of the complete data section.
        length: u16,
        /// The byte offset of this fragment within the data section.
        offset: u16,
        /// The bytes of the data section that this fragment carries.
        part: &'a [u8],
    },
    /// A datagram was rejected (RFC 1002 4.4.3). Code 0x82 means that the destination name is not
    /// present, 0x83 an invalid source name and 0x84 an invalid destination name.
    Error(u8),
    /// A request that asks a datagram distribution server whether it can relay datagrams to a name,
    /// or the server's response (RFC 1002 4.4.4, 4.4.5). WINS is not a datagram distribution
    /// server.
    Query {
        /// Whether the response is positive; `None` in a request.
        answer: Option<bool>,
        /// The destination name being queried.
        name: (NetbiosName, ScopeId),
    },
}

/// The MSG_TYPE of a datagram, which specifies the kind of destination.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum DatagramKind {
    /// DIRECT_UNIQUE: a datagram addressed to a unique name.
    Unique = 0x10,
    /// DIRECT_GROUP. Real systems use this type for everything that they broadcast to a name, even
    /// the unique `<1D>` name.
    Group = 0x11,
    /// BROADCAST, to the name `*`.
    Broadcast = 0x12,
}

/// The FLAGS byte of a datagram. All bits are preserved.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct DatagramFlags(pub u8);

/// The source name, destination name and user data of a datagram.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DataSection<'a> {
    /// The sender's name and scope.
    pub from: (NetbiosName, ScopeId),
    /// The destination name and scope.
    pub to: (NetbiosName, ScopeId),
    /// The user data, usually a [mailslot write](super::mailslot).
    pub data: &'a [u8],
}

/// An error from decoding a datagram service packet.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum DatagramError {
    /// The input ends inside a field.
    #[error("the datagram is truncated at byte {0}")]
    Truncated(usize),
    /// A MSG_TYPE outside 0x10 to 0x16.
    #[error("unknown datagram type {0:#04x}")]
    UnknownType(u8),
    /// A name is truncated, does not consist of 32 letters from A to P, or has an invalid scope.
    #[error("the datagram contains an invalid encoded name")]
    BadName,
    /// The length field does not match the data. Either the packet is shorter than the stated
    /// length, or a fragment extends past the stated length.
    #[error("the datagram's length field is {said} bytes, but its data has {found}")]
    Length {
        /// The value of the length field.
        said: u16,
        /// The offset at which the received data actually ends.
        found: usize,
    },
}

const ERROR: u8 = 0x13;
const QUERY_REQUEST: u8 = 0x14;
const QUERY_POSITIVE: u8 = 0x15;
const QUERY_NEGATIVE: u8 = 0x16;

/// Returns a datagram's destination name (ignoring the scope) and the user data present, without
/// validating the rest, so that the packet can be routed to its handler.
///
/// Returns `None` if the packet has no destination name, such as a fragment other than the first.
#[inline]
pub fn peek_destination(bytes: &[u8]) -> Option<(NetbiosName, &[u8])> {
    let (&[kind, .., 0, 0], section) = bytes.split_first_chunk::<HEADER_LEN>()? else {
        return None;
    };
    DatagramKind::from_code(kind)?;
    DataSection::decode(section).ok().map(|section| (section.to.0, section.data))
}

impl DatagramKind {
    fn from_code(code: u8) -> Option<DatagramKind> {
        use DatagramKind::*;
        [Unique, Group, Broadcast].into_iter().find(|kind| *kind as u8 == code)
    }
}

impl DatagramFlags {
    const MORE: u8 = 0x01;
    const FIRST: u8 = 0x02;

    /// The flags in datagrams from Samba's nmbd, which claims to be an M node regardless of its
    /// configuration (measured on nmbd 4.17).
    pub const SAMBA: DatagramFlags = DatagramFlags::for_node_type(NodeType::M);
    /// The flags observed from NT 4.0: an M node, with one reserved bit set.
    pub const NT4: DatagramFlags = DatagramFlags(0x1A);

    /// Returns the flags of an unfragmented datagram from a node of the given type.
    ///
    /// An H node is encoded as Windows encodes it, with the value that RFC 1002 assigns to a
    /// datagram distribution server.
    pub const fn for_node_type(node_type: NodeType) -> DatagramFlags {
        DatagramFlags(node_type.bits() << 2 | DatagramFlags::FIRST)
    }

    /// Returns these flags with the fragmentation bits replaced.
    pub(crate) const fn for_fragment(self, is_first: bool, has_more: bool) -> DatagramFlags {
        let first = if is_first { DatagramFlags::FIRST } else { 0 };
        let more = if has_more { DatagramFlags::MORE } else { 0 };
        DatagramFlags(self.0 & !(DatagramFlags::FIRST | DatagramFlags::MORE) | first | more)
    }

    /// Returns the node type that the sender claims (the SNT field).
    pub const fn node_type(self) -> NodeType {
        NodeType::from_bits(self.0 >> 2)
    }

    /// Returns `true` if another fragment follows (the M bit).
    pub const fn has_more(self) -> bool {
        self.0 & DatagramFlags::MORE != 0
    }
}

impl<'a> DatagramPacket<'a> {
    /// Decodes a UDP payload.
    ///
    /// # Errors
    ///
    /// Returns a [`DatagramError`] if the packet is truncated or has an invalid type, name or
    /// length.
    pub fn decode(bytes: &'a [u8]) -> Result<DatagramPacket<'a>, DatagramError> {
        let mut reader = ByteReader::<DatagramError>::new(bytes);
        let code = reader.u8()?;
        let flags = DatagramFlags(reader.u8()?);
        let id = reader.u16()?;
        let source = SocketAddrV4::new(reader.ipv4()?, reader.u16()?);
        let body = match (code, DatagramKind::from_code(code)) {
            (_, Some(kind)) => read_data(kind, flags, &mut reader)?,
            (ERROR, _) => DatagramBody::Error(reader.u8()?),
            (QUERY_REQUEST..=QUERY_NEGATIVE, _) => DatagramBody::Query {
                answer: (code != QUERY_REQUEST).then_some(code == QUERY_POSITIVE),
                name: read_name(&mut reader)?,
            },
            _ => return Err(DatagramError::UnknownType(code)),
        };
        Ok(DatagramPacket { flags, id, source, body, trailing: reader.rest() })
    }

    /// Appends the encoded packet to `out`. The data section must be shorter than 64 KB, like any
    /// UDP payload.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(&[self.body.code(), self.flags.0]);
        out.extend_from_slice(&self.id.to_be_bytes());
        out.extend_from_slice(&self.source.ip().octets());
        out.extend_from_slice(&self.source.port().to_be_bytes());
        match &self.body {
            DatagramBody::Whole { length_counts_header, section, .. } => {
                let length_at = out.len();
                out.extend_from_slice(&[0; 4]);
                let counted_from = if *length_counts_header { start } else { out.len() };
                section.encode(out);
                let length = (out.len() - counted_from) as u16;
                out[length_at..][..2].copy_from_slice(&length.to_be_bytes());
            }
            DatagramBody::Fragment { length, offset, part, .. } => {
                out.extend_from_slice(&length.to_be_bytes());
                out.extend_from_slice(&offset.to_be_bytes());
                out.extend_from_slice(part);
            }
            DatagramBody::Error(code) => out.push(*code),
            DatagramBody::Query { name: (name, scope), .. } => {
                first_level::encode(name, scope, out)
            }
        }
        out.extend_from_slice(self.trailing);
    }
}

impl DatagramBody<'_> {
    fn code(&self) -> u8 {
        match self {
            DatagramBody::Whole { kind, .. } | DatagramBody::Fragment { kind, .. } => *kind as u8,
            DatagramBody::Error(_) => ERROR,
            DatagramBody::Query { answer: None, .. } => QUERY_REQUEST,
            DatagramBody::Query { answer: Some(true), .. } => QUERY_POSITIVE,
            DatagramBody::Query { answer: Some(false), .. } => QUERY_NEGATIVE,
        }
    }
}

impl<'a> DataSection<'a> {
    /// Decodes the data section of an unfragmented or reassembled datagram.
    ///
    /// # Errors
    ///
    /// Returns [`DatagramError::BadName`] if either name is truncated or malformed.
    #[inline]
    pub fn decode(bytes: &'a [u8]) -> Result<DataSection<'a>, DatagramError> {
        let mut reader = ByteReader::new(bytes);
        let from = read_name(&mut reader)?;
        let to = read_name(&mut reader)?;
        Ok(DataSection { from, to, data: reader.rest() })
    }

    /// Appends the encoded data section to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        for (name, scope) in [&self.from, &self.to] {
            first_level::encode(name, scope, out);
        }
        out.extend_from_slice(self.data);
    }
}

binary_format_error!(DatagramError, big_endian = true);

fn read_data<'a>(
    kind: DatagramKind,
    flags: DatagramFlags,
    reader: &mut ByteReader<'a, DatagramError>,
) -> Result<DatagramBody<'a>, DatagramError> {
    let length = reader.u16()?;
    let offset = reader.u16()?;
    let stated = usize::from(length);
    let found = usize::from(offset) + reader.remaining();
    let wrong_length = DatagramError::Length { said: length, found };
    if flags.has_more() || offset > 0 {
        let fragment = DatagramBody::Fragment { kind, length, offset, part: reader.rest() };
        return if found <= stated { Ok(fragment) } else { Err(wrong_length) };
    }
    let length_counts_header = stated == found + HEADER_LEN;
    let section = reader.take(if length_counts_header { found } else { stated });
    let section = DataSection::decode(section.map_err(|_| wrong_length)?)?;
    Ok(DatagramBody::Whole { kind, length_counts_header, section })
}

#[inline]
fn read_name(
    reader: &mut ByteReader<'_, DatagramError>,
) -> Result<(NetbiosName, ScopeId), DatagramError> {
    let (name, scope, len) =
        first_level::decode(reader.peek_rest()).map_err(|_| DatagramError::BadName)?;
    reader.take(len).map(|_| (name, scope))
}
