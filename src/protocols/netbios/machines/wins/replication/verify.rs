//! Verification of replicas against their owner's records (MS-WINSRA 3.2.5.3, Q167704, Q154410).
//!
//! A run processes owners one at a time: those with expired replicas if the scavenger started it,
//! or all owners in a consistency check. Each owner takes one pull of all its records, over a
//! dedicated association that is closed afterwards. The run ends early if, after an owner, more
//! records than the limit have been compared; the next consistency check then resumes with the next
//! owner. A run started by an administrator has no limit.
//!
//! The records are requested from the owner. With `UseRplPnrs`, an owner that is not a pull partner
//! is replaced by a random one that is.

use super::apply::{admit_replica, apply};
use super::job::{Fetch, next_due};
use super::{Job, JobKind, Replication};
use crate::machines::wins::core::Ctx;
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::io::{EventSubject, Observation};
use crate::machines::wins::partners::ReplicationScope;
use crate::machines::wins::record::{NameRecord, Owner, VersionId};
use crate::machines::wire::replication::{ReplicaRecord, ReplicaState};
use std::borrow::Cow;
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// A verification run over a list of owners.
#[derive(Clone, PartialEq, Eq, Debug)]
struct VerificationRun {
    /// The owners still to be verified.
    owners: VecDeque<Owner>,
    /// The number of records compared so far.
    compared: usize,
    /// The limit on the number of records to compare, or `None` for no limit. The verification run
    /// ends once it has exceeded the limit.
    limit: Option<usize>,
    /// `true` for a consistency check, `false` for a run started by the scavenger.
    is_check: bool,
}

/// The current verification run and the schedule of consistency checks.
#[derive(Clone, Debug, Default)]
pub(super) struct Verification {
    run: Option<VerificationRun>,
    /// The time at which the next consistency check is due.
    pub(super) next_check: Option<SimTime>,
    /// The last owner that was verified by a consistency check that stopped at its record limit.
    /// The next check resumes with the following owner.
    resume_after: Option<Owner>,
}

impl Verification {
    /// Returns `true` if the current run is a consistency check, which also covers static replicas.
    pub(super) fn is_check(&self) -> bool {
        self.run.as_ref().is_some_and(|run| run.is_check)
    }
}

impl Replication {
    /// Schedules the first consistency check, if checks are enabled. The check runs when the local
    /// clock next reaches the configured time of day (`SpTime`).
    pub(super) fn schedule_check(&mut self, ctx: &mut Ctx<'_>) {
        let profile = &ctx.core.profile;
        let day = SimDuration::from_days(1);
        let ahead = |at: SimDuration| SimDuration((at.0 + day.0 - ctx.time_of_day().0) % day.0);
        let wait = profile.consistency_check.map(|_| ahead(profile.consistency_check_at));
        self.verification.next_check = wait.map(|wait| ctx.now.time + wait);
    }

    /// Starts the scheduled consistency check if it is due.
    pub(super) fn check_by_schedule(&mut self, ctx: &mut Ctx<'_>) {
        let due = self.verification.next_check.filter(|&at| at <= ctx.now.time);
        let Some(at) = due else { return };
        let profile = &ctx.core.profile;
        // With `checks_drift`, the next check is scheduled when this one ends.
        let every =
            profile.consistency_check.filter(|every| !every.is_zero() && !profile.checks_drift);
        self.verification.next_check = every.map(|every| next_due(at, every, ctx.now.time));
        self.begin_check(Some(ctx.core.profile.verify_records_max as usize), ctx);
    }

    /// Starts a consistency check that ends early after `limit` records. It replaces any run in
    /// progress.
    pub(super) fn begin_check(&mut self, limit: Option<usize>, ctx: &mut Ctx<'_>) {
        let own = ctx.core.own;
        let owners = ctx.core.names.owners().map(|(owner, _)| owner).filter(|&o| o != own);
        let mut owners: VecDeque<Owner> = owners.collect();
        if let Some(last) = self.verification.resume_after.take() {
            let done = owners.iter().filter(|&&owner| owner <= last).count();
            owners.rotate_left(done);
        }
        self.verification.run =
            Some(VerificationRun { owners, compared: 0, limit, is_check: true });
        if !self.jobs.iter().chain(&self.current).any(Job::is_verification) {
            self.next_owner(ctx);
        }
    }

    /// Starts verifying the replicas that belong to `owners`. Called when the scavenger has found
    /// expired replicas of these owners.
    pub(super) fn begin_verification(&mut self, owners: Vec<Owner>, ctx: &mut Ctx<'_>) {
        if owners.is_empty() {
            return;
        }
        if let Some(run) = &mut self.verification.run {
            // A consistency check covers every owner anyway.
            for owner in owners {
                if !run.is_check && !run.owners.contains(&owner) {
                    run.owners.push_back(owner);
                }
            }
            return;
        }
        let limit = Some(ctx.core.profile.verify_records_max as usize);
        let run = VerificationRun { owners: owners.into(), compared: 0, limit, is_check: false };
        self.verification.run = Some(run);
        self.next_owner(ctx);
    }

    /// Queues a job that verifies the records of the next owner. Ends the verification run if no
    /// owner is left.
    fn next_owner(&mut self, ctx: &mut Ctx<'_>) {
        let run = self.verification.run.as_mut().expect("a verification is in progress");
        match run.owners.pop_front() {
            Some(owner) => self.jobs.push_back(Job::new(JobKind::Verify { owner }, Vec::new())),
            None => self.end_run(ctx),
        }
    }

    fn end_run(&mut self, ctx: &mut Ctx<'_>) {
        if !self.verification.run.take().is_some_and(|run| run.is_check) {
            return;
        }
        ctx.core.log(WinsEvent::ConsistencyChecked, ctx.out);
        if ctx.core.profile.checks_drift {
            let every = ctx.core.profile.consistency_check;
            self.verification.next_check = every.map(|every| ctx.now.time + every);
        }
    }

    /// Continues the verification after the records of `owner` have been checked, or the attempt
    /// has failed. `compared` is the number of records that were compared.
    ///
    /// Moves on to the next owner, or ends the verification if its record limit has been exceeded.
    pub(super) fn owner_verified(&mut self, owner: Owner, compared: usize, ctx: &mut Ctx<'_>) {
        let Some(run) = &mut self.verification.run else { return };
        run.compared += compared;
        if run.limit.is_some_and(|limit| run.compared > limit) && !run.owners.is_empty() {
            if run.is_check {
                self.verification.resume_after = Some(owner);
            }
            self.end_run(ctx);
        } else {
            self.next_owner(ctx);
        }
    }

    /// Builds the request that fetches the records of `owner`, so that this server can verify its
    /// replicas of them. The request covers all versions up to that of the newest active replica.
    ///
    /// Returns `None` if this server has no active replica from `owner`, or there is no server to
    /// ask.
    pub(super) fn plan_verification(&self, owner: Owner, ctx: &mut Ctx<'_>) -> Option<Fetch> {
        let mut replicas = ctx.core.names.of_owner(owner, VersionId::ALL);
        let max = replicas.rfind(|record| record.is_active())?.version;
        let sources: Vec<Ipv4Addr> =
            self.partners.iter().filter(|p| p.pull.is_some()).map(|p| p.address).collect();
        let mut from = owner.address();
        if ctx.core.profile.verify_with_partners && !sources.contains(&from) {
            from = *sources.get(ctx.core.rng.below(sources.len().max(1) as u64) as usize)?;
        }
        Some(Fetch::new(from, owner, VersionId::FIRST, max))
    }
}

/// Checks this server's active replicas against `held`, the records that their owner returned, and
/// updates the replicas to match. Returns the number of replicas compared.
///
/// Only replicas that belong to `owner` and have a version in `versions` are checked. Static
/// replicas are skipped unless `statics` is `true`.
pub(super) fn compare(
    owner: Owner,
    versions: std::ops::RangeInclusive<VersionId>,
    held: &[NameRecord],
    statics: bool,
    ctx: &mut Ctx<'_>,
) -> usize {
    let by_name: SortedMap<_, _> =
        held.iter().map(|record| ((record.name, &record.scope), record)).collect();
    let by_version: SortedMap<_, _> = held.iter().map(|record| (record.version, record)).collect();
    let due = |record: &Cow<'_, NameRecord>| record.is_active() && (statics || !record.is_static());
    let local: Vec<NameRecord> =
        ctx.core.names.of_owner(owner, versions).filter(due).map(Cow::into_owned).collect();
    let count = local.len();
    for record in local {
        match by_name.get(&(record.name, &record.scope)) {
            // The owner holds the same version: renew the time stamp.
            Some(found) if found.version == record.version => {
                let mut kept = NameRecord { stamp: found.stamp, ..record };
                // Q187555: the replica gets a local version but keeps its owner, which then appears
                // to be out of date.
                if ctx.core.profile.checks_renumber
                    && let Some(version) = ctx.core.assign_version(kept.name, ctx.out)
                {
                    kept.version = version;
                }
                ctx.core.put(kept, ctx.out);
            }
            // The owner holds another version, which replaces the replica.
            Some(&found) => {
                ctx.core.put(found.clone(), ctx.out);
                let NameRecord { name, version, .. } = *found;
                ctx.observe(Observation::ReplicaApplied { name, owner, version });
            }
            // The owner no longer holds the name: delete it, and store any other record with that
            // version.
            None => {
                ctx.core.delete(&record.name, &record.scope, ctx.out);
                if let Some(&other) = by_version.get(&record.version) {
                    ctx.log_about(WinsEvent::SameVersionOtherName, EventSubject::record(&record));
                    apply(other.clone(), ctx);
                }
            }
        }
    }
    count
}

/// Stores the active `records` of `owner` for whose names this server has no record at all (KB 302972). They
/// pass the filters of this server, but not those of the partners through which it usually gets them.
pub(super) fn store_missing(
    owner: Owner,
    records: &[ReplicaRecord],
    scope: ReplicationScope,
    ctx: &mut Ctx<'_>,
) {
    for wire in records.iter().filter(|wire| wire.state == ReplicaState::Active) {
        if ctx.core.names.get(&wire.name, &wire.scope).is_none()
            && let Some(record) = admit_replica(wire, owner, scope, ctx)
        {
            apply(record, ctx);
        }
    }
}
