//! Numbers, shares and times that something is compared with.

use crate::base::{Odds, SimDuration};

/// A number between two others, each of them included; any if `None`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct CountRange {
    /// Not below this.
    pub at_least: Option<u64>,
    /// Not above this.
    pub at_most: Option<u64>,
}

impl CountRange {
    /// Whether it is within.
    pub fn holds(&self, n: u64) -> bool {
        self.at_least.is_none_or(|low| n >= low) && self.at_most.is_none_or(|high| n <= high)
    }

    /// Whether any number is.
    pub fn is_open(&self) -> bool {
        *self == CountRange::default()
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

/// A limit, or a pair of them. Times are compared in the measure's own unit.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Limit {
    /// Not below this.
    pub at_least: Option<LimitValue>,
    /// Not above this.
    pub at_most: Option<LimitValue>,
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
