//! A node's copy of the cluster database, which global updates change, the components read, and the
//! node saves to disk.

use super::Service;
use crate::machines::context::Context;
use crate::machines::database::affects_configuration;
use crate::machines::io::{
    CLUSDB, ClusterObservation, FileLocation, FileOperation, HaltReason, Part, RegistryAction,
    Ticket,
};
use crate::machines::wire::Update;
use winstorm_base::SimDuration;

/// The delay before a database change is written to CLUSDB, the node's own copy of the
/// database.
///
/// Q262832 shows that a background thread does this, but its interval is not published.
const DATABASE_FLUSH: SimDuration = SimDuration::from_secs(5);

/// The ticket of every write to this node's copy of the database.
const TICKET: Ticket = Ticket { part: Part::Database, number: 0 };

impl Service {
    /// Applies a global update. Every member applies the same updates in the same order.
    pub(super) fn apply(&mut self, sequence: u64, update: Update, cx: &mut Context<'_>) {
        self.database.sequence = sequence;
        match update {
            Update::Database(changes) => {
                let reload = changes.iter().any(affects_configuration);
                let properties =
                    if reload { self.database.property_changes(&changes) } else { None };
                let is_structural = reload && properties.is_none();
                let witness =
                    is_structural.then(|| self.database.quorum_settings(cx.config).witness);
                if self.database.apply(&changes).is_err() {
                    return self.halt(HaltReason::UpdateFailed, cx);
                }
                if witness
                    .is_some_and(|old| old != self.database.quorum_settings(cx.config).witness)
                {
                    self.witness_replaced(cx);
                }
                cx.registry(TICKET, RegistryAction::ClusterHive(changes));
                let flush = cx.now.time + DATABASE_FLUSH;
                self.flush.get_or_insert(flush);
                if cx.config.is_failover_cluster() {
                    self.store_hive_change(cx);
                }
                if let Some(properties) = properties {
                    self.failover.load_properties(&properties, &self.database, cx);
                    cx.observe(ClusterObservation::Reloaded(Some(properties.0)));
                } else if reload {
                    self.reload(cx);
                    self.review_quorum(cx);
                }
            }
            Update::Votes(change) => self.apply_votes(*change, cx),
            Update::NodeUp { node, .. } => self.node_up(node, cx),
            Update::NodePaused { node, .. }
            | Update::NodeDrained(node)
            | Update::NodeFailedBack(node)
                if cx.config.is_failover_cluster() =>
            {
                self.failover.apply(&update, cx);
                if let Some(change) = self.database.set_paused(node, self.failover.is_paused(node))
                {
                    self.apply(sequence, Update::Database([change].into()), cx);
                }
            }
            other => self.failover.apply(&other, cx),
        }
    }

    /// Makes the components reread the database.
    pub(super) fn reload(&mut self, cx: &mut Context<'_>) {
        self.observe_settings(cx);
        self.quorum.load(&self.database, cx);
        let votes = self.database.votes(cx.config, self.switches);
        if votes != self.membership.votes() {
            self.membership.set_votes(votes);
            // The next start counts the voters in this file.
            self.write_database(cx);
        }
        let nodes = self.database.nodes();
        for node in cx.config.node_ids().filter(|&node| !nodes.contains(node)) {
            self.membership.evict(node);
        }
        let listed = self.listed_checkpoints();
        let holds_quorum = self.quorum.owner() == Some(cx.me);
        self.failover.load(&self.database, cx);
        self.checkpoints.load(listed, holds_quorum, cx);
        cx.observe(ClusterObservation::Reloaded(None));
        if !nodes.contains(cx.me) {
            self.halt(HaltReason::Evicted, cx);
        }
    }

    /// Replaces `HKLM\Cluster` on this node, and its copy on disk, with the current database.
    pub(super) fn load_hive(&mut self, cx: &mut Context<'_>) {
        cx.registry(TICKET, RegistryAction::LoadClusterHive(self.database.snapshot().into()));
        self.write_database(cx);
    }

    pub(super) fn write_database(&mut self, cx: &mut Context<'_>) {
        self.flush = None;
        if cx.config.is_failover_cluster() {
            self.database_write_began(cx);
        }
        let put = if cx.config.profile.database_atomic {
            FileOperation::ReplaceHive(self.database.snapshot().into())
        } else {
            FileOperation::Overwrite(self.database.save())
        };
        cx.file(TICKET, FileLocation::Own, CLUSDB.into(), put);
    }
}
