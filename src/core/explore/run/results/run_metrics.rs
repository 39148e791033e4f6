//! Computes the metrics and charts that all protocols have in common, from the histories.

use crate::run::recording::lookup_history::LookupHistory;
use crate::run::verdicts::caveats::mark_lookup_metrics;
use winstorm_base::SimTime;
use winstorm_base::figures::percent;
use winstorm_scenario::View;
use winstorm_scenario::metrics::definition::MetricDefinition;
use winstorm_scenario::metrics::impact::{self, Impact};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::metrics::{Heading, Readings, catalogue, network};
use winstorm_sim::net::LinkId;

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
        lookups.counts.metrics(lookups.episodes.failing_pairs(), &mut of_lookups);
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
        network::DROPPED.count(&[], view.world.net.packets_dropped() as f64),
    ]);
    add_link_metrics(end, view, &mut out);
    out
}

/// Adds the traffic on the busiest link, and then that on each link.
fn add_link_metrics(end: SimTime, view: &View<'_>, out: &mut Readings) {
    let mut loads = Vec::new();
    for (id, link) in (0..).map(LinkId).zip(&view.plan.links) {
        loads.push((link, view.world.net.link_counters(id).map(|way| way.bytes_carried)));
    }
    // A fast backbone may carry more than a slow line, and yet be idle. Of equal links, the first is named.
    let busiest = loads.iter().rev().max_by_key(|(link, [forward, back])| {
        let nanobits = u128::from(forward + back) * 8_000_000_000;
        let rate = link.medium.bandwidth_bits_per_s.filter(|_| nanobits > 0);
        (rate.map(|rate| nanobits / u128::from(rate)), nanobits)
    });
    let Some(&(link, [forward, back])) = busiest else { return };
    if forward + back > 0 {
        let mut about = link.name.clone();
        if let Some(bits_per_s) = link.medium.bandwidth_bits_per_s.filter(|_| end > SimTime::ZERO) {
            // Each direction has the whole bandwidth.
            let capacity = bits_per_s as f64 / 8.0 * end.as_secs_f64();
            about += &format!(", {} % used", percent(100.0 * forward.max(back) as f64 / capacity));
        }
        let MetricDefinition { name, title, .. } = network::BUSIEST_LINK;
        out.labels.insert(name.into(), format!("{title} ({about})"));
    }
    let metrics = out.under(Heading::NETWORK);
    metrics.push(network::BUSIEST_LINK.count(&[], (forward + back) as f64));
    for (link, [forward, back]) in loads {
        metrics.push(network::LINK_BYTES.count(&[&link.name], (forward + back) as f64));
    }
}
