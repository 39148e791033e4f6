//! The loss and delay that a request and its response meet together.

use winstorm_base::{Odds, SimDuration};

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
    pub(super) fn lose(&mut self, odds: Odds) {
        let passing = u64::from(odds.denominator.saturating_sub(odds.numerator));
        let delivered = u64::from(self.delivered_ppm) * passing / u64::from(odds.denominator);
        self.delivered_ppm = delivered as u32;
    }
}
