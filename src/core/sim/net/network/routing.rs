//! The network's use of its routes: next hops, reachability, and the faults that separate hosts.

use super::Network;
use crate::net::capture::FrameLocation;
use crate::net::counters::DropCause;
use crate::net::medium::Medium;
use crate::net::outage::Carrier;
use crate::net::routes::{Hop, Routes, Topology};
use crate::net::rules::Endpoint;
use crate::net::topology::{LinkId, SubnetId};
use winstorm_base::{SimTime, SortedSet};

impl Network {
    /// Returns `true` if there is a route from subnet `from` to subnet `to` that uses only links
    /// and routers that are up. Fault rules, such as partitions, are ignored.
    pub fn is_reachable(&self, from: SubnetId, to: SubnetId) -> bool {
        from == to
            || match self.routes.cached(from.index(), to) {
                Some(&hop) => hop != Hop::Unreachable,
                None => self.routes.connects(from, to),
            }
    }

    /// Like [`Network::is_reachable`], as if all links and routers were up.
    pub fn is_reachable_without_faults(&self, from: SubnetId, to: SubnetId) -> bool {
        self.is_reachable(from, to) || self.routes.cut_by(from.index(), to, &self.outages).is_some()
    }

    /// Returns `true` if a fault stops all packets between `a` and `b` in at least one direction.
    /// The state of the hosts and their interfaces is ignored, and no counter is updated.
    pub fn is_severed(&self, a: Endpoint, b: Endpoint, now: SimTime) -> bool {
        self.is_severed_on(None, a, b, now)
    }

    /// Like [`Network::is_severed`], but considers only packets to `port`, if one is given.
    pub fn is_severed_on(&self, port: Option<u16>, a: Endpoint, b: Endpoint, now: SimTime) -> bool {
        self.severs(port, &[(a, b), (b, a)], now)
    }

    /// Like [`Network::is_severed`], but considers only the packets from `from` to `to`.
    pub fn is_severed_toward(&self, from: Endpoint, to: Endpoint, now: SimTime) -> bool {
        self.severs(None, &[(from, to)], now)
    }

    /// Returns `true` if a fault stops all packets to `port` on one of `ways`, which join the same two ends.
    fn severs(&self, port: Option<u16>, ways: &[(Endpoint, Endpoint)], now: SimTime) -> bool {
        let (a, b) = ways[0];
        let is_cut = || self.routes.cut_by(a.0.index(), b.0, &self.outages).is_some();
        if a.0 != b.0 && self.outages.any() && is_cut() || self.rules.severs(port, ways, now) {
            return true;
        }
        // Routers do not notice that a link loses every packet, so another route is of no help.
        let links = self.rules.severed_links(now);
        let is_lossy = |medium: &Medium| match medium.place {
            FrameLocation::Link { link, .. } => links.contains(&link),
            _ => false,
        };
        let is_lost = |from, to| self.route(from, to).into_iter().flatten().any(is_lossy);
        !links.is_empty() && ways.iter().any(|(from, to)| is_lost(from.0, to.0))
    }

    /// Returns the subnets and links that a packet now passes from the subnet `from` to the subnet `to`,
    /// including those two, or `None` if there is no route.
    pub(super) fn route(&self, from: SubnetId, to: SubnetId) -> Option<Vec<&Medium>> {
        Some(self.route_indices(from, to)?.into_iter().map(|index| &self.media[index]).collect())
    }

    /// Like [`Network::route`], but returns indices into `media`.
    pub(super) fn route_indices(&self, from: SubnetId, to: SubnetId) -> Option<Vec<usize>> {
        let mut route = Vec::new();
        let mut node = from.index();
        while node != to.index() {
            match self.routes.find(node, to, self.topology()) {
                Hop::Unreachable => return None,
                Hop::Deliver => break,
                Hop::Router { medium, router, .. } => {
                    route.push(medium as usize);
                    node = self.routes.node_of(router);
                }
            }
        }
        route.push(self.subnets[to.index()].medium as usize);
        Some(route)
    }

    /// Returns `true` if the subnets `a` and `b` are connected, but would not be without `links`.
    pub fn needs_links(&self, links: &SortedSet<LinkId>, a: SubnetId, b: SubnetId) -> bool {
        !links.is_empty()
            && self.routes.connects(a, b)
            && !self.routes.connects_without(links, [a, b], self.topology())
    }

    /// Returns `false` if no two hosts on the same subnet are [severed](Network::is_severed).
    pub fn may_split_a_subnet(&self, now: SimTime) -> bool {
        self.rules.may_split_a_subnet(now)
    }

    /// Returns the next hop from `node` to another node, the subnet `to`.
    #[inline(always)]
    pub(super) fn next_hop(&mut self, node: usize, to: SubnetId) -> Hop {
        match self.routes.cached(node, to) {
            Some(&hop) => hop,
            None => self.find_hop(node, to),
        }
    }

    /// Drops a packet that has no route from `node` to the subnet `to`, and attributes the drop to
    /// the failure that cut the last route, if there is one.
    #[cold]
    pub(super) fn drop_stranded(&mut self, index: u32, node: usize, to: SubnetId) {
        if let Some(carrier) = self.routes.cut_by(node, to, &self.outages) {
            self.outages.count(carrier);
        }
        self.drop_packet(index, DropCause::NoRoute);
    }

    /// Replaces the routes after a subnet, router or link has been added.
    pub(super) fn reroute(&mut self) {
        if self.started {
            self.routes = Routes::new(self.topology());
        }
    }

    /// Updates the routes after `carrier` has gone up or down.
    pub(super) fn update_routes(&mut self, carrier: Carrier) {
        if self.started {
            let mut routes = std::mem::take(&mut self.routes);
            routes.update(carrier, self.topology());
            self.routes = routes;
        }
    }

    #[cold]
    #[inline(never)]
    fn find_hop(&mut self, node: usize, to: SubnetId) -> Hop {
        let hop = self.routes.find(node, to, self.topology());
        self.routes.remember(node, to, hop);
        hop
    }

    fn topology(&self) -> Topology<'_> {
        let Network { subnets, routers, links, media, outages, .. } = self;
        Topology { subnets, routers, links, media, outages }
    }
}
