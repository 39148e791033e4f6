//! The recorded values of a run: metrics, time series and histograms.

use serde::{Deserialize, Serialize};
use winstorm_base::{SimDuration, SimTime};

pub use winstorm_language::values::slug;

/// The recorded value of a metric, created from its
/// [`MetricDefinition`](super::definition::MetricDefinition).
///
/// A distribution is summarized by its percentiles. For a single number, `n` is 1 and all
/// statistics are equal.
#[derive(Clone, PartialEq, Default, Debug, Serialize)]
pub struct Metric {
    /// The dotted name, such as `lookup.time` or `fault.power-cut-of-wins-a.detection_time` (see
    /// `FaultSpan::slug`). In JSON, it is the key of the object that holds the other fields.
    #[serde(skip)]
    pub name: String,
    /// The unit, such as `s`, `ms`, `1` (a count), `%` or `names`.
    pub unit: String,
    /// The number of recorded values.
    pub n: u64,
    /// Smallest value.
    pub min: f64,
    /// Median.
    pub p50: f64,
    /// 90th percentile.
    pub p90: f64,
    /// 99th percentile.
    pub p99: f64,
    /// Largest value.
    pub max: f64,
    /// Whether the true values may be larger, because the run ended before an interval that the
    /// metric measures.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_lower_bound: bool,
    /// The mean, deviation and bins of a distribution; `None` for a single number.
    #[serde(skip)]
    pub dispersion: Option<Box<Dispersion>>,
}

/// Statistics of a distribution that, unlike percentiles, can be combined across runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Dispersion {
    /// The mean of the values.
    pub mean: f64,
    /// The population standard deviation (divided by `n`, not `n - 1`).
    pub deviation: f64,
    /// The non-empty bins as `(index, count)`, in ascending order. See
    /// [`edges`](super::distribution::edges).
    pub bins: Vec<(u16, u64)>,
}

/// A time series for a chart.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Series {
    /// The ID of the chart, such as `resolution`, `names-known` or `queue`.
    pub chart: String,
    /// The line's name in the legend: a server, a site, a kind of answer.
    pub line: String,
    /// Unit of the vertical axis.
    pub unit: String,
    /// How the points are interpreted. If `true`, each value holds until the next point. If
    /// `false`, each value summarizes the time window that ends at its point.
    pub steps: bool,
    /// The data points. Each is a time in seconds since the start of the run, and the value at that
    /// time.
    pub points: Vec<(f64, f64)>,
}

/// Values to be drawn as a distribution.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Histogram {
    /// The ID of the chart, such as `replication-lag` or `resolve-time`.
    pub chart: String,
    /// The line's name, such as `wins-a to wins-b`.
    pub line: String,
    /// Unit of the values.
    pub unit: String,
    /// How many values were measured.
    pub count: u64,
    /// The measured values, in ascending order. If there are too many values for a chart, this
    /// field holds evenly spaced quantiles instead.
    pub values: Vec<f64>,
}

/// Records a value over time for a chart, in a bounded number of points.
#[derive(Clone, Default, Debug)]
pub struct StepSeries {
    /// The changes as `(seconds, value)`. Each value holds until the next point.
    pub points: Vec<(f64, f64)>,
}

impl StepSeries {
    /// Sets the value from `now` on. Changes within `grain` are drawn as one.
    pub fn set(&mut self, now: SimTime, value: u64, grain: SimDuration) {
        let at = now.as_secs_f64();
        let value = value as f64;
        match self.points.last_mut() {
            Some((_, last)) if *last == value => {}
            Some((since, last)) if at - *since < grain.as_secs_f64() => *last = value,
            _ => self.points.push((at, value)),
        }
    }

    /// Returns the points of a count that is 0 until its first change.
    pub fn starting_at_zero(&self) -> Vec<(f64, f64)> {
        [&[(0.0, 0.0)], &self.points[..]].concat()
    }
}
