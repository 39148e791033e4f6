//! The speed of a disk or processor that faults slow down for a while.

use winstorm_base::{SimDuration, SimTime};

/// A period, beginning when it is applied, in which a device works more slowly.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Slowdown {
    /// The factor by which work takes longer. Where slowdowns overlap, the largest factor applies.
    pub factor: u32,
    /// The time from which the rest of any work is done at normal speed, or `None` for never.
    pub until: Option<SimTime>,
}

/// The slowdowns of one device.
#[derive(Clone, Default, Debug)]
pub(crate) struct Slowdowns {
    /// The largest factor comes first.
    all: Vec<Slowdown>,
}

impl Slowdowns {
    /// Adds a slowdown that begins at `now`.
    pub(crate) fn add(&mut self, slowdown: Slowdown, now: SimTime) {
        assert!(slowdown.factor > 0, "no device is infinitely fast");
        self.all.retain(|other| other.until.is_none_or(|until| now < until));
        let position = self.all.partition_point(|other| other.factor >= slowdown.factor);
        self.all.insert(position, slowdown);
    }

    /// Returns the time at which work is done that begins at `start`, and normally takes `usual`.
    #[inline]
    pub(crate) fn completion(&self, start: SimTime, usual: SimDuration) -> SimTime {
        let mut at = start;
        let mut left = usual;
        for slowdown in &self.all {
            let factor = u64::from(slowdown.factor);
            let Some(until) = slowdown.until else { return at + left * factor };
            if until <= at {
                continue;
            }
            let achievable = until.since(at) / factor;
            if left <= achievable {
                return at + left * factor;
            }
            left = left - achievable;
            at = until;
        }
        at + left
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_goes_at_the_speed_of_the_worst_slowdown_that_has_not_ended() {
        let mut slowdowns = Slowdowns::default();
        slowdowns.add(Slowdown { factor: 2, until: Some(SimTime(200)) }, SimTime::ZERO);
        slowdowns.add(Slowdown { factor: 10, until: Some(SimTime(100)) }, SimTime::ZERO);
        let done = |start, usual| slowdowns.completion(SimTime(start), SimDuration(usual)).0;
        assert_eq!([done(0, 5), done(0, 30), done(0, 70)], [50, 140, 210]);
        assert_eq!([done(150, 5), done(200, 5)], [160, 205]);
    }
}
