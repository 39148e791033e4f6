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
//! Expectations are identified by their index, and keep the order of the plan. The conditions that
//! triggers wait for follow them.

use super::caveats::add_caveats;
use super::checked::Checked;
use super::expectation::{Expectation, OBSERVATIONS_MAX};
use super::outcome::FinishedRun;
use super::signal::{Mode, Signal, Truth};
use super::tracking::Tracking;
use crate::run::recording::subscribers::Subscribers;
use crate::run::schedule::{Moments, Schedule};
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::metrics::{ExpectationResult, Metric, Verdict};
use winstorm_scenario::{
    Approximation, CompletedLookup, ConditionEvaluation, Confirmation, ExpectKind, Moment, Plan,
    StepRef, View,
};
use winstorm_sim::{HostEvent, HostEventKind, HostId, World};

/// Tracks and evaluates the expectations of a run.
#[derive(Clone)]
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
    /// The last time at which a client that an expectation watches has missed an existing name, or
    /// has got a false address. A share of lookups can stay within its limit long after that begins.
    pub(crate) last_bad_lookup: SimTime,
}

impl Evaluator {
    pub(crate) fn new(plan: Arc<Plan>, schedule: &Schedule) -> Evaluator {
        let moments = &Moments::new(&plan, schedule);
        let mut expectations =
            Vec::from_iter(plan.expects.iter().map(|expect| Expectation::new(expect, moments)));
        let end = SimTime::ZERO + plan.duration;
        for (index, expect) in plan.awaited.iter().enumerate() {
            // Nothing waits for the condition if a swarm has left its fault out.
            let waiting =
                schedule.waiting.iter().find(|waiting| waiting.condition(&plan) == Some(index));
            let intervals = Vec::from_iter(waiting.map(|waiting| (waiting.since, end)));
            expectations.push(Expectation::over(expect, Mode::Reach, Checked::exactly(intervals)));
        }
        Evaluator::of(plan, expectations)
    }

    /// Returns whether the expectations of `plan` need nothing from before `now` that is missing.
    pub(crate) fn can_reschedule(&self, plan: &Plan, moments: &Moments<'_>, now: SimTime) -> bool {
        let mut all = self.expectations.iter().zip(&plan.expects);
        all.all(|(expectation, expect)| expectation.can_reschedule(expect, moments, now))
    }

    /// Adapts the expectations to `moments` that have been added or moved.
    pub(crate) fn reschedule(&mut self, plan: &Arc<Plan>, moments: &Moments<'_>, now: SimTime) {
        self.plan = plan.clone();
        for (index, (expectation, expect)) in
            self.expectations.iter_mut().zip(&plan.expects).enumerate()
        {
            if expectation.reschedule(expect, moments, now) {
                self.observations.retain(|&(at, of)| of != index || at < now);
                let edges = expectation.tracking.edges().into_iter().take(OBSERVATIONS_MAX);
                self.observations.extend(edges.filter(|&at| at >= now).map(|at| (at, index)));
            }
        }
    }

    /// Returns how often the condition at `index` in [`Plan::awaited`] has become true by `now`.
    pub(crate) fn times_true(&self, index: usize, now: SimTime) -> u64 {
        let Tracking::Signal(signal) = &self.expectations[self.plan.expects.len() + index].tracking
        else {
            unreachable!("the loader accepts only such conditions in triggers")
        };
        signal.times_true(now)
    }

    /// Returns whether the expectation at `index` has failed, whatever happens after `now`.
    pub(crate) fn has_failed(&self, index: usize, now: SimTime, view: &View<'_>) -> bool {
        let run = FinishedRun { end: now, metrics: &[], view };
        self.of_plan().get(index).is_some_and(|expectation| expectation.has_failed(run))
    }

    /// Returns whether no verdict would change if the system stayed as it is at `now`.
    pub(crate) fn is_at_rest(&self, now: SimTime, view: &View<'_>) -> bool {
        let run = FinishedRun { end: now, metrics: &[], view };
        self.of_plan().iter().all(|expectation| expectation.is_at_rest(run))
    }

    /// Returns the expectations without the conditions of triggers.
    fn of_plan(&self) -> &[Expectation] {
        &self.expectations[..self.plan.expects.len()]
    }

    /// Returns a number that increases whenever a state that an expectation tests changes.
    pub(crate) fn state_changes(&self) -> usize {
        let changes = |expectation: &Expectation| match &expectation.tracking {
            Tracking::Signal(Signal { truth: Truth::Level(changes), .. }) => changes.len(),
            _ => 0,
        };
        self.of_plan().iter().map(changes).sum()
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
            last_bad_lookup: SimTime::ZERO,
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
        let is_bad = matches!(
            ended.lookup.answer,
            LookupResult::Failed | LookupResult::Stale | LookupResult::Wrong
        );
        self.on_lookups.for_each(client, |index| {
            self.expectations[index].looked_up(ended);
            if is_bad {
                self.last_bad_lookup = ended.lookup.ended;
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
        !self.on_events.is_empty() && (self.watches_routine_events || !is_routine())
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

    /// Makes those `results` of an unfinished run inconclusive that depend on a waiting trigger.
    pub(crate) fn withdraw_provisional(
        &self,
        results: &mut [ExpectationResult],
        schedule: &Schedule,
    ) {
        let moments = Moments::new(&self.plan, schedule);
        for (expectation, result) in self.of_plan().iter().zip(results) {
            if expectation.is_provisional(result.verdict, &moments) {
                result.verdict = Verdict::Inconclusive;
                result.detail =
                    "the run ended while the checked period still depended on a trigger".into();
                result.violation = None;
            }
        }
    }

    /// Returns the verdict of each expectation.
    pub(crate) fn verdicts(
        &self,
        end: SimTime,
        metrics: &[Metric],
        metric_caveats: &SortedMap<String, String>,
        approximations: &[Approximation],
        view: &View<'_>,
    ) -> Vec<ExpectationResult> {
        let run = FinishedRun { end, metrics, view };
        let mut results = Vec::new();
        for expectation in self.of_plan() {
            let mut result = expectation.result(run);
            add_caveats(&mut result, &expectation.plan, &self.plan, metric_caveats, approximations);
            results.push(result);
        }
        results
    }
}
