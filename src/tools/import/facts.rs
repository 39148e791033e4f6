//! The contents of exports as plain data, with the file and line of every fact.
//!
//! Nothing is merged, weighed or filled in here. `None` means that the export does not state the
//! value.

pub(crate) mod addresses;
mod cluster;
mod host_file;
mod origin;

pub(crate) use cluster::CUT_MARK;
pub use cluster::{
    ClusterListing, ClusterObject, Keyword, ObjectKind, ObjectName, Property, PropertyFact,
    PropertyValue, ResourceType,
};
pub use host_file::{HostFile, HostFileKind, HostSettings};
pub use origin::{Origin, StatementFact};
pub use winstorm_dhcp::keys::origins::{OptionSyntax, OriginLevel, VpnKind};

use std::fmt;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Prefix, SimDuration, SortedMap};
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_dns::DnsSoftware;
use winstorm_netbios::wins::{NameKind, RecordState};
use winstorm_netbios::wire::lmhosts::LmhostsMapping;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{CodePage, NetbiosName, ScopeId, is_host_address};

/// All facts from one export.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Export {
    /// The code page in which the names of a text file were encoded.
    pub code_page: CodePage,
    /// The file name as the user gave it.
    pub file: Arc<str>,
    /// The host that the file's folder suggests, such as `DESK1` for `desk1/etc/hosts`.
    pub folder: Option<MachineRef>,
    /// The name of the detected format, such as "WINSDMP list".
    pub format: &'static str,
    /// The WINS server whose database `records` come from.
    pub database_of: Option<MachineRef>,
    /// The program that wrote `records`, as a value of a scenario's `wins.software`.
    pub database_software: Option<&'static str>,
    /// The WINS name records.
    pub records: Vec<RecordFact>,
    /// The WINS servers, without duplicates.
    pub servers: Vec<WinsServerFact>,
    /// The DHCP servers, without duplicates.
    pub dhcp: Vec<DhcpServerFact>,
    /// The DHCP failover relationships.
    pub failover: Vec<FailoverFact>,
    /// The mappings of an LMHOSTS file, in order.
    pub lmhosts: Vec<(Citation, LmhostsMapping)>,
    /// The settings in the file, if it is a configuration file of one host.
    pub host_file: Option<HostFile>,
    /// The forward DNS zones.
    pub zones: Vec<ZoneFact>,
    /// The hosts that the export describes, either through their own settings or as entries in a
    /// browse list.
    pub clients: Vec<ClientFact>,
    /// The name lookups observed in a capture, excluding those classified as noise.
    pub lookups: Vec<LookupFact>,
    /// The answers to `lookups`. A record's owner is the WINS server that answered, if any. A
    /// record is static if that server took the answer from DNS (Samba's `dns proxy`).
    pub answers: Vec<RecordFact>,
    /// The listings of a failover cluster.
    pub cluster: Vec<ClusterListing>,
    /// Warnings about what was guessed, left out or not understood, in line order.
    pub warnings: Vec<ExportWarning>,
}

/// Returns `true` if a host in a scenario can have `address`.
pub(crate) fn is_usable(address: Ipv4Addr) -> bool {
    is_host_address(address)
        // Systems refer to themselves in 127.0/16. Servers in a lab on one computer use the rest of 127/8.
        && !matches!(address.octets(), [0 | 255, ..] | [127, 0, ..])
        && Prefix::new(address, 8).is_some_and(|network| network.has_host(address))
}

/// The source location of a fact, displayed as `dump.txt:12`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Citation {
    /// The file name.
    pub file: Arc<str>,
    /// The 1-based line number, or 0 for the file as a whole and for files without lines.
    pub line: u32,
}

/// A host as identified by an export.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum MachineRef {
    /// The host's address.
    Address(Ipv4Addr),
    /// The host's name in upper case, without leading backslashes or DNS domain.
    Name(String),
}

/// A record from a WINS database.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordFact {
    /// The file and line at which the record begins.
    pub at: Citation,
    /// The full 16-byte name.
    pub name: NetbiosName,
    /// The NetBIOS scope, which is usually empty.
    pub scope: ScopeId,
    /// The type of the name, such as unique or group.
    pub kind: NameKind,
    /// Whether the record is active, released or a tombstone.
    pub state: RecordState,
    /// Whether the record is a static mapping that an administrator entered.
    pub is_static: bool,
    /// The host addresses. 0.0.0.0 and 255.255.255.255 are excluded, so a normal group may have
    /// none.
    pub addresses: Vec<Ipv4Addr>,
    /// The node type of the name's holder.
    pub node_type: Option<NodeType>,
    /// The server that accepted the registration.
    pub owner: Option<Ipv4Addr>,
    /// The version ID that the owner assigned.
    pub version: Option<u64>,
}

/// The facts about a WINS server.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WinsServerFact {
    /// The line that first mentions the server.
    pub at: Citation,
    /// The server's name, in the form of [`MachineRef::Name`].
    ///
    /// If both `name` and `address` are `None`, the server is the host that the file was exported
    /// from.
    pub name: Option<String>,
    pub address: Option<Ipv4Addr>,
    /// Whether the server is known to be Samba.
    pub is_samba: bool,
    /// Which of Samba's servers this is, as a value of a scenario's `wins.software`.
    pub software: Option<&'static str>,
    /// Whether the server was seen to receive requests but never to answer.
    pub is_silent: bool,
    /// The server's settings, each with its source location. The keys are those of a scenario's
    /// `wins` table, such as `renewal_interval`.
    pub settings: SortedMap<&'static str, (Citation, SettingValue)>,
    /// The replication partners, without duplicates.
    pub partners: Vec<PartnerFact>,
    /// The owners whose records the server does not pull.
    pub persona_non_grata: Vec<Ipv4Addr>,
}

/// The value of `wins.software` for the WINS server of a Samba domain controller.
pub(crate) const SAMBA_AD: &str = "samba-ad";
/// The value of `wins.software` for Samba's nmbd.
pub(crate) const NMBD: &str = "nmbd";

/// The value of a server or partner setting.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum SettingValue {
    /// On or off.
    Flag(bool),
    /// A count.
    Number(u64),
    /// A positive duration in whole seconds.
    Time(SimDuration),
}

/// A replication partner.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartnerFact {
    /// The line that first mentions the partner.
    pub at: Citation,
    /// The name or address of the partner server.
    pub partner: MachineRef,
    /// The settings of a pull partner, by their keys in a `pull_from` entry, or `None` if this is
    /// not a pull partner. `interval` is a duration, and `at` is the time since midnight.
    pub pull: Option<SortedMap<&'static str, SettingValue>>,
    /// The settings of a push partner, by their keys in a `push_to` entry, or `None` if this is not
    /// a push partner.
    pub push: Option<SortedMap<&'static str, SettingValue>>,
}

/// The facts about a DHCP server.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DhcpServerFact {
    /// The line that first mentions the server.
    pub at: Citation,
    /// The host that runs the server.
    pub server: Option<MachineRef>,
    /// The hosts that the name of the file suggests, such as `QUAY1` for `dhcp-quay1.xml`. One of
    /// them is taken for `server` if a failover relationship has it.
    pub suggested_servers: Vec<MachineRef>,
    /// The program that serves DHCP.
    pub software: Option<DhcpSoftware>,
    /// The server-wide options, which apply unless a scope overrides them.
    pub options: OptionFacts,
    pub scopes: Vec<ScopeFact>,
    /// The reservations, which may lie outside all scopes.
    pub reservations: Vec<ReservationFact>,
    /// The statements from which the options come, including those that others override.
    pub statements: Vec<StatementFact>,
    /// The lease durations that only some clients get, such as those of a pool or a class.
    pub other_leases: Vec<SimDuration>,
    /// The hosts that the file refers to without an address. Each has a stand-in address in
    /// 0.0.0.0/8, which the options and reservations use, and a DNS name, or `None` for the DHCP
    /// server itself.
    pub stand_ins: Vec<(Ipv4Addr, Option<String>)>,
}

/// A scope of a DHCP server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScopeFact {
    /// The file and line at which the scope's definition begins.
    pub at: Citation,
    pub subnet: Prefix,
    /// The scope's display name.
    pub name: Option<String>,
    /// The place that defines the scope. `None` if the source does not show where options are set.
    pub origin: Option<Origin>,
    /// How the scope's clients are attached to the network.
    pub kind: ScopeKind,
    /// Whether the scope leases addresses.
    pub active: bool,
    /// The first and last address of each leased range within the subnet. May be empty.
    pub ranges: Vec<(Ipv4Addr, Ipv4Addr)>,
    /// The first and last address of each excluded range.
    pub excluded: Vec<(Ipv4Addr, Ipv4Addr)>,
    /// The scope's options, which override the server's.
    pub options: OptionFacts,
}

/// A DHCP failover relationship, as one of its servers describes it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct FailoverFact {
    /// The line that first mentions the relationship.
    pub at: Citation,
    /// The server that the description comes from.
    pub own: Option<MachineRef>,
    /// The other servers, as far as the source names them. Only Kea allows more than one.
    pub partners: Vec<MachineRef>,
    /// Whether `own` is the primary or active server, as opposed to the secondary or standby.
    pub is_primary: Option<bool>,
    /// The network addresses of the scopes that the relationship covers.
    pub scopes: Vec<Ipv4Addr>,
}

/// How the clients of a scope are attached to the network.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum ScopeKind {
    /// The clients share broadcasts with all other hosts in the scope's subnet.
    #[default]
    Lan,
    /// The clients share broadcasts with no other hosts, whatever their addresses. VPN pools are of
    /// this kind.
    Isolated,
    /// The source does not give the subnet. The scope's `subnet` is a placeholder, and its ranges
    /// give only offsets.
    Unplaced,
}

/// A DHCP reservation. The hardware address is not needed and not kept.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReservationFact {
    /// The file and line at which the reservation's definition begins.
    pub at: Citation,
    /// The address that the DHCP server always assigns to this host.
    pub address: Ipv4Addr,
    /// The host's name, in the form of [`MachineRef::Name`].
    pub name: Option<String>,
    /// The reservation's options, which override the scope's. An empty `domain` means that the host
    /// receives none.
    pub options: OptionFacts,
}

/// A host's name resolution settings, assigned by DHCP or configured by hand.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OptionFacts {
    /// The WINS servers, primary first (option 44). An empty list means explicitly none.
    pub wins: Option<Vec<Ipv4Addr>>,
    /// The NetBIOS node type (option 46).
    pub node_type: Option<NodeType>,
    /// The NetBIOS scope (option 47).
    pub netbios_scope: Option<ScopeId>,
    /// Whether NetBIOS over TCP/IP is enabled (Microsoft's vendor option 1).
    pub netbios: Option<bool>,
    /// The first router (option 3).
    pub router: Option<Ipv4Addr>,
    /// The DNS servers (option 6).
    pub dns: Option<Vec<Ipv4Addr>>,
    /// The domain name (option 15). Like all DNS names in the facts, it is in lower case and has no
    /// trailing dot.
    pub domain: Option<String>,
    /// The lease time (option 51). [`SimDuration::MAX`] means infinite.
    pub lease: Option<SimDuration>,
    /// Other values that may apply instead, because the source does not settle them.
    pub alternatives: Vec<AlternativeOptions>,
}

/// Options that may apply in place of those that a parser chose.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlternativeOptions {
    /// The line that leaves the value open.
    pub at: Citation,
    /// The unknown fact, such as "which clients belong to the class". The text contains nothing
    /// specific to the file.
    pub unknown: &'static str,
    /// The file or command that would settle the value.
    pub settled_by: &'static str,
    /// The options that would differ. All others are `None`.
    pub options: OptionFacts,
}

/// A forward DNS zone.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ZoneFact {
    /// The line of the zone's first record.
    pub at: Citation,
    /// The zone's name, such as `corp.example` or `globalnames`.
    pub name: String,
    /// The fully qualified names of the zone's servers, primary first.
    pub servers: Vec<String>,
    /// The program that serves the zone.
    pub software: Option<DnsSoftware>,
    /// The A records, with names relative to the zone, such as `files` or `a.b`. Records at the
    /// zone's apex are excluded.
    pub addresses: Vec<(Citation, String, Ipv4Addr)>,
    /// The CNAME records: the name relative to the zone, and the fully qualified target.
    pub aliases: Vec<(Citation, String, String)>,
    /// The times to live of the A and CNAME records, as far as the source shows them.
    pub ttls: Vec<TtlFact>,
    /// How long a negative response may be cached, if the source has the whole SOA record.
    pub negative_ttl: Option<SimDuration>,
    /// The fully qualified name of a domain controller from an SRV record.
    pub controller: Option<String>,
    /// Whether any record has the timestamp of a dynamic update.
    pub dynamic_update: bool,
    /// Whether the source has the zone's SOA or NS records, which a partial listing lacks.
    pub has_apex: bool,
    /// The zone's WINS lookup record.
    pub wins: Option<WinsLookupFact>,
}

impl ZoneFact {
    /// Notes the time to live of a record of `name`, which is relative to the zone, if it is known.
    pub(crate) fn add_ttl(&mut self, name: &str, ttl: Option<SimDuration>) {
        self.ttls.extend(ttl.map(|ttl| TtlFact { name: name.into(), ttl }));
    }

    /// Sets the negative TTL from the SOA record's own `ttl`, if that is known, and its MINIMUM field
    /// (RFC 2308 section 5).
    pub(crate) fn set_negative_ttl(&mut self, ttl: Option<SimDuration>, minimum: SimDuration) {
        self.negative_ttl = Some(ttl.map_or(minimum, |ttl| ttl.min(minimum)));
    }
}

/// The time to live of a DNS record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TtlFact {
    /// The record's name, relative to its zone.
    pub name: String,
    /// How long the record may be cached.
    pub ttl: SimDuration,
}

/// The record that makes a DNS server query WINS (Q164176).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WinsLookupFact {
    /// The file and line at which the record begins.
    pub at: Citation,
    /// The WINS servers to query, in order. Never empty.
    pub servers: Vec<Ipv4Addr>,
    /// The time that the DNS server waits for an answer.
    pub timeout: Option<SimDuration>,
    /// The time for which the DNS server caches an answer.
    pub cache: Option<SimDuration>,
    /// Whether the record is known to be `LOCAL`, which means that it is not replicated.
    pub is_local: bool,
}

/// The facts about a host.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ClientFact {
    /// The file and line that first mention the host.
    pub at: Citation,
    /// The host's name, in the form of [`MachineRef::Name`].
    pub name: Option<String>,
    /// The host's addresses, each with its subnet if known.
    pub addresses: Vec<(Ipv4Addr, Option<Prefix>)>,
    /// The host's workgroup or NetBIOS domain, in upper case.
    pub workgroup: Option<String>,
    /// Whether the host is known to be Samba.
    pub is_samba: bool,
    /// Whether the host's packets show that it runs some version of Windows.
    pub is_windows: bool,
    /// Whether the host's first address is leased by DHCP.
    pub by_dhcp: Option<bool>,
    /// The host's name resolution settings.
    pub options: OptionFacts,
    /// The host's DNS suffix search list.
    pub search: Vec<String>,
    /// Whether the source shows all of the host's DNS suffixes, so that none means none.
    pub shows_suffixes: bool,
    /// Whether the host is known to be a WINS proxy.
    pub is_proxy: bool,
    /// The server type bits that the host announces to browsers (MS-BRWS 2.2.1).
    pub server_type: Option<u32>,
    /// The NetBIOS names that the host was seen to hold. The flag is `true` for a group name and
    /// `false` for a unique name.
    pub names: Vec<(NetbiosName, bool)>,
    /// The scenario profile that matches the host's operating system.
    pub profile: Option<&'static str>,
    /// Whether the host's counters show that WINS has registered or resolved a name for it.
    pub uses_wins: Option<bool>,
    /// The LMHOSTS entries that the host has preloaded into its name cache.
    pub preloaded: Vec<LmhostsMapping>,
}

/// A summary of one client's lookups of one name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LookupFact {
    /// The capture file, or the line of a listing of the client's name cache.
    pub at: Citation,
    /// The address of the querying client.
    pub client: Ipv4Addr,
    /// The NetBIOS name that the client tried to resolve.
    pub name: NetbiosName,
    /// The mean interval: the length of the captures divided by the number of lookups.
    pub every: SimDuration,
    /// Whether the client queried a WINS server.
    pub asks_wins: bool,
    /// Whether the audit finds that the lookup would fail without WINS.
    pub needs_wins: bool,
    /// Whether the lookup went unanswered: the capture shows neither an address for the name nor a
    /// negative response from WINS.
    pub is_unanswered: bool,
    /// Whether DNS answered that there is no such name.
    pub dns_denied: bool,
    /// Whether the client never queried DNS for this name, although the capture contains DNS
    /// traffic.
    pub skips_dns: bool,
    /// Whether the client is a DNS server that queries WINS for others.
    pub is_for_dns: bool,
}

/// A message for the user about a line or a whole file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExportWarning {
    /// The line or file concerned.
    pub at: Citation,
    /// How the line was treated.
    pub kind: ExportWarningKind,
    /// The reason for the warning. The text contains nothing specific to the file, so that lines
    /// with the same reason can be reported together.
    pub why: &'static str,
    /// The keywords and addresses of the line, if it was understood as name resolution. The text
    /// never contains other words of the line, which could be secrets.
    pub text: String,
}

/// The text of the warning about a WINS server that never answered. The warning must also appear in
/// the final result of the import.
pub(crate) const NEVER_ANSWERED: &str =
    "this WINS server never responded; it is assumed to be running, but may already be retired";

/// The text of the warning about a line that has nothing to do with name resolution. Such lines are
/// only counted.
pub(crate) const NOT_RELEVANT: &str = "not relevant to name resolution";

/// The way in which an importer treated a line.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ExportWarningKind {
    /// The line could not be parsed and was ignored.
    NotUnderstood,
    /// Something that the file does not state was assumed.
    Guessed,
    /// The line was understood, and may make the real network differ from the scenario.
    Warning,
    /// The line was understood and deserves attention, but the scenario accounts for it. Unlike a
    /// warning, a notice does not count as unread input.
    Notice,
    /// The line was understood, and does not affect name resolution.
    LeftOut,
}

impl Export {
    /// The format name of packet captures.
    pub const CAPTURE: &str = "capture";
    /// The format name of files that could not be read.
    pub const UNKNOWN: &str = "unknown";

    /// Returns `true` if the export shows the contents of a server's database. A script of static
    /// mappings does not.
    pub fn is_database(&self) -> bool {
        self.records.iter().any(|record| !record.is_static || record.owner.is_some())
            || self.database_of.is_some() && self.servers.is_empty()
    }

    /// Returns `true` if the export describes a WINS server or its records.
    pub(crate) fn has_wins(&self) -> bool {
        self.database_of.is_some() || self.records.len() + self.servers.len() > 0
    }

    /// Returns `true` if the export holds no facts about a network.
    pub fn is_empty(&self) -> bool {
        !self.has_wins()
            && self.cluster.is_empty()
            && self.failover.is_empty()
            && self.host_file.as_ref().is_none_or(|file| file.settings == HostSettings::default())
            && self.dhcp.len() + self.lmhosts.len() + self.zones.len() + self.clients.len() == 0
    }
}

impl MachineRef {
    /// Parses a host reference such as `\\wins-1.corp.example` or `10.0.0.2`. Returns `None` if it
    /// is empty or refers to the local host.
    pub fn of(word: &str) -> Option<MachineRef> {
        let word = word.trim().trim_start_matches('\\');
        if let Ok(address) = word.parse::<Ipv4Addr>() {
            let is_own = address.is_loopback() || address.is_unspecified();
            return (!is_own).then_some(MachineRef::Address(address));
        }
        let name = word.split('.').next().unwrap_or(word).to_uppercase();
        (!name.is_empty() && name != "LOCALHOST").then_some(MachineRef::Name(name))
    }

    /// Returns the name, or `None` for an address.
    pub fn name(self) -> Option<String> {
        match self {
            MachineRef::Name(name) => Some(name),
            MachineRef::Address(_) => None,
        }
    }
}

impl RecordFact {
    /// Creates a unique, active, dynamic record with no other details.
    pub fn new(at: Citation, name: NetbiosName) -> RecordFact {
        RecordFact {
            at,
            name,
            scope: ScopeId::none(),
            kind: NameKind::Unique,
            state: RecordState::Active,
            is_static: false,
            addresses: Vec::new(),
            node_type: None,
            owner: None,
            version: None,
        }
    }
}

impl ScopeFact {
    /// Creates an active scope without ranges or options.
    pub fn new(at: Citation, subnet: Prefix) -> ScopeFact {
        ScopeFact {
            at,
            subnet,
            name: None,
            origin: None,
            kind: ScopeKind::Lan,
            active: true,
            ranges: Vec::new(),
            excluded: Vec::new(),
            options: OptionFacts::default(),
        }
    }
}

impl WinsLookupFact {
    /// Creates a record that does not state its timeout and cache time.
    pub(crate) fn new(at: Citation, servers: Vec<Ipv4Addr>) -> WinsLookupFact {
        WinsLookupFact { at, servers, timeout: None, cache: None, is_local: false }
    }
}

impl ClientFact {
    /// Creates the facts about a host of which only the address is known.
    pub(crate) fn new(at: Citation, address: Ipv4Addr) -> ClientFact {
        ClientFact { at, addresses: vec![(address, None)], ..ClientFact::default() }
    }
}

impl OptionFacts {
    /// Returns these options, with each unset option taken from `wider`.
    ///
    /// A reservation's options take precedence over its scope's, and a scope's over its server's.
    pub fn or(&self, wider: &OptionFacts) -> OptionFacts {
        let own = self.clone();
        let wider = wider.clone();
        OptionFacts {
            wins: own.wins.or(wider.wins),
            node_type: own.node_type.or(wider.node_type),
            netbios_scope: own.netbios_scope.or(wider.netbios_scope),
            netbios: own.netbios.or(wider.netbios),
            router: own.router.or(wider.router),
            dns: own.dns.or(wider.dns),
            domain: own.domain.or(wider.domain),
            lease: own.lease.or(wider.lease),
            alternatives: [own.alternatives, wider.alternatives].concat(),
        }
    }

    /// Appends the WINS and DNS servers of `new` to these, and lets its other options take precedence.
    pub(crate) fn append(&mut self, mut new: OptionFacts) {
        for (known, more) in [(&mut self.wins, new.wins.take()), (&mut self.dns, new.dns.take())] {
            if let Some(more) = more {
                known.get_or_insert_default().extend(more);
            }
        }
        *self = new.or(self);
    }
}

impl Citation {
    /// Returns `true` if the fact comes from a line of text. Facts from captures have no line.
    pub(crate) fn has_line(&self) -> bool {
        self.line > 0
    }
}

impl fmt::Display for Citation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => f.write_str(&self.file),
            line => write!(f, "{}:{line}", self.file),
        }
    }
}
