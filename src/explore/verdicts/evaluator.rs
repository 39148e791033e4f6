//! Evaluates expectations. Each condition is tracked during the run and gets its verdict at the
//! end.
//!
//! The [`Evaluator`] routes host events and lookups to the expectations that they concern. A run
//! must call it in this order:
//!
//! 1. [`Evaluator::begin`], before the first event.
//! 2. For each event: [`Evaluator::observe`] and [`Evaluator::before_step`] while the world is
//!    still unchanged, then [`Evaluator::on_event`] and [`Evaluator::looked_up`], and last
//!    [`Evaluator::start_goal_clocks`].
//! 3. At the end: [`Evaluator::observe`] and [`Evaluator::lookup_overdue`], and then
//!    [`Evaluator::verdicts`].
//!
//! Expectations are identified by their index, and keep the order of the plan.

use super::caveats::add_caveats;
use super::signal::{FailedPeriod, Mode, Observation, Signal, Truth, VerdictWithDetail};
use super::tallies::{
    account_for_empty_windows, evaluate_intervals, evaluate_metric, evaluate_tallies,
    failed_interval,
};
use super::tracking::{Aggregate, Evidence, Members, Tracking};
use crate::execution::faults::Moments;
use crate::recording::formatting::describe_lookup;
use crate::recording::subscribers::Subscribers;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::metrics::{ExpectationResult, Metric, Verdict, Violation};
use winstorm_scenario::observation::serving::{Hung, Isolated, Reachable, is_silent_change};
use winstorm_scenario::{
    Assumption, CompletedLookup, ConditionEvaluation, Confirmation, EffectCheck, ExpectKind,
    ExpectPlan, FailedLookup, Level, MetricCondition, Moment, Offenders, Plan, StepRef, View,
    hosts_by_name,
};
use winstorm_sim::{HostEvent, HostEventKind, HostId, World};

/// An expectation, and what has been recorded about its condition so far.
struct Expectation {
    plan: Arc<ExpectPlan>,
    mode: Mode,
    /// The state that [`Tracking::new`] has chosen for the condition of `plan`.
    tracking: Tracking,
    /// The condition's current value on each host, if the condition is evaluated per host.
    members: Members,
    /// The checks that tell whether each step that this goal waits for has taken full effect. The
    /// goal's time limit starts only when all of the checks pass.
    awaits: Vec<EffectCheck>,
    /// The lookups that may have violated the expectation, kept for the failure report. Only the
    /// earliest such lookups and the most recent one are kept.
    suspect_lookups: Vec<SuspectLookup>,
    /// The number of lookups that are overdue at the end of the run, and would count against the
    /// condition if they failed.
    overdue: u64,
}

/// A lookup that may have violated an expectation.
struct SuspectLookup {
    /// The lookup without its addresses, which it can only borrow.
    ended: CompletedLookup<'static>,
    found: Vec<Ipv4Addr>,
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

/// Tracks and evaluates the expectations of a run.
pub(crate) struct Evaluator {
    plan: Arc<Plan>,
    expectations: Vec<Expectation>,
    /// The expectations whose conditions change with host events.
    on_events: Subscribers,
    /// Whether any condition watches routine events.
    watches_routine_events: bool,
    /// The expectations whose conditions are about lookups.
    on_lookups: Subscribers,
    /// The indices of the goals whose time limit has not started yet. Each of these goals is waiting
    /// for a step that has been executed but has not yet taken full effect.
    awaiting: Vec<usize>,
    /// The future times at which an expectation's condition must be examined, each paired with the
    /// index of that expectation.
    ///
    /// Each time is the start or the deadline of an interval in which the expectation applies. An
    /// expectation can fail at such a time even if no event occurs.
    observations: SortedSet<(SimTime, usize)>,
}

/// The maximum number of times per expectation at which the state of its condition is recorded for
/// failure reports. The limit also applies when a recurring fault creates more intervals than this.
const OBSERVATIONS_MAX: usize = 1000;

impl Evaluator {
    pub(crate) fn new(plan: Arc<Plan>, moments: &Moments<'_>) -> Evaluator {
        let expectations =
            plan.expects.iter().map(|expect| Expectation::new(expect, moments)).collect();
        Evaluator::of(plan, expectations)
    }

    /// Creates an evaluator that tracks the conditions of triggers, each from the given time on.
    pub(crate) fn of_triggers<'a>(
        plan: Arc<Plan>,
        conditions: impl Iterator<Item = (&'a Arc<ExpectPlan>, SimTime)>,
    ) -> Evaluator {
        let end = SimTime::ZERO + plan.duration;
        let tracked = conditions
            .map(|(expect, since)| Expectation::over(expect, Mode::Reach, vec![(since, end)]));
        Evaluator::of(plan, tracked.collect())
    }

    /// Returns how often the condition of the trigger at `index` has become true by `now`, and when it
    /// last did.
    pub(crate) fn times_true(&self, index: usize, now: SimTime) -> (u64, SimTime) {
        let Tracking::Signal(signal) = &self.expectations[index].tracking else {
            unreachable!("the loader accepts only such conditions in triggers")
        };
        signal.times_true(now)
    }

    /// Returns a number that increases whenever a state that an expectation tests changes.
    pub(crate) fn state_changes(&self) -> usize {
        let changes = |expectation: &Expectation| match &expectation.tracking {
            Tracking::Signal(Signal { truth: Truth::Level(changes), .. }) => changes.len(),
            _ => 0,
        };
        self.expectations.iter().map(changes).sum()
    }

    fn of(plan: Arc<Plan>, expectations: Vec<Expectation>) -> Evaluator {
        let mut observations = SortedSet::new();
        for (index, expectation) in expectations.iter().enumerate() {
            let edges = expectation.tracking.edges();
            observations.extend(edges.into_iter().take(OBSERVATIONS_MAX).map(|at| (at, index)));
        }

        let mut on_events = Subscribers::default();
        let mut on_lookups = Subscribers::default();
        for (index, expectation) in expectations.iter().enumerate() {
            use ConditionEvaluation::{Each, Event, Interval, Level, Lookup, Metric, Tally};
            match &expectation.plan.condition.evaluation {
                Level(level) => match level.name {
                    Some(name) => on_events.add_for_name(index, name),
                    None => on_events.add(index, None),
                },
                Each(each) => match &each.confirmation {
                    None => on_events.add(index, Some(&each.hosts)),
                    // A confirmation also depends on the events of other hosts, the servers.
                    Some(Confirmation { names: None, .. }) => on_events.add(index, None),
                    Some(Confirmation { names: Some((names, filter)), .. }) => {
                        on_events.add(index, Some(&each.hosts));
                        for &name in names {
                            on_events.add_for_name(index, (name, *filter));
                        }
                    }
                },
                Event(hosts, _) => on_events.add(index, Some(hosts)),
                Lookup(hosts, _) => on_lookups.add(index, Some(hosts)),
                Tally(tally) => on_lookups.add(index, Some(&tally.hosts)),
                Metric(_) | Interval(_) => {}
            }
        }

        let watches_routine_events = expectations
            .iter()
            .any(|expectation| expectation.plan.condition.watches_routine_events);
        Evaluator {
            plan,
            expectations,
            on_events,
            watches_routine_events,
            on_lookups,
            awaiting: Vec::new(),
            observations,
        }
    }

    /// Returns when [`Evaluator::observe`] is next due.
    #[inline]
    pub(crate) fn next_observation(&self) -> SimTime {
        self.observations.first().map_or(SimTime::MAX, |&(at, _)| at)
    }

    /// Records the state of each condition for which an observation was due before `now`.
    ///
    /// The world has not changed since the last event, so its current state is also its state at
    /// those earlier times.
    pub(crate) fn observe(&mut self, now: SimTime, view: &View<'_>) {
        while let Some(&(at, index)) = self.observations.first().filter(|(at, _)| *at < now) {
            self.observations.pop_first();
            self.expectations[index].observe(at, view);
        }
    }

    /// Records a completed lookup.
    pub(crate) fn looked_up(&mut self, ended: &CompletedLookup<'_>) {
        let client = HostId(ended.lookup.client);
        self.on_lookups.for_each(client, |index| self.expectations[index].looked_up(ended));
    }

    /// Records a lookup that is overdue at the end of the run, described as if it had just failed.
    pub(crate) fn lookup_overdue(&mut self, so_far: &CompletedLookup<'_>) {
        let client = HostId(so_far.lookup.client);
        self.on_lookups.for_each(client, |index| {
            let expectation = &mut self.expectations[index];
            expectation.overdue += u64::from(match &expectation.plan.condition.evaluation {
                ConditionEvaluation::Tally(tally) => client.index_in(&tally.hosts).is_some(),
                ConditionEvaluation::Lookup(_, test) => test(so_far) == Some(false),
                _ => false,
            });
        });
    }

    /// Returns `false` if [`Evaluator::on_event`] would ignore an event of this kind, as it does
    /// most events.
    #[inline]
    pub(crate) fn may_be_concerned_by(&self, what: &HostEventKind<'_>) -> bool {
        let is_routine = || matches!(what, HostEventKind::Protocol(_, event) if event.is_routine());
        let is_offered =
            !self.on_events.is_empty() && (self.watches_routine_events || !is_routine());
        let is_wanted =
            || self.expectations.iter().any(|expectation| expectation.is_concerned_by(what));
        debug_assert!(is_offered || self.on_events.is_empty() || !is_wanted());
        is_offered
    }

    /// Updates the conditions that a host event affects.
    pub(crate) fn on_event(&mut self, host_event: &HostEvent<'_>, view: &View<'_>) {
        self.on_events.for_each(host_event.host, |index| {
            let expectation = &mut self.expectations[index];
            if expectation.is_concerned_by(&host_event.kind) {
                expectation.update(host_event, view);
            }
        });
        self.on_events.for_each_name(&host_event.kind, &mut |index| {
            self.expectations[index].update(host_event, view)
        });
    }

    /// Makes the goals that follow the step at `index` wait until the step has taken full effect.
    /// Call this just before the step is executed.
    ///
    /// A goal follows the step if its `after` key gives the step's label or time. For example, if
    /// the step removes something, the goal cannot be reached until the removal is complete.
    pub(crate) fn before_step(&mut self, index: usize, now: SimTime, world: &World) {
        let step = &self.plan.steps[index];
        let step_moments = [Moment::Step(StepRef(index as u32)), Moment::At(now)];
        let Some(is_complete) = step.action.completion_check(world) else { return };
        for (index, expectation) in self.expectations.iter_mut().enumerate() {
            if let ExpectKind::Goal { after, .. } = expectation.plan.kind
                && step_moments.contains(&after)
                && expectation.tracking.can_hold_before()
            {
                if expectation.awaits.is_empty() {
                    self.awaiting.push(index);
                }
                expectation.awaits.push(is_complete.clone());
            }
        }
    }

    /// Starts the allowed time of each goal that was waiting for a step to take full effect, if the
    /// step has now done so.
    #[inline]
    pub(crate) fn start_goal_clocks(&mut self, now: SimTime, world: &World) {
        if self.awaiting.is_empty() {
            return;
        }
        let end = SimTime::ZERO + self.plan.duration;
        self.awaiting.retain(|&index| {
            let expectation = &mut self.expectations[index];
            expectation.awaits.retain(|is_complete| !is_complete(world));
            if expectation.awaits.is_empty()
                && let ExpectKind::Goal { within, stays, .. } = expectation.plan.kind
            {
                // The deadline was within the run when the step was executed; keep it there.
                let last = SimTime(end.0.saturating_sub(stays.map_or(0, |stays| stays.0)));
                let until = (now + within).min(last).max(now);
                expectation.tracking.restart((now, until));
                self.observations.insert((until, index));
            }
            !expectation.awaits.is_empty()
        });
    }

    /// Records the initial value of every condition that is true or false at each instant.
    pub(crate) fn begin(&mut self, view: &View<'_>) {
        for expectation in &mut self.expectations {
            expectation.begin(view);
        }
    }

    /// Returns the verdict of each expectation.
    pub(crate) fn verdicts(
        &self,
        end: SimTime,
        metrics: &[Metric],
        metric_caveats: &SortedMap<String, String>,
        assumptions: &[Assumption],
        view: &View<'_>,
    ) -> Vec<ExpectationResult> {
        let run = FinishedRun { end, metrics, view };
        let mut results = Vec::new();
        for expectation in &self.expectations {
            let mut result = expectation.result(run);
            add_caveats(&mut result, &expectation.plan, &self.plan, metric_caveats, assumptions);
            results.push(result);
        }
        results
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
fn cause(host_event: &HostEvent<'_>, View { plan, histories, world, .. }: &View<'_>) -> String {
    let me = host_event.host;
    let host = plan.name_of(me);
    if let Some(&Reachable(is_reachable)) = host_event.kind.protocol_event() {
        return format!(
            "{host} becomes {}",
            if is_reachable { "reachable" } else { "unreachable" }
        );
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
            let reported = histories.iter().find_map(|history| history.cause(host_event, host));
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

/// Returns the hosts and objects in the name of a metric, such as the server of `server.hub.pulls`.
fn subjects_of(metric: &MetricCondition, plan: &Plan) -> Offenders {
    let mut subjects = Offenders::default();
    let Some(definition) = metric.definition else { return subjects };
    let parts = definition.parts(&metric.name).unwrap_or_default();
    for (placeholder, part) in definition.placeholders().zip(parts) {
        match placeholder {
            "SERVER" | "HOST" => subjects.hosts.extend(plan.host(part)),
            "GROUP" | "NAME" => subjects.objects.push(part.to_string()),
            _ => {}
        }
    }
    subjects
}

/// Returns the mode of `expect`, and the intervals in which its condition is checked.
fn intervals_of(expect: &ExpectPlan, moments: &Moments<'_>) -> (Mode, Vec<(SimTime, SimTime)>) {
    match &expect.kind {
        ExpectKind::Never(period) => (Mode::Never, moments.intervals_of(period)),
        ExpectKind::Always(period) => (Mode::Always, moments.intervals_of(period)),
        ExpectKind::Reach(period) | ExpectKind::ReachInSomeRun(period) => {
            (Mode::Reach, moments.intervals_of(period))
        }
        ExpectKind::Goal { after, within, stays } => {
            let stays = stays.unwrap_or(SimDuration::ZERO);
            let starts = moments.times_of(*after);
            let intervals = starts.into_iter().map(|at| (at, at + *within)).collect();
            (Mode::Goal { stays }, intervals)
        }
    }
}

impl Expectation {
    /// Starts to track an expectation of the scenario.
    fn new(expect: &Arc<ExpectPlan>, moments: &Moments<'_>) -> Expectation {
        let (mode, intervals) = intervals_of(expect, moments);
        let mut expectation = Expectation::over(expect, mode, intervals);
        if let Tracking::Signal(signal) = &mut expectation.tracking {
            signal.must_last = expect.condition.must_last;
        }
        expectation
    }

    /// Starts to track the condition of `expect` over `intervals`, however briefly it is true.
    fn over(
        expect: &Arc<ExpectPlan>,
        mode: Mode,
        intervals: Vec<(SimTime, SimTime)>,
    ) -> Expectation {
        Expectation {
            plan: expect.clone(),
            mode,
            tracking: Tracking::new(&expect.condition.evaluation, mode, intervals),
            members: Members::default(),
            awaits: Vec::new(),
            suspect_lookups: Vec::new(),
            overdue: 0,
        }
    }

    /// Records the initial value of the condition, if it has a value at each instant.
    fn begin(&mut self, view: &View<'_>) {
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
    fn observe(&mut self, at: SimTime, view: &View<'_>) {
        if let Tracking::Signal(signal) = &mut self.tracking {
            signal.note(at, || observed_state(&self.plan, None, view));
        }
    }

    /// Counts a completed lookup, and keeps it if a failure report may have to cite it.
    #[inline]
    fn looked_up(&mut self, ended: &CompletedLookup<'_>) {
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
    fn is_concerned_by(&self, what: &HostEventKind<'_>) -> bool {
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
    fn update(&mut self, host_event: &HostEvent<'_>, view: &View<'_>) {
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
        signal.note_change(at, || observed_state(&self.plan, Some(host), view));
    }
}

/// The run on which verdicts are given.
#[derive(Copy, Clone)]
struct FinishedRun<'a> {
    /// The time at which the run stopped, which may precede its planned end.
    end: SimTime,
    metrics: &'a [Metric],
    view: &'a View<'a>,
}

/// The intervals of an [`Aggregate`] that count toward a verdict.
#[derive(Copy, Clone, PartialEq)]
enum Counted {
    All,
    /// The intervals that have ended, or whose value can no longer change.
    Settled,
}

impl Expectation {
    /// Returns the result of the expectation, without caveats.
    fn result(&self, run: FinishedRun<'_>) -> ExpectationResult {
        let expect = &self.plan;
        let (mut verdict, mut detail) = self.verdict(run);
        if verdict == Verdict::Fail
            && let Some(final_state) = &expect.condition.final_state
        {
            detail += &format!("; {}", final_state(run.view));
        }
        if verdict == Verdict::Fail && expect.is_for_some_run() {
            verdict = Verdict::Inconclusive;
            detail += "; another seed may reach it, so only `winstorm sweep` can decide";
        }

        let violation = (verdict == Verdict::Fail).then(|| self.violation(run, &detail));
        // The verdict on an invariant quotes the violation, including its excuse.
        if let Some(Violation { invariant: None, excuse: Some(excuse), .. }) = &violation {
            detail += &format!(" ({excuse})");
        }

        ExpectationResult {
            name: expect.name.clone(),
            kind: expect.kind.keyword(),
            verdict,
            detail,
            caveats: Vec::new(),
            violation,
        }
    }

    fn evidence(&self) -> Evidence<'_> {
        self.tracking.evidence(&self.plan.condition.evaluation)
    }

    /// Returns the verdict on the condition, unless evidence is missing. The rules are in order of
    /// precedence: the first that applies decides.
    fn verdict(&self, run: FinishedRun<'_>) -> VerdictWithDetail {
        let FinishedRun { end, view, .. } = run;
        let (verdict, detail) = match self.evidence() {
            // A signal allows for `never` and for incomplete intervals itself.
            Evidence::Signal(signal) => signal.evaluate(end),
            Evidence::Aggregate(aggregate) => self.aggregate_verdict(aggregate, run),
        };
        let is_complete = self.until(view.plan) <= end;
        let about = &self.plan.condition.about;
        let were_never_on =
            !about.is_empty() && about.iter().all(|&host| view.hosts.first_up(host).is_none());

        match (verdict, self.lookup_shortfall()) {
            (_, Some(shortfall)) if is_complete => (Verdict::Fail, shortfall),
            // A failure stands, whatever evidence is missing.
            (Verdict::Fail, _) => (Verdict::Fail, detail),
            (_, Some(shortfall)) => {
                (Verdict::Inconclusive, format!("{shortfall} before the run ended at {end:#}"))
            }
            // The state before the step says nothing about the time after it.
            (Verdict::Pass, None) if !self.awaits.is_empty() => {
                (Verdict::Inconclusive, "the step never took effect".into())
            }
            (_, None) if were_never_on => {
                let hosts = hosts_by_name(view.plan, about);
                (Verdict::Inconclusive, format!("never powered on: {hosts}"))
            }
            (Verdict::Pass, None) if self.depends_on_overdue_lookups(end) => {
                let open = pluralize(self.overdue, "slow lookup");
                let detail = format!("{detail}, but {open} had not finished when the run ended");
                (Verdict::Inconclusive, detail)
            }
            (_, None) => (verdict, detail),
        }
    }

    /// Describes the number of lookups, if it is less than `lookups_min` requires.
    fn lookup_shortfall(&self) -> Option<String> {
        let seen = self.tracking.lookups();
        let least = self.plan.lookups_min.filter(|&least| seen < least)?;
        Some(match seen {
            0 => format!("no lookups (at least {least} required)"),
            _ => format!("only {} (at least {least} required)", pluralize(seen, "lookup")),
        })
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
    fn aggregate_verdict(
        &self,
        aggregate: Aggregate<'_>,
        run: FinishedRun<'_>,
    ) -> VerdictWithDetail {
        let so_far = self.evaluate(aggregate, Counted::All, run);
        let (verdict, detail) = if let Aggregate::Tally(tally, windows) = aggregate
            && tally.window.is_some()
        {
            account_for_empty_windows(so_far, self.mode, windows)
        } else {
            so_far
        };
        let end = run.end;
        let until = self.until(run.view.plan);
        if until <= end || verdict == Verdict::Inconclusive {
            return (verdict, detail);
        }

        // One settled interval is enough for this verdict; the opposite needs all the intervals.
        let final_verdict = match self.mode {
            Mode::Always | Mode::Never => Verdict::Fail,
            Mode::Reach | Mode::Goal { .. } => Verdict::Pass,
        };
        let (settled_verdict, settled_detail) = self.evaluate(aggregate, Counted::Settled, run);
        if settled_verdict == final_verdict {
            return (settled_verdict, settled_detail);
        }
        (Verdict::Inconclusive, format!("{detail}, but the run ended at {end:#}, before {until:#}"))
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

    /// Returns the violation of an expectation that has failed with the verdict text `detail`.
    fn violation(&self, run: FinishedRun<'_>, detail: &str) -> Violation {
        let FinishedRun { end, view, .. } = run;
        let mut violation = self.recorded_violation(end, view).unwrap_or_else(|| {
            let period = self.failed_period(end, view);
            match self.violation_by_lookup(period.at, view) {
                // A `reach` fails over its whole interval, of which the lookup is only an example.
                Some(by_lookup) if self.mode == Mode::Reach => by_lookup.since(period.since),
                Some(by_lookup) => by_lookup,
                None => self.violation_by_state(period, view, detail),
            }
        });

        violation.condition = Some(self.plan.keyword);
        if violation.objects.is_empty() {
            violation.objects.clone_from(&self.plan.condition.objects);
        }
        violation
    }

    /// Returns the violation that an interval condition has recorded itself, if it has.
    fn recorded_violation(&self, end: SimTime, view: &View<'_>) -> Option<Violation> {
        let Tracking::Intervals(intervals) = &self.tracking else { return None };
        // The condition records only what made it false.
        if !self.mode.wanted_value() {
            return None;
        }
        let find = self.plan.condition.first_violation.as_ref()?;
        let mut begun = intervals.iter().filter(|&&(from, _)| from <= end);
        begun.find_map(|&(from, until)| find(view, (from, until.min(end))))
    }

    /// Returns the period in which the expectation failed. That is the whole run for a metric, and
    /// if there were too few lookups.
    fn failed_period(&self, end: SimTime, view: &View<'_>) -> FailedPeriod {
        let wanted = self.mode.wanted_value();
        let unobserved =
            |(since, at)| FailedPeriod { since, at, observation: Observation::default() };
        let period = match self.evidence() {
            Evidence::Signal(signal) => signal.first_violation(end),
            Evidence::Aggregate(Aggregate::Tally(tally, windows)) => windows
                .iter()
                .find(|(_, counted)| counted.all > 0 && counted.holds(tally) != wanted)
                .and_then(|((from, _), counted)| Some(unobserved((from, counted.changed_at?)))),
            Evidence::Aggregate(Aggregate::Intervals(condition, intervals)) => {
                failed_interval(condition, wanted, intervals, view, end).map(unobserved)
            }
            Evidence::Aggregate(Aggregate::Metric(metric)) => {
                let offenders = Some(subjects_of(metric, view.plan));
                let observation = Observation { offenders, ..Observation::default() };
                Some(FailedPeriod { since: SimTime::ZERO, at: end, observation })
            }
        };
        period.unwrap_or_else(|| unobserved((SimTime::ZERO, end)))
    }

    /// Returns the violation by the state observed in `period`. `detail` stands in for a missing
    /// description of the state.
    fn violation_by_state(&self, period: FailedPeriod, view: &View<'_>, detail: &str) -> Violation {
        let condition = &self.plan.condition;
        let FailedPeriod { since, at, observation } = period;
        let Observation { description, offenders, changed_by } = observation;
        let offenders = offenders.or_else(|| condition.offenders.as_ref().map(|find| find(view)));
        // The event of an unrelated host may merely be the first to reveal a change.
        let is_only_lead = offenders.is_none() && condition.about.is_empty();
        let changed_by = changed_by.filter(|host| is_only_lead || condition.about.contains(host));
        let violation = Violation::at(at, description.unwrap_or(detail.into())).since(since);
        match offenders {
            Some(Offenders { hosts, objects, excuse }) => {
                let violation = violation.with_hosts(hosts).with_hosts(changed_by);
                Violation { objects, excuse, ..violation }
            }
            None => violation.with_hosts(changed_by).with_hosts(condition.about.clone()),
        }
    }

    /// Returns the violation by the lookup that ended at `at`, if a lookup violated the expectation.
    fn violation_by_lookup(&self, at: SimTime, view: &View<'_>) -> Option<Violation> {
        let suspect =
            self.suspect_lookups.iter().find(|suspect| suspect.ended.lookup.ended == at)?;
        let ended = CompletedLookup { found: &suspect.found, ..suspect.ended };
        let client = view.plan.name_of(HostId(ended.lookup.client));
        let description = format!("{client} {}", describe_lookup(&ended).description);
        Some(Violation::at(at, description).with_lookup(FailedLookup::from(&ended)))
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
