//! The routes from this node to the others. A route joins one interface of each node.
//!
//! A server cluster has a route on each internal network that both nodes are on. A failover cluster also
//! has routes between subnets.

use super::index;
use crate::machines::config::ClusterConfig;
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{NetworkId, NodeId};
use std::net::Ipv4Addr;
use std::ops::{Index, IndexMut, Range};
use winstorm_base::{SimDuration, SimTime};

/// The position of a route in [`Routes`].
pub(super) type RouteId = usize;

/// All routes of one node, ordered by peer and then by priority.
#[derive(Clone, Debug, Default)]
pub(super) struct Routes {
    all: Vec<Route>,
    by_peer: Vec<Range<RouteId>>,
}

#[derive(Copy, Clone, Debug)]
pub(super) struct Route {
    pub peer: NodeId,
    /// The network of this node's interface.
    pub network: NetworkId,
    /// The address of the peer's interface.
    pub to: Ipv4Addr,
    pub crosses_subnets: bool,
    pub timing: HeartbeatTiming,
    /// Whether messages avoid the route, because it has recently been silent.
    pub is_lost: bool,
    /// In a server cluster, the time at which the last packet arrived.
    pub received_at: SimTime,
    /// In a failover cluster, the time of the next heartbeat request.
    pub next_request: SimTime,
    /// The number of requests that have been sent.
    pub sent: u64,
    /// The number of requests that have been sent after the latest one that was answered.
    pub unanswered: u64,
}

/// The heartbeats of one route.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct HeartbeatTiming {
    /// The interval between heartbeats.
    pub delay: SimDuration,
    /// The number of missed heartbeats after which the route is down.
    pub threshold: u32,
    pub scope: RouteScope,
}

/// The pair of cluster properties that gives a route its timing.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum RouteScope {
    SameSubnet,
    CrossSubnet,
    CrossSite,
}

impl HeartbeatTiming {
    /// Returns the timing of each route of a cluster, once for each of its ends.
    pub(crate) fn of_all_routes(config: &ClusterConfig) -> impl Iterator<Item = HeartbeatTiming> {
        config.node_ids().flat_map(|node| Routes::new(config, node).all).map(|route| route.timing)
    }

    /// Returns the timing of the route of `node` that is the last to go down, or `None` if it has no route.
    pub(crate) fn slowest(config: &ClusterConfig, node: NodeId) -> Option<HeartbeatTiming> {
        Routes::new(config, node)
            .all
            .iter()
            .map(|route| route.timing)
            .max_by_key(|timing| timing.timeout())
    }

    /// Returns the timing of the last route from `node` to `peer` to go down, or `None` if there is no route.
    pub(crate) fn between(
        config: &ClusterConfig,
        node: NodeId,
        peer: NodeId,
    ) -> Option<HeartbeatTiming> {
        let routes = Routes::new(config, node);
        routes.to(peer).map(|id| routes.all[id].timing).max_by_key(|timing| timing.timeout())
    }

    /// Returns the timings within a subnet, between subnets and between sites.
    pub(crate) fn of_each_scope(config: &ClusterConfig) -> [HeartbeatTiming; 3] {
        [(false, false), (true, false), (true, true)]
            .map(|(subnets, sites)| Self::new(config, subnets, sites))
    }

    /// Returns the time from the silence of `node` to its removal, if two stages of the regroup time out.
    pub(crate) fn removal_time(config: &ClusterConfig, node: NodeId) -> SimDuration {
        let detection = Self::slowest(config, node).map_or(SimDuration::ZERO, Self::timeout);
        detection + config.profile.regroup_stage_timeout * 2
    }

    /// Returns the shortest silence after which the route is down.
    pub(crate) fn timeout(self) -> SimDuration {
        self.delay * u64::from(self.threshold)
    }

    fn new(config: &ClusterConfig, crosses_subnets: bool, crosses_sites: bool) -> HeartbeatTiming {
        let profile = &config.profile;
        let between_sites = |profile: &ClusterProfile| HeartbeatTiming {
            delay: profile.cross_site_delay,
            threshold: profile.cross_site_threshold,
            scope: RouteScope::CrossSite,
        };
        let is_tuned =
            || between_sites(profile) != between_sites(&ClusterProfile::of(profile.version));
        if !config.is_failover_cluster() {
            HeartbeatTiming {
                delay: profile.heartbeat,
                threshold: profile.node_lost_after,
                scope: RouteScope::SameSubnet,
            }
        } else if crosses_sites && (crosses_subnets || is_tuned()) {
            between_sites(profile)
        } else if crosses_subnets {
            HeartbeatTiming {
                delay: profile.cross_subnet_delay,
                threshold: profile.cross_subnet_threshold,
                scope: RouteScope::CrossSubnet,
            }
        } else {
            HeartbeatTiming {
                delay: profile.same_subnet_delay,
                threshold: profile.same_subnet_threshold,
                scope: RouteScope::SameSubnet,
            }
        }
    }
}

impl Routes {
    pub(super) fn new(config: &ClusterConfig, me: NodeId) -> Routes {
        let mut routes = Routes::default();
        for peer in config.node_ids() {
            let first = routes.all.len();
            if peer != me {
                routes.add_peer(config, me, peer);
            }
            routes.all[first..].sort_by_key(|route| route.crosses_subnets);
            routes.by_peer.push(first..routes.all.len());
        }
        routes
    }

    /// Returns the routes to `peer`, by priority. An invalid ID has none.
    #[inline]
    pub(super) fn to(&self, peer: NodeId) -> Range<RouteId> {
        self.by_peer.get(index(peer)).cloned().unwrap_or_default()
    }

    /// Returns the route of a datagram that `peer` has sent `from` an address to this node on `network`.
    #[inline]
    pub(super) fn find(&self, peer: NodeId, network: NetworkId, from: Ipv4Addr) -> Option<RouteId> {
        self.to(peer).find(|&id| self.all[id].network == network && self.all[id].to == from)
    }

    fn add_peer(&mut self, config: &ClusterConfig, me: NodeId, peer: NodeId) {
        let address = |node, network: NetworkId| {
            config.nodes[index(node)].addresses.get(usize::from(network.0)).copied().flatten()
        };
        let crosses_sites = config.nodes[index(me)].site != config.nodes[index(peer)].site;
        for network in config.internal_networks().filter(|&network| address(me, network).is_some())
        {
            for remote in config.internal_networks() {
                let Some(to) = address(peer, remote) else { continue };
                let crosses_subnets = remote != network;
                let is_either_shared =
                    address(peer, network).is_some() || address(me, remote).is_some();
                let may_cross = config.is_failover_cluster()
                    && (!is_either_shared || config.profile.plumb_all_cross_subnet_routes);
                if crosses_subnets && !may_cross {
                    continue;
                }
                self.all.push(Route {
                    peer,
                    network,
                    to,
                    crosses_subnets,
                    timing: HeartbeatTiming::new(config, crosses_subnets, crosses_sites),
                    is_lost: true,
                    received_at: SimTime::ZERO,
                    next_request: SimTime::ZERO,
                    sent: 0,
                    unanswered: 0,
                });
            }
        }
    }
}

impl Index<RouteId> for Routes {
    type Output = Route;

    #[inline]
    fn index(&self, id: RouteId) -> &Route {
        &self.all[id]
    }
}

impl IndexMut<RouteId> for Routes {
    #[inline]
    fn index_mut(&mut self, id: RouteId) -> &mut Route {
        &mut self.all[id]
    }
}
