//! Requests from a service to its own host's name service, and the replies: the name primitives of
//! RFC 1001 5.2 as data.
//!
//! These values never appear on the wire. They are defined here so that neither side depends on the
//! other.
//!
//! An `adapter` is a 0-based index into the host's addresses. A `request` is an id chosen by the
//! caller and echoed in the reply, which is sent exactly once.

use super::name_service::{NodeStatusName, NodeType};
use super::{NetbiosName, ScopeId};
use std::net::Ipv4Addr;
use winstorm_base::enum_names;

/// A request from a service to its host's name service.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NameCall {
    /// Claims a name. The reply is [`NameReply::Held`] or [`NameReply::Refused`], and is immediate
    /// if the host already holds the name.
    ///
    /// A `<1D>` name is claimed and defended only on the subnet of `adapter`; all other names
    /// belong to the whole host.
    Claim {
        name: NetbiosName,
        /// Whether the name is a group name.
        group: bool,
        /// The index of the adapter on which to claim the name.
        adapter: u8,
    },
    /// Withdraws the caller's claim to a name. A single release is enough, even if the name was
    /// claimed several times.
    ///
    /// The name stays registered if other services on the host use it. There is no reply.
    Release {
        name: NetbiosName,
        /// The adapter index given in the claim.
        adapter: u8,
    },
    /// Asks whether any service on the host holds a name. The reply, [`NameReply::Holds`], follows
    /// immediately.
    Holds {
        name: NetbiosName,
        /// The index of the adapter to check.
        adapter: u8,
    },
    /// Resolves a name. A `<1D>` name is queried on the subnet of `adapter` and is never taken from
    /// the cache.
    Resolve {
        /// A caller-chosen id that the reply echoes.
        request: u32,
        name: NetbiosName,
        /// The index of the adapter for which to resolve the name.
        adapter: u8,
    },
    /// Looks up a name on behalf of a user program. The reply is [`NameReply::LookedUp`].
    LookUp {
        /// A caller-chosen id that the reply echoes.
        request: u32,
        name: NetbiosName,
        /// The sources to consult.
        part: LookupSources,
    },
    /// Requests another host's name table (RFC 1002 4.2.17).
    NodeStatus {
        /// A caller-chosen id that the reply echoes.
        request: u32,
        /// A name of the target host, or [`NetbiosName::ANY`].
        name: NetbiosName,
        /// The address of the target host.
        address: Ipv4Addr,
    },
    /// Queries the name server for the holders of all `<1B>` names, then asks each holder for its
    /// names (Q120151).
    DomainMasters {
        /// A caller-chosen id that the reply echoes.
        request: u32,
    },
    /// Subscribes to the configuration of the name service. [`NameReply::Settings`] is sent
    /// immediately, and again each time the configuration is applied.
    Settings,
}

/// A reply from the host's name service to a service.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NameReply {
    /// The claim succeeded, and the host holds the name.
    Held {
        name: NetbiosName,
        /// The adapter index given in the claim.
        adapter: u8,
    },
    /// The claim was refused, or the host has lost a name that it held. The name service forgets
    /// the claim, and the caller may claim the name again.
    Refused {
        name: NetbiosName,
        /// The adapter index given in the claim.
        adapter: u8,
        /// The address of the host that holds the name, or of the server that refused the claim. If
        /// the local host accepts no names at all, this is its own address.
        by: Ipv4Addr,
    },
    /// The reply to [`NameCall::Holds`].
    Holds {
        name: NetbiosName,
        /// Whether the name is registered and not in conflict.
        held: bool,
    },
    /// The result of [`NameCall::Resolve`].
    Resolved {
        /// The id given in the request.
        request: u32,
        name: NetbiosName,
        /// The addresses in the order of the response, or empty if the name was not found.
        ///
        /// For a normal group name, a name server returns 255.255.255.255 instead of the members'
        /// addresses.
        addresses: Vec<Ipv4Addr>,
        /// Whether the name is a group name.
        group: bool,
        /// Whether the answer was obtained by broadcast, either now or when it was cached.
        by_broadcast: bool,
    },
    /// The result of [`NameCall::LookUp`].
    LookedUp {
        /// The id given in the request.
        request: u32,
        /// The addresses, or empty if the name was not found.
        addresses: Vec<Ipv4Addr>,
        /// How the name was found, or why it was not.
        way: LookupOutcome,
    },
    /// The name table of another host.
    NodeStatus {
        /// The id given in the request.
        request: u32,
        /// The address of the queried host.
        address: Ipv4Addr,
        /// The host's names, or empty if the host did not respond.
        names: Vec<NodeStatusName>,
    },
    /// The domain master browsers that are known to the name server and responded.
    DomainMasters {
        /// The id given in the request.
        request: u32,
        /// The masters, ordered by domain; empty if there is no name server.
        masters: Vec<FoundDomainMaster>,
    },
    /// The configuration of the host's name service.
    Settings {
        scope: ScopeId,
        node_type: NodeType,
        /// Whether the host uses a name server.
        has_server: bool,
    },
}

/// The holder of a domain's `<1B>` name.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FoundDomainMaster {
    /// The domain name, with suffix `<1B>`.
    pub domain: NetbiosName,
    /// The computer name, with suffix `<00>`.
    pub computer: NetbiosName,
    pub address: Ipv4Addr,
}

/// The sources that a user program's lookup consults.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LookupSources {
    /// Consults the name servers or broadcasts, as the host's NetBIOS node type prescribes, and
    /// then searches the LMHOSTS file.
    All,
    /// The name servers, then LMHOSTS.
    Servers,
    /// Only a broadcast on the local subnet.
    Broadcast,
}

/// The outcome of a name lookup.
///
/// For a successful lookup, the variant identifies the source of the answer. For a failed lookup,
/// the variant gives the reason why DNS did not find the name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LookupOutcome {
    /// The name is the host's own.
    Own,
    /// The name was found in the cache.
    Cache,
    /// A WINS server resolved the name.
    Wins,
    /// The name's holder answered a broadcast.
    Broadcast,
    /// The name was found in LMHOSTS.
    Lmhosts,
    /// The name was found in the hosts file.
    HostsFile,
    /// A DNS server resolved the name.
    Dns,
    /// The name's holder answered by LLMNR.
    Llmnr,
    /// The name's holder answered by mDNS.
    Mdns,
    /// The name consists only of digits and was interpreted as an address (Q190294).
    Number,
    /// The name was not found, and DNS was not queried because it is not used for this host,
    /// program or suffix.
    DnsNotAsked,
    /// Not found: the host has no DNS server configured.
    NoDnsServer,
    /// Not found: the host has no DNS suffix to append to the name.
    NoDnsSuffix,
    /// Not found: the name contains characters that are invalid in DNS.
    NoDnsName,
    /// Not found: the DNS servers failed or did not respond.
    DnsSilent,
    /// Not found: the name does not exist in DNS under any of the suffixes.
    NotInDns,
}

impl LookupOutcome {
    /// Describes the outcome for use in a message. A success yields a phrase to follow "found by",
    /// such as `WINS`. A failure yields a phrase to follow "not found:", such as
    /// `no DNS server is set`.
    pub fn description(self) -> &'static str {
        match self {
            LookupOutcome::Own => "the host itself",
            LookupOutcome::Cache => "the cache",
            LookupOutcome::Wins => "WINS",
            LookupOutcome::Broadcast => "broadcast",
            LookupOutcome::Lmhosts => "LMHOSTS",
            LookupOutcome::HostsFile => "the hosts file",
            LookupOutcome::Dns => "DNS",
            LookupOutcome::Llmnr => "LLMNR",
            LookupOutcome::Mdns => "mDNS",
            LookupOutcome::Number => "parsing the name as an address",
            LookupOutcome::DnsNotAsked => "DNS is not queried",
            LookupOutcome::NoDnsServer => "no DNS server is set",
            LookupOutcome::NoDnsSuffix => "no DNS suffix is set",
            LookupOutcome::NoDnsName => "not a valid DNS name",
            LookupOutcome::DnsSilent => "DNS does not respond",
            LookupOutcome::NotInDns => "not in DNS",
        }
    }
}

/// The kind of program that requests a lookup.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum CallerKind {
    /// A program that calls `getaddrinfo` or `gethostbyname`, such as ping or a database client.
    Sockets,
    /// File and printer sharing.
    Smb,
    /// The locator that finds a domain controller for the host's domain.
    Locator,
    /// A program that uses NetBIOS directly.
    Netbios,
}

enum_names! { CallerKind { "smb" => Smb, "sockets" => Sockets, "locator" => Locator, "netbios" => Netbios } }
