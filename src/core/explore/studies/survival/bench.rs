//! One variation of the scenario, ready for the cases of a survival table, and the running of one case.
//!
//! A case branches off a snapshot, and runs in stages. After each stage its outages tell whether it has
//! settled, and the next stage resumes from a snapshot of that moment. So do new connections and the
//! operator.

use super::expiry::{Expiry, Impediments, LongRun};
use super::exposure::{Absences, clients};
use super::failures::{PlannedFailure, failures, length_of, step_edits};
use super::harm::{Reference, repetition, with_lookups};
use super::leases::{Renewal, renew};
use super::observation::{HOSTS_DOWN, Observation, observe};
use super::replication;
use super::setting::{
    STAGE_MIN, START_MAX, Setting, TIMER_MAX, next_minute, same_service, slow_clients,
};
use super::start::contributions;
use crate::run::RunOptions;
use crate::run::results::investigation::Investigation;
use crate::run::snapshots::Snapshots;
use crate::studies::comparison::{MATERIAL_DIFFERENCE, Outage};
use crate::studies::results::survival::{
    Case, ColumnKind, Failure, Outcome, Return, RowCaveat, Survival,
};
use crate::studies::runner::{TrialError, TrialRunner, lock};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime, SortedMap, hash_bytes, unique_in_order};
use winstorm_language::document::write_value;
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::CaveatKind;
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::{
    Additions, Alternative, Assumption, AssumptionKind, Edit, InvalidEdit, Plan, Procedure,
    ReplicatingServer, Resilience, ServiceRole, Variation, describe_hosts, path_of,
};
use winstorm_sim::{HostId, World};

/// The time by which the name caches are prepared before a failure. It suffices for a lookup.
const CACHES_AHEAD: SimDuration = SimDuration::from_secs(2);
/// The number of times that a host asks again for a name before that counts as lost.
const REPETITIONS_MAX: usize = 3;
/// The numbers of faults and steps that a case can add to a snapshot. One with more starts at time zero.
const FAULTS_MAX: u32 = 3;
const STEPS_MAX: u32 = 256;
/// The number of faults on the way to a state of an estimate. Each spare one slows every event down a little.
const ESTIMATE_FAULTS_MAX: u32 = 12;

/// A scenario without events of its own.
pub(super) struct Bench {
    /// The edits that lead from the quiet plan to `plan`.
    edits: Vec<Edit>,
    pub plan: Arc<Plan>,
    /// Makes the plans of all runs, so that each can resume from a snapshot of another.
    pub additions: Additions,
    pub setting: Setting,
    pub failures: Vec<PlannedFailure>,
    /// The run without failures at [`Setting::fails_at`].
    pub healthy: Arc<Trunk>,
    /// Sentences about the judged clients that have to wait even in that run.
    pub slow_clients: Vec<String>,
    pub reference: Option<Reference>,
    client_steps: ClientSteps,
    /// The new leases without a failure, if hosts need any.
    usual_renewal: Option<Renewal>,
    /// The replication without a failure, if it is judged.
    usual_servers: Vec<ReplicatingServer>,
    /// For each kind of client, the wait for a new connection without a failure.
    usual_waits: Vec<Outage>,
    /// The latest runs with a first failure, by that failure and the time of the second.
    trunks: Mutex<Vec<((usize, SimTime), Arc<Trunk>)>>,
    /// The run past all expiry without a failure, or why there is none. It is made when a case needs it.
    long_run: Mutex<Option<Arc<Result<LongRun, String>>>>,
}

/// The keys of the steps that all plugins have contributed for the clients; see [`Resilience`].
#[derive(Default)]
struct ClientSteps {
    cache_flushes: Vec<String>,
    cache_fills: Vec<String>,
    reconnections: Vec<String>,
}

/// A run at the moment of a failure.
pub(super) struct Trunk {
    pub snapshot: Snapshots,
    /// The edits that make every group start where it is now.
    pub pins: Vec<Edit>,
    /// The node that runs each judged service.
    servers: Vec<Option<HostId>>,
    /// A digest for each idle node. Nodes with equal digests are interchangeable.
    pub roles: SortedMap<HostId, u64>,
    impediments: Impediments,
}

/// A case that has been run.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Trial {
    pub outcome: Outcome,
    /// The edits of the quiet plan that show the outcome, including the steps of a successful operator.
    pub edits: Vec<Edit>,
    /// The end of the run with those edits.
    pub ended_ns: u64,
    /// The time from the first failure to [`Observation::last_change`].
    pub settles_in_ns: u64,
    /// Whether some service has run on two nodes at once.
    is_split: bool,
    /// Whether `edits` are those of the run past all expiry.
    pub is_long: bool,
    /// Whether other nodes than those of the case have failed; see [`Bench::with_roles_of`].
    pub is_swapped: bool,
    /// The assumptions that the run has consulted.
    #[serde(skip)]
    pub assumptions: Vec<Assumption>,
    /// The renewals that are prevented, if more could be lost by expiry than the outcome shows.
    #[serde(skip)]
    pub impediments: Option<Impediments>,
}

/// A run that is to be followed until it has settled.
pub(super) struct Leg<'a> {
    pub edits: &'a [Edit],
    /// The time from which outages count.
    pub since: SimTime,
    /// The time of the last fault or step.
    pub last_entry: SimTime,
    pub wait: Wait,
}

/// What has to be back before a run ends early.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Wait {
    Services,
    /// The services, and the programs that are out.
    Clients,
    NewConnections,
    Everything,
}

impl Bench {
    /// Runs `quiet` with `edits` until the first failure, which is put off while something is not up yet.
    pub(super) fn new(
        quiet: &Plan,
        edits: &[Edit],
        mut setting: Setting,
        runner: &TrialRunner<'_>,
    ) -> Result<Bench, TrialError> {
        let varied = quiet.varied(edits)?;
        let plugins = contributions(&varied);
        setting.allow_for(&plugins);
        let client_steps = ClientSteps::of(plugins);
        let latest = setting.fails_at + START_MAX;
        let (steps, plan, healthy, result) = loop {
            let steps = client_steps.before_failure(setting.fails_at);
            let plan = Arc::new(varied.varied(&steps)?);
            let (trunk, result) =
                Trunk::of(&plan, setting.fails_at, &Snapshots::default(), &setting, runner)?;
            let Some(name) = setting.not_up_in(&result) else { break (steps, plan, trunk, result) };
            if setting.fails_at >= latest {
                return Err(
                    InvalidEdit(format!("`{name}` is then out even without a failure")).into()
                );
            }
            setting.fails_at += setting.patience;
        };

        let watched_until = setting.fails_at + setting.watch.unwrap_or_default();
        let reference = setting.watch.map(|_| Reference::run(&plan, watched_until, runner));
        let mut bench = Bench {
            edits: [edits, &steps].concat(),
            failures: failures(&plan, &setting.services),
            healthy: Arc::new(healthy),
            slow_clients: slow_clients(&result, &setting),
            reference: reference.transpose()?,
            client_steps,
            usual_renewal: None,
            usual_servers: replication::at(watched_until, &plan, setting.replication, runner)?,
            usual_waits: Vec::new(),
            trunks: Mutex::default(),
            long_run: Mutex::default(),
            additions: Additions::to(plan.clone()),
            plan,
            setting,
        };
        if bench.reconnects() {
            let (_, seen) =
                bench.reconnect(&[], bench.setting.fails_at, &bench.healthy.snapshot, runner)?;
            bench.usual_waits = bench.client_outages(&seen.outcome);
        }
        if bench.lease_column().is_some() {
            let (at, snapshot) = (bench.setting.fails_at, &bench.healthy.snapshot);
            bench.usual_renewal = Some(renew(&bench, &[], at, snapshot, None, runner)?);
        }
        Ok(bench)
    }

    /// Returns the assumption that the programs have just looked up their server at the first failure.
    pub(super) fn cached_names(&self) -> Assumption {
        let edits = self.cache_flushes(self.setting.fails_at);
        let variation = Variation::new("the clients have no cached name", edits);
        Assumption {
            kind: AssumptionKind::Chance,
            subject: "the age of the cached names".into(),
            settled_by: None,
            alternatives: vec![Alternative { variation, host: None, is_routine: true }],
        }
    }

    pub(super) fn labels(&self) -> Vec<Failure> {
        self.failures.iter().map(|failure| failure.label.clone()).collect()
    }

    /// Returns the steps that empty the name caches at the time `at`.
    pub(super) fn cache_flushes(&self, at: SimTime) -> Vec<Edit> {
        self.client_steps.cache_flushes.iter().map(|keys| Edit::step(at, keys)).collect()
    }

    /// Returns the steps that make the programs connect anew at the time `at`, with empty caches.
    pub(super) fn reconnections(&self, at: SimTime) -> Vec<Edit> {
        let ClientSteps { cache_flushes, reconnections, .. } = &self.client_steps;
        cache_flushes.iter().chain(reconnections).map(|keys| Edit::step(at, keys)).collect()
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

    /// Returns `case` with the roles that its nodes have in `original`: if a service has moved from one node
    /// to another, the failures of those two change places.
    pub(super) fn with_roles_of(&self, original: &Bench, mut case: Case) -> Case {
        let servers = original.healthy.servers.iter().zip(&self.healthy.servers);
        let Some((old, new)) =
            servers.filter_map(|(old, new)| old.zip(*new)).find(|(old, new)| old != new)
        else {
            return case;
        };
        let failures = match &mut case {
            Case::Alone { first } => vec![first],
            Case::AtOnce { first, second } | Case::InTurn { first, second, .. } => {
                vec![first, second]
            }
        };
        for index in failures {
            let label = &self.failures[*index].label;
            let alike = |node| {
                (0..self.failures.len()).filter(move |&other| {
                    let other = &self.failures[other];
                    other.is_of(node)
                        && (&other.label.kind, other.label.is_patching)
                            == (&label.kind, label.is_patching)
                })
            };
            let mut twins =
                alike(old).zip(alike(new)).flat_map(|(old, new)| [(old, new), (new, old)]);
            *index = twins.find(|&(own, _)| own == *index).map_or(*index, |(_, twin)| twin);
        }
        case
    }

    /// Returns the time by which the failure of the trial `alone` has been dealt with. A failure that has
    /// no visible effect needs the most time: it must first be noticed, and only then is it reacted to.
    pub(super) fn time_of_second_failure(&self, alone: &Trial) -> SimTime {
        let last_change = self.setting.fails_at + SimDuration(alone.settles_in_ns);
        next_minute(last_change + self.setting.reaction_time * 2)
    }

    /// Returns the run with the failure `first` at the time `at`. The latest one of each thread is kept.
    pub(super) fn trunk(
        &self,
        first: usize,
        at: SimTime,
        runner: &TrialRunner<'_>,
    ) -> Result<Arc<Trunk>, TrialError> {
        if let Some((_, trunk)) = lock(&self.trunks).iter().find(|(key, _)| *key == (first, at)) {
            return Ok(trunk.clone());
        }
        let plan = self.additions.plan(&self.edits_before(first, at))?;
        let (trunk, _) = Trunk::of(&plan, at, &self.healthy.snapshot, &self.setting, runner)?;
        let trunk = Arc::new(trunk);
        let mut trunks = lock(&self.trunks);
        trunks.insert(0, ((first, at), trunk.clone()));
        trunks.truncate(runner.threads());
        Ok(trunk)
    }

    /// Returns the edits of the failure `first`, and those that prepare for a further one at the time `at`.
    fn edits_before(&self, first: usize, at: SimTime) -> Vec<Edit> {
        let mut edits = self.failures[first].edits(self.setting.fails_at);
        if at > self.setting.fails_at && !self.setting.clients.is_empty() {
            edits.extend(self.client_steps.before_failure(at));
        }
        edits
    }

    /// Returns the time of the last failure of `case`.
    fn second_at(&self, case: Case) -> SimTime {
        match case {
            Case::InTurn { second_at_ns, .. } => SimTime(second_at_ns),
            Case::Alone { .. } | Case::AtOnce { .. } => self.setting.fails_at,
        }
    }

    /// Runs `case` until every record, lease and cache entry from before it has expired.
    pub(super) fn try_expiry(
        &self,
        case: Case,
        is_exhaustive: bool,
        runner: &TrialRunner<'_>,
    ) -> Result<Expiry, TrialError> {
        let mut known = lock(&self.long_run);
        let long_run = match &*known {
            Some(long_run) => long_run.clone(),
            None => known.insert(Arc::new(LongRun::new(self, is_exhaustive, runner)?)).clone(),
        };
        drop(known);
        match &*long_run {
            Ok(long_run) => {
                let delay = self.setting.replication_left;
                let mut edits = self.failures[case.first()].edits(self.setting.fails_at + delay);
                if let Some(second) = case.second() {
                    edits.extend(self.failures[second].edits(self.second_at(case) + delay));
                }
                long_run.with(&edits, &self.setting, runner)
            }
            Err(reason) => Ok(Expiry::NotWatched(reason.clone())),
        }
    }

    /// Enters the `expiry` of `case` in its `trial`.
    pub(super) fn enter_expiry(&self, case: Case, expiry: &Expiry, trial: &mut Trial) {
        let before = trial.outcome.verdict;
        expiry.enter(trial, &self.edits, &self.setting);
        if trial.outcome.verdict > before {
            trial.outcome.is_outside =
                case.second().is_none() && self.failures[case.first()].is_foreign;
        }
    }

    /// Returns whether expiry could add to what the row of `case` says with `outcome`. Of the many pairs,
    /// only those are followed that would pass as survived, and a patched node is back long before.
    fn awaits_expiry(&self, case: Case, outcome: &Outcome) -> bool {
        let mut columns = self.setting.columns.iter().zip(&outcome.outages);
        let has_lasting_harm = columns.any(|(column, &outage)| {
            outage == Outage::Endless
                && !matches!(column.kind, ColumnKind::Replication | ColumnKind::NewLeases)
        });
        !self.failures[case.first()].label.is_patching
            && (outcome.verdict <= Survival::SplitBrain
                || case.second().is_none() && !has_lasting_harm)
    }

    /// Runs `case` until it has settled. Then the programs make new connections, hosts ask for new leases,
    /// and an operator acts if a service stays down.
    pub(super) fn try_case(
        &self,
        case: Case,
        runner: &TrialRunner<'_>,
    ) -> Result<Trial, TrialError> {
        let fails_at = self.setting.fails_at;
        let (since, trunk) = match case {
            Case::Alone { .. } | Case::AtOnce { .. } => (fails_at, self.healthy.clone()),
            Case::InTurn { first, second_at_ns, .. } => {
                (SimTime(second_at_ns), self.trunk(first, SimTime(second_at_ns), runner)?)
            }
        };
        let first = &self.failures[case.first()];
        let mut edits = self.edits_before(case.first(), since);
        edits.extend(
            case.second().into_iter().flat_map(|second| self.failures[second].edits(since)),
        );
        let last_entry = since.max(fails_at + first.takes);
        let leg = Leg { edits: &edits, since, last_entry, wait: Wait::Everything };
        let (mut seen, mut settled) = self.follow(&leg, &trunk.snapshot, runner)?;
        // A host may never ask again for a name that it has missed by chance, so it is made to.
        for _ in 0..REPETITIONS_MAX {
            let steps = repetition(&seen.lost_names, seen.ended, &self.plan);
            let Some(steps) = steps.filter(|_| seen.outcome.verdict == Survival::NamesAreLost)
            else {
                break;
            };
            edits.extend(self.cache_flushes(seen.ended).into_iter().chain(steps));
            let leg = Leg { edits: &edits, since, last_entry: seen.ended, wait: Wait::Everything };
            let (again, snapshot) = self.follow(&leg, &settled, runner)?;
            (seen, settled) = (Observation { last_change: seen.last_change, ..again }, snapshot);
        }

        let mut trial = Trial {
            is_split: seen.has_split(),
            is_long: false,
            is_swapped: false,
            outcome: seen.outcome,
            edits: edits.clone(),
            ended_ns: seen.ended.nanos(),
            settles_in_ns: seen.last_change.since(fails_at).nanos(),
            assumptions: seen.assumptions,
            impediments: None,
        };
        replication::enter(&seen.servers, &self.usual_servers, &self.setting, &mut trial.outcome);
        if self.reconnects() {
            self.try_new_connections(&mut trial, seen.can_connect, &settled, runner)?;
        }
        if let Some(usual) = &self.usual_renewal {
            let renewal = renew(self, &edits, seen.ended, &settled, Some(usual), runner)?;
            self.enter_renewal(renewal, usual, &mut trial);
        }
        let has_nodes = trial.outcome.reason.as_ref().is_some_and(|own| own.code != HOSTS_DOWN);
        if trial.outcome.verdict == Survival::StaysDown && has_nodes && seen.procedures.is_empty() {
            let clause = "no operator can help: clients reach no node that could run the service";
            trial.outcome.losses.push(clause.into());
        }
        // Nothing is forced for planned work. The clients wait for the node instead.
        let is_planned = first.label.is_patching && case.second().is_none();
        for procedure in seen.procedures {
            if trial.outcome.verdict == Survival::StaysDown && !is_planned {
                self.try_procedure(case, &mut trial, procedure, since, &settled, runner)?;
            }
        }
        seen.unseen.enter(&mut trial.outcome, &self.setting);
        if seen.has_any_split {
            trial.outcome.verdict = trial.outcome.verdict.max(Survival::SplitBrain);
        }
        let mut impediments = seen.impediments;
        impediments.allow_for(&seen.services, &self.healthy.servers, self);
        if impediments.exceeds(&self.healthy.impediments)
            && self.awaits_expiry(case, &trial.outcome)
        {
            trial.impediments = Some(impediments);
        }
        let mut down = seen.services.iter().filter(|service| service.served_by.is_none());
        trial.outcome.is_outside = case.second().is_none()
            && first.is_foreign
            && !matches!(
                trial.outcome.verdict,
                Survival::Survives | Survival::SplitBrain | Survival::NeedsOperator
            )
            && down.all(|service| service.has_stranded_clients);
        trial.edits = [&self.edits[..], &trial.edits].concat();
        Ok(trial)
    }

    /// Repeats the `trial` of `case` once for each of its parts, which then returns at the end.
    pub(super) fn try_returns(
        &self,
        case: Case,
        trial: &Trial,
        runner: &TrialRunner<'_>,
    ) -> Result<Vec<Return>, TrialError> {
        let fails_at = self.setting.fails_at;
        let second_at = self.second_at(case);
        let clients = clients(&self.plan, &self.setting);
        let since = SimTime(trial.ended_ns);
        let mut returns = Vec::new();
        for (index, at) in
            [(case.first(), fails_at)].into_iter().chain(case.second().zip(Some(second_at)))
        {
            let failure = &self.failures[index];
            // A loss by expiry comes long after any repair, and its run has other workloads.
            if failure.part.is_none() || trial.is_long {
                continue;
            }
            let mut edits = trial.edits[self.edits.len()..].to_vec();
            for (lasting, ending) in
                failure.edits(at).into_iter().zip(failure.edits_until(at, since))
            {
                *edits
                    .iter_mut()
                    .find(|edit| **edit == lasting)
                    .expect("the trial has the failure") = ending;
            }
            // A failback is as bad for a name that was just cached as a failover is.
            if trial.outcome.verdict <= Survival::SplitBrain && !self.setting.clients.is_empty() {
                edits.extend(self.client_steps.before_failure(since));
            }
            let leg = Leg {
                edits: &edits,
                since,
                last_entry: since + self.setting.boot_time,
                wait: Wait::Clients,
            };
            let (mut seen, settled) = self.follow(&leg, &self.healthy.snapshot, runner)?;
            if !seen.memory.retries_in.is_zero() {
                let last_entry = seen.ended + seen.memory.retries_in.min(TIMER_MAX);
                (seen, _) = self.follow(&Leg { last_entry, ..leg }, &settled, runner)?;
            }

            let absences = Absences::of(&clients, &seen, &self.setting);
            let all = seen.services.iter().flat_map(|service| &service.lost_data_caveats);
            let is_new =
                |&text: &&String| trial.outcome.caveats.iter().all(|own| own.text != *text);
            returns.push(Return {
                caveats: unique_in_order(all.filter(is_new).cloned()),
                part: failure.label.title.clone(),
                is_patching: failure.label.is_patching,
                were_out: absences.is_any_out_before(since),
                outage: absences.longest_since(since),
                is_split: seen.has_split() && !trial.is_split,
            });
        }
        Ok(returns)
    }

    fn lease_column(&self) -> Option<usize> {
        self.setting.columns_of(ColumnKind::NewLeases).next()
    }

    /// Fills the column of new leases. If that decides the verdict, the row's scenario shows the `renewal`.
    fn enter_renewal(&self, renewal: Renewal, usual: &Renewal, trial: &mut Trial) {
        let column = self.lease_column().expect("leases have been renewed");
        let outcome = &mut trial.outcome;
        let harmed = renewal.harmed(usual);
        if harmed.is_empty() {
            outcome.outages[column] = Outage::None;
            return;
        }
        outcome.outages[column] = Outage::Endless;
        let hosts = describe_hosts(&self.plan, &harmed);
        outcome.losses.push(format!("{hosts}: no new lease that works"));
        let verdict = Survival::of(&outcome.outages, &self.setting.columns);
        if verdict > outcome.verdict {
            outcome.verdict = verdict;
            trial.edits = renewal.edits;
            trial.ended_ns = renewal.ended.nanos();
        }
    }

    fn reconnects(&self) -> bool {
        self.setting.columns_of(ColumnKind::NewConnections).next().is_some()
    }

    fn client_outages(&self, outcome: &Outcome) -> Vec<Outage> {
        let columns = self.setting.columns_of(ColumnKind::OpenConnections);
        columns.map(|column| outcome.outages[column]).collect()
    }

    /// Lets the programs connect anew at the time `at` of the run with `edits`. Also returns all its edits.
    fn reconnect(
        &self,
        edits: &[Edit],
        at: SimTime,
        trunk: &Snapshots,
        runner: &TrialRunner<'_>,
    ) -> Result<(Vec<Edit>, Observation), TrialError> {
        let mut edits = edits.to_vec();
        edits.extend(self.reconnections(at));
        let leg = Leg { edits: &edits, since: at, last_entry: at, wait: Wait::NewConnections };
        let (seen, _) = self.follow(&leg, trunk, runner)?;
        Ok((edits, seen))
    }

    /// Fills the columns of new connections. Unless a client `can_connect`, they fare as the open ones.
    fn try_new_connections(
        &self,
        trial: &mut Trial,
        can_connect: bool,
        settled: &Snapshots,
        runner: &TrialRunner<'_>,
    ) -> Result<(), TrialError> {
        let attempt = can_connect
            .then(|| self.reconnect(&trial.edits, SimTime(trial.ended_ns), settled, runner));
        let attempt = attempt.transpose()?;
        let outcome = &mut trial.outcome;
        let waits =
            self.client_outages(attempt.as_ref().map_or(outcome, |(_, seen)| &seen.outcome));
        for (index, column) in self.setting.columns_of(ColumnKind::NewConnections).enumerate() {
            let wait = waits[index];
            let is_usual = wait.length().is_some() && !wait.exceeds(self.usual_waits[index]);
            outcome.outages[column] = if is_usual { Outage::None } else { wait };
        }
        outcome.verdict = Survival::of(&outcome.outages, &self.setting.columns);
        if let Some((edits, seen)) =
            attempt.filter(|_| outcome.verdict == Survival::NewConnectionsFail)
        {
            outcome.reason = seen.outcome.reason;
            trial.edits = edits;
            trial.ended_ns = seen.ended.nanos();
        }
        Ok(())
    }

    /// Lets an operator follow `procedure` at the end of the `trial` of `case`, and keeps what helps.
    fn try_procedure(
        &self,
        case: Case,
        trial: &mut Trial,
        procedure: Procedure,
        since: SimTime,
        settled: &Snapshots,
        runner: &TrialRunner<'_>,
    ) -> Result<(), TrialError> {
        let start = SimTime(trial.ended_ns);
        let mut edits = trial.edits.clone();
        // Clients can take a whole TTL, which would make the many pairs slow.
        let column = self.setting.columns_of(ColumnKind::AfterOperator).next();
        let column = column.filter(|_| case.second().is_none());
        // With the worst luck, they have looked up the old address just before it changes.
        edits.extend(column.iter().flat_map(|_| self.client_steps.refills(start)));
        edits.extend(step_edits(&procedure.steps, start));
        let wait = if column.is_some() { Wait::Clients } else { Wait::Services };
        let last_entry = start + length_of(&procedure.steps);
        let leg = Leg { edits: &edits, since, last_entry, wait };
        let (helped, snapshot) = self.follow(&leg, settled, runner)?;
        if helped.outcome.verdict == Survival::StaysDown {
            return Ok(());
        }

        trial.is_split |= helped.has_split();
        let outcome = &mut trial.outcome;
        if let Some(column) = column {
            let all = clients(&self.plan, &self.setting);
            let longest = Absences::of(&all, &helped, &self.setting).longest_since(start);
            outcome.outages[column] = longest;
            let mut stays_out = longest == Outage::Endless;
            // A program that has kept its connection has not needed a name yet.
            if helped.can_connect && !stays_out && self.reconnects() {
                let (_, new) = self.reconnect(&edits, helped.ended, &snapshot, runner)?;
                stays_out = new.outcome.verdict == Survival::ClientsStayOut;
            }
            if helped.can_connect && stays_out {
                outcome.losses.push(self.lasting_loss(&self.failures[case.first()]));
            }
        }
        outcome.verdict = Survival::NeedsOperator;
        outcome.operator = unique_in_order(procedure.actions.into_iter().map(String::from));
        outcome.lost_data_ns = helped.outcome.lost_data_ns;
        outcome.has_bug |= helped.outcome.has_bug;
        outcome.has_lost_changes |= helped.outcome.has_lost_changes;
        let mut caveats = helped.outcome.caveats;
        if helped.has_cut_off_clients {
            let text = "Some clients are still cut off from the service.".into();
            caveats.push(RowCaveat { kind: CaveatKind::WorseFigure, text });
        }
        caveats.retain(|caveat| !outcome.caveats.contains(caveat));
        for RowCaveat { kind, text } in caveats {
            let text = format!("After the operator has acted: {text}");
            outcome.caveats.push(RowCaveat { kind, text });
        }
        // The row's scenario must show the clients come back, even if this run has not waited for them.
        let has_waited = wait == Wait::Clients || self.setting.clients.is_empty();
        let rest = if has_waited { SimDuration::ZERO } else { self.setting.client_patience };
        trial.ended_ns = (helped.ended + rest).nanos();
        trial.edits = edits;
        Ok(())
    }

    /// Returns the clause for programs that no operator brings back after `failure`. It may have taken their
    /// only DNS server with it.
    fn lasting_loss(&self, failure: &PlannedFailure) -> String {
        let is_lost = |own: &&PlannedFailure| failure.hosts.iter().any(|&host| own.is_of(host));
        let lost = self.failures.iter().filter(|own| own.is_foreign).filter(is_lost);
        let role = |own: &Failure| Some(format!("{} ({})", own.name, own.role.as_ref()?));
        let servers = abbreviate_list(lost.filter_map(|own| role(&own.label)));
        let without = if servers.is_empty() { "" } else { " without " };
        format!("even after the operator, new programs cannot connect{without}{servers}")
    }

    /// Runs `leg` from `trunk` until it has settled. Also returns the snapshot of its end.
    pub(super) fn follow(
        &self,
        &Leg { edits, since, last_entry, wait }: &Leg<'_>,
        trunk: &Snapshots,
        runner: &TrialRunner<'_>,
    ) -> Result<(Observation, Snapshots), TrialError> {
        let setting = &self.setting;
        let plan = self.additions.plan(edits)?;
        let run_stage = |until, trunk: &Snapshots| {
            let (mut seen, next) = self.run_stage(&plan, wait, since, until, trunk, runner)?;
            seen.last_change = seen.last_change.max(last_entry);
            Ok::<_, TrialError>((seen, next))
        };
        let reacted = last_entry + setting.reaction_time;
        let until = match wait {
            Wait::Services | Wait::Clients => reacted,
            Wait::NewConnections => last_entry + MATERIAL_DIFFERENCE,
            Wait::Everything => reacted.max(setting.fails_at + setting.watch.unwrap_or_default()),
        };
        let (mut seen, mut snapshot) = run_stage(until, trunk)?;

        // A service that is down mostly stays down, which one long stage can show.
        let deadline_of = |seen: &Observation| self.deadline(seen, last_entry, wait);
        let is_down = |seen: &Observation| seen.outcome.verdict == Survival::StaysDown;
        if is_down(&seen) && wait != Wait::NewConnections && deadline_of(&seen) > until {
            let (late, end) = run_stage(deadline_of(&seen), &snapshot)?;
            if is_down(&late)
                && late.last_change == seen.last_change
                && deadline_of(&late) == late.ended
            {
                return Ok((late, end));
            }
        }
        while seen.ended < deadline_of(&seen) {
            // The stages grow, which bounds the work for a world that cannot be cloned.
            let length = STAGE_MIN.max(seen.ended.since(last_entry) / 4);
            (seen, snapshot) =
                run_stage(deadline_of(&seen).min(next_minute(seen.ended + length)), &snapshot)?;
        }
        Ok((seen, snapshot))
    }

    /// Returns the time until which a run must go on, unless it settles before. That is the end of the stage
    /// that was `seen`, if it has settled.
    fn deadline(&self, seen: &Observation, last_entry: SimTime, wait: Wait) -> SimTime {
        let setting = &self.setting;
        let is_unsettled = match wait {
            Wait::NewConnections => seen.awaits_clients,
            _ => {
                seen.outcome.verdict == Survival::StaysDown
                    || seen.ended < seen.last_change + STAGE_MIN
            }
        };
        let may_fail_late = setting.clients_fail_late && seen.can_connect;
        let awaits_clients = match wait {
            Wait::Everything => seen.awaits_clients || may_fail_late,
            Wait::Clients => seen.awaits_clients,
            Wait::Services | Wait::NewConnections => false,
        };
        let patience = match (awaits_clients, is_unsettled) {
            (true, _) => setting.client_patience,
            (false, true) => setting.patience,
            (false, false) => SimDuration::ZERO,
        };
        seen.ended.max(last_entry + patience)
    }

    /// Runs `plan` from `trunk` to the time `until`. Also returns the snapshot of that moment.
    pub(super) fn run_stage(
        &self,
        plan: &Arc<Plan>,
        wait: Wait,
        since: SimTime,
        until: SimTime,
        trunk: &Snapshots,
        runner: &TrialRunner<'_>,
    ) -> Result<(Observation, Snapshots), TrialError> {
        let mut next = wanted_snapshot(until, &self.setting);
        let options = stage(until, trunk, &mut next, &self.setting);
        Ok((observe(plan, self, wait, since, options, runner)?, next))
    }
}

impl ClientSteps {
    fn of(plugins: Vec<Resilience>) -> ClientSteps {
        let mut steps = ClientSteps::default();
        for plugin in plugins {
            steps.cache_flushes.extend(plugin.cache_flushes);
            steps.cache_fills.extend(plugin.cache_fills);
            steps.reconnections.extend(plugin.reconnections);
        }
        steps
    }

    /// Returns the edits that prepare the name caches for a failure at the time `at`.
    fn before_failure(&self, at: SimTime) -> Vec<Edit> {
        self.refills(SimTime(at.nanos() - CACHES_AHEAD.nanos()))
    }

    /// Returns the edits that empty the name caches at the time `at`, and fill them again.
    fn refills(&self, at: SimTime) -> Vec<Edit> {
        let steps = self.cache_flushes.iter().chain(&self.cache_fills);
        steps.map(|keys| Edit::step(at, keys)).collect()
    }
}

impl Trunk {
    /// Runs `plan` from `earlier` until `at`. Also returns the result of that run.
    fn of(
        plan: &Arc<Plan>,
        at: SimTime,
        earlier: &Snapshots,
        setting: &Setting,
        runner: &TrialRunner<'_>,
    ) -> Result<(Trunk, RunResult), TrialError> {
        let mut snapshot = wanted_snapshot(at, setting);
        let mut pins = Vec::new();
        let mut roles = SortedMap::new();
        let mut impediments = Impediments::default();
        let mut at_end = |world: &World| {
            impediments = Impediments::find(&setting.lifetimes, world, at);
            for find in contributions(plan).into_iter().filter_map(|plugin| plugin.placement) {
                let placement = find(plan, world);
                pins.extend(placement.edits);
                for (host, digest) in placement.idle {
                    roles.extend(role_of(host, digest, plan, setting).map(|role| (host, role)));
                }
            }
        };
        // A branch must record what its trunk did, and every case is investigated.
        let investigation = Some(&mut Investigation::default());
        let options = RunOptions {
            investigation,
            at_end: Some(&mut at_end),
            ..stage(at, earlier, &mut snapshot, setting)
        };
        let result = runner.run("", plan, options)?;
        let servers =
            setting.services.iter().map(|own| same_service(own, &result)?.served_by).collect();
        Ok((Trunk { snapshot, pins, servers, roles, impediments }, result))
    }
}

/// Completes a plugin's `digest` of an idle node with its keys and its place. Returns `None` if anything
/// outside the cluster could tell it from its peers.
fn role_of(host: HostId, digest: u64, plan: &Plan, setting: &Setting) -> Option<u64> {
    let is_special = setting.watch.is_some()
        || setting.clients.iter().any(|judged| judged.service.is_none())
        || plan.faults.iter().any(|fault| !fault.is_event())
        || plan.hosts[host.index()].has_server
        || plan.has_role(host, ServiceRole::Resolver)
        || plan.workloads.iter().any(|entry| entry.workload.hosts.contains(&host));
    if is_special {
        return None;
    }
    let entry = path_of(&[ScenarioKeys::HOST, plan.name_of(host)].map(String::from));
    let keys = write_value(plan.source.get(&entry)?);
    let domains =
        Vec::from_iter(plan.failure_domains.iter().map(|domain| domain.hosts.contains(&host)));
    let subnet = plan.hosts[host.index()].subnet;
    Some(hash_bytes(format!("{digest} {keys} {domains:?} {subnet:?}").as_bytes()))
}

/// Asks for a snapshot at the time `at`, if the memory allows that.
fn wanted_snapshot(at: SimTime, setting: &Setting) -> Snapshots {
    let faults = if setting.is_for_estimate { ESTIMATE_FAULTS_MAX } else { FAULTS_MAX };
    Snapshots::at(setting.takes_snapshots.then_some(at), faults).with_spare_steps(STEPS_MAX)
}

/// Returns the options of a run that resumes from `trunk`, ends at `until` and fills `snapshots`.
fn stage<'a>(
    until: SimTime,
    trunk: &'a Snapshots,
    snapshots: &'a mut Snapshots,
    setting: &Setting,
) -> RunOptions<'a> {
    let mut options = RunOptions {
        until: Some(until),
        resumes_from: Some(trunk),
        snapshots: Some(snapshots),
        ..with_lookups(setting.watch.is_some())
    };
    // The questions are asked at the end, of histories that the snapshot includes.
    options.internal.has_traced_past = true;
    options
}
