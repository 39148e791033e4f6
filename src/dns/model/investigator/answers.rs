//! Explains lookups that returned a wrong or outdated answer, or the right one too slowly.

use super::case::{Blame, Case, zone_key};
use super::lookup::Lookup;
use super::path::{End, Trail};
use crate::model::history::Query;
use crate::model::keywords::resolver_key;
use crate::model::resolver_config::ResolverKeys;
use crate::model::zones::ZoneKeys;
use crate::{CallerKind, DnsName, QueryStep, ResolverProfile};
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;
use winstorm_base::figures::abbreviate_list;
use winstorm_language::document::{quoted, quoted_list};
use winstorm_language::tables::HostKeys;
use winstorm_netbios::nbt::model::questions::{ReusedAddress, WrongAddress};
use winstorm_scenario::HostProfile;
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::CauseKind;
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_wire::name_calls::LookupOutcome;

/// The shortest timeout of any resolver. A query that takes this long has waited for a server.
const SLOW: SimDuration = SimDuration::from_secs(1);

impl Case<'_, '_> {
    /// Reports that the client's cache has an answer for `name` that the servers no longer give.
    pub(super) fn cached_answer(&mut self, lookup: &Lookup<'_>, name: &DnsName, trail: &Trail) {
        let client = lookup.client;
        let is_negative = lookup.failed.found.is_empty();
        let entry = lookup.resolver.cache.entry(name, lookup.attempt.started);
        let until = entry.map_or(String::new(), |(until, _)| format!(" until {}", clock(*until)));
        let profile = &lookup.resolver.config.profile;
        let (code, what, key, life) = if is_negative {
            (
                "dns.negative-cache",
                "a negative response".into(),
                resolver_key(ResolverProfile::NEGATIVE_CACHE_LIFE),
                profile.negative_cache_life,
            )
        } else {
            (
                "dns.cached-answer",
                abbreviate_list(&lookup.failed.found),
                resolver_key(ResolverProfile::CACHE_LIFE),
                profile.cache_life,
            )
        };
        let summary = format!(
            "{} has cached {what} for {name}{until}, so it did not ask {} for the current record.",
            self.inquiry.name(client),
            self.inquiry.name(trail.server)
        );
        let ttl = self
            .zone_of(trail.server, &trail.name)
            .map(|index| self.set(trail.server, &zone_key(index, ZoneKeys::TTL), "0s"));
        let blame =
            Blame::key(key).by_default(&quoted(&life.to_exact_string())).wanted("0s".to_string());
        self.blame(client, code, summary, blame.or(ttl));
    }

    /// Explains a wrong answer from Samba's name cache. Returns `false` if it came from elsewhere.
    fn smb_cache(&mut self, lookup: &Lookup<'_>) -> bool {
        let Lookup { client, failed, attempt, resolver, .. } = *lookup;
        let is_hit = attempt.caller == CallerKind::Smb
            && failed.method == LookupOutcome::Cache
            && attempt.queries.is_empty();
        if !is_hit {
            return false;
        }
        let Some(entry) = resolver.smb_cache.0.get(&failed.name) else {
            return false;
        };
        // The cache is not to blame while its source gives the same answer.
        let is_source_wrong = match entry.source {
            LookupOutcome::Wins | LookupOutcome::Broadcast => {
                self.wrong_in_netbios(lookup, entry.source)
            }
            _ => self.wrong_in_dns(lookup),
        };
        if is_source_wrong {
            return true;
        }
        let life = resolver.config.profile.smb_cache_life;
        let summary = format!(
            "File sharing on {} found {} for {} by {}, and keeps that answer in its name cache for \
             {life} whatever its TTL, until {}.",
            self.inquiry.name(client),
            abbreviate_list(&entry.addresses),
            failed.name.text(),
            entry.source.description(),
            clock(entry.expires)
        );
        let blame = Blame::resolver(ResolverProfile::SMB_CACHE_LIFE)
            .by_default(&quoted(&life.to_exact_string()));
        self.blame(client, "dns.smb-cache", summary, blame.wanted("0s".to_string()));
        true
    }

    /// Reports why the NetBIOS method `source` gives the wrong answer of `lookup`. Returns `false`
    /// if it no longer does.
    fn wrong_in_netbios(&mut self, lookup: &Lookup<'_>, source: LookupOutcome) -> bool {
        let Some(&address) = lookup.failed.found.first() else { return false };
        let question =
            WrongAddress { client: lookup.client, name: lookup.netbios_name(), source, address };
        self.inquiry.ask(&question).is_some()
    }

    /// Reports why DNS gives the wrong answer that `lookup` took from Samba's name cache. Returns
    /// `false` if it no longer does.
    fn wrong_in_dns(&mut self, lookup: &Lookup<'_>) -> bool {
        let Some(label) = &lookup.label else { return false };
        let started = lookup.attempt.started;
        for name in lookup.resolver.candidates(label) {
            let query =
                Query { name, started, step: QueryStep::Cached, step_at: started, preferred: None };
            if let Some(Trail { end: End::Record(addresses), .. }) = self.trail(lookup, &query)
                && addresses == lookup.failed.found
            {
                self.wrong_query(lookup, &query);
                return true;
            }
        }
        false
    }

    /// Reports that `query` went past the client's first server, which has a better answer than the
    /// alternate server gave along `trail`. Returns `false` if that is not so.
    pub(super) fn alternate_server(
        &mut self,
        lookup: &Lookup<'_>,
        query: &Query,
        trail: &Trail,
    ) -> bool {
        let QueryStep::Answered(responder, _) = query.step else { return false };
        let life = lookup.resolver.config.profile.server_priority_life;
        let first = lookup.resolver.servers().first().filter(|&&first| first != responder);
        let first = first.and_then(|&address| self.server_at(address));
        let Some(first) = first.filter(|&server| self.world.host(server).is_up()) else {
            return false;
        };
        let end = self.follow(first, &query.name, query.started).end;
        if life.is_zero() || end == trail.end || !matches!(end, End::Record(_) | End::Wins) {
            return false;
        }
        let client = lookup.client;
        let key = &resolver_key(ResolverProfile::SERVER_PRIORITY_LIFE);
        // The query may be the very one that has made the alternate server preferred.
        let preferred = query.preferred.filter(|preferred| preferred.address == responder);
        let since = preferred.map_or(query.step_at, |preferred| preferred.since);
        let is_known =
            self.plan.group_of(client).profile == HostProfile::Xp || self.is_set(client, key);
        let source = if is_known { "KB 320760" } else { "assumed from Windows XP, KB 320760" };
        let first = self.inquiry.name(first);
        let summary = format!(
            "{} asked its alternate DNS server {} for {}, which only {first} resolves correctly. \
             The alternate answered in place of {first} at {}, and stays preferred for {life} \
             ({source}).",
            self.inquiry.name(client),
            self.names_at(&[responder]),
            query.name,
            clock(since)
        );
        let blame = Blame::resolver(ResolverKeys::SERVERS)
            .wanted(quoted_list([first]))
            .or(self.set(client, key, "0s"));
        self.blame(client, "dns.alternate-server", summary, blame);
        if query.preferred.is_none() {
            // This query did try the first server, whose silence has a cause of its own.
            self.silent_server(
                client,
                lookup.resolver.servers()[0],
                &query.name,
                lookup.period(query),
            );
        }
        true
    }

    /// Explains a lookup that returned a wrong address.
    pub(super) fn wrong(&mut self, lookup: &Lookup<'_>) {
        if !self.smb_cache(lookup) {
            self.wrong_source(lookup);
        }
        self.inquiry.ask(&ReusedAddress(lookup.failed.clone()));
    }

    /// Explains why the source that answered has a wrong address.
    fn wrong_source(&mut self, lookup: &Lookup<'_>) {
        let client = lookup.client;
        let who = self.inquiry.name(lookup.client);
        let failed = lookup.failed;
        let name = failed.name.text();
        let found = abbreviate_list(&failed.found);
        let is_cached = |query: &&Query| {
            let entry = lookup.resolver.cache.entry(&query.name, lookup.attempt.started);
            query.step == QueryStep::Cached
                && entry.is_none_or(|(_, answer)| answer.addresses == failed.found)
        };
        match (failed.method, lookup.attempt.queries.last()) {
            (LookupOutcome::Number, _) => {
                let summary = format!(
                    "The name {name} consists only of digits, so socket programs on {who} read \
                     it as the address {found}."
                );
                let owner = lookup
                    .label
                    .as_ref()
                    .and_then(|label| self.owner(label))
                    .map_or(client, |owner| owner.host);
                self.blame(
                    owner,
                    "dns.numeric-name",
                    summary,
                    Blame::key(HostKeys::COMPUTER).wanted(quoted(&format!("N{name}"))),
                );
            }
            (LookupOutcome::HostsFile, _) => {
                let label = lookup.label.as_ref();
                let right = label.and_then(|label| self.owner(label)).map(|owner| owner.address);
                let line = |(entry, address): (&DnsName, &Ipv4Addr)| match right {
                    Some(right) if Some(entry) == label => format!("{right} {entry}"),
                    _ => format!("{address} {entry}"),
                };
                let lines = quoted_list(lookup.resolver.config.hosts_file.iter().map(line));
                let instead = match right {
                    Some(right) if !failed.found.contains(&right) => format!(" instead of {right}"),
                    _ => String::new(),
                };
                let summary = format!(
                    "The hosts file of {who} maps {name} to {found}{instead}, and takes \
                     precedence over the servers."
                );
                self.blame(
                    client,
                    "dns.hosts-file",
                    summary,
                    Blame::resolver(ResolverKeys::HOSTS_FILE).wanted(lines),
                );
            }
            (LookupOutcome::Dns, Some(query)) => self.wrong_query(lookup, query),
            (LookupOutcome::Cache, Some(query)) if is_cached(&query) => {
                self.wrong_query(lookup, query)
            }
            (LookupOutcome::Llmnr | LookupOutcome::Mdns, _) => {
                let summary = format!(
                    "{} has the computer name {name} too, and answered the link-local query of \
                     {who}.",
                    self.names_at(&failed.found)
                );
                if let Some(host) = self.host_at(failed.found[0])
                    && failed.result == LookupResult::Wrong
                {
                    self.blame(host, "dns.duplicate-name", summary, Blame::key(HostKeys::COMPUTER));
                }
            }
            // On a Samba host, NetBT keeps no trace of the answer.
            (LookupOutcome::Broadcast, _)
                if self.plan.group_of(client).profile == HostProfile::Samba =>
            {
                self.wrong_in_netbios(lookup, LookupOutcome::Broadcast);
            }
            _ => self.ask_netbios(lookup),
        }
    }

    fn wrong_query(&mut self, lookup: &Lookup<'_>, query: &Query) {
        let Some(trail) = self.walk(lookup, query) else { return };
        if self.alternate_server(lookup, query, &trail) {
            return;
        }
        let client = lookup.client;
        let found = &lookup.failed.found;
        let right = self.owner(&trail.name).map(|owner| owner.address);
        let is_outdated = match &trail.end {
            End::Record(now) => now != found && right.is_none_or(|right| now.contains(&right)),
            _ => true,
        };
        let shadowed = self.own_name(&query.name).filter(|own| {
            *own != query.name && trail.alias.is_none() && self.find_record(own).is_some()
        });
        if is_outdated && query.step == QueryStep::Cached {
            self.cached_answer(lookup, &query.name, &trail);
        } else if let Some((server, until)) = trail.cached
            && is_outdated
        {
            let (from, key) = match trail.end {
                End::Wins => ("WINS", ZoneKeys::WINS_CACHE),
                _ => (self.inquiry.name(trail.server), ZoneKeys::TTL),
            };
            let summary = format!(
                "{} has cached {} for {} from {from} until {}.",
                self.inquiry.name(server),
                abbreviate_list(found),
                trail.name,
                clock(until)
            );
            let fix = self
                .zone_of(trail.server, &trail.name)
                .map(|index| self.set(trail.server, &zone_key(index, key), "0s"));
            let cause = self.inquiry.stopped(server, CauseKind::Timer, "dns.server-cache", summary);
            cause.candidates.extend(fix.map(|fix| vec![fix]));
        } else if let End::Record(now) = &trail.end {
            self.wrong_record(&trail, now);
            if let Some(own) = shadowed {
                let summary = format!(
                    "{} finds {} before it tries {own}, the name of the intended host.",
                    self.inquiry.name(client),
                    query.name
                );
                let search = quoted_list(
                    own.parent().into_iter().chain(lookup.resolver.suffixes().to_vec()),
                );
                self.blame(
                    client,
                    "dns.suffix-order",
                    summary,
                    Blame::resolver(ResolverKeys::SEARCH).wanted(search),
                );
            }
        } else if trail.end == End::Wins {
            self.failed_wins_lookup(trail.server, &trail.name);
        }
    }

    /// Explains why a lookup that found the right address took long.
    pub(super) fn slow(&mut self, lookup: &Lookup<'_>) {
        let is_slow = |query: &&Query| {
            let (_, ended) = lookup.period(query);
            ended.since(query.started) >= SLOW
        };
        let by_dns = lookup.failed.method == LookupOutcome::Dns;
        if let Some(query) = lookup.attempt.queries.iter().find(is_slow) {
            let preferred = query.preferred.map(|preferred| preferred.address);
            let first = preferred.or(lookup.resolver.servers().first().copied());
            let first = first.and_then(|address| self.server_at(address));
            let by_first =
                self.responder(lookup, query).is_some_and(|(server, _)| Some(server) == first);
            // The walk also reports the hops of the query, whichever server has responded.
            let trail = self.walk(lookup, query);
            let is_explained = by_first
                && trail.is_some_and(|trail| self.delayed_upstream(&trail, lookup.period(query)));
            if !is_explained {
                self.silent_servers(lookup, query);
            }
        } else if lookup.attempt.ended.since(lookup.attempt.started) >= SLOW
            && lookup.uses_netbios()
        {
            self.ask_netbios(lookup);
            if !by_dns && !lookup.attempt.queries.is_empty() {
                self.dns_failure(lookup);
            }
        }
    }
}
