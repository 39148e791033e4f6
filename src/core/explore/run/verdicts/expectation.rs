//! Records the condition of one expectation during a run.
//!
//! Whether the expectation fails is decided only at the end, by [`super::outcome`], when the world
//! has moved on. The states and lookups that a failure report may cite are therefore kept as they
//! occur, and are later found by their time.

use super::checked::Checked;
use super::signal::{Mode, Observation};
use super::tracking::Tracking;
use crate::run::recording::members::Members;
use crate::run::schedule::Moments;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::observation::isolation::Isolated;
use winstorm_scenario::observation::serving::{AccessChanged, Hung, Reachable, is_silent_change};
use winstorm_scenario::{
    CompletedLookup, ConditionEvaluation, EffectCheck, ExpectKind, ExpectPlan, Level, Offenders,
    Period, View,
};
use winstorm_sim::{HostEvent, HostEventKind, HostId};

/// The maximum number of times per expectation at which the state of its condition is recorded for
/// failure reports. The limit also applies when a recurring fault creates more intervals than this.
pub(super) const OBSERVATIONS_MAX: usize = 1000;

/// An expectation, and what has been recorded about its condition so far.
#[derive(Clone)]
pub(super) struct Expectation {
    pub plan: Arc<ExpectPlan>,
    pub mode: Mode,
    /// The intervals that follow from the schedule. A goal that waits for a step starts later.
    pub checked: Checked,
    /// The state that [`Tracking::new`] has chosen for the condition of `plan`.
    pub tracking: Tracking,
    /// The condition's current value on each host, if the condition is evaluated per host.
    members: Members,
    /// The checks that tell whether each step that this goal waits for has taken full effect. The
    /// goal's time limit starts only when all of the checks pass.
    pub awaits: Vec<EffectCheck>,
    /// The lookups that may have violated the expectation, kept for the failure report. Only the
    /// earliest such lookups and the most recent one are kept.
    pub suspect_lookups: Vec<SuspectLookup>,
    /// The number of lookups that are overdue at the end of the run, and would count against the
    /// condition if they failed.
    pub overdue: u64,
    /// The times at which the condition became true as something that it checked was switched off.
    pub departures: Vec<SimTime>,
}

/// A lookup that may have violated an expectation.
#[derive(Clone)]
pub(super) struct SuspectLookup {
    /// The lookup without its addresses, which it can only borrow.
    pub ended: CompletedLookup<'static>,
    pub found: Vec<Ipv4Addr>,
    bearing: Bearing,
}

/// The bearing of a lookup on a condition.
#[derive(Copy, Clone, PartialEq)]
enum Bearing {
    /// The lookup satisfies the condition, or has the outcome that a tally counts.
    Match,
    Mismatch,
    /// The condition is not about this lookup.
    Unrelated,
}

impl Bearing {
    fn of(is_match: bool) -> Bearing {
        if is_match { Bearing::Match } else { Bearing::Mismatch }
    }
}

impl Expectation {
    /// Starts to track an expectation of the scenario.
    pub(super) fn new(expect: &Arc<ExpectPlan>, moments: &Moments<'_>) -> Expectation {
        let (mode, checked) = intervals_of(expect, moments);
        let mut expectation = Expectation::over(expect, mode, checked);
        if let Tracking::Signal(signal) = &mut expectation.tracking {
            signal.must_last = expect.condition.must_last;
        }
        expectation
    }

    /// Starts to track the condition of `expect` in the `checked` intervals, however briefly it is true.
    pub(super) fn over(expect: &Arc<ExpectPlan>, mode: Mode, checked: Checked) -> Expectation {
        Expectation {
            plan: expect.clone(),
            mode,
            tracking: Tracking::new(&expect.condition.evaluation, mode, &checked),
            checked,
            members: Members::default(),
            awaits: Vec::new(),
            suspect_lookups: Vec::new(),
            overdue: 0,
            departures: Vec::new(),
        }
    }

    /// Returns whether [`Expectation::reschedule`] would find all that it needs.
    pub(super) fn can_reschedule(
        &self,
        expect: &ExpectPlan,
        moments: &Moments<'_>,
        now: SimTime,
    ) -> bool {
        let (_, checked) = intervals_of(expect, moments);
        checked == self.checked || self.tracking.rescheduled(&checked, now).is_some()
    }

    /// Adapts the intervals to `moments`, and returns whether they have changed.
    pub(super) fn reschedule(
        &mut self,
        expect: &Arc<ExpectPlan>,
        moments: &Moments<'_>,
        now: SimTime,
    ) -> bool {
        self.plan = expect.clone();
        let (_, checked) = intervals_of(expect, moments);
        if checked == self.checked {
            return false;
        }
        let tracking = self.tracking.rescheduled(&checked, now);
        self.tracking =
            tracking.expect("triggers are provided for, and branches are checked first");
        self.checked = checked;
        true
    }

    /// Records the initial value of the condition, if it has a value at each instant.
    pub(super) fn begin(&mut self, view: &View<'_>) {
        let Tracking::Signal(signal) = &mut self.tracking else { return };
        signal.set_first(match &self.plan.condition.evaluation {
            ConditionEvaluation::Level(level) => value_of(level, &self.plan, view),
            ConditionEvaluation::Each(each) => {
                self.members = Members::new(each, view);
                Some(self.members.are_enough(each))
            }
            _ => None,
        });
    }

    /// Records the current state as that at the time `at`, if the condition has the wrong value.
    pub(super) fn observe(&mut self, at: SimTime, view: &View<'_>) {
        if let Tracking::Signal(signal) = &mut self.tracking {
            signal.note(at, || observed_state(&self.plan, None, view));
        }
    }

    /// Counts a completed lookup, and keeps it if a failure report may have to cite it.
    #[inline]
    pub(super) fn looked_up(&mut self, ended: &CompletedLookup<'_>) {
        let lookup = &ended.lookup;
        match (&self.plan.condition.evaluation, &mut self.tracking) {
            (ConditionEvaluation::Tally(tally), Tracking::Tally(windows)) => {
                let bearing = Bearing::of((tally.counts)(lookup.answer));
                if windows.count(tally, self.mode, lookup) {
                    self.drop_overruled_suspect(lookup.ended, bearing);
                    self.keep_suspect(ended, bearing);
                }
            }
            (ConditionEvaluation::Lookup(_, test), Tracking::Signal(signal))
                if lookup.answer != LookupResult::ClientDown =>
            {
                let bearing = test(ended).map_or(Bearing::Unrelated, Bearing::of);
                if bearing != Bearing::Unrelated {
                    signal.pulse(lookup.ended, bearing == Bearing::Match);
                }
                if signal.may_cite(lookup.ended) {
                    if bearing == Bearing::of(!self.mode.wanted_value()) {
                        self.drop_overruled_suspect(lookup.ended, bearing);
                    }
                    self.keep_suspect(ended, bearing);
                }
            }
            _ => {}
        }
    }

    /// Drops the suspect that ended at `at`, unless it has the bearing `deciding`. Of the lookups
    /// that end at the same time, a report cites the first with the deciding result.
    fn drop_overruled_suspect(&mut self, at: SimTime, deciding: Bearing) {
        self.suspect_lookups
            .pop_if(|last| last.ended.lookup.ended == at && last.bearing != deciding);
    }

    /// Keeps a lookup for the failure report, unless a suspect has ended at the same time. The
    /// report finds its suspect by that time alone.
    fn keep_suspect(&mut self, ended: &CompletedLookup<'_>, bearing: Bearing) {
        let at = ended.lookup.ended;
        if self.suspect_lookups.last().is_none_or(|last| last.ended.lookup.ended < at) {
            self.suspect_lookups.truncate(OBSERVATIONS_MAX);
            let found = ended.found.to_vec();
            let ended = CompletedLookup { found: &[], ..*ended };
            self.suspect_lookups.push(SuspectLookup { ended, found, bearing });
        }
    }

    /// Returns `true` if an event of this kind may change the value of the condition.
    #[inline]
    pub(super) fn is_concerned_by(&self, what: &HostEventKind<'_>) -> bool {
        match &self.plan.condition.evaluation {
            ConditionEvaluation::Each(each) => (each.concerns)(what) || is_silent_change(what),
            ConditionEvaluation::Level(level) => (level.concerns)(what) || is_silent_change(what),
            ConditionEvaluation::Event(..) => matches!(what, HostEventKind::Logged(_)),
            ConditionEvaluation::Lookup(..)
            | ConditionEvaluation::Tally(_)
            | ConditionEvaluation::Metric(_)
            | ConditionEvaluation::Interval(_) => false,
        }
    }

    /// Updates the condition after a host event that concerns it.
    pub(super) fn update(&mut self, host_event: &HostEvent<'_>, view: &View<'_>) {
        let Tracking::Signal(signal) = &mut self.tracking else {
            unreachable!("only signals subscribe to host events")
        };
        let HostEvent { at, host, .. } = *host_event;
        let value = match (&self.plan.condition.evaluation, &host_event.kind) {
            (ConditionEvaluation::Event(hosts, wanted), HostEventKind::Logged(entry))
                if u32::from(entry.id) == *wanted && hosts.binary_search(&host).is_ok() =>
            {
                signal.pulse(at, true);
                signal.note(at, || Observation {
                    offenders: Some(Offenders::hosts([host])),
                    ..Observation::default()
                });
                return;
            }
            (ConditionEvaluation::Each(each), _) => {
                if !self.members.on_event(host_event, each, view) {
                    return;
                }
                Some(self.members.are_enough(each))
            }
            (ConditionEvaluation::Level(level), _) => value_of(level, &self.plan, view),
            _ => return,
        };
        let Some(value) = value else { return signal.set_no_subject(at) };
        signal.set_by(at, value, || cause(host_event, view));
        if value
            && signal.has_changed_at(at)
            && self
                .plan
                .condition
                .last_departure
                .as_ref()
                .is_some_and(|last| last(view) == Some(at))
        {
            self.departures.push(at);
        }
        signal.note_change(at, || observed_state(&self.plan, Some(host), view));
    }
}

/// Returns the current value of the `level` of `expect`, or `None` if it has no subject.
fn value_of(level: &Level, expect: &ExpectPlan, view: &View<'_>) -> Option<bool> {
    // A condition that holds for lack of a subject must still violate a `never` expectation.
    let is_never = matches!(expect.kind, ExpectKind::Never(_));
    let is_vacuous =
        !is_never && expect.condition.has_subject.as_ref().is_some_and(|exists| !exists(view));
    if is_vacuous { None } else { (level.now)(view) }
}

/// Describes the event that made a condition true or false.
fn cause(host_event: &HostEvent<'_>, view: &View<'_>) -> String {
    let View { plan, world, .. } = view;
    let me = host_event.host;
    let host = plan.name_of(me);
    if let Some(&Reachable(is_reachable)) = host_event.kind.protocol_event() {
        return format!(
            "{host} becomes {}",
            if is_reachable { "reachable" } else { "unreachable" }
        );
    }
    if let Some(AccessChanged) = host_event.kind.protocol_event() {
        return format!("the way from clients to {host} changes");
    }
    if let Some(&Isolated(is_isolated)) = host_event.kind.protocol_event() {
        let change = if is_isolated { "is cut off from" } else { "is reconnected to" };
        return format!("{host} {change} its subnet");
    }
    if let Some(&Hung(is_hung)) = host_event.kind.protocol_event() {
        return format!("a service on {host} {}", if is_hung { "hangs" } else { "responds again" });
    }
    match host_event.kind {
        HostEventKind::Up => format!("{host} is up"),
        HostEventKind::Down(how) => format!("{host} {}", how.description()),
        HostEventKind::Paused(true) => format!("{host} is paused"),
        HostEventKind::Paused(false) => format!("{host} resumes"),
        HostEventKind::Moved if world.host(me).address().is_unspecified() => {
            format!("{host} loses its IP address")
        }
        HostEventKind::Moved => format!("{host} changes its IP address"),
        HostEventKind::Program { program, runs } => {
            let programs = &plan.group_of(me).programs;
            let name = programs.get(usize::from(program)).map_or("a program", |p| p.name.as_str());
            format!("{name} {} on {host}", if runs { "starts" } else { "stops" })
        }
        HostEventKind::Registry => format!("the registry of {host} changes"),
        _ => {
            let reported =
                plan.plugins.iter().find_map(|plugin| (plugin.tracing.cause)(host_event, view));
            reported.unwrap_or_else(|| format!("an event on {host}"))
        }
    }
}

/// Returns the current state of the subject of an expectation that does not hold.
fn observed_state(expect: &ExpectPlan, changed_by: Option<HostId>, view: &View<'_>) -> Observation {
    let mut offenders = match &expect.condition.offenders {
        Some(find) if expect.condition.final_state.is_none() => Some(find(view)),
        _ => None,
    };
    let description = match &expect.condition.evaluation {
        ConditionEvaluation::Level(level) => (level.found)(view),
        ConditionEvaluation::Each(each) => {
            let is_never = matches!(expect.kind, ExpectKind::Never(_));
            let first = each.hosts.iter().find(|&&host| each.counts(host, view) == is_never);
            offenders.get_or_insert_with(|| Offenders::hosts(first.copied()));
            (each.found)(view)
        }
        _ => None,
    };
    Observation { description, offenders, changed_by }
}

/// Returns the mode of `expect`, and the intervals in which its condition is checked.
fn intervals_of(expect: &ExpectPlan, moments: &Moments<'_>) -> (Mode, Checked) {
    let during = |period: &Period| Checked {
        intervals: moments.intervals_of(period),
        may_last_until: moments.is_provisional(period.until).then(|| moments.end()),
    };
    match &expect.kind {
        ExpectKind::Never(period) => (Mode::Never, during(period)),
        ExpectKind::Always(period) => (Mode::Always, during(period)),
        ExpectKind::Reach(period) | ExpectKind::ReachInSomeRun(period) => {
            (Mode::Reach, during(period))
        }
        ExpectKind::Goal { after, within, stays } => {
            let stays = stays.unwrap_or(SimDuration::ZERO);
            let starts = moments.times_of(*after);
            let intervals = starts.into_iter().map(|at| (at, at + *within)).collect();
            (Mode::Goal { stays }, Checked::exactly(intervals))
        }
    }
}
