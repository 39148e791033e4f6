//! Formats the actions and decisions of cluster services as trace text, beyond what the timeline
//! shows.

use super::ObservedCluster;
use super::describe::{describe_inaction, describe_state};
use super::inspector::{ClusterInspector, ClusterStateView};
use super::key_parts::differences;
use super::node_events::NodeEventKind;
use crate::model::current::resource;
use crate::model::events::{ClusterProtocolEvent, KeyEvent};
use crate::model::explain::group_phrase;
use crate::{ClusterObservation, NodeId, NodeSet, RegistryCheckpoint, ResourceId, ResourceState};
use winstorm_base::figures::abbreviate_list;
use winstorm_registry::{KeyPath, RegKey};
use winstorm_scenario::Annotation;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Lifecycle, Routine};

/// The subject under which trace lines about arbitration and quorum reservations are filed. The
/// subject does not depend on the name of the quorum disk.
pub(super) const QUORUM: &str = "quorum";

impl ObservedCluster {
    /// Describes an event on `node` that has not been recorded yet.
    pub(super) fn describe(
        &self,
        event: ClusterProtocolEvent,
        node: NodeId,
        now: &ClusterStateView<'_>,
    ) -> Option<Annotation> {
        match event {
            ClusterProtocolEvent::Up => {
                Some(Annotation::new(Lifecycle, "starts its cluster service".into(), Vec::new()))
            }
            ClusterProtocolEvent::Observed(observation) => {
                self.describe_observation(observation, node, now)
            }
            ClusterProtocolEvent::Key { key, event, digest } => {
                self.describe_key(key, event, digest, node, now)
            }
            ClusterProtocolEvent::ResourceRuns { resource, runs } => {
                // A resource also stops when its host goes down, which is not an orderly offline.
                let (does, state) =
                    if runs { ("brings", " online") } else { ("no longer runs", "") };
                let mut description =
                    format!("{does} resource {}{state}", now.resource(node, resource));
                if runs && let Some(database) = now.database(node) {
                    for (_, key) in database.checkpoints(resource) {
                        let was_restored = self.was_restored(&key, resource, node);
                        let is = if was_restored { "restored" } else { "not restored" };
                        description += &format!(", with {key} {is}");
                    }
                }
                Some(Annotation::new(Change, description, about(resource, node, now)))
            }
            ClusterProtocolEvent::ResourceError { resource, error } => {
                let error = if error == 0 { String::new() } else { format!(" with error {error}") };
                let description =
                    format!("detects that {} has failed{error}", now.resource(node, resource));
                Some(Annotation::new(Decision, description, about(resource, node, now)))
            }
            ClusterProtocolEvent::Down(_) | ClusterProtocolEvent::Answer { .. } => None,
        }
    }

    /// Returns `true` if `node` has restored `key` since `resource` last ran there.
    fn was_restored(&self, key: &KeyPath, resource: ResourceId, node: NodeId) -> bool {
        let service_start = NodeEventKind::Service(ClusterProtocolEvent::Up);
        let earlier = self.events.on(node).rev();
        let mut since =
            earlier.take_while(|event| !event.is_run_of(resource) && event.kind != service_start);
        since.any(|event| event.key_event(key) == Some(KeyEvent::Restored))
    }

    fn describe_key(
        &self,
        number: u64,
        event: KeyEvent,
        digest: u64,
        node: NodeId,
        now: &ClusterStateView<'_>,
    ) -> Option<Annotation> {
        let RegistryCheckpoint { resource, number: checkpoint, key } =
            now.database(node)?.checkpoints_of_key(number).first()?;
        let registry = now.registry(node)?;
        let (kind, description) = match event {
            // Several changes at once are described together, by the last of their events.
            KeyEvent::Changed if digest == registry.digest(key) => {
                let empty = RegKey::default();
                let mut changes = Vec::new();
                let before = self.keys.previous_content(node, key).unwrap_or(&empty);
                differences(Some(before), registry.key(key), &KeyPath::root(), &mut changes);
                changes.first()?;
                let values = abbreviate_list(changes.iter().map(|(place, is)| place.text(is)));
                let meanwhile = if self.keys.is_saving(node, (*resource, *checkpoint)) {
                    ", while the previous save is still being written".into()
                } else {
                    format!(
                        "; saves are delayed by {}",
                        now.plan.config.profile.checkpoint_save_delay
                    )
                };
                (Change, format!("has an unsaved change in {key}: {values}{meanwhile}"))
            }
            KeyEvent::Saved => (Change, format!("reads {key} for its checkpoint")),
            KeyEvent::Watched => (Routine, format!("watches {key} for changes")),
            KeyEvent::Unwatched => (Change, format!("stops watching {key}")),
            _ => return None,
        };
        Some(Annotation::new(kind, description, vec![key.to_string()]))
    }

    fn describe_observation(
        &self,
        observation: ClusterObservation,
        node: NodeId,
        now: &ClusterStateView<'_>,
    ) -> Option<Annotation> {
        let nodes = |set: NodeSet| Vec::from_iter(set.iter().map(|one| now.node(one))).join(", ");
        let update = |kind, does: &str, sequence: u64, digest: u64| {
            let update = format!("update {sequence}");
            (kind, format!("{does} {update} (content {:04x})", digest as u16), vec![update])
        };
        let (kind, description, subjects) = match observation {
            ClusterObservation::ReplayBegan { sequence } => {
                let loads = format!("loads the database as of update {sequence}");
                (Change, loads + " and replays the quorum log", Vec::new())
            }
            ClusterObservation::Replayed { sequence, digest } => {
                update(Decision, "replays logged", sequence, digest)
            }
            ClusterObservation::Applied { sequence, digest, .. } => {
                update(Change, "applies", sequence, digest)
            }
            ClusterObservation::Committed { sequence, digest, .. } => {
                update(Decision, "commits", sequence, digest)
            }
            ClusterObservation::Repairs { newest, oldest } => {
                let has = if newest == oldest {
                    format!("all members have update {newest}")
                } else {
                    format!("some members have update {newest}, others only update {oldest}")
                };
                let updates = (oldest..=newest.saturating_add(1)).take(4);
                let subjects = updates.map(|n| format!("update {n}")).collect();
                (Decision, format!("becomes the locker after the regroup: {has}"), subjects)
            }
            ClusterObservation::ReplicasRead(shares) => (
                Decision,
                format!("takes the newest quorum files among {}", nodes(shares)),
                vec![QUORUM.into()],
            ),
            ClusterObservation::ReplicaInstalled(share) => (
                Change,
                format!("has copied all quorum files to {}", now.node(share)),
                vec![QUORUM.into()],
            ),
            ClusterObservation::CheckpointMissing { resource, number } => {
                let name = now.resource(node, resource);
                (Decision, format!("finds no file for checkpoint {number} of {name}"), vec![name])
            }
            ClusterObservation::Members(members) => {
                (Change, format!("continues with members {}", nodes(members)), Vec::new())
            }
            ClusterObservation::Silent(silent) => {
                let why = "the heartbeat timeout has expired";
                (Decision, format!("considers {} down: {why}", nodes(silent)), Vec::new())
            }
            ClusterObservation::ShutdownTimedOut => (
                Decision,
                "terminates its resources: the time for the shutdown is over".into(),
                Vec::new(),
            ),
            ClusterObservation::RegroupBegan => (Change, "begins a regroup".into(), Vec::new()),
            ClusterObservation::GroupGiven(group) => {
                let name = now.plan.config.groups.get(usize::from(group.0))?.name.clone();
                (Change, format!("hands over {name}"), vec![name])
            }
            ClusterObservation::Declined { group, why } => {
                let name = now.plan.config.groups.get(usize::from(group.0))?.name.clone();
                let resource = |id| now.resource(node, id);
                let node = |id| now.node(id).to_string();
                (
                    Decision,
                    describe_inaction(why, &group_phrase(&name), &resource, &node),
                    vec![name],
                )
            }
            ClusterObservation::Resource { resource, state } if state != ResourceState::Failed => {
                let name = now.resource(node, resource);
                let is = describe_state(state);
                (Routine, format!("reports that {name} {is}"), about(resource, node, now))
            }
            ClusterObservation::CheckpointSaved { resource, number, .. } => {
                let key = now.database(node)?.checkpoint_key(resource, number)?.to_string();
                (Change, format!("has saved its checkpoint of {key} to the quorum"), vec![key])
            }
            ClusterObservation::DiskHeld { disk, held } => {
                let name = now.plan.config.disks.get(usize::from(disk.0))?.name.clone();
                let is_quorum = now.plan.config.quorum_disk() == Some(disk);
                let mut subjects = Vec::new();
                let mut challenged = None;
                if is_quorum {
                    subjects.push(QUORUM.into());
                    challenged = self.membership.challenge_start(node);
                }
                subjects.push(name.clone());
                let (kind, text) = match (held, challenged.map(|since| now.at.since(since))) {
                    (true, Some(time)) => (
                        Decision,
                        format!("reserves disk {name}, {time} after starting its challenge"),
                    ),
                    (true, None) => (Change, format!("reserves disk {name}")),
                    (false, _) => (Change, format!("no longer holds disk {name}")),
                };
                (kind, text, subjects)
            }
            ClusterObservation::ArbitrationBegan { challenge } => {
                let role = if challenge { "challenger" } else { "defender" };
                let text = format!("begins quorum arbitration as {role}");
                (Decision, text, vec![QUORUM.into()])
            }
            // The timeline already shows these.
            ClusterObservation::Formed
            | ClusterObservation::Joined
            | ClusterObservation::ArbitrationEnded { .. }
            | ClusterObservation::CheckpointSaving { .. }
            | ClusterObservation::GroupTaken(_)
            | ClusterObservation::Resource { .. }
            | ClusterObservation::Reloaded(_)
            | ClusterObservation::UpdateSent { .. }
            | ClusterObservation::GaveUp { .. }
            | ClusterObservation::CheckpointRestored { .. }
            | ClusterObservation::CheckpointWatched { .. } => return None,
        };
        Some(Annotation::new(kind, description, subjects))
    }
}

/// Returns the trace subjects for a resource: its group and the resource itself.
fn about(id: ResourceId, node: NodeId, now: &ClusterStateView<'_>) -> Vec<String> {
    let group = resource(id, now.site, now.world)
        .and_then(|config| now.plan.config.groups.get(usize::from(config.group.0)));
    group.map(|group| group.name.clone()).into_iter().chain([now.resource(node, id)]).collect()
}
