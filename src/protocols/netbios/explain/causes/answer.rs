//! Explains a lookup that found a name, but with unsuitable addresses or too slowly.
//!
//! `Case::failed_lookup` tries `wrong_address`, `unexpected_answer`, `waited_for_server` and `slow`
//! in that order, so the content of an answer takes precedence over its delay.
//!
//! An answer from the name cache first came from somewhere else. The LMHOSTS file and the server's
//! record are therefore examined before the cache, which is blamed only if neither still gives that
//! answer.

use super::case::{Case, Holder, Reason, clock, reason};
use super::lookup::{Attempt, maps_name};
use crate::history::nbt::questions::ExpectedAnswer;
use crate::host::operations::connects;
use crate::keys::nbt::keywords::ClientKeys;
use crate::keys::servers::WinsPlanExt;
use crate::machines::nbt::{NameState, NbtProfile};
use crate::machines::wins::{NameKind, NameRecord, WinsProfile};
use crate::machines::wire::lmhosts::{LmhostsLine, read_lines};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_language::document::{Item, Toml, quoted_list};
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::{FailedLookup, MissingName};
use winstorm_sim::HostId;
use winstorm_wire::name_calls::LookupOutcome;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, Suffix};

impl<'a> Case<'a, '_> {
    /// Reports why `method` supplied the unwanted `address`.
    pub(super) fn wrong_address(
        &mut self,
        attempt: Attempt<'a>,
        method: LookupOutcome,
        address: Ipv4Addr,
    ) -> bool {
        let Attempt { client, nbt, name, .. } = attempt;
        let who = self.inquiry.name(client);
        let holders = self.holders(name);
        let scope = &nbt.config().scope;
        let holder_at_address = holders.iter().find(|holder| holder.nbt.has_address(address));
        if let Some(other) = holder_at_address
            && holders.iter().all(|holder| holder.nbt.config().scope != *scope)
        {
            return self.other_scope(
                name,
                (other.host, &other.nbt.config().scope),
                (Some(client), scope),
            );
        } else if method == LookupOutcome::Lmhosts
            && holders.is_empty()
            && self.ask(&MissingName(name), "")
        {
            return true;
        }

        let owner = holders.iter().copied().find(|holder| holder.state != NameState::Conflict);
        if let Some(owner) = owner
            && method == LookupOutcome::Lmhosts
            && name.suffix() == Suffix::DOMAIN_CONTROLLERS
        {
            return self.controller_omitted(attempt, owner.nbt.address());
        }
        if matches!(method, LookupOutcome::Lmhosts | LookupOutcome::Cache)
            && self.in_lmhosts(attempt, Some(address))
            && holder_at_address.is_none()
        {
            return self.report(self.wrong_lmhosts_line(attempt, address, owner));
        }

        if let Some(holder) = holder_at_address
            && self.world.adapters(holder.host).count() > 1
            && !connects(client, address, self.at, self.world)
        {
            let other = self.inquiry.name(holder.host);
            // The client may well have chosen another address of the answer.
            let adapter = match self.answering_record(attempt) {
                Some((_, record)) if record.has_address(address) && !record.is_static() => {
                    format!("has registered its adapter {address} with WINS for {name}")
                }
                _ => format!("the answer for {name} has the address of its adapter {address}"),
            };
            let summary =
                format!("{other} is multihomed, and {adapter}. {who} cannot reach that address.");
            return self.report(reason(holder.host, Setting, "nbt.unreachable-adapter", summary));
        }

        if matches!(method, LookupOutcome::Wins | LookupOutcome::Cache)
            && let Some((server, record)) = self.answering_record(attempt)
            && record.has_address(address)
        {
            return self.wrong_record(server, &record, address);
        }

        if method == LookupOutcome::Cache
            && let Some((.., expires)) = nbt.cached().find(|&(cached, ..)| cached == name)
        {
            return self.old_address_cached(
                attempt,
                address,
                expires,
                &self.right_address_clause(owner),
            );
        }

        if self.duplicate(name) {
            return true;
        }
        // A WINS proxy answers broadcasts from its name cache.
        if method == LookupOutcome::Broadcast
            && let Some(proxy) = self.proxy_of(attempt)
            && let Some(relayed) = self.attempt(proxy, name, None)
        {
            return self.wrong_address(relayed, LookupOutcome::Cache, address);
        }
        false
    }

    /// Reports that the client caches `address` until `expires` on its own clock. `contrast` is the clause
    /// that gives the right address.
    fn old_address_cached(
        &mut self,
        attempt: Attempt<'a>,
        address: Ipv4Addr,
        expires: SimTime,
        contrast: &str,
    ) -> bool {
        let Attempt { client, nbt, name, .. } = attempt;
        let who = self.inquiry.name(client);
        let life = nbt.config().profile.cache_life;
        let until = clock(self.sim_time(client, expires));
        let summary = format!(
            "{who} keeps the old address {address} of {name} in its name cache for {life}, \
                 until {until}{contrast}."
        );
        self.report(self.stale_cache(attempt, summary))
    }

    /// Returns the clause ", but HOST has ADDRESS", or nothing if the name has no `owner`.
    fn right_address_clause(&self, owner: Option<Holder<'_>>) -> String {
        let Some(owner) = owner else { return String::new() };
        format!(", but {} has {}", self.inquiry.name(owner.host), owner.nbt.address())
    }

    /// Returns the cause that the client's LMHOSTS file has `address` instead of that of `owner`.
    fn wrong_lmhosts_line(
        &self,
        Attempt { client, name, .. }: Attempt<'_>,
        address: Ipv4Addr,
        owner: Option<Holder<'_>>,
    ) -> Reason {
        let who = self.inquiry.name(client);
        let contrast = self.right_address_clause(owner);
        let summary = format!(
            "The LMHOSTS file of {who} maps {name} to {}{contrast}.",
            self.describe([address])
        );
        let cause = reason(client, Setting, "nbt.lmhosts-wrong-address", summary);
        let setting = self.nbt_setting(client, ClientKeys::LMHOSTS, None);
        let mut corrected = None;
        // Only lines that the scenario lists can be corrected, and not those of a file.
        if let Some(Item { value: Toml::List(items), .. }) = self.plan.source.get(&setting.path)
            && let Some(owner) = owner
        {
            let right = owner.nbt.address();
            let mut lines = Vec::new();
            for line in items.iter().filter_map(Item::text).flat_map(str::lines) {
                // The same address may be right for the names on other lines.
                if self.lmhosts_address(line, name) == Some(address) {
                    lines.push(line.replacen(&address.to_string(), &right.to_string(), 1));
                } else {
                    lines.push(line.to_string());
                }
            }
            corrected = Some(quoted_list(lines));
        }
        cause.fix(setting, corrected)
    }

    /// Returns the address that one `line` of an LMHOSTS file gives for `name`, if any.
    fn lmhosts_address(&self, line: &str, name: NetbiosName) -> Option<Ipv4Addr> {
        let (_, parsed) = read_lines(line.as_bytes(), self.plan.code_page).ok()?.pop()?;
        match parsed {
            Ok(LmhostsLine::Mapping(mapping)) if maps_name(&mapping, name) => Some(mapping.address),
            _ => None,
        }
    }

    /// Returns a cause that blames the lifetime of the client's name cache.
    fn stale_cache(&self, Attempt { client, nbt, .. }: Attempt<'_>, summary: String) -> Reason {
        let life = nbt.config().profile.cache_life;
        let setting = self.nbt_setting(client, NbtProfile::CACHE_LIFE, Some(&life));
        reason(client, Timer, "nbt.cached-address", summary).fix(setting, ["0s"])
    }

    /// Reports that an address that `lookup` returned has passed to another computer, if it has.
    pub(super) fn reused_address(&mut self, lookup: &FailedLookup) -> bool {
        if lookup.result != LookupResult::Wrong {
            return false;
        }
        for &address in &lookup.found {
            if let Some(host) = self.history.truth.successor_at(address, &lookup.name, self.world) {
                let summary = format!(
                    "{} has {address} now, so {} reaches that computer instead of {}.",
                    self.inquiry.name(host),
                    self.inquiry.name(lookup.client),
                    lookup.name
                );
                return self.report(reason(host, Event, "host.address-reused", summary));
            }
        }
        false
    }

    /// Reports why the domain controllers from the client's LMHOSTS file do not include `address`.
    fn controller_omitted(&mut self, attempt: Attempt<'_>, address: Ipv4Addr) -> bool {
        let Attempt { client, nbt, name, .. } = attempt;
        let who = self.inquiry.name(client);
        let missing = self.describe([address]);
        let opening = format!("{who} takes {name} from its LMHOSTS file");
        let cause = if self.in_lmhosts(attempt, Some(address)) {
            let most = nbt.config().profile.domain_lines_max;
            let summary = format!(
                "{opening}, but uses at most {most} #DOM lines, preloaded ones first, and so omits \
                 {missing}."
            );
            let setting = self.nbt_setting(client, NbtProfile::DOMAIN_LINES_MAX, Some(&most));
            reason(client, Setting, "nbt.lmhosts-line-unused", summary).fix(setting, [25])
        } else {
            let summary = format!("{opening}, which has no #DOM line for {missing}.");
            let setting = self.nbt_setting(client, ClientKeys::LMHOSTS, None);
            reason(client, Setting, "nbt.no-lmhosts-entry", summary).blame(setting)
        };
        self.report(cause)
    }

    /// Reports why the addresses `found` are not those that an expectation lists: a forbidden
    /// address, or else a missing one, or else their order. `found` must not be empty.
    pub(super) fn unexpected_answer(
        &mut self,
        attempt: Attempt<'a>,
        method: LookupOutcome,
        found: &[Ipv4Addr],
    ) -> bool {
        let name = attempt.name;
        let mut answers = self
            .plan
            .expects
            .iter()
            .flat_map(|expectation| expectation.condition.facts.of::<ExpectedAnswer>());
        let Some(expected) =
            answers.find(|expected| expected.name == name && !expected.matches(found))
        else {
            return false;
        };
        if let Some(&address) = found.iter().find(|address| expected.lacks.contains(address)) {
            return self.wrong_address(attempt, method, address);
        }

        let mut wanted =
            Vec::from_iter(expected.starts_with.iter().chain(&expected.contains).copied());
        if expected.count.is_some_and(|count| found.len() < count) {
            wanted.extend(self.holders(name).iter().map(|holder| holder.nbt.address()));
        }
        let missing = wanted.into_iter().find(|address| !found.contains(address));

        let source = match method {
            LookupOutcome::Wins | LookupOutcome::Cache => self.answering_record(attempt),
            _ => None,
        };
        match (missing, source) {
            (Some(address), Some((server, record))) => {
                self.omitted_by_server(attempt, method, address, server, &record)
            }
            (Some(address), None) => self.omitted_without_server(attempt, method, address, found),
            (None, Some((server, _))) => {
                name.suffix() == Suffix::DOMAIN_CONTROLLERS
                    && !found.starts_with(&expected.starts_with)
                    && self.controller_order(server, name)
            }
            (None, None) => false,
        }
    }

    /// Reports why `found` lacks `address`, for an answer that no server's record accounts for.
    fn omitted_without_server(
        &mut self,
        attempt: Attempt<'a>,
        method: LookupOutcome,
        address: Ipv4Addr,
        found: &[Ipv4Addr],
    ) -> bool {
        let Attempt { client, name, .. } = attempt;
        match method {
            LookupOutcome::Broadcast if !self.servers_of(attempt).is_empty() => {
                self.servers_failed(attempt)
            }
            LookupOutcome::Broadcast => {
                let consequence =
                    format!("it gets only the first answer to its broadcast for {name}");
                self.not_using_wins(client, attempt.nbt, &consequence, None)
            }
            LookupOutcome::Lmhosts if name.suffix().is_domain_suffix() => {
                self.controller_omitted(attempt, address)
            }
            _ => self.wrong_address(attempt, method, found[0]),
        }
    }

    /// Reports why an answer from `server`, which now has `record`, lacks `address`.
    fn omitted_by_server(
        &mut self,
        attempt: Attempt<'_>,
        method: LookupOutcome,
        address: Ipv4Addr,
        server: HostId,
        record: &NameRecord,
    ) -> bool {
        let Attempt { client, name, .. } = attempt;
        let who = self.inquiry.name(client);
        let server_name = self.plan.server_name(server);
        if record.kind == NameKind::Group {
            let summary = format!(
                "{name} is a normal group on {server_name}, which stores no members and answers \
                 with 255.255.255.255."
            );
            return self.report(reason(server, Setting, "wins.normal-group", summary));
        }
        if !record.has_address(address) {
            return self.missing_address(server, record, address);
        }
        if method != LookupOutcome::Cache {
            return false;
        }
        let life = attempt.nbt.config().profile.cache_life;
        let summary = format!(
            "{who} keeps an answer for {name} without {address} in its name cache for {life}."
        );
        self.report(self.stale_cache(attempt, summary))
    }

    /// Reports the setting that decides the order in which `server` lists the `<1C>` group `name`.
    fn controller_order(&mut self, server: HostId, name: NetbiosName) -> bool {
        let Some(wins) = self.wins(server) else { return false };
        let profile = &wins.core().profile;
        let (key, value, why) = if profile.randomize_1c {
            (WinsProfile::RANDOMIZE_1C, true, "rotates the list at random")
        } else if profile.prepend_1b {
            let why = "puts the primary domain controller first, and then its own clients";
            (WinsProfile::PREPEND_1B, true, why)
        } else {
            (WinsProfile::PREPEND_1B, false, "does not put the primary domain controller first")
        };
        let server_name = self.plan.server_name(server);
        let summary = format!("{server_name} {why} when it answers a query for {name}.");
        let cause = reason(server, Setting, "wins.answer-order", summary);
        self.report(cause.fix(self.wins_setting(server, key, Some(&value)), [!value]))
    }

    /// Reports the server for which a lookup that ended now has waited in vain, if there is one.
    pub(super) fn waited_for_server(&mut self, attempt: Attempt<'a>) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let profile = &nbt.config().profile;
        let since = started.unwrap_or(self.at);
        let patience = profile.server_timeout * u64::from(profile.server_tries);
        let Some(&address) = nbt.server_list().first() else { return false };
        let query =
            self.server_at(address).and_then(|server| self.past(server)?.queries.get(&name));
        let has_answered = query.is_some_and(|query| query.at >= since);
        if has_answered || self.at.since(since) < patience || self.servers_of(attempt).is_empty() {
            return false;
        }
        let who = self.inquiry.name(client);
        let server_name = self.server_label(address);
        let consequence =
            format!("{who} waits {patience} for {server_name} before it tries another source.");
        self.query_unanswered(attempt, address, &consequence)
    }

    /// Reports any other reason why a lookup that ended now was slow.
    pub(super) fn slow(&mut self, attempt: Attempt<'a>, method: LookupOutcome) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let who = self.inquiry.name(client);
        let profile = &nbt.config().profile;
        let since = started.unwrap_or(self.at);
        // A lookup counts as slow only if at least one try can have timed out.
        if self.at.since(since) < profile.server_timeout.min(profile.broadcast_timeout) {
            return false;
        }
        if method == LookupOutcome::Lmhosts {
            return self.not_preloaded(attempt);
        } else if method == LookupOutcome::Wins && nbt.node_type() == NodeType::M {
            let wait = profile.broadcast_timeout * u64::from(profile.broadcast_tries);
            let summary = format!(
                "{who} is an M-node, so it broadcasts for {wait} before it asks WINS for {name}."
            );
            return self.wrong_node_type(client, NodeType::M, "nbt.m-node", summary, None);
        }
        let Some(&address) = self.servers_of(attempt).first() else { return false };
        let consequence = format!("{who} had to wait for the answer to its query for {name}.");
        match method {
            LookupOutcome::Wins => self.query_unanswered(attempt, address, &consequence),
            _ => self.servers_failed(attempt),
        }
    }

    /// Reports why the client has not preloaded its LMHOSTS entry for the name, if that is so.
    fn not_preloaded(&mut self, Attempt { client, nbt, name, .. }: Attempt<'_>) -> bool {
        let who = self.inquiry.name(client);
        let profile = &nbt.config().profile;
        let mut lines =
            Vec::from_iter(nbt.config().lmhosts.iter().flat_map(|lmhosts| lmhosts.mappings()));
        lines.retain(|line| line.keywords.preload);
        let why = if nbt.can_preload(name) {
            "is in an #INCLUDE file that could not be read when the #PRE lines were loaded".into()
        } else if !lines.iter().any(|line| line.name.base() == name.base()) {
            "lacks #PRE".into()
        } else if lines.len() > profile.preloads_max as usize {
            format!("is beyond the limit of {} #PRE lines", profile.preloads_max)
        } else {
            return false;
        };
        let summary = format!(
            "The LMHOSTS entry for {name} on {who} {why}, so {who} reads it only after the network \
             lookup has failed."
        );
        let cause = reason(client, Setting, "nbt.lmhosts-not-preloaded", summary);
        self.report(cause.blame(self.nbt_setting(client, ClientKeys::LMHOSTS, None)))
    }
}
