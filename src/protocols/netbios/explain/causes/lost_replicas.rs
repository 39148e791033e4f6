//! Explains why a server lacks a record although it has pulled that version, so that no later pull
//! will bring it.

use super::case::{Case, Reason, clock, reason};
use crate::keys::servers::WinsPlanExt;
use crate::machines::wins::{NameKind, NameRecord, RecordState};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::keyword_of;
use winstorm_scenario::metrics::CauseKind::Event;
use winstorm_sim::HostId;

impl Case<'_, '_> {
    /// Returns what happened to `record` on `to`, which has `stored` instead, or `None` if the
    /// history does not show it. `from` is the partner that has `record`.
    pub(super) fn fate_of_replica(
        &self,
        from: HostId,
        to: HostId,
        record: &NameRecord,
        stored: &NameRecord,
    ) -> Option<Reason> {
        self.expired_after_pull(from, to, record)
            .or_else(|| self.replaced(to, record, stored))
            .or_else(|| self.changed_without_version(from, to, record))
            .or_else(|| self.ignored_tombstone(from, record, stored))
            .or_else(|| self.ignored_tombstone(to, stored, record))
            .or_else(|| self.defended(record, stored))
            .or_else(|| self.defended(stored, record))
            .or_else(|| self.kept(from, to, record, stored))
            .or_else(|| self.not_relayed(from, to, record))
    }

    /// Lists the state, the addresses and the owner of `record`.
    pub(super) fn describe_record(&self, record: &NameRecord) -> String {
        let state = keyword_of(record.state);
        let addresses = self.describe(record.addresses());
        format!("{state}, {addresses}, owned by {}", self.server_label(record.owner.0))
    }

    /// Returns the cause if `to` had merged `record` into a group of its own, which then expired.
    fn expired_after_pull(&self, from: HostId, to: HostId, record: &NameRecord) -> Option<Reason> {
        let past = self.past(to)?;
        let name = record.name;
        let removal = past.removals.get(&name).or(past.former_removals.get(&name))?;
        let has_expired = removal.state == Some(RecordState::Released) && !removal.is_requested;
        if record.kind != NameKind::InternetGroup
            || !has_expired
            || removal.at < self.had_since(to, record)?
        {
            return None;
        }
        let own = self.plan.server_name(to);
        let source = self.plan.server_name(from);
        let summary = format!(
            "{own} released its merged record of {name} at {}, because no client of its own had \
             refreshed it, and so dropped the members that it had pulled (rule \
             scavenge/special-group). The record on {source} has had no new version since, so {own} \
             does not pull it again.",
            clock(removal.at)
        );
        Some(reason(to, Event, "wins.merged-record-expired", summary))
    }

    /// Returns the cause if `server` has pulled `tombstone`, but kept the active `replica` of another owner.
    fn ignored_tombstone(
        &self,
        server: HostId,
        replica: &NameRecord,
        tombstone: &NameRecord,
    ) -> Option<Reason> {
        let core = self.wins(server)?.core();
        let is_ignored = replica.is_active()
            && tombstone.state == RecordState::Tombstone
            && ![core.own, tombstone.owner].contains(&replica.owner)
            && core.names.maximum(tombstone.owner) >= tombstone.version;
        if !is_ignored {
            return None;
        }
        let summary = format!(
            "{} keeps its replica of {} ({}) until it verifies it, because the tombstone has another \
             owner, {}.",
            self.plan.server_name(server),
            replica.name,
            self.describe_record(replica),
            self.server_label(tombstone.owner.0)
        );
        Some(reason(server, Event, "wins.tombstone-ignored", summary))
    }

    /// Reports that `server` has kept its active `record` against the tombstone of a step, if it has.
    pub(super) fn step_tombstone_rejected(&mut self, server: HostId, record: &NameRecord) -> bool {
        let Some(history) = self.wins_history.filter(|_| record.is_active()) else { return false };
        let since = self.had_since(server, record);
        let rejection = history.contested.rejections.iter().rfind(|rejection| {
            history.servers[rejection.server].id == server
                && rejection.name == record.name
                && since <= Some(rejection.at)
        });
        let Some(rejection) = rejection else { return false };
        let summary = format!(
            "At {}, {} rejected the tombstone of {} that a step had made on {}, because its record ({}) \
             has another owner.",
            clock(rejection.at),
            self.plan.server_name(server),
            record.name,
            self.server_label(rejection.owner.0),
            self.describe_record(record)
        );
        self.report(reason(server, Event, "wins.tombstone-ignored", summary))
    }

    /// Returns the cause if the owner of `kept` has rejected the later record `rival`, because its own
    /// client answered the challenge.
    fn defended(&self, kept: &NameRecord, rival: &NameRecord) -> Option<Reason> {
        let owner = self.server_at(kept.owner.0)?;
        let at = *self.past(owner)?.defenses.get(&(kept.name, rival.owner))?;
        let registered = self.made_at(rival)?;
        // A record that is newer than its rival is pulled in its turn.
        if at < registered || self.made_at(kept) >= Some(registered) {
            return None;
        }
        let addresses = |record: &NameRecord| abbreviate_list(record.addresses());
        let summary = format!(
            "At {}, {} was registered with {} for {}. At {}, {} discarded that record, because the holder \
             answered its challenge at {}. Its own record, which is older, got no new version, so no pull \
             corrects this.",
            clock(registered),
            rival.name,
            self.server_label(rival.owner.0),
            addresses(rival),
            clock(at),
            self.plan.server_name(owner),
            addresses(kept)
        );
        Some(reason(owner, Event, "wins.holder-defended", summary))
    }

    /// Returns the cause if `to` had `record`, and then replaced it with the replica `stored`.
    fn replaced(&self, to: HostId, record: &NameRecord, stored: &NameRecord) -> Option<Reason> {
        let past = self.past(to)?;
        let name = record.name;
        let here = past.replacements.get(&name)?;
        if here.incoming != stored.owner
            || stored.owner == record.owner
            || here.at < self.had_since(to, record)?
        {
            return None;
        }
        let own = self.plan.server_name(to);
        let at = clock(here.at);
        let other = self.server_label(stored.owner.0);
        let rule = if past.undefended.get(&name) == Some(&here.at) {
            ", because no host answered its challenge (rule conflict/challenge/silent)"
        } else {
            ""
        };
        let there = self.server_at(stored.owner.0).and_then(|other| self.past(other));
        let there = there.and_then(|past| past.replacements.get(&name));
        let is_own = record.owner.0 == self.plan.server_address(to);
        if is_own && there.is_some_and(|there| there.incoming == record.owner) {
            let summary = format!(
                "{own} and {other} swapped their records of {name}. At {at}, {own} replaced its own \
                 record with that of {other}{rule}, and {other} replaced its own with that of {own}. \
                 Neither record has a new version, so no pull corrects this."
            );
            return Some(reason(to, Event, "wins.records-swapped", summary));
        }
        let summary = format!(
            "{own} had a record of {name} ({}), but replaced it at {at} with a replica ({}){rule}. It \
             does not pull the same version again.",
            self.describe_record(record),
            self.describe_record(stored)
        );
        Some(reason(to, Event, "wins.record-replaced", summary))
    }

    /// Returns the cause if the addresses of `record` changed after `to` had pulled its version.
    fn changed_without_version(
        &self,
        from: HostId,
        to: HostId,
        record: &NameRecord,
    ) -> Option<Reason> {
        let changed = *self.past(from)?.member_changes.get(&record.name)?;
        if changed <= self.had_since(from, record)? || changed < self.had_since(to, record)? {
            return None;
        }
        let own = self.plan.server_name(to);
        let source = self.plan.server_name(from);
        let summary = format!(
            "{source} changed the addresses of {} at {} but kept version {}, which {own} had \
             already pulled, so {own} does not get the change.",
            record.name,
            clock(changed),
            record.version
        );
        Some(reason(from, Event, "wins.changed-without-version", summary))
    }

    /// Returns the cause if `to` pulled the version of `record` from a third server, on which the record
    /// had lost a conflict.
    fn not_relayed(&self, from: HostId, to: HostId, record: &NameRecord) -> Option<Reason> {
        let pull = self.past(to)?.advance_to(record.owner, record.version)?;
        let relay = self.server_at(pull.partner?).filter(|&relay| relay != from)?;
        let past = self.past(relay)?;
        let name = record.name;
        let rejected = past.rejections.get(&(name, record.owner)).copied();
        let replaced = past.replacements.get(&name).filter(|by| by.incoming != record.owner);
        let before_pull = self.had_since(relay, record)?..=pull.at;
        let mut conflicts = rejected.into_iter().chain(replaced.map(|by| by.at));
        if !conflicts.any(|at| before_pull.contains(&at)) {
            return None;
        }
        let own = self.plan.server_name(to);
        let summary = format!(
            "At {}, {own} pulled the records of {} from {}, where that record of {name} had lost a \
             conflict. {own} does not ask another partner for the same versions.",
            clock(pull.at),
            self.server_label(record.owner.0),
            self.plan.server_name(relay)
        );
        Some(reason(to, Event, "wins.not-relayed", summary))
    }

    /// Returns the cause if `stored` has won its conflict with `record`.
    fn kept(
        &self,
        from: HostId,
        to: HostId,
        record: &NameRecord,
        stored: &NameRecord,
    ) -> Option<Reason> {
        let conflict = self.past(to)?.rejections.get(&(record.name, record.owner))?;
        if *conflict < self.had_since(from, record)? {
            return None;
        }
        let summary = format!(
            "{} has pulled {} from {}, but keeps its conflicting record ({}).",
            self.plan.server_name(to),
            record.name,
            self.plan.server_name(from),
            self.describe_record(stored)
        );
        Some(reason(to, Event, "wins.replica-conflict", summary))
    }
}
