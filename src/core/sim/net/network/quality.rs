//! How well a request and its response get through the network, computed without sending a packet.

use super::Network;
use crate::net::messages::MessageEffect;
use crate::net::round_trip::RoundTrip;
use crate::net::rules::{Endpoint, PacketAttributes, RuleEffect, SideMembers};
use winstorm_base::{ActorId, SimDuration, SimTime};

impl Network {
    /// Returns the quality of the current routes between `client` and the port `port` of `server`.
    /// Without a port, filters for certain ports are ignored. So is the state of the hosts and their
    /// interfaces, and no counter is updated.
    pub fn round_trip(
        &self,
        client: Endpoint,
        server: Endpoint,
        port: Option<u16>,
        now: SimTime,
    ) -> RoundTrip {
        let mut trip = RoundTrip {
            delivered_ppm: 1_000_000,
            has_bursts: false,
            added_delay: SimDuration::ZERO,
        };
        for (from, to, port) in [(client, server, port), (server, client, None)] {
            let Some(route) = self.route(from.0, to.0) else {
                return RoundTrip { delivered_ppm: 0, ..trip };
            };
            for medium in route {
                let place = medium.place;
                trip.lose(medium.config.loss);
                let packet = PacketAttributes { place, ..PacketAttributes::joining(from, to) };
                self.rules.degrade(&mut trip, &packet, port, now);
            }
        }
        trip
    }

    /// Returns `true` if a rule keeps a broadcast to `port`, which `from` sends, from reaching `to`.
    pub fn blocks_broadcast(&self, from: Endpoint, to: Endpoint, port: u16, now: SimTime) -> bool {
        let packet =
            PacketAttributes { port: Some((port, true)), ..PacketAttributes::joining(from, to) };
        self.rules.blocking_rule(&packet, now).is_some()
    }

    /// Returns `true` if a rule keeps dropping, delaying or corrupting some messages from `from` to `to`.
    pub fn may_spoil_messages(&self, from: ActorId, to: ActorId, now: SimTime) -> bool {
        self.rules.may_select_messages()
            && self.rules.effects(now).any(|effect| {
                matches!(effect, RuleEffect::Messages(rule) if !rule.acts_once
                    && rule.effect != MessageEffect::Duplicate
                    && rule.ends.matches(from, Some(to)))
            })
    }

    /// Returns the two sides of each partition that is active at `now`, in one direction or in both.
    pub fn partitions(&self, now: SimTime) -> impl Iterator<Item = [&SideMembers; 2]> {
        self.rules.effects(now).filter_map(|effect| match effect {
            RuleEffect::Partition { from, to, .. } => Some([from, to]),
            _ => None,
        })
    }
}
