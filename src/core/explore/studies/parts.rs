//! The parts of a plan that can fail.

mod omissions;

use super::servers::{Actor, actors, workstation_names};
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::document::quoted;
use winstorm_scenario::metrics::{Equipment, EquipmentPlace};
use winstorm_scenario::{
    ConnectsToHost, FailureDomain, FailureDomainKind, NamesWanted, NodesAndWitness, Plan,
};
use winstorm_sim::HostId;
use winstorm_sim::net::{Carrier, LinkId, RouterId, SubnetId};

/// The largest number of like hosts that fail one by one, unless they are servers. Hosts are alike if they
/// have the same entry and subnet.
const LIKE_HOSTS_MAX: usize = 8;
/// The largest number of hosts that fail although they are no servers.
const OTHER_HOSTS_MAX: usize = 32;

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
    Subnet(SubnetId),
    /// The switch or power supply at this position in the plan's failure domains.
    Domain(usize),
    /// The power of the site at this position in the plan's sites.
    Site(usize),
    /// All connections between the site at that position and the rest of the network.
    SiteConnection(usize),
    /// The processor of a server, which is paused.
    Processor(HostId),
    /// The hardware at this position in [`Plan::equipment`].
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
    let mut others = Vec::from_iter(routers.chain(links).map(Part::Carrier));
    for (index, domain) in plan.failure_domains.iter().enumerate() {
        match domain.kind {
            FailureDomainKind::Switch | FailureDomainKind::Power => {
                others.push(Part::Domain(index))
            }
            // The plan's own list also has the sites without hosts.
            FailureDomainKind::Site => {}
        }
    }
    for (index, site) in plan.sites.iter().enumerate() {
        others.push(Part::Site(index));
        let is_everything = plan.sites.len() == 1
            && site.hosts.len() == plan.host_count()
            && site.subnets.len() == plan.subnets.len();
        if !is_everything {
            others.push(Part::SiteConnection(index));
        }
    }
    others.extend(main_equipment(plan));
    all.extend(others.into_iter().map(|part| (part, part)));
    all
}

/// Returns the hardware of the plugins, without the network cables of single hosts.
pub(crate) fn main_equipment(plan: &Plan) -> Vec<Part> {
    let all = plan.equipment().into_iter().enumerate();
    all.filter(|(_, item)| !is_cable(item)).map(|(index, _)| Part::Equipment(index)).collect()
}

impl Part {
    /// Returns the kind of the part, such as `router`, and its name.
    pub(crate) fn named(self, plan: &Plan) -> (&'static str, String) {
        match self {
            Part::Domain(index) => {
                let domain = domain(plan, index);
                (domain.kind.noun(), domain.name.into())
            }
            Part::Site(index) => ("site", plan.sites[index].name.clone()),
            Part::SiteConnection(index) => ("connection of site", plan.sites[index].name.clone()),
            Part::Subnet(subnet) => ("subnet", plan.subnets[subnet.index()].name.clone()),
            Part::Carrier(Carrier::Attachment(..)) => {
                unreachable!("an attachment fails only with its router or subnet")
            }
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
                let Equipment { kind, name, .. } = plan.equipment().swap_remove(index);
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
                (plan.equipment().swap_remove(index).fault, format!("{kind} {name} fails"))
            }
            Part::Server(_) => (format!("power_cut = {value}"), format!("{name} loses power")),
            Part::Cable(_) => (
                format!("loss = {{ on = {value}, odds = \"100%\" }}"),
                format!("{name} is cut off from the network"),
            ),
            Part::Domain(index) => {
                (domain(plan, index).fault_text(), format!("{kind} {name} fails"))
            }
            Part::Site(_) => {
                let site = format!("site {name}");
                (format!("power_cut = {}", quoted(&site)), format!("{site} loses power"))
            }
            Part::SiteConnection(_) => {
                (format!("site_cut_off = {value}"), format!("site {name} is cut off"))
            }
            Part::Disk(_) => (format!("wipe = {value}"), format!("{name} loses its disk")),
            Part::Carrier(_) | Part::Subnet(_) => {
                (format!("{kind}_down = {value}"), format!("{kind} {name} goes down"))
            }
        }
    }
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
    /// Whether the part is a subnet on which only its own clients depend.
    pub has_only_clients: bool,
}

/// All that can fail in a plan.
pub(crate) struct Inventory {
    pub losses: Vec<Loss>,
    /// Sentences about the parts that no site takes with it, and about those that cannot be tried.
    pub omissions: Vec<String>,
}

/// Lists the parts of the expanded `plan`.
pub(crate) fn inventory(plan: &Plan) -> Inventory {
    let equipment = plan.equipment();
    let mut untried = Vec::new();
    let needed = needed_hosts(plan, &mut untried);

    let mut all = Vec::from_iter(needed.tried.iter().copied().map(Part::Server));
    let hardware = parts(plan).into_iter().map(|(part, _)| part);
    all.extend(hardware.filter(|part| !matches!(part, Part::Server(_))));
    let mut subnets = Vec::new();
    let mut unpaired = Vec::new();
    for subnet in (0..plan.subnets.len() as u32).map(SubnetId) {
        let users =
            Vec::from_iter(needed.all.iter().copied().filter(|&host| is_on(subnet, host, plan)));
        let is_transit = is_transit(subnet, plan);
        if users.is_empty() && !is_transit {
            unpaired.push(Part::Subnet(subnet));
            continue;
        }
        subnets.push(subnet);
        let is_same_failure = |item: &Equipment| match &item.place {
            EquipmentPlace::Network(hosts, own) => {
                *own == subnet && users.iter().all(|user| hosts.contains(user))
            }
            _ => false,
        };
        // Such a subnet is listed all the same, or a remedy that puts a server on it would seem to add it.
        let is_repeated = !is_transit && equipment.iter().any(is_same_failure);
        if is_repeated { &mut unpaired } else { &mut all }.push(Part::Subnet(subnet));
    }
    let paired = all.len();
    all.extend(unpaired);
    all.extend(
        (0..equipment.len()).filter(|&index| is_cable(&equipment[index])).map(Part::Equipment),
    );

    let mut losses = Vec::new();
    for (index, &part) in all.iter().enumerate() {
        let (kind, name) = part.named(plan);
        let title = match part {
            Part::Server(_) => name,
            Part::SiteConnection(_) => format!("site {name} cut off"),
            _ => format!("{kind} {name}"),
        };
        let hosts = hosts_of(part, plan);
        let has_only_clients = matches!(part, Part::Subnet(subnet) if !subnets.contains(&subnet));
        let mut loss = Loss {
            part,
            title,
            hosts,
            has_only_clients,
            includes: Vec::new(),
            is_paired: index < paired,
        };
        for &other in &all {
            if other != part && loss.takes_out(other, &equipment, plan) {
                loss.includes.push(other);
            }
        }
        losses.push(loss);
    }
    let mut omissions = omissions::about_sites(plan, &needed.all, &subnets, &equipment);
    omissions.extend(untried);
    Inventory { losses, omissions }
}

impl Loss {
    /// Returns whether `other` has no function left after this loss.
    fn takes_out(&self, other: Part, equipment: &[Equipment], plan: &Plan) -> bool {
        let site = if let Part::Site(index) = self.part { Some(&plan.sites[index]) } else { None };
        let stops_hosts = match self.part {
            Part::Domain(index) => domain(plan, index).kind == FailureDomainKind::Power,
            part => matches!(part, Part::Server(_) | Part::Site(_)),
        };
        let is_off = |host: &HostId| stops_hosts && self.hosts.binary_search(host).is_ok();
        let is_lost = |carrier| {
            self.part == Part::Carrier(carrier)
                || site.is_some_and(|site| site.carriers().any(|own| own == carrier))
        };

        match other {
            Part::Server(host) | Part::Cable(host) | Part::Disk(host) | Part::Processor(host) => {
                is_off(&host)
            }
            Part::Carrier(carrier @ Carrier::Link(link)) => {
                let routers = plan.links[link.index()].ends.map(Carrier::Router);
                is_lost(carrier) || routers.into_iter().any(is_lost)
            }
            Part::Carrier(carrier) => is_lost(carrier),
            Part::Subnet(subnet) => site.is_some_and(|site| site.subnets.contains(&subnet)),
            Part::Domain(index) => domain(plan, index).hosts.iter().all(is_off),
            Part::Site(_) => false,
            Part::SiteConnection(index) => self.part == Part::Site(index),
            Part::Equipment(index) => match &equipment[index].place {
                EquipmentPlace::Site(name) => site.is_some_and(|site| site.name == *name),
                EquipmentPlace::Unknown(_) => false,
                EquipmentPlace::Host(host) | EquipmentPlace::Cable(host) => is_off(host),
                EquipmentPlace::Network(hosts, _) => hosts.iter().all(is_off),
            },
        }
    }
}

/// The hosts on which others depend.
struct NeededHosts {
    all: SortedSet<HostId>,
    /// Those whose loss is tried.
    tried: SortedSet<HostId>,
}

/// Finds the servers, nodes, witnesses, browsers and the hosts whose names are looked up. Adds a sentence
/// to `omissions` about those that are not tried.
fn needed_hosts(plan: &Plan, omissions: &mut Vec<String>) -> NeededHosts {
    let mut wanted = SortedSet::new();
    for (_, NamesWanted(names)) in plan.facts() {
        wanted.extend(names.iter().map(|name| name.text_in(plan.code_page)));
    }
    let workstations = workstation_names(plan);
    let mut tried = SortedSet::from_iter(plan.facts().map(|(_, &ConnectsToHost(host))| host));
    for NodesAndWitness(hosts) in plan.parts.of() {
        tried.extend(hosts.iter().copied());
    }
    // Workstations come last, so that they are the first to be left out.
    let mut alike = SortedMap::<_, Vec<HostId>>::new();
    for (id, actor) in plan.host_refs().zip(actors(plan)) {
        let host = &plan.hosts[id.index()];
        if matches!(actor, Actor::Server(_)) || plan.runs_program(id) {
            tried.insert(id);
        } else if actor == Actor::Peer || wanted.contains(&host.computer) {
            let is_workstation = workstations.contains(&host.computer);
            alike.entry((is_workstation, host.group, host.subnet)).or_default().push(id);
        }
    }

    let mut all = tried.clone();
    let mut chosen = Vec::new();
    for (&(is_workstation, ..), hosts) in alike.iter() {
        all.extend(hosts.iter().copied());
        let count = if is_workstation || hosts.len() > LIKE_HOSTS_MAX { 1 } else { hosts.len() };
        chosen.extend_from_slice(&hosts[..count]);
    }
    tried.extend(chosen.into_iter().take(OTHER_HOSTS_MAX));
    if tried.len() < all.len() {
        let left_out = all.iter().filter(|host| !tried.contains(*host));
        omissions.push(format!(
            "Of the potential browsers and the hosts whose names are looked up, a few stand for all, \
             which leaves out {}: {}.",
            pluralize((all.len() - tried.len()) as u64, "host"),
            abbreviate_list(left_out.map(|&host| plan.name_of(host)))
        ));
    }
    NeededHosts { all, tried }
}

/// Returns the hosts that the loss of `part` stops or cuts off directly, in ascending order.
fn hosts_of(part: Part, plan: &Plan) -> Vec<HostId> {
    match part {
        Part::Server(host) | Part::Cable(host) | Part::Disk(host) | Part::Processor(host) => {
            vec![host]
        }
        Part::Domain(index) => domain(plan, index).hosts.to_vec(),
        Part::Site(index) | Part::SiteConnection(index) => plan.sites[index].hosts.clone(),
        Part::Equipment(index) => match plan.equipment().swap_remove(index).place {
            EquipmentPlace::Host(host) | EquipmentPlace::Cable(host) => vec![host],
            _ => Vec::new(),
        },
        Part::Carrier(_) | Part::Subnet(_) => Vec::new(),
    }
}

/// Returns whether packets may have to cross `subnet`, because it joins two routers that share no other.
fn is_transit(subnet: SubnetId, plan: &Plan) -> bool {
    let routers = Vec::from_iter(plan.routers_on(subnet));
    let subnets_of =
        |router: RouterId| plan.routers[router.index()].attached.iter().map(|&(on, _)| on);
    routers.windows(2).any(|pair| {
        let is_shared = |own| own != subnet && subnets_of(pair[1]).any(|other| other == own);
        !subnets_of(pair[0]).any(is_shared)
    })
}

fn is_on(subnet: SubnetId, host: HostId, plan: &Plan) -> bool {
    plan.hosts[host.index()].address_on(subnet).is_some()
}

fn is_cable(item: &Equipment) -> bool {
    matches!(item.place, EquipmentPlace::Cable(_))
}
