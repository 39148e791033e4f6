//! Notes on how far the statistics of a sweep can be trusted: seeds or settings that made no
//! difference, too few runs for a confidence interval, and verdicts that depend on a guess.

use crate::sections::caveats::include;
use crate::sections::wording::different_builds;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_results::statistics::{
    ComparedMetric, MEDIAN_VALUES_MIN, NoInterval, Spread, has_identical_runs, informative_metrics,
    label, tally,
};
use winstorm_scenario::metrics::Caveat;

const HOW_TO_VARY: &str = "give a server's `boot` a range such as \"00:00..01:00\", or replace a \
                           fault's `at` with `between`";

/// Returns the notes as complete sentences. `shown` holds those of `metrics` that the report leads with.
pub(super) fn notes(
    sweep: &Sweep,
    metrics: &[ComparedMetric],
    shown: &[ComparedMetric],
) -> Vec<String> {
    let mut notes = Vec::from_iter(different_builds(sweep.builds()));
    notes.extend(seed_notes(sweep, shown));
    if are_settings_alike(sweep, shown) {
        let mut others = informative_metrics(sweep, metrics);
        others.retain(|metric| differs_visibly(sweep, metric));
        let others = abbreviate_list(others.iter().map(|metric| format!("\"{}\"", metric.name)));
        let rest = if others.is_empty() { others } else { format!(" They differ in {others}.") };
        notes.push(format!("The settings do not differ in their verdicts or main metrics.{rest}"));
    }

    let mut caveats: SortedMap<&str, SortedSet<u32>> = SortedMap::new();
    for row in &sweep.rows {
        for (id, caveat) in &row.caveats {
            if !include(&row.assumptions.caveats, caveat) {
                caveats.entry(caveat).or_default().insert(*id);
            }
        }
    }
    for (caveat, ids) in caveats {
        let names = ids.iter().map(|&id| format!("\"{}\"", sweep.expectations[id as usize]));
        notes.push(format!("Caveat for {}: {caveat}.", abbreviate_list(names)));
    }
    notes
}

/// Returns the caveats of all settings, the most important first. One that only some settings have names
/// them.
pub(super) fn caveats_of(sweep: &Sweep) -> Vec<Caveat> {
    let mut places = SortedMap::new();
    let mut all: Vec<(Caveat, Vec<usize>)> = Vec::new();
    for setting in 0..sweep.combinations.len() {
        for caveat in sweep.caveats_of(setting) {
            let place = *places.entry(caveat.text.clone()).or_insert(all.len());
            if let Some((known, settings)) = all.get_mut(place) {
                known.also.retain(|effect| caveat.also.contains(effect));
                settings.push(setting);
            } else {
                all.push((caveat, vec![setting]));
            }
        }
    }
    for (caveat, settings) in &mut all {
        if settings.len() < sweep.combinations.len() {
            let labels = settings.iter().map(|&setting| format!("`{}`", label(sweep, setting)));
            caveat.text = format!("with {}, {}", abbreviate_list(labels), caveat.text);
        }
    }
    winstorm_base::sorted_by_key(all.into_iter().map(|(caveat, _)| caveat), |caveat| caveat.kind)
}

/// Returns the notes on seeds that made no difference, or that are too few.
fn seed_notes(sweep: &Sweep, shown: &[ComparedMetric]) -> Vec<String> {
    let settings = 0..sweep.combinations.len();
    let identical =
        Vec::from_iter(settings.clone().filter(|&setting| has_identical_runs(sweep, setting)));
    if identical.len() == settings.len() {
        return vec![format!(
            "Every seed gave the same run, so there are no confidence intervals. To vary the runs, \
             {HOW_TO_VARY}."
        )];
    }

    let mut notes = Vec::new();
    let names = names_without_spread(sweep, shown);
    if !identical.is_empty() {
        let labels = abbreviate_list(
            identical.iter().map(|&setting| format!("`{}`", label(sweep, setting))),
        );
        notes.push(format!(
            "With {labels}, every seed gave the same run. To vary the runs, {HOW_TO_VARY}."
        ));
    } else if !names.is_empty() {
        notes.push(format!(
            "The seed made no difference to {names}. If timing should matter, {HOW_TO_VARY}."
        ));
    }

    let runs = settings.map(|setting| sweep.rows_of(setting).len()).max().unwrap_or(0);
    if runs == 1 && !sweep.is_impact_only() {
        notes.push("One run per setting gives no confidence intervals; use more seeds.".into());
    } else if (2..MEDIAN_VALUES_MIN).contains(&runs) && !shown.is_empty() {
        notes.push(format!(
            "The medians have no confidence intervals, which need at least \
             {MEDIAN_VALUES_MIN} seeds."
        ));
    }
    notes
}

/// Lists those of the metrics `shown` whose lack of spread is worth a note.
fn names_without_spread(sweep: &Sweep, shown: &[ComparedMetric]) -> String {
    let mut all_spreads = shown.iter().flat_map(|metric| spreads(sweep, metric));
    let is_uniform = all_spreads.all(|spread| spread.interval.is_err());
    // If other results vary, only a constant reaction to a fault suggests timers in lockstep.
    let constant = shown.iter().filter(|metric| {
        has_no_spread(sweep, metric) && (is_uniform || metric.is_time_until_event())
    });
    abbreviate_list(constant.map(|metric| format!("\"{}\"", metric.name)))
}

/// Returns the spread of `metric` under each setting that recorded it.
fn spreads(sweep: &Sweep, metric: &ComparedMetric) -> Vec<Spread> {
    (0..sweep.combinations.len()).filter_map(|setting| metric.spread(setting)).collect()
}

/// Returns whether `metric` has the same value with all seeds of each setting. A metric that shows
/// no loss at all is expected to do so, and does not count.
fn has_no_spread(sweep: &Sweep, metric: &ComparedMetric) -> bool {
    let spreads = spreads(sweep, metric);
    spreads.iter().all(|spread| spread.interval == Err(NoInterval::NoSpread))
        && spreads.iter().any(|spread| spread.median != metric.flawless())
}

/// Returns whether there are several settings, and a table of their verdicts and of the metrics
/// `shown` would have the same row for each.
pub(super) fn are_settings_alike(sweep: &Sweep, shown: &[ComparedMetric]) -> bool {
    let mut others = 1..sweep.combinations.len();
    !others.is_empty()
        && !sweep.rows.is_empty()
        && sweep.rows.iter().all(|row| row.impact.is_none())
        && others.all(|setting| tally(sweep, setting) == tally(sweep, 0))
        && !shown.iter().any(|metric| differs_visibly(sweep, metric))
}

/// Returns whether the printed statistics of `metric` differ between settings.
pub(super) fn differs_visibly(sweep: &Sweep, metric: &ComparedMetric) -> bool {
    let printed = |setting| {
        let spread = metric.spread(setting)?;
        let figures = [spread.median, spread.p10, spread.p90].into_iter().chain(spread.worst);
        let figures = Vec::from_iter(figures.map(|figure| metric.describe(figure)));
        Some((spread.n, spread.unfinished, figures))
    };
    let first = printed(0);
    (1..sweep.combinations.len()).any(|setting| printed(setting) != first)
}
