//! Converts the values of a setting's runs to the data of a strip or a bar.

use super::intervals::{Bounds, Interval};
use crate::charts::chart::ChartLine;

/// Returns the series for `values`, whose median and its `interval` are given if there are any
/// values. A value that is known only as a range is drawn at a finite end of the range, and is
/// omitted if it has none.
pub(super) fn series(
    name: String,
    values: &[Bounds],
    estimate: Option<(Bounds, Interval)>,
    note: String,
) -> ChartLine {
    let point = |it: &Bounds| match (it.low.is_finite(), it.high.is_finite()) {
        _ if it.is_exact() => Some((it.low, 0.0)),
        (true, _) => Some((it.low, 1.0)),
        (false, true) => Some((it.high, -1.0)),
        (false, false) => None,
    };
    ChartLine {
        median: estimate.and_then(|(median, _)| Some(point(&median)?.0)),
        interval: estimate.and_then(|(_, interval)| interval.ok()).map(|it| (it.low, it.high)),
        note,
        ..ChartLine::new(name, true, values.iter().filter_map(point).collect())
    }
}
