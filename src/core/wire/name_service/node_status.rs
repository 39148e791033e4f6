//! The record data of a node status response (RFC 1002 4.2.18): a count, 18-byte name entries and
//! statistics.

use super::NodeType;
use crate::name::NetbiosName;

/// The NAME_FLAGS field of an entry in a node's name table. All bits are preserved.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct NameFlags(pub u16);

/// An entry in a node's name table.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NodeStatusName {
    /// The name, without a scope.
    pub name: NetbiosName,
    /// The name's type and state.
    pub flags: NameFlags,
}

/// The statistics block at the end of a node status response: the adapter's address and 40 bytes of
/// counters, which Microsoft's systems leave zero.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NodeStatistics {
    /// UNIT_ID: the hardware address.
    pub unit_id: [u8; 6],
    /// The undecoded bytes of the statistics fields that RFC 1002 4.2.18 lists from JUMPERS to
    /// SESSION_DATA_PACKET_SIZE.
    pub counters: [u8; 40],
}

/// A borrowed view of the record data of a node status response.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NodeStatus<'a> {
    names: &'a [u8],
    statistics: &'a [u8],
}

impl NameFlags {
    const GROUP: u16 = 0x8000;
    const DEREGISTERING: u16 = 0x1000;
    const CONFLICT: u16 = 0x0800;
    const ACTIVE: u16 = 0x0400;
    const PERMANENT: u16 = 0x0200;

    /// Creates the flags of an active name with the given group bit and node type.
    pub const fn active(is_group: bool, node_type: NodeType) -> NameFlags {
        let group = if is_group { NameFlags::GROUP } else { 0 };
        NameFlags(group | (node_type.bits() as u16) << 13 | NameFlags::ACTIVE)
    }

    /// Returns these flags with the conflict (CNF) bit set to `on`.
    pub const fn with_conflict(self, on: bool) -> NameFlags {
        self.with(NameFlags::CONFLICT, on)
    }

    /// Returns these flags with the deregistration (DRG) bit set to `on`. The bit marks a name that
    /// is being released.
    pub const fn with_deregistering(self, on: bool) -> NameFlags {
        self.with(NameFlags::DEREGISTERING, on)
    }

    /// Returns `true` for a group name (the G bit).
    pub const fn is_group(self) -> bool {
        self.0 & NameFlags::GROUP != 0
    }

    /// Returns the owner's node type (the ONT field).
    pub const fn node_type(self) -> NodeType {
        NodeType::from_bits((self.0 >> 13) as u8)
    }

    /// Returns `true` if the name is being released (the DRG bit).
    pub const fn is_deregistering(self) -> bool {
        self.0 & NameFlags::DEREGISTERING != 0
    }

    /// Returns `true` if the name is in conflict (the CNF bit).
    pub const fn is_conflict(self) -> bool {
        self.0 & NameFlags::CONFLICT != 0
    }

    /// Returns `true` if the name is active (the ACT bit).
    pub const fn is_active(self) -> bool {
        self.0 & NameFlags::ACTIVE != 0
    }

    /// Returns `true` for the permanent node name (the PRM bit).
    pub const fn is_permanent(self) -> bool {
        self.0 & NameFlags::PERMANENT != 0
    }

    const fn with(self, bit: u16, on: bool) -> NameFlags {
        NameFlags(if on { self.0 | bit } else { self.0 & !bit })
    }
}

impl NodeStatusName {
    /// The encoded length of an entry in bytes.
    pub const LEN: usize = 18;
}

impl NodeStatistics {
    /// The encoded length of the statistics block in bytes.
    pub const LEN: usize = 46;

    /// Creates statistics with the given hardware address and all counters zero.
    pub const fn new(unit_id: [u8; 6]) -> NodeStatistics {
        NodeStatistics { unit_id, counters: [0; 40] }
    }

    /// Encodes the statistics block.
    pub fn to_bytes(&self) -> [u8; NodeStatistics::LEN] {
        let mut bytes = [0; NodeStatistics::LEN];
        bytes[..6].copy_from_slice(&self.unit_id);
        bytes[6..].copy_from_slice(&self.counters);
        bytes
    }
}

impl<'a> NodeStatus<'a> {
    pub(super) fn new(rdata: &'a [u8]) -> Option<NodeStatus<'a>> {
        let (&count, rest) = rdata.split_first()?;
        let (names, statistics) = rest.split_at_checked(count as usize * NodeStatusName::LEN)?;
        Some(NodeStatus { names, statistics })
    }

    /// Returns the node's names in response order.
    pub fn names(&self) -> impl ExactSizeIterator<Item = NodeStatusName> + Clone + use<'a> {
        let entries = self.names.as_chunks::<{ NodeStatusName::LEN }>().0.iter();
        entries.map(|&[name @ .., high, low]| NodeStatusName {
            name: NetbiosName::from_bytes(name),
            flags: NameFlags(u16::from_be_bytes([high, low])),
        })
    }

    /// Returns the statistics, or `None` if they are truncated.
    pub fn statistics(&self) -> Option<NodeStatistics> {
        let (&unit_id, rest) = self.statistics.split_first_chunk()?;
        Some(NodeStatistics { unit_id, counters: *rest.first_chunk()? })
    }
}
