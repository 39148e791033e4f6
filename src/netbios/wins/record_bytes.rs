//! The stored form of a record.
//!
//! ```text
//! key    16 name, 1 scope length, scope
//! value  1 kind | state << 2 | static << 4 | node type << 5,  4 owner,  8 version,  8 stamp,
//!        1 member count, then per member 4 address, 4 owner, 8 stamp
//! ```
//! Numbers are big-endian. The key comes first, so a database can split the bytes at
//! [`NameRecord::key_len`].

use super::members::{MEMBERS_MAX, Members};
use super::record::{Member, NameKind, NameRecord, Origin, Owner, RecordState, VersionId};
use thiserror::Error;
use winstorm_base::{BinaryFormatError, ByteReader, WallTime};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId};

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
}

impl BinaryFormatError for RecordBytesError {
    const BIG_ENDIAN: bool = true;
    fn truncated(_len: usize) -> RecordBytesError {
        RecordBytesError::Truncated
    }
}

impl NameRecord {
    /// Appends the database key for `name` and `scope` to `buf`.
    pub fn encode_key(name: &NetbiosName, scope: &ScopeId, buf: &mut Vec<u8>) {
        // Scopes longer than 237 bytes are refused at registration, and truncated in replicas.
        let scope = scope.as_bytes();
        let length = scope.len().min(255);
        buf.extend_from_slice(name.as_bytes());
        buf.push(length as u8);
        buf.extend_from_slice(&scope[..length]);
    }

    /// Decodes the name and scope at the start of `bytes`.
    ///
    /// # Errors
    ///
    /// Returns an error if the key is truncated or its scope is malformed.
    pub(crate) fn decode_key(bytes: &[u8]) -> Result<(NetbiosName, ScopeId), RecordBytesError> {
        read_key(&mut ByteReader::new(bytes))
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
        buf.push(self.kind.code() | self.state.code() << 2 | fixed | self.node_type.bits() << 5);
        buf.extend_from_slice(&self.owner.0.octets());
        buf.extend_from_slice(&self.version.0.to_be_bytes());
        buf.extend_from_slice(&self.stamp.0.to_be_bytes());
        let members = &self.members[..self.members.len().min(MEMBERS_MAX)];
        buf.push(members.len() as u8);
        for member in members {
            buf.extend_from_slice(&member.address.octets());
            buf.extend_from_slice(&member.owner.0.octets());
            buf.extend_from_slice(&member.stamp.0.to_be_bytes());
        }
    }

    /// Decodes a record from its key and value.
    ///
    /// # Errors
    ///
    /// Returns a [`RecordBytesError`] unless `bytes` holds exactly one well-formed record.
    pub fn decode(bytes: &[u8]) -> Result<NameRecord, RecordBytesError> {
        let mut reader = ByteReader::<RecordBytesError>::new(bytes);
        let (name, scope) = read_key(&mut reader)?;
        let flags = reader.u8()?;
        let mut record = NameRecord {
            name,
            scope,
            kind: NameKind::from_code(flags),
            state: RecordState::from_code(flags >> 2).ok_or(RecordBytesError::BadState)?,
            origin: if flags & 0x10 != 0 { Origin::Static } else { Origin::Dynamic },
            node_type: NodeType::from_bits((flags >> 5) & 3),
            owner: Owner(reader.ipv4()?),
            version: VersionId(reader.u64()?),
            stamp: WallTime(reader.u64()?),
            members: Members::none(),
        };
        let count = reader.u8()?;
        if usize::from(count) > MEMBERS_MAX {
            return Err(RecordBytesError::TooManyMembers(count));
        }
        for _ in 0..count {
            record.members.push(Member {
                address: reader.ipv4()?,
                owner: Owner(reader.ipv4()?),
                stamp: WallTime(reader.u64()?),
            });
        }
        match reader.remaining() {
            0 => Ok(record),
            left => Err(RecordBytesError::TooLong(left)),
        }
    }
}

fn read_key(
    reader: &mut ByteReader<'_, RecordBytesError>,
) -> Result<(NetbiosName, ScopeId), RecordBytesError> {
    let name = NetbiosName::from_bytes(reader.array()?);
    let scope_length = usize::from(reader.u8()?);
    let scope = ScopeId::replicated(reader.take(scope_length)?);
    Ok((name, scope.map_err(|_| RecordBytesError::BadScope)?))
}
