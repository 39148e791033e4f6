//! Derives the lookup workload: which hosts look up which names, and how often.

use super::host_files::Applications;
use super::types::{ImportedDemand, ImportedHost, ImportedNetwork};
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

/// How a name is looked up. The fields are those of [`ImportedDemand`].
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct LookupPattern {
    interval: SimDuration,
    application: Option<&'static str>,
    other_application: Option<&'static str>,
}

impl ImportedNetwork {
    /// Adds the observed workload, and a guessed one where the observations are incomplete.
    pub(super) fn add_demands(&mut self, exports: &[Export]) {
        self.add_observed_demands(exports);
        self.add_guessed_demands(exports);
    }

    /// Makes one demand of all names that the same clients look up in the same way.
    fn add_observed_demands(&mut self, exports: &[Export]) {
        let lookups = || exports.iter().flat_map(|export| &export.lookups);
        let direct = SortedSet::from_iter(
            lookups().filter(|lookup| !lookup.is_for_dns).map(|lookup| lookup.name),
        );
        let mut by_name: SortedMap<_, SortedMap<Ipv4Addr, SimDuration>> = SortedMap::new();
        // Queries from a DNS server represent its clients, unless clients were seen looking up the
        // name themselves.
        for lookup in
            lookups().filter(|lookup| !lookup.is_for_dns || !direct.contains(&lookup.name))
        {
            let client = self.primary_address(lookup.client);
            let is_other = |own: NetbiosName| own.base() != lookup.name.base();
            let host = self.machines.get(&client);
            if host.is_some_and(|host| host.has_netbios() && host.computer.is_none_or(is_other)) {
                let intervals = LOOKUP_INTERVALS_MINS.map(SimDuration::from_mins).into_iter();
                let nearest = intervals
                    .min_by_key(|interval| interval.nanos().abs_diff(lookup.every.nanos()));
                let interval = nearest.expect("there are intervals to choose from");
                let Applications { likely, other } = if self.must_bypass_dns(lookup) {
                    Applications { likely: Some("netbios"), other: None }
                } else {
                    self.unix_applications(lookup)
                };
                let pattern =
                    LookupPattern { interval, application: likely, other_application: other };
                by_name.entry((pattern, lookup.name)).or_default().insert(client, lookup.every);
            }
        }
        let mut alike: SortedMap<_, (Vec<_>, SortedSet<_>)> = SortedMap::new();
        for ((pattern, name), clients) in by_name {
            let (names, gaps) =
                alike.entry((Vec::from_iter(clients.keys().copied()), pattern)).or_default();
            names.push(name);
            gaps.extend(clients.into_values());
        }
        let demands = alike.into_iter().map(|((hosts, pattern), (names, gaps))| {
            let LookupPattern { interval, application, other_application } = pattern;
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
        self.demands = sorted_by_key(demands, |demand| std::cmp::Reverse(demand.hosts.len()));
    }

    /// Guesses the lookups that the sources do not show.
    fn add_guessed_demands(&mut self, exports: &[Export]) {
        let lookups = || exports.iter().flat_map(|export| &export.lookups);
        let lacks_wins = self.live_servers().next().is_some()
            && !lookups().any(|lookup| lookup.asks_wins || lookup.needs_wins);
        // A name cache (which has line numbers) shows only ten minutes of one client's lookups.
        let has_only_caches = lookups().all(|lookup| lookup.at.has_line());
        if self.demands.is_empty() || lacks_wins || has_only_caches {
            self.guess_demand(|_, _| true);
            let what = if self.demands.is_empty() {
                "no lookups are simulated because no source contains names to look up"
            } else {
                "lookups: all clients look up a few likely names"
            };
            self.findings.guesses.insert(0, format!("{what}. Add a capture that contains lookups"));
        } else if self.has_database {
            // A capture shows neither the clients of other servers nor clients that were idle while
            // it ran.
            let shown = self.observed_clients(exports);
            self.guess_demand(|address, host| host.owner.is_some() && !shown.contains(address));
        }
    }

    /// Returns the primary addresses of the hosts that appear in a capture or have a known lookup.
    fn observed_clients(&self, exports: &[Export]) -> SortedSet<Ipv4Addr> {
        let mut observed = SortedSet::new();
        for export in exports {
            if export.format == Export::CAPTURE {
                let addresses = export.clients.iter().flat_map(|client| &client.addresses);
                observed.extend(addresses.map(|&(address, _)| self.primary_address(address)));
            }
            observed
                .extend(export.lookups.iter().map(|lookup| self.primary_address(lookup.client)));
        }
        observed
    }

    /// Adds a guessed workload for the hosts selected by `is_unknown`, whose real lookups are not
    /// known.
    fn guess_demand(&mut self, is_unknown: impl Fn(&Ipv4Addr, &ImportedHost) -> bool) {
        let domains =
            self.hosts_in_default_scope().filter_map(|(_, host)| host.controlled_domain());
        let mut domains = Vec::from_iter(SortedSet::from_iter(domains));
        let servers = self.infrastructure();
        // Domain membership is unknown. If DNS lists domain controllers, prefer those domains.
        let is_in_dns = |name: &NetbiosName| {
            let mut listing =
                self.zones.iter().filter(|(_, zone)| zone.records.contains_key(CONTROLLERS));
            listing.any(|(zone, _)| zone.split('.').next() == Some(&self.dns_label(name)))
        };
        if domains.iter().any(is_in_dns) {
            domains.retain(is_in_dns);
        }
        domains.truncate(GUESSED_MAX);
        let is_listed = self.zones.values().any(|zone| zone.records.contains_key(CONTROLLERS));
        // If it is unknown whether DNS lists the controllers, only hosts that may predate Windows
        // 2000 look them up.
        let of_domains =
            (domains, is_listed || self.dns_servers.is_empty(), is_listed.then_some("locator"));
        for (names, is_for_all, application) in [(self.likely_names(), true, None), of_domains] {
            let asks = |host: &ImportedHost| {
                (is_for_all || host.is_before_2000() || host.has_suffix(Suffix::MESSENGER))
                    && names
                        .iter()
                        .any(|name| host.computer.is_none_or(|own| own.base() != name.base()))
            };
            let clients = self.hosts_in_default_scope().filter(|(address, host)| {
                !servers.contains(address) && is_unknown(address, host) && asks(host)
            });
            let hosts = Vec::from_iter(clients.map(|(&address, _)| address));
            if !hosts.is_empty() {
                self.demands.push(ImportedDemand {
                    hosts,
                    names,
                    interval: LONGEST_INTERVAL,
                    application,
                    other_application: None,
                    observed_intervals: None,
                });
            }
        }
    }

    fn hosts_in_default_scope(&self) -> impl Iterator<Item = (&Ipv4Addr, &ImportedHost)> {
        self.machines.iter().filter(|(address, host)| {
            self.options_at(**address).netbios != Some(false) && host.scope.is_none()
        })
    }

    /// Returns the names that clients probably look up: static mappings, and hosts that look like
    /// servers.
    fn likely_names(&self) -> Vec<NetbiosName> {
        let statics = self.servers.values().flat_map(|server| &server.statics);
        let statics = statics.filter(|record| !record.is_group() && record.scope.is_none());
        // Sort by address, so that renaming the hosts does not change the selection.
        let mut statics = sorted_by_key(statics, |record| {
            let suffix = record.name.suffix();
            let address = record.addresses.first().copied();
            (Suffix::OF_COMPUTER.contains(&suffix), suffix != Suffix::SERVER, address, record.name)
        });
        let mut bases = SortedSet::new();
        statics.retain(|record| bases.insert(record.name.with_suffix(Suffix::SERVER)));
        let stem = |id: &str| id.trim_end_matches(|c: char| c.is_ascii_digit()).to_string();
        let alike =
            SortedMap::counted(self.hosts_in_default_scope().map(|(_, host)| stem(&host.id)));
        let servers = self.infrastructure();
        let sharing =
            self.hosts_in_default_scope().filter(|(_, host)| host.has_suffix(Suffix::SERVER));
        let sharing = sorted_by_key(sharing, |(address, host)| {
            (!host.is_server, host.is_leased(), alike[&stem(&host.id)], servers.contains(address))
        });
        let sharing =
            sharing.iter().filter_map(|(_, host)| Some(host.computer?.with_suffix(Suffix::SERVER)));
        let names = statics
            .iter()
            .map(|record| record.name)
            .take(GUESSED_MAX)
            .chain(sharing.take(GUESSED_MAX));
        Vec::from_iter(SortedSet::from_iter(names))
    }
}
