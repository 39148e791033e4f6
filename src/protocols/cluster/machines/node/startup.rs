//! How a node enters a cluster by joining or forming it.

use super::{Phase, Service};
use crate::machines::config::Witness;
use crate::machines::context::Context;
use crate::machines::database::Database;
use crate::machines::election::WAIT_FOR_VOTERS;
use crate::machines::io::{ClusterObservation, HaltReason};
use crate::machines::votes::{Partition, Verdict};
use crate::machines::wire::{NodeId, NodeSet, Snapshot, Wire};
use winstorm_registry::HiveFile;

/// The number of attempts to join or form a cluster before the service stops with event 1009.
///
/// In each attempt, the node first tries to join a cluster and then to form one.
///
/// A starting node that loses the arbitration for the quorum tries to join the winner. The real
/// behaviour in this case is not published.
const START_TRIES: u32 = 3;

impl Service {
    /// Starts forming a cluster, because no sponsor was found.
    pub(super) fn form(&mut self, cx: &mut Context<'_>) {
        if self.phase != Phase::Joining {
            return;
        }
        if !self.database.nodes().contains(cx.me) {
            return self.halt(HaltReason::Evicted, cx);
        }
        if self.switches.fix_quorum {
            self.phase = Phase::Forming;
            return self.formed(0, &self.database.snapshot(), cx);
        }
        self.phase = Phase::Arbitrating;
        let votes = self.membership.votes();
        let alone = NodeSet::only(cx.me);
        match votes.decide(Partition::starting(alone)) {
            Verdict::Continues => self.arbitrated(true, cx),
            Verdict::Arbitrates => self.quorum.arbitrate(alone, 0, &mut self.disks, cx),
            Verdict::Stops if votes.voters.contains(cx.me) => self.election.stand(votes, cx),
            Verdict::Stops => self.arbitrated(false, cx),
        }
    }

    /// Returns `true` if this node, which could not form a cluster, may try to join or form again.
    fn may_try_again(&self, cx: &Context<'_>) -> bool {
        match self.membership.votes().witness {
            Witness::Disk(_) => self.starts < START_TRIES,
            Witness::None | Witness::Voter => cx.now.time.since(cx.started) < WAIT_FOR_VOTERS,
        }
    }

    pub(super) fn arbitrated(&mut self, won: bool, cx: &mut Context<'_>) {
        match self.phase {
            Phase::Arbitrating if won => {
                self.phase = Phase::Forming;
                self.quorum.form(&self.database, &mut self.disks, cx);
            }
            // The winner is now forming a cluster, so try to join it.
            Phase::Arbitrating if self.may_try_again(cx) => {
                self.starts += 1;
                self.phase = Phase::Joining;
                self.membership.join(cx);
            }
            Phase::Arbitrating => self.halt(HaltReason::CannotStart, cx),
            Phase::Member | Phase::Leaving | Phase::ReleasingQuorum => {
                self.membership.arbitrated(won, cx)
            }
            Phase::Stopped | Phase::Joining | Phase::Forming => {}
        }
    }

    /// Completes the forming of a cluster, once this node holds the quorum and the newest database.
    pub(super) fn formed(&mut self, epoch: u64, hive: &HiveFile, cx: &mut Context<'_>) {
        if self.phase != Phase::Forming {
            return;
        }
        self.database = Database::from_snapshot(hive);
        self.load_hive(cx);
        // A node that was evicted while it was down learns so only from the quorum log.
        if !self.database.nodes().contains(cx.me) {
            return self.halt(HaltReason::Evicted, cx);
        }
        self.phase = Phase::Member;

        self.membership.formed(epoch, cx);
        if self.switches.fix_quorum {
            // A cluster without its quorum has only one node (KB 258078).
            self.membership.refuse_joins();
        }
        self.updates.formed(self.database.sequence, cx);
        self.set_quorum_owner(Some(cx.me), cx);
        let members = self.membership.members();
        let epoch = self.membership.epoch();
        self.quorum.members_changed(members, epoch, &self.database, cx);
        cx.observe(ClusterObservation::Formed);
        self.reload(cx);
        self.failover.formed(cx);
    }

    /// Loads the snapshot of the cluster's state that the sponsor sent to this joining node.
    ///
    /// The database takes effect immediately. The quorum owner and the failover state take effect
    /// once this node is a member.
    pub(super) fn load_snapshot(
        &mut self,
        members: NodeSet,
        sequence: u64,
        bytes: &[u8],
        cx: &mut Context<'_>,
    ) {
        if self.phase != Phase::Joining {
            return;
        }
        let loaded = Snapshot::decode(bytes).ok().and_then(|snapshot| {
            let database = Database::load(&snapshot.hive).ok()?;
            self.updates.load(members, &snapshot.updates).ok()?;
            Some((snapshot, database))
        });
        let Some((snapshot, mut database)) = loaded else {
            // The sponsor's database is unusable. Send no answer, so that the join starts over.
            return;
        };
        // A node of a failover cluster could form a second cluster from a copy that it got without being a
        // member, so it takes the database only when it is admitted.
        if cx.config.is_failover_cluster() {
            if !self.database.quorum.tag.is_newer_than(database.quorum.tag) {
                self.snapshot = Some(snapshot);
                self.offered_database = Some(database);
                self.membership.on_snapshot_loaded(sequence, cx);
            }
            return;
        }
        database.sequence = sequence;
        self.database = database;
        // All members must count the same voters.
        self.switches.force_quorum =
            Some(snapshot.forced_voters).filter(|voters| !voters.is_empty());
        self.quorum.start(self.switches);
        self.membership.set_votes(self.database.votes(cx.config, self.switches));
        self.snapshot = Some(snapshot);
        self.load_hive(cx);
        self.membership.on_snapshot_loaded(sequence, cx);
    }

    /// Handles the applied update that makes `node` a member.
    pub(super) fn node_up(&mut self, node: NodeId, cx: &mut Context<'_>) {
        self.membership.admit(node, cx);
        let members = self.membership.members();
        let epoch = self.membership.epoch();
        if !members.contains(node) {
            // A regroup has ended this join in the meantime.
            return self.updates.not_admitted(node, cx);
        }
        if cx.config.is_failover_cluster() {
            return if node == cx.me { self.admitted(cx) } else { self.member_joined(node, cx) };
        }
        if node != cx.me {
            self.quorum.members_changed(members, epoch, &self.database, cx);
            return self.failover.node_up(node, cx);
        }
        let Some(snapshot) = self.snapshot.take() else { return };
        self.phase = Phase::Member;
        cx.observe(ClusterObservation::Joined);
        for absent in &snapshot.absent_nodes {
            self.quorum.nodes_absent(NodeSet::only(absent.node), absent.last_epoch);
        }
        self.set_quorum_owner(snapshot.quorum_owner, cx);
        self.quorum.members_changed(members, epoch, &self.database, cx);
        self.reload(cx);
        self.failover.joined(&snapshot.failover, cx);
    }
}
