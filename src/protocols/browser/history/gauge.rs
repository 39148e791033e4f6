//! A frequently changing percentage, with its exact mean over time and a chart series of bounded
//! length.

use winstorm_base::{SimDuration, SimTime};

/// The approximate maximum number of points that a gauge records during a run. The value exceeds
/// the number that a chart can show.
const POINTS: u64 = 2_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct ShareGauge {
    /// The width of a time slot in nanoseconds. The series keeps the last change in each slot.
    grain: u64,
    changed_at: SimTime,
    /// The current percentage, or `None` while its denominator is zero.
    share: Option<f64>,
    /// The integral of the percentage over time up to `changed_at`, in percent-seconds.
    integral: f64,
    /// The time up to `changed_at` in which the percentage was defined, in seconds.
    seconds: f64,
    /// The chart series: seconds since the start, and the percentage from then on.
    pub points: Vec<(f64, f64)>,
}

impl ShareGauge {
    pub(super) fn new(run: SimDuration) -> ShareGauge {
        ShareGauge { grain: (run.0 / POINTS).max(1), ..ShareGauge::default() }
    }

    pub(super) fn set(&mut self, at: SimTime, part: u64, whole: u64) {
        let share = (whole > 0).then(|| part as f64 * 100.0 / whole as f64);
        if share == self.share {
            return;
        }
        if at.0 / self.grain == self.changed_at.0 / self.grain {
            self.points.pop();
        }
        self.points.push((at.as_secs_f64(), share.unwrap_or(f64::NAN)));
        (self.integral, self.seconds) = self.sum_until(at);
        self.changed_at = at;
        self.share = share;
    }

    /// Returns `integral` and `seconds`, extended to `end`.
    fn sum_until(&self, end: SimTime) -> (f64, f64) {
        let Some(share) = self.share else { return (self.integral, self.seconds) };
        let seconds = end.since(self.changed_at).as_secs_f64();
        (self.integral + share * seconds, self.seconds + seconds)
    }

    /// Returns the time-weighted mean percentage of all the gauges up to `end`. Periods in which a
    /// gauge had no value are excluded. Returns `None` if no gauge ever had a value.
    pub(crate) fn mean<'a>(all: impl Iterator<Item = &'a ShareGauge>, end: SimTime) -> Option<f64> {
        let mut total_integral = 0.0;
        let mut total_seconds = 0.0;
        for gauge in all {
            let (integral, seconds) = gauge.sum_until(end);
            total_integral += integral;
            total_seconds += seconds;
        }
        if total_seconds > 0.0 { Some(total_integral / total_seconds) } else { None }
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
