//! Selects the metrics by which the settings of a sweep are compared: those that `--metric` names, or
//! else the most important ones.

use super::intervals::Bounds;
use super::metrics::{ComparedMetric, MEDIAN_SUFFIX, Statistic, compared_metrics};
use crate::labels::metric_label;
use winstorm_base::{sorted_by_key, unique_in_order};
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_scenario::metrics::Catalogue;
use winstorm_scenario::metrics::definition::{Prominence, slug};

/// Two medians differ if the lower is less than this part of the higher.
const DIFFERS_BELOW: f64 = 0.9;

/// Returns whether any run has data for the `--metric` argument `wanted`.
pub fn is_measured(sweep: &Sweep, wanted: &str) -> bool {
    compared_metrics(sweep).iter().any(|metric| is_selected(sweep, metric, wanted))
}

/// Returns whether the `--metric` argument `wanted` selects `metric`.
pub fn is_selected(sweep: &Sweep, metric: &ComparedMetric, wanted: &str) -> bool {
    // A name that is copied from a table may end with a caveat.
    let wanted = wanted.strip_suffix(&metric.mark).unwrap_or(wanted);
    let definition = sweep.catalogue.find(&metric.key);
    // A pattern is compared exactly: `cluster.[CLUSTER.]GROUP.downtime` has the slug of one group's metric.
    if definition.is_some_and(|definition| definition.display_pattern() == wanted) {
        return true;
    }
    let is_named = |name: &String| is_wanted(&sweep.catalogue, name, wanted);
    if is_named(&metric.key) {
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
        return chosen_metrics(sweep, metrics, chosen);
    }
    if sweep.rows.iter().any(|row| row.impact.is_some()) {
        return Vec::new();
    }
    let headlines = headline_keys(sweep);
    let shown = metrics.iter().filter(|metric| is_key_metric(sweep, metric, &headlines));
    let mut all = sorted_by_key(shown.cloned(), |metric| rank(sweep, metric, &headlines));
    if sweep.combinations.len() > 1 {
        // Omit a column that would repeat an earlier one. Two zeros are separate findings.
        let mut seen = Vec::new();
        all.retain(|metric| {
            let settings = 0..sweep.combinations.len();
            let values = Vec::from_iter(settings.map(|setting| metric.values(setting).to_vec()));
            let column = (metric.unit.clone(), values);
            let is_new = !seen.contains(&column) || !is_nonzero(sweep, metric);
            seen.push(column);
            is_new
        });
    }
    all
}

/// Returns the keys of the runs' headline figures, the most relevant first.
pub fn headline_keys(sweep: &Sweep) -> Vec<String> {
    let names = unique_in_order(sweep.rows.iter().flat_map(|row| &row.headlines));
    names.into_iter().cloned().collect()
}

/// Returns the `metrics` that the `--metric` arguments select, in the order of the arguments.
fn chosen_metrics(
    sweep: &Sweep,
    metrics: &[ComparedMetric],
    chosen: &[String],
) -> Vec<ComparedMetric> {
    let place = |metric: &ComparedMetric| {
        chosen.iter().position(|wanted| {
            // A median is shown only if its printed name asks for it.
            let wants_median =
                wanted.contains(MEDIAN_SUFFIX) && metric.statistic != Statistic::Value;
            is_selected(sweep, metric, wanted)
                && wants_median == (metric.statistic == Statistic::Median)
        })
    };
    sorted_by_key(metrics.iter().filter(|metric| place(metric).is_some()).cloned(), place)
}

fn is_key_metric(sweep: &Sweep, metric: &ComparedMetric, headlines: &[String]) -> bool {
    if metric.statistic == Statistic::Median {
        return false;
    }
    let is_prominent = match sweep.catalogue.prominence(&metric.key) {
        Prominence::Headline => !metric.of_incidents || is_nonzero(sweep, metric),
        Prominence::Cost => is_nonzero(sweep, metric),
        Prominence::Unfinished => any_value(sweep, metric, |value| !value.is_exact()),
        _ => false,
    };
    is_prominent || is_expected(sweep, metric) || headlines.contains(&metric.key)
}

/// The place of a metric in the summary. Earlier fields take precedence, and `false` comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// The first headline figure that the settings change is what the sweep asks about.
    headline: usize,
    /// An event that some run never reached is the most important finding.
    is_always_reached: bool,
    /// Settings are best compared by metrics whose medians differ.
    has_similar_medians: bool,
    has_no_expectation: bool,
    is_in_every_setting: bool,
    /// The metrics of the whole run include what its faults cost, but not their recovery times.
    is_cost_of_fault: bool,
}

fn rank(sweep: &Sweep, metric: &ComparedMetric, headlines: &[String]) -> Rank {
    let settings = sweep.combinations.len();
    let spreads = Vec::from_iter((0..settings).filter_map(|setting| metric.spread(setting)));
    let is_unreached =
        metric.is_time_until_event() && spreads.iter().any(|spread| spread.unfinished > 0);
    let lowest = spreads.iter().map(|spread| spread.median.low).fold(f64::INFINITY, f64::min);
    let differs = spreads.iter().any(|spread| lowest < DIFFERS_BELOW * spread.median.high);
    let is_in_every_setting = spreads.len() == settings;
    let is_comparable = settings == 1 || (differs && is_in_every_setting);
    let headline = headlines.iter().position(|key| *key == metric.key && is_comparable);
    Rank {
        headline: headline.unwrap_or(usize::MAX),
        is_always_reached: !is_unreached,
        has_similar_medians: !differs,
        has_no_expectation: !is_expected(sweep, metric),
        is_in_every_setting,
        is_cost_of_fault: metric.key.starts_with("fault.") && !metric.is_time_until_event(),
    }
}

/// Returns whether an expectation of the scenario tests `metric`.
fn is_expected(sweep: &Sweep, metric: &ComparedMetric) -> bool {
    sweep.expected_metrics.contains(&metric.key)
}

fn is_nonzero(sweep: &Sweep, metric: &ComparedMetric) -> bool {
    any_value(sweep, metric, |&value| value != Bounds::exact(0.0))
}

fn any_value(sweep: &Sweep, metric: &ComparedMetric, test: fn(&Bounds) -> bool) -> bool {
    (0..sweep.combinations.len()).flat_map(|setting| metric.values(setting)).any(test)
}
