//! The join protocol: a node searches all internal networks for a cluster member, which sponsors
//! its admission.
//!
//! | joiner | sponsor | other members |
//! | --- | --- | --- |
//! | probes every node | offers: ready or busy | |
//! | requests to join | checks and announces the joiner | record its incarnation; one join at a time (5041) |
//! | loads the snapshot | sends the snapshot | |
//! | reports it as loaded | proposes the `NodeUp` update | apply the update |
//! | applies the update and is a member | | |
//!
//! A node always tries to join before it forms a cluster (Q217147). A node that gets no offer in
//! time may form one; a cluster that consists only of paused or unreachable nodes does not block
//! it. If a member or the sponsor fails during the join, the attempt ends and the joiner starts
//! over with a new incarnation.
//!
//! The three columns keep their state in `Joining`, `Sponsoring` and `PendingJoin`. A change must
//! keep these rules:
//!
//! - An attempt is identified by the joiner *and* its incarnation. Any message can arrive after its
//!   attempt has ended, so a handler first checks the attempt or the phase.
//! - The snapshot is sent only after every member has opened a channel to the joiner. Messages to a
//!   node without a channel are dropped.
//! - Once `NodeUp` is proposed, only the result of that update or a new membership ends the join.

use super::discovery::JOIN_PROBE;
use super::routes::RouteId;
use super::{Membership, Mode, Standing, index};
use crate::machines::context::{Context, Notice, Proposer};
use crate::machines::events::ClusterEvent;
use crate::machines::io::ClusterObservation;
use crate::machines::wire::{
    Applicant, ClusterBody, ClusterError, ClusterHeader, JoinMessage, KIND_JOIN, NodeId, NodeSet,
    OFFER_BUSY, OFFER_OPENING, OFFER_READY, Packet, Update, Wire, errors,
};
use winstorm_base::{SimDuration, SimTime, earliest};

/// The number of join attempts before the service gives up.
///
/// The real value is not published.
const JOIN_TRIES: u32 = 5;

/// How long a joining node waits for each step of the join, or for the next part of the snapshot.
///
/// The node waits equally long for a busy cluster to admit it. This is a guess.
const JOIN_TIMEOUT: SimDuration = SimDuration::from_secs(30);

/// The refusals after which a joining node does not try again.
const PERMANENT_ERRORS: [ClusterError; 6] = [
    errors::ONLINE_FAILED,
    errors::ACCESS_DENIED,
    errors::INCOMPATIBLE_VERSIONS,
    errors::NODE_NOT_FOUND,
    errors::OTHER_CLUSTER,
    errors::CALL_FAILED,
];

/// The joiner's state during a join.
#[derive(Clone, Debug)]
pub(super) struct Joining {
    pub phase: JoinPhase,
    /// The time at which the current phase times out.
    until: SimTime,
    /// The time at which the next probe or join request is sent.
    next_send: SimTime,
    /// The time until which this node keeps probing a cluster that has answered "busy". `None` if
    /// no cluster has given that answer.
    busy_until: Option<SimTime>,
    /// The number of failed attempts so far.
    failed_attempts: u32,
    /// The members listed in the snapshot.
    members: NodeSet,
}

/// The joiner's progress in one attempt.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum JoinPhase {
    /// Probing all nodes for an offer.
    Seeking,
    /// Repeating the join request until the snapshot arrives.
    Asked { sponsor: NodeId },
    /// Waiting for the service to load the snapshot, which was taken after the update `sequence`.
    Loading { sponsor: NodeId, sequence: u64 },
    /// Waiting for the `NodeUp` update.
    Loaded { sponsor: NodeId },
    /// Backing off before the next attempt.
    BackingOff,
}

/// The sponsor's state during a join.
#[derive(Clone, Debug)]
pub(super) struct Sponsoring {
    pub joiner: NodeId,
    incarnation: u64,
    /// Members that have not yet answered the announcement.
    waiting: NodeSet,
    phase: SponsorPhase,
    /// The time at which the current phase times out.
    until: SimTime,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum SponsorPhase {
    /// Waiting for the other members to answer the announcement.
    Announced,
    /// Waiting for the snapshot to be taken, and then for the joiner to load it.
    Snapshot,
    /// Waiting for the result of the `NodeUp` update.
    Proposed,
}

/// A join in progress that another member sponsors.
#[derive(Copy, Clone, Debug)]
pub(super) struct PendingJoin {
    joiner: NodeId,
    incarnation: u64,
    sponsor: NodeId,
    /// The time from which this join no longer blocks others. No timer is set for it.
    until: SimTime,
    /// Whether this node has answered the sponsor's announcement.
    is_accepted: bool,
}

impl Joining {
    /// Returns the sponsor, or `None` if none has been chosen yet.
    pub(super) fn sponsor(&self) -> Option<NodeId> {
        match self.phase {
            JoinPhase::Asked { sponsor }
            | JoinPhase::Loading { sponsor, .. }
            | JoinPhase::Loaded { sponsor } => Some(sponsor),
            JoinPhase::Seeking | JoinPhase::BackingOff => None,
        }
    }
}

impl Sponsoring {
    fn is_attempt(&self, joiner: NodeId, incarnation: u64) -> bool {
        self.joiner == joiner && self.incarnation == incarnation
    }
}

impl PendingJoin {
    /// Returns `true` if this join keeps `node` from joining at `now`.
    fn blocks(&self, node: NodeId, incarnation: u64, now: SimTime) -> bool {
        // A delayed request of an earlier attempt must not displace the one that is about to succeed.
        let is_replaced = self.joiner == node && incarnation >= self.incarnation;

        !is_replaced && self.until > now
    }
}

// The joiner's side.
impl Membership {
    /// Starts searching for a sponsor.
    ///
    /// The outcome is a `SnapshotArrived`, `NoSponsor` or `JoinRefused` notice. `SnapshotArrived`
    /// is raised again if the attempt fails later and is retried.
    pub(crate) fn join(&mut self, cx: &mut Context<'_>) {
        self.seek(0, cx);
    }

    /// Starts a new attempt and sends its first probes.
    fn seek(&mut self, failed_attempts: u32, cx: &mut Context<'_>) {
        self.begin_attempt(JoinPhase::Seeking, cx.config.profile.join_wait, failed_attempts, cx);
        self.on_join_deadline(cx);
    }

    /// Starts a join attempt as a new incarnation, in a `phase` that ends after `timeout`.
    fn begin_attempt(
        &mut self,
        phase: JoinPhase,
        timeout: SimDuration,
        failed_attempts: u32,
        cx: &Context<'_>,
    ) {
        self.begin(cx);
        self.mode = Mode::Joining;
        let next_send = cx.now.time;
        let until = cx.now.time + timeout;
        let members = NodeSet::EMPTY;
        self.joining =
            Some(Joining { phase, until, next_send, busy_until: None, failed_attempts, members });
    }

    /// Tells the sponsor, the member that is admitting this node, that its snapshot has been
    /// loaded. The sponsor can then propose the `NodeUp` update for this node.
    pub(crate) fn on_snapshot_loaded(&mut self, sequence: u64, cx: &mut Context<'_>) {
        let Some(joining) = &mut self.joining else { return };
        let JoinPhase::Loading { sponsor, sequence: arrived } = joining.phase else { return };
        if arrived == sequence {
            joining.phase = JoinPhase::Loaded { sponsor };
            joining.until = cx.now.time + JOIN_TIMEOUT;
            self.send_join(sponsor, &JoinMessage::Loaded { sequence }, cx);
        }
    }

    /// Handles a member's answer to a probe. The first member that is ready becomes the sponsor.
    pub(super) fn on_offer(
        &mut self,
        header: &ClusterHeader,
        route: RouteId,
        state: u8,
        cx: &mut Context<'_>,
    ) {
        let now = cx.now.time;
        let profile = &cx.config.profile;
        if header.to_incarnation != self.incarnation {
            return;
        }
        let Some(joining) = &mut self.joining else { return };
        if state == OFFER_OPENING {
            // No attempt can succeed yet, through any sponsor, so the limits start again.
            joining.failed_attempts = 0;
            joining.busy_until = None;
        }
        if joining.phase != JoinPhase::Seeking {
            return;
        }
        if state == OFFER_BUSY || state == OFFER_OPENING {
            // Prefer waiting for an existing cluster to forming a second one.
            let busy_until = *joining.busy_until.get_or_insert(now + JOIN_TIMEOUT);
            joining.until = (now + profile.join_wait).min(busy_until);
        } else if state == OFFER_READY {
            self.ask(NodeId(header.from), header.incarnation, route, cx);
        }
    }

    /// Asks this `incarnation` of `sponsor`, which was heard on `route`, to admit this node.
    pub(super) fn ask(
        &mut self,
        sponsor: NodeId,
        incarnation: u64,
        route: RouteId,
        cx: &mut Context<'_>,
    ) {
        let joining = self.joining.as_mut().expect("only a joining node chooses a sponsor");
        joining.phase = JoinPhase::Asked { sponsor };
        joining.until = cx.now.time + JOIN_TIMEOUT;
        joining.next_send = cx.now.time;
        self.add_peer(sponsor, incarnation);
        self.record_reception(route, cx);
        self.on_join_deadline(cx);
    }

    pub(super) fn on_refusal(
        &mut self,
        header: &ClusterHeader,
        error: ClusterError,
        cx: &mut Context<'_>,
    ) {
        if header.to_incarnation != self.incarnation {
            return;
        }
        let Some(joining) = &self.joining else { return };
        // Any node may refuse until a sponsor is chosen; after that, only the sponsor.
        if joining.sponsor().is_none_or(|sponsor| sponsor.0 == header.from) {
            self.attempt_failed(error, cx);
        }
    }

    /// Handles a failed join attempt: gives up if the error is permanent or no tries are left, and
    /// otherwise backs off.
    fn attempt_failed(&mut self, error: ClusterError, cx: &mut Context<'_>) {
        let Some(joining) = &self.joining else { return };
        if joining.phase == JoinPhase::BackingOff {
            return;
        }
        let failed = joining.failed_attempts + 1;

        if error == errors::ACCESS_DENIED {
            for network in cx.config.internal_networks() {
                cx.log(ClusterEvent::JoinConnectionFailed { network });
            }
            cx.log(ClusterEvent::JoinNoNetwork);
        }
        let keeps_trying = cx.config.is_failover_cluster();
        if PERMANENT_ERRORS.contains(&error) || !keeps_trying && failed >= JOIN_TRIES {
            self.reset();
            return cx.notice(Notice::JoinRefused { error });
        }
        // Back off by node index, so that joiners that collided retry one after the other.
        // The joiners of a failover cluster have one sponsor, so one of them has succeeded.
        let backoff =
            if keeps_trying { JOIN_PROBE / 4 } else { JOIN_PROBE * (1 + index(cx.me) as u64) };
        self.begin_attempt(JoinPhase::BackingOff, backoff, failed, cx);
    }

    #[inline]
    pub(super) fn next_join_deadline(&self) -> Option<SimTime> {
        let joining = self.joining.as_ref().map(|joining| match joining.phase {
            JoinPhase::Seeking | JoinPhase::Asked { .. } => joining.next_send.min(joining.until),
            _ => joining.until,
        });
        let sponsoring = self.sponsoring.as_ref().map(|join| join.until);
        earliest(&[joining, sponsoring])
    }

    /// Ends the phases that have timed out, or else sends the probes or the request that are due.
    pub(super) fn on_join_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        self.extend_join_timeouts();
        if self.sponsoring.as_ref().is_some_and(|join| join.until <= now) {
            self.abort_join(errors::JOIN_ABORTED, cx);
        }
        let Some(joining) = &mut self.joining else { return };
        if joining.phase == JoinPhase::Seeking && cx.config.is_failover_cluster() {
            // The search has no time limit. The end of `join_wait` only allows the node to form a cluster.
            if joining.until <= now {
                joining.until = SimTime::MAX;
            }
            let has_waited = joining.until == SimTime::MAX;
            if joining.next_send <= now {
                joining.next_send = now + JOIN_PROBE;
                self.seek_cluster(has_waited, cx);
            }
            return;
        }
        if joining.until <= now {
            let stayed_busy = joining.busy_until.is_some_and(|until| until <= now);
            let failed_attempts = joining.failed_attempts;
            return match joining.phase {
                JoinPhase::BackingOff => self.seek(failed_attempts, cx),
                JoinPhase::Seeking if stayed_busy => {
                    self.attempt_failed(errors::JOIN_IN_PROGRESS, cx)
                }
                JoinPhase::Seeking => {
                    self.reset();
                    cx.notice(Notice::NoSponsor);
                }
                JoinPhase::Asked { .. } | JoinPhase::Loading { .. } | JoinPhase::Loaded { .. } => {
                    self.attempt_failed(errors::JOIN_ABORTED, cx)
                }
            };
        }
        if joining.next_send > now {
            return;
        }
        joining.next_send = now + JOIN_PROBE;
        match joining.phase {
            JoinPhase::Seeking => {
                let me = cx.me;
                for node in cx.config.node_ids().filter(|&node| node != me) {
                    self.send_everywhere(node, ClusterBody::Probe(self.applicant(cx)), cx);
                }
            }
            JoinPhase::Asked { sponsor } => {
                self.send_everywhere(sponsor, ClusterBody::Join(self.applicant(cx)), cx);
            }
            _ => {}
        }
    }

    /// Makes the timeouts of a join count from the last part of the snapshot that got through.
    fn extend_join_timeouts(&mut self) {
        let sponsor = self.joining.as_ref().and_then(Joining::sponsor);
        if let Some(at) = sponsor.and_then(|node| self.advanced_at(node))
            && let Some(joining) = &mut self.joining
        {
            joining.until = joining.until.max(at + JOIN_TIMEOUT);
        }
        if let Some(at) = self.sponsoring.as_ref().and_then(|join| self.advanced_at(join.joiner))
            && let Some(join) = &mut self.sponsoring
        {
            join.until = join.until.max(at + JOIN_TIMEOUT);
        }
    }

    /// Returns the versions and the account with which this node applies to join.
    fn applicant(&self, cx: &Context<'_>) -> Applicant {
        let version = cx.config.profile.version as u32 + 1;
        // Each version is compatible with itself and its predecessor, which allows rolling
        // upgrades.
        let version_lowest = version.saturating_sub(1).max(1);
        Applicant { version_highest: version, version_lowest, account: self.account }
    }
}

// The side of the sponsor and the other members.
impl Membership {
    /// Answers a probe with an offer or a refusal. An offer reserves nothing for the joiner.
    pub(super) fn on_probe(
        &mut self,
        header: &ClusterHeader,
        route: RouteId,
        cx: &mut Context<'_>,
    ) {
        let node = NodeId(header.from);
        if !self.is_active_member() {
            return;
        }
        if self.stale.contains(node) {
            // The sponsor still believes in an earlier connection to this node, so every call fails
            // (Q238009).
            return self.refuse(header, errors::CALL_FAILED, cx);
        }
        if self.evicted.contains(node) {
            return self.refuse(header, errors::NODE_NOT_FOUND, cx);
        }
        self.detect_restart(header, cx);
        let state = if self.holds_joins {
            OFFER_OPENING
        } else if self.is_busy(node, header.incarnation, cx) {
            OFFER_BUSY
        } else {
            OFFER_READY
        };
        let body = ClusterBody::Offer { state, members: self.members.bits() };
        self.send_packet(route, &Packet { header: self.reply_header(header), body }, cx);
    }

    /// Handles a join request, which the joiner repeats until it has the snapshot.
    pub(super) fn on_join(
        &mut self,
        header: &ClusterHeader,
        route: RouteId,
        applicant: Applicant,
        cx: &mut Context<'_>,
    ) {
        let node = NodeId(header.from);
        let incarnation = header.incarnation;
        let is_for_me = header.to_incarnation == self.incarnation;
        if !self.is_active_member() || !is_for_me || self.stale.contains(node) {
            return;
        }
        let is_repeated = |join: &Sponsoring| join.is_attempt(node, incarnation);
        if self.sponsoring.as_ref().is_some_and(is_repeated) || self.is_current(header) {
            return;
        }
        self.detect_restart(header, cx);
        match self.check_applicant(node, incarnation, applicant, cx) {
            Ok(()) => self.sponsor(node, incarnation, route, cx),
            Err(error) => self.refuse(header, error, cx),
        }
    }

    /// Checks whether this node can sponsor `node`. The errors in [`PERMANENT_ERRORS`] take
    /// precedence over the one after which the joiner tries again.
    fn check_applicant(
        &self,
        node: NodeId,
        incarnation: u64,
        applicant: Applicant,
        cx: &Context<'_>,
    ) -> Result<(), ClusterError> {
        let sponsor = self.applicant(cx);
        let is_incompatible = applicant.version_highest < sponsor.version_lowest
            || applicant.version_lowest > sponsor.version_highest;
        if self.evicted.contains(node) {
            Err(errors::NODE_NOT_FOUND)
        } else if self.refuses_joins {
            // The source gives no error number, so this one is a guess.
            Err(errors::ONLINE_FAILED)
        } else if is_incompatible {
            Err(errors::INCOMPATIBLE_VERSIONS)
        } else if applicant.account != self.account && cx.config.profile.sponsor_keeps_token {
            Err(errors::ACCESS_DENIED)
        } else if self.is_busy(node, incarnation, cx) {
            Err(errors::JOIN_IN_PROGRESS)
        } else {
            Ok(())
        }
    }

    /// Starts sponsoring `joiner`. The members are notified before the joiner is sent anything.
    fn sponsor(&mut self, joiner: NodeId, incarnation: u64, route: RouteId, cx: &mut Context<'_>) {
        self.add_peer(joiner, incarnation);
        self.record_reception(route, cx);
        let waiting = self.members.except(cx.me);
        let until = cx.now.time + JOIN_TIMEOUT;
        let phase = SponsorPhase::Announced;
        self.sponsoring = Some(Sponsoring { joiner, incarnation, waiting, phase, until });
        let message = JoinMessage::Announcement { joiner, incarnation };
        for member in waiting.iter() {
            self.send_join(member, &message, cx);
        }
        self.request_snapshot_if_announced(cx);
    }

    /// Asks the other parts of the service for a snapshot of the cluster state to send to the
    /// joining node. Does nothing until every member has acknowledged the announcement of the join.
    fn request_snapshot_if_announced(&mut self, cx: &mut Context<'_>) {
        let Some(join) = &mut self.sponsoring else { return };
        if join.phase == SponsorPhase::Announced && join.waiting.is_empty() {
            join.phase = SponsorPhase::Snapshot;
            join.until = cx.now.time + JOIN_TIMEOUT;
            cx.notice(Notice::SnapshotWanted { joiner: join.joiner });
        }
    }

    /// Sends the snapshot to `joiner`, unless this node has stopped sponsoring it.
    pub(crate) fn send_snapshot(
        &mut self,
        joiner: NodeId,
        sequence: u64,
        bytes: &[u8],
        cx: &mut Context<'_>,
    ) {
        let awaits_snapshot =
            |join: &Sponsoring| join.joiner == joiner && join.phase == SponsorPhase::Snapshot;
        if self.sponsoring.as_ref().is_some_and(awaits_snapshot) {
            self.transmit_snapshot(joiner, sequence, bytes, cx);
        }
    }

    /// Replaces the snapshot that `joiner` has loaded. Returns `false` if its join has ended.
    pub(crate) fn resend_snapshot(
        &mut self,
        joiner: NodeId,
        sequence: u64,
        bytes: &[u8],
        cx: &mut Context<'_>,
    ) -> bool {
        let is_waiting = self
            .sponsoring
            .as_ref()
            .is_some_and(|join| join.joiner == joiner && join.phase == SponsorPhase::Proposed);
        if is_waiting {
            self.transmit_snapshot(joiner, sequence, bytes, cx);
        }
        is_waiting
    }

    fn transmit_snapshot(
        &mut self,
        joiner: NodeId,
        sequence: u64,
        bytes: &[u8],
        cx: &mut Context<'_>,
    ) {
        let incarnation = |node: NodeId| {
            if node == cx.me { self.incarnation } else { self.peers[index(node)].incarnation }
        };
        let members = self.members.iter().map(|node| (node, incarnation(node))).collect();
        let message = JoinMessage::Snapshot { epoch: self.epoch, sequence, members, bytes };
        self.send_join(joiner, &message, cx);
    }

    /// Ends a join that this node sponsors, because the global update that would add `joiner` to
    /// the cluster failed (error 5083). The joining node must start over.
    pub(crate) fn join_failed(
        &mut self,
        joiner: NodeId,
        error: ClusterError,
        cx: &mut Context<'_>,
    ) {
        if self.sponsoring.as_ref().is_some_and(|join| join.joiner == joiner) {
            self.end_join(error, cx);
        }
    }

    /// Aborts the sponsored join unless its `NodeUp` update has already been proposed.
    pub(super) fn abort_join(&mut self, error: ClusterError, cx: &mut Context<'_>) {
        if self.sponsoring.as_ref().is_some_and(|join| join.phase != SponsorPhase::Proposed) {
            self.end_join(error, cx);
        }
    }

    /// Ends the sponsored join in any phase, and tells the joiner and the other members.
    fn end_join(&mut self, error: ClusterError, cx: &mut Context<'_>) {
        let Some(Sponsoring { joiner, incarnation, .. }) = self.sponsoring.take() else { return };
        // The header needs the joiner's incarnation, so this must precede `forget_attempt`.
        self.send_everywhere(joiner, ClusterBody::Refusal { error }, cx);
        let message = JoinMessage::End { joiner, incarnation };
        for member in self.members.except(cx.me).iter() {
            self.send_join(member, &message, cx);
        }
        self.forget_attempt(joiner, incarnation);
        if cx.config.profile.stale_sponsor {
            self.stale.insert(joiner);
        }
    }

    /// Completes a join by making `node` a member. Called after the `NodeUp` update for `node` has
    /// been applied.
    ///
    /// If the local node is the one joining, it starts to expect heartbeats from the existing
    /// members. Does nothing if a regroup has cancelled the join in the meantime.
    pub(crate) fn admit(&mut self, node: NodeId, cx: &mut Context<'_>) {
        if node == cx.me {
            let Some(joining) = self.joining.take() else { return };
            self.mode = Mode::Member;
            self.members = joining.members;
            for member in joining.members.iter() {
                self.restart_silence_timers(member, cx);
            }
        } else if self.mode != Mode::Member || !self.is_peer(node) {
            return;
        } else {
            self.sponsoring.take_if(|join| join.joiner == node);
            self.pending.take_if(|join| join.joiner == node);
            self.restart_silence_timers(node, cx);
        }
        self.members.insert(node);
        self.noticed = self.members;
        if self.heartbeat_due.is_none() {
            self.schedule_heartbeat(cx);
        }
        cx.observe(ClusterObservation::Members(self.members));
    }

    pub(super) fn on_join_message(&mut self, from: NodeId, bytes: &[u8], cx: &mut Context<'_>) {
        let Ok(message) = JoinMessage::decode(bytes) else { return };
        // Any message can arrive after the attempt that it belongs to has ended.
        match message {
            JoinMessage::Snapshot { epoch, sequence, members, bytes } => {
                let Some(joining) = &mut self.joining else { return };
                if joining.sponsor() != Some(from) {
                    return;
                }
                let set = members.iter().map(|&(node, _)| node).collect();
                joining.phase = JoinPhase::Loading { sponsor: from, sequence };
                joining.until = cx.now.time + JOIN_TIMEOUT;
                joining.members = set;
                for (node, incarnation) in members {
                    self.add_peer(node, incarnation);
                }
                self.epoch = epoch;
                cx.notice(Notice::SnapshotArrived { members: set, sequence, bytes: bytes.into() });
            }
            JoinMessage::Loaded { sequence } => {
                let Some(join) = &mut self.sponsoring else { return };
                if join.joiner == from && join.phase == SponsorPhase::Snapshot {
                    join.phase = SponsorPhase::Proposed;
                    // No timeout is needed: the update always either succeeds or fails.
                    join.until = SimTime::MAX;
                    let update = Update::NodeUp { node: from, after: sequence };
                    cx.notice(Notice::Propose { asker: Proposer::SponsorOf(from), update });
                }
            }
            JoinMessage::Announcement { joiner, incarnation } => {
                let result = self.on_announcement(joiner, incarnation, from, cx);
                match result {
                    Ok(()) => self.accept_pending_join(cx),
                    Err(_) => self.send_join(
                        from,
                        &JoinMessage::Answer { joiner, incarnation, result },
                        cx,
                    ),
                }
            }
            JoinMessage::Answer { joiner, incarnation, result } => {
                let Some(join) = &mut self.sponsoring else { return };
                if !join.is_attempt(joiner, incarnation) {
                    return;
                }
                if let Err(error) = result {
                    return self.abort_join(error, cx);
                }
                join.waiting.remove(from);
                self.request_snapshot_if_announced(cx);
            }
            JoinMessage::End { joiner, incarnation } => {
                self.pending
                    .take_if(|join| join.joiner == joiner && join.incarnation == incarnation);
                self.forget_attempt(joiner, incarnation);
            }
            JoinMessage::Unknown { .. } => {}
        }
    }

    /// Handles a sponsor's announcement of a joiner. Returns `JOIN_IN_PROGRESS` if this node cannot
    /// accept the join now.
    fn on_announcement(
        &mut self,
        joiner: NodeId,
        incarnation: u64,
        sponsor: NodeId,
        cx: &mut Context<'_>,
    ) -> Result<(), ClusterError> {
        let now = cx.now.time;
        let blocks_joiner = |join: &PendingJoin| {
            join.blocks(joiner, incarnation, now) && self.members.contains(join.sponsor)
        };
        let busy = self.regroup.is_some()
            || self.members.contains(joiner)
            || self.sponsoring.is_some()
            || self.pending.as_ref().is_some_and(blocks_joiner);
        if busy || index(joiner) >= self.peers.len() || self.mode != Mode::Member {
            return Err(errors::JOIN_IN_PROGRESS);
        }
        if let Some(former) = self.pending.take() {
            self.forget_attempt(former.joiner, former.incarnation);
        }
        self.add_peer(joiner, incarnation);
        let until = now + JOIN_TIMEOUT * 4;
        self.pending =
            Some(PendingJoin { joiner, incarnation, sponsor, until, is_accepted: false });
        Ok(())
    }

    /// Refuses all joins for as long as this node is a member.
    pub(crate) fn refuse_joins(&mut self) {
        self.refuses_joins = true;
    }

    /// Sets whether joins have to wait, because this node owns the quorum and has yet to read its log.
    ///
    /// The log may show that the joiner has run a cluster of its own, and that the members have missed
    /// its changes. Once it is a member, its records can no longer be told from those of this cluster.
    pub(crate) fn hold_joins(&mut self, holds: bool, cx: &mut Context<'_>) {
        self.holds_joins = holds;
        self.accept_pending_join(cx);
    }

    /// Answers the announcement of the pending join, unless that is done or joins have to wait.
    fn accept_pending_join(&mut self, cx: &mut Context<'_>) {
        let Some(join) = &mut self.pending else { return };
        if !self.holds_joins && !join.is_accepted {
            join.is_accepted = true;
            let PendingJoin { joiner, incarnation, sponsor, .. } = *join;
            self.send_join(
                sponsor,
                &JoinMessage::Answer { joiner, incarnation, result: Ok(()) },
                cx,
            );
        }
    }

    /// Ends any join that was in progress when a regroup finished. The joining node is forgotten
    /// unless the regroup made it a member.
    pub(super) fn forget_joiner(&mut self, cx: &mut Context<'_>) {
        if let Some(join) = self.pending.take() {
            self.forget_attempt(join.joiner, join.incarnation);
        }
        match &self.sponsoring {
            Some(join) if self.members.contains(join.joiner) => self.sponsoring = None,
            _ => self.end_join(errors::JOIN_ABORTED, cx),
        }
    }

    /// Forgets the joining node `joiner`, but only if `incarnation` identifies its current join
    /// attempt. A later attempt by the same node is unaffected.
    fn forget_attempt(&mut self, joiner: NodeId, incarnation: u64) {
        let known =
            self.peers.get(index(joiner)).is_some_and(|peer| peer.incarnation == incarnation);
        if known && !self.members.contains(joiner) {
            self.forget(joiner);
        }
    }

    /// Checks whether the sender of a probe or join request has restarted, which shows as a higher
    /// incarnation number in the header.
    ///
    /// If the sender is a member, a regroup starts at once instead of after missed heartbeats. If
    /// the sender was joining through this node, its previous attempt is aborted.
    pub(super) fn detect_restart(&mut self, header: &ClusterHeader, cx: &mut Context<'_>) {
        let node = NodeId(header.from);
        let is_superseded =
            |join: &Sponsoring| join.joiner == node && join.incarnation < header.incarnation;
        if self.sponsoring.as_ref().is_some_and(is_superseded) {
            self.abort_join(errors::JOIN_ABORTED, cx);
        }
        let known = self.peers[index(node)].incarnation;
        if self.members.contains(node) && header.incarnation > known && !self.dead.contains(node) {
            self.declare_dead(node, cx);
        }
    }

    /// Returns `true` if this attempt of `node` has to wait. A node that still counts as a member
    /// must first be removed by a regroup.
    pub(super) fn is_busy(&self, node: NodeId, incarnation: u64, cx: &Context<'_>) -> bool {
        let now = cx.now.time;
        self.regroup.is_some()
            || self.holds_joins
            || self.quorum.standing == Standing::Undecided
            || self.members.contains(node)
            || self.sponsoring.as_ref().is_some_and(|join| !join.is_attempt(node, incarnation))
            || self.pending.as_ref().is_some_and(|join| join.blocks(node, incarnation, now))
    }

    pub(super) fn refuse(&self, header: &ClusterHeader, error: ClusterError, cx: &mut Context<'_>) {
        self.reply(header, ClusterBody::Refusal { error }, cx);
    }

    /// Handles a reliable message from an unknown node by informing the sender that its join is no
    /// longer in progress.
    pub(super) fn on_stray_segment(&mut self, header: &ClusterHeader, cx: &mut Context<'_>) {
        let unknown = !self.is_peer(NodeId(header.from));
        if self.mode == Mode::Member && unknown && header.to_incarnation == self.incarnation {
            self.refuse(header, errors::JOIN_NOT_IN_PROGRESS, cx);
        }
    }

    fn send_join(&mut self, to: NodeId, message: &JoinMessage<'_>, cx: &mut Context<'_>) {
        self.send_kind(to, KIND_JOIN, message.to_bytes(), cx);
    }
}
