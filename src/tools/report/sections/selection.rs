//! Decides which expectations, faults and metrics the report on a run lists, and in which order.
//!
//! Nothing here produces text. Importance decides which faults and metrics are kept, but not their order:
//! they stay in the order of the run, so that two reports can be read side by side.

use crate::format::seconds_per;
use crate::limits::{Limits, lines_shown, select};
use std::cmp::Reverse;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_scenario::metrics::definition::{Better, Prominence};
use winstorm_scenario::metrics::faults::FAILOVER;
use winstorm_scenario::metrics::{
    Blame, Catalogue, ExpectationResult, Metric, Rank, RunResult, Subject, Verdict, lookups,
};

/// The faults that a report lists.
pub(super) struct ShownFaults {
    /// The occurrences of each listed fault, as indexes into [`RunResult::faults`].
    pub shown: Vec<Vec<usize>>,
    /// The occurrences of the other faults.
    pub omitted: Vec<Vec<usize>>,
    /// Whether other faults were left out by their cost.
    pub are_costliest: bool,
}

/// The metrics that a report lists.
pub(super) struct ShownMetrics<'a> {
    pub shown: Vec<&'a Metric>,
    /// The number of metrics that would be listed without a limit.
    pub total: usize,
}

/// The claim of a metric to a line of the short summary. The fields are compared in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Importance {
    /// Some lookups failed. The success rate sums up what all clients saw.
    is_shortfall: bool,
    /// A cost that is not a time, such as lost changes. Unlike a delay, a loss does not pass by waiting.
    is_count_of_harm: bool,
    /// Any cost above zero.
    is_cost: bool,
    /// An expectation names the metric. This counts least, because the expectation already judges it.
    is_expected: bool,
}

/// Returns the expectations to list: all in their own order, or for the short summary the worst first.
pub(super) fn expectations(result: &RunResult, limits: Limits) -> Vec<&ExpectationResult> {
    let mut shown = Vec::from_iter(&result.expectations);
    if limits.verbose {
        return shown;
    }
    // The earliest failure comes first, because it is the one that the summary explains. The others
    // follow from the worst verdict to the best, so that cutting the list drops only passes.
    let first = result.first_failure();
    winstorm_base::sort_by_key(&mut shown, |expectation| {
        (Some(*expectation) != first, Reverse(expectation.verdict))
    });
    // Passes are listed either all or not at all, because none matters more than another.
    let problems = shown.partition_point(|expectation| expectation.verdict != Verdict::Pass);
    let passed = shown.len() - problems;
    if passed > limits.passed || problems > limits.failures {
        shown.truncate(problems);
    }
    let worst_shown = shown.first().map_or(Verdict::Pass, |expectation| expectation.verdict);
    assert_eq!(worst_shown, result.verdict(), "the list opens with the reason for the verdict");
    shown
}

/// Returns whether `expectation` is listed with its details. Only an unqualified pass can do without.
pub(super) fn has_detail(expectation: &ExpectationResult, limits: Limits) -> bool {
    limits.verbose || expectation.verdict != Verdict::Pass || expectation.has_caveat()
}

/// Selects the faults, given the `metrics` of each. If there are too many, the short summary keeps the
/// costliest, and the full summary the first.
pub(super) fn faults(result: &RunResult, metrics: &[Vec<&Metric>], limits: Limits) -> ShownFaults {
    assert_eq!(metrics.len(), result.faults.len(), "each fault has a list of metrics");
    let all = result.occurrences_by_fault();
    let total = all.len();
    let account = &result.account;
    // A fault ranks as the worst incident does with which it is charged, or which is measured from it.
    let recoveries =
        result.measured.recoveries.iter().map(|own| (&own.metric.name, own.fault.as_str()));
    let measured_from = SortedMap::from_iter(recoveries);
    let mut ranks: SortedMap<&str, usize> = SortedMap::new();
    for (rank, incident) in account.incidents.iter().enumerate() {
        let own = || Vec::from_iter(measured_from.get(&&incident.title).copied());
        for name in incident.blame.as_ref().map_or_else(own, Blame::charged) {
            ranks.entry(name).or_insert(rank);
        }
    }
    let mut shown = Vec::from_iter(0..total);
    if !limits.verbose {
        winstorm_base::sort_by_key(&mut shown, |&fault| {
            let first = &result.faults[all[fault][0]];
            let packets = first.packets.map_or(u64::from(!first.had_no_effect), |hit| hit.count);
            (ranks.get(&*first.name).copied().unwrap_or(usize::MAX), Reverse(packets))
        });
    }
    shown.truncate(limits.faults);
    let news = account.headlines.first().and_then(|headline| account.incident_of(headline));
    // The reader must be able to find the faults that the news names or needed, whatever the limit.
    for (fault, occurrences) in all.iter().enumerate() {
        if metrics[occurrences[0]].iter().any(|metric| is_headline(result, &metric.name))
            || news.is_some_and(|news| news.charges(&result.faults[occurrences[0]].name))
        {
            shown.push(fault);
        }
    }

    let has_cost = !ranks.is_empty();
    let listed = SortedSet::from_iter(shown.into_iter().map(|fault| all[fault][0]));
    let (shown, omitted): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|occurrences| listed.contains(&occurrences[0]));
    ShownFaults {
        are_costliest: !limits.verbose && has_cost && !omitted.is_empty(),
        shown,
        omitted,
    }
}

/// Returns whether the report lists metrics. The answer of an impact analysis is its table, which
/// follows them, so only a page has them, where they are folded.
pub(super) fn has_metrics(result: &RunResult, limits: Limits) -> bool {
    limits.is_page || !result.is_impact_only()
}

/// Selects the metrics of the short summary by their [`Importance`], and then by their rank in the
/// catalogue. The headline figures are not repeated, nor are single values that are `stated` already.
pub(super) fn key_metrics<'a>(
    result: &'a RunResult,
    stated: &[String],
    limits: Limits,
) -> ShownMetrics<'a> {
    let mut rows = Vec::from_iter(&result.metrics);
    rows.retain(|metric| is_key_run_metric(result, metric) && !is_headline(result, &metric.name));
    rows.retain(|metric| !(is_single(metric) && stated.contains(&metric.name)));
    let shown = select(&rows, lines_shown(rows.len(), limits.metrics), |metric| {
        (Reverse(importance(result, metric)), result.catalogue.rank(&metric.name))
    });
    ShownMetrics { shown, total: rows.len() }
}

/// Selects the metrics of the full summary, except those that are shown with their fault.
pub(super) fn all_metrics(result: &RunResult, limits: Limits) -> ShownMetrics<'_> {
    assert!(limits.verbose, "only the full summary lists the first faults with all their metrics");
    let of_faults = result.fault_metrics();
    let listed = faults(result, &of_faults, limits).shown;
    let with_faults = Vec::from_iter(listed.iter().flat_map(|fault| &of_faults[fault[0]]));
    let mut shown = Vec::from_iter(&result.metrics);
    shown.retain(|metric| with_faults.iter().all(|other| other.name != metric.name));
    let total = shown.len();
    let informative = most_informative(&result.catalogue, &shown, limits.metrics);
    // The full summary must not lack a metric that the short one has.
    shown.retain(|metric| informative.contains(metric) || is_key_run_metric(result, metric));
    ShownMetrics { shown, total }
}

/// Returns whether the short summary shows `metric`.
pub(crate) fn is_key_metric(result: &RunResult, metric: &Metric) -> bool {
    let is_failover_time = metric.name == FAILOVER.name;
    let is_prominent = match result.catalogue.prominence(&metric.name) {
        // The downtimes of a cluster are its failover times, and also name the groups.
        Prominence::Headline if is_failover_time => {
            result.account.subject() != Some(Subject::Availability)
        }
        Prominence::Headline => true,
        Prominence::Unfinished => metric.is_lower_bound,
        Prominence::Cost => metric.max > 0.0 || metric.is_lower_bound,
        _ => false,
    };
    is_prominent || result.expected_metrics.contains(&metric.name)
}

/// Returns whether a single number fully describes a metric.
pub(crate) fn is_single(metric: &Metric) -> bool {
    metric.n <= 1 || (metric.min == metric.max && seconds_per(&metric.unit).is_none())
}

/// Returns whether `metric` is a key metric of the run as a whole, and not of one fault.
fn is_key_run_metric(result: &RunResult, metric: &Metric) -> bool {
    !metric.name.starts_with("fault.") && is_key_metric(result, metric)
}

pub(super) fn is_headline(result: &RunResult, metric: &str) -> bool {
    result.account.headlines.iter().any(|headline| headline.metric == metric)
}

fn importance(result: &RunResult, metric: &Metric) -> Importance {
    let is_cost = metric.max > 0.0 && result.catalogue.prominence(&metric.name) == Prominence::Cost;
    Importance {
        is_shortfall: metric.name == lookups::SUCCESS.name && metric.max < 100.0,
        is_count_of_harm: is_cost && seconds_per(&metric.unit).is_none(),
        is_cost,
        is_expected: result.expected_metrics.contains(&metric.name),
    }
}

/// Selects at most `limit` metrics for the full summary, and returns them in their original order.
///
/// Zeros are dropped first, because they say that nothing happened. The metrics of single faults are next,
/// because those that get here belong to faults beyond the limit. Then come the catalogue's details.
/// Within each group, later metrics are dropped first.
fn most_informative<'a>(
    catalogue: &Catalogue,
    rows: &[&'a Metric],
    limit: usize,
) -> Vec<&'a Metric> {
    select(rows, limit, |metric| {
        // A zero is informative for a metric where more is better.
        let is_more_better =
            || catalogue.find(&metric.name).is_some_and(|known| known.better == Better::More);
        let is_plain_zero = metric.max == 0.0 && !is_more_better();
        let is_detail = matches!(catalogue.rank(&metric.name), Rank::Detail(_));
        (is_plain_zero, metric.name.starts_with("fault."), is_detail)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_scenario::metrics::faults::PACKETS_SENT;
    use winstorm_scenario::metrics::{Account, FaultSpan, Headline};

    #[test]
    fn the_metrics_of_a_fault_beyond_the_limit_are_listed_once() {
        let metric = PACKETS_SENT.count(&["second"], 1.0);
        let fault = |name: &str| FaultSpan { name: name.into(), ..FaultSpan::default() };
        let result = RunResult {
            faults: vec![fault("first"), fault("second")],
            account: Account {
                headlines: vec![Headline::new(Subject::Failover, metric.name.clone())],
                ..Account::default()
            },
            metrics: vec![metric],
            ..RunResult::default()
        };
        let limits = Limits { faults: 1, ..crate::limits::PAGE };
        assert_eq!(faults(&result, &result.fault_metrics(), limits).shown, [[0], [1]]);
        assert_eq!(all_metrics(&result, limits).total, 0);
    }

    #[test]
    fn zeros_and_then_details_are_dropped_and_the_order_is_kept() {
        let catalogue = Catalogue::default();
        let row = |name, value| catalogue.find(name).expect("a metric").count(&[], value);
        let first = [row("lookup.stale", 0.0), row("net.bytes", 9.0), row("lookup.success", 0.0)];
        let other = row("lookup.count", 1.0);
        for too_many in 0..3 {
            let others = std::iter::repeat_n(&other, 8 - first.len() + too_many);
            let rows: Vec<&Metric> = first.iter().chain(others).collect();
            assert_eq!(most_informative(&catalogue, &rows, 8), rows[too_many..]);
        }
    }
}
