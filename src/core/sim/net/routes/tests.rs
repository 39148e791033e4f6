//! Compares the routes with a full computation on random networks, and checks how they scale.

use super::*;
use crate::net::capture::FrameLocation;
use crate::net::topology::{MediumConfig, RouterConfig};
use std::net::Ipv4Addr;
use winstorm_base::{ActorId, Prefix, RngFactory, RngStream, SimDuration};

/// A network whose routes can be computed from scratch.
#[derive(Default)]
struct Model {
    subnets: Vec<Subnet>,
    routers: Vec<Router>,
    links: Vec<Link>,
    media: Vec<Medium>,
    outages: Outages,
    /// The current failures, in order.
    down: Vec<Carrier>,
}

impl Model {
    fn topology(&self) -> Topology<'_> {
        let Model { subnets, routers, links, media, outages, .. } = self;
        Topology { subnets, routers, links, media, outages }
    }

    fn add_medium(&mut self, delay: u64) -> u32 {
        let (config, place) = (MediumConfig::fixed(SimDuration(delay)), SubnetId(0));
        self.media.push(Medium::new(config, FrameLocation::Subnet(place), &RngFactory::new(0), ""));
        self.media.len() as u32 - 1
    }

    fn add_subnet(&mut self, delay: u64) -> SubnetId {
        let medium = self.add_medium(delay);
        self.subnets.push(Subnet {
            prefix: Prefix::new(Ipv4Addr::new(10, 0, 0, 0), 8).unwrap(),
            actor: ActorId(0),
            medium,
            routers: Vec::new(),
            relayed: false,
            addresses: Default::default(),
            full_below: 0,
            arp: Default::default(),
            tracking: crate::net::topology::ArpTracking::Nothing,
        });
        SubnetId(self.subnets.len() as u32 - 1)
    }

    fn add_router(&mut self, subnets: &[SubnetId]) -> RouterId {
        let id = RouterId(self.routers.len() as u32);
        subnets.iter().for_each(|subnet| self.subnets[subnet.index()].routers.push(id));
        let attached = subnets.iter().map(|&subnet| (subnet, Ipv4Addr::UNSPECIFIED)).collect();
        let (actor, config) = (ActorId(0), RouterConfig::default());
        self.routers.push(Router { actor, up: true, config, attached, links: Vec::new() });
        id
    }

    fn add_link(&mut self, ends: [RouterId; 2], delay: u64) {
        let id = LinkId(self.links.len() as u32);
        ends.iter().for_each(|end| self.routers[end.index()].links.push(id));
        let media = [self.add_medium(delay), self.add_medium(delay)];
        self.links.push(Link { ends, media });
    }

    /// Creates a network with many equally short paths, in which low numbers tend to be hubs.
    fn random(rng: &mut RngStream) -> Model {
        let mut model = Model::default();
        let (subnets, routers) = (rng.between(1, 12), rng.between(2, 16));
        let skewed = |rng: &mut RngStream, count| {
            let bound = if rng.below(2) == 0 { count } else { u64::min(count, 3) };
            rng.below(bound) as u32
        };
        (0..subnets).for_each(|_| _ = model.add_subnet(rng.below(3)));
        for _ in 0..routers {
            let on = Vec::from_iter((0..rng.below(4)).map(|_| SubnetId(skewed(rng, subnets))));
            let first_use = (0..on.len()).filter(|&i| !on[..i].contains(&on[i]));
            model.add_router(&Vec::from_iter(first_use.map(|i| on[i])));
        }
        for _ in 0..rng.below(30) {
            let ends = [(); 2].map(|()| RouterId(skewed(rng, routers)));
            if ends[0] != ends[1] {
                model.add_link(ends, rng.below(4));
            }
        }
        model
    }

    /// Creates a ring of routers, each of which has a link to a hub.
    fn ring(rng: &mut RngStream, sites: u32) -> Model {
        let mut model = Model::default();
        (0..sites).for_each(|_| _ = model.add_router(&[]));
        for site in 0..sites {
            let subnets = Vec::from_iter((0..7).map(|_| model.add_subnet(1)));
            let hub = model.add_router(&subnets);
            model.add_link([RouterId(site), hub], 1);
            model.add_link([RouterId(site), RouterId((site + 1) % sites)], rng.below(3));
        }
        model
    }

    fn toggle(&mut self, carrier: Carrier) {
        let was_down = self.down.contains(&carrier);
        self.down.retain(|other| *other != carrier);
        self.down.extend((!was_down).then_some(carrier));
        self.outages.set(carrier, was_down);
    }

    /// Returns the neighbors of `node` if `down` have failed, each with the medium to it.
    fn neighbors(&self, node: usize, down: &[Carrier]) -> Vec<(usize, u32)> {
        let count = self.subnets.len();
        let is_up = |router: &RouterId| !down.contains(&Carrier::Router(*router));
        let mut all = Vec::new();
        if let Some(subnet) = self.subnets.get(node) {
            let routers = subnet.routers.iter().copied().filter(is_up);
            all.extend(routers.map(|router| (count + router.index(), subnet.medium)));
        } else if let Some(id) = Some(RouterId((node - count) as u32)).filter(is_up) {
            let router = &self.routers[id.index()];
            let subnets = router.attached.iter().map(|(subnet, _)| subnet.index());
            all.extend(subnets.map(|subnet| (subnet, self.subnets[subnet].medium)));
            for link in router.links.iter().filter(|link| !down.contains(&Carrier::Link(**link))) {
                let (medium, other) = self.links[link.index()].leaving(id);
                all.extend(is_up(&other).then_some((count + other.index(), medium)));
            }
        }
        all
    }

    fn delay(&self, medium: u32) -> u64 {
        self.media[medium as usize].config.delay.0.0.max(1)
    }

    /// Returns the distance of every node from the subnet `to`, by relaxing edges until none helps.
    fn distances(&self, to: SubnetId, down: &[Carrier]) -> Vec<Option<u64>> {
        let mut distances = vec![None; self.subnets.len() + self.routers.len()];
        let mut open = std::collections::VecDeque::from([(to.index(), 0)]);
        while let Some((node, distance)) = open.pop_front() {
            if distances[node].is_none_or(|known| distance < known) {
                distances[node] = Some(distance);
                let all = self.neighbors(node, down).into_iter();
                open.extend(all.map(|(next, medium)| (next, distance + self.delay(medium))));
            }
        }
        distances
    }

    fn hop(&self, node: usize, to: SubnetId, distances: &[Option<u64>]) -> Hop {
        let all = self.neighbors(node, &self.down).into_iter();
        let ways = all.filter_map(|hop| Some((distances[hop.0]? + self.delay(hop.1), hop)));
        let Some((_, (next, medium))) = ways.min_by_key(|way| way.0) else {
            return Hop::Unreachable;
        };
        match next.checked_sub(self.subnets.len()) {
            Some(router) => self.topology().hop(medium, RouterId(router as u32)),
            None if next == to.index() => Hop::Deliver,
            None => self.hop(next, to, distances),
        }
    }

    fn check(&self, routes: &mut Routes, to: SubnetId) {
        let replay = (0..=self.down.len()).map(|count| self.distances(to, &self.down[..count]));
        let replay = Vec::from_iter(replay);
        let now = &replay[self.down.len()];
        let without = self.distances(to, &[&self.down[..], &[Carrier::Link(LinkId(0))]].concat());
        for node in (0..now.len()).filter(|&node| node != to.index()) {
            let hop = self.hop(node, to, now);
            assert_eq!(routes.find(node, to, self.topology()), hop);
            assert!(routes.cached(node, to).is_none_or(|cached| *cached == hop));
            routes.remember(node, to, hop);
            assert_eq!(routes.cached(node, to), Some(&hop));
            let failures = replay.iter().position(|distances| distances[node].is_none());
            let blamed = failures.and_then(|count| self.down[..count].last().copied());
            assert_eq!(routes.cut_by(node, to, &self.outages), blamed);
            if node < self.subnets.len() {
                let (from, links) = (SubnetId(node as u32), SortedSet::from([LinkId(0)]));
                assert_eq!(routes.connects(from, to), now[node].is_some());
                let connects = routes.connects_without(&links, [from, to], self.topology());
                assert_eq!(connects, without[node].is_some());
            }
        }
    }
}

#[test]
fn routes_and_blame_equal_those_of_a_full_computation() {
    for seed in 0..150 {
        let rng = &mut RngFactory::new(seed).stream("network");
        let mut model = if seed < 3 { Model::ring(rng, 5) } else { Model::random(rng) };
        let mut routes = Routes::new(model.topology());
        for _ in 0..12 {
            (0..model.subnets.len() as u32).for_each(|to| model.check(&mut routes, SubnetId(to)));
            let (kind, mut any) = (rng.below(6), |count: usize| rng.below(count as u64) as u32);
            let carrier = match kind {
                0..2 if !model.down.is_empty() => model.down[0],
                2..5 if !model.links.is_empty() => Carrier::Link(LinkId(any(model.links.len()))),
                _ => Carrier::Router(RouterId(any(model.routers.len()))),
            };
            model.toggle(carrier);
            routes.update(carrier, model.topology());
        }
    }
}

#[test]
fn tables_are_linear_in_the_branches_and_a_failed_line_discards_few() {
    for branches in [20, 80] {
        let mut model = Model::default();
        let cores = [model.add_router(&[]), model.add_router(&[])];
        for _ in 0..branches {
            let subnet = model.add_subnet(1);
            let router = model.add_router(&[subnet]);
            cores.into_iter().for_each(|core| model.add_link([core, router], 5));
        }
        let mut routes = Routes::new(model.topology());
        for (from, to) in (0..branches).flat_map(|from| (0..branches).map(move |to| (from, to))) {
            assert!(routes.connects(SubnetId(from), SubnetId(to)));
        }
        let stored = routes.paths.stored_paths();
        assert!(stored <= 16 * branches as usize, "{stored}");
        let line = Carrier::Link(LinkId(3));
        model.toggle(line);
        routes.update(line, model.topology());
        assert!(stored - routes.paths.stored_paths() <= 16);
    }
}
