//! Packet loss in bursts, by the two-state Markov chain of Gilbert ("Capacity of a Burst-Noise
//! Channel", 1960). The chain takes one step per packet. Every packet is lost during a burst, and
//! none is lost between bursts.

use winstorm_base::{Odds, RngStream};

/// The parameters of packet loss in bursts.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct BurstLoss {
    pub(super) odds: Odds,
    mean_length: u32,
}

impl BurstLoss {
    /// Creates a model that loses the share `odds` of all packets, in bursts of `mean_length`
    /// packets on average.
    ///
    /// Returns `None` if `mean_length` is zero or `odds` exceeds `mean_length / (mean_length + 1)`.
    /// No higher share is possible, because at least one packet passes between two bursts.
    pub fn new(odds: Odds, mean_length: u32) -> Option<BurstLoss> {
        let model = BurstLoss { odds, mean_length };
        let (lost, room) = model.start_odds();
        (room > 0 && lost <= room).then_some(model)
    }

    /// Returns the probability that a burst starts after a delivered packet, as a fraction.
    fn start_odds(self) -> (u64, u64) {
        let Odds { numerator, denominator } = self.odds;
        let delivered = u64::from(denominator.saturating_sub(numerator));
        (numerator.into(), delivered * u64::from(self.mean_length))
    }

    /// Returns `true` if the next packet is lost. `was_lost` is the state of the chain: the fate of
    /// the previous packet, or `None` before the first packet.
    pub(super) fn loses(self, was_lost: &mut Option<bool>, stream: &mut RngStream) -> bool {
        let (starts, of) = self.start_odds();
        *was_lost.insert(match *was_lost {
            // The chain starts in its stationary distribution, so that a short fault is unbiased.
            None => stream.bernoulli(self.odds),
            Some(true) => stream.below(self.mean_length.into()) != 0,
            Some(false) => stream.below(of) < starts,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::RngFactory;

    #[test]
    fn the_share_of_lost_packets_and_the_mean_length_are_as_given() {
        let model = BurstLoss::new(Odds { numerator: 1, denominator: 4 }, 8).unwrap();
        let (mut state, mut stream) = (None, RngFactory::new(1).stream("bursts"));
        let fates = Vec::from_iter((0..100_000).map(|_| model.loses(&mut state, &mut stream)));
        let lost = fates.iter().filter(|&&is_lost| is_lost).count();
        let bursts = fates.windows(2).filter(|pair| pair == &[false, true]).count();
        assert!((23_500..26_500).contains(&lost), "{lost} packets are lost");
        assert!((75..85).contains(&(lost * 10 / bursts)), "{lost} packets in {bursts} bursts");
    }

    #[test]
    fn a_packet_must_pass_between_two_bursts() {
        let accepts = |numerator, length| {
            BurstLoss::new(Odds { numerator, denominator: 100 }, length).is_some()
        };
        assert!(accepts(75, 3) && accepts(0, 3));
        assert!(!accepts(76, 3) && !accepts(100, 1000) && !accepts(0, 0));
    }
}
