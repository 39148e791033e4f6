//! The reachability of each network adapter of a cluster node that has several.
//!
//! Clients use a group through its virtual address, which lives on one adapter. If faults cut off
//! that adapter, the group is of no use, although the node as a whole is still
//! [serving](super::serving::is_serving) on its other networks.

use super::serving::{Reachability, is_unreachable};
use crate::plan::world_plan::WorldPlan;
use winstorm_base::{SimTime, SortedMap};
use winstorm_sim::net::SubnetId;
use winstorm_sim::{HostId, ProtocolEvent, World};

/// The event emitted when an adapter of a node may have become reachable or unreachable.
#[derive(Copy, Clone, Debug)]
pub struct AdapterChanged;

impl ProtocolEvent for AdapterChanged {}

/// The state of an adapter after the latest fault or step.
#[derive(Copy, Clone, PartialEq, Eq)]
struct AdapterState {
    /// Whether the host is up. The adapters of a host that is off are down, but they come up with
    /// the host.
    is_host_up: bool,
    is_link_up: bool,
    is_severed: bool,
}

impl AdapterState {
    fn is_cut_off(self) -> bool {
        self.is_severed || self.is_host_up && !self.is_link_up
    }
}

/// The states of the tracked adapters. Only observers read them.
#[derive(Clone, Default)]
struct AdapterStates(SortedMap<(HostId, SubnetId), AdapterState>);

/// Returns `true` if faults separate the adapter of `node` on `subnet` from every client.
pub fn is_severed_on(node: HostId, subnet: SubnetId, world: &World) -> bool {
    match world.shared::<AdapterStates>().and_then(|all| all.0.get(&(node, subnet))) {
        Some(state) => state.is_severed,
        // A node with a single adapter is tracked only as a whole.
        None => is_unreachable(node, world),
    }
}

/// Examines the adapters, and emits [`AdapterChanged`] for each change. Call this after each
/// [`Reachability::update`].
///
/// Returns the nodes of which an adapter has been cut off.
pub fn update_adapters(
    reachability: &Reachability,
    plan: &WorldPlan,
    world: &mut World,
    now: SimTime,
) -> Vec<HostId> {
    let mut lost = Vec::new();
    for &node in plan.failover_sets().iter().flat_map(|set| &set.hosts) {
        let host = &plan.hosts[node.index()];
        if host.interfaces.is_empty() {
            continue;
        }
        let primary = (world.host(node).subnet(), world.host(node).address());
        let others = host.interfaces.iter().map(|adapter| (adapter.subnet, adapter.address));
        for (subnet, address) in [primary].into_iter().chain(others) {
            let net = &world.net;
            let state = AdapterState {
                is_host_up: world.host(node).is_up(),
                is_link_up: net.interface_at(address).is_none_or(|at| net.is_interface_up(at)),
                is_severed: reachability.is_cut_off_on(node, subnet),
            };
            let before = world.shared_mut::<AdapterStates>().0.insert((node, subnet), state);
            if before != Some(state) {
                world.events.emit(now, node, AdapterChanged);
            }
            if state.is_cut_off() && !before.is_some_and(AdapterState::is_cut_off) {
                lost.push(node);
            }
        }
    }
    lost
}
