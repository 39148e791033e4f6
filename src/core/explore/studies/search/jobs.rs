//! Derives the jobs of a search from its baselines, and runs them.
//!
//! [`Search::prepare`] runs the baselines, chooses points of each class, and numbers them. With `n`
//! points, job `i < n` tries point `i` alone, and job `n + i` tries the same point with second
//! faults. Each such run is a *trial*, and only the failures that its baseline lacks count.
//! A trial branches off a snapshot of its baseline, and may end once the system has recovered. A
//! finding is confirmed by a complete run from time zero.
//!
//! Jobs run on any thread and in any order, so the result of a job must depend on nothing but its
//! number. Classes and findings refer to baselines by index, which `Search::baselines` and
//! [`SearchOutline::baselines`] must therefore share. The digest of a search includes the `Debug`
//! form of [`SearchOptions`].

use super::baseline::{Baselines, Document, SearchError};
use super::branch_times::{Branch, best_for_snapshots};
use super::classes::{ChosenClass, ClassKey, Classes, EXHAUSTIVE_MAX, Sample, bisecting};
use super::outages::{add_long_outages, add_permanent_failures, add_repeated_steps, round_down};
use super::point::{Point, PointFault};
use super::recorder::{Recorder, Scope};
use super::trial::{Finding, Trial, distinct_titles, failures, first_of, reached, titles_of};
use super::verdict::{has_changed_course, is_bug};
use crate::run::execution::early_end::EarlyEnd;
use crate::run::snapshots::Snapshots;
use crate::run::{InternalOptions, RunOptions};
use crate::studies::parts::{Inventory, Part, inventory};
use crate::studies::plan_digest::plan_digest;
use crate::studies::results::search::{
    AddedFault, Baseline, PointClass, Reproduction, SearchOutline, SearchResults,
};
use crate::studies::runner::{TrialError, TrialRunner};
use crate::studies::shrink::{comment, pretty_toml_of};
use crate::studies::weighing::weigh;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_base::{
    Digest, SimDuration, SimTime, SortedSet, escape_controls, sort_by_key, sorted_by_key,
};
use winstorm_scenario::metrics::signature::signature_of_abort;
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Assumption, EntryRef, FaultRef, Plan, SweepPlan, Trigger};

/// The number of second faults tried with each first fault, unless the search is exhaustive.
const SECOND_FAULTS: usize = 8;

/// The number of seeds of a swarm from which points are derived.
const SWARM_SEEDS: u64 = 8;
/// The lowest seed that a scenario file cannot hold, because TOML integers are signed.
const SEED_END: u64 = 1 << 63;

/// The options that determine the jobs of a search.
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
    fn depth(self) -> u32 {
        if self.tries_pairs { 2 } else { 1 }
    }
}

/// A search whose jobs are ready to run, on any thread and in any order.
pub struct Search {
    options: SearchOptions,
    outline: SearchOutline,
    /// The runs of [`SearchOutline::baselines`].
    baselines: Vec<BaselineRun>,
    /// The values that the scenario marks as guessed. The plans of the baselines have none.
    guesses: Vec<Assumption>,
    /// The single-fault jobs, by job number.
    jobs: Vec<Job>,
    /// The snapshots of each baseline.
    snapshots: Vec<Snapshots>,
    files: Vec<PathBuf>,
}

/// A job that adds one fault.
#[derive(Copy, Clone)]
struct Job {
    /// The index of the point's class in [`SearchOutline::classes`].
    class: usize,
    point: Point,
}

/// A class of points, with the index of the baseline in which they occur.
struct BaselineClass {
    baseline: usize,
    class: ChosenClass,
}

/// The times that tell when a baseline has finished starting up.
#[derive(Copy, Clone)]
struct Startup {
    /// The time by which a quarter of the lookups have been performed, if there are any.
    quarter_of_lookups: Option<SimTime>,
    /// The time at which the last host is powered on.
    last_boot: SimTime,
}

impl Startup {
    /// Returns the time of the permanent failures in a run of the given `duration`.
    fn failure_time(self, duration: SimDuration) -> SimTime {
        let nanos = match self.quarter_of_lookups {
            Some(time) => time.0.saturating_sub(1),
            // An eighth of the run after the last boot, but within the second quarter of the run.
            None => (self.last_boot.0 + duration.0 / 8).clamp(duration.0 / 4, duration.0 / 2),
        };
        SimTime(round_down(nanos))
    }
}

/// A run without an added fault.
struct BaselineRun {
    document: Document,
    plan: Arc<Plan>,
    result: RunResult,
    /// The times at which a host sent or wrote anything, in order.
    instants: Vec<SimTime>,
    event_times: Sample<SimTime>,
}

/// A failure of a trial that its baseline does not have.
struct NewFailure {
    /// The index in [`RunResult::expectations`].
    index: usize,
    is_bug: bool,
}

impl Search {
    /// Runs the scenario and derives the jobs.
    ///
    /// # Errors
    ///
    /// Fails if the scenario fails without an added fault, or has nothing that can fail.
    pub fn prepare(
        loaded: &SweepPlan,
        options: SearchOptions,
        runner: &TrialRunner<'_>,
    ) -> Result<Search, SearchError> {
        let mut search = Search::new(loaded, options)?;
        let original = Document::of(loaded, search.outline.seed);
        let Baselines { documents, runs } =
            original.baselines(&mut search.outline.notes, runner)?;
        search.outline.preparation_runs = runs;
        let mut classes = Vec::new();
        let mut first_startup = None;
        for document in documents {
            let Recorder { classes: mut recorded, lookups, last_boot, .. } =
                search.add_baseline(document, Scope::All, runner)?;
            let index = search.baselines.len() - 1;
            search.ensure_passes(index, runner)?;
            search.note_unchecked(index);
            let quarter_of_lookups = lookups.items.get(lookups.items.len() / 4).copied();
            first_startup.get_or_insert(Startup { quarter_of_lookups, last_boot });
            let BaselineRun { plan, instants, .. } = &search.baselines[index];
            add_long_outages(plan, instants, search.options.outage, &mut recorded);
            add_repeated_steps(plan, &mut recorded);
            classes.extend(in_baseline(index, recorded.choose()));
        }
        if loaded.plan.swarm.is_some() {
            classes.extend(search.further_seeds(&original, runner)?);
        }
        if !search.baselines[0].plan.faults.is_empty() {
            let note = "Each fault is added to the scenario's own faults, and may overlap them.";
            search.outline.notes.push(note.into());
        }
        search.weigh_baseline(runner)?;
        let startup = first_startup.expect("there is a baseline");
        classes.extend(search.permanent_failures(startup));
        if classes.is_empty() {
            return Err(SearchError::NoPoints(", and its hosts send no messages"));
        }
        search.plan_jobs(classes);
        search.complete_outline();
        search.take_snapshots(runner)?;
        Ok(search)
    }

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
        let mut results = SearchResults { jobs: 1, ..SearchResults::default() };
        if job >= self.outline.single_jobs {
            self.try_pairs(job, baseline, first, &mut results, runner)?;
            return Ok(results);
        }
        let trial = self.run_trial(baseline, &[first], None, runner)?;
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

    /// Checks `options` against the scenario, and creates a search without baselines or jobs.
    fn new(loaded: &SweepPlan, options: SearchOptions) -> Result<Search, SearchError> {
        let Plan { title, duration, files, expects, .. } = &loaded.plan;
        let seed = options.seed.unwrap_or(loaded.plan.seed);
        let mut notes =
            Vec::from_iter(loaded.plan.program_identities(None).iter().map(ToString::to_string));
        if loaded.plan.triggers().count() + options.depth() as usize > Trigger::COUNT_MAX {
            return Err(SearchError::TooManyTriggers);
        }
        if seed >= SEED_END {
            return Err(SearchError::SeedTooLarge);
        }
        let outage = options.outage.min(SimDuration(round_down(duration.0 / 4).max(1)));
        if outage < options.outage {
            notes.push(format!(
                "A short outage lasts {outage}, because the run is too short for {}.",
                options.outage
            ));
        }
        let expect_titles = distinct_titles(expects.iter().map(|expect| expect.title()));
        let mut unreached = Vec::new();
        for (expect, title) in expects.iter().zip(expect_titles) {
            if expect.is_for_some_run() {
                unreached.push(title);
            }
        }
        Ok(Search {
            options: SearchOptions { outage, ..options },
            outline: SearchOutline {
                title: title.clone(),
                seed,
                duration_ns: duration.0,
                unreached,
                notes,
                ..Default::default()
            },
            baselines: Vec::new(),
            guesses: loaded.plan.guesses(),
            jobs: Vec::new(),
            snapshots: Vec::new(),
            files: files[1..].to_vec(),
        })
    }

    /// Runs `document` as a further baseline, and returns the record of its points.
    fn add_baseline(
        &mut self,
        document: Document,
        scope: Scope,
        runner: &TrialRunner<'_>,
    ) -> Result<Recorder, SearchError> {
        let plan = Arc::new(document.load(&[])?.varied(&[]).map_err(TrialError::from)?);
        let mut recorder =
            Recorder::new(plan.clone(), self.options.is_exhaustive, self.options.outage, scope);
        let internal =
            InternalOptions { monitor: Some(&mut recorder), ..InternalOptions::default() };
        let result = runner.run("", &plan, RunOptions { internal, ..RunOptions::default() })?;
        let instants = std::mem::take(&mut recorder.instants);
        self.outline.preparation_runs += 1;
        self.outline
            .baselines
            .push(Baseline { description: document.description.clone(), events: result.events });
        let reached = SortedSet::from_iter(reached(&plan, &result));
        self.outline.unreached.retain(|title| !reached.contains(title));
        self.baselines.push(BaselineRun {
            document,
            plan,
            result,
            instants,
            event_times: recorder.event_times.clone(),
        });
        Ok(recorder)
    }

    /// Fails if the baseline at `index` fails. A baseline that the search has derived from a swarm
    /// may miss expectations that are not about safety or recovery; those are then not checked.
    fn ensure_passes(&self, index: usize, runner: &TrialRunner<'_>) -> Result<(), SearchError> {
        let BaselineRun { document, plan, result, .. } = &self.baselines[index];
        let is_original = document.description.is_empty();
        let failures = failures(result).filter(|&failure| {
            let expect = plan.expects.get(failure).map(|expect| &**expect);
            is_original || is_bug(&result.expectations[failure], expect, SimTime::ZERO, plan)
        });
        let Some(failure) = first_of(failures, result) else { return Ok(()) };
        let trial = Trial {
            faults: Vec::new(),
            healed: SimTime::ZERO,
            plan: plan.clone(),
            outcome: Ok(result.clone()),
        };
        let Finding { mut reproduction, .. } = trial.finding(0, index, failure, runner)?;
        reproduction.caveats = self.weigh_failure(plan, result, failure, runner)?;
        let folder = plan.files[0].parent().unwrap_or(Path::new(""));
        let mut relative_name =
            |file: &Path| file.strip_prefix(folder).unwrap_or(file).display().to_string();
        let text = self.scenario_text(&reproduction, &mut relative_name);
        Err(SearchError::FailsAlready {
            reproduction: Box::new(reproduction),
            baseline: document.description.clone(),
            text,
        })
    }

    /// Adds a note on each expectation that does not pass, and each trigger that does not fire, in
    /// the baseline at `index`.
    fn note_unchecked(&mut self, index: usize) {
        let BaselineRun { document, plan, result, .. } = &self.baselines[index];
        let run = if document.description.is_empty() {
            "without an added fault"
        } else {
            &document.description
        };
        let notes = &mut self.outline.notes;
        for (expect, outcome) in plan.expects.iter().zip(&result.expectations) {
            if outcome.verdict != Verdict::Pass && !expect.is_for_some_run() {
                let title = outcome.title();
                let detail = outcome.describe();
                notes.push(format!("`{title}` does not pass in the run {run}: {detail}."));
            }
        }
        for warning in &result.trigger_warnings {
            notes.push(format!("In the run {run}, {warning}."));
        }
    }

    /// Adds baselines for further seeds of the swarm `original`, and returns their classes of disk
    /// writes. Whether a lost or torn write matters depends most on the faults that surround it.
    fn further_seeds(
        &mut self,
        original: &Document,
        runner: &TrialRunner<'_>,
    ) -> Result<Vec<BaselineClass>, SearchError> {
        // The scenario as written yields no points, but must pass too.
        self.add_baseline(original.clone(), Scope::WritesDuringFaults, runner)?;
        self.ensure_passes(self.baselines.len() - 1, runner)?;
        self.baselines.pop();
        self.outline.baselines.pop();
        let mut classes = Vec::new();
        for offset in 1..SWARM_SEEDS {
            let seed = (self.outline.seed + offset) % SEED_END;
            let Baselines { mut documents, runs } =
                original.with_seed(seed).baselines(&mut Vec::new(), runner)?;
            let mut document = documents.pop().expect("there is a baseline");
            document.description += &format!(", and with seed {seed}");
            self.outline.preparation_runs += runs;
            let recorder = self.add_baseline(document, Scope::WritesDuringFaults, runner)?;
            let index = self.baselines.len() - 1;
            self.ensure_passes(index, runner)?;
            classes.extend(in_baseline(index, recorder.classes.choose()));
        }
        let further = SWARM_SEEDS - 1;
        self.outline.notes.push(format!(
            "Of {further} further seeds of the swarm, only the disk writes during its faults are \
             searched."
        ));
        Ok(classes)
    }

    /// Returns the classes of the permanent failures, which are added to the first baseline.
    fn permanent_failures(&mut self, startup: Startup) -> Vec<BaselineClass> {
        let plan = &self.baselines[0].plan;
        let mut classes = Classes::new(self.options.is_exhaustive);
        let Inventory { losses, omissions } = inventory(plan);
        self.outline.notes.extend(omissions);
        add_permanent_failures(plan, &losses, startup.failure_time(plan.duration), &mut classes);
        let classes = classes.choose();
        if !classes.iter().any(|class| matches!(class.key, ClassKey::SinglePoint(Part::Server(_))))
        {
            let note = "The scenario has no servers, so only its network can fail.";
            self.outline.notes.push(note.into());
        }
        in_baseline(0, classes).collect()
    }

    /// Enters in the outline the assumptions without which the first baseline fails.
    fn weigh_baseline(&mut self, runner: &TrialRunner<'_>) -> Result<(), SearchError> {
        let BaselineRun { plan, result, .. } = &self.baselines[0];
        let known = failed_titles(result);
        let fails =
            |other: &RunResult| failed_titles(other).iter().any(|title| !known.contains(title));
        let change = "the scenario fails without an added fault";
        self.outline.caveats = self.caveats(plan, result, change, &fails, runner)?;
        if !self.guesses.is_empty() || !result.assumptions.is_empty() {
            let note = "Guesses and other assumptions are varied only in the run without an added \
                        fault, and in the findings.";
            self.outline.notes.push(note.into());
        }
        Ok(())
    }

    /// Returns the caveats of the failure at `index` of `result`, which is a run of `plan`.
    fn weigh_failure(
        &self,
        plan: &Plan,
        result: &RunResult,
        index: usize,
        runner: &TrialRunner<'_>,
    ) -> Result<Vec<String>, SearchError> {
        let title = titles_of(result).swap_remove(index);
        let is_absent = |other: &RunResult| !failed_titles(other).contains(&title);
        self.caveats(plan, result, "does not occur", &is_absent, runner)
    }

    /// Varies the assumptions of `result`, which is a run of `plan`. Returns a clause that begins with
    /// `change`
    /// for each alternative whose run `has_changed`, followed by clauses on those that were not tried.
    fn caveats(
        &self,
        plan: &Plan,
        result: &RunResult,
        change: &str,
        has_changed: &(dyn Fn(&RunResult) -> bool + Sync),
        runner: &TrialRunner<'_>,
    ) -> Result<Vec<String>, SearchError> {
        let assumptions = [&result.assumptions[..], &self.guesses].concat();
        let weighing = weigh(&assumptions, runner, |variation| {
            let varied = Arc::new(plan.varied(&variation.edits)?);
            Ok(has_changed(&runner.run("", &varied, RunOptions::default())?))
        })?;
        let decisive = weighing.tried.iter().filter(|tried| tried.outcome);
        let left_out = weighing.left_out.iter().map(ToString::to_string);
        Ok(decisive.map(|tried| tried.caveat(change)).chain(left_out).collect())
    }

    /// Orders the jobs in rounds: one point of every class, then a second point of every class, and
    /// so on. The jobs of a swarm's further seeds alternate with the others.
    fn plan_jobs(&mut self, mut classes: Vec<BaselineClass>) {
        sort_by_key(&mut classes, |BaselineClass { baseline, class }| {
            (class.key.rank(), *baseline)
        });
        let mut own_seed = Vec::new();
        let mut further_seeds = Vec::new();
        for (index, BaselineClass { baseline, class }) in classes.into_iter().enumerate() {
            let ChosenClass { key, count, points } = class;
            let plan = &self.baselines[baseline].plan;
            let planned = points.len() as u64;
            let (kind, description) = key.describe(plan);
            self.outline.classes.push(PointClass {
                baseline,
                kind,
                description,
                points: count,
                planned,
            });
            let queue =
                if plan.seed == self.outline.seed { &mut own_seed } else { &mut further_seeds };
            for (nth, point) in points.into_iter().enumerate() {
                let round = nth / key.per_round();
                queue.push((round, Job { class: index, point }));
            }
        }
        // Sorting by the position within each queue makes the two queues alternate.
        let mut alternating = Vec::new();
        for queue in [own_seed, further_seeds] {
            let in_rounds = sorted_by_key(queue, |&(round, _)| round);
            alternating.extend(in_rounds.into_iter().map(|(_, job)| job).enumerate());
        }
        let alternating = sorted_by_key(alternating, |&(position, _)| position);
        self.jobs = alternating.into_iter().map(|(_, job)| job).collect();
    }

    /// Enters the number of planned jobs and the digest of the search in the outline.
    fn complete_outline(&mut self) {
        let options = self.options;
        let outline = &mut self.outline;
        outline.single_jobs = self.jobs.len() as u64;
        if options.tries_pairs {
            // A second fault follows the first, which on average comes halfway through the run.
            let later =
                if options.is_exhaustive { outline.single_jobs / 2 } else { SECOND_FAULTS as u64 };
            outline.pair_jobs = outline.single_jobs;
            outline.runs_per_pair_job = 1 + later;
        }
        if options.is_exhaustive && outline.classes.iter().any(|class| class.planned < class.points)
        {
            outline.notes.push(format!(
                "Classes with more than {EXHAUSTIVE_MAX} points are sampled evenly."
            ));
        }
        let mut digest = Digest::default();
        digest.fold_bytes(format!("{:?}", SearchOptions { seed: None, ..options }).as_bytes());
        digest.fold_bytes(format!("{:?}", self.guesses).as_bytes());
        for BaselineRun { document, plan, result, .. } in &self.baselines {
            digest.fold_bytes(document.text(&[]).as_bytes());
            // A file or program that the scenario names may matter only after a fault.
            digest.fold(plan_digest(plan).unwrap_or_default());
            digest.fold(result.digest);
        }
        outline.digest = digest.value();
    }

    /// Repeats the baselines, to take the snapshots that save the jobs the most work.
    fn take_snapshots(&mut self, runner: &TrialRunner<'_>) -> Result<(), SearchError> {
        let mut branches = Vec::new();
        for &Job { class, point } in &self.jobs {
            // A running world accepts further faults, but no further steps.
            if !matches!(point.fault, PointFault::RepeatedStep(_)) {
                let baseline = self.outline.classes[class].baseline;
                let events = self.baselines[baseline].event_times.count_below(&point.at);
                branches.push(Branch { trunk: baseline, at: point.at, events });
            }
        }
        let plans = Vec::from_iter(self.baselines.iter().map(|baseline| &baseline.plan));
        let count = runner.snapshots_max(plans[0]);
        let chosen = best_for_snapshots(branches, count);

        for (trunk, plan) in plans.into_iter().enumerate() {
            let times =
                chosen.iter().filter(|branch| branch.trunk == trunk).map(|branch| branch.at);
            let until = times.clone().max();
            let mut snapshots = Snapshots::at(times, self.options.depth());
            if until.is_some() {
                runner.run(
                    "",
                    plan,
                    RunOptions { until, snapshots: Some(&mut snapshots), ..RunOptions::default() },
                )?;
            }
            self.snapshots.push(snapshots);
        }
        Ok(())
    }

    /// Runs the baseline at `index` with the faults of `points`, which are in order of time.
    /// `recorder` receives the record of the points that follow the first of them.
    ///
    /// Without a recorder, the run may resume from a snapshot and end early.
    fn run_trial(
        &self,
        index: usize,
        points: &[Point],
        recorder: Option<&mut Option<Recorder>>,
        runner: &TrialRunner<'_>,
    ) -> Result<Trial, SearchError> {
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

        let mut options = RunOptions::default();
        options.internal.counted = counted;
        if let Some(slot) = recorder {
            let after = Scope::After(points[0].begins() + SimDuration(1));
            options.internal.monitor =
                Some(slot.insert(Recorder::new(plan.clone(), false, outage, after)));
        } else {
            let on_recovery_from =
                (healed != SimTime::MAX && !self.options.runs_to_end).then_some(healed);
            options.early_end = EarlyEnd { on_failure_of: None, on_recovery_from };
            options.resumes_from = Some(&self.snapshots[index]);
        }
        let outcome = outcome_of(&plan, options, runner)?;
        Ok(Trial { faults, healed, plan, outcome })
    }

    /// Like [`Search::judge`], but reports a finding only if a complete run from time zero has it.
    fn judge_and_confirm(
        &self,
        job: u64,
        baseline: usize,
        mut trial: Trial,
        runner: &TrialRunner<'_>,
    ) -> Result<SearchResults, SearchError> {
        let has_ended = trial.outcome.as_ref().is_ok_and(|result| !result.ends_early);
        if !has_ended && !self.survives(baseline, &trial) {
            trial.outcome = outcome_of(&trial.plan, RunOptions::default(), runner)?;
        }
        let results = self.judge(job, baseline, &trial, runner)?;

        let has_resumed = trial.outcome.as_ref().is_ok_and(|result| result.inherited_events > 0);
        if has_resumed && !results.findings.is_empty() {
            trial.outcome = outcome_of(&trial.plan, RunOptions::default(), runner)?;
            // The runs can differ if a plugin's clones share state.
            if !trial.outcome.as_ref().is_ok_and(|result| result.digest == results.digest)
                || self.survives(baseline, &trial)
            {
                return self.judge(job, baseline, &trial, runner);
            }
        }
        Ok(results)
    }

    /// Tries `first` with second faults that lie in the lineage of the outcomes after it.
    fn try_pairs(
        &self,
        job: u64,
        baseline: usize,
        first: Point,
        results: &mut SearchResults,
        runner: &TrialRunner<'_>,
    ) -> Result<(), SearchError> {
        let mut recorder = None;
        let alone = self.run_trial(baseline, &[first], Some(&mut recorder), runner)?;
        results.runs += 1;
        let Some(recorder) = recorder else { return Ok(()) };
        // A fault that is a finding by itself needs no second one.
        if !self.survives(baseline, &alone) {
            return Ok(());
        }
        let mut seconds = Vec::from_iter(recorder.in_lineage());
        results.pairs = seconds.len() as u64;
        if !self.options.is_exhaustive {
            seconds = self.choose_second_faults(job, baseline, first, seconds);
        }
        for (_, second) in seconds {
            let trial = self.run_trial(baseline, &[first, second], None, runner)?;
            results.pairs_tried += 1;
            results.merge(self.judge_and_confirm(job, baseline, trial, runner)?);
        }
        Ok(())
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

    /// Returns the failures of `result` that the baseline does not have. Failures are matched by
    /// title, because the index of a violated invariant differs from run to run.
    fn new_failures(&self, baseline: usize, trial: &Trial, result: &RunResult) -> Vec<NewFailure> {
        let before = &self.baselines[baseline].result;
        let trial_titles = titles_of(result);
        let known = failed_titles(before);
        let healed = if has_changed_course(before, result, &trial.plan) {
            SimTime::MAX
        } else {
            trial.healed
        };
        let mut new = Vec::new();
        for index in failures(result) {
            if !known.contains(&trial_titles[index]) {
                let expect = trial.plan.expects.get(index).map(|expect| &**expect);
                let is_bug = is_bug(&result.expectations[index], expect, healed, &trial.plan);
                new.push(NewFailure { index, is_bug });
            }
        }
        new
    }

    /// Returns whether `trial` has finished without a new failure that is a bug.
    fn survives(&self, baseline: usize, trial: &Trial) -> bool {
        let Ok(result) = &trial.outcome else { return false };
        !self.new_failures(baseline, trial, result).iter().any(|failure| failure.is_bug)
    }

    /// Returns the results of the single run `trial`. The first of these that the run has
    /// decides how it counts: an internal error or undocumented bug, a documented failure, or a
    /// failure that is only the impact of the added faults.
    fn judge(
        &self,
        job: u64,
        baseline: usize,
        trial: &Trial,
        runner: &TrialRunner<'_>,
    ) -> Result<SearchResults, SearchError> {
        let mut results = SearchResults { runs: 1, ..SearchResults::default() };
        let result = match &trial.outcome {
            Ok(result) => result,
            Err(message) => {
                let reproduction = Reproduction {
                    is_internal: true,
                    ..trial.reproduction(job, baseline, "internal error".into(), message)
                };
                results.failed_runs = 1;
                results.findings.insert(signature_of_abort(message), reproduction);
                return Ok(results);
            }
        };
        results.digest = result.digest;
        results.ended_early = result.ends_early.into();
        let reached =
            reached(&trial.plan, result).filter(|title| self.outline.unreached.contains(title));
        results.reached.extend(reached.map(|title| (title, 1)));
        let failures = self.new_failures(baseline, trial, result);
        let bugs = failures.iter().filter(|failure| failure.is_bug);
        let mut suspects = Vec::from_iter(bugs.map(|failure| failure.index));
        // A documented failure must not hide a bug in the same run.
        while let Some(first) = first_of(suspects.iter().copied(), result) {
            let Finding { signature, mut reproduction, is_documented } =
                trial.finding(job, baseline, first, runner)?;
            if !is_documented {
                reproduction.caveats = self.weigh_failure(&trial.plan, result, first, runner)?;
                results.failed_runs = 1;
                results.findings.insert(signature, reproduction);
                return Ok(results);
            }
            results.documented.entry(signature).or_insert(reproduction);
            suspects.retain(|&other| other != first);
        }
        if !results.documented.is_empty() {
            return Ok(results);
        }
        results.impact_runs = u64::from(!failures.is_empty());
        for NewFailure { index, .. } in failures {
            let failure = &result.expectations[index];
            let mut detail = failure.describe();
            if result.ends_early {
                let end = SimTime::ZERO + result.sim_time;
                detail += &format!("; as of {end:#}, when the run was ended early");
            }
            let reproduction = trial.reproduction(job, baseline, failure.title(), &detail);
            results.impact.insert(
                titles_of(result).swap_remove(index),
                Reproduction { excused: trial.other_failures(index), ..reproduction },
            );
        }
        Ok(results)
    }
}

/// Runs a trial, and returns its [`Trial::outcome`].
fn outcome_of(
    plan: &Arc<Plan>,
    options: RunOptions<'_>,
    runner: &TrialRunner<'_>,
) -> Result<Result<RunResult, String>, SearchError> {
    match runner.run("", plan, options) {
        Err(TrialError::Stopped) => Err(SearchError::Stopped),
        outcome => Ok(outcome.map_err(|error| error.to_string())),
    }
}

fn in_baseline(baseline: usize, classes: Vec<ChosenClass>) -> impl Iterator<Item = BaselineClass> {
    classes.into_iter().map(move |class| BaselineClass { baseline, class })
}

fn failed_titles(result: &RunResult) -> SortedSet<String> {
    let titles = titles_of(result);
    failures(result).map(|index| titles[index].clone()).collect()
}
