//! Runs a scenario without failures, to learn which services and clients a survival table judges, and by
//! when they are up.

use super::bench::contributions;
use super::observation::invariant_violations;
use super::{Remarks, next_minute};
use crate::run::RunOptions;
use crate::run::execution::agenda::last_start;
use crate::run::results::investigation::Investigation;
use crate::studies::results::survival::differ_materially;
use crate::studies::runner::{TrialError, TrialRunner};
use crate::studies::search::baseline::SearchError;
use std::sync::Arc;
use winstorm_base::figures::duration;
use winstorm_base::{SimDuration, SimTime, unique_in_order};
use winstorm_scenario::metrics::{ClientKind, ClusteredService, RunResult, Violation};
use winstorm_scenario::{FindRecoveries, Plan, Resilience, UnavailableService};

/// The longest time for which a run waits for a reaction, or for clients, whatever the timeouts are.
const WAIT_MAX: SimDuration = SimDuration::from_hours(6);
/// The longest time that a service may take for its first start, and a client for its first answer.
const START_MAX: SimDuration = SimDuration::from_mins(30);
/// The shortest stage, and the time for which a service must have been back before a run ends.
pub(super) const STAGE_MIN: SimDuration = SimDuration::from_mins(1);

/// What is judged, and when. The variants of a scenario differ only in [`Setting::fails_at`], so that their
/// outcomes compare.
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
    /// The judged services, as they are before any failure.
    pub services: Vec<ClusteredService>,
    pub clients: Vec<JudgedKind>,
    /// The invariants that are violated even without a failure.
    pub known_violations: Vec<&'static str>,
    pub recoveries: Vec<FindRecoveries>,
    /// See [`Resilience::reasons`].
    pub reasons: Vec<(&'static str, &'static str)>,
}

/// A kind of client of a judged service.
#[derive(Clone)]
pub(super) struct JudgedKind {
    pub kind: ClientKind,
    /// The index in [`Setting::services`].
    pub service: usize,
}

impl Setting {
    /// Runs `plan`, which has no failures, until its services and clients are up. Also returns the result
    /// of that run.
    pub(super) fn find(
        plan: &Arc<Plan>,
        remarks: &mut Remarks,
        runner: &TrialRunner<'_>,
    ) -> Result<(Setting, RunResult), SearchError> {
        let plugins = contributions(plan);
        let sum = |time: fn(&Resilience) -> SimDuration| {
            plugins.iter().map(time).fold(SimDuration::ZERO, |sum, time| sum + time).min(WAIT_MAX)
        };
        let reaction_time = sum(|plugin| plugin.reaction_time).max(STAGE_MIN);
        let client_delay = sum(|plugin| plugin.client_delay);

        let boots = plan.groups.iter().map(|group| group.boot_takes.high);
        let booted = SimTime::ZERO + boots.fold(SimDuration::ZERO, SimDuration::max);
        let started = last_start(plan).max(booted);
        let mut result = run_until(plan, started + reaction_time, runner)?;
        if result.services.iter().any(is_missing) {
            result = run_until(plan, started + START_MAX, runner)?;
        }
        let first_served = result.services.iter().filter_map(|service| service.first_served);
        let all_served = first_served.max().unwrap_or(SimTime::ZERO);
        let earliest = next_minute(started.max(all_served) + reaction_time);
        let (fails_at, healthy) = wait_for_clients(plan, earliest, runner)?;

        let services = services_to_judge(&healthy);
        let mut missing = describe_missing(plan, &healthy, started + START_MAX, runner)?;
        if services.is_empty() {
            missing.push("`winstorm run` shows more.".into());
            return Err(SearchError::NothingServes(missing));
        }
        remarks.warnings.extend(missing.into_iter().map(|text| text + " The table leaves it out."));
        let clients = clients_to_judge(&healthy, &services, remarks);
        let known_violations = unique_in_order(invariant_violations(&healthy).map(Violation::code));
        for name in &known_violations {
            remarks
                .warnings
                .push(format!("The invariant `{name}` is violated even without a failure."));
        }
        // A cluster may halt, restart and form again, and its services must then start as they first did.
        let start_time = all_served.since(SimTime::ZERO).min(START_MAX);
        let patience =
            next_minute(SimTime::ZERO + reaction_time * 2 + start_time).since(SimTime::ZERO);
        let setting = Setting {
            fails_at,
            reaction_time,
            patience,
            client_patience: patience + client_delay,
            clients_fail_late: plugins.iter().any(|plugin| plugin.clients_fail_late),
            services,
            clients,
            known_violations,
            recoveries: plugins.iter().filter_map(|plugin| plugin.recoveries).collect(),
            reasons: plugins.iter().flat_map(|plugin| plugin.reasons).copied().collect(),
        };
        Ok((setting, healthy))
    }
}

/// Returns the first minute from `earliest` on by which every client that ever connects has done so, and
/// the result of a run of `plan` until then. A driver that tries a dead address first can take minutes.
pub(super) fn wait_for_clients(
    plan: &Arc<Plan>,
    earliest: SimTime,
    runner: &TrialRunner<'_>,
) -> Result<(SimTime, RunResult), TrialError> {
    let result = run_until(plan, earliest, runner)?;
    if !result.clients.iter().any(gets_no_answer) {
        return Ok((earliest, result));
    }
    let later = run_until(plan, earliest + START_MAX, runner)?;
    let mut connected = earliest;
    for outage in later.clients.iter().flat_map(|kind| &kind.outages) {
        if outage.from < earliest && !outage.is_open {
            connected = connected.max(next_minute(outage.from + outage.length() + STAGE_MIN));
        }
    }
    Ok((connected, run_until(plan, connected, runner)?))
}

/// Returns a sentence about each judged kind of client that has to wait in the run `healthy`.
pub(super) fn slow_clients(healthy: &RunResult, setting: &Setting) -> Vec<String> {
    let mut sentences = Vec::new();
    for kind in &healthy.clients {
        let name = &kind.workload;
        let Some(judged) = setting.clients.iter().find(|judged| judged.kind.workload == *name)
        else {
            continue;
        };
        // A program that starts before its service has to wait for it.
        let since = setting.services[judged.service].first_served.expect("it has served");
        if let Some(outage) = kind.longest_outage(since)
            && differ_materially(outage.length(), SimDuration::ZERO)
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
    for service in &healthy.services {
        let is_application =
            |other: &ClusteredService| other.cluster == service.cluster && !other.is_built_in;
        let has_applications = healthy.services.iter().any(is_application);
        let has_clients = healthy.clients.iter().any(|kind| is_client_of(kind, service));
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
    let missing = Vec::from_iter(healthy.services.iter().filter(|service| is_missing(service)));
    if missing.is_empty() {
        return Ok(Vec::new());
    }
    let mut investigation = Investigation::default();
    for &service in &missing {
        let question = UnavailableService { service: service.into(), period: SimTime::ZERO..end };
        investigation.questions.push(Box::new(question));
    }
    let options = RunOptions { investigation: Some(&mut investigation), ..RunOptions::default() };
    runner.run("", plan, RunOptions { until: Some(end), ..options })?;

    let mut sentences = Vec::new();
    for (service, findings) in missing.iter().zip(&investigation.answers) {
        let mut text = format!("`{}` is not online even without a failure.", service.name);
        if let Some(cause) = findings.causes.first() {
            text += &format!(" {}", cause.summary);
            plan.code_page.decode_escapes(&mut text);
        }
        sentences.push(text);
    }
    Ok(sentences)
}

/// Returns the kinds of client that get answers from one of `services` in the run `healthy`.
fn clients_to_judge(
    healthy: &RunResult,
    services: &[ClusteredService],
    remarks: &mut Remarks,
) -> Vec<JudgedKind> {
    let mut judged = Vec::new();
    for kind in &healthy.clients {
        let name = &kind.workload;
        match services.iter().position(|service| is_client_of(kind, service)) {
            None => {
                remarks
                    .notes
                    .push(format!("`{name}` uses none of these services, and is left out."));
            }
            Some(_) if gets_no_answer(kind) => {
                let warning =
                    format!("`{name}` gets no answer even without a failure, and is left out.");
                remarks.warnings.push(warning);
            }
            Some(service) => judged.push(JudgedKind { kind: kind.clone(), service }),
        }
    }
    judged
}

/// Returns whether `service` is an application that is down.
fn is_missing(service: &ClusteredService) -> bool {
    !service.is_built_in && service.served_by.is_none()
}

fn gets_no_answer(kind: &ClientKind) -> bool {
    kind.outages.iter().any(|outage| outage.is_open && outage.length() >= STAGE_MIN)
}

fn is_client_of(kind: &ClientKind, service: &ClusteredService) -> bool {
    kind.virtual_server.is_some_and(|name| service.virtual_servers.contains(&name))
}
