//! Answers to questions about a failure, as plain data.

use super::result::{ExpectationResult, Reason, Verdict};
use winstorm_base::SimTime;

/// A run that a failing one is held against.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NearRun {
    /// The same seed without the fault at this place of [`RunResult::faults`](super::RunResult::faults).
    WithoutFault(usize),
    /// Another seed.
    Seed(u64),
}

/// How many runs were tried, of which none passed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NonePasses {
    /// With one fault less.
    pub faults: usize,
    /// With another seed.
    pub seeds: usize,
}

/// Where two runs part.
#[derive(Clone, Debug)]
pub struct Parting {
    /// The failure of the first.
    pub failure: ExpectationResult,
    /// When it broke.
    pub at: SimTime,
    /// The second.
    pub other: NearRun,
    /// How that comes out.
    pub verdict: Verdict,
    /// What the first and the second do, in the order of time; in one row if both do it.
    pub rows: Vec<[Option<Reason>; 2]>,
}

/// How likely a failure is, from moments of its run on.
#[derive(Clone, Debug)]
pub struct Likelihood {
    /// The failure.
    pub failure: ExpectationResult,
    /// Runs from each moment.
    pub tries: u32,
    /// Moments in order, and how many of the runs failed that way.
    pub points: Vec<(SimTime, u32)>,
    /// What happened within the [step](Likelihood::step), in order.
    pub reasons: Vec<Reason>,
}

impl Likelihood {
    /// The two neighbours between which it rises most for good; `None` if it was certain from the start.
    pub fn step(&self) -> Option<[(SimTime, u32); 2]> {
        // A peak that passes is a danger that the run has escaped, or noise.
        let floor =
            |from: usize| self.points[from..].iter().map(|point| point.1).min().unwrap_or(0);
        let rises =
            (1..self.points.len()).map(|i| (floor(i).saturating_sub(self.points[i - 1].1), i));
        let (_, i) = rises.max().filter(|(rise, _)| *rise > 0)?;
        Some([self.points[i - 1], self.points[i]])
    }

    /// The first moment from which every try failed, as did those from all later ones.
    pub fn certain_from(&self) -> Option<SimTime> {
        self.points
            .iter()
            .rev()
            .take_while(|point| point.1 == self.tries)
            .last()
            .map(|point| point.0)
    }
}
