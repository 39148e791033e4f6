//! The configuration, inputs and outputs of a resolver.

use super::profile::ResolverProfile;
use crate::name::DnsName;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{ByteRange, SimTime};
use winstorm_wire::name_calls::{CallerKind, LookupOutcome, LookupSources};
use winstorm_wire::{CodePage, NetbiosName};

/// The static resolver configuration of a host, which takes precedence over DHCP options.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResolverConfig {
    /// The code page in which NetBIOS names are converted to DNS names.
    pub code_page: CodePage,
    /// The behavior of the host's operating system.
    pub profile: ResolverProfile,
    /// DNS servers, the preferred one first.
    pub servers: Vec<Ipv4Addr>,
    /// The primary suffix.
    pub domain: Option<DnsName>,
    /// The suffix search list, which is used instead of the primary suffix (Q162844).
    pub search: Vec<DnsName>,
    /// The hosts file.
    pub hosts_file: BTreeMap<DnsName, Ipv4Addr>,
}

/// An input to a resolver.
#[derive(Clone, Debug)]
pub enum ResolverInput<'a> {
    /// The host's IP addresses have changed. The value is the new list.
    Addresses(Vec<Ipv4Addr>),
    /// The host has obtained a DHCP lease. The fields are the DNS servers and the DNS domain from
    /// the lease.
    Lease(&'a [Ipv4Addr], Option<DnsName>),
    /// A program looks up a name. The fields are a request number, the name, and the kind of
    /// program. The request number is returned in [`ResolverOutput::Resolved`].
    Resolve(u32, NetbiosName, CallerKind),
    /// The NetBIOS lookup requested by [`ResolverOutput::AskNetbios`] has finished. The fields are
    /// the request number, the addresses found, and the outcome of the lookup.
    Netbios(u32, &'a [Ipv4Addr], LookupOutcome),
    /// A datagram arrived: its source, the local port and the payload.
    Datagram(SocketAddrV4, u16, &'a [u8]),
    /// The user ran `ipconfig /flushdns`, which empties the resolver's cache.
    Flush,
}

/// An output of a resolver: an action for the host, or a lookup result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ResolverOutput {
    /// Send a datagram: the local port, the destination and the payload.
    Send(u16, SocketAddrV4, ByteRange),
    /// Multicast a datagram from [`CLIENT_PORT`](crate::CLIENT_PORT) on the local link. The fields
    /// are the destination port and the payload.
    Multicast(u16, ByteRange),
    /// Look up a name through NetBT. The fields are a request number, the name, and the NetBIOS
    /// methods to use. The host must respond with a [`ResolverInput::Netbios`] that has the same
    /// request number.
    AskNetbios(u32, NetbiosName, LookupSources),
    /// A lookup has finished.
    Resolved {
        /// The request number from [`ResolverInput::Resolve`].
        request: u32,
        /// The time at which the lookup began.
        started: SimTime,
        /// The addresses found. Empty if the lookup failed.
        addresses: Vec<Ipv4Addr>,
        /// The source that resolved the name, or the reason why DNS failed.
        way: LookupOutcome,
    },
}
