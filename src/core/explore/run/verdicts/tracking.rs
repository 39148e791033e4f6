//! The state that is kept for the condition of an expectation during a run.
//!
//! A [`Tracking`] cannot own its condition, which belongs to the plan. [`Tracking::new`] chooses
//! the state for each kind of condition, and [`Tracking::evidence`] pairs the two again, so that
//! verdicts match on one enum. A new kind of condition needs an arm in both functions.

use super::checked::Checked;
use super::signal::{Mode, Signal, Truth};
use super::tallies::{TallyWindows, metric_is_final};
use winstorm_base::SimTime;
use winstorm_scenario::{ConditionEvaluation, IntervalCondition, MetricCondition, Tally};

/// The way in which a condition is tracked during a run.
#[derive(Clone)]
pub(crate) enum Tracking {
    /// The value of the condition is recorded as host events and lookups occur.
    Signal(Signal),
    /// The condition limits a count of lookups, and is evaluated at the end of the run.
    Tally(TallyWindows),
    /// The condition is evaluated at the end, from the metrics alone.
    Metric,
    /// The condition is evaluated at the end of the run, from the observations made in these time
    /// intervals.
    Intervals(Vec<(SimTime, SimTime)>),
}

/// A condition together with what has been recorded about it.
#[derive(Copy, Clone)]
pub(crate) enum Evidence<'a> {
    Signal(&'a Signal),
    Aggregate(Aggregate<'a>),
}

/// A condition that has one value for a whole interval, or for the whole run.
#[derive(Copy, Clone)]
pub(crate) enum Aggregate<'a> {
    Tally(&'a Tally, &'a TallyWindows),
    Metric(&'a MetricCondition),
    Intervals(&'a IntervalCondition, &'a [(SimTime, SimTime)]),
}

impl Aggregate<'_> {
    /// Returns whether the rest of an interval cannot change the value `holds` of the condition.
    pub(crate) fn is_final(self, holds: bool) -> bool {
        match self {
            Aggregate::Tally(tally, _) => !holds && tally.is_final,
            Aggregate::Metric(metric) => metric_is_final(metric, holds),
            Aggregate::Intervals(condition, _) => (condition.is_final)(holds),
        }
    }
}

impl Tracking {
    /// Creates the state for a `condition` in the `checked` intervals.
    pub(crate) fn new(condition: &ConditionEvaluation, mode: Mode, checked: &Checked) -> Tracking {
        use ConditionEvaluation::{Each, Event, Interval, Level, Lookup, Metric, Tally};
        let without_intervals = match condition {
            Level(_) | Each(_) => Tracking::Signal(Signal::level(mode, Vec::new())),
            Lookup(..) => Tracking::Signal(Signal::pulses(mode, Vec::new())),
            Event(..) => Tracking::Signal(Signal::events(mode, Vec::new())),
            Tally(tally) => return Tracking::Tally(TallyWindows::new(tally.window, checked)),
            Metric(_) => Tracking::Metric,
            Interval(_) => Tracking::Intervals(Vec::new()),
        };
        without_intervals.rescheduled(checked, SimTime::ZERO).expect("no interval has begun")
    }

    /// Returns the state that the `checked` intervals would have at `now`, or `None` if that needs
    /// something which was not recorded.
    pub(crate) fn rescheduled(&self, checked: &Checked, now: SimTime) -> Option<Tracking> {
        Some(match self {
            Tracking::Signal(signal) => Tracking::Signal(signal.rescheduled(checked, now)?),
            Tracking::Tally(windows) => Tracking::Tally(windows.rescheduled(checked, now)?),
            Tracking::Metric => Tracking::Metric,
            Tracking::Intervals(_) => Tracking::Intervals(checked.intervals.clone()),
        })
    }

    /// Pairs the state with `condition`, which must be the one given to [`Tracking::new`].
    pub(crate) fn evidence<'a>(&'a self, condition: &'a ConditionEvaluation) -> Evidence<'a> {
        use ConditionEvaluation::{Each, Event, Interval, Level, Lookup, Metric, Tally};
        match (condition, self) {
            (Level(_) | Each(_) | Lookup(..) | Event(..), Tracking::Signal(signal)) => {
                Evidence::Signal(signal)
            }
            (Tally(tally), Tracking::Tally(windows)) => {
                Evidence::Aggregate(Aggregate::Tally(tally, windows))
            }
            (Metric(metric), Tracking::Metric) => Evidence::Aggregate(Aggregate::Metric(metric)),
            (Interval(condition), Tracking::Intervals(intervals)) => {
                Evidence::Aggregate(Aggregate::Intervals(condition, intervals))
            }
            // The kinds are listed so that a new one is a compile error here.
            (
                Level(_) | Each(_) | Lookup(..) | Event(..) | Tally(_) | Metric(_) | Interval(_),
                _,
            ) => unreachable!("the tracking was created for another condition"),
        }
    }

    /// Returns the times at which the expectation can fail merely because a checked interval begins
    /// or ends.
    ///
    /// For `always` and `never`, these are the starts of the intervals. For `reach` and `goal`,
    /// they are the ends.
    pub(crate) fn edges(&self) -> Vec<SimTime> {
        let Tracking::Signal(signal) = self else { return Vec::new() };
        match (&signal.truth, signal.mode) {
            (Truth::Pulses(_), _) => Vec::new(),
            (_, Mode::Always | Mode::Never) => {
                signal.intervals.iter().map(|&(from, _)| from).collect()
            }
            (_, Mode::Reach | Mode::Goal { .. }) => {
                signal.intervals.iter().map(|&(_, until)| until).collect()
            }
        }
    }

    /// Returns `true` if a goal with this condition must wait for a step to take effect. Without
    /// the wait, the state left over from before the step could satisfy the goal.
    ///
    /// Returns `false` for conditions on log entries, losses and violations, because these can
    /// occur while the step is still taking effect.
    pub(crate) fn can_hold_before(&self) -> bool {
        match self {
            Tracking::Signal(signal) => !signal.is_of_log_entries,
            Tracking::Tally(..) => true,
            Tracking::Intervals(_) | Tracking::Metric => false,
        }
    }

    /// Restarts the tracking of the condition so that it covers only `interval`. Kinds of tracking
    /// that always count from the start of the run are unchanged.
    pub(crate) fn restart(&mut self, interval: (SimTime, SimTime)) {
        match self {
            Tracking::Signal(signal) => signal.restart(interval),
            Tracking::Tally(windows) => {
                *windows = TallyWindows::new(windows.length, &Checked::exactly(vec![interval]))
            }
            // Such conditions are observed while the step takes effect, so they count from the
            // start.
            Tracking::Metric | Tracking::Intervals(_) => {}
        }
    }

    /// Returns the number of lookups evaluated.
    pub(crate) fn lookups(&self) -> u64 {
        match self {
            Tracking::Signal(signal) => match &signal.truth {
                Truth::Pulses(pulses) => pulses[..signal.intervals.len()]
                    .iter()
                    .map(|counted| counted.good + counted.bad)
                    .sum(),
                Truth::Level(_) => 0,
            },
            Tracking::Tally(windows) => windows.iter().map(|(_, counted)| counted.all).sum(),
            Tracking::Metric | Tracking::Intervals(_) => 0,
        }
    }
}
