//! Name records: the data that a WINS database holds for one name (MS-WINSRA 2.2.10.1, Q140064).
//!
//! Records are kept small because a million of them must fit in memory: a record with one address
//! takes 80 bytes.

use super::members::Members;
use std::cmp::Ordering;
use std::fmt;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::WallTime;
pub use winstorm_wire::is_host_address;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId};

/// The WINS server that assigned a record's version id.
#[derive(Copy, Clone, PartialEq, Eq, Hash)]
pub struct Owner(pub Ipv4Addr);

/// A value of an owner's global version counter. A newer change has a higher version (MS-WINSRA
/// 3.1.1).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct VersionId(pub u64);

/// The four record types. Each variant lists its code on the wire (MS-WINSRA 2.2.10.1).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum NameKind {
    /// Code 0: a name with one holder and one address.
    Unique,
    /// Code 1: a normal group. Members are not recorded, and queries are answered with
    /// 255.255.255.255.
    Group,
    /// Code 2: an internet (special) group, which lists up to 25 members.
    InternetGroup,
    /// Code 3: a name with one holder and up to 25 addresses.
    Multihomed,
}

/// The lifecycle state of a record.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RecordState {
    /// Code 0: the name is in use.
    Active,
    /// Code 1: the name has been released. Only the owner knows this state; it is never replicated.
    Released,
    /// Code 2: the name is extinct. The state is replicated so that every server deletes the
    /// record.
    Tombstone,
}

/// The way in which a record was created.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Origin {
    /// Registered by a client.
    Dynamic,
    /// Entered by an administrator. Static records do not expire.
    Static,
}

/// An address in a record, with its owner and expiry time.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Member {
    pub address: Ipv4Addr,
    /// The WINS server at which the address was registered.
    pub owner: Owner,
    /// The time at which the entry expires unless it is renewed; [`WallTime::NEVER`] for static
    /// entries.
    pub stamp: WallTime,
    /// The way in which the address got into the record.
    pub source: MemberSource,
}

/// The way in which an address got into a record, where that decides what may remove it.
///
/// Only a real server notes this. It is stored, but replication does not carry it.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum MemberSource {
    /// Code 0: none of the others is known to apply. The address may have registered itself, be
    /// part of a replica, or date from a database of format 2.
    #[default]
    Unmarked,
    /// Code 1: a computer with another address has registered it in a list.
    ThirdParty,
    /// Code 2: a file of static mappings lists it.
    File,
    /// Code 3: an administrator has entered it as a static mapping.
    Administrator,
    /// Code 4: it was a dynamic member when a static mapping made its whole list static.
    Pinned,
}

/// The database record of a NetBIOS name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NameRecord {
    /// The name, compared byte by byte.
    pub name: NetbiosName,
    /// The NetBIOS scope of the name, usually empty.
    pub scope: ScopeId,
    /// Unique, group, internet group or multihomed.
    pub kind: NameKind,
    /// Active, released or tombstone.
    pub state: RecordState,
    /// Whether the record is dynamic or static.
    pub origin: Origin,
    /// The node type that the client sent. It is stored, but responses carry 0 instead (Q189101).
    pub node_type: NodeType,
    /// The server that assigned `version`.
    pub owner: Owner,
    /// The version id that the owner assigned to this revision of the record.
    pub version: VersionId,
    /// The time at which the current state expires; [`WallTime::NEVER`] for static records.
    pub stamp: WallTime,
    /// The addresses. A unique record has one; a normal group has one placeholder.
    pub members: Members,
}

impl Owner {
    /// Returns the IP address of the owning server.
    pub const fn address(self) -> Ipv4Addr {
        self.0
    }
}

impl Ord for Owner {
    /// Compares the addresses as integers, which is faster than comparing their bytes.
    #[inline]
    fn cmp(&self, other: &Owner) -> Ordering {
        self.0.to_bits().cmp(&other.0.to_bits())
    }
}

impl PartialOrd for Owner {
    #[inline]
    fn partial_cmp(&self, other: &Owner) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl VersionId {
    /// The value that precedes the first version.
    pub const ZERO: VersionId = VersionId(0);
    /// The first version in use. Requests for all records start here (MS-WINSRA 3.2.5.3).
    pub const FIRST: VersionId = VersionId(1);

    /// The range that contains every version.
    pub(crate) const ALL: RangeInclusive<VersionId> = VersionId::ZERO..=VersionId(u64::MAX);

    /// Returns the next version, saturating at `u64::MAX`.
    pub const fn next(self) -> VersionId {
        VersionId(self.0.saturating_add(1))
    }
}

impl Member {
    /// Creates a member whose source is [`MemberSource::Unmarked`].
    pub const fn new(address: Ipv4Addr, owner: Owner, stamp: WallTime) -> Member {
        Member { address, owner, stamp, source: MemberSource::Unmarked }
    }
}

impl MemberSource {
    /// Returns the code used in the store.
    pub(super) const fn code(self) -> u8 {
        self as u8
    }
    /// Returns the source with `code`, if there is one.
    pub(super) const fn from_code(code: u8) -> Option<MemberSource> {
        match code {
            0 => Some(MemberSource::Unmarked),
            1 => Some(MemberSource::ThirdParty),
            2 => Some(MemberSource::File),
            3 => Some(MemberSource::Administrator),
            4 => Some(MemberSource::Pinned),
            _ => None,
        }
    }
}

impl NameKind {
    /// Returns the code used in replication messages and in the store.
    pub const fn code(self) -> u8 {
        self as u8
    }
    /// Returns the kind encoded in the low two bits of `code`.
    pub const fn from_code(code: u8) -> NameKind {
        match code & 3 {
            0 => NameKind::Unique,
            1 => NameKind::Group,
            2 => NameKind::InternetGroup,
            _ => NameKind::Multihomed,
        }
    }
    /// Returns `true` if requests and responses for this kind of name carry the group bit.
    pub const fn is_group(self) -> bool {
        matches!(self, NameKind::Group | NameKind::InternetGroup)
    }
    /// Returns `true` for internet groups and multihomed names, whose records list several members.
    pub const fn has_member_list(self) -> bool {
        matches!(self, NameKind::InternetGroup | NameKind::Multihomed)
    }
    /// Returns `true` for unique and multihomed names, which belong to a single host.
    pub const fn has_single_holder(self) -> bool {
        matches!(self, NameKind::Unique | NameKind::Multihomed)
    }
}

impl RecordState {
    /// Returns the code used in replication messages and in the store.
    pub const fn code(self) -> u8 {
        self as u8
    }
    /// Returns the state encoded in the low two bits of `code`, or `None` for the reserved value 3.
    pub const fn from_code(code: u8) -> Option<RecordState> {
        match code & 3 {
            0 => Some(RecordState::Active),
            1 => Some(RecordState::Released),
            2 => Some(RecordState::Tombstone),
            _ => None,
        }
    }
}

impl NameRecord {
    pub fn is_active(&self) -> bool {
        self.state == RecordState::Active
    }
    /// Returns `true` if the record is an active special group with no members left.
    ///
    /// Such a record behaves as if released: it does not answer queries, is not sent to partners,
    /// and is replaced by any replica (observed on Windows Server 2003).
    #[inline]
    pub(crate) fn is_empty_group(&self) -> bool {
        self.kind == NameKind::InternetGroup && self.is_active() && self.members.is_empty()
    }
    /// Returns `true` if an administrator entered the record.
    pub fn is_static(&self) -> bool {
        self.origin == Origin::Static
    }
    /// Returns the member addresses in stored order.
    #[inline]
    pub fn addresses(&self) -> impl Iterator<Item = Ipv4Addr> + '_ {
        self.members.iter().map(|member| member.address)
    }
    /// Returns `true` if a member of the record has `address`.
    #[inline]
    pub fn has_address(&self, address: Ipv4Addr) -> bool {
        self.members.find(address).is_some()
    }
    /// Returns `true` if the server `own` treats `member` as valid at time `wall`.
    ///
    /// Members expire individually only in active internet group and multihomed records, and only
    /// at the server where they registered. Other servers keep treating them as valid, because
    /// refreshes are not replicated. Static members never expire.
    #[inline]
    pub fn is_live(&self, member: &Member, own: Owner, wall: WallTime) -> bool {
        !self.kind.has_member_list()
            || !self.is_active()
            || member.owner != own
            || member.stamp > wall
    }
    /// Returns the state that the server `own` uses when it handles a request at time `wall`. An
    /// active record whose members have all expired counts as released.
    #[inline]
    pub(crate) fn effective_state(&self, own: Owner, wall: WallTime) -> RecordState {
        let hidden = self.is_active()
            && !self.members.is_empty()
            && self.live_members(own, wall).next().is_none();
        if hidden { RecordState::Released } else { self.state }
    }
    /// Returns the first valid address of an active unique or multihomed record, as the server
    /// `own` sees it at time `wall`. Returns `None` for any other record.
    pub(crate) fn holder(&self, own: Owner, wall: WallTime) -> Option<Ipv4Addr> {
        let first = self.live_members(own, wall).next()?;
        (self.kind.has_single_holder() && self.is_active()).then_some(first.address)
    }
    /// Returns the members that the server `own` treats as valid at time `wall`; see
    /// [`NameRecord::is_live`].
    #[inline]
    pub fn live_members(&self, own: Owner, wall: WallTime) -> impl Iterator<Item = &Member> + '_ {
        self.members.iter().filter(move |member| self.is_live(member, own, wall))
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}
winstorm_base::debug_as_display!(Owner);
impl fmt::Display for VersionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}
impl fmt::Debug for VersionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "v{}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_with_one_address_is_small() {
        assert!(size_of::<NameRecord>() <= 80, "{} bytes", size_of::<NameRecord>());
    }

    #[test]
    fn codes_round_trip() {
        for code in 0..4 {
            assert_eq!(NameKind::from_code(code).code(), code);
            let state = RecordState::from_code(code);
            assert_eq!(state.map(RecordState::code), (code < 3).then_some(code));
        }
    }
}
