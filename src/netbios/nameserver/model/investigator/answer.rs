//! Explains a lookup that found a name, but with unsuitable addresses or too slowly.

use super::case::{Case, clock, reason};
use super::lookup::Attempt;
use crate::nbt::NameState;
use crate::nbt::NbtProfile;
use crate::nbt::model::ground_truth::connects;
use crate::nbt::model::keywords::ClientKeys;
use crate::nbt::model::questions::ExpectedAnswer;
use crate::wins::NameKind;
use crate::wins::WinsProfile;
use crate::wins::model::plan::WinsPlanExt;
use std::net::Ipv4Addr;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::{FailedLookup, MissingName};
use winstorm_wire::Suffix;
use winstorm_wire::name_calls::LookupOutcome;
use winstorm_wire::name_service::NodeType;

impl<'a> Case<'a, '_> {
    /// Reports why `method` supplied the unwanted `address`.
    pub(super) fn wrong_address(
        &mut self,
        attempt: Attempt<'a>,
        method: LookupOutcome,
        address: Ipv4Addr,
    ) -> bool {
        let Attempt { client, nbt, name, .. } = attempt;
        let (who, profile) = (self.inquiry.name(client), &nbt.config().profile);
        let holders = self.holders(name);
        let scope = &nbt.config().scope;
        let foreign = holders
            .iter()
            .find(|holder| holder.nbt.has_address(address) && holder.nbt.config().scope != *scope);
        if let Some(other) =
            foreign.filter(|_| holders.iter().all(|holder| holder.nbt.config().scope != *scope))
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
        if let Some(owner) = owner.filter(|_| {
            method == LookupOutcome::Lmhosts && name.suffix() == Suffix::DOMAIN_CONTROLLERS
        }) {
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
            let corrected =
                setting.value.as_ref().zip(owner).filter(|(lines, _)| lines.starts_with('['));
            let corrected = corrected.map(|(lines, owner)| {
                lines.replace(&format!("{address} "), &format!("{} ", owner.nbt.address()))
            });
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
        let source =
            self.answering_record(attempt).filter(|(_, record)| record.has_address(address));
        if let (Some((server, record)), LookupOutcome::Wins | LookupOutcome::Cache) =
            (source, method)
        {
            return self.wrong_record(server, &record, address);
        }
        let cached = nbt.cached().find(|entry| entry.0 == name);
        let Some((.., expires)) = cached.filter(|_| method == LookupOutcome::Cache) else {
            let proxy = self.proxy_of(attempt).filter(|_| method == LookupOutcome::Broadcast);
            let by_proxy = proxy.and_then(|proxy| self.attempt(proxy, name, None));
            return self.duplicate(name)
                || by_proxy.is_some_and(|relayed| {
                    self.wrong_address(relayed, LookupOutcome::Cache, address)
                });
        };
        let (life, until) = (profile.cache_life, clock(expires));
        let summary = format!(
            "{who} keeps the old address {address} of {name} in its name cache for {life}, until \
             {until}{is}."
        );
        let setting = self.nbt_setting(client, NbtProfile::CACHE_LIFE, Some(&life));
        self.report(reason(client, Timer, "nbt.cached-address", summary).fix(setting, ["0s"]))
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
        let (who, missing) = (self.inquiry.name(client), self.describe([address]));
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
        let holders = self.holders(name);
        let listed = expected.starts_with.iter().chain(&expected.contains).copied();
        let is_short = expected.count.is_some_and(|count| found.len() < count);
        let members = holders.iter().map(|holder| holder.nbt.address()).filter(|_| is_short);
        let missing = listed.chain(members).find(|address| !found.contains(address));
        let (who, from_wins) = (
            self.inquiry.name(client),
            matches!(method, LookupOutcome::Wins | LookupOutcome::Cache),
        );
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
                (Some(address), LookupOutcome::Lmhosts) if name.suffix().is_domain_suffix() => {
                    self.controller_omitted(attempt, address)
                }
                (Some(_), _) => self.wrong_address(attempt, method, found[0]),
            };
        };
        let own = self.plan.server_name(server);
        let Some(address) = missing else {
            let Some(profile) = self.wins(server).map(|wins| &wins.core().profile) else {
                return false;
            };
            let (key, value, why) = match (profile.randomize_1c, profile.prepend_1b) {
                _ if name.suffix() != Suffix::DOMAIN_CONTROLLERS
                    || found.starts_with(&expected.starts_with) =>
                {
                    return false;
                }
                (true, _) => (WinsProfile::RANDOMIZE_1C, true, "rotates the list at random"),
                (_, false) => (
                    WinsProfile::PREPEND_1B,
                    false,
                    "does not put the primary domain controller first",
                ),
                (_, true) => (
                    WinsProfile::PREPEND_1B,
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
                let setting = self.nbt_setting(client, NbtProfile::CACHE_LIFE, Some(&life));
                self.report(
                    reason(client, Timer, "nbt.cached-address", summary).fix(setting, ["0s"]),
                )
            };
        }
        self.missing_address(server, &record, address)
    }

    /// Reports the server for which a lookup that ended now has waited in vain, if there is one.
    pub(super) fn waited_for_server(&mut self, attempt: Attempt<'a>) -> bool {
        let Attempt { client, nbt, name, started } = attempt;
        let (profile, since) = (&nbt.config().profile, started.unwrap_or(self.at));
        let patience = profile.server_timeout * u64::from(profile.server_tries);
        let has_answered = |address| {
            let query =
                self.server_at(address).and_then(|server| self.past(server)?.queries.get(&name));
            query.is_some_and(|&(at, _)| at >= since)
        };
        let Some(&address) = nbt.server_list().first() else { return false };
        let (who, own) = (self.inquiry.name(client), self.server_label(address));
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
        let (who, profile) = (self.inquiry.name(client), &nbt.config().profile);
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
            return self.wrong_node_type((client, NodeType::M), "nbt.m-node", summary, None);
        }
        let Some(&address) = self.servers_of(attempt).first() else { return false };
        let consequence = format!("{who} had to wait for the answer to its query for {name}.");
        match method {
            LookupOutcome::Wins => self.query_unanswered(attempt, address, &consequence),
            _ => self.servers_failed(attempt),
        }
    }
}
