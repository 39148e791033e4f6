//! Computes the metrics and charts that all protocols have in common, from the histories.

use crate::run::recording::lookup_history::LookupHistory;
use crate::run::verdicts::caveats::mark_lookup_metrics;
use winstorm_base::SimTime;
use winstorm_scenario::View;
use winstorm_scenario::metrics::impact::{self, Impact};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::metrics::{Heading, Readings, catalogue, network};

/// Returns the metrics of the lookups, the event logs and the network of a run that ended at `end`.
pub(crate) fn common_readings(
    end: SimTime,
    view: &View<'_>,
    lookups: &LookupHistory,
    impact: Option<Impact>,
) -> Readings {
    let mut out = Readings::default();
    let mut of_lookups = Vec::new();
    if let Some(impact) = impact.as_ref().filter(|impact| impact.lookups > 0) {
        of_lookups.push(impact::CUT_OFF.count(&[], impact.cut_off as f64));
        of_lookups.push(impact::SLOWED.count(&[], impact.slowed as f64));
    }
    out.impact = impact;
    if view.plan.has_lookups() {
        lookups.counts.metrics(lookups.episodes.failing_count(), &mut of_lookups);
    }
    if lookups.counts.count() > 0 {
        let misleading = [LookupResult::Stale, LookupResult::Wrong, LookupResult::Ghost];
        let stale = misleading.iter().map(|&answer| lookups.counts.total(answer)).sum();
        of_lookups.extend(lookups.losses.metrics(end, stale));
    }
    mark_lookup_metrics(&mut out.metric_caveats, &of_lookups, view.plan);
    out.under(Heading::NAMES).extend(of_lookups);
    out.harm.extend(lookups.harm());
    lookups.counts.charts(&mut out.series, &mut out.histograms);

    for (id, logged) in view.hosts.logged_events() {
        let metric = network::EVENTS.count(&[&id.to_string()], logged.count as f64);
        let label = catalogue::describe_event(id.into(), &logged.samples);
        out.labels.insert(metric.name.clone(), label);
        out.under(Heading::EVENTS).push(metric);
    }
    let traffic = view.world.net.totals();
    out.under(Heading::NETWORK).extend([
        network::PACKETS.count(&[], traffic.sent as f64),
        network::BYTES.count(&[], traffic.bytes as f64),
        network::DROPPED.count(&[], traffic.dropped_total() as f64),
    ]);
    out
}
