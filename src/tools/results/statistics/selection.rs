//! Selects the metrics by which the settings of a sweep are compared: those that `--metric` names, or
//! else the most important ones.

use super::intervals::Bounds;
use super::metrics::{
    ComparedMetric, MEDIAN_SUFFIX, Statistic, compared_metrics, without_occurrence,
};
use crate::labels::metric_label;
use winstorm_base::{sorted_by_key, unique_in_order};
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_scenario::metrics::Catalogue;
use winstorm_scenario::metrics::definition::{Prominence, slug};

/// Returns whether any run has data for the `--metric` argument `wanted`.
pub fn is_measured(sweep: &Sweep, wanted: &str) -> bool {
    compared_metrics(sweep).iter().any(|metric| is_selected(sweep, metric, wanted))
}

/// Returns whether the `--metric` argument `wanted` selects `metric`.
pub fn is_selected(sweep: &Sweep, metric: &ComparedMetric, wanted: &str) -> bool {
    let names = metric.metrics.iter().map(|&id| &sweep.metrics[id as usize]).map(|(name, _)| name);
    // A name that is copied from a table may end with a caveat.
    let wanted = wanted.strip_suffix(&metric.mark).unwrap_or(wanted);
    let definition = sweep.catalogue.find(&metric.key);
    // A pattern is compared exactly: `cluster.[CLUSTER.]GROUP.downtime` has the slug of one group's metric.
    if definition.is_some_and(|definition| definition.display_pattern() == wanted) {
        return true;
    }
    let is_named = |name: &String| is_wanted(&sweep.catalogue, name, wanted);
    if names.chain([&metric.key]).any(is_named) {
        return true;
    }
    // The title of a definition, such as `Convergence time`, selects it for every fault or group,
    // unless it is the whole title of another metric.
    let names_definition =
        definition.is_some_and(|definition| slug(definition.title) == slug(printed_name(wanted)));
    names_definition && !sweep.metrics.iter().any(|(name, _)| is_named(name))
}

/// Returns whether `wanted` selects the metric `name`: by its name, by a prefix followed by `*`, or
/// by its display name.
fn is_wanted(catalogue: &Catalogue, name: &str, wanted: &str) -> bool {
    match wanted.strip_suffix('*') {
        Some(start) => name.starts_with(start) || slug(name).starts_with(&slug(start)),
        None => {
            let printed = slug(printed_name(wanted));
            printed == slug(name) || printed == slug(&metric_label(catalogue, name))
        }
    }
}

/// Strips the suffix that names the statistic from a metric's display name.
pub fn printed_name(text: &str) -> &str {
    let figures = ["median", "worst", "highest"].map(|which| format!(", {which} per run"));
    figures.iter().find_map(|figure| text.strip_suffix(figure.as_str())).unwrap_or(text)
}

/// Returns the metrics of the short summary, most important first. A distribution is represented by
/// its worst value in each run. If any metrics are `chosen` with `--metric`, only those are returned.
pub fn key_metrics(
    sweep: &Sweep,
    metrics: &[ComparedMetric],
    chosen: &[String],
) -> Vec<ComparedMetric> {
    if !chosen.is_empty() {
        let place = |metric: &ComparedMetric| {
            chosen.iter().position(|wanted| {
                // A median is shown only if its printed name asks for it.
                let wants_median =
                    wanted.contains(MEDIAN_SUFFIX) && metric.statistic != Statistic::Value;
                is_selected(sweep, metric, wanted)
                    && wants_median == (metric.statistic == Statistic::Median)
            })
        };
        return sorted_by_key(
            metrics.iter().filter(|metric| place(metric).is_some()).cloned(),
            place,
        );
    }
    let headlines = headline_keys(sweep);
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
    let has_lower_bound = |metric: &ComparedMetric| {
        settings().flat_map(|c| metric.values(c)).any(|value| !value.is_exact())
    };
    let mut all = metrics.to_vec();
    all.retain(|metric| {
        metric.statistic != Statistic::Median
            && !metric.is_unconfirmed
            && match sweep.catalogue.prominence(&metric.key) {
                Prominence::Headline if !metric.of_incidents || is_nonzero(metric) => true,
                Prominence::Cost if is_nonzero(metric) => true,
                Prominence::Unfinished if has_lower_bound(metric) => true,
                _ => is_expected(metric) || headlines.contains(&metric.key),
            }
    });
    let mut all = sorted_by_key(all, |metric| {
        let spreads = Vec::from_iter(settings().filter_map(|c| metric.spread(c)));
        // An event that some run never reached is the most important finding.
        let is_unreached =
            metric.is_time_until_event() && spreads.iter().any(|spread| spread.unfinished > 0);
        // Settings are best compared by metrics whose medians differ by more than a tenth.
        let lowest = spreads.iter().map(|spread| spread.median.low).fold(f64::INFINITY, f64::min);
        let differs = spreads.iter().any(|spread| lowest < 0.9 * spread.median.high);
        let is_lacking = spreads.len() < settings().len();
        // The metrics of the whole run include what its faults cost, but not their recovery times.
        let of_fault = metric.key.starts_with("fault.") && !metric.is_time_until_event();
        // The first headline figure that the settings change is what the sweep asks about.
        let is_comparable = settings().len() == 1 || differs && !is_lacking;
        let place = headlines.iter().position(|key| *key == metric.key && is_comparable);
        (
            place.unwrap_or(usize::MAX),
            !is_unreached,
            !differs,
            !is_expected(metric),
            !is_lacking,
            of_fault,
        )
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

/// Returns the keys of the runs' headline figures, the most relevant first.
pub fn headline_keys(sweep: &Sweep) -> Vec<String> {
    let names = unique_in_order(sweep.rows.iter().flat_map(|row| &row.headlines));
    names.into_iter().map(|name| without_occurrence(name)).collect()
}
