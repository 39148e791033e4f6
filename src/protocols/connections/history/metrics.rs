//! The metrics of the programs, and the split of their outages into phases.

use super::recorder::{ConnectionsHistory, Wait, WorkloadHistory};
use crate::keys::plan::{ConnectionsPlan, Server, workloads};
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::definition::{metrics, slug};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{
    ClientKind, ClientOutage, ClusteredService, Heading, Headline, OutagePhase, Readings,
    ServiceOutage, Subject,
};
use winstorm_scenario::{FaultPlan, Plan, View};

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
        let kind = client_kind(workload, plan, &out.services, view.plan);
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
        out.clients.push(kind);
    }
    if let Some((outage, metric)) = longest {
        let until = (!outage.is_open).then(|| outage.from + outage.length());
        let period = Some((outage.from, until));
        // Users experience the clients' outage, so it comes before the downtime of the group.
        let place = if outage.is_apart { out.headlines.len() } else { 0 };
        out.headlines.insert(place, Headline { subject: Subject::Availability, metric, period });
    }
}

fn client_kind(
    workload: &WorkloadHistory,
    plan: &ConnectionsPlan,
    services: &[ClusteredService],
    whole: &Plan,
) -> ClientKind {
    let virtual_server = match plan.server {
        Server::Clustered(server) => Some(server),
        Server::Host(_) => None,
    };
    let service = virtual_server
        .and_then(|server| services.iter().find(|own| own.virtual_servers.contains(&server)));
    let outages = workload.outages.iter().map(|wait| {
        split(wait, service.map_or(&[], |service| &service.outages_by_host[&wait.host]))
    });
    let outages = winstorm_base::sorted_by_key(outages, |outage| outage.from);
    let apart = outages.iter().filter(|outage| outage.is_apart);
    let hosts_apart = SortedSet::from_iter(apart.map(|outage| outage.host));

    let entry =
        whole.workloads.iter().find(|own| own.name == plan.name).expect("it is in the plan");
    let caveats = entry.is_estimated.then_some("estimated").into_iter().chain(plan.caveat(whole));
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
    let mut totals = SortedMap::<_, SimDuration>::new();
    for outage in kind.counted() {
        *totals.entry(outage.host).or_default() += outage.length();
        if outage.is_open {
            lengths.record_open(outage.length());
        } else {
            lengths.record_duration(outage.length());
        }
    }
    let mut metrics = Vec::from_iter(OUTAGE.summarize(&[part], &lengths));
    if workload.answers > 0 || !kind.outages.is_empty() {
        let largest = totals.into_values().max().unwrap_or_default();
        let is_open = kind.counted().any(|outage| outage.is_open);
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

/// Splits `wait` into phases. While the service is out, the time counts for the phase of its recovery.
pub(super) fn split(wait: &Wait, service_outages: &[ServiceOutage]) -> ClientOutage {
    let Range { start: first_request, end } = wait.period;
    let is_relevant = |outage: &&ServiceOutage| {
        outage.from < end && outage.until.is_none_or(|until| first_request < until)
    };
    let service_outages = Vec::from_iter(service_outages.iter().filter(is_relevant));
    // The service was gone before the program's next request found that out.
    let failure = service_outages.first().map_or(first_request, |outage| outage.from);
    let from = failure.clamp(wait.served_at, first_request);

    let is_apart = service_outages.iter().any(|outage| outage.is_apart);

    let mut phases = [SimDuration::ZERO; OutagePhase::ALL.len()];
    let mut add = |phase: OutagePhase, length| phases[phase as usize] += length;
    let mut service_up = Vec::new();
    let mut up_since = from;
    for outage in service_outages {
        let within = |time: Option<SimTime>| time.unwrap_or(end).clamp(up_since, end);
        let began = within(Some(outage.from));
        let [detected, placed, online, until] =
            [outage.detected, outage.placed, outage.online, outage.until].map(within);
        add(OutagePhase::Detection, detected.since(began));
        add(OutagePhase::Quorum, placed.since(detected));
        add(OutagePhase::Start, online.since(placed));
        add(OutagePhase::Network, until.since(online));
        service_up.push(up_since..began);
        up_since = until;
    }
    service_up.push(up_since..end);

    let without_address = wait.without_address();
    for period in service_up {
        let mut unresolved = SimDuration::ZERO;
        for other in &without_address {
            let start = period.start.max(other.start);
            unresolved += period.end.min(other.end).max(start).since(start);
        }
        add(OutagePhase::NameResolution, unresolved);
        add(OutagePhase::Reconnection, period.end.since(period.start) - unresolved);
    }
    ClientOutage { host: wait.host, from, is_open: wait.is_open, is_apart, phases }
}
