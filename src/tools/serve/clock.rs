//! Converts the system clocks to the time that the state machines use.
//!
//! Monotonic time counts from program start and never jumps. Wall time is in nanoseconds since 1970
//! and follows the system clock in steps. Small differences are ignored, so that a recording needs
//! to store only real changes.

#![expect(clippy::disallowed_types, reason = "the edge where wall time comes in")]

use std::time::{Instant, SystemTime, UNIX_EPOCH};
use winstorm_base::{Now, SimDuration, SimTime, WallTime};

/// The largest drift between the monotonic clock and the system clock that is ignored, in
/// nanoseconds.
///
/// Without this tolerance, a gradually adjusted system clock would give every input a different
/// offset between the two times.
const TOLERANCE_NS: u64 = 1_000_000;

/// The smallest change of the system clock that is logged.
const LOGGED_JUMP: SimDuration = SimDuration::from_secs(2);

/// A source of monotonic time and wall time.
#[derive(Debug)]
pub(crate) struct RealClock {
    started: Instant,
    /// The wall time at which the clock was started, in nanoseconds. This estimate is corrected
    /// when the system clock is adjusted.
    epoch_ns: u64,
    /// The value of `epoch_ns` at the last call to [`RealClock::log_jump`].
    checked_epoch_ns: u64,
}

impl RealClock {
    pub(super) fn start() -> RealClock {
        let mut clock = RealClock { started: Instant::now(), epoch_ns: 0, checked_epoch_ns: 0 };
        clock.now();
        clock.checked_epoch_ns = clock.epoch_ns;
        clock
    }

    /// Logs a warning if the system clock has jumped since the last call.
    pub(super) fn log_jump(&mut self) {
        if let Some(jump) = self.take_jump() {
            tracing::warn!("the system clock jumped {jump}; records expire by this clock");
        }
    }

    fn take_jump(&mut self) -> Option<String> {
        let before = std::mem::replace(&mut self.checked_epoch_ns, self.epoch_ns);
        let jump = SimDuration(before.abs_diff(self.epoch_ns));
        let direction = if before < self.epoch_ns { "forward" } else { "back" };
        (jump >= LOGGED_JUMP).then(|| format!("{direction} by {} s", jump.secs()))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_is_reported_once() {
        let mut clock = RealClock::start();
        assert_eq!(clock.take_jump(), None);
        clock.epoch_ns -= SimDuration::from_hours(1).0;
        assert_eq!(clock.take_jump().as_deref(), Some("back by 3600 s"));
        assert_eq!(clock.take_jump(), None);
    }
}
