//! Checks the invariants of registry checkpoints from outside the service. They are listed in
//! [`invariant`].
//!
//! Two things are tracked: registry keys, through the content digests that the world reports, and
//! quorum files, through the digests that the cluster services report. A write that has started may
//! or may not be on disk until its completion is reported. If its node dies first, it stays in
//! doubt forever.
//!
//! A registry key is identified by its number, which is the digest of its path. A file is
//! identified by its [`CheckpointId`]. Several resources may checkpoint the same key, each in a
//! file of its own. State that must end with a node's service belongs in [`TrackedNode`]; the rest
//! describes the quorum, and outlives the nodes.

use crate::history::checkpoints::listed::CheckpointId;
use crate::history::inspector::{
    CheckContext, Checks, ClusterInspector, Quirk, SeenCheckpoint, removal_detection_time,
};
use crate::host::events::KeyEvent;
use crate::keys::invariant;
use crate::machines::checkpoint::RETRY;
use crate::machines::config::QuorumStore;
use crate::machines::io::{ClusterObservation, ResourceState};
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{NodeId, NodeSet, ResourceId};
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::{Excuse, Violation};

/// The time by which a busy node may be late in starting to save a registry checkpoint.
const SAVE_TOLERANCE: SimDuration = SimDuration::from_millis(100);
/// The event that reports that a quorum file could not be written.
const WRITE_FAILED: u16 = 1080;

/// The tracked state of a checkpoint file.
#[derive(Clone, Debug, Default)]
struct TrackedFile {
    /// The digest of the last content known to be on disk.
    completed: Option<u64>,
    /// The time at which the latest completed write began.
    completed_began: SimTime,
    /// The digests of the writes that each node has started but not completed.
    unfinished: SortedMap<NodeId, Vec<u64>>,
    /// Whether the file's key is no longer watched.
    is_unwatched: bool,
    /// The final save that a node completed after it stopped watching the key.
    ///
    /// The resource's next owner must restore this content. If the saving node died during another
    /// write, the content of that write is also acceptable.
    final_save: Option<FinalSave>,
    /// The reason why the last completed write may be gone, until the next save or restore.
    excuse: Option<Excuse>,
    /// The nodes that were hung or paused while they waited for the file, when it was last saved.
    overtaken_readers: NodeSet,
}

#[derive(Copy, Clone, Debug)]
struct FinalSave {
    node: NodeId,
    /// The digest of the saved content.
    digest: u64,
}

/// A condition on a checkpoint that must hold before a resource's code starts.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum StartPrecondition {
    /// A checkpoint file exists. The registry key must be restored from that file, unless event
    /// 1024 reports that the restore failed.
    Restored,
    /// The checkpoint has no file to restore from, so the registry key must stay unchanged unless
    /// it is edited. `digest` is the digest of the expected content.
    Kept { key: u64, digest: u64 },
}

/// The changed keys of a node that the node has not begun to save.
#[derive(Clone, Debug, Default)]
struct UnsavedKeys {
    /// The time by which the node must have begun to save each key by reading it.
    due: SortedMap<u64, SimTime>,
    /// A time that is not later than any in `due`.
    earliest: SimTime,
    /// The time until which all saves are postponed, because of a completed or failed write.
    postponed: SimTime,
}

/// The tracked state of a node since its service last ended.
#[derive(Clone, Debug, Default)]
struct TrackedNode {
    /// The resources that are coming online and whose code has not started, each with the open
    /// preconditions of that start by checkpoint number.
    starting: SortedMap<ResourceId, SortedMap<u32, StartPrecondition>>,
    /// The last reported digest of each key.
    content: SortedMap<u64, u64>,
    unsaved: UnsavedKeys,
    /// The keys that still had unsaved changes when the node stopped watching them. The node must
    /// save each of these keys before the key's resource goes offline.
    owed: SortedSet<u64>,
    /// The checkpoints whose key has been deleted since their resource began to come online.
    deleted: SortedSet<CheckpointId>,
    /// The resources that have failed or have not finished coming online. Such a resource is
    /// terminated instead of being stopped cleanly, so its keys need not be saved.
    exempt: SortedSet<ResourceId>,
    /// The resources that are going offline.
    stopping: SortedSet<ResourceId>,
    /// The checkpoint files being written, each with the time at which the write began.
    writing: SortedMap<CheckpointId, SimTime>,
}

impl TrackedNode {
    /// Stops expecting a save of `key`. Returns `true` if a save was expected.
    fn forget_change(&mut self, key: u64) -> bool {
        self.unsaved.due.remove(&key).is_some()
    }

    /// Removes and returns the precondition that a checkpoint puts on the start of `resource`.
    fn take_precondition(
        &mut self,
        resource: ResourceId,
        number: u32,
    ) -> Option<StartPrecondition> {
        self.starting.get_mut(&resource)?.remove(&number)
    }
}

/// The checker of one cluster's checkpoint invariants.
#[derive(Clone, Debug, Default)]
pub(super) struct CheckpointChecker {
    /// For each registry key, the digests of all contents that have been saved.
    saved: SortedMap<u64, SortedSet<u64>>,
    files: SortedMap<CheckpointId, TrackedFile>,
    nodes: SortedMap<NodeId, TrackedNode>,
    /// The sequence number of the database when each checkpoint was last removed.
    removals: SortedMap<CheckpointId, u64>,
    /// The checkpoints without whose removal a cluster has formed, and that have not been saved since.
    /// They are listed again, but their files may have gone to other keys.
    undone_removals: SortedSet<CheckpointId>,
}

impl CheckpointChecker {
    /// Forgets the state of a node whose service has ended.
    pub(super) fn down(&mut self, node: NodeId) {
        self.nodes.remove(&node);
    }

    fn node_mut(&mut self, node: NodeId) -> &mut TrackedNode {
        self.nodes.entry(node).or_default()
    }

    /// Forgets what the checkpoint files contain, because a fault has replaced them with old ones.
    pub(super) fn forget_files(&mut self) {
        self.files.clear();
    }

    /// Records that the writes so far may have been lost for the given reason.
    pub(super) fn excuse_files(&mut self, excuse: Excuse) {
        for file in self.files.values_mut() {
            file.excuse = Some(excuse.clone());
        }
    }

    /// Returns `true` if the node has just resumed, and the file was saved while it waited for it.
    fn was_overtaken(&self, cx: &CheckContext, resource: ResourceId, number: u32) -> bool {
        let file = self.files.get(&(resource, number));
        file.is_some_and(|file| file.overtaken_readers.contains(cx.node))
            && !cx.cluster.is_up(cx.node, cx.at)
    }

    /// Checks a checkpoint whose file a node did not find. A step can delete a file on a disk, but not
    /// one that has replicas.
    fn check_missing(&mut self, cx: &mut CheckContext, resource: ResourceId, number: u32) {
        // The key is watched only from now on, so an edit during the search for the file was not seen.
        if let Some(preconditions) = self.node_mut(cx.node).starting.get_mut(&resource)
            && let Some(StartPrecondition::Kept { digest, .. }) = preconditions.get_mut(&number)
            && let Some(checkpoint) = cx.cluster.checkpoint(cx.node, resource, number)
        {
            *digest = checkpoint.digest;
        }
        let file = self.files.entry((resource, number)).or_default();
        file.final_save = None;
        if file.completed.take().is_some()
            && matches!(cx.plan.config.store(), QuorumStore::Replicas | QuorumStore::Database)
        {
            let name = cx.cluster.resource(cx.node, resource);
            let action =
                format!("finds no file for checkpoint {number} of {name}, which was saved");
            let mut violation = cx.blame(invariant::NEWEST_IS_RESTORED, &action).with_object(name);
            violation.excuse = file.excuse.clone();
            cx.report(violation, None);
        }
    }

    /// Processes an entry in a node's event log.
    pub(super) fn logged(&mut self, cx: &mut CheckContext, id: u16) {
        if id == WRITE_FAILED {
            self.node_mut(cx.node).writing.clear();
            let until = cx.at + RETRY + time_to_save(cx.profile());
            self.postpone_saves(cx, until);
        }
    }

    /// Treats no save of the node as overdue before `until`.
    fn postpone_saves(&mut self, cx: &mut CheckContext, until: SimTime) {
        let unsaved = &mut self.node_mut(cx.node).unsaved;
        unsaved.postponed = unsaved.postponed.max(until);
        if !unsaved.due.is_empty() {
            cx.out.set_deadline(unsaved.postponed);
        }
    }

    /// Reports the changes whose save should have started by now.
    pub(super) fn overdue(&mut self, checks: &mut Checks) {
        let Checks { at, cluster, .. } = *checks;
        for (&node, TrackedNode { unsaved, writing, .. }) in &mut self.nodes {
            if unsaved.due.is_empty() || at < unsaved.earliest.max(unsaved.postponed) {
                continue;
            }
            // The end of a write postpones the saves, and sets the next deadline.
            if !writing.is_empty() {
                continue;
            }
            let cx = &mut checks.of(node);
            if !cluster.is_up(node, at) {
                unsaved.postponed = at + removal_detection_time(cx.profile());
                cx.out.set_deadline(unsaved.postponed);
                continue;
            }
            for (key, due) in unsaved.due.extract_if(.., |_, due| *due <= at) {
                let allowed = time_to_save(cx.profile());
                let changed = SimTime(due.0 - allowed.0);
                let key = cluster.key(node, key);
                let action = format!("has not saved a change to {key}");
                let violation = cx.blame(invariant::CHANGES_ARE_SAVED, &action);
                cx.report(violation.with_object(key).since(changed), None);
            }
            unsaved.earliest = unsaved.due.values().copied().min().unwrap_or(at);
        }
    }

    /// Processes an event on a key in a node's registry.
    pub(super) fn key(&mut self, cx: &mut CheckContext, key: u64, event: KeyEvent, digest: u64) {
        let CheckContext { node, cluster, .. } = *cx;
        let tracked = self.node_mut(node);
        let before = tracked.content.insert(key, digest);
        match event {
            KeyEvent::Changed if before.is_some_and(|before| before != digest) => {
                self.key_changed(cx, key);
            }
            KeyEvent::Saved => {
                tracked.forget_change(key);
                tracked.owed.remove(&key);
                self.saved.entry(key).or_default().insert(digest);
            }
            KeyEvent::NotSaved => {
                // The service attempted the save in time. A missing key has nothing to save, and
                // the file of an inaccessible key keeps its content.
                tracked.forget_change(key);
                tracked.owed.remove(&key);
            }
            KeyEvent::Deleted => {
                let listed = cluster.listed(node).into_iter().filter(|listed| listed.key == key);
                tracked.deleted.extend(listed.map(|listed| (listed.resource, listed.number)));
            }
            KeyEvent::Unwatched => {
                if tracked.forget_change(key) {
                    tracked.owed.insert(key);
                }
            }
            KeyEvent::Restored => {
                tracked.forget_change(key);
                self.check_was_saved(cx, key, digest);
            }
            KeyEvent::Spoilt => {
                let key = cluster.key(node, key);
                let action = format!("failed to restore {key} and corrupted the key");
                let violation = cx.blame(invariant::FAILED_RESTORE_CHANGES_NOTHING, &action);
                cx.report(violation.with_object(key), None);
            }
            KeyEvent::NotRestored => cx.out.checked(invariant::FAILED_RESTORE_CHANGES_NOTHING),
            KeyEvent::Changed | KeyEvent::Watched => {}
        }
    }

    /// Expects the node to save a key that has changed, and no longer to keep the key's content.
    fn key_changed(&mut self, cx: &mut CheckContext, key: u64) {
        let CheckContext { at, node, .. } = *cx;
        let due = at + time_to_save(cx.profile());
        let TrackedNode { unsaved, starting, .. } = self.node_mut(node);
        // A further change does not extend the deadline of the first.
        if !unsaved.due.contains_key(&key) {
            unsaved.due.insert(key, due);
            cx.out.checked(invariant::CHANGES_ARE_SAVED);
            cx.out.set_deadline(due.max(unsaved.postponed));
        }
        unsaved.earliest = unsaved.earliest.min(due);

        let is_void = |precondition: &StartPrecondition| match *precondition {
            StartPrecondition::Kept { key: kept, .. } => kept == key,
            StartPrecondition::Restored => false,
        };
        for preconditions in starting.values_mut() {
            preconditions.retain(|_, precondition| !is_void(precondition));
        }
    }

    /// Checks that a key was restored to a content that has been saved.
    fn check_was_saved(&self, cx: &mut CheckContext, key: u64, digest: u64) {
        let Some(saved) = self.saved.get(&key) else { return };
        cx.out.checked(invariant::RESTORED_WAS_SAVED);
        if saved.contains(&digest) {
            return;
        }

        let mut checkpoints = cx.cluster.listed(cx.node);
        checkpoints.retain(|listed| listed.key == key);
        let is_undone = |listed: &SeenCheckpoint| {
            self.undone_removals.contains(&(listed.resource, listed.number))
        };
        let quirk = checkpoints.iter().find_map(|listed| torn_write_quirk(cx, listed));
        let key = cx.cluster.key(cx.node, key);
        let action = format!("restored {key} to a state that was never saved");
        let mut violation = cx.blame(invariant::RESTORED_WAS_SAVED, &action);
        violation.excuse = if checkpoints.iter().any(is_undone) {
            Some(Excuse::Rule("log/all-up"))
        } else {
            // The file of another history may belong to another key.
            checkpoints.iter().find_map(|listed| self.excuse(listed.resource, listed.number))
        };
        cx.report(violation.with_object(key), quirk);
    }

    /// Processes an observation from a node's service.
    pub(super) fn observed(&mut self, cx: &mut CheckContext, observation: ClusterObservation) {
        let CheckContext { node, cluster, .. } = *cx;
        match observation {
            ClusterObservation::CheckpointSaving { resource, number, digest, .. } => {
                self.write_began(cx, resource, number, digest);
            }
            ClusterObservation::CheckpointSaved { resource, number, digest } => {
                self.write_completed(cx, resource, number, digest);
            }
            // What the node has read was right when it stopped running.
            ClusterObservation::CheckpointRestored { resource, number, .. }
            | ClusterObservation::CheckpointMissing { resource, number }
                if self.was_overtaken(cx, resource, number) =>
            {
                self.node_mut(node).take_precondition(resource, number);
            }
            ClusterObservation::CheckpointRestored { resource, number, digest } => {
                let precondition = self.node_mut(node).take_precondition(resource, number);
                if precondition == Some(StartPrecondition::Restored) {
                    cx.out.checked(invariant::RESTORED_BEFORE_START);
                }
                if let Some(digest) = digest {
                    self.check_restored(cx, resource, number, digest);
                }
            }
            ClusterObservation::CheckpointMissing { resource, number } => {
                self.check_missing(cx, resource, number)
            }
            // Only the documented case releases the node from a save.
            ClusterObservation::CheckpointSkipped { resource, number } => {
                let tracked = self.node_mut(node);
                if cx.profile().deleted_key_ends_saving
                    && tracked.deleted.contains(&(resource, number))
                    && let Some(checkpoint) = cluster.checkpoint(node, resource, number)
                {
                    tracked.forget_change(checkpoint.key);
                    tracked.owed.remove(&checkpoint.key);
                }
            }
            ClusterObservation::ShutdownTimedOut => self.node_mut(node).owed.clear(),
            ClusterObservation::Formed => {
                let Some(loaded) = cluster.sequence(node) else { return };
                let undone = self.removals.extract_if(.., |_, removal| loaded < *removal);
                self.undone_removals.extend(undone.map(|(id, _)| id));
            }
            ClusterObservation::Reloaded(None) if cluster.holds_quorum(node) => {
                self.forget_removed_files(cx);
            }
            // The node that held the quorum may have failed before it applied a removal.
            ClusterObservation::QuorumAchieved { .. } => self.forget_removed_files(cx),
            ClusterObservation::CheckpointWatched { resource, number, watched } => {
                let file = self.files.entry((resource, number)).or_default();
                file.is_unwatched = !watched;
                file.final_save = None;
            }
            ClusterObservation::Resource { resource, state } => {
                self.resource_changed(cx, resource, state);
            }
            _ => {}
        }
    }

    /// Forgets the files of the checkpoints that the quorum owner no longer lists, because the
    /// number of a removed checkpoint can be used again.
    fn forget_removed_files(&mut self, cx: &CheckContext) {
        let CheckContext { node, cluster, .. } = *cx;
        // The node may have halted in the same event, and then lists nothing.
        let Some(sequence) = cluster.sequence(node) else { return };
        let removed = self.files.extract_if(.., |&(resource, number), _| {
            cluster.checkpoint(node, resource, number).is_none()
        });
        self.removals.extend(removed.map(|(id, _)| (id, sequence)));
    }

    /// Processes a resource's change to `state`.
    fn resource_changed(
        &mut self,
        cx: &mut CheckContext,
        resource: ResourceId,
        state: ResourceState,
    ) {
        let tracked = self.node_mut(cx.node);
        if !matches!(state, ResourceState::OnlinePending | ResourceState::Online) {
            tracked.starting.remove(&resource);
            // `went_offline` must find only other resources among those that are stopping.
            tracked.stopping.remove(&resource);
        }
        match state {
            ResourceState::OnlinePending => {
                tracked.exempt.insert(resource);
                tracked.deleted.retain(|&(of, _)| of != resource);
                self.starts(cx.node, resource, cx.cluster);
            }
            ResourceState::Online => _ = tracked.exempt.remove(&resource),
            ResourceState::OfflinePending => _ = tracked.stopping.insert(resource),
            ResourceState::Failed => _ = tracked.exempt.insert(resource),
            ResourceState::Offline => self.went_offline(cx, resource),
        }
    }

    /// Records that the node has begun to write the content `digest` to the file of a checkpoint.
    fn write_began(&mut self, cx: &CheckContext, resource: ResourceId, number: u32, digest: u64) {
        self.node_mut(cx.node).writing.insert((resource, number), cx.at);
        let file = self.files.entry((resource, number)).or_default();
        // Another node can save the key again while the resource is offline, on request.
        file.final_save.take_if(|save| save.node != cx.node);
        file.unfinished.entry(cx.node).or_default().push(digest);
    }

    /// Records that the node has written the content `digest` to the file of a checkpoint.
    fn write_completed(
        &mut self,
        cx: &mut CheckContext,
        resource: ResourceId,
        number: u32,
        digest: u64,
    ) {
        let CheckContext { at, node, cluster, .. } = *cx;
        let began = self.node_mut(node).writing.remove(&(resource, number)).unwrap_or(at);
        let until = at + time_to_save(cx.profile());
        self.postpone_saves(cx, until);

        let file = self.files.entry((resource, number)).or_default();
        // A node that was hung learns of its write after its successor has replaced the file.
        if began < file.completed_began {
            return;
        }
        file.completed = Some(digest);
        file.completed_began = began;
        file.excuse = None;
        self.undone_removals.remove(&(resource, number));
        let is_overtaken = |&other: &NodeId| {
            self.nodes.get(&other).is_some_and(|tracked| tracked.starting.contains_key(&resource))
                && !cluster.is_up(other, cx.at)
        };
        file.overtaken_readers = cx.plan.config.node_ids().filter(is_overtaken).collect();
        file.final_save = file.is_unwatched.then_some(FinalSave { node, digest });
        // Neither this write nor the node's earlier ones are in doubt any longer.
        if let Some(unfinished) = file.unfinished.get_mut(&node)
            && let Some(index) = unfinished.iter().position(|&begun| begun == digest)
        {
            unfinished.drain(..=index);
        }
    }

    /// Checks that a resource's changed keys were saved before the resource went offline. A
    /// resource that has failed or was still coming online is exempt.
    fn went_offline(&mut self, cx: &mut CheckContext, resource: ResourceId) {
        let CheckContext { at, node, cluster, .. } = *cx;
        let TrackedNode { owed, stopping, exempt, .. } = self.node_mut(node);
        if owed.is_empty() {
            return;
        }
        for checkpoint in cluster.listed_for(node, resource) {
            let lists_key = |&other: &ResourceId| {
                cluster.listed_for(node, other).iter().any(|listed| listed.key == checkpoint.key)
            };
            // The change may be owed by another resource that shares the key.
            if stopping.iter().any(lists_key) {
                continue;
            }
            let was_owed = owed.remove(&checkpoint.key);
            if was_owed && !exempt.iter().any(lists_key) && cluster.is_up(node, at) {
                let key = cluster.key(node, checkpoint.key);
                let action = format!("stopped watching {key} without saving its changes");
                let violation = cx.blame(invariant::SAVED_IS_RESTORED, &action);
                cx.report(violation.with_object(key), None);
            }
        }
    }

    /// Checks the content `digest` that the node has restored from the file of a checkpoint. That
    /// content is from then on the one known to be on disk.
    fn check_restored(
        &mut self,
        cx: &mut CheckContext,
        resource: ResourceId,
        number: u32,
        digest: u64,
    ) {
        let CheckContext { node, cluster, .. } = *cx;
        let subject = || format!("checkpoint {number} of {}", cluster.resource(node, resource));
        let checkpoint = cluster.checkpoint(node, resource, number);
        let excuse = self.excuse(resource, number);
        let report = |cx: &mut CheckContext, invariant, action: String, may_be_torn: bool| {
            let torn = checkpoint.as_ref().filter(|_| may_be_torn);
            let quirk = torn.and_then(|listed| torn_write_quirk(cx, listed));
            let mut violation = cx.blame(invariant, &action);
            violation.excuse.clone_from(&excuse);
            violation
                .objects
                .extend(checkpoint.as_ref().map(|listed| cluster.key(node, listed.key)));
            cx.report(violation.with_object(cluster.resource(node, resource)), quirk);
        };
        let file = self.files.entry((resource, number)).or_default();
        if file.final_save.is_some() {
            cx.out.checked(invariant::SAVED_IS_RESTORED);
        }
        if file.completed.is_some() {
            cx.out.checked(invariant::NEWEST_IS_RESTORED);
        }
        let is_unfinished_write = file.unfinished.values().flatten().any(|&begun| begun == digest);
        let lacks_final_save = file.final_save.take().is_some_and(|save| {
            let saver_began_it =
                file.unfinished.get(&save.node).is_some_and(|begun| begun.contains(&digest));
            save.digest != digest && !saver_began_it
        });
        if lacks_final_save {
            let action =
                format!("restored {} to a state that differs from the saved state", subject());
            report(cx, invariant::SAVED_IS_RESTORED, action, true);
        } else if file.completed.is_some_and(|saved| saved != digest) && !is_unfinished_write {
            let action = format!("restored {} to a state older than the last save", subject());
            report(cx, invariant::NEWEST_IS_RESTORED, action, true);
        }
        file.completed = Some(digest);
        file.excuse = None;
        if let Some(SeenCheckpoint { file, .. }) = &checkpoint {
            cx.out.checked(invariant::NOTHING_COMES_FROM_NOTHING);
            if cluster.has_file(node, file) == Some(false)
                && !is_being_removed(cx, resource, number)
            {
                let action = format!("restored {file}, which does not exist");
                report(cx, invariant::NOTHING_COMES_FROM_NOTHING, action, false);
            }
        }
    }

    /// Returns why nothing is promised for the file of a checkpoint, if that is so.
    fn excuse(&self, resource: ResourceId, number: u32) -> Option<Excuse> {
        self.files.get(&(resource, number))?.excuse.clone()
    }

    /// Records that `resource` is coming online on `node`, and what must be true of its
    /// checkpointed keys before its code starts. A key that has a checkpoint file must be restored
    /// first, and a key without one must keep its contents.
    fn starts(&mut self, node: NodeId, resource: ResourceId, cluster: &dyn ClusterInspector) {
        let starting = &mut self.node_mut(node).starting;
        if starting.contains_key(&resource) {
            return;
        }
        let listed = cluster.listed_for(node, resource);
        if listed.is_empty() {
            return;
        }
        let mut preconditions = SortedMap::new();
        for SeenCheckpoint { number, key, file, digest, .. } in listed {
            let precondition = match cluster.has_file(node, &file) {
                // An unfinished write reached only some replicas, so either outcome is right.
                None => continue,
                Some(true) => StartPrecondition::Restored,
                // A key shared by several resources may be restored from another resource's file.
                Some(false) if cluster.is_shared(node, key) => continue,
                Some(false) => StartPrecondition::Kept { key, digest },
            };
            preconditions.insert(number, precondition);
        }
        starting.insert(resource, preconditions);
    }

    /// Checks the checkpointed registry keys of a resource that is starting. A key with a
    /// checkpoint file must have been restored, and a key without one must be unchanged.
    pub(super) fn runs(&mut self, cx: &mut CheckContext, resource: ResourceId) {
        let CheckContext { node, cluster, .. } = *cx;
        let Some(preconditions) = self.node_mut(node).starting.remove(&resource) else { return };
        for (number, precondition) in preconditions {
            let Some(checkpoint) = cluster.checkpoint(node, resource, number) else { continue };
            let name = cluster.resource(node, resource);
            let key = cluster.key(node, checkpoint.key);
            let violation = match precondition {
                _ if is_being_removed(cx, resource, number) => continue,
                StartPrecondition::Restored => {
                    let action = format!("starts {name} before its key {key} is restored");
                    // The file may have been lost with its replicas since the start began.
                    let file = self.files.get(&(resource, number));
                    let lost = file.filter(|file| file.completed.is_none());
                    let excuse = lost.and_then(|file| file.excuse.clone());
                    Violation { excuse, ..cx.blame(invariant::RESTORED_BEFORE_START, &action) }
                }
                StartPrecondition::Kept { digest, .. } if checkpoint.digest != digest => {
                    let node = cluster.node(node);
                    let detail = format!(
                        "checkpoint {number} of {name} has no file, but its key changed on {node}"
                    );
                    cx.violation(invariant::NOTHING_COMES_FROM_NOTHING, detail)
                }
                StartPrecondition::Kept { .. } => {
                    cx.out.checked(invariant::NOTHING_COMES_FROM_NOTHING);
                    continue;
                }
            };
            cx.report(violation.with_object(key).with_object(name), None);
        }
    }

    /// Checks at the end of the run that no deleted resource still has a checkpoint, and that every
    /// checkpoint file belongs to a checkpoint. The node of `cx` owns the quorum. `quirk_of`
    /// returns the defect that explains a file without a checkpoint.
    pub(super) fn end(cx: &mut CheckContext, quirk_of: impl Fn(&str) -> Quirk) {
        let CheckContext { node, cluster, .. } = *cx;
        let listed = cluster.listed(node);
        let files = unlisted_files(cx);
        if listed.is_empty() && files.is_empty() {
            return;
        }
        cx.out.checked(invariant::NOTHING_LEFT_BEHIND);
        let resources = SortedSet::from_iter(cluster.resources(node));
        if let Some(left) = listed.iter().find(|entry| !resources.contains(&entry.resource)) {
            let detail =
                format!("checkpoint {} of a deleted resource is still listed", left.number);
            let violation = cx.violation(invariant::NOTHING_LEFT_BEHIND, detail);
            cx.report(violation.with_object(cluster.key(node, left.key)), None);
        }
        if let Some(file) = files.iter().min_by_key(|file| quirk_of(file).is_some()) {
            let detail = format!("{file} does not belong to any checkpoint");
            let violation = cx.violation(invariant::NOTHING_LEFT_BEHIND, detail);
            cx.report(violation.with_object(file), quirk_of(file));
        }
    }
}

/// Returns the checkpoint files that belong to no checkpoint in the node's database.
pub(super) fn unlisted_files(cx: &CheckContext) -> Vec<String> {
    let listed = cx.cluster.listed(cx.node);
    let expected = SortedSet::from_iter(listed.iter().map(|entry| entry.file.to_ascii_uppercase()));
    let mut files = cx.cluster.files(cx.node);
    files.retain(|file| !expected.contains(&file.to_ascii_uppercase()));
    files
}

/// Returns the time within which a node must begin to save a changed key.
fn time_to_save(profile: &ClusterProfile) -> SimDuration {
    profile.checkpoint_save_delay + SAVE_TOLERANCE
}

/// Returns `"Q216064"` if the file of `checkpoint` is damaged, and this Windows version restores such files.
fn torn_write_quirk(cx: &CheckContext, checkpoint: &SeenCheckpoint) -> Quirk {
    let is_torn = !cx.profile().checkpoint_atomic && !cx.cluster.is_intact(&checkpoint.file);
    is_torn.then_some("Q216064")
}

/// Returns `true` if the quorum owner has removed a checkpoint, and its file with it. Other nodes apply
/// that update a moment later.
fn is_being_removed(cx: &CheckContext, resource: ResourceId, number: u32) -> bool {
    let mut owners = cx.plan.config.node_ids().filter(|&node| cx.cluster.holds_quorum(node));
    owners.any(|owner| cx.cluster.checkpoint(owner, resource, number).is_none())
}
