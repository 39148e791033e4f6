//! The definition of "isolated", the counterpart of [unreachable](super::serving) for a role that
//! serves only its own subnet, such as an elected one.
//!
//! A host is *isolated* while faults separate it from all its peers on the subnet of its primary
//! adapter. The *peers* are the hosts with the role [`SubnetPeer`](crate::ServiceRole::SubnetPeer).
//! If a subnet has only two, neither is isolated, because a split leaves two equal sides.

use super::serving::endpoint;
use crate::world::world_plan::{Boot, WorldPlan};
use winstorm_base::{SimTime, SortedSet, sorted_by_key};
use winstorm_sim::{HostId, HostState, ProtocolEvent, World};

/// The event emitted when a host becomes isolated on its subnet (`true`) or ceases to be (`false`).
#[derive(Copy, Clone, Debug)]
pub struct Isolated(pub bool);

impl ProtocolEvent for Isolated {}

/// The hosts that were isolated when they were last judged. Only observers read this set.
#[derive(Clone, Default)]
struct IsolatedHosts(SortedSet<HostId>);

/// Returns `true` if `host` was isolated when [`update_isolation`] last judged it.
pub fn is_isolated(host: HostId, world: &World) -> bool {
    world.shared::<IsolatedHosts>().is_some_and(|all| all.0.contains(&host))
}

/// Determines which of `peers` are isolated, and emits [`Isolated`] for each change. Call this
/// together with [`Reachability::update`](super::serving::Reachability::update).
///
/// A spare, which is a host with `Boot::Off` that is off, is skipped and is no peer of the others.
/// If it was isolated when it went off, it stays so until the first call that finds it powered on.
///
/// Returns the hosts that have become isolated.
pub fn update_isolation(
    peers: &[HostId],
    plan: &WorldPlan,
    world: &mut World,
    now: SimTime,
) -> Vec<HostId> {
    let mut lost = Vec::new();
    let has_isolated = world.shared::<IsolatedHosts>().is_some_and(|all| !all.0.is_empty());
    if !has_isolated && !world.net.may_split_a_subnet(now) {
        return lost;
    }

    let peers = peers.iter().filter(|&&host| !is_spare(host, plan, world));
    let ends = sorted_by_key(peers.map(|&host| endpoint(host, world)), |&(subnet, _)| subnet);
    for subnet in ends.chunk_by(|(subnet, _), (next, _)| subnet == next) {
        for (index, &here) in subnet.iter().enumerate() {
            // The next host is usually on the same side of a partition, which ends the search.
            let mut others = subnet[index + 1..].iter().chain(&subnet[..index]);
            let is_alone =
                subnet.len() > 2 && others.all(|&there| world.net.is_severed(here, there, now));
            let (_, actor) = here;
            let host = HostId(actor.0);
            if is_alone != is_isolated(host, world) {
                let IsolatedHosts(isolated) = world.shared_mut();
                if is_alone {
                    isolated.insert(host);
                    lost.push(host);
                } else {
                    isolated.remove(&host);
                }
                world.events.emit(now, host, Isolated(is_alone));
            }
        }
    }
    lost
}

/// Returns `true` if `host` is off, and its plan leaves its first boot to a step.
fn is_spare(host: HostId, plan: &WorldPlan, world: &World) -> bool {
    plan.hosts[host.index()].boot == Boot::Off && world.host(host).state() == HostState::Off
}
