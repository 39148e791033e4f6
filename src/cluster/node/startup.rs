//! How a node enters a cluster by joining or forming it, and how it handles later membership
//! changes.

use super::{NodeService, ServicePhase};
use crate::step::ClusterContext;
use crate::wire::{Snapshot, Wire};
use crate::{ClusterObservation, Database, HaltReason, NodeId, NodeSet};

impl NodeService {
    /// Starts forming a cluster, because no sponsor was found.
    pub(super) fn form(&mut self, step: &mut ClusterContext<'_>) {
        if self.phase != ServicePhase::Joining {
            return;
        }
        if self.switches.fix_quorum {
            let hive = self.database.save();
            let sequence = self.database.sequence;
            self.phase = ServicePhase::Forming;
            return self.formed(0, sequence, &hive, step);
        }
        self.phase = ServicePhase::Arbitrating;
        let disks = &mut self.disks;
        self.quorum.arbitrate((NodeSet::only(step.me), 0), disks, step);
    }

    pub(super) fn arbitrated(&mut self, won: bool, step: &mut ClusterContext<'_>) {
        match self.phase {
            ServicePhase::Arbitrating if won => {
                self.phase = ServicePhase::Forming;
                let (database, disks) = (&self.database, &mut self.disks);
                self.quorum.form(database, disks, step);
            }
            // The winner is now forming a cluster, so try to join it.
            ServicePhase::Arbitrating if self.starts < step.config.profile.start_tries => {
                self.starts += 1;
                self.phase = ServicePhase::Joining;
                self.membership.join(step);
            }
            ServicePhase::Arbitrating => self.halt(HaltReason::CannotStart, step),
            ServicePhase::Member | ServicePhase::Leaving => self.membership.arbitrated(won, step),
            ServicePhase::Stopped | ServicePhase::Joining | ServicePhase::Forming => {}
        }
    }

    /// Completes the forming of a cluster, once this node holds the quorum and the newest database.
    pub(super) fn formed(
        &mut self,
        epoch: u64,
        sequence: u64,
        hive: &[u8],
        step: &mut ClusterContext<'_>,
    ) {
        if self.phase != ServicePhase::Forming {
            return;
        }
        let Ok(database) = Database::load(hive) else {
            return self.halt(HaltReason::CannotStart, step);
        };
        self.phase = ServicePhase::Member;
        self.database = database;
        self.database.sequence = sequence;
        self.load_hive(step);
        let me = Some(step.me);
        self.membership.formed(epoch, step);
        self.updates.formed(sequence, step);
        self.set_quorum_owner(me, step);
        let all = (self.membership.members(), self.membership.epoch());
        self.quorum.members_changed(all, &self.database, step);
        step.observe(ClusterObservation::Formed);
        self.reload(step);
        self.failover.formed(step);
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
        step: &mut ClusterContext<'_>,
    ) {
        if self.phase != ServicePhase::Joining {
            return;
        }
        let loaded = Snapshot::decode(bytes).ok().and_then(|snapshot| {
            let database = Database::load(&snapshot.hive).ok()?;
            self.updates.load(members, &snapshot.updates).ok()?;
            Some((snapshot, database))
        });
        let Some((snapshot, mut database)) = loaded else {
            // The snapshot was corrupted in transit. Send no answer, so that the join starts over.
            return;
        };
        database.sequence = sequence;
        self.database = database;
        self.snapshot = Some(snapshot);
        self.load_hive(step);
        self.membership.on_snapshot_loaded(sequence, step);
    }

    /// Handles the applied update that makes `node` a member.
    pub(super) fn node_up(&mut self, node: NodeId, step: &mut ClusterContext<'_>) {
        self.membership.admit(node, step);
        let members = self.membership.members();
        let all = (members, self.membership.epoch());
        if !members.contains(node) {
            // A regroup has ended this join in the meantime.
            return;
        }
        if node != step.me {
            self.quorum.members_changed(all, &self.database, step);
            return self.failover.node_up(node, step);
        }
        let Some(snapshot) = self.snapshot.take() else { return };
        self.phase = ServicePhase::Member;
        step.observe(ClusterObservation::Joined);
        self.set_quorum_owner(snapshot.quorum_owner, step);
        self.quorum.members_changed(all, &self.database, step);
        self.reload(step);
        self.failover.joined(&snapshot.failover, step);
    }

    pub(super) fn members_changed(
        &mut self,
        (members, epoch): (NodeSet, u64),
        left: NodeSet,
        quorum_owner: Option<NodeId>,
        step: &mut ClusterContext<'_>,
    ) {
        self.set_quorum_owner(quorum_owner, step);
        let all = (members, epoch);
        self.quorum.members_changed(all, &self.database, step);
        self.failover.members_changed(members, left, quorum_owner, step);
        self.quorum_follows_its_group(quorum_owner, step);
    }
}
