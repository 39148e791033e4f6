//! A memory of fixed size for what happened a moment ago.

use std::net::SocketAddrV4;
use winstorm_base::{Digest, SimDuration, WallTime};
use winstorm_wire::Captured;

/// The oldest of so many entries gives way to a new one.
const WAYS: usize = 4;
/// Linux records a packet twice within this time where it passes two interfaces.
const TWICE_WITHIN: SimDuration = SimDuration::from_millis(5);
/// More packets than a name server gets in that time.
const TWICE_PACKETS: usize = 1 << 12;

/// When each of the last keys was marked. A key is a hash: see [`key_of`].
#[derive(Debug)]
pub(super) struct RecentKeys(Vec<[(u64, WallTime); WAYS]>);

/// Finds packets that a capture holds twice.
#[derive(Debug)]
pub struct Duplicates(RecentKeys);

/// The time between two moments: clocks of captures also step back.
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
    pub fn new(keys: usize) -> RecentKeys {
        RecentKeys(vec![Default::default(); keys / WAYS])
    }

    pub fn mark(&mut self, key: u64, time: WallTime) {
        let at = key as usize % self.0.len();
        let ways = &mut self.0[at];
        let old = ways.iter().position(|way| way.0 == key).unwrap_or(WAYS - 1);
        ways.copy_within(..old, 1);
        ways[0] = (key, time);
    }

    pub fn has(&self, key: u64, time: WallTime, within: SimDuration) -> bool {
        self.0[key as usize % self.0.len()]
            .iter()
            .any(|way| way.0 == key && apart(way.1, time) <= within)
    }
}

impl Default for Duplicates {
    fn default() -> Duplicates {
        Duplicates(RecentKeys::new(TWICE_PACKETS))
    }
}

impl Duplicates {
    /// Whether a datagram with the same ends, IP identification and payload was given within 5 ms.
    pub fn is_repeated(&mut self, packet: &Captured<'_>) -> bool {
        let key = key_of(&[packet.from, packet.to], packet.ip_id, &packet.payload);
        let is_repeated = self.0.has(key, packet.time, TWICE_WITHIN);
        if !is_repeated {
            self.0.mark(key, packet.time);
        }
        is_repeated
    }
}
