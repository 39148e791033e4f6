//! The stored form of a record.
//!
//! ```text
//! key    16 name, 1 scope length, scope
//! value  1 kind | state << 2 | static << 4 | node type << 5 | has sources << 7,
//!        4 owner,  8 version,  8 stamp,
//!        1 member count, then per member 4 address, 4 owner, 8 stamp,
//!        then, if the record has sources, per member 1 source
//! ```
//! Numbers are big-endian. The key comes first, so a database can split the bytes at
//! [`NameRecord::key_len`].
//!
//! A record has sources if a member has one other than [`MemberSource::Unmarked`]. They exist from
//! database format 3 on; every other record has the same bytes as in format 2.

use super::members::{MEMBERS_MAX, Members};
use super::record::{
    Member, MemberSource, NameKind, NameRecord, Origin, Owner, RecordState, VersionId,
};
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_base::{BinaryFormatError, ByteReader, WallTime};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId};

/// The flag of a record whose members are followed by their sources.
const HAS_SOURCES: u8 = 0x80;

/// An error from decoding a stored record.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum RecordBytesError {
    /// The bytes end before the record is complete.
    #[error("the stored record is truncated")]
    Truncated,
    /// The given number of bytes follow the end of the record.
    #[error("{0} extra bytes follow the stored record")]
    TooLong(usize),
    /// The scope is malformed.
    #[error("the stored record has a malformed scope")]
    BadScope,
    /// The state field holds the reserved value 3.
    #[error("the stored record has the reserved state 3")]
    BadState,
    /// The member count exceeds the maximum for a record.
    #[error("the stored record has {0} members, but the maximum is {MEMBERS_MAX}")]
    TooManyMembers(u8),
    /// The source of a member has the given code, which is not defined.
    #[error("the stored record has a member with the unknown source {0}")]
    BadSource(u8),
}

impl BinaryFormatError for RecordBytesError {
    const BIG_ENDIAN: bool = true;
    fn truncated(_len: usize) -> RecordBytesError {
        RecordBytesError::Truncated
    }
}

/// A record in its stored form, split into fields without allocating.
pub(crate) struct EncodedRecord<'a> {
    pub(crate) name: NetbiosName,
    pub(crate) scope: &'a [u8],
    pub(crate) kind: NameKind,
    pub(crate) state: RecordState,
    flags: u8,
    owner: Owner,
    version: VersionId,
    stamp: WallTime,
    members: &'a [[u8; 16]],
    /// The valid code of each member's source, or nothing.
    sources: &'a [u8],
}

impl<'a> EncodedRecord<'a> {
    /// Splits `bytes` into fields.
    ///
    /// # Errors
    ///
    /// Returns a [`RecordBytesError`] unless `bytes` holds exactly one well-formed record.
    #[inline]
    pub(crate) fn parse(bytes: &'a [u8]) -> Result<EncodedRecord<'a>, RecordBytesError> {
        let mut reader = ByteReader::<RecordBytesError>::new(bytes);
        let (name, scope) = read_key(&mut reader)?;
        let flags = reader.u8()?;
        let kind = NameKind::from_code(flags);
        let state = RecordState::from_code(flags >> 2).ok_or(RecordBytesError::BadState)?;
        let owner = Owner(reader.ipv4()?);
        let version = VersionId(reader.u64()?);
        let stamp = WallTime(reader.u64()?);
        let count = reader.u8()?;
        if usize::from(count) > MEMBERS_MAX {
            return Err(RecordBytesError::TooManyMembers(count));
        }
        let members = reader.take(16 * usize::from(count))?.as_chunks().0;
        let sources = reader.take(if flags & HAS_SOURCES != 0 { members.len() } else { 0 })?;
        if let Some(&code) = sources.iter().find(|&&code| MemberSource::from_code(code).is_none()) {
            return Err(RecordBytesError::BadSource(code));
        }
        match reader.remaining() {
            0 => Ok(EncodedRecord {
                name,
                scope,
                kind,
                state,
                flags,
                owner,
                version,
                stamp,
                members,
                sources,
            }),
            left => Err(RecordBytesError::TooLong(left)),
        }
    }

    /// Returns the members in stored order.
    #[inline]
    pub(crate) fn members(&self) -> impl Iterator<Item = Member> + use<'a> {
        let mut sources = self.sources.iter().copied();
        self.members.iter().map(move |&[a, b, c, d, e, f, g, h, stamp @ ..]| Member {
            address: Ipv4Addr::new(a, b, c, d),
            owner: Owner(Ipv4Addr::new(e, f, g, h)),
            stamp: WallTime(u64::from_be_bytes(stamp)),
            source: sources.next().and_then(MemberSource::from_code).unwrap_or_default(),
        })
    }
}

impl NameRecord {
    /// Appends the database key for `name` and `scope` to `buf`.
    #[inline]
    pub fn encode_key(name: &NetbiosName, scope: &ScopeId, buf: &mut Vec<u8>) {
        // Scopes longer than 237 bytes are refused at registration, and truncated in replicas.
        let scope = scope.as_bytes();
        let length = scope.len().min(255);
        buf.extend_from_slice(name.as_bytes());
        buf.push(length as u8);
        if length > 0 {
            buf.extend_from_slice(&scope[..length]);
        }
    }

    /// Decodes the name and scope at the start of `bytes`.
    ///
    /// # Errors
    ///
    /// Returns an error if the key is truncated or its scope is malformed.
    pub(crate) fn decode_key(bytes: &[u8]) -> Result<(NetbiosName, ScopeId), RecordBytesError> {
        let (name, scope) = read_key(&mut ByteReader::new(bytes))?;
        Ok((name, decode_scope(scope)?))
    }

    /// Returns the length of the key at the start of `bytes`, or `None` if the key is truncated.
    pub fn key_len(bytes: &[u8]) -> Option<usize> {
        let length = 17 + usize::from(*bytes.get(16)?);
        (bytes.len() >= length).then_some(length)
    }

    /// Appends the record's key and value to `buf`.
    pub fn encode(&self, buf: &mut Vec<u8>) {
        NameRecord::encode_key(&self.name, &self.scope, buf);
        let fixed = u8::from(self.is_static()) << 4;
        let members = &self.members[..self.members.len().min(MEMBERS_MAX)];
        let has_sources = members.iter().any(|member| member.source != MemberSource::Unmarked);
        // Appending whole arrays needs fewer capacity checks than appending each field.
        let mut head = [0; 22];
        head[0] = self.kind.code() | self.state.code() << 2 | fixed | self.node_type.bits() << 5;
        if has_sources {
            head[0] |= HAS_SOURCES;
        }
        head[1..5].copy_from_slice(&self.owner.0.octets());
        head[5..13].copy_from_slice(&self.version.0.to_be_bytes());
        head[13..21].copy_from_slice(&self.stamp.0.to_be_bytes());
        head[21] = members.len() as u8;
        buf.extend_from_slice(&head);
        for member in members {
            let mut bytes = [0; 16];
            bytes[..4].copy_from_slice(&member.address.octets());
            bytes[4..8].copy_from_slice(&member.owner.0.octets());
            bytes[8..].copy_from_slice(&member.stamp.0.to_be_bytes());
            buf.extend_from_slice(&bytes);
        }
        if has_sources {
            buf.extend(members.iter().map(|member| member.source.code()));
        }
    }

    /// Decodes a record from its key and value.
    ///
    /// # Errors
    ///
    /// Returns a [`RecordBytesError`] unless `bytes` holds exactly one well-formed record.
    pub fn decode(bytes: &[u8]) -> Result<NameRecord, RecordBytesError> {
        let encoded = EncodedRecord::parse(bytes)?;
        let EncodedRecord { name, scope, kind, state, flags, owner, version, stamp, .. } = encoded;
        Ok(NameRecord {
            name,
            scope: decode_scope(scope)?,
            kind,
            state,
            origin: if flags & 0x10 != 0 { Origin::Static } else { Origin::Dynamic },
            node_type: NodeType::from_bits((flags >> 5) & 3),
            owner,
            version,
            stamp,
            members: Members::from_iter(encoded.members()),
        })
    }
}

#[inline]
fn read_key<'a>(
    reader: &mut ByteReader<'a, RecordBytesError>,
) -> Result<(NetbiosName, &'a [u8]), RecordBytesError> {
    let name = NetbiosName::from_bytes(reader.array()?);
    let scope_length = usize::from(reader.u8()?);
    Ok((name, reader.take(scope_length)?))
}

fn decode_scope(text: &[u8]) -> Result<ScopeId, RecordBytesError> {
    ScopeId::replicated(text).map_err(|_| RecordBytesError::BadScope)
}
