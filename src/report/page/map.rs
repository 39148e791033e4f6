//! Serializes the graph of the network map, with similar hosts folded into one box.
//!
//! The nodes and their order depend only on the network, never on the faults, so that the page lays
//! out every run of a network in the same way.

use super::lanes::MARKS_MAX;
use crate::network::describe_medium;
use serde::Serialize;
use ts_rs::TS;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_scenario::metrics::{RunResult, Topology};
use winstorm_scenario::serving::is_server;
use winstorm_scenario::{AffectedPart, Plan};
use winstorm_sim::HostId;
use winstorm_sim::net::{Carrier, LinkId, RouterId, SubnetId};

/// The maximum number of subnets on the map.
pub(super) const SUBNETS_MAX: usize = 250;
/// The number of boxes for the servers of one subnet, and again for its other hosts, above which
/// the hosts are folded further.
const BOXES_MAX: usize = 12;
/// The largest number of hosts that are not servers on a subnet where each has its own box.
const UNFOLDED_MAX: usize = 4;

/// The graph that [`map`] returns.
pub(super) struct Map {
    pub nodes: Vec<Node>,
    pub flows: Vec<[u32; 2]>,
}

/// A subnet, router, link, box of hosts, cluster, shared disk or cluster group.
#[derive(Default, Serialize, TS)]
#[ts(rename = "MapNode")]
pub(super) struct Node {
    /// `subnet`, `router`, `link`, `hosts`, or a kind that a plugin supplies.
    kind: &'static str,
    name: String,
    detail: String,
    /// The index of the subnet or cluster that contains the node.
    parent: Option<usize>,
    /// The indices of the other nodes to which the node is connected.
    joins: Vec<usize>,
    /// The hosts of a box or cluster, as half-open ranges of host indices.
    hosts: Vec<[u32; 2]>,
    /// The name of the lane that has the state of a disk or group.
    lane: Option<String>,
    /// The indices in [`RunResult::faults`] of the faults that act on the node.
    faults: Vec<usize>,
    /// The subnet, router or link that the node shows.
    #[serde(skip)]
    part: Option<AffectedPart>,
}

/// Returns the nodes of the map, and the pairs of hosts between which records replicate.
pub(super) fn map(result: &RunResult, plan: &Plan) -> Map {
    let topologies = Vec::from_iter(plan.plugins.iter().map(|it| (it.reporting.topology)(plan)));
    let mut nodes = network(plan);
    nodes.extend(host_boxes(plan, &topologies));
    let mut box_of = vec![None; plan.hosts.len()];
    for (index, node) in nodes.iter().enumerate() {
        node.hosts
            .iter()
            .for_each(|&[first, end]| box_of[first as usize..end as usize].fill(Some(index)));
    }
    let boxes = |hosts: &[HostId]| Vec::from_iter(hosts.iter().filter_map(|it| box_of[it.index()]));
    // The nodes on which each fault of the plan acts whenever it occurs.
    let mut affected = Vec::from_iter(plan.faults.iter().map(|fault| {
        SortedSet::from_iter(fault.what.facts.of().flat_map(|part| match part {
            AffectedPart::Hosts(hosts) => boxes(hosts),
            _ => Vec::from_iter(nodes.iter().position(|it| it.part.as_ref() == Some(part))),
        }))
    }));
    for whole in topologies.iter().flat_map(|it| &it.composites) {
        let hosts = whole.nodes.iter().map(|it| HostId(it.0));
        let names = Vec::from_iter(hosts.clone().map(|it| plan.name_of(it))).join(", ");
        let parent = Some(nodes.len());
        nodes.push(Node { hosts: ranges(hosts), ..node(whole.kind, &whole.name, names) });
        for part in &whole.parts {
            part.faults.iter().for_each(|&fault| _ = affected[fault].insert(nodes.len()));
            let (lane, detail) = (part.lane.clone(), part.detail.clone());
            nodes.push(Node { parent, lane, ..node(part.kind, &part.name, detail) });
        }
    }
    let affected = SortedMap::from_iter(plan.faults.iter().map(|it| &it.label).zip(affected));
    for (index, span) in
        result.faults.iter().take(MARKS_MAX).enumerate().filter(|it| !it.1.had_no_effect)
    {
        let mut all = affected.get(&span.name).cloned().unwrap_or_default();
        all.extend(boxes(&span.hosts));
        all.iter().for_each(|&node| nodes[node].faults.push(index));
    }
    let flows = topologies.iter().flat_map(|it| &it.flows);
    Map { nodes, flows: flows.map(|[from, to]| [from.0.0, to.0.0]).collect() }
}

fn node(kind: &'static str, name: &str, detail: String) -> Node {
    Node { kind, name: name.into(), detail, ..Node::default() }
}

/// Returns the subnets, routers and links. A subnet stands in for a router that a link implies.
fn network(plan: &Plan) -> Vec<Node> {
    let subnets = plan.subnets.iter().take(SUBNETS_MAX);
    let mut nodes = Vec::from_iter(subnets.zip(0..).map(|(it, id)| Node {
        part: Some(AffectedPart::Subnet(SubnetId(id))),
        ..node("subnet", &it.name, it.prefix.to_string())
    }));
    let mut routers = Vec::new();
    for (router, id) in plan.routers.iter().zip(0..) {
        let subnets = router.attached.iter().map(|it| it.0.index());
        let joins = Vec::from_iter(subnets.filter(|&it| it < SUBNETS_MAX));
        let is_hidden = joins.is_empty() && !router.attached.is_empty();
        if is_hidden || router.implied && joins.len() == 1 {
            routers.push(joins.first().copied());
        } else {
            routers.push(Some(nodes.len()));
            let part = Some(AffectedPart::Carrier(Carrier::Router(RouterId(id))));
            nodes.push(Node { joins, part, ..node("router", &router.name, String::new()) });
        }
    }
    for (link, id) in plan.links.iter().zip(0..) {
        if let [Some(a), Some(b)] = link.ends.map(|end| routers[end.index()]) {
            let detail = Vec::from_iter(describe_medium(&link.medium)).join(", ");
            let part = Some(AffectedPart::Carrier(Carrier::Link(LinkId(id))));
            nodes.push(Node { joins: vec![a, b], part, ..node("link", &link.name, detail) });
        }
    }
    nodes
}

/// Returns the boxes of hosts, by subnet, with the servers first.
fn host_boxes(plan: &Plan, topologies: &[Topology]) -> Vec<Node> {
    let mut roles: SortedMap<u32, Vec<&str>> = SortedMap::new();
    for (host, role) in topologies.iter().flat_map(|it| &it.roles) {
        roles.entry(host.0).or_default().push(role);
    }
    let mut sets: SortedMap<(usize, bool), Vec<HostId>> = SortedMap::new();
    for (id, host) in plan.host_refs().zip(&plan.hosts).take(plan.host_count()) {
        let is_client = !is_server(host) && !roles.contains_key(&id.0);
        sets.entry((host.subnet.index(), is_client)).or_default().push(id);
    }
    let mut nodes = Vec::new();
    for ((subnet, is_client), all) in sets.into_iter().filter(|it| it.0.0 < SUBNETS_MAX) {
        for (name, hosts) in fold(plan, &all, is_client) {
            let (first, own) = (hosts[0], roles.get(&hosts[0].0));
            let own = own.filter(|_| hosts.iter().all(|it| roles.get(&it.0) == own));
            let detail = match (own, hosts.len()) {
                (Some(roles), 1) => {
                    format!("{}, {}", roles.join(", "), plan.system_of(first))
                }
                (Some(roles), _) => roles.join(", "),
                (None, 1) => plan.system_of(first),
                (None, _) => String::new(),
            };
            let name = if hosts.len() == 1 { plan.name_of(first) } else { name };
            let adapters = hosts.iter().flat_map(|it| &plan.hosts[it.index()].interfaces);
            let joins = adapters.map(|it| it.subnet.index());
            let joins = winstorm_base::unique_in_order(
                joins.filter(|&it| it < SUBNETS_MAX && it != subnet),
            );
            let (parent, hosts) = (Some(subnet), ranges(hosts.into_iter()));
            nodes.push(Node { parent, joins, hosts, ..node("hosts", name, detail) });
        }
    }
    nodes
}

/// Divides `hosts` into named boxes, by the finest criterion that gives few enough boxes: the host,
/// its scenario entry, or its name without a number. As a last resort, the smallest boxes are merged.
fn fold<'a>(plan: &'a Plan, hosts: &[HostId], is_client: bool) -> Vec<(&'a str, Vec<HostId>)> {
    let by = |name: &dyn Fn(HostId) -> &'a str| {
        let mut boxes: SortedMap<&str, Vec<HostId>> = SortedMap::new();
        hosts.iter().for_each(|&host| boxes.entry(name(host)).or_default().push(host));
        sorted_by_key(boxes, |it| it.1[0])
    };
    if hosts.len() <= if is_client { UNFOLDED_MAX } else { BOXES_MAX } {
        return by(&|host| plan.name_of(host));
    }
    let entries = by(&|host| &plan.group_of(host).template);
    if entries.len() <= BOXES_MAX {
        return entries;
    }
    let stems =
        by(&|host| plan.name_of(host).trim_end_matches(|c: char| c.is_numeric() || c == '-'));
    let mut boxes = sorted_by_key(stems, |it| std::cmp::Reverse(it.1.len()));
    if boxes.len() > BOXES_MAX {
        let rest = sorted_by_key(boxes.drain(BOXES_MAX - 1..).flat_map(|it| it.1), |it| *it);
        boxes.push((if is_client { "other hosts" } else { "other servers" }, rest));
    }
    boxes
}

fn ranges(hosts: impl Iterator<Item = HostId>) -> Vec<[u32; 2]> {
    let mut ranges: Vec<[u32; 2]> = Vec::new();
    for HostId(host) in hosts {
        let first = ranges.pop_if(|last| last[1] == host).map_or(host, |last| last[0]);
        ranges.push([first, host + 1]);
    }
    ranges
}
