//! Formats the actions and decisions of cluster services as trace text, beyond what the timeline
//! shows.
//!
//! An event is described before the history records it: `self` holds what came before the event,
//! and the [`ClusterStateView`] shows the world as it is. A description is a sentence without its
//! subject, which is the node. The subjects of an [`Annotation`] name the objects that it concerns,
//! and must be spelled like the objects of violations, such as [`QUORUM`] or `update 7`.

use crate::history::ObservedCluster;
use crate::history::checkpoints::parts::differences;
use crate::history::describe::{QUORUM, describe_inaction, describe_move, describe_state};
use crate::history::inspector::{ClusterInspector, ClusterStateView};
use crate::history::node_events::NodeEventKind;
use crate::history::recorder::ClusterHistory;
use crate::host::admin::ClusterWorld;
use crate::host::current::resource;
use crate::host::events::{ClusterProtocolEvent, KeyEvent};
use crate::host::resources::codes::PROCESS_ABORTED;
use crate::keys::describe::group_phrase;
use crate::machines::database::RegistryCheckpoint;
use crate::machines::io::{ClusterObservation, ResourceState};
use crate::machines::wire::{DiskId, GroupId, NodeId, NodeSet, ResourceId};
use winstorm_base::figures::abbreviate_list;
use winstorm_registry::{KeyPath, RegKey};
use winstorm_scenario::metrics::IncidentKind::{self, Change, Decision, Lifecycle, Routine};
use winstorm_scenario::{Annotation, View};
use winstorm_sim::HostEvent;

/// The maximum number of updates that are listed as the subjects of a repair.
const REPAIR_SUBJECTS_MAX: usize = 4;

/// Describes an event of a cluster service, or returns `None` if the timeline says enough.
pub(crate) fn describe(event: &HostEvent<'_>, view: &View<'_>) -> Option<Annotation> {
    let history = view.history::<ClusterHistory>()?;
    let (cluster, node) = history.nodes[event.host.index()]?;
    let now = ClusterStateView {
        at: event.at,
        scenario: view.plan,
        plan: &history.plans[cluster.index()],
        site: &view.world.clusters()[cluster.index()],
        world: view.world,
        hosts: view.hosts,
    };
    history.clusters[cluster.index()].describe(*event.kind.protocol_event()?, node, &now)
}

/// Describes an event as the cause of a condition becoming true or false.
pub(crate) fn cause(event: &HostEvent<'_>, view: &View<'_>) -> Option<String> {
    use ClusterProtocolEvent::{Down, Key, Observed, Up};
    let history = view.history::<ClusterHistory>()?;
    let host = view.plan.name_of(event.host);
    let (cluster, _) = history.nodes[event.host.index()]?;
    let config = &history.plans[cluster.index()].config;
    let group =
        |id: GroupId| config.groups.get(usize::from(id.0)).map_or("a group", |group| &group.name);
    Some(match *event.kind.protocol_event::<ClusterProtocolEvent>()? {
        Key { event: KeyEvent::Restored, .. } => format!("a key was restored on {host}"),
        Key { .. } => format!("a checkpointed key was accessed on {host}"),
        Up => format!("the cluster service starts on {host}"),
        Down(_) => format!("the cluster service stops on {host}"),
        Observed(ClusterObservation::GroupTaken(id)) => {
            format!("{host} takes ownership of {}", group(id))
        }
        Observed(ClusterObservation::GroupGiven(id)) => format!("{host} hands over {}", group(id)),
        Observed(ClusterObservation::Resource { resource, state }) => {
            let resource = config.resources.get(usize::from(resource.0));
            let name = resource.map_or("a resource", |resource| resource.name.as_str());
            format!("{name} {} on {host}", describe_state(state))
        }
        Observed(ClusterObservation::Formed) => format!("{host} forms the cluster"),
        Observed(ClusterObservation::Joined) => format!("{host} joins the cluster"),
        Observed(ClusterObservation::Members(_)) => format!("{host} sees a membership change"),
        Observed(_) => format!("a cluster service event on {host}"),
        _ => format!("an event on {host}"),
    })
}

impl ObservedCluster {
    /// Describes an event on `node` that has not been recorded yet.
    fn describe(
        &self,
        event: ClusterProtocolEvent,
        node: NodeId,
        view: &ClusterStateView<'_>,
    ) -> Option<Annotation> {
        match event {
            ClusterProtocolEvent::Up => {
                Some(Annotation::new(Lifecycle, "starts its cluster service".into(), Vec::new()))
            }
            ClusterProtocolEvent::Observed(observation) => {
                self.describe_observation(observation, node, view)
            }
            ClusterProtocolEvent::Key { key, event, digest } => {
                self.describe_key(key, event, digest, node, view)
            }
            ClusterProtocolEvent::ResourceRuns { resource, runs: true } => {
                Some(self.describe_start(resource, node, view))
            }
            ClusterProtocolEvent::ResourceRuns { resource, runs: false } => {
                // A resource also stops when its host goes down, which is not an orderly offline.
                let description =
                    format!("no longer runs resource {}", view.resource(node, resource));
                Some(Annotation::new(Change, description, subjects_of(resource, node, view)))
            }
            ClusterProtocolEvent::ResourceError { resource, error: PROCESS_ABORTED } => {
                let description = format!("loses the process of {}", view.resource(node, resource));
                Some(Annotation::new(Change, description, subjects_of(resource, node, view)))
            }
            ClusterProtocolEvent::ResourceError { resource, error } => {
                let error = if error == 0 { String::new() } else { format!(" with error {error}") };
                let description =
                    format!("detects that {} has failed{error}", view.resource(node, resource));
                Some(Annotation::new(Decision, description, subjects_of(resource, node, view)))
            }
            ClusterProtocolEvent::Down(_)
            | ClusterProtocolEvent::StopRequested
            | ClusterProtocolEvent::Answer { .. }
            | ClusterProtocolEvent::SqlServer(_)
            | ClusterProtocolEvent::Replica { .. } => None,
        }
    }

    /// Describes the start of a resource's code, and says which of its keys were restored first.
    fn describe_start(
        &self,
        resource: ResourceId,
        node: NodeId,
        view: &ClusterStateView<'_>,
    ) -> Annotation {
        let mut description = format!("brings resource {} online", view.resource(node, resource));
        if let Some(database) = view.database(node) {
            for (_, key) in database.checkpoints(resource) {
                let was_restored = self.was_restored(&key, resource, node);
                let outcome = if was_restored { "restored" } else { "not restored" };
                description += &format!(", with {key} {outcome}");
            }
        }
        Annotation::new(Change, description, subjects_of(resource, node, view))
    }

    /// Returns `true` if `node` has restored `key` since `resource` last ran there.
    fn was_restored(&self, key: &KeyPath, resource: ResourceId, node: NodeId) -> bool {
        let service_start = NodeEventKind::Service(ClusterProtocolEvent::Up);
        let earlier = self.events().on(node).rev();
        let mut since =
            earlier.take_while(|event| !event.is_run_of(resource) && event.kind != service_start);
        since.any(|event| event.key_event(key) == Some(KeyEvent::Restored))
    }

    /// Describes an event on a checkpointed key. `number` is the digest of the key's path, and
    /// `digest` that of its content.
    fn describe_key(
        &self,
        number: u64,
        event: KeyEvent,
        digest: u64,
        node: NodeId,
        view: &ClusterStateView<'_>,
    ) -> Option<Annotation> {
        let RegistryCheckpoint { resource, number: checkpoint, key } =
            view.database(node)?.checkpoints_of_key(number).first()?;
        let registry = view.registry(node)?;
        let (kind, description) = match event {
            // Several changes at once are described together, by the last of their events.
            KeyEvent::Changed if digest == registry.digest(key) => {
                let empty = RegKey::default();
                let mut changes = Vec::new();
                let before = self.keys.previous_content(node, key).unwrap_or(&empty);
                differences(Some(before), registry.key(key), &KeyPath::root(), &mut changes);
                if changes.is_empty() {
                    return None;
                }
                let values =
                    abbreviate_list(changes.iter().map(|(place, content)| place.text(content)));
                let meanwhile = if self.keys.is_saving(node, (*resource, *checkpoint)) {
                    ", while the previous save is still being written".into()
                } else {
                    format!(
                        "; saves are delayed by {}",
                        view.plan.config.profile.checkpoint_save_delay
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
        view: &ClusterStateView<'_>,
    ) -> Option<Annotation> {
        let nodes = |set: NodeSet| Vec::from_iter(set.iter().map(|id| view.node(id))).join(", ");
        Some(match observation {
            ClusterObservation::NotLogged { sequence } => {
                let text = format!("resets the full quorum log, and leaves update {sequence} out");
                Annotation::new(Change, text, Vec::new())
            }
            ClusterObservation::ReplayBegan { sequence } => {
                let loads = format!("loads the database as of update {sequence}");
                Annotation::new(Change, loads + " and replays the quorum log", Vec::new())
            }
            ClusterObservation::Replayed { sequence, digest } => {
                describe_update(Decision, "replays logged", sequence, digest)
            }
            ClusterObservation::Applied { sequence, digest, .. } => {
                describe_update(Change, "applies", sequence, digest)
            }
            ClusterObservation::Committed { sequence, digest, .. } => {
                describe_update(Decision, "commits", sequence, digest)
            }
            ClusterObservation::Repairs { newest, oldest } => describe_repair(oldest, newest),
            ClusterObservation::ReplicasRead(shares) => Annotation::new(
                Decision,
                format!("takes the newest quorum files among {}", nodes(shares)),
                vec![QUORUM.into()],
            ),
            ClusterObservation::ReplicaInstalled(share) => Annotation::new(
                Change,
                format!("has copied all quorum files to {}", view.node(share)),
                vec![QUORUM.into()],
            ),
            ClusterObservation::CheckpointMissing { resource, number } => {
                let name = view.resource(node, resource);
                Annotation::new(
                    Decision,
                    format!("finds no file for checkpoint {number} of {name}"),
                    vec![name],
                )
            }
            ClusterObservation::Members(members) => Annotation::new(
                Change,
                format!("continues with members {}", nodes(members)),
                Vec::new(),
            ),
            ClusterObservation::Silent(silent) => {
                let why = "the heartbeat timeout has expired";
                Annotation::new(
                    Decision,
                    format!("considers {} down: {why}", nodes(silent)),
                    Vec::new(),
                )
            }
            ClusterObservation::GatewayUnanswered(_) => Annotation::new(
                Decision,
                "considers its interface failed: the gateway answers only another node".into(),
                Vec::new(),
            ),
            ClusterObservation::ShutdownTimedOut => Annotation::new(
                Decision,
                "terminates its resources: the time for the shutdown is over".into(),
                Vec::new(),
            ),
            ClusterObservation::RegroupBegan => {
                Annotation::new(Change, "begins a regroup".into(), Vec::new())
            }
            ClusterObservation::GroupGiven(group) => {
                let name = view.plan.config.groups.get(usize::from(group.0))?.name.clone();
                Annotation::new(Change, format!("hands over {name}"), vec![name])
            }
            ClusterObservation::GroupLeaving { group, to, why } => {
                let name = view.plan.config.groups.get(usize::from(group.0))?.name.clone();
                let reason = describe_move(why, &|id| view.resource(node, id));
                let text = format!("begins to move {name} to {}: {reason}", view.node(to));
                Annotation::new(Decision, text, vec![name])
            }
            ClusterObservation::Declined { group, why } => {
                let name = view.plan.config.groups.get(usize::from(group.0))?.name.clone();
                let resource = |id| view.resource(node, id);
                let node = |id| view.node(id).to_string();
                Annotation::new(
                    Decision,
                    describe_inaction(why, &group_phrase(&name), &resource, &node),
                    vec![name],
                )
            }
            ClusterObservation::Resource { resource, state } if state != ResourceState::Failed => {
                let name = view.resource(node, resource);
                let predicate = describe_state(state);
                Annotation::new(
                    Routine,
                    format!("reports that {name} {predicate}"),
                    subjects_of(resource, node, view),
                )
            }
            ClusterObservation::CheckpointSaved { resource, number, .. } => {
                let key = view.database(node)?.checkpoint_key(resource, number)?.to_string();
                Annotation::new(
                    Change,
                    format!("has saved its checkpoint of {key} to the quorum"),
                    vec![key],
                )
            }
            ClusterObservation::DiskHeld { disk, held } => {
                self.describe_reservation(disk, held, node, view)?
            }
            ClusterObservation::ArbitrationBegan { challenge } => {
                let role = if challenge { "challenger" } else { "defender" };
                let text = format!("begins quorum arbitration as {role}");
                Annotation::new(Decision, text, vec![QUORUM.into()])
            }
            ClusterObservation::QuorumAchieved { epoch, changes } => Annotation::new(
                Decision,
                format!("has quorum, with the paxos tag {epoch}:{epoch}:{changes}"),
                vec![QUORUM.into()],
            ),
            // These are the reasons for other events, or matter only to the invariants.
            ClusterObservation::TagAdvanced { .. }
            | ClusterObservation::RandomOwner { .. }
            | ClusterObservation::VotesKept { .. }
            | ClusterObservation::QuorumConfigured(_)
            | ClusterObservation::QuorumPrevented
            | ClusterObservation::GroupClaimed(_)
            | ClusterObservation::StopBegan
            | ClusterObservation::MoveRefused { .. }
            | ClusterObservation::TakenOffline { .. }
            | ClusterObservation::ResourceFailed { .. } => return None,
            // The timeline already shows these.
            ClusterObservation::VotesCounted { .. }
            | ClusterObservation::VotesAssigned { .. }
            | ClusterObservation::FormingFailed(_)
            | ClusterObservation::StartedOver
            | ClusterObservation::Quarantined(_)
            | ClusterObservation::QuorumForced
            | ClusterObservation::NotDrained(_)
            | ClusterObservation::Formed
            | ClusterObservation::Joined
            | ClusterObservation::ArbitrationEnded { .. }
            | ClusterObservation::CheckpointSkipped { .. }
            | ClusterObservation::CheckpointSaving { .. }
            | ClusterObservation::GroupTaken(_)
            | ClusterObservation::Resource { .. }
            | ClusterObservation::Reloaded(_)
            | ClusterObservation::UpdateSent { .. }
            | ClusterObservation::GaveUp { .. }
            | ClusterObservation::CheckpointRestored { .. }
            | ClusterObservation::CheckpointWatched { .. } => return None,
        })
    }

    /// Describes that `node` has reserved `disk`, or no longer holds it.
    fn describe_reservation(
        &self,
        disk: DiskId,
        is_held: bool,
        node: NodeId,
        view: &ClusterStateView<'_>,
    ) -> Option<Annotation> {
        let name = &view.plan.config.disks.get(usize::from(disk.0))?.name;
        let is_quorum = view.plan.config.quorum_disk() == Some(disk);
        let subjects =
            if is_quorum { vec![QUORUM.into(), name.clone()] } else { vec![name.clone()] };
        Some(if !is_held {
            Annotation::new(Change, format!("no longer holds disk {name}"), subjects)
        } else if is_quorum && let Some(start) = self.membership.challenge_start(node) {
            let time = view.at.since(start);
            let text = format!("reserves disk {name}, {time} after starting its challenge");
            Annotation::new(Decision, text, subjects)
        } else {
            Annotation::new(Change, format!("reserves disk {name}"), subjects)
        })
    }
}

/// Describes what a node does with a global update. Only the low 16 bits of `digest` are shown.
fn describe_update(kind: IncidentKind, verb: &str, sequence: u64, digest: u64) -> Annotation {
    let update = format!("update {sequence}");
    Annotation::new(kind, format!("{verb} {update} (content {:04x})", digest as u16), vec![update])
}

/// Describes a new locker whose members' latest updates range from `oldest` to `newest`.
fn describe_repair(oldest: u64, newest: u64) -> Annotation {
    let progress = if newest == oldest {
        format!("all members have update {newest}")
    } else {
        format!("some members have update {newest}, others only update {oldest}")
    };
    let updates = (oldest..=newest.saturating_add(1)).take(REPAIR_SUBJECTS_MAX);
    let subjects = updates.map(|sequence| format!("update {sequence}")).collect();
    Annotation::new(Decision, format!("becomes the locker after the regroup: {progress}"), subjects)
}

/// Returns the trace subjects for a resource: its group and the resource itself.
fn subjects_of(id: ResourceId, node: NodeId, view: &ClusterStateView<'_>) -> Vec<String> {
    let group = resource(id, view.site, view.world)
        .and_then(|config| view.plan.config.groups.get(usize::from(config.group.0)));
    group.map(|group| group.name.clone()).into_iter().chain([view.resource(node, id)]).collect()
}
