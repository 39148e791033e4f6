//! The shrinker's search: candidates are tried in order, and the first that still fails is kept.
//!
//! Threads only evaluate later candidates speculatively. The result does not depend on the number
//! of threads, unless the budget runs out.

use super::candidate::{Candidate, Counterexample};
use super::derandomize::{timer_phases_as_drawn, variant};
use super::outcome::{ScenarioSize, TriedChange};
use super::times::{ending_at, shift};
use super::trial::{Rejection, Trial};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use winstorm_base::{RngFactory, SortedSet};

/// The number of seeds in the panel. The panel is the fixed set of seeds `1..=PANEL`, which the
/// search runs to measure how much a failure depends on the seed.
pub(super) const PANEL: u64 = 24;

/// The number of candidates of one kind that must be rejected in a row before the search gives them up.
///
/// A failure that needs a crowd, such as an overload, has hundreds of candidates that differ only by
/// chance. Trying them again after every other change takes most of the time, and gains a host or two.
const PATIENCE: u64 = 64;
/// The most variants that are tried in search of one that fails with every seed. A race between a few
/// hosts can need several hundred.
const VARIANTS_MAX: u64 = 1000;
/// The number of hosts that the variants may have in total without one being kept. Each takes dozens of
/// runs, so a large scenario gets few.
const VARIANT_HOSTS_MAX: u64 = 5 * VARIANTS_MAX;

/// A function that generates one class of candidates.
pub(super) type Reduction = fn(&Counterexample) -> Vec<Candidate>;

pub(super) struct Shrinker<'a> {
    pub trial: Trial<'a>,
    /// The smallest counterexample so far.
    pub best: Counterexample,
    pub log: &'a mut dyn FnMut(&TriedChange),
    /// Called with each new `best`, unless the search is tentative.
    pub improved: &'a mut dyn FnMut(&Trial<'_>, &Counterexample),
    /// Whether the search may still return to an earlier `best`.
    pub is_tentative: bool,
    /// The candidates already rejected since `best` last changed. Each is identified by its
    /// description, its index in the candidate list, and the number of tries it was given.
    pub rejected: SortedSet<(String, u64, u64)>,
    /// The descriptions of the candidates that are not tried again, whatever else changes; see
    /// [`PATIENCE`].
    pub abandoned: SortedSet<String>,
    /// Whether the budget has interrupted any part of the search.
    pub is_cut_short: bool,
}

impl Shrinker<'_> {
    /// Applies `reductions` repeatedly until none makes progress.
    ///
    /// Each candidate is run up to `tries` times. The first try runs it unchanged, and later tries
    /// use other seeds and shifted times.
    pub(super) fn reduce(&mut self, reductions: &[Reduction], tries: u64) {
        let mut proceed = true;
        while std::mem::take(&mut proceed) {
            for reduction in reductions {
                let mut from = 0;
                let failing = self.best.failing_seeds;
                while let Some(kept) = self.keep_first(&reduction(&self.best), from, tries, failing)
                {
                    from = kept;
                    proceed = true;
                }
            }
        }
    }

    /// Tries the candidates that `reduction` generates, and adopts the first that still fails.
    /// Returns `true` if a candidate was adopted.
    pub(crate) fn reduce_once(&mut self, reduction: Reduction, tries: u64) -> bool {
        self.keep_first(&reduction(&self.best), 0, tries, self.best.failing_seeds).is_some()
    }

    /// Makes the search reject any later candidate that fails less reliably than the best
    /// counterexample. Reliability is the number of seeds in `1..=PANEL` with which a scenario
    /// fails.
    pub(crate) fn require_reproducibility(&mut self) {
        self.best.failing_seeds = run_panel(&self.trial, &self.best, 0).unwrap_or(0);
    }

    /// Applies `reductions`, testing each candidate with a single seed. The panel seeds
    /// (`1..=PANEL`) are run only on the final result, which is much cheaper. If fewer than
    /// `needed` of them fail, all the changes are reverted.
    pub(crate) fn reduce_speculatively(&mut self, reductions: &[Reduction], needed: u64) {
        let before = self.best.clone();
        self.best.failing_seeds = 0;
        self.is_tentative = true;
        self.reduce(reductions, 1);
        self.is_tentative = false;
        if self.best.scenario.has_same_content(&before.scenario) {
            self.best = before;
            return;
        }
        match run_panel(&self.trial, &self.best, needed) {
            Ok(failing) => self.best.failing_seeds = failing,
            Err(_) if needed == 0 => {}
            Err(_) => {
                self.switch_to(before, "revert to a scenario that fails with more seeds");
                return;
            }
        }
        self.report_best();
    }

    /// Passes `best` to [`Shrinker::improved`], unless the search is tentative.
    pub(super) fn report_best(&mut self) {
        if !self.is_tentative {
            (self.improved)(&self.trial, &self.best);
        }
    }

    /// Changes the scenario so that it fails with more of the seeds `1..=PANEL`.
    ///
    /// Tries fixed timer phases, and then variations of the scenario's values and times. Keeps each
    /// change that makes more seeds fail, and stops once all of the seeds fail or no variant helps.
    pub(crate) fn improve_reproducibility(&mut self) {
        if self.best.failing_seeds < PANEL {
            self.keep_first(&timer_phases_as_drawn(&self.best), 0, 1, self.best.failing_seeds + 1);
        }
        let first = Arc::new(self.best.clone());
        // Derive half of the variants from the starting point, because `best` has no ranges left to
        // vary.
        let patience = VARIANT_HOSTS_MAX / first.plan.host_count().max(1) as u64;
        let all = |best: &Counterexample, from: u64| {
            let variants = (from + patience).min(VARIANTS_MAX);
            let both = [first.clone(), Arc::new(best.clone())];
            let bases = (1..=variants).zip(both.iter().cycle());
            Vec::from_iter(bases.map(|(n, of)| variant(of.clone(), n)))
        };
        let mut from = 0;
        while self.best.failing_seeds < PANEL
            && let Some(kept) =
                self.keep_first(&all(&self.best, from), from, 1, self.best.failing_seeds + 1)
        {
            from = kept + 1;
        }
    }

    /// Doubles the duration of the run, up to `longest` nanoseconds, for as long as this makes more
    /// seeds fail. A longer run can make a failure certain when fixing a random value cannot.
    pub(crate) fn make_longer(&mut self, longest: u64) {
        let doubled = |&end: &u64| (end < longest).then(|| (2 * end).min(longest));
        for end in std::iter::successors(Some(self.best.plan.duration.0), doubled).skip(1) {
            let needed = self.best.failing_seeds + 1;
            if needed > PANEL || self.keep_first(&[ending_at(end)], 0, 1, needed).is_none() {
                break;
            }
        }
    }

    /// Replaces the best counterexample found so far with `other`, and returns the replaced one.
    /// The change is logged under `description`.
    pub(super) fn switch_to(&mut self, other: Counterexample, description: &str) -> Counterexample {
        let outcome = Ok(ScenarioSize::of(&other));
        (self.log)(&TriedChange { description: description.to_string(), outcome });
        self.rejected.clear();
        std::mem::replace(&mut self.best, other)
    }

    /// Finds the first candidate that still fails, searching from index `from`. Keeps it as the
    /// best counterexample and returns its index.
    ///
    /// A candidate must fail with at least `needed` of the fixed test seeds `1..=PANEL`.
    fn keep_first(&mut self, all: &[Candidate], from: u64, tries: u64, needed: u64) -> Option<u64> {
        let mark = |place: u64| (all[place as usize].description.clone(), place, tries);
        let mut places = Vec::from_iter(from..all.len() as u64);
        places.retain(|&place| {
            let mark = mark(place);
            !self.rejected.contains(&mark) && !self.abandoned.contains(&mark.0)
        });
        let trial = &self.trial;
        let best = &self.best;
        let found = AtomicU64::new(u64::MAX);
        let work = |job: u64| {
            let is_wanted = || job < found.load(Ordering::Relaxed) && !trial.is_over();
            let candidate = is_wanted().then(|| &all[places[job as usize] as usize])?;
            let outcome =
                attempt(trial, best, candidate, (0..tries).take_while(|_| is_wanted()), needed);
            Some(outcome.inspect(|_| _ = found.fetch_min(job, Ordering::Relaxed)))
        };
        let mut kept = None;
        trial.runner.in_order(places.len() as u64, work, |job, outcome| {
            let place = places[job as usize];
            let outcome = outcome.unwrap_or_else(|error| Err(error.into()));
            if kept.is_some() || matches!(outcome, Err(Rejection::Unchanged | Rejection::Stopped)) {
                return;
            }
            let reported = outcome.as_ref().map(ScenarioSize::of).map_err(Rejection::to_string);
            (self.log)(&TriedChange { description: mark(place).0, outcome: reported });
            self.rejected.insert(mark(place));
            kept = outcome.ok().map(|counterexample| (place, counterexample));
        });
        self.is_cut_short |= self.trial.is_over() && !places.is_empty();
        if kept.is_none() && places.len() as u64 >= PATIENCE && !self.trial.is_over() {
            self.abandoned.extend(places.iter().map(|&place| mark(place).0));
        }
        let (place, counterexample) = kept?;
        self.best = counterexample;
        self.rejected.clear();
        self.report_best();
        Some(place)
    }
}

/// Tests one candidate, and returns the counterexample from the first try that reproduces the
/// failure.
fn attempt(
    trial: &Trial<'_>,
    best: &Counterexample,
    candidate: &Candidate,
    tries: impl Iterator<Item = u64>,
    needed: u64,
) -> Result<Counterexample, Rejection> {
    let mut equivalent = best.scenario.clone();
    (candidate.neutral_change)(&mut equivalent);
    let mut scenario = equivalent.clone();
    (candidate.change)(&mut scenario);
    if scenario.has_same_content(&best.scenario) {
        return Err(Rejection::Unchanged);
    }
    let plan = Arc::new(trial.load(&mut scenario)?);
    trial.check_configuration(&scenario, &equivalent)?;
    let one_try = |number: u64| {
        let mut stream = RngFactory::new(number)
            .stream(&format!("shrink/{}/{}", best.seed, candidate.description));
        // Alternate between another seed, shifted times, and both. If the failure must not depend
        // on the seed, always shift the times.
        let seed = if number == 0 || number % 3 == 2 { best.seed } else { stream.between(1, 9999) };
        let mut example = if number == 0 || number % 3 == 1 && needed < PANEL {
            trial.reproduce(&scenario, &plan, seed, best)?
        } else {
            let mut shifted = scenario.clone();
            for _ in 0..=stream.below(2) {
                shift(&mut shifted, best.property, &mut stream);
            }
            let plan = Arc::new(trial.load(&mut shifted)?);
            trial.check_configuration(&shifted, &equivalent)?;
            trial.reproduce(&shifted, &plan, seed, best)?
        };
        trial.check_controls(&example, best)?;
        if needed > 0 {
            example.failing_seeds = run_panel(trial, &example, needed)?;
        }
        Ok(example)
    };
    let mut nearest = Rejection::Unchanged;
    for number in tries.take_while(|_| !scenario.has_same_content(&best.scenario)) {
        match one_try(number) {
            Ok(counterexample) => return Ok(counterexample),
            Err(rejection) => nearest = nearest.max(rejection),
        }
    }
    Err(nearest)
}

/// Runs `example` with each seed in `1..=PANEL`, and returns how many of the runs
/// fail. Stops early with a rejection once it is certain that fewer than `needed` will fail.
fn run_panel(trial: &Trial<'_>, example: &Counterexample, needed: u64) -> Result<u64, Rejection> {
    let mut at_most = PANEL;
    for seed in 1..=PANEL {
        if !trial.fails_with(example, seed)? {
            at_most -= 1;
        }
        if at_most < needed {
            return Err(Rejection::TooFewSeeds);
        }
    }
    Ok(at_most)
}
