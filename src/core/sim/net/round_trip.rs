//! The loss and delay that a request and its response meet together.

use winstorm_base::{Odds, SimDuration};

/// The quality of the way from a client to a server and back.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RoundTrip {
    /// The probability that both the request and the response arrive, in parts per million.
    pub delivered_ppm: u32,
    /// Whether packets are lost in bursts, so that a retransmission tends to be lost too.
    pub has_bursts: bool,
    /// Whether a queue on the way is more than half full, so that it may soon drop packets.
    pub is_congested: bool,
    /// The shortest time that the round trip can take.
    pub least_time: SimDuration,
    /// The longest time that the round trip can take, with the queues as they are.
    pub most_time: SimDuration,
    /// The most that faults add to the time of the round trip.
    pub added_delay: SimDuration,
}

impl RoundTrip {
    /// A round trip that takes no time and always succeeds.
    pub const PERFECT: RoundTrip = RoundTrip {
        delivered_ppm: 1_000_000,
        has_bursts: false,
        is_congested: false,
        least_time: SimDuration::ZERO,
        most_time: SimDuration::ZERO,
        added_delay: SimDuration::ZERO,
    };

    /// Accounts for a fault that delays a packet by a time from `least` to `most`.
    pub(super) fn delay(&mut self, least: SimDuration, most: SimDuration) {
        self.least_time += least;
        self.most_time += most;
        self.added_delay += most;
    }

    /// Accounts for a place on the way that loses a packet with the probability `odds`.
    pub(super) fn lose(&mut self, odds: Odds) {
        let passing = u64::from(odds.denominator.saturating_sub(odds.numerator));
        let delivered = u64::from(self.delivered_ppm) * passing / u64::from(odds.denominator);
        self.delivered_ppm = delivered as u32;
    }
}
