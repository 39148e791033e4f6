//! Runs a scenario without failures, to learn which services and clients a survival table judges, and by
//! when they are up.

use super::harm::{Reference, with_lookups};
use super::ranges::{StatedRange, stated_ranges};
use super::start::{Remarks, contributions};
use super::{leases, replication};
use crate::run::RunOptions;
use crate::run::execution::agenda::last_start;
use crate::run::results::investigation::Investigation;
use crate::studies::comparison::Outage;
use crate::studies::results::survival::{Column, ColumnKind};
use crate::studies::runner::{TrialError, TrialRunner};
use std::sync::Arc;
use winstorm_base::figures::duration;
use winstorm_base::{SimDuration, SimTime, SortedSet, unique_in_order};
use winstorm_scenario::metrics::{ClientKind, ClusteredService, RunResult, Violation};
use winstorm_scenario::{
    FindRecoveries, FindReplication, HostTest, Lifetime, Plan, Remember, Resilience,
    UnavailableService,
};

/// The least time for which lookups are watched after a failure. It outlasts the usual caches.
const WATCH_MIN: SimDuration = SimDuration::from_mins(30);
/// The longest time for which a run waits for a reaction, or for clients, whatever the timeouts are.
const WAIT_MAX: SimDuration = SimDuration::from_hours(6);
/// The longest wait for a retry, a failback or the end of a threshold's period, whatever the settings are.
pub(super) const TIMER_MAX: SimDuration = SimDuration::from_hours(24);
/// The longest time that a service may take for its first start, and a client for its first answer.
pub(super) const START_MAX: SimDuration = SimDuration::from_mins(30);
/// The shortest stage, and the time for which a service must have been back before a run ends.
pub(super) const STAGE_MIN: SimDuration = SimDuration::from_mins(1);

/// The columns of a table, and the times of its runs. The variants of a scenario differ only in the times, so
/// that their outcomes compare.
#[derive(Clone)]
pub(super) struct Setting {
    /// The time of the first failure, by which the services and their clients are up.
    pub fails_at: SimTime,
    /// See [`Resilience::reaction_time`].
    pub reaction_time: SimDuration,
    /// How long services get to come back after the last fault or step.
    pub patience: SimDuration,
    /// How long clients get to come back after that fault or step.
    pub client_patience: SimDuration,
    /// See [`Resilience::clients_fail_late`].
    pub clients_fail_late: bool,
    /// See [`Resilience::cache_time`].
    pub cache_time: SimDuration,
    /// The longest time that a host takes to boot.
    pub boot_time: SimDuration,
    /// Whether the runs are for an estimate, which needs no reasons.
    pub is_for_estimate: bool,
    /// The time for which lookups and other services are watched after the first failure, if they are.
    pub watch: Option<SimDuration>,
    /// Whether the memory suffices for snapshots. Otherwise each stage starts at time zero.
    pub takes_snapshots: bool,
    /// The services, the clients, their new connections, and then the rest. Empty if nothing can be judged.
    pub columns: Vec<Column>,
    /// The judged services, as they are before any failure.
    pub services: Vec<ClusteredService>,
    pub clients: Vec<JudgedKind>,
    /// The invariants that are violated even without a failure.
    pub known_violations: Vec<&'static str>,
    /// See [`Resilience::data_invariants`].
    pub data_invariants: Vec<&'static str>,
    /// See [`Resilience::lifetime`].
    pub lifetimes: Vec<Lifetime>,
    /// The time after `fails_at` that the first replication may still need, if it is too slow to wait for.
    pub replication_left: SimDuration,
    pub ranges: Vec<StatedRange>,
    /// The names of the hosts that stay on, although a workload of the scenario switches them off.
    pub kept_on: SortedSet<String>,
    /// See [`Resilience::cannot_register`].
    pub cannot_register: Vec<HostTest>,
    pub recoveries: Vec<FindRecoveries>,
    pub memories: Vec<Remember>,
    /// `None` unless there is a column of replication.
    pub replication: Option<FindReplication>,
    /// See [`Resilience::reasons`].
    pub reasons: Vec<(&'static str, &'static str)>,
}

/// A kind of client whose outages are measured.
#[derive(Clone)]
pub(super) struct JudgedKind {
    pub kind: ClientKind,
    /// The index in [`Setting::services`], or `None` if the server is a plain host.
    pub service: Option<usize>,
}

impl Setting {
    /// Runs `plan`, which has no failures, until its services and clients are up. The scenario has the
    /// length `planned`.
    pub(super) fn find(
        plan: &Arc<Plan>,
        planned: SimDuration,
        remarks: &mut Remarks,
        runner: &TrialRunner<'_>,
    ) -> Result<Setting, TrialError> {
        let plugins = contributions(plan);
        let (reaction_time, client_delay) = timeouts(&plugins);

        let boots = plan.groups.iter().map(|group| group.boot_takes.high);
        let boot_time = boots.fold(SimDuration::ZERO, SimDuration::max);
        let booted = SimTime::ZERO + boot_time;
        let mut started = last_start(plan).max(booted);
        let hosts_up = started.min(SimTime::ZERO + planned / 2).max(booted);
        let has_services = plugins.iter().any(|plugin| !plugin.reaction_time.is_zero());
        let is_watched = plan.has_lookups() || !has_services;
        if is_watched {
            // Some host may begin to look up names very late.
            started = hosts_up.max(quarter_of_lookups(plan, planned, runner)?);
        }
        let mut result = run_until(plan, started + reaction_time, runner)?;
        if result.measured.services.iter().any(is_missing) {
            result = run_until(plan, started + START_MAX, runner)?;
        }
        let first_served =
            result.measured.services.iter().filter_map(|service| service.first_served);
        let all_served = first_served.max().unwrap_or(SimTime::ZERO);
        let replication_time =
            plugins.iter().map(|plugin| plugin.replication_time).max().unwrap_or_default();
        let replicated = hosts_up.max(all_served) + replication_time.min(WAIT_MAX);
        let earliest = next_minute(started.max(replicated) + reaction_time);
        let (fails_at, healthy) = wait_for_clients(plan, earliest, runner)?;

        let services = services_to_judge(&healthy);
        remarks.warnings.extend(describe_missing(plan, &healthy, started + START_MAX, runner)?);
        let missing = healthy.measured.services.iter().filter(|service| is_missing(service));
        remarks.already_out.extend(missing.map(|service| service.name.clone()));
        let clients = clients_to_judge(&healthy, &services, remarks);
        let known_violations = unique_in_order(invariant_violations(&healthy).map(Violation::code));
        for name in &known_violations {
            remarks
                .warnings
                .push(format!("The invariant `{name}` is violated even without a failure."));
        }
        // A cluster may halt, restart and form again, and its services must then start as they first did.
        // That start may have drawn the lower end of each range, and the next one may draw the upper end.
        let ranges = stated_ranges(plan);
        let slowest_start = ranges.iter().fold(all_served, |time, range| time + range.width);
        let start_time = if services.is_empty() { all_served } else { slowest_start };
        let start_time = start_time.since(SimTime::ZERO).min(START_MAX);
        let patience =
            next_minute(SimTime::ZERO + reaction_time * 2 + start_time).since(SimTime::ZERO);
        let reconnects = plugins.iter().any(|plugin| !plugin.reconnections.is_empty());
        let mut columns = columns(plan, &services, &clients, reconnects);
        if !services.is_empty() && !clients.is_empty() {
            let (name, description) = ("clients after the operator".into(), "all clients".into());
            columns.push(Column { kind: ColumnKind::AfterOperator, name, description });
        }
        let watch = is_watched.then(|| (SimTime::ZERO + planned).since(fails_at).max(WATCH_MIN));
        if let Some(watch) = watch {
            let reference = Reference::run(plan, fails_at + watch, runner)?;
            columns.extend(reference.columns(fails_at, remarks));
        }
        let find = plugins.iter().find_map(|plugin| plugin.replication);
        let usual = replication::at(fails_at + watch.unwrap_or_default(), plan, find, runner)?;
        let column = replication::column(&usual);
        let replication = find.filter(|_| column.is_some());
        columns.extend(column);
        if !columns.is_empty() {
            columns.extend(leases::column(plan));
        }
        Ok(Setting {
            watch,
            takes_snapshots: runner.snapshots_max(plan) > 0,
            columns,
            fails_at,
            reaction_time,
            patience,
            client_patience: patience + client_delay,
            clients_fail_late: plugins.iter().any(|plugin| plugin.clients_fail_late),
            cache_time: cache_time(&plugins),
            boot_time,
            is_for_estimate: false,
            services,
            clients,
            known_violations,
            data_invariants: plugins
                .iter()
                .flat_map(|plugin| plugin.data_invariants)
                .copied()
                .collect(),
            lifetimes: lifetimes(&plugins),
            replication_left: replication_time.saturating_sub(WAIT_MAX),
            ranges,
            kept_on: remarks.kept_on.clone(),
            cannot_register: plugins.iter().filter_map(|plugin| plugin.cannot_register).collect(),
            replication,
            recoveries: plugins.iter().filter_map(|plugin| plugin.recoveries).collect(),
            memories: plugins.iter().filter_map(|plugin| plugin.memory).collect(),
            reasons: plugins.iter().flat_map(|plugin| plugin.reasons).copied().collect(),
        })
    }

    /// Waits longer if the plugins have longer timeouts in a variant, as a cluster has with another witness.
    pub(super) fn allow_for(&mut self, plugins: &[Resilience]) {
        let (reaction_time, client_delay) = timeouts(plugins);
        let client_delay = client_delay.max(self.client_patience - self.patience);
        let added = reaction_time.saturating_sub(self.reaction_time);
        self.reaction_time += added;
        self.patience += added * 2;
        self.client_patience = self.patience + client_delay;
        self.clients_fail_late |= plugins.iter().any(|plugin| plugin.clients_fail_late);
        self.cache_time = cache_time(plugins);
        if !self.is_for_estimate {
            self.lifetimes = lifetimes(plugins);
        }
    }

    /// Returns the setting of the runs for an estimate, which judge only the services and the programs.
    pub(super) fn for_estimate(&self) -> Setting {
        let columns = self.columns[..self.services.len() + self.clients.len()].to_vec();
        Setting {
            columns,
            lifetimes: Vec::new(),
            watch: None,
            replication: None,
            is_for_estimate: true,
            ..self.clone()
        }
    }

    /// Returns the positions of the columns of one `kind`.
    pub(super) fn columns_of(&self, kind: ColumnKind) -> impl Iterator<Item = usize> {
        (0..self.columns.len()).filter(move |&index| self.columns[index].kind == kind)
    }

    /// Returns the name of a judged service or kind of client that is not up at the end of `result`.
    pub(super) fn not_up_in(&self, result: &RunResult) -> Option<&str> {
        for judged in &self.services {
            if same_service(judged, result).is_none_or(|service| service.served_by.is_none()) {
                return Some(&judged.name);
            }
        }
        let mut kinds = self.clients.iter().map(|judged| &judged.kind);
        kinds
            .find(|kind| same_clients(kind, result).is_none_or(gets_no_answer))
            .map(|kind| &*kind.workload)
    }
}

/// Returns the [`Resilience::reaction_time`] and the [`Resilience::client_delay`] of all `plugins` together.
fn timeouts(plugins: &[Resilience]) -> (SimDuration, SimDuration) {
    let sum = |time: fn(&Resilience) -> SimDuration| {
        plugins.iter().map(time).fold(SimDuration::ZERO, |sum, time| sum + time).min(WAIT_MAX)
    };
    (sum(|plugin| plugin.reaction_time).max(STAGE_MIN), sum(|plugin| plugin.client_delay))
}

fn lifetimes(plugins: &[Resilience]) -> Vec<Lifetime> {
    plugins.iter().filter_map(|plugin| plugin.lifetime.clone()).collect()
}

fn cache_time(plugins: &[Resilience]) -> SimDuration {
    plugins.iter().map(|plugin| plugin.cache_time).max().unwrap_or_default().min(WAIT_MAX)
}

/// Returns the counterpart in `result` of the service of another run.
pub(super) fn same_service<'a>(
    judged: &ClusteredService,
    result: &'a RunResult,
) -> Option<&'a ClusteredService> {
    result
        .measured
        .services
        .iter()
        .find(|own| own.cluster == judged.cluster && own.name == judged.name)
}

/// Returns the counterpart in `result` of the clients of another run.
pub(super) fn same_clients<'a>(
    judged: &ClientKind,
    result: &'a RunResult,
) -> Option<&'a ClientKind> {
    result.measured.clients.iter().find(|own| own.workload == judged.workload)
}

/// Returns the violations of invariants in `result`.
pub(super) fn invariant_violations(result: &RunResult) -> impl Iterator<Item = &Violation> {
    let all = result.expectations.iter().filter_map(|result| result.violation.as_ref());
    all.filter(|violation| violation.invariant.is_some())
}

/// Rounds `time` up to a whole minute, so that the times in a row's scenario are easy to read.
pub(super) fn next_minute(time: SimTime) -> SimTime {
    SimTime(time.nanos().next_multiple_of(SimDuration::from_mins(1).nanos()))
}

fn columns(
    plan: &Plan,
    services: &[ClusteredService],
    clients: &[JudgedKind],
    reconnects: bool,
) -> Vec<Column> {
    let mut columns = Vec::new();
    for service in services {
        let description = format!("{} of {}", service.name, service.cluster);
        let name = if plan.failover_sets().len() > 1 { &description } else { &service.name };
        columns.push(Column { kind: ColumnKind::Service, name: name.clone(), description });
    }
    for kind in [ColumnKind::OpenConnections]
        .into_iter()
        .chain(reconnects.then_some(ColumnKind::NewConnections))
    {
        for JudgedKind { kind: ClientKind { workload, program, caveat, .. }, .. } in clients {
            let caveat = caveat.as_ref().map(|text| format!(" ({text})")).unwrap_or_default();
            columns.push(Column {
                kind,
                name: workload.clone(),
                description: format!("{program}{caveat}"),
            });
        }
    }
    columns
}

/// Returns the time by which a run of the length `planned` has begun a quarter of its lookups, or else a
/// quarter of that length.
fn quarter_of_lookups(
    plan: &Arc<Plan>,
    planned: SimDuration,
    runner: &TrialRunner<'_>,
) -> Result<SimTime, TrialError> {
    let options = RunOptions { until: Some(SimTime::ZERO + planned), ..with_lookups(true) };
    let log = runner.run("", plan, options)?.charts.activity.lookup_log.unwrap_or_default();
    Ok(log.get(log.len() / 4).map_or(SimTime::ZERO + planned / 4, |(_, lookup)| lookup.started))
}

/// Returns the first minute from `earliest` on by which every client that ever connects has done so, and
/// the result of a run of `plan` until then. A driver that tries a dead address first can take minutes.
fn wait_for_clients(
    plan: &Arc<Plan>,
    earliest: SimTime,
    runner: &TrialRunner<'_>,
) -> Result<(SimTime, RunResult), TrialError> {
    let result = run_until(plan, earliest, runner)?;
    let is_waiting = |kind: &ClientKind| {
        !kind.has_had_answer || kind.outages.iter().any(|outage| outage.is_open)
    };
    if !result.measured.clients.iter().any(is_waiting) {
        return Ok((earliest, result));
    }
    let later = run_until(plan, earliest + START_MAX, runner)?;
    let mut connected = earliest;
    for outage in later.measured.clients.iter().flat_map(|kind| &kind.outages) {
        if outage.from < earliest && !outage.is_open {
            connected = connected.max(next_minute(outage.from + outage.length() + STAGE_MIN));
        }
    }
    Ok((connected, run_until(plan, connected, runner)?))
}

/// Returns a sentence about each judged kind of client that has to wait in the run `healthy`.
pub(super) fn slow_clients(healthy: &RunResult, setting: &Setting) -> Vec<String> {
    let mut sentences = Vec::new();
    for kind in &healthy.measured.clients {
        let name = &kind.workload;
        let Some(judged) = setting.clients.iter().find(|judged| judged.kind.workload == *name)
        else {
            continue;
        };
        // A program that starts before its service has to wait for it.
        let service =
            judged.service.and_then(|index| same_service(&setting.services[index], healthy));
        let Some(since) = service.and_then(|service| service.first_served) else { continue };
        if let Some(outage) = kind.longest_outage(since)
            && Outage::of(outage.length()).exceeds(Outage::None)
        {
            let length = duration(outage.length().as_secs_f64());
            sentences
                .push(format!("`{name}` waits {length} for an answer even without a failure."));
        }
    }
    sentences
}

fn run_until(
    plan: &Arc<Plan>,
    until: SimTime,
    runner: &TrialRunner<'_>,
) -> Result<RunResult, TrialError> {
    runner.run("", plan, RunOptions { until: Some(until), ..RunOptions::default() })
}

/// Returns the services that are up in the run `healthy`. The cluster's own service counts only if it has
/// clients, or if the cluster has no other.
fn services_to_judge(healthy: &RunResult) -> Vec<ClusteredService> {
    let mut judged = Vec::new();
    for service in &healthy.measured.services {
        let is_application =
            |other: &ClusteredService| other.cluster == service.cluster && !other.is_built_in;
        let has_applications = healthy.measured.services.iter().any(is_application);
        let has_clients = healthy.measured.clients.iter().any(|kind| is_client_of(kind, service));
        if service.served_by.is_some() && (!service.is_built_in || !has_applications || has_clients)
        {
            judged.push(service.clone());
        }
    }
    judged
}

/// Returns a sentence with the cause for each application that is down in the run `healthy`. The cause is
/// sought at `end`, by when a slow start has timed out.
fn describe_missing(
    plan: &Arc<Plan>,
    healthy: &RunResult,
    end: SimTime,
    runner: &TrialRunner<'_>,
) -> Result<Vec<String>, TrialError> {
    let missing =
        Vec::from_iter(healthy.measured.services.iter().filter(|service| is_missing(service)));
    if missing.is_empty() {
        return Ok(Vec::new());
    }
    let mut investigation = Investigation::default();
    for &service in &missing {
        let question = UnavailableService {
            service: service.into(),
            period: SimTime::ZERO..end,
            client: None,
        };
        investigation.questions.push(Box::new(question));
    }
    let options = RunOptions { investigation: Some(&mut investigation), ..RunOptions::default() };
    runner.run("", plan, RunOptions { until: Some(end), ..options })?;

    let mut sentences = Vec::new();
    for (service, findings) in missing.iter().zip(&investigation.answers) {
        let mut text =
            format!("`{}` is not online even without a failure, and is left out.", service.name);
        if let Some(cause) = findings.causes.first() {
            text += &format!(" {}", cause.summary);
            plan.code_page.decode_escapes(&mut text);
        }
        sentences.push(text);
    }
    Ok(sentences)
}

/// Returns the kinds of client that get answers from a host or from one of `services` in the run `healthy`.
fn clients_to_judge(
    healthy: &RunResult,
    services: &[ClusteredService],
    remarks: &mut Remarks,
) -> Vec<JudgedKind> {
    let mut judged = Vec::new();
    for kind in &healthy.measured.clients {
        let name = &kind.workload;
        match services.iter().position(|service| is_client_of(kind, service)) {
            None if kind.virtual_server.is_some() => {
                remarks
                    .warnings
                    .push(format!("`{name}` uses none of these services, and is left out."));
            }
            _ if gets_no_answer(kind) => {
                let warning =
                    format!("`{name}` gets no answer even without a failure, and is left out.");
                remarks.warnings.push(warning);
                remarks.already_out.push(name.clone());
            }
            service => judged.push(JudgedKind { kind: kind.clone(), service }),
        }
    }
    judged
}

/// Returns whether `service` is an application that is down.
fn is_missing(service: &ClusteredService) -> bool {
    !service.is_built_in && service.served_by.is_none()
}

fn gets_no_answer(kind: &ClientKind) -> bool {
    !kind.has_had_answer
        || kind.outages.iter().any(|outage| outage.is_open && outage.length() >= STAGE_MIN)
}

fn is_client_of(kind: &ClientKind, service: &ClusteredService) -> bool {
    kind.virtual_server.is_some_and(|name| service.virtual_servers.contains(&name))
}
