//! Selects the few metrics by which the short summary of a sweep describes and compares settings.

use super::intervals::Bounds;
use super::stats::{ComparedMetric, Statistic, without_occurrence};
use crate::format::sorted_by_key;
use winstorm_scenario::metrics::definition::Prominence;
use winstorm_scenario::metrics::sweep::Sweep;

/// Returns the metrics of the short summary, most important first. A distribution is represented by
/// its worst value in each run.
pub(super) fn key_metrics(sweep: &Sweep, metrics: &[ComparedMetric]) -> Vec<ComparedMetric> {
    if sweep.rows.iter().any(|row| row.impact.is_some()) {
        return Vec::new();
    }
    let settings = || 0..sweep.combinations.len();
    let is_expected = |metric: &ComparedMetric| {
        sweep.expected_metrics.iter().any(|name| without_occurrence(name) == metric.key)
    };
    let is_nonzero = |metric: &ComparedMetric| {
        settings().flat_map(|c| metric.values(c)).any(|&v| v != Bounds::exact(0.0))
    };
    let mut all = metrics.to_vec();
    all.retain(|metric| {
        metric.statistic != Statistic::Median
            && match sweep.catalogue.prominence(&metric.key) {
                Prominence::Headline => true,
                Prominence::Cost if is_nonzero(metric) => true,
                _ => is_expected(metric),
            }
    });
    let mut all = sorted_by_key(all, |metric| {
        let spreads = Vec::from_iter(settings().filter_map(|c| metric.spread(c)));
        // An event that some run never reached is the most important finding.
        let is_unreached =
            metric.is_time_until_event() && spreads.iter().any(|it| it.unfinished > 0);
        // Settings are best compared by metrics whose medians differ by more than a tenth.
        let lowest = spreads.iter().map(|it| it.median.low).fold(f64::INFINITY, f64::min);
        let differs = spreads.iter().any(|it| lowest < 0.9 * it.median.high);
        let is_lacking = spreads.len() < settings().len();
        // The metrics of the whole run include what its faults cost, but not their recovery times.
        let of_fault = metric.key.starts_with("fault.") && !metric.is_time_until_event();
        (!is_unreached, !differs, !is_expected(metric), !is_lacking, of_fault)
    });
    if sweep.combinations.len() > 1 {
        // Omit a column that would repeat an earlier one. Two zeros are separate findings.
        let mut seen = Vec::new();
        all.retain(|metric| {
            let values = Vec::from_iter(settings().map(|c| metric.values(c).to_vec()));
            let column = (metric.unit.clone(), values);
            let is_new = !seen.contains(&column) || !is_nonzero(metric);
            seen.push(column);
            is_new
        });
    }
    all
}
