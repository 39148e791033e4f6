//! Explains a WINS server's record of a name: why it is missing, wrong, or still there.
//!
//! - `missing_record` finds where the name is instead, and follows it from there. If the server
//!   that granted the name no longer has it, `lost_record` consults that server's history.
//! - `wrong_record` compares an unwanted address with the hosts that hold the name.
//! - `lingering` follows a record that no host holds to its owner, and to the scavenging there.
//!
//! Each of these goes from specific causes, such as a step or a static mapping, to general ones,
//! such as a timer, and stops at the first that applies.
//!
//! Three clocks occur here. Histories and `Case::at` use simulation time. A host's timers use its
//! monotonic clock, and must pass through `Case::sim_time`. A record's time stamp uses the server's
//! wall clock, and may be compared only with that clock.

use super::case::{Case, Holder, Reason, clock, reason};
use crate::history::wins::backlogs::Queue;
use crate::history::wins::details::Removal;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::keywords::ServerKeys;
use crate::keys::wins::steps::Operation;
use crate::machines::nbt::{NameState, NbtProfile, Registrar};
use crate::machines::wins::{
    MEMBERS_MAX, NameKind, NameRecord, OperatorAction, RecordState, WinsProfile,
};
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime, SortedSet, keyword_of};
use winstorm_scenario::MissingName;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// A registration that a running server has granted, but of which it has no active record.
struct LostRegistration<'a> {
    holder: Holder<'a>,
    server: HostId,
    /// The simulation time at which the server's response arrived.
    granted: SimTime,
    /// The simulation time of the holder's next refresh, or [`SimTime::MAX`] if there is none.
    next_refresh: SimTime,
    /// The sentence that states `next_refresh`.
    refresh: &'a str,
}

/// The interval for which a record stays in its state before scavenging moves it on.
struct StateTimer {
    /// The code of the cause that the record is still in this state.
    code: &'static str,
    /// The key that sets `interval`.
    key: &'static str,
    interval: SimDuration,
    /// Completes the sentence "The record ... until".
    predicate: &'static str,
}

impl StateTimer {
    fn of(state: RecordState, profile: &WinsProfile) -> StateTimer {
        match state {
            RecordState::Active => StateTimer {
                code: "wins.not-expired",
                key: WinsProfile::RENEWAL_INTERVAL,
                interval: profile.renewal_interval,
                predicate: "was not released by its host, so it stays active",
            },
            RecordState::Released => StateTimer {
                code: "wins.not-tombstoned",
                key: WinsProfile::EXTINCTION_INTERVAL,
                interval: profile.extinction_interval,
                predicate: "is released, which does not replicate, and stays so",
            },
            RecordState::Tombstone => StateTimer {
                code: "wins.not-deleted",
                key: WinsProfile::EXTINCTION_TIMEOUT,
                interval: profile.extinction_timeout,
                predicate: "stays a tombstone",
            },
        }
    }
}

/// The way in which a member comes to a server's list.
#[derive(Copy, Clone)]
pub(super) enum Newcomer {
    /// The member has registered with the server.
    Client,
    /// The member is in a record that the server has pulled.
    Replica,
}

impl Case<'_, '_> {
    /// Returns the time of the latest step so far that performed a matching action on `server`.
    pub(super) fn operated(
        &self,
        server: HostId,
        matches: impl Fn(&OperatorAction) -> bool,
    ) -> Option<SimTime> {
        let mut latest = None;
        for (at, operation) in self.plan.facts::<Operation>() {
            if at <= self.at && operation.server == server && matches(&operation.action) {
                latest = latest.max(Some(at));
            }
        }
        latest
    }

    /// Returns since when `server` has had this version of `record`.
    pub(super) fn had_since(&self, server: HostId, record: &NameRecord) -> Option<SimTime> {
        self.past(server)?.known_since(record.owner, record.version)
    }

    /// Returns when the owner of `record` gave it its version, if that happened in the run.
    pub(super) fn made_at(&self, record: &NameRecord) -> Option<SimTime> {
        self.had_since(self.server_at(record.owner.0)?, record)
    }

    /// Reports why `server` has no active record of `name`, if that is so.
    pub(super) fn missing_record(
        &mut self,
        server: HostId,
        name: NetbiosName,
        scope: &ScopeId,
    ) -> bool {
        let server = self.plan.server_on(server).unwrap_or(server);
        let server_name = self.plan.server_name(server);
        if self.server_down(server, "") {
            return true;
        } else if self.active_record(server, name, scope).is_some() {
            return self.passed(
                server,
                "wins.has-record",
                format!("{server_name} has an active record of {name}"),
            );
        } else if name.suffix() == Suffix::LOCAL_MASTER {
            let summary = format!("WINS never stores {name}, which is valid on one subnet only.");
            return self.report(reason(server, Setting, "wins.local-master-name", summary));
        } else if self.removed_by_step(server, name) {
            return true;
        }

        let holders = self.holders(name);
        let mut in_scope = holders.iter().filter(|holder| holder.nbt.config().scope == *scope);
        let is_at_server = |holder: &&Holder<'_>| {
            matches!(holder.state, NameState::Registered { by: Registrar::Wins(_) })
        };
        if let Some(&holder) = in_scope.clone().find(is_at_server) {
            return self.undelivered(holder, server);
        }

        if let Some(record) = self.record_to_replicate(server, name, scope) {
            self.not_replicated(&record, server)
        } else if let Some(&holder) = in_scope.next() {
            self.not_at_server(holder, Some(server))
        } else if let Some(other) = holders.first() {
            self.other_scope(name, (other.host, &other.nbt.config().scope), (None, scope))
        } else {
            self.missing_mapping(server, name, scope) || self.no_holder(server, name)
        }
    }

    /// Returns another server's record of `name` that `server` should have received.
    fn record_to_replicate(
        &self,
        server: HostId,
        name: NetbiosName,
        scope: &ScopeId,
    ) -> Option<NameRecord> {
        // A step can store a record that has no members, and therefore answers no query.
        let is_empty =
            |record: &NameRecord| record.is_active() && record.addresses().next().is_none();
        let mut others = self.plan.wins_servers().filter(|&other| other != server);
        let record = others.find_map(|other| {
            self.active_record(other, name, scope)
                .or_else(|| self.record(other, name, scope).filter(is_empty))
        })?;
        // A record that this server has released may still be active on its partners.
        let was_removed = self.past(server).is_some_and(|past| past.removals.contains_key(&name));
        let is_own = record.owner.0 == self.plan.server_address(server);
        if was_removed && is_own { None } else { Some(record) }
    }

    /// Reports a static mapping that was meant to provide `name` but does not.
    fn missing_mapping(&mut self, server: HostId, name: NetbiosName, scope: &ScopeId) -> bool {
        let plan = self.plan;
        for other in
            [server].into_iter().chain(plan.wins_servers().filter(|&other| other != server))
        {
            let server_name = self.plan.server_name(other);
            let mut statics = self.plan.wins_of(other).into_iter().flat_map(|wins| &wins.statics);
            let Some(mapping) = statics.find(|mapping| mapping.name.base() == name.base()) else {
                continue;
            };
            let mapped = self.plan.mapped_names(other, mapping);
            let is_mapped = mapped.iter().any(|assignment| assignment.name == name);
            let summary = if !is_mapped {
                let kind = keyword_of(mapping.kind);
                let names = SortedSet::from_iter(mapped.iter().map(|assignment| assignment.name));
                let names = abbreviate_list(names);
                format!(
                    "The static mapping on {server_name} (kind `{kind}`) creates {names}, but not \
                     {name}."
                )
            } else if mapping.scope != *scope {
                format!(
                    "The static mapping of {name} on {server_name} is in a different NetBIOS scope."
                )
            } else if other != server && self.wins(other).is_none() {
                return self.server_down(other, &format!("Only {server_name} has {name}."));
            } else {
                return self.removed_by_step(other, name);
            };
            let cause = reason(other, Setting, "wins.mapping-mismatch", summary);
            return self.report(cause.blame(self.wins_setting(other, ServerKeys::STATICS, None)));
        }
        false
    }

    /// Reports why `server` has no record with the address of `holder`.
    pub(super) fn undelivered(&mut self, holder: Holder<'_>, server: HostId) -> bool {
        let Holder { host, nbt, name, .. } = holder;
        let NameState::Registered { by: Registrar::Wins(address) } = holder.state else {
            return self.not_at_server(holder, Some(server));
        };
        let Some(registrar) = self.server_at(address) else { return false };
        let who = self.inquiry.name(host);
        let registrar_name = self.plan.server_name(registrar);
        self.passed(
            host,
            "nbt.registered",
            format!("{who} has registered {name} with {registrar_name}"),
        );
        if self.wins(registrar).is_none() {
            return self.stranded(name, registrar, server);
        }
        let has_holder = |record: &NameRecord| {
            record.kind == NameKind::Group
                || record.addresses().any(|address| nbt.has_address(address))
        };
        match self.active_record(registrar, name, &nbt.config().scope) {
            Some(record) if has_holder(&record) => {
                registrar != server && self.not_replicated(&record, server)
            }
            Some(record) => {
                let effect = format!("{registrar_name} ignores the registration by {who}");
                self.static_mapping(registrar, &record, &effect)
                    || self.list_full(registrar, &record, Newcomer::Client)
                    || self.duplicate(name)
                    || self.lost_record(holder, registrar, Some(&record))
            }
            None => self.lost_record(holder, registrar, None),
        }
    }

    /// Reports that the member list of `record`, which lacks `missing`, is full, if it is.
    pub(super) fn list_full(
        &mut self,
        server: HostId,
        record: &NameRecord,
        missing: Newcomer,
    ) -> bool {
        let Some(limit) = self.wins(server).map(|wins| wins.core().profile.members_max) else {
            return false;
        };
        if !record.kind.has_member_list() || record.members.len() < limit {
            return false;
        }
        let server_name = self.plan.server_name(server);
        let name = record.name;
        let rule = match missing {
            Newcomer::Client => "each further registration there replaces an older address",
            Newcomer::Replica => "a member from another server gets only a free place",
        };
        let summary = format!(
            "The record of {name} on {server_name} is full: it holds at most {limit} addresses, \
             and {rule}."
        );
        let setting = self.wins_setting(server, WinsProfile::MEMBERS_MAX, Some(&limit));
        let larger = (limit < MEMBERS_MAX).then_some(MEMBERS_MAX);
        let cause = reason(server, Setting, "wins.member-list-full", summary).fix(setting, larger);
        self.report(cause)
    }

    /// Reports the step that removed the record of `name` from `server`, if one did.
    pub(super) fn removed_by_step(&mut self, server: HostId, name: NetbiosName) -> bool {
        let Some(removal) = self.past(server).and_then(|past| past.removals.get(&name)) else {
            return false;
        };
        let at = self.operated(server, |action| match action {
            OperatorAction::DeleteRecord { name: removed, .. }
            | OperatorAction::TombstoneRecord { name: removed, .. } => *removed == name,
            OperatorAction::PutRecord(put) => put.name == name,
            other => matches!(other, OperatorAction::DeleteOwner { .. }),
        });
        if at != Some(removal.at) {
            return false;
        }

        let did = if removal.state.is_none() { "deleted" } else { "deactivated" };
        let server_name = self.plan.server_name(server);
        let time = clock(removal.at);
        let summary = format!(
            "A step {did} the record of {name} on {server_name} at {time}, and the name has not \
             been registered or replicated again since."
        );
        self.report(reason(server, Event, "wins.removed-by-step", summary))
    }

    /// Reports that `server` has lost its database since `since`, if it has. `consequence` is a
    /// sentence.
    pub(super) fn wiped(&mut self, server: HostId, since: SimTime, consequence: &str) -> bool {
        let Some(wiped) = self.inquiry.view.hosts.latest_wipe(server) else { return false };
        // The database of a clustered server is on a shared disk, which a wipe spares.
        let is_local = self.plan.wins_cluster(server).is_none();
        if !is_local || wiped < since {
            return false;
        }
        let server_name = self.plan.server_name(server);
        let at = clock(wiped);
        let summary = format!(
            "{server_name} lost its database when its disk was wiped at {at}. {consequence}"
        );
        self.report(reason(server, Event, "wins.database-lost", summary))
    }

    /// Reports that a restore from an image has undone what `server` stored in `period`, if one
    /// has. `consequence` is a sentence.
    pub(super) fn restored(
        &mut self,
        server: HostId,
        period: (SimTime, SimTime),
        consequence: &str,
    ) -> bool {
        // The database of a clustered server is on a shared disk, which a restore spares.
        if self.plan.wins_cluster(server).is_some() {
            return false;
        }
        let Some(fault) = self.inquiry.restore_that_undid(server, period) else { return false };
        let server_name = self.plan.server_name(server);
        let by = self.inquiry.describe_fault(fault);
        let summary =
            format!("{server_name} has an outdated database because of {by}. {consequence}");
        self.inquiry.stopped(server, Event, "wins.database-restored", summary).fault =
            Some(self.plan.faults[fault.fault.index()].label.clone());
        true
    }

    /// Reports why `server` no longer has the record that it granted to `holder`. `instead` is the active
    /// record of that name that it has now, if any.
    fn lost_record(
        &mut self,
        holder: Holder<'_>,
        server: HostId,
        instead: Option<&NameRecord>,
    ) -> bool {
        let Holder { host, nbt, name, .. } = holder;
        let (Some(past), Some(_)) = (self.past(server), self.wins(server)) else { return false };
        let who = self.inquiry.name(host);
        let (granted, next_refresh) = nbt.timers_of(&name);
        let granted = self.sim_time(host, granted);
        let next_refresh = self.sim_time(host, next_refresh);
        let mut refresh = match next_refresh {
            SimTime::MAX => format!("{who} will not refresh the name."),
            _ => format!("{who} does not try to refresh the name until {}.", clock(next_refresh)),
        };
        let server_name = self.plan.server_name(server);
        if let Some(record) = instead {
            let other = self.describe_record(record);
            if let Some(replaced) = past.replacements.get(&name).filter(|by| by.at >= granted) {
                let summary = format!(
                    "{server_name} had registered {name} for {who}, but replaced that record at {} \
                     with a replica ({other}). {refresh}",
                    clock(replaced.at)
                );
                return self.report(reason(server, Event, "wins.record-replaced", summary));
            }
            let is_replica = self.server_at(record.owner.0) != Some(server);
            let has = if is_replica { "has pulled another one" } else { "has an older one" };
            refresh = format!(
                "In place of the record that {who} registered at {}, {server_name} {has} ({other}). \
                 {refresh}",
                clock(granted)
            );
        }
        let lost = LostRegistration { holder, server, granted, next_refresh, refresh: &refresh };

        // `granted` is when the response arrived. The server may have stopped while it was in
        // transit.
        let stopped = past.first_stop_since(granted);
        let since = stopped.map_or(granted, |at| at.min(granted));
        if self.removed_by_step(server, name)
            || self.wiped(server, since, &refresh)
            || self.restored(server, (since, granted), &refresh)
            || self.expired_on_time(&lost)
        {
            return true;
        }
        if let Some(&removal) = past.removals.get(&name)
            && removal.at >= granted
        {
            return self.removed_after_grant(&lost, removal);
        }

        // Nothing has removed the record, so it was either never stored or never committed.
        let is_queued = self.profile(server).queues_early_answers() && stopped.is_none();
        if is_queued && past.burst_unprocessed.contains(&name) {
            let summary = format!(
                "{server_name} is overloaded. It has acknowledged {name} (burst handling), but the \
                 request still waits in its queue."
            );
            return self.report(self.slow_processor(server, Queue::NameChanges, summary));
        }
        if past.burst.contains(&name) {
            let summary = format!(
                "{server_name} was overloaded and acknowledged {name} without storing it (burst \
                 handling). {refresh}"
            );
            let setting = self.wins_setting(server, WinsProfile::BURST_HANDLING, Some(&true));
            let cause = reason(server, Event, "wins.burst-not-stored", summary);
            return self.report(cause.fix(setting, [false]));
        }
        let Some(at) = stopped.map(clock) else { return false };
        let summary =
            format!("{server_name} lost its record of {name} when WINS stopped at {at}. {refresh}");
        let strict = format!("{}=strict", self.wins_path(server, WinsProfile::COMMIT));
        self.report(reason(server, Event, "wins.lost-in-restart", summary).suggest([strict]))
    }

    /// Reports the expiry of the record, if the server is one that stops answering for an expired
    /// record before scavenging it.
    fn expired_on_time(&mut self, lost: &LostRegistration<'_>) -> bool {
        let &LostRegistration { holder, server, granted, next_refresh, refresh } = lost;
        let Holder { host, nbt, name, .. } = holder;
        let profile = self.profile(server);
        let lifetime = profile.lifetime(nbt.config().profile.name_ttl);
        let stored = self.record(server, name, &nbt.config().scope);
        let has_expired = stored.is_some_and(|record| record.state != RecordState::Tombstone)
            && profile.expires_on_time
            && self.at.since(granted) >= lifetime;
        if !has_expired {
            return false;
        }

        let who = self.inquiry.name(host);
        let server_name = self.plan.server_name(server);
        if profile.echoes_ttl && next_refresh.since(granted) > lifetime {
            let summary = format!(
                "{server_name} kept {name} for only {lifetime}, but confirmed the longer TTL that \
                 {who} requested. {refresh}"
            );
            let setting = self.wins_setting(server, WinsProfile::TTL_MAX, Some(&lifetime));
            return self
                .report(reason(server, Setting, "wins.expired", summary).fix(setting, ["6d"]));
        }
        if self.past(server).is_some_and(|past| past.removals.contains_key(&name)) {
            return false;
        }
        let summary = format!(
            "{name} expired on {server_name}, because no refresh has arrived since {}. {refresh}",
            clock(granted)
        );
        let question = self.unreachable(host, self.plan.server_address(server), granted);
        self.ask_or_report(&question, reason(server, Timer, "wins.expired", summary))
    }

    /// Reports what caused the `removal` of the record: a release request, replication or expiry.
    fn removed_after_grant(&mut self, lost: &LostRegistration<'_>, removal: Removal) -> bool {
        let &LostRegistration { holder, server, granted, refresh, .. } = lost;
        let Holder { host, nbt, name, .. } = holder;
        let who = self.inquiry.name(host);
        let server_name = self.plan.server_name(server);
        let cause =
            |kind, code, text: String| reason(server, kind, code, format!("{text}. {refresh}"));
        let at = clock(removal.at);
        if removal.is_requested {
            let text = format!(
                "{server_name} released {name} at {at} on a request that NetBT on {who} did not send"
            );
            return self.report(cause(Event, "wins.released-by-other", text));
        } else if removal.state != Some(RecordState::Released) {
            let text =
                format!("Replication removed the record of {name} from {server_name} at {at}");
            return self.report(cause(Event, "wins.removed-by-replication", text));
        }

        // The server released the record because no refresh came in time.
        let renewal = self.profile(server).renewal_interval;
        let client = &nbt.config().profile;
        let expired =
            format!("{name} expired on {server_name} at {at} (renewal interval {renewal})");
        let (key, value, every) = match client.refresh_every {
            Some(every) => (NbtProfile::REFRESH_EVERY, every, every),
            None => (NbtProfile::TTL_MIN, client.ttl_min, client.ttl_min / 2),
        };
        if every >= renewal {
            let summary =
                format!("{expired}, because {who} refreshes its names only every {every}.");
            let cause = reason(host, Setting, "nbt.refresh-too-rare", summary)
                .fix(self.nbt_setting(host, key, Some(&value)), [(renewal / 2).to_exact_string()])
                .fix(
                    self.wins_setting(server, WinsProfile::RENEWAL_INTERVAL, Some(&renewal)),
                    [(every * 2).to_exact_string()],
                );
            return self.report(cause);
        } else if removal.at.since(granted) < renewal / 2 {
            let text =
                format!("{expired}, too early, because the clock of {server_name} moved forward");
            return self.report(cause(Event, "wins.expired-early", text));
        }
        let question = self.unreachable(host, self.plan.server_address(server), granted);
        let text = format!("{expired}, because no refresh has arrived since {}", clock(granted));
        self.ask_or_report(&question, cause(Timer, "wins.expired", text))
    }

    /// Reports that the `record` of `server` is static, if it is. `effect` is a clause about
    /// `server` that states what the record causes, or is empty if the record itself is unwanted.
    pub(super) fn static_mapping(
        &mut self,
        server: HostId,
        record: &NameRecord,
        effect: &str,
    ) -> bool {
        if !record.is_static() {
            return false;
        }
        let opening = match effect {
            "" => format!("{} has", self.plan.server_name(server)),
            _ => format!("{effect}, because it has"),
        };
        let name = record.name;
        let owner = self.server_at(record.owner.0).unwrap_or(server);
        let added = self.operated(owner, |action| match action {
            OperatorAction::AddStatic(mapping) => mapping.name.base() == name.base(),
            OperatorAction::PutRecord(put) => put.name == name,
            _ => false,
        });
        let mut origin = String::new();
        if owner != server {
            origin += &format!(" on {}", self.plan.server_name(owner));
        }
        if let Some(at) = added {
            origin += &format!(" by a step at {}", clock(at));
        }
        let entered = if origin.is_empty() { "" } else { ", entered" };

        let is_refused = |holder: &Holder<'_>| {
            !record.addresses().any(|address| holder.nbt.has_address(address))
        };
        let needs_migrate = self.holders(name).iter().any(is_refused)
            && self.wins(server).is_some_and(|wins| !wins.core().profile.migrate_on);
        let rule = if needs_migrate {
            " Registrations cannot replace it while `migrate_on` is off."
        } else {
            ""
        };
        let kind = keyword_of(record.kind);
        let addresses = self.describe(record.addresses());
        let mut summary = format!(
            "{opening} a static {kind} mapping of {name} to {addresses}{entered}{origin}.{rule}"
        );
        let deletes = |action: &OperatorAction| match action {
            OperatorAction::DeleteRecord { name: deleted, .. } => *deleted == name,
            _ => false,
        };
        for other in self.plan.wins_servers().filter(|&other| other != server) {
            if let Some(at) = self.operated(other, deletes).filter(|&at| Some(at) > added) {
                let (other, at) = (self.plan.server_name(other), clock(at));
                summary += &format!(
                    " A step deleted it on {other} at {at}, but a deletion does not replicate."
                );
                break;
            }
        }

        let mut cause = reason(server, Setting, "wins.static-mapping", summary);
        if added.is_none() {
            for key in [ServerKeys::STATICS, ServerKeys::LMHOSTS] {
                let setting = self.wins_setting(owner, key, None);
                if setting.value.is_some() {
                    cause = cause.blame(setting);
                }
            }
        }
        if needs_migrate {
            let enable = |server| self.wins_path(server, WinsProfile::MIGRATE_ON) + "=true";
            cause = cause.suggest(self.plan.wins_servers().map(enable));
        }
        self.report(cause)
    }

    /// Reports why the active `record` of `server` has the unwanted `address`.
    pub(super) fn wrong_record(
        &mut self,
        server: HostId,
        record: &NameRecord,
        address: Ipv4Addr,
    ) -> bool {
        let server_name = self.plan.server_name(server);
        let name = record.name;
        if self.static_mapping(server, record, "") {
            return true;
        }
        let mut holders = self.holders(name);
        holders.retain(|holder| holder.nbt.config().scope == record.scope);
        let is_listed = |holder: &Holder<'_>| holder.nbt.has_address(address);
        let listed = holders.iter().find(|holder| is_listed(holder));
        // A rival claims the name at another address. The members of a group are not rivals.
        let rival = if record.kind.is_group() {
            None
        } else {
            holders.iter().find(|holder| !is_listed(holder))
        };
        match (listed, rival) {
            (Some(_), Some(rival)) if rival.state == NameState::Conflict => {
                self.refused(rival.host, name)
            }
            (Some(_), Some(_)) => self.duplicate(name),
            (None, Some(&holder)) => {
                let who = self.inquiry.name(holder.host);
                self.passed(
                    server,
                    "wins.has-old-address",
                    format!(
                        "{server_name} has {address} for {name}, but {who} is not at that address"
                    ),
                );
                self.undelivered(holder, server)
            }
            (Some(holder), None) => {
                let who = self.inquiry.name(holder.host);
                let summary = format!(
                    "{who} is running and keeps {name} registered with the address {address}."
                );
                // This does not explain why a server has a replica that it should not have.
                self.step_tombstone_rejected(server, record)
                    || self.server_at(record.owner.0) == Some(server)
                        && self.report(reason(holder.host, Event, "nbt.name-in-use", summary))
            }
            (None, None) => {
                // The other members keep the record itself from expiring.
                !holders.is_empty() && self.foreign_member(server, record, address)
                    || self.lingering(server, record)
            }
        }
    }

    /// Reports that a special group keeps `address` because another server registered it, if that
    /// is so.
    fn foreign_member(&mut self, server: HostId, record: &NameRecord, address: Ipv4Addr) -> bool {
        if record.kind != NameKind::InternetGroup {
            return false;
        }
        let member = record.members.iter().find(|member| member.address == address);
        let Some(member) = member.filter(|member| self.server_at(member.owner.0) != Some(server))
        else {
            return false;
        };
        let summary = format!(
            "{} keeps {address} in {}, because it was registered with {}. Its release or expiry \
             there creates no new version, and so does not replicate (rule \
             version/same/member-removed).",
            self.plan.server_name(server),
            record.name,
            self.server_label(member.owner.0)
        );
        self.report(reason(server, Event, "wins.foreign-member", summary))
    }

    /// Reports why `record` has not yet moved on to its next state, although no host holds it.
    pub(super) fn lingering(&mut self, server: HostId, record: &NameRecord) -> bool {
        if self.step_tombstone_rejected(server, record) {
            true
        } else if record.is_active() && self.server_at(record.owner.0) != Some(server) {
            self.lingering_replica(server, record)
        } else {
            self.not_scavenged(server, record)
        }
    }

    /// Reports why `server` keeps the active replica `record`, which only its owner can remove.
    fn lingering_replica(&mut self, server: HostId, record: &NameRecord) -> bool {
        let server_name = self.plan.server_name(server);
        let name = record.name;
        let source = self.server_label(record.owner.0);
        let stays = format!("{server_name} keeps its replica of {name}");
        let Some(owner) = self.server_at(record.owner.0) else {
            let summary = format!("{stays}, because its owner {source} no longer exists.");
            return self.report(reason(server, Event, "wins.orphaned-replica", summary));
        };
        if self.server_down(owner, &format!("{stays}, which only {source} can remove.")) {
            return true;
        }
        match self.record(owner, name, &record.scope) {
            Some(newer) if newer.state == RecordState::Tombstone => {
                self.not_replicated(&newer, server)
            }
            Some(same) if same.owner == record.owner => self.lingering(owner, &same),
            Some(newer) => self.not_replicated(&newer, server),
            None => {
                let summary = format!(
                    "{stays}: {source} deleted the record before {server_name} had pulled a \
                     tombstone, and a deletion does not replicate."
                );
                self.report(reason(server, Event, "wins.deletion-not-replicated", summary))
            }
        }
    }

    /// Reports why scavenging on `server` has not yet changed the state of `record`.
    fn not_scavenged(&mut self, server: HostId, record: &NameRecord) -> bool {
        let Some(wins) = self.wins(server) else { return false };
        if self.static_mapping(server, record, "") {
            return true;
        }

        let wall = self.world.host(self.node(server)).wall(self.at);
        if record.stamp <= wall {
            let overdue = SimDuration(wall.0 - record.stamp.0);
            let cause = self.overdue_record(server, record, overdue);
            return cause.is_some_and(|cause| self.report(cause));
        }

        let server_name = self.plan.server_name(server);
        let name = record.name;
        let subject = format!("The record of {name} on {server_name}");
        let StateTimer { code, key, interval, predicate } =
            StateTimer::of(record.state, &wins.core().profile);
        let remaining = SimDuration(record.stamp.0 - wall.0);
        if remaining > interval {
            let summary = format!(
                "{subject} has a time stamp that is {remaining} in the future, although `{key}` is \
                 {interval}, so scavenging leaves it unchanged."
            );
            return self.report(reason(server, Event, "wins.time-stamp-too-late", summary));
        }
        let until = clock(self.at + remaining);
        let summary = format!("{subject} {predicate} until {until} (`{key}` is {interval}).");
        let setting = self.wins_setting(server, key, Some(&interval));
        let cause = reason(server, Timer, code, summary).fix(setting, ["40min"]);
        if record.is_active() {
            self.ask_or_report(&MissingName(name), cause)
        } else {
            self.report(cause)
        }
    }

    /// Returns the cause why `record` is unchanged, although its time stamp passed `overdue` ago.
    fn overdue_record(
        &self,
        server: HostId,
        record: &NameRecord,
        overdue: SimDuration,
    ) -> Option<Reason> {
        let wins = self.wins(server)?;
        let profile = &wins.core().profile;
        let server_name = self.plan.server_name(server);
        let name = record.name;
        let subject = format!("The record of {name} on {server_name}");
        let scavenged = self.past(server).and_then(|past| past.scavenged);
        let survived_pass = scavenged.is_some_and(|at| self.at.since(at) < overdue);
        if !survived_pass {
            let every = profile.scavenge_every.unwrap_or(profile.renewal_interval / 2);
            let summary = format!(
                "{subject} has expired, but {server_name} scavenges only every {every}, counted \
                 from the start of the service."
            );
            let setting = self.wins_setting(server, WinsProfile::SCAVENGE_EVERY, Some(&every));
            let cause = reason(server, Timer, "wins.scavenging-not-due", summary);
            return Some(cause.fix(setting, ["10min", "1min"]));
        }

        // Scavenging may spare tombstones on a server that has started recently.
        let wait = profile.replica_tombstones_wait;
        let uptime = self.at.since(self.sim_time(self.node(server), wins.core().started));
        if record.state != RecordState::Tombstone || uptime >= wait {
            return None;
        }
        let summary =
            format!("{subject} stays a tombstone until {server_name} has been running for {wait}.");
        let setting = self.wins_setting(server, WinsProfile::REPLICA_TOMBSTONES_WAIT, Some(&wait));
        let code = StateTimer::of(record.state, profile).code;
        Some(reason(server, Timer, code, summary).fix(setting, ["0s"]))
    }
}
