//! Computes what each fault of a run has cost, from the histories.

use crate::run::recording::damage::Damage;
use crate::run::recording::lookup_history::LookupHistory;
use crate::run::recording::suspects::{FaultView, end_of};
use crate::run::verdicts::caveats::mark_lookup_metrics;
use std::ops::Add;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::cost::{Interruptions, charge_interruptions};
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::metrics::distribution::{Distribution, Period};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::metrics::{
    Disturbance, Failover, FaultSpan, Heading, Headline, LongestFailover, Metric, Readings,
    Subject, faults,
};
use winstorm_scenario::observation::serving::{is_server, is_serving};
use winstorm_scenario::{ActionState, Occurrence, PerformsLookups, Plan, Step, View};
use winstorm_sim::{HostId, World};

/// A run that has ended, as far as the cost of its faults depends on it.
pub(crate) struct EndedRun<'a> {
    pub(crate) end: SimTime,
    pub(crate) view: View<'a>,
    pub(crate) faults: FaultView<'a>,
    pub(crate) lookups: &'a LookupHistory,
    pub(crate) name_servers: &'a [HostId],
    pub(crate) draws_charts: bool,
}

/// Returns a warning about the faults that occurred, but touched nothing, such as a filter for a port that
/// no simulated service uses. A run that passes says nothing about such a fault.
pub(crate) fn idle_faults_warning(
    plan: &Plan,
    occurrences: &[Occurrence],
    actions: &ActionState,
    world: &World,
) -> Option<String> {
    let is_used = |&host: &HostId| {
        is_server(&plan.hosts[host.index()])
            || plan.group_of(host).use_servers
            || plan.workloads.iter().any(|entry| host.index_in(&entry.workload.hosts).is_some())
    };
    let mut is_idle = SortedMap::new();
    for occurrence in occurrences.iter().filter(|occurrence| occurrence.took_effect()) {
        let hits_no_packet =
            occurrence.packets_hit(actions, world).is_some_and(|hit| hit.count == 0);
        // An assumed client sends no packets, and a stopped host may be missed without any.
        *is_idle.entry(occurrence.fault.index()).or_insert(true) &= hits_no_packet
            && occurrence.cut_off.is_empty()
            && (occurrence.acts_on_network() && !occurrence.stops_hosts
                || !occurrence.hosts.iter().any(is_used));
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
            "the {noun} {} touched nothing: no simulated traffic used what {pronoun} hit",
            abbreviate_list(&labels)
        )
    })
}

/// Returns whether the metric `name` measures the slow or failed lookups that are charged to a fault.
pub(crate) fn is_harm_to_lookups(name: &str) -> bool {
    use faults::{FAILED_LOOKUPS, FAILOVER_TIME, NOT_RECOVERED, RECOVERY_TIME, STALE_ANSWERS};
    let all = [&FAILOVER_TIME, &RECOVERY_TIME, &NOT_RECOVERED, &FAILED_LOOKUPS, &STALE_ANSWERS];
    all.iter().any(|metric| metric.parts(name).is_some())
}

impl EndedRun<'_> {
    /// Adds the metrics of the faults to `out`, which must already have the interruptions and
    /// failovers. Also records the costs in `spans`, which are the occurrences that began, in order.
    pub(crate) fn charge_faults(&self, spans: &mut [FaultSpan], out: &mut Readings) {
        self.record_damage(spans);
        self.charge(&mut out.interruptions, spans, &|_| true);
        let mut failovers = self.charge_failovers(spans, out);
        // If clients lost their service and nothing took over, a failover time of zero would flatter.
        let could_fail_over = self.could_fail_over(out);
        let is_unharmed = spans.iter().all(|span| span.harmed_lookups == 0)
            && out.services.iter().all(|service| service.outages.is_empty());
        if could_fail_over && is_unharmed {
            out.examined(&faults::FAILOVER, &[]);
        }

        let plan = self.view.plan;
        let began = &self.faults.occurrences[..spans.len()];
        let disturbances = Disturbance::all(began, plan, self.end);
        let mut recoveries: SortedMap<usize, Vec<Metric>> = SortedMap::new();
        for plugin in plan.plugins.iter().filter(|_| !disturbances.is_empty()) {
            let after_faults = plugin.instrumentation.after_faults;
            for recovery in after_faults(&disturbances, self.end, self.draws_charts, &self.view) {
                let fault = began[recovery.fault].fault.index();
                recoveries.entry(fault).or_default().push(recovery.metric.clone());
                out.recoveries.push(recovery);
            }
        }

        let interrupting =
            SortedSet::from_iter(out.interruptions.iter().flat_map(Interruptions::charged_faults));
        for occurrences in by_fault(began) {
            let fault = occurrences[0].fault.index();
            let label = &*slug(&plan.faults[fault].label);
            let own_spans = || occurrences.iter().map(|occurrence| &spans[occurrence.index]);
            let is_inferred = own_spans().any(|span| span.is_inferred);
            let spares_lookups = own_spans().all(|span| span.harmed_lookups == 0);
            let spares_services = !occurrences.iter().any(|own| interrupting.contains(&own.index));
            // If no client waited longer because of the fault, something else made the clients fail over.
            let is_cleared = self.lookups.episodes.confirmed.is_some()
                && spares_lookups
                && spares_services
                && own_spans().any(|span| span.acts_on_network);
            let caused =
                failovers.charged.caused_by_any(own_spans().filter(|_| !is_cleared), spans);
            let lengths = Distribution::of_periods(&caused, self.end);
            let mut metrics = Vec::from_iter(faults::FAILOVER_TIME.summarize(&[label], &lengths));
            if let Some(metric) = metrics.first()
                && let Some(longest) = failovers.longest_of(&caused, self.end)
            {
                out.longest_failovers.insert(metric.name.clone(), longest);
                if !is_inferred {
                    out.headlines.extend(failovers.take_headline(metric, longest, self.end));
                }
            }
            if spares_lookups && occurrences.iter().any(|own| own.took_effect()) {
                if could_fail_over && (is_unharmed || spares_services) {
                    out.examined(&faults::FAILOVER_TIME, &[label]);
                }
                if self.lookups.counts.total(LookupResult::Right) > 0 {
                    out.examined(&faults::RECOVERY_TIME, &[label]);
                }
            }
            let of_lookups = self.lookup_metrics(&occurrences, label);
            mark_lookup_metrics(&mut out.metric_caveats, &of_lookups, plan);
            metrics.extend(of_lookups);
            if is_inferred {
                mark_unconfirmed(&metrics, out);
            }
            metrics.extend(recoveries.remove(&fault).unwrap_or_default());
            let total = self.view.world.net.totals().sent;
            let lasting = occurrences.iter().filter(|own| !self.is_over_at_once(own));
            if let Some(sent) = lasting.filter_map(|own| own.packets_sent(total)).reduce(Add::add) {
                metrics.push(faults::PACKETS_SENT.count(&[label], sent as f64));
            }
            out.under(Heading::FAULTS).extend(metrics);
        }
    }

    /// Records in each of `spans` what its fault did to lookups, and how certain that is.
    fn record_damage(&self, spans: &mut [FaultSpan]) {
        for (index, span) in spans.iter_mut().enumerate() {
            let damage = self.lookups.episodes.damage(index);
            span.harmed_lookups = damage.harmed;
            span.is_shared = damage.is_shared;
            span.is_inferred = damage.is_inferred;
            // A name that stays lost although its servers run may have been missing anyway.
            let is_over = end_of(&self.faults.occurrences[index], self.view.plan) < self.end;
            let is_lasting = damage.not_recovered > 0 && (is_over || span.acts_on_network);
            span.needs_confirmation = damage.harmed + damage.stale > 0
                && (damage.is_inferred || damage.is_shared || is_lasting);
            span.separates_servers = self.faults.occurrences[index]
                .separates_servers(self.faults.actions, self.view.world);
        }
    }

    /// Takes the failovers from `out`, charges them to `spans`, and adds the failover time of the run.
    fn charge_failovers(&self, spans: &mut [FaultSpan], out: &mut Readings) -> Failovers {
        let failovers = std::mem::take(&mut out.failovers);
        // Otherwise a reader would look for the server that failed.
        if !failovers.is_empty() && failovers.iter().all(|failover| failover.was_server_up) {
            let title =
                format!("{} (server up, but not answering in time)", faults::FAILOVER.title);
            out.labels.insert(faults::FAILOVER.name.into(), title);
        }
        // The failover of a cluster group needs no headline, because its downtime has one.
        let of_clients = failovers.iter().filter(|failover| !failover.is_downtime);
        let waits = of_clients.map(|failover| failover.period);
        let longest_wait = waits.rev().max_by_key(|wait| length(wait, self.end));

        let periods =
            failovers.into_iter().map(|Failover { period, hosts, .. }| (period, hosts)).collect();
        let mut charged = [Interruptions::new(String::new(), periods)];
        // A step on a client may reveal that a server has failed, but cannot make it fail.
        let hosts = &self.view.plan.hosts;
        self.charge(&mut charged, spans, &|step| {
            step.performed_by.is_empty()
                || step.performed_by.iter().any(|host| is_server(&hosts[host.index()]))
        });
        let [charged] = charged;

        let all = Vec::from_iter(charged.periods.iter().map(|&(period, _)| period));
        let failover_time =
            faults::FAILOVER.summarize(&[], &Distribution::of_periods(&all, self.end));
        let mut failovers = Failovers { charged, longest_wait };
        if let Some(metric) = &failover_time
            && let Some(longest) = failovers.longest_of(&all, self.end)
        {
            out.longest_failovers.insert(metric.name.clone(), longest);
            out.headlines.extend(failovers.take_headline(metric, longest, self.end));
        }
        out.under(Heading::NAMES).splice(..0, failover_time);
        failovers
    }

    /// Returns whether the run had a working service that another server could have taken over.
    fn could_fail_over(&self, out: &Readings) -> bool {
        // Clients do not use a cluster's own group.
        let mut groups = out.services.iter().filter(|service| !service.is_built_in);
        let was_served =
            out.name_servers_answered || groups.any(|group| group.first_served.is_some());
        was_served && (faults::FAILOVER.needs)(self.view.plan, &[]).is_none()
    }

    /// Charges the interruptions of `services` to the faults in `spans`, except those that began
    /// with a step that `can_interrupt` them.
    fn charge(
        &self,
        services: &mut [Interruptions],
        spans: &mut [FaultSpan],
        can_interrupt: &dyn Fn(&Step) -> bool,
    ) {
        let mut step_times = Vec::new();
        for &(step, at) in self.faults.steps {
            let step = &self.view.plan.steps[step.index()].action;
            // A lookup only reveals an interruption, so it must not take the blame from a fault.
            if !step.facts.has::<PerformsLookups>() && can_interrupt(step) {
                step_times.push(at.as_secs_f64());
            }
        }
        let FaultView { occurrences, actions, world, .. } = self.faults;
        charge_interruptions(services, spans, &step_times, self.end, |index, hosts| {
            occurrences[index].may_interrupt(hosts, self.end, self.view.plan, actions, world)
        });
    }

    /// Returns the metrics of the lookups that the `occurrences` of one fault are charged with.
    fn lookup_metrics(&self, occurrences: &[&Occurrence], label: &str) -> Vec<Metric> {
        let mut metrics = Vec::new();
        if let Some(times) = self.lookups.detection_times.get(&occurrences[0].fault.index()) {
            metrics.extend(faults::DETECTION_TIME.summarize(&[label], times));
        } else if let Some(fault) = occurrences.iter().find(|own| self.keeps_server_down(own)) {
            let open = Distribution::of_periods(&[(fault.from, None)], self.end);
            metrics.extend(faults::DETECTION_TIME.summarize(&[label], &open));
        }

        let mut total = Damage::default();
        let mut longest = None;
        for fault in occurrences {
            let damage = self.lookups.episodes.damage(fault.index);
            // A lookup that began before the fault can be the last that it has harmed.
            longest =
                longest.max(damage.recovered().map(|at| at.max(fault.from).since(fault.from)));
            total.not_recovered += damage.not_recovered;
            total.failed += damage.failed;
            total.stale += damage.stale;
            total.missed += damage.missed;
        }
        if let Some(time) = longest {
            metrics.push(faults::RECOVERY_TIME.time(&[label], time, total.not_recovered > 0));
        }
        let has_lookups = self.lookups.counts.count() > 0;
        if has_lookups {
            metrics.push(faults::NOT_RECOVERED.count(&[label], total.not_recovered as f64));
            metrics.push(faults::FAILED_LOOKUPS.count(&[label], total.failed as f64));
            metrics.push(faults::STALE_ANSWERS.count(&[label], total.stale as f64));
        }
        if has_lookups || total.missed > 0 {
            metrics.push(faults::MISSED_LOOKUPS.count(&[label], total.missed as f64));
        }
        metrics
    }

    /// Returns whether `fault` is still active, and a name server that it has hit is not serving.
    fn keeps_server_down(&self, fault: &Occurrence) -> bool {
        let is_down = |&server: &HostId| {
            fault.hosts.contains(&server) && !is_serving(server, self.view.world)
        };
        fault.took_effect()
            && end_of(fault, self.view.plan) > self.end
            && self.name_servers.iter().any(is_down)
    }

    fn is_over_at_once(&self, fault: &Occurrence) -> bool {
        fault.until.is_none() && self.view.plan.faults[fault.fault.index()].what.is_instantaneous
    }
}

/// The failovers of a run, charged to its faults.
struct Failovers {
    charged: Interruptions,
    /// The longest failover of a client, until it has a headline.
    longest_wait: Option<Period>,
}

impl Failovers {
    /// Returns the failover that has the longest of `parts`, or `None` if there are no parts.
    fn longest_of(&self, parts: &[Period], end: SimTime) -> Option<LongestFailover> {
        let counted = *parts.iter().max_by_key(|part| length(part, end))?;
        let (from, until) = counted;
        let has_part =
            |&(start, stop): &Period| start <= from && until.unwrap_or(end) <= stop.unwrap_or(end);
        let all = self.charged.periods.iter().map(|&(period, _)| period);
        let whole = all.filter(has_part).min_by_key(|whole| length(whole, end));
        Some(LongestFailover { whole: whole.unwrap_or(counted), counted })
    }

    /// Returns a headline for the first `metric` whose `longest` value is the longest wait.
    fn take_headline(
        &mut self,
        metric: &Metric,
        longest: LongestFailover,
        end: SimTime,
    ) -> Option<Headline> {
        let longest = length(&longest.counted, end);
        let wait = self.longest_wait.take_if(|wait| length(wait, end) == longest)?;
        Some(Headline {
            subject: Subject::Failover,
            metric: metric.name.clone(),
            period: Some(wait),
        })
    }
}

/// Returns the length of a period in a run that ends at `end`.
fn length(&(from, until): &Period, end: SimTime) -> SimDuration {
    until.unwrap_or(end).since(from)
}

/// Adds a caveat to each of `metrics` that reports harm to lookups.
fn mark_unconfirmed(metrics: &[Metric], out: &mut Readings) {
    for metric in metrics {
        if metric.max > 0.0 && is_harm_to_lookups(&metric.name) {
            out.metric_caveats.insert(metric.name.clone(), faults::UNCONFIRMED.into());
        }
    }
}

/// Groups `occurrences` by their faults, in order of the first of each.
fn by_fault(occurrences: &[Occurrence]) -> Vec<Vec<&Occurrence>> {
    let mut groups: SortedMap<usize, Vec<&Occurrence>> = SortedMap::new();
    for occurrence in occurrences {
        groups.entry(occurrence.fault.index()).or_default().push(occurrence);
    }
    winstorm_base::sorted_by_key(groups.into_values(), |group| group[0].index)
}
