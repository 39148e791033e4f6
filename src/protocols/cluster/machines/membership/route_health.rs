//! The heartbeats of a failover cluster, and the state of its routes and interfaces.
//!
//! Each end of a route sends numbered requests and counts the missing responses, so a loss in one
//! direction fails both ends. A peer is lost when all routes to it are down. Three things skip that wait:
//! the loss of this node's own link, a clean stop, and the end of the peer's process on a running host.

use super::Membership;
use super::heartbeat::next_tick;
use super::routes::{Route, RouteId};
use crate::machines::context::Context;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, ClusterOutput};
use crate::machines::profile::ClusterVersion;
use crate::machines::wire::{ClusterBody, ClusterHeader, NetworkId, NodeSet};
use winstorm_base::earliest;

impl Route {
    /// Returns the number of requests that have had a whole interval for their response, in vain.
    fn missed(&self) -> u64 {
        self.unanswered.saturating_sub(1)
    }

    pub(super) fn is_down(&self) -> bool {
        self.missed() >= u64::from(self.timing.threshold)
    }

    /// Returns the number of missed heartbeats at which `version` logs a warning.
    fn warning_level(&self, version: ClusterVersion) -> u64 {
        if version >= ClusterVersion::W2019 {
            (u64::from(self.timing.threshold) * 2).div_ceil(5)
        } else {
            2
        }
    }
}

impl Membership {
    /// Sends the requests that are due, and returns the members to which all routes are down.
    pub(super) fn send_requests(&mut self, cx: &mut Context<'_>) -> NodeSet {
        let mut is_any_lost = false;
        self.heartbeat_due = None;
        for node in self.members.except(cx.me).iter() {
            for id in self.routes.to(node) {
                let route = &mut self.routes[id];
                if route.next_request <= cx.now.time {
                    route.next_request = next_tick(route.timing.delay, cx);
                    route.sent += 1;
                    route.unanswered += 1;
                    if route.missed() == route.warning_level(cx.config.profile.version)
                        && !route.is_lost
                    {
                        route.is_lost = true;
                        cx.log(ClusterEvent::HeartbeatsMissed { node, network: route.network });
                    }
                    self.send_on(id, ClusterBody::HeartbeatRequest(self.routes[id].sent), cx);
                }
                is_any_lost |= self.routes[id].is_lost;
                self.heartbeat_due =
                    earliest(&[self.heartbeat_due, Some(self.routes[id].next_request)]);
            }
        }
        if !is_any_lost && self.failed_interfaces.is_empty() {
            return NodeSet::EMPTY;
        }
        self.review_interfaces(cx);
        self.unreachable_members(cx)
    }

    /// Answers a heartbeat. A node that has been removed gets no answer, and finds out by its own timeout.
    #[inline]
    pub(super) fn on_request(
        &self,
        header: &ClusterHeader,
        route: RouteId,
        number: u64,
        cx: &mut Context<'_>,
    ) {
        if self.is_current(header) && self.members.contains(self.routes[route].peer) {
            self.send_on(route, ClusterBody::HeartbeatResponse(number), cx);
        }
    }

    #[inline]
    pub(super) fn on_response(&mut self, header: &ClusterHeader, route: RouteId, number: u64) {
        if self.is_current(header) {
            let route = &mut self.routes[route];
            route.unanswered = route.unanswered.min(route.sent.saturating_sub(number));
            route.is_lost &= route.missed() > 0;
        }
    }

    /// Returns `true` if all adapters over which this node could reach another are down.
    pub(crate) fn has_no_network(&self, cx: &Context<'_>) -> bool {
        !self.down.is_empty() && cx.config.node_ids().all(|node| self.best_route(node).is_none())
    }

    /// Takes the routes on `network` down at once, because this node's own address there has gone.
    pub(super) fn drop_routes(&mut self, network: NetworkId, cx: &mut Context<'_>) {
        cx.log(ClusterEvent::InterfaceFailed { network });
        for node in self.members.iter() {
            for id in self.routes.to(node) {
                let route = &mut self.routes[id];
                if route.network == network {
                    route.unanswered = u64::from(route.timing.threshold) + 1;
                    route.is_lost = true;
                }
            }
        }
        self.lose(self.unreachable_members(cx), cx);
    }

    /// Regroups without waiting for the members `lost`.
    pub(super) fn lose(&mut self, lost: NodeSet, cx: &mut Context<'_>) {
        if !self.dead.is_superset(lost) {
            cx.observe(ClusterObservation::Silent(lost.without(self.dead)));
        }
        self.dead = self.dead.union(lost);
        if !lost.is_empty() && self.regroup.is_none() {
            self.start_regroup(self.epoch + 1, cx);
        }
    }

    /// Tells the members of a failover cluster that this service's process has ended.
    pub(crate) fn reset_connections(&self, cx: &mut Context<'_>) {
        if cx.config.is_failover_cluster() {
            for node in self.members.except(cx.me).iter() {
                self.send_everywhere(node, ClusterBody::Reset, cx);
            }
        }
    }

    /// Reports the interfaces of this node that have entered or left the state Failed.
    pub(super) fn review_interfaces(&mut self, cx: &mut Context<'_>) {
        for network in cx.config.internal_networks() {
            let is_failed =
                self.is_interface_isolated(network) || self.has_failed_pings(network, cx);
            if is_failed == self.failed_interfaces.contains(&network) {
                continue;
            }
            self.failed_interfaces.retain(|&other| other != network);
            if is_failed {
                self.failed_interfaces.push(network);
                cx.log(ClusterEvent::InterfaceFailed { network });
            }
            cx.out.push(ClusterOutput::InterfaceState { network, is_failed });
        }
    }

    /// Returns `true` if this node is alone on `network`, and all its routes from there are down although
    /// a peer answers on another network. The cluster cannot tell which end is at fault, and fails both.
    fn is_interface_isolated(&self, network: NetworkId) -> bool {
        let mut has_live_peer = false;
        for node in self.members.iter() {
            let routes = || self.routes.to(node).map(|id| &self.routes[id]);
            for route in routes().filter(|route| route.network == network) {
                if !route.crosses_subnets || !route.is_down() {
                    return false;
                }
                has_live_peer |= routes().any(|other| !other.is_lost);
            }
        }
        has_live_peer
    }

    fn unreachable_members(&self, cx: &Context<'_>) -> NodeSet {
        let peers = self.members.except(cx.me).iter();
        peers.filter(|&node| self.routes.to(node).all(|id| self.routes[id].is_down())).collect()
    }
}
