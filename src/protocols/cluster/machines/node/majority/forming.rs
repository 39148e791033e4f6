//! How a node enters a failover cluster, or forms one with other starting nodes.
//!
//! The node with the newest database opens a view without quorum, which the others join as they would
//! join a cluster. A regroup then makes the view count its votes like any other.

use super::Majority;
use crate::machines::context::Context;
use crate::machines::database::Database;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, HaltReason};
use crate::machines::membership::Standing;
use crate::machines::node::{Phase, Service, new_updates};
use crate::machines::wire::{NodeId, NodeSet};
use winstorm_base::{SimDuration, SimTime};

/// How long a forming node waits for the next of the expected nodes. The real value is not published.
const GATHERING_TIMEOUT: SimDuration = SimDuration::from_secs(10);

/// The delay before a node tries again to form a cluster with the witness. The real value is not published.
const WITNESS_RETRY: SimDuration = SimDuration::from_secs(30);

/// The forming node's wait for the others.
#[derive(Copy, Clone, Debug)]
pub(super) struct Gathering {
    expected: NodeSet,
    pub until: SimTime,
}

impl Service {
    /// Prepares a service that has just started for the search for a cluster.
    pub(in crate::machines::node) fn prepare_to_seek(
        &mut self,
        has_database: bool,
        cx: &mut Context<'_>,
    ) {
        // Quorum is forced on each node separately.
        let forced = self.switches.force_quorum.filter(|nodes| nodes.contains(cx.me));
        self.switches.force_quorum = forced.map(|_| NodeSet::only(cx.me));
        if self.switches.prevent_quorum {
            cx.observe(ClusterObservation::QuorumPrevented);
        }
        if !has_database {
            self.majority.lacks_database = true;
            cx.log(ClusterEvent::DatabaseNotOpened);
        }
        self.observe_settings(cx);
        self.publish_quorum_state();
    }

    /// Opens a view for the nodes `expected`.
    pub(super) fn gather(&mut self, expected: NodeSet, cx: &mut Context<'_>) {
        self.phase = Phase::Forming;
        cx.is_forming = true;
        if self.switches.force_quorum.is_some() {
            // The epochs become time stamps, so that this copy beats all others (KB 947713).
            let tag = &mut self.database.quorum.tag;
            tag.next_epoch = cx.now.wall.secs().max(tag.next_epoch + 1);
            tag.last_update_epoch = tag.next_epoch;
            self.database.distrust_replica_records(cx.me, cx.config);
            cx.observe(ClusterObservation::QuorumForced);
        }
        self.membership.formed(0, cx);
        self.updates.formed(self.database.sequence, cx);
        self.failover.await_quorum();
        self.enter_view(cx);
        self.majority.gathering = Some(Gathering { expected, until: cx.now.time });
        self.member_joined(cx.me, cx);
    }

    /// Handles the admission of `node`, which is not this node unless it has opened the view.
    pub(in crate::machines::node) fn member_joined(&mut self, node: NodeId, cx: &mut Context<'_>) {
        self.failover.node_up(node, cx);
        if let Some(gathering) = &mut self.majority.gathering {
            gathering.expected.remove(node);
            let wait = if gathering.expected.is_empty() {
                cx.config.profile.regroup_tick
            } else {
                GATHERING_TIMEOUT
            };
            gathering.until = cx.now.time + wait;
        }
        self.review_quorum(cx);
    }

    /// Takes over the sponsor's state, now that this node has been admitted.
    pub(in crate::machines::node) fn admitted(&mut self, cx: &mut Context<'_>) {
        let Some(snapshot) = self.snapshot.take() else { return };
        let mut database = self.offered_database.take().expect("it is stored with the snapshot");
        database.sequence = self.updates.sequence();
        self.adopt(database);
        self.switches.force_quorum = Some(snapshot.forced_voters).filter(|nodes| !nodes.is_empty());
        self.majority.leader = snapshot.quorum_owner;
        self.membership.quarantine.restore(&snapshot.exits, cx.now.time);
        self.enter_view(cx);

        if snapshot.quorum_owner.is_some() {
            self.majority.standing = Standing::HasQuorum;
            self.become_member(ClusterObservation::Joined, cx);
        } else {
            self.phase = Phase::Forming;
            self.failover.await_quorum();
        }
        self.failover.joined(&snapshot.failover, cx);
        self.review_quorum(cx);
    }

    /// Makes this node a member of a cluster with quorum. `how` says whether it has formed or joined it.
    pub(super) fn become_member(&mut self, how: ClusterObservation, cx: &mut Context<'_>) {
        self.phase = Phase::Member;
        cx.is_forming = false;
        cx.observe(how);
        cx.observe(ClusterObservation::Reloaded(None));
        self.observe_votes(cx);
    }

    /// Leaves a view that cannot become a cluster. Unlike a member, the service keeps running.
    pub(in crate::machines::node) fn forming_failed(
        &mut self,
        reason: HaltReason,
        cx: &mut Context<'_>,
    ) {
        cx.observe(ClusterObservation::FormingFailed(reason));
        if reason == HaltReason::WitnessOutdated {
            cx.log(ClusterEvent::DatabaseOutdated);
        }
        if matches!(reason, HaltReason::WitnessOutdated | HaltReason::WitnessUnavailable) {
            self.majority.witness_retry = cx.now.time + WITNESS_RETRY;
        }
        self.start_over(cx);
    }

    /// Takes the newer database `hive` from a disk witness. Its votes may differ, so the node starts over.
    pub(super) fn start_over_from(&mut self, hive: &[u8], cx: &mut Context<'_>) {
        let Ok(database) = Database::load(hive) else {
            return self.forming_failed(HaltReason::WitnessOutdated, cx);
        };
        self.adopt(database);
        self.start_over(cx);
    }

    fn start_over(&mut self, cx: &mut Context<'_>) {
        cx.observe(ClusterObservation::StartedOver);
        cx.notices.clear();
        self.membership.leave(cx);
        self.witness.set_needed(false, &mut self.disks, cx);
        self.majority.storing.abandon();
        self.majority = Majority {
            witness_retry: self.majority.witness_retry,
            reported_settings: self.majority.reported_settings,
            storing: std::mem::take(&mut self.majority.storing),
            ..Majority::default()
        };
        // Another member may have reached quorum first, and handed a group to this node.
        self.failover.halt(cx);
        self.updates = new_updates(cx);
        self.deferred_snapshot = None;
        self.switches.force_quorum.take_if(|nodes| !nodes.contains(cx.me));
        self.phase = Phase::Joining;
        self.publish_quorum_state();
        self.membership.join(cx);
    }

    fn enter_view(&mut self, cx: &mut Context<'_>) {
        self.majority.lacks_database = false;
        // Without a quorum log, each member sends its own changes.
        self.updates.set_quorum_owner(Some(cx.me), cx);
        self.publish_quorum_state();
        self.load_hive(cx);
        self.reload(cx);
    }

    /// Replaces this node's database with a newer one. The node's own promise still stands.
    fn adopt(&mut self, mut database: Database) {
        let tag = &mut database.quorum.tag;
        tag.next_epoch = tag.next_epoch.max(self.database.quorum.tag.next_epoch);
        self.database = database;
    }
}
