//! The speed of the line to one node, as a channel has measured it.
//!
//! Heartbeats wait in the same queues as messages, so a channel keeps those queues short: it has only
//! as many bytes in flight as the line carries in one round trip and [`QUEUE_DELAY`]. How the product
//! paces its messages is not published, so the rule and its numbers are guesses.

use crate::machines::wire::{FRAGMENT_MAX, HEADER_LEN};
use winstorm_base::SimDuration;

/// The delay that a channel may add to a line, which is well below any heartbeat interval.
const QUEUE_DELAY: SimDuration = SimDuration::from_millis(250);

/// The time for one byte on a line that has not been measured, which is about that of 9.6 kbit/s.
const SLOWEST_BYTE: SimDuration = SimDuration::from_micros(800);

/// The bytes that IPv4 and UDP (28), the cluster's header, the segment's (28) and the checksum (4) add.
const OVERHEAD: usize = 28 + HEADER_LEN + 28 + 4;

/// The measurements of one line. A *flight* is the unacknowledged segments, in bytes with their headers.
#[derive(Copy, Clone, Debug)]
pub(super) struct Pacing {
    /// The size of the latest flight that was measured. Never zero.
    flight: usize,
    /// The time until that flight was acknowledged.
    round_trip: SimDuration,
    /// The shortest round trip, which stands for a line without queues. `None` before the first.
    shortest: Option<SimDuration>,
}

impl Default for Pacing {
    fn default() -> Pacing {
        Pacing { flight: 1, round_trip: SLOWEST_BYTE, shortest: None }
    }
}

impl Pacing {
    /// Returns the bytes that a segment with this much `payload` adds to a flight.
    pub(super) const fn size_of(payload: usize) -> usize {
        payload + OVERHEAD
    }

    /// Records that the last segment of a `flight` was acknowledged after `round_trip`.
    pub(super) fn measure(&mut self, flight: usize, round_trip: SimDuration) {
        assert_ne!(flight, 0, "a flight includes its last segment");
        let shortest = self.shortest.map_or(round_trip, |shortest| shortest.min(round_trip));
        *self = Pacing { flight, round_trip, shortest: Some(shortest) };
    }

    /// Returns `true` if a further segment may follow `flight`.
    pub(super) fn has_room(&self, flight: usize) -> bool {
        flight < Pacing::size_of(FRAGMENT_MAX)
            || self.expected(flight) < self.shortest.unwrap_or_default() + QUEUE_DELAY
    }

    /// Returns the time before which the last segment of a `flight` must not count as lost.
    pub(super) fn timeout(&self, flight: usize) -> SimDuration {
        self.expected(flight) * 2
    }

    /// Returns the longest round trip that `flight` can have on an unchanged line. A smaller flight than
    /// the measured one may take just as long, and a larger one at most proportionally longer.
    fn expected(&self, flight: usize) -> SimDuration {
        self.round_trip * flight.max(self.flight) as u64 / self.flight as u64
    }
}
