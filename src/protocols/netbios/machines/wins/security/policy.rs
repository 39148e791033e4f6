//! The security policy of a server on a real network, and the values that its reports use. The
//! `hardening` module enforces the policy.

use std::net::Ipv4Addr;
use std::ops::RangeInclusive;

/// The access lists and limits of a hardened server. The default places no restriction on clients.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Policy {
    /// ASCII names that can only have static mappings. Matching ignores letter case, padding, DNS
    /// domain, suffix and scope.
    pub static_only: Vec<String>,
    /// The senders that may query.
    pub query: AccessList,
    /// The senders that may register, refresh and release names.
    pub register: AccessList,
    /// The senders that may register, refresh and release `<1B>` and `<1C>` names. They must also
    /// be in `register`.
    pub domain_register: AccessList,
    /// Whether a registration or refresh must carry the address of its sender.
    pub own_address_only: bool,
    /// The access of replication peers that are not partners.
    pub non_partners: PeerAccess,
    /// The number of records, of all owners and states, at which new names are refused.
    pub max_records: Option<u32>,
    /// The number of records created by one sender at which its new names are refused.
    pub max_records_per_client: Option<u32>,
    /// Whether `max_records_per_client` also applies to loopback addresses.
    pub limits_loopback: bool,
}

/// A set of source addresses.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum AccessList {
    /// Every address.
    #[default]
    Any,
    /// The addresses in these ranges.
    Only(Vec<RangeInclusive<Ipv4Addr>>),
}

/// The access of replication peers that are not partners.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum PeerAccess {
    /// Non-partners are refused.
    #[default]
    None,
    /// Non-partners may pull records, if they are in [`Policy::query`].
    Read,
    /// Non-partners may also supply records, if they are in [`Policy::register`].
    Write,
}

/// The rule of a [`Policy`] that caused a refusal.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Refusal {
    /// The sender is not in [`Policy::query`].
    Query,
    /// The sender is not in [`Policy::register`].
    Register,
    /// The sender is not in [`Policy::domain_register`].
    DomainRegister,
    /// The request violates [`Policy::own_address_only`].
    OtherAddress,
    /// The database has reached [`Policy::max_records`].
    RecordLimit,
    /// The sender has reached [`Policy::max_records_per_client`].
    ClientLimit,
    /// A peer without write access sent an update notification.
    ReadOnlyPeer,
    /// The name or its scope would change in replication. No setting permits such a name.
    NotReplicable,
    /// The name's list of addresses is full, and the request may displace none of them.
    ListFull,
}

/// The cause of a change to a record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ChangeSource {
    /// A registration, refresh or release from this source address.
    Client(Ipv4Addr),
    /// A replica from this server.
    Peer(Ipv4Addr),
    /// A static mapping or another action of the administrator.
    Administrator,
    /// The server's own maintenance, such as scavenging.
    Maintenance,
}

impl AccessList {
    /// Returns `true` if `address` is in the set.
    pub fn contains(&self, address: Ipv4Addr) -> bool {
        match self {
            AccessList::Any => true,
            AccessList::Only(ranges) => ranges.iter().any(|range| range.contains(&address)),
        }
    }
}
