//! Builds the DNS model from zone files and captures.
//!
//! The model contains only what the sources show, so a gap in the sources makes the result
//! pessimistic, never optimistic.

use super::evidence::lookups;
use super::machines::DNS_SERVERS;
use super::types::{ImportedName, ImportedNetwork, comma_list, is_usable};
use crate::facts::addresses::is_public_resolver;
use crate::facts::{
    Citation, ClientFact, Export, MachineRef, OptionFacts, TtlFact, WinsLookupFact, ZoneFact,
};
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_dns::{CONTROLLERS, DnsName};

pub(crate) const GLOBAL_NAMES: &str = "globalnames";

/// Returns `true` if a scenario parses `text` as exactly this DNS name.
pub(super) fn is_dns_name(text: &str) -> bool {
    text.parse::<DnsName>().is_ok_and(|name| name.as_str() == text)
}

/// Returns `true` if a source other than a capture shows a zone.
pub(super) fn has_zone_file(exports: &[Export]) -> bool {
    exports.iter().flat_map(|export| &export.zones).any(|zone| zone.at.has_line())
}

/// The DNS servers that the settings of scopes and hosts refer to.
#[derive(Default)]
struct ConfiguredServers {
    /// The servers that may be the site's own, in order of appearance and with repetitions.
    own: Vec<Ipv4Addr>,
    /// The public resolvers, which have been removed from the settings.
    public: SortedSet<Ipv4Addr>,
    /// The DNS domains of the settings that have a list of servers.
    domains: SortedSet<String>,
    /// The first server that is configured together with each domain.
    by_domain: SortedMap<String, Ipv4Addr>,
}

impl ConfiguredServers {
    /// Removes the DNS settings that a scenario cannot use from `options`, and records the rest.
    /// `is_ordered` says whether the servers are listed in the order in which they are asked.
    fn sift(&mut self, options: &mut OptionFacts, is_ordered: bool) {
        options.domain.take_if(|domain| !is_dns_name(domain) || domain == GLOBAL_NAMES);
        let Some(servers) = &mut options.dns else { return };

        self.public.extend(servers.iter().copied().filter(|&server| is_public_resolver(server)));
        // The first server's "no such name" is final, so the others are never asked.
        if is_ordered && servers.first().is_some_and(|&first| is_public_resolver(first)) {
            servers.clear();
        }
        servers.retain(may_be_own_server);
        self.own.extend_from_slice(servers);

        if let Some(domain) = &options.domain {
            self.domains.insert(domain.clone());
            if let Some(&first) = servers.first() {
                self.by_domain.entry(domain.clone()).or_insert(first);
            }
        }
    }
}

impl ImportedNetwork {
    /// Merges one source's view of a zone into the model.
    pub(super) fn add_zone(&mut self, fact: &ZoneFact) {
        if fact.name != GLOBAL_NAMES && is_dns_name(&fact.name) {
            self.add_zone_settings(fact);
        }
        self.add_controller_record(fact);
        for (name, record) in records_by_name(fact) {
            self.add_dns_record(&fact.name, name, record);
        }
    }

    /// Creates the zone if necessary, and merges its WINS lookup record and its negative TTL.
    fn add_zone_settings(&mut self, fact: &ZoneFact) {
        let zone = self.zones.entry(fact.name.clone()).or_default();
        if let (Some(taken), Some(other)) = (&zone.wins, &fact.wins)
            && taken.servers != other.servers
        {
            self.findings.add_conflict(
                format_args!("WINS record of {}", fact.name),
                (&comma_list(&taken.servers), &taken.at),
                (&comma_list(&other.servers), &other.at),
            );
        }
        zone.wins = zone.wins.take().or(fact.wins.clone());
        zone.negative_ttl = zone.negative_ttl.max(fact.negative_ttl);
        zone.has_file |= fact.at.has_line();
    }

    fn add_controller_record(&mut self, fact: &ZoneFact) {
        let Some(controller) = &fact.controller else { return };
        // Active Directory keeps the controller's SRV record in a separate `_msdcs` zone.
        let domain = fact.name.trim_start_matches("_msdcs.");
        if is_dns_name(domain) && domain != GLOBAL_NAMES && is_record_data(controller) {
            let record =
                ImportedName { at: fact.at.clone(), data: [controller.clone()].into(), ttl: None };
            self.zones.entry(domain.into()).or_default().records.insert(CONTROLLERS.into(), record);
        }
    }

    /// Adds `name`, which is relative to `zone`, unless an earlier source has the name.
    fn add_dns_record(&mut self, zone: &str, name: &str, record: ImportedName) {
        let ImportedName { at, data, ttl } = &record;
        let full = format!("{name}.{zone}");
        let is_within = if zone == GLOBAL_NAMES {
            !name.contains('.')
        } else {
            !name.ends_with(&format!(".{zone}"))
        };
        if !(is_dns_name(&full) && is_within && data.iter().all(|text| is_record_data(text))) {
            self.findings.guesses.push(format!(
                "{at}: {full} cannot be represented in a scenario and is assumed to be unused"
            ));
            return;
        }

        let records = match self.zones.get_mut(zone) {
            Some(zone) => &mut zone.records,
            None => &mut self.global_names,
        };
        let taken = records.entry(name.into()).or_insert(record.clone());
        taken.ttl = taken.ttl.or(*ttl);
        // A capture shows the address that an alias resolves to, not the alias itself.
        let is_alias = taken.data.iter().any(|text| text.contains(char::is_alphabetic));
        let is_comparable = !is_alias || at.has_line();
        if is_comparable && data.iter().all(|text| !taken.data.contains(text)) {
            self.findings.add_conflict(
                full,
                (&comma_list(&taken.data), &taken.at),
                (&comma_list(data), at),
            );
        }
    }

    /// Finds the short names that one complete export of a zone has and another lacks. Each export
    /// is compared with the first of its zone, and each pair of files is one contradiction.
    pub(super) fn compare_zone_exports(&mut self, exports: &[Export]) {
        let mut firsts = SortedMap::new();
        // For each pair of files, the names that only the first has and that only the second has.
        let mut by_files: SortedMap<_, [Vec<String>; 2]> = SortedMap::new();
        for fact in exports.iter().flat_map(|export| &export.zones) {
            if !fact.has_apex || fact.addresses.is_empty() && fact.aliases.is_empty() {
                continue;
            }
            let hosts = fact.addresses.iter().map(|(_, name, _)| name);
            let aliases = fact.aliases.iter().map(|(_, name, _)| name);
            let own = SortedSet::from_iter(hosts.chain(aliases).filter(|name| !name.contains('.')));
            let (file, first) =
                &*firsts.entry(&fact.name).or_insert_with(|| (&fact.at.file, own.clone()));
            for (side, (has, lacks)) in [(first, &own), (&own, first)].into_iter().enumerate() {
                for &name in has.iter().filter(|name| !lacks.contains(*name)) {
                    let sides = by_files.entry([*file, &fact.at.file]).or_default();
                    sides[side].push(format!("{name}.{}", fact.name));
                    self.disputed_names.entry(fact.name.clone()).or_default().insert(name.clone());
                }
            }
        }

        for (files, sides) in by_files {
            let sides = files.iter().zip(sides).filter(|(_, names)| !names.is_empty());
            let sides =
                sides.map(|(file, all)| format!("only {file} has {}", abbreviate_list(all)));
            self.findings.conflicts.insert(format!(
                "DNS records in {} and {}: {} (all are used)",
                files[0],
                files[1],
                Vec::from_iter(sides).join("; ")
            ));
        }
    }

    /// Returns the hosts that the DNS zones can supply a name for.
    ///
    /// A host qualifies if it has no computer name yet and is the only address of a single-label
    /// name in a zone. If several names point to the same address, the first is used.
    pub(super) fn hosts_of_zones(&self) -> Vec<ClientFact> {
        let mut hosts = SortedMap::new();
        for (label, ImportedName { at, data, .. }) in
            self.zones.values().flat_map(|zone| &zone.records)
        {
            // Neither an alias nor a list of several addresses parses as an address.
            let Ok(address) = comma_list(data).parse() else { continue };
            let host = self.machines.get(&self.primary_address(address));
            let is_named = host.is_some_and(|host| host.computer.is_some());
            if is_usable(address) && !label.contains('.') && !is_named {
                let name = Some(label.to_uppercase());
                hosts
                    .entry(address)
                    .or_insert(ClientFact { name, ..ClientFact::new(at.clone(), address) });
            }
        }
        hosts.into_values().collect()
    }

    /// Gives hosts that were known only by address their names from DNS.
    pub(super) fn name_hosts_from_dns(&mut self) {
        for ClientFact { name, addresses, .. } in self.hosts_of_zones() {
            let (address, _) = addresses[0];
            if let Some(name) = name
                && self.is_taken(address)
            {
                self.set_computer_name(address, &name);
            }
        }
    }

    /// Determines the DNS servers, their software and the zones that each of them holds.
    pub(super) fn add_dns_servers(&mut self, exports: &[Export]) {
        // A capture reveals the DNS servers that query WINS for their clients.
        let forwarded = lookups(exports).filter(|lookup| lookup.is_for_dns);
        let mut servers =
            Vec::from_iter(forwarded.map(|lookup| lookup.client).filter(may_be_own_server));
        let wins_client = servers.first().copied();

        let configured = self.sift_dns_settings();
        for domain in configured.domains {
            self.zones.entry(domain).or_default();
        }
        servers.extend(configured.own);
        self.locate_dns_servers(servers);
        self.place_zones(exports, &configured.by_domain);

        let wins_client = wins_client.map(|server| self.primary_address(server));
        if let Some(server) = wins_client {
            self.guess_wins_record(server);
        }
        self.choose_dns_software(exports, wins_client);

        let guess = if self.dns_servers.is_empty() {
            "no source contains DNS data, so no host uses DNS (the worst case). Add a zone file"
        } else if has_zone_file(exports) {
            "DNS contains only the records in the sources; hosts do not register dynamically"
        } else {
            "DNS contains only the names that it was seen to resolve (the worst case). Add a zone \
             file"
        };
        self.findings.guesses.push(guess.into());
    }

    /// Applies [`ConfiguredServers::sift`] to every scope and host.
    fn sift_dns_settings(&mut self) -> ConfiguredServers {
        let mut configured = ConfiguredServers::default();
        for (_, scope) in self.subnets.values_mut().flat_map(|subnet| subnet.all_dhcp_mut()) {
            configured.sift(&mut scope.options, true);
        }
        for host in self.machines.values_mut() {
            // A capture shows a host's DNS servers in no particular order.
            let is_ordered = host.stated_settings.contains_key(DNS_SERVERS);
            configured.sift(&mut host.options, is_ordered);
        }
        if !configured.public.is_empty() {
            self.findings.caveats.push(format!(
                "public DNS resolvers are left out ({}); a host that asks one first finds none of \
                 the site's names in DNS",
                abbreviate_list(&configured.public)
            ));
        }
        configured
    }

    /// Makes `servers` the DNS servers, beginning with those whose addresses resemble the site's.
    fn locate_dns_servers(&mut self, servers: Vec<Ipv4Addr>) {
        let addresses = self.machines.keys().chain(self.subnets.keys());
        let first_octets = SortedSet::from_iter(addresses.map(|address| address.octets()[0]));
        let is_near =
            |server: &Ipv4Addr| server.is_private() || first_octets.contains(&server.octets()[0]);
        let servers = sorted_by_key(servers, |server| !is_near(server));

        let distant = SortedSet::from_iter(servers.iter().filter(|server| !is_near(server)));
        if !distant.is_empty() {
            self.findings.caveats.push(format!(
                "DNS servers with public addresses are assumed to be the site's own ({}); a \
                 provider's server would know none of the site's names",
                abbreviate_list(distant)
            ));
        }

        let located = servers
            .into_iter()
            .map(|server| self.locate(Some(&MachineRef::Address(server)), "dns"));
        self.dns_servers = winstorm_base::unique_in_order(located);
    }

    /// Returns `true` if a zone on `server` has an A record that BIND accepts only without
    /// `check-names`.
    pub(crate) fn has_invalid_host_names(&self, server: Ipv4Addr) -> bool {
        self.zones_on(server).any(|(zone_name, zone)| {
            zone.records.iter().any(|(name, record)| {
                let has_address = record.data.iter().any(|text| text.parse::<Ipv4Addr>().is_ok());
                let full = format!("{name}.{zone_name}");
                has_address && full.parse::<DnsName>().is_ok_and(|full| !full.is_host_name())
            })
        })
    }

    /// Adds a guessed WINS lookup record for a DNS server that was seen querying WINS.
    ///
    /// A capture does not show which zone has the record, so the server's first zone is chosen.
    fn guess_wins_record(&mut self, server: Ipv4Addr) {
        let Some(servers) = self.machine(server).options.wins.clone() else { return };
        if self.zones.values().all(|zone| zone.wins.is_none())
            && let Some((name, zone)) =
                self.zones.iter_mut().min_by_key(|(_, zone)| !zone.servers.contains(&server))
        {
            zone.wins = Some(WinsLookupFact::new(Citation::default(), servers));
            self.findings.guesses.push(format!("{server} uses WINS lookup for the zone {name}"));
        }
    }
}

/// Groups the records of a zone by name. An alias is ignored if its name has another record.
fn records_by_name(zone: &ZoneFact) -> SortedMap<&String, ImportedName> {
    let mut records = SortedMap::new();
    for (at, name, address) in &zone.addresses {
        let empty = ImportedName { at: at.clone(), data: SortedSet::new(), ttl: None };
        records.entry(name).or_insert(empty).data.insert(address.to_string());
    }
    for (at, name, target) in &zone.aliases {
        let alias = ImportedName { at: at.clone(), data: [target.clone()].into(), ttl: None };
        records.entry(name).or_insert(alias);
    }
    // If the records of a name differ, the lowest TTL applies to all (RFC 2181 section 5.2).
    for TtlFact { name, ttl } in &zone.ttls {
        if let Some(record) = records.get_mut(&name) {
            record.ttl = Some(record.ttl.map_or(*ttl, |other| other.min(*ttl)));
        }
    }
    records
}

/// Returns `true` if `text` is an address or a fully qualified name.
fn is_record_data(text: &str) -> bool {
    text.parse::<Ipv4Addr>().is_ok()
        || is_dns_name(text) && text.contains('.') && text.contains(char::is_alphabetic)
}

fn may_be_own_server(address: &Ipv4Addr) -> bool {
    is_usable(*address) && !is_public_resolver(*address)
}
