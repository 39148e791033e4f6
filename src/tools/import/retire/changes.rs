//! The changes that an administrator can make to a network.

use std::net::Ipv4Addr;
use winstorm_base::SortedSet;
use winstorm_dns::DnsName;

/// The name under which changes refer to the GlobalNames zone.
pub(super) const GLOBAL_NAMES: &str = "GlobalNames";

pub(super) type Changes = SortedSet<Change>;

/// A change to a zone, a scope or a host. Hosts and subnets have their names in the scenario.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Change {
    /// Adds a record to a zone.
    Record {
        zone: String,
        label: String,
        data: RecordData,
    },
    /// Changes an option in those DHCP scopes of a subnet that need the change.
    Scope(String, ScopeChange),
    /// Changes the entry with this index in a server's `origins`. The simulation gets the effect from
    /// the changes to scopes and hosts.
    Statement {
        server: String,
        index: usize,
        change: StatementChange,
    },
    Host(String, HostChange),
    /// Replaces the servers in a zone's WINS record, or removes the record if there are none.
    ZoneWins(String, Vec<Ipv4Addr>),
    /// Leaves a WINS server running that the plan would stop.
    KeepServer(String),
    StopServer(String),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum RecordData {
    Addresses(Vec<Ipv4Addr>),
    /// An alias of this fully qualified name.
    Alias(String),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum ScopeChange {
    DnsServers(Vec<Ipv4Addr>),
    Domain(DnsName),
    /// Replaces the node type P by H.
    HybridNode,
    /// Replaces the WINS servers in the scopes that have `old`.
    Wins {
        old: Vec<Ipv4Addr>,
        new: Vec<Ipv4Addr>,
    },
    NetbiosOff,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum StatementChange {
    /// Replaces the WINS servers, or removes the option if there are none.
    Wins(Vec<Ipv4Addr>),
    /// Replaces the node type P by H.
    HybridNode,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum HostChange {
    DnsServers(Vec<Ipv4Addr>),
    /// Appends a suffix to those that the host already searches.
    Suffix(DnsName),
    /// Appends `host` to Samba's `name resolve order`.
    SambaUsesDns,
    /// Adds the lines that resolve a name, which comes without its suffix. Each starts with an address.
    Lines(NameFile, String, Vec<String>),
    /// Lets the host go on using NetBIOS, and the WINS server that stays.
    Exempt,
    Wins(Vec<Ipv4Addr>),
    /// Turns a P-node into an H-node, which broadcasts if it has no WINS server.
    HybridNode,
    NetbiosOff,
    LlmnrOff,
}

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum NameFile {
    Lmhosts,
    Hosts,
}

impl NameFile {
    /// Returns a phrase such as "the hosts file".
    pub(super) fn phrase(self) -> &'static str {
        if self == NameFile::Hosts { "the hosts file" } else { "the LMHOSTS file" }
    }
}

/// The thing that a change is made to.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Object<'a> {
    /// The label is empty for the zone's WINS record.
    Record {
        zone: &'a str,
        label: &'a str,
    },
    Scope(&'a str),
    Host(&'a str),
}

impl Change {
    pub(super) fn object(&self) -> Object<'_> {
        match self {
            Change::Record { zone, label, .. } => Object::Record { zone, label },
            Change::ZoneWins(zone, _) => Object::Record { zone, label: "" },
            Change::Scope(subnet, _) => Object::Scope(subnet),
            Change::Host(id, _)
            | Change::Statement { server: id, .. }
            | Change::KeepServer(id)
            | Change::StopServer(id) => Object::Host(id),
        }
    }

    /// Returns `true` if the change can make hosts register their names in DNS.
    pub(super) fn starts_registrations(&self) -> bool {
        matches!(
            self,
            Change::Scope(_, ScopeChange::DnsServers(_) | ScopeChange::Domain(_))
                | Change::Host(_, HostChange::DnsServers(_))
        )
    }
}

/// Returns the number of records, scopes and hosts that `changes` touch.
pub(super) fn touched<'a>(changes: impl Iterator<Item = &'a Change>) -> usize {
    SortedSet::from_iter(changes.map(Change::object)).len()
}
