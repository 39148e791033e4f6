//! How well a request and its response get through the network, computed without sending a packet.

use super::{Medium, Network};
use crate::net::messages::MessageEffect;
use crate::net::packet::PacketView;
use crate::net::round_trip::RoundTrip;
use crate::net::rules::{Endpoint, PacketAttributes, RuleEffect, SideMembers};
use winstorm_base::{ActorId, SimTime};

impl Network {
    /// Returns the quality of the current routes between `client` and `server`, for a request to `port` and
    /// a response to `client_port`. Without a port, filters for certain ports are ignored. So is the state
    /// of the hosts and their interfaces, and no counter is updated.
    pub fn round_trip(
        &self,
        (client, client_port): (Endpoint, Option<u16>),
        (server, port): (Endpoint, Option<u16>),
        now: SimTime,
    ) -> RoundTrip {
        let mut trip = RoundTrip::PERFECT;
        for (from, to, port) in [(client, server, port), (server, client, client_port)] {
            let Some(route) = self.route_indices(from.0, to.0) else {
                return RoundTrip { delivered_ppm: 0, ..trip };
            };
            for index in route {
                let medium @ &Medium { place, .. } = &self.media[index];
                medium.degrade(&mut trip, now);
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

    /// Returns `false` if [`Network::degrade_by_message`] would change nothing.
    pub fn may_select_messages(&self) -> bool {
        self.rules.may_select_messages()
    }

    /// Adds to `trip` what the active message rules would do to each repetition of `message`. `receiver` is
    /// `None` for a broadcast.
    pub fn degrade_by_message(
        &self,
        trip: &mut RoundTrip,
        (sender, receiver): (ActorId, Option<ActorId>),
        message: PacketView<'_>,
        now: SimTime,
    ) {
        for effect in self.rules.effects(now) {
            if let RuleEffect::Messages(rule) = effect
                && !rule.acts_once
                && rule.selects(sender, receiver, message)
            {
                match rule.effect {
                    MessageEffect::Drop => trip.delivered_ppm = 0,
                    // Some bits do not matter.
                    MessageEffect::FlipBit => trip.delivered_ppm /= 2,
                    MessageEffect::Delay(least, most) => trip.delay(least, most),
                    MessageEffect::Duplicate => {}
                }
            }
        }
    }

    /// Returns the two sides of each partition that is active at `now`, in one direction or in both.
    pub fn partitions(&self, now: SimTime) -> impl Iterator<Item = [&SideMembers; 2]> {
        self.rules.effects(now).filter_map(|effect| match effect {
            RuleEffect::Partition { from, to, .. } => Some([from, to]),
            _ => None,
        })
    }
}
