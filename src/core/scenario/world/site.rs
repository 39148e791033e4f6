//! Sites: the buildings or data centers in which hosts, subnets, routers, the ends of links and shared
//! disks are.

use super::world_plan::{SubnetPlan, WorldPlan};
use winstorm_sim::net::{Carrier, LinkId, RouterId, SubnetId};
use winstorm_sim::{HostId, World};

/// A site and the parts in it, whether the scenario has placed them or their place was inferred.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SitePlan {
    /// The name of the site in the scenario.
    pub name: String,
    /// The hosts in ascending order. There may be none.
    pub hosts: Vec<HostId>,
    /// The subnets that are in no other site.
    pub subnets: Vec<SubnetId>,
    /// The routers.
    pub routers: Vec<RouterId>,
    /// The links with at least one end in the site.
    pub links: Vec<LinkId>,
}

/// The ways in which a site can fail as a whole.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum SiteFailure {
    /// Everything in the site stops.
    PowerCut,
    /// Everything keeps running, but nothing enters or leaves the site.
    CutOff,
}

/// A part of the plan that marks a host as a service on the Internet, which needs no site.
#[derive(Debug)]
pub struct CloudService(pub HostId);

/// The subnets of the sites that are without power or cut off, once for each active fault.
#[derive(Clone, Default)]
pub(crate) struct SubnetsOfLostSites(pub Vec<SubnetId>);

/// Returns whether a fault has cut the power or the connections of the whole site in which `subnet` is.
pub fn is_in_lost_site(subnet: SubnetId, world: &World) -> bool {
    world.shared().is_some_and(|SubnetsOfLostSites(all)| all.contains(&subnet))
}

impl SitePlan {
    /// Returns whether `host` is in the site.
    pub fn has_host(&self, host: HostId) -> bool {
        self.hosts.binary_search(&host).is_ok()
    }

    /// Returns the routers and then the links.
    pub fn carriers(&self) -> impl Iterator<Item = Carrier> {
        let routers = self.routers.iter().copied().map(Carrier::Router);
        routers.chain(self.links.iter().copied().map(Carrier::Link))
    }

    /// Returns the subnets that have a router, and are stretched between this site and others.
    pub fn routed_stretched_subnets(&self, plan: &WorldPlan) -> Vec<SubnetId> {
        let mut found = Vec::new();
        for (id, subnet) in (0..).map(SubnetId).zip(&plan.subnets) {
            if subnet.is_stretched_to(self) && plan.routers_on(id).next().is_some() {
                found.push(id);
            }
        }
        found
    }
}

impl SubnetPlan {
    /// Returns the site of the subnet, unless it is unknown or the subnet is stretched.
    pub fn site(&self) -> Option<&String> {
        self.sites.first().filter(|_| self.sites.len() == 1)
    }

    /// Returns whether the subnet is in `site` and also in another.
    pub fn is_stretched_to(&self, site: &SitePlan) -> bool {
        self.sites.len() > 1 && self.sites.contains(&site.name)
    }
}

impl WorldPlan {
    /// Returns the routers that are attached to `subnet`.
    pub fn routers_on(&self, subnet: SubnetId) -> impl Iterator<Item = RouterId> {
        let all = (0..self.routers.len() as u32).map(RouterId);
        all.filter(move |id| self.routers[id.index()].attached.iter().any(|(on, _)| *on == subnet))
    }

    /// Returns whether `host` is a [`CloudService`].
    pub fn is_cloud_service(&self, host: HostId) -> bool {
        self.parts.of().iter().any(|&CloudService(service)| service == host)
    }

    /// Returns whether `subnet` stands for the Internet: it has a [`CloudService`], and no site.
    pub fn is_internet(&self, subnet: SubnetId) -> bool {
        let is_on_it = |CloudService(host): &_| self.hosts[host.index()].subnet == subnet;
        self.subnets[subnet.index()].sites.is_empty() && self.parts.of().iter().any(is_on_it)
    }
}
