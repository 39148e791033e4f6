//! Finds stranded hosts: browsers that are running without an address on a subnet where their
//! workgroup has no other member. The census cannot count them, because their service has not
//! started.

use crate::history::census::BrowserCensus;
use crate::keys::plan::{BrowserPlanExt, ElectorateFilter};
use winstorm_base::{SortedMap, SortedSet};
use winstorm_scenario::Plan;
use winstorm_sim::net::SubnetId;
use winstorm_sim::{HostId, World};
use winstorm_wire::NetbiosName;

/// The browsers that obtain their address from DHCP and are relevant to one condition.
pub(super) struct LeasedBrowsers {
    workgroup_of: SortedMap<HostId, NetbiosName>,
    workgroups: SortedSet<NetbiosName>,
    /// The number of subnets in the plan.
    subnets: usize,
    /// The only subnet to search, if any.
    subnet: Option<SubnetId>,
}

impl LeasedBrowsers {
    pub(crate) fn new(
        plan: &Plan,
        hosts: impl Iterator<Item = HostId>,
        ElectorateFilter { group, subnet }: ElectorateFilter,
    ) -> LeasedBrowsers {
        let mut workgroup_of =
            SortedMap::from_iter(hosts.map(|host| (host, plan.workgroup_of(host))));
        workgroup_of.retain(|_, own| group.is_none_or(|group| group == *own));
        let workgroups = workgroup_of.values().copied().collect();
        LeasedBrowsers { workgroup_of, workgroups, subnets: plan.subnets.len(), subnet }
    }

    /// Returns the stranded host that comes first in the plan.
    pub(super) fn first_stranded(&self, census: &BrowserCensus, world: &World) -> Option<HostId> {
        if self.workgroups.iter().all(|&group| census.subnets_with(group) == self.subnets) {
            return None;
        }
        let (all, mut first) = (world.hosts_without_address(), None);
        let mut next = all.first();
        while let Some(&(subnet, _)) = next {
            let end = (subnet, HostId(u32::MAX));
            let is_absent = |&group: &NetbiosName| !census.has_members(subnet, group);
            // A whole subnet may be waiting for DHCP, so its hosts are searched only if necessary.
            if self.subnet.is_none_or(|own| own == subnet) && self.workgroups.iter().any(is_absent)
            {
                let mut hosts = all.range((subnet, HostId(0))..end).map(|&(_, host)| host);
                let stranded = hosts.find(|&host| {
                    world.host(host).is_running()
                        && self.workgroup_of.get(&host).is_some_and(is_absent)
                });
                first = first.into_iter().chain(stranded).min();
            }
            next = all.range(end..).next();
        }
        first
    }
}
