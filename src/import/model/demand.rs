//! Derives the lookup workload: which hosts look up which names, and how often.

use super::network::{ImportedDemand, ImportedHost, ImportedNetwork};
use crate::facts::Export;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedMap, SortedSet, sorted_by_key};
use winstorm_dns::CONTROLLERS;
use winstorm_wire::{NetbiosName, Suffix};

/// The intervals, in minutes, to which the observed interval between two lookups of a name is
/// rounded.
///
/// Lookups more frequent than the shortest interval would only hit the cache. Lookups less frequent
/// than the longest would not show up in a run.
const LOOKUP_INTERVALS_MINS: [u64; 5] = [1, 2, 5, 10, 30];
const LONGEST_INTERVAL: SimDuration =
    SimDuration::from_mins(LOOKUP_INTERVALS_MINS[LOOKUP_INTERVALS_MINS.len() - 1]);
/// The maximum number of names that a guessed workload takes from each category: static mappings,
/// likely servers and domains.
const GUESSED_MAX: usize = 4;

impl ImportedNetwork {
    pub(super) fn add_demands(&mut self, exports: &[Export]) {
        let lookups = || exports.iter().flat_map(|it| &it.lookups);
        let direct = SortedSet::from_iter(lookups().filter(|it| !it.is_for_dns).map(|it| it.name));
        let mut by_name: SortedMap<_, SortedMap<Ipv4Addr, SimDuration>> = SortedMap::new();
        // Queries from a DNS server represent its clients, unless clients were seen looking up the
        // name themselves.
        for lookup in lookups().filter(|it| !it.is_for_dns || !direct.contains(&it.name)) {
            let client = self.primary_address(lookup.client);
            let is_other = |own: NetbiosName| own.base() != lookup.name.base();
            let host = self.machines.get(&client);
            if host.is_some_and(|it| it.has_netbios() && it.computer.is_none_or(is_other)) {
                let intervals = LOOKUP_INTERVALS_MINS.map(SimDuration::from_mins).into_iter();
                let nearest = intervals.min_by_key(|it| it.nanos().abs_diff(lookup.every.nanos()));
                let applications = match self.must_bypass_dns(lookup) {
                    true => (Some("netbios"), None),
                    false => self.unix_applications(lookup),
                };
                let how = (nearest.expect("there are intervals to choose from"), applications);
                by_name.entry((how, lookup.name)).or_default().insert(client, lookup.every);
            }
        }
        let mut alike: SortedMap<_, (Vec<_>, SortedSet<_>)> = SortedMap::new();
        for ((how, name), clients) in by_name {
            let (names, gaps) =
                alike.entry((Vec::from_iter(clients.keys().copied()), how)).or_default();
            names.push(name);
            gaps.extend(clients.into_values());
        }
        let demands = alike.into_iter().map(|((hosts, (interval, by)), (names, gaps))| {
            let (application, other_application) = by;
            let observed_intervals = gaps.first().copied().zip(gaps.last().copied());
            ImportedDemand {
                hosts,
                names,
                interval,
                application,
                other_application,
                observed_intervals,
            }
        });
        self.demands = sorted_by_key(demands, |it| std::cmp::Reverse(it.hosts.len()));
        let lacks_wins = self.live_servers().next().is_some()
            && !lookups().any(|it| it.asks_wins || it.needs_wins);
        // A name cache (which has line numbers) shows only ten minutes of one client's lookups.
        if self.demands.is_empty() || lacks_wins || lookups().all(|it| it.at.line > 0) {
            self.guess_demand(|_, _| true);
            let what = match self.demands.is_empty() {
                true => "no lookups are simulated because no source contains names to look up",
                false => "lookups: all clients look up a few likely names",
            };
            self.findings.guesses.insert(0, format!("{what}. Add a capture that contains lookups"));
        } else if self.has_database {
            // A capture shows neither the clients of other servers nor clients that were idle while
            // it ran.
            let captures = exports.iter().filter(|it| it.format == Export::CAPTURE);
            let shown = captures.flat_map(|it| &it.clients).flat_map(|it| &it.addresses);
            let shown = shown.map(|it| it.0).chain(lookups().map(|it| it.client));
            let shown = SortedSet::from_iter(shown.map(|it| self.primary_address(it)));
            self.guess_demand(|address, it| it.owner.is_some() && !shown.contains(address));
        }
    }

    /// Adds a guessed workload for the hosts selected by `is_unknown`, whose real lookups are not
    /// known.
    fn guess_demand(&mut self, is_unknown: impl Fn(&Ipv4Addr, &ImportedHost) -> bool) {
        let domains = self.hosts_in_default_scope().filter_map(|(_, it)| it.controlled_domain());
        let mut domains = Vec::from_iter(SortedSet::from_iter(domains));
        let servers = self.infrastructure();
        // Domain membership is unknown. If DNS lists domain controllers, prefer those domains.
        let is_in_dns = |name: &NetbiosName| {
            let mut listing = self.zones.iter().filter(|it| it.1.records.contains_key(CONTROLLERS));
            listing.any(|(zone, _)| zone.split('.').next() == Some(&self.dns_label(name)))
        };
        if domains.iter().any(is_in_dns) {
            domains.retain(is_in_dns);
        }
        domains.truncate(GUESSED_MAX);
        let is_listed = self.zones.values().any(|it| it.records.contains_key(CONTROLLERS));
        // If it is unknown whether DNS lists the controllers, only hosts that may predate Windows
        // 2000 look them up.
        let of_domains =
            (domains, is_listed || self.dns_servers.is_empty(), is_listed.then_some("locator"));
        for (names, is_for_all, by) in [(self.likely_names(), true, None), of_domains] {
            let asks = |it: &ImportedHost| {
                (is_for_all || it.is_before_2000() || it.has_suffix(Suffix::MESSENGER))
                    && names
                        .iter()
                        .any(|name| it.computer.is_none_or(|it| it.base() != name.base()))
            };
            let clients = self.hosts_in_default_scope().filter(|(address, it)| {
                !servers.contains(address) && is_unknown(address, it) && asks(it)
            });
            let hosts = Vec::from_iter(clients.map(|it| *it.0));
            if !hosts.is_empty() {
                self.demands.push(ImportedDemand {
                    hosts,
                    names,
                    interval: LONGEST_INTERVAL,
                    application: by,
                    other_application: None,
                    observed_intervals: None,
                });
            }
        }
    }

    fn hosts_in_default_scope(&self) -> impl Iterator<Item = (&Ipv4Addr, &ImportedHost)> {
        self.machines.iter().filter(|(address, it)| {
            self.options_at(**address).netbios != Some(false) && it.scope.is_none()
        })
    }

    /// Returns the names that clients probably look up: static mappings, and hosts that look like
    /// servers.
    fn likely_names(&self) -> Vec<NetbiosName> {
        let statics = self.servers.values().flat_map(|it| &it.statics);
        let statics = statics.filter(|it| !it.is_group() && it.scope.is_none());
        // Sort by address, so that renaming the hosts does not change the selection.
        let mut statics = sorted_by_key(statics, |it| {
            let (suffix, address) = (it.name.suffix(), it.addresses.first().copied());
            (Suffix::OF_COMPUTER.contains(&suffix), suffix != Suffix::SERVER, address, it.name)
        });
        let mut bases = SortedSet::new();
        statics.retain(|it| bases.insert(it.name.with_suffix(Suffix::SERVER)));
        let stem = |id: &str| id.trim_end_matches(|c: char| c.is_ascii_digit()).to_string();
        let mut alike: SortedMap<String, usize> = SortedMap::new();
        self.hosts_in_default_scope()
            .for_each(|(_, it)| *alike.entry(stem(&it.id)).or_default() += 1);
        let servers = self.infrastructure();
        let sharing = self.hosts_in_default_scope().filter(|(_, it)| it.has_suffix(Suffix::SERVER));
        let sharing = sorted_by_key(sharing, |(address, it)| {
            (!it.is_server, it.is_leased(), alike[&stem(&it.id)], servers.contains(address))
        });
        let sharing =
            sharing.iter().filter_map(|(_, it)| Some(it.computer?.with_suffix(Suffix::SERVER)));
        let names =
            statics.iter().map(|it| it.name).take(GUESSED_MAX).chain(sharing.take(GUESSED_MAX));
        Vec::from_iter(SortedSet::from_iter(names))
    }
}
