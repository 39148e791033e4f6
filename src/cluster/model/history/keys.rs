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

use super::inspector::{ClusterInspector, ClusterStateView};
use crate::model::events::{ClusterProtocolEvent, KeyEvent};
use crate::{ClusterConfig, ClusterObservation, Database, NodeId, NodeSet, ResourceId, SaveCause};
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_registry::{KeyPath, RegKey, Registry};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_sim::{HostEventKind, HostState};

use super::key_lineage::{KeyLineage, Succession, Successor, Write};
use super::key_parts::{PartContent, PartPath, content_at, display_value};
use super::listed_keys::{CheckpointId, FEW_KEYS, ListedKeys, visit_changed};
use crate::model::current::{name_of, owner_of};

/// The maximum number of saves of a constantly changing key that the timeline shows. Further saves
/// are only counted.
const SHOWN_MAX: u32 = 5;
/// The maximum number of values named in a timeline line about a save.
const NAMED_MAX: usize = 3;

/// Lost changes to one part of a key.
#[derive(Clone, Debug)]
pub(in crate::model) struct KeyLoss {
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
    /// The time at which the checkpoint was last saved.
    saved: Option<SimTime>,
}

/// The tracker of one cluster's checkpointed keys.
#[derive(Clone, Debug, Default)]
pub(in crate::model) struct KeyTracker {
    listed: ListedKeys,
    /// The sequence number that the cluster database had when `listed` was read from it.
    sequence: u64,
    /// The content of each key on each node, or `None` where the key does not exist.
    copies: SortedMap<(NodeId, KeyPath), Option<Arc<RegKey>>>,
    lineages: SortedMap<KeyPath, KeyLineage>,
    /// Each node's whole registry when its `copies` were last brought up to date. It shows which
    /// keys have changed since, and is kept only if there are many keys.
    registries: SortedMap<NodeId, RegKey>,
    watched: SortedSet<(NodeId, CheckpointId)>,
    /// The checkpoints that a node was watching when its cluster service stopped, until the node is
    /// a member again. Their resources may still be running and writing there.
    abandoned: SortedSet<(NodeId, CheckpointId)>,
    /// The time at which each node last read a key for a save, by key number.
    read: SortedMap<(NodeId, u64), SimTime>,
    /// The saves in progress, keyed by node and checkpoint.
    saving: SortedMap<(NodeId, CheckpointId), Save>,
    /// The latest save that was in progress when a node stopped.
    interrupted: SortedMap<(NodeId, CheckpointId), Save>,
    saved: SortedMap<CheckpointId, SimTime>,
    /// The number of saves of each checkpoint that were caused by a change to its key. The count is
    /// reset when the timeline reports a restore, or a save for any other reason.
    saves: SortedMap<CheckpointId, u32>,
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
    /// Timeline lines that have not been emitted yet, each with the key that it is about.
    pub(super) notes: Vec<(KeyPath, String)>,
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
    pub(super) fn new(config: &ClusterConfig) -> KeyTracker {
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
    pub(super) fn previous_content(&self, node: NodeId, key: &KeyPath) -> Option<&RegKey> {
        self.copies.get(&(node, key.clone()))?.as_deref()
    }

    /// Returns `true` if `node` is writing the file of a checkpoint.
    pub(super) fn is_saving(&self, node: NodeId, checkpoint: CheckpointId) -> bool {
        self.saving.contains_key(&(node, checkpoint))
    }

    /// Processes one event from a node.
    pub(super) fn on_event(&mut self, node: NodeId, what: HostEventKind, now: &ClusterStateView) {
        match (what, what.protocol_event()) {
            (HostEventKind::Up, _) => {
                self.registries.remove(&node);
                self.abandoned.retain(|(of, _)| *of != node);
                self.reset_baseline(node, &KeyPath::root(), now);
            }
            (HostEventKind::Down(_), _) | (_, Some(&ClusterProtocolEvent::Down(_))) => {
                self.abandoned.extend(self.watched.iter().filter(|(of, _)| *of == node));
                self.watched.retain(|(of, _)| *of != node);
                self.interrupted.extend(self.saving.extract_if(.., |(of, _), _| *of == node));
            }
            (HostEventKind::Registry, _) => self.changed_nodes.insert(node),
            (_, Some(&ClusterProtocolEvent::Key { key, event, .. })) => {
                self.key(node, key, event, now)
            }
            (_, Some(&ClusterProtocolEvent::Observed(observation))) => {
                self.observed(node, observation, now)
            }
            _ => {}
        }
    }

    fn key(&mut self, node: NodeId, number: u64, event: KeyEvent, now: &ClusterStateView) {
        if event == KeyEvent::Saved {
            // Record this for unlisted keys too, because a new checkpoint is read before it is
            // listed.
            self.read.insert((node, number), now.at);
        }
        let first = self.listed.ids_of(number).next();
        let Some(key) = first.and_then(|id| self.listed.get(&id)) else { return };
        match event {
            // With no service running, this is the initial save made during cluster setup.
            KeyEvent::Saved if now.service(node).is_none() => {
                self.saved.extend(self.listed.ids_of(number).map(|id| (id, now.at)));
            }
            KeyEvent::NotSaved => {
                let why = match content(node, key, now) {
                    Some(_) => "the cluster service is denied access",
                    None => "it does not exist",
                };
                let text = format!("cannot save {key}: {why}; the checkpoint is unchanged");
                self.notes.push((key.clone(), text));
            }
            KeyEvent::Restored | KeyEvent::Spoilt => self.reset_baseline(node, &key.clone(), now),
            _ => {}
        }
    }

    fn observed(&mut self, node: NodeId, observation: ClusterObservation, now: &ClusterStateView) {
        match observation {
            ClusterObservation::Reloaded(None) => self.reloaded(node, now),
            ClusterObservation::Formed | ClusterObservation::Joined => {
                self.abandoned.retain(|(of, _)| *of != node);
            }
            ClusterObservation::CheckpointWatched { resource, number, watched } => {
                let of = (node, (resource, number));
                if watched {
                    self.watched.insert(of);
                    // The resource starts from this copy, even if there was no file to restore.
                    self.record_losses(node, (resource, number), Succession::Started, now);
                } else {
                    self.watched.remove(&of);
                }
            }
            ClusterObservation::CheckpointSaving { resource, number, cause, digest } => {
                let id = (resource, number);
                // A checkpoint that is being added or deleted is not listed.
                let Some(key) = self.listed.get(&id) else { return };
                let read = self.read.get(&(node, key.digest())).copied().unwrap_or(now.at);
                self.saving.insert((node, id), Save { read, cause, digest });
            }
            ClusterObservation::CheckpointSaved { resource, number, .. } => {
                let id = (resource, number);
                let Some(Save { read, cause, .. }) = self.saving.remove(&(node, id)) else {
                    return;
                };
                // A node that was hung learns of its write after its successor has replaced the file.
                if self.saved.get(&id) > Some(&read) {
                    return;
                }
                let note = self.saved(node, id, (read, cause), now);
                self.notes.extend(self.listed.get(&id).cloned().zip(note));
                self.record_losses(node, id, Succession::Continued, now);
            }
            ClusterObservation::CheckpointRestored { resource, number, digest } => {
                let id = (resource, number);
                let Some(key) = self.listed.get(&id).cloned() else { return };
                let name = name_of(resource, now.site, now.world);
                let before = self.take_omitted_note(id);
                // A save can reach the file although its node never learned so.
                for (&(_, of), save) in self.saving.iter().chain(&self.interrupted) {
                    if of == id
                        && Some(save.digest) == digest
                        && self.saved.get(&id) < Some(&save.read)
                    {
                        self.saved.insert(id, save.read);
                    }
                }
                let text = match (digest, self.saved.get(&id)) {
                    (None, _) => format!(
                        "cannot restore {key} for {name} (event 1024); the local key is unchanged"
                    ),
                    (_, None) => format!("restores {key} before {name} goes online{before}"),
                    (_, Some(&SimTime::ZERO)) => format!(
                        "restores {key} before {name} goes online, as saved when the cluster was \
                         installed{before}"
                    ),
                    (_, Some(saved)) => format!(
                        "restores {key} before {name} goes online, as saved at {saved}{before}"
                    ),
                };
                self.notes.push((key, text));
                if digest.is_some() {
                    self.record_losses(node, id, Succession::Restored, now);
                }
            }
            _ => {}
        }
    }

    /// Rereads from the cluster database which registry keys are checkpointed. Edits made to a key
    /// while it was not checkpointed are never counted as lost.
    fn reloaded(&mut self, node: NodeId, now: &ClusterStateView) {
        let Some(service) = now.service(node) else { return };
        let database = service.database();
        if self.sequence == database.sequence && self.sequence != 0 {
            return;
        }
        self.sequence = database.sequence;
        let listed = ListedKeys::new(&database.all_checkpoints());
        let stays =
            |id: &CheckpointId| listed.get(id).is_some_and(|key| self.listed.get(id) == Some(key));
        self.saved.retain(|id, _| stays(id));
        self.saves.retain(|id, _| stays(id));
        self.copies.retain(|(_, key), _| self.listed.contains(key) && listed.contains(key));
        self.lineages.retain(|key, _| listed.contains(key));
        self.checkpointed.extend(listed.resources());
        self.listed = listed;
        for node in now.plan.config.node_ids() {
            for key in self.listed.keys() {
                let has = || content(node, key, now).cloned();
                self.copies.entry((node, key.clone())).or_insert_with(has);
            }
        }
        self.registries.clear();
    }

    /// Accepts the current contents of a node's registry as the new baseline for detecting changes,
    /// without recording a change.
    ///
    /// Only checkpointed keys at, above or below the path `at` are affected.
    fn reset_baseline(&mut self, node: NodeId, at: &KeyPath, now: &ClusterStateView) {
        for key in self.listed.overlapping(at) {
            let has = content(node, key, now).cloned();
            self.copies.insert((node, key.clone()), has);
        }
    }

    /// Returns `true` if [`KeyTracker::record_changes`] has anything to do.
    pub(super) fn has_changes(&self) -> bool {
        !self.changed_nodes.is_empty()
    }

    /// Records the registry changes made at the instant that has just ended.
    pub(super) fn record_changes(&mut self, now: &ClusterStateView) {
        for node in std::mem::take(&mut self.changed_nodes).iter() {
            let keys = self.listed.keys();
            let root = now.registry(node).map(Registry::root);
            let before = match root {
                Some(root) if keys.len() > FEW_KEYS => self.registries.insert(node, root.clone()),
                _ => None,
            };
            visit_changed(keys, 0, (before.as_ref(), root), &mut |key| {
                let has = content(node, key, now);
                let copy = self.copies.entry((node, key.clone())).or_default();
                if copy.as_ref().map(Arc::as_ptr) == has.map(Arc::as_ptr) {
                    return;
                }
                let is_owned = |id: &CheckpointId| {
                    self.watched.contains(&(node, *id))
                        || self.abandoned.contains(&(node, *id))
                        || owner_of(id.0, now.site, now.world) == Some(node)
                };
                let owned = Vec::from_iter(self.listed.ids_of(key.digest()).filter(is_owned));
                let lineage = self.lineages.entry(key.clone()).or_default();
                let write = Write { node, at: now.at, owned };
                lineage.record(copy.as_deref(), has.map(Arc::as_ref), &write);
                *copy = has.cloned();
            });
        }
    }

    /// Handles a completed save by marking the changes made up to the time `read` as saved. Returns
    /// the timeline line about the save, or `None` if the line is omitted.
    fn saved(
        &mut self,
        node: NodeId,
        id: CheckpointId,
        (read, cause): (SimTime, SaveCause),
        now: &ClusterStateView,
    ) -> Option<String> {
        let key = self.listed.get(&id)?.clone();
        self.saved.insert(id, read);
        let saves = self.saves.entry(id).or_default();
        *saves += u32::from(cause == SaveCause::Changed);
        let is_shown = cause != SaveCause::Changed || *saves <= SHOWN_MAX;
        let lineage = self.lineages.get_mut(&key);
        let parts = lineage.map(|lineage| lineage.save(node, read)).unwrap_or_default();
        if !is_shown {
            return None;
        }
        let values = describe_saved(&parts);
        let resource = name_of(id.0, now.site, now.world);
        let why = match cause {
            SaveCause::Added => format!("the key was added to the checkpoints of {resource}"),
            SaveCause::Changed => format!("the key changed while {resource} was online"),
            SaveCause::Offline => format!("{resource} is going offline"),
            SaveCause::Recovered => "all checkpoints are being recreated".to_string(),
        };
        let before =
            if cause == SaveCause::Changed { String::new() } else { self.take_omitted_note(id) };
        Some(format!("saves {key}: {why}{values}{before}"))
    }

    /// Returns a suffix that states how many saves the timeline omitted, and resets the count.
    fn take_omitted_note(&mut self, id: CheckpointId) -> String {
        match self.saves.remove(&id).unwrap_or(0).saturating_sub(SHOWN_MAX) {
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
        now: &ClusterStateView,
    ) {
        self.latest_users.insert(id, node);
        let Some(key) = self.listed.get(&id).cloned() else { return };
        let Some(copy) = self.copies.get(&(node, key.clone())) else { return };
        let Some(lineage) = self.lineages.get_mut(&key) else { return };
        let mut rivals = NodeSet::default();
        for other in now.plan.config.node_ids() {
            if other != node && self.watched.contains(&(other, id)) {
                rivals.insert(other);
            }
        }
        let content = copy.as_deref();
        let successor = Successor { node, checkpoint: id, content, reason, rivals };
        let known = self.losses.len();
        for lost in lineage.continue_with(&successor) {
            self.losses.push(KeyLoss {
                at: now.at,
                resource: id.0,
                count: lost.count,
                changed: (lost.first, lost.last),
                node: lost.node,
                successor: node,
                key: key.clone(),
                current_content: content_at(content, &lost.place),
                place: lost.place,
                lost_content: lost.content,
                saved: self.saved.get(&id).copied(),
            });
        }
        let new = &self.losses[known..];
        for loss in new {
            self.notes.push((key.clone(), format!("loses {}", loss.text(now.node(loss.node)))));
        }
        let periods = new.iter().map(|loss| loss.changed);
        let first = periods.clone().map(|(first, _)| first).min();
        let last = periods.map(|(_, last)| last).max();
        if let (Some(first), Some(last)) = (first, last) {
            self.recovery_points.record_duration(last.since(first));
        }
    }

    /// Records the registry changes that are still lost when the run ends. Such changes were made
    /// by a resource's former owner after another node had taken over.
    pub(super) fn end(&mut self, now: &ClusterStateView) {
        let watched = SortedSet::from_iter(self.watched.iter().map(|&(_, id)| id));
        // A paused node still watches its keys, but no client uses its copies.
        self.watched
            .retain(|&(node, _)| now.world.host(now.plan.host(node)).state() != HostState::Paused);
        let mut in_use = SortedSet::new();
        for (node, id) in self.watched.clone() {
            self.record_losses(node, id, Succession::Continued, now);
            in_use.insert(id);
        }
        for (id, node) in self.latest_users.clone() {
            let is_stopped = !in_use.contains(&id);
            let has_former_owner = watched.contains(&id)
                || self.abandoned.iter().any(|&(former, of)| of == id && former != node);
            if is_stopped && has_former_owner {
                // The node that took over from a paused or halted one has failed too.
                self.record_losses(node, id, Succession::Continued, now);
            }
            // Only the next start of the resource would show the fate of its unsaved changes.
            if let Some(lineage) = self.listed.get(&id).and_then(|key| self.lineages.get(key))
                && (lineage.has_uncounted_loss() || is_stopped && lineage.has_pending_change(id))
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
        let what = match (count, &self.lost_content) {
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
        let has = match (&self.current_content, &self.lost_content) {
            (PartContent::Value(value), _) => format!("has the value {}", display_value(value)),
            (PartContent::Nothing, PartContent::Value(_)) => "lacks the value".to_string(),
            (PartContent::Nothing, _) => "lacks the key".to_string(),
            (PartContent::Key, _) => "contains the key".to_string(),
            (PartContent::Rights(_), _) => "has different permissions".to_string(),
        };
        format!("{what}; {source} {has}")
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
fn content<'a>(node: NodeId, key: &KeyPath, now: &'a ClusterStateView) -> Option<&'a Arc<RegKey>> {
    now.registry(node)?.root().shared(key)
}
