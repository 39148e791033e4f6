//! Follows a query from the client's server through aliases and forwarders to the zone that answers
//! it, and explains servers that do not respond.

use super::case::{Blame, Case, zone_key};
use crate::model::keywords::{resolver_key, server_key};
use crate::model::resolver_config::ResolverKeys;
use crate::model::server::{DnsService, SERVICE};
use crate::model::zones::{ContentKeys, ServerKeys, ZoneKeys};
use crate::server::Source;
use crate::{DnsName, DnsServerEvent, DnsStatus, PORT};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_language::document::quoted_list;
use winstorm_netbios::nameserver::model::operations::NetbiosHostExt;
use winstorm_netbios::nbt::model::questions::MissingRecord;
use winstorm_netbios::wins::model::plan::WinsPlanExt;
use winstorm_scenario::{CrashedService, Port, Unreachable};
use winstorm_sim::{HostId, Service};
use winstorm_wire::name_service;

/// The number of aliases and forwarders after which a path counts as a loop.
const HOPS_MAX: usize = 16;

/// The path of a query through the servers.
pub(super) struct Trail {
    /// The last server on the path.
    pub server: HostId,
    /// The name that the last server was asked for, after aliases.
    pub name: DnsName,
    pub end: End,
    /// The server with the first alias on the path, and the name of that alias.
    pub alias: Option<(HostId, DnsName)>,
    /// The server that answered from its cache, and the time at which the entry expires.
    pub cached: Option<(HostId, SimTime)>,
    /// The first server whose preferred forwarder did not respond, and that forwarder.
    pub skipped: Option<(HostId, Ipv4Addr)>,
    /// The hops that worked, each with its server, code and description.
    pub hops: Vec<(HostId, &'static str, String)>,
}

/// The place where a [`Trail`] ends.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum End {
    /// The server has a record with these addresses.
    Record(Vec<Ipv4Addr>),
    /// The server's zone has no record.
    Missing,
    /// The server's zone has no record and asks WINS.
    Wins,
    /// The server has neither a zone nor a forwarder for the name.
    NoZone,
    /// No forwarder responded. The field is the first one.
    Silent(Ipv4Addr),
    /// Aliases or forwarders form a loop.
    Loop,
}

impl Case<'_, '_> {
    /// Follows a query for `name` that reached `server` at `since`.
    pub(super) fn follow(&self, server: HostId, name: &DnsName, mut since: SimTime) -> Trail {
        let (alias, cached, skipped, hops) = Default::default();
        let name = name.clone();
        let end = End::Loop;
        let mut trail = Trail { server, name, end, alias, cached, skipped, hops };
        let mut previous = None;
        let mut is_target = false;
        while trail.hops.len() < HOPS_MAX {
            let server = trail.server;
            let name = trail.name.clone();
            let machine = self.server(server);
            let who = self.inquiry.name(server);
            if let Some((until, answer)) = machine.cache.entry(&name, self.inquiry.at)
                && until.since(since).secs() < answer.ttl.into()
            {
                trail.cached.get_or_insert((server, *until));
                since = SimTime::ZERO;
            }
            let end = match machine.config.find(&name, is_target) {
                Source::Local(answer) if answer.addresses.is_empty() => End::Missing,
                Source::Local(answer) => End::Record(answer.addresses),
                Source::Wins(_) => End::Wins,
                Source::Alias(to) => {
                    trail.hops.push((
                        server,
                        "dns.alias-followed",
                        format!("{who} has {name} as an alias of {to}"),
                    ));
                    trail.alias.get_or_insert((server, name));
                    trail.name = to.clone();
                    previous = None;
                    is_target = true;
                    continue;
                }
                Source::Forwarders(all) => {
                    let is_eligible = |address: &Ipv4Addr| {
                        previous.is_none() || self.host_at(*address) != previous
                    };
                    let all = Vec::from_iter(all.iter().copied().filter(is_eligible));
                    match (all.first(), self.responding_forwarder(&all, &name, since)) {
                        (None, _) => End::NoZone,
                        (Some(&first), None) => End::Silent(first),
                        (Some(&first), Some(next)) => {
                            if self.host_at(first) != Some(next) {
                                trail.skipped.get_or_insert((server, first));
                            }
                            let hop =
                                format!("{who} forwards {name} to {}", self.inquiry.name(next));
                            trail.hops.push((server, "dns.forwarded", hop));
                            trail.server = next;
                            previous = Some(server);
                            is_target = false;
                            continue;
                        }
                    }
                }
            };
            return Trail { end, ..trail };
        }
        trail
    }

    /// Returns the forwarder that has answered for `name` since `since`, preferring a final answer
    /// to a server failure.
    fn responding_forwarder(
        &self,
        all: &[Ipv4Addr],
        name: &DnsName,
        since: SimTime,
    ) -> Option<HostId> {
        let answers = all.iter().filter_map(|&address| {
            let host = self.server_at(address)?;
            let &(at, status) = self.history.answers.get(&(host, name.clone()))?;
            (at >= since).then_some((host, status))
        });
        answers.min_by_key(|&(_, status)| status == DnsStatus::Failed).map(|(host, _)| host)
    }

    /// Explains why the DNS server at `to`, which `from` has in its setting `key`, could not be
    /// reached. Returns `false` if the server is running and the network has no explanation.
    pub(super) fn unreachable_server(
        &mut self,
        (from, key): (HostId, &str),
        to: Ipv4Addr,
        name: &DnsName,
        (since, until): (SimTime, SimTime),
    ) -> bool {
        let who = self.inquiry.name(from);
        let server = self.names_at(&[to]);
        let Some(host) = self.server_at(to) else {
            let why = match self.host_at(to) {
                Some(_) => "which is not a DNS server",
                None => "but no host has that address",
            };
            let summary = format!("{who} sends DNS requests to {server}, {why}.");
            let blame = Blame::key(key).wanted(self.server_for(name));
            self.blame(from, "dns.not-a-server", summary, blame);
            return true;
        };
        let context = format!("{who} got no response from its DNS server {server}.");
        if self.ask_after(&context, &Unreachable { from, to, port: Port::Udp(PORT), since, until })
            || self.ask_after(&context, &CrashedService::new(host, SERVICE, (since, until)))
        {
            return true;
        }
        let machine = self.world.host(host);
        let is_running = machine.is_up()
            && machine.service::<DnsService>().is_some_and(|service| service.listens_on(PORT));
        if !is_running {
            self.event(
                host,
                "dns.service-stopped",
                format!("{context} The DNS service there is not running."),
            );
        }
        !is_running
    }

    /// Explains why `client` got no usable response for `name` from the server at `to`.
    pub(super) fn silent_server(
        &mut self,
        client: HostId,
        to: Ipv4Addr,
        name: &DnsName,
        period: (SimTime, SimTime),
    ) {
        if self.unreachable_server((client, &resolver_key(ResolverKeys::SERVERS)), to, name, period)
        {
            return;
        }
        let server = self.server_at(to).expect("an address without a server is a cause");
        let trail = self.follow(server, name, period.0);
        if !self.delayed_upstream(&trail, period) {
            let who = self.inquiry.name(client);
            let whom = self.inquiry.name(server);
            let summary = format!("{who} got no response in time from its DNS server {whom}.");
            self.event(server, "dns.no-response", summary);
        }
    }

    /// Explains a trail on which a forwarder or WINS server did not respond, that is a loop, or
    /// that ends in a zone that is not loaded. Returns `false` for any other trail.
    pub(super) fn delayed_upstream(&mut self, trail: &Trail, period: (SimTime, SimTime)) -> bool {
        if self.rejected_zone(trail) {
            return true;
        }
        let &Trail { server, ref name, .. } = trail;
        let wins = self.history.wins.get(&(server, name.clone()));
        let has_answer =
            |&(at, event): &(SimTime, _)| at >= period.0 && event != DnsServerEvent::WinsSilent;
        match (&trail.end, trail.skipped) {
            (&End::Silent(to), _) => self.silent_forwarder(server, to, name, period),
            (End::Loop, _) => {
                let summary = format!(
                    "The aliases or forwarders for {name} form a loop that passes through {}.",
                    self.inquiry.name(server)
                );
                let key = trail.alias.as_ref().and_then(|_| self.record_key(server, name));
                let blame = Blame::key(key.unwrap_or_else(|| self.forwarders_key(server, name)));
                self.blame(server, "dns.loop", summary, blame);
            }
            (_, Some((from, to))) => self.silent_forwarder(from, to, name, period),
            (End::Wins, _) if trail.cached.is_none() && !wins.is_some_and(has_answer) => {
                self.failed_wins_lookup(server, name);
            }
            _ => return false,
        }
        true
    }

    fn silent_forwarder(
        &mut self,
        server: HostId,
        to: Ipv4Addr,
        name: &DnsName,
        period: (SimTime, SimTime),
    ) {
        if !self.unreachable_server((server, &self.forwarders_key(server, name)), to, name, period)
        {
            let who = self.inquiry.name(server);
            let whom = self.names_at(&[to]);
            let summary =
                format!("{who} forwards {name} to {whom}, which did not respond in time.");
            self.event(server, "dns.forwarder-silent", summary);
        }
    }

    /// Returns the key of the forwarders that `server` uses for `name`.
    pub(super) fn forwarders_key(&self, server: HostId, name: &DnsName) -> String {
        let zones = self.server(server).config.zones.iter().enumerate();
        let zone = zones
            .filter(|(_, zone)| name.is_in(&zone.name))
            .max_by_key(|(_, zone)| zone.name.as_str().len());
        match zone {
            Some((index, _)) => zone_key(index, ZoneKeys::FORWARDERS),
            None => server_key(ServerKeys::FORWARDERS),
        }
    }

    /// Explains a trail from `first`, a server of `client`, that ends with [`End::NoZone`].
    pub(super) fn no_zone(&mut self, client: HostId, first: HostId, trail: &Trail) {
        let &Trail { server, ref name, .. } = trail;
        let who = self.inquiry.name(server);
        let domain = name.parent().unwrap_or(name.clone());
        let holder = self.find_record(name).map(|(holder, _)| self.inquiry.name(holder));
        let holder =
            holder.map_or(String::new(), |holder| format!("; {holder} has the record of {name}"));
        let wanted = self.server_for(name);
        if server != first {
            let summary = format!(
                "{} forwards {name} to {who}, which has no zone {domain} and no further \
                 forwarder{holder}.",
                self.inquiry.name(first)
            );
            let key = server_key(ServerKeys::FORWARDERS);
            let other = wanted.as_ref().map(|servers| self.set(server, &key, servers));
            let blame = Blame::key(self.forwarders_key(first, name)).wanted(wanted).or(other);
            return self.blame(first, "dns.wrong-forwarder", summary, blame);
        }
        if wanted.is_none() {
            let summary = format!(
                "{} queries {name}, but no DNS server has the zone {domain}.",
                self.inquiry.name(client)
            );
            let zones = self.server(server).config.zones.iter();
            let suffixes = zones.map(|zone| &zone.name);
            let search =
                self.set(client, &resolver_key(ResolverKeys::SEARCH), &quoted_list(suffixes));
            return self.blame(
                server,
                "dns.no-zone",
                summary,
                Blame::server(ServerKeys::ZONES).or(search),
            );
        }
        let has_more = self.resolver(client).is_some_and(|resolver| resolver.servers().len() > 1);
        let more = if has_more {
            " A negative response is final, so no other server is asked."
        } else {
            ""
        };
        let summary = format!(
            "{who}, which {} asks, has no zone {domain} and no forwarder{holder}.{more}",
            self.inquiry.name(client)
        );
        let key = resolver_key(ResolverKeys::SERVERS);
        let other = wanted.as_ref().map(|servers| self.set(client, &key, servers));
        let blame = Blame::server(ServerKeys::FORWARDERS).wanted(wanted).or(other);
        self.blame(server, "dns.no-forwarder", summary, blame);
    }

    /// Returns the index of the zone of `name`, and a sentence that says that it asks WINS.
    fn describe_wins_lookup(&self, server: HostId, name: &DnsName) -> (usize, String) {
        let index = self.zone_of(server, name).expect("only a zone asks WINS");
        let zone = &self.server(server).config.zones[index].name;
        let who = self.inquiry.name(server);
        let was_found = self.history.found_in_wins.contains(&(server, name.clone()));
        let asks = if was_found { "got it from WINS earlier" } else { "asks WINS for it" };
        let label = name.first_label().as_str().to_uppercase();
        (index, format!("The zone {zone} on {who} has no record of {label} and {asks}."))
    }

    /// Reports that a zone depends on WINS for `name`.
    pub(super) fn used_wins_lookup(&mut self, server: HostId, name: &DnsName) {
        let (index, summary) = self.describe_wins_lookup(server, name);
        let blame =
            Blame::key(zone_key(index, ContentKeys::WINS)).or(self.add_record(server, name));
        self.blame(server, "dns.wins-lookup", summary, blame);
    }

    /// Explains why the zone's latest WINS lookup of `name` returned no address, or a wrong one.
    pub(super) fn failed_wins_lookup(&mut self, server: HostId, name: &DnsName) {
        let (index, context) = self.describe_wins_lookup(server, name);
        let lookup = &self.server(server).config.zones[index].wins;
        let (Some(&to), Some(netbios)) = (lookup.servers.first(), self.netbios_name(name)) else {
            return self.used_wins_lookup(server, name);
        };
        let is_wins = |host: &HostId| {
            self.plan.wins_of(*host).is_some() || self.plan.failover_set_of(*host).is_some()
        };
        let hosts = Vec::from_iter(
            lookup.servers.iter().filter_map(|&address| self.host_at(address)).filter(is_wins),
        );
        let running = hosts.iter().find(|host| self.world.host(**host).wins().is_some());
        let whom = self.names_at(&lookup.servers);
        let record = self.add_record(server, name);
        let Some(&wins) = running.or(hosts.first()) else {
            let summary = format!("{context} It asks {whom}, which is not a WINS server.");
            let wanted = quoted_list(self.plan.wins_servers().map(|host| self.inquiry.name(host)));
            let blame = Blame::key(zone_key(index, ContentKeys::WINS)).wanted(wanted).or(record);
            return self.blame(server, "dns.not-a-wins-server", summary, blame);
        };
        let latest = self.history.wins.get(&(server, name.clone())).copied();
        let (until, event) = latest.unwrap_or((self.inquiry.at, DnsServerEvent::WinsSilent));
        let waited = lookup.timeout * lookup.servers.len() as u64;
        let since = SimTime(until.0.saturating_sub(waited.0));
        let port = Port::Udp(name_service::PORT);
        let unreachable = Unreachable { from: server, to, port, since, until };
        if event == DnsServerEvent::WinsSilent && self.ask_after(&context, &unreachable) {
            return;
        }
        let cause = self.inquiry.ask(&MissingRecord { server: wins, name: netbios });
        if let Some(cause) = cause {
            cause.summary = format!("{context} {}", cause.summary);
            return cause.candidates.extend(record.map(|fix| vec![fix]));
        }
        let (code, why, blame) = match event {
            DnsServerEvent::WinsAnswered(found) => {
                let found = found.map_or("no address".into(), |address| address.to_string());
                (
                    "dns.wins-answer",
                    format!("{whom} returned {found}"),
                    Blame::key(zone_key(index, ContentKeys::WINS)),
                )
            }
            _ if running.is_none() => {
                let why = format!("The WINS service on {whom} is not running");
                ("dns.wins-stopped", why, Blame::key(zone_key(index, ContentKeys::WINS)))
            }
            _ => {
                let why = format!("{whom} did not respond within {}", lookup.timeout);
                let blame =
                    Blame::key(zone_key(index, ZoneKeys::WINS_TIMEOUT)).wanted("10s".to_string());
                ("dns.wins-timeout", why, blame)
            }
        };
        self.blame(server, code, format!("{context} {why}."), blame.or(record));
    }
}
