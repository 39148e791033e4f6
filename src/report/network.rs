//! Draws the network diagrams: one of the subnets, routers, links and hosts, and one of the
//! replication partners of each protocol that has any.
//!
//! Replication has its own diagram because its shape is independent of the network's: a ring of
//! servers is often built on a star of links.

use super::canvas::{Anchor, Colour, Shape, text_width};
use super::chart::{Chart, Placement, SIZE};
use super::draw::{AXIS, INK, MARGIN, PALETTE, PAPER, SOFT, TEXT, shorten, text};
use super::format::{duration, grouped, number, pluralize};
use super::layout::{Point, layout, length};
use plotters::style::RGBColor;
use winstorm_base::{SortedMap, SortedSet, sort_by_key};
use winstorm_scenario::metrics::Topology;
use winstorm_scenario::{HostPlan, Plan};
use winstorm_sim::HostId;
use winstorm_sim::net::MediumConfig;

/// The maximum number of subnets, of routers and of servers in a diagram.
const BOXES_MAX: usize = 64;
/// The maximum number of links in a diagram.
const LINKS_MAX: usize = 96;
/// The maximum number of hosts with several adapters that get their own box.
const MULTIHOMED_MAX: usize = 8;
/// The largest number of subnets or servers for which a diagram shows all details.
const DETAILED_MAX: usize = 10;
const LINE: f64 = 20.0;
const PADDING: f64 = 10.0;
/// The height reserved for the title and the legend.
const TOP: f64 = 112.0;
const SERVER_INK: Colour = RGBColor(0x0B, 0x6B, 0x4F);
const FLOW: Colour = PALETTE[1];

/// The kind of a box, as its name in the legend, its fill color and its border color.
type Style = (&'static str, Colour, Colour);
const SUBNET: Style = ("subnet", RGBColor(0xEA, 0xF2, 0xFB), PALETTE[0]);
const ROUTER: Style = ("router", RGBColor(0xE3, 0xE6, 0xEA), SOFT);
const LINK: Style = ("link: one-way delay, bandwidth", RGBColor(0xFF, 0xF8, 0xE6), PALETTE[4]);
const SERVER: Style = ("server", RGBColor(0xE2, 0xF4, 0xEC), SERVER_INK);
const MULTIHOMED: Style = ("host on several subnets", SERVER.1, SERVER.2);

/// A line of text in a box, with its color.
type Label = (String, Colour);

#[derive(Default)]
struct Graph {
    boxes: Vec<(Style, Vec<Label>)>,
    edges: Vec<[usize; 2]>,
    /// Whether the edges are arrows from their first box to their second.
    is_directed: bool,
}

/// Returns the network diagram, followed by the replication diagrams.
pub(super) fn diagrams(plan: &Plan, subtitle: &str) -> Vec<Chart> {
    let topologies = Vec::from_iter(plan.plugins.iter().map(|it| (it.reporting.topology)(plan)));
    let counts = [(plan.host_count(), "host"), (plan.subnets.len(), "subnet")];
    let [hosts, subnets] = counts.map(|(count, what)| pluralize(count as u64, what));
    let is_cut = plan.subnets.len() > BOXES_MAX
        || plan.links.len() > LINKS_MAX
        || plan.routers.iter().filter(|router| !router.implied).count() > BOXES_MAX;
    let note = |is_cut| if is_cut { " (only a part is shown)" } else { "" };
    let title = format!("Network: {hosts} on {subnets}{}", note(is_cut));
    let mut all = Vec::from_iter(network(plan, &topologies).chart("network", title, subtitle));
    for topology in &topologies {
        let (graph, is_cut) = replication(plan, topology);
        all.extend(graph.chart(
            "replication",
            format!("{}{}", topology.title, note(is_cut)),
            subtitle,
        ));
    }
    all
}

fn network(plan: &Plan, topologies: &[Topology]) -> Graph {
    let mut roles: SortedMap<u32, Vec<&str>> = SortedMap::new();
    for (host, role) in topologies.iter().flat_map(|topology| &topology.roles) {
        roles.entry(host.0).or_default().push(role);
    }
    let is_detailed = plan.subnets.len() <= DETAILED_MAX;
    let mut graph = Graph::default();
    let shown = plan.subnets.len().min(BOXES_MAX);
    for subnet in &plan.subnets[..shown] {
        graph.add(SUBNET, vec![(subnet.name.clone(), INK), (subnet.prefix.to_string(), SOFT)]);
    }
    // The entries of each subnet, as (is not a server, label, number of hosts).
    let mut entries: Vec<Vec<(bool, String, u64)>> = vec![Vec::new(); shown];
    for (first, hosts) in plan.by_group().filter(|(_, hosts)| !hosts[0].computer.is_empty()) {
        // The first host and the number of hosts of this group on each subnet.
        let mut on: SortedMap<usize, (u32, u64)> = SortedMap::new();
        for (id, host) in (first.0..).zip(hosts) {
            if !host.interfaces.is_empty() && graph.boxes.len() < shown + MULTIHOMED_MAX {
                let roles =
                    roles.get(&id).into_iter().flatten().map(|it| (it.to_string(), SERVER_INK));
                let own = graph
                    .add(MULTIHOMED, [(host.name.clone(), INK)].into_iter().chain(roles).collect());
                graph.edges.extend(subnets_of(host, shown).map(|subnet| [own, subnet]));
            } else {
                subnets_of(host, shown)
                    .for_each(|subnet| on.entry(subnet).or_insert((id, 0)).1 += 1);
            }
        }
        for (subnet, (id, count)) in on {
            let name =
                if count == 1 { plan.name_of(HostId(id)) } else { &plan.group_of(first).name };
            let size = (count > 1).then(|| pluralize(count, "host"));
            let facts = roles.get(&id).map(|roles| roles.join(", "));
            let label = match Vec::from_iter(size.into_iter().chain(facts)).join(", ") {
                facts if facts.is_empty() => name.to_string(),
                facts => format!("{name}: {facts}"),
            };
            entries[subnet].push((!roles.contains_key(&id), label, count));
        }
    }
    for ((_, labels), mut entries) in graph.boxes.iter_mut().zip(entries) {
        sort_by_key(&mut entries, |entry| entry.0);
        let servers = entries.iter().filter(|entry| !entry.0).count();
        let listed = if is_detailed { 24 / shown.max(3) + 1 } else { servers.min(2) };
        let rest: u64 = entries.iter().skip(listed).map(|entry| entry.2).sum();
        let entries = entries.into_iter().take(listed);
        labels
            .extend(entries.map(|(plain, label, _)| (label, if plain { INK } else { SERVER_INK })));
        let noun = if listed > 0 { "other host" } else { "host" };
        labels.extend((rest > 0).then(|| (pluralize(rest, noun), INK)));
    }
    add_routers_and_links(&mut graph, plan, shown);
    graph
}

/// Returns the indexes below `shown` of the subnets that `host` is attached to.
fn subnets_of(host: &HostPlan, shown: usize) -> impl Iterator<Item = usize> {
    host.adapters().map(|adapter| adapter.0.index()).filter(move |&subnet| subnet < shown)
}

/// Adds the routers and links between the first `shown` subnets. A router that exists only because
/// a link implies it shares the box of its subnet.
fn add_routers_and_links(graph: &mut Graph, plan: &Plan, shown: usize) {
    let (mut boxes, boxes_max) = (Vec::new(), graph.boxes.len() + BOXES_MAX);
    for router in &plan.routers {
        let subnets = router.attached.iter().map(|(subnet, _)| subnet.index());
        let on = Vec::from_iter(subnets.filter(|&subnet| subnet < shown));
        let is_hidden = on.is_empty() && !router.attached.is_empty();
        boxes.push(match router.implied {
            true if router.attached.len() == 1 => on.first().copied(),
            _ if is_hidden || graph.boxes.len() >= boxes_max => None,
            _ => {
                let own = graph.add(ROUTER, vec![(router.name.clone(), INK)]);
                graph.edges.extend(on.into_iter().map(|subnet| [own, subnet]));
                Some(own)
            }
        });
    }
    for link in plan.links.iter().take(LINKS_MAX) {
        if let [Some(a), Some(b)] = link.ends.map(|end| boxes[end.index()]) {
            let name = (shown <= DETAILED_MAX).then(|| (link.name.clone(), INK));
            let facts = describe_medium(&link.medium).map(|fact| (fact, SOFT));
            let own = graph.add(LINK, name.into_iter().chain(facts).collect());
            graph.edges.extend([[a, own], [own, b]]);
        }
    }
}

/// Returns the delay of a link and, if it is limited, the bandwidth.
pub(super) fn describe_medium(medium: &MediumConfig) -> impl Iterator<Item = String> {
    let [low, high] = [medium.delay.0, medium.delay.1].map(|it| duration(it.as_secs_f64()));
    let unit = high.rsplit_once(' ').map_or(String::new(), |(_, unit)| format!(" {unit}"));
    let delay = match low == high {
        true => low,
        false => format!("{}–{high}", low.strip_suffix(&unit).unwrap_or(&low)),
    };
    let bandwidth = medium.bandwidth_bits_per_s.map(|bits| {
        let units = [(1e9, "Gbit/s"), (1e6, "Mbit/s"), (1e3, "kbit/s")];
        match units.into_iter().find(|(size, _)| bits as f64 >= *size) {
            Some((size, unit)) => format!("{} {unit}", number(bits as f64 / size)),
            None => format!("{} bit/s", grouped(bits)),
        }
    });
    [delay].into_iter().chain(bandwidth)
}

/// Returns the graph of replication partners, and whether it omits any.
fn replication(plan: &Plan, topology: &Topology) -> (Graph, bool) {
    let servers = SortedSet::from_iter(topology.flows.iter().flatten());
    let shown = Vec::from_iter(servers.iter().copied().take(BOXES_MAX));
    let mut graph = Graph { is_directed: true, ..Graph::default() };
    for (host, name) in &shown {
        let subnet = &plan.subnets[plan.hosts[host.0 as usize].subnet.index()].name;
        let place = (shown.len() <= DETAILED_MAX).then(|| (format!("on {subnet}"), SOFT));
        graph.add(SERVER, [(name.clone(), INK)].into_iter().chain(place).collect());
    }
    for flow in &topology.flows {
        if let [Ok(from), Ok(to)] = flow.each_ref().map(|server| shown.binary_search(&server)) {
            graph.edges.extend((from != to).then_some([from, to]));
        }
    }
    (graph, servers.len() > shown.len())
}

impl Graph {
    fn add(&mut self, style: Style, labels: Vec<Label>) -> usize {
        let short = |(label, ink): Label| (shorten(&label, TEXT, 330.0), ink);
        self.boxes.push((style, labels.into_iter().map(short).collect()));
        self.boxes.len() - 1
    }

    /// Lays out and draws the graph. Returns `None` if it is empty.
    fn chart(&self, name: &str, title: String, subtitle: &str) -> Option<Chart> {
        self.boxes.first()?;
        let sizes = Vec::from_iter(self.boxes.iter().map(|(_, labels)| {
            let widest = labels.iter().map(|it| text_width(&it.0, TEXT)).fold(0.0, f64::max);
            (widest + 2.0 * PADDING, labels.len() as f64 * LINE + PADDING)
        }));
        let gap = if self.is_directed { (48.0, 44.0) } else { (22.0, 16.0) };
        let (centers, size) = layout(&sizes, &self.edges, gap);
        let width = (size.0 + 2.0 * MARGIN).max(f64::from(SIZE.0)).ceil();
        let centers =
            Vec::from_iter(centers.iter().map(|at| (at.0 + (width - size.0) / 2.0, at.1 + TOP)));
        let mut out = Vec::new();
        self.legend(&mut out);
        for &[a, b] in &self.edges {
            if self.is_directed {
                let border =
                    |own: usize, other: usize| exit(centers[own], sizes[own], centers[other]);
                arrow(&mut out, border(a, b), border(b, a));
            } else {
                out.push(segment(centers[a], centers[b], 2.5, AXIS));
            }
        }
        for (((style, labels), at), size) in self.boxes.iter().zip(centers).zip(sizes) {
            frame(&mut out, at, size, *style);
            for (row, (label, ink)) in labels.iter().enumerate() {
                let y = at.1 + (row as f64 - (labels.len() - 1) as f64 / 2.0) * LINE;
                text(&mut out, (at.0, y), label, TEXT, Anchor::Middle, *ink);
            }
        }
        let size = (width as u32, (TOP + size.1 + MARGIN) as u32);
        Some(Chart::drawing(name, [title, subtitle.into()], Placement::Network, out, size))
    }

    fn legend(&self, out: &mut Vec<Shape>) {
        let (mut x, y) = (MARGIN, 84.0);
        for style in [SUBNET, ROUTER, LINK, SERVER, MULTIHOMED] {
            if self.boxes.iter().any(|(own, _)| own.0 == style.0) {
                frame(out, (x + 11.0, y), (22.0, 14.0), style);
                text(out, (x + 30.0, y), style.0, TEXT, Anchor::Start, INK);
                x += 56.0 + text_width(style.0, TEXT);
            }
        }
        if self.is_directed {
            arrow(out, (x, y), (x + 40.0, y));
            text(
                out,
                (x + 48.0, y),
                "direction in which records replicate",
                TEXT,
                Anchor::Start,
                INK,
            );
        }
    }
}

fn frame(out: &mut Vec<Shape>, at: Point, size: Point, (_, fill, border): Style) {
    for (inset, colour) in [(-2.0, PAPER), (0.0, border), (1.5, fill)] {
        let (x, y) = (size.0 / 2.0 - inset, size.1 / 2.0 - inset);
        out.push(Shape::Rect {
            from: (at.0 - x, at.1 - y),
            to: (at.0 + x, at.1 + y),
            colour,
            alpha: 1.0,
        });
    }
}

/// Returns the point just outside the box at `center` on the line toward `target`.
fn exit(center: Point, size: Point, target: Point) -> Point {
    let (x, y) = (target.0 - center.0, target.1 - center.1);
    let part = ((size.0 / 2.0 + 4.0) / x.abs()).min((size.1 / 2.0 + 4.0) / y.abs());
    (center.0 + x * part, center.1 + y * part)
}

/// Returns a function that gives the point `back` pixels before `to` and `aside` pixels beside the
/// line from `from` to `to`.
fn along(from: Point, to: Point) -> impl Fn(f64, f64) -> Point {
    let whole = length((to.0 - from.0, to.1 - from.1)).max(1e-9);
    let (x, y) = ((to.0 - from.0) / whole, (to.1 - from.1) / whole);
    move |back, aside| (to.0 - x * back - y * aside, to.1 - y * back + x * aside)
}

/// Returns a straight line in any direction.
pub(super) fn segment(from: Point, to: Point, width: f64, colour: Colour) -> Shape {
    let (end, start, half) = (along(from, to), along(to, from), width / 2.0);
    let points = vec![end(0.0, half), end(0.0, -half), start(0.0, half), start(0.0, -half)];
    Shape::Polygon { points, colour, alpha: 1.0 }
}

fn arrow(out: &mut Vec<Shape>, from: Point, to: Point) {
    let (end, start) = (along(from, to), along(to, from));
    out.push(segment(start(6.0, 0.0), end(10.0, 0.0), 3.0, FLOW));
    out.push(Shape::Polygon {
        points: vec![to, end(15.0, 7.0), end(15.0, -7.0)],
        colour: FLOW,
        alpha: 1.0,
    });
}
