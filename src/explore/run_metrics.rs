//! Computes the metrics and charts of a run from its host events, without access to the world.

use super::caveats::mark_lookup_metrics;
use super::damage::{Damages, labels};
use super::impact::ImpactCollector;
use super::suspects::{FaultView, end_of};
use super::timeline::Timeline;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::lookups::{Lookup, LookupResult, Lookups};
use winstorm_scenario::metrics::losses::Losses;
use winstorm_scenario::metrics::{
    Collector, Heading, Metric, Readings, catalogue, faults, impact, network,
};
use winstorm_scenario::serving::{endpoint, is_serving};
use winstorm_scenario::{CompletedLookup, HostHistory, Occurrence, Plan, ServiceRole, View};
use winstorm_sim::net::MediumCounters;
use winstorm_sim::{HostEvent, HostEventKind, HostId, LogEntry};

/// The latency above which a correct answer counts as slow, because a user had to wait for it.
pub(super) const SLOW_AFTER: SimDuration = SimDuration::from_secs(1);

/// The metrics common to all protocols, and the protocols' own collectors.
pub(super) struct RunMetrics {
    plan: Arc<Plan>,
    pub(super) lookups: Lookups,
    losses: Losses,
    impact: Option<ImpactCollector>,
    pub(super) damage: Damages,
    /// The indices of the fault occurrences that may have disturbed replication, in ascending order.
    disturbing: Vec<usize>,
    /// The faults in `disturbing` that hit a server or the path between two servers.
    obstructing: Vec<usize>,
    /// For each event ID, the number of log entries and one sample of each distinct message.
    logged: SortedMap<u16, (u64, Vec<LogEntry>)>,
    pub(super) collectors: Vec<Box<dyn Collector>>,
}

impl RunMetrics {
    pub(super) fn new(plan: Arc<Plan>, occurrences: &[Occurrence]) -> RunMetrics {
        let plugins = plan.plugins.iter();
        let collectors = plugins.filter_map(|it| (it.instrumentation.collector)(&plan)).collect();
        let sites = plan.subnets.iter().map(|subnet| subnet.name.clone()).collect();
        RunMetrics {
            lookups: Lookups::new(sites, window_of(plan.duration), SLOW_AFTER),
            losses: Losses::default(),
            impact: ImpactCollector::new(&plan),
            damage: Damages::new(plan.clone(), occurrences),
            disturbing: Vec::new(),
            obstructing: Vec::new(),
            logged: SortedMap::new(),
            collectors,
            plan,
        }
    }

    /// Passes a host event to the metrics and the protocols' collectors, and adds the collectors'
    /// notes about the event to the timeline.
    #[inline]
    pub(super) fn on_event(&mut self, host_event: &HostEvent<'_>, timeline: &mut Timeline) {
        if !matches!(host_event.kind, HostEventKind::Protocol(..)) {
            self.on_common_event(host_event);
        }
        for collector in &mut self.collectors {
            if let Some(text) = collector.on_event(host_event) {
                timeline.note(host_event.at, host_event.host, text);
            }
        }
    }

    fn on_common_event(&mut self, host_event: &HostEvent<'_>) {
        let host = host_event.host.0;
        match host_event.kind {
            HostEventKind::Down(_) => self.losses.client_down(host, host_event.at),
            HostEventKind::Logged(entry) => {
                let (count, samples) = self.logged.entry(entry.id).or_default();
                *count += 1;
                if samples.iter().all(|known| known.message != entry.message) {
                    samples.push(entry);
                }
            }
            _ => {}
        }
    }

    pub(super) fn looked_up(
        &mut self,
        ended: &CompletedLookup<'_>,
        hosts: &HostHistory,
        run: FaultView<'_>,
    ) {
        let lookup = &ended.lookup;
        if lookup.answer == LookupResult::ClientDown {
            self.lookups.record(lookup);
            return self.damage.missed(lookup, run);
        }
        if let Some(impact) = &mut self.impact {
            impact.looked_up(&self.plan, ended);
            impact.check_addresses(ended, |host| {
                let address = || run.world.host(host).address();
                host.index() < self.plan.hosts.len()
                    && hosts.is_up(host)
                    && (address().is_unspecified() || address().is_link_local())
            });
        }
        self.losses.record_lookup(lookup, SLOW_AFTER);
        let outage = self.lookups.record(lookup);
        self.damage.looked_up(ended, outage, run);
    }

    /// Records a lookup that is in progress at the end of the run, and returns whether it is
    /// overdue. See [`Lookups::record_unfinished`].
    pub(super) fn record_unfinished(&mut self, so_far: &Lookup) -> bool {
        let is_overdue = self.lookups.record_unfinished(so_far);
        if is_overdue {
            self.losses.record_lookup(so_far, SLOW_AFTER);
        }
        is_overdue
    }

    /// Finishes the metrics at the end of the run; anything still in progress counts up to `end`.
    /// `net` holds the network's traffic totals.
    pub(super) fn end(
        &mut self,
        end: SimTime,
        occurrences: &[Occurrence],
        net: &MediumCounters,
        view: &View<'_>,
    ) -> Readings {
        let open = self.lookups.end(end, |client| view.hosts.is_up(HostId(client)));
        for (pair, outage) in self.lookups.failing_pairs().zip(open) {
            self.damage.still_failing(pair, outage);
        }
        let impact = self.impact.take().map(|it| it.end(&self.plan, end));
        let mut out = Readings { impact, ..Readings::default() };
        if let Some(it) = out.impact.as_ref().filter(|it| it.lookups > 0) {
            let hosts = [(&impact::CUT_OFF, it.cut_off), (&impact::SLOWED, it.slowed)];
            out.under(Heading::NAMES).extend(hosts.map(|(metric, n)| metric.count(&[], n as f64)));
        }
        if self.plan.has_lookups() {
            self.lookups.metrics(out.under(Heading::NAMES));
        }
        self.lookups.charts(&mut out.series, &mut out.histograms);
        if self.lookups.count() > 0 {
            let misleading = [LookupResult::Stale, LookupResult::Wrong, LookupResult::Ghost];
            let stale = misleading.iter().map(|&answer| self.lookups.total(answer)).sum();
            out.under(Heading::NAMES).extend(self.losses.metrics(end, stale));
        }
        // So far, this heading has only the metrics of lookups.
        let of_lookups = out.metrics.entry(Heading::NAMES).or_default();
        mark_lookup_metrics(&mut out.metric_caveats, of_lookups, &self.plan);
        self.fault_metrics(end, occurrences, net.sent, view, &mut out);
        for (&id, (count, samples)) in &self.logged {
            let metric = network::EVENTS.count(&[&id.to_string()], *count as f64);
            out.labels.insert(metric.name.clone(), catalogue::describe_event(id.into(), samples));
            out.under(Heading::EVENTS).push(metric);
        }
        let all = out.under(Heading::NETWORK);
        all.push(network::PACKETS.count(&[], net.sent as f64));
        all.push(network::BYTES.count(&[], net.bytes as f64));
        all.push(network::DROPPED.count(&[], net.dropped_total() as f64));
        self.collectors.iter_mut().for_each(|collector| collector.end(end, &mut out));
        for history in view.histories {
            history.metrics(end, view, &mut out);
        }
        out
    }

    /// Records how each fault affected the name servers. Call this before [`RunMetrics::end`].
    pub(super) fn inspect_faults(&mut self, end: SimTime, run: FaultView<'_>) {
        let (plan, world) = (&self.plan, run.world);
        let serves_names = |&host: &HostId| plan.has_role(host, ServiceRole::NameServer);
        let hosts = plan.host_refs().filter(|host| plan.hosts[host.index()].has_server);
        let servers = Vec::from_iter(hosts.filter(serves_names));
        let ends = Vec::from_iter(servers.iter().map(|&server| endpoint(server, world)));
        for it in run.occurrences.iter().take(self.damage.measured()).filter(|it| it.took_effect())
        {
            let hit = Vec::from_iter(servers.iter().filter(|server| it.hosts.contains(server)));
            if end_of(it, plan) > end && hit.iter().any(|host| !is_serving(**host, world)) {
                self.damage.server_stays_down(it.index, end);
            }
            let fault = &plan.faults[it.fault.index()].what;
            let (disturbs, obstructs) = match it.packets_hit(run.actions, world) {
                _ if fault.is_instantaneous && it.until.is_none() => (false, false),
                _ if fault.hosts.is_some() => (!hit.is_empty(), !hit.is_empty()),
                Some(packets) => {
                    let (has_hit, is_between) =
                        (packets.count > 0, it.lies_between_any(&ends, end, world));
                    (has_hit || is_between, has_hit && (is_between || it.impairs_link(world)))
                }
                None => (true, true),
            };
            self.disturbing.extend(disturbs.then_some(it.index));
            self.obstructing.extend(obstructs.then_some(it.index));
        }
    }

    /// Returns `metric`, the time that recovery from `fault` took, unless most of that time was
    /// spent waiting for another fault to end. The fault is marked as shared if another one
    /// overlaps with it or with the recovery.
    fn attribute_recovery(
        &mut self,
        metric: Metric,
        fault: &Occurrence,
        occurrences: &[Occurrence],
        end: SimTime,
    ) -> Option<Metric> {
        let ends_at = |it| end_of(it, &self.plan).min(end).as_secs_f64();
        let (from, until) = (fault.from.as_secs_f64(), ends_at(fault));
        let recovered = until + metric.max;
        let others = self.obstructing.iter().filter(|&&it| it != fault.index && metric.max > 0.0);
        let others =
            others.map(|&it| (occurrences[it].from.as_secs_f64(), ends_at(&occurrences[it])));
        let mut overlapping =
            others.filter(|other| other.0 < recovered && from < other.1).peekable();
        let is_shared = overlapping.peek().is_some();
        // A fault that outlasts the recovery did not prevent it. A millisecond absorbs rounding.
        if overlapping.any(|other| {
            other.1 <= recovered + 1e-3 && other.1 - other.0.max(until) > metric.max / 2.0
        }) {
            return None;
        }
        if is_shared {
            self.damage.mark_shared(fault.index);
        }
        Some(metric)
    }

    fn fault_metrics(
        &mut self,
        end: SimTime,
        occurrences: &[Occurrence],
        sent: u64,
        view: &View<'_>,
        out: &mut Readings,
    ) {
        let Readings { metrics, metric_caveats, .. } = out;
        let out = metrics.entry(Heading::FAULTS).or_default();
        let labels = labels(&self.plan, occurrences);
        for (index, occurrence) in occurrences.iter().enumerate().take(self.damage.measured()) {
            if occurrence.from > end {
                break; // The run ended before this occurrence.
            }
            let of = [labels[index].as_str()];
            let first = out.len();
            self.damage.metrics(index, of[0], self.lookups.count() > 0, out);
            mark_lookup_metrics(metric_caveats, &out[first..], &self.plan);
            let fault = &self.plan.faults[occurrence.fault.index()];
            let is_over_at_once = occurrence.until.is_none() && fault.what.is_instantaneous;
            if self.disturbing.binary_search(&index).is_ok() {
                let period = (occurrence.from, occurrence.until.filter(|&until| until <= end));
                let recoveries =
                    self.collectors.iter().filter_map(|it| it.after_fault(of[0], period, end));
                let histories = view.histories.iter();
                let recoveries = recoveries
                    .chain(histories.filter_map(|history| history.after_fault(of[0], period, end)));
                for metric in Vec::from_iter(recoveries) {
                    out.extend(self.attribute_recovery(metric, occurrence, occurrences, end));
                }
            }
            if let Some(spent) = occurrence.packets_sent(sent).filter(|_| !is_over_at_once) {
                out.push(faults::PACKETS_SENT.count(&of, spent as f64));
            }
        }
    }
}

/// Returns the length of the time windows in which lookups are counted for charts. The length is a
/// round value that divides a run of length `duration` into about two hundred windows.
pub(super) fn window_of(duration: SimDuration) -> SimDuration {
    const LENGTHS_S: [u64; 12] = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600];
    let wanted = duration.secs() / 200;
    let length = LENGTHS_S.iter().copied().find(|&s| s >= wanted);
    SimDuration::from_secs(length.unwrap_or(wanted.div_ceil(3600) * 3600))
}
