//! Attribution of dropped packets to the failed link or router that caused the drop.
//!
//! A packet that was in flight on a link when it failed, or that reaches a failed router, is
//! attributed to that link or router. A packet without a route is attributed to the failure that
//! cut the last route: the current failures are replayed in order until no route remains. Of two
//! parallel links, the second to fail is therefore blamed, and of two links in series, the first.

use super::medium::Medium;
use super::topology::{Link, LinkId, Router, RouterId, Subnet, SubnetId};
use petgraph::unionfind::UnionFind;
use winstorm_base::SortedMap;

/// A link or router, which carries packets between subnets.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Carrier {
    /// A link, in both directions.
    Link(LinkId),
    /// A router, with all of its attachments.
    Router(RouterId),
}

/// The links and routers that are down, and the number of packets lost because of each.
#[derive(Clone, Default, Debug)]
pub(super) struct Outages {
    /// The failed links and routers, in order of failure.
    down: Vec<Carrier>,
    /// The parts into which the network is split after each failure in `down`.
    ///
    /// Entry `n` describes the network with only the first `n` failures applied. The entry holds a
    /// label for every subnet, followed by a label for every router. Subnets and routers with the
    /// same label can reach each other.
    components: Vec<Vec<usize>>,
    stopped: SortedMap<Carrier, u64>,
}

impl Outages {
    pub(super) fn set(&mut self, carrier: Carrier, up: bool) {
        if up {
            self.down.retain(|other| *other != carrier);
        } else if !self.down.contains(&carrier) {
            self.down.push(carrier);
        }
    }

    /// Recomputes the connected components.
    pub(super) fn compute(
        &mut self,
        subnets: &[Subnet],
        routers: &[Router],
        links: &[Link],
        media: &[Medium],
    ) {
        self.components.clear();
        if self.down.is_empty() {
            return;
        }
        let is_up = |medium: u32| media[medium as usize].up;
        for failures in 0..=self.down.len() {
            let is_down = |carrier: Carrier| self.down[..failures].contains(&carrier);
            let mut components = UnionFind::new(subnets.len() + routers.len());
            for (r, router) in routers.iter().enumerate() {
                if is_down(Carrier::Router(RouterId(r as u32))) {
                    continue;
                }
                for (subnet, _) in &router.attached {
                    if is_up(subnets[subnet.0 as usize].medium) {
                        components.union(subnets.len() + r, subnet.0 as usize);
                    }
                }
            }
            for (l, link) in links.iter().enumerate() {
                let parts = [Carrier::Link(LinkId(l as u32))];
                let mut parts = parts.into_iter().chain(link.ends.map(Carrier::Router));
                if !parts.any(is_down) {
                    let [a, b] = link.ends.map(|end| subnets.len() + end.0 as usize);
                    components.union(a, b);
                }
            }
            self.components.push(components.into_labeling());
        }
    }

    /// Attributes a dropped packet to `carrier`.
    #[cold]
    pub(super) fn count(&mut self, carrier: Carrier) {
        *self.stopped.entry(carrier).or_default() += 1;
    }

    /// Counts a packet that was dropped because there is no route to subnet `to`. The drop is
    /// attributed to the failed link or router that cut the last route.
    ///
    /// `here` is the index of the subnet or router where the packet is. Subnets are numbered first,
    /// followed by routers.
    #[cold]
    pub(super) fn count_stranded(&mut self, here: usize, to: SubnetId) {
        let is_split = |components: &Vec<usize>| components[here] != components[to.0 as usize];
        // The first entry assumes no outages, so nodes separated there were never connected and no
        // failure is to blame.
        if let Some(failures @ 1..) = self.components.iter().position(is_split) {
            self.count(self.down[failures - 1]);
        }
    }

    /// Returns `true` if a link or router is down.
    pub(super) fn any(&self) -> bool {
        !self.down.is_empty()
    }

    /// Returns `true` if two subnets are normally connected, but the current failures separate
    /// them.
    pub(super) fn separate(&self, a: SubnetId, b: SubnetId) -> bool {
        let connects = |labels: &Vec<usize>| labels[a.0 as usize] == labels[b.0 as usize];
        self.components.first().is_some_and(connects)
            && !self.components.last().is_some_and(connects)
    }

    pub(super) fn stopped_by(&self, carrier: Carrier) -> u64 {
        self.stopped.get(&carrier).copied().unwrap_or(0)
    }
}
