//! Builds the DNS model from zone files and captures.
//!
//! The model contains only what the sources show, so a gap in the sources makes the result
//! pessimistic, never optimistic.

use super::network::{ImportedNetwork, comma_list, is_usable};
use crate::facts::{
    Citation, ClientFact, Export, MachineRef, OptionFacts, WinsLookupFact, ZoneFact,
};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_dns::{CONTROLLERS, DnsName};

const GLOBAL_NAMES: &str = "globalnames";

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
        // An ISP's DNS server knows none of the network's names.
        let is_own =
            |it: &Ipv4Addr| is_usable(*it) && (it.is_private() || own.contains(&it.octets()[0]));
        let lookups = exports.iter().flat_map(|it| &it.lookups);
        let wins_clients = lookups.filter(|it| it.is_for_dns).map(|it| it.client);
        let mut named = Vec::from_iter(wins_clients.filter(is_own));
        let asks_wins = named.first().copied();
        let scopes =
            self.subnets.values_mut().filter_map(|it| Some(&mut it.dhcp.as_mut()?.1.options));
        for OptionFacts { dns, domain, .. } in
            scopes.chain(self.machines.values_mut().map(|it| &mut it.options))
        {
            dns.iter_mut().for_each(|all| all.retain(is_own));
            domain.take_if(|it| !is_dns_name(it) || it == GLOBAL_NAMES);
            named.extend(dns.iter().flatten());
            if let Some(domain) = domain.as_ref().filter(|_| dns.is_some()) {
                self.zones.entry(domain.clone()).or_default();
            }
        }
        let facts = || exports.iter().flat_map(|it| &it.zones);
        if named.is_empty() && facts().next().is_some() {
            let primary = facts().flat_map(|it| &it.servers).find_map(|it| MachineRef::of(it));
            named.push(self.locate(primary.as_ref(), "dns"));
        }
        let located =
            named.into_iter().map(|it| self.locate(Some(&MachineRef::Address(it)), "dns"));
        self.dns_servers = winstorm_base::unique_in_order(located);
        asks_wins.into_iter().for_each(|server| self.guess_wins_record(server));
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

    /// Adds a guessed WINS lookup record for a DNS server that was seen querying WINS.
    ///
    /// A capture does not show which zone has the record, so the first zone is chosen.
    fn guess_wins_record(&mut self, server: Ipv4Addr) {
        let Some(servers) = self.machine(server).options.wins.clone() else { return };
        if self.zones.values().all(|it| it.wins.is_none())
            && let Some((name, zone)) = self.zones.iter_mut().next()
        {
            zone.wins = Some(WinsLookupFact::new(Citation::default(), servers));
            self.findings.guesses.push(format!("{server} uses WINS lookup for the zone {name}"));
        }
    }
}
