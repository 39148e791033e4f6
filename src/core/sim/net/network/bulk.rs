//! Transfers that are too large to be simulated packet by packet.

use super::Network;
use crate::net::SubnetId;
use winstorm_base::{SimDuration, SimTime};

const SECOND: SimDuration = SimDuration::from_secs(1);

/// The use of one medium by bulk transfers.
#[derive(Clone, Debug, Default)]
pub(in crate::net) struct BulkLoad {
    /// The time up to which the bandwidth has been used.
    used_until: SimTime,
    /// The number of the second in which `urgent_bits` and `demands` have been requested.
    second: u64,
    urgent_bits: u64,
    /// The bits for which each of the other transfers has asked.
    demands: Vec<u64>,
    /// The most bits that one of those gets, going by the requests of the second before.
    share: u64,
}

impl BulkLoad {
    /// Records a request for `bits`, and returns how many of them a medium with this `rate` can carry.
    fn request(&mut self, bits: u64, is_urgent: bool, rate: u64, now: SimTime) -> u64 {
        let second = now.0 / SECOND.nanos();
        if std::mem::replace(&mut self.second, second) != second {
            self.share = fair_share(rate.saturating_sub(self.urgent_bits), &mut self.demands);
            self.demands.clear();
            self.urgent_bits = 0;
        }
        self.used_until = self.used_until.max(SimTime(now.0.saturating_sub(SECOND.nanos())));
        let (wanted, end) = if is_urgent {
            self.urgent_bits = self.urgent_bits.saturating_add(bits);
            // It also takes what the others are going to ask for.
            (bits, now + SECOND)
        } else {
            self.demands.push(bits);
            (bits.min(self.share), now)
        };
        let free = u128::from(end.since(self.used_until.min(end)).nanos());
        (free * u128::from(rate) / u128::from(SECOND.nanos())).min(wanted.into()) as u64
    }
}

/// Returns what the largest of `demands` may take of `capacity` under max-min fairness: small demands are met
/// in full, and the others get equal parts of the rest.
fn fair_share(mut capacity: u64, demands: &mut [u64]) -> u64 {
    demands.sort_unstable();
    let mut share = capacity;
    for (index, &demand) in demands.iter().enumerate() {
        share = capacity / (demands.len() - index) as u64;
        capacity -= demand.min(share);
    }
    share
}

impl Network {
    /// Takes up to `bits` from what the current route between two subnets could carry in the last second, and
    /// returns how many it has got. Each transfer calls this once a second.
    ///
    /// Urgent transfers are served first, and the others share the rest fairly. None of them delays packets,
    /// or is delayed by them. The caller must send a packet to learn whether the route works: without a
    /// route, nothing limits the result.
    pub fn reserve_bulk(
        &mut self,
        from: SubnetId,
        to: SubnetId,
        bits: u64,
        is_urgent: bool,
        now: SimTime,
    ) -> u64 {
        let mut limits = Vec::new();
        for index in self.route_indices(from, to).unwrap_or_default() {
            limits.extend(self.media[index].config.bandwidth_bits_per_s.map(|rate| (rate, index)));
        }
        // A fast medium is asked only for what the slower ones let through.
        limits.sort_unstable();
        let mut granted = bits;
        for &(rate, index) in &limits {
            granted = self.media[index]
                .bulk
                .get_or_insert_default()
                .request(granted, is_urgent, rate, now);
        }
        for &(rate, index) in &limits {
            let takes = u128::from(granted) * u128::from(SECOND.nanos()) / u128::from(rate);
            self.media[index].bulk.get_or_insert_default().used_until += SimDuration(takes as u64);
        }
        granted
    }
}
