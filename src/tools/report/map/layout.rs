//! Places the boxes of a graph so that connected boxes are close together and no boxes overlap.
//!
//! The method is stress majorization (Gansner, Koren and North, "Graph Drawing by Stress
//! Majorization", 2004). The result is stretched until no boxes overlap. If that takes too much room,
//! as it does for a hub with many spokes, some boxes move outward instead.
//!
//! The code uses only `+ - * /` and square roots, which IEEE 754 defines exactly, so
//! a graph has the same layout on every platform.

use crate::charts::canvas::Point;
use petgraph::graph::UnGraph;
use petgraph::visit::Dfs;
use std::ops::{Add, Mul, RangeInclusive, Sub};

const ITERATIONS: RangeInclusive<usize> = 40..=300;
/// The number of pairs of nodes that all iterations together may visit, within [`ITERATIONS`].
const PAIRS_MAX: usize = 4_000_000;
/// The number of neighbors above which a node is a hub.
const HUB_DEGREE: usize = 8;
/// The multiple of [`AREA`] up to which a graph without a hub keeps its exact shape.
const EXACT_UP_TO: f64 = 4.5;
/// The area that a layout tries to fill, in pixels.
pub(super) const AREA: Vector = Vector::new(960.0, 420.0);
/// The width above which a layout that is nearly a straight line is folded into rows.
const FOLD_FROM: f64 = 1700.0;
/// The ratio of width to height from which a layout counts as nearly a straight line.
const LINE_ASPECT_RATIO: f64 = 5.0;

/// The result of [`layout`]. The origin is the top left corner.
pub(super) struct Layout {
    /// The center of each box.
    pub centers: Vec<Point>,
    pub width: f64,
    pub height: f64,
}

/// Lays out a graph. `sizes` has the size of each box, `edges` each pair of connected boxes once,
/// and `gap` the minimum horizontal or vertical space between two boxes.
pub(super) fn layout(sizes: &[Point], edges: &[[usize; 2]], gap: Point) -> Layout {
    if sizes.is_empty() {
        return Layout { centers: Vec::new(), width: 0.0, height: 0.0 };
    }
    let sizes = Vec::from_iter(sizes.iter().copied().map(Vector::from));
    let gap = Vector::from(gap);
    let order = depth_first(sizes.len(), edges);
    let distances = distances(&sizes, edges);

    let mut places = on_circle(&order);
    // A full mesh stays on the circle, where no box hides the edges of others.
    let is_full_mesh = 2 * edges.len() == sizes.len() * (sizes.len() - 1);
    if is_chain(&order, edges) {
        // Stress majorization would leave a chain slightly bent.
        let first = order[0];
        places[first] = Vector::ZERO;
        for &node in &order[1..] {
            places[node] = Vector::new(distances[first][node], 0.0);
        }
    } else if !is_full_mesh {
        relax(&mut places, &distances);
        turn_level(&mut places);
    }

    // The boxes of a hub, or of a graph in many pieces, have no shape that moving them would spoil.
    let is_shapeless = (!is_full_mesh && has_hub(sizes.len(), edges)) || edges.is_empty();
    let excess_max = if is_shapeless { 1.0 } else { EXACT_UP_TO };
    let unfolded = spread(&places, &sizes, gap, excess_max);
    if unfolded.width <= FOLD_FROM || unfolded.width < unfolded.height * LINE_ASPECT_RATIO {
        return unfolded;
    }
    spread(&in_rows(&order), &sizes, gap, f64::INFINITY)
}

/// Returns whether the edges join each node in `order` to the next, and nothing else.
fn is_chain(order: &[usize], edges: &[[usize; 2]]) -> bool {
    let are_joined = |a, b| edges.contains(&[a, b]) || edges.contains(&[b, a]);
    edges.len() + 1 == order.len() && order.windows(2).all(|pair| are_joined(pair[0], pair[1]))
}

fn has_hub(count: usize, edges: &[[usize; 2]]) -> bool {
    let mut degrees = vec![0; count];
    for &node in edges.iter().flatten() {
        degrees[node] += 1;
    }
    degrees.iter().any(|&degree| degree > HUB_DEGREE)
}

/// Returns all `count` nodes in the order of a depth-first search.
fn depth_first(count: usize, edges: &[[usize; 2]]) -> Vec<usize> {
    let mut graph = UnGraph::<(), ()>::default();
    let nodes = Vec::from_iter((0..count).map(|_| graph.add_node(())));
    for &[a, b] in edges {
        graph.add_edge(nodes[a], nodes[b], ());
    }

    // Start at the ends of chains, so that a chain is visited in one piece.
    let (ends, others): (Vec<_>, Vec<_>) =
        nodes.into_iter().partition(|&node| graph.neighbors(node).count() == 1);
    let mut order = Vec::new();
    let mut walk = Dfs::empty(&graph);
    for start in ends.into_iter().chain(others) {
        walk.move_to(start);
        while let Some(node) = walk.next(&graph) {
            order.push(node.index());
        }
    }
    order
}

/// Returns the positions of the nodes when `order` is folded into the rows of a grid.
fn in_rows(order: &[usize]) -> Vec<Vector> {
    let columns = (order.len() * 3 / 2).isqrt().max(1);
    let mut places = vec![Vector::ZERO; order.len()];
    for (place, &node) in order.iter().enumerate() {
        let (row, column) = (place / columns, place % columns);
        // Every other row runs backward, so that consecutive boxes remain neighbors.
        let column = if row % 2 == 0 { column } else { columns - 1 - column };
        places[node] = Vector::new(column as f64, row as f64);
    }
    places
}

/// Returns starting positions: the nodes in `order`, around a circle.
fn on_circle(order: &[usize]) -> Vec<Vector> {
    let count = order.len() as f64;
    let mut places = vec![Vector::ZERO; order.len()];
    for (place, &node) in order.iter().enumerate() {
        // Walk around a diamond and project it onto the circle, which needs no trigonometry.
        let turn = 4.0 * (place as f64 + 0.1) / count;
        let x = 1.0 - (turn - 2.0).abs();
        let y = (1.0 - x.abs()) * if turn < 2.0 { -1.0 } else { 1.0 };
        let on_diamond = Vector::new(x, y);
        places[node] = on_diamond * (count.sqrt() / on_diamond.length());
    }
    places
}

/// Returns the length of the shortest path between every two nodes. An edge between two boxes of average
/// size has the length 1. Unconnected nodes count as a little farther apart than any connected ones.
fn distances(sizes: &[Vector], edges: &[[usize; 2]]) -> Vec<Vec<f64>> {
    let extent = |node: usize| sizes[node].x + sizes[node].y * AREA.x / AREA.y;
    let count = sizes.len();
    let average = (0..count).map(extent).sum::<f64>() / count as f64;
    let weighted =
        |&[a, b]: &[usize; 2]| (a as u32, b as u32, (extent(a) + extent(b)) / 2.0 / average);
    let graph = UnGraph::<(), f64>::from_edges(edges.iter().map(weighted));

    let mut all = vec![vec![0.0; count]; count];
    let mut longest = 0.0_f64;
    for start in graph.node_indices() {
        for (node, length) in petgraph::algo::dijkstra(&graph, start, None, |edge| *edge.weight()) {
            all[start.index()][node.index()] = length;
            longest = longest.max(length);
        }
    }
    for length in all.iter_mut().flatten() {
        if *length == 0.0 {
            *length = longest + 1.0;
        }
    }
    all
}

/// Moves each node repeatedly to the position that best matches its distances to all others.
fn relax(places: &mut [Vector], distances: &[Vec<f64>]) {
    let affordable = PAIRS_MAX / (places.len() * places.len());
    for _ in 0..affordable.clamp(*ITERATIONS.start(), *ITERATIONS.end()) {
        for (node, wanted) in distances.iter().enumerate() {
            let mut sum = Vector::ZERO;
            let mut weights = 0.0;
            for (other, (&place, distance)) in places.iter().zip(wanted).enumerate() {
                if other == node {
                    continue;
                }
                // Each other node proposes the nearest point at the right distance from itself.
                let away = places[node] - place;
                let proposed = place + away * (distance / away.length().max(1e-9));
                let weight = 1.0 / (distance * distance);
                sum = sum + proposed * weight;
                weights += weight;
            }
            if weights > 0.0 {
                places[node] = Vector::new(sum.x / weights, sum.y / weights);
            }
        }
    }
}

/// Rotates the layout so that its longest extent is horizontal, with the first node on the left.
fn turn_level(places: &mut [Vector]) {
    let mut longest = Vector::new(1e-9, 0.0);
    for &from in places.iter() {
        for &to in places.iter() {
            // Of nearly equal extents, the first is kept.
            if (to - from).length() > longest.length() * 1.001 {
                longest = to - from;
            }
        }
    }

    let cos = longest.x / longest.length();
    let sin = longest.y / longest.length();
    for place in places {
        *place = Vector::new(place.x * cos + place.y * sin, place.y * cos - place.x * sin);
    }
}

/// Converts `places` to pixels so that no boxes overlap. While the result is larger than
/// `excess_max` times the [`AREA`], it is compressed as long as that saves room.
fn spread(places: &[Vector], sizes: &[Vector], gap: Vector, excess_max: f64) -> Layout {
    const COMPRESSION: f64 = 0.8;

    let mut scale = stretch(places, sizes, gap);
    let mut best = at_origin(move_outward(places, scale, sizes, gap), sizes);
    while excess(&best) > excess_max {
        scale = scale * COMPRESSION;
        let compressed = at_origin(move_outward(places, scale, sizes, gap), sizes);
        // A smaller gain is not worth the room around the hub, in which its spokes can be seen.
        if excess(&compressed) > excess(&best) * 0.95 {
            break;
        }
        best = compressed;
    }
    best
}

/// Returns the factor by which `layout` exceeds the [`AREA`].
fn excess(layout: &Layout) -> f64 {
    (layout.width / AREA.x).max(layout.height / AREA.y)
}

/// Returns the horizontal and vertical scale that separates all boxes and best fits the [`AREA`].
fn stretch(places: &[Vector], sizes: &[Vector], gap: Vector) -> Vector {
    // The horizontal scales that are tried form a geometric series.
    const FIRST_SCALE: f64 = 40.0;
    const GROWTH: f64 = 1.03;
    const TRIES_MAX: usize = 240;
    // The limits of the ratio between the two scales.
    const X_PER_Y_MAX: f64 = 2.5;
    const Y_PER_X_MAX: f64 = 1.2;

    let mut needs = separating_scales(places, sizes, gap);
    let mut best = None;
    let mut least_excess = f64::INFINITY;
    let mut x = FIRST_SCALE;
    for _ in 0..TRIES_MAX {
        // The vertical scale must separate the pairs that the horizontal one does not.
        needs.retain(|need| need.x > x);
        let y = needs.iter().fold(x / X_PER_Y_MAX, |y, need| need.y.max(y));
        if y <= x * Y_PER_X_MAX {
            let scale = Vector::new(x, y);
            let centers = places.iter().map(|place| place.scaled(scale)).collect();
            let excess = excess(&at_origin(centers, sizes));
            if best.is_none() || excess < least_excess {
                best = Some(scale);
                least_excess = excess;
            }
        }
        if needs.is_empty() {
            break;
        }
        x *= GROWTH;
    }

    // Only nodes at the same position have no scale of moderate proportions.
    let Some(scale) = best else { return Vector::new(300.0, 150.0) };
    // Use spare room for longer edges.
    scale * (1.0 / least_excess).clamp(1.0, 1.6)
}

/// Returns a horizontal and a vertical scale for each pair of boxes. Either separates the pair.
fn separating_scales(places: &[Vector], sizes: &[Vector], gap: Vector) -> Vec<Vector> {
    let mut scales = Vec::new();
    for node in 0..places.len() {
        for other in 0..node {
            let reach = reach(sizes[node], sizes[other], gap);
            let apart = places[node] - places[other];
            let x = reach.x / apart.x.abs().max(1e-6);
            let y = reach.y / apart.y.abs().max(1e-6);
            scales.push(Vector::new(x, y));
        }
    }
    scales
}

/// Returns the distances along both axes between the centers of two boxes that just keep the `gap`.
fn reach(size: Vector, other: Vector, gap: Vector) -> Vector {
    (size + other) * 0.5 + gap
}

/// Returns the centers of the boxes at `scale`. From the middle of the layout outward, each box that
/// overlaps another moves away from the middle until it is free.
fn move_outward(places: &[Vector], scale: Vector, sizes: &[Vector], gap: Vector) -> Vec<Vector> {
    let count = places.len() as f64;
    let sum = places.iter().fold(Vector::ZERO, |sum, &place| sum + place);
    let middle = Vector::new(sum.x / count, sum.y / count);
    let mut order = Vec::from_iter(0..places.len());
    // The spokes of a hub are almost equally long. Rounding keeps them in order, so that they pack evenly.
    order.sort_by_key(|&node| ((places[node] - middle).length() * 2.0).round() as u64);

    let mut centers = vec![Vector::ZERO; places.len()];
    for (placed, &node) in order.iter().enumerate() {
        let mut own = (places[node] - middle).scaled(scale);
        let distance = own.length();
        let step = if distance > 1e-6 {
            Vector::new(own.x / distance, own.y / distance) * gap.y * 0.5
        } else {
            Vector::new(gap.x / 2.0, 0.0)
        };
        let is_blocked = |own: Vector, other: usize| {
            let apart = own - centers[other];
            let reach = reach(sizes[node], sizes[other], gap);
            // The margin of one pixel absorbs rounding errors.
            apart.x.abs() < reach.x - 1.0 && apart.y.abs() < reach.y - 1.0
        };
        while let Some(&other) = order[..placed].iter().find(|&&other| is_blocked(own, other)) {
            while is_blocked(own, other) {
                own = own + step;
            }
        }
        centers[node] = own;
    }
    centers
}

/// Shifts the boxes so that the top left corner of the layout is the origin.
fn at_origin(centers: Vec<Vector>, sizes: &[Vector]) -> Layout {
    let (mut left, mut right) = (f64::MAX, f64::MIN);
    let (mut top, mut bottom) = (f64::MAX, f64::MIN);
    for (center, size) in centers.iter().zip(sizes) {
        left = left.min(center.x - size.x / 2.0);
        right = right.max(center.x + size.x / 2.0);
        top = top.min(center.y - size.y / 2.0);
        bottom = bottom.max(center.y + size.y / 2.0);
    }
    let centers = centers.into_iter().map(|center| (center.x - left, center.y - top)).collect();
    Layout { centers, width: right - left, height: bottom - top }
}

/// A position, a size, or a scale along each axis.
#[derive(Copy, Clone)]
pub(super) struct Vector {
    x: f64,
    y: f64,
}

impl Vector {
    const ZERO: Vector = Vector::new(0.0, 0.0);

    const fn new(x: f64, y: f64) -> Vector {
        Vector { x, y }
    }

    fn length(self) -> f64 {
        (self.x * self.x + self.y * self.y).sqrt()
    }

    fn scaled(self, scale: Vector) -> Vector {
        Vector::new(self.x * scale.x, self.y * scale.y)
    }
}

impl From<Point> for Vector {
    fn from((x, y): Point) -> Vector {
        Vector { x, y }
    }
}

impl From<Vector> for Point {
    fn from(Vector { x, y }: Vector) -> Point {
        (x, y)
    }
}

impl Add for Vector {
    type Output = Vector;

    fn add(self, other: Vector) -> Vector {
        Vector::new(self.x + other.x, self.y + other.y)
    }
}

impl Sub for Vector {
    type Output = Vector;

    fn sub(self, other: Vector) -> Vector {
        Vector::new(self.x - other.x, self.y - other.y)
    }
}

impl Mul<f64> for Vector {
    type Output = Vector;

    fn mul(self, factor: f64) -> Vector {
        Vector::new(self.x * factor, self.y * factor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lays out equal boxes, checks that none overlap, and returns their centers and the total size.
    fn placed(count: usize, edges: impl Iterator<Item = [usize; 2]>) -> (Vec<Point>, Point) {
        let Layout { centers, width, height } =
            layout(&vec![(120.0, 50.0); count], &Vec::from_iter(edges), (9.0, 9.0));
        let size = (width, height);
        for (i, a) in centers.iter().enumerate() {
            assert!(
                centers[..i].iter().all(|b| (a.0 - b.0).abs() > 120.0 || (a.1 - b.1).abs() > 50.0)
            );
        }
        assert!(size.0 < 3600.0 && size.1 < 1800.0, "{count} boxes take {size:?}");
        (centers, size)
    }

    #[test]
    fn a_hub_is_in_the_middle_a_ring_is_hollow_and_a_chain_is_a_row() {
        let is_central = |at: &Point, size: Point| {
            (at.0 / size.0 - 0.5).abs() < 0.15 && (at.1 / size.1 - 0.5).abs() < 0.15
        };
        let (hub, size) = placed(6, (1..6).map(|i| [0, i]));
        assert!(is_central(&hub[0], size), "{hub:?}");
        let (ring, size) = placed(6, (0..6).map(|i| [i, (i + 1) % 6]));
        assert!(!ring.iter().any(|at| is_central(at, size)) && size.1 > 150.0, "{ring:?}");
        let (chain, size) = placed(6, (1..6).map(|i| [i - 1, i]));
        assert!(chain.is_sorted_by(|a, b| a.0 < b.0) && size.1 < 80.0, "{chain:?}");
    }

    #[test]
    fn a_large_hub_is_compact_and_a_large_ring_stays_hollow() {
        let (hub, size) = placed(201, (1..201).map(|i| [0, i]));
        let from_middle = |at: &Point, size: Point| {
            Vector::new(at.0 / size.0 - 0.5, at.1 / size.1 - 0.5).length()
        };
        assert!(from_middle(&hub[0], size) < 0.1, "{:?} in {size:?}", hub[0]);
        let (ring, size) = placed(30, (0..30).map(|i| [i, (i + 1) % 30]));
        assert!(ring.iter().all(|at| from_middle(at, size) > 0.35), "{ring:?}");
    }

    #[test]
    fn small_large_and_unconnected_graphs_fit_without_overlap() {
        for count in [0, 1, 2, 50] {
            placed(count, (1..count).map(|i| [0, i]));
            placed(count, (1..count).map(|i| [i - 1, i]));
            placed(count, std::iter::empty());
        }
    }
}
