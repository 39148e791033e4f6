//! Finds the adapters of the nodes, and the sides into which faults divide the nodes.

use crate::host::access::{Adapter, Sides};
use crate::host::current::service;
use crate::host::site::ClusterSpec;
use crate::machines::votes::{Partition, Verdict};
use crate::machines::wire::{NetworkId, NodeId, NodeSet};
use winstorm_base::SimTime;
use winstorm_scenario::observation::serving::{ASSUMED_CLIENT, endpoint};
use winstorm_sim::World;
use winstorm_sim::net::Endpoint;

impl Adapter {
    /// Returns the adapters of all nodes, ordered by node.
    pub(super) fn all(spec: &ClusterSpec) -> Vec<Adapter> {
        let config = &spec.config;
        let client_networks = config.client_networks();
        let mut adapters = Vec::new();
        for ((node, own), &host) in config.node_ids().zip(&config.nodes).zip(&spec.hosts) {
            for (index, &address) in own.addresses.iter().enumerate() {
                let Some(address) = address else { continue };
                adapters.push(Adapter {
                    node,
                    host,
                    subnet: spec.subnets[index],
                    carries_clients: client_networks.contains(&NetworkId(index as u8)),
                    carries_heartbeats: config.networks[index].is_internal(),
                    address,
                });
            }
        }
        adapters
    }

    fn reaches(&self, other: Endpoint, world: &World, now: SimTime) -> bool {
        let (subnet, _) = other;
        !self.is_unplugged(world)
            && world.net.is_reachable(self.subnet, subnet)
            && !world.net.is_severed(self.endpoint(), other, now)
    }
}

impl Sides {
    pub(super) fn find(
        adapters: &[Adapter],
        spec: &ClusterSpec,
        world: &World,
        now: SimTime,
    ) -> Sides {
        let mut has_clients = NodeSet::EMPTY;
        for adapter in adapters.iter().filter(|adapter| adapter.carries_clients) {
            if adapter.reaches((adapter.subnet, ASSUMED_CLIENT), world, now) {
                has_clients.insert(adapter.node);
            }
        }

        let mut sides = Sides::default();
        let all = NodeSet::from_iter(spec.config.node_ids());
        for own in adapters.chunk_by(|one, next| one.node == next.node) {
            let node = own[0].node;
            let mut unheard = all.except(node);
            let mut opposite = has_clients.except(node);
            for there in adapters.iter().filter(|there| !there.is_unplugged(world)) {
                for here in own.iter().filter(|here| here.reaches(there.endpoint(), world, now)) {
                    opposite.remove(there.node);
                    if here.carries_heartbeats && there.carries_heartbeats {
                        unheard.remove(there.node);
                    }
                }
            }
            // A heartbeat of a server cluster needs no reply, so each direction can use another network.
            if !spec.config.is_failover_cluster() {
                for peer in unheard.iter() {
                    let passes = |from, to| passes_heartbeats(from, to, adapters, world, now);
                    if passes(node, peer) && passes(peer, node) {
                        unheard.remove(peer);
                        opposite.remove(peer);
                    }
                }
            }
            if !unheard.is_empty() {
                sides.unheard.insert(node, unheard);
                sides.opposite.insert(node, opposite);
            }
        }

        let mut hopeful = NodeSet::EMPTY;
        let mut hopeless = NodeSet::EMPTY;
        for (&node, &unheard) in &sides.unheard {
            match may_keep_quorum(node, unheard, adapters, spec, world, now) {
                Some(true) => hopeful.insert(node),
                Some(false) => hopeless.insert(node),
                None => {}
            }
        }
        for node in hopeless.iter() {
            if !sides.opposite_of(node).intersection(hopeful).is_empty() {
                sides.outvoted.insert(node);
            }
        }
        sides
    }
}

/// Returns `true` if some network carries heartbeats from the node `from` to the node `to`.
fn passes_heartbeats(
    from: NodeId,
    to: NodeId,
    adapters: &[Adapter],
    world: &World,
    now: SimTime,
) -> bool {
    let of = |node| {
        let own = adapters.iter().filter(move |adapter| adapter.node == node);
        own.filter(|adapter| adapter.carries_heartbeats && !adapter.is_unplugged(world))
    };
    of(from).any(|here| {
        of(to).any(|there| {
            here.subnet == there.subnet
                && !world.net.is_severed_toward(here.endpoint(), there.endpoint(), now)
        })
    })
}

/// Returns whether `node` can keep quorum without the nodes `unheard`, if necessary by winning the witness.
/// Returns `None` if it is no running member.
fn may_keep_quorum(
    node: NodeId,
    unheard: NodeSet,
    adapters: &[Adapter],
    spec: &ClusterSpec,
    world: &World,
    now: SimTime,
) -> Option<bool> {
    let host = spec.hosts[usize::from(node.0) - 1];
    let service =
        service(host, world).filter(|own| own.is_member() && world.host(host).is_running())?;
    let previous = service.members();
    let nodes = previous.without(unheard);
    Some(match service.votes().decide(Partition { nodes, previous, owns_witness: false }) {
        Verdict::Continues => true,
        Verdict::Stops => false,
        Verdict::Arbitrates => spec.witness_in(service.database()).is_none_or(|witness| {
            let mut own = adapters.iter().filter(|adapter| nodes.contains(adapter.node));
            own.any(|adapter| adapter.reaches(endpoint(witness.host, world), world, now))
        }),
    })
}
