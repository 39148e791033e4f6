//! Applies the decisions of `conflict` to the database. Every incoming replica passes through here.
//!
//! `admit_replica` converts and filters a pulled record, and `apply` carries out the decision about
//! it. If that decision is a challenge, `apply_challenge_outcome` finishes the work later.
//! Challenges and release demands are only queued here, not sent.
//!
//! A deferred replica is applied again from the start. A path that needs a new version ID must
//! therefore obtain it before it changes the database or queues a demand.
//!
//! Time stamps of replicas are local: the current time plus the verification interval for an active
//! record, or plus the extinction timeout for a tombstone. A time stamp changes only when the
//! incoming record replaces the stored one (MS-WINSRA 3.2.5.4).

use super::conflict::{ChallengeVerdict, ConflictRules, Decision, after_challenge, decide};
use super::merge::{Merge, MergedOwner, merge};
use crate::machines::wins::core::{ChallengeOutcome, Core, Ctx, ReleaseDemand, ReplicaChallenge};
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::injected_bugs::WinsInjectedBug;
use crate::machines::wins::io::{EventSubject, Observation};
use crate::machines::wins::members::{MEMBERS_MAX, Members};
use crate::machines::wins::partners::{ReplicationScope, owner_wanted};
use crate::machines::wins::profile::WinsProfile;
use crate::machines::wins::record::{
    Member, NameKind, NameRecord, Origin, Owner, RecordState, VersionId,
};
use crate::machines::wire::replication::{
    ReplicaAddresses, ReplicaMember, ReplicaRecord, ReplicaState,
};
use std::borrow::Cow;
use std::net::Ipv4Addr;
use winstorm_base::WallTime;
use winstorm_wire::{ScopeId, Suffix};

/// The result of applying a replica.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(in crate::machines::wins) enum ApplyOutcome {
    /// The database changed.
    Stored,
    /// Applying the replica did not change the database, although it may still lead to a change
    /// later.
    Unchanged,
    /// The replica was invalid and was discarded.
    Refused,
    /// The replica was not applied, because this server needs to assign a version ID and has none
    /// available. The caller should retry later.
    Deferred,
}

/// When the partners learn of a record's new version.
#[derive(Copy, Clone, PartialEq)]
enum Notify {
    AsUsual,
    Immediately,
}

/// Converts `record` to its wire form. The `replica` flag is set unless `own` owns the record.
#[inline]
pub(in crate::machines::wins) fn to_wire(record: &NameRecord, own: Owner) -> ReplicaRecord {
    let first = record.addresses().next().unwrap_or(Ipv4Addr::UNSPECIFIED);
    let list = || -> Vec<ReplicaMember> {
        let member = |m: &Member| ReplicaMember { owner: m.owner.address(), address: m.address };
        record.members.iter().map(member).collect()
    };
    let addresses = match record.kind {
        NameKind::Unique => ReplicaAddresses::Unique(first),
        NameKind::Group => ReplicaAddresses::NormalGroup(first),
        NameKind::InternetGroup => ReplicaAddresses::SpecialGroup(list()),
        NameKind::Multihomed => ReplicaAddresses::Multihomed(list()),
    };
    let mut wire =
        ReplicaRecord::new(record.name, record.scope.clone(), record.version.0, addresses);
    wire.is_static = record.is_static();
    wire.node_type = record.node_type;
    wire.replica = record.owner != own;
    wire.state = match record.state {
        RecordState::Active => ReplicaState::Active,
        RecordState::Released => ReplicaState::Released,
        RecordState::Tombstone => ReplicaState::Tombstone,
    };
    wire
}

/// Converts a record received for `owner` to the form that a server with `profile` stores at time
/// `wall`.
///
/// Returns `None` for the reserved state, which no server may send.
#[inline]
pub fn from_wire(
    wire: &ReplicaRecord,
    owner: Owner,
    profile: &WinsProfile,
    wall: WallTime,
) -> Option<NameRecord> {
    let state = match wire.state {
        ReplicaState::Active => RecordState::Active,
        ReplicaState::Released => RecordState::Released,
        ReplicaState::Tombstone => RecordState::Tombstone,
        ReplicaState::Reserved => return None,
    };
    let stamp = if wire.is_static {
        WallTime::NEVER
    } else if state == RecordState::Tombstone {
        wall + profile.replica_tombstone_life()
    } else {
        wall + profile.verification_interval
    };
    let member = |owner: Ipv4Addr, address| Member::new(address, Owner(owner), stamp);
    let list = |members: &[ReplicaMember]| -> Members {
        let first = members.iter().take(MEMBERS_MAX);
        first.map(|m| member(m.owner, m.address)).collect()
    };
    let one = |address: &Ipv4Addr| Members::one(member(owner.address(), *address));
    let (kind, members) = match &wire.addresses {
        ReplicaAddresses::Unique(address) => (NameKind::Unique, one(address)),
        ReplicaAddresses::NormalGroup(address) => (NameKind::Group, one(address)),
        ReplicaAddresses::SpecialGroup(members) => (NameKind::InternetGroup, list(members)),
        ReplicaAddresses::Multihomed(members) => (NameKind::Multihomed, list(members)),
    };
    // Windows truncates a replicated scope to the length that it can store.
    let scope = wire.scope.as_bytes();
    let scope = match scope.len() {
        0..=ScopeId::STORED_MAX => wire.scope.clone(),
        _ => ScopeId::replicated(&scope[..ScopeId::STORED_MAX]).ok()?,
    };
    Some(NameRecord {
        name: wire.name,
        scope,
        kind,
        state,
        origin: if wire.is_static { Origin::Static } else { Origin::Dynamic },
        node_type: wire.node_type,
        owner,
        version: VersionId(wire.version),
        stamp,
        members,
    })
}

/// Returns `true` if `record` is replicated under `scope` (Q251221).
#[inline]
pub(crate) fn in_scope(scope: ReplicationScope, record: &NameRecord) -> bool {
    scope == ReplicationScope::All
        || record.name.suffix() == Suffix::DOMAIN_MASTER
        || record.kind == NameKind::InternetGroup
}

/// Converts a pulled record to its stored form and removes the members that were registered at
/// banned servers. Returns `None` if the record should not be applied, for example because it is
/// outside the replication `scope`.
#[inline]
pub(in crate::machines::wins) fn admit_replica(
    wire: &ReplicaRecord,
    owner: Owner,
    scope: ReplicationScope,
    ctx: &mut Ctx<'_>,
) -> Option<NameRecord> {
    let mut record = from_wire(wire, owner, &ctx.core.profile, ctx.now.wall)?;
    if ctx.core.refuses_to_store(record.name, &record.scope, owner.address(), ctx.out) {
        return None;
    }
    // The tombstone of a deleted static mapping is dynamic, but must reach the mapping's replicas.
    let deletes_mapping = || {
        record.state == RecordState::Tombstone
            && ctx
                .core
                .names
                .get(&record.name, &record.scope)
                .is_some_and(|stored| stored.owner == owner)
    };
    if !record.is_static()
        && !deletes_mapping()
        && ctx.core.blocks(record.name, owner.address(), ctx.out)
    {
        return None;
    }
    (in_scope(scope, &record) && drop_unwanted_members(ctx.core, &mut record)).then_some(record)
}

/// Returns the owner of the static record that keeps this server from handling `incoming`, if any
/// ([`WinsProfile::static_stops_pull`]). That record is `incoming` itself or the stored one.
#[inline]
pub(super) fn blocking_static(core: &Core, incoming: &NameRecord) -> Option<Owner> {
    if !core.profile.static_stops_pull {
        return None;
    }
    let stored = core.names.get(&incoming.name, &incoming.scope);
    if stored.is_some_and(|stored| stored.is_static() && stored.owner == core.own) {
        return Some(core.own);
    }
    incoming.is_static().then_some(incoming.owner)
}

/// Resolves any conflict between the received replica `incoming` and the stored record of the same
/// name, and updates the database accordingly.
pub(in crate::machines::wins) fn apply(incoming: NameRecord, ctx: &mut Ctx<'_>) -> ApplyOutcome {
    let rules = ConflictRules::for_profile(&ctx.core.profile);
    let stored = ctx.core.names.get(&incoming.name, &incoming.scope);
    // Before the fix for Q190506, an active special group without members is invalid.
    if ctx.core.profile.bad_replica_stops_pull && incoming.is_empty_group() {
        return refuse(&incoming, ctx);
    }
    let decision =
        decide(&rules, ctx.core.profile.migrate_on, ctx.core.own, stored.as_deref(), &incoming);
    let Some(stored) = stored.map(Cow::into_owned) else {
        return match decision {
            Decision::Replace if ctx.core.lacks_room_for(&incoming, ctx.out) => {
                ApplyOutcome::Unchanged
            }
            Decision::Replace => store(None, incoming, ctx),
            _ => refuse(&incoming, ctx),
        };
    };
    if stored == incoming {
        return ApplyOutcome::Unchanged;
    }
    match decision {
        Decision::Replace => store(Some(&stored), incoming, ctx),
        Decision::ReplaceDemandRelease => {
            if ctx.core.profile.replica_beats_own && stored.owner == ctx.core.own {
                // Q136571: the replica's owner is asked to raise the version, so that all servers
                // learn of it. The message layout is not public and a real partner could misread an
                // invented one, so the request is only logged.
                ctx.log_about(WinsEvent::AskedToRaise, EventSubject::record(&incoming));
            }
            demand_release(ctx.core, &stored, Some(&incoming));
            store(Some(&stored), incoming, ctx)
        }
        Decision::Keep => keep(&incoming, ctx),
        Decision::KeepStatic => {
            ctx.log_about(WinsEvent::StaticClash, EventSubject::record(&incoming));
            keep(&incoming, ctx)
        }
        Decision::KeepNewVersion => keep_with_new_version(stored, &incoming, Notify::AsUsual, ctx),
        Decision::KeepNewVersionPush => {
            keep_with_new_version(stored, &incoming, Notify::Immediately, ctx)
        }
        Decision::Challenge => {
            if ctx.core.profile.injected_bugs.contains(&WinsInjectedBug::ReplicaOverwritesOwner) {
                return store(Some(&stored), incoming, ctx);
            }
            let addresses = super::conflict::challenge_targets(&rules, &stored, &incoming);
            ctx.core.mark_undecided(&incoming);
            ctx.core.challenges_wanted.push_back(ReplicaChallenge { incoming, addresses });
            ApplyOutcome::Unchanged
        }
        Decision::Merge => merge_groups(&rules, stored, incoming, ctx),
        Decision::Refuse => refuse(&incoming, ctx),
    }
}

/// Resets the expiry times of `record`, as if it had entered its current state at time `wall`. Used
/// when this server recovers its own records from a partner.
pub fn restamp_as_owned(
    mut record: NameRecord,
    profile: &WinsProfile,
    wall: WallTime,
) -> NameRecord {
    let life = match record.state {
        RecordState::Active => profile.renewal_interval,
        RecordState::Released => profile.extinction_interval,
        RecordState::Tombstone => profile.extinction_timeout,
    };
    if !record.is_static() {
        record.stamp = wall + life;
        for member in record.members.iter_mut().filter(|m| m.owner == record.owner) {
            member.stamp = wall + life;
        }
    }
    record
}

/// Removes the members of `record` that were registered at a server on the `PersonaNonGrata` list.
/// Returns `true` if the record should still be applied.
///
/// There are two exceptions. If the profile has the bug in Q312141, the members are kept and the
/// banned server reappears in the owner table. If the profile has a `PersonaGrata` list of allowed
/// owners, members are not filtered at all (Q312964).
fn drop_unwanted_members(core: &mut Core, record: &mut NameRecord) -> bool {
    let filters =
        !core.profile.persona_non_grata.is_empty() && core.profile.persona_grata.is_none();
    if !filters || !record.kind.has_member_list() {
        return true;
    }
    let unwanted = |member: &Member| !owner_wanted(&core.profile, member.owner);
    if !record.members.iter().any(unwanted) {
        return true;
    }
    if core.profile.persona_members_pass {
        for member in record.members.iter().filter(|member| unwanted(member)) {
            core.names.raise_maximum(member.owner, VersionId::ZERO);
        }
        return true;
    }
    record.members.retain(|member| owner_wanted(&core.profile, member.owner));
    !(record.members.is_empty() && record.is_active())
}

/// Applies the outcome of a challenge that a replica caused.
pub(super) fn apply_challenge_outcome(
    challenge: ReplicaChallenge,
    outcome: ChallengeOutcome,
    ctx: &mut Ctx<'_>,
) -> ApplyOutcome {
    let incoming = challenge.incoming;
    let stored = ctx.core.names.get(&incoming.name, &incoming.scope).map(Cow::into_owned);
    let stored = match stored {
        Some(stored) if outcome != ChallengeOutcome::Changed => stored,
        // The stored record has changed in the meantime. Decide again, because the replica will not
        // be sent a second time.
        _ => return apply(incoming, ctx),
    };
    let answer = match &outcome {
        ChallengeOutcome::Held { addresses } => Some(addresses.as_slice()),
        _ => None,
    };
    let rules = ConflictRules::for_profile(&ctx.core.profile);
    match after_challenge(&rules, &stored, &incoming, answer) {
        ChallengeVerdict::Replace { demand } => {
            if demand && incoming.kind == NameKind::Multihomed {
                // MS-WINSRA C5: only members registered at this server get a release demand.
                let mut ours = stored.clone();
                let own = ctx.core.own;
                ours.members.retain(|member| member.owner == own);
                demand_release(ctx.core, &ours, Some(&incoming));
            } else if demand {
                demand_release(ctx.core, &stored, Some(&incoming));
            }
            store(Some(&stored), incoming, ctx)
        }
        ChallengeVerdict::KeepNewVersion => keep_defended(stored, &incoming, ctx),
        ChallengeVerdict::Keep { demand } => {
            if let Some(rival) = incoming.addresses().find(|&other| !stored.has_address(other)) {
                let NameRecord { name, owner, .. } = incoming;
                ctx.observe(Observation::HolderDefended { name, incoming: owner, rival });
            }
            if demand {
                // The holder keeps the name. The other addresses of the replica must release it.
                let mut elsewhere = incoming.clone();
                elsewhere.members.retain(|member| !stored.has_address(member.address));
                demand_release(ctx.core, &elsewhere, None);
            }
            if rules.demands_rival_release {
                // Without a new version, the other servers would keep the loser's address.
                return keep_defended(stored, &incoming, ctx);
            }
            keep(&incoming, ctx)
        }
        ChallengeVerdict::Join => {
            let mut joined = incoming.clone();
            joined.kind = NameKind::Multihomed;
            joined.members.join(&stored.members);
            let outcome = store(Some(&stored), joined, ctx);
            report_declined(&incoming, ctx);
            outcome
        }
    }
}

/// Gives a new version ID to the record `kept`, whose holder has defended it against `incoming`.
///
/// The members that `incoming` lists, or that were registered at its owner, are removed unless none
/// would remain. Remaining members that were registered elsewhere get a release demand.
fn keep_defended(mut kept: NameRecord, incoming: &NameRecord, ctx: &mut Ctx<'_>) -> ApplyOutcome {
    let Some(version) = ctx.core.assign_version(kept.name, ctx.out) else {
        return ApplyOutcome::Deferred;
    };
    let own = ctx.core.own;
    let covered =
        |member: &Member| incoming.has_address(member.address) || member.owner == incoming.owner;
    if !kept.members.iter().all(covered) {
        kept.members.retain(|member| !covered(member));
    }
    kept.version = version;
    let mut elsewhere = kept.clone();
    elsewhere.members.retain(|member| member.owner != own);
    demand_release(ctx.core, &elsewhere, None);
    ctx.core.put(kept, ctx.out);
    keep(incoming, ctx);
    ApplyOutcome::Stored
}

/// Replaces `stored`, if there is such a record, with the replica `incoming`.
fn store(stored: Option<&NameRecord>, incoming: NameRecord, ctx: &mut Ctx<'_>) -> ApplyOutcome {
    let name = incoming.name;
    let owner = incoming.owner;
    let version = incoming.version;
    if stored.is_some_and(|stored| stored.owner != owner && stored.is_active()) {
        ctx.observe(Observation::Conflict { name, incoming: owner, kept: false });
    }
    ctx.core.put(incoming, ctx.out);
    ctx.observe(Observation::ReplicaApplied { name, owner, version });
    ApplyOutcome::Stored
}

/// Reports that the stored record has won its conflict with `incoming`.
fn keep(incoming: &NameRecord, ctx: &mut Ctx<'_>) -> ApplyOutcome {
    let name = incoming.name;
    let owner = incoming.owner;
    ctx.observe(Observation::Conflict { name, incoming: owner, kept: true });
    report_declined(incoming, ctx);
    ApplyOutcome::Unchanged
}

/// Reports that the stored record differs from `incoming`, and which of its members that lacks.
fn report_declined(incoming: &NameRecord, ctx: &mut Ctx<'_>) {
    let NameRecord { name, owner, version, .. } = *incoming;
    ctx.observe(Observation::ReplicaDeclined { name, owner, version });
    if incoming.kind != NameKind::InternetGroup || !incoming.is_active() {
        return;
    }
    let stored = ctx.core.names.get(&name, &incoming.scope).map(Cow::into_owned);
    for &Member { address, owner: registrar, .. } in incoming.members.iter() {
        if !stored.as_ref().is_some_and(|stored| stored.has_address(address)) {
            ctx.observe(Observation::MemberDeclined { name, address, registrar });
        }
    }
}

/// Discards an invalid replica. A replica that names this server as its owner is ignored silently.
fn refuse(incoming: &NameRecord, ctx: &mut Ctx<'_>) -> ApplyOutcome {
    if incoming.owner != ctx.core.own {
        ctx.log_about(WinsEvent::BadReplica, EventSubject::record(incoming));
        return ApplyOutcome::Refused;
    }
    ApplyOutcome::Unchanged
}

/// Keeps `stored` and gives it a new version ID, so that it overrides the tombstone `incoming` on
/// other servers.
fn keep_with_new_version(
    mut stored: NameRecord,
    incoming: &NameRecord,
    notify: Notify,
    ctx: &mut Ctx<'_>,
) -> ApplyOutcome {
    let Some(version) = ctx.core.assign_version(stored.name, ctx.out) else {
        return ApplyOutcome::Deferred;
    };
    stored.version = version;
    // MS-WINSRA C5: a tombstone applies to the members that were registered at its owner.
    let gone = |member: &Member| {
        incoming.members.find(member.address).is_some_and(|dead| dead.owner == incoming.owner)
    };
    if stored.kind == NameKind::Multihomed
        && incoming.kind == NameKind::Multihomed
        && !stored.members.iter().all(gone)
    {
        stored.members.retain(|member| !gone(member));
    }
    ctx.core.put(stored, ctx.out);
    if notify == Notify::Immediately {
        ctx.core.changes.urgent = ctx.core.changes.urgent.saturating_add(1);
    }
    keep(incoming, ctx);
    ApplyOutcome::Stored
}

/// Returns the result of merging two special groups, with the deviations of the server's profile.
/// The first deviation that applies takes precedence.
fn merge_for_profile(
    core: &Core,
    rules: &ConflictRules,
    stored: &NameRecord,
    incoming: &NameRecord,
) -> Merge {
    let profile = &core.profile;
    let overflows = |members: &Members| {
        profile.full_merge_takes_version
            && incoming.addresses().any(|address| members.find(address).is_none())
    };
    let take_over = |members| Merge::Joined { members, owner: MergedOwner::Own };
    match merge(rules.merge_takes_over, core.own, stored, incoming) {
        Merge::Keep if overflows(&stored.members) => take_over(stored.members.clone()),
        Merge::Joined { members, .. } if overflows(&members) => take_over(members),
        // The bug of Q190506: the record is taken over with a new version although the list did not
        // grow.
        Merge::Keep if profile.merge_always_takes_ownership => take_over(stored.members.clone()),
        // The bug of Q140978: the list grows but keeps the version that partners already have.
        Merge::Joined { members, .. }
            if profile.merge_keeps_version && stored.owner == core.own =>
        {
            Merge::Joined { members, owner: MergedOwner::Stored }
        }
        merged => merged,
    }
}

/// Returns the time stamp for a special group that has just been `merged`.
fn merged_stamp(core: &Core, merged: &NameRecord, wall: WallTime) -> WallTime {
    if merged.members.is_empty() {
        return wall + core.profile.extinction_timeout;
    }
    if merged.is_static() || core.profile.merged_groups_never_age {
        return WallTime::NEVER;
    }
    // A group that this server owns expires with the last member that was registered here.
    let own_members = merged.members.iter().filter(|member| member.owner == core.own);
    match own_members.map(|member| member.stamp).max() {
        Some(newest) if merged.owner == core.own => newest,
        _ => wall + core.profile.verification_interval,
    }
}

/// Merges the members of the special group `incoming` into `stored`, and stores the result.
fn merge_groups(
    rules: &ConflictRules,
    mut stored: NameRecord,
    incoming: NameRecord,
    ctx: &mut Ctx<'_>,
) -> ApplyOutcome {
    let (mut members, merged_owner) = match merge_for_profile(ctx.core, rules, &stored, &incoming) {
        Merge::Keep => return keep(&incoming, ctx),
        Merge::Replace => return store(Some(&stored), incoming, ctx),
        Merge::Joined { members, owner } => (members, owner),
    };
    if ctx.core.profile.newest_member_first {
        winstorm_base::sort_by_key(&mut members, |member| member.owner);
    }
    let (owner, version) = match merged_owner {
        MergedOwner::Own => match ctx.core.assign_version(stored.name, ctx.out) {
            Some(version) => (ctx.core.own, version),
            None => return ApplyOutcome::Deferred,
        },
        MergedOwner::Incoming => (incoming.owner, incoming.version),
        MergedOwner::Stored => (stored.owner, stored.version),
    };
    if stored.is_static() || incoming.is_static() {
        stored.origin = Origin::Static;
    }
    if members.is_empty() {
        stored.state = RecordState::Tombstone;
    }
    let name = stored.name;
    stored.members = members;
    stored.owner = owner;
    stored.version = version;
    stored.stamp = merged_stamp(ctx.core, &stored, ctx.now.wall);
    ctx.core.put(stored, ctx.out);
    if merged_owner == MergedOwner::Incoming {
        ctx.observe(Observation::ReplicaApplied { name, owner, version });
    }
    report_declined(&incoming, ctx);
    ApplyOutcome::Stored
}

/// Queues a release demand for each address of `stored`. Addresses that also appear in the record
/// `unless` are exempt.
///
/// If `unless` is a group record, no address is exempt, because a host in the group would still
/// hold the name as a unique name.
fn demand_release(core: &mut Core, stored: &NameRecord, unless: Option<&NameRecord>) {
    let unless = unless.filter(|incoming| incoming.kind.has_single_holder());
    let kept = |address| unless.is_some_and(|incoming| incoming.has_address(address));
    for address in stored.addresses().filter(|&address| !kept(address)) {
        core.demands_wanted.push(ReleaseDemand {
            name: stored.name,
            scope: stored.scope.clone(),
            group: stored.kind.is_group(),
            address,
        });
    }
}

#[cfg(test)]
mod tests;
