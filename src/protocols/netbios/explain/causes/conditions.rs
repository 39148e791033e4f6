//! Reduces a failed condition or metric to one name whose path can be followed.
//!
//! `failed_condition` and `failed_metric` dispatch to a method that picks a representative record
//! or holder, and passes it to `holder`, `records` or `replication`. Hosts and servers are tried in
//! the order given, and the first cause ends the search. Where the choice is free, a `<20>` (Server
//! service) name is preferred.
//!
//! `Inquiry::is_wanted` is `false` if the condition was expected not to hold. Only a condition on a
//! record is explained in that case.

use super::case::{Case, Holder, clock, reason};
use super::divergence::NO_AGREEMENT;
use crate::history::nbt::catalogue::{NAMES_IN_CONFLICT, TIME_UNTIL_FOUND};
use crate::history::nbt::findable::is_registered;
use crate::history::nbt::questions::{NameCondition, RecordFilter};
use crate::history::wins::catalogue::QUEUE_DROPPED;
use crate::history::wins::convergence::DIVERGENCE_TIME;
use crate::history::wins::overload::OVERLOAD_TIME;
use crate::history::wins::propagation::disputes::DISPUTE_TIME;
use crate::history::wins::propagation::lag::LAG;
use crate::host::operations::NetbiosHostExt;
use crate::keys::nbt::keywords::ClientKeys;
use crate::keys::servers::WinsPlanExt;
use crate::machines::nbt::{NameState, NameUse, Registrar, ReturnRule};
use crate::machines::wins::{NameKind, NameRecord, Owner, RecordState};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, keyword_of};
use winstorm_scenario::CountRange;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::metrics::faults::{CONVERGENCE_TIME, DETECTION_TIME, FAILOVER};
use winstorm_scenario::metrics::losses::LOST_REGISTRATIONS;
use winstorm_sim::HostId;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// A record that one server has, and that the server `to` has not received.
pub(super) struct Difference {
    pub record: NameRecord,
    pub to: HostId,
    /// Since when the other server has had the record.
    pub since: Option<SimTime>,
    rank: Rank,
}

/// The order in which differences are explained, lowest first. The fields are compared in the order
/// of their declaration, and `false` comes before `true`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// Whether the target has already seen the version, which is then less likely to be the one
    /// that should win.
    is_seen: bool,
    /// Whether the target has merely added members. The question is then why the source lacks
    /// those.
    is_merged: bool,
    /// Since when the source has had the record.
    since: Option<SimTime>,
    /// Whether the suffix is any other than `<20>`.
    is_minor: bool,
    name: NetbiosName,
}

/// Returns whether `record` has every address of `other`.
fn covers(record: &NameRecord, other: &NameRecord) -> bool {
    other.addresses().all(|address| record.has_address(address))
}

/// Returns whether a server that has `stored` has yet to receive another server's `record`.
fn needs_replica(stored: Option<&NameRecord>, record: &NameRecord) -> bool {
    let is_superseded = stored
        .is_some_and(|stored| stored.owner == record.owner && stored.version > record.version);
    // A released record does not replicate.
    if record.state == RecordState::Released || is_superseded {
        return false;
    }
    // A tombstone is equivalent to no record.
    let Some(stored) = stored.filter(|stored| stored.state != RecordState::Tombstone) else {
        return record.state != RecordState::Tombstone;
    };
    if record.state == RecordState::Tombstone || record.kind != stored.kind {
        return true;
    }
    // A normal group has no members to compare.
    let is_alike =
        record.kind == NameKind::Group || (covers(record, stored) && covers(stored, record));
    !is_alike
}

impl<'a> Case<'a, '_> {
    /// Reports why `condition` does not have the wanted value.
    pub(super) fn failed_condition(&mut self, condition: &NameCondition) -> bool {
        match condition {
            NameCondition::Record { servers, name, scope, fits, addresses } => servers
                .iter()
                .any(|&server| self.unexpected_record(server, *name, scope, fits, addresses)),
            // The arms below explain only why a condition does not hold.
            _ if !self.inquiry.is_wanted => false,
            NameCondition::DatabasesAgree(servers) => self.databases_differ(servers),
            NameCondition::RecordCount { servers, owner, state, within } => {
                servers.iter().any(|&server| self.wrong_count(server, *owner, *state, within))
            }
            NameCondition::OwnerKnown { servers, owner, within } => {
                servers.iter().any(|&server| self.owner_behind(server, Owner(*owner), within))
            }
            NameCondition::OneHolder(Some(name)) => self.duplicate(*name),
            NameCondition::OneHolder(None) => self.any_duplicate(),
            NameCondition::CurrentServer { hosts, server } => {
                hosts.iter().any(|&host| self.other_server(host, *server))
            }
            NameCondition::Registered(hosts) => {
                let plan = self.plan;
                let world = self.world;
                hosts
                    .iter()
                    .filter(|host| !is_registered(**host, plan, world))
                    .any(|&host| self.lacks_names(host))
                    || hosts.iter().any(|&host| self.not_stored(host))
            }
        }
    }

    /// Reports why a metric of replication or registration is too high.
    pub(super) fn failed_metric(&mut self, metric: &str) -> bool {
        if let Some(parts) = DETECTION_TIME.parts(metric) {
            self.late_detection(parts[0])
        } else if metric == FAILOVER.name {
            self.slow_failover(metric)
        } else if metric == TIME_UNTIL_FOUND.name {
            self.found_late()
        } else if metric == OVERLOAD_TIME.name {
            self.long_overload()
        } else if let Some(parts) = CONVERGENCE_TIME.parts(metric) {
            self.slow_convergence(parts[0])
        } else if metric == DIVERGENCE_TIME.name {
            self.long_divergence()
        } else if metric == LAG.name {
            self.longest_lag()
        } else if metric == DISPUTE_TIME.name {
            self.longest_dispute()
        } else if metric == LOST_REGISTRATIONS.name {
            self.registrations_lost()
        } else if metric == NAMES_IN_CONFLICT.name {
            let clients = self.clients;
            clients.conflicts.keys().any(|&(host, name)| self.refused(host, name))
        } else {
            let counts_drops =
                |server: &HostId| QUEUE_DROPPED.named(&[&self.plan.server_name(*server)]) == metric;
            self.plan
                .wins_servers()
                .find(counts_drops)
                .is_some_and(|server| self.overloaded(server))
        }
    }

    /// Reports why the databases of `servers` do not agree.
    pub(super) fn databases_differ(&mut self, servers: &[HostId]) -> bool {
        for &server in servers {
            if self.server_down(server, "Its database cannot agree with the others.") {
                return true;
            }
        }
        for Difference { record, to, .. } in self.differences(servers) {
            if self.not_replicated(&record, to) {
                return true;
            }
        }
        let now = self.at..self.at + SimDuration(1);
        servers.iter().any(|&server| self.lost_by_registrar(server))
            || servers.iter().any(|&server| self.was_out(server, now.clone(), NO_AGREEMENT))
    }

    /// Reports why two hosts hold the same unique name, if any do. Each subnet may have its own
    /// holder of a `<1D>` name.
    fn any_duplicate(&mut self) -> bool {
        let unique = self.all_names().filter(|holder| holder.kind == NameUse::Unique);
        let holders = SortedMap::counted(unique.map(|holder| holder.name));
        let mut shared = holders
            .iter()
            .filter(|(name, count)| **count > 1 && name.suffix() != Suffix::LOCAL_MASTER);
        shared.any(|(name, _)| self.duplicate(*name))
    }

    /// Reports why registrations were lost, preferably by one that is still missing.
    fn registrations_lost(&mut self) -> bool {
        if self.unrecorded_name() {
            return true;
        }
        let consequence = "Names stay lost until their hosts refresh them.";
        for server in self.plan.wins_servers() {
            if self.wiped(server, SimTime::ZERO, consequence)
                || self.restored(server, (SimTime::ZERO, self.at), consequence)
            {
                return true;
            }
        }
        self.history.found.was_any_overdue(self.at, self.world) && self.found_late()
    }

    /// Returns the entries of the name tables of all hosts.
    fn all_names(&self) -> impl Iterator<Item = Holder<'a>> {
        self.plan.host_refs().flat_map(|host| self.names_of(host))
    }

    /// Returns the records of `server` in any state, or none if the server is not running.
    fn records(&self, server: HostId) -> Vec<NameRecord> {
        let Some(wins) = self.wins(server) else { return Vec::new() };
        wins.core().names.iter().map(|record| record.into_owned()).collect()
    }

    /// Reports why the record of `name` on `server` does not have the wanted value of `fits`.
    /// `addresses` are those that the record should have, if the condition lists them.
    fn unexpected_record(
        &mut self,
        server: HostId,
        name: NetbiosName,
        scope: &ScopeId,
        fits: &RecordFilter,
        addresses: &[Ipv4Addr],
    ) -> bool {
        let is_wanted = self.inquiry.is_wanted;
        let is_good = |record: Option<&NameRecord>| fits(record) == is_wanted;
        let stored = self.record(server, name, scope);
        if is_good(stored.as_ref()) {
            return false;
        }
        let Some(record) = stored else { return self.missing_record(server, name, scope) };

        // The filter is opaque, so find out what it wants by trying it on variants of the record.
        let is_good_as = |state| is_good(Some(&NameRecord { state, ..record.clone() }));
        let should_be_gone = is_good(None) || is_good_as(RecordState::Tombstone);
        if !record.is_active() {
            return if should_be_gone {
                self.lingering(server, &record)
            } else {
                self.missing_record(server, name, scope)
            };
        }
        if should_be_gone || is_good_as(RecordState::Released) {
            let first = record.addresses().next().unwrap_or(Ipv4Addr::UNSPECIFIED);
            return self.wrong_record(server, &record, first);
        }

        if let Some(&address) = addresses.iter().find(|address| !record.has_address(**address)) {
            return self.missing_address(server, &record, address);
        }
        if !addresses.is_empty()
            && let Some(address) = record.addresses().find(|address| !addresses.contains(address))
        {
            return self.wrong_record(server, &record, address);
        }
        let mut elsewhere =
            self.plan.wins_servers().filter_map(|server| self.record(server, name, scope));
        if let Some(better) = elsewhere.find(|record| is_good(Some(record))) {
            return self.not_replicated(&better, server);
        }
        self.static_mapping(server, &record, "") || self.registered_differently(server, &record)
    }

    /// Reports how the dynamic `record` of `server` was registered. Always reports a cause.
    fn registered_differently(&mut self, server: HostId, record: &NameRecord) -> bool {
        let name = record.name;
        let server_name = self.plan.server_name(server);
        let owner = self.server_label(record.owner.0);
        let kind = keyword_of(record.kind);
        let addresses = self.describe(record.addresses());
        let summary = format!(
            "{addresses} registered {name} with {owner}, so {server_name} has a dynamic {kind} \
             record that {owner} owns, with version {}.",
            record.version
        );
        self.report(reason(server, Event, "wins.registered-differently", summary))
    }

    /// Reports why the active `record` of `server` lacks `address`.
    pub(super) fn missing_address(
        &mut self,
        server: HostId,
        record: &NameRecord,
        address: Ipv4Addr,
    ) -> bool {
        let server_name = self.plan.server_name(server);
        let name = record.name;
        if self.static_mapping(server, record, &format!("{server_name} lacks {address}")) {
            return true;
        } else if let Some(holder) =
            self.holders(name).into_iter().find(|holder| holder.nbt.has_address(address))
        {
            return self.undelivered(holder, server);
        }
        let Some(host) =
            self.plan.host_refs().find(|host| self.plan.hosts[host.index()].has_address(address))
        else {
            return false;
        };
        let who = self.inquiry.name(host);
        let cause = |why| {
            reason(
                host,
                Setting,
                "nbt.not-a-holder",
                format!("{who} does not register {name}, because {why}."),
            )
        };
        let cause = match name.suffix() {
            Suffix::DOMAIN_CONTROLLERS => cause("it is not a controller of that domain")
                .fix(self.nbt_setting(host, ClientKeys::ROLE, None), ["bdc"])
                .suggest([format!("{}={}", self.nbt_path(host, ClientKeys::DOMAIN), name.text())]),
            _ => cause("it is not configured with that name"),
        };
        self.netbt_down(host, &format!("It does not register {name}.")) || self.report(cause)
    }

    /// Compares the first of `servers` with each of the others in both directions, and returns at
    /// most one difference for each direction, ordered by [`Rank`].
    pub(super) fn differences(&self, servers: &[HostId]) -> Vec<Difference> {
        // If any two servers differ, one of them differs from the first.
        let Some((&first, others)) = servers.split_first() else { return Vec::new() };
        let mut differences = Vec::new();
        for &other in others {
            differences.extend(self.first_difference(first, other));
            differences.extend(self.first_difference(other, first));
        }
        winstorm_base::sorted_by_key(differences, |difference| difference.rank)
    }

    /// Returns the record of the lowest [`Rank`] that `from` has and `to` has not received. Returns
    /// `None` if there is none, or if either server is not running.
    fn first_difference(&self, from: HostId, to: HostId) -> Option<Difference> {
        let target = self.wins(to)?.core();
        let mut first: Option<Difference> = None;
        for record in self.wins(from)?.core().names.unsorted() {
            let stored = target.names.get(&record.name, &record.scope);
            if !needs_replica(stored.as_deref(), &record) {
                continue;
            }
            let is_seen =
                record.owner == target.own || target.names.maximum(record.owner) >= record.version;
            let is_merged = is_seen
                && stored.is_some_and(|stored| {
                    stored.kind.has_member_list()
                        && covers(&stored, &record)
                        && self.fate_of_replica(from, to, &record, &stored).is_none()
                });
            let since = self.had_since(from, &record);
            let is_minor = record.name.suffix() != Suffix::SERVER;
            let rank = Rank { is_seen, is_merged, since, is_minor, name: record.name };
            if first.as_ref().is_none_or(|first| rank < first.rank) {
                first = Some(Difference { record: record.into_owned(), to, since, rank });
            }
        }
        first
    }

    /// Reports why `server` has released a name that it has granted to a host, if it has.
    fn lost_by_registrar(&mut self, server: HostId) -> bool {
        let registered =
            NameState::Registered { by: Registrar::Wins(self.plan.server_address(server)) };
        let is_released = |holder: &Holder<'_>| {
            let record = self.record(server, holder.name, &holder.nbt.config().scope);
            record.is_some_and(|record| record.state == RecordState::Released)
        };
        let lost = self.all_names().find(|holder| {
            holder.state == registered && holder.kind == NameUse::Unique && is_released(holder)
        });
        lost.is_some_and(|holder| self.undelivered(holder, server))
    }

    /// Reports a server name that its host has registered but that no running server has.
    fn unrecorded_name(&mut self) -> bool {
        let is_lost = |holder: &Holder<'_>| {
            let name = holder.name;
            let scope = &holder.nbt.config().scope;
            let mut records = self
                .plan
                .wins_servers()
                .filter_map(|server| self.active_record(server, name, scope));
            name.suffix() == Suffix::SERVER
                && holder.state != NameState::Conflict
                && holder.nbt.current_server().is_some()
                && !records
                    .any(|record| record.addresses().any(|address| holder.nbt.has_address(address)))
        };
        let server = self.plan.wins_servers().find(|&server| self.wins(server).is_some());
        let lost = self.all_names().find(is_lost);
        lost.zip(server).is_some_and(|(holder, server)| self.undelivered(holder, server))
    }

    /// Reports why the number of matching records on `server` is not `within` its limits.
    fn wrong_count(
        &mut self,
        server: HostId,
        owner: Option<Ipv4Addr>,
        state: Option<RecordState>,
        within: &CountRange,
    ) -> bool {
        if self.server_down(server, "") {
            return true;
        }
        let matches = |record: &NameRecord| {
            owner.is_none_or(|owner| record.owner.0 == owner)
                && state.is_none_or(|state| record.state == state)
        };
        let (counted, others): (Vec<_>, Vec<_>) =
            self.records(server).into_iter().partition(matches);
        let count = counted.len() as u64;
        if within.holds(count) {
            return false;
        }

        let candidates = if within.at_most.is_some_and(|most| count > most) {
            // A counted record should have left its state by now.
            counted
        } else if state.is_some_and(|state| state != RecordState::Active) {
            // Another record should have aged into the counted state by now.
            others
        } else {
            return self.too_few_records(server, matches);
        };
        let held = SortedSet::from_iter(self.all_names().map(|holder| holder.name));
        let is_abandoned =
            |record: &&NameRecord| !record.is_static() && !held.contains(&record.name);
        candidates.iter().find(is_abandoned).is_some_and(|record| self.lingering(server, record))
    }

    /// Reports why `server` lacks an active record: a matching one that another server has, or else
    /// that of a running host, or else that of a host that is down.
    fn too_few_records(&mut self, server: HostId, matches: impl Fn(&NameRecord) -> bool) -> bool {
        let is_missing = |name, scope: &ScopeId| self.active_record(server, name, scope).is_none();
        let mut elsewhere = self.plan.wins_servers().flat_map(|server| self.records(server));
        let record = elsewhere.find(|record| {
            record.is_active() && matches(record) && is_missing(record.name, &record.scope)
        });
        let holder = self.all_names().find(|holder| {
            holder.name.suffix() == Suffix::SERVER
                && is_missing(holder.name, &holder.nbt.config().scope)
        });
        match (record, holder) {
            (Some(record), _) => self.missing_record(server, record.name, &record.scope),
            (None, Some(holder)) => self.undelivered(holder, server),
            (None, None) => {
                let plan = self.plan;
                plan.host_refs().any(|host| self.host_down(host, "It registers no names."))
            }
        }
    }

    /// Reports why `server` knows too few versions of `owner`, if that is so.
    fn owner_behind(&mut self, server: HostId, owner: Owner, within: &CountRange) -> bool {
        let Some(wins) = self.wins(server) else { return self.server_down(server, "") };
        let known = wins
            .core()
            .owner_versions()
            .find(|&(other, _)| other == owner)
            .map_or(0, |(_, version)| version.0);
        let is_behind = within.at_least.is_some_and(|least| known < least);
        if !is_behind {
            return false;
        }
        let mut elsewhere = self.plan.wins_servers().flat_map(|server| self.records(server));
        let newer = elsewhere.find(|record| {
            record.owner == owner
                && record.version.0 > known
                && record.state != RecordState::Released
        });
        match newer {
            Some(record) => self.not_replicated(&record, server),
            None => self.server_at(owner.0).is_some_and(|server| self.server_down(server, "")),
        }
    }

    /// Reports why `host` has not registered all its names.
    pub(super) fn lacks_names(&mut self, host: HostId) -> bool {
        if self.netbt_down(host, "") {
            return true;
        }
        let mut names = self.names_of(host);
        // Names in conflict come first, and `<20>` names first among equals.
        names.sort_by_key(|holder| {
            (holder.state != NameState::Conflict, holder.name.suffix() != Suffix::SERVER)
        });
        let by_broadcast = NameState::Registered { by: Registrar::Broadcast };
        let needs_server = |holder: &Holder<'_>| {
            holder.state == by_broadcast
                && holder.nbt.current_server().is_some()
                && holder.nbt.resolves_as(&holder.name) != NodeType::B
        };
        names.iter().any(|&holder| {
            if needs_server(&holder) {
                self.not_at_server(holder, None)
            } else {
                self.not_registered(holder)
            }
        })
    }

    /// Returns `true` if `rule` should by now have brought a client back to the `primary` that it left at
    /// `switched`. The client's wait is then not the documented one (Q247559).
    fn is_return_overdue(&self, rule: ReturnRule, switched: SimTime, primary: HostId) -> bool {
        let heals = self.inquiry.faults().map(|fault| fault.until.unwrap_or(self.at));
        let steps = self
            .plan
            .steps
            .iter()
            .flat_map(winstorm_scenario::StepPlan::times)
            .filter(|&at| at <= self.at);
        let boot = self.inquiry.view.hosts.first_up(primary);
        let quiet_since = heals.chain(steps).chain(boot).fold(switched, SimTime::max);
        match rule {
            // One probe may come while the server is starting, and another may be lost.
            ReturnRule::Probe { interval, tries } => {
                quiet_since + interval * 3 < self.at.min(switched + interval * u64::from(tries))
            }
            ReturnRule::After(wait) => quiet_since + wait < self.at,
            ReturnRule::Never | ReturnRule::Cycle { .. } => false,
        }
    }

    /// Reports why `host` does not use `server`, if that is so.
    fn other_server(&mut self, host: HostId, server: HostId) -> bool {
        let Some(nbt) = self.world.host(host).nbt() else { return self.netbt_down(host, "") };
        let who = self.inquiry.name(host);
        let server_name = self.plan.server_name(server);
        let address = self.plan.server_address(server);
        let list = nbt.server_list();
        let Some(current) = nbt.current_server() else {
            return self.not_using_wins(
                host,
                nbt,
                &format!("it cannot use {server_name}"),
                Some(server),
            );
        };
        let used = self.server_label(current);
        let place = |address| list.iter().position(|&listed| listed == address);
        if current == address {
            false
        } else if place(address).is_none() {
            let summary =
                format!("{who} uses {used}, and {server_name} is not among its WINS servers.");
            self.wrong_servers(host, "nbt.server-not-listed", summary, Some(server))
        } else if self.server_silent(host, address, self.at, &format!("{who} uses {used} instead."))
        {
            true
        } else if place(address) < place(current) {
            let switched = self.clients.server_changes.get(&host).copied().unwrap_or(self.at);
            let rule = nbt.config().profile.return_rule;
            if place(address) == Some(0) && self.is_return_overdue(rule, switched, server) {
                return false;
            }
            let at = clock(switched);
            let summary = format!(
                "{who} switched to {used} at {at}, when {server_name} did not answer, and has not \
                 tried {server_name} again since it came back."
            );
            self.report(reason(host, Timer, "nbt.not-switched-back", summary))
        } else if self.server_at(current).and_then(|server| self.wins(server)).is_none() {
            let summary = format!(
                "{who} has sent no request since {used} stopped, so it has not yet switched to \
                 {server_name}."
            );
            self.report(reason(host, Timer, "nbt.not-switched-yet", summary))
        } else {
            let summary = format!(
                "{who} lists {used} before {server_name}, and has had no reason to switch."
            );
            self.wrong_servers(host, "nbt.server-order", summary, Some(server))
        }
    }
}
