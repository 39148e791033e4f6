//! Registry checkpoints, which make the keys of a cluster-unaware program follow its resource
//! between nodes (Q174070).
//!
//! | event | effect |
//! | --- | --- |
//! | a key is added to a resource's list | its subtree is saved |
//! | the resource goes online | its keys are overwritten with the saved subtrees before it starts |
//! | the resource is taken offline | every key in its list is saved |
//! | something below a key changes while the resource is online | the whole subtree is saved |
//!
//! The list is stored in the cluster database (`Resources\{GUID}\RegSync`). The saved subtrees are
//! files on the quorum resource, one per key, such as `MSCS\{GUID}\00000001.CPT`. Only the node
//! that owns a resource watches, saves and restores its keys; nothing is sent to other nodes. Edits
//! made while the resource is offline are lost when it goes online, and writes since the last
//! completed save are lost in a crash.
//!
//! A registry watch fires once. It is re-armed *before* the subtree is read, so that a change
//! during the save fires it again. It is first armed before the resource starts, so that writes
//! during startup are saved too. A restore does not count as a change.
//!
//! If a key cannot be restored (it is held open, the service account lacks access, or the file is
//! unreadable), it keeps its contents, event 1024 is logged, and the resource starts anyway
//! (Q316772, Q192493). The next save then overwrites the good file with those contents. If the file
//! is missing, nothing is restored.
//!
//! A failover cluster stops saving a key that is deleted while it is watched, even if the key is created
//! again. Nothing is logged, and saving resumes with the next restore (`deleted_key_ends_saving`).
//!
//! Each checkpoint has a slot, which runs one operation at a time:
//!
//! ```text
//! restore:  Idle ─▶ Reading (file) ────▶ Restoring (registry) ─▶ Idle
//! save:     Idle ─▶ Saving (registry) ─▶ Writing (file) ───────▶ Idle
//! ```
//!
//! A reply counts only if it has the slot's latest ticket and fits the slot's activity. Whatever
//! makes a slot idle or removes it must end with `complete_wait`, or the resource waits forever.

use super::checkpoint_slots::{Activity, ListedCheckpoint, Slot, Slots};
use super::context::{Context, Notice, Proposer};
use super::events::ClusterEvent;
use super::io::{ClusterObservation, Part, RegistryAction, RegistryReply, SaveCause, Ticket};
use super::wire::{
    ClusterError, DbRequest, QuorumFileOperation, QuorumFileResult, ResourceId, Update, errors,
};
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, hash_bytes};
use winstorm_registry::RegistryError;

/// The retry interval for a save that failed while the resource is online. Retries continue until
/// the write succeeds. The real value is not published.
pub(crate) const RETRY: SimDuration = SimDuration::from_secs(60);
/// The bit that is set in a request's ticket number if the request is a registry watch. The
/// remaining bits then hold the index of the watched checkpoint in `Checkpoints::slots`.
const WATCH: u32 = 1 << 31;

/// A write of a checkpoint file that nothing waits for any more, but that may still complete.
#[derive(Clone, Debug)]
struct AbandonedWrite {
    resource: ResourceId,
    number: u32,
    digest: u64,
    /// The requester that added the checkpoint, if this is its first save.
    asker: Option<Proposer>,
}

/// A key that is being added to a resource's checkpoint list.
#[derive(Clone, Debug)]
struct PendingAdd {
    asker: Proposer,
    listed: ListedCheckpoint,
}

/// The registry checkpoints of one node.
#[derive(Clone, Debug, Default)]
pub(super) struct Checkpoints {
    slots: Slots,
    /// The resources that are starting or running on this node, whose keys are therefore watched.
    active: SortedSet<ResourceId>,
    /// The notice to raise for each resource once all its keys have been restored or saved.
    waits: SortedMap<ResourceId, Notice>,
    /// The keys that are being added, by the ticket number of their first read.
    adding: SortedMap<u32, PendingAdd>,
    /// The abandoned writes, by ticket number.
    abandoned_writes: SortedMap<u32, AbandonedWrite>,
    /// The files of the checkpoints that were removed last.
    removed_files: Vec<String>,
    /// The latest ticket number, in which the bit [`WATCH`] is never set.
    last_ticket: u32,
}

impl Checkpoints {
    /// Deletes the files of the last removal again. A node that has left may have saved one of them
    /// before the removal reached it.
    pub(crate) fn repeat_deletions(&mut self, cx: &mut Context<'_>) {
        for path in self.removed_files.clone() {
            let operation = QuorumFileOperation::Delete;
            cx.notice(Notice::QuorumFile { ticket: ticket(self.next_number()), path, operation });
        }
    }

    /// Updates this node's checkpoints to match `listed`, the list in the cluster database.
    ///
    /// The file of a removed checkpoint is deleted if this node holds the quorum or has saved that
    /// checkpoint. The second case is needed because the saving node may be the last to learn of
    /// the removal.
    pub(crate) fn load(
        &mut self,
        listed: Vec<ListedCheckpoint>,
        holds_quorum: bool,
        cx: &mut Context<'_>,
    ) {
        let mut removed_files = Vec::new();
        for index in self.slots.absent_from(&listed) {
            let slot = self.slot(index);
            removed_files.push(slot.listed.file.clone());
            let has_saved = slot.has_saved;
            self.unwatch(index, cx);
            if holds_quorum || has_saved {
                self.file(index, QuorumFileOperation::Delete, cx);
            }
            if let Some(asker) = self.slots.remove(index).asker {
                answer(asker, Err(errors::FILE_NOT_FOUND), cx);
            }
        }
        if !removed_files.is_empty() {
            self.removed_files = removed_files;
        }
        self.removed_files.retain(|file| listed.iter().all(|checkpoint| checkpoint.file != *file));
        self.slots.add_missing(listed);
        for resource in Vec::from_iter(self.waits.keys().copied()) {
            self.complete_wait(resource, cx);
        }
    }

    /// Returns the ticket for a new operation on the checkpoint at `index`.
    fn new_ticket(&mut self, index: usize) -> Ticket {
        let number = self.next_number();
        self.slots.set_ticket(index, number);
        ticket(number)
    }

    fn slot(&mut self, index: usize) -> &mut Slot {
        self.slots.at(index)
    }

    /// Restores the resource's registry keys from their checkpoint files. Queues a
    /// `Notice::Restored` once every key has been processed.
    pub(crate) fn restore(&mut self, resource: ResourceId, cx: &mut Context<'_>) {
        self.active.insert(resource);
        self.waits.insert(resource, Notice::Restored { resource });
        for index in self.slots.of(resource) {
            self.unwatch(index, cx);
            self.abandon(index, cx);
            self.slot(index).was_deleted = false;
            self.slot(index).activity = Activity::Reading;
            self.file(index, QuorumFileOperation::Read, cx);
        }
        self.complete_wait(resource, cx);
    }

    /// Starts watching the resource's checkpointed registry keys for changes. Keys that are already
    /// watched, as they normally are after a restore, are skipped.
    pub(crate) fn watch(&mut self, resource: ResourceId, cx: &mut Context<'_>) {
        for index in self.slots.of(resource) {
            if !self.slot(index).watched {
                self.arm(index, cx);
            }
        }
    }

    /// Stops watching the resource's keys, after a final save if `save` is set. Completes with a
    /// `Saved` notice.
    pub(crate) fn close(&mut self, resource: ResourceId, save: bool, cx: &mut Context<'_>) {
        self.active.remove(&resource);
        self.waits.insert(resource, Notice::Saved { resource });
        for index in self.slots.of(resource) {
            self.unwatch(index, cx);
            let slot = self.slot(index);
            match slot.activity {
                _ if !save => self.abandon(index, cx),
                // The running save may miss the latest changes, so `finish_save` adds another.
                Activity::Saving | Activity::Writing(_) => slot.last_save = true,
                _ => self.save(index, SaveCause::Offline, cx),
            }
        }
        self.complete_wait(resource, cx);
    }

    /// Abandons the operation in progress on a checkpoint.
    fn abandon(&mut self, index: usize, cx: &mut Context<'_>) {
        let slot = self.slot(index);
        slot.last_save = false;
        let ticket = slot.ticket();
        let asker = slot.asker.take();
        if let Activity::Writing(digest) = std::mem::replace(&mut slot.activity, Activity::Idle) {
            let ListedCheckpoint { resource, number, .. } = slot.listed;
            self.abandoned_writes
                .insert(ticket, AbandonedWrite { resource, number, digest, asker });
        } else if let Some(asker) = asker {
            answer(asker, Err(errors::INVALID_STATE), cx);
        }
    }

    /// Saves every checkpointed registry key of the given resources again. The ClusterRecovery tool
    /// does this to recreate lost checkpoint files.
    pub(crate) fn save_all(&mut self, resources: &[ResourceId], cx: &mut Context<'_>) {
        for &resource in resources {
            for index in self.slots.of(resource) {
                if self.slot(index).activity == Activity::Idle {
                    self.save(index, SaveCause::Recovered, cx);
                }
            }
        }
    }

    /// Adds a key to a resource's list in the database, then saves the key. Completes with a `Proposed`
    /// notice for `asker`.
    pub(crate) fn add(&mut self, asker: Proposer, listed: ListedCheckpoint, cx: &mut Context<'_>) {
        let number = self.next_number();
        // This read only checks that the key is readable. `first_read` discards the contents.
        cx.registry(ticket(number), RegistryAction::Save(listed.key.clone()));

        self.adding.insert(number, PendingAdd { asker, listed });
    }

    /// Returns the numbers of the checkpoints that are being added to a resource.
    pub(crate) fn pending(&self, resource: ResourceId) -> Vec<u32> {
        let additions = self.adding.values().map(|adding| &adding.listed);
        additions.filter(|listed| listed.resource == resource).map(|listed| listed.number).collect()
    }

    /// Handles the outcome of the database update that `add` proposed.
    pub(crate) fn proposed(
        &mut self,
        number: u32,
        result: Result<(), ClusterError>,
        cx: &mut Context<'_>,
    ) {
        let adding = self.adding.remove(&number).expect("a proposal is answered once");
        match (result, self.slots.find(&adding.listed)) {
            (Ok(()), Some(index)) => {
                self.slot(index).asker = Some(adding.asker);
                // A restore in progress ends in `begin_watch`, which then saves the key.
                if matches!(self.slot(index).activity, Activity::Reading | Activity::Restoring(_)) {
                    return;
                }
                // The resource may have started or stopped, and the key changed, since the request.
                if self.active.contains(&adding.listed.resource) {
                    self.arm(index, cx);
                }
                self.save(index, SaveCause::Added, cx);
            }
            (Ok(()), None) => answer(adding.asker, Err(errors::FILE_NOT_FOUND), cx),
            (Err(error), _) => answer(adding.asker, Err(error), cx),
        }
    }

    /// Handles a reply from the registry.
    pub(crate) fn registry(&mut self, ticket: Ticket, reply: RegistryReply, cx: &mut Context<'_>) {
        if ticket.number & WATCH != 0 {
            return self.signalled((ticket.number & !WATCH) as usize, &reply, cx);
        }
        if self.adding.contains_key(&ticket.number) {
            return self.first_read(ticket.number, reply, cx);
        }
        // The operation may have been abandoned, or its checkpoint removed.
        let Some(index) = self.slots.waiting_for(ticket.number) else { return };
        let slot = self.slot(index);
        match (slot.activity.clone(), reply) {
            (Activity::Saving, RegistryReply::Saved(Ok(bytes))) => self.write(index, bytes, cx),
            (Activity::Saving, RegistryReply::Saved(Err(_))) => {
                // The key is gone or the service lacks access, so there is nothing to save.
                slot.activity = Activity::Idle;
                self.finish_save(index, Err(errors::FILE_NOT_FOUND), cx);
            }
            (Activity::Restoring(digest), RegistryReply::Restored(result)) => {
                self.restored(index, result.is_ok().then_some(digest), cx);
            }
            _ => {}
        }
    }

    /// Handles the first read of a key that is being added: proposes the database update, or
    /// reports the error.
    fn first_read(&mut self, number: u32, reply: RegistryReply, cx: &mut Context<'_>) {
        let adding = self.adding.get_mut(&number).expect("the caller found the entry");
        match reply {
            RegistryReply::Saved(Ok(_)) => {
                let listed = &adding.listed;
                let update = Update::Request(DbRequest::AddCheckpoint {
                    resource: listed.resource,
                    number: listed.number,
                    key: listed.key.as_str().into(),
                });
                cx.notice(Notice::Propose { asker: Proposer::Checkpoints(number), update });
            }
            RegistryReply::Saved(Err(error)) => {
                let asker = adding.asker;
                self.adding.remove(&number);
                let is_denied = matches!(error, RegistryError::AccessDenied { .. });
                let error = if is_denied { errors::ACCESS_DENIED } else { errors::FILE_NOT_FOUND };
                answer(asker, Err(error), cx);
            }
            RegistryReply::Restored(_) | RegistryReply::Changed | RegistryReply::Deleted => {}
        }
    }

    /// Handles the completion of a file operation.
    pub(crate) fn file_done(
        &mut self,
        ticket: Ticket,
        result: QuorumFileResult,
        cx: &mut Context<'_>,
    ) {
        if let Some(write) = self.abandoned_writes.remove(&ticket.number) {
            let AbandonedWrite { resource, number, digest, asker } = write;
            if result == QuorumFileResult::Done {
                cx.observe(ClusterObservation::CheckpointSaved { resource, number, digest });
            }
            if let Some(asker) = asker {
                answer(asker, write_result(&result), cx);
            }
            return;
        }
        // The operation may have been abandoned, or its checkpoint removed.
        let Some(index) = self.slots.waiting_for(ticket.number) else { return };
        match (self.slot(index).activity.clone(), result) {
            (Activity::Reading, QuorumFileResult::Content(bytes)) => {
                let checked = cx.config.profile.checkpoint_checked;
                let digest = hash_bytes(&bytes);
                let slot = self.slot(index);
                slot.activity = Activity::Restoring(digest);
                let key = slot.listed.key.clone();
                cx.registry(
                    self.new_ticket(index),
                    RegistryAction::Restore { key, bytes, checked },
                );
            }
            (Activity::Reading, QuorumFileResult::Missing) => {
                // The file was lost with its disk or folder. The node keeps its current key and
                // logs nothing.
                self.slot(index).activity = Activity::Idle;
                let ListedCheckpoint { resource, number, .. } = self.slot(index).listed;
                cx.observe(ClusterObservation::CheckpointMissing { resource, number });
                self.begin_watch(index, cx);
                self.complete_wait(resource, cx);
            }
            (Activity::Reading, _) => self.restored(index, None, cx),
            (Activity::Writing(digest), result) => self.written(index, digest, &result, cx),
            _ => {}
        }
    }

    /// Ends a restore. `digest` identifies the restored file, and is `None` if the restore failed.
    fn restored(&mut self, index: usize, digest: Option<u64>, cx: &mut Context<'_>) {
        let slot = self.slot(index);
        slot.activity = Activity::Idle;
        let resource = slot.listed.resource;
        let number = slot.listed.number;
        if digest.is_none() {
            let key = slot.listed.key.clone();
            cx.log(ClusterEvent::CheckpointNotRestored { resource, key });
        }
        cx.observe(ClusterObservation::CheckpointRestored { resource, number, digest });
        self.begin_watch(index, cx);
        self.complete_wait(resource, cx);
    }

    /// Starts watching the registry key of the checkpoint at `index` for changes. This happens
    /// after the key is restored and before the resource starts.
    ///
    /// A key that was added during the restore is also saved. The `restore_after_online` bug omits the
    /// watch.
    fn begin_watch(&mut self, index: usize, cx: &mut Context<'_>) {
        if !cx.config.profile.injected_bugs.restore_after_online {
            self.arm(index, cx);
        }
        if self.slot(index).asker.is_some() {
            self.save(index, SaveCause::Added, cx);
        }
    }

    /// Sets the registry watch, which fires once.
    fn arm(&mut self, index: usize, cx: &mut Context<'_>) {
        self.set_watched(index, true, cx);
        let key = self.slot(index).listed.key.clone();
        cx.registry(watch_ticket(index), RegistryAction::Watch(key));
    }

    /// Cancels the registry watch and any save that is due.
    fn unwatch(&mut self, index: usize, cx: &mut Context<'_>) {
        self.slots.set_due(index, None);
        let slot = self.slot(index);
        slot.changed = false;
        if slot.watched {
            self.set_watched(index, false, cx);
            cx.registry(watch_ticket(index), RegistryAction::Unwatch);
        }
    }

    fn set_watched(&mut self, index: usize, watched: bool, cx: &mut Context<'_>) {
        let slot = self.slot(index);
        if std::mem::replace(&mut slot.watched, watched) != watched {
            let ListedCheckpoint { resource, number, .. } = slot.listed;
            cx.observe(ClusterObservation::CheckpointWatched { resource, number, watched });
        }
    }

    /// Schedules a save of the checkpoint at `index` after its registry key has changed, and
    /// resumes watching the key.
    fn signalled(&mut self, index: usize, reply: &RegistryReply, cx: &mut Context<'_>) {
        // A signal can arrive after its watch has been cancelled.
        let Some(slot) = self.slots.get_mut(index) else { return };
        if !slot.watched {
            return;
        }
        slot.was_deleted |=
            *reply == RegistryReply::Deleted && cx.config.profile.deleted_key_ends_saving;
        slot.changed = true;
        if slot.due().is_none() {
            self.slots.set_due(index, Some(cx.now.time + cx.config.profile.checkpoint_save_delay));
        }
        if !cx.config.profile.injected_bugs.late_rearm {
            self.arm(index, cx);
        }
    }

    /// Starts a save by reading the key from the registry, which covers all changes so far.
    fn save(&mut self, index: usize, cause: SaveCause, cx: &mut Context<'_>) {
        self.slots.set_due(index, None);
        let slot = self.slot(index);
        (slot.changed, slot.last_save) = (false, false);
        if slot.was_deleted && matches!(cause, SaveCause::Changed | SaveCause::Offline) {
            let ListedCheckpoint { resource, number, .. } = slot.listed;
            return cx.observe(ClusterObservation::CheckpointSkipped { resource, number });
        }
        (slot.activity, slot.cause) = (Activity::Saving, cause);
        slot.has_saved = true;
        let key = slot.listed.key.clone();
        cx.registry(self.new_ticket(index), RegistryAction::Save(key));
    }

    /// Continues a save by writing the key's contents to the checkpoint file.
    fn write(&mut self, index: usize, bytes: Vec<u8>, cx: &mut Context<'_>) {
        let digest = hash_bytes(&bytes);
        let operation = if cx.config.profile.checkpoint_atomic {
            QuorumFileOperation::Replace(bytes)
        } else {
            QuorumFileOperation::Overwrite(bytes)
        };
        let slot = self.slot(index);
        slot.activity = Activity::Writing(digest);
        let resource = slot.listed.resource;
        let number = slot.listed.number;
        let cause = slot.cause;
        cx.observe(ClusterObservation::CheckpointSaving { resource, number, cause, digest });
        self.file(index, operation, cx);
    }

    /// Handles the result of a write. A failed write is repeated if the key is still watched.
    fn written(
        &mut self,
        index: usize,
        digest: u64,
        result: &QuorumFileResult,
        cx: &mut Context<'_>,
    ) {
        let result = write_result(result);
        let slot = self.slot(index);
        slot.activity = Activity::Idle;
        if let Err(error) = result {
            if slot.watched {
                slot.changed = true;
                self.slots.set_due(index, Some(cx.now.time + RETRY));
            }
            cx.log(ClusterEvent::QuorumWriteFailed { error });
        } else {
            let ListedCheckpoint { resource, number, .. } = slot.listed;
            cx.observe(ClusterObservation::CheckpointSaved { resource, number, digest });
        }
        self.finish_save(index, result, cx);
    }

    /// Finishes a save: answers the requester and starts or schedules the next save, if any.
    fn finish_save(
        &mut self,
        index: usize,
        result: Result<(), ClusterError>,
        cx: &mut Context<'_>,
    ) {
        if let Some(asker) = self.slot(index).asker.take() {
            answer(asker, result, cx);
        }
        let resource = self.slot(index).listed.resource;
        if std::mem::take(&mut self.slot(index).last_save) {
            self.save(index, SaveCause::Offline, cx);
            // The save may have been skipped.
            return self.complete_wait(resource, cx);
        }
        let slot = self.slot(index);
        let is_watched = slot.watched;
        if slot.changed && slot.due().is_none() {
            self.slots.set_due(index, Some(cx.now.time + cx.config.profile.checkpoint_save_delay));
        }
        if cx.config.profile.injected_bugs.late_rearm && is_watched {
            self.arm(index, cx);
        }
        self.complete_wait(resource, cx);
    }

    /// Sends the notice that a resource waits for, if its keys have all been restored or saved.
    fn complete_wait(&mut self, resource: ResourceId, cx: &mut Context<'_>) {
        if self.waits.contains_key(&resource)
            && !self.slots.is_busy(resource)
            && let Some(notice) = self.waits.remove(&resource)
        {
            cx.notice(notice);
        }
    }

    /// Starts the saves that are due.
    pub(crate) fn on_deadline(&mut self, cx: &mut Context<'_>) {
        for index in self.slots.due_by(cx.now.time) {
            match self.slot(index).activity {
                Activity::Idle => self.save(index, SaveCause::Changed, cx),
                // An earlier operation is still running. `finish_save` schedules the save again.
                _ => self.slots.set_due(index, None),
            }
        }
    }

    /// Returns the time at which the next save is due.
    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        self.slots.next_due()
    }

    fn next_number(&mut self) -> u32 {
        self.last_ticket = (self.last_ticket + 1) & !WATCH;
        self.last_ticket
    }

    /// Starts an operation on the file of the checkpoint at `index`.
    fn file(&mut self, index: usize, operation: QuorumFileOperation, cx: &mut Context<'_>) {
        let path = self.slot(index).listed.file.clone();
        cx.notice(Notice::QuorumFile { ticket: self.new_ticket(index), path, operation });
    }
}

fn ticket(number: u32) -> Ticket {
    Ticket { part: Part::Checkpoints, number }
}

/// Returns the ticket of the registry watch for the checkpoint at `index`.
fn watch_ticket(index: usize) -> Ticket {
    ticket(WATCH | index as u32)
}

/// Converts the result of writing a checkpoint file to a Windows error.
fn write_result(result: &QuorumFileResult) -> Result<(), ClusterError> {
    match result {
        QuorumFileResult::Done => Ok(()),
        QuorumFileResult::Full => Err(errors::DISK_FULL),
        _ => Err(errors::FILE_NOT_FOUND),
    }
}

fn answer(asker: Proposer, result: Result<(), ClusterError>, cx: &mut Context<'_>) {
    cx.notice(Notice::Proposed { asker, result });
}

#[cfg(test)]
mod tests;
