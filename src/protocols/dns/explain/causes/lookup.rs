//! Follows a lookup through the client's resolver, and decides which of its methods should have
//! found the name.
//!
//! `explain_lookup` passes wrong and slow answers on to `answers`. A lookup that found nothing has
//! failed in every method, although few were meant to work. `not_found` therefore gathers
//! `Evidence` of what the scenario relies on, ranks the methods by it, and lets each report its
//! cause. The causes appear in that order.
//!
//! Methods that take `&self` only decide. Those that take `&mut self` report, even if they also
//! return a value, so their order matters: a reported hop becomes part of the next cause's path.

use super::case::{Blame, Case, Owner};
use super::path::{End, Trail};
use crate::history::recorder::{Attempt, Query};
use crate::keys::keywords::{DnsHostKeys, resolver_key};
use crate::keys::plan::DnsPlanExt;
use crate::keys::resolver_config::ResolverKeys;
use crate::machines::client::{
    CallerKind, NameSource, QueryStep, ResolverConfig, ResolverProfile, ResolverState,
};
use crate::machines::message::DnsStatus;
use crate::machines::name::DnsName;
use crate::machines::ports::{LLMNR_PORT, MDNS_PORT};
use crate::machines::server::DnsServerEvent;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::{quoted, quoted_list};
use winstorm_netbios::history::nbt::details::Success;
use winstorm_netbios::history::nbt::questions::{UnresolvedName, latest_success};
use winstorm_netbios::host::operations::NetbiosHostExt;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::CauseKind;
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::{
    FailedLookup, HostUnavailable, MissingAddress, MissingName, Port, Unreachable,
};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupOutcome;

/// The resolution order that is suggested if the configured one omits a method.
const SUGGESTED_ORDER: [&str; 3] = ["hosts", "dns", "netbios"];

/// A lookup under investigation.
pub(super) struct Lookup<'l> {
    pub client: HostId,
    pub failed: &'l FailedLookup,
    pub attempt: &'l Attempt,
    pub resolver: &'l ResolverState,
    /// The name in DNS form, or `None` if it is not valid in DNS.
    pub label: Option<DnsName>,
    /// The sources that the calling program uses, in order.
    sources: Vec<NameSource>,
}

/// A way to find a name that has an explanation of its own.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Method {
    Dns,
    /// WINS, broadcasts and LMHOSTS.
    Netbios,
    /// LLMNR and mDNS.
    LinkLocal,
}

/// The signs of which methods were meant to find a name.
struct Evidence {
    /// The scenario has a DNS server.
    dns_exists: bool,
    client_has_dns_server: bool,
    /// Some DNS server has a record of the name, with any suffix or in GlobalNames.
    is_in_dns: bool,
    /// A query reached a zone that asks WINS for the name.
    zone_asks_wins: bool,
    /// The client has NetBT, and the scenario has a WINS server.
    could_use_wins: bool,
    client_has_wins_server: bool,
    /// The client has NetBT, and either an LMHOSTS file or the owner within reach of a broadcast.
    could_do_without_wins: bool,
    has_owner: bool,
    owner_is_neighbor: bool,
    owner_registers_in_dns: bool,
}

impl Evidence {
    /// Returns the methods whose failure needs an explanation, the most important one first.
    fn ranked_methods(&self, lookup: &Lookup<'_>) -> Vec<Method> {
        let uses_dns = lookup.sources.contains(&NameSource::Dns);
        let is_without_dns = !self.dns_exists && !self.client_has_dns_server;
        let expects_netbios = self.could_use_wins || self.could_do_without_wins || is_without_dns;
        let expects_dns = self.is_in_dns
            || self.zone_asks_wins
            || (self.owner_registers_in_dns && self.client_has_dns_server);
        let expects_link_local = self.has_owner
            && !self.client_has_dns_server
            && !self.is_in_dns
            && (self.owner_is_neighbor || !self.could_use_wins);

        let mut methods = Vec::new();
        if !expects_netbios || (uses_dns && expects_dns) {
            if expects_link_local {
                methods.push(Method::LinkLocal);
            }
            methods.push(Method::Dns);
            // After a DNS cause, NetBIOS is a second cause only for a client that relies on WINS.
            if lookup.uses_netbios() && self.client_has_wins_server {
                methods.push(Method::Netbios);
            }
        } else {
            methods.push(Method::Netbios);
            if self.is_in_dns || (self.client_has_dns_server && uses_dns) {
                methods.push(Method::Dns);
            }
            if expects_link_local {
                methods.push(Method::LinkLocal);
            }
        }
        methods
    }
}

/// A resolver setting that kept the client from sending the right query.
struct Misconfiguration {
    code: &'static str,
    /// A phrase that can follow the client's name.
    why: String,
    blame: Blame,
}

/// The server that answered a query.
pub(super) struct Responder {
    pub server: HostId,
    /// The earliest time at which the server can have been asked.
    since: SimTime,
}

impl Lookup<'_> {
    /// Returns the method that gives answers from `source`, unless the calling program's resolution
    /// order omits it.
    fn method_of(&self, source: LookupOutcome) -> Option<Method> {
        match source {
            LookupOutcome::Dns if self.sources.contains(&NameSource::Dns) => Some(Method::Dns),
            LookupOutcome::Wins | LookupOutcome::Broadcast if self.uses_netbios() => {
                Some(Method::Netbios)
            }
            // `sources` lacks LLMNR once it has been switched off, so it cannot decide here.
            LookupOutcome::Llmnr | LookupOutcome::Mdns
                if matches!(self.attempt.caller, CallerKind::Sockets | CallerKind::Smb) =>
            {
                Some(Method::LinkLocal)
            }
            _ => None,
        }
    }

    pub(super) fn uses_netbios(&self) -> bool {
        let is_netbios = |source: &_| {
            matches!(source, NameSource::Netbios | NameSource::Wins | NameSource::Broadcast)
        };
        self.sources.iter().any(is_netbios)
    }

    /// Returns the name that the resolver passes to NetBT.
    pub(super) fn netbios_name(&self) -> NetbiosName {
        match self.attempt.caller {
            CallerKind::Sockets => {
                self.failed.name.with_suffix(self.resolver.config.profile.sockets_suffix)
            }
            _ => self.failed.name,
        }
    }

    /// Returns the key that sets the calling program's resolution order.
    fn order_key(&self) -> &'static str {
        let has_smb_order = self.resolver.config.profile.smb_order != [[NameSource::Sockets]];
        if self.attempt.caller == CallerKind::Smb && has_smb_order {
            ResolverKeys::SMB_ORDER
        } else {
            ResolverKeys::ORDER
        }
    }

    /// Returns the start and end of `query`. An unanswered query lasts until the lookup ends.
    pub(super) fn period(&self, query: &Query) -> (SimTime, SimTime) {
        (
            query.started,
            if query.step == QueryStep::Sent { self.attempt.ended } else { query.step_at },
        )
    }
}

impl Case<'_, '_> {
    /// Explains a lookup that found nothing, found a wrong address, or took too long.
    pub(super) fn explain_lookup(&mut self, failed: &FailedLookup) {
        let client = failed.client;
        let label: Option<DnsName> = failed.name.text_in(self.plan.code_page).parse().ok();
        let Some(resolver) = self.resolver(client) else {
            if failed.found.is_empty() {
                if let Some(label) = &label {
                    self.no_resolver(client, label);
                }
                if self.plan.wins_servers().next().is_none() {
                    self.inquiry.ask(&UnresolvedName { client, name: failed.name });
                }
            }
            return;
        };
        if self.report_unavailable(client) {
            return;
        }
        let Some(attempt) = self.history.attempt(client, failed.name) else {
            self.inquiry.ask(&UnresolvedName { client, name: failed.name });
            return;
        };
        let profile = &resolver.config.profile;
        let sources = match attempt.caller {
            CallerKind::Sockets | CallerKind::Smb => {
                profile.stages(attempt.caller == CallerKind::Smb).concat()
            }
            CallerKind::Locator if profile.locates_by_dns => {
                vec![NameSource::Dns, NameSource::Netbios]
            }
            CallerKind::Locator | CallerKind::Netbios => vec![NameSource::Netbios],
        };
        let lookup = Lookup { client, failed, attempt, resolver, label, sources };
        match failed.result {
            LookupResult::Right if self.inquiry.is_wanted => self.slow(&lookup),
            LookupResult::Right | LookupResult::ClientDown => {}
            LookupResult::Failed | LookupResult::RightlyAbsent => self.not_found(&lookup),
            LookupResult::Stale | LookupResult::Wrong | LookupResult::Ghost => self.wrong(&lookup),
        }
    }

    /// Reports why `host` is not on the network. Returns `false` if it is.
    fn report_unavailable(&mut self, host: HostId) -> bool {
        self.inquiry.ask(&HostUnavailable(host)).is_some()
            || self.inquiry.ask(&MissingAddress(host)).is_some()
    }

    /// Reports that `client` has no resolver, if DNS has a record with `label`.
    fn no_resolver(&mut self, client: HostId, label: &DnsName) {
        let Some((server, name)) = self.find_label(label) else { return };
        let who = self.inquiry.name(client);
        let holder = self.inquiry.name(server);
        let summary = format!(
            "{who} has no `dns` settings and uses only NetBIOS; {holder} has the record of {name}."
        );
        let wanted = name.parent().map(|domain| {
            format!("{{ servers = {}, domain = \"{domain}\" }}", quoted_list([holder]))
        });
        self.blame(client, "dns.no-resolver", summary, Blame::key(DnsHostKeys::DNS).wanted(wanted));
    }

    pub(super) fn ask_netbios(&mut self, lookup: &Lookup<'_>) {
        self.inquiry.ask(&UnresolvedName { client: lookup.client, name: lookup.netbios_name() });
    }

    /// Explains a lookup that every method failed to answer. Each method that the scenario relies
    /// on contributes a cause, beginning with the method that used to work, or else with the
    /// one on whose path a server has the name.
    fn not_found(&mut self, lookup: &Lookup<'_>) {
        let client = lookup.client;
        let name = lookup.failed.name;
        let is_computer = !name.suffix().is_domain_suffix();
        let label = if is_computer { lookup.label.as_ref() } else { None };
        let owner = label.and_then(|label| self.owner(label));
        let is_clustered = self.plan.virtual_server_named(&name).is_some();
        // No method can be blamed for a name that is offline.
        if is_clustered && self.inquiry.ask(&MissingName(name)).is_some() {
            return;
        }
        if let Some(owner) = owner
            && self.report_unavailable(owner.host)
        {
            return;
        }

        let mut methods = self.evidence(lookup, label, owner).ranked_methods(lookup);
        // The other methods failed before, too. What has changed is that this one has stopped.
        let success = latest_success(client, name, &self.inquiry.view);
        let former = success.and_then(|success| lookup.method_of(success.method));
        if let Some(former) = former {
            methods.retain(|&method| method != former);
            methods.insert(0, former);
        }

        for method in methods {
            match (method, owner) {
                (Method::Dns, _) => self.dns_failure(lookup),
                (Method::Netbios, _) => self.netbios_failure(lookup),
                (Method::LinkLocal, Some(owner)) => match success {
                    Some(success) if former == Some(method) => {
                        self.link_stopped(lookup, owner, success);
                    }
                    _ => self.link_failure(lookup, owner.host),
                },
                (Method::LinkLocal, None) => {}
            }
        }
    }

    /// Gathers the evidence about `lookup`. `label` is `None` unless a computer was looked up.
    fn evidence(
        &self,
        lookup: &Lookup<'_>,
        label: Option<&DnsName>,
        owner: Option<Owner>,
    ) -> Evidence {
        let client = lookup.client;
        let has_label =
            |label| self.find_label(label).is_some() || self.find_global(label).is_some();
        let has_record = |query: &Query| self.find_record(&query.name).is_some();
        let owner_is_neighbor = owner.is_some_and(|owner| self.are_neighbors(client, owner.host));
        let owner_resolver = owner.and_then(|owner| self.resolver(owner.host));
        let planned_nbt = self.plan.nbt_of(client);
        let running_nbt = self.world.host(client).nbt();
        Evidence {
            dns_exists: !self.servers().is_empty(),
            client_has_dns_server: !lookup.resolver.servers().is_empty(),
            is_in_dns: label.is_some_and(has_label)
                || lookup.attempt.queries.iter().any(has_record),
            zone_asks_wins: self.query_ending(lookup, End::Wins).is_some(),
            could_use_wins: planned_nbt.is_some() && self.plan.wins_servers().next().is_some(),
            client_has_wins_server: running_nbt.is_some_and(|nbt| nbt.current_server().is_some()),
            could_do_without_wins: planned_nbt
                .is_some_and(|nbt| nbt.lmhosts.is_some() || owner_is_neighbor),
            has_owner: owner.is_some(),
            owner_is_neighbor,
            owner_registers_in_dns: owner_resolver
                .is_some_and(|resolver| resolver.config.profile.register),
        }
    }

    fn are_neighbors(&self, one: HostId, other: HostId) -> bool {
        self.world.host(one).subnet() == self.world.host(other).subnet()
    }

    /// Explains why NetBIOS did not find the name.
    fn netbios_failure(&mut self, lookup: &Lookup<'_>) {
        if lookup.uses_netbios() {
            return self.ask_netbios(lookup);
        }
        let summary = format!(
            "{} does not use NetBIOS for this lookup, because its resolution order omits it.",
            self.inquiry.name(lookup.client)
        );
        let blame = Blame::resolver(lookup.order_key()).wanted(quoted_list(SUGGESTED_ORDER));
        self.blame(lookup.client, "dns.netbios-not-queried", summary, blame);
    }

    /// Explains why LLMNR or mDNS no longer finds `owner`, as it did in `success`.
    fn link_stopped(&mut self, lookup: &Lookup<'_>, owner: Owner, success: Success) {
        let client = lookup.client;
        let context = format!(
            "{} last found {} by {}, at {}.",
            self.inquiry.name(success.client),
            lookup.failed.name.text(),
            success.method.description(),
            clock(SimTime::ZERO + SimDuration::from_secs(success.at.since(SimTime::ZERO).secs()))
        );
        let is_llmnr = success.method == LookupOutcome::Llmnr;
        let port = Port::Udp(if is_llmnr { LLMNR_PORT } else { MDNS_PORT });
        let since = lookup.attempt.started;
        let until = lookup.attempt.ended;
        let question = Unreachable { from: client, to: owner.address, port, since, until };
        for host in [client, owner.host] {
            let is_on = |config: &ResolverConfig| config.profile.llmnr;
            // Only a step changes this setting during a run.
            let is_switched_off = self.plan.resolver_of(host).is_some_and(|config| is_on(config))
                && self.resolver(host).is_some_and(|resolver| !is_on(&resolver.config));
            if is_llmnr && is_switched_off {
                let who = self.inquiry.name(host);
                let summary = format!("{context} A step has switched LLMNR off on {who}.");
                return self.event(host, "dns.llmnr-off", summary);
            }
        }
        if self.are_neighbors(client, owner.host) {
            self.ask_after(&context, &question);
        } else {
            let whom = self.inquiry.name(owner.host);
            let summary = format!(
                "{context} Such queries end at the router, and {whom} no longer shares the \
                 client's subnet."
            );
            self.event(client, "dns.link-local-only", summary);
        }
    }

    /// Explains why neither LLMNR nor mDNS found `owner`, if the client can use them.
    fn link_failure(&mut self, lookup: &Lookup<'_>, owner: HostId) {
        let client = lookup.client;
        let is_neighbor = self.are_neighbors(client, owner);
        let who = self.inquiry.name(lookup.client);
        let whom = self.inquiry.name(owner);
        let asks = lookup
            .sources
            .iter()
            .any(|source| matches!(source, NameSource::Llmnr | NameSource::Mdns));
        let answers = self.resolver(owner).is_some_and(|resolver| resolver.config.profile.llmnr);
        let enable = || {
            Blame::resolver(ResolverProfile::LLMNR).by_default("false").wanted("true".to_string())
        };
        if asks && !is_neighbor {
            let summary = format!(
                "{who} has no DNS server, and its LLMNR and mDNS queries end at the router; \
                 {whom} is on another subnet."
            );
            self.blame(
                client,
                "dns.link-local-only",
                summary,
                Blame::resolver(ResolverKeys::SERVERS),
            );
        } else if asks && !answers {
            let summary =
                format!("{who} has no DNS server, and {whom} does not answer LLMNR queries.");
            self.blame(owner, "dns.llmnr-off", summary, enable());
        } else if !asks && is_neighbor && self.is_set(client, &resolver_key(ResolverProfile::LLMNR))
        {
            let summary = format!("{who} has no DNS server, and has LLMNR switched off.");
            self.blame(client, "dns.llmnr-off", summary, enable());
        }
    }

    /// Returns the server that answered `query`. For an answer from the client's cache, this is
    /// the server that last responded to the client.
    pub(super) fn responder(&self, lookup: &Lookup<'_>, query: &Query) -> Option<Responder> {
        let (address, since) = match query.step {
            QueryStep::Sent | QueryStep::Diverted(_) => return None,
            QueryStep::Cached => (self.history.responders[lookup.client.index()]?, SimTime::ZERO),
            QueryStep::Answered(address, _) => (address, query.started),
        };
        Some(Responder { server: self.server_at(address)?, since })
    }

    /// Follows `query` without reporting anything. Returns `None` if no server answered.
    pub(super) fn trail(&self, lookup: &Lookup<'_>, query: &Query) -> Option<Trail> {
        let Responder { server, since } = self.responder(lookup, query)?;
        Some(self.follow(server, &query.name, since))
    }

    /// Follows `query` and reports the hops that worked.
    pub(super) fn walk(&mut self, lookup: &Lookup<'_>, query: &Query) -> Option<Trail> {
        let server = self.responder(lookup, query)?.server;
        let hop = format!(
            "{} asked {} for {}",
            self.inquiry.name(lookup.client),
            self.inquiry.name(server),
            query.name
        );
        self.inquiry.passed(lookup.client, "dns.server-asked", hop);
        let trail = self.trail(lookup, query)?;
        for hop in &trail.hops {
            self.inquiry.passed(hop.server, hop.code, hop.description.clone());
        }
        Some(trail)
    }

    /// Explains why DNS did not find the name.
    pub(super) fn dns_failure(&mut self, lookup: &Lookup<'_>) {
        let is_locator = lookup.attempt.caller == CallerKind::Locator;
        let label = if is_locator { None } else { lookup.label.as_ref() };
        if let Some(query) = self.intended_query(lookup, label) {
            return self.failed_query(lookup, query);
        }
        // A record with a suffix that the client did not try puts the blame on the client.
        let elsewhere = label.and_then(|label| self.find_label(label));
        match self.query_ending(lookup, End::Missing).or(lookup.attempt.queries.first()) {
            Some(query) if elsewhere.is_none() => self.failed_query(lookup, query),
            _ => self.not_queried(lookup, elsewhere),
        }
    }

    /// Returns the query that was most likely meant to find the name.
    fn intended_query<'q>(
        &self,
        lookup: &'q Lookup<'_>,
        label: Option<&DnsName>,
    ) -> Option<&'q Query> {
        let queries = &lookup.attempt.queries;
        let owner_name = label.and_then(|label| self.own_name(label));
        let is_global = label.is_some_and(|label| self.find_global(label).is_some());
        let has_right_name = |query: &&Query| {
            self.find_record(&query.name).is_some() || owner_name.as_ref() == Some(&query.name)
        };
        let has_failed = |query: &&Query| {
            matches!(query.step, QueryStep::Sent | QueryStep::Answered(_, DnsStatus::Failed))
        };
        let follows_alias =
            |query: &&Query| self.trail(lookup, query).is_some_and(|trail| trail.alias.is_some());
        queries
            .iter()
            .find(has_right_name)
            .or_else(|| queries.iter().find(has_failed))
            .or_else(|| queries.iter().find(follows_alias))
            .or_else(|| self.query_ending(lookup, End::Wins))
            .or_else(|| if is_global { self.query_ending(lookup, End::Missing) } else { None })
    }

    /// Returns the first query whose trail through the servers ends with `end`.
    fn query_ending<'q>(&self, lookup: &'q Lookup<'_>, end: End) -> Option<&'q Query> {
        let mut queries = lookup.attempt.queries.iter();
        queries.find(|query| self.trail(lookup, query).is_some_and(|trail| trail.end == end))
    }

    /// Explains why the client did not ask DNS for the name that a server has, or for any name.
    fn not_queried(&mut self, lookup: &Lookup<'_>, record: Option<(HostId, &DnsName)>) {
        let client = lookup.client;
        let who = self.inquiry.name(lookup.client);
        let resolver = lookup.resolver;
        let record_note = record.map_or(String::new(), |(server, name)| {
            format!("; {} has {name}", self.inquiry.name(server))
        });
        if lookup.attempt.caller == CallerKind::Netbios || lookup.label.is_none() {
            let summary = format!(
                "{who} resolves {} only through NetBIOS, because the program or the name \
                 requires it{record_note}.",
                lookup.failed.name
            );
            self.inquiry.stopped(client, CauseKind::Setting, "dns.netbios-only", summary);
            return;
        }

        // The suggested server and suffix are those of the record, or else those of any zone.
        let record_zone = record.and_then(|(server, name)| Some((server, name.parent()?)));
        let (server, domain) = record_zone.or_else(|| self.first_zone()).unzip();
        let Misconfiguration { code, why, blame } = if !lookup.sources.contains(&NameSource::Dns) {
            self.dns_omitted(lookup)
        } else if resolver.servers().is_empty() {
            let blame = Blame::resolver(ResolverKeys::SERVERS)
                .wanted(server.map(|server| quoted_list([self.inquiry.name(server)])));
            Misconfiguration { code: "dns.no-server", why: "has no DNS server".into(), blame }
        } else if lookup.attempt.queries.is_empty() || resolver.suffixes().is_empty() {
            let why = "has no DNS suffix to append to a single-label name".into();
            let blame = Blame::resolver(ResolverKeys::DOMAIN)
                .wanted(domain.map(|name| quoted(name.as_str())));
            Misconfiguration { code: "dns.no-suffix", why, blame }
        } else {
            self.suffix_omitted(lookup, domain.as_ref())
        };
        self.blame(client, code, format!("{who} {why}{record_note}."), blame);
    }

    /// Returns the first server that has a zone, and the name of its first zone.
    fn first_zone(&self) -> Option<(HostId, DnsName)> {
        self.servers().into_iter().find_map(|server| {
            Some((server, self.server(server).config.zones.first()?.name.clone()))
        })
    }

    /// Returns the setting that keeps the calling program from using DNS.
    fn dns_omitted(&self, lookup: &Lookup<'_>) -> Misconfiguration {
        let order = Blame::resolver(lookup.order_key()).wanted(quoted_list(SUGGESTED_ORDER));
        let (purpose, blame) = match lookup.attempt.caller {
            CallerKind::Locator => {
                let blame = Blame::resolver(ResolverProfile::LOCATES_BY_DNS).by_default("false");
                ("to find domain controllers", blame.wanted("true".to_string()))
            }
            CallerKind::Smb => ("for file sharing", order.by_default(&quoted_list(["netbios"]))),
            _ => ("for socket programs", order),
        };
        let version = self.plan.group_of(lookup.client).profile;
        let why = format!("({version}) does not use DNS {purpose}");
        Misconfiguration { code: "dns.not-queried", why, blame }
    }

    /// Returns the setting that keeps the client from trying the suffix `domain`.
    fn suffix_omitted(&self, lookup: &Lookup<'_>, domain: Option<&DnsName>) -> Misconfiguration {
        let client = lookup.client;
        let config = &lookup.resolver.config;
        let suffixes = lookup.resolver.suffixes();
        let search = quoted_list(suffixes.iter().chain(domain));
        let tried = abbreviate_list(suffixes);
        if !config.search.is_empty() {
            let why = format!("tries only the suffixes in its search list ({tried})");
            let blame = Blame::resolver(ResolverKeys::SEARCH).wanted(search);
            return Misconfiguration { code: "dns.search-list", why, blame };
        }

        let search_fix = self.set(client, &resolver_key(ResolverKeys::SEARCH), &search);
        let static_domain = config.domain.as_ref();
        if let (Some(child), Some(parent)) = (static_domain, domain)
            && child.is_in(parent)
        {
            let devolution = config.profile.devolution.to_string();
            let why = format!(
                "tries only {tried}, because its devolution is limited to {devolution} levels"
            );
            let blame = Blame::resolver(ResolverProfile::DEVOLUTION)
                .by_default(&devolution)
                .wanted("255".to_string());
            return Misconfiguration { code: "dns.devolution", why, blame: blame.or(search_fix) };
        }

        let why = format!("has no search list and tries only the suffix {tried}");
        let domain = domain.map(|name| quoted(name.as_str()));
        // A static domain that has a zone is probably intended, and needs a search list.
        let blame = if static_domain.is_some_and(|name| self.server_for(name).is_some()) {
            let key = resolver_key(ResolverKeys::DOMAIN);
            let domain_fix = domain.map(|domain| self.set(client, &key, &domain));
            Blame::resolver(ResolverKeys::SEARCH).wanted(search).or(domain_fix)
        } else {
            Blame::resolver(ResolverKeys::DOMAIN).wanted(domain).or(search_fix)
        };
        Misconfiguration { code: "dns.other-suffix", why, blame }
    }

    /// Explains why `query` returned no address, by the place where its trail ends.
    fn failed_query(&mut self, lookup: &Lookup<'_>, query: &Query) {
        let client = lookup.client;
        let name = &query.name;
        let period = lookup.period(query);
        let Some((trail, responder)) = self.walk(lookup, query).zip(self.responder(lookup, query))
        else {
            return self.silent_servers(lookup, query);
        };
        if self.alternate_server(lookup, query, &trail)
            || self.negative_server_cache(lookup, query, responder.server)
        {
            return;
        }
        let was_cached = query.step == QueryStep::Cached;
        match trail.end {
            End::Record(_) if was_cached => self.cached_answer(lookup, name, &trail),
            End::Record(_) | End::Silent(_) | End::Loop => {
                if !self.delayed_upstream(&trail, period) {
                    let summary = format!(
                        "{} got the record of {name} only after {} had asked.",
                        self.inquiry.name(trail.server),
                        self.inquiry.name(client)
                    );
                    self.event(trail.server, "dns.record-too-late", summary);
                }
            }
            End::Wins => match self.history.wins.get(&(trail.server, trail.name.clone())) {
                Some((_, DnsServerEvent::WinsAnswered(Some(_)))) if was_cached => {
                    self.cached_answer(lookup, name, &trail)
                }
                Some((_, DnsServerEvent::WinsAnswered(Some(_))))
                    if self.lost_response(&trail, period) => {}
                _ => self.failed_wins_lookup(trail.server, &trail.name),
            },
            End::Missing => self.missing_record(&trail),
            End::NoZone => {
                if !self.wrong_alias(&trail) {
                    self.no_zone(client, responder.server, &trail);
                }
            }
        }
    }

    /// Explains why the server at which `query` began did not respond. If that server is down and
    /// is the client's only one, the lack of another is a second cause.
    pub(super) fn silent_servers(&mut self, lookup: &Lookup<'_>, query: &Query) {
        let [first, ref others @ ..] = lookup.resolver.servers()[..] else { return };
        let first = query.preferred.map_or(first, |preferred| preferred.address);
        self.silent_server(lookup.client, first, &query.name, lookup.period(query));
        let is_up = |host: HostId| self.world.host(host).is_up();
        let can_answer =
            |&server: &HostId| is_up(server) && self.zone_of(server, &query.name).is_some();
        if others.is_empty()
            && let Some(down) = self.server_at(first)
            && !is_up(down)
            && let Some(spare) = self.servers().into_iter().find(can_answer)
        {
            let [who, down, spare] =
                [lookup.client, down, spare].map(|host| self.inquiry.name(host));
            let summary = format!(
                "{who} has no second DNS server, although {spare} also has the zone of {}.",
                query.name
            );
            let blame =
                Blame::resolver(ResolverKeys::SERVERS).wanted(Some(quoted_list([down, spare])));
            self.blame(lookup.client, "dns.no-second-server", summary, blame);
        }
    }
}
