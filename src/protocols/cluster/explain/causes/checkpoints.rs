//! Explains why a registry change did not follow its resource to another node (Q174070).
//!
//! A change arrives only if a checkpoint covers its key, the change is made on the node where the
//! resource is online, the node saves it, and the next owner restores it.
//!
//! [`Case::unreplicated`] examines these stages in that order, and reports the first that failed.
//! [`Case::lost_changes`] and [`Case::stale_checkpoint`] share its examination of the save. A method
//! that returns [`Reported`] has added a cause to the inquiry.

use super::case::{Case, Reported};
use crate::history::{NodeEvent, NodeEventKind};
use crate::host::current::{group_online, member, owner_of, resource, service};
use crate::host::events::ClusterProtocolEvent::Observed;
use crate::host::events::KeyEvent;
use crate::host::registry::CALLER;
use crate::host::service::CLUSTER_KEY;
use crate::keys::grammar::ResourceKeys;
use crate::machines::config::QuorumStore;
use crate::machines::database::{Database, RegistryCheckpoint};
use crate::machines::io::ClusterObservation::{CheckpointSaved, CheckpointSkipped};
use crate::machines::io::{ClusterObservation, ResourceState};
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use winstorm_base::SimTime;
use winstorm_base::figures::duration;
use winstorm_language::document::quoted_list;
use winstorm_language::tables::ServiceKeys;
use winstorm_registry::{KeyPath, Rights};
use winstorm_scenario::actions::UnreplicatedValue;
use winstorm_scenario::metrics::CauseKind::{Setting, Timer};
use winstorm_scenario::{Suspect, nearest};
use winstorm_sim::shared::DiskDefect;

/// The event that reports a failed write to the quorum resource.
const WRITE_FAILED: u16 = 1080;

/// A registry change, and the checkpoint that should have preserved it.
struct Change<'c> {
    node: NodeId,
    at: SimTime,
    /// The time of the first of several changes that shared the fate of this one, or else `at`.
    since: SimTime,
    /// A noun phrase for what was changed.
    what: &'c str,
    resource: ResourceId,
    /// The checkpointed key.
    key: &'c KeyPath,
}

/// The outcome of saving a change.
enum SaveOutcome {
    Saved,
    /// The latest attempt could not write to the quorum, whose disk had this defect.
    WriteFailed(Option<DiskDefect>),
    /// The latest attempt could not read the key.
    KeyUnreadable,
    /// The node had stopped saving the key, which was deleted at this time.
    KeyDeleted(SimTime),
    /// No attempt has completed. `end` is the failure of the resource or the end of the cluster
    /// service, if either has occurred.
    Unfinished {
        end: Option<NodeEvent>,
    },
}

/// The signs that the program of a resource uses a registry key. The derived order ranks the
/// resources, so the fields go from the strongest sign to the weakest.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct KeyUse {
    writes_or_needs_key: bool,
    is_named_in_key: bool,
    is_on_node: bool,
    has_checkpoints: bool,
}

impl Case<'_, '_> {
    /// Explains why a value that was written on one node is missing on another.
    pub(super) fn unreplicated(&mut self, value: &UnreplicatedValue) -> Option<Reported> {
        let target = self.node_of(value.host)?;
        let source = self.node_of(value.written_on)?;
        let what = &value.description;
        // The cluster database has its own replication.
        if value.key.names().next()?.eq_ignore_ascii_case(CLUSTER_KEY) {
            return None;
        }

        let Some(checkpoint) = self.covering_checkpoint(&value.key, target) else {
            return self.no_checkpoint(value, source, target);
        };
        let id = checkpoint.resource;
        let key = &checkpoint.key;
        let config = resource(id, self.site, self.world)?;
        self.passed(
            source,
            "cluster.has-checkpoint",
            format!("{} has a checkpoint of {key}", config.name),
        );

        if let Some(at) = value.written_at {
            let change = Change { node: source, at, since: at, what, resource: id, key };
            if self.unsaved(&change).is_some() {
                return Some(Reported);
            }
            self.passed(
                source,
                "cluster.checkpoint-saved",
                format!("{} saved the change to the checkpoint", self.name(source)),
            );
        }

        self.not_restored(value, &checkpoint, target)
    }

    /// Explains why `checkpoint`, which covers `value`, did not bring the value to `target`.
    fn not_restored(
        &mut self,
        value: &UnreplicatedValue,
        checkpoint: &RegistryCheckpoint,
        target: NodeId,
    ) -> Option<Reported> {
        let id = checkpoint.resource;
        let key = &checkpoint.key;
        let config = resource(id, self.site, self.world)?;
        let what = &value.description;
        let name = self.name(target);
        let history = self.history;

        let since = value.written_at.unwrap_or(SimTime::ZERO);
        let later = history.on(target).filter(|event| event.at >= since);
        let restore = later.clone().rfind(|event| match event.kind.observed() {
            Some(ClusterObservation::CheckpointRestored { resource, number, .. }) => {
                (resource, number) == checkpoint.id()
            }
            _ => false,
        });
        let came_online = |event: NodeEvent| event.state() == Some((id, ResourceState::Online));
        match restore {
            Some(restore) if restore.is_failed_restore() => self.failed_restore(restore),
            Some(restore) => {
                let saved = history
                    .events()
                    .rfind(|event| event.index < restore.index && event.read(key))?;
                let summary = format!(
                    "{name} restored {key} at {} from a checkpoint that {} saved at {}, and that \
                     node's registry did not have the expected {what}.",
                    restore.at,
                    self.name(saved.node),
                    saved.at
                );
                self.event(saved.node, "cluster.checkpoint-from-other-node", summary)
            }
            None if later.clone().any(came_online) => {
                let summary = format!(
                    "{name} restored nothing before {} came online: the checkpoint file of {key} \
                     does not exist on the quorum resource.",
                    config.name
                );
                self.event(target, "cluster.checkpoint-file-missing", summary)
            }
            None if !group_online(config.group, self.site, self.world) => {
                self.group_online(config.group, Some(target))
            }
            None if self.awaits_fault() => None,
            None => {
                let summary = format!(
                    "{key} is a checkpoint of {}, which is online on {}. A checkpoint reaches \
                     {name} only when its resource comes online there.",
                    config.name,
                    self.name(self.site.owner(config.group)?)
                );
                let user = self.user_of(&value.key, target).filter(|&user| user != id);
                let suspect = user.and_then(|user| self.with_checkpoint(user, key));
                self.report(target, Setting, "cluster.checkpoint-not-restored", summary, suspect)
            }
        }
    }

    /// Returns a checkpoint that covers `key`, preferably of a resource that `node` owns.
    fn covering_checkpoint(&self, key: &KeyPath, node: NodeId) -> Option<RegistryCheckpoint> {
        let mut covering = self.checkpoints();
        covering.retain(|checkpoint| key.is_within(&checkpoint.key));
        let owned = covering
            .iter()
            .find(|checkpoint| owner_of(checkpoint.resource, self.site, self.world) == Some(node));
        owned.or(covering.first()).cloned()
    }

    /// Reports that no checkpoint carries `value` from `source` to `target`.
    fn no_checkpoint(
        &mut self,
        value: &UnreplicatedValue,
        source: NodeId,
        target: NodeId,
    ) -> Option<Reported> {
        if source == target {
            return None;
        }
        let changed = match value.written_at {
            Some(at) => format!("was changed on {} at {at}", self.name(source)),
            None => format!("was set up only on {}", self.name(source)),
        };
        let user = self.user_of(&value.key, target);
        let listed_keys = user.map_or(String::new(), |id| {
            let keys = Vec::from_iter(self.keys_of(id).iter().map(KeyPath::to_string)).join(", ");
            let keys =
                if keys.is_empty() { "no `checkpoints`".into() } else { format!("only {keys}") };
            format!(": {} has {keys}", self.resource_name(id))
        });
        let summary = format!(
            "{} {changed}, but no checkpoint covers that key{listed_keys}.",
            value.description
        );
        let suspect = user.and_then(|id| self.with_checkpoint(id, &value.key));
        self.report(source, Setting, "cluster.no-checkpoint", summary, suspect)
    }

    /// Reports why a change was not saved to its checkpoint, or returns `None` if it was.
    fn unsaved(&mut self, change: &Change<'_>) -> Option<Reported> {
        let Change { node, at, since, what, resource: id, key } = *change;
        let name = self.name(node);
        let config = resource(id, self.site, self.world)?;
        let changed = format!("{what} was changed on {name} at {at}");
        if !self.was_watching(node, id, at) {
            let (code, state) = if self.was_owner(node, config.group, at) {
                ("cluster.edit-while-offline", "was offline".to_string())
            } else {
                ("cluster.edit-on-standby", format!("was not on {name}"))
            };
            let mut summary = format!(
                "{changed}, while {} {state}. Only changes made where the resource is online are \
                 saved; its checkpoint overwrites all others (Q174070).",
                config.name
            );
            let mut later = self.history.since(at);
            if later.any(|event| event.is_failed_start() && event.failed() == Some(id)) {
                summary += " While it cannot come online, no edit is saved: remove the checkpoint, \
                            edit, and add it again.";
            }
            return self.event(node, code, summary);
        }

        let not_saved = format!("{changed}, but could not be saved");
        let end = match self.save_outcome(change) {
            SaveOutcome::Saved => return None,
            SaveOutcome::WriteFailed(defect) => {
                let store = match self.plan.config.store() {
                    QuorumStore::SharedDisk(_) => "the quorum disk",
                    QuorumStore::Replicas => "the quorum shares of the nodes",
                    QuorumStore::Database => "the cluster database",
                    QuorumStore::OwnDisk => "the node's local quorum",
                };
                let problem = defect.map_or("could not be written", |defect| defect.description());
                let summary = format!("{not_saved}: {store} {problem}.");
                return self.event(node, "cluster.checkpoint-write-failed", summary);
            }
            SaveOutcome::KeyUnreadable => {
                let summary = format!(
                    "{not_saved}: {key} was deleted, or the cluster service is denied access to it."
                );
                return self.event(node, "cluster.checkpoint-unreadable", summary);
            }
            SaveOutcome::KeyDeleted(deleted) => {
                let summary = format!(
                    "{changed}, but was not saved: the key was deleted at {deleted}, which ends its \
                     saving until {} next comes online, even if the key is created again.",
                    config.name
                );
                return self.event(node, "cluster.checkpoint-key-deleted", summary);
            }
            SaveOutcome::Unfinished { end } => end,
        };

        let delay = self.plan.config.profile.checkpoint_save_delay;
        let outcome = match end {
            Some(end) if end.failed().is_some() => {
                format!("{} failed at {} before the save", config.name, end.at)
            }
            Some(end) => format!("the node went down at {} before the save", end.at),
            None => "the save has not finished".to_string(),
        };
        let period = since..end.map_or(self.now, |end| end.at);
        let waited = period.end.since(since);
        // The delay is the cause only if it accounts for at least half of the wait.
        if waited >= delay * 2 {
            let waited = duration(waited.as_secs_f64());
            let effect = format!("Saving the checkpoint of {key} took at least {waited}");
            self.slow_checkpoint(node, &period, &effect);
            let summary = format!("{changed}, but {outcome}: writing the checkpoint takes time.");
            self.event(node, "cluster.checkpoint-not-saved", summary);
        } else {
            let summary = format!(
                "{changed}, but {outcome}: a change is saved {delay} after it is made \
                 (`checkpoint_save_delay`)."
            );
            let suspect = self.timer(ClusterProfile::CHECKPOINT_SAVE_DELAY, delay, "0s");
            self.report(node, Timer, "cluster.checkpoint-not-saved", summary, [suspect]);
        }
        // One loss has one cause, which also says what cut the save short.
        let known = self.inquiry.causes_mut().len();
        end.and_then(|end| self.failure(end).or_else(|| self.departure(end)));
        let causes = self.inquiry.causes_mut();
        for further in causes.split_off(known) {
            let loss = &mut causes[known - 1];
            loss.summary += &format!(" {}", further.summary);
            loss.fault = loss.fault.take().or(further.fault);
        }
        Some(Reported)
    }

    /// Follows a change until it is saved, the resource fails or the cluster service ends.
    fn save_outcome(&self, change: &Change<'_>) -> SaveOutcome {
        // A save contains the change only if the node read the key after the change.
        let mut was_read = false;
        let mut failed_attempt = None;
        for event in self.history.on(change.node).filter(|event| event.at >= change.at) {
            was_read |= event.read(change.key);
            match event.kind {
                NodeEventKind::Service(Observed(CheckpointSaved { resource, .. }))
                    if was_read && resource == change.resource =>
                {
                    return SaveOutcome::Saved;
                }
                NodeEventKind::Service(Observed(CheckpointSkipped { resource, .. }))
                    if !was_read && resource == change.resource =>
                {
                    // The skipped checkpoint may be that of another key.
                    let earlier = self
                        .history
                        .on(change.node)
                        .rev()
                        .skip_while(|other| other.index > event.index);
                    let mut since_start = earlier.take_while(|other| {
                        other.state() != Some((resource, ResourceState::OnlinePending))
                    });
                    if let Some(deletion) = since_start
                        .find(|other| other.key_event(change.key) == Some(KeyEvent::Deleted))
                    {
                        return SaveOutcome::KeyDeleted(deletion.at);
                    }
                }
                NodeEventKind::Logged(WRITE_FAILED) => {
                    failed_attempt = Some(SaveOutcome::WriteFailed(event.defect));
                }
                _ if event.key_event(change.key) == Some(KeyEvent::NotSaved) => {
                    failed_attempt = Some(SaveOutcome::KeyUnreadable);
                }
                _ if event.ends_service() || event.failed() == Some(change.resource) => {
                    return failed_attempt.unwrap_or(SaveOutcome::Unfinished { end: Some(event) });
                }
                _ => {}
            }
        }
        failed_attempt.unwrap_or(SaveOutcome::Unfinished { end: None })
    }

    /// Returns `true` if `node` was watching the keys of the resource `id` at the time `at`.
    fn was_watching(&self, node: NodeId, id: ResourceId, at: SimTime) -> bool {
        for event in self.history.on(node).rev().skip_while(|event| event.at > at) {
            match event.kind.observed() {
                Some(ClusterObservation::CheckpointWatched { resource, watched, .. })
                    if resource == id =>
                {
                    return watched;
                }
                _ if event.ends_service() => return false,
                _ => {}
            }
        }
        false
    }

    /// Returns `true` if `node` owned `group` at the time `at`.
    fn was_owner(&self, node: NodeId, group: GroupId, at: SimTime) -> bool {
        for event in self.history.on(node).rev().skip_while(|event| event.at > at) {
            if event.is(ClusterObservation::GroupTaken(group)) {
                return true;
            }
            if event.is(ClusterObservation::GroupGiven(group)) || event.ends_service() {
                return false;
            }
        }
        false
    }

    /// Explains a restore that failed with event 1024.
    pub(super) fn failed_restore(&mut self, event: NodeEvent) -> Option<Reported> {
        let ClusterObservation::CheckpointRestored { resource, number, .. } =
            event.kind.observed()?
        else {
            return None;
        };
        let mut checkpoints = self.checkpoints().into_iter();
        let key = checkpoints.find(|checkpoint| checkpoint.id() == (resource, number))?.key;
        let node = event.node;
        let host = self.plan.host(node);
        let failed =
            format!("{} could not restore {key} at {} (event 1024)", self.name(node), event.at);

        let registry = self.world.host(host).system()?.registry();
        let mut programs = self.inquiry.view.plan.group_of(host).programs.iter();
        if !registry.allows(&key, CALLER.account, Rights::FULL) {
            let summary = format!("{failed}: the key's permissions exclude the cluster service.");
            self.event(node, "cluster.restore-denied", summary)
        } else if let Some(program) =
            programs.find(|program| program.keeps_open.iter().any(|open| open.is_within(&key)))
        {
            let name = &program.name;
            let open = quoted_list(program.keeps_open.iter().map(KeyPath::as_str));
            let (reason, suspect) = if program.leaks_handles {
                let suspect =
                    self.program_key(node, program, ServiceKeys::LEAKS_HANDLES, true, "false");
                ("leaves the key open when it stops", suspect)
            } else {
                let suspect = self.program_key(node, program, ServiceKeys::KEEPS_OPEN, open, "[]");
                ("keeps the key open", suspect)
            };
            let summary = format!("{failed}: the service {name} {reason} (Q316772).");
            self.report(node, Setting, "cluster.key-held-open", summary, [suspect])
        } else {
            let summary = format!("{failed}: the checkpoint file is damaged or cannot be read.");
            self.event(node, "cluster.checkpoint-damaged", summary)
        }
    }

    /// Explains the losses of changes since the time `since`, in the keys of the resource `of` if one is
    /// given. Losses for the same reason on the same node get one cause.
    pub(super) fn lost_changes(
        &mut self,
        of: Option<ResourceId>,
        since: SimTime,
    ) -> Option<Reported> {
        let observed = self.observed;
        let first = self.inquiry.causes_mut().len();
        for loss in observed.keys.lost(of, (since, self.now)) {
            let (since, last_changed) = loss.changed;
            let change = Change {
                node: loss.node,
                at: last_changed,
                since,
                what: &loss.subject(),
                resource: loss.resource,
                key: &loss.key,
            };
            if self.unsaved(&change).is_none()
                && loss.saved.is_none()
                && self.plan.config.is_failover_cluster()
            {
                let summary = format!(
                    "{} was changed at {last_changed} and saved, but {} restored it at {} from an older \
                     copy of the cluster database, as happens after forced quorum.",
                    change.what,
                    self.name(loss.successor),
                    loss.at
                );
                self.event(loss.successor, "cluster.checkpoint-rolled-back", summary);
            }
        }
        self.drop_repeated_causes(first);
        if self.inquiry.causes_mut().len() > first {
            return Some(Reported);
        }
        self.failed_restore(self.history.events().rfind(|event| event.is_failed_restore())?)
    }

    /// Explains why the checkpoints of a resource differ from the registry of its owner.
    pub(super) fn stale_checkpoint(&mut self, id: ResourceId) -> Option<Reported> {
        let config = resource(id, self.site, self.world)?;
        let Some(node) = self.site.owner(config.group) else {
            return self.group_offline(config.group, None);
        };
        let registry = self.world.host(self.plan.host(node)).system()?.registry();
        let keys = self.keys_of(id);
        if keys.is_empty() {
            let summary = format!("{} has no `checkpoints`, so nothing is saved.", config.name);
            return self.report(node, Setting, "cluster.no-checkpoint", summary, []);
        }
        if let Some(key) = keys.iter().find(|key| !registry.exists(key)) {
            let name = self.name(node);
            let resource = &config.name;
            let summary = format!(
                "{key} is in the `checkpoints` of {resource}, but does not exist on {name}."
            );
            return self.report(node, Setting, "cluster.checkpoint-key-missing", summary, []);
        }

        for key in &keys {
            let is_change = |event: &NodeEvent| event.key_event(key) == Some(KeyEvent::Changed);
            let Some(last) = self.history.on(node).rfind(is_change) else { continue };
            let (at, what) = (last.at, key.as_str());
            let change = Change { node, at, since: at, what, resource: id, key };
            if self.unsaved(&change).is_some() {
                return Some(Reported);
            }
        }
        if self.state(id) == ResourceState::Online {
            return None;
        }
        self.group_offline(config.group, Some(id))
    }

    /// Returns the keys that the cluster now checkpoints for a resource.
    pub(super) fn keys_of(&self, id: ResourceId) -> Vec<KeyPath> {
        let listed = self.checkpoints().into_iter().filter(|checkpoint| checkpoint.resource == id);
        listed.map(|checkpoint| checkpoint.key).collect()
    }

    /// Returns the checkpoints that the cluster has now.
    fn checkpoints(&self) -> Vec<RegistryCheckpoint> {
        match member(self.site, self.world).and_then(|host| service(host, self.world)) {
            Some(service) => service.database().all_checkpoints(),
            None => Database::initial_checkpoints(&self.plan.config),
        }
    }

    /// Returns the resource whose program on `node` most likely uses `key`.
    fn user_of(&self, key: &KeyPath, node: NodeId) -> Option<ResourceId> {
        let evidence = self.resources().filter_map(|(id, config)| {
            let program = self.program(id, node)?;
            let key_use = KeyUse {
                writes_or_needs_key: program.writes.iter().any(|write| write.key == *key)
                    || program.needs.iter().any(|(needed, ..)| needed == key),
                is_named_in_key: key.names().any(|name| name.eq_ignore_ascii_case(&program.name)),
                is_on_node: self.site.owner(config.group) == Some(node),
                has_checkpoints: !config.checkpoints.is_empty(),
            };
            Some((key_use, id))
        });
        evidence.max().map(|(_, id)| id)
    }

    /// Returns a suspect that adds `key` to the checkpoints of a resource. It replaces a similar
    /// key that exists on no node, which is probably misspelled.
    fn with_checkpoint(&self, id: ResourceId, key: &KeyPath) -> Option<Suspect> {
        let keys = || self.plan.resource(id).checkpoints.iter().map(String::as_str);
        let exists = |key: &KeyPath| {
            let mut systems =
                self.plan.hosts.iter().filter_map(|host| self.world.host(*host).system());
            systems.any(|system| system.registry().exists(key))
        };
        let checkpointed = self.keys_of(id);
        let absent = checkpointed.iter().filter(|key| !exists(key)).map(KeyPath::as_str);
        let misspelled = nearest(key.as_str(), absent);
        let wanted = keys().filter(|&listed| Some(listed) != misspelled).chain([key.as_str()]);
        self.resource_key(id, ResourceKeys::CHECKPOINTS, quoted_list(keys()), quoted_list(wanted))
    }
}
