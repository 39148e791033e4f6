//! Distributions with fixed memory, exact to three digits.

use super::result::Histogram;
use crate::base::{SimDuration, SimTime};
use hdrhistogram::Histogram as Hdr;

/// How many quantiles stand for a distribution in a chart.
const CHART_QUANTILES: u64 = 400;

/// A distribution of whole numbers (nanoseconds, counts).
#[derive(Clone, Debug)]
pub struct Distribution {
    values: Hdr<u64>,
    /// The smallest and the largest as they were, without the grain of the others.
    ends: Option<(u64, u64)>,
    /// What one of the recorded numbers is worth in the unit shown.
    scale: f64,
    unit: &'static str,
}

impl Default for Distribution {
    fn default() -> Distribution {
        Distribution::of_durations()
    }
}

impl Distribution {
    /// Durations, recorded in nanoseconds at microsecond grain, shown in seconds.
    pub fn of_durations() -> Distribution {
        Distribution { values: new_hdr(), ends: None, scale: 1e-6, unit: "s" }
    }

    /// Adds a duration.
    pub fn record_duration(&mut self, d: SimDuration) {
        self.add(d.0 / 1000);
    }

    /// Adds the time since something began, if it has.
    pub fn record_since(&mut self, began: Option<SimTime>, now: SimTime) {
        began.into_iter().for_each(|began| self.record_duration(now.since(began)));
    }

    fn add(&mut self, value: u64) {
        let (low, high) = self.ends.unwrap_or((value, value));
        self.ends = Some((low.min(value), high.max(value)));
        // It grows to whatever comes; only a number beyond 2^63 is cut to that.
        let grown = self.values.record(value.min(u64::MAX >> 1));
        debug_assert!(grown.is_ok(), "an auto-resizing histogram takes every value");
    }

    /// How many values.
    pub fn len(&self) -> u64 {
        self.values.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// The value below which `per_mille` thousandths of all values lie, in the unit shown.
    pub fn quantile(&self, per_mille: u32) -> f64 {
        let (low, high) = self.ends.unwrap_or_default();
        let value = self.values.value_at_quantile(f64::from(per_mille) / 1000.0);
        value.clamp(low, high) as f64 * self.scale
    }

    /// The largest value, in the unit shown.
    pub fn max(&self) -> f64 {
        self.ends.unwrap_or_default().1 as f64 * self.scale
    }

    /// The smallest value, in the unit shown.
    pub fn min(&self) -> f64 {
        self.ends.unwrap_or_default().0 as f64 * self.scale
    }

    /// The unit shown.
    pub fn unit(&self) -> &'static str {
        self.unit
    }

    /// As a line of a chart; `None` without values.
    pub fn histogram(&self, chart: &str, line: &str) -> Option<Histogram> {
        let (chart, line, unit, count) = (chart.into(), line.into(), self.unit.into(), self.len());
        (count > 0).then(|| Histogram { chart, line, unit, count, values: self.chart_values() })
    }

    /// The values a chart draws, ascending: all of them if few, quantiles if many.
    pub fn chart_values(&self) -> Vec<f64> {
        let (all, n) = (self.len(), self.len().min(CHART_QUANTILES));
        let (low, high) = self.ends.unwrap_or_default();
        let (mut values, mut passed) = (Vec::with_capacity(n as usize), 0);
        for recorded in self.values.iter_recorded() {
            passed += recorded.count_at_value();
            let value = recorded.value_iterated_to().clamp(low, high) as f64 * self.scale;
            // The value below which so many of all n parts lie.
            let parts = passed * n / all;
            values.resize(parts as usize, value);
        }
        values
    }
}

fn new_hdr() -> Hdr<u64> {
    let mut hdr = Hdr::new(3).expect("three significant digits are allowed");
    hdr.auto(true);
    hdr
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_exact_to_three_digits() {
        let mut d = Distribution::of_durations();
        let time = &crate::measure::lookups::TIME;
        assert_eq!(time.of(&[], &d), None);
        (1..=1000).for_each(|ms| d.record_duration(SimDuration::from_millis(ms)));
        let m = time.of(&[], &d).unwrap();
        assert_eq!((m.n, m.unit.as_str()), (1000, "s"));
        assert!((m.p50 - 0.5).abs() < 0.001 && (m.p99 - 0.99).abs() < 0.001, "{m:?}");
        assert!(m.max == 1.0 && m.min == 0.001 && m.p99 <= m.max, "the ends are exact: {m:?}");
        d.record_duration(SimDuration::from_days(400));
        assert!(d.max() > 34_000_000.0, "values far above the others count too");
        assert_eq!(d.chart_values().len(), 400);
        assert!(d.chart_values().is_sorted());
    }
}
