//! Turns the option values that a parser could not settle into guesses.

use super::{Changes, Guess, Guesser};
use crate::facts::{AlternativeOptions, OptionFacts};
use crate::network::{ImportedHost, ImportedNetwork, OTHER_SERVERS_MAX, PlacedScope, is_usable};
use crate::text::hosts::HostEntry;
use crate::text::page::{toml_array, toml_string};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet, unique_in_order};
use winstorm_dns::DnsName;

/// The maximum number of alternatives that are simulated for one kind of unsettled option.
pub(crate) const OPTION_ALTERNATIVES_MAX: usize = 3;

/// The effects of one kind of unsettled option.
#[derive(Default)]
struct Unsettled {
    hosts: SortedSet<Ipv4Addr>,
    /// The changes to the scenario under each alternative.
    runs: [Changes; OPTION_ALTERNATIVES_MAX],
}

impl ImportedNetwork {
    /// Returns the keys of a host entry that would differ under `options`, with their values.
    pub(crate) fn host_changes(&self, host: &ImportedHost, options: &OptionFacts) -> Changes {
        let keys = self.option_values(options).into_iter().filter_map(|(key, value)| {
            let key = match key {
                "wins" if host.has_netbios() => "nbt.servers",
                "node_type" if host.has_netbios() => "nbt.node_type",
                "dns" => "dns.servers",
                "domain" => "dns.domain",
                _ => return None,
            };
            Some((key.into(), value))
        });
        keys.collect()
    }

    /// Returns the changes that give the scope at `path` the options `new` in place of `old`.
    fn scope_changes(&self, path: &str, old: &OptionFacts, new: &OptionFacts) -> Changes {
        let old = self.option_values(old);
        let mut changes = Changes::new();
        for (key, value) in self.option_values(new) {
            if value != "[]" {
                changes.push((format!("{path}.{key}"), value));
            } else if old.iter().any(|(old_key, old_value)| *old_key == key && old_value != "[]") {
                // A scope cannot have an empty list, so the option is removed.
                changes.push((format!("{path}.{key}"), String::new()));
            }
        }
        changes
    }

    /// Returns the options that are set, by their keys in a DHCP scope.
    fn option_values(&self, options: &OptionFacts) -> Vec<(&'static str, String)> {
        // Only a host with a static address can be referred to by name.
        let server = |address: &Ipv4Addr| match self.machines.get(&self.primary_address(*address)) {
            Some(host) if host.is_leased() => toml_string(address),
            _ => self.reference(address),
        };
        let list = |all: &Vec<Ipv4Addr>| {
            let usable = all.iter().filter(|address| is_usable(**address));
            toml_array(unique_in_order(usable.map(server)).into_iter().take(2))
        };
        let domain = options.domain.as_ref().filter(|domain| domain.parse::<DnsName>().is_ok());
        let all = [
            ("wins", options.wins.as_ref().map(list)),
            (
                "node_type",
                options.node_type.map(|node_type| toml_string(format_args!("{node_type:?}"))),
            ),
            ("netbios", options.netbios.map(|is_on| is_on.to_string())),
            ("dns", options.dns.as_ref().map(list)),
            ("domain", domain.map(toml_string)),
        ];
        all.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
    }
}

impl Guesser<'_> {
    /// Returns the guess about which server of a subnet gives a client its lease. The n-th
    /// alternative activates the n-th server with different options in every subnet.
    pub(super) fn dhcp_servers(&self) -> Guess {
        let scopes = self.network.placed_scopes();
        let mut networks = SortedSet::new();
        let mut runs: SortedMap<usize, (SortedSet<&String>, Changes)> = SortedMap::new();
        for shared in scopes.chunk_by(|a, b| a.subnet.prefix == b.subnet.prefix) {
            let active = &shared[0];
            for (index, &place) in
                active.subnet.differing_dhcp().iter().take(OTHER_SERVERS_MAX).enumerate()
            {
                let other = &shared[place];
                networks.insert(other.subnet.prefix);
                let (servers, changes) = runs.entry(index).or_default();
                servers.insert(&self.network.machines[&other.server].id);
                changes.push((format!("{}.active", active.path), "false".into()));
                changes.push((format!("{}.active", other.path), "true".into()));
            }
        }
        let is_concerned = |address, host: &ImportedHost| {
            let subnet = self.network.subnet_of(address);
            host.is_leased() && subnet.is_some_and(|subnet| networks.contains(&subnet.prefix))
        };
        let mut guess = Guess {
            clients: self.clients(is_concerned),
            owners: self.owners(is_concerned),
            ..Guess::new("which DHCP server answers a client", "equal options on both servers")
        };
        for (index, (servers, changes)) in runs {
            // The name of an alternative cannot contain a comma.
            let mut condition = match Vec::from_iter(servers)[..] {
                [server] => format!("the lease comes from {server}"),
                _ => "the lease comes from another DHCP server".into(),
            };
            if index > 0 {
                condition += &format!(" (variant {})", index + 1);
            }
            guess = guess.or(condition, changes);
        }
        guess
    }

    /// Returns one guess for each kind of option that a parser could not settle. The n-th
    /// alternative of the guess applies the n-th alternative of every scope and host.
    pub(super) fn options(&self) -> Vec<Guess> {
        let mut all: SortedMap<_, Unsettled> = SortedMap::new();
        let mut add = |hosts: &[Ipv4Addr], options, changes: &dyn Fn(&OptionFacts) -> Changes| {
            for (kind, alternatives) in by_kind(options) {
                let unsettled = all.entry(kind).or_default();
                unsettled.hosts.extend(hosts);
                for (run, options) in unsettled.runs.iter_mut().zip(alternatives) {
                    run.extend(changes(options));
                }
            }
        };
        for PlacedScope { subnet, scope, path, .. } in self.network.placed_scopes() {
            let leased = self.network.leased_addresses(subnet.prefix);
            add(&leased, &scope.options, &|options| {
                self.network.scope_changes(&path, &scope.options, options)
            });
        }
        for HostEntry { template, .. } in self.entries {
            let host = &self.network.machines[&template.hosts[0]];
            add(&template.hosts, &host.options, &|options| {
                let keys = self.network.host_changes(host, options).into_iter();
                keys.map(|(key, value)| (format!("host.{}.{key}", template.text), value)).collect()
            });
        }
        let mut guesses = Vec::new();
        for ((unknown, settled_by), Unsettled { hosts, runs }) in all {
            let is_concerned = |address, _: &ImportedHost| hosts.contains(&address);
            let clients = self.clients(is_concerned);
            let owners = self.owners(is_concerned);
            let mut guess = Guess { clients, owners, ..Guess::new(unknown, settled_by) };
            for (variant, changes) in (1..).zip(runs) {
                guess = match variant {
                    1 => guess.or("other options apply", changes),
                    _ => guess.or(format!("other options apply (variant {variant})"), changes),
                };
            }
            guesses.push(guess);
        }
        guesses
    }
}

/// Returns the distinct alternatives of `options`, by what is unknown and what would settle it.
pub(crate) fn by_kind(
    options: &OptionFacts,
) -> SortedMap<(&'static str, &'static str), Vec<&OptionFacts>> {
    let mut all: SortedMap<_, Vec<_>> = SortedMap::new();
    for AlternativeOptions { unknown, settled_by, options, .. } in &options.alternatives {
        let known = all.entry((*unknown, *settled_by)).or_default();
        // One more than the maximum shows that some are left out.
        if known.len() <= OPTION_ALTERNATIVES_MAX && !known.contains(&options) {
            known.push(options);
        }
    }
    all
}
