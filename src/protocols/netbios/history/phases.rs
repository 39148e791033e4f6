//! A value that changes over time.

use std::ops::Range;
use winstorm_base::SimTime;

/// The value that something has at each time. It is the default wherever none has been set.
#[derive(Clone)]
pub(crate) struct Phases<T> {
    /// The start and the value of each phase, in order. The first starts at time zero, and neighbors
    /// have different values.
    phases: Vec<(SimTime, T)>,
}

impl<T: Default> Default for Phases<T> {
    fn default() -> Phases<T> {
        Phases { phases: vec![(SimTime::ZERO, T::default())] }
    }
}

impl<T: Clone + PartialEq> Phases<T> {
    /// Sets the value for `period`, in place of what has been set for it before.
    pub(crate) fn set(&mut self, period: Range<SimTime>, value: T) {
        if period.is_empty() {
            return;
        }
        let first = self.phases.partition_point(|(start, _)| *start < period.start);
        let rest = self.phases.partition_point(|(start, _)| *start <= period.end);
        let after = &self.phases[rest - 1].1;
        let resumption = (period.end != SimTime::MAX && *after != value).then(|| after.clone());
        let is_change = first == 0 || self.phases[first - 1].1 != value;
        let beginning = is_change.then_some((period.start, value));
        let changes = beginning.into_iter().chain(resumption.map(|after| (period.end, after)));
        self.phases.splice(first..rest, changes);
    }

    /// Sets the value for all times from `start` on.
    pub(crate) fn set_from(&mut self, start: SimTime, value: T) {
        self.set(start..SimTime::MAX, value);
    }

    /// Returns the value of the last phase.
    pub(crate) fn latest(&self) -> &T {
        &self.phases.last().expect("there is always a phase").1
    }

    /// Returns the whole phase that includes the instant just before `end`. The last phase ends at
    /// [`SimTime::MAX`].
    pub(crate) fn before(&self, end: SimTime) -> (Range<SimTime>, &T) {
        self.phase(self.phases.partition_point(|(start, _)| *start < end).saturating_sub(1))
    }

    /// Returns the phases within `period` in order, with the first and the last cut to fit.
    pub(crate) fn within(&self, period: Range<SimTime>) -> Vec<(Range<SimTime>, &T)> {
        let first = self.phases.partition_point(|(start, _)| *start <= period.start) - 1;
        let mut parts = Vec::new();
        for index in first..self.phases.len() {
            let (phase, value) = self.phase(index);
            let part = phase.start.max(period.start)..phase.end.min(period.end);
            if part.is_empty() {
                break;
            }
            parts.push((part, value));
        }
        parts
    }

    fn phase(&self, index: usize) -> (Range<SimTime>, &T) {
        let (start, value) = &self.phases[index];
        let end = self.phases.get(index + 1).map_or(SimTime::MAX, |(next, _)| *next);
        (*start..end, value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phases_agree_with_a_value_for_each_instant() {
        const END: u64 = 5;
        let periods =
            Vec::from_iter((0..END).flat_map(|from| (from..=END).map(move |to| from..to)));
        for first in &periods {
            for second in &periods {
                for value in 0..3 {
                    let mut phases = Phases::<u8>::default();
                    let mut model = [0; END as usize];
                    for (period, value) in [(first, 1), (second, value)] {
                        phases.set(SimTime(period.start)..SimTime(period.end), value);
                        model[period.start as usize..period.end as usize].fill(value);
                    }
                    let parts = phases.within(SimTime::ZERO..SimTime(END));
                    let mut runs = Vec::new();
                    for (part, &value) in parts {
                        runs.push(vec![value; part.end.since(part.start).0 as usize]);
                    }
                    assert_eq!(runs, Vec::from_iter(model.chunk_by(u8::eq)));
                }
            }
        }
    }
}
