//! Selects the few metrics by which the short summary of a sweep describes and compares settings.

use super::charts::is_selected;
use super::intervals::Bounds;
use super::stats::{ComparedMetric, MEDIAN_SUFFIX, Statistic, label, without_occurrence};
use super::text::describe_median;
use crate::format::{sorted_by_key, unique_in_order};
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_scenario::metrics::definition::Prominence;

/// Returns the metrics of the short summary, most important first. A distribution is represented by
/// its worst value in each run. If any metrics are `chosen` with `--metric`, only those are returned.
pub(super) fn key_metrics(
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

/// A sentence that says how a metric depends on the setting.
pub(super) struct Headline {
    pub text: String,
    /// The settings with the lowest and the highest median.
    pub extremes: [usize; 2],
}

/// Returns the sentences with which the report opens: one for each of the `key` metrics that is a
/// headline figure, or one for the first that was `chosen`.
pub(super) fn headlines(sweep: &Sweep, key: &[ComparedMetric], chosen: &[String]) -> Vec<Headline> {
    let keys = headline_keys(sweep);
    let figures = key.iter().filter(|metric| !chosen.is_empty() || keys.contains(&metric.key));
    // With random faults, each run may open with the figure of another fault.
    let most_of_a_run = sweep.rows.iter().map(|row| row.headlines.len()).max().unwrap_or(0);
    let count = if chosen.is_empty() { most_of_a_run } else { 1 };
    let mut headlines = Vec::new();
    for metric in figures.take(count) {
        headlines.extend(headline(sweep, metric));
    }
    headlines
}

fn headline(sweep: &Sweep, metric: &ComparedMetric) -> Option<Headline> {
    let settings = sweep.combinations.len();
    let mut medians =
        Vec::from_iter((0..settings).filter_map(|c| Some((c, metric.spread(c)?.median))));
    medians.sort_by(|(_, a), (_, b)| a.high.total_cmp(&b.high).then(a.low.total_cmp(&b.low)));
    let (&(lowest, _), &(highest, _)) = (medians.first()?, medians.last()?);
    let [low, high] = [lowest, highest].map(|c| describe_median(sweep, metric, c));
    let range = if settings == 1 {
        low
    } else if low != high {
        format!("between {low} ({}) and {high} ({})", label(sweep, lowest), label(sweep, highest))
    } else if medians.len() == settings {
        format!("{low} with every setting")
    } else {
        format!("{low} with {}", label(sweep, lowest))
    };
    let statistic = if sweep.rows.len() > settings { ", median over the seeds" } else { "" };
    Some(Headline {
        text: format!("{}{statistic}: {range}", metric.name),
        extremes: [lowest, highest],
    })
}

/// Returns the keys of the runs' headline figures, the most relevant first.
fn headline_keys(sweep: &Sweep) -> Vec<String> {
    let names = unique_in_order(sweep.rows.iter().flat_map(|row| &row.headlines));
    names.into_iter().map(|name| without_occurrence(name)).collect()
}
