//! Finds the nearest passing run, and where the failing run diverges from it.
//!
//! The nearest run is the same seed with one fault or step removed, trying the latest first; the two
//! runs are identical up to that point. Next comes the same seed with the setting that `why` blames
//! corrected. Failing that, the nearest run is the seed with the most similar faults.
//! Two seeds differ in every millisecond, so the comparison covers only which host does what and
//! how often, among the actions relevant to the failure.

use super::causal_trace::{CausalTrace, Suspect};
use super::failure::{Diagnosis, without};
use super::focus::Focus;
use super::reasons::{Moment, moments};
use crate::run::RunOptions;
use crate::run::recording::tracer::{Timetable, TraceLine, Tracer};
use crate::run::snapshots::Snapshots;
use crate::studies::runner::TrialError;
use std::collections::VecDeque;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap, sort_by_key};
use winstorm_scenario::StepRef;
use winstorm_scenario::metrics::{
    ComparisonRun, NoPassingRun, Reason, RunDivergence, RunResult, Verdict,
};

/// The number of simulation events that a search for a passing run may use. There are three
/// searches, each with this budget: for a fault to remove, a step to remove, and another seed.
///
/// Regardless of this budget, each search makes between 2 and `SEARCH_RUNS_MAX` runs.
const SEARCH_EVENTS: u64 = 30_000_000;
const SEARCH_RUNS_MAX: usize = 100;

/// The number of passing seeds to collect before choosing the one whose faults are most like those
/// of the failing run.
const SEEDS_COMPARED: usize = 8;

/// The largest time difference at which matching actions in two compared runs are treated as the
/// same action.
const SHIFT_MAX: SimDuration = SimDuration::from_mins(1);

/// How well a run without a fault or step serves as a comparison, best first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum ControlRank {
    Passes,
    /// The run misses another expectation, which may need the very fault or step that is left out.
    LacksFailure,
    /// The run passes because it lacks the lookup that reveals the failure.
    HidesFailure,
}

impl Diagnosis<'_> {
    /// Searches for a run without the failure that is as similar as possible to the failing run.
    ///
    /// The same seed is tried first, with one fault or step removed at a time, then with the fix
    /// that [`Diagnosis::why`] finds, and then without any fault. Other seeds are tried last. If no
    /// run passes, the inner `Err` gives the number of runs tried.
    ///
    /// # Errors
    ///
    /// Returns a [`TrialError`] if a replay is interrupted or cannot be built.
    pub fn nearest(&self) -> Result<Result<ComparisonRun, NoPassingRun>, TrialError> {
        let runs = self.runs_within(SEARCH_EVENTS).clamp(2, SEARCH_RUNS_MAX);
        let begun = self.result.faults.partition_point(|span| span.from <= self.violation.at);
        let faults = (0..begun).rev().take(runs).map(ComparisonRun::WithoutFault);
        let plan = self.timed_plan();
        let mut steps = Vec::from_iter((0..).map(StepRef).zip(&plan.steps));
        steps.retain(|(_, step)| step.at <= self.violation.at);
        sort_by_key(&mut steps, |(_, step)| step.at);
        let without_steps = steps.iter().rev().take(runs).map(|(index, step)| {
            ComparisonRun::WithoutStep(*index, format!("{} at {}", step.describe(), step.at))
        });
        if let Some(other) = self.best_control(Vec::from_iter(faults.chain(without_steps)))? {
            return Ok(Ok(other));
        }

        let control = self.why()?.findings.control;
        if !control.is_empty() {
            return Ok(Ok(ComparisonRun::WithSettings(control)));
        }

        // Each of several faults, or of the occurrences of one, may cause the failure by itself.
        if self.result.faults.len() > 1
            && let Some(other) = self.best_control(vec![ComparisonRun::WithoutFaults])?
        {
            return Ok(Ok(other));
        }

        let mut passing = Vec::new();
        let mut seeds_tried = 0;
        // Each round tries only the seeds that are needed even if all of them pass.
        while passing.len() < SEEDS_COMPARED && seeds_tried < runs {
            let count = (SEEDS_COMPARED - passing.len()).min(runs - seeds_tried);
            let first = self.result.seed.wrapping_add(1 + seeds_tried as u64);
            let try_seed = |n| {
                self.trial(self.plan, self.options_of(&ComparisonRun::Seed(first.wrapping_add(n))))
            };
            self.runner.try_each(count as u64, try_seed, |_, other| {
                if other.verdict_in_sweep() == Verdict::Pass {
                    passing.push((self.distance(&other), other.seed));
                }
            })?;
            seeds_tried += count;
        }
        let nearest = passing.into_iter().min().map(|(_, seed)| ComparisonRun::Seed(seed));
        let faults = begun.min(runs);
        let steps = steps.len().min(runs);
        Ok(nearest.ok_or(NoPassingRun { faults, steps, seeds: runs }))
    }

    /// Returns the first of the `candidates` with the best [`ControlRank`], if any has one.
    fn best_control(
        &self,
        mut candidates: Vec<ComparisonRun>,
    ) -> Result<Option<ComparisonRun>, TrialError> {
        let rank_of = |job: u64| {
            let candidate = &candidates[job as usize];
            let other = self.trial(self.plan, self.options_of(candidate))?;
            let passes = other.verdict_in_sweep() == Verdict::Pass;
            Ok(match *candidate {
                ComparisonRun::WithoutStep(step, _) if self.is_lookup_step(Suspect::Step(step)) => {
                    passes.then_some(ControlRank::HidesFailure)
                }
                _ if passes => Some(ControlRank::Passes),
                _ => self.passes_in(&other).then_some(ControlRank::LacksFailure),
            })
        };
        let mut ranked = Vec::new();
        let is_ideal = |rank: &Option<ControlRank>| *rank == Some(ControlRank::Passes);
        self.runner.take_until(candidates.len() as u64, rank_of, is_ideal, |job, rank| {
            ranked.extend(rank.map(|rank| (rank, job as usize)));
        })?;
        Ok(ranked.into_iter().min().map(|(_, index)| candidates.swap_remove(index)))
    }

    fn options_of(&self, other: &ComparisonRun) -> RunOptions<'static> {
        match *other {
            ComparisonRun::WithoutStep(step, _) => without(Suspect::Step(step)),
            ComparisonRun::WithSettings(_) => RunOptions::default(),
            ComparisonRun::Seed(seed) => RunOptions { seed: Some(seed), ..RunOptions::default() },
            ComparisonRun::WithoutFault(occurrence) => without(Suspect::Fault(occurrence)),
            ComparisonRun::WithoutFaults => self.without_faults(),
        }
    }

    /// Measures how much the run `other` differs from the failing run. Returns the number of faults
    /// that occur in only one of the two runs, counting only faults that begin by the time of the
    /// failure.
    fn distance(&self, other: &RunResult) -> u32 {
        let mut balance: SortedMap<_, i32> = SortedMap::new();
        for (run, sign) in [(self.result, 1), (other, -1)] {
            let before = run.faults.iter().filter(|span| span.from <= self.violation.at);
            for span in before {
                *balance.entry((&span.name, &span.hosts)).or_default() += sign;
            }
        }
        balance.into_values().map(i32::unsigned_abs).sum()
    }

    /// Compares the failing run with `other`, up to the time of the failure.
    ///
    /// # Errors
    ///
    /// Returns a [`TrialError`] if a replay is interrupted or cannot be built.
    ///
    /// # Panics
    ///
    /// Panics if [`Plan::with_overrides`](winstorm_scenario::Plan::with_overrides) rejects the
    /// settings of `other`.
    pub fn diff(&self, other: ComparisonRun) -> Result<RunDivergence, TrialError> {
        let at = self.failure_time()?;
        let plan = match &other {
            ComparisonRun::WithSettings(sets) => {
                Arc::new(self.plan.with_overrides(sets).expect("the caller checks the settings"))
            }
            _ => self.plan.clone(),
        };
        let theirs = self.with_plan(&plan);
        let until = Some(SimTime::ZERO + plan.duration);
        let their_result = self.trial(&plan, RunOptions { until, ..self.options_of(&other) })?;
        let is_control = !matches!(other, ComparisonRun::WithSettings(_) | ComparisonRun::Seed(_));
        let mut verdict = their_result.verdict_in_sweep();
        let mut unmet = Vec::new();
        if is_control && verdict != Verdict::Pass && self.passes_in(&their_result) {
            verdict = Verdict::Pass;
            let others =
                their_result.expectations.iter().filter(|one| one.verdict != Verdict::Pass);
            unmet = others.map(|one| one.title()).collect();
        }
        let [trace, their_trace] = self.trace_both(&theirs, &other, at)?;
        let focus = Focus::of(self, at, &trace, &Default::default());
        // A focus refers to hosts by number, which a setting can change.
        let our_hosts = self.plan.hosts.iter().map(|host| &host.name);
        let has_same_hosts = plan.hosts.iter().map(|host| &host.name).eq(our_hosts);
        let their_focus =
            (!has_same_hosts).then(|| Focus::of(&theirs, at, &their_trace, &Default::default()));
        let their_moments = moments(&their_trace, their_focus.as_ref().unwrap_or(&focus));
        let rows = side_by_side(moments(&trace, &focus), their_moments, &other);
        Ok(RunDivergence { failure: self.failure.clone(), at, other, verdict, unmet, rows })
    }

    /// Traces this run and the run `other` of `theirs` up to `until`. Their common beginning is
    /// traced only once, if the world can be cloned.
    fn trace_both(
        &self,
        theirs: &Diagnosis<'_>,
        other: &ComparisonRun,
        until: SimTime,
    ) -> Result<[CausalTrace; 2], TrialError> {
        let same_until = match *other {
            _ if self.runner.snapshots_max(self.plan) == 0 => None,
            ComparisonRun::WithoutFault(index) => Some(self.result.faults[index].from),
            ComparisonRun::WithoutStep(step, _) => self.result.timeline.step_times[step.index()],
            ComparisonRun::WithoutFaults
            | ComparisonRun::WithSettings(_)
            | ComparisonRun::Seed(_) => None,
        };
        let mut snapshots = Snapshots::at(same_until, 0);
        let mut ours =
            BranchingTrace { trace: self.empty_trace(until), copy_at: same_until, copy: None };
        self.replay_with(
            &mut ours,
            until,
            RunOptions { snapshots: Some(&mut snapshots), ..RunOptions::default() },
        )?;

        if let Some(mut copy) = ours.copy
            && snapshots.times().next().is_some()
        {
            let mut options =
                RunOptions { resumes_from: Some(&snapshots), ..self.options_of(other).shortened() };
            options.internal.has_traced_past = true;
            if theirs.replay_with(&mut copy, until, options)?.work.inherited_events > 0 {
                return Ok([ours.trace, copy]);
            }
        }
        Ok([ours.trace, theirs.causal_trace(until, self.options_of(other))?])
    }
}

/// A trace that keeps a copy of itself as it was just before the time `copy_at`.
struct BranchingTrace {
    trace: CausalTrace,
    copy_at: Option<SimTime>,
    copy: Option<CausalTrace>,
}

impl Tracer for BranchingTrace {
    fn begin(&mut self, actors: &[String]) {
        self.trace.begin(actors);
    }

    fn scheduled(&mut self, timetable: &Timetable<'_>) {
        self.trace.scheduled(timetable);
    }

    fn wants(&mut self, now: SimTime) -> bool {
        if self.copy_at.take_if(|at| now >= *at).is_some() {
            self.copy = Some(self.trace.clone());
        }
        self.trace.wants(now)
    }

    fn line(&mut self, line: &TraceLine<'_>) {
        self.trace.line(line);
    }
}

/// A row with an action of the failing run that has no counterpart yet.
struct OpenRow {
    index: usize,
    at_ns: u64,
}

/// Aligns the actions of the failing run (`ours`) and of the comparison run (`theirs`) in rows
/// sorted by time. An action that occurs in both runs takes a single row.
///
/// The result starts one row before the first difference between the runs.
fn side_by_side(
    ours: Vec<Moment>,
    theirs: Vec<Moment>,
    other: &ComparisonRun,
) -> Vec<[Option<Reason>; 2]> {
    let mut rows = Vec::from_iter(ours.iter().map(|moment| [Some(moment.reason.clone()), None]));
    let mut unpaired = Vec::from_iter(&theirs);
    // Pair exact matches first, so that a missing fault is not paired with its next occurrence.
    // Only with a different seed may matching actions be arbitrarily far apart.
    let any = matches!(other, ComparisonRun::Seed(_)).then_some(u64::MAX);
    let distances = [0, SHIFT_MAX.0].into_iter().chain(any);
    for within in distances {
        for is_exact in [true, false] {
            pair_up(&ours, &mut unpaired, Tolerance { within, is_exact }, &mut rows);
        }
    }

    rows.extend(unpaired.into_iter().map(|moment| [None, Some(moment.reason.clone())]));
    sort_by_key(&mut rows, |row| row.iter().flatten().next().map(|reason| reason.at));
    let first = rows.iter().position(|row| row.contains(&None));
    let first = first.or_else(|| rows.iter().position(|row| row[0] != row[1]));
    rows.split_off(first.map_or(rows.len(), |first| first.saturating_sub(1)))
}

/// How much two actions may differ and still share a row.
struct Tolerance {
    /// The largest difference in time, in nanoseconds.
    within: u64,
    /// Whether the descriptions must be equal, and not only alike.
    is_exact: bool,
}

/// Moves each of the `unpaired` actions of the comparison run to the first open row that it matches.
/// `rows` has one row for each of `ours`.
fn pair_up(
    ours: &[Moment],
    unpaired: &mut Vec<&Moment>,
    Tolerance { within, is_exact }: Tolerance,
    rows: &mut [[Option<Reason>; 2]],
) {
    let key = |moment: &Moment| {
        (moment.likeness.clone(), is_exact.then(|| moment.reason.description.clone()))
    };
    let mut open: SortedMap<_, VecDeque<OpenRow>> = SortedMap::new();
    for (index, moment) in ours.iter().enumerate() {
        if let [_, None] = rows[index] {
            let row = OpenRow { index, at_ns: moment.reason.at.0 };
            open.entry(key(moment)).or_default().push_back(row);
        }
    }
    // Both lists are in the order of time, so a row that is too early stays so.
    unpaired.retain(|moment @ Moment { reason, .. }| {
        let Some(twins) = open.get_mut(&key(moment)) else { return true };
        let at_ns = reason.at.0;
        let too_early = twins.partition_point(|twin| twin.at_ns.saturating_add(within) < at_ns);
        twins.drain(..too_early);
        let Some(twin) = twins.front().filter(|twin| twin.at_ns.abs_diff(at_ns) <= within) else {
            return true;
        };
        rows[twin.index][1] = Some(reason.clone());
        twins.pop_front();
        false
    });
}
