//! Handling of partners' map requests, record requests and notifications (MS-WINSRA 3.2.5, 3.3.5).
//!
//! A configured partner is admitted, if the profile says so only in the direction of its entry. Any other
//! server is refused (Q137849) unless the profile allows it (`RplOnlyWCnfPnrs`).

use super::apply::{in_scope, to_wire};
use super::{JOBS, Job, JobKind, PullError, Purpose, RATE_MIN, Replication};
use crate::machines::wins::core::Ctx;
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::io::{EventSubject, Observation, StreamId, WinsOutput};
use crate::machines::wins::partners::{Listing, PeerRequest, admits_peer};
use crate::machines::wins::record::{NameRecord, Owner, RecordState, VersionId};
use crate::machines::wins::security::policy::Refusal;
use crate::machines::wire::replication::{Message, Notification, OwnerRecord};
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;

impl Replication {
    /// Returns the owner-version map to announce to `peer`: every known owner with its highest version.
    ///
    /// A partner requests a version only once, so the map stops short of a replica that is undecided. The
    /// replica's owner is told all, because it asks only once how far it must recover its own records.
    pub(super) fn announced_map(peer: Ipv4Addr, ctx: &Ctx<'_>) -> Vec<OwnerRecord> {
        let record = |(owner, version): (Owner, VersionId)| {
            let is_peer = owner.address() == peer;
            let version = if is_peer { version } else { ctx.core.decided_up_to(owner, version) };
            OwnerRecord::new(owner.address(), 0, version.0)
        };
        ctx.core.owner_versions().map(record).collect()
    }

    /// Returns the peer's address if its `request` is accepted. Otherwise logs the refusal, aborts the
    /// association and returns `None`.
    fn admit(
        &mut self,
        stream: StreamId,
        request: PeerRequest,
        ctx: &mut Ctx<'_>,
    ) -> Option<Ipv4Addr> {
        let peer = self.associations[&stream].peer;
        let partner = self.partner(peer);
        let policy_allows = partner.is_some() || ctx.core.non_partner_may_read(peer);
        if admits_peer(&ctx.core.profile, Listing::of(partner), request) && policy_allows {
            return Some(peer);
        }
        let event = match request {
            PeerRequest::Pull => WinsEvent::PullRefused,
            PeerRequest::Notification => WinsEvent::NotificationRefused,
        };
        ctx.log_about(event, EventSubject::peer(peer));
        self.abort(stream, PullError::Abandoned, ctx);
        None
    }

    /// Returns `true` unless the security policy forbids pulling from `peer` at its request.
    pub(super) fn may_write(&self, peer: Ipv4Addr, ctx: &Ctx<'_>) -> bool {
        self.partner_index(peer).is_some() || ctx.core.non_partner_may_write(peer)
    }

    pub(super) fn serve_map(&mut self, stream: StreamId, ctx: &mut Ctx<'_>) {
        if let Some(peer) = self.admit(stream, PeerRequest::Pull, ctx) {
            let handle = self.associations[&stream].peer_handle;
            ctx.send(stream, &Message::map_response(handle, Self::announced_map(peer, ctx)));
        }
    }

    /// Sends all the records in the range `wanted`, or refuses the request. A response is never cut
    /// short, because the puller would take the missing versions for gaps.
    pub(super) fn serve_records(
        &mut self,
        stream: StreamId,
        wanted: OwnerRecord,
        ctx: &mut Ctx<'_>,
    ) {
        let Some(peer) = self.admit(stream, PeerRequest::Pull, ctx) else { return };
        let owner = Owner(wanted.owner);
        let first = VersionId(wanted.version_min);
        let is_samba = self.is_request_of_samba(stream, owner, first, ctx);
        let partner = self.partner(peer);
        let statics = match partner {
            _ if is_samba || !ctx.core.profile.sends_statics => false,
            Some(partner) => !partner.push.as_ref().is_some_and(|push| push.only_dynamic),
            None => ctx.core.profile.statics_to_non_partners,
        };
        let scope = ctx.scope(partner);
        // A maximum of zero requests all versions, as Samba interprets it.
        let max = if wanted.version_max == 0 { u64::MAX } else { wanted.version_max };
        let range = first..=VersionId(max);
        // Before the fix for Q190506, a group without members is sent as is, and halts the
        // receiver's pull.
        let sends_empty_groups = ctx.core.profile.bad_replica_stops_pull;
        let visible = |record: &&NameRecord| {
            record.state != RecordState::Released
                && (sends_empty_groups || !record.is_empty_group())
        };
        let own = ctx.core.own;
        let records = ctx.core.names.of_owner_unstamped(owner, range).filter(visible);
        let mut has_statics = false;
        let mut withheld = Vec::new();
        let records = records.filter(|record| {
            let is_in_scope = in_scope(scope, record);
            has_statics |= is_in_scope && record.is_static();
            let is_sent = is_in_scope && (statics || !record.is_static());
            if !is_sent {
                withheld.push((record.name, record.version));
            }
            is_sent
        });
        let records = records.map(|record| to_wire(record, own));
        let (handle, len_max) = (self.associations[&stream].peer_handle, ctx.message_len_max());
        let mut count = None;
        let bytes =
            ctx.out.write(|buf| count = Message::encode_records(handle, records, len_max, buf));
        let Some(count) = count else {
            ctx.observe(Observation::ResponseTooLong { peer, owner });
            return self.abort(stream, PullError::Abandoned, ctx);
        };
        for (name, version) in withheld {
            ctx.observe(Observation::RecordWithheld { name, owner, version, from: peer });
        }
        if has_statics && statics {
            self.note_statics_sent(stream, owner, first, ctx);
        } else if has_statics && partner.is_none() {
            ctx.core.observe(Observation::StaticsKept { from: peer }, ctx.out);
        }
        if count == 0 {
            ctx.log_about(WinsEvent::RangeEmpty, EventSubject::peer(peer));
            // The error would stop Samba's pull, as the withheld records would have.
            if ctx.core.profile.empty_range_is_error && !is_samba {
                return self.abort(stream, PullError::Abandoned, ctx);
            }
        }
        // A notified peer can send its next request only once this response has crossed the line.
        let association = self.associations.get_mut(&stream).expect("the request came from it");
        if association.purpose == Purpose::Notify {
            let crossing = SimDuration::from_secs(ctx.out.bytes(bytes).len() as u64 / RATE_MIN);
            association.deadline = association.deadline.map(|deadline| deadline + crossing);
        }
        ctx.out.push(WinsOutput::StreamSend { stream, bytes });
    }

    /// Handles an update notification by queuing a pull from its sender. The notification may arrive on any
    /// association, because a persistent one serves both sides (MS-WINSRA 3.1.5.1).
    pub(super) fn on_notification(
        &mut self,
        stream: StreamId,
        notification: Notification,
        ctx: &mut Ctx<'_>,
    ) {
        let Some(from) = self.admit(stream, PeerRequest::Notification, ctx) else { return };
        let Notification { propagate, persistent, owners, initiator } = notification;
        // A peer that has connected only to notify waits for this server to pull over that connection.
        let is_reversed = !persistent && self.associations[&stream].purpose == Purpose::Serve;
        if !self.may_write(from, ctx) {
            ctx.observe(Observation::Refused { name: None, from, reason: Refusal::ReadOnlyPeer });
            // A persistent association also carries the peer's own pulls, which are allowed.
            if is_reversed {
                self.abort(stream, PullError::Abandoned, ctx);
            }
            return;
        }
        ctx.core.log_detail(WinsEvent::NotificationAccepted, EventSubject::peer(from), ctx.out);

        let kind = JobKind::Notified { from, propagate, initiator };
        let reversed_stream = is_reversed.then_some(stream);
        let mut job = Job { kind, reversed_stream, responded: vec![from], ..Job::default() };
        job.offer(from, &owners);
        if let Some(earlier) = self.superseded_job(&job) {
            *earlier = job;
        } else if !ctx.has_reached(&JOBS, self.jobs.len()) {
            self.jobs.push_back(job);
        } else if is_reversed {
            return self.abort(stream, PullError::Abandoned, ctx);
        }
        self.advance(ctx);
    }

    /// Returns the queued pull for an earlier notification of the same kind as that of `job`, whose map
    /// the later one includes.
    ///
    /// A plain notification must not overtake a propagating one of its sender. That one would then bring
    /// nothing new, and not be passed on.
    fn superseded_job(&mut self, job: &Job) -> Option<&mut Job> {
        let JobKind::Notified { from: sender, propagate: is_propagating, .. } = job.kind else {
            unreachable!("only a notification supersedes a pull");
        };
        for queued in self.jobs.iter_mut().rev() {
            if queued.kind == job.kind && queued.reversed_stream == job.reversed_stream {
                return Some(queued);
            }
            if let JobKind::Notified { from, propagate: true, .. } = queued.kind
                && from == sender
                && !is_propagating
            {
                break;
            }
        }
        None
    }
}
