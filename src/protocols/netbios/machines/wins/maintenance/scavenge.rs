//! Scavenging: how a WINS server removes expired names.
//!
//! An owned record that is not refreshed goes from active to released to tombstone and is then
//! deleted; each step waits for its own interval. Scavenging never modifies a replica. Expired
//! active replicas are passed to replication for verification with their owner. Replica tombstones
//! are deleted, but on Windows 2000 and later only after three days of uptime.
//!
//! A pass reads expired records from the time stamp index, so its cost depends only on their
//! number. It processes owned records in ascending version order (RAIW 3.1.4.5), then replicas in
//! time stamp order, in chunks so that requests are not delayed. A pass that an administrator
//! requests during another pass starts when that pass ends.
//!
//! Guarantee: no record is removed before its interval has elapsed.

use crate::machines::wins::core::{Core, Ctx};
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::io::Observation;
use crate::machines::wins::names::IndexKey;
use crate::machines::wins::record::{NameKind, NameRecord, Owner, RecordState, VersionId};
use crate::machines::wins::requests::registration::remove_expired_members;
use std::collections::VecDeque;
use winstorm_base::{Limit, Now, SimDuration, SimTime, SortedMap, TimerPhase, WallTime, earliest};
use winstorm_wire::{NetbiosName, ScopeId};

/// The limit on an administrator's requests that wait for the current scavenging pass.
const PASS_REQUESTS_LIMIT: Limit = Limit {
    max: 16,
    unit: "queued scavenging passes",
    effect: "further requests to scavenge or verify are ignored",
    source: None,
};

/// The options of a requested scavenging pass.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
struct PassRequest {
    /// Whether an administrator requested the pass.
    manual: bool,
    /// Whether to delete replica tombstones regardless of uptime.
    force: bool,
    /// Whether to verify replicas and do nothing else.
    verify_only: bool,
}

/// A scavenging pass in progress.
#[derive(Clone, Debug, Default)]
struct Pass {
    request: PassRequest,
    /// A copy of [`Scavenger::earlier_service`].
    earlier_service: SimDuration,
    /// The latest time stamp that counts as expired in this pass.
    cutoff: WallTime,
    /// The expired owned records still to be processed, in ascending version order.
    own: VecDeque<VersionId>,
    /// The last entry of the time stamp index that the replica scan has visited.
    cursor: Option<IndexKey>,
    next_chunk: SimTime,
    released: u32,
    tombstoned: u32,
    deleted_own: u32,
    deleted_replicas: u32,
    to_verify: SortedMap<Owner, u32>,
}

/// The scheduler of scavenging passes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scavenger {
    next_pass: Option<SimTime>,
    /// The next time at which owners without records are removed.
    next_owner_cleanup: Option<SimTime>,
    requests: VecDeque<PassRequest>,
    /// The time at which to start a queued pass, set when the previous pass ends.
    resume_at: Option<SimTime>,
    pass: Option<Pass>,
    /// The version ID that this server was due to assign next when the last scavenging pass ended.
    /// With the `scavenger_starts_wrong` bug, the next pass starts at this version.
    first_unscanned: VersionId,
    /// The time in service before the last start, which counts as uptime. Zero without a schedule.
    earlier_service: SimDuration,
}

/// The action to take for an expired record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Expiry {
    Release,
    /// Remove this server's members from a special group, which stays active for those of others.
    DropOwnMembers,
    Tombstone,
    Delete,
    Verify,
    Leave,
}

impl Scavenger {
    /// Schedules the first scavenging pass and the first removal of owners without records. After
    /// a real start, the first pass runs only after a full scavenging period of uptime (Q138272),
    /// unless the server keeps a schedule.
    pub(crate) fn start(&mut self, ctx: &Ctx<'_>) {
        let Ctx { core, now, .. } = ctx;
        let earlier_service = ctx.elapsed_since(|schedule| schedule.in_service);
        let wait = core.timer_phase.first_wait(core.profile.scavenge_period());
        let since_last_pass = ctx.elapsed_since(|schedule| schedule.scavenged);
        let wait = SimDuration(wait.0.saturating_sub(since_last_pass.0));
        let phase = match core.schedule {
            Some(_) => TimerPhase { elapsed: earlier_service },
            None => core.timer_phase,
        };
        *self = Scavenger {
            next_pass: Some(now.time + wait),
            next_owner_cleanup: Some(
                now.time + phase.first_wait(core.profile.verification_interval),
            ),
            earlier_service,
            ..Scavenger::default()
        };
    }

    #[inline]
    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        let chunk = self.pass.as_ref().map(|pass| pass.next_chunk);
        earliest(&[chunk, self.resume_at, self.next_pass, self.next_owner_cleanup])
    }

    /// Brings the next pass forward if the scavenging period has become shorter than the wait.
    pub(crate) fn reschedule(&mut self, core: &Core, now: Now) {
        self.next_pass = self.next_pass.map(|at| at.min(now.time + core.profile.scavenge_period()));
    }

    /// Starts a pass at an administrator's request, or queues it if a pass is in progress.
    pub(crate) fn scavenge_now(&mut self, force: bool, ctx: &mut Ctx<'_>) {
        self.request_pass(PassRequest { manual: true, force, verify_only: false }, ctx);
    }

    /// Starts or queues a pass that only verifies replicas, at an administrator's request (RAIW
    /// 2.2.2.12).
    pub(crate) fn verify_now(&mut self, ctx: &mut Ctx<'_>) {
        self.request_pass(PassRequest { manual: true, force: false, verify_only: true }, ctx);
    }

    fn request_pass(&mut self, wanted: PassRequest, ctx: &mut Ctx<'_>) {
        if self.requests.len() < PASS_REQUESTS_LIMIT.max {
            self.requests.push_back(wanted);
        } else {
            ctx.observe(Observation::LimitReached(&PASS_REQUESTS_LIMIT));
        }
        self.on_deadline(ctx);
    }

    /// Runs whatever is due: owner cleanup, the start of a pass, or the next chunk of the current
    /// pass.
    pub(crate) fn on_deadline(&mut self, ctx: &mut Ctx<'_>) {
        if self.next_owner_cleanup.is_some_and(|at| at <= ctx.now.time) {
            let every = ctx.core.profile.verification_interval;
            self.next_owner_cleanup = (!every.is_zero()).then(|| ctx.now.time + every);
            forget_unused_owners(ctx);
        }
        if self.next_pass.is_some_and(|at| at <= ctx.now.time) {
            self.next_pass = Some(ctx.now.time + ctx.core.profile.scavenge_period());
            if self.pass.is_none() && self.requests.is_empty() {
                self.requests.push_back(PassRequest::default());
            }
        }
        self.resume_at = None;
        if self.pass.is_none()
            && let Some(wanted) = self.requests.pop_front()
        {
            self.begin_pass(wanted, ctx);
        }
        if let Some(pass) = self.pass.take_if(|pass| pass.next_chunk <= ctx.now.time) {
            self.scavenge_chunk(pass, ctx);
        }
    }

    fn begin_pass(&mut self, wanted: PassRequest, ctx: &mut Ctx<'_>) {
        let own = ctx.core.own;
        let mut versions: Vec<VersionId> = Vec::new();
        let mut expired = ctx.core.names.expired(None, ctx.now.wall).peekable();
        let any = expired.peek().is_some();
        if !wanted.verify_only {
            // The bug of Q149318: versions that the previous pass covered are not examined again.
            let from = if ctx.core.profile.scavenger_starts_wrong {
                self.first_unscanned
            } else {
                VersionId::ZERO
            };
            let ours = expired.filter(|(_, record)| record.owner == own && record.version >= from);
            versions.extend(ours.map(|(_, record)| record.version));
            versions.sort_unstable();
        }
        if any {
            ctx.core.log(WinsEvent::ScavengeStarted, ctx.out);
        }
        if !versions.is_empty() {
            ctx.core.log(WinsEvent::RangeToScavenge, ctx.out);
        }
        self.pass = Some(Pass {
            request: wanted,
            earlier_service: self.earlier_service,
            cutoff: ctx.now.wall,
            own: versions.into(),
            next_chunk: ctx.now.time,
            ..Pass::default()
        });
    }

    fn scavenge_chunk(&mut self, mut pass: Pass, ctx: &mut Ctx<'_>) {
        pass.scavenge_own(ctx);
        // After the last chunk of owned records, the first chunk of replicas follows without a
        // pause.
        if pass.own.is_empty() && !pass.scavenge_replicas(ctx) {
            return self.end_scavenging(pass, ctx);
        }
        pass.next_chunk = ctx.now.time + ctx.core.profile.scavenge_pause;
        self.pass = Some(pass);
    }

    fn end_scavenging(&mut self, mut pass: Pass, ctx: &mut Ctx<'_>) {
        self.first_unscanned = ctx.core.own_maximum().next();
        if ctx.core.profile.scavenge_drops_statics {
            pass.deleted_replicas += drop_statics(ctx);
        }
        let PassRequest { manual, force, verify_only } = pass.request;
        let verified = pass.to_verify.values().sum();
        ctx.core.verifications_wanted.extend(pass.to_verify.keys());

        if pass.released + pass.tombstoned + pass.deleted_own > 0 {
            ctx.core.log(WinsEvent::OwnScavenged, ctx.out);
        }
        if pass.deleted_replicas > 0 {
            let forced = force && !ctx.core.profile.replica_tombstones_wait.is_zero();
            let event =
                if forced { WinsEvent::TombstonesForced } else { WinsEvent::TombstonesScavenged };
            ctx.core.log(event, ctx.out);
        }

        let last = &mut ctx.core.counters.last;
        if manual {
            last.scavenging_admin = Some(ctx.now.wall);
        } else {
            last.scavenging_periodic = Some(ctx.now.wall);
        }
        if !verify_only {
            last.scavenging_tombstones = Some(ctx.now.wall);
        }
        if verified > 0 {
            last.scavenging_verify = Some(ctx.now.wall);
        }
        if !verify_only {
            let now = ctx.now.wall;
            ctx.update_schedule(|schedule| schedule.scavenged = now);
        }

        let Pass { released, tombstoned, .. } = pass;
        let deleted = pass.deleted_own + pass.deleted_replicas;
        ctx.observe(Observation::Scavenged { released, tombstoned, deleted, verified });
        // Passes requested in the meantime start at the next deadline check.
        self.resume_at = (!self.requests.is_empty()).then_some(ctx.now.time);
    }
}

impl Pass {
    /// Scavenges the next chunk of owned records, in version order.
    fn scavenge_own(&mut self, ctx: &mut Ctx<'_>) {
        let own = ctx.core.own;
        let mut range: Option<(VersionId, VersionId)> = None;
        for _ in 0..ctx.core.profile.scavenge_chunk.max(1) {
            let Some(&version) = self.own.front() else { break };
            let stored = ctx.core.names.of_owner(own, version..=version).next();
            // The record may have been refreshed, replaced or deleted since the pass began.
            let due = stored.filter(|record| record.stamp <= self.cutoff);
            if let Some((name, scope)) = due.map(|record| (record.name, record.scope.clone()))
                && !self.scavenge_record(&name, &scope, ctx)
            {
                // No version is available until the next reservation is durable. Resume from this
                // record then.
                break;
            }
            self.own.pop_front();
            range = Some((range.map_or(version, |(first, _)| first), version));
        }
        if let Some((first, last)) = range {
            ctx.core.log(WinsEvent::RangeScavenged, ctx.out);
            ctx.core.log(WinsEvent::ScavengeOwnProgress, ctx.out);
            ctx.observe(Observation::RangeScavenged { first, last });
        }
    }

    /// Scavenges the next chunk of replicas, oldest time stamp first. Returns `true` if more may
    /// remain.
    fn scavenge_replicas(&mut self, ctx: &mut Ctx<'_>) -> bool {
        let chunk = ctx.core.profile.scavenge_chunk.max(1) as usize;
        let own = ctx.core.own;
        // Collect the names first, because scavenging changes the table.
        let mut replicas = Vec::new();
        let mut visited = 0;
        for (key, record) in ctx.core.names.expired(self.cursor, self.cutoff).take(chunk) {
            if record.owner != own {
                replicas.push((record.name, record.scope.clone()));
            }
            self.cursor = Some(key);
            visited += 1;
        }

        for (name, scope) in &replicas {
            self.scavenge_record(name, scope, ctx);
        }
        if !replicas.is_empty() {
            ctx.core.log(WinsEvent::ScavengeReplicaProgress, ctx.out);
        }
        visited == chunk
    }

    /// Scavenges one expired record. Returns `false` if the record needs a new version and none is
    /// available.
    fn scavenge_record(&mut self, name: &NetbiosName, scope: &ScopeId, ctx: &mut Ctx<'_>) -> bool {
        let stored = ctx.core.names.get(name, scope).expect("the expired record was just found");
        let step = self.step_for(ctx.core, &stored, ctx.now);
        let own = stored.owner == ctx.core.own;
        match step {
            Expiry::Leave => {}
            Expiry::Verify => {
                let owner = stored.owner;
                let mut record = stored.into_owned();
                if ctx.core.profile.scavenge_raises_replicas {
                    // The bug of Q187555: the replica keeps its owner but gets a version from the
                    // local counter.
                    let Some(version) = ctx.core.assign_version(*name, ctx.out) else {
                        return false;
                    };
                    record.version = version;
                    ctx.core.put(record, ctx.out);
                }
                *self.to_verify.entry(owner).or_default() += 1;
            }
            Expiry::Delete => {
                let count = if own { &mut self.deleted_own } else { &mut self.deleted_replicas };
                *count += 1;
                ctx.core.delete(name, scope, ctx.out);
            }
            Expiry::Release => {
                let mut record = stored.into_owned();
                record.state = RecordState::Released;
                record.stamp = ctx.now.wall + ctx.core.profile.extinction_interval;
                self.released += 1;
                ctx.core.put(record, ctx.out);
            }
            Expiry::DropOwnMembers => {
                let mut record = stored.into_owned();
                let count = record.members.len();
                remove_expired_members(&mut record, ctx.core.own, ctx.now.wall);
                if record.members.len() < count {
                    let Some(version) = ctx.core.assign_version(*name, ctx.out) else {
                        return false;
                    };
                    record.version = version;
                }
                // The other members are their owners' to remove, by replication.
                record.stamp = ctx.now.wall + ctx.core.profile.verification_interval;
                ctx.core.put(record, ctx.out);
            }
            Expiry::Tombstone => {
                let mut record = stored.into_owned();
                let Some(version) = ctx.core.assign_version(*name, ctx.out) else { return false };
                record.state = RecordState::Tombstone;
                record.version = version;
                record.stamp = ctx.now.wall + ctx.core.profile.extinction_timeout;
                self.tombstoned += 1;
                ctx.core.put(record, ctx.out);
            }
        }
        true
    }

    fn step_for(&self, core: &Core, stored: &NameRecord, now: Now) -> Expiry {
        let profile = &core.profile;
        let uptime = now.time.since(core.started) + self.earlier_service;
        let old_enough = uptime >= profile.replica_tombstones_wait;
        let own = stored.owner == core.own;
        match (own, stored.state) {
            (_, RecordState::Active) if stored.is_static() => Expiry::Leave,
            (false, RecordState::Active) => Expiry::Verify,
            _ if self.request.verify_only => Expiry::Leave,
            (true, RecordState::Active) if keeps_foreign_members(core, stored) => {
                Expiry::DropOwnMembers
            }
            (true, RecordState::Active) => Expiry::Release,
            (true, RecordState::Released) => Expiry::Tombstone,
            (true, RecordState::Tombstone) if profile.own_tombstones_wait && !old_enough => {
                Expiry::Leave
            }
            (true, RecordState::Tombstone) => Expiry::Delete,
            (false, _) if old_enough || self.request.force => Expiry::Delete,
            (false, _) => Expiry::Leave,
        }
    }
}

/// Returns `true` if `record` is a special group that a hardened server keeps active, because hosts
/// that refresh it at other servers may still be running.
fn keeps_foreign_members(core: &Core, record: &NameRecord) -> bool {
    core.guard.is_some()
        && record.kind == NameKind::InternetGroup
        && record.members.iter().any(|member| member.owner != core.own)
}

/// Deletes the static replicas in excess of the profile's `statics_dropped_above` limit, and
/// returns the number deleted. This reproduces the bug in Q164631.
fn drop_statics(ctx: &mut Ctx<'_>) -> u32 {
    let own = ctx.core.own;
    let keep = ctx.core.profile.statics_dropped_above as usize;
    let statics = ctx.core.names.iter().filter(|record| record.is_static() && record.owner != own);
    let lost: Vec<_> =
        statics.skip(keep).map(|record| (record.name, record.scope.clone())).collect();
    for (name, scope) in &lost {
        ctx.core.delete(name, scope, ctx.out);
    }
    lost.len() as u32
}

/// Removes owners that have no records left on this server (event 4267; 4288 in later versions).
fn forget_unused_owners(ctx: &mut Ctx<'_>) {
    let own = ctx.core.own;
    let others = ctx.core.names.owners().map(|(owner, _)| owner).filter(|&owner| owner != own);
    for owner in others.collect::<Vec<_>>() {
        ctx.core.forget_owner(owner, ctx.out);
    }
}
