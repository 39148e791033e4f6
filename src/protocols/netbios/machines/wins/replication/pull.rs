//! Pull replication: the three kinds of pull (MS-WINSRA 3.2.5.1 to 3.2.5.3), run one at a time.
//!
//! - **Standard**: requests each partner's map, then fetches each owner's missing records from the
//!   best source.
//! - **Notified**: like a standard pull, but uses the map in a notification and fetches only from
//!   the notifier.
//! - **Verification**: fetches all records of one owner over a dedicated association, to check the
//!   local replicas.
//!
//! Gaps in a version range are not an error, so the next pull continues after the version that the
//! partner announced, whatever its response held. A partner that fails is skipped for the rest of the
//! pull. If an association that worked before is lost on its next use, it is reopened once, because
//! the peer may only have restarted.
//!
//! `advance` drives the current `Job` through its stages: request the maps (`to_ask`), make the
//! `plan`, request its ranges, and finish. A change must keep these invariants:
//!
//! - At most one request is outstanding. It stays at the front of `to_ask` or `plan` until its
//!   response arrives, so clearing `waiting` is enough to send it again.
//! - Each step of `advance` either sets `waiting` or moves the job on, or the loop would not end.
//! - The end of a range is noted as known only once the whole range has been handled, because
//!   later pulls request only higher versions.

use super::apply::{ApplyOutcome, admit_replica, apply, blocking_static, from_wire};
use super::job::{Fetch, Job, JobKind, Offer, PullWait};
use super::recovery::recovers_own_records;
use super::verify::{compare, store_missing};
use super::{Association, BACKOFF_INTERVALS, FailedPulls, OWNERS, PullError, Purpose, Replication};
use crate::machines::wins::core::Ctx;
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::io::{EventSubject, Observation, PullKind, StreamId, WinsOutput};
use crate::machines::wins::partners::{PULL_INTERVAL, ReplicationScope, owner_wanted};
use crate::machines::wins::record::{NameRecord, Owner, VersionId};
use crate::machines::wins::security::policy::ChangeSource;
use crate::machines::wire::replication::{Message, OwnerRecord, ReplicaRecord};
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime};

/// The maximum length in bytes of a name field, including the final zero, that Windows 2000 and
/// later accept (MS-WINSRA `<8>`).
pub const NAME_LEN_MAX: usize = 255;
/// How many records ahead the database entry of a replica is prefetched.
const PREFETCH_DISTANCE: usize = 8;

/// How far the replicas in one response were handled.
#[derive(Copy, Clone, PartialEq)]
enum BatchOutcome {
    Complete,
    /// A static record or an invalid replica made the server discard the rest of the response.
    Aborted,
}

impl Replication {
    /// Returns each pull partner with the time at which the last pull from it finished, whether or
    /// not it brought records. The time is zero if no pull has finished.
    pub fn last_pulls(&self) -> impl Iterator<Item = (Ipv4Addr, SimTime)> + '_ {
        let pulled =
            self.partners.iter().zip(&self.states).filter(|(partner, _)| partner.pull.is_some());
        pulled.map(|(partner, state)| (partner.address, state.last_pull))
    }

    fn current_job(&mut self) -> &mut Job {
        self.current.as_mut().expect("a pull is in progress")
    }

    /// Continues the current pull, or starts the next one, until a pull has to wait or none is
    /// left.
    pub(super) fn advance(&mut self, ctx: &mut Ctx<'_>) {
        loop {
            if self.current.is_none() {
                self.current = self.jobs.pop_front();
                for partner in self.current.iter().flat_map(Job::sources) {
                    ctx.observe(Observation::PullBegan { partner });
                }
            }
            let Some(job) = &mut self.current else { return };
            if job.waiting.is_some() || job.response.is_some() {
                return;
            }
            if let Some(&partner) = job.to_ask.front() {
                self.send_request(partner, None, ctx);
            } else if let Some(plan) = &job.plan {
                match plan.front().copied() {
                    Some(fetch) => self.send_request(fetch.from, Some(fetch), ctx),
                    None => self.finish_job(ctx),
                }
            } else {
                self.make_plan(ctx);
            }
        }
    }

    /// Sends the next request of the current pull to `partner`. The request is for the records in
    /// `fetch` or, if `fetch` is `None`, for the partner's owner-version map. Opens an association
    /// first if necessary.
    ///
    /// On return, the pull is waiting for the partner, or has given up on a partner that cannot be
    /// reached.
    fn send_request(&mut self, partner: Ipv4Addr, fetch: Option<Fetch>, ctx: &mut Ctx<'_>) {
        let may_write = self.may_write(partner, ctx);
        let job = self.current_job();
        // The notifier may have lost its write access while the pull was queued.
        if !may_write && matches!(job.kind, JobKind::Notified { .. }) {
            return job.drop_partner(partner);
        }
        let reversed = job.reversed_stream;
        let purpose = if job.is_verification() { Purpose::Verify } else { Purpose::Pull };
        let existing = match reversed {
            Some(stream) => self.associations.get(&stream),
            None => self.associations.values().find(|a| a.peer == partner && a.purpose == purpose),
        };
        let (stream, open) = match existing {
            Some(association) => (association.stream, association.is_open()),
            // The notifier opened that connection, so this server cannot open it again.
            None if reversed.is_some() => return self.give_up_on(partner, PullError::Stale, ctx),
            None => (self.connect(partner, purpose, ctx), false),
        };
        if open && let Some(association) = self.associations.get_mut(&stream) {
            let handle = association.peer_handle;
            association.await_response(ctx.now.time);
            let request = match fetch {
                None => Message::map_request(handle),
                Some(Fetch { owner, min, max, .. }) => {
                    let wanted = OwnerRecord::new(owner.address(), min.0, max.0);
                    Message::records_request(handle, wanted)
                }
            };
            ctx.send(stream, &request);
        }
        self.current_job().waiting = Some(PullWait { stream, partner, opening: !open });
    }

    /// Decides which records to request from which partner, once all maps have arrived.
    fn make_plan(&mut self, ctx: &mut Ctx<'_>) {
        let job = self.current.as_mut().expect("a pull is in progress");
        let mut plan = VecDeque::new();
        if let JobKind::Verify { owner } = job.kind {
            if owner_wanted(&ctx.core.profile, owner) {
                plan.extend(self.plan_verification(owner, ctx));
            }
            self.current_job().plan = Some(plan);
            return;
        }
        let recovers_all = recovers_own_records(ctx);
        let recovery_offer = self.recovery.source(job);
        let mut own_offer = None;
        let mut new_owners = 0;
        for (&owner, &offer @ Offer { version, from }) in &job.offers {
            if owner == ctx.core.own && ctx.core.has_exact_counter() {
                // The counter rises only when the records arrive, so that a failed pull is
                // repeated.
                let min = ctx.core.own_maximum().next();
                if version >= min {
                    plan.push_back(Fetch { refill: true, ..Fetch::new(from, owner, min, version) });
                }
                continue;
            }
            if owner == ctx.core.own {
                own_offer = Some(offer);
                let refill = if recovers_all && version > VersionId::ZERO {
                    Some(offer)
                } else {
                    recovery_offer
                };
                if let Some(Offer { version: max, from }) = refill {
                    let all = Fetch::new(from, owner, VersionId::FIRST, max);
                    plan.push_back(Fetch { refill: true, ..all });
                }
                continue;
            }
            let known = ctx.core.pulled_up_to(owner);
            if version <= known {
                continue;
            }
            if !owner_wanted(&ctx.core.profile, owner) {
                ctx.observe(Observation::OwnerPassedOver { owner, version });
                continue;
            }
            if !ctx.core.has_room_for(owner, new_owners) {
                continue;
            }
            new_owners += usize::from(known == VersionId::ZERO);
            plan.push_back(Fetch::new(from, owner, known.next(), version));
        }
        let refills = plan.iter().any(|fetch| fetch.refill);
        job.plan = Some(plan);
        if let Some(offer) = own_offer {
            self.compare_counter(offer, refills, ctx);
        }
    }

    /// Handles an owner-version map response.
    pub(super) fn on_map(&mut self, stream: StreamId, owners: &[OwnerRecord], ctx: &mut Ctx<'_>) {
        // A peer may send a response that was not requested.
        let awaiting = self.current.as_mut().filter(|job| job.awaits_response(stream));
        let Some(job) = awaiting else { return };
        if let Some(partner) = job.to_ask.pop_front() {
            job.offer(partner, owners);
            job.responded.push(partner);
            self.recovery.on_map(partner, owners, ctx.core.own);
            self.mark_answered(stream, partner, ctx);
        }
        self.advance(ctx);
    }

    /// Handles a name records response.
    pub(super) fn on_records(
        &mut self,
        stream: StreamId,
        records: Vec<ReplicaRecord>,
        ctx: &mut Ctx<'_>,
    ) {
        // A peer may send a response that was not requested.
        let awaiting = self.current.as_mut().filter(|job| job.awaits_response(stream));
        let Some(job) = awaiting else { return };
        // MS-WINSRA <8>: a single overlong name field causes the whole response to be discarded.
        let too_long = |record: &ReplicaRecord| record.name_len() > NAME_LEN_MAX;
        if ctx.core.profile.long_names_refused && records.iter().any(too_long) {
            return self.abort(stream, PullError::Malformed, ctx);
        }
        let Some(fetch) = job.plan.as_mut().and_then(|plan| plan.pop_front()) else { return };
        self.mark_answered(stream, fetch.from, ctx);
        let count = records.len() as u32;
        self.current_job().response = Some((fetch, records));
        if self.charges_for_records && count > 0 {
            ctx.out.push(WinsOutput::ProcessRecords(count));
        } else {
            self.store_response(ctx);
        }
    }

    /// Stores or verifies the records of the response that has arrived, and continues the pull.
    pub(in crate::machines::wins) fn store_response(&mut self, ctx: &mut Ctx<'_>) {
        // The service may have been restarted since the response arrived.
        let Some(job) = &mut self.current else { return };
        let Some((fetch, records)) = job.response.take() else { return };
        ctx.core.source = ChangeSource::Peer(fetch.from);
        if job.is_verification() {
            self.verify_records(fetch, &records, ctx);
        } else {
            self.apply_records(fetch, &records, ctx);
        }
        self.advance(ctx);
    }

    /// Records that `partner` has answered the outstanding request, which ends the pull's wait.
    fn mark_answered(&mut self, stream: StreamId, partner: Ipv4Addr, ctx: &Ctx<'_>) {
        if let Some(association) = self.associations.get_mut(&stream) {
            association.proven = true;
            association.deadline = None;
        }
        // With `pull_retry_step`, only a complete pull ends a series of failures.
        if ctx.core.profile.pull_retry_step.is_none()
            && let Some(index) = self.partner_index(partner)
        {
            self.states[index].failures = 0;
            self.states[index].intervals_to_skip = 0;
        }
        let job = self.current_job();
        job.waiting = None;
        job.reopened = false;
        job.answered += 1;
    }

    /// Applies the response `records` to `fetch`, and notes that its range is covered.
    fn apply_records(&mut self, fetch: Fetch, records: &[ReplicaRecord], ctx: &mut Ctx<'_>) {
        let partner = self.partner(fetch.from);
        let scope = ctx.scope(partner);
        let about = EventSubject::peer(fetch.from);
        if records.is_empty() {
            ctx.log_about(WinsEvent::NoRecordsInRange, about);
            let is_new = !fetch.refill && ctx.core.pulled_up_to(fetch.owner) == VersionId::ZERO;
            if is_new && ctx.has_reached(&OWNERS, ctx.core.owner_versions().count()) {
                return;
            }
        } else {
            ctx.core.log_detail(WinsEvent::RecordsPulled, about, ctx.out);
        }
        if partner.is_some() {
            self.sources.insert(fetch.owner, fetch.from);
        }
        let from = fetch.from;
        let count = records.len() as u32;
        ctx.observe(Observation::Pulled { from, owner: fetch.owner, records: count });
        if fetch.refill {
            let stored = self.recover_own_records(fetch, records, scope, ctx);
            self.current_job().stored += stored;
            return;
        }

        let is_retry = ctx.core.unmark_missed(fetch.owner, fetch.min);
        if self.apply_replicas(fetch, records, scope, ctx) == BatchOutcome::Aborted {
            if is_retry {
                ctx.core.mark_missed(fetch.owner, fetch.min);
            }
            // The higher part of a split range would hide the records that were discarded.
            let plan = self.current_job().plan.as_mut().expect("the request came from the plan");
            return plan.retain(|next| next.owner != fetch.owner);
        }
        if is_retry && fetch.max < ctx.core.names.maximum(fetch.owner) {
            // This response may not have covered every replica that was refused earlier.
            ctx.core.mark_missed(fetch.owner, fetch.max.next());
        }
        ctx.core.note_maximum(fetch.owner, fetch.max, ctx.out);
        ctx.observe(Observation::CaughtUp { from, owner: fetch.owner, version: fetch.max });
    }

    /// Applies the `records` of another owner in order, and counts those that are stored.
    fn apply_replicas(
        &mut self,
        fetch: Fetch,
        records: &[ReplicaRecord],
        scope: ReplicationScope,
        ctx: &mut Ctx<'_>,
    ) -> BatchOutcome {
        let from = fetch.from;
        for (index, wire) in records.iter().enumerate() {
            // In a large table every lookup is a cache miss. Prefetching lets the misses overlap.
            if let Some(soon) = records.get(index + PREFETCH_DISTANCE) {
                ctx.core.names.prefetch(&soon.name, &soon.scope);
            }
            let Some(record) = admit_replica(wire, fetch.owner, scope, ctx) else {
                ctx.observe(Observation::RecordWithheld {
                    name: wire.name,
                    owner: fetch.owner,
                    version: VersionId(wire.version),
                    from: ctx.core.own.address(),
                });
                continue;
            };
            if let Some(owner) = blocking_static(ctx.core, &record) {
                ctx.observe(Observation::PullBlocked { partner: from, name: record.name, owner });
                self.give_up_on(from, PullError::StaticRecord, ctx);
                return BatchOutcome::Aborted;
            }
            // `apply` consumes the record, so keep a copy, but only if it can be deferred.
            let copy = (ctx.core.versions_available() == 0).then(|| record.clone());
            match apply(record, ctx) {
                ApplyOutcome::Stored => self.current_job().stored += 1,
                ApplyOutcome::Deferred => {
                    self.defer(copy.expect("only a lack of versions defers a replica"), ctx);
                }
                ApplyOutcome::Refused if ctx.core.profile.bad_replica_stops_pull => {
                    let about = EventSubject::name(wire.name, fetch.from);
                    ctx.log_about(WinsEvent::GroupReplicaFailed, about);
                    return BatchOutcome::Aborted;
                }
                ApplyOutcome::Unchanged | ApplyOutcome::Refused => {}
            }
        }
        BatchOutcome::Complete
    }

    /// Compares the records received in a verification with the local replicas, and stores those that this
    /// server lacks.
    fn verify_records(&mut self, fetch: Fetch, records: &[ReplicaRecord], ctx: &mut Ctx<'_>) {
        let held: Vec<NameRecord> = records
            .iter()
            .filter_map(|wire| from_wire(wire, fetch.owner, &ctx.core.profile, ctx.now.wall))
            .filter(|record| ctx.core.may_store(&record.name, &record.scope))
            .filter(|record| record.is_static() || !ctx.core.is_static_only(&record.name))
            .collect();
        let statics = self.verification.is_check();
        let compared = compare(fetch.owner, fetch.min..=fetch.max, &held, statics, ctx);
        self.current_job().compared += compared;
        // Samba asks only for the versions that it has.
        if !ctx.core.profile.version.is_samba() {
            let scope = ctx.scope(self.partner(fetch.from));
            store_missing(fetch.owner, records, scope, ctx);
        }
    }

    /// Finishes the current pull and closes any associations that are not persistent. If a
    /// notification triggered the pull and asked for propagation, the notification is passed on.
    fn finish_job(&mut self, ctx: &mut Ctx<'_>) {
        let job = self.current.take().expect("a pull is in progress");
        match job.reversed_stream {
            Some(stream) => self.finish(stream, ctx),
            None => self.close_non_persistent(ctx),
        }
        if matches!(job.kind, JobKind::Notified { .. }) {
            ctx.core.counters.last.replication_network = Some(ctx.now.wall);
        }
        for &partner in job.responded.iter().filter(|_| !job.is_verification()) {
            ctx.observe(Observation::PullCompleted { partner });
            if let Some(index) = self.partner_index(partner) {
                self.states[index].last_success = Some(ctx.now.time);
                self.states[index].failed_pulls = None;
                if ctx.core.profile.pull_retry_step.is_some() {
                    self.states[index].failures = 0;
                }
            }
        }
        match job.kind {
            JobKind::Standard => {
                for &partner in &job.responded {
                    if let Some(index) = self.partner_index(partner) {
                        self.states[index].last_pull = ctx.now.time;
                    }
                }
                self.reschedule_drifting(ctx);
                // A server that is paused until its first pull does not wait forever.
                if job.answered > 0 || self.has_exhausted_retries(ctx.core.profile.pull_retries) {
                    ctx.core.paused = false;
                }
            }
            JobKind::Notified { from, propagate: true, initiator }
                if ctx.core.profile.update_count_period.is_none() =>
            {
                // The map in the notification would stop short of an undecided replica.
                if ctx.core.awaits_decision(Owner(initiator)) {
                    self.held_notifications.insert(Owner(initiator), from);
                } else if job.stored > 0 {
                    self.propagate_notification(initiator, from, ctx);
                }
            }
            JobKind::Notified { .. } => {}
            JobKind::Verify { owner } => {
                if job.answered == 0 && ctx.core.names.maximum(owner) > VersionId::ZERO {
                    ctx.log_about(WinsEvent::NotVerified, EventSubject::peer(owner.address()));
                }
                self.owner_verified(owner, job.compared, ctx);
            }
        }
    }

    /// Returns whether every pull partner has failed more than `retries` times, or is suspended.
    fn has_exhausted_retries(&self, retries: u32) -> bool {
        self.partners.iter().zip(&self.states).all(|(partner, state)| {
            partner.pull.is_none() || state.failures > retries || state.intervals_to_skip > 0
        })
    }

    /// Closes the open pull and verification associations that are not persistent.
    pub(super) fn close_non_persistent(&mut self, ctx: &mut Ctx<'_>) {
        let keeps = |association: &Association| {
            let partner = self.partner(association.peer);
            association.is_persistent()
                && ctx.core.profile.persistent_associations
                && partner.is_some_and(|partner| partner.persistent)
        };
        let is_done = |association: &&Association| match association.purpose {
            Purpose::Pull => association.is_open() && !keeps(association),
            Purpose::Verify => association.is_open(),
            Purpose::Notify | Purpose::Serve => false,
        };
        let done: Vec<_> = self.associations.values().filter(is_done).map(|a| a.stream).collect();
        for stream in done {
            self.finish(stream, ctx);
        }
    }

    /// Handles the loss of an association if the current pull is waiting on it, by retrying or by
    /// giving up on the partner.
    ///
    /// Only a connection that had worked before and has brought nothing of the response is retried,
    /// and only once.
    pub(super) fn job_lost(&mut self, lost: &Association, error: PullError, ctx: &mut Ctx<'_>) {
        use PullError::{Closed, Rejected, Silent, TooLong};
        let Some(job) = self.current.as_mut().filter(|job| job.waits_for(lost.stream)) else {
            return;
        };
        let partner = lost.peer;
        let can_connect = job.reversed_stream.is_none();
        // Only real servers limit the length of a response.
        let may_be_too_long = matches!(error, TooLong { .. } | Rejected { is_admitted: true });
        if ctx.core.has_policy()
            && may_be_too_long
            && can_connect
            && let Some(owner) = job.split_request()
        {
            return ctx.observe(Observation::RequestSplit { partner, owner, error });
        }
        // A server with `pull_retry_step` repeats the whole pull at once instead.
        let repeats = job.kind == JobKind::Standard && ctx.core.profile.pull_retry_step.is_some();
        let may_be_restart =
            matches!(error, Closed { received: 0 } | Rejected { .. } | Silent { received: 0, .. });
        if may_be_restart && lost.proven && can_connect && !job.reopened && !repeats {
            job.reopened = true;
            job.waiting = None;
            return;
        }
        let is_first_use = lost.proven && !job.responded.contains(&partner);
        let is_stale = is_first_use && !job.is_verification() && error == Closed { received: 0 };
        self.give_up_on(partner, if is_stale { PullError::Stale } else { error }, ctx);
    }

    /// Ends the part of the current pull that concerns `partner`, as a failure.
    fn give_up_on(&mut self, partner: Ipv4Addr, error: PullError, ctx: &mut Ctx<'_>) {
        let job = self.current_job();
        job.drop_partner(partner);
        let kind = job.pull_kind();
        let (mut retries, mut suspended_until) = (0, None);
        // The peer may never have been a partner, or may have been removed during the pull.
        if kind != PullKind::Verification
            && let Some(index) = self.partner_index(partner)
        {
            let state = &mut self.states[index];
            let count = state.failed_pulls.map_or(1, |failed| failed.count.saturating_add(1));
            state.failed_pulls = Some(FailedPulls { count, error });
            if kind == PullKind::Standard {
                retries = state.failures;
                suspended_until = self.schedule_retry(index, ctx);
            }
        }
        ctx.observe(Observation::PullFailed { partner, kind, error, retries, suspended_until });
    }

    /// Counts a failed standard pull from the partner at `index`. Returns the time of the next pull
    /// if the partner is now suspended.
    ///
    /// Once the retries are exhausted, the partner is skipped for `BACKOFF_INTERVALS` intervals.
    /// A server with `pull_retry_step` schedules a retry instead.
    fn schedule_retry(&mut self, index: usize, ctx: &mut Ctx<'_>) -> Option<SimTime> {
        let period = self.period(index);
        let state = &mut self.states[index];
        state.failures += 1;
        if let Some(step) = ctx.core.profile.pull_retry_step {
            // The first retry is immediate, and the later ones wait for 2, 3, ... steps.
            let steps = if state.failures == 1 { 0 } else { u64::from(state.failures) };
            let wait =
                SimDuration(step.0.saturating_mul(steps)).min(period.unwrap_or(PULL_INTERVAL));
            state.next_pull = Some(ctx.now.time + wait);
            return None;
        }
        if state.failures <= ctx.core.profile.pull_retries {
            return None;
        }
        state.failures = 0;
        state.intervals_to_skip = BACKOFF_INTERVALS;
        ctx.log_about(WinsEvent::PullFailed, EventSubject::peer(self.partners[index].address));
        // A drifting schedule has no next pull yet, and will count from the end of this one.
        let every = period?;
        Some(state.next_pull.unwrap_or(ctx.now.time + every) + every * u64::from(BACKOFF_INTERVALS))
    }

    fn period(&self, index: usize) -> Option<SimDuration> {
        self.partners[index].pull.as_ref()?.period()
    }
}
