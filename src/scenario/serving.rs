//! The definition of "serving" that metrics, conditions and timeline lanes share.
//!
//! A host is *running* if it has booted and is not paused ([`Host::is_running`]). A server is
//! *serving* if it is running and is not *unreachable*, which means that faults separate it from
//! every client. A client is any host that is not a server, whether or not it is on. A server that
//! some clients can still reach is serving, and the lookups of the other clients show the damage.
//!
//! [`Host::is_running`]: winstorm_sim::Host::is_running

use super::plan::Plan;
use super::types::HostRef;
use super::world_plan::HostPlan;
use winstorm_base::{ActorId, SimTime, SortedSet};
use winstorm_sim::net::Endpoint;
use winstorm_sim::{HostEventKind, HostId, ProtocolEvent, World};

/// The event emitted when a server becomes reachable (`true`) or unreachable (`false`).
#[derive(Copy, Clone, Debug)]
pub struct Reachable(pub bool);

impl ProtocolEvent for Reachable {}

/// The servers that are currently unreachable. Only observers read this set.
#[derive(Default)]
struct UnreachableServers(SortedSet<HostId>);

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

/// Returns `true` if `event` starts or ends a period in which a host is up but not serving. No
/// service reports such a change, because the host is unaware of it.
#[inline]
pub fn is_silent_change(event: &HostEventKind<'_>) -> bool {
    matches!(event, HostEventKind::Paused(_)) || event.protocol_event::<Reachable>().is_some()
}

/// Returns the primary adapter of `host`, as an endpoint of the network.
pub fn endpoint(host: HostRef, world: &World) -> Endpoint {
    (world.host(host.id()).subnet(), ActorId(host.0))
}

/// Determines which of `servers` are unreachable, and emits [`Reachable`] for each change. Call
/// this after a fault or step may have changed the network.
pub fn update_reachability(servers: &[HostRef], plan: &Plan, world: &mut World, now: SimTime) {
    for &server in servers {
        let (id, is_cut_off) = (server.id(), is_cut_off(server, plan, world, now));
        if is_cut_off != is_unreachable(id, world) {
            let all = &mut world.shared_mut::<UnreachableServers>().0;
            _ = if is_cut_off { all.insert(id) } else { all.remove(&id) };
            world.events.emit(now, id, Reachable(!is_cut_off));
        }
    }
}

/// Returns the port on which `server` serves its clients, if the host needs no other.
fn only_port(server: HostRef, plan: &Plan) -> Option<u16> {
    let mut services = plan.plugins().setups().filter(|it| it.process_name(plan, server).is_some());
    let port = services.next()?.client_port()?;
    let has_others = services.next().is_some()
        || !plan.group_of(server).programs.is_empty()
        || plan.installed.iter().any(|it| it.hosts.contains(&server));
    (!has_others).then_some(port)
}

fn is_cut_off(server: HostRef, plan: &Plan, world: &World, now: SimTime) -> bool {
    let net = &world.net;
    // The adapters of a host that is off are down too, but they come up with the host.
    let is_unplugged = |adapter| world.host(server.id()).is_up() && !net.is_interface_up(adapter);
    let is_primary_unplugged = world.adapters(server.id()).take(1).any(|it| is_unplugged(it.0));
    if !is_primary_unplugged && !net.has_faults(now) {
        return false;
    }
    let port = only_port(server, plan);
    let mut has_lost_a_client = false;
    for client in plan.host_refs().filter(|host| !is_server(&plan.hosts[host.index()])) {
        let there = endpoint(client, world);
        for (adapter, subnet, _) in world.adapters(server.id()) {
            let has_route = net.is_reachable(subnet, there.0);
            if net.is_severed_on(port, (subnet, ActorId(server.0)), there, now)
                || has_route && is_unplugged(adapter)
            {
                has_lost_a_client = true;
            } else if has_route {
                return false;
            }
        }
    }
    has_lost_a_client || is_primary_unplugged
}
