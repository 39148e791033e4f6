//! The guesses about DNS servers and their zones.

use super::{Guess, Guesser};
use crate::facts::Export;
use crate::network::{Forwarding, GLOBAL_NAMES};
use crate::text::page::toml_string;
use std::net::Ipv4Addr;
use winstorm_base::{SortedSet, keyword_of};
use winstorm_dns::DnsSoftware;
use winstorm_language::document::quoted_key;

impl Guesser<'_> {
    fn dns_path(&self, server: Ipv4Addr, key: impl std::fmt::Display) -> String {
        format!("host.{}.dns_server.{key}", self.network.machines[&server].id)
    }

    pub(super) fn dns_software(&self) -> Guess {
        let network = self.network;
        let guessed = network.dns_servers.iter().copied().filter(|server| {
            network.machines[server].guess("dns_server.software").is_some()
                && network.zones_on(*server).next().is_some()
        });
        let changes = guessed.map(|server| {
            (self.dns_path(server, "software"), toml_string(keyword_of(DnsSoftware::Bind)))
        });
        self.about_all("the software of the DNS server", "the DNS server's configuration")
            .or("the DNS server is BIND", changes.collect())
    }

    /// In the scenario, every DNS server resolves every zone. The sources confirm this only for the
    /// servers that a zone names.
    pub(super) fn dns_data(&self) -> Guess {
        let network = self.network;
        let mut unconfirmed = SortedSet::new();
        let mut changes = Vec::new();
        for &server in &network.dns_servers {
            let mut keys = Vec::new();
            match network.forwarding_of(server) {
                Forwarding::All(forwarders) if forwarders.is_guessed => {
                    keys.push("forwarders".into())
                }
                Forwarding::All(_) => {}
                Forwarding::ByZone(zones) => {
                    // The forwarded zones are numbered after the server's own zones.
                    let first = network.zones_on(server).count() + 1;
                    for (number, (forwarders, _)) in (first..).zip(zones) {
                        if forwarders.is_guessed {
                            keys.push(format!("zones.{number}"));
                        }
                    }
                }
            }
            if network.may_lack_global_names(server) && network.holds_global_names(server) {
                keys.push("global_names".into());
            }
            if !keys.is_empty() {
                unconfirmed.insert(server);
            }
            changes.extend(keys.iter().map(|key| (self.dns_path(server, key), String::new())));
        }
        // A replica answers through its primary server, so it shares the primary's doubts.
        let is_affected = |server: Ipv4Addr| {
            let mut held = network.zones.values().filter(|zone| zone.servers.contains(&server));
            unconfirmed.contains(&server) || held.any(|zone| unconfirmed.contains(&zone.servers[0]))
        };
        let clients = self.clients(|address, _| {
            let first =
                network.options_at(address).dns.and_then(|servers| servers.first().copied());
            first.is_some_and(|server| is_affected(network.primary_address(server)))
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
            let mut tables = Vec::new();
            for (number, (name, zone)) in (1..).zip(network.zones_on(server)) {
                tables.push((format!("zones.{number}.records"), &**name, &zone.records));
            }
            if network.holds_global_names(server) {
                tables.push(("global_names".into(), GLOBAL_NAMES, &network.global_names));
            }
            for (table, zone, records) in tables {
                for name in network.disputed_names.get(zone).into_iter().flatten() {
                    if records.contains_key(name) {
                        let path = self.dns_path(server, format!("{table}.{}", quoted_key(name)));
                        changes.push((path, String::new()));
                    }
                }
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
        let mut exported_zones = exports.iter().flat_map(|export| &export.zones);
        let is_dnsmasq = exported_zones.any(|zone| zone.software == Some(DnsSoftware::Dnsmasq));
        let mut changes = Vec::new();
        for &server in &network.dns_servers {
            if is_dnsmasq || network.machines[&server].is_before_2000() {
                continue;
            }
            for (number, (_, zone)) in (1..).zip(network.zones_on(server)) {
                if !zone.has_file {
                    let path = self.dns_path(server, format!("zones.{number}.dynamic_update"));
                    changes.push((path, "true".into()));
                }
            }
        }
        Guess {
            owners: self.owners(|_, _| true),
            ..Guess::new("the records in DNS", "the zone file")
        }
        .or("the name's owner registers in DNS", changes)
    }
}
