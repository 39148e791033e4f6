//! A frequently changing percentage, with its exact mean over time and a chart series of bounded
//! length.

use winstorm_base::{SimDuration, SimTime};

/// The approximate maximum number of points that a gauge records during a run. The value exceeds
/// the number that a chart can show.
const POINTS: u64 = 2_000;

#[derive(Debug)]
pub(super) struct ShareGauge {
    grain: u64,
    /// The time at which the percentage last changed, and its current value. The value is `None`
    /// while the percentage is undefined because its denominator is zero.
    now: (SimTime, Option<f64>),
    /// The running totals from which the time-weighted mean is computed, as
    /// `(sum of percentage × seconds, total seconds)`. The totals cover the time up to the last
    /// change.
    sum: (f64, f64),
    pub points: Vec<(f64, f64)>,
}

impl ShareGauge {
    pub(super) fn new(run: SimDuration) -> ShareGauge {
        let grain = (run.0 / POINTS).max(1);
        ShareGauge { grain, now: (SimTime::ZERO, None), sum: (0.0, 0.0), points: Vec::new() }
    }

    pub(super) fn set(&mut self, at: SimTime, part: u64, whole: u64) {
        let share = (whole > 0).then(|| part as f64 * 100.0 / whole as f64);
        if share == self.now.1 {
            return;
        }
        if at.0 / self.grain == self.now.0.0 / self.grain {
            self.points.pop();
        }
        self.points.push((at.as_secs_f64(), share.unwrap_or(f64::NAN)));
        (self.sum, self.now) = (self.sum_until(at), (at, share));
    }

    fn sum_until(&self, end: SimTime) -> (f64, f64) {
        let seconds = end.since(self.now.0).as_secs_f64();
        self.now.1.map_or(self.sum, |share| (self.sum.0 + share * seconds, self.sum.1 + seconds))
    }

    /// Returns the time-weighted mean percentage of all the gauges up to `end`. Periods in which a
    /// gauge had no value are excluded. Returns `None` if no gauge ever had a value.
    pub(super) fn mean<'a>(all: impl Iterator<Item = &'a ShareGauge>, end: SimTime) -> Option<f64> {
        let sums = all.map(|gauge| gauge.sum_until(end));
        let (sum, seconds) = sums.fold((0.0, 0.0), |a, b| (a.0 + b.0, a.1 + b.1));
        (seconds > 0.0).then(|| sum / seconds)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mean_reflects_every_change_and_the_series_only_some() {
        let at = |secs| SimTime::ZERO + SimDuration::from_secs(secs);
        let mut gauge = ShareGauge::new(SimDuration::from_secs(20_000));
        assert_eq!(ShareGauge::mean([&gauge].into_iter(), at(10)), None);
        (10_000..20_000).for_each(|secs| gauge.set(at(secs), secs % 2, 2));
        assert_eq!(ShareGauge::mean([&gauge].into_iter(), at(20_000)), Some(25.0));
        assert_eq!(gauge.points.len() as u64, POINTS / 2);
    }
}
