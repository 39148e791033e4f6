//! Finds the point of no return of a failure.
//!
//! The run is replayed up to a given time and then continued with fresh random numbers, many times.
//! The failure originates where the share of continuations that still fail rises most steeply.

use super::failure::Diagnosis;
use super::focus::Focus;
use super::reasons;
use crate::run::RunOptions;
use crate::run::execution::early_end::EarlyEnd;
use crate::run::snapshots::Snapshots;
use crate::studies::runner::TrialError;
use winstorm_base::{Fork, SimDuration, SimTime};
use winstorm_scenario::metrics::Likelihood;

/// The maximum number of times to halve the interval in which the failure's probability rises most
/// steeply. The search also stops once the interval is no longer than `RESOLUTION`.
const HALVINGS: usize = 10;
const RESOLUTION: SimDuration = SimDuration::from_millis(100);

/// The options of [`Diagnosis::when`].
#[derive(Copy, Clone, Debug)]
pub struct OnsetOptions {
    /// The number of evenly spaced times from which the run is continued.
    pub moments: u32,
    /// The number of continuations from each time.
    pub tries: u32,
    /// Whether a continuation goes on after the system has recovered.
    pub runs_to_end: bool,
}

impl Diagnosis<'_> {
    /// Estimates how likely the failure had become at various times during the run.
    ///
    /// The run is replayed up to each of `moments` evenly spaced times, and continued from there
    /// `tries` times with fresh random numbers. More times are then added where the share of
    /// failing runs rises most steeply.
    ///
    /// # Errors
    ///
    /// Returns a [`TrialError`] if a replay is interrupted, cannot be built, or panics.
    pub fn when(&self, mut options: OnsetOptions) -> Result<Likelihood, TrialError> {
        // A failure that needs no fault can occur at any time, however calm the system seems.
        if !options.runs_to_end {
            options.runs_to_end = !self.passes_in(&*self.trial(self.plan, self.without_faults())?);
        }
        let OnsetOptions { moments, tries, .. } = options;
        let failure = self.failure.clone();
        let mut curve = Likelihood {
            failure,
            tries,
            runs: 0,
            ended_early: 0,
            points: Vec::new(),
            reasons: Vec::new(),
        };
        let add = |curve: &mut Likelihood, at: SimTime| -> Result<u32, TrialError> {
            let failed = self.count_failures(at, options, &mut curve.ended_early)?;
            curve.runs += u64::from(tries);
            if let Err(place) = curve.points.binary_search_by_key(&at, |point| point.0) {
                curve.points.insert(place, (at, failed));
            }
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
            let at = self.failure_time()?;
            let trace = self.causal_trace(at, RunOptions::default())?;
            let focus = Focus::of(self, at, &trace, &Default::default());
            curve.reasons =
                reasons::moments(&trace, &focus).into_iter().map(|one| one.reason).collect();
            curve.reasons.retain(|reason| from < reason.at && reason.at <= until);
        }
        Ok(curve)
    }

    /// Continues the run from `at` with fresh random numbers, and returns the number of failures.
    /// Adds the continuations that end because the system has recovered to `ended_early`.
    fn count_failures(
        &self,
        at: SimTime,
        options: OnsetOptions,
        ended_early: &mut u64,
    ) -> Result<u32, TrialError> {
        let snapshots = self.snapshots_until(at)?;
        // The original run may itself have seemed to recover before it failed.
        let on_recovery_from = (!options.runs_to_end).then_some(at.max(self.violation.at));
        let early_end = EarlyEnd { on_failure_of: self.failure_index(), on_recovery_from };
        let continuation = |n: u64| {
            let fork = Fork::new(at, n);
            let options = RunOptions {
                seed: Some(self.result.seed),
                until: Some(SimTime::ZERO + self.result.sim_time),
                fork,
                early_end,
                resumes_from: Some(&snapshots),
                ..RunOptions::default()
            };
            self.runner.run(&self.result.scenario, self.plan, options)
        };
        let mut failed = 0;
        self.runner.try_each(options.tries.into(), continuation, |_, other| {
            let has_failed =
                self.outcome_in(&other).is_some_and(|outcome| outcome.violation.is_some());
            failed += u32::from(self.violation_in(&other).is_some());
            *ended_early +=
                u64::from(!has_failed && other.ends_early && other.sim_time < self.result.sim_time);
        })?;
        Ok(failed)
    }

    /// Replays the run for a snapshot at `at`, and returns it with the earlier ones. Those are needed
    /// if a fork draws the length of a fault again that has already begun.
    fn snapshots_until(&self, at: SimTime) -> Result<Snapshots, TrialError> {
        if at == SimTime::ZERO || self.runner.snapshots_max(self.plan) == 0 {
            return Ok(Snapshots::default());
        }
        let earlier = self.snapshots.into_iter().flat_map(Snapshots::times);
        let mut snapshots = Snapshots::at(earlier.chain([at]), 0);
        self.rerun(RunOptions {
            until: Some(at),
            snapshots: Some(&mut snapshots),
            ..RunOptions::default()
        })?;
        Ok(snapshots)
    }
}
