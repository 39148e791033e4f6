//! Places the boxes of a graph so that connected boxes are close together and no boxes overlap.
//!
//! The method is stress majorization (Gansner, Koren and North, "Graph Drawing by Stress
//! Majorization", 2004). It uses only `+ - * /` and square roots, which IEEE 754 defines exactly, so
//! a graph has the same layout on every platform.

use petgraph::graph::UnGraph;
use petgraph::visit::Dfs;

/// A position or a size, in pixels.
pub(super) type Point = (f64, f64);

const ITERATIONS: usize = 300;
/// The area that a layout tries to fill, in pixels.
const AREA: Point = (1120.0, 520.0);
/// The width above which a layout that is nearly a straight line is folded into rows.
const FOLD_FROM: f64 = 1700.0;

/// Returns the center of each box and the size of the whole layout, whose top left corner is the
/// origin. `sizes` has the size of each box, `edges` the pairs of connected boxes, and `gap` the
/// minimum horizontal or vertical space between two boxes.
pub(super) fn layout(sizes: &[Point], edges: &[[usize; 2]], gap: Point) -> (Vec<Point>, Point) {
    let order = depth_first(sizes.len(), edges);
    let (mut places, distances) = (on_circle(&order), distances(sizes.len(), edges));
    let from_first = order.first().map_or(&[][..], |&first| &distances[first]);
    if order.iter().enumerate().skip(1).all(|(place, &node)| from_first[node] == place as f64) {
        // The graph is a chain, which stress majorization would leave slightly bent.
        order.iter().enumerate().for_each(|(place, &node)| places[node] = (place as f64, 0.0));
    } else {
        relax(&mut places, &distances);
        turn_level(&mut places);
    }
    let (centers, size) = spread(&places, sizes, gap);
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
    spread(&places, sizes, gap)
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

/// Returns the number of edges between every two nodes. Unconnected nodes count as a little farther
/// apart than any connected ones.
fn distances(count: usize, edges: &[[usize; 2]]) -> Vec<Vec<f64>> {
    let graph = UnGraph::<(), ()>::from_edges(edges.iter().map(|&[a, b]| (a as u32, b as u32)));
    let mut all = vec![vec![0.0; count]; count];
    let mut longest = 0.0_f64;
    for start in graph.node_indices() {
        for (node, hops) in petgraph::algo::dijkstra(&graph, start, None, |_| 1_u32) {
            all[start.index()][node.index()] = f64::from(hops);
            longest = longest.max(f64::from(hops));
        }
    }
    all.iter_mut().flatten().filter(|hops| **hops == 0.0).for_each(|hops| *hops = longest + 1.0);
    all
}

/// Moves each node repeatedly to the position that best matches its distances to all others.
fn relax(places: &mut [Point], distances: &[Vec<f64>]) {
    for _ in 0..ITERATIONS {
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

/// Stretches the layout horizontally and vertically until no boxes overlap, and returns what
/// [`layout`] returns. Of the possible proportions, the one that best fits [`AREA`] is chosen.
fn spread(places: &[Point], sizes: &[Point], gap: Point) -> (Vec<Point>, Point) {
    // For each pair of boxes: the horizontal and the vertical scale, either of which separates them.
    let mut needs = Vec::new();
    for (i, (a, size)) in places.iter().zip(sizes).enumerate() {
        needs.extend(places.iter().zip(sizes).take(i).map(|(b, other)| {
            let x = ((size.0 + other.0) / 2.0 + gap.0) / (a.0 - b.0).abs().max(1e-6);
            (x, ((size.1 + other.1) / 2.0 + gap.1) / (a.1 - b.1).abs().max(1e-6))
        }));
    }
    let scaled = |scale: Point| {
        let centers = Vec::from_iter(places.iter().map(|p| (p.0 * scale.0, p.1 * scale.1)));
        let (mut low, mut high) = ((f64::MAX, f64::MAX), (f64::MIN, f64::MIN));
        for (at, size) in centers.iter().zip(sizes) {
            low = (low.0.min(at.0 - size.0 / 2.0), low.1.min(at.1 - size.1 / 2.0));
            high = (high.0.max(at.0 + size.0 / 2.0), high.1.max(at.1 + size.1 / 2.0));
        }
        let centers = Vec::from_iter(centers.iter().map(|at| (at.0 - low.0, at.1 - low.1)));
        (centers, (high.0 - low.0, high.1 - low.1))
    };
    let excess = |scale: Point| {
        let (_, size) = scaled(scale);
        (size.0 / AREA.0).max(size.1 / AREA.1)
    };
    let widths = std::iter::successors(Some(40.0), |x| Some(x * 1.03)).take(240);
    let scales = widths.map(|x| {
        (x, needs.iter().filter(|need| need.0 > x).fold(x / 2.5, |y, need| need.1.max(y)))
    });
    // Only nodes at the same position have no scale of moderate proportions.
    let moderate = scales.filter(|scale| scale.1 <= scale.0 * 1.2);
    let best = moderate.min_by(|&a, &b| excess(a).total_cmp(&excess(b))).unwrap_or((300.0, 150.0));
    // Use spare room for longer edges.
    let spare = (1.0 / excess(best)).clamp(1.0, 1.6);
    scaled((best.0 * spare, best.1 * spare))
}

pub(super) fn length((x, y): Point) -> f64 {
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
        assert!(size.0 < 2600.0 && size.1 < 1400.0, "{count} boxes take {size:?}");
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
    fn small_large_and_unconnected_graphs_fit_without_overlap() {
        for count in [1, 2, 50] {
            placed(count, (1..count).map(|i| [0, i]));
            placed(count, (1..count).map(|i| [i - 1, i]));
            placed(count, std::iter::empty());
        }
    }
}
