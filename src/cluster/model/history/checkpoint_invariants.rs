//! Checks the invariants of registry checkpoints from outside the service. They are listed in
//! [`invariant`].
//!
//! Two things are tracked: registry keys, through the content digests that the world reports, and
//! quorum files, through the digests that the cluster services report. A write that has started may
//! or may not be on disk until its completion is reported. If its node dies first, it stays in
//! doubt forever.

use super::inspector::{
    CheckContext, Checks, ClusterInspector, Quirk, SeenCheckpoint, removal_detection_time,
};
use crate::checkpoint::RETRY;
use crate::config::QuorumStore;
use crate::model::events::KeyEvent;
use crate::model::invariant;
use crate::{ClusterObservation, ClusterProfile, NodeId, NodeSet, ResourceId, ResourceState};
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::{Excuse, Violation};

/// The maximum number of saved digests kept per key.
const SAVES_MAX: usize = 4096;
/// The maximum number of unfinished writes that are remembered per node and checkpoint file.
const OPEN_MAX: usize = 64;
/// The time by which a busy node may be late in starting to save a registry checkpoint.
const SAVE_TOLERANCE: SimDuration = SimDuration::from_millis(100);

/// The tracked state of a checkpoint file.
#[derive(Clone, Debug, Default)]
struct TrackedFile {
    /// The digest of the last content known to be on disk.
    completed: Option<u64>,
    /// The time at which the latest completed write began.
    completed_began: SimTime,
    /// The digests of the writes that each node has started but not completed.
    open: SortedMap<NodeId, Vec<u64>>,
    /// Whether the file's key is no longer watched.
    closed: bool,
    /// The final save that a node completed after it stopped watching the key, as the node and the
    /// digest of the saved content.
    ///
    /// The resource's next owner must restore this content. If the saving node died during another
    /// write, the content of that write is also acceptable.
    final_save: Option<(NodeId, u64)>,
    /// The reason why the last completed write may be gone, if there is one.
    excuse: Option<Excuse>,
    /// The nodes that were hung or paused while they waited for the file, when it was last saved.
    overtaken_readers: NodeSet,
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

/// The checker of one cluster's checkpoint invariants.
#[derive(Clone, Debug, Default)]
pub(super) struct CheckpointChecker {
    /// For each registry key, the digests of all contents that have been saved.
    saved: SortedMap<u64, SortedSet<u64>>,
    files: SortedMap<(ResourceId, u32), TrackedFile>,
    starting: SortedMap<(NodeId, ResourceId), SortedMap<u32, StartPrecondition>>,
    /// The last reported digest of each key on each node.
    content: SortedMap<(NodeId, u64), u64>,
    unsaved: SortedMap<NodeId, UnsavedKeys>,
    /// The keys that still had unsaved changes when their node stopped watching them. The node must
    /// save each of these keys before the key's resource goes offline.
    owed: SortedSet<(NodeId, u64)>,
    /// The resources that have failed or have not finished coming online. Such a resource is
    /// terminated instead of being stopped cleanly, so its keys need not be saved.
    exempt: SortedSet<(NodeId, ResourceId)>,
    /// The resources that are going offline.
    stopping: SortedSet<(NodeId, ResourceId)>,
    /// The checkpoint files being written, each with the time at which the write began.
    writing: SortedMap<(NodeId, ResourceId, u32), SimTime>,
    /// The sequence number of the database when a checkpoint was last removed.
    last_removal: u64,
    /// Whether a cluster has formed without that removal. The checkpoint is then listed again, but its
    /// file may have gone to another key.
    has_undone_removal: bool,
}

impl CheckpointChecker {
    /// Forgets the state of a node whose service has ended.
    pub(super) fn down(&mut self, node: NodeId) {
        self.starting.retain(|(of, _), _| *of != node);
        self.content.retain(|(of, _), _| *of != node);
        self.unsaved.remove(&node);
        self.owed.retain(|(of, _)| *of != node);
        self.exempt.retain(|(of, _)| *of != node);
        self.stopping.retain(|(of, _)| *of != node);
        self.writing.retain(|(of, ..), _| *of != node);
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
    fn missing(&mut self, cx: &mut CheckContext, resource: ResourceId, number: u32) {
        // The key is watched only from now on, so an edit during the search for the file was not seen.
        if let Some(all) = self.starting.get_mut(&(cx.node, resource))
            && let Some(StartPrecondition::Kept { digest, .. }) = all.get_mut(&number)
            && let Some(checkpoint) = cx.cluster.checkpoint(cx.node, resource, number)
        {
            *digest = checkpoint.digest;
        }
        let file = self.files.entry((resource, number)).or_default();
        file.final_save = None;
        if file.completed.take().is_some() && cx.plan.config.store() == QuorumStore::Replicas {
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
        // Event 1080: a quorum file could not be written.
        if id == 1080 {
            self.writing.retain(|(of, ..), _| *of != cx.node);
            let until = cx.at + RETRY + cx.profile().checkpoint_save_delay + SAVE_TOLERANCE;
            self.postpone_saves(cx, until);
        }
    }

    fn postpone_saves(&mut self, cx: &mut CheckContext, until: SimTime) {
        let unsaved = self.unsaved.entry(cx.node).or_default();
        unsaved.postponed = unsaved.postponed.max(until);
        if !unsaved.due.is_empty() {
            cx.out.set_deadline(unsaved.postponed);
        }
    }

    /// Stops expecting a node to save a key. Returns `true` if a save was expected.
    fn forget_change(&mut self, (node, key): (NodeId, u64)) -> bool {
        self.unsaved.get_mut(&node).is_some_and(|unsaved| unsaved.due.remove(&key).is_some())
    }

    /// Reports the changes whose save should have started by now.
    pub(super) fn overdue(&mut self, checks: &mut Checks) {
        let Checks { at, cluster, .. } = *checks;
        for (&node, unsaved) in &mut self.unsaved {
            if unsaved.due.is_empty() || at < unsaved.earliest.max(unsaved.postponed) {
                continue;
            }
            // The end of a write postpones the saves, and sets the next deadline.
            let write = self.writing.range((node, ResourceId(0), 0)..).next();
            if write.is_some_and(|((of, ..), _)| *of == node) {
                continue;
            }
            let cx = &mut checks.of(node);
            if !cluster.is_up(node, at) {
                unsaved.postponed = at + removal_detection_time(cx.profile());
                cx.out.set_deadline(unsaved.postponed);
                continue;
            }
            for (key, due) in unsaved.due.extract_if(.., |_, due| *due <= at) {
                let allowed = cx.profile().checkpoint_save_delay + SAVE_TOLERANCE;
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
        let of = (node, key);
        let before = self.content.insert(of, digest);
        match event {
            KeyEvent::Changed if before.is_some_and(|before| before != digest) => {
                self.key_changed(cx, key);
            }
            KeyEvent::Saved => {
                self.forget_change(of);
                self.owed.remove(&of);
                let saved = self.saved.entry(key).or_default();
                if saved.len() < SAVES_MAX {
                    saved.insert(digest);
                }
            }
            KeyEvent::NotSaved => {
                // The service attempted the save in time. A missing key has nothing to save, and
                // the file of an inaccessible key keeps its content.
                self.forget_change(of);
                self.owed.remove(&of);
            }
            KeyEvent::Unwatched => {
                if self.forget_change(of) {
                    self.owed.insert(of);
                }
            }
            KeyEvent::Restored => {
                self.forget_change(of);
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
        let due = at + cx.profile().checkpoint_save_delay + SAVE_TOLERANCE;
        let unsaved = self.unsaved.entry(node).or_default();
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
        for (_, all) in self.starting.iter_mut().filter(|((on, _), _)| *on == node) {
            all.retain(|_, precondition| !is_void(precondition));
        }
    }

    /// Checks that a key was restored to a content that has been saved.
    fn check_was_saved(&self, cx: &mut CheckContext, key: u64, digest: u64) {
        let Some(saved) = self.saved.get(&key) else { return };
        cx.out.checked(invariant::RESTORED_WAS_SAVED);
        // A full set may lack the digest of a later save.
        if saved.len() == SAVES_MAX || saved.contains(&digest) {
            return;
        }

        let key = cx.cluster.key(cx.node, key);
        let action = format!("restored {key} to a state that was never saved");
        let mut violation = cx.blame(invariant::RESTORED_WAS_SAVED, &action);
        violation.excuse = self.has_undone_removal.then_some(Excuse::Rule("log/all-up"));
        cx.report(violation.with_object(key), torn_write_quirk(cx.profile()));
    }

    /// Processes an observation from a node's service.
    pub(super) fn observed(&mut self, cx: &mut CheckContext, observation: ClusterObservation) {
        let CheckContext { at, node, cluster, .. } = *cx;
        match observation {
            ClusterObservation::CheckpointSaving { resource, number, digest, .. } => {
                self.writing.insert((node, resource, number), at);
                let file = self.files.entry((resource, number)).or_default();
                // Another node can save the key again while the resource is offline, on request.
                file.final_save.take_if(|(saver, _)| *saver != node);
                let open = file.open.entry(node).or_default();
                if open.len() < OPEN_MAX {
                    open.push(digest);
                }
            }
            ClusterObservation::CheckpointSaved { resource, number, digest } => {
                self.write_completed(cx, resource, number, digest);
            }
            // What the node has read was right when it stopped running.
            ClusterObservation::CheckpointRestored { resource, number, .. }
            | ClusterObservation::CheckpointMissing { resource, number }
                if self.was_overtaken(cx, resource, number) =>
            {
                if let Some(all) = self.starting.get_mut(&(node, resource)) {
                    all.remove(&number);
                }
            }
            ClusterObservation::CheckpointRestored { resource, number, digest } => {
                if let Some(all) = self.starting.get_mut(&(node, resource))
                    && all.remove(&number) == Some(StartPrecondition::Restored)
                {
                    cx.out.checked(invariant::RESTORED_BEFORE_START);
                }
                if let Some(digest) = digest {
                    self.restored(cx, resource, number, digest);
                }
            }
            ClusterObservation::CheckpointMissing { resource, number } => {
                self.missing(cx, resource, number)
            }
            ClusterObservation::ShutdownTimedOut => self.owed.retain(|(of, _)| *of != node),
            ClusterObservation::Formed => {
                let is_undone = cluster.sequence(node).is_some_and(|has| has < self.last_removal);
                self.has_undone_removal |= is_undone;
            }
            ClusterObservation::Reloaded(None) if cluster.holds_quorum(node) => {
                // The number of a removed checkpoint can be used again.
                let known = self.files.len();
                self.files.retain(|&(resource, number), _| {
                    cluster.checkpoint(node, resource, number).is_some()
                });
                if self.files.len() < known {
                    self.last_removal =
                        cluster.sequence(node).expect("the quorum owner is a member");
                }
            }
            ClusterObservation::CheckpointWatched { resource, number, watched } => {
                let file = self.files.entry((resource, number)).or_default();
                file.closed = !watched;
                file.final_save = None;
            }
            ClusterObservation::Resource { resource, state: ResourceState::OnlinePending } => {
                self.exempt.insert((node, resource));
                self.starts(node, resource, cluster);
            }
            ClusterObservation::Resource { resource, state: ResourceState::Online } => {
                self.exempt.remove(&(node, resource));
            }
            ClusterObservation::Resource { resource, state } => {
                self.starting.remove(&(node, resource));
                self.stopping.remove(&(node, resource));
                match state {
                    ResourceState::OfflinePending => _ = self.stopping.insert((node, resource)),
                    ResourceState::Failed => _ = self.exempt.insert((node, resource)),
                    ResourceState::Offline => self.went_offline(cx, resource),
                    _ => {}
                }
            }
            _ => {}
        }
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
        let began = self.writing.remove(&(node, resource, number)).unwrap_or(at);
        let until = at + cx.profile().checkpoint_save_delay + SAVE_TOLERANCE;
        self.postpone_saves(cx, until);

        let file = self.files.entry((resource, number)).or_default();
        // A node that was hung learns of its write after its successor has replaced the file.
        if began < file.completed_began {
            return;
        }
        file.completed = Some(digest);
        file.completed_began = began;
        file.excuse = None;
        let is_overtaken = |&other: &NodeId| {
            self.starting.contains_key(&(other, resource)) && !cluster.is_up(other, cx.at)
        };
        file.overtaken_readers = cx.plan.config.node_ids().filter(is_overtaken).collect();
        file.final_save = file.closed.then_some((node, digest));
        if let Some(open) = file.open.get_mut(&node) {
            let upto = open.iter().position(|of| *of == digest).map_or(0, |at| at + 1);
            open.drain(..upto);
        }
    }

    /// Checks that a resource's changed keys were saved before the resource went offline. A
    /// resource that has failed or was still coming online is exempt.
    fn went_offline(&mut self, cx: &mut CheckContext, resource: ResourceId) {
        let CheckContext { at, node, cluster, .. } = *cx;
        if self.owed.is_empty() {
            return;
        }
        for checkpoint in cluster.listed_for(node, resource) {
            // The change may be owed by another resource that shares the key.
            let lists_key = |&(of, other): &(NodeId, ResourceId)| {
                of == node
                    && cluster.listed_for(node, other).iter().any(|own| own.key == checkpoint.key)
            };
            if self.stopping.iter().any(lists_key) || !self.owed.remove(&(node, checkpoint.key)) {
                continue;
            }
            if !self.exempt.iter().any(lists_key) && cluster.is_up(node, at) {
                let key = cluster.key(node, checkpoint.key);
                let action = format!("stopped watching {key} without saving its changes");
                let violation = cx.blame(invariant::SAVED_IS_RESTORED, &action);
                cx.report(violation.with_object(key), None);
            }
        }
    }

    fn restored(&mut self, cx: &mut CheckContext, resource: ResourceId, number: u32, digest: u64) {
        let CheckContext { node, cluster, .. } = *cx;
        let what = || format!("checkpoint {number} of {}", cluster.resource(node, resource));
        let checkpoint = cluster.checkpoint(node, resource, number);
        let excuse = self.excuse(resource, number);
        let report = |cx: &mut CheckContext, invariant, action: String, quirk| {
            let mut violation = cx.blame(invariant, &action);
            violation.excuse.clone_from(&excuse);
            violation.objects.extend(checkpoint.as_ref().map(|own| cluster.key(node, own.key)));
            cx.report(violation.with_object(cluster.resource(node, resource)), quirk);
        };
        let torn_write = torn_write_quirk(cx.profile());
        let file = self.files.entry((resource, number)).or_default();
        if file.final_save.is_some() {
            cx.out.checked(invariant::SAVED_IS_RESTORED);
        }
        if file.completed.is_some() {
            cx.out.checked(invariant::NEWEST_IS_RESTORED);
        }
        let open = file.open.values().flatten().any(|of| *of == digest);
        let lacks_final_save = file.final_save.take().is_some_and(|(by, saved)| {
            let begun = file.open.get(&by).is_some_and(|open| open.contains(&digest));
            saved != digest && !begun
        });
        if lacks_final_save {
            let action =
                format!("restored {} to a state that differs from the saved state", what());
            report(cx, invariant::SAVED_IS_RESTORED, action, torn_write);
        } else if file.completed.is_some_and(|saved| saved != digest) && !open {
            let action = format!("restored {} to a state older than the last save", what());
            report(cx, invariant::NEWEST_IS_RESTORED, action, torn_write);
        }
        file.completed = Some(digest);
        if let Some(SeenCheckpoint { file, .. }) = &checkpoint {
            cx.out.checked(invariant::NOTHING_COMES_FROM_NOTHING);
            if cluster.has_file(node, file) == Some(false)
                && !is_being_removed(cx, resource, number)
            {
                let action = format!("restored {file}, which does not exist");
                report(cx, invariant::NOTHING_COMES_FROM_NOTHING, action, None);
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
        if self.starting.contains_key(&(node, resource)) {
            return;
        }
        let listed = cluster.listed_for(node, resource);
        if listed.is_empty() {
            return;
        }
        let mut preconditions = SortedMap::new();
        for SeenCheckpoint { number, key, file, digest, .. } in listed {
            match cluster.has_file(node, &file) {
                // An unfinished write reached only some replicas, so either outcome is right.
                None => None,
                Some(true) => preconditions.insert(number, StartPrecondition::Restored),
                // A key shared by several resources may be restored from another resource's file.
                Some(false) if cluster.is_shared(node, key) => None,
                Some(false) => {
                    preconditions.insert(number, StartPrecondition::Kept { key, digest })
                }
            };
        }
        self.starting.insert((node, resource), preconditions);
    }

    /// Checks the checkpointed registry keys of a resource that is starting. A key with a
    /// checkpoint file must have been restored, and a key without one must be unchanged.
    pub(super) fn runs(&mut self, cx: &mut CheckContext, resource: ResourceId) {
        let CheckContext { node, cluster, .. } = *cx;
        let Some(before) = self.starting.remove(&(node, resource)) else { return };
        for (number, before) in before {
            let Some(checkpoint) = cluster.checkpoint(node, resource, number) else { continue };
            let name = cluster.resource(node, resource);
            let key = cluster.key(node, checkpoint.key);
            let violation = match before {
                _ if is_being_removed(cx, resource, number) => continue,
                StartPrecondition::Restored => {
                    let action = format!("starts {name} before its key {key} is restored");
                    // The file may have been lost with its replicas since the start began.
                    let excuse = self.excuse(resource, number);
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
    /// checkpoint file belongs to a checkpoint. The node of `cx` owns the quorum. `two_writers`
    /// explains a file that a second cluster has left.
    pub(super) fn end(cx: &mut CheckContext, two_writers: Quirk) {
        let CheckContext { node, cluster, .. } = *cx;
        let listed = cluster.listed(node);
        let files = cluster.files(node);
        if listed.is_empty() && files.is_empty() {
            return;
        }
        cx.out.checked(invariant::NOTHING_LEFT_BEHIND);
        let resources = SortedSet::from_iter(cluster.resources(node));
        if let Some(left) = listed.iter().find(|one| !resources.contains(&one.resource)) {
            let detail =
                format!("checkpoint {} of a deleted resource is still listed", left.number);
            let violation = cx.violation(invariant::NOTHING_LEFT_BEHIND, detail);
            cx.report(violation.with_object(cluster.key(node, left.key)), None);
        }
        let expected = SortedSet::from_iter(listed.iter().map(|one| one.file.to_ascii_uppercase()));
        if let Some(file) = files.iter().find(|file| !expected.contains(&file.to_ascii_uppercase()))
        {
            let detail = format!("{file} does not belong to any checkpoint");
            let violation = cx.violation(invariant::NOTHING_LEFT_BEHIND, detail);
            cx.report(violation.with_object(file), two_writers);
        }
    }
}

/// Returns `"Q216064"` if this Windows version may restore a partly written checkpoint file, and
/// `None` otherwise. The string identifies the Knowledge Base article that documents the bug.
fn torn_write_quirk(profile: &ClusterProfile) -> Quirk {
    (!profile.checkpoint_atomic).then_some("Q216064")
}

/// Returns `true` if the quorum owner has removed a checkpoint, and its file with it. Other nodes apply
/// that update a moment later.
fn is_being_removed(cx: &CheckContext, resource: ResourceId, number: u32) -> bool {
    let mut owners = cx.plan.config.node_ids().filter(|&node| cx.cluster.holds_quorum(node));
    owners.any(|owner| cx.cluster.checkpoint(owner, resource, number).is_none())
}
