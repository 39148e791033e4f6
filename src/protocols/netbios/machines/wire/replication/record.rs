//! The name record format used in replication (MS-WINSRA 2.2.10).

use super::ReplicationError;
use super::codec::Reader;
use std::net::Ipv4Addr;
use winstorm_wire::name::{NetbiosName, ScopeId, Suffix};
use winstorm_wire::name_service::NodeType;

/// A name record as replicated between WINS servers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaRecord {
    /// The NetBIOS name.
    ///
    /// For suffix `<1B>`, the sender swaps the first and last bytes, and the receiver swaps them
    /// back whenever the first byte is 0x1B. A name that starts with 0x1B and has another suffix
    /// therefore arrives with those bytes swapped.
    pub name: NetbiosName,
    pub scope: ScopeId,
    /// Whether the record is a static mapping entered by an administrator.
    pub is_static: bool,
    /// The holder's node type.
    pub node_type: NodeType,
    /// The L bit of the record's flags. Implementations disagree on its meaning, so a receiver
    /// should ignore it. The receiver already knows the record's owner from the request that it
    /// sent.
    pub replica: bool,
    pub state: ReplicaState,
    /// The owner's version id.
    pub version: u64,
    /// The record type and its addresses.
    pub addresses: ReplicaAddresses,
    /// The reserved bytes of a received record, if they differ from the usual values. `None` in new
    /// records.
    pub unusual_reserved: Option<Box<ReservedBytes>>,
}

/// The state of a name record, in bits 3 and 2 of its flags.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ReplicaState {
    /// State 0: the name is in use.
    Active,
    /// State 1: the name was released. Windows does not send such records.
    Released,
    /// State 2: the record is to be deleted on all servers.
    Tombstone,
    /// State 3: undefined.
    Reserved,
}

/// The type of a name record, from bits 1 and 0 of its flags, and its addresses.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReplicaAddresses {
    /// Type 0: a unique name with one address.
    Unique(Ipv4Addr),
    /// Type 1: a normal group. The address is meaningless.
    NormalGroup(Ipv4Addr),
    /// Type 2: a special group with up to 25 members. At most 255 are encoded.
    SpecialGroup(Vec<ReplicaMember>),
    /// Type 3: a multihomed host with up to 25 addresses. At most 255 are encoded.
    Multihomed(Vec<ReplicaMember>),
}

/// A member of a special group, or an address of a multihomed host.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ReplicaMember {
    /// The WINS server that accepted the registration.
    pub owner: Ipv4Addr,
    pub address: Ipv4Addr,
}

/// The reserved and padding bytes of a name record, kept for lossless re-encoding.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ReservedBytes {
    /// The padding after the name. The name's length determines how many of these bytes are used.
    padding: [u8; 4],
    before_flags: [u8; 3],
    group: [u8; 4],
    after_count: [u8; 3],
    trailer: [u8; 4],
    /// Whether a `<1B>` name arrived without its first and last bytes swapped.
    not_swapped: bool,
}

impl ReplicaRecord {
    /// The encoded length in bytes of a record with one address and no scope.
    pub(crate) const LEN_MIN: usize = 48;

    /// Creates an active, dynamic record for a B node.
    #[inline]
    pub fn new(
        name: NetbiosName,
        scope: ScopeId,
        version: u64,
        addresses: ReplicaAddresses,
    ) -> ReplicaRecord {
        ReplicaRecord {
            name,
            scope,
            is_static: false,
            node_type: NodeType::B,
            replica: false,
            state: ReplicaState::Active,
            version,
            addresses,
            unusual_reserved: None,
        }
    }

    /// Returns `true` if a partner that receives a record of `name` in `scope` stores the same name
    /// and scope.
    ///
    /// The name field cannot express every name. A first byte of 0x1B marks a swapped name (see
    /// [`ReplicaRecord::name`]), a zero byte ends the scope, and a receiver keeps only
    /// [`ScopeId::STORED_MAX`] bytes of the scope.
    pub fn preserves(name: &NetbiosName, scope: &ScopeId) -> bool {
        let looks_swapped =
            name.as_bytes()[0] == Suffix::DOMAIN_MASTER.0 && name.suffix() != Suffix::DOMAIN_MASTER;
        let scope = scope.as_bytes();
        !looks_swapped && !scope.contains(&0) && scope.len() <= ScopeId::STORED_MAX
    }

    /// Returns the length of the name field in bytes, which is 17 without a scope.
    ///
    /// NT 4.0 accepts name fields longer than 255 bytes. Later versions discard a whole response if
    /// it contains such a field (MS-WINSRA 2.2.10).
    pub fn name_len(&self) -> usize {
        16 + self.scope.as_bytes().len() + 1
    }

    /// Returns the encoded flags byte.
    #[inline]
    pub fn flags(&self) -> u8 {
        u8::from(self.is_static) << 7
            | self.node_type.bits() << 5
            | u8::from(self.replica) << 4
            | self.state.bits() << 2
            | self.addresses.type_bits()
    }

    /// Appends the encoded record to `out`.
    #[inline]
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        match self.addresses {
            ReplicaAddresses::Unique(address)
                if self.scope.is_none()
                    && self.unusual_reserved.is_none()
                    && self.name.suffix() != Suffix::DOMAIN_MASTER =>
            {
                let mut bytes = PLAIN;
                bytes[4..20].copy_from_slice(self.name.as_bytes());
                bytes[27] = self.flags();
                bytes[32..40].copy_from_slice(&self.version.to_be_bytes());
                bytes[40..44].copy_from_slice(&address.octets());
                out.extend_from_slice(&bytes);
            }
            _ => self.encode_any(out),
        }
    }

    fn encode_any(&self, out: &mut Vec<u8>) {
        let usual = ReservedBytes::usual(&self.addresses);
        let reserved = self.unusual_reserved.as_deref().unwrap_or(&usual);
        let mut raw = *self.name.as_bytes();
        if self.name.suffix() == Suffix::DOMAIN_MASTER && !reserved.not_swapped {
            raw.swap(0, 15);
        }
        let name_len = self.name_len();
        out.extend_from_slice(&(name_len as u32).to_be_bytes());
        out.extend_from_slice(&raw);
        out.extend_from_slice(self.scope.as_bytes());
        out.push(0);
        out.extend_from_slice(&reserved.padding[..padding_len(name_len)]);
        out.extend_from_slice(&reserved.before_flags);
        out.push(self.flags());
        out.extend_from_slice(&reserved.group);
        out.extend_from_slice(&self.version.to_be_bytes());
        match &self.addresses {
            ReplicaAddresses::Unique(address) | ReplicaAddresses::NormalGroup(address) => {
                out.extend_from_slice(&address.octets());
            }
            ReplicaAddresses::SpecialGroup(members) | ReplicaAddresses::Multihomed(members) => {
                let members = &members[..members.len().min(u8::MAX as usize)];
                out.push(members.len() as u8);
                out.extend_from_slice(&reserved.after_count);
                for member in members {
                    out.extend_from_slice(&member.owner.octets());
                    out.extend_from_slice(&member.address.octets());
                }
            }
        }
        out.extend_from_slice(&reserved.trailer);
    }

    #[inline]
    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<ReplicaRecord, ReplicationError> {
        if !reader.peek_rest().first_chunk().is_some_and(is_plain) {
            return ReplicaRecord::decode_any(reader);
        }
        let [_, _, _, _, name @ ..] = reader.array::<20>()?;
        let [.., flags, _, _, _, _] = reader.array::<12>()?;
        let version = reader.u64()?;
        let address = reader.ipv4()?;
        let _trailer = reader.u32()?;
        let name = NetbiosName::from_bytes(name);
        let addresses = ReplicaAddresses::Unique(address);
        Ok(ReplicaRecord::new(name, ScopeId::none(), version, addresses).with_flags(flags))
    }

    /// Sets the fields that the flags byte encodes, other than the record type.
    fn with_flags(mut self, flags: u8) -> ReplicaRecord {
        self.is_static = flags & 0x80 != 0;
        self.node_type = NodeType::from_bits(flags >> 5);
        self.replica = flags & 0x10 != 0;
        self.state = ReplicaState::from_bits(flags >> 2);
        self
    }

    fn decode_any(reader: &mut Reader<'_>) -> Result<ReplicaRecord, ReplicationError> {
        let start = reader.position();
        let name_len = reader.u32()? as usize;
        let (name, scope, not_swapped) = decode_name(reader, name_len, start)?;
        let mut padding = [0; 4];
        let used = padding_len(name_len);
        padding[..used].copy_from_slice(reader.take(used)?);
        let before_flags = reader.array()?;
        let [flags] = reader.array()?;
        let group = reader.array()?;
        let version = reader.u64()?;
        let (addresses, after_count) = decode_addresses(reader, flags)?;
        let trailer = reader.array()?;
        let reserved =
            ReservedBytes { padding, before_flags, group, after_count, trailer, not_swapped };
        let usual = reserved == ReservedBytes::usual(&addresses);
        let mut record = ReplicaRecord::new(name, scope, version, addresses).with_flags(flags);
        record.unusual_reserved = (!usual).then(|| Box::new(reserved));
        Ok(record)
    }
}

/// The constant bytes of a *plain* record: a unique name without a scope, with the usual reserved
/// bytes, that needs no bytes swapped. Nearly all records are plain, so they have a fast path.
const PLAIN: [u8; ReplicaRecord::LEN_MIN] = {
    let mut bytes = [0; ReplicaRecord::LEN_MIN];
    bytes[3] = 17;
    (bytes[44], bytes[45], bytes[46], bytes[47]) = (0xFF, 0xFF, 0xFF, 0xFF);
    bytes
};

/// Returns `true` if `bytes` encode a plain record; see [`PLAIN`].
#[inline]
fn is_plain(bytes: &[u8; ReplicaRecord::LEN_MIN]) -> bool {
    let first = bytes[4];
    let suffix = bytes[19];
    let flags = bytes[27];
    bytes[..4] == PLAIN[..4]
        && bytes[20..27] == PLAIN[20..27]
        && bytes[28..32] == PLAIN[28..32]
        && bytes[44..] == PLAIN[44..]
        && flags & 3 == 0
        && first != Suffix::DOMAIN_MASTER.0
        && suffix != Suffix::DOMAIN_MASTER.0
}

/// Returns the padding after a name: enough to reach a multiple of 4, or 4 bytes if the name is
/// already aligned.
const fn padding_len(name_len: usize) -> usize {
    4 - name_len % 4
}

/// Reads the name field of the record at offset `start`. The returned flag is
/// [`ReservedBytes::not_swapped`].
fn decode_name(
    reader: &mut Reader<'_>,
    name_len: usize,
    start: usize,
) -> Result<(NetbiosName, ScopeId, bool), ReplicationError> {
    let bad = ReplicationError::BadName(start);
    if !(17..=16 + ScopeId::LEN_MAX + 1).contains(&name_len) {
        return Err(bad);
    }
    let mut raw: [u8; 16] = reader.array()?;
    let text = reader.take(name_len - 17)?;
    if reader.array()? != [0] {
        return Err(bad);
    }
    let not_swapped = raw[15] == Suffix::DOMAIN_MASTER.0 && raw[0] != raw[15];
    if raw[0] == Suffix::DOMAIN_MASTER.0 {
        raw.swap(0, 15);
    }
    let scope = ScopeId::replicated(text).map_err(|_| bad)?;
    Ok((NetbiosName::from_bytes(raw), scope, not_swapped))
}

/// Reads the addresses of a record, and the reserved bytes that follow their count.
fn decode_addresses(
    reader: &mut Reader<'_>,
    flags: u8,
) -> Result<(ReplicaAddresses, [u8; 3]), ReplicationError> {
    let kind = flags & 3;
    match kind {
        0 => return Ok((ReplicaAddresses::Unique(reader.ipv4()?), [0; 3])),
        1 => return Ok((ReplicaAddresses::NormalGroup(reader.ipv4()?), [0; 3])),
        _ => {}
    }
    let [count] = reader.array()?;
    let after_count = reader.array()?;
    let members = (0..count)
        .map(|_| Ok(ReplicaMember { owner: reader.ipv4()?, address: reader.ipv4()? }))
        .collect::<Result<Vec<ReplicaMember>, ReplicationError>>()?;
    let addresses = match kind {
        2 => ReplicaAddresses::SpecialGroup(members),
        _ => ReplicaAddresses::Multihomed(members),
    };
    Ok((addresses, after_count))
}

impl ReplicaState {
    /// Converts the low two bits of `bits` to a state.
    pub const fn from_bits(bits: u8) -> ReplicaState {
        match bits & 3 {
            0 => ReplicaState::Active,
            1 => ReplicaState::Released,
            2 => ReplicaState::Tombstone,
            _ => ReplicaState::Reserved,
        }
    }

    /// Returns the two-bit wire encoding of the state.
    pub const fn bits(self) -> u8 {
        self as u8
    }
}

impl ReplicaAddresses {
    /// Returns the two-bit wire encoding of the record type.
    pub(crate) const fn type_bits(&self) -> u8 {
        match self {
            ReplicaAddresses::Unique(_) => 0,
            ReplicaAddresses::NormalGroup(_) => 1,
            ReplicaAddresses::SpecialGroup(_) => 2,
            ReplicaAddresses::Multihomed(_) => 3,
        }
    }
}

impl ReservedBytes {
    fn usual(addresses: &ReplicaAddresses) -> ReservedBytes {
        let is_group = matches!(addresses.type_bits(), 1 | 2);
        ReservedBytes {
            padding: [0; 4],
            before_flags: [0; 3],
            group: [u8::from(is_group), 0, 0, 0],
            after_count: [0; 3],
            trailer: [0xFF; 4],
            not_swapped: false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wire::replication::Message;

    fn record(name: &str) -> ReplicaRecord {
        let addresses = ReplicaAddresses::Unique(Ipv4Addr::new(10, 1, 2, 3));
        ReplicaRecord::new(name.parse().expect("a name"), ScopeId::none(), 0x0102_0304, addresses)
    }

    #[test]
    fn the_fast_paths_agree_with_the_general_ones_whichever_byte_differs() {
        let mut plain = Vec::new();
        record("PC#20").encode_any(&mut plain);
        assert!(plain.first_chunk().is_some_and(is_plain));
        for (place, byte) in
            (0..plain.len()).flat_map(|at| (0..=u8::MAX).map(move |byte| (at, byte)))
        {
            let mut bytes = plain.clone();
            bytes[place] = byte;
            let decoded = ReplicaRecord::decode(&mut Reader::new(&bytes));
            assert_eq!(decoded, ReplicaRecord::decode_any(&mut Reader::new(&bytes)));
            let Ok(decoded) = decoded else { continue };
            let (mut fast, mut general) = (Vec::new(), Vec::new());
            decoded.encode(&mut fast);
            decoded.encode_any(&mut general);
            assert_eq!(fast, general);
        }
    }

    #[test]
    fn streamed_records_encode_like_a_response() {
        for records in [vec![], vec![record("A#20")], vec![record("A#20"), record("B#1B")]] {
            let (mut streamed, mut whole) = (vec![1], vec![1]);
            let count =
                Message::encode_records(7, records.iter().cloned(), u32::MAX, &mut streamed);
            assert_eq!(count, Some(records.len() as u32));
            Message::records_response(7, records).encode(&mut whole);
            assert_eq!(streamed, whole);
        }
    }
}
