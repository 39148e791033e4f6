//! The phase of a service's periodic timers.
//!
//! Servers that have been running for months do not pull, scavenge or send heartbeats in step. A
//! state machine that starts with a random [`TimerPhase`] behaves like such a server.

use super::rng::RngStream;
use super::time::SimDuration;

/// How far the periodic timers of a service have already advanced when the service starts.
///
/// All timers of a service share one phase, so they relate to each other as if they had been
/// started together long ago. For example, every second tick of a 30-minute timer coincides with a
/// tick of a 60-minute timer.
///
/// # Example
///
/// ```
/// use winstorm_base::{RngFactory, SimDuration, TimerPhase};
///
/// let period = SimDuration::from_mins(30);
/// assert_eq!(TimerPhase::ZERO.first_wait(period), period);
/// let random = TimerPhase::random(&mut RngFactory::new(1).stream("example"));
/// assert!(random.first_wait(period) <= period);
/// ```
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct TimerPhase {
    /// The time for which the timers have been running.
    pub elapsed: SimDuration,
}

impl TimerPhase {
    /// The phase of a service that has just started: each timer first waits for a full period.
    pub const ZERO: TimerPhase = TimerPhase { elapsed: SimDuration::ZERO };

    /// Draws a phase that is uniformly distributed over every period.
    pub fn random(stream: &mut RngStream) -> TimerPhase {
        // The range is 584 years, so the remainder is uniform for any realistic period.
        TimerPhase { elapsed: SimDuration(stream.next_u64()) }
    }

    /// Returns the time from the start of the service to the first tick of a timer with `period`.
    ///
    /// The result is at most `period`, and is zero only if `period` is zero.
    pub fn first_wait(self, period: SimDuration) -> SimDuration {
        SimDuration(period.0 - self.elapsed.0.checked_rem(period.0).unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RngFactory;

    #[test]
    fn timers_of_one_service_keep_their_relative_phase() {
        let (short, long) = (SimDuration::from_mins(30), SimDuration::from_mins(60));
        for seed in 1..=20 {
            let phase = TimerPhase::random(&mut RngFactory::new(seed).stream("phase"));
            let gap = phase.first_wait(long) - phase.first_wait(short);
            assert!(gap.is_zero() || gap == short, "seed {seed}: {gap}");
            assert_eq!(phase.first_wait(SimDuration::ZERO), SimDuration::ZERO);
        }
    }
}
