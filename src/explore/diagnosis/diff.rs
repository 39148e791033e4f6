//! Finds the nearest passing run, and where the failing run diverges from it.
//!
//! The nearest run is the same seed with one fault removed, trying the latest fault first; the two
//! runs are identical up to that fault. Failing that, it is the seed with the most similar faults.
//! Two seeds differ in every millisecond, so the comparison covers only which host does what and
//! how often, among the actions relevant to the failure.

use super::causal_trace::Suspect;
use super::failure::{Diagnosis, DiagnosisError, without};
use super::reasons::{moments, without_numbers};
use crate::run::RunOptions;
use std::collections::VecDeque;
use winstorm_base::{SimDuration, SortedMap, sort_by_key};
use winstorm_scenario::metrics::{
    ComparisonRun, NoPassingRun, Reason, RunDivergence, RunResult, Verdict,
};

/// The number of simulation events that a search for a passing run may use. There are two searches,
/// each with this budget: one removes a fault at a time, and one tries other seeds.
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

impl Diagnosis<'_> {
    /// Searches for a passing run that is as similar as possible to the failing run.
    ///
    /// The same seed is tried first, with one fault removed at a time. Other seeds are tried next.
    /// If no run passes, the inner `Err` gives the number of runs tried.
    ///
    /// # Errors
    ///
    /// Returns a [`DiagnosisError`] if a replay is interrupted or cannot be built.
    pub fn nearest(&self) -> Result<Result<ComparisonRun, NoPassingRun>, DiagnosisError> {
        let runs = self.runs_within(SEARCH_EVENTS).clamp(2, SEARCH_RUNS_MAX);
        let begun =
            self.result.faults.partition_point(|span| span.from <= self.violation.at.as_secs_f64());
        for occurrence in (0..begun).rev().take(runs) {
            if self.rerun(without(Suspect::Fault(occurrence)))?.verdict() == Verdict::Pass {
                return Ok(Ok(ComparisonRun::WithoutFault(occurrence)));
            }
        }
        let mut passing = Vec::new();
        for seed in (1..=runs as u64).map(|n| self.result.seed.wrapping_add(n)) {
            let other = self.rerun(options_of(ComparisonRun::Seed(seed)))?;
            passing
                .extend((other.verdict() == Verdict::Pass).then(|| (self.distance(&other), seed)));
            if passing.len() == SEEDS_COMPARED {
                break;
            }
        }
        let nearest = passing.into_iter().min().map(|(_, seed)| ComparisonRun::Seed(seed));
        Ok(nearest.ok_or(NoPassingRun { faults: begun.min(runs), seeds: runs }))
    }

    /// Measures how much the run `other` differs from the failing run. Returns the number of faults
    /// that occur in only one of the two runs, counting only faults that begin by the time of the
    /// failure.
    fn distance(&self, other: &RunResult) -> u32 {
        let mut balance: SortedMap<String, i32> = SortedMap::new();
        for (run, sign) in [(self.result, 1), (other, -1)] {
            let before =
                run.faults.iter().filter(|span| span.from <= self.violation.at.as_secs_f64());
            before.for_each(|span| *balance.entry(span.title()).or_default() += sign);
        }
        balance.into_values().map(i32::unsigned_abs).sum()
    }

    /// Compares the failing run with `other`, up to the time of the failure.
    ///
    /// # Errors
    ///
    /// Returns a [`DiagnosisError`] if a replay is interrupted or cannot be built.
    pub fn diff(&self, other: ComparisonRun) -> Result<RunDivergence, DiagnosisError> {
        let (at, trace, focus) = self.failure_context()?;
        let verdict = self.rerun(options_of(other))?.verdict();
        let ours = moments(&trace, &focus);
        let theirs = moments(&self.causal_trace(at, options_of(other))?, &focus);
        let rows = side_by_side(ours, theirs, other);
        Ok(RunDivergence { failure: self.failure.clone(), at, other, verdict, rows })
    }
}

fn options_of(other: ComparisonRun) -> RunOptions<'static> {
    match other {
        ComparisonRun::Seed(seed) => RunOptions { seed: Some(seed), ..RunOptions::default() },
        ComparisonRun::WithoutFault(occurrence) => without(Suspect::Fault(occurrence)),
    }
}

/// Aligns the actions of the failing run (`ours`) and of the comparison run (`theirs`) in rows
/// sorted by time. An action that occurs in both runs takes a single row.
///
/// The result starts one row before the first difference between the runs.
fn side_by_side(
    ours: Vec<Reason>,
    theirs: Vec<Reason>,
    other: ComparisonRun,
) -> Vec<[Option<Reason>; 2]> {
    let mut rows = Vec::from_iter(ours.into_iter().map(|reason| [Some(reason), None]));
    let mut left = theirs;
    // Pair exact matches first, so that a missing fault is not paired with its next occurrence.
    // Only with a different seed may matching actions be arbitrarily far apart.
    let any = matches!(other, ComparisonRun::Seed(_)).then_some(u64::MAX);
    for within in [0, SHIFT_MAX.0].into_iter().chain(any) {
        let key = |it: &Reason| (it.who.clone(), without_numbers(&it.description));
        let mut open: SortedMap<_, VecDeque<(u64, usize)>> = SortedMap::new();
        for (place, row) in rows.iter().enumerate() {
            if let [Some(reason), None] = row {
                open.entry(key(reason)).or_default().push_back((reason.at.0, place));
            }
        }
        left.retain(|reason| {
            let Some(twins) = open.get_mut(&key(reason)) else { return true };
            twins
                .drain(..twins.partition_point(|twin| twin.0.saturating_add(within) < reason.at.0));
            let is_near = twins.front().is_some_and(|twin| twin.0.abs_diff(reason.at.0) <= within);
            let twin = if is_near { twins.pop_front() } else { None };
            twin.inspect(|twin| rows[twin.1][1] = Some(reason.clone())).is_none()
        });
    }
    rows.extend(left.into_iter().map(|reason| [None, Some(reason)]));
    sort_by_key(&mut rows, |row| row.iter().flatten().next().map(|reason| reason.at));
    let first = rows.iter().position(|row| row.contains(&None));
    let first = first.or_else(|| rows.iter().position(|row| row[0] != row[1]));
    rows.split_off(first.map_or(rows.len(), |first| first.saturating_sub(1)))
}
