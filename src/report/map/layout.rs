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
use std::ops::RangeInclusive;

const ITERATIONS: RangeInclusive<usize> = 40..=300;
/// The number of pairs of nodes that all iterations together may visit, within [`ITERATIONS`].
const PAIRS_MAX: usize = 4_000_000;
/// The number of neighbors above which a node is a hub.
const HUB_DEGREE: usize = 8;
/// The multiple of [`AREA`] up to which a graph without a hub keeps its exact shape.
const EXACT_UP_TO: f64 = 4.5;
/// The area that a layout tries to fill, in pixels.
const AREA: Point = (960.0, 420.0);
/// The width above which a layout that is nearly a straight line is folded into rows.
const FOLD_FROM: f64 = 1700.0;

/// Returns the center of each box and the size of the whole layout, whose top left corner is the
/// origin. `sizes` has the size of each box, `edges` each pair of connected boxes once, and `gap` the
/// minimum horizontal or vertical space between two boxes.
pub(super) fn layout(sizes: &[Point], edges: &[[usize; 2]], gap: Point) -> (Vec<Point>, Point) {
    if sizes.is_empty() {
        return (Vec::new(), (0.0, 0.0));
    }
    let order = depth_first(sizes.len(), edges);
    let (mut places, distances) = (on_circle(&order), distances(sizes, edges));
    // A full mesh stays on the circle, where no box hides the edges of others.
    let is_full_mesh = 2 * edges.len() == sizes.len() * (sizes.len() - 1);
    let from_first = &distances[order[0]];
    let is_edge =
        |pair: &[usize]| edges.contains(&[pair[0], pair[1]]) || edges.contains(&[pair[1], pair[0]]);
    if edges.len() + 1 == sizes.len() && order.windows(2).all(is_edge) {
        // The graph is a chain, which stress majorization would leave slightly bent.
        for &node in &order[1..] {
            places[node] = (from_first[node], 0.0);
        }
        places[order[0]] = (0.0, 0.0);
    } else if !is_full_mesh {
        relax(&mut places, &distances);
        turn_level(&mut places);
    }
    let mut degrees = vec![0; sizes.len()];
    for &node in edges.iter().flatten() {
        degrees[node] += 1;
    }
    // The boxes of a hub, or of a graph in many pieces, have no shape that moving them would spoil.
    let is_shapeless =
        !is_full_mesh && degrees.iter().any(|&degree| degree > HUB_DEGREE) || edges.is_empty();
    let wanted = if is_shapeless { 1.0 } else { EXACT_UP_TO };
    let (centers, size) = spread(&places, sizes, gap, wanted);
    if size.0 <= FOLD_FROM || size.0 < size.1 * 5.0 {
        return (centers, size);
    }
    // Every other row runs backward, so that consecutive boxes remain neighbors.
    let columns = (sizes.len() * 3 / 2).isqrt().max(1);
    for (place, &node) in order.iter().enumerate() {
        let (row, column) = (place / columns, place % columns);
        let column = if row % 2 == 0 { column } else { columns - 1 - column };
        places[node] = (column as f64, row as f64);
    }
    spread(&places, sizes, gap, f64::INFINITY)
}

fn depth_first(count: usize, edges: &[[usize; 2]]) -> Vec<usize> {
    let mut graph = UnGraph::<(), ()>::default();
    let nodes = Vec::from_iter((0..count).map(|_| graph.add_node(())));
    edges.iter().for_each(|&[a, b]| _ = graph.add_edge(nodes[a], nodes[b], ()));
    let (mut order, mut walk) = (Vec::new(), Dfs::empty(&graph));
    // Start at the ends of chains, so that a chain is visited in one piece.
    let (ends, others): (Vec<_>, Vec<_>) =
        nodes.into_iter().partition(|&node| graph.neighbors(node).count() == 1);
    for start in ends.into_iter().chain(others) {
        walk.move_to(start);
        order.extend(std::iter::from_fn(|| walk.next(&graph)).map(|node| node.index()));
    }
    order
}

/// Returns starting positions: the nodes in `order`, around a circle.
fn on_circle(order: &[usize]) -> Vec<Point> {
    let (mut places, count) = (vec![(0.0, 0.0); order.len()], order.len() as f64);
    for (place, &node) in order.iter().enumerate() {
        // Walk around a diamond and project it onto the circle, which needs no trigonometry.
        let turn = 4.0 * (place as f64 + 0.1) / count;
        let x = 1.0 - (turn - 2.0).abs();
        let y = (1.0 - x.abs()) * if turn < 2.0 { -1.0 } else { 1.0 };
        let scale = count.sqrt() / length((x, y));
        places[node] = (x * scale, y * scale);
    }
    places
}

/// Returns the length of the shortest path between every two nodes. An edge between two boxes of average
/// size has the length 1. Unconnected nodes count as a little farther apart than any connected ones.
fn distances(sizes: &[Point], edges: &[[usize; 2]]) -> Vec<Vec<f64>> {
    let extent = |node: usize| sizes[node].0 + sizes[node].1 * AREA.0 / AREA.1;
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
    all.iter_mut()
        .flatten()
        .filter(|length| **length == 0.0)
        .for_each(|length| *length = longest + 1.0);
    all
}

/// Moves each node repeatedly to the position that best matches its distances to all others.
fn relax(places: &mut [Point], distances: &[Vec<f64>]) {
    let affordable = PAIRS_MAX / (places.len() * places.len());
    for _ in 0..affordable.clamp(*ITERATIONS.start(), *ITERATIONS.end()) {
        for (node, wanted) in distances.iter().enumerate() {
            let (own, mut sum, mut weights) = (places[node], (0.0, 0.0), 0.0);
            for (other, (at, wanted)) in places.iter().zip(wanted).enumerate() {
                if other != node {
                    let away = (own.0 - at.0, own.1 - at.1);
                    let (weight, scale) =
                        (1.0 / (wanted * wanted), wanted / length(away).max(1e-9));
                    sum.0 += weight * (at.0 + away.0 * scale);
                    sum.1 += weight * (at.1 + away.1 * scale);
                    weights += weight;
                }
            }
            if weights > 0.0 {
                places[node] = (sum.0 / weights, sum.1 / weights);
            }
        }
    }
}

/// Rotates the layout so that its longest extent is horizontal, with the first node on the left.
fn turn_level(places: &mut [Point]) {
    let pairs = places.iter().flat_map(|a| places.iter().map(move |b| (b.0 - a.0, b.1 - a.1)));
    let longest = pairs.fold((1e-9, 0.0), |a, b| if length(b) > length(a) * 1.001 { b } else { a });
    let (cos, sin) = (longest.0 / length(longest), longest.1 / length(longest));
    places.iter_mut().for_each(|p| *p = (p.0 * cos + p.1 * sin, p.1 * cos - p.0 * sin));
}

/// Converts `places` to pixels so that no boxes overlap, and returns what [`layout`] returns. While the
/// result is larger than `wanted` times the [`AREA`], it is compressed as long as that saves room.
fn spread(places: &[Point], sizes: &[Point], gap: Point, wanted: f64) -> (Vec<Point>, Point) {
    let mut scale = stretch(places, sizes, gap);
    let mut best = at_origin(move_outward(places, scale, sizes, gap), sizes);
    while excess(best.1) > wanted {
        scale = (scale.0 * 0.8, scale.1 * 0.8);
        let compressed = at_origin(move_outward(places, scale, sizes, gap), sizes);
        // A smaller gain is not worth the room around the hub, in which its spokes can be seen.
        if excess(compressed.1) > excess(best.1) * 0.95 {
            break;
        }
        best = compressed;
    }
    best
}

/// Returns the factor by which a layout of this `size` exceeds the [`AREA`].
fn excess(size: Point) -> f64 {
    (size.0 / AREA.0).max(size.1 / AREA.1)
}

/// Returns the horizontal and vertical scale that separates all boxes and best fits the [`AREA`].
fn stretch(places: &[Point], sizes: &[Point], gap: Point) -> Point {
    // For each pair of boxes: the horizontal and the vertical scale, either of which separates them.
    let mut needs = Vec::new();
    for (index, (own, size)) in places.iter().zip(sizes).enumerate() {
        for (other, other_size) in places.iter().zip(sizes).take(index) {
            let reach = reach(*size, *other_size, gap);
            let apart = ((own.0 - other.0).abs().max(1e-6), (own.1 - other.1).abs().max(1e-6));
            needs.push((reach.0 / apart.0, reach.1 / apart.1));
        }
    }
    let excess_at = |scale: Point| {
        let centers = places.iter().map(|place| (place.0 * scale.0, place.1 * scale.1));
        excess(at_origin(centers.collect(), sizes).1)
    };
    let mut best: Option<(Point, f64)> = None;
    for x in std::iter::successors(Some(40.0), |x| Some(x * 1.03)).take(240) {
        needs.retain(|need| need.0 > x);
        let y = needs.iter().fold(x / 2.5, |y, need| need.1.max(y));
        if y <= x * 1.2 && best.is_none_or(|(_, least)| excess_at((x, y)) < least) {
            best = Some(((x, y), excess_at((x, y))));
        }
        if needs.is_empty() {
            break;
        }
    }
    // Only nodes at the same position have no scale of moderate proportions.
    let Some((scale, excess)) = best else { return (300.0, 150.0) };
    // Use spare room for longer edges.
    let spare = (1.0 / excess).clamp(1.0, 1.6);
    (scale.0 * spare, scale.1 * spare)
}

/// Returns the distances along both axes between the centers of two boxes that just keep the `gap`.
fn reach(size: Point, other: Point, gap: Point) -> Point {
    ((size.0 + other.0) / 2.0 + gap.0, (size.1 + other.1) / 2.0 + gap.1)
}

/// Returns the centers of the boxes at `scale`. From the middle of the layout outward, each box that
/// overlaps another moves away from the middle until it is free.
fn move_outward(places: &[Point], scale: Point, sizes: &[Point], gap: Point) -> Vec<Point> {
    let count = places.len() as f64;
    let sum = places.iter().fold((0.0, 0.0), |sum, place| (sum.0 + place.0, sum.1 + place.1));
    let from_middle =
        |node: usize| (places[node].0 - sum.0 / count, places[node].1 - sum.1 / count);
    let mut order = Vec::from_iter(0..places.len());
    // The spokes of a hub are almost equally long. Rounding keeps them in order, so that they pack evenly.
    order.sort_by_key(|&node| (length(from_middle(node)) * 2.0).round() as u64);
    let mut centers = vec![(0.0, 0.0); places.len()];
    for (placed, &node) in order.iter().enumerate() {
        let mut own = (from_middle(node).0 * scale.0, from_middle(node).1 * scale.1);
        let distance = length(own);
        let step = match distance > 1e-6 {
            true => (own.0 / distance * gap.1 / 2.0, own.1 / distance * gap.1 / 2.0),
            false => (gap.0 / 2.0, 0.0),
        };
        let is_blocked = |own: Point, other: usize| {
            let (at, reach) = (centers[other], reach(sizes[node], sizes[other], gap));
            // The margin of one pixel absorbs rounding errors.
            (own.0 - at.0).abs() < reach.0 - 1.0 && (own.1 - at.1).abs() < reach.1 - 1.0
        };
        while let Some(&other) = order[..placed].iter().find(|&&other| is_blocked(own, other)) {
            while is_blocked(own, other) {
                own = (own.0 + step.0, own.1 + step.1);
            }
        }
        centers[node] = own;
    }
    centers
}

/// Shifts the boxes so that the top left corner of the layout is the origin. Also returns its size.
fn at_origin(mut centers: Vec<Point>, sizes: &[Point]) -> (Vec<Point>, Point) {
    let (mut low, mut high) = ((f64::MAX, f64::MAX), (f64::MIN, f64::MIN));
    for (at, size) in centers.iter().zip(sizes) {
        low = (low.0.min(at.0 - size.0 / 2.0), low.1.min(at.1 - size.1 / 2.0));
        high = (high.0.max(at.0 + size.0 / 2.0), high.1.max(at.1 + size.1 / 2.0));
    }
    for at in &mut centers {
        *at = (at.0 - low.0, at.1 - low.1);
    }
    (centers, (high.0 - low.0, high.1 - low.1))
}

fn length((x, y): Point) -> f64 {
    (x * x + y * y).sqrt()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lays out equal boxes, checks that none overlap, and returns their centers and the total size.
    fn placed(count: usize, edges: impl Iterator<Item = [usize; 2]>) -> (Vec<Point>, Point) {
        let (centers, size) =
            layout(&vec![(120.0, 50.0); count], &Vec::from_iter(edges), (9.0, 9.0));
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
        let from_middle =
            |at: &Point, size: Point| length((at.0 / size.0 - 0.5, at.1 / size.1 - 0.5));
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
