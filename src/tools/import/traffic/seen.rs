//! The observations from captures and recordings: the tables that `audit` evaluates and `import`
//! turns into a scenario.
//!
//! A host is identified by its IPv4 address. Lists are in order of first appearance.

use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedMap, WallTime};
use winstorm_browser::wire::browse::ServerType;
use winstorm_netbios::wire::replication::ReplicaRecord;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The combined observations from any number of captures.
#[derive(Clone, Default, Debug)]
pub struct SeenTraffic {
    /// The files, in the order in which they were read.
    pub files: Vec<SeenFile>,
    /// The total time that the files cover, excluding clock jumps.
    pub span: SimDuration,
    /// The hosts that used NetBIOS, queried DNS or received a lease.
    pub hosts: SortedMap<Ipv4Addr, Box<SeenHost>>,
    /// The hosts that were addressed as WINS servers or that replicated, even if they never
    /// answered.
    pub servers: SortedMap<Ipv4Addr, SeenServer>,
    /// The queries, by client and name. A local name that was queried only through DNS is stored
    /// with suffix `<00>`.
    pub questions: SortedMap<(Ipv4Addr, NetbiosName), Box<SeenQuestion>>,
    /// The full names, in lower case, that DNS resolved to addresses in this network.
    pub dns_names: SortedMap<String, SeenAnswers>,
    /// The replication partners, by pulling server and source server.
    pub partners: SortedMap<(Ipv4Addr, Ipv4Addr), SeenPartner>,
    /// The latest replicated record of each name.
    pub records: SortedMap<(NetbiosName, ScopeId), SeenRecord>,
    /// Sentences that describe what could not be read or kept, one per reason. A result that
    /// finds no dependence on WINS is inconclusive unless this list is empty.
    pub notes: Vec<String>,
    /// The number of packets that `notes` count. It excludes those in unreadable parts of files.
    pub unread_packets: u64,
    /// Other observations about the captures that a reader should know.
    pub remarks: Vec<SeenRemark>,
}

/// An observation about the captures that does not concern unread traffic.
#[derive(Clone, Debug)]
pub struct SeenRemark {
    /// The observation. The text contains nothing specific to the network.
    pub text: &'static str,
    /// The files or hosts that it applies to.
    pub subjects: String,
}

impl SeenRemark {
    /// The text for a file that repeats another.
    pub const DUPLICATE: &str = "counted once, because another file has the same packets";
    pub(super) const TIME_JUMP: &str =
        "jumps of more than a week in the timestamps do not count toward the duration";

    /// Returns `true` if the remark leaves no doubt about what the captures show.
    pub(crate) fn is_harmless(&self) -> bool {
        [Self::DUPLICATE, Self::TIME_JUMP].contains(&self.text)
    }
}

/// A capture or recording file.
#[derive(Clone, Default, Debug)]
pub struct SeenFile {
    /// The file name as the user gave it.
    pub name: String,
    /// The total number of packets.
    pub packets: u64,
    /// The number of valid packets on UDP port 137.
    pub name_packets: u64,
    /// The number of valid packets on UDP port 53.
    pub dns_packets: u64,
    /// The number of packets that were captured twice and counted once.
    pub duplicates: u64,
}

/// The observations about one address.
#[derive(Clone, Default, Debug)]
pub struct SeenHost {
    /// The index in [`SeenTraffic::files`] of the first file that shows the host.
    pub file: usize,
    /// The names that the host registered, announced or listed as its own. A name with suffix
    /// `<03>` may be a person's.
    pub names: SortedMap<NetbiosName, SeenName>,
    /// The NetBIOS scope ID in the host's name service requests. It is usually empty.
    pub scope: ScopeId,
    /// The configured node type, which may differ from the host's actual behaviour.
    pub node_type: Option<NodeType>,
    /// The host's browser announcement.
    pub announced: Option<SeenAnnouncement>,
    /// The lifetime that the host requests for its names, in seconds.
    pub ttl: Option<u32>,
    /// The host name from DHCP option 12.
    pub dhcp_name: Option<String>,
    /// The vendor class from DHCP option 60.
    pub dhcp_vendor: Option<String>,
    /// The options that DHCP assigned to the host.
    pub lease: Option<Box<SeenLease>>,
    /// The WINS servers that the host sent requests to.
    pub wins_servers: Vec<Ipv4Addr>,
    /// The DNS servers that the host queried.
    pub dns_servers: Vec<Ipv4Addr>,
    /// The DNS suffixes that the host appends to short names, in lower case.
    pub dns_suffixes: Vec<String>,
    /// Whether the host sent an LLMNR query.
    pub asks_llmnr: bool,
    /// The destination of the host's broadcasts, unless it is 255.255.255.255.
    pub broadcast_address: Option<Ipv4Addr>,
    /// The number of registration packets sent to WINS.
    pub registrations: u64,
    /// The number of refresh packets sent to WINS.
    pub refreshes: u64,
    /// The number of release packets sent to WINS.
    pub releases: u64,
    /// The number of broadcasts on port 137.
    pub broadcasts: u64,
}

/// A name that a host claimed.
#[derive(Copy, Clone, Debug)]
pub struct SeenName {
    /// The address for which the name was claimed. This differs from the sender's address if the
    /// sender is multihomed or registers names on behalf of other hosts.
    pub address: Ipv4Addr,
    /// Whether this is a group name.
    pub is_group: bool,
    /// Whether the name was last seen being released or rejected.
    pub is_given_up: bool,
    /// A hash that identifies where the name was first seen. The hash covers the capture file, the
    /// VLAN and the sender's hardware address.
    pub origin: u32,
}

/// The contents of a host announcement. The comment is dropped because it often names a person.
#[derive(Copy, Clone, Debug)]
pub struct SeenAnnouncement {
    /// The major and minor version of the operating system.
    pub os_version: [u8; 2],
    /// The announced server roles.
    pub server_type: ServerType,
}

/// The options from DHCP acknowledgements (RFC 2132).
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SeenLease {
    /// The server identifier (option 54).
    pub server: Option<Ipv4Addr>,
    /// The subnet mask (option 1).
    pub mask: Option<Ipv4Addr>,
    /// The first router (option 3).
    pub router: Option<Ipv4Addr>,
    /// The lease time (option 51). `None` if only replies to DHCPINFORM were seen.
    pub lease_time: Option<SimDuration>,
    /// The DNS servers (option 6).
    pub dns_servers: Vec<Ipv4Addr>,
    /// The domain name in lower case (option 15).
    pub domain: Option<String>,
    /// The WINS servers (option 44).
    pub wins_servers: Vec<Ipv4Addr>,
    /// The NetBIOS node type (option 46).
    pub node_type: Option<NodeType>,
    /// Whether Microsoft's option 1 within option 43 disables NetBIOS (KB313314).
    pub netbios_off: bool,
}

/// The observations about a WINS server.
#[derive(Copy, Clone, Default, Debug)]
pub struct SeenServer {
    /// The number of packets from clients to the server.
    pub requests: u64,
    /// The number of packets from the server to clients.
    pub answers: u64,
    /// The longest name lifetime that the server granted.
    pub renewal_interval: Option<SimDuration>,
}

/// All of one client's queries for one name.
#[derive(Clone, Default, Debug)]
pub struct SeenQuestion {
    /// The number of lookups. Retries, queries to further servers and the subsequent broadcasts
    /// count as one lookup.
    pub times: u32,
    /// The time of the earliest packet.
    pub first: WallTime,
    /// The time of the latest packet.
    pub last: WallTime,
    /// The results from WINS servers.
    pub wins: SeenAnswers,
    /// The results from NetBIOS broadcasts.
    pub broadcast: SeenAnswers,
    /// The results of the client's DNS queries for this name with a DNS suffix appended, made at
    /// any time in the capture. Recorded only for names with the NetBIOS suffix `<00>` or `<20>`.
    pub dns: SeenAnswers,
    /// The results from LLMNR. Only for suffixes `<00>` and `<20>`.
    pub llmnr: SeenAnswers,
    /// The results from mDNS. Only for suffixes `<00>` and `<20>`.
    pub mdns: SeenAnswers,
    /// Whether the querying host is a DNS server that asks WINS on behalf of its own clients. A DNS
    /// server does this if one of its zones has a WINS lookup record.
    pub is_for_dns: bool,
    /// Whether the WINS server took its answer from DNS, as Samba does (`dns proxy`).
    pub is_from_dns_proxy: bool,
    /// The rule that classifies these queries as noise, if any.
    pub noise: Option<NoiseRule>,
}

/// The results of one resolution method.
#[derive(Clone, Default, Debug)]
pub struct SeenAnswers {
    /// The number of query packets.
    pub asked: u32,
    /// Whether any response was "no such name".
    pub denied: bool,
    /// Whether a truncated response may have held more addresses than are known.
    pub is_incomplete: bool,
    /// The host that last returned addresses.
    pub from: Option<Ipv4Addr>,
    /// The addresses in the last positive answer.
    pub addresses: Box<[Ipv4Addr]>,
}

/// A reason to treat a captured query as noise, meaning that the query does not show that the
/// client depends on WINS.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum NoiseRule {
    /// Automatic discovery of a web proxy.
    Wpad,
    /// Automatic discovery of an IPv6 tunnel.
    Isatap,
    /// Samba's tools querying their own host.
    Localhost,
    /// Drives shared into a remote desktop session.
    Tsclient,
    /// The fixed name that the remote access service queries.
    Ras,
    /// A web browser's probe with random names.
    RandomLetters,
    /// A DNS name that fell through to NetBIOS.
    Dotted,
    /// A query for the domain controllers (suffix `<1C>`) of a name that is a workgroup rather than
    /// a domain.
    WorkgroupAsDomain,
    /// A query for the domain controllers (suffix `<1C>`) of a name that is a computer rather than
    /// a domain.
    ComputerAsDomain,
    /// The search for master browsers.
    Browsing,
    /// The client's own name.
    OwnName,
}

/// The observations about replication in one direction.
#[derive(Copy, Clone, Default, Debug)]
pub struct SeenPartner {
    /// The time between the last two pulls.
    pub pull_interval: Option<SimDuration>,
    /// The time of the last pull.
    pub last_pull: Option<WallTime>,
    /// The number of records sent to the pulling server.
    pub records: u64,
}

/// A name record seen in replication.
#[derive(Clone, Debug)]
pub struct SeenRecord {
    /// The index in [`SeenTraffic::files`] of the file that holds the record.
    pub file: usize,
    /// The server that sent the record.
    pub server: Ipv4Addr,
    /// The WINS server that owns the record. This is `None` if the sender is not the owner and the
    /// request, which names the owner, was not captured.
    pub owner: Option<Ipv4Addr>,
    /// The record as it was sent.
    pub record: ReplicaRecord,
}

impl SeenTraffic {
    /// Returns the queries of one client, in order of name.
    pub(crate) fn questions_of(
        &self,
        client: Ipv4Addr,
    ) -> impl Iterator<Item = (NetbiosName, &SeenQuestion)> {
        let [first, last] = [0, u8::MAX].map(|byte| (client, NetbiosName::from_bytes([byte; 16])));
        self.questions.range(first..=last).map(|(&(_, name), question)| (name, &**question))
    }
}

impl SeenHost {
    /// Returns the host's computer name, with suffix `<00>`.
    ///
    /// Programs can register additional `<00>` names, so a name that the host also holds with
    /// suffix `<20>` is preferred.
    pub fn computer(&self) -> Option<NetbiosName> {
        let has = |name: &NetbiosName, suffix| self.names.contains_key(&name.with_suffix(suffix));
        let own = self.names.iter().filter(|(name, seen)| !seen.is_group && is_host_name(name));
        let best = own.min_by_key(|(name, seen)| {
            (seen.is_given_up, !has(name, Suffix::WORKSTATION), !has(name, Suffix::SERVER))
        });
        best.map(|(name, _)| name.with_suffix(Suffix::WORKSTATION))
            .or_else(|| self.dhcp_name.as_deref().map(short_name))
    }

    /// Returns the host's workgroup or domain, with suffix `<00>`.
    pub fn workgroup(&self) -> Option<NetbiosName> {
        let groups = self.names.iter().filter(|(name, seen)| {
            seen.is_group
                && [Suffix::WORKSTATION, Suffix::BROWSER_ELECTIONS].contains(&name.suffix())
        });
        let (name, _) = groups.min_by_key(|(_, seen)| seen.is_given_up)?;
        Some(name.with_suffix(Suffix::WORKSTATION))
    }
}

impl SeenQuestion {
    /// Returns the number of query packets on port 137.
    pub fn packets(&self) -> u64 {
        u64::from(self.wins.asked) + u64::from(self.broadcast.asked)
    }

    /// Returns `true` if any resolution method returned an address.
    pub(crate) fn is_found(&self) -> bool {
        let methods = [&self.wins, &self.broadcast, &self.dns, &self.llmnr, &self.mdns];
        methods.into_iter().any(SeenAnswers::is_found)
    }
}

impl SeenAnswers {
    /// Returns `true` if an address was returned.
    pub(crate) fn is_found(&self) -> bool {
        !self.addresses.is_empty()
    }

    /// Returns `true` if the two results have at least one address in common. All addresses are
    /// compared, because the first often belongs to a virtual adapter.
    pub(crate) fn agrees_with(&self, other: &SeenAnswers) -> bool {
        self.addresses.iter().any(|address| other.addresses.contains(address))
    }
}

/// Returns `true` if DNS can resolve `name` in place of WINS, which holds for suffixes `<00>` and
/// `<20>` (Q133279).
pub(crate) fn is_host_name(name: &NetbiosName) -> bool {
    [Suffix::WORKSTATION, Suffix::SERVER].contains(&name.suffix())
}

/// Converts the first label of a DNS name to a NetBIOS name: upper case, truncated to 15 bytes,
/// with suffix `<00>`.
pub(crate) fn short_name(full: &str) -> NetbiosName {
    let mut bytes = [b' '; 16];
    let label = full.bytes().take_while(|byte| *byte != b'.');
    for (to, byte) in bytes.iter_mut().zip(label) {
        *to = byte.to_ascii_uppercase();
    }
    NetbiosName::from_bytes(bytes).with_suffix(Suffix::WORKSTATION)
}
