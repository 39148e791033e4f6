//! The state that is kept for the condition of an expectation during a run.
//!
//! A [`Tracking`] cannot own its condition, which belongs to the plan. [`Tracking::new`] chooses
//! the state for each kind of condition, and [`Tracking::evidence`] pairs the two again, so that
//! verdicts match on one enum. A new kind of condition needs an arm in both functions.

use super::checked::Checked;
use super::signal::{Mode, Signal, Truth};
use super::tallies::{TallyWindows, metric_is_final};
use winstorm_base::SimTime;
use winstorm_scenario::{
    AffectedHosts, ConditionEvaluation, Confirmation, IntervalCondition, MetricCondition,
    PerHostCondition, Tally, View,
};
use winstorm_sim::{HostEvent, HostId};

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

/// The current values of a condition that is evaluated per host.
#[derive(Clone, Default)]
pub(crate) struct Members {
    /// The index of the first host to which the condition applies.
    first: usize,
    /// The value on each host from `first` on, or `None` if the condition does not apply to it.
    values: Vec<Option<Member>>,
    /// The number of hosts that are [`Member::Good`].
    good: usize,
    /// The number of hosts that are [`Member::Unconfirmed`].
    unconfirmed: usize,
}

/// The value of a condition on one host.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Member {
    Bad,
    /// The predicate holds, but its [`Confirmation`] is lacking.
    Unconfirmed,
    Good,
}

impl Members {
    pub(crate) fn new(each: &PerHostCondition, view: &View<'_>) -> Members {
        let indices = || each.hosts.iter().map(|host| host.index());
        let first = indices().min().unwrap_or(0);
        let values = vec![None; indices().max().map_or(0, |last| last + 1 - first)];
        let mut members = Members { first, values, good: 0, unconfirmed: 0 };
        for &host in &each.hosts {
            members.values[host.index() - first] = Some(Member::Bad);
            members.update(host, each, view);
        }
        members
    }

    /// Evaluates the condition again for the hosts that `event` may affect. Returns `false` if the
    /// condition applies to none of them.
    pub(crate) fn on_event(
        &mut self,
        event: &HostEvent<'_>,
        each: &PerHostCondition,
        view: &View<'_>,
    ) -> bool {
        let mut is_affected = self.update(event.host, each, view);
        let Some(Confirmation { servers, affected, .. }) = &each.confirmation else {
            return is_affected;
        };
        if servers.binary_search(&event.host).is_ok() {
            let hosts = match affected(&event.kind, self.unconfirmed > 0, view) {
                AffectedHosts::Only(hosts) => hosts,
                AffectedHosts::All => &each.hosts,
            };
            for &host in hosts {
                if self.value_of(host).is_some_and(|value| value != Member::Bad) {
                    is_affected |= self.update(host, each, view);
                }
            }
        }
        is_affected
    }

    fn value_of(&self, host: HostId) -> Option<Member> {
        *self.values.get(host.index().checked_sub(self.first)?)?
    }

    /// Evaluates the condition again for `host`. Returns `false` if it does not apply to the host.
    fn update(&mut self, host: HostId, each: &PerHostCondition, view: &View<'_>) -> bool {
        let Some(old) = self.value_of(host) else { return false };
        let new = if !(each.holds)(host, view) {
            Member::Bad
        } else if each.confirmation.as_ref().is_some_and(|by| !(by.is_confirmed)(host, view)) {
            Member::Unconfirmed
        } else {
            Member::Good
        };
        self.values[host.index() - self.first] = Some(new);
        for (count, counted) in
            [(&mut self.good, Member::Good), (&mut self.unconfirmed, Member::Unconfirmed)]
        {
            *count = *count + usize::from(new == counted) - usize::from(old == counted);
        }
        true
    }

    /// Returns the number of hosts for which the condition holds.
    pub(crate) fn good(&self) -> usize {
        self.good
    }

    pub(crate) fn are_enough(&self, each: &PerHostCondition) -> bool {
        each.at_least.is_reached(self.good as u64, each.hosts.len() as u64)
    }
}
