//! The state tables of a cluster node (its membership, the groups it owns, its copies of
//! checkpointed keys and their files), and the labels of its lane in the report.

use super::key_history::{decode, file_bytes, file_holder};
use super::key_parts::differences;
use crate::model::current::{
    at_owner, group_online, group_serves, is_service_exit, member_service, name_of,
    owner_impediment, service,
};
use crate::model::events::ClusterProtocolEvent;
use crate::model::plan::ClusterPlanExt;
use crate::model::topology::lane_name;
use crate::model::{ClusterHost, ClusterSite, ClusterWorld, ClusteredHost};
use crate::{ClusterObservation, Database, GroupId, NodeId};
use winstorm_base::keyword_of;
use winstorm_registry::{KeyPath, RegKey};
use winstorm_scenario::HostView;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables};
use winstorm_scenario::serving::is_silent_change;
use winstorm_sim::HostEventKind;

const NODES: StateTableHeader =
    ("cluster nodes", &["service", "members", "quorum owner", "last update"]);
const GROUPS: StateTableHeader = ("cluster groups", &["group", "state"]);
const RESOURCES: StateTableHeader = ("cluster resources", &["group", "resource", "state"]);
const KEYS: StateTableHeader = ("checkpointed keys", &["resource", "key", "content"]);
const FILES: StateTableHeader = ("checkpoint files", KEYS.1);

pub(in crate::model) fn state(view: &HostView<'_>, out: &mut StateTables) {
    node_state(view, out);
    checkpoint_files(view, out);
}

fn node_state(view: &HostView<'_>, out: &mut StateTables) {
    let (world, me) = (view.world, view.me);
    let Some(site) = site_of(view) else { return };
    let Some(node) = service(me, world).filter(|node| node.is_member()) else {
        let is = if service(me, world).is_some() { "not a member" } else { "stopped" };
        return out.row(NODES, &[&is, &"-", &"-", &"-"]);
    };
    let name = |id: NodeId| site.host(id).map_or("?", |host| view.plan.name_of(host));
    let (members, database) =
        (Vec::from_iter(node.members().iter().map(name)).join(" "), node.database());
    let quorum_owner = node.quorum_owner().map_or("none", name);
    out.row(NODES, &[&"member", &members, &quorum_owner, &database.sequence]);
    for (id, group) in database.groups() {
        let is_mine = site.owner(id) == Some(node.id());
        let Some(owner) = at_owner(id, site, world).filter(|_| is_mine) else { continue };
        let state = if group_online(id, site, world) { "online" } else { "not online" };
        out.row(GROUPS, &[&group.name, &state]);
        for resource in node.resources_of(id) {
            let state = keyword_of(owner.state(resource));
            out.row(RESOURCES, &[&group.name, &name_of(resource, site, world), &state]);
        }
    }
    for (resource, _, key) in database.all_checkpoints() {
        let content = view.host().system().and_then(|system| system.registry().key(&key));
        let content = content.map_or("missing".into(), describe_key);
        out.row(KEYS, &[&name_of(resource, site, world), &key, &content]);
    }
}

/// Adds the checkpoint files that a node uses, unless another node has added the same files.
fn checkpoint_files(view: &HostView<'_>, out: &mut StateTables) {
    let Some((site, plan)) = site_of(view).zip(view.plan.cluster_of(view.me)) else { return };
    let holder = file_holder(view, plan);
    if out.tables.iter().any(|it| it.head == FILES && it.rows.iter().any(|row| row[0] == holder)) {
        return;
    }
    let database = match member_service(site, view.world) {
        Some(member) => member.database(),
        None => &Database::initial(&plan.config),
    };
    let host = std::mem::replace(&mut out.host, holder);
    for (resource, number, key) in database.all_checkpoints() {
        let bytes = file_bytes(view, site, &database.checkpoint_file(resource, number));
        let content = decode(site, &key, &bytes).map_or_else(String::from, |it| describe_key(&it));
        out.row(FILES, &[&name_of(resource, site, view.world), &key, &content]);
    }
    out.host = host;
}

fn describe_key(key: &RegKey) -> String {
    let mut parts = Vec::new();
    differences(Some(&RegKey::default()), Some(key), &KeyPath::root(), &mut parts);
    Vec::from_iter(parts.iter().map(|(place, is)| place.text(is))).join(", ")
}

pub(in crate::model) fn lane(event: &HostEventKind, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    use ClusterObservation::{
        Formed, GroupGiven, GroupTaken, Joined, Members, RegroupBegan, Reloaded, Resource,
    };
    use ClusterProtocolEvent::{Down, Observed, Up};
    let mut set = |tone, label: &str| out.set_host_state("cluster", Some((tone, label.into())));
    match event.protocol_event() {
        Some(Up) => set(LaneTone::On, "joining"),
        Some(Down(_)) => set(LaneTone::Troubled, "cluster service stopped"),
        Some(Observed(RegroupBegan)) => set(LaneTone::Troubled, "regrouping"),
        Some(Observed(Formed | Joined | Members(_))) => set(LaneTone::Serving, "cluster member"),
        Some(Observed(Resource { .. } | GroupTaken(_) | GroupGiven(_) | Reloaded(_))) => {}
        _ if is_silent_change(event) || is_service_exit(event) => {}
        _ => return,
    }
    let Some((site, plan)) = site_of(view).zip(view.plan.cluster_of(view.me)) else { return };
    let groups: Vec<GroupId> = match event.protocol_event() {
        Some(&Observed(GroupTaken(id) | GroupGiven(id) | Reloaded(Some(id)))) => vec![id],
        Some(&Observed(Resource { resource: id, .. })) => {
            let config = service(view.me, view.world).and_then(|node| node.resource(id));
            Vec::from_iter(config.map(|config| config.group))
        }
        _ if is_service_exit(event) => {
            let node = view.host().cluster().into_iter();
            node.flat_map(ClusterHost::crashed).map(|(_, id)| id).collect()
        }
        _ => (0..plan.config.groups.len() as u16).map(GroupId).collect(),
    };
    for id in groups {
        // A group that was created during the run has no lane.
        let Some(group) = plan.config.groups.get(usize::from(id.0)) else { continue };
        let owner = site.owner_host(id).map(|host| view.plan.name_of(host));
        let (tone, label) = match owner {
            None => (LaneTone::Off, "no owner".into()),
            Some(owner) if group_serves(id, site, view.world) => {
                (LaneTone::Serving, format!("on {owner}"))
            }
            Some(owner) => {
                let state = owner_impediment(id, site, view.world).unwrap_or("not online");
                (LaneTone::Troubled, format!("{state}, on {owner}"))
            }
        };
        out.set_resource_state(&lane_name(view.plan, plan, &group.name), tone, &label);
    }
}

fn site_of<'a>(view: &HostView<'a>) -> Option<&'a ClusterSite> {
    view.world.clusters().iter().find(|site| site.spec().hosts.contains(&view.me))
}
