//! Finds out whose adapter has failed when two members miss each other on a network for clients (KB 242600).
//!
//! The nodes at both ends ping a host outside the cluster, and tell each other the result over the other
//! networks. A node that gets no reply while its peer gets one has the failed interface. If both get one, or
//! neither does, the network counts as at fault, and nothing moves (KB 814459).

use super::Membership;
use super::routes::Route;
use crate::machines::config::NetworkRole;
use crate::machines::context::Context;
use crate::machines::io::{ClusterObservation, ClusterOutput};
use crate::machines::wire::{ClusterBody, InterfaceReport, NetworkId, NodeId, NodeSet};
use winstorm_base::{SimTime, SortedMap};

/// The number of successive pings without a reply that fail an interface. A report is valid for fewer
/// heartbeats, so one from before the gateway's own failure is never held against a node.
const PINGS_TO_FAIL: u32 = 3;

/// The number of heartbeats for which a report is valid.
const REPORT_LIFETIME: u64 = 2;

/// The tests of this node's interfaces.
#[derive(Clone, Debug, Default)]
pub(super) struct Pings {
    tests: SortedMap<NetworkId, Test>,
    /// The latest report of each peer about each network, with the time of its arrival.
    reports: SortedMap<(NetworkId, NodeId), (SimTime, InterfaceReport)>,
}

/// The pings on one network, for as long as heartbeats are missed there.
#[derive(Copy, Clone, Debug, Default)]
struct Test {
    /// The number of pings since the last reply.
    unanswered: u32,
    is_at_fault: bool,
}

impl Membership {
    /// Pings the gateway of each network on which heartbeats are missed, and ends the tests of the others.
    pub(super) fn ping_gateways(&mut self, cx: &mut Context<'_>) {
        let mut routes = self.members.iter().flat_map(|node| self.routes.to(node));
        let is_quiet = self.pings.tests.is_empty()
            && self.pings.reports.is_empty()
            && !routes.any(|id| self.routes[id].is_lost);
        if is_quiet || !cx.config.profile.pings_gateway {
            return;
        }
        for network in cx.config.internal_networks() {
            if self.estranged(network, cx).is_empty() {
                self.pings.tests.remove(&network);
                self.pings.reports.retain(|&(other, _), _| other != network);
            } else {
                self.pings.tests.entry(network).or_default();
                cx.out.push(ClusterOutput::Ping { network });
            }
        }
        self.review_interfaces(cx);
    }

    /// Takes the result of a ping, and reports it to the peers that it concerns.
    pub(crate) fn on_ping(&mut self, network: NetworkId, is_answered: bool, cx: &mut Context<'_>) {
        let mut does_peer_reach = false;
        for peer in self.estranged(network, cx).iter() {
            let report = InterfaceReport {
                network,
                misses_receiver: self.misses(peer, network, cx),
                reaches_gateway: is_answered,
            };
            self.send_everywhere(peer, ClusterBody::InterfaceReport(report), cx);
            does_peer_reach |=
                self.report_of(peer, network, cx).is_some_and(|report| report.reaches_gateway);
        }
        let Some(test) = self.pings.tests.get_mut(&network) else { return };
        if is_answered {
            *test = Test::default();
        } else {
            test.unanswered = test.unanswered.saturating_add(1);
            if test.unanswered >= PINGS_TO_FAIL && does_peer_reach && !test.is_at_fault {
                test.is_at_fault = true;
                cx.observe(ClusterObservation::GatewayUnanswered(network));
            }
        }
        self.review_interfaces(cx);
    }

    pub(super) fn on_interface_report(
        &mut self,
        peer: NodeId,
        report: InterfaceReport,
        cx: &Context<'_>,
    ) {
        if self.members.contains(peer) && self.route_within(peer, report.network).is_some() {
            self.pings.reports.insert((report.network, peer), (cx.now.time, report));
        }
    }

    /// Returns `true` if the pings have shown that this node's interface on `network` has failed.
    pub(super) fn has_failed_pings(&self, network: NetworkId, cx: &Context<'_>) -> bool {
        self.pings.tests.get(&network).is_some_and(|test| test.is_at_fault)
            && !self.estranged(network, cx).is_empty()
    }

    /// Returns the members that this node misses on `network`, or that miss it there. The set is empty if
    /// pings can decide nothing: no client uses the network, or this node knows that its link is down.
    fn estranged(&self, network: NetworkId, cx: &Context<'_>) -> NodeSet {
        let role = cx.config.networks[usize::from(network.0)].role;
        if role != NetworkRole::All || self.is_down(network) {
            return NodeSet::EMPTY;
        }
        let is_estranged = |&peer: &NodeId| {
            self.misses(peer, network, cx)
                || self.report_of(peer, network, cx).is_some_and(|report| report.misses_receiver)
        };
        self.members.iter().filter(is_estranged).collect()
    }

    /// Returns `true` if `peer` is silent on `network`, but is heard on another.
    fn misses(&self, peer: NodeId, network: NetworkId, cx: &Context<'_>) -> bool {
        let is_silent = |route: &Route| {
            if cx.config.is_failover_cluster() {
                return route.is_down();
            }
            let heartbeats = u64::from(cx.config.profile.interface_lost_after);
            cx.now.time.since(route.received_at) >= route.timing.delay * heartbeats
        };
        let mut routes = self.routes.to(peer).map(|id| &self.routes[id]);
        self.route_within(peer, network).is_some_and(is_silent)
            && routes.any(|route| route.network != network && !route.is_lost)
    }

    /// Returns the valid report of `peer` about `network`, if there is one.
    fn report_of(
        &self,
        peer: NodeId,
        network: NetworkId,
        cx: &Context<'_>,
    ) -> Option<InterfaceReport> {
        let &(at, report) = self.pings.reports.get(&(network, peer))?;
        let lifetime = self.route_within(peer, network)?.timing.delay * REPORT_LIFETIME;
        (cx.now.time.since(at) <= lifetime).then_some(report)
    }

    /// Returns the route to `peer` that stays within `network`.
    fn route_within(&self, peer: NodeId, network: NetworkId) -> Option<&Route> {
        let mut routes = self.routes.to(peer).map(|id| &self.routes[id]);
        routes.find(|route| route.network == network && !route.crosses_subnets)
    }
}
