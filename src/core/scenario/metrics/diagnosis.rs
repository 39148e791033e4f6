//! The results of diagnosing a failure, as plain data.

use super::expectations::{ExpectationResult, Verdict};
use super::explanation::Reason;
use crate::world::types::StepRef;
use winstorm_base::SimTime;

/// A similar run with which a failing run is compared.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ComparisonRun {
    /// A run of the same seed without the fault at this index in
    /// [`RunResult::faults`](super::RunResult::faults).
    WithoutFault(usize),
    /// A run of the same seed without any fault.
    WithoutFaults,
    /// A run of the same seed without this step, which the string describes.
    WithoutStep(StepRef, String),
    /// A run of the same seed with these further `path=value` overrides.
    WithSettings(Vec<String>),
    /// A run of the same scenario with another seed.
    Seed(u64),
}

/// The outcome of a search that found no passing run to compare with a failing run. Holds the
/// number of runs of each kind that were tried.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NoPassingRun {
    /// The number of runs with one fault removed.
    pub faults: usize,
    /// The number of runs with one step removed.
    pub steps: usize,
    /// The number of runs with another seed.
    pub seeds: usize,
}

/// The divergence between a failing run and a comparison run.
#[derive(Clone, Debug)]
pub struct RunDivergence {
    /// The failure in the first run.
    pub failure: ExpectationResult,
    /// The time of the failure.
    pub at: SimTime,
    /// The run that the failing one is compared with.
    pub other: ComparisonRun,
    /// The verdict of the comparison run, apart from the `unmet` expectations.
    pub verdict: Verdict,
    /// The titles of the other expectations that do not pass without the removed fault or step.
    pub unmet: Vec<String>,
    /// The events of both runs, side by side in chronological order. In each row, the first element
    /// is from the failing run and the second is from the comparison run. An event that occurs in
    /// both runs fills both elements.
    pub rows: Vec<[Option<Reason>; 2]>,
}

/// An estimate of how likely a failure had become at various times during a run. The run is
/// continued several times from each such time, and the failures are counted.
#[derive(Clone, Debug)]
pub struct Likelihood {
    /// The failure being analyzed.
    pub failure: ExpectationResult,
    /// The number of times that the run was continued from each of the times in `points`.
    pub tries: u32,
    /// The number of continued runs in all.
    pub runs: u64,
    /// The number of runs that count as passing because they had recovered before their end.
    pub ended_early: u64,
    /// The times from which the run was continued, in chronological order. Each time is paired with
    /// the number of continued runs that failed in the same way as the original run.
    pub points: Vec<(SimTime, u32)>,
    /// The events that occurred between the two times returned by [`Likelihood::step`], in order.
    /// This is the interval in which the failure's probability rose the most.
    pub reasons: Vec<Reason>,
}

impl Likelihood {
    /// Returns the two adjacent points between which the number of failing runs rises the most.
    ///
    /// Temporary peaks are ignored: each rise is measured to the lowest number at any later point.
    /// Returns `None` if the number never rises, for example because the failure was certain from
    /// the start.
    pub fn step(&self) -> Option<[(SimTime, u32); 2]> {
        // A temporary peak is either noise or a risk that the run escaped.
        let floor =
            |from: usize| self.points[from..].iter().map(|&(_, count)| count).min().unwrap_or(0);
        let rises = (1..self.points.len()).map(|i| {
            let (_, before) = self.points[i - 1];
            (floor(i).saturating_sub(before), i)
        });
        let (_, i) = rises.max().filter(|(rise, _)| *rise > 0)?;
        Some([self.points[i - 1], self.points[i]])
    }

    /// Returns the earliest time at which the failure was certain, if there is one. Every run
    /// continued from that point, or from a later point, failed.
    pub fn certain_from(&self) -> Option<SimTime> {
        let certain = self.points.iter().rev().take_while(|(_, failed)| *failed == self.tries);
        certain.last().map(|&(at, _)| at)
    }
}
