//! The state tables of a cluster node (its membership, the groups it owns and its copies of
//! checkpointed keys), and the labels of its lane in the report.

use super::key_parts::differences;
use crate::model::news::ClusterNews;
use crate::model::now::{group_online, name_of, service, state_at};
use crate::model::plan::ClusterPlanExt;
use crate::model::{ClusterSite, ClusterWorld};
use crate::{GroupId, NodeId, Sighting};
use winstorm_base::word_of;
use winstorm_registry::{KeyPath, RegKey};
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateHead, StateTables};
use winstorm_scenario::{Glance, HostRef};
use winstorm_sim::What;

const NODES: StateHead = ("cluster nodes", &["service", "members", "quorum owner", "last update"]);
const GROUPS: StateHead = ("cluster groups", &["group", "state"]);
const RESOURCES: StateHead = ("cluster resources", &["group", "resource", "state"]);
const KEYS: StateHead = ("checkpointed keys", &["resource", "key", "content"]);

pub(in crate::model) fn state(glance: &Glance<'_>, out: &mut StateTables) {
    let (world, me) = (glance.world, glance.me.id());
    let Some(site) = site_of(glance) else {
        return;
    };
    let Some(node) = service(me, world).filter(|node| node.is_member()) else {
        let is = if service(me, world).is_some() { "no member" } else { "stopped" };
        return out.row(NODES, &[&is, &"-", &"-", &"-"]);
    };
    let name = |id: NodeId| site.host(id).map_or("?", |host| glance.plan.name_of(HostRef(host.0)));
    let (members, database) =
        (Vec::from_iter(node.members().iter().map(name)).join(" "), node.database());
    out.row(
        NODES,
        &[&"member", &members, &node.quorum_owner().map_or("nobody", name), &database.sequence],
    );
    for (id, group) in database.groups().iter().filter(|(id, _)| site.owner(*id) == Some(node.id()))
    {
        out.row(
            GROUPS,
            &[&group.name, &if group_online(*id, site, world) { "online" } else { "not online" }],
        );
        for resource in node.resources_of(*id) {
            let state = word_of(state_at(Some(node.id()), resource, site, world));
            out.row(RESOURCES, &[&group.name, &name_of(resource, site, world), &state]);
        }
    }
    for (resource, _, key) in database.all_checkpoints() {
        let content = glance.host().system().and_then(|system| system.registry().key(&key));
        let mut parts = Vec::new();
        differences(Some(&RegKey::default()), content, &KeyPath::root(), &mut parts);
        let values = Vec::from_iter(parts.iter().map(|(place, is)| place.text(is))).join(", ");
        out.row(
            KEYS,
            &[&name_of(resource, site, world), &key, &content.map_or("not there", |_| &values)],
        );
    }
}

pub(in crate::model) fn lane(what: &What<'_>, glance: &Glance<'_>, out: &mut dyn LaneMarker) {
    let state = match what.news() {
        Some(ClusterNews::Up) => Some((LaneTone::On, "joining")),
        Some(ClusterNews::Down(_)) => Some((LaneTone::Troubled, "cluster service stopped")),
        Some(ClusterNews::Observed(Sighting::RegroupBegan)) => {
            Some((LaneTone::Troubled, "regrouping"))
        }
        Some(ClusterNews::Observed(Sighting::Formed | Sighting::Joined | Sighting::Members(_))) => {
            Some((LaneTone::Serving, "cluster member"))
        }
        Some(ClusterNews::Observed(
            Sighting::Resource { .. } | Sighting::GroupTaken(_) | Sighting::GroupGiven(_),
        )) => None,
        _ => return,
    };
    state.into_iter().for_each(|(tone, says)| out.host_is("cluster", Some((tone, says.into()))));
    let Some((site, plan)) = site_of(glance).zip(glance.plan.cluster_of(glance.me)) else { return };
    let of = if glance.plan.clusters().len() > 1 { &plan.name } else { "group" };
    for (id, group) in (0..).map(GroupId).zip(&plan.config.groups) {
        let owner = site
            .owner(id)
            .and_then(|node| site.host(node))
            .map(|host| glance.plan.name_of(HostRef(host.0)));
        let (tone, says) = match owner {
            None => (LaneTone::Off, "no owner".into()),
            Some(owner) if group_online(id, site, glance.world) => {
                (LaneTone::Serving, format!("on {owner}"))
            }
            Some(owner) => (LaneTone::Troubled, format!("not online, on {owner}")),
        };
        out.thing_is(&format!("{of} {}", group.name), tone, &says);
    }
}

fn site_of<'a>(glance: &Glance<'a>) -> Option<&'a ClusterSite> {
    glance.world.clusters().iter().find(|site| site.spec().hosts.contains(&glance.me.id()))
}
