//! What exports say, as plain data: every fact with the file and line that it is from.
//!
//! Nothing is merged, weighed or filled in here: `None` is "the export does not say".

use std::collections::BTreeMap;
use std::fmt;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Prefix, SimDuration, WallTime};
use winstorm_netbios::wins::{NameKind, RecordState};
use winstorm_netbios::wire::lmhosts::LmhostsMapping;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId};

/// Everything that one export says.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Export {
    /// The file, as it was named.
    pub file: Arc<str>,
    /// What it was read as: "WINSDMP list".
    pub format: &'static str,
    /// The WINS server whose database `records` are of.
    pub database_of: Option<MachineRef>,
    /// Name records.
    pub records: Vec<RecordFact>,
    /// WINS servers, each once.
    pub servers: Vec<WinsServerFact>,
    /// DHCP servers, each once.
    pub dhcp: Vec<DhcpServerFact>,
    /// The mappings of an LMHOSTS file, in order. Whose file it is, it does not say.
    pub lmhosts: Vec<(Cite, LmhostsMapping)>,
    /// DNS zones, without reverse ones.
    pub zones: Vec<ZoneFact>,
    /// Machines: their own settings, or what a browse list says of them.
    pub clients: Vec<ClientFact>,
    /// Who was seen to ask for what, without the noise.
    pub lookups: Vec<LookupFact>,
    /// What they were told; the owner is the WINS server that answered, if one did.
    pub answers: Vec<RecordFact>,
    /// What was guessed, left out or not understood, in the order of lines.
    pub remarks: Vec<ExportRemark>,
}

/// Where a fact is from; shown as `dump.txt:12`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Cite {
    /// The file.
    pub file: Arc<str>,
    /// Counted from 1; 0 for the file as a whole, and in files without lines.
    pub line: u32,
}

/// A machine, as an export calls it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum MachineRef {
    /// By its address.
    Address(Ipv4Addr),
    /// By its name: in capitals, without backslashes and DNS domain.
    Name(String),
}

/// A record of a WINS database.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordFact {
    /// Its first line.
    pub at: Cite,
    /// All 16 bytes.
    pub name: NetbiosName,
    /// Usually none.
    pub scope: ScopeId,
    /// Its type.
    pub kind: NameKind,
    /// Active, released or tombstone.
    pub state: RecordState,
    /// Whether an administrator entered it.
    pub is_static: bool,
    /// Addresses of hosts: never 0.0.0.0 or 255.255.255.255, so a normal group may have none.
    pub addresses: Vec<Ipv4Addr>,
    /// The holder's node type.
    pub node_type: Option<NodeType>,
    /// The server that took the registration.
    pub owner: Option<Ipv4Addr>,
    /// The owner's version id.
    pub version: Option<u64>,
    /// When its state ends, where that is written in a way that is the same everywhere.
    pub expires: Option<WallTime>,
}

/// A WINS server.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WinsServerFact {
    /// Where it is named first.
    pub at: Cite,
    /// As [`MachineRef::Name`]. With neither name nor address it is the machine that the file is from.
    pub name: Option<String>,
    /// Its address.
    pub address: Option<Ipv4Addr>,
    /// Whether it is known to be Samba.
    pub is_samba: bool,
    /// Whether it was seen to be asked, and never to answer.
    pub is_silent: bool,
    /// Settings by their keys in a scenario's `wins` table: `renewal_interval`.
    pub settings: BTreeMap<&'static str, (Cite, SettingValue)>,
    /// Replication partners, each once.
    pub partners: Vec<PartnerFact>,
    /// Owners whose records it does not pull.
    pub persona_non_grata: Vec<Ipv4Addr>,
}

/// The value of a setting.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum SettingValue {
    /// On or off.
    Flag(bool),
    /// A count.
    Number(u64),
    /// Whole seconds, more than none.
    Time(SimDuration),
}

/// A replication partner.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartnerFact {
    /// Where it is named first.
    pub at: Cite,
    /// The other server.
    pub partner: MachineRef,
    /// If it is pulled from: settings by their keys in an entry of `pull_from`. `interval` is a time,
    /// `at` the time since midnight.
    pub pull: Option<BTreeMap<&'static str, SettingValue>>,
    /// If it is notified: settings by their keys in an entry of `push_to`.
    pub push: Option<BTreeMap<&'static str, SettingValue>>,
}

/// A DHCP server.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DhcpServerFact {
    /// Where it is named first.
    pub at: Cite,
    /// Which machine it is.
    pub server: Option<MachineRef>,
    /// For all scopes that do not say otherwise.
    pub options: OptionFacts,
    /// Its scopes.
    pub scopes: Vec<ScopeFact>,
    /// Its reservations; they may lie outside all scopes.
    pub reservations: Vec<ReservationFact>,
}

/// A scope of a DHCP server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScopeFact {
    /// Its first line.
    pub at: Cite,
    /// Its subnet.
    pub subnet: Prefix,
    /// What people call it.
    pub name: Option<String>,
    /// Whether it gives out addresses.
    pub active: bool,
    /// First and last addresses that are given out, within the subnet; there may be no range.
    pub ranges: Vec<(Ipv4Addr, Ipv4Addr)>,
    /// First and last addresses that are not.
    pub excluded: Vec<(Ipv4Addr, Ipv4Addr)>,
    /// What goes before the server's options.
    pub options: OptionFacts,
}

/// An address that always goes to one machine. Its hardware address is of no use and is not kept.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReservationFact {
    /// Its first line.
    pub at: Cite,
    /// The address.
    pub address: Ipv4Addr,
    /// As [`MachineRef::Name`].
    pub name: Option<String>,
    /// What goes before the scope's options.
    pub options: OptionFacts,
}

/// How a machine finds names: as DHCP tells it, or as it is set by hand.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OptionFacts {
    /// Option 44, the primary first; empty for "none".
    pub wins: Option<Vec<Ipv4Addr>>,
    /// Option 46.
    pub node_type: Option<NodeType>,
    /// Option 47.
    pub netbios_scope: Option<ScopeId>,
    /// Whether NetBIOS over TCP/IP is on: Microsoft's vendor option 1.
    pub netbios: Option<bool>,
    /// The first of option 3.
    pub router: Option<Ipv4Addr>,
    /// Option 6.
    pub dns: Option<Vec<Ipv4Addr>>,
    /// Option 15; in small letters, without a final dot, as all names of DNS here.
    pub domain: Option<String>,
    /// Option 51; [`SimDuration::MAX`] for ever.
    pub lease: Option<SimDuration>,
}

/// A forward zone of DNS.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ZoneFact {
    /// Its first record.
    pub at: Cite,
    /// `corp.example`, or `globalnames`.
    pub name: String,
    /// Full names of its servers, the primary first.
    pub servers: Vec<String>,
    /// A records by their names within the zone: `files`, `a.b`; never the zone's own.
    pub addresses: Vec<(Cite, String, Ipv4Addr)>,
    /// CNAME records: the name within the zone, and the full name that it stands for.
    pub aliases: Vec<(Cite, String, String)>,
    /// The full name of a domain controller that an SRV record names.
    pub controller: Option<String>,
    /// Whether a record bears the time stamp of a dynamic update.
    pub dynamic_update: bool,
    /// Its WINS record.
    pub wins: Option<WinsLookupFact>,
}

/// The record that makes a DNS server ask WINS (Q164176).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WinsLookupFact {
    /// Its first line.
    pub at: Cite,
    /// Whom it asks, in order; at least one.
    pub servers: Vec<Ipv4Addr>,
    /// How long it waits.
    pub timeout: Option<SimDuration>,
    /// How long it keeps an answer.
    pub cache: Option<SimDuration>,
}

/// A machine.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ClientFact {
    /// Its first line.
    pub at: Cite,
    /// As [`MachineRef::Name`].
    pub name: Option<String>,
    /// Its addresses, each with its subnet.
    pub addresses: Vec<(Ipv4Addr, Option<Prefix>)>,
    /// Its workgroup or NetBIOS domain, in capitals.
    pub workgroup: Option<String>,
    /// Whether it is known to be Samba.
    pub is_samba: bool,
    /// Whether its first address is leased.
    pub by_dhcp: Option<bool>,
    /// Its settings.
    pub options: OptionFacts,
    /// Its DNS suffix search list.
    pub search: Vec<String>,
    /// Whether it is known to be a WINS proxy.
    pub is_proxy: bool,
    /// The bits that it announces to browsers (MS-BRWS 2.2.1).
    pub server_type: Option<u32>,
    /// The names that it was seen to have, and whether each is a group's.
    pub names: Vec<(NetbiosName, bool)>,
    /// Its version, as a scenario calls it.
    pub profile: Option<&'static str>,
}

/// One client's interest in one name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LookupFact {
    /// The capture.
    pub at: Cite,
    /// Who asks.
    pub client: Ipv4Addr,
    /// For what.
    pub name: NetbiosName,
    /// The length of the captures, divided by the look-ups.
    pub every: SimDuration,
    /// Whether it asked a WINS server.
    pub asks_wins: bool,
    /// Whether the audit finds that it fails without one.
    pub needs_wins: bool,
    /// Nobody was seen to give an address, nor WINS to deny the name.
    pub is_unanswered: bool,
    /// DNS told the client that there is no such name.
    pub dns_denied: bool,
    /// The capture has DNS, but the client never asks it for this name.
    pub skips_dns: bool,
    /// The client is a DNS server that asks WINS for others.
    pub is_for_dns: bool,
}

/// What a person should know of a line, or of a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExportRemark {
    /// Where.
    pub at: Cite,
    /// What became of it.
    pub kind: RemarkKind,
    /// Why, in words that hold nothing of the file: lines with one reason can be told together.
    pub why: &'static str,
    /// The line, shortened and without control characters; empty for a file as a whole.
    pub text: String,
}

/// The reason of a remark that the answer has to repeat.
pub const NEVER_ANSWERED: &str =
    "this WINS server is taken to run, though it never answered; it may be dead already";

/// What became of a line.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RemarkKind {
    /// Nothing was made of it.
    NotUnderstood,
    /// Something was assumed that the file does not say.
    Guessed,
    /// It was understood, and may make the real network differ from the scenario.
    Warning,
    /// It was understood, and has no bearing on names.
    LeftOut,
}

impl Export {
    /// The format of what was seen on a wire.
    pub const CAPTURE: &str = "capture";

    /// Whether it tells what a server holds; a script of static mappings does not.
    pub fn is_database(&self) -> bool {
        self.records.iter().any(|it| !it.is_static || it.owner.is_some())
            || self.database_of.is_some() && self.servers.is_empty()
    }

    /// Whether it says nothing of a network.
    pub fn is_empty(&self) -> bool {
        let counts = [
            self.records.len(),
            self.servers.len(),
            self.dhcp.len(),
            self.lmhosts.len(),
            self.zones.len(),
            self.clients.len(),
        ];
        self.database_of.is_none() && counts.iter().all(|&count| count == 0)
    }
}

impl MachineRef {
    /// What `\\wins-1.corp.example` or `10.0.0.2` means; nothing if it is empty or the loopback address.
    pub fn of(word: &str) -> Option<MachineRef> {
        let word = word.trim().trim_start_matches('\\');
        if let Ok(address) = word.parse::<Ipv4Addr>() {
            let is_own = address.is_loopback() || address.is_unspecified();
            return (!is_own).then_some(MachineRef::Address(address));
        }
        let name = word.split('.').next().unwrap_or(word).to_uppercase();
        (!name.is_empty() && name != "LOCALHOST").then_some(MachineRef::Name(name))
    }

    /// The name, if it is one.
    pub fn name(self) -> Option<String> {
        match self {
            MachineRef::Name(name) => Some(name),
            MachineRef::Address(_) => None,
        }
    }
}

impl RecordFact {
    /// A unique, active, dynamic record of which nothing else is known.
    pub fn new(at: Cite, name: NetbiosName) -> RecordFact {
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
            expires: None,
        }
    }
}

impl ScopeFact {
    /// An active scope without ranges and options.
    pub fn new(at: Cite, subnet: Prefix) -> ScopeFact {
        let (ranges, excluded, options) = Default::default();
        ScopeFact { at, subnet, name: None, active: true, ranges, excluded, options }
    }
}

impl OptionFacts {
    /// These, and those of `wider` where these say nothing: reservation, scope, server.
    pub fn or(&self, wider: &OptionFacts) -> OptionFacts {
        let (own, wider) = (self.clone(), wider.clone());
        OptionFacts {
            wins: own.wins.or(wider.wins),
            node_type: own.node_type.or(wider.node_type),
            netbios_scope: own.netbios_scope.or(wider.netbios_scope),
            netbios: own.netbios.or(wider.netbios),
            router: own.router.or(wider.router),
            dns: own.dns.or(wider.dns),
            domain: own.domain.or(wider.domain),
            lease: own.lease.or(wider.lease),
        }
    }
}

impl fmt::Display for Cite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => f.write_str(&self.file),
            line => write!(f, "{}:{line}", self.file),
        }
    }
}
