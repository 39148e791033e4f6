//! The parts of a plan that can fail.

use super::search::classes::Actor;
use super::search::outages::{actors, can_fail};
use winstorm_base::unique_in_order;
use winstorm_language::document::{quoted, quoted_list};
use winstorm_scenario::metrics::Equipment;
use winstorm_scenario::{FailureDomain, FailureDomainKind, Plan};
use winstorm_sim::HostId;
use winstorm_sim::net::{Carrier, LinkId, RouterId};

/// A part of the network that can be taken out.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Part {
    /// The power of a server.
    Server(HostId),
    /// The network connection of a server.
    Cable(HostId),
    /// The power and the disk of a server.
    Disk(HostId),
    Carrier(Carrier),
    /// The switch, power supply or site at this position in the plan's failure domains.
    Domain(usize),
    /// The connection between the site at that position and all other hosts.
    SiteConnection(usize),
    /// The processor of a server, which is paused.
    Processor(HostId),
    /// The hardware at this position in [`equipment`].
    Equipment(usize),
}

/// Returns the servers, routers, links, sites and other hardware of `plan`, each with the part that
/// stands for its class. All the hosts that are an [`Actor::Peer`] share one class.
pub(crate) fn parts(plan: &Plan) -> Vec<(Part, Part)> {
    let mut all = Vec::new();
    let mut first_peer = None;
    for (host, actor) in plan.host_refs().zip(actors(plan)) {
        if actor == Actor::Client {
            continue;
        }
        let like = if actor == Actor::Peer { *first_peer.get_or_insert(host) } else { host };
        all.push((Part::Server(host), Part::Server(like)));
    }

    let routers = (0..plan.routers.len() as u32).map(RouterId).map(Carrier::Router);
    let links = (0..plan.links.len() as u32).map(LinkId).map(Carrier::Link);
    let carriers =
        routers.chain(links).filter(|&carrier| can_fail(carrier, plan)).map(Part::Carrier);
    let mut domains = Vec::new();
    for (index, domain) in plan.failure_domains.iter().enumerate() {
        domains.push(Part::Domain(index));
        if domain.kind == FailureDomainKind::Site && domain.hosts.len() < plan.host_count() {
            domains.push(Part::SiteConnection(index));
        }
    }
    let equipment = (0..equipment(plan).len()).map(Part::Equipment);
    all.extend(carriers.chain(domains).chain(equipment).map(|part| (part, part)));
    all
}

impl Part {
    /// Returns the kind of the part, such as `router`, and its name.
    pub(crate) fn named(self, plan: &Plan) -> (&'static str, String) {
        match self {
            Part::Domain(index) => {
                let domain = domain(plan, index);
                (domain.kind.noun(), domain.name.into())
            }
            Part::SiteConnection(index) => ("connection of site", domain(plan, index).name.into()),
            Part::Server(host) | Part::Cable(host) | Part::Disk(host) | Part::Processor(host) => {
                ("server", plan.name_of(host).into())
            }
            Part::Carrier(Carrier::Link(link)) => {
                ("link", plan.links[link.0 as usize].name.clone())
            }
            Part::Carrier(Carrier::Router(router)) => {
                ("router", plan.routers[router.index()].name.clone())
            }
            Part::Equipment(index) => {
                let Equipment { kind, name, .. } = equipment(plan).swap_remove(index);
                (kind, name)
            }
        }
    }

    /// Returns the key of the fault that takes the part out, and a clause that describes it.
    pub(crate) fn failure(self, plan: &Plan) -> (String, String) {
        let (kind, name) = self.named(plan);
        let value = quoted(&name);
        match self {
            Part::Processor(_) => (format!("pause = {value}"), format!("{name} is paused")),
            Part::Equipment(index) => {
                (equipment(plan).swap_remove(index).fault, format!("{kind} {name} fails"))
            }
            Part::Server(_) => (format!("power_cut = {value}"), format!("{name} loses power")),
            Part::Cable(_) => (
                format!("loss = {{ on = {value}, odds = \"100%\" }}"),
                format!("{name} is cut off from the network"),
            ),
            Part::Domain(index) => {
                (domain(plan, index).fault_text(), format!("{kind} {name} fails"))
            }
            Part::SiteConnection(index) => {
                let site = quoted(&format!("site {name}"));
                let others = quoted_list(hosts_outside(domain(plan, index), plan));
                (format!("partition = [{site}, {others}]"), format!("site {name} is cut off"))
            }
            Part::Disk(_) => (format!("wipe = {value}"), format!("{name} loses its disk")),
            Part::Carrier(_) => {
                (format!("{kind}_down = {value}"), format!("{kind} {name} goes down"))
            }
        }
    }
}

/// Returns the hardware that the plugins have added to `plan`, such as shared disks.
pub(crate) fn equipment(plan: &Plan) -> Vec<Equipment> {
    plan.plugins.iter().flat_map(|plugin| (plugin.reporting.topology)(plan).equipment).collect()
}

/// Returns the selectors of all that is not in `site`: the other sites, the hosts without one, and the
/// empty subnets.
fn hosts_outside(site: FailureDomain<'_>, plan: &Plan) -> Vec<String> {
    let mut selectors = Vec::new();
    for host in plan.host_refs().take(plan.host_count()) {
        match plan.failure_domains.site_of(host) {
            Some(name) if name == site.name => {}
            Some(name) => selectors.push(format!("site {name}")),
            None => selectors.push(plan.name_of(host).into()),
        }
    }
    // A subnet without hosts may have an assumed client.
    let mut has_host = vec![false; plan.subnets.len()];
    for host in &plan.hosts {
        for subnet in host.interfaces.iter().map(|adapter| adapter.subnet).chain([host.subnet]) {
            has_host[subnet.index()] = true;
        }
    }
    for (subnet, has_host) in plan.subnets.iter().zip(has_host) {
        if !has_host {
            selectors.push(format!("subnet {}", subnet.name));
        }
    }
    unique_in_order(selectors.into_iter())
}

pub(crate) fn domain(plan: &Plan, index: usize) -> FailureDomain<'_> {
    plan.failure_domains.iter().nth(index).expect("the index comes from the same scenario")
}

/// The permanent loss of one part, as a survival table tries it.
pub(crate) struct Loss {
    pub part: Part,
    /// A unique phrase, such as `node-1`, `link wan` or `site east cut off`.
    pub title: String,
    /// The hosts that the loss acts on.
    pub hosts: Vec<HostId>,
    /// The other parts whose loss can add nothing to this one, such as those in a lost site.
    pub includes: Vec<Part>,
    /// Whether the loss is also tried together with others.
    pub is_paired: bool,
}

/// All that can fail in a plan.
pub(crate) struct Inventory {
    pub losses: Vec<Loss>,
    /// Sentences about the parts that no site takes with it, and about those that cannot be tried.
    pub omissions: Vec<String>,
}

/// Lists the parts of the expanded `plan`.
pub(crate) fn inventory(plan: &Plan) -> Inventory {
    // TEMPORARY
    let mut losses = Vec::new();
    for (part, _) in parts(plan) {
        let (kind, name) = part.named(plan);
        let (title, hosts) = match part {
            Part::Server(host) => (name, vec![host]),
            Part::SiteConnection(index) => {
                (format!("site {name} cut off"), domain(plan, index).hosts.to_vec())
            }
            Part::Domain(index) => (format!("{kind} {name}"), domain(plan, index).hosts.to_vec()),
            _ => (format!("{kind} {name}"), Vec::new()),
        };
        losses.push(Loss { part, title, hosts, includes: Vec::new(), is_paired: true });
    }
    Inventory { losses, omissions: Vec::new() }
}
