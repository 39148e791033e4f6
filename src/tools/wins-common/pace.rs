//! The minimum rate that a real peer's messages must keep.

use winstorm_base::{SimDuration, SimTime};
use winstorm_netbios::wins::replication::RATE_MIN;

/// The period over which the rate is taken. It is twice the timeout for silence, so that a peer that
/// stops altogether is reported as silent, not as slow.
const PERIOD: SimDuration = SimDuration::from_mins(2);

/// The progress of an incoming message, measured against [`RATE_MIN`].
///
/// A fast start earns no credit, so it cannot be followed by hours of single bytes.
#[derive(Copy, Clone, Debug, Default)]
pub struct Pace {
    /// The start of the current period.
    since: SimTime,
    /// The number of bytes that have arrived in it.
    bytes: u64,
}

impl Pace {
    /// Begins to measure a message at `now`.
    pub fn new(now: SimTime) -> Pace {
        Pace { since: now, bytes: 0 }
    }

    /// Counts `bytes` that have arrived at `now`.
    pub fn add(&mut self, bytes: usize, now: SimTime) {
        self.bytes += bytes as u64;
        if self.bytes >= RATE_MIN * PERIOD.secs() {
            *self = Pace::new(now);
        }
    }

    /// Returns `true` if the last two minutes have brought too few bytes.
    pub fn is_too_slow(&self, now: SimTime) -> bool {
        now.since(self.since) > PERIOD
    }
}
