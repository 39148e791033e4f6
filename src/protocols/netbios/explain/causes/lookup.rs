//! The last part of a name's path: the sources that a client consults, and why none has the name.
//!
//! `failed_lookup` explains a lookup that took place, from the servers' histories.
//! `unresolved_name` explains one that would take place now, from the current state. Both describe
//! the lookup as an [`Attempt`], and leave unsuitable answers to the `answer` module.
//!
//! If there is no answer, `not_found` examines these in order:
//!
//! 1. the client itself, and its LMHOSTS file;
//! 2. whether any server or host has the name in the client's scope;
//! 3. a broadcast, if a holder is on the client's subnet;
//! 4. the client's WINS servers (`servers_failed`) or, if it asks none, its other ways to reach
//!    another subnet (`beyond_router`).
//!
//! A client has several sources, so one lookup can have several causes. Where the result of a
//! reporting method is ignored, its cause is reported in addition to another one.

use super::case::{Case, Holder, Reason, clock, reason};
use crate::history::wins::backlogs::Queue;
use crate::history::wins::details::AnsweredQuery;
use crate::host::operations::{NetbiosHostExt, connects};
use crate::keys::nbt::keywords::ClientKeys;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::nbt::resolver::ResolverHook;
use crate::keys::servers::WinsPlanExt;
use crate::machines::nbt::{NameState, NbtClient, NbtProfile};
use crate::machines::wins::NameRecord;
use crate::machines::wire::lmhosts::LmhostsMapping;
use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::{Item, quoted_list};
use winstorm_scenario::FailedLookup;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_sim::HostId;
use winstorm_wire::name_calls::LookupOutcome;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, Suffix};

/// A client that waits less than this for a server is blamed for its timeout even if no positive
/// response is known to have been sent.
const PATIENCE_MIN: SimDuration = SimDuration::from_secs(1);

/// A client's attempt to resolve a name.
#[derive(Copy, Clone)]
pub(super) struct Attempt<'a> {
    pub client: HostId,
    pub nbt: &'a NbtClient,
    pub name: NetbiosName,
    /// The start of the lookup, or `None` if the attempt is judged by the current state alone.
    pub started: Option<SimTime>,
}

/// A server's response to the query of an [`Attempt`].
#[derive(Copy, Clone)]
struct Response {
    server: HostId,
    /// The position of the server in the order in which the client asks.
    index: usize,
    is_positive: bool,
}

/// Returns the period in which `nbt` asks no server, if `at` lies strictly within it.
fn suspension(nbt: &NbtClient, at: SimTime) -> Option<Range<SimTime>> {
    let end = nbt.servers_suspended_until();
    let start = SimTime(end.0.saturating_sub(nbt.config().profile.wins_down.0));
    (start < at && at < end).then_some(start..end)
}

/// Returns whether `nbt` has stopped using its servers for good.
fn has_abandoned_servers(nbt: &NbtClient) -> bool {
    nbt.servers_suspended_until() == SimTime::MAX
}

impl<'a> Case<'a, '_> {
    /// Describes a lookup of `name` by `client`. Returns `None` if NetBT is not running there.
    pub(super) fn attempt(
        &self,
        client: HostId,
        name: NetbiosName,
        started: Option<SimTime>,
    ) -> Option<Attempt<'a>> {
        Some(Attempt { client, nbt: self.world.host(client).nbt()?, name, started })
    }

    /// Reports why `lookup` failed, was slow, or had the wrong result. A lookup that went through
    /// another resolver is explained only if NetBT supplied an unsuitable answer.
    pub(super) fn failed_lookup(&mut self, lookup: &FailedLookup) -> bool {
        use LookupOutcome::{Broadcast, Lmhosts, Wins};
        let &FailedLookup { client, name, started, result, ref found, method } = lookup;
        if result == LookupResult::ClientDown {
            let Some(cause) = self.inquiry.ask(&winstorm_scenario::HostUnavailable(client)) else {
                return false;
            };
            cause.summary += &format!(" It missed a lookup of {name}.");
            return true;
        }

        let is_direct = self.plan.part_of_group::<ResolverHook>(client).is_none();
        if !is_direct && !matches!(method, Wins | Broadcast | Lmhosts) {
            return false;
        }
        // Where names are resolved without WINS, a missing resolver is the first thing to examine.
        let has_resolver = |host| self.plan.part_of_group::<ResolverHook>(host).is_some();
        if found.is_empty()
            && self.inquiry.is_wanted
            && self.plan.wins_servers().next().is_none()
            && self.plan.host_refs().any(has_resolver)
        {
            return false;
        }

        let Some(attempt) = self.attempt(client, name, Some(started)) else {
            return self.netbt_down(
                client,
                &format!("{} cannot look up {name}.", self.inquiry.name(client)),
            );
        };
        let Some(&first) = found.first() else {
            return self.inquiry.is_wanted && self.not_found(attempt);
        };

        let is_unwanted = result != LookupResult::Right || !self.inquiry.is_wanted;
        // Of a multihomed host's addresses, the client may have chosen one that it cannot reach.
        let is_unreachable = |address: &Ipv4Addr| !connects(client, *address, self.at, self.world);
        let used = found.iter().copied().find(is_unreachable).unwrap_or(first);
        let is_explained = is_unwanted && self.wrong_address(attempt, method, used)
            || self.unexpected_answer(attempt, method, found)
            || self.waited_for_server(attempt)
            || is_direct && self.slow(attempt, method);
        // The resolver's own explanation must still be asked for if there is none yet.
        if !is_explained && !is_direct {
            return false;
        }
        // A reused address is reported in addition to any cause above.
        self.reused_address(lookup) || is_explained
    }

    /// Reports why `client` would not get the right address for `name` now.
    pub(super) fn unresolved_name(&mut self, client: HostId, name: NetbiosName) -> bool {
        if self.netbt_down(
            client,
            &format!("{} cannot look up {name} through NetBIOS.", self.inquiry.name(client)),
        ) {
            return true;
        }
        let Some(attempt) = self.attempt(client, name, None) else { return false };
        let holders = self.holders(name);
        let is_right = |&address: &Ipv4Addr| {
            address.is_broadcast() || holders.iter().any(|holder| holder.nbt.has_address(address))
        };
        let cached = attempt.nbt.cached().find(|&(cached, _, expires)| {
            cached == name && self.sim_time(client, expires) > self.at
        });
        if let Some((_, address, _)) = cached
            && !holders.is_empty()
            && !is_right(&address)
        {
            return self.wrong_address(attempt, LookupOutcome::Cache, address);
        } else if let Some((server, record)) = self.answering_record(attempt)
            && !holders.is_empty()
            && !record.addresses().any(|address| is_right(&address))
        {
            return record
                .addresses()
                .next()
                .is_some_and(|address| self.wrong_record(server, &record, address));
        }
        let is_listed = attempt.nbt.config().profile.uses_lmhosts && self.in_lmhosts(attempt, None);
        !is_listed && self.not_found(attempt)
    }

    /// Returns the client's servers, starting with the one in use. A B-node has none.
    pub(super) fn servers_of(&self, Attempt { nbt, name, .. }: Attempt<'_>) -> Vec<Ipv4Addr> {
        let mut servers = nbt.server_list().to_vec();
        let current = servers.iter().position(|&server| Some(server) == nbt.current_server());
        servers.rotate_left(current.unwrap_or(0));
        if nbt.resolves_as(&name) == NodeType::B { Vec::new() } else { servers }
    }

    /// Returns the first of the client's servers that has an active record of the name.
    pub(super) fn answering_record(&self, attempt: Attempt<'_>) -> Option<(HostId, NameRecord)> {
        self.servers_of(attempt).into_iter().find_map(|address| {
            let server = self.server_at(address)?;
            Some((server, self.active_record(server, attempt.name, &attempt.nbt.config().scope)?))
        })
    }

    /// Returns whether the client's LMHOSTS file maps the name to `address`, or to any address.
    pub(super) fn in_lmhosts(
        &self,
        Attempt { nbt, name, .. }: Attempt<'_>,
        address: Option<Ipv4Addr>,
    ) -> bool {
        nbt.config().lmhosts.iter().flat_map(|file| file.mappings()).any(|line| {
            maps_name(&line, name) && address.is_none_or(|address| address == line.address)
        })
    }

    /// Records the hop in which the client asks `server`, unless it had suspended its servers.
    fn asks(&mut self, Attempt { client, nbt, name, started }: Attempt<'_>, server: Ipv4Addr) {
        let since = started.unwrap_or(self.at);
        if !has_abandoned_servers(nbt) && suspension(nbt, since).is_none() {
            let hop = format!(
                "{} asks {} for {name}",
                self.inquiry.name(client),
                self.server_label(server)
            );
            self.passed(client, "nbt.server-asked", hop);
        }
    }

    /// Returns the source from which the client, or a host like it, last got the right address.
    fn method_that_worked(&self, attempt: Attempt<'_>) -> Option<LookupOutcome> {
        Some(self.clients.latest_success(attempt.client, attempt.name, self.plan)?.method)
    }

    /// Reports why the attempt yields no address. The method that used to work comes first.
    fn not_found(&mut self, attempt: Attempt<'a>) -> bool {
        let Attempt { client, nbt, name, .. } = attempt;
        let who = self.inquiry.name(client);
        if self.host_down(client, &format!("{who} cannot look up {name}.")) {
            return true;
        } else if !self.in_lmhosts(attempt, None) {
            return self.not_on_network(attempt);
        }
        if let Some(LookupOutcome::Wins | LookupOutcome::Broadcast) =
            self.method_that_worked(attempt)
        {
            self.not_on_network(attempt);
        }
        let has = format!("The LMHOSTS file of {who} has {name}");
        self.report(if nbt.config().profile.uses_lmhosts {
            let summary = format!("{has} only in an #INCLUDE file that {who} could not read.");
            let setting = self.nbt_setting(client, ClientKeys::LMHOSTS, None);
            reason(client, Event, "nbt.lmhosts-include", summary).blame(setting)
        } else {
            let summary = format!("{has}, but LMHOSTS lookup is disabled on {who}.");
            reason(client, Setting, "nbt.lmhosts-disabled", summary)
                .fix(self.nbt_setting(client, NbtProfile::USES_LMHOSTS, Some(&false)), [true])
        })
    }

    /// Returns a server that is not running, but has a static mapping of the name. Such a server
    /// has no records to look at.
    fn stopped_server_with_mapping(&self, attempt: Attempt<'_>) -> Option<HostId> {
        for server in self.plan.wins_servers().filter(|&server| self.wins(server).is_none()) {
            let Some(wins) = self.plan.wins_of(server) else { continue };
            for mapping in &wins.statics {
                if mapping.scope != attempt.nbt.config().scope {
                    continue;
                }
                let names = self.plan.mapped_names(server, mapping);
                if names.iter().any(|mapped| mapped.name == attempt.name) {
                    return Some(server);
                }
            }
        }
        None
    }

    /// Returns any server that has the name, whether or not the client asks that server.
    fn server_with_name(&self, attempt: Attempt<'_>) -> Option<HostId> {
        let scope = &attempt.nbt.config().scope;
        for server in self.plan.wins_servers() {
            if self.active_record(server, attempt.name, scope).is_some() {
                return Some(server);
            }
        }
        if self.servers_of(attempt).is_empty() {
            self.stopped_server_with_mapping(attempt)
        } else {
            None
        }
    }

    /// Reports why neither WINS nor a broadcast yields an address.
    fn not_on_network(&mut self, attempt: Attempt<'a>) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let who = self.inquiry.name(client);
        let scope = &nbt.config().scope;
        let (holders, in_other_scopes): (Vec<_>, Vec<_>) =
            self.holders(name).into_iter().partition(|holder| holder.nbt.config().scope == *scope);
        let server_with_name = self.server_with_name(attempt);
        let current_server = self.servers_of(attempt).first().copied();
        let has_servers = current_server.is_some();

        if server_with_name.is_none() {
            match (holders.first(), in_other_scopes.first()) {
                (None, Some(other)) => {
                    if let Some(server) = current_server {
                        self.asks(attempt, server);
                    }
                    return self.other_scope(
                        name,
                        (other.host, &other.nbt.config().scope),
                        (Some(client), scope),
                    );
                }
                (None, None) if !has_servers => return self.no_holder(client, name),
                // Holders in conflict come last, so every holder is in conflict.
                (Some(&holder), _) if holder.state == NameState::Conflict => {
                    if let Some(server) = current_server {
                        self.asks(attempt, server);
                    }
                    return self.not_registered(holder);
                }
                _ => {}
            }
        }

        let neighbor =
            holders.iter().copied().find(|holder| self.shares_subnet(client, holder.host));
        if let Some(holder) = neighbor
            && nbt.node_type() != NodeType::P
        {
            let relies_on_broadcast =
                !has_servers || self.method_that_worked(attempt) == Some(LookupOutcome::Broadcast);
            if relies_on_broadcast && self.broadcast_unanswered(attempt, holder) {
                if has_servers {
                    self.servers_failed(attempt);
                }
                return true;
            } else if started.is_none() || !has_servers {
                return self.passed(
                    client,
                    "nbt.broadcast-works",
                    format!("{who} can resolve {name} by broadcast"),
                );
            }
        }
        if has_servers && !has_abandoned_servers(nbt) {
            return self.servers_failed(attempt);
        }
        self.beyond_router(attempt, holders.first().copied(), server_with_name)
    }

    /// Reports why the server at `address` has not answered the query of `attempt` in time, if
    /// anything prevented it. `consequence` is a sentence.
    pub(super) fn query_unanswered(
        &mut self,
        attempt: Attempt<'_>,
        address: Ipv4Addr,
        consequence: &str,
    ) -> bool {
        let Attempt { client, nbt, started, .. } = attempt;
        let profile = &nbt.config().profile;
        let since = started.unwrap_or(self.at);
        if self.server_silent(client, address, since, consequence) {
            return true;
        }
        let period = since..=self.at;
        let timeout = profile.server_timeout;
        let cause = self.long_queue(client, address, Queue::Queries, period, timeout, consequence);
        cause.is_some_and(|cause| self.report(cause))
    }

    /// Reports why `holder` does not answer a broadcast on its own subnet, if that is so.
    fn broadcast_unanswered(&mut self, attempt: Attempt<'_>, holder: Holder<'_>) -> bool {
        let Attempt { client, name, started, .. } = attempt;
        let who = self.inquiry.name(client);
        let other = self.inquiry.name(holder.host);
        if holder.nbt.node_type() == NodeType::P {
            let summary = format!(
                "{other} is a P-node and ignores broadcasts, but {who} looks up {name} only by \
                 broadcast."
            );
            let setting = self.nbt_setting(holder.host, ClientKeys::NODE_TYPE, Some(&"\"P\""));
            return self.report(
                reason(holder.host, Setting, "nbt.p-node-holder", summary).fix(setting, ["H"]),
            );
        }
        let question = self.unreachable(client, holder.nbt.address(), started.unwrap_or(self.at));
        let consequence = format!("{other} does not answer the broadcast for {name}.");
        self.host_down(holder.host, &consequence)
            || self.not_registered(holder)
            || self.ask(&question, &consequence)
    }

    /// Returns the WINS proxy that hears the client's broadcasts, unless the client is one itself.
    pub(super) fn proxy_of(&self, Attempt { client, nbt, .. }: Attempt<'_>) -> Option<HostId> {
        let is_proxy = |host| self.plan.nbt_of(host).is_some_and(|nbt| nbt.profile.proxy);
        if nbt.node_type() == NodeType::P || is_proxy(client) {
            return None;
        }
        // The hosts of a group have the same settings, and few groups are proxies.
        let groups = self.plan.by_group().filter(|&(first, _)| is_proxy(first));
        let mut proxies =
            groups.flat_map(|(first, hosts)| (first.0..).map(HostId).take(hosts.len()));
        proxies.find(|&proxy| self.shares_subnet(client, proxy))
    }

    /// Reports why a client that asks no server cannot resolve a name on another subnet.
    fn beyond_router(
        &mut self,
        attempt: Attempt<'a>,
        holder: Option<Holder<'_>>,
        server_with_name: Option<HostId>,
    ) -> bool {
        let Attempt { client, nbt, name, .. } = attempt;
        let who = self.inquiry.name(client);
        let broadcasts = nbt.node_type() != NodeType::P;
        if let Some(proxy) = self.proxy_of(attempt) {
            let agent = self.inquiry.name(proxy);
            self.passed(
                client,
                "nbt.proxy-used",
                format!("{who} relies on the WINS proxy {agent}"),
            );
            // The recursion ends here, because `proxy_of` gives a proxy no proxy of its own.
            return self.netbt_down(proxy, &format!("{who} needs {agent} as its WINS proxy."))
                || self.attempt(proxy, name, None).is_some_and(|attempt| self.not_found(attempt));
        }
        if broadcasts
            && nbt.current_server().is_none()
            && !nbt.config().profile.proxy
            && let Some(cause) = self.missing_proxy(attempt)
        {
            return self.report(cause);
        }

        let place = holder.map_or(String::new(), |holder| {
            format!(", which does not reach {} on another subnet", self.inquiry.name(holder.host))
        });
        let consequence = if !broadcasts {
            format!("as a P-node it has no way to look up {name}")
        } else if let Some(server) = server_with_name {
            let server = self.plan.server_name(server);
            format!("it never asks {server} for {name} and only sends a broadcast{place}")
        } else {
            format!("it looks up {name} only by broadcast{place}")
        };
        let has_wins = self.plan.wins_servers().next().is_some();
        let has_file = nbt.config().lmhosts.is_some() && nbt.current_server().is_none();
        if let Some(holder) = holder
            && (has_file || !has_wins)
        {
            return self.report(self.missing_lmhosts_entry(attempt, holder, &consequence));
        }
        self.not_using_wins(client, nbt, &consequence, server_with_name)
    }

    /// Returns the cause if another host sets `proxy`, for a client whose subnet has no WINS proxy.
    fn missing_proxy(&self, Attempt { client, name, .. }: Attempt<'_>) -> Option<Reason> {
        let who = self.inquiry.name(client);
        for (host, _) in self.plan.by_group() {
            let setting = self.nbt_setting(host, NbtProfile::PROXY, None);
            if host == client || setting.value.is_none() {
                continue;
            }
            let obstacle = if self.shares_subnet(client, host) {
                "is not enabled as one"
            } else {
                "is on another subnet"
            };
            let summary = format!(
                "{who} looks up {name} only by broadcast, and its subnet has no WINS proxy: {} \
                 {obstacle}.",
                self.inquiry.name(host)
            );
            return Some(reason(client, Setting, "nbt.no-proxy", summary).fix(setting, [true]));
        }
        None
    }

    /// Returns the cause that the client has no LMHOSTS entry for `holder`. `consequence` completes
    /// the sentence "..., so".
    fn missing_lmhosts_entry(
        &self,
        Attempt { client, name, .. }: Attempt<'_>,
        holder: Holder<'_>,
        consequence: &str,
    ) -> Reason {
        let who = self.inquiry.name(client);
        let setting = self.nbt_setting(client, ClientKeys::LMHOSTS, None);
        let is_list = name.suffix() == Suffix::DOMAIN_CONTROLLERS;
        let computer = &self.plan.hosts[holder.host.index()].computer;
        let entry =
            if is_list { format!("{computer} #PRE #DOM:{}", name.text()) } else { name.text() };
        // The fix replaces the whole setting, so it repeats the lines that the scenario lists.
        let list = self.plan.source.get(&setting.path).filter(|value| value.text().is_none());
        let items = list.map_or(&[][..], Item::items);
        let old_lines = items.iter().filter_map(Item::text).map(String::from);
        let lines = quoted_list(old_lines.chain([format!("{} {entry}", holder.nbt.address())]));
        let kind = if is_list { "#DOM entry" } else { "entry" };
        let summary =
            format!("{who} has no WINS server and no LMHOSTS {kind} for {name}, so {consequence}.");
        reason(client, Setting, "nbt.no-lmhosts-entry", summary).fix(setting, [lines])
    }

    /// Returns the response of the first of `servers` that has responded to the attempt or, for an
    /// attempt without a start, that would respond now.
    fn first_response(&self, attempt: Attempt<'_>, servers: &[Ipv4Addr]) -> Option<Response> {
        let Attempt { client, nbt, name, started } = attempt;
        for (index, &address) in servers.iter().enumerate() {
            let Some(server) = self.server_at(address) else { continue };
            if let Some(started) = started {
                let query = self.past(server).and_then(|past| past.queries.get(&name));
                if let Some(&AnsweredQuery { at, is_positive }) = query
                    && at >= started
                {
                    return Some(Response { server, index, is_positive });
                }
            } else if self.wins(server).is_some() && connects(client, address, self.at, self.world)
            {
                let is_positive = self.active_record(server, name, &nbt.config().scope).is_some();
                return Some(Response { server, index, is_positive });
            }
        }
        None
    }

    /// Reports why none of the client's servers supplied the name: first the cause of a negative
    /// response, then one for each server that was silent before it.
    ///
    /// The caller must ensure that [`Self::servers_of`] is not empty.
    pub(super) fn servers_failed(&mut self, attempt: Attempt<'a>) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let who = self.inquiry.name(client);
        let config = nbt.config();
        let profile = &config.profile;
        let servers = self.servers_of(attempt);
        let response = self.first_response(attempt, &servers);

        let mut is_explained = false;
        if let Some(Response { server, is_positive: false, .. }) = response {
            self.asks(attempt, self.plan.server_address(server));
            match self.answering_record(attempt) {
                Some((other, record)) if other == server => {
                    return self.report(self.record_too_late(attempt, server, &record));
                }
                // A lookup made now would go on to the server that has the name.
                Some(_) if started.is_none() && profile.asks_next_on_negative => return false,
                Some((other, _)) if !profile.asks_next_on_negative => {
                    self.missing_record(server, name, &config.scope);
                    return self.report(self.negative_is_final(attempt, server, other));
                }
                _ => is_explained = self.missing_record(server, name, &config.scope),
            }
        }

        let silent = match response {
            // If a server has the name, only its response can have been lost.
            Some(Response { index, is_positive: true, .. }) => &servers[index..=index],
            Some(Response { index, .. }) => &servers[..index],
            None => &servers[..],
        };
        for &address in silent {
            let only = if servers.len() == 1 { "its only WINS server " } else { "" };
            let consequence = format!(
                "{who} gets no answer for {name} from {only}{}.",
                self.server_label(address)
            );
            self.asks(attempt, address);
            is_explained |= self.query_unanswered(attempt, address, &consequence);
        }

        if !is_explained {
            return self.client_gave_up(attempt, &servers, response);
        }
        if response.is_none() {
            self.unused_server(attempt, &servers);
        }
        true
    }

    /// Returns the cause that `server` got `record` only after its negative response.
    fn record_too_late(
        &self,
        Attempt { client, name, .. }: Attempt<'_>,
        server: HostId,
        record: &NameRecord,
    ) -> Reason {
        let who = self.inquiry.name(client);
        let server_name = self.plan.server_name(server);
        let at = clock(self.had_since(server, record).unwrap_or(self.at));
        let summary = format!(
            "{name} reached {server_name} only at {at}, just after {who} had asked for it."
        );
        reason(server, Timer, "wins.registered-too-late", summary)
    }

    /// Returns the cause that the client stops at the negative response of `server`, although
    /// `other` has the name.
    fn negative_is_final(
        &self,
        Attempt { client, name, .. }: Attempt<'_>,
        server: HostId,
        other: HostId,
    ) -> Reason {
        let who = self.inquiry.name(client);
        let server_name = self.plan.server_name(server);
        let other = self.plan.server_name(other);
        let summary = format!(
            "{who} accepts the negative response of {server_name} and does not ask {other}, which \
             has {name}."
        );
        let setting = self.nbt_setting(client, NbtProfile::ASKS_NEXT_ON_NEGATIVE, Some(&false));
        reason(client, Setting, "nbt.negative-is-final", summary).fix(setting, [true])
    }

    /// Reports a reachable server that has the name but is not among the client's `servers`, if the
    /// client ignores that server or has no secondary one.
    fn unused_server(&mut self, attempt: Attempt<'_>, servers: &[Ipv4Addr]) {
        let Attempt { client, nbt, name, .. } = attempt;
        let who = self.inquiry.name(client);
        let config = nbt.config();
        let profile = &config.profile;
        let is_spare = |&server: &HostId| {
            let address = self.plan.server_address(server);
            !servers.contains(&address)
                && self.active_record(server, name, &config.scope).is_some()
                && connects(client, address, self.at, self.world)
        };
        let subnet_of = |host: HostId| self.plan.hosts[host.index()].subnet;
        let is_remote = |&server: &HostId| subnet_of(self.node(server)) != subnet_of(client);
        let is_ignored =
            |server: &HostId| nbt.ignored_servers().contains(&self.plan.server_address(*server));

        let ignored = self.plan.wins_servers().filter(is_ignored).find(is_spare);
        if let Some(spare) = ignored {
            let summary = format!(
                "{who} uses only the first {} of its WINS servers, so it never asks {}, which \
                 has {name}.",
                profile.servers_max,
                self.plan.server_name(spare)
            );
            let setting =
                self.nbt_setting(client, NbtProfile::SERVERS_MAX, Some(&profile.servers_max));
            let needed = servers.len() + nbt.ignored_servers().len();
            self.report(
                reason(client, Setting, "nbt.server-ignored", summary).fix(setting, [needed]),
            );
        } else if let [only] = *servers
            && let Some(primary) = self.server_at(only)
            && let Some(spare) = self.plan.wins_servers().filter(is_spare).min_by_key(is_remote)
        {
            let summary = format!(
                "{who} has no secondary WINS server, although {} has {name}.",
                self.plan.server_name(spare)
            );
            self.wrong_servers(client, "nbt.no-secondary", summary, [primary, spare]);
        }
    }

    /// Reports why the client got no answer, although no fault of its `servers` or of the network
    /// was found.
    fn client_gave_up(
        &mut self,
        attempt: Attempt<'_>,
        servers: &[Ipv4Addr],
        response: Option<Response>,
    ) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let who = self.inquiry.name(client);
        let profile = &nbt.config().profile;
        if let Some(suspended) = suspension(nbt, started.unwrap_or(self.at)) {
            let summary = format!(
                "{who} asks no WINS server until {}, because none of them had answered at {}.",
                clock(suspended.end),
                clock(suspended.start)
            );
            let setting = self.nbt_setting(client, NbtProfile::WINS_DOWN, Some(&profile.wins_down));
            return self.report(
                reason(client, Timer, "nbt.servers-suspended", summary).fix(setting, ["0s"]),
            );
        }

        let server_name = self.server_label(servers[response.map_or(0, |response| response.index)]);
        let patience = profile.server_timeout * u64::from(profile.server_tries);
        let was_positive = response.is_some_and(|response| response.is_positive);
        if started.is_some() && (was_positive || patience < PATIENCE_MIN) {
            let summary = format!(
                "{who} waits only {patience} for a WINS server, and {server_name} did not answer \
                 in that time."
            );
            let setting =
                self.nbt_setting(client, NbtProfile::SERVER_TIMEOUT, Some(&profile.server_timeout));
            return self.report(
                reason(client, Timer, "nbt.answer-too-late", summary)
                    .fix(setting, ["1500ms", "10s"]),
            );
        }

        match response {
            Some(_) => {
                self.passed(client, "nbt.server-reached", format!("{who} reaches {server_name}"))
            }
            None => {
                let summary = format!(
                    "The queries of {who} for {name} did not reach the WINS service on \
                     {server_name}."
                );
                self.report(reason(client, Event, "nbt.no-response", summary))
            }
        }
    }
}

/// Returns whether the LMHOSTS entry `line` gives an address for `name`.
pub(super) fn maps_name(line: &LmhostsMapping, name: NetbiosName) -> bool {
    let is_any_suffix = !line.exact && !name.suffix().is_domain_suffix();
    let is_named = if is_any_suffix { line.name.base() == name.base() } else { line.name == name };
    is_named || [line.keywords.domain, line.keywords.group].contains(&Some(name))
}
