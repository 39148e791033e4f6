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
    /// The host's addresses have changed to these.
    Addresses(Vec<Ipv4Addr>),
    /// A DHCP lease supplies these DNS servers and this domain.
    Lease(&'a [Ipv4Addr], Option<DnsName>),
    /// A program looks up a name. The request number is returned in [`ResolverOutput::Resolved`].
    Resolve(u32, NetbiosName, CallerKind),
    /// The result of the [`ResolverOutput::AskNetbios`] with this request number.
    Netbios(u32, &'a [Ipv4Addr], LookupOutcome),
    /// A datagram arrived: its source, the local port and the payload.
    Datagram(SocketAddrV4, u16, &'a [u8]),
    /// `ipconfig /flushdns`.
    Flush,
}

/// An output of a resolver: an action for the host, or a lookup result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ResolverOutput {
    /// Send a datagram: the local port, the destination and the payload.
    Send(u16, SocketAddrV4, ByteRange),
    /// Multicast a datagram from [`CLIENT_PORT`](crate::CLIENT_PORT) to this port on the local
    /// link.
    Multicast(u16, ByteRange),
    /// Look up a name through NetBT. A [`ResolverInput::Netbios`] with the same request number must
    /// follow.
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
