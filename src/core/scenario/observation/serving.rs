//! The definition of "serving" that metrics, conditions and timeline lanes share.
//!
//! A host is *running* if it has booted and is not paused ([`Host::is_running`]). A server is
//! *serving* if it is running and is not *unreachable*, which means that faults separate it from
//! every client. A server that some clients can still reach is serving, and the lookups of the other
//! clients show the damage.
//!
//! A *client* is a host that is not a server and that uses the network. It counts from its first
//! boot, even while it is off again. An idle host is no client, so that adding one changes no result.
//! If no client has a route to a server, a client is assumed on each subnet without servers, or else
//! on the server's own subnet. Such a server is also unreachable while it is cut off from all the
//! hosts that a partition names, because the scenario evidently means them as its clients.
//!
//! The clients of a cluster are those of its groups, so the cluster's plugin decides whether a node
//! that runs no other server is unreachable. See [`Setup::update_access`](crate::Setup::update_access).
//!
//! A role that serves only its own subnet is subject to [isolation](super::isolation) too.
//!
//! [`Host::is_running`]: winstorm_sim::Host::is_running

use crate::plan::facts::{PartitionedHosts, PerformsLookups};
use crate::plan::fault::Fault;
use crate::plan::scenario_plan::Plan;
use crate::plan::workload::{ProbeSource, WorkloadPlan};
use winstorm_base::{ActorId, SimTime, SortedMap, SortedSet};
use winstorm_sim::net::{Endpoint, InterfaceId, SubnetId};
use winstorm_sim::{HostEventKind, HostId, HostState, ProtocolEvent, World};

pub use crate::world::world_plan::is_server;

/// The event emitted when a server becomes reachable (`true`) or unreachable (`false`).
#[derive(Copy, Clone, Debug)]
pub struct Reachable(pub bool);

impl ProtocolEvent for Reachable {}

/// The event emitted when the way from some client to a cluster node has become better or worse.
#[derive(Copy, Clone, Debug)]
pub struct AccessChanged;

impl ProtocolEvent for AccessChanged {}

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
pub const ASSUMED_CLIENT: ActorId = ActorId(u32::MAX);

/// Determines which servers their clients can reach.
///
/// The result changes only in [`update`](Self::update). The owner of the run calls:
///
/// - [`add_fault`](Self::add_fault) when a fault begins;
/// - `update` after each step, and after each beginning or end of a fault;
/// - [`add_booted`](Self::add_booted) at a host's planned boot. If the host is a new client and
///   [`is_improved_by`](Self::is_improved_by) returns `true`, `update` follows. Updating after every
///   boot would take time quadratic in the number of clients;
/// - `add_booted` whenever a host has come up. If a step has powered the host on, the update after
///   that step has already counted it.
#[derive(Clone)]
pub struct Reachability {
    servers: SortedMap<HostId, Tracked>,
    clients: Clients,
}

/// The state of a server at the latest update.
#[derive(Clone)]
struct Tracked {
    /// The best that any client of the scenario could do. Assumed clients do not count.
    /// While no fault affects the server, no client is examined and the value is `Reached`.
    by_clients: Reach,
    /// The index of the client at which the search for one that reaches the server begins: the client
    /// that the previous search found, and at first a neighbor. The result does not depend on it.
    search_from: usize,
}

/// The clients of a scenario, and their substitutes.
#[derive(Clone, Default)]
struct Clients {
    /// The clients, in order.
    hosts: Vec<HostId>,
    /// Whether [`Reachability::add_booted`] has been called for each of `hosts`.
    has_booted: Vec<bool>,
    /// The hosts other than servers that each partition names.
    partitioned: SortedSet<Vec<HostId>>,
    /// The subnets on which no server has an adapter.
    subnets: Vec<SubnetId>,
}

/// Whether a client can reach a server, from worst to best.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    /// The client could not, even without faults.
    NoRoute,
    /// The client cannot, because of faults.
    CutOff,
    Reached,
}

impl Reachability {
    /// Finds the servers and clients of `plan`. Unless a fault or step `can_change` the network,
    /// the clients are not needed.
    pub fn new(plan: &Plan, can_change: bool) -> Reachability {
        let mut servers = SortedMap::new();
        let mut has_server = vec![false; plan.subnets.len()];
        for (id, host) in plan.host_refs().zip(&plan.hosts).filter(|(_, host)| is_server(host)) {
            // The cluster's plugin judges a node that runs no other server.
            if host.has_server || plan.failover_set_of(id).is_none() {
                servers.insert(id, Tracked { by_clients: Reach::Reached, search_from: 0 });
            }
            let others = host.interfaces.iter().map(|adapter| adapter.subnet);
            for subnet in others.chain([host.subnet]) {
                has_server[subnet.index()] = true;
            }
        }
        let clients = if can_change { Clients::new(plan, &has_server) } else { Clients::default() };

        // A client on the server's own subnet needs no route, and no failing link cuts it off.
        let subnet_of = |host: HostId| plan.hosts[host.index()].subnet.index();
        let mut first_client_on = vec![0; plan.subnets.len()];
        for (index, &client) in clients.hosts.iter().enumerate().rev() {
            first_client_on[subnet_of(client)] = index;
        }
        for (&server, tracked) in &mut servers {
            tracked.search_from = first_client_on[subnet_of(server)];
        }
        Reachability { servers, clients }
    }

    /// Determines which servers are unreachable, and emits [`Reachable`] for each change. Call this
    /// after a fault or step may have changed the network.
    ///
    /// Returns the servers that have become unreachable.
    pub fn update(&mut self, plan: &Plan, world: &mut World, now: SimTime) -> Vec<HostId> {
        let mut lost = Vec::new();
        for (&server, tracked) in &mut self.servers {
            let is_cut_off =
                tracked.update(server, &self.clients, plan, world, now) == Reach::CutOff;
            if is_cut_off && !is_unreachable(server, world) {
                lost.push(server);
            }
            set_unreachable(server, is_cut_off, world, now);
        }
        lost
    }

    /// Records that `fault` begins. The hosts that a partition names may stand in for clients.
    pub fn add_fault(&mut self, fault: &Fault, plan: &Plan) {
        for PartitionedHosts(named) in fault.facts.of() {
            let mut named = named.clone();
            named.retain(|host| !is_server(&plan.hosts[host.index()]));
            self.clients.partitioned.insert(named);
        }
    }

    /// Records that `host` has booted, or begun to. Returns `true` if it is a new client.
    pub fn add_booted(&mut self, host: HostId) -> bool {
        let index = host.index_in(&self.clients.hosts);
        index.is_some_and(|index| !std::mem::replace(&mut self.clients.has_booted[index], true))
    }

    /// Returns `true` if the new client `host` gets further than the earlier ones, so that an
    /// [update](Reachability::update) is due.
    pub fn is_improved_by(&self, host: HostId, plan: &Plan, world: &World, now: SimTime) -> bool {
        self.servers.iter().any(|(&server, tracked)| {
            tracked.by_clients != Reach::Reached && {
                let port = only_port(server, plan);
                reach(server, endpoint(host, world), port, world, now) > tracked.by_clients
            }
        })
    }
}

impl Tracked {
    /// Returns the best that a client of `server`, or else a substitute, can do now.
    fn update(
        &mut self,
        server: HostId,
        clients: &Clients,
        plan: &Plan,
        world: &World,
        now: SimTime,
    ) -> Reach {
        // Without a fault on the network or the primary adapter, the server is taken to be reached.
        // That spares the search, and a missing route would not make the server unreachable either.
        // The other adapters are not examined, even if some clients have a route only to those.
        let mut primary = world.adapters(server).take(1);
        let is_primary_unplugged =
            primary.any(|(adapter, ..)| is_unplugged(server, adapter, world));
        if !is_primary_unplugged && !world.net.has_faults(now) {
            self.by_clients = Reach::Reached;
            return Reach::Reached;
        }
        let port = only_port(server, plan);
        let reach_from = |client| reach(server, client, port, world, now);
        self.by_clients = Reach::NoRoute;
        for index in (self.search_from..clients.hosts.len()).chain(0..self.search_from) {
            if let Some(client) = clients.if_booted(index, world) {
                self.by_clients = self.by_clients.max(reach_from(endpoint(client, world)));
            }
            if self.by_clients == Reach::Reached {
                self.search_from = index;
                break;
            }
        }
        match self.by_clients {
            Reach::NoRoute => clients.reach_of_substitutes(server, &reach_from, world),
            known => known,
        }
    }
}

impl Clients {
    /// Finds the clients of `plan`. `has_server` has an entry for each subnet.
    fn new(plan: &Plan, has_server: &[bool]) -> Clients {
        let hosts = clients_of(plan);

        let subnets = (0..plan.subnets.len() as u32).map(SubnetId);
        let subnets = subnets.filter(|subnet| !has_server[subnet.index()]).collect();
        Clients { has_booted: vec![false; hosts.len()], hosts, subnets, ..Clients::default() }
    }

    /// Returns the client at `index` if its first boot has begun.
    fn if_booted(&self, index: usize, world: &World) -> Option<HostId> {
        let client = self.hosts[index];
        // If a step has powered the client on, `has_booted` is set only once the client is up.
        (self.has_booted[index] || world.host(client).state() != HostState::Off).then_some(client)
    }

    /// Returns whether `server`, to which no client has a route, could be reached if it had
    /// clients.
    fn reach_of_substitutes(
        &self,
        server: HostId,
        reach_from: &dyn Fn(Endpoint) -> Reach,
        world: &World,
    ) -> Reach {
        for named in &self.partitioned {
            let others = named.iter().filter(|&&host| host != server);
            if Reach::best(others.map(|&host| reach_from(endpoint(host, world)))) == Reach::CutOff {
                return Reach::CutOff;
            }
        }
        let assumed_on = |subnet| reach_from((subnet, ASSUMED_CLIENT));
        match Reach::best(self.subnets.iter().copied().map(assumed_on)) {
            Reach::NoRoute => assumed_on(world.host(server).subnet()),
            known => known,
        }
    }
}

/// Returns whether `client` can reach `server` on `port`, or on some port if that is `None`.
fn reach(
    server: HostId,
    client: Endpoint,
    port: Option<u16>,
    world: &World,
    now: SimTime,
) -> Reach {
    Reach::best(world.adapters(server).map(|(adapter, subnet, _)| {
        if !world.net.is_reachable_without_faults(subnet, client.0) {
            Reach::NoRoute
        } else if is_unplugged(server, adapter, world)
            || world.net.is_severed_on(port, (subnet, ActorId(server.0)), client, now)
        {
            Reach::CutOff
        } else {
            Reach::Reached
        }
    }))
}

impl Reach {
    /// Returns the best of `all`, and evaluates no more of them than necessary.
    fn best(all: impl Iterator<Item = Reach>) -> Reach {
        let mut best = Reach::NoRoute;
        for reach in all {
            best = best.max(reach);
            if best == Reach::Reached {
                break;
            }
        }
        best
    }
}

/// The servers that are currently unreachable. Only observers read this set.
#[derive(Clone, Default)]
struct UnreachableServers(SortedSet<HostId>);

/// Returns `true` if `host` is running and reachable.
pub fn is_serving(host: HostId, world: &World) -> bool {
    world.host(host).is_running() && !is_unreachable(host, world)
}

/// Returns `true` if faults separate the server `host` from every client.
pub fn is_unreachable(host: HostId, world: &World) -> bool {
    world.shared::<UnreachableServers>().is_some_and(|all| all.0.contains(&host))
}

/// Records whether faults separate `server` from every client, and emits [`Reachable`] if that is a change.
pub fn set_unreachable(server: HostId, is_cut_off: bool, world: &mut World, now: SimTime) {
    if is_cut_off == is_unreachable(server, world) {
        return;
    }
    let UnreachableServers(unreachable) = world.shared_mut();
    if is_cut_off {
        unreachable.insert(server);
    } else {
        unreachable.remove(&server);
    }
    world.events.emit(now, server, Reachable(!is_cut_off));
}

/// Returns `true` if `event` starts or ends a period in which a host is up but not serving. No
/// service reports such a change, because the host is unaware of it.
#[inline]
pub fn is_silent_change(event: &HostEventKind<'_>) -> bool {
    matches!(event, HostEventKind::Paused(_))
        || event.protocol_event::<Reachable>().is_some()
        || event.protocol_event::<AccessChanged>().is_some()
}

/// Returns the primary adapter of `host`, as an endpoint of the network.
pub fn endpoint(host: HostId, world: &World) -> Endpoint {
    (world.host(host).subnet(), ActorId(host.0))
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
    for WorkloadPlan { workload, .. } in &plan.workloads {
        if workload.facts.has::<PerformsLookups>() {
            activate(&workload.hosts);
        }
    }
    for step in plan.steps.iter().filter(|step| step.action.facts.has::<PerformsLookups>()) {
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
    let is_client = |id: &HostId| {
        let host = &plan.hosts[id.index()];
        // A host without a computer name runs the services of a router.
        is_active[id.index()] && !is_server(host) && !host.computer.is_empty()
    };
    plan.host_refs().filter(is_client).collect()
}

/// Returns `true` if `adapter` has no link although `host` is up.
pub fn is_unplugged(host: HostId, adapter: InterfaceId, world: &World) -> bool {
    // The adapters of a host that is off are down too, but they come up with the host.
    world.host(host).is_up() && !world.net.is_interface_up(adapter)
}
