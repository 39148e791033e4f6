//! The state tables of a cluster node (its membership, the groups it owns, its copies of
//! checkpointed keys and their files), and the labels of its lane in the report.

use super::key_history::{decode, file_bytes, file_holder};
use super::vote_tables;
use crate::history::checkpoints::parts::differences;
use crate::history::conditions::replicas;
use crate::host::admin::{ClusterWorld, ClusteredHost};
use crate::host::current::{is_online_on, member_service, name_of, service};
use crate::host::events::ClusterProtocolEvent;
use crate::host::site::ClusterSite;
use crate::keys::plan::ClusterPlanExt;
use crate::machines::database::{Database, RegistryCheckpoint};
use crate::machines::io::ClusterObservation;
use crate::machines::wire::{NodeId, ResourceId};
use winstorm_base::keyword_of;
use winstorm_registry::{KeyPath, RegKey};
use winstorm_scenario::HostView;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables};
use winstorm_sim::HostEventKind;

const NODES: StateTableHeader =
    ("cluster nodes", &["service", "members", "quorum owner", "last update"]);
const GROUPS: StateTableHeader = ("cluster groups", &["group", "state"]);
const RESOURCES: StateTableHeader = ("cluster resources", &["group", "resource", "state"]);
const REPLICAS: StateTableHeader =
    ("availability replicas", &["resource", "replica", "state", "commit", "failover"]);
const KEYS: StateTableHeader = ("checkpointed keys", &["resource", "key", "content"]);
const FILES: StateTableHeader = ("checkpoint files", KEYS.1);

pub(crate) fn state(view: &HostView<'_>, out: &mut StateTables) {
    match site_of(view) {
        Some(site) if site.spec().config.is_failover_cluster() => {
            vote_tables::node_row(view, site, out)
        }
        Some(site) => node_row(view, site, out),
        None => {}
    }
    for site in view.world.clusters() {
        vote_tables::witness_row(view, site, out);
    }
    member_state(view, out);
    checkpoint_files(view, out);
}

fn node_row(view: &HostView<'_>, site: &ClusterSite, out: &mut StateTables) {
    let world = view.world;
    let me = view.me;
    let Some(node) = service(me, world).filter(|node| node.is_member()) else {
        let is = if service(me, world).is_some() { "not a member" } else { "stopped" };
        return out.row(NODES, &[&is, &"-", &"-", &"-"]);
    };
    let name = |id: NodeId| site.host(id).map_or("?", |host| view.plan.name_of(host));
    let members = Vec::from_iter(node.members().iter().map(name)).join(" ");
    let database = node.database();
    let quorum_owner = node.quorum_owner().map_or("none", name);
    out.row(NODES, &[&"member", &members, &quorum_owner, &database.sequence]);
}

/// Adds the groups that a member owns, and its copies of the checkpointed keys.
fn member_state(view: &HostView<'_>, out: &mut StateTables) {
    let world = view.world;
    let Some(site) = site_of(view) else { return };
    let Some(node) = service(view.me, world).filter(|node| node.is_member()) else { return };
    let host = view.host().cluster().expect("a member has the cluster service");
    let database = node.database();
    for (id, group) in database.groups() {
        // After a split, two nodes may both have the group.
        if !site.claimants(id).contains(node.id()) {
            continue;
        }
        let state = if is_online_on(id, view.me, world) { "online" } else { "not online" };
        out.row(GROUPS, &[&group.name, &state]);
        for resource in node.resources_of(id) {
            let state = keyword_of(host.state(resource));
            out.row(RESOURCES, &[&group.name, &name_of(resource, site, world), &state]);
            replica_rows(resource, site, view, out);
        }
    }
    for RegistryCheckpoint { resource, key, .. } in database.all_checkpoints() {
        let content = view.host().system().and_then(|system| system.registry().key(&key));
        let content = content.map_or("missing".into(), describe_key);
        out.row(KEYS, &[&name_of(resource, site, world), &key, &content]);
    }
}

/// Adds the replicas of the resource `id`, if it is an availability group.
fn replica_rows(id: ResourceId, site: &ClusterSite, view: &HostView<'_>, out: &mut StateTables) {
    let Some(config) = service(view.me, view.world).and_then(|node| node.resource(id)) else {
        return;
    };
    let Some(group) = config.availability_group() else { return };
    for node in config.listed_owners().iter() {
        let Some(host) = site.host(node) else { continue };
        let state = keyword_of(replicas::state_of(id, node, site, view.world));
        let commit = if group.synchronous.contains(node) { "synchronous" } else { "asynchronous" };
        let failover = if group.automatic.contains(node) { "automatic" } else { "manual" };
        out.row(REPLICAS, &[&config.name, &view.plan.name_of(host), &state, &commit, &failover]);
    }
}

/// Adds the checkpoint files that a node uses, unless another node has added the same files.
fn checkpoint_files(view: &HostView<'_>, out: &mut StateTables) {
    let Some((site, plan)) = site_of(view).zip(view.plan.cluster_of(view.me)) else { return };
    let holder = file_holder(view, plan);
    if out
        .tables
        .iter()
        .any(|table| table.head == FILES && table.rows.iter().any(|row| row[0] == holder))
    {
        return;
    }
    let database = match member_service(site, view.world) {
        Some(member) => member.database(),
        None => &Database::initial(&plan.config),
    };
    let host = std::mem::replace(&mut out.host, holder);
    for RegistryCheckpoint { resource, number, key } in database.all_checkpoints() {
        let bytes = file_bytes(view, site, &database.checkpoint_file(resource, number));
        let content = decode(&key, &bytes).map_or_else(String::from, |saved| describe_key(&saved));
        out.row(FILES, &[&name_of(resource, site, view.world), &key, &content]);
    }
    out.host = host;
}

fn describe_key(key: &RegKey) -> String {
    let mut parts = Vec::new();
    differences(Some(&RegKey::default()), Some(key), &KeyPath::root(), &mut parts);
    Vec::from_iter(parts.iter().map(|(place, is)| place.text(is))).join(", ")
}

pub(crate) fn lane(event: &HostEventKind, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    use ClusterObservation::{Formed, Joined, Members, RegroupBegan};
    use ClusterProtocolEvent::{Down, Observed, Up};
    let (tone, label) = match event.protocol_event() {
        Some(Up) => (LaneTone::On, "joining"),
        Some(Down(_)) => (LaneTone::Troubled, "cluster service stopped"),
        Some(Observed(RegroupBegan)) => (LaneTone::Troubled, "regrouping"),
        Some(Observed(Formed | Joined | Members(_))) => (LaneTone::Serving, "cluster member"),
        _ => return,
    };
    // See `history::lanes` for the others.
    if site_of(view).is_some_and(|site| !site.spec().config.is_failover_cluster()) {
        out.set_host_state("cluster", Some((tone, label.into())));
    }
}

fn site_of<'a>(view: &HostView<'a>) -> Option<&'a ClusterSite> {
    view.world.clusters().iter().find(|site| site.spec().hosts.contains(&view.me))
}
