//! A fixed-size cache of recent events.

use std::net::SocketAddrV4;
use winstorm_base::{Digest, SimDuration, WallTime};
use winstorm_wire::SniffedPacket;

/// The associativity of the cache. A new entry evicts the oldest one in its set.
const WAYS: usize = 4;
/// The maximum time between two copies of a packet for the second to count as a duplicate. Linux
/// captures a packet twice if it crosses two interfaces.
const DUPLICATE_WINDOW: SimDuration = SimDuration::from_millis(5);
/// The capacity of the duplicate cache, more packets than a name server receives within
/// `DUPLICATE_WINDOW`.
const DUPLICATE_CAPACITY: usize = 1 << 12;

/// A fixed-size cache of recently seen keys, each with the time at which it was last seen. Keys are
/// hashes from [`key_of`].
#[derive(Debug)]
pub(super) struct RecentKeys(Vec<[(u64, WallTime); WAYS]>);

/// Detects packets that occur twice in a capture.
#[derive(Debug)]
pub struct DuplicateFilter(RecentKeys);

/// Returns the absolute difference between two times. Either may be the later one, because a
/// capture's clock can step backwards.
pub(super) fn apart(a: WallTime, b: WallTime) -> SimDuration {
    SimDuration(a.0.abs_diff(b.0))
}

pub(super) fn key_of(ends: &[SocketAddrV4], id: u16, bytes: &[u8]) -> u64 {
    let mut digest = Digest::default();
    for end in ends {
        digest.fold(u64::from(end.ip().to_bits()) << 16 | u64::from(end.port()));
    }
    digest.fold(id.into());
    digest.fold_bytes(bytes);
    digest.value()
}

impl RecentKeys {
    pub(super) fn new(keys: usize) -> RecentKeys {
        RecentKeys(vec![Default::default(); keys / WAYS])
    }

    pub(super) fn mark(&mut self, key: u64, time: WallTime) {
        let at = key as usize % self.0.len();
        let ways = &mut self.0[at];
        let old = ways.iter().position(|way| way.0 == key).unwrap_or(WAYS - 1);
        ways.copy_within(..old, 1);
        ways[0] = (key, time);
    }

    pub(super) fn has(&self, key: u64, time: WallTime, within: SimDuration) -> bool {
        let ways = &self.0[key as usize % self.0.len()];
        ways.iter().any(|way| way.0 == key && apart(way.1, time) <= within)
    }
}

impl Default for DuplicateFilter {
    fn default() -> DuplicateFilter {
        DuplicateFilter(RecentKeys::new(DUPLICATE_CAPACITY))
    }
}

impl DuplicateFilter {
    /// Returns `true` if a datagram with the same endpoints, IP identification and payload was seen
    /// within 5 ms.
    pub fn is_repeated(&mut self, packet: &SniffedPacket<'_>) -> bool {
        let key = key_of(&[packet.from, packet.to], packet.ip_id, &packet.payload);
        let is_repeated = self.0.has(key, packet.time, DUPLICATE_WINDOW);
        if !is_repeated {
            self.0.mark(key, packet.time);
        }
        is_repeated
    }
}
