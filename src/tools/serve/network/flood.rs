//! Per-address rate limiting: a token bucket for each source, in a table of fixed size.
//!
//! The table is set-associative. An address maps to a few slots, and a new address evicts the least
//! recently used one, so a flood from many addresses needs no extra memory. An evicted source
//! starts again with a full bucket, so the limiter may admit slightly too much but never too
//! little.

use std::net::Ipv4Addr;
use winstorm_base::{SimTime, hash_bytes};

/// Number of sources tracked. This exceeds the number of clients that a WINS server sees in any one
/// second.
const SOURCES_MAX: usize = 4096;
/// The number of table slots that the rate limiter searches to find or store the token bucket of a
/// source address.
const WAYS: usize = 4;

/// The token bucket of one source address.
#[derive(Copy, Clone, Debug, Default)]
struct Bucket {
    address: u32,
    tokens: u32,
    last: SimTime,
}

/// A per-address request rate limiter.
#[derive(Debug)]
pub(crate) struct RateLimiter {
    rate: u32,
    buckets: Vec<Bucket>,
    loopback_too: bool,
}

impl RateLimiter {
    /// Creates a limiter that admits `rate` requests per second from each address, in bursts of up
    /// to twice that number. A rate of zero admits everything. Loopback addresses are limited only
    /// if `loopback_too` is set.
    pub(crate) fn new(rate: u32, loopback_too: bool) -> RateLimiter {
        let size = if rate == 0 { 0 } else { SOURCES_MAX };
        RateLimiter { rate, buckets: vec![Bucket::default(); size], loopback_too }
    }

    /// Returns `true` if a request from `from` may be processed now, and consumes a token.
    pub(crate) fn admits(&mut self, from: Ipv4Addr, now: SimTime) -> bool {
        if self.rate == 0 || (from.is_loopback() && !self.loopback_too) {
            return true;
        }
        let full = self.rate.saturating_mul(2);
        let bucket = self.bucket(from, now, full);
        let earned = now.since(bucket.last).0.saturating_mul(u64::from(full / 2)) / 1_000_000_000;
        if earned > 0 {
            let tokens = u64::from(bucket.tokens).saturating_add(earned);
            bucket.tokens = tokens.min(u64::from(full)) as u32;
            bucket.last = now;
        }
        let admitted = bucket.tokens > 0;
        bucket.tokens = bucket.tokens.saturating_sub(1);
        admitted
    }

    /// Returns the token bucket of the sender `from`. A new sender gets a bucket with `full`
    /// tokens, which may displace another sender's bucket.
    fn bucket(&mut self, from: Ipv4Addr, now: SimTime, full: u32) -> &mut Bucket {
        let address = from.to_bits();
        let sets = self.buckets.len() / WAYS;
        let set = hash_bytes(&from.octets()) as usize % sets * WAYS;
        let ways = &mut self.buckets[set..set + WAYS];
        let at = ways.iter().position(|bucket| bucket.address == address).unwrap_or_else(|| {
            let oldest = (0..WAYS).min_by_key(|&way| ways[way].last).expect("a set has slots");
            ways[oldest] = Bucket { address, tokens: full, last: now };
            oldest
        });
        &mut ways[at]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::SimDuration;

    fn admitted(limiter: &mut RateLimiter, from: [u8; 4], at: SimTime, count: u32) -> u32 {
        (0..count).filter(|_| limiter.admits(from.into(), at)).count() as u32
    }

    #[test]
    fn an_address_gets_its_rate_and_others_do_not_notice() {
        let mut limiter = RateLimiter::new(100, false);
        let start = SimTime(1_000_000_000);
        assert_eq!(admitted(&mut limiter, [10, 0, 0, 1], start, 1000), 200);
        assert_eq!(admitted(&mut limiter, [10, 0, 0, 2], start, 150), 150);
        let later = start + SimDuration::from_millis(500);
        assert_eq!(admitted(&mut limiter, [10, 0, 0, 1], later, 1000), 50);
        assert_eq!(admitted(&mut limiter, [127, 0, 0, 1], start, 1000), 1000);
        let mut strict = RateLimiter::new(100, true);
        assert_eq!(admitted(&mut strict, [127, 0, 0, 1], start, 1000), 200);
    }

    #[test]
    fn small_steps_of_time_earn_as_much_as_large_ones() {
        let mut limiter = RateLimiter::new(100, false);
        admitted(&mut limiter, [10, 0, 0, 1], SimTime(1), 200);
        let through: u32 = (1..=1000)
            .map(|n| admitted(&mut limiter, [10, 0, 0, 1], SimTime(1 + n * 1_000_000), 5))
            .sum();
        assert_eq!(through, 100);
    }

    #[test]
    fn many_addresses_cost_no_memory() {
        let mut limiter = RateLimiter::new(10, false);
        for n in 0..100_000u32 {
            limiter.admits(Ipv4Addr::from_bits(0x0A00_0000 + n), SimTime(u64::from(n)));
        }
        assert_eq!(limiter.buckets.len(), SOURCES_MAX);
    }
}
