//! Explains a WINS server's record of a name: why it is missing, wrong, or still there.

use super::case::{Case, Holder, clock, reason};
use crate::nbt::NbtProfile;
use crate::nbt::{NameState, Registrar};
use crate::wins::WinsProfile;
use crate::wins::model::Operation;
use crate::wins::model::keywords::ServerKeys;
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::{MEMBERS_MAX, NameKind, NameRecord, OperatorAction, RecordState};
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime, SortedSet, keyword_of};
use winstorm_scenario::MissingName;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

impl Case<'_, '_> {
    /// Returns the time of the latest step so far that performed a matching action on `server`.
    pub(super) fn operated(
        &self,
        server: HostId,
        matches: impl Fn(&OperatorAction) -> bool,
    ) -> Option<SimTime> {
        let all = self.plan.facts::<Operation>().filter(|(at, _)| *at <= self.at);
        all.filter(|(_, operation)| operation.server == server && matches(&operation.action))
            .map(|(at, _)| at)
            .max()
    }

    /// Returns since when `server` has had this version of `record`.
    pub(super) fn had_since(&self, server: HostId, record: &NameRecord) -> Option<SimTime> {
        self.past(server)?.known_since(record.owner, record.version)
    }

    /// Reports why `server` has no active record of `name`, if that is so.
    pub(super) fn missing_record(
        &mut self,
        server: HostId,
        name: NetbiosName,
        scope: &ScopeId,
    ) -> bool {
        let server = self.plan.server_on(server).unwrap_or(server);
        let own = self.plan.server_name(server);
        if self.server_down(server, "") {
            return true;
        } else if self.active_record(server, name, scope).is_some() {
            return self.passed(
                server,
                "wins.has-record",
                format!("{own} has an active record of {name}"),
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

        // A record that this server has released may still be active on its partners.
        let was_removed = self.past(server).is_some_and(|past| past.removals.contains_key(&name));
        // A step can store a record that has no members, and therefore answers no query.
        let is_empty =
            |record: &NameRecord| record.is_active() && record.addresses().next().is_none();
        let elsewhere =
            self.plan.wins_servers().filter(|&other| other != server).find_map(|other| {
                self.active_record(other, name, scope)
                    .or_else(|| self.record(other, name, scope).filter(is_empty))
            });
        let is_own = |record: &NameRecord| record.owner.0 == self.plan.server_address(server);
        if let Some(record) = elsewhere.filter(|record| !was_removed || !is_own(record)) {
            self.not_replicated(&record, server)
        } else if let Some(&holder) = in_scope.next() {
            self.not_at_server(holder, Some(server))
        } else if let Some(other) = holders.first() {
            self.other_scope(name, (other.host, &other.nbt.config().scope), (None, scope))
        } else {
            self.missing_mapping(server, name, scope) || self.no_holder(server, name)
        }
    }

    /// Reports a static mapping that was meant to provide `name` but does not.
    fn missing_mapping(&mut self, server: HostId, name: NetbiosName, scope: &ScopeId) -> bool {
        let plan = self.plan;
        for other in
            [server].into_iter().chain(plan.wins_servers().filter(|&other| other != server))
        {
            let own = self.plan.server_name(other);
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
                    "The static mapping on {own} (kind `{kind}`) creates {names}, but not {name}."
                )
            } else if mapping.scope != *scope {
                format!("The static mapping of {name} on {own} is in a different NetBIOS scope.")
            } else if other != server && self.wins(other).is_none() {
                return self.server_down(other, &format!("Only {own} has {name}."));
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
        let own = self.plan.server_name(registrar);
        self.passed(host, "nbt.registered", format!("{who} has registered {name} with {own}"));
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
                let effect = format!("{own} ignores the registration by {who}");
                self.static_mapping(registrar, &record, &effect)
                    || self.list_full(registrar, &record)
                    || self.duplicate(name)
            }
            None => self.lost_record(holder, registrar),
        }
    }

    /// Reports that the member list of `record` is full, if it is.
    pub(super) fn list_full(&mut self, server: HostId, record: &NameRecord) -> bool {
        let Some(limit) = self.wins(server).map(|wins| wins.core().profile.members_max) else {
            return false;
        };
        if !record.kind.has_member_list() || record.members.len() < limit {
            return false;
        }
        let own = self.plan.server_name(server);
        let name = record.name;
        let summary = format!(
            "The record of {name} on {own} is full: it holds at most {limit} addresses, and each \
             further one replaces an older one."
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
        let own = self.plan.server_name(server);
        let time = clock(removal.at);
        let summary = format!(
            "A step {did} the record of {name} on {own} at {time}, and the name has not been \
             registered or replicated again since."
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
        let own = self.plan.server_name(server);
        let at = clock(wiped);
        let summary =
            format!("{own} lost its database when its disk was wiped at {at}. {consequence}");
        self.report(reason(server, Event, "wins.database-lost", summary))
    }

    /// Reports that a restore from an image has undone what `server` stored in `period`, if one has.
    /// `consequence` is a sentence.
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
        let own = self.plan.server_name(server);
        let by = self.inquiry.describe_fault(fault);
        let summary = format!("{own} has an outdated database because of {by}. {consequence}");
        self.inquiry.stopped(server, Event, "wins.database-restored", summary).fault =
            Some(self.plan.faults[fault.fault.index()].label.clone());
        true
    }

    /// Reports why `server` has no active record of a name that it granted to `holder`.
    fn lost_record(&mut self, Holder { host, nbt, name, .. }: Holder<'_>, server: HostId) -> bool {
        let (Some(past), Some(wins)) = (self.past(server), self.wins(server)) else { return false };
        let who = self.inquiry.name(host);
        let own = self.plan.server_name(server);
        let (granted, next) = nbt.timers_of(&name);
        let granted = self.sim_time(host, granted);
        let next = self.sim_time(host, next);
        let refresh = match next {
            SimTime::MAX => format!("{who} will not refresh the name."),
            _ => format!("{who} does not refresh the name until {}.", clock(next)),
        };

        // `granted` is when the response arrived. The server may have stopped while it was in transit.
        let stopped = past.stopped.filter(|&at| at >= granted || self.started(server) > granted);
        let since = stopped.map_or(granted, |at| at.min(granted));
        if self.removed_by_step(server, name)
            || self.wiped(server, since, &refresh)
            || self.restored(server, (since, granted), &refresh)
        {
            return true;
        }

        // Some servers stop answering for an expired record before they scavenge it.
        let profile = &wins.core().profile;
        let client = &nbt.config().profile;
        let renewal = profile.renewal_interval;
        let lifetime = profile.lifetime(client.name_ttl);
        let stored = self.record(server, name, &nbt.config().scope);
        let has_expired = stored.is_some_and(|record| record.state != RecordState::Tombstone)
            && profile.expires_on_time
            && self.at.since(granted) >= lifetime;
        if has_expired && profile.echoes_ttl && next.since(granted) > lifetime {
            let summary = format!(
                "{own} kept {name} for only {lifetime}, but confirmed the longer TTL that {who} \
                 requested. {refresh}"
            );
            let setting = self.wins_setting(server, WinsProfile::TTL_MAX, Some(&lifetime));
            return self
                .report(reason(server, Setting, "wins.expired", summary).fix(setting, ["6d"]));
        } else if has_expired && !past.removals.contains_key(&name) {
            let summary = format!(
                "{name} expired on {own}, because no refresh has arrived since {}. {refresh}",
                clock(granted)
            );
            let question = self.unreachable(host, self.plan.server_address(server), granted);
            return self.ask_or_report(&question, reason(server, Timer, "wins.expired", summary));
        }

        let removal = past.removals.get(&name).filter(|removal| removal.at >= granted);
        let cause =
            |kind, code, text: String| reason(server, kind, code, format!("{text}. {refresh}"));
        let Some(removal) = removal else {
            return if past.burst.contains(&name) {
                let text = format!(
                    "{own} was overloaded and acknowledged {name} without storing it (burst \
                     handling)"
                );
                let setting = self.wins_setting(server, WinsProfile::BURST_HANDLING, Some(&true));
                self.report(cause(Event, "wins.burst-not-stored", text).fix(setting, [false]))
            } else if let Some(at) = stopped.map(clock) {
                let text = format!("{own} lost its record of {name} when WINS stopped at {at}");
                let strict = format!("{}=strict", self.wins_path(server, WinsProfile::COMMIT));
                self.report(cause(Event, "wins.lost-in-restart", text).suggest([strict]))
            } else {
                false
            };
        };

        let at = clock(removal.at);
        if removal.is_requested {
            let text =
                format!("{own} released {name} at {at} on a request that {who} did not send");
            return self.report(cause(Event, "wins.released-by-other", text));
        } else if removal.state != Some(RecordState::Released) {
            let text = format!("Replication removed the record of {name} from {own} at {at}");
            return self.report(cause(Event, "wins.removed-by-replication", text));
        }

        // The server released the record because no refresh came in time.
        let expired = format!("{name} expired on {own} at {at} (renewal interval {renewal})");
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
            let text = format!("{expired}, too early, because the clock of {own} moved forward");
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
        let summary = format!(
            "{opening} a static {kind} mapping of {name} to {addresses}{entered}{origin}.{rule}"
        );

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
            let all = self
                .plan
                .wins_servers()
                .map(|server| self.wins_path(server, WinsProfile::MIGRATE_ON) + "=true");
            cause = cause.suggest(all);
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
        let own = self.plan.server_name(server);
        let name = record.name;
        if self.static_mapping(server, record, "") {
            return true;
        }
        let mut holders = self.holders(name);
        holders.retain(|holder| holder.nbt.config().scope == record.scope);
        let is_listed = |holder: &Holder<'_>| holder.nbt.has_address(address);
        let rival = if record.kind.is_group() {
            None
        } else {
            holders.iter().find(|holder| !is_listed(holder))
        };
        match (holders.iter().find(|holder| is_listed(holder)), rival) {
            (Some(_), Some(rival)) if rival.state == NameState::Conflict => {
                self.refused(rival.host, name)
            }
            (Some(_), Some(_)) => self.duplicate(name),
            (None, Some(&holder)) => {
                self.passed(
                    server,
                    "wins.has-old-address",
                    format!("{own} still has the old address {address} for {name}"),
                );
                self.undelivered(holder, server)
            }
            (Some(holder), None) => {
                let who = self.inquiry.name(holder.host);
                let summary = format!(
                    "{who} is running and keeps {name} registered with the address {address}."
                );
                // This does not explain why a server has a replica that it should not have.
                self.server_at(record.owner.0) == Some(server)
                    && self.report(reason(holder.host, Event, "nbt.name-in-use", summary))
            }
            (None, None) => {
                // The other members keep the record itself from expiring.
                !holders.is_empty() && self.foreign_member(server, record, address)
                    || self.lingering(server, record)
            }
        }
    }

    /// Reports that a special group keeps `address` because another server registered it, if that is so.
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
            "{} keeps {address} in {}, because it was registered with {}. Its release or expiry there \
             creates no new version, and so does not replicate (rule version/same/member-removed).",
            self.plan.server_name(server),
            record.name,
            self.server_label(member.owner.0)
        );
        self.report(reason(server, Event, "wins.foreign-member", summary))
    }

    /// Reports why `record` has not yet moved on to its next state, although no host holds it.
    pub(super) fn lingering(&mut self, server: HostId, record: &NameRecord) -> bool {
        if record.is_active() && self.server_at(record.owner.0) != Some(server) {
            self.lingering_replica(server, record)
        } else {
            self.not_scavenged(server, record)
        }
    }

    /// Reports why `server` keeps the active replica `record`, which only its owner can remove.
    fn lingering_replica(&mut self, server: HostId, record: &NameRecord) -> bool {
        let own = self.plan.server_name(server);
        let name = record.name;
        let source = self.server_label(record.owner.0);
        let stays = format!("{own} keeps its replica of {name}");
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
                    "{stays}: {source} deleted the record before {own} had pulled a tombstone, \
                     and a deletion does not replicate."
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

        let own = self.plan.server_name(server);
        let name = record.name;
        let profile = &wins.core().profile;
        let (code, key, interval, state) = match record.state {
            RecordState::Active => (
                "wins.not-expired",
                WinsProfile::RENEWAL_INTERVAL,
                profile.renewal_interval,
                "was not released by its host, so it stays active",
            ),
            RecordState::Released => (
                "wins.not-tombstoned",
                WinsProfile::EXTINCTION_INTERVAL,
                profile.extinction_interval,
                "is released, which does not replicate, and stays so",
            ),
            RecordState::Tombstone => (
                "wins.not-deleted",
                WinsProfile::EXTINCTION_TIMEOUT,
                profile.extinction_timeout,
                "stays a tombstone",
            ),
        };
        let wall = self.world.host(self.node(server)).wall(self.at);
        let subject = format!("The record of {name} on {own}");

        if record.stamp <= wall {
            let overdue = SimDuration(wall.0 - record.stamp.0);
            let scavenged = self.past(server).and_then(|past| past.scavenged);
            let survived_pass = scavenged.is_some_and(|at| self.at.since(at) < overdue);
            if survived_pass {
                let wait = profile.replica_tombstones_wait;
                let summary =
                    format!("{subject} stays a tombstone until {own} has been running for {wait}.");
                let setting =
                    self.wins_setting(server, WinsProfile::REPLICA_TOMBSTONES_WAIT, Some(&wait));
                let is_young =
                    self.at.since(self.sim_time(self.node(server), wins.core().started)) < wait;
                return record.state == RecordState::Tombstone
                    && is_young
                    && self.report(reason(server, Timer, code, summary).fix(setting, ["0s"]));
            }
            let every = profile.scavenge_every.unwrap_or(profile.renewal_interval / 2);
            let summary = format!(
                "{subject} has expired, but {own} scavenges only every {every}, counted from the \
                 start of the service."
            );
            let setting = self.wins_setting(server, WinsProfile::SCAVENGE_EVERY, Some(&every));
            let cause = reason(server, Timer, "wins.scavenging-not-due", summary);
            return self.report(cause.fix(setting, ["10min", "1min"]));
        }

        let remaining = SimDuration(record.stamp.0 - wall.0);
        if remaining > interval {
            let summary = format!(
                "{subject} has a time stamp that is {remaining} in the future, although `{key}` is \
                 {interval}, so scavenging leaves it unchanged."
            );
            return self.report(reason(server, Event, "wins.time-stamp-too-late", summary));
        }
        let until = clock(self.at + remaining);
        let summary = format!("{subject} {state} until {until} (`{key}` is {interval}).");
        let setting = self.wins_setting(server, key, Some(&interval));
        let cause = reason(server, Timer, code, summary).fix(setting, ["40min"]);
        if record.is_active() {
            self.ask_or_report(&MissingName(name), cause)
        } else {
            self.report(cause)
        }
    }
}
