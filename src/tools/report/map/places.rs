//! Gives each node of the map its place.
//!
//! A subnet or a composite is a site: a frame around a grid of its members. The sites, and the nodes that
//! connect several of them, are the boxes that [`layout`] arranges.

use super::layout::{Layout, layout};
use super::nodes::Node;
use crate::charts::canvas::Point;
use serde::Serialize;
use ts_rs::TS;
use winstorm_base::{SortedSet, unique_in_order};

/// The size of a box of hosts, a disk or a group, in pixels. It holds four lines of text.
const BOX: Point = (150.0, 68.0);
/// The size of a router or link that stands between sites.
const CONNECTOR: Point = (104.0, 54.0);
/// The size of the dot that stands for a disk cable, or for one of many links.
const DOT: Point = (16.0, 16.0);
/// The height of the title of a site.
const TITLE: f64 = 26.0;
/// The space around the members of a site.
const PADDING: f64 = 8.0;
/// The minimum space between two boxes. It leaves room for a dot or an arrow.
const GAP: Point = (40.0, 36.0);
/// The largest number of links that are drawn with their names.
const NAMED_LINKS_MAX: usize = 8;
/// The largest number of boxes of hosts that stand outside their subnets.
const FREE_HOSTS_MAX: usize = 24;
/// The number of positions along a line that are tried for its dot.
const DOT_POSITIONS: u32 = 40;
/// The number of dots after which further ones may cover others. This bounds the work for a large mesh.
const SEPARATE_DOTS_MAX: usize = 500;

/// An arrangement of the nodes of a map. Lengths are in pixels at full size.
#[derive(Serialize, TS)]
pub(crate) struct MapLayout {
    pub title: &'static str,
    pub width: f64,
    pub height: f64,
    /// The place of each node, in the order of the nodes, or null if the node is not shown.
    pub places: Vec<Option<Place>>,
    /// The pairs of nodes between which a cable is drawn. Neither is a member of a site.
    pub cables: Vec<[usize; 2]>,
    /// The pairs of boxes from and to which records replicate.
    pub arrows: Vec<[usize; 2]>,
}

/// The rectangle of a node, given by its top left corner and its size.
#[derive(Copy, Clone, PartialEq, Debug, Serialize, TS)]
pub(crate) struct Place {
    pub x: f64,
    pub y: f64,
    pub width: f64,
    pub height: f64,
    pub form: Form,
}

/// The way in which a node is drawn.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, TS)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Form {
    /// A frame with a title, around the members.
    Site,
    /// A box inside the site of its parent. It is hidden when the map is zoomed out.
    Member,
    /// A box outside all sites.
    Free,
    /// A small mark on a cable, without text.
    Dot,
}

impl Place {
    fn around((center_x, center_y): Point, (width, height): Point, form: Form) -> Place {
        let x = (center_x - width / 2.0).round();
        let y = (center_y - height / 2.0).round();
        Place { x, y, width, height, form }
    }

    pub(super) fn center(&self) -> Point {
        (self.x + self.width / 2.0, self.y + self.height / 2.0)
    }

    fn overlaps(&self, other: &Place) -> bool {
        self.x < other.x + other.width
            && other.x < self.x + self.width
            && self.y < other.y + other.height
            && other.y < self.y + self.height
    }
}

/// Returns the layout of the whole network, without arrows.
pub(super) fn network(nodes: &[Node]) -> MapLayout {
    let network = Network { nodes, forms: forms(nodes) };
    let mut members = vec![Vec::new(); nodes.len()];
    for node in (0..nodes.len()).filter(|&node| network.forms[node] == Form::Member) {
        members[network.outermost(node)].push(node);
    }

    let size = |node: usize| match network.forms[node] {
        Form::Site => Some(Grid::of(members[node].len()).size()),
        Form::Free if nodes[node].kind == "hosts" => Some(BOX),
        Form::Free => Some(CONNECTOR),
        Form::Member | Form::Dot => None,
    };
    let sizes = Vec::from_iter((0..nodes.len()).map(size));
    let edges = network.edges();
    let mut map = arrange("Network", &sizes, &edges, &network.forms);
    network.place_dots(&edges, &mut map.places);
    for (site, own) in members.iter().enumerate() {
        for (position, &member) in own.iter().enumerate() {
            let frame = map.places[site].expect("every site has a place");
            map.places[member] = Some(Grid::of(own.len()).cell(&frame, position));
        }
    }

    let cables = (0..nodes.len()).flat_map(|node| network.cables_of(node));
    MapLayout { cables: unique_in_order(cables), ..map }
}

/// Returns a layout of only the boxes between which records `flow`. The map has `count` nodes.
pub(super) fn replication(title: &'static str, count: usize, flows: Vec<[usize; 2]>) -> MapLayout {
    let mut sizes = vec![None; count];
    for &server in flows.iter().flatten() {
        sizes[server] = Some(BOX);
    }
    let map = arrange(title, &sizes, &flows, &vec![Form::Free; count]);
    MapLayout { arrows: flows, ..map }
}

/// The nodes of a map, with the forms that they have in the layout of the whole network.
struct Network<'a> {
    nodes: &'a [Node],
    forms: Vec<Form>,
}

impl Network<'_> {
    /// Returns the site of which `node` is a member, or else `node` itself.
    fn outermost(&self, node: usize) -> usize {
        match self.nodes[node].parent {
            Some(site) if self.forms[node] == Form::Member => site,
            _ => node,
        }
    }

    /// Returns the cables from the node `index`, or from its site, to the nodes that it joins.
    fn cables_of(&self, index: usize) -> Vec<[usize; 2]> {
        let node = &self.nodes[index];
        // A host with a disk cable is connected to its cluster through that cable.
        let is_own_cable = |part: &Node| part.parent == Some(index) && part.kind == "cable";
        if node.is_composite && self.nodes.iter().any(is_own_cable) {
            return Vec::new();
        }
        let own_subnet = if self.forms[index] == Form::Free { node.parent } else { None };
        let ends = node.joins.iter().copied().chain(own_subnet);
        let cables = ends.map(|end| [self.outermost(index), self.outermost(end)]);
        cables.filter(|[from, to]| from != to).collect()
    }

    /// Returns the two boxes between which the dot `node` lies.
    fn ends_of(&self, node: usize) -> [usize; 2] {
        [0, 1].map(|side| self.outermost(self.nodes[node].joins[side]))
    }

    /// Returns the pairs of boxes that should be close together.
    fn edges(&self) -> Vec<[usize; 2]> {
        let mut edges = Vec::new();
        for (index, node) in self.nodes.iter().enumerate() {
            match self.forms[index] {
                Form::Dot => edges.push(self.ends_of(index)),
                _ => edges.extend(self.cables_of(index)),
            }
            // Pulling the networks of a cluster together leaves its nodes between them and its disks.
            if node.is_composite
                && let Some(&host) = node.joins.first()
                && let Some(subnet) = self.nodes[host].parent
            {
                edges.extend(self.nodes[host].joins.iter().map(|&other| [subnet, other]));
            }
        }
        edges
    }

    /// Adds the dots to `places`, which has those of all boxes.
    fn place_dots(&self, edges: &[[usize; 2]], places: &mut [Option<Place>]) {
        let mut obstacles = Vec::from_iter(places.iter().flatten().copied());
        let obstacles_max = obstacles.len() + SEPARATE_DOTS_MAX;
        let mut degrees = vec![0; places.len()];
        for &end in edges.iter().flatten() {
            degrees[end] += 1;
        }
        for node in (0..places.len()).filter(|&node| self.forms[node] == Form::Dot) {
            // A hub has no room around it for the dots of all its links.
            let mut ends = self.ends_of(node);
            ends.sort_by_key(|&end| degrees[end]);
            let is_spoke = degrees[ends[1]] > 2 * degrees[ends[0]];
            let ends = ends.map(|end| places[end].expect("a dot lies between boxes"));
            let dot = place_dot(ends, is_spoke, &obstacles);
            if obstacles.len() < obstacles_max {
                obstacles.push(dot);
            }
            places[node] = Some(dot);
        }
    }
}

/// Returns the form of each node in the layout of the whole network.
fn forms(nodes: &[Node]) -> Vec<Form> {
    // A host on several subnets, or in a cluster, stands between the sites to which it is connected.
    let mut free_hosts = SortedSet::new();
    for (index, node) in nodes.iter().enumerate() {
        if node.is_composite {
            free_hosts.extend(&node.joins);
        } else if node.kind == "hosts" && !node.joins.is_empty() {
            free_hosts.insert(index);
        }
    }
    if free_hosts.len() > FREE_HOSTS_MAX {
        free_hosts.clear();
    }

    let links = nodes.iter().filter(|node| node.kind == "link").count();
    let form = |(index, node): (usize, &Node)| match node.kind {
        "subnet" => Form::Site,
        _ if node.is_composite => Form::Site,
        "cable" => Form::Dot,
        "link" if links > NAMED_LINKS_MAX => Form::Dot,
        _ if node.parent.is_some() && !free_hosts.contains(&index) => Form::Member,
        _ => Form::Free,
    };
    nodes.iter().enumerate().map(form).collect()
}

/// Returns a layout with the places of the nodes that have one of the `sizes`.
fn arrange(
    title: &'static str,
    sizes: &[Option<Point>],
    edges: &[[usize; 2]],
    forms: &[Form],
) -> MapLayout {
    let boxes = Vec::from_iter((0..sizes.len()).filter(|&node| sizes[node].is_some()));
    let mut pairs = SortedSet::new();
    for edge in edges {
        let [a, b] = edge.map(|node| boxes.binary_search(&node).expect("an edge joins boxes"));
        if a != b {
            pairs.insert([a.min(b), a.max(b)]);
        }
    }
    let box_sizes = Vec::from_iter(sizes.iter().flatten().copied());
    let Layout { centers, width, height } = layout(&box_sizes, &Vec::from_iter(pairs), GAP);

    let mut places = vec![None; sizes.len()];
    for ((node, center), size) in boxes.into_iter().zip(centers).zip(box_sizes) {
        places[node] = Some(Place::around(center, size, forms[node]));
    }
    let (width, height) = (width.ceil(), height.ceil());
    MapLayout { title, width, height, places, cables: Vec::new(), arrows: Vec::new() }
}

/// Returns a place on the line between `ends` that none of the `obstacles` covers, if there is one. The
/// place is next to the first end if `is_spoke` is set, and near the middle otherwise.
fn place_dot(ends: [Place; 2], is_spoke: bool, obstacles: &[Place]) -> Place {
    let [(from_x, from_y), (to_x, to_y)] = ends.map(|end| end.center());
    let mut candidates = Vec::new();
    for step in 1..DOT_POSITIONS {
        let share = f64::from(step) / f64::from(DOT_POSITIONS);
        let center = (from_x + (to_x - from_x) * share, from_y + (to_y - from_y) * share);
        let dot = Place::around(center, DOT, Form::Dot);
        if !ends.iter().any(|end| end.overlaps(&dot)) {
            candidates.push(dot);
        }
    }

    let preferred = if is_spoke { 0 } else { candidates.len() / 2 };
    let mut order = Vec::from_iter(0..candidates.len());
    order.sort_by_key(|index| index.abs_diff(preferred));
    let is_free =
        |&index: &usize| !obstacles.iter().any(|other| other.overlaps(&candidates[index]));
    let chosen = order.into_iter().find(is_free).unwrap_or(preferred);
    // There is no candidate if both ends are in one site. The dot then sits on the frame's corner.
    let corner = Place::around((ends[0].x + ends[0].width, ends[0].y), DOT, Form::Dot);
    candidates.get(chosen).copied().unwrap_or(corner)
}

/// The arrangement of the members of a site.
struct Grid {
    columns: usize,
    rows: usize,
}

impl Grid {
    /// Returns a grid for `count` members that is wider than high, as a name is when the map is zoomed out.
    fn of(count: usize) -> Grid {
        let columns = if count <= 3 { count.max(1) } else { (count * 2 - 1).isqrt() };
        Grid { columns, rows: count.div_ceil(columns) }
    }

    /// Returns the size of the whole site. A site without members is as high as a box.
    fn size(&self) -> Point {
        let (box_width, box_height) = BOX;
        let width = PADDING + self.columns as f64 * (box_width + PADDING);
        (width, (TITLE + self.rows as f64 * (box_height + PADDING)).max(box_height))
    }

    fn cell(&self, site: &Place, position: usize) -> Place {
        let (box_width, box_height) = BOX;
        let (row, column) = (position / self.columns, position % self.columns);
        Place {
            x: site.x + PADDING + column as f64 * (box_width + PADDING),
            y: site.y + TITLE + row as f64 * (box_height + PADDING),
            width: box_width,
            height: box_height,
            form: Form::Member,
        }
    }
}
