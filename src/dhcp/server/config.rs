//! What an administrator sets: scopes, exclusions, reservations and options; and what is wrong with it.
//!
//! [`DhcpConfig::check`] finds all mistakes at once. A server starts only with a configuration that has none.

use super::profile::DhcpProfile;
use crate::ClientId;
use crate::message::{HardwareAddress, seconds};
use crate::options::{Options, length_fits};
use dhcproto::v4::OptionCode;
use std::fmt;
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_base::SimDuration;

/// A DHCP server's configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DhcpConfig {
    /// The version.
    pub profile: DhcpProfile,
    /// Options for every client, unless its scope or reservation says otherwise.
    pub options: Options,
    /// The scopes.
    pub scopes: Vec<ScopeConfig>,
}

/// The addresses of one subnet, and what goes with them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScopeConfig {
    /// The subnet.
    pub subnet: ScopeSubnet,
    /// The addresses that are given out.
    pub range: AddressRange,
    /// Parts of the range that are not.
    pub exclusions: Vec<AddressRange>,
    /// Addresses kept for certain clients.
    pub reservations: Vec<Reservation>,
    /// Options of the scope.
    pub options: Options,
    /// Whether it gives out addresses at all.
    pub is_active: bool,
    /// How long a lease lasts; `None` is without end.
    pub lease: Option<SimDuration>,
    /// Scopes with the same number share one physical network (a superscope): a client gets an address of
    /// any.
    pub superscope: Option<u16>,
}

/// An address kept for a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reservation {
    /// The address.
    pub address: Ipv4Addr,
    /// For whom.
    pub client: ClientId,
    /// Options for this client alone.
    pub options: Options,
}

/// A subnet.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ScopeSubnet {
    /// Its number.
    pub address: Ipv4Addr,
    /// Its mask.
    pub mask: Ipv4Addr,
}

/// Addresses that follow each other.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct AddressRange {
    /// The first.
    pub first: Ipv4Addr,
    /// The last, which belongs to it.
    pub last: Ipv4Addr,
}

/// A mistake in a configuration. Every one names the scope by its subnet.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum ConfigError {
    /// The mask has ones behind zeros, or the address has bits that the mask does not cover.
    #[error("{0} is no subnet")]
    NoSubnet(ScopeSubnet),
    /// Two scopes for the same addresses.
    #[error("the subnets {0} and {1} overlap")]
    SubnetsOverlap(ScopeSubnet, ScopeSubnet),
    /// The range ends before it begins.
    #[error("scope {scope}: the range {range} is empty")]
    EmptyRange {
        /// The scope.
        scope: ScopeSubnet,
        /// The range.
        range: AddressRange,
    },
    /// The range has addresses of other subnets.
    #[error("scope {scope}: the range {range} is not in the subnet")]
    RangeOutside {
        /// The scope.
        scope: ScopeSubnet,
        /// The range.
        range: AddressRange,
    },
    /// The range has the address of the subnet itself or its broadcast address (Q177824).
    #[error("scope {scope}: {address} cannot be the address of a host")]
    NoHost {
        /// The scope.
        scope: ScopeSubnet,
        /// The address.
        address: Ipv4Addr,
    },
    /// An exclusion ends before it begins or has addresses that are not in the range.
    #[error("scope {scope}: the exclusion {exclusion} is not in the range")]
    ExclusionOutside {
        /// The scope.
        scope: ScopeSubnet,
        /// The exclusion.
        exclusion: AddressRange,
    },
    /// Two exclusions have addresses in common.
    #[error("scope {scope}: the exclusions {first} and {second} overlap")]
    ExclusionsOverlap {
        /// The scope.
        scope: ScopeSubnet,
        /// One.
        first: AddressRange,
        /// The other.
        second: AddressRange,
    },
    /// A reservation of an address of another subnet.
    #[error("scope {scope}: the reserved address {address} is not in the subnet")]
    ReservationOutside {
        /// The scope.
        scope: ScopeSubnet,
        /// The address.
        address: Ipv4Addr,
    },
    /// A reservation of an address that is excluded: it would never be given out.
    #[error("scope {scope}: the reserved address {address} is excluded")]
    ReservationExcluded {
        /// The scope.
        scope: ScopeSubnet,
        /// The address.
        address: Ipv4Addr,
    },
    /// One address for two clients, or two addresses for one.
    #[error("scope {scope}: {address} is reserved, or its client has a reservation already")]
    ReservedTwice {
        /// The scope.
        scope: ScopeSubnet,
        /// The second reservation's address.
        address: Ipv4Addr,
    },
    /// Option 46 is 1 (B), 2 (P), 4 (M) or 8 (H).
    #[error("{place}: node type {value} does not exist: 1, 2, 4 or 8")]
    NodeType {
        /// Where the option is set.
        place: OptionPlace,
        /// Its value.
        value: u8,
    },
    /// An option cannot have this length.
    #[error("{place}: option {code} cannot have {length} bytes")]
    OptionLength {
        /// Where the option is set.
        place: OptionPlace,
        /// The option.
        code: u8,
        /// The length of its value.
        length: usize,
    },
    /// An option that the server makes itself.
    #[error("{place}: option {code} is not set by hand")]
    OwnOption {
        /// Where the option is set.
        place: OptionPlace,
        /// The option.
        code: u8,
    },
}

/// Where an option is set.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OptionPlace {
    /// For the whole server.
    Server,
    /// For a scope.
    Scope(ScopeSubnet),
    /// For a reservation.
    Reservation(Ipv4Addr),
}

/// Options that the server makes itself for every answer.
const OWN: [OptionCode; 9] = [
    OptionCode::SubnetMask,
    OptionCode::RequestedIpAddress,
    OptionCode::AddressLeaseTime,
    OptionCode::OptionOverload,
    OptionCode::MessageType,
    OptionCode::ServerIdentifier,
    OptionCode::ParameterRequestList,
    OptionCode::ClientIdentifier,
    OptionCode::RelayAgentInformation,
];

impl DhcpConfig {
    /// All mistakes, in the order in which they stand.
    pub fn check(&self) -> Vec<ConfigError> {
        let mut errors = Vec::new();
        check_options(OptionPlace::Server, &self.options, &mut errors);
        for (n, scope) in self.scopes.iter().enumerate() {
            scope.check(&mut errors);
            let before = self.scopes[..n].iter().map(|scope| scope.subnet);
            errors.extend(
                before
                    .filter(|other| other.overlaps(scope.subnet))
                    .map(|other| ConfigError::SubnetsOverlap(other, scope.subnet)),
            );
        }
        errors
    }
}

impl ScopeConfig {
    /// A scope without exclusions, reservations and options, for leases as the version's dialogs propose
    /// them.
    pub fn new(subnet: ScopeSubnet, range: AddressRange, profile: &DhcpProfile) -> ScopeConfig {
        ScopeConfig {
            subnet,
            range,
            exclusions: Vec::new(),
            reservations: Vec::new(),
            options: Options::default(),
            is_active: true,
            lease: Some(profile.lease),
            superscope: None,
        }
    }

    /// The lease in seconds, as option 51 says it.
    pub(super) fn lease_seconds(&self) -> u32 {
        self.lease.map_or(u32::MAX, seconds)
    }

    fn check(&self, errors: &mut Vec<ConfigError>) {
        let (scope, range) = (self.subnet, self.range);
        if !scope.is_valid() {
            return errors.push(ConfigError::NoSubnet(scope));
        }
        if range.first > range.last {
            errors.push(ConfigError::EmptyRange { scope, range });
        } else if !scope.contains(range.first) || !scope.contains(range.last) {
            errors.push(ConfigError::RangeOutside { scope, range });
        } else {
            let no_hosts = scope.no_hosts().into_iter().flatten();
            errors.extend(
                no_hosts
                    .filter(|&address| range.contains(address))
                    .map(|address| ConfigError::NoHost { scope, address }),
            );
        }
        for (n, &exclusion) in self.exclusions.iter().enumerate() {
            let inside = range.contains(exclusion.first) && range.contains(exclusion.last);
            if !inside || exclusion.first > exclusion.last {
                errors.push(ConfigError::ExclusionOutside { scope, exclusion });
            }
            let before = self.exclusions[..n].iter().filter(|other| other.overlaps(exclusion));
            errors.extend(before.map(|&first| ConfigError::ExclusionsOverlap {
                scope,
                first,
                second: exclusion,
            }));
        }
        for (n, reservation) in self.reservations.iter().enumerate() {
            let address = reservation.address;
            if !scope.contains(address) {
                errors.push(ConfigError::ReservationOutside { scope, address });
            } else if scope.no_hosts().into_iter().flatten().any(|other| other == address) {
                errors.push(ConfigError::NoHost { scope, address });
            }
            if self.exclusions.iter().any(|exclusion| exclusion.contains(address)) {
                errors.push(ConfigError::ReservationExcluded { scope, address });
            }
            let same = |other: &Reservation| {
                other.address == address || other.client == reservation.client
            };
            if self.reservations[..n].iter().any(same) {
                errors.push(ConfigError::ReservedTwice { scope, address });
            }
            check_options(OptionPlace::Reservation(address), &reservation.options, errors);
        }
        check_options(OptionPlace::Scope(scope), &self.options, errors);
    }
}

fn check_options(place: OptionPlace, options: &Options, errors: &mut Vec<ConfigError>) {
    for (option, value) in options.iter() {
        let code = option.into();
        if OWN.contains(&option) {
            errors.push(ConfigError::OwnOption { place, code });
        } else if !length_fits(option, value.len()) {
            errors.push(ConfigError::OptionLength { place, code, length: value.len() });
        } else if option == OptionCode::NetBiosNodeType && ![1, 2, 4, 8].contains(&value[0]) {
            errors.push(ConfigError::NodeType { place, value: value[0] });
        }
    }
}

impl ScopeSubnet {
    /// The subnet of this address with so many leading ones in its mask, 32 at most.
    pub fn new(address: Ipv4Addr, ones: u8) -> ScopeSubnet {
        let mask = u32::MAX.checked_shl(32 - u32::from(ones.min(32))).unwrap_or(0);
        ScopeSubnet { address: (u32::from(address) & mask).into(), mask: mask.into() }
    }

    /// Whether the address is one of the subnet's.
    pub fn contains(self, address: Ipv4Addr) -> bool {
        u32::from(address) & u32::from(self.mask) == u32::from(self.address)
    }

    /// The broadcast address.
    pub fn broadcast(self) -> Ipv4Addr {
        (u32::from(self.address) | !u32::from(self.mask)).into()
    }

    fn is_valid(self) -> bool {
        let (address, mask) = (u32::from(self.address), u32::from(self.mask));
        mask.leading_ones() + mask.trailing_zeros() == 32 && address & !mask == 0
    }

    fn overlaps(self, other: ScopeSubnet) -> bool {
        self.contains(other.address) || other.contains(self.address)
    }

    /// The subnet's number and its broadcast address; the smallest subnets have neither (RFC 3021).
    fn no_hosts(self) -> Option<[Ipv4Addr; 2]> {
        let hosts = !u32::from(self.mask);
        (hosts > 1).then(|| [self.address, self.broadcast()])
    }
}

impl AddressRange {
    /// From one address to another, both included.
    pub fn new(first: Ipv4Addr, last: Ipv4Addr) -> AddressRange {
        AddressRange { first, last }
    }

    /// Whether the address is one of them.
    pub fn contains(self, address: Ipv4Addr) -> bool {
        (self.first..=self.last).contains(&address)
    }

    /// How many there are.
    pub fn len(self) -> u32 {
        (u32::from(self.last) + 1).saturating_sub(self.first.into())
    }

    /// Whether there are none.
    pub fn is_empty(self) -> bool {
        self.first > self.last
    }

    fn overlaps(self, other: AddressRange) -> bool {
        self.first <= other.last && other.first <= self.last
    }
}

impl Reservation {
    /// An address for the adapter with this hardware address.
    pub fn new(address: Ipv4Addr, hardware: HardwareAddress) -> Reservation {
        let client = ClientId::from_hardware(hardware);
        Reservation { address, client, options: Options::default() }
    }
}

impl fmt::Display for ScopeSubnet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.is_valid() {
            true => write!(f, "{}/{}", self.address, u32::from(self.mask).count_ones()),
            false => write!(f, "{} with mask {}", self.address, self.mask),
        }
    }
}

impl fmt::Display for AddressRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to {}", self.first, self.last)
    }
}

impl fmt::Display for OptionPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OptionPlace::Server => write!(f, "server options"),
            OptionPlace::Scope(subnet) => write!(f, "scope {subnet}"),
            OptionPlace::Reservation(address) => write!(f, "reservation {address}"),
        }
    }
}
