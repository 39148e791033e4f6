//! What clusters are now. Resources are created, deleted, moved and renamed while a run goes, and addresses
//! changed: the plan knows only how they began, the databases of the nodes know how they are.

use super::{ClusterSite, ClusterWorld, ClusteredHost};
use crate::{
    ClusterNode, GroupId, NodeId, ResourceConfig, ResourceId, ResourceKind, ResourceState,
};
use std::net::Ipv4Addr;
use winstorm_sim::{HostId, Life, World};

/// The cluster service of a host, while it runs.
pub fn service(host: HostId, world: &World) -> Option<&ClusterNode> {
    world.host(host).cluster()?.service()
}

/// A node that is on and whose service is a member.
pub fn member(site: &ClusterSite, world: &World) -> Option<HostId> {
    let is_member = |host: &HostId| {
        world.host(*host).life() == Life::On
            && service(*host, world).is_some_and(ClusterNode::is_member)
    };
    site.spec().hosts.iter().copied().find(is_member)
}

/// What the database says of a resource; while nobody is up, what it was set up with.
pub fn resource<'a>(
    id: ResourceId,
    site: &'a ClusterSite,
    world: &'a World,
) -> Option<&'a ResourceConfig> {
    match member(site, world).and_then(|host| service(host, world)) {
        Some(service) => service.resource(id),
        None => site.spec().config.resources.get(usize::from(id.0)),
    }
}

/// What a resource is called: one that is gone as it was when the cluster was set up.
pub fn name_of(id: ResourceId, site: &ClusterSite, world: &World) -> String {
    let planned = || site.spec().config.resources.get(usize::from(id.0));
    let known = resource(id, site, world).or_else(planned);
    known.map_or_else(|| format!("resource {}", id.0), |config| config.name.clone())
}

/// The node that owns the group of a resource.
pub fn owner_of(id: ResourceId, site: &ClusterSite, world: &World) -> Option<NodeId> {
    site.owner(resource(id, site, world)?.group)
}

/// The state of a resource, as the owner of its group sees it.
pub fn state_of(id: ResourceId, site: &ClusterSite, world: &World) -> Option<ResourceState> {
    let owner = owner_of(id, site, world).and_then(|owner| site.host(owner))?;
    Some(world.host(owner).cluster()?.state(id))
}

/// The state of a resource as a node sees it; offline where there is none.
pub fn state_at(
    node: Option<NodeId>,
    id: ResourceId,
    site: &ClusterSite,
    world: &World,
) -> ResourceState {
    let host = node.and_then(|node| site.host(node));
    let part = host.and_then(|host| world.host(host).cluster());
    part.map_or(ResourceState::Offline, |part| part.state(id))
}

/// The node that holds a cluster's quorum resource, as far as a node that is up knows.
fn quorum_owner(site: &ClusterSite, world: &World) -> Option<NodeId> {
    let members = site.spec().hosts.iter().filter_map(|&host| service(host, world));
    let mut known = members.filter(|s| s.is_member()).filter_map(ClusterNode::quorum_owner);
    known.next().or_else(|| site.owner(site.spec().config.quorum_resource()?.group))
}

/// The host that owns a group of a cluster now; its quorum, if no group is named.
pub fn owner_now(cluster: usize, group: Option<GroupId>, world: &World) -> Option<HostId> {
    let site = &world.clusters()[cluster];
    let owner = group.map_or_else(|| quorum_owner(site, world), |group| site.owner(group));
    site.host(owner?)
}

/// Whether it has an owner for those who ask: a group is online there.
pub fn is_owned(cluster: usize, group: Option<GroupId>, world: &World) -> bool {
    let online = |group| group_online(group, &world.clusters()[cluster], world);
    group.map_or_else(|| owner_now(cluster, None, world).is_some(), online)
}

/// Whether a group is online at its owner: it has a resource, and all it has are (GetClusterGroupState).
pub fn group_online(group: GroupId, site: &ClusterSite, world: &World) -> bool {
    let host = site.owner(group).and_then(|owner| site.host(owner)).map(|host| world.host(host));
    let Some(part) = host.filter(|host| host.life() != Life::Off).and_then(|host| host.cluster())
    else {
        return false;
    };
    let Some(service) = part.service() else { return false };
    let mut resources = service.resources_of(group).peekable();
    resources.peek().is_some() && resources.all(|id| part.state(id) == ResourceState::Online)
}

/// Whether a group is to be online, all of it, as administrators wish; while nobody is up, as far as it is
/// known.
pub fn is_wanted(group: GroupId, site: &ClusterSite, world: &World) -> bool {
    let Some(service) = member(site, world).and_then(|host| service(host, world)) else {
        return true;
    };
    let database = service.database();
    let groups = database.groups();
    let goes_with = groups.iter().any(|(id, config)| *id == group && config.online_at_start);
    let mut resources = service.resources_of(group).peekable();
    resources.peek().is_some() && resources.all(|id| database.wished(id).unwrap_or(goes_with))
}

/// The first address that a resource depends on, as its owner started it last: a new address counts from the
/// next start.
pub fn address_of(id: ResourceId, site: &ClusterSite, world: &World) -> Option<Ipv4Addr> {
    let host = owner_of(id, site, world).and_then(|owner| site.host(owner))?;
    let part = world.host(host).cluster()?;
    let (mut seen, mut next) = (vec![id], vec![id]);
    let mut addresses = Vec::new();
    while let Some(id) = next.pop() {
        let Some(config) = part.started(id) else { continue };
        if let ResourceKind::IpAddress { address, .. } = config.kind {
            addresses.push((id, address));
        }
        for &on in config.depends_on.iter().filter(|on| !seen.contains(on)).collect::<Vec<_>>() {
            seen.push(on);
            next.push(on);
        }
    }
    addresses.into_iter().min().map(|(_, address)| address)
}
