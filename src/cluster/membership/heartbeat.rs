//! Heartbeats, which each member sends to every other member on each internal network (KB 892422).
//!
//! Client-only networks never carry heartbeats, even if no other network works (Q176320). An
//! interface that is silent for a few periods is lost (event 1123) until it is heard from again
//! (1122). A node whose interfaces are all silent for longer is presumed dead (1126), and a regroup
//! decides the outcome.

use super::{LastReceived, Membership, Mode, address, index, interface};
use crate::context::Context;
use crate::wire::{ClusterBody, ClusterHeader, Packet, Wire};
use crate::{ClusterEvent, ClusterObservation, ClusterOutput, NetworkId, NodeId, NodeSet};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;

impl Membership {
    #[inline]
    pub(super) fn on_heartbeat(
        &mut self,
        header: &ClusterHeader,
        network: NetworkId,
        epoch: u64,
        cx: &mut Context<'_>,
    ) {
        let from = NodeId(header.from);
        if !self.is_current(header) {
            return self.poison(header, cx);
        }
        self.record_reception(from, network, cx);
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
        if self.mode != Mode::Member || late || self.silenced {
            return;
        }

        let body = ClusterBody::Poison { epoch: self.epoch, members: self.members.bits() };
        self.reply(header, body, cx);
    }

    /// Records that a packet from `node` arrived on `network`.
    #[inline]
    pub(super) fn record_reception(
        &mut self,
        node: NodeId,
        network: NetworkId,
        cx: &mut Context<'_>,
    ) {
        let received = &mut self.last_received[interface(cx, node, network)];
        received.at = cx.now.time;
        if std::mem::take(&mut received.lost) && self.members.contains(node) {
            cx.log(ClusterEvent::InterfaceResponded { node, network });
        }
    }

    /// Sends this node's heartbeats, and starts a regroup if a member has been silent for too long.
    pub(super) fn heartbeat_tick(&mut self, cx: &mut Context<'_>) {
        let dead = self.send_heartbeats(cx);
        if !dead.is_empty() && self.regroup.is_none() {
            cx.observe(ClusterObservation::Silent(dead));
            self.start_regroup(self.epoch + 1, cx);
        }
    }

    /// Sends this node's heartbeats and returns the members that have been silent for too long. The
    /// network driver does this even while the service hangs.
    pub(crate) fn send_heartbeats(&mut self, cx: &mut Context<'_>) -> NodeSet {
        self.schedule_heartbeat(cx);
        let config = cx.config;
        let now = cx.now.time;
        let profile = &config.profile;
        let interface_limit = profile.heartbeat * u64::from(profile.interface_lost_after);
        let node_limit = profile.heartbeat * u64::from(profile.node_lost_after);
        let body = ClusterBody::Heartbeat { epoch: self.epoch, members: self.members.bits() };
        let mut dead = NodeSet::EMPTY;
        for node in self.members.except(cx.me).iter() {
            let mut silent = true;
            let packet = Packet { header: self.header(node, cx), body: body.clone() };
            // The heartbeat is the same on every network.
            let bytes = cx.out.write(|out| packet.encode(out));
            for network in config.internal_networks() {
                let (Some(to), Some(_)) = (address(cx, node, network), address(cx, cx.me, network))
                else {
                    continue;
                };
                if !self.is_down(network) {
                    cx.out.push(ClusterOutput::Send { network, to, bytes });
                }
                let received = &mut self.last_received[interface(cx, node, network)];
                let silence = now.since(received.at);
                if silence >= interface_limit && !received.lost {
                    received.lost = true;
                    cx.log(ClusterEvent::InterfaceLost { node, network });
                }
                silent &= silence >= node_limit;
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
        let Ok(Packet { header, body: ClusterBody::Heartbeat { .. } }) = Packet::decode(bytes)
        else {
            return;
        };
        let sender = NodeId(header.from);
        let known = address(cx, sender, network) == Some(from);
        if self.mode == Mode::Member && known && sender != cx.me && self.is_current(&header) {
            self.record_reception(sender, network, cx);
        }
    }

    /// Returns the time at which the network driver next sends heartbeats.
    pub(crate) fn driver_deadline(&self) -> Option<SimTime> {
        self.heartbeat_due
    }

    /// Schedules the next heartbeat. Periods are counted from the start of the service. Each node
    /// adds its own offset, so that nodes that start together do not all send at once.
    pub(super) fn schedule_heartbeat(&mut self, cx: &Context<'_>) {
        let alone = self.members.len() < 2;
        if alone || self.silenced || self.mode != Mode::Member {
            self.heartbeat_due = None;
            return;
        }
        let period = cx.config.profile.heartbeat.nanos().max(1);
        let share = period / cx.config.nodes.len().max(1) as u64;
        let first = cx.started + cx.timer_phase.first_wait(cx.config.profile.heartbeat);
        let phase = (first.nanos() + share * index(cx.me) as u64) % period;
        let now = cx.now.time.nanos();
        let next = now - now % period + phase;
        self.heartbeat_due = Some(SimTime(if next > now { next } else { next + period }));
    }

    /// Restarts the silence timers of a new member, so that it has the full timeout to be heard
    /// from.
    pub(super) fn restart_silence_timers(&mut self, node: NodeId, cx: &Context<'_>) {
        let networks = cx.config.networks.len();
        let lost_after = cx.config.profile.heartbeat;
        for received in &mut self.last_received[index(node) * networks..][..networks] {
            let LastReceived { at, lost } = *received;
            let stale = lost || cx.now.time.since(at) > lost_after;
            *received = LastReceived { at: cx.now.time, lost: stale };
        }
    }
}
