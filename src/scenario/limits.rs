//! Numbers, shares and times that something is compared with.

use winstorm_base::{Odds, SimDuration};

/// Between two values, each of them included; open where there is `None`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Bounds<T> {
    /// Not below this.
    pub at_least: Option<T>,
    /// Not above this.
    pub at_most: Option<T>,
}

/// Those of a number.
pub type CountRange = Bounds<u64>;
/// Those of a measure. Times are compared in its own unit.
pub type Limit = Bounds<LimitValue>;

impl<T: Copy> Bounds<T> {
    /// Whether it is within.
    pub fn holds(&self, n: T) -> bool
    where
        T: Ord,
    {
        self.at_least.is_none_or(|low| n >= low) && self.at_most.is_none_or(|high| n <= high)
    }

    /// Whether anything is.
    pub fn is_open(&self) -> bool {
        self.at_least.or(self.at_most).is_none()
    }

    /// Whether something that only grows keeps them (true), or has broken them, for good.
    pub fn is_final(&self, holds: bool) -> bool {
        if holds { self.at_most.is_none() } else { self.at_least.is_none() }
    }

    /// `at least 5s, at most 10s`.
    pub fn in_words(&self, between: &str, value: impl Fn(T) -> String) -> String {
        let low = self.at_least.map(|low| format!("at least {}", value(low)));
        let high = self.at_most.map(|high| format!("at most {}", value(high)));
        Vec::from_iter(low.into_iter().chain(high)).join(between)
    }
}

/// A number, or a share of all.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Amount {
    /// This many.
    Count(u64),
    /// This share.
    Share(Odds),
}

/// A figure of a distribution.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Figure {
    /// How many values there are.
    Count,
    /// The smallest.
    Min,
    /// The median.
    P50,
    /// The 90th percentile.
    P90,
    /// The 99th percentile.
    P99,
    /// The largest.
    #[default]
    Max,
}

/// A value a measure is compared with.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LimitValue {
    /// A length of time.
    Duration(SimDuration),
    /// A number.
    Count(u64),
    /// A percentage.
    Share(Odds),
}
