//! Updates the clients' [`Access`] to each cluster after a fault or step.

use super::client_set::client_sets;
use crate::host::access::{
    Access, Adapter, Client, ClientSet, Cohort, Path, Position, Sides, Site,
};
use crate::host::admin::ClusterWorld;
use crate::host::site::{ClusterSpec, Clusters};
use crate::keys::plan::{ClusterPlan, ClusterPlanExt};
use crate::machines::wire::{NodeId, NodeSet};
use winstorm_base::{ActorId, SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::observation::serving::{
    ASSUMED_CLIENT, AccessChanged, endpoint, is_server, set_unreachable,
};
use winstorm_scenario::{Plan, is_in_lost_site};
use winstorm_sim::net::{Endpoint, SideMembers, SubnetId};
use winstorm_sim::{HostId, HostState, World};

/// The share of round trips, in parts per million, below which a path counts as cut. TCP on Windows gives up
/// after five retransmissions, so below one in ten, most requests end their connection.
const USABLE_PPM: u32 = 100_000;
/// The share of round trips from which the usual retransmissions hide the loss.
const CLEAR_PPM: u32 = 950_000;
/// The added time of a round trip from which a program notices the delay.
const NOTICEABLE_DELAY: SimDuration = winstorm_scenario::metrics::lookups::NOTICEABLE;

/// See [`Setup::update_access`](winstorm_scenario::Setup::update_access).
pub(crate) fn update_access(plan: &Plan, world: &mut World, now: SimTime) -> Vec<HostId> {
    let mut worsened = Vec::new();
    for (index, cluster) in plan.clusters().iter().enumerate() {
        let mut access = std::mem::take(&mut world.shared_mut::<Clusters>().0[index].access);
        let spec = world.clusters()[index].spec();
        if access.client_sets.is_empty() {
            access = Access::new(cluster, spec, plan, world);
        }
        let changes = access.update(spec, plan, world, now);
        if access.separated_bystander.is_none() && access.is_unharmed_and_assumed() {
            access.separated_bystander = separated_host(cluster, plan, world, now);
        }
        worsened.extend(changes.worse.iter().map(|node| cluster.host(node)));
        if let Some(first) = changes.worse.lowest().or(changes.any.lowest()) {
            for (node, &host) in cluster.config.node_ids().zip(&cluster.hosts) {
                // A node that is also a server has the clients of that server.
                if !plan.hosts[host.index()].has_server {
                    let mut cohorts = access.cohorts.iter().flatten();
                    let is_cut_off = !cohorts.any(|cohort| access.reaches(cohort, node, world));
                    set_unreachable(host, is_cut_off, world, now);
                }
            }
            world.events.emit(now, cluster.host(first), AccessChanged);
        }
        world.shared_mut::<Clusters>().0[index].access = access;
    }
    worsened
}

/// Returns a host other than a server that a partition names opposite a node of `cluster`.
fn separated_host(
    cluster: &ClusterPlan,
    plan: &Plan,
    world: &World,
    now: SimTime,
) -> Option<HostId> {
    for [one, other] in world.net.partitions(now) {
        for (near, far) in [(one, other), (other, one)] {
            let has_node = cluster.hosts.iter().any(|node| far.hosts.contains(&ActorId(node.0)));
            let mut hosts = near.hosts.iter().map(|host| HostId(host.0));
            let found = hosts.find(|&host| !is_server(&plan.hosts[host.index()]));
            if has_node && found.is_some() {
                return found;
            }
        }
    }
    None
}

/// The nodes whose access an update has changed.
#[derive(Default)]
struct Changes {
    any: NodeSet,
    worse: NodeSet,
}

impl Changes {
    fn compare<T: Ord>(&mut self, node: NodeId, before: T, after: T) {
        if after != before {
            self.any.insert(node);
        }
        if after < before {
            self.worse.insert(node);
        }
    }
}

impl Access {
    fn new(cluster: &ClusterPlan, spec: &ClusterSpec, plan: &Plan, world: &World) -> Access {
        let adapters = Adapter::all(spec);
        let (client_sets, client_set_of) = client_sets(cluster, plan, world);
        let mut cohorts = Vec::new();
        for ClientSet { clients, .. } in &client_sets {
            let paths = vec![Path::Clear; adapters.len()];
            let follows_quorum = clients[0] == Client::BesideOwner;
            let position = Position { paths, follows_quorum, is_site_lost: false };
            cohorts.push(vec![Cohort {
                clients: (0..clients.len()).collect(),
                parent: 0,
                position,
            }]);
        }
        Access {
            was_unplugged: vec![false; adapters.len()],
            adapters: adapters.into(),
            client_sets: client_sets.into(),
            client_set_of: client_set_of.into(),
            cohorts,
            was_calm: false,
            sides: Sides::default(),
            separated_bystander: None,
        }
    }

    /// Returns `true` if all clients are assumed, and no fault separates any of them or any nodes.
    fn is_unharmed_and_assumed(&self) -> bool {
        let mut cohorts = self.cohorts.iter().flatten();
        self.client_sets.iter().all(ClientSet::is_assumed)
            && self.sides.unheard.is_empty()
            && cohorts.all(|cohort| !cohort.position.paths.contains(&Path::Cut))
    }

    fn update(&mut self, spec: &ClusterSpec, plan: &Plan, world: &World, now: SimTime) -> Changes {
        let mut changes = Changes::default();
        for (adapter, was_unplugged) in self.adapters.iter().zip(&mut self.was_unplugged) {
            let is_unplugged = adapter.is_unplugged(world);
            changes.compare(adapter.node, !*was_unplugged, !is_unplugged);
            *was_unplugged = is_unplugged;
        }
        let has_faults = world.net.has_faults(now) || self.was_unplugged.contains(&true);
        let has_dark_site =
            self.client_sets.iter().any(|own| !dark_sites(own, spec, world).is_empty());
        let is_calm = !has_faults && !has_dark_site;
        if std::mem::replace(&mut self.was_calm, is_calm) && is_calm {
            return changes;
        }

        let sides = if has_faults {
            Sides::find(&self.adapters, spec, world, now)
        } else {
            Sides::default()
        };
        if sides != self.sides {
            let divided = sides.unheard.keys().chain(self.sides.unheard.keys());
            changes.any = changes.any.union(divided.copied().collect());
        }
        self.sides = sides;

        let survey = Survey::new(&self.adapters, &self.sides, spec, plan, world, now);
        for (client_set, cohorts) in self.client_sets.iter().zip(&mut self.cohorts) {
            let positions = survey.positions(client_set, plan);
            for index in 0..cohorts.len() {
                split(cohorts, index, &positions, &self.adapters, &mut changes);
            }
        }
        changes
    }
}

/// Gives the cohort at `index` its new position, and appends a cohort for each further position that its
/// clients now have.
fn split(
    cohorts: &mut Vec<Cohort>,
    index: usize,
    positions: &[Position],
    adapters: &[Adapter],
    changes: &mut Changes,
) {
    let before = cohorts[index].clone();
    let parts =
        SortedMap::grouped(before.clients.iter().map(|&client| (&positions[client], client)));
    for (number, (position, clients)) in parts.into_iter().enumerate() {
        for (place, adapter) in adapters.iter().enumerate() {
            changes.compare(adapter.node, before.position.paths[place], position.paths[place]);
        }
        if changes.any.is_empty() && *position != before.position {
            // The change concerns no node in particular, but one has to report it.
            changes.any.insert(NodeId(1));
        }
        let part = Cohort { clients: clients.into(), parent: index, position: position.clone() };
        if number == 0 {
            cohorts[index] = Cohort { parent: before.parent, ..part };
        } else {
            cohorts.push(part);
        }
    }
}

/// Returns the sites of `client_set` in which the nodes and the clients are all off, while the cluster has
/// a running node and the group has clients elsewhere.
///
/// Otherwise, a client counts as if it were on: switching it off neither causes downtime nor hides any.
fn dark_sites<'a>(client_set: &'a ClientSet, spec: &ClusterSpec, world: &World) -> Vec<&'a Site> {
    let is_off = |host| world.host(host).state() == HostState::Off;
    let is_client_off = |&index: &usize| client_set.clients[index].host().is_some_and(is_off);
    let mut dark = Vec::new();
    for site in client_set.sites.iter().filter(|site| !site.nodes.is_empty()) {
        let mut nodes = site.nodes.iter().map(|node| spec.hosts[usize::from(node.0) - 1]);
        if nodes.all(is_off) && site.clients.iter().all(is_client_off) {
            dark.push(site);
        }
    }
    let dark_clients: usize = dark.iter().map(|site| site.clients.len()).sum();
    let has_node = spec.hosts.iter().any(|&host| world.host(host).is_up());
    if has_node && dark_clients < client_set.clients.len() { dark } else { Vec::new() }
}

/// The network at one moment.
struct Survey<'a> {
    adapters: &'a [Adapter],
    sides: &'a Sides,
    partitions: Vec<[PartitionSide<'a>; 2]>,
    /// The subnets on which a fault has cut a host other than a server off from its neighbors.
    silenced: SortedSet<SubnetId>,
    spec: &'a ClusterSpec,
    world: &'a World,
    now: SimTime,
}

struct PartitionSide<'a> {
    members: &'a SideMembers,
    /// The subnets of the hosts that the side names, unless it names only servers.
    subnets_of_hosts: SortedSet<SubnetId>,
}

impl<'a> Survey<'a> {
    fn new(
        adapters: &'a [Adapter],
        sides: &'a Sides,
        spec: &'a ClusterSpec,
        plan: &Plan,
        world: &'a World,
        now: SimTime,
    ) -> Survey<'a> {
        // A fault that singles out servers, such as the witness, says nothing about the users beside them.
        let is_user = |host: HostId| {
            !is_server(&plan.hosts[host.index()])
                && spec.witnesses.iter().all(|own| own.host != host)
        };
        let side = |members: &'a SideMembers| {
            let hosts = members.hosts.iter().map(|host| HostId(host.0));
            let mut subnets_of_hosts = SortedSet::new();
            if hosts.clone().any(|host| is_user(host) || spec.hosts.contains(&host)) {
                subnets_of_hosts.extend(hosts.map(|host| world.host(host).subnet()));
            }
            PartitionSide { members, subnets_of_hosts }
        };
        let partitions = world.net.partitions(now).map(|both| both.map(side)).collect();

        let mut silenced = SortedSet::new();
        for host in (0..plan.hosts.len() as u32).map(HostId).filter(|&host| is_user(host)) {
            let own @ (subnet, _) = endpoint(host, world);
            if world.net.is_severed(own, (subnet, ASSUMED_CLIENT), now) {
                silenced.insert(subnet);
            }
        }
        Survey { adapters, sides, partitions, silenced, spec, world, now }
    }

    /// Returns the position of each client of `client_set`.
    fn positions(&self, client_set: &ClientSet, plan: &Plan) -> Vec<Position> {
        let mut positions =
            Vec::from_iter(client_set.clients.iter().map(|&client| self.position(client)));
        for site in &client_set.sites {
            let is_cut_off = self.is_cut_off(site, &client_set.clients);
            for &client in &site.clients {
                positions[client].is_site_lost = is_cut_off;
            }
        }
        for (position, client) in positions.iter_mut().zip(&client_set.clients) {
            position.is_site_lost |=
                client.subnet(plan).is_some_and(|subnet| is_in_lost_site(subnet, self.world));
        }
        for site in dark_sites(client_set, self.spec, self.world) {
            for &client in &site.clients {
                positions[client].is_site_lost = true;
                positions[client].paths.iter_mut().for_each(|path| *path = Path::Cut.min(*path));
            }
        }
        positions
    }

    fn position(&self, client: Client) -> Position {
        let paths = self.adapters.iter().map(|adapter| self.path_of(client, adapter)).collect();
        let follows_quorum = client == Client::BesideOwner;
        let mut position = Position { paths, follows_quorum, is_site_lost: false };
        if let Client::Assumed(subnet) = client {
            self.join_neighbors(subnet, &mut position);
        }
        if position.follows_quorum {
            self.cut(&mut position, |adapter| self.sides.outvoted.contains(adapter.node));
        }
        position
    }

    /// Lets the assumed client on `subnet` share the fate of the hosts there that a fault cuts off. The
    /// hosts that no fault names are bystanders, and have no say.
    fn join_neighbors(&self, subnet: SubnetId, position: &mut Position) {
        self.cut(position, |_| self.silenced.contains(&subnet));
        for sides in &self.partitions {
            // A partition that names the subnet itself applies to the client as to any host.
            if sides.iter().any(|side| side.members.subnets.contains(&subnet)) {
                continue;
            }
            let far_side =
                match sides.each_ref().map(|side| side.subnets_of_hosts.contains(&subnet)) {
                    [true, false] => sides[1].members,
                    [false, true] => sides[0].members,
                    [is_on_both, _] => {
                        position.follows_quorum |= is_on_both;
                        continue;
                    }
                };
            self.cut(position, |adapter| {
                let (subnet, host) = adapter.endpoint();
                far_side.subnets.contains(&subnet) || far_side.hosts.contains(&host)
            });
        }
    }

    fn cut(&self, position: &mut Position, is_cut: impl Fn(&Adapter) -> bool) {
        for (adapter, path) in self.adapters.iter().zip(&mut position.paths) {
            if is_cut(adapter) {
                *path = Path::Cut.min(*path);
            }
        }
    }

    /// Returns `true` if faults separate all nodes and clients of `site` from all nodes outside it.
    fn is_cut_off(&self, site: &Site, clients: &[Client]) -> bool {
        let outside = NodeSet::from_iter(self.spec.config.node_ids()).without(site.nodes);
        let is_node_cut_off = |node| {
            self.sides.unheard.get(&node).is_some_and(|unheard| unheard.is_superset(outside))
        };
        let is_client_cut_off = |&client: &usize| {
            // A filter for the program's port cuts no site off.
            let position = self.position(match clients[client] {
                Client::Named { host, .. } => Client::Named { host, port: None },
                assumed => assumed,
            });
            let paths = self.adapters.iter().zip(&position.paths);
            let outward = paths.filter(|(adapter, _)| outside.contains(adapter.node));
            outward.map(|(_, &path)| path).max() == Some(Path::Cut)
        };
        site.nodes.iter().all(is_node_cut_off) && site.clients.iter().all(is_client_cut_off)
    }

    fn path_of(&self, client: Client, to: &Adapter) -> Path {
        match client {
            Client::Named { host, .. } if host == to.host => Path::Clear,
            Client::Named { host, port } => {
                let own = self.world.adapters(host).map(|(_, subnet, _)| (subnet, ActorId(host.0)));
                own.map(|from| self.path_from(from, to, port)).max().expect("a host has an adapter")
            }
            Client::Assumed(subnet) => self.path_from((subnet, ASSUMED_CLIENT), to, None),
            Client::BesideOwner => self.path_from((to.subnet, ASSUMED_CLIENT), to, None),
        }
    }

    fn path_from(&self, from: Endpoint, to: &Adapter, port: Option<u16>) -> Path {
        let (subnet, _) = from;
        if !self.world.net.is_reachable_without_faults(subnet, to.subnet) {
            return Path::NoRoute;
        }
        let trip = self.world.net.round_trip((from, None), (to.endpoint(), port), self.now);
        if trip.delivered_ppm < USABLE_PPM {
            Path::Cut
        } else if trip.delivered_ppm < CLEAR_PPM
            || trip.has_bursts
            || trip.added_delay >= NOTICEABLE_DELAY
        {
            Path::Impaired
        } else {
            Path::Clear
        }
    }
}
