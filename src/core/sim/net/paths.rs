//! Cheapest paths in a graph whose edges fail and recover.
//!
//! A table for every pair of nodes would grow with the square of the network, and every failure
//! would invalidate it. The graph is therefore cut at its *hubs*, the nodes with many edges, into
//! *regions*, such as one for each branch office. A path leaves its first region at a hub, follows
//! the *backbone* from hub to hub, and enters its last region. Each of the three legs comes from a
//! small table, which is computed when first needed (petgraph's Dijkstra). A change to an edge
//! discards only the tables of its region, and those of the backbone if the region joins two hubs.

use petgraph::algo::dijkstra;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::unionfind::UnionFind;
use petgraph::visit::EdgeRef;
use std::cell::OnceCell;
use std::ops::Add;
use winstorm_base::{SortedMap, SortedSet};

/// The number of edges from which a node is a hub. The value affects only performance.
const HUB_DEGREE: usize = 8;
/// The most hubs that a region borders. A search tries every pair of them.
const BORDERING_MAX: usize = 4;

/// The cost of an edge or a path. Costs are compared by `outage` first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) struct Cost {
    /// Zero for an edge that works. A path has the highest value of its edges.
    pub(super) outage: u32,
    /// The delay, which is at least one for an edge. The delay of a path is the lowest possible
    /// only if its `outage` is zero.
    pub(super) delay: u64,
}

impl Add for Cost {
    type Output = Cost;

    fn add(self, other: Cost) -> Cost {
        Cost { outage: self.outage.max(other.outage), delay: self.delay + other.delay }
    }
}

/// An undirected edge.
#[derive(Copy, Clone, Debug)]
pub(super) struct Edge {
    pub(super) ends: [usize; 2],
    /// The number of the edge at each end. Of equally cheap paths, a node takes the one whose first
    /// edge has the lowest number.
    pub(super) exits: [u32; 2],
    pub(super) cost: Cost,
}

/// The cost of a path, and the number of its first edge at its first node.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) struct Path {
    pub(super) cost: Cost,
    pub(super) exit: u32,
}

impl Path {
    /// The path from a node to itself.
    const EMPTY: Path = Path { cost: Cost { outage: 0, delay: 0 }, exit: 0 };

    /// Returns this path followed by `rest`.
    fn then(self, rest: Path) -> Path {
        if self == Path::EMPTY { rest } else { Path { cost: self.cost + rest.cost, ..self } }
    }
}

/// A graph that finds the cheapest path between two nodes.
#[derive(Clone, Default, Debug)]
pub(super) struct Paths {
    places: Vec<Place>,
    /// Each edge with the index of its region. The ends are indices within that region.
    edges: Vec<(usize, Edge)>,
    regions: Vec<Region>,
    hub_count: usize,
    /// The cheapest path through each region between each two of its hubs, as (first hub, last hub,
    /// path). An exit belongs to one region, so no two regions have the same entry.
    crossings: SortedSet<(usize, usize, Path)>,
    /// The hubs, joined by the cheapest crossings.
    backbone: OnceCell<Tables>,
}

/// The position of a node.
#[derive(Copy, Clone, Debug)]
enum Place {
    Hub(usize),
    Inner { region: usize, index: usize },
}

/// Nodes that are connected without passing a hub, together with the adjacent hubs. An edge between
/// two hubs is a region of its own.
#[derive(Clone, Default, Debug)]
struct Region {
    node_count: usize,
    /// The number of each adjacent hub, with its index in this region.
    hubs: Vec<(usize, usize)>,
    edges: Vec<usize>,
    tables: Tables,
}

/// A fixed graph with the cheapest paths to each destination that has been asked for.
#[derive(Clone, Default, Debug)]
struct Tables {
    /// Every edge is stored in both directions.
    graph: DiGraph<(), Path>,
    /// For each destination, the path from each node.
    toward: Vec<OnceCell<Box<[Option<Path>]>>>,
}

impl Paths {
    /// Creates a graph whose nodes are numbered below `node_count`.
    pub(super) fn new(node_count: usize, edges: &[Edge]) -> Paths {
        let is_hub = find_hubs(node_count, edges);
        let mut paths = Paths::default();
        let mut region_of_root = vec![None; node_count];
        for (node, root) in region_roots(&is_hub, edges).into_iter().enumerate() {
            let place = if is_hub[node] {
                paths.hub_count += 1;
                Place::Hub(paths.hub_count - 1)
            } else {
                let region = *region_of_root[root].get_or_insert_with(|| paths.add_region());
                Place::Inner { region, index: paths.regions[region].add_node() }
            };
            paths.places.push(place);
        }

        let mut hub_indices = SortedMap::new();
        for (number, edge) in edges.iter().enumerate() {
            let places = edge.ends.map(|node| paths.places[node]);
            let id = match places {
                [Place::Inner { region, .. }, _] | [_, Place::Inner { region, .. }] => region,
                [Place::Hub(_), Place::Hub(_)] => paths.add_region(),
            };
            let region = &mut paths.regions[id];
            let ends = places.map(|place| match place {
                Place::Inner { index, .. } => index,
                Place::Hub(hub) => *hub_indices.entry((id, hub)).or_insert_with(|| {
                    region.hubs.push((hub, region.node_count));
                    region.add_node()
                }),
            });
            region.edges.push(number);
            paths.edges.push((id, Edge { ends, ..*edge }));
        }
        (0..paths.regions.len()).for_each(|region| paths.rebuild(region));
        paths
    }

    /// Changes the costs of edges, which are given by their position in the list passed to `new`.
    pub(super) fn set_costs(&mut self, changes: &[(usize, Cost)]) {
        let mut changed = SortedSet::new();
        for &(number, cost) in changes {
            let (region, edge) = &mut self.edges[number];
            edge.cost = cost;
            changed.insert(*region);
        }
        for &region in &changed {
            for crossing in self.regions[region].crossings() {
                self.crossings.remove(&crossing);
                self.backbone.take();
            }
            self.rebuild(region);
        }
    }

    /// Returns the cheapest path between two nodes, or `None` if they are not connected.
    pub(super) fn find(&self, from: usize, to: usize) -> Option<Path> {
        let (from, to) = (self.places[from], self.places[to]);
        let mut best = match (from, to) {
            (Place::Inner { region, index }, Place::Inner { region: other, index: end })
                if region == other =>
            {
                self.regions[region].tables.path(index, end)
            }
            _ => None,
        };
        self.visit_hubs(from, Tables::path, &mut |first_hub, first| {
            self.visit_hubs(to, |tables, to, hub| tables.path(hub, to), &mut |last_hub, last| {
                let backbone = self.backbone.get_or_init(|| self.join_hubs());
                if let Some(middle) = backbone.path(first_hub, last_hub) {
                    let path = first.then(middle).then(last);
                    best = Some(best.map_or(path, |best| best.min(path)));
                }
            });
        });
        best
    }

    /// Returns the number of paths in all tables, which is a measure of the work done to fill them.
    pub(super) fn stored_paths(&self) -> usize {
        let all = self.regions.iter().map(|region| &region.tables).chain(self.backbone.get());
        all.flat_map(|tables| &tables.toward)
            .filter_map(OnceCell::get)
            .map(|table| table.len())
            .sum()
    }

    /// Calls `visit` with each hub at which a path can leave or enter the region of `place`, and
    /// with the result of `leg` for the node and that hub.
    fn visit_hubs(
        &self,
        place: Place,
        leg: fn(&Tables, usize, usize) -> Option<Path>,
        visit: &mut dyn FnMut(usize, Path),
    ) {
        match place {
            Place::Hub(hub) => visit(hub, Path::EMPTY),
            Place::Inner { region, index } => {
                let region = &self.regions[region];
                for &(hub, hub_index) in &region.hubs {
                    if let Some(path) = leg(&region.tables, index, hub_index) {
                        visit(hub, path);
                    }
                }
            }
        }
    }

    fn add_region(&mut self) -> usize {
        self.regions.push(Region::default());
        self.regions.len() - 1
    }

    /// Replaces the tables of a region, and adds its crossings.
    fn rebuild(&mut self, region: usize) {
        let region = &mut self.regions[region];
        region.tables = Tables::new(region.node_count);
        for &number in &region.edges {
            let Edge { ends: [a, b], exits, cost } = self.edges[number].1;
            region.tables.connect(a, b, Path { cost, exit: exits[0] });
            region.tables.connect(b, a, Path { cost, exit: exits[1] });
        }
        for crossing in region.crossings() {
            self.crossings.insert(crossing);
            self.backbone.take();
        }
    }

    fn join_hubs(&self) -> Tables {
        let mut backbone = Tables::new(self.hub_count);
        let mut next = self.crossings.first();
        while let Some(&(from, to, path)) = next {
            backbone.connect(from, to, path);
            // Skip the more expensive crossings between the same hubs.
            next = self.crossings.range((from, to + 1, Path::EMPTY)..).next();
        }
        backbone
    }
}

/// Returns whether each node is a hub.
fn find_hubs(node_count: usize, edges: &[Edge]) -> Vec<bool> {
    let mut degrees = vec![0; node_count];
    edges.iter().flat_map(|edge| edge.ends).for_each(|node| degrees[node] += 1);
    let is_hub = Vec::from_iter(degrees.iter().map(|&degree| degree >= HUB_DEGREE));
    let roots = region_roots(&is_hub, edges);
    let mut bordering = vec![SortedSet::new(); node_count];
    for [inner, hub] in edges.iter().flat_map(|&Edge { ends: [a, b], .. }| [[a, b], [b, a]]) {
        if is_hub[hub] && !is_hub[inner] {
            bordering[roots[inner]].insert(hub);
        }
    }
    // Without its forks, a region falls apart into chains, each of which borders at most two hubs.
    let is_cut = |node: usize| degrees[node] > 2 && bordering[roots[node]].len() > BORDERING_MAX;
    (0..node_count).map(|node| is_hub[node] || is_cut(node)).collect()
}

/// Returns for each node a representative of the nodes that it reaches without passing a hub.
fn region_roots(is_hub: &[bool], edges: &[Edge]) -> Vec<usize> {
    let mut connected = UnionFind::new(is_hub.len());
    for edge in edges.iter().filter(|edge| !is_hub[edge.ends[0]] && !is_hub[edge.ends[1]]) {
        connected.union(edge.ends[0], edge.ends[1]);
    }
    connected.into_labeling()
}

impl Region {
    fn add_node(&mut self) -> usize {
        self.node_count += 1;
        self.node_count - 1
    }

    fn crossings(&self) -> Vec<(usize, usize, Path)> {
        let mut all = Vec::new();
        for &(from, start) in &self.hubs {
            for &(to, end) in self.hubs.iter().filter(|&&(to, _)| to != from) {
                all.extend(self.tables.path(start, end).map(|path| (from, to, path)));
            }
        }
        all
    }
}

impl Tables {
    fn new(node_count: usize) -> Tables {
        let mut graph = DiGraph::with_capacity(node_count, 0);
        for _ in 0..node_count {
            graph.add_node(());
        }
        Tables { graph, toward: vec![OnceCell::new(); node_count] }
    }

    fn connect(&mut self, from: usize, to: usize, step: Path) {
        self.graph.add_edge(NodeIndex::new(from), NodeIndex::new(to), step);
    }

    fn path(&self, from: usize, to: usize) -> Option<Path> {
        self.toward[to].get_or_init(|| self.paths_toward(NodeIndex::new(to)))[from]
    }

    fn paths_toward(&self, to: NodeIndex) -> Box<[Option<Path>]> {
        let costs = dijkstra(&self.graph, to, None, |edge| edge.weight().cost);
        let mut paths = vec![None; self.toward.len()];
        for edge in self.graph.edge_references() {
            if let Some(&cost) = costs.get(&edge.target()) {
                let path = edge.weight().then(Path { cost, exit: 0 });
                let best = paths[edge.source().index()].get_or_insert(path);
                *best = path.min(*best);
            }
        }
        paths[to.index()] = Some(Path::EMPTY);
        paths.into()
    }
}
