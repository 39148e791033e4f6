//! What the probes can say about a figure, and its comparison with the figure that winstorm gives.
//!
//! Probes sample, and faults can drop their packets, so each value is known only within bounds.
//! winstorm's figure must always lie within the bounds. If they are much wider than the probes'
//! resolution, that proves little. The figure must then also match the probes' *reading*, which
//! takes the packets at face value, or else it counts as left out.

use winstorm::metrics::Metric;

/// The error of a time that is due to the travel of packets, in seconds.
const TRAVEL: f64 = 0.1;
/// The relative error of the mean of a distribution, which winstorm keeps in a histogram.
const HISTOGRAM_ERROR: f64 = 0.002;

/// The bounds of one value.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Bounds {
    /// The time at which the measured period began, in seconds, for messages.
    pub since: f64,
    pub low: f64,
    pub high: f64,
    /// The length if no packet was lost or late, or zero if there was no such period then.
    pub reading: f64,
    /// Whether the period certainly took place.
    pub is_certain: bool,
    /// Whether the period certainly lasted until the end of the run.
    pub is_open: bool,
}

impl Bounds {
    /// Creates the bounds of a period that certainly took place, and that seemed to last for `high`.
    pub(crate) fn new(since: f64, low: f64, high: f64) -> Bounds {
        Bounds { since, low: low.max(0.0), high, reading: high, is_certain: true, is_open: false }
    }

    /// Creates the bounds of a period that the probes did not see, but cannot rule out.
    pub(crate) fn unseen(since: f64, high: f64) -> Bounds {
        Bounds { reading: 0.0, is_certain: false, ..Bounds::new(since, 0.0, high) }
    }
}

/// The values of one figure in one run.
#[derive(Clone, Default, Debug)]
pub(crate) struct Estimate {
    pub values: Vec<Bounds>,
    /// If there may be further values that the probes missed, the largest that each can be.
    pub missed_up_to: Option<f64>,
    /// The width of the bounds when nothing disturbs the probes.
    pub resolution: f64,
}

impl Estimate {
    /// Returns the least that the largest value can be.
    fn least_maximum(&self) -> f64 {
        self.certain().map(|value| value.low).fold(0.0, f64::max)
    }

    fn greatest_maximum(&self) -> f64 {
        self.values.iter().map(|value| value.high).fold(self.missed_up_to.unwrap_or(0.0), f64::max)
    }

    /// Returns `true` if the largest value can be `maximum`.
    pub(crate) fn allows(&self, maximum: f64) -> bool {
        (self.least_maximum() - TRAVEL..=self.greatest_maximum() + TRAVEL).contains(&maximum)
    }

    /// Returns `true` if the probes' resolution pins down `maximum`, which has passed the check:
    /// either nothing can be much larger, or the probes measured a period of just this length.
    pub(crate) fn confirms(&self, maximum: f64) -> bool {
        let is_narrow = |low: f64, high: f64| high - low <= self.resolution + TRAVEL;
        let matches = |value: &Bounds| {
            let range = value.low - TRAVEL..=value.high + TRAVEL;
            is_narrow(value.low, value.high) && range.contains(&maximum)
        };
        is_narrow(self.least_maximum(), self.greatest_maximum())
            || maximum > self.resolution && self.values.iter().any(matches)
    }

    /// Returns `true` if `maximum` is the largest of the readings, within the probes' resolution.
    pub(crate) fn reads(&self, maximum: f64) -> bool {
        let largest = self.values.iter().map(|value| value.reading).fold(0.0, f64::max);
        (largest - maximum).abs() <= self.resolution + TRAVEL
    }

    fn certain(&self) -> impl Iterator<Item = &Bounds> {
        self.values.iter().filter(|value| value.is_certain)
    }

    /// Checks the count, the maximum and the sum of `metric`, and whether it is a lower bound.
    ///
    /// # Errors
    ///
    /// Describes the first of these that contradicts the probes.
    pub(crate) fn check(&self, metric: Option<&Metric>) -> Result<(), String> {
        let Some(metric) = metric else {
            if self.least_maximum() > TRAVEL {
                return Err(format!("winstorm has no value; {}", self.describe()));
            }
            return Ok(());
        };
        let count = metric.n as usize;
        let mean = metric.dispersion.as_ref().map_or(metric.max, |dispersion| dispersion.mean);
        let sum = mean * count as f64;
        let sum_error = TRAVEL * count as f64 + HISTOGRAM_ERROR * sum;
        let missed = count.saturating_sub(self.certain().count()) as f64;
        let least_sum: f64 = self.certain().map(|value| value.low).sum();
        let greatest_sum = self.values.iter().map(|value| value.high).sum::<f64>()
            + missed * self.missed_up_to.unwrap_or(0.0);

        let problem = if metric.max < self.least_maximum() - TRAVEL {
            "the maximum is too small"
        } else if metric.max > self.greatest_maximum() + TRAVEL {
            "the maximum is too large"
        } else if count < self.certain().count() {
            "there are too few values"
        } else if count > self.values.len() && self.missed_up_to.is_none() {
            "there are too many values"
        } else if sum < least_sum - sum_error {
            "the sum is too small"
        } else if sum > greatest_sum + sum_error {
            "the sum is too large"
        } else if !metric.is_lower_bound && self.is_maximum_open() {
            "the figure is not marked as a lower bound"
        } else {
            return Ok(());
        };
        let (maximum, mark) = (metric.max, if metric.is_lower_bound { " or more" } else { "" });
        Err(format!(
            "{problem}: winstorm has {count} values, maximum {maximum:.2}{mark}, sum {sum:.2}; {}",
            self.describe()
        ))
    }

    /// Returns `true` if the longest period had certainly not ended when the run did.
    fn is_maximum_open(&self) -> bool {
        let closed = self.values.iter().filter(|value| !value.is_open);
        let longest_closed = closed.map(|value| value.high).fold(0.0, f64::max);
        self.certain().any(|value| value.is_open && value.low > longest_closed)
    }

    pub(crate) fn describe(&self) -> String {
        let mut text = format!("the probes saw {}:", self.values.len());
        for Bounds { since, low, high, is_certain, is_open, .. } in &self.values {
            let doubt = if *is_certain { "" } else { "perhaps " };
            let open = if *is_open { " or more" } else { "" };
            text += &format!(" [{doubt}{low:.1} to {high:.1}{open}, from {since:.1} s]");
        }
        text
    }
}
