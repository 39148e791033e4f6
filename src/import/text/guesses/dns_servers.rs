//! The guesses about DNS servers and their zones.

use super::{Guess, Guesser};
use crate::facts::Export;
use crate::model::{Forwarding, GLOBAL_NAMES};
use crate::text::page::toml_string;
use std::net::Ipv4Addr;
use winstorm_base::SortedSet;
use winstorm_language::document::quoted_key;

impl Guesser<'_> {
    fn dns_path(&self, server: Ipv4Addr, key: impl std::fmt::Display) -> String {
        format!("host.{}.dns_server.{key}", self.network.machines[&server].id)
    }

    pub(super) fn dns_software(&self) -> Guess {
        let network = self.network;
        let guessed = network.dns_servers.iter().copied().filter(|it| {
            network.machines[it].guess("dns_server.software").is_some()
                && network.zones_on(*it).next().is_some()
        });
        let changes = guessed.map(|it| (self.dns_path(it, "software"), toml_string("bind")));
        self.about_all("the software of the DNS server", "the DNS server's configuration")
            .or("the DNS server is BIND", changes.collect())
    }

    /// In the scenario, every DNS server resolves every zone. The sources confirm this only for the
    /// servers that a zone names.
    pub(super) fn dns_data(&self) -> Guess {
        let network = self.network;
        let (mut unconfirmed, mut changes) = (SortedSet::new(), Vec::new());
        for &server in &network.dns_servers {
            let mut keys = Vec::new();
            match network.forwarding_of(server) {
                Forwarding::All(it) => keys.extend(it.is_guessed.then(|| "forwarders".into())),
                Forwarding::ByZone(all) => {
                    let numbered = (network.zones_on(server).count() + 1..).zip(all);
                    let guessed = numbered.filter(|(_, it)| it.0.is_guessed);
                    keys.extend(guessed.map(|(n, _)| format!("zones.{n}")));
                }
            }
            if network.may_lack_global_names(server) && network.holds_global_names(server) {
                keys.push("global_names".into());
            }
            unconfirmed.extend((!keys.is_empty()).then_some(server));
            changes.extend(keys.iter().map(|it| (self.dns_path(server, it), String::new())));
        }
        // A replica answers through its primary server, so it shares the primary's doubts.
        let is_affected = |server: Ipv4Addr| {
            let mut held = network.zones.values().filter(|it| it.servers.contains(&server));
            unconfirmed.contains(&server) || held.any(|it| unconfirmed.contains(&it.servers[0]))
        };
        let clients = self.clients(|address, _| {
            let first = network.options_at(address).dns.and_then(|it| it.first().copied());
            first.is_some_and(|it| is_affected(network.primary_address(it)))
        });
        let settled_by = "`nslookup NAME SERVER` for each DNS server";
        Guess { clients, ..Guess::new("whether all DNS servers have the same data", settled_by) }
            .or("the client's DNS server cannot resolve the zone", changes)
    }

    /// The scenario has the records of all exports of a zone, including those that one export lacks.
    pub(super) fn disputed_records(&self) -> Guess {
        let network = self.network;
        let mut changes = Vec::new();
        for &server in &network.dns_servers {
            let zones = (1..).zip(network.zones_on(server));
            let zones =
                zones.map(|(n, (name, it))| (format!("zones.{n}.records"), &**name, &it.records));
            let has_global_names = network.holds_global_names(server);
            let global = ("global_names".to_string(), GLOBAL_NAMES, &network.global_names);
            for (key, zone, records) in zones.chain(has_global_names.then_some(global)) {
                let names = network.disputed_names.get(zone).into_iter().flatten();
                let keys = names
                    .filter(|it| records.contains_key(*it))
                    .map(|it| format!("{key}.{}", quoted_key(it)));
                changes.extend(keys.map(|it| (self.dns_path(server, it), String::new())));
            }
        }
        self.about_all(
            "which export of a DNS zone is current",
            "`nslookup NAME SERVER` for each DNS server",
        )
        .or("DNS lacks the records that only some exports have", changes)
    }

    pub(super) fn dynamic_updates(&self, exports: &[Export]) -> Guess {
        let network = self.network;
        let is_dnsmasq =
            exports.iter().flat_map(|it| &it.zones).any(|it| it.software == Some("dnsmasq"));
        let mut changes = Vec::new();
        for &server in &network.dns_servers {
            if !(is_dnsmasq || network.machines[&server].is_before_2000()) {
                let unknown = (1..).zip(network.zones_on(server)).filter(|(_, it)| !it.1.has_file);
                let keys = unknown.map(|(n, _)| format!("zones.{n}.dynamic_update"));
                changes.extend(keys.map(|it| (self.dns_path(server, it), "true".into())));
            }
        }
        Guess {
            owners: self.owners(|_, _| true),
            ..Guess::new("the records in DNS", "the zone file")
        }
        .or("the name's owner registers in DNS", changes)
    }
}
