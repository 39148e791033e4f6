//! Finds the links that no packet can cross, because one of their sides has no hosts.

use crate::world::world_plan::WorldPlan;

/// Returns, for each link of `plan`, whether one of its ends reaches no host without the link.
pub(super) fn dead_end_links(plan: &WorldPlan) -> Vec<bool> {
    // The nodes are the subnets, followed by the routers. The links are the first edges.
    let subnets = plan.subnets.len();
    let mut edges =
        Vec::from_iter(plan.links.iter().map(|link| link.ends.map(|end| subnets + end.index())));
    for (node, router) in (subnets..).zip(&plan.routers) {
        edges.extend(router.attached.iter().map(|(subnet, _)| [node, subnet.index()]));
    }
    let mut has_hosts = vec![false; subnets + plan.routers.len()];
    for (subnet, _) in plan.hosts.iter().flat_map(|host| host.adapters()) {
        has_hosts[subnet.index()] = true;
    }
    let mut is_dead_end = dead_ends(&edges, &has_hosts);
    is_dead_end.truncate(plan.links.len());
    is_dead_end
}

/// Returns, for each edge, whether one of its ends reaches no node with hosts without the edge.
///
/// This is Tarjan's depth-first search for bridges. It starts at nodes with hosts, so only the far
/// side of a bridge can lack hosts. An edge that the search never reaches has hosts on neither side.
fn dead_ends(edges: &[[usize; 2]], has_hosts: &[bool]) -> Vec<bool> {
    let mut unexplored = vec![Vec::new(); has_hosts.len()];
    for (edge, &[a, b]) in edges.iter().enumerate() {
        unexplored[a].push((edge, b));
        unexplored[b].push((edge, a));
    }
    let mut is_dead_end = vec![true; edges.len()];
    let mut depths = vec![None; has_hosts.len()];
    for root in (0..has_hosts.len()).filter(|&node| has_hosts[node]) {
        depths[root].get_or_insert(0);
        let mut path = vec![Visit { node: root, via: None, depth_min: 0, has_hosts: true }];
        while let Some(mut visit) = path.pop() {
            match (unexplored[visit.node].pop(), visit.via.zip(path.last_mut())) {
                (Some((edge, _)), _) if Some(edge) == visit.via => path.push(visit),
                (Some((edge, node)), _) => {
                    is_dead_end[edge] = false;
                    if let Some(depth) = depths[node] {
                        visit.depth_min = visit.depth_min.min(depth);
                        path.push(visit);
                    } else {
                        let depth_min = path.len() + 1;
                        let has_hosts = has_hosts[node];
                        depths[node] = Some(depth_min);
                        path.extend([visit, Visit { node, via: Some(edge), depth_min, has_hosts }]);
                    }
                }
                (None, Some((edge, parent))) => {
                    let is_bridge = Some(visit.depth_min) == depths[visit.node];
                    is_dead_end[edge] = is_bridge && !visit.has_hosts;
                    parent.depth_min = parent.depth_min.min(visit.depth_min);
                    parent.has_hosts |= visit.has_hosts;
                }
                (None, None) => {}
            }
        }
    }
    is_dead_end
}

/// A node on the current path of the search.
struct Visit {
    node: usize,
    /// The edge by which the search reached the node.
    via: Option<usize>,
    /// The least depth of a node to which an edge other than `via` leads from this node's subtree.
    depth_min: usize,
    /// Whether the node's subtree has hosts.
    has_hosts: bool,
}

#[cfg(test)]
mod tests {
    use super::*;
    use petgraph::unionfind::UnionFind;
    use winstorm_base::RngFactory;

    #[test]
    fn the_search_agrees_with_removing_each_edge() {
        let mut random = RngFactory::new(1).stream("graphs");
        for count in (0..12).cycle().take(1000) {
            let has_hosts = [(); 8].map(|()| random.below(4) == 0);
            let edges =
                Vec::from_iter((0..count).map(|_| [8; 2].map(|n| random.below(n) as usize)));
            for (removed, is_dead_end) in dead_ends(&edges, &has_hosts).into_iter().enumerate() {
                let mut islands = UnionFind::new(8);
                for (_, &[a, b]) in edges.iter().enumerate().filter(|edge| edge.0 != removed) {
                    islands.union(a, b);
                }
                let is_empty =
                    |end| !(0..8).any(|node| has_hosts[node] && islands.equiv(node, end));
                assert_eq!(is_dead_end, edges[removed].into_iter().any(is_empty), "{edges:?}");
            }
        }
    }
}
