//! The definition of "serving" that metrics, conditions and timeline lanes share.
//!
//! A host is *running* if it has booted and is not paused ([`Host::is_running`]). A server is
//! *serving* if it is running and is not *unreachable*, which means that faults separate it from
//! every client. A client is any host that is not a server. It counts even while it is off, unless
//! it is off by default (`boot = "off"`). A server that some clients can still reach is serving,
//! and the lookups of the other clients show the damage.
//!
//! A role that serves only its own subnet, such as an elected one, is not served while its host is
//! *isolated*, which means that faults separate the host from all its peers on that subnet.
//!
//! [`Host::is_running`]: winstorm_sim::Host::is_running

use super::plan::Plan;
use super::world_plan::{Boot, HostPlan, WorldPlan};
use winstorm_base::{ActorId, SimTime, SortedSet};
use winstorm_sim::net::Endpoint;
use winstorm_sim::{HostEventKind, HostId, HostState, ProtocolEvent, World};

/// The event emitted when a server becomes reachable (`true`) or unreachable (`false`).
#[derive(Copy, Clone, Debug)]
pub struct Reachable(pub bool);

impl ProtocolEvent for Reachable {}

/// The event emitted when a host becomes isolated on its subnet (`true`) or ceases to be (`false`).
#[derive(Copy, Clone, Debug)]
pub struct Isolated(pub bool);

impl ProtocolEvent for Isolated {}

/// The event emitted when a service hangs (`true`) or responds again (`false`).
#[derive(Copy, Clone, Debug)]
pub struct Hung(pub bool);

impl ProtocolEvent for Hung {}

/// The event emitted when a fault powers off a host that is still booting. Such a host was never
/// up, so it emits no [`HostEventKind::Down`].
#[derive(Copy, Clone, Debug)]
pub struct BootAborted;

impl ProtocolEvent for BootAborted {}

/// A server whose reachability is tracked.
pub struct TrackedServer {
    host: HostId,
    /// The host at which the search for a client that reaches the server begins: the client that
    /// the previous search found. The result does not depend on it.
    search_from: HostId,
}

impl TrackedServer {
    /// Returns the servers of `plan`.
    pub fn all(plan: &WorldPlan) -> Vec<TrackedServer> {
        let servers = plan.host_refs().filter(|host| is_server(&plan.hosts[host.index()]));
        servers.map(|host| TrackedServer { host, search_from: host }).collect()
    }
}

/// The servers that are currently unreachable. Only observers read this set.
#[derive(Default)]
struct UnreachableServers(SortedSet<HostId>);

/// The hosts that are currently isolated. Only observers read this set.
#[derive(Default)]
struct IsolatedHosts(SortedSet<HostId>);

/// Returns `true` if `host` runs a server or a program, or is a cluster node.
pub fn is_server(host: &HostPlan) -> bool {
    host.has_server || host.needs_registry
}

/// Returns `true` if `host` is running and reachable.
pub fn is_serving(host: HostId, world: &World) -> bool {
    world.host(host).is_running() && !is_unreachable(host, world)
}

/// Returns `true` if faults separate the server `host` from every client.
pub fn is_unreachable(host: HostId, world: &World) -> bool {
    world.shared::<UnreachableServers>().is_some_and(|all| all.0.contains(&host))
}

/// Returns `true` if faults separate `host` from all its peers on its subnet. The peers are the
/// hosts for which [`Setup::serves_its_subnet`](crate::Setup::serves_its_subnet) holds. If a subnet
/// has only two such hosts, neither is ever isolated, because a split leaves two equal sides.
pub fn is_isolated(host: HostId, world: &World) -> bool {
    world.shared::<IsolatedHosts>().is_some_and(|all| all.0.contains(&host))
}

/// Returns `true` if `event` starts or ends a period in which a host is up but not serving. No
/// service reports such a change, because the host is unaware of it.
#[inline]
pub fn is_silent_change(event: &HostEventKind<'_>) -> bool {
    matches!(event, HostEventKind::Paused(_))
        || event.protocol_event::<Reachable>().is_some()
        || event.protocol_event::<crate::adapters::AdapterChanged>().is_some()
}

/// Returns the primary adapter of `host`, as an endpoint of the network.
pub fn endpoint(host: HostId, world: &World) -> Endpoint {
    (world.host(host).subnet(), ActorId(host.0))
}

/// Determines which of `servers` are unreachable, and emits [`Reachable`] for each change. Call
/// this after a fault or step may have changed the network.
///
/// Returns the servers that have become unreachable.
pub fn update_reachability(
    servers: &mut [TrackedServer],
    plan: &Plan,
    world: &mut World,
    now: SimTime,
) -> Vec<HostId> {
    let mut lost = Vec::new();
    for server in servers {
        let (id, is_cut_off) = (server.host, is_cut_off(server, plan, world, now));
        if is_cut_off != is_unreachable(id, world) {
            let all = &mut world.shared_mut::<UnreachableServers>().0;
            _ = if is_cut_off { all.insert(id) } else { all.remove(&id) };
            world.events.emit(now, id, Reachable(!is_cut_off));
            lost.extend(is_cut_off.then_some(server.host));
        }
    }
    lost
}

/// Determines which of `peers` are isolated, and emits [`Isolated`] for each change. Call this
/// together with [`update_reachability`].
///
/// Returns the hosts that have become isolated.
pub fn update_isolation(
    peers: &[HostId],
    plan: &WorldPlan,
    world: &mut World,
    now: SimTime,
) -> Vec<HostId> {
    let mut lost = Vec::new();
    if !world.net.may_split_a_subnet(now)
        && world.shared::<IsolatedHosts>().is_none_or(|it| it.0.is_empty())
    {
        return lost;
    }
    let peers = peers.iter().filter(|&&host| !is_spare(host, plan, world));
    let ends = winstorm_base::sorted_by_key(peers.map(|&host| endpoint(host, world)), |it| it.0);
    for subnet in ends.chunk_by(|a, b| a.0 == b.0) {
        for (index, &here) in subnet.iter().enumerate() {
            // The next host is usually on the same side of a partition, which ends the search.
            let mut others = subnet[index + 1..].iter().chain(&subnet[..index]);
            let is_alone =
                subnet.len() > 2 && others.all(|&there| world.net.is_severed(here, there, now));
            let host = HostId(here.1.0);
            if is_alone != is_isolated(host, world) {
                let all = &mut world.shared_mut::<IsolatedHosts>().0;
                _ = if is_alone { all.insert(host) } else { all.remove(&host) };
                world.events.emit(now, host, Isolated(is_alone));
                lost.extend(is_alone.then_some(host));
            }
        }
    }
    lost
}

/// Returns `true` if `host` is off, and only a step can power it on.
fn is_spare(host: HostId, plan: &WorldPlan, world: &World) -> bool {
    plan.hosts[host.index()].boot == Boot::Off && world.host(host).state() == HostState::Off
}

/// Returns the port on which `server` serves its clients, if the host needs no other.
fn only_port(server: HostId, plan: &Plan) -> Option<u16> {
    let mut services = plan.plugins.setups().filter(|it| it.process_name(plan, server).is_some());
    let port = services.next()?.client_port()?;
    let has_others = services.next().is_some()
        || !plan.group_of(server).programs.is_empty()
        || plan.installed.iter().any(|it| it.hosts.contains(&server));
    (!has_others).then_some(port)
}

fn is_cut_off(tracked: &mut TrackedServer, plan: &Plan, world: &World, now: SimTime) -> bool {
    let (server, first, net) = (tracked.host, tracked.search_from.0, &world.net);
    // The adapters of a host that is off are down too, but they come up with the host.
    let is_unplugged = |adapter| world.host(server).is_up() && !net.is_interface_up(adapter);
    let is_primary_unplugged = world.adapters(server).take(1).any(|it| is_unplugged(it.0));
    if !is_primary_unplugged && !net.has_faults(now) {
        return false;
    }
    let port = only_port(server, plan);
    let mut has_lost_a_client = false;
    let is_client =
        |&host: &HostId| !is_server(&plan.hosts[host.index()]) && !is_spare(host, plan, world);
    for client in (first..plan.hosts.len() as u32).chain(0..first).map(HostId).filter(is_client) {
        let there = endpoint(client, world);
        for (adapter, subnet, _) in world.adapters(server) {
            let has_route = net.is_reachable(subnet, there.0);
            if net.is_severed_on(port, (subnet, ActorId(server.0)), there, now)
                || has_route && is_unplugged(adapter)
            {
                has_lost_a_client = true;
            } else if has_route {
                tracked.search_from = client;
                return false;
            }
        }
    }
    has_lost_a_client || is_primary_unplugged
}
