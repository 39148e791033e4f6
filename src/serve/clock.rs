//! Converts the system clocks to the time that the state machines use.
//!
//! Monotonic time counts from program start and never jumps. Wall time is in nanoseconds since 1970
//! and follows the system clock in steps. Small differences are ignored, so that a recording needs
//! to store only real changes.

#![expect(clippy::disallowed_types, reason = "the edge where wall time comes in")]

use std::time::{Instant, SystemTime, UNIX_EPOCH};
use winstorm_base::{Now, SimTime, WallTime};

/// The largest drift between the monotonic clock and the system clock that is ignored, in
/// nanoseconds.
///
/// Without this tolerance, a gradually adjusted system clock would give every input a different
/// offset between the two times.
const TOLERANCE_NS: u64 = 1_000_000;

/// A source of monotonic time and wall time.
#[derive(Debug)]
pub(super) struct RealClock {
    started: Instant,
    /// The wall time at which the clock was started, in nanoseconds. This estimate is corrected
    /// when the system clock is adjusted.
    epoch_ns: u64,
}

impl RealClock {
    pub(super) fn start() -> RealClock {
        let mut clock = RealClock { started: Instant::now(), epoch_ns: 0 };
        clock.now();
        clock
    }

    /// Returns the current monotonic time and wall time.
    pub(super) fn now(&mut self) -> Now {
        let time = u64::try_from(self.started.elapsed().as_nanos()).unwrap_or(u64::MAX);
        let WallTime(wall) = time_of_day();
        let reckoned = self.epoch_ns.saturating_add(time);
        if wall.abs_diff(reckoned) > TOLERANCE_NS {
            self.epoch_ns = wall.saturating_sub(time);
        }
        Now { time: SimTime(time), wall: WallTime(self.epoch_ns.saturating_add(time)) }
    }
}

/// Returns the current time of the system clock.
pub fn time_of_day() -> WallTime {
    let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    WallTime(u64::try_from(wall.as_nanos()).unwrap_or(u64::MAX))
}
