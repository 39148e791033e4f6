//! Static mappings as entered by an administrator: their types, the names that each type creates,
//! and the reasons for refusing one.

use super::profile::WinsVersion;
use super::record::{MemberSource, NameKind};
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// A static mapping type in the WINS user interface. One mapping may create several records.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum StaticType {
    /// A single host. The mapping creates records with the suffixes `<00>`, `<03>` and `<20>`
    /// (Q172734).
    Unique,
    /// A normal group. The mapping creates one record, with the suffix `<1E>` (MS-NBTE, note 3).
    Group,
    /// A domain: the name `<1C>` with an address list. Called an internet group in 3.5 and 3.51
    /// (Q140064).
    DomainName,
    /// A user-defined internet group. The mapping creates records with the suffixes `<00>`, `<03>`
    /// and `<20>`, each with an address list. Before NT 4.0, this type is the same as `DomainName`.
    InternetGroup,
    /// A single host with several addresses. The mapping creates records with the suffixes `<00>`,
    /// `<03>` and `<20>` (Q249866).
    Multihomed,
}

/// A static mapping to be entered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StaticMapping {
    /// The name to map. Its suffix is ignored unless `exact` is set.
    pub name: NetbiosName,
    /// The scope. Neither WINS Manager (Q145659) nor an LMHOSTS file can specify one.
    pub scope: ScopeId,
    pub kind: StaticType,
    /// Whether to create a record only for `name` with its own suffix, as for a quoted name in
    /// LMHOSTS. Otherwise, a record is created for each suffix of the mapping's type.
    pub exact: bool,
    /// The addresses, 1 to 25. A normal group needs none.
    pub addresses: Vec<Ipv4Addr>,
    /// Where the mapping comes from, which a real server stores with each address.
    pub source: MemberSource,
}

/// The reason why a static mapping was refused.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum StaticError {
    /// A record of another type has the name (Q146053).
    #[error(
        "{name} already exists with type {stored:?} and cannot be replaced by a static mapping of \
         type {wanted:?}"
    )]
    TypeConflict {
        name: NetbiosName,
        /// The kind of the stored record.
        stored: NameKind,
        /// The kind of record that the mapping would create.
        wanted: NameKind,
    },
    /// The mapping has the wrong number of addresses: none at all, several for a unique name, or
    /// more than a record can hold.
    #[error("{name} was given {count} addresses, but needs {low} to {high}")]
    AddressCount {
        name: NetbiosName,
        /// Number of addresses given.
        count: u16,
        /// Minimum number allowed.
        low: u8,
        /// Maximum number allowed.
        high: u8,
    },
    /// The name or its scope would change in replication. Only a hardened server checks this.
    #[error("{name} cannot be stored, because the name or its scope would change in replication")]
    NotReplicable { name: NetbiosName },
    /// There is no static record of this name with this address.
    #[error("{name} has no static mapping to {address} on this server")]
    NoSuchMember { name: NetbiosName, address: Ipv4Addr },
    /// A single address cannot be deleted from a static multihomed record (Q150731). The mapping
    /// must be deleted and entered again.
    #[error("{name} is multihomed, so its addresses cannot be deleted individually")]
    NotOneByOne { name: NetbiosName },
}

impl StaticType {
    /// Returns the kind of record that this type creates.
    pub const fn kind(self) -> NameKind {
        match self {
            StaticType::Unique => NameKind::Unique,
            StaticType::Group => NameKind::Group,
            StaticType::DomainName | StaticType::InternetGroup => NameKind::InternetGroup,
            StaticType::Multihomed => NameKind::Multihomed,
        }
    }

    /// Returns the suffixes of the names that this type creates in `version`.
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

    /// Returns the minimum and maximum number of addresses for this type.
    pub(super) const fn address_count(self) -> (u8, u8) {
        match self {
            StaticType::Unique => (1, 1),
            StaticType::Group => (0, super::MEMBERS_MAX as u8),
            _ => (1, super::MEMBERS_MAX as u8),
        }
    }
}

impl StaticMapping {
    /// Creates a mapping without a NetBIOS scope. `kind` determines the suffixes with which `name`
    /// is registered.
    pub fn new(name: NetbiosName, kind: StaticType, addresses: Vec<Ipv4Addr>) -> StaticMapping {
        let source = MemberSource::Unmarked;
        StaticMapping { name, scope: ScopeId::none(), kind, exact: false, addresses, source }
    }

    /// Returns the names that the mapping creates in `version`.
    pub fn names(&self, version: WinsVersion) -> impl Iterator<Item = NetbiosName> + use<> {
        let suffixes = if self.exact { &[] } else { self.kind.suffixes(version) };
        let name = self.name;
        let exact = self.exact;
        let several = suffixes.iter().map(move |&suffix| name.with_suffix(suffix));
        exact.then_some(name).into_iter().chain(several)
    }

    /// Splits the mapping into several mappings, each with few enough addresses to fit in one
    /// record. If the mappings are added to the database in order, later addresses replace the
    /// oldest ones (Q140064).
    pub fn split_to_fit(self) -> Vec<StaticMapping> {
        let addresses = self.addresses.chunks(super::MEMBERS_MAX);
        addresses.map(|part| StaticMapping { addresses: part.to_vec(), ..self.clone() }).collect()
    }
}
