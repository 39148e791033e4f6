//! Replication with partners (MS-WINSRA 3, Q135922).
//!
//! | module | purpose |
//! | --- | --- |
//! | `association` | a single connection: start, handles, frames |
//! | `serve` | answers partners' map requests, record requests and notifications |
//! | `samba` | recognizes the partners of a real server that cannot store static records |
//! | `pull` | runs standard, notified and verification pulls, one at a time |
//! | `job` | the plan and progress of a single pull |
//! | `failure` | the reasons why a pull fails |
//! | `schedule` | decides when to pull from each partner |
//! | `verify` | compares replicas with their owner's records, automatically or as a consistency check |
//! | `recovery` | recovers owned records after the database is lost |
//! | `push` | notifies partners of changes: by update count, address change or propagation |
//! | `conflict`, `merge` | decide how to handle a replica, as pure functions |
//! | `apply` | carries out those decisions |
//! | `status` | summarizes the state of each partner for display |
//! | `discovery` | finds partners by multicast |
//!
//! Pulls wait in a single queue, so two pulls never interleave. As in Windows, a partner that does
//! not respond delays the others by its timeout. The server's inputs drive everything; deadlines
//! come from periodic pulls and unanswered requests.
//!
//! The limits on associations, queues and messages protect a real server from its peers, and apply
//! only to a server with a security policy. The scenario bounds a simulated one.
//!
//! Not implemented: the "raise your version" request of NT 3.5, whose layout is not public. It is
//! only logged.

pub mod conflict;

pub(crate) mod apply;
mod association;
mod discovery;
mod failure;
mod job;
mod merge;
mod pull;
mod push;
mod recovery;
mod samba;
mod schedule;
mod serve;
mod status;
mod verify;

pub use apply::{from_wire, restamp_as_owned};
pub use discovery::DISCOVERED_PARTNERS;
pub use failure::{FailedPulls, PullError};
pub use job::SPLITS_MAX;
pub use pull::NAME_LEN_MAX;
pub use status::{PartnerStatus, Withholding};

use super::core::{ChallengeOutcome, Core, Ctx, ReplicaChallenge};
use super::events::WinsEvent;
use super::io::{EventSubject, Observation, StreamEnd, StreamId, WinsOutput};
use super::partners::{Partner, ReplicationScope};
use super::record::{NameRecord, Owner};
use super::security::policy::ChangeSource;
use crate::machines::wire::discovery::Announcement;
use crate::machines::wire::replication::{
    FrameError, Message, PACKET_LEN_MAX, PORT, ReplicationBody, Start, StopReason,
    VERSION_MINOR_NT4, VERSION_MINOR_W2K,
};
use apply::{ApplyOutcome, apply_challenge_outcome};
use association::{Association, Handshake, Purpose, StartOutcome};
use job::{Job, JobKind};
use push::{PendingPush, PushQueue};
use recovery::Recovery;
use samba::SambaSigns;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use verify::Verification;
use winstorm_base::{Limit, SimDuration, SimTime, SortedMap, SortedSet, TimerPhase, earliest};

/// The time for which a server waits for a connection, or for the next bytes of a response.
///
/// The values that Windows uses are unknown; this is Samba's request timeout. For Samba itself, it
/// covers the whole response.
pub const REQUEST_TIMEOUT: SimDuration = SimDuration::from_secs(60);
/// How long the server waits for the next request from a partner that it has notified. Such a
/// partner pulls records over the connection that carried the notification. This is a guess.
pub(crate) const NOTIFIED_PEER_TIMEOUT: SimDuration = SimDuration::from_mins(10);
/// The rate in bytes per second below which a transfer is not worth waiting for. A line of 9.6 kbit/s
/// can carry eight transfers at this rate.
pub const RATE_MIN: u64 = 125;
/// The limit on the associations of a real server (events 4265 and 4266 in version 3.5).
pub const ASSOCIATIONS: Limit = Limit {
    max: 256,
    unit: "replication connections",
    effect: "further incoming connections are closed",
    source: None,
};
/// The limit on the queued pulls of a real server.
pub const JOBS: Limit = Limit {
    max: 256,
    unit: "waiting pulls",
    effect: "notifications are ignored, and their records come with the next periodic pull",
    source: None,
};
/// The size of the owner-version map beyond which a real server adds only owners that have records. A peer
/// can announce any number of others.
pub const OWNERS: Limit = Limit {
    max: 1000,
    unit: "known owners",
    effect: "a new owner without records is not remembered, and is asked for again with each pull",
    source: None,
};
/// The limit on the replicas that a real server queues while it has no version IDs available.
const DEFERRED: Limit = Limit {
    max: 10_000,
    unit: "replicas that wait for a version ID",
    effect: "further ones are requested again with the next pull",
    source: None,
};
/// The number of pull intervals to skip once the retries for a partner are exhausted. The value
/// that Windows uses is unknown.
pub(crate) const BACKOFF_INTERVALS: u32 = 3;

/// The run-time state of a configured partner.
#[derive(Clone, Debug, Default)]
struct PartnerState {
    next_pull: Option<SimTime>,
    last_pull: SimTime,
    /// The number of consecutive failed pulls.
    failures: u32,
    /// The number of pull intervals still to skip.
    intervals_to_skip: u32,
    /// Whether the interval to the next pull starts when the current pull ends.
    drifts: bool,
    /// The times of recent communication failures, oldest first.
    failed_at: VecDeque<SimTime>,
    /// The number of version IDs that this server has assigned since it last notified the partner.
    increments: u32,
    pending: PushQueue,
    /// The end of the last standard or notified pull in which the partner did not fail.
    last_success: Option<SimTime>,
    /// The standard and notified pulls that have failed since then.
    failed_pulls: Option<FailedPulls>,
    samba: SambaSigns,
}

/// The replication component of a WINS server.
#[derive(Clone, Debug, Default)]
pub struct Replication {
    partners: Vec<Partner>,
    /// The state of each partner, parallel to `partners`.
    states: Vec<PartnerState>,
    associations: SortedMap<StreamId, Association>,
    jobs: VecDeque<Job>,
    current: Option<Job>,
    deferred: Vec<NameRecord>,
    /// The notifications that are passed on once the replicas of their initiator are decided, each with its
    /// sender.
    held_notifications: SortedMap<Owner, Ipv4Addr>,
    recovery: Recovery,
    verification: Verification,
    /// The partner that last supplied each owner's records.
    sources: SortedMap<Owner, Ipv4Addr>,
    /// The partners that were discovered through multicast announcements.
    discovered_partners: SortedSet<Ipv4Addr>,
    next_announcement: Option<SimTime>,
    /// The end of the current `update_count_period`, if changes have been counted in it.
    period_ends: Option<SimTime>,
    streams_opened: u32,
    handles_given: u32,
    /// See [`super::WinsServer::charge_for_records`].
    pub(super) charges_for_records: bool,
}

impl Ctx<'_> {
    fn send(&mut self, stream: StreamId, message: &Message) {
        let bytes = self.out.write(|buf| message.encode(buf));
        self.out.push(WinsOutput::StreamSend { stream, bytes });
    }

    /// Returns `true`, and reports `limit`, if this is a real server and `count` has reached the limit.
    fn has_reached(&mut self, limit: &'static Limit, count: usize) -> bool {
        let has_reached = self.core.has_policy() && count >= limit.max;
        if has_reached {
            self.observe(Observation::LimitReached(limit));
        }
        has_reached
    }

    /// Returns the length in bytes of the longest message that this server sends or accepts.
    fn message_len_max(&self) -> u32 {
        if self.core.has_policy() { PACKET_LEN_MAX } else { u32::MAX }
    }

    /// Returns the time since midnight on the local clock.
    fn time_of_day(&self) -> SimDuration {
        SimDuration(self.now.wall.0 % SimDuration::from_days(1).0)
    }

    /// Returns the set of records that are replicated with `partner` (`ReplicationType`, 4.0 and
    /// later).
    fn scope(&self, partner: Option<&Partner>) -> ReplicationScope {
        ReplicationScope::of(&self.core.profile, partner)
    }

    /// Returns the minor protocol version of this server.
    fn minor_version(&self) -> u16 {
        if self.core.profile.persistent_associations {
            VERSION_MINOR_W2K
        } else {
            VERSION_MINOR_NT4
        }
    }
}

impl Replication {
    /// Creates an idle replication component with the given partners.
    pub fn new(partners: Vec<Partner>) -> Replication {
        let states = vec![PartnerState::default(); partners.len()];
        Replication { partners, states, ..Replication::default() }
    }

    pub fn partners(&self) -> &[Partner] {
        &self.partners
    }

    /// Returns the number of associations that are open or being opened.
    pub fn associations(&self) -> usize {
        self.associations.len()
    }

    /// Returns the number of queued pulls, including the one in progress.
    pub fn pulls_waiting(&self) -> usize {
        self.jobs.len() + usize::from(self.current.is_some())
    }

    /// Starts replication: begins the start-up pulls and notifications, and sets the periodic
    /// deadlines.
    pub(super) fn start(&mut self, ctx: &mut Ctx<'_>) {
        self.begin_recovery(ctx);
        self.announce(true, ctx.core.timer_phase, ctx);
        self.schedule_check(ctx);
        self.schedule_pulls(ctx.core.timer_phase, ctx);
        for index in 0..self.usable_partner_count(ctx) {
            if self.partners[index].push.as_ref().is_some_and(|push| push.at_start) {
                self.notify(index, PendingPush::local(false, ctx), ctx);
            }
        }
        self.advance(ctx);
    }

    /// Stops replication. As in Windows, connections are closed without a stop message.
    pub(super) fn stop(&mut self, ctx: &mut Ctx<'_>) {
        self.announce(false, TimerPhase::ZERO, ctx);
        for &stream in self.associations.keys() {
            ctx.out.push(WinsOutput::StreamClose { stream });
        }
        let mut partners = std::mem::take(&mut self.partners);
        partners.retain(|partner| !self.discovered_partners.contains(&partner.address));
        let Replication { streams_opened, handles_given, charges_for_records, .. } = *self;
        *self = Replication {
            streams_opened,
            handles_given,
            charges_for_records,
            ..Replication::new(partners)
        };
    }

    /// Accepts an incoming connection, or closes it if there are too many associations.
    pub(super) fn stream_opened(&mut self, stream: StreamId, peer: Ipv4Addr, ctx: &mut Ctx<'_>) {
        if ctx.has_reached(&ASSOCIATIONS, self.associations.len()) {
            return ctx.out.push(WinsOutput::StreamClose { stream });
        }
        self.add_association(stream, peer, Purpose::Serve, ctx);
    }

    /// Sends the start request on an outgoing stream that has just connected.
    pub(super) fn stream_connected(&mut self, stream: StreamId, ctx: &mut Ctx<'_>) {
        let Some(association) = self.associations.get_mut(&stream) else {
            return ctx.out.push(WinsOutput::StreamClose { stream });
        };
        association.state = Handshake::Starting;
        association.await_response(ctx.now.time);
        let request = Message::start_request(association.handle, ctx.minor_version());
        ctx.send(stream, &request);
    }

    /// Handles bytes received on `stream`.
    pub(super) fn stream_data(&mut self, stream: StreamId, bytes: &[u8], ctx: &mut Ctx<'_>) {
        if let Some(association) = self.associations.get_mut(&stream) {
            association.feed(bytes, ctx.now.time);
        }
        // Look the association up each time, because handling a message may end it.
        while let Some(association) = self.associations.get_mut(&stream) {
            match association.reader.next_frame() {
                Ok(None) => return,
                Ok(Some(frame)) => match Message::decode(frame) {
                    Ok(message) => self.on_message(stream, message, ctx),
                    Err(_) => return self.abort(stream, PullError::Malformed, ctx),
                },
                Err(FrameError::TooShort { .. }) => {
                    return self.abort(stream, PullError::Malformed, ctx);
                }
                Err(FrameError::TooLong { claimed, .. }) => {
                    ctx.log_about(WinsEvent::MessageTooLong, EventSubject::peer(association.peer));
                    return self.abort(stream, PullError::TooLong { bytes: claimed }, ctx);
                }
            }
        }
    }

    /// Handles the end of `stream`, or its failure to connect.
    pub(super) fn stream_closed(&mut self, stream: StreamId, reason: StreamEnd, ctx: &mut Ctx<'_>) {
        // The driver may report the end of a stream that this server has already closed.
        let Some(association) = self.associations.get(&stream) else { return };
        let received = association.received;
        let error = match reason {
            StreamEnd::Refused => PullError::Refused,
            StreamEnd::TimedOut => association.silence(ctx.now.time),
            StreamEnd::ByPeer => PullError::Closed { received },
            StreamEnd::TooSlow => PullError::TooSlow { received },
            StreamEnd::Local => PullError::Abandoned,
        };
        self.on_association_lost(stream, error, ctx);
    }

    /// Pulls from `partner` at an administrator's request. If `partner` is `None`, pulls from every
    /// partner that is configured for pulling.
    pub(super) fn pull_now(&mut self, partner: Option<Ipv4Addr>, ctx: &mut Ctx<'_>) {
        ctx.core.counters.last.replication_admin = Some(ctx.now.wall);
        let wanted = |p: &&Partner| p.pull.is_some() && partner.is_none_or(|one| one == p.address);
        let from = self.partners.iter().filter(wanted).map(|p| p.address).collect();
        self.enqueue_standard(from);
        self.advance(ctx);
    }

    /// Sends an update notification to `partner` at an administrator's request. If `partner` is
    /// `None`, notifies every partner that is configured for notifications.
    ///
    /// A notification normally lists the latest version of every owner. If `propagate` is `true`,
    /// it lists only this server's version (MS-WINSRA 3.3.5.1).
    pub(super) fn push_now(
        &mut self,
        partner: Option<Ipv4Addr>,
        propagate: bool,
        ctx: &mut Ctx<'_>,
    ) {
        for index in 0..self.usable_partner_count(ctx) {
            let address = self.partners[index].address;
            if self.partners[index].push.is_some() && partner.is_none_or(|one| one == address) {
                self.notify(index, PendingPush::local(propagate, ctx), ctx);
            }
        }
    }

    /// Replaces the partner list.
    ///
    /// Aborts associations with servers that are no longer partners, and pulls from the partners
    /// that are configured for a pull at start-up (Q135922).
    pub(super) fn set_partners(&mut self, partners: Vec<Partner>, ctx: &mut Ctx<'_>) {
        self.states = vec![PartnerState::default(); partners.len()];
        self.partners = partners;
        self.discovered_partners.clear();
        self.begin_recovery(ctx);
        let known = |peer| self.partner(peer).is_some();
        let strangers = self.associations.values().filter(|a| !known(a.peer)).map(|a| a.stream);
        for stream in strangers.collect::<Vec<_>>() {
            self.abort(stream, PullError::Abandoned, ctx);
        }
        // The associations that stay open have no other handshake.
        let open = self.associations.values().filter(|a| a.is_open()).map(|a| a.stream);
        for stream in open.collect::<Vec<_>>() {
            self.note_peer_handle(stream, ctx);
        }
        self.schedule_pulls(TimerPhase::ZERO, ctx);
        self.advance(ctx);
    }

    /// Applies the outcome of a challenge that was requested through [`Core::challenges_wanted`].
    pub(super) fn challenge_ended(
        &mut self,
        challenge: ReplicaChallenge,
        outcome: ChallengeOutcome,
        ctx: &mut Ctx<'_>,
    ) {
        let incoming = challenge.incoming.clone();
        self.settle(incoming, ctx, |ctx| apply_challenge_outcome(challenge, outcome, ctx));
    }

    /// Calls `apply` to store or reject `replica`, which has been waiting for a challenge or a
    /// version ID. The replica keeps waiting if `apply` defers it.
    fn settle(
        &mut self,
        replica: NameRecord,
        ctx: &mut Ctx<'_>,
        apply: impl FnOnce(&mut Ctx<'_>) -> ApplyOutcome,
    ) {
        let owner = replica.owner;
        let supplier = self.sources.get(&owner).copied().unwrap_or(owner.address());
        ctx.core.source = ChangeSource::Peer(supplier);
        ctx.core.mark_decided(&replica);
        if apply(ctx) == ApplyOutcome::Deferred {
            self.defer(replica, ctx);
        }
        ctx.core.settle_maximum(owner, ctx.out);
        if !ctx.core.awaits_decision(owner)
            && let Some(sender) = self.held_notifications.remove(&owner)
        {
            self.propagate_notification(owner.address(), sender, ctx);
        }
    }

    /// Returns `false` if [`Replication::after_input`] has nothing to do.
    #[inline]
    pub(super) fn has_deferred_work(&self, core: &Core) -> bool {
        !self.recovery.is_idle()
            || core.changes != Default::default()
            || !self.deferred.is_empty()
            || !core.verifications_wanted.is_empty()
    }

    /// Does the replication work that the last server input has made necessary. The server calls
    /// this after every input.
    ///
    /// Notifies partners if [`Core::changes`] calls for it, retries the replicas that were waiting
    /// for a version ID, and starts verifying the owners in [`Core::verifications_wanted`].
    pub(super) fn after_input(&mut self, ctx: &mut Ctx<'_>) {
        if !self.recovery.is_idle() {
            self.renumber(ctx);
        }
        let changes = std::mem::take(&mut ctx.core.changes);
        let idle = changes == Default::default() && self.deferred.is_empty();
        if idle && ctx.core.verifications_wanted.is_empty() {
            return;
        }
        self.push_triggers(changes, ctx);
        if !self.deferred.is_empty() && ctx.core.versions_available() > 0 {
            for record in std::mem::take(&mut self.deferred) {
                self.settle(record.clone(), ctx, |ctx| apply::apply(record, ctx));
            }
        }
        let owners = std::mem::take(&mut ctx.core.verifications_wanted);
        self.begin_verification(owners, ctx);
        self.advance(ctx);
    }

    /// Handles every deadline that is due.
    pub(super) fn on_deadline(&mut self, ctx: &mut Ctx<'_>) {
        let due = |a: &&Association| a.deadline.is_some_and(|at| at <= ctx.now.time);
        let overdue = Vec::from_iter(self.associations.values().filter(due).map(|a| a.stream));
        for stream in overdue {
            // The end of one association can close another.
            let Some(association) = self.associations.get_mut(&stream) else { continue };
            let error = if self.current.as_ref().is_some_and(|job| job.awaits_response(stream)) {
                association.on_response_overdue(ctx)
            } else {
                Some(association.silence(ctx.now.time))
            };
            if let Some(error) = error {
                self.abort(stream, error, ctx);
            }
        }
        self.pulls_by_interval(ctx);
        self.end_count_period(ctx);
        self.check_by_schedule(ctx);
        if self.next_announcement.is_some_and(|at| at <= ctx.now.time) {
            self.announce(true, TimerPhase::ZERO, ctx);
        }
        self.advance(ctx);
    }

    /// Returns the earliest deadline, if any.
    pub fn next_deadline(&self) -> Option<SimTime> {
        let mut next =
            earliest(&[self.verification.next_check, self.next_announcement, self.period_ends]);
        for state in &self.states {
            next = earliest(&[next, state.next_pull]);
        }
        for association in self.associations.values() {
            next = earliest(&[next, association.deadline]);
        }
        next
    }

    /// Returns the number of partners that take part in replication. Older versions ignore all
    /// partners beyond the profile's `partners_max` (Q191428).
    fn usable_partner_count(&self, ctx: &Ctx<'_>) -> usize {
        self.partners.len().min(ctx.core.profile.partners_max)
    }

    /// Starts a consistency check of the replicas of all owners, at an administrator's request. The
    /// usual limit on the number of records does not apply.
    pub(super) fn check_now(&mut self, ctx: &mut Ctx<'_>) {
        self.begin_check(None, ctx);
        self.advance(ctx);
    }

    /// Handles a datagram received on UDP port 42, ignoring anything but announcements.
    pub(super) fn on_discovery_datagram(&mut self, bytes: &[u8], ctx: &mut Ctx<'_>) {
        if let Ok(announcement) = Announcement::decode(bytes) {
            self.on_announcement(&announcement, ctx);
        }
    }

    /// Returns `true` if the `<1C>` members registered at `owner` take precedence over those of
    /// other owners.
    ///
    /// This is the `MemberPrec` setting of the partner that supplied the owner's records (Q135922).
    pub fn members_first(&self, owner: Ipv4Addr) -> bool {
        let from = self.sources.get(&Owner(owner)).copied().unwrap_or(owner);
        self.partner(from)
            .and_then(|partner| partner.pull.as_ref())
            .is_some_and(|pull| pull.members_first)
    }

    fn partner(&self, address: Ipv4Addr) -> Option<&Partner> {
        self.partners.iter().find(|partner| partner.address == address)
    }

    fn partner_index(&self, address: Ipv4Addr) -> Option<usize> {
        self.partners.iter().position(|partner| partner.address == address)
    }

    fn add_association(&mut self, id: StreamId, peer: Ipv4Addr, purpose: Purpose, ctx: &Ctx<'_>) {
        self.handles_given = self.handles_given.wrapping_add(1);
        let (handle, len_max) = (self.handles_given, ctx.message_len_max());
        let association = Association::new(id, peer, purpose, handle, len_max, ctx.now.time);
        self.associations.insert(id, association);
    }

    /// Starts connecting to `peer`, and returns the stream of the new association.
    fn connect(&mut self, peer: Ipv4Addr, purpose: Purpose, ctx: &mut Ctx<'_>) -> StreamId {
        let stream = StreamId(StreamId::OUTGOING.0 | (self.streams_opened & 0x7FFF_FFFF));
        self.streams_opened = self.streams_opened.wrapping_add(1);
        self.add_association(stream, peer, purpose, ctx);
        ctx.out.push(WinsOutput::Connect { stream, to: SocketAddrV4::new(peer, PORT) });
        stream
    }

    fn on_message(&mut self, stream: StreamId, message: Message, ctx: &mut Ctx<'_>) {
        let association = self.associations.get_mut(&stream).expect("the message came from it");
        association.last_message = ctx.now.time;
        association.unconfirmed.pushes.clear();
        let peer = association.peer;
        let about = EventSubject::peer(peer);
        if !message.is_wins() {
            // Windows 2000 treats such a message as a query for an empty name.
            return if ctx.core.profile.answers_strange_messages {
                ctx.send(stream, &non_wins_response())
            } else {
                ctx.log_about(WinsEvent::NotWinsMessage, about)
            };
        }
        match association.start(&message, ctx.minor_version()) {
            StartOutcome::Answer(answer) => {
                self.note_peer_handle(stream, ctx);
                return ctx.send(stream, &answer);
            }
            StartOutcome::Open => {
                self.note_peer_handle(stream, ctx);
                return self.on_association_opened(stream, ctx);
            }
            StartOutcome::Ignored => {}
        }
        if !association.accepts(&message) {
            return self.wrong_handle(stream, &message, ctx);
        }
        if association.purpose == Purpose::Notify {
            association.deadline = Some(ctx.now.time + NOTIFIED_PEER_TIMEOUT);
        }
        match message.body {
            ReplicationBody::Stop(reason) => {
                let error = if reason == StopReason::Normal {
                    PullError::Closed { received: 0 }
                } else {
                    ctx.log_about(WinsEvent::ConnectionAborted, about);
                    let has_map = |job: &Job| job.responded.contains(&peer);
                    PullError::Rejected { is_admitted: self.current.as_ref().is_some_and(has_map) }
                };
                ctx.out.push(WinsOutput::StreamClose { stream });
                self.on_association_lost(stream, error, ctx);
            }
            ReplicationBody::MapRequest => self.serve_map(stream, ctx),
            ReplicationBody::RecordsRequest(wanted) => self.serve_records(stream, wanted, ctx),
            ReplicationBody::Notification(update) => self.on_notification(stream, update, ctx),
            ReplicationBody::MapResponse { owners, .. } => self.on_map(stream, &owners, ctx),
            ReplicationBody::RecordsResponse(records) => self.on_records(stream, records, ctx),
            ReplicationBody::StartRequest(_)
            | ReplicationBody::StartResponse(_)
            | ReplicationBody::UnknownOpcode { .. }
            | ReplicationBody::UnknownType { .. } => {}
        }
    }

    /// Handles a message whose association handle does not match the connection on which it
    /// arrived.
    ///
    /// The message is usually ignored. The exception is a request for the owner-version map that
    /// carries the handle of another association with the same peer. The server answers such a
    /// request on that other association, as observed on Windows Server 2003.
    fn wrong_handle(&mut self, stream: StreamId, message: &Message, ctx: &mut Ctx<'_>) {
        let peer = self.associations[&stream].peer;
        let meant = self.associations.values().find(|other| {
            other.purpose == Purpose::Serve
                && other.is_open()
                && (other.handle, other.peer) == (message.handle, peer)
        });
        if let (Some(meant), ReplicationBody::MapRequest) = (meant, &message.body) {
            self.serve_map(meant.stream, ctx);
        }
    }

    /// Resumes the notification or pull that was waiting for the association to open.
    fn on_association_opened(&mut self, stream: StreamId, ctx: &mut Ctx<'_>) {
        self.flush_notifications(self.associations[&stream].peer, ctx);
        if self.current.as_mut().is_some_and(|job| job.opened(stream)) {
            self.advance(ctx);
        } else if self.current.is_none() {
            // The association was opened only for a notification, and an NT 4.0 peer was notified
            // on another one.
            self.close_non_persistent(ctx);
        }
    }

    /// Aborts an association. A pull that is waiting for it fails with `error`.
    fn abort(&mut self, stream: StreamId, error: PullError, ctx: &mut Ctx<'_>) {
        if let Some(association) = self.associations.get(&stream) {
            if association.is_open() {
                let stop = Message::stop(association.peer_handle, StopReason::Error);
                ctx.send(stream, &stop);
            }
            ctx.out.push(WinsOutput::StreamClose { stream });
        }
        self.on_association_lost(stream, error, ctx);
    }

    /// Closes an association gracefully.
    fn finish(&mut self, stream: StreamId, ctx: &mut Ctx<'_>) {
        if let Some(association) = self.associations.remove(&stream) {
            let stop = Message::stop(association.peer_handle, StopReason::Normal);
            ctx.send(stream, &stop);
            ctx.out.push(WinsOutput::StreamClose { stream });
        }
    }

    /// Removes a lost association and informs any pull or notification that was waiting for it.
    fn on_association_lost(&mut self, stream: StreamId, error: PullError, ctx: &mut Ctx<'_>) {
        let Some(lost) = self.associations.remove(&stream) else { return };
        let waited = self.current.as_ref().is_some_and(|job| job.waits_for(stream));
        if lost.purpose != Purpose::Serve && (waited || !lost.is_open()) {
            self.communication_failed(lost.peer, ctx.now.time);
        }
        if matches!(lost.purpose, Purpose::Pull | Purpose::Notify) {
            self.notifications_lost(&lost, error, ctx);
        }
        self.job_lost(&lost, error, ctx);
        self.advance(ctx);
    }

    fn communication_failed(&mut self, peer: Ipv4Addr, now: SimTime) {
        if let Some(index) = self.partner_index(peer) {
            let failed_at = &mut self.states[index].failed_at;
            failed_at.push_back(now);
            while failed_at.len() > push::FAILURES_MAX + 1 {
                failed_at.pop_front();
            }
        }
    }

    /// Queues a replica that cannot be applied until a version ID is available.
    fn defer(&mut self, record: NameRecord, ctx: &mut Ctx<'_>) {
        if ctx.has_reached(&DEFERRED, self.deferred.len()) {
            return ctx.core.mark_missed(record.owner, record.version);
        }
        ctx.core.mark_undecided(&record);
        self.deferred.push(record);
    }
}

/// Returns the response that Windows 2000 sends to a non-WINS message. Such a message lacks the
/// WINS marker bits in the reserved word of its header.
///
/// The encoded response consists of a length, a header and a negative name service response.
fn non_wins_response() -> Message {
    Message {
        reserved: 0x8583,
        handle: 0,
        body: ReplicationBody::StartRequest(Start { sender_handle: 0x0A, major: 1, minor: 0 }),
        padding: vec![0; 4],
    }
}
