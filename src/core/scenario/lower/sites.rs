//! Reads the keys `site`, and infers the sites of the parts that lack one.

use super::PlanBuilder;
use crate::plan::scenario_plan::Plan;
use crate::world::failover::NodesAndWitness;
use crate::world::site::SitePlan;
use winstorm_base::{SortedSet, unique_in_order};
use winstorm_language::document::Item;
use winstorm_sim::net::{LinkId, RouterId, SubnetId};

impl PlanBuilder<'_> {
    /// Adds the site `name` to the plan unless it is known, and returns the name as the plan has it.
    pub fn declare_site(&mut self, name: &str) -> String {
        site_mut(&mut self.plan.sites, name.trim()).name.clone()
    }

    /// Resolves the name of a site, or reports an error.
    pub(crate) fn site(&mut self, node: &Item) -> Option<SitePlan> {
        let names = Vec::from_iter(self.plan.sites.iter().map(|site| site.name.clone()));
        let none = "name the site in the key `site` of its hosts or subnets";
        let index = self.one_of(node, "site", &names, none)?;
        Some(self.plan.sites[index as usize].clone())
    }

    /// Fills the sites of the plan with their parts. The clusters and workloads must have been read.
    pub(super) fn place_parts(&mut self) {
        if self.plan.sites.is_empty() || self.plan.subnets.is_empty() {
            return;
        }
        self.refuse_hosts_in_two_sites();
        infer_sites_of_subnets(&mut self.plan);

        let plan = &mut *self.plan.world;
        for (id, subnet) in (0..).map(SubnetId).zip(&plan.subnets) {
            if let Some(name) = subnet.site() {
                site_mut(&mut plan.sites, name).subnets.push(id);
            }
        }
        for host in plan.host_refs().take(plan.host_count()) {
            let subnet = &plan.subnets[plan.hosts[host.index()].subnet.index()];
            let inherited = subnet.site().filter(|_| !plan.is_cloud_service(host));
            if let Some(name) = plan.failure_domains.site_of(host).or(inherited.map(String::as_str))
            {
                site_mut(&mut plan.sites, name).hosts.push(host);
            }
        }
        for id in (0..plan.routers.len() as u32).map(RouterId) {
            let attached = plan.routers[id.index()].attached.iter();
            let local = attached.filter(|(subnet, _)| !plan.is_internet(*subnet));
            let sites =
                unique_in_order(local.map(|(subnet, _)| plan.subnets[subnet.index()].site()));
            let router = &mut plan.routers[id.index()];
            if let [Some(only)] = sites[..] {
                router.site.get_or_insert_with(|| only.clone());
            }
            if let Some(name) = &router.site {
                site_mut(&mut plan.sites, name).routers.push(id);
            }
        }
        for (id, link) in (0..).map(LinkId).zip(&mut plan.links) {
            for (site, router) in link.sites.iter_mut().zip(link.ends) {
                if site.is_none() {
                    site.clone_from(&plan.routers[router.index()].site);
                }
            }
            for name in unique_in_order(link.sites.iter().flatten()) {
                site_mut(&mut plan.sites, name).links.push(id);
            }
        }
    }

    /// Reports the first host of each entry whose site contradicts the written site of its subnet.
    fn refuse_hosts_in_two_sites(&mut self) {
        let mut reported = SortedSet::new();
        for (id, host) in self.plan.host_refs().zip(&self.plan.hosts) {
            let subnet = &self.plan.subnets[host.subnet.index()];
            if let Some(own) = self.plan.failure_domains.site_of(id)
                && !subnet.sites.is_empty()
                && !subnet.sites.iter().any(|site| site == own)
                && reported.insert(host.group)
            {
                let message = format!(
                    "`{}` is in site `{own}`, but its subnet `{}` is in `{}`",
                    host.name,
                    subnet.name,
                    subnet.sites.join("` and `")
                );
                let hint = "if the subnet is stretched, list all its sites in its key `site`";
                let span = self.span_of(id);
                self.out.refuse(span, message, hint);
            }
        }
    }
}

/// What the hosts on a subnet tell about its place.
#[derive(Clone, Default)]
struct Evidence<'a> {
    /// The sites of the cluster nodes, the witnesses and the hosts with a workload.
    of_active_hosts: SortedSet<&'a str>,
    /// The sites of the other hosts. They count only if there is nothing else, because adding an idle host
    /// must not move a subnet out of its site.
    of_other_hosts: SortedSet<&'a str>,
    /// Whether a cluster node has no site. It may then be anywhere, as clusters are often stretched.
    has_unplaced_node: bool,
    /// Whether a host with a workload has no site. That of a witness or server does not tell where it is.
    has_unplaced_client: bool,
    /// Whether a node or a host with a workload has a site.
    has_placed_user: bool,
}

fn infer_sites_of_subnets(plan: &mut Plan) {
    let mut is_active = vec![false; plan.hosts.len()];
    let nodes = plan.failover_sets().iter().map(|cluster| &cluster.hosts);
    let voters = plan.parts.of().iter().map(|NodesAndWitness(hosts)| hosts);
    let clients = plan.workloads.iter().map(|entry| &entry.workload.hosts);
    let client_hosts = SortedSet::from_iter(clients.clone().flatten().copied());
    for host in nodes.chain(voters).chain(clients).flatten() {
        is_active[host.index()] = true;
    }

    let plan = &mut *plan.world;
    let mut evidence = vec![Evidence::default(); plan.subnets.len()];
    for (id, host) in plan.host_refs().zip(&plan.hosts) {
        let site = plan.failure_domains.site_of(id);
        for (subnet, _) in host.adapters() {
            let known = &mut evidence[subnet.index()];
            if is_active[id.index()] {
                known.of_active_hosts.extend(site);
                let (is_node, is_client) =
                    (plan.failover_set_of(id).is_some(), client_hosts.contains(&id));
                known.has_unplaced_node |= site.is_none() && is_node;
                known.has_unplaced_client |= site.is_none() && is_client;
                known.has_placed_user |= site.is_some() && (is_node || is_client);
            } else {
                known.of_other_hosts.extend(site);
            }
        }
    }

    for (subnet, known) in plan.subnets.iter_mut().zip(evidence) {
        let is_unclear =
            known.has_unplaced_node || known.has_unplaced_client && !known.has_placed_user;
        let Evidence { of_active_hosts, of_other_hosts, .. } = known;
        let sites = if of_active_hosts.is_empty() { of_other_hosts } else { of_active_hosts };
        if subnet.sites.is_empty() && (sites.len() > 1 || !is_unclear) {
            subnet.sites = sites.into_iter().map(String::from).collect();
        }
    }
}

/// Returns the site `name`, which is inserted in the order of the names if it is new.
fn site_mut<'a>(sites: &'a mut Vec<SitePlan>, name: &str) -> &'a mut SitePlan {
    let index = sites.partition_point(|site| site.name.as_str() < name);
    if sites.get(index).is_none_or(|site| site.name != name) {
        sites.insert(index, SitePlan { name: name.into(), ..SitePlan::default() });
    }
    &mut sites[index]
}
