//! Heartbeats, which each member sends to every other member on each internal network (KB 892422).
//!
//! Client-only networks never carry heartbeats, even if no other network works (Q176320). An
//! interface that is silent for a few periods is lost (event 1123) until it is heard from again
//! (1122). A node whose interfaces are all silent for longer is presumed dead (1126), and a regroup
//! decides the outcome.

use super::{LastReceived, MemberMode, Membership, address, index};
use crate::step::ClusterContext;
use crate::wire::{ClusterBody, ClusterHeader, Packet, Wire};
use crate::{ClusterEvent, ClusterObservation, NetworkId, NodeId, NodeSet};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;

impl Membership {
    pub(super) fn on_heartbeat(
        &mut self,
        header: &ClusterHeader,
        network: NetworkId,
        epoch: u64,
        step: &mut ClusterContext<'_>,
    ) {
        let from = NodeId(header.from);
        if !self.is_current(header) {
            return self.poison(header, step);
        }
        self.record_reception(from, network, step);
        if self.members.contains(from) && epoch > self.epoch && self.regroup.is_none() {
            // The sender has completed a regroup that this node missed.
            self.start_regroup(epoch + 1, step);
        }
    }

    /// Tells a non-member that behaves like a member that it must halt.
    pub(super) fn poison(&mut self, header: &ClusterHeader, step: &mut ClusterContext<'_>) {
        let from = NodeId(header.from);
        let known = self.peers[index(from)].incarnation;
        // A datagram from an earlier incarnation is merely late; its node has already restarted.
        let late = known != 0 && header.incarnation <= known;
        if self.mode != MemberMode::Member || late || self.silenced {
            return;
        }
        let mut poison = self.header(from, step);
        poison.to_incarnation = header.incarnation;
        let body = ClusterBody::Poison { epoch: self.epoch, members: self.members.bits() };
        let packet = Packet { header: poison, body };
        let config = step.config;
        for network in config.internal_networks() {
            self.send_packet(network, &packet, step);
        }
    }

    /// Records that a packet from `node` arrived on `network`.
    pub(super) fn record_reception(
        &mut self,
        node: NodeId,
        network: NetworkId,
        step: &mut ClusterContext<'_>,
    ) {
        let place = index(node) * step.config.networks.len() + network.0 as usize;
        let received = &mut self.last_received[place];
        received.at = step.now.time;
        if received.lost {
            received.lost = false;
            if self.members.contains(node) {
                step.log(ClusterEvent::InterfaceResponded { node, network });
            }
        }
    }

    /// Sends this node's heartbeats, and starts a regroup if a member has been silent for too long.
    pub(super) fn heartbeat_tick(&mut self, step: &mut ClusterContext<'_>) {
        let dead = self.send_heartbeats(step);
        if !dead.is_empty() && self.regroup.is_none() {
            step.observe(ClusterObservation::Silent(dead));
            self.start_regroup(self.epoch + 1, step);
        }
    }

    /// Sends this node's heartbeats and returns the members that have been silent for too long. The
    /// network driver does this even while the service hangs.
    pub(crate) fn send_heartbeats(&mut self, step: &mut ClusterContext<'_>) -> NodeSet {
        self.schedule_heartbeat(step);
        let (config, now) = (step.config, step.now.time);
        let profile = &config.profile;
        let interface_limit = profile.heartbeat * u64::from(profile.interface_lost_after);
        let node_limit = profile.heartbeat * u64::from(profile.node_lost_after);
        let mut dead = NodeSet::EMPTY;
        for node in self.members.without(NodeSet::only(step.me)).iter() {
            let mut silent = true;
            for network in config.internal_networks() {
                if address(step, node, network).is_none()
                    || address(step, step.me, network).is_none()
                {
                    continue;
                }
                let body =
                    ClusterBody::Heartbeat { epoch: self.epoch, members: self.members.bits() };
                self.send_on(network, node, body, step);
                let place = index(node) * config.networks.len() + network.0 as usize;
                let received = &mut self.last_received[place];
                let silence = now.since(received.at);
                if silence >= interface_limit && !received.lost {
                    received.lost = true;
                    step.log(ClusterEvent::InterfaceLost { node, network });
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
        step: &mut ClusterContext<'_>,
    ) {
        let Ok(Packet { header, body: ClusterBody::Heartbeat { .. } }) = Packet::decode(bytes)
        else {
            return;
        };
        let sender = NodeId(header.from);
        let known = address(step, sender, network) == Some(from);
        if self.mode == MemberMode::Member && known && sender != step.me && self.is_current(&header)
        {
            self.record_reception(sender, network, step);
        }
    }

    /// Returns the time at which the network driver next sends heartbeats.
    pub(crate) fn driver_deadline(&self) -> Option<SimTime> {
        self.heartbeat_due
    }

    /// Schedules the next heartbeat at this node's own offset within the period, so that the nodes
    /// do not all send at once.
    pub(super) fn schedule_heartbeat(&mut self, step: &ClusterContext<'_>) {
        let alone = self.members.len() < 2;
        if alone || self.silenced || self.mode != MemberMode::Member {
            self.heartbeat_due = None;
            return;
        }
        let period = step.config.profile.heartbeat.nanos().max(1);
        let share = period / step.config.nodes.len().max(1) as u64;
        let phase = share * index(step.me) as u64;
        let now = step.now.time.nanos();
        let next = now - now % period + phase;
        self.heartbeat_due = Some(SimTime(if next > now { next } else { next + period }));
    }

    /// Restarts the silence timers of a new member, so that it has the full timeout to be heard
    /// from.
    pub(super) fn restart_silence_timers(&mut self, node: NodeId, step: &ClusterContext<'_>) {
        let networks = step.config.networks.len();
        let lost_after = step.config.profile.heartbeat;
        for received in &mut self.last_received[index(node) * networks..][..networks] {
            let LastReceived { at, lost } = *received;
            let stale = lost || step.now.time.since(at) > lost_after;
            *received = LastReceived { at: step.now.time, lost: stale };
        }
    }
}
