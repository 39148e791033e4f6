//! Finds the time intervals that contain the current time, without visiting the others.

use winstorm_base::{SimDuration, SimTime, sorted_by_key};

/// A cursor that moves forward in time through a list of closed intervals, which may overlap.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveIntervals {
    /// The index, start and end of each interval that has not begun, latest start first.
    pending: Vec<(usize, SimTime, SimTime)>,
    /// The index and end of each interval that contains `now`.
    active: Vec<(usize, SimTime)>,
    now: SimTime,
    /// The first time at which an interval begins, or an active one is over.
    next_change: SimTime,
}

impl ActiveIntervals {
    /// Creates a cursor at time zero. The end of each of `intervals` is postponed by `extension`.
    pub(crate) fn new(intervals: &[(SimTime, SimTime)], extension: SimDuration) -> Self {
        let all = intervals.iter().enumerate();
        let all = all.map(|(index, &(from, until))| (index, from, until + extension));
        let mut pending = sorted_by_key(all, |it| it.1);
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
        self.active.iter().map(|it| it.0)
    }

    fn update(&mut self) {
        while let Some((index, _, until)) = self.pending.pop_if(|it| it.1 <= self.now) {
            self.active.push((index, until));
        }
        self.active.retain(|it| self.now <= it.1);
        let next_start = self.pending.last().map_or(SimTime::MAX, |it| it.1);
        let ends = self.active.iter().map(|it| it.1 + SimDuration(1));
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
                let contains =
                    |&it: &usize| (intervals[it].0.0..=intervals[it].1.0 + 1).contains(&now);
                let found = sorted_by_key(cursor.advance_to(SimTime(now)), |it| *it);
                assert_eq!(found, Vec::from_iter((0..intervals.len()).filter(contains)));
            }
        }
    }
}
