//! Defines a search, and runs its jobs.
//!
//! [`Search::prepare`] runs the baselines, chooses points of each class, and numbers them. With `n`
//! points, job `i < n` tries point `i` alone, and job `n + i` tries the same point with second
//! faults. Each such run is a *trial*, and only the failures that its baseline lacks count.
//! A trial branches off a snapshot of its baseline, and may end once the system has recovered. A
//! finding is confirmed by a complete run from time zero.
//!
//! Jobs run on any thread and in any order, so the result of a job must depend on nothing but its
//! number.

use super::baseline::{Document, SearchError};
use super::classes::{ClassKey, Sample, bisecting};
use super::point::{Point, PointFault};
use super::recorder::{Recorder, Scope};
use super::trial::Trial;
use crate::run::execution::early_end::EarlyEnd;
use crate::run::schedule::WaitingEntry;
use crate::run::snapshots::Snapshots;
use crate::run::{InternalOptions, RunOptions};
use crate::studies::results::search::{AddedFault, Reproduction, SearchOutline, SearchResults};
use crate::studies::runner::{TrialError, TrialRunner};
use crate::studies::scenario_text::comment;
use crate::studies::scenario_text::layout::pretty_toml_of;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedSet, escape_controls};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::{Assumption, EntryRef, FaultRef, Plan};

/// The number of second faults tried with each first fault, unless the search is exhaustive.
pub(super) const SECOND_FAULTS: usize = 8;

/// The options that determine the jobs of a search. Their `Debug` form is part of its digest.
#[derive(Copy, Clone, Debug)]
pub struct SearchOptions {
    /// The seed, or `None` for the scenario's own.
    pub seed: Option<u64>,
    /// Whether pairs of faults are tried after the single faults.
    pub tries_pairs: bool,
    /// Whether every point is tried, instead of a few of each class.
    pub is_exhaustive: bool,
    /// How long a short outage lasts. It is limited to a quarter of the run.
    pub outage: SimDuration,
    /// Whether a trial goes on after the system has recovered.
    pub runs_to_end: bool,
}

impl SearchOptions {
    /// The default length of a short outage.
    pub const OUTAGE: SimDuration = SimDuration::from_secs(30);

    /// Returns the largest number of added faults in one trial.
    pub(super) fn depth(self) -> u32 {
        if self.tries_pairs { 2 } else { 1 }
    }
}

/// A search whose jobs are ready to run, on any thread and in any order.
pub struct Search {
    pub(super) options: SearchOptions,
    pub(super) outline: SearchOutline,
    /// The runs of [`SearchOutline::baselines`].
    pub(super) baselines: Vec<BaselineRun>,
    /// The values that the scenario marks as guessed. The plans of the baselines have none.
    pub(super) guesses: Vec<Assumption>,
    /// The single-fault jobs, by job number.
    pub(super) jobs: Vec<Job>,
    pub(super) files: Vec<PathBuf>,
}

/// A job that adds one fault.
#[derive(Copy, Clone)]
pub(super) struct Job {
    /// The index of the point's class in [`SearchOutline::classes`].
    pub class: usize,
    pub point: Point,
}

/// A run without an added fault.
pub(super) struct BaselineRun {
    pub document: Document,
    pub plan: Arc<Plan>,
    pub result: RunResult,
    /// The times at which a host sent or wrote anything, in order.
    pub instants: Vec<SimTime>,
    pub event_times: Sample<SimTime>,
    /// The states from which trials resume. They are taken once the jobs are known.
    pub snapshots: Snapshots,
}

impl Search {
    /// Returns what the search is going to try.
    pub fn outline(&self) -> &SearchOutline {
        &self.outline
    }

    /// Runs one job. A run that panics or stalls is a finding.
    ///
    /// # Errors
    ///
    /// Fails if the runner is stopped.
    ///
    /// # Panics
    ///
    /// Panics if the search has no such job.
    pub fn run_job(
        &self,
        job: u64,
        runner: &TrialRunner<'_>,
    ) -> Result<SearchResults, SearchError> {
        assert!(job < self.outline.single_jobs + self.outline.pair_jobs, "no job {job}");
        let Job { class, point: first } = self.jobs[(job % self.outline.single_jobs) as usize];
        let baseline = self.outline.classes[class].baseline;
        if job >= self.outline.single_jobs {
            return self.try_pairs(job, baseline, first, runner);
        }
        let trial = self.run_trial(baseline, &[first], runner)?;
        let mut results = SearchResults { jobs: 1, ..SearchResults::default() };
        results.tried.insert(class, 1);
        results.merge(self.judge_and_confirm(job, baseline, trial, runner)?);
        Ok(results)
    }

    /// Returns the text of the scenario that the single-fault job `job` runs. The files that it
    /// names are relative to the original scenario.
    ///
    /// # Panics
    ///
    /// Panics if the search has no such job.
    pub fn job_text(&self, job: u64) -> String {
        let Job { class, point } = self.jobs[job as usize];
        let BaselineRun { document, plan, .. } =
            &self.baselines[self.outline.classes[class].baseline];
        let fault = point.added_fault(document, plan, self.options.outage);
        pretty_toml_of(&document.with_faults(&[fault]))
    }

    /// Returns the other files that the scenario reads.
    pub fn files(&self) -> &[PathBuf] {
        &self.files
    }

    /// Returns the text of a scenario file that reproduces `reproduction`. `rename` maps each of
    /// [`Search::files`] to its path relative to the new file.
    pub fn scenario_text(
        &self,
        reproduction: &Reproduction,
        rename: &mut dyn FnMut(&Path) -> String,
    ) -> String {
        let BaselineRun { document, plan, .. } = &self.baselines[reproduction.baseline];
        let name = plan.files[0].file_name().unwrap_or_default().display();
        let origin = format!("Found by a search of {name} {}", document.description);
        let mut lines = vec![format!("{}.", origin.trim())];
        for fault in &reproduction.faults {
            lines.push(format!("Added fault: {}.", fault.description));
        }
        lines.push(format!("Fails: {}.", reproduction.violated));
        lines.push(format!("Seen: {}.", reproduction.detail));
        if let Some(cause) = &reproduction.cause {
            lines.push(format!("Cause: {cause}"));
        }
        for &index in &reproduction.excused {
            let title = plan.expects[index].title();
            lines.push(format!("Left out, because it fails too: \"{title}\"."));
        }
        let head =
            String::from_iter(lines.iter().map(|line| comment(&escape_controls(line)) + "\n"));
        head + &pretty_toml_of(&document.reproducing(reproduction, &self.files, rename))
    }

    /// Adds the faults of `points`, which are in order of time, to the baseline at `index`.
    fn plan_trial(&self, index: usize, points: &[Point]) -> Result<PlannedTrial, SearchError> {
        let BaselineRun { document, plan, .. } = &self.baselines[index];
        let outage = self.options.outage;
        let faults =
            Vec::from_iter(points.iter().map(|point| point.added_fault(document, plan, outage)));
        // The added faults follow the scenario's own, and a repeated step is not a fault.
        let entries = (plan.faults.len() as u32..).map(FaultRef).map(EntryRef::Fault);
        let fault_points =
            points.iter().filter(|point| !matches!(point.fault, PointFault::RepeatedStep(_)));
        let counted =
            entries.zip(fault_points).filter_map(|(entry, point)| point.counted(entry)).collect();
        let edits = Vec::from_iter(faults.iter().map(AddedFault::edit));
        let plan = Arc::new(plan.varied(&edits).map_err(TrialError::from)?);
        let healed =
            points.iter().map(|point| point.healed(outage)).fold(SimTime::ZERO, SimTime::max);
        Ok(PlannedTrial { faults, healed, plan, counted })
    }

    /// Runs a baseline with the faults of `points`. The run may resume from a snapshot and end early.
    fn run_trial(
        &self,
        baseline: usize,
        points: &[Point],
        runner: &TrialRunner<'_>,
    ) -> Result<Trial, SearchError> {
        let planned = self.plan_trial(baseline, points)?;
        let may_end_early = planned.healed != SimTime::MAX && !self.options.runs_to_end;
        let on_recovery_from = may_end_early.then_some(planned.healed);
        let options = RunOptions {
            early_end: EarlyEnd { on_failure_of: None, on_recovery_from },
            resumes_from: Some(&self.baselines[baseline].snapshots),
            ..RunOptions::default()
        };
        planned.run(options, runner)
    }

    /// Tries `first` with second faults that lie in the lineage of the outcomes after it.
    fn try_pairs(
        &self,
        job: u64,
        baseline: usize,
        first: Point,
        runner: &TrialRunner<'_>,
    ) -> Result<SearchResults, SearchError> {
        let planned = self.plan_trial(baseline, &[first])?;
        let after = Scope::After(first.begins() + SimDuration(1));
        let mut recorder = Recorder::new(planned.plan.clone(), false, self.options.outage, after);
        let internal =
            InternalOptions { monitor: Some(&mut recorder), ..InternalOptions::default() };
        let alone = planned.run(RunOptions { internal, ..RunOptions::default() }, runner)?;
        let mut results = SearchResults { jobs: 1, runs: 1, ..SearchResults::default() };
        // A fault that is a finding by itself needs no second one.
        if !self.survives(baseline, &alone) {
            return Ok(results);
        }
        let mut seconds = Vec::from_iter(recorder.in_lineage());
        results.pairs = seconds.len() as u64;
        if !self.options.is_exhaustive {
            seconds = self.choose_second_faults(job, baseline, first, seconds);
        }
        for (_, second) in seconds {
            let trial = self.run_trial(baseline, &[first, second], runner)?;
            results.pairs_tried += 1;
            results.merge(self.judge_and_confirm(job, baseline, trial, runner)?);
        }
        Ok(results)
    }

    /// Chooses at most [`SECOND_FAULTS`] of the candidates `seconds` to follow the fault `first`.
    fn choose_second_faults(
        &self,
        job: u64,
        baseline: usize,
        first: Point,
        mut seconds: Vec<(ClassKey, Point)>,
    ) -> Vec<(ClassKey, Point)> {
        // The activity that the baseline lacks is the system's response to the first fault.
        let baseline_instants = &self.baselines[baseline].instants;
        let mut seen_classes = SortedSet::new();
        // Each event is a different moment for an interruption, so those of the recovery all stay.
        let recovery_ends = first.begins() + self.options.outage;
        seconds.retain(|(key, point)| match key {
            ClassKey::Interruption(_) => point.at < recovery_ends,
            _ => baseline_instants.binary_search(&point.at).is_err() && seen_classes.insert(*key),
        });
        // Different jobs start with different classes, so that together they cover them all.
        let count = seconds.len();
        let chosen = bisecting(count)
            .take(SECOND_FAULTS)
            .map(|index| (index + job as usize % count) % count);
        chosen.map(|index| seconds[index]).collect()
    }
}

/// A [`Trial`] that has not run yet.
struct PlannedTrial {
    faults: Vec<AddedFault>,
    healed: SimTime,
    plan: Arc<Plan>,
    /// The value of [`InternalOptions::counted`] for the added faults.
    counted: Vec<WaitingEntry>,
}

impl PlannedTrial {
    fn run(
        self,
        mut options: RunOptions<'_>,
        runner: &TrialRunner<'_>,
    ) -> Result<Trial, SearchError> {
        let PlannedTrial { faults, healed, plan, counted } = self;
        options.internal.counted = counted;
        let outcome = outcome_of(&plan, options, runner)?;
        Ok(Trial { faults, healed, plan, outcome })
    }
}

/// Runs a trial, and returns its [`Trial::outcome`].
pub(super) fn outcome_of(
    plan: &Arc<Plan>,
    options: RunOptions<'_>,
    runner: &TrialRunner<'_>,
) -> Result<Result<RunResult, String>, SearchError> {
    match runner.run("", plan, options) {
        Err(TrialError::Stopped) => Err(SearchError::Stopped),
        outcome => Ok(outcome.map_err(|error| error.to_string())),
    }
}
