//! Gives each node of the map its place.
//!
//! A subnet or a composite is a frame around a grid of its members. The frames, and the nodes that connect
//! several of them, are the boxes that are arranged: first within each site, and then the sites with all
//! else. A small network stands in [`Rows`], and a large one takes the shape that [`layout`] finds.

use super::layout::{Layout, layout};
use super::nodes::Node;
use super::rows::Rows;
use crate::charts::canvas::Point;
use serde::Serialize;
use ts_rs::TS;
use winstorm_base::{SortedMap, SortedSet, unique_in_order};

/// The size of a box of hosts, a disk or a group, in pixels. It holds four lines of text.
const BOX: Point = (150.0, 68.0);
/// The size of a router that stands between frames, unless its name needs more.
const ROUTER: Point = (104.0, 54.0);
/// The size of the label of a link, unless its name needs more.
const LINK: Point = (72.0, 38.0);
/// Generous widths for one character of a name and of a detail. The playground has no font to measure.
const CHARACTER: f64 = 9.5;
const DETAIL_CHARACTER: f64 = 6.5;
/// The number of characters above which a text gets no further room.
const CHARACTERS_MAX: usize = 32;
/// The length of cable that remains visible on each side of the label of a link.
const STUB: f64 = 14.0;
/// The size of the dot that stands for a disk cable, or for one of many links.
const DOT: Point = (16.0, 16.0);
/// The height of the title of a frame or site.
const TITLE: f64 = 26.0;
/// The space around the contents of a frame or site.
const PADDING: f64 = 8.0;
/// The minimum space between two boxes. It leaves room for a dot or an arrow.
const GAP: Point = (40.0, 36.0);
/// The largest number of boxes, sites included, that stand in rows.
const ROWS_BOXES_MAX: usize = 14;
/// The largest number of times that every box tries to find a better place in the rows.
const PASSES_MAX: usize = 4;
/// The largest number of links that are drawn with their names.
const NAMED_LINKS_MAX: usize = 8;
/// The largest number of boxes of hosts that stand outside their subnets for the sake of their cables.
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
    /// The pairs of nodes between which a cable is drawn. Neither is a member of a frame.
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
    /// An area with a title, behind the nodes that stand in a site.
    Site,
    /// A frame with a title, around the members.
    Frame,
    /// A box inside the frame of its parent. It is hidden when the map is zoomed out.
    Member,
    /// A box outside all frames.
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

    /// Returns whether the line between `ends` passes through the place, or grazes it.
    fn is_crossed_by(&self, ends: [Point; 2]) -> bool {
        let (left, top) = (self.x - PADDING, self.y - PADDING);
        let (right, bottom) = (self.x + self.width + PADDING, self.y + self.height + PADDING);
        // A line that begins and ends outside a rectangle cannot enter it without crossing a diagonal.
        intersect(ends, [(left, top), (right, bottom)])
            || intersect(ends, [(right, top), (left, bottom)])
    }
}

/// Returns the layout of the whole network, without arrows. A small network tries to fit into `area`.
pub(super) fn network(nodes: &[Node], area: Point) -> MapLayout {
    let network = Network::new(nodes);
    let mut map = if network.is_small() { network.in_rows(area) } else { network.in_free_shape() };
    network.place_dots(&mut map.places);
    for (frame, members) in network.members.iter().enumerate() {
        for (position, &member) in members.iter().enumerate() {
            let frame = map.places[frame].expect("every frame has a place");
            map.places[member] = Some(Grid::of(members.len()).cell(&frame, position));
        }
    }

    // The labels of parallel links may stick out on any side.
    let (mut left, mut top) = (0.0_f64, 0.0_f64);
    for place in map.places.iter().flatten() {
        (left, top) = (left.min(place.x), top.min(place.y));
    }
    for place in map.places.iter_mut().flatten() {
        (place.x, place.y) = (place.x - left, place.y - top);
        map.width = map.width.max(place.x + place.width);
        map.height = map.height.max(place.y + place.height);
    }

    let cables = (0..nodes.len()).flat_map(|node| network.cables_of(node));
    MapLayout { cables: unique_in_order(cables), ..map }
}

/// Returns a layout of only the boxes between which records `flow`. The map has `count` nodes.
pub(super) fn replication(title: &'static str, count: usize, flows: Vec<[usize; 2]>) -> MapLayout {
    let boxes = Vec::from_iter(SortedSet::from_iter(flows.iter().flatten().copied()));
    let Layout { centers, width, height } =
        layout(&vec![BOX; boxes.len()], &edges_among(&boxes, flows.iter().copied()), GAP);
    let mut places = vec![None; count];
    for (node, center) in boxes.into_iter().zip(centers) {
        places[node] = Some(Place::around(center, BOX, Form::Free));
    }
    let (width, height) = (width.ceil(), height.ceil());
    MapLayout { title, width, height, places, cables: Vec::new(), arrows: flows }
}

/// The nodes of a map, with the forms that they have in the layout of the whole network.
struct Network<'a> {
    nodes: &'a [Node],
    /// The form of each node. A link counts as a dot, even if it gets a label.
    forms: Vec<Form>,
    /// The members of each frame.
    members: Vec<Vec<usize>>,
    /// The contents of each site, and lastly those of the whole map.
    groups: Vec<Group>,
    /// The pairs of boxes between which a cable or link runs.
    lines: Vec<[usize; 2]>,
    /// Further pairs of boxes that should be close together.
    ties: Vec<[usize; 2]>,
    has_link_labels: bool,
}

/// Boxes that are arranged together.
struct Group {
    /// The site around the boxes, or `None` for the whole map.
    site: Option<usize>,
    /// The nodes, in ascending order.
    boxes: Vec<usize>,
    /// The space between boxes that leaves room for the label of any link.
    gap: Point,
    /// The horizontal space that the labels need between two boxes, by their positions in ascending order.
    link_gaps: SortedMap<[usize; 2], f64>,
}

impl<'a> Network<'a> {
    fn new(nodes: &'a [Node]) -> Network<'a> {
        let links = Vec::from_iter((0..nodes.len()).filter(|&node| nodes[node].kind == "link"));
        let mut network = Network {
            nodes,
            forms: forms(nodes),
            members: vec![Vec::new(); nodes.len()],
            groups: Vec::new(),
            lines: Vec::new(),
            ties: Vec::new(),
            has_link_labels: links.len() <= NAMED_LINKS_MAX,
        };
        for index in 0..nodes.len() {
            network.connect(index);
        }
        network.lines = unique_in_order(network.lines.iter().copied());

        let sites = (0..nodes.len()).filter(|&node| nodes[node].kind == "site");
        for site in sites.map(Some).chain([None]) {
            let is_box = |&node: &usize| {
                nodes[node].site == site && !matches!(network.forms[node], Form::Member | Form::Dot)
            };
            let boxes = Vec::from_iter((0..nodes.len()).filter(is_box));
            let (mut gap, mut link_gaps) = (GAP, SortedMap::new());
            for &link in links.iter().filter(|_| network.has_link_labels) {
                let ends = network.ends_of(link).map(|end| network.box_in(site, end));
                if let [pair] = edges_among(&boxes, [ends].into_iter())[..] {
                    let (width, height) = label_size(&nodes[link]);
                    let own = link_gaps.entry(pair).or_insert(GAP.0);
                    *own = own.max(width + 2.0 * STUB);
                    gap = (gap.0.max(*own), height + 2.0 * STUB);
                }
            }
            network.groups.push(Group { site, boxes, gap, link_gaps });
        }
        network
    }

    /// Adds the node `index` to the members of its frame, if it has one, and adds its lines and ties.
    fn connect(&mut self, index: usize) {
        let (node, own) = (&self.nodes[index], self.outermost(index));
        if own != index {
            self.members[own].push(index);
        }
        match self.forms[index] {
            Form::Dot => self.lines.push(self.ends_of(index)),
            _ => self.lines.extend(self.cables_of(index)),
        }
        if node.is_composite {
            for &host in &node.joins {
                self.ties.push([index, self.outermost(host)]);
            }
            // Pulling the networks of a cluster together leaves its nodes between them and its disks.
            if let Some(&host) = node.joins.first()
                && let Some(subnet) = self.nodes[host].parent
            {
                self.ties.extend(self.nodes[host].joins.iter().map(|&other| [subnet, other]));
            }
        }
    }

    fn is_small(&self) -> bool {
        self.has_link_labels
            && self.groups.iter().map(|group| group.boxes.len()).sum::<usize>() <= ROWS_BOXES_MAX
    }

    /// Returns the frame of which `node` is a member, or else `node` itself.
    fn outermost(&self, node: usize) -> usize {
        match self.nodes[node].parent {
            Some(frame) if self.forms[node] == Form::Member => frame,
            _ => node,
        }
    }

    /// Returns the node that stands for the box `node` in the group of `site`. On the whole map, that is the
    /// box's own site, if it has one.
    fn box_in(&self, site: Option<usize>, node: usize) -> usize {
        self.nodes[node].site.filter(|_| site.is_none()).unwrap_or(node)
    }

    /// Returns the size of a box other than a site.
    fn size_of(&self, index: usize) -> Point {
        let node = &self.nodes[index];
        match self.forms[index] {
            Form::Frame => {
                let grid = Grid::of(self.members[index].len()).size();
                // In a large network, room is worth more than the details in a title.
                if self.is_small() { widened(grid, &node.name, &node.details) } else { grid }
            }
            _ if node.kind == "router" => widened(ROUTER, &node.name, &[]),
            _ => BOX,
        }
    }

    /// Returns a layout of only the boxes, whose `sizes` are given by node. `arrange` lays out the boxes of
    /// the group with a given index.
    fn assemble(&self, sizes: &[Point], arrange: &dyn Fn(usize, &[Point]) -> Layout) -> MapLayout {
        let mut sizes = sizes.to_vec();
        let mut places = vec![None; self.nodes.len()];
        let mut whole = (0.0, 0.0);
        for (index, Group { site, boxes, .. }) in self.groups.iter().enumerate() {
            let own = Vec::from_iter(boxes.iter().map(|&node| sizes[node]));
            let Layout { centers, width, height } = arrange(index, &own);
            for (&node, center) in boxes.iter().zip(centers) {
                places[node] = Some(Place::around(center, sizes[node], self.forms[node]));
            }
            whole = (width.ceil(), height.ceil());
            if let Some(site) = *site {
                let size = (whole.0 + 2.0 * PADDING, whole.1 + TITLE + PADDING);
                sizes[site] = widened(size, &format!("site {}", self.nodes[site].name), &[]);
            }
        }
        // So far, the places within a site are relative to its contents.
        for (index, node) in self.nodes.iter().enumerate() {
            if let Some(site) = node.site.and_then(|site| places[site])
                && let Some(place) = &mut places[index]
            {
                place.x += site.x + PADDING;
                place.y += site.y + TITLE;
            }
        }
        let (width, height) = whole;
        MapLayout {
            title: "Network",
            width,
            height,
            places,
            cables: Vec::new(),
            arrows: Vec::new(),
        }
    }

    fn sizes(&self) -> Vec<Point> {
        (0..self.nodes.len()).map(|node| self.size_of(node)).collect()
    }

    fn in_free_shape(&self) -> MapLayout {
        self.assemble(&self.sizes(), &|index, sizes| {
            let Group { site, ref boxes, gap, .. } = self.groups[index];
            let edges = self.lines.iter().chain(&self.ties);
            let edges = edges.map(|ends| ends.map(|end| self.box_in(site, end)));
            layout(sizes, &edges_among(boxes, edges), gap)
        })
    }

    /// Starts with the sites side by side, and moves one box at a time while that lowers the cost.
    fn in_rows(&self, area: Point) -> MapLayout {
        let mut all = Vec::new();
        for group in &self.groups {
            let mut rows = vec![Vec::new(); 3];
            for (item, &node) in group.boxes.iter().enumerate() {
                let row = match self.nodes[node].kind {
                    "subnet" | "router" => 0,
                    "site" | "hosts" | "disk" => 1,
                    _ => 2,
                };
                rows[row].push(item);
            }
            all.push(Rows::new(rows));
        }
        let sizes = self.sizes();
        let assemble = |all: &[Rows]| {
            self.assemble(&sizes, &|index, sizes| {
                let Group { gap: (_, gap_y), link_gaps, .. } = &self.groups[index];
                let gap_x =
                    |[a, b]: [usize; 2]| *link_gaps.get(&[a.min(b), a.max(b)]).unwrap_or(&GAP.0);
                all[index].layout(sizes, &gap_x, *gap_y)
            })
        };

        let mut least = self.cost(&assemble(&all), area);
        for _ in 0..PASSES_MAX {
            let before = least;
            for (index, group) in self.groups.iter().enumerate() {
                for item in 0..group.boxes.len() {
                    for rows in all[index].moves_of(item) {
                        let previous = std::mem::replace(&mut all[index], rows);
                        let cost = self.cost(&assemble(&all), area);
                        if cost < least {
                            least = cost;
                        } else {
                            all[index] = previous;
                        }
                    }
                }
            }
            if least == before {
                break;
            }
        }
        assemble(&all)
    }

    /// Returns how hard a layout of the boxes is to read in `area`, as a length of cable in pixels.
    fn cost(&self, map: &MapLayout, (width, height): Point) -> f64 {
        // The cost of each multiple of the area's width or height that the map needs.
        const EXCESS: f64 = 6000.0;
        // A line that passes behind a box seems to end there.
        const HIDDEN: f64 = 4000.0;
        const CROSSING: f64 = 600.0;
        const TIE_WEIGHT: f64 = 0.3;
        // Sites are easiest to compare side by side.
        const SITE_IN_OTHER_ROW: f64 = 600.0;

        let centers = |ends: [usize; 2]| ends.map(|end| map.places[end].expect("a box").center());
        let mut cost = EXCESS * (map.width / width).max(map.height / height).max(1.0);
        for pair in self.groups.windows(2) {
            if let (Some(site), Some(next)) = (pair[0].site, pair[1].site)
                && let [(_, y), (_, next_y)] = centers([site, next])
                && (y - next_y).abs() > TITLE
            {
                cost += SITE_IN_OTHER_ROW;
            }
        }
        for &ends in &self.ties {
            cost += TIE_WEIGHT * length(centers(ends));
        }
        let lines = Vec::from_iter(self.lines.iter().map(|&ends| centers(ends)));
        for (index, (&line, &[a, b])) in lines.iter().zip(&self.lines).enumerate() {
            cost += length(line);
            let own = [Some(a), Some(b), self.nodes[a].site, self.nodes[b].site];
            for &node in self.groups.iter().flat_map(|group| &group.boxes) {
                if map.places[node].expect("a box").is_crossed_by(line)
                    && !own.contains(&Some(node))
                {
                    cost += HIDDEN;
                }
            }
            cost += CROSSING
                * lines[..index].iter().filter(|&&other| intersect(line, other)).count() as f64;
        }
        cost
    }

    /// Returns the cables from the node `index`, or from its frame, to the nodes that it joins.
    fn cables_of(&self, index: usize) -> Vec<[usize; 2]> {
        let node = &self.nodes[index];
        // A host with a disk cable is connected to its cluster through that cable. Between sites, any other
        // line to a cluster would be mistaken for a link.
        let replaces_line = |other: &Node| {
            other.kind == "site" || (other.parent == Some(index) && other.kind == "cable")
        };
        if node.is_composite && self.nodes.iter().any(replaces_line) {
            return Vec::new();
        }
        let own_frame = if self.forms[index] == Form::Free { node.parent } else { None };
        let ends = node.joins.iter().copied().chain(own_frame);
        let cables = ends.map(|end| [self.outermost(index), self.outermost(end)]);
        cables.filter(|[from, to]| from != to).collect()
    }

    /// Returns the two boxes between which the dot `node` lies.
    fn ends_of(&self, node: usize) -> [usize; 2] {
        [0, 1].map(|side| self.outermost(self.nodes[node].joins[side]))
    }

    /// Adds the dots and the labels of links to `places`, which has those of all boxes.
    fn place_dots(&self, places: &mut [Option<Place>]) {
        let mut obstacles = Vec::from_iter(places.iter().flatten().copied());
        let obstacles_max = obstacles.len() + SEPARATE_DOTS_MAX;
        let mut degrees = vec![0; places.len()];
        for &end in self.lines.iter().flatten() {
            degrees[end] += 1;
        }
        let mut dots_between: SortedMap<[usize; 2], u32> = SortedMap::new();
        let mut dots =
            Vec::from_iter((0..places.len()).filter(|&node| self.forms[node] == Form::Dot));
        if self.has_link_labels {
            // A short link has the fewest places for its label, and so chooses first.
            let center = |end: usize| places[end].expect("a dot lies between boxes").center();
            dots.sort_by_key(|&node| length(self.ends_of(node).map(center)) as u64);
        }
        for node in dots {
            // A hub has no room around it for the dots of all its links.
            let mut ends = self.ends_of(node);
            ends.sort_by_key(|&end| (degrees[end], end));
            let is_spoke = degrees[ends[1]] > 2 * degrees[ends[0]] && !self.is_small();
            let count = dots_between.entry(ends).or_default();
            // Parallel links take turns on the two sides of the first, or they would seem to be in series.
            let lane =
                f64::from(count.div_ceil(2)) * if count.is_multiple_of(2) { -1.0 } else { 1.0 };
            *count += 1;

            // A link between two sites lies outside both.
            let [site, other_site] = ends.map(|end| self.nodes[end].site);
            let own_site = site.filter(|_| site == other_site).and_then(|site| places[site]);
            let is_free = |place: &Place| {
                !obstacles.iter().any(|other| other.overlaps(place) && Some(*other) != own_site)
            };
            let boxes = ends.map(|end| places[end].expect("a dot lies between boxes"));
            let mut labels = Vec::new();
            if self.has_link_labels && self.nodes[node].kind == "link" {
                labels = along_line(boxes, lane, label_size(&self.nodes[node]), Form::Free);
                labels.retain(is_free);
                // A label on a crossing would seem to belong to both lines.
                let mut clear = labels.clone();
                for line in
                    self.lines.iter().filter(|line| !line.iter().all(|end| ends.contains(end)))
                {
                    let line = line.map(|end| places[end].expect("a line joins boxes").center());
                    clear.retain(|label| !label.is_crossed_by(line));
                }
                if !clear.is_empty() {
                    labels = clear;
                }
            }
            let label = labels.get(labels.len() / 2).copied();
            let dot = label.unwrap_or_else(|| place_dot(boxes, is_spoke, lane, is_free));
            if obstacles.len() < obstacles_max {
                obstacles.push(dot);
            }
            places[node] = Some(dot);
        }
    }
}

/// Returns the form of each node in the layout of the whole network.
fn forms(nodes: &[Node]) -> Vec<Form> {
    // A host on several subnets, or with a disk cable, stands between the frames to which it is connected.
    let mut free_hosts = SortedSet::new();
    for (index, node) in nodes.iter().enumerate() {
        if node.kind == "cable" {
            free_hosts.insert(node.joins[0]);
        } else if node.kind == "hosts" && !node.joins.is_empty() {
            free_hosts.insert(index);
        }
    }
    if free_hosts.len() > FREE_HOSTS_MAX {
        free_hosts.clear();
    }

    let form = |(index, node): (usize, &Node)| match (node.kind, node.parent) {
        ("site", _) => Form::Site,
        ("subnet", _) => Form::Frame,
        _ if node.is_composite => Form::Frame,
        ("cable" | "link", _) => Form::Dot,
        // A node leaves a frame that does not stand in its site, such as that of a stretched subnet.
        (_, Some(parent)) if nodes[parent].site == node.site && !free_hosts.contains(&index) => {
            Form::Member
        }
        _ => Form::Free,
    };
    nodes.iter().enumerate().map(form).collect()
}

/// Returns `size`, widened as far as is needed to hold `name` followed by `details`.
fn widened((width, height): Point, name: &str, details: &[String]) -> Point {
    let count = |text: &str| text.chars().count().min(CHARACTERS_MAX) as f64;
    let text = count(name) * CHARACTER + count(&details.join(", ")) * DETAIL_CHARACTER;
    (width.max((text + 3.0 * PADDING).ceil()), height)
}

/// Returns the size of the label of `link`, which has its name above its details.
fn label_size(link: &Node) -> Point {
    widened(widened(LINK, &link.name, &[]), "", &link.details)
}

/// Returns each of `edges` that joins two of `boxes` once, as a pair of positions in that sorted list.
fn edges_among(boxes: &[usize], edges: impl Iterator<Item = [usize; 2]>) -> Vec<[usize; 2]> {
    let mut pairs = SortedSet::new();
    for edge in edges {
        if let [Ok(a), Ok(b)] = edge.map(|node| boxes.binary_search(&node))
            && a != b
        {
            pairs.insert([a.min(b), a.max(b)]);
        }
    }
    pairs.into_iter().collect()
}

fn length([(x, y), (to_x, to_y)]: [Point; 2]) -> f64 {
    ((to_x - x) * (to_x - x) + (to_y - y) * (to_y - y)).sqrt()
}

/// Returns whether two lines cross at a point that is the end of neither.
fn intersect(one: [Point; 2], other: [Point; 2]) -> bool {
    let separates = |[(x, y), (to_x, to_y)]: [Point; 2], [a, b]: [Point; 2]| {
        let side = |(at_x, at_y): Point| (to_x - x) * (at_y - y) - (to_y - y) * (at_x - x);
        side(a) * side(b) < 0.0
    };
    separates(one, other) && separates(other, one)
}

/// Returns places of `size` along the line between `ends` that overlap neither end. They lie beside the line
/// by `lane` times their own size.
fn along_line(ends: [Place; 2], lane: f64, size: Point, form: Form) -> Vec<Place> {
    let [(from_x, from_y), (to_x, to_y)] = ends.map(|end| end.center());
    let (aside_x, aside_y) = if (to_x - from_x).abs() > (to_y - from_y).abs() {
        (0.0, lane * (size.1 + PADDING))
    } else {
        (lane * (size.0 + PADDING), 0.0)
    };
    let mut candidates = Vec::new();
    for step in 1..DOT_POSITIONS {
        let share = f64::from(step) / f64::from(DOT_POSITIONS);
        let (x, y) = (from_x + (to_x - from_x) * share, from_y + (to_y - from_y) * share);
        let dot = Place::around((x + aside_x, y + aside_y), size, form);
        if !ends.iter().any(|end| end.overlaps(&dot)) {
            candidates.push(dot);
        }
    }
    candidates
}

/// Returns a place for a dot between `ends` that `is_free`, if there is one. The place is next to the first
/// end if `is_spoke` is set, and near the middle otherwise.
fn place_dot(
    ends: [Place; 2],
    is_spoke: bool,
    lane: f64,
    is_free: impl Fn(&Place) -> bool,
) -> Place {
    let candidates = along_line(ends, lane, DOT, Form::Dot);
    let preferred = if is_spoke { 0 } else { candidates.len() / 2 };
    let mut order = Vec::from_iter(0..candidates.len());
    order.sort_by_key(|index| index.abs_diff(preferred));
    let chosen = order.into_iter().find(|&index| is_free(&candidates[index])).unwrap_or(preferred);
    // There is no candidate if both ends are in one frame. The dot then sits on the frame's corner.
    let corner = Place::around((ends[0].x + ends[0].width, ends[0].y), DOT, Form::Dot);
    candidates.get(chosen).copied().unwrap_or(corner)
}

/// The arrangement of the members of a frame.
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

    /// Returns the size of the whole frame. A frame without members is as high as a box.
    fn size(&self) -> Point {
        let (box_width, box_height) = BOX;
        let width = PADDING + self.columns as f64 * (box_width + PADDING);
        (width, (TITLE + self.rows as f64 * (box_height + PADDING)).max(box_height))
    }

    fn cell(&self, frame: &Place, position: usize) -> Place {
        let (box_width, box_height) = BOX;
        let (row, column) = (position / self.columns, position % self.columns);
        Place {
            x: frame.x + PADDING + column as f64 * (box_width + PADDING),
            y: frame.y + TITLE + row as f64 * (box_height + PADDING),
            width: box_width,
            height: box_height,
            form: Form::Member,
        }
    }
}
