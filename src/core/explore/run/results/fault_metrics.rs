//! Computes the failover time of a run, and the figures that are measured from each of its faults.

use crate::run::recording::lookup_history::LookupHistory;
use crate::run::verdicts::caveats::mark_lookup_metrics;
use std::ops::Add;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::metrics::distribution::{Distribution, Period};
use winstorm_scenario::metrics::faults::{DETECTION_TIME, FAILOVER, PACKETS_SENT};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::metrics::{
    Disturbance, HarmKind, HarmLog, Heading, Headline, Metric, Readings, Subject,
};
use winstorm_scenario::observation::serving::{is_server, is_serving};
use winstorm_scenario::{ActionState, Occurrence, Plan, View};
use winstorm_sim::{HostId, World};

/// A run that has ended, with its faults.
pub(crate) struct EndedRun<'a> {
    pub(crate) end: SimTime,
    pub(crate) view: View<'a>,
    /// The occurrences that were due by the end, in order.
    pub(crate) occurrences: &'a [Occurrence],
    pub(crate) actions: &'a ActionState,
    pub(crate) lookups: &'a LookupHistory,
    pub(crate) name_servers: &'a [HostId],
    pub(crate) draws_charts: bool,
}

/// Returns a warning about the faults that occurred, but touched nothing, such as a filter for a port that
/// no simulated service uses. A run that passes says nothing about such a fault. A fault that may have
/// a part in some of the `harm` is not named.
pub(crate) fn idle_faults_warning(
    plan: &Plan,
    occurrences: &[Occurrence],
    actions: &ActionState,
    harm: &[HarmLog],
    world: &World,
) -> Option<String> {
    let is_used = |&host: &HostId| {
        is_server(&plan.hosts[host.index()])
            || plan.group_of(host).use_servers
            || plan.workloads.iter().any(|entry| host.index_in(&entry.workload.hosts).is_some())
    };
    // A host that neither serves nor is a client can still be a master browser, or hold a name.
    let of_any_host = harm.iter().filter(|log| {
        use HarmKind::{Connections, Downtime, Failover, Overload};
        !matches!(log.kind, Connections | Downtime | Failover | Overload)
    });
    let mut is_idle = SortedMap::new();
    for occurrence in occurrences.iter().filter(|occurrence| occurrence.took_effect()) {
        let hits_no_packet =
            occurrence.packets_hit(actions, world).is_some_and(|hit| hit.count == 0);
        // An assumed client sends no packets, and a stopped host may be missed without any.
        let may_be_missed = if occurrence.acts_on_network() && !occurrence.stops_hosts {
            harm.iter().flat_map(|log| &log.periods).any(|period| period.0 == occurrence.from)
        } else {
            occurrence.hosts.iter().any(is_used)
                || of_any_host.clone().any(|log| log.has_harm_after(occurrence.from))
        };
        *is_idle.entry(occurrence.fault.index()).or_insert(true) &=
            hits_no_packet && occurrence.cut_off.is_empty() && !may_be_missed;
    }
    let mut labels = Vec::new();
    for (index, is_idle) in is_idle {
        let fault = &plan.faults[index];
        if is_idle && fault.background.is_none() {
            labels.push(format!("`{}`", fault.label));
        }
    }
    let (noun, pronoun) = if labels.len() == 1 { ("fault", "it") } else { ("faults", "they") };
    (!labels.is_empty()).then(|| {
        format!(
            "the {noun} {} touched nothing: no simulated traffic needed what {pronoun} hit",
            abbreviate_list(&labels)
        )
    })
}

impl EndedRun<'_> {
    /// Takes the failovers from `out`, which must already have all other harm, and adds the failover time.
    pub(crate) fn measure_failovers(&self, out: &mut Readings) {
        // If clients lost their service and nothing took over, a failover time of zero would flatter.
        let mut services = out.services.iter().filter(|service| service.has_users);
        let is_unharmed = services.all(|service| service.outages.is_empty())
            && (self.occurrences.is_empty()
                || self.lookups.counts.total(LookupResult::Failed) == 0);
        if is_unharmed && self.could_fail_over(out) {
            out.examined(&FAILOVER, &[]);
        }
        let failovers = std::mem::take(&mut out.failovers);
        // Otherwise a reader would look for the server that failed.
        if !failovers.is_empty() && failovers.iter().all(|failover| failover.was_server_up) {
            let title = format!("{} (server up, but not answering in time)", FAILOVER.title);
            out.labels.insert(FAILOVER.name.into(), title);
        }
        let longest_of = |periods: &[Period]| {
            let length = |&(from, until): &Period| until.unwrap_or(self.end).since(from);
            periods.iter().rev().copied().max_by_key(length)
        };
        let all = Vec::from_iter(failovers.iter().map(|failover| failover.period));
        let mut times = Distribution::default();
        for failover in &failovers {
            times.record_period_as(failover.period, failover.end, self.end);
        }
        out.under(Heading::NAMES).splice(..0, FAILOVER.summarize(&[], &times));
        out.longest_failover = longest_of(&all);

        // The failover of a cluster group needs no headline and no log, because its downtime has both.
        let of_clients = failovers.iter().filter(|failover| !failover.is_downtime);
        let waits = Vec::from_iter(of_clients.map(|failover| failover.period));
        let period = longest_of(&waits);
        let mut log =
            HarmLog::of_periods(HarmKind::Failover, FAILOVER.title.into(), waits, self.end);
        if period.is_some() && period == out.longest_failover {
            log = log.measured_by(FAILOVER.name.into());
            out.headlines.push(Headline {
                subject: Subject::Failover,
                metric: FAILOVER.name.into(),
                period,
            });
        }
        out.harm.push(log);
    }

    /// Adds the metrics of each fault to `out`. The recoveries from the faults in `imposed_ends` count
    /// from those times.
    pub(crate) fn measure_faults(&self, imposed_ends: &[(String, SimTime)], out: &mut Readings) {
        let plan = self.view.plan;
        let mut disturbances = Disturbance::all(self.occurrences, plan, self.end);
        for (name, end) in imposed_ends {
            Disturbance::impose(&mut disturbances, name, *end);
        }
        disturbances.retain(|disturbance| !disturbance.ends_later);
        let mut recoveries: SortedMap<String, Vec<Metric>> = SortedMap::new();
        for plugin in plan.plugins.iter().filter(|_| !disturbances.is_empty()) {
            let after_faults = plugin.instrumentation.after_faults;
            for recovery in after_faults(&disturbances, self.end, self.draws_charts, &self.view) {
                recoveries.entry(recovery.fault.clone()).or_default().push(recovery.metric.clone());
                if let Some(text) = &recovery.unfulfilled {
                    out.unfulfilled.insert(recovery.metric.name.clone(), text.clone());
                }
                out.recoveries.push(recovery);
            }
        }

        let total = self.view.world.net.totals().sent;
        for occurrences in by_fault(self.occurrences) {
            let name = &plan.faults[occurrences[0].fault.index()].label;
            let label = &*slug(name);
            let mut metrics = Vec::from_iter(self.detection_time(&occurrences, label));
            mark_lookup_metrics(&mut out.metric_caveats, &metrics, plan);
            metrics.extend(recoveries.remove(name).unwrap_or_default());
            let lasting = occurrences.iter().filter(|own| !self.is_over_at_once(own));
            if let Some(sent) = lasting.filter_map(|own| own.packets_sent(total)).reduce(Add::add) {
                metrics.push(PACKETS_SENT.count(&[label], sent as f64));
            }
            out.under(Heading::FAULTS).extend(metrics);
        }
        // In a rerun, the trigger of a fault with an imposed end may not have fired.
        out.under(Heading::FAULTS).extend(recoveries.into_values().flatten());
    }

    /// Returns the end of `occurrence`, or `SimTime::MAX` if it never ends.
    pub(crate) fn end_of(&self, occurrence: &Occurrence) -> SimTime {
        self.view.plan.faults[occurrence.fault.index()].end_of(occurrence.from, occurrence.until)
    }

    /// Returns whether the run had a working service that another server could have taken over.
    fn could_fail_over(&self, out: &Readings) -> bool {
        let mut groups = out.services.iter().filter(|service| service.has_users);
        let was_served =
            out.name_servers_answered || groups.any(|group| group.first_served.is_some());
        was_served && (FAILOVER.needs)(self.view.plan, &[]).is_none()
    }

    fn detection_time(&self, occurrences: &[&Occurrence], label: &str) -> Option<Metric> {
        let detected = self.lookups.detection_times.get(&occurrences[0].fault.index());
        let mut times = detected.cloned().unwrap_or_default();
        for fault in occurrences {
            if !self.lookups.detected.contains(&fault.index) && self.kept_server_down(fault) {
                let until = fault.repaired_at.unwrap_or(self.end_of(fault));
                times.record_cut_short(until.min(self.end).since(fault.from));
            }
        }
        DETECTION_TIME.summarize(&[label], &times)
    }

    /// Returns whether `fault` has kept a name server from serving for as long as it lasted.
    fn kept_server_down(&self, fault: &Occurrence) -> bool {
        let is_active = self.end_of(fault) > self.end;
        let is_down = |&server: &HostId| {
            let was_taken_out = fault.stops_hosts || fault.cut_off.contains(&server);
            fault.hosts.contains(&server)
                && if is_active { !is_serving(server, self.view.world) } else { was_taken_out }
        };
        fault.took_effect() && !self.is_over_at_once(fault) && self.name_servers.iter().any(is_down)
    }

    fn is_over_at_once(&self, fault: &Occurrence) -> bool {
        fault.until.is_none() && self.view.plan.faults[fault.fault.index()].what.is_instantaneous
    }
}

/// Groups `occurrences` by their faults, in order of the first of each.
fn by_fault(occurrences: &[Occurrence]) -> Vec<Vec<&Occurrence>> {
    let groups = SortedMap::grouped(occurrences.iter().map(|each| (each.fault.index(), each)));
    winstorm_base::sorted_by_key(groups.into_values(), |group| group[0].index)
}
