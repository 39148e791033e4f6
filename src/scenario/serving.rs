//! The definition of "serving" that metrics, conditions and timeline lanes share.
//!
//! A host is *running* if it has booted and is not paused ([`Host::is_running`]). A server is
//! *serving* if it is running and is not *unreachable*, which means that faults separate it from
//! every client. A server that some clients can still reach is serving, and the lookups of the other
//! clients show the damage.
//!
//! A *client* is a host that is not a server and that uses the network, or that a network fault
//! singles out. It counts even while it is off, unless it is off by default (`boot = "off"`). An idle
//! host is no client, so that adding one changes no result. If no client has a route to a server, a
//! client is assumed on each subnet without servers, or else on the server's own subnet.
//!
//! A role that serves only its own subnet, such as an elected one, is not served while its host is
//! *isolated*, which means that faults separate the host from all its peers on that subnet.
//!
//! [`Host::is_running`]: winstorm_sim::Host::is_running

use super::facts::{AffectedPart, Facts, PerformsLookups};
use super::plan::Plan;
use super::workload::{ProbeSource, WorkloadPlan};
use super::world_plan::{Boot, HostPlan, WorldPlan};
use winstorm_base::{ActorId, SimTime, SortedSet};
use winstorm_sim::net::{Endpoint, InterfaceId, SubnetId};
use winstorm_sim::{HostEventKind, HostId, HostState, ProtocolEvent, World};

/// The event emitted when a server becomes reachable (`true`) or unreachable (`false`).
#[derive(Copy, Clone, Debug)]
pub struct Reachable(pub bool);

impl ProtocolEvent for Reachable {}

/// The event emitted when a host becomes isolated on its subnet (`true`) or ceases to be (`false`).
#[derive(Copy, Clone, Debug)]
pub struct Isolated(pub bool);

impl ProtocolEvent for Isolated {}

/// The event emitted when a host's clock has jumped or has changed its drift.
#[derive(Copy, Clone, Debug)]
pub struct ClockChanged;

impl ProtocolEvent for ClockChanged {}

/// The event emitted when a service hangs (`true`) or responds again (`false`).
#[derive(Copy, Clone, Debug)]
pub struct Hung(pub bool);

impl ProtocolEvent for Hung {}

/// The event emitted when a fault powers off a host that is still booting. Such a host was never
/// up, so it emits no [`HostEventKind::Down`].
#[derive(Copy, Clone, Debug)]
pub struct BootAborted;

impl ProtocolEvent for BootAborted {}

/// The actor that stands for an assumed client. No fault names it, so only the faults on whole
/// subnets, links and routers affect it.
pub(crate) const ASSUMED_CLIENT: ActorId = ActorId(u32::MAX);

/// Determines which servers their clients can reach.
pub struct Reachability {
    servers: Vec<TrackedServer>,
    /// The clients, in order.
    clients: Vec<HostId>,
    /// The subnets on which no server has an adapter.
    client_subnets: Vec<SubnetId>,
}

struct TrackedServer {
    host: HostId,
    /// The index of the client at which the search for one that reaches the server begins: the client
    /// that the previous search found. The result does not depend on it.
    search_from: usize,
}

/// Whether any of several clients can reach a server.
enum Reach {
    /// The client at this position among them can.
    Reached(usize),
    /// None can, because of faults.
    CutOff,
    /// None could, even without faults.
    NoRoute,
}

impl Reachability {
    /// Finds the servers and clients of `plan`.
    pub fn new(plan: &Plan) -> Reachability {
        let mut servers = Vec::new();
        let mut has_server = vec![false; plan.subnets.len()];
        for (id, host) in plan.host_refs().zip(&plan.hosts).filter(|(_, host)| is_server(host)) {
            servers.push(TrackedServer { host: id, search_from: 0 });
            has_server[host.subnet.index()] = true;
            for adapter in &host.interfaces {
                has_server[adapter.subnet.index()] = true;
            }
        }
        let subnets = (0..plan.subnets.len() as u32).map(SubnetId);
        let client_subnets = subnets.filter(|subnet| !has_server[subnet.index()]).collect();
        let can_change = !plan.faults.is_empty() || !plan.steps.is_empty();
        let clients = if can_change { clients_of(plan) } else { Vec::new() };
        Reachability { servers, clients, client_subnets }
    }

    /// Determines which servers are unreachable, and emits [`Reachable`] for each change. Call this
    /// after a fault or step may have changed the network.
    ///
    /// Returns the servers that have become unreachable.
    pub fn update(&mut self, plan: &Plan, world: &mut World, now: SimTime) -> Vec<HostId> {
        let mut lost = Vec::new();
        for index in 0..self.servers.len() {
            let server = self.servers[index].host;
            let is_cut_off = self.is_cut_off(index, plan, world, now);
            if is_cut_off == is_unreachable(server, world) {
                continue;
            }
            let unreachable = &mut world.shared_mut::<UnreachableServers>().0;
            if is_cut_off {
                unreachable.insert(server);
                lost.push(server);
            } else {
                unreachable.remove(&server);
            }
            world.events.emit(now, server, Reachable(!is_cut_off));
        }
        lost
    }

    fn is_cut_off(&mut self, index: usize, plan: &Plan, world: &World, now: SimTime) -> bool {
        let TrackedServer { host: server, search_from } = self.servers[index];
        let mut primary = world.adapters(server).take(1);
        let is_primary_unplugged =
            primary.any(|(adapter, ..)| is_unplugged(server, adapter, world));
        if !is_primary_unplugged && !world.net.has_faults(now) {
            return false;
        }
        let port = only_port(server, plan);
        let (skipped, rest) = self.clients.split_at(search_from);
        let clients = rest
            .iter()
            .chain(skipped)
            .map(|&client| (!is_spare(client, plan, world)).then(|| endpoint(client, world)));
        match reach(server, port, clients, world, now) {
            Reach::Reached(position) => {
                self.servers[index].search_from = (search_from + position) % self.clients.len();
                return false;
            }
            Reach::CutOff => return true,
            Reach::NoRoute => {}
        }
        for subnets in [&self.client_subnets[..], &[world.host(server).subnet()]] {
            let assumed = subnets.iter().map(|&subnet| Some((subnet, ASSUMED_CLIENT)));
            match reach(server, port, assumed, world, now) {
                Reach::Reached(_) => return false,
                Reach::CutOff => return true,
                Reach::NoRoute => {}
            }
        }
        unreachable!("a server has a route to its own subnet")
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
/// hosts with the role [`ServiceRole::SubnetPeer`](crate::ServiceRole::SubnetPeer). If a subnet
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

/// Determines which of `peers` are isolated, and emits [`Isolated`] for each change. Call this
/// together with [`Reachability::update`].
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
    let mut ports = plan.services_of(server).map(|service| service.client_port);
    let port = ports.next()??;
    let has_others =
        ports.any(|other| other != Some(port)) || !plan.group_of(server).programs.is_empty();
    (!has_others).then_some(port)
}

/// Returns the clients of `plan`, in order.
fn clients_of(plan: &Plan) -> Vec<HostId> {
    let mut is_active = Vec::new();
    for host in plan.host_refs() {
        is_active.push(plan.group_of(host).use_servers || plan.hosts[host.index()].obtains_address);
    }
    let mut activate = |hosts: &[HostId]| {
        for host in hosts {
            is_active[host.index()] = true;
        }
    };
    let looks_up = |facts: &Facts| facts.of::<PerformsLookups>().next().is_some();
    for WorkloadPlan { workload, .. } in &plan.workloads {
        if looks_up(&workload.facts) {
            activate(&workload.hosts);
        }
    }
    for step in plan.steps.iter().filter(|step| looks_up(&step.action.facts)) {
        activate(&step.action.performed_by);
    }
    for probe in &plan.probes {
        if let ProbeSource::Lookup(host, ..) = probe.probe.source {
            activate(&[host]);
        }
    }
    for service in &plan.installed {
        activate(&service.hosts);
    }
    for part in plan.faults.iter().flat_map(|fault| fault.what.facts.of()) {
        if let AffectedPart::Hosts(hosts) = part {
            activate(hosts);
        }
    }
    let is_client = |id: &HostId| {
        let host = &plan.hosts[id.index()];
        // A host without a computer name runs the services of a router.
        is_active[id.index()] && !is_server(host) && !host.computer.is_empty()
    };
    plan.host_refs().filter(is_client).collect()
}

/// Returns whether any of `clients` can reach `server` on `port`, or on some port if that is `None`.
/// A client that is `None` is skipped.
fn reach(
    server: HostId,
    port: Option<u16>,
    clients: impl Iterator<Item = Option<Endpoint>>,
    world: &World,
    now: SimTime,
) -> Reach {
    let mut result = Reach::NoRoute;
    for (position, client) in clients.enumerate() {
        let Some(client) = client else { continue };
        for (adapter, subnet, _) in world.adapters(server) {
            let has_route = world.net.is_reachable(subnet, client.0);
            if world.net.is_severed_on(port, (subnet, ActorId(server.0)), client, now)
                || has_route && is_unplugged(server, adapter, world)
            {
                result = Reach::CutOff;
            } else if has_route {
                return Reach::Reached(position);
            }
        }
    }
    result
}

fn is_unplugged(host: HostId, adapter: InterfaceId, world: &World) -> bool {
    // The adapters of a host that is off are down too, but they come up with the host.
    world.host(host).is_up() && !world.net.is_interface_up(adapter)
}
