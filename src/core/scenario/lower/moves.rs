//! Assigns the addresses that hosts get when a step moves them.
//!
//! A host can return to any address that it has had, and can take one that another host has left in an
//! earlier step of the file. Whether the address is free at the time of the step shows only in the run.

use super::{AddressOwner, PlanBuilder};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::document::Span;
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;

/// The effects of the moves that have been read so far.
#[derive(Default)]
pub(super) struct MovedHosts {
    /// The address that the latest move of each host gave it.
    latest: SortedMap<HostId, Ipv4Addr>,
    /// The addresses that each host has had before that.
    former: SortedSet<(HostId, Ipv4Addr)>,
    /// The addresses that a host has left, and that none has moved to since.
    vacant: SortedSet<Ipv4Addr>,
}

impl PlanBuilder<'_> {
    /// Moves `host` to `address` on the subnet `to`, or reports at `span` why it cannot have that address.
    pub(crate) fn move_to_address(
        &mut self,
        host: HostId,
        to: SubnetId,
        address: Ipv4Addr,
        span: Span,
    ) {
        let is_available = address == self.latest_address(host)
            || self.moved.former.contains(&(host, address))
            || self.moved.vacant.contains(&address);
        let is_reused = is_available && self.plan.subnets[to.index()].prefix.has_host(address);
        if is_reused || self.take_address(to, address, &self.after_move(host), span) {
            self.record_move(host, address);
        }
    }

    /// Moves `host` to an address on the subnet `to` that no host has had, or reports at `span` that the
    /// subnet is full.
    pub(crate) fn move_to_free_address(
        &mut self,
        host: HostId,
        to: SubnetId,
        span: Span,
    ) -> Option<Ipv4Addr> {
        let owner = AddressOwner::Other(self.after_move(host).into());
        let address = self.require_free_address(to, owner, span)?;
        self.record_move(host, address);
        Some(address)
    }

    fn latest_address(&self, host: HostId) -> Ipv4Addr {
        self.moved.latest.get(&host).copied().unwrap_or(self.plan.hosts[host.index()].address)
    }

    fn record_move(&mut self, host: HostId, address: Ipv4Addr) {
        let left = self.latest_address(host);
        self.moved.latest.insert(host, address);
        self.moved.former.insert((host, left));
        self.moved.vacant.insert(left);
        self.moved.vacant.remove(&address);
    }

    /// Returns the phrase by which an error names `host` as the holder of an address.
    fn after_move(&self, host: HostId) -> String {
        format!("host `{}` after its move", self.plan.name_of(host))
    }
}
