//! What was seen in captures and recordings: the tables that `audit` judges and `import` makes a scenario of.
//!
//! A host is an IPv4 address. Lists are in the order in which their members were first seen.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, WallTime};
use winstorm_browser::wire::browse::ServerType;
use winstorm_netbios::wire::replication::ReplicaRecord;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// All that any number of captures show.
#[derive(Clone, Default, Debug)]
pub struct SeenTraffic {
    /// The files, in the order in which they were read.
    pub files: Vec<SeenFile>,
    /// The time that they cover together, without jumps of the clock.
    pub span: SimDuration,
    /// Whoever spoke NetBIOS, asked DNS or got a lease.
    pub hosts: BTreeMap<Ipv4Addr, Box<SeenHost>>,
    /// Whoever was addressed as a WINS server or replicated, be it silent.
    pub servers: BTreeMap<Ipv4Addr, SeenServer>,
    /// By client and name. A local name that was asked of DNS alone stands here with suffix 00.
    pub questions: BTreeMap<(Ipv4Addr, NetbiosName), Box<SeenQuestion>>,
    /// Full names, in small letters, for which DNS gave addresses of this network.
    pub dns_names: BTreeMap<String, SeenAnswers>,
    /// By who pulls, and from whom.
    pub partners: BTreeMap<(Ipv4Addr, Ipv4Addr), SeenPartner>,
    /// The last record that replication carried of each name.
    pub records: BTreeMap<(NetbiosName, ScopeId), SeenRecord>,
    /// What could not be read or kept, a sentence each. Whoever shows results shows these.
    pub notes: Vec<String>,
}

/// One capture or recording.
#[derive(Clone, Default, Debug)]
pub struct SeenFile {
    /// As the user wrote it.
    pub name: String,
    /// All of its packets.
    pub packets: u64,
    /// Those of UDP port 137 that could be read.
    pub name_packets: u64,
    /// Likewise of UDP port 53.
    pub dns_packets: u64,
    /// Those that were recorded twice and count once.
    pub duplicates: u64,
}

/// One address.
#[derive(Clone, Default, Debug)]
pub struct SeenHost {
    /// The first of [`SeenTraffic::files`] that shows it.
    pub file: usize,
    /// What it registered, announced or listed as its own. Suffix 03 may be a person.
    pub names: BTreeMap<NetbiosName, SeenName>,
    /// Its NetBIOS scope.
    pub scope: ScopeId,
    /// What it is configured for, which need not be what it does.
    pub node_type: Option<NodeType>,
    /// What it told browsers.
    pub announced: Option<SeenAnnouncement>,
    /// The lifetime it asks for its names, in seconds.
    pub ttl: Option<u32>,
    /// DHCP option 12.
    pub dhcp_name: Option<String>,
    /// DHCP option 60.
    pub dhcp_vendor: Option<String>,
    /// What DHCP gave it.
    pub lease: Option<Box<SeenLease>>,
    /// The WINS servers it sent requests to.
    pub wins_servers: Vec<Ipv4Addr>,
    /// The DNS servers it asked.
    pub dns_servers: Vec<Ipv4Addr>,
    /// What it appends to short names, in small letters.
    pub dns_suffixes: Vec<String>,
    /// Whether it sent a dynamic update to DNS.
    pub updates_dns: bool,
    /// Whether it asked by LLMNR.
    pub asks_llmnr: bool,
    /// Where its broadcasts go, unless to 255.255.255.255.
    pub broadcast_address: Option<Ipv4Addr>,
    /// Packets with registrations to WINS.
    pub registrations: u64,
    /// Packets with refreshes to WINS.
    pub refreshes: u64,
    /// Packets with releases to WINS.
    pub releases: u64,
    /// Broadcasts on port 137.
    pub broadcasts: u64,
}

/// A name of a host.
#[derive(Copy, Clone, Debug)]
pub struct SeenName {
    /// The address it was claimed for: another than the host's if that speaks for others or has several.
    pub address: Ipv4Addr,
    /// Whether many may hold it.
    pub is_group: bool,
    /// Whether the last that was seen of it is a release or a refusal.
    pub is_given_up: bool,
    /// A hash of file, VLAN and sender's hardware address where it was first seen.
    pub place: u32,
}

/// From a host announcement. Its comment, which often names a person, is not kept.
#[derive(Copy, Clone, Debug)]
pub struct SeenAnnouncement {
    /// Major and minor.
    pub os_version: [u8; 2],
    /// Its roles.
    pub server_type: ServerType,
}

/// Options of DHCP acknowledgements (RFC 2132).
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SeenLease {
    /// Option 54.
    pub server: Option<Ipv4Addr>,
    /// Option 1.
    pub mask: Option<Ipv4Addr>,
    /// Option 3.
    pub router: Option<Ipv4Addr>,
    /// Option 51; none if only answers to INFORM were seen.
    pub lasts: Option<SimDuration>,
    /// Option 6.
    pub dns_servers: Vec<Ipv4Addr>,
    /// Option 15, in small letters.
    pub domain: Option<String>,
    /// Option 44.
    pub wins_servers: Vec<Ipv4Addr>,
    /// Option 46.
    pub node_type: Option<NodeType>,
    /// Microsoft's option 1 in option 43 (KB313314).
    pub netbios_off: bool,
}

/// A WINS server.
#[derive(Copy, Clone, Default, Debug)]
pub struct SeenServer {
    /// Packets of clients to it.
    pub requests: u64,
    /// Packets of it to clients.
    pub answers: u64,
    /// The longest lifetime it granted.
    pub renewal_interval: Option<SimDuration>,
}

/// One client's interest in one name.
#[derive(Clone, Default, Debug)]
pub struct SeenQuestion {
    /// Look-ups: repetitions, further servers and the broadcasts behind them count as one.
    pub times: u32,
    /// The earliest packet.
    pub first: WallTime,
    /// The latest.
    pub last: WallTime,
    /// Of WINS servers.
    pub wins: SeenAnswers,
    /// By NetBIOS broadcast.
    pub broadcast: SeenAnswers,
    /// Of DNS with a suffix, at any time of the capture. Like the next two, for 00 and 20 only.
    pub dns: SeenAnswers,
    /// By LLMNR.
    pub llmnr: SeenAnswers,
    /// By mDNS.
    pub mdns: SeenAnswers,
    /// The client is a DNS server that asks WINS for others: a zone has a WINS look-up record.
    pub is_for_dns: bool,
    /// The rule by which it means nothing.
    pub noise: Option<NoiseRule>,
}

/// What one way of asking came to.
#[derive(Clone, Default, Debug)]
pub struct SeenAnswers {
    /// Query packets.
    pub asked: u32,
    /// Whether somebody said "no such name".
    pub denied: bool,
    /// Who last gave addresses.
    pub from: Option<Ipv4Addr>,
    /// The addresses of that answer.
    pub addresses: Box<[Ipv4Addr]>,
}

/// Why a question says nothing about dependence.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum NoiseRule {
    /// The search for a proxy.
    Wpad,
    /// The search for an IPv6 tunnel.
    Isatap,
    /// Samba's tools.
    Localhost,
    /// Drives in a remote desktop.
    Tsclient,
    /// The fixed name of remote access.
    Ras,
    /// A web browser's test.
    RandomLetters,
    /// A DNS name that fell through.
    Dotted,
    /// 1C of a workgroup.
    WorkgroupAsDomain,
    /// 1C of a computer.
    ComputerAsDomain,
    /// The search for master browsers.
    Browsing,
    /// The asker's own name.
    OwnName,
}

/// Replication in one direction.
#[derive(Copy, Clone, Default, Debug)]
pub struct SeenPartner {
    /// Requests for the owner table: one a planned pull.
    pub pulls: u64,
    /// The time between the last two of them.
    pub pull_interval: Option<SimDuration>,
    /// When the last was.
    pub last_pull: Option<WallTime>,
    /// Update notifications to the one who pulls.
    pub notifications: u64,
    /// Records sent to it.
    pub records: u64,
}

/// A record out of replication.
#[derive(Clone, Debug)]
pub struct SeenRecord {
    /// Which of [`SeenTraffic::files`] holds it.
    pub file: usize,
    /// Who sent it.
    pub server: Ipv4Addr,
    /// None for a replica whose request is not in the capture.
    pub owner: Option<Ipv4Addr>,
    /// As it was sent.
    pub record: ReplicaRecord,
}

impl SeenHost {
    /// The computer's name, with suffix 00. Programs register such names too: one that is also there with 20
    /// goes first.
    pub fn computer(&self) -> Option<NetbiosName> {
        let has = |name: &NetbiosName, suffix| self.names.contains_key(&name.with_suffix(suffix));
        let own = self.names.iter().filter(|(name, seen)| !seen.is_group && is_host_name(name));
        let best = own.min_by_key(|(name, seen)| {
            (seen.is_given_up, !has(name, Suffix::WORKSTATION), !has(name, Suffix::SERVER))
        });
        best.map(|(name, _)| name.with_suffix(Suffix::WORKSTATION))
            .or_else(|| self.dhcp_name.as_deref().map(short_name))
    }

    /// Its workgroup or domain, with suffix 00.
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
    /// Query packets on port 137.
    pub fn packets(&self) -> u64 {
        u64::from(self.wins.asked) + u64::from(self.broadcast.asked)
    }

    /// Whether anybody gave an address.
    pub fn is_found(&self) -> bool {
        [&self.wins, &self.broadcast, &self.dns, &self.llmnr, &self.mdns]
            .iter()
            .any(|way| way.is_found())
    }
}

impl SeenAnswers {
    /// Whether an address was given.
    pub fn is_found(&self) -> bool {
        !self.addresses.is_empty()
    }

    /// Whether both have an address in common: the first of an answer is often a virtual adapter's.
    pub fn agrees_with(&self, other: &SeenAnswers) -> bool {
        self.addresses.iter().any(|address| other.addresses.contains(address))
    }
}

/// Whether DNS can stand in for a name: it can for suffixes 00 and 20 (Q133279).
pub fn is_host_name(name: &NetbiosName) -> bool {
    [Suffix::WORKSTATION, Suffix::SERVER].contains(&name.suffix())
}

/// The first label of a DNS name as NetBIOS has it: in capitals, cut at 15, with suffix 00.
pub fn short_name(full: &str) -> NetbiosName {
    let mut bytes = [b' '; 16];
    let label = full.bytes().take_while(|byte| *byte != b'.');
    bytes.iter_mut().zip(label).for_each(|(to, byte)| *to = byte.to_ascii_uppercase());
    NetbiosName::from_bytes(bytes).with_suffix(Suffix::WORKSTATION)
}
