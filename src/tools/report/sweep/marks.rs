//! Converts the values of a setting's runs to the data of a strip or a bar.

use crate::charts::chart::ChartLine;
use winstorm_results::statistics::{Bounds, Interval};

/// Returns the series for `values`, whose median and its `interval` are given if there are any
/// values. A value that is known only as a range is drawn at a finite end of the range, and is
/// omitted if it has none.
pub(super) fn series(
    name: String,
    values: &[Bounds],
    estimate: Option<(Bounds, Interval)>,
    note: String,
) -> ChartLine {
    let mut line = ChartLine::new(name, true, values.iter().filter_map(point).collect());
    line.note = note;
    if let Some((median, interval)) = estimate {
        line.median = point(&median).map(|(value, _)| value);
        line.interval = interval.ok().map(|ends| (ends.low, ends.high));
    }
    line
}

/// Converts a value to a point of a strip, as [`ChartLine::points`] describes it.
fn point(value: &Bounds) -> Option<(f64, f64)> {
    if value.is_exact() {
        Some((value.low, 0.0))
    } else if value.low.is_finite() {
        Some((value.low, 1.0))
    } else if value.high.is_finite() {
        Some((value.high, -1.0))
    } else {
        None
    }
}
