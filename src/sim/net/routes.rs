//! Routing tables: the next hop for every (router, subnet) pair, and the first router for every
//! (subnet, subnet) pair.
//!
//! Routes are the shortest paths by delay over the routers, subnets and links that are up
//! (petgraph's Dijkstra from each subnet), with ties going to the lower index. They are recomputed
//! whenever something goes up or down, and nothing is stored per pair of hosts. Hosts are assumed
//! to know the right router on their subnet, as ICMP redirects and dead gateway detection would
//! teach them.

use super::medium::Medium;
use super::topology::{Link, Router, RouterId, Subnet};
use petgraph::algo::dijkstra;
use petgraph::graph::{NodeIndex, UnGraph};

/// A router's next hop for a destination subnet.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Hop {
    /// There is no route.
    Unreachable,
    /// The router is attached to the destination subnet and delivers directly.
    Deliver,
    /// The packet goes to another router over a link or subnet.
    Router { medium: u32, router: RouterId },
}

/// The routing tables of the whole network.
#[derive(Clone, Default, Debug)]
pub(super) struct Routes {
    subnets: usize,
    /// The next hop for each combination of router and destination subnet, at index
    /// `router * subnets + destination`.
    next: Vec<Hop>,
    /// The router to which hosts on a source subnet send their packets for a destination subnet, at
    /// index `source * subnets + destination`. `None` if there is no route.
    first: Vec<Option<RouterId>>,
}

impl Routes {
    pub(super) fn compute(
        subnets: &[Subnet],
        routers: &[Router],
        links: &[Link],
        media: &[Medium],
    ) -> Routes {
        let count = subnets.len();
        let mut graph = UnGraph::<(), u64>::new_undirected();
        for _ in 0..count + routers.len() {
            graph.add_node(());
        }
        let node = NodeIndex::<u32>::new;
        // Give every hop a weight of at least one, so that the next hop is always strictly closer.
        let weight = |medium: u32| media[medium as usize].config.delay.0.0.max(1);
        let is_up = |medium: u32| media[medium as usize].up;
        for (r, router) in routers.iter().enumerate().filter(|(_, router)| router.up) {
            for &(s, _) in &router.attached {
                let medium = subnets[s.0 as usize].medium;
                if is_up(medium) {
                    graph.add_edge(node(s.0 as usize), node(count + r), weight(medium));
                }
            }
        }
        for link in links.iter().filter(|link| is_up(link.media[0])) {
            let [a, b] = link.ends.map(|r| r.0 as usize);
            if routers[a].up && routers[b].up {
                graph.add_edge(node(count + a), node(count + b), weight(link.media[0]));
            }
        }
        let mut routes = Routes {
            subnets: count,
            next: vec![Hop::Unreachable; routers.len() * count],
            first: vec![None; count * count],
        };
        for t in 0..count {
            let distances = dijkstra(&graph, node(t), None, |edge| *edge.weight());
            let distance = |n: usize| distances.get(&node(n)).copied();
            for (s, on) in subnets.iter().enumerate().filter(|(_, on)| is_up(on.medium)) {
                routes.first[s * count + t] = on
                    .routers
                    .iter()
                    .filter(|r| routers[r.0 as usize].up)
                    .filter_map(|&r| distance(count + r.0 as usize).map(|d| (d, r)))
                    .min()
                    .map(|(_, r)| r);
            }
            for (r, router) in routers.iter().enumerate().filter(|(_, router)| router.up) {
                let over_subnets = router.attached.iter().filter_map(|&(s, _)| {
                    let (s, medium) = (s.0 as usize, subnets[s.0 as usize].medium);
                    // If the subnet's best router is this one, the route over that subnet is no
                    // shorter.
                    let next = routes.first[s * count + t].filter(|next| next.0 as usize != r);
                    let hop =
                        if s == t { Hop::Deliver } else { Hop::Router { medium, router: next? } };
                    Some((medium, distance(s)?, hop))
                });
                let over_links = router.links.iter().filter_map(|link| {
                    let (medium, router) = links[link.0 as usize].leaving(RouterId(r as u32));
                    let rest = distance(count + router.0 as usize)?;
                    Some((medium, rest, Hop::Router { medium, router }))
                });
                let ways = over_subnets.chain(over_links).filter(|&(medium, ..)| is_up(medium));
                let best = ways.min_by_key(|&(medium, rest, _)| weight(medium) + rest);
                routes.next[r * count + t] = best.map_or(Hop::Unreachable, |(.., hop)| hop);
            }
        }
        routes
    }

    /// Returns the next hop from `router` towards `subnet`.
    #[inline]
    pub(super) fn next(&self, router: u32, subnet: u32) -> Hop {
        self.next[router as usize * self.subnets + subnet as usize]
    }

    /// Returns the router that hosts on subnet `from` use to reach subnet `to`, or `None` if there
    /// is no route.
    #[inline]
    pub(super) fn first(&self, from: u32, to: u32) -> Option<RouterId> {
        self.first[from as usize * self.subnets + to as usize]
    }

    /// Returns the memory used by the tables, in bytes.
    pub(super) fn memory_bytes(&self) -> usize {
        self.next.capacity() * size_of::<Hop>()
            + self.first.capacity() * size_of::<Option<RouterId>>()
    }
}
