//! The configuration of a DHCP server (scopes, exclusions, reservations and options) and its
//! validation.
//!
//! [`DhcpConfig::check`] reports all errors at once. A server starts only with a valid
//! configuration.

use super::profile::DhcpProfile;
use crate::machines::client_id::ClientId;
use crate::machines::message::{HardwareAddress, seconds};
use crate::machines::options::{Options, length_fits};
use dhcproto::v4::OptionCode;
use std::fmt;
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_base::{SimDuration, SortedSet};

/// A DHCP server's configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DhcpConfig {
    /// The behavior of the server's Windows version.
    pub profile: DhcpProfile,
    /// Options for every client, unless its scope or reservation overrides them.
    pub options: Options,
    pub scopes: Vec<ScopeConfig>,
}

/// A scope: the addresses that are leased on one subnet, and their settings.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScopeConfig {
    pub subnet: ScopeSubnet,
    /// The addresses available for leasing.
    pub range: AddressRange,
    /// The parts of `range` that are never leased.
    pub exclusions: Vec<AddressRange>,
    /// Addresses reserved for specific clients.
    pub reservations: Vec<Reservation>,
    /// Options for every client of the scope.
    pub options: Options,
    /// Whether the scope is activated. An inactive scope leases no addresses.
    pub is_active: bool,
    /// The lease duration, or `None` for infinite leases.
    pub lease: Option<SimDuration>,
    /// The superscope id. Scopes with the same id share a physical network, and a client may get an
    /// address from any of them.
    pub superscope: Option<u16>,
    /// The subnet whose clients the scope serves, if that is not `subnet`. The scope then leases
    /// addresses of a foreign network, as a rogue server does.
    pub rogue_on: Option<ScopeSubnet>,
}

/// An address reserved for a specific client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reservation {
    pub address: Ipv4Addr,
    /// The client for which the address is reserved.
    pub client: ClientId,
    /// Options for this client only.
    pub options: Options,
}

/// The subnet that a scope serves.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ScopeSubnet {
    /// The network address.
    pub address: Ipv4Addr,
    pub mask: Ipv4Addr,
}

/// An inclusive range of addresses.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct AddressRange {
    /// The lowest address in the range.
    pub first: Ipv4Addr,
    /// The highest address in the range.
    pub last: Ipv4Addr,
}

/// An error in a [`DhcpConfig`]. Scopes are identified by their subnet.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum ConfigError {
    /// The mask is not contiguous, or the address has bits set outside the mask.
    #[error("{0} is not a valid subnet")]
    NoSubnet(ScopeSubnet),
    /// The subnets of two scopes overlap.
    #[error("the subnets {0} and {1} overlap")]
    SubnetsOverlap(ScopeSubnet, ScopeSubnet),
    /// The range ends before it begins.
    #[error("scope {scope}: the range {range} is empty")]
    EmptyRange { scope: ScopeSubnet, range: AddressRange },
    /// The range includes addresses outside the subnet.
    #[error("scope {scope}: the range {range} is not in the subnet")]
    RangeOutside { scope: ScopeSubnet, range: AddressRange },
    /// The range or a reservation includes the subnet's network or broadcast address (Q177824).
    #[error("scope {scope}: {address} cannot be the address of a host")]
    NoHost { scope: ScopeSubnet, address: Ipv4Addr },
    /// An exclusion ends before it begins or extends outside the range.
    #[error("scope {scope}: the exclusion {exclusion} is not in the range")]
    ExclusionOutside { scope: ScopeSubnet, exclusion: AddressRange },
    /// Two exclusions have addresses in common.
    #[error("scope {scope}: the exclusions {first} and {second} overlap")]
    ExclusionsOverlap {
        scope: ScopeSubnet,
        /// The exclusion listed earlier.
        first: AddressRange,
        /// The exclusion listed later.
        second: AddressRange,
    },
    /// A reserved address is outside the subnet.
    #[error("scope {scope}: the reserved address {address} is not in the subnet")]
    ReservationOutside { scope: ScopeSubnet, address: Ipv4Addr },
    /// A reserved address is excluded, so it would never be leased.
    #[error("scope {scope}: the reserved address {address} is excluded")]
    ReservationExcluded { scope: ScopeSubnet, address: Ipv4Addr },
    /// An address is reserved for two clients, or a client has two reservations.
    #[error(
        "scope {scope}: {address} is already reserved, or its client already has a reservation"
    )]
    ReservedTwice {
        scope: ScopeSubnet,
        /// The second reservation's address.
        address: Ipv4Addr,
    },
    /// Option 46 is not one of 1 (B), 2 (P), 4 (M) and 8 (H).
    #[error("{place}: node type {value} is invalid; expected 1, 2, 4 or 8")]
    NodeType {
        /// Where the option is set.
        place: OptionLevel,
        /// The invalid node type.
        value: u8,
    },
    /// An option has an invalid length.
    #[error("{place}: option {code} cannot be {length} bytes long")]
    OptionLength {
        /// Where the option is set.
        place: OptionLevel,
        /// The option code.
        code: u8,
        /// The length of the value, in bytes.
        length: usize,
    },
    /// An option that the server generates itself is set in the configuration.
    #[error("{place}: option {code} is set by the server and cannot be configured")]
    OwnOption {
        /// Where the option is set.
        place: OptionLevel,
        /// The option code.
        code: u8,
    },
}

/// The level of the configuration at which an option is set.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OptionLevel {
    /// For the whole server.
    Server,
    /// For a scope.
    Scope(ScopeSubnet),
    /// For a reservation.
    Reservation(Ipv4Addr),
}

/// The options that the server generates itself and that cannot be configured.
const GENERATED_OPTIONS: [OptionCode; 9] = [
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
    /// Returns all errors, in the order in which they occur in the configuration.
    pub fn check(&self) -> Vec<ConfigError> {
        let mut errors = Vec::new();
        check_options(OptionLevel::Server, &self.options, &mut errors);
        for index in 0..self.scopes.len() {
            self.check_scope(index, &mut errors);
        }
        errors
    }

    /// Like [`DhcpConfig::check`], if all scopes but the last are known to be valid.
    pub(crate) fn check_last_scope(&self) -> Vec<ConfigError> {
        let mut errors = Vec::new();
        check_options(OptionLevel::Server, &self.options, &mut errors);
        self.check_scope(self.scopes.len() - 1, &mut errors);
        errors
    }

    /// Sets `options` for the scope of `subnet`, or else for all scopes, replacing any scope-level
    /// values. An empty value removes the option.
    ///
    /// A scope cannot switch off an option that is set for the whole server. A change of one scope
    /// therefore moves the server-level value into the other scopes that relied on it.
    pub(crate) fn change_options(&mut self, options: &Options, subnet: Option<ScopeSubnet>) {
        for (code, value) in options.iter() {
            let set = |options: &mut Options, value: &[u8]| match value {
                [] => options.remove(code),
                _ => _ = options.set(code, value),
            };
            let inherited = self.options.get(code);
            for scope in &mut self.scopes {
                match (subnet, inherited) {
                    (None, _) => scope.options.remove(code),
                    (Some(subnet), _) if subnet == scope.served_subnet() => {
                        set(&mut scope.options, value)
                    }
                    (_, Some(inherited)) if scope.options.get(code).is_none() => {
                        set(&mut scope.options, inherited)
                    }
                    _ => {}
                }
            }
            set(&mut self.options, if subnet.is_none() { value } else { &[] });
        }
    }

    /// Returns the errors in the options of the scope of `subnet`, or else in those of the server. Unlike
    /// [`DhcpConfig::check`], this does not compare every pair of scopes.
    pub(super) fn check_options_of(&self, subnet: Option<ScopeSubnet>) -> Vec<ConfigError> {
        let mut errors = Vec::new();
        match self.scopes.iter().find(|scope| Some(scope.served_subnet()) == subnet) {
            Some(scope) => {
                check_options(OptionLevel::Scope(scope.subnet), &scope.options, &mut errors)
            }
            None => check_options(OptionLevel::Server, &self.options, &mut errors),
        }
        errors
    }

    /// Checks one scope by itself and against the scopes before it.
    fn check_scope(&self, index: usize, errors: &mut Vec<ConfigError>) {
        let scope = &self.scopes[index];
        scope.check(errors);
        for other in &self.scopes[..index] {
            if other.subnet.overlaps(scope.subnet) {
                errors.push(ConfigError::SubnetsOverlap(other.subnet, scope.subnet));
            } else if other.served_subnet().overlaps(scope.served_subnet()) {
                errors.push(ConfigError::SubnetsOverlap(
                    other.served_subnet(),
                    scope.served_subnet(),
                ));
            }
        }
    }
}

impl ScopeConfig {
    /// Creates an active scope without exclusions, reservations or options, using the profile's
    /// default lease duration.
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
            rogue_on: None,
        }
    }

    /// Returns the subnet whose clients the scope serves.
    pub fn served_subnet(&self) -> ScopeSubnet {
        self.rogue_on.unwrap_or(self.subnet)
    }

    /// Returns the lease duration in seconds, as encoded in option 51.
    pub(super) fn lease_seconds(&self) -> u32 {
        self.lease.map_or(u32::MAX, seconds)
    }

    fn check(&self, errors: &mut Vec<ConfigError>) {
        let scope = self.subnet;
        let range = self.range;
        if !scope.is_valid() {
            return errors.push(ConfigError::NoSubnet(scope));
        }
        if range.is_empty() {
            errors.push(ConfigError::EmptyRange { scope, range });
        } else if !scope.contains(range.first) || !scope.contains(range.last) {
            errors.push(ConfigError::RangeOutside { scope, range });
        } else {
            let no_hosts =
                scope.non_host_addresses().into_iter().filter(|&address| range.contains(address));
            errors.extend(no_hosts.map(|address| ConfigError::NoHost { scope, address }));
        }
        for (n, &exclusion) in self.exclusions.iter().enumerate() {
            let inside = range.contains(exclusion.first) && range.contains(exclusion.last);
            if !inside || exclusion.is_empty() {
                errors.push(ConfigError::ExclusionOutside { scope, exclusion });
            }
            let before = self.exclusions[..n].iter().filter(|other| other.overlaps(exclusion));
            let second = exclusion;
            errors.extend(before.map(|&first| ConfigError::ExclusionsOverlap {
                scope,
                first,
                second,
            }));
        }
        let mut addresses = SortedSet::new();
        let mut clients = SortedSet::new();
        for reservation in &self.reservations {
            let address = reservation.address;
            if !scope.contains(address) {
                errors.push(ConfigError::ReservationOutside { scope, address });
            } else if scope.non_host_addresses().contains(&address) {
                errors.push(ConfigError::NoHost { scope, address });
            }
            if self.exclusions.iter().any(|exclusion| exclusion.contains(address)) {
                errors.push(ConfigError::ReservationExcluded { scope, address });
            }
            let is_new = [addresses.insert(address), clients.insert(&reservation.client)];
            if is_new.contains(&false) {
                errors.push(ConfigError::ReservedTwice { scope, address });
            }
            check_options(OptionLevel::Reservation(address), &reservation.options, errors);
        }
        check_options(OptionLevel::Scope(scope), &self.options, errors);
    }
}

fn check_options(place: OptionLevel, options: &Options, errors: &mut Vec<ConfigError>) {
    for (option, value) in options.iter() {
        let code = option.into();
        if GENERATED_OPTIONS.contains(&option) {
            errors.push(ConfigError::OwnOption { place, code });
        } else if !length_fits(option, value.len()) {
            errors.push(ConfigError::OptionLength { place, code, length: value.len() });
        } else if option == OptionCode::NetBiosNodeType && ![1, 2, 4, 8].contains(&value[0]) {
            errors.push(ConfigError::NodeType { place, value: value[0] });
        }
    }
}

impl ScopeSubnet {
    /// Returns the subnet that contains `address` and has a prefix length of `ones`, capped at 32.
    pub fn new(address: Ipv4Addr, ones: u8) -> ScopeSubnet {
        let mask = u32::MAX.checked_shl(32 - u32::from(ones.min(32))).unwrap_or(0);
        ScopeSubnet { address: (u32::from(address) & mask).into(), mask: mask.into() }
    }

    /// Returns `true` if `address` is in the subnet.
    pub fn contains(self, address: Ipv4Addr) -> bool {
        u32::from(address) & u32::from(self.mask) == u32::from(self.address)
    }

    /// Returns the subnet's directed broadcast address.
    pub fn broadcast(self) -> Ipv4Addr {
        (u32::from(self.address) | !u32::from(self.mask)).into()
    }

    fn is_valid(self) -> bool {
        let address = u32::from(self.address);
        let mask = u32::from(self.mask);
        mask.leading_ones() + mask.trailing_zeros() == 32 && address & !mask == 0
    }

    fn overlaps(self, other: ScopeSubnet) -> bool {
        self.contains(other.address) || other.contains(self.address)
    }

    /// Returns the two addresses that no host of the subnet may have: the network address and the
    /// broadcast address. A /31 or /32 subnet has neither of its own (RFC 3021), but 0.0.0.0 and
    /// 255.255.255.255 remain special.
    fn non_host_addresses(self) -> [Ipv4Addr; 2] {
        match !u32::from(self.mask) {
            0 | 1 => [Ipv4Addr::UNSPECIFIED, Ipv4Addr::BROADCAST],
            _ => [self.address, self.broadcast()],
        }
    }
}

impl AddressRange {
    /// Creates the range `first..=last`.
    pub fn new(first: Ipv4Addr, last: Ipv4Addr) -> AddressRange {
        AddressRange { first, last }
    }

    /// Returns `true` if `address` is in the range.
    pub fn contains(self, address: Ipv4Addr) -> bool {
        (self.first..=self.last).contains(&address)
    }

    /// Returns the number of addresses in the range, saturating at `u32::MAX`.
    pub fn len(self) -> u32 {
        let span = u32::from(self.last).checked_sub(self.first.into());
        span.map_or(0, |span| span.saturating_add(1))
    }

    /// Returns `true` if the range ends before it begins.
    pub fn is_empty(self) -> bool {
        self.first > self.last
    }

    fn overlaps(self, other: AddressRange) -> bool {
        self.first <= other.last && other.first <= self.last
    }
}

impl Reservation {
    /// Reserves `address` for the client with the given hardware address.
    pub fn new(address: Ipv4Addr, hardware: HardwareAddress) -> Reservation {
        let client = ClientId::from_hardware(hardware);
        Reservation { address, client, options: Options::default() }
    }
}

impl fmt::Display for ScopeSubnet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_valid() {
            write!(f, "{}/{}", self.address, u32::from(self.mask).count_ones())
        } else {
            write!(f, "{} with mask {}", self.address, self.mask)
        }
    }
}

impl fmt::Display for AddressRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to {}", self.first, self.last)
    }
}

impl fmt::Display for OptionLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OptionLevel::Server => write!(f, "server options"),
            OptionLevel::Scope(subnet) => write!(f, "scope {subnet}"),
            OptionLevel::Reservation(address) => write!(f, "reservation {address}"),
        }
    }
}
