//! The configuration, inputs and outputs of a resolver.

use super::profile::ResolverProfile;
use crate::machines::message::DnsStatus;
use crate::machines::name::DnsName;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{ByteRange, Outbox, SimTime, SortedMap};
use winstorm_wire::name_calls::{CallerKind, LookupOutcome, LookupSources};
use winstorm_wire::name_notices::HostRecordRequest;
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
    /// Whether the servers of a DHCP lease are ignored even if `servers` is empty.
    pub ignores_leased_servers: bool,
    /// The primary suffix.
    pub domain: Option<DnsName>,
    /// The suffix search list, which is used instead of the primary suffix (Q162844).
    pub search: Vec<DnsName>,
    /// The hosts file.
    pub hosts_file: SortedMap<DnsName, Ipv4Addr>,
    /// The computer names in the host's `lmhosts` file.
    pub lmhosts: SortedMap<NetbiosName, Ipv4Addr>,
}

impl ResolverConfig {
    /// Returns the suffix search list of a host whose DHCP lease has the domain `leased`.
    ///
    /// If none is configured, returns the primary suffix, `leased`, and the parents of the primary
    /// suffix.
    pub fn suffixes(&self, leased: Option<&DnsName>) -> Vec<DnsName> {
        let ResolverConfig { search, domain, profile, .. } = self;
        if !search.is_empty() {
            return search.clone();
        }
        let parents = std::iter::successors(domain.clone(), DnsName::parent).skip(1);
        let parents = parents.take(profile.devolution.into()).filter(|parent| !parent.is_short());
        let mut all = Vec::from_iter(domain.iter().chain(leased).cloned().chain(parents));
        all.dedup();
        all
    }
}

/// An input to a resolver.
#[derive(Clone, Debug)]
pub enum ResolverInput<'a> {
    /// The host's IP addresses have changed. The value is the new list.
    Addresses(Vec<Ipv4Addr>),
    /// The host has obtained a DHCP lease with these DNS servers and this DNS domain.
    Lease { servers: &'a [Ipv4Addr], domain: Option<DnsName> },
    /// A cluster's network name has come online at a virtual address of this host.
    VirtualNameOnline { name: NetbiosName, address: Ipv4Addr },
    /// A network name, or every name if `name` is `None`, has left a virtual address.
    VirtualNameOffline { name: Option<NetbiosName>, address: Ipv4Addr },
    /// A failover cluster sets the records of a network name itself.
    HostRecord(&'a HostRecordRequest),
    /// A program looks up a name. [`ResolverOutput::Resolved`] returns the same `request` number.
    Resolve { request: u32, name: NetbiosName, caller: CallerKind },
    /// The NetBIOS lookup requested by [`ResolverOutput::AskNetbios`] has finished.
    Netbios { request: u32, addresses: &'a [Ipv4Addr], outcome: LookupOutcome },
    /// A datagram arrived at the local `port`.
    Datagram { from: SocketAddrV4, port: u16, bytes: &'a [u8] },
    /// The user ran `ipconfig /flushdns`, which empties the resolver's caches.
    Flush,
}

pub(super) type ResolverOutbox = Outbox<ResolverOutput>;

/// An output of a resolver: an action for the host, or a lookup result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ResolverOutput {
    /// Send a datagram from the local `port`.
    Send { port: u16, to: SocketAddrV4, bytes: ByteRange },
    /// Multicast a datagram from [`CLIENT_PORT`](crate::CLIENT_PORT) to `port` on the local link.
    Multicast { port: u16, bytes: ByteRange },
    /// Look up a name through NetBT. The host must respond with a [`ResolverInput::Netbios`] that
    /// has the same `request` number.
    AskNetbios { request: u32, name: NetbiosName, sources: LookupSources },
    /// The lookup with this `request` number has made progress with a fully qualified name.
    Progress { request: u32, name: DnsName, step: QueryStep },
    /// An update for the [`ResolverInput::HostRecord`] with this name was refused or not answered.
    HostRecordFailed(NetbiosName),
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

/// A step in the resolution of one fully qualified name through DNS.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum QueryStep {
    /// The resolver's cache supplied the answer, which may be negative.
    Cached,
    /// The resolver began to query its servers.
    Sent,
    /// The query that was just sent began at an alternate server.
    Diverted(PreferredServer),
    /// The server at this address responded.
    Answered(Ipv4Addr, DnsStatus),
}

/// An alternate DNS server at which queries begin, because it answered when another did not.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct PreferredServer {
    pub address: Ipv4Addr,
    /// The time of that answer.
    pub since: SimTime,
}
