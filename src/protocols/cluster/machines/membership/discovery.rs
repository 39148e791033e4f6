//! How a starting node of a failover cluster finds a cluster to join, or the nodes to form one with.
//!
//! Starting nodes tell each other their paxos tags. A node joins a view once all its members admit it.
//! If it hears of none, the node with the newest database forms one, provided that the nodes around it
//! have enough of the *last* votes in that database. Otherwise the service keeps running and waits.
//!
//! Safety does not depend on this choice. Two nodes may both begin to form, and only one gets quorum.
//! It does depend on keeping a node that has lost its database out of every view without quorum: that node
//! may be the only one here to have voted for another cluster.

use super::join::JoinPhase;
use super::routes::RouteId;
use super::{Membership, Mode};
use crate::machines::context::{Context, Notice};
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, HaltReason, StartSwitches};
use crate::machines::votes::Verdict;
use crate::machines::wire::{
    ClusterBody, ClusterHeader, NodeId, NodeSet, Packet, QuorumRecord, Seeker, ViewStatus, errors,
};
use std::cmp::Reverse;
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// The shortest time from the start of the service to its join; 1.4 to 4 s were seen.
const JOIN_DELAY: SimDuration = SimDuration::from_millis(1400);

/// The interval at which a joining node probes the other nodes for a cluster.
///
/// The real value is not published.
pub(super) const JOIN_PROBE: SimDuration = SimDuration::from_secs(1);

/// The number of probe intervals for which the last message of a node counts.
const MEMORY: u64 = 4;

/// The progress of a view of a failover cluster towards quorum.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Standing {
    /// The nodes that want to form a cluster are joining each other.
    #[default]
    Gathering,
    /// The members have changed, and it is open whether they have quorum.
    Undecided,
    HasQuorum,
}

/// The state that the membership of a failover cluster needs from the rest of the service.
#[derive(Copy, Clone, Debug, Default)]
pub(crate) struct QuorumState {
    pub record: QuorumRecord,
    pub standing: Standing,
    pub switches: StartSwitches,
    /// The time before which the node does not try again to form a cluster with the witness.
    pub witness_retry: SimTime,
    /// See [`Seeker::lacks_database`].
    pub lacks_database: bool,
}

/// The messages that a starting node has recently received.
#[derive(Clone, Debug, Default)]
pub(super) struct Discovery {
    seekers: SortedMap<NodeId, Received<Seeker>>,
    views: SortedMap<NodeId, Received<ViewStatus>>,
    /// The obstacle that was last logged.
    obstacle: Option<Obstacle>,
}

#[derive(Copy, Clone, Debug)]
struct Received<T> {
    at: SimTime,
    incarnation: u64,
    route: RouteId,
    message: T,
}

#[derive(Copy, Clone, PartialEq, Debug)]
enum Obstacle {
    UnreachableMembers,
    /// These starting nodes have too few votes.
    TooFewVotes(NodeSet),
}

impl Membership {
    pub(crate) fn set_quorum_state(&mut self, state: QuorumState) {
        self.quorum = state;
    }

    /// Tells the other nodes about this one. If it `has_waited` for their answers, it may form instead.
    pub(super) fn seek_cluster(&mut self, has_waited: bool, cx: &mut Context<'_>) {
        let now = cx.now.time;
        let memory = JOIN_PROBE * MEMORY;
        self.discovery.seekers.retain(|_, heard| now.since(heard.at) < memory);
        self.discovery.views.retain(|_, heard| now.since(heard.at) < memory);

        let QuorumState { record, switches, witness_retry, lacks_database, .. } = self.quorum;
        let is_forced = switches.force_quorum.is_some();
        let supporters = self.supporters(cx.me);
        let verdict = if is_forced { Verdict::Continues } else { record.votes.decide(supporters) };
        let could_have_quorum =
            verdict == Verdict::Continues || verdict == Verdict::Arbitrates && now >= witness_retry;
        let hears_cluster = !self.discovery.views.is_empty();
        let is_quarantined = self.quarantine.contains(cx.me, now);
        let has_vote = !lacks_database && !is_quarantined;
        let may_form = !switches.prevent_quorum && (is_forced || has_vote);
        // The others count on the vote of a node that hears them.
        let heard = self.discovery.seekers.keys().copied().filter(|_| has_vote || is_forced);
        let own = Seeker {
            tag: record.tag,
            hears: heard.collect(),
            is_candidate: could_have_quorum && !hears_cluster && may_form,
            is_forced,
            clears_quarantine: switches.clear_quarantine,
            lacks_database,
        };

        if has_waited && !self.is_outranked(cx.me, &own) {
            if own.is_candidate {
                self.reset();
                return cx.notice(Notice::Gather { expected: supporters });
            } else if self.misses_members(cx.me) {
                self.report(Obstacle::UnreachableMembers, cx);
            } else if !hears_cluster && has_vote && verdict == Verdict::Stops {
                self.report(Obstacle::TooFewVotes(supporters), cx);
            }
        }
        for node in cx.config.node_ids() {
            self.send_everywhere(node, ClusterBody::Seek(own), cx);
        }
    }

    /// Returns this node and the seekers that hear it and would accept its database.
    fn supporters(&self, me: NodeId) -> NodeSet {
        let is_forced = self.quorum.switches.force_quorum.is_some();
        let mut supporters = NodeSet::only(me);
        for (&node, Received { message: other, .. }) in &self.discovery.seekers {
            let accepts_database = is_forced || !other.tag.is_newer_than(self.quorum.record.tag);
            if other.hears.contains(me) && accepts_database {
                supporters.insert(node);
            }
        }
        supporters
    }

    /// Returns `true` if a candidate of a higher rank hears this node.
    fn is_outranked(&self, me: NodeId, own: &Seeker) -> bool {
        self.discovery.seekers.iter().any(|(&node, Received { message: other, .. })| {
            other.is_candidate && other.hears.contains(me) && rank(node, other) > rank(me, own)
        })
    }

    /// Handles the message of a starting node.
    pub(super) fn on_seek(
        &mut self,
        header: &ClusterHeader,
        route: RouteId,
        seeker: Seeker,
        cx: &mut Context<'_>,
    ) {
        let node = NodeId(header.from);
        let now = cx.now.time;
        if self.mode != Mode::Member {
            self.discovery.views.remove(&node);
            let heard =
                Received { at: now, incarnation: header.incarnation, route, message: seeker };
            self.discovery.seekers.insert(node, heard);
            return;
        }
        if self.evicted.contains(node) {
            return self.refuse(header, errors::NODE_NOT_FOUND, cx);
        }
        self.detect_restart(header, cx);
        // A node that joins gives up its forced quorum, so it must not hear of a view that may never get any.
        if seeker.is_forced && cx.is_forming && self.quorum.switches.force_quorum.is_none() {
            return;
        }
        let tag = self.quorum.record.tag;
        if self.is_settled() && seeker.tag.is_newer_than(tag) {
            return self.halt(HaltReason::NewerDatabase, cx);
        }

        if seeker.clears_quarantine {
            self.quarantine.clear(node);
        }
        let quarantine_ns = self.quarantine.remaining(node, now).nanos();
        let admits = !self.is_busy(node, header.incarnation, cx)
            && quarantine_ns == 0
            && !seeker.tag.is_newer_than(tag)
            && (self.is_settled() || !seeker.lacks_database);
        let body =
            ClusterBody::View(ViewStatus { tag, members: self.members, admits, quarantine_ns });
        self.send_packet(route, &Packet { header: self.reply_header(header), body }, cx);
    }

    /// Handles a member's answer to this starting node, or the announcement of another cluster.
    pub(super) fn on_view(
        &mut self,
        header: &ClusterHeader,
        route: RouteId,
        view: ViewStatus,
        cx: &mut Context<'_>,
    ) {
        let node = NodeId(header.from);
        if self.mode == Mode::Member {
            let own = (self.quorum.record.tag.last_update_epoch, self.members.lowest());
            let is_newer = (view.tag.last_update_epoch, view.members.lowest()) > own;
            // A node that has dropped this one cannot connect while this one holds the old connection.
            if is_newer && self.is_settled() && view.members.intersection(self.members).is_empty() {
                self.halt(HaltReason::NewerCluster, cx);
            }
            return;
        }
        let is_seeking =
            self.joining.as_ref().is_some_and(|joining| joining.phase == JoinPhase::Seeking);
        if !is_seeking || header.to_incarnation != self.incarnation {
            return;
        }

        if view.quarantine_ns > 0 {
            self.quarantine
                .insert(cx.me, cx.now.time + SimDuration::from_nanos(view.quarantine_ns));
        }
        self.discovery.seekers.remove(&node);
        let views = &mut self.discovery.views;
        views.insert(
            node,
            Received { at: cx.now.time, incarnation: header.incarnation, route, message: view },
        );
        let admits = |member| views.get(&member).is_some_and(|heard| heard.message.admits);
        // With one sponsor for all, nodes that start together cannot block each other's joins.
        if cx.now.time >= cx.started + JOIN_DELAY
            && !self.quarantine.contains(cx.me, cx.now.time)
            && view.members.iter().all(admits)
            && let Some(sponsor) = view.members.lowest()
        {
            let Received { incarnation, route, .. } = views[&sponsor];
            self.ask(sponsor, incarnation, route, cx);
        }
    }

    /// Tells the `absent` nodes about this cluster, in case they are running one of their own.
    pub(crate) fn announce_view(&self, absent: NodeSet, cx: &mut Context<'_>) {
        let status = ViewStatus {
            tag: self.quorum.record.tag,
            members: self.members,
            admits: false,
            quarantine_ns: 0,
        };
        for node in absent.iter().filter(|&node| !self.is_peer(node)) {
            self.send_everywhere(node, ClusterBody::View(status), cx);
        }
    }

    fn is_settled(&self) -> bool {
        self.quorum.standing == Standing::HasQuorum && self.regroup.is_none()
    }

    /// Returns `true` if a member would admit the node `me`, but another member is not heard.
    fn misses_members(&self, me: NodeId) -> bool {
        let heard: NodeSet = self.discovery.views.keys().copied().collect();
        let mut views = self.discovery.views.values().map(|view| view.message);
        views.any(|view| view.admits && !heard.is_superset(view.members.except(me)))
    }

    /// Logs why this node is waiting, unless the reason is unchanged.
    fn report(&mut self, obstacle: Obstacle, cx: &mut Context<'_>) {
        if self.discovery.obstacle.replace(obstacle) == Some(obstacle) {
            return;
        }
        match obstacle {
            Obstacle::UnreachableMembers => cx.log(ClusterEvent::JoinNoHeartbeats),
            Obstacle::TooFewVotes(nodes) => {
                let weights = self.quorum.record.votes.binding(nodes);
                cx.observe(ClusterObservation::VotesCounted { nodes, weights });
                cx.log(ClusterEvent::TooFewVotesToStart);
            }
        }
    }
}

/// Returns the order in which candidates form the cluster; the greatest goes first.
fn rank(node: NodeId, seeker: &Seeker) -> impl Ord + use<> {
    (seeker.is_forced, seeker.tag.recency(), Reverse(node))
}
