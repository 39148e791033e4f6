//! Where the groups are at one moment, and which of the other nodes are interchangeable.

use crate::history::conditions::replicas::state_of;
use crate::host::admin::{ClusterWorld, ClusteredHost};
use crate::host::current::votes;
use crate::host::site::ClusterSite;
use crate::keys::plan::{ClusterPlan, ClusterPlanExt};
use crate::machines::wire::{GroupId, NetworkId, NodeId, NodeSet, ResourceId};
use winstorm_base::Digest;
use winstorm_scenario::{Placement, Plan};
use winstorm_sim::World;

pub(super) fn placement(plan: &Plan, world: &World) -> Placement {
    let mut placement = Placement::default();
    for (cluster, site) in plan.clusters().iter().zip(world.clusters()) {
        let config = &cluster.config;
        let mut owners = NodeSet::EMPTY;
        for (id, group) in (0..).map(GroupId).zip(&config.groups) {
            owners = owners.union(site.claimants(id));
            // A group that no possible owner can take is kept offline on another node.
            let mut resources = config.resources.iter().filter(|resource| resource.group == id);
            if let Some(owner) = site.owner(id)
                && resources.all(|resource| resource.listed_owners().contains(owner))
            {
                placement.edits.push(cluster.start_on(group, owner, plan));
            }
        }
        let is_running = |&node: &NodeId| world.host(cluster.host(node)).is_running();
        let running = Vec::from_iter(config.node_ids().filter(is_running));
        let subnet = |node| plan.hosts[cluster.host(node).index()].subnet;
        let is_spread = running.iter().any(|&node| subnet(node) != subnet(running[0]));
        for (index, &node) in running.iter().enumerate() {
            if !owners.contains(node) {
                let mut role = role(node, cluster, site, world);
                // Groups go to the next node by ID. Without that node, they may end up in another subnet.
                let previous = running[(index + running.len() - 1) % running.len()];
                if is_spread && owners.contains(previous) {
                    role.fold(previous.0.into());
                }
                placement.idle.push((cluster.host(node), role.value()));
            }
        }
    }
    placement
}

/// Returns a digest of all that distinguishes `node` from the other nodes without a group.
fn role(node: NodeId, cluster: &ClusterPlan, site: &ClusterSite, world: &World) -> Digest {
    let config = &cluster.config;
    let host = cluster.host(node);
    let own = config.node(node).expect("the node is in the cluster");
    let state = world.host(host).cluster().expect("a node has the cluster service");
    let member = state.service().filter(|service| service.is_member());
    let mut digest = Digest::default();
    digest.fold_bytes(cluster.name.as_bytes());
    digest.fold_bytes(own.site.as_deref().unwrap_or_default().as_bytes());
    digest.fold_bytes(&Vec::from_iter(
        member.iter().flat_map(|member| member.members().iter()).map(|node| node.0),
    ));
    for group in &config.groups {
        let position = group.preferred_owners.iter().position(|&owner| owner == node);
        digest.fold(position.map_or(u64::MAX, |position| position as u64));
    }

    let mut flags = vec![
        state.is_awake(),
        member.is_some_and(|member| member.is_paused(node)),
        votes(site, world).voters.contains(node),
        config.unweighted_nodes().contains(node),
        config.profile.lower_quorum_priority_node_id == node.0,
        config.random_owner == Some(node),
        cluster.witness == Some(host),
        cluster.switches.force_quorum.is_some_and(|forced| forced.contains(node)),
    ];
    for (network, address) in (0..).map(NetworkId).zip(&own.addresses) {
        flags.extend([address.is_some(), state.failed_interfaces.contains(&network)]);
    }
    for (id, resource) in (0..).map(ResourceId).zip(&config.resources) {
        flags.extend([resource.listed_owners().contains(node), state.broken.contains(&id)]);
        if let Some(group) = resource.availability_group() {
            flags.extend([group.synchronous.contains(node), group.automatic.contains(node)]);
            digest.fold(state_of(id, node, site, world) as u64);
        }
    }
    for flag in flags {
        digest.fold(flag.into());
    }
    digest
}
