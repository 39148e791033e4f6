//! Decides the verdict on one expectation, and whether the rest of a run could change it.
//!
//! 1. The recorded [`Evidence`] yields a verdict of its own, which allows for `never` and for a run
//!    that was cut short.
//! 2. [`Expectation::gap`] overrules that verdict if evidence is missing. Missing evidence never
//!    yields a pass, and never lifts a failure.
//! 3. [`Expectation::reported_verdict`] allows for expectations that another seed may satisfy.
//!
//! No decision reads a text. [`super::wording`] describes the [`Outcome`], and [`super::violation`]
//! locates a failure.

use super::expectation::Expectation;
use super::signal::{Mode, Signal, VerdictWithDetail};
use super::tallies::{
    account_for_empty_windows, evaluate_intervals, evaluate_metric, evaluate_tallies,
};
use super::tracking::{Aggregate, Evidence, Tracking};
use crate::run::schedule::Moments;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::{Metric, Verdict};
use winstorm_scenario::{ExpectKind, Plan, View};

/// The run on which verdicts are given.
#[derive(Copy, Clone)]
pub(super) struct FinishedRun<'a> {
    /// The time at which the run stopped, which may precede its planned end.
    pub end: SimTime,
    pub metrics: &'a [Metric],
    pub view: &'a View<'a>,
}

/// The verdict on an expectation in one run, and its grounds.
pub(super) struct Outcome {
    pub verdict: Verdict,
    /// What the evidence shows, in the words of its signal or aggregate.
    pub finding: String,
    /// The missing evidence that has decided the verdict in place of the finding, if any.
    pub gap: Option<Gap>,
}

/// Evidence that a verdict needs, and that the run did not provide.
#[derive(Copy, Clone)]
pub(super) enum Gap {
    /// The checked period has ended with fewer lookups than `lookups_min`, which is `least`.
    TooFewLookups { least: u64 },
    /// There were fewer lookups than `least`, but the run ended before the checked period did.
    TooFewLookupsSoFar { least: u64 },
    /// A goal still waits for its step to take effect.
    StepWithoutEffect,
    /// None of the hosts that the condition is about has ever been up.
    NeverPoweredOn,
    /// Lookups that are still in progress would violate the expectation if they failed.
    OverdueLookups,
    /// The condition came true `at` this time only because what had not met it was switched off.
    Departure { at: SimTime },
    /// The run ended before `until`, up to which an aggregate could have changed.
    CutShort { until: SimTime },
}

impl Outcome {
    fn of_evidence((verdict, finding): VerdictWithDetail) -> Outcome {
        Outcome { verdict, finding, gap: None }
    }

    fn overruled_by(self, gap: Gap) -> Outcome {
        let verdict = match gap {
            // A scenario sets `lookups_min` in order to fail instead of being inconclusive.
            Gap::TooFewLookups { .. } => Verdict::Fail,
            _ => Verdict::Inconclusive,
        };
        Outcome { verdict, gap: Some(gap), ..self }
    }
}

/// The intervals of an [`Aggregate`] that count toward a verdict.
#[derive(Copy, Clone, PartialEq)]
enum Counted {
    All,
    /// The intervals that have ended, or whose value can no longer change.
    Settled,
}

impl Expectation {
    /// Decides the expectation for `run` alone.
    pub(super) fn outcome(&self, run: FinishedRun<'_>) -> Outcome {
        let found = match self.evidence() {
            // A signal allows for `never` and for incomplete intervals itself.
            Evidence::Signal(signal) => Outcome::of_evidence(signal.evaluate(run.end)),
            Evidence::Aggregate(aggregate) => self.aggregate_outcome(aggregate, run),
        };
        let Some(gap) = self.gap(found.verdict, run) else { return found };
        let has_failed = found.verdict == Verdict::Fail;
        let outcome = found.overruled_by(gap);
        assert!(!has_failed || outcome.verdict == Verdict::Fail, "a gap has lifted a failure");
        outcome
    }

    /// Returns the verdict for the run's result. One run cannot refute `in = "some-run"`.
    pub(super) fn reported_verdict(&self, outcome: &Outcome) -> Verdict {
        match outcome.verdict {
            Verdict::Fail if self.plan.is_for_some_run() => Verdict::Inconclusive,
            verdict => verdict,
        }
    }

    /// Returns whether a trigger that fires later can overturn `verdict`, by moving the checked period.
    pub(super) fn is_provisional(&self, verdict: Verdict, moments: &Moments<'_>) -> bool {
        // One instant refutes `always` and `never`, or satisfies `reach`. Only the opposite verdict
        // depends on where the period ends.
        let (period, needs_whole_period) = match &self.plan.kind {
            ExpectKind::Goal { after, .. } => return moments.is_provisional(*after),
            ExpectKind::Always(period) | ExpectKind::Never(period) => {
                (period, verdict == Verdict::Pass)
            }
            ExpectKind::Reach(period) | ExpectKind::ReachInSomeRun(period) => {
                (period, verdict == Verdict::Fail)
            }
        };
        // A share or a total depends on the whole period, whatever the verdict is.
        let is_aggregate = matches!(self.evidence(), Evidence::Aggregate(_));
        moments.is_provisional(period.from)
            || moments.is_provisional(period.until) && (needs_whole_period || is_aggregate)
    }

    /// Returns whether the expectation has failed in `run`, and would fail however the run went on.
    pub(super) fn has_failed(&self, run: FinishedRun<'_>) -> bool {
        self.final_verdict(run) == Some(Verdict::Fail)
    }

    /// Returns whether the condition is as it should be at the end of `run`, and time alone cannot
    /// make the expectation fail.
    pub(super) fn is_at_rest(&self, run: FinishedRun<'_>) -> bool {
        let now = run.end;
        let verdict = self.final_verdict(run);
        // After a final pass, the value of the condition no longer matters.
        if verdict == Some(Verdict::Pass) {
            return true;
        }
        // A system in the wrong state has not recovered, even if the failure is already final.
        if matches!(self.evidence(), Evidence::Signal(signal) if signal.is_wrong_now()) {
            return false;
        }
        if verdict == Some(Verdict::Fail) {
            return true;
        }
        // An undecided `reach` or goal fails if nothing happens, and an interval that has not begun
        // has not been tested.
        let must_only_continue = matches!(self.mode, Mode::Always | Mode::Never);
        let has_begun = self.checked.intervals.iter().all(|&(from, _)| from < now);
        let holds_so_far = match self.evidence() {
            Evidence::Signal(signal) => signal.is_past_final(now),
            // Metrics are computed only at the end, and most depend on the length of the run.
            Evidence::Aggregate(Aggregate::Metric(_)) => false,
            Evidence::Aggregate(aggregate) => {
                self.evaluate(aggregate, Counted::All, run).0 != Verdict::Fail
            }
        };
        must_only_continue && has_begun && holds_so_far
    }

    /// Returns the verdict if the rest of the run cannot change it.
    fn final_verdict(&self, run: FinishedRun<'_>) -> Option<Verdict> {
        let is_final = match self.evidence() {
            Evidence::Signal(signal) => signal.is_past_final(run.end),
            Evidence::Aggregate(aggregate) => !matches!(aggregate, Aggregate::Metric(_)),
        };
        // A goal that waits for a step gets a new interval when the step takes effect.
        if !is_final || !self.awaits.is_empty() {
            return None;
        }
        let verdict = self.outcome(run).verdict;
        // A signal passes if some of its intervals do, although others are still open.
        let is_open =
            matches!(self.evidence(), Evidence::Signal(signal) if signal.may_still_fail(run.end));
        match verdict {
            Verdict::Pass if is_open => None,
            Verdict::Inconclusive => None,
            verdict => Some(verdict),
        }
    }

    pub(super) fn evidence(&self) -> Evidence<'_> {
        self.tracking.evidence(&self.plan.condition.evaluation)
    }

    /// Returns the gap that overrules the verdict `found` of the evidence. The first rule that applies
    /// decides.
    fn gap(&self, found: Verdict, run: FinishedRun<'_>) -> Option<Gap> {
        let FinishedRun { end, view, .. } = run;
        let unmet_minimum = self.plan.lookups_min.filter(|&least| self.tracking.lookups() < least);

        // This rule is first because it alone fails the expectation, whatever the few lookups show.
        if let Some(least) = unmet_minimum
            && self.until(view.plan) <= end
        {
            return Some(Gap::TooFewLookups { least });
        }
        // The remaining gaps are inconclusive, and would hide a failure that was observed.
        if found == Verdict::Fail {
            return None;
        }

        // From here on, the order selects only the reason that is reported.
        if let Some(least) = unmet_minimum {
            return Some(Gap::TooFewLookupsSoFar { least });
        }
        // The state before the step says nothing about the time after it.
        if found == Verdict::Pass && !self.awaits.is_empty() {
            return Some(Gap::StepWithoutEffect);
        }
        // This also replaces an inconclusive finding, such as "no lookups", by its cause.
        let about = &self.plan.condition.about;
        if !about.is_empty() && about.iter().all(|&host| view.hosts.first_up(host).is_none()) {
            return Some(Gap::NeverPoweredOn);
        }
        if found == Verdict::Pass
            && let (Mode::Goal { .. } | Mode::Reach, Evidence::Signal(signal)) =
                (self.mode, self.evidence())
            && let Some(&at) = self.departures.iter().find(|&&at| signal.is_first_met_at(at))
        {
            return Some(Gap::Departure { at });
        }
        // This rule is last because it only qualifies the finding, which the others make void.
        if found == Verdict::Pass && self.depends_on_overdue_lookups(end) {
            return Some(Gap::OverdueLookups);
        }
        None
    }

    /// Returns whether the lookups that are overdue at the `end` of the run can still violate the
    /// expectation.
    fn depends_on_overdue_lookups(&self, end: SimTime) -> bool {
        if self.overdue == 0 || self.mode != Mode::Always {
            return false;
        }
        let is_open = |&(from, until): &(SimTime, SimTime)| (from..=until).contains(&end);
        match self.evidence() {
            Evidence::Signal(signal) => signal.intervals.iter().any(is_open),
            Evidence::Aggregate(Aggregate::Tally(tally, windows)) => {
                windows.iter().any(|(window, counted)| {
                    is_open(&window) && !counted.holds_with_misses(tally, self.overdue)
                })
            }
            Evidence::Aggregate(Aggregate::Metric(_) | Aggregate::Intervals(..)) => false,
        }
    }

    /// Returns the verdict on `aggregate`. If the run was cut short, the verdict is inconclusive
    /// unless the rest of the run could not have changed it.
    fn aggregate_outcome(&self, aggregate: Aggregate<'_>, run: FinishedRun<'_>) -> Outcome {
        let mut so_far = self.evaluate(aggregate, Counted::All, run);
        if let Aggregate::Tally(tally, windows) = aggregate
            && tally.window.is_some()
        {
            so_far = account_for_empty_windows(so_far, self.mode, windows);
        }
        let so_far = Outcome::of_evidence(so_far);
        let until = self.until(run.view.plan);
        if until <= run.end || so_far.verdict == Verdict::Inconclusive {
            return so_far;
        }

        // One settled interval is enough for this verdict; the opposite needs all the intervals.
        let final_verdict = match self.mode {
            Mode::Always | Mode::Never => Verdict::Fail,
            Mode::Reach | Mode::Goal { .. } => Verdict::Pass,
        };
        let settled = Outcome::of_evidence(self.evaluate(aggregate, Counted::Settled, run));
        if settled.verdict == final_verdict {
            return settled;
        }
        so_far.overruled_by(Gap::CutShort { until })
    }

    /// Returns the verdict over the `counted` intervals of `aggregate`.
    fn evaluate(
        &self,
        aggregate: Aggregate<'_>,
        counted: Counted,
        run: FinishedRun<'_>,
    ) -> VerdictWithDetail {
        let FinishedRun { end, metrics, view } = run;
        let is_counted = |until: SimTime, holds: bool| {
            counted == Counted::All || until <= end || aggregate.is_final(holds)
        };
        let (of_condition, detail) = match aggregate {
            Aggregate::Tally(tally, windows) => {
                let mut windows = Vec::from_iter(windows.iter());
                windows.retain(|&((_, until), lookups)| is_counted(until, lookups.holds(tally)));
                evaluate_tallies(tally, self.mode, &windows, end)
            }
            Aggregate::Metric(metric) => {
                let (verdict, detail) = evaluate_metric(metric, self.mode, metrics);
                // A metric has no interval that could end before the run does.
                if is_counted(SimTime::MAX, verdict == Verdict::Pass) {
                    (verdict, detail)
                } else {
                    (Verdict::Inconclusive, detail)
                }
            }
            Aggregate::Intervals(condition, intervals) => {
                let mut intervals = intervals.to_vec();
                intervals.retain(|&(from, until)| {
                    let (holds, _) = (condition.evaluate)(view, (from, until.min(end)));
                    is_counted(until, holds)
                });
                evaluate_intervals(condition, self.mode, &intervals, view, end)
            }
        };
        (self.mode.verdict_from(of_condition), detail)
    }

    /// Returns the last time that is relevant to the expectation.
    fn until(&self, plan: &Plan) -> SimTime {
        let last = match &self.tracking {
            Tracking::Signal(Signal { intervals, .. }) | Tracking::Intervals(intervals) => {
                intervals.iter().map(|&(_, until)| until).max()
            }
            Tracking::Tally(windows) => windows.iter().map(|((_, until), _)| until).max(),
            Tracking::Metric => Some(SimTime::ZERO + plan.duration),
        };
        last.unwrap_or(SimTime::ZERO)
    }
}
