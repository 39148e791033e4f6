//! What a service asks of the name service of its own host, and what it is told: the name primitives of
//! RFC 1001 5.2 as data. They never reach a wire; they stand here so that neither side has to know the other.
//!
//! An `adapter` is a place among the host's addresses, the first one being 0. A `request` is the caller's own
//! number and comes back in the reply, which comes exactly once.

use super::name_service::{NodeStatusName, NodeType};
use super::{NetbiosName, ScopeId};
use std::net::Ipv4Addr;
use winstorm_base::enum_names;

/// What a service asks.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NameCall {
    /// Claims a name: [`NameReply::Held`] or [`NameReply::Refused`] follows, at once if the host has it. A 1D
    /// name is claimed and defended on the subnet of this adapter alone; all others are the whole host's.
    Claim {
        /// The name.
        name: NetbiosName,
        /// Whether it is a group.
        group: bool,
        /// For which adapter.
        adapter: u8,
    },
    /// Takes a claim back, however often it was made. A name that others of the host use too stays. No reply.
    Release {
        /// The name.
        name: NetbiosName,
        /// As it was claimed.
        adapter: u8,
    },
    /// Asks whether the host holds a name, whoever claimed it: [`NameReply::Holds`] follows at once.
    Holds {
        /// The name.
        name: NetbiosName,
        /// On which adapter.
        adapter: u8,
    },
    /// Looks a name up. A 1D name is looked for on the subnet of this adapter, and never in the cache.
    Resolve {
        /// The caller's number.
        request: u32,
        /// The name.
        name: NetbiosName,
        /// For which adapter.
        adapter: u8,
    },
    /// Looks a name up for a program of the user's: [`NameReply::LookedUp`] follows.
    LookUp {
        /// The caller's number.
        request: u32,
        /// The name.
        name: NetbiosName,
        /// Who is asked.
        part: LookupPart,
    },
    /// Asks a host for its names (RFC 1002 4.2.17).
    NodeStatus {
        /// The caller's number.
        request: u32,
        /// A name of that host, or [`NetbiosName::ANY`].
        name: NetbiosName,
        /// Where it is.
        address: Ipv4Addr,
    },
    /// Asks the name server for the holders of all 1B names, and each of them who it is (Q120151).
    DomainMasters {
        /// The caller's number.
        request: u32,
    },
    /// Asks for [`NameReply::Settings`], now and whenever they are set anew.
    Settings,
}

/// What a service is told.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NameReply {
    /// The host has the name.
    Held {
        /// The name.
        name: NetbiosName,
        /// As it was claimed.
        adapter: u8,
    },
    /// The name was refused, or taken away later. The claim is forgotten and can be made again.
    Refused {
        /// The name.
        name: NetbiosName,
        /// As it was claimed.
        adapter: u8,
        /// The host that holds it, or the server that said no; the host's own address if it takes no names.
        by: Ipv4Addr,
    },
    /// The answer to [`NameCall::Holds`].
    Holds {
        /// The name.
        name: NetbiosName,
        /// Whether it is registered, and not in conflict.
        held: bool,
    },
    /// A look-up has ended.
    Resolved {
        /// The caller's number.
        request: u32,
        /// The name.
        name: NetbiosName,
        /// In the order of the answer; none if nobody knows it; 255.255.255.255 for a server's normal group.
        addresses: Vec<Ipv4Addr>,
        /// Whether it is a group.
        group: bool,
        /// Whether the answer came from the subnet, now or when it was cached.
        by_broadcast: bool,
    },
    /// The look-up of a program has ended.
    LookedUp {
        /// The caller's number.
        request: u32,
        /// None if nobody knows the name.
        addresses: Vec<Ipv4Addr>,
        /// Who knew it.
        way: LookupWay,
    },
    /// The names of another host.
    NodeStatus {
        /// The caller's number.
        request: u32,
        /// Where it is.
        address: Ipv4Addr,
        /// None if it was silent.
        names: Vec<NodeStatusName>,
    },
    /// The domain master browsers that the name server knows and that answered.
    DomainMasters {
        /// The caller's number.
        request: u32,
        /// In the order of their domains; none without a server.
        masters: Vec<FoundDomainMaster>,
    },
    /// How the host's name service is set up.
    Settings {
        /// Its scope.
        scope: ScopeId,
        /// Its node type.
        node_type: NodeType,
        /// Whether it asks a name server.
        has_server: bool,
    },
}

/// The holder of a domain's 1B name.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FoundDomainMaster {
    /// The domain, with suffix 1B.
    pub domain: NetbiosName,
    /// The computer, with suffix 00.
    pub computer: NetbiosName,
    /// Where it is.
    pub address: Ipv4Addr,
}

/// Who is asked in the look-up of a program.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LookupPart {
    /// Those whom the node type names, then LMHOSTS.
    All,
    /// The servers, then LMHOSTS.
    Servers,
    /// The subnet.
    Broadcast,
}

/// How a name was found; or, if it was not, why DNS did not help.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LookupWay {
    /// It is the host's own name.
    Own,
    /// An earlier answer was kept.
    Cache,
    /// A WINS server knew it.
    Wins,
    /// Its holder answered a broadcast.
    Broadcast,
    /// It stands in LMHOSTS.
    Lmhosts,
    /// It stands in the hosts file.
    HostsFile,
    /// A DNS server knew it.
    Dns,
    /// Its holder answered by LLMNR.
    Llmnr,
    /// Its holder answered by mDNS.
    Mdns,
    /// It has digits only, and was taken for an address (Q190294).
    Number,
    /// Not found: this host, program or suffix has no use of DNS.
    DnsNotAsked,
    /// Not found: the host knows no DNS server.
    NoDnsServer,
    /// Not found: it has no suffix to put behind the name.
    NoDnsSuffix,
    /// Not found: the name has characters that DNS does not take.
    NoDnsName,
    /// Not found: DNS servers were silent, or failed.
    DnsSilent,
    /// Not found: DNS has it under none of the suffixes.
    NotInDns,
}

impl LookupWay {
    /// What to look into, if anything, when a name was found in one of the ways `before` and is missed as
    /// `now` says; both in their [`LookupWay::words`].
    pub fn hint(before: &str, now: &str) -> &'static str {
        let had_it = before.split(' ').any(|word| word == LookupWay::Dns.words());
        if had_it && now == LookupWay::NotInDns.words() { " (did its zone ask WINS?)" } else { "" }
    }

    /// What follows "found by", or "not found:".
    pub fn words(self) -> &'static str {
        match self {
            LookupWay::Own => "the host itself",
            LookupWay::Cache => "the cache",
            LookupWay::Wins => "WINS",
            LookupWay::Broadcast => "broadcast",
            LookupWay::Lmhosts => "LMHOSTS",
            LookupWay::HostsFile => "the hosts file",
            LookupWay::Dns => "DNS",
            LookupWay::Llmnr => "LLMNR",
            LookupWay::Mdns => "mDNS",
            LookupWay::Number => "reading it as an address",
            LookupWay::DnsNotAsked => "DNS is not asked",
            LookupWay::NoDnsServer => "no DNS server is set",
            LookupWay::NoDnsSuffix => "no DNS suffix is set",
            LookupWay::NoDnsName => "it cannot be a DNS name",
            LookupWay::DnsSilent => "DNS does not answer",
            LookupWay::NotInDns => "DNS lacks it",
        }
    }
}

/// What kind of program looks for a name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum AskingProgram {
    /// One that calls `getaddrinfo` or `gethostbyname`: ping, a database client.
    Sockets,
    /// File and printer sharing.
    Smb,
    /// One that wants a controller of its host's domain.
    Locator,
    /// One that speaks NetBIOS itself.
    Netbios,
}

enum_names! { AskingProgram { "smb" => Smb, "sockets" => Sockets, "locator" => Locator, "netbios" => Netbios } }
