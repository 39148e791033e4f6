//! Limits on counts, proportions and durations.

use winstorm_base::{Odds, SimDuration};

/// An inclusive range. A bound of `None` is open.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Bounds<T> {
    /// The inclusive lower bound, if any.
    pub at_least: Option<T>,
    /// The inclusive upper bound, if any.
    pub at_most: Option<T>,
}

/// Bounds on a count.
pub type CountRange = Bounds<u64>;
/// Bounds on a metric. Durations are converted to the metric's unit for comparison.
pub type Limit = Bounds<LimitValue>;

impl<T: Copy> Bounds<T> {
    /// Returns `true` if `n` is within the bounds.
    pub fn holds(&self, n: T) -> bool
    where
        T: Ord,
    {
        self.at_least.is_none_or(|low| n >= low) && self.at_most.is_none_or(|high| n <= high)
    }

    /// Returns `true` if neither bound is set.
    pub fn is_open(&self) -> bool {
        self.at_least.or(self.at_most).is_none()
    }

    /// Returns `true` if the result of checking a value against the bounds can no longer change,
    /// assuming that the value only increases. `holds` is the current result.
    pub fn is_final(&self, holds: bool) -> bool {
        if holds { self.at_most.is_none() } else { self.at_least.is_none() }
    }

    /// Describes the bounds, as in `at least 5 s and at most 10 s`. `value` formats each bound.
    pub fn describe(&self, value: impl Fn(T) -> String) -> String {
        match (self.at_least.map(&value), self.at_most.map(&value)) {
            (Some(low), Some(high)) if low == high => format!("exactly {low}"),
            (Some(low), Some(high)) => format!("at least {low} and at most {high}"),
            (Some(low), None) => format!("at least {low}"),
            (None, Some(high)) => format!("at most {high}"),
            (None, None) => String::new(),
        }
    }
}

/// An absolute count, or a proportion of a total.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Amount {
    /// An absolute count.
    Count(u64),
    /// A proportion of the total.
    Share(Odds),
}

/// A summary statistic of a distribution.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Figure {
    /// The number of values.
    Count,
    /// The smallest value.
    Min,
    /// The median.
    P50,
    /// The 90th percentile.
    P90,
    /// The 99th percentile.
    P99,
    /// The largest value.
    #[default]
    Max,
}

/// A value that a metric is compared with.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LimitValue {
    /// A duration, for metrics with a unit of time.
    Duration(SimDuration),
    /// A plain count.
    Count(u64),
    /// A percentage.
    Share(Odds),
}
