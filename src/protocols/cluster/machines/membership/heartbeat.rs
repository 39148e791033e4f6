//! Heartbeats, which each member sends to every other member on each internal network (KB 892422).
//!
//! Client-only networks never carry heartbeats, even if no other network works (Q176320). An
//! interface that is silent for a few periods is lost (event 1123) until it is heard from again
//! (1122). A node whose interfaces are all silent for longer is presumed dead (1126), and a regroup
//! decides the outcome. Failover clusters use [`super::route_health`] instead.

use super::routes::{Route, RouteId};
use super::{Membership, Mode, index};
use crate::machines::context::Context;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, ClusterOutput};
use crate::machines::wire::{ClusterBody, ClusterHeader, NetworkId, NodeId, NodeSet, Packet, Wire};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, earliest};

impl Membership {
    #[inline]
    pub(super) fn on_heartbeat(
        &mut self,
        header: &ClusterHeader,
        route: RouteId,
        epoch: u64,
        cx: &mut Context<'_>,
    ) {
        let from = NodeId(header.from);
        if !self.is_current(header) {
            return self.poison(header, cx);
        }
        self.record_reception(route, cx);
        if self.members.contains(from) && epoch > self.epoch && self.regroup.is_none() {
            // The sender has completed a regroup that this node missed.
            self.start_regroup(epoch + 1, cx);
        }
    }

    /// Tells a non-member that behaves like a member that it must halt.
    pub(super) fn poison(&mut self, header: &ClusterHeader, cx: &mut Context<'_>) {
        let known = self.incarnation_of(NodeId(header.from));
        // A datagram from an earlier incarnation is merely late; its node has already restarted.
        let late = known != 0 && header.incarnation <= known;
        // A view of a failover cluster may lack quorum, so it has no right to halt others.
        if !self.is_active_member() || late || cx.config.is_failover_cluster() {
            return;
        }

        let body = ClusterBody::Poison { epoch: self.epoch, members: self.members.bits() };
        self.reply(header, body, cx);
    }

    /// Records that a packet has arrived on `route`.
    #[inline]
    pub(super) fn record_reception(&mut self, route: RouteId, cx: &mut Context<'_>) {
        let route = &mut self.routes[route];
        route.received_at = cx.now.time;
        if route.is_lost && !self.members.contains(route.peer) {
            route.is_lost = false;
        } else if route.is_lost && !cx.config.is_failover_cluster() {
            route.is_lost = false;
            cx.log(ClusterEvent::InterfaceResponded { node: route.peer, network: route.network });
        }
    }

    /// Sends this node's heartbeats, and starts a regroup if a member has been silent for too long.
    pub(super) fn heartbeat_tick(&mut self, cx: &mut Context<'_>) {
        let dead = self.send_heartbeats(cx);
        self.ping_gateways(cx);
        if cx.config.is_failover_cluster() {
            self.lose(dead, cx);
        } else if !dead.is_empty() && self.regroup.is_none() {
            cx.observe(ClusterObservation::Silent(dead));
            self.start_regroup(self.epoch + 1, cx);
        }
    }

    /// Sends this node's heartbeats and returns the members that have been silent for too long. The
    /// network driver does this even while the service hangs.
    pub(crate) fn send_heartbeats(&mut self, cx: &mut Context<'_>) -> NodeSet {
        if cx.config.is_failover_cluster() {
            return self.send_requests(cx);
        }
        self.schedule_heartbeat(cx);
        let config = cx.config;
        let now = cx.now.time;
        let profile = &config.profile;
        let interface_limit = profile.heartbeat * u64::from(profile.interface_lost_after);
        let body = ClusterBody::Heartbeat { epoch: self.epoch, members: self.members.bits() };
        let mut dead = NodeSet::EMPTY;
        for node in self.members.except(cx.me).iter() {
            let mut silent = true;
            let packet = Packet { header: self.header(node, cx), body: body.clone() };
            // The heartbeat is the same on every network.
            let bytes = cx.out.write(|out| packet.encode(out));
            for id in self.routes.to(node) {
                let Route { network, to, .. } = self.routes[id];
                if !self.is_down(network) {
                    cx.out.push(ClusterOutput::Send { network, to, bytes });
                }
                let route = &mut self.routes[id];
                let silence = now.since(route.received_at);
                if silence >= interface_limit && !route.is_lost {
                    route.is_lost = true;
                    cx.log(ClusterEvent::InterfaceLost { node, network });
                }
                silent &= silence >= route.timing.timeout();
            }
            if silent {
                dead.insert(node);
            }
        }
        dead
    }

    /// Handles a datagram while the service hangs. The network driver still records heartbeats.
    pub(crate) fn driver_datagram(
        &mut self,
        network: NetworkId,
        from: Ipv4Addr,
        bytes: &[u8],
        cx: &mut Context<'_>,
    ) {
        let Ok(Packet { header, body }) = Packet::decode(bytes) else { return };
        let Some(route) = self.routes.find(NodeId(header.from), network, from) else { return };
        match body {
            ClusterBody::Heartbeat { .. }
                if self.mode == Mode::Member && self.is_current(&header) =>
            {
                self.record_reception(route, cx)
            }
            ClusterBody::HeartbeatRequest(number) => self.on_request(&header, route, number, cx),
            ClusterBody::HeartbeatResponse(number) => self.on_response(&header, route, number),
            _ => {}
        }
    }

    /// Returns the time at which the network driver next sends heartbeats.
    pub(crate) fn driver_deadline(&self) -> Option<SimTime> {
        self.heartbeat_due
    }

    /// Schedules the next heartbeat.
    pub(super) fn schedule_heartbeat(&mut self, cx: &Context<'_>) {
        self.heartbeat_due = None;
        if self.members.len() < 2 || !self.is_active_member() {
            return;
        }
        if !cx.config.is_failover_cluster() {
            self.heartbeat_due = Some(next_tick(cx.config.profile.heartbeat, cx));
            return;
        }
        for id in self.members.iter().flat_map(|node| self.routes.to(node)) {
            self.heartbeat_due =
                earliest(&[self.heartbeat_due, Some(self.routes[id].next_request)]);
        }
    }

    /// Restarts the silence timers of a new member, so that it has the full timeout to be heard
    /// from.
    pub(super) fn restart_silence_timers(&mut self, node: NodeId, cx: &Context<'_>) {
        for id in self.routes.to(node) {
            let route = &mut self.routes[id];
            route.is_lost |= cx.now.time.since(route.received_at) > route.timing.delay;
            route.received_at = cx.now.time;
            route.unanswered = 0;
            route.next_request = next_tick(route.timing.delay, cx);
        }
    }
}

/// Returns the time of the next heartbeat with this `interval`. Periods are counted from the start of the
/// service. Each node adds its own offset, so that nodes that start together do not all send at once.
pub(super) fn next_tick(interval: SimDuration, cx: &Context<'_>) -> SimTime {
    let period = interval.nanos().max(1);
    let share = period / cx.config.nodes.len().max(1) as u64;
    let first = cx.started + cx.timer_phase.first_wait(interval);
    let phase = (first.nanos() + share * index(cx.me) as u64) % period;
    let now = cx.now.time.nanos();
    let next = now - now % period + phase;
    SimTime(if next > now { next } else { next + period })
}
