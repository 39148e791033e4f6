//! The results of diagnosing a failure, as plain data.

use super::outcomes::{ExpectationResult, Reason, Verdict};
use winstorm_base::SimTime;

/// A similar run with which a failing run is compared.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ComparisonRun {
    /// A run of the same seed without the fault at this index in
    /// [`RunResult::faults`](super::RunResult::faults).
    WithoutFault(usize),
    /// A run of the same scenario with another seed.
    Seed(u64),
}

/// The numbers of comparison runs that were tried without finding one that passes.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NoPassingRun {
    /// The number of runs with one fault removed.
    pub faults: usize,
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
    /// The verdict of the comparison run.
    pub verdict: Verdict,
    /// The events of the failing run and of the comparison run, in chronological order. An event
    /// common to both shares a row.
    pub rows: Vec<[Option<Reason>; 2]>,
}

/// The probability of a failure when its run is continued from various points in time.
#[derive(Clone, Debug)]
pub struct Likelihood {
    /// The failure being analyzed.
    pub failure: ExpectationResult,
    /// The number of runs continued from each point.
    pub tries: u32,
    /// The points in chronological order, each with the number of runs that failed in the same way.
    pub points: Vec<(SimTime, u32)>,
    /// The events within the [step](Likelihood::step), in order.
    pub reasons: Vec<Reason>,
}

impl Likelihood {
    /// Returns the two adjacent points with the largest lasting rise in failures, or `None` if
    /// there is no rise, as when the failure was certain from the start.
    pub fn step(&self) -> Option<[(SimTime, u32); 2]> {
        // A temporary peak is either noise or a risk that the run escaped.
        let floor =
            |from: usize| self.points[from..].iter().map(|point| point.1).min().unwrap_or(0);
        let rises =
            (1..self.points.len()).map(|i| (floor(i).saturating_sub(self.points[i - 1].1), i));
        let (_, i) = rises.max().filter(|(rise, _)| *rise > 0)?;
        Some([self.points[i - 1], self.points[i]])
    }

    /// Returns the earliest point from which on every try failed, if any.
    pub fn certain_from(&self) -> Option<SimTime> {
        self.points
            .iter()
            .rev()
            .take_while(|point| point.1 == self.tries)
            .last()
            .map(|point| point.0)
    }
}
