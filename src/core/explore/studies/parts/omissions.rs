//! Names the parts whose place is unknown or doubtful, and which the loss of a site may therefore miss.

use winstorm_base::SortedSet;
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::metrics::{Equipment, EquipmentPlace};
use winstorm_scenario::{Plan, SitePlan};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;

/// A part without a site.
struct Unplaced {
    title: String,
    /// The path of the key that would give the part a site.
    key: String,
}

/// Returns sentences about the limits of the failures of sites. `hosts` and `subnets` are those on which
/// others depend.
pub(super) fn about_sites(
    plan: &Plan,
    hosts: &SortedSet<HostId>,
    subnets: &[SubnetId],
    equipment: &[Equipment],
) -> Vec<String> {
    let mut sentences = Vec::new();
    if plan.sites.is_empty() {
        let subnet_of = |host: HostId| plan.hosts[host.index()].subnet;
        let mut neighbors =
            plan.failover_sets().iter().flat_map(|cluster| cluster.hosts.windows(2));
        if neighbors.any(|pair| subnet_of(pair[0]) != subnet_of(pair[1])) {
            sentences.push(
                "The nodes are in several subnets, but have no `site`, so no site is lost.".into(),
            );
        }
        return sentences;
    }
    let unplaced = unplaced(plan, hosts, subnets, equipment);
    if let Some(first) = unplaced.first() {
        let titles = abbreviate_list(unplaced.iter().map(|part| &part.title));
        let more = if unplaced.len() > 1 { ", and so on" } else { "" };
        sentences.push(format!(
            "In no site, and so never lost with one: {titles}. Set `{}`{more}.",
            first.key
        ));
    }

    let mut doubtful = SortedSet::new();
    for &id in hosts {
        let host = &plan.hosts[id.index()];
        let subnet = &plan.subnets[host.subnet.index()];
        if let Some((own, inferred)) = plan.failure_domains.site_of(id).zip(subnet.site())
            && own != inferred
            && doubtful.insert(host.subnet)
        {
            sentences.push(format!(
                "Subnet {0} is lost with site {inferred}, although {1} is in site {own}. If it is \
                 stretched, list its sites in `subnet.{0}.site`.",
                subnet.name, host.name
            ));
        }
    }

    let is_inexact = |site: &&SitePlan| site.routed_stretched_subnets(plan).len() > 1;
    let inexact = abbreviate_list(plan.sites.iter().filter(is_inexact).map(|site| &site.name));
    if !inexact.is_empty() {
        sentences.push(format!(
            "Within a site that is cut off ({inexact}), packets between stretched subnets use the \
             routers outside it, and not its own."
        ));
    }
    sentences
}

fn unplaced(
    plan: &Plan,
    hosts: &SortedSet<HostId>,
    subnets: &[SubnetId],
    equipment: &[Equipment],
) -> Vec<Unplaced> {
    let part = |table: &str, name: &str| Unplaced {
        title: format!("{table} {name}"),
        key: format!("{table}.{name}.site"),
    };
    let mut all = Vec::new();
    for Equipment { kind, name, place, fault: _ } in equipment {
        if let EquipmentPlace::Unknown(key) = place {
            all.push(Unplaced { title: format!("{kind} {name}"), key: key.clone() });
        }
    }
    // A router that a link implies has no keys. It is placed with its subnet, unless that is stretched.
    let mut subnets = SortedSet::from_iter(subnets.iter().copied());
    for router in plan.routers.iter().filter(|router| router.site.is_none()) {
        let mut attached = router.attached.iter().map(|&(subnet, _)| subnet);
        if router.implied {
            subnets.extend(attached);
        } else if !attached.all(|subnet| plan.is_internet(subnet)) {
            all.push(part("router", &router.name));
        }
    }
    for link in &plan.links {
        for (site, router) in link.sites.iter().zip(link.ends) {
            let router = &plan.routers[router.index()];
            if site.is_some() || !router.implied {
                continue;
            }
            let subnet = &plan.subnets[router.attached[0].0.index()];
            if subnet.sites.len() > 1 {
                all.push(Unplaced {
                    title: format!("the end of link {} on {}", link.name, subnet.name),
                    key: format!("link.{}.site.{}", link.name, subnet.name),
                });
            }
        }
    }
    for id in subnets {
        let subnet = &plan.subnets[id.index()];
        if subnet.sites.is_empty() && !plan.is_internet(id) {
            all.push(part("subnet", &subnet.name));
        }
    }
    // Hosts come last, because most of them are placed with their subnet.
    for &host in hosts {
        if !plan.is_cloud_service(host) && !plan.sites.iter().any(|site| site.has_host(host)) {
            all.push(part("host", plan.name_of(host)));
        }
    }

    all
}
