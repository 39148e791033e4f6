//! Evaluates expectations. Each condition is tracked during the run and gets its verdict at the
//! end.

use super::caveats::add_caveats;
use super::signal::{FailedPeriod, Mode, Observation, Signal, Truth, VerdictWithDetail};
use super::tallies::{
    account_for_empty_windows, count, evaluate_intervals, evaluate_metric, evaluate_tallies,
    failed_interval, metric_is_final,
};
use super::tracking::{Members, Tracking};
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
    Assumption, CompletedLookup, ConditionEvaluation, EffectCheck, ExpectKind, ExpectPlan,
    FailedLookup, Level, MetricCondition, Moment, Offenders, Plan, StepRef, View, hosts_by_name,
};
use winstorm_sim::{HostEvent, HostEventKind, HostId, World};

/// An expectation, and what has been recorded about its condition so far.
struct Expectation {
    plan: Arc<ExpectPlan>,
    mode: Mode,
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
    /// Whether the lookup counts toward a tally, or satisfies the condition. `None` if the condition
    /// is not about this lookup.
    result: Option<bool>,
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
        let mut expectations = Vec::new();
        for expect in &plan.expects {
            let mut expectation = track(expect, intervals_of(expect, moments));
            if let Tracking::Signal(signal) = &mut expectation.tracking {
                signal.must_last = expect.condition.must_last;
            }
            expectations.push(expectation);
        }
        Evaluator::of(plan, expectations)
    }

    /// Creates an evaluator that tracks the conditions of triggers, each from the given time on.
    pub(crate) fn of_triggers<'a>(
        plan: Arc<Plan>,
        conditions: impl Iterator<Item = (&'a Arc<ExpectPlan>, SimTime)>,
    ) -> Evaluator {
        let end = SimTime::ZERO + plan.duration;
        let tracked =
            conditions.map(|(expect, since)| track(expect, (Mode::Reach, vec![(since, end)])));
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
        for (index, expect) in expectations.iter().map(|expectation| &expectation.plan).enumerate()
        {
            use ConditionEvaluation::{Each, Event, Interval, Level, Lookup, Metric, Tally};
            match &expect.condition.evaluation {
                Level(level) => match level.name {
                    Some(name) => on_events.add_for_name(index, name),
                    None => on_events.add(index, None),
                },
                Each(each) => match each.confirmation.as_ref().map(|by| &by.names) {
                    None => on_events.add(index, Some(&each.hosts)),
                    Some(None) => on_events.add(index, None),
                    Some(Some((names, filter))) => {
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
            let Expectation { plan, tracking, .. } = &mut self.expectations[index];
            if let Tracking::Signal(signal) = tracking {
                signal.note(at, || observed_state(plan, None, view));
            }
        }
    }

    /// Records a completed lookup.
    pub(crate) fn looked_up(&mut self, ended: &CompletedLookup<'_>) {
        let at = ended.lookup.ended;
        let host = HostId(ended.lookup.client);
        self.on_lookups.for_each(host, |index| {
            let Expectation { plan, mode, tracking, suspect_lookups, .. } =
                &mut self.expectations[index];
            let (result, may_violate, is_decisive);
            match (tracking, &plan.condition.evaluation) {
                (Tracking::Tally(_, counted, intervals), ConditionEvaluation::Tally(tally)) => {
                    let answer = ended.lookup.answer;
                    let is_goal = matches!(mode, Mode::Goal { .. });
                    result = Some((tally.counts)(answer));
                    may_violate = count(tally, (host, at), (answer, is_goal), intervals, counted);
                    is_decisive = may_violate;
                }
                (Tracking::Signal(signal), ConditionEvaluation::Lookup(_, test))
                    if ended.lookup.answer != LookupResult::ClientDown =>
                {
                    result = test(ended);
                    if let Some(holds) = result {
                        signal.pulse(at, holds);
                    }
                    may_violate = signal.may_cite(at);
                    is_decisive = result == Some(matches!(mode, Mode::Never));
                }
                _ => return,
            }
            if !may_violate {
                return;
            }

            // Of the lookups that end at the same time, the first with the deciding result is kept.
            suspect_lookups.pop_if(|last| {
                last.ended.lookup.ended == at && is_decisive && last.result != result
            });
            if suspect_lookups.last().is_none_or(|last| last.ended.lookup.ended < at) {
                suspect_lookups.truncate(OBSERVATIONS_MAX);
                let found = ended.found.to_vec();
                let ended = CompletedLookup { found: &[], ..*ended };
                suspect_lookups.push(SuspectLookup { ended, found, result });
            }
        });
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
        let same = [Moment::Step(StepRef(index as u32)), Moment::At(now)];
        let Some(is_complete) = step.action.completion_check(world) else { return };
        for (index, expectation) in self.expectations.iter_mut().enumerate() {
            if let ExpectKind::Goal { after, .. } = expectation.plan.kind
                && same.contains(&after)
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
                let how = &expectation.plan.condition.evaluation;
                expectation.tracking.restart(how, (now, until));
                self.observations.insert((until, index));
            }
            !expectation.awaits.is_empty()
        });
    }

    /// Records the initial value of every condition that is true or false at each instant.
    pub(crate) fn begin(&mut self, view: &View<'_>) {
        for Expectation { plan, tracking, members, .. } in &mut self.expectations {
            let Tracking::Signal(signal) = tracking else { continue };
            signal.set_first(match &plan.condition.evaluation {
                ConditionEvaluation::Level(level) => value_of(level, plan, view),
                ConditionEvaluation::Each(each) => {
                    *members = Members::new(each, view);
                    Some(members.are_enough(each))
                }
                _ => None,
            });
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
        let mut results = Vec::new();
        for expectation in &self.expectations {
            let expect = &expectation.plan;
            let (mut verdict, mut detail) = expectation.verdict(&self.plan, end, metrics, view);
            if verdict == Verdict::Fail
                && let Some(final_state) = &expect.condition.final_state
            {
                detail += &format!("; {}", final_state(view));
            }
            if verdict == Verdict::Fail && expect.is_for_some_run() {
                verdict = Verdict::Inconclusive;
                detail += "; another seed may reach it, so only `winstorm sweep` can decide";
            }

            let violation =
                (verdict == Verdict::Fail).then(|| expectation.violation(end, view, &detail));
            // The verdict on an invariant quotes the violation, including its excuse.
            if let Some(Violation { invariant: None, excuse: Some(excuse), .. }) = &violation {
                detail += &format!(" ({excuse})");
            }

            let mut result = ExpectationResult {
                name: expect.name.clone(),
                kind: expect.kind.keyword(),
                verdict,
                detail,
                caveats: Vec::new(),
                violation,
            };
            add_caveats(&mut result, expect, &self.plan, metric_caveats, assumptions);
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

/// The times at which a condition must hold, and the intervals to which that applies.
type Demand = (Mode, Vec<(SimTime, SimTime)>);

fn intervals_of(expect: &ExpectPlan, moments: &Moments<'_>) -> Demand {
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

fn track(expect: &Arc<ExpectPlan>, (mode, intervals): Demand) -> Expectation {
    let how = &expect.condition.evaluation;
    let tracking = match how {
        ConditionEvaluation::Metric(_) => Tracking::Metric,
        ConditionEvaluation::Interval(_) => Tracking::Intervals(intervals),
        ConditionEvaluation::Tally(tally) => Tracking::tally(tally, &intervals),
        ConditionEvaluation::Lookup(..) => Tracking::Signal(Signal::pulses(mode, intervals)),
        ConditionEvaluation::Event(..) => Tracking::Signal(Signal::events(mode, intervals)),
        ConditionEvaluation::Level(_) | ConditionEvaluation::Each(_) => {
            Tracking::Signal(Signal::level(mode, intervals))
        }
    };
    Expectation {
        plan: expect.clone(),
        mode,
        tracking,
        members: Members::default(),
        awaits: Vec::new(),
        suspect_lookups: Vec::new(),
        overdue: 0,
    }
}

impl Expectation {
    /// Returns `true` if an event of this kind may change the value of the condition.
    #[inline]
    fn is_concerned_by(&self, what: &HostEventKind<'_>) -> bool {
        match &self.plan.condition.evaluation {
            ConditionEvaluation::Each(each) => (each.concerns)(what) || is_silent_change(what),
            ConditionEvaluation::Level(level) => (level.concerns)(what) || is_silent_change(what),
            ConditionEvaluation::Event(..) => matches!(what, HostEventKind::Logged(_)),
            _ => false,
        }
    }

    /// Updates the condition after a host event that concerns it.
    fn update(&mut self, host_event: &HostEvent<'_>, view: &View<'_>) {
        let Tracking::Signal(signal) = &mut self.tracking else {
            unreachable!("only signals subscribe to host events")
        };
        let HostEvent { at, host, .. } = *host_event;
        let how = &self.plan.condition.evaluation;
        let value = match (how, &host_event.kind) {
            (ConditionEvaluation::Event(hosts, wanted), HostEventKind::Logged(entry))
                if u32::from(entry.id) == *wanted && hosts.binary_search(&host).is_ok() =>
            {
                signal.pulse(at, true);
                let offenders = || Some(Offenders::hosts([host]));
                return signal
                    .note(at, || Observation { offenders: offenders(), ..Default::default() });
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

    /// Returns the verdict for a run that stopped at `end`, allowing for missing evidence.
    fn verdict(
        &self,
        plan: &Plan,
        end: SimTime,
        metrics: &[Metric],
        view: &View<'_>,
    ) -> VerdictWithDetail {
        let mut evaluated = self.evaluate(end, metrics, view, |_, _| true);
        if let Tracking::Tally(_, counted, _) = &self.tracking
            && let ConditionEvaluation::Tally(tally) = &self.plan.condition.evaluation
            && tally.window.is_some()
        {
            evaluated = account_for_empty_windows(evaluated, self.mode, counted);
        }

        let until = self.until(plan);
        let is_cut_short = until > end;
        if is_cut_short {
            evaluated = self.cut_short(evaluated, (end, until), metrics, view);
        }
        let (verdict, detail) = self.account_for_missing_evidence(evaluated, plan, end, view);

        let Some(shortfall) = self.lookup_shortfall() else { return (verdict, detail) };
        if !is_cut_short {
            (Verdict::Fail, shortfall)
        } else if verdict == Verdict::Fail {
            (verdict, detail)
        } else {
            (Verdict::Inconclusive, format!("{shortfall} before the run ended at {end:#}"))
        }
    }

    /// Makes a verdict inconclusive if it rests on a step, host or lookup that is still awaited.
    /// A failure stands.
    fn account_for_missing_evidence(
        &self,
        (verdict, detail): VerdictWithDetail,
        plan: &Plan,
        end: SimTime,
        view: &View<'_>,
    ) -> VerdictWithDetail {
        if verdict == Verdict::Pass && !self.awaits.is_empty() {
            // The state before the step says nothing about the time after it.
            return (Verdict::Inconclusive, "the step never took effect".into());
        }

        let about = &self.plan.condition.about;
        let never_on =
            !about.is_empty() && about.iter().all(|&host| view.hosts.first_up(host).is_none());
        if verdict != Verdict::Fail && never_on {
            let hosts = hosts_by_name(plan, about);
            return (Verdict::Inconclusive, format!("never powered on: {hosts}"));
        }

        if verdict == Verdict::Pass && self.depends_on_overdue_lookups(end) {
            let open = pluralize(self.overdue, "slow lookup");
            let detail = format!("{detail}, but {open} had not finished when the run ended");
            return (Verdict::Inconclusive, detail);
        }
        (verdict, detail)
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
        let is_last = |&(from, until): &(SimTime, SimTime)| (from..=until).contains(&end);
        match (&self.tracking, &self.plan.condition.evaluation) {
            (Tracking::Tally(intervals, counted, _), ConditionEvaluation::Tally(tally)) => {
                let mut last = intervals.iter().zip(counted).filter(|(span, _)| is_last(span));
                last.any(|(_, counted)| !counted.holds_with_misses(tally, self.overdue))
            }
            (Tracking::Signal(signal), _) => signal.intervals.iter().any(is_last),
            _ => false,
        }
    }

    /// Returns the verdict over the intervals that `counts` accepts. `counts` receives each
    /// interval and whether the condition holds in it.
    fn evaluate(
        &self,
        end: SimTime,
        metrics: &[Metric],
        view: &View<'_>,
        counts: impl Fn((SimTime, SimTime), bool) -> bool,
    ) -> VerdictWithDetail {
        let (verdict, detail) = match (&self.tracking, &self.plan.condition.evaluation) {
            // A signal handles incomplete intervals itself.
            (Tracking::Signal(signal), _) => return signal.evaluate(end),
            (Tracking::Tally(intervals, counted, _), ConditionEvaluation::Tally(tally)) => {
                let all = intervals.iter().copied().zip(counted.iter().copied());
                let seen: Vec<_> =
                    all.filter(|(span, counted)| counts(*span, counted.holds(tally))).collect();
                evaluate_tallies(tally, self.mode, &seen, end)
            }
            (Tracking::Metric, ConditionEvaluation::Metric(measured)) => {
                let (verdict, detail) = evaluate_metric(measured, self.mode, metrics);
                let is_counted = counts((SimTime::ZERO, SimTime::MAX), verdict == Verdict::Pass);
                (if is_counted { verdict } else { Verdict::Inconclusive }, detail)
            }
            (Tracking::Intervals(intervals), ConditionEvaluation::Interval(condition)) => {
                let is_counted = |&(from, until): &(SimTime, SimTime)| {
                    let (holds, ..) = (condition.evaluate)(view, (from, until.min(end)));
                    counts((from, until), holds)
                };
                let intervals: Vec<_> = intervals.iter().copied().filter(is_counted).collect();
                evaluate_intervals(condition, self.mode, &intervals, view, end)
            }
            _ => unreachable!("the tracking matches the condition"),
        };
        // `never` on a counted or measured condition means that the condition must not hold.
        let verdict = match (self.mode, verdict) {
            (Mode::Never, Verdict::Pass) => Verdict::Fail,
            (Mode::Never, Verdict::Fail) => Verdict::Pass,
            (_, verdict) => verdict,
        };
        (verdict, detail)
    }

    /// Returns the violation of an expectation that has failed with the verdict text `detail`.
    fn violation(&self, end: SimTime, view: &View<'_>, detail: &str) -> Violation {
        let condition = &self.plan.condition;
        let mut violation = self.own_violation(end, view).unwrap_or_else(|| {
            let FailedPeriod { since, at, observation } = self.failed_period(end, view);
            if let Some(of_lookup) = self.violation_by_lookup(at, view) {
                return if self.mode == Mode::Reach { of_lookup.since(since) } else { of_lookup };
            }

            let Observation { description, offenders, changed_by } = observation;
            let offenders = offenders.or_else(|| Some(condition.offenders.as_ref()?(view)));
            // The event of an unrelated host may merely be the first to reveal a change.
            let is_alone = offenders.is_none() && condition.about.is_empty();
            let changed_by = changed_by.filter(|host| is_alone || condition.about.contains(host));
            let violation = Violation::at(at, description.unwrap_or(detail.into())).since(since);
            match offenders {
                Some(Offenders { hosts, objects, excuse }) => {
                    let violation = violation.with_hosts(hosts).with_hosts(changed_by);
                    Violation { objects, excuse, ..violation }
                }
                None => violation.with_hosts(changed_by).with_hosts(condition.about.clone()),
            }
        });

        violation.condition = Some(self.plan.keyword);
        if violation.objects.is_empty() {
            violation.objects.clone_from(&condition.objects);
        }
        violation
    }

    /// Returns the violation that an interval condition has recorded itself, if it has.
    fn own_violation(&self, end: SimTime, view: &View<'_>) -> Option<Violation> {
        let Tracking::Intervals(intervals) = &self.tracking else { return None };
        if self.mode == Mode::Never {
            return None;
        }
        let find = self.plan.condition.first_violation.as_ref()?;
        let mut begun = intervals.iter().filter(|&&(from, _)| from <= end);
        begun.find_map(|&(from, until)| find(view, (from, until.min(end))))
    }

    /// Returns the period in which the expectation failed. That is the whole run for a metric, and
    /// if there were too few lookups.
    fn failed_period(&self, end: SimTime, view: &View<'_>) -> FailedPeriod {
        let wanted = self.mode != Mode::Never;
        let mut observation = Observation::default();
        let period = match (&self.tracking, &self.plan.condition.evaluation) {
            (Tracking::Signal(signal), _) => match signal.first_violation(end) {
                Some(failed) => return failed,
                None => None,
            },
            (Tracking::Tally(intervals, counted, _), ConditionEvaluation::Tally(tally)) => {
                let mut all = intervals.iter().zip(counted);
                let failed = all.find(|(_, one)| one.all > 0 && one.holds(tally) != wanted);
                failed.and_then(|(&(from, _), one)| Some((from, one.changed_at?)))
            }
            (Tracking::Intervals(intervals), ConditionEvaluation::Interval(condition)) => {
                failed_interval(condition, wanted, intervals, view, end)
            }
            (Tracking::Metric, ConditionEvaluation::Metric(metric)) => {
                observation.offenders = Some(subjects_of(metric, view.plan));
                None
            }
            _ => unreachable!("the tracking matches the condition"),
        };
        let (since, at) = period.unwrap_or((SimTime::ZERO, end));
        FailedPeriod { since, at, observation }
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
        let end = SimTime::ZERO + plan.duration;
        let intervals = match &self.tracking {
            Tracking::Signal(signal) => &signal.intervals,
            Tracking::Tally(intervals, ..) | Tracking::Intervals(intervals) => intervals,
            Tracking::Metric => return end,
        };
        intervals.iter().map(|&(_, until)| until).max().unwrap_or(SimTime::ZERO)
    }

    /// Adjusts the expectation's verdict for a run that stopped at `end`, although the expectation
    /// extends to `until`. The verdict becomes inconclusive unless the rest of the run could not
    /// have changed it.
    fn cut_short(
        &self,
        (verdict, detail): VerdictWithDetail,
        (end, until): (SimTime, SimTime),
        metrics: &[Metric],
        view: &View<'_>,
    ) -> VerdictWithDetail {
        if matches!(self.tracking, Tracking::Signal(_)) || verdict == Verdict::Inconclusive {
            return (verdict, detail);
        }

        let settled = |(_, interval_end): (SimTime, SimTime), holds: bool| {
            interval_end <= end
                || match &self.plan.condition.evaluation {
                    ConditionEvaluation::Tally(tally) => !holds && tally.is_final,
                    ConditionEvaluation::Metric(measured) => metric_is_final(measured, holds),
                    ConditionEvaluation::Interval(condition) => (condition.is_final)(holds),
                    _ => false,
                }
        };
        let final_verdict = match self.mode {
            Mode::Always | Mode::Never => Verdict::Fail,
            Mode::Reach | Mode::Goal { .. } => Verdict::Pass,
        };
        let (settled_verdict, settled_detail) = self.evaluate(end, metrics, view, settled);
        if settled_verdict == final_verdict {
            return (settled_verdict, settled_detail);
        }
        (Verdict::Inconclusive, format!("{detail}, but the run ended at {end:#}, before {until:#}"))
    }
}
