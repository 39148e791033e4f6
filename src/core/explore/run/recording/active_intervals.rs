//! Finds the time intervals that contain the current time, without visiting the others.

use winstorm_base::{SimDuration, SimTime, sorted_by_key};

/// A cursor that moves forward in time through a list of closed intervals, which may overlap.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveIntervals {
    /// The intervals that have not begun, latest start first.
    pending: Vec<Interval>,
    /// The intervals that contain `now`.
    active: Vec<Interval>,
    now: SimTime,
    /// The first time at which an interval begins, or an active one is over.
    next_change: SimTime,
}

/// A closed interval, and its index in the original list.
#[derive(Clone, Debug)]
struct Interval {
    index: usize,
    from: SimTime,
    until: SimTime,
}

impl ActiveIntervals {
    /// Creates a cursor at time zero. The end of each of `intervals` is postponed by `extension`.
    pub(crate) fn new(intervals: &[(SimTime, SimTime)], extension: SimDuration) -> Self {
        let all = intervals.iter().enumerate();
        let all =
            all.map(|(index, &(from, until))| Interval { index, from, until: until + extension });
        let mut pending = sorted_by_key(all, |interval| interval.from);
        pending.reverse();
        ActiveIntervals { pending, ..ActiveIntervals::default() }
    }

    /// Moves the cursor to `now`, and returns the indices of the intervals that contain that time.
    #[inline]
    pub(crate) fn advance_to(&mut self, now: SimTime) -> impl Iterator<Item = usize> {
        assert!(now >= self.now, "time does not run backward");
        self.now = now;
        if now >= self.next_change {
            self.update();
        }
        self.current()
    }

    /// Returns the indices of the intervals that contain the time of the last move.
    pub(crate) fn current(&self) -> impl Iterator<Item = usize> {
        self.active.iter().map(|interval| interval.index)
    }

    fn update(&mut self) {
        while let Some(begun) = self.pending.pop_if(|interval| interval.from <= self.now) {
            self.active.push(begun);
        }
        self.active.retain(|interval| self.now <= interval.until);

        let next_start = self.pending.last().map_or(SimTime::MAX, |interval| interval.from);
        let ends = self.active.iter().map(|interval| interval.until + SimDuration(1));
        self.next_change = ends.fold(next_start, Ord::min);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cursor_finds_the_same_intervals_as_a_search() {
        let intervals = [(5, 9), (0, 3), (3, 3), (7, 30), (20, 21), (12, 10)];
        let intervals = intervals.map(|(from, until)| (SimTime(from), SimTime(until)));
        for step in 1..8 {
            let mut cursor = ActiveIntervals::new(&intervals, SimDuration(1));
            for now in (0..35).step_by(step).flat_map(|now| [now, now]) {
                let contains = |&index: &usize| {
                    (intervals[index].0.0..=intervals[index].1.0 + 1).contains(&now)
                };
                let found = sorted_by_key(cursor.advance_to(SimTime(now)), |index| *index);
                assert_eq!(found, Vec::from_iter((0..intervals.len()).filter(contains)));
            }
        }
    }
}
