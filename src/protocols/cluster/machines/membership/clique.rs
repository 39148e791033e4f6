//! Finds the largest set of nodes that can all communicate, which are the nodes that survive
//! pruning (FTCS-28 1998).
//!
//! Ties are broken by node order, so every node finds the same set from the same matrix.

use crate::machines::profile::IdOrder;
use crate::machines::wire::{NodeId, NodeSet};
use winstorm_base::Limit;

/// The bound on the search for the largest set of fully connected nodes, which can take exponential
/// time. Only dozens of nodes with many scattered faults between them reach it.
const BRANCHES_LIMIT: Limit = Limit {
    max: 100_000,
    unit: "steps in a regroup's search for the nodes that can all communicate",
    effect: "the best set so far is used, which may leave out more nodes than necessary",
    source: None,
};

/// A set of nodes that can all communicate with each other.
pub(super) struct Clique {
    pub nodes: NodeSet,
    /// The limit that ended the search, if one did. A larger set may then exist.
    pub limit: Option<&'static Limit>,
}

/// Returns the largest subset of `nodes` in which all nodes can communicate with each other and
/// which contains all of `needed`. `rows` holds the nodes that each node can communicate with, and
/// must be [`symmetric`]. Of equally large subsets, the one with the lowest IDs is returned.
pub(super) fn largest(rows: &[NodeSet], nodes: NodeSet, needed: NodeSet) -> Clique {
    largest_preferring(IdOrder::LowestId, rows, nodes, needed)
}

/// Returns the same as [`largest`], but chooses among equally large subsets by `order`.
pub(super) fn largest_preferring(
    order: IdOrder,
    rows: &[NodeSet],
    nodes: NodeSet,
    needed: NodeSet,
) -> Clique {
    let within =
        needed.iter().fold(nodes, |left, node| left.intersection(row(rows, node)).union(needed));
    let mut search = Search { rows, order, best: NodeSet::EMPTY, branches: 0 };
    search.expand(needed, within.without(needed));
    let limit = (search.branches > BRANCHES_LIMIT.max).then_some(&BRANCHES_LIMIT);
    Clique { nodes: search.best, limit }
}

/// Reduces a connectivity matrix to the links that work in both directions. Each input row holds
/// the nodes that one node receives from. In the result, every row also contains its own node.
pub(super) fn symmetric(rows: &[NodeSet]) -> Vec<NodeSet> {
    let both = |i: usize| {
        let me = NodeId(i as u8 + 1);
        let received = rows[i].iter().filter(|&other| row(rows, other).contains(me));
        received.chain([me]).collect()
    };
    (0..rows.len()).map(both).collect()
}

/// Returns all nodes that are reachable from `from`.
pub(super) fn component(rows: &[NodeSet], from: NodeId) -> NodeSet {
    let mut found = NodeSet::only(from);
    loop {
        let next = found.iter().fold(found, |sum, node| sum.union(row(rows, node)));
        if next == found {
            return found;
        }
        found = next;
    }
}

fn row(rows: &[NodeSet], node: NodeId) -> NodeSet {
    rows.get((node.0 as usize).wrapping_sub(1)).copied().unwrap_or_default()
}

struct Search<'a> {
    rows: &'a [NodeSet],
    order: IdOrder,
    best: NodeSet,
    branches: usize,
}

impl Search<'_> {
    /// Searches for the largest fully connected set that consists of `chosen` and some of the nodes
    /// in `open`, and records it in `self.best`. Every node in `open` must be connected to all
    /// nodes in `chosen`.
    fn expand(&mut self, mut chosen: NodeSet, mut open: NodeSet) {
        // A node connected to all other candidates belongs to every largest clique.
        for node in open.iter() {
            if row(self.rows, node).is_superset(open.except(node)) {
                chosen.insert(node);
            }
        }
        open = open.without(chosen);
        self.branches += 1;
        if chosen.len() > self.best.len() {
            self.best = chosen;
        }
        let Some(first) = self.order.choose(open) else { return };
        if chosen.len() + open.len() <= self.best.len() || self.branches > BRANCHES_LIMIT.max {
            return;
        }
        open.remove(first);
        self.expand(chosen.union(NodeSet::only(first)), open.intersection(row(self.rows, first)));
        self.expand(chosen, open);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Finds the largest clique by brute force, breaking ties by node order.
    fn brute_force(rows: &[NodeSet], nodes: NodeSet, needed: NodeSet) -> NodeSet {
        let is_clique = |set: NodeSet| {
            set.iter().all(|a| set.except(a).iter().all(|b| row(rows, a).contains(b)))
        };
        (0..1u64 << rows.len())
            .map(NodeSet::from_bits)
            .filter(|&set| {
                nodes.union(needed).is_superset(set) && set.is_superset(needed) && is_clique(set)
            })
            .max_by_key(|set| (set.len(), set.bits().reverse_bits()))
            .unwrap_or_default()
    }

    fn matrix(n: usize, bits: &[bool]) -> Vec<NodeSet> {
        let row = |i: usize| {
            (0..n).filter(|&j| i != j && bits[i * n + j]).map(|j| NodeId(j as u8 + 1)).collect()
        };
        (0..n).map(row).collect()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(2000)))]
        #[test]
        fn the_search_matches_brute_force(
            n in 1usize..=9,
            bits in prop::collection::vec(prop::bool::weighted(0.8), 81),
            nodes in any::<u64>(),
            must in 0u8..12,
        ) {
            let rows = symmetric(&matrix(n, &bits));
            let all = NodeSet::from_bits((1 << n) - 1);
            let nodes = NodeSet::from_bits(nodes).union(NodeSet::from_bits(nodes >> 20)).intersection(all);
            let must = NodeSet::only(NodeId(must)).intersection(nodes);
            prop_assert_eq!(largest(&rows, nodes, must).nodes, brute_force(&rows, nodes, must));
        }
    }

    #[test]
    fn a_full_matrix_of_64_needs_one_branch_and_a_hard_one_ends() {
        let all = NodeSet::from_bits(u64::MAX);
        let found = largest(&symmetric(&[all; 64]), all, NodeSet::EMPTY);
        assert_eq!((found.nodes, found.limit), (all, None));
        // 32 disconnected pairs give 2^32 largest cliques.
        let pairs: Vec<NodeSet> =
            (0..64).map(|i: u8| all.without(NodeSet::only(NodeId((i ^ 1) + 1)))).collect();
        let found = largest(&symmetric(&pairs), all, NodeSet::EMPTY);
        assert_eq!(found.limit, Some(&BRANCHES_LIMIT));
        assert_eq!(found.nodes.bits(), 0x5555_5555_5555_5555, "the lower of each pair");
    }

    #[test]
    fn one_direction_is_not_enough() {
        let rows: Vec<NodeSet> = [0b110, 0b101, 0b010].map(NodeSet::from_bits).to_vec();
        let both = symmetric(&rows);
        assert_eq!(both.iter().map(|r| r.bits()).collect::<Vec<_>>(), [0b011, 0b111, 0b110]);
        assert_eq!(component(&both, NodeId(1)).bits(), 0b111);
        assert_eq!(largest(&both, NodeSet::from_bits(7), NodeSet::EMPTY).nodes.bits(), 0b011);
        assert_eq!(
            largest(&both, NodeSet::from_bits(7), NodeSet::only(NodeId(3))).nodes.bits(),
            0b110
        );
    }
}
