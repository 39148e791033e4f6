//! A host's wall clock: simulated time plus an offset that can jump and a rate that can drift.
//!
//! Skew affects only code that reads the clock ([`WallTime`] timestamps). Retry intervals use
//! monotonic time, as in NetBT and WINS.

use winstorm_base::{SimTime, WallTime};

/// The number of nanoseconds in a second. Drift is given in nanoseconds gained per second, so drift
/// calculations divide by this number.
const NANOS_PER_SEC: i128 = 1_000_000_000;

/// A host's wall clock, with an adjustable offset and drift.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Clock {
    /// Wall time minus simulated time at `since`, in nanoseconds.
    offset_ns: i64,
    /// Nanoseconds gained (negative: lost) per second of simulated time.
    drift_ns_per_s: i32,
    /// The time at which the offset or drift was last changed.
    since: SimTime,
}

impl Clock {
    /// Creates a clock that is initially off by `offset_ns` nanoseconds and gains `drift_ns_per_s`
    /// nanoseconds per second.
    pub fn new(offset_ns: i64, drift_ns_per_s: i32) -> Clock {
        Clock { offset_ns, drift_ns_per_s, since: SimTime::ZERO }
    }

    /// Returns the clock's reading at `now`, which is never earlier than 1970.
    #[inline]
    pub fn wall(&self, now: SimTime) -> WallTime {
        WallTime((i128::from(now.0) + self.offset_at(now)).clamp(0, i128::from(u64::MAX)) as u64)
    }

    /// Steps the clock by `nanos` nanoseconds, backwards if negative.
    pub fn jump(&mut self, now: SimTime, nanos: i64) {
        self.rebase(now);
        self.offset_ns = self.offset_ns.saturating_add(nanos);
    }

    /// Sets the drift, in nanoseconds gained per second, from `now` on.
    pub fn set_drift(&mut self, now: SimTime, drift_ns_per_s: i32) {
        self.rebase(now);
        self.drift_ns_per_s = drift_ns_per_s;
    }

    /// Returns the current drift in nanoseconds gained per second.
    pub fn drift(&self) -> i32 {
        self.drift_ns_per_s
    }

    fn rebase(&mut self, now: SimTime) {
        self.offset_ns =
            self.offset_at(now).clamp(i128::from(i64::MIN), i128::from(i64::MAX)) as i64;
        self.since = now;
    }

    fn offset_at(&self, now: SimTime) -> i128 {
        if self.drift_ns_per_s == 0 {
            // Most clocks do not drift, so skip the slow division.
            return self.offset_ns.into();
        }
        let elapsed = i128::from(now.since(self.since).0);
        i128::from(self.offset_ns) + elapsed * i128::from(self.drift_ns_per_s) / NANOS_PER_SEC
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::SimDuration;

    #[test]
    fn jumps_and_drift_add_up() {
        let mut clock = Clock::new(-5, 0);
        assert_eq!(clock.wall(SimTime::ZERO), WallTime(0), "no time before the epoch");
        let hour = SimTime::ZERO + SimDuration::from_hours(1);
        clock.jump(hour, 5 + 2_000_000_000);
        assert_eq!(clock.wall(hour).0, hour.0 + 2_000_000_000);
        clock.set_drift(hour, 1_000_000); // gains a millisecond a second
        let later = hour + SimDuration::from_secs(1000);
        assert_eq!(clock.wall(later).0, later.0 + 3_000_000_000);
        clock.set_drift(later, 0);
        let end = later + SimDuration::from_hours(5);
        assert_eq!(clock.wall(end).0, end.0 + 3_000_000_000);
    }
}
