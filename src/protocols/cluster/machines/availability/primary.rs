//! The primary replica of one availability group: its log, its sessions, and the record of the synchronized
//! secondaries.
//!
//! One rule keeps confirmed writes safe. The cluster may promote any replica that its database lists as
//! synchronized, so a commit waits for every replica that the database *may* list. The primary therefore
//! waits for a secondary before it asks to have it listed, and goes on waiting until its removal is
//! committed.

use super::io::{
    Disconnection, Environment, ReplicaEvent, ResourceReport, SessionStage, SqlOutput,
};
use super::log::Log;
use super::{AvailabilityGroup, ReplicaRecord, ReplicaState};
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{
    Fork, LogPosition, NodeId, NodeSet, ReplicaReply, ReplicaRequest, ResourceId,
};
use winstorm_base::{SimDuration, SimTime};

/// The interval at which the log is sent and the lease is renewed. Chosen for this model.
pub(crate) const TICK: SimDuration = SimDuration::from_secs(1);

/// The wait from which commits count as stalled, rather than as slow.
const STALL_MIN: SimDuration = SimDuration::from_secs(2);

/// The circumstances in which a server handles an input, and its outputs.
pub(crate) struct Context<'a> {
    pub now: SimTime,
    pub members: NodeSet,
    pub profile: &'a ClusterProfile,
    pub env: &'a mut dyn Environment,
    pub out: &'a mut Vec<SqlOutput>,
}

#[derive(Clone, Debug)]
pub(crate) struct Primary {
    resource: ResourceId,
    /// The properties as they were at the promotion, apart from the replicas' modes.
    pub(super) settings: AvailabilityGroup,
    pub(super) log: Log,
    /// The fork that this primary writes.
    pub fork: Fork,
    /// The end of the writes whose commits have completed.
    pub confirmed: LogPosition,
    pub(super) phase: Phase,
    pub(super) lease_expires: SimTime,
    /// The earliest time at which the replica can serve.
    ready_at: SimTime,
    /// The time up to which the log has grown.
    written_until: SimTime,
    /// Whether clients could reach the node at that time.
    pub(super) has_writers: bool,
    sessions: Vec<Session>,
    /// The secondaries that the cluster database may list as synchronized.
    listed: NodeSet,
    /// Those of them for which commits no longer wait.
    bypassed: NodeSet,
    /// The secondaries in the record that is being stored.
    storing: Option<NodeSet>,
    /// The time since which commits have waited without any of them completing.
    waiting_since: Option<SimTime>,
    /// Whether a stall has been reported, and its end has not.
    pub is_stalled: bool,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    /// The cluster has yet to commit a record. A node that has been removed without knowing it cannot commit
    /// one, and so never becomes a second primary.
    Proposed,
    Starting,
    /// The replica has served clients since this time.
    Serving(SimTime),
}

#[derive(Copy, Clone, Debug)]
struct Session {
    node: NodeId,
    stage: SessionStage,
    is_synchronized: bool,
    /// Whether the secondary has accepted a [`ReplicaRequest::Open`] since it was last disconnected.
    is_open: bool,
    /// The end of the log that the secondary has last reported.
    hardened: Option<LogPosition>,
    /// The stage that the reply to the request in flight leads to, if there is such a request.
    in_flight: Option<SessionStage>,
    heard_at: SimTime,
    reported_state: ReplicaState,
    reported_stage: SessionStage,
}

impl Session {
    fn state(&self) -> ReplicaState {
        match self.stage {
            _ if self.is_synchronized => ReplicaState::Synchronized,
            SessionStage::Connecting | SessionStage::Disconnected(_) => ReplicaState::Disconnected,
            _ => ReplicaState::Synchronizing,
        }
    }

    fn is_disconnected(&self) -> bool {
        matches!(self.stage, SessionStage::Disconnected(_))
    }

    /// Ends the session. If it has ended before, the first reason remains.
    fn disconnect(&mut self, why: Disconnection) {
        if !self.is_disconnected() {
            self.stage = SessionStage::Disconnected(why);
            self.in_flight = None;
        }
        (self.is_synchronized, self.is_open) = (false, false);
    }
}

impl Primary {
    /// Starts to make the replica that has `log` the primary among `replicas`.
    pub(super) fn new(
        resource: ResourceId,
        fork: Fork,
        log: Log,
        replicas: NodeSet,
        settings: AvailabilityGroup,
        cx: &Context<'_>,
    ) -> Primary {
        let ReplicaRecord { mut synchronized, primary, failover_target, .. } = settings.record;
        // After an automatic failover, commits do not wait for the primary that has failed.
        if let Some(former) = primary
            && former != fork.node
            && failover_target != Some(fork.node)
        {
            synchronized.remove(former);
        }
        let mut sessions = Vec::new();
        for node in replicas.except(fork.node).iter() {
            sessions.push(Session {
                node,
                stage: SessionStage::Connecting,
                // After a forced failover, no other replica is known to have this one's log.
                is_synchronized: synchronized.contains(fork.node) && synchronized.contains(node),
                is_open: false,
                hardened: None,
                in_flight: None,
                heard_at: cx.now,
                reported_state: ReplicaState::Resolving,
                reported_stage: SessionStage::Connecting,
            });
        }
        Primary {
            resource,
            settings,
            log,
            fork,
            confirmed: fork.start,
            phase: Phase::Proposed,
            lease_expires: cx.now + settings.lease(cx.profile),
            ready_at: cx.now + settings.starts_in,
            written_until: cx.now,
            has_writers: true,
            sessions,
            listed: NodeSet::EMPTY,
            bypassed: NodeSet::EMPTY,
            storing: None,
            waiting_since: None,
            is_stalled: false,
        }
    }

    /// Returns the state of the replica on `node`.
    pub(crate) fn state_of(&self, node: NodeId) -> ReplicaState {
        match self.phase {
            Phase::Proposed | Phase::Starting => ReplicaState::Resolving,
            Phase::Serving(_) if node == self.fork.node => ReplicaState::Primary,
            Phase::Serving(_) => {
                self.session(node).map_or(ReplicaState::Disconnected, Session::state)
            }
        }
    }

    /// Returns `true` if a commit that began now would have to wait behind earlier ones.
    pub(crate) fn delays_commits(&self) -> bool {
        self.is_stalled || self.waiting_since.is_some()
    }

    /// Returns the nodes to which the primary sends its log.
    pub(super) fn partners(&self) -> NodeSet {
        if self.phase == Phase::Proposed {
            return NodeSet::EMPTY;
        }
        self.sessions.iter().map(|session| session.node).collect()
    }

    /// Returns the next time before `limit` at which [`Primary::review`] has work, and the resource.
    pub(super) fn next_review(
        &self,
        now: SimTime,
        limit: SimTime,
    ) -> Option<(SimTime, ResourceId)> {
        let timeouts =
            self.sessions.iter().map(|session| session.heard_at + self.settings.session_timeout);
        let at = timeouts.chain([self.ready_at]).filter(|&at| now < at && at < limit).min()?;
        Some((at, self.resource))
    }

    /// Appends the writes up to now to the log, and confirms those that need not wait.
    pub(super) fn write(&mut self, cx: &mut Context<'_>) {
        let Phase::Serving(_) = self.phase else { return };
        // Writers whose commits wait add nothing, so a synchronized secondary never falls behind.
        if self.has_writers && self.waiting_since.is_none() {
            // A longer gap is a pause or a hang, in which nothing is written.
            self.log.end += cx.now.since(self.written_until).min(TICK);
        }
        self.written_until = cx.now;
        self.confirm(cx);
        if let Some(node) = self.awaited(cx.profile).map(|session| session.node) {
            let waited = cx.now.since(*self.waiting_since.get_or_insert(cx.now));
            if waited >= STALL_MIN {
                self.stall(node, waited, cx);
            }
        }
    }

    /// Reports that commits have waited for the replica on `node`, unless a stall is known.
    pub(super) fn stall(&mut self, node: NodeId, waited: SimDuration, cx: &mut Context<'_>) {
        if matches!(self.phase, Phase::Serving(_)) && !std::mem::replace(&mut self.is_stalled, true)
        {
            self.observe(ReplicaEvent::Stalled { node, waited }, cx);
        }
    }

    /// Ends the primary, and returns its log.
    pub(super) fn end(mut self, cx: &mut Context<'_>) -> Log {
        if !self.delays_commits() && cx.now <= self.written_until + TICK {
            self.write(cx);
        }
        if self.phase != Phase::Proposed {
            let written = if self.is_stalled { self.confirmed } else { self.log.end };
            let (fork, confirmed) = (self.fork, self.confirmed);
            self.observe(ReplicaEvent::Demoted { fork, confirmed, written }, cx);
        }
        self.log
    }

    /// Handles the result of [`ResourceReport::Store`]. A failed write is repeated at the next tick.
    pub(super) fn stored(&mut self, is_committed: bool, cx: &mut Context<'_>) {
        let Some(listed) = self.storing.take().filter(|_| is_committed) else { return };
        self.listed = listed;
        self.bypassed = self.bypassed.intersection(listed);
        if self.phase == Phase::Proposed {
            self.phase = Phase::Starting;
            self.log.branch(self.fork);
            for session in &mut self.sessions {
                session.heard_at = cx.now;
            }
            let is_forced = self.settings.record.is_forced_onto(self.fork.node);
            self.observe(ReplicaEvent::Promoted { is_forced }, cx);
        }
        self.review(cx);
    }

    /// Returns the next request for the secondary on `peer`, if the group has one there.
    pub(super) fn request_for(
        &mut self,
        peer: NodeId,
        cx: &mut Context<'_>,
    ) -> Option<ReplicaRequest> {
        let session = self.sessions.iter_mut().find(|session| session.node == peer);
        let session = session.filter(|_| self.phase != Phase::Proposed)?;
        let Some(hardened) = session.hardened.filter(|_| session.is_open) else {
            session.in_flight = Some(if session.is_synchronized {
                session.stage
            } else {
                SessionStage::CatchingUp
            });
            return Some(ReplicaRequest::Open(self.log.forks.clone()));
        };
        let backlog = self.log.end - hardened;
        let bits =
            scale(self.settings.write_rate, backlog.nanos(), SimDuration::from_secs(1).nanos());
        let granted =
            if bits == 0 { 0 } else { cx.env.reserve(peer, bits, session.is_synchronized) };
        if granted == bits {
            session.in_flight = Some(SessionStage::CaughtUp);
            return Some(ReplicaRequest::Append(self.log.end));
        }
        session.in_flight = Some(SessionStage::CatchingUp);
        session.is_synchronized = false;
        Some(ReplicaRequest::Append(hardened + SimDuration(scale(backlog.nanos(), granted, bits))))
    }

    /// Handles the reply of the secondary on `peer`. Returns `true` if it has opened the session.
    pub(super) fn on_reply(
        &mut self,
        peer: NodeId,
        reply: ReplicaReply,
        cx: &mut Context<'_>,
    ) -> bool {
        let may_join = self.may_synchronize(peer);
        let Some(session) = self.sessions.iter_mut().find(|session| session.node == peer) else {
            return false;
        };
        // The reply may be meant for an earlier primary, or for a session that has ended since.
        let Some(stage) = session.in_flight.take() else { return false };
        let (was_synchronized, was_open) = (session.is_synchronized, session.is_open);
        match reply {
            ReplicaReply::Refused => session.disconnect(Disconnection::NoMember),
            ReplicaReply::Recovering => {
                (session.is_synchronized, session.is_open) = (false, false);
                (session.stage, session.heard_at) = (SessionStage::Recovering, cx.now);
            }
            ReplicaReply::Hardened(end) => {
                (session.stage, session.heard_at) = (stage, cx.now);
                (session.is_open, session.hardened) = (true, Some(end.min(self.log.end)));
                session.is_synchronized |=
                    may_join && stage == SessionStage::CaughtUp && end >= self.confirmed;
            }
        }
        let has_opened = session.is_open && !was_open;
        if session.stage == session.reported_stage && session.is_synchronized == was_synchronized {
            self.confirm(cx);
        } else {
            self.review(cx);
        }
        has_opened
    }

    /// Handles the end of the connection to `peer`.
    pub(super) fn on_closed(&mut self, peer: NodeId, why: Disconnection, cx: &mut Context<'_>) {
        if let Some(session) = self.sessions.iter_mut().find(|session| session.node == peer) {
            session.disconnect(why);
            session.in_flight = None;
            self.review(cx);
        }
    }

    /// Draws the consequences of the time, the members and the sessions.
    pub(super) fn review(&mut self, cx: &mut Context<'_>) {
        let stored = cx.env.group(self.resource);
        if let Some(stored) = stored {
            self.settings.synchronous = stored.synchronous;
        }
        if self.phase == Phase::Starting && self.ready_at <= cx.now {
            (self.phase, self.written_until) = (Phase::Serving(cx.now), cx.now);
            cx.out.push(SqlOutput::Report(self.resource, ResourceReport::Online));
        }
        for index in 0..self.sessions.len() {
            self.review_session(index, cx);
        }
        self.confirm(cx);
        if let Some(stored) = stored {
            self.update_record(stored.record, cx);
        }
    }

    fn review_session(&mut self, index: usize, cx: &mut Context<'_>) {
        let session = &mut self.sessions[index];
        let node = session.node;
        let has_timed_out = self.phase != Phase::Proposed
            && session.heard_at + self.settings.session_timeout <= cx.now;
        if !cx.members.contains(node) {
            session.disconnect(Disconnection::NoMember);
        } else if has_timed_out {
            session.disconnect(Disconnection::TimedOut);
        }
        session.is_synchronized &= self.settings.is_synchronous_pair(self.fork.node, node);

        let mut observe = |event| cx.out.push(SqlOutput::Observe(self.resource, event));
        let (stage, state) = (session.stage, session.state());
        if std::mem::replace(&mut session.reported_stage, stage) != stage {
            let lag = session.hardened.map(|hardened| self.log.end - hardened);
            observe(ReplicaEvent::Session { node, stage, lag });
        }
        let is_known = session.is_synchronized || stage != SessionStage::Connecting;
        if is_known && std::mem::replace(&mut session.reported_state, state) != state {
            observe(ReplicaEvent::State { node, state });
        }

        // The cluster stores nothing while it still waits for a dead member, yet Microsoft documents that
        // commits go on after the session timeout. How SQL Server makes that safe is not published.
        if has_timed_out
            && self.listed.without(self.bypassed).contains(node)
            && !cx.profile.commits_await_removal
            && cx.env.is_out_of_contention(self.resource, node)
        {
            self.bypassed.insert(node);
            observe(ReplicaEvent::Bypassed { node });
            cx.out.push(SqlOutput::Report(self.resource, ResourceReport::Bypassed(node)));
        }
    }

    /// Asks the cluster to store the synchronized replicas, unless `stored` is known to have them.
    fn update_record(&mut self, stored: ReplicaRecord, cx: &mut Context<'_>) {
        let me = self.fork.node;
        let secondaries: NodeSet =
            self.sessions.iter().filter(|own| own.is_synchronized).map(|own| own.node).collect();
        // A requested failover lapses when a primary starts, or its target goes away.
        let failover_target = stored
            .failover_target
            .filter(|&node| self.phase != Phase::Proposed && cx.members.except(me).contains(node));
        let record = ReplicaRecord {
            primary: Some(me),
            synchronized: secondaries.union(NodeSet::only(me)),
            failover_target,
            allows_data_loss: stored.allows_data_loss && failover_target.is_some(),
        };
        let is_current =
            record == stored && self.listed == secondaries && self.phase != Phase::Proposed;
        if !is_current && self.storing.is_none() && cx.env.is_cluster_awake() {
            self.storing = Some(secondaries);
            self.listed = self.listed.union(secondaries);
            cx.out.push(SqlOutput::Report(self.resource, ResourceReport::Store(record)));
        }
    }

    /// Completes the commits that all awaited secondaries have hardened.
    fn confirm(&mut self, cx: &mut Context<'_>) {
        let awaited = self.awaited(cx.profile);
        let safe = awaited.map_or(self.log.end, |session| session.hardened.unwrap_or_default());
        if safe > self.confirmed || awaited.is_none() {
            // A commit counts as confirmed only if its client can hear of it.
            if self.has_writers {
                self.confirmed = safe;
            }
            self.waiting_since = None;
            if std::mem::take(&mut self.is_stalled) {
                self.observe(ReplicaEvent::Resumed, cx);
            }
        }
    }

    /// Returns the session that is furthest behind, of those for which commits are waiting.
    fn awaited(&self, profile: &ClusterProfile) -> Option<&Session> {
        let mut listed = self.listed.without(self.bypassed);
        if profile.injected_bugs.commits_before_record {
            listed = NodeSet::EMPTY;
        }
        let mut furthest = None;
        let mut end = Some(self.log.end);
        for session in &self.sessions {
            // Unless commits wait for it, a distant secondary never has all that are confirmed.
            let is_joining =
                || session.stage == SessionStage::CaughtUp && self.may_synchronize(session.node);
            if session.hardened < end
                && (session.is_synchronized || listed.contains(session.node) || is_joining())
            {
                (furthest, end) = (Some(session), session.hardened);
            }
        }
        furthest
    }

    fn may_synchronize(&self, node: NodeId) -> bool {
        self.settings.is_synchronous_pair(self.fork.node, node) && !self.bypassed.contains(node)
    }

    fn session(&self, node: NodeId) -> Option<&Session> {
        self.sessions.iter().find(|session| session.node == node)
    }

    fn observe(&self, event: ReplicaEvent, cx: &mut Context<'_>) {
        cx.out.push(SqlOutput::Observe(self.resource, event));
    }
}

/// Returns `value * numerator / denominator`, rounded down and at most [`u64::MAX`].
fn scale(value: u64, numerator: u64, denominator: u64) -> u64 {
    let exact = u128::from(value) * u128::from(numerator) / u128::from(denominator);
    exact.try_into().unwrap_or(u64::MAX)
}
