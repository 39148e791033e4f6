//! A host's clocks: a monotonic clock that can drift, and a wall clock that can also jump.
//!
//! The monotonic clock drives the timers of the host's services. It starts at zero with the run,
//! and equals simulation time unless it has drifted. The wall clock, which supplies [`WallTime`]
//! timestamps, is the monotonic clock plus an offset. A jump changes only the offset.

use winstorm_base::{SimTime, WallTime};

/// The number of nanoseconds in a second. Drift is given in nanoseconds gained per second, so drift
/// calculations divide by this number.
const NANOS_PER_SEC: i128 = 1_000_000_000;

/// The fewest nanoseconds by which a clock advances per second. Overlapping faults could otherwise
/// stop the clock or make it run backward.
const RATE_MIN: i128 = NANOS_PER_SEC / 10;

/// A host's monotonic clock and wall clock.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Clock {
    /// Wall time minus monotonic time, in nanoseconds.
    offset_ns: i64,
    /// `None` if the clock has never drifted, as most have not.
    drift: Option<Box<Drift>>,
}

/// The course of a monotonic clock since its drift last changed.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Drift {
    /// Nanoseconds gained (negative: lost) per second of simulation time.
    ns_per_s: i32,
    /// The simulation time of the change.
    since: SimTime,
    /// The clock's reading at `since`.
    reading: SimTime,
}

impl Clock {
    /// Creates a clock that is initially off by `offset_ns` nanoseconds and gains `drift_ns_per_s`
    /// nanoseconds per second.
    pub fn new(offset_ns: i64, drift_ns_per_s: i32) -> Clock {
        let mut clock = Clock { offset_ns, drift: None };
        clock.set_drift(SimTime::ZERO, drift_ns_per_s);
        clock
    }

    /// Returns the reading of the monotonic clock at the simulation time `now`.
    #[inline]
    pub fn monotonic(&self, now: SimTime) -> SimTime {
        self.drift.as_ref().map_or(now, |drift| drift.reading_at(now))
    }

    /// Returns the earliest simulation time at which the monotonic clock shows at least `reading`,
    /// if the drift stays as it is. `SimTime::MAX`, which means "never", is returned unchanged.
    #[inline]
    pub fn sim_time(&self, reading: SimTime) -> SimTime {
        self.drift.as_ref().map_or(reading, |drift| drift.time_of(reading))
    }

    /// Returns the lowest reading that the monotonic clock does not show before the simulation time
    /// `at`. A slow clock shows some readings for more than one nanosecond.
    #[inline]
    pub(crate) fn deadline_at(&self, at: SimTime) -> SimTime {
        let Some(drift) = &self.drift else { return at };
        at.0.checked_sub(1)
            .map_or(at, |before| SimTime(drift.reading_at(SimTime(before)).0.saturating_add(1)))
    }

    /// Returns the reading of the wall clock at the simulation time `now`, which is never earlier
    /// than 1970.
    #[inline]
    pub fn wall(&self, now: SimTime) -> WallTime {
        WallTime(self.monotonic(now).0.saturating_add_signed(self.offset_ns))
    }

    /// Steps the wall clock by `nanos` nanoseconds, backward if negative.
    pub fn jump(&mut self, nanos: i64) {
        self.offset_ns = self.offset_ns.saturating_add(nanos);
    }

    /// Sets the drift, in nanoseconds gained per second, from `now` on.
    pub fn set_drift(&mut self, now: SimTime, ns_per_s: i32) {
        if ns_per_s != self.drift() {
            self.drift =
                Some(Box::new(Drift { ns_per_s, since: now, reading: self.monotonic(now) }));
        }
    }

    /// Returns the current drift in nanoseconds gained per second.
    pub fn drift(&self) -> i32 {
        self.drift.as_ref().map_or(0, |drift| drift.ns_per_s)
    }
}

impl Drift {
    /// Returns the nanoseconds by which the clock advances per second.
    fn rate(&self) -> i128 {
        (NANOS_PER_SEC + i128::from(self.ns_per_s)).max(RATE_MIN)
    }

    #[cold]
    fn reading_at(&self, time: SimTime) -> SimTime {
        let elapsed = i128::from(time.0) - i128::from(self.since.0);
        shifted(self.reading, (elapsed * self.rate()).div_euclid(NANOS_PER_SEC))
    }

    #[cold]
    fn time_of(&self, reading: SimTime) -> SimTime {
        if reading == SimTime::MAX {
            return reading;
        }
        let ahead = i128::from(reading.0) - i128::from(self.reading.0);
        // Round up, so that a timer never fires before the clock shows its deadline.
        shifted(self.since, (ahead * NANOS_PER_SEC + self.rate() - 1).div_euclid(self.rate()))
    }
}

fn shifted(time: SimTime, nanos: i128) -> SimTime {
    SimTime((i128::from(time.0) + nanos).clamp(0, u64::MAX.into()) as u64)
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
        clock.jump(5 + 2_000_000_000);
        assert_eq!(clock.wall(hour).0, hour.0 + 2_000_000_000);
        clock.set_drift(hour, 1_000_000); // gains a millisecond a second
        let later = hour + SimDuration::from_secs(1000);
        assert_eq!(clock.wall(later).0, later.0 + 3_000_000_000);
        clock.set_drift(later, 0);
        let end = later + SimDuration::from_hours(5);
        assert_eq!(clock.wall(end).0, end.0 + 3_000_000_000);
    }

    #[test]
    fn a_timer_fires_at_the_first_nanosecond_at_which_its_deadline_is_reached() {
        for drift in [i32::MIN, -100_000_000, -33_333, 0, 50_000, 100_000_000] {
            let mut clock = Clock::new(0, 7_777_777);
            clock.set_drift(SimTime(1_000_003), drift);
            for time in (2_000_000..2_000_100).map(SimTime) {
                let fires = clock.sim_time(time);
                assert!(clock.monotonic(fires) >= time, "{drift}");
                assert!(clock.monotonic(SimTime(fires.0 - 1)) < time, "{drift}");
                assert!(clock.sim_time(clock.deadline_at(time)) >= time, "{drift}");
            }
            assert_eq!(clock.sim_time(SimTime::MAX), SimTime::MAX);
        }
    }
}
