//! Follows a query from the client's server through aliases and forwarders to the zone that answers
//! it, and explains servers that do not respond.
//!
//! The history does not record the path of a query. `follow` reconstructs it from the zones as they
//! are at the time of the inquiry, and uses the history only to tell which forwarder responded. A
//! `Trail` therefore ends at the current answer, which may differ from the one the client got.
//! `follow` reports nothing, so callers can use it to compare queries.

use super::case::{Blame, Case, zone_key};
use crate::host::server::SERVICE;
use crate::keys::keywords::{resolver_key, server_key};
use crate::keys::resolver_config::ResolverKeys;
use crate::keys::zones::{ContentKeys, ServerKeys, ZoneKeys};
use crate::machines::message::DnsStatus;
use crate::machines::name::DnsName;
use crate::machines::ports::PORT;
use crate::machines::server::{DnsServerEvent, Source};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_language::document::quoted_list;
use winstorm_netbios::history::nbt::questions::MissingRecord;
use winstorm_netbios::host::operations::NetbiosHostExt;
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_scenario::{CrashedService, Port, Unreachable};
use winstorm_sim::HostId;
use winstorm_wire::{ScopeId, name_service};

/// The number of aliases and forwarders after which a path counts as a loop.
const HOPS_MAX: usize = 16;

/// The path of a query through the servers.
pub(super) struct Trail {
    /// The last server on the path.
    pub server: HostId,
    /// The name that the last server was asked for, after aliases.
    pub name: DnsName,
    pub end: End,
    /// The first alias on the path.
    pub alias: Option<Alias>,
    /// The first cache on the path that answered. The trail continues to the answer's source.
    pub cached: Option<CacheHit>,
    /// The first forwarder that was passed over in favor of a later one.
    skipped: Option<Forwarder>,
    /// The last forwarder that has responded, but whose response was lost or late.
    unheard: Option<Forwarder>,
    /// The hops that worked.
    pub hops: Vec<Hop>,
}

/// An alias record on a server.
pub(super) struct Alias {
    pub server: HostId,
    /// The name of the record, not its target.
    pub name: DnsName,
}

/// An answer that a server took from its cache.
#[derive(Copy, Clone)]
pub(super) struct CacheHit {
    pub server: HostId,
    pub expires: SimTime,
    pub is_negative: bool,
}

/// An address to which a server forwards queries.
#[derive(Copy, Clone)]
struct Forwarder {
    from: HostId,
    to: Ipv4Addr,
}

/// An alias or forwarder that a server followed, in the form in which it is reported.
pub(super) struct Hop {
    pub server: HostId,
    pub code: &'static str,
    pub description: String,
}

/// How a name has come to be looked up on a server.
#[derive(Copy, Clone, PartialEq)]
enum Arrival {
    FromClient,
    AliasTarget,
    ForwardedBy(HostId),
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
        let mut trail = Trail {
            server,
            name: name.clone(),
            end: End::Loop,
            alias: None,
            cached: None,
            skipped: None,
            unheard: None,
            hops: Vec::new(),
        };
        let mut arrival = Arrival::FromClient;
        // Every iteration either returns or adds a hop.
        while trail.hops.len() < HOPS_MAX {
            let server = trail.server;
            let name = trail.name.clone();
            let machine = self.server(server);
            let who = self.inquiry.name(server);
            // An entry with less than its full TTL left at `since` was cached before the query.
            if let Some((until, answer)) = machine.cache.entry(&name, since)
                && until.since(since).secs() < answer.ttl.into()
            {
                let is_negative = answer.addresses.is_empty();
                trail.cached.get_or_insert(CacheHit { server, expires: *until, is_negative });
                // The servers further on were asked at an earlier time.
                since = SimTime::ZERO;
            }
            let end = match machine.config.find(&name, arrival == Arrival::AliasTarget) {
                Source::Local(answer) if answer.addresses.is_empty() => End::Missing,
                Source::Local(answer) => End::Record(answer.addresses),
                Source::Wins(_) => End::Wins,
                Source::Alias(to) => {
                    let description = format!("{who} has {name} as an alias of {to}");
                    trail.hops.push(Hop { server, code: "dns.alias-followed", description });
                    trail.alias.get_or_insert(Alias { server, name });
                    trail.name = to.clone();
                    arrival = Arrival::AliasTarget;
                    continue;
                }
                Source::Forwarders(forwarders) => {
                    let mut forwarders = forwarders.to_vec();
                    // A query is not forwarded back to the server that it came from.
                    if let Arrival::ForwardedBy(sender) = arrival {
                        forwarders.retain(|&address| self.host_at(address) != Some(sender));
                    }
                    let Some(&first) = forwarders.first() else {
                        return Trail { end: End::NoZone, ..trail };
                    };
                    let Some(next) = self.responding_forwarder(&forwarders, &name, since) else {
                        return Trail { end: End::Silent(first), ..trail };
                    };
                    if self.host_at(first) != Some(next) {
                        trail.skipped.get_or_insert(Forwarder { from: server, to: first });
                    } else if self.history.heard.get(&(server, first, name.clone())) < Some(&since)
                    {
                        trail.unheard = Some(Forwarder { from: server, to: first });
                    }
                    let description =
                        format!("{who} forwards {name} to {}", self.inquiry.name(next));
                    trail.hops.push(Hop { server, code: "dns.forwarded", description });
                    trail.server = next;
                    arrival = Arrival::ForwardedBy(server);
                    continue;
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
        forwarders: &[Ipv4Addr],
        name: &DnsName,
        since: SimTime,
    ) -> Option<HostId> {
        let answers = forwarders.iter().filter_map(|&address| {
            let host = self.server_at(address)?;
            let &(at, status) = self.history.answers.get(&(host, name.clone()))?;
            (at >= since).then_some((host, status))
        });
        // `false` sorts first, and the earliest forwarder in the list wins a tie.
        answers.min_by_key(|&(_, status)| status == DnsStatus::Failed).map(|(host, _)| host)
    }

    /// Explains why the DNS server at `to`, which `from` has in its setting `key`, could not be
    /// reached. Returns `false` if the server is running and the network has no explanation.
    ///
    /// Callers rely on `to` being the address of a DNS server whenever the result is `false`.
    pub(super) fn unreachable_server(
        &mut self,
        from: HostId,
        key: &str,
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
        self.ask_after(&context, &Unreachable { from, to, port: Port::Udp(PORT), since, until })
            || self.ask_after(&context, &CrashedService::new(host, SERVICE, (since, until)))
    }

    /// Explains why `client` got no usable response for `name` from the server at `to`.
    pub(super) fn silent_server(
        &mut self,
        client: HostId,
        to: Ipv4Addr,
        name: &DnsName,
        period: (SimTime, SimTime),
    ) {
        if self.unreachable_server(client, &resolver_key(ResolverKeys::SERVERS), to, name, period) {
            return;
        }
        let server = self.server_at(to).expect("an address without a server is a cause");
        let (since, _) = period;
        let trail = self.follow(server, name, since);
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
        let (since, _) = period;
        let latest_wins = self.history.wins.get(&(server, name.clone()));
        let has_wins_answered = latest_wins
            .is_some_and(|&(at, event)| at >= since && event != DnsServerEvent::WinsSilent);
        // A dead end takes precedence over a skipped forwarder, which the query got past.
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
            (_, Some(Forwarder { from, to })) => self.silent_forwarder(from, to, name, period),
            (End::Wins, _) if trail.cached.is_none() && !has_wins_answered => {
                self.failed_wins_lookup(server, name);
            }
            _ => return self.lost_response(trail, period),
        }
        true
    }

    /// Explains a trail on which a forwarder's response did not arrive, and returns whether it is one.
    pub(super) fn lost_response(&mut self, trail: &Trail, period: (SimTime, SimTime)) -> bool {
        let Some(Forwarder { from, to }) = trail.unheard else { return false };
        self.silent_forwarder(from, to, &trail.name, period);
        true
    }

    fn silent_forwarder(
        &mut self,
        server: HostId,
        to: Ipv4Addr,
        name: &DnsName,
        period: (SimTime, SimTime),
    ) {
        if !self.unreachable_server(server, &self.forwarders_key(server, name), to, name, period) {
            let who = self.inquiry.name(server);
            let whom = self.names_at(&[to]);
            let summary =
                format!("{who} forwards {name} to {whom}, but got no valid response in time.");
            self.event(server, "dns.forwarder-silent", summary);
        }
    }

    /// Returns the key of the forwarders that `server` uses for `name`.
    pub(super) fn forwarders_key(&self, server: HostId, name: &DnsName) -> String {
        let zones = self.server(server).config.zones.iter().enumerate();
        // The most specific zone applies.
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
            let alternative = wanted.as_ref().map(|servers| self.set(server, &key, servers));
            let blame = Blame::key(self.forwarders_key(first, name)).wanted(wanted).or(alternative);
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
        let has_other_servers =
            self.resolver(client).is_some_and(|resolver| resolver.servers().len() > 1);
        let remark = if has_other_servers {
            " A negative response is final, so no other server is asked."
        } else {
            ""
        };
        let summary = format!(
            "{who}, which {} asks, has no zone {domain} and no forwarder{holder}.{remark}",
            self.inquiry.name(client)
        );
        let key = resolver_key(ResolverKeys::SERVERS);
        let alternative = wanted.as_ref().map(|servers| self.set(client, &key, servers));
        let blame = Blame::server(ServerKeys::FORWARDERS).wanted(wanted).or(alternative);
        self.blame(server, "dns.no-forwarder", summary, blame);
    }

    /// Returns the index of the zone that asks WINS for `name`.
    fn wins_zone(&self, server: HostId, name: &DnsName) -> usize {
        self.zone_of(server, name).expect("only a zone asks WINS")
    }

    /// Returns `true` if the first running WINS server of the zone has an active record of `name`.
    pub(super) fn is_in_wins(&self, server: HostId, name: &DnsName) -> bool {
        let zone = &self.server(server).config.zones[self.wins_zone(server, name)];
        let mut addresses = zone.wins.servers.iter();
        let running = addresses.find_map(|&address| self.world.host(self.host_at(address)?).wins());
        let Some((wins, name)) = running.zip(self.netbios_name(name)) else { return false };
        wins.core().names.get(&name, &ScopeId::none()).is_some_and(|record| record.is_active())
    }

    /// Returns a sentence that says that the zone of `name` asks WINS.
    fn describe_wins_lookup(&self, server: HostId, name: &DnsName) -> String {
        let index = self.wins_zone(server, name);
        let zone = &self.server(server).config.zones[index].name;
        let who = self.inquiry.name(server);
        let was_found = self.history.found_in_wins.contains(&(server, name.clone()));
        let asks = if was_found { "got it from WINS earlier" } else { "asks WINS for it" };
        let label = name.first_label().as_str().to_uppercase();
        format!("The zone {zone} on {who} has no record of {label} and {asks}.")
    }

    /// Reports that a zone depends on WINS for `name`.
    pub(super) fn used_wins_lookup(&mut self, server: HostId, name: &DnsName) {
        let index = self.wins_zone(server, name);
        let summary = self.describe_wins_lookup(server, name);
        let blame =
            Blame::key(zone_key(index, ContentKeys::WINS)).or(self.add_record(server, name));
        self.blame(server, "dns.wins-lookup", summary, blame);
    }

    /// Explains why the zone's latest WINS lookup of `name` returned no address, or a wrong one.
    ///
    /// The causes are tried along the way of the request: the zone's list of WINS servers, the
    /// network, and the WINS database. If none applies, the outcome itself is reported.
    pub(super) fn failed_wins_lookup(&mut self, server: HostId, name: &DnsName) {
        let index = self.wins_zone(server, name);
        let context = self.describe_wins_lookup(server, name);
        let lookup = &self.server(server).config.zones[index].wins;
        let (Some(&to), Some(netbios)) = (lookup.servers.first(), self.netbios_name(name)) else {
            return self.used_wins_lookup(server, name);
        };
        let may_run_wins = |host: &HostId| {
            self.plan.wins_of(*host).is_some() || self.plan.failover_set_of(*host).is_some()
        };
        let hosts = Vec::from_iter(
            lookup.servers.iter().filter_map(|&address| self.host_at(address)).filter(may_run_wins),
        );
        let running = hosts.iter().find(|host| self.world.host(**host).wins().is_some());
        let whom = self.names_at(&lookup.servers);
        let record_fix = self.add_record(server, name);
        let Some(&wins) = running.or(hosts.first()) else {
            let summary = format!("{context} It asks {whom}, which is not a WINS server.");
            let wanted = quoted_list(self.plan.wins_servers().map(|host| self.inquiry.name(host)));
            let blame =
                Blame::key(zone_key(index, ContentKeys::WINS)).wanted(wanted).or(record_fix);
            return self.blame(server, "dns.not-a-wins-server", summary, blame);
        };
        let latest = self.history.wins.get(&(server, name.clone())).copied();
        let (until, event) = latest.unwrap_or((self.inquiry.at, DnsServerEvent::WinsSilent));
        // The DNS server waits for each WINS server in turn.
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
            return cause.candidates.extend(record_fix.map(|fix| vec![fix]));
        }
        let (code, why, blame) = match event {
            DnsServerEvent::WinsAnswered(answer) => {
                let answer = answer.map_or("no address".into(), |address| address.to_string());
                (
                    "dns.wins-answer",
                    format!("{whom} returned {answer}"),
                    Blame::key(zone_key(index, ContentKeys::WINS)),
                )
            }
            _ => {
                let why = format!("{whom} did not respond within {}", lookup.timeout);
                let blame =
                    Blame::key(zone_key(index, ZoneKeys::WINS_TIMEOUT)).wanted("10s".to_string());
                ("dns.wins-timeout", why, blame)
            }
        };
        self.blame(server, code, format!("{context} {why}."), blame.or(record_fix));
    }
}
