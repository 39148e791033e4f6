//! Static mappings as an administrator gives them: their types, the names each type stands for, and why one
//! is refused.

use super::profile::WinsVersion;
use super::record::NameKind;
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The types of the user interface; each creates several records.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum StaticType {
    /// One host: names 00, 03 and 20 (Q172734).
    Unique,
    /// A normal group: name 1E (NBTE <3>).
    Group,
    /// A domain: name 1C with a list. Called internet group in 3.5 and 3.51 (Q140064).
    DomainName,
    /// A user-defined internet group, 4.0 on: names 00, 03 and 20 with a list. Before, the same as a
    /// domain name.
    InternetGroup,
    /// One host with several addresses: names 00, 03 and 20 (Q249866).
    Multihomed,
}

/// A static mapping to be entered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StaticMapping {
    /// The name. Its own suffix counts only when `exact` is set.
    pub name: NetbiosName,
    /// Its scope. WINS Manager cannot give one (Q145659), a file cannot either.
    pub scope: ScopeId,
    /// What it is.
    pub kind: StaticType,
    /// Whether to create this one name instead of the type's suffixes: quoted names in LMHOSTS.
    pub exact: bool,
    /// Its addresses, 1 to 25; a normal group needs none.
    pub addresses: Vec<Ipv4Addr>,
}

/// Why a static mapping was refused.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum StaticError {
    /// A record of another type has the name (Q146053).
    #[error("{name} exists as {stored:?}, which a static {wanted:?} cannot replace")]
    TypeConflict {
        /// The name.
        name: NetbiosName,
        /// What is stored.
        stored: NameKind,
        /// What was to be entered.
        wanted: NameKind,
    },
    /// No address, several for a unique name, or more than a record holds.
    #[error("{name} was given {count} addresses, allowed are {low} to {high}")]
    AddressCount {
        /// The name.
        name: NetbiosName,
        /// How many it was given.
        count: u16,
        /// The least.
        low: u8,
        /// The most.
        high: u8,
    },
    /// There is no static record of this name with this address.
    #[error("{name} has no static address {address} here")]
    NoSuchMember {
        /// The name.
        name: NetbiosName,
        /// The address.
        address: Ipv4Addr,
    },
    /// One address of a static multihomed record cannot be deleted (Q150731): delete the mapping and enter
    /// it again.
    #[error("{name} is multihomed: its addresses cannot be deleted one by one")]
    NotOneByOne {
        /// The name.
        name: NetbiosName,
    },
}

impl StaticType {
    /// The kind of record it creates.
    pub const fn kind(self) -> NameKind {
        match self {
            StaticType::Unique => NameKind::Unique,
            StaticType::Group => NameKind::Group,
            StaticType::DomainName | StaticType::InternetGroup => NameKind::InternetGroup,
            StaticType::Multihomed => NameKind::Multihomed,
        }
    }

    /// The suffixes of the names it creates in this version.
    pub fn suffixes(self, version: WinsVersion) -> &'static [Suffix] {
        match self {
            StaticType::Unique | StaticType::Multihomed => &Suffix::OF_COMPUTER,
            StaticType::Group => &[Suffix::BROWSER_ELECTIONS],
            StaticType::DomainName => &[Suffix::DOMAIN_CONTROLLERS],
            StaticType::InternetGroup if version < WinsVersion::Nt40 => {
                &[Suffix::DOMAIN_CONTROLLERS]
            }
            StaticType::InternetGroup => &Suffix::OF_COMPUTER,
        }
    }

    /// Least and most addresses it takes.
    pub(super) const fn address_count(self) -> (u8, u8) {
        match self {
            StaticType::Unique => (1, 1),
            StaticType::Group => (0, super::MEMBERS_MAX as u8),
            _ => (1, super::MEMBERS_MAX as u8),
        }
    }
}

impl StaticMapping {
    /// A mapping of these addresses, without scope, with the suffixes of its type.
    pub fn new(name: NetbiosName, kind: StaticType, addresses: Vec<Ipv4Addr>) -> StaticMapping {
        StaticMapping { name, scope: ScopeId::none(), kind, exact: false, addresses }
    }

    /// The names it creates in this version.
    pub fn names(&self, version: WinsVersion) -> impl Iterator<Item = NetbiosName> + use<> {
        let suffixes = if self.exact { &[] } else { self.kind.suffixes(version) };
        let (name, exact) = (self.name, self.exact);
        let several = suffixes.iter().map(move |&suffix| name.with_suffix(suffix));
        exact.then_some(name).into_iter().chain(several)
    }

    /// The same as mappings that can be entered one after the other: each has no more addresses than a record
    /// holds, and those of the later ones take the place of the oldest (Q140064).
    pub(super) fn typed(self) -> Vec<StaticMapping> {
        let addresses = self.addresses.chunks(super::MEMBERS_MAX);
        addresses.map(|part| StaticMapping { addresses: part.to_vec(), ..self.clone() }).collect()
    }
}
