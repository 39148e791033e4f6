//! How well a request and its response get through the network, computed without sending a packet.

use super::Network;
use crate::net::rules::{Endpoint, PacketAttributes, RuleEffect, SideMembers};
use winstorm_base::{Odds, SimDuration, SimTime};

/// The quality of the way from a client to a server and back.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RoundTrip {
    /// The probability that both the request and the response arrive, in parts per million.
    pub delivered_ppm: u32,
    /// Whether packets are lost in bursts, so that a retransmission tends to be lost too.
    pub has_bursts: bool,
    /// The most that faults add to the time of the round trip.
    pub added_delay: SimDuration,
}

impl RoundTrip {
    /// Accounts for a place on the way that loses a packet with the probability `odds`.
    pub(in crate::net) fn lose(&mut self, odds: Odds) {
        let passing = u64::from(odds.denominator.saturating_sub(odds.numerator));
        let delivered = u64::from(self.delivered_ppm) * passing / u64::from(odds.denominator);
        self.delivered_ppm = delivered as u32;
    }
}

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

    /// Returns the two sides of each partition that is active at `now`, in one direction or in both.
    pub fn partitions(&self, now: SimTime) -> impl Iterator<Item = [&SideMembers; 2]> {
        self.rules.effects(now).filter_map(|effect| match effect {
            RuleEffect::Partition { from, to, .. } => Some([from, to]),
            _ => None,
        })
    }
}
