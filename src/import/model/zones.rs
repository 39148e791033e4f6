//! Builds the DNS model from zone files and captures.
//!
//! The model contains only what the sources show, so a gap in the sources makes the result
//! pessimistic, never optimistic.

use super::network::{ImportedNetwork, comma_list, is_usable};
use crate::facts::{
    Citation, ClientFact, Export, MachineRef, OptionFacts, WinsLookupFact, ZoneFact,
};
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_dns::{CONTROLLERS, DnsName};

pub(crate) const GLOBAL_NAMES: &str = "globalnames";

/// The /24 networks of well-known public resolvers: Cloudflare, Level 3, Google, Comodo, Quad9,
/// NextDNS, UltraDNS, Control D, Yandex, AdGuard, 114DNS, DNSPod, CleanBrowsing, OpenDNS and AliDNS.
#[rustfmt::skip]
const PUBLIC_RESOLVERS: &[[u8; 3]] = &[
    [1, 0, 0], [1, 1, 1], [4, 2, 2], [8, 8, 4], [8, 8, 8], [8, 20, 247], [8, 26, 56], [9, 9, 9],
    [149, 112, 112], [45, 90, 28], [45, 90, 30], [64, 6, 64], [64, 6, 65], [76, 76, 2],
    [76, 76, 10], [77, 88, 8], [94, 140, 14], [94, 140, 15], [114, 114, 114], [114, 114, 115],
    [119, 29, 29], [185, 228, 168], [185, 228, 169], [208, 67, 220], [208, 67, 222], [223, 5, 5],
    [223, 6, 6],
];

/// Returns `true` if `address` is a well-known public DNS resolver, which knows none of a site's
/// names.
pub(crate) fn is_public_resolver(address: Ipv4Addr) -> bool {
    PUBLIC_RESOLVERS.iter().any(|network| address.octets().starts_with(network))
}

/// Returns `true` if a scenario parses `text` as exactly this DNS name.
pub(super) fn is_dns_name(text: &str) -> bool {
    text.parse::<DnsName>().is_ok_and(|name| name.as_str() == text)
}

impl ImportedNetwork {
    pub(super) fn add_zone(&mut self, fact: &ZoneFact) {
        let is_global = fact.name == GLOBAL_NAMES;
        let mut own: SortedMap<&String, (Citation, SortedSet<String>)> = SortedMap::new();
        for (at, name, address) in &fact.addresses {
            own.entry(name).or_insert((at.clone(), SortedSet::new())).1.insert(address.to_string());
        }
        for (at, name, full) in &fact.aliases {
            own.entry(name).or_insert((at.clone(), SortedSet::from([full.clone()])));
        }
        if !is_global && is_dns_name(&fact.name) {
            let zone = self.zones.entry(fact.name.clone()).or_default();
            if let Some((taken, other)) = zone.wins.as_ref().zip(fact.wins.as_ref())
                && taken.servers != other.servers
            {
                self.findings.add_conflict(
                    format_args!("WINS record of {}", fact.name),
                    (&comma_list(&taken.servers), &taken.at),
                    (&comma_list(&other.servers), &other.at),
                );
            }
            zone.wins = zone.wins.take().or(fact.wins.clone());
            zone.has_file |= fact.at.line > 0;
        }
        let is_data = |it: &String| {
            it.parse::<Ipv4Addr>().is_ok()
                || is_dns_name(it) && it.contains('.') && it.contains(char::is_alphabetic)
        };
        // Active Directory keeps the controller's SRV record in a separate `_msdcs` zone.
        let domain = fact.name.trim_start_matches("_msdcs.");
        let is_domain = is_dns_name(domain) && domain != GLOBAL_NAMES;
        if let Some(controller) = fact.controller.clone().filter(|it| is_domain && is_data(it)) {
            let records = &mut self.zones.entry(domain.into()).or_default().records;
            records.insert(CONTROLLERS.into(), (fact.at.clone(), [controller].into()));
        }
        for (name, (at, data)) in own {
            let full = format!("{name}.{}", fact.name);
            let is_within = match is_global {
                true => !name.contains('.'),
                false => !name.ends_with(&format!(".{}", fact.name)),
            };
            if !(is_dns_name(&full) && is_within && data.iter().all(is_data)) {
                let guess = format!(
                    "{at}: {full} cannot be represented in a scenario and is assumed to be unused"
                );
                self.findings.guesses.push(guess);
                continue;
            }
            let records =
                self.zones.get_mut(&fact.name).map_or(&mut self.global_names, |it| &mut it.records);
            let (by, taken) = records.entry(name.clone()).or_insert((at.clone(), data.clone()));
            // A capture shows the address that an alias resolves to, not the alias itself.
            let is_alias = taken.iter().any(|it| it.contains(char::is_alphabetic));
            if data.iter().all(|it| !taken.contains(it)) && !(is_alias && at.line == 0) {
                let (taken, other) = (comma_list(&*taken), comma_list(&data));
                self.findings.add_conflict(full, (&taken, by), (&other, &at));
            }
        }
    }

    /// Finds the short names that one complete export of a zone has and another lacks. Each export
    /// is compared with the first of its zone, and each pair of files is one contradiction.
    pub(super) fn compare_zone_exports(&mut self, exports: &[Export]) {
        let mut firsts = SortedMap::new();
        let mut by_files: SortedMap<_, [Vec<String>; 2]> = SortedMap::new();
        let facts = exports.iter().flat_map(|it| &it.zones);
        for fact in facts.filter(|it| it.has_apex && it.addresses.len() + it.aliases.len() > 0) {
            let names = fact.addresses.iter().map(|it| &it.1);
            let names = names.chain(fact.aliases.iter().map(|it| &it.1));
            let own = SortedSet::from_iter(names.filter(|it| !it.contains('.')));
            let (file, first) =
                &*firsts.entry(&fact.name).or_insert_with(|| (&fact.at.file, own.clone()));
            for (side, (has, lacks)) in [(first, &own), (&own, first)].into_iter().enumerate() {
                for &name in has.iter().filter(|it| !lacks.contains(*it)) {
                    let sides = by_files.entry([*file, &fact.at.file]).or_default();
                    sides[side].push(format!("{name}.{}", fact.name));
                    self.disputed_names.entry(fact.name.clone()).or_default().insert(name.clone());
                }
            }
        }
        for (files, sides) in by_files {
            let sides = files.iter().zip(sides).filter(|it| !it.1.is_empty());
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
        for (label, (at, data)) in self.zones.values().flat_map(|it| &it.records) {
            let address =
                comma_list(data).parse().ok().filter(|it| is_usable(*it) && !label.contains('.'));
            let is_named = |it: &Ipv4Addr| {
                let host = self.machines.get(&self.primary_address(*it));
                host.is_some_and(|it| it.computer.is_some())
            };
            if let Some(address) = address.filter(|it| !is_named(it)) {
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
            if let Some(name) = name.filter(|_| self.is_taken(addresses[0].0)) {
                self.set_computer_name(addresses[0].0, &name);
            }
        }
    }

    pub(super) fn add_dns_servers(&mut self, exports: &[Export]) {
        let addresses = self.machines.keys().chain(self.subnets.keys());
        let own = SortedSet::from_iter(addresses.map(|it| it.octets()[0]));
        let is_near = |it: &Ipv4Addr| it.is_private() || own.contains(&it.octets()[0]);
        let is_own = |it: &Ipv4Addr| is_usable(*it) && !is_public_resolver(*it);
        let lookups = exports.iter().flat_map(|it| &it.lookups);
        let wins_clients = lookups.filter(|it| it.is_for_dns).map(|it| it.client);
        let mut named = Vec::from_iter(wins_clients.filter(is_own));
        let asks_wins = named.first().copied();
        let scopes = self.subnets.values_mut().flat_map(|subnet| subnet.all_dhcp_mut());
        let scopes = scopes.map(|(_, scope)| &mut scope.options);
        // A capture shows a host's DNS servers in no particular order.
        let hosts =
            self.machines.values_mut().map(|it| (!it.stated_settings.is_empty(), &mut it.options));
        let (mut dropped, mut by_domain) = (SortedSet::new(), SortedMap::new());
        for (is_ordered, OptionFacts { dns, domain, .. }) in
            scopes.map(|it| (true, it)).chain(hosts)
        {
            if let Some(all) = dns {
                dropped.extend(all.iter().copied().filter(|it| is_public_resolver(*it)));
                // The first server's "no such name" is final, so the others are never asked.
                if is_ordered && all.first().is_some_and(|it| is_public_resolver(*it)) {
                    all.clear();
                }
                all.retain(is_own);
            }
            domain.take_if(|it| !is_dns_name(it) || it == GLOBAL_NAMES);
            named.extend(dns.iter().flatten());
            if let Some(domain) = domain.as_ref().filter(|_| dns.is_some()) {
                self.zones.entry(domain.clone()).or_default();
                if let Some(&server) = dns.iter().flatten().next() {
                    by_domain.entry(domain.clone()).or_insert(server);
                }
            }
        }
        if !dropped.is_empty() {
            self.findings.caveats.push(format!(
                "public DNS resolvers are left out ({}); a host that asks one first finds none of \
                 the site's names in DNS",
                abbreviate_list(dropped)
            ));
        }
        let named = sorted_by_key(named, |it| !is_near(it));
        let distant = SortedSet::from_iter(named.iter().filter(|it| !is_near(it)));
        if !distant.is_empty() {
            self.findings.caveats.push(format!(
                "DNS servers with public addresses are assumed to be the site's own ({}); a \
                 provider's server would know none of the site's names",
                abbreviate_list(distant)
            ));
        }
        let facts = || exports.iter().flat_map(|it| &it.zones);
        let located =
            named.into_iter().map(|it| self.locate(Some(&MachineRef::Address(it)), "dns"));
        self.dns_servers = winstorm_base::unique_in_order(located);
        self.place_zones(exports, &by_domain);
        let asks_wins = asks_wins.map(|it| self.primary_address(it));
        asks_wins.into_iter().for_each(|server| self.guess_wins_record(server));
        self.choose_dns_software(exports, asks_wins);
        self.findings.guesses.push(String::from(match facts().any(|it| it.at.line > 0) {
            _ if self.dns_servers.is_empty() => {
                "no source contains DNS data, so no host uses DNS (the worst case). Add a zone \
                 file"
            }
            false => {
                "DNS contains only the names that it was seen to resolve (the worst case). Add a \
                 zone file"
            }
            true => {
                "DNS contains only the records in the sources; hosts do not register dynamically"
            }
        }));
    }

    /// Returns `true` if a zone on `server` has an A record that BIND accepts only without
    /// `check-names`.
    pub(crate) fn has_invalid_host_names(&self, server: Ipv4Addr) -> bool {
        self.zones_on(server).any(|(zone, it)| {
            it.records.iter().any(|(name, (_, data))| {
                data.iter().any(|it| it.parse::<Ipv4Addr>().is_ok())
                    && format!("{name}.{zone}")
                        .parse::<DnsName>()
                        .is_ok_and(|it| !it.is_host_name())
            })
        })
    }

    /// Adds a guessed WINS lookup record for a DNS server that was seen querying WINS.
    ///
    /// A capture does not show which zone has the record, so the server's first zone is chosen.
    fn guess_wins_record(&mut self, server: Ipv4Addr) {
        let Some(servers) = self.machine(server).options.wins.clone() else { return };
        if self.zones.values().all(|it| it.wins.is_none())
            && let Some((name, zone)) =
                self.zones.iter_mut().min_by_key(|it| !it.1.servers.contains(&server))
        {
            zone.wins = Some(WinsLookupFact::new(Citation::default(), servers));
            self.findings.guesses.push(format!("{server} uses WINS lookup for the zone {name}"));
        }
    }
}
