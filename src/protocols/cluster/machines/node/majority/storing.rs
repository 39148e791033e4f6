//! The durability of a failover cluster's database, which also holds its registry checkpoints.
//!
//! A member acknowledges an update or a promise only when its own copy is on its disk. While the view needs
//! the vote of a disk witness, the arbiter also writes each change there, because any node that gets the
//! disk may form a cluster from that copy.

use crate::machines::context::{Context, Proposer};
use crate::machines::io::{ClusterObservation, FileResult, HaltReason, Ticket};
use crate::machines::node::Service;
use crate::machines::wire::{
    ClusterError, DbRequest, EpochStep, NodeId, QuorumFileOperation, QuorumFileResult, Update,
    WitnessRecord, WitnessRequest, errors,
};
use winstorm_base::{SimTime, SortedMap};

#[derive(Clone, Debug, Default)]
pub(super) struct Storing {
    /// The number of writes to this node's copy that have not completed.
    writes: u32,
    /// The time at which this node halts unless one of them has completed. Every update waits for every
    /// member, so a stalled disk would otherwise keep the whole cluster from failing over.
    pub write_deadline: Option<SimTime>,
    /// Whether a change is on its way to the disk witness.
    pub awaits_witness: bool,
    deferred: Vec<Deferred>,
    /// The checkpoint files that are read when their barriers have been committed.
    reads: SortedMap<Ticket, String>,
}

/// A message that waits until the database is durable.
#[derive(Copy, Clone, Debug)]
pub(super) enum Deferred {
    Acknowledgment { sender: NodeId, sequence: u64 },
    Step { to: NodeId, step: EpochStep },
}

impl Storing {
    /// Drops the messages of a view that has ended.
    pub(super) fn abandon(&mut self) {
        self.deferred.clear();
        self.awaits_witness = false;
    }
}

impl Service {
    /// Advances the tag for a change that has been applied, and stores the database. `arbiter` is the
    /// result of [`Service::arbiter`] before the change.
    pub(super) fn store_change(&mut self, arbiter: Option<NodeId>, cx: &mut Context<'_>) {
        let tag = &mut self.database.quorum.tag;
        tag.sequence += 1;
        cx.observe(ClusterObservation::TagAdvanced {
            epoch: tag.last_update_epoch,
            changes: tag.sequence,
        });
        if !cx.config.profile.injected_bugs.lazy_database_write {
            self.write_database(cx);
        }
        if arbiter == Some(cx.me) && cx.config.witness_disk().is_some() {
            self.majority.storing.awaits_witness = true;
            self.write_witness(cx);
        }
    }

    /// Stores a change to the hive that has been applied.
    pub(in crate::machines::node) fn store_hive_change(&mut self, cx: &mut Context<'_>) {
        self.store_change(self.arbiter(), cx);
    }

    /// Stores the database, and then sends `message`.
    pub(super) fn store_then(&mut self, message: Deferred, cx: &mut Context<'_>) {
        self.write_database(cx);
        self.majority.storing.deferred.push(message);
    }

    pub(super) fn acknowledge_when_stored(
        &mut self,
        sender: NodeId,
        sequence: u64,
        cx: &mut Context<'_>,
    ) {
        self.majority.storing.deferred.push(Deferred::Acknowledgment { sender, sequence });
        self.send_deferred(cx);
    }

    /// Records that a write of this node's copy has begun.
    pub(in crate::machines::node) fn database_write_began(&mut self, cx: &Context<'_>) {
        let storing = &mut self.majority.storing;
        storing.writes += 1;
        storing.write_deadline.get_or_insert(cx.now.time + cx.config.profile.request_reply_timeout);
    }

    pub(in crate::machines::node) fn database_written(
        &mut self,
        result: &FileResult,
        cx: &mut Context<'_>,
    ) {
        if *result != FileResult::Done {
            return self.halt(HaltReason::DatabaseNotWritten, cx);
        }
        let storing = &mut self.majority.storing;
        storing.writes -= 1;
        storing.write_deadline =
            (storing.writes > 0).then(|| cx.now.time + cx.config.profile.request_reply_timeout);
        self.send_deferred(cx);
    }

    /// Writes the tag to the witness, and to a disk witness also the database.
    pub(super) fn write_witness(&mut self, cx: &mut Context<'_>) {
        let hive =
            if cx.config.witness_disk().is_some() { self.database.save() } else { Vec::new() };
        let record = WitnessRecord { tag: self.database.quorum.tag, hive };
        self.witness.request(WitnessRequest::Store(record), &mut self.disks, cx);
    }

    /// Gives an empty witness a new record, if `barrier` shows that this node's tag is still the cluster's.
    pub(in crate::machines::node) fn repair_witness(
        &mut self,
        barrier: Result<(), ClusterError>,
        cx: &mut Context<'_>,
    ) {
        // Otherwise the next check of the witness starts another attempt.
        if barrier.is_ok() && self.majority.has_quorum() && self.witness.is_in_use() {
            self.write_witness(cx);
        }
    }

    pub(super) fn stored_on_witness(&mut self, cx: &mut Context<'_>) {
        self.majority.storing.awaits_witness = false;
        self.send_deferred(cx);
        self.review_quorum(cx);
    }

    /// Reads or saves a registry checkpoint, in the order of the global updates.
    pub(super) fn access_checkpoint(
        &mut self,
        ticket: Ticket,
        file: String,
        operation: QuorumFileOperation,
        cx: &mut Context<'_>,
    ) {
        let update = match operation {
            // A node that has been cut off may have a save that the others never get, or lack theirs.
            QuorumFileOperation::Read => {
                self.majority.storing.reads.insert(ticket, file);
                Update::Barrier
            }
            QuorumFileOperation::Replace(bytes) | QuorumFileOperation::Overwrite(bytes) => {
                Update::Request(DbRequest::SaveCheckpoint { file, bytes })
            }
            // The update that removed the checkpoint from its list has removed the contents too.
            QuorumFileOperation::Delete => return,
        };
        self.updates.propose(Proposer::CheckpointAccess(ticket), update, cx);
    }

    /// Handles the result of the update that [`Service::access_checkpoint`] has proposed.
    pub(in crate::machines::node) fn checkpoint_accessed(
        &mut self,
        ticket: Ticket,
        result: Result<(), ClusterError>,
        cx: &mut Context<'_>,
    ) {
        let result = match (result, self.majority.storing.reads.remove(&ticket)) {
            (Ok(()), Some(file)) => match self.database.saved_checkpoint(&file) {
                Some(bytes) => QuorumFileResult::Content(bytes.to_vec()),
                None => QuorumFileResult::Missing,
            },
            (Ok(()), None) => QuorumFileResult::Done,
            (Err(errors::DISK_FULL), _) => QuorumFileResult::Full,
            (Err(_), _) => QuorumFileResult::Failed,
        };
        self.checkpoints.file_done(ticket, result, cx);
    }

    fn send_deferred(&mut self, cx: &mut Context<'_>) {
        let storing = &mut self.majority.storing;
        if storing.writes > 0 || storing.awaits_witness {
            return;
        }
        for message in std::mem::take(&mut storing.deferred) {
            match message {
                Deferred::Acknowledgment { sender, sequence } => {
                    self.updates.stored(sender, sequence, cx)
                }
                Deferred::Step { to, step } => self.send_step(to, step, cx),
            }
        }
    }
}
