//! The metrics of the programs, and the split of their outages into phases.

use super::recorder::{ConnectionsHistory, Wait, WorkloadHistory};
use crate::keys::plan::{ConnectionsPlan, Server, workloads};
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::metrics::definition::{metrics, slug};
use winstorm_scenario::metrics::distribution::{Distribution, WaitEnd};
use winstorm_scenario::metrics::{
    ClientKind, ClientOutage, ClusteredService, HarmKind, HarmLog, Heading, Headline, OutagePhase,
    Readings, ServiceOutage, Subject,
};
use winstorm_scenario::{FaultPlan, Plan, View};
use winstorm_sim::HostId;

metrics! {
    OUTAGE = each incident "connections.WORKLOAD.outage", "Outage of clients \"{WORKLOAD}\"",
        "s", Less, has_connections,
        "The length of each period in which a program got no answer: from the failure of its service, \
         or else from its first unanswered request, until its next answered one. A delay of less than a \
         second without an error is no outage.";
    TOTAL_OUTAGE = latest "connections.WORKLOAD.total_outage", "Total outage of \"{WORKLOAD}\"",
        "s", Less, has_connections,
        "The sum of the outages of one program, for the host with the largest sum.";
    OUTAGE_SHARE = latest "connections.WORKLOAD.outage_share", "Share of the run that \"{WORKLOAD}\" was out",
        "%", Less, has_connections,
        "The total outage of the workload, as a percentage of the length of the run.";
    PHASE = latest incident "connections.WORKLOAD.phase.PHASE", "Longest outage of \"{WORKLOAD}\": {PHASE}",
        "s", Less, has_connections,
        "The part of the workload's longest outage that was spent in one phase: detection, quorum, \
         start-of-resources, network, name-resolution or reconnection.";
    CONNECT_TIME = each "connections.WORKLOAD.connect_time", "Time for \"{WORKLOAD}\" to connect",
        "s", Less, has_connections,
        "The duration of each connect call that succeeded, including its name resolution.";
    FAILED_CONNECTS = "connections.WORKLOAD.failed_connects", "Failed connect calls of \"{WORKLOAD}\"",
        "1", Less, has_connections,
        "The number of connect calls that ended in an error or a timeout.";
    ANSWERS = "connections.WORKLOAD.answers", "Answered requests of \"{WORKLOAD}\"",
        "1", More, has_connections,
        "The number of requests that the server answered.";
}

fn has_connections(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    workloads(plan).is_empty().then_some("the scenario has no workload of connections")
}

/// Adds the metrics and the outages of all workloads to `out`, which must already have the services.
pub(crate) fn measure(end: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<ConnectionsHistory>() else { return };
    let rank = |outage: &ClientOutage| (!outage.is_apart, outage.length());
    let mut longest: Option<(ClientOutage, String)> = None;
    for (workload, plan) in history.workloads.iter().zip(workloads(view.plan)) {
        let kind = client_kind(workload, &workload.outages, plan, &out.services, view.plan);
        add_metrics(workload, plan, &kind, end, out);
        if !workload.has_started {
            let server = plan.server_name.text();
            let name = &plan.name;
            out.warnings.push(format!("the workload \"{name}\" never began to use {server}"));
        }
        if let Some(&outage) = kind.longest_outage(SimTime::ZERO)
            && longest.as_ref().is_none_or(|(other, _)| rank(&outage) > rank(other))
        {
            longest = Some((outage, OUTAGE.named(&[&plan.metric_part()])));
        }
        let title = format!("Programs of \"{}\" out", kind.workload);
        let periods = kind.counted().map(ClientOutage::period).collect();
        let log = HarmLog::of_periods(HarmKind::Connections, title, periods, end);
        out.harm.push(log.measured_by(kind.outage_metric.clone()));
        out.clients.push(kind);
    }
    if let Some((outage, metric)) = longest {
        let period = Some(outage.period());
        // Users experience the clients' outage, so it comes before the downtime of the group.
        let place = if outage.is_apart { out.headlines.len() } else { 0 };
        out.headlines.insert(place, Headline { subject: Subject::Availability, metric, period });
    }
}

/// Returns the programs of a workload, whose `waits` were outages.
pub(crate) fn client_kind(
    workload: &WorkloadHistory,
    waits: &[Wait],
    plan: &ConnectionsPlan,
    services: &[ClusteredService],
    whole: &Plan,
) -> ClientKind {
    let virtual_server = match plan.server {
        Server::Clustered(server) => Some(server),
        Server::Host(_) => None,
    };
    let outages = waits.iter().map(|wait| split(wait, service_outages(plan, wait.host, services)));
    let outages = winstorm_base::sorted_by_key(outages, |outage| outage.from);
    let apart = outages.iter().filter(|outage| outage.is_apart);
    let hosts_apart = SortedSet::from_iter(apart.map(|outage| outage.host));

    let entry =
        whole.workloads.iter().find(|own| own.name == plan.name).expect("it is in the plan");
    let was_idle = |wait: &Wait| {
        let all = service_outages(plan, wait.host, services);
        wait.lost.is_some() && overlapping(wait, all).next().is_none() && !all.is_empty()
    };
    let recovery = (plan.recovers_when_idle && waits.iter().any(was_idle))
        .then_some("the real driver may reconnect an idle connection without an error");
    let caveats = entry.is_estimated.then_some("estimated").into_iter().chain(plan.caveat(whole));
    let caveats = caveats.chain(recovery);
    let caveat = Vec::from_iter(caveats).join("; ");
    ClientKind {
        workload: plan.name.clone(),
        program: plan.program(),
        virtual_server,
        caveat: (!caveat.is_empty()).then_some(caveat),
        outage_metric: OUTAGE.named(&[&plan.metric_part()]),
        has_had_answer: workload.answers > 0,
        outages,
        is_all_apart: hosts_apart.len() == entry.workload.hosts.len(),
    }
}

fn add_metrics(
    workload: &WorkloadHistory,
    plan: &ConnectionsPlan,
    kind: &ClientKind,
    end: SimTime,
    out: &mut Readings,
) {
    let part = &plan.metric_part();
    let mut lengths = Distribution::default();
    for outage in kind.counted() {
        lengths.record_wait(outage.length(), WaitEnd::fulfilled_if(!outage.is_open));
    }
    let mut metrics = Vec::from_iter(OUTAGE.summarize(&[part], &lengths));
    if workload.answers > 0 || !kind.outages.is_empty() {
        let of_worst_host = kind.of_worst_host();
        let largest = SimDuration(of_worst_host.iter().map(|own| own.length().nanos()).sum());
        let is_open = of_worst_host.iter().any(|outage| outage.is_open);
        metrics.push(TOTAL_OUTAGE.time(&[part], largest, is_open));
        metrics
            .push(OUTAGE_SHARE.count(&[part], 100.0 * largest.as_secs_f64() / end.as_secs_f64()));
    }
    if let Some(outage) = kind.longest_outage(SimTime::ZERO) {
        for (phase, length) in OutagePhase::ALL.into_iter().zip(outage.phases) {
            metrics.push(PHASE.time(&[part, &slug(phase.title())], length, outage.is_open));
        }
    }
    metrics.extend(CONNECT_TIME.summarize(&[part], &workload.connect_times));
    // Without a single attempt, "no failed calls" would look like a success.
    if workload.has_started {
        metrics.push(FAILED_CONNECTS.count(&[part], workload.failed_calls as f64));
    }
    metrics.push(ANSWERS.count(&[part], workload.answers as f64));
    if workload.answers > 0 {
        out.examined(&OUTAGE, &[part]);
        for phase in OutagePhase::ALL {
            out.examined(&PHASE, &[part, &slug(phase.title())]);
        }
    }

    if let Some(caveat) = &kind.caveat {
        out.metric_caveats.insert(OUTAGE.named(&[part]), caveat.clone());
        for metric in &metrics {
            out.metric_caveats.insert(metric.name.clone(), caveat.clone());
        }
    }
    out.under(Heading::FAILOVER).extend(metrics);
}

/// Splits `wait` into phases.
fn split(wait: &Wait, service_outages: &[ServiceOutage]) -> ClientOutage {
    let (from, parts) = parts_of(wait, service_outages);
    let mut phases = [SimDuration::ZERO; OutagePhase::ALL.len()];
    for (period, phase) in parts {
        phases[phase as usize] += period.end.since(period.start);
    }
    let is_apart = overlapping(wait, service_outages).any(|outage| outage.is_apart);
    let &Wait { host, is_open, outlasts_run, .. } = wait;
    ClientOutage { host, from, is_open, outlasts_run, is_apart, phases }
}

/// Returns the start of the outage that `wait` reveals, and its consecutive parts. While the service is out,
/// the time counts for the phase of its recovery.
pub(crate) fn parts_of(
    wait: &Wait,
    service_outages: &[ServiceOutage],
) -> (SimTime, Vec<(Range<SimTime>, OutagePhase)>) {
    let Range { start: first_request, end } = wait.period;
    // The service was gone before the program's next request found that out.
    let failure =
        overlapping(wait, service_outages).next().map_or(first_request, |outage| outage.from);
    let from = failure.clamp(wait.served_at, first_request);

    let mut parts = Vec::new();
    let mut covered_until = from;
    // Gives the time up to `until` that has no phase yet to `phase`.
    let mut fill = |until: SimTime, phase| {
        let until = until.min(end);
        if covered_until < until {
            parts.push((covered_until..until, phase));
            covered_until = until;
        }
    };
    let without_address = wait.without_address();
    let recoveries =
        overlapping(wait, service_outages).map(|outage| (outage.from, &outage.phases[..]));
    for (up_until, phases) in recoveries.chain([(end, &[][..])]) {
        for period in &without_address {
            fill(period.start.min(up_until), OutagePhase::Reconnection);
            fill(period.end.min(up_until), OutagePhase::NameResolution);
        }
        fill(up_until, OutagePhase::Reconnection);
        for (period, phase) in phases {
            fill(period.end, *phase);
        }
    }
    (from, parts)
}

fn overlapping<'o>(
    wait: &Wait,
    outages: &'o [ServiceOutage],
) -> impl Iterator<Item = &'o ServiceOutage> {
    let Range { start, end } = wait.period;
    outages
        .iter()
        .filter(move |outage| outage.from < end && outage.until.is_none_or(|until| start < until))
}

/// Returns the outages that the service of `plan` has had for `host`, if it is one of `services`.
pub(crate) fn service_outages<'s>(
    plan: &ConnectionsPlan,
    host: HostId,
    services: &'s [ClusteredService],
) -> &'s [ServiceOutage] {
    let Server::Clustered(server) = plan.server else { return &[] };
    let service = services.iter().find(|own| own.virtual_servers.contains(&server));
    service.map_or(&[], |service| &service.outages_by_host[&host])
}
