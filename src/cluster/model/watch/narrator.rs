//! Formats the actions and decisions of cluster services as trace text, beyond what the timeline
//! shows.

use super::key_parts::differences;
use super::look::{ClusterLook, Outside};
use super::words::state_in_words;
use crate::model::ClusterWorld;
use crate::model::measures::nodes_of;
use crate::model::news::{ClusterNews, KeyEvent, key_number};
use crate::model::now::resource;
use crate::model::plan::ClusterPlanExt;
use crate::{NodeId, NodeSet, ResourceId, ResourceState, Sighting};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_base::figures::some_of;
use winstorm_registry::{KeyPath, RegKey};
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Life, Routine};
use winstorm_scenario::{Narrator, Plan, Saying};
use winstorm_sim::{Happening, HostId, World};

/// The subject of trace lines about arbitration and quorum reservations, whatever the disk's name.
const QUORUM: &str = "quorum";

struct ClusterNarrator {
    plan: Arc<Plan>,
    /// The cluster index and node ID of each host that is a node, indexed by host.
    nodes: Vec<Option<(usize, NodeId)>>,
    /// The node names of each cluster.
    names: Vec<Vec<String>>,
    known: BTreeMap<HostId, NodeMemory>,
}

/// The formatter's record of what a node last reported.
#[derive(Default)]
struct NodeMemory {
    keys: BTreeMap<u64, RegKey>,
    /// The resources whose checkpoint files are being written.
    writing: Vec<ResourceId>,
    /// The keys that were restored and whose resources have not started since.
    restored: BTreeSet<u64>,
    challenges_since: Option<SimTime>,
}

pub(in crate::model) fn narrator(plan: &Arc<Plan>) -> Option<Box<dyn Narrator>> {
    let (nodes, names) = (nodes_of(plan)?, super::look::names_of_nodes(plan));
    Some(Box::new(ClusterNarrator { plan: plan.clone(), nodes, names, known: BTreeMap::new() }))
}

impl Narrator for ClusterNarrator {
    fn tell(&mut self, happening: &Happening<'_>, world: &World) -> Option<Saying> {
        let news = *happening.what.news()?;
        let (n, node) = self.nodes[happening.host.0 as usize]?;
        let (plan, site) = (&self.plan.clusters()[n], &world.clusters()[n]);
        let now = &Outside { at: happening.at, plan, names: &self.names[n], site, world };
        let known = self.known.entry(happening.host).or_default();
        match news {
            ClusterNews::Up => {
                *known = NodeMemory::default();
                Some((Life, "starts its cluster service".into(), Vec::new()))
            }
            ClusterNews::Observed(sighting) => known.observed(sighting, node, now),
            ClusterNews::Key { key, event, .. } => known.key(key, event, node, now),
            ClusterNews::ResourceRuns { resource, runs } => {
                let does = if runs { "starts" } else { "stops" };
                let mut says = format!("{does} the code of {}", now.resource(node, resource));
                for (.., key) in checkpoints(node, now).into_iter().filter(|it| it.0 == resource) {
                    let is = if known.restored.remove(&key_number(&key)) {
                        "restored"
                    } else {
                        "not restored"
                    };
                    says.extend(runs.then(|| format!(", with {key} {is}")));
                }
                Some((Change, says, about(resource, node, now)))
            }
            ClusterNews::ResourceError { resource, error } => {
                let error = if error == 0 { String::new() } else { format!(" with error {error}") };
                let says = format!("finds that {} has failed{error}", now.resource(node, resource));
                Some((Decision, says, about(resource, node, now)))
            }
            ClusterNews::Down(_) | ClusterNews::Answer { .. } => None,
        }
    }
}

/// Returns the trace subjects for a resource: its group and the resource itself.
fn about(id: ResourceId, node: NodeId, now: &Outside<'_>) -> Vec<String> {
    let group = resource(id, now.site, now.world)
        .and_then(|it| now.plan.config.groups.get(usize::from(it.group.0)));
    group.map(|group| group.name.clone()).into_iter().chain([now.resource(node, id)]).collect()
}

fn checkpoints(node: NodeId, now: &Outside<'_>) -> Vec<(ResourceId, u32, KeyPath)> {
    now.service(node).map(|service| service.database().all_checkpoints()).unwrap_or_default()
}

impl NodeMemory {
    fn key(
        &mut self,
        number: u64,
        event: KeyEvent,
        node: NodeId,
        now: &Outside<'_>,
    ) -> Option<Saying> {
        let (of, _, key) =
            checkpoints(node, now).into_iter().find(|it| key_number(&it.2) == number)?;
        self.restored.extend((event == KeyEvent::Restored).then_some(number));
        let content = now.registry(node)?.key(&key);
        let before = self.keys.insert(number, content.cloned().unwrap_or_default());
        let mut changes = Vec::new();
        differences(before.as_ref(), content, &KeyPath::root(), &mut changes);
        let values = some_of(changes.iter().map(|(place, is)| place.text(is)));
        let (kind, says) = match event {
            KeyEvent::Changed if !changes.is_empty() => {
                let meanwhile = if self.writing.contains(&of) {
                    ", while its last save is being written".into()
                } else {
                    format!("; saves wait {}", now.plan.config.profile.checkpoint_save_delay)
                };
                (Change, format!("has an unsaved change in {key}: {values}{meanwhile}"))
            }
            KeyEvent::Saved => (Change, format!("reads {key} for its checkpoint")),
            KeyEvent::Watched => (Routine, format!("watches {key} for changes")),
            KeyEvent::Unwatched => (Change, format!("watches {key} no more")),
            _ => return None,
        };
        Some((kind, says, vec![key.to_string()]))
    }

    fn observed(&mut self, sighting: Sighting, node: NodeId, now: &Outside<'_>) -> Option<Saying> {
        let nodes =
            |set: NodeSet| set.iter().map(|one| now.node(one)).collect::<Vec<_>>().join(", ");
        let update = |kind, does: &str, sequence: u64, digest: u64| {
            let update = format!("update {sequence}");
            (kind, format!("{does} {update} (content {:04x})", digest as u16), vec![update])
        };
        Some(match sighting {
            Sighting::ReplayBegan { sequence } => (
                Change,
                format!("loads the database as of update {sequence}, and replays the quorum log"),
                Vec::new(),
            ),
            Sighting::Replayed { sequence, digest } => {
                update(Decision, "replays from the quorum log", sequence, digest)
            }
            Sighting::Applied { sequence, digest } => update(Change, "applies", sequence, digest),
            Sighting::Committed { sequence, digest } => {
                update(Decision, "confirms", sequence, digest)
            }
            Sighting::Repairs { newest, oldest } => {
                let has = match newest == oldest {
                    true => format!("all members have update {newest}"),
                    false => {
                        format!("some members have update {newest}, others only update {oldest}")
                    }
                };
                let about = (oldest..=newest.saturating_add(1))
                    .take(4)
                    .map(|n| format!("update {n}"))
                    .collect();
                (Decision, format!("is the locker after the regroup: {has}"), about)
            }
            Sighting::Members(members) => {
                (Change, format!("goes on with the members {}", nodes(members)), Vec::new())
            }
            Sighting::Silent(silent) => (
                Decision,
                format!("gives {} up: the deadline for a heartbeat has expired", nodes(silent)),
                Vec::new(),
            ),
            Sighting::RegroupBegan => (Change, "begins a regroup".into(), Vec::new()),
            Sighting::GroupGiven(group) => {
                let name = now.plan.config.groups.get(usize::from(group.0))?.name.clone();
                (Change, format!("gives {name} away"), vec![name])
            }
            Sighting::Resource { resource, state } if state != ResourceState::Failed => {
                let says = format!(
                    "notes that {} {}",
                    now.resource(node, resource),
                    state_in_words(state)
                );
                (Routine, says, about(resource, node, now))
            }
            Sighting::CheckpointSaving { resource, .. } => {
                self.writing.push(resource);
                return None;
            }
            Sighting::CheckpointSaved { resource, number, .. } => {
                self.writing.retain(|other| *other != resource);
                let (.., key) = checkpoints(node, now)
                    .into_iter()
                    .find(|it| (it.0, it.1) == (resource, number))?;
                (
                    Change,
                    format!("has saved what it read of {key} to the quorum"),
                    vec![key.to_string()],
                )
            }
            Sighting::DiskHeld { disk, held } => {
                let name = now.plan.config.disks.get(usize::from(disk.0))?.name.clone();
                let is_quorum = now.plan.config.quorum_disk() == Some(disk);
                let (kind, says) = match (held, self.challenges_since.filter(|_| is_quorum)) {
                    (true, Some(since)) => (
                        Decision,
                        format!(
                            "reserves the disk {name}, {} into its challenge",
                            now.at.since(since)
                        ),
                    ),
                    (true, None) => (Change, format!("reserves the disk {name}")),
                    (false, _) => (Change, format!("holds the disk {name} no more")),
                };
                (kind, says, is_quorum.then(|| QUORUM.into()).into_iter().chain([name]).collect())
            }
            Sighting::ArbitrationBegan { challenge } => {
                self.challenges_since = challenge.then_some(now.at);
                let role = if challenge { "challenger" } else { "defender" };
                (
                    Decision,
                    format!("begins an arbitration for the quorum, as {role}"),
                    vec![QUORUM.into()],
                )
            }
            Sighting::ArbitrationEnded { .. } => {
                self.challenges_since = None;
                return None;
            }
            // The timeline already shows these.
            Sighting::Formed
            | Sighting::Joined
            | Sighting::GroupTaken(_)
            | Sighting::Resource { .. }
            | Sighting::Reloaded
            | Sighting::GaveUp { .. }
            | Sighting::CheckpointRestored { .. }
            | Sighting::CheckpointWatched { .. } => return None,
        })
    }
}
