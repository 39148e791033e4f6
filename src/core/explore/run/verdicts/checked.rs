//! The intervals in which an expectation is checked, and what becomes of their counts when a
//! trigger or an added fault changes them.

use winstorm_base::{SimTime, SortedMap};

/// The first and the last instant of an interval.
pub(crate) type Interval = (SimTime, SimTime);

/// The intervals in which an expectation is checked.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Checked {
    pub intervals: Vec<Interval>,
    /// The end of the run, if a trigger can still move the ends of the intervals. Lookups and log
    /// entries must then be counted for any end up to that time.
    pub may_last_until: Option<SimTime>,
}

impl Checked {
    pub(crate) fn exactly(intervals: Vec<Interval>) -> Checked {
        Checked { intervals, may_last_until: None }
    }

    /// Returns the longest extent of each interval, or nothing if the intervals are final.
    pub(crate) fn longest(&self) -> impl Iterator<Item = Interval> {
        self.intervals.iter().filter_map(|&(from, _)| Some((from, self.may_last_until?)))
    }
}

/// The counts of some intervals at one time, from which other intervals can continue.
pub(crate) struct CountsSoFar<T> {
    now: SimTime,
    by_elapsed_part: SortedMap<Interval, T>,
}

impl<T: Copy + Default> CountsSoFar<T> {
    pub(crate) fn new(counts: impl Iterator<Item = (Interval, T)>, now: SimTime) -> Self {
        let elapsed = counts.map(|((from, until), count)| ((from, until.min(now)), count));
        CountsSoFar { now, by_elapsed_part: elapsed.collect() }
    }

    /// Returns the count of an interval, or `None` if its elapsed part was not counted.
    pub(crate) fn of(&self, (from, until): Interval) -> Option<T> {
        let known = self.by_elapsed_part.get(&(from, until.min(self.now))).copied();
        known.or((from >= self.now).then(T::default))
    }
}
