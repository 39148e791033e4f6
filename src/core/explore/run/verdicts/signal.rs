//! Evaluates a condition over time, by comparing when it was true with when it had to be.
//!
//! A condition is either a *level*, which is true or false at every moment ("the databases agree"),
//! or a series of *pulses* (each lookup is correct or not). Both are recorded during the run and
//! evaluated at its end.
//!
//! Values must be recorded in order of time, because the histories are searched by bisection. A
//! level starts as `false`, its changes alternate, and only its last value at an instant counts.
//! A checked interval includes both of its ends.
//!
//! [`Signal::evaluate`] words a failure and [`Signal::first_violation`] dates it, so a new way to
//! fail needs a case in both.

use super::checked::{Checked, CountsSoFar, Interval};
use crate::run::recording::active_intervals::ActiveIntervals;
use std::borrow::Cow;
use std::cmp::Reverse;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::Amount;
use winstorm_scenario::metrics::Verdict::{self, Fail, Inconclusive, Pass};
use winstorm_scenario::{Offenders, amounts};
use winstorm_sim::HostId;

/// When a condition must hold.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Mode {
    Never,
    Always,
    /// The condition must become true by the end of the interval, and then remain true for the
    /// duration `stays`.
    Goal {
        stays: SimDuration,
    },
    Reach,
}

impl Mode {
    /// Returns the value that the condition must have: `false` for `never`, and otherwise `true`.
    pub(crate) fn wanted_value(self) -> bool {
        self != Mode::Never
    }

    /// Converts a verdict on whether the condition held into the verdict on the expectation.
    pub(crate) fn verdict_from(self, of_condition: Verdict) -> Verdict {
        match (self, of_condition) {
            (Mode::Never, Pass) => Fail,
            (Mode::Never, Fail) => Pass,
            (_, verdict) => verdict,
        }
    }

    /// Returns the time for which the condition must remain true after the end of an interval.
    fn stays(self) -> SimDuration {
        if let Mode::Goal { stays } = self { stays } else { SimDuration::ZERO }
    }
}

/// The recorded values of a condition over time.
#[derive(Clone, Debug)]
pub(crate) enum Truth {
    /// The history of a condition that is true or false at every instant.
    Level(Vec<Change>),
    /// The history of a condition that is tested only on individual events, such as lookups. Holds
    /// a summary of the results for each interval of [`Signal::intervals`], and then of
    /// [`Signal::reserve`].
    Pulses(Vec<Pulses>),
}

/// A change of a level to `value`.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Change {
    at: SimTime,
    value: bool,
}

/// A summary of the pulses within one time interval. A pulse is a single event, such as a lookup,
/// that either satisfies a condition (good) or does not (bad).
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Pulses {
    pub good: u64,
    pub bad: u64,
    pub first_good: Option<SimTime>,
    pub first_bad: Option<SimTime>,
    pub last_bad: Option<SimTime>,
    /// The time of the first event that satisfied the condition after the last event that did not.
    pub good_since: Option<SimTime>,
    pub last: Option<SimTime>,
}

impl Pulses {
    /// Returns the time of the event to report if an expectation with `mode` fails, or `None` if
    /// there is no such event.
    ///
    /// For `Always`, this is the first event that contradicts the condition. For `Never`, it is the
    /// first event that satisfies the condition. For the other modes, it is the last event that
    /// contradicts the condition.
    fn violating_pulse(&self, mode: Mode) -> Option<SimTime> {
        match mode {
            Mode::Always => self.first_bad,
            Mode::Never => self.first_good,
            Mode::Reach | Mode::Goal { .. } => self.last_bad,
        }
    }
}

/// The state at a time when a condition had the value that it must not have.
#[derive(Clone, Default, Debug)]
pub(crate) struct Observation {
    /// A description of the state, unless that of the condition is enough.
    pub description: Option<String>,
    /// The hosts and objects that were to blame, if the condition can tell.
    pub offenders: Option<Offenders>,
    /// The host whose event had just given the condition that value, if one had.
    pub changed_by: Option<HostId>,
}

/// The first period in which a signal violated its expectation.
pub(crate) struct FailedPeriod {
    /// The time since which the condition has had the wrong value, or else the start of the interval.
    pub since: SimTime,
    /// The time of the violation.
    pub at: SimTime,
    /// The state at `at`, with the host that changed the condition at `since`.
    pub observation: Observation,
}

/// The recorded history of a condition, with the intervals in which it must hold.
#[derive(Clone, Debug)]
pub(crate) struct Signal {
    pub mode: Mode,
    pub intervals: Vec<(SimTime, SimTime)>,
    /// The intervals that are recorded only because a trigger may extend the checked ones.
    reserve: Vec<Interval>,
    pub truth: Truth,
    /// The intervals in which a pulse currently counts. Unused for a level.
    active: ActiveIntervals,
    /// The time intervals during which the condition applied to no host, such as while a cluster
    /// group had no owner. The condition keeps its previous value during these intervals. The last
    /// interval ends at `SimTime::MAX` for as long as it lasts.
    no_subject: Vec<(SimTime, SimTime)>,
    /// A description of the event that caused each change in the condition's value, with the time
    /// of the change.
    causes: Vec<(SimTime, String)>,
    /// The observations made when the condition had an unexpected value, each with its time.
    observations: Vec<(SimTime, Observation)>,
    /// Whether the pulses are event log entries. A missing entry is a definite result, whereas
    /// making no lookup proves nothing.
    pub is_of_log_entries: bool,
    /// See [`Condition::must_last`](winstorm_scenario::Condition::must_last).
    pub must_last: SimDuration,
    /// The start and end of the latest period of truth that was discarded as too short.
    discarded: Option<(SimTime, SimTime)>,
}

/// The maximum number of causes, and of observations, kept per condition. Later changes are
/// reported without them.
const CAUSES_MAX: usize = 1000;
/// The explanation given with a verdict when the condition's target, such as `owner-of GROUP`,
/// matches no host.
const NO_SUBJECT: &str = "the condition applied to no host";
/// The explanation given with a verdict when a goal's condition already held at the start of the
/// allowed time. The start time is appended to this text.
const HELD_ALREADY: &str = "already true at";

/// A verdict with its reason.
pub(crate) type VerdictWithDetail = (Verdict, String);

impl Signal {
    pub(crate) fn level(mode: Mode, intervals: Vec<(SimTime, SimTime)>) -> Signal {
        Signal::new(mode, intervals, Truth::Level(Vec::new()))
    }

    pub(crate) fn pulses(mode: Mode, intervals: Vec<(SimTime, SimTime)>) -> Signal {
        let truth = Truth::Pulses(vec![Pulses::default(); intervals.len()]);
        let active = ActiveIntervals::new(&intervals, mode.stays());
        Signal { active, ..Signal::new(mode, intervals, truth) }
    }

    fn new(mode: Mode, intervals: Vec<(SimTime, SimTime)>, truth: Truth) -> Signal {
        Signal {
            mode,
            intervals,
            reserve: Vec::new(),
            truth,
            active: ActiveIntervals::default(),
            no_subject: Vec::new(),
            causes: Vec::new(),
            observations: Vec::new(),
            is_of_log_entries: false,
            must_last: SimDuration::ZERO,
            discarded: None,
        }
    }

    /// Creates a signal that tracks a condition on discrete events, such as event log entries.
    ///
    /// If no event occurs in an interval, the condition counts as false for that interval, not as
    /// inconclusive.
    pub(crate) fn events(mode: Mode, intervals: Vec<(SimTime, SimTime)>) -> Signal {
        Signal { is_of_log_entries: true, ..Signal::pulses(mode, intervals) }
    }

    /// Sets the condition's value at the start of the run. `None` means that the condition does not
    /// apply to any host yet.
    pub(crate) fn set_first(&mut self, value: Option<bool>) {
        match value {
            Some(value) => self.set(SimTime::ZERO, value),
            None => self.set_no_subject(SimTime::ZERO),
        }
    }

    /// Records that the condition applies to no host from `now` until the next call to `set`.
    pub(crate) fn set_no_subject(&mut self, now: SimTime) {
        if matches!(self.truth, Truth::Level(_))
            && self.no_subject.last().is_none_or(|&(_, until)| until != SimTime::MAX)
        {
            self.no_subject.push((now, SimTime::MAX));
        }
    }

    /// Sets the condition's value from `now` on. If the value changed, calls `cause` and records
    /// its description of the change.
    pub(crate) fn set_by(&mut self, now: SimTime, value: bool, cause: impl FnOnce() -> String) {
        self.set(now, value);
        if self.has_changed_at(now)
            && self.causes.last().is_none_or(|&(at, _)| at != now)
            && self.causes.len() < CAUSES_MAX
        {
            self.causes.push((now, cause()));
        }
    }

    /// Returns whether the condition is a level whose latest change was at `now`.
    pub(crate) fn has_changed_at(&self, now: SimTime) -> bool {
        let Truth::Level(changes) = &self.truth else { return false };
        changes.last().is_some_and(|change| change.at == now)
    }

    /// Returns whether the condition is a level that became true at `at`, for the first time in a checked
    /// interval.
    pub(crate) fn is_first_met_at(&self, at: SimTime) -> bool {
        let Truth::Level(changes) = &self.truth else { return false };
        let Ok(index) = changes.binary_search_by_key(&at, |change| change.at) else { return false };
        let false_since = changes[..index].last().map_or(SimTime::ZERO, |change| change.at);
        changes[index].value
            && self
                .intervals
                .iter()
                .any(|&(from, until)| (false_since..at).contains(&from) && at <= until)
    }

    /// Returns the cause of the change at `at` as a suffix for a message, or an empty string.
    fn cause_suffix(&self, at: SimTime) -> String {
        let found = self.causes.binary_search_by_key(&at, |&(time, _)| time);
        found.map_or(String::new(), |place| format!(" ({})", self.causes[place].1))
    }

    /// Records the state at time `at`, which `observe` returns, if the condition does not have the
    /// expected value.
    pub(crate) fn note(&mut self, at: SimTime, observe: impl FnOnce() -> Observation) {
        let is_broken = match &self.truth {
            Truth::Level(_) => self.is_wrong_now(),
            Truth::Pulses(_) => self.may_cite(at),
        };
        // The state at an instant is its last one, but the first event has made the change.
        let earlier = self.observations.pop_if(|(time, _)| *time == at);
        if is_broken && self.observations.len() < CAUSES_MAX {
            let mut observation = observe();
            observation.changed_by =
                earlier.and_then(|(_, first)| first.changed_by).or(observation.changed_by);
            self.observations.push((at, observation));
        }
    }

    /// Like [`Signal::note`], but only if the condition has changed at time `now`.
    pub(crate) fn note_change(&mut self, now: SimTime, observe: impl FnOnce() -> Observation) {
        if self.has_changed_at(now) {
            self.note(now, observe);
        }
    }

    fn observation(&self, at: SimTime) -> Option<&Observation> {
        self.observations.iter().rfind(|(time, _)| *time == at).map(|(_, observation)| observation)
    }

    /// Returns `lead` and a description of the state observed at time `at`, to be appended to a
    /// message. Returns an empty string if there is no such description.
    fn state_suffix(&self, lead: &str, at: SimTime) -> String {
        let state = self.observation(at).and_then(|seen| seen.description.as_ref());
        state.map_or(String::new(), |state| format!("{lead}{state}"))
    }

    /// Sets the condition's value from `now` until the next call.
    pub(crate) fn set(&mut self, now: SimTime, value: bool) {
        if let Some((_, until @ SimTime::MAX)) = self.no_subject.last_mut() {
            *until = now;
        }
        let Truth::Level(changes) = &mut self.truth else { return };
        if value_after(changes) == value {
            return;
        }
        match (changes.last().copied(), self.discarded.take()) {
            // The period that was discarded at this instant has not ended after all.
            (_, Some((from, until))) if until == now => {
                changes.push(Change { at: from, value: true })
            }
            // Two changes at the same instant cancel out.
            (Some(last), _) if last.at == now => _ = changes.pop(),
            // The condition was true too briefly to count.
            (Some(last), _) if last.value && now.since(last.at) < self.must_last => {
                changes.pop();
                self.discarded = Some((last.at, now));
            }
            _ => changes.push(Change { at: now, value }),
        }
    }

    /// Makes `interval` the only interval in which the condition is evaluated, and discards the
    /// individual events counted so far.
    pub(crate) fn restart(&mut self, interval: (SimTime, SimTime)) {
        if let Truth::Pulses(pulses) = &mut self.truth {
            *pulses = vec![Pulses::default()];
            self.active = ActiveIntervals::new(&[interval], self.mode.stays());
        }
        self.intervals = vec![interval];
    }

    /// Returns the signal as it would be at `now` if it had always had the `checked` intervals, or
    /// `None` if a part of them has passed unrecorded.
    pub(crate) fn rescheduled(&self, checked: &Checked, now: SimTime) -> Option<Signal> {
        let old = self.intervals.iter().chain(&self.reserve).copied();
        let so_far = match &self.truth {
            Truth::Pulses(pulses) => CountsSoFar::new(old.zip(pulses.iter().copied()), now),
            // A level has no counts, but its state is observed at the edges of the intervals.
            Truth::Level(_) => CountsSoFar::new(old.map(|old| (old, Pulses::default())), now),
        };
        let reserve = Vec::from_iter(checked.longest());
        let all = [&checked.intervals[..], &reserve].concat();
        let counts = all.iter().map(|&interval| so_far.of(interval)).collect::<Option<_>>()?;

        let mut signal = Signal { intervals: checked.intervals.clone(), reserve, ..self.clone() };
        if let Truth::Pulses(pulses) = &mut signal.truth {
            *pulses = counts;
            signal.active = ActiveIntervals::new(&all, self.mode.stays());
        }
        Some(signal)
    }

    /// Returns whether the condition is a level that has the value which it must not have.
    pub(crate) fn is_wrong_now(&self) -> bool {
        matches!(&self.truth, Truth::Level(changes) if value_after(changes) != self.mode.wanted_value())
    }

    /// Returns whether the recorded past cannot be reinterpreted: the condition has a subject, and
    /// has not just become true for what may prove too short a time.
    pub(crate) fn is_past_final(&self, now: SimTime) -> bool {
        let Truth::Level(changes) = &self.truth else { return true };
        self.without_subject_at(now).is_none()
            && changes.last().is_none_or(|last| !last.value || now.since(last.at) >= self.must_last)
    }

    /// Returns `true` if the event recorded at time `now` is the one that would be reported if the
    /// expectation fails.
    pub(crate) fn may_cite(&self, now: SimTime) -> bool {
        let Truth::Pulses(pulses) = &self.truth else { unreachable!("a level has no pulses") };
        self.active.current().any(|index| pulses[index].violating_pulse(self.mode) == Some(now))
    }

    /// Counts an event, such as a lookup, in every interval that contains `now`. `good` is whether
    /// the event satisfies the condition.
    pub(crate) fn pulse(&mut self, now: SimTime, good: bool) {
        let Truth::Pulses(pulses) = &mut self.truth else { unreachable!("a level has no pulses") };
        for index in self.active.advance_to(now) {
            let pulses = &mut pulses[index];
            pulses.last = Some(now);
            if good {
                pulses.good += 1;
                pulses.first_good.get_or_insert(now);
                pulses.good_since.get_or_insert(now);
            } else {
                pulses.bad += 1;
                pulses.first_bad.get_or_insert(now);
                pulses.last_bad = Some(now);
                pulses.good_since = None;
            }
        }
    }

    /// Returns an explanation if too few lookups were made to confirm that a goal kept holding, and
    /// `None` otherwise.
    ///
    /// A goal may be required to hold for some time after it is reached. The goal is unconfirmed if
    /// a final stretch without lookups makes up more than half of that time.
    fn why_unconfirmed(&self, pulses: &Pulses, end: SimTime) -> Option<String> {
        let Mode::Goal { stays } = self.mode else { return None };
        if self.is_of_log_entries {
            return None;
        }
        let (since, last) = pulses.good_since.zip(pulses.last)?;
        let required_until = (since + stays).min(end);
        let is_unconfirmed =
            last < required_until && required_until.since(last) > SimDuration(stays.0 / 2);
        is_unconfirmed.then(|| {
            format!(
                "reached at {since:#} and must hold for {stays}, but there were no lookups after \
                 {last:#}"
            )
        })
    }

    /// Returns the verdict on the interval at `index`, in a run that stopped at `end`.
    fn evaluate_interval(&self, index: usize, end: SimTime) -> VerdictWithDetail {
        let (from, until) = self.intervals[index];
        if from > end {
            return (Inconclusive, format!("the run ended before {from:#}"));
        }
        let (verdict, detail) = match &self.truth {
            Truth::Level(changes) => self.evaluate_level(changes, from, until, end),
            Truth::Pulses(pulses) => self.evaluate_pulses(&pulses[index], until, end),
        };
        let needs_whole_interval = match self.mode {
            Mode::Always | Mode::Never => verdict == Pass,
            Mode::Reach => verdict == Fail,
            // The verdict on a goal already allows for the end of the run.
            Mode::Goal { .. } => false,
        };
        if needs_whole_interval && until > end {
            (Inconclusive, format!("the run ended at {end:#}, before {until:#}"))
        } else {
            (verdict, detail)
        }
    }

    /// Returns whether an interval that has not ended by `now` can still fail.
    pub(crate) fn may_still_fail(&self, now: SimTime) -> bool {
        // One bad pulse undoes a goal that was reached.
        let can_relapse = matches!((&self.truth, self.mode), (Truth::Pulses(_), Mode::Goal { .. }));
        self.intervals.iter().enumerate().any(|(index, &(_, until))| {
            now < until + self.mode.stays()
                && (can_relapse || self.evaluate_interval(index, now).0 != Pass)
        })
    }

    /// Returns the first violation, or `None` if the condition did not fail.
    pub(crate) fn first_violation(&self, end: SimTime) -> Option<FailedPeriod> {
        let index = self.first_failed_interval(end)?;
        let (from, until) = self.intervals[index];
        let from = self.without_subject_at(from).map_or(from, |(_, back)| back);
        let broken_at = match (&self.truth, self.mode) {
            (Truth::Level(changes), Mode::Always | Mode::Never) => {
                held(changes, !self.mode.wanted_value(), from, until).next().map(|(start, _)| start)
            }
            // The goal was reached in time, but did not hold long enough.
            (Truth::Level(changes), Mode::Reach | Mode::Goal { .. }) => {
                let first = held(changes, true, from, end).next();
                first.filter(|&(reached, _)| reached <= until).map(|(_, broken)| broken)
            }
            (Truth::Pulses(pulses), mode) => pulses[index].violating_pulse(mode),
        };
        // A `reach` fails over its whole interval, of which the last lookup is only an example.
        let is_of_event = broken_at.is_some() && self.mode != Mode::Reach;
        let at = broken_at.unwrap_or(until).min(end);
        let since = match &self.truth {
            Truth::Level(changes) => match changes.iter().rfind(|change| change.at <= at) {
                Some(change) if change.value != self.mode.wanted_value() => change.at,
                // The value is right, so the condition failed because it had lost its subject.
                Some(_) => self.without_subject_at(at).map_or(at, |(gone, _)| gone),
                None => SimTime::ZERO,
            },
            Truth::Pulses(_) if is_of_event => at,
            Truth::Pulses(_) => from.min(at),
        };
        let mut observation = self.observation(at).cloned().unwrap_or_default();
        observation.changed_by = self.observation(since).and_then(|seen| seen.changed_by);
        Some(FailedPeriod { since, at, observation })
    }

    /// Returns the end and the size of the [first violation](Signal::first_violation), which is at `at`. A
    /// goal that was missed has no size.
    pub(crate) fn extent_of_violation(
        &self,
        at: SimTime,
        end: SimTime,
    ) -> (SimTime, Option<Amount>) {
        let Some(index) = self.first_failed_interval(end) else { return (at, None) };
        let until = self.intervals[index].1.min(end);
        match (&self.truth, self.mode) {
            (Truth::Level(changes), Mode::Always | Mode::Never) => {
                let wrong = held(changes, !self.mode.wanted_value(), at, until).next();
                let back = wrong.map_or(at, |(_, back)| back);
                (back, Some(Amount::Time(back.since(at))))
            }
            // One wrong event is a failure, however many follow.
            (Truth::Pulses(_), Mode::Always | Mode::Never) => (at, None),
            (_, Mode::Goal { .. } | Mode::Reach) => (until, None),
        }
    }

    fn first_failed_interval(&self, end: SimTime) -> Option<usize> {
        (0..self.intervals.len()).find(|&index| self.evaluate_interval(index, end).0 == Fail)
    }

    /// Returns how often the condition has become true between the start of its first interval and
    /// `now`. A level that is true at that start counts once.
    pub(crate) fn times_true(&self, now: SimTime) -> u64 {
        let (since, _) = self.intervals[0];
        match &self.truth {
            Truth::Level(changes) => held(changes, true, since, now).count() as u64,
            Truth::Pulses(pulses) => pulses[0].good,
        }
    }

    /// Returns the verdict at the end of the run: the worst verdict among the conclusive intervals.
    pub(crate) fn evaluate(&self, end: SimTime) -> VerdictWithDetail {
        if self.intervals.is_empty() {
            return (
                Inconclusive,
                "the event that the expectation refers to never occurred".into(),
            );
        }
        let total = self.intervals.len();
        let (inconclusive, conclusive): (Vec<_>, Vec<_>) = (0..total)
            .map(|index| self.evaluate_interval(index, end))
            .partition(|(verdict, _)| *verdict == Inconclusive);
        // Of equally bad intervals, the first is reported.
        let worst = conclusive.into_iter().min_by_key(|&(verdict, _)| Reverse(verdict));
        match (worst, inconclusive.len()) {
            (Some(worst), 0) => worst,
            (Some((verdict, detail)), count) => {
                (verdict, format!("{detail}; inconclusive in {count} of {total} intervals"))
            }
            (None, _) => inconclusive.into_iter().next().expect("there is an interval"),
        }
    }
}

/// Returns the value of a level after `changes`.
fn value_after(changes: &[Change]) -> bool {
    changes.last().is_some_and(|change| change.value)
}

/// Returns the time intervals during which a condition had the given `value`, clipped to
/// `from..=until`. `changes` lists the condition's changes of value, starting from `false`.
fn held(
    changes: &[Change],
    value: bool,
    from: SimTime,
    until: SimTime,
) -> impl Iterator<Item = (SimTime, SimTime)> {
    let (earlier, later) = changes.split_at(changes.partition_point(|change| change.at < from));
    let initial = earlier.last().copied().unwrap_or(Change { at: SimTime::ZERO, value: false });
    let starts = std::iter::once(initial).chain(later.iter().copied());
    let ends = later.iter().map(|change| change.at).chain(std::iter::once(SimTime::MAX));
    starts
        .zip(ends)
        .take_while(move |(change, _)| change.at <= until)
        .filter(move |(change, _)| change.value == value)
        .map(move |(change, end)| (change.at.max(from), end.min(until)))
        // A span that ends where the interval begins does not overlap it, but a span that begins
        // where the interval ends does.
        .filter(move |&(start, end)| start < end || (start == end && start == until))
}

impl Signal {
    /// Returns the interval around `at` during which the condition applied to no host, if any.
    fn without_subject_at(&self, at: SimTime) -> Option<(SimTime, SimTime)> {
        let next = self.no_subject.partition_point(|&(_, back)| back <= at);
        self.no_subject.get(next).copied().filter(|&(since, _)| since <= at)
    }

    /// Evaluates a level in `from..=until`. The check starts once the condition has a subject.
    fn evaluate_level(
        &self,
        changes: &[Change],
        from: SimTime,
        until: SimTime,
        end: SimTime,
    ) -> VerdictWithDetail {
        let mut start = from;
        if let Some((since, back)) = self.without_subject_at(from) {
            if back > until.min(end) {
                return match self.mode {
                    Mode::Always | Mode::Never => (Inconclusive, NO_SUBJECT.into()),
                    _ if until > end => (Inconclusive, NO_SUBJECT.into()),
                    _ => (Fail, format!("{NO_SUBJECT} after {since:#}")),
                };
            }
            start = back;
        }
        match self.mode {
            Mode::Always | Mode::Never => {
                let wanted = self.mode.wanted_value();
                let summary = if wanted { "held" } else { "never true" };
                match held(changes, !wanted, start, until.min(end)).next() {
                    None => (Pass, format!("{summary}{}", amounts::during((from, until), end))),
                    Some((at, back)) => {
                        let lasted = back.since(at);
                        let cause = self.cause_suffix(at);
                        let state = self.state_suffix(": ", at);
                        (Fail, format!("violated at {at:#} for {lasted}{cause}{state}"))
                    }
                }
            }
            Mode::Reach => match held(changes, true, start, until.min(end)).next() {
                Some((at, _)) => (Pass, format!("reached at {at:#}")),
                None => {
                    let state = self.state_suffix(": ", until);
                    (Fail, format!("not reached between {from:#} and {until:#}{state}"))
                }
            },
            Mode::Goal { .. } => self.evaluate_goal(changes, (from, until), start, end),
        }
    }

    /// Evaluates a goal on a level. The allowed time is `from..=until`, and the condition has a
    /// subject from `start` on.
    fn evaluate_goal(
        &self,
        changes: &[Change],
        (from, until): (SimTime, SimTime),
        start: SimTime,
        end: SimTime,
    ) -> VerdictWithDetail {
        let stays = self.mode.stays();
        let mut changes = Cow::Borrowed(changes);
        if let Some(&(since, SimTime::MAX)) = self.no_subject.last() {
            // The subject never returned, so nothing shows that the goal kept holding.
            changes.to_mut().push(Change { at: since, value: false });
        }
        let reached = held(&changes, true, start, SimTime::MAX)
            .take_while(|&(at, _)| at <= until)
            .find(|&(at, broken)| broken.since(at) >= stays);
        let was_true = value_after(&changes[..changes.partition_point(|change| change.at < from)]);
        match reached {
            Some((at, _)) if at + stays > end => (
                Inconclusive,
                format!("reached at {at:#}, but the run ended too soon to confirm that it holds"),
            ),
            Some((at, _)) if at == from && was_true => (Pass, format!("{HELD_ALREADY} {from:#}")),
            Some((at, _)) => {
                (Pass, format!("reached at {at:#}, {} after {from:#}", at.since(from)))
            }
            None if until > end => {
                (Inconclusive, format!("the run ended before the deadline ({until:#})"))
            }
            None => (Fail, self.not_reached(&changes, (start, until), stays, end)),
        }
    }

    /// Describes why a goal failed: it was not reached in time, or did not hold long enough.
    fn not_reached(
        &self,
        changes: &[Change],
        (from, until): (SimTime, SimTime),
        stays: SimDuration,
        end: SimTime,
    ) -> String {
        let mut runs = held(changes, true, from, end);
        match runs.next() {
            None => {
                format!(
                    "not reached by the deadline ({until:#}) or afterward{}",
                    self.state_suffix(": ", until)
                )
            }
            Some((at, _)) if at > until => {
                let cause = self.cause_suffix(at);
                let state = self.state_suffix("; at the deadline, ", until);
                format!("missed the deadline ({until:#}); reached at {at:#}{cause}{state}")
            }
            Some((at, broken)) => {
                let after = broken.since(at);
                let cause = self.cause_suffix(broken);
                let state = self.state_suffix(": ", broken);
                let lasted = match runs.next() {
                    Some((back, _)) => format!("for {}", back.since(broken)),
                    None => "until the end".to_string(),
                };
                format!(
                    "reached at {at:#}, but false from {broken:#} ({after} later) \
                     {lasted}{cause}{state}; must hold for {stays}"
                )
            }
        }
    }

    /// Evaluates the pulses of the interval that ends at `until`.
    fn evaluate_pulses(&self, pulses: &Pulses, until: SimTime, end: SimTime) -> VerdictWithDetail {
        let total = pulses.good + pulses.bad;
        if total == 0 && self.is_of_log_entries {
            return match self.mode {
                Mode::Never => (Pass, "never occurred".into()),
                _ if until > end => (Inconclusive, format!("the run ended before {until:#}")),
                _ => (Fail, "never occurred".into()),
            };
        }
        if total == 0 && self.mode != Mode::Reach {
            return (Inconclusive, "no lookups occurred in the checked period".into());
        }
        let logged = || format!("logged {}", pluralize(total, "time"));
        match self.mode {
            Mode::Always => match pulses.first_bad {
                None if self.is_of_log_entries => (Pass, logged()),
                None => (Pass, format!("{total} of {total} lookups passed")),
                Some(at) => (
                    Fail,
                    format!(
                        "{} of {total} lookups violated the condition, first at {at:#}",
                        pulses.bad
                    ),
                ),
            },
            Mode::Never => match pulses.first_good {
                None => (Pass, format!("0 of {total} lookups matched")),
                Some(at) if self.is_of_log_entries => {
                    (Fail, format!("{}, first at {at:#}", logged()))
                }
                Some(at) => {
                    (Fail, format!("{} of {total} lookups matched, first at {at:#}", pulses.good))
                }
            },
            Mode::Reach => match pulses.first_good {
                Some(at) => (Pass, format!("reached at {at:#}")),
                None => (Fail, format!("0 of {} lookups matched", pulses.bad)),
            },
            Mode::Goal { .. } => self.evaluate_pulse_goal(pulses, until, end),
        }
    }

    /// Evaluates a goal with the deadline `until` on at least one pulse.
    fn evaluate_pulse_goal(
        &self,
        pulses: &Pulses,
        until: SimTime,
        end: SimTime,
    ) -> VerdictWithDetail {
        match (pulses.good_since, pulses.last_bad) {
            (Some(at), _) if at <= until => match self.why_unconfirmed(pulses, end) {
                Some(reason) => (Inconclusive, reason),
                None => (Pass, format!("reached at {at:#}")),
            },
            _ if until > end => {
                (Inconclusive, format!("the run ended before the deadline ({until:#})"))
            }
            (_, Some(at)) => match pulses.first_good.filter(|first| *first < at) {
                Some(first) => {
                    let relapse = format!("true at {first:#}, but false again at {at:#}");
                    (Fail, format!("{relapse}; it had to stay true from {until:#} at the latest"))
                }
                None => (Fail, format!("still false at {at:#}")),
            },
            (Some(at), None) => {
                (Fail, format!("missed the deadline ({until:#}); reached at {at:#}"))
            }
            (None, None) => unreachable!("every pulse is good or bad"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(secs: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(secs)
    }

    fn goal(stays: u64) -> Mode {
        Mode::Goal { stays: SimDuration::from_secs(stays) }
    }

    /// Evaluates a level that changes at the given seconds, in a run of 1000 seconds.
    fn evaluate(mode: Mode, from: u64, until: u64, changes: &[(u64, bool)]) -> VerdictWithDetail {
        let mut signal = Signal::level(mode, vec![(at(from), at(until))]);
        changes.iter().for_each(|&(t, value)| signal.set_by(at(t), value, || format!("event {t}")));
        signal.evaluate(at(1000))
    }

    #[test]
    fn levels_count_between_their_changes() {
        let level = |mode, from, until, changes| evaluate(mode, from, until, changes).0;
        let up = [(10, true), (50, false), (60, true)];
        assert_eq!(level(Mode::Always, 20, 40, &up), Pass);
        assert_eq!(level(Mode::Always, 20, 55, &up), Fail);
        assert_eq!(level(Mode::Always, 0, 20, &up), Fail, "false before the first change");
        assert_eq!(level(Mode::Always, 60, 900, &up), Pass);
        assert_eq!(level(Mode::Never, 50, 59, &up), Pass);
        assert_eq!(level(Mode::Never, 0, 11, &up), Fail);
        assert_eq!(level(Mode::Reach, 0, 9, &up), Fail);
        assert_eq!(level(Mode::Reach, 0, 10, &up), Pass, "both ends count");
        assert_eq!(level(goal(0), 0, 30, &up), Pass);
        assert_eq!(level(goal(100), 0, 30, &up), Fail, "it broke at 50");
        assert_eq!(level(goal(100), 0, 60, &up), Pass);
        assert_eq!(level(goal(0), 0, 5, &up), Fail);
        assert_eq!(level(goal(0), 0, 2000, &[]), Inconclusive);
        assert_eq!(level(goal(990), 0, 60, &up), Inconclusive, "the run ended meanwhile");
    }

    #[test]
    fn a_condition_without_a_subject_is_neither_violated_nor_reached() {
        // No subject from 0 to 10, from 50 to 60, and from 90 on.
        let run = |mode, from, until| {
            let mut signal = Signal::level(mode, vec![(at(from), at(until))]);
            signal.set(at(0), false);
            for (time, there) in [(0, false), (10, true), (50, false), (60, true), (90, false)] {
                if there { signal.set(at(time), true) } else { signal.set_no_subject(at(time)) }
            }
            signal.evaluate(at(1000)).0
        };
        assert_eq!(run(Mode::Always, 0, 1000), Pass);
        assert_eq!(run(Mode::Always, 0, 9), Inconclusive);
        assert_eq!(run(goal(0), 0, 9), Fail, "the condition applied to no host");
        assert_eq!(run(goal(60), 0, 20), Pass, "a gap between two owners breaks nothing");
        assert_eq!(run(goal(0), 52, 58), Fail, "what was true of the last owner says nothing");
        assert_eq!(run(goal(0), 52, 70), Pass);
        assert_eq!(run(goal(100), 60, 70), Fail, "no owner returned to confirm the goal");
    }

    #[test]
    fn a_goal_that_did_not_last_reports_the_time_and_cause() {
        let text = |changes: &[(u64, bool)]| evaluate(goal(500), 100, 160, changes);
        let broken = "reached at 00:01:50, but false from 00:03:20 (1 min 30 s later)";
        let broken = |lasted| format!("{broken} {lasted} (event 200); must hold for 8 min 20 s");
        assert_eq!(text(&[(110, true)]).0, Pass);
        assert_eq!(text(&[(110, true), (200, false), (202, true)]).1, broken("for 2 s"));
        assert_eq!(text(&[(110, true), (200, false)]).1, broken("until the end"));
        let late = "missed the deadline (00:02:40); reached at 00:05:00 (event 300)";
        assert_eq!(text(&[(300, true)]).1, late);
        assert_eq!(text(&[]).1, "not reached by the deadline (00:02:40) or afterward");
    }

    #[test]
    fn a_goal_that_held_before_its_clock_started_is_reported_as_such() {
        let text = |since| evaluate(goal(0), 20, 100, &[(0, false), (since, true)]).1;
        assert!(text(10).starts_with(HELD_ALREADY));
        assert!(text(20).starts_with("reached at"));
        assert!(text(30).starts_with("reached at"));
    }

    #[test]
    fn a_repeating_expectation_is_evaluated_on_its_conclusive_intervals() {
        let evaluated = |changes: &[(u64, bool)], end| {
            let intervals = [100, 900].map(|from| (at(from), at(from + 50))).to_vec();
            let mut signal = Signal::level(goal(0), intervals);
            changes.iter().for_each(|&(t, v)| signal.set(at(t), v));
            signal.evaluate(at(end))
        };
        let (verdict, seen) = evaluated(&[(0, false), (110, true), (200, false)], 920);
        assert_eq!(verdict, Pass);
        assert!(seen.ends_with("inconclusive in 1 of 2 intervals"), "{seen}");
        assert_eq!(evaluated(&[(0, false)], 920).0, Fail);
        assert_eq!(evaluated(&[(0, false)], 120).0, Inconclusive);
    }

    #[test]
    fn a_change_reverted_at_the_same_instant_is_ignored() {
        assert_eq!(evaluate(Mode::Never, 0, 100, &[(5, true), (5, false)]).0, Pass);
    }

    #[test]
    fn the_failed_period_begins_when_the_condition_became_false() {
        let period = |mode, changes: &[(u64, bool)]| {
            let mut signal = Signal::level(mode, vec![(at(100), at(200))]);
            changes.iter().for_each(|&(time, value)| signal.set(at(time), value));
            signal.first_violation(at(1000)).map(|failed| (failed.since, failed.at))
        };
        let broken = [(10, true), (20, false), (30, true), (90, false), (300, true)];
        assert_eq!(period(goal(0), &broken), Some((at(90), at(200))));
        assert_eq!(period(Mode::Always, &broken), Some((at(90), at(100))));
        assert_eq!(period(Mode::Never, &[(150, true)]), Some((at(150), at(150))));
        assert_eq!(period(Mode::Reach, &[]), Some((at(0), at(200))));
    }

    #[test]
    fn a_missing_event_is_conclusive() {
        let run = |mode, pulses: &[u64]| {
            let mut signal = Signal::events(mode, vec![(at(10), at(20))]);
            pulses.iter().for_each(|&t| signal.pulse(at(t), true));
            signal.evaluate(at(1000)).0
        };
        let goal = goal(0);
        assert_eq!(run(Mode::Never, &[5, 25]), Pass);
        assert_eq!(run(Mode::Never, &[15]), Fail);
        assert_eq!(run(Mode::Reach, &[]), Fail);
        assert_eq!(run(goal, &[25]), Fail);
        assert_eq!(run(goal, &[15]), Pass);
    }

    #[test]
    fn pulses_count_only_within_their_interval() {
        let run = |mode, pulses: &[(u64, bool)]| {
            let mut signal = Signal::pulses(mode, vec![(at(10), at(20))]);
            pulses.iter().for_each(|&(t, v)| signal.pulse(at(t), v));
            signal.evaluate(at(1000)).0
        };
        let goal = goal(10);
        assert_eq!(run(Mode::Always, &[(5, false), (15, true), (21, false)]), Pass);
        assert_eq!(run(Mode::Always, &[(15, true), (16, false)]), Fail);
        assert_eq!(run(Mode::Always, &[(5, false)]), Inconclusive);
        assert_eq!(run(Mode::Reach, &[(5, true)]), Fail);
        assert_eq!(run(goal, &[(12, false), (18, true), (25, true)]), Pass);
        assert_eq!(run(goal, &[(18, true), (25, false)]), Fail);
        assert_eq!(
            run(goal, &[(18, true), (19, true)]),
            Inconclusive,
            "there were no further lookups"
        );
        assert_eq!(run(goal, &[(12, false), (25, true)]), Fail);
    }
}
