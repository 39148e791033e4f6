//! Registry checkpoints: keys of a program that knows nothing of the cluster follow its resource (Q174070).
//!
//! | when | what happens |
//! | --- | --- |
//! | a key is added to a resource's list | its subtree is saved |
//! | the resource goes online | its keys are overwritten with what was saved, before it starts |
//! | it is taken offline | every key of its list is saved |
//! | it is online and something below a key changes | the whole subtree is saved |
//!
//! The list is in the cluster database (`Resources\{GUID}\RegSync`), the saved subtrees are files of the
//! quorum resource: `MSCS\{GUID}\00000001.CPT`, one for each key of a resource. Only the node that owns a
//! resource watches, saves and restores; nothing is sent to the other nodes. What is edited while the
//! resource is offline is lost when it goes online, and what was written since the last finished save is
//! lost in a crash.
//!
//! A watch tells once that something has changed. It is armed again *before* the subtree is read, so that a
//! change during the save is told again; and it is armed before the resource starts, so that what the
//! resource writes while it starts is saved too. A restore is no change.
//!
//! A key that cannot be restored (somebody holds it open, the service's account has no right, the file cannot
//! be read) keeps what it holds, with event 1024, and the resource starts all the same (Q316772, Q192493);
//! the next save then writes what it holds over the good file. A file that is missing restores nothing.

use super::step::{Asker, Notice, Turn};
use crate::wire::{QuorumFileOperation, QuorumFileResult, errors};
use crate::{
    ClusterError, ClusterEvent, DbChange, Part, Planted, RegistryAction, RegistryReply, ResourceId,
    SaveCause, Sighting, Ticket, Update,
};
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime, hash_bytes};
use winstorm_registry::{KeyPath, RegistryError};

/// A save that failed while the resource is online is tried again after this time, until the disk takes it.
/// Not published.
pub(super) const RETRY: SimDuration = SimDuration::from_secs(60);
/// Tickets of watches have this bit; the rest is the slot.
const WATCH: u32 = 1 << 31;

/// A checkpoint as the database lists it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ListedCheckpoint {
    /// The resource.
    pub resource: ResourceId,
    /// The number in its list.
    pub number: u32,
    /// The key.
    pub key: KeyPath,
    /// The file, relative to the root of the quorum resource.
    pub file: String,
}

/// What is done with one checkpoint now.
#[derive(Clone, PartialEq, Eq, Debug)]
enum CheckpointActivity {
    Nothing,
    /// Its file is being read, to be restored.
    Reading,
    /// It is being put into the registry; the digest of its bytes.
    Restoring(u64),
    /// The subtree is being read.
    Saving,
    /// Its bytes are being written; their digest.
    Writing(u64),
}

/// One checkpoint.
#[derive(Clone, Debug)]
struct KeptCheckpoint {
    listed: ListedCheckpoint,
    doing: CheckpointActivity,
    /// The ticket of what is being done.
    ticket: u32,
    /// Why it was saved last, or is being saved.
    cause: SaveCause,
    watched: bool,
    /// A change was told that no save has begun to take up.
    changed: bool,
    /// When the next save is due.
    due: Option<SimTime>,
    /// After what is being done it is saved for the last time.
    last_save: bool,
}

/// Why a resource waits for its keys.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Wait {
    Restore,
    Save,
}

/// A key on its way into a resource's list.
#[derive(Clone, Debug)]
struct Adding {
    asker: Asker,
    listed: ListedCheckpoint,
    changes: Vec<DbChange>,
    online: bool,
    bytes: Vec<u8>,
}

/// The registry checkpoints of one node.
#[derive(Debug, Default)]
pub(super) struct Checkpoints {
    slots: Vec<Option<KeptCheckpoint>>,
    waits: BTreeMap<ResourceId, Wait>,
    adding: BTreeMap<u32, Adding>,
    /// Who waits for the first save of a key, by slot.
    asked: BTreeMap<usize, Asker>,
    /// Writes whose end nobody waits for any more, by ticket.
    given_up: BTreeMap<u32, (ResourceId, u32, u64)>,
    tickets: u32,
}

impl Checkpoints {
    /// Takes the list of the database. Files of checkpoints that are not in it any more are removed by the
    /// node that holds the quorum, and once more by the one that saved them, which may be the last to know.
    pub fn load(&mut self, listed: Vec<ListedCheckpoint>, holds_quorum: bool, step: &mut Turn<'_>) {
        for at in 0..self.slots.len() {
            let Some(slot) = &self.slots[at] else { continue };
            if !listed.contains(&slot.listed) {
                let file = slot.listed.file.clone();
                let saves = slot.watched || slot.doing != CheckpointActivity::Nothing;
                self.unwatch(at, step);
                self.slots[at] = None;
                if holds_quorum || saves {
                    self.file(None, file, QuorumFileOperation::Delete, step);
                }
            }
        }
        for listed in listed {
            if !self.slots.iter().flatten().any(|slot| slot.listed == listed) {
                self.insert(listed);
            }
        }
        self.look_at_waits(step);
    }

    fn insert(&mut self, listed: ListedCheckpoint) {
        let slot = KeptCheckpoint {
            listed,
            doing: CheckpointActivity::Nothing,
            ticket: 0,
            cause: SaveCause::Added,
            watched: false,
            changed: false,
            due: None,
            last_save: false,
        };
        match self.slots.iter().position(Option::is_none) {
            Some(at) => self.slots[at] = Some(slot),
            None => self.slots.push(Some(slot)),
        }
    }

    fn of(&self, resource: ResourceId) -> Vec<usize> {
        let there = |slot: &Option<KeptCheckpoint>| {
            slot.as_ref().is_some_and(|slot| slot.listed.resource == resource)
        };
        (0..self.slots.len()).filter(|&at| there(&self.slots[at])).collect()
    }

    fn slot(&mut self, at: usize) -> &mut KeptCheckpoint {
        self.slots[at].as_mut().expect("slots are only named while they are there")
    }

    /// Restores the resource's keys; ends in `Restored`.
    pub fn restore(&mut self, resource: ResourceId, step: &mut Turn<'_>) {
        self.waits.insert(resource, Wait::Restore);
        for at in self.of(resource) {
            self.unwatch(at, step);
            let slot = self.slot(at);
            (slot.changed, slot.due) = (false, None);
            self.give_up(at);
            let slot = self.slot(at);
            slot.doing = CheckpointActivity::Reading;
            let file = slot.listed.file.clone();
            self.file(Some(at), file, QuorumFileOperation::Read, step);
        }
        self.look_at_waits(step);
    }

    /// Watches the resource's keys, unless the restore has begun to.
    pub fn watch(&mut self, resource: ResourceId, step: &mut Turn<'_>) {
        for at in self.of(resource) {
            if !self.slot(at).watched {
                self.arm(at, step);
            }
        }
    }

    /// Saves the resource's keys a last time if `save`, and watches them no longer; ends in `Saved`.
    pub fn close(&mut self, resource: ResourceId, save: bool, step: &mut Turn<'_>) {
        self.waits.insert(resource, Wait::Save);
        for at in self.of(resource) {
            self.unwatch(at, step);
            let slot = self.slot(at);
            (slot.changed, slot.due) = (false, None);
            match slot.doing {
                _ if !save => self.give_up(at),
                CheckpointActivity::Saving | CheckpointActivity::Writing(_) => {
                    slot.last_save = true
                }
                CheckpointActivity::Nothing
                | CheckpointActivity::Reading
                | CheckpointActivity::Restoring(_) => {
                    self.save(at, SaveCause::Offline, step);
                }
            }
        }
        self.look_at_waits(step);
    }

    /// Whatever is being done with a checkpoint, nobody waits for its end.
    fn give_up(&mut self, at: usize) {
        let slot = self.slot(at);
        slot.last_save = false;
        if let CheckpointActivity::Writing(digest) =
            std::mem::replace(&mut slot.doing, CheckpointActivity::Nothing)
        {
            let write = (slot.ticket, (slot.listed.resource, slot.listed.number, digest));
            self.given_up.insert(write.0, write.1);
        }
    }

    /// Saves every key of these resources anew (ClusterRecovery makes lost files again so).
    pub fn save_all(&mut self, resources: &[ResourceId], step: &mut Turn<'_>) {
        for &resource in resources {
            for at in self.of(resource) {
                if self.slot(at).doing == CheckpointActivity::Nothing {
                    self.save(at, SaveCause::Recovered, step);
                }
            }
        }
    }

    /// Adds a key to a resource's list with these changes of the database, and saves it. `online` if the
    /// resource is: then the key is watched from now on. Ends in `Proposed` for the asker.
    pub fn add(
        &mut self,
        asker: Asker,
        listed: ListedCheckpoint,
        changes: Vec<DbChange>,
        online: bool,
        step: &mut Turn<'_>,
    ) {
        let number = self.ticket();
        let ticket = Ticket { part: Part::Checkpoints, number };
        step.registry(ticket, RegistryAction::Save(listed.key.clone()));
        let bytes = Vec::new();
        self.adding.insert(number, Adding { asker, listed, changes, online, bytes });
    }

    /// The change of the list that `add` proposed is in the database, or will not be.
    pub fn proposed(&mut self, number: u32, result: Result<(), ClusterError>, step: &mut Turn<'_>) {
        let Some(adding) = self.adding.remove(&number) else { return };
        let there = |slot: &Option<KeptCheckpoint>| {
            slot.as_ref().is_some_and(|slot| slot.listed == adding.listed)
        };
        let at = self.slots.iter().position(there);
        match (result, at) {
            (Ok(()), Some(at)) => {
                self.asked.insert(at, adding.asker);
                if adding.online {
                    self.arm(at, step);
                    // Between the first reading and now something may have changed.
                    self.save(at, SaveCause::Added, step);
                } else {
                    self.write(at, adding.bytes, step);
                }
            }
            (Ok(()), None) => answer(adding.asker, Err(errors::FILE_NOT_FOUND), step),
            (Err(error), _) => answer(adding.asker, Err(error), step),
        }
    }

    /// The registry answers.
    pub fn registry(&mut self, ticket: Ticket, reply: RegistryReply, step: &mut Turn<'_>) {
        if ticket.number & WATCH != 0 {
            return self.signalled((ticket.number & !WATCH) as usize, step);
        }
        if self.adding.contains_key(&ticket.number) {
            return self.first_read(ticket.number, reply, step);
        }
        let Some(at) = self.doing(ticket.number) else { return };
        let slot = self.slot(at);
        match (slot.doing.clone(), reply) {
            (CheckpointActivity::Saving, RegistryReply::Saved(Ok(bytes))) => {
                self.write(at, bytes, step)
            }
            (CheckpointActivity::Saving, RegistryReply::Saved(Err(_))) => {
                // The key is gone, or closed to the service: there is nothing to save.
                slot.doing = CheckpointActivity::Nothing;
                self.done(at, Err(errors::FILE_NOT_FOUND), step);
            }
            (CheckpointActivity::Restoring(digest), RegistryReply::Restored(result)) => {
                self.restored(at, result.is_ok().then_some(digest), step);
            }
            _ => {}
        }
    }

    /// The key that is being added was read for the first time: into the list with it, or a refusal.
    fn first_read(&mut self, number: u32, reply: RegistryReply, step: &mut Turn<'_>) {
        let Some(adding) = self.adding.get_mut(&number) else { return };
        match reply {
            RegistryReply::Saved(Ok(bytes)) => {
                adding.bytes = bytes;
                let update = Update::Database(adding.changes.clone());
                step.notice(Notice::Propose { asker: Asker::Checkpoints(number), update });
            }
            RegistryReply::Saved(Err(error)) => {
                let asker = adding.asker;
                self.adding.remove(&number);
                let is_denied = matches!(error, RegistryError::AccessDenied { .. });
                let error = if is_denied { errors::ACCESS_DENIED } else { errors::FILE_NOT_FOUND };
                answer(asker, Err(error), step);
            }
            RegistryReply::Restored(_) | RegistryReply::Changed => {}
        }
    }

    /// A file operation has ended.
    pub fn file_done(&mut self, ticket: Ticket, result: QuorumFileResult, step: &mut Turn<'_>) {
        if let Some((resource, number, digest)) = self.given_up.remove(&ticket.number) {
            if result == QuorumFileResult::Done {
                step.observe(Sighting::CheckpointSaved { resource, number, digest });
            }
            return;
        }
        let Some(at) = self.doing(ticket.number) else { return };
        match (self.slot(at).doing.clone(), result) {
            (CheckpointActivity::Reading, QuorumFileResult::Content(bytes)) => {
                let checked = step.config.profile.checkpoint_checked;
                let digest = hash_bytes(&bytes);
                let number = self.ticket();
                let slot = self.slot(at);
                (slot.doing, slot.ticket) = (CheckpointActivity::Restoring(digest), number);
                let key = slot.listed.key.clone();
                let ticket = Ticket { part: Part::Checkpoints, number };
                step.registry(ticket, RegistryAction::Restore { key, bytes, checked });
            }
            (CheckpointActivity::Reading, QuorumFileResult::Missing) => {
                // Lost with its disk or folder: the node keeps what it has, and nobody is told.
                self.slot(at).doing = CheckpointActivity::Nothing;
                self.begin_watch(at, step);
                self.look_at_waits(step);
            }
            (CheckpointActivity::Reading, _) => self.restored(at, None, step),
            (CheckpointActivity::Writing(digest), QuorumFileResult::Done) => {
                let slot = self.slot(at);
                slot.doing = CheckpointActivity::Nothing;
                let (resource, number) = (slot.listed.resource, slot.listed.number);
                step.observe(Sighting::CheckpointSaved { resource, number, digest });
                self.done(at, Ok(()), step);
            }
            (CheckpointActivity::Writing(_), result) => {
                let full = result == QuorumFileResult::Full;
                let error = if full { errors::DISK_FULL } else { errors::FILE_NOT_FOUND };
                let slot = self.slot(at);
                slot.doing = CheckpointActivity::Nothing;
                if slot.watched {
                    slot.changed = true;
                    slot.due = Some(step.now.time + RETRY);
                }
                step.log(ClusterEvent::QuorumWriteFailed { error });
                self.done(at, Err(error), step);
            }
            _ => {}
        }
    }

    fn restored(&mut self, at: usize, digest: Option<u64>, step: &mut Turn<'_>) {
        let slot = self.slot(at);
        slot.doing = CheckpointActivity::Nothing;
        let (resource, number) = (slot.listed.resource, slot.listed.number);
        if digest.is_none() {
            let key = slot.listed.key.clone();
            step.log(ClusterEvent::CheckpointNotRestored { resource, key });
        }
        step.observe(Sighting::CheckpointRestored { resource, number, digest });
        self.begin_watch(at, step);
        self.look_at_waits(step);
    }

    /// After the restore, before the resource starts.
    fn begin_watch(&mut self, at: usize, step: &mut Turn<'_>) {
        let Planted { restore_after_online, .. } = step.config.profile.planted;
        if !restore_after_online {
            self.arm(at, step);
        }
    }

    fn arm(&mut self, at: usize, step: &mut Turn<'_>) {
        let slot = self.slot(at);
        let key = slot.listed.key.clone();
        if !std::mem::replace(&mut slot.watched, true) {
            let (resource, number) = (slot.listed.resource, slot.listed.number);
            step.observe(Sighting::CheckpointWatched { resource, number, watched: true });
        }
        let ticket = Ticket { part: Part::Checkpoints, number: WATCH | at as u32 };
        step.registry(ticket, RegistryAction::Watch(key));
    }

    fn unwatch(&mut self, at: usize, step: &mut Turn<'_>) {
        let slot = self.slot(at);
        if std::mem::replace(&mut slot.watched, false) {
            let (resource, number) = (slot.listed.resource, slot.listed.number);
            step.observe(Sighting::CheckpointWatched { resource, number, watched: false });
            let ticket = Ticket { part: Part::Checkpoints, number: WATCH | at as u32 };
            step.registry(ticket, RegistryAction::Unwatch);
        }
    }

    /// Something below the key has changed; the watch is spent.
    fn signalled(&mut self, at: usize, step: &mut Turn<'_>) {
        let Some(slot) = self.slots.get_mut(at).and_then(Option::as_mut) else { return };
        if !slot.watched {
            return;
        }
        slot.changed = true;
        if slot.due.is_none() {
            slot.due = Some(step.now.time + step.config.profile.checkpoint_save_delay);
        }
        if !step.config.profile.planted.late_rearm {
            self.arm(at, step);
        }
    }

    fn save(&mut self, at: usize, cause: SaveCause, step: &mut Turn<'_>) {
        let number = self.ticket();
        let slot = self.slot(at);
        slot.cause = cause;
        (slot.changed, slot.due, slot.last_save) = (false, None, false);
        (slot.doing, slot.ticket) = (CheckpointActivity::Saving, number);
        let key = slot.listed.key.clone();
        step.registry(Ticket { part: Part::Checkpoints, number }, RegistryAction::Save(key));
    }

    fn write(&mut self, at: usize, bytes: Vec<u8>, step: &mut Turn<'_>) {
        let digest = hash_bytes(&bytes);
        let operation = match step.config.profile.checkpoint_atomic {
            true => QuorumFileOperation::Replace(bytes),
            false => QuorumFileOperation::Overwrite(bytes),
        };
        let slot = self.slot(at);
        slot.doing = CheckpointActivity::Writing(digest);
        let (resource, number, cause) = (slot.listed.resource, slot.listed.number, slot.cause);
        let file = slot.listed.file.clone();
        step.observe(Sighting::CheckpointSaving { resource, number, cause, digest });
        self.file(Some(at), file, operation, step);
    }

    /// A save has ended.
    fn done(&mut self, at: usize, result: Result<(), ClusterError>, step: &mut Turn<'_>) {
        if let Some(asker) = self.asked.remove(&at) {
            answer(asker, result, step);
        }
        if std::mem::take(&mut self.slot(at).last_save) {
            return self.save(at, SaveCause::Offline, step);
        }
        let slot = self.slot(at);
        if slot.changed && slot.due.is_none() {
            slot.due = Some(step.now.time + step.config.profile.checkpoint_save_delay);
        }
        if step.config.profile.planted.late_rearm && slot.watched {
            self.arm(at, step);
        }
        self.look_at_waits(step);
    }

    /// Tells resources whose keys are all restored, or all saved.
    fn look_at_waits(&mut self, step: &mut Turn<'_>) {
        let waiting: Vec<(ResourceId, Wait)> = self.waits.iter().map(|(&r, &w)| (r, w)).collect();
        for (resource, wait) in waiting {
            let busy =
                |slot: &KeptCheckpoint| slot.doing != CheckpointActivity::Nothing || slot.last_save;
            let slots = self.slots.iter().flatten();
            if slots.filter(|slot| slot.listed.resource == resource).any(busy) {
                continue;
            }
            self.waits.remove(&resource);
            step.notice(match wait {
                Wait::Restore => Notice::Restored { resource },
                Wait::Save => Notice::Saved { resource },
            });
        }
    }

    /// Saves what is due.
    pub fn on_deadline(&mut self, step: &mut Turn<'_>) {
        for at in 0..self.slots.len() {
            let due = |slot: &KeptCheckpoint| slot.due.is_some_and(|due| due <= step.now.time);
            if self.slots[at].as_ref().is_some_and(due) {
                match self.slot(at).doing {
                    CheckpointActivity::Nothing => self.save(at, SaveCause::Changed, step),
                    // Busy with an older state: again when that is done.
                    _ => self.slot(at).due = None,
                }
            }
        }
    }

    /// When the next save is due.
    pub fn next_deadline(&self) -> Option<SimTime> {
        self.slots.iter().flatten().filter_map(|slot| slot.due).min()
    }

    fn doing(&self, ticket: u32) -> Option<usize> {
        let there = |slot: &Option<KeptCheckpoint>| {
            slot.as_ref().is_some_and(|slot| {
                slot.doing != CheckpointActivity::Nothing && slot.ticket == ticket
            })
        };
        self.slots.iter().position(there)
    }

    fn ticket(&mut self) -> u32 {
        self.tickets = (self.tickets + 1) & !WATCH;
        self.tickets
    }

    fn file(
        &mut self,
        slot: Option<usize>,
        path: String,
        operation: QuorumFileOperation,
        step: &mut Turn<'_>,
    ) {
        let number = self.ticket();
        if let Some(at) = slot {
            self.slot(at).ticket = number;
        }
        let ticket = Ticket { part: Part::Checkpoints, number };
        step.notice(Notice::QuorumFile { ticket, path, operation });
    }
}

fn answer(asker: Asker, result: Result<(), ClusterError>, step: &mut Turn<'_>) {
    step.notice(Notice::Proposed { asker, result });
}

#[cfg(test)]
#[path = "checkpoint_tests.rs"]
mod tests;
