//! Tracks checkpointed registry keys: which node changed which value and when, what each checkpoint
//! saved and restored, and what was lost. Failure messages, the timeline and the loss metrics all
//! draw on this.
//!
//! A change is lost when a node continues with content that lacks it:
//!
//! - A key is restored over an edit made while it was not watched (Q174070: its resource was
//!   offline, or the node was not the owner), or over an unsaved write by a failed service.
//! - A node takes over a resource, and the checkpoint lacks the previous owner's latest changes,
//!   because that node crashed or made the change while the resource was offline.
//! - Two nodes run the resource at once, and one of them stops. Its changes since the version that
//!   both started from are lost, even those that it had saved.
//!
//! A change does not count as lost if it was reverted by hand, is in the restored content anyway,
//! or was made while the key was not checkpointed. If a value was written many times, each lost
//! write counts, and it counts once. [`KeyLineage`] knows which changes each copy descends from.
//!
//! The tracker finds changes by comparing each node's registry with its own copy of each key. An
//! event only marks the node, and [`KeyTracker::record_changes`] compares at the end of the
//! instant. Whatever replaces a key without being an edit, such as a boot or a restore, must
//! therefore call [`KeyTracker::reset_baseline`] before then.

use super::lineage::{KeyLineage, Succession, Successor, Write};
use super::listed::{CheckpointId, FEW_KEYS, ListedKeys, visit_changed};
use super::parts::{PartContent, PartPath, content_at, display_value};
use crate::history::inspector::{ClusterInspector, ClusterStateView};
use crate::host::current::{name_of, owner_of};
use crate::host::events::{ClusterProtocolEvent, KeyEvent};
use crate::machines::config::ClusterConfig;
use crate::machines::database::Database;
use crate::machines::io::{ClusterObservation, SaveCause};
use crate::machines::wire::{NodeId, NodeSet, ResourceId};
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_registry::{KeyPath, RegKey, Registry};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_sim::{HostEventKind, HostState};

/// The maximum number of saves of a constantly changing key that the timeline shows. Further saves
/// are only counted.
const SHOWN_MAX: u32 = 5;
/// The maximum number of values named in a timeline line about a save.
const NAMED_MAX: usize = 3;

/// Lost changes to one part of a key.
#[derive(Clone, Debug)]
pub(crate) struct KeyLoss {
    /// The time at which the changes were lost.
    pub at: SimTime,
    /// The resource that the checkpoint belongs to.
    pub resource: ResourceId,
    /// The number of lost writes.
    pub count: u64,
    /// The times of the first and the last lost write.
    pub(crate) changed: (SimTime, SimTime),
    /// The node on which the changes were made.
    pub(crate) node: NodeId,
    /// The node that continued without the changes.
    pub(crate) successor: NodeId,
    pub(crate) key: KeyPath,
    place: PartPath,
    lost_content: PartContent,
    /// The content that the affected value or subkey has now, after the change was lost.
    current_content: PartContent,
    /// The time at which the checkpoint was last saved, or `None` if that save is gone.
    pub(crate) saved: Option<SimTime>,
}

/// The tracker of one cluster's checkpointed keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyTracker {
    listed: ListedKeys,
    /// The sequence number that the cluster database had when `listed` was read from it.
    sequence: u64,
    /// The content of each key on each node, or `None` where the key does not exist.
    copies: SortedMap<(NodeId, KeyPath), Option<Arc<RegKey>>>,
    lineages: SortedMap<KeyPath, KeyLineage>,
    /// Each node's whole registry when its `copies` were last brought up to date. It shows which
    /// keys have changed since, and is kept only if there are many keys.
    registries: SortedMap<NodeId, RegKey>,
    /// The checkpoints whose keys each node is watching.
    watched: SortedSet<(NodeId, CheckpointId)>,
    /// The checkpoints that a node was watching when its cluster service stopped, until the node is
    /// a member again. Their resources may still be running and writing there.
    abandoned: SortedSet<(NodeId, CheckpointId)>,
    /// The checkpoints that a node has ceased to watch in this instant, after its registry had changed.
    just_unwatched: SortedSet<(NodeId, CheckpointId)>,
    /// The time at which each node last read a key for a save, by key number.
    read_at: SortedMap<(NodeId, u64), SimTime>,
    /// The saves in progress, keyed by node and checkpoint.
    saving: SortedMap<(NodeId, CheckpointId), Save>,
    /// The latest save that was in progress when a node stopped.
    interrupted: SortedMap<(NodeId, CheckpointId), Save>,
    /// For each checkpoint, the time at which the content of its file was read from the registry.
    saved_at: SortedMap<CheckpointId, SimTime>,
    /// The digest of the content that each checkpoint last had when it was saved or restored.
    digests: SortedMap<CheckpointId, u64>,
    /// The number of saves of each checkpoint that were caused by a change to its key. The count is
    /// reset when the timeline reports a restore, or a save for any other reason.
    save_counts: SortedMap<CheckpointId, u32>,
    /// The nodes whose registry has changed at the current simulated time.
    changed_nodes: NodeSet,
    /// The resources that have had a checkpointed key at any time.
    checkpointed: SortedSet<ResourceId>,
    /// The node that has most recently restored, saved or begun to watch each checkpoint.
    latest_users: SortedMap<CheckpointId, NodeId>,
    /// The resources whose number of lost changes is a lower bound. Empty until the run has ended.
    undercounted: SortedSet<ResourceId>,
    pub losses: Vec<KeyLoss>,
    /// For each occasion on which changes were lost, the time from the first to the last of them.
    pub recovery_points: Distribution,
    /// Timeline lines that have not been emitted yet.
    pub(crate) notes: Vec<KeyNote>,
}

/// A line of the timeline about a checkpointed key.
#[derive(Clone, Debug)]
pub(crate) struct KeyNote {
    pub(crate) key: KeyPath,
    pub(crate) text: String,
    pub(crate) is_loss: bool,
}

/// A save of a checkpoint that has not been confirmed.
#[derive(Copy, Clone, Debug)]
struct Save {
    /// The time at which the registry key was read.
    read: SimTime,
    cause: SaveCause,
    digest: u64,
}

impl KeyTracker {
    /// Creates a tracker for a cluster's initial checkpoints.
    pub(crate) fn new(config: &ClusterConfig) -> KeyTracker {
        let listed = ListedKeys::new(&Database::initial_checkpoints(config));
        let checkpointed = listed.resources().collect();
        KeyTracker { listed, checkpointed, ..KeyTracker::default() }
    }

    /// Returns the resources that had a checkpointed key at some time in the run. If `of` is given,
    /// only that resource is considered.
    pub(crate) fn checkpointed(&self, of: Option<ResourceId>) -> impl Iterator<Item = ResourceId> {
        self.checkpointed.iter().copied().filter(move |&id| of.is_none_or(|of| id == of))
    }

    /// Returns the losses within an interval. If `of` is given, only the losses of that resource are
    /// returned.
    pub(crate) fn lost(
        &self,
        of: Option<ResourceId>,
        (from, until): (SimTime, SimTime),
    ) -> impl DoubleEndedIterator<Item = &KeyLoss> {
        self.losses.iter().filter(move |loss| {
            (from..=until).contains(&loss.at) && of.is_none_or(|of| loss.resource == of)
        })
    }

    /// Returns `true` if the run has ended, and the resource `of`, or any resource, may have lost more
    /// changes than [`KeyTracker::lost`] lists.
    pub(crate) fn may_have_lost_more(&self, of: Option<ResourceId>) -> bool {
        self.undercounted.iter().any(|&id| of.is_none_or(|of| id == of))
    }

    /// Returns the content of `key` on `node` before the changes of the current instant.
    pub(crate) fn previous_content(&self, node: NodeId, key: &KeyPath) -> Option<&RegKey> {
        self.copies.get(&(node, key.clone()))?.as_deref()
    }

    /// Returns `true` if `node` is writing the file of a checkpoint.
    pub(crate) fn is_saving(&self, node: NodeId, checkpoint: CheckpointId) -> bool {
        self.saving.contains_key(&(node, checkpoint))
    }

    /// Processes one event from a node.
    pub(crate) fn on_event(&mut self, node: NodeId, event: HostEventKind, view: &ClusterStateView) {
        match (event, event.protocol_event()) {
            (HostEventKind::Up, _) => {
                self.registries.remove(&node);
                self.abandoned.retain(|(holder, _)| *holder != node);
                self.reset_baseline(node, &KeyPath::root(), view);
            }
            (HostEventKind::Down(_), _) | (_, Some(&ClusterProtocolEvent::Down(_))) => {
                self.abandoned.extend(self.watched.iter().filter(|(holder, _)| *holder == node));
                self.watched.retain(|(holder, _)| *holder != node);
                self.interrupted
                    .extend(self.saving.extract_if(.., |(holder, _), _| *holder == node));
            }
            (HostEventKind::Registry, _) => self.changed_nodes.insert(node),
            (_, Some(&ClusterProtocolEvent::Key { key, event, .. })) => {
                self.on_key_event(node, key, event, view)
            }
            (_, Some(&ClusterProtocolEvent::Observed(observation))) => {
                self.on_observation(node, observation, view)
            }
            _ => {}
        }
    }

    /// Processes an event on the key whose path has the digest `number`.
    fn on_key_event(
        &mut self,
        node: NodeId,
        number: u64,
        event: KeyEvent,
        view: &ClusterStateView,
    ) {
        if event == KeyEvent::Saved {
            // Record this for unlisted keys too, because a new checkpoint is read before it is
            // listed.
            self.read_at.insert((node, number), view.at);
        }
        let first = self.listed.ids_of(number).next();
        let Some(key) = first.and_then(|id| self.listed.get(&id)) else { return };
        match event {
            // With no service running, this is the initial save made during cluster setup.
            KeyEvent::Saved if view.service(node).is_none() => {
                self.saved_at.extend(self.listed.ids_of(number).map(|id| (id, view.at)));
            }
            KeyEvent::NotSaved => {
                let why = match content(node, key, view) {
                    Some(_) => "the cluster service is denied access",
                    None => "it does not exist",
                };
                let text = format!("cannot save {key}: {why}; the checkpoint is unchanged");
                self.notes.push(KeyNote { key: key.clone(), text, is_loss: false });
            }
            KeyEvent::Deleted if view.plan.config.profile.deleted_key_ends_saving => {
                let text = format!("silently stops saving {key}, because the key was deleted");
                self.notes.push(KeyNote { key: key.clone(), text, is_loss: false });
            }
            KeyEvent::Restored | KeyEvent::Spoilt => self.reset_baseline(node, &key.clone(), view),
            _ => {}
        }
    }

    fn on_observation(
        &mut self,
        node: NodeId,
        observation: ClusterObservation,
        view: &ClusterStateView,
    ) {
        match observation {
            ClusterObservation::Reloaded(None) => self.on_reloaded(node, view),
            ClusterObservation::Formed | ClusterObservation::Joined => {
                self.abandoned.retain(|(holder, _)| *holder != node);
            }
            ClusterObservation::CheckpointWatched { resource, number, watched } => {
                let id = (resource, number);
                if watched {
                    self.watched.insert((node, id));
                    // The resource starts from this copy, even if there was no file to restore.
                    self.record_losses(node, id, Succession::Started, view);
                } else if self.watched.remove(&(node, id)) && self.changed_nodes.contains(node) {
                    self.just_unwatched.insert((node, id));
                }
            }
            ClusterObservation::CheckpointSaving { resource, number, cause, digest } => {
                let id = (resource, number);
                // A checkpoint that is being added or deleted is not listed.
                let Some(key) = self.listed.get(&id) else { return };
                let read = self.read_at.get(&(node, key.digest())).copied().unwrap_or(view.at);
                self.saving.insert((node, id), Save { read, cause, digest });
            }
            ClusterObservation::CheckpointSaved { resource, number, .. } => {
                self.on_saved(node, (resource, number), view);
            }
            ClusterObservation::CheckpointRestored { resource, number, digest } => {
                self.on_restored(node, (resource, number), digest, view);
            }
            _ => {}
        }
    }

    /// Handles the confirmation that `node` has written the file of a checkpoint.
    fn on_saved(&mut self, node: NodeId, id: CheckpointId, view: &ClusterStateView) {
        let Some(save) = self.saving.remove(&(node, id)) else { return };
        // A node that was hung learns of its write after its successor has replaced the file.
        if self.saved_at.get(&id).is_some_and(|&latest| latest > save.read) {
            return;
        }
        self.record_save(node, id, save, view);
        self.record_losses(node, id, Succession::Continued, view);
    }

    /// Handles an attempt by `node` to restore a checkpoint. `digest` identifies the restored
    /// content, and is `None` if the attempt failed.
    fn on_restored(
        &mut self,
        node: NodeId,
        id: CheckpointId,
        digest: Option<u64>,
        view: &ClusterStateView,
    ) {
        let Some(key) = self.listed.get(&id).cloned() else { return };
        let (resource, _) = id;
        let name = name_of(resource, view.site, view.world);
        let omitted = self.take_omitted_note(id);
        let Some(digest) = digest else {
            let text =
                format!("cannot restore {key} for {name} (event 1024); the local key is unchanged");
            return self.notes.push(KeyNote { key, text, is_loss: false });
        };

        // An older database brings back an older save, whose time is no longer known.
        let is_other = self.digests.insert(id, digest).is_some_and(|latest| latest != digest);
        if is_other && view.plan.config.is_failover_cluster() {
            self.saved_at.remove(&id);
        }
        // A save can reach the file although its node never learned so.
        for (&(_, checkpoint), save) in self.saving.iter().chain(&self.interrupted) {
            let was_restored = checkpoint == id && save.digest == digest;
            if was_restored && self.saved_at.get(&id).is_none_or(|&latest| latest < save.read) {
                self.saved_at.insert(id, save.read);
            }
        }
        let origin = match self.saved_at.get(&id) {
            None => String::new(),
            Some(&SimTime::ZERO) => ", as saved when the cluster was installed".to_string(),
            Some(saved) => format!(", as saved at {saved}"),
        };
        let text = format!("restores {key} before {name} goes online{origin}{omitted}");
        self.notes.push(KeyNote { key, text, is_loss: false });
        self.record_losses(node, id, Succession::Restored, view);
    }

    /// Rereads from the cluster database which registry keys are checkpointed. Edits made to a key
    /// while it was not checkpointed are never counted as lost.
    fn on_reloaded(&mut self, node: NodeId, view: &ClusterStateView) {
        let Some(service) = view.service(node) else { return };
        let database = service.database();
        if self.sequence == database.sequence && self.sequence != 0 {
            return;
        }
        self.sequence = database.sequence;
        let listed = ListedKeys::new(&database.all_checkpoints());
        let stays =
            |id: &CheckpointId| listed.get(id).is_some_and(|key| self.listed.get(id) == Some(key));
        self.saved_at.retain(|id, _| stays(id));
        self.save_counts.retain(|id, _| stays(id));
        self.copies.retain(|(_, key), _| self.listed.contains(key) && listed.contains(key));
        self.lineages.retain(|key, _| listed.contains(key));
        self.checkpointed.extend(listed.resources());
        self.listed = listed;
        for node in view.plan.config.node_ids() {
            for key in self.listed.keys() {
                let current = || content(node, key, view).cloned();
                self.copies.entry((node, key.clone())).or_insert_with(current);
            }
        }
        self.registries.clear();
    }

    /// Accepts the current contents of a node's registry as the new baseline for detecting changes,
    /// without recording a change.
    ///
    /// Only checkpointed keys at, above or below the path `at` are affected.
    fn reset_baseline(&mut self, node: NodeId, at: &KeyPath, view: &ClusterStateView) {
        for key in self.listed.overlapping(at) {
            let current = content(node, key, view).cloned();
            self.copies.insert((node, key.clone()), current);
        }
    }

    /// Returns `true` if [`KeyTracker::record_changes`] has anything to do.
    pub(crate) fn has_changes(&self) -> bool {
        !self.changed_nodes.is_empty()
    }

    /// Records the registry changes made at the instant that has just ended.
    pub(crate) fn record_changes(&mut self, view: &ClusterStateView) {
        for node in std::mem::take(&mut self.changed_nodes).iter() {
            let keys = self.listed.keys();
            let root = view.registry(node).map(Registry::root);
            let before = match root {
                Some(root) if keys.len() > FEW_KEYS => self.registries.insert(node, root.clone()),
                _ => None,
            };
            visit_changed(keys, 0, (before.as_ref(), root), &mut |key| {
                let current = content(node, key, view);
                let copy = self.copies.entry((node, key.clone())).or_default();
                // A key that still shares its allocation with the copy has not changed.
                if copy.as_ref().map(Arc::as_ptr) == current.map(Arc::as_ptr) {
                    return;
                }
                let is_owned = |id: &CheckpointId| {
                    self.watched.contains(&(node, *id))
                        || self.just_unwatched.contains(&(node, *id))
                        || self.abandoned.contains(&(node, *id))
                        || owner_of(id.0, view.site, view.world) == Some(node)
                };
                let owned = Vec::from_iter(self.listed.ids_of(key.digest()).filter(is_owned));
                let lineage = self.lineages.entry(key.clone()).or_default();
                let write = Write { node, at: view.at, owned };
                lineage.record(copy.as_deref(), current.map(Arc::as_ref), &write);
                *copy = current.cloned();
            });
        }
        self.just_unwatched.clear();
    }

    /// Marks the changes that a completed save contains as saved, and adds a timeline line unless
    /// [`SHOWN_MAX`] is exceeded.
    fn record_save(&mut self, node: NodeId, id: CheckpointId, save: Save, view: &ClusterStateView) {
        let Save { read, cause, .. } = save;
        let Some(key) = self.listed.get(&id).cloned() else { return };
        self.saved_at.insert(id, read);
        self.digests.insert(id, save.digest);
        let saves = self.save_counts.entry(id).or_default();
        *saves += u32::from(cause == SaveCause::Changed);
        let is_shown = cause != SaveCause::Changed || *saves <= SHOWN_MAX;
        let lineage = self.lineages.get_mut(&key);
        let parts = lineage.map(|lineage| lineage.save(node, read)).unwrap_or_default();
        if !is_shown {
            return;
        }
        let values = describe_saved(&parts);
        let resource = name_of(id.0, view.site, view.world);
        let why = match cause {
            SaveCause::Added => format!("the key was added to the checkpoints of {resource}"),
            SaveCause::Changed => format!("the key changed while {resource} was online"),
            SaveCause::Offline => format!("{resource} is going offline"),
            SaveCause::Recovered => "all checkpoints are being recreated".to_string(),
        };
        let omitted =
            if cause == SaveCause::Changed { String::new() } else { self.take_omitted_note(id) };
        let text = format!("saves {key}: {why}{values}{omitted}");
        self.notes.push(KeyNote { key, text, is_loss: false });
    }

    /// Returns a suffix that states how many saves the timeline omitted, and resets the count.
    fn take_omitted_note(&mut self, id: CheckpointId) -> String {
        match self.save_counts.remove(&id).unwrap_or(0).saturating_sub(SHOWN_MAX) {
            0 => String::new(),
            1 => "; one earlier save is not shown".to_string(),
            times => format!("; {times} earlier saves are not shown"),
        }
    }

    /// Records which changes to a checkpointed key are lost because the copy on `node` lacks them.
    /// Called when `node` restores, saves or begins to watch the key.
    fn record_losses(
        &mut self,
        node: NodeId,
        id: CheckpointId,
        reason: Succession,
        view: &ClusterStateView,
    ) {
        self.latest_users.insert(id, node);
        let Some(key) = self.listed.get(&id).cloned() else { return };
        let Some(copy) = self.copies.get(&(node, key.clone())) else { return };
        let Some(lineage) = self.lineages.get_mut(&key) else { return };
        let mut rivals = NodeSet::default();
        for other in view.plan.config.node_ids() {
            if other != node && self.watched.contains(&(other, id)) {
                rivals.insert(other);
            }
        }
        let content = copy.as_deref();
        let successor = Successor { node, checkpoint: id, content, reason, rivals };
        let count_before = self.losses.len();
        for lost in lineage.continue_with(&successor) {
            self.losses.push(KeyLoss {
                at: view.at,
                resource: id.0,
                count: lost.count,
                changed: (lost.first, lost.last),
                node: lost.node,
                successor: node,
                key: key.clone(),
                current_content: content_at(content, &lost.place),
                place: lost.place,
                lost_content: lost.content,
                saved: self.saved_at.get(&id).copied(),
            });
        }
        let new_losses = &self.losses[count_before..];
        for loss in new_losses {
            let text = format!("loses {}", loss.text(view.node(loss.node)));
            self.notes.push(KeyNote { key: key.clone(), text, is_loss: true });
        }
        let periods = new_losses.iter().map(|loss| loss.changed);
        let first = periods.clone().map(|(first, _)| first).min();
        let last = periods.map(|(_, last)| last).max();
        if let (Some(first), Some(last)) = (first, last) {
            self.recovery_points.record_duration(last.since(first));
        }
    }

    /// Records the registry changes that are still lost when the run ends. Such changes were made
    /// by a resource's former owner after another node had taken over.
    pub(crate) fn end(&mut self, view: &ClusterStateView) {
        let watched_even_if_paused = SortedSet::from_iter(self.watched.iter().map(|&(_, id)| id));
        // A paused node still watches its keys, but no client uses its copies.
        self.watched.retain(|&(node, _)| {
            view.world.host(view.plan.host(node)).state() != HostState::Paused
        });
        let mut in_use = SortedSet::new();
        for (node, id) in self.watched.clone() {
            self.record_losses(node, id, Succession::Continued, view);
            in_use.insert(id);
        }
        for (id, node) in self.latest_users.clone() {
            let is_stopped = !in_use.contains(&id);
            let has_former_owner = watched_even_if_paused.contains(&id)
                || self.abandoned.iter().any(|&(former, left)| left == id && former != node);
            if is_stopped && has_former_owner {
                // The node that took over from a paused or halted one has failed too.
                self.record_losses(node, id, Succession::Continued, view);
            }
            // Only the next start of the resource would show the fate of its unsaved changes.
            if let Some(lineage) = self.listed.get(&id).and_then(|key| self.lineages.get(key))
                && is_stopped
                && lineage.has_pending_change(id)
            {
                self.undercounted.insert(id.0);
            }
        }
    }
}

impl KeyLoss {
    /// Returns the name of the value, subkey or permissions whose changes were lost.
    pub(crate) fn subject(&self) -> String {
        self.place.full_name(&self.key)
    }

    /// Returns the name of the changed part, as the history of its key spells it.
    pub(crate) fn entry_name(&self) -> String {
        self.place.name()
    }

    /// Describes the lost changes, when and where they were made, and the current content. `node`
    /// is the name of [`KeyLoss::node`].
    pub(crate) fn text(&self, node: &str) -> String {
        let KeyLoss { count, key, place, .. } = self;
        let (first, last) = self.changed;
        let name = place.full_name(key);
        let change = match (count, &self.lost_content) {
            (1, PartContent::Value(_)) => {
                format!(
                    "{} in {key}, changed on {node} at {last:#}",
                    place.text(&self.lost_content)
                )
            }
            (1, PartContent::Nothing) => format!("the deletion of {name} on {node} at {last:#}"),
            (1, PartContent::Key) => format!("the new key {name}, created on {node} at {last:#}"),
            (1, PartContent::Rights(_)) => format!("{name}, changed on {node} at {last:#}"),
            _ => format!(
                "{count} changes to {name} on {node} from {first:#} to {last:#} (last change: {})",
                place.text(&self.lost_content)
            ),
        };
        let source = match self.saved {
            Some(SimTime::ZERO) => "the checkpoint saved when the cluster was installed".into(),
            Some(saved) => format!("the checkpoint saved at {saved:#}"),
            None => "the registry now".to_string(),
        };
        let current = match (&self.current_content, &self.lost_content) {
            (PartContent::Value(value), _) => format!("has the value {}", display_value(value)),
            (PartContent::Nothing, PartContent::Value(_)) => "lacks the value".to_string(),
            (PartContent::Nothing, _) => "lacks the key".to_string(),
            (PartContent::Key, _) => "contains the key".to_string(),
            (PartContent::Rights(_), _) => "has different permissions".to_string(),
        };
        format!("{change}; {source} {current}")
    }
}

/// Returns a suffix that names the parts that a save has changed. It is empty if there are none.
fn describe_saved(parts: &[(&PartPath, &PartContent)]) -> String {
    if parts.is_empty() {
        return String::new();
    }
    let named = parts.iter().take(NAMED_MAX).map(|(place, content)| place.text(content));
    let named = Vec::from_iter(named).join(", ");
    match parts.len().saturating_sub(NAMED_MAX) {
        0 => format!(" ({named})"),
        more => format!(" ({named} and {more} more)"),
    }
}

/// Returns the current content of a key in a node's registry.
fn content<'a>(node: NodeId, key: &KeyPath, view: &'a ClusterStateView) -> Option<&'a Arc<RegKey>> {
    view.registry(node)?.root().shared(key)
}
