//! A node of a cluster as tables: its membership, the groups that it owns, its copy of checkpointed keys.

use super::key_parts::differences;
use crate::cluster::NodeId;
use crate::cluster::world::ClusterWorld;
use crate::cluster::world::now::{group_online, name_of, service, state_at};
use crate::measure::{StateHead, StateTables};
use crate::registry::{KeyPath, RegKey};
use crate::scenario::parameters::word_of;
use crate::scenario::{Glance, HostRef};

const NODES: StateHead = ("cluster nodes", &["service", "members", "quorum owner", "last update"]);
const GROUPS: StateHead = ("cluster groups", &["group", "state"]);
const RESOURCES: StateHead = ("cluster resources", &["group", "resource", "state"]);
const KEYS: StateHead = ("checkpointed keys", &["resource", "key", "content"]);

pub(in crate::cluster::world) fn state(glance: &Glance<'_>, out: &mut StateTables) {
    let (world, me) = (glance.world, glance.me.id());
    let Some(site) = world.clusters().iter().find(|site| site.spec().hosts.contains(&me)) else {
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
