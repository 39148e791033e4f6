//! Distributions with fixed memory, exact to three digits.

use super::result::Histogram;
use crate::base::{SimDuration, SimTime};
use hdrhistogram::Histogram as Hdr;

/// How many quantiles stand for a distribution in a chart.
const CHART_QUANTILES: u64 = 400;

/// A distribution of durations, kept in microseconds and shown in seconds.
#[derive(Clone, Debug)]
pub struct Distribution {
    values: Hdr<u64>,
    /// The smallest and the largest as they were, without the grain of the others.
    ends: (u64, u64),
}

impl Default for Distribution {
    fn default() -> Distribution {
        let values = Hdr::new(3).expect("three significant digits are allowed");
        Distribution { values, ends: (u64::MAX, 0) }
    }
}

impl FromIterator<SimDuration> for Distribution {
    fn from_iter<I: IntoIterator<Item = SimDuration>>(all: I) -> Distribution {
        let mut distribution = Distribution::default();
        all.into_iter().for_each(|d| distribution.record_duration(d));
        distribution
    }
}

impl Distribution {
    /// Adds a duration.
    pub fn record_duration(&mut self, d: SimDuration) {
        let value = d.0 / 1000;
        self.ends = (self.ends.0.min(value), self.ends.1.max(value));
        let grown = self.values.record(value);
        debug_assert!(grown.is_ok(), "an auto-resizing histogram takes every value");
    }

    /// Adds the time since something began, if it has.
    pub fn record_since(&mut self, began: Option<SimTime>, now: SimTime) {
        began.into_iter().for_each(|began| self.record_duration(now.since(began)));
    }

    /// Only of one that has values.
    fn seconds(&self, value: u64) -> f64 {
        value.clamp(self.ends.0, self.ends.1) as f64 * 1e-6
    }

    /// How many values there are; the smallest, the median, p90, p99 and the largest. `None` without any.
    pub(super) fn in_short(&self) -> Option<(u64, [f64; 5])> {
        let (n, at) = (self.values.len(), |share| self.values.value_at_quantile(share));
        (n > 0).then(|| (n, [0, at(0.5), at(0.9), at(0.99), u64::MAX].map(|v| self.seconds(v))))
    }

    /// As a line of a chart: all values if they are few, quantiles if many. `None` without any.
    pub fn histogram(&self, chart: &str, line: &str) -> Option<Histogram> {
        let (count, mut values, mut passed) = (self.values.len(), Vec::new(), 0);
        for recorded in self.values.iter_recorded() {
            passed += recorded.count_at_value();
            // The value below which so many of all parts lie.
            let parts = passed * count.min(CHART_QUANTILES) / count;
            values.resize(parts as usize, self.seconds(recorded.value_iterated_to()));
        }
        let (chart, line, unit) = (chart.into(), line.into(), "s".into());
        (count > 0).then_some(Histogram { chart, line, unit, count, values })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_exact_to_three_digits() {
        let mut d = Distribution::default();
        let time = &crate::measure::lookups::TIME;
        assert_eq!(time.of(&[], &d), None);
        (1..=1000).for_each(|ms| d.record_duration(SimDuration::from_millis(ms)));
        let m = time.of(&[], &d).unwrap();
        assert_eq!((m.n, m.unit.as_str()), (1000, "s"));
        assert!((m.p50 - 0.5).abs() < 0.001 && (m.p99 - 0.99).abs() < 0.001, "{m:?}");
        assert!(m.max == 1.0 && m.min == 0.001 && m.p99 <= m.max, "the ends are exact: {m:?}");
        d.record_duration(SimDuration::from_days(400));
        let drawn = d.histogram("", "").unwrap().values;
        assert!(
            time.of(&[], &d).unwrap().max > 34_000_000.0,
            "values far above the others count too"
        );
        assert_eq!(drawn.len(), 400);
        assert!(drawn.is_sorted());
    }
}
