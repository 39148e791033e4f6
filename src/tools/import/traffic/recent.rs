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
pub(super) struct RecentKeys {
    /// In each set, the entry that was marked last comes first.
    sets: Vec<[Entry; WAYS]>,
}

#[derive(Copy, Clone, Default, Debug)]
struct Entry {
    key: u64,
    seen_at: WallTime,
}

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
        RecentKeys { sets: vec![Default::default(); keys / WAYS] }
    }

    /// Records that `key` was seen at `time`.
    pub(super) fn mark(&mut self, key: u64, time: WallTime) {
        let index = key as usize % self.sets.len();
        let set = &mut self.sets[index];
        let replaced = set.iter().position(|entry| entry.key == key).unwrap_or(WAYS - 1);
        set.copy_within(..replaced, 1);
        set[0] = Entry { key, seen_at: time };
    }

    /// Returns `true` if `key` was last seen at most `within` before or after `time`.
    pub(super) fn has(&self, key: u64, time: WallTime, within: SimDuration) -> bool {
        let set = &self.sets[key as usize % self.sets.len()];
        set.iter().any(|entry| entry.key == key && apart(entry.seen_at, time) <= within)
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
