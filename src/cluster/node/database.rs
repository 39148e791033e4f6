//! A node's copy of the cluster database, which global updates change, the components read, and the
//! node saves to disk.

use super::NodeService;
use crate::database::affects_configuration;
use crate::step::ClusterContext;
use crate::{
    CLUSDB, ClusterObservation, FileLocation, FileOperation, HaltReason, Part, RegistryAction,
    Ticket, Update,
};

impl NodeService {
    /// Applies a global update. Every member applies the same updates in the same order.
    pub(super) fn apply(&mut self, sequence: u64, update: Update, step: &mut ClusterContext<'_>) {
        self.database.sequence = sequence;
        match update {
            Update::Database(changes) => {
                if self.database.apply(&changes).is_err() {
                    return self.halt(HaltReason::UpdateFailed, step);
                }
                let reload = changes.iter().any(affects_configuration);
                step.cluster_hive(changes);
                let flush = step.now.time + step.config.profile.database_flush;
                self.flush.get_or_insert(flush);
                if reload {
                    self.reload(step);
                }
            }
            Update::NodeUp { node, .. } => self.node_up(node, step),
            other => self.failover.apply(&other, step),
        }
    }

    /// Makes the components reread the database.
    pub(super) fn reload(&mut self, step: &mut ClusterContext<'_>) {
        if let Some(bytes) = self.database.quorum_log_max() {
            self.quorum.set_log_max(bytes);
        }
        let nodes = self.database.nodes();
        for node in step.config.node_ids().filter(|&node| !nodes.contains(node)) {
            self.membership.evict(node);
        }
        let listed = self.listed_checkpoints();
        let holds_quorum = self.quorum.owner() == Some(step.me);
        self.failover.load(&self.database, step);
        self.checkpoints.load(listed, holds_quorum, step);
        step.observe(ClusterObservation::Reloaded);
        if !nodes.contains(step.me) {
            self.halt(HaltReason::Evicted, step);
        }
    }

    /// Replaces `HKLM\Cluster` on this node, and its copy on disk, with the current database.
    pub(super) fn load_hive(&mut self, step: &mut ClusterContext<'_>) {
        let ticket = Ticket { part: Part::Database, number: 0 };
        step.registry(ticket, RegistryAction::LoadClusterHive(self.database.save()));
        self.write_database(step);
    }

    pub(super) fn write_database(&mut self, step: &mut ClusterContext<'_>) {
        self.flush = None;
        let hive = self.database.save();
        let ticket = Ticket { part: Part::Database, number: 0 };
        let put = FileOperation::put(hive, step.config.profile.database_atomic);
        step.file(ticket, FileLocation::Own, CLUSDB.into(), put);
    }
}
