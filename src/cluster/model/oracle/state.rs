//! The state tables of a cluster node (its membership, the groups it owns and its copies of
//! checkpointed keys), and the labels of its lane in the report.

use super::key_parts::differences;
use crate::model::current::{group_online, name_of, service, state_at};
use crate::model::events::ClusterProtocolEvent;
use crate::model::plan::ClusterPlanExt;
use crate::model::{ClusterSite, ClusterWorld};
use crate::{ClusterObservation, GroupId, NodeId};
use winstorm_base::keyword_of;
use winstorm_registry::{KeyPath, RegKey};
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables};
use winstorm_scenario::{HostRef, HostView};
use winstorm_sim::HostEventKind;

const NODES: StateTableHeader =
    ("cluster nodes", &["service", "members", "quorum owner", "last update"]);
const GROUPS: StateTableHeader = ("cluster groups", &["group", "state"]);
const RESOURCES: StateTableHeader = ("cluster resources", &["group", "resource", "state"]);
const KEYS: StateTableHeader = ("checkpointed keys", &["resource", "key", "content"]);

pub(in crate::model) fn state(glance: &HostView<'_>, out: &mut StateTables) {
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
            let state = keyword_of(state_at(Some(node.id()), resource, site, world));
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

pub(in crate::model) fn lane(
    what: &HostEventKind<'_>,
    glance: &HostView<'_>,
    out: &mut dyn LaneMarker,
) {
    let state = match what.protocol_event() {
        Some(ClusterProtocolEvent::Up) => Some((LaneTone::On, "joining")),
        Some(ClusterProtocolEvent::Down(_)) => {
            Some((LaneTone::Troubled, "cluster service stopped"))
        }
        Some(ClusterProtocolEvent::Observed(ClusterObservation::RegroupBegan)) => {
            Some((LaneTone::Troubled, "regrouping"))
        }
        Some(ClusterProtocolEvent::Observed(
            ClusterObservation::Formed
            | ClusterObservation::Joined
            | ClusterObservation::Members(_),
        )) => Some((LaneTone::Serving, "cluster member")),
        Some(ClusterProtocolEvent::Observed(
            ClusterObservation::Resource { .. }
            | ClusterObservation::GroupTaken(_)
            | ClusterObservation::GroupGiven(_),
        )) => None,
        _ => return,
    };
    state
        .into_iter()
        .for_each(|(tone, says)| out.set_host_state("cluster", Some((tone, says.into()))));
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
        out.set_resource_state(&format!("{of} {}", group.name), tone, &says);
    }
}

fn site_of<'a>(view: &HostView<'a>) -> Option<&'a ClusterSite> {
    view.world.clusters().iter().find(|site| site.spec().hosts.contains(&view.me.id()))
}
