//! Quantiles and 95 % confidence intervals of values, some of which are known only as bounds.
//!
//! A time that had not ended when its run did is known only to lie between its recorded value and
//! infinity. Every order statistic grows with each value, so it lies between the same statistic of
//! all lower ends and that of all upper ends. This needs no assumption about the distribution, or
//! about the reason why a time did not end.
//!
//! Only the four basic operations and the square root are used, which IEEE 754 defines exactly, so
//! the results are the same on every machine.

use serde::Serialize;

/// The fewest values whose median has a 95 % confidence interval.
pub const MEDIAN_VALUES_MIN: usize = 6;
/// The probability that an interval misses the true value on one given side.
const TAIL: f64 = 0.025;
/// The quantile of the normal distribution that leaves [`TAIL`] above it.
const Z: f64 = 1.959_963_984_540_054;

/// A closed range. Either end may be infinite, and is then `null` in JSON.
#[derive(Copy, Clone, PartialEq, Debug, Serialize)]
pub struct Bounds {
    pub low: f64,
    pub high: f64,
}

/// The reason why there is no confidence interval.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum NoInterval {
    TooFewRuns,
    /// All seeds gave the same run, which is a single observation.
    IdenticalRuns,
    /// The runs differ, but all have the same value.
    NoSpread,
}

/// A 95 % confidence interval.
pub type Interval = Result<Bounds, NoInterval>;

/// A non-empty set of values.
pub struct Sample {
    /// The lower ends of the values, in ascending order.
    lows: Vec<f64>,
    /// The upper ends of the values, in ascending order.
    highs: Vec<f64>,
}

impl Bounds {
    /// Returns the bounds of a value that is known exactly.
    pub fn exact(value: f64) -> Bounds {
        Bounds { low: value, high: value }
    }

    /// Returns whether both ends are equal.
    pub fn is_exact(self) -> bool {
        self.low == self.high
    }

    /// Returns the range of the mean of `values`, which must not be empty.
    pub fn mean(values: &[Bounds]) -> Bounds {
        let mean =
            |end: fn(&Bounds) -> f64| values.iter().map(end).sum::<f64>() / values.len() as f64;
        Bounds { low: mean(|value| value.low), high: mean(|value| value.high) }
    }

    pub(super) fn minus(self, other: Bounds) -> Bounds {
        Bounds { low: self.low - other.high, high: self.high - other.low }
    }

    /// Returns the range of the ratio of two values that are not negative, or `None` if `other` may be zero.
    pub fn divided_by(self, other: Bounds) -> Option<Bounds> {
        (other.low > 0.0)
            .then(|| Bounds { low: self.low / other.high, high: self.high / other.low })
    }

    /// Describes the range, using `number` to format its ends.
    pub fn describe(self, number: impl Fn(f64) -> String) -> String {
        match (self.low.is_finite(), self.high.is_finite()) {
            _ if self.is_exact() => number(self.low),
            (true, true) if number(self.low) == number(self.high) => number(self.low),
            (true, true) => format!("{} to {}", number(self.low), number(self.high)),
            (true, false) => format!("at least {}", number(self.low)),
            (false, true) => format!("at most {}", number(self.high)),
            (false, false) => "unknown".to_string(),
        }
    }
}

impl Sample {
    /// Collects `values`, or returns `None` if there are none.
    pub fn new(values: impl IntoIterator<Item = Bounds>) -> Option<Sample> {
        let (lows, highs): (Vec<_>, Vec<_>) =
            values.into_iter().map(|value| (value.low, value.high)).unzip();
        (!lows.is_empty()).then(|| Sample { lows: ascending(lows), highs: ascending(highs) })
    }

    pub(super) fn len(&self) -> usize {
        self.lows.len()
    }

    /// Returns the range in which the `per_mille` quantile lies. The quantile 0 is the minimum.
    pub fn quantile(&self, per_mille: usize) -> Bounds {
        Bounds { low: quantile(&self.lows, per_mille), high: quantile(&self.highs, per_mille) }
    }

    /// Returns the distribution-free confidence interval of the median (from the sign test).
    pub(super) fn median_interval(&self) -> Interval {
        let (n, outside) = (self.len(), values_outside(self.len()));
        if n > 1 && self.quantile(0) == self.quantile(1000) {
            return Err(NoInterval::NoSpread);
        }
        let outside = outside.ok_or(NoInterval::TooFewRuns)?;
        Ok(Bounds { low: self.lows[outside], high: self.highs[n - 1 - outside] })
    }
}

/// Returns how many of `n` sorted values lie outside each end of the median's interval: the largest
/// `k` for which `n` tosses of a fair coin give at most `k` heads with a probability of at most
/// [`TAIL`].
fn values_outside(n: usize) -> Option<usize> {
    // The binomial coefficients relative to the central one, which cannot overflow.
    let mut weights = vec![1.0; n / 2 + 1];
    for k in (0..n / 2).rev() {
        weights[k] = weights[k + 1] * (k + 1) as f64 / (n - k) as f64;
    }
    let total = 2.0 * weights.iter().sum::<f64>() - if n.is_multiple_of(2) { 1.0 } else { 0.0 };
    let mut sum = 0.0;
    let within_tail = weights.iter().take_while(|&&weight| {
        sum += weight;
        sum <= TAIL * total
    });
    within_tail.count().checked_sub(1)
}

/// A proportion in percent, with its confidence interval.
#[derive(Copy, Clone, PartialEq, Debug)]
pub struct Rate {
    pub percent: f64,
    pub interval: Interval,
    /// Whether this is the difference of two proportions, which is printed with its sign.
    is_difference: bool,
}

impl Rate {
    /// Returns the rate of `count` in `of` runs with its Wilson score interval, or `None` if there
    /// are no runs.
    pub fn new(count: u64, of: u64) -> Option<Rate> {
        let (k, n) = (count as f64, of as f64);
        let reach = Z * (k * (n - k) / n + Z * Z / 4.0).sqrt();
        let end = |reach: f64| 100.0 * (k + Z * Z / 2.0 + reach) / (n + Z * Z);
        let low = if count == 0 { 0.0 } else { end(-reach) };
        let high = if count == of { 100.0 } else { end(reach) };
        let interval = if of > 1 { Ok(Bounds { low, high }) } else { Err(NoInterval::TooFewRuns) };
        (of > 0).then_some(Rate { percent: 100.0 * k / n, interval, is_difference: false })
    }

    /// Returns the difference in percentage points, with the hybrid score interval of Newcombe
    /// (Statistics in Medicine 17, 1998, method 10).
    pub(super) fn minus(self, other: Rate) -> Rate {
        let percent = self.percent - other.percent;
        let length = |a: f64, b: f64| (a * a + b * b).sqrt();
        let interval = self.interval.and_then(|own| {
            let theirs = other.interval?;
            let low = percent - length(self.percent - own.low, theirs.high - other.percent);
            let high = percent + length(own.high - self.percent, other.percent - theirs.low);
            Ok(Bounds { low, high })
        });
        Rate { percent, interval, is_difference: true }
    }

    /// Describes the interval, rounded outward to two significant digits, as in `0 to 0.39 %`.
    pub fn describe_interval(self) -> String {
        let rounded = |percent: f64, round: fn(f64) -> f64| {
            let mut scale = 1.0;
            while percent != 0.0 && percent.abs() * scale < 10.0 {
                scale *= 10.0;
            }
            let sign = if self.is_difference && percent > 0.0 { "+" } else { "" };
            format!("{sign}{}", round(percent * scale) / scale)
        };
        match self.interval {
            Ok(ends) => {
                format!("{} to {} %", rounded(ends.low, f64::floor), rounded(ends.high, f64::ceil))
            }
            Err(why) => why.describe().to_string(),
        }
    }
}

impl NoInterval {
    /// Returns the words that a report prints instead of an interval.
    pub fn describe(self) -> &'static str {
        match self {
            NoInterval::TooFewRuns => "too few runs",
            NoInterval::IdenticalRuns => "identical runs",
            NoInterval::NoSpread => "no spread",
        }
    }
}

/// Describes `interval`, or the reason why there is none. `number` formats its ends.
pub(crate) fn describe_interval(interval: Interval, number: impl Fn(f64) -> String) -> String {
    interval.map_or_else(|why| why.describe().to_string(), |ends| ends.describe(number))
}

/// Returns the `per_mille` quantile of the ascending `values`, or NaN if there are none.
pub fn quantile(values: &[f64], per_mille: usize) -> f64 {
    let place = (values.len() * per_mille).div_ceil(1000).max(1) - 1;
    values.get(place).copied().unwrap_or(f64::NAN)
}

/// Returns `values` in ascending order.
pub fn ascending(values: impl IntoIterator<Item = f64>) -> Vec<f64> {
    let mut values = Vec::from_iter(values);
    winstorm_scenario::metrics::distribution::sort_samples(&mut values);
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at_least(low: f64) -> Bounds {
        Bounds { low, high: f64::INFINITY }
    }

    #[test]
    fn median_intervals_have_the_ranks_of_the_sign_test() {
        let interval = |n: u32| {
            let sample = Sample::new((1..=n).map(|value| Bounds::exact(value.into()))).unwrap();
            sample.median_interval().map(|interval| (interval.low, interval.high))
        };
        assert_eq!(
            [1, MEDIAN_VALUES_MIN as u32 - 1].map(interval),
            [Err(NoInterval::TooFewRuns); 2]
        );
        let ranks = [(1.0, 6.0), (2.0, 8.0), (6.0, 15.0), (40.0, 61.0), (4902.0, 5099.0)];
        assert_eq!([MEDIAN_VALUES_MIN as u32, 9, 20, 100, 10_000].map(interval), ranks.map(Ok));
    }

    #[test]
    fn a_lower_bound_is_never_treated_as_a_value() {
        let median = |values: [Bounds; 3]| Sample::new(values).unwrap().quantile(500);
        let [ten, thirty] = [10.0, 30.0].map(Bounds::exact);
        assert_eq!(median([ten, thirty, at_least(40.0)]), thirty);
        assert_eq!(median([ten, thirty, at_least(20.0)]), Bounds { low: 20.0, high: 30.0 });
        assert_eq!(median([ten, at_least(30.0), at_least(20.0)]), at_least(20.0));
        assert_eq!(at_least(30.0).minus(ten), at_least(20.0));
        assert_eq!(at_least(30.0).minus(at_least(30.0)).describe(|v| v.to_string()), "unknown");
    }

    #[test]
    fn rates_match_the_published_examples() {
        let rate = |count, of| Rate::new(count, of).unwrap();
        assert_eq!(rate(0, 1000).describe_interval(), "0 to 0.39 %");
        assert_eq!(rate(20, 20).describe_interval(), "83 to 100 %");
        assert_eq!((rate(1, 1).interval, Rate::new(0, 0)), (Err(NoInterval::TooFewRuns), None));
        // Both examples are from Newcombe's papers of 1998.
        let digits = |rate: Rate| {
            rate.interval.map(|interval| format!("{:.2} {:.2}", interval.low, interval.high))
        };
        assert_eq!(digits(rate(81, 263)).unwrap(), "25.53 36.62");
        assert_eq!(digits(rate(56, 70).minus(rate(48, 80))).unwrap(), "5.24 33.39");
    }
}
