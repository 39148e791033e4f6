//! Explains a lookup that found a name, but with unsuitable addresses or too slowly.

use super::case::{Case, clock, reason};
use super::lookup::Attempt;
use crate::nbt::NameState;
use crate::nbt::NbtProfile;
use crate::nbt::model::ground_truth::connects;
use crate::nbt::model::keywords::ClientKeys;
use crate::nbt::model::questions::ExpectedAnswer;
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::{NameKind, WinsProfile};
use std::net::Ipv4Addr;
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
        let profile = &nbt.config().profile;
        let holders = self.holders(name);
        let scope = &nbt.config().scope;
        let foreign = holders
            .iter()
            .find(|holder| holder.nbt.has_address(address) && holder.nbt.config().scope != *scope);
        if let Some(other) = foreign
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

        let owner = holders.iter().find(|holder| holder.state != NameState::Conflict);
        if let Some(owner) = owner
            && method == LookupOutcome::Lmhosts
            && name.suffix() == Suffix::DOMAIN_CONTROLLERS
        {
            return self.controller_omitted(attempt, owner.nbt.address());
        }
        let is = owner.map_or(String::new(), |owner| {
            format!(", but {} has {}", self.inquiry.name(owner.host), owner.nbt.address())
        });
        if matches!(method, LookupOutcome::Lmhosts | LookupOutcome::Cache)
            && self.in_lmhosts(attempt, Some(address))
            && !holders.iter().any(|holder| holder.nbt.has_address(address))
        {
            let summary = format!(
                "The LMHOSTS file of {who} maps {name} to {}{is}.",
                self.describe([address])
            );
            let cause = reason(client, Setting, "nbt.lmhosts-wrong-address", summary);
            let setting = self.nbt_setting(client, ClientKeys::LMHOSTS, None);
            let mut corrected = None;
            // Only lines that the scenario lists can be corrected, and not those of a file.
            if let Some(lines) = &setting.value
                && lines.starts_with('[')
                && let Some(owner) = owner
            {
                let right = owner.nbt.address();
                corrected = Some(lines.replace(&format!("{address} "), &format!("{right} ")));
            }
            return self.report(cause.fix(setting, corrected));
        }

        if let Some(owner) = holders.iter().find(|holder| holder.nbt.has_address(address))
            && self.world.adapters(owner.host).count() > 1
            && !connects(client, address, self.at, self.world)
        {
            let other = self.inquiry.name(owner.host);
            let summary = format!(
                "{other} is multihomed, and {who} uses its address {address} for {name}, which \
                 it cannot reach."
            );
            return self.report(reason(owner.host, Setting, "nbt.unreachable-adapter", summary));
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
            let life = profile.cache_life;
            let until = clock(self.sim_time(client, expires));
            let summary = format!(
                "{who} keeps the old address {address} of {name} in its name cache for {life}, \
                 until {until}{is}."
            );
            let setting = self.nbt_setting(client, NbtProfile::CACHE_LIFE, Some(&life));
            let cause = reason(client, Timer, "nbt.cached-address", summary);
            return self.report(cause.fix(setting, ["0s"]));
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
        let cause = |code, why| {
            reason(
                client,
                Setting,
                code,
                format!("{who} takes {name} from its LMHOSTS file, {why} {missing}."),
            )
        };
        self.report(if self.in_lmhosts(attempt, Some(address)) {
            let most = nbt.config().profile.domain_lines_max;
            cause(
                "nbt.lmhosts-line-unused",
                format!("but uses at most {most} #DOM lines, preloaded ones first, and so omits"),
            )
            .fix(self.nbt_setting(client, NbtProfile::DOMAIN_LINES_MAX, Some(&most)), [25])
        } else {
            cause("nbt.no-lmhosts-entry", "which has no #DOM line for".into())
                .blame(self.nbt_setting(client, ClientKeys::LMHOSTS, None))
        })
    }

    /// Reports why the addresses `found` are not those that an expectation lists.
    pub(super) fn unexpected_answer(
        &mut self,
        attempt: Attempt<'a>,
        method: LookupOutcome,
        found: &[Ipv4Addr],
    ) -> bool {
        let Attempt { client, name, .. } = attempt;
        let mut all = self
            .plan
            .expects
            .iter()
            .flat_map(|expectation| expectation.condition.facts.of::<ExpectedAnswer>());
        let Some(expected) = all.find(|expected| expected.name == name && !expected.matches(found))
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
        let Some((server, record)) = source else {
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
                (Some(address), LookupOutcome::Lmhosts) if name.suffix().is_domain_suffix() => {
                    self.controller_omitted(attempt, address)
                }
                (Some(_), _) => self.wrong_address(attempt, method, found[0]),
            };
        };
        let Some(address) = missing else {
            return name.suffix() == Suffix::DOMAIN_CONTROLLERS
                && !found.starts_with(&expected.starts_with)
                && self.controller_order(server, name);
        };

        let who = self.inquiry.name(client);
        let own = self.plan.server_name(server);
        if record.kind == NameKind::Group {
            let summary = format!(
                "{name} is a normal group on {own}, which stores no members and answers with \
                 255.255.255.255."
            );
            return self.report(reason(server, Setting, "wins.normal-group", summary));
        } else if record.has_address(address) {
            if method != LookupOutcome::Cache {
                return false;
            }
            let life = attempt.nbt.config().profile.cache_life;
            let summary = format!(
                "{who} keeps an answer for {name} without {address} in its name cache for \
                 {life}."
            );
            let setting = self.nbt_setting(client, NbtProfile::CACHE_LIFE, Some(&life));
            let cause = reason(client, Timer, "nbt.cached-address", summary);
            return self.report(cause.fix(setting, ["0s"]));
        }
        self.missing_address(server, &record, address)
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
        let own = self.plan.server_name(server);
        let summary = format!("{own} {why} when it answers a query for {name}.");
        let cause = reason(server, Setting, "wins.answer-order", summary);
        self.report(cause.fix(self.wins_setting(server, key, Some(&value)), [!value]))
    }

    /// Reports the server for which a lookup that ended now has waited in vain, if there is one.
    pub(super) fn waited_for_server(&mut self, attempt: Attempt<'a>) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let profile = &nbt.config().profile;
        let since = started.unwrap_or(self.at);
        let patience = profile.server_timeout * u64::from(profile.server_tries);
        let has_answered = |address| {
            let query =
                self.server_at(address).and_then(|server| self.past(server)?.queries.get(&name));
            query.is_some_and(|&(at, _)| at >= since)
        };
        let Some(&address) = nbt.server_list().first() else { return false };
        let who = self.inquiry.name(client);
        let own = self.server_label(address);
        let consequence =
            format!("{who} waits {patience} for {own} before it tries another source.");
        self.at.since(since) >= patience
            && !self.servers_of(attempt).is_empty()
            && !has_answered(address)
            && self.query_unanswered(attempt, address, &consequence)
    }

    /// Reports any other reason why a lookup that ended now was slow.
    pub(super) fn slow(&mut self, attempt: Attempt<'a>, method: LookupOutcome) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let who = self.inquiry.name(client);
        let profile = &nbt.config().profile;
        let since = started.unwrap_or(self.at);
        if self.at.since(since) < profile.server_timeout.min(profile.broadcast_timeout) {
            return false;
        }
        if method == LookupOutcome::Lmhosts {
            let mut lines =
                Vec::from_iter(nbt.config().lmhosts.iter().flat_map(|lmhosts| lmhosts.mappings()));
            lines.retain(|line| line.keywords.preload);
            let why = if nbt.can_preload(name) {
                "is in an #INCLUDE file that could not be read when the #PRE lines were loaded"
                    .into()
            } else if !lines.iter().any(|line| line.name.base() == name.base()) {
                "lacks #PRE".into()
            } else if lines.len() > profile.preloads_max as usize {
                format!("is beyond the limit of {} #PRE lines", profile.preloads_max)
            } else {
                return false;
            };
            let summary = format!(
                "The LMHOSTS entry for {name} on {who} {why}, so {who} reads it only after the \
                 network lookup has failed."
            );
            let cause = reason(client, Setting, "nbt.lmhosts-not-preloaded", summary);
            return self.report(cause.blame(self.nbt_setting(client, ClientKeys::LMHOSTS, None)));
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
}
