//! Decides which nodes the map has. Similar hosts are folded into one box.

use crate::format::{duration, grouped, number};
use serde::Serialize;
use ts_rs::TS;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key, unique_in_order};
use winstorm_scenario::metrics::{FaultSpan, HostComposite, Topology};
use winstorm_scenario::observation::serving::is_server;
use winstorm_scenario::{AffectedPart, FailsSite, Fault, PartitionSides, Plan, SiteFailure};
use winstorm_sim::HostId;
use winstorm_sim::net::{Carrier, LinkId, MediumConfig, RouterId, SubnetId};

/// The maximum number of subnets on the map, and of sites.
pub(crate) const SUBNETS_MAX: usize = 250;
/// The number of boxes for the servers of one subnet, and again for its other hosts, above which
/// the hosts are folded further.
const BOXES_MAX: usize = 12;
/// The largest number of servers on a subnet where each has its own box.
const UNFOLDED_SERVERS_MAX: usize = 64;
/// The same limit for the other hosts, in a network of up to [`SMALL_NETWORK_MAX`] subnets.
const UNFOLDED_CLIENTS_MAX: usize = 4;
/// The number of subnets above which similar clients always share a box, to keep the subnets small.
const SMALL_NETWORK_MAX: usize = 8;

/// A site, subnet, router, link, box of hosts, cluster, shared disk, disk cable or cluster group.
#[derive(Default, Serialize, TS)]
#[ts(rename = "MapNode")]
pub(crate) struct Node {
    /// `site`, `subnet`, `router`, `link`, `hosts`, or a kind that a plugin supplies.
    pub kind: &'static str,
    pub name: String,
    /// Short facts that do not change, such as a role, a product version or a delay.
    pub details: Vec<String>,
    /// The index of the subnet or cluster to which the node belongs.
    pub parent: Option<usize>,
    /// The index of the site in which the node stands. Null for a stretched subnet, a link and a cluster.
    pub site: Option<usize>,
    /// The indices of the other nodes to which the node is connected.
    pub joins: Vec<usize>,
    /// The hosts of a box or cluster, as half-open ranges of host indices.
    pub hosts: Vec<[u32; 2]>,
    /// The name of the lane that has the state of a disk or group.
    lane: Option<String>,
    /// The indices of the run's faults that act on the node.
    faults: Vec<usize>,
    /// Those of `faults` that cut the node off, so that the cut runs along its border.
    cuts: Vec<usize>,
    /// Whether the node is a box of servers.
    #[serde(skip)]
    pub is_server: bool,
    /// Whether the node is a [`HostComposite`].
    #[serde(skip)]
    pub is_composite: bool,
    /// The subnet, router or link that the node shows.
    #[serde(skip)]
    part: Option<AffectedPart>,
}

impl Node {
    pub(super) fn host_count(&self) -> u32 {
        self.hosts.iter().map(|[first, end]| end - first).sum()
    }
}

/// The nodes of a map.
pub(super) struct Graph {
    pub nodes: Vec<Node>,
    /// For each host, the index of its box, unless its subnet is not shown.
    box_of: Vec<Option<usize>>,
    /// For each router, the index of its node or of the subnet that stands in for it, if that is shown.
    routers: Vec<Option<usize>>,
    /// The index of each site by its name.
    sites: SortedMap<String, usize>,
}

/// A node on which a fault of the plan acts.
#[derive(Copy, Clone)]
struct Effect {
    node: usize,
    /// A host that an occurrence of the fault must hit to act on the node.
    condition: Option<HostId>,
    /// Whether the fault cuts the node off.
    is_cut: bool,
}

impl Effect {
    fn on(node: usize) -> Effect {
        Effect { node, condition: None, is_cut: false }
    }

    fn cut(node: usize) -> Effect {
        Effect { is_cut: true, ..Effect::on(node) }
    }
}

impl Graph {
    pub(super) fn new(plan: &Plan, topologies: &[Topology], faults: &[FaultSpan]) -> Graph {
        let (mut nodes, routers) = network(plan);
        let mut sites = SortedMap::new();
        let mut site_of = vec![None; plan.hosts.len()];
        for site in plan.sites.iter().take(SUBNETS_MAX) {
            let index = nodes.len();
            for node in &mut nodes {
                let is_inside = match node.part {
                    Some(AffectedPart::Subnet(id)) => site.subnets.contains(&id),
                    Some(AffectedPart::Carrier(Carrier::Router(id))) => site.routers.contains(&id),
                    _ => false,
                };
                if is_inside {
                    node.site = Some(index);
                }
            }
            for host in &site.hosts {
                site_of[host.index()] = Some(index);
            }
            sites.insert(site.name.clone(), index);
            nodes.push(node("site", &site.name, Vec::new()));
        }
        nodes.extend(host_boxes(plan, topologies, &site_of));
        let mut box_of = vec![None; plan.hosts.len()];
        for (index, node) in nodes.iter().enumerate() {
            for &[first, end] in &node.hosts {
                box_of[first as usize..end as usize].fill(Some(index));
            }
        }
        let mut graph = Graph { nodes, box_of, routers, sites };
        let mut effects =
            Vec::from_iter(plan.faults.iter().map(|fault| graph.effects_of(&fault.what)));
        for composite in topologies.iter().flat_map(|topology| &topology.composites) {
            graph.add_composite(composite, &mut effects);
        }
        let labels = plan.faults.iter().map(|fault| &*fault.label);
        graph.mark_faults(plan, faults, &labels.zip(effects).collect());
        graph
    }

    /// Returns the pairs of boxes from and to which records replicate in `topology`.
    pub(super) fn flows(&self, topology: &Topology) -> Vec<[usize; 2]> {
        let mut flows = SortedSet::new();
        for servers in &topology.flows {
            let boxes = servers.each_ref().map(|(host, _)| self.box_of[host.0 as usize]);
            if let [Some(from), Some(to)] = boxes
                && from != to
            {
                flows.insert([from, to]);
            }
        }
        flows.into_iter().collect()
    }

    fn boxes_of(&self, hosts: &[HostId]) -> Vec<usize> {
        unique_in_order(hosts.iter().filter_map(|host| self.box_of[host.index()]))
    }

    fn nodes_of(&self, part: &AffectedPart) -> Vec<usize> {
        match part {
            AffectedPart::Hosts(hosts) => self.boxes_of(hosts),
            AffectedPart::Carrier(Carrier::Router(router)) => {
                let Some(own) = self.routers[router.index()] else { return Vec::new() };
                let mut nodes = vec![own];
                // A mark on a subnet alone would not tell that it is the way out that has failed.
                if self.nodes[own].kind == "subnet" {
                    let is_own_link = |&index: &usize| {
                        self.nodes[index].kind == "link" && self.nodes[index].joins.contains(&own)
                    };
                    nodes.extend((0..self.nodes.len()).filter(is_own_link));
                }
                nodes
            }
            _ => {
                Vec::from_iter(self.nodes.iter().position(|node| node.part.as_ref() == Some(part)))
            }
        }
    }

    /// Returns the effects of `fault` on the sites, the network and the boxes of hosts.
    fn effects_of(&self, fault: &Fault) -> Vec<Effect> {
        if let Some(PartitionSides(sides)) = fault.facts.of().next() {
            let nodes_of = |side: &Vec<AffectedPart>| {
                side.iter().flat_map(|part| self.nodes_of(part)).collect()
            };
            return self.partition(sides.each_ref().map(nodes_of));
        }

        let nodes = fault.facts.of().flat_map(|part| self.nodes_of(part));
        let mut effects = Vec::from_iter(nodes.map(Effect::on));
        for FailsSite(name, failure) in fault.facts.of() {
            let Some(&site) = self.sites.get(name) else { continue };
            if *failure == SiteFailure::CutOff {
                // The hosts of the site are unharmed.
                effects.retain(|effect| self.nodes[effect.node].kind != "hosts");
                effects.push(Effect::cut(site));
            } else {
                effects.push(Effect::on(site));
            }
        }
        effects
    }

    /// Returns the effects of a partition whose `sides` consist of subnets and boxes of hosts.
    ///
    /// The cut crosses the links between the sides. It surrounds the side with fewer hosts if the other
    /// side is all the rest, and both sides otherwise.
    fn partition(&self, sides: [Vec<usize>; 2]) -> Vec<Effect> {
        let side_of = |node: usize| {
            let has = |side: &Vec<usize>| {
                side.contains(&node) || self.nodes[node].parent.is_some_and(|up| side.contains(&up))
            };
            sides.iter().position(has)
        };
        let mut effects = Vec::new();
        let mut sizes = [0, 0];
        let mut has_bystander = false;
        // The sides on which each site has hosts.
        let mut sides_in: SortedMap<usize, SortedSet<Option<usize>>> = SortedMap::new();
        for (index, node) in self.nodes.iter().enumerate() {
            if node.kind == "hosts" {
                match side_of(index) {
                    Some(side) => sizes[side] += node.host_count(),
                    None => has_bystander = true,
                }
                if let Some(site) = node.site {
                    sides_in.entry(site).or_default().insert(side_of(index));
                }
            } else if let ("link", &[a, b]) = (node.kind, &node.joins[..])
                && matches!([a, b].map(side_of), [Some(one), Some(other)] if one != other)
            {
                effects.push(Effect::on(index));
            }
        }

        let smaller = usize::from(sizes[1] < sizes[0]);
        for side in (0..2).filter(|&side| has_bystander || side == smaller) {
            let is_wholly_on_side = |site: &usize| {
                sides_in.get(site).is_some_and(|all| all.iter().all(|&one| one == Some(side)))
            };
            for &node in &sides[side] {
                effects.push(Effect::cut(
                    self.nodes[node].site.filter(is_wholly_on_side).unwrap_or(node),
                ));
            }
        }
        effects
    }

    /// Adds a cluster and its parts. `effects` has the effects of each fault of the plan.
    fn add_composite(&mut self, whole: &HostComposite, effects: &mut [Vec<Effect>]) {
        let hosts = Vec::from_iter(whole.nodes.iter().map(|actor| HostId(actor.0)));
        let parent = self.nodes.len();
        self.nodes.push(Node {
            is_composite: true,
            joins: self.boxes_of(&hosts),
            hosts: ranges(hosts.into_iter()),
            ..node(whole.kind, &whole.name, Vec::new())
        });
        for part in &whole.parts {
            let joins = match part.host.map(|host| self.box_of[host.index()]) {
                None => Vec::new(),
                Some(Some(host_box)) => vec![host_box, parent],
                // The host of this cable is not on the map.
                Some(None) => continue,
            };
            for &fault in &part.faults {
                effects[fault]
                    .push(Effect { condition: part.host, ..Effect::on(self.nodes.len()) });
            }
            self.nodes.push(Node {
                parent: Some(parent),
                site: part.site.as_ref().and_then(|name| self.sites.get(name).copied()),
                joins,
                lane: part.lane.clone(),
                ..node(part.kind, &part.name, vec![part.detail.clone()])
            });
        }
    }

    /// Fills in [`Node::faults`] and [`Node::cuts`]. `effects` has the effects of each fault, by its label.
    fn mark_faults(
        &mut self,
        plan: &Plan,
        faults: &[FaultSpan],
        effects: &SortedMap<&str, Vec<Effect>>,
    ) {
        let choices = plan
            .faults
            .iter()
            .filter_map(|fault| Some((&*fault.label, fault.what.choice.as_ref()?)));
        let choices = SortedMap::from_iter(choices);
        for (index, span) in faults.iter().enumerate() {
            if span.had_no_effect {
                continue;
            }
            let mut affected = SortedSet::from_iter(self.boxes_of(&span.hosts));
            if let Some(choice) = choices.get(&*span.name) {
                affected
                    .extend(choice.parts(&span.chosen_parts).flat_map(|part| self.nodes_of(part)));
            }
            for effect in effects.get(&*span.name).into_iter().flatten() {
                if effect.condition.is_none_or(|host| span.hosts.contains(&host)) {
                    affected.insert(effect.node);
                    let cuts = &mut self.nodes[effect.node].cuts;
                    if effect.is_cut && cuts.last() != Some(&index) {
                        cuts.push(index);
                    }
                }
            }
            for node in affected {
                self.nodes[node].faults.push(index);
            }
        }
    }
}

fn node(kind: &'static str, name: &str, details: Vec<String>) -> Node {
    Node { kind, name: name.into(), details, ..Node::default() }
}

/// Returns the subnets, routers and links, and [`Graph::routers`]. A subnet stands in for a router that a
/// link implies.
fn network(plan: &Plan) -> (Vec<Node>, Vec<Option<usize>>) {
    let mut nodes = Vec::new();
    for (subnet, id) in plan.subnets.iter().take(SUBNETS_MAX).zip(0..) {
        let part = Some(AffectedPart::Subnet(SubnetId(id)));
        let mut details = vec![subnet.prefix.to_string()];
        if subnet.sites.len() > 1 {
            details.insert(0, "stretched".into());
        }
        nodes.push(Node { part, ..node("subnet", &subnet.name, details) });
    }
    let mut routers = Vec::new();
    for (router, id) in plan.routers.iter().zip(0..) {
        let subnets = router.attached.iter().map(|(subnet, _)| subnet.index());
        let joins = Vec::from_iter(subnets.filter(|&subnet| subnet < SUBNETS_MAX));
        let is_hidden = joins.is_empty() && !router.attached.is_empty();
        if is_hidden || router.implied && joins.len() == 1 {
            routers.push(joins.first().copied());
            continue;
        }
        routers.push(Some(nodes.len()));
        let part = Some(AffectedPart::Carrier(Carrier::Router(RouterId(id))));
        let router = Node { part, ..node("router", &router.name, vec!["router".into()]) };
        nodes.push(match joins[..] {
            [only] => Node { parent: Some(only), ..router },
            _ => Node { joins, ..router },
        });
    }
    for (link, id) in plan.links.iter().zip(0..) {
        if let [Some(a), Some(b)] = link.ends.map(|end| routers[end.index()]) {
            let part = Some(AffectedPart::Carrier(Carrier::Link(LinkId(id))));
            let details = describe_medium(&link.medium);
            nodes.push(Node { joins: vec![a, b], part, ..node("link", &link.name, details) });
        }
    }
    (nodes, routers)
}

/// Returns the delay of a link and, if it is limited, the bandwidth.
fn describe_medium(medium: &MediumConfig) -> Vec<String> {
    let (low, high) = medium.delay;
    let [low, high] = [low, high].map(|delay| duration(delay.as_secs_f64()));
    let unit = high.rsplit_once(' ').map_or(String::new(), |(_, unit)| format!(" {unit}"));
    let delay = if low == high {
        low
    } else {
        format!("{}–{high}", low.strip_suffix(&unit).unwrap_or(&low))
    };
    let bandwidth = medium.bandwidth_bits_per_s.map(|bits| {
        let units = [(1e9, "Gbit/s"), (1e6, "Mbit/s"), (1e3, "kbit/s")];
        match units.into_iter().find(|(size, _)| bits as f64 >= *size) {
            Some((size, unit)) => format!("{} {unit}", number(bits as f64 / size)),
            None => format!("{} bit/s", grouped(bits)),
        }
    });
    [delay].into_iter().chain(bandwidth).collect()
}

/// Returns the boxes of hosts, by subnet and site, with the servers first. `site_of` has the node of each
/// host's site.
fn host_boxes(plan: &Plan, topologies: &[Topology], site_of: &[Option<usize>]) -> Vec<Node> {
    let roles = topologies.iter().flat_map(|topology| &topology.roles);
    let roles = SortedMap::grouped(roles.map(|(host, role)| (host.0, &**role)));
    let mut sets: SortedMap<(usize, Option<usize>, bool), Vec<HostId>> = SortedMap::new();
    for (id, host) in plan.host_refs().zip(&plan.hosts).take(plan.host_count()) {
        let is_client = !is_server(host) && !roles.contains_key(&id.0);
        if host.subnet.index() < SUBNETS_MAX {
            sets.entry((host.subnet.index(), site_of[id.index()], is_client)).or_default().push(id);
        }
    }

    let mut nodes = Vec::new();
    for ((subnet, site, is_client), all) in sets {
        for (name, hosts) in fold(plan, &all, is_client) {
            let first = hosts[0];
            let is_single = hosts.len() == 1;
            let mut details = Vec::new();
            if let Some(own) = roles.get(&first.0)
                && hosts.iter().all(|host| roles.get(&host.0) == Some(own))
            {
                details.push(own.join(", "));
            }
            if is_single {
                details.push(plan.system_of(first));
            }
            let adapters = hosts.iter().flat_map(|host| &plan.hosts[host.index()].interfaces);
            let others = adapters.map(|adapter| adapter.subnet.index());
            nodes.push(Node {
                parent: Some(subnet),
                site,
                joins: unique_in_order(
                    others.filter(|&other| other < SUBNETS_MAX && other != subnet),
                ),
                hosts: ranges(hosts.into_iter()),
                is_server: !is_client,
                ..node("hosts", if is_single { plan.name_of(first) } else { name }, details)
            });
        }
    }
    nodes
}

/// Divides `hosts` into named boxes, by the finest criterion that gives few enough boxes: the host,
/// its scenario entry, or its name without a number. As a last resort, the smallest boxes are merged.
fn fold<'a>(plan: &'a Plan, hosts: &[HostId], is_client: bool) -> Vec<(&'a str, Vec<HostId>)> {
    let by = |name: &dyn Fn(HostId) -> &'a str| {
        let boxes = SortedMap::grouped(hosts.iter().map(|&host| (name(host), host)));
        sorted_by_key(boxes, |(_, members)| members[0])
    };

    let unfolded_max = if !is_client {
        UNFOLDED_SERVERS_MAX
    } else if plan.subnets.len() > SMALL_NETWORK_MAX {
        1
    } else {
        UNFOLDED_CLIENTS_MAX
    };
    if hosts.len() <= unfolded_max {
        return by(&|host| plan.name_of(host));
    }
    let entries = by(&|host| &plan.group_of(host).template);
    if entries.len() <= BOXES_MAX {
        return entries;
    }
    let stems =
        by(&|host| plan.name_of(host).trim_end_matches(|c: char| c.is_numeric() || c == '-'));
    let mut boxes = sorted_by_key(stems, |(_, members)| std::cmp::Reverse(members.len()));
    if boxes.len() > BOXES_MAX {
        let rest = boxes.drain(BOXES_MAX - 1..).flat_map(|(_, members)| members);
        let rest = sorted_by_key(rest, |&host| host);
        boxes.push((if is_client { "other hosts" } else { "other servers" }, rest));
    }
    boxes
}

/// Joins consecutive host numbers into half-open ranges.
fn ranges(hosts: impl Iterator<Item = HostId>) -> Vec<[u32; 2]> {
    let mut ranges: Vec<[u32; 2]> = Vec::new();
    for HostId(host) in hosts {
        match ranges.last_mut() {
            Some([_, end]) if *end == host => *end += 1,
            _ => ranges.push([host, host + 1]),
        }
    }
    ranges
}
