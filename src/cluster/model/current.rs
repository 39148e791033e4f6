//! Queries on the current state of clusters.
//!
//! During a run, resources are created, deleted, moved and renamed, and addresses change. The plan
//! holds only the initial state, so these queries read the nodes' databases.

use super::{ClusterHost, ClusterSite, ClusterWorld, ClusteredHost};
use crate::{
    ClusterNode, GroupId, NodeId, ResourceConfig, ResourceId, ResourceKind, ResourceState,
};
use std::net::Ipv4Addr;
use winstorm_scenario::serving::is_serving;
use winstorm_sim::{HostEventKind, HostId, HostState, ServiceControlEvent, World};

/// Returns a host's cluster service, or `None` if it is not running.
pub fn service(host: HostId, world: &World) -> Option<&ClusterNode> {
    world.host(host).cluster()?.service()
}

/// Returns the first host that is powered on and whose service is a member.
pub fn member(site: &ClusterSite, world: &World) -> Option<HostId> {
    let is_member = |host: &HostId| {
        world.host(*host).state() == HostState::On
            && service(*host, world).is_some_and(ClusterNode::is_member)
    };
    site.spec().hosts.iter().copied().find(is_member)
}

/// Returns the cluster service of the host that [`member`] returns.
pub(super) fn member_service<'a>(site: &ClusterSite, world: &'a World) -> Option<&'a ClusterNode> {
    service(member(site, world)?, world)
}

/// Returns a resource's configuration from the database, or its initial configuration while no
/// member is up.
pub fn resource<'a>(
    id: ResourceId,
    site: &'a ClusterSite,
    world: &'a World,
) -> Option<&'a ResourceConfig> {
    match member_service(site, world) {
        Some(service) => service.resource(id),
        None => site.spec().config.resources.get(usize::from(id.0)),
    }
}

/// Returns a resource's name. A deleted resource is given its initial name.
pub fn name_of(id: ResourceId, site: &ClusterSite, world: &World) -> String {
    let planned = || site.spec().config.resources.get(usize::from(id.0));
    let known = resource(id, site, world).or_else(planned);
    known.map_or_else(|| format!("resource {}", id.0), |config| config.name.clone())
}

/// Returns the node that owns a resource's group.
pub fn owner_of(id: ResourceId, site: &ClusterSite, world: &World) -> Option<NodeId> {
    site.owner(resource(id, site, world)?.group)
}

/// Returns the host that owns a resource's group.
pub fn owner_host_of(id: ResourceId, site: &ClusterSite, world: &World) -> Option<HostId> {
    site.host(owner_of(id, site, world)?)
}

/// Returns a resource's state as seen by the owner of its group.
pub(crate) fn state_of(id: ResourceId, site: &ClusterSite, world: &World) -> Option<ResourceState> {
    Some(world.host(owner_host_of(id, site, world)?).cluster()?.state(id))
}

/// Returns the cluster service and resources of the node that owns `group`.
pub fn at_owner<'a>(
    group: GroupId,
    site: &ClusterSite,
    world: &'a World,
) -> Option<&'a ClusterHost> {
    world.host(site.owner_host(group)?).cluster()
}

/// Returns the node that owns the quorum resource, as far as a running member knows.
fn quorum_owner(site: &ClusterSite, world: &World) -> Option<NodeId> {
    let members = site.spec().hosts.iter().filter_map(|&host| service(host, world));
    let mut known = members.filter(|s| s.is_member()).filter_map(ClusterNode::quorum_owner);
    known.next().or_else(|| site.owner(site.spec().config.quorum_resource()?.group))
}

/// Returns the host that currently owns `group`, or the quorum if `group` is `None`.
pub(crate) fn owner_now(cluster: usize, group: Option<GroupId>, world: &World) -> Option<HostId> {
    let site = &world.clusters()[cluster];
    let owner = group.map_or_else(|| quorum_owner(site, world), |group| site.owner(group));
    site.host(owner?)
}

/// Returns `true` if `group` is online on its owner or, when `group` is `None`, if the quorum has
/// an owner.
pub(crate) fn is_owned(cluster: usize, group: Option<GroupId>, world: &World) -> bool {
    let online = |group| group_online(group, &world.clusters()[cluster], world);
    group.map_or_else(|| owner_now(cluster, None, world).is_some(), online)
}

/// Returns `true` if a group has resources and all of them are online on its owner
/// (`GetClusterGroupState`).
pub fn group_online(group: GroupId, site: &ClusterSite, world: &World) -> bool {
    let is_on = site.owner_host(group).is_some_and(|id| world.host(id).state() != HostState::Off);
    let Some(node) = at_owner(group, site, world).filter(|_| is_on) else { return false };
    let Some(service) = node.service() else { return false };
    // The last resource tends to be the last to go online and the first to go offline.
    let mut resources = service.resources_of(group).rev().peekable();
    resources.peek().is_some() && resources.all(|id| node.state(id) == ResourceState::Online)
}

/// Returns `true` if users can use a group: it is online on an owner that is neither paused nor
/// unreachable, and none of its services has crashed. Metrics, conditions and lanes use this test.
pub fn group_serves(group: GroupId, site: &ClusterSite, world: &World) -> bool {
    site.owner_host(group).is_some_and(|owner| is_serving(owner, world))
        && group_online(group, site, world)
        && crashed_resource(group, site, world).is_none()
}

/// Returns a resource of `group` whose service has crashed without the cluster having noticed yet.
pub(crate) fn crashed_resource(
    group: GroupId,
    site: &ClusterSite,
    world: &World,
) -> Option<ResourceId> {
    at_owner(group, site, world)?.crashed_in(group)
}

/// Returns `true` if `event` may be the crash of a service that a resource runs.
pub(crate) fn is_service_exit(event: &HostEventKind<'_>) -> bool {
    matches!(event, HostEventKind::Program { runs: false, .. })
        || matches!(event.protocol_event(), Some(ServiceControlEvent { runs: false, .. }))
}

/// Returns the reason why the owner of a group is up but not serving, if that is the case.
pub(crate) fn owner_impediment(
    group: GroupId,
    site: &ClusterSite,
    world: &World,
) -> Option<&'static str> {
    let owner = site.owner_host(group)?;
    match world.host(owner).state() {
        HostState::Paused => Some("paused"),
        HostState::On if !is_serving(owner, world) => Some("unreachable"),
        _ => None,
    }
}

/// Returns `true` if the cluster database marks every resource of the group as meant to be online.
/// Also returns `true` while no member is up, because the database cannot then be read.
pub fn is_wanted(group: GroupId, site: &ClusterSite, world: &World) -> bool {
    member_service(site, world).is_none_or(|service| service.is_wanted(group))
}

/// Returns the address of the first IP Address resource that a resource depends on. This is the
/// address as configured when the resource last started on its owner, because a change takes effect
/// only at the next start.
pub fn address_of(id: ResourceId, site: &ClusterSite, world: &World) -> Option<Ipv4Addr> {
    let node = world.host(owner_host_of(id, site, world)?).cluster()?;
    let mut below = node.dependency_closure(id);
    below.sort_unstable();
    below.into_iter().find_map(|id| match node.config_at_start(id)?.kind {
        ResourceKind::IpAddress { address, .. } => Some(address),
        _ => None,
    })
}
