//! Routing: the next hop from a subnet or router to a destination subnet.
//!
//! Routes are the shortest paths by delay over the routers, subnets and links that are up. Ties go
//! to the router with the lower index, and at a router to its subnets and then its links, in order.
//! Routes are found when first needed, and nothing is stored per pair of hosts. Hosts are assumed
//! to know the right router on their subnet, as ICMP redirects and dead gateway detection would
//! teach them.
//!
//! The nodes of the graph are the subnets, followed by the routers. Its edges are the links,
//! followed by the attachments of each router.

#[cfg(test)]
mod tests;

use super::medium::Medium;
use super::outage::{Carrier, Outages};
use super::paths::{Cost, Edge, Path, Paths};
use super::topology::{Link, LinkId, Router, RouterId, Subnet, SubnetId};
use petgraph::unionfind::UnionFind;
use winstorm_base::{ActorId, SortedSet};

/// The most cached hops for each subnet and router. A network with up to this number of subnets has
/// room for all of its hops.
const CACHED_PER_NODE: usize = 32;

/// The next hop for a destination subnet.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Hop {
    /// There is no route.
    Unreachable,
    /// The router is attached to the destination subnet and delivers directly.
    Deliver,
    /// The packet goes over a link or subnet to a router, whose events go to `actor`.
    Router { medium: u32, router: RouterId, actor: ActorId },
}

/// The parts of a network that determine its routes.
#[derive(Copy, Clone)]
pub(super) struct Topology<'a> {
    pub(super) subnets: &'a [Subnet],
    pub(super) routers: &'a [Router],
    pub(super) links: &'a [Link],
    pub(super) media: &'a [Medium],
    pub(super) outages: &'a Outages,
}

/// The routes of the whole network.
#[derive(Clone, Default, Debug)]
pub(super) struct Routes {
    paths: Paths,
    subnet_count: usize,
    /// The link or attachment of each edge.
    connections: Vec<Connection>,
    /// The edges of each node, in the order in which they win ties.
    edges_of: Vec<Vec<usize>>,
    /// Recently used hops, each with its key. The low bits of the key select the entry.
    cache: Vec<(u64, Hop)>,
    /// The key of the first pair of node and destination. Every change moves it past all keys used
    /// so far, which invalidates the cache in constant time.
    first_key: u64,
}

/// A link, or the attachment of a router to a subnet.
#[derive(Copy, Clone, Debug)]
enum Connection {
    Link(LinkId),
    Attachment(RouterId, SubnetId),
}

impl Topology<'_> {
    fn cost(&self, connection: Connection) -> Cost {
        let of_router = |router| self.outages.severity(Carrier::Router(router));
        let (medium, outage) = match connection {
            Connection::Link(id) => {
                let Link { ends: [a, b], media } = self.links[id.index()];
                let own = self.outages.severity(Carrier::Link(id));
                (media[0], own.max(of_router(a)).max(of_router(b)))
            }
            Connection::Attachment(router, subnet) => {
                let own = self.outages.severity(Carrier::Attachment(router, subnet));
                (self.subnets[subnet.index()].medium, own.max(of_router(router)))
            }
        };
        // Give every hop a delay of at least one, so that the next hop is always strictly closer.
        Cost { outage, delay: self.media[medium as usize].config.delay.0.0.max(1) }
    }

    fn hop(&self, medium: u32, router: RouterId) -> Hop {
        Hop::Router { medium, router, actor: self.routers[router.index()].actor }
    }

    fn ends(&self, connection: Connection) -> [usize; 2] {
        let node = |router: RouterId| self.subnets.len() + router.index();
        match connection {
            Connection::Link(link) => self.links[link.index()].ends.map(node),
            Connection::Attachment(router, subnet) => [node(router), subnet.index()],
        }
    }
}

impl Routes {
    pub(super) fn new(topology: Topology<'_>) -> Routes {
        let Topology { subnets, routers, links, .. } = topology;
        let links = (0..links.len() as u32).map(|link| Connection::Link(LinkId(link)));
        let mut connections = Vec::from_iter(links);
        let mut edges_of = vec![Vec::new(); subnets.len() + routers.len()];
        for (r, router) in routers.iter().enumerate() {
            for &(subnet, _) in &router.attached {
                edges_of[subnet.index()].push(connections.len());
                edges_of[subnets.len() + r].push(connections.len());
                connections.push(Connection::Attachment(RouterId(r as u32), subnet));
            }
            edges_of[subnets.len() + r].extend(router.links.iter().map(|link| link.index()));
        }
        let edge = |&connection| Edge {
            ends: topology.ends(connection),
            exits: [0; 2],
            cost: topology.cost(connection),
        };
        let mut edges = Vec::from_iter(connections.iter().map(edge));
        for (node, own) in edges_of.iter().enumerate() {
            for (exit, &number) in own.iter().enumerate() {
                let edge = &mut edges[number];
                edge.exits[usize::from(edge.ends[1] == node)] = exit as u32;
            }
        }
        let cached = (edges_of.len() * subnets.len().min(CACHED_PER_NODE)).next_power_of_two();
        Routes {
            paths: Paths::new(edges_of.len(), &edges),
            subnet_count: subnets.len(),
            connections,
            edges_of,
            cache: vec![(0, Hop::Unreachable); cached],
            first_key: 1,
        }
    }

    /// Updates the routes after `carrier` has gone up or down.
    pub(super) fn update(&mut self, carrier: Carrier, topology: Topology<'_>) {
        let edges = match carrier {
            Carrier::Router(router) | Carrier::Attachment(router, _) => {
                &self.edges_of[self.node_of(router)][..]
            }
            Carrier::Link(link) => &[link.index()],
        };
        let change = |&edge: &usize| (edge, topology.cost(self.connections[edge]));
        self.paths.set_costs(&Vec::from_iter(edges.iter().map(change)));
        self.first_key += self.edges_of.len() as u64 * self.subnet_count as u64;
    }

    /// Returns the node of a router. The node of a subnet is its index.
    #[inline]
    pub(super) fn node_of(&self, router: RouterId) -> usize {
        self.subnet_count + router.index()
    }

    /// Returns the next hop from `node` to another node, the subnet `to`, if it is in the cache.
    #[inline]
    pub(super) fn cached(&self, node: usize, to: SubnetId) -> Option<&Hop> {
        let (key, entry) = self.key(node, to);
        self.cache.get(entry).filter(|(cached_key, _)| *cached_key == key).map(|(_, hop)| hop)
    }

    /// Adds the result of [`Routes::find`] to the cache.
    pub(super) fn remember(&mut self, node: usize, to: SubnetId, hop: Hop) {
        let (key, entry) = self.key(node, to);
        self.cache[entry] = (key, hop);
    }

    /// Returns the next hop from `node` to another node, the subnet `to`.
    pub(super) fn find(&self, node: usize, to: SubnetId, topology: Topology<'_>) -> Hop {
        let Some(path) = self.working_path(node, to) else { return Hop::Unreachable };
        match self.connections[self.edges_of[node][path.exit as usize]] {
            Connection::Link(link) => {
                let here = RouterId((node - self.subnet_count) as u32);
                let (medium, router) = topology.links[link.index()].leaving(here);
                topology.hop(medium, router)
            }
            Connection::Attachment(router, subnet) if subnet.index() == node => {
                topology.hop(topology.subnets[node].medium, router)
            }
            Connection::Attachment(_, subnet) if subnet == to => Hop::Deliver,
            Connection::Attachment(_, subnet) => self.find(subnet.index(), to, topology),
        }
    }

    /// Returns `true` if there is a route between two subnets.
    pub(super) fn connects(&self, from: SubnetId, to: SubnetId) -> bool {
        self.working_path(from.index(), to).is_some()
    }

    /// Returns `true` if there is a route between two subnets that uses none of `links`.
    pub(super) fn connects_without(
        &self,
        links: &SortedSet<LinkId>,
        [from, to]: [SubnetId; 2],
        topology: Topology<'_>,
    ) -> bool {
        let mut connected = UnionFind::new(self.edges_of.len());
        for &connection in &self.connections {
            let is_left_out = matches!(connection, Connection::Link(link) if links.contains(&link));
            if !is_left_out && topology.cost(connection).outage == 0 {
                let [a, b] = topology.ends(connection);
                connected.union(a, b);
            }
        }
        connected.equiv(from.index(), to.index())
    }

    /// Returns the failed link or router that cut the last route from `node` to the subnet `to`.
    /// Returns `None` if there is a route, or if no repair of links and routers would make one.
    pub(super) fn cut_by(&self, node: usize, to: SubnetId, outages: &Outages) -> Option<Carrier> {
        outages.with_severity(self.paths.find(node, to.index())?.cost.outage)
    }

    /// Returns the memory used by the cache and the tables, in bytes.
    pub(super) fn memory_bytes(&self) -> usize {
        size_of_val(&*self.cache) + self.paths.stored_paths() * size_of::<Option<Path>>()
    }

    fn working_path(&self, node: usize, to: SubnetId) -> Option<Path> {
        self.paths.find(node, to.index()).filter(|path| path.cost.outage == 0)
    }

    /// Returns the key of a hop and the index of its entry in the cache.
    #[inline]
    fn key(&self, node: usize, to: SubnetId) -> (u64, usize) {
        let key = self.first_key + u64::from(to.0) * self.edges_of.len() as u64 + node as u64;
        (key, key as usize & self.cache.len().wrapping_sub(1))
    }
}
