//! The last part of a name's path: the sources that a client consults, and the answer that it gets.

use super::case::{Case, Holder, clock, reason};
use super::settings::array;
use crate::nameserver::model::operations::NetbiosHostExt;
use crate::nbt::model::ground_truth::connects;
use crate::nbt::model::plan::NbtPlanExt;
use crate::nbt::model::questions::ExpectedAnswer;
use crate::nbt::model::resolver::ResolverHook;
use crate::nbt::{NameState, NbtClient};
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::{NameKind, NameRecord};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::document::Item;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::{FailedLookup, HostRef};
use winstorm_wire::name_calls::LookupOutcome;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, Suffix};

/// A client's attempt to resolve a name.
#[derive(Copy, Clone)]
struct Attempt<'a> {
    client: HostRef,
    nbt: &'a NbtClient,
    name: NetbiosName,
    /// The start of the lookup, or `None` if the attempt is judged by the current state alone.
    started: Option<SimTime>,
}

impl<'a> Case<'a, '_> {
    fn attempt(
        &self,
        client: HostRef,
        name: NetbiosName,
        started: Option<SimTime>,
    ) -> Option<Attempt<'a>> {
        Some(Attempt { client, nbt: self.world.host(client.id()).nbt()?, name, started })
    }

    /// Reports why `lookup` failed, was slow, or had the wrong result. A lookup that went through
    /// another resolver is explained only if NetBT supplied an unsuitable answer.
    pub(super) fn failed_lookup(&mut self, lookup: &FailedLookup) -> bool {
        use LookupOutcome::{Broadcast, Lmhosts, Wins};
        let &FailedLookup { client, name, started, result, ref found, method } = lookup;
        let is_direct = self.plan.part_of_group::<ResolverHook>(client).is_none();
        if !is_direct && !matches!(method, Wins | Broadcast | Lmhosts) {
            return false;
        }
        let Some(attempt) = self.attempt(client, name, Some(started)) else {
            return self.netbt_down(client, &format!("It cannot look up {name}."));
        };
        let Some(&first) = found.first() else {
            return self.inquiry.is_wanted && self.not_found(attempt);
        };
        let is_unwanted = result != LookupResult::Right || !self.inquiry.is_wanted;
        is_unwanted && self.wrong_address(attempt, method, first)
            || self.unexpected_answer(attempt, method, found)
            || is_direct && self.slow(attempt, method)
    }

    /// Reports why `client` would not get the right address for `name` now.
    pub(super) fn unresolved_name(&mut self, client: HostRef, name: NetbiosName) -> bool {
        if self.netbt_down(client, &format!("It cannot look up {name} through NetBIOS.")) {
            return true;
        }
        let Some(attempt) = self.attempt(client, name, None) else { return false };
        let holders = self.holders(name);
        let is_right = |&address: &Ipv4Addr| {
            address.is_broadcast() || holders.iter().any(|it| it.nbt.has_address(address))
        };
        if let Some((server, record)) = self.answering_record(attempt)
            && !holders.is_empty()
            && !record.addresses().any(|address| is_right(&address))
        {
            return record
                .addresses()
                .next()
                .is_some_and(|it| self.wrong_record(server, &record, it));
        }
        let is_listed = attempt.nbt.config().profile.uses_lmhosts && self.in_lmhosts(attempt, None);
        !is_listed && self.not_found(attempt)
    }

    /// Returns the client's servers, starting with the one in use. A B-node has none.
    fn servers_of(&self, Attempt { nbt, name, .. }: Attempt<'_>) -> Vec<Ipv4Addr> {
        let mut servers = nbt.server_list().to_vec();
        let current = servers.iter().position(|&it| Some(it) == nbt.current_server());
        servers.rotate_left(current.unwrap_or(0));
        if nbt.resolves_as(&name) == NodeType::B { Vec::new() } else { servers }
    }

    /// Returns the first of the client's servers that has an active record of the name.
    fn answering_record(&self, attempt: Attempt<'_>) -> Option<(HostRef, NameRecord)> {
        self.servers_of(attempt).into_iter().find_map(|address| {
            let server = self.server_at(address)?;
            Some((server, self.active_record(server, attempt.name, &attempt.nbt.config().scope)?))
        })
    }

    /// Returns whether the client's LMHOSTS file maps the name to `address`, or to any address.
    fn in_lmhosts(
        &self,
        Attempt { nbt, name, .. }: Attempt<'_>,
        address: Option<Ipv4Addr>,
    ) -> bool {
        nbt.config().lmhosts.iter().flat_map(|file| file.mappings()).any(|line| {
            let is_any_suffix = !line.exact && !name.suffix().is_domain_suffix();
            let is_named =
                if is_any_suffix { line.name.base() == name.base() } else { line.name == name };
            (is_named || [line.keywords.domain, line.keywords.group].contains(&Some(name)))
                && address.is_none_or(|address| address == line.address)
        })
    }

    /// Reports why the attempt yields no address.
    fn not_found(&mut self, attempt: Attempt<'a>) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let (who, config) = (self.name(client), nbt.config());
        if self.host_down(client, &format!("It cannot look up {name}.")) {
            return true;
        } else if self.in_lmhosts(attempt, None) {
            let has = format!("The LMHOSTS file of {who} has {name}");
            return self.report(if config.profile.uses_lmhosts {
                let summary = format!("{has} only in an #INCLUDE file that {who} could not read.");
                reason(client, Event, "nbt.lmhosts-include", summary)
                    .blame(self.nbt_setting(client, "lmhosts", None))
            } else {
                let summary = format!("{has}, but LMHOSTS lookup is disabled on {who}.");
                reason(client, Setting, "nbt.lmhosts-disabled", summary)
                    .fix(self.nbt_setting(client, "uses_lmhosts", Some(&false)), [true])
            });
        }
        let all = self.holders(name);
        let holders =
            Vec::from_iter(all.iter().copied().filter(|it| it.nbt.config().scope == config.scope));
        let knows = self
            .plan
            .wins_servers()
            .find(|&it| self.active_record(it, name, &config.scope).is_some());
        let has_servers = !self.servers_of(attempt).is_empty();
        match (holders.first(), all.first()) {
            _ if knows.is_some() => {}
            (None, Some(other)) => {
                return self.other_scope(
                    name,
                    (other.host, &other.nbt.config().scope),
                    (Some(client), &config.scope),
                );
            }
            (None, None) if !has_servers => return self.no_holder(client, name),
            (Some(&holder), _) if holder.state == NameState::Conflict => {
                return self.not_registered(holder);
            }
            _ => {}
        }
        let neighbor = holders.iter().copied().find(|it| self.shares_subnet(client, it.host));
        let neighbor = neighbor.filter(|_| nbt.node_type() != NodeType::P);
        if let Some(holder) = neighbor {
            if self.broadcast_unanswered(attempt, holder) && !has_servers {
                return true;
            } else if started.is_none() || !has_servers {
                return self.passed(client, format!("{who} can resolve {name} by broadcast"));
            }
        }
        if has_servers && nbt.servers_suspended_until() != SimTime::MAX {
            return self.servers_failed(attempt);
        }
        self.beyond_router(attempt, holders.first().copied(), knows)
    }

    /// Reports why `holder` does not answer a broadcast on its own subnet. If the client has
    /// servers, only what also stops a query to them is reported.
    fn broadcast_unanswered(&mut self, attempt: Attempt<'_>, holder: Holder<'_>) -> bool {
        let Attempt { client, name, started, .. } = attempt;
        let (who, other) = (self.name(client), self.name(holder.host));
        if !self.servers_of(attempt).is_empty() {
            return false;
        } else if holder.nbt.node_type() == NodeType::P {
            let summary = format!(
                "{other} is a P-node and ignores broadcasts, but {who} looks up {name} only by \
                 broadcast."
            );
            let setting = self.nbt_setting(holder.host, "node_type", Some(&"\"P\""));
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

    /// Reports why a client that asks no server cannot resolve a name on another subnet. `knows` is
    /// a server that has the name.
    fn beyond_router(
        &mut self,
        attempt: Attempt<'a>,
        holder: Option<Holder<'_>>,
        knows: Option<HostRef>,
    ) -> bool {
        let Attempt { client, nbt, name, .. } = attempt;
        let who = self.name(client);
        let is_proxy = |host| self.plan.nbt_of(host).is_some_and(|it| it.profile.proxy);
        let mut proxies = self.plan.host_refs().filter(|&it| is_proxy(it) && !is_proxy(client));
        let broadcasts = nbt.node_type() != NodeType::P;
        if let Some(proxy) = proxies.find(|&it| broadcasts && self.shares_subnet(client, it)) {
            let agent = self.name(proxy);
            self.passed(client, format!("{who} relies on the WINS proxy {agent}"));
            return self.netbt_down(proxy, &format!("{who} needs {agent} as its WINS proxy."))
                || self.attempt(proxy, name, None).is_some_and(|attempt| self.not_found(attempt));
        }
        let place = holder.map_or(String::new(), |it| {
            format!(", which does not reach {} beyond the router", self.name(it.host))
        });
        let consequence = match (broadcasts, knows.map(|it| self.plan.server_name(it))) {
            (false, _) => format!("as a P-node it has no way to look up {name}"),
            (true, Some(server)) => {
                format!("it never asks {server} for {name} and only sends a broadcast{place}")
            }
            (true, None) => format!("it looks up {name} only by broadcast{place}"),
        };
        let has_wins = self.plan.wins_servers().next().is_some();
        let has_file = nbt.config().lmhosts.is_some() && nbt.current_server().is_none();
        if let Some(holder) = holder.filter(|_| has_file || !has_wins) {
            let setting = self.nbt_setting(client, "lmhosts", None);
            let is_list = name.suffix() == Suffix::DOMAIN_CONTROLLERS;
            let computer = &self.plan.hosts[holder.host.index()].computer;
            let entry =
                if is_list { format!("{computer} #PRE #DOM:{}", name.text()) } else { name.text() };
            let lines = self.plan.source.get(&setting.path).filter(|it| it.text().is_none());
            let lines =
                lines.map_or(&[][..], Item::items).iter().filter_map(Item::text).map(String::from);
            let lines = array(lines.chain([format!("{} {entry}", holder.nbt.address())]));
            let kind = if is_list { "#DOM entry" } else { "entry" };
            let summary = format!(
                "{who} has no WINS server and no LMHOSTS {kind} for {name}, so {consequence}."
            );
            return self.report(
                reason(client, Setting, "nbt.no-lmhosts-entry", summary).fix(setting, [lines]),
            );
        }
        self.not_using_wins(client, nbt, &consequence, knows)
    }

    /// Reports why none of the client's servers supplied the name.
    fn servers_failed(&mut self, attempt: Attempt<'a>) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let (who, config, since) = (self.name(client), nbt.config(), started.unwrap_or(self.at));
        let (servers, profile) = (self.servers_of(attempt), &config.profile);
        let response = |address| {
            let server = self.server_at(address)?;
            let has = self.active_record(server, name, &config.scope).is_some();
            let Some(started) = started else {
                let is_up =
                    self.wins(server).is_some() && connects(client, address, self.at, self.world);
                return is_up.then_some((server, has));
            };
            let &(at, positive) = self.past(server)?.queries.get(&name)?;
            (at >= started).then_some((server, positive))
        };
        let responses = Vec::from_iter(servers.iter().map(|&address| response(address)));
        let first = responses.iter().position(Option::is_some);
        let mut found = false;
        if let Some((server, false)) = first.and_then(|first| responses[first]) {
            let own = self.plan.server_name(server);
            self.passed(client, format!("{who} asks {own} for {name}"));
            match self.answering_record(attempt) {
                Some((other, record)) if other == server => {
                    let at = self.had_since(server, &record).map_or(clock(self.at), clock);
                    let summary = format!(
                        "{name} reached {own} only at {at}, just after {who} had asked for it."
                    );
                    return self.report(reason(server, Timer, "wins.registered-too-late", summary));
                }
                Some(_) if started.is_none() && profile.asks_next_on_negative => return false,
                Some((other, _)) if !profile.asks_next_on_negative => {
                    self.missing_record(server, name, &config.scope);
                    let other = self.plan.server_name(other);
                    let summary = format!(
                        "{who} accepts the negative response of {own} and does not ask {other}, \
                         which has {name}."
                    );
                    let setting = self.nbt_setting(client, "asks_next_on_negative", Some(&false));
                    return self.report(
                        reason(client, Setting, "nbt.negative-is-final", summary)
                            .fix(setting, [true]),
                    );
                }
                _ => found = self.missing_record(server, name, &config.scope),
            }
        }
        let resumes = nbt.servers_suspended_until();
        let suspended = SimTime(resumes.0.saturating_sub(profile.wins_down.0));
        for &address in &servers[..first.unwrap_or(servers.len())] {
            let only = if servers.len() == 1 { "its only WINS server " } else { "" };
            let consequence = format!(
                "{who} gets no answer for {name} from {only}{}.",
                self.server_label(address)
            );
            found |= self.server_silent(client, address, since, &consequence);
        }
        if found {
            return true;
        } else if suspended < since && resumes > since {
            let summary = format!(
                "{who} asks no WINS server until {}, because none of them had answered at {}.",
                clock(resumes),
                clock(suspended)
            );
            let setting = self.nbt_setting(client, "wins_down", Some(&profile.wins_down));
            return self.report(
                reason(client, Timer, "nbt.servers-suspended", summary).fix(setting, ["0s"]),
            );
        }
        let own = self.server_label(servers[first.unwrap_or(0)]);
        let patience = profile.server_timeout * u64::from(profile.server_tries);
        let summary = format!(
            "{who} waits only {patience} for a WINS server, and {own} did not answer in that time."
        );
        let is_impatient = started.is_some() && patience < SimDuration::from_secs(1)
            || first.is_some_and(|first| {
                started.is_some() && matches!(responses[first], Some((_, true)))
            });
        if is_impatient {
            let setting = self.nbt_setting(client, "server_timeout", Some(&profile.server_timeout));
            return self.report(
                reason(client, Timer, "nbt.answer-too-late", summary)
                    .fix(setting, ["1500ms", "10s"]),
            );
        }
        match first {
            Some(_) => self.passed(client, format!("{who} reaches {own}")),
            None => {
                let summary = format!(
                    "The queries of {who} for {name} did not reach the WINS service on {own}."
                );
                self.report(reason(client, Event, "nbt.no-response", summary))
            }
        }
    }

    /// Reports why `method` supplied the unwanted `address`.
    fn wrong_address(
        &mut self,
        attempt: Attempt<'a>,
        method: LookupOutcome,
        address: Ipv4Addr,
    ) -> bool {
        let Attempt { client, nbt, name, .. } = attempt;
        let (who, profile) = (self.name(client), &nbt.config().profile);
        let holders = self.holders(name);
        let owner = holders.iter().find(|it| it.state != NameState::Conflict);
        let is = owner.map_or(String::new(), |it| {
            format!(", but {} has {}", self.name(it.host), it.nbt.address())
        });
        if matches!(method, LookupOutcome::Lmhosts | LookupOutcome::Cache)
            && self.in_lmhosts(attempt, Some(address))
        {
            let summary = format!(
                "The LMHOSTS file of {who} maps {name} to {}{is}.",
                self.describe([address])
            );
            let cause = reason(client, Setting, "nbt.lmhosts-wrong-address", summary);
            let setting = self.nbt_setting(client, "lmhosts", None);
            let corrected =
                setting.value.as_ref().zip(owner).filter(|(lines, _)| lines.starts_with('['));
            let corrected = corrected.map(|(lines, owner)| {
                lines.replace(&format!("{address} "), &format!("{} ", owner.nbt.address()))
            });
            return self.report(cause.fix(setting, corrected));
        }
        if let Some(owner) = holders.iter().find(|it| it.nbt.has_address(address))
            && self.world.adapters(owner.host.id()).count() > 1
            && !connects(client, address, self.at, self.world)
        {
            let other = self.name(owner.host);
            let summary = format!(
                "{other} is multihomed and registers {name} with {address}, which {who} cannot \
                 reach."
            );
            return self.report(reason(owner.host, Setting, "nbt.unreachable-adapter", summary));
        }
        let source =
            self.answering_record(attempt).filter(|(_, record)| record.has_address(address));
        if let (Some((server, record)), LookupOutcome::Wins | LookupOutcome::Cache) =
            (source, method)
        {
            return self.wrong_record(server, &record, address);
        }
        let cached = nbt.cached().find(|entry| entry.0 == name);
        let Some((.., expires)) = cached.filter(|_| method == LookupOutcome::Cache) else {
            return self.duplicate(name);
        };
        let (life, until) = (profile.cache_life, clock(expires));
        let summary = format!(
            "{who} keeps the old address {address} of {name} in its name cache for {life}, until \
             {until}{is}."
        );
        let setting = self.nbt_setting(client, "cache_life", Some(&life));
        self.report(reason(client, Timer, "nbt.cached-address", summary).fix(setting, ["0s"]))
    }

    /// Reports why the addresses `found` are not those that an expectation lists.
    fn unexpected_answer(
        &mut self,
        attempt: Attempt<'a>,
        method: LookupOutcome,
        found: &[Ipv4Addr],
    ) -> bool {
        let Attempt { client, name, .. } = attempt;
        let mut all =
            self.plan.expects.iter().flat_map(|it| it.condition.facts.of::<ExpectedAnswer>());
        let Some(expected) = all.find(|it| it.name == name && !it.matches(found)) else {
            return false;
        };
        if let Some(&address) = found.iter().find(|it| expected.lacks.contains(it)) {
            return self.wrong_address(attempt, method, address);
        }
        let holders = self.holders(name);
        let listed = expected.starts_with.iter().chain(&expected.contains).copied();
        let is_short = expected.count.is_some_and(|count| found.len() < count);
        let members = holders.iter().map(|it| it.nbt.address()).filter(|_| is_short);
        let missing = listed.chain(members).find(|address| !found.contains(address));
        let (who, from_wins) =
            (self.name(client), matches!(method, LookupOutcome::Wins | LookupOutcome::Cache));
        let Some((server, record)) = self.answering_record(attempt).filter(|_| from_wins) else {
            return match (missing, method) {
                (None, _) => false,
                (Some(_), LookupOutcome::Broadcast) if !self.servers_of(attempt).is_empty() => {
                    self.servers_failed(attempt)
                }
                (Some(_), LookupOutcome::Broadcast) => {
                    let consequence =
                        format!("it gets only the first answer to its broadcast for {name}");
                    self.not_using_wins(client, attempt.nbt, &consequence, None)
                }
                (Some(_), _) => self.wrong_address(attempt, method, found[0]),
            };
        };
        let own = self.plan.server_name(server);
        let Some(address) = missing else {
            let Some(profile) = self.wins(server).map(|it| &it.core().profile) else {
                return false;
            };
            let (key, value, why) = match (profile.randomize_1c, profile.prepend_1b) {
                _ if name.suffix() != Suffix::DOMAIN_CONTROLLERS
                    || found.starts_with(&expected.starts_with) =>
                {
                    return false;
                }
                (true, _) => ("randomize_1c", true, "rotates the list at random"),
                (_, false) => {
                    ("prepend_1b", false, "does not put the primary domain controller first")
                }
                (_, true) => (
                    "prepend_1b",
                    true,
                    "puts the primary domain controller first, and then its own clients",
                ),
            };
            let summary = format!("{own} {why} when it answers a query for {name}.");
            let cause = reason(server, Setting, "wins.answer-order", summary);
            return self.report(cause.fix(self.wins_setting(server, key, Some(&value)), [!value]));
        };
        if record.kind == NameKind::Group {
            let summary = format!(
                "{name} is a normal group on {own}, which stores no members and answers with \
                 255.255.255.255."
            );
            return self.report(reason(server, Setting, "wins.normal-group", summary));
        } else if record.has_address(address) {
            return method == LookupOutcome::Cache && {
                let life = attempt.nbt.config().profile.cache_life;
                let summary = format!(
                    "{who} keeps an answer for {name} without {address} in its name cache for \
                     {life}."
                );
                let setting = self.nbt_setting(client, "cache_life", Some(&life));
                self.report(
                    reason(client, Timer, "nbt.cached-address", summary).fix(setting, ["0s"]),
                )
            };
        }
        self.missing_address(server, &record, address)
    }

    /// Reports why a lookup that ended now was slow.
    fn slow(&mut self, attempt: Attempt<'a>, method: LookupOutcome) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let (who, profile, since) =
            (self.name(client), &nbt.config().profile, started.unwrap_or(self.at));
        let took = self.at.since(since);
        if took < profile.server_timeout.min(profile.broadcast_timeout) {
            return false;
        }
        let patience = profile.server_timeout * u64::from(profile.server_tries);
        let has_answered = |address| {
            let query = self.server_at(address).and_then(|it| self.past(it)?.queries.get(&name));
            query.is_some_and(|&(at, _)| at >= since)
        };
        let is_asked = |_: &&Ipv4Addr| !self.servers_of(attempt).is_empty();
        let silent =
            nbt.server_list().iter().filter(is_asked).copied().find(|&it| !has_answered(it));
        if let Some(address) = silent.filter(|_| took >= patience) {
            let consequence = format!(
                "{who} waits {patience} for {} before it tries another source.",
                self.server_label(address)
            );
            if self.server_silent(client, address, since, &consequence) {
                return true;
            }
        }
        if method == LookupOutcome::Lmhosts {
            let summary = format!(
                "The LMHOSTS entry for {name} on {who} lacks #PRE, so {who} reads it only after \
                 the network lookup has failed."
            );
            let cause = reason(client, Setting, "nbt.lmhosts-not-preloaded", summary);
            return self.report(cause.blame(self.nbt_setting(client, "lmhosts", None)));
        } else if method == LookupOutcome::Wins && nbt.node_type() == NodeType::M {
            let wait = profile.broadcast_timeout * u64::from(profile.broadcast_tries);
            let summary = format!(
                "{who} is an M-node, so it broadcasts for {wait} before it asks WINS for {name}."
            );
            let setting = self.nbt_setting(client, "node_type", Some(&"\"M\""));
            return match self.has_lease(client) && !nbt.config().keeps_node_type {
                true => self.blame_node_type_option(client, "nbt.m-node", summary, setting),
                false => {
                    self.report(reason(client, Setting, "nbt.m-node", summary).fix(setting, ["H"]))
                }
            };
        }
        let Some(&address) = self.servers_of(attempt).first() else { return false };
        let consequence = format!("{who} had to repeat its query for {name}.");
        match method {
            LookupOutcome::Wins => self.server_silent(client, address, since, &consequence),
            _ => self.servers_failed(attempt),
        }
    }
}
