//! The notices about NetBIOS that the services of one host send to each other, besides the calls
//! and replies of [`name_calls`](crate::name_calls).

use super::name_calls::CallerKind;
use super::name_service::NodeType;
use super::{NetbiosName, ScopeId};
use std::net::Ipv4Addr;
use std::sync::Arc;

/// A request to register or release a NetBIOS name at a virtual address.
#[derive(Copy, Clone, Debug)]
pub struct VirtualNameRequest {
    /// The number that identifies the virtual address on its host.
    pub number: u16,
    /// The NetBIOS name that the virtual address is to register or release.
    pub name: NetbiosName,
    /// `true` to register the name, `false` to release it.
    pub wanted: bool,
}

/// A change in the state of a name at a virtual address.
#[derive(Copy, Clone, Debug)]
pub struct VirtualNameChange {
    /// The number that identifies the virtual address on its host.
    pub number: u16,
    /// The name whose state changed.
    pub name: NetbiosName,
    /// The registration state of the name after the change.
    pub state: VirtualNameStatus,
}

/// The registration state of a NetBIOS name at a virtual address.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum VirtualNameStatus {
    /// Registration is in progress.
    Registering,
    /// The address holds the name.
    Held,
    /// Registration was refused because another host holds the name.
    Refused,
    /// The name has been released.
    Released,
}

/// A request to keep a cluster's network name registered in DNS. It replaces any earlier request for
/// the name. From the first request on, the name's DNS records no longer follow its NetBIOS state.
#[derive(Clone, Debug)]
pub struct HostRecordRequest {
    /// The network name, to which the host appends its domain.
    pub name: NetbiosName,
    /// The addresses that replace those in DNS. An empty list ends the updates and deletes nothing.
    pub addresses: Vec<Ipv4Addr>,
    /// The time to live of the records, in seconds.
    pub ttl: u32,
}

/// An update for the [`HostRecordRequest`] with this name was refused, or no server has answered it.
#[derive(Copy, Clone, Debug)]
pub struct HostRecordFailed(pub NetbiosName);

/// A program's request to the host's resolver. A [`ProgramLookupResult`] follows.
#[derive(Copy, Clone, Debug)]
pub struct ProgramLookup {
    /// A number that the result repeats. It includes [`ProgramLookup::REQUEST_FLAG`].
    pub request: u32,
    /// The name to resolve.
    pub name: NetbiosName,
    /// The way in which the program asks.
    pub caller: CallerKind,
}

impl ProgramLookup {
    /// The bit that tells a program's request from those that a scenario makes itself.
    pub const REQUEST_FLAG: u32 = 1 << 31;
}

/// The result of a [`ProgramLookup`].
#[derive(Clone, Debug)]
pub struct ProgramLookupResult {
    /// The number of the request.
    pub request: u32,
    /// The addresses in the order of the answer, or none if the name was not found.
    pub addresses: Vec<Ipv4Addr>,
}

/// Sets whether the host is the primary domain controller. The setting persists across restarts.
#[derive(Copy, Clone, Debug)]
pub struct PrimaryController(pub bool);

/// NetBIOS was switched on (`true`) or off (`false`). Services that depend on it start or stop
/// accordingly.
#[derive(Copy, Clone, Debug)]
pub struct NetbiosSwitched(pub bool);

/// The name resolution settings that a host has obtained from the network (RFC 2132 8.7).
#[derive(Clone, Debug, Default)]
pub struct NetworkSettings {
    /// The NetBIOS name servers, primary first.
    pub name_servers: Arc<[Ipv4Addr]>,
    /// The NetBIOS node type, if the network specifies one.
    pub node_type: Option<NodeType>,
    /// The NetBIOS scope that the host is to use for its names; empty if there is none.
    pub scope: ScopeId,
    /// Whether NetBIOS is to be switched off.
    pub netbios_off: bool,
    /// The addresses of the DNS servers that the host is to query.
    pub domain_servers: Arc<[Ipv4Addr]>,
    /// The DNS domain name; empty if there is none.
    pub domain: Arc<[u8]>,
}
