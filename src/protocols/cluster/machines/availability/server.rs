//! One SQL Server: its replicas, its connections to the partners, and its lease and health reports.
//!
//! All groups share one tick and one connection to each partner, so the number of events does not grow with
//! the number of groups.

use super::io::{ClusterCall, Disconnection, PrimaryFailure, ResourceReport, SqlOutput};
use super::log::Log;
use super::primary::{Context, Phase, Primary, TICK};
use crate::machines::wire::{
    Fork, NodeId, NodeSet, ReplicaBatch, ReplicaReplies, ReplicaReply, ReplicaRequest, ResourceId,
};
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};

/// The SQL Server of one node. The value outlives the process, because it holds the logs.
#[derive(Clone, Debug)]
pub(crate) struct SqlServer {
    me: NodeId,
    /// The time at which the process started, if it runs.
    started_at: Option<SimTime>,
    /// The time at which the node became a member, if it is one.
    joined_at: Option<SimTime>,
    is_hung: bool,
    primaries: SortedMap<ResourceId, Primary>,
    secondaries: SortedMap<ResourceId, Secondary>,
    links: SortedMap<NodeId, Link>,
    next_tick: SimTime,
    /// The time of the next review of all primaries. No lease ends before it.
    deadline: SimTime,
    /// The primaries that have work before `deadline`, by the time of that work.
    early_reviews: SortedSet<(SimTime, ResourceId)>,
    last_report: SimTime,
    /// The time at which the health report in preparation will be complete.
    next_report: Option<SimTime>,
}

#[derive(Clone, Debug, Default)]
struct Secondary {
    log: Log,
    /// The primary with which a session is open.
    source: Option<NodeId>,
}

/// The connection to a partner.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Link {
    Idle,
    /// The handshake or a batch has been unanswered since this time.
    Waiting(SimTime),
}

impl SqlServer {
    /// Creates a server that is stopped, and has `logs` on its disk.
    pub(crate) fn new(me: NodeId, logs: SortedMap<ResourceId, Log>) -> SqlServer {
        SqlServer {
            me,
            started_at: None,
            joined_at: None,
            is_hung: false,
            primaries: SortedMap::new(),
            secondaries: logs
                .into_iter()
                .map(|(id, log)| (id, Secondary { log, source: None }))
                .collect(),
            links: SortedMap::new(),
            next_tick: SimTime::ZERO,
            deadline: SimTime::ZERO,
            early_reviews: SortedSet::new(),
            last_report: SimTime::ZERO,
            next_report: None,
        }
    }

    pub(crate) fn runs(&self) -> bool {
        self.started_at.is_some()
    }

    pub(crate) fn is_hung(&self) -> bool {
        self.is_hung
    }

    pub(crate) fn primary(&self, resource: ResourceId) -> Option<&Primary> {
        self.primaries.get(&resource)
    }

    /// Returns the log of the replica of `resource`, unless that replica has never been used.
    pub(crate) fn log(&self, resource: ResourceId) -> Option<&Log> {
        let of_primary = self.primary(resource).map(|primary| &primary.log);
        of_primary.or_else(|| Some(&self.secondaries.get(&resource)?.log))
    }

    /// Returns a copy of the logs of all replicas.
    pub(crate) fn logs(&self) -> SortedMap<ResourceId, Log> {
        let ids = self.primaries.keys().chain(self.secondaries.keys());
        ids.filter_map(|&id| Some((id, self.log(id)?.clone()))).collect()
    }

    pub(crate) fn start(&mut self, now: SimTime) {
        self.started_at.get_or_insert(now);
    }

    /// Ends the process.
    pub(crate) fn stop(&mut self, cx: &mut Context<'_>) {
        self.fail(PrimaryFailure::ServiceDown, |_| true, cx);
        *self = SqlServer { joined_at: self.joined_at, ..SqlServer::new(self.me, self.logs()) };
    }

    /// Hangs or resumes the process. The caller must hold back what arrives from the network during a hang.
    pub(crate) fn hang(&mut self, is_hung: bool, cx: &mut Context<'_>) {
        self.is_hung = is_hung;
        self.deadline = cx.now;
        if is_hung {
            for primary in self.primaries.values_mut() {
                primary.stall(self.me, SimDuration::ZERO, cx);
            }
        }
    }

    pub(crate) fn on_call(&mut self, call: ClusterCall, cx: &mut Context<'_>) {
        match call {
            ClusterCall::Promote { resource, .. } if !self.runs() => {
                cx.out.push(SqlOutput::Report(
                    resource,
                    ResourceReport::Failed(PrimaryFailure::ServiceDown),
                ));
            }
            ClusterCall::Promote { resource, replicas, settings, token } => {
                self.demote(resource, cx);
                let log = self.secondaries.remove(&resource).unwrap_or_default().log;
                let fork = Fork { created: token, node: self.me, start: log.end };
                let mut primary = Primary::new(resource, fork, log, replicas, settings, cx);
                if !self.is_hung {
                    primary.review(cx);
                }
                if self.primaries.is_empty() {
                    (self.next_tick, self.deadline) = (cx.now, cx.now);
                }
                self.deadline = self.deadline.min(primary.lease_expires);
                self.early_reviews.extend(primary.next_review(cx.now, self.deadline));
                self.primaries.insert(resource, primary);
            }
            ClusterCall::Demote(resource) => self.demote(resource, cx),
            ClusterCall::Stored { resource, is_committed } => {
                if let Some(primary) = self.primaries.get_mut(&resource) {
                    // A hung server misses the answer, and so asks again later.
                    primary.stored(is_committed && !self.is_hung, cx);
                }
            }
            ClusterCall::Members(members) => {
                self.joined_at =
                    members.contains(self.me).then(|| self.joined_at.unwrap_or(cx.now));
                self.deadline = cx.now;
            }
        }
    }

    /// Handles the completion of [`SqlOutput::Connect`].
    pub(crate) fn on_connected(&mut self, peer: NodeId, cx: &mut Context<'_>) {
        self.send(peer, cx);
    }

    /// Handles the failure of the connection to `peer`.
    pub(crate) fn on_closed(&mut self, peer: NodeId, why: Disconnection, cx: &mut Context<'_>) {
        self.links.remove(&peer);
        for primary in self.primaries.values_mut() {
            primary.on_closed(peer, why, cx);
        }
    }

    pub(crate) fn on_replies(
        &mut self,
        peer: NodeId,
        replies: ReplicaReplies,
        cx: &mut Context<'_>,
    ) {
        self.links.insert(peer, Link::Idle);
        let mut has_opened = false;
        for (resource, reply) in replies {
            if let Some(primary) = self.primaries.get_mut(&resource) {
                has_opened |= primary.on_reply(peer, reply, cx);
            }
        }
        // Waiting for the next tick would waste a second of the link, which is many seconds of a slow log.
        if has_opened {
            self.send(peer, cx);
        }
    }

    /// Handles the requests of a partner, and returns the replies.
    pub(crate) fn on_batch(&mut self, batch: ReplicaBatch, cx: &Context<'_>) -> ReplicaReplies {
        let requests = batch.requests.into_iter();
        requests
            .map(|(resource, request)| {
                (resource, self.on_request(resource, batch.from, request, cx))
            })
            .collect()
    }

    /// Records that the report for [`SqlOutput::Diagnose`] will be complete at the time `at`.
    pub(crate) fn expect_report(&mut self, at: SimTime) {
        self.next_report = Some(at);
    }

    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        let early = self.early_reviews.first().map_or(SimTime::MAX, |&(at, _)| at);
        (!self.primaries.is_empty()).then_some(self.deadline.min(early))
    }

    pub(crate) fn on_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now;
        if now < self.deadline && !self.is_hung {
            return self.review_due(cx);
        }
        self.early_reviews.clear();
        // If it is this process that hangs, the real resource DLL notices the end of the lease.
        self.fail(PrimaryFailure::LeaseExpired, |primary| primary.lease_expires <= now, cx);
        if self.is_hung {
            let ends = self.primaries.values().map(|primary| primary.lease_expires);
            self.deadline = ends.min().unwrap_or(SimTime::MAX);
            return;
        }

        let is_tick = self.next_tick <= now;
        let renews_leases = is_tick && cx.env.is_cluster_awake();
        if is_tick {
            self.next_tick = now + TICK;
        }
        if renews_leases {
            self.check_health(cx);
        }
        self.deadline = self.next_tick;
        for (&resource, primary) in self.primaries.iter_mut() {
            if renews_leases {
                primary.lease_expires = now + primary.settings.lease(cx.profile);
            }
            if is_tick {
                primary.write(cx);
                primary.has_writers = cx.env.has_writers(resource);
            }
            primary.review(cx);
            self.deadline = self.deadline.min(primary.lease_expires);
            self.early_reviews.extend(primary.next_review(now, self.deadline));
        }
        if is_tick {
            self.serve_links(cx);
        }
    }

    /// Reviews only the primaries whose time has come. Groups start at different times, so a review of all
    /// for each of them would take quadratic time.
    fn review_due(&mut self, cx: &mut Context<'_>) {
        while let Some(&(at, resource)) = self.early_reviews.first()
            && at <= cx.now
        {
            self.early_reviews.pop_first();
            if let Some(primary) = self.primaries.get_mut(&resource) {
                primary.review(cx);
                self.early_reviews.extend(primary.next_review(cx.now, self.deadline));
            }
        }
    }

    fn on_request(
        &mut self,
        resource: ResourceId,
        from: NodeId,
        request: ReplicaRequest,
        cx: &Context<'_>,
    ) -> ReplicaReply {
        let Some((started, joined)) = self.started_at.zip(self.joined_at) else {
            return ReplicaReply::Refused;
        };
        match request {
            // A replica that has been promoted is no secondary, so a former primary can commit nothing more.
            ReplicaRequest::Append(end) => match self.secondaries.get_mut(&resource) {
                Some(secondary) if secondary.source == Some(from) => {
                    secondary.log.end = end;
                    ReplicaReply::Hardened(end)
                }
                _ => ReplicaReply::Refused,
            },
            ReplicaRequest::Open(forks) => {
                // Only the recorded primary may make a replica discard a part of its log.
                let group =
                    cx.env.group(resource).filter(|group| group.record.primary == Some(from));
                let Some(group) = group.filter(|_| !self.primaries.contains_key(&resource)) else {
                    return ReplicaReply::Refused;
                };
                if cx.now < started.max(joined) + group.synchronizes_in {
                    return ReplicaReply::Recovering;
                }
                let secondary = self.secondaries.entry(resource).or_default();
                secondary.source = Some(from);
                secondary.log.follow(forks);
                ReplicaReply::Hardened(secondary.log.end)
            }
        }
    }

    /// Fails the primaries that have gone without a health report for too long, and asks for the next.
    fn check_health(&mut self, cx: &mut Context<'_>) {
        let now = cx.now;
        if let Some(at) = self.next_report.take_if(|at| *at <= now) {
            self.last_report = at;
        }
        let last_report = self.last_report;
        let silence = |primary: &Primary| match primary.phase {
            Phase::Serving(since) => now.since(since.max(last_report)),
            Phase::Proposed | Phase::Starting => SimDuration::ZERO,
        };
        let is_overdue =
            |primary: &Primary| silence(primary) >= primary.settings.health_check_timeout;
        self.fail(PrimaryFailure::HealthCheckTimedOut, is_overdue, cx);
        // A report is due every third of the timeout.
        let is_due =
            |primary: &Primary| silence(primary) * 3 >= primary.settings.health_check_timeout;
        if self.next_report.is_none() && self.primaries.values().any(is_due) {
            cx.out.push(SqlOutput::Diagnose);
        }
    }

    /// Sends the log to each partner that is ready for it, and replaces the connections that are dead.
    fn serve_links(&mut self, cx: &mut Context<'_>) {
        let mut partners = NodeSet::EMPTY;
        let mut patience = SimDuration::ZERO;
        for primary in self.primaries.values() {
            partners = partners.union(primary.partners());
            patience = patience.max(primary.settings.session_timeout);
        }
        for peer in partners.iter() {
            let is_member = cx.members.contains(peer);
            match self.links.get(&peer) {
                Some(Link::Idle) if is_member => self.send(peer, cx),
                Some(&Link::Waiting(since)) if is_member && cx.now < since + patience => {}
                Some(_) => {
                    cx.out.push(SqlOutput::Abort(peer));
                    self.on_closed(peer, Disconnection::TimedOut, cx);
                }
                None => {}
            }
            if is_member && !self.links.contains_key(&peer) {
                self.links.insert(peer, Link::Waiting(cx.now));
                cx.out.push(SqlOutput::Connect(peer));
            }
        }
    }

    fn send(&mut self, peer: NodeId, cx: &mut Context<'_>) {
        let mut requests = Vec::with_capacity(self.primaries.len());
        for (&resource, primary) in self.primaries.iter_mut() {
            requests.extend(primary.request_for(peer, cx).map(|request| (resource, request)));
        }
        self.links.insert(peer, Link::Waiting(cx.now));
        cx.out.push(SqlOutput::Send(peer, ReplicaBatch { from: self.me, requests }));
    }

    /// Ends the primaries that `has_failed` selects, and reports that to the cluster service.
    fn fail(
        &mut self,
        why: PrimaryFailure,
        has_failed: impl Fn(&Primary) -> bool,
        cx: &mut Context<'_>,
    ) {
        let failed = self.primaries.iter().filter(|(_, primary)| has_failed(primary));
        for resource in Vec::from_iter(failed.map(|(&resource, _)| resource)) {
            self.demote(resource, cx);
            cx.out.push(SqlOutput::Report(resource, ResourceReport::Failed(why)));
        }
    }

    fn demote(&mut self, resource: ResourceId, cx: &mut Context<'_>) {
        let Some(primary) = self.primaries.remove(&resource) else { return };
        self.secondaries.insert(resource, Secondary { log: primary.end(cx), source: None });
        if self.primaries.is_empty() {
            cx.out.extend(std::mem::take(&mut self.links).into_keys().map(SqlOutput::Abort));
        }
    }
}
