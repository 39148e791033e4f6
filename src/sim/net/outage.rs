//! Which of the links and routers that are down stops a packet.
//!
//! A packet that was on a link when it fell, or that reaches a router that is down, was stopped by that one.
//! One that finds no way was stopped by whatever cut the last: of all that is down now, taken in the order in
//! which it fell, the first without which there is no way. So of two lines that lead to the same place the
//! second to fall counts, and of two in a row the first.

use super::medium::Medium;
use super::topology::{Link, LinkId, Router, RouterId, Subnet, SubnetId};
use petgraph::unionfind::UnionFind;
use std::collections::BTreeMap;

/// What carries packets from subnet to subnet.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Carrier {
    /// A link, both directions.
    Link(LinkId),
    /// A router.
    Router(RouterId),
}

/// What is down, and what it has stopped.
#[derive(Clone, Default, Debug)]
pub(super) struct Outages {
    /// In the order in which it fell.
    down: Vec<Carrier>,
    /// With nothing down, with the first down, with the first two down ...: a number for each subnet and then
    /// each router, the same for those between which there is a way.
    islands: Vec<Vec<usize>>,
    stopped: BTreeMap<Carrier, u64>,
}

impl Outages {
    pub(super) fn set(&mut self, carrier: Carrier, up: bool) {
        if up {
            self.down.retain(|other| *other != carrier);
        } else if !self.down.contains(&carrier) {
            self.down.push(carrier);
        }
    }

    /// Finds the islands again.
    pub(super) fn compute(
        &mut self,
        subnets: &[Subnet],
        routers: &[Router],
        links: &[Link],
        media: &[Medium],
    ) {
        self.islands.clear();
        if self.down.is_empty() {
            return;
        }
        let is_up = |medium: u32| media[medium as usize].up;
        for fallen in 0..=self.down.len() {
            let is_down = |carrier: Carrier| self.down[..fallen].contains(&carrier);
            let mut island = UnionFind::new(subnets.len() + routers.len());
            for (r, router) in routers.iter().enumerate() {
                if is_down(Carrier::Router(RouterId(r as u32))) {
                    continue;
                }
                for (subnet, _) in &router.attached {
                    if is_up(subnets[subnet.0 as usize].medium) {
                        island.union(subnets.len() + r, subnet.0 as usize);
                    }
                }
            }
            for (l, link) in links.iter().enumerate() {
                let parts = [Carrier::Link(LinkId(l as u32))];
                let mut parts = parts.into_iter().chain(link.ends.map(Carrier::Router));
                if !parts.any(is_down) {
                    let [a, b] = link.ends.map(|end| subnets.len() + end.0 as usize);
                    island.union(a, b);
                }
            }
            self.islands.push(island.into_labeling());
        }
    }

    /// A packet was stopped by this.
    #[cold]
    pub(super) fn count(&mut self, carrier: Carrier) {
        *self.stopped.entry(carrier).or_default() += 1;
    }

    /// A packet finds no way to a subnet from `here`: a subnet or, counted behind those, a router.
    #[cold]
    pub(super) fn count_stranded(&mut self, here: usize, to: SubnetId) {
        let parted = |island: &Vec<usize>| island[here] != island[to.0 as usize];
        // The first entry is without any outage: who is parted there was never joined.
        if let Some(last) = self.islands.iter().position(parted).and_then(|n| n.checked_sub(1)) {
            self.count(self.down[last]);
        }
    }

    pub(super) fn stopped_by(&self, carrier: Carrier) -> u64 {
        self.stopped.get(&carrier).copied().unwrap_or(0)
    }
}
