//! Notes on how far the statistics of a sweep can be trusted: seeds or settings that made no
//! difference, too few runs for a confidence interval, and verdicts that depend on a guess.

use super::intervals::{MEDIAN_VALUES_MIN, NoInterval};
use super::stats::{ComparedMetric, has_identical_runs, informative_metrics, label, tally};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_scenario::metrics::studies::sweep::Sweep;

const HOW_TO_VARY: &str = "give a server's `boot` a range such as \"00:00..01:00\", or replace a \
                           fault's `at` with `between`";

/// Returns the notes as complete sentences. `shown` holds those of `metrics` that the report leads with.
pub(super) fn notes(
    sweep: &Sweep,
    metrics: &[ComparedMetric],
    shown: &[ComparedMetric],
) -> Vec<String> {
    let settings = 0..sweep.combinations.len();
    let identical = Vec::from_iter(settings.clone().filter(|&c| has_identical_runs(sweep, c)));
    let runs = settings.clone().map(|c| sweep.rows_of(c).len()).max().unwrap_or(0);
    let mut notes = Vec::new();
    if identical.len() == settings.len() {
        notes.push(format!(
            "Every seed gave the same run, so there are no confidence intervals. To vary the runs, \
             {HOW_TO_VARY}."
        ));
    } else {
        // If other results vary, only a constant reaction to a fault suggests timers in lockstep.
        let varies = |metric: &ComparedMetric| {
            let mut spreads = (0..sweep.combinations.len()).filter_map(|c| metric.spread(c));
            spreads.any(|it| it.interval.is_ok())
        };
        let is_uniform = !shown.iter().any(varies);
        let names = abbreviate_list(
            shown
                .iter()
                .filter(|it| has_no_spread(sweep, it) && (is_uniform || it.is_time_until_event()))
                .map(|it| &it.name)
                .map(|name| format!("\"{name}\"")),
        );
        if !identical.is_empty() {
            let labels =
                abbreviate_list(identical.iter().map(|&c| format!("`{}`", label(sweep, c))));
            notes.push(format!(
                "With {labels}, every seed gave the same run. To vary the runs, {HOW_TO_VARY}."
            ));
        } else if !names.is_empty() {
            notes.push(format!(
                "The seed made no difference to {names}. If timing should matter, {HOW_TO_VARY}."
            ));
        }
        if runs == 1 && !sweep.is_impact_only() {
            notes.push("One run per setting gives no confidence intervals; use more seeds.".into());
        } else if (2..MEDIAN_VALUES_MIN).contains(&runs) && !shown.is_empty() {
            notes.push(format!(
                "The medians have no confidence intervals, which need at least \
                 {MEDIAN_VALUES_MIN} seeds."
            ));
        }
    }
    if are_settings_alike(sweep, shown) {
        let others =
            informative_metrics(sweep, metrics).into_iter().filter(|it| differs_visibly(sweep, it));
        let others = abbreviate_list(others.map(|it| format!("\"{}\"", it.name)));
        let rest = if others.is_empty() { others } else { format!(" They differ in {others}.") };
        notes.push(format!("The settings do not differ in their verdicts or main metrics.{rest}"));
    }
    let mut caveats: SortedMap<&str, SortedSet<u32>> = SortedMap::new();
    for (id, caveat) in sweep.rows.iter().flat_map(|row| &row.caveats) {
        caveats.entry(caveat).or_default().insert(*id);
    }
    for (caveat, ids) in caveats {
        let names = ids.iter().map(|&id| format!("\"{}\"", sweep.expectations[id as usize]));
        notes.push(format!("Caveat for {}: {caveat}.", abbreviate_list(names)));
    }
    notes
}

/// Returns whether `metric` has the same value with all seeds of each setting. A metric that shows
/// no loss at all is expected to do so, and does not count.
fn has_no_spread(sweep: &Sweep, metric: &ComparedMetric) -> bool {
    let spreads = (0..sweep.combinations.len()).filter_map(|c| metric.spread(c));
    let spreads = Vec::from_iter(spreads);
    spreads.iter().all(|it| it.interval == Err(NoInterval::NoSpread))
        && spreads.iter().any(|it| it.median != metric.flawless())
}

/// Returns whether there are several settings, and a table of their verdicts and of the metrics
/// `shown` would have the same row for each.
pub(super) fn are_settings_alike(sweep: &Sweep, shown: &[ComparedMetric]) -> bool {
    let mut others = 1..sweep.combinations.len();
    !others.is_empty()
        && !sweep.rows.is_empty()
        && sweep.rows.iter().all(|row| row.impact.is_none())
        && others.all(|c| tally(sweep, c) == tally(sweep, 0))
        && !shown.iter().any(|metric| differs_visibly(sweep, metric))
}

/// Returns whether the printed statistics of `metric` differ between settings.
pub(super) fn differs_visibly(sweep: &Sweep, metric: &ComparedMetric) -> bool {
    let printed = |c| {
        let it = metric.spread(c)?;
        let figures = [it.median, it.p10, it.p90].into_iter().chain(it.worst);
        Some((it.n, it.unfinished, Vec::from_iter(figures.map(|it| metric.describe(it)))))
    };
    let first = printed(0);
    (1..sweep.combinations.len()).any(|c| printed(c) != first)
}
