//! Queries on the current state of clusters.
//!
//! During a run, resources are created, deleted, moved and renamed, and addresses change. The plan
//! holds only the initial state, so these queries read the nodes' databases.

use super::admin::{ClusterWorld, ClusteredHost};
use super::events::ClusterProtocolEvent::ResourceError;
use super::resources::codes::{LEASE_EXPIRED, PROCESS_ABORTED, SERVICE_NOT_ACTIVE};
use super::service::ClusterHost;
use super::site::ClusterSite;
use super::sql_server::sql_server;
use super::storage::own_path;
use crate::host::access::{Cohort, Path};
use crate::machines::availability::Primary;
use crate::machines::config::{QuorumKind, QuorumSettings, ResourceConfig, ResourceKind};
use crate::machines::database::Database;
use crate::machines::io::{CLUSDB, ResourceState};
use crate::machines::node::ClusterNode;
use crate::machines::votes::Votes;
use crate::machines::wire::{GroupId, NodeId, NodeSet, ResourceId};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_sim::disk::Disk;
use winstorm_sim::{Host, HostEventKind, HostId, HostState, ServiceControlEvent, World};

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
pub(crate) fn member_service<'a>(site: &ClusterSite, world: &'a World) -> Option<&'a ClusterNode> {
    service(member(site, world)?, world)
}

/// Returns the votes according to a member, or else to the newest database on a node's disk.
pub(crate) fn votes(site: &ClusterSite, world: &World) -> Votes {
    if let Some(service) = member_service(site, world) {
        return service.votes();
    }
    newest_stored_database(site, world).votes(&site.spec().config, site.spec().switches)
}

/// Returns the node weights and the witness, from the same source as [`votes`].
pub(crate) fn quorum_settings(site: &ClusterSite, world: &World) -> QuorumSettings {
    let config = &site.spec().config;
    match member_service(site, world) {
        Some(service) => service.database().quorum_settings(config),
        None => newest_stored_database(site, world).quorum_settings(config),
    }
}

/// Returns the newest database on a node's disk, or else the initial one.
pub(crate) fn newest_stored_database(site: &ClusterSite, world: &World) -> Database {
    let spec = site.spec();
    let stored = spec.hosts.iter().filter_map(|&host| stored_database(host, world));
    let newest = stored.max_by_key(|database| (database.quorum.tag.recency(), database.sequence));
    newest.unwrap_or_else(|| Database::initial(&spec.config))
}

/// Returns `true` if a member, or the node itself, keeps `node` in quarantine at the time `now`.
pub(crate) fn is_quarantined(
    node: NodeId,
    now: SimTime,
    site: &ClusterSite,
    world: &World,
) -> bool {
    let mut services = site.spec().hosts.iter().filter_map(|&host| service(host, world));
    services.any(|service| service.quarantines(node, now))
}

/// Returns the copy of the database on the disk of `host`, unless it is missing or damaged.
pub(crate) fn stored_database(host: HostId, world: &World) -> Option<Database> {
    Database::load(&world.host(host).disk()?.peek(&own_path(CLUSDB))).ok()
}

/// Returns the nodes whose local disks pass `test`.
pub(crate) fn nodes_whose_disk(
    site: &ClusterSite,
    world: &World,
    test: impl Fn(&Disk) -> bool,
) -> NodeSet {
    let disk_of = |node| world.host(site.host(node)?).disk();
    site.spec().config.node_ids().filter(|&node| disk_of(node).is_some_and(&test)).collect()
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
    let all = site.spec().hosts.iter().filter_map(|&host| service(host, world));
    // A paused node does not know that it has been replaced, so one that is awake is asked first.
    let members = member_service(site, world).into_iter().chain(all);
    let mut known =
        members.filter(|service| service.is_member()).filter_map(ClusterNode::quorum_owner);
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
/// (`GetClusterGroupState`). Of the alternatives in an "or" dependency, one is enough.
pub fn group_online(group: GroupId, site: &ClusterSite, world: &World) -> bool {
    site.owner_host(group).is_some_and(|owner| is_online_on(group, owner, world))
}

/// Returns `true` if the resources of a group are online on `host`.
pub(crate) fn is_online_on(group: GroupId, host: HostId, world: &World) -> bool {
    let host = world.host(host);
    host.state() != HostState::Off
        && host.cluster().is_some_and(|node| has_online(group, node, |_| true))
}

/// Returns `true` if `host` has taken `address`, and runs all that the clients of that address need.
/// Unlike [`client_state`], this is what the node knows by itself.
pub(crate) fn serves_at(host: &Host, address: Ipv4Addr) -> bool {
    let Some(node) = host.cluster() else { return false };
    node.group_with_address(address).is_some_and(|group| runs_needed(group, node))
}

/// Returns `true` if the group behind `address` on `host` cannot complete a request for the time being.
pub(crate) fn delays_requests_at(host: &Host, address: Ipv4Addr) -> bool {
    let group = host.cluster().and_then(|node| node.group_with_address(address));
    group.is_some_and(|group| has_primary(group, host, Primary::delays_commits))
}

/// Returns `true` if `host` runs the primary of an availability group in `group` that passes `test`.
fn has_primary(group: GroupId, host: &Host, test: impl Fn(&Primary) -> bool) -> bool {
    let Some((server, service)) =
        sql_server(host).zip(host.cluster().and_then(ClusterHost::service))
    else {
        return false;
    };
    service.resources_of(group).filter_map(|id| server.primary(id)).any(test)
}

/// Returns `true` if the owner of a group runs all that clients need, whether or not they can reach it.
pub(crate) fn runs_for_clients(group: GroupId, site: &ClusterSite, world: &World) -> bool {
    let owner = rightful_owner(group, site, world).and_then(|node| site.host(node));
    let owner = owner.and_then(|host| world.host(host).cluster());
    owner.is_some_and(|node| runs_needed(group, node))
}

fn runs_needed(group: GroupId, node: &ClusterHost) -> bool {
    let is_needed = |id| Scope::Needed.includes(id, node);
    has_online(group, node, is_needed) && !has_crashed(group, node, is_needed)
}

/// The resources of a group that must be online.
#[derive(Copy, Clone)]
enum Scope {
    /// All resources but the witness.
    Whole,
    /// The resources that clients need.
    Needed,
}

impl Scope {
    fn includes(self, id: ResourceId, node: &ClusterHost) -> bool {
        match self {
            Scope::Whole => Some(id) != node.spec.config.witness_resource(),
            Scope::Needed => !node.spec.auxiliary.contains(&id),
        }
    }
}

fn has_online(group: GroupId, node: &ClusterHost, matters: impl Fn(ResourceId) -> bool) -> bool {
    let Some(service) = node.service() else { return false };
    // The last resource tends to be the last to go online and the first to go offline.
    let mut resources = service.resources_of(group).rev().peekable();
    // Removing the witness can leave the Cluster Group empty, which is no more downtime than its failure.
    let spares_witness = || {
        group == GroupId(0) && node.spec.config.witness_resource().is_some_and(|id| !matters(id))
    };
    (resources.peek().is_some() || spares_witness())
        && resources.all(|id| {
            node.state(id) == ResourceState::Online || is_replaced(id, node) || !matters(id)
        })
}

fn has_crashed(group: GroupId, node: &ClusterHost, matters: impl Fn(ResourceId) -> bool) -> bool {
    node.crashed().any(|(id, of)| of == group && matters(id))
}

/// Returns `true` if a resource is not online on `node`, but an alternative serves its dependents.
fn is_replaced(id: ResourceId, node: &ClusterHost) -> bool {
    let is_online = |id| node.state(id) == ResourceState::Online;
    !is_online(id) && node.service().is_some_and(|service| service.is_replaceable(id, is_online))
}

/// The state of a group as its clients experience it, with the node that has the group.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum GroupState {
    Unowned,
    /// A resource that matters is not online.
    NotOnline(NodeId),
    Paused(NodeId),
    /// Faults separate the clients from the node, or from an address of the group.
    Unreachable(NodeId),
    /// The group is online, but another node has taken one of its addresses.
    AddressTaken(NodeId),
    /// The group is online, but one of its services has exited.
    Crashed(NodeId),
    /// The group is online, but the commits of its availability group wait.
    Stalled(NodeId),
    /// Clients can use the group.
    Serving(NodeId),
}

impl GroupState {
    /// Returns the node that has the group.
    pub(crate) fn owner(self) -> Option<NodeId> {
        match self {
            GroupState::Unowned => None,
            GroupState::NotOnline(node)
            | GroupState::Paused(node)
            | GroupState::Unreachable(node)
            | GroupState::AddressTaken(node)
            | GroupState::Crashed(node)
            | GroupState::Stalled(node)
            | GroupState::Serving(node) => Some(node),
        }
    }

    /// Returns the node on which clients can use the group.
    pub(crate) fn server(self) -> Option<NodeId> {
        match self {
            GroupState::Serving(node) => Some(node),
            _ => None,
        }
    }

    /// Returns an adjective for an owner that is up but cannot serve.
    pub(crate) fn impediment(self) -> Option<&'static str> {
        match self {
            GroupState::Paused(_) => Some("paused"),
            GroupState::Stalled(_) => Some("stalled"),
            GroupState::Unreachable(_) | GroupState::AddressTaken(_) => Some("unreachable"),
            _ => None,
        }
    }
}

/// Returns the state of a group as a whole: it serves if all its resources are online where some client can
/// reach them. Conditions such as `group_online` test this state.
pub(crate) fn group_state(group: GroupId, site: &ClusterSite, world: &World) -> GroupState {
    best_state(group, site.access.cohorts(group), Scope::Whole, site, world)
}

/// Returns the state of a group for some of its clients: it serves if the resources that they need are
/// online where they can reach them. Any other state is downtime.
pub(crate) fn client_state(
    group: GroupId,
    cohort: &Cohort,
    site: &ClusterSite,
    world: &World,
) -> GroupState {
    best_state(group, std::slice::from_ref(cohort), Scope::Needed, site, world)
}

/// Returns `true` if loss or delay hits the path from `cohort` to a group that serves on `node`.
pub(crate) fn is_path_impaired(
    group: GroupId,
    node: NodeId,
    cohort: &Cohort,
    site: &ClusterSite,
    world: &World,
) -> bool {
    cohort.position.has_impaired_path()
        && path_to(group, node, cohort, Scope::Needed, site, world) == Path::Impaired
}

/// Returns `true` if `node` is running, and is a member of a cluster that has quorum as far as it knows.
pub(crate) fn has_quorum(node: NodeId, site: &ClusterSite, world: &World) -> bool {
    let host = site.host(node).filter(|&host| world.host(host).is_running());
    host.and_then(|host| service(host, world)).is_some_and(|service| {
        // In earlier versions, a node without quorum is no member.
        service.is_member() && (service.has_quorum() || !site.spec().config.is_failover_cluster())
    })
}

/// Returns the nodes that are running, are not hung, and consider themselves members.
pub(crate) fn nodes_that_are_up(site: &ClusterSite, world: &World) -> impl Iterator<Item = NodeId> {
    (1u8..).map(NodeId).zip(&site.spec().hosts).filter_map(|(node, &host)| {
        let host = world.host(host);
        let service = host.cluster().filter(|clustered| clustered.is_awake())?.service()?;
        (service.is_member() && host.is_running()).then_some(node)
    })
}

/// Returns the owner of a group as its clients see it. That is the node which took the group last, unless it
/// could do so only by forcing quorum, while a node across a partition has both the group and a real quorum.
pub(crate) fn rightful_owner(group: GroupId, site: &ClusterSite, world: &World) -> Option<NodeId> {
    let latest = site.owner(group)?;
    let rivals = site.claimants(group).intersection(site.access.sides.opposite_of(latest));
    let is_forced = |node| {
        let own = site.host(node).and_then(|host| service(host, world));
        own.is_some_and(|own| own.switches().force_quorum.is_some())
    };
    let mut rivals = rivals.iter().filter(|_| is_forced(latest));
    rivals.find(|&rival| !is_forced(rival) && has_quorum(rival, site, world)).or(Some(latest))
}

fn best_state(
    group: GroupId,
    cohorts: &[Cohort],
    scope: Scope,
    site: &ClusterSite,
    world: &World,
) -> GroupState {
    let Some(owner) = rightful_owner(group, site, world) else { return GroupState::Unowned };
    let state = state_on(group, owner, cohorts, scope, site, world);
    if state.server().is_some() {
        return state;
    }
    // While two nodes believe that they own the group, clients do not care which one is right.
    let others = site.claimants(group).except(owner).iter();
    let mut states = others.map(|node| state_on(group, node, cohorts, scope, site, world));
    states.find(|state| state.server().is_some()).unwrap_or(state)
}

/// Returns `true` if a whole group is usable: it is online on a node that is not paused, some client can
/// reach the node and the group's addresses, and none of its services has crashed.
pub fn group_serves(group: GroupId, site: &ClusterSite, world: &World) -> bool {
    group_state(group, site, world).server().is_some()
}

/// Returns `true` if a whole group is usable on `node`.
pub(crate) fn serves_on(group: GroupId, node: NodeId, site: &ClusterSite, world: &World) -> bool {
    let cohorts = site.access.cohorts(group);
    site.claimants(group).contains(node)
        && state_on(group, node, cohorts, Scope::Whole, site, world).server().is_some()
}

/// Returns the nodes on which a group is online, whether or not clients can use it there.
pub(crate) fn online_nodes(group: GroupId, site: &ClusterSite, world: &World) -> NodeSet {
    let is_online = |host| world.host(host).is_running() && is_online_on(group, host, world);
    site.claimants(group).iter().filter(|&node| site.host(node).is_some_and(is_online)).collect()
}

/// Returns the best state that any of `cohorts` finds a group in on `node`, which claims to own it.
fn state_on(
    group: GroupId,
    node: NodeId,
    cohorts: &[Cohort],
    scope: Scope,
    site: &ClusterSite,
    world: &World,
) -> GroupState {
    let host = world.host(site.host(node).expect("a claimant is a node"));
    if host.state() == HostState::Paused {
        return GroupState::Paused(node);
    }
    let Some(own) = host.cluster().filter(|_| host.is_running()) else {
        return GroupState::NotOnline(node);
    };
    let matters = |id| scope.includes(id, own);
    if !has_online(group, own, matters) {
        let is_reached = cohorts.iter().any(|cohort| site.access.reaches(cohort, node, world));
        return if is_reached {
            GroupState::NotOnline(node)
        } else {
            GroupState::Unreachable(node)
        };
    }

    let is_stalled = has_primary(group, host, |primary| primary.is_stalled);
    let mut addresses = own.addresses_of(group, matters);
    if addresses.any(|(address, interface)| world.net.interface_at(address) != Some(interface)) {
        GroupState::AddressTaken(node)
    } else if cohorts
        .iter()
        .all(|cohort| path_to(group, node, cohort, scope, site, world) <= Path::Cut)
    {
        GroupState::Unreachable(node)
    } else if is_stalled && rightful_owner(group, site, world) != Some(node) {
        // The secondary for which the commits wait has taken over, so they will never complete.
        GroupState::NotOnline(node)
    } else if has_crashed(group, own, matters) {
        GroupState::Crashed(node)
    } else if is_stalled && matches!(scope, Scope::Needed) {
        GroupState::Stalled(node)
    } else {
        GroupState::Serving(node)
    }
}

/// Returns the path from `cohort` to a group that is online on `node`.
fn path_to(
    group: GroupId,
    node: NodeId,
    cohort: &Cohort,
    scope: Scope,
    site: &ClusterSite,
    world: &World,
) -> Path {
    let access = &site.access;
    let owner = rightful_owner(group, site, world);
    let has_lost = owner.is_some_and(|owner| access.sides.opposite_of(node).contains(owner));
    if cohort.position.follows_quorum && has_lost {
        return Path::Cut;
    }
    let own =
        site.host(node).and_then(|host| world.host(host).cluster()).expect("the group is online");
    let mut addresses = own.addresses_of(group, |id| scope.includes(id, own)).peekable();
    if addresses.peek().is_none() {
        let direct = access.path(cohort, node, None, world);
        if direct == Path::Clear || !is_bare_cluster_group(group, node, site, world) {
            return direct;
        }
        // Administrators can connect to any member, which passes their requests on.
        let unheard = access.sides.unheard.get(&node).copied().unwrap_or_default();
        let relays = nodes_that_are_up(site, world).filter(|&peer| !unheard.contains(peer));
        return relays.map(|peer| access.path(cohort, peer, None, world)).fold(direct, Path::max);
    }
    let paths = addresses.map(|(_, interface)| {
        let (subnet, ..) = world.net.interface(interface);
        let path = access.path(cohort, node, Some(subnet), world);
        if world.net.is_interface_up(interface) { path } else { path.min(Path::Cut) }
    });
    // A client may be using any of the addresses to which it has a route.
    paths.filter(|&path| path != Path::NoRoute).min().unwrap_or(Path::NoRoute)
}

/// Returns `true` if `group` is the Cluster Group, and has only the quorum disk or the witness on `node`.
pub(crate) fn is_bare_cluster_group(
    group: GroupId,
    node: NodeId,
    site: &ClusterSite,
    world: &World,
) -> bool {
    let config = &site.spec().config;
    let decides_quorum =
        |id| config.quorum == QuorumKind::Disk(id) || config.witness_resource() == Some(id);
    let own = site.host(node).and_then(|host| service(host, world));
    group == GroupId(0) && own.is_some_and(|own| own.resources_of(group).all(decides_quorum))
}

/// Returns a resource of `group` whose service has crashed without the cluster having noticed yet.
pub(crate) fn crashed_resource(
    group: GroupId,
    site: &ClusterSite,
    world: &World,
) -> Option<ResourceId> {
    at_owner(group, site, world)?.crashed_in(group)
}

/// Returns `true` if `event` may be the crash of a service that a resource runs, or the end of its lease.
pub(crate) fn is_service_exit(event: &HostEventKind<'_>) -> bool {
    matches!(event, HostEventKind::Program { runs: false, .. })
        || matches!(event.protocol_event(), Some(ServiceControlEvent { runs: false, .. }))
        || matches!(
            event.protocol_event(),
            Some(ResourceError { error: LEASE_EXPIRED | PROCESS_ABORTED | SERVICE_NOT_ACTIVE, .. })
        )
}

/// Returns the reason why the owner of a group is up but not serving, if that is the case.
pub(crate) fn owner_impediment(
    group: GroupId,
    site: &ClusterSite,
    world: &World,
) -> Option<&'static str> {
    group_state(group, site, world).impediment()
}

/// Returns the address of the first IP Address resource that a resource depends on. This is the
/// address as configured when the resource last started on its owner, because a change takes effect
/// only at the next start.
pub fn address_of(id: ResourceId, site: &ClusterSite, world: &World) -> Option<Ipv4Addr> {
    let node = world.host(owner_host_of(id, site, world)?).cluster()?;
    let mut below = node.dependency_closure(id);
    below.retain(|&id| !is_replaced(id, node));
    below.sort_unstable();
    below.into_iter().find_map(|id| match node.config_at_start(id)?.kind {
        ResourceKind::IpAddress { address, .. } => Some(address),
        _ => None,
    })
}
