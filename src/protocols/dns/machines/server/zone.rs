//! The configuration of a DNS server: its zones, and the servers it queries for other names.

use super::ZoneList;
use crate::machines::message::DnsAnswer;
use crate::machines::name::DnsName;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedMap};
use winstorm_wire::CodePage;

/// The program that serves DNS. `docs/protocols/dns.md` lists the measurements behind the differences.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DnsSoftware {
    /// Microsoft's server, the only one with GlobalNames and WINS lookup.
    Windows,
    /// BIND 9, as the primary server of its zones.
    Bind,
    /// The internal DNS server of a Samba domain controller.
    Samba,
    /// dnsmasq, with its local names written as zones.
    Dnsmasq,
    /// A plain RFC 1035 server, without the quirks of any product.
    Other,
}

impl DnsSoftware {
    /// Returns the longest time for which the program caches a forwarder's positive answer.
    pub(crate) fn cache_life(self) -> SimDuration {
        match self {
            // MaxCacheTtl, as documented.
            DnsSoftware::Windows => SimDuration::from_days(1),
            // `max-cache-ttl`.
            DnsSoftware::Bind => SimDuration::from_days(7),
            DnsSoftware::Samba => SimDuration::ZERO,
            DnsSoftware::Dnsmasq | DnsSoftware::Other => SimDuration::MAX,
        }
    }

    /// Returns the default of [`DnsServerConfig::negative_cache_life`].
    pub(crate) fn negative_cache_life(self) -> SimDuration {
        match self {
            // MaxNegativeCacheTtl, as documented.
            DnsSoftware::Windows => SimDuration::from_mins(15),
            // `max-ncache-ttl`.
            DnsSoftware::Bind => SimDuration::from_hours(3),
            DnsSoftware::Samba | DnsSoftware::Dnsmasq | DnsSoftware::Other => self.cache_life(),
        }
    }

    /// Returns the order of the addresses in the program's answers. `round_robin` overrides whether
    /// the order varies.
    pub(crate) fn record_order(self, round_robin: Option<bool>) -> RecordOrder {
        match (self, round_robin) {
            (_, Some(false)) | (DnsSoftware::Samba | DnsSoftware::Other, None) => {
                RecordOrder::Fixed
            }
            (DnsSoftware::Bind, _) => RecordOrder::Random,
            (_, Some(true)) | (DnsSoftware::Windows | DnsSoftware::Dnsmasq, None) => {
                RecordOrder::Cyclic
            }
        }
    }
}

/// The order in which a server lists the addresses of a name, in the terms of BIND's `rrset-order`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RecordOrder {
    /// The order of the zone, or of the forwarder's answer.
    Fixed,
    /// Each answer starts with the next address (round robin, RFC 1794).
    Cyclic,
    /// Each answer is shuffled.
    Random,
}

/// The records that a zone holds for one name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ZoneData {
    /// Static A records.
    Addresses(Vec<Ipv4Addr>),
    /// Dynamically registered A records, with their time to live in seconds.
    Registered(Vec<Ipv4Addr>, u32),
    /// A record that points to another name. This is normally a CNAME record. For the name under
    /// which a domain lists its controllers, it is an SRV record.
    Alias(DnsName),
}

/// The WINS record of a zone. Names that are not in the zone are looked up in WINS (Q164176).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WinsLookup {
    /// The WINS servers, in query order. Empty if the zone has no WINS record.
    pub servers: Vec<Ipv4Addr>,
    /// How long to wait for each WINS server. This is the `L` (lookup timeout) value of the WINS
    /// record.
    pub timeout: SimDuration,
    /// How long an answer from WINS is cached. This is the `C` (cache timeout) value of the WINS
    /// record.
    pub cache: SimDuration,
    /// Whether the record is marked `LOCAL`, which keeps it from being copied to the zone's other
    /// servers. Lookups do not depend on it.
    pub is_local: bool,
}

/// A DNS zone, or a conditional forwarder for one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Zone {
    pub name: DnsName,
    /// The records, keyed by fully qualified name.
    pub records: SortedMap<DnsName, ZoneData>,
    /// How long the static records of this zone may be cached, unless they are in `record_ttls`.
    pub ttl: SimDuration,
    /// The static records that have a time to live of their own, keyed like `records`.
    pub record_ttls: SortedMap<DnsName, SimDuration>,
    /// How long a negative answer from this zone may be cached (RFC 2308 section 5).
    pub negative_ttl: SimDuration,
    /// Whether hosts may register by dynamic update.
    pub dynamic_update: bool,
    /// The addresses of the other DNS servers that hold this zone. This server forwards each
    /// dynamic update to them, which stands in for Active Directory replication.
    pub replicas: Vec<Ipv4Addr>,
    /// The servers to forward to. If not empty, the zone is a conditional forwarder and holds no
    /// records.
    pub forwarders: Vec<Ipv4Addr>,
    /// The zone's WINS record.
    pub wins: WinsLookup,
    /// The name whose A record keeps the server from loading the zone, as of the last call of
    /// [`DnsServerConfig::load_zones`].
    pub rejected_name: Option<DnsName>,
}

impl Zone {
    /// The time to live in a new Windows zone, for records and for negative answers.
    pub const DEFAULT_TTL: SimDuration = SimDuration::from_mins(60);

    /// Creates an empty zone with the Windows default times.
    ///
    /// Scenarios do not use these times: `ZoneKeys` in `keys/zones.rs` declares the same ones.
    pub fn new(name: DnsName) -> Zone {
        Zone {
            name,
            records: SortedMap::new(),
            ttl: Zone::DEFAULT_TTL,
            record_ttls: SortedMap::new(),
            negative_ttl: Zone::DEFAULT_TTL,
            dynamic_update: true,
            replicas: Vec::new(),
            forwarders: Vec::new(),
            rejected_name: None,
            wins: WinsLookup {
                servers: Vec::new(),
                timeout: SimDuration::from_secs(2),
                cache: SimDuration::from_mins(15),
                is_local: false,
            },
        }
    }
}

/// The persistent configuration and zone data of a DNS server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DnsServerConfig {
    pub software: DnsSoftware,
    /// Whether the owner of every A record must be a valid host name (BIND's `check-names`).
    pub check_names: bool,
    /// Whether a query that leaves the simulated network is answered. If so, the answer is an
    /// immediate "no such name".
    pub reaches_internet: bool,
    /// The order of the addresses in answers from the zones and from the cache.
    pub record_order: RecordOrder,
    /// The longest time for which a forwarder's negative answer is cached.
    pub negative_cache_life: SimDuration,
    /// The code page in which labels are converted to NetBIOS names for WINS lookups.
    pub code_page: CodePage,
    pub zones: ZoneList,
    /// The servers queried, in order, for names outside `zones`. If there are none, such queries
    /// leave the simulated network.
    pub forwarders: Vec<Ipv4Addr>,
    /// The GlobalNames zone, keyed by single label (cc816610).
    pub global_names: SortedMap<DnsName, ZoneData>,
    /// Whether a record in the GlobalNames zone takes precedence over a record in the queried zone.
    /// This is configurable because Microsoft's documents disagree about the order.
    pub global_names_first: bool,
    /// Whether dynamic updates are refused for names that are in GlobalNames (BlockUpdates).
    pub block_updates: bool,
}

/// The source of the answer for a name.
pub(crate) enum Source<'a> {
    Local(DnsAnswer),
    Alias(&'a DnsName),
    Wins(&'a Zone),
    Forwarders(&'a [Ipv4Addr]),
}

/// The server that holds the records for a name.
pub(crate) enum Authority<'a> {
    /// This server, in the zone with this index.
    Zone(usize),
    /// Another server, which is reached through these forwarders.
    Forwarders(&'a [Ipv4Addr]),
}

impl DnsServerConfig {
    /// Applies the rules of the server's software to the zones. Call this after changing them.
    pub fn load_zones(&mut self) {
        if self.software != DnsSoftware::Windows {
            self.global_names.clear();
            for zone in self.zones.iter_mut() {
                zone.wins.servers.clear();
            }
        }
        if self.check_names {
            for zone in self.zones.iter_mut() {
                let rejected = zone.records.iter().find(|(owner, data)| {
                    matches!(data, ZoneData::Addresses(_)) && !owner.is_host_name()
                });
                zone.rejected_name = rejected.map(|(owner, _)| owner.clone());
            }
        }
    }

    /// Returns `true` if the server has a forwarder, for one zone or for all other names.
    pub fn has_forwarders(&self) -> bool {
        !self.forwarders.is_empty() || self.zones.iter().any(|zone| !zone.forwarders.is_empty())
    }

    /// Returns the authority for `name`, as given by the most specific zone that contains it.
    pub(crate) fn authority(&self, name: &DnsName) -> Authority<'_> {
        match self.zones.enclosing(name).map(|index| (index, &self.zones[index])) {
            Some((index, zone)) if zone.forwarders.is_empty() => Authority::Zone(index),
            Some((_, zone)) => Authority::Forwarders(&zone.forwarders),
            None => Authority::Forwarders(&self.forwarders),
        }
    }

    /// Determines where the answer for `name` comes from: a local record, an alias, WINS or a
    /// forwarder.
    ///
    /// `is_target` is `true` if `name` is the target of an alias. The GlobalNames zone is then
    /// skipped. Otherwise, a GlobalNames alias from `erp` to `erp.plant` would match its own target
    /// again.
    pub(crate) fn find(&self, name: &DnsName, is_target: bool) -> Source<'_> {
        let zone = match self.authority(name) {
            Authority::Zone(index) => &self.zones[index],
            Authority::Forwarders(forwarders) => return Source::Forwarders(forwarders),
        };
        if zone.rejected_name.is_some() {
            return Source::Local(DnsAnswer::failed());
        }

        let (label, parent) = name.split();
        let is_at_top = parent == zone.name.as_str();
        let applies = |data: &&ZoneData| {
            is_at_top && !is_target && !matches!(data, ZoneData::Alias(to) if to == name)
        };
        let global = self.global_names.get(label).filter(applies);
        let local = zone.records.get(name);
        let ttl = ttl_seconds(*zone.record_ttls.get(name).unwrap_or(&zone.ttl));
        let record = if self.global_names_first { global.or(local) } else { local.or(global) };
        match record {
            Some(ZoneData::Addresses(all)) => Source::Local(DnsAnswer::of(all.clone(), ttl)),
            Some(ZoneData::Registered(all, ttl)) => Source::Local(DnsAnswer::of(all.clone(), *ttl)),
            Some(ZoneData::Alias(to)) => Source::Alias(to),
            None if is_at_top && !zone.wins.servers.is_empty() => Source::Wins(zone),
            None => Source::Local(DnsAnswer::of(Vec::new(), ttl_seconds(zone.negative_ttl))),
        }
    }

    /// Returns the time to live of the record `name` in seconds, if it has one of its own.
    pub(super) fn own_ttl(&self, name: &DnsName) -> Option<u32> {
        let zone = &self.zones[self.zones.enclosing(name)?];
        zone.record_ttls.get(name).copied().map(ttl_seconds)
    }
}

/// Converts a duration to a time to live in seconds, capped as RFC 2181 section 8 requires.
pub(super) fn ttl_seconds(time: SimDuration) -> u32 {
    time.secs().min(i32::MAX as u64) as u32
}
