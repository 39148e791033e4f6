//! Selection of a group's next owner, as pure functions of the state that every member shares (KB
//! 299631, KB 313882).

use super::Failover;
use super::group::Group;
use crate::machines::config::{ClusterConfig, Failback};
use crate::machines::context::Context;
use crate::machines::io::ClusterObservation;
use crate::machines::wire::{NodeId, NodeSet};
use winstorm_base::{RngFactory, SimDuration, WallTime, unique_in_order};

/// Returns the nodes in the group's order of preference: the preferred owners, then the other nodes
/// by ID.
pub(super) fn node_list(group: &Group, config: &ClusterConfig) -> Vec<NodeId> {
    unique_in_order(group.config.preferred_owners.iter().copied().chain(config.node_ids()))
}

/// Returns `list` rotated to start at the node after `from`.
pub(super) fn rotated_after(list: &[NodeId], from: Option<NodeId>) -> Vec<NodeId> {
    let place = from.and_then(|from| list.iter().position(|&node| node == from));
    let Some(place) = place else { return list.to_vec() };
    list[place + 1..].iter().chain(&list[..=place]).copied().collect()
}

/// The precedence of a node as the next owner of a group, in a cluster with sites.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum SiteRank {
    PreferredOwner,
    /// The node is in the site of the group's last owner.
    SameSite,
    PreferredSite,
    Other,
}

fn site_rank(node: NodeId, group: &Group, config: &ClusterConfig) -> SiteRank {
    let site_of = |node| config.node(node)?.site.as_deref();
    let last_site = group.owner.and_then(site_of);
    if group.config.preferred_owners.contains(&node) {
        SiteRank::PreferredOwner
    } else if config.profile.prefers_same_site && last_site.is_some() && site_of(node) == last_site
    {
        SiteRank::SameSite
    } else if config.voting().is_some_and(|voting| voting.preferred.contains(node)) {
        SiteRank::PreferredSite
    } else {
        SiteRank::Other
    }
}

/// Reorders `candidates` in a cluster with sites. Nodes of equal rank keep their order.
fn sort_by_site(candidates: &mut [NodeId], group: &Group, config: &ClusterConfig) {
    if config.nodes.iter().any(|node| node.site.is_some()) {
        candidates.sort_by_key(|&node| site_rank(node, group, config));
    }
}

/// Returns `true` if the group has no preferred owners, and the version then chooses at random.
fn has_random_owner(group: &Group, config: &ClusterConfig) -> bool {
    config.profile.random_owner_on_node_failure && group.config.preferred_owners.is_empty()
}

/// Puts `candidates` in a random order if the group [has a random owner](has_random_owner). All nodes
/// arrive at the same order, which changes with each move of the group.
fn shuffle_without_preference(candidates: &mut [NodeId], group: &Group, cx: &Context<'_>) {
    if has_random_owner(group, cx.config) && candidates.len() > 1 {
        let path = format!("{}/{}", group.config.name, group.generation);
        RngFactory::new(cx.placement_seed).stream(&path).shuffle(candidates);
        candidates.sort_by_key(|&node| Some(node) != cx.config.random_owner);
    }
}

/// Reports that `others` could have got the group instead, if its owner is chosen at random.
fn observe_random_owner(group: &Group, others: NodeSet, cx: &mut Context<'_>) {
    if has_random_owner(group, cx.config) && !others.is_empty() && !group.contents.is_empty() {
        cx.observe(ClusterObservation::RandomOwner { others });
    }
}

impl Failover {
    /// Returns `true` if the group can be given to the node now.
    pub(super) fn can_take(&self, group: &Group, node: NodeId) -> bool {
        self.available_members().contains(node) && group.can_run_on(node)
    }

    /// Returns the members that accept groups: those that are neither paused nor stopping.
    pub(super) fn available_members(&self) -> NodeSet {
        self.members.without(self.paused).without(self.stopping)
    }

    /// Returns the node that a group moves to from `from` after a resource failure.
    pub(super) fn next_owner(
        &self,
        group: &Group,
        from: NodeId,
        config: &ClusterConfig,
    ) -> Option<NodeId> {
        self.next_owners(group, from, config).first().copied()
    }

    /// Returns the node that a group moves to when `from` stops gracefully or is drained.
    pub(super) fn successor(
        &self,
        group: &Group,
        from: NodeId,
        config: &ClusterConfig,
    ) -> Option<NodeId> {
        let mut candidates = self.next_owners(group, from, config);
        sort_by_site(&mut candidates, group, config);
        candidates.first().copied()
    }

    /// Returns the nodes that follow `from` in the group's list and can take the group.
    fn next_owners(&self, group: &Group, from: NodeId, config: &ClusterConfig) -> Vec<NodeId> {
        // KB 299631 documents the wrap from the last node to the first only for groups without
        // preferred owners. It is assumed for the others.
        let order = rotated_after(&node_list(group, config), Some(from));
        order.into_iter().filter(|&node| node != from && self.can_take(group, node)).collect()
    }

    /// Returns the node to which `group` goes when an administrator requests a move to the "best
    /// possible" node. This is the first node in the group's order of preference, other than
    /// `from`, that can take the group, or a random one if the group has no preference.
    pub(super) fn best_owner(
        &self,
        group: &Group,
        from: NodeId,
        cx: &mut Context<'_>,
    ) -> Option<NodeId> {
        let mut candidates = node_list(group, cx.config);
        candidates.retain(|&node| node != from && self.can_take(group, node));
        shuffle_without_preference(&mut candidates, group, cx);
        observe_random_owner(group, candidates.iter().skip(1).copied().collect(), cx);
        candidates.first().copied()
    }

    /// Returns the nodes that could take over a group whose owner has left the cluster, in order of
    /// preference.
    pub(super) fn claim_candidates(&self, group: &Group, cx: &Context<'_>) -> Vec<NodeId> {
        let config = cx.config;
        let order = rotated_after(&node_list(group, config), group.owner);
        let choose = |fits: &dyn Fn(NodeId) -> bool| -> Vec<NodeId> {
            order.iter().copied().filter(|&node| fits(node)).collect()
        };
        let staying = self.members.without(self.stopping);
        let could_run = |node| staying.contains(node) && group.can_run_on(node);
        let mut candidates = choose(&|node| self.can_take(group, node));
        if group.owner.is_some() {
            shuffle_without_preference(&mut candidates, group, cx);
        }
        sort_by_site(&mut candidates, group, config);
        // After a cold start, an availability group returns to its last primary.
        let starts_on = group.config.starts_on.filter(|_| group.owner.is_none());
        if let Some(first) = self.last_primary(group).or(starts_on)
            && let Some(at) = candidates.iter().position(|&node| node == first)
        {
            candidates.rotate_left(at);
        } else if let Some(first) = starts_on
            && cx.is_new_cluster
            && could_run(first)
        {
            // A node that was paused without a drain has kept its groups.
            candidates.insert(0, first);
        }
        // Even if no node can take the group normally, one must own it. Prefer a node that could
        // run it, even a paused one.
        if candidates.is_empty() {
            candidates = choose(&could_run);
        }
        if candidates.is_empty() {
            candidates = choose(&|node| self.available_members().contains(node));
        }
        if candidates.is_empty() {
            candidates = choose(&|node| staying.contains(node));
        }
        if group.follows_quorum
            && let Some(winner) = self.quorum_owner
            && could_run(winner)
        {
            candidates.retain(|&node| node != winner);
            candidates.insert(0, winner);
        }
        candidates
    }

    /// Reports the nodes that only chance has kept from being the first of the `candidates` for a claim.
    pub(super) fn observe_random_claim(
        &self,
        group: &Group,
        candidates: &[NodeId],
        cx: &mut Context<'_>,
    ) {
        let first = candidates[0];
        let is_determined = group.owner.is_none()
            || self.last_primary(group) == Some(first)
            || group.follows_quorum && self.quorum_owner == Some(first);
        if !is_determined {
            let rank = |node| site_rank(node, group, cx.config);
            let is_equal = |&node: &NodeId| self.can_take(group, node) && rank(node) == rank(first);
            let others = candidates[1..].iter().copied().filter(is_equal).collect();
            observe_random_owner(group, others, cx);
        }
    }

    /// Returns the node that a group should fail back to, which is the most preferred owner that
    /// can take the group. Returns `None` if no such node is preferred over the current owner
    /// `from`.
    pub(super) fn failback_target(&self, group: &Group, from: NodeId) -> Option<NodeId> {
        let mut preferred =
            group.config.preferred_owners.iter().copied().take_while(|&node| node != from);
        preferred.find(|&node| self.can_take(group, node))
    }
}

/// Returns the time until failback is allowed: zero if it is allowed now, or `None` if it never is.
/// Hours are in the cluster's local time.
pub(super) fn failback_wait(failback: Failback, wall: WallTime) -> Option<SimDuration> {
    const HOUR: u64 = 3600;
    match failback {
        Failback::Prevent => None,
        Failback::Immediate => Some(SimDuration::ZERO),
        Failback::Window { start, end } => {
            let (start, end) = (u64::from(start % 24), u64::from(end % 24));
            let hour = wall.secs() / HOUR % 24;
            let open = match start.cmp(&end) {
                std::cmp::Ordering::Less => (start..end).contains(&hour),
                std::cmp::Ordering::Equal => true,
                std::cmp::Ordering::Greater => hour >= start || hour < end,
            };
            if open {
                return Some(SimDuration::ZERO);
            }
            let day = 24 * HOUR * 1_000_000_000;
            let opens = start * HOUR * 1_000_000_000;
            Some(SimDuration::from_nanos((opens + day - wall.0 % day) % day))
        }
    }
}
