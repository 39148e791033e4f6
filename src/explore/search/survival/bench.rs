//! The scenario on which the cases of a survival table are tried, and the running of one case.
//!
//! A case branches off a snapshot, and runs in stages. After each stage its outages tell whether it has
//! settled, and the next stage resumes from a snapshot of that moment. Most cases need one stage.

use super::failures::{PlannedFailure, failures, step_entries};
use super::observation::{Observation, invariant_violations, observe};
use super::{Remarks, next_minute};
use crate::execution::agenda::last_start;
use crate::results::investigation::Investigation;
use crate::run::RunOptions;
use crate::runner::TrialRunner;
use crate::search::baseline::{Document, SearchError};
use crate::snapshots::Snapshots;
use std::sync::Arc;
use winstorm_base::figures::duration;
use winstorm_base::{SimDuration, SimTime, unique_in_order};
use winstorm_scenario::metrics::studies::search::AddedFault;
use winstorm_scenario::metrics::studies::survival::{
    Case, Outage, Outcome, Survival, differ_materially,
};
use winstorm_scenario::metrics::{ClientKind, ClusteredService, RunResult, Violation};
use winstorm_scenario::{
    FindRecoveries, ParameterAlternative, Plan, Resilience, SweepPlan, TimedStep,
};

/// The longest time for which a run waits for a reaction, or for clients, whatever the timeouts are.
const WAIT_MAX: SimDuration = SimDuration::from_hours(6);
/// The time that is added to the scenario's duration, so that no run reaches its end.
const EXTRA_DURATION: SimDuration = SimDuration::from_days(4);
/// The longest time that a service may take for its first start.
const START_MAX: SimDuration = SimDuration::from_mins(30);
/// The shortest stage, and the time for which a service must have been back before a run ends.
const STAGE_MIN: SimDuration = SimDuration::from_mins(1);
/// The time from the [`Resilience::client_steps`] to the first failure.
const CLIENT_STEPS_AHEAD: SimDuration = SimDuration::from_secs(1);
/// The number of faults that a case adds at most.
const FAULTS_MAX: u32 = 2;

/// A scenario without events of its own.
pub(super) struct Bench {
    pub document: Document,
    pub plan: Arc<Plan>,
    pub setting: Arc<Setting>,
    pub failures: Vec<PlannedFailure>,
    /// The snapshot of the run without failures at [`Setting::fails_at`].
    pub healthy: Snapshots,
}

/// What is judged, and when. The variants of a scenario share this, so that their outcomes compare.
pub(super) struct Setting {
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
pub(super) struct JudgedKind {
    pub kind: ClientKind,
    /// The index in [`Setting::services`].
    pub service: usize,
}

/// A case that has been run.
pub(super) struct Trial {
    pub case: Case,
    pub outcome: Outcome,
    /// The faults and steps of the case, and then the steps of a successful operator.
    pub entries: Vec<AddedFault>,
    /// The end of the run with those entries.
    pub ended: SimTime,
    /// See [`Observation::last_change`].
    pub last_change: SimTime,
    /// The alternatives of the guesses that have had a say.
    pub alternatives: Vec<ParameterAlternative>,
}

/// Returns the contribution of each plugin to the survival table of `plan`.
pub(super) fn contributions(plan: &Plan) -> Vec<Resilience> {
    plan.plugins.iter().map(|plugin| (plugin.reporting.resilience)(plan)).collect()
}

impl Bench {
    /// Removes the events of `loaded`, and runs the rest to learn what there is to judge.
    pub(super) fn prepare(
        loaded: &SweepPlan,
        seed: u64,
        remarks: &mut Remarks,
        runner: &TrialRunner<'_>,
    ) -> Result<Bench, SearchError> {
        let duration = loaded.plan.duration + EXTRA_DURATION;
        let mut document = Document::of(loaded, seed).without_events(&loaded.plan, duration);
        for adjustment in contributions(&loaded.plan).into_iter().flat_map(|all| all.adjustments) {
            document = document.with_overrides(&[adjustment.assignment])?;
            if !remarks.notes.iter().any(|note| note == adjustment.note) {
                remarks.notes.push(adjustment.note.into());
            }
        }
        let plan = Arc::new(document.load(&[])?);
        let setting = Setting::find(&plan, remarks, runner)?;
        if !setting.clients.is_empty() {
            let steps = contributions(&plan).into_iter().flat_map(|all| all.client_steps);
            let steps =
                Vec::from_iter(steps.map(|keys| TimedStep { after: SimDuration::ZERO, keys }));
            let at = SimTime(setting.fails_at.nanos() - CLIENT_STEPS_AHEAD.nanos());
            document = document.with_entries(&step_entries(&steps, at));
        }
        Bench::new(document, Arc::new(setting), runner)
    }

    /// Returns the bench of this scenario with `overrides`.
    pub(super) fn variant(
        &self,
        overrides: &[String],
        runner: &TrialRunner<'_>,
    ) -> Result<Bench, SearchError> {
        Bench::new(self.document.with_overrides(overrides)?, self.setting.clone(), runner)
    }

    /// Returns the case of this bench that has the same failures as `case` of `original`, or `None` if
    /// one of its parts does not exist here.
    pub(super) fn counterpart(&self, case: Case, original: &Bench) -> Option<Case> {
        let own = |index: usize| {
            let title = &original.failures[index].label.title;
            self.failures.iter().position(|failure| failure.label.title == *title)
        };
        Some(match case {
            Case::Alone { first } => Case::Alone { first: own(first)? },
            Case::AtOnce { first, second } => {
                Case::AtOnce { first: own(first)?, second: own(second)? }
            }
            Case::InTurn { first, second, second_at_ns } => {
                Case::InTurn { first: own(first)?, second: own(second)?, second_at_ns }
            }
        })
    }

    /// Returns the time by which the failure of the trial `alone` has been dealt with. A failure that has
    /// no visible effect needs the most time: it must first be noticed, and only then is it reacted to.
    pub(super) fn time_of_second_failure(&self, alone: &Trial) -> SimTime {
        next_minute(alone.last_change + self.setting.reaction_time * 2)
    }

    /// Returns the snapshot at the time `at` of the run with the failure `first`.
    pub(super) fn trunk(
        &self,
        first: usize,
        at: SimTime,
        runner: &TrialRunner<'_>,
    ) -> Result<Snapshots, SearchError> {
        let plan = Arc::new(self.document.load(&self.entries(Case::Alone { first }))?);
        take_snapshot(&plan, at, &self.healthy, runner)
    }

    /// Runs `case` without an operator, and returns its outcome.
    pub(super) fn try_unattended(
        &self,
        case: Case,
        runner: &TrialRunner<'_>,
    ) -> Result<Outcome, SearchError> {
        let since = self.start_of_last_failure(case);
        Ok(self.follow(&self.entries(case), since, Wait::Clients, &self.healthy, runner)?.outcome)
    }

    /// Runs `case` from `trunk`. If a service stays down, tries the procedures of an operator in turn.
    pub(super) fn try_with_operator(
        &self,
        case: Case,
        trunk: &Snapshots,
        runner: &TrialRunner<'_>,
    ) -> Result<Trial, SearchError> {
        let entries = self.entries(case);
        let since = self.start_of_last_failure(case);
        let Observation { outcome, ended, last_change, alternatives, procedures, .. } =
            self.follow(&entries, since, Wait::Clients, trunk, runner)?;
        let mut trial = Trial { case, outcome, entries, ended, last_change, alternatives };

        for procedure in procedures {
            let entries = [trial.entries.clone(), step_entries(&procedure.steps, ended)].concat();
            let helped = self.follow(&entries, since, Wait::Services, trunk, runner)?;
            if helped.outcome.services.contains(&Outage::Endless) {
                continue;
            }
            let outcome = &mut trial.outcome;
            outcome.verdict = Survival::NeedsOperator;
            outcome.operator = unique_in_order(procedure.actions.into_iter());
            outcome.has_bug |= helped.outcome.has_bug;
            let mut caveats = helped.outcome.caveats;
            if helped.has_cut_off_clients {
                caveats.push("Some clients are still cut off from the service.".into());
            }
            for caveat in caveats {
                if !outcome.caveats.contains(&caveat) {
                    outcome.caveats.push(format!("After the operator has acted: {caveat}"));
                }
            }
            return Ok(Trial { entries, ended: helped.ended, ..trial });
        }
        Ok(trial)
    }

    fn new(
        document: Document,
        setting: Arc<Setting>,
        runner: &TrialRunner<'_>,
    ) -> Result<Bench, SearchError> {
        let plan = Arc::new(document.load(&[])?);
        let maintenance =
            contributions(&plan).into_iter().flat_map(|all| all.maintenance).collect();
        let failures = failures(&plan, &setting.services, maintenance);
        let healthy = take_snapshot(&plan, setting.fails_at, &Snapshots::default(), runner)?;
        Ok(Bench { document, plan, setting, failures, healthy })
    }

    fn start_of_last_failure(&self, case: Case) -> SimTime {
        match case {
            Case::Alone { .. } | Case::AtOnce { .. } => self.setting.fails_at,
            Case::InTurn { second_at_ns, .. } => SimTime(second_at_ns),
        }
    }

    fn entries(&self, case: Case) -> Vec<AddedFault> {
        let entries =
            |index: usize, at| self.failures[index].entries(at, &self.document, &self.plan);
        let mut all = entries(case.first(), self.setting.fails_at);
        if let Some(second) = case.second() {
            all.extend(entries(second, self.start_of_last_failure(case)));
        }
        all
    }

    /// Runs the scenario with `entries` until it has settled. Only the outages from `since` on count.
    fn follow(
        &self,
        entries: &[AddedFault],
        since: SimTime,
        wait: Wait,
        trunk: &Snapshots,
        runner: &TrialRunner<'_>,
    ) -> Result<Observation, SearchError> {
        let setting = &self.setting;
        let plan = Arc::new(self.document.load(entries)?);
        let last_entry = SimTime(entries.iter().map(|entry| entry.at_ns).max().unwrap_or(0));
        let mut until = last_entry + setting.reaction_time;
        let mut previous = None;
        loop {
            let mut next = wanted_snapshot(&plan, until, runner);
            let options = stage(until, previous.as_ref().unwrap_or(trunk), &mut next);
            let mut seen = observe(&plan, setting, since, options, runner)?;
            seen.last_change = seen.last_change.max(last_entry);

            let mut deadline = until;
            if seen.outcome.verdict == Survival::StaysDown || until < seen.last_change + STAGE_MIN {
                deadline = deadline.max(last_entry + setting.patience);
            }
            let is_up = seen.outcome.services.iter().any(|&outage| outage != Outage::Endless);
            if wait == Wait::Clients && (seen.awaits_clients || setting.clients_fail_late && is_up)
            {
                deadline = deadline.max(last_entry + setting.client_patience);
            }
            if deadline == until {
                return Ok(seen);
            }
            // The stages grow, which bounds the work for a world that cannot be cloned.
            until = deadline.min(next_minute(until + STAGE_MIN.max(until.since(last_entry) / 4)));
            previous = Some(next);
        }
    }
}

/// What has to be back before a run ends early.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Wait {
    Services,
    /// The services and their clients.
    Clients,
}

impl Setting {
    /// Runs `plan`, which has no failures, until its services and clients are up.
    fn find(
        plan: &Arc<Plan>,
        remarks: &mut Remarks,
        runner: &TrialRunner<'_>,
    ) -> Result<Setting, SearchError> {
        let plugins = contributions(plan);
        let sum = |time: fn(&Resilience) -> SimDuration| {
            plugins.iter().map(time).fold(SimDuration::ZERO, |sum, time| sum + time).min(WAIT_MAX)
        };
        let reaction_time = sum(|plugin| plugin.reaction_time).max(STAGE_MIN);
        let client_delay = sum(|plugin| plugin.client_delay);
        let run_until = |until| {
            runner.run("", plan, RunOptions { until: Some(until), ..RunOptions::default() })
        };

        let boots = plan.groups.iter().map(|group| group.boot_takes.high);
        let booted = SimTime::ZERO + boots.fold(SimDuration::ZERO, SimDuration::max);
        let mut started = last_start(plan).max(booted);
        let mut result = run_until(started + reaction_time)?;
        if result.services.iter().any(|service| !service.is_built_in && service.served_by.is_none())
        {
            result = run_until(started + START_MAX)?;
        }
        let first_served = result.services.iter().filter_map(|service| service.first_served);
        let all_served = first_served.max().unwrap_or(SimTime::ZERO);
        started = started.max(all_served);
        let fails_at = next_minute(started + reaction_time);

        let healthy = run_until(fails_at)?;
        let services = services_to_judge(&healthy, remarks);
        if services.is_empty() {
            return Err(SearchError::NothingServes);
        }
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
        Ok(Setting {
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
        })
    }
}

/// Returns the services that are up in the run `healthy`. The cluster's own service counts only if it has
/// clients, or if the cluster runs nothing else.
fn services_to_judge(healthy: &RunResult, remarks: &mut Remarks) -> Vec<ClusteredService> {
    let mut judged = Vec::new();
    for service in &healthy.services {
        let has_others = healthy.services.iter().any(|other| {
            other.cluster == service.cluster && !other.is_built_in && other.served_by.is_some()
        });
        let has_clients = healthy.clients.iter().any(|kind| is_client_of(kind, service));
        if service.is_built_in && has_others && !has_clients {
            continue;
        }
        if service.served_by.is_some() {
            judged.push(service.clone());
        } else if !service.is_built_in {
            let name = &service.name;
            remarks
                .warnings
                .push(format!("`{name}` is not online even without a failure, and is left out."));
        }
    }
    judged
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
        let Some(service) = services.iter().position(|service| is_client_of(kind, service)) else {
            remarks.notes.push(format!("`{name}` uses none of these services, and is left out."));
            continue;
        };
        if kind.outages.iter().any(|outage| outage.is_open && outage.length() >= STAGE_MIN) {
            let warning =
                format!("`{name}` gets no answer even without a failure, and is left out.");
            remarks.warnings.push(warning);
            continue;
        }
        // A program that starts before its service has to wait for it.
        let since = services[service].first_served.expect("a judged service has served");
        if let Some(outage) = kind.longest_outage(since)
            && differ_materially(outage.length(), SimDuration::ZERO)
        {
            let length = duration(outage.length().as_secs_f64());
            remarks
                .warnings
                .push(format!("`{name}` waits {length} for an answer even without a failure."));
        }
        judged.push(JudgedKind { kind: kind.clone(), service });
    }
    judged
}

fn is_client_of(kind: &ClientKind, service: &ClusteredService) -> bool {
    kind.virtual_server.is_some_and(|name| service.virtual_servers.contains(&name))
}

/// Runs `plan` from `trunk` until `at`, and returns the snapshot of that time.
fn take_snapshot(
    plan: &Arc<Plan>,
    at: SimTime,
    trunk: &Snapshots,
    runner: &TrialRunner<'_>,
) -> Result<Snapshots, SearchError> {
    let mut snapshots = wanted_snapshot(plan, at, runner);
    // A branch must record what its trunk did, and every case is investigated.
    let investigation = Some(&mut Investigation::default());
    runner.run("", plan, RunOptions { investigation, ..stage(at, trunk, &mut snapshots) })?;
    Ok(snapshots)
}

/// Asks for a snapshot at the time `at`, if the memory allows that.
fn wanted_snapshot(plan: &Plan, at: SimTime, runner: &TrialRunner<'_>) -> Snapshots {
    Snapshots::at((runner.snapshots_max(plan) > 0).then_some(at), FAULTS_MAX)
}

/// Returns the options of a run that resumes from `trunk`, ends at `until` and fills `snapshots`.
fn stage<'a>(until: SimTime, trunk: &'a Snapshots, snapshots: &'a mut Snapshots) -> RunOptions<'a> {
    let mut options = RunOptions {
        until: Some(until),
        resumes_from: Some(trunk),
        snapshots: Some(snapshots),
        ..RunOptions::default()
    };
    // The questions are asked at the end, of histories that the snapshot includes.
    options.internal.has_traced_past = true;
    options
}
