//! Finds the point of no return of a failure.
//!
//! The run is replayed up to a given time and then continued with fresh random numbers, many times.
//! The failure originates where the share of continuations that still fail rises most steeply.

use super::failure::{Diagnosis, DiagnosisError};
use super::reasons;
use crate::pool::in_order;
use crate::run::RunOptions;
use winstorm_base::{Fork, SimDuration, SimTime};
use winstorm_scenario::metrics::Likelihood;

/// The maximum number of times to halve the interval in which the failure's probability rises most
/// steeply. The search also stops once the interval is no longer than `RESOLUTION`.
const HALVINGS: usize = 10;
const RESOLUTION: SimDuration = SimDuration::from_millis(100);

impl Diagnosis<'_> {
    /// Estimates how likely the failure had become at various times during the run.
    ///
    /// The run is replayed up to each of `moments` evenly spaced times, and continued from there
    /// `tries` times with fresh random numbers. More times are then added where the share of
    /// failing runs rises most steeply.
    ///
    /// `progress` receives the number of times evaluated so far and the maximum number to be
    /// evaluated.
    ///
    /// # Errors
    ///
    /// Returns a [`DiagnosisError`] if a replay is interrupted, cannot be built, or panics.
    pub fn when(
        &self,
        (moments, tries): (u32, u32),
        threads: usize,
        progress: impl Fn(usize, usize),
    ) -> Result<Likelihood, DiagnosisError> {
        let failure = self.failure.clone();
        let mut curve = Likelihood { failure, tries, points: Vec::new(), reasons: Vec::new() };
        let add = |curve: &mut Likelihood, at: SimTime| -> Result<u32, DiagnosisError> {
            let failed = self.count_failures(at, tries, threads)?;
            if let Err(place) = curve.points.binary_search_by_key(&at, |point| point.0) {
                curve.points.insert(place, (at, failed));
            }
            progress(curve.points.len(), moments as usize + HALVINGS);
            Ok(failed)
        };
        // A share that is too low at one time may still recover by the end of the run.
        let mut last = self.violation.at;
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
            if until.since(from) > RESOLUTION {
                add(&mut curve, SimTime(from.0.midpoint(until.0)))?;
            }
        }
        if let Some([(from, _), (until, _)]) = curve.step() {
            let (_, trace, focus) = self.failure_context()?;
            curve.reasons =
                reasons::moments(&trace, &focus).into_iter().map(|one| one.reason).collect();
            curve.reasons.retain(|reason| from < reason.at && reason.at <= until);
        }
        Ok(curve)
    }

    /// Continues the run from `at` with fresh random numbers `tries` times, and counts failures.
    fn count_failures(
        &self,
        at: SimTime,
        tries: u32,
        threads: usize,
    ) -> Result<u32, DiagnosisError> {
        let work = |n: u64| {
            let options = RunOptions { fork: Fork::new(at, n), ..RunOptions::default() };
            Some(self.rerun(options).map(|other| u32::from(self.violation_in(&other).is_some())))
        };
        let mut outcomes = Vec::new();
        in_order(threads, tries.into(), work, |_, outcome| outcomes.push(outcome));
        outcomes.into_iter().map(|outcome| outcome.map_err(DiagnosisError::Panicked)?).sum()
    }
}
