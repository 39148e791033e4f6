//! The scenario on which the cases of a survival table are tried, and the running of one case.
//!
//! A case branches off a snapshot, and runs in stages. After each stage its outages tell whether it has
//! settled, and the next stage resumes from a snapshot of that moment. Most cases need one stage.

use super::failures::{PlannedFailure, failures, step_entries};
use super::observation::{Observation, observe};
use super::setting::{STAGE_MIN, Setting, slow_clients, wait_for_clients};
use super::{Remarks, next_minute};
use crate::run::RunOptions;
use crate::run::results::investigation::Investigation;
use crate::run::snapshots::Snapshots;
use crate::studies::results::search::AddedFault;
use crate::studies::results::survival::{Case, Outage, Outcome, Survival};
use crate::studies::runner::TrialRunner;
use crate::studies::search::baseline::{Document, SearchError};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, unique_in_order};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::{Assumption, Plan, Resilience, SweepPlan, TimedStep};

/// The time that is added to the scenario's duration, so that no run reaches its end.
const EXTRA_DURATION: SimDuration = SimDuration::from_days(4);
/// The time from the [`Resilience::client_steps`] to the first failure.
const CLIENT_STEPS_AHEAD: SimDuration = SimDuration::from_secs(1);
/// The number of faults that a case adds at most.
const FAULTS_MAX: u32 = 2;

/// A scenario without events of its own.
pub(super) struct Bench {
    /// The scenario without the [`Resilience::client_steps`], whose time differs between variants.
    quiet: Document,
    pub document: Document,
    pub plan: Arc<Plan>,
    pub setting: Setting,
    pub failures: Vec<PlannedFailure>,
    /// The snapshot of the run without failures at [`Setting::fails_at`].
    pub healthy: Snapshots,
    /// Sentences about the judged clients that have to wait even in that run.
    pub slow_clients: Vec<String>,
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
    pub alternatives: Vec<Assumption>,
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
            document = document.with_overrides(&adjustment.overrides())?;
            if !remarks.notes.iter().any(|note| note == &adjustment.label) {
                remarks.notes.push(adjustment.label.into());
            }
        }
        let plan = Arc::new(document.load(&[])?);
        let (setting, healthy) = Setting::find(&plan, remarks, runner)?;
        let bench = Bench::new(document, setting, &healthy, runner)?;
        remarks.warnings.extend_from_slice(&bench.slow_clients);
        Ok(bench)
    }

    /// Returns the bench of this scenario with `overrides`.
    pub(super) fn variant(
        &self,
        overrides: &[String],
        runner: &TrialRunner<'_>,
    ) -> Result<Bench, SearchError> {
        let document = self.quiet.with_overrides(overrides)?;
        let plan = Arc::new(document.load(&[])?);
        let (fails_at, healthy) = wait_for_clients(&plan, self.setting.fails_at, runner)?;
        Bench::new(document, Setting { fails_at, ..self.setting.clone() }, &healthy, runner)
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
                let pause = SimTime(second_at_ns).since(original.setting.fails_at);
                let second_at_ns = (self.setting.fails_at + pause).nanos();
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
            // The run has not waited for the clients, but the row's scenario must show them come back.
            let setting = &self.setting;
            let rest = if setting.clients.is_empty() {
                SimDuration::ZERO
            } else {
                setting.client_patience
            };
            return Ok(Trial { entries, ended: helped.ended + rest, ..trial });
        }
        Ok(trial)
    }

    /// Creates the bench of the scenario `quiet`, whose run until the first failure has the result `start`.
    fn new(
        quiet: Document,
        setting: Setting,
        start: &RunResult,
        runner: &TrialRunner<'_>,
    ) -> Result<Bench, SearchError> {
        let mut client_steps = Vec::new();
        let mut maintenance = Vec::new();
        for plugin in contributions(&quiet.load(&[])?) {
            maintenance.extend(plugin.maintenance);
            for keys in plugin.client_steps.into_iter().filter(|_| !setting.clients.is_empty()) {
                client_steps.push(TimedStep { after: SimDuration::ZERO, keys });
            }
        }
        let steps_at = SimTime(setting.fails_at.nanos() - CLIENT_STEPS_AHEAD.nanos());
        let document = quiet.with_entries(&step_entries(&client_steps, steps_at));
        let plan = Arc::new(document.load(&[])?);
        let failures = failures(&plan, &setting.services, maintenance);
        let healthy = take_snapshot(&plan, setting.fails_at, &Snapshots::default(), runner)?;
        let slow_clients = slow_clients(start, &setting);
        Ok(Bench { quiet, document, plan, setting, failures, healthy, slow_clients })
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
