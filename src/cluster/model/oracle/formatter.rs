//! Formats the actions and decisions of cluster services as trace text, beyond what the timeline
//! shows.

use super::describe::{describe_inaction, describe_state};
use super::inspector::{ClusterInspector, ClusterStateView};
use super::key_parts::differences;
use crate::model::ClusterWorld;
use crate::model::current::resource;
use crate::model::events::{ClusterProtocolEvent, KeyEvent};
use crate::model::explain::group_phrase;
use crate::model::metrics::nodes_of;
use crate::model::plan::ClusterPlanExt;
use crate::{ClusterObservation, NodeId, NodeSet, ResourceId, ResourceState};
use std::sync::Arc;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_registry::{KeyPath, RegKey};
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Lifecycle, Routine};
use winstorm_scenario::{Annotation, EventFormatter, Plan};
use winstorm_sim::{HostEvent, HostId, World};

/// The subject under which trace lines about arbitration and quorum reservations are filed. The
/// subject does not depend on the name of the quorum disk.
const QUORUM: &str = "quorum";

struct ClusterFormatter {
    plan: Arc<Plan>,
    /// The cluster index and node ID of each host that is a node, indexed by host.
    nodes: Vec<Option<(usize, NodeId)>>,
    /// The node names of each cluster.
    names: Vec<Vec<String>>,
    known: SortedMap<HostId, NodeMemory>,
}

/// The formatter's record of what a node last reported.
#[derive(Default)]
struct NodeMemory {
    keys: SortedMap<u64, RegKey>,
    /// The resources whose checkpoint files are being written.
    writing: Vec<ResourceId>,
    /// The keys that were restored and whose resources have not started since.
    restored: SortedSet<u64>,
    challenge_start: Option<SimTime>,
}

pub(in crate::model) fn formatter(plan: &Arc<Plan>) -> Option<Box<dyn EventFormatter>> {
    let (nodes, names) = (nodes_of(plan)?, super::inspector::names_of_nodes(plan));
    Some(Box::new(ClusterFormatter { plan: plan.clone(), nodes, names, known: SortedMap::new() }))
}

impl EventFormatter for ClusterFormatter {
    fn describe(&mut self, host_event: &HostEvent<'_>, world: &World) -> Option<Annotation> {
        let protocol_event = *host_event.kind.protocol_event()?;
        let (n, node) = self.nodes[host_event.host.0 as usize]?;
        let (plan, site) = (&self.plan.clusters()[n], &world.clusters()[n]);
        let now = &ClusterStateView { at: host_event.at, plan, names: &self.names[n], site, world };
        let known = self.known.entry(host_event.host).or_default();
        match protocol_event {
            ClusterProtocolEvent::Up => {
                *known = NodeMemory::default();
                Some(Annotation::new(Lifecycle, "starts its cluster service".into(), Vec::new()))
            }
            ClusterProtocolEvent::Observed(observation) => known.observed(observation, node, now),
            ClusterProtocolEvent::Key { key, event, .. } => known.key(key, event, node, now),
            ClusterProtocolEvent::ResourceRuns { resource, runs } => {
                // A resource also stops when its host goes down, which is not an orderly offline.
                let (does, state) =
                    if runs { ("brings", " online") } else { ("no longer runs", "") };
                let mut description =
                    format!("{does} resource {}{state}", now.resource(node, resource));
                for (_, key) in now.database(node).map_or(Vec::new(), |it| it.checkpoints(resource))
                {
                    let was_restored = known.restored.remove(&key.digest());
                    let is = if was_restored { "restored" } else { "not restored" };
                    description.extend(runs.then(|| format!(", with {key} {is}")));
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
}

/// Returns the trace subjects for a resource: its group and the resource itself.
fn about(id: ResourceId, node: NodeId, now: &ClusterStateView<'_>) -> Vec<String> {
    let group = resource(id, now.site, now.world)
        .and_then(|it| now.plan.config.groups.get(usize::from(it.group.0)));
    group.map(|group| group.name.clone()).into_iter().chain([now.resource(node, id)]).collect()
}

impl NodeMemory {
    fn key(
        &mut self,
        number: u64,
        event: KeyEvent,
        node: NodeId,
        now: &ClusterStateView<'_>,
    ) -> Option<Annotation> {
        let (of, _, key) = now.database(node)?.checkpoints_of_key(number).first()?.clone();
        self.restored.extend((event == KeyEvent::Restored).then_some(number));
        let content = now.registry(node)?.key(&key);
        let before = self.keys.insert(number, content.cloned().unwrap_or_default());
        let mut changes = Vec::new();
        differences(before.as_ref(), content, &KeyPath::root(), &mut changes);
        let values = abbreviate_list(changes.iter().map(|(place, is)| place.text(is)));
        let (kind, description) = match event {
            KeyEvent::Changed if !changes.is_empty() => {
                let meanwhile = if self.writing.contains(&of) {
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

    fn observed(
        &mut self,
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
                let has = match newest == oldest {
                    true => format!("all members have update {newest}"),
                    false => {
                        format!("some members have update {newest}, others only update {oldest}")
                    }
                };
                let updates = (oldest..=newest.saturating_add(1)).take(4);
                let subjects = updates.map(|n| format!("update {n}")).collect();
                (Decision, format!("becomes the locker after the regroup: {has}"), subjects)
            }
            ClusterObservation::Members(members) => {
                (Change, format!("continues with members {}", nodes(members)), Vec::new())
            }
            ClusterObservation::Silent(silent) => {
                let why = "the heartbeat timeout has expired";
                (Decision, format!("considers {} down: {why}", nodes(silent)), Vec::new())
            }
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
                let (name, is) = (now.resource(node, resource), describe_state(state));
                (Routine, format!("reports that {name} {is}"), about(resource, node, now))
            }
            ClusterObservation::CheckpointSaving { resource, .. } => {
                self.writing.push(resource);
                return None;
            }
            ClusterObservation::CheckpointSaved { resource, number, .. } => {
                self.writing.retain(|other| *other != resource);
                let key = now.database(node)?.checkpoint_key(resource, number)?.to_string();
                (Change, format!("has saved its checkpoint of {key} to the quorum"), vec![key])
            }
            ClusterObservation::DiskHeld { disk, held } => {
                let name = now.plan.config.disks.get(usize::from(disk.0))?.name.clone();
                let is_quorum = now.plan.config.quorum_disk() == Some(disk);
                let subjects = is_quorum.then(|| QUORUM.into()).into_iter().chain([name.clone()]);
                let challenged = self.challenge_start.filter(|_| is_quorum);
                let (kind, text) = match (held, challenged.map(|since| now.at.since(since))) {
                    (true, Some(time)) => (
                        Decision,
                        format!("reserves disk {name}, {time} after starting its challenge"),
                    ),
                    (true, None) => (Change, format!("reserves disk {name}")),
                    (false, _) => (Change, format!("no longer holds disk {name}")),
                };
                (kind, text, subjects.collect())
            }
            ClusterObservation::ArbitrationBegan { challenge } => {
                self.challenge_start = challenge.then_some(now.at);
                let role = if challenge { "challenger" } else { "defender" };
                let text = format!("begins quorum arbitration as {role}");
                (Decision, text, vec![QUORUM.into()])
            }
            ClusterObservation::ArbitrationEnded { .. } => {
                self.challenge_start = None;
                return None;
            }
            // The timeline already shows these.
            ClusterObservation::Formed
            | ClusterObservation::Joined
            | ClusterObservation::GroupTaken(_)
            | ClusterObservation::Resource { .. }
            | ClusterObservation::Reloaded(_)
            | ClusterObservation::GaveUp { .. }
            | ClusterObservation::CheckpointRestored { .. }
            | ClusterObservation::CheckpointWatched { .. } => return None,
        };
        Some(Annotation::new(kind, description, subjects))
    }
}
