//! Distributions with bounded memory, accurate to three significant digits.

use super::values::{Dispersion, Histogram};
use hdrhistogram::Histogram as Hdr;
use winstorm_base::{SimDuration, SimTime};

/// The start and end of a period. The end is `None` if the period lasted until the end of the run.
pub type Period = (SimTime, Option<SimTime>);

/// The way in which a wait ended.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum WaitEnd {
    /// The awaited event has occurred.
    Fulfilled,
    /// Something else has ended the wait. See [`Distribution::record_cut_short`].
    CutShort,
}

impl WaitEnd {
    /// Returns [`WaitEnd::Fulfilled`] if what was awaited `has_come`, and else [`WaitEnd::CutShort`].
    pub fn fulfilled_if(has_come: bool) -> WaitEnd {
        if has_come { WaitEnd::Fulfilled } else { WaitEnd::CutShort }
    }
}

/// The number of quantiles that represent a distribution in a chart.
const CHART_QUANTILES: u64 = 400;
/// The number of values that are kept in a list. A histogram has 8 to 100 KB, and each query reads
/// all of it, but most distributions have only a few values.
const LISTED_MAX: usize = 1024;
/// The number of leading bits in which [`Hdr`] distinguishes values, for three significant digits.
const SIGNIFICANT_BITS: u32 = 11;
/// A microsecond, in seconds.
const MICROSECOND: f64 = 1e-6;
/// The number of equal-width bins into which each range from 2^n to 2^(n+1) microseconds is
/// divided.
///
/// The number is a power of two so that no bin edge splits a range that [`Hdr`] treats as a single
/// value.
const BINS_PER_DOUBLING: u16 = 16;
/// The index of the highest bin that a duration can fall into.
pub const BIN_MAX: u16 = bin_of(u64::MAX / 1000);

/// A distribution of durations, kept in microseconds and shown in seconds.
///
/// A wait that was cut short must be recorded too, with its length so far: see
/// [`Distribution::record_cut_short`].
#[derive(Clone, Debug)]
pub struct Distribution {
    values: Values,
    /// The exact minimum in microseconds, without the histogram's rounding.
    min: u64,
    /// The exact maximum in microseconds.
    max: u64,
    sum: u128,
    sum_of_squares: u128,
    /// The longest interval that ran to its end, in microseconds.
    longest_finished: Option<u64>,
}

/// Recorded values, rounded up to [`SIGNIFICANT_BITS`]. Both forms give the same results.
#[derive(Clone, Debug)]
enum Values {
    Listed(Vec<u64>),
    Counted(Box<Hdr<u32>>),
}

/// The statistics of a non-empty distribution.
pub(super) struct Summary {
    pub count: u64,
    /// `[min, median, p90, p99, max]` in seconds.
    pub figures: [f64; 5],
    pub dispersion: Dispersion,
}

impl Values {
    fn record(&mut self, value: u64) {
        match self {
            Values::Listed(list) if list.len() < LISTED_MAX => list.push(value),
            Values::Listed(list) => {
                let histogram = Hdr::new(3).expect("three significant digits are allowed");
                let list = std::mem::take(list);
                *self = Values::Counted(Box::new(histogram));
                for value in list.into_iter().chain([value]) {
                    self.record(value);
                }
            }
            Values::Counted(histogram) => {
                histogram.record(value).expect("an auto-resizing histogram takes every value");
            }
        }
    }

    fn len(&self) -> u64 {
        match self {
            Values::Listed(list) => list.len() as u64,
            Values::Counted(histogram) => histogram.len(),
        }
    }

    /// Returns the distinct rounded values in ascending order, each with the number of recorded
    /// values up to and including it.
    fn cumulative(&self) -> Vec<(u64, u64)> {
        let mut all = Vec::new();
        let mut passed = 0;
        let mut add = |value, count: u64| {
            passed += count;
            all.push((value, passed));
        };
        match self {
            Values::Listed(list) => {
                let mut rounded = Vec::from_iter(list.iter().map(|&value| round_up(value)));
                rounded.sort_unstable();
                for same in rounded.chunk_by(u64::eq) {
                    add(same[0], same.len() as u64);
                }
            }
            Values::Counted(histogram) => {
                for recorded in histogram.iter_recorded() {
                    add(recorded.value_iterated_to(), recorded.count_at_value().into());
                }
            }
        }
        all
    }
}

impl Default for Distribution {
    fn default() -> Distribution {
        let values = Values::Listed(Vec::new());
        Distribution {
            values,
            min: u64::MAX,
            max: 0,
            sum: 0,
            sum_of_squares: 0,
            longest_finished: None,
        }
    }
}

impl FromIterator<SimDuration> for Distribution {
    fn from_iter<I: IntoIterator<Item = SimDuration>>(all: I) -> Distribution {
        let mut distribution = Distribution::default();
        for duration in all {
            distribution.record_duration(duration);
        }
        distribution
    }
}

impl Distribution {
    /// Records the length of an interval that ran to its end, truncated to whole microseconds.
    pub fn record_duration(&mut self, duration: SimDuration) {
        self.longest_finished = self.longest_finished.max(Some(duration.0 / 1000));
        self.record_value(duration);
    }

    /// Records the length of a wait that ended without what was awaited: through the end of the run, a
    /// shutdown, a release or an expiry.
    ///
    /// What never came is no success, so the wait counts with its length. It makes the statistics
    /// lower bounds if it is longer than every wait that was fulfilled, whichever is recorded first.
    pub fn record_cut_short(&mut self, so_far: SimDuration) {
        self.record_value(so_far);
    }

    /// Records the length of a wait that ended in the way `end`.
    pub fn record_wait(&mut self, length: SimDuration, end: WaitEnd) {
        match end {
            WaitEnd::Fulfilled => self.record_duration(length),
            WaitEnd::CutShort => self.record_cut_short(length),
        }
    }

    fn record_value(&mut self, duration: SimDuration) {
        let value = duration.0 / 1000;
        self.min = self.min.min(value);
        self.max = self.max.max(value);
        let wide = u128::from(value);
        self.sum += wide;
        self.sum_of_squares = self.sum_of_squares.saturating_add(wide * wide);
        self.values.record(value);
    }

    /// Records the time from `began` to `now`. Does nothing if `began` is `None`.
    pub fn record_since(&mut self, began: Option<SimTime>, now: SimTime) {
        if let Some(began) = began {
            self.record_duration(now.since(began));
        }
    }

    /// Records the length of `period`. A period without an end is cut short at `end`.
    pub fn record_period(&mut self, period: Period, end: SimTime) {
        self.record_period_as(period, WaitEnd::Fulfilled, end);
    }

    /// Like [`Distribution::record_period`], for a period that ended in the way `how` if it has an end.
    pub fn record_period_as(&mut self, (from, until): Period, how: WaitEnd, end: SimTime) {
        match until {
            Some(until) => self.record_wait(until.since(from), how),
            None => self.record_cut_short(end.since(from)),
        }
    }

    /// Creates the distribution of the lengths of `periods`. See [`Distribution::record_period`].
    pub fn of_periods<'a>(periods: impl IntoIterator<Item = &'a Period>, end: SimTime) -> Self {
        let mut lengths = Distribution::default();
        for &period in periods {
            lengths.record_period(period, end);
        }
        lengths
    }

    pub(super) fn is_lower_bound(&self) -> bool {
        self.values.len() > 0 && self.longest_finished < Some(self.max)
    }

    /// Converts microseconds to seconds, clamped to the recorded range. The distribution must not
    /// be empty.
    fn seconds(&self, value: u64) -> f64 {
        value.clamp(self.min, self.max) as f64 * MICROSECOND
    }

    /// Returns the statistics, or `None` if the distribution is empty.
    pub(super) fn summary(&self) -> Option<Summary> {
        let cumulative = self.values.cumulative();
        let &(_, count) = cumulative.last()?;
        let at = |share: f64| {
            let rank = (share * count as f64).ceil() as u64;
            let (value, _) = cumulative[cumulative.partition_point(|&(_, passed)| passed < rank)];
            value
        };
        let figures = [0, at(0.5), at(0.9), at(0.99), u64::MAX].map(|v| self.seconds(v));
        Some(Summary { count, figures, dispersion: self.dispersion(&cumulative) })
    }

    /// Returns the mean, standard deviation and bin counts. The distribution must not be empty.
    fn dispersion(&self, cumulative: &[(u64, u64)]) -> Dispersion {
        let n = u128::from(self.values.len());
        // Sum the squares around the integer part of the mean, using integers: floats would lose a
        // small spread among large values.
        let (whole, rest) = (self.sum / n, self.sum % n);
        let around = self.sum_of_squares.saturating_sub(whole.saturating_mul(self.sum + rest));
        let fraction = rest as f64 / n as f64;
        let variance = around as f64 / n as f64 - fraction * fraction;

        let mut bins = Vec::new();
        let mut before = 0;
        for same in cumulative.chunk_by(|&(value, _), &(next, _)| bin_of(value) == bin_of(next)) {
            let (value, passed) = same[same.len() - 1];
            bins.push((bin_of(value), passed - before));
            before = passed;
        }
        bins.shrink_to_fit(); // A sweep keeps the bins of all its runs.
        let mean = (whole as f64 + fraction) * MICROSECOND;
        Dispersion { mean, deviation: variance.max(0.0).sqrt() * MICROSECOND, bins }
    }

    /// Returns the distribution as a chart line: all values if there are few, quantiles otherwise.
    /// Returns `None` if it is empty.
    pub fn histogram(&self, chart: &str, line: &str) -> Option<Histogram> {
        let count = self.values.len();
        let mut values = Vec::new();
        for (value, passed) in self.values.cumulative() {
            // The number of chart quantiles that lie at or below this value.
            let parts = passed * count.min(CHART_QUANTILES) / count;
            values.resize(parts as usize, self.seconds(value));
        }
        let (chart, line, unit) = (chart.into(), line.into(), "s".into());
        (count > 0).then_some(Histogram { chart, line, unit, count, values })
    }
}

/// Sorts `samples` in the ascending order of [`f64::total_cmp`], so that percentiles can be read off.
pub fn sort_samples(samples: &mut [f64]) {
    samples.sort_unstable_by(f64::total_cmp);
}

/// Returns the lower and upper edge of `bin`, which must not exceed [`BIN_MAX`], in seconds. All
/// distributions share these edges, so counts from different runs can be added.
pub fn edges(bin: u16) -> (f64, f64) {
    (start_of(bin) as f64 * MICROSECOND, start_of(bin + 1) as f64 * MICROSECOND)
}

/// Returns the highest value that has the same [`SIGNIFICANT_BITS`] as `value`.
fn round_up(value: u64) -> u64 {
    value | (u64::MAX >> 1 >> (value | 1).leading_zeros() >> (SIGNIFICANT_BITS - 1))
}

const fn bin_of(microseconds: u64) -> u16 {
    let doublings = ((microseconds / BINS_PER_DOUBLING as u64) | 1).ilog2();
    doublings as u16 * BINS_PER_DOUBLING + (microseconds >> doublings) as u16
}

fn start_of(bin: u16) -> u64 {
    let doublings = (bin / BINS_PER_DOUBLING).saturating_sub(1);
    u64::from(bin - doublings * BINS_PER_DOUBLING) << doublings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_exact_to_three_digits() {
        let mut d = Distribution::default();
        let time = &crate::metrics::lookups::TIME;
        assert_eq!(time.summarize(&[], &d), None);
        (1..=1000).for_each(|ms| d.record_duration(SimDuration::from_millis(ms)));
        let m = time.summarize(&[], &d).unwrap();
        assert_eq!((m.n, m.unit.as_str()), (1000, "s"));
        assert!((m.p50 - 0.5).abs() < 0.001 && (m.p99 - 0.99).abs() < 0.001, "{m:?}");
        assert!(m.max == 1.0 && m.min == 0.001 && m.p99 <= m.max, "the ends are exact: {m:?}");
        d.record_duration(SimDuration::from_days(400));
        let drawn = d.histogram("", "").unwrap().values;
        let max = time.summarize(&[], &d).unwrap().max;
        assert!(max > 34_000_000.0, "values far above the others count too");
        assert_eq!(drawn.len(), 400);
        assert!(drawn.is_sorted());
    }

    #[test]
    fn a_wait_that_was_cut_short_is_a_lower_bound_only_if_it_is_the_longest() {
        let is_lower_bound = |waits: &[(u64, WaitEnd)]| {
            let mut all = Distribution::default();
            for &(secs, end) in waits {
                all.record_wait(SimDuration::from_secs(secs), end);
            }
            all.is_lower_bound()
        };
        let fulfilled = (10, WaitEnd::Fulfilled);
        for (secs, expected) in [(5, false), (10, false), (11, true)] {
            let cut_short = (secs, WaitEnd::CutShort);
            assert_eq!(is_lower_bound(&[fulfilled, cut_short]), expected);
            assert_eq!(is_lower_bound(&[cut_short, fulfilled]), expected);
        }
        assert!(is_lower_bound(&[(0, WaitEnd::CutShort)]));
        assert!(!is_lower_bound(&[]));
    }

    fn of(microseconds: &[u64]) -> Dispersion {
        let all = Distribution::from_iter(microseconds.iter().map(|us| SimDuration(us * 1000)));
        all.summary().unwrap().dispersion
    }

    #[test]
    fn a_list_gives_the_results_of_a_histogram() {
        let mut rng = winstorm_base::RngFactory::new(1).stream("values");
        for count in (1..40).chain([100, 401, LISTED_MAX, LISTED_MAX + 1, 3000]) {
            let (mut all, mut model) = (Distribution::default(), Hdr::<u32>::new(3).unwrap());
            for _ in 0..count {
                let bits = rng.between(0, 40);
                let value = rng.between(0, 1 << bits);
                all.record_duration(SimDuration(value * 1000));
                model.record(value).unwrap();
            }
            assert_eq!(matches!(all.values, Values::Listed(_)), count <= LISTED_MAX);
            let quantiles =
                [0.5, 0.9, 0.99].map(|quantile| all.seconds(model.value_at_quantile(quantile)));
            assert_eq!(all.summary().unwrap().figures[1..4], quantiles);
            assert_eq!(all.values.cumulative(), Values::Counted(Box::new(model)).cumulative());
        }
    }

    #[test]
    fn mean_and_deviation_are_those_of_the_values_however_large() {
        for base in [0, 400 * 86_400_000_000] {
            let summary = of(&[2, 4, 4, 4, 5, 5, 7, 9].map(|us| base + us));
            assert_eq!((summary.mean, summary.deviation), ((base + 5) as f64 * 1e-6, 2e-6));
        }
        let two = of(&[1, 2]);
        assert_eq!((two.mean, two.deviation), (1.5 * 1e-6, 0.5 * 1e-6));
    }

    #[test]
    fn every_value_is_counted_in_the_bin_between_whose_edges_it_lies() {
        let at_edges = (1..=BIN_MAX).flat_map(|bin| [start_of(bin) - 1, start_of(bin)]);
        let values: Vec<u64> = at_edges.chain([u64::MAX / 1000]).collect();
        let bins = of(&values).bins;
        assert_eq!(bins.iter().map(|(_, count)| count).sum::<u64>(), values.len() as u64);
        for (bin, count) in bins {
            let (low, high) = (start_of(bin), start_of(bin + 1));
            assert_eq!(values.iter().filter(|v| (low..high).contains(v)).count() as u64, count);
            assert!(high - low <= (low / 16).max(1), "{low} to {high}");
        }
        let (low, high) = edges(of(&[1_000_000]).bins[0].0);
        assert!((low - 0.983_04).abs() < 1e-9 && (high - 1.015_808).abs() < 1e-9, "{low} {high}");
    }
}
