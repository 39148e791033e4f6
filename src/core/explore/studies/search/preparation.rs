//! Runs the baselines of a search, and derives its jobs from them.

use super::baseline::{Baselines, Document, SearchError};
use super::branch_times::{Branch, best_for_snapshots};
use super::classes::{ChosenClass, ClassKey, Classes, EXHAUSTIVE_MAX};
use super::jobs::{BaselineRun, Job, SECOND_FAULTS, Search, SearchOptions};
use super::outages::{add_long_outages, add_permanent_failures, add_repeated_steps, round_down};
use super::point::PointFault;
use super::recorder::{Recorder, Scope};
use super::trial::{Finding, Trial, failures, first_of, reached};
use super::verdict::is_bug;
use crate::run::snapshots::Snapshots;
use crate::run::{InternalOptions, RunOptions};
use crate::studies::parts::{Inventory, Part, inventory};
use crate::studies::plan_digest::plan_digest;
use crate::studies::results::search::{Baseline, PointClass, SearchOutline};
use crate::studies::runner::{TrialError, TrialRunner};
use std::path::Path;
use std::sync::Arc;
use winstorm_base::{Digest, SimDuration, SimTime, SortedSet, sort_by_key};
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::{Plan, SweepPlan, Trigger};

/// The number of seeds of a swarm from which points are derived.
const SWARM_SEEDS: u64 = 8;
/// The lowest seed that a scenario file cannot hold, because TOML integers are signed.
const SEED_END: u64 = 1 << 63;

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
            search.note_unchecked(index);
            let quarter_of_lookups = lookups.items.get(lookups.items.len() / 4).copied();
            first_startup.get_or_insert(Startup { quarter_of_lookups, last_boot });
            let BaselineRun { document, plan, instants, .. } = &search.baselines[index];
            add_long_outages(plan, instants, search.options.outage, &mut recorded);
            add_repeated_steps(document, plan, &mut recorded);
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
        let mut unreached = Vec::new();
        for expect in expects {
            if expect.is_for_some_run() {
                unreached.push(expect.title());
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
            files: files[1..].to_vec(),
        })
    }

    /// Runs `document` as a further baseline, which must pass, and returns the record of its points.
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
        let reached = SortedSet::from_iter(reached(&plan, &result));
        self.outline.unreached.retain(|title| !reached.contains(title));
        self.baselines.push(BaselineRun {
            document,
            plan,
            result,
            instants,
            event_times: recorder.event_times.clone(),
            snapshots: Snapshots::default(),
        });
        self.ensure_passes(self.baselines.len() - 1, runner)?;
        Ok(recorder)
    }

    /// Fails if the baseline at `index` fails. A baseline that the search has derived from a swarm
    /// may miss expectations that are not about safety or recovery; those are then not checked.
    fn ensure_passes(&self, index: usize, runner: &TrialRunner<'_>) -> Result<(), SearchError> {
        let BaselineRun { document, plan, result, .. } = &self.baselines[index];
        let is_original = document.description.is_empty();
        let failures = Vec::from_iter(failures(result).filter(|&failure| {
            let expect = plan.expects.get(failure).map(|expect| &**expect);
            is_original || is_bug(&result.expectations[failure], expect, SimTime::ZERO, plan)
        }));
        let Some(failure) = first_of(failures.iter().copied(), result) else { return Ok(()) };
        let others = failures.into_iter().filter(|&other| other != failure);
        let also_failed =
            others.map(|other| result.expectations[other].title().to_string()).collect();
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
            also_failed,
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
        self.baselines.pop();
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
        sort_by_key(&mut own_seed, |&(round, _)| round);
        sort_by_key(&mut further_seeds, |&(round, _)| round);
        for position in 0..own_seed.len().max(further_seeds.len()) {
            for queue in [&own_seed, &further_seeds] {
                if let Some(&(_, job)) = queue.get(position) {
                    self.jobs.push(job);
                }
            }
        }
    }

    /// Enters the number of planned jobs, the baselines and the digest of the search in the outline.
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
            outline.baselines.push(Baseline {
                description: document.description.clone(),
                events: result.events,
            });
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
        let count = runner.snapshots_max(&self.baselines[0].plan);
        let chosen = best_for_snapshots(branches, count);

        for (trunk, BaselineRun { plan, snapshots, .. }) in self.baselines.iter_mut().enumerate() {
            let times =
                chosen.iter().filter(|branch| branch.trunk == trunk).map(|branch| branch.at);
            let until = times.clone().max();
            *snapshots = Snapshots::at(times, self.options.depth());
            if until.is_some() {
                runner.run(
                    "",
                    plan,
                    RunOptions { until, snapshots: Some(snapshots), ..RunOptions::default() },
                )?;
            }
        }
        Ok(())
    }
}

fn in_baseline(baseline: usize, classes: Vec<ChosenClass>) -> impl Iterator<Item = BaselineClass> {
    classes.into_iter().map(move |class| BaselineClass { baseline, class })
}
