//! The point of no return: the run is kept up to a moment and goes on with fresh chance, many times. Where
//! the share of those that still fail rises most, the failure was born.

use super::case::{Inquest, InquestError};
use super::reasons;
use crate::pool::in_order;
use crate::run::RunOptions;
use winstorm_base::{Fork, SimDuration, SimTime};
use winstorm_scenario::metrics::Likelihood;

/// A step is narrowed down so many times at most, and no further than to this.
const HALVINGS: usize = 10;
const NARROW: SimDuration = SimDuration::from_millis(100);

impl Inquest<'_> {
    /// How likely the failure is from each of `moments` moments on, by `tries` runs each, and from some more
    /// around the steepest rise. `progress` is told how many moments are done, of how many at most.
    ///
    /// # Errors
    /// [`InquestError`].
    pub fn when(
        &self,
        (moments, tries): (u32, u32),
        threads: usize,
        progress: impl Fn(usize, usize),
    ) -> Result<Likelihood, InquestError> {
        let mut curve = Likelihood {
            failure: self.failure.clone(),
            tries,
            points: Vec::new(),
            reasons: Vec::new(),
        };
        let add = |curve: &mut Likelihood, at: SimTime| -> Result<u32, InquestError> {
            let failed = self.failures_from(at, tries, threads)?;
            if let Err(place) = curve.points.binary_search_by_key(&at, |point| point.0) {
                curve.points.insert(place, (at, failed));
            }
            progress(curve.points.len(), moments as usize + HALVINGS);
            Ok(failed)
        };
        // A share that is too low at one moment may still recover.
        let mut last = self.breach.at;
        if add(&mut curve, last)? < tries {
            last = SimTime::ZERO + self.result.sim_time;
            curve.points.push((last, tries));
        }
        let gaps = u64::from(moments.max(2) - 1);
        for n in 0..gaps {
            add(&mut curve, SimTime(last.0 / gaps * n))?;
        }
        for _ in 0..HALVINGS {
            let Some([(from, _), (until, _)]) = curve.step() else { break };
            if until.since(from) > NARROW {
                add(&mut curve, SimTime(from.0.midpoint(until.0)))?;
            }
        }
        if let Some([(from, _), (until, _)]) = curve.step() {
            let (_, chronicle, focus) = self.scene()?;
            let within = reasons::moments(&chronicle, &focus)
                .into_iter()
                .filter(|it| from < it.at && it.at <= until);
            curve.reasons = within.collect();
        }
        Ok(curve)
    }

    fn failures_from(&self, at: SimTime, tries: u32, threads: usize) -> Result<u32, InquestError> {
        let work = |n: u64| {
            let options = RunOptions { fork: Fork::new(at, n), ..RunOptions::default() };
            Some(self.again(options).map(|other| u32::from(self.breach_of(&other).is_some())))
        };
        let mut outcomes = Vec::new();
        in_order(threads, tries.into(), work, |_, outcome| outcomes.push(outcome));
        outcomes.into_iter().map(|outcome| outcome.map_err(InquestError::Panicked)?).sum()
    }
}
