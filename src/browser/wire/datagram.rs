//! The NetBIOS datagram service (RFC 1002 4.4), UDP port 138.
//!
//! A datagram is a header of 14 bytes and a *data section*: the sender's name, the receiver's, and the user's
//! data. A fragment repeats the header and carries a part of that section, so that only the first has names
//! (RFC 1001 17.1.2).
//!
//! Promised: decoding never panics, allocates nothing for names without scope, and what decodes encodes to
//! the same bytes.

use std::net::SocketAddrV4;
use thiserror::Error;
use winstorm_base::{ByteReader, Misread};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, first_level};

/// UDP port of the datagram service.
pub const PORT: u16 = 138;
/// Bytes before the data section.
pub const HEADER_LEN: usize = 14;
/// The most bytes of a user's data that are sent in one datagram (RFC 1001 17.1.2).
pub const USER_DATA_MAX: usize = 512;

/// A UDP payload of port 138.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DatagramPacket<'a> {
    /// The sender's node type, and the place among fragments.
    pub flags: DatagramFlags,
    /// Counts the sender's datagrams; the fragments of one have the same.
    pub id: u16,
    /// Who the sender says it is. Some write port 0, and a NAT leaves the inner address (Q172227).
    pub source: SocketAddrV4,
    /// What it carries.
    pub body: DatagramBody<'a>,
    /// Bytes behind the end, kept as they came.
    pub trailing: &'a [u8],
}

/// What a packet of port 138 carries.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DatagramBody<'a> {
    /// A datagram in one piece (RFC 1002 4.4.2).
    Whole {
        /// For one, for a group or for all.
        kind: DatagramKind,
        /// Whether the length field is 14 too high, as some printers and file server boxes write it.
        length_counts_header: bool,
        /// Names and data.
        section: DataSection<'a>,
    },
    /// A piece of one.
    Fragment {
        /// For one, for a group or for all.
        kind: DatagramKind,
        /// Bytes of the whole data section.
        length: u16,
        /// Where in it this part begins.
        offset: u16,
        /// The part.
        part: &'a [u8],
    },
    /// A datagram was not taken (RFC 1002 4.4.3): 0x82 no such name here, 0x83 and 0x84 a bad source or
    /// destination name.
    Error(u8),
    /// Whether a datagram distribution server relays to a name (RFC 1002 4.4.4, 4.4.5). WINS is none.
    Query {
        /// `None` in the request.
        answer: Option<bool>,
        /// The name.
        name: (NetbiosName, ScopeId),
    },
}

/// Whom a datagram is for: its MSG_TYPE.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum DatagramKind {
    /// DIRECT_UNIQUE.
    Unique = 0x10,
    /// DIRECT_GROUP. Real systems say so of all they broadcast to a name, also to the unique 1D.
    Group = 0x11,
    /// BROADCAST, to the name `*`.
    Broadcast = 0x12,
}

/// The FLAGS byte. Every bit is kept.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct DatagramFlags(pub u8);

/// The names and the user's data of a datagram.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DataSection<'a> {
    /// The sender.
    pub from: (NetbiosName, ScopeId),
    /// The receiver.
    pub to: (NetbiosName, ScopeId),
    /// As a rule a [mailslot write](super::mailslot).
    pub data: &'a [u8],
}

/// Why bytes are no datagram.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum DatagramError {
    /// The bytes end inside a field.
    #[error("the datagram ends at byte {0}, inside a field")]
    Truncated(usize),
    /// A MSG_TYPE outside 0x10 to 0x16.
    #[error("{0:#04x} is no type of datagram")]
    UnknownType(u8),
    /// A name is cut short, is not 32 letters A to P, or has a bad scope.
    #[error("bad encoded name in a datagram")]
    BadName,
    /// The length field is more than there is, or less than a fragment reaches.
    #[error("the datagram says it has {said} bytes and has {found}")]
    Length {
        /// The length field.
        said: u16,
        /// Where the data section ends.
        found: usize,
    },
}

const ERROR: u8 = 0x13;
const QUERY_REQUEST: u8 = 0x14;
const QUERY_POSITIVE: u8 = 0x15;
const QUERY_NEGATIVE: u8 = 0x16;

/// The name that a datagram is for, in any scope, and what it has of the user's data, without a look at the
/// rest: it tells whose business that is. `None` for what has no such name, as fragments behind the first.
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
        [DatagramKind::Unique, DatagramKind::Group, DatagramKind::Broadcast]
            .into_iter()
            .find(|kind| *kind as u8 == code)
    }
}

impl DatagramFlags {
    const MORE: u8 = 0x01;
    const FIRST: u8 = 0x02;

    /// What nmbd says however it is set up: an M node (measured on nmbd 4.17).
    pub const SAMBA: DatagramFlags = DatagramFlags::of(NodeType::M);
    /// What NT 4.0 was seen to say: an M node, and a reserved bit.
    pub const NT4: DatagramFlags = DatagramFlags(0x1A);

    /// Of a datagram in one piece. Windows writes an H node as RFC 1002 writes a distribution server.
    pub const fn of(node_type: NodeType) -> DatagramFlags {
        DatagramFlags(node_type.bits() << 2 | DatagramFlags::FIRST)
    }

    /// The same for a fragment.
    pub const fn of_fragment(self, is_first: bool, has_more: bool) -> DatagramFlags {
        let first = if is_first { DatagramFlags::FIRST } else { 0 };
        let more = if has_more { DatagramFlags::MORE } else { 0 };
        DatagramFlags(self.0 & !(DatagramFlags::FIRST | DatagramFlags::MORE) | first | more)
    }

    /// SNT: what the sender says it is.
    pub const fn node_type(self) -> NodeType {
        NodeType::from_bits(self.0 >> 2)
    }

    /// M: another fragment follows.
    pub const fn has_more(self) -> bool {
        self.0 & DatagramFlags::MORE != 0
    }
}

impl<'a> DatagramPacket<'a> {
    /// Reads a UDP payload.
    pub fn decode(bytes: &'a [u8]) -> Result<DatagramPacket<'a>, DatagramError> {
        let mut reader = ByteReader::<DatagramError>::new(bytes);
        let (code, flags, id) = (reader.u8()?, DatagramFlags(reader.u8()?), reader.u16()?);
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

    /// Appends the packet's bytes. Its data section has less than 64 KB, as all that UDP carries.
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
            DatagramBody::Query { name, .. } => first_level::encode(&name.0, &name.1, out),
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
    /// Reads a section: of a whole datagram, or put together from fragments.
    #[inline]
    pub fn decode(bytes: &'a [u8]) -> Result<DataSection<'a>, DatagramError> {
        let mut reader = ByteReader::new(bytes);
        let (from, to) = (read_name(&mut reader)?, read_name(&mut reader)?);
        Ok(DataSection { from, to, data: reader.rest() })
    }

    /// Appends its bytes.
    pub fn encode(&self, out: &mut Vec<u8>) {
        first_level::encode(&self.from.0, &self.from.1, out);
        first_level::encode(&self.to.0, &self.to.1, out);
        out.extend_from_slice(self.data);
    }
}

impl Misread for DatagramError {
    const HIGHEST_FIRST: bool = true;
    fn truncated(len: usize) -> DatagramError {
        DatagramError::Truncated(len)
    }
}

fn read_data<'a>(
    kind: DatagramKind,
    flags: DatagramFlags,
    reader: &mut ByteReader<'a, DatagramError>,
) -> Result<DatagramBody<'a>, DatagramError> {
    let (length, offset) = (reader.u16()?, reader.u16()?);
    let (said, found) = (usize::from(length), usize::from(offset) + reader.left());
    let wrong_length = DatagramError::Length { said: length, found };
    if flags.has_more() || offset > 0 {
        let fragment = DatagramBody::Fragment { kind, length, offset, part: reader.rest() };
        return if found <= said { Ok(fragment) } else { Err(wrong_length) };
    }
    let length_counts_header = said == found + HEADER_LEN;
    let section = reader.take(if length_counts_header { found } else { said });
    let section = DataSection::decode(section.map_err(|_| wrong_length)?)?;
    Ok(DatagramBody::Whole { kind, length_counts_header, section })
}

#[inline]
fn read_name(
    reader: &mut ByteReader<'_, DatagramError>,
) -> Result<(NetbiosName, ScopeId), DatagramError> {
    let (name, scope, len) =
        first_level::decode(reader.ahead()).map_err(|_| DatagramError::BadName)?;
    reader.take(len).map(|_| (name, scope))
}
