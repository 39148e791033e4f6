//! Explains lookups that returned a wrong or outdated answer, or the right one too slowly.
//!
//! A wrong answer is traced from the client outwards: Samba's name cache, the choice of server, the
//! resolver's cache, a server's cache, and finally the record or WINS. A cache is not blamed while
//! the record behind it gives the same wrong answer, because expiry would not help.
//!
//! The methods that return `bool` report a cause if they return `true`.

use super::case::{Blame, Case, zone_key};
use super::lookup::Lookup;
use super::path::{CacheHit, End, Trail};
use crate::history::recorder::Query;
use crate::keys::keywords::{resolver_key, server_key};
use crate::keys::resolver_config::ResolverKeys;
use crate::keys::zones::{ServerKeys, ZoneKeys};
use crate::machines::client::{CallerKind, QueryStep, ResolverProfile};
use crate::machines::name::DnsName;
use crate::machines::server::{DnsServerEvent, DnsSoftware};
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;
use winstorm_base::figures::abbreviate_list;
use winstorm_language::document::{quoted, quoted_key, quoted_list};
use winstorm_language::tables::HostKeys;
use winstorm_netbios::history::nbt::questions::{
    CachedVirtualAddress, ReusedAddress, WrongAddress,
};
use winstorm_scenario::HostProfile;
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::CauseKind;
use winstorm_sim::HostId;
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
        if let Some((name, &address)) = self.netbios_name(name).zip(lookup.failed.found.first())
            && let Some(cause) = self.inquiry.ask(&CachedVirtualAddress { name, address })
        {
            cause.summary = format!("{summary} {}", cause.summary);
            return;
        }
        let ttl_key = if is_negative { ZoneKeys::NEGATIVE_TTL } else { ZoneKeys::TTL };
        let ttl_fix = self.no_caching_fix(trail, ttl_key);
        let blame =
            Blame::key(key).by_default(&quoted(&life.to_exact_string())).wanted("0s".to_string());
        self.blame(client, code, summary, blame.or(ttl_fix));
    }

    /// Returns the override that sets the lifetime `key` of the zone at the end of `trail` to zero.
    /// A record's own time to live takes the place of the zone's `ttl`.
    fn no_caching_fix(&self, trail: &Trail, key: &str) -> Option<String> {
        let index = self.zone_of(trail.server, &trail.name)?;
        let zone = &self.server(trail.server).config.zones[index];
        let key = if key == ZoneKeys::TTL && zone.record_ttls.contains_key(&trail.name) {
            let name = trail.name.as_str();
            let label = name.strip_suffix(&format!(".{}", zone.name)).unwrap_or(name);
            format!("{}.{}", ZoneKeys::RECORD_TTLS, quoted_key(label))
        } else {
            key.to_string()
        };
        Some(self.set(trail.server, &zone_key(index, &key), "0s"))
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
        // The lookup sent no query, so the ones that may have filled the cache are reconstructed.
        for name in lookup.resolver.candidates(label) {
            let query =
                Query { name, started, step: QueryStep::Cached, step_at: started, preferred: None };
            if let Some(Trail { end: End::Record(addresses), .. }) = self.trail(lookup, &query)
                && are_same(&addresses, &lookup.failed.found)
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
        let Some(&first_address) = lookup.resolver.servers().first() else { return false };
        let Some(first) = self.server_at(first_address) else { return false };
        if first_address == responder || !self.world.host(first).is_up() {
            return false;
        }
        let mut end = self.follow(first, &query.name, query.started).end;
        // The first server did not get the query, so its forwarder has had nothing to respond to.
        if let End::Silent(forwarder) = end
            && let Some(next) = self.server_at(forwarder)
            && self.world.host(next).is_up()
        {
            end = self.follow(next, &query.name, query.started).end;
        }
        let has_better_answer = end != trail.end && matches!(end, End::Record(_) | End::Wins);
        if life.is_zero() || !has_better_answer {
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
            self.silent_server(client, first_address, &query.name, lookup.period(query));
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
        let failed = lookup.failed;
        let is_samba = self.plan.group_of(lookup.client).profile == HostProfile::Samba;
        // `LookupOutcome::Cache` does not tell the resolver's cache from that of NetBT.
        let is_from_dns_cache = |query: &Query| {
            let entry = lookup.resolver.cache.entry(&query.name, lookup.attempt.started);
            query.step == QueryStep::Cached
                && entry.is_none_or(|(_, answer)| are_same(&answer.addresses, &failed.found))
        };
        match (failed.method, lookup.attempt.queries.last()) {
            (LookupOutcome::Number, _) => self.numeric_name(lookup),
            (LookupOutcome::HostsFile, _) => self.wrong_hosts_file(lookup),
            (LookupOutcome::Dns, Some(query)) => self.wrong_query(lookup, query),
            (LookupOutcome::Cache, Some(query)) if is_from_dns_cache(query) => {
                self.wrong_query(lookup, query)
            }
            // Only the owner of a name answers these queries.
            (LookupOutcome::Llmnr | LookupOutcome::Mdns, _) => {}
            // On a Samba host, NetBT keeps no trace of the answer.
            (LookupOutcome::Broadcast, _) if is_samba => {
                self.wrong_in_netbios(lookup, LookupOutcome::Broadcast);
            }
            _ => self.ask_netbios(lookup),
        }
    }

    /// Reports that the name was read as an address.
    fn numeric_name(&mut self, lookup: &Lookup<'_>) {
        let name = lookup.failed.name.text();
        let summary = format!(
            "The name {name} consists only of digits, so socket programs on {} read it as the \
             address {}.",
            self.inquiry.name(lookup.client),
            abbreviate_list(&lookup.failed.found)
        );
        let owner = lookup.label.as_ref().and_then(|label| self.owner(label));
        let host = owner.map_or(lookup.client, |owner| owner.host);
        let blame = Blame::key(HostKeys::COMPUTER).wanted(quoted(&format!("N{name}")));
        self.blame(host, "dns.numeric-name", summary, blame);
    }

    /// Reports a wrong line in the client's hosts file, and suggests the corrected file.
    fn wrong_hosts_file(&mut self, lookup: &Lookup<'_>) {
        let Lookup { client, failed, resolver, .. } = *lookup;
        let label = lookup.label.as_ref();
        let right = label.and_then(|label| self.owner(label)).map(|owner| owner.address);
        let corrected_line = |(entry, address): (&DnsName, &Ipv4Addr)| match right {
            Some(right) if Some(entry) == label => format!("{right} {entry}"),
            _ => format!("{address} {entry}"),
        };
        let lines = quoted_list(resolver.config.hosts_file.iter().map(corrected_line));
        let instead = match right {
            Some(right) if !failed.found.contains(&right) => format!(" instead of {right}"),
            _ => String::new(),
        };
        let summary = format!(
            "The hosts file of {} maps {} to {}{instead}, and takes precedence over the servers.",
            self.inquiry.name(client),
            failed.name.text(),
            abbreviate_list(&failed.found)
        );
        let blame = Blame::resolver(ResolverKeys::HOSTS_FILE).wanted(lines);
        self.blame(client, "dns.hosts-file", summary, blame);
    }

    /// Explains why `query` returned a wrong address.
    fn wrong_query(&mut self, lookup: &Lookup<'_>, query: &Query) {
        let Some(trail) = self.walk(lookup, query) else { return };
        if self.alternate_server(lookup, query, &trail) {
            return;
        }
        let found = &lookup.failed.found;
        let right = self.owner(&trail.name).map(|owner| owner.address);
        // An answer is merely outdated if the record has since been corrected, or there is none.
        let is_outdated = match &trail.end {
            End::Record(current) => {
                !are_same(current, found) && right.is_none_or(|right| current.contains(&right))
            }
            _ => true,
        };
        if is_outdated && query.step == QueryStep::Cached {
            self.cached_answer(lookup, &query.name, &trail);
        } else if is_outdated && let Some(hit) = trail.cached {
            self.server_cache(hit, found, &trail);
        } else if let End::Record(current) = &trail.end {
            self.wrong_record(&trail, current);
            if trail.alias.is_none() {
                self.shadowed_name(lookup, query);
            }
        } else if trail.end == End::Wins {
            self.failed_wins_lookup(trail.server, &trail.name);
        }
    }

    /// Reports that a server on `trail` answered with outdated `addresses` from its cache.
    fn server_cache(&mut self, hit: CacheHit, addresses: &[Ipv4Addr], trail: &Trail) {
        let (from, key) = match trail.end {
            End::Wins => ("WINS", ZoneKeys::WINS_CACHE),
            _ => (self.inquiry.name(trail.server), ZoneKeys::TTL),
        };
        let summary = format!(
            "{} has cached {} for {} from {from} until {}.",
            self.inquiry.name(hit.server),
            abbreviate_list(addresses),
            trail.name,
            clock(hit.expires)
        );
        let fix = self.no_caching_fix(trail, key);
        let cause = self.inquiry.stopped(hit.server, CauseKind::Timer, "dns.server-cache", summary);
        cause.candidates.extend(fix.map(|fix| vec![fix]));
    }

    /// Reports that `responder`, or a server behind it, has cached a negative response to `query`
    /// although the name exists by now. Returns `false` if that is not so.
    pub(super) fn negative_server_cache(
        &mut self,
        lookup: &Lookup<'_>,
        query: &Query,
        responder: HostId,
    ) -> bool {
        // Even if the client's own cache has answered, what counts is what the servers hold now.
        let trail = self.follow(responder, &query.name, query.started);
        let Some(CacheHit { server, expires, is_negative: true }) = trail.cached else {
            return false;
        };
        let exists = match trail.end {
            End::Record(_) => true,
            End::Wins => self.is_in_wins(trail.server, &trail.name),
            _ => false,
        };
        if !exists {
            return false;
        }

        let mut summary = format!(
            "{} has cached a negative response for {} until {}, so it does not ask {} again.",
            self.inquiry.name(server),
            query.name,
            clock(expires),
            self.inquiry.name(trail.server)
        );
        let key = server_key(ServerKeys::NEGATIVE_CACHE_LIFE);
        if self.server(server).config.software == DnsSoftware::Windows && !self.is_set(server, &key)
        {
            summary += " The cache of a Windows DNS server was not measured.";
        }
        let ttl_fix = self.no_caching_fix(&trail, ZoneKeys::NEGATIVE_TTL);
        let fixes = ttl_fix.into_iter().chain([self.set(server, &key, "0s")]);
        let cause = self.inquiry.stopped(server, CauseKind::Timer, "dns.negative-cache", summary);
        cause.candidates.extend(fixes.map(|fix| vec![fix]));
        if query.step == QueryStep::Cached {
            self.cached_answer(lookup, &query.name, &trail);
        }
        // A silent WINS server may be the origin of the response, and may still be out of reach.
        let latest = self.history.wins.get(&(trail.server, trail.name.clone()));
        if trail.end == End::Wins && matches!(latest, Some((_, DnsServerEvent::WinsSilent))) {
            self.failed_wins_lookup(trail.server, &trail.name);
        }
        true
    }

    /// Reports that the intended host has a record with another suffix than `query`, if it has.
    fn shadowed_name(&mut self, lookup: &Lookup<'_>, query: &Query) {
        let Some(intended) = self.own_name(&query.name) else { return };
        if intended == query.name || self.find_record(&intended).is_none() {
            return;
        }
        let summary = format!(
            "{} finds {} before it tries {intended}, the name of the intended host.",
            self.inquiry.name(lookup.client),
            query.name
        );
        let search = intended.parent().into_iter().chain(lookup.resolver.suffixes().to_vec());
        let blame = Blame::resolver(ResolverKeys::SEARCH).wanted(quoted_list(search));
        self.blame(lookup.client, "dns.suffix-order", summary, blame);
    }

    /// Explains why a lookup that found the right address took long.
    pub(super) fn slow(&mut self, lookup: &Lookup<'_>) {
        let is_slow = |query: &&Query| {
            let (_, ended) = lookup.period(query);
            ended.since(query.started) >= SLOW
        };
        let by_dns = lookup.failed.method == LookupOutcome::Dns;
        if let Some(query) = lookup.attempt.queries.iter().find(is_slow) {
            self.slow_query(lookup, query);
        } else if lookup.attempt.ended.since(lookup.attempt.started) >= SLOW
            && lookup.uses_netbios()
        {
            // No query was slow, so the time went to NetBIOS. A failure of DNS is a second cause.
            self.ask_netbios(lookup);
            if !by_dns && !lookup.attempt.queries.is_empty() {
                self.dns_failure(lookup);
            }
        }
    }

    /// Explains a slow query: the server that was asked first either had to wait or was silent.
    fn slow_query(&mut self, lookup: &Lookup<'_>, query: &Query) {
        let preferred = query.preferred.map(|preferred| preferred.address);
        let first_address = preferred.or(lookup.resolver.servers().first().copied());
        let first = first_address.and_then(|address| self.server_at(address));
        // The walk also reports the hops of the query, whichever server has responded.
        if let Some(trail) = self.walk(lookup, query)
            && let Some(responder) = self.responder(lookup, query)
            && Some(responder.server) == first
            && self.delayed_upstream(&trail, lookup.period(query))
        {
            return;
        }
        self.silent_servers(lookup, query);
    }
}

/// Returns `true` if two answers have the same addresses. Servers and caches vary their order.
fn are_same(one: &[Ipv4Addr], other: &[Ipv4Addr]) -> bool {
    one.len() == other.len() && one.iter().all(|address| other.contains(address))
}
