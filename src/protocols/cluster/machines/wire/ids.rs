//! Identifiers of cluster objects. Each object's key in the cluster database is named after its
//! identifier.

use super::layout::*;
use std::fmt;

/// A node number, counted from 1 as in `HKLM\Cluster\Nodes`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct NodeId(pub u8);

/// The identifier of a cluster network.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct NetworkId(pub u8);

/// The identifier of a resource group.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct GroupId(pub u16);

/// The identifier of a cluster resource.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ResourceId(pub u16);

/// The index of a disk on the shared bus, in scenario order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct DiskId(pub u16);

/// A set of nodes, stored as a 64-bit mask.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct NodeSet(u64);

layout!(struct NodeId { 0 });
layout!(struct NetworkId { 0 });
layout!(struct GroupId { 0 });
layout!(struct ResourceId { 0 });
layout!(struct NodeSet { 0 });

/// `None` is encoded as zero, which is not a valid node number.
impl Wire<'_> for Option<NodeId> {
    fn encode(&self, out: &mut Vec<u8>) {
        out.push(self.map_or(0, |node| node.0));
    }
    fn read(reader: &mut ClusterReader<'_>) -> DecodeResult<Self> {
        Ok(Some(NodeId::read(reader)?).filter(|node| node.0 != 0))
    }
}

impl NodeId {
    /// The highest node number. It exceeds the limit of every real product, to allow studies of
    /// larger clusters.
    pub const MAX: NodeId = NodeId(64);
}

impl NodeSet {
    pub const EMPTY: NodeSet = NodeSet(0);

    /// Creates a set from a mask in which bit 0 is node 1.
    pub const fn from_bits(bits: u64) -> NodeSet {
        NodeSet(bits)
    }

    /// Returns the set as a mask in which bit 0 is node 1.
    pub const fn bits(self) -> u64 {
        self.0
    }

    /// Creates a set that contains only `node`.
    #[inline]
    pub fn only(node: NodeId) -> NodeSet {
        NodeSet(mask(node))
    }

    /// Adds `node`. Numbers outside 1 to 64 are ignored.
    #[inline]
    pub fn insert(&mut self, node: NodeId) {
        self.0 |= mask(node);
    }

    #[inline]
    pub fn remove(&mut self, node: NodeId) {
        self.0 &= !mask(node);
    }

    #[inline]
    pub fn contains(self, node: NodeId) -> bool {
        self.0 & mask(node) != 0
    }

    pub const fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns the node with the lowest number, or `None` if the set is empty.
    #[inline]
    pub fn lowest(self) -> Option<NodeId> {
        self.iter().next()
    }

    /// Returns the nodes that are in both sets.
    pub const fn intersection(self, other: NodeSet) -> NodeSet {
        NodeSet(self.0 & other.0)
    }

    /// Returns the nodes that are in either set.
    pub const fn union(self, other: NodeSet) -> NodeSet {
        NodeSet(self.0 | other.0)
    }

    /// Returns the nodes that are in `self` but not in `other`.
    pub const fn without(self, other: NodeSet) -> NodeSet {
        NodeSet(self.0 & !other.0)
    }

    /// Returns the set without `node`.
    #[inline]
    pub fn except(self, node: NodeId) -> NodeSet {
        NodeSet(self.0 & !mask(node))
    }

    /// Returns `true` if every node of `other` is in `self`.
    pub const fn is_superset(self, other: NodeSet) -> bool {
        other.0 & !self.0 == 0
    }

    /// Returns the nodes in ascending order.
    #[inline]
    pub fn iter(self) -> impl Iterator<Item = NodeId> {
        let mut left = self.0;
        std::iter::from_fn(move || {
            let bit = left.trailing_zeros();
            (bit < 64).then(|| {
                left &= left - 1;
                NodeId(bit as u8 + 1)
            })
        })
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> NodeSet {
        NodeSet(nodes.into_iter().fold(0, |bits, node| bits | mask(node)))
    }
}

impl fmt::Debug for NodeSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter().map(|node| node.0)).finish()
    }
}

#[inline]
fn mask(node: NodeId) -> u64 {
    match node.0 {
        1..=64 => 1 << (node.0 - 1),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_holds_its_nodes_in_order() {
        let set: NodeSet = [NodeId(64), NodeId(1), NodeId(3), NodeId(0)].into_iter().collect();
        assert_eq!(set.iter().collect::<Vec<_>>(), [NodeId(1), NodeId(3), NodeId(64)]);
        assert_eq!((set.len(), set.lowest()), (3, Some(NodeId(1))));
        assert!(
            set.is_superset(NodeSet::only(NodeId(3))) && !set.is_superset(NodeSet::only(NodeId(2)))
        );
    }
}
