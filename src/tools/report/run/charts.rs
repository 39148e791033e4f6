//! Selects the charts and diagrams of a run.

use crate::charts::browse_lists::browse_lists;
use crate::charts::chart::{Chart, ChartKind, Placement, series_charts, with_unique_names};
use crate::charts::client_outages::client_outages;
use crate::charts::overview::overviews;
use crate::charts::waits::waits;
use crate::files::set::FileSet;
use crate::format::title_of;
use crate::map;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::catalogue::REPLICATION_LAG;
use winstorm_scenario::metrics::{RunResult, Subject};

/// The maximum number of charts in [`FileSet::Main`], unless more than that open the page.
const MAIN_CHARTS_MAX: usize = 5;

/// Returns the charts of a run: the outages of its clients, if they had any; the overviews, if the run
/// has a fault or a step and recorded lanes; the delays of its browse lists; the charts of its series and
/// distributions; and the bar of its waits, if they are known.
pub fn charts(result: &RunResult) -> Vec<Chart> {
    let mut others = series_charts(result);
    let leading = client_outages(result).into_iter().chain(overviews(result, &others));
    let mut charts = Vec::from_iter(leading);
    if let Some(chart) = browse_lists(result) {
        let place =
            if result.account.subject() == Some(Subject::Browsing) { 0 } else { charts.len() };
        charts.insert(place, chart);
    }
    if result.account.subject() == Some(Subject::Lag)
        && let Some(place) = others.iter().position(|chart| chart.key == REPLICATION_LAG.id)
    {
        charts.insert(0, others.remove(place));
        charts[0].placement = Placement::Lead;
    }
    charts.extend(others);
    charts.extend(waits(result));
    with_unique_names(charts)
}

/// Returns the charts of a run and, if `plan` is given, the network diagrams.
pub(crate) fn charts_and_diagrams(
    result: &RunResult,
    plan: Option<&Plan>,
    set: FileSet,
) -> Vec<Chart> {
    let mut charts = charts(result);
    let mut diagrams = plan.map(|plan| map::diagrams(plan, title_of(result))).unwrap_or_default();
    if set == FileSet::Main {
        let has_probe = |chart: &Chart| {
            plan.is_some_and(|plan| plan.probes.iter().any(|probe| probe.name == chart.key))
        };
        // A second earlier, because a fault may change a value at its very start.
        let started = result.first_disturbance().map_or(0.0, |at| at.as_secs_f64() - 1.0);
        // A probe is a chart that the scenario has asked for.
        charts.retain(|chart| match chart.kind {
            ChartKind::Time { from, until } => {
                has_probe(chart) || chart.changes_within(from.max(started), until)
            }
            _ => true,
        });
        // The page has a place of its own for the leading charts and for the bar of the waits.
        let has_place =
            |chart: &Chart| matches!(chart.placement, Placement::Lead | Placement::Waits);
        charts.sort_by_key(|chart| (!has_place(chart), !has_probe(chart)));
        diagrams.truncate(1);
        let placed = charts.partition_point(has_place);
        charts.truncate(placed.max(MAIN_CHARTS_MAX - diagrams.len()));
    }
    with_unique_names([charts, diagrams].concat())
}
