//! Determines which DNS servers hold each zone, and which program each server runs.
//!
//! A scenario lists a zone's records on its primary server. A replica that would give the same
//! answers forwards to the primary instead, which keeps the scenario short and stands in for
//! replication.

use super::clients::MODERN_SERVER_PROFILES;
use super::types::{ImportedNetwork, ImportedZone, is_usable};
use super::zones::GLOBAL_NAMES;
use crate::facts::addresses::is_public_resolver;
use crate::facts::{Export, MachineRef, ZoneFact};
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key, unique_in_order};
use winstorm_dhcp::keys::software::Platform;
use winstorm_dns::DnsSoftware;

/// The DNS servers that a source can show, beginning with the one that allows the fewest remedies.
const STRICTEST_FIRST: [DnsSoftware; 4] =
    [DnsSoftware::Bind, DnsSoftware::Dnsmasq, DnsSoftware::Samba, DnsSoftware::Windows];

/// The DNS server programs that the exports show.
#[derive(Default)]
struct ShownSoftware {
    by_server: SortedMap<Ipv4Addr, SortedSet<DnsSoftware>>,
    /// The programs of the exports that name no known server, such as named.conf.
    unattributed: SortedSet<DnsSoftware>,
}

impl ImportedNetwork {
    /// Returns the address of the server that an SOA record, an NS record or a header calls `name`.
    fn name_server(&self, name: &str) -> Option<Ipv4Addr> {
        let mut splits = name.match_indices('.').map(|(at, _)| (&name[..at], &name[at + 1..]));
        let record = splits.find_map(|(own, zone)| self.zones.get(zone)?.records.get(own));
        let mut all = Vec::from_iter(
            record.iter().flat_map(|record| &record.data).filter_map(|value| value.parse().ok()),
        );
        if all.is_empty() {
            all.push(match MachineRef::of(name)? {
                MachineRef::Address(address) => address,
                MachineRef::Name(name) => self.address_of(&name)?,
            });
        }
        let all =
            all.into_iter().filter(|address| is_usable(*address) && !is_public_resolver(*address));
        all.map(|address| self.primary_address(address))
            .min_by_key(|address| !self.dns_servers.contains(address))
    }

    fn servers_in(&self, fact: &ZoneFact) -> Vec<Ipv4Addr> {
        fact.servers.iter().filter_map(|name| self.name_server(name)).collect()
    }

    /// Sets the servers of each zone, and adds the primary servers that no client asks. `by_domain`
    /// has a server that the clients of each DNS domain ask.
    pub(super) fn place_zones(
        &mut self,
        exports: &[Export],
        by_domain: &SortedMap<String, Ipv4Addr>,
    ) {
        let facts = || exports.iter().flat_map(|export| &export.zones);
        if self.dns_servers.is_empty()
            && facts().next().is_some()
            && facts().all(|fact| fact.name == GLOBAL_NAMES || self.servers_in(fact).is_empty())
        {
            let primary =
                facts().flat_map(|fact| &fact.servers).find_map(|name| MachineRef::of(name));
            self.dns_servers = vec![self.locate(primary.as_ref(), "dns")];
        }
        for fact in facts() {
            let servers = self.servers_in(fact);
            match self.zones.get_mut(&fact.name) {
                Some(zone) => {
                    zone.servers =
                        unique_in_order([&zone.servers[..], &servers].concat().into_iter())
                }
                None => self.global_names_servers.extend(servers),
            }
        }
        let primaries = self.zones.values().filter_map(|zone| zone.servers.first().copied());
        let primaries = unique_in_order(primaries);
        for &primary in &primaries {
            self.locate(Some(&MachineRef::Address(primary)), "dns");
        }
        let all = unique_in_order([&self.dns_servers[..], &primaries].concat().into_iter());
        let Some(&usual) = all.iter().min_by_key(|server| !primaries.contains(server)) else {
            return;
        };
        let listed =
            SortedSet::from_iter(self.zones.values().flat_map(|zone| zone.servers.clone()));
        let can_be_primary = |server: &Ipv4Addr| {
            primaries.contains(server) || !listed.is_empty() && !listed.contains(server)
        };
        let adapters = &self.adapters;
        for (name, zone) in self.zones.iter_mut().filter(|(_, zone)| zone.servers.is_empty()) {
            let asked = by_domain.get(name).map(|server| *adapters.get(server).unwrap_or(server));
            zone.servers.push(asked.filter(can_be_primary).unwrap_or(usual));
            zone.is_server_guessed = true;
        }
        let unplaced = facts().filter(|fact| {
            fact.servers.iter().any(|name| !name.starts_with("localhost"))
                && self.zones.get(&fact.name).is_some_and(|zone| zone.is_server_guessed)
        });
        let unplaced = SortedSet::from_iter(unplaced.map(|fact| &fact.name));
        if !unplaced.is_empty() {
            self.findings.add_unchecked(
                format!("whether the clients' DNS servers hold {}", abbreviate_list(unplaced)),
                "import the zone that has the addresses of the name servers",
            );
        }
        self.dns_servers = sorted_by_key(all, |server| !self.is_primary_dns(*server));
    }

    pub(super) fn is_primary_dns(&self, server: Ipv4Addr) -> bool {
        self.zones.values().any(|zone| zone.servers.first() == Some(&server))
    }

    /// Determines the program on each DNS server, and removes what only Windows would use.
    /// `asks_wins` is a server that was seen to query WINS.
    pub(super) fn choose_dns_software(&mut self, exports: &[Export], asks_wins: Option<Ipv4Addr>) {
        if self.dns_servers.is_empty() {
            return;
        }
        let shown = self.shown_software(exports);
        for server in self.dns_servers.clone() {
            let mut kinds = self.possible_software(server, &shown);
            let excludes_windows = self.machines[&server].is_samba()
                || matches!(self.dhcp_platform(server), Some(Platform::Unix | Platform::Appliance));
            let is_linux = excludes_windows && !shown.by_server.contains_key(&server);
            if is_linux {
                kinds.remove(&DnsSoftware::Windows);
            }
            // Among several kinds, assume one without GlobalNames, unless clients depend on WINS
            // lookup.
            let has_wins_lookup = |zone: &ImportedZone| {
                zone.wins.is_some() && (!is_linux || zone.servers[0] == server)
            };
            let uses_wins =
                asks_wins == Some(server) || self.zones_served_by(server).any(has_wins_lookup);
            let strictest = STRICTEST_FIRST.into_iter().find(|kind| kinds.contains(kind));
            let software = if uses_wins { Some(DnsSoftware::Windows) } else { strictest };
            let guessed = &mut self.machine(server).guessed;
            if kinds.iter().any(|&kind| Some(kind) != software) {
                let why = "the sources show several kinds of DNS server";
                guessed.insert("dns_server.software", why);
            } else if software.is_none() {
                let why = "no source shows it; import named.conf or an export of the DNS server";
                guessed.insert("dns_server.software", why);
            }
            self.dns_software.insert(server, software.unwrap_or(DnsSoftware::Other));
        }
        self.drop_unused_global_names();
        self.add_internet_caveat();
    }

    /// Attributes the program that each export shows to the first DNS server that the export names.
    fn shown_software(&self, exports: &[Export]) -> ShownSoftware {
        let mut shown = ShownSoftware::default();
        for fact in exports.iter().flat_map(|export| &export.zones) {
            let Some(software) = fact.software else { continue };
            let mut servers = self.servers_in(fact);
            if let Some(zone) = self.zones.get(&fact.name) {
                servers.extend(&zone.servers);
            }
            match servers.into_iter().find(|server| self.dns_servers.contains(server)) {
                Some(server) => shown.by_server.entry(server).or_default().insert(software),
                None => shown.unattributed.insert(software),
            };
        }
        shown
    }

    /// Returns the programs that `server` may run according to the exports.
    fn possible_software(&self, server: Ipv4Addr, shown: &ShownSoftware) -> SortedSet<DnsSoftware> {
        if let Some(own) = shown.by_server.get(&server) {
            let mut kinds = own.clone();
            // If no server is left for the unattributed exports, they may describe any server.
            if self.dns_servers.iter().all(|other| shown.by_server.contains_key(other)) {
                kinds.extend(&shown.unattributed);
            }
            return kinds;
        }
        // A server without evidence of its own probably runs what its primary servers run.
        let primaries = Vec::from_iter(self.zones_served_by(server).map(|zone| zone.servers[0]));
        let peers = if primaries.is_empty() { &self.dns_servers } else { &primaries };
        let of_peers = peers.iter().filter_map(|peer| shown.by_server.get(peer)).flatten();
        of_peers.chain(&shown.unattributed).copied().collect()
    }

    /// Returns the zones of which `server` is the primary server or a replica.
    fn zones_served_by(&self, server: Ipv4Addr) -> impl Iterator<Item = &ImportedZone> {
        self.zones.values().filter(move |zone| zone.servers.contains(&server))
    }

    /// Removes the GlobalNames zone if no DNS server runs Windows.
    fn drop_unused_global_names(&mut self) {
        if self.dns_software.values().all(|software| *software != DnsSoftware::Windows)
            && !std::mem::take(&mut self.global_names).is_empty()
        {
            self.findings.caveats.push(
                "the GlobalNames zone is left out, because only Windows DNS uses it; if the server \
                 is Windows, export the zone with `dnscmd /zoneexport`"
                    .into(),
            );
        }
    }

    /// Warns that the lookup times of Linux clients depend on whether DNS reaches the Internet.
    fn add_internet_caveat(&mut self) {
        if self.machines.values().any(|host| host.is_samba()) {
            self.findings.caveats.push(
                "no source shows whether DNS reaches the Internet; if not, each unknown short name \
                 costs a Linux client 10 s (set `dns_server.reaches_internet = false`)"
                    .into(),
            );
        }
    }

    fn supports_global_names(&self, server: Ipv4Addr) -> bool {
        self.dns_software[&server] == DnsSoftware::Windows
            && self.machines[&server]
                .profile
                .is_some_and(|profile| MODERN_SERVER_PROFILES.contains(&profile))
    }

    /// Returns `true` if the sources show that every server that holds a zone supports GlobalNames.
    pub(crate) fn can_have_global_names(&self) -> bool {
        let holds_zone =
            |server: &&Ipv4Addr| self.zones.values().any(|zone| zone.servers.contains(server));
        self.dns_servers.iter().filter(holds_zone).all(|server| {
            self.supports_global_names(*server)
                && !self.machines[server].guessed.contains_key("dns_server.software")
        })
    }

    /// Returns `true` if the scenario has the GlobalNames zone, if there is one, on `server`.
    pub(crate) fn holds_global_names(&self, server: Ipv4Addr) -> bool {
        self.supports_global_names(server)
            && (self.zones.is_empty() || self.zones_on(server).next().is_some())
    }

    /// Returns `true` if the scenario lists the records of `zone` on the DNS server `server`, which
    /// is then the primary or a replica that may answer differently.
    pub(crate) fn holds(&self, server: Ipv4Addr, zone: &ImportedZone) -> bool {
        let kind = |host| (self.dns_software[&host], self.supports_global_names(host));
        let primary = zone.servers[0];
        server == primary || kind(server) != kind(primary) && zone.servers.contains(&server)
    }

    /// Returns `true` if the scenario lists the records of another server's zone on `host`.
    pub(crate) fn is_secondary_dns(&self, host: Ipv4Addr) -> bool {
        self.dns_software.contains_key(&host)
            && self.zones_on(host).any(|(_, zone)| zone.servers[0] != host)
    }

    /// Returns the zones whose records the scenario lists on `server`, in the scenario's order.
    pub(crate) fn zones_on(
        &self,
        server: Ipv4Addr,
    ) -> impl Iterator<Item = (&String, &ImportedZone)> {
        self.zones.iter().filter(move |(_, zone)| self.holds(server, zone))
    }

    /// Returns how `server` reaches the zones that [`Self::zones_on`] does not return.
    pub(crate) fn forwarding_of(&self, server: Ipv4Addr) -> Forwarding<'_> {
        let has_zones = self.zones_on(server).next().is_some();
        let lacks_global_names = self.may_lack_global_names(server) && !has_zones;
        let others = self.zones.iter().filter(|(_, zone)| !self.holds(server, zone));
        let all = Vec::from_iter(others.map(|(name, zone)| {
            let is_replica = zone.servers.contains(&server);
            let is_guessed = lacks_global_names || !is_replica && (zone.has_file || has_zones);
            (Forwarder { to: zone.servers[0], is_replica, is_guessed }, name)
        }));
        let forwarders = || all.iter().map(|(forwarder, _)| forwarder);
        let is_guessed = forwarders().any(|forwarder| forwarder.is_guessed);
        let is_replica = forwarders().any(Forwarder::is_replication);
        if let Some(&Forwarder { to, .. }) = forwarders().next()
            && forwarders().all(|forwarder| forwarder.to == to)
            && !(has_zones || is_guessed && is_replica)
        {
            Forwarding::All(Forwarder { to, is_replica, is_guessed })
        } else {
            Forwarding::ByZone(all)
        }
    }

    /// Returns `true` if there is a GlobalNames zone, and no source shows that `server` has it.
    pub(crate) fn may_lack_global_names(&self, server: Ipv4Addr) -> bool {
        let named = &self.global_names_servers;
        let is_assumed = named.is_empty() && self.dns_servers.first() == Some(&server);
        !(self.global_names.is_empty() || is_assumed || named.contains(&server))
    }
}

/// How a DNS server in the scenario reaches the zones of other servers.
pub(crate) enum Forwarding<'a> {
    /// The server has no zones and forwards all queries.
    All(Forwarder),
    /// The server has a conditional forwarder for each of these zones, listed after its own zones.
    ByZone(Vec<(Forwarder, &'a String)>),
}

impl Forwarding<'_> {
    /// Returns `true` if the server has forwarders, and all of them stand in for replication.
    pub(crate) fn is_replication(&self) -> bool {
        match self {
            Forwarding::All(forwarder) => forwarder.is_replication(),
            Forwarding::ByZone(all) => {
                !all.is_empty() && all.iter().all(|(forwarder, _)| forwarder.is_replication())
            }
        }
    }
}

pub(crate) struct Forwarder {
    pub to: Ipv4Addr,
    /// Whether the real server holds a replica instead of forwarding.
    pub is_replica: bool,
    /// Whether the real server may be unable to resolve the names.
    pub is_guessed: bool,
}

impl Forwarder {
    /// Returns `true` if the forwarder is known to stand in for replication.
    pub(crate) fn is_replication(&self) -> bool {
        self.is_replica && !self.is_guessed
    }
}
