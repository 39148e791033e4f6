//! How a resolver is set up, what goes into it and what comes out.

use super::profile::ResolverProfile;
use crate::name::DnsName;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{ByteRange, SimTime};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::{AskingProgram, LookupPart, LookupWay};

/// What is set up at a host. It goes before what a lease says.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResolverConfig {
    /// Its system.
    pub profile: ResolverProfile,
    /// DNS servers, the preferred one first.
    pub servers: Vec<Ipv4Addr>,
    /// The primary suffix.
    pub domain: Option<DnsName>,
    /// Suffixes that are tried instead of it (Q162844).
    pub search: Vec<DnsName>,
    /// The hosts file.
    pub hosts_file: BTreeMap<DnsName, Ipv4Addr>,
}

/// What can happen to a resolver.
#[derive(Clone, Debug)]
pub enum ResolverInput<'a> {
    /// The host has these addresses from now on.
    Addresses(Vec<Ipv4Addr>),
    /// A lease names these servers and this domain.
    Lease(&'a [Ipv4Addr], Option<DnsName>),
    /// A program looks for a name, with a number that comes back in [`ResolverOutput::Resolved`].
    Resolve(u32, NetbiosName, AskingProgram),
    /// What came of [`ResolverOutput::AskNetbios`] with this number.
    Netbios(u32, &'a [Ipv4Addr], LookupWay),
    /// A datagram has come from there to this port.
    Datagram(SocketAddrV4, u16, &'a [u8]),
    /// `ipconfig /flushdns`.
    Flush,
}

/// What a resolver asks of its host, or tells it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ResolverOutput {
    /// Send a datagram from this port.
    Send(u16, SocketAddrV4, ByteRange),
    /// Send one from [`CLIENT_PORT`](crate::CLIENT_PORT) to this port of all neighbours.
    Multicast(u16, ByteRange),
    /// Have NetBT look for a name; [`ResolverInput::Netbios`] with this number must follow.
    AskNetbios(u32, NetbiosName, LookupPart),
    /// A look-up has ended.
    Resolved {
        /// As it was asked.
        request: u32,
        /// When it began.
        started: SimTime,
        /// None if nobody knows the name.
        addresses: Vec<Ipv4Addr>,
        /// Who knew it, or why DNS did not.
        way: LookupWay,
    },
}
