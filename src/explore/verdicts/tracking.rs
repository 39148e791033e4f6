//! The state that is kept for the condition of an expectation during a run.

use super::signal::{Mode, Signal, Truth};
use super::tallies::{CountedLookups, windows_of};
use crate::recording::active_intervals::ActiveIntervals;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::{
    AffectedHosts, ConditionEvaluation, Confirmation, PerHostCondition, Tally, View,
};
use winstorm_sim::{HostEvent, HostId};

/// The way in which a condition is tracked during a run.
pub(crate) enum Tracking {
    Signal(Signal),
    /// The condition limits a count of lookups, and is evaluated at the end of the run. The fields
    /// are the time intervals, the lookups counted in each, and the intervals that are in progress.
    Tally(Vec<(SimTime, SimTime)>, Vec<CountedLookups>, ActiveIntervals),
    /// The condition is evaluated at the end, from the metrics alone.
    Metric,
    /// The condition is evaluated at the end of the run, from the observations made in these time
    /// intervals.
    Intervals(Vec<(SimTime, SimTime)>),
}

impl Tracking {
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

    /// Creates a tracker that counts lookups in each of the time intervals `intervals`. If `tally`
    /// specifies a window length, the intervals are divided into windows, and each window is
    /// counted separately.
    pub(crate) fn tally(tally: &Tally, intervals: &[(SimTime, SimTime)]) -> Tracking {
        let mut intervals: Vec<_> = match tally.window {
            Some(window) => intervals.iter().flat_map(|&s| windows_of(s, window)).collect(),
            None => intervals.to_vec(),
        };
        intervals.sort();
        let counted = vec![CountedLookups::default(); intervals.len()];
        let active = ActiveIntervals::new(&intervals, SimDuration::ZERO);
        Tracking::Tally(intervals, counted, active)
    }

    /// Returns `true` if a goal with this condition must wait for a step to take effect. Without
    /// the wait, the state left over from before the step could satisfy the goal.
    ///
    /// Returns `false` for conditions on log entries, losses and violations, because these can
    /// occur while the step is still taking effect.
    pub(crate) fn can_hold_before(&self) -> bool {
        match self {
            Tracking::Signal(signal) => !signal.silence_counts,
            Tracking::Tally(..) => true,
            Tracking::Intervals(_) | Tracking::Metric => false,
        }
    }

    /// Restarts the tracking of the condition so that it covers only `interval`. Kinds of tracking
    /// that always count from the start of the run are unchanged.
    pub(crate) fn restart(&mut self, how: &ConditionEvaluation, interval: (SimTime, SimTime)) {
        match (&mut *self, how) {
            (Tracking::Signal(signal), _) => signal.restart(interval),
            (Tracking::Tally(..), ConditionEvaluation::Tally(tally)) => {
                *self = Tracking::tally(tally, &[interval])
            }
            // Such conditions are observed while the step takes effect, so they count from the
            // start.
            _ => {}
        }
    }

    /// Returns the number of lookups evaluated.
    pub(crate) fn lookups(&self) -> u64 {
        match self {
            Tracking::Signal(signal) => match &signal.truth {
                Truth::Pulses(pulses) => pulses.iter().map(|p| p.good + p.bad).sum(),
                Truth::Level(_) => 0,
            },
            Tracking::Tally(_, tallies, _) => tallies.iter().map(|tally| tally.all).sum(),
            Tracking::Metric | Tracking::Intervals(_) => 0,
        }
    }
}

/// The current values of a condition that is evaluated per host.
#[derive(Default)]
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
